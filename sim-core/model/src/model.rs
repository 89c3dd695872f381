//! A resolved scenario, with all defaults, presets and data files filled in. A simulation reads its model and nothing else.
//!
//! A model is plain data. Nothing in it refers to a file, an environment variable or a default, so the same model always
//! describes the same run. It is written into the run's manifest as it is, and its hash names a sweep's run files.
//!
//! | file | job |
//! |---|---|
//! | `intervention.rs` | changes during a run |
//! | `metrics.rs` | the metrics that a scenario defines |
//! | `limits.rs`, `contradictions.rs` | the bounds of values; settings that exclude each other |
//! | `origin.rs` | the model of the baseline from whose equilibrium an arm continues, kept inside the arm's model so that it is self-contained |
//! | `frontier.rs` | limits a chain, while it is resolved, to what its validators sustain |
//! | `placement.rs` | the regions, hardware and roles of nodes, including the machines of rollups; followers are nodes outside the overlay |
//! | `population.rs` | evaluates selectors before a run |
//! | `downtime.rs` | which nodes are down, for the engine, the results and the warnings alike |
//! | `formula.rs` | reads expressions over a block |

pub mod changes;
pub mod churn;
pub mod contradictions;
pub mod downtime;
pub mod formula;
pub mod intervention;
pub mod limits;
pub mod metrics;
pub mod notes;
pub mod placement;
pub mod population;
pub mod run;
pub mod chain;
pub mod frontier;
pub mod venues;
mod network;
mod nodes;
mod origin;

pub use crate::consensus::path::PathModel;
use crate::consensus::steps::{Step, StepPlace, StepResource};
use crate::keys::cost::Costs;
pub use crate::rollup::economy::params::{
    ClassModel, EconomyModel, EquilibriumModel, L1VenueModel, LogNormalWei, Policy, VenueBridge, VenueModel,
};
pub use crate::rollup::model::FleetModel;
pub use crate::rollup::venue::data_layer::DataLayerModel;
pub use chain::ChainModel;
pub use frontier::{FrontierModel, FrontierRule};
pub use network::NetworkModel;
pub use nodes::NodesModel;

use crate::model::intervention::Intervention;
use crate::model::metrics::MetricDefinition;
use crate::model::run::RunPlan;
use crate::net::hosts::HostModel;
use crate::rollup::bridge::params::TravellersPlan;
use crate::workload::application::ApplicationPlan;
use serde::{Deserialize, Serialize};

/// One run, fully described.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Costs)]
#[serde(deny_unknown_fields)]
pub struct Model {
    /// The arm's name: `base`, or the name given under `compare`.
    pub name: String,
    /// Root seed of every random draw.
    pub seed: u64,
    /// The run's length and warm-up.
    pub run: RunPlan,
    /// Changes during the run, sorted by time; simultaneous ones apply in list order.
    #[serde(default)]
    pub interventions: Vec<Intervention>,
    /// The machines.
    pub nodes: NodesModel,
    /// The network between them.
    pub network: NetworkModel,
    /// The chains, in the order of their ids. Never empty.
    pub chains: Vec<ChainModel>,
    /// Rollups on them; fleet i has chain number `chains.len() + i`.
    #[serde(default)]
    pub rollups: Vec<FleetModel>,
    /// The metrics that the scenario defines. They change what is reported, and not what happens.
    #[serde(default)]
    pub metrics: Vec<MetricDefinition>,
    /// What the fleets that are venues have in common.
    #[serde(default)]
    pub economy: Option<EconomyModel>,
    /// The baseline whose equilibrium this one continues from or is compared with. It is solved with this model's seed.
    #[serde(default)]
    #[cost(None)]
    pub origin: Option<Box<Model>>,
    /// How the machines depart from ideal ones.
    #[serde(default)]
    pub host: HostModel,
}

impl Model {
    /// The bridges and the travellers that are recorded under a chain number: a fleet's, or the economy's under that of the L1.
    pub fn bridging_of(&self, chain: u32) -> (Vec<String>, &[TravellersPlan]) {
        let fleet = (chain as usize).checked_sub(self.chains.len()).and_then(|at| self.rollups.get(at));
        match (fleet, &self.economy) {
            (Some(fleet), _) => {
                (fleet.bridges.iter().map(|bridge| bridge.name.clone()).collect(), &fleet.travellers)
            }
            (None, Some(economy)) if chain == 0 => (economy.bridge_names().collect(), &economy.travellers),
            _ => Default::default(),
        }
    }

    /// The applications of all chains and fleets.
    pub fn applications(&self) -> impl Iterator<Item = &ApplicationPlan> {
        let of_chains = self.chains.iter().filter_map(|chain| chain.application.as_ref());
        of_chains.chain(self.rollups.iter().filter_map(|fleet| fleet.application.as_ref()))
    }

    /// Whether the demand of some chain or fleet has a burst.
    pub fn has_burst(&self) -> bool {
        let of_chains = self.chains.iter().filter_map(|chain| chain.workload.users());
        of_chains.chain(self.rollups.iter().map(|fleet| &fleet.demand)).any(|users| users.burst.is_some())
    }

    /// The reason why the events of all nodes need one order, if some handler reads the state of another node.
    pub fn needs_one_partition(&self) -> Option<&'static str> {
        let reads_builder = |chain: &ChainModel| {
            let (slots, beacon) = (chain.consensus.slots(), chain.beacon.as_ref());
            let has_builders = chain.has_builders() || slots.is_some_and(|slots| slots.payload.is_some());
            has_builders
                && (slots.is_some_and(|slots| slots.inclusion_lists.is_some()) && chain.workload.has_users()
                    || beacon.is_some_and(|beacon| beacon.blob_pool.is_some()))
        };
        if self.applications().any(ApplicationPlan::reads_state) {
            Some("wallets share what they learn")
        } else if self.fleets_with_l1().iter().any(FleetModel::is_carried) {
            Some("users and traders react to the L1's blocks")
        } else {
            self.chains
                .iter()
                .any(reads_builder)
                .then_some("a proposer knows its builder's blobpool and inclusion lists")
        }
    }

    /// Refuses fields that exclude each other. Resolving never sets such fields, but a program can.
    pub fn check(&self) -> Result<(), String> {
        self.network.check()?;
        if self.economy.is_none() && self.rollups.iter().any(|fleet| fleet.venue.is_some()) {
            return Err("a fleet is a venue, and the model has no economy".to_owned());
        }
        if self.economy.as_ref().is_some_and(|economy| economy.l1.is_some()) && self.l1_venue().is_none() {
            return Err("the L1 is a venue, and lacks the workload or the fee market of one".to_owned());
        }
        self.chains.iter().try_for_each(|chain| {
            chain.check()?;
            contradictions::pipeline_contradiction(self, chain, chain.execution.pipeline)
                .map_or(Ok(()), |why| Err(format!("chain `{}`: {why}", chain.name)))
        })
    }

    /// The key of a chain's parameter; the first chain's keys are at the top level.
    pub fn chain_key(chain: usize, name: &str) -> String {
        chain.checked_sub(1).map_or_else(|| name.to_owned(), |further| format!("chains.{further}.{name}"))
    }

    /// The warm-up slots and the measured slots of a chain. The chain with the longest interval has those of
    /// [`RunPlan`]; a faster one has as many as cover the same time.
    pub fn slots_of(&self, chain: &ChainModel) -> (u32, u32) {
        self.run.slots(&chain.consensus, self.chains.iter().map(|chain| &chain.consensus))
    }

    /// Whether a fleet's sequencer nodes give up their stake. They keep it if the scenario specifies this, or if all sequencers
    /// together are more than 75 % of the nodes.
    pub fn unstakes(&self, fleet: &FleetModel) -> bool {
        let is_wanted = |fleet: &FleetModel| !fleet.is_based() && !fleet.sequencers_have_stake;
        let all: u64 = self
            .rollups
            .iter()
            .filter(|other| is_wanted(other))
            .map(|other| u64::from(other.sequencers))
            .sum();
        is_wanted(fleet) && all * 4 <= u64::from(self.nodes.count) * 3
    }

    /// Whether a chain's blocks have the lower bound that `times_physics` compares them with.
    pub fn has_lower_bound(&self, chain: &ChainModel) -> bool {
        self.interventions.iter().all(|made| made.change.restores_the_scenario())
            && chain.consensus.clock().payload.is_none()
            && chain.beacon.is_none()
            && chain.path == PathModel::default()
    }

    /// All steps of a chain's blocks: those of `chain.steps`, and the check before forwarding.
    pub fn steps_of(&self, chain: &ChainModel) -> Vec<Step> {
        let is_taken =
            |step: &Step| step.at != StepPlace::BeforeForwarding || !self.network.skips_neighbours();
        chain
            .path
            .steps
            .iter()
            .cloned()
            .chain(Step::of_forwarding(self.network.forward))
            .filter(is_taken)
            .collect()
    }

    /// Whether a step needs the cores of the nodes' hosts.
    pub fn has_steps_on_hosts(&self) -> bool {
        self.chains.iter().flat_map(|chain| &chain.path.steps).any(|step| step.on == StepResource::OtherCore)
    }

    /// The last measured slot of a chain.
    pub fn last_slot_of(&self, chain: &ChainModel) -> u32 {
        let (warm_up, blocks) = self.slots_of(chain);
        warm_up + blocks
    }

    /// Whether the run streams even if other runs would reuse its executions.
    pub fn is_long(&self) -> bool {
        const LONG_SLOTS: u32 = 500;
        self.chains.iter().any(|chain| self.last_slot_of(chain) > LONG_SLOTS)
    }

    /// The planned end of the run, ns; `None` where that is drawn at random. The run is extended, up to
    /// [`Model::latest_end_ns`], if measured blocks need more time.
    pub fn end_ns(&self) -> Option<u64> {
        let ends: Option<Vec<u64>> =
            self.chains.iter().map(|chain| chain.consensus.end_ns(self.last_slot_of(chain))).collect();
        ends?.into_iter().max()
    }

    /// The time beyond which the run is not extended, ns.
    pub fn latest_end_ns(&self) -> u64 {
        let end_ns = |chain: &ChainModel| {
            chain.consensus.end_at_slowest_ns(self.last_slot_of(chain), chain.slots_until_final())
        };
        self.chains.iter().map(end_ns).max().unwrap_or(0)
    }
}
