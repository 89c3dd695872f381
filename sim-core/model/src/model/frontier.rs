//! The gas limits and blobs that a chain's validators sustain, and the limits that a rule takes from them.
//!
//! **Captures.** Between two points of one speed and bandwidth, the frontier is straight, because execution and blobs use up one
//! deadline. Less of either is sustained too. Between speeds and bandwidths, the logarithm of the limits is interpolated over
//! their logarithms. **Leaves out.** Whatever differs from the scenario that was searched apart from its protocol, and the points' confidence intervals.
//! **Checked against** closed forms, and a run at the limits of a real search, in `tests/it/frontier.rs`.

use super::{ChainModel, Model};
use crate::chain::blob::BlobPlan;
use crate::chain::fee_market::blob::BlobMarket;
use crate::consensus::params::ConsensusPlan;
use crate::execution::params::Pipeline;
use crate::kernel::math;
use crate::keys::Settings;
use crate::keys::units::{Duration, Factor, GasAmount};
use crate::model::limits;
use serde::{Deserialize, Serialize};

/// The keys along which a frontier is searched.
pub const AXES: [&str; 2] = ["execution.speed", "network.bandwidth"];
/// The values of the [`AXES`], parts per million.
pub type Position = [u64; 2];

/// Which limits move to the frontier.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum FrontierRule {
    /// The gas limit and the blobs keep their ratio.
    #[default]
    Proportional,
    /// The gas limit takes what the blobs leave.
    Gas,
    /// The blobs take what the gas limit leaves.
    Blobs,
}

/// The frontier from which a chain's limits were taken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(FrontierSpec)]
pub struct FrontierModel {
    /// "mainnet", "mainnet-glamsterdam", the `limits.csv` of `lightcone find chain.gas_limit`, or a table with the columns speed, bandwidth, blobs and gas_limit.
    #[key]
    pub table: String,
    /// Which limits move to the frontier.
    #[key(default = Proportional)]
    pub rule: FrontierRule,
    /// The share of the frontier that these limits use; the rest is a safety margin.
    #[key(share: Share, default = "100 %", range = "0.1 %..=100 %")]
    pub share_ppm: u64,
    /// The measured frontiers.
    pub curves: Vec<Curve>,
    /// The limits that the scenario specifies, which the rule scales.
    pub given: Capacity,
    /// Why the table has no limits for this chain, which then cannot run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

/// The frontier at one speed and bandwidth.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Curve {
    /// The execution speed and bandwidth at which it was measured.
    pub at: Position,
    /// In the order of their blobs; none if nothing is sustained.
    pub points: Vec<Point>,
}

/// A number of blobs, and the gas that is sustained beside them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// The blobs per block, in thousandths.
    pub milli_blobs: u64,
    /// The gas per block.
    pub gas: u64,
}

/// The settings of a chain that a frontier replaces.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Capacity {
    /// The gas limit.
    pub gas_limit: u64,
    /// The schedule's name, its market and its first excess.
    blobs: Option<(String, BlobMarket, u64)>,
}

impl Capacity {
    /// The capacity of a chain with this gas limit and these blobs.
    pub fn new(gas_limit: u64, blobs: Option<&BlobPlan>) -> Self {
        Self {
            gas_limit,
            blobs: blobs.map(|rules| (rules.schedule.clone(), rules.market, rules.initial_excess)),
        }
    }

    /// The most blobs in a block.
    pub fn max_blobs(&self) -> u64 {
        self.blobs.as_ref().map_or(0, |(_, market, _)| market.max_blobs)
    }

    /// Gives a chain this capacity.
    pub fn apply(self, gas_limit: &mut u64, blobs: Option<&mut BlobPlan>) {
        *gas_limit = self.gas_limit;
        if let Some((rules, settings)) = blobs.zip(self.blobs) {
            (rules.schedule, rules.market, rules.initial_excess) = settings;
        }
    }

    /// The target keeps its share of the maximum, and the fee keeps its first value and, apart from rounding, its pace.
    fn set_max_blobs(&mut self, most: u64) {
        let Some((schedule, market, excess)) = &mut self.blobs else { return };
        market.update_fraction = market.update_fraction_at(most);
        let before = std::mem::replace(&mut market.max_blobs, most);
        let scaled = |value: u64| (value * most + before / 2) / before;
        // A target at the maximum would never raise the fee.
        let highest = most - u64::from(market.target_blobs < before);
        market.target_blobs = scaled(market.target_blobs).min(highest).max(1);
        market.max_blobs_per_tx = market.max_blobs_per_tx.min(most);
        *excess = scaled(*excess);
        "given".clone_into(schedule);
    }
}

impl Point {
    fn load(self) -> [f64; 2] {
        [self.gas as f64, self.milli_blobs as f64 / 1e3]
    }
}

impl Curve {
    fn sustains(&self, [gas, blobs]: [f64; 2]) -> bool {
        let is_below = |pair: &[Point]| {
            let ([left_gas, left], [right_gas, right]) = (pair[0].load(), pair[1].load());
            (left..right).contains(&blobs)
                && gas <= left_gas + (right_gas - left_gas) * (blobs - left) / (right - left)
        };
        self.points.iter().map(|point| point.load()).any(|most| gas <= most[0] && blobs <= most[1])
            || self.points.windows(2).any(is_below)
    }
}

impl FrontierModel {
    /// The gas and the blobs of a full block, if the rule scales the given limits by a factor.
    fn load(&self, factor: f64) -> [f64; 2] {
        let unless = |rule| if self.rule == rule { 1.0 } else { factor };
        [
            self.given.gas_limit as f64 * unless(FrontierRule::Blobs),
            self.given.max_blobs() as f64 * unless(FrontierRule::Gas),
        ]
    }

    /// The logarithm of the largest factor that a curve sustains.
    fn reach(&self, curve: &Curve) -> Option<f64> {
        let holds = |logarithm: f64| curve.sustains(self.load(math::exp(logarithm)));
        let (mut low, mut high) = (-20.0, 20.0);
        for _ in 0..60 {
            let middle = f64::midpoint(low, high);
            *(if holds(middle) { &mut low } else { &mut high }) = middle;
        }
        holds(low).then_some(low)
    }

    /// The minimum and the maximum of an axis.
    pub fn range(&self, axis: usize) -> [u64; 2] {
        let values = self.curves.iter().map(|curve| curve.at[axis]);
        [values.clone().min(), values.max()].map(Option::unwrap_or_default)
    }

    /// The curves around a position, with their weights. Beyond the table, these are the curves at its edge.
    fn around(&self, at: Position) -> impl Iterator<Item = (&Curve, f64)> {
        let weight = move |curve: &Curve, axis: usize| {
            let values = self.curves.iter().map(|other| other.at[axis]);
            let below = values.clone().filter(|value| *value <= at[axis]).max();
            let above = values.filter(|value| *value >= at[axis]).min();
            let (below, above) = (below.or(above)?, above.or(below)?);
            let distance = |to: u64| math::ln(to as f64 / below as f64);
            let part = if below == above { 1.0 } else { distance(at[axis]) / distance(above) };
            [(above, part), (below, 1.0 - part)]
                .into_iter()
                .find(|end| end.0 == curve.at[axis])
                .map(|end| end.1)
        };
        self.curves.iter().filter_map(move |curve| Some((curve, weight(curve, 0)? * weight(curve, 1)?)))
    }

    /// A curve that the rule passes at one of its ends, so that the true frontier may lie further out.
    pub fn too_short(&self, at: Position) -> Option<&Curve> {
        self.around(at).map(|(curve, _)| curve).find(|curve| {
            let ends = curve.points.first().zip(curve.points.last());
            self.reach(curve).zip(ends).is_some_and(|(reach, (first, last))| {
                let ([gas, blobs], [last_gas, most]) = (self.load(math::exp(reach)), last.load());
                blobs + 1.0 < first.load()[1] || blobs > 0.999 * most && gas < 0.99 * last_gas
            })
        })
    }

    /// The limits at a position, or why there are none.
    pub fn capacity(&self, at: Position) -> Result<Capacity, String> {
        let mut logarithm = 0.0;
        for (curve, weight) in self.around(at) {
            let what = match self.rule {
                _ if curve.points.is_empty() => "no block",
                FrontierRule::Proportional => "no block with blobs",
                FrontierRule::Gas => "no block with the blobs of `chain.blobs`",
                FrontierRule::Blobs => "no blob beside the gas of `chain.gas_limit`",
            };
            let most = curve.points.iter().map(|point| point.gas).max().zip(curve.points.last());
            let most = most.map_or(String::new(), |(gas, last)| {
                format!("; it ends at {} and at {} blobs", rounded(gas), last.milli_blobs / 1_000)
            });
            logarithm += weight
                * self
                    .reach(curve)
                    .ok_or_else(|| format!("at {}, the table has {what}{most}", described(curve.at)))?;
        }
        // Rounding errors must not take a blob from a limit that is exactly on the frontier.
        let [gas, blobs] =
            self.load(math::exp(logarithm + 1e-13) * self.share_ppm as f64 / 1e6).map(|most| most as u64);
        // A fee market needs a target and a maximum above it.
        if gas < limits::GAS_LIMIT.0 || blobs < self.given.max_blobs().min(2) {
            return Err(format!(
                "at {}, the rule leaves only {gas} gas, and blobs up to {blobs} per block",
                described(at)
            ));
        }
        let mut capacity = Capacity { gas_limit: gas, ..self.given.clone() };
        if blobs != capacity.max_blobs() {
            capacity.set_max_blobs(blobs);
        }
        Ok(capacity)
    }
}

/// Rounds to three significant digits.
pub fn rounded(gas: u64) -> GasAmount {
    let unit = 10_u64.pow(gas.max(100).ilog10() - 2);
    GasAmount((gas + unit / 2) / unit * unit)
}

/// A position in words.
pub fn described([speed_ppm, bandwidth_ppm]: Position) -> String {
    format!("{} execution speed and {} bandwidth", Factor(speed_ppm), Factor(bandwidth_ppm))
}

/// The rules of a chain that decide how much time a block's gas and blobs have. Tables store this text and are compared by it, so it
/// must not change.
pub fn protocol(chain: &ChainModel) -> String {
    let consensus = match chain.consensus {
        ConsensusPlan::Slots(_) => "slots",
        ConsensusPlan::Bft(_) => "voting",
        ConsensusPlan::Nakamoto(_) => "mining",
        ConsensusPlan::Broadcast(_) => "broadcasts",
        ConsensusPlan::External(_) => "an extension",
    };
    let mut parts = vec![format!("{consensus} every {}", Duration(chain.consensus.interval_ns()))];
    parts.extend(chain.consensus.votes_by_ns().map(|ns| format!("votes by {}", Duration(ns))));
    let payload = chain.consensus.slots().and_then(|slots| slots.payload.as_ref());
    parts.extend(payload.map(|payload| format!("payloads by {}", Duration(payload.due_ns))));
    let lag = chain
        .execution
        .pipeline
        .lag()
        .map_or_else(String::new, |blocks| format!(", at most {blocks} behind"));
    parts.push(match chain.execution.pipeline {
        Pipeline::BeforeVoting => "execution before voting".to_owned(),
        Pipeline::AfterVoting => "execution after voting".to_owned(),
        Pipeline::Deferred { blocks } => format!("execution deferred by {blocks}"),
        Pipeline::AfterCertificate { .. } => format!("execution after the certificate{lag}"),
        Pipeline::AfterFinality { .. } => format!("execution after finality{lag}"),
    });
    parts.push(chain.limits.fork.name().to_lowercase());
    parts.join(" / ")
}

impl ChainModel {
    /// Whether a frontier determines its gas limit.
    pub fn frontier_sets_gas(&self) -> bool {
        self.frontier.as_ref().is_some_and(|frontier| frontier.rule != FrontierRule::Blobs)
    }

    /// Whether a frontier determines its limits on blobs.
    pub fn frontier_sets_blobs(&self) -> bool {
        self.blobs.is_some()
            && self.frontier.as_ref().is_some_and(|frontier| frontier.rule != FrontierRule::Gas)
    }

    fn frontier_capacity(&self, bandwidth_ppm: u64) -> Option<Capacity> {
        self.frontier.as_ref()?.capacity([self.execution.speed_ppm, bandwidth_ppm]).ok()
    }

    /// The chain with the limits that its frontier has replaced; `None` if its limits are not those of a frontier.
    pub fn before_frontier(&self, bandwidth_ppm: u64) -> Option<Self> {
        self.frontier_capacity(bandwidth_ppm)
            .filter(|capacity| *capacity == Capacity::new(self.gas_limit, self.blobs.as_ref()))?;
        let mut chain = self.clone();
        self.frontier.as_ref()?.given.clone().apply(&mut chain.gas_limit, chain.blobs.as_mut());
        Some(chain)
    }
}

/// The keys whose values a frontier has replaced.
pub fn replaced_keys(model: &Model) -> impl Iterator<Item = String> {
    model.chains.iter().enumerate().flat_map(|(index, chain)| {
        let (gas, blobs) = (chain.frontier_sets_gas(), chain.frontier_sets_blobs());
        let keys = [("chain.gas_limit", gas), ("chain.blobs.target", blobs), ("chain.blobs.max", blobs)];
        keys.into_iter().filter(|key| key.1).map(move |key| Model::chain_key(index, key.0))
    })
}

/// Takes the chains' limits from their frontiers again, after the execution speed or the bandwidth has risen.
pub fn follow(model: &mut Model) {
    for chain in &mut model.chains {
        // Sampling error can make a table fall, and what was checked against the former limits has to stay valid.
        let before = Capacity::new(chain.gas_limit, chain.blobs.as_ref());
        let is_larger = |capacity: &Capacity| {
            capacity.gas_limit >= before.gas_limit && capacity.max_blobs() >= before.max_blobs()
        };
        if let Some(capacity) = chain.frontier_capacity(model.network.bandwidth_scale_ppm).filter(is_larger) {
            capacity.apply(&mut chain.gas_limit, chain.blobs.as_mut());
        }
    }
}
