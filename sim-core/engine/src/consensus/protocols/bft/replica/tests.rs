//! A few replicas under the default rules, on a network with arbitrary delays, and arbitrary loss until it heals.

use super::*;
use sim_model::kernel::random::{Purpose, draw};
use std::collections::BTreeSet;

/// The longest delay of a message, in ticks.
const DELAY: u64 = 20;
const TIMEOUT: u64 = 6 * DELAY;
const UNTIL: u64 = 200 * DELAY;

#[derive(Clone, Copy)]
enum Event {
    Timeout(u32),
    Proposal(u32),
    Message(usize, BftMessage),
}

/// A block is named by the view in which it was first proposed.
struct Network {
    seed: u64,
    recovers: bool,
    replicas: Vec<Replica>,
    /// This many nodes, from the first on, are down.
    silent: usize,
    heals: u64,
    now: u64,
    events: SortedMap<(u64, u64), (usize, Event)>,
    count: u64,
    links: SortedMap<u32, ProposalLink>,
    /// By node, the blocks that it has and its latest final one.
    known: Vec<BTreeSet<u32>>,
    finals: Vec<u32>,
    /// The blocks of which any node has seen a certificate.
    certified: BTreeSet<u32>,
}

impl Network {
    fn run(seed: u64, recovers: bool) -> Self {
        let random = |purpose| draw(seed, Purpose::GOSSIP, purpose, 0);
        let nodes = 4 + (random(0) % 4) as usize;
        let mut network = Self {
            seed,
            recovers,
            replicas: vec![Replica::new(); nodes],
            silent: random(1) as usize % ((nodes - 1) / 3 + 1),
            heals: random(2) % (60 * DELAY),
            now: 0,
            events: SortedMap::new(),
            count: 0,
            links: SortedMap::new(),
            known: vec![BTreeSet::from([0]); nodes],
            finals: vec![0; nodes],
            certified: BTreeSet::new(),
        };
        (network.silent..nodes).for_each(|node| network.call_replica(node, Replica::start));
        while let Some(((now, _), (node, event))) = network.events.pop_first() {
            if now > 2 * UNTIL || now > UNTIL && network.has_had_three_leaders() {
                break;
            }
            network.now = now;
            match event {
                Event::Timeout(view) => {
                    network.call_replica(node, |replica, cx| replica.on_timeout(cx, view))
                }
                Event::Proposal(view) => network.receive(node, view),
                Event::Message(from, message) => {
                    network.call_replica(node, |replica, cx| {
                        replica.on_message(cx, NodeId(from as u32), 1, message)
                    });
                }
            }
        }
        network
    }

    fn random(&self, purpose: u64, counter: u64) -> u64 {
        draw(self.seed, Purpose::GOSSIP, purpose, counter)
    }

    fn leader(&self, view: u32) -> usize {
        self.random(3, view.into()) as usize % self.replicas.len()
    }

    /// Finality takes three leaders in a row that are up. With seed 1085, the first 35 views have none.
    fn has_had_three_leaders(&self) -> bool {
        let view = self.replicas[self.silent..].iter().map(Replica::view).min().expect("somebody is up");
        (3..view).any(|last| (last - 2..=last).all(|earlier| self.leader(earlier) >= self.silent))
    }

    fn block(&self, view: u32) -> u32 {
        self.links.get(&view).map_or(0, |link| link.origin)
    }

    /// A block and its ancestors, without the genesis.
    fn chain(&self, block: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(Some(block), |block| Some(self.block(self.links.get(block)?.parent)))
            .take_while(|block| *block > 0)
    }

    fn agree(&self, a: u32, b: u32) -> bool {
        a.min(b) == 0 || self.chain(a.max(b)).any(|block| block == a.min(b))
    }

    /// Before it heals, there are two halves, or one node after the other is all but cut off.
    fn is_cut(&self, from: usize, to: usize) -> bool {
        if self.random(4, 0).is_multiple_of(2) {
            return from % 2 != to % 2;
        }
        // A leader must stay away for two timeouts to keep its certificate to itself.
        let (period, lost_of_four) =
            if self.random(8, 0).is_multiple_of(2) { (2 * DELAY, 3) } else { (3 * TIMEOUT, 4) };
        let alone = self.random(5, self.now / period) as usize % self.replicas.len();
        [from, to].contains(&alone) && self.random(6, self.count) % 4 < lost_of_four
    }

    fn schedule(&mut self, delay: u64, node: usize, event: Event) {
        self.events.insert((self.now + delay, self.count), (node, event));
        self.count += 1;
    }

    fn send(&mut self, from: usize, to: usize, event: Event) {
        self.count += 1;
        if from == to {
            self.schedule(0, to, event);
        } else if to >= self.silent && (self.now >= self.heals || !self.is_cut(from, to)) {
            self.schedule(1 + self.random(7, self.count) % DELAY, to, event);
        }
    }

    fn broadcast(&mut self, from: usize, event: Event) {
        (0..self.replicas.len()).for_each(|to| self.send(from, to, event));
    }

    /// A node first fetches the blocks that it has missed, oldest first.
    fn receive(&mut self, node: usize, view: u32) {
        let missed: Vec<u32> =
            self.chain(self.block(view)).take_while(|block| !self.known[node].contains(block)).collect();
        self.known[node].extend(&missed);
        for view in missed.into_iter().rev().filter(|block| *block != view).chain([view]) {
            self.call_replica(node, |replica, cx| replica.on_proposal(cx, view));
        }
    }

    /// Proposes as the engine does.
    fn lead(&mut self, node: usize, turn: ViewProof) {
        let is_over = self.links.contains_key(&turn.view) || self.replicas[node].view() > turn.view;
        if self.leader(turn.view) != node || is_over {
            return;
        }
        let link = match turn.again {
            Some(earlier) => {
                let ProposalLink { parent, origin, .. } = self.links[&earlier];
                ProposalLink { parent, origin, turn: Some(ViewProof { parent, again: None, ..turn }) }
            }
            None => ProposalLink { parent: turn.parent, origin: turn.view, turn: Some(turn) },
        };
        self.links.insert(turn.view, link);
        self.broadcast(node, Event::Proposal(turn.view));
    }

    fn call_replica(&mut self, node: usize, decide: impl FnOnce(&mut Replica, &mut Setting<'_>)) {
        let (rules, mut steps) = (VotingRules::default(), Vec::new());
        let mut replica = std::mem::replace(&mut self.replicas[node], Replica::new());
        let mut setting = Setting {
            rules: &rules,
            quorums: &rules.quorums(self.replicas.len() as u64),
            recovers: self.recovers,
            links: &self.links,
            leads: &|view| self.leader(view) == node,
            steps: &mut steps,
        };
        decide(&mut replica, &mut setting);
        self.replicas[node] = replica;
        for step in steps {
            match step {
                ReplicaAction::Wait(view) => self.schedule(TIMEOUT, node, Event::Timeout(view)),
                ReplicaAction::Vote { is_needed: false, .. } => {}
                ReplicaAction::Vote { view, .. } => {
                    self.send(
                        node,
                        self.leader(view + 1),
                        Event::Message(node, BftMessage::Vote { view, round: 1 }),
                    );
                }
                ReplicaAction::Send(message, to) => {
                    assert_eq!(to, To::All, "the default rules send only votes to a leader");
                    self.broadcast(node, Event::Message(node, message));
                }
                ReplicaAction::Lead { turn, .. } => self.lead(node, turn),
                ReplicaAction::Certified(view) => _ = self.certified.insert(self.block(view)),
                ReplicaAction::Final(view) => {
                    let block = self.block(view);
                    assert!(
                        self.agree(block, self.finals[node]),
                        "seed {}: node {node} changed its mind",
                        self.seed
                    );
                    self.finals[node] = self.finals[node].max(block);
                }
            }
        }
    }

    fn has_lost_a_certified_block(&self) -> bool {
        let last = self.finals.iter().copied().max().unwrap_or(0);
        self.certified.iter().any(|block| !self.agree(*block, last))
    }
}

fn seeds() -> std::ops::Range<u64> {
    0..if std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large") { 3_000 } else { 300 }
}

#[test]
fn nobody_disagrees_and_everybody_goes_on_whatever_the_network_does() {
    for (seed, recovers) in seeds().flat_map(|seed| [(seed, false), (seed, true)]) {
        let network = Network::run(seed, recovers);
        let finals = &network.finals[network.silent..];
        let last = *finals.iter().max().expect("somebody is up");
        assert!(
            finals.iter().all(|block| network.agree(*block, last)),
            "seed {seed}, {recovers}: {finals:?}"
        );
        assert!(finals.iter().all(|block| *block > 0), "seed {seed}, {recovers}: nothing became final");
    }
}

#[test]
fn what_was_certified_is_never_lost_where_leaders_recover_it() {
    // Such a loss is too rare for the small sample.
    let lose =
        |recovers| (0..3_000).filter(move |seed| Network::run(*seed, recovers).has_lost_a_certified_block());
    assert_eq!(lose(true).collect::<Vec<_>>(), [0; 0]);
    assert!(lose(false).next().is_some(), "without recovery some are lost, or this would show nothing");
}
