//! The first transactions of a block on a machine's cores, for a picture of their conflicts.

use crate::execution::block_time::BlockTimer;
use crate::execution::trace::BlockTrace;
use crate::execution::virtual_cores::Conflicts;
use sim_model::kernel::cold_sort::ColdSort;

/// The maximum number of transactions in a picture.
pub(super) const SHOWN: usize = 48;

/// A [`ScheduledRecord`](sim_model::workload::application::record::ScheduledRecord) without names, timed on the reference core.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scheduled {
    pub core: u32,
    pub span_ps: [u64; 2],
    /// The earlier transaction, and the number of the shared location.
    pub depends_on: Option<(u32, u32)>,
}

/// Schedules the first transactions of a block by themselves. None of them depends on a later one.
pub(super) fn first(trace: &BlockTrace, timer: &BlockTimer, cores: u32) -> Vec<Scheduled> {
    let first = trace.first(SHOWN);
    let (schedule, conflicts) =
        (timer.time(&first, cores).schedule, Conflicts::new(&first.work(timer.rates())));
    let scheduled = |(tx, (start_ps, end_ps)): (u32, (&u64, &u64))| {
        let writers = conflicts
            .reads(tx)
            .iter()
            .filter_map(|read| Some((*conflicts.earlier_writers(*read).last()?, read.location)));
        // Ties go to the earliest read.
        let depends_on = writers.rev().max_by_key(|(writer, _)| schedule.finish_ps[*writer as usize]);
        Scheduled { core: 0, span_ps: [*start_ps, *end_ps], depends_on }
    };
    let mut all: Vec<Scheduled> =
        (0..).zip(schedule.start_ps.iter().zip(&schedule.finish_ps)).map(scheduled).collect();
    let mut by_start: Vec<&mut Scheduled> = all.iter_mut().collect();
    by_start.cold_sort_by_key(|tx| tx.span_ps);
    let mut free_from_ps: Vec<u64> = Vec::new();
    for tx in by_start {
        let core = free_from_ps.iter().position(|ps| *ps <= tx.span_ps[0]).unwrap_or(free_from_ps.len());
        free_from_ps.resize(free_from_ps.len().max(core + 1), 0);
        (tx.core, free_from_ps[core]) = (core as u32, tx.span_ps[1]);
    }
    all
}
