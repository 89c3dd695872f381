//! What a scenario must have for a metric to have a value.

use super::{Metric, Scope};
use crate::scenario::metrics::MetricDefinition;
use crate::scenario::model::{ChainModel, FleetModel, Model};
use crate::scenario::plan::Algorithm;

/// A part of a scenario without which a metric is not applicable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    Users,
    Burst,
    Application,
    Votes,
    Slots,
    Epochs,
    /// Any mechanism of the preset `mainnet`.
    Beacon,
    /// The same, for a defined metric over the table `slots`.
    SlotRows,
    Relays,
    BlobPool,
    Columns,
    Observers,
    Proofs,
    /// This one and those after it are parts of rollups.
    Rollups,
    Economy,
    Equilibrium,
    DataLayer,
    RollupProofs,
    Followers,
    RollupApplication,
    ParallelSequencers,
    Travellers,
    Trades,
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

    pub(super) const fn scope(self) -> Scope {
        if self as u8 >= Self::Rollups as u8 { Scope::Fleet } else { Scope::Chain }
    }

    /// Whether one of the models has it, and its name for a message.
    fn look_up(self, models: &[&Model]) -> (bool, &'static str) {
        let chain = |has: fn(&ChainModel) -> bool| {
            models.is_empty() || models.iter().flat_map(|model| &model.chains).any(has)
        };
        let fleet = |has: fn(&FleetModel) -> bool| models.iter().flat_map(|model| &model.rollups).any(has);
        let mut economies = models.iter().flat_map(|model| &model.economy);
        match self {
            Self::Nothing => (true, ""),
            Self::Users => (chain(|chain| chain.workload.has_users()), "users; set `workload: Users()`"),
            Self::Burst => (
                chain(|chain| chain.workload.users().is_some_and(|users| users.burst.is_some())),
                "burst on a chain; see `workload.burst`",
            ),
            Self::Application => (
                chain(|chain| chain.application.is_some()),
                "contracts of its own; see `workload.application`",
            ),
            Self::Votes => (
                chain(|chain| chain.consensus.executes() && chain.consensus.confirmations().is_none()),
                "votes; see `consensus`",
            ),
            Self::Slots => (chain(|chain| chain.consensus.slots().is_some()), "slots; see `consensus`"),
            Self::Epochs => (chain(|chain| chain.epochs().is_some()), "epochs; see `chain.epochs`"),
            Self::Beacon => (
                chain(|chain| chain.beacon.is_some()),
                "mechanism of the preset `mainnet`; use `received_bps`",
            ),
            Self::SlotRows => (chain(|chain| chain.beacon.is_some()), "mechanism of the preset `mainnet`"),
            Self::Relays => (
                chain(|chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.relays.is_some())),
                "relays; see `chain.relays`",
            ),
            Self::BlobPool => (
                chain(|chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some())),
                "blobpool; see `chain.blob_pool`",
            ),
            Self::Columns => (
                chain(|chain| chain.beacon.is_some() && chain.blobs.is_some()),
                "blobpool; see `chain.blob_pool`",
            ),
            Self::Observers => {
                (chain(|chain| chain.observers().is_some()), "observers; see `chain.data_columns.observers`")
            }
            Self::Proofs => (
                chain(|chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.proofs.is_some())),
                "proofs; see `chain.proofs`",
            ),
            Self::Rollups => (fleet(|_| true), "rollups; add some with `rollups: [Fleet()]`"),
            _ if !fleet(|_| true) => Self::Rollups.look_up(models),
            Self::Economy => (fleet(|fleet| fleet.venue.is_some()), "economy; see `economy`"),
            Self::Equilibrium => (
                economies.any(|economy| economy.equilibrium.is_some()),
                "equilibrium; see `economy.equilibrium`",
            ),
            Self::DataLayer => (
                fleet(|fleet| fleet.data_layer.is_some()),
                "external data layer; see `rollups.batch.external`",
            ),
            Self::RollupProofs => (fleet(|fleet| fleet.proof.is_some()), "proofs; see `rollups.proof`"),
            Self::Followers => (fleet(|fleet| fleet.followers > 0), "followers; see `rollups.followers`"),
            Self::RollupApplication => (
                fleet(|fleet| fleet.application.is_some()),
                "contracts of its own on rollups; see `rollups.demand.application`",
            ),
            Self::ParallelSequencers => (
                fleet(|fleet| fleet.execution.algorithm != Algorithm::Serial),
                "parallel execution; see `rollups.execution.algorithm`",
            ),
            Self::Travellers => (
                fleet(|fleet| !fleet.travellers.is_empty())
                    || economies.any(|economy| !economy.travellers.is_empty()),
                "travellers; see `rollups.travellers`",
            ),
            Self::Trades => {
                (fleet(|fleet| fleet.demand.trade.is_some()), "sizes of swaps; see `rollups.demand.trade`")
            }
            Self::Searchers => (
                fleet(|fleet| fleet.demand.trade.is_some_and(|trade| trade.searchers > 0)),
                "searchers; see `rollups.market.searchers`",
            ),
            Self::Worth => (
                fleet(|fleet| {
                    fleet.demand.trade.is_none() && fleet.travellers.is_empty()
                        || fleet.worth_milli_eth().is_some()
                }),
                "worth for its tokens; set `rollups.costs.worth_eth`",
            ),
        }
    }
}

impl Metric {
    /// Refuses it, with the reason, if none of these models can give it a value.
    pub(crate) fn check_applies<'m>(
        &self,
        models: impl IntoIterator<Item = &'m Model>,
    ) -> Result<(), String> {
        match self.needs.look_up(&Vec::from_iter(models)) {
            (true, _) => Ok(()),
            (false, part) => Err(format!("`{self}` has no value, because the scenario has no {part}")),
        }
    }
}
