//! The tables that a run shows while it is in progress.

use crate::common::uniform::parse;
use sim_core::Monitor;
use sim_core::sweep::replicated::{self, Probing};
use sim_engine::simulation::experiment::Hosting;
use std::cell::RefCell;
use std::num::NonZeroUsize;

/// The basis of each preliminary table. The result must equal that of an unwatched run.
fn bases(keys: &str) -> Vec<String> {
    let text =
        format!("(version: 1, run: (blocks: 20, warm_up: 2, replications: 2), nodes: (count: 24), {keys})");
    let scenario = parse(&text, &[]).unwrap();
    let (folder, mut hosting) = (tempfile::tempdir().unwrap(), Hosting::from(NonZeroUsize::MIN));
    hosting.spool = Some(folder.path().to_owned());
    let (monitor, seen) = (|| Monitor::new(1 + scenario.arms.len()), RefCell::new(Vec::new()));
    let watched =
        replicated::run_previewing(&scenario, Probing::Never, &hosting, &monitor(), &|table, basis| {
            assert!(table.to_string().contains("\n  base "), "{table}");
            seen.borrow_mut().push(basis.to_owned());
        });
    let unwatched = replicated::run_hosted(&scenario, Probing::Never, &hosting, &monitor());
    let [watched, unwatched] = [watched, unwatched]
        .map(Result::unwrap)
        .map(|runs| (runs.records[0].digest.clone(), runs.analysis.table.to_string()));
    assert_eq!(watched, unwatched);
    seen.into_inner()
}

const USERS: &str = r#"workload: Users(rate: "1 tx/s", accounts: 50, mix: (transfer: 1))"#;

#[test]
fn the_first_rows_rest_on_two_slots_and_later_ones_on_more() {
    let slots = ["2 of 20 slots of the baseline", "8 of 20 slots of the baseline"];
    // Without arms, the run streams its transactions to a file that the copies share.
    assert_eq!(bases(USERS), [&slots[..], &["1 of 2 seeds", "2 of 2 seeds"]].concat());
    let with_arm = bases(&format!(r#"{USERS}, compare: [("fast", {{ "execution.speed": 2.0 }})]"#));
    assert_eq!(with_arm, [&slots[..], &["1 of 2 seeds", "1 of 2 seeds", "2 of 2 seeds"]].concat());
}

#[test]
fn watching_changes_no_result_under_any_protocol() {
    let halt = r#"interventions: [(at: "0 s", change: Kill(Nodes(share: 0.75)))]"#;
    for keys in [
        r#"base: "broadcast", network: (topology: FullMesh)"#.to_owned(),
        format!(r#"base: "hotstuff", {USERS}"#),
        format!(r#"base: "hotstuff", {USERS}, {halt}"#),
        format!("consensus: Nakamoto(), {USERS}"),
        format!(
            r#"consensus: Voting(), {USERS}, interventions: [(at: "70 s", change: Partition(Stake(share: "45 %")))]"#
        ),
    ] {
        let bases = bases(&keys);
        assert_eq!(bases.last().unwrap(), "2 of 2 seeds", "{keys}");
        assert!(!bases.iter().any(|basis| basis.starts_with("20 of 20 slots")), "{keys}");
    }
}
