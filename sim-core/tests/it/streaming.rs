//! Streaming frees memory and changes no result. The campaign in `validation` checks that for all combinations of features.

use super::beacon_support::{mainnet, parse};
use sim_core::{Model, Observer, Resources, RunRecord, SimTime, Simulation, Snapshot, summarise};
use sim_engine::simulation::snapshot::Request;
use std::path::Path;
use std::sync::Arc;

const BLOCKS: usize = 240;

pub fn small(more: &[&str]) -> Model {
    let blocks = format!("run.blocks={BLOCKS}");
    let set = [
        blocks.as_str(),
        "nodes.count=16",
        "network.topology=RandomRegular(degree: 6)",
        "chain.epochs.slots=4",
        "chain.attestations.validators=64",
        "consensus.committees=2",
        r#"workload=Users(rate: "3 tx/s", accounts: 500, mix: { "transfer": 1 })"#,
    ];
    mainnet(&[&set, more].concat()).unwrap_or_else(|error| panic!("{error}")).base
}

fn run(model: &Model, resources: &Resources, folder: Option<&Path>) -> Simulation {
    let mut simulation = Simulation::with_resources(model.clone(), resources).expect("a sound model");
    folder.into_iter().for_each(|folder| simulation.stream_to(folder, true));
    simulation.run().expect("it runs");
    simulation
}

#[track_caller]
fn assert_same(streamed: &RunRecord, kept: &RunRecord) {
    let sorted = |record: &RunRecord| {
        let mut all: Vec<_> = record.all_transactions().collect();
        all.sort_by_key(|tx| (tx.submitted_ns, tx.region));
        all
    };
    assert!(kept.streamed.is_empty());
    assert!(streamed.streamed.len() > kept.transactions.len() / 2, "{}", streamed.streamed.len());
    assert_eq!(
        (&streamed.digest, &streamed.blocks, &streamed.nodes),
        (&kept.digest, &kept.blocks, &kept.nodes)
    );
    assert!(sorted(streamed) == sorted(kept));
    assert_eq!(summarise(streamed).metrics, summarise(kept).metrics);
}

#[test]
fn a_base_and_an_arm_with_its_blocks_give_the_same_records_when_they_stream() {
    // The last 88 slots are still observed, and their transactions count three times in a run that streams.
    const LONGER: &str = "run.blocks=400";
    let (folder, model) = (tempfile::tempdir().expect("a folder"), small(&[LONGER]));
    let [streamed, kept] = [Some(folder.path()), None].map(|to| run(&model, &Resources::default(), to));
    assert_eq!(streamed.contents(), kept.contents());
    assert!(streamed.checkpoint_bytes() < kept.checkpoint_bytes());
    let pinned = Resources { pinned: Some(Arc::new(kept.contents())), ..Resources::default() };
    assert_same(&streamed.finish(), &kept.finish());

    // Late blocks become stale, so that their transactions are offered again.
    let arm = small(&[
        LONGER,
        "chain.builders.cutoff=11 s",
        r#"interventions=[(at: "0 s", change: Behave(of: Nodes(share: 0.2), publishes_late: "5 s"))]"#,
    ]);
    let [streamed, kept] = [Some(folder.path()), None].map(|to| run(&arm, &pinned, to).finish());
    assert!(kept.blocks.iter().any(|block| block.is_stale()));
    assert_same(&streamed, &kept);
    assert_eq!(folder.path().read_dir().expect("the folder").count(), 0);
}

#[test]
fn a_folder_that_takes_no_file_fails_the_run_with_its_name() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut simulation = Simulation::of(small(&[])).expect("a sound model");
    simulation.stream_to(&folder.path().join("gone"), false);
    let message = simulation.run().expect_err("nothing can be written").to_string();
    assert!(message.contains("cannot write a temporary file in") && message.contains("gone"), "{message}");
}

#[test]
fn events_by_kind_add_up() {
    let simulation = run(&small(&["run.blocks=2"]), &Resources::default(), None);
    let kinds = simulation.events_by_kind();
    assert_eq!(kinds.iter().map(|(_, count)| count).sum::<u64>(), simulation.events());
    assert!(kinds.len() >= 6 && kinds.is_sorted_by(|a, b| a.1 >= b.1), "{kinds:?}");
}

/// A snapshot as text, without the size of the simulation.
fn shown(simulation: &Simulation, observer: &mut Observer, request: &Request) -> String {
    let mut snapshot = Snapshot::default();
    simulation.snapshot(observer, request, &mut snapshot);
    format!("{:?}", Snapshot { heap_bytes: 0, ..snapshot })
}

#[test]
fn a_watched_run_shows_the_same_when_it_streams_and_after_going_back() {
    let late = r#"interventions=[(at: "0 s", change: Behave(of: Nodes(share: 0.2), publishes_late: "5 s"))]"#;
    let model = |base: &str, rate: u32, set: &str| {
        let text = format!(
            r#"(version: 2, base: "{base}", run: (blocks: {BLOCKS}), nodes: (count: 16), network: (topology: RandomRegular(degree: 6)),
            workload: Users(rate: "{rate} tx/s", accounts: 500, mix: {{ "transfer": 1 }}))"#
        );
        parse(&text, &[set]).unwrap_or_else(|error| panic!("{error}")).base
    };
    let models = [
        (small(&[late]), 3),
        // The transactions of a withheld payload are freed with a later block.
        (model("ideal-glamsterdam", 3, "consensus.payload.withheld=0.1"), 1),
        // Its votes are not in the order of their slots.
        (model("bsc", 80, "consensus.every=2"), 1),
    ];
    for (model, every) in models {
        let folder = tempfile::tempdir().expect("a folder");
        let mut runs = [true, false].map(|streams| {
            let mut run = Simulation::of(model.clone()).expect("a sound model");
            run.observe_every(every);
            if streams {
                run.stream_watched_to(folder.path()).expect("a temporary file");
            }
            (run, Observer::default())
        });
        let (end_ns, mut saved) = (runs[0].0.end().0, Vec::new());
        // Steps of one tenth free transactions that no snapshot has counted yet.
        for tenth in (1..=10).chain([8, 10]) {
            let until = SimTime(end_ns / 10 * tenth);
            for (at, (run, _)) in runs.iter_mut().enumerate() {
                if until < run.now() {
                    run.restore(&saved[at]);
                }
                run.run_until(until, u64::MAX).expect("it runs");
                if tenth == 7 {
                    saved.push(run.checkpoint());
                }
            }
            let mut now = Snapshot::default();
            runs[1].0.snapshot(&mut Observer::default(), &Request::default(), &mut now);
            for block in now.blocks.iter().step_by(23) {
                let request = Request { block: Some(block.key), node: Some(6), ..Request::default() };
                let [streamed, kept] = runs.each_mut().map(|(run, observer)| shown(run, observer, &request));
                assert!(streamed == kept, "at {until:?}, {:?}", block.key);
            }
        }
        let [streamed, kept] = runs.map(|(run, _)| run.finish());
        assert_same(&streamed, &kept);
    }
}

#[test]
fn a_run_that_cannot_be_watched_on_disk_stays_in_memory() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut simulation = Simulation::of(small(&["run.blocks=30"])).expect("a sound model");
    simulation.stream_watched_to(&folder.path().join("gone")).expect_err("nothing can be written");
    simulation.run().expect("it runs");
    assert!(simulation.finish().streamed.is_empty());
}
