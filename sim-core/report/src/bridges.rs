//! Statistics of journeys and bridges: durations, failures and their causes, costs, and locked capital.
//!
//! Pure functions of records. Times cover all measured journeys that crossed a bridge or would have; a failed one ranks after all
//! successful ones (see [`super::stats`](sim_model::kernel::stats)).

use sim_model::kernel::stats::Sample;
use sim_model::records::format::{count, duration_or_never, percent, three_digits};
use sim_model::records::record::{BridgeRecord, CrossingRecord, OUTCOMES, Outcome, RunRecord, TripRecord};

/// The results of a group of cross-rollup users.
#[derive(Clone, Debug)]
pub struct TravellersSummary {
    /// Name of their fleet.
    pub fleet: String,
    /// Their name.
    pub name: String,
    /// The bridge they use; `None` if they stay on their home rollup.
    pub bridge: Option<String>,
    /// Measured journeys.
    pub started: u64,
    /// Their number by [`OUTCOMES`].
    pub outcomes: [u64; OUTCOMES.len()],
    /// In flight at the end of the run.
    pub under_way: u64,
    /// From the start until the user learns of the end, ns; missing if it failed.
    pub completion: Sample,
    /// Mean number of bridge transfers per successful journey.
    pub hops: Option<f64>,
    /// Value lost in successful journeys, as a share of their input.
    pub loss: Option<f64>,
    /// The part of that which bridges kept.
    pub bridge_fees: Option<f64>,
    /// They trade on several rollups at once.
    pub together: bool,
    /// The value that went through, as a share of the input of finished journeys.
    pub through: Option<f64>,
    /// Mean gas fees of finished journeys, ether.
    pub gas_eth: Option<f64>,
}

impl TravellersSummary {
    /// The share of finished journeys that failed.
    pub fn failure_rate(&self) -> Option<f64> {
        let ended: u64 = self.outcomes.iter().sum();
        let well = self.outcomes[Outcome::Done as usize];
        (ended > 0).then(|| (ended - well) as f64 / ended as f64)
    }
}

/// The statistics of a bridge.
#[derive(Clone, Debug)]
pub struct BridgeSummary<'a> {
    /// The record.
    pub bridge: &'a BridgeRecord,
    /// Measured transfers.
    pub crossings: u64,
    /// From request to arrival, ns.
    pub times: Sample,
    /// From sending until the event that the transfer waits for, ns.
    pub waits: Sample,
    /// The value transferred, relative to a pool that holds all liquidity.
    pub value: f64,
    /// Fees as a share of that value.
    pub fee: Option<f64>,
    /// Transfers that found their relayer short of inventory.
    pub waited: u64,
}

/// Travellers of all fleets of a run, and those of its economy under the name of the L1.
pub fn travellers(run: &RunRecord) -> Vec<TravellersSummary> {
    let mut summaries = Vec::new();
    let names = run
        .model
        .chains
        .iter()
        .map(|chain| &chain.name)
        .chain(run.model.rollups.iter().map(|fleet| &fleet.name));
    for (chain, name) in (0..).zip(names) {
        let (bridges, travellers) = run.model.bridging_of(chain);
        for (number, kind) in (0..).zip(travellers) {
            let is_counted =
                |trip: &&TripRecord| trip.chain == chain && trip.travellers == number && trip.measured;
            let trips = || run.rollups.trips.iter().filter(is_counted);
            let well = |trip: &&TripRecord| trip.loss.is_some();
            let mut outcomes = [0; OUTCOMES.len()];
            for outcome in trips().filter_map(|trip| trip.outcome) {
                outcomes[outcome as usize] += 1;
            }
            let brought: f64 = trips().filter(well).map(|trip| trip.size).sum();
            let by_value = |get: &dyn Fn(&TripRecord) -> f64| {
                (brought > 0.0).then(|| trips().filter(well).map(|t| t.size * get(t)).sum::<f64>() / brought)
            };
            let ended = || trips().filter(|trip| trip.outcome.is_some());
            let wished: f64 = ended().map(|trip| trip.size).sum();
            let through: f64 = ended().map(|trip| trip.size * trip.through).sum();
            let paid_wei: u128 = ended().map(|trip| trip.paid_wei).sum();
            let over = ended().count();
            let many = trips().filter(well).count();
            let hops: u32 = trips().filter(well).map(|trip| trip.hops).sum();
            let took = |trip: &TripRecord| {
                trip.ended_ns.filter(|_| trip.loss.is_some()).map(|ns| ns - trip.started_ns)
            };
            summaries.push(TravellersSummary {
                fleet: name.clone(),
                name: kind.name.clone(),
                bridge: kind.policy.bridge().map(|bridge| bridges[bridge as usize].clone()),
                started: trips().count() as u64,
                outcomes,
                under_way: trips().filter(|trip| trip.outcome.is_none()).count() as u64,
                completion: trips().map(took).collect(),
                hops: (many > 0).then(|| f64::from(hops) / many as f64),
                loss: by_value(&|trip| trip.loss.unwrap_or(0.0)),
                bridge_fees: by_value(&|trip| trip.bridge_fees),
                together: kind.policy.is_together(),
                through: (wished > 0.0).then(|| through / wished),
                gas_eth: (over > 0).then(|| paid_wei as f64 / 1e18 / over as f64),
            });
        }
    }
    summaries
}

/// Bridges of all fleets of a run.
pub fn bridges(run: &RunRecord) -> Vec<BridgeSummary<'_>> {
    let mut summaries: Vec<BridgeSummary<'_>> = Vec::new();
    for (place, bridge) in run.rollups.bridges.iter().enumerate() {
        let before = run.rollups.bridges[..place].iter().filter(|other| other.chain == bridge.chain);
        let number = before.count() as u32;
        let is_counted = |c: &&CrossingRecord| c.chain == bridge.chain && c.bridge == number && c.measured;
        let crossings = || run.rollups.crossings.iter().filter(is_counted);
        let sent = || crossings().filter(|c| c.sent_ns.is_some());
        let value: f64 = sent().map(|c| c.amount).sum();
        let fees: f64 = sent().map(|c| c.fee).sum();
        let since = |from: Option<u64>, to: Option<u64>| Some(to? - from?);
        summaries.push(BridgeSummary {
            bridge,
            crossings: crossings().count() as u64,
            times: crossings().map(|c| since(Some(c.asked_ns), c.arrived_ns)).collect(),
            waits: sent().map(|c| since(c.sent_ns, c.ready_ns)).collect(),
            value,
            fee: (value > 0.0).then(|| fees / value),
            waited: crossings().filter(|c| c.waited).count() as u64,
        });
    }
    summaries
}

/// Report lines on a run's bridges and cross-rollup users; empty without any.
pub fn lines(run: &RunRecord) -> Vec<String> {
    let mut lines = Vec::new();
    for summary in travellers(run) {
        let reasons = OUTCOMES.iter().zip(summary.outcomes).filter(|(_, many)| *many > 0);
        let reasons: Vec<String> = reasons.map(|(name, many)| format!("{} {name}", count(many))).collect();
        let [p50, p95, p99] = [500, 950, 990].map(|p| duration_or_never(summary.completion.percentile(p)));
        let part = |share: Option<f64>| share.map_or("-".to_owned(), percent);
        let mut line = format!(
            "{}: {}, {}: {} journeys: {}, {} in flight; p50 {p50}, p95 {p95}, p99 {p99}; failed {}; lost {} of the value, \
             bridges kept {}; {} bridge transfers each",
            run.model.name,
            summary.fleet,
            summary.name,
            count(summary.started),
            if reasons.is_empty() { "none finished".to_owned() } else { reasons.join(", ") },
            count(summary.under_way),
            part(summary.failure_rate()),
            part(summary.loss),
            part(summary.bridge_fees),
            summary.hops.map_or("-".to_owned(), three_digits),
        );
        if summary.together {
            let gas = summary.gas_eth.map_or("-".to_owned(), |eth| three_digits(eth * 1e9));
            line.push_str(&format!("; {} of all completed; {gas} gwei of gas each", part(summary.through)));
        }
        lines.push(line);
    }
    for summary in bridges(run) {
        let [p50, p95] = [500, 950].map(|p| duration_or_never(summary.times.percentile(p)));
        let bridge = summary.bridge;
        let mut line = format!(
            "  bridge {} ({}): {} transfers totalling {} pools, arrival after p50 {p50}, p95 {p95}; kept {}",
            bridge.name,
            bridge.kind,
            count(summary.crossings),
            three_digits(summary.value),
            summary.fee.map_or("-".to_owned(), percent),
        );
        if bridge.idle_mean + bridge.owed_mean > 0.0 {
            line.push_str(&format!(
                "; relayers had {} pools of inventory and were owed {} (means); {} orders waited for them",
                three_digits(bridge.idle_mean),
                three_digits(bridge.owed_mean),
                count(summary.waited),
            ));
        }
        if bridge.claims > 0 {
            let eth = bridge.claims_wei as f64 / 1e18;
            line.push_str(&format!(
                "; {} claims on the L1 paid {} eth",
                count(bridge.claims),
                three_digits(eth)
            ));
        }
        lines.push(line);
    }
    lines
}
