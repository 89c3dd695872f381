//! `find`: from a question to an answer, a folder and an exit code.

use crate::sample;
use std::path::Path;
use std::process::Output;

const SMALL: [&str; 12] = [
    "how-fast",
    "--set",
    "nodes.count=40",
    "--set",
    "run.blocks=2",
    "--set",
    "compare=[]",
    "--replications",
    "2",
    "--out",
    "found",
    "--quiet",
];

fn find(folder: &Path, question: &[&str]) -> Output {
    crate::command().arg("find").args(question).args(SMALL).current_dir(folder).output().unwrap()
}

#[test]
fn a_limit_is_told_and_kept_and_asking_again_runs_nothing() {
    let folder = tempfile::tempdir().unwrap();
    // The limits of slow machines are small blocks, which are cheap to find.
    let small =
        ["execution.speed=0.01x,0.02x", "--set", "workload=Fill(Storage)", "--set", "chain.gas_limit=5 Mgas"];
    let along = sample(&small[..], &["execution.speed=0.1x,0.2x"]);
    let question = [&["chain.gas_limit", "--until", "accepted_p95 <= 4 s", "--along"], along].concat();
    let told = |output: Output| {
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let first = told(find(folder.path(), &question));
    assert_eq!(first.matches("\n  base, execution.speed 0.").count(), 2, "{first}");
    assert!(first.contains("up to ") && first.contains("bottleneck: "), "{first}");
    assert!(first.contains("\nModel error: "), "{first}");
    assert!(first.starts_with("The highest chain.gas_limit with which the "), "{first}");
    let again = told(find(folder.path(), &question));
    assert!(again.contains("\n0 runs made"), "{again}");
    let page = first.lines().find_map(|line| line.strip_prefix("report ")).unwrap();
    let answer = folder.path().join(page);
    let answer = answer.parent().unwrap();
    for file in ["limits.csv", "limits.parquet", "question.json", "plots/limits.svg"] {
        assert!(answer.join(file).is_file(), "{file}");
    }
    let table = std::fs::read_to_string(answer.join("limits.csv")).unwrap();
    assert!(table.starts_with("arm,execution.speed,limit_gas,low_gas,high_gas,binds,ends,"), "{table}");
}

#[test]
fn what_has_no_limit_is_bad_input() {
    let folder = tempfile::tempdir().unwrap();
    for (question, told) in [
        (["chain.gas_limit=1 Mgas..2 Mgas", "--until", "accepted_p95 <= 11 s"], "holds with all of 5 values"),
        (["chain.gas_limit=2 Mgas..1 Mgas", "--until", "accepted_p95 <= 11 s"], "the range is empty"),
        (["chain.gas_limit", "--until", "accepted <= 11 s"], "there is no metric"),
    ] {
        let output = find(folder.path(), &question);
        let message = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{question:?}: {message}");
        assert!(message.contains(told), "{question:?}: {message}");
    }
}

#[test]
fn large_blocks_draw_a_warning_and_the_range_over_network_models_is_given_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let run = |arguments: &[&str]| {
        let mut command = crate::command();
        command.args([
            "run",
            "payload-in-parts",
            "--set",
            "compare=[]",
            "--set",
            "nodes.count=40",
            "--set",
            "run.blocks=1",
        ]);
        let output = command
            .args(["--no-probes", "--replications", "1", "--quiet"])
            .args(arguments)
            .current_dir(folder.path())
            .output()
            .unwrap();
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let warning = "larger than 250 kB";
    let [(_, small), (_, large)] = [run(&["--set", "consensus.payload=200 kB"]), run(&[])];
    assert!(
        small.contains("digest") && !small.contains(warning) && large.contains(warning),
        "{small}{large}"
    );
    let (code, text) = run(&["--network-models"]);
    assert!(
        code == Some(0) && text.contains("Over 8 network models, arrived_p95_ms of `base` ranges from"),
        "{text}"
    );
    let (code, text) = run(&["--network-models", "--set", "network.connections.transport=None"]);
    assert!(
        code == Some(0) && text.contains("Over 4 network models") && text.contains("ideal hosts"),
        "{text}"
    );
}

#[test]
fn a_limit_has_a_range_over_network_models() {
    let folder = tempfile::tempdir().unwrap();
    let small = [
        "chain.gas_limit=1 Mgas..60 Mgas",
        "--until",
        "accepted_p95 <= 1 s",
        "--precision",
        "20 %",
        "--set",
        "workload=Fill(Calldata)",
        "--set",
        "chain.gas_limit=10 Mgas",
    ];
    let question = sample(&small[..], &["chain.gas_limit", "--until", "accepted_p95 <= 2 s"]);
    let output = find(folder.path(), &[question, &["--no-gains", "--network-models"]].concat());
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("Over 8 network models, the limit ranges from"), "{text}");
    assert!(text.contains("By model, the scenario's own: ") && text.contains("; quic-go: "), "{text}");

    // A limit has a range only on request.
    let has_range = |until: &str, more: &[&str]| {
        let question = [&["chain.gas_limit", "--until", until], &small[3..], &["--no-gains"], more].concat();
        let text = String::from_utf8(find(folder.path(), &question).stdout).unwrap();
        assert!(text.contains("report "), "{text}");
        text.contains("network models, the limit")
    };
    assert!(!has_range("accepted_p95 <= 2 s", &[]));
    assert!(!has_range("accepted_p95 <= 2 s", &["--network-models", "--no-network-models"]));
}
