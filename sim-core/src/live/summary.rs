//! An analysis, reduced to the words and numbers that the GUI shows. It is plain data, so a Web Worker can send it.

use super::rows::{Cell, Row, words};
use crate::{Analysis, ArmSummary, RunRecord};
use serde::{Deserialize, Serialize};
use sim_model::kernel::stats::relative_change;
use sim_model::records::record::Resource;
use sim_report::metrics::{self, Missing};
use sim_report::outcome::OutcomeTable;
use sim_report::{model_error, saturation};
use std::collections::BTreeMap;

/// The analysis of a base and its arms.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Summary {
    /// The answer, as the report begins with it.
    pub answer: Answer,
    /// Its table.
    pub table: Table,
    /// By run, the baseline first.
    pub runs: Vec<Run>,
}

/// An answer in words.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Answer {
    /// The answer in one sentence.
    pub sentence: String,
    /// The model error of its metric, in one line.
    pub model_error: String,
    /// Whether the metric can have a bottleneck.
    pub has_bottleneck: bool,
    /// The bottleneck and the main result.
    pub headline: String,
    /// The bottleneck alone.
    pub bottleneck: String,
    /// The line below the headline.
    pub detail: String,
    /// The evidence, the baseline, its limits and its finality.
    pub sentences: Vec<String>,
}

/// The table of arms.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Table {
    /// The names of its metrics, the scenario's first.
    pub metrics: Vec<String>,
    /// The rows as `run --details` prints them, the header first.
    pub cells: Vec<Vec<String>>,
    /// The header in words.
    pub headings: Vec<String>,
    /// Its precision.
    pub caption: String,
}

/// One run. The fields with the names of [`ArmSummary`]'s are copies of those.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    pub name: String,
    pub digest: String,
    pub blocks_measured: u64,
    pub gas_per_second: f64,
    pub transactions_per_second: f64,
    pub stale_share: f64,
    pub missed_votes_share: f64,
    pub has_rollups: bool,
    /// The resource with the largest part of the blocks' delay.
    pub leader: Option<Resource>,
    /// What is saturated in its rollups.
    pub saturated: Option<Saturated>,
    /// The names of the key figures of its analysis, in order.
    key_figures: Vec<String>,
    readings: BTreeMap<String, Reading>,
}

/// A saturated resource of rollups.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Saturated {
    pub resource: Resource,
    pub name: String,
    /// The metric that shows it, with its value.
    pub evidence: String,
}

/// A metric of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Reading {
    label: String,
    unit: String,
    text: String,
    value: Option<f64>,
}

impl Summary {
    /// Reduces the analysis of `records`. `comment` is the scenario's header, with its question.
    pub fn of(analysis: &Analysis, records: &[RunRecord], comment: &str) -> Self {
        let Analysis { answer, table, arms, .. } = analysis;
        let sentences = analysis
            .has_bottleneck()
            .then_some(&answer.evidence)
            .into_iter()
            .chain(&answer.base)
            .chain(&answer.limits)
            .chain([&answer.finality]);
        Self {
            answer: Answer {
                sentence: analysis.sentence(comment),
                model_error: model_error::line(table.main_metric()),
                has_bottleneck: analysis.has_bottleneck(),
                headline: answer.headline.clone(),
                bottleneck: answer.bottleneck.clone(),
                detail: answer.detail.clone(),
                sentences: sentences.cloned().collect(),
            },
            table: Table::of(table),
            runs: arms.iter().zip(records).map(|(arm, record)| Run::of(arm, record, arms)).collect(),
        }
    }

    /// Uses other words for the metrics that the end of the run has left without a value.
    pub fn call_censored(&mut self, words: &str) {
        let readings =
            self.runs.iter_mut().flat_map(|run| run.readings.values_mut().map(|reading| &mut reading.text));
        for text in
            readings.chain([&mut self.answer.sentence, &mut self.answer.headline, &mut self.answer.detail])
        {
            *text = text.replace(Missing::Censored.word(), words);
        }
    }

    /// Whether any run has a measured block.
    pub fn has_answer(&self) -> bool {
        self.runs.iter().any(|run| run.blocks_measured > 0)
    }
}

impl Table {
    /// Reduces an answer's table.
    pub fn of(table: &OutcomeTable) -> Self {
        let metrics = table.metrics.iter().map(ToString::to_string).collect();
        Self { metrics, cells: table.cells(), headings: table.headings(), caption: table.precision() }
    }
}

impl Run {
    fn of(arm: &ArmSummary, record: &RunRecord, among: &[ArmSummary]) -> Self {
        let reading = |metric: &metrics::Metric| {
            let (label, unit) = (metric.label_among(among), metric.unit.symbol().to_owned());
            let (text, value) = (metric.text(arm), metric.read(arm).number());
            (metric.to_string(), Reading { label, unit, text, value })
        };
        let saturated = saturation::of(arm).map(|(limit, evidence)| Saturated {
            resource: limit.resource(),
            name: limit.name().to_owned(),
            evidence,
        });
        Self {
            name: arm.name.clone(),
            digest: arm.digest.clone(),
            blocks_measured: arm.blocks_measured,
            gas_per_second: arm.gas_per_second,
            transactions_per_second: arm.transactions_per_second,
            stale_share: arm.stale_share,
            missed_votes_share: arm.missed_votes_share,
            has_rollups: arm.rollups.is_some(),
            leader: arm.verdict.leader().map(|(resource, _)| resource),
            saturated,
            key_figures: metrics::key_figures(among).map(|metric| metric.to_string()).collect(),
            readings: metrics::of_model(&record.model).iter().map(reading).collect(),
        }
    }

    /// A metric with its unit, or why it has no value.
    pub fn text(&self, metric: &str) -> &str {
        self.readings.get(metric).map_or(Missing::NotApplicable.word(), |reading| &reading.text)
    }

    /// The value of a metric.
    pub fn value(&self, metric: &str) -> Option<f64> {
        self.readings.get(metric)?.value
    }
}

/// The key figures and digests of runs, each against the first. The runs may be of several analyses.
pub fn rows(runs: &[&Run]) -> Vec<Row> {
    let mut names: Vec<&str> = Vec::new();
    for name in rollups_first(runs).flat_map(|run| &run.key_figures) {
        names.extend(Some(name.as_str()).filter(|name| !names.contains(name)));
    }
    let digests = words("digest", runs.iter().map(|run| run.digest.chars().take(12).collect()));
    names.into_iter().filter_map(|name| metric_row(name, runs)).chain([digests]).collect()
}

/// One metric of runs, each against the first; `None` if none of them has it.
pub fn metric_row(metric: &str, runs: &[&Run]) -> Option<Row> {
    let Reading { label, unit, .. } = rollups_first(runs).find_map(|run| run.readings.get(metric))?;
    let base = runs.first()?.value(metric);
    let cell = |(at, run): (usize, &&Run)| {
        let value = run.value(metric);
        let change =
            base.zip(value).filter(|_| at > 0).and_then(|(base, value)| relative_change(base, value));
        Cell { text: run.text(metric).to_owned(), value, change }
    };
    Some(Row { name: label.clone(), unit: unit.clone(), cells: runs.iter().enumerate().map(cell).collect() })
}

/// Runs with rollups list their figures first, and mark those of the L1.
fn rollups_first<'a>(runs: &[&'a Run]) -> impl Iterator<Item = &'a Run> {
    runs.iter().filter(|run| run.has_rollups).chain(runs).copied()
}
