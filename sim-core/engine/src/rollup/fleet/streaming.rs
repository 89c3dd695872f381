//! Takes the transactions of users out of a running fleet once no event can refer to them.

use crate::rollup::liquidity::markets::Markets;
use crate::rollup::venue::core::FleetCore;
use crate::rollup::venue::resend::first_timeout_ns;
use sim_model::rollup::record::{DROP_REASONS, Fate};
use sim_model::rollup::settled::{STREAMED_FROM, Settled};

/// How far the transactions of a fleet have been taken out.
#[derive(Clone, Default)]
pub(super) struct Taken {
    /// The first handle that was not examined. Earlier ones that were not taken stay until the end.
    next: usize,
    pub included: u64,
    pub dropped: [u64; DROP_REASONS.len()],
}

impl Taken {
    /// Takes out the settled transactions if there are enough, and passes each to `take` with its RPC node, in the order of
    /// their submission. The first `users` RPC nodes are those of users.
    pub fn more(
        &mut self,
        core: &mut FleetCore,
        markets: &mut Markets,
        users: usize,
        now_ns: u64,
        lot: Option<usize>,
        mut take: impl FnMut(usize, Settled),
    ) {
        let (plan, end) = (&core.config.plan, core.txs.len());
        if !plan.can_stream() || end - self.next < lot.unwrap_or(STREAMED_FROM) {
            return;
        }
        let timeout_ns = first_timeout_ns(plan);
        for handle in self.next..end {
            let (tx, rpc_node) = (core.txs[handle], usize::from(core.txs[handle].rpc_node));
            if rpc_node < users && !tx.answered && now_ns < tx.submitted_ns + timeout_ns {
                break;
            }
            self.next += 1;
            // A retransmission may still be in flight.
            if rpc_node < users && tx.answered && !tx.was_resent {
                take(rpc_node, settled(core, markets, handle as u32));
                match tx.fate {
                    Fate::Dropped(reason) => self.dropped[usize::from(reason)] += 1,
                    _ => self.included += 1,
                }
                markets.forget(handle as u32);
                core.calls.remove(&(handle as u32));
                core.write_sets.remove(&(handle as u32));
                core.txs.forget(handle);
            }
        }
    }
}

/// The current state of a transaction in `core`.
pub(super) fn settled(core: &FleetCore, markets: &Markets, handle: u32) -> Settled {
    let tx = &core.txs[handle as usize];
    let is_included = tx.fate == Fate::Included;
    Settled {
        of_burst: core.config.burst_of(tx.draws).is_some(),
        sequence: tx.sequence,
        rollup: tx.rollup,
        kind: tx.kind,
        fate: tx.fate,
        submitted_ns: tx.submitted_ns,
        later_ns: [tx.received_ns, tx.executed_ns, tx.soft_ns]
            .map(|ns| (ns > 0).then(|| ns - tx.submitted_ns)),
        batch: tx.batch,
        position: tx.position,
        paid: tx.paid.filter(|_| is_included),
        trade: markets.trades().swap(handle).filter(|_| is_included).map(Box::new),
    }
}
