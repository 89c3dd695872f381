//! Builds a simulation from a model, runs it and returns its record.
//!
//! ```
//! # use sim_engine::simulation::Simulation;
//! # use sim_model::model::Model;
//! fn run(model: Model) -> Result<String, Box<dyn std::error::Error>> {
//!     let mut simulation = Simulation::of(model)?;
//!     simulation.run()?;
//!     Ok(simulation.finish().digest)
//! }
//! ```
//!
//! Invariant: a result depends only on the model, the contents pinned from another run of the same scenario, and the code
//! version. Host threads affect only the wall time.
//! `Resources::causes` affects what is recorded, and streaming where it is kept; neither affects what happens.
//!
//! | file | job |
//! |---|---|
//! | `world.rs` | the event loop: `World::run_until` and `World::dispatch` |
//! | `world/horizon.rs` | extends or ends a run; it decides between events from the state of all nodes, so no handler depends on it |
//! | `world/interventions.rs` | applies interventions through `net::fabric` and `consensus::chain` |
//! | `world/levers.rs` | the cost classes of nodes whose execution has been changed |
//! | `assemble.rs` | builds a world from a model; `assemble/beacon.rs` gives nodes their roles on a mainnet-like chain |
//! | `equilibrium.rs` | alternates short runs and an economy's solver before the run, so no code that runs models knows of the iteration |
//! | `equilibrium/forecaster.rs` | solves many models from the short runs of `calibration.rs` and `capacity.rs`, without runs of their own |
//! | `worst.rs` | the search of `Fill(Worst)`, which runs trial simulations while a world is assembled |
//! | `registry.rs` | the code of the registered extensions |
//! | `experiment.rs`, `lockstep.rs` | share work between arms; run arms on one clock |
//! | `previews.rs` | records the beginning of an unfinished run, for the first rows of an answer |
//! | `streaming.rs` | keeps memory flat in long runs, by writing to the record's spool |
//! | `past.rs` | keeps on disk what snapshots show of the blocks that streaming has freed |
//! | `meter.rs` | reads the nodes' counters at both ends of the measured time, for rates and utilisations |
//! | `observer.rs` | takes snapshots between events, for `Simulation::snapshot` |
//! | `voted_stake.rs` | counts the votes of each block for snapshots |
//! | `causes.rs` | attributes delays to their causes, for which it reads the running network |
//! | `digest.rs` | hashes every machine's history in node order, and the results |
//!
//! # Barriers
//!
//! Every 0.5 simulated seconds, a barrier between events frees state that is no longer needed. The digest trail is written every
//! second. Neither depends on the number of partitions.
//!
//! # Partitions
//!
//! Partitions have separate event queues, but share one thread, one fabric and one ledger. The following features read another
//! node's state without delay, so they always run in one partition, and a scenario that asks for more gets a warning:
//!
//! - `MaxMin`, which immediately recomputes the rates of flows at other nodes;
//! - `network.redundant: Counted`, which needs `MaxMin` and asks whether a receiver has an item;
//! - wallets that estimate gas or run generator contracts;
//! - users, bridges and markets that react to the L1's blocks, on a based rollup or on the L1 as a venue;
//! - a proposer that looks into its builder's blobpool or inclusion lists.
//!
//! # Interventions
//!
//! A change made during a run takes effect after the last handled event and before all other events of its instant, and is
//! recorded with that time. Its effect on messages in flight and on running executions is computed once, over all pending events,
//! so there is no overhead between changes. Nodes that a selector singles out get further cost classes and latency rows.

pub mod causes;
mod archive;
pub mod assemble;
mod block_limits;
mod detail;
mod digest;
mod equilibrium;
mod event_counts;
pub mod experiment;
pub mod export;
mod finish;
pub mod graph;
pub mod lockstep;
mod meter;
mod observer;
mod packed_rows;
mod past;
mod previews;
pub mod registry;
pub mod snapshot;
mod streaming;
mod timeline;
mod voted_stake;
mod world;
mod worst;

pub use crate::rollup::look::FleetMachines;
pub use equilibrium::{CalibrationStore, Calibrations, Forecaster};
pub use observer::Observer;
pub use streaming::is_long;

use crate::consensus::RunError;
use crate::consensus::chain::Chain;
use crate::consensus::slots::Logged;
use crate::execution::builder::ExecutionCache;
use crate::gossip::Dissemination;
use crate::gossip::flood::Flood;
use crate::gossip::gossipsub::Gossipsub;
use crate::gossip::protocols::ByTopic;
use crate::net::fabric::Fabric;
use crate::net::links::LatencyError;
use crate::net::topology::{Topology, TopologyError};
use crate::rollup::economy::observed::Observed;
use crate::workload::economy::Economies;
use crate::workload::recorded::{RecordedBlocks, RecordedError};
use crate::workload::users::Pinned;
use past::Past;
use serde::{Deserialize, Serialize};
use sim_model::execution::profile::ProfileError;
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::digest::{Digest, DigestTrail, NodeDigest};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimTime;
use sim_model::model::Model;
use sim_model::model::intervention::{Change, ChangeError, Intervention, with_deadlines};
use sim_model::model::limits::INTERVENTIONS_MAX;
use sim_model::net::geography::PlacementError;
use sim_model::records::record::RunRecord;
use sim_model::records::spool::file::SpoolFile;
use sim_model::rollup::economy::record::Iteration;
use snapshot::{Request, Snapshot};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use thiserror::Error;
use timeline::Timeline;
use world::World;

/// A model cannot be turned into a simulation.
#[derive(Debug, Error)]
pub enum SetupError {
    /// The graph cannot be built or is disconnected.
    #[error(transparent)]
    Topology(#[from] TopologyError),
    /// The latencies or the jitter are invalid.
    #[error(transparent)]
    Latency(#[from] LatencyError),
    /// Nodes cannot be placed.
    #[error(transparent)]
    Placement(#[from] PlacementError),
    /// The cost profile is incomplete.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// A recorded block cannot be used.
    #[error(transparent)]
    Recorded(#[from] RecordedError),
    /// The contracts of the `Users` workload cannot be executed.
    #[error("the workload's contracts cannot be executed: {0}")]
    Contracts(#[from] parallel_evm::ExecuteError),
    /// An intervention of the model is invalid.
    #[error("an intervention: {0}")]
    Change(#[from] ChangeError),
    /// Values in the model contradict each other.
    #[error("{0}")]
    Invalid(String),
    /// The solver of an economy gave up, for this reason.
    #[error("no equilibrium was found: {0}")]
    NoEquilibrium(String),
    /// The baseline whose equilibrium an arm starts from has this error.
    #[error("in the baseline that it continues from, {0}")]
    InBase(Box<Self>),
    /// The watcher of the solver asked it to stop.
    #[error("the search for its equilibrium was cancelled")]
    Cancelled,
}

/// A change cannot be applied to a simulation.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ApplyError {
    /// The change is invalid in this run.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// The run has finished; restore an earlier checkpoint first.
    #[error("the run is over")]
    Over,
    /// The number of interventions exceeds the limit.
    #[error("a run can have at most {INTERVENTIONS_MAX} interventions")]
    TooMany,
    /// The list differs from the interventions already applied; restore an earlier checkpoint first.
    #[error(
        "what took effect at {at_ns} ns is not in the list, or not in its place: the past cannot be changed"
    )]
    Past {
        /// Time of the applied intervention, ns.
        at_ns: u64,
    },
    /// The list adds an intervention in the past; restore an earlier checkpoint first.
    #[error("an intervention at {at_ns} ns comes too late: the run has got to {now_ns} ns")]
    Late {
        /// Requested time, ns.
        at_ns: u64,
        /// Earliest possible time, ns.
        now_ns: u64,
    },
}

/// Caches and host resources shared by the runs of one experiment. They never change a result.
#[derive(Clone, Debug)]
pub struct Resources {
    /// Executed blocks by content.
    pub executions: Arc<ExecutionCache>,
    /// Accounts, contracts and genesis states by workload.
    pub economies: Arc<Economies>,
    /// Parsed and executed recorded blocks, by file.
    pub recorded: Arc<RecordedBlocks>,
    /// What forecasts have measured.
    pub calibrations: Arc<Calibrations>,
    /// Threads for executing one block.
    pub execution_threads: NonZeroUsize,
    /// Contents of blocks to repeat, by chain.
    pub pinned: Option<Arc<Vec<Arc<Pinned>>>>,
    /// Whether to record every node's first arrivals with their causes. If not, runs are smaller and faster, but records have
    /// no propagation figures. This never changes what happens.
    pub causes: bool,
}

/// Executed blocks kept for reuse.
const CACHED_BLOCKS: usize = 4_096;

impl Default for Resources {
    fn default() -> Self {
        Self {
            executions: Arc::new(ExecutionCache::new(CACHED_BLOCKS)),
            economies: Arc::default(),
            recorded: Arc::default(),
            calibrations: Arc::default(),
            execution_threads: NonZeroUsize::MIN,
            pinned: None,
            causes: true,
        }
    }
}

/// The interface of a world, independent of its dissemination protocol.
trait Run: Send {
    fn now(&self) -> SimTime;
    fn end(&self) -> SimTime;
    fn events(&self) -> u64;
    fn events_by_kind(&self) -> Vec<(&'static str, u64)>;
    fn run_until(&mut self, until: SimTime, budget: u64) -> Result<bool, RunError>;
    fn pending(&self) -> usize;
    fn next_free_moment(&self) -> SimTime;
    fn forge_a_wei(&mut self) -> bool;
    fn timeline(&self) -> &Timeline;
    fn timeline_mut(&mut self) -> &mut Timeline;
    fn heap_bytes(&self) -> usize;
    fn checkpoint_bytes(&self) -> usize;
    fn trail(&self) -> &DigestTrail;
    fn state_digest(&self) -> Digest;
    fn contents(&self) -> Vec<Arc<Pinned>>;
    fn pin(&mut self, contents: &[Arc<Pinned>]);
    fn stream_to(&mut self, folder: &Path, with_contents: bool, past: Option<Past>);
    fn stream_rollups_to(&mut self, folder: &Path, lot: Option<usize>);
    fn observe_every(&mut self, model: &Model, every: u32);
    fn node_digests(&self) -> Vec<NodeDigest>;
    fn observe(&self, observer: &mut Observer, request: &Request, into: &mut Snapshot);
    fn placement(&self) -> Placement;
    fn fleet_machines(&self) -> Vec<FleetMachines>;
    fn first_chain(&self) -> Option<&Chain>;
    fn log_fork_choice(&mut self, node: NodeId);
    fn keep_journals(&mut self);
    fn journals(&self) -> Vec<export::Journals>;
    fn observed_economy(&self) -> Option<Observed>;
    fn clone_box(&self) -> Box<dyn Run>;
    fn finish(self: Box<Self>, model: Model, is_early: bool) -> RunRecord;
}

/// A simulation that can be run, stepped, saved and restored. That of a model with `run.forecast` is finished from the start.
pub struct Simulation {
    world: Box<dyn Run>,
    model: Model,
    iteration: Option<Arc<Iteration>>,
    /// The result of a model that asks for a forecast. Its world never runs.
    forecast: Option<Box<RunRecord>>,
}

/// The node properties and topology, which are fixed during a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Placement {
    /// Region of every node.
    pub regions: Vec<u16>,
    /// Hardware class of every node.
    pub classes: Vec<u16>,
    /// Stake of every node.
    pub stakes: Arc<[u64]>,
    /// The peer graph.
    pub topology: Arc<Topology>,
    /// The nodes that build blocks for proposers, of all chains.
    pub builders: Vec<u32>,
    /// The relays of all chains.
    pub relays: Vec<u32>,
}

/// A saved state of a simulation.
pub struct Checkpoint(Box<dyn Run>);

impl Simulation {
    /// Creates a simulation of `model` at time 0.
    ///
    /// # Errors
    /// [`SetupError`] if the model is inconsistent or names unusable blocks.
    pub fn of(model: Model) -> Result<Self, SetupError> {
        Self::with_resources(model, &Resources::default())
    }

    /// Creates a simulation that shares executions with others.
    ///
    /// # Errors
    /// As [`Simulation::of`].
    pub fn with_resources(model: Model, resources: &Resources) -> Result<Self, SetupError> {
        Self::watched(model, resources, &mut |_| true)
    }

    /// Like [`Simulation::with_resources`]. While the equilibrium of an economy is solved, `go_on` is shown the iteration so far.
    ///
    /// # Errors
    /// As [`Simulation::of`], or `go_on` has returned false.
    pub fn watched(
        model: Model,
        resources: &Resources,
        go_on: &mut dyn FnMut(&Iteration) -> bool,
    ) -> Result<Self, SetupError> {
        let (main, by_topic) = (model.network.gossip.clone(), model.network.protocols.clone());
        match main {
            // These protocols get an event loop of their own, because most runs use them.
            GossipPlan::Flood if by_topic.is_empty() => Self::assembled(model, resources, go_on, Flood::new),
            GossipPlan::Gossipsub(gossipsub) if by_topic.is_empty() => {
                Self::assembled(model, resources, go_on, |fabric| Gossipsub::new(gossipsub, fabric))
            }
            main => {
                let mut externals = Vec::new();
                for gossip in std::iter::once(&main).chain(by_topic.iter().map(|(_, gossip)| gossip)) {
                    if let GossipPlan::External(named) = gossip.carrier() {
                        externals.push((
                            named.clone(),
                            registry::dissemination(named, model.nodes.count).map_err(SetupError::Invalid)?,
                        ));
                    }
                }
                Self::assembled(model, resources, go_on, |fabric| {
                    ByTopic::with_extensions(&main, &by_topic, fabric, &externals)
                })
            }
        }
    }

    /// Creates a simulation with the caller's dissemination protocol instead of the model's.
    ///
    /// # Errors
    /// As [`Simulation::of`].
    pub fn with_dissemination<D: Dissemination>(
        model: Model,
        resources: &Resources,
        protocol: impl FnOnce(&Fabric) -> D,
    ) -> Result<Self, SetupError> {
        Self::assembled(model, resources, &mut |_| true, protocol)
    }

    fn assembled<D: Dissemination>(
        model: Model,
        resources: &Resources,
        go_on: equilibrium::GoOn<'_>,
        protocol: impl FnOnce(&Fabric) -> D,
    ) -> Result<Self, SetupError> {
        if let Some(refusal) = model.chains.iter().find_map(|chain| chain.frontier.as_ref()?.refusal.clone())
        {
            return Err(SetupError::Invalid(refusal));
        }
        let (solved, iteration, forecast) = if model.run.is_forecast {
            let (solved, record) = equilibrium::recorded(&model, resources, go_on)?;
            (Some(solved), None, Some(Box::new(record)))
        } else {
            let (solved, iteration) = equilibrium::solved(&model, resources, go_on)?.unzip();
            (solved, iteration.map(Arc::new), None)
        };
        let world: World<D> = assemble::assemble(solved.as_ref().unwrap_or(&model), resources, protocol)?;
        let mut simulation = Self { world: Box::new(world), model, iteration, forecast };
        simulation.copy_interventions();
        Ok(simulation)
    }

    fn copy_interventions(&mut self) {
        self.model.interventions = self.world.timeline().list().to_vec();
    }

    /// Keeps memory flat from now on: old votes are summed up, and included transactions move to a temporary file in `folder`.
    /// The digest and all metrics stay the same. Read the transactions with [`RunRecord::all_transactions`].
    ///
    /// Such a run shares no executions with others, has no [`Simulation::trail`], and must not be asked for snapshots.
    /// [`Simulation::contents`] stays empty unless it is run `with_contents`.
    pub fn stream_to(&mut self, folder: &Path, with_contents: bool) {
        self.world.stream_to(folder, with_contents, None);
    }

    /// Like [`Simulation::stream_to`] without contents, for a run that is asked for snapshots. They stay the same, because what they
    /// show of old blocks is read from disk. Call it before the first event.
    ///
    /// # Errors
    /// No file can be created in `folder`. The simulation is unchanged.
    pub fn stream_watched_to(&mut self, folder: &Path) -> std::io::Result<()> {
        self.world.stream_to(folder, false, Some(Past::new(SpoolFile::created(folder)?)));
        Ok(())
    }

    /// Moves the settled transactions of rollups' users to a temporary file in `folder`, once there are some tens of thousands.
    /// The digest and all metrics stay the same. Read the transactions with [`RunRecord::rollup_transactions`].
    pub fn stream_rollups_to(&mut self, folder: &Path) {
        self.world.stream_rollups_to(folder, None);
    }

    /// As [`Simulation::stream_rollups_to`], in lots of this many transactions, so that tests can do it with a small run.
    #[doc(hidden)]
    pub fn stream_rollups_in_lots(&mut self, folder: &Path, lot: usize) {
        self.world.stream_rollups_to(folder, Some(lot));
    }

    /// Keeps the rows of only one node in `every`, as a large run does, so that tests can do this with a small one. It has no
    /// effect once the run has started.
    #[doc(hidden)]
    pub fn observe_every(&mut self, every: u32) {
        if self.events() == 0 {
            self.world.observe_every(&self.model, every);
        }
    }

    /// The model, including the interventions applied so far.
    pub fn model(&self) -> &Model {
        &self.model
    }

    /// The current simulated time; all earlier events have been handled.
    pub fn now(&self) -> SimTime {
        self.world.now()
    }

    /// The expected end of the run. It moves, up to [`Model::latest_end_ns`], if measured blocks need more time.
    pub fn end(&self) -> SimTime {
        if self.forecast.is_some() { self.now() } else { self.world.end() }
    }

    /// Whether the run has finished.
    pub fn is_finished(&self) -> bool {
        self.now() >= self.end()
    }

    /// Events handled so far.
    pub fn events(&self) -> u64 {
        self.world.events()
    }

    /// Events handled by kind, the most frequent first. The names are for display, and may change.
    pub fn events_by_kind(&self) -> Vec<(&'static str, u64)> {
        self.world.events_by_kind()
    }

    /// Number of pending events.
    pub fn pending_events(&self) -> usize {
        self.world.pending()
    }

    /// Bytes held by nodes, items and queues, excluding states and records.
    pub fn heap_bytes(&self) -> usize {
        self.world.heap_bytes()
    }

    /// Handles the next event (with several partitions: the next window).
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn step(&mut self) -> Result<(), RunError> {
        self.run_until(SimTime::MAX, 1).map(|_| ())
    }

    /// Runs until `until` or the end, handling at most about `budget` events. Returns whether that time was reached.
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn run_until(&mut self, until: SimTime, budget: u64) -> Result<bool, RunError> {
        if self.forecast.is_some() { Ok(true) } else { self.world.run_until(until, budget) }
    }

    /// Runs to the end.
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn run(&mut self) -> Result<(), RunError> {
        self.run_until(SimTime::MAX, u64::MAX).map(|_| ())
    }

    /// Applies a change and returns it with its time. It takes effect when the run continues: after the last handled event and
    /// before all other events of that instant. A model with the full list ([`Simulation::interventions`]) reproduces the run
    /// from the start.
    ///
    /// # Errors
    /// [`ApplyError`]; the simulation is unchanged.
    pub fn apply(&mut self, change: Change) -> Result<Intervention, ApplyError> {
        match change.is_deadline() {
            true => change.check(&with_deadlines(self.model.clone(), &self.model.interventions))?,
            false => change.check(&self.model)?,
        }
        if self.is_finished() {
            return Err(ApplyError::Over);
        }
        if self.model.interventions.len() >= INTERVENTIONS_MAX {
            return Err(ApplyError::TooMany);
        }
        let intervention = Intervention { at_ns: self.world.next_free_moment().0, change };
        self.world.timeline_mut().insert(intervention.clone());
        self.copy_interventions();
        Ok(intervention)
    }

    /// All interventions, applied and pending.
    pub fn interventions(&self) -> &[Intervention] {
        &self.model.interventions
    }

    /// Replaces the pending interventions. `list` must also contain those already applied. To change one of those, first
    /// restore a checkpoint from before the first difference.
    ///
    /// # Errors
    /// [`ApplyError`]; the simulation is unchanged.
    pub fn set_interventions(&mut self, list: Vec<Intervention>) -> Result<(), ApplyError> {
        if list.len() > INTERVENTIONS_MAX {
            return Err(ApplyError::TooMany);
        }
        list.iter().try_for_each(|i| i.change.check(&self.model))?;
        let now_ns = self.world.next_free_moment().0;
        self.world.timeline_mut().replace(list, now_ns)?;
        self.copy_interventions();
        Ok(())
    }

    /// Creates one wei from nothing, to test the conservation checks of rollups. Returns false if no rollup is in use.
    #[doc(hidden)]
    pub fn forge_a_wei(&mut self) -> bool {
        self.world.forge_a_wei()
    }

    /// Saves the state. This is cheap, because states and blocks are shared.
    pub fn checkpoint(&self) -> Checkpoint {
        Checkpoint(self.world.clone_box())
    }

    /// The approximate unshared size of a checkpoint taken now, bytes.
    pub fn checkpoint_bytes(&self) -> usize {
        self.world.checkpoint_bytes()
    }

    /// Restores an earlier or later checkpoint of this simulation, with its interventions.
    pub fn restore(&mut self, checkpoint: &Checkpoint) {
        self.world = checkpoint.0.clone_box();
        self.copy_interventions();
    }

    /// Digest of all nodes' histories so far.
    pub fn digest(&self) -> Digest {
        self.world.state_digest()
    }

    /// Digests by group of nodes and simulated second, to locate a divergence.
    pub fn trail(&self) -> &DigestTrail {
        self.world.trail()
    }

    /// The digest of each node's history so far, by node number.
    pub fn node_digests(&self) -> Vec<NodeDigest> {
        self.world.node_digests()
    }

    /// Overwrites `into` with the current state, reusing its memory. The simulation is unchanged.
    pub fn snapshot(&self, observer: &mut Observer, request: &Request, into: &mut Snapshot) {
        into.end_ns = self.end().0;
        self.world.observe(observer, request, into);
    }

    /// The placement of the nodes and their topology.
    pub fn placement(&self) -> Placement {
        self.world.placement()
    }

    /// Where the machines of each fleet of rollups are.
    pub fn fleet_machines(&self) -> Vec<FleetMachines> {
        self.world.fleet_machines()
    }

    /// How the run's equilibrium was found, if it starts in one.
    pub fn iteration(&self) -> Option<&Arc<Iteration>> {
        self.iteration.as_ref()
    }

    /// Logs the inputs and the decisions of a node's fork choice on the first chain, if that has epochs. Call it before the first
    /// event. The log changes nothing in the run.
    pub fn log_fork_choice(&mut self, node: u32) {
        self.world.log_fork_choice(NodeId(node));
    }

    /// That log so far, with the time of each entry, ns.
    pub fn fork_choice_log(&self, node: u32) -> &[(u64, Logged)] {
        self.world.first_chain().map_or(&[], |chain| chain.log_of(NodeId(node)))
    }

    /// Contents of the blocks built so far, by chain, to pin in another run.
    pub fn contents(&self) -> Vec<Arc<Pinned>> {
        self.world.contents()
    }

    /// Ends the run and returns its record.
    pub fn finish(self) -> RunRecord {
        self.forecast.map_or_else(|| self.world.finish(self.model, false), |record| *record)
    }

    /// Like [`Simulation::finish`], for a run that may not have reached its end. Only the blocks that have had time to finish are measured.
    pub fn finish_early(self) -> RunRecord {
        let is_early = !self.is_finished();
        self.forecast.map_or_else(|| self.world.finish(self.model, is_early), |record| *record)
    }
}
