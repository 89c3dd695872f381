//! Nodes that derive rollups from the L1: their lag and their load.
//!
//! Pure functions of records. A transaction counts once for each node that derives its rollup; if a node has not reached it, it ranks
//! after all others.

use crate::drift::derivers_fall_behind;
use crate::metrics::Missing;
use crate::rollup_summary::Fleet;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::SortedSet;
use sim_model::kernel::stats::{Sample, ratio};
use sim_model::keys::plural;
use sim_model::records::format::{count, duration_or_never, percent};
use sim_model::records::record::{DerivationRecord, Fate, FleetRecord, RollupTxRecord, RunRecord};
use sim_model::records::usage;
use sim_model::rollup::params::SequencingPlan;

/// The deriving nodes of a fleet.
#[derive(Clone, Debug)]
pub struct DerivationSummary {
    /// Nodes per rollup.
    pub derivers: u32,
    /// From submitting a transaction until a node has derived its block.
    pub since: Sample,
    /// The label that `behind` is counted from, as its users see it: "soft", or "posted" where nobody confirms.
    pub label: &'static str,
    /// From that label until a node has derived the transaction's block.
    pub behind: Sample,
    /// From a node's execution of an L1 block until it had the bytes of a batch in it.
    pub bytes: Sample,
    /// Batches derived from the canonical chain, over all nodes.
    pub batches: u64,
    /// Batches derived from stale blocks.
    pub in_vain: u64,
    /// Execution for both, ns.
    pub execution_ns: u64,
    /// The share of one node's time that it takes to keep up with one rollup.
    pub busy: f64,
    /// Whether they keep up. Otherwise `since` and `behind` grow with the length of the run.
    pub keeps_up: bool,
}

/// The summary of a fleet's deriving nodes; `None` if it has none.
pub fn summarise(run: &RunRecord, fleet: &FleetRecord) -> Option<DerivationSummary> {
    let fleet_model = run.model.rollups.get((fleet.chain as usize).checked_sub(run.model.chains.len())?)?;
    let derivers = fleet_model.derivers;
    if derivers == 0 {
        return None;
    }
    let confirmed = !matches!(fleet_model.rules.sequencing, SequencingPlan::Based { .. });
    let of_fleet =
        |tx: &RollupTxRecord| tx.measured && tx.of_people() && !matches!(tx.fate, Fate::Dropped(_));
    let after = |from: &dyn Fn(&RollupTxRecord) -> Option<u64>| -> Sample {
        let txs = run.fleet_transactions(fleet.chain).filter(|tx| of_fleet(tx));
        txs.flat_map(|tx| {
            let since = |n: u32| Some(tx.derived_ns.get(n as usize)?.saturating_sub(from(&tx)?));
            (0..derivers).map(since).collect::<Vec<_>>()
        })
        .collect()
    };
    let label = |tx: &RollupTxRecord| if confirmed { tx.soft_ns } else { tx.posted_ns };
    let works = || run.rollups.derivations.iter().filter(|work| work.chain == fleet.chain);
    let done = |canonical: bool| {
        works().filter(|work| work.canonical == canonical && work.derived_ns.is_some()).count() as u64
    };
    let wait = |work: &DerivationRecord| Some(work.here_ns? - work.l1_ns);
    let execution_ns = works().filter(|work| work.derived_ns.is_some()).map(|work| work.execution_ns).sum();
    let places: SortedSet<(u32, u32)> = works().map(|work| (work.rollup, work.node)).collect();
    // Batches hold what users sent until they stopped. A node that needs longer than that for them is always busy.
    let sending_ns = fleet.demand_until_ns.filter(|_| usage::is_recorded(run)).unwrap_or(run.end_ns);
    let busy =
        ratio(execution_ns + begun_ns(run, fleet), sending_ns.saturating_mul(places.len() as u64)).min(1.0);
    Some(DerivationSummary {
        derivers,
        since: after(&|tx| Some(tx.submitted_ns)),
        label: if confirmed { "soft" } else { "posted" },
        behind: after(&label),
        bytes: works().filter(|work| work.canonical).map(wait).collect(),
        batches: done(true),
        in_vain: done(false),
        execution_ns,
        busy,
        keeps_up: !derivers_fall_behind(Fleet { run, record: fleet, model: fleet_model }),
    })
}

/// Time that nodes spent on a fleet's batches that the end of the run cut off, ns.
fn begun_ns(run: &RunRecord, fleet: &FleetRecord) -> u64 {
    let mut works: Vec<&DerivationRecord> = run.rollups.derivations.iter().collect();
    // A node executes batches in the order of their arrival.
    works.cold_sort_by_key(|work| (work.node, work.derived_ns.is_none(), work.here_ns));
    let mut begun_ns = 0;
    for of_node in works.chunk_by(|a, b| a.node == b.node) {
        let mut free_ns = 0;
        for work in of_node {
            if let Some(derived_ns) = work.derived_ns {
                free_ns = derived_ns.max(free_ns);
            } else if let Some(here_ns) = work.here_ns {
                let start_ns = here_ns.max(free_ns);
                free_ns = start_ns.saturating_add(work.execution_ns);
                if work.chain == fleet.chain {
                    begun_ns += free_ns.min(run.end_ns).saturating_sub(start_ns);
                }
            }
        }
    }
    begun_ns
}

/// The summary as report lines.
pub fn lines(run: &RunRecord, fleet: &FleetRecord) -> Vec<String> {
    let Some(summary) = summarise(run, fleet) else { return Vec::new() };
    let three = |sample: &Sample| [500, 950, 990].map(|p| duration_or_never(sample.percentile(p)));
    let ([p50, p95, p99], behind) = (three(&summary.behind), &summary.behind);
    let lag = match summary.keeps_up {
        true => format!("p50 {p50}, p95 {p95}, p99 {p99}"),
        false => Missing::Unbounded.word().to_owned(),
    };
    let [here, here95, _] = three(&summary.bytes);
    let each_ns = summary.execution_ns.checked_div(summary.batches + summary.in_vain);
    vec![
        format!(
            "    derived from the L1 at {} per rollup, after {}: {lag} ({} of {})",
            plural(summary.derivers, "node"),
            summary.label,
            count(behind.len() - behind.missing()),
            count(behind.len()),
        ),
        format!(
            "    data received p50 {here}, p95 {here95} after the L1 block; {} batches derived, {} more from stale L1 blocks; \
             {} of execution per batch, {} of a node's time",
            count(summary.batches),
            count(summary.in_vain),
            duration_or_never(each_ns),
            percent(summary.busy),
        ),
    ]
}
