//! Interventions: whether made one by one or listed in the model they give the same run, and every byte and
//! nanosecond is still accounted for.

use crate::common;

use common::{broadcast, gossipsub, small_model};
use sim_core::{Change, Changes, Intervention, Library, Model, RunRecord, Scenario, SimTime, Simulation};
use sim_engine::simulation::ApplyError;
use sim_model::consensus::params::{ConsensusPlan, SlotsPlan};
use sim_model::execution::params::{Algorithm, Pipeline};
use sim_model::gossip::params::{ForwardRule, GossipPlan};
use sim_model::net::connections::ConnectionsPlan;
use sim_model::net::message::MessageKind;
use sim_model::net::params::{LinkDiscipline, Scope, Selector, ShareOf};
use sim_model::records::record::{NodeBlockRecord, Part, TransactionRecord};
use sim_model::workload::params::{Delivery, WorkloadPlan};
use sim_scenario::save;
use std::collections::BTreeMap;
use std::path::Path;

const MS: u64 = 1_000_000;

fn finish(mut simulation: Simulation) -> RunRecord {
    simulation.run().expect("the run ends");
    simulation.finish()
}

fn run(model: Model) -> RunRecord {
    finish(Simulation::of(model).expect("the model is sound"))
}

fn region(model: &Model, name: &str) -> Scope {
    let index = model.network.latency.regions.iter().position(|r| r.name == name);
    Scope::Region(index.expect("a region of the table"))
}

/// Models that take different code paths, with full blocks on heavily loaded links.
fn varied() -> Vec<Model> {
    let mut flood = small_model(40);
    flood.network.gossip = GossipPlan::Flood;
    let mut cautious = small_model(40);
    cautious.network.forward = ForwardRule::AfterExecution;
    cautious.chains[0].execution.speed_ppm = 300_000;
    let mut slow = small_model(50);
    slow.network.bandwidth_scale_ppm = 150_000;
    let mut gossiped = small_model(40);
    if let WorkloadPlan::Users(users) = &mut gossiped.chains[0].workload {
        users.delivery = Delivery::Gossip;
    }
    let mut lossy = slow.clone();
    lossy.network.connections =
        ConnectionsPlan { loss_ppm: 1_000, headers_ppm: 30_000, ..ConnectionsPlan::default() };
    let mut both_ends = slow.clone();
    both_ends.network.links = LinkDiscipline::MaxMin;
    vec![small_model(50), flood, cautious, slow, gossiped, lossy, both_ends]
}

/// One change of each kind, most of them while messages and executions are in flight.
fn everything(model: &Model) -> Vec<(u64, Change)> {
    let (west, east) = (region(model, "eu-west-1"), region(model, "us-east-1"));
    let mut some = Selector::from(west);
    some.share = Some((ShareOf::Stake, 600_000));
    let half = Scope::Nodes { share_ppm: 500_000 };
    vec![
        (2_040, Change::Bandwidth { of: west, factor_ppm: 300_000 }),
        (2_090, Change::Bandwidth { of: Scope::All, factor_ppm: 500_000 }),
        (2_130, Change::Latency { factor_ppm: 3_000_000 }),
        (2_160, Change::Latency { factor_ppm: 200_000 }),
        (2_170, Change::Latency { factor_ppm: 4_000_000 }.only(half)),
        (2_200, Change::ExecutionSpeed { factor_ppm: 100_000 }),
        (2_260, Change::ExecutionSpeed { factor_ppm: 30_000 }.only(half)),
        (4_030, Change::Latency { factor_ppm: 100_000 }.only(some.into())),
        (4_060, Change::Bandwidth { of: Scope::Node(3), factor_ppm: 10_000_000 }),
        (4_100, Change::Cores { cores: 1 }),
        (4_150, Change::Kill { of: east }),
        (4_300, Change::Cores { cores: 3 }.only(some.into())),
        (4_400, Change::Algorithm(Algorithm::BlockStm).only(east)),
        (4_500, Change::Load { factor_ppm: 1_500_000 }.only(west)),
        (4_700, Change::GasLimit { gas: 8_000_000 }),
        (4_800, Change::GasLimit { gas: 3_000_000 }.only(half)),
        (5_010, Change::Pipeline(Pipeline::Deferred { blocks: 3 })),
        (5_400, Change::VotesBy { ns: 700_000_000 }),
        (6_050, Change::Algorithm(Algorithm::Serial)),
        (6_080, Change::Bandwidth { of: Scope::All, factor_ppm: 2_000_000 }),
        (6_110, Change::ExecutionSpeed { factor_ppm: 2_000_000 }),
        (6_500, Change::Load { factor_ppm: 2_500_000 }),
        (8_030, Change::Restore { of: east }),
        (8_070, Change::Latency { factor_ppm: 1_000_000 }),
        (8_500, Change::Pipeline(Pipeline::AfterVoting)),
        (9_500, Change::Pipeline(Pipeline::BeforeVoting)),
        (9_000, Change::Kill { of: Scope::Node(7) }),
        (10_020, Change::Bandwidth { of: Scope::All, factor_ppm: 1_000_000 }),
        (12_900, Change::Restore { of: Scope::All }),
    ]
}

/// Makes the changes one by one in a live run, stopping in the middle of instants.
fn live(model: &Model) -> Simulation {
    let mut simulation = Simulation::of(model.clone()).unwrap();
    for (at_ms, change) in everything(model) {
        simulation.run_until(SimTime::from_millis(at_ms), u64::MAX).unwrap();
        simulation.run_until(SimTime::MAX, 3).unwrap();
        let before = simulation.now();
        let made = simulation.apply(change.clone()).unwrap();
        assert!(made.change == change && made.at_ns >= before.0 && made.at_ns <= before.0 + 1);
        assert_eq!(simulation.interventions().last(), Some(&made));
    }
    simulation
}

#[test]
fn a_live_run_is_replayed_from_its_list_whatever_the_partitions() {
    for (number, model) in varied().into_iter().enumerate().take(common::sample(1, usize::MAX)) {
        let untouched = run(model.clone()).digest;
        let mut simulation = live(&model);
        let saved = simulation.checkpoint();
        simulation.run().unwrap();
        let mut listed = simulation.model().clone();
        assert_eq!(listed.interventions.len(), everything(&model).len());
        let digest = simulation.digest();
        simulation.restore(&saved);
        while !simulation.is_finished() {
            simulation.run_until(SimTime::MAX, 20_000).unwrap();
        }
        assert_eq!(simulation.digest(), digest, "model {number}: restored");
        let outcome = simulation.finish().digest;
        assert_ne!(outcome, untouched, "model {number}");
        for partitions in [1, 2, 3] {
            listed.run.partitions = partitions;
            assert_eq!(run(listed.clone()).digest, outcome, "model {number}: {partitions} partitions");
        }
    }
}

#[test]
fn a_list_is_saved_into_a_scenario_file_and_read_back() {
    let text = "(version: 1, seed: 3, nodes: (count: 40), run: (blocks: 6, warm_up: 1), \
                chain: (slot: \"2 s\"), workload: Users(rate: \"100 tx/s\"))";
    let load = |text: &str, set: Vec<String>| {
        let changes = Changes { set, ..Changes::default() };
        Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes)
            .unwrap_or_else(|e| panic!("{e}"))
    };
    let simulation = live(&load(text, Vec::new()).base);
    let list = save::interventions(simulation.model());
    let made = simulation.model().clone();
    let digest = finish(simulation).digest;
    let by_option = load(text, vec![format!("interventions={list}")]);
    assert_eq!(by_option.base, made);
    // Into files of different shapes, twice.
    let body = &text[1..text.len() - 1];
    let shapes = [
        text.to_owned(),
        format!("// Question: \"x)?\n({body},\n  // the end )\n)\n"),
        format!("(interventions: [(at: \"1 s\", change: Load(2))], {body})"),
        format!("({body}, interventions: [ /* none ]) */ ])"),
        format!("(\n{body}, compare: [(\"interventions: [\", {{ \"interventions\": [] }})],\n)"),
    ];
    for shape in shapes {
        let once = save::with_interventions(&shape, &made).expect("a scenario in RON");
        let model = load(&once, Vec::new()).base;
        assert_eq!(model.interventions, made.interventions, "{once}");
        assert_eq!(save::with_interventions(&once, &made).as_ref(), Some(&once));
        let none = Model { interventions: Vec::new(), ..made.clone() };
        let cleared = save::with_interventions(&once, &none).expect("a scenario in RON");
        assert_eq!(load(&cleared, Vec::new()).base.interventions, []);
    }
    assert_eq!(save::with_interventions("{\"version\": 1}", &made), None);
    let saved = save::with_interventions(text, &made).expect("a scenario in RON");
    assert_eq!(run(load(&saved, Vec::new()).base).digest, digest);
}

#[test]
fn saving_keeps_the_entries_and_comments_of_a_list_that_still_hold() {
    let text = "(version: 1, nodes: (count: 40), interventions: [
    // The cable breaks.
    (at: \"1 s\", change: Latency( \"2x\" )), // for good
    (at: \"2 s\", change: Load(\"3x\")), (at: \"3 s\", change: Kill(Node(4))) // in the end
    // and that is all
  ], seed: 5)";
    let load = |text: &str| {
        Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default())
            .unwrap_or_else(|e| panic!("{e}"))
            .base
    };
    let mut model = load(text);
    assert_eq!(model.interventions.len(), 3);
    let list = &text[save::interventions_at(text).expect("a list")];
    assert!(list.starts_with("[\n    // The cable") && list.ends_with("that is all\n  ]"), "{list}");
    model.interventions.remove(1);
    model.interventions.insert(1, Intervention { at_ns: 1_500 * MS, change: Change::Cores { cores: 2 } });
    let saved = save::with_interventions(text, &model).expect("a scenario in RON");
    let expected = "(version: 1, nodes: (count: 40), interventions: [
    // The cable breaks.
    (at: \"1 s\", change: Latency( \"2x\" )), // for good
    (at: \"1.5 s\", change: Cores(2)),
    (at: \"3 s\", change: Kill(Node(4))), // in the end
    // and that is all
  ], seed: 5)";
    assert_eq!(saved, expected);
    assert_eq!(load(&saved).interventions, model.interventions);
    assert_eq!(save::with_interventions(&saved, &model), Some(saved));
}

#[test]
fn the_parts_of_every_time_still_add_up_to_the_nanosecond() {
    for (number, mut model) in varied().into_iter().enumerate() {
        let changes = everything(&model).into_iter();
        model.interventions =
            changes.map(|(ms, change)| Intervention { at_ns: ms * MS + 17, change }).collect();
        let record = run(model);
        let (mut finals, mut offline) = (0, 0);
        for at in &record.node_blocks {
            let block = &record.blocks[at.block as usize];
            let Some(event_ns) = at.verified_ns.or(at.arrived_ns) else { continue };
            assert_eq!(at.to_verified.total_ns(), event_ns - block.slot_start_ns, "model {number}: {at:?}");
            offline += u64::from(at.to_verified.get(Part::Offline) > 0);
            if let Some(final_ns) = at.final_ns {
                let to_final = at.to_final.expect("small networks are tracked");
                assert_eq!(to_final.total_ns(), final_ns - block.slot_start_ns, "model {number}: {at:?}");
                finals += 1;
            }
        }
        assert!(finals > 100, "model {number}: only {finals} finalities");
        assert!(offline > 0, "model {number}: nobody waited for being down");
    }
}

#[test]
fn every_byte_sent_is_received_or_lost() {
    let mut lazy = broadcast(80, 12, 400_000);
    lazy.network.gossip = gossipsub();
    for mut model in [broadcast(120, 8, 400_000), lazy] {
        let scope = region(&model, "eu-central-1");
        let change = |at_ms: u64, change| Intervention { at_ns: at_ms * MS, change };
        model.interventions = vec![
            change(3_000, Change::Bandwidth { of: Scope::All, factor_ppm: 200_000 }),
            change(3_200, Change::Kill { of: scope }),
            change(3_300, Change::Bandwidth { of: Scope::All, factor_ppm: 900_000 }),
            change(7_500, Change::Restore { of: scope }),
            change(9_000, Change::Latency { factor_ppm: 3_000_000 }),
            change(9_100, Change::Kill { of: Scope::Node(1) }),
        ];
        let record = run(model);
        assert!(record.lost_bytes[MessageKind::Block as usize] > 1_000_000, "{:?}", record.lost_bytes);
        for kind in MessageKind::ALL.map(|k| k as usize) {
            let sent: u64 = record.nodes.iter().map(|n| n.sent_bytes[kind]).sum();
            let received: u64 = record.nodes.iter().map(|n| n.received_bytes[kind]).sum();
            let arrived = received + record.lost_bytes[kind];
            if kind == MessageKind::Control as usize {
                // Heartbeats continue until the end, so a few bytes are in flight.
                assert!(arrived <= sent && arrived * 100 >= sent * 90, "{arrived} of {sent}");
            } else {
                assert_eq!(sent, arrived, "kind {kind}");
            }
        }
        for node in &record.nodes {
            assert!(node.uplink_busy_ns <= record.end_ns, "{node:?}");
        }
    }
}

#[test]
fn nodes_that_were_down_catch_up_and_their_votes_are_missed() {
    for gossip in [gossipsub(), GossipPlan::Flood] {
        let mut model = small_model(60);
        model.network.gossip = gossip;
        let scope = region(&model, "us-east-1");
        let Scope::Region(index) = scope else { unreachable!() };
        let at = |at_ms: u64, change| Intervention { at_ns: at_ms * MS, change };
        model.interventions =
            vec![at(4_100, Change::Kill { of: scope }), at(9_300, Change::Restore { of: scope })];
        let record = run(model.clone());
        let hit: Vec<usize> =
            (0..record.nodes.len()).filter(|n| record.nodes[*n].region as usize == index).collect();
        assert!(hit.len() > 2, "{hit:?}");
        let mut missed = 0;
        for at in &record.node_blocks {
            let block = &record.blocks[at.block as usize];
            let was_down = hit.contains(&(at.node as usize));
            assert!(at.final_ns.is_some(), "slot {} at {} is not final: {at:?}", block.slot, at.node);
            if was_down && (4_100 * MS..9_300 * MS).contains(&block.published_ns) {
                // Nothing came in while it was down; then the block was fetched.
                assert!(at.arrived_ns.unwrap() > 9_300 * MS, "{at:?}");
                assert!(at.to_verified.get(Part::Offline) > 0, "{at:?}");
                missed += 1;
            }
        }
        assert!(missed >= hit.len(), "{missed}");
        let direct = MessageKind::Block as usize;
        assert!(record.nodes.iter().map(|n| n.sent_bytes[direct]).sum::<u64>() > 0);
        for node in &hit {
            let node = &record.nodes[*node];
            assert!(node.votes_due >= node.votes_timely + 2, "{node:?}");
        }
        // Never restored: they miss every vote to the end.
        model.interventions.truncate(1);
        let record = run(model);
        for (number, node) in record.nodes.iter().enumerate().filter(|(_, n)| n.votes_due > 0) {
            assert_eq!(node.votes_due, 6, "{number}: {node:?}");
            assert!(!hit.contains(&number) || node.votes_timely <= 1, "{number}: {node:?}");
        }
        assert!(record.blocks.iter().filter(|b| b.canonical).count() >= 5);
    }
}

#[test]
fn a_long_outage_outlasts_the_blocks_that_are_kept_open() {
    let mut model = small_model(40);
    model.run.blocks = 40;
    model.chains[0].workload = WorkloadPlan::Empty;
    model.chains[0].consensus = match model.chains[0].consensus.clone() {
        ConsensusPlan::Slots(slots) => ConsensusPlan::Slots(SlotsPlan { committees: 1, ..slots }),
        other => other,
    };
    let scope = Scope::Node(5);
    let at = |slot: u64, change| Intervention { at_ns: slot * 2_000 * MS + 500 * MS, change };
    model.interventions = vec![at(2, Change::Kill { of: scope }), at(35, Change::Restore { of: scope })];
    let record = run(model.clone());
    let late: Vec<_> = record.node_blocks.iter().filter(|n| n.node == 5).collect();
    let last = late.iter().rev().find(|n| record.blocks[n.block as usize].canonical).unwrap();
    assert!(last.final_ns.is_some(), "{last:?}");
    model.run.partitions = 3;
    assert_eq!(run(model).digest, record.digest);
}

#[test]
fn each_change_does_what_it_says() {
    let base = || small_model(50);
    let with = |changes: &[(u64, Change)]| {
        let mut model = base();
        let made = changes.iter().map(|(ms, change)| Intervention { at_ns: ms * MS, change: change.clone() });
        model.interventions = made.collect();
        run(model)
    };
    let plain = run(base());
    let mean = |record: &RunRecord, part: Part, slots: std::ops::Range<u32>| {
        let inside = |n: &&NodeBlockRecord| {
            slots.contains(&record.blocks[n.block as usize].slot) && n.verified_ns.is_some()
        };
        let times: Vec<u64> =
            record.node_blocks.iter().filter(inside).map(|n| n.to_verified.get(part)).collect();
        times.iter().sum::<u64>() as f64 / times.len() as f64
    };
    let near = |actual: f64, expected: f64| {
        assert!((actual / expected - 1.0).abs() < 0.1, "{actual}, expected about {expected}");
    };
    // The block of slot 4 is the same in all of them, because everything before it was.
    let slower = with(&[(7_900, Change::ExecutionSpeed { factor_ppm: 500_000 })]);
    let gas = |record: &RunRecord| record.blocks.iter().find(|b| b.slot == 4).map(|b| b.gas_used);
    assert_eq!(gas(&slower), gas(&plain));
    let executed = |record: &RunRecord| mean(record, Part::Execution, 4..5);
    assert!((executed(&slower) / executed(&plain) - 2.0).abs() < 1e-6);
    assert_eq!(mean(&slower, Part::Execution, 2..3), mean(&plain, Part::Execution, 2..3));
    let far = with(&[(7_900, Change::Latency { factor_ppm: 2_000_000 })]);
    // Straight from the proposer, the same copy takes twice as long, but for rounding and what drifts while it waits.
    let straight = |record: &RunRecord| {
        let of_slot_4 = |n: &&NodeBlockRecord| n.hops == 1 && record.blocks[n.block as usize].slot == 4;
        let times = record.node_blocks.iter().filter(of_slot_4);
        times.map(|n| (n.node, n.to_verified.get(Part::Propagation))).collect::<BTreeMap<u32, u64>>()
    };
    let (near_by, far_off) = (straight(&plain), straight(&far));
    let both: Vec<u32> = near_by.keys().filter(|n| far_off.contains_key(n)).copied().collect();
    assert!(both.len() > 4, "{both:?}");
    assert!(
        both.iter().all(|n| far_off[n].abs_diff(2 * near_by[n]) <= 2 + near_by[n] / 10_000),
        "{near_by:?} {far_off:?}"
    );
    let thin = with(&[(7_900, Change::Bandwidth { of: Scope::All, factor_ppm: 250_000 })]);
    // Straight from the proposer, serialisation is bytes over a quarter of the links' rates.
    let mut direct = 0;
    for at in thin.node_blocks.iter().filter(|n| n.hops == 1 && n.arrived_ns.is_some()) {
        let block = &thin.blocks[at.block as usize];
        if block.slot < 4 {
            continue;
        }
        let line = |node: u32| &thin.model.nodes.hardware[thin.nodes[node as usize].class as usize].0;
        let exact = |bps: u64| (block.size_bytes * 8 * 1_000_000_000).div_ceil(bps / 4);
        assert_eq!(at.to_verified.get(Part::SerialisationUp), exact(line(block.proposer).up_bps));
        // The downlink is the faster one: it adds nothing.
        assert_eq!(at.to_verified.get(Part::SerialisationDown), 0);
        direct += 1;
    }
    assert!(direct > 20, "{direct}");
    let serial = with(&[(7_900, Change::Algorithm(Algorithm::Serial))]);
    assert!(executed(&serial) > 1.2 * executed(&plain));
    let single = with(&[(7_900, Change::Cores { cores: 1 })]);
    assert!(executed(&single) > 1.2 * executed(&plain));
    let small = with(&[(7_900, Change::GasLimit { gas: 2_000_000 })]);
    for block in &small.blocks {
        let limit = if block.slot < 4 { 30_000_000 } else { 2_000_000 };
        assert_eq!(block.gas_limit, limit, "slot {}", block.slot);
        assert!(block.gas_used <= limit);
    }
    let sent = |record: &RunRecord, from_ms: u64, to_ms: u64| {
        let inside = |t: &&TransactionRecord| (from_ms * MS..to_ms * MS).contains(&t.submitted_ns);
        record.transactions.iter().filter(inside).count() as f64
    };
    let busy = with(&[(5_037, Change::Load { factor_ppm: 3_000_000 })]);
    assert_eq!(sent(&busy, 0, 5_037), sent(&plain, 0, 5_037));
    near(sent(&busy, 5_037, 13_000), 3.0 * sent(&plain, 5_037, 13_000));
}

#[test]
fn undoing_all_rate_and_latency_changes_leaves_the_later_blocks_as_they_were_in_an_idle_network() {
    // A payload every 3 s over a quiet network: a change that is reverted between two of them has no effect.
    let plain = run(broadcast(100, 8, 100_000));
    let mut model = broadcast(100, 8, 100_000);
    let at = |at_ms: u64, change| Intervention { at_ns: at_ms * MS, change };
    model.interventions = vec![
        at(3_050, Change::Bandwidth { of: Scope::All, factor_ppm: 700_000 }),
        at(3_080, Change::Latency { factor_ppm: 1_700_000 }),
        at(5_800, Change::Bandwidth { of: Scope::All, factor_ppm: 1_000_000 }),
        at(5_900, Change::Latency { factor_ppm: 1_000_000 }),
    ];
    let changed = run(model);
    let times = |record: &RunRecord, block: u32| {
        let of_block = record.node_blocks.iter().filter(move |n| n.block == block);
        of_block.map(|n| (n.arrived_ns, n.to_verified)).collect::<Vec<_>>()
    };
    assert_ne!(times(&changed, 0), times(&plain, 0));
    for block in 1..plain.blocks.len() as u32 {
        assert_eq!(times(&changed, block), times(&plain, block), "payload {block}");
    }
}

#[test]
fn lists_and_changes_that_make_no_sense_are_refused() {
    let sound = small_model(40);
    let mut simulation = Simulation::of(sound.clone()).unwrap();
    let refused = |simulation: &mut Simulation, change: Change| match simulation.apply(change.clone()) {
        Err(ApplyError::Change(error)) => error.to_string(),
        other => panic!("{change:?}: {other:?}"),
    };
    let nowhere = Scope::Region(99);
    assert!(refused(&mut simulation, Change::Kill { of: nowhere }).contains("no region 99"));
    assert!(refused(&mut simulation, Change::Restore { of: Scope::Node(40) }).contains("no node 40"));
    let zero = Change::Bandwidth { of: Scope::All, factor_ppm: 0 };
    assert!(refused(&mut simulation, zero).contains("too little"));
    let thin = Change::Bandwidth { of: Scope::All, factor_ppm: 1_000 };
    let mut narrow = sound.clone();
    narrow.network.bandwidth_scale_ppm = 1_000;
    let mut narrow = Simulation::of(narrow).unwrap();
    assert!(refused(&mut narrow, thin).contains("allowed: 1 kbit/s"));
    assert!(refused(&mut simulation, Change::Cores { cores: 0 }).contains("1 core to 1,024 cores"));
    assert!(refused(&mut simulation, Change::GasLimit { gas: 1 }).contains("1 gas is too little"));
    assert!(refused(&mut simulation, Change::Load { factor_ppm: u64::MAX }).contains("too much"));
    let mut listed = sound.clone();
    listed.interventions = vec![Intervention { at_ns: 1, change: Change::Kill { of: nowhere } }];
    assert!(Simulation::of(listed).err().unwrap().to_string().contains("no region 99"));

    // The past stays as it was; the future can be rewritten.
    let start = simulation.checkpoint();
    simulation.run_until(SimTime::from_millis(3_000), u64::MAX).unwrap();
    let first = simulation.apply(Change::Cores { cores: 2 }).unwrap();
    assert_eq!(first.at_ns, 3_000 * MS);
    simulation.run_until(SimTime::from_millis(5_000), u64::MAX).unwrap();
    let late = Intervention { at_ns: 4_000 * MS, change: Change::Cores { cores: 1 } };
    let error = simulation.set_interventions(vec![first.clone(), late.clone()]).unwrap_err();
    assert_eq!(error, ApplyError::Late { at_ns: 4_000 * MS, now_ns: 5_000 * MS });
    assert_eq!(simulation.set_interventions(vec![]).unwrap_err(), ApplyError::Past { at_ns: 3_000 * MS });
    assert_eq!(simulation.interventions(), std::slice::from_ref(&first));
    let coming = Intervention { at_ns: 6_000 * MS, change: Change::Cores { cores: 1 } };
    simulation.set_interventions(vec![coming.clone(), first.clone()]).unwrap();
    assert_eq!(simulation.interventions(), [first.clone(), coming.clone()]);
    simulation.run().unwrap();
    assert_eq!(simulation.apply(Change::Cores { cores: 1 }).unwrap_err(), ApplyError::Over);
    let digest = simulation.digest();
    // Undo and redo: back to the start, another future, then the same one again.
    simulation.restore(&start);
    assert_eq!(simulation.interventions(), []);
    simulation.run().unwrap();
    assert_ne!(simulation.digest(), digest);
    simulation.restore(&start);
    simulation.set_interventions(vec![first, coming]).unwrap();
    simulation.run().unwrap();
    assert_eq!(simulation.digest(), digest);
}

#[test]
fn changes_of_single_nodes_add_up_to_the_change_of_all() {
    let changes = [
        Change::ExecutionSpeed { factor_ppm: 20_000 },
        Change::Algorithm(Algorithm::BlockStm),
        Change::Cores { cores: 2 },
    ];
    let with = |scopes: &[Scope]| {
        let mut model = small_model(20);
        model.chains[0].execution.speed_ppm = 10_000;
        let slot_ns = model.chains[0].consensus.interval_ns();
        // They meet blocks that some nodes have executed, some are executing, and some still wait for.
        for (at_ns, change) in (2..).map(|slot| slot * slot_ns + slot_ns / 8).zip(changes.iter().rev()) {
            let only = |of: &Scope| Change::Only { of: *of, change: Box::new(change.clone()) };
            model.interventions.extend(scopes.iter().map(|of| Intervention { at_ns, change: only(of) }));
        }
        let record = run(model);
        record
            .node_blocks
            .iter()
            .map(|row| (row.verified_ns, row.late_ns, row.executing_ns))
            .collect::<Vec<_>>()
    };
    let of_all = with(&[Scope::All]);
    assert_eq!(with(&(0..20).map(Scope::Node).collect::<Vec<_>>()), of_all);
    assert_ne!(with(&[]), of_all);
}

#[test]
fn a_long_list_draws_a_bounded_number_of_warnings() {
    let warnings = |entries: usize| {
        let list = r#"(at: "1 s", change: Kill(Node(0))),"#.repeat(entries);
        let text = format!(r#"(version: 2, base: "ideal-ethereum", interventions: [{list}])"#);
        let scenario = Scenario::parse(&text, Path::new(""), &Library::default(), &Changes::default());
        scenario.expect("it is valid").warnings.len()
    };
    assert_eq!((warnings(50) - warnings(40), warnings(400)), (10, warnings(200)));
}

#[test]
fn long_lists_are_summed_up_and_an_inserted_intervention_is_one_difference() {
    let text = |inserted: &str| {
        let idle = (1..=150).map(|at| format!(r#"(at: "{} ms", change: Restore(Node(1))),"#, 1_000 + at));
        format!(
            r#"(version: 2, base: "ideal-ethereum", nodes: (count: 30), run: (blocks: 2, warm_up: 0),
              interventions: [{inserted} {} (at: "900 s", change: Kill(Node(2)))])"#,
            idle.collect::<String>()
        )
    };
    let (path, library) = (std::path::Path::new("long.ron"), sim_core::Library::default());
    let [plain, longer] = ["", r#"(at: "1 s", change: Latency(2)),"#].map(|inserted| {
        sim_core::Scenario::parse(&text(inserted), path, &library, &Default::default())
            .expect("a scenario")
            .base
    });
    assert_eq!(sim_scenario::describe::differences(&plain, &longer).len(), 1);
    let labels = sim_scenario::describe::describe(&plain).into_iter().map(|(label, _)| label);
    assert_eq!(labels.filter(|label| label.starts_with("at ") || label.starts_with("until ")).count(), 21);
}
