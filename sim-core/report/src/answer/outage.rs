//! Nodes that were down: how soon they have caught up once they are back. Partitions: what they cost, and how soon finality returns.

use super::facts::{Fact, Statement};
use super::{Run, Subject, health};
use crate::metrics;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::stats::Sample;
use sim_model::model::Model;
use sim_model::model::intervention::{Change, Intervention};
use sim_model::records::format::count;
use sim_model::records::outages::{Outages, selection};
use sim_model::records::record::RunRecord;
use sim_model::records::rows::{counts, is_broadcast};

/// Outages that end within the run, and partitions.
pub struct Outage;

/// By observed node that came back: from then until it had executed every block of the canonical chain that was there before, ns.
fn caught_up(run: &RunRecord) -> Sample {
    let (list, selected) = (&run.model.interventions, selection(run));
    // By node: its rows of canonical blocks, each with the time of publication, ns.
    let mut rows = vec![Vec::new(); run.nodes.len()];
    for nb in run.node_blocks.iter() {
        if let Some((node_rows, block)) =
            rows.get_mut(nb.node as usize).zip(run.blocks.get(nb.block as usize))
            && block.canonical
            && !is_broadcast(run, block.chain)
        {
            node_rows.push((block.published_ns, nb.verified_ns.or(nb.late_ns)));
        }
    }
    let mut kills = list.iter().filter(|made| matches!(made.change, Change::Kill { .. })).peekable();
    let (mut was_killed, mut times) = (vec![false; run.nodes.len()], Vec::new());
    for restore in list.iter().filter(|made| is_return(made)) {
        let back_ns = restore.at_ns;
        while let Some(kill) = kills.next_if(|kill| kill.at_ns <= back_ns) {
            was_killed.iter_mut().zip(selected(&kill.change)).for_each(|(was, is)| *was |= is);
        }
        let restored = selected(&restore.change);
        let missed = (0..rows.len())
            .filter(|node| restored[*node] && was_killed[*node])
            .map(|node| rows[node].iter().filter(|(published_ns, _)| *published_ns < back_ns));
        // In a large run the observed nodes change from block to block, and only the last block shows when they had caught up.
        let last_ns = missed.clone().flatten().map(|(published_ns, _)| *published_ns).max();
        let observed = missed.filter(|rows| rows.clone().any(|(ns, _)| Some(*ns) == last_ns));
        times.extend(observed.map(|mut rows| {
            rows.try_fold(0, |latest: u64, (_, done_ns)| {
                Some(latest.max(done_ns.as_ref()?.saturating_sub(back_ns)))
            })
        }));
    }
    times.into_iter().collect()
}

fn is_return(made: &Intervention) -> bool {
    matches!(made.change, Change::Restore { .. })
}

/// Each time at which they change, ns, with the number of nodes that are down and the number that are back but behind. A node is
/// behind until it has executed the canonical blocks that were published while it was down; only observed nodes count.
pub fn down_and_behind(run: &RunRecord) -> Vec<(u64, [u32; 2])> {
    let outages = Outages::of(run);
    let mut rows: SortedMap<u32, Vec<[u64; 2]>> = outages.all().map(|(node, _)| (node, Vec::new())).collect();
    for nb in run.node_blocks.iter() {
        let block = run.blocks.get(nb.block as usize);
        if let Some((node_rows, block)) = rows.get_mut(&nb.node).zip(block)
            && block.canonical
            && !is_broadcast(run, block.chain)
        {
            node_rows.push([block.published_ns, nb.verified_ns.or(nb.late_ns).unwrap_or(u64::MAX)]);
        }
    }
    let mut changes: Vec<(u64, [i32; 2])> = Vec::new();
    let all: Vec<_> = outages.all().collect();
    for spans in all.chunk_by(|a, b| a.0 == b.0) {
        let mut done_ns = 0;
        for (at, &(node, [from_ns, until_ns])) in spans.iter().enumerate() {
            let missed =
                rows.get(&node).into_iter().flatten().filter(|[ns, _]| (from_ns..until_ns).contains(ns));
            done_ns = missed.map(|[_, done_ns]| *done_ns).fold(done_ns.max(until_ns), u64::max);
            // A node that fails again is down instead of behind.
            let next_ns = spans.get(at + 1).map_or(u64::MAX, |(_, [next_ns, _])| *next_ns);
            changes.extend([(from_ns, [1, 0]), (until_ns, [-1, 1]), (done_ns.min(next_ns), [0, -1])]);
        }
    }
    changes.retain(|(ns, _)| *ns < u64::MAX);
    changes.cold_sort_by_key(|(ns, _)| *ns);
    let mut counts = [0; 2];
    let step = |together: &[(u64, [i32; 2])]| {
        together.iter().for_each(|(_, [down, behind])| counts = [counts[0] + down, counts[1] + behind]);
        (together[0].0, counts.map(i32::unsigned_abs))
    };
    changes.chunk_by(|a, b| a.0 == b.0).map(step).collect()
}

/// The longest time in which no measured block became final at half of the nodes, ns.
fn longest_without_final(run: &RunRecord) -> Option<u64> {
    let settled = run.blocks.iter().filter(|block| counts(block));
    let mut times: Vec<u64> =
        settled.filter_map(|b| Some(b.slot_start_ns + b.final_quantiles_ns[0]?)).collect();
    times.cold_sort();
    times.windows(2).map(|pair| pair[1] - pair[0]).max()
}

impl Subject for Outage {
    fn name(&self) -> &'static str {
        "outage"
    }

    fn asked(&self, model: &Model) -> bool {
        model.interventions.iter().any(is_return) && model.rollups.is_empty() || is_partitioned(model)
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        if is_partitioned(&run.record.model) {
            return vec![partition(run)];
        }
        let (times, health) = (caught_up(run.record), health::of(run.record));
        let empty = health.slots.saturating_sub(health.canonical);
        let slots = format!("{} of {}", count(empty), count(health.slots));
        // Under epochs, all measured blocks can become final at once; the sentence on finality gives its lag.
        let has_epochs = run.record.model.chains.iter().any(|chain| chain.epochs().is_some());
        let gap = longest_without_final(run.record).filter(|_| !has_epochs);
        let chain = [
            Some(Fact::worded(
                "empty slots",
                "had",
                slots,
                empty as f64,
                "slots without a canonical block in a run with an outage",
            )),
            gap.map(|ns| {
                Fact::time("longest gap in finality", "went at most", Some(ns), "without finalising a block")
            }),
        ];
        let nodes = (!times.is_empty()).then(|| {
            let half = Fact::time("caught up after", "had caught up after", times.percentile(500), "");
            let all = Fact::time("all after", "all of them after", times.percentile(1000), "");
            Statement::new("half of the nodes that came back online", [half, all])
        });
        [Statement::new("the chain", chain.into_iter().flatten())].into_iter().chain(nodes).collect()
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let how = if is_partitioned(&run.record.model) {
            "Messages between the sides of a partition are lost. Its duration counts as latency in the parts of the delay."
        } else {
            "A node has caught up when it has executed all canonical blocks published before it came back online."
        };
        Some(how.to_owned())
    }
}

fn is_partitioned(model: &Model) -> bool {
    model.interventions.iter().any(|made| matches!(made.change, Change::Partition { .. }))
}

/// What a partition has cost, and how soon finality returned.
fn partition(run: &Run<'_>) -> Statement {
    let stale = run.record.blocks.iter().filter(|block| block.measured && block.is_stale()).count();
    let blocks = Fact::worded("stale blocks", "had", count(stale as u64), stale as f64, "stale blocks");
    let recovery_ms = metrics::FINALITY_RECOVERY_MS.read(run.summary).number();
    let recovery = recovery_ms.map(|ms| {
        Fact::time(
            "recovery of finality",
            "finalised a new block",
            Some((ms * 1e6) as u64),
            "after it had healed",
        )
    });
    Statement::new("the partitioned network", [blocks].into_iter().chain(recovery))
}
