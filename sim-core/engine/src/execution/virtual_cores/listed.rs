//! `AccessList`: the block's access list specifies what every transaction will see (EIP-7928).
//!
//! **Captures.** Transactions in a given order, each on the first core that is free. None waits for another, and none is executed
//! again. What a transaction writes is compared with the list, each value at the cost of validating a read. **Leaves out** prefetching the state
//! that the list names.
//! **Source** EIP-7928. **Checked against** the bounds of
//! [`bounds`](super::bounds) in `tests/it/execution_schedules.rs`.

use super::{BlockWork, CoreSchedule};
use sim_model::execution::machine::{Costs, stretch};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Replays a block in block order on `cores` cores (at least one).
pub fn replay(work: &BlockWork, cores: u32, costs: &Costs) -> CoreSchedule {
    replay_in_order(work, 0..work.transactions.len(), cores, costs)
}

/// Like [`replay`], but starts the transactions in the order of these positions.
pub(crate) fn replay_in_order(
    work: &BlockWork,
    order: impl IntoIterator<Item = usize>,
    cores: u32,
    costs: &Costs,
) -> CoreSchedule {
    let count = work.transactions.len();
    let cores = (cores.max(1) as usize).min(count.max(1));
    let efficiency = costs.efficiency_ppm(cores);
    let mut free: BinaryHeap<Reverse<(u64, usize)>> = (0..cores).map(|core| Reverse((0, core))).collect();
    let mut schedule =
        CoreSchedule { start_ps: vec![0; count], finish_ps: vec![0; count], ..CoreSchedule::default() };
    for position in order {
        let tx = &work.transactions[position];
        let Reverse((start_ps, core)) = free.pop().expect("at least one core");
        let work_ps = tx.duration_ps + costs.dispatch_ps + costs.validate_read_ps * tx.write_count();
        let busy_ps = stretch(work_ps, efficiency);
        free.push(Reverse((start_ps + busy_ps, core)));
        (schedule.start_ps[position], schedule.finish_ps[position]) = (start_ps, start_ps + busy_ps);
        schedule.busy_ps += busy_ps;
    }
    schedule.total_ps = schedule.finish_ps.iter().copied().max().unwrap_or(0);
    schedule
}
