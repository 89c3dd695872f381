//! The settings of an economy and of its venues: plain data.

use super::state::Start;
use crate::kernel::encode::is_default;
use crate::kernel::math;
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::rollup::bridge::params::{BridgeKind, BridgePlan, TravellersPlan};
use crate::rollup::economy::venue::Venue;
use crate::rollup::model::FleetModel;
use crate::rollup::params::Z90;
use crate::workload::params::TxKind;
use serde::{Deserialize, Serialize};

/// Common users, bridges and arbitrageurs of all fleets that have a [`VenueModel`]. Those fleets have the same contracts,
/// mix and market, and each has its initial part of the rate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Costs)]
pub struct EconomyModel {
    /// Actions that users consider per second, in thousandths, without those of `classes`.
    pub rate_milli_tps: u64,
    /// The factor on today's demand that all its rates include, parts per million; `None` means 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub demand_scale_ppm: Option<u64>,
    /// What an action is worth to its user.
    pub value: LogNormalWei,
    /// What a second of waiting costs a user.
    pub waiting: LogNormalWei,
    /// What a swap is worth in addition, beyond a pool fee of 0.3 %, as parts per million of its size.
    pub swap_value_ppm: u64,
    /// The elasticity of substitution between home venues, parts per million.
    pub substitution_ppm: u64,
    /// Time between the quotes of a venue, ns.
    pub quote_ns: u64,
    /// Kinds of transactions that only the first rollup of one fleet offers, each with that fleet's position.
    pub located: Vec<(TxKind, u32)>,
    /// The bridges between venues.
    pub bridges: Vec<VenueBridge>,
    /// What all arbitrageurs together hold of each token, as parts per million of the reserve of a pool with all liquidity.
    pub inventory_ppm: u64,
    /// How the slow variables are solved for; `None` if they stay as they start.
    pub equilibrium: Option<EquilibriumModel>,
    /// The slow variables, in the models that the solver makes.
    #[serde(skip)]
    pub start: Option<Box<Start>>,
    /// Further classes of users. The venues' mix is then the blend of all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub classes: Vec<ClassModel>,
    /// With `classes`: the mix of the other users.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mix: Vec<(TxKind, u64)>,
    /// The strategies of the classes that travel, whose own rates and homes hold. Venues are numbered in the order of the fleets, and the L1 comes last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub travellers: Vec<TravellersPlan>,
    /// The L1's part, if it is a venue. Its position is that after the last fleet, and its workload has the venues' contracts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub l1: Option<L1VenueModel>,
}

/// The name of the class that `economy.demand` describes.
pub const PLAIN_CLASS: &str = "users";

impl EconomyModel {
    /// The users of `economy.demand`, and then the further classes. `common` is one of the venues.
    pub fn all_classes(&self, common: &FleetModel) -> Vec<ClassModel> {
        let mix = if self.mix.is_empty() { &common.demand.mix } else { &self.mix };
        let plain = ClassModel::plain(self.rate_milli_tps, mix.clone(), self.value, self.waiting);
        std::iter::once(plain).chain(self.classes.iter().cloned()).collect()
    }

    /// The names of its classes of users, the plain one first.
    pub fn class_names(&self) -> impl Iterator<Item = &str> {
        std::iter::once(PLAIN_CLASS).chain(self.classes.iter().map(|class| class.name.as_str()))
    }

    /// The names of its bridges.
    pub fn bridge_names(&self) -> impl Iterator<Item = String> {
        self.bridges.iter().enumerate().map(|(at, bridge)| bridge.name_at(at))
    }

    /// Its venues as the rollups of one fleet, which is how travellers see them.
    pub fn as_fleet(&self, venues: &[Venue]) -> FleetModel {
        let (bridges, travellers) = (self.bridge_plans(venues), self.travellers.clone());
        FleetModel { count: venues.len() as u32, bridges, travellers, ..(*venues[0].plan).clone() }
    }

    /// Its bridges, between the positions of these venues.
    pub fn bridge_plans(&self, venues: &[Venue]) -> Vec<BridgePlan> {
        let plan = |(at, bridge): (usize, &VenueBridge)| BridgePlan {
            name: bridge.name_at(at),
            between: Some(
                (0..).zip(venues).filter(|(_, venue)| bridge.serves(venue.fleet)).map(|(at, _)| at).collect(),
            ),
            kind: bridge.effective_kind(),
        };
        self.bridges.iter().enumerate().map(plan).collect()
    }
}

/// A class of similar users.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClassModel {
    /// Name shown in reports.
    pub name: String,
    /// Actions that they consider per second, in thousandths.
    pub rate_milli_tps: u64,
    /// Kinds of actions with their weights.
    pub mix: Vec<(TxKind, u64)>,
    /// What an action is worth.
    pub value: LogNormalWei,
    /// What a second of waiting costs.
    pub waiting: LogNormalWei,
    /// Regions with their weights; with none, they are spread like the nodes.
    pub regions: Vec<(u16, u64)>,
    /// The position of the fleet on which their funds stay, if they do.
    pub home: Option<u32>,
    /// Where they act.
    pub policy: Policy,
}

impl ClassModel {
    /// The plain class of users.
    pub fn plain(
        rate_milli_tps: u64,
        mix: Vec<(TxKind, u64)>,
        value: LogNormalWei,
        waiting: LogNormalWei,
    ) -> Self {
        Self {
            name: PLAIN_CLASS.to_owned(),
            rate_milli_tps,
            mix,
            value,
            waiting,
            regions: Vec::new(),
            home: None,
            policy: Policy::Cheapest,
        }
    }

    /// Whether their funds follow costs in an equilibrium.
    pub fn moves_funds(&self) -> bool {
        self.home.is_none() && matches!(self.policy, Policy::Home | Policy::Cheapest)
    }
}

/// Where users act.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Policy {
    /// Where their funds are.
    Home,
    /// There or beyond a bridge, whichever is cheapest.
    Cheapest,
    /// On any venue, without a bridge.
    Choice {
        /// The extra cost that makes a venue e times less likely, wei.
        scale_wei: u64,
    },
    /// As specified by the plan at this position in `travellers`.
    Travel(u32),
}

impl Policy {
    /// The position of its travellers' settings, if it travels.
    pub fn travellers(self) -> Option<usize> {
        if let Self::Travel(plan) = self { Some(plan as usize) } else { None }
    }
}

/// The L1's part in the economy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct L1VenueModel {
    /// The share of the users whose funds are on it at first, parts per million.
    pub users_ppm: u64,
    /// Its initial share of the liquidity, parts per million.
    pub liquidity_ppm: u64,
    /// The users' median tip, wei per gas.
    pub tip_wei: u64,
    /// The minimum base fee of an equilibrium, wei.
    pub floor_wei: u64,
    /// Its appeal, parts per million; `None` means 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub appeal_ppm: Option<u64>,
}

/// A log-normal amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogNormalWei {
    /// The median, wei.
    pub median_wei: u64,
    /// The ratio of the p90 to the median, parts per million.
    pub p90_ppm: u64,
}

impl LogNormalWei {
    /// The standard deviation of its logarithm.
    pub fn sigma(self) -> f64 {
        sigma(self.p90_ppm)
    }
}

/// The standard deviation of the logarithm of a log-normal quantity with this ratio of p90 to median.
pub fn sigma(p90_ppm: u64) -> f64 {
    math::ln(p90_ppm as f64 / 1e6) / Z90
}

/// A bridge between venues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub struct VenueBridge {
    /// The positions of the fleets that it connects; `None` means all.
    pub between: Option<Vec<u32>>,
    /// Its fee as a share of a swap's size, parts per million.
    pub fee_ppm: u64,
    /// Its fee per transfer, wei.
    pub flat_wei: u64,
    /// How long the relayer waits after the deposit's confirmation, ns.
    #[cost(Bridges)]
    pub delay_ns: u64,
    /// How it works, which then includes its fee; `None` means intents with an unlimited inventory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<BridgeKind>,
    /// Name shown in reports; `None` means its position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

impl VenueBridge {
    /// Its name, or one made from its position.
    pub fn name_at(&self, position: usize) -> String {
        self.name.clone().unwrap_or_else(|| format!("bridge {position}"))
    }

    /// The kind of bridge as which it is simulated.
    pub fn effective_kind(&self) -> BridgeKind {
        const THOUSAND_POOLS_PPB: u64 = 1_000_000_000_000;
        const MONTH_NS: u64 = 30 * 86_400_000_000_000;
        let unlimited = BridgeKind::Intents {
            fee_ppb: self.fee_ppm * 1_000,
            relayers: 3,
            inventory_ppb: THOUSAND_POOLS_PPB,
            repay_ns: MONTH_NS,
        };
        self.kind.clone().unwrap_or(unlimited)
    }

    /// Whether the machines of one fleet execute the blocks of another because of it.
    pub fn verifies(&self, fleets: [usize; 2]) -> bool {
        self.kind == Some(BridgeKind::VerifiedInterop) && fleets.iter().all(|fleet| self.serves(*fleet))
    }

    /// Whether it reaches the fleet at this position.
    pub fn serves(&self, fleet: usize) -> bool {
        self.between.as_ref().is_none_or(|fleets| fleets.contains(&(fleet as u32)))
    }
}

/// Which slow variables are solved for, and how precisely. Fees and queues always are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(SolveSpec)]
pub struct EquilibriumModel {
    /// Users move their funds, and venues that lose money close unless `closing` is false.
    #[key(funds: bool, default = true)]
    pub moves_funds: bool,
    /// Liquidity moves until its returns are equal.
    #[key(liquidity: bool, default = true)]
    pub moves_liquidity: bool,
    /// Also tries an even and a concentrated start, and reports a second equilibrium.
    #[key(two_starts: bool, default = true)]
    pub has_two_starts: bool,
    /// The largest residual that is accepted.
    #[key(tolerance: Real, default = 0.02, range = "0.001..=0.1")]
    pub tolerance_ppm: u64,
    /// The most runs from one start.
    #[key(default = 8, range = "1..=100")]
    pub iterations: u32,
    /// The slots of each run, of which the first is not measured. On an L1 without `Slots`, each stands for at least 12 s.
    #[key(default = 3, range = "2..=1000")]
    pub blocks: u32,
    /// Whether venues that lose money close; `None` means that they do if funds move.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closing: Option<bool>,
    /// Whether the venues' appeals are fitted to their given shares.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fits_appeal: bool,
}

impl EquilibriumModel {
    /// Whether venues can close.
    pub fn closes(self) -> bool {
        self.closing.unwrap_or(self.moves_funds)
    }
}

/// A fleet's part in the economy. Its `shares` divide users and liquidity among its rollups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VenueModel {
    /// The share of the users whose funds are on it at first, parts per million.
    pub users_ppm: u64,
    /// Its initial share of the liquidity, parts per million.
    pub liquidity_ppm: u64,
    /// What each of its rollups costs per day apart from posting, wei.
    pub fixed_wei_per_day: u64,
    /// The appeal of each of its rollups, parts per million; `None` means 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub appeal_ppm: Option<u64>,
    /// What the providers of liquidity on each of its rollups are paid per day beyond fees, millionths of an ether.
    #[serde(default, skip_serializing_if = "is_default")]
    pub incentives_micro_eth_per_day: u64,
    /// The economy's further classes, each of which has accounts of its own.
    #[serde(default, skip_serializing_if = "is_default")]
    pub classes: u32,
    /// Whether the fleet only represents the L1.
    #[serde(skip)]
    pub is_l1: bool,
    /// Whether the blocks of that L1 come at random times.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_mined: bool,
}
