//! The folder of a study keeps its input files, so it can be moved, and later edits do not reach it.

use crate::workspace::{REPLAY, REPLAY_SWEEP, TIMES, Workspace};
use std::fs;
use std::path::Path;

fn replay() -> Workspace {
    Workspace::with(&[("replay.ron", REPLAY), ("replay-sweep.ron", REPLAY_SWEEP), ("times.csv", TIMES)])
}

/// Moves a folder to `moved` in another working directory, and deletes the first with all its files.
fn moved(workspace: Workspace, folder: &str) -> Workspace {
    let other = Workspace::with(&[]);
    fs::rename(workspace.path(folder), other.path("moved")).unwrap();
    other
}

/// Merges and reports the sweep in a folder, and returns its table of runs and its report.
fn results(workspace: &Workspace, folder: &str) -> [Vec<u8>; 2] {
    for verb in ["status", "merge", "report"] {
        workspace.call(&format!("sweep {verb} {folder}"));
    }
    ["runs.parquet", "report.html"].map(|name| workspace.read(&format!("{folder}/{name}")))
}

#[test]
fn a_moved_sweep_is_read_and_extended_without_its_original_files() {
    let workspace = replay();
    workspace.call("sweep run replay-sweep.ron --out sw");
    workspace.call("sweep run replay-sweep.ron --out longer --replications 3");
    let (stored, longer) = (results(&workspace, "sw"), results(&workspace, "longer"));
    let workspace = moved(workspace, "sw");
    // A file of the same name in the new working directory is another file.
    workspace.write("times.csv", "published_ms\n1\n2\n3\n4\n");
    assert!(results(&workspace, "moved") == stored);
    workspace.call("sweep run moved --replications 3");
    assert!(results(&workspace, "moved") == longer);
}

#[test]
fn files_of_axes_overrides_and_other_folders_are_kept() {
    let workspace = Workspace::with(&[
        ("study/replay.ron", REPLAY),
        ("study/times.csv", TIMES),
        ("times.csv", "published_ms\n10\n20\n30\n40\n"),
        ("mix.csv", "region,share\neu-central-1,1\nus-east-1,1\n"),
    ]);
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("../sim-core/data");
    let profile = fs::read(data.join("profiles/bases/revm43-memory-2026.ron")).unwrap();
    workspace.write("study/costs/mine.ron", profile);
    let sweep = format!(
        r#"(version: 2, scenario: "replay.ron", replications: Fixed(1), set: {{ "nodes.regions": {:?} }},
            axes: [(path: "chain.publication.slots", values: ["times.csv", "../times.csv"])])"#,
        workspace.path("mix.csv")
    );
    workspace.write("study/sweep.ron", sweep);
    workspace.call("sweep run study/sweep.ron --out sw --set execution.profile=costs/mine.ron");
    let stored = results(&workspace, "sw");
    let workspace = moved(workspace, "sw");
    fs::remove_dir_all(workspace.path("moved/runs")).unwrap();
    workspace.call("sweep run moved");
    assert!(results(&workspace, "moved") == stored);
}

#[test]
fn a_moved_sweep_of_recorded_blocks_finds_its_runs() {
    let workspace = replay();
    let blocks = Path::new(env!("CARGO_MANIFEST_DIR")).join("../parallel-evm/tests/blocks/20000003.json.gz");
    workspace.write("blocks/1.json.gz", fs::read(blocks).unwrap());
    workspace.write("replay.ron", REPLAY.replace("Empty", r#"Blocks("blocks/*.json.gz")"#));
    workspace.call("sweep run replay-sweep.ron --out sw --replications 1");
    let stored = results(&workspace, "sw");
    let workspace = moved(workspace, "sw");
    let runs = workspace.files("moved/runs");
    workspace.call("sweep run moved");
    assert!(workspace.files("moved/runs") == runs && results(&workspace, "moved") == stored);
}

#[test]
fn an_edited_table_does_not_reach_the_stored_sweep() {
    let workspace = replay();
    workspace.call("sweep run replay-sweep.ron --out sw");
    let stored = results(&workspace, "sw");
    workspace.write("times.csv", TIMES.replace("500", "550"));
    assert!(results(&workspace, "sw") == stored);
    let before = workspace.files("sw");
    for verb in ["run", "status", "merge", "report"] {
        assert!(workspace.refusal(&format!("sweep {verb} replay-sweep.ron --out sw")).contains("times.csv"));
    }
    assert!(workspace.files("sw") == before);
    // Other line ends give the same runs.
    workspace.write("times.csv", TIMES.replace('\n', "\r\n"));
    workspace.call("sweep run replay-sweep.ron --out sw");
    assert!(results(&workspace, "sw") == stored);
}

#[test]
fn a_sweep_whose_plans_do_not_resolve_is_read_but_not_extended() {
    for keeps_list in [true, false] {
        let workspace = replay();
        workspace.call("sweep run replay-sweep.ron --out sw");
        let stored = results(&workspace, "sw");
        let workspace = moved(workspace, "sw");
        if keeps_list {
            workspace.write("moved/inputs/times.csv", TIMES.replace("500", "550"));
        } else {
            // As earlier releases stored it.
            let mut manifest: serde_json::Value =
                serde_json::from_slice(&workspace.read("moved/sweep.json")).unwrap();
            manifest.as_object_mut().unwrap().remove("inputs");
            workspace.write("moved/sweep.json", manifest.to_string());
            let _ = fs::remove_dir_all(workspace.path("moved/inputs"));
        }
        assert!(results(&workspace, "moved") == stored);
        assert!(workspace.refusal("sweep run moved --replications 3").contains("times.csv"));
    }
}

#[test]
fn a_folder_that_was_merged_from_shards_holds_their_runs() {
    let workspace = replay();
    workspace.call("sweep run replay-sweep.ron --out one --shard 1/2");
    workspace.call("sweep run replay-sweep.ron --out two --shard 2/2");
    workspace.call("sweep merge replay-sweep.ron --out all --from one --from two");
    let table = workspace.read("all/runs.parquet");
    assert!(results(&moved(workspace, "all"), "moved")[0] == table);
}

#[test]
fn the_scenario_at_a_limit_runs_in_a_moved_folder() {
    let workspace = replay();
    workspace.call(
        "find network.latency_scale=0.5..8 replay.ron --until arrived_p95<=1100ms --precision 50% --replications 2 \
         --no-network-models --out out",
    );
    let answer = format!("out/answers/{}", workspace.names("out/answers")[0]);
    let digest = |workspace: &Workspace, folder: &str| {
        let output = workspace.call(&format!("run {folder}/scenarios/0.ron --no-probes"));
        output.lines().find(|line| line.starts_with("digest ")).unwrap().to_owned()
    };
    let before = digest(&workspace, &answer);
    assert_eq!(digest(&moved(workspace, &answer), "moved"), before);
}

#[test]
fn a_sensitivity_analysis_and_a_comparison_keep_their_scenarios_with_their_tables() {
    let workspace = replay();
    workspace.call("sensitivity replay.ron --replications 2 --out out/sensitivity");
    workspace.call("compare replay.ron replay.ron --replications 2 --out out/compare");
    let workspace = moved(workspace, "out");
    let scenarios: Vec<_> =
        workspace.files("moved").into_keys().filter(|name| name.ends_with("replay.ron")).collect();
    assert_eq!(scenarios.len(), 3);
    for scenario in scenarios {
        workspace.call(&format!("check moved/{scenario}"));
    }
}
