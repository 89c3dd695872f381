//! A chain as the simulation reads it.

use super::{FrontierModel, PathModel};
use crate::chain::blob::BlobPlan;
use crate::chain::fee_market::FeeMarketPlan;
use crate::chain::fee_market::demand::{BlockDemand, DemandCurve};
use crate::chain::lanes::Lanes;
use crate::chain::limits::{BlockLimits, LimitKind};
use crate::consensus::beacon::{BeaconPlan, EpochsPlan, Layout};
use crate::consensus::building::{BuildersPlan, BuildingPlan};
use crate::consensus::params::ConsensusPlan;
use crate::consensus::voting_rules::VotingRules;
use crate::execution::params::{Algorithm, ExecutionPlan};
use crate::execution::state_model::StateModel;
use crate::keys::cost::Costs;
use crate::keys::units::Size;
use crate::model::contradictions;
use crate::net::params::MachinesPlan;
use crate::net::params::Scope;
use crate::workload::application::{ApplicationPlan, Site};
use crate::workload::params::WorkloadPlan;
use serde::{Deserialize, Serialize};

/// One chain: a value with its own rules, state, fee market and workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Costs)]
#[serde(deny_unknown_fields)]
pub struct ChainModel {
    /// Name shown in reports.
    pub name: String,
    /// The consensus protocol.
    pub consensus: ConsensusPlan,
    /// Gas limit of a block.
    #[cost(GasLimit, Capacity)]
    pub gas_limit: u64,
    /// The stated base fee, wei per gas. It is that of the first block, unless there is a `demand_curve`.
    pub initial_base_fee_wei: u64,
    /// The fee market.
    #[serde(default)]
    pub fee_market: FeeMarketPlan,
    /// The shares of its blocks that are reserved for some transactions.
    #[serde(default, skip_serializing_if = "Lanes::is_empty")]
    pub lanes: Lanes,
    /// The demand that sets the level of the base fee. It needs the market `Eip1559`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub demand_curve: Option<DemandCurve>,
    /// Blobs and third-party transactions, if the chain accepts them.
    #[serde(default)]
    pub blobs: Option<BlobPlan>,
    /// How blocks are executed.
    pub execution: ExecutionPlan,
    /// The source of the blocks' transactions.
    pub workload: WorkloadPlan,
    /// The fork, and the limits of a block other than gas.
    #[serde(default)]
    pub limits: BlockLimits,
    /// Mechanisms of Ethereum's beacon chain, of which all but publication and provers need the consensus `Slots`.
    #[serde(default)]
    pub beacon: Option<BeaconPlan>,
    /// The scenario's own contracts. They need the workload `Users`.
    #[serde(default)]
    pub application: Option<ApplicationPlan>,
    /// Voting rules other than the default ones. They need the consensus `Bft`.
    #[serde(default)]
    pub voting: Option<VotingRules>,
    /// Slices, a build time, builders and batches.
    #[serde(default)]
    pub building: BuildingPlan,
    /// Its state, the disk that holds it, and its rule for conflicts.
    #[serde(default)]
    pub state: StateModel,
    /// The frontier from which `gas_limit` and `blobs` were taken. A run does not read it; probes take other limits from it.
    #[serde(default)]
    #[cost(None)]
    pub frontier: Option<FrontierModel>,
    /// Sidecars, classes of validation, and times that depend on the block.
    #[serde(default)]
    pub path: PathModel,
}

impl ChainModel {
    /// Refuses settings that contradict each other.
    pub fn check(&self) -> Result<(), String> {
        let needs_clock = |beacon: &BeaconPlan| {
            beacon.epochs.is_some()
                || beacon.blob_pool.is_some()
                || beacon.data_columns.is_some()
                || beacon.demand.is_some()
                || !self.consensus.executes()
        };
        let problem = if self.beacon.as_ref().is_some_and(needs_clock) && self.consensus.slots().is_none() {
            "`beacon` needs the consensus `Slots`"
        } else if self.path.proofs().map(|proofs| proofs.rule.from.count())
            != self.beacon.as_ref().and_then(|beacon| Some(beacon.provers.as_ref()?.count))
        {
            "`beacon.provers` must be the senders of a sidecar"
        } else if self.application.is_some() && self.workload.users().is_none() {
            "`application` needs the workload `Users`"
        } else if let Some((_, why)) = contradictions::building_contradiction(self) {
            why
        } else if let Some(rules) = &self.voting {
            let ConsensusPlan::Bft(bft) = &self.consensus else {
                return Err(format!("chain `{}`: `voting` needs the consensus `Bft`", self.name));
            };
            let Some((_, why)) = contradictions::voting_contradiction(rules, bft) else {
                return Ok(());
            };
            why
        } else {
            return Ok(());
        };
        Err(format!("chain `{}`: {problem}", self.name))
    }

    /// Its demand curve, for one block.
    pub fn block_demand(&self) -> Option<BlockDemand> {
        let market = self.fee_market.eip1559()?;
        let target_gas = self.gas_limit / market.elasticity.max(1);
        Some(self.demand_curve?.per_block(
            self.initial_base_fee_wei,
            self.consensus.interval_ns(),
            target_gas,
        ))
    }

    /// The base fee of its first block, wei per gas.
    pub fn first_base_fee_wei(&self) -> u64 {
        match &self.fee_market {
            FeeMarketPlan::Windows(windows) if self.workload.has_users() => windows.floor_wei,
            _ => self.block_demand().map_or(self.initial_base_fee_wei, |demand| demand.steady_fee_wei),
        }
    }

    /// Its blob rules as a run starts with them. A blob fee at the reserve price of the stated base fee follows the first one.
    pub fn first_blobs(&self) -> Option<BlobPlan> {
        let mut blobs = self.blobs.clone()?;
        let (market, first_wei) = (blobs.market, self.first_base_fee_wei());
        // A frontier rounds the excess.
        let off = blobs.initial_excess.abs_diff(market.reserve_excess(self.initial_base_fee_wei));
        if first_wei != self.initial_base_fee_wei && off <= market.update_fraction / 10_000 {
            blobs.initial_excess = market.reserve_excess(first_wei);
        }
        Some(blobs)
    }

    /// The limits of its blocks other than gas.
    pub fn block_limits(&self) -> BlockLimits {
        self.limits
    }

    /// The scenario key that sets one of these limits, and its value in scenario syntax.
    pub fn limit_setting(&self, kind: LimitKind) -> (&'static str, String) {
        let limits = self.limits;
        match kind {
            LimitKind::Size => ("chain.size_limit", Size(limits.size_bytes).to_string()),
            LimitKind::Transactions => ("chain.transaction_limit", limits.room().transactions.to_string()),
        }
    }

    /// Its state as its workload uses it.
    pub fn used_state(&self) -> StateModel {
        let is_cold = matches!(self.workload, WorkloadPlan::Fill(kind) if kind.is_cold());
        if is_cold { self.state.worst_case() } else { self.state }
    }

    /// Whether its blocks carry block-level access lists.
    pub fn has_access_lists(&self) -> bool {
        let payload = self.consensus.slots().and_then(|slots| slots.payload.as_ref());
        self.execution.algorithm == Algorithm::AccessList
            || payload.is_some_and(|payload| payload.access_lists)
    }

    /// Whether it has the ideal protocol's finality within the slot, and not Ethereum's after two epochs.
    pub fn has_single_slot_finality(&self) -> bool {
        self.consensus.slots().is_some() && self.epochs().is_none()
    }

    /// Whether others build blocks or payloads for its proposers.
    pub fn has_builders(&self) -> bool {
        self.building.builders.is_some()
    }

    /// Its builders, if they send their blocks directly to the proposer.
    pub fn bids(&self) -> Option<&BuildersPlan> {
        let has_payloads = self.consensus.slots().is_some_and(|slots| slots.payload.is_some());
        self.building.builders.as_ref().filter(|builders| builders.relays == 0 && !has_payloads)
    }

    /// The number and the machines of its builders, relays and provers.
    pub fn services(&self) -> [(u32, MachinesPlan); 3] {
        let builders = self.building.builders.as_ref();
        let provers = self.beacon.as_ref().and_then(|beacon| beacon.provers.as_ref());
        [
            builders.map(|builders| (builders.count, builders.builder.clone())),
            builders.map(|builders| (builders.relays, builders.relay.clone())),
            provers.map(|provers| (provers.count, provers.machines.clone())),
        ]
        .map(Option::unwrap_or_default)
    }

    /// Whether some of its contracts are WASM programs.
    pub fn has_programs(&self) -> bool {
        self.workload.users().is_some_and(|users| !users.wasm.is_empty())
            || self.application.as_ref().is_some_and(ApplicationPlan::has_programs)
    }

    /// What an application needs to know of it.
    pub fn site(&self) -> Site {
        Site::of_chain(self.limits.fork, self.initial_base_fee_wei)
    }

    /// The epochs, if finality takes them.
    pub fn epochs(&self) -> Option<&EpochsPlan> {
        self.beacon.as_ref()?.epochs.as_ref()
    }

    /// The nodes whose sightings of its columns are recorded.
    pub fn observers(&self) -> Option<Scope> {
        self.beacon.as_ref()?.data_columns?.observers
    }

    /// The rules that give its quorum, if one is known. `Slots` has the two thirds of the default ones.
    pub fn quorum_rules(&self) -> Option<VotingRules> {
        let has_quorum = self.consensus.slots().is_some() || matches!(self.consensus, ConsensusPlan::Bft(_));
        has_quorum.then(|| self.voting.clone().unwrap_or_default())
    }

    /// The consecutive slots of one leader.
    pub fn slots_per_turn(&self) -> u32 {
        self.voting.as_ref().map_or(1, |rules| rules.window.max(1))
    }

    /// How attestations are represented, if there are epochs.
    pub fn layout(&self) -> Option<Layout> {
        Some(Layout::new(self.consensus.slots()?, self.epochs()?))
    }

    /// About how many slots follow the last measured one while the run waits for finality.
    pub fn slots_until_final(&self) -> u32 {
        self.epochs().map_or(0, EpochsPlan::slots_until_final)
    }

    /// About how many slots a block takes from its execution to its finality.
    pub fn mean_slots_to_finality(&self) -> f64 {
        match (self.epochs(), &self.consensus) {
            (Some(epochs), _) => 2.5 * f64::from(epochs.slots),
            (_, ConsensusPlan::Nakamoto(nakamoto)) => nakamoto.confirmations.into(),
            _ => 2.0,
        }
    }

    /// About how many blocks follow the last measured one.
    pub fn blocks_while_draining(&self) -> f64 {
        match self.epochs() {
            Some(_) => f64::from(self.slots_until_final() + 1),
            None if self.consensus.keeps_time() => 0.0,
            None => self.consensus.drain_ns() as f64 / self.consensus.interval_ns() as f64,
        }
    }

    /// Applies `scale` to the block interval and to the times within a slot.
    pub fn scale_times(&mut self, scale: impl Fn(u64) -> u64) {
        if let Some(BeaconPlan { publication: Some(publication), .. }) = &mut self.beacon {
            publication.time.scale(&scale);
        }
        self.building.build_time_ns = self.building.build_time_ns.map(&scale);
        let deadlines = self.path.sidecars.iter_mut().map(|sidecar| &mut sidecar.due);
        for text in deadlines.chain([&mut self.path.reveal_at, &mut self.path.due_at]).flatten() {
            *text = format!("({text}) * {} / 1e9", scale(1_000_000_000));
        }
        self.consensus.scale_times(scale);
    }
}

/// The mean number of blobs per block from parties that are not simulated.
pub fn mean_other_blobs(chain: &ChainModel) -> f64 {
    let drawn = chain.beacon.as_ref().and_then(|beacon| beacon.blob_pool.as_ref()?.blobs.as_ref());
    let replayed =
        chain.beacon.as_ref().and_then(|beacon| beacon.replayed()).filter(|replay| replay.sets_blobs);
    let replayed = replayed.map(|replay| {
        replay.rows.iter().filter_map(|row| row.blobs).map(f64::from).sum::<f64>() / replay.rows.len() as f64
    });
    let mean_under = |rules: &BlobPlan| {
        let mean = replayed.or(drawn.map(|distribution| distribution.mean() / 1e6));
        mean.map_or(rules.others.into(), |mean| mean.min(rules.max_blobs().into()))
    };
    chain.blobs.as_ref().map_or(0.0, mean_under)
}
