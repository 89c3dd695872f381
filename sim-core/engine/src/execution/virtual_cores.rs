//! A block on N virtual cores: how long its transactions take under a scheduling algorithm.
//!
//! **Captures** which transactions conflict (reads and writes by location, with the work done before each first
//! read), aborts and re-executions, waiting for another transaction's value, validation, ordered commit,
//! dispatch, the slow-down of cores that share memory. **Leaves out** that an aborted attempt may have taken
//! another path (every attempt has the final reads, writes and length), caches warmed by it, and comparison
//! by value: a value written again counts as changed. **Parameters** [`Costs`], all in picoseconds.
//! **Source** Gelashvili et al., "Block-STM" (PPoPP 2023), algorithms 1, 4 and 5; ordered rolling commit as in
//! Aptos' implementation. **Checked against** the bounds of [`bounds`] on random blocks, hand-computed
//! schedules, and the limits of independent and fully dependent blocks (`tests/it/execution_schedules.rs`).
//!
//! Everything is integer arithmetic in picoseconds; simultaneous events are ordered by (time, transaction,
//! core). The replay is a pure function of its input.

pub mod block_stm;
pub mod bounds;
pub mod listed;

use sim_model::execution::machine::{Costs, PPM, stretch};
use sim_model::execution::params::Algorithm;

/// What one transaction does, as far as a schedule is concerned. Locations are interned to `0..locations`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TxWork {
    /// Execution on the reference core, ps.
    pub duration_ps: u64,
    /// What it reads, each location once, with the work done before the first read, ps
    /// (at most `duration_ps`).
    pub reads: Vec<(u32, u64)>,
    /// What it writes, each location once.
    pub writes: Vec<u32>,
    /// Further reads, of locations that no other transaction writes: they cost, but cannot conflict.
    pub private_reads: u32,
    /// Further writes, of locations that no other transaction reads or writes.
    pub private_writes: u32,
}

impl TxWork {
    /// All reads.
    pub fn read_count(&self) -> u64 {
        self.reads.len() as u64 + u64::from(self.private_reads)
    }

    /// All writes.
    pub fn write_count(&self) -> u64 {
        self.writes.len() as u64 + u64::from(self.private_writes)
    }
}

/// What a block does, as far as a schedule is concerned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BlockWork {
    /// The transactions in block order.
    pub transactions: Vec<TxWork>,
    /// Number of distinct locations; every location is below it.
    pub locations: u32,
}

impl BlockWork {
    /// All transactions one after the other, ps.
    pub fn total_ps(&self) -> u64 {
        self.transactions.iter().map(|tx| tx.duration_ps).sum()
    }

    /// Longest single transaction, ps.
    pub fn longest_ps(&self) -> u64 {
        self.transactions.iter().map(|tx| tx.duration_ps).max().unwrap_or(0)
    }
}

/// The replay of a block on virtual cores.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoreSchedule {
    /// From the first dispatch to the last commit, ps.
    pub total_ps: u64,
    /// Time during which cores worked, summed over cores, ps.
    pub busy_ps: u64,
    /// Executions whose validation failed.
    pub aborts: u32,
    /// Executions that read an estimate, stopped and waited.
    pub stalls: u32,
    /// Executions beyond the first of each transaction: aborts and stalls.
    pub re_executions: u32,
    /// Validations.
    pub validations: u32,
    /// Start of each transaction's last execution, ps.
    pub start_ps: Vec<u64>,
    /// End of each transaction's last execution, ps.
    pub finish_ps: Vec<u64>,
}

impl CoreSchedule {
    /// Busy share of `cores` cores, parts per million.
    pub fn utilisation_ppm(&self, cores: u32) -> u64 {
        let capacity = u128::from(self.total_ps) * u128::from(cores);
        if capacity == 0 {
            return 0;
        }
        u64::try_from(u128::from(self.busy_ps) * u128::from(PPM) / capacity).unwrap_or(PPM)
    }
}

/// Replays a block under an algorithm on `cores` cores (at least one).
pub fn replay(work: &BlockWork, algorithm: Algorithm, cores: u32, costs: &Costs) -> CoreSchedule {
    match algorithm {
        Algorithm::Serial => serial(work, costs),
        Algorithm::BlockStm => block_stm::replay(work, cores, costs),
        Algorithm::AccessList => listed::replay(work, cores, costs),
    }
}

/// One transaction after the other on one core: the sum of durations, at the speed of a single busy core. A
/// serial executor has no versioned memory and writes as it goes, so nothing is added.
pub fn serial(work: &BlockWork, costs: &Costs) -> CoreSchedule {
    let efficiency = costs.efficiency_ppm(1);
    let mut at_ps = 0;
    let mut schedule = CoreSchedule::default();
    for tx in &work.transactions {
        schedule.start_ps.push(at_ps);
        at_ps += stretch(tx.duration_ps, efficiency);
        schedule.finish_ps.push(at_ps);
    }
    (schedule.total_ps, schedule.busy_ps) = (at_ps, at_ps);
    schedule
}

/// A read of a location that an earlier transaction of the block writes. Reads are ordered by the work before them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ContendedRead {
    /// The transaction's work before the read.
    pub prefix_ps: u64,
    pub location: u32,
    /// The number of earlier transactions that write the location.
    earlier: u32,
}

/// For each transaction, its reads of what earlier transactions of the block write: the only reads that a
/// schedule can get wrong. All other reads are of the pre-state.
#[derive(Clone, Debug)]
pub(crate) struct Conflicts {
    /// Writers of each location in block order.
    writers: Vec<Vec<u32>>,
    /// By transaction, sorted.
    reads: Vec<Vec<ContendedRead>>,
}

impl Conflicts {
    pub(crate) fn new(work: &BlockWork) -> Self {
        let mut writers: Vec<Vec<u32>> = vec![Vec::new(); work.locations as usize];
        let mut reads = Vec::with_capacity(work.transactions.len());
        for (tx, tx_work) in work.transactions.iter().enumerate() {
            let mut contended: Vec<ContendedRead> = tx_work
                .reads
                .iter()
                .filter_map(|&(location, prefix_ps)| {
                    let earlier = writers[location as usize].len() as u32;
                    let prefix_ps = prefix_ps.min(tx_work.duration_ps);
                    (earlier > 0).then_some(ContendedRead { prefix_ps, location, earlier })
                })
                .collect();
            contended.sort_unstable();
            reads.push(contended);
            for &location in &tx_work.writes {
                writers[location as usize].push(tx as u32);
            }
        }
        Self { writers, reads }
    }

    /// Contended reads of a transaction by the work done before them.
    pub(crate) fn reads(&self, tx: u32) -> &[ContendedRead] {
        &self.reads[tx as usize]
    }

    /// The earlier writers that a contended read chooses from, in block order. Never empty.
    pub(crate) fn earlier_writers(&self, read: ContendedRead) -> &[u32] {
        &self.writers[read.location as usize][..read.earlier as usize]
    }

    /// In block order, what a transaction must see: (last earlier writer, work before the read in ps).
    pub(crate) fn dependencies(&self, tx: u32) -> impl Iterator<Item = (u32, u64)> + '_ {
        self.reads(tx).iter().map(|read| {
            let last = self.earlier_writers(*read).last().expect("a contended read has an earlier writer");
            (*last, read.prefix_ps)
        })
    }
}
