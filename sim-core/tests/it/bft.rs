//! Rotating-leader BFT: its times in closed form, and the released `rules` under silence, partitions and random delays. The engine's
//! own rules meet the same network in `bft/replica/tests.rs`.

use crate::common;

use common::draw;
use common::uniform::run_text;
use sim_core::chain::tree::BlockIx;
use sim_core::consensus::protocols::bft::rules::{Ballot, Complaint, Proposal, Replica, Step, Turn};
use sim_core::kernel::ids::NodeId;
use sim_core::observe::record::RunRecord;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum delay of a message, in steps of the test's clock.
const DELAY: u64 = 20;
const TIMEOUT: u64 = 6 * DELAY;
const UNTIL: u64 = 400 * DELAY;

#[derive(Clone, Copy, Debug)]
enum Event {
    Timeout(u32),
    Proposal(Proposal),
    Vote(Ballot),
    Complaint(Complaint, usize),
}

/// A few replicas on a network that delays messages arbitrarily, and drops them arbitrarily until it heals.
struct Few {
    replicas: Vec<Replica>,
    silent: usize,
    heals: u64,
    random: Box<dyn Fn(u64) -> u64>,
    events: BTreeMap<(u64, u64), (usize, Event)>,
    count: u64,
    /// By block: how it was first proposed, and its parent.
    blocks: Vec<(Proposal, usize)>,
    known: Vec<BTreeSet<usize>>,
    finals: Vec<usize>,
}

impl Few {
    fn run(seed: u64, recovers: bool) -> Self {
        let random = draw(seed);
        let nodes = 4 + (random(0) % 4) as usize;
        let genesis = Proposal { ballot: Ballot::GENESIS, justify: Ballot::GENESIS, excuse: None };
        let mut few = Self {
            replicas: vec![Replica::new(recovers); nodes],
            silent: (random(1) as usize) % ((nodes - 1) / 3 + 1),
            heals: random(2) % (60 * DELAY),
            random: Box::new(random),
            events: BTreeMap::new(),
            count: 10,
            blocks: vec![(genesis, 0)],
            known: vec![BTreeSet::from([0]); nodes],
            finals: vec![0; nodes],
        };
        for node in few.silent..nodes {
            let mut steps = Vec::new();
            few.replicas[node].start(&mut steps);
            few.act(0, node, steps);
        }
        while let Some(((now, _), (node, event))) = few.events.pop_first() {
            if now > UNTIL {
                break;
            }
            few.handle(now, node, event);
        }
        few
    }

    fn leader(&self, view: u32) -> usize {
        ((self.random)(1 << 40 | u64::from(view)) % self.replicas.len() as u64) as usize
    }

    fn draw(&mut self) -> u64 {
        self.count += 1;
        (self.random)(self.count)
    }

    /// Before it heals, there are two halves, or one node after the other is all but cut off.
    fn is_cut(&mut self, now: u64, from: usize, to: usize) -> bool {
        if (self.random)(3).is_multiple_of(2) {
            return from % 2 != to % 2;
        }
        let alone = ((self.random)((1 << 41) | (now / (2 * DELAY))) % self.replicas.len() as u64) as usize;
        let often = if from == alone || to == alone { 3 } else { 0 };
        self.draw() % 4 < often
    }

    /// Proposals that are lost are fetched later.
    fn send(&mut self, now: u64, (from, to): (usize, usize), event: Event) {
        if to < self.silent {
            return;
        }
        if from != to && now < self.heals && self.is_cut(now, from, to) {
            return;
        }
        let delay = if from == to { 0 } else { 1 + self.draw() % DELAY };
        self.count += 1;
        self.events.insert((now + delay, self.count), (to, event));
    }

    fn act(&mut self, now: u64, node: usize, steps: Vec<Step>) {
        for step in steps {
            match step {
                Step::Wait(view) => {
                    self.count += 1;
                    self.events.insert((now + TIMEOUT, self.count), (node, Event::Timeout(view)));
                }
                Step::Vote(ballot) => {
                    self.send(now, (node, self.leader(ballot.view + 1)), Event::Vote(ballot));
                }
                Step::Complain(complaint) => {
                    for to in 0..self.replicas.len() {
                        self.send(now, (node, to), Event::Complaint(complaint, node));
                    }
                }
                Step::Lead(turn) if self.leader(turn.view) == node => self.lead(now, node, turn),
                Step::Lead(_) => {}
            }
        }
    }

    fn lead(&mut self, now: u64, node: usize, Turn { view, justify, excuse, again }: Turn) {
        let on = again.map_or(justify.block, |last| last.block).index();
        let proposal = match again {
            // A replica that lacks the block stays silent.
            _ if !self.known[node].contains(&on) => return,
            Some(last) => {
                let justify = self.blocks[on].0.justify;
                Proposal { ballot: Ballot { view, ..last }, justify, excuse }
            }
            None => {
                let block = BlockIx(self.blocks.len() as u32);
                let proposal =
                    Proposal { ballot: Ballot { view, block, after: justify.view }, justify, excuse };
                self.blocks.push((proposal, on));
                proposal
            }
        };
        for to in 0..self.replicas.len() {
            self.send(now, (node, to), Event::Proposal(proposal));
        }
    }

    fn handle(&mut self, now: u64, node: usize, event: Event) {
        let total = self.replicas.len() as u64;
        let mut steps = Vec::new();
        match event {
            Event::Timeout(view) => self.replicas[node].on_timeout(view, &mut steps),
            Event::Vote(ballot) => self.replicas[node].on_vote(ballot, 1, total, &mut steps),
            Event::Complaint(complaint, from) => {
                self.replicas[node].on_complaint(NodeId(from as u32), complaint, 1, total, &mut steps);
            }
            Event::Proposal(proposal) => {
                // It now gets what it missed, oldest first.
                let mut missed = vec![proposal.ballot.block.index()];
                while !self.known[node].contains(&self.blocks[missed[missed.len() - 1]].1) {
                    missed.push(self.blocks[missed[missed.len() - 1]].1);
                }
                while let Some(block) = missed.pop() {
                    let first = self.blocks[block].0;
                    if self.known[node].insert(block) {
                        self.learn(node, first.justify);
                        self.replicas[node].on_proposal(&first, &mut steps);
                    }
                }
                self.replicas[node].on_proposal(&proposal, &mut steps);
            }
        }
        self.act(now, node, steps);
    }

    fn learn(&mut self, node: usize, certified: Ballot) {
        if certified.after + 1 == certified.view {
            let sealed = self.blocks[certified.block.index()].1;
            if !self.is_on(sealed, self.finals[node]) {
                assert!(self.is_on(self.finals[node], sealed), "node {node} went back on what was final");
                self.finals[node] = sealed;
            }
        }
    }

    /// `block` is `tip`, or below it.
    fn is_on(&self, block: usize, mut tip: usize) -> bool {
        while tip > block {
            tip = self.blocks[tip].1;
        }
        tip == block
    }

    fn agree(&self, a: usize, b: usize) -> bool {
        self.is_on(a, b) || self.is_on(b, a)
    }
}

#[test]
fn under_the_released_rules_nobody_disagrees_and_everybody_goes_on() {
    for seed in 0..crate::common::sample(300, 3_000) {
        for recovers in [false, true] {
            let few = Few::run(seed, recovers);
            let heard = || few.finals[few.silent..].iter().copied();
            for (a, b) in heard().zip(heard().skip(1)) {
                assert!(few.agree(a, b), "seed {seed}: {a} and {b} are both final");
            }
            let least = heard().min().expect("somebody speaks");
            assert!(least > 0, "seed {seed}, {recovers}: nothing became final after the network had healed");
        }
    }
}

fn uniform(slot: &str, more: &str) -> RunRecord {
    run_text(
        &format!(
            "(version: 1, host: None, seed: 2, run: (blocks: 20, warm_up: 2), nodes: (count: 13, regions: \"even\", stake: Equal, hardware: \
         {{ \"fast\": (up: \"1000 Gbit/s\", down: \"1000 Gbit/s\", cores: 8) }}), network: (latency: \"uniform-100ms\", \
         jitter: Off, links: Fifo, connections: (), topology: FullMesh, gossip: Flood, forward: AfterHeaderCheck(check: \
         \"0 ms\")), chain: (slot: \"{slot}\"), consensus: Bft(), workload: Empty{more})"
        ),
        &[],
    )
}

#[test]
fn a_block_takes_two_message_delays_and_is_final_after_five() {
    for (slot, between) in [("50 ms", 200), ("300 ms", 300)] {
        let record = uniform(slot, "");
        let starts: Vec<u64> = record.blocks.iter().map(|b| b.slot_start_ns / 1_000_000).collect();
        let measured: Vec<u64> = starts.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let usual = measured.iter().filter(|ms| **ms == between).count();
        assert!(usual * 10 >= measured.len() * 9, "{slot}: {measured:?}");
        let finals: Vec<u64> =
            record.blocks.iter().filter_map(|b| Some(b.final_quantiles_ns[0]? / 1_000_000)).collect();
        let usual = finals.iter().filter(|ms| **ms == 2 * between + 100).count();
        assert!(finals.len() > 10 && usual * 10 >= finals.len() * 8, "{slot}: {finals:?}");
        // Half of the nodes know one block earlier that it was agreed on.
        let certified = record.blocks.iter().filter_map(|b| Some(b.certified_quantiles_ns[0]? / 1_000_000));
        let usual = certified.filter(|ms| *ms == between + 100).count();
        assert!(usual * 10 >= finals.len() * 8, "{slot}: {usual} of {}", finals.len());
        assert!(record.blocks.iter().all(|b| b.canonical || b.undecided && !b.measured));
    }
}

#[test]
fn a_failed_leader_costs_two_timeouts_and_no_block() {
    let record = uniform("300 ms", ", interventions: [(at: \"1 s\", change: Kill(Node(3)))]");
    let gaps: Vec<u64> =
        record.blocks.windows(2).map(|b| (b[1].slot_start_ns - b[0].slot_start_ns) / 1_000_000).collect();
    let long: Vec<u64> = gaps.iter().copied().filter(|ms| *ms > 700).collect();
    assert!(!long.is_empty(), "its turn never came: {gaps:?}");
    // Twice 1.2 s and the delay of the skip votes: for the votes that it should have collected, and for its own view.
    assert!(long.iter().all(|ms| (2_600..3_300).contains(ms)), "{gaps:?}");
    let lost: Vec<u32> = record
        .blocks
        .iter()
        .filter(|b| !b.canonical && (b.measured || !b.undecided))
        .map(|b| b.slot)
        .collect();
    assert!(lost.is_empty(), "lost: {lost:?}");
}

#[test]
fn the_parts_of_the_time_to_finality_add_up() {
    let record = run_text(
        "(version: 1, seed: 3, run: (blocks: 12, warm_up: 2), nodes: (count: 40), chain: (slot: \"1 s\"), consensus: Bft(), \
         execution: (pipeline: Deferred(blocks: 3)), workload: Users(rate: \"50 tx/s\", accounts: 200))",
        &[],
    );
    let mut finals = 0;
    for row in &record.node_blocks {
        if let (Some(parts), Some(last)) = (row.to_final, row.final_ns) {
            assert_eq!(parts.total_ns(), last - record.blocks[row.block as usize].slot_start_ns, "{row:?}");
            finals += 1;
        }
    }
    assert!(finals > 200, "{finals}");
    assert!(record.transactions.iter().filter(|t| t.final_ns.is_some()).count() > 200);
}

#[test]
fn it_passes_the_conformance_suite_of_extensions() {
    for choice in [r#"Bft(timeout: "1 s", recovers: true)"#, r#"Bft(timeout: "1 s", recovers: false)"#] {
        sim_core::extension::conformance::check_consensus(choice)
            .unwrap_or_else(|violation| panic!("{violation}"));
    }
}
