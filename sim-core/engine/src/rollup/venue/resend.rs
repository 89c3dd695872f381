//! Retransmission of unanswered transactions by RPC nodes.
//!
//! **Captures.** A message to a sequencer's node that is down is lost, and so is a sequencer's answer to an RPC node that is
//! down. An RPC node therefore retransmits a transaction that has had no answer for two blocks and [`GRACE_NS`]; then after twice
//! as long, four times, and so on, up to [`DOUBLINGS_MAX`]. A sequencer that has it already does nothing while it waits, and
//! repeats its answer if there was one. An RPC node has one timer, and only while something is unanswered; where nothing is lost
//! and nothing waits that long, no message is sent. Messages within a node are never lost.
//!
//! **Leaves out.** Users who give up or turn to another node; messages of bridges. Based rollups have their own rule (`based`).
//! **Parameters** [`GRACE_NS`], [`DOUBLINGS_MAX`]: our assumptions. **Checked against** an outage after which every transaction
//! is included (`tests/it/rollup_outages.rs`). May import what `rollup` may. Must never be true: that a transaction counts twice,
//! or that an RPC node reports one twice.

use super::context::FleetContext;
use crate::execution::host::FleetTimer;
use sim_model::kernel::sorted::SortedSet;
use sim_model::rollup::model::FleetModel;

/// The time allowed for a reply in addition to two blocks, ns: a few round trips and a busy sequencer.
pub const GRACE_NS: u64 = 5_000_000_000;
/// Maximum number of doublings of the timeout.
pub const DOUBLINGS_MAX: u8 = 6;
/// Distinguishes a retransmission from the first attempt.
pub(crate) const AGAIN: u64 = 1 << 51;

/// How long an RPC node waits before its first retransmission, ns.
pub(crate) fn first_timeout_ns(plan: &FleetModel) -> u64 {
    2 * plan.rules.block_ns + GRACE_NS
}

/// The transactions for which an RPC node awaits a reply.
#[derive(Clone, Debug, Default)]
struct Unanswered {
    /// By retransmission time: the transaction, and its retransmissions so far.
    due: SortedSet<(u64, u32, u8)>,
    timer_pending: bool,
}

/// The retransmission timers of all RPC nodes.
#[derive(Clone, Debug)]
pub(crate) struct Resends {
    by_rpc_node: Vec<Unanswered>,
    sent: u64,
}

impl Resends {
    pub fn new(rpc_nodes: usize) -> Self {
        Self { by_rpc_node: vec![Unanswered::default(); rpc_nodes], sent: 0 }
    }

    /// Retransmissions so far.
    pub fn sent(&self) -> u64 {
        self.sent
    }

    /// An RPC node has sent a transaction to another node, after `times` earlier attempts, and waits for the reply.
    pub fn await_reply(&mut self, cx: &mut FleetContext<'_>, tx: u32, times: u8) {
        let rpc_node = usize::from(cx.core.txs[tx as usize].rpc_node);
        let timeout_ns = first_timeout_ns(&cx.config().plan) << times.min(DOUBLINGS_MAX);
        self.by_rpc_node[rpc_node].due.insert((cx.now_ns + timeout_ns, tx, times));
        self.set_timer(cx, rpc_node);
    }

    fn set_timer(&mut self, cx: &mut FleetContext<'_>, rpc_node: usize) {
        let unanswered = &mut self.by_rpc_node[rpc_node];
        if let Some((due_ns, ..)) = unanswered.due.first().copied().filter(|_| !unanswered.timer_pending) {
            unanswered.timer_pending = true;
            let node = cx.core.rpc_nodes[rpc_node].node;
            cx.timer(due_ns.saturating_sub(cx.now_ns), node, FleetTimer::Resend, rpc_node as u32);
        }
    }

    /// An RPC node calls `send` for each transaction that has timed out, with the bits that mark the attempt.
    pub fn on_timer(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc_node: usize,
        send: impl Fn(&mut FleetContext<'_>, u32, u64),
    ) {
        self.by_rpc_node[rpc_node].timer_pending = false;
        while let Some((due_ns, tx, times)) = self.by_rpc_node[rpc_node].due.first().copied() {
            let answered = !cx.core.txs.has(tx as usize) || cx.core.txs[tx as usize].answered;
            if !answered && due_ns > cx.now_ns {
                break;
            }
            self.by_rpc_node[rpc_node].due.pop_first();
            if !answered {
                let times = times.saturating_add(1);
                self.sent += 1;
                cx.core.txs[tx as usize].was_resent = true;
                send(cx, tx, AGAIN | u64::from(times.min(15)) << 52);
                self.await_reply(cx, tx, times);
            }
        }
        self.set_timer(cx, rpc_node);
    }
}
