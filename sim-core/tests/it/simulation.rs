//! Whole simulations: they end, they account for every byte and nanosecond, and only the model matters.

use crate::common;

use common::{broadcast, chain, gossipsub, small_model};
use sim_core::{Model, Monitor, Resources, RunRecord, SimTime, Simulation, run_models};
use sim_engine::chain::transaction::TxId;
use sim_model::gossip::params::{ForwardRule, GossipPlan, GossipsubPlan};
use sim_model::net::connections::{ConnectionsPlan, Stack};
use sim_model::net::message::MessageKind;
use sim_model::net::params::{HardwareClass, LinkDiscipline, TopologyPlan, TransportPlan};
use sim_model::records::record::{BlockRecord, NodeBlockRecord, Part};
use sim_model::workload::params::{Delivery, WorkloadPlan};
use sim_scenario::data;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;

fn run_with(model: Model, resources: &Resources) -> RunRecord {
    let mut simulation = Simulation::with_resources(model, resources).expect("the model is sound");
    simulation.run().expect("the run ends");
    simulation.finish()
}

fn run(model: Model) -> RunRecord {
    run_with(model, &Resources::default())
}

/// Most nodes have fast links. A block of a node with a slow one comes after the deadline, and a descendant
/// makes it final; one of a node with a very slow link comes after the next slot has begun, and one of the two
/// becomes stale: mostly the late one, sometimes the one that all nodes had executed in time.
fn forking() -> Model {
    let mut model = small_model(40);
    model.seed = 5;
    model.run.blocks = 18;
    // Blocks have room for what was lost, and only one proposer at a time has it.
    if let WorkloadPlan::Users(users) = &mut model.chains[0].workload {
        users.rate_milli_tps = 100_000;
        users.delivery = Delivery::Leaders { ahead: 1 };
    }
    let line = |name: &str, up_bps| HardwareClass {
        name: name.into(),
        up_bps,
        ..data::hardware_class("attester").unwrap()
    };
    model.nodes.hardware =
        vec![(line("fast", 100_000_000), 70), (line("slow", 250_000), 18), (line("hopeless", 120_000), 12)]
            .into();
    model
}

#[test]
fn a_block_that_everybody_votes_for_in_time_has_all_stake() {
    let mut model = small_model(40);
    model.nodes.hardware = vec![(data::hardware_class("attester").unwrap(), 1)].into();
    let record = run(model);
    let missed = record.nodes.iter().filter(|node| node.votes_timely < node.votes_due).count();
    assert_eq!(missed, 0, "nobody votes late here");
    for block in record.blocks.iter().filter(|block| block.measured) {
        assert_eq!(block.votes_stake, block.total_stake, "slot {}", block.slot);
    }
}

/// Models that take different code paths.
fn varied() -> Vec<Model> {
    let mut flood = small_model(40);
    flood.network.gossip = GossipPlan::Flood;
    let mut cautious = small_model(40);
    cautious.network.forward = ForwardRule::AfterExecution;
    cautious.network.topology = TopologyPlan::ErdosRenyi { mean_degree_milli: 14_000 };
    let mut gossiped = small_model(40);
    if let WorkloadPlan::Users(users) = &mut gossiped.chains[0].workload {
        users.delivery = Delivery::Gossip;
    }
    let mut shared = small_model(50);
    shared.network.links = LinkDiscipline::MaxMin;
    shared.network.bandwidth_scale_ppm = 300_000;
    let mut both_ends = forking();
    both_ends.network.links = LinkDiscipline::MaxMin;
    both_ends.network.connections =
        ConnectionsPlan { loss_ppm: 5_000, headers_ppm: 40_000, background_bps: 200_000 };
    both_ends.network.transport =
        Some(TransportPlan { window_bytes: 64_000, ..TransportPlan::new(Stack::Tcp, 100_000_000) });
    let connections = both_ends.network.connections;
    let mut held_up = small_model(40);
    held_up.network.connections = connections;
    let mut lossy = shared.clone();
    lossy.network.connections = connections;
    let mut models =
        vec![small_model(60), flood, cautious, forking(), gossiped, shared, both_ends, held_up, lossy];
    models.iter_mut().for_each(common::shorten_calls);
    models
}

#[test]
fn a_small_chain_becomes_final_everywhere() {
    let record = run(small_model(60));
    assert_eq!(record.blocks.len(), 7);
    for block in &record.blocks {
        assert!(block.canonical, "{block:?}");
        assert!(block.final_quantiles_ns[3].is_some(), "{block:?}");
        assert!(block.votes_stake * 3 >= block.total_stake * 2, "{block:?}");
        assert!(block.gas_used <= block.gas_limit);
    }
    assert!(record.blocks[1..].iter().all(|b| b.transactions > 50), "{:?}", record.blocks);
    let included = record.transactions.iter().filter(|t| t.block.is_some()).count();
    assert!(included > 1_000, "{included} of {}", record.transactions.len());
    for t in record.transactions.iter().filter(|t| t.final_ns.is_some()) {
        assert!(t.submitted_ns < t.included_ns.unwrap() && t.included_ns <= t.final_ns, "{t:?}");
    }
}

#[test]
fn the_parts_of_every_time_add_up_to_the_nanosecond() {
    for (number, model) in varied().into_iter().enumerate() {
        let record = run(model);
        let mut finals = 0;
        for at in &record.node_blocks {
            let block = &record.blocks[at.block as usize];
            let Some(event_ns) = at.verified_ns.or(at.arrived_ns) else { continue };
            assert_eq!(at.to_verified.total_ns(), event_ns - block.slot_start_ns, "model {number}: {at:?}");
            if let Some(final_ns) = at.final_ns {
                let to_final = at.to_final.expect("small networks are tracked");
                assert_eq!(to_final.total_ns(), final_ns - block.slot_start_ns, "model {number}: {at:?}");
                finals += 1;
            }
        }
        assert!(finals > 100, "model {number}: only {finals} finalities");
    }
}

#[test]
fn the_number_of_partitions_does_not_change_a_result() {
    for model in varied() {
        let digest = |partitions: &_| {
            let mut model = model.clone();
            model.run.partitions = *partitions;
            run(model).digest
        };
        let digests: Vec<String> = common::sample(&[1, 3][..], &[1, 2, 3, 8]).iter().map(digest).collect();
        assert!(digests.iter().all(|d| *d == digests[0]), "{digests:?}");
    }
}

#[test]
fn repeating_threads_and_observation_do_not_change_a_result() {
    let digest = run(small_model(40)).digest;
    assert_eq!(run(small_model(40)).digest, digest);
    let threads = Resources { execution_threads: NonZeroUsize::new(2).unwrap(), ..Resources::default() };
    assert_eq!(run_with(small_model(40), &threads).digest, digest);
    let blind = Resources { causes: false, ..Resources::default() };
    let (seen, unseen) = (run(broadcast(100, 8, 50_000)), run_with(broadcast(100, 8, 50_000), &blind));
    assert_eq!(seen.digest, unseen.digest);
    let mut other = small_model(40);
    other.seed += 1;
    assert_ne!(run(other).digest, digest);
}

#[test]
fn a_restored_checkpoint_goes_on_as_if_nothing_had_happened() {
    for model in varied().into_iter().take(common::sample(1, usize::MAX)) {
        let undisturbed = run(model.clone()).digest;
        let mut simulation = Simulation::of(model).unwrap();
        simulation.run_until(SimTime::from_millis(4_321), u64::MAX).unwrap();
        let checkpoint = simulation.checkpoint();
        let here = simulation.digest();
        simulation.run_until(SimTime::from_millis(9_000), u64::MAX).unwrap();
        assert_ne!(simulation.digest(), here);
        simulation.restore(&checkpoint);
        assert_eq!(simulation.digest(), here);
        // In small steps this time.
        while !simulation.is_finished() {
            simulation.run_until(SimTime::MAX, 5_000).unwrap();
        }
        assert_eq!(simulation.finish().digest, undisturbed);
    }
}

#[test]
fn every_byte_sent_is_received() {
    let mut quiet = small_model(50);
    quiet.chains[0].workload = WorkloadPlan::Empty;
    quiet.network.gossip = GossipPlan::Flood;
    let mut lazy = broadcast(80, 12, 40_000);
    lazy.network.gossip = gossipsub();
    for model in [quiet, lazy, broadcast(200, 8, 100_000)] {
        let record = run(model);
        for kind in MessageKind::ALL.map(|k| k as usize) {
            let sent: u64 = record.nodes.iter().map(|n| n.sent_bytes[kind]).sum();
            let received: u64 = record.nodes.iter().map(|n| n.received_bytes[kind]).sum();
            if kind == MessageKind::Control as usize {
                // Heartbeats continue until the end, so a few bytes are in flight.
                assert!(received <= sent && received * 100 >= sent * 90, "{received} of {sent}");
            } else {
                assert_eq!(sent, received, "kind {kind}");
            }
        }
    }
}

#[test]
fn flood_on_a_regular_graph_sends_exactly_the_copies_it_must() {
    let (nodes, degree, bytes) = (300, 8, 10_000);
    let record = run(broadcast(nodes, degree, bytes));
    let payloads = record.blocks.len() as u64;
    let (nodes, degree) = (u64::from(nodes), u64::from(degree));
    let duplicates: u64 = record.nodes.iter().map(|n| n.duplicates).sum();
    assert_eq!(duplicates, payloads * ((nodes - 1) * (degree - 2) + degree));
    let first: u64 = record.nodes.iter().map(|n| n.first_arrivals).sum();
    assert_eq!(first, payloads * (nodes - 1));
}

#[test]
fn no_node_hears_earlier_for_its_number() {
    let mut model = broadcast(500, 20, 200_000);
    model.network.latency = data::latency_table("uniform-50ms").unwrap();
    model.nodes.region_weights = vec![(0, 1)];
    model.run.blocks = 30;
    for links in [LinkDiscipline::Fifo, LinkDiscipline::MaxMin] {
        model.network.links = links;
        let record = run(model.clone());
        let mean = |nodes: std::ops::Range<u32>| {
            let here = record.node_blocks.iter().filter(|at| nodes.contains(&at.node) && at.hops > 0);
            let delays: Vec<u64> = here
                .filter_map(|at| Some(at.arrived_ns? - record.blocks[at.block as usize].slot_start_ns))
                .collect();
            delays.iter().sum::<u64>() as f64 / delays.len() as f64
        };
        let (low, high) = (mean(0..50), mean(450..500));
        assert!((low / high - 1.0).abs() < 0.1, "{links:?}: {low} and {high} ns");
    }
}

#[test]
fn a_dense_mesh_hardly_repeats_a_slow_message() {
    let mut model = broadcast(25, 24, 200_000);
    model.network.topology = TopologyPlan::FullMesh;
    let line = HardwareClass { up_bps: 20_000_000, ..data::hardware_class("datacenter").unwrap() };
    model.nodes.hardware = vec![(line, 1)].into();
    for mesh in [8, 16, 24] {
        let GossipPlan::Gossipsub(gossip) = gossipsub() else { unreachable!() };
        let (mesh_low, mesh_high) = (mesh * 3 / 4, mesh * 3 / 2);
        model.network.gossip =
            GossipPlan::Gossipsub(GossipsubPlan { mesh, mesh_low, mesh_high, lazy: 0, ..gossip });
        let record = run(model.clone());
        let duplicates: u64 = record.nodes.iter().map(|n| n.duplicates).sum();
        let per_item = duplicates as f64 / (record.nodes.len() * record.blocks.len()) as f64;
        assert!(per_item <= 3.5, "mesh of {mesh}: {per_item} duplicates");
    }
}

#[test]
fn late_blocks_lose_votes() {
    let fast = run(small_model(50));
    let mut slow = small_model(50);
    slow.network.bandwidth_scale_ppm = 40_000;
    let slow = run(slow);
    let share = |record: &RunRecord| {
        let (timely, due) =
            record.nodes.iter().fold((0, 0), |(t, d), n| (t + n.votes_timely, d + n.votes_due));
        timely as f64 / due as f64
    };
    assert!(share(&fast) > 0.95, "{}", share(&fast));
    assert!(share(&slow) < 0.8 * share(&fast), "{} of {}", share(&slow), share(&fast));
    let timely: u64 = slow.blocks.iter().map(|b| b.timely_stake).sum();
    let total: u64 = slow.blocks.iter().map(|b| b.total_stake).sum();
    assert!(timely < total * 8 / 10);
}

#[test]
fn finality_passes_over_a_fork() {
    let mut simulation = Simulation::of(forking()).unwrap();
    simulation.run().unwrap();
    let contents = simulation.contents();
    let record = simulation.finish();
    // No later block can orphan those of the last slots.
    let last_slot = record.blocks.iter().map(|b| b.slot).max().unwrap();
    let lost = record.blocks.iter().filter(|b| !b.canonical && b.slot + 4 <= last_slot);
    let lost: Vec<&BlockRecord> = lost.collect();
    assert!(
        lost.iter().any(|b| b.timely_stake < b.total_stake),
        "no late block was lost: {:?}",
        record.blocks
    );
    assert!(lost.iter().any(|b| b.timely_stake == b.total_stake), "no block was lost that all had executed");
    let canonical = || record.blocks.iter().filter(|b| b.canonical);

    // A proposer built on another block; all nodes agree on what came later, and none on the stale block.
    for block in &lost {
        assert!(block.final_quantiles_ns.iter().all(Option::is_none), "{block:?}");
        let beyond = canonical().filter(|b| b.slot > block.slot && b.final_quantiles_ns[3].is_some());
        assert!(beyond.count() > 0, "nothing final after {block:?}");
        let next = canonical().find(|b| b.slot > block.slot).unwrap();
        let parent_slot = next.parent.map_or(0, |p| record.blocks[p as usize].slot);
        assert!(parent_slot < block.slot, "{next:?} passes over {block:?}");
    }
    let final_at = |n: &NodeBlockRecord| n.final_ns.is_some();
    assert!(
        record.node_blocks.iter().filter(|n| final_at(n)).all(|n| record.blocks[n.block as usize].canonical)
    );

    // A stale block's transactions are offered again and included, each once; what it had in common with
    // a block before it, which its proposer did not have, is there already.
    let held =
        |block: &BlockRecord| contents[0].get(&block.slot).into_iter().flat_map(|ids| ids.iter()).copied();
    let included: Vec<(TxId, u32)> = canonical().flat_map(|b| held(b).map(|id| (id, b.slot))).collect();
    let slot_of: BTreeMap<TxId, u32> = included.iter().copied().collect();
    assert_eq!(included.len(), slot_of.len(), "a transaction was included twice");
    for block in &lost {
        // Taken by a node whose link lets it send them in time.
        let sent = || held(block).filter(|id| record.nodes[id.producer as usize].class == 0);
        let slots: Vec<u32> = sent().filter_map(|id| slot_of.get(&id).copied()).collect();
        assert_eq!(slots.len(), sent().count(), "included after the loss of {block:?}");
        let later = slots.iter().filter(|slot| **slot > block.slot).count();
        assert!(later > 100, "{later} of {} transactions included after {block:?}", slots.len());
    }

    // Some blocks were late and became final together with a descendant, at the same node and moment.
    let finals: BTreeMap<(u32, u32), u64> =
        record.node_blocks.iter().filter_map(|n| Some(((n.block, n.node), n.final_ns?))).collect();
    let slot_ns = 2_000_000_000;
    let child = |parent: u32| record.blocks.iter().position(|b| b.canonical && b.parent == Some(parent));
    let mut with_descendant = 0;
    for n in record.node_blocks.iter().filter(|n| n.to_final.is_some()) {
        let child = child(n.block).and_then(|child| finals.get(&(child as u32, n.node)));
        if child.is_some_and(|child_ns| n.final_ns == Some(*child_ns)) {
            // It waited for the slot of the one that closed it.
            assert!(n.to_final.unwrap().get(Part::Protocol) >= slot_ns, "{n:?}");
            with_descendant += 1;
        }
    }
    assert!(with_descendant > 10, "{with_descendant} blocks at nodes became final by a descendant");
}

#[test]
fn two_chains_share_the_nodes_and_the_network() {
    let alone = run(small_model(40));
    let mut both = small_model(40);
    both.chains.push(chain("second"));
    let both = run(both);
    for number in 0..2 {
        let blocks: Vec<_> = both.blocks.iter().filter(|b| b.chain == number).collect();
        assert_eq!(blocks.len(), 7);
        assert!(blocks.iter().all(|b| b.canonical && b.final_quantiles_ns[3].is_some()));
        assert!(both.transactions.iter().any(|t| t.chain == number && t.final_ns.is_some()));
    }
    // They compete for links and cores.
    let busy = |r: &RunRecord| r.nodes.iter().map(|n| n.uplink_busy_ns + n.execution_busy_ns).sum::<u64>();
    assert!(busy(&both) > busy(&alone) * 17 / 10);
    let cpu_wait = both.node_blocks.iter().any(|n| n.to_verified.get(Part::CpuWait) > 0);
    assert!(cpu_wait, "two blocks of a slot must meet at some node's cores");
}

#[test]
fn arms_run_paired_and_apart_from_each_other() {
    let base = small_model(40);
    let mut faster = base.clone();
    faster.name = "faster".into();
    faster.chains[0].execution.speed_ppm *= 10;
    let mut wider = base.clone();
    wider.name = "wider".into();
    wider.network.bandwidth_scale_ppm *= 2;
    let threads = NonZeroUsize::new(2).unwrap();
    let all = run_models(&[base.clone(), faster.clone(), wider.clone()], threads, &Monitor::new(3)).unwrap();
    let swapped =
        run_models(&[base.clone(), wider, faster.clone()], NonZeroUsize::MIN, &Monitor::new(3)).unwrap();
    let digests = |records: &[RunRecord]| records.iter().map(|r| r.digest.clone()).collect::<Vec<_>>();
    assert_eq!(digests(&all), [&swapped[0], &swapped[2], &swapped[1]].map(|r| r.digest.clone()));
    // The arms propose what the baseline proposed.
    for (a, b) in all[0].blocks.iter().zip(&all[1].blocks) {
        assert_eq!((a.slot, a.gas_used, a.size_bytes), (b.slot, b.gas_used, b.size_bytes));
        assert!(b.execution.scheduled_ns < a.execution.scheduled_ns || a.transactions == 0);
    }
    assert_eq!(all[0].digest, run(base).digest);
}
