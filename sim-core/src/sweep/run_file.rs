//! The format of run files.
//!
//! `lightcone-run/2` stores metrics by name. `lightcone-run/1` stored them by position and is only read. A program that
//! knows only the first format rejects the first line of the second, so it cannot misread it.

use super::store::{Outcome, RunFile, sealed, unsealed};
use crate::kernel::encode;
use crate::observe::metrics::{Missing, NamedValues};
use crate::scenario::metrics::MetricDefinition;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const NAMED_FORMAT: &str = "lightcone-run/2";
const POSITIONAL_FORMAT: &str = "lightcone-run/1";

/// The metrics of the first and of the second release, in the order in which each wrote them. Only the number of
/// values tells their files apart. The second release inserted `empty_share` in the middle.
const POSITIONAL_ORDERS: [&str; 2] = [
    "verified_p50_ms verified_p95_ms arrived_p50_ms arrived_p95_ms final_p50_ms final_p95_ms \
     user_included_p50_ms user_included_p95_ms user_final_p50_ms user_final_p95_ms gas_per_second \
     tx_per_second gas_utilisation blocks_canonical stale_share missed_votes_share goodput_bps received_bps \
     duplicates_per_item mesh_degree uplink_utilisation execution_utilisation events bound_by_uplink_share \
     bound_by_downlink_share bound_by_latency_share bound_by_execution_share bound_by_protocol_share \
     mean_leader_wait_ms mean_build_ms mean_uplink_serialisation_ms mean_downlink_serialisation_ms \
     mean_uplink_queue_ms mean_downlink_queue_ms mean_propagation_ms mean_forward_check_ms \
     mean_protocol_wait_ms mean_cpu_wait_ms mean_execution_ms mean_vote_wait_ms mean_vote_aggregation_ms \
     mean_offline_ms",
    "verified_p50_ms verified_p95_ms arrived_p50_ms arrived_p95_ms final_p50_ms final_p95_ms \
     user_included_p50_ms user_included_p95_ms user_final_p50_ms user_final_p95_ms gas_per_second \
     tx_per_second gas_utilisation blocks_canonical stale_share empty_share missed_votes_share goodput_bps \
     received_bps duplicates_per_item mesh_degree uplink_utilisation execution_utilisation events \
     bound_by_uplink_share bound_by_downlink_share bound_by_latency_share bound_by_execution_share \
     bound_by_protocol_share mean_leader_wait_ms mean_build_ms mean_uplink_serialisation_ms \
     mean_downlink_serialisation_ms mean_uplink_queue_ms mean_downlink_queue_ms mean_propagation_ms \
     mean_forward_check_ms mean_protocol_wait_ms mean_cpu_wait_ms mean_execution_ms mean_vote_wait_ms \
     mean_vote_aggregation_ms mean_offline_ms mean_uplink_sharing_ms accepted_p50_ms accepted_p95_ms \
     certified_p50_ms times_physics arrived_p99_ms uncle_share",
];

type NamedMetrics = BTreeMap<String, Option<f64>>;

/// The contents of a run file.
pub(crate) struct StoredRun {
    pub(crate) run: RunFile,
    /// The name by which another engine finds the run; see [`Sweep::asked`](super::Sweep::asked). The first release
    /// did not store it.
    pub(super) asked: Option<String>,

    /// Evenly spaced quantiles of the time until verified, ms, if they were asked for.
    pub(crate) verified_ms: Vec<f64>,
}

/// What follows the first line. The formats differ in `M`, the metrics.
#[derive(Serialize, Deserialize)]
struct Body<M> {
    key: String,
    engine: String,
    seed: u64,
    pinned: bool,
    outcome: StoredOutcome<M>,
    wall_seconds: f64,
    #[serde(default)]
    asked: Option<String>,
    #[serde(default)]
    missing: BTreeMap<String, Missing>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    verified_ms: Vec<f64>,
    /// The metrics that the scenario defines, each with its sample size. Their values are among the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    defined: Vec<(MetricDefinition, f64)>,
}

#[derive(Serialize, Deserialize)]
enum StoredOutcome<M> {
    Done { digest: String, metrics: M, warnings: Vec<String> },
    Failed { error: String },
}

/// The bytes of a run's file.
pub(super) fn encode(stored: &StoredRun) -> Result<Vec<u8>, ron::Error> {
    let StoredRun { run, asked, verified_ms } = stored;
    let RunFile { key, engine, seed, pinned, outcome, wall_seconds } = run.clone();
    let (outcome, missing, defined) = match outcome {
        Outcome::Done { digest, metrics, warnings } => {
            let NamedValues { numbers, missing, defined } = metrics.into();
            (StoredOutcome::Done { digest, metrics: numbers, warnings }, missing, defined)
        }
        Outcome::Failed { error } => (StoredOutcome::Failed { error }, BTreeMap::new(), Vec::new()),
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
    };
    Ok(sealed(NAMED_FORMAT, encode::ron(&body)?.as_bytes()))
}

/// Reads a run file; `None` if it is damaged or of an unknown format. A metric that the file lacks has no value.
pub(super) fn decode(bytes: &[u8]) -> Option<StoredRun> {
    match unsealed(NAMED_FORMAT, bytes) {
        Some(body) => decode_body(body, Some),
        None => decode_body(unsealed(POSITIONAL_FORMAT, bytes)?, name_by_position),
    }
}

fn decode_body<M: DeserializeOwned>(body: &[u8], name: fn(M) -> Option<NamedMetrics>) -> Option<StoredRun> {
    let Body { key, engine, seed, pinned, outcome, wall_seconds, asked, missing, verified_ms, defined } =
        ron::de::from_bytes(body).ok()?;
    let outcome = match outcome {
        StoredOutcome::Done { digest, metrics: stored, warnings } => {
            let metrics = NamedValues { numbers: name(stored)?, missing, defined }.into();
            Outcome::Done { digest, metrics, warnings }
        }
        StoredOutcome::Failed { error } => Outcome::Failed { error },
    };
    Some(StoredRun { run: RunFile { key, engine, seed, pinned, outcome, wall_seconds }, asked, verified_ms })
}

/// `None` if no release wrote this many values, because their names could only be guessed.
fn name_by_position(values: Vec<Option<f64>>) -> Option<NamedMetrics> {
    let order = POSITIONAL_ORDERS.iter().find(|order| order.split(' ').count() == values.len())?;
    Some(order.split(' ').map(str::to_owned).zip(values).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::metrics::{self, Value};

    fn file(format: &str, metrics: &str) -> Vec<u8> {
        let outcome = format!(r#"Done(digest:"d",metrics:{metrics},warnings:[])"#);
        let body = format!(r#"(key:"k",engine:"e",seed:1,pinned:false,outcome:{outcome},wall_seconds:0.5)"#);
        sealed(format, body.as_bytes())
    }

    /// A file in which each value equals its position.
    fn positional(count: u32) -> Vec<u8> {
        file(POSITIONAL_FORMAT, &format!("{:?}", (0..count).map(|n| Some(f64::from(n))).collect::<Vec<_>>()))
    }

    fn values(file: &[u8]) -> [Option<f64>; 4] {
        let Outcome::Done { metrics, .. } = decode(file).unwrap().run.outcome else { panic!("a failed run") };
        ["stale_share", "empty_share", "events", "uncle_share"]
            .map(|name| metrics.number(metrics::find(name).unwrap()))
    }

    #[test]
    fn positions_get_the_names_of_the_release_that_wrote_them() {
        assert_eq!(values(&positional(42)), [Some(14.0), None, Some(22.0), None]);
        assert_eq!(values(&positional(50)), [14.0, 15.0, 23.0, 49.0].map(Some));
        assert!(decode(&positional(46)).is_none());
    }

    #[test]
    fn every_released_metric_still_exists() {
        for name in POSITIONAL_ORDERS.iter().flat_map(|order| order.split(' ')) {
            assert!(metrics::find(name).is_some(), "{name}");
        }
    }

    #[test]
    fn named_metrics_are_read_in_any_order_and_among_unknown_ones() {
        let file =
            file(NAMED_FORMAT, r#"{"events":Some(7.0),"added_later":Some(1.0),"stale_share":Some(0.5)}"#);
        assert_eq!(values(&file), [Some(0.5), None, Some(7.0), None]);
    }

    #[test]
    fn a_new_file_is_read_back_and_is_rejected_by_earlier_releases() {
        let mut done = decode(&positional(50)).unwrap().run;
        let Outcome::Done { metrics: values, .. } = &mut done.outcome else { panic!("a failed run") };
        *values = values.clone().with(metrics::FINAL_P95_MS, Value::Missing(Missing::Censored));
        let failed = RunFile { outcome: Outcome::Failed { error: "no graph".to_owned() }, ..done.clone() };
        for run in [done, failed] {
            let bytes =
                encode(&StoredRun { run: run.clone(), asked: Some("a".to_owned()), verified_ms: Vec::new() })
                    .unwrap();
            let read = decode(&bytes).unwrap();
            assert_eq!((read.run, read.asked.as_deref()), (run, Some("a")));
            assert!(unsealed(POSITIONAL_FORMAT, &bytes).is_none());
        }
    }
}
