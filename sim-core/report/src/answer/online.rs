//! The times of blocks at the nodes that were online, in runs with outages.

use super::facts::{Statement, list, time};
use super::{Reported, Run, Subject};
use crate::metrics::{self, Metric, Missing, Value};
use sim_model::model::Model;

/// The nodes that an outage left running.
pub(super) struct Online;

/// A milestone's name, with its median and its p95.
type Milestone = (&'static str, [&'static Metric; 2]);

/// The milestones that describe a run's blocks; none if it has no outages.
fn milestones(run: &Run<'_>) -> &'static [Milestone] {
    const ARRIVED: Milestone = ("arrived", [metrics::ONLINE_ARRIVED_P50_MS, metrics::ONLINE_ARRIVED_P95_MS]);
    const VERIFIED: Milestone =
        ("verified", [metrics::ONLINE_VERIFIED_P50_MS, metrics::ONLINE_VERIFIED_P95_MS]);
    const FINAL: Milestone = ("final", [metrics::ONLINE_FINAL_P50_MS, metrics::ONLINE_FINAL_P95_MS]);
    match (run.summary.has_outages(), run.summary.executes) {
        (false, _) => &[],
        (true, true) => &[VERIFIED, FINAL],
        (true, false) => &[ARRIVED],
    }
}

fn percentile(run: &Run<'_>, metric: &Metric) -> Option<String> {
    match metric.read(run.summary) {
        Value::Number(ms) => Some(time((ms * 1e6).round() as u64)),
        Value::Missing(Missing::NotApplicable) => None,
        Value::Missing(reason) => Some(reason.word().to_owned()),
    }
}

impl Subject for Online {
    fn name(&self) -> &'static str {
        "online nodes"
    }

    fn asked(&self, _: &Model) -> bool {
        true
    }

    fn tell(&self, _: &Run<'_>) -> Vec<Statement> {
        Vec::new()
    }

    fn sentences(&self, run: &Run<'_>, _: &[Statement]) -> Vec<String> {
        let clause = |(milestone, [p50, p95]): &Milestone| {
            let (p50, p95) = (percentile(run, p50)?, percentile(run, p95)?);
            Some(format!("{milestone} p50 {p50}, p95 {p95}"))
        };
        let clauses: Vec<String> = milestones(run).iter().filter_map(clause).collect();
        let sentence = (!clauses.is_empty()).then(|| format!("At the online nodes: {}.", clauses.join("; ")));
        sentence.into_iter().collect()
    }

    fn changes(&self, _: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        let arm = arm.run;
        let clause =
            |(milestone, [_, p95]): &Milestone| Some(format!("{milestone} p95 {}", percentile(arm, p95)?));
        let clauses: Vec<String> = milestones(arm).iter().filter_map(clause).collect();
        (!clauses.is_empty()).then(|| format!("{} at online nodes", list(&clauses))).into_iter().collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        None
    }
}
