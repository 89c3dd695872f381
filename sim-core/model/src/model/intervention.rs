//! Interventions: timestamped changes of a running simulation, as plain data.
//!
//! An intervention takes effect before all other events of its instant. [`Change`] documents its effect on work in progress. A
//! list of interventions gives the same digest whether it is in the model or applied one by one in a live run.

use super::churn::Churn;
use super::limits;
use super::population::Population;
use crate::consensus::behaviour::Behaviour;
use crate::consensus::params::SlotsPlan;
use crate::execution::params::{Algorithm, Pipeline};
use crate::execution::profile::has_fixed_cost;
use crate::keys::plural;
use crate::keys::units::{BitRate, Duration, Factor, GasAmount, Share, TxRate};
use crate::model::{Model, contradictions};
use crate::net::params::{Scope, Selector};
use crate::workload::params::WorkloadPlan;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A change and when it takes effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Intervention {
    /// Simulated time, ns.
    pub at_ns: u64,
    /// The change.
    pub change: Change,
}

/// The change that an intervention makes. Factors are relative to the scenario's value, not to the last change, so 1,000,000
/// ppm undoes one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// Scales uplink and downlink rates. Transfers in progress continue at the new rate, and queued messages keep their order.
    Bandwidth {
        /// The affected nodes.
        of: Scope,
        /// Factor, parts per million.
        factor_ppm: u64,
    },
    /// Scales all base latencies for messages whose last bit is sent from then on. Messages in flight keep theirs.
    Latency {
        /// Factor, parts per million.
        factor_ppm: u64,
    },
    /// Speed of execution on every node and chain, for blocks whose execution begins from then on.
    ExecutionSpeed {
        /// Factor, parts per million.
        factor_ppm: u64,
    },
    /// Cores used on every node and chain, for blocks whose execution begins from then on.
    Cores {
        /// Number of cores.
        cores: u32,
    },
    /// Scheduling algorithm on every chain, for blocks whose execution begins from then on.
    Algorithm(Algorithm),
    /// Gas limit of every chain, for blocks built from then on. It changes at once, not by 1/1024 per block.
    GasLimit {
        /// Gas.
        gas: u64,
    },
    /// The execution pipeline of every chain, for blocks that nodes accept from then on.
    Pipeline(Pipeline),
    /// The vote deadline of every chain with slots, starting with the slot after the next.
    VotesBy {
        /// After the slot's start, ns.
        ns: u64,
    },
    /// The payload deadline of every chain with separate payloads, starting with the slot after the next.
    PayloadDue {
        /// After the slot's start, ns.
        ns: u64,
    },
    /// Scales the users' transaction rate on every chain, for arrivals from then on.
    Load {
        /// Factor, parts per million.
        factor_ppm: u64,
    },
    /// Takes nodes down. They keep their state, but do not send, receive, execute, vote or propose. A message is counted as
    /// lost if any of its bits arrives while they are down.
    Kill {
        /// The affected nodes.
        of: Scope,
    },
    /// Ends a [`Change::Kill`]. Nodes that nothing else keeps down restart with their state, and fetch the blocks that they missed.
    Restore {
        /// The affected nodes.
        of: Scope,
    },
    /// Limits a change to some nodes: `ExecutionSpeed`, `Cores` and `Algorithm` to their execution, `Latency` to messages from or
    /// to them, `Load` to the users whose RPC nodes they are, and `GasLimit` to the blocks that they propose. [`Change::only`]
    /// builds it.
    Only {
        /// The affected nodes.
        of: Scope,
        /// A change without a scope of its own.
        change: Box<Change>,
    },
    /// Cuts nodes off from all others. A message between the sides is lost if any of its bits arrives before [`Change::Heal`].
    /// Several partitions apply together.
    Partition {
        /// One side.
        of: Scope,
    },
    /// Ends all partitions. Nodes fetch what they have missed when a block arrives whose parent they lack.
    Heal,
    /// Replaces the behaviour of some nodes on every chain, for their decisions and messages from then on.
    Behave {
        /// The affected nodes.
        of: Scope,
        /// How they behave.
        behaviour: Behaviour,
    },
    /// Nodes fail and return at random, independently. It replaces their earlier churn.
    Churn {
        /// The affected nodes.
        of: Scope,
        /// How long they stay online and offline.
        churn: Churn,
    },
}

/// Why a change is invalid for a model.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ChangeError {
    /// There is no such region.
    #[error("there is no region {region}: the latency table has {regions}, from 0")]
    Region {
        /// Requested index.
        region: usize,
        /// Number of regions.
        regions: usize,
    },
    /// There is no such node.
    #[error("there is no node {node}: there are {count}, from 0")]
    Node {
        /// Requested node number.
        node: u32,
        /// Number of nodes.
        count: u32,
    },
    /// A value is out of bounds.
    #[error("{found} is {}; allowed: {low} to {high}", if *.little { "too little" } else { "too much" })]
    Bounds {
        /// The value, with its unit.
        found: String,
        /// Whether it is below the minimum.
        little: bool,
        /// The minimum.
        low: String,
        /// The maximum.
        high: String,
    },
    /// The change conflicts with another setting of the scenario.
    #[error("{0}")]
    Contradiction(&'static str),
    /// A factor takes another value out of bounds.
    #[error("{factor} {problem}")]
    Factor {
        /// The factor.
        factor: String,
        /// The resulting value and its allowed range.
        problem: String,
    },
}

fn between(value: u64, (low, high): (u64, u64), show: impl Fn(u64) -> String) -> Result<(), ChangeError> {
    if (low..=high).contains(&value) {
        return Ok(());
    }
    let little = value < low;
    Err(ChangeError::Bounds { found: show(value), little, low: show(low), high: show(high) })
}

fn times(value: u64, factor_ppm: u64) -> u64 {
    u64::try_from(u128::from(value) * u128::from(factor_ppm) / 1_000_000).unwrap_or(u64::MAX)
}

/// The parameters of a model's `Slots` chains.
fn slots(model: &Model) -> impl Iterator<Item = &SlotsPlan> {
    model.chains.iter().filter_map(|chain| chain.consensus.slots())
}

/// The model with the deadlines that apply after the `earlier` interventions.
pub fn with_deadlines(mut model: Model, earlier: &[Intervention]) -> Model {
    for chain in &mut model.chains {
        let Some(slots) = chain.consensus.slots_mut() else { continue };
        for made in earlier {
            match (&made.change, &mut slots.payload) {
                (Change::VotesBy { ns }, _) => slots.attest_by_ns = *ns,
                (Change::PayloadDue { ns }, Some(payload)) => payload.due_ns = *ns,
                _ => {}
            }
        }
    }
    model
}

impl Change {
    /// This change for the nodes of `scope`, in place of its current ones. [`Change::check`] reports whether it can be limited to them.
    #[must_use]
    pub fn only(self, scope: Scope) -> Self {
        match self {
            Self::Bandwidth { factor_ppm, .. } => Self::Bandwidth { of: scope, factor_ppm },
            Self::Kill { .. } => Self::Kill { of: scope },
            Self::Restore { .. } => Self::Restore { of: scope },
            Self::Partition { .. } => Self::Partition { of: scope },
            Self::Behave { behaviour, .. } => Self::Behave { of: scope, behaviour },
            Self::Churn { churn, .. } => Self::Churn { of: scope, churn },
            Self::Only { change, .. } => change.only(scope),
            change if scope == Scope::All => change,
            change => Self::Only { of: scope, change: Box::new(change) },
        }
    }

    /// The change inside [`Change::Only`], or else this one.
    pub fn unscoped(&self) -> &Self {
        if let Self::Only { change, .. } = self { change } else { self }
    }

    /// Why this change cannot be inside [`Change::Only`].
    fn why_for_all(&self) -> Option<&'static str> {
        match self {
            Self::ExecutionSpeed { .. }
            | Self::Cores { .. }
            | Self::Algorithm(_)
            | Self::Latency { .. }
            | Self::Load { .. }
            | Self::GasLimit { .. } => None,
            Self::Pipeline(_) => Some(
                "`Pipeline` takes no selector, because it is a rule of the protocol: it decides what a vote vouches for",
            ),
            Self::VotesBy { .. } | Self::PayloadDue { .. } => Some(
                "a deadline takes no selector, because it is a rule of the protocol, which all nodes share",
            ),
            Self::Heal => Some("`Heal` takes no selector, because it ends all partitions"),
            Self::Bandwidth { .. }
            | Self::Kill { .. }
            | Self::Restore { .. }
            | Self::Partition { .. }
            | Self::Behave { .. }
            | Self::Churn { .. }
            | Self::Only { .. } => {
                Some("this change has a selector of its own; use `Where` there to combine conditions")
            }
        }
    }

    /// Whether it sets the scenario's original value, so that it can only undo other changes.
    pub(crate) fn restores_the_scenario(&self) -> bool {
        match *self.unscoped() {
            Self::Bandwidth { factor_ppm, .. }
            | Self::Latency { factor_ppm }
            | Self::ExecutionSpeed { factor_ppm }
            | Self::Load { factor_ppm } => factor_ppm == 1_000_000,
            Self::Behave { behaviour, .. } => behaviour == Behaviour::default(),
            Self::Churn { churn, .. } => churn.is_none(),
            Self::Restore { .. } | Self::Heal => true,
            _ => false,
        }
    }

    /// Whether it leaves everything as it is after the `earlier` changes, because it restores a value that none of them has changed.
    pub fn is_void_after<'a>(&self, mut earlier: impl Iterator<Item = &'a Self>) -> bool {
        let undoes = |other: &Self| match (self.unscoped(), other.unscoped()) {
            (Self::Restore { .. }, Self::Kill { .. } | Self::Churn { .. })
            | (Self::Heal, Self::Partition { .. }) => true,
            (change, other) => std::mem::discriminant(change) == std::mem::discriminant(other),
        };
        self.restores_the_scenario() && !earlier.any(|other| undoes(other) && !other.restores_the_scenario())
    }

    /// Whether it changes a deadline, whose bounds depend on other deadlines.
    pub fn is_deadline(&self) -> bool {
        matches!(self, Self::VotesBy { .. } | Self::PayloadDue { .. })
    }

    /// Checks that the change is valid in a run of `model`.
    ///
    /// # Errors
    /// [`ChangeError`] if a region or node does not exist, a value is out of bounds, or the change takes no selector.
    pub fn check(&self, model: &Model) -> Result<(), ChangeError> {
        if let Some(scope) = self.scope() {
            check_scope(scope, model)?;
        }
        let factor = |ppm: u64| between(ppm, limits::SCALE_PPM, |v| Factor(v).to_string());
        let refuse =
            |ppm: u64, problem: String| Err(ChangeError::Factor { factor: Factor(ppm).to_string(), problem });
        match *self {
            Self::Bandwidth { factor_ppm, .. } => {
                factor(factor_ppm)?;
                for (class, _) in &model.nodes.hardware {
                    for bps in [class.up_bps, class.down_bps] {
                        let bps = times(times(bps, model.network.bandwidth_scale_ppm), factor_ppm);
                        let allowed = limits::RATE_MIN_BPS..=limits::RATE_MAX_BPS;
                        if !allowed.contains(&bps) {
                            let problem = format!(
                                "makes a link of class `{}` {}; allowed: {} to {}",
                                class.name,
                                BitRate(bps),
                                BitRate(*allowed.start()),
                                BitRate(*allowed.end())
                            );
                            return refuse(factor_ppm, problem);
                        }
                    }
                }
                Ok(())
            }
            Self::Latency { factor_ppm } => {
                factor(factor_ppm)?;
                let total = times(model.network.latency_scale_ppm, factor_ppm);
                if total > limits::SCALE_PPM.1 {
                    let scenario_scale = Factor(model.network.latency_scale_ppm);
                    let problem = format!(
                        "of the scenario's {scenario_scale} is {}; at most {}",
                        Factor(total),
                        Factor(limits::SCALE_PPM.1)
                    );
                    return refuse(factor_ppm, problem);
                }
                Ok(())
            }
            Self::ExecutionSpeed { factor_ppm } => factor(factor_ppm),
            Self::Load { factor_ppm } => {
                factor(factor_ppm)?;
                for chain in &model.chains {
                    let Some(users) = chain.workload.users() else { continue };
                    let rate = times(users.rate_milli_tps, factor_ppm);
                    if rate > limits::TX_RATE_MAX_MILLI {
                        let most = TxRate(limits::TX_RATE_MAX_MILLI);
                        let problem = format!("makes {} of the users' rate; at most {most}", TxRate(rate));
                        return refuse(factor_ppm, problem);
                    }
                }
                Ok(())
            }
            Self::Cores { cores } => between(u64::from(cores), limits::CORES, |v| plural(v, "core")),
            Self::GasLimit { gas } => between(gas, limits::GAS_LIMIT, |v| GasAmount(v).to_string()),
            Self::Pipeline(pipeline) => {
                if let Some(blocks) = pipeline.lag() {
                    between(blocks.into(), (1, Pipeline::LAG_MAX.into()), |v| plural(v, "block"))?;
                }
                if !model.rollups.is_empty() {
                    return Err(ChangeError::Contradiction("rollups need blocks executed before the vote"));
                }
                if slots(model).any(|clock| clock.payload.is_some()) {
                    let why = "payloads follow their blocks here: they are executed after the vote";
                    return Err(ChangeError::Contradiction(why));
                }
                let refusal = |chain| contradictions::pipeline_contradiction(model, chain, pipeline);
                model
                    .chains
                    .iter()
                    .find_map(refusal)
                    .map_or(Ok(()), |why| Err(ChangeError::Contradiction(why)))
            }
            Self::VotesBy { ns } => slots(model)
                .try_for_each(|clock| between(ns, clock.votes_by_range_ns(), |v| Duration(v).to_string())),
            Self::PayloadDue { ns } => slots(model)
                .filter_map(SlotsPlan::payload_due_range_ns)
                .try_for_each(|allowed| between(ns, allowed, |v| Duration(v).to_string())),
            Self::Partition { of: Scope::All } => Err(ChangeError::Contradiction(
                "a partition needs two sides, and `All` leaves no node for the other",
            )),
            Self::Behave { ref behaviour, of: scope } => {
                contradictions::behaviour_contradiction(behaviour, scope, model)
                    .map_or(Ok(()), |(_, why)| Err(ChangeError::Contradiction(why)))
            }
            Self::Algorithm(_)
            | Self::Churn { .. }
            | Self::Kill { .. }
            | Self::Restore { .. }
            | Self::Partition { .. }
            | Self::Heal => Ok(()),
            Self::Only { ref change, .. } => match change.why_for_all() {
                Some(why) => Err(ChangeError::Contradiction(why)),
                None => change.check(model),
            },
        }
    }

    /// The affected nodes, if the change has a scope.
    pub fn scope(&self) -> Option<Scope> {
        match self {
            Self::Bandwidth { of: scope, .. }
            | Self::Kill { of: scope }
            | Self::Restore { of: scope }
            | Self::Partition { of: scope }
            | Self::Behave { of: scope, .. }
            | Self::Churn { of: scope, .. }
            | Self::Only { of: scope, .. } => Some(*scope),
            _ => None,
        }
    }

    /// Whether it changes the set of blocks or their contents, so that runs with and without it cannot share block contents.
    pub fn affects_contents(&self) -> bool {
        matches!(
            self.unscoped(),
            Self::GasLimit { .. }
                | Self::Load { .. }
                | Self::Kill { .. }
                | Self::Restore { .. }
                | Self::Partition { .. }
                | Self::Heal
                | Self::Behave { .. }
                | Self::Churn { .. }
        )
    }

    /// The reason why the change has no effect in a run of `model`, regardless of earlier changes; `None` if it may have one.
    pub fn without_effect(&self, model: &Model) -> Option<&'static str> {
        let chains = || model.chains.iter();
        let blocks = || chains().filter(|c| c.consensus.executes());
        let users = || blocks().any(|c| c.workload.has_users());
        let rollups = || !model.rollups.is_empty();
        let executed = || {
            rollups()
                || blocks().any(|c| !matches!(c.workload, WorkloadPlan::Empty | WorkloadPlan::Opaque(_)))
        };
        let region = self.scope().and_then(|scope| Selector::from(scope).region);
        match self.unscoped() {
            _ if region.is_some_and(|region| !model.has_machines_in(region)) => {
                Some("no node is in this region")
            }
            // Clients have a fixed cost for every block, even an empty one.
            Self::ExecutionSpeed { .. }
                if blocks().any(|chain| model.nodes.runs(&chain.execution.profile, has_fixed_cost)) =>
            {
                None
            }
            Self::ExecutionSpeed { .. } | Self::Cores { .. } | Self::Algorithm(_) if !executed() => {
                Some("nothing is executed in this scenario")
            }
            Self::VotesBy { .. } if slots(model).next().is_none() => {
                Some("this scenario has no vote deadline")
            }
            Self::PayloadDue { .. } if slots(model).all(|clock| clock.payload.is_none()) => {
                Some("blocks come whole in this scenario")
            }
            Self::GasLimit { .. } | Self::Pipeline(_) if blocks().next().is_none() => {
                Some("there are no blocks in this scenario")
            }
            Self::Load { .. } if !users() && !rollups() => Some("there are no users in this scenario"),
            _ => None,
        }
    }
}

fn check_scope(scope: Scope, model: &Model) -> Result<(), ChangeError> {
    let (regions, count) = (model.network.latency.regions.len(), model.nodes.count);
    match Selector::from(scope) {
        Selector { region: Some(region), .. } if region >= regions => {
            Err(ChangeError::Region { region, regions })
        }
        Selector { node: Some(node), .. } if node >= count => Err(ChangeError::Node { node, count }),
        Selector { client: Some(client), .. } if client >= model.nodes.clients.len() => {
            Err(ChangeError::Contradiction("`nodes.clients` has no client with this index"))
        }
        Selector { hardware: Some(class), .. } if class >= model.nodes.hardware.len() => {
            Err(ChangeError::Contradiction("`nodes.hardware` has no class with this index"))
        }
        Selector { share: Some((_, ppm)), after_ppm, .. } => {
            between(ppm.saturating_add(after_ppm), (0, 1_000_000), |ppm| Share(ppm).to_string())
        }
        _ => Ok(()),
    }
}

impl Model {
    /// The nodes of a run as the selectors of its interventions see them. `nodes` gives every node's region, hardware class and
    /// stake, from the run's record.
    pub(crate) fn population_with(&self, nodes: &[(usize, usize, u64)]) -> Population {
        let mut scopes = self.interventions.iter().filter_map(|made| made.change.scope());
        let needs_roles = scopes.any(|scope| Selector::from(scope).depends_on_roles());
        if needs_roles { Population::of(self) } else { Population::empty(self) }.with_nodes(nodes)
    }

    /// Whether a node may be drawn in a region, or a machine with a role is placed there.
    fn has_machines_in(&self, region: usize) -> bool {
        let services = self.chains.iter().flat_map(super::ChainModel::services);
        let of_fleets = self.rollups.iter().flat_map(|fleet| {
            [(fleet.sequencers, fleet.sequencer.clone()), (fleet.follower_machines(), fleet.follower.clone())]
        });
        let is_there = |index: &u16| usize::from(*index) == region;
        self.nodes.region_weights.iter().any(|(index, weight)| *index == region && *weight > 0)
            || self.nodes.placed.iter().any(|placed| placed.regions.iter().any(is_there))
            || services
                .chain(of_fleets)
                .any(|(count, machines)| machines.regions.iter().take(count as usize).any(is_there))
    }

    /// Warnings about scopes that select no node or miss their share, and about the roles that outages hit. `nodes` are as in
    /// [`Model::population_with`].
    pub(crate) fn selection_warnings(&self, nodes: &[(usize, usize, u64)]) -> Vec<String> {
        if self.interventions.iter().all(|made| made.change.scope().is_none_or(|scope| scope == Scope::All)) {
            return Vec::new();
        }
        Population::of(self).with_nodes(nodes).warnings(self)
    }
}
