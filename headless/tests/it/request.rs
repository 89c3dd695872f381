//! The requests of the GUI give the answers of their commands, also where there are no files.

use crate::workspace::Workspace;
use sim_core::request::{Answer, Details, Host, Request, Search, Status};
use sim_core::sweep::RunOptions;
use sim_core::sweep::find::kept::Kept;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

const TINY: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 0), nodes: (count: 12),
  network: (topology: FullMesh, bandwidth: "1x"), consensus: Broadcast(payload: "200 kB"), compare: [("far", { "network.latency": "2x" })])"#;

/// The answer without any file, and the progress that was told. Afterwards, the scenarios are written and the command is run in a shell.
fn both_ways(
    request: &Request,
    scenarios: &[(PathBuf, String)],
    workspace: &Workspace,
) -> (Answer, Vec<Status>) {
    let told = Mutex::new(Vec::new());
    let host = Host {
        options: RunOptions::new(NonZeroUsize::MIN, &|| 0.0),
        has_files: false,
        cache: None,
        scenarios,
        cancel: &AtomicBool::new(false),
        tell: &|status| told.lock().unwrap().push(status),
    };
    let answer = request.answer(&host).unwrap().expect("it is not cancelled");
    assert!(workspace.names(".").is_empty());
    scenarios.iter().for_each(|(path, text)| std::fs::write(path, text).unwrap());
    let command = request.command().replacen("lightcone", env!("CARGO_BIN_EXE_lightcone"), 1);
    let output = Command::new("sh").args(["-c", &command]).env("LIGHTCONE_CACHE", "off").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    (answer, told.into_inner().unwrap())
}

fn assert_same_figures(answer: &Answer, folder: &Path) {
    assert!(!answer.figures.is_empty());
    for figure in &answer.figures {
        let stored = std::fs::read_to_string(folder.join(format!("plots/{}.csv", figure.name))).unwrap();
        assert_eq!(figure.table.csv(), stored, "{}", figure.name);
    }
}

#[test]
fn a_comparison_has_the_table_of_its_command() {
    let workspace = Workspace::with(&[]);
    let sides = ["today's.ron", "twice.ron"].map(|name| workspace.path(name));
    let scenarios = [(sides[0].clone(), TINY.to_owned()), (sides[1].clone(), TINY.replace("1x", "2x"))];
    let (path, names, out) =
        ("network.bandwidth".to_owned(), ["1x", "2x"].map(str::to_owned), workspace.path("a b"));
    let request = Request::Compare { sides, path, names, replications: Some(3), out };
    let (answer, told) = both_ways(&request, &scenarios, &workspace);
    let Details::Comparison(cells) = &answer.details else { panic!("it is a comparison") };
    let summary: serde_json::Value = serde_json::from_slice(&workspace.read("a b/summary.json")).unwrap();
    let stored: Vec<Vec<String>> = serde_json::from_value(summary["shown"]["table"].clone()).unwrap();
    assert!(cells.len() > 1);
    assert_eq!(*cells, stored);
    assert_same_figures(&answer, &workspace.path("a b"));
    let shares: Vec<f32> = told.iter().filter_map(|status| status.share).collect();
    assert_eq!(shares, [0.0, 1.0 / 3.0, 2.0 / 3.0, 1.0]);

    let (options, cancel) = (RunOptions::new(NonZeroUsize::MIN, &|| 0.0), &AtomicBool::new(false));
    let (host, names) = (
        Host { options, has_files: true, cache: None, scenarios: &[], cancel, tell: &drop },
        workspace.names("."),
    );
    request.answer(&host).unwrap();
    assert_eq!(workspace.names("."), names, "the same result moves no folder aside");
}

#[test]
fn a_search_has_the_limit_of_its_command() {
    let workspace = Workspace::with(&[]);
    let search = Search {
        field: "network.bandwidth".to_owned(),
        until: vec!["arrived_p95 <= 1 s".to_owned()],
        along: Vec::new(),
        set: vec!["compare=[]".to_owned()],
        replications: Some(3),
    };
    let scenarios = [(workspace.path("tiny.ron"), TINY.to_owned())];
    let request = Request::Find { scenario: scenarios[0].0.clone(), search, out: workspace.path("find") };
    let (answer, told) = both_ways(&request, &scenarios, &workspace);
    let Details::Limits(kept) = &answer.details else { panic!("it is a search") };
    let stored = Kept::read(&answer.folder).unwrap();
    assert!(kept.places[0].limit.is_some());
    assert_eq!((&kept.sentence, &kept.places[0].told), (&stored.sentence, &stored.places[0].told));
    assert_same_figures(&answer, &answer.folder);
    let outcomes: Vec<_> = told.last().unwrap().trials.iter().map(|trial| trial.holds).collect();
    assert!(outcomes.contains(&Some(true)) && outcomes.contains(&Some(false)), "{outcomes:?}");
    assert_eq!(told[0].trials.len(), 1, "the first value is told before it is run");
}
