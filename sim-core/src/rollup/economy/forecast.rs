//! What the solver expects of an economy in its steady state: plain data.

use serde::{Deserialize, Serialize};

/// The steady state of an economy under the measurements of a calibration. No run has confirmed it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Forecast {
    /// In the order of the table `venues`.
    pub venues: Vec<VenueForecast>,
    /// The users of `economy.demand`, and then those of `economy.classes`.
    pub classes: Vec<ClassForecast>,
    /// The price of blob gas, wei.
    pub blob_fee_wei: f64,
    /// Whether reversing the plan's change does not lead back to the equilibrium of its base.
    pub has_jumped: bool,
    /// The shares of the users' costs that congestion makes up, by [`Congested`].
    pub(crate) congestion_shares: [f64; 6],
}

/// In the order of the metrics of congestion.
#[derive(Clone, Copy)]
pub(super) enum Congested {
    Sequencer,
    Follower,
    Link,
    Block,
    Blobs,
    L1,
}

/// One venue of a [`Forecast`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct VenueForecast {
    /// Its name.
    pub name: String,
    /// Its share of the served actions.
    pub share: f64,
    /// Its share of the liquidity.
    pub liquidity_share: f64,
    /// Its base fee per gas, wei.
    pub base_fee_wei: f64,
    /// The time between its confirmations, s.
    pub interval_s: f64,
    /// Its transactions per second, with deposits and payouts.
    pub txs_per_s: f64,
    /// Their gas per second.
    pub gas_per_s: f64,
    /// Their compressed bytes per second.
    pub bytes_per_s: f64,
    /// The gas per second above which its base fee or its queue grows.
    pub capacity_gas_per_s: f64,
}

/// One class of users of a [`Forecast`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClassForecast {
    /// Its name.
    pub name: String,
    /// The actions that it considers per second.
    pub considered_per_s: f64,
    /// Of these, those that are worth their cost.
    pub served_per_s: f64,
    /// Their mean cost without the pools' fee, wei; `None` if none is served. It is the inclusive cost of the users' choice,
    /// which is up to 10 % below what they pay if many options tie.
    pub cost_wei: Option<f64>,
}
