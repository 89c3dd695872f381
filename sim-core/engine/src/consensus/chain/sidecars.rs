//! Sidecars: the messages that a block causes, such as its access list, a witness or proofs.
//!
//! **Captures.** A sender begins at the trigger of its [`SidecarRule`], and publishes after a delay. Nodes verify a message before
//! they forward and count it. A node's execution may wait for a sidecar, or the moment at which the block counts as verified, and with
//! them the vote on the block, or under ePBS the vote on the next one. A publisher that has executed its block waits for none.
//!
//! **Leaves out.** Producing and verifying take time but no cores, so a sender works on any number of blocks at once. Every node
//! receives every sidecar. Fetching one costs nothing: a node that was down needs none for the blocks that it missed, and an overdue
//! one comes with that of a descendant.
//!
//! **Source.** EIP-8025 (proofs) and EIP-8146 (access lists). **Checked against** times worked out by hand in `tests/it/sidecars.rs`
//! and `tests/it/proofs.rs`.

use super::context::Validator;
use super::payload::ACCESS_LIST;
use super::progress::OPEN_SLOTS_MAX;
use super::{ChainContext, Next};
use crate::chain::tree::BlockIx;
use crate::consensus::ledger::{Ledger, LedgerBlock};
use crate::consensus::{PassOn, RunError};
use crate::execution::host::ChainTimer;
use sim_model::consensus::formula::Formula;
use sim_model::consensus::path::{AwaitedBy, SidecarContents, SidecarRule, SidecarSender, Trigger};
use sim_model::consensus::slot_record::{SlotRecord, percentiles};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::MessageKind;

/// Marks the item of a sidecar. Its position is above the bits of its block.
pub(super) const SIDECAR: u32 = ACCESS_LIST;
const BLOCK_BITS: u32 = 24;
/// Sidecars are overdue this many slots after their block's slot began and their delays have passed.
const OVERDUE_SLOTS: u64 = 2;
/// Keeps these seats distinct from those of other committees.
const SEATS: u32 = 1 << 30;

/// One kind of sidecar.
#[derive(Clone, Debug)]
pub(crate) struct Sidecar {
    pub rule: SidecarRule,
    /// The chain's provers.
    pub provers: Vec<NodeId>,
    pub size: Formula,
    pub delay: Formula,
    pub verify: Formula,
    pub due: Option<Formula>,
}

/// One sidecar of one block.
#[derive(Clone, Debug)]
struct Instance {
    rule: SidecarRule,
    /// The senders that have not begun.
    senders: Vec<NodeId>,
    bytes: u64,
    delay: SimDuration,
    verify: SimDuration,
    due: Option<SimTime>,
    /// By node: the messages that it has verified, and when they were enough.
    verified: Vec<u32>,
    complete: Vec<Option<SimTime>>,
}

/// Whether a node had to wait after it had executed a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Hold {
    Never,
    Held,
    Released,
}

#[derive(Clone, Debug)]
struct Open {
    instances: Vec<Instance>,
    overdue: SimTime,
    /// By node.
    holds: Vec<Hold>,
}

/// The sidecars of a chain's recent blocks.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct Sidecars {
    pub kinds: Vec<Sidecar>,
    open: SortedMap<BlockIx, Open>,
}

/// The block and the position that the number of an item or a timer names.
fn decode(number: u32) -> (BlockIx, usize) {
    (BlockIx(number % (1 << BLOCK_BITS)), ((number & !SIDECAR) >> BLOCK_BITS) as usize)
}

impl Sidecars {
    pub fn has(&self, holds: SidecarContents) -> bool {
        self.kinds.iter().any(|kind| kind.rule.holds == holds)
    }

    /// The size of a block's transactions on the wire, with its access list unless that is a sidecar, bytes.
    pub fn contents_bytes(&self, block: &LedgerBlock) -> u64 {
        block.block.size_bytes
            - if self.has(SidecarContents::AccessList) { block.access_list_bytes } else { 0 }
    }

    /// A block has been built.
    pub fn open(cx: &mut ChainContext<'_>, ix: BlockIx) -> Result<(), RunError> {
        let (block, slot, start) = (cx.ledger.get(ix), cx.ledger.id(ix).slot, cx.ledger.slot_start(ix));
        let nodes = cx.core.nodes.count();
        let instance = |(position, kind): (u32, &Sidecar)| {
            let senders = match kind.rule.from {
                SidecarSender::Provers(_) => kind.provers.clone(),
                SidecarSender::Publisher => {
                    vec![block.payload.map_or(block.publisher, |payload| payload.builder)]
                }
                SidecarSender::Proposer => vec![cx.node],
                SidecarSender::Committee(seats) => {
                    (0..seats).map(|seat| cx.schedule.seat(slot, SEATS | position << 16 | seat)).collect()
                }
            };
            Ok(Instance {
                rule: kind.rule,
                senders,
                bytes: block.evaluate(&kind.size)?.max(1),
                delay: SimDuration(block.evaluate(&kind.delay)?),
                verify: SimDuration(block.evaluate(&kind.verify)?),
                due: kind
                    .due
                    .as_ref()
                    .map(|due| block.evaluate(due))
                    .transpose()?
                    .map(|ns| start + SimDuration(ns)),
                verified: vec![0; nodes],
                complete: vec![None; nodes],
            })
        };
        let instances: Vec<Instance> =
            (0..).zip(&cx.core.sidecars.kinds).map(instance).collect::<Result<_, RunError>>()?;
        if !instances.is_empty() {
            let overdue = instances
                .iter()
                .fold(start + SimDuration(cx.plan.slot_ns * OVERDUE_SLOTS), |at, instance| {
                    at + instance.delay + instance.verify
                });
            cx.core.sidecars.open.insert(ix, Open { instances, overdue, holds: vec![Hold::Never; nodes] });
        }
        Ok(())
    }

    fn instance(&mut self, number: u32) -> Option<&mut Instance> {
        let (ix, position) = decode(number);
        Some(&mut self.open.get_mut(&ix)?.instances[position])
    }

    fn of(&self, ix: BlockIx) -> impl Iterator<Item = &Instance> {
        self.open.get(&ix).into_iter().flat_map(|open| &open.instances)
    }

    /// A trigger has occurred for a block, so the node begins the sidecars that it sends after it.
    pub fn trigger(cx: &mut ChainContext<'_>, ix: BlockIx, trigger: Trigger) {
        for position in 0..cx.core.sidecars.kinds.len() as u32 {
            let (number, node) = (SIDECAR | position << BLOCK_BITS | ix.0, cx.node);
            let Some(instance) =
                cx.core.sidecars.instance(number).filter(|instance| instance.rule.after == trigger)
            else {
                continue;
            };
            let (rule, delay) = (instance.rule, instance.delay);
            for _ in 0..instance.senders.extract_if(.., |sender| *sender == node).count() {
                let is_publisher = rule.from == SidecarSender::Publisher;
                match cx.ledger.get(ix).payload.filter(|_| is_publisher && trigger != Trigger::Payload) {
                    Some(payload) if payload.withheld => {}
                    Some(_) => {
                        cx.timer_at(node, cx.built_at(ix).max(cx.now.time) + delay, ChainTimer::Prove, number)
                    }
                    // It leaves before the transactions. The publisher has only now got these, so nothing there waits for it.
                    None if is_publisher && delay.is_zero() && trigger == Trigger::Payload => {
                        Self::send(cx, number);
                        Self::note(cx, ix, position as usize);
                    }
                    None => cx.timer(delay, ChainTimer::Prove, number),
                }
            }
        }
    }

    /// A sender publishes its message.
    pub fn send(cx: &mut ChainContext<'_>, number: u32) {
        let Some(&mut Instance { bytes, rule, .. }) = cx.core.sidecars.instance(number) else { return };
        let item = cx.create_item(MessageKind::Block, number, bytes, false);
        cx.fabric.file_under(item, rule.topic.on_the_wire());
        cx.publish(item);
        if let (SidecarContents::AccessList, Some(payload)) =
            (rule.holds, &mut cx.ledger.get_mut(decode(number).0).payload)
        {
            payload.access_list = Some((item, cx.fabric.item(item).generation));
        }
    }

    /// The node has received a message, and verifies it.
    pub fn on_item(cx: &mut ChainContext<'_>, number: u32) -> (PassOn, Option<Next>) {
        match cx.core.sidecars.instance(number).map(|instance| instance.verify) {
            None | Some(SimDuration::ZERO) => (PassOn::Now, Self::count(cx, number)),
            Some(verify) => {
                cx.timer(verify, ChainTimer::Proof, number);
                (PassOn::After(verify.0), None)
            }
        }
    }

    /// The node has made or verified a message.
    pub fn count(cx: &mut ChainContext<'_>, number: u32) -> Option<Next> {
        let ((ix, position), instance) = (decode(number), cx.core.sidecars.instance(number)?);
        instance.verified[cx.node.index()] += 1;
        if instance.verified[cx.node.index()] != instance.rule.needed {
            return None;
        }
        let is_awaited = instance.rule.gate(cx.core.validators.of(cx.node)) != AwaitedBy::Nothing;
        let earlier = cx
            .ledger
            .tree
            .ancestors(ix)
            .skip(1)
            .take_while(|block| is_awaited && !cx.ledger.get(*block).closed);
        let is_overdue =
            |block: &BlockIx| cx.core.sidecars.open.get(block).is_some_and(|open| open.overdue < cx.now.time);
        let mut done: Vec<BlockIx> = std::iter::once(ix).chain(earlier.filter(is_overdue)).collect();
        done.reverse();
        done.retain(|block| Self::note(cx, *block, position));
        is_awaited.then_some(Next::Sidecars(done))
    }

    /// The node has a sidecar. Returns whether that is new.
    fn note(cx: &mut ChainContext<'_>, ix: BlockIx, position: usize) -> bool {
        let Some(open) = cx.core.sidecars.open.get_mut(&ix) else { return false };
        let complete = &mut open.instances[position].complete[cx.node.index()];
        let is_new = complete.is_none();
        complete.get_or_insert(cx.now.time);
        // The wait shows in the tables even if the block is verified no later.
        if open.instances[position].rule.awaited_by == AwaitedBy::Execution {
            cx.fabric.witness(cx.node, cx.now.time.0);
        }
        Self::trigger(cx, ix, Trigger::Sidecar(position));
        is_new
    }

    /// Since when a node has all sidecars for which a step waits; `None` while it lacks one.
    pub fn complete_since(
        &self,
        ix: BlockIx,
        Validator { node, validation }: Validator,
        step: AwaitedBy,
    ) -> Option<SimTime> {
        let mut awaited = self.of(ix).filter(|instance| instance.rule.gate(validation) == step);
        awaited.try_fold(SimTime::ZERO, |latest, instance| Some(latest.max(instance.complete[node.index()]?)))
    }

    /// Since when a node has a block's access list, if that is a sidecar.
    pub fn listed_since(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        self.of(ix).find(|instance| instance.rule.holds == SidecarContents::AccessList)?.complete
            [node.index()]
    }

    /// Whether a node had the sidecars that have a deadline in time. That of an access list is the payload's unless it has its own.
    pub fn were_timely(&self, ix: BlockIx, node: NodeId, payload_due: SimTime) -> bool {
        self.of(ix).all(|instance| {
            let due =
                instance.due.or((instance.rule.holds == SidecarContents::AccessList).then_some(payload_due));
            due.is_none_or(|due| instance.complete[node.index()].is_some_and(|at| at <= due))
        })
    }

    /// A node has executed a block. Returns whether it must still wait.
    pub fn hold(&mut self, ix: BlockIx, validator: Validator) -> bool {
        let lacks = self.complete_since(ix, validator, AwaitedBy::Verification).is_none();
        self.open
            .get_mut(&ix)
            .filter(|_| lacks)
            .map(|open| open.holds[validator.node.index()] = Hold::Held)
            .is_some()
    }

    /// Whether a node has executed a block and waits for its sidecars.
    pub fn holds(&self, ix: BlockIx, node: NodeId) -> bool {
        self.open.get(&ix).is_some_and(|open| open.holds[node.index()] == Hold::Held)
    }

    /// Ends that wait if the node has them now.
    pub fn release(&mut self, ix: BlockIx, validator: Validator) -> bool {
        let is_over = self.holds(ix, validator.node)
            && self.complete_since(ix, validator, AwaitedBy::Verification).is_some();
        self.open
            .get_mut(&ix)
            .filter(|_| is_over)
            .map(|open| open.holds[validator.node.index()] = Hold::Released)
            .is_some()
    }

    /// Until when a node's execution or verification of a block had to wait.
    pub fn awaited_until(&self, ix: BlockIx, validator: Validator) -> Option<SimTime> {
        let was_held = self.open.get(&ix)?.holds[validator.node.index()] == Hold::Released;
        self.complete_since(
            ix,
            validator,
            if was_held { AwaitedBy::Verification } else { AwaitedBy::Execution },
        )
    }

    /// Summarises and forgets the sidecars of closed blocks that are long overdue; all of them at [`SimTime::MAX`]. Optional ones
    /// can arrive after finality.
    pub fn summarise(
        &mut self,
        ledger: &Ledger,
        slot: SimDuration,
        now: SimTime,
        mut records: Option<&mut SortedMap<u32, SlotRecord>>,
    ) {
        let of_provers = self.kinds.iter().position(|kind| kind.rule.from.are_provers());
        self.open.retain(|ix, open| {
            let is_over = now == SimTime::MAX
                || ledger.get(*ix).closed && open.overdue + slot * u64::from(OPEN_SLOTS_MAX) < now;
            if let Some((records, position)) = records.as_mut().zip(of_provers).filter(|_| is_over) {
                records.entry(ledger.id(*ix).slot).or_default().proofs_ns = percentiles(
                    open.instances[position].complete.iter().copied(),
                    ledger.slot_start(*ix),
                    [500, 950],
                );
            }
            !is_over
        });
    }
}
