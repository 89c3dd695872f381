//! The format of run files.
//!
//! The first line holds the format and a checksum, and the rest is RON. Metrics are stored by name.

use super::store::{RunFile, RunOutcome, sealed, unsealed};
use crate::migrate;
use serde::{Deserialize, Serialize};
use sim_model::kernel::encode;
use sim_model::model::metrics::MetricDefinition;
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::{Missing, NamedValues};
use std::collections::BTreeMap;

pub(super) const FORMAT: &str = "lightcone-run/3";

/// The contents of a run file.
#[derive(Clone)]
pub(crate) struct StoredRun {
    pub(crate) run: RunFile,
    /// The name by which another engine finds the run; see [`Sweep::asked`](crate::sweep::load::Sweep::asked).
    pub(super) asked: Option<String>,
    /// Evenly spaced quantiles of the time until verified, ms.
    pub(crate) verified_ms: Vec<f64>,
}

/// What follows the first line.
#[derive(Serialize, Deserialize)]
struct Body {
    key: String,
    engine: String,
    seed: u64,
    pinned: bool,
    outcome: StoredOutcome,
    wall_seconds: f64,
    asked: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    missing: BTreeMap<String, Missing>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    verified_ms: Vec<f64>,
    /// The metrics that the scenario defines, each with its sample size. Their values are among the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    defined: Vec<(MetricDefinition, f64)>,
    /// How fast the waits behind the unbounded metrics grow.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    growth: BTreeMap<String, f64>,
    /// What the slow blocks say about the uncertainty of the tails.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    tail_excess_ms: BTreeMap<String, f64>,
    /// The bottleneck of a run that is congested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    congestion: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    only_demand_drifts: bool,
}

#[derive(Serialize, Deserialize)]
enum StoredOutcome {
    Done { digest: String, metrics: BTreeMap<String, Option<f64>>, warnings: Vec<RunWarning> },
    Failed { error: String },
}

/// The bytes of a run's file.
pub(super) fn encode(stored: &StoredRun) -> Result<Vec<u8>, ron::Error> {
    let StoredRun { run, asked, verified_ms } = stored;
    let RunFile { key, engine, seed, pinned, outcome, wall_seconds } = run.clone();
    let (
        outcome,
        NamedValues { missing, defined, growth, tail_excess_ms, congestion, only_demand_drifts, .. },
    ) = match outcome {
        RunOutcome::Done { digest, metrics, warnings } => {
            let mut named = NamedValues::from(metrics);
            (StoredOutcome::Done { digest, metrics: std::mem::take(&mut named.numbers), warnings }, named)
        }
        RunOutcome::Failed { error } => (StoredOutcome::Failed { error }, NamedValues::default()),
    };
    let body = Body {
        key,
        engine,
        seed,
        pinned,
        outcome,
        wall_seconds,
        asked: asked.clone(),
        missing,
        verified_ms: verified_ms.clone(),
        defined,
        growth,
        tail_excess_ms,
        congestion,
        only_demand_drifts,
    };
    Ok(sealed(FORMAT, encode::ron(&body)?.as_bytes()))
}

/// Reads a run file; `None` if it is damaged or of an unknown format. A metric that the file lacks has no value.
pub(super) fn decode(bytes: &[u8]) -> Option<StoredRun> {
    let format = format_of(bytes)?;
    let body = str::from_utf8(unsealed(format, bytes)?).ok()?;
    let body = if format == FORMAT { body.to_owned() } else { migrate::run(format, body)? };
    let Body {
        key,
        engine,
        seed,
        pinned,
        outcome,
        wall_seconds,
        asked,
        missing,
        verified_ms,
        defined,
        growth,
        tail_excess_ms,
        congestion,
        only_demand_drifts,
    } = ron::from_str(&body).ok()?;
    let outcome = match outcome {
        StoredOutcome::Done { digest, metrics: numbers, warnings } => {
            let metrics = NamedValues {
                numbers,
                missing,
                defined,
                growth,
                tail_excess_ms,
                congestion,
                only_demand_drifts,
            }
            .into();
            RunOutcome::Done { digest, metrics, warnings }
        }
        StoredOutcome::Failed { error } => RunOutcome::Failed { error },
    };
    Some(StoredRun { run: RunFile { key, engine, seed, pinned, outcome, wall_seconds }, asked, verified_ms })
}

/// The format that a run file names.
pub(super) fn format_of(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes.split(|byte| *byte == b' ').next()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_report::metrics::{self, Value};
    use sim_report::warnings::RunWarningKind;

    fn run() -> RunFile {
        let metrics = r#"{"events":Some(7.0),"added_later":Some(1.0),"stale_share":Some(0.5)}"#;
        let outcome = format!(r#"Done(digest:"d",metrics:{metrics},warnings:[])"#);
        let body = format!(r#"(key:"k",engine:"e",seed:1,pinned:false,outcome:{outcome},wall_seconds:0.5)"#);
        decode(&sealed(FORMAT, body.as_bytes())).unwrap().run
    }

    #[test]
    fn metrics_are_read_in_any_order_and_among_unknown_ones() {
        let RunOutcome::Done { metrics: values, .. } = run().outcome else { panic!("a failed run") };
        let numbers =
            [metrics::STALE_SHARE, metrics::EMPTY_SHARE, metrics::EVENTS].map(|metric| values.number(metric));
        assert_eq!(numbers, [Some(0.5), None, Some(7.0)]);
    }

    #[test]
    fn a_file_is_read_back() {
        let mut done = run();
        let RunOutcome::Done { metrics: values, warnings, .. } = &mut done.outcome else {
            panic!("a failed run")
        };
        *values = values
            .clone()
            .with(metrics::FINAL_P95_MS, Value::Missing(Missing::Censored))
            .with_growth(metrics::VERIFIED_P95_MS, 0.25);
        warnings.push(RunWarning::new(RunWarningKind::Drift, "It ends like a kind: [reverts]"));
        let failed = RunFile { outcome: RunOutcome::Failed { error: "no graph".to_owned() }, ..done.clone() };
        for run in [done, failed] {
            let stored = StoredRun { run: run.clone(), asked: Some("a".to_owned()), verified_ms: Vec::new() };
            let read = decode(&encode(&stored).unwrap()).unwrap();
            assert_eq!((read.run, read.asked.as_deref()), (run, Some("a")));
        }
    }
}
