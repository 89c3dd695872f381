//! What an experiment will cost, known before it is run: events, memory, time.
//!
//! **Captures** what [`run_models`](sim_engine::simulation::experiment::run_models) does: the baseline on all threads, then the arms side by
//! side, with all records kept until the report is written. Each run is estimated by the cost model of
//! [`scenario::estimate`](sim_scenario::estimate). What that model only guesses is measured here in short trials with at most a hundred
//! nodes, so that it follows the protocols as they change.
//!
//! **Leaves out** what changes later in a run than its first slots: the extension of a run that stalls,
//! outages, backlogs that grow, prices that drift
//! apart. **Parameters** the models, the number of threads, and the caller's clock, with which the speed of the machine is
//! measured on a small fixed run. Nothing else depends on it, and no simulation sees it.
//!
//! **Checked against** runs: the events of small variants of all shipped scenarios (`tests/it/golden.rs`), and their time and
//! memory at full size (`headless/benches/estimates.py`).

mod piece;

use piece::Pieces;
use sim_engine::simulation::SetupError;
use sim_engine::simulation::experiment::{ExperimentError, same_contents};
use sim_model::keys::thousands;
use sim_model::model::Model;
use sim_model::workload::params::{UsersPlan, WorkloadPlan};
use sim_scenario::estimate::run::{Totals, whole};
use sim_scenario::estimate::{memory, people, round, run, size};
use std::fmt;
use std::num::NonZeroUsize;

/// Experiments have up to 256 arms: this many get trials of their own, and the others are scaled from the baseline.
const TRIED_ARMS_MAX: usize = 24;

/// What one run costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunCost {
    /// Name of its model.
    pub name: String,
    /// Queue events.
    pub events: u64,
    /// Transactions of users, on chains and rollups.
    pub transactions: u64,
    /// Peak memory while it runs, bytes.
    pub memory_bytes: u64,
    /// Memory of its record, which is kept until the report is written, bytes.
    pub record_bytes: u64,
    /// CPU time, ns.
    pub processor_ns: u64,
}

/// What an experiment costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExperimentCost {
    /// The baseline, then the arms.
    pub runs: Vec<RunCost>,
    /// Events of all runs.
    pub events: u64,
    /// Peak memory of the whole process, report included, bytes.
    pub memory_bytes: u64,
    /// From start to report, ns.
    pub time_ns: u64,
    /// Number of threads.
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
    /// Available memory, bytes.
    pub available_bytes: u64,
    /// Whether the experiment has arms.
    pub arms: bool,
}

impl ExperimentCost {
    /// Checks that the available memory suffices, if it is known. Returns a warning if it is close.
    ///
    /// # Errors
    /// [`TooLittleMemory`], with both numbers.
    pub fn fits(&self, available_bytes: Option<u64>) -> Result<Option<String>, TooLittleMemory> {
        let Some(available_bytes) = available_bytes else { return Ok(None) };
        let needed_bytes = self.memory_bytes;
        if needed_bytes > available_bytes {
            return Err(TooLittleMemory { needed_bytes, available_bytes, arms: self.runs.len() > 1 });
        }
        // This margin is the possible error of an estimate.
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

/// Formats a duration with two digits.
fn time(ns: u64) -> String {
    let seconds = ns.div_ceil(1_000_000_000);
    match seconds {
        0 | 1 => "a second".to_owned(),
        2..120 => format!("{} s", round(seconds)),
        120..7_200 => format!("{} min", round(seconds.div_ceil(60))),
        _ => format!("{} h", thousands(round(seconds.div_ceil(3_600)))),
    }
}

/// Estimates what the baseline and its arms cost when they are run on `threads` threads. `clock` returns the time in
/// nanoseconds from any start, and is used to measure the speed of this machine.
///
/// # Errors
/// As [`run_models`](sim_engine::simulation::experiment::run_models), if a model cannot be turned into a simulation.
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
    for (index, model) in std::iter::once(base).chain(arms).enumerate() {
        let shared = index > 0 && (same_contents(base, model) || same_full_blocks(base, model));
        let cost = if index <= TRIED_ARMS_MAX {
            let setup = |error| ExperimentError::Setup { arm: model.name.clone(), error: Box::new(error) };
            let mut cost = run_cost(model, shared, &mut pieces).map_err(setup)?;
            for users in memory::people_of(model) {
                if !made.contains(&users) {
                    made.push(users);
                    cost.processor_ns += whole(pieces.speed() * people::genesis_ns(users));
                }
            }
            cost.processor_ns +=
                if index == 0 { whole(pieces.speed() * people::reading_ns(model)) } else { 0 };
            cost
        } else {
            in_proportion(&runs[0], base, model)
        };
        runs.push(cost);
    }
    let schedule = Schedule::new(&runs, threads.get());
    let time_ns = schedule.end_ns.saturating_add(pieces.report_ns(&runs));
    let events = runs.iter().map(|run| run.events).fold(0, u64::saturating_add);
    let shared = memory::shared(std::iter::once(base).chain(arms));
    let memory_bytes = whole(memory::of_process(schedule.peak_bytes as f64 + shared));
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

/// The order of runs: the baseline alone, then the arms in their order, each on whichever thread is free.
struct Schedule {
    end_ns: u64,
    /// Peak memory of the active runs and of the records of earlier ones, bytes.
    peak_bytes: u64,
}

impl Schedule {
    fn new(runs: &[RunCost], threads: usize) -> Self {
        let Some((base, arms)) = runs.split_first() else { return Self { end_ns: 0, peak_bytes: 0 } };
        let mut free_ns = vec![base.processor_ns; threads.min(arms.len()).max(1)];
        // Each run's end, and the bytes that it frees then.
        let mut begun: Vec<(u64, u64)> = Vec::with_capacity(arms.len());
        let (mut records, mut peak_bytes) = (base.record_bytes, base.memory_bytes);
        for arm in arms {
            let Some(thread) = free_ns.iter_mut().min() else { break };
            let start_ns = *thread;
            *thread = start_ns.saturating_add(arm.processor_ns);
            begun.push((*thread, arm.memory_bytes.saturating_sub(arm.record_bytes)));
            records = records.saturating_add(arm.record_bytes);
            let running = begun.iter().filter(|(end_ns, _)| *end_ns > start_ns).map(|(_, bytes)| bytes);
            peak_bytes = peak_bytes.max(running.copied().fold(records, u64::saturating_add));
        }
        Self { end_ns: free_ns.into_iter().max().unwrap_or(0), peak_bytes }
    }
}

/// An arm's cost from its base's, in the proportion of their estimates without trials.
fn in_proportion(known: &RunCost, base: &Model, arm: &Model) -> RunCost {
    let [before, after] = [base, arm].map(|model| run::guessed(model, false));
    let scale = |value: u64, quantity: fn(&Totals) -> f64| {
        whole(value as f64 * quantity(&after) / quantity(&before).max(1.0))
    };
    RunCost {
        name: arm.name.clone(),
        events: scale(known.events, |totals| totals.events),
        transactions: scale(known.transactions, |totals| totals.transactions),
        memory_bytes: scale(known.memory_bytes, |totals| totals.memory.running()),
        record_bytes: scale(known.record_bytes, |totals| totals.memory.record()),
        processor_ns: scale(known.processor_ns, |totals| totals.reference_ns),
    }
}

fn run_cost(model: &Model, shared: bool, pieces: &mut Pieces<'_>) -> Result<RunCost, SetupError> {
    let totals = run::totals(model, shared, pieces)?;
    Ok(RunCost {
        name: model.name.clone(),
        events: whole(totals.events),
        transactions: whole(totals.transactions),
        memory_bytes: whole(totals.memory.running()),
        record_bytes: whole(totals.memory.record()),
        processor_ns: whole(pieces.speed() * totals.reference_ns + totals.sampled_ns),
    })
}
