//! What must hold in any scenario, whatever its numbers are.

mod formulas;
mod recomputed;
mod tables;

pub use formulas::defined::entries as defined_metrics;

use super::draw::{Case, SLOT_MS};
use sim_core::chain::schedule::Schedule;
use sim_core::observe::measure::{ArmSummary, summarise};
use sim_core::observe::metrics::{Missing, REGISTRY, Unit};
use sim_core::observe::record::{BlockRecord, Ending, Group, NodeBlockRecord, RunRecord, TransactionRecord};
use sim_core::observe::{ReportMeta, WriteOptions, analyse, read_results, write_results};
use sim_core::scenario::plan::{LinkDiscipline, Plan};
use sim_core::scenario::{Changes, Library, Scenario};
use sim_core::simulation::experiment::Monitor;
use sim_core::simulation::snapshot::{Request, Snapshot, Standing};
use sim_core::simulation::{Observer, Resources, Simulation};
use sim_core::sweep::{find, metrics, replicated};
use std::num::NonZeroUsize;
use std::path::Path;

const SLOT_NS: u64 = SLOT_MS * 1_000_000;

/// A case and its run.
pub struct Trial<'a> {
    case: &'a Case,
    folder: &'a Path,
    resources: &'a Resources,
    record: RunRecord,
    summary: ArmSummary,
    /// Of the first chain, at the end.
    snapshot: Snapshot,
}

/// Whether the relation applies to the case, or how it is violated.
type Checked = Result<bool, String>;
type Relation = fn(&Trial<'_>) -> Checked;

pub const RELATIONS: [(&str, Relation); 17] = [
    ("numbers are in range", numbers_are_in_range),
    ("all chains cover the measured time", all_chains_cover_the_measured_time),
    ("a healthy chain loses nothing", a_healthy_chain_loses_nothing),
    ("a minority that fails stalls nothing", a_minority_that_fails_stalls_nothing),
    ("the canonical chain holds what most nodes finalised", canonical_holds_what_most_finalised),
    ("half of the stake finalises nothing", half_of_the_stake_finalises_nothing),
    ("a halt lowers throughput", a_halt_lowers_throughput),
    ("a node that returns takes part again", a_node_that_returns_takes_part_again),
    ("a longer run leaves earlier blocks unchanged", a_longer_run_leaves_earlier_blocks_unchanged),
    ("it does not matter which node is slow", it_does_not_matter_which_node_is_slow),
    ("summary and snapshot agree", summary_and_snapshot_agree),
    ("summary and tables agree", summary_and_tables_agree),
    ("metrics follow from the tables", recomputed::metrics_follow_from_the_tables),
    ("partitions change nothing", partitions_change_nothing),
    ("streaming changes nothing", streaming_changes_nothing),
    ("a limit satisfies its condition", a_limit_satisfies_its_condition),
    ("probes can be run and change no record", probes_can_be_run_and_change_no_record),
];

/// Checks all relations, and returns the names of those that applied.
pub fn check(case: &Case, folder: &Path, resources: &Resources) -> Result<Vec<&'static str>, String> {
    let simulation = simulate(case.plan(folder)?, resources)?;
    let mut snapshot = Snapshot::default();
    simulation.snapshot(&mut Observer::default(), &Request::default(), &mut snapshot);
    let record = simulation.finish();
    let trial = Trial { case, folder, resources, summary: summarise(&record), record, snapshot };
    let mut applied = Vec::new();
    for (name, relation) in RELATIONS {
        if relation(&trial).map_err(|problem| format!("{name}: {problem}"))? {
            applied.push(name);
        }
    }
    Ok(applied)
}

fn simulate(plan: Plan, resources: &Resources) -> Result<Simulation, String> {
    let mut simulation = Simulation::with_resources(plan, resources).map_err(|error| error.to_string())?;
    simulation.run().map_err(|error| error.to_string())?;
    Ok(simulation)
}

macro_rules! ensure {
    ($holds:expr, $($problem:tt)*) => {
        let holds: bool = $holds;
        if !holds {
            return Err(format!($($problem)*));
        }
    };
}

/// The measured blocks of the first chain.
fn measured(record: &RunRecord) -> impl Iterator<Item = &BlockRecord> {
    record.blocks.iter().filter(|block| block.chain == 0 && block.measured)
}

impl Trial<'_> {
    fn run(&self, case: &Case) -> Result<RunRecord, String> {
        Ok(simulate(case.plan(self.folder)?, self.resources)?.finish())
    }

    /// Messages arrive long before any deadline. Views wait for them, so long rounds are no fault there.
    fn has_slack(&self) -> bool {
        self.case.has("slack") || self.case.has("long rounds") && self.case.has_views()
    }

    /// Whether the run warns that nodes have finalised conflicting blocks.
    fn has_split(&self) -> bool {
        self.record.warnings.iter().any(|own| own.contains("finalised conflicting blocks"))
    }

    /// Expensive relations are checked in one of `n` cases.
    fn is_one_of(&self, n: u64) -> bool {
        self.case.number.is_multiple_of(n)
    }
}

fn numbers_are_in_range(trial: &Trial<'_>) -> Checked {
    let Trial { record, summary, .. } = trial;
    for metric in REGISTRY {
        let number = metric.read(summary).number().unwrap_or(0.0);
        let number = if metric.name == "rollup_backlog_growth" { number.abs() } else { number };
        ensure!(
            number >= 0.0 && (metric.unit != Unit::Share || number <= 1.0),
            "{} is {number}",
            metric.name
        );
    }
    for node in &record.nodes {
        ensure!(
            node.uplink_busy_ns.max(node.execution_busy_ns) <= record.end_ns,
            "busy beyond the run: {node:?}"
        );
        ensure!(node.votes_timely <= node.votes_due, "more votes than were due: {node:?}");
    }
    if trial.case.has("pipelined batches") {
        let mut batches: Vec<_> = record.rollups.batches.iter().collect();
        batches.sort_by_key(|batch| (batch.rollup, batch.number));
        let slots: Vec<_> =
            batches.iter().map(|batch| (batch.rollup, batch.slot.unwrap_or(u32::MAX))).collect();
        ensure!(slots.is_sorted(), "batches are not included in nonce order: {slots:?}");
    }
    ensure!(record.end_ns <= record.plan.latest_end_ns(), "the run went beyond its bound");
    ensure!(
        !summary.warnings.iter().any(|warning| warning.contains("do not add up")),
        "{:?}",
        summary.warnings
    );
    Ok(true)
}

fn all_chains_cover_the_measured_time(trial: &Trial<'_>) -> Checked {
    let (record, case) = (&trial.record, trial.case);
    if case.has("one chain") || case.has("nakamoto") || !case.has("no outage") || !trial.has_slack() {
        return Ok(false);
    }
    let starts = |chain: u32| record.blocks.iter().filter(move |block| block.chain == chain);
    for (own, other) in [(0, 1), (1, 0)] {
        let last_measured_ns =
            starts(other).filter(|block| block.measured).map(|block| block.slot_start_ns).max();
        let last_ns = starts(own).map(|block| block.slot_start_ns).max().unwrap_or(0);
        let has_stalled =
            record.measurements[own as usize].ending == Ending::Stalled && case.has("long rounds");
        // The longest round takes three delays of 1.2 s for an announced block, and one for the votes.
        ensure!(
            has_stalled || Some(last_ns + 4 * SLOT_NS) >= last_measured_ns,
            "chain {own} stopped at {last_ns} ns"
        );
    }
    Ok(true)
}

/// Whether another miner found a block at nearly the same time.
fn is_in_a_race(record: &RunRecord, block: &BlockRecord) -> bool {
    let is_near = |other: &&BlockRecord| {
        other.chain == 0 && other.slot_start_ns.abs_diff(block.slot_start_ns) < SLOT_NS / 10
    };
    record.blocks.iter().filter(is_near).count() > 1
}

fn a_healthy_chain_loses_nothing(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, summary, .. } = trial;
    if !case.has("no outage") || !trial.has_slack() || case.has("long rounds") && case.has("slower slots") {
        return Ok(false);
    }
    let endings: Vec<Ending> = record.measurements.iter().map(|measured| measured.ending).collect();
    ensure!(endings.iter().all(|ending| *ending == Ending::Complete), "{endings:?}");
    for times in [&summary.to_arrived, &summary.to_accepted, &summary.to_verified, &summary.to_final] {
        ensure!(times.missing == 0, "{times:?}");
    }
    ensure!(
        summary.votes_timely == summary.votes_due,
        "{} of {} votes",
        summary.votes_timely,
        summary.votes_due
    );
    ensure!(summary.empty_share == 0.0, "payloads were missed");
    let has_rival = |block: &BlockRecord| case.has("nakamoto") && is_in_a_race(record, block);
    ensure!(measured(record).all(|block| block.canonical || has_rival(block)), "a block is not canonical");
    let (made, slots) = (measured(record).count() as u32, record.measurements[0].slots());
    ensure!(
        made == slots || case.has("nakamoto") && measured(record).any(has_rival),
        "{made} blocks in {slots} slots"
    );
    // Only what was sent too late for the last block is left over.
    let [_, until_ns] = record.submission_window_ns(0);
    let margin_ns = 3 * summary.chains[0].block_interval_ns.unwrap_or(0.0) as u64;
    let is_early = |ns: u64| ns + margin_ns < until_ns && !case.has("nakamoto");
    // Every builder until the end may be one that censors.
    let is_due = |tx: &&TransactionRecord| {
        tx.measured && is_early(tx.submitted_ns) && tx.group != Some(Group::Censored)
    };
    let lost = record.transactions.iter().filter(is_due).find(|tx| tx.final_ns.is_none());
    ensure!(lost.is_none(), "{lost:?}");
    let served = summary.metrics.metrics["rollup_served_share"];
    ensure!(served.is_some() != case.has("no rollups"), "{served:?} of the rollups' users are served");
    ensure!(
        served == Some(1.0) || !case.has("sequenced rollups"),
        "{served:?} of the rollups' users are served"
    );
    let failed = summary.metrics.missing_metrics.iter().find(|(_, reason)| **reason == Missing::Failed);
    ensure!(failed.is_none(), "{failed:?}");
    Ok(true)
}

fn a_minority_that_fails_stalls_nothing(trial: &Trial<'_>) -> Checked {
    if !trial.case.has("one stays down") && !trial.case.has("one returns") || !trial.case.has("slack") {
        return Ok(false);
    }
    // In epochs of two slots, a few missed blocks in a row are enough to prevent justification.
    if trial.record.model().chains[0].epochs().is_some() {
        return Ok(false);
    }
    let ending = trial.record.measurements[0].ending;
    ensure!(ending != Ending::Stalled, "it stalled");
    Ok(true)
}

fn canonical_holds_what_most_finalised(trial: &Trial<'_>) -> Checked {
    // Miners who cannot hear each other in time bury different blocks, and either side may be ahead.
    if trial.case.has("nakamoto") && !trial.case.has("no outage") {
        return Ok(false);
    }
    let is_miner_slow = trial.case.has("nakamoto") && trial.case.has("long rounds");
    let left =
        trial.record.blocks.iter().find(|block| block.final_quantiles_ns[0].is_some() && !block.canonical);
    // One round of votes is not safe if they take longer than a slot, and the run must then say so.
    let is_unsafe = trial.case.has("single-slot finality") && !trial.case.has_views() && !trial.has_slack();
    ensure!(left.is_none() || is_miner_slow || is_unsafe && trial.has_split(), "{left:?}");
    Ok(true)
}

fn half_of_the_stake_finalises_nothing(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, summary, .. } = trial;
    // Sequencers have no stake, so half of the nodes may hold less than half of it.
    let down: u64 = case.failing_nodes().iter().map(|node| record.nodes[*node as usize].stake).sum();
    let is_minority = 2 * down < record.nodes.iter().map(|node| node.stake).sum();
    if !case.has("halt") || is_minority || case.has("nakamoto") || case.has("broadcast") {
        return Ok(false);
    }
    let later = |block: &&BlockRecord| block.slot_start_ns > case.outage_ms[0] * 1_000_000;
    let settled = record.node_blocks.iter().filter(|row| row.final_ns.is_some());
    let wrong = settled.map(|row| &record.blocks[row.block as usize]).find(later);
    ensure!(wrong.is_none(), "{wrong:?}");
    ensure!(record.measurements[0].ending == Ending::Stalled, "{:?}", record.measurements[0]);
    ensure!(summary.chains[0].to_final.censored == 0, "a stall was taken for the end of the run");
    Ok(true)
}

fn a_halt_lowers_throughput(trial: &Trial<'_>) -> Checked {
    if !trial.case.has("halt")
        || !trial.case.has("full blocks")
        || !trial.case.has_views()
        || !trial.has_slack()
    {
        return Ok(false);
    }
    // The chain halts within the first 5 of at least 24 views.
    let healthy = summarise(&trial.run(&trial.case.with("no outage"))?).gas_per_second;
    ensure!(
        trial.summary.gas_per_second < healthy / 3.0,
        "{} of {healthy} gas/s",
        trial.summary.gas_per_second
    );
    Ok(true)
}

fn a_node_that_returns_takes_part_again(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, .. } = trial;
    if !case.has("one returns") && !case.has("halt and restart") || !case.has("slack") {
        return Ok(false);
    }
    // A miner that buried a block of its own while it was cut off never gives it up, and the run must then say so.
    let is_buried =
        |row: &NodeBlockRecord| row.final_ns.is_some() && !record.blocks[row.block as usize].canonical;
    if case.has("nakamoto") && record.node_blocks.iter().any(is_buried) {
        ensure!(trial.has_split(), "{:?}", record.warnings);
        return Ok(true);
    }
    let back_ns = case.outage_ms[1] * 1_000_000;
    // It has listened for a slot, and then heard of a block from which to catch up.
    let others = measured(record).filter(|block| block.slot_start_ns > back_ns + SLOT_NS);
    let others = others.filter(|block| block.canonical && !case.failing_nodes().contains(&block.proposer));
    let Some(caught_up) = others.map(|block| block.slot).nth(2) else { return Ok(false) };
    let schedule = Schedule::new(record.plan.seed, 0, &vec![1; case.nodes as usize], 1);
    for slot in caught_up + 1..=record.measurements[0].last_slot {
        let at = record.blocks.iter().position(|block| block.chain == 0 && block.slot == slot);
        let Some(at) = at else {
            let proposer = schedule.proposer(slot).0;
            return Err(format!("node {proposer} made no block in slot {slot}"));
        };
        let rows = record.node_blocks.iter().filter(|row| row.block as usize == at);
        let is_done = |final_ns: Option<u64>| {
            final_ns.is_some() || case.has("broadcast") || !record.blocks[at].canonical
        };
        let behind = rows.into_iter().find(|row| row.arrived_ns.is_none() || !is_done(row.final_ns));
        ensure!(behind.is_none(), "slot {slot}: {behind:?}");
    }
    Ok(true)
}

fn a_longer_run_leaves_earlier_blocks_unchanged(trial: &Trial<'_>) -> Checked {
    let Trial { case, record, .. } = trial;
    if !trial.is_one_of(2) {
        return Ok(false);
    }
    let longer = trial.run(&Case { blocks: case.blocks + 5, ..(*case).clone() })?;
    let is_complete = record.measurements[0].ending == Ending::Complete;
    // Users send transactions to the proposers of the next two slots, so the load ends a little before the blocks do.
    let same_until = record.measurements[0].last_slot.saturating_sub(3);
    let same_until_ns =
        record.measurements.iter().map(|own| own.to_ns).min().unwrap_or(0).saturating_sub(6 * SLOT_NS);
    for block in measured(record) {
        let other = longer.blocks.iter().find(|other| other.chain == 0 && other.slot == block.slot);
        if block.slot < same_until && (1..same_until_ns).contains(&block.published_ns) {
            let content =
                |b: &BlockRecord| (b.proposer, b.height, b.published_ns, b.size_bytes, b.base_fee_wei);
            ensure!(
                other.map(content) == Some(content(block)),
                "slot {}: {block:?} became {other:?}",
                block.slot
            );
        }
        if is_complete && trial.has_slack() && !(case.has("nakamoto") && case.has("halt and restart")) {
            let fate = |b: &BlockRecord| (b.canonical, b.empty, b.final_quantiles_ns[0].is_some());
            ensure!(
                other.map(fate) == Some(fate(block)),
                "slot {}: {:?} became {:?}",
                block.slot,
                fate(block),
                other.map(fate)
            );
        }
    }
    Ok(true)
}

fn it_does_not_matter_which_node_is_slow(trial: &Trial<'_>) -> Checked {
    let case = trial.case;
    // A sparse graph is not symmetric. Other protocols pick peers and relays by number, and one more hop decides a race of miners.
    let has_race =
        case.has("nakamoto") && measured(&trial.record).any(|block| is_in_a_race(&trial.record, block));
    let is_sparse = case.has("flood") || has_race;
    // Relays and provers are drawn by node number, so they move relative to the proposers.
    let has_roles = case.has("relays") || case.has("proofs");
    if !case.has("slow node") || !case.has("no outage") || is_sparse || has_roles {
        return Ok(false);
    }
    // Without stake it shifts the numbers of the others and leaves their turns as they are.
    let outcome = |node: u32| {
        let record = trial.run(&Case { slow_node: (node, 0), ..case.clone() })?;
        Ok::<_, String>(
            measured(&record).map(|block| (block.slot, block.canonical, block.empty)).collect::<Vec<_>>(),
        )
    };
    let (first, last) = (outcome(0)?, outcome(case.nodes - 1)?);
    ensure!(first == last, "{first:?} with the first node slow, {last:?} with the last");
    Ok(true)
}

fn summary_and_snapshot_agree(trial: &Trial<'_>) -> Checked {
    let live = trial
        .snapshot
        .blocks
        .iter()
        .filter(|b| b.measured && b.published_ns > 0 && b.standing == Standing::Canonical);
    let live: Vec<_> = live.map(|block| (block.key.slot, block.key.proposer, block.size_bytes)).collect();
    let recorded = measured(&trial.record).filter(|block| block.canonical);
    let recorded: Vec<_> = recorded.map(|block| (block.slot, block.proposer, block.size_bytes)).collect();
    ensure!(live == recorded, "{live:?} live, {recorded:?} recorded");
    ensure!(live.len() as u64 == trial.summary.chains[0].blocks_canonical, "the summary counts other blocks");
    Ok(true)
}

fn summary_and_tables_agree(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(7) {
        return Ok(false);
    }
    let (records, folder) = (std::slice::from_ref(&trial.record), tempfile::tempdir().expect("a folder"));
    let path = folder.path().join("results");
    write_results(&path, records, &analyse(records), &ReportMeta::default(), &WriteOptions::default())
        .map_err(|error| error.to_string())?;
    let read = summarise(&read_results(&path).map_err(|error| error.to_string())?.records[0]);
    ensure!(read.metrics == trial.summary.metrics, "{:?} became {:?}", trial.summary.metrics, read.metrics);
    ensure!(read.chains == trial.summary.chains, "{:?} became {:?}", trial.summary.chains, read.chains);
    Ok(true)
}

fn partitions_change_nothing(trial: &Trial<'_>) -> Checked {
    let mut plan = trial.record.plan.clone();
    if !trial.is_one_of(3)
        || matches!(plan.network.links, LinkDiscipline::MaxMin | LinkDiscipline::MaxMinCounted)
    {
        return Ok(false);
    }
    plan.run.partitions = 3;
    let split = simulate(plan, trial.resources)?.finish();
    ensure!(
        split.digest == trial.record.digest && split.measurements == trial.record.measurements,
        "another digest"
    );
    Ok(true)
}

fn streaming_changes_nothing(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(23) {
        return Ok(false);
    }
    // Transactions stay in memory for 64 blocks after theirs is closed.
    let case = Case { blocks: 100, ..trial.case.clone() };
    let kept = trial.run(&case)?;
    let mut simulation =
        Simulation::with_resources(kept.plan.clone(), trial.resources).map_err(|e| e.to_string())?;
    simulation.stream_to(trial.folder, false);
    simulation.stream_rollups_in_lots(trial.folder, 8);
    simulation.run().map_err(|error| error.to_string())?;
    let streamed = simulation.finish();
    let sorted = |record: &RunRecord| {
        let mut all: Vec<_> = record.all_transactions().collect();
        all.sort_by_key(|own| (own.chain, own.submitted_ns, own.region));
        all
    };
    ensure!(streamed.digest == kept.digest, "another digest");
    ensure!(streamed.blocks == kept.blocks && streamed.node_blocks == kept.node_blocks, "other blocks");
    ensure!(streamed.nodes == kept.nodes, "other nodes");
    ensure!(sorted(&streamed) == sorted(&kept), "other transactions");
    ensure!(streamed.rollup_transactions().eq(kept.rollup_transactions()), "other transactions on rollups");
    Ok(!streamed.streamed.is_empty())
}

fn a_limit_satisfies_its_condition(trial: &Trial<'_>) -> Checked {
    let own_ns = trial.summary.to_arrived.p50_ns.filter(|ns| *ns > 0);
    let Some(own_ns) =
        own_ns.filter(|_| trial.is_one_of(19) && trial.case.has("slack") && trial.case.has("no outage"))
    else {
        return Ok(false);
    };
    let name = format!("find-{}", trial.case.number);
    let file = trial.folder.join(&name).with_extension("ron");
    std::fs::write(&file, trial.case.text()).expect("written");
    let asked = find::Asked {
        field: "network.latency_scale=0.5..8".to_owned(),
        until: vec![format!("arrived_p50 <= {} ns", own_ns * 3 / 2)],
        along: Vec::new(),
        changes: Changes::default(),
        replications: 2,
        precision_ppm: 500_000,
    };
    let question = find::Question::read(&file, &asked).map_err(|error| error.to_string())?;
    let store = find::page::open(&trial.folder.join(name)).map_err(|error| error.to_string())?;
    let answers = find::answer(&question, &store, NonZeroUsize::MIN, &find::Progress::default(), &|| 0.0);
    let answer = answers.map_err(|error| error.to_string())?.remove(0);
    let Ok(limit) = answer.limit else { return Ok(false) };
    let (condition, mut sum) = (&question.until[0], 0.0);
    for replication in 0..2 {
        let plan = question
            .plan(&answer.cell, limit.ends().0 as u64, None, replication)
            .map_err(|error| error.to_string())?;
        sum += metrics::of(&summarise(&simulate(plan, trial.resources)?.finish()))[condition.metric]
            .unwrap_or(f64::NAN);
    }
    ensure!(condition.holds(Some(sum / 2.0)), "{} is {} at {}", condition.text, sum / 2.0, limit.ends().0);
    Ok(true)
}

fn probes_can_be_run_and_change_no_record(trial: &Trial<'_>) -> Checked {
    if !trial.is_one_of(29) {
        return Ok(false);
    }
    let path = trial.folder.join("case.ron");
    let set = trial.case.number.is_multiple_of(2).then(|| r#"answer="gas_per_second""#.to_owned());
    let changes = Changes { set: set.into_iter().collect(), ..Changes::default() };
    let scenario = Scenario::parse(&trial.case.text(), &path, &Library::of(&path), &changes)
        .map_err(|error| error.to_string())?;
    let found = replicated::run(&scenario, replicated::Probing::Always, NonZeroUsize::MIN, &Monitor::new(1));
    let found = found.map_err(|error| error.to_string())?;
    ensure!(found.analysis.bottleneck.measured, "{:?}", found.analysis.arms[0].warnings);
    ensure!(found.records[0].digest == trial.record.digest, "the digest changed");
    Ok(true)
}
