//! The sensitivity of a metric: closed forms, uncertain parameters, and refusals.

use sim_core::Changes;
use sim_core::sweep::find::Progress;
use sim_core::sweep::find::page::open;
use sim_core::sweep::sensitivity::variations::VariationKind;
use sim_core::sweep::sensitivity::{Asked, Sensitivity, SensitivityQuestion, answer, page};
use sim_model::records::record::Resource;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;

/// A payload that one machine of two sends to the other: a second on the link, and almost no other delay.
const LINE: &str = "base: \"broadcast\", run: (blocks: 4, warm_up: 0), nodes: (count: 24, regions: { \"eu-central-1\": 1 }, \
     hardware: { \"one\": (up: \"8 Mbit/s\", down: \"8 Mbit/s\", cores: 1) }), network: (topology: FullMesh, links: Fifo), \
     consensus: Broadcast(interval: \"60 s\", payload: \"50 kB\")";

/// Blocks that take long to execute, and no time to arrive. Their building takes 6 s, and ends before the slot.
const WORK: &str = "run: (blocks: 5, warm_up: 1), nodes: (count: 24, stake: Equal, regions: { \"eu-central-1\": 1 }, hardware: { \
     \"one\": (up: \"10 Gbit/s\", down: \"10 Gbit/s\", cores: 4, speed: 0.05) }), \
     chain: (slot: \"12 s\", build_ahead: \"12 s\", gas_limit: \"15 Mgas\"), \
     network: (connections: (), jitter: Off), workload: Fill(Transfers), answer: \"p95_verified\"";

fn question(dir: &Path, text: &str, metric: Option<&str>) -> Result<SensitivityQuestion, String> {
    let file = dir.join("mine.ron");
    std::fs::write(&file, format!("(version: 1, host: None, seed: 3, {text})"))
        .expect("a folder to write to");
    let metric = metric.map(str::to_owned);
    let asked = Asked { metric, changes: Changes::default(), replications: Some(2) };
    SensitivityQuestion::read(&file, &asked).map_err(|error| error.to_string())
}

fn analysed(text: &str, metric: Option<&str>) -> (SensitivityQuestion, Sensitivity) {
    let dir = tempfile::tempdir().expect("a folder");
    let question = question(dir.path(), text, metric).unwrap_or_else(|error| panic!("{error}"));
    let store = open(&dir.path().join("out")).expect("a new folder");
    let jobs = NonZeroUsize::new(2).expect("two");
    let progress = Progress::default();
    let sensitivity =
        answer(&question, &store, jobs, &progress, &|| 0.0).unwrap_or_else(|error| panic!("{error}"));
    let made = progress.made.load(Ordering::Relaxed);
    // A repeated question is read from the folder.
    let again = answer(&question, &store, jobs, &progress, &|| 0.0).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((&again, progress.made.load(Ordering::Relaxed)), (&sensitivity, made));
    (question, sensitivity)
}

/// By how much a variation moves the metric, as a share of the baseline; `None` if it is not significant.
fn moved(question: &SensitivityQuestion, sensitivity: &Sensitivity, name: &str) -> Option<f64> {
    let effect =
        sensitivity.effects.iter().find(|effect| question.variations[effect.variation].name.contains(name));
    let change = effect.unwrap_or_else(|| panic!("nothing is called {name}")).change.expect("it was reached");
    change.excludes_zero().then(|| change.mean / sensitivity.base.mean)
}

#[test]
fn a_tenth_more_of_what_binds_buys_a_tenth() {
    let (asked, lines) = analysed(LINE, None);
    assert_eq!(asked.subject(), "arrived p95");
    let bandwidth = moved(&asked, &lines, "bandwidth +10 %").expect("lines are all there is");
    assert!((bandwidth - (1.0 / 1.1 - 1.0)).abs() < 0.005, "{bandwidth}");
    assert!(moved(&asked, &lines, "latency -10 %").is_none_or(|share| share.abs() < 0.005));
    assert!(asked.variations.iter().all(|variation| !variation.name.contains("execution")));

    let (asked, work) = analysed(WORK, None);
    assert_eq!(asked.subject(), "verified p95");
    assert_eq!(work.binds, Some(Resource::Execution));
    let execution = moved(&asked, &work, "execution speed +10 %").expect("cores are all there is");
    assert!((execution - (1.0 / 1.1 - 1.0)).abs() < 0.01, "{execution}");
    let dearer = moved(&asked, &work, "execution cost +35 %").expect("the same");
    assert!((dearer - 0.35).abs() < 0.02, "{dearer}");
    // A cost that is a third higher could add a third; nothing could change the bottleneck.
    let (low, high) = work.range(&asked);
    assert!(low < work.base.mean * 0.8 && high > work.base.mean * 1.3, "{low} {high}");
    assert_eq!((work.flips(&asked).count(), work.close), (0, None));
    let told = page::lines(&asked, &work).join("\n");
    assert!(
        told.contains("execution speed +10 %: -9")
            && told.contains("Execution is the largest part of the delay in all"),
        "{told}"
    );
}

#[test]
fn doubts_have_a_source_and_levers_have_none() {
    let dir = tempfile::tempdir().expect("a folder");
    let asked = question(dir.path(), "nodes: (count: 100)", Some("p95_final")).expect("a sound question");
    assert!(asked.variations.iter().all(|v| v.source.is_empty() == (v.kind == VariationKind::Lever)));
    let count_of = |kind| asked.variations.iter().filter(|v| v.kind == kind).count();
    assert!(
        count_of(VariationKind::Lever) >= 6 && count_of(VariationKind::Doubt) == 8,
        "{} {}",
        count_of(VariationKind::Lever),
        count_of(VariationKind::Doubt)
    );
}

#[test]
fn hosts_are_in_doubt_unless_they_are_ideal() {
    let of_hosts = |host: &str| {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("mine.ron");
        std::fs::write(&file, format!("(version: 1, {host} nodes: (count: 100))")).expect("a file");
        let asked = Asked { metric: None, changes: Changes::default(), replications: Some(2) };
        let variations = SensitivityQuestion::read(&file, &asked).expect("a sound question").variations;
        let hosts = variations.iter().filter(|variation| variation.subject == "hosts");
        Vec::from_iter(
            hosts
                .map(|variation| variation.plan.host.all)
                .map(|host| [host.pause_ns, host.execution_p90_ppm, host.machine_p90_ppm]),
        )
    };
    // The square roots of 1.3 and 1.9; and ln(1.3)^2 + ln(2.91)^2 = ln(3)^2.
    assert_eq!(of_hosts(""), [[5_000_000, 1_140_175, 1_378_405], [10_000_000, 1_300_000, 2_910_000]]);
    assert!(of_hosts("host: None,").is_empty());
}

#[test]
fn what_cannot_be_asked_is_said() {
    let dir = tempfile::tempdir().expect("a folder");
    let problem = |text, metric| question(dir.path(), text, metric).expect_err(text);
    assert!(problem("", Some("p95_finl")).contains("did you mean `final_p95_ms`"));
    assert!(problem("answer: \"p95_finl\"", None).contains("mine.ron:1:"));
    assert!(problem("answer: 5", None).contains("answer"));
    assert!(problem("workload: Empty", Some("soft_p95")).contains("has no rollups"));
}
