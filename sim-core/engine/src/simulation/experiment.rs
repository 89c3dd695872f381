//! Paired comparison of a base run and its arms.
//!
//! Arms share the baseline's seeds, so latencies, proposers and users use common random numbers. Arms with the same workload also
//! reuse the baseline's block contents, and each distinct block is then executed once for all of them.

use super::previews::Previews;
use super::{Resources, RunError, SetupError, Simulation, is_long};
use crate::workload::users::Pinned;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::kernel::threads::in_parallel;
use sim_model::kernel::time::SimTime;
use sim_model::model::intervention::{Change, Intervention};
use sim_model::model::population::Population;
use sim_model::model::run::StakePlan;
use sim_model::model::{ChainModel, FleetModel, Model, NodesModel};
use sim_model::net::params::Scope;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings::{OTHER_BLOCKS, RunWarning, RunWarningKind};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use thiserror::Error;

/// An experiment failed.
#[derive(Debug, Error)]
pub enum ExperimentError {
    /// A model cannot be turned into a simulation.
    #[error("arm `{arm}`: {error}")]
    Setup {
        /// Name of the arm.
        arm: String,
        /// The cause.
        error: Box<SetupError>,
    },
    /// A run failed.
    #[error("arm `{arm}`: {error}")]
    Run {
        /// Name of the arm.
        arm: String,
        /// The cause.
        error: RunError,
    },
    /// The experiment was cancelled.
    #[error("cancelled")]
    Cancelled,
}

/// The progress of a run, readable from another thread.
#[derive(Debug, Default)]
pub struct RunProgress {
    /// Simulated time reached, ns.
    pub now_ns: AtomicU64,
    /// Simulated end, ns; 0 before the run has started.
    pub end_ns: AtomicU64,
    /// Events handled.
    pub events: AtomicU64,
    /// Whether the run has finished.
    pub done: AtomicBool,
}

impl RunProgress {
    /// Shows a run that need not be simulated as finished.
    pub fn finish(&self, record: &RunRecord) {
        self.now_ns.store(record.end_ns, Ordering::Relaxed);
        self.events.store(record.events, Ordering::Relaxed);
        self.done.store(true, Ordering::Relaxed);
        self.end_ns.store(record.end_ns, Ordering::Relaxed);
    }
}

/// An experiment's progress and cancellation flag.
#[derive(Debug)]
pub struct Monitor {
    /// Progress by arm, the baseline first.
    pub runs: Vec<RunProgress>,
    /// Set this to cancel.
    pub cancel: AtomicBool,
}

impl Monitor {
    /// Creates a monitor for `runs` runs.
    pub fn new(runs: usize) -> Self {
        Self { runs: (0..runs).map(|_| RunProgress::default()).collect(), cancel: AtomicBool::new(false) }
    }
}

/// How the runs of an experiment use the machine. It never changes the result of a run that finishes.
#[derive(Clone, Debug)]
pub struct Hosting {
    /// The threads that they may use.
    pub threads: NonZeroUsize,
    /// The folder to which runs [stream](Simulation::stream_to), unless they are short and share their executions.
    pub spool: Option<PathBuf>,
    /// Whether a cancelled experiment returns what it has measured so far.
    pub keeps_partial: bool,
    /// Whether all runs also [stream the transactions of rollups](Simulation::stream_rollups_to) to `spool`.
    pub streams_rollups: bool,
    /// The folder in which finished runs are kept and found again. The engine itself does not use it.
    pub cache: Option<PathBuf>,
}

impl From<NonZeroUsize> for Hosting {
    fn from(threads: NonZeroUsize) -> Self {
        Self { threads, spool: None, keeps_partial: false, streams_rollups: false, cache: None }
    }
}

/// Interval at which progress is published, simulated ns.
const SLICE_NS: u64 = 200_000_000;
/// A slice of a large network can take minutes, so cancellation is checked after this many events.
const EVENTS_PER_POLL: u64 = 1_000;

/// Whether two models produce the same transactions, so that the contents of blocks can be shared.
pub fn same_contents(a: &Model, b: &Model) -> bool {
    let chains = a.chains.len() == b.chains.len()
        && a.chains.iter().zip(&b.chains).all(|(x, y)| {
            x.workload == y.workload
                && x.application == y.application
                // What a generator returns depends on the blocks that its user has seen.
                && !x.application.as_ref().is_some_and(|application| application.has_generators())
                && x.limits == y.limits
                && (x.building.slices, x.bids(), &x.voting) == (y.building.slices, y.bids(), &y.voting)
                // What fits into a build time, and which batches have arrived, depends on the machines.
                && [x, y].iter().all(|chain| chain.building.build_time_ns.is_none() && chain.building.batches.is_none())
                && (x.gas_limit, &x.lanes) == (y.gas_limit, &y.lanes)
                && (&x.fee_market, x.demand_curve) == (&y.fee_market, y.demand_curve)
                && x.initial_base_fee_wei == y.initial_base_fee_wei
                && x.consensus.slot_ns() == y.consensus.slot_ns()
                && (x.workload.users().is_none() || same_slot_times(&x.consensus, &y.consensus))
                && (x.workload.users().is_none() || same_demand(x, y))
                && (x.workload.users().is_none() || x.building.proposer_hardware.is_none() || has_same_classes(&a.nodes, &b.nodes))
        });
    let contents = |model: &Model| {
        let changes = model.interventions.iter().filter(|i| i.change.affects_contents());
        changes.cloned().collect::<Vec<_>>()
    };
    // What a censor must include depends on the lists that reach it.
    let censors = |made: &Intervention| matches!(made.change, Change::Behave { behaviour, .. } if behaviour.censored_ppm > 0);
    chains
        // A forecast makes no blocks.
        && !(a.run.is_forecast || b.run.is_forecast)
        && !a.interventions.iter().any(censors)
        // The users of an economy react to the L1.
        && [a, b].iter().flat_map(|model| &model.economy).all(|economy| economy.l1.is_none())
        && contents(a) == contents(b)
        && a.seed == b.seed
        && (a.run.blocks, a.run.warm_up) == (b.run.blocks, b.run.warm_up)
        && a.nodes.count == b.nodes.count
        && a.nodes.region_weights == b.nodes.region_weights
        && a.nodes.stake == b.nodes.stake
        && has_same_sequencers(a, b)
        && selects_same_nodes(a, b)
        && (!matches!(a.nodes.stake, StakePlan::ByHardware(_)) || has_same_classes(&a.nodes, &b.nodes))
}

/// Whether the interventions of `a` that affect contents select the same nodes in both models.
fn selects_same_nodes(a: &Model, b: &Model) -> bool {
    let changes = a
        .interventions
        .iter()
        .map(|intervention| &intervention.change)
        .filter(|change| change.affects_contents());
    let scopes: Vec<Scope> = changes.filter_map(Change::scope).filter(|scope| *scope != Scope::All).collect();
    scopes.is_empty() || {
        let [a, b] = [a, b].map(Population::of);
        scopes.into_iter().all(|scope| a.select(scope) == b.select(scope))
    }
}

/// Whether slots start at the same times under both protocols. View start times depend on the network, so an arm that repeated
/// the baseline's blocks would delay its own users.
fn same_slot_times(a: &ConsensusPlan, b: &ConsensusPlan) -> bool {
    let is_known = |consensus: &ConsensusPlan| consensus.keeps_time() || consensus.confirmations().is_some();
    is_known(a) && is_known(b) && a.interval_ns() == b.interval_ns()
}

/// Whether the same proposers have the same transactions to choose from.
fn same_demand(a: &ChainModel, b: &ChainModel) -> bool {
    let key = |chain: &ChainModel| {
        let publication = chain.beacon.as_ref().and_then(|beacon| beacon.publication.as_ref());
        let demand = chain.beacon.as_ref().and_then(|beacon| beacon.demand.clone());
        let private = (chain.building.builders.as_ref())
            .filter(|builders| builders.hidden_ppm() > 0)
            .map(|builders| (builders.share_ppm, builders.private_ppm, chain.path.validation.clone()));
        let rows = chain.beacon.iter().filter_map(|beacon| beacon.replayed()).flat_map(|replay| &replay.rows);
        let rows: Vec<_> = rows.map(|row| (row.published_ns.is_some(), row.is_relayed)).collect();
        (
            demand,
            private,
            chain.building.proposer_hardware.clone(),
            rows,
            publication.map_or((0, None), |publication| (publication.missed_ppm, publication.region)),
        )
    };
    key(a) == key(b)
}

/// Whether both models have the same sequencer nodes, and hence the same stakers and proposers.
fn has_same_sequencers(a: &Model, b: &Model) -> bool {
    let roles = |model: &Model| {
        let role = |fleet: &FleetModel| (fleet.sequencers, model.unstakes(fleet), fleet.sequencer.clone());
        let uplinks: Vec<u64> = model.nodes.drawn_classes().map(|class| class.up_bps).collect();
        let is_changed = model.rollups.iter().any(|fleet| model.unstakes(fleet));
        is_changed.then(|| (model.rollups.iter().map(role).collect::<Vec<_>>(), uplinks))
    };
    roles(a) == roles(b) && (roles(a).is_none() || has_same_classes(&a.nodes, &b.nodes))
}

/// Whether every node has the same hardware class name in both models.
fn has_same_classes(a: &NodesModel, b: &NodesModel) -> bool {
    let mix = |nodes: &NodesModel| {
        let classes = nodes.hardware.iter().map(|(class, share)| (class.name.clone(), *share));
        classes.collect::<Vec<_>>()
    };
    let placed = |nodes: &NodesModel| nodes.placed.as_ref().map(|placed| placed.classes.clone());
    mix(a) == mix(b) && a.hardware_by_region == b.hardware_by_region && placed(a) == placed(b)
}

/// Runs the first model, then the others as its arms on up to `threads` threads. Returns the records in the same order.
/// `monitor` has an entry for each model.
///
/// # Errors
/// The first failure, in the order of the models.
pub fn run_models(
    models: &[Model],
    threads: NonZeroUsize,
    monitor: &Monitor,
) -> Result<Vec<RunRecord>, ExperimentError> {
    let Some((base, arms)) = models.split_first() else { return Ok(Vec::new()) };
    let (hosting, resources) = (Hosting::from(threads), Resources::default());
    let watch = |index: usize| Watch::new(&monitor.runs[index], &monitor.cancel);
    let (record, contents) = run_one(base, Role::Base, &resources, &hosting, watch(0))?;
    let arms = in_parallel(arms.len(), threads, |index| {
        let pinned = contents.clone().filter(|_| repeats_blocks(base, &arms[index]));
        let (mut record, _) =
            run_one(&arms[index], Role::Arm(pinned), &resources, &hosting, watch(index + 1))?;
        note_other_blocks(base, &mut record);
        Ok(record)
    });
    [Ok(record)].into_iter().chain(arms).collect()
}

fn has_users(model: &Model) -> bool {
    !model.run.is_forecast && model.chains.iter().any(|chain| chain.workload.users().is_some())
}

/// Whether an arm repeats the contents of its base's blocks.
pub fn repeats_blocks(base: &Model, arm: &Model) -> bool {
    has_users(base) && same_contents(base, arm)
}

/// Adds a warning to the record of an arm that cannot repeat the transactions of its base's users.
pub fn note_other_blocks(base: &Model, arm: &mut RunRecord) {
    if has_users(base) && !arm.model.run.is_forecast && !same_contents(base, &arm.model) {
        arm.warnings.push(RunWarning::new(RunWarningKind::Unpaired, OTHER_BLOCKS));
    }
}

/// The contents of a run's blocks, by chain.
pub type Contents = Arc<Vec<Arc<Pinned>>>;

/// What a run shares with others.
pub enum Role {
    /// No other run needs its executions, so it streams even if it is short.
    Alone {
        /// Whether its contents are wanted.
        keeps_contents: bool,
    },
    /// Other runs repeat its contents.
    Base,
    /// It runs on one thread, beside others, and repeats these contents if there are any.
    Arm(Option<Contents>),
}

/// How a run is followed and stopped.
#[derive(Clone, Copy)]
pub struct Watch<'a> {
    /// Its progress.
    pub progress: &'a RunProgress,
    /// Cancels it.
    pub cancel: &'a AtomicBool,
    /// Whether a cancelled run is cut short, which leaves [`RunProgress::done`] unset, instead of failing.
    pub keeps_partial: bool,
    /// Is given the records of a few [beginnings](Previews) of the run.
    pub preview: Option<&'a dyn Fn(&RunRecord)>,
}

impl<'a> Watch<'a> {
    /// A watch without previews or partial results.
    pub fn new(progress: &'a RunProgress, cancel: &'a AtomicBool) -> Self {
        Self { progress, cancel, keeps_partial: false, preview: None }
    }

    /// Fails if the run is cancelled.
    ///
    /// # Errors
    /// [`ExperimentError::Cancelled`].
    pub fn check(&self) -> Result<(), ExperimentError> {
        if self.cancel.load(Ordering::Relaxed) { Err(ExperimentError::Cancelled) } else { Ok(()) }
    }
}

/// Runs a model. Also returns the contents of its blocks, if it has users and its role keeps them.
///
/// # Errors
/// The run failed or was cancelled.
pub fn run_one(
    model: &Model,
    role: Role,
    resources: &Resources,
    hosting: &Hosting,
    watch: Watch<'_>,
) -> Result<(RunRecord, Option<Contents>), ExperimentError> {
    watch.check()?;
    let streams = is_long(model) || matches!(role, Role::Alone { .. });
    let (keeps_contents, pinned, execution_threads) = match role {
        Role::Alone { keeps_contents } => (keeps_contents, None, hosting.threads),
        Role::Base => (true, None, hosting.threads),
        Role::Arm(pinned) => (false, pinned, NonZeroUsize::MIN),
    };
    let failed = |error| match error {
        SetupError::Cancelled => ExperimentError::Cancelled,
        error => ExperimentError::Setup { arm: model.name.clone(), error: Box::new(error) },
    };
    let resources = Resources { pinned, execution_threads, ..resources.clone() };
    let go_on = &mut |_: &_| watch.check().is_ok();
    let mut simulation = Simulation::watched(model.clone(), &resources, go_on).map_err(failed)?;
    if let Some(folder) = &hosting.spool {
        if streams {
            simulation.stream_to(folder, keeps_contents);
        }
        if hosting.streams_rollups {
            simulation.stream_rollups_to(folder);
        }
    }
    match advance(&mut simulation, watch) {
        Err(ExperimentError::Cancelled) if watch.keeps_partial => {}
        other => other?,
    }
    let contents = (keeps_contents && has_users(model)).then(|| Arc::new(simulation.contents()));
    Ok((simulation.finish_early(), contents))
}

/// Runs a simulation to its end, unless it is cancelled.
fn advance(simulation: &mut Simulation, watch: Watch<'_>) -> Result<(), ExperimentError> {
    let progress = watch.progress;
    let mut previews = watch.preview.map(|show| Previews::new(simulation.model(), show));
    progress.end_ns.store(simulation.end().0, Ordering::Relaxed);
    while !simulation.is_finished() {
        watch.check()?;
        let until = SimTime(simulation.now().0 + SLICE_NS);
        loop {
            match simulation.run_until(until, EVENTS_PER_POLL) {
                Ok(true) => break,
                // A partial result needs a whole slice.
                Ok(false) if watch.keeps_partial => {}
                Ok(false) => watch.check()?,
                Err(error) => {
                    return Err(ExperimentError::Run { arm: simulation.model().name.clone(), error });
                }
            }
        }
        progress.end_ns.store(simulation.end().0, Ordering::Relaxed);
        progress.now_ns.store(simulation.now().0, Ordering::Relaxed);
        progress.events.store(simulation.events(), Ordering::Relaxed);
        if let Some(previews) = &mut previews {
            previews.look_at(simulation);
        }
    }
    progress.done.store(true, Ordering::Relaxed);
    Ok(())
}
