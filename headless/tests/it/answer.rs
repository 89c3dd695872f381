//! What an answer consists of: little by default, and always the model error.

use crate::workspace::{REPLAY, REPLAY_SWEEP, SMALL, TIMES, Workspace};
use serde_json::{Value, json};
use sim_report::metrics::{GAS_PER_SECOND, VERIFIED_P95_MS};
use sim_report::model_error;

fn summary(workspace: &Workspace, folder: &str) -> Value {
    serde_json::from_slice(&workspace.read(&format!("{folder}/summary.json"))).unwrap()
}

/// Asserts that the terminal, `summary.json` and the report state the error of the default metric.
fn assert_has_model_error(workspace: &Workspace, printed: &str, folder: &str) {
    let line = model_error::line([VERIFIED_P95_MS]);
    assert!(printed.lines().any(|printed| printed == line), "{printed}");
    assert_eq!(summary(workspace, folder)["shown"]["model_error"], line);
    let page = String::from_utf8(workspace.read(&format!("{folder}/report.html"))).unwrap();
    assert!(page.contains("Model error: "), "{folder}");
}

#[test]
fn a_run_prints_its_metric_and_leaves_the_rest_to_the_details() {
    let workspace = Workspace::with(&[("a.ron", SMALL)]);
    let run = |more: &str| workspace.call(&format!("run a.ron --replications 1 --no-probes {more}"));
    let (short, long) = (run("--out short"), run("--out long --details"));
    assert_has_model_error(&workspace, &short, "short");
    assert_has_model_error(&workspace, &long, "long");
    for start in ["Bottleneck: ", "digest ", "report "] {
        assert!(short.lines().any(|line| line.starts_with(start)), "{short}");
    }
    let stored = summary(&workspace, "short");
    assert_eq!(stored["model_error"], json!(model_error::of(VERIFIED_P95_MS)));
    let texts = |list: &Value| -> Vec<String> {
        list.as_array().unwrap().iter().map(|text| text.as_str().unwrap().to_owned()).collect()
    };
    // The companions of the metric, the findings, and the warning that four blocks are few.
    let rest = [
        texts(&stored["table"]["metrics"]).split_off(1),
        texts(&stored["answer"]["base"]),
        texts(&stored["arms"][0]["warnings"]),
    ];
    assert!(rest.iter().all(|part| !part.is_empty()), "{rest:?}");
    for text in rest.concat() {
        assert!(!short.contains(&text) && long.contains(&text), "{text}\n{short}\n{long}");
    }
}

#[test]
fn a_metric_without_predictions_is_not_validated() {
    let workspace = Workspace::with(&[("a.ron", SMALL)]);
    let printed =
        workspace.call("run a.ron --replications 1 --no-probes --set answer=gas_per_second --out out");
    assert!(
        printed.contains(&model_error::line([GAS_PER_SECOND])) && printed.contains("not validated"),
        "{printed}"
    );
    assert_eq!(summary(&workspace, "out")["model_error"], json!([]));
}

#[test]
fn a_comparison_and_a_sweep_state_the_model_error() {
    let workspace =
        Workspace::with(&[("replay.ron", REPLAY), ("sweep.ron", REPLAY_SWEEP), ("times.csv", TIMES)]);
    workspace.write("far.ron", REPLAY.replace("network: (", "network: (latency_scale: 2, "));
    let compared = workspace.call("compare replay.ron far.ron --replications 2 --out compared");
    assert_has_model_error(&workspace, &compared, "compared");
    assert!(compared.contains("verified_p95_ms") && !compared.contains("arrived_p95_ms"), "{compared}");
    workspace.call("sweep run sweep.ron --out swept");
    assert_has_model_error(&workspace, &workspace.call("sweep report sweep.ron --out swept"), "swept");
}
