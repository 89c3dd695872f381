//! A block's time by stage, as records hold it.

use serde::{Deserialize, Serialize};

/// A stage in the execution of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExecutionStage {
    /// Recovering the senders.
    Recovery,
    /// Reading state.
    Reads,
    /// Running the EVM.
    Evm,
    /// Computing the state root.
    Root,
    /// The fixed cost of a block.
    Fixed,
    /// Waiting for the writes of earlier blocks.
    Writing,
}

impl ExecutionStage {
    /// The number of stages.
    pub const COUNT: usize = 6;
    /// All stages, in order.
    pub const ALL: [Self; Self::COUNT] =
        [Self::Recovery, Self::Reads, Self::Evm, Self::Root, Self::Fixed, Self::Writing];

    /// Its name in columns and metrics.
    pub fn key(self) -> &'static str {
        ["recovery", "reads", "evm", "root", "fixed", "writing"][self as usize]
    }

    /// Its name in reports.
    pub fn label(self) -> &'static str {
        ["sender recovery", "state reads", "EVM", "state root", "fixed cost", "waiting for writes"]
            [self as usize]
    }
}

/// The time by which each stage delays a block. What overlaps with an earlier stage is not counted again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stages {
    /// Recovering the senders, ns.
    pub recovery_ns: u64,
    /// Reading accounts and slots, ns.
    pub reads_ns: u64,
    /// Running the transactions, with their conflicts and the scheduler's overhead, ns.
    pub evm_ns: u64,
    /// The state root, ns. A profile without costs of the trie includes the commit here.
    pub root_ns: u64,
    /// A client's fixed cost per block, ns.
    pub fixed_ns: u64,
    /// Waiting until earlier blocks are written, before the other stages begin, ns.
    pub writing_ns: u64,
    /// The work on the state, if the profile has costs of the trie.
    pub state: Option<StateWork>,
}

/// The work that a block's accesses to the state cause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateWork {
    /// Distinct accounts and slots that are read.
    pub read_keys: u64,
    /// Those of them that come from the disk.
    pub missed_keys: u64,
    /// Accounts and slots that change.
    pub changed_keys: u64,
    /// The trie nodes on their paths.
    pub trie_nodes: u64,
    /// Those of them that come from the disk.
    pub missed_nodes: u64,
    /// Writing, or a pipelined state root if that takes longer, ns. It overlaps with later blocks.
    pub background_ns: u64,
    /// The work of all cores for the senders, the reads, the transactions and the root, ns.
    pub cpu_ns: u64,
    /// The time by which reads from the disk delay the block, ns. It is a part of the other stages.
    pub disk_ns: u64,
}

/// The number of fields of a [`StateWork`].
pub const COUNTS: usize = 8;

impl Stages {
    /// The names of the columns of a [`StateWork`].
    pub const COUNTS: [&str; COUNTS] = [
        "read_keys",
        "missed_keys",
        "changed_keys",
        "trie_nodes",
        "missed_nodes",
        "background_ns",
        "cpu_ns",
        "disk_ns",
    ];

    /// In the order of [`ExecutionStage::ALL`].
    pub fn times_ns(&self) -> [u64; ExecutionStage::COUNT] {
        [self.recovery_ns, self.reads_ns, self.evm_ns, self.root_ns, self.fixed_ns, self.writing_ns]
    }

    /// In the order of [`Self::COUNTS`].
    pub fn counts(&self) -> Option<[u64; COUNTS]> {
        let work = self.state?;
        Some([
            work.read_keys,
            work.missed_keys,
            work.changed_keys,
            work.trie_nodes,
            work.missed_nodes,
            work.background_ns,
            work.cpu_ns,
            work.disk_ns,
        ])
    }

    /// The inverse of [`Self::times_ns`] and [`Self::counts`].
    pub fn of(times_ns: [u64; ExecutionStage::COUNT], counts: Option<[u64; COUNTS]>) -> Self {
        let [recovery_ns, reads_ns, evm_ns, root_ns, fixed_ns, writing_ns] = times_ns;
        let state = counts.map(
            |[
                read_keys,
                missed_keys,
                changed_keys,
                trie_nodes,
                missed_nodes,
                background_ns,
                cpu_ns,
                disk_ns,
            ]| {
                StateWork {
                    read_keys,
                    missed_keys,
                    changed_keys,
                    trie_nodes,
                    missed_nodes,
                    background_ns,
                    cpu_ns,
                    disk_ns,
                }
            },
        );
        Self { recovery_ns, reads_ns, evm_ns, root_ns, fixed_ns, writing_ns, state }
    }

    /// Builds the stages from the cells of a table; `None` if a time is missing.
    pub fn of_cells(
        times_ns: [Option<u64>; ExecutionStage::COUNT],
        counts: [Option<u64>; COUNTS],
    ) -> Option<Self> {
        fn all<const N: usize>(cells: [Option<u64>; N]) -> Option<[u64; N]> {
            (!cells.contains(&None)).then(|| cells.map(Option::unwrap_or_default))
        }
        Some(Self::of(all(times_ns)?, all(counts)))
    }

    /// The sum of all stages, ns.
    pub fn total_ns(&self) -> u64 {
        self.times_ns().into_iter().fold(0, u64::saturating_add)
    }

    /// The same stages on a host that is slower or faster. Work in the background keeps its time.
    pub fn stretched(self, by: Stretch) -> Self {
        let state = self.state.map(|work| StateWork { disk_ns: by.of(work.disk_ns), ..work });
        Self { state, ..Self::of(self.times_ns().map(|ns| by.of(ns)), None) }
    }

    /// The minimum interval between such blocks on a machine with this limit of unwritten ones, ns.
    pub fn pace_ns(&self, backlog: Option<usize>) -> u64 {
        match backlog {
            Some(1) => self.total_ns().saturating_add(self.background_ns()),
            _ => self.total_ns().max(self.background_ns()),
        }
    }

    /// The time of the work that runs in the background, ns.
    pub fn background_ns(&self) -> u64 {
        self.state.map_or(0, |work| work.background_ns)
    }
}

/// The usual time of a block, and the time that it took on a host.
#[derive(Clone, Copy, Debug)]
pub struct Stretch {
    /// The usual time, ns.
    pub usual_ns: u64,
    /// The time on the host, ns.
    pub taken_ns: u64,
}

impl Stretch {
    /// Scales a part of the usual time, ns.
    pub fn of(self, ns: u64) -> u64 {
        if self.usual_ns == self.taken_ns {
            return ns;
        }
        (u128::from(ns) * u128::from(self.taken_ns) / u128::from(self.usual_ns.max(1))) as u64
    }
}

/// A sum of the stages of blocks.
#[derive(Clone, Copy, Debug, Default)]
pub struct StageSum {
    times_ns: Sum<{ ExecutionStage::COUNT }>,
    counts: Sum<COUNTS>,
}

#[derive(Clone, Copy, Debug)]
struct Sum<const N: usize> {
    weight: u64,
    values: [u64; N],
}

impl<const N: usize> Default for Sum<N> {
    fn default() -> Self {
        Self { weight: 0, values: [0; N] }
    }
}

impl<const N: usize> Sum<N> {
    fn of(values: [u64; N], weight: u64) -> Self {
        Self { weight, values: values.map(|value| value.saturating_mul(weight)) }
    }

    fn and(self, other: Self) -> Self {
        let values = std::array::from_fn(|at| self.values[at].saturating_add(other.values[at]));
        Self { weight: self.weight + other.weight, values }
    }

    fn mean(self) -> Option<[u64; N]> {
        (self.weight > 0).then(|| self.values.map(|sum| sum.saturating_add(self.weight / 2) / self.weight))
    }
}

impl StageSum {
    /// The sum of one block.
    pub fn of(block: &Stages) -> Self {
        Self::weighted(block, 1)
    }

    /// A block that counts as several.
    pub fn weighted(block: &Stages, weight: u64) -> Self {
        let counts = block.counts().map(|counts| Sum::of(counts, weight)).unwrap_or_default();
        Self { times_ns: Sum::of(block.times_ns(), weight), counts }
    }

    /// Both sums together.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self { times_ns: self.times_ns.and(other.times_ns), counts: self.counts.and(other.counts) }
    }

    /// The mean block, rounded to whole numbers; `None` without blocks.
    pub fn mean(&self) -> Option<Stages> {
        Some(Stages::of(self.times_ns.mean()?, self.counts.mean()))
    }
}
