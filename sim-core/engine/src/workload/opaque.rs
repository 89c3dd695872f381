//! `Opaque`: transactions that are only bytes, for questions about ordering at rates that execution would make expensive.
//!
//! **Captures.** Every validator receives an equal share of the transactions, evenly in time, and closes a batch at fixed intervals.
//! A block takes the oldest batches that its leader may order, within the limits on size and transactions. A user sees a transaction
//! included and final when its validator does. Only a random sample of about one transaction per batch is recorded.
//!
//! **Leaves out.** Execution, fees, the latency from users to their validators, and random arrivals.

use crate::chain::tree::{BlockIx, BlockTree};
use sim_model::chain::limits::Room;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::kernel::sorted::SortedMap;
use sim_model::workload::params::{ONE, OpaquePlan};

/// The entity of the draws of submission times.
const SAMPLE: u64 = u64::MAX - 60;

#[derive(Clone, Copy)]
struct Author {
    /// Arrivals so far, in units of [`ONE`].
    arrived: u128,
    load_ppm: u64,
}

/// A batch that is not final yet.
#[derive(Clone)]
struct Pending {
    author: NodeId,
    created_ns: u64,
    transactions: u64,
    samples: std::ops::Range<usize>,
    blocks: Vec<BlockIx>,
}

/// A recorded transaction.
#[derive(Clone)]
pub(crate) struct RecordedTx {
    pub author: NodeId,
    pub submitted_ns: u64,
    /// The closed blocks that hold it, with the times at which its author had each and held it final, ns; 0: never.
    pub seen: Vec<(BlockIx, [u64; 2])>,
}

/// The workload of one chain.
#[derive(Clone)]
pub(crate) struct Opaque {
    pub plan: OpaquePlan,
    seed: u64,
    room: Room,
    authors: SortedMap<NodeId, Author>,
    pending: SortedMap<u32, Pending>,
    batches: u32,
    /// The batches of each open block.
    ordered: SortedMap<BlockIx, Vec<u32>>,
    /// In the order of their batches, which depends on the partitions.
    samples: Vec<RecordedTx>,
}

impl Opaque {
    pub fn new(plan: OpaquePlan, seed: u64, room: Room, validators: impl Iterator<Item = NodeId>) -> Self {
        // Where batches are rare, the authors do not all have theirs at once.
        let author = |node: NodeId| Author {
            arrived: u128::from(draw(seed, Purpose::WORKLOAD, SAMPLE, node.0.into())) % ONE,
            load_ppm: 1_000_000,
        };
        let authors = validators.map(|node| (node, author(node))).collect();
        Self {
            plan,
            seed,
            room,
            authors,
            pending: SortedMap::new(),
            batches: 0,
            ordered: SortedMap::new(),
            samples: Vec::new(),
        }
    }

    /// The validators, each with the time of its first batch, ns.
    pub fn phases(&self) -> Vec<(NodeId, u64)> {
        let count = self.authors.len() as u64;
        self.authors
            .keys()
            .zip(1..)
            .map(|(node, place)| (*node, self.plan.bundle_ns + self.plan.bundle_ns * place / count))
            .collect()
    }

    /// The recorded transactions, by validator and time.
    pub fn samples(&self) -> Vec<&RecordedTx> {
        let mut samples: Vec<&RecordedTx> = self.samples.iter().collect();
        samples.cold_sort_by_key(|sample| (sample.author, sample.submitted_ns));
        samples
    }

    pub fn set_load(&mut self, is_selected: impl Fn(NodeId) -> bool, factor_ppm: u64) {
        self.authors
            .iter_mut()
            .filter(|(node, _)| is_selected(**node))
            .for_each(|(_, author)| author.load_ppm = factor_ppm);
    }

    fn most(&self) -> u64 {
        self.plan.most_per_block(self.room)
    }

    /// Closes a validator's batch, or several if no block could hold it. Returns their numbers and their sizes in bytes.
    pub fn close_batches(&mut self, author: NodeId, now_ns: u64) -> Vec<(u32, u64)> {
        let usual = self.plan.usual_batch(self.authors.len());
        let per_sample = u128::from(self.plan.transactions_per_sample(self.authors.len()));
        let (most, first_sample) = (u128::from(self.most()), self.samples.len());
        let validator = self.authors.get_mut(&author).expect("only validators have batches");
        let (end, mut closed) =
            (validator.arrived + usual * u128::from(validator.load_ppm) / 1_000_000, Vec::new());
        while validator.arrived < end {
            let before = validator.arrived;
            validator.arrived = end.min(before + most * ONE);
            let passed = |unit: u128| (validator.arrived / unit - before / unit) as u64;
            let (transactions, first) = (passed(ONE), self.samples.len());
            if transactions == 0 {
                break;
            }
            self.samples.extend((0..passed(per_sample * ONE)).map(|nth| {
                let counter = now_ns + (first - first_sample) as u64 + nth;
                let lot = draw(self.seed, Purpose::WORKLOAD, SAMPLE ^ u64::from(author.0) << 32, counter);
                RecordedTx {
                    author,
                    submitted_ns: now_ns - uniform_below(lot, self.plan.bundle_ns),
                    seen: Vec::new(),
                }
            }));
            let samples = first..self.samples.len();
            self.pending.insert(
                self.batches,
                Pending { author, created_ns: now_ns, transactions, samples, blocks: Vec::new() },
            );
            closed.push((self.batches, transactions * self.plan.size_bytes));
            self.batches += 1;
        }
        closed
    }

    /// The batches of a block on `parent`, and the number of their transactions. `out_of_reach` is sorted.
    pub fn choose(&self, tree: &BlockTree, parent: BlockIx, out_of_reach: &[u32]) -> (Vec<u32>, u64) {
        let is_open = |(number, batch): &(&u32, &Pending)| {
            out_of_reach.binary_search(number).is_err()
                && !batch.blocks.iter().any(|block| tree.is_ancestor(*block, parent))
        };
        let mut open: Vec<_> = self.pending.iter().filter(is_open).collect();
        open.cold_sort_by_key(|(_, batch)| (batch.created_ns, batch.author));
        let (most, mut transactions) = (self.most(), 0);
        let fitting = open.into_iter().take_while(|(_, batch)| {
            let fits = transactions + batch.transactions <= most;
            transactions += if fits { batch.transactions } else { 0 };
            fits
        });
        (fitting.map(|(number, _)| *number).collect(), transactions)
    }

    /// Whether a batch from before `before_ns` is missing from the block that is `settled` for its author, although one of the last
    /// blocks had room with its `transactions`.
    pub fn is_awaited(
        &self,
        tree: &BlockTree,
        before_ns: u64,
        transactions: u64,
        settled: impl Fn(NodeId) -> Option<BlockIx>,
    ) -> bool {
        let is_missing = |batch: &Pending| {
            batch.created_ns < before_ns + self.plan.bundle_ns
                && settled(batch.author)
                    .is_some_and(|root| !batch.blocks.iter().any(|block| tree.is_ancestor(*block, root)))
        };
        transactions < self.most() - self.most() / 10 && self.pending.values().any(is_missing)
    }

    pub fn built(&mut self, ix: BlockIx, numbers: Vec<u32>) {
        numbers
            .iter()
            .for_each(|number| self.pending.get_mut(number).expect("it was chosen").blocks.push(ix));
        self.ordered.insert(ix, numbers);
    }

    /// A block is closed. `times` are as in [`BlockSource::confirm`](super::BlockSource::confirm). Returns the batches that it has finalised.
    pub fn confirm(&mut self, ix: BlockIx, is_final: bool, times: impl Fn(NodeId) -> [u64; 2]) -> Vec<u32> {
        let mut numbers = self.ordered.remove(&ix).unwrap_or_default();
        for batch in numbers.iter().filter_map(|number| self.pending.get(number)) {
            self.samples[batch.samples.clone()]
                .iter_mut()
                .for_each(|sample| sample.seen.push((ix, times(batch.author))));
        }
        numbers.retain(|number| is_final && self.pending.remove(number).is_some());
        numbers
    }
}
