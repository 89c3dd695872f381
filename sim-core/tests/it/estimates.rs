//! Estimates of time and memory, and the refusal of runs that cannot fit.

use sim_core::cost::{self, RunCost};
use sim_core::{Changes, Library, Model, Scenario, Simulation};
use sim_scenario::estimate::estimate;
use std::num::NonZeroUsize;
use std::path::Path;

fn model_of(preset: &str, set: &[&str]) -> Model {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let text = format!("(version: 2, base: \"{preset}\")");
    Scenario::parse(&text, Path::new(""), &Library::default(), &changes).expect("a sound scenario").base
}

fn cost(model: &Model) -> RunCost {
    cost::estimate(model, &[], NonZeroUsize::MIN, &|| 0).expect("a sound model").runs.remove(0)
}

/// The events, transactions and simulated ns of a run.
fn run(model: &Model) -> (u64, u64, u64) {
    let mut simulation = Simulation::of(model.clone()).expect("a sound model");
    simulation.run().expect("it runs");
    let record = simulation.finish();
    (record.events, record.transactions.len() as u64, record.end_ns)
}

/// A factor of three is what the manual promises.
#[track_caller]
fn assert_close(estimated: u64, measured: u64) {
    assert!((measured / 3..=measured * 3).contains(&estimated), "{estimated} estimated, {measured} measured");
}

#[test]
fn a_view_takes_two_network_delays_however_short_the_slot_is() {
    let common = [
        "run.blocks=30",
        "run.warm_up=0",
        "nodes.count=16",
        "network.topology=FullMesh",
        r#"chain.slot="1 ms""#,
        r#"consensus.timeout="1 s""#,
        r#"workload=Users(rate: "200 tx/s", accounts: 100, mix: { "transfer": 1 })"#,
    ];
    let direct = ["network.gossip=Direct", "workload.delivery=Gossip"];
    for variant in [direct, ["network.gossip=Flood", "network.latency_scale=2"]] {
        let model = model_of("hotstuff", &[&common[..], &variant].concat());
        let (events, transactions, end_ns) = run(&model);
        let (rough, cost) = (estimate(&model), cost(&model));
        assert_close(rough.simulated_ns, end_ns);
        assert_close(rough.transactions, transactions);
        assert_close(cost.transactions, transactions);
        assert_close(cost.events, events);
    }
}

#[test]
fn a_slot_that_the_network_can_keep_is_the_interval() {
    assert_eq!(estimate(&model_of("hotstuff", &[])).simulated_ns, 70_000_000_000);
}

#[test]
fn timeouts_that_the_network_cannot_meet_cost_a_message_between_all_pairs() {
    let set = ["run.blocks=5", "run.warm_up=0", "nodes.count=50", "workload=Empty", r#"chain.slot="10 ms""#];
    let model = model_of("hotstuff", &[&set[..], &[r#"consensus.timeout="60 ms""#]].concat());
    assert_close(cost(&model).events, run(&model).0);
}

#[test]
fn large_blocks_that_are_sent_directly_cost_events_between_all_their_copies() {
    let set = [
        "run.blocks=2",
        "run.warm_up=0",
        "nodes.count=200",
        "network.topology=FullMesh",
        "network.gossip=Direct",
    ];
    let large = r#"consensus.payload="1 MB""#;
    // On fast links, the copies hardly compete.
    let fast = [r#"consensus.payload="128 KiB""#, "network.bandwidth=200x"];
    for case in [&[large][..], &[large, "network.connections.transport=Tcp"], &fast] {
        let model = model_of("broadcast", &[&set[..], case].concat());
        assert_close(cost(&model).events, run(&model).0);
    }
}

#[test]
fn attestations_that_nodes_cannot_verify_are_not_forwarded() {
    let set = [
        "run.blocks=1",
        "run.warm_up=0",
        "nodes.count=40",
        "network.topology=RandomRegular(degree: 12)",
        "workload=Empty",
        "chain.epochs=(slots: 1, until_final: false)",
        "consensus.committees=2",
        r#"chain.attestations=(validators: 4000, bundle: "0 B", verify: "1 s")"#,
    ];
    let model = model_of("mainnet", &set);
    assert_close(cost(&model).events, run(&model).0);
}

/// Both estimates, of which sweeps use the first, are at least `bytes`.
#[track_caller]
fn assert_needs(model: &Model, bytes: u64) {
    let estimated = [estimate(model).memory_bytes, cost(model).memory_bytes];
    assert!(estimated.iter().all(|estimated_bytes| *estimated_bytes >= bytes), "{estimated:?}");
}

#[test]
fn memory_covers_the_attestations_in_flight() {
    let set = ["chain.attestations.validators=10000000", "chain.epochs.slots=1"];
    // Each is an item of over 100 B, with a bit for each of 1,000 nodes and eight copies in the event queue.
    let single = model_of("mainnet", &[&set[..], &[r#"chain.attestations.bundle="0 B""#]].concat());
    assert_needs(&single, 10_000_000 * (100 + 125 + 8 * 32));
    assert!(estimate(&model_of("mainnet", &set)).memory_bytes < 1 << 30, "bundles need far less");
}

#[test]
fn memory_covers_the_blobpools() {
    let set = [
        "chain.blobs.max=4096",
        "chain.blobs.others=4096",
        "chain.blob_pool.per_transaction=1",
        "nodes.count=20000",
    ];
    // A byte per directed edge and transaction, kept for eight slots.
    assert_needs(&model_of("mainnet", &set), 20_000 * 70 * 4_096 * 8);
}

/// A block on a few residential and a few fast links, under TCP.
fn one_block(set: &[&str]) -> Model {
    let usual = [
        "run.blocks=1",
        "run.warm_up=0",
        "nodes.count=30",
        "network.topology=RandomRegular(degree: 10)",
        "network.connections.transport=Tcp",
    ];
    model_of("ideal-ethereum", &[&usual, set].concat())
}

#[test]
fn small_sidecars_cost_fewer_events_than_large_ones() {
    for size in ["1 kB", "8 kB"] {
        let sidecars = format!(r#"chain.sidecars=[(size: "{size}", from: Committee(100))]"#);
        let model = one_block(&["workload=Empty", "nodes.count=100", &sidecars]);
        assert_close(cost(&model).events, run(&model).0);
    }
}

#[test]
fn memory_covers_the_sidecars_in_flight() {
    let set = ["nodes.count=20000", r#"chain.sidecars=[(size: "1 kB", from: Committee(512))]"#];
    // All are published at once, and about half of the eight copies for each node are in the event queue together.
    assert_needs(&one_block(&set), 20_000 * 512 * 4 * 32);
}

#[test]
fn the_copies_of_a_large_opaque_transaction_share_their_uplink() {
    let workload = r#"workload=Opaque(rate: "2 tx/s", size: "200 kB")"#;
    for set in ["nodes.hardware=attester", "nodes.hardware=datacenter", "network.connections.transport=None"]
    {
        let model = one_block(&[workload, r#"chain.size_limit="20 MB""#, set]);
        assert_close(cost(&model).events, run(&model).0);
    }
}
