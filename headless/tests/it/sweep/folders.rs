//! Sweep folders: ownership, the inputs they started with, and concurrent calls.

use super::{Bench, SCENARIO, SWEEP, made_and_found};
use sim_core::sweep::store::ENGINE;
use std::fs;
use std::process::Stdio;
use std::time::Duration;

#[test]
fn runs_of_another_engine_are_kept_apart_and_told() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &["--shard", "1/8"]);
    let runs = bench.path("out").join("runs");
    let engine = fs::read_dir(&runs).unwrap().next().unwrap().unwrap().path();
    fs::rename(&engine, runs.join("0123456789abcdef")).unwrap();
    let text = bench.fine("run", "out", &["--shard", "1/8"]);
    assert!(
        text.contains("3 runs made, 0 found") && text.contains("3 runs of the engine 0123456789abcdef"),
        "{text}"
    );
    assert_eq!(fs::read_dir(runs.join("0123456789abcdef")).unwrap().count(), 3);
}

#[test]
fn other_peoples_folders_are_left_alone() {
    let bench = Bench::new(SWEEP);
    fs::create_dir(bench.path("mine")).unwrap();
    fs::write(bench.path("mine/thesis.txt"), "x").unwrap();
    assert!(bench.refused("run", "mine", &[]).contains("is not the folder of a sweep"));
    assert_eq!(fs::read_dir(bench.path("mine")).unwrap().count(), 1);
    bench.fine("run", "out", &["--shard", "1/8"]);
    fs::copy(bench.path("sweep.ron"), bench.path("other.ron")).unwrap();
    let output = crate::command()
        .args(["sweep", "run"])
        .arg(bench.path("other.ron"))
        .arg("--out")
        .arg(bench.path("out"))
        .output()
        .unwrap();
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(message.contains("holds the sweep `sweep`, not `other`"), "{message}");
    assert!(bench.refused("status", "absent", &[]).contains("there is no sweep in"));
}

#[test]
fn a_changed_sweep_is_told_apart_from_the_one_in_the_folder_and_nothing_is_overwritten() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &["--shard", "1/8"]);
    let manifest = fs::read(bench.path("out/sweep.json")).unwrap();
    let mut cases = Vec::new();
    for (from, to, words) in [
        ("steps: 4", "steps: 5", "the axis network.bandwidth was 0.5x, 1x, 2x, 4x, now 0.5x, 0.8409x"),
        ("values: [20, 40]", "values: [20, 60]", "the axis nodes.count was 20, 40, now 20, 60"),
        ("seed: 5", "seed: 6", "the seed was 5, now 6"),
        ("replications:", "design: OneAtATime, replications:", "the design was Grid, now OneAtATime"),
        ("replications:", "set: { \"run.blocks\": 5 }, replications:", "run.blocks was 4, now 5"),
        (
            "replications:",
            "random_numbers: Independent, replications:",
            "random_numbers was Common, now Independent",
        ),
        (
            "replications:",
            "constraints: [Exclude({ \"nodes.count\": 20, \"network.bandwidth\": \"4x\" })], replications:",
            "0 points are new, 1 are gone",
        ),
    ] {
        assert!(SWEEP.contains(from));
        cases.push((SWEEP.replacen(from, to, 1), words));
    }
    for (text, words) in cases {
        fs::write(bench.path("sweep.ron"), text).unwrap();
        for verb in ["run", "merge", "status", "report"] {
            let message = bench.refused(verb, "out", &[]);
            assert!(message.contains("holds another version of the sweep `sweep`"), "{message}");
            assert!(message.contains(words) && message.contains("sweep-2"), "{words}: {message}");
        }
        assert_eq!(fs::read(bench.path("out/sweep.json")).unwrap(), manifest);
        assert_eq!(bench.run_files("out").len(), 3);
        assert!(bench.fine("plan", "out", &[]).contains("another version of the sweep"));
    }
    // More replications, a comment, what is drawn, a budget: still the same runs.
    let same = SWEEP.replace("Fixed(3)", "Fixed(4), metrics: [\"gas_per_second\"], budget: (runs: 99)");
    fs::write(bench.path("sweep.ron"), format!("// Found: nothing.\n\n{same}")).unwrap();
    assert!(bench.fine("run", "out", &["--shard", "1/8"]).contains("1 runs made, 3 found"));
    assert!(
        bench.fine("run", "out", &["--shard", "1/8", "--replications", "5"]).contains("1 runs made, 4 found")
    );
    // The scenario counts by its values too.
    fs::write(bench.path("base.ron"), SCENARIO.replace("degree: 4", "degree: 6")).unwrap();
    assert!(bench.refused("run", "out", &[]).contains("network.topology"));
}

#[test]
fn a_folder_without_runs_has_cost_no_time() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &["--shard", "1/8"]);
    fs::remove_dir_all(bench.path("out/runs")).unwrap();
    let text = bench.fine("status", "out", &[]);
    assert!(text.contains("0 there, 24 missing") && text.contains("time spent   0 ms"), "{text}");
}

#[test]
fn two_calls_on_one_folder_share_the_runs_and_each_ends_with_all_of_them() {
    let bench = Bench::new(SWEEP);
    let long = ["--set", "run.blocks=40", "--set", "nodes.count=200", "--quiet", "--jobs", "1"];
    let calls: Vec<_> = (0..2)
        .map(|_| {
            bench
                .command("run", "shared", &long)
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap()
        })
        .collect();
    let mut made = 0;
    for call in calls {
        let output = call.wait_with_output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let (computed, reused) = made_and_found(&String::from_utf8(output.stdout).unwrap());
        assert_eq!(computed + reused, 24);
        made += computed;
    }
    assert_eq!(made, 24, "none is made twice, none is lost");
    assert!(!bench.path("shared/claims").join(ENGINE).exists(), "nothing is left behind");
    bench.fine("run", "alone", &long);
    for out in ["shared", "alone"] {
        bench.fine("merge", out, &long[..4]);
    }
    assert_eq!(bench.tables("shared"), bench.tables("alone"));
}

#[test]
fn what_a_killed_call_was_making_is_made_by_the_one_beside_it() {
    let bench = Bench::new(SWEEP);
    let long = ["--set", "run.blocks=40", "--set", "nodes.count=200", "--quiet", "--jobs", "2"];
    let start =
        || bench.command("run", "out", &long).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let (mut one, mut other) = (start(), start());
    while !bench.path("out/runs").exists() || bench.run_files("out").len() < 4 {
        std::thread::sleep(Duration::from_millis(1));
    }
    one.kill().unwrap();
    one.wait().unwrap();
    assert!(other.wait().unwrap().success());
    assert!(bench.fine("status", "out", &long[..4]).contains("24 there, 0 missing: complete"));
}

#[test]
fn a_folder_goes_on_with_the_random_numbers_that_it_was_begun_with() {
    // As the first release made it: independent numbers, which neither file nor folder names.
    let one = SWEEP.replace("Fixed(3)", "Fixed(1)");
    let bench = Bench::new(&one.replace("seed: 5,", "seed: 5, random_numbers: Independent,"));
    assert_eq!(made_and_found(&bench.fine("run", "out", &[])), (8, 0));
    fs::write(bench.path("sweep.ron"), &one).unwrap();
    let manifest = bench.path("out/sweep.json");
    let mut then: serde_json::Value = serde_json::from_slice(&fs::read(&manifest).unwrap()).unwrap();
    then["text"] = one.clone().into();
    then.as_object_mut().unwrap().retain(|key, _| key != "random_numbers" && key != "engines");
    fs::write(&manifest, then.to_string()).unwrap();

    assert_eq!(made_and_found(&bench.fine("run", "out", &[])), (0, 8));
    assert!(bench.fine("merge", "out", &[]).contains("8 runs of 8 points merged"));
    assert_eq!(made_and_found(&bench.fine("run", "out", &["--replications", "2"])), (8, 8));
    bench.fine("merge", "out", &["--replications", "2"]);
    assert_eq!(bench.distinct_seeds("out"), 16);
}

/// Makes a folder's runs those of another engine, as the first release wrote them; `renamed`: it named them otherwise.
fn age(bench: &Bench, out: &str, engine: &str, renamed: bool) {
    use sim_core::sweep::store::{RunLookup, Store};
    let store = Store::open(&bench.path(out)).unwrap();
    let folder = bench.path(out).join("runs").join(engine);
    fs::create_dir_all(&folder).unwrap();
    for (n, file) in bench.run_files(out).into_iter().enumerate() {
        let key = file.file_stem().unwrap().to_string_lossy().into_owned();
        let RunLookup::Run(mut run) = store.find(&key).unwrap() else { panic!("it was just made") };
        fs::remove_file(file).unwrap();
        run.engine = engine.to_owned();
        run.key = if renamed { format!("{n:032x}") } else { key };
        store.keep(&run).unwrap();
        fs::rename(store.run_path(&run.key), folder.join(format!("{}.ron", run.key))).unwrap();
    }
}

#[test]
fn runs_of_an_older_engine_are_looked_at_merged_and_reported_with_its_name() {
    const OLD: &str = "0123456789abcdef";
    for (numbers, renamed) in [("Independent", true), ("Common", false)] {
        let bench = Bench::new(&SWEEP.replace("seed: 5,", &format!("seed: 5, random_numbers: {numbers},")));
        bench.fine("run", "out", &[]);
        bench.fine("merge", "out", &[]);
        let points = bench.tables("out")[1].clone();
        age(&bench, "out", OLD, renamed);
        let status = bench.fine("status", "out", &[]);
        assert!(
            status.contains(&format!("engine       {OLD}")) && status.contains("24 there, 0 missing"),
            "{status}"
        );
        let merged = bench.fine("merge", "out", &[]);
        assert!(merged.contains(&format!("runs of another engine, {OLD}")), "{merged}");
        assert!(merged.contains("24 runs of 8 points merged"), "{merged}");
        assert_eq!(bench.tables("out")[1], points);
        bench.fine("report", "out", &[]);
        assert!(fs::read_to_string(bench.path("out/report.html")).unwrap().contains(OLD));

        // Some are rerun: engines are never mixed, and either can be selected.
        assert!(
            bench.fine("run", "out", &["--shard", "1/8"]).contains(&format!("24 runs of the engine {OLD}"))
        );
        assert!(bench.fine("merge", "out", &[]).contains(OLD));
        let current_engine = &ENGINE[..6];
        assert!(bench.refused("merge", "out", &["--engine", current_engine]).contains("21 runs are missing"));
        assert!(
            bench
                .refused("merge", "out", &["--engine", "ffff"])
                .contains("there are no runs of an engine ffff")
        );
        // All are rerun: the new runs are the default, and the old ones remain.
        bench.fine("run", "out", &[]);
        assert!(!bench.fine("merge", "out", &[]).contains("another engine"));
        assert_eq!(bench.tables("out")[1], points);
        assert!(bench.fine("merge", "out", &["--engine", &OLD[..4]]).contains("24 runs of 8 points merged"));
    }
}

#[test]
fn a_folder_alone_tells_what_was_swept() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &["--set", "run.blocks=3", "--replications", "2"]);
    fs::remove_file(bench.path("sweep.ron")).unwrap();
    fs::remove_file(bench.path("base.ron")).unwrap();
    for (verb, says) in
        [("status", "16 there, 0 missing"), ("merge", "16 runs of 8 points"), ("report", "report ")]
    {
        let output = crate::command().args(["sweep", verb]).arg(bench.path("out")).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(
            output.status.success() && text.contains(says),
            "{text}{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
    fs::create_dir(bench.path("empty")).unwrap();
    let output = crate::command().args(["sweep", "status"]).arg(bench.path("empty")).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("there is no sweep in"));
}
