//! What further runs measure about a live run: the effect of a change, and the bottleneck.
//!
//! An effect comes from two runs with the same seed, one with the change and one without. Both are measured from the slot after it.

use super::comparison::slot_ns;
use super::format;
use crate::sweep::replicated::{self, Probing};
use crate::{Intervention, Model, Monitor, Scenario, run_models, summarise};
use serde::{Deserialize, Serialize};
use sim_engine::simulation::experiment::Hosting;
use sim_model::model::downtime::Downtime;
use sim_model::records::record::Resource;
use sim_report::metrics::{self, Metric, Missing};
use sim_report::outcome::{Estimate, metric_of, values_of};
use std::num::NonZeroUsize;

/// The minimum and maximum number of measured blocks.
const BLOCKS: (u32, u32) = (3, 12);

/// What an outage costs. The scenario's metric may have no value then, because some nodes never get a block.
const LOSSES: [&Metric; 3] =
    [metrics::MISSED_VOTES_SHARE, metrics::MISSED_SLOTS_SHARE, metrics::ROLLUP_SERVED_SHARE];

/// Metrics without and with a change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Effect {
    /// The name of each metric, and its two values.
    pub values: Vec<(String, [Option<f64>; 2])>,
    /// The first in few words, and all as a clause.
    pub brief: String,
    pub text: String,
}

/// The progress of a measurement.
#[derive(Clone)]
pub enum State {
    /// This share of it is done.
    Running(f32),
    /// It is done, or has failed.
    Ended(Result<Effect, String>),
}

/// The runs without and with a change, the name of the metric, and whether nodes fail or return.
#[derive(Serialize, Deserialize)]
pub struct Pair {
    without: Model,
    with: Model,
    metric: String,
    is_outage: bool,
}

impl Pair {
    /// The runs that measure a change of `model`, which also has the `others`.
    pub fn around(made: &Intervention, others: &[Intervention], model: &Model, metric: &Metric) -> Self {
        let mut without = Model { interventions: others.to_vec(), ..model.clone() };
        let slot = u32::try_from(made.at_ns / slot_ns(model)).unwrap_or(u32::MAX);
        without.run.warm_up = model.run.warm_up.max(slot);
        without.run.blocks = (model.run.warm_up + model.run.blocks)
            .saturating_sub(without.run.warm_up)
            .clamp(BLOCKS.0, BLOCKS.1);
        let mut with = without.clone();
        with.interventions.insert(others.partition_point(|other| other.at_ns <= made.at_ns), made.clone());
        Self { without, with, metric: metric.to_string(), is_outage: Downtime::concerns(&made.change) }
    }

    /// Makes both runs.
    ///
    /// # Errors
    /// Why one of them has stopped, in words.
    pub fn measure(self, monitor: &Monitor) -> Result<Effect, String> {
        let Self { without, with, metric, is_outage } = self;
        let metric = &metric_of(Some(&metric), &without);
        let blocks = without.run.blocks;
        let records =
            run_models(&[without, with], NonZeroUsize::MIN, monitor).map_err(|error| error.to_string())?;
        let [before, after] = [0, 1].map(|run| [values_of(&summarise(&records[run]))]);
        let estimates = |metric: &Metric| {
            [Estimate::of(metric, &before, None), Estimate::of(metric, &after, Some(&before))]
        };
        let has_failed = estimates(metric).iter().any(|estimate| estimate.missing == Some(Missing::Failed));
        let is_loss =
            |loss: &&Metric| *loss != metric && estimates(loss).iter().all(|run| run.mean.is_some());
        let mut shown: Vec<&Metric> =
            LOSSES.into_iter().filter(|_| is_outage || has_failed).filter(is_loss).collect();
        if !has_failed || shown.is_empty() {
            shown.insert(0, metric);
        }
        let clause = |metric: &&Metric| {
            let [before, after] = estimates(metric);
            let change = Some(after.change_text(metric)).filter(|text| !text.is_empty());
            let change = change.map(|text| format!(" (change: {text})")).unwrap_or_default();
            format!(
                "the {} is {} instead of {}{change}",
                metric.label(),
                after.text(metric),
                before.text(metric)
            )
        };
        let clauses = shown.iter().map(clause).collect::<Vec<_>>().join(", and ");
        let text = format!("{clauses}, in paired runs over the next {}", format::plural(blocks, "block"));
        let [from, to] = estimates(shown[0]).map(|estimate| estimate.text(shown[0]));
        let subject = if shown[0] != metric { format!(": {}", shown[0].label()) } else { String::new() };
        let values =
            shown.iter().map(|metric| (metric.to_string(), estimates(metric).map(|estimate| estimate.mean)));
        Ok(Effect { values: values.collect(), brief: format!("from {from} to {to}{subject}"), text })
    }
}

/// A measured bottleneck, as it is shown.
#[derive(Serialize, Deserialize)]
pub struct Bottleneck {
    /// Its resource, if it has one.
    pub kind: Option<Resource>,
    /// The headline.
    pub verdict: String,
    /// The effects that show it.
    pub evidence: String,
    /// For each resource that was improved alone: its name, and the change with its effect.
    pub effects: Vec<(String, String)>,
}

/// A base to be probed.
#[derive(Serialize, Deserialize)]
pub struct Probed {
    pub base: Model,
    pub metric: String,
    pub replications: Option<u32>,
}

impl Probed {
    /// Makes the probe runs of `lightcone run`.
    ///
    /// # Errors
    /// Why one of them has stopped, in words.
    pub fn measure(self, hosting: &Hosting, monitor: &Monitor) -> Result<Bottleneck, String> {
        let metric = &metric_of(Some(&self.metric), &self.base);
        let scenario = Scenario {
            path: Default::default(),
            comment: Vec::new(),
            preset: String::new(),
            base: self.base,
            arms: Vec::new(),
            warnings: Vec::new(),
            answer: Some(metric.to_string()),
            replications: self.replications,
        };
        let runs = replicated::run_hosted(&scenario, Probing::Always, hosting, monitor);
        let bottleneck = runs.map_err(|error| error.to_string())?.analysis.bottleneck;
        let alone = bottleneck.effects.iter().filter(|effect| effect.resources.len() == 1);
        let effects = alone.map(|effect| {
            (
                effect.resources[0].clone(),
                format!("{}: {}", effect.change, effect.estimate.change_text(metric)),
            )
        });
        let (kind, verdict, evidence) = (bottleneck.kind(), bottleneck.verdict(), bottleneck.evidence());
        Ok(Bottleneck { kind, verdict, evidence, effects: effects.collect() })
    }
}
