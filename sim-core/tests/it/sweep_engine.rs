//! Engine identity: the files whose change separates results. Runs of other engines are found. What is kept
//! of a run is documented.

#[path = "../../build/sources.rs"]
mod sources;

use sim_core::sweep::merge::PointRuns;
use sim_core::sweep::store::{ENGINE, RunFile, Store};
use sim_core::sweep::{RunOptions, Shard, Sweep, SweepChanges, SweepProgress, Whose, merge, merge_of, run};
use sim_report::metrics::Missing;
use std::collections::BTreeSet;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

#[test]
fn every_file_that_decides_what_a_run_file_holds_tells_engines_apart() {
    let files: BTreeSet<PathBuf> = sources::files().into_iter().collect();
    // The stored value of a metric that has changed must not be read as the new one.
    let deciding = [
        "report/src/metrics/built_in.rs",
        "src/sweep/run.rs",
        "src/sweep/runner.rs",
        "src/sweep/producer.rs",
        "src/sweep/paired.rs",
        "src/sweep/key.rs",
        "src/sweep/contents.rs",
        "src/sweep/store.rs",
        "report/src/measure.rs",
        "engine/src/simulation/world.rs",
        "data/profiles/bases/reth-2026.ron",
    ];
    for file in deciding {
        assert!(files.contains(Path::new(file)), "{file}");
    }
    for file in [
        "src/sweep/figures/indices.rs",
        "src/sweep/report.rs",
        "src/compare/page.rs",
        "report/src/answer/mod.rs",
        "report/src/bottleneck.rs",
    ] {
        assert!(
            Path::new(file).is_file() && !files.contains(Path::new(file)),
            "{file} only reads finished runs"
        );
    }
    for left_out in sources::LEFT_OUT {
        assert!(Path::new(left_out).exists(), "{left_out} is gone: take it out of the list");
    }
}

/// Otherwise a change to a report could change a stored value without changing the engine.
#[test]
fn what_computes_metrics_imports_no_report() {
    let reports = sources::LEFT_OUT.iter().filter_map(|path| path.strip_prefix("report/src/"));
    let reports: Vec<&str> = reports.map(|name| name.trim_end_matches(".rs")).collect();
    // The list of modules computes nothing.
    let computes = |file: &PathBuf| file.starts_with("report/src") && file != Path::new("report/src/lib.rs");
    for file in sources::files().into_iter().filter(computes) {
        let text = fs::read_to_string(&file).expect("text");
        for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
            let imports =
                |name: &&&str| ["super", "crate"].iter().any(|up| line.contains(&format!("{up}::{name}::")));
            assert_eq!(reports.iter().find(imports), None, "{}: {line}", file.display());
        }
    }
}

#[test]
fn only_the_dependencies_of_runs_tell_engines_apart() {
    let lock = fs::read_to_string(sources::LOCK).expect("a lock file");
    let updated = |name: &str| {
        let entry = format!("name = \"{name}\"\nversion = \"");
        assert!(lock.contains(&entry), "{name}");
        sources::dependencies(&lock.replace(&entry, &format!("{entry}9"))) != sources::dependencies(&lock)
    };
    for name in ["revm", "revm-interpreter", "brotli", "libm", "wasmi"] {
        assert!(updated(name), "{name}");
    }
    for name in ["eframe", "egui", "wgpu", "winit", "clap", "maud", "parquet"] {
        assert!(!updated(name), "{name}");
    }
}

/// Common random numbers: all points have the same seeds.
const SWEEP: &str = "(version: 2, scenario: \"base.ron\", replications: Fixed(2), \
                     axes: [(path: \"network.latency\", values: [\"1x\", \"2x\", \"3x\"])])";
const SCENARIO: &str =
    "(version: 2, base: \"broadcast\", seed: 1, run: (blocks: 1, warm_up: 0), nodes: (count: 20))";

fn swept(dir: &Path) -> (Sweep, Store) {
    fs::write(dir.join("base.ron"), SCENARIO).expect("written");
    fs::write(dir.join("sweep.ron"), SWEEP).expect("written");
    let sweep = Sweep::load(&dir.join("sweep.ron"), &SweepChanges::default()).expect("sound");
    let store = Store::create(&dir.join("out"), &sweep).expect("a folder");
    let (jobs, shard, clock_s) = (NonZeroUsize::MIN, Shard::ALL, &|| 0.0);
    let options = RunOptions { jobs, shard, retry_failed: false, reports: false, clock_s };
    run(&sweep, &store, &options, &SweepProgress::default()).expect("it runs");
    (sweep, store)
}

#[test]
fn an_engine_that_resolves_files_to_other_plans_finds_runs_by_what_was_asked_for() {
    let folder = tempfile::tempdir().expect("a folder");
    let (sweep, store) = swept(folder.path());
    let whole = merge(&sweep, std::slice::from_ref(&store)).expect("readable");
    // The same runs by an engine with names of its own.
    let old = store.runs_of("00ff");
    fs::create_dir_all(&old).expect("a folder");
    for point in &whole.points {
        for (replication, run) in point.runs.iter().enumerate() {
            let key = format!("{:02}-{replication}", 9 - point.point);
            let then = RunFile { key: key.clone(), engine: "00ff".to_owned(), ..run.clone() };
            let asked = sweep.asked(point.point, replication as u32);
            store.keep_as(&then, Some(&asked)).expect("written");
            fs::rename(store.run_path(&key), old.join(format!("{key}.ron"))).expect("moved");
        }
    }
    let stores = std::slice::from_ref(&store);
    let old = merge_of(&sweep, stores, &Whose::Of("00f".to_owned())).expect("readable");
    assert!(old.is_complete() && old.maker.as_ref().is_some_and(|maker| maker.engine == "00ff"));
    for (then, now) in old.points.iter().zip(&whole.points) {
        let outcomes =
            |point: &PointRuns| point.runs.iter().map(|run| run.outcome.clone()).collect::<Vec<_>>();
        assert_eq!(outcomes(then), outcomes(now));
    }
    // This engine's runs are complete, so they are used unless others are requested.
    assert_eq!(merge_of(&sweep, stores, &Whose::MostComplete).expect("readable"), whole);
    fs::remove_dir_all(store.runs_of(ENGINE)).expect("removed");
    assert_eq!(merge_of(&sweep, stores, &Whose::MostComplete).expect("readable"), old);
    assert!(!merge(&sweep, stores).expect("readable").is_complete());

    // Another question in the same words is another run.
    fs::write(folder.path().join("base.ron"), SCENARIO.replace("count: 20", "count: 21")).expect("written");
    let other = Sweep::load(&folder.path().join("sweep.ron"), &SweepChanges::default()).expect("sound");
    assert_eq!(merge_of(&other, stores, &Whose::Of("00f".to_owned())).expect("readable").runs(), 0);
}

#[test]
fn a_sweep_stores_why_a_metric_has_no_value() {
    let folder = tempfile::tempdir().expect("a folder");
    let (sweep, store) = swept(folder.path());
    let merged = merge(&sweep, std::slice::from_ref(&store)).expect("readable");
    let file = fs::read_to_string(store.run_path(&merged.points[0].runs[0].key)).expect("a run file");
    // A broadcast has no finality.
    let reason = ron::to_string(&Missing::NotApplicable).expect("a name");
    assert!(file.contains(&format!("\"final_p95_ms\":{reason}")), "{file}");
}
