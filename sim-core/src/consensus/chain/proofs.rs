//! Messages that a block causes: proofs of its execution.
//!
//! **Captures.** Each prover begins when it has a block's transactions, and publishes a proof after a time that grows with the gas.
//! Nodes verify a proof before they forward and count it. A block counts as executed at a node only when it has enough proofs,
//! so whatever waits for execution also waits for them: the vote on the block, or under ePBS the vote on the next one.
//!
//! **Leaves out.** The witness that a prover needs; a prover's capacity (it proves any number of blocks at once); the cost of fetching
//! proofs by request: a node that was down needs none for the blocks it missed, and overdue proofs come with those of a descendant. Nodes
//! execute the block as well.
//!
//! **Parameters.** [`ProofsPlan`]. **Source.** EIP-8025, in which proofs are optional (`needed` is 0).
//! **Checked against** times worked out by hand in `tests/it/proofs.rs`.

use super::progress::OPEN_SLOTS_MAX;
use super::{Context, Next};
use crate::chain::tree::BlockIx;
use crate::consensus::beacon::ProofsPlan;
use crate::consensus::ledger::Ledger;
use crate::consensus::slot_record::percentiles;
use crate::consensus::{PassOn, SlotRecord};
use crate::execution::host::ChainTimer;
use crate::kernel::ids::NodeId;
use crate::kernel::sorted::SortedMap;
use crate::kernel::time::{SimDuration, SimTime};
use crate::net::message::{MessageKind, Topic};

/// Proofs are overdue this many slots after their block's slot began and its proving time has passed.
const OVERDUE_SLOTS: u64 = 2;

/// The proofs of one block at one node.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    verified: u32,
    /// When it had enough.
    complete: Option<SimTime>,
    /// It executed the block before that.
    waited: bool,
}

/// The provers of a chain, and the proofs of its recent blocks.
#[derive(Clone, Debug)]
pub(crate) struct Proofs {
    plan: ProofsPlan,
    provers: Vec<NodeId>,
    /// By block and node.
    open: SortedMap<BlockIx, Vec<Progress>>,
}

impl Proofs {
    /// Nothing is proved yet.
    pub fn new(plan: ProofsPlan, provers: Vec<NodeId>) -> Self {
        Self { plan, provers, open: SortedMap::new() }
    }

    pub(super) fn open(&mut self, ix: BlockIx, nodes: usize) {
        self.open.insert(ix, vec![Progress::default(); nodes]);
    }

    /// Summarises and forgets the proofs of closed blocks that are long overdue; all of them at [`SimTime::MAX`]. Optional ones
    /// can arrive after finality.
    pub(super) fn summarise(
        &mut self,
        ledger: &Ledger,
        slot: SimDuration,
        now: SimTime,
        records: &mut SortedMap<u32, SlotRecord>,
    ) {
        let is_over = |ix: &BlockIx| {
            now == SimTime::MAX
                || ledger.get(*ix).closed
                    && overdue(&self.plan, ledger, *ix, slot) + slot * u64::from(OPEN_SLOTS_MAX) < now
        };
        self.open.retain(|ix, all| {
            let is_over = is_over(ix);
            if is_over {
                let complete = all.iter().map(|progress| progress.complete);
                records.entry(ledger.id(*ix).slot).or_default().proofs_ns =
                    percentiles(complete, ledger.slot_start(*ix), [500, 950]);
            }
            !is_over
        });
    }

    fn progress(&mut self, ix: BlockIx, node: NodeId) -> Option<&mut Progress> {
        self.open.get_mut(&ix).map(|all| &mut all[node.index()])
    }

    /// A node has executed a block. Returns whether it must still wait for proofs.
    pub(super) fn hold(&mut self, ix: BlockIx, node: NodeId) -> bool {
        let is_needed = self.plan.needed > 0;
        let Some(progress) = self.progress(ix, node) else { return false };
        progress.waited = is_needed && progress.complete.is_none();
        progress.waited
    }

    /// Whether a node has executed a block and waits for its proofs.
    pub(super) fn holds(&self, ix: BlockIx, node: NodeId) -> bool {
        self.open.get(&ix).is_some_and(|all| all[node.index()].waited && all[node.index()].complete.is_none())
    }

    /// Until when a node that had executed a block waited for its proofs.
    pub(super) fn awaited_until(&self, ix: BlockIx, node: NodeId) -> Option<SimTime> {
        let progress = self.open.get(&ix)?[node.index()];
        progress.complete.filter(|_| progress.waited)
    }

    /// The node has a block's transactions. If it is a prover, it begins.
    pub(super) fn begin(&self, cx: &mut Context<'_>, ix: BlockIx) {
        if self.provers.contains(&cx.node) {
            cx.timer(proving_time(&self.plan, cx.ledger, ix), ChainTimer::Prove, ix.0);
        }
    }

    /// A prover publishes its proof and counts it.
    pub(super) fn publish(&mut self, cx: &mut Context<'_>, ix: BlockIx) -> Option<Next> {
        let item = cx.create_item(MessageKind::Block, ix.0, self.plan.bytes, false);
        cx.fabric.file_under(item, Topic::Proof);
        cx.publish(item);
        self.count(cx, ix)
    }

    /// A proof is complete at the node, which verifies it.
    pub(super) fn on_item(&self, cx: &mut Context<'_>, ix: BlockIx) -> PassOn {
        cx.timer(SimDuration(self.plan.verify_ns), ChainTimer::Proof, ix.0);
        PassOn::After(self.plan.verify_ns)
    }

    /// The node has verified a proof.
    pub(super) fn count(&mut self, cx: &Context<'_>, ix: BlockIx) -> Option<Next> {
        let ProofsPlan { needed, provers, .. } = self.plan;
        let progress = self.progress(ix, cx.node)?;
        progress.verified += 1;
        if progress.complete.is_some() || progress.verified < if needed == 0 { provers } else { needed } {
            return None;
        }
        let (ledger, slot) = (&*cx.ledger, SimDuration(cx.plan.slot_ns));
        let open = ledger.tree.ancestors(ix).take_while(|block| needed > 0 && !ledger.get(*block).closed);
        let mut done = vec![ix];
        done.extend(open.skip(1).filter(|block| overdue(&self.plan, ledger, *block, slot) < cx.now.time));
        done.retain(|ix| {
            let progress = self.progress(*ix, cx.node).filter(|progress| progress.complete.is_none());
            progress.is_some_and(|progress| {
                progress.complete = Some(cx.now.time);
                progress.waited
            })
        });
        done.reverse();
        Some(Next::Proved(done))
    }
}

fn proving_time(plan: &ProofsPlan, ledger: &Ledger, ix: BlockIx) -> SimDuration {
    let gas = u128::from(ledger.get(ix).block.header.gas_used);
    SimDuration(plan.delay_ns + (gas * u128::from(plan.per_mgas_ns) / 1_000_000) as u64)
}

fn overdue(plan: &ProofsPlan, ledger: &Ledger, ix: BlockIx, slot: SimDuration) -> SimTime {
    ledger.slot_start(ix) + proving_time(plan, ledger, ix) + slot * OVERDUE_SLOTS
}
