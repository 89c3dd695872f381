//! The shipped questions about the path of a block, against calculations by hand.

use crate::common::uniform::{measured, median_ms};
use crate::fleet_support;
use sim_core::{Changes, RunRecord, Scenario};
use sim_model::records::record::BlockRecord;

/// The first runs of a scenario, on the ideal hosts that the calculations assume.
fn runs<const N: usize>(name: &str, set: &[&str]) -> [RunRecord; N] {
    let set = set.iter().chain(&["host=None"]).map(ToString::to_string).collect();
    let changes = Changes { set, ..Changes::default() };
    let scenario = Scenario::load_with(name, &changes).expect("it is shipped");
    let mut models = scenario.plans();
    std::array::from_fn(|_| fleet_support::run(models.next().expect("an arm").clone()))
}

/// For each node that received a measured block: the block, and the execution that was left then, ns.
fn left_ns(record: &RunRecord) -> impl Iterator<Item = (&BlockRecord, u64)> {
    let received = record.node_blocks.iter().filter(|row| row.sender.is_some());
    received.map(|row| (&record.blocks[row.block as usize], row.executing_ns)).filter(|left| left.0.measured)
}

#[test]
fn an_access_list_that_comes_with_the_block_leaves_no_wait_for_the_disk() {
    let [_, _, early] = runs("early-access-lists", &["run.blocks=1"]);
    assert_eq!(left_ns(&early).count(), 59);
    for (block, ns) in left_ns(&early) {
        assert_eq!(
            Some(block.execution.scheduled_ns - ns),
            block.execution.stages.and_then(|stages| Some(stages.state?.disk_ns))
        );
    }
}

#[test]
fn of_a_payload_in_twelve_chunks_at_least_a_twelfth_is_left_to_execute() {
    let [_, sliced] = runs("payload-chunks", &["run.blocks=1"]);
    let twelfths: Vec<u64> =
        left_ns(&sliced).map(|(block, ns)| 12 * ns / block.execution.scheduled_ns).collect();
    assert!(twelfths.iter().min() == Some(&1) && twelfths.iter().max() <= Some(&12), "{twelfths:?}");
}

#[test]
fn a_node_that_samples_verifies_after_the_reveal_the_proving_and_two_ways() {
    let uniform = [
        "network.latency=uniform-100ms",
        "nodes.regions=even",
        "network.jitter=Off",
        "network.bandwidth=1000",
        "network.connections=()",
    ];
    let [_, sampled] = runs(
        "stateless-attesters",
        &[&uniform[..], &["run.blocks=1", "network.topology=FullMesh", "network.gossip=Flood"]].concat(),
    );
    let rows = sampled.node_blocks.iter().filter(|row| row.executing_ns == 0);
    let found_ms = median_ms(
        rows.filter_map(|row| Some(row.verified_ns? - sampled.blocks[row.block as usize].slot_start_ns)),
    );
    // A column can take a second hop in its subnet.
    assert!((4_200..4_320).contains(&found_ms), "{found_ms}");
}

#[test]
fn a_variable_deadline_leaves_the_payload_full_of_calldata_as_the_worst_case() {
    let records: [_; 4] = runs("variable-deadline", &["run.blocks=1"]);
    assert!(records.iter().all(|record| measured(record).all(|block| !block.empty)));
    let [fixed, _, small, large] = records
        .each_ref()
        .map(|record| median_ms(measured(record).filter_map(|block| block.verified_quantiles_ns[0])));
    let work_ms = median_ms(measured(&records[0]).map(|block| block.execution.scheduled_ns));
    let [fixed_arrival, _, _, large_arrival] = records
        .each_ref()
        .map(|record| median_ms(measured(record).filter_map(|block| block.arrival_quantiles_ns[0])));
    // Calldata takes 16 of its 64 gas per byte from the work that follows the arrival.
    let saved_ms = (fixed - fixed_arrival) - (large - large_arrival);
    assert!(
        (fixed - small).abs_diff(2_380) < 20
            && saved_ms.abs_diff(work_ms / 4) < 50
            && small < large
            && large < fixed,
        "{fixed}, {small}, {large}"
    );
}
