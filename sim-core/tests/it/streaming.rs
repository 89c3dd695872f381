//! Streaming frees memory and changes no result. The campaign in `validation` checks that for all combinations of features.

use super::beacon_support::mainnet;
use sim_core::observe::measure::summarise;
use sim_core::observe::record::RunRecord;
use sim_core::scenario::plan::Plan;
use sim_core::simulation::{Resources, Simulation};
use std::path::Path;
use std::sync::Arc;

const BLOCKS: usize = 240;

pub fn small(more: &[&str]) -> Plan {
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

fn run(plan: &Plan, resources: &Resources, folder: Option<&Path>) -> Simulation {
    let mut simulation = Simulation::with_resources(plan.clone(), resources).expect("a sound plan");
    folder.into_iter().for_each(|folder| simulation.stream_to(folder, true));
    simulation.run().expect("it runs");
    simulation
}

#[track_caller]
fn assert_same(streamed: &RunRecord, kept: &RunRecord) {
    let sorted = |record: &RunRecord| {
        let mut all: Vec<_> = record.all_transactions().collect();
        all.sort_by_key(|own| (own.submitted_ns, own.region));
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
    let (folder, plan) = (tempfile::tempdir().expect("a folder"), small(&[]));
    let [streamed, kept] = [Some(folder.path()), None].map(|to| run(&plan, &Resources::default(), to));
    assert_eq!(streamed.contents(), kept.contents());
    assert!(streamed.checkpoint_bytes() < kept.checkpoint_bytes());
    let pinned = Resources { pinned: Some(Arc::new(kept.contents())), ..Resources::default() };
    assert_same(&streamed.finish(), &kept.finish());

    // Late blocks are lost, so that their transactions are offered again.
    let arm = small(&[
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
    let mut simulation = Simulation::new(small(&[])).expect("a sound plan");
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
