//! The records of an economy: plain data. Counts and sums cover the actions that began in the measured time.

use super::forecast::RollupBottleneck;
use crate::kernel::math;
use serde::{Deserialize, Serialize};

/// Actions, and the sums over those that were served, wei.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ActionTotals {
    /// Actions that users began.
    pub begun: u64,
    /// Of these: over a bridge.
    pub bridged: u64,
    /// Of those begun: confirmed.
    pub served: u64,
    /// Of those begun: refused or reverted. The rest had not ended when the run did.
    pub failed: u64,
    /// Gas fees, those of bridging included.
    pub gas_wei: f64,
    /// Fees for data.
    pub data_wei: f64,
    /// The pools' fees.
    pub pool_fees_wei: f64,
    /// The price impact of swaps.
    pub impact_wei: f64,
    /// The bridges' fees.
    pub bridge_wei: f64,
    /// The time until confirmation, at each user's value of time.
    pub waiting_wei: f64,
    /// What the actions were worth beyond the pools' fees.
    pub value_wei: f64,
}

impl ActionTotals {
    /// All costs apart from the pools' fees, which are the same on every venue, wei.
    pub fn cost_wei(&self) -> f64 {
        self.gas_wei + self.data_wei + self.impact_wei + self.bridge_wei + self.waiting_wei
    }

    /// The same counts with a multiple of each sum.
    #[must_use]
    pub fn scaled(self, factor: f64) -> Self {
        Self {
            gas_wei: factor * self.gas_wei,
            data_wei: factor * self.data_wei,
            pool_fees_wei: factor * self.pool_fees_wei,
            impact_wei: factor * self.impact_wei,
            bridge_wei: factor * self.bridge_wei,
            waiting_wei: factor * self.waiting_wei,
            value_wei: factor * self.value_wei,
            ..self
        }
    }
}

impl std::ops::AddAssign for ActionTotals {
    fn add_assign(&mut self, other: Self) {
        self.begun += other.begun;
        self.bridged += other.bridged;
        self.served += other.served;
        self.failed += other.failed;
        self.gas_wei += other.gas_wei;
        self.data_wei += other.data_wei;
        self.pool_fees_wei += other.pool_fees_wei;
        self.impact_wei += other.impact_wei;
        self.bridge_wei += other.bridge_wei;
        self.waiting_wei += other.waiting_wei;
        self.value_wei += other.value_wei;
    }
}

impl std::iter::Sum for ActionTotals {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut sum = Self::default();
        parts.for_each(|part| sum += part);
        sum
    }
}

/// The users of one class, one region and one venue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DemandRecord {
    /// Chain number of the venue's fleet.
    pub chain: u32,
    /// The venue's rollup.
    pub rollup: u32,
    /// The users' region.
    pub region: u32,
    /// Their class: 0 for the users of `economy.demand`, and then those of `economy.classes`.
    pub class: u32,
    /// The share of the region's users whose funds are on the venue.
    pub funds_share: f64,
    /// Actions that those users considered and abstained from.
    pub abstained: u64,
    /// The actions of all of the region's users that went to the venue.
    pub actions: ActionTotals,
}

/// One venue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct VenueRecord {
    /// Chain number of its fleet, or of the L1.
    pub chain: u32,
    /// Its rollup.
    pub rollup: u32,
    /// Whether it is in operation.
    pub is_open: bool,
    /// Its share of the users' funds.
    pub funds_share: f64,
    /// Its share of the liquidity.
    pub liquidity_share: f64,
    /// Its mean base fee over its quotes, wei per gas.
    pub base_fee_wei: f64,
    /// The mean of what congestion adds to that: the surcharge of its most expensive account and the rise of tips, wei per gas.
    pub surcharge_wei: f64,
    /// The mean time that its backlog takes, by its quotes, s.
    pub queue_s: f64,
    /// Its mean gas limit.
    pub gas_limit: f64,
    /// The gas fees that served actions paid on it, deposits for other venues included, wei.
    pub gas_fees_wei: f64,
    /// The fees for gas and data that users and relayers paid it, wei per second.
    pub revenue_wei_per_s: f64,
    /// Its fixed cost, and what posting costs at its rate, wei per second.
    pub cost_wei_per_s: f64,
    /// Its shares of the actions and of the liquidity in a second equilibrium, if one was found.
    pub other_shares: Option<[f64; 2]>,
    /// Its appeal, given or fitted.
    pub appeal: f64,
    /// The share of all considered actions that the solver expects users to begin on it.
    pub expected_share: Option<f64>,
    /// Whether `sustain` found a link to its followers slower than every CPU.
    pub is_link_slowest: bool,
    /// In a forecast: what limits it once it is full.
    pub limit: Option<RollupBottleneck>,
    /// In a forecast: the gas per second above which its base fee or its queue grows.
    pub capacity_gas_per_s: Option<f64>,
    /// In a forecast: the gas that it uses per second.
    pub gas_per_s: Option<f64>,
    /// In a forecast with `sustain`: what each of its followers receives, bit/s.
    pub follower_bps: Option<f64>,
}

/// A price counts as raised by congestion from this multiple of its minimum.
pub const RAISED: f64 = 1.5;
/// A queue counts as congestion from this many block times.
pub const QUEUED_BLOCKS: f64 = 0.5;
/// `sustain` has lowered a gas limit that is below this share of its maximum.
pub const LOWERED: f64 = 0.95;

/// Two states further apart than this are different equilibria.
pub const DISTINCT: f64 = 0.1;

/// Whether a venue's share of this many actions is more than five points from the expected one, beyond sampling error.
pub fn departs(share: f64, expected: f64, actions: f64) -> bool {
    (share - expected).abs() > 0.05 + 4.0 * math::sqrt((expected * (1.0 - expected)).max(0.0) / actions)
}

/// How the equilibrium was found.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EquilibriumRecord {
    /// The runs that the solver made, from both starts.
    pub runs: u32,
    /// How far the state would move under the measurements of its own run.
    pub residual: f64,
    /// The price of blob gas, wei.
    pub blob_fee_wei: f64,
    /// The minimum price of blob gas, which is the reserve price, wei.
    pub blob_floor_wei: f64,
    /// What a second start led to.
    pub second_start: SecondStart,
    /// For a run that changes a base: how far its equilibrium is from the branch of the baseline's, in the measure of the residual.
    pub jump: Option<f64>,
    /// A backlog on the L1 or a based rollup in the solver's last run that their limits do not explain, s.
    pub backlog_s: Option<f64>,
}

/// The outcome of a second start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SecondStart {
    /// None was tried.
    #[default]
    NotTried,
    /// It ended in the same equilibrium.
    Same,
    /// An even start ended in another one.
    EvenDiffers,
    /// A concentrated start ended in another one.
    ConcentratedDiffers,
    /// It did not converge.
    NotConverged,
}

impl SecondStart {
    /// All outcomes.
    pub const ALL: &[Self] =
        &[Self::NotTried, Self::Same, Self::EvenDiffers, Self::ConcentratedDiffers, Self::NotConverged];

    /// Its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::NotTried => "not tried",
            Self::Same => "same",
            Self::EvenDiffers => "even start differs",
            Self::ConcentratedDiffers => "concentrated start differs",
            Self::NotConverged => "not converged",
        }
    }
}

/// The solver's path from the scenario's shares to their equilibrium. Its steps are no measure of time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Iteration {
    /// The names of the venues, by fleet and rollup.
    pub venues: Vec<String>,
    /// The start, and then every state that differs visibly from the one before.
    pub steps: Vec<IterationStep>,
    /// The short runs that have been made.
    pub runs: u32,
    /// Whether it ended with a backlog that the solver does not explain, so that its last step is no equilibrium.
    #[serde(default)]
    pub has_backlog: bool,
}

/// The shares of the venues in one step of an [`Iteration`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IterationStep {
    /// Of the users' funds.
    pub funds: Vec<f64>,
    /// Of the liquidity.
    pub liquidity: Vec<f64>,
}

impl Iteration {
    /// Adds a step, unless it is nearly the last one or there are very many.
    pub fn push(&mut self, step: IterationStep) {
        const VISIBLE: f64 = 0.002;
        const STEPS_MAX: usize = 2_000;
        let differs = |a: &[f64], b: &[f64]| a.iter().zip(b).any(|(a, b)| (a - b).abs() > VISIBLE);
        let is_new = |last: &IterationStep| {
            differs(&last.funds, &step.funds) || differs(&last.liquidity, &step.liquidity)
        };
        if self.steps.last().is_none_or(is_new) {
            self.steps.truncate(STEPS_MAX);
            self.steps.push(step);
        }
    }
}

/// What the solver hands to the run that starts in its equilibrium.
#[derive(Clone, Debug, PartialEq)]
pub struct Solution {
    /// What a run records of the solution.
    pub record: EquilibriumRecord,
    /// The shares of a different solution, if one was found.
    pub other_shares: Option<OtherShares>,
    /// The shares that the solver expects.
    pub expected_shares: Vec<f64>,
}

/// By venue; see [`VenueRecord::other_shares`].
pub type OtherShares = Vec<[f64; 2]>;
