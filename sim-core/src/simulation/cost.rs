//! What an experiment will cost, known before it is run: events, memory, time.
//!
//! **Captures** what [`run_models`](super::experiment::run_models) does: the base on all threads, then the arms side by
//! side, with all records kept until the report is written. Each run is estimated by the cost model of
//! [`scenario::estimate`](crate::scenario::estimate). What that only guesses is measured here in short trials with at most a hundred
//! nodes, so that it follows the protocols as they change.
//!
//! **Leaves out** what changes later in a run than its first slots: the extension of a run that stalls,
//! outages, backlogs that grow, prices that drift
//! apart. **Parameters** the plans, the number of threads, a clock of the caller's: with it the speed of the machine is
//! measured on a small run that is always the same. Nothing else depends on it, and no simulation sees it.
//!
//! **Checked against** runs: the events of small variants of all shipped scenarios (`tests/it/golden.rs`), and their time and
//! memory at full size (`headless/benches/estimates.py`).

mod piece;

use crate::scenario::estimate::run::{self, Totals, whole};
use crate::scenario::estimate::{memory, people, round, size};
use crate::scenario::model::Model;
use crate::scenario::plan::{UsersPlan, WorkloadPlan};
use crate::scenario::resolve::thousands;
use crate::simulation::experiment::{ExperimentError, same_contents};
use piece::Pieces;
use std::fmt;
use std::num::NonZeroUsize;

/// Experiments have up to 256 arms: so many of them are looked at one by one, the others by what sets them apart.
const LOOKED_AT: usize = 24;

/// What one run costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunCost {
    /// Name of its plan.
    pub name: String,
    /// Queue events.
    pub events: u64,
    /// Transactions of people, on chains and rollups.
    pub transactions: u64,
    /// Most memory while it runs, bytes.
    pub memory_bytes: u64,
    /// Memory of its record, which is kept until the report is written, bytes.
    pub record_bytes: u64,
    /// Processor time, ns.
    pub processor_ns: u64,
}

/// What an experiment costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExperimentCost {
    /// The base, then the arms.
    pub runs: Vec<RunCost>,
    /// Events of all runs.
    pub events: u64,
    /// Most memory of the whole process, report included, bytes.
    pub memory_bytes: u64,
    /// From start to report, ns.
    pub time_ns: u64,
    /// On so many threads.
    pub threads: usize,
}

/// An experiment needs more memory than there is.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "about {} of memory are needed, and {} are available; reduce `nodes.count`, `run.blocks`, the workload, \
     `chain.gas_limit`, the number of blobs, of attestation messages or of parts in `network.gossip`{}",
    size(*.needed_bytes), size(*.available_bytes),
    if *.arms { ", or leave out arms; they need least with `--threads 1`" } else { "" }
)]
pub struct TooLittleMemory {
    /// Estimated need, bytes.
    pub needed_bytes: u64,
    /// What there is, bytes.
    pub available_bytes: u64,
    /// It has arms beside the base.
    pub arms: bool,
}

impl ExperimentCost {
    /// Whether the memory there is suffices, where it is known: `None`, or a warning where it is close.
    ///
    /// # Errors
    /// [`TooLittleMemory`], with both numbers.
    pub fn fits(&self, available_bytes: Option<u64>) -> Result<Option<String>, TooLittleMemory> {
        let Some(available_bytes) = available_bytes else { return Ok(None) };
        let needed_bytes = self.memory_bytes;
        if needed_bytes > available_bytes {
            return Err(TooLittleMemory { needed_bytes, available_bytes, arms: self.runs.len() > 1 });
        }
        // As far as estimates may be off.
        let close = needed_bytes > available_bytes / 3 * 2;
        let warning = || {
            format!(
                "about {} of memory are needed of {} available",
                size(needed_bytes),
                size(available_bytes)
            )
        };
        Ok(close.then(warning))
    }
}

impl fmt::Display for ExperimentCost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let events = thousands(round(self.events));
        write!(f, "about {events} events, {} of memory, {}", size(self.memory_bytes), time(self.time_ns))
    }
}

/// A time as people say it, with two digits.
fn time(ns: u64) -> String {
    let seconds = ns.div_ceil(1_000_000_000);
    match seconds {
        0 | 1 => "a second".to_owned(),
        2..120 => format!("{} s", round(seconds)),
        120..7_200 => format!("{} min", round(seconds.div_ceil(60))),
        _ => format!("{} h", thousands(round(seconds.div_ceil(3_600)))),
    }
}

/// Estimates what the base and its arms cost when they are run on `threads` threads. `clock` tells the time in
/// nanoseconds from any start: with it the speed of this machine is measured.
///
/// # Errors
/// As [`run_models`](super::experiment::run_models), where a plan cannot be turned into a simulation.
pub fn estimate(
    base: &Model,
    arms: &[Model],
    threads: NonZeroUsize,
    clock: &dyn Fn() -> u64,
) -> Result<ExperimentCost, ExperimentError> {
    let mut pieces = Pieces::new(1 + arms.len(), clock);
    let mut runs: Vec<RunCost> = Vec::with_capacity(1 + arms.len());
    // Accounts are made, and recorded blocks read, once for all runs.
    let mut made: Vec<&UsersPlan> = Vec::new();
    for (index, plan) in std::iter::once(base).chain(arms).enumerate() {
        let shared = index > 0 && (same_contents(base, plan) || same_full_blocks(base, plan));
        let cost = if index <= LOOKED_AT {
            let setup = |error| ExperimentError::Setup { arm: plan.name.clone(), error: Box::new(error) };
            let mut cost = run_cost(plan, shared, &mut pieces).map_err(setup)?;
            for users in memory::people_of(plan) {
                if !made.contains(&users) {
                    made.push(users);
                    cost.processor_ns += whole(pieces.speed() * people::genesis_ns(users));
                }
            }
            cost.processor_ns +=
                if index == 0 { whole(pieces.speed() * people::reading_ns(plan)) } else { 0 };
            cost
        } else {
            in_proportion(&runs[0], base, plan)
        };
        runs.push(cost);
    }
    let schedule = Schedule::new(&runs, threads.get());
    let time_ns = schedule.end_ns.saturating_add(pieces.report_ns(&runs));
    let events = runs.iter().map(|run| run.events).fold(0, u64::saturating_add);
    let shared = memory::shared(std::iter::once(base).chain(arms));
    let memory_bytes = whole(memory::of_process(schedule.most_bytes as f64 + shared));
    Ok(ExperimentCost { runs, events, memory_bytes, time_ns, threads: threads.get() })
}

/// Whether two runs make the same blocks of `Fill`. The second finds them executed, however they are built and voted on.
fn same_full_blocks(a: &Model, b: &Model) -> bool {
    let ([x], [y], [], []) = (&a.chains[..], &b.chains[..], &a.rollups[..], &b.rollups[..]) else {
        return false;
    };
    matches!(x.workload, WorkloadPlan::Fill(_))
        && (a.seed, &x.workload, x.gas_limit, &x.limits) == (b.seed, &y.workload, y.gas_limit, &y.limits)
        && x.building.build_time_ns.or(y.building.build_time_ns).is_none()
}

/// Who runs when: the base alone, then the arms in their order, each on whichever thread is free.
struct Schedule {
    end_ns: u64,
    /// Most memory of runs under way and of records of those before, bytes.
    most_bytes: u64,
}

impl Schedule {
    fn new(runs: &[RunCost], threads: usize) -> Self {
        let Some((base, arms)) = runs.split_first() else { return Self { end_ns: 0, most_bytes: 0 } };
        let mut free_ns = vec![base.processor_ns; threads.min(arms.len()).max(1)];
        // End, and what is gone then.
        let mut begun: Vec<(u64, u64)> = Vec::with_capacity(arms.len());
        let (mut records, mut most_bytes) = (base.record_bytes, base.memory_bytes);
        for arm in arms {
            let Some(thread) = free_ns.iter_mut().min() else { break };
            let start_ns = *thread;
            *thread = start_ns.saturating_add(arm.processor_ns);
            begun.push((*thread, arm.memory_bytes.saturating_sub(arm.record_bytes)));
            records = records.saturating_add(arm.record_bytes);
            let under_way = begun.iter().filter(|(end_ns, _)| *end_ns > start_ns).map(|(_, bytes)| bytes);
            most_bytes = most_bytes.max(under_way.copied().fold(records, u64::saturating_add));
        }
        Self { end_ns: free_ns.into_iter().max().unwrap_or(0), most_bytes }
    }
}

/// An arm's cost from its base's, in the proportion of their estimates without trials.
fn in_proportion(known: &RunCost, base: &Model, plan: &Model) -> RunCost {
    let [before, after] = [base, plan].map(|model| run::guessed(model, false));
    let scale = |value: u64, of: fn(&Totals) -> f64| whole(value as f64 * of(&after) / of(&before).max(1.0));
    RunCost {
        name: plan.name.clone(),
        events: scale(known.events, |totals| totals.events),
        transactions: scale(known.transactions, |totals| totals.transactions),
        memory_bytes: scale(known.memory_bytes, |totals| totals.memory.running()),
        record_bytes: scale(known.record_bytes, |totals| totals.memory.record()),
        processor_ns: scale(known.processor_ns, |totals| totals.reference_ns),
    }
}

fn run_cost(plan: &Model, shared: bool, pieces: &mut Pieces<'_>) -> Result<RunCost, super::SetupError> {
    let totals = run::totals(plan, shared, pieces)?;
    Ok(RunCost {
        name: plan.name.clone(),
        events: whole(totals.events),
        transactions: whole(totals.transactions),
        memory_bytes: whole(totals.memory.running()),
        record_bytes: whole(totals.memory.record()),
        processor_ns: whole(pieces.speed() * totals.reference_ns + totals.sampled_ns),
    })
}
