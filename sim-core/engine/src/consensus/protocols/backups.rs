//! `Voting` with backups: validators extend the heaviest chain in turn, and votes only make it final, as in BNB Smart Chain's Parlia.
//!
//! **Captures.** A slot is a height. Its leader proposes `chain.slot` after the parent. The others follow in an order that is drawn for
//! each turn: the first after the backups' delay, and each further one half of that later. A validator that has signed a whole turn's
//! blocks within the last `quorum` of a rotation has to pause. If that is the leader, the first backup does not wait. A block in turn
//! weighs twice as much as a backup's. Nodes follow the heaviest chain from their highest justified block, and vote once per height for
//! their head, with that block as the source. A quorum justifies a block, and finalises its votes' source if all between is justified.
//!
//! **Leaves out.** Attestations in headers: a node counts only the votes that reach it (BEP-648), and the quorum that a peer announces
//! when its chain has stopped. Slashing, and changes of the validator set.
//! A backup builds its own block, and is assumed to know users' transactions after 500 ms.
//! Rollups offer their batches only to the leader whose turn it is. A validator that fails while it builds does not try that height again.
//! If a leader and its backup both propose, the table `slots` describes the later block.
//!
//! **Parameters.** [`VotingRules`]. **Source.** bnb-chain/bsc: `backOffTime` in `consensus/parlia/parlia.go`, and `SignRecently` in
//! `snapshot.go`; BEP-126. **Checked against** closed forms in `tests/it/leaders.rs`.

use super::bft::{At, VoteCores};
use crate::chain::tree::BlockIx;
use crate::consensus::chain::{Chain, ChainOutlook};
use crate::consensus::ledger::GENESIS;
use crate::consensus::votes::Vote;
use crate::consensus::{Consensus, Host, RunError};
use crate::execution::host::{Timer, ViewTimer};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use sim_model::consensus::params::BftPlan;
use sim_model::consensus::voting_rules::VotingRules;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::net::message::MessageKind;
use std::cmp::Reverse;

/// The kind of [`Schedule::choice`](crate::chain::schedule::Schedule::choice) that orders the backups.
const ORDER: u64 = 200;
/// Votes for blocks this far below a node's head no longer count, even if nothing has become final.
const SLOTS_KEPT: u32 = 256;

/// A vote with the slot of its source, or the announcement of a waiting node's head.
#[derive(Clone, Copy)]
struct Envelope {
    from: NodeId,
    block: BlockIx,
    source: Option<u32>,
    /// In an announcement: the sender's highest justified block, and the source of its quorum.
    certificate: Option<(BlockIx, u32)>,
}

#[derive(Clone)]
struct Node {
    /// The slot of its head, and that at its last timeout.
    slot: u32,
    slot_before: u32,
    /// When it took that head, ns.
    followed_ns: u64,
    justified: BlockIx,
    voted: u32,
    signed: SortedSet<u32>,
    /// By slot and block: the stake of the votes by their source.
    votes: SortedMap<(u32, BlockIx), SortedMap<u32, u64>>,
    cores: VoteCores,
}

/// One chain's instance of the protocol.
#[derive(Clone)]
pub struct Backups {
    plan: BftPlan,
    rules: VotingRules,
    delay_ns: u64,
    quorum: u64,
    validators: Vec<NodeId>,
    nodes: Vec<Node>,
    /// By block: the weight of the chain up to it.
    weights: Vec<u64>,
    /// For the parent that was last asked about: the nodes that may propose, and their delays, ns.
    delays_ns: Option<(BlockIx, SortedMap<NodeId, u64>)>,
    envelopes: Vec<Envelope>,
}

impl Backups {
    pub(crate) fn new(plan: BftPlan, rules: VotingRules, delay_ns: u64) -> Self {
        let (validators, nodes, envelopes) = Default::default();
        Self {
            plan,
            rules,
            delay_ns,
            quorum: 0,
            validators,
            nodes,
            weights: vec![0],
            delays_ns: None,
            envelopes,
        }
    }

    fn delays_after(&self, chain: &Chain, parent: BlockIx) -> SortedMap<NodeId, u64> {
        let (slot, window) = (chain.ledger.id(parent).slot + 1, self.rules.window);
        let turns = self.rules.quorums(self.validators.len() as u64).certify as usize;
        let mut signed = vec![0; self.nodes.len()];
        for ix in
            chain.ledger.tree.ancestors(parent).take(turns * window as usize - 1).filter(|ix| *ix != GENESIS)
        {
            signed[chain.ledger.id(ix).proposer as usize] += 1;
        }
        let mut order: Vec<NodeId> =
            self.validators.iter().copied().filter(|node| signed[node.index()] < window).collect();
        let leader = chain.schedule.proposer(slot);
        order.cold_sort_by_key(|node| {
            (*node != leader, chain.schedule.choice(ORDER, slot.div_ceil(window), node.0))
        });
        order
            .into_iter()
            .zip(std::iter::once(0).chain((2..).map(|halves| self.delay_ns * halves / 2)))
            .collect()
    }

    /// When a node chooses the contents of a block on its head, and when that is due, ns; `None` if it cannot propose one.
    fn times_ns<D>(&mut self, at: &mut At<'_, '_, D>) -> Option<[u64; 2]> {
        let (head, state) = (at.chain.head(at.node), &self.nodes[at.node.index()]);
        let slot = Some(state.slot + 1)
            .filter(|slot| !state.signed.contains(slot) && at.chain.is_ready(head, at.node))?;
        if self.delays_ns.as_ref().is_none_or(|(parent, _)| *parent != head) {
            self.delays_ns = Some((head, self.delays_after(at.chain, head)));
        }
        let is_leader = at.chain.schedule.proposer(slot) == at.node;
        // A leader that misses its slot comes after all backups, because nobody else may be left.
        let missed_ns =
            if is_leader && at.chain.misses(slot) { self.delay_ns * self.validators.len() as u64 } else { 0 };
        let delay_ns = self.delays_ns.as_ref()?.1.get(&at.node)? + missed_ns;
        let due_ns = at.chain.ledger.slot_start(head).0 + self.plan.pace_ns + delay_ns;
        if is_leader && delay_ns == 0 {
            let lead_ns = ChainOutlook(at.chain).lead_ns(at.host.fabric, at.node, slot, head);
            return Some([due_ns.saturating_sub(lead_ns), due_ns]);
        }
        // A node that catches up does not mistake every old block for an outage.
        Some([if state.followed_ns > due_ns { state.followed_ns + delay_ns } else { due_ns }; 2])
    }

    fn wake<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>) {
        if let Some([start_ns, _]) = self.times_ns(at) {
            let head = at.chain.head(at.node);
            at.timer(start_ns.saturating_sub(at.now.time.0), ViewTimer::Turn, head.0);
        }
    }

    fn propose<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, parent: BlockIx) -> Result<(), RunError> {
        let (node, now_ns) = (at.node, at.now.time.0);
        if at.chain.head(node) != parent || !at.chain.will_propose(parent, node) {
            return Ok(());
        }
        let slot = self.nodes[node.index()].slot + 1;
        match self
            .times_ns(at)
            .filter(|_| !at.chain.core.nodes.is_behind(&at.chain.ledger, node, at.now.time, slot))
        {
            None => {}
            Some([start_ns, _]) if start_ns > now_ns => self.wake(at),
            Some([_, due_ns]) => {
                self.nodes[node.index()].signed.insert(slot);
                at.chain.propose(at.host, at.now, node, slot, due_ns.max(now_ns), parent)?;
                self.weights.push(
                    self.weights[parent.index()] + 1 + u64::from(at.chain.schedule.proposer(slot) == node),
                );
            }
        }
        Ok(())
    }

    /// Of two heads, the greater one wins.
    fn rank(&self, chain: &Chain, ix: BlockIx) -> impl Ord + use<> {
        (
            self.weights[ix.index()],
            Reverse((chain.ledger.id(ix).slot, chain.ledger.slot_start(ix), chain.ledger.id(ix).proposer)),
        )
    }

    /// A node makes a block its head, and votes for it.
    fn follow<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, head: BlockIx) {
        let (node, slot, state) = (at.node, at.chain.ledger.id(head).slot, &mut self.nodes[at.node.index()]);
        at.chain.follow(node, head);
        (state.slot, state.followed_ns) = (slot, at.now.time.0);
        let oldest = slot.saturating_sub(SLOTS_KEPT).max(at.chain.ledger.id(at.chain.root(node)).slot + 1);
        while state.votes.first_key_value().is_some_and(|((slot, _), _)| *slot < oldest) {
            state.votes.pop_first();
        }
        if slot > state.voted && slot.is_multiple_of(self.rules.every) && at.chain.will_vote(node) {
            state.voted = slot;
            let late_ns = at.chain.behaviour(node).vote_delay_ns;
            for block in
                at.chain.ledger.tree.ancestors(head).take(self.rules.every as usize).collect::<Vec<_>>()
            {
                let (slot, cast_ns) = (at.chain.ledger.id(block).slot, at.now.time.0 + late_ns);
                at.chain.note_vote(Vote { voter: node, slot, block, is_full: false, cast_ns, message: None });
            }
            let source = at.chain.ledger.id(state.justified).slot.min(slot - self.rules.every);
            at.timer(late_ns, ViewTimer::Late, self.envelopes.len() as u32);
            self.envelopes.push(Envelope {
                from: node,
                block: head,
                source: Some(source),
                certificate: None,
            });
        }
        self.wake(at);
    }

    /// Sends a message to the nodes at these offsets from the sender.
    fn send<D>(&self, at: &mut At<'_, '_, D>, number: u32, offsets: std::ops::Range<u32>, round: u64) {
        for to in offsets.map(|offset| NodeId((at.node.0 + offset) % self.nodes.len() as u32)) {
            at.host.fabric.send_direct(
                at.now,
                at.node,
                to,
                MessageKind::Vote,
                self.plan.vote_bytes,
                at.chain.chain,
                number,
                round,
            );
        }
    }

    fn receive<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, number: u32) {
        let Envelope { from, block, source, certificate } = self.envelopes[number as usize];
        if let Some((justified, of_quorum)) = certificate
            && self.source(at.chain, at.node, justified).is_none()
        {
            let key = (at.chain.ledger.id(justified).slot, justified);
            self.nodes[at.node.index()].votes.entry(key).or_default().insert(of_quorum, self.quorum);
            self.count(at, justified);
        }
        let Some(source) = source else { return at.chain.fetch(at.host, at.now, at.node, from, block) };
        let tally =
            self.nodes[at.node.index()].votes.entry((at.chain.ledger.id(block).slot, block)).or_default();
        *tally.entry(source).or_default() += at.chain.schedule.stake(from);
        self.count(at, block);
    }

    /// If a node knows a quorum for a block: the highest slot that all votes of some quorum have as their source, or exceed.
    fn source(&self, chain: &Chain, node: NodeId, ix: BlockIx) -> Option<u32> {
        let (mut sum, tally) = (0, self.nodes[node.index()].votes.get(&(chain.ledger.id(ix).slot, ix))?);
        tally.iter().rev().find_map(|(source, stake)| {
            sum += stake;
            (sum >= self.quorum).then_some(*source)
        })
    }

    /// Justifies a block if a node has it and a quorum for it, and finalises what follows from that.
    fn count<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, block: BlockIx) {
        let (node, every, root) = (at.node, self.rules.every, at.chain.root(at.node));
        let Some(source) = self.source(at.chain, node, block) else { return };
        if !at.chain.ledger.is_accepted(block, node) || !at.chain.ledger.tree.is_ancestor(root, block) {
            return;
        }
        for ix in at.chain.ledger.tree.ancestors(block).take(every as usize).collect::<Vec<_>>() {
            at.chain.certify(node, ix, at.now);
        }
        let (ledger, last) = (&at.chain.ledger, source.saturating_sub((self.rules.rounds - 2) * every));
        let is_higher = ledger.id(block).slot > ledger.id(self.nodes[node.index()].justified).slot;
        let mut between =
            ledger.tree.ancestors(block).step_by(every as usize).take_while(|ix| ledger.id(*ix).slot > last);
        let finalises =
            last > ledger.id(root).slot && between.all(|ix| self.source(at.chain, node, ix).is_some());
        drop(between);
        if finalises {
            at.chain.finalise(node, ledger.tree.ancestor_at_slot(block, last), at.now, 0, block);
        }
        if is_higher {
            self.nodes[node.index()].justified = block;
            let (head, ledger) = (at.chain.head(node), &at.chain.ledger);
            if !ledger.tree.is_ancestor(block, head) {
                let above = ledger
                    .handles()
                    .skip(block.index())
                    .filter(|ix| ledger.is_accepted(*ix, node) && ledger.tree.is_ancestor(block, *ix));
                let head = above.max_by_key(|ix| self.rank(at.chain, *ix)).unwrap_or(block);
                self.follow(at, head);
            }
        }
    }

    /// A node whose head has not moved announces it to a peer, so that branches that have both stopped can merge. It adds the
    /// quorum that binds it to its branch, because the peer may have lost some of these votes.
    fn on_timeout<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, count: u32) {
        let (others, state) = (self.nodes.len() as u32 - 1, &mut self.nodes[at.node.index()]);
        if std::mem::replace(&mut state.slot_before, state.slot) == state.slot && others > 0 {
            let offset = 1 + count % others;
            self.send(at, self.envelopes.len() as u32, offset..offset + 1, 1 << 32 | u64::from(count));
            let (block, justified) = (at.chain.head(at.node), self.nodes[at.node.index()].justified);
            let certificate = self.source(at.chain, at.node, justified).map(|source| (justified, source));
            self.envelopes.push(Envelope { from: at.node, block, source: None, certificate });
            // The chain goes on without finality, so execution cannot wait for that.
            at.chain.core.execution.demand(&at.chain.ledger, block, at.node);
            self.wake(at);
        }
        at.timer(self.plan.timeout_ns, ViewTimer::Timeout, count + 1);
    }
}

impl Consensus for Backups {
    fn start<D: Dissemination>(&mut self, chain: &mut Chain, host: &mut Host<'_, D>) {
        let (signed, votes, cores) = Default::default();
        let fresh = Node {
            slot: 0,
            slot_before: 0,
            followed_ns: 0,
            justified: GENESIS,
            voted: 0,
            signed,
            votes,
            cores,
        };
        self.nodes = vec![fresh; chain.core.nodes.count()];
        (self.validators, self.quorum) =
            (chain.voters().collect(), self.rules.needed_stake(chain.schedule.total_stake()));
        for node in chain.core.nodes.ids() {
            let at = &mut At { chain, host, now: Moment::default(), node };
            at.timer(self.plan.timeout_ns, ViewTimer::Timeout, 0);
            self.wake(at);
        }
    }

    fn timer<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        code: u8,
        number: u32,
    ) -> Result<(), RunError> {
        let at = &mut At { chain, host, now, node };
        match Timer::decode(code) {
            Timer::View(ViewTimer::Turn) => return self.propose(at, BlockIx(number)),
            Timer::View(ViewTimer::Timeout) => self.on_timeout(at, number),
            Timer::View(ViewTimer::Verified) => self.receive(at, number),
            Timer::View(ViewTimer::Late) => {
                let slot = at.chain.ledger.id(self.envelopes[number as usize].block).slot;
                self.send(at, number, 1..self.nodes.len() as u32, slot.into());
                self.receive(at, number);
            }
            other => unreachable!("backups do not set {other:?}"),
        }
        Ok(())
    }

    fn accepted<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    ) {
        let (head, justified) = (chain.head(node), self.nodes[node.index()].justified);
        let is_better = self.rank(chain, block) > self.rank(chain, head)
            && (chain.ledger.parent(block) == head || chain.ledger.tree.is_ancestor(justified, block));
        let at = &mut At { chain, host, now, node };
        if is_better {
            self.follow(at, block);
        }
        self.count(at, block);
    }

    fn executed<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        _: BlockIx,
    ) {
        if chain.may_lag() {
            self.wake(&mut At { chain, host, now, node });
        }
    }

    fn message<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let at = &mut At { chain, host, now, node };
        match self.rules.verify_ns {
            0 => self.receive(at, number),
            _ => self.nodes[node.index()].cores.verify(at, &self.rules, number),
        }
    }

    fn blocks_to_final(&self) -> u32 {
        3 * (self.rules.window - 1)
    }

    fn slot(&self, node: NodeId) -> Option<u32> {
        self.nodes.get(node.index()).map(|state| state.slot + 1)
    }
}
