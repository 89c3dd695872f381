//! `plot` draws the numbers that a result has, whichever command made it.

use crate::workspace::{SMALL, Workspace};
use serde_json::Value;
use sim_core::plot::{Choice, ChoiceError, PlotError, plot};
use sim_report::tables::reader;
use std::fs;

const SWEEP: &str = r#"(version: 2, scenario: "small.ron", replications: Fixed(2), set: { "workload": Fill(Calldata), "chain.gas_limit": "2 Mgas" },
    axes: [(path: "execution.speed", values: [2, 0.5, 1]),
      (name: "vote", levels: [("after", {}), ("before", { "execution.pipeline": AfterVoting })]),
      (path: "network.latency_scale", values: [1, 2])])"#;

/// A column of the data that a call of `plot` writes.
fn drawn(workspace: &Workspace, arguments: &str, column: &str) -> Vec<String> {
    workspace.call(&format!("plot {arguments} --out figure.svg --overwrite"));
    let csv = String::from_utf8(workspace.read("figure.csv")).unwrap();
    let mut rows = csv.lines().map(|line| line.split(',').collect::<Vec<_>>());
    let at = rows.next().unwrap().iter().position(|name| *name == column).unwrap_or_else(|| panic!("{csv}"));
    rows.map(|row| row[at].to_owned()).collect()
}

/// The data have six decimals.
fn assert_near(drawn: &[String], expected: &[f64]) {
    let is_near = |(text, value): (&String, &f64)| (text.parse::<f64>().unwrap() - value).abs() < 1e-6;
    assert!(
        drawn.len() == expected.len() && drawn.iter().zip(expected).all(is_near),
        "{drawn:?} instead of {expected:?}"
    );
}

fn summary(workspace: &Workspace, folder: &str) -> Value {
    serde_json::from_slice(&workspace.read(&format!("{folder}/summary.json"))).unwrap()
}

#[test]
fn a_sweep_is_drawn_against_a_metric_with_a_line_for_each_level() {
    let workspace = Workspace::with(&[("small.ron", SMALL), ("sweep.ron", SWEEP)]);
    workspace.call("sweep run sweep.ron --out out");
    workspace.call("sweep merge out");
    let (before, folder) = (workspace.files("out"), workspace.path("out"));
    let means = |metric: &str, points: [usize; 6]| {
        let mut all = Vec::new();
        reader::read(&folder.join("points.parquet"), |rows| {
            let pairs = rows.texts("metric")?.iter().zip(rows.reals("mean")?);
            all.extend(
                pairs.filter(|(name, _)| name.as_deref() == Some(metric)).map(|(_, mean)| mean.unwrap()),
            );
            Ok(())
        })
        .unwrap();
        points.map(|point| all[point])
    };
    // The points with twice the latency: by level, and then by rising speed.
    let points = [5, 9, 1, 7, 11, 3];
    let chosen = "out --x mean_execution_ms --y final_p50 --lines vote --at network.latency_scale=2x";
    let times = means("final_p50_ms", points);
    assert_near(&drawn(&workspace, chosen, "mean_execution_ms"), &means("mean_execution_ms", points));
    assert_near(&drawn(&workspace, chosen, "final_p50_ms"), &times);
    let gains = [0, 1, 2].map(|speed| times[3 + speed] - times[speed]);
    assert!(gains[0] < 0.0, "{gains:?}");
    let column = "difference_of_final_p50_ms";
    assert_near(&drawn(&workspace, &format!("{chosen} --difference"), column), &gains);
    assert_near(
        &drawn(&workspace, &format!("{chosen} --difference vote=before"), column),
        &gains.map(|gain| -gain),
    );
    assert_eq!(drawn(&workspace, "out --x mean_execution_ms --lines vote", "vote").len(), 12);
    assert_eq!(workspace.files("out"), before);

    let text = |text: &str| Some(text.to_owned());
    let refusal = |choice: Choice| match plot(&folder, &choice) {
        Err(PlotError::Choice(error)) => error,
        other => panic!("{choice:?}: {:?}", other.map(|figure| figure.name)),
    };
    let at = |entry: &str| Choice { at: vec![entry.to_owned()], ..Choice::default() };
    let none = Choice::default;
    for unknown in [
        Choice { x: text("speed"), ..none() },
        Choice { y: text("vote"), ..none() },
        at("vote=never"),
        at("vote"),
    ] {
        assert!(matches!(refusal(unknown), ChoiceError::Unknown(_)));
    }
    assert!(matches!(
        refusal(Choice { x: text("vote"), lines: text("vote"), ..none() }),
        ChoiceError::Impossible(_)
    ));
    for empty in [
        Choice { y: text("soft_p95_ms"), ..none() },
        Choice { x: text("soft_p95_ms"), ..none() },
        Choice { difference: text("vote"), ..at("vote=after") },
    ] {
        assert!(matches!(refusal(empty), ChoiceError::NoValue(_)));
    }
}

#[test]
fn arms_are_drawn_against_a_key_with_all_their_seeds() {
    let workspace = Workspace::with(&[("small.ron", SMALL)]);
    let arms = "--vs network.latency_scale=2 --vs network.latency_scale=0.5 --vs execution.speed=4";
    workspace.call(&format!("run small.ron {arms} --replications 3 --no-probes --out out"));
    let table = summary(&workspace, "out")["table"].take();
    let stored = |field: &str, arms: &[usize]| -> Vec<f64> {
        arms.iter().map(|arm| table["arms"][arm]["estimates"][0][field].as_f64().unwrap()).collect()
    };
    let metric = table["metrics"][0].as_str().unwrap();
    assert_near(&drawn(&workspace, "out", metric), &stored("mean", &[0, 1, 2, 3]));
    assert_near(&drawn(&workspace, "out --x network.latency_scale", "high"), &stored("high", &[2, 0, 1]));
    let differences = drawn(&workspace, "out --difference", &format!("difference_of_{metric}"));
    assert_near(&differences[1..], &stored("difference", &[1, 2, 3]));
    let along =
        drawn(&workspace, "out --x network.latency_scale --difference", &format!("difference_of_{metric}"));
    assert_eq!(along, [2, 0, 1].map(|arm| differences[arm].clone()));
    assert_eq!(drawn(&workspace, "out --x received_bps --y arrived_p99_ms", "replications"), ["3"; 4]);

    // The folders of earlier releases lack this file.
    fs::remove_file(workspace.path("out/seeds.json")).unwrap();
    let first = summary(&workspace, "out")["arms"].take();
    assert_near(
        &drawn(&workspace, "out", metric),
        &[0, 1, 2, 3].map(|arm| first[arm]["metrics"][metric].as_f64().unwrap()),
    );
    assert!(String::from_utf8(workspace.read("figure.svg")).unwrap().contains("first seed only"));
}

#[test]
fn a_comparison_is_drawn_and_no_file_is_replaced_unasked() {
    let far = SMALL.replace("network: (", "network: (latency_scale: 2, ");
    let workspace = Workspace::with(&[("small.ron", SMALL), ("far.ron", &far), ("mine.csv", "mine")]);
    workspace.call("compare small.ron far.ron --replications 2 --out out");
    let stored = String::from_utf8(workspace.read("out/differences.csv")).unwrap();
    let row: Vec<&str> =
        stored.lines().find(|row| row.starts_with("arrived_p50_ms,")).unwrap().split(',').collect();
    assert_eq!(
        drawn(&workspace, "out --x network.latency_scale --y arrived_p50_ms", "arrived_p50_ms"),
        row[3..5]
    );
    assert_eq!(drawn(&workspace, "out --y arrived_p50_ms --difference", "low")[1], row[6]);

    for refused in [
        "out --out mine.svg",
        "out --out figure.svg",
        "out --out mine.csv --overwrite",
        "out/plots",
        "absent",
    ] {
        workspace.refusal(&format!("plot {refused}"));
    }
    (0..2).for_each(|_| _ = workspace.call("plot out --y events"));
    let new: Vec<String> = workspace
        .names(".")
        .into_iter()
        .filter(|name| name.contains("events") || name.contains("mine"))
        .collect();
    assert_eq!(
        new,
        ["lines-events-2.csv", "lines-events-2.svg", "lines-events.csv", "lines-events.svg", "mine.csv"]
    );
    assert_eq!(workspace.read("mine.csv"), b"mine");
}

#[test]
fn decimal_sizes_keep_a_decimal_unit() {
    let sweep = r#"(version: 2, scenario: "small.ron", replications: Fixed(1),
        axes: [(path: "consensus.payload", values: ["250 kB", "500 kB"])])"#;
    let small = r#"(version: 2, base: "broadcast", nodes: (count: 10), run: (blocks: 1, warm_up: 0))"#;
    let workspace = Workspace::with(&[("small.ron", small), ("sweep.ron", sweep)]);
    workspace.call("sweep run sweep.ron --out out");
    let svg = plot(&workspace.path("out"), &Choice::default()).unwrap().svg;
    assert!(svg.contains("kB") && !svg.contains("KiB"), "{svg}");
}
