//! The warnings of a run have a kind, and reach every answer that rests on the run.

use sim_core::compare::replications::{PairProgress, replicate};
use sim_core::compare::{self, Side};
use sim_core::sweep::find::figures::answer_in_words;
use sim_core::sweep::{self, RunOptions, Store, Sweep, SweepChanges, SweepProgress, find, sensitivity};
use sim_core::{
    Changes, ReportMeta, Scenario, Simulation, WriteOptions, analyse, read_results, write_results,
};
use sim_report::metrics::FINAL_P95_MS;
use sim_report::warnings::RunWarningKind;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use tempfile::TempDir;

/// Calls that run out of the gas that was estimated for them.
const REVERTING: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 1),
    nodes: (count: 12, hardware: "datacenter", stake: Equal), network: (topology: FullMesh, connections: (transport: Tcp, tcp: 0.5)),
    chain: (slot: "2 s", attest_by: "1 s", gas_limit: "1 Mgas", base_fee: "1 wei"),
    workload: Users(rate: "4 tx/s", accounts: 20, application: (
        contracts: [(name: "c", artifact: "counter.json")], calls: [(to: "c", call: "f")])))"#;

/// A contract whose first call succeeds, and whose later ones run out of gas on a terabyte of memory.
const COUNTER: &str = r#"{"bytecode": "0x600c8060093d393df35f5460281b515060015f5500",
    "abi": [{"type": "function", "name": "f", "inputs": [], "outputs": [], "stateMutability": "nonpayable"}]}"#;

fn options() -> RunOptions<'static> {
    RunOptions::new(NonZeroUsize::MIN, &|| 0.0)
}

fn scenario() -> (TempDir, PathBuf) {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("reverting.ron");
    fs::write(folder.path().join("counter.json"), COUNTER).expect("written");
    fs::write(&file, REVERTING).expect("written");
    (folder, file)
}

/// The report and the list beside it both have the warning, and the list has it first.
fn assert_warns_of_reverts(report: &Path) {
    assert!(fs::read_to_string(report).expect("a report").contains("ran out of gas"), "{}", report.display());
    let list = fs::read_to_string(report.with_file_name(sweep::warnings::FILE)).expect("a list");
    let list: serde_json::Value = serde_json::from_str(&list).expect("JSON");
    assert_eq!(list[0]["kind"], "reverts", "{list}");
}

#[test]
fn a_stored_result_has_the_kinds_of_the_fresh_one() {
    let (folder, file) = scenario();
    let mut simulation = Simulation::of(Scenario::load(&file).expect("a scenario").base).expect("a model");
    simulation.run().expect("it runs");
    let (records, out) = ([simulation.finish()], folder.path().join("out"));
    let analysis = analyse(&records);
    write_results(&out, &records, &analysis, &ReportMeta::default(), &WriteOptions::default())
        .expect("written");
    let fresh = analysis.arms[0].warnings.clone();
    let kinds: Vec<_> = fresh.iter().map(|warning| warning.kind).collect();
    assert!(
        kinds.contains(&RunWarningKind::Reverts) && kinds.contains(&RunWarningKind::SmallSample),
        "{fresh:?}"
    );
    assert!(!kinds.contains(&RunWarningKind::Other), "{fresh:?}");
    assert_eq!(analyse(&read_results(&out).expect("read").records).arms[0].warnings.clone(), fresh);
}

fn limit(file: &Path, field: &str, out: &Path) -> (String, Vec<RunWarningKind>) {
    let asked = find::Asked {
        field: field.to_owned(),
        until: vec!["user_included_p95 <= 4 s".to_owned()],
        replications: Some(2),
        precision_ppm: 500_000,
        ..find::Asked::default()
    };
    let (question, store) =
        (find::Question::read(file, &asked).expect("a question"), find::page::open(out).expect("a folder"));
    let answers =
        find::answer_with(&question, &store, &options(), &find::Progress::default()).expect("an answer");
    assert_warns_of_reverts(
        &find::page::write(&store, &question, &asked, &answers, "", false).expect("a report"),
    );
    (
        answer_in_words(&question, &answers[0]),
        answers[0].notes.iter().filter_map(find::Note::warning).map(|warning| warning.kind).collect(),
    )
}

#[test]
fn a_limit_that_reverting_calls_reached_says_so_first() {
    let (folder, file) = scenario();
    let (words, kinds) = limit(&file, "workload.rate=4.5 tx/s..40 tx/s", &folder.path().join("out"));
    assert!(words.starts_with("calls revert") && words.contains("up to"), "{words}");
    // `network.connections.tcp` has no effect in this scenario.
    assert!(kinds[0] == RunWarningKind::Reverts && kinds.contains(&RunWarningKind::Scenario), "{kinds:?}");
}

#[test]
fn a_sweep_has_the_warnings_of_its_runs() {
    let (folder, _) = scenario();
    let file = folder.path().join("sweep.ron");
    let text = r#"(version: 1, scenario: "reverting.ron", replications: Fixed(1),
        axes: [(path: "execution.speed", values: ["1x", "2x"])])"#;
    fs::write(&file, text).expect("written");
    let sweep = Sweep::load(&file, &SweepChanges::default()).expect("a sweep");
    let store = Store::create(&folder.path().join("out"), &sweep).expect("a folder");
    sweep::run(&sweep, &store, &options(), &SweepProgress::default()).expect("it runs");
    let merged = sweep::merge(&sweep, std::slice::from_ref(&store)).expect("runs");
    sweep::tables::write(&sweep, &merged, &store.dir).expect("tables");
    assert_warns_of_reverts(&sweep::report::write(&sweep, &merged, &store).expect("a report"));
}

#[test]
fn a_sensitivity_analysis_has_the_warnings_of_its_runs() {
    let (folder, file) = scenario();
    let asked = sensitivity::Asked { replications: Some(2), ..sensitivity::Asked::default() };
    let question = sensitivity::SensitivityQuestion::read(&file, &asked).expect("a question");
    let store = find::page::open(&folder.path().join("out")).expect("a folder");
    let result =
        sensitivity::answer_with(&question, &store, &options(), &find::Progress::default()).expect("it runs");
    let report = sensitivity::page::write(&store, &question, &asked, &result.expect("all runs"), "", false);
    assert_warns_of_reverts(&report.expect("a report"));
}

#[test]
fn a_comparison_has_the_warnings_of_both_sides() {
    let (folder, file) = scenario();
    let side = |label: &str, set: &[&str]| {
        let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
        Side::of(label, vec![(Scenario::load_with(&file, &changes).expect("a scenario").base, None)], None)
            .expect("a side")
    };
    let (a, b, out) = (side("a", &[]), side("b", &["execution.speed=2"]), folder.path().join("out"));
    let (hosting, progress, cancel) =
        (NonZeroUsize::MIN.into(), PairProgress::default(), AtomicBool::new(false));
    let comparison =
        replicate([&a, &b], Some(2), FINAL_P95_MS, &hosting, &progress, &cancel).expect("it runs");
    assert_warns_of_reverts(&compare::page::write(&out, [&a, &b], &comparison, "").expect("a report"));
    // A warning that some runs lack would begin with their number.
    assert!(comparison.pinned && comparison.warnings()[0].message.starts_with("On `"));

    let mut lacking = comparison.clone();
    let values = &mut lacking.pairs[1].runs[1].metrics;
    *values = values.clone().with(FINAL_P95_MS, None.into());
    let warnings = lacking.warnings();
    let missing = warnings.iter().find(|warning| warning.kind == RunWarningKind::MissingValues);
    assert!(
        missing.is_some_and(|warning| warning.message.contains("not compared: final_p95_ms.")),
        "{warnings:?}"
    );
}
