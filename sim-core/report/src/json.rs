//! `summary.json` (numbers) and `manifest.json` (what was run, on what, at what cost in wall time).
//!
//! Everything but the manifest's `host` and `wall_seconds` depends on the records alone.

use super::analysis::Analysis;
use super::model_error::{self, ModelError};
use super::report::warnings;
use crate::report::ReportMeta;
use serde::Serialize;
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::net::message::MessageKind;
use sim_model::records::record::{Measurement, MeshRecord, RunRecord, TopologyStats};
use sim_model::records::verdict;
use sim_model::records::warnings::RunWarning;
use sim_model::workload::application::record::ApplicationRecord;
use std::collections::BTreeMap;

/// Marks a folder as ours; stored in `manifest.json` under `format`.
pub const FORMAT: &str = "lightcone-result/2";

#[derive(Serialize)]
struct Summary<'a> {
    format: &'static str,
    scenario: &'a str,
    question: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    partial: Option<&'a str>,
    percentile_rule: &'static str,
    verdict_definition: &'static str,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    scenario_warnings: &'a [String],
    first_seed_only: [&'static str; 5],
    shown: Shown,
    model_error: Vec<ModelError>,
    #[serde(flatten)]
    analysis: &'a Analysis,
}

/// What the report begins with, for programs that show it again.
#[derive(Serialize)]
struct Shown {
    sentence: String,
    model_error: String,
    /// Row by row, the headings first.
    table: Vec<Vec<String>>,
    warnings: Vec<String>,
    /// The names of its figures in `plots`.
    figures: Vec<&'static str>,
}

#[derive(Serialize)]
struct Manifest<'a> {
    format: &'static str,
    scenario: &'a str,
    question: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    partial: Option<&'a str>,
    version: &'a str,
    command: &'a str,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    warnings: &'a [String],
    /// The baseline's digest.
    digest: &'a str,
    arms: Vec<ManifestArm<'a>>,
    host: BTreeMap<&'a str, &'a str>,
}

#[derive(Serialize)]
struct ManifestArm<'a> {
    name: &'a str,
    seed: u64,
    digest: &'a str,
    events: u64,
    end_ns: u64,
    measurements: &'a [Measurement],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    applications: &'a [ApplicationRecord],
    cost_profiles: Vec<&'a str>,
    topology: &'a TopologyStats,
    #[serde(skip_serializing_if = "Option::is_none")]
    mesh: Option<MeshRecord>,
    lost_bytes: [u64; MessageKind::COUNT],
    observed_every: u32,
    /// The run's own warnings; those about its numbers are in `summary.json`.
    #[serde(flatten, serialize_with = "RunWarning::serialize_lists")]
    warnings: &'a [RunWarning],
    #[serde(skip_serializing_if = "Option::is_none")]
    wall_seconds: Option<f64>,
    model: &'a Model,
}

/// `summary.json`: the answer, the numbers of every arm, differences with the baseline.
///
/// # Errors
/// When a value cannot be represented in JSON.
pub fn summary(analysis: &Analysis, meta: &ReportMeta) -> serde_json::Result<String> {
    marked_summary(analysis, meta, None, Vec::new())
}

/// Like [`summary`], with what is missing from a `partial` result, and which `figures` the report shows.
pub fn marked_summary(
    analysis: &Analysis,
    meta: &ReportMeta,
    partial: Option<&str>,
    figures: Vec<&'static str>,
) -> serde_json::Result<String> {
    let ([of_runs, _], mut table) = (warnings::with_remarks(analysis), analysis.table.cells());
    table[0] = analysis.table.headings();
    let warnings =
        partial.map(str::to_owned).into_iter().chain(meta.warnings.iter().cloned()).chain(of_runs).collect();
    let metric = analysis.table.main_metric();
    pretty(&Summary {
        first_seed_only: ["answer", "arms", "comparisons", "findings", "limits"],
        shown: Shown {
            sentence: analysis.sentence(&meta.question),
            model_error: model_error::line(metric),
            table,
            warnings,
            figures,
        },
        model_error: metric.map(model_error::of).unwrap_or_default(),
        format: FORMAT,
        scenario: &meta.scenario_name,
        question: &meta.question,
        partial,
        percentile_rule: "nearest rank; what never happened ranks last",
        verdict_definition: verdict::DEFINITION,
        scenario_warnings: &meta.warnings,
        analysis,
    })
}

/// `manifest.json`: resolved models, seeds, digests, version, command, host facts and wall time.
///
/// # Errors
/// When a value cannot be represented in JSON.
pub fn manifest(records: &[RunRecord], meta: &ReportMeta) -> serde_json::Result<String> {
    marked_manifest(records, meta, None)
}

/// Like [`manifest`], with what is missing from a `partial` result.
pub fn marked_manifest(
    records: &[RunRecord],
    meta: &ReportMeta,
    partial: Option<&str>,
) -> serde_json::Result<String> {
    let arms = records.iter().enumerate().map(|(n, record)| ManifestArm {
        name: &record.model.name,
        seed: record.model.seed,
        digest: &record.digest,
        events: record.events,
        end_ns: record.end_ns,
        measurements: &record.measurements,
        applications: &record.applications,
        cost_profiles: record.model.chains.iter().map(|c| c.execution.profile.name.as_str()).collect(),
        topology: &record.topology,
        mesh: record.mesh,
        lost_bytes: record.lost_bytes,
        observed_every: record.observed_every,
        warnings: &record.warnings,
        wall_seconds: meta.wall_seconds.get(n).copied().filter(|s| s.is_finite()),
        model: &record.model,
    });
    pretty(&Manifest {
        format: FORMAT,
        scenario: &meta.scenario_name,
        question: &meta.question,
        partial,
        version: &meta.version,
        command: &meta.command_line,
        warnings: &meta.warnings,
        digest: records.first().map_or("", |r| &r.digest),
        arms: arms.collect(),
        host: meta.host.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect(),
    })
}

fn pretty(value: &impl Serialize) -> serde_json::Result<String> {
    let mut text = encode::pretty_json(value)?;
    text.push('\n');
    Ok(text)
}
