//! A fleet as the simulation reads it.

use super::bridge::params::{BridgeKind, BridgePlan, TravellersPlan};
use super::economy::params::VenueModel;
use super::params::{
    BatcherPlan, DataPlan, FeesPlan, MarketPlan, OrderPlan, ProofPlan, RulesPlan, SequencingPlan, SharesPlan,
};
use super::presets::{self, Limits};
use super::venue::data_layer::DataLayerModel;
use super::venue::throttle::Controller;
use crate::chain::blob::BLOB_PAYLOAD_BYTES;
use crate::chain::fee_market::FeeMarketPlan;
use crate::chain::fee_market::cap::AccountCap;
use crate::chain::fee_market::cap_and_local::CapAndLocal;
use crate::chain::fee_market::resources::ResourceMarket;
use crate::chain::fee_market::windows::Windows;
use crate::chain::fork::Fork;
use crate::chain::lanes::Lanes;
use crate::consensus::steps::Step;
use crate::execution::params::ExecutionPlan;
use crate::execution::state_model::StateModel;
use crate::kernel::sorted::SortedSet;
use crate::keys::cost::Costs;
use crate::net::params::MachinesPlan;
use crate::rollup::params::Metering;
use crate::workload::application::{ApplicationPlan, ChainSoftware, Site};
use crate::workload::params::UsersPlan;
use parallel_evm::contracts::amm::Fee;
use serde::{Deserialize, Serialize};

/// Rollups of one kind on one L1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Costs)]
#[serde(deny_unknown_fields)]
pub struct FleetModel {
    /// Name shown in reports.
    pub name: String,
    /// Name of the preset it started from.
    pub preset: String,
    /// The chain it posts to, as a position in the model's chains.
    pub l1: u32,
    /// Number of rollups.
    pub count: u32,
    /// The distribution of demand over the rollups.
    pub shares: SharesPlan,
    /// The distribution of each pool's liquidity over the rollups; with `None`, each has as much as a standalone chain.
    #[serde(default)]
    pub liquidity: Option<SharesPlan>,
    /// Reference prices and arbitrageurs, if there are any.
    #[serde(default)]
    pub market: Option<MarketPlan>,
    /// Bridges between its rollups.
    #[serde(default)]
    pub bridges: Vec<BridgePlan>,
    /// Cross-rollup users, and users who perform the same operations locally.
    #[serde(default)]
    pub travellers: Vec<TravellersPlan>,
    /// The users' demand, in total over all rollups.
    pub demand: UsersPlan,
    /// Nodes that run sequencers and batchers; each serves an equal number of rollups.
    pub sequencers: u32,
    /// Machines that follow each rollup: they receive every block from its sequencer and execute it.
    pub followers: u32,
    /// Nodes that derive each rollup from the L1: they receive no blocks, and execute the posted batches.
    #[serde(default)]
    pub derivers: u32,
    /// Block production and fees.
    pub rules: RulesPlan,
    /// Batch posting.
    pub batcher: BatcherPlan,
    /// Proofs or assertions.
    pub proof: Option<ProofPlan>,
    /// How blocks are executed.
    pub execution: ExecutionPlan,
    /// What a second of waiting costs a user, wei.
    #[serde(default)]
    pub waiting_wei_per_s: u64,
    /// What the reserve of one token in a pool with all liquidity is worth, thousandths of an ether, if no market sets it.
    #[serde(default)]
    pub worth_milli_eth: Option<u64>,
    /// The maximum number of a rollup's batches that are sent and not yet included; `None`: [`IN_FLIGHT`].
    #[serde(default)]
    pub in_flight: Option<u32>,
    /// The machines of sequencers.
    #[serde(default)]
    pub sequencer: MachinesPlan,
    /// The nodes of sequencers keep their stake.
    #[serde(default)]
    pub sequencers_have_stake: bool,
    /// The machines of followers.
    #[serde(default)]
    pub follower: MachinesPlan,
    /// The gas limit is lowered until a full block takes the slowest required machine this share of the block time, parts
    /// per million.
    #[serde(default)]
    pub sustain_ppm: Option<u64>,
    /// How users choose their rollup; `None`: they are drawn by the fleet's shares.
    #[serde(default)]
    pub choice: Option<ChoicePlan>,
    /// The scenario's own contracts, which every rollup of the fleet has.
    #[serde(default)]
    pub application: Option<ApplicationPlan>,
    /// The fork by whose rules gas is charged and counted.
    #[serde(default)]
    pub fork: Fork,
    /// The DA footprint's gas per estimated compressed byte; 0 means no such limit, and `None` the preset's.
    #[serde(default)]
    pub da_footprint: Option<u64>,
    /// The maximum bytes of signed transactions in a block; 0 means no such limit, and `None` the preset's.
    #[serde(default)]
    #[cost(SizeLimit, Capacity)]
    pub block_size_bytes: Option<u64>,
    /// The users' median tip, wei per gas; `None` means the minimum base fee.
    #[serde(default)]
    pub tip_wei: Option<u64>,
    /// Whether every batch is compressed, instead of a sample of them.
    #[serde(default)]
    pub compresses_all: bool,
    /// Its part in the economy; `None` if it has a demand of its own.
    #[serde(default)]
    pub venue: Option<VenueModel>,
    /// Whether its batchers start at a random point of their cycle, and complete it after the users have stopped.
    #[serde(default)]
    pub is_steady: bool,
    /// The external layer that it posts to instead of the L1.
    #[serde(default)]
    pub data_layer: Option<DataLayerModel>,
    /// Whether followers apply state diffs instead of executing blocks.
    #[serde(default)]
    pub applies_diffs: bool,
    /// The followers to which the sequencer and each follower send a block; `None` means that the sequencer sends to all.
    #[serde(default)]
    pub fanout: Option<u32>,
    /// The state of each rollup, the disk of each machine, and the rule for conflicts.
    #[serde(default)]
    pub state: StateModel,
    /// How blocks are throttled; `None` means `Quadratic` if the throttle has op-batcher's values, and else `Step`.
    #[serde(default)]
    pub controller: Option<Controller>,
    /// The fee of its pools in basis points; `None` means 30.
    #[serde(default)]
    pub pool_fee_bp: Option<u16>,
    /// The regions that its arbitrageurs take in turn; they are drawn if there are none.
    #[serde(default)]
    pub arbitrageur_regions: Vec<u16>,
    /// How its fee market limits gas, other than in total.
    #[serde(default)]
    pub metering: Option<Metering>,
    /// The shares of its blocks that are reserved for some transactions.
    #[serde(default, skip_serializing_if = "Lanes::is_empty")]
    pub lanes: Lanes,
    /// The costs of its blocks that the scenario states.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
}

/// Users who choose their rollup by expected cost, with logit probabilities.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChoicePlan {
    /// The share of the users who choose, parts per million.
    pub share_ppm: u64,
    /// The extra cost that makes a rollup e times less likely, wei.
    pub scale_wei: u64,
}

/// Batches of a rollup that may be pending on the L1, unless its fleet says otherwise (Nitro's `MaxMempoolTransactions`).
pub const IN_FLIGHT: u32 = 18;
/// The maximum number of follower machines of a fleet.
pub const FOLLOWER_MACHINES_MAX: u32 = 10_000;

/// The default median tip of a rollup without a minimum base fee, wei per gas. Users need different tips to be ordered by.
const TIP_MIN_WEI: u64 = 50;

/// In place of a chain number, for the draws that all venues share.
const ECONOMY: u32 = 255;

impl FleetModel {
    /// What an application needs to know of it.
    pub fn site(&self) -> Site {
        Site {
            fork: self.fork,
            is_fleet: true,
            base_fee_wei: self.rules.base_fee_min_wei,
            tip_wei: self.median_tip_wei(),
            stack: presets::stack(&self.preset),
        }
    }

    /// The number by which its users, reference prices and arbitrageurs are drawn, given its chain number.
    pub fn draws_as(&self, chain: u32) -> u32 {
        if self.venue.is_some() { ECONOMY } else { chain }
    }

    /// The compressed bytes at which a batch is due.
    pub fn full_batch_bytes(&self) -> u64 {
        let most = if let DataPlan::Calldata { max_bytes } = self.batcher.data {
            max_bytes.into()
        } else {
            u64::MAX
        };
        let on_l1 = (u64::from(self.batcher.target_blobs) * BLOB_PAYLOAD_BYTES).min(most);
        self.data_layer.map_or(on_l1, |layer| layer.batch_bytes)
    }

    /// The maximum compressed bytes of a batch.
    pub fn batch_capacity_bytes(&self) -> u64 {
        self.data_layer.map_or_else(|| self.batcher.capacity_bytes(), |layer| layer.batch_bytes)
    }

    /// The limits of its blocks other than gas.
    pub fn limits(&self) -> Limits {
        let preset = presets::limits(&self.preset);
        Limits {
            da_footprint: self.da_footprint.unwrap_or(preset.da_footprint),
            size_bytes: self.block_size_bytes.unwrap_or(preset.size_bytes),
        }
    }

    /// The controller of its throttle.
    pub fn controller(&self) -> Controller {
        self.controller.unwrap_or_else(|| Controller::implied_by(self.batcher.throttle))
    }

    /// Whether an offer below the base fee is refused, instead of waiting for the fee to fall.
    pub fn refuses_underpriced(&self) -> bool {
        presets::stack(&self.preset) == ChainSoftware::Nitro
    }

    /// Whether its users' transactions can move to disk. Based rollups and derivers refer to them until the end of a run.
    pub fn can_stream(&self) -> bool {
        !self.is_based() && self.derivers == 0
    }

    /// Whether a tip buys a place in the order. Otherwise nobody offers one.
    pub fn takes_tips(&self) -> bool {
        self.rules.order == OrderPlan::PriorityFee
    }

    /// The median tip that its users offer, wei per gas.
    pub fn median_tip_wei(&self) -> u64 {
        let tip_wei = self.tip_wei.unwrap_or(self.rules.base_fee_min_wei.max(TIP_MIN_WEI));
        if self.takes_tips() { tip_wei } else { 0 }
    }

    /// The value of one token's reserve in a pool that holds all liquidity, thousandths of an ether, if it is set.
    pub fn worth_milli_eth(&self) -> Option<u64> {
        self.worth_milli_eth.or_else(|| self.market.as_ref()?.worth_milli_eth)
    }

    /// Whether some of its contracts are WASM programs.
    pub fn has_programs(&self) -> bool {
        !self.demand.wasm.is_empty()
            || self.application.as_ref().is_some_and(|application| application.has_programs())
    }

    /// Whether the L1's proposers sequence it.
    pub fn is_based(&self) -> bool {
        matches!(self.rules.sequencing, SequencingPlan::Based { .. })
    }

    /// Whether it stands for the L1 as a venue of the economy.
    pub fn is_l1(&self) -> bool {
        self.venue.is_some_and(|venue| venue.is_l1)
    }

    /// Whether its blocks come with those of the L1, and users, bridges or markets react to them.
    pub fn is_carried(&self) -> bool {
        let has_choice = self.venue.is_some() || self.choice.is_some();
        self.is_l1()
            || self.is_based() && (has_choice || self.demand.trade.is_some() || !self.travellers.is_empty())
    }

    /// Whether it stands for an L1 whose blocks are mined.
    pub fn is_mined(&self) -> bool {
        self.venue.is_some_and(|venue| venue.is_mined)
    }

    /// Whether it has a local fee market.
    pub fn has_local_fees(&self) -> bool {
        matches!(self.rules.fees, FeesPlan::Local(_))
    }

    /// Its fee market as that of a chain.
    pub fn fee_market(&self) -> FeeMarketPlan {
        match (self.rules.fees.clone(), self.metering) {
            (FeesPlan::Eip1559(base), None) => FeeMarketPlan::Eip1559(base),
            (FeesPlan::Eip1559(base), Some(Metering::Resources)) => {
                FeeMarketPlan::Resources(ResourceMarket { base })
            }
            (FeesPlan::Eip1559(base), Some(Metering::Cap { keyed_by, cap_ppm })) => {
                FeeMarketPlan::Cap(AccountCap { keyed_by, cap_ppm, base })
            }
            (FeesPlan::Local(local), Some(Metering::Cap { cap_ppm, .. })) => {
                FeeMarketPlan::CapAndLocal(CapAndLocal { cap_ppm, local })
            }
            (FeesPlan::Local(local), _) => FeeMarketPlan::Local(local),
            (FeesPlan::Windows(targets), _) => {
                FeeMarketPlan::Windows(Windows { floor_wei: self.rules.base_fee_min_wei, targets })
            }
        }
    }

    /// The share of a block that one key may use, parts per million.
    pub fn key_cap_ppm(&self) -> Option<u64> {
        if let Metering::Cap { cap_ppm, .. } = self.metering? { Some(cap_ppm) } else { None }
    }

    /// The part of `gas` that one key may use.
    pub fn key_cap(&self, gas: u64) -> Option<u64> {
        self.key_cap_ppm().map(|ppm| (u128::from(gas) * u128::from(ppm) / 1_000_000) as u64)
    }

    /// The share of a swap that its pools keep.
    pub fn pool_fee(&self) -> Fee {
        self.pool_fee_bp.and_then(Fee::from_basis_points).unwrap_or_default()
    }

    /// The number of machines that follow its rollups. Beyond [`FOLLOWER_MACHINES_MAX`], each follows several.
    pub fn follower_machines(&self) -> u32 {
        self.count.saturating_mul(self.followers).min(FOLLOWER_MACHINES_MAX)
    }

    /// The other rollups whose blocks the machines of a rollup must execute, because a verifying interop bridge connects them.
    pub fn dependencies(&self, rollup: u32) -> Vec<u32> {
        let bridges = self
            .bridges
            .iter()
            .filter(|bridge| bridge.kind == BridgeKind::VerifiedInterop && bridge.serves(rollup));
        let all = |bridge: &BridgePlan| bridge.between.clone().unwrap_or_else(|| (0..self.count).collect());
        let others: SortedSet<u32> = bridges.flat_map(all).filter(|other| *other != rollup).collect();
        others.into_iter().collect()
    }
}

impl FleetModel {
    /// Whether its batches can go into the L1's blobs.
    pub fn posts_blobs(&self) -> bool {
        self.data_layer.is_none() && !matches!(self.batcher.data, DataPlan::Calldata { .. })
    }
}
