//! The commands share one cache of runs, which changes no result.

use super::workspace::{SMALL, Workspace};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::SystemTime;

const SWEEP: &str = r#"(version: 2, scenario: "small.ron", replications: Fixed(2), pin_contents: true,
  axes: [(path: "network.latency_scale", values: [1, 2])])"#;
const RUN: &str = "run small.ron --no-probes --replications 2";
const ARM: &str = "--vs network.latency_scale=2";

fn workspace() -> Workspace {
    let far = SMALL.replace("network: (", "network: (latency_scale: 2, ");
    Workspace::with(&[("small.ron", SMALL), ("far.ron", &far), ("sweep.ron", SWEEP)])
}

/// The number of runs that a command simulates. Each of them writes its file in the cache.
fn runs_made(workspace: &Workspace, command: &str) -> usize {
    let written = || -> BTreeMap<String, SystemTime> {
        let runs = workspace.names("cache").into_iter().filter(|name| name.ends_with(".run"));
        let time = |name: &str| fs::metadata(workspace.path("cache").join(name)).unwrap().modified().unwrap();
        runs.map(|name| (name.clone(), time(&name))).collect()
    };
    let before = written();
    workspace.call(command);
    written().iter().filter(|(name, time)| before.get(*name) != Some(*time)).count()
}

/// The files of a result, without those that hold the command or the host's times.
fn result(workspace: &Workspace, folder: &str) -> BTreeMap<String, Vec<u8>> {
    let mut files = workspace.files(folder);
    files.retain(|name, _| {
        !["manifest.json", "compare.json", "report.html", ".result.checksums"].contains(&name.as_str())
    });
    assert!(files.contains_key("summary.json"));
    files
}

#[test]
fn a_further_arm_costs_only_its_own_runs_and_gives_the_same_files() {
    let (cached, fresh) = (workspace().cached(), workspace());
    // Without arms the baseline streams its transactions, and with them it does not.
    assert_eq!(runs_made(&cached, &format!("{RUN} --out alone")), 2);
    assert_eq!(runs_made(&cached, &format!("{RUN} {ARM} --out grown")), 2);
    assert_eq!(runs_made(&cached, &format!("{RUN} {ARM} --out found")), 0);
    fresh.call(&format!("{RUN} {ARM} --out made"));
    let made = result(&fresh, "made");
    assert!(result(&cached, "grown") == made && result(&cached, "found") == made);
}

#[test]
fn a_sweep_and_a_comparison_find_the_runs_of_run() {
    let (cached, fresh) = (workspace().cached(), workspace());
    assert_eq!(runs_made(&cached, &format!("{RUN} {ARM}")), 4);
    assert_eq!(runs_made(&cached, "sweep run sweep.ron --out sweep"), 0);
    assert_eq!(runs_made(&cached, "compare small.ron far.ron --replications 2 --out pairs"), 0);
    assert_eq!(runs_made(&cached, "compare small.ron far.ron --replications 3 --out pairs"), 2);
    assert!(!cached.path("pairs-2").exists(), "three pairs contain the first two");

    // The sweep's folder needs no cache.
    fs::remove_dir_all(cached.path("cache")).unwrap();
    fresh.call("sweep run sweep.ron --out sweep");
    fresh.call("compare small.ron far.ron --replications 3 --out pairs");
    let tables = [&cached, &fresh].map(|workspace| {
        workspace.call("sweep merge sweep.ron --out sweep");
        (workspace.read("sweep/runs.parquet"), result(workspace, "pairs"))
    });
    assert!(tables[0] == tables[1]);
}

#[test]
fn a_sweep_makes_the_run_whose_blocks_it_repeats_once_and_counts_it_as_made() {
    let cached = workspace().cached();
    let printed = cached.call("sweep run sweep.ron --out sweep --jobs 2");
    assert!(printed.contains(" 4 runs made, 0 found"), "{printed}");
    assert_eq!(cached.names("cache").iter().filter(|name| name.ends_with(".run")).count(), 4);
}

#[test]
fn no_other_test_can_reach_the_cache_of_the_user() {
    fn check(path: &Path) {
        if let Ok(entries) = fs::read_dir(path) {
            entries.for_each(|entry| check(&entry.unwrap().path()));
        } else {
            let text = fs::read_to_string(path).unwrap();
            assert!(
                !text.contains(concat!("new(env!(", "\"CARGO_BIN_EXE")),
                "{}: use `crate::command`",
                path.display()
            );
        }
    }
    check(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it"));
}
