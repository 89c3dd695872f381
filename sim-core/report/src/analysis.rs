//! Pure functions that compute metrics and the answer from records.

use super::answer::{self, Findings};
use super::bottleneck::{Bottleneck, Congested, Improvement, checked_against, congested, congested_in_words};
use super::measure::{ArmSummary, summarise};
use super::metrics::{self, Metric};
use super::outcome::{ArmRuns, OutcomeTable, metric_of, values_of};
use super::seeds::Resolution;
use serde::Serialize;
use sim_model::kernel::stats::{Sample, percentile, relative_change};
use sim_model::records::record::RunRecord;
use sim_model::records::rows::{counts, is_broadcast, to_verified_ns};
use sim_model::records::tally::{AtNodes, at_nodes};
use std::collections::BTreeMap;

pub use super::answer::Answer;

/// The metrics of all arms, their differences from the baseline, and the answer.
#[derive(Clone, Debug, Serialize)]
pub struct Analysis {
    /// The human-readable summary.
    pub answer: Answer,
    /// The table of the answer.
    pub table: OutcomeTable,
    /// The baseline's bottleneck.
    pub bottleneck: Bottleneck,
    /// The bottleneck of each other arm that is congested.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub congested: Vec<Congested>,
    /// What the seeds leave open, unless their number was fixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolution: Option<Resolution>,
    /// One entry per run; the first is the baseline.
    pub arms: Vec<ArmSummary>,
    /// One entry per run but the first, in the same order.
    pub comparisons: Vec<Comparison>,
    /// The data behind the answer: values by subject and run, and the limits reached.
    #[serde(flatten)]
    pub found: Findings,
    /// The values of all metrics, by arm and seed.
    #[serde(skip)]
    pub runs: Vec<ArmRuns>,
    /// The arms whose appeals are fitted again.
    #[serde(skip)]
    pub(crate) refitted_arms: Vec<String>,
    /// For each arm after the baseline, the one cost that it improves.
    #[serde(skip)]
    improvements: Vec<Option<Improvement>>,
}

impl Analysis {
    /// Replaces the table and the bottleneck, for example by those of further seeds and probes.
    pub fn conclude(&mut self, table: OutcomeTable, bottleneck: Bottleneck) {
        let bottleneck = checked_against(bottleneck, &table, &self.improvements);
        let verdict = bottleneck.verdict() + &congested_in_words(&self.congested);
        let answer = &mut self.answer;
        let rest = answer.headline.strip_prefix(&answer.bottleneck).unwrap_or(&answer.headline).trim_start();
        answer.headline = format!("{verdict} {rest}");
        (answer.bottleneck, answer.evidence) = (verdict, bottleneck.evidence());
        (self.table, self.bottleneck) = (table, bottleneck);
    }
}

/// An arm compared with the baseline. Relative changes are (arm - base) / base.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Comparison {
    /// The arm's name.
    pub arm: String,
    /// Change of the headline p95; `None` if one of them has no value or the baseline's is zero.
    pub p95_change: Option<f64>,
    /// Change of the headline median.
    pub p50_change: Option<f64>,
    /// Change of p95 of the time to finality.
    pub final_p95_change: Option<f64>,
    /// Change of gas per second.
    pub gas_per_second_change: Option<f64>,
    /// Change of the median user confirmation (inclusion).
    pub user_included_p50_change: Option<f64>,
    /// Difference of missed-vote shares, arm minus base (absolute).
    pub missed_votes_difference: f64,
    /// Difference of stale shares, arm minus base (absolute).
    pub stale_difference: f64,
    /// Per-block paired differences.
    pub paired: Option<Paired>,
}

/// Per-block differences, arm minus base, of the p95 over observed nodes. They cover the (chain, slot) pairs that are measured,
/// canonical and have a value in both runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Paired {
    /// Blocks compared.
    pub blocks: u64,
    /// Lower quartile of the difference, ns.
    pub p25_ns: i64,
    /// Median difference, ns.
    pub median_ns: i64,
    /// Upper quartile of the difference, ns.
    pub p75_ns: i64,
}

/// Computes all metrics. The first record is the baseline; without records, the answer reports that there are none. The table
/// covers one seed and the default metric. The bottleneck is an estimate; `sweep::replicated` measures it.
pub fn analyse(records: &[RunRecord]) -> Analysis {
    let arms: Vec<ArmSummary> = records.iter().map(summarise).collect();
    let mut comparisons = Vec::new();
    if let (Some((base_record, other_records)), Some((base, others))) =
        (records.split_first(), arms.split_first())
    {
        let base_blocks = block_p95s(base_record);
        for (record, arm) in other_records.iter().zip(others) {
            comparisons.push(compare(base, arm, paired(&base_blocks, &block_p95s(record))));
        }
    }
    let (answer, found) = answer::answer(records, &arms);
    let (table, bottleneck) = Default::default();
    let refitted =
        records.iter().skip(1).filter(|arm| arm.model.has_appeals_of(&records[0].model) == Some(false));
    let refitted_arms = refitted.map(|arm| arm.model.name.clone()).collect();
    let others = || records.iter().zip(&arms).skip(1);
    let congested = others().filter_map(|(record, arm)| congested(&record.model, arm)).collect();
    let improvements =
        others().map(|(record, _)| Improvement::of(&records[0].model, &record.model)).collect();
    let mut analysis = Analysis {
        congested,
        improvements,
        answer,
        table,
        bottleneck,
        resolution: None,
        arms,
        comparisons,
        found,
        runs: Vec::new(),
        refitted_arms,
    };
    if let Some(RunRecord { model, .. }) = records.first() {
        let metric = &metric_of(None, model);
        let arms: Vec<ArmRuns> =
            analysis.arms.iter().map(|arm| (arm.name.clone(), vec![values_of(arm)])).collect();
        let estimated = Bottleneck::estimated(metric, model, &analysis.arms[0]);
        analysis.conclude(OutcomeTable::about(metric, &[model.seed], &arms), estimated);
        analysis.runs = arms;
    }
    analysis
}

/// p95 over observed nodes of each measured canonical block, by (chain, slot), ns.
fn block_p95s(record: &RunRecord) -> BTreeMap<(u32, u32), u64> {
    let mut p95s = BTreeMap::new();
    for (block, nodes) in at_nodes(record).filter(|(block, _)| counts(block)) {
        let p95 = match nodes {
            AtNodes::Rows(rows) => {
                rows.iter().map(|nb| to_verified_ns(record, nb, block)).collect::<Sample>().percentile(950)
            }
            AtNodes::Tally(_) if is_broadcast(record, block.chain) => block.arrival_quantiles_ns[2],
            AtNodes::Tally(_) => block.verified_quantiles_ns[2],
        };
        if let Some(p95) = p95 {
            p95s.insert((block.chain, block.slot), p95);
        }
    }
    p95s
}

fn paired(base: &BTreeMap<(u32, u32), u64>, arm: &BTreeMap<(u32, u32), u64>) -> Option<Paired> {
    let mut differences: Vec<i64> = arm
        .iter()
        .filter_map(|(key, &ns)| Some(ns.cast_signed().wrapping_sub(base.get(key)?.cast_signed())))
        .collect();
    differences.sort_unstable();
    Some(Paired {
        blocks: differences.len() as u64,
        p25_ns: percentile(&differences, 0, 250)?,
        median_ns: percentile(&differences, 0, 500)?,
        p75_ns: percentile(&differences, 0, 750)?,
    })
}

fn compare(base: &ArmSummary, arm: &ArmSummary, paired: Option<Paired>) -> Comparison {
    let change = |metric: &Metric| relative_change(metric.read(base).number()?, metric.read(arm).number()?);
    Comparison {
        arm: arm.name.clone(),
        p95_change: change(metrics::VERIFIED_P95_MS),
        p50_change: change(metrics::VERIFIED_P50_MS),
        final_p95_change: change(metrics::FINAL_P95_MS),
        gas_per_second_change: relative_change(base.gas_per_second, arm.gas_per_second),
        user_included_p50_change: change(metrics::USER_INCLUDED_P50_MS),
        missed_votes_difference: arm.missed_votes_share - base.missed_votes_share,
        stale_difference: arm.stale_share - base.stale_share,
        paired,
    }
}
