//! Files of all releases keep working: scenario and sweep files are checked and run, result folders are compared, and
//! sweep folders are merged and reported. [`values`] checks that they keep their values, and [`reruns`] that the
//! later releases' inputs still give their results. [`later`] checks that the files of a later version are refused.
//!
//! The files in `tests/release` come from the first release, and those in its folders `second` and `fourth` from these
//! releases. They are never written again. Larger ones, and those of the third and fifth, are found in `$LIGHTCONE_DATA/compat`.

mod later;
mod reruns;
mod upgrade;
mod values;

use crate::sample;
use sim_core::sweep::{Sweep, SweepChanges};
use sim_core::{Changes, Scenario, Simulation, read_results};
use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The engine of the first release.
const ENGINE: &str = "4019c3ea697bf09c";

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/release").join(name)
}

fn fourth() -> PathBuf {
    fixture("fourth")
}

/// The release's files in the external test data; `None`, with a note, if they are absent.
fn kept(name: &str) -> Option<PathBuf> {
    let data = std::env::var_os("LIGHTCONE_DATA").map(PathBuf::from);
    let folder = data.map(|data| data.join("compat").join(name)).filter(|folder| folder.is_dir());
    if folder.is_none() {
        // The test harness would capture `eprintln!`.
        let _ = writeln!(std::io::stderr(), "skipped: no compat/{name} in LIGHTCONE_DATA");
    }
    folder
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let all = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = all.filter(|file| file.extension().is_some_and(|e| e == "ron")).collect();
    files.sort();
    assert!(!files.is_empty());
    files
}

/// The program's output for arguments that are given as one text; `{}` stands for the next of `paths`.
fn fine(arguments: &str, paths: &[&Path]) -> String {
    let mut paths = paths.iter();
    let argument = |word: &str| match word {
        "{}" => paths.next().expect("a path for each").as_os_str().to_owned(),
        word => OsString::from(word),
    };
    let output =
        crate::command().args(arguments.split(' ').map(argument).collect::<Vec<_>>()).output().unwrap();
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn scenario_files_run_and_say_what_scripts_read() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("small");
    assert!(fine("check {}", &[&fixture("small.ron")]).contains("\nfine"));
    let text = fine("run {} --replications 1 --quiet --out {}", &[&fixture("small.ron"), &out]);
    assert!(
        text.lines().any(|line| line.strip_prefix("digest ").is_some_and(|digest| digest.len() == 32)),
        "{text}"
    );
    assert!(
        text.lines().any(|line| line.strip_prefix("report ").is_some_and(|page| Path::new(page).is_file()))
    );
    assert!(out.join("summary.json").is_file() && out.join("manifest.json").is_file());
}

#[test]
fn shipped_scenarios_of_releases_are_sound_and_run_in_small() {
    let sampled_files =
        |folder, every| kept(folder).into_iter().flat_map(|folder| files(&folder)).step_by(sample(every, 1));
    for file in sampled_files("scenarios", 6)
        .chain(sampled_files("d97e6862/scenarios", 17))
        .chain(sampled_files("000d4c03/scenarios", 23))
        .chain([fourth().join("scenarios/quickstart.ron")])
        // Its rollups must carry their shares, so it is the first to fail if machines get slower.
        .chain(kept("000d4c03/scenarios").map(|folder| folder.join("speed-and-bandwidth.ron")))
    {
        assert!(fine("check {}", &[&file]).contains("\nfine"), "{}", file.display());
        let mut set = vec!["run.blocks=2", "run.warm_up=0", "nodes.count=40"];
        // Seconds of these would still take minutes.
        match file.file_stem().unwrap().to_str().unwrap() {
            "parallel-chain-at-its-limit" => set.push("rollups.0.demand.rate=20 tx/s"),
            "local-fee-markets" => set.extend(["workload.accounts=500", "workload.burst.accounts=100"]),
            // No release accepts a run that is shorter than its execution is deferred, or a fan-out beyond its nodes.
            "deferred-execution" | "monad" | "quorum-store" | "raptorcast-faults" => set[0] = "run.blocks=8",
            "solana-rotor" => set[2] = "nodes.count=210",
            _ => {}
        }
        let changes = Changes { set: set.into_iter().map(str::to_owned).collect(), ..Changes::default() };
        let scenario = Scenario::load_with(&file, &changes).unwrap_or_else(|e| panic!("{e}"));
        let mut simulation =
            Simulation::of(scenario.base).unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        simulation.run().unwrap_or_else(|e| panic!("{}: {e}", file.display()));
        assert!(!simulation.finish().blocks.is_empty(), "{}", file.display());
    }
}

#[test]
fn shipped_scenarios_and_sweeps_of_every_release_are_accepted() {
    let external =
        ["scenarios", "283972c/scenarios", "edf2b83/scenarios", "d97e6862/scenarios", "000d4c03/scenarios"];
    for folder in external.into_iter().filter_map(kept).chain([fourth().join("scenarios")]) {
        for file in files(&folder) {
            Scenario::load(&file).unwrap_or_else(|e| panic!("{e}"));
        }
        for file in files(&folder.join("sweeps")) {
            Sweep::load(&file, &SweepChanges::default()).unwrap_or_else(|e| panic!("{e}"));
        }
    }
}

#[test]
fn sweep_files_run_from_plan_to_report() {
    let results = tempfile::tempdir().unwrap();
    let small = "--set nodes.count=30 --set run.blocks=2 --set run.warm_up=1 --replications 1";
    let mut sweeps = vec![fixture("one-run-a-point.ron"), fixture("in-pairs.ron")];
    sweeps.extend(
        kept("scenarios/sweeps").iter().flat_map(|folder| files(folder)).rev().take(sample(1, usize::MAX)),
    );
    for file in sweeps {
        let out = results.path().join(file.file_stem().unwrap());
        let call = |verb: &str| fine(&format!("sweep {verb} {{}} --out {{}} {small}"), &[&file, &out]);
        assert!(call("plan").contains("  design       Grid"));
        assert!(call("run").contains(" 0 failed"));
        assert!(call("merge").contains(" runs of "));
        assert!(call("report").contains("report ") && out.join("report.html").is_file());
    }
}

#[test]
fn result_folders_are_read_whole_and_compared() {
    let mut folders = vec![(fixture("result"), 2)];
    folders.extend(
        kept("results").into_iter().flat_map(|f| [(f.join("quickstart"), 5), (f.join("bridges"), 6)]),
    );
    for (folder, arms) in &folders {
        let read = read_results(folder).unwrap_or_else(|e| panic!("{e}"));
        assert_eq!((read.records.len(), read.manifest.version.as_str()), (*arms, "0.1.0"));
        for (record, arm) in read.records.iter().zip(&read.manifest.arms) {
            assert!(record.digest == arm.digest && !record.nodes.is_empty() && !record.blocks.is_empty());
        }
    }
    let page = tempfile::tempdir().unwrap();
    let (small, page) = (&folders[0].0, page.path().join("page"));
    assert!(!fine("diff {} {}", &[small, &fixture("small.ron")]).is_empty());
    fine("compare {} {} --replications 2 --quiet --out {}", &[small, &fixture("small.ron"), &page]);
    assert!(page.join("report.html").is_file());
}

#[test]
fn sweep_folders_are_looked_at_merged_and_reported_with_the_engine_named() {
    let folder = tempfile::tempdir().unwrap();
    let small = " --set nodes.count=40 --set run.blocks=2 --set run.warm_up=1 --set workload.rate=\"50 tx/s\" --replications 2";
    let mut sweeps = vec![
        (fixture("one-run-a-point"), fixture("one-run-a-point.ron"), 2, 2, ""),
        (fixture("in-pairs"), fixture("in-pairs.ron"), 3, 6, ""),
    ];
    if let Some(sweep) = kept("sweep") {
        let file = sweep.with_file_name("scenarios").join("sweeps/exec-speed-x-latency.ron");
        sweeps.push((sweep, file, 20, 40, small));
    }
    for (written, file, points, runs, changes) in sweeps {
        let sweep = folder.path().join(written.file_name().unwrap());
        copy(&written, &sweep);
        // By its file, as it was run, and by the folder alone.
        let by_file = |verb: &str| {
            let output = crate::command()
                .args(["sweep", verb])
                .arg(&file)
                .arg("--out")
                .arg(&sweep)
                .args(words(changes))
                .output()
                .unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            String::from_utf8(output.stdout).unwrap()
        };
        let by_folder = |verb: &str| fine(&format!("sweep {verb} {{}}"), &[&sweep]);
        for call in [&by_file as &dyn Fn(&str) -> String, &by_folder] {
            let status = call("status");
            assert!(status.contains(&format!("{runs} there, 0 missing: complete")), "{status}");
            assert!(status.contains(&format!("engine       {ENGINE} (Lightcone 0.1.0)")), "{status}");
            assert!(call("merge").contains(&format!("{runs} runs of {points} points merged")));
            call("report");
            let page = fs::read_to_string(sweep.join("report.html")).unwrap();
            assert!(
                page.contains(&format!("{points} points, {runs} runs, 0 missing, 0 failed. Engine {ENGINE}"))
            );
        }
    }
}

/// Words of a command line; quotes hold blanks together and stay, as in `workload.rate="50 tx/s"`.
fn words(line: &str) -> Vec<String> {
    let mut quoted = false;
    let split = |c: char| {
        quoted ^= c == '"';
        c == ' ' && !quoted
    };
    line.split(split).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let (from, to) = (entry.as_ref().unwrap().path(), to.join(entry.unwrap().file_name()));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            fs::write(&to, fs::read(&from).unwrap()).unwrap();
        }
    }
}
