//! Attestations in subnets, and aggregates on the clock.
//!
//! **Captures.** Validators are divided among the nodes
//! by stake, and each attests in one slot of an epoch. An attestation propagates in its
//! committee's subnet. At the aggregation time, the committee's aggregators combine what they have verified and publish to all nodes.
//! Nodes verify every message before they forward it, in order of arrival, on half of their cores. They drop what would wait longer than a
//! slot, and do not forward what would wait for their uplink longer than a second.
//!
//! **The scaled form.** Small messages are bundled up to a size ([`Layout`]): one simulated message has the bytes, the verification
//! time and the weight of several. A node's subnets are merged into one, and the live aggregator with the fastest downlink publishes in
//! place of the others.
//!
//! **Leaves out.** Competition with execution for the cores; aggregators that join a subnet for their duty (they are drawn from its
//! members); aggregates that are skipped as subsets of known ones; an aggregate here covers all heads that were attested to. The fork
//! choice counts aggregates only. Sync committees.
//!
//! **Parameters.** [`AttestationsPlan`]. **Source.** Consensus specification a08d8a6e2, phase 0: honest validator and p2p interface.
//! **Checked against** bytes and times by hand in `tests/it/epochs.rs`; the scaled form against individual messages, and both
//! against mainnet, in `validation`.

use super::clients::Clients;
use super::validators::{Validators, part};
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::PassOn;
use crate::consensus::chain::ChainContext;
use crate::consensus::signers::{AggregatePool, Ballot, Signers};
use crate::consensus::verifiers::Verifiers;
use crate::execution::host::SlotTimer;
use crate::kernel::event::Moment;
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::consensus::beacon::{AttestationsPlan, EpochsPlan, Layout};
use sim_model::consensus::params::SlotsPlan;
use sim_model::consensus::slot_record::{SlotRecord, percentiles};
use sim_model::consensus::voting_rules::two_thirds;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Weighted, uniform_below};
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::connections::PACKET_BYTES;
use sim_model::net::message::MessageKind;
use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

/// A message's number has its index in the slot in this many bits, and the low bits of the slot above them.
const INDEX_BITS: u32 = 24;
/// Messages count for this many slots after their own.
const KEPT_SLOTS: u32 = 3;
/// A message is not forwarded if it would wait this long for the uplink (rust-libp2p's forward queue).
const FORWARD_QUEUE: SimDuration = SimDuration::from_secs(1);
/// Kinds of [`Schedule::choice`].
const ROTATION: u64 = 22;
const AGGREGATOR: u64 = 23;

/// The head of an attestation, and whether it votes for that block's payload.
type Data = (BlockIx, bool);

/// The messages of one slot.
#[derive(Clone, Debug)]
struct Round {
    /// By message with attestations: its sender, in ascending order, and its data once that is chosen.
    senders: Vec<NodeId>,
    data: Vec<Option<Data>>,
    /// The subnet of the first message; the others follow in turn.
    rotation: u32,
    /// Subnet by subnet, the fastest downlink first.
    aggregators: Vec<NodeId>,
    /// By subnet and aggregator: the messages that it received, and when it had verified each.
    collected: SortedMap<(u32, NodeId), Vec<(u32, SimTime)>>,
    /// By position in `aggregators`: the numbers of its aggregates in the pool, one for each data.
    aggregates: SortedMap<u32, Vec<u32>>,
    /// By node, subnet and data: attestations counted, where a subnet has several aggregates.
    counted: SortedMap<(NodeId, u32, Data), u64>,
    /// By node: attestations counted, and when they reached two thirds.
    totals: Vec<u64>,
    quorum: Vec<Option<SimTime>>,
    /// When attestations were verified, and when aggregates were published.
    attested: Vec<SimTime>,
    aggregated: Vec<SimTime>,
}

impl Round {
    /// The messages with attestations that a node sends.
    fn messages_of(&self, node: NodeId) -> Range<usize> {
        self.senders.partition_point(|sender| *sender < node)
            ..self.senders.partition_point(|sender| *sender <= node)
    }
}

/// The attestations of a chain.
#[derive(Clone, Debug)]
pub(crate) struct Attestations {
    plan: AttestationsPlan,
    layout: Layout,
    /// [`Layout::verify_ns`].
    verify_ns: u64,
    pub(super) validators: Validators,
    slot: SimDuration,
    /// The first of the network's subnets that carry them.
    first_subnet: u32,
    /// By subnet: the members that may aggregate.
    candidates: Arc<[Vec<NodeId>]>,
    pub(super) clients: Clients,
    pub(super) verifiers: Verifiers,
    rounds: SortedMap<u32, Round>,
    pub(super) pool: AggregatePool,
}

impl Attestations {
    /// Nobody has attested yet. `candidates`: by subnet, the members with stake that may aggregate; none is empty.
    pub fn new(
        clock: &SlotsPlan,
        epochs: &EpochsPlan,
        schedule: &Schedule,
        first_subnet: u32,
        candidates: Vec<Vec<NodeId>>,
        verifiers: Verifiers,
        nodes: u32,
    ) -> Self {
        let layout = Layout::new(clock, epochs);
        Self {
            plan: epochs.attestations.clone(),
            layout,
            verify_ns: layout.verify_ns(&epochs.attestations, nodes),
            validators: Validators::new(layout, epochs.slots, schedule.clone()),
            slot: SimDuration(clock.slot_ns),
            first_subnet,
            candidates: candidates.into(),
            clients: Clients::new(epochs),
            verifiers,
            rounds: SortedMap::new(),
            pool: AggregatePool::default(),
        }
    }

    /// The time that a node's consensus client needs to import the block of a slot.
    pub fn import(&self, schedule: &Schedule, fabric: &Fabric, node: NodeId, slot: u32) -> SimDuration {
        self.verifiers.on_one_core(fabric, node, self.clients.import_ns(schedule, node, slot))
    }

    /// What a proposer expects of [`Attestations::import`].
    pub fn typical_import(
        &self,
        schedule: &Schedule,
        fabric: &Fabric,
        node: NodeId,
        slot: u32,
    ) -> SimDuration {
        self.verifiers.on_one_core(fabric, node, self.clients.typical_import_ns(schedule, node, slot))
    }

    /// Summarises the attestations of the slots that no longer count in `slot`.
    pub fn summarise_before(&mut self, slot: u32, records: &mut SortedMap<u32, SlotRecord>) {
        let kept = self.rounds.split_off(&slot.saturating_sub(KEPT_SLOTS));
        for (slot, round) in std::mem::replace(&mut self.rounds, kept) {
            let (record, start) =
                (records.entry(slot).or_default(), SimTime::ZERO + self.slot * u64::from(slot));
            record.attested_ns = percentiles(round.attested.into_iter().map(Some), start, [500, 667, 950]);
            [record.aggregated_ns] = percentiles(round.aggregated.into_iter().map(Some), start, [500]);
            record.quorum_ns = percentiles(round.quorum.into_iter(), start, [500, 950]);
        }
    }

    /// The duties of a slot.
    fn draw(&self, schedule: &Schedule, fabric: &Fabric, slot: u32) -> Round {
        let Layout { vote_messages, subnets, aggregators, .. } = self.layout;
        let mut drawn = Vec::new();
        for (subnet, members) in (0..).zip(self.candidates.iter()) {
            let by_stake = Weighted::new(members.iter().map(|node| schedule.stake(*node)))
                .expect("candidates have stake");
            let numbers = subnet * aggregators..(subnet + 1) * aggregators;
            drawn.extend(
                numbers.map(|number| members[by_stake.sample(schedule.choice(AGGREGATOR, slot, number))]),
            );
            drawn[(subnet * aggregators) as usize..]
                .cold_sort_by_key(|node| Reverse(fabric.rates_of(*node).down_bps));
        }
        Round {
            senders: self.validators.senders(slot),
            data: vec![None; vote_messages as usize],
            rotation: uniform_below(schedule.choice(ROTATION, slot, 0), subnets.into()) as u32,
            collected: (0..).zip(&drawn).map(|(at, node)| ((at / aggregators, *node), Vec::new())).collect(),
            aggregators: drawn,
            aggregates: SortedMap::new(),
            counted: SortedMap::new(),
            totals: vec![0; fabric.node_count() as usize],
            quorum: vec![None; fabric.node_count() as usize],
            attested: Vec::new(),
            aggregated: Vec::new(),
        }
    }

    fn round(&mut self, schedule: &Schedule, fabric: &Fabric, slot: u32) -> &mut Round {
        if !self.rounds.contains_key(&slot) {
            self.rounds.insert(slot, self.draw(schedule, fabric, slot));
        }
        self.rounds.get_mut(&slot).expect("just drawn")
    }

    /// The slot and the index of a message's number.
    fn decode(&self, now: Moment, number: u32) -> (u32, u32) {
        let current = (now.time.0 / self.slot.0) as u32;
        let back = current.wrapping_sub(number >> INDEX_BITS) % (1 << (32 - INDEX_BITS));
        (current.saturating_sub(back), number % (1 << INDEX_BITS))
    }

    /// The real aggregates that the message of an aggregator stands for.
    fn aggregates_in(&self, position: u32) -> u64 {
        let Layout { aggregators, aggregate_messages, .. } = self.layout;
        part(aggregators, aggregate_messages, position % aggregators % aggregate_messages)
    }

    /// A node has verified a message with attestations.
    fn collect(&mut self, slot: u32, message: u32, node: NodeId, verified: SimTime) {
        let Some(round) = self.rounds.get_mut(&slot) else { return };
        if let Some(collected) =
            round.collected.get_mut(&((message + round.rotation) % self.layout.subnets, node))
        {
            collected.push((message, verified));
        }
    }

    /// The validators of the node that are due in `slot` get the data that they attest to.
    pub(super) fn attest(&mut self, cx: &mut ChainContext<'_>, slot: u32, data: Data) {
        let round = self.round(cx.schedule, cx.fabric, slot);
        let messages = round.messages_of(cx.node);
        if messages.is_empty() {
            return;
        }
        round.data[messages].fill(Some(data));
        match self.clients.signing(cx.schedule, cx.node, slot) {
            SimDuration::ZERO => self.on_signed(cx, slot),
            delay => cx.timer(delay, SlotTimer::Signed, slot),
        }
    }

    /// The node publishes its attestations of `slot`.
    pub(super) fn on_signed(&mut self, cx: &mut ChainContext<'_>, slot: u32) {
        let (layout, node) = (self.layout, cx.node);
        let Some(round) = self.rounds.get(&slot) else { return };
        let (messages, rotation) = (round.messages_of(node), round.rotation);
        let turn = self.validators.turn(slot);
        for message in messages.start as u32..messages.end as u32 {
            if self.validators.is_offline(turn, message) {
                continue;
            }
            let count = part(layout.votes, layout.vote_messages, message);
            let item = create(cx, MessageKind::Vote, slot << INDEX_BITS | message, count, cx.plan.vote_bytes);
            cx.fabric.confine(item, self.first_subnet + (message + rotation) % layout.subnets);
            cx.publish(item);
            self.collect(slot, message, node, cx.now.time);
        }
    }

    /// At the attestation deadline, a node that is to aggregate sets its timers.
    pub(super) fn schedule_aggregates(&mut self, cx: &mut ChainContext<'_>, slot: u32) {
        let (Layout { aggregators, aggregate_messages, .. }, node) = (self.layout, cx.node);
        let drawn = &self.round(cx.schedule, cx.fabric, slot).aggregators;
        let at = cx.slot_start(slot) + SimDuration(cx.plan.aggregate_by_ns);
        for position in (0..drawn.len()).filter(|position| drawn[*position] == node) {
            let before = &drawn[position - position % aggregators as usize..position];
            if before.iter().filter(|other| cx.reaches(**other)).count() < aggregate_messages as usize {
                cx.timer_at(node, at, SlotTimer::Collect, slot << INDEX_BITS | position as u32);
            }
        }
    }

    /// An aggregator combines the attestations that it has verified.
    pub(super) fn aggregate(&mut self, cx: &mut ChainContext<'_>, number: u32) {
        let ((slot, position), layout) = (self.decode(cx.now, number), self.layout);
        let Some(round) = self.rounds.get_mut(&slot) else { return };
        let Some(collected) = round.collected.get(&(position / layout.aggregators, cx.node)) else { return };
        let (turn, mut signers) = (self.validators.turn(slot), SortedMap::<Ballot, Signers>::new());
        for (message, _) in collected.iter().filter(|(_, verified)| *verified <= cx.now.time) {
            if let Some((block, is_full)) = round.data[*message as usize] {
                let (cohort, signer) = self.validators.signer(turn, *message);
                let ballot_signers = signers.entry(Ballot { slot, block, is_full, cohort }).or_default();
                ballot_signers.insert(signer, self.validators.in_message(*message));
            }
        }
        let count: u64 = signers.values().map(Signers::weight).sum();
        if count > 0 {
            // The aggregators of a subnet mostly agree, and then share an entry.
            let first = position - position % layout.aggregators;
            let others =
                round.aggregates.range(first..first + layout.aggregators).flat_map(|(_, numbers)| numbers);
            let others: Vec<u32> = others.copied().collect();
            let numbers = signers.into_iter().map(|(ballot, signers)| {
                let is_same = |other: &u32| {
                    self.pool
                        .get(*other)
                        .is_some_and(|aggregate| (aggregate.ballot, &aggregate.signers) == (ballot, &signers))
                };
                others.iter().copied().find(is_same).unwrap_or_else(|| self.pool.insert(ballot, signers))
            });
            round.aggregates.insert(position, numbers.collect());
            let work_ns = self.plan.aggregation_ns * count / u64::from(layout.merged);
            cx.timer(self.verifiers.on_one_core(cx.fabric, cx.node, work_ns), SlotTimer::Aggregated, number);
        }
    }

    /// An aggregate is ready.
    pub(super) fn publish(&mut self, cx: &mut ChainContext<'_>, number: u32) {
        let (slot, position) = self.decode(cx.now, number);
        let Some(round) = self.rounds.get_mut(&slot) else { return };
        round.aggregated.push(cx.now.time);
        let item = create(
            cx,
            MessageKind::Aggregate,
            number,
            self.aggregates_in(position),
            self.layout.aggregate_bytes,
        );
        cx.publish(item);
        self.count(cx, number, cx.now.time);
    }

    /// The node has received attestations or aggregates, and verifies them.
    pub(in crate::consensus) fn on_item(
        &mut self,
        cx: &mut ChainContext<'_>,
        kind: MessageKind,
        number: u32,
    ) -> PassOn {
        let ((slot, index), node, now) = (self.decode(cx.now, number), cx.node, cx.now.time);
        if !self.rounds.contains_key(&slot) || self.verifiers.backlog(node, now) > self.slot {
            return PassOn::Later;
        }
        let (messages, each_ns) = match kind {
            MessageKind::Vote => (part(self.layout.votes, self.layout.vote_messages, index), self.verify_ns),
            _ => (self.aggregates_in(index), self.plan.verify_aggregate_ns),
        };
        let verified = self.verifiers.run(cx.fabric, node, now, messages, each_ns);
        if kind == MessageKind::Vote {
            self.collect(slot, index, node, verified);
            self.rounds.entry(slot).and_modify(|round| round.attested.push(verified));
        } else if verified < cx.slot_start(slot + 1) {
            // Counting it now saves an event: nobody decides anything before the next slot.
            self.count(cx, number, verified);
        } else {
            cx.timer_at(node, verified, SlotTimer::Count, number);
        }
        match verified - now {
            _ if cx.fabric.uplink_free(node) > verified + FORWARD_QUEUE => PassOn::Later,
            SimDuration::ZERO => PassOn::Now,
            delay => PassOn::After(delay.0),
        }
    }

    /// The node counts an aggregate that it has verified.
    pub(super) fn count(&mut self, cx: &mut ChainContext<'_>, number: u32, verified: SimTime) {
        let ((slot, position), layout, node) = (self.decode(cx.now, number), self.layout, cx.node);
        let Some(round) = self.rounds.get_mut(&slot) else { return };
        // Gossip takes the attestations of two epochs.
        let is_recent = self.validators.epoch(slot) + 1 >= self.validators.epoch(cx.slot());
        for number in round.aggregates.get(&position).into_iter().flatten() {
            let Some(aggregate) = self.pool.get(*number) else { continue };
            let (data, mut gained) =
                ((aggregate.ballot.block, aggregate.ballot.is_full), aggregate.signers.weight());
            if is_recent {
                self.pool.mark(*number, node);
            }
            if layout.aggregate_messages > 1 {
                let before = round.counted.entry((node, position / layout.aggregators, data)).or_default();
                gained = gained.saturating_sub(*before);
                *before += gained;
            }
            if let Some(view) = cx.ledger.view_mut(data.0, node) {
                view.votes += gained;
            }
            round.totals[node.index()] += gained;
        }
        if round.totals[node.index()] >= two_thirds(layout.votes.into()) {
            round.quorum[node.index()].get_or_insert(verified);
        }
    }

    /// The aggregates of a message that a node has counted.
    pub(super) fn counted_in(&self, now: Moment, node: NodeId, number: u32) -> Vec<u32> {
        let (slot, position) = self.decode(now, number);
        let numbers = self.rounds.get(&slot).and_then(|round| round.aggregates.get(&position));
        let is_counted =
            |number: &u32| self.pool.get(*number).is_some_and(|aggregate| aggregate.is_counted_by(node));
        numbers.into_iter().flatten().copied().filter(is_counted).collect()
    }
}

/// Creates a message that stands for `count` real ones of `bytes` each.
fn create(cx: &mut ChainContext<'_>, kind: MessageKind, number: u32, count: u64, bytes: u64) -> ItemHandle {
    let item = cx.create_item(kind, number, count * bytes, false);
    if count > 1 && bytes <= PACKET_BYTES {
        cx.fabric.send_as_packets(item);
    }
    item
}
