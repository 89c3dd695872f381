//! The bottleneck: the resource whose improvement moves the scenario's metric, measured by probe runs with the baseline's seeds.
//!
//! **Captures** every [`Cost`] that keys declare. A resource is named only if its effect and its lead over the others are
//! significant; otherwise the bottleneck is unresolved. **Leaves out** deadlines, timers, cores and the choice of protocols; the
//! parameters of extensions; caps of further chains; three resources that only help together. **Checked against** generated scenarios
//! with one scarce resource (`tests/it/bottleneck.rs`), and `tests/it/bottleneck_verdicts.rs`.
//!
//! | file | job |
//! |---|---|
//! | `lever.rs`, `caps.rs` | the costs that a model has, with their names; the limits that a run saturates |
//! | `stages.rs`, `screening.rs` | choose the probes, and those that get further seeds |
//! | `effects.rs`, `measured.rs` | the gain of each probe; the verdict from these |
//! | `estimate.rs` | the verdict without probes |
//! | `arms.rs` | the bottlenecks of congested arms, and the check of an estimate against the table |
//! | `words.rs`, `work.rs` | the verdict and its evidence as sentences; where the time of execution goes |

mod arms;
mod caps;
mod effects;
mod estimate;
mod lever;
mod measured;
pub mod screening;
mod stages;
mod words;
mod work;

pub use arms::Congested;
pub use arms::values_with_congestion;
pub(crate) use arms::{Improvement, checked_against, congested, congested_in_words};
pub use effects::ProbeEffect;
pub(crate) use estimate::is_led_by_hosts;
pub use stages::{Probe, first_probes, probe, probe_screened};

use super::metrics::{self, Metric, MetricScope, Needs, rows};
use super::seeds::SEEDS_MIN;
use lever::Lever;
use serde::Serialize;
use sim_model::keys::cost::Cost;
use sim_model::model::metrics::{Better, Unit};
use sim_model::records::record::Resource;
use work::Work;

/// The factor of the first probes, and the gain from which such a probe helps.
const NEAR: (u64, f64) = (2, 0.05);
/// The same for an overload that a factor of two does not relieve.
const FAR: (u64, f64) = (8, 0.25);
/// A resource with this share of the best gain helps about as much.
pub const COMPARABLE: f64 = 0.8;

/// The `resource` if there is no bottleneck.
pub const NONE: &str = "none";
/// The `resource` if the effect that would decide is not significant, or if the run does not allow an estimate.
pub const UNRESOLVED: &str = "unresolved";

/// The bottleneck of a base run.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Bottleneck {
    /// The metric that it limits.
    pub metric: Metric,
    /// `bandwidth`, `latency`, `execution`, a scenario key, [`NONE`] or [`UNRESOLVED`].
    pub resource: String,
    /// The other resource of a pair.
    pub second_resource: Option<String>,
    /// Whether the two of a pair only help together. Otherwise each helps about as much alone.
    pub needs_both: bool,
    /// Whether probes measured it. Otherwise it is an estimate from delays and saturation.
    pub measured: bool,
    /// What the probes did, the largest gain first.
    pub effects: Vec<ProbeEffect>,
    /// If it is unresolved, the position among `effects` of the one that further seeds would have to settle.
    pub open_effect: Option<usize>,
    /// The position of the effect that the seeds do not tell from the open one.
    #[serde(skip)]
    rival_effect: Option<usize>,
    /// Whether its probes have only one seed, which cannot show what is noise.
    #[serde(skip)]
    has_one_seed: bool,
    /// Whether the metric grows without bound in the baseline. Gains are then those of its growth.
    #[serde(skip)]
    is_unbounded: bool,
    /// What `resource` and `second_resource` name, as far as they are costs.
    #[serde(skip)]
    levers: Vec<Lever>,
    #[serde(skip)]
    work: Option<Work>,
}

impl Default for Bottleneck {
    fn default() -> Self {
        Self {
            metric: metrics::HEADLINE.clone(),
            resource: NONE.to_owned(),
            second_resource: None,
            needs_both: false,
            measured: false,
            effects: Vec::new(),
            open_effect: None,
            rival_effect: None,
            has_one_seed: false,
            is_unbounded: false,
            levers: Vec::new(),
            work: None,
        }
    }
}

impl Bottleneck {
    /// Names the first two of these levers, or else `otherwise`.
    fn set(&mut self, mut levers: Vec<Lever>, otherwise: &str) {
        levers.truncate(2);
        self.resource = levers.first().map_or_else(|| otherwise.to_owned(), |lever| lever.name());
        self.second_resource = levers.get(1).map(|lever| lever.name());
        self.levers = levers;
    }

    /// The costs that it names, the first one first.
    pub fn costs(&self) -> Vec<Cost> {
        self.levers.iter().map(|lever| lever.cost).collect()
    }

    /// Names a cost first, because other runs than its probes have shown that it helps most.
    pub fn lead_with(&mut self, cost: Cost) {
        let others = self.levers.iter().copied().filter(|lever| lever.cost != cost);
        let levers = [Lever::of(cost)].into_iter().chain(others).collect();
        self.set(levers, NONE);
        (self.open_effect, self.rival_effect) = (None, None);
    }

    /// The kind of resource that it is; `None` if there is no bottleneck or it is unresolved.
    pub fn kind(&self) -> Option<Resource> {
        let is_named = ![NONE, UNRESOLVED].contains(&self.resource.as_str());
        is_named.then(|| self.levers.first().map_or(Resource::Protocol, |lever| lever.kind()))
    }

    /// The resource, or both of a pair.
    pub fn name(&self) -> String {
        [&self.resource].into_iter().chain(&self.second_resource).cloned().collect::<Vec<_>>().join(" and ")
    }

    /// Whether it is measured with a single seed, so that no sentence may name it without reserve.
    pub fn has_one_seed(&self) -> bool {
        self.has_one_seed
    }

    /// Whether further seeds could settle it. They cannot settle an estimate.
    pub fn is_open(&self) -> bool {
        self.has_one_seed || self.open_effect.is_some()
    }

    /// If it is open, the number of seeds that would probably settle it; `None` if that is more than is ever advised.
    pub fn replications_needed(&self) -> Option<u32> {
        if self.has_one_seed {
            Some(SEEDS_MIN)
        } else {
            self.effects.get(self.open_effect?)?.replications_needed
        }
    }
}

/// Whether a higher cap can improve a metric. It cannot make blocks arrive or execute sooner.
pub fn depends_on_capacity(metric: &Metric) -> bool {
    if let Some(definition) = metric.definition() {
        let is_delay = metric.unit == Unit::Milliseconds && definition.table != "transactions";
        return metric.scope == MetricScope::Fleet || !(is_delay || rows::is_grouped_by_block(definition));
    }
    let is_of_users = matches!(metric.needs, Needs::Users | Needs::Burst);
    let is_of_votes = [metrics::HEAD_VOTES_SHARE, metrics::PARTICIPATION_SHARE].contains(&metric);
    let is_fee = metric.unit == Unit::Gwei;
    metric.scope == MetricScope::Fleet
        || metric.better != Better::Less && !is_of_votes
        || is_of_users
        || is_fee
}
