//! Finality by epochs: Casper FFG.
//!
//! **Captures.** A block includes the aggregates of the last two epochs that its proposer has seen, whose target is the checkpoint
//! of its own branch, and which add a signer. The state after it is in `casper`. Finality therefore stops while over a third of the
//! stake is silent, and returns with it or through the inactivity leak. Every node processes the transition at the start of an
//! epoch, and takes none of its blocks before it is done. The run starts in a healthy chain.
//!
//! **Leaves out.** Attestations with a wrong target, which real blocks may include; the limit of attestations in a block.
//!
//! **Parameters.** [`EpochsPlan`]. **Source.** Consensus specification 1.7.0a13; EIP-7045. **Checked against** the slots at which
//! blocks become final, in `tests/it/epochs.rs`, and against the specification in `validation/specification`.

use super::attestations::Attestations;
use super::casper::{CasperState, Checkpoints};
use super::validators::Validators;
use crate::chain::tree::{BlockIx, BlockTree};
use crate::consensus::chain::ChainContext;
use crate::consensus::ledger::GENESIS;
use crate::consensus::signers::{Ballot, Signers};
use crate::execution::host::SlotTimer;
use sim_model::consensus::beacon::EpochsPlan;
use sim_model::consensus::slot_record::SlotRecord;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;
use std::sync::Arc;

/// The consensus contents of a block, and the state after it.
#[derive(Clone, Debug)]
pub(super) struct ConsensusContents {
    pub state: CasperState,
    /// The checkpoints if its epoch ended with it.
    pub unrealised: Checkpoints,
    /// The numbers of its aggregates.
    pub aggregates: Vec<u32>,
}

/// The epochs of a chain.
#[derive(Clone, Debug)]
pub(crate) struct Epochs {
    pub plan: EpochsPlan,
    pub attestations: Attestations,
    /// The run waits until this slot is final; `None` if it does not wait.
    pub awaited_slot: Option<u32>,
    /// By block.
    contents: Vec<Arc<ConsensusContents>>,
    /// By node: the latest epoch whose transition it has processed.
    reached: Vec<u32>,
}

impl Epochs {
    /// A healthy chain at its genesis.
    pub fn new(plan: EpochsPlan, attestations: Attestations, nodes: u32, awaited_slot: u32) -> Self {
        let state = CasperState::genesis(&attestations.validators);
        let genesis =
            ConsensusContents { unrealised: state.checkpoints.clone(), state, aggregates: Vec::new() };
        let (contents, reached) = (vec![Arc::new(genesis)], vec![0; nodes as usize]);
        Self { awaited_slot: plan.until_final.then_some(awaited_slot), plan, attestations, contents, reached }
    }

    pub(super) fn validators(&self) -> &Validators {
        &self.attestations.validators
    }

    pub(super) fn contents(&self, ix: BlockIx) -> &ConsensusContents {
        &self.contents[ix.index()]
    }

    /// Whether a node may take a block of `slot`.
    pub fn has_reached(&self, node: NodeId, slot: u32) -> bool {
        self.reached[node.index()] >= slot / self.plan.slots
    }

    /// The target of an attestation for `head` in `slot`.
    pub(super) fn target(&self, tree: &BlockTree, head: BlockIx, slot: u32) -> BlockIx {
        tree.ancestor_at_slot(head, slot - slot % self.plan.slots)
    }

    /// The state after `block`, advanced through empty slots to an epoch.
    pub(super) fn state_in(&self, tree: &BlockTree, block: BlockIx, epoch: i64) -> CasperState {
        let mut state = self.contents(block).state.clone();
        while state.epoch < epoch {
            state.advance(self.validators(), self.plan.inactivity_quotient, tree, block);
        }
        state
    }

    /// Adds the signers of an aggregate to the messages of its slot.
    fn include(&self, messages: &mut Signers, ballot: Ballot, signers: &Signers) {
        for signer in signers.iter() {
            let (_, message) = self.validators().message(ballot.cohort, signer);
            messages.insert(message, self.validators().in_message(message));
        }
    }

    /// A proposer has built a block, with the aggregates that it knows.
    pub fn on_built(&mut self, tree: &BlockTree, ix: BlockIx, proposer: NodeId) {
        let (slot, parent, validators) =
            (tree.id(ix).slot, tree.parent(ix).unwrap_or(GENESIS), self.validators());
        let mut state = self.state_in(tree, parent, validators.epoch(slot));
        let (slots, mut aggregates) = (validators.first_slot(state.epoch - 1)..slot, Vec::new());
        for (number, aggregate) in self.attestations.pool.counted_by(proposer, slots) {
            let ballot = aggregate.ballot;
            let is_new = |signer: u32| {
                let (_, message) = validators.message(ballot.cohort, signer);
                state.included.get(&ballot.slot).is_none_or(|messages| !messages.contains(message))
            };
            if aggregate.signers.iter().any(is_new)
                && self.target(tree, ballot.block, ballot.slot) == self.target(tree, parent, ballot.slot)
            {
                self.include(
                    Arc::make_mut(state.included.entry(ballot.slot).or_default()),
                    ballot,
                    &aggregate.signers,
                );
                aggregates.push(number);
            }
        }
        let mut ended = state.clone();
        ended.justify(validators, tree, ix);
        debug_assert_eq!(ix.index(), self.contents.len());
        self.contents.push(Arc::new(ConsensusContents { state, unrealised: ended.checkpoints, aggregates }));
    }

    /// A node learns the attestations in a block.
    pub(super) fn on_accepted(&mut self, ix: BlockIx, node: NodeId) {
        self.contents[ix.index()]
            .aggregates
            .iter()
            .for_each(|number| _ = self.attestations.pool.mark(*number, node));
    }

    /// The epochs from the justified and from the finalised checkpoint of `head` to `slot`.
    pub fn lag(&self, tree: &BlockTree, head: BlockIx, slot: u32) -> [u64; 2] {
        let epoch = self.validators().epoch(slot);
        // Later epochs without a block justify nothing.
        let state = self.state_in(tree, head, epoch.min(self.contents(head).state.epoch + 2));
        let Checkpoints { justified, finalised } = state.checkpoints;
        [justified, finalised].map(|checkpoint| (epoch.max(state.epoch) - checkpoint.epoch) as u64)
    }

    /// Adds the canonical chain's data to a slot's record.
    pub fn complete(&self, tree: &BlockTree, canonical: &[BlockIx], record: &mut SlotRecord) {
        let (slot, slots) = (record.slot, self.plan.slots);
        let last_until = |slot: u32| canonical[canonical.partition_point(|ix| tree.id(*ix).slot <= slot) - 1];
        [record.epochs_since_justification, record.epochs_since_finality] =
            self.lag(tree, last_until(slot), slot).map(Some);
        record.attestations = Some(self.validators().layout.votes.into());
        record.effective_balance_gwei = Some(self.contents(last_until(slot)).state.balances.total_gwei);
        if tree.id(last_until(u32::MAX)).slot > slot {
            let last = &self.contents(last_until((slot / slots + 2) * slots - 1)).state;
            record.included = Some(last.included.get(&slot).map_or(0, |messages| messages.weight()));
        }
    }

    /// The maximum number of attestations of `slot` that the next block of the canonical chain could include.
    pub fn includable(&self, tree: &BlockTree, canonical: &[BlockIx], slot: u32) -> u64 {
        let target = self.target(tree, canonical.last().copied().unwrap_or(GENESIS), slot);
        let mut messages = Signers::default();
        for (_, aggregate) in
            self.attestations.pool.iter().filter(|(_, aggregate)| aggregate.ballot.slot == slot)
        {
            if self.target(tree, aggregate.ballot.block, slot) == target {
                self.include(&mut messages, aggregate.ballot, &aggregate.signers);
            }
        }
        messages.weight()
    }

    /// The validators of the node that are due in `slot` attest to a block, and to its payload if `is_full`.
    pub(super) fn attest(&mut self, cx: &mut ChainContext<'_>, slot: u32, head: BlockIx, is_full: bool) {
        if cx.ledger.id(head).slot == slot {
            cx.ledger.get_mut(head).votes_stake += cx.schedule.stake(cx.node);
        }
        self.attestations.attest(cx, slot, (head, is_full));
    }

    fn transition(&self, cx: &ChainContext<'_>) -> SimDuration {
        self.attestations.verifiers.on_one_core(cx.fabric, cx.node, self.plan.transition_ns)
    }

    /// Sets the node's timer for the end of the transition to the epoch after the one that it has reached.
    pub(super) fn schedule(&self, cx: &mut ChainContext<'_>) {
        let start = cx.slot_start((self.reached[cx.node.index()] + 1) * self.plan.slots);
        cx.timer(start.saturating_since(cx.now.time) + self.transition(cx), SlotTimer::Epoch, 0);
    }

    /// The node has processed a transition, or has caught up after an outage.
    pub(super) fn on_transition(&mut self, cx: &mut ChainContext<'_>) {
        let slot = ((cx.now.time - self.transition(cx)).0 / cx.plan.slot_ns) as u32;
        self.reached[cx.node.index()] = slot / self.plan.slots;
        self.schedule(cx);
    }
}
