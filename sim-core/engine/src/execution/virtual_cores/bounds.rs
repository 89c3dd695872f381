//! Lower bounds on schedules, and a heuristic that comes close.
//!
//! - `work / N` and the longest transaction bound every schedule that executes each transaction once.
//! - [`pipelined_critical_path_ps`] bounds every schedule in which a transaction reads a value only after the
//!   execution that wrote it ended. A reader may start before its writer ends, as long as it gets to the read
//!   later: so only the rest after the read follows the writer.
//! - [`critical_path_ps`] is the classical path, whole transactions after whole transactions. It bounds
//!   schedules that start a transaction only after all it depends on has ended, such as list scheduling.
//! - [`list_schedule`] is a heuristic, not a bound: Graham's (2 - 1/N) of the optimum among those.

use super::{BlockWork, Conflicts, CoreSchedule};
use sim_model::kernel::sorted::SortedMap;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Lower bound for any schedule on `cores` cores: `max(ceil(work / cores), longest transaction)`, ps.
pub fn resource_bound_ps(work: &BlockWork, cores: u32) -> u64 {
    work.total_ps().div_ceil(u64::from(cores.max(1))).max(work.longest_ps())
}

/// Longest chain of transactions that read each other's values, each counted whole, ps.
pub fn critical_path_ps(work: &BlockWork) -> u64 {
    path(work, |finish_ps, duration_ps, _| finish_ps + duration_ps)
}

/// Longest chain of reads, counting the part of each dependent transaction after its read, ps.
/// Never above [`critical_path_ps`] and never below the longest transaction.
pub fn pipelined_critical_path_ps(work: &BlockWork) -> u64 {
    path(work, |finish_ps, duration_ps, prefix_ps| finish_ps + (duration_ps - prefix_ps))
}

/// The transactions of the chain that [`critical_path_ps`] measures, the last first.
pub(crate) fn critical_path(work: &BlockWork) -> Vec<u32> {
    let conflicts = Conflicts::new(work);
    // By transaction: when it can finish, and the writer that it waits for longest.
    let mut ends: Vec<(u64, Option<u32>)> = Vec::with_capacity(work.transactions.len());
    for (tx, tx_work) in (0..).zip(&work.transactions) {
        let writers = conflicts.dependencies(tx).map(|(writer, _)| (ends[writer as usize].0, Some(writer)));
        let (start_ps, writer) = writers.max().unwrap_or_default();
        ends.push((start_ps + tx_work.duration_ps, writer));
    }
    let last = (0..ends.len() as u32).max_by_key(|tx| ends[*tx as usize].0);
    std::iter::successors(last, |tx| ends[*tx as usize].1).collect()
}

/// By location: [`critical_path_ps`] if there were no other conflict; 0 if no transaction reads another's write of it.
pub(crate) fn chains_by_location_ps(work: &BlockWork) -> Vec<u64> {
    let mut longest_ps = vec![0; work.locations as usize];
    // When the latest writer can finish.
    let mut written_ps: Vec<Option<u64>> = vec![None; work.locations as usize];
    for tx_work in &work.transactions {
        let end = |(location, _): &(u32, u64)| {
            Some((*location, written_ps[*location as usize]? + tx_work.duration_ps))
        };
        let ends: SortedMap<u32, u64> = tx_work.reads.iter().filter_map(end).collect();
        for (location, end_ps) in &ends {
            longest_ps[*location as usize] = longest_ps[*location as usize].max(*end_ps);
        }
        for location in &tx_work.writes {
            written_ps[*location as usize] = Some(ends.get(location).copied().unwrap_or(tx_work.duration_ps));
        }
    }
    longest_ps
}

fn path(work: &BlockWork, after: impl Fn(u64, u64, u64) -> u64) -> u64 {
    let conflicts = Conflicts::new(work);
    let mut finish_ps: Vec<u64> = Vec::with_capacity(work.transactions.len());
    for (tx, tx_work) in work.transactions.iter().enumerate() {
        let earliest = conflicts
            .dependencies(tx as u32)
            .map(|(writer, prefix_ps)| after(finish_ps[writer as usize], tx_work.duration_ps, prefix_ps))
            .fold(tx_work.duration_ps, u64::max);
        finish_ps.push(earliest);
    }
    finish_ps.into_iter().max().unwrap_or(0)
}

/// Greedy list scheduling of the dependency graph: whenever a core is free, it takes the first transaction in
/// block order whose dependencies have ended. Costs nothing but the transactions themselves.
///
/// With an optimum `o` for the same graph, `total <= (2 - 1/cores) o` (Graham 1969); in terms of what can be
/// computed, `total <= work / cores + (1 - 1/cores) critical path`.
pub fn list_schedule(work: &BlockWork, cores: u32) -> CoreSchedule {
    let count = work.transactions.len();
    let conflicts = Conflicts::new(work);
    let mut waits_for = vec![0_u32; count];
    let mut dependents: Vec<Vec<u32>> = vec![Vec::new(); count];
    let mut ready = BinaryHeap::new();
    for tx in 0..count as u32 {
        let mut writers: Vec<u32> = conflicts.dependencies(tx).map(|(writer, _)| writer).collect();
        writers.sort_unstable();
        writers.dedup();
        waits_for[tx as usize] = writers.len() as u32;
        if writers.is_empty() {
            ready.push(Reverse(tx));
        }
        for writer in writers {
            dependents[writer as usize].push(tx);
        }
    }
    let mut schedule =
        CoreSchedule { start_ps: vec![0; count], finish_ps: vec![0; count], ..CoreSchedule::default() };
    let mut free = cores.max(1);
    let mut running = BinaryHeap::new();
    let mut now_ps = 0;
    loop {
        while free > 0
            && let Some(Reverse(tx)) = ready.pop()
        {
            let duration_ps = work.transactions[tx as usize].duration_ps;
            schedule.start_ps[tx as usize] = now_ps;
            schedule.finish_ps[tx as usize] = now_ps + duration_ps;
            schedule.busy_ps += duration_ps;
            running.push(Reverse((now_ps + duration_ps, tx)));
            free -= 1;
        }
        let Some(Reverse((end_ps, tx))) = running.pop() else { break };
        now_ps = end_ps;
        free += 1;
        for &dependent in &dependents[tx as usize] {
            waits_for[dependent as usize] -= 1;
            if waits_for[dependent as usize] == 0 {
                ready.push(Reverse(dependent));
            }
        }
    }
    schedule.total_ps = now_ps;
    schedule
}
