//! Statistics of rollups: their activity, the users' waits, and the use of the data availability layer.
//!
//! Pure functions of records. Times to a label are taken over all measured transactions that were not dropped;
//! one that never got the label counts as later than all that did (see [`super::stats`](sim_model::kernel::stats)).

use super::metrics::{self, Metric, Missing};
use super::rollup_summary::Fleet;
use super::{bridges, derivation, dispersion, markets, welfare};
use sim_model::chain::fee_market::blob::BLOB_BYTES;
use sim_model::kernel::stats::Sample;
use sim_model::keys::plural;
use sim_model::records::format::{count, duration, percent, prefixed, three_digits};
use sim_model::records::record::{
    BlobBlockRecord, DROP_REASONS, Fate, FleetRecord, RollupTxRecord, RunRecord,
};

/// The labels of a transaction, in their order.
pub const LABELS: [&str; 4] = ["soft", "posted", "L1-final", "proven"];
/// The median and the p95 of the time until each.
const LABEL_METRICS: [[&Metric; 2]; 4] = [
    [metrics::SOFT_P50_MS, metrics::SOFT_P95_MS],
    [metrics::POSTED_P50_MS, metrics::POSTED_P95_MS],
    [metrics::ROLLUP_FINAL_P50_MS, metrics::ROLLUP_FINAL_P95_MS],
    [metrics::PROVEN_P50_MS, metrics::PROVEN_P95_MS],
];

/// The statistics of a fleet.
#[derive(Clone, Debug)]
pub struct FleetSummary<'a> {
    /// Its record.
    pub fleet: &'a FleetRecord,
    /// From submission to each of [`LABELS`].
    pub labels: [Sample; 4],
    /// Batches on the canonical chain.
    pub batches: u64,
    /// Bytes as signed.
    pub raw_bytes: u64,
    /// Bytes after compression.
    pub compressed_bytes: u64,
    /// Transactions in them.
    pub posted_transactions: u64,
    /// What the L1 was paid for them, wei; a transaction with several batches counts by equal parts.
    pub data_cost_wei: f64,
    /// Costs of measured swaps with a tracked size, parts per billion; reverted ones count as missing.
    pub trade_costs: Sample,
    /// The loss of all successful ones, as a share of what they sold.
    pub mean_trade_cost: Option<f64>,
    /// From being due until it was closed and offered, over all batches: the wait for a turn.
    pub turn: Sample,
}

impl FleetSummary<'_> {
    /// What the L1 was paid for a transaction on average, gwei; `None` where nothing was posted.
    pub fn data_cost_gwei(&self) -> Option<f64> {
        (self.posted_transactions > 0).then(|| self.data_cost_wei / 1e9 / self.posted_transactions as f64)
    }
}

/// The statistics of a run's data availability layer.
#[derive(Clone, Debug, PartialEq)]
pub struct DataSummary {
    /// Blocks on the canonical chain after the warm-up.
    pub blocks: u64,
    /// Blobs in them.
    pub blobs: u64,
    /// Bytes per second at the target and at the maximum.
    pub bound_bytes_per_s: [u64; 2],
    /// Included blob bytes per second.
    pub blob_bytes_per_s: f64,
    /// Batch bytes per second in them, without padding.
    pub payload_bytes_per_s: f64,
    /// First, highest and last price of blob gas, wei.
    pub fee_wei: [u128; 3],
}

/// All fleets of a run.
pub fn fleets(run: &RunRecord) -> Vec<FleetSummary<'_>> {
    let summary = |fleet| {
        let counts =
            |tx: &RollupTxRecord| tx.measured && tx.of_people() && !matches!(tx.fate, Fate::Dropped(_));
        // One pass, because a streamed run reads them from disk.
        let (mut labels, mut all, mut trades) = (<[Vec<u64>; 4]>::default(), 0, Vec::new());
        for tx in run.fleet_transactions(fleet_chain(fleet)).filter(|tx| counts(tx)) {
            for (label, ns) in labels.iter_mut().zip([tx.soft_ns, tx.posted_ns, tx.final_ns, tx.proven_ns]) {
                label.extend(ns.map(|ns| ns.saturating_sub(tx.submitted_ns)));
            }
            all += 1;
            trades.extend(tx.trade.map(|trade| (trade.size_ppb, trade.cost_ppb)));
        }
        let sample =
            |times: Vec<u64>| times.into_iter().map(Some).chain(std::iter::repeat(None)).take(all).collect();
        let batches = || run.rollups.batches.iter().filter(|b| b.chain == fleet_chain(fleet));
        let posted = || batches().filter(|b| b.slot.is_some());
        let (mut sold, mut lost) = (0_u128, 0_u128);
        for (size, cost) in trades.iter().filter_map(|(size, cost)| Some((*size, (*cost)?))) {
            sold += u128::from(size);
            lost += u128::from(size) * u128::from(cost);
        }
        FleetSummary {
            fleet,
            labels: labels.map(sample),
            batches: posted().count() as u64,
            raw_bytes: posted().map(|b| b.raw_bytes).sum(),
            compressed_bytes: posted().map(|b| b.compressed_bytes).sum(),
            posted_transactions: posted().map(|b| u64::from(b.transactions)).sum(),
            data_cost_wei: data_cost_wei(run, fleet.chain),
            trade_costs: trades.into_iter().map(|(_, cost)| cost).collect(),
            mean_trade_cost: (sold > 0).then(|| lost as f64 / sold as f64 / 1e9),
            turn: batches().map(|b| Some(b.closed_ns.saturating_sub(b.due_ns))).collect(),
        }
    };
    run.rollups.fleets.iter().map(summary).collect()
}

/// What the L1 was paid for all batches of a fleet on its canonical chain, wei.
pub fn data_cost_wei(run: &RunRecord, chain: u32) -> f64 {
    let posted = run.rollups.batches.iter().filter(|b| b.chain == chain && b.slot.is_some());
    // The table `batches` stores gwei as a float, which rounds large costs. A stored result must have the same sum.
    let as_stored = |wei: f64| (wei / 1e9 * 1e9).round_ties_even();
    posted.map(|b| as_stored(b.cost_wei as f64) / f64::from(b.shared_by.max(1))).sum()
}

fn fleet_chain(fleet: &FleetRecord) -> u32 {
    fleet.chain
}

/// The data availability layer: the first chain with blobs; `None` if there is none, or no block of it was measured.
pub fn data(run: &RunRecord) -> Option<DataSummary> {
    let (chain, chain_model) =
        run.model.chains.iter().enumerate().find(|(_, chain)| chain.blobs.is_some())?;
    let slot_ns = if run.model.rollups.is_empty() {
        chain_model.consensus.slot_ns()?
    } else {
        chain_model.consensus.interval_ns()
    };
    let market = chain_model.blobs.as_ref()?.market;
    let period = run.measurement(chain);
    let inside = |slot: Option<u32>| slot.is_some_and(|slot| period.contains(slot));
    let measured = |b: &&BlobBlockRecord| b.chain as usize == chain && b.canonical && inside(Some(b.slot));
    let blocks: Vec<&BlobBlockRecord> = run.rollups.blob_blocks.iter().filter(measured).collect();
    let fees = || blocks.iter().map(|b| b.blob_fee_wei);
    let fee_wei = [fees().next()?, fees().max()?, fees().next_back()?];
    // By slots and not by blocks: a missed slot is time too.
    let seconds = period.duration_ns() as f64 / 1e9;
    let blobs = blocks.iter().map(|b| u64::from(b.blobs)).sum::<u64>();
    let in_blobs = run.rollups.batches.iter().filter(|b| inside(b.slot) && b.blobs > 0);
    let payload = in_blobs.map(|b| b.compressed_bytes).sum::<u64>();
    Some(DataSummary {
        blocks: blocks.len() as u64,
        blobs,
        bound_bytes_per_s: market.bytes_per_s(slot_ns),
        blob_bytes_per_s: (blobs * BLOB_BYTES) as f64 / seconds,
        payload_bytes_per_s: payload as f64 / seconds,
        fee_wei,
    })
}

/// Report lines on a run's rollups; empty without any.
pub fn lines(run: &RunRecord) -> Vec<String> {
    let mut lines = Vec::new();
    let Some(data) = data(run).filter(|_| !run.rollups.fleets.is_empty()) else { return lines };
    lines.push(format!(
        "{}: data availability: {} of blobs, {} of it batches; capacity {} at the target, {} at the maximum; {} blobs in {} \
         blocks; blob gas {} -> {} wei (highest {})",
        run.model.name,
        rate(data.blob_bytes_per_s),
        rate(data.payload_bytes_per_s),
        rate(data.bound_bytes_per_s[0] as f64),
        rate(data.bound_bytes_per_s[1] as f64),
        count(data.blobs),
        count(data.blocks),
        wei(data.fee_wei[0]),
        wei(data.fee_wei[2]),
        wei(data.fee_wei[1]),
    ));
    let whole = super::measure::summarise(run);
    for summary in fleets(run) {
        let fleet = summary.fleet;
        let dropped: u64 = fleet.dropped.iter().sum();
        let reasons = DROP_REASONS.iter().zip(fleet.dropped).filter(|(_, n)| *n > 0);
        let reasons: Vec<String> = reasons.map(|(name, n)| format!("{} {name}", count(n))).collect();
        lines.push(format!(
            "  {}: {}, {} used, {} posted, {} with unposted data; {}: {} executed, {} waiting, {} dropped{}",
            fleet.name,
            plural(fleet.rollups, "rollup"),
            count(fleet.active),
            count(fleet.posted_something),
            count(fleet.waiting_to_post),
            plural(fleet.submitted, "transaction"),
            count(fleet.included),
            count(fleet.queued + fleet.travelling),
            count(dropped),
            if reasons.is_empty() { String::new() } else { format!(" ({})", reasons.join(", ")) },
        ));
        let share = summary.posted_transactions as f64 / (fleet.included as f64).max(1.0);
        let per_tx = |bytes: u64| bytes as f64 / (summary.posted_transactions as f64).max(1.0);
        lines.push(format!(
            "    {} batches on the L1 with {} of what was executed; {} B per transaction as signed, {} B compressed{}",
            count(summary.batches),
            percent(share),
            three_digits(per_tx(summary.raw_bytes)),
            three_digits(per_tx(summary.compressed_bytes)),
            summary.data_cost_gwei().map_or(String::new(), |gwei| format!(", {} gwei for its data", three_digits(gwei))),
        ));
        if let Some(mean) = summary.mean_trade_cost {
            let costs = &summary.trade_costs;
            let [p50, p95] =
                [500, 950].map(|p| costs.percentile(p).map_or("-".to_owned(), |c| percent(c as f64 / 1e9)));
            let parts = fleet.liquidity_parts_milli;
            let spread = parts.map_or(String::new(), |parts| {
                format!("; liquidity as concentrated as in {} equal parts", three_digits(parts as f64 / 1e3))
            });
            lines.push(format!(
                "    {} swaps, {} of them reverted: cost p50 {p50}, p95 {p95}, by value {}{spread}",
                count(costs.len()),
                count(costs.missing()),
                percent(mean),
            ));
        }
        lines.extend(accounts_line(run, fleet));
        lines.extend(markets::line(run, fleet));
        lines.extend(dispersion::line(run, fleet));
        lines.extend(welfare::lines(run, fleet));
        let has_proofs = Fleet::all(run)
            .iter()
            .any(|other| other.record.chain == fleet.chain && other.model.proof.is_some());
        for ((label, sample), [median, tail]) in LABELS.iter().zip(&summary.labels).zip(LABEL_METRICS) {
            let missing =
                if *label == "proven" && !has_proofs { Missing::NotApplicable } else { Missing::Censored };
            let [p50, p95, p99] = [(500, median), (950, tail), (990, tail)].map(|(permille, metric)| {
                match whole.is_unbounded_in(fleet, metric) {
                    true => Missing::Unbounded.word().to_owned(),
                    false => sample.percentile(permille).map_or(missing.word().to_owned(), duration),
                }
            });
            let got = sample.len() - sample.missing();
            let without = if dropped > 0 { ", dropped ones not counted" } else { "" };
            lines.push(format!(
                "    {label}: p50 {p50}, p95 {p95}, p99 {p99} ({} of {}{without})",
                count(got),
                count(sample.len())
            ));
        }
        lines.extend(derivation::lines(run, fleet));
    }
    lines.extend(bridges::lines(run));
    lines
}

/// The conservation checks, and the number of blocks that they covered.
fn accounts_line(run: &RunRecord, fleet: &FleetRecord) -> Option<String> {
    let accounts = run.rollups.conservation.iter().find(|accounts| accounts.chain == fleet_chain(fleet))?;
    let bridged = run.rollups.bridges.iter().any(|bridge| bridge.chain == fleet_chain(fleet));
    (accounts.blocks > 0).then(|| {
        format!(
            "    conservation checked exactly after each of {} blocks, and {} times against genesis: tokens on rollups{}; ether \
             ({} wei burnt, {} tips)",
            count(accounts.blocks),
            count(accounts.states),
            if bridged { " and bridges" } else { "" },
            accounts.burnt_wei,
            accounts.tips_wei,
        )
    })
}

fn rate(bytes_per_s: f64) -> String {
    format!("{}B/s", prefixed(bytes_per_s))
}

fn wei(wei: u128) -> String {
    prefixed(wei as f64).trim_end().to_owned()
}
