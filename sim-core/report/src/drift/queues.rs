//! The queues and fees of a run, each as a series over its measured time, and those of them that are not steady.

use super::series::{PARTS, Period, Samples, Scale, Series};
use crate::rollup_summary::Fleet;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format::{count, duration, price};
use sim_model::records::latency::is_timed;
use sim_model::records::record::{BlockRecord, RunRecord, SlotRecord, TripRecord};
use sim_model::records::rows::counts;
use sim_model::rollup::record::LAG_PARTS;
use sim_model::workload::params::WorkloadPlan;

/// A chain's base fee drifts only if it rises by this factor.
const FEE_FACTOR: f64 = 2.0;
/// A rollup's base fee may need minutes to double, so a steady rise by this factor counts too. Its blocks are then above their target.
const ROLLUP_FEE_FACTOR: f64 = 1.03;
/// The utilisation from which a machine or a link counts as never idle, parts per million.
const SATURATED_PPM: u64 = 990_000;
/// A sequencer that is this busy, and gets this multiple of what it executes, does not keep up.
const SWAMPED_PPM: u64 = 950_000;
const SWAMPING: f64 = 1.2;
/// The minimum growth of a rollup's backlog that counts, as a share of the measured transactions.
const BACKLOG_SHARE_MIN: f64 = 0.02;

/// A place where work can pile up. Those of chains, and then those of rollups, are in the order in which times include them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Queue {
    /// Blocks on their way to the nodes.
    Arrival,
    /// Blocks that nodes have to execute.
    Execution,
    /// Attestations, columns and proofs.
    Duties,
    /// Transactions that wait for a block of a chain.
    Mempool,
    /// Transactions that wait for a block of a rollup.
    Sequencer,
    /// Executed transactions that wait for the L1.
    Posting,
    /// Posted transactions that wait for their proof.
    Proving,
    /// Cross-rollup operations.
    Journeys,
    /// Blocks that followers have to receive and execute.
    Followers,
    /// Batches that nodes have to derive from the L1.
    Derivers,
}

/// A queue that grows without bound.
#[derive(Clone, Copy)]
pub(super) struct Overload {
    pub queue: Queue,
    /// The number of its chain or fleet.
    pub chain: u32,
    /// The seconds by which its wait grows per second.
    pub growth: f64,
}

/// A quantity that is not steady.
pub(super) struct Finding {
    pub name: String,
    /// Its first and its last value, as text, if it has any.
    pub ends: Option<[String; 2]>,
    /// Whether it changes by enough for a warning, even if no metric is unbounded.
    pub drifts: bool,
    /// The queue that it measures or follows, if there is one.
    pub queue: Option<Queue>,
    pub overload: Option<Overload>,
}

/// A quantity before it is tested.
struct Quantity {
    name: &'static str,
    series: Series,
    text: fn(f64) -> String,
}

impl Quantity {
    fn time(name: &'static str, series: Series) -> Self {
        Self { name, series, text: |ns| duration(ns as u64) }
    }

    fn backlog(name: &'static str, series: Series) -> Self {
        Self { name, series, text: |pending| count(pending as u64) }
    }

    fn finding(&self, drifts: bool) -> Finding {
        let ends = self.series.ends().map(|ends| ends.map(self.text));
        Finding { name: self.name.to_owned(), ends, drifts, queue: None, overload: None }
    }

    /// Tests a quantity that is bounded. A drift counts if its first and last value are `far` apart.
    fn drift(&self, far: impl Fn([f64; 2]) -> bool) -> Option<Finding> {
        self.series.drift().is_some_and(far).then(|| self.finding(true))
    }

    /// Tests a queue of a chain or fleet, for a drift as above and for growth without bound.
    fn queue(
        &self,
        (queue, chain): (Queue, u32),
        scale: Scale,
        far: impl Fn([f64; 2]) -> bool,
    ) -> Option<Finding> {
        let drifts = self.series.drift().is_some_and(far);
        let overload = self.series.growth(scale).map(|growth| Overload { queue, chain, growth });
        (drifts || overload.is_some()).then(|| Finding {
            queue: Some(queue),
            overload,
            ..self.finding(drifts)
        })
    }
}

/// The medians of values that belong to the measured blocks of a chain.
pub(super) fn of_blocks<'a>(
    record: &RunRecord,
    chain: usize,
    values: impl Iterator<Item = (&'a BlockRecord, Option<u64>)>,
) -> Series {
    let mut samples = Samples::new(Period::of_slots(record, chain));
    for (block, value) in values.filter(|(block, _)| block.chain as usize == chain && is_timed(record, block))
    {
        samples.add(block.slot.into(), block.slot_start_ns, value);
    }
    samples.series(0.5)
}

/// The medians of a time of a chain's slots.
pub(super) fn of_slots(record: &RunRecord, chain: usize, time_ns: fn(&SlotRecord) -> Option<u64>) -> Series {
    let slot_ns = record.model.chains[chain].consensus.interval_ns();
    let mut samples = Samples::new(Period::of_slots(record, chain));
    for slot in record.slots.iter().filter(|slot| slot.chain as usize == chain) {
        samples.add(slot.slot.into(), u64::from(slot.slot) * slot_ns, time_ns(slot));
    }
    samples.series(0.5)
}

/// The findings about a chain.
pub(super) fn of_chain(record: &RunRecord, index: usize) -> Vec<Finding> {
    const NAMES: [&str; 4] = [
        "the time until half of the nodes have a block",
        "the time until 90 % of the nodes have a block",
        "the time until 95 % of the nodes have a block",
        "the time until all nodes have a block",
    ];
    type SlotTime = fn(&SlotRecord) -> Option<u64>;
    const DUTIES: [(&str, SlotTime); 3] = [
        ("the time until attestations are verified", |slot| slot.attested_ns[2]),
        ("the time until the nodes have their columns", |slot| slot.columns_ns[1]),
        ("the time until proofs are verified", |slot| slot.proofs_ns[1]),
    ];
    let (chain, measured) = (&record.model.chains[index], record.measurement(index));
    let achieved_ns = measured.duration_ns() / u64::from(measured.slots().max(1));
    let scale = Scale::of_blocks(achieved_ns.max(chain.consensus.interval_ns()));
    let series = |value: &dyn Fn(&BlockRecord) -> Option<u64>| {
        of_blocks(record, index, record.blocks.iter().map(|block| (block, value(block))))
    };
    let mut findings = Vec::new();
    let executes = chain.consensus.executes();
    for (at, name) in NAMES.into_iter().enumerate() {
        // The slowest nodes are too few for a warning of their own.
        let is_many = at < 2;
        if executes {
            let verified = Quantity::time(name, series(&|block| block.verified_quantiles_ns[at]));
            findings.extend(verified.queue((Queue::Execution, index as u32), scale, |_| is_many));
        }
        let arrived = Quantity::time(name, series(&|block| block.arrival_quantiles_ns[at]));
        findings.extend(arrived.queue((Queue::Arrival, index as u32), scale, |_| is_many && !executes));
    }
    for (name, time_ns) in DUTIES {
        let times = Quantity::time(name, of_slots(record, index, time_ns));
        findings.extend(times.queue((Queue::Duties, index as u32), scale, |_| false));
    }
    findings.extend(of_mempool(record, index, scale));
    // While it rises, blocks hold more than their target. One that falls excludes nobody.
    let fees =
        Quantity { name: "the base fee", series: series(&|block| Some(block.base_fee_wei)), text: price };
    let has_users = chain.workload.users().is_some();
    let of_fees = fees.drift(|[first, last]| has_users && last > FEE_FACTOR * first);
    findings.extend(of_fees.map(|finding| Finding { queue: Some(Queue::Mempool), ..finding }));
    findings
}

/// The findings about the users of a chain, whose blocks have this scale.
fn of_mempool(record: &RunRecord, index: usize, of_block: Scale) -> Vec<Finding> {
    let (chain, measured) = (&record.model.chains[index], record.measurement(index));
    let mempool = (Queue::Mempool, index as u32);
    let waits = record.all_transactions().filter(|tx| tx.measured).filter_map(|tx| {
        let block = record.blocks.get(tx.block? as usize)?;
        Some((block, tx.included_ns.map(|ns| ns.saturating_sub(tx.submitted_ns))))
    });
    // A wait also moves by up to a bundle's time as the bundles shift against the blocks.
    let bundle_ns = match &chain.workload {
        WorkloadPlan::Opaque(opaque) => opaque.bundle_ns,
        other => other.users().map_or(0, |users| users.bundle_ns),
    } as f64;
    let scale = Scale { variation: of_block.interval + bundle_ns, ..of_block };
    let waits = Quantity::time("the users' median wait", of_blocks(record, index, waits));
    let mut findings =
        Vec::from_iter(waits.queue(mempool, scale, |[first, last]| (last - first).abs() > bundle_ns));

    // Blocks take the best tips, so the waits in them need not show a backlog. Without full blocks, those who wait cannot pay.
    let blocks: Vec<&BlockRecord> =
        record.blocks.iter().filter(|block| block.chain as usize == index && counts(block)).collect();
    let is_full = |block: &&&BlockRecord| block.fees.metered_gas >= block.gas_limit - block.gas_limit / 10;
    let limited = [measured.size_limited, measured.transaction_limited].into_iter().flatten();
    let full =
        blocks.iter().filter(is_full).count() + limited.map(|limit| limit.blocks as usize).sum::<usize>();
    let (are_full, wait_grows) =
        (4 * full >= 3 * blocks.len(), findings.iter().any(|wait| wait.overload.is_some()));
    if chain.workload.users().is_some() && (are_full || wait_grows) {
        let pending = blocks.iter().copied().zip(backlogs(record, index, &blocks).map(Some));
        let pending =
            Quantity::backlog("the number of pending transactions", of_blocks(record, index, pending));
        let sizes = || blocks.iter().map(|block| f64::from(block.transactions));
        let most = sizes().fold(0.0, f64::max);
        let unit_ns = measured.duration_ns() as f64 / sizes().sum::<f64>().max(1.0);
        let scale = Scale { interval: most, variation: most, unit_ns, is_saturated: false };
        // While the backlog of a spike drains, each block still takes older transactions than the one before.
        if pending.series.ends().is_some_and(|[first, last]| last + most < first) {
            findings.iter_mut().for_each(|wait| wait.overload = None);
        }
        findings
            .extend(pending.queue(mempool, scale, |[first, last]| last - first > most).filter(|_| are_full));
    }
    findings
}

/// By block: the transactions that were submitted before its slot, and are neither in it nor in an earlier one.
fn backlogs(record: &RunRecord, chain: usize, blocks: &[&BlockRecord]) -> impl Iterator<Item = u64> {
    let mut changes = vec![0_i64; blocks.len() + 1];
    for tx in record.all_transactions().filter(|tx| tx.chain as usize == chain) {
        let slot =
            tx.block.and_then(|at| record.blocks.get(at as usize)).map_or(u32::MAX, |block| block.slot);
        let from = blocks.partition_point(|block| block.slot_start_ns <= tx.submitted_ns);
        changes[from] += 1;
        changes[blocks.partition_point(|block| block.slot < slot).max(from)] -= 1;
    }
    changes.into_iter().scan(0, |pending, change| {
        *pending += change;
        Some(pending.unsigned_abs())
    })
}

/// The time in which the users of rollups are measured.
pub(super) fn rollup_period(record: &RunRecord) -> Period {
    Period::of_time(record, record.planned_window_ns(0), PARTS)
}

/// A quantile of the durations of the journeys that succeeded.
pub(super) fn of_journeys<'a>(
    record: &RunRecord,
    trips: impl Iterator<Item = &'a TripRecord>,
    share: f64,
) -> Series {
    let mut samples = Samples::new(rollup_period(record));
    for trip in trips {
        samples.add(
            trip.started_ns,
            trip.started_ns,
            trip.loss.and(trip.ended_ns).map(|ns| ns - trip.started_ns),
        );
    }
    samples.series(share)
}

/// The findings about all rollups.
pub(super) fn of_rollups(record: &RunRecord) -> Vec<Finding> {
    let [mut waits, mut fees] = [(); 2].map(|()| Samples::new(rollup_period(record)));
    let mut findings = Vec::new();
    for fleet in Fleet::all(record) {
        findings.extend(of_fleet(fleet, &mut waits, &mut fees));
        findings.extend(of_followers(fleet));
        findings.extend(of_derivers(fleet));
    }
    // The waits are those of the transactions that were served, so they can fall while a backlog grows.
    let has_backlog = findings.iter().any(|finding| finding.queue == Some(Queue::Sequencer));
    findings.extend(Quantity::time("the median wait on rollups", waits.series(0.5)).drift(|_| !has_backlog));
    let fees = Quantity { name: "the base fee on rollups", series: fees.series(0.5), text: price };
    let is_rising = fees.series.rises_steadily(ROLLUP_FEE_FACTOR);
    findings.extend(fees.drift(|_| true).or_else(|| is_rising.then(|| fees.finding(true))));
    findings
}

fn slot_ns(fleet: Fleet<'_>) -> u64 {
    fleet.run.model.chains[fleet.model.l1 as usize].consensus.interval_ns()
}

/// The findings about a fleet's transactions. It adds their `waits` and `fees` to those of all fleets, because a streamed run
/// reads them from disk for every pass.
fn of_fleet(fleet: Fleet<'_>, waits: &mut Samples, fees: &mut Samples) -> Vec<Finding> {
    let (Fleet { run, record, model }, period) = (fleet, rollup_period(fleet.run));
    let [from_ns, to_ns] = run.planned_window_ns(0);
    let window_ns = to_ns.saturating_sub(from_ns).max(1) as f64;
    let part_of = |ns: u64| period.part(ns.max(from_ns)).unwrap_or(PARTS);
    // Those who are left at the end are no backlog if they cannot pay, or are about to be dropped like others.
    let keeps_all = 2 * record.priced_out < record.queued && record.dropped.iter().all(|count| *count == 0);
    let [mut posting, mut proving] = [(); 2].map(|()| Samples::new(period));
    let (mut changes, mut arrived, mut served) = ([0_i64; PARTS + 1], 0.0_f64, 0.0_f64);
    for tx in run.fleet_transactions(record.chain).filter(|tx| tx.of_people()) {
        let at_ns = tx.submitted_ns;
        if let Some(until_ns) = tx.executed_ns.or(keeps_all.then_some(u64::MAX)) {
            changes[part_of(at_ns)] += 1;
            changes[part_of(until_ns.max(at_ns))] -= 1;
        }
        arrived += f64::from(period.part(at_ns).is_some());
        served += f64::from(tx.executed_ns.and_then(|ns| period.part(ns)).is_some());
        let between =
            |start_ns: Option<u64>, end_ns: Option<u64>| Some(end_ns?.saturating_sub(start_ns?).max(1));
        waits.add(at_ns, at_ns, between(Some(at_ns), tx.soft_ns));
        fees.add(at_ns, at_ns, tx.paid.map(|paid| paid.base_fee_wei.max(1)));
        posting.add(at_ns, at_ns, between(tx.executed_ns, tx.posted_ns).filter(|_| !model.is_based()));
        proving.add(at_ns, at_ns, between(tx.final_ns, tx.proven_ns));
    }

    let pending = changes[..PARTS].iter().zip(1_u32..).scan(0, |pending: &mut i64, (change, parts)| {
        *pending += change;
        Some(Some((from_ns as f64 + window_ns * f64::from(parts) / PARTS as f64, (*pending).max(1) as f64)))
    });
    let pending = Quantity::backlog("the number of pending transactions on rollups", period.series(pending));
    // Between two blocks, a backlog builds up in any case.
    let block_ns = if model.is_based() { slot_ns(fleet) } else { model.rules.block_ns };
    let variation = (arrived * BACKLOG_SHARE_MIN.max(2.0 * block_ns as f64 / window_ns)).max(PARTS as f64);
    let scale = Scale {
        interval: variation / 2.0,
        variation,
        unit_ns: window_ns / served.max(1.0),
        is_saturated: record.sequencer_busy_ppm >= Some(SATURATED_PPM),
    };
    let backlog =
        pending.queue((Queue::Sequencer, record.chain), scale, |[first, last]| last - first > variation);
    // A sequencer that is far behind makes few, long blocks, so its backlog rises in steps that are too uneven for a trend.
    let is_swamped = record.sequencer_busy_ppm >= Some(SWAMPED_PPM)
        && arrived > SWAMPING * served
        && pending.series.ends().is_some_and(|[first, last]| last - first > variation);
    let backlog = match backlog {
        // The users of an economy avoid a venue with a long queue, so that queue levels off.
        _ if model.venue.is_some() => backlog.map(|finding| Finding { overload: None, ..finding }),
        Some(Finding { overload: None, .. }) | None if is_swamped => {
            let (queue, growth) = (Queue::Sequencer, arrived / served.max(1.0) - 1.0);
            let overload = Some(Overload { queue, chain: record.chain, growth });
            Some(Finding { queue: Some(queue), overload, ..pending.finding(true) })
        }
        backlog => backlog,
    };

    // In a steady state too, these times vary by the interval between two batches.
    let scale = Scale::of_sawtooth((u64::from(longest_gap_slots(run, record.chain)) + 1) * slot_ns(fleet));
    let times = [
        (Queue::Posting, "the median time from execution on a rollup until posting", posting.series(0.5)),
        (Queue::Proving, "the median time from finality of a batch until its proof", proving.series(0.5)),
        (
            Queue::Journeys,
            "the median time of a cross-rollup operation",
            of_journeys(run, fleet.journeys(), 0.5),
        ),
    ];
    let times = times.into_iter().filter_map(|(queue, name, series)| {
        let far = |[first, last]: [f64; 2]| last - first > scale.variation;
        Quantity::time(name, series).queue((queue, record.chain), scale, far)
    });
    backlog.into_iter().chain(times).collect()
}

/// The most slots between two batches of one of a fleet's rollups on the L1.
fn longest_gap_slots(record: &RunRecord, chain: u32) -> u32 {
    let batches = record.rollups.batches.iter().filter(|batch| batch.chain == chain);
    let mut posts: Vec<(u32, u32)> = batches.filter_map(|batch| Some((batch.rollup, batch.slot?))).collect();
    posts.cold_sort_by_key(|post| *post);
    let gaps = posts.windows(2).filter(|pair| pair[0].0 == pair[1].0).map(|pair| pair[1].1 - pair[0].1);
    gaps.max().unwrap_or(0)
}

fn of_followers(Fleet { run, record, model }: Fleet<'_>) -> Option<Finding> {
    let [from_ns, to_ns] = run.planned_window_ns(model.l1 as usize);
    let end_ns = |part: usize| {
        from_ns as f64 + (to_ns.saturating_sub(from_ns) * (part as u64 + 1)) as f64 / LAG_PARTS as f64
    };
    let lags =
        record.follower_lags_ns.iter().enumerate().map(|(part, ns)| ns.map(|ns| (end_ns(part), ns as f64)));
    let lags =
        Quantity::time("the followers' lag", Period::of_time(run, [from_ns, to_ns], LAG_PARTS).series(lags));
    let is_saturated = record.follower_busy_ppm.max(record.follower_link_ppm) >= Some(SATURATED_PPM);
    let scale = Scale { is_saturated, ..Scale::of_blocks(model.rules.block_ns) };
    let finding =
        lags.queue((Queue::Followers, record.chain), scale, |[first, last]| last - first > scale.interval);
    let is_cut_off = record.follower_busy_ppm.is_some()
        && record.follower_lag_p95_ns.is_none()
        && record.follower_link_ppm >= Some(SATURATED_PPM);
    if !is_cut_off || finding.as_ref().is_some_and(|finding| finding.overload.is_some()) {
        return finding;
    }
    // So few blocks passed a full link that they show no trend. Those of the first part without a lag waited until the end.
    let stuck_ns = end_ns(record.follower_lags_ns.iter().position(Option::is_none)?);
    let growth = Some((run.end_ns as f64 - stuck_ns) / stuck_ns).filter(|growth| growth.is_normal())?;
    let overload = Some(Overload { queue: Queue::Followers, chain: record.chain, growth });
    Some(Finding { ends: None, queue: Some(Queue::Followers), overload, ..lags.finding(false) })
}

/// The lag counts from the L1 block's slot, because a node that is behind with batches also executes that block late.
pub(super) fn of_derivers(fleet: Fleet<'_>) -> Option<Finding> {
    let Fleet { run, record, model } = fleet;
    let (mut lags, mut execution_ns) = (Samples::new(Period::of_slots(run, model.l1 as usize)), 0);
    for work in run.rollups.derivations.iter().filter(|work| work.chain == record.chain && work.canonical) {
        let at = run.blocks.partition_point(|block| (block.chain, block.slot) < (model.l1, work.slot));
        let start_ns = run.blocks.get(at)?.slot_start_ns;
        lags.add(work.slot.into(), start_ns, work.derived_ns.map(|ns| ns.saturating_sub(start_ns)));
        execution_ns += work.execution_ns;
    }
    let lags = Quantity::time("the lag of the nodes that derive a rollup", lags.series(0.95));
    let available_ns = record
        .demand_until_ns
        .unwrap_or(run.end_ns)
        .saturating_mul(u64::from(model.derivers) * record.active);
    let is_saturated = execution_ns >= available_ns;
    let scale = Scale { variation: slot_ns(fleet) as f64, is_saturated, ..Scale::of_blocks(slot_ns(fleet)) };
    lags.queue((Queue::Derivers, record.chain), scale, |[first, last]| last - first > scale.interval)
}
