//! Blobs as columns: who gets which, what a full transaction pool spares, and stake by hardware.

use crate::common;
use crate::common::assert_partition_invariant;

use common::{chain, small_model};
use sim_core::{Changes, Library, Model, RunRecord, Scenario, Simulation};
use sim_model::chain::blob::BlobPlan;
use sim_model::model::run::StakePlan;
use sim_model::net::message::MessageKind;
use sim_model::records::record::NodeBlockRecord;
use std::path::Path;

const BLOBS: u32 = 6;
const BLOCKS: u64 = 7;

fn with_blobs(nodes: u32, pooled_ppm: u64) -> Model {
    let mut model = small_model(nodes);
    let mut blobs = BlobPlan::named("bpo2").unwrap();
    (blobs.others, blobs.custody.pooled_ppm) = (BLOBS, pooled_ppm);
    model.chains = vec![chain("main")];
    model.chains[0].blobs = Some(blobs);
    model
}

fn run(model: Model) -> RunRecord {
    let mut simulation = Simulation::of(model).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

#[test]
fn a_quarter_of_the_nodes_gets_all_columns_and_the_others_an_eighth_of_the_blobs() {
    let mut model = with_blobs(200, 0);
    // The proposer's link carries 128 columns to eight peers, so it must be fast.
    model.network.bandwidth_scale_ppm = 10_000_000;
    let record = run(model);
    let kind = MessageKind::Blob as usize;
    // A column is a cell and two proofs of 48 bytes for each blob.
    let column = u64::from(BLOBS) * (2_048 + 96);
    let mut received: Vec<u64> = record.nodes.iter().map(|node| node.received_bytes[kind]).collect();
    received.sort_unstable();
    // A block's proposer had its columns; every other node received at least those in its custody.
    assert!(received[0] >= (BLOCKS - 2) * 8 * column, "{}", received[0]);
    assert!(received[199] >= (BLOCKS - 2) * 128 * column);
    // There are no more duplicates than peers in a subnet.
    assert!(received[149] <= BLOCKS * 8 * column * 13 && received[150] >= (BLOCKS - 2) * 128 * column);
    assert!(record.blocks.iter().all(|block| block.canonical), "blobs of six are no burden here");
}

#[test]
fn blobs_in_every_pool_are_not_waited_for() {
    let slow = |pooled_ppm| {
        let mut model = with_blobs(60, pooled_ppm);
        model.network.bandwidth_scale_ppm = 300_000;
        let record = run(model);
        let waits = record.node_blocks.iter().map(|at| at.blobs_ns);
        waits.sum::<u64>() / record.node_blocks.len() as u64
    };
    let (private, public) = (slow(0), slow(1_000_000));
    // Fetching six blobs from the pool takes 42 ms at most once the block is there.
    assert!(
        public <= 42_000_000 && private > 3 * public,
        "{private} ns without the pool, {public} ns with it"
    );
}

#[test]
fn columns_spread_alike_in_one_partition_or_several() {
    assert_partition_invariant(with_blobs(50, 500_000));
}

#[test]
fn stake_by_hardware_is_shared_within_a_class() {
    let mut model = small_model(50);
    let names: Vec<String> = model.nodes.hardware.iter().map(|(class, _)| class.name.clone()).collect();
    model.nodes.stake = StakePlan::ByHardware(vec![(names[0].clone(), 3), (names[1].clone(), 1)]);
    let record = run(model.clone());
    let stakes_of = |class: u32| -> Vec<u64> {
        record.nodes.iter().filter(|node| node.class == class).map(|node| node.stake).collect()
    };
    let (first, second) = (stakes_of(0), stakes_of(1));
    assert!(first.len() + second.len() == 50 && !second.is_empty());
    assert!(first.iter().all(|stake| *stake == first[0]) && second.iter().all(|stake| *stake == second[0]));
    let (first, second) = (first.iter().sum::<u64>() as f64, second.iter().sum::<u64>() as f64);
    assert!((first / second - 3.0).abs() < 1e-6, "{first} {second}");
    // A class that is not named has the mean of the others; without a name that is there, all are equal.
    model.nodes.stake = StakePlan::ByHardware(vec![(names[0].clone(), 3)]);
    let record = run(model.clone());
    assert!(record.nodes.iter().all(|node| node.stake == record.nodes[0].stake));
    model.nodes.stake = StakePlan::ByHardware(vec![("something else".to_owned(), 3)]);
    assert!(run(model).nodes.iter().all(|node| node.stake == 1));
}

/// Small meshes and private blobs: while nearly half of the nodes are down, some subnets of others are cut off.
const CUT_OFF: &str = r#"(
  version: 2, base: "ideal-ethereum", seed: 17,
  run: (blocks: 20, warm_up: 1),
  nodes: (count: 150, regions: { "us-east-1": 55, "eu-central-1": 45 }, hardware: "datacenter"),
  network: (gossip: Gossipsub(mesh: 3)),
  chain: (
    slot: "4 s", attest_by: "2 s", gas_limit: "30 Mgas", base_fee: "1 gwei",
    blobs: (schedule: "bpo2", others: 1, pooled: 0),
  ),
  workload: Users(rate: "2 tx/s"),
  interventions: [
    (at: "9 s", change: Kill(Region("eu-central-1"))),
    (at: "26 s", change: Restore(Region("eu-central-1"))),
  ],
)"#;

#[test]
fn who_lacks_columns_after_an_outage_asks_for_them() {
    let scenario = Scenario::parse(CUT_OFF, Path::new("test"), &Library::default(), &Changes::default());
    let record = run(scenario.unwrap().base);
    let canonical = |at: &&_| -> bool {
        let at: &NodeBlockRecord = at;
        record.blocks[at.block as usize].canonical
    };
    let verified = record.node_blocks.iter().filter(canonical).filter(|at| at.verified_ns.is_some()).count();
    let blocks = record.blocks.iter().filter(|block| block.canonical).count();
    assert!(blocks >= 15 && verified == blocks * 150, "{verified} of {blocks} x 150");
}
