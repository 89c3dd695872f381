//! What a scenario must have for a metric to have a value.

use super::{
    ECONOMY_COST_GWEI, EFFECTIVE_VENUES, EQUILIBRIUM_DEPARTURE, EQUILIBRIUM_RESIDUAL, Metric, MetricScope,
    OTHER_EFFECTIVE_VENUES, Source,
};
use sim_model::consensus::beacon::BeaconPlan;
use sim_model::execution::params::Algorithm;
use sim_model::model::metrics::{MetricDefinition, Statistic};
use sim_model::model::{ChainModel, FleetModel, Model};

/// A part of a scenario without which a metric is not applicable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// Every scenario has the metric.
    Nothing,
    /// Users who send transactions.
    Users,
    /// A burst of demand.
    Burst,
    /// The scenario's own contracts.
    Application,
    /// A protocol with votes.
    Votes,
    /// The consensus `Slots`.
    Slots,
    /// Epochs.
    Epochs,
    /// Any mechanism of the preset `mainnet`.
    Beacon,
    /// The same, for a defined metric over the table `slots`.
    SlotRows,
    /// Relays.
    Relays,
    /// A blobpool.
    BlobPool,
    /// Data columns.
    Columns,
    /// Nodes that record when they see blocks.
    Observers,
    /// Proofs of blocks.
    Proofs,
    /// This one and those after it are parts of rollups.
    Rollups,
    /// An economy of rollups.
    Economy,
    /// An economy whose equilibrium is solved for.
    Equilibrium,
    /// A data layer beside the L1.
    DataLayer,
    /// Proofs of batches.
    RollupProofs,
    /// Followers.
    Followers,
    /// The scenario's own contracts on a rollup.
    RollupApplication,
    /// Sequencers that execute in parallel.
    ParallelSequencers,
    /// Users who cross bridges.
    Travellers,
    /// Trading.
    Trades,
    /// Searchers.
    Searchers,
    /// A worth of the tokens in ether, if users trade them.
    Worth,
}

impl Needs {
    /// What a defined metric needs for its table to have rows.
    pub(super) fn of(definition: &MetricDefinition) -> Self {
        match definition.table.as_str() {
            "transactions" => Self::Users,
            "slots" => Self::SlotRows,
            "sightings" => Self::Observers,
            "venues" | "demand" => Self::Economy,
            "equilibria" => Self::Equilibrium,
            "trips" => Self::Travellers,
            _ if definition.describes_rollups() => Self::Rollups,
            _ => Self::Nothing,
        }
    }

    pub(super) const fn scope(self) -> MetricScope {
        if self as u8 >= Self::Rollups as u8 { MetricScope::Fleet } else { MetricScope::Chain }
    }

    /// Whether one of the models has it.
    fn is_met(self, models: &[&Model]) -> bool {
        let chains = || models.iter().flat_map(|model| &model.chains);
        let chain = |has: fn(&ChainModel) -> bool| chains().any(has);
        let beacon =
            |has: fn(&BeaconPlan) -> bool| chains().filter_map(|chain| chain.beacon.as_ref()).any(has);
        let fleet = |has: fn(&FleetModel) -> bool| models.iter().flat_map(|model| &model.rollups).any(has);
        let mut economies = models.iter().flat_map(|model| &model.economy);
        match self {
            _ if models.is_empty() => self.scope() == MetricScope::Chain,
            Self::Nothing => true,
            Self::Users => chain(|chain| chain.workload.has_users()),
            Self::Burst => chain(|chain| chain.workload.users().is_some_and(|users| users.burst.is_some())),
            Self::Application => chain(|chain| chain.application.is_some()),
            Self::Votes => {
                chain(|chain| chain.consensus.executes() && chain.consensus.confirmations().is_none())
            }
            Self::Slots => chain(|chain| chain.consensus.slots().is_some()),
            Self::Epochs => chain(|chain| chain.epochs().is_some()),
            Self::Beacon | Self::SlotRows => beacon(|_| true),
            Self::Relays => chain(|chain| chain.beacon.is_some() && chain.has_builders()),
            Self::BlobPool => beacon(|beacon| beacon.blob_pool.is_some()),
            Self::Columns => chain(|chain| chain.beacon.is_some() && chain.blobs.is_some()),
            Self::Observers => chain(|chain| chain.observers().is_some()),
            Self::Proofs => beacon(|beacon| beacon.provers.is_some()),
            Self::Rollups => fleet(|_| true),
            Self::Economy => fleet(|fleet| fleet.venue.is_some()),
            Self::Equilibrium => economies.any(|economy| economy.equilibrium.is_some()),
            Self::DataLayer => fleet(|fleet| fleet.data_layer.is_some()),
            Self::RollupProofs => fleet(|fleet| fleet.proof.is_some()),
            Self::Followers => fleet(|fleet| fleet.followers > 0),
            Self::RollupApplication => fleet(|fleet| fleet.application.is_some()),
            Self::ParallelSequencers => fleet(|fleet| fleet.execution.algorithm != Algorithm::Serial),
            Self::Travellers => {
                fleet(|fleet| !fleet.travellers.is_empty())
                    || economies.any(|economy| !economy.travellers.is_empty())
            }
            Self::Trades => fleet(|fleet| fleet.demand.trade.is_some()),
            Self::Searchers => fleet(|fleet| fleet.demand.trade.is_some_and(|trade| trade.searchers > 0)),
            Self::Worth => fleet(|fleet| {
                fleet.demand.trade.is_none() && fleet.travellers.is_empty()
                    || fleet.worth_milli_eth().is_some()
            }),
        }
    }

    /// What a scenario lacks without it, and where to add that.
    fn advice(self) -> &'static str {
        match self {
            Self::Nothing => "",
            Self::Users => "users; set `workload: Users()`",
            Self::Burst => "burst on a chain; see `workload.burst`",
            Self::Application => "contracts of its own; see `workload.application`",
            Self::Votes => "votes; see `consensus`",
            Self::Slots => "slots; see `consensus`",
            Self::Epochs => "epochs; see `chain.epochs`",
            Self::Beacon => "mechanism of the preset `mainnet`; use `received_bps`",
            Self::SlotRows => "mechanism of the preset `mainnet`",
            Self::Relays => "relays, or builders for a share of the blocks; see `chain.builders`",
            Self::BlobPool | Self::Columns => "blobpool; see `chain.blob_pool`",
            Self::Observers => "observers; see `chain.data_columns.observers`",
            Self::Proofs => "proofs; see `from: Provers(..)` of `chain.sidecars`",
            Self::Rollups => "rollups; add some with `rollups: [Fleet()]`",
            Self::Economy => "economy; see `economy`",
            Self::Equilibrium => "equilibrium; see `economy.equilibrium`",
            Self::DataLayer => "external data layer; see `rollups.batch.external`",
            Self::RollupProofs => "proofs; see `rollups.proof`",
            Self::Followers => "followers; see `rollups.followers`",
            Self::RollupApplication => "contracts of its own on rollups; see `rollups.demand.application`",
            Self::ParallelSequencers => "parallel execution; see `rollups.execution.algorithm`",
            Self::Travellers => "travellers; see the policy `Travel` of `economy.classes`",
            Self::Trades => "sizes of swaps; see `rollups.demand.trade`",
            Self::Searchers => "searchers; see `economy.market.searchers`",
            Self::Worth => "worth for its tokens; set `rollups.economy.worth_eth`",
        }
    }
}

impl Metric {
    /// Refuses it, with the reason, if none of these models can give it a value.
    pub fn check_applies<'m>(&self, models: impl IntoIterator<Item = &'m Model>) -> Result<(), String> {
        let models = Vec::from_iter(models);
        let of_scope = if self.needs.scope() == MetricScope::Fleet { Needs::Rollups } else { Needs::Nothing };
        match [of_scope, self.needs].into_iter().find(|needs| !needs.is_met(&models)) {
            Some(unmet) => {
                Err(format!("`{self}` has no value, because the scenario has no {}", unmet.advice()))
            }
            None if self.needs == Needs::Users && self.definition().is_none() && !measures_users(&models) => {
                Err(format!(
                    "`{self}` has no value, because users are measured from the first measured block to the last; set `run.blocks` to at least 2"
                ))
            }
            None if !self.can_be_forecast()
                && !models.is_empty()
                && models.iter().all(|model| model.run.is_forecast) =>
            {
                Err(format!(
                    "`{self}` has no value, because a forecast gives only the steady state of the economy, such as `{EFFECTIVE_VENUES}` or `{ECONOMY_COST_GWEI}`; set `run.forecast` to false"
                ))
            }
            None => Ok(()),
        }
    }

    /// Whether the steady state of an economy determines it.
    pub(crate) fn can_be_forecast(&self) -> bool {
        match self.definition() {
            Some(definition) => {
                // A sum over the actions depends on the length of a run, and the other columns describe its iteration.
                let is_total = definition.statistic == Statistic::Sum && definition.table == "demand";
                let is_of_runs = definition.table == "equilibria"
                    && definition.formula().is_ok_and(|formula| {
                        formula.columns.used.iter().any(|column| ["runs", "residual"].contains(&column.name))
                    });
                matches!(self.needs, Needs::Economy | Needs::Equilibrium) && !is_total && !is_of_runs
            }
            None => {
                matches!(self.source, Source::Economy(_))
                    && ![EQUILIBRIUM_RESIDUAL, EQUILIBRIUM_DEPARTURE, OTHER_EFFECTIVE_VENUES].contains(&self)
            }
        }
    }
}

/// Whether the users of some chain send transactions in the measured time. They stop when its last slot begins.
fn measures_users(models: &[&Model]) -> bool {
    let measures = |model: &&Model| {
        let mut chains = model.chains.iter().filter(|chain| chain.workload.has_users());
        chains.any(|chain| !chain.consensus.keeps_time() || model.slots_of(chain).1 > 1)
    };
    models.is_empty() || models.iter().any(measures)
}
