//! What a block costs on a kind of machine.
//!
//! **Captures** three stages in this order: recovering the senders' keys on all cores in use, the transactions
//! under the chosen algorithm (ordered commit and [serial costs](profile::SERIAL_COSTS) included), the state root over touched keys on one core, with `AccessList` on all. All scale
//! with the machine's speed. `Serial` uses one core in all of them, so the number of cores changes nothing there.
//! With `prefetch`, that many concurrent reads begin with the block, and the transactions find their state cached; they end no sooner than the
//! reads, and no later than without. With `root_batch`, the state root waits for the trie nodes of that many keys together.
//!
//! A [client](profile::is_client) with several cores overlaps the stages instead. It recovers senders and reads trie nodes while it
//! executes, and hashes afterwards; with `AccessList`, the whole root begins at once. Its costs of state were measured with its own
//! threads, so further cores do not divide them. A [fixed cost](FixedCost) per block stays serial.
//!
//! A builder learns a block's transactions one by one. It has no access list, so it executes serially in place of `AccessList`, and it runs
//! no transactions ahead to prefetch their state (geth, `miner/worker.go`; Nitro, `executionengine.go`).
//!
//! A profile with [costs of the trie](profile::TrieCosts) counts reads and trie nodes instead of charging per access and per key.
//! **Leaves out** recovering senders while the block arrives, and the cost of knowing what to prefetch.
//! **Parameters** the execution plan: algorithm, cores, speed, [profile](sim_model::execution::profile). **Source** the order
//! of stages in an execution client's `engine_newPayload`. **Checked against** hand-computed sums and measured
//! serial times of recorded blocks (`tests/it/execution_blocks.rs`).
//!
//! Rounding: picoseconds inside, every division rounds up, the result is rounded up to a nanosecond. A replay
//! depends on (block, number of cores, profile, algorithm) only; the speed scales its result, so the caller
//! keeps one [`BlockTime`] per block and class of machine.

mod trie;

use super::trace::{BlockTrace, TxTrace};
use super::virtual_cores::{self, BlockWork, CoreSchedule, bounds, listed};
use parallel_evm::{Location, WorkClass};
use sim_model::execution::machine::{Machine, stretch};
use sim_model::execution::params::{Algorithm, ExecutionPlan};
use sim_model::execution::profile::{self, FixedCost, ProfileError, Rates};
use sim_model::execution::record::ExecutionRecord;
use sim_model::execution::stages::Stages;
use sim_model::execution::state_model::StateModel;
use trie::{Counts, Transactions, TrieTimer};

/// Turns executed blocks into time under one execution plan.
#[derive(Clone, Debug)]
pub struct BlockTimer {
    rates: Rates,
    algorithm: Algorithm,
    prefetch: Option<Prefetch>,
    batch: Option<Batch>,
    client: Option<Client>,
    trie: Option<TrieTimer>,
    /// The share of the nodes that run this client, parts per million; 0 if it is not one of several.
    share_ppm: u64,
}

/// A cost at a node that imports a block, and at one that builds it.
#[derive(Clone, Debug, Default)]
pub(crate) struct ByRole<T> {
    pub importing: T,
    pub building: T,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Importing,
    /// Building from a mempool, which has recovered the senders on admission.
    Building,
    /// Building at a rollup's machine, which also admits the transactions, and so recovers their senders.
    Sequencing,
}

/// A [`BlockTime`] with what its stages consist of.
#[derive(Clone, Debug)]
pub(crate) struct StagedBlockTime {
    time: BlockTime,
    /// The parts of the schedule and of the root that are reads and the fixed cost, ps.
    reads_ps: u64,
    fixed_ps: u64,
    /// Under a profile that follows the trie: the counted work, and the times of a [`StateWork`](sim_model::execution::stages::StateWork), ps.
    state: Option<(Counts, [u64; 3])>,
}

impl StagedBlockTime {
    fn of(time: BlockTime, reads_ps: u64) -> Self {
        Self { time, reads_ps, fixed_ps: 0, state: None }
    }

    /// The stages at a speed. They add up to [`BlockTime::duration_ns`].
    pub fn stages(&self, speed_ppm: u64) -> Stages {
        let Self { time, reads_ps, fixed_ps, state } = self;
        let (evm_ps, root_ps) = (time.schedule.total_ps - reads_ps, time.state_root_ps - fixed_ps);
        let (mut sum_ps, mut sum_ns) = (0_u64, 0);
        let times_ns = [time.recovery_ps, *reads_ps, evm_ps, root_ps, *fixed_ps, 0].map(|ps| {
            sum_ps = sum_ps.saturating_add(ps);
            let before_ns = std::mem::replace(&mut sum_ns, at_speed_ns(sum_ps, speed_ppm));
            sum_ns - before_ns
        });
        let state = state.as_ref().map(|(counts, ps)| counts.record(ps.map(|ps| at_speed_ns(ps, speed_ppm))));
        Stages { state, ..Stages::of(times_ns, None) }
    }
}

/// A time at speed 1 as it is at another speed, rounded up.
pub(crate) fn at_speed_ns(ps: u64, speed_ppm: u64) -> u64 {
    stretch(ps, speed_ppm).div_ceil(1_000)
}

/// The part of a schedule that is the EVM: that of the transactions' work which is no first read, ps.
fn evm_ps(trace: &BlockTrace, work: &BlockWork, rates: &Rates, schedule: &CoreSchedule) -> u64 {
    let reads_ps: u128 = trace.transactions.iter().map(|tx| u128::from(rates.reads_ps(&tx.work))).sum();
    let part_ps = (u128::from(schedule.total_ps) * reads_ps).checked_div(work.total_ps().into());
    schedule.total_ps.saturating_sub(part_ps.unwrap_or(0) as u64)
}

/// What a client adds to the cost model.
#[derive(Clone, Debug)]
struct Client {
    fixed: FixedCost,
    /// The part of a key's cost that is spent waiting for trie nodes, ps.
    trie_wait_ps: u64,
    /// Its reads: one at a time at their measured cost, unless the plan prefetches.
    reads: Prefetch,
}

/// Keys whose trie paths are read concurrently.
#[derive(Clone, Copy, Debug)]
struct Batch {
    keys: u32,
    /// The waiting part of one key's cost, ps.
    wait_ps: u64,
}

/// Prefetch reads.
#[derive(Clone, Debug)]
struct Prefetch {
    in_flight: u32,
    /// The waiting time of one read of each kind, ps.
    waits: [(WorkClass, u64); 2],
    /// Costs without waiting.
    rates: Rates,
}

/// Time of one block on a machine of speed 1, ps, by stage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockTime {
    /// Recovering all senders' keys.
    pub recovery_ps: u64,
    /// The transactions.
    pub schedule: CoreSchedule,
    /// State root and database commit.
    pub state_root_ps: u64,
}

impl BlockTime {
    /// All stages, ps.
    pub fn total_ps(&self) -> u64 {
        self.recovery_ps.saturating_add(self.schedule.total_ps).saturating_add(self.state_root_ps)
    }

    /// All stages at a speed, ns, rounded up.
    pub fn duration_ns(&self, speed_ppm: u64) -> u64 {
        at_speed_ns(self.total_ps(), speed_ppm)
    }
}

/// The number of the available cores that an algorithm uses.
fn cores_used(algorithm: Algorithm, cores: u32) -> u32 {
    match algorithm {
        Algorithm::Serial => 1,
        Algorithm::BlockStm | Algorithm::AccessList => cores.max(1),
    }
}

/// The schedule of a block. With an access list, the transactions that use the most gas start first.
fn replay(
    trace: &BlockTrace,
    work: &BlockWork,
    algorithm: Algorithm,
    cores: u32,
    rates: &Rates,
) -> CoreSchedule {
    let mut schedule = if algorithm == Algorithm::AccessList {
        let mut order: Vec<usize> = (0..work.transactions.len()).collect();
        order.sort_by_key(|tx| std::cmp::Reverse(trace.transactions[*tx].gas_used));
        listed::replay_in_order(work, order, cores, &rates.costs)
    } else {
        virtual_cores::replay(work, algorithm, cores, &rates.costs)
    };
    let serial_ps = trace.serial_overhead_ps(rates, algorithm, cores);
    schedule.total_ps += serial_ps;
    schedule.busy_ps += serial_ps;
    schedule
}

impl Prefetch {
    /// How long all reads of a block take.
    fn reading_ps(&self, trace: &BlockTrace) -> u64 {
        let waited = |tx: &TxTrace| -> u64 {
            self.waits.iter().map(|(class, ps)| u64::from(tx.work.get(*class)).saturating_mul(*ps)).sum()
        };
        trace.transactions.iter().map(waited).sum::<u64>().div_ceil(u64::from(self.in_flight))
    }
}

impl BlockTimer {
    /// Checks the plan's profile. The state and the conflict rule are the default ones.
    ///
    /// # Errors
    /// Returns an error if the profile is invalid.
    pub fn new(plan: &ExecutionPlan) -> Result<Self, ProfileError> {
        Self::with_state(plan, &StateModel::default())
    }

    /// Like [`Self::new`], with the state of a chain or fleet.
    ///
    /// # Errors
    /// Returns an error if the profile is invalid.
    pub fn with_state(plan: &ExecutionPlan, state: &StateModel) -> Result<Self, ProfileError> {
        let rates = Rates::new(&plan.profile)?.with_cached(&plan.profile, plan.cached_ppm);
        let mut rates = rates.with_evm(plan.evm_ppm).with_wasm(plan.wasm_ppm);
        rates.sender_recovery_ps = plan.signature_ns.map_or(rates.sender_recovery_ps, |ns| ns * 1_000);
        rates.conflicts =
            state.conflicts.filter(|_| plan.algorithm == Algorithm::BlockStm).unwrap_or_default();
        let reading = |reads: u32| {
            let mut rates = rates.clone();
            Prefetch {
                in_flight: reads.max(1),
                waits: rates.take_waits(&plan.profile, plan.prefetch.is_some()),
                rates,
            }
        };
        let prefetch = plan.prefetch.map(reading);
        let known = plan.profile.cached_root_key_ps > 0;
        let wait_ps =
            rates.state_root_key_ps.saturating_sub(plan.profile.cached_root_key_ps) * u64::from(known);
        let batch = plan.root_batch.map(|keys| Batch { keys: keys.max(1), wait_ps });
        let client = FixedCost::of(&plan.profile).map(|fixed| Client {
            fixed,
            trie_wait_ps: wait_ps,
            reads: reading(plan.prefetch.unwrap_or(1)),
        });
        Ok(Self {
            rates,
            algorithm: plan.algorithm,
            prefetch,
            batch,
            client,
            trie: TrieTimer::new(plan, state),
            share_ppm: 0,
        })
    }

    pub(crate) fn with_share(self, share_ppm: u64) -> Self {
        Self { share_ppm, ..self }
    }

    /// The cores that a block keeps busy on a machine with `cores`.
    pub(crate) fn threads(&self, cores: u32) -> u32 {
        if self.algorithm == Algorithm::Serial { 1 } else { cores }
    }

    pub(crate) fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    pub(crate) fn share_ppm(&self) -> u64 {
        self.share_ppm
    }

    /// The costs in use.
    pub fn rates(&self) -> &Rates {
        &self.rates
    }

    /// Replays a block on `cores` cores of speed 1.
    pub fn time(&self, trace: &BlockTrace, cores: u32) -> BlockTime {
        self.timed(trace, cores).time
    }

    pub(crate) fn timed(&self, trace: &BlockTrace, cores: u32) -> StagedBlockTime {
        let [timed] = self.time_of(trace, &trace.work(&self.rates), self.algorithm, cores, [Role::Importing]);
        timed
    }

    /// Like [`Self::timed`], for its `builder` too.
    pub(crate) fn timed_by_role(
        &self,
        trace: &BlockTrace,
        cores: u32,
        builder: Role,
    ) -> ByRole<StagedBlockTime> {
        let (work, of_builder) = (trace.work(&self.rates), self.algorithm.without_list());
        if of_builder == self.algorithm {
            let [importing, building] =
                self.time_of(trace, &work, self.algorithm, cores, [Role::Importing, builder]);
            return ByRole { importing, building };
        }
        let [importing] = self.time_of(trace, &work, self.algorithm, cores, [Role::Importing]);
        let [building] = self.time_of(trace, &work, of_builder, cores, [builder]);
        ByRole { importing, building }
    }

    /// The time of an empty block at a speed, ns.
    pub(crate) fn empty_ns(&self, speed_ppm: u64) -> u64 {
        self.client.as_ref().map_or(0, |client| at_speed_ns(client.fixed.empty_ps, speed_ppm))
    }

    /// By how much a block would be shorter if no transaction waited for a location, ps.
    pub(crate) fn saving_ps(&self, trace: &BlockTrace, cores: u32, location: Location) -> u64 {
        if self.algorithm != Algorithm::BlockStm {
            return 0;
        }
        self.time(trace, cores)
            .total_ps()
            .saturating_sub(self.time(&trace.without(location), cores).total_ps())
    }

    /// The number of unwritten blocks at which execution waits; `None` if the profile has no costs of writing.
    pub(crate) fn backlog(&self) -> Option<usize> {
        self.trie.as_ref().map(TrieTimer::backlog)
    }

    /// The time that a block occupies the queue behind execution on `cores` cores of speed 1, ps. It needs no schedule.
    pub(crate) fn background_ps(&self, trace: &BlockTrace, cores: u32) -> u64 {
        let Some(trie) = &self.trie else { return 0 };
        trie.background_ps(&trie.count(trace), self.work_ps(trace), cores, &self.rates.costs)
    }

    /// Recovering the senders and running the transactions once, ps.
    fn work_ps(&self, trace: &BlockTrace) -> u64 {
        trace.transactions.iter().map(|tx| self.rates.work_ps(&tx.work) + self.rates.sender_recovery_ps).sum()
    }

    /// What a block costs on a machine, ns.
    pub fn duration_ns(&self, trace: &BlockTrace, machine: Machine) -> u64 {
        self.time(trace, machine.cores).duration_ns(machine.speed_ppm)
    }

    /// Times a block in several roles, which share its schedule. Only profiles that follow the trie distinguish them.
    fn time_of<const N: usize>(
        &self,
        trace: &BlockTrace,
        work: &BlockWork,
        algorithm: Algorithm,
        cores: u32,
        roles: [Role; N],
    ) -> [StagedBlockTime; N] {
        let alike = |timed: StagedBlockTime| roles.map(|_| timed.clone());
        let timed = match (&self.trie, &self.client) {
            (Some(trie), _) => roles.map(self.counted(trie, trace, work, algorithm, cores.max(1))),
            (None, Some(client)) if cores > 1 => {
                alike(self.overlapped(client, trace, work, algorithm, cores))
            }
            (None, _) => alike(self.in_stages(trace, work, algorithm, cores)),
        };
        let earlier_gas = trace.part().map_or(0, |part| part.earlier_gas);
        let fixed_ps =
            self.client.as_ref().map_or(0, |client| client.fixed.ps(earlier_gas, trace.gas_used()));
        timed.map(|mut timed| {
            timed.time.state_root_ps = timed.time.state_root_ps.saturating_add(fixed_ps);
            StagedBlockTime { fixed_ps, ..timed }
        })
    }

    /// When a client has recovered the senders and run the transactions, if those take `schedule_ps`.
    fn with_senders_ps(&self, trace: &BlockTrace, algorithm: Algorithm, cores: u32, schedule_ps: u64) -> u64 {
        // Parallel execution leaves no core idle for the senders.
        let is_overlapped = algorithm == Algorithm::Serial && cores > 1;
        let helpers = u64::from(cores - u32::from(is_overlapped));
        let recovery_ps = self.rates.sender_recovery_ps * (trace.transactions.len() as u64).div_ceil(helpers);
        let recovery_ps = stretch(recovery_ps, self.rates.costs.efficiency_ppm(cores as usize));
        if is_overlapped { schedule_ps.max(recovery_ps) } else { schedule_ps.saturating_add(recovery_ps) }
    }

    /// Gives a block's time in each role, under a profile that follows the trie.
    fn counted<'a>(
        &'a self,
        trie: &'a TrieTimer,
        trace: &'a BlockTrace,
        work: &BlockWork,
        algorithm: Algorithm,
        cores: u32,
    ) -> impl Fn(Role) -> StagedBlockTime + use<'a> {
        let (workers, costs) = (cores_used(algorithm, cores), &self.rates.costs);
        let schedule = replay(trace, work, algorithm, workers, &self.rates);
        let (counts, evm_ps) = (trie.count(trace), schedule.total_ps);
        let (has_list, busy_ps, all_ps) =
            (algorithm == Algorithm::AccessList, work.total_ps(), self.work_ps(trace));
        move |role| {
            let are_known = role == Role::Importing;
            let transactions = Transactions { scheduled_ps: evm_ps, busy_ps, workers, has_list, are_known };
            let has_senders = role == Role::Building;
            let all = Transactions { busy_ps: if has_senders { busy_ps } else { all_ps }, ..transactions };
            // When the transactions, the senders and the root are done.
            let ends_ps = |counts: &Counts| {
                let scheduled_ps = evm_ps.max(trie.executed_ps(counts, transactions, cores));
                let executed_ps = if has_senders {
                    scheduled_ps
                } else {
                    self.with_senders_ps(trace, algorithm, cores, scheduled_ps)
                };
                [scheduled_ps, executed_ps, trie.end_ps(counts, executed_ps, all, cores, costs)]
            };
            let [scheduled_ps, executed_ps, end_ps] = ends_ps(&counts);
            let time = BlockTime {
                recovery_ps: executed_ps - scheduled_ps,
                schedule: CoreSchedule { total_ps: scheduled_ps, ..schedule.clone() },
                state_root_ps: end_ps - executed_ps,
            };
            let (cpu_ps, disk_ps) =
                (trie.cpu_ps(&counts, all.busy_ps), end_ps.saturating_sub(ends_ps(&counts.in_memory())[2]));
            let state = Some((
                counts,
                [trie.background_ps(&counts, all.busy_ps, cores, costs), cpu_ps as u64, disk_ps],
            ));
            StagedBlockTime { state, ..StagedBlockTime::of(time, scheduled_ps - evm_ps) }
        }
    }

    /// Times a client on several cores. Each stage gets the time by which it delays the block.
    fn overlapped(
        &self,
        client: &Client,
        trace: &BlockTrace,
        work: &BlockWork,
        algorithm: Algorithm,
        cores: u32,
    ) -> StagedBlockTime {
        let prefetched_work = (algorithm != Algorithm::Serial || self.prefetch.is_some())
            .then(|| trace.work(&client.reads.rates));
        let (work, rates) =
            prefetched_work.as_ref().map_or((work, &self.rates), |work| (work, &client.reads.rates));
        let mut schedule = replay(trace, work, algorithm, cores, rates);
        let evm_only_ps = evm_ps(trace, work, rates, &schedule);
        let recovered_ps = self.with_senders_ps(trace, algorithm, cores, schedule.total_ps);
        schedule.total_ps = schedule.total_ps.max(client.reads.reading_ps(trace));
        let (executed_ps, reads_ps) = (recovered_ps.max(schedule.total_ps), schedule.total_ps - evm_only_ps);
        let keys = trace.touched_keys;
        let waits_ps = client.trie_wait_ps * keys.div_ceil(self.batch.map_or(1, |batch| batch.keys.into()));
        let hashing_ps = (self.rates.state_root_key_ps - client.trie_wait_ps) * keys;
        let end_ps = match algorithm {
            Algorithm::AccessList => executed_ps.max(waits_ps + hashing_ps),
            Algorithm::Serial | Algorithm::BlockStm => executed_ps.max(waits_ps) + hashing_ps,
        };
        let recovery_ps = executed_ps - schedule.total_ps;
        StagedBlockTime::of(
            BlockTime { recovery_ps, schedule, state_root_ps: end_ps - executed_ps },
            reads_ps,
        )
    }

    fn in_stages(
        &self,
        trace: &BlockTrace,
        work: &BlockWork,
        algorithm: Algorithm,
        cores: u32,
    ) -> StagedBlockTime {
        let cores = cores_used(algorithm, cores);
        let senders = trace.transactions.len() as u64;
        let busy = senders.min(u64::from(cores)).max(1);
        let recovery_ps = self.rates.sender_recovery_ps * senders.div_ceil(busy);
        let mut schedule = replay(trace, work, algorithm, cores, &self.rates);
        let mut evm_only_ps = evm_ps(trace, work, &self.rates, &schedule);
        if let Some(prefetch) = &self.prefetch {
            let work = trace.work(&prefetch.rates);
            let mut sooner = replay(trace, &work, algorithm, cores, &prefetch.rates);
            let sooner_ps = evm_ps(trace, &work, &prefetch.rates, &sooner);
            sooner.total_ps = sooner.total_ps.max(prefetch.reading_ps(trace));
            if sooner.total_ps < schedule.total_ps {
                (schedule, evm_only_ps) = (sooner, sooner_ps);
            }
        }
        let reads_ps = schedule.total_ps - evm_only_ps;
        let time = BlockTime {
            recovery_ps: stretch(recovery_ps, self.rates.costs.efficiency_ppm(busy as usize)),
            schedule,
            state_root_ps: self.state_root_ps(trace.touched_keys, algorithm, cores),
        };
        StagedBlockTime::of(time, reads_ps)
    }

    /// The state root runs on one core, unless the access list gives the post-state: then each core takes a part of the trie.
    fn state_root_ps(&self, keys: u64, algorithm: Algorithm, cores: u32) -> u64 {
        let workers = if algorithm == Algorithm::AccessList { cores } else { 1 };
        // Cores wait concurrently anyway, each for a different key.
        let batch = self.batch.filter(|batch| batch.keys > workers).unwrap_or(Batch { keys: 1, wait_ps: 0 });
        let waits_ps = batch.wait_ps * keys.div_ceil(batch.keys.into());
        let work_ps = (self.rates.state_root_key_ps - batch.wait_ps) * keys;
        let compute_ps = match algorithm {
            Algorithm::Serial | Algorithm::BlockStm => work_ps,
            Algorithm::AccessList => {
                stretch(work_ps.div_ceil(workers.into()), self.rates.costs.efficiency_ppm(workers as usize))
            }
        };
        compute_ps + waits_ps
    }

    /// The block's row in the run's record, for a machine; all times are at its speed.
    ///
    /// `serial_ns` is what the block takes under `Serial` on the same machine. `critical_path_ns` is a lower bound for schedules of this kind: it
    /// counts the part of a dependent transaction that follows the read ([`bounds::pipelined_critical_path_ps`](crate::execution::virtual_cores::bounds::pipelined_critical_path_ps)). Utilisation is that of the
    /// transactions' stage.
    pub fn record(&self, trace: &BlockTrace, machine: Machine) -> ExecutionRecord {
        let work = trace.work(&self.rates);
        // The lower bound excludes waiting for reads.
        let reads =
            self.client.as_ref().map(|client| &client.reads).filter(|_| self.algorithm != Algorithm::Serial);
        let bound_work = self.prefetch.as_ref().or(reads).map(|prefetch| trace.work(&prefetch.rates));
        let bound_work = bound_work.as_ref().unwrap_or(&work);
        let [[timed], [serial]] = [self.algorithm, Algorithm::Serial]
            .map(|algorithm| self.time_of(trace, &work, algorithm, machine.cores, [Role::Importing]));
        let (scheduled, serial) = (&timed.time, serial.time);
        let cores = cores_used(self.algorithm, machine.cores);
        let at_speed = |ps: u64| at_speed_ns(ps, machine.speed_ppm);
        ExecutionRecord {
            serial_ns: serial.duration_ns(machine.speed_ppm),
            scheduled_ns: scheduled.duration_ns(machine.speed_ppm),
            critical_path_ns: at_speed(bounds::pipelined_critical_path_ps(bound_work)),
            longest_transaction_ns: at_speed(bound_work.longest_ps()),
            cores,
            aborts: scheduled.schedule.re_executions,
            utilisation_ppm: scheduled.schedule.utilisation_ppm(cores),
            extrapolated: cores > self.rates.measured_cores,
            work: profile::work_by_name(trace.transactions.iter().map(|tx| &tx.work)),
            growth: trace.growth,
            stages: Some(timed.stages(machine.speed_ppm)),
        }
    }
}
