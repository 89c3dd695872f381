//! No command removes or changes a byte that it did not write, or a result that it does not contain.

use crate::workspace::{REPLAY, REPLAY_SWEEP, SMALL, TIMES, Workspace};
use std::fs;

const PLAIN: &str = r#"(version: 1, answer: "arrived_p95_ms", run: (blocks: 2, warm_up: 1, replications: 3),
  nodes: (count: 30), chain: (gas_limit: "1 Mgas"), workload: Fill(Calldata))"#;
const SWEEP: &str = r#"(version: 2, scenario: "small.ron", axes: [(path: "network.latency_scale", values: [1, 2])],
  replications: Fixed(3))"#;
const RUN: &str = "run small.ron --no-probes --threads 1";
const FIND: &str = "find network.latency_scale=0.5..8 small.ron --until arrived_p95<=400ms --precision 50% --replications 2 --out out";

fn workspace() -> Workspace {
    Workspace::with(&[("small.ron", SMALL), ("plain.ron", PLAIN), ("sweep.ron", SWEEP)])
}

#[test]
fn files_added_to_a_run_stay_in_place_when_it_is_repeated() {
    for option in ["", "--keep", "--overwrite"] {
        let workspace = workspace();
        workspace.call(RUN);
        let names =
            ["notes.md", "plots/propagation.pdf", "plots/mine.svg", "plots/mine.csv", "plots/paper/a.png"];
        let added = names.map(|name| format!("results/small/{name}"));
        added.iter().for_each(|path| workspace.write(path, path));
        workspace.call(&format!("{RUN} {option}"));
        for path in &added {
            assert_eq!(fs::read_to_string(workspace.path(path)).ok().as_ref(), Some(path), "{option}");
        }
        assert_eq!(workspace.names("results"), ["small"], "{option}");
    }
}

#[test]
fn added_and_edited_files_survive_every_kind_of_rerun() {
    for option in ["", "--keep", "--overwrite", "--overwrite --seed 2"] {
        for name in ["plots/propagation.svg", "plots/deep/figure.pdf", "report.html", "manifest.json"] {
            let workspace = workspace();
            workspace.call(RUN);
            let edited = workspace.append(&format!("results/small/{name}"));
            workspace.call(&format!("{RUN} {option}"));
            assert!(workspace.holds(&edited), "{name} after `{option}`");
        }
    }
}

#[test]
fn a_richer_run_survives_a_poorer_one() {
    for richer in ["--replications 10 --no-probes", "--probes", "--network-models --no-probes"] {
        for (option, kept_in) in [("", "small-2"), ("--keep", "small")] {
            let workspace = workspace();
            workspace.call(&format!("run small.ron {richer}"));
            let before = workspace.files("results/small");
            let output = workspace.call(&format!("{RUN} {option}"));
            assert_eq!(workspace.names("results"), ["small", "small-2"], "{richer} {option}");
            assert!(workspace.files(&format!("results/{kept_in}")) == before, "{richer} {option}");
            assert!(output.contains("small-2"), "{output}");
        }
    }
}

#[test]
fn twenty_seeds_survive_one() {
    let workspace = workspace();
    workspace.call("run plain.ron --no-probes --replications 20");
    let before = workspace.files("results/plain");
    workspace.call("run plain.ron --no-probes --replications 1");
    assert!(workspace.files("results/plain-2") == before);
}

#[test]
fn the_same_result_takes_one_folder_whichever_command_gives_it() {
    let workspace = workspace();
    for command in
        [RUN, RUN, "run small.ron --no-probes --threads 2 --quiet", "run ./small.ron --no-probes --keep"]
    {
        workspace.call(command);
    }
    workspace.call(&format!("{RUN} --overwrite --seed 2"));
    assert_eq!(workspace.names("results"), ["small"]);
}

#[test]
fn a_folder_without_checksums_is_never_deleted() {
    for option in ["", "--overwrite"] {
        let workspace = workspace();
        workspace.call(RUN);
        workspace.remove_hidden("results/small");
        let before = workspace.files("results/small");
        workspace.call(&format!("{RUN} {option}"));
        assert!(workspace.files("results/small-2") == before, "{option}");
    }
}

/// The commands that write a sweep, a search, an optimum, a sensitivity analysis and a comparison into `out`.
fn studies() -> [Vec<String>; 5] {
    let sweep = ["run", "merge", "report"].map(|verb| format!("sweep {verb} sweep.ron --out out"));
    let single = |command: &str| vec![command.to_owned()];
    [
        sweep.into(),
        single(&format!("{FIND} --no-network-models")),
        single(
            "find network.latency_scale=1..2 small.ron --minimize arrived_p95 --precision 50% --replications 2 --out out",
        ),
        single("sensitivity small.ron --replications 2 --set workload=Empty --out out"),
        single("compare small.ron plain.ron --replications 2 --out out"),
    ]
}

#[test]
fn a_repeated_study_adds_no_file_and_keeps_every_edit() {
    for commands in studies() {
        let workspace = workspace();
        let repeat = || commands.iter().for_each(|command| drop(workspace.call(command)));
        let names = || workspace.files("out").into_keys().collect::<Vec<_>>();
        repeat();
        let written = names();
        repeat();
        assert_eq!(names(), written, "{commands:?}");
        let is_output = |name: &&String| !name.starts_with("executions/") && !name.ends_with(".checksums");
        let edits: Vec<_> = written
            .iter()
            .filter(is_output)
            .map(|name| (name, workspace.append(&format!("out/{name}"))))
            .collect();
        repeat();
        for (name, edited) in edits {
            assert!(workspace.holds(&edited), "{name} after {commands:?}");
        }
        let settled = names();
        repeat();
        assert_eq!(names(), settled, "{commands:?}");
    }
}

#[test]
fn the_tables_and_the_report_of_a_sweep_survive_fewer_runs_and_yield_to_more() {
    let workspace = workspace();
    let sweep = |replications: u32| {
        for verb in ["run", "merge", "report"] {
            workspace.call(&format!("sweep {verb} sweep.ron --out out --replications {replications}"));
        }
        ["out/runs.parquet", "out/points.parquet", "out/report.html"].map(|name| workspace.read(name))
    };
    sweep(2);
    let richer = sweep(4);
    assert!(!workspace.path("out/earlier").exists());
    assert!(sweep(1) != richer);
    assert!(richer.iter().all(|file| workspace.holds(file)));
    // The folder still stands for all of its runs.
    workspace.call("sweep merge out");
    assert!(workspace.read("out/runs.parquet") == richer[0]);
}

#[test]
fn a_quick_look_leaves_the_replications_of_an_unfinished_sweep() {
    let workspace = workspace();
    workspace.call("sweep run sweep.ron --out out --replications 6 --shard 1/2");
    let description = workspace.read("out/sweep.json");
    workspace.call("sweep run sweep.ron --out out --replications 1");
    assert!(workspace.read("out/sweep.json") == description);
}

#[test]
fn a_sweep_without_runs_writes_neither_tables_nor_a_report() {
    let workspace =
        Workspace::with(&[("replay.ron", REPLAY), ("sweep.ron", REPLAY_SWEEP), ("times.csv", TIMES)]);
    for verb in ["run", "merge", "report"] {
        workspace.call(&format!("sweep {verb} sweep.ron --out out"));
    }
    fs::remove_dir_all(workspace.path("out/runs")).unwrap();
    let before = workspace.files("out");
    workspace.refusal("sweep report out");
    workspace.refusal("sweep merge out --partial");
    assert!(workspace.files("out") == before);
}

#[test]
fn a_comparison_survives_one_with_fewer_pairs() {
    let workspace = workspace();
    workspace.call("compare small.ron plain.ron --out out --replications 4");
    let richer = ["out/differences.csv", "out/report.html"].map(|name| workspace.read(name));
    workspace.call("compare small.ron plain.ron --out out --replications 2");
    assert!(richer.iter().all(|file| workspace.holds(file)));
}

#[test]
fn a_limit_with_its_range_over_network_models_survives_one_without() {
    let workspace = workspace();
    workspace.call(&format!("{FIND} --network-models"));
    let richer = workspace.files("out/answers");
    workspace.call(&format!("{FIND} --no-network-models"));
    let now = workspace.files("out/answers");
    assert!(richer.iter().all(|(name, bytes)| now.get(name) == Some(bytes)));
}

#[test]
fn commands_that_write_one_file_refuse_an_existing_one() {
    let workspace = workspace();
    for command in ["new small.ron", "calibrate --out small.ron"] {
        workspace.refusal(command);
        assert_eq!(workspace.read("small.ron"), SMALL.as_bytes());
    }
}
