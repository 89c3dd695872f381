//! A run that is interrupted or killed.

use serde_json::Value;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};

/// A run that would take hours.
const LONG: &str = r#"(version: 1, run: (blocks: 90000, warm_up: 2, replications: 1), nodes: (count: 12), network: (topology: FullMesh),
    workload: Users(rate: "5 tx/s", accounts: 500, mix: { "transfer": 1 }), compare: [("fast", { "execution.speed": 2 })])"#;

fn command(folder: &Path) -> Command {
    let mut command = crate::command();
    command.args(["run", "long.ron", "--out", "out", "--overwrite", "--no-probes"]).current_dir(folder);
    command
}

/// Sends a signal once the run has been streaming for a while. Returns the exit code and the messages.
fn signalled(folder: &Path, signal: &str) -> (Option<i32>, String) {
    let mut command = command(folder);
    command.env("LIGHTCONE_PROGRESS", "json").stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program starts");
    let mut messages = BufReader::new(child.stderr.take().expect("a pipe"));
    let simulated_s = |line: &str| line.split_once(" of ")?.0.rsplit(' ').next()?.parse::<u32>().ok();
    let mut lines = messages.by_ref().lines().map_while(Result::ok);
    assert!(lines.any(|line| simulated_s(&line).is_some_and(|seconds| seconds > 2_400)));
    assert!(Command::new("kill").args([signal, &child.id().to_string()]).status().expect("kill").success());
    let mut rest = String::new();
    messages.read_to_string(&mut rest).expect("text");
    (child.wait().expect("it ends").code(), rest)
}

fn names(folder: &Path) -> Vec<String> {
    let entries = folder.read_dir().expect("a folder").map_while(Result::ok);
    let mut names: Vec<String> = entries.map(|entry| entry.file_name().display().to_string()).collect();
    names.sort();
    names
}

#[test]
fn a_kill_leaves_nothing_and_ctrl_c_a_partial_result_beside_the_earlier_one() {
    let home = tempfile::tempdir().expect("a folder");
    let folder = home.path();
    std::fs::write(folder.join("long.ron"), LONG).expect("a file");
    assert!(command(folder).args(["--set", "run.blocks=2"]).output().expect("it runs").status.success());
    let read = |file: &str| std::fs::read_to_string(folder.join(file)).expect(file);
    let earlier = read("out/manifest.json");
    assert!(!earlier.contains("\"partial\""));

    assert_eq!(signalled(folder, "-KILL").0, None);
    assert_eq!(names(folder), ["long.ron", "out"]);

    let (code, messages) = signalled(folder, "-INT");
    assert_eq!(code, Some(130), "{messages}");
    assert_eq!(names(folder), ["long.ron", "out", "out-partial"]);
    assert_eq!(read("out/manifest.json"), earlier);
    let summary: Value = serde_json::from_str(&read("out-partial/summary.json")).expect("JSON");
    let partial = summary["partial"].as_str().expect("it is marked");
    assert!(partial.contains("of its 90000 slots are measured; the arm `fast` is missing"), "{partial}");
    assert!(messages.contains(partial) && read("out-partial/manifest.json").contains(partial));
    assert!(read("out-partial/report.html").contains("This result is partial"));
    assert!(!read("out-partial/report.html").contains("90,000 blocks, seed"));
    let warnings = summary["arms"][0]["warnings"].to_string();
    assert!(
        warnings.contains("Metrics cover all nodes") && !warnings.contains("had not finished"),
        "{warnings}"
    );
    let mut diff = crate::command();
    let diff = diff.args(["diff", "out-partial", "long.ron"]).current_dir(folder).output().expect("it runs");
    assert!(diff.status.code() == Some(2) && String::from_utf8_lossy(&diff.stderr).contains(partial));
    // Rates are those of the measured time, and the transactions include those that were streamed.
    let base = &summary["arms"][0];
    let rate = base["transactions_per_second"].as_f64().expect("a rate");
    assert!((4.7..5.3).contains(&rate), "{rate}");
    let blocks = base["blocks_measured"].as_f64().expect("blocks");
    let sent = base["user_included"]["samples"].as_f64().expect("samples");
    assert!(blocks > 190.0 && (sent / blocks / 12.0 / rate - 1.0).abs() < 0.03, "{sent} in {blocks}");
}
