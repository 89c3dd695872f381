//! What interventions change for a chain: its gas limit, and what its blocks cost to execute.
//!
//! A block is priced for every hardware class when it is built, and again when execution changes while it is
//! open. An execution that has begun keeps its duration ([`Chain::note_running`]); how long one took can be
//! told afterwards ([`Chain::executed_in`]). A closed block keeps its last price.

use super::Chain;
use crate::chain::tree::BlockIx;
use crate::execution::params::Pipeline;
use crate::kernel::ids::NodeId;
use crate::workload::Pricing;

/// A deadline, and from which slots on it is another.
#[derive(Clone, Debug, Default)]
pub(in crate::consensus) struct Turned(Vec<(u32, u64)>);

impl Turned {
    /// The deadline in a slot, where it was `first_ns` in the beginning.
    pub fn at(&self, slot: u32, first_ns: u64) -> u64 {
        self.0.iter().rev().find(|(from, _)| *from <= slot).map_or(first_ns, |(_, ns)| *ns)
    }
}

impl Chain {
    /// Votes are due so long after the start of a slot, ns: from the slot after the next on, whose timers are not set yet.
    pub fn set_votes_by(&mut self, now_ns: u64, ns: u64) {
        let from = (now_ns / self.plan.slot_ns) as u32 + 2;
        self.votes_by.0.push((from, ns));
    }

    /// Payloads are due so long after the start of a slot, ns: from the slot after the next on.
    pub fn set_payload_due(&mut self, now_ns: u64, ns: u64) {
        let from = (now_ns / self.plan.slot_ns) as u32 + 2;
        if let Some(payloads) = &mut self.payloads {
            payloads.due.0.push((from, ns));
        }
    }

    /// When the votes of a slot are due after its start, ns.
    pub fn votes_by_ns(&self, slot: u32) -> u64 {
        self.votes_by.at(slot, self.plan.attest_by_ns)
    }

    /// When the payload of a slot is due after its start, ns; `None` where blocks come whole.
    pub(in crate::consensus) fn payload_due_ns(&self, slot: u32) -> Option<u64> {
        self.payloads.as_ref().map(|payloads| payloads.due.at(slot, payloads.plan.due_ns))
    }

    /// Blocks that nodes take from now on are executed at another time. What waits goes on waiting until a node has next
    /// executed something.
    pub fn set_pipeline(&mut self, pipeline: Pipeline) {
        if self.payloads.is_none() && pipeline != self.pipeline {
            self.pipeline = pipeline;
            self.was_turned = true;
            self.ledger.accept_apart();
        }
    }

    /// Blocks built from now on hold at most this much gas.
    pub fn set_gas_limit(&mut self, gas_limit: u64) {
        self.gas_limit = gas_limit;
        if let Some(users) = self.source.users_mut() {
            users.set_gas_limit(gas_limit);
        }
    }

    /// Executions that begin at `at_ns` or later are priced in another way.
    pub fn reprice(&mut self, at_ns: u64, pricing: &Pricing) {
        self.source.set_pricing(pricing);
        for ix in self.ledger.handles() {
            let block = self.ledger.get_mut(ix);
            if let Some(trace) = &block.trace {
                let new = pricing.durations_ns(trace);
                let old = std::mem::replace(&mut block.durations_ns, new);
                block.earlier_ns.push((at_ns, old));
            }
        }
    }

    /// An execution had begun when execution changed: it takes this long all the same.
    pub fn note_running(&mut self, ix: BlockIx, node: NodeId, duration_ns: u64) {
        self.running.insert((ix, node), duration_ns);
    }

    /// How long a node of a hardware class took, or takes, to execute a block when it is done at `end_ns`.
    pub fn executed_in(&self, ix: BlockIx, node: NodeId, class: usize, end_ns: u64) -> u64 {
        if let Some(ns) = self.running.get(&(ix, node)) {
            return *ns;
        }
        let block = self.ledger.get(ix);
        // Not met by any change, so all of it lies before one or after.
        let earlier = block.earlier_ns.iter().find(|(until_ns, _)| end_ns <= *until_ns);
        earlier.map_or(&block.durations_ns, |(_, durations)| durations)[class]
    }

    /// Nothing more happens to a block: what is needed only for that goes.
    pub fn settle(&mut self, ix: BlockIx) {
        let block = self.ledger.get_mut(ix);
        block.trace = None;
        block.earlier_ns = Vec::new();
        self.forget_waits(ix);
        self.slots.on_closed(ix);
        let nodes = (ix, NodeId(0))..=(ix, NodeId(u32::MAX));
        let done: Vec<_> = self.running.range(nodes).map(|(key, _)| *key).collect();
        for key in done {
            self.running.remove(&key);
        }
    }
}
