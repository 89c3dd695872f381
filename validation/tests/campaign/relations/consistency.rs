//! The ways of running a scenario and of reading its results agree.

use super::health::is_in_a_race;
use super::{Checked, Relation, Trial, measured, recomputed, simulate};
use crate::case::Case;
use sim_core::sweep::{find, replicated};
use sim_core::{
    Changes, Library, Monitor, Observer, ReportMeta, RunRecord, Scenario, Simulation, Snapshot, WriteOptions,
    analyse, read_results, summarise, write_results,
};
use sim_engine::simulation::snapshot::{Request, Standing};
use sim_model::model::metrics::Unit;
use sim_model::net::params::LinkDiscipline;
use sim_model::records::record::{BlockRecord, Ending};
use sim_report::metrics::REGISTRY;
use std::num::NonZeroUsize;

pub const RELATIONS: &[Relation] = &[
    ("numbers are in range", numbers_are_in_range),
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

fn numbers_are_in_range(trial: &Trial<'_>) -> Checked {
    let Trial { record, summary, .. } = trial;
    for metric in REGISTRY {
        let number = metric.read(summary).number().unwrap_or(0.0);
        // These are net changes: a concentrated pool clears a slot when its price returns to the first edge.
        let is_signed =
            ["rollup_backlog_growth", "rollup_state_growth_gib_per_year"].contains(&metric.name());
        let number = if is_signed { number.abs() } else { number };
        ensure!(
            number >= 0.0 && (metric.unit != Unit::Share || number <= 1.0),
            "{} is {number}",
            metric.name()
        );
    }
    for node in &record.nodes {
        ensure!(
            node.uplink_busy_ns.max(node.execution_busy_ns) <= record.end_ns,
            "busy beyond the run: {node:?}"
        );
        let usage = node.measured.unwrap_or_default();
        ensure!(
            usage.uplink_busy_ns.max(usage.execution_busy_ns) <= usage.duration_ns,
            "busy beyond the measured time: {node:?}"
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
    ensure!(record.end_ns <= record.model.latest_end_ns(), "the run went beyond its bound");
    ensure!(
        !summary.warnings.iter().any(|warning| warning.message.contains("do not add up")),
        "{:?}",
        summary.warnings
    );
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
    let same_until_ns = record
        .measurements
        .iter()
        .map(|period| period.to_ns)
        .min()
        .unwrap_or(0)
        .saturating_sub(6 * trial.slot_ns());
    for block in measured(record) {
        let other = longer
            .blocks
            .iter()
            .find(|other| (other.chain, other.slot, other.proposer) == (0, block.slot, block.proposer));
        if block.slot < same_until && (1..same_until_ns).contains(&block.published_ns) {
            let content =
                |b: &BlockRecord| (b.proposer, b.height, b.published_ns, b.size_bytes, b.base_fee_wei);
            ensure!(
                other.map(content) == Some(content(block)),
                "slot {}: {block:?} became {other:?}",
                block.slot
            );
        }
        if is_complete && trial.has_slack() && !(trial.is_mined() && case.has("halt and restart")) {
            let fate = |b: &BlockRecord| {
                (b.canonical, b.empty, trial.awaits_finality() && b.final_quantiles_ns[0].is_some())
            };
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
        trial.is_mined() && measured(&trial.record).any(|block| is_in_a_race(&trial.record, block));
    let is_sparse = case.has("flood") || has_race;
    // Relays and provers are drawn by node number, so they move relative to the proposers.
    let has_roles = trial.model.chains[0].beacon.is_some() || trial.model.chains[0].has_builders();
    // Regions and behaviours are drawn by node number too.
    let has_roles = has_roles || case.has("several regions") || trial.has_faulty_nodes();
    if !case.has("slow node") || trial.has_outage() || is_sparse || has_roles {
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
    let mut model = trial.record.model.clone();
    if !trial.is_one_of(3) || model.network.links == LinkDiscipline::MaxMin {
        return Ok(false);
    }
    model.run.partitions = 3;
    let split = simulate(model, trial.resources)?.finish();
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
    let model = case.model(trial.folder)?;
    let kept = simulate(model.clone(), trial.resources)?;
    // With the details of an early block, which has been freed.
    let shown = |run: &Simulation| {
        let (mut observer, mut snapshot) = (Observer::default(), Snapshot::default());
        run.snapshot(&mut observer, &Request::default(), &mut snapshot);
        let request = Request {
            block: snapshot.blocks.get(2).map(|block| block.key),
            node: Some(1),
            ..Request::default()
        };
        run.snapshot(&mut observer, &request, &mut snapshot);
        format!("{:?}", Snapshot { heap_bytes: 0, ..snapshot })
    };
    let (snapshot, kept) = (shown(&kept), kept.finish());
    let sorted = |record: &RunRecord| {
        let mut all: Vec<_> = record.all_transactions().collect();
        // An arbitrageur sends several at once.
        all.sort_by_cached_key(|tx| format!("{tx:?}"));
        all
    };
    let mut has_streamed = true;
    // As the command streams, and as the GUI does.
    for is_watched in [false, true] {
        let mut simulation =
            Simulation::with_resources(model.clone(), trial.resources).map_err(|e| e.to_string())?;
        if is_watched {
            simulation.stream_watched_to(trial.folder).map_err(|error| error.to_string())?;
        } else {
            simulation.stream_to(trial.folder, false);
        }
        simulation.stream_rollups_in_lots(trial.folder, 8);
        simulation.run().map_err(|error| error.to_string())?;
        ensure!(!is_watched || shown(&simulation) == snapshot, "another snapshot");
        let streamed = simulation.finish();
        ensure!(streamed.digest == kept.digest, "another digest");
        ensure!(streamed.blocks == kept.blocks && streamed.node_blocks == kept.node_blocks, "other blocks");
        ensure!(streamed.nodes == kept.nodes, "other nodes");
        ensure!(sorted(&streamed) == sorted(&kept), "other transactions");
        ensure!(
            streamed.rollup_transactions().eq(kept.rollup_transactions()),
            "other transactions on rollups"
        );
        has_streamed &= !streamed.streamed.is_empty();
        if !is_watched {
            is_the_same_from_the_cache(kept.clone(), streamed)?;
        }
    }
    Ok(has_streamed)
}

/// A record loses nothing in the cache of runs, and has the same transactions there whether it was streamed or not.
fn is_the_same_from_the_cache(mut kept: RunRecord, mut streamed: RunRecord) -> Checked {
    let cached = [&mut kept, &mut streamed].map(|record| {
        record.gather_transactions();
        record.packed().map(|bytes| RunRecord::unpacked(&bytes, &record.model))
    });
    let [Some(unpacked), Some(of_streamed)] = cached else { return Ok(false) };
    let (unpacked, of_streamed) = unpacked.zip(of_streamed).ok_or("a packed record cannot be read")?;
    ensure!(format!("{unpacked:?}") == format!("{kept:?}"), "another record from the cache");
    ensure!(of_streamed.transactions == kept.transactions, "other transactions from the cache");
    ensure!(
        of_streamed.rollup_transactions().eq(kept.rollup_transactions()),
        "other transactions on rollups"
    );
    Ok(true)
}

fn a_limit_satisfies_its_condition(trial: &Trial<'_>) -> Checked {
    let own_ns = trial.summary.to_arrived.p50_ns.filter(|ns| *ns > 0);
    let Some(own_ns) = own_ns.filter(|_| trial.is_one_of(19) && trial.is_unstressed() && !trial.has_outage())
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
        replications: Some(2),
        precision_ppm: 500_000,
    };
    let mut extras = find::Extras::default();
    (extras.skips_gains, extras.longer_by) = (true, Some(1));
    let question = find::Question::read_with(&file, &asked, &extras).map_err(|error| error.to_string())?;
    let store = find::page::open(&trial.folder.join(name)).map_err(|error| error.to_string())?;
    let answers = find::answer(&question, &store, NonZeroUsize::MIN, &find::Progress::default(), &|| 0.0);
    let answer = answers.map_err(|error| error.to_string())?.remove(0);
    let Ok(limit) = answer.limit else { return Ok(false) };
    let (condition, mut sum) = (&question.until[0], 0.0);
    for replication in 0..2 {
        let model = question
            .model(&answer.cell, limit.ends().0 as u64, None, replication)
            .map_err(|error| error.to_string())?;
        sum += condition
            .metric
            .read(&summarise(&simulate(model, trial.resources)?.finish()))
            .number()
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
    let scenario = Scenario { replications: Some(1), ..scenario };
    let outcome =
        replicated::run(&scenario, replicated::Probing::Always, NonZeroUsize::MIN, &Monitor::new(1));
    let outcome = outcome.map_err(|error| error.to_string())?;
    ensure!(outcome.analysis.bottleneck.measured, "{:?}", outcome.analysis.arms[0].warnings);
    ensure!(outcome.records[0].digest == trial.record.digest, "the digest changed");
    Ok(true)
}
