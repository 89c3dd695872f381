//! Signers and behaviours, on a chain of six equal nodes that is driven through its own methods.

use crate::common;
use crate::net_streams::{MS, plain};
use sim_core::SimTime;
use sim_engine::chain::block::{BlockHeader, BlockId, Body, ProposedBlock};
use sim_engine::chain::schedule::Schedule;
use sim_engine::chain::tree::BlockIx;
use sim_engine::consensus::chain::Chain;
use sim_engine::consensus::chain::payload::Payloads;
use sim_engine::consensus::ledger::Ledger;
use sim_engine::consensus::protocols::Protocol;
use sim_engine::consensus::{Host, PassOn, Tasks};
use sim_engine::execution::pipeline::CpuState;
use sim_engine::gossip::Dissemination;
use sim_engine::gossip::flood::Flood;
use sim_engine::net::fabric::Delivered;
use sim_engine::net::message::class;
use sim_engine::workload::{BlockSource, Pricing};
use sim_model::consensus::behaviour::Behaviour;
use sim_model::consensus::building::BuildersPlan;
use sim_model::consensus::params::{BftPlan, ConsensusPlan, NakamotoPlan, PayloadPlan, SlotsPlan};
use sim_model::execution::params::Pipeline;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;
use sim_model::net::params::LinkDiscipline;
use sim_scenario::data::hardware_class;

const NODES: u32 = 6;
const SLOTS: u32 = 8;
const AT_ONCE: ForwardRule = ForwardRule::AfterHeaderCheck { check_ns: 0 };
const BFT: ConsensusPlan = ConsensusPlan::Bft(BftPlan {
    pace_ns: 2_000 * MS,
    timeout_ns: 3_000 * MS,
    recovers: true,
    vote_bytes: 100,
});

/// Slots of 2 s with one committee.
fn slots() -> ConsensusPlan {
    ConsensusPlan::Slots(SlotsPlan { committees: 1, ..common::chain("main").consensus.clock() })
}

fn nodes() -> impl Iterator<Item = NodeId> {
    (0..NODES).map(NodeId)
}

/// A chain with empty blocks, whose first `count` nodes have `behaviour`.
fn chain(consensus: &ConsensusPlan, forward: ForwardRule, count: usize, behaviour: Behaviour) -> Chain {
    let header = BlockHeader {
        id: BlockId::genesis(0),
        parent: None,
        height: 0,
        slot_start_ns: 0,
        beneficiary: Default::default(),
        gas_limit: 30_000_000,
        gas_used: 0,
        base_fee_wei: 7,
    };
    let ledger =
        Ledger::new(ProposedBlock { header, body: Body::Transactions(Vec::new()), size_bytes: 0 }, NODES);
    let hardware = vec![hardware_class("attester").unwrap(); NODES as usize];
    let pricing = Pricing::new(&common::chain("main").execution, hardware.iter(), &[], &[]).unwrap();
    let (schedule, source) =
        (Schedule::new(1, 0, &[1; NODES as usize], 1), BlockSource::Empty(Box::new(pricing)));
    let mut chain = Chain::new(0, consensus.clock(), forward, schedule, ledger, source, NODES, 1..=SLOTS)
        .with_protocol(Protocol::new(consensus).unwrap());
    nodes().take(count).for_each(|node| chain.set_behaviour(node, behaviour));
    chain
}

/// Floods a full mesh until the last slot has ended, and returns the number of duplicate blocks. Each vote and each aggregate
/// is handed to its receiver `copies` times.
fn run(chain: &mut Chain, copies: usize) -> u32 {
    let fabric = &mut plain(LinkDiscipline::Fifo, &[[1_000; 2]; NODES as usize]);
    let (gossip, cpus) = (&mut Flood::new(fabric), &mut [CpuState::default(); NODES as usize]);
    let host = &mut Host { fabric, gossip, cpus, tasks: &mut Tasks::default() };
    chain.start(host);
    let mut duplicates = 0;
    while let Some(event) = host.fabric.next_event(SimTime::from_secs(2 * u64::from(SLOTS + 1))) {
        let (now, node) = (event.moment(), event.destination());
        match event.class() {
            class::ARRIVE => host.fabric.arrive(event),
            class::TIMER => chain.on_timer(host, &event).unwrap(),
            _ => match host.fabric.deliver(event) {
                Delivered::Direct(index) => {
                    let message = *host.fabric.direct(index);
                    (0..copies).for_each(|_| {
                        chain.on_message(host, now, node, message.kind, message.content, index)
                    });
                }
                Delivered::First(item) => {
                    if chain.on_item(host, now, node, item) == PassOn::Now {
                        host.gossip.forward(host.fabric, now, node, item, event.source);
                    }
                    if host.fabric.item(item).kind == MessageKind::Aggregate {
                        (1..copies).for_each(|_| _ = chain.on_item(host, now, node, item));
                    }
                }
                Delivered::Duplicate(item) => {
                    duplicates += u32::from(host.fabric.item(item).kind == MessageKind::Block)
                }
                Delivered::Control => unreachable!("flooding has no control messages"),
            },
        }
    }
    duplicates
}

fn blocks(chain: &Chain) -> impl Iterator<Item = BlockIx> {
    chain.ledger.handles().skip(1)
}

#[test]
fn each_voter_signs_one_aggregate_per_slot_and_counts_once() {
    for copies in [1, 3] {
        let mut chain = chain(&slots(), AT_ONCE, 1, Behaviour::default().without_votes());
        run(&mut chain, copies);
        // The quorum is 4 of 6, and the fifth vote is published at the deadline.
        let stakes: Vec<u64> = chain.aggregates.iter().map(|aggregate| aggregate.stake).collect();
        assert_eq!(stakes, [4, 1].repeat(SLOTS as usize));
        for (block, first) in blocks(&chain).zip((0..).step_by(2)) {
            let mut signers = [first, first + 1].map(|number| chain.signers(number).unwrap()).concat();
            signers.sort();
            assert_eq!(signers, nodes().skip(1).collect::<Vec<_>>());
            assert!(nodes().all(|node| chain.ledger.view(block, node).votes == 5));
        }
        let latest = [0, 1].map(|voter| chain.latest_message(NodeId(2), NodeId(voter)));
        assert_eq!(latest, [None, Some((SLOTS, chain.ledger.last()))]);
        let duty = [0, 1].map(|node| (chain.duty[node].timely, chain.duty[node].due));
        assert_eq!(duty, [(0, SLOTS.into()), (SLOTS.into(), SLOTS.into())]);
        chain.ledger.get_mut(BlockIx(1)).closed = true;
        assert_eq!([1, 2].map(|number| chain.signers(number).is_some()), [false, true]);
    }
}

#[test]
fn repeated_votes_do_not_make_up_for_silent_voters() {
    for consensus in [slots(), BFT] {
        for (silent, is_final) in [(2, true), (3, false)] {
            let mut chain = chain(&consensus, AT_ONCE, silent, Behaviour::default().without_votes());
            run(&mut chain, 2);
            assert_eq!(chain.root(NodeId(5)) != BlockIx::GENESIS, is_final, "{silent} silent: {consensus:?}");
        }
    }
}

#[test]
fn a_node_without_proposals_leaves_its_slots_empty() {
    let mining =
        ConsensusPlan::Nakamoto(NakamotoPlan { interval_ns: 1_000 * MS, confirmations: 2, uncles: 0 });
    for consensus in [slots(), BFT, mining] {
        let mut chain = chain(&consensus, AT_ONCE, 3, Behaviour::default().without_proposals());
        run(&mut chain, 1);
        let proposed: Vec<u32> = blocks(&chain).map(|block| chain.ledger.id(block).slot).collect();
        let slots = 1..=*proposed.last().expect("a block");
        assert!(proposed.len() < slots.clone().count(), "no slot is empty: {consensus:?}");
        assert_eq!(proposed, slots.filter(|slot| chain.schedule.proposer(*slot).0 >= 3).collect::<Vec<_>>());
    }
}

#[test]
fn a_builder_withholds_its_own_payloads_only() {
    let payload = PayloadPlan {
        reveal_ns: 1_000 * MS,
        due_ns: 1_400 * MS,
        votes_ns: 1_600 * MS,
        committee: 8,
        block_bytes: 1_000,
        access_lists: false,
        withheld_ppm: 0,
    };
    let builders = BuildersPlan {
        share_ppm: 1_000_000,
        count: 2,
        builder: Default::default(),
        private_ppm: 0,
        relays: 0,
        relay: Default::default(),
        cutoff_ns: None,
        is_executed: false,
    };
    let consensus = ConsensusPlan::Slots(SlotsPlan { payload: Some(payload.clone()), ..slots().clock() });
    let mut chain = chain(&consensus, AT_ONCE, 1, Behaviour::default().withholding(1_000_000))
        .with_pipeline(Pipeline::AfterVoting)
        .with_payloads(Some(Payloads::new(payload)))
        .with_builders(Some(&builders), [vec![NodeId(0), NodeId(1)], Vec::new()]);
    run(&mut chain, 1);
    let revealed: Vec<bool> =
        blocks(&chain).map(|block| chain.ledger.is_verified(block, NodeId(5))).collect();
    let is_of_other =
        |block| chain.ledger.get(block).payload.is_some_and(|payload| payload.builder == NodeId(1));
    assert_eq!(revealed, blocks(&chain).map(is_of_other).collect::<Vec<_>>());
    assert!(revealed.contains(&true) && revealed.contains(&false));
}

#[test]
fn nodes_without_forwarding_cause_no_duplicates() {
    for forward in [AT_ONCE, ForwardRule::AfterExecution] {
        for count in [0, 2, NODES] {
            let mut chain =
                chain(&slots(), forward, count as usize, Behaviour::default().without_forwarding());
            let duplicates = run(&mut chain, 1);
            // The proposer sends to all. Each other node that forwards sends to all but the proposer.
            let forwarders =
                |slot| (count..NODES).filter(|node| *node != chain.schedule.proposer(slot).0).count();
            let expected = (1..=SLOTS).map(forwarders).sum::<usize>() as u32 * (NODES - 2);
            assert_eq!(duplicates, expected, "{count} nodes, {forward:?}");
        }
    }
}
