//! `Voting`: leaders rotate, and nodes vote on their blocks by [`VotingRules`].
//!
//! **Captures.** The leader of a view proposes a block on the latest certified one, `chain.slot` after it at the earliest. Nodes that
//! have accepted it vote, and if nothing arrives within the timeout, they vote to skip. `replica` has these rules. This file
//! gives them a network and a clock: who receives a message, the time to verify it, paced votes, and the blocks of a view.
//!
//! **Leaves out.** Nodes that lie or propose twice, and DAGs. A proposal carries the certificates that justify it at no extra size.
//! A block that is proposed again is not sent again: nodes that lack it fetch it. Leaders are not chosen by reputation.
//!
//! **Parameters.** [`BftPlan`], [`VotingRules`]. **Source.** HotStuff (arXiv 1803.05069), Jolteon (arXiv 2106.10362) and MonadBFT
//! (arXiv 2502.20692); the fields of [`VotingRules`] name the sources of the further rules.
//!
//! **Checked against.** Message delays in closed form, and agreement under faults and partitions in thousands of small networks:
//! `replica/tests.rs`, `tests/it/bft.rs` and `tests/it/voting.rs`.

mod replica;

use crate::chain::tree::BlockIx;
use crate::consensus::chain::{Chain, ChainOutlook};
use crate::consensus::ledger::GENESIS;
use crate::consensus::votes::Vote;
use crate::consensus::{Consensus, Host, RunError};
use crate::execution::host::{Timer, ViewTimer};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::message::CONTROL_BYTES;
use replica::{BftMessage, ProposalLink, Replica, ReplicaAction, Setting, To, ViewProof};
use sim_model::consensus::params::BftPlan;
use sim_model::consensus::voting_rules::{Optimistic, Quorums, VotesTo, VotingRules};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;
use std::collections::VecDeque;

/// A growing timeout reaches at most this multiple of the first.
const GROWTH_MAX: u64 = 8;

/// A message with its sender. All its copies share it.
#[derive(Clone, Copy)]
struct Envelope {
    from: NodeId,
    message: BftMessage,
}

/// A view that a node is to lead.
#[derive(Clone, Copy)]
struct Lead {
    turn: ViewProof,
    is_optimistic: bool,
    /// The block to build on, and how many of the view's blocks exist.
    tip: BlockIx,
    made: u32,
    /// From when until when it takes transactions for the block that it streams, ns.
    stream_ns: Option<[u64; 2]>,
}

/// A node's state in addition to its [`Replica`].
#[derive(Clone, Default)]
struct Node {
    lead: Option<Lead>,
    /// The last view in which it has proposed.
    led: u32,
    /// When its view times out, ns.
    deadline_ns: u64,
    /// Blocks that are final as soon as it has accepted them.
    finalising: Vec<BlockIx>,
    cores: VoteCores,
    /// When it may send its next paced vote, ns.
    votes_ns: u64,
    /// The view of the vote that waits for that time.
    held: Option<u32>,
    /// The view in which a block was proposed again that it is still fetching.
    again: Option<u32>,
    /// The sender of the last message that it has received.
    informant: Option<NodeId>,
}

/// One chain's instance of the protocol.
#[derive(Clone)]
pub struct Bft {
    plan: BftPlan,
    rules: VotingRules,
    quorums: Quorums,
    replicas: Vec<Replica>,
    nodes: Vec<Node>,
    /// By view: its proposal, and the block that gets the votes.
    links: SortedMap<u32, ProposalLink>,
    blocks: SortedMap<u32, BlockIx>,
    envelopes: Vec<Envelope>,
}

/// One event at one node.
pub(super) struct At<'a, 'b, D> {
    pub chain: &'a mut Chain,
    pub host: &'a mut Host<'b, D>,
    pub now: Moment,
    pub node: NodeId,
}

/// When a node's cores can begin to verify another message, ns.
#[derive(Clone, Copy, Default)]
pub(super) struct VoteCores(u64);

impl VoteCores {
    pub fn verify<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, rules: &VotingRules, number: u32) {
        let start_ns = at.now.time.0.max(self.0);
        self.0 = start_ns + rules.verify_ns / u64::from(rules.verify_cores);
        at.timer(start_ns - at.now.time.0 + rules.verify_ns, ViewTimer::Verified, number);
    }
}

impl<D: Dissemination> At<'_, '_, D> {
    pub fn timer(&mut self, delay_ns: u64, timer: ViewTimer, number: u32) {
        self.host.set_timer(self.now, SimDuration(delay_ns), self.node, timer, (self.chain.chain, number));
    }
}

impl Bft {
    /// An instance that has not started.
    pub(crate) fn new(plan: BftPlan, rules: VotingRules) -> Self {
        Self {
            plan,
            rules,
            quorums: Quorums::default(),
            replicas: Vec::new(),
            nodes: Vec::new(),
            links: SortedMap::new(),
            blocks: SortedMap::from([(0, GENESIS)]),
            envelopes: Vec::new(),
        }
    }

    fn first_slot(&self, view: u32) -> u32 {
        view.saturating_sub(1) * self.rules.every + 1
    }

    fn leader(&self, chain: &Chain, view: u32) -> NodeId {
        chain.schedule.proposer(self.first_slot(view))
    }

    /// Calls a node's replica, and returns its steps.
    fn call_replica(
        &mut self,
        chain: &Chain,
        node: NodeId,
        decide: impl FnOnce(&mut Replica, &mut Setting<'_>),
    ) -> Vec<ReplicaAction> {
        let (mut steps, every) = (Vec::new(), self.rules.every);
        let mut setting = Setting {
            rules: &self.rules,
            quorums: &self.quorums,
            recovers: self.plan.recovers,
            links: &self.links,
            leads: &|view| chain.schedule.proposer(view * every) == node,
            steps: &mut steps,
        };
        decide(&mut self.replicas[node.index()], &mut setting);
        steps
    }

    #[inline]
    fn receive(
        &mut self,
        chain: &Chain,
        node: NodeId,
        Envelope { from, message }: Envelope,
    ) -> Vec<ReplicaAction> {
        let stake = chain.schedule.stake(from);
        self.call_replica(chain, node, |replica, setting| replica.on_message(setting, from, stake, message))
    }

    /// Takes a node's steps, and those that follow at once.
    fn act<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, steps: Vec<ReplicaAction>) {
        let mut steps = VecDeque::from(steps);
        while let Some(step) = steps.pop_front() {
            match step {
                ReplicaAction::Wait(view) => {
                    let timeout_ns = self.timeout_ns(at.node);
                    self.nodes[at.node.index()].deadline_ns = at.now.time.0.saturating_add(timeout_ns);
                    at.timer(timeout_ns, ViewTimer::Timeout, view);
                }
                ReplicaAction::Lead { turn, is_optimistic } => self.lead(at, turn, is_optimistic),
                ReplicaAction::Vote { view, is_needed } => steps.extend(self.vote(at, view, is_needed)),
                ReplicaAction::Send(message @ BftMessage::Vote { .. }, to) => {
                    steps.extend(self.cast(at, message, to))
                }
                ReplicaAction::Send(message, to) => steps.extend(self.send(at, message, to)),
                // Here only the next block makes a certificate public.
                ReplicaAction::Certified(view)
                    if self.rules.votes_to == VotesTo::NextLeader && !self.rules.broadcasts_certificates =>
                {
                    at.chain.core.execution.on_certificate(&at.chain.ledger, self.blocks[&view], at.node)
                }
                ReplicaAction::Certified(view) => self
                    .blocks_of(at.chain, view)
                    .into_iter()
                    .for_each(|ix| at.chain.certify(at.node, ix, at.now)),
                ReplicaAction::Final(view) => self.finalise(at, self.blocks[&view]),
            }
        }
    }

    /// The blocks of a view, latest first.
    fn blocks_of(&self, chain: &Chain, view: u32) -> Vec<BlockIx> {
        chain.ledger.tree.ancestors(self.blocks[&view]).take(self.rules.every as usize).collect()
    }

    /// When a node's view times out, ns.
    pub(in crate::consensus) fn deadline_ns(&self, node: NodeId) -> u64 {
        self.nodes[node.index()].deadline_ns
    }

    fn timeout_ns(&self, node: NodeId) -> u64 {
        let (first_ns, failures) = (self.plan.timeout_ns, self.replicas[node.index()].failures.min(256));
        let grown = |ns: u64, _| {
            ((u128::from(ns) * u128::from(self.rules.growth_ppm) / 1_000_000) as u64)
                .min(GROWTH_MAX * first_ns)
        };
        (0..failures).fold(first_ns, grown)
    }

    fn finalise<D>(&mut self, at: &mut At<'_, '_, D>, block: BlockIx) {
        if !at.chain.ledger.is_accepted(block, at.node) {
            return self.nodes[at.node.index()].finalising.push(block);
        }
        // The delay is traced along the latest descendant that the node has.
        let head = at.chain.head(at.node);
        let by = if self.rules.is_pipelined && at.chain.ledger.tree.is_ancestor(block, head) {
            head
        } else {
            block
        };
        at.chain.finalise(at.node, block, at.now, 0, by);
    }

    // --- messages --------------------------------------------------------------------------------------

    /// Casts a node's first vote in a view, or holds it until its time has come.
    fn vote<D: Dissemination>(
        &mut self,
        at: &mut At<'_, '_, D>,
        view: u32,
        is_needed: bool,
    ) -> Vec<ReplicaAction> {
        if !at.chain.will_vote(at.node) {
            return Vec::new();
        }
        let (now_ns, late_ns) = (at.now.time.0, at.chain.behaviour(at.node).vote_delay_ns);
        for (back, block) in (0..).zip(self.blocks_of(at.chain, view)) {
            let slot = view * self.rules.every - back;
            at.chain.note_vote(Vote {
                voter: at.node,
                slot,
                block,
                is_full: false,
                cast_ns: now_ns + late_ns,
                message: None,
            });
        }
        if !is_needed {
            return Vec::new();
        }
        let state = &mut self.nodes[at.node.index()];
        if self.rules.paces_votes && self.links[&view].parent + 1 == view && now_ns < state.votes_ns {
            if state.held.replace(view).is_none() {
                at.timer(state.votes_ns - now_ns, ViewTimer::Paced, 0);
            }
            return Vec::new();
        }
        self.release(at, view)
    }

    fn release<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, view: u32) -> Vec<ReplicaAction> {
        let state = &mut self.nodes[at.node.index()];
        (state.held, state.votes_ns) =
            (None, at.now.time.0 + self.plan.pace_ns * u64::from(self.rules.every));
        self.cast(at, BftMessage::Vote { view, round: 1 }, To::Collectors(view))
    }

    /// Sends a vote, after the delay of the node's behaviour.
    fn cast<D: Dissemination>(
        &mut self,
        at: &mut At<'_, '_, D>,
        message: BftMessage,
        to: To,
    ) -> Vec<ReplicaAction> {
        match at.chain.behaviour(at.node).vote_delay_ns {
            _ if !at.chain.will_vote(at.node) => Vec::new(),
            // A repeated vote is late already.
            late_ns if late_ns == 0 || to == To::All => self.send(at, message, to),
            late_ns => {
                at.timer(late_ns, ViewTimer::Late, self.envelopes.len() as u32);
                self.envelopes.push(Envelope { from: at.node, message });
                Vec::new()
            }
        }
    }

    /// Returns the steps that follow if the node is among the receivers.
    fn send<D: Dissemination>(
        &mut self,
        at: &mut At<'_, '_, D>,
        message: BftMessage,
        to: To,
    ) -> Vec<ReplicaAction> {
        let (view, tag, size) = match message {
            BftMessage::Vote { view, round } => (view, u64::from(round) - 1, 1),
            // It names the highest certificate and the latest vote.
            BftMessage::Skip { view, .. } => (view, 3, if self.rules.is_pipelined { 3 } else { 1 }),
            BftMessage::Fallback { view } => (view, 4, 1),
            BftMessage::Decided { view } => (view, 5, 1),
            BftMessage::Turn(turn) => (turn.view, 6, 1),
            BftMessage::Certificate { view, round } => (view, 6 + u64::from(round), 1),
        };
        let is_vote = matches!(message, BftMessage::Skip { .. } | BftMessage::Fallback { .. });
        if at.chain.schedule.stake(at.node) == 0 || !is_vote && !at.chain.will_vote(at.node) && to != To::All
        {
            return Vec::new();
        }
        let (leader, count) = (|view| self.leader(at.chain, view), at.host.fabric.node_count());
        let mut receivers = match (to, self.rules.votes_to) {
            // A broadcast starts after the sender, so that no node is always served first.
            (To::All, _) | (To::Collectors(_), VotesTo::All) => {
                (0..count).map(|n| NodeId((at.node.0 + n) % count)).collect()
            }
            (To::LeaderOf(view), _) | (To::Collectors(view), VotesTo::Leader) => vec![leader(view)],
            (To::Collectors(view), VotesTo::NextLeader) => vec![leader(view + 1)],
            (To::Collectors(view), VotesTo::BothLeaders) => vec![leader(view + 1), leader(view)],
        };
        receivers.dedup();
        let (number, envelope) = (self.envelopes.len() as u32, Envelope { from: at.node, message });
        self.envelopes.push(envelope);
        let (bytes, round) = (size * self.plan.vote_bytes, u64::from(view) | tag << 32);
        for to in receivers.iter().filter(|to| **to != at.node) {
            at.host.fabric.send_direct(
                at.now,
                at.node,
                *to,
                MessageKind::Vote,
                bytes,
                at.chain.chain,
                number,
                round,
            );
        }
        if receivers.contains(&at.node) { self.receive(at.chain, at.node, envelope) } else { Vec::new() }
    }

    fn on_envelope<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, number: u32) {
        let envelope = self.envelopes[number as usize];
        let steps = self.receive(at.chain, at.node, envelope);
        if !steps.is_empty() {
            self.nodes[at.node.index()].informant = Some(envelope.from);
            self.act(at, steps);
        }
    }

    // --- leading ---------------------------------------------------------------------------------------

    fn lead<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, turn: ViewProof, is_optimistic: bool) {
        let is_leader = self.leader(at.chain, turn.view) == at.node;
        let state = &mut self.nodes[at.node.index()];
        if is_leader && turn.view > state.led && state.lead.is_none_or(|lead| lead.turn.view <= turn.view) {
            let tip = self.blocks[&turn.parent];
            let stream_ns = state.lead.filter(|lead| lead.turn == turn).and_then(|lead| lead.stream_ns);
            state.lead = Some(Lead { turn, is_optimistic, tip, made: 0, stream_ns });
            if let Some(peer) = state.informant {
                at.chain.fetch(
                    at.host,
                    at.now,
                    at.node,
                    peer,
                    turn.again.map_or(tip, |view| self.blocks[&view]),
                );
            }
            self.wake(at);
        }
    }

    /// When the slot of a leader's next block starts, ns; `None` while it lacks the block to build on, or the state that it needs.
    fn due_ns(&self, chain: &Chain, node: NodeId, lead: &Lead) -> Option<u64> {
        let has_prerequisite = match lead.turn.again {
            Some(view) => chain.ledger.is_accepted(self.blocks[&view], node),
            None => chain.is_ready(lead.tip, node),
        };
        let is_paced = !self.rules.paces_votes || lead.tip == GENESIS || lead.made > 0;
        has_prerequisite
            .then(|| chain.ledger.slot_start(lead.tip).0 + if is_paced { self.plan.pace_ns } else { 0 })
    }

    fn next_slot(&self, lead: &Lead) -> u32 {
        self.first_slot(lead.turn.view) + lead.made
    }

    fn wake<D: Dissemination>(&self, at: &mut At<'_, '_, D>) {
        let Some(lead) = &self.nodes[at.node.index()].lead else { return };
        at.chain.prepare(lead.tip, at.node, self.next_slot(lead));
        if let Some(due_ns) = self.due_ns(at.chain, at.node, lead) {
            let lead_ns =
                ChainOutlook(at.chain).lead_ns(at.host.fabric, at.node, self.next_slot(lead), lead.tip);
            let delay_ns = due_ns.saturating_sub(lead_ns).saturating_sub(at.now.time.0);
            at.timer(delay_ns, ViewTimer::Turn, lead.turn.view);
        }
    }

    /// A leader proposes its next block, if it is still its turn.
    fn propose<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, view: u32) -> Result<(), RunError> {
        let (node, now_ns) = (at.node, at.now.time.0);
        let Some(lead) = self.nodes[node.index()].lead.filter(|lead| lead.turn.view == view) else {
            return Ok(());
        };
        let Some(due_ns) = self.due_ns(at.chain, node, &lead) else { return Ok(()) };
        let lead_ns = ChainOutlook(at.chain).lead_ns(at.host.fabric, node, self.next_slot(&lead), lead.tip);
        if due_ns.saturating_sub(lead_ns) > now_ns {
            // An intervention may have shortened a bid's latency since the timer was set.
            if lead_ns > 0 {
                self.wake(at);
            }
            return Ok(());
        }
        let Lead { turn, is_optimistic, tip, made, stream_ns } = lead;
        if stream_ns.is_some_and(|[_, end_ns]| now_ns < end_ns) {
            return Ok(());
        }
        self.nodes[node.index()].lead = None;
        let proposes = if turn.again.is_some() {
            at.chain.behaviour(node).proposes()
        } else {
            at.chain.will_propose(tip, node)
        };
        // Nobody would vote for a proposal in a view that has ended.
        if !proposes || self.replicas[node.index()].view() > view || at.chain.misses(self.next_slot(&lead)) {
            return Ok(());
        }
        if turn.again.is_none()
            && stream_ns.is_none()
            && let Some(span) = at.chain.begin_stream(at.host, at.now, node, self.next_slot(&lead), tip)
        {
            self.nodes[node.index()].lead = Some(Lead { stream_ns: Some([now_ns, now_ns + span.0]), ..lead });
            at.timer(span.0, ViewTimer::Turn, view);
            return Ok(());
        }
        self.nodes[node.index()].led = view;
        if let Some(earlier) = turn.again {
            let ProposalLink { parent, origin, .. } = self.links[&earlier];
            self.links.insert(
                view,
                ProposalLink { parent, origin, turn: Some(ViewProof { parent, again: None, ..turn }) },
            );
            self.blocks.insert(view, self.blocks[&earlier]);
            at.chain.spread(at.host, at.now, node, view, CONTROL_BYTES + 2 * self.plan.vote_bytes);
            self.consider(at, view);
            return Ok(());
        }
        let slot_start_ns = stream_ns.map_or(due_ns.max(now_ns), |[start_ns, _]| start_ns);
        let block = at.chain.propose(at.host, at.now, node, self.next_slot(&lead), slot_start_ns, tip)?;
        if made + 1 < self.rules.every {
            self.nodes[node.index()].lead =
                Some(Lead { tip: block, made: made + 1, stream_ns: None, ..lead });
        } else {
            self.links.insert(
                view,
                ProposalLink { parent: turn.parent, origin: view, turn: (!is_optimistic).then_some(turn) },
            );
            self.blocks.insert(view, block);
        }
        Ok(())
    }

    fn consider<D: Dissemination>(&mut self, at: &mut At<'_, '_, D>, view: u32) {
        let steps =
            self.call_replica(at.chain, at.node, |replica, setting| replica.on_proposal(setting, view));
        self.act(at, steps);
    }
}

impl Consensus for Bft {
    fn start<D: Dissemination>(&mut self, chain: &mut Chain, host: &mut Host<'_, D>) {
        let count = host.fabric.node_count();
        self.quorums = self.rules.quorums(chain.schedule.total_stake());
        (self.replicas, self.nodes) =
            (vec![Replica::new(); count as usize], vec![Node::default(); count as usize]);
        for node in (0..count).map(NodeId) {
            let steps = self.call_replica(chain, node, Replica::start);
            self.act(&mut At { chain, host, now: Moment::default(), node }, steps);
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
        let Timer::View(timer) = Timer::decode(code) else { unreachable!("timer {code} is not a view's") };
        let at = &mut At { chain, host, now, node };
        let steps = match timer {
            ViewTimer::Turn => return self.propose(at, number),
            ViewTimer::Timeout if now.time.0 < self.deadline_ns(node) => Vec::new(),
            ViewTimer::Timeout => {
                self.call_replica(at.chain, node, |replica, setting| replica.on_timeout(setting, number))
            }
            ViewTimer::Verified => {
                self.on_envelope(at, number);
                return Ok(());
            }
            ViewTimer::Paced => match self.nodes[node.index()] {
                Node { held: Some(view), votes_ns, .. } if votes_ns <= now.time.0 => self.release(at, view),
                _ => Vec::new(),
            },
            ViewTimer::Late => match self.envelopes[number as usize].message {
                message @ BftMessage::Vote { view, .. } => self.send(at, message, To::Collectors(view)),
                _ => unreachable!("only votes are late"),
            },
        };
        self.act(at, steps);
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
        let (slot, head) = (chain.ledger.id(block).slot, chain.head(node));
        if slot > chain.ledger.id(head).slot {
            chain.follow(node, block);
        }
        let at = &mut At { chain, host, now, node };
        if self.nodes[node.index()].finalising.extract_if(.., |pending| *pending == block).count() > 0 {
            self.finalise(at, block);
        }
        if slot.is_multiple_of(self.rules.every) {
            self.consider(at, slot / self.rules.every);
        }
        if let Some(view) = self.nodes[node.index()].again.take_if(|view| self.blocks[view] == block) {
            self.consider(at, view);
        }
        self.wake(at);
    }

    fn executed<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        _: BlockIx,
    ) {
        self.wake(&mut At { chain, host, now, node });
    }

    #[inline]
    fn message<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        let at = &mut At { chain, host, now, node };
        if self.rules.verify_ns == 0 {
            return self.on_envelope(at, number);
        }
        if self.replicas[node.index()].wants(&self.envelopes[number as usize].message) {
            self.nodes[node.index()].cores.verify(at, &self.rules, number);
        }
    }

    fn item<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        view: u32,
    ) {
        if chain.ledger.is_accepted(self.blocks[&view], node) {
            self.consider(&mut At { chain, host, now, node }, view);
        } else {
            self.nodes[node.index()].again = Some(view);
            chain.fetch(host, now, node, self.leader(chain, view), self.blocks[&view]);
        }
    }

    fn certifies(&self) -> bool {
        self.rules.optimistic == Optimistic::Never && self.rules.every == 1
    }

    fn blocks_to_final(&self) -> u32 {
        // Some leaders in a row may fail, each with a whole window.
        3 * (self.rules.window - 1)
    }

    fn slot(&self, node: NodeId) -> Option<u32> {
        self.replicas.get(node.index()).map(|replica| self.first_slot(replica.view()))
    }
}
