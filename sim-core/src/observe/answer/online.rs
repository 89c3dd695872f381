//! The times of blocks at the nodes that were online, in runs with outages.

use super::facts::{Statement, list, time};
use super::{Run, Subject};
use crate::observe::metrics::{self, Missing, Value};
use crate::scenario::model::Model;

/// The nodes that an outage left running.
pub(super) struct Online;

/// The milestones that describe a run's blocks; none if it has no outages.
fn milestones(run: &Run<'_>) -> &'static [&'static str] {
    match (run.summary.has_outages(), run.summary.executes) {
        (false, _) => &[],
        (true, true) => &["verified", "final"],
        (true, false) => &["arrived"],
    }
}

fn percentile(run: &Run<'_>, milestone: &str, percentile: &str) -> Option<String> {
    match metrics::find(&format!("online_{milestone}_{percentile}_ms"))?.read(run.summary) {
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
        let clause = |milestone: &&str| {
            let (p50, p95) = (percentile(run, milestone, "p50")?, percentile(run, milestone, "p95")?);
            Some(format!("{milestone} p50 {p50}, p95 {p95}"))
        };
        let clauses: Vec<String> = milestones(run).iter().filter_map(clause).collect();
        let sentence = (!clauses.is_empty()).then(|| format!("At the online nodes: {}.", clauses.join("; ")));
        sentence.into_iter().collect()
    }

    fn changes(&self, _: (&Run<'_>, &[Statement]), (arm, _): (&Run<'_>, &[Statement])) -> Vec<String> {
        let clause =
            |milestone: &&str| Some(format!("{milestone} p95 {}", percentile(arm, milestone, "p95")?));
        let clauses: Vec<String> = milestones(arm).iter().filter_map(clause).collect();
        (!clauses.is_empty()).then(|| format!("{} at online nodes", list(&clauses))).into_iter().collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        None
    }
}
