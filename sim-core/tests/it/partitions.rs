//! Partitioned runs of the protocols whose own tests have none.

use crate::common::assert_partition_invariant;
use crate::fleet_support;
use sim_core::{Changes, Library, Scenario};
use std::path::Path;

fn parse(fields: &str) -> Scenario {
    let text = format!("(version: 1, nodes: (count: 24), {fields})");
    let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
    scenario.unwrap_or_else(|e| panic!("{e}"))
}

fn assert_invariant_with_and_without_an_outage(preset: &str, [from_s, until_s]: [u32; 2]) {
    let outage = format!(
        r#"(at: "{from_s} s", change: Kill(Node(3))), (at: "{from_s} s", change: Kill(Node(20))),
           (at: "{until_s} s", change: Restore(All))"#
    );
    for interventions in ["", &outage] {
        let scenario = parse(&format!(
            r#"base: "{preset}", run: (blocks: 20, warm_up: 1), interventions: [{interventions}],
               workload: Users(rate: "5 tx/s", accounts: 100)"#
        ));
        let record = assert_partition_invariant(scenario.base);
        assert!(record.blocks.iter().any(|block| block.canonical && block.transactions > 0));
    }
}

#[test]
fn partitions_do_not_change_bft() {
    assert_invariant_with_and_without_an_outage("hotstuff", [1, 4]);
    assert_invariant_with_and_without_an_outage("monad", [1, 4]);
}

#[test]
fn partitions_do_not_change_slots_with_delayed_payloads() {
    assert_invariant_with_and_without_an_outage("ideal-glamsterdam", [30, 70]);
}

#[test]
fn partitions_do_not_change_based_rollups() {
    let fleet = r#"count: 3, preset: "based", demand: (rate: "6 tx/s")"#;
    let record = assert_partition_invariant(fleet_support::parse(6, fleet).unwrap());
    assert!(record.rollups.fleets[0].included > 0);
}
