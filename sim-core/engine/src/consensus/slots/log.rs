//! The inputs and decisions of one node's fork choice, so that another implementation can replay them.
//!
//! Only chains with epochs have a log. A block is named by its slot, and a validator is a group whose attestations travel as one
//! message.

use super::Slots;
use super::casper::EpochCheckpoint;
use super::epochs::Epochs;
use super::fork_choice::ForkChoiceHead;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::payload::PayloadTally;
use crate::kernel::event::Moment;
use serde::Serialize;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;

/// The signers of an aggregate, and what they have signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LoggedAggregate {
    /// The slot of the attestations.
    pub slot: u32,
    /// The head.
    pub block: u32,
    /// The block of the target checkpoint.
    pub target: u32,
    /// Whether they vote for the payload of an earlier block.
    pub is_full: bool,
    /// The signers.
    pub validators: Vec<u32>,
}

/// An input or a decision of the fork choice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Logged {
    /// The first entry.
    Genesis {
        /// The number of validators.
        validators: u32,
        /// By slot: the remainder, modulo the epoch's length, of the validators that attest. Those of slot 0 count as having done so.
        turns: Vec<u32>,
    },
    /// The node has accepted a block.
    Block {
        /// The block.
        block: u32,
        /// Its parent.
        parent: u32,
        /// Whether it builds on its parent's payload.
        is_full: bool,
        /// The attestations in it.
        aggregates: Vec<LoggedAggregate>,
    },
    /// The node has verified an aggregate from gossip.
    Aggregate(LoggedAggregate),
    /// The node has executed a payload.
    Payload {
        /// Its block.
        block: u32,
    },
    /// All votes of a payload committee that the node knows.
    Committee {
        /// The block of the payload.
        block: u32,
        /// The seats that have voted no and yes on the payload.
        is_present: [u32; 2],
        /// The same on its blobs.
        is_available: [u32; 2],
    },
    /// The node has chosen its head.
    Head {
        /// The block.
        block: u32,
        /// Whether its payload counts.
        is_full: bool,
        /// The epoch and the block of the justified checkpoint.
        justified: (i64, u32),
        /// The same of the finalised one.
        finalised: (i64, u32),
        /// The total effective balance of the justified checkpoint.
        balance_gwei: u64,
    },
    /// The node has run the fast confirmation rule.
    Confirmation {
        /// The latest confirmed block; `None` if it is from before the run.
        block: Option<u32>,
    },
    /// The node has chosen what to build on.
    Proposal {
        /// When it signs after the slot's start, ns.
        signing_ns: u64,
        /// The parent.
        parent: u32,
        /// Whether it builds on the parent's payload.
        is_full: bool,
    },
}

/// By logged node: the entries with their times, ns.
pub(super) type NodeLogs = SortedMap<NodeId, Vec<(u64, Logged)>>;

impl Slots {
    /// Keeps a log for a node from now on, if the chain has epochs.
    pub(crate) fn start_log(&mut self, node: NodeId) {
        let Some(validators) = self.epochs().map(Epochs::validators) else { return };
        let turns = (0..self.last_slot + self.open_slots()).map(|slot| validators.turn(slot)).collect();
        self.slots.log.insert(node, vec![(0, Logged::Genesis { validators: validators.groups(), turns })]);
    }

    pub(crate) fn log_of(&self, node: NodeId) -> &[(u64, Logged)] {
        self.slots.log.get(&node).map_or(&[], Vec::as_slice)
    }

    #[inline]
    fn log(&mut self, node: NodeId, now: Moment, entry: impl FnOnce(&Self) -> Option<Logged>) {
        if self.slots.log.contains_key(&node) {
            let entry = entry(self).map(|entry| (now.time.0, entry));
            self.slots.log.entry(node).or_default().extend(entry);
        }
    }

    fn name(&self, ix: BlockIx) -> u32 {
        self.ledger.id(ix).slot
    }

    fn logged_aggregate(&self, number: u32) -> Option<LoggedAggregate> {
        let epochs = self.epochs()?;
        let aggregate = epochs.attestations.pool.get(number)?;
        let group = |signer: u32| epochs.validators().group_of(aggregate.ballot.cohort, signer);
        Some(LoggedAggregate {
            slot: aggregate.ballot.slot,
            block: self.name(aggregate.ballot.block),
            target: self.name(epochs.target(
                &self.ledger.tree,
                aggregate.ballot.block,
                aggregate.ballot.slot,
            )),
            is_full: aggregate.ballot.is_full,
            validators: aggregate.signers.iter().map(group).collect(),
        })
    }

    pub(super) fn log_block(&mut self, node: NodeId, now: Moment, ix: BlockIx) {
        self.log(node, now, |chain| {
            let numbers = &chain.epochs()?.contents(ix).aggregates;
            Some(Logged::Block {
                block: chain.name(ix),
                parent: chain.name(chain.ledger.parent(ix)),
                is_full: chain.ledger.extends_payload(ix),
                aggregates: numbers.iter().filter_map(|number| chain.logged_aggregate(*number)).collect(),
            })
        });
    }

    /// The aggregates in a message that the node has counted.
    pub(in crate::consensus) fn log_aggregates(&mut self, node: NodeId, now: Moment, message: u32) {
        if self.slots.log.contains_key(&node) {
            let numbers = self.epochs().map(|epochs| epochs.attestations.counted_in(now, node, message));
            for number in numbers.unwrap_or_default() {
                self.log(node, now, |chain| chain.logged_aggregate(number).map(Logged::Aggregate));
            }
        }
    }

    pub(super) fn log_payload(&mut self, node: NodeId, now: Moment, ix: BlockIx) {
        self.log(node, now, |chain| {
            chain.payloads.as_ref().map(|_| Logged::Payload { block: chain.name(ix) })
        });
    }

    pub(super) fn log_committee(&mut self, node: NodeId, now: Moment, ix: BlockIx, verdict: PayloadTally) {
        let PayloadTally { is_present, is_available } = verdict;
        self.log(node, now, |chain| {
            Some(Logged::Committee { block: chain.name(ix), is_present, is_available })
        });
    }

    pub(super) fn log_head(
        &mut self,
        node: NodeId,
        now: Moment,
        ForkChoiceHead { block, is_full }: ForkChoiceHead,
    ) {
        self.log(node, now, |chain| {
            let checkpoints = &chain.slots.fork_choice.store(node).finality.as_ref()?.realised;
            let named = |checkpoint: &EpochCheckpoint| (checkpoint.epoch, chain.name(checkpoint.block));
            Some(Logged::Head {
                block: chain.name(block),
                is_full,
                justified: named(&checkpoints.justified),
                finalised: named(&checkpoints.finalised),
                balance_gwei: checkpoints.justified.balances.total_gwei,
            })
        });
    }

    pub(super) fn log_confirmation(&mut self, node: NodeId, now: Moment, block: Option<BlockIx>) {
        self.log(node, now, |chain| Some(Logged::Confirmation { block: block.map(|ix| chain.name(ix)) }));
    }

    pub(super) fn log_proposal(
        &mut self,
        node: NodeId,
        now: Moment,
        signing_ns: u64,
        ForkChoiceHead { block, is_full }: ForkChoiceHead,
    ) {
        self.log(node, now, |chain| {
            Some(Logged::Proposal { signing_ns, parent: chain.name(block), is_full })
        });
    }
}
