//! The stages of a block under a profile that follows the trie.
//!
//! **Captures** work that is counted: the distinct keys that a block reads, those that miss the [cache](crate::execution::cache), and
//! the [nodes](crate::execution::trie_nodes) above its changed keys in the account trie and in each contract's. A cached key has its
//! path cached too. A miss is one read from a disk with a latency and a limit on reads per second, after some for the database's index
//! pages, which miss as often as keys do.
//!
//! On demand, a read holds its core. Speculative executions make these reads side by side, so conflicts do not chain them.
//! Prefetching hides most of them behind the EVM, but finds a transaction's keys one after the other unless there is an access list.
//! Without one, it finds none of the slots of a [worst-case block](StateModel::worst_case). A builder prefetches only if the plan or the profile says so.
//! **Leaves out** reading code, keys that are created or absent, and the growth of the state during a run.
//! **Parameters** [`TrieCosts`] and [`StateModel`]. **Checked against** sums by hand
//! (`tests/it/execution_stages.rs`).

use crate::execution::cache::Misses;
use crate::execution::keys::DistinctKeys;
use crate::execution::trace::BlockTrace;
use crate::execution::trie_nodes::Trie;
use sim_model::execution::machine::{Costs, PPM};
use sim_model::execution::params::ExecutionPlan;
use sim_model::execution::profile::{BUILDER_PREFETCHES, LISTED_READS, Overlap, TrieCosts};
use sim_model::execution::stages::StateWork;
use sim_model::execution::state_model::{KEY_BYTES, ResolvedStateModel, Root, StateModel};

/// The mean sizes in mainnet's witnesses of a touched node, and of a key with its value, bytes.
const NODE_BYTES: f64 = 360.0;
const ENTRY_BYTES: f64 = 70.0;
/// The share of keys that speculative execution fails to prefetch. geth measures 3 to 4 % (pull request 33442), and Nethermind 5 to 11 % (12372).
const UNFORESEEN: f64 = 0.05;
/// The accounts that a transaction reads without running code: its sender, its receiver and the block's beneficiary.
const NAMED_KEYS: f64 = 3.0;
/// Hashing a key's old and new value into a lattice hash, ps. Agave measures 536 ns for one token account (pull request 14590).
const SUMMED_KEY_PS: f64 = 2.0 * 536_000.0;
/// The cores for which a profile gives its reads in flight.
const PROFILE_CORES: f64 = 8.0;

#[derive(Clone, Debug)]
pub(super) struct TrieTimer {
    costs: TrieCosts,
    store: ResolvedStateModel,
    misses: Misses,
    accounts: CachedTrie,
    slots: CachedTrie,
    /// The scenario's reads in flight for state, and for trie nodes.
    prefetch: Option<u32>,
    root_batch: Option<u32>,
    hides_slots: bool,
    builder_prefetches: bool,
}

/// A trie, with the keys that the cache holds and the nodes on their paths.
#[derive(Clone, Debug)]
struct CachedTrie {
    trie: Trie,
    cached_keys: f64,
    cached_nodes: f64,
}

impl CachedTrie {
    fn new(keys: f64, cached_share: f64) -> Self {
        let (trie, cached_keys) = (Trie::new(keys), keys * cached_share);
        Self { cached_nodes: trie.touched(cached_keys).nodes, trie, cached_keys }
    }
}

/// The time of a block's transactions without their first reads.
#[derive(Clone, Copy)]
pub(super) struct Transactions {
    pub scheduled_ps: u64,
    /// The work of all cores.
    pub busy_ps: u64,
    /// The cores that execute them.
    pub workers: u32,
    pub has_list: bool,
    /// Whether they are known in advance, so that the client can run them ahead of their turn.
    pub are_known: bool,
}

/// The counted work of a block.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    read: f64,
    most_read: f64,
    miss_share: f64,
    changed: f64,
    nodes: f64,
    children: f64,
    missed_nodes: f64,
    /// The maximum of missed nodes in one contract.
    most_missed_nodes: f64,
}

fn share(ppm: u64) -> f64 {
    ppm as f64 / PPM as f64
}

/// Scales a profile's concurrent reads to a core count. Clients start threads per core, up to the size of a fixed pool.
fn in_flight_on(profile_reads: u64, cores: u32) -> f64 {
    let (reads, pool) = (profile_reads as f64, LISTED_READS as f64);
    if reads >= pool { reads } else { (reads * f64::from(cores) / PROFILE_CORES).clamp(1.0, pool) }
}

impl TrieTimer {
    pub fn new(plan: &ExecutionPlan, state: &StateModel) -> Option<Self> {
        let (mut costs, store) = (TrieCosts::of(&plan.profile)?, state.store());
        costs.root = state.root.unwrap_or(costs.root);
        let cached_keys = store.cache_bytes / KEY_BYTES;
        let misses = match state.cached_ppm {
            Some(hits_ppm) => Misses::constant(1.0 - share(hits_ppm.min(PPM))),
            None => Misses::new(store.keys, cached_keys, share(store.locality_ppm)),
        };
        let (all, accounts) = (store.keys as f64, store.keys as f64 * share(store.account_ppm));
        let [accounts, slots] = [accounts, (all - accounts) / store.contracts as f64]
            .map(|keys| CachedTrie::new(keys, (cached_keys as f64 / all).min(1.0)));
        Some(Self {
            costs,
            store,
            misses,
            accounts,
            slots,
            prefetch: plan.prefetch,
            root_batch: plan.root_batch,
            hides_slots: state.hides_slots,
            builder_prefetches: plan.profile.unit_ps.get(BUILDER_PREFETCHES).is_some_and(|flag| *flag > 0),
        })
    }

    pub fn backlog(&self) -> usize {
        self.store.backlog as usize
    }

    /// The work of a block. A flashblock has its own reads, and what it adds to the root of its block.
    pub fn count(&self, trace: &BlockTrace) -> Counts {
        let keys = trace.keys();
        let Some(part) = trace.part() else { return self.count_keys(&keys) };
        let [before, after] = [&part.before, &part.after].map(|keys| self.count_keys(keys));
        let added = |field: fn(&Counts) -> f64| (field(&after) - field(&before)).max(0.0);
        Counts {
            changed: added(|counts| counts.changed),
            nodes: added(|counts| counts.nodes),
            children: added(|counts| counts.children),
            missed_nodes: added(|counts| counts.missed_nodes),
            most_missed_nodes: added(|counts| counts.most_missed_nodes),
            ..self.count_reads(&keys)
        }
    }

    fn count_reads(&self, keys: &DistinctKeys) -> Counts {
        let miss_share = self.misses.share(keys.read.max(keys.changed()));
        let (read, most_read, changed) = (keys.read as f64, keys.most_read as f64, keys.changed() as f64);
        Counts { read, most_read, miss_share, changed, ..Counts::default() }
    }

    fn count_keys(&self, keys: &DistinctKeys) -> Counts {
        let mut sum = self.count_reads(keys);
        if self.costs.root == Root::Sum {
            return sum;
        }
        for (changed, contracts) in &keys.changed_slots {
            let missed_nodes = sum.add(&self.slots, *changed as f64, *contracts as f64);
            sum.most_missed_nodes = sum.most_missed_nodes.max(missed_nodes);
        }
        sum.add(&self.accounts, keys.changed_accounts as f64, 1.0);
        sum
    }

    /// The reads from the disk for one missed key or node.
    fn reads_per_miss(&self, counts: &Counts) -> f64 {
        1.0 + (share(self.costs.miss_ppm) - 1.0).max(0.0) * counts.miss_share
    }

    /// The time of the disk reads for one miss, ps.
    fn miss_ps(&self, counts: &Counts) -> f64 {
        self.store.latency_ns as f64 * 1e3 * self.reads_per_miss(counts)
    }

    /// The time for some of a block's misses with `in_flight` concurrent reads, ps.
    fn disk_ps(&self, counts: &Counts, misses: f64, in_flight: f64) -> f64 {
        let serial_reads = (misses / in_flight).max(misses.min(1.0));
        (serial_reads * self.miss_ps(counts))
            .max(misses * self.reads_per_miss(counts) * 1e12 / self.store.iops as f64)
    }

    /// Updating and hashing the touched nodes, or the changed keys of a sum, on one core, ps.
    fn hashing_ps(&self, counts: &Counts) -> f64 {
        if self.costs.root == Root::Sum {
            return counts.changed * SUMMED_KEY_PS;
        }
        counts.nodes * self.costs.node_ps as f64 + counts.children * self.costs.child_ps as f64
    }

    /// When the transactions have ended, with their reads, ps.
    pub fn executed_ps(&self, counts: &Counts, transactions: Transactions, cores: u32) -> u64 {
        let (evm_ps, read_ps) = (transactions.scheduled_ps as f64, self.costs.read_ps as f64);
        let (misses, key_ps) =
            (counts.read * counts.miss_share, read_ps + counts.miss_share * self.miss_ps(counts));
        let serial_reads = (counts.read / f64::from(transactions.workers)).max(counts.most_read);
        let on_demand_ps = (evm_ps + serial_reads * key_ps).max(self.disk_ps(counts, misses, f64::INFINITY));
        let is_hidden = self.hides_slots && !transactions.has_list && counts.most_read > NAMED_KEYS;
        let runs_ahead = transactions.are_known || self.builder_prefetches;
        let in_flight = match self.prefetch {
            Some(reads) => f64::from(reads),
            None if transactions.has_list && self.costs.listed_prefetch > 0 => {
                in_flight_on(self.costs.listed_prefetch, cores)
            }
            None if runs_ahead && cores > 1 && self.costs.prefetch > 0 && !is_hidden => {
                in_flight_on(self.costs.prefetch, cores)
            }
            None => return on_demand_ps.ceil() as u64,
        };
        let lookups_ps = counts.read * read_ps;
        let prefetched_ps = [
            evm_ps + if transactions.has_list { 0.0 } else { UNFORESEEN * serial_reads * key_ps },
            lookups_ps / in_flight.min(cores.into()) + self.disk_ps(counts, misses, in_flight),
            (transactions.busy_ps as f64 + lookups_ps) / f64::from(cores),
            if transactions.has_list { 0.0 } else { counts.most_read * key_ps },
        ];
        on_demand_ps.min(prefetched_ps.into_iter().fold(0.0, f64::max)).ceil() as u64
    }

    /// The time that the root waits for the disk, and the time that it hashes, ps.
    fn root_ps(&self, counts: &Counts, has_list: bool, cores: u32, costs: &Costs) -> [f64; 2] {
        let workers = if self.costs.root == Root::Serial { 1 } else { cores };
        // No path is shared among cores.
        let busy = f64::from(workers).min(counts.changed).max(1.0);
        let speed = busy * costs.efficiency_ppm(busy as usize) as f64 / PPM as f64;
        let in_flight = match (self.root_batch, self.costs.root_batch) {
            (Some(keys), _) => f64::from(keys),
            (None, 0) if has_list => busy.max(LISTED_READS as f64),
            (None, keys) if keys > 0 && cores > 1 => in_flight_on(keys, cores),
            (None, _) => busy,
        };
        let mut waits_ps = self.disk_ps(counts, counts.missed_nodes, in_flight.min(counts.changed).max(1.0));
        if self.costs.contract_batch > 0 {
            waits_ps = waits_ps.max(self.disk_ps(
                counts,
                counts.most_missed_nodes,
                self.costs.contract_batch as f64,
            ));
        }
        let serial = share(self.costs.serial_ppm);
        [waits_ps, self.hashing_ps(counts) * (serial + (1.0 - serial) / speed)]
    }

    /// The work of all cores for the reads, the root and `other_ps` of other work, ps.
    pub fn cpu_ps(&self, counts: &Counts, other_ps: u64) -> f64 {
        other_ps as f64 + counts.read * self.costs.read_ps as f64 + self.hashing_ps(counts)
    }

    /// The lower bound from that CPU work and from all disk reads, ps.
    fn lower_bound_ps(&self, counts: &Counts, other_ps: u64, cores: u32) -> f64 {
        let reads = counts.read * counts.miss_share + counts.missed_nodes;
        (self.cpu_ps(counts, other_ps) / f64::from(cores)).max(self.disk_ps(counts, reads, f64::INFINITY))
    }

    /// When a block has its root, if its senders and transactions take until `executed_ps`.
    pub fn end_ps(
        &self,
        counts: &Counts,
        executed_ps: u64,
        transactions: Transactions,
        cores: u32,
        costs: &Costs,
    ) -> u64 {
        if self.costs.root == Root::Pipelined {
            return executed_ps;
        }
        let ([waits_ps, hashing_ps], before_ps) =
            (self.root_ps(counts, transactions.has_list, cores, costs), executed_ps as f64);
        let overlap = match (cores, transactions.has_list) {
            (1, _) => Overlap::Nothing,
            (_, true) => Overlap::Hashing,
            (_, false) => self.costs.overlap,
        };
        let end_ps = match overlap {
            Overlap::Nothing => before_ps + waits_ps + hashing_ps,
            Overlap::Reading => before_ps.max(waits_ps) + hashing_ps,
            Overlap::Hashing => before_ps.max(waits_ps + hashing_ps),
        };
        (end_ps.max(self.lower_bound_ps(counts, transactions.busy_ps, cores)).ceil() as u64).max(executed_ps)
    }

    /// The time that a block occupies the queue behind execution, ps. A pipelined root shares the cores with `other_ps` of work.
    pub fn background_ps(&self, counts: &Counts, other_ps: u64, cores: u32, costs: &Costs) -> u64 {
        // With a backlog of one, no later block runs concurrently.
        let other_ps = if self.store.backlog == 1 { 0 } else { other_ps };
        let bytes = counts.changed * ENTRY_BYTES + counts.nodes * NODE_BYTES;
        let writing_ps = ((counts.changed + counts.nodes) * self.costs.write_ps as f64)
            .max(bytes * 8e12 / self.store.write_bps as f64);
        let root_ps = match self.costs.root {
            Root::Pipelined => self
                .root_ps(counts, false, cores, costs)
                .iter()
                .sum::<f64>()
                .max(self.lower_bound_ps(counts, other_ps, cores)),
            Root::Serial | Root::Parallel | Root::Sum => 0.0,
        };
        writing_ps.max(root_ps).ceil() as u64
    }
}

impl Counts {
    /// Adds `tries` tries with `changed` changed keys each. Returns the missed nodes per trie.
    fn add(&mut self, cached: &CachedTrie, changed: f64, tries: f64) -> f64 {
        let touched = cached.trie.touched(changed);
        // The nodes that the missed keys add to the paths of the cached ones.
        let added = || {
            cached.trie.touched(cached.cached_keys + self.miss_share * changed).nodes - cached.cached_nodes
        };
        let missed_nodes = if self.miss_share > 0.0 { added().clamp(0.0, touched.nodes) } else { 0.0 };
        self.nodes += tries * touched.nodes;
        self.children += tries * touched.children;
        self.missed_nodes += tries * missed_nodes;
        missed_nodes
    }

    /// The counts without any cache misses.
    pub fn in_memory(self) -> Self {
        Self { miss_share: 0.0, missed_nodes: 0.0, most_missed_nodes: 0.0, ..self }
    }

    pub fn record(&self, [background_ns, cpu_ns, disk_ns]: [u64; 3]) -> StateWork {
        let whole = |count: f64| count.round() as u64;
        StateWork {
            read_keys: whole(self.read),
            missed_keys: whole(self.read * self.miss_share),
            changed_keys: whole(self.changed),
            trie_nodes: whole(self.nodes),
            missed_nodes: whole(self.missed_nodes),
            background_ns,
            cpu_ns,
            disk_ns,
        }
    }
}
