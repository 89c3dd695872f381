//! Runs from the command line: planned, executed, killed, distributed and merged.

use super::{Bench, SWEEP, made_and_found};
use std::fs;
use std::io::Write;
use std::process::Stdio;
use std::time::Duration;

#[test]
fn plan_tells_points_and_cost_and_writes_nothing() {
    let bench = Bench::new(SWEEP);
    let text = bench.fine("plan", "out", &[]);
    for snippet in ["Grid, 8 points", "24 runs", "network.bandwidth: 0.5x, 1x, 2x, 4x", "point 7", "M events"]
    {
        assert!(text.contains(snippet), "{snippet}: {text}");
    }
    assert!(!bench.path("out").exists());
}

#[test]
fn a_sweep_of_a_broadcast_is_about_arrivals() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &[]);
    let summary: serde_json::Value =
        serde_json::from_slice(&fs::read(bench.path("out/summary.json")).unwrap()).unwrap();
    let first = summary["shown"]["figures"][0].as_str().unwrap();
    assert!(first.ends_with("-arrived_p95_ms"), "{first}");
}

/// The estimated time of one sweep, s.
fn estimated_s(text: &str) -> f64 {
    let line = text.lines().find(|l| l.trim_start().starts_with("time")).unwrap_or_else(|| panic!("{text}"));
    let mut words = line.split("about ").nth(1).unwrap_or_else(|| panic!("{line}")).split(' ');
    let (number, unit) = (words.next().unwrap().parse::<f64>().unwrap(), words.next().unwrap());
    number
        * match unit {
            "ms" => 1e-3,
            "s" => 1.0,
            "min" => 60.0,
            other => panic!("{other}"),
        }
}

#[test]
fn the_estimated_time_holds_setting_up_and_executing_and_counts_repeated_blocks_once() {
    let scenario = "(version: 2, base: \"ideal-ethereum\", seed: 1, run: (blocks: 8, warm_up: 1), nodes: (count: 30), \
                    workload: Users(rate: \"300 tx/s\", accounts: 1000))";
    let sweep = |more: &str| {
        format!(
            "(version: 1, scenario: \"base.ron\", axes: [(path: \"network.bandwidth\", from: \"1x\", to: \"8x\", steps: \
             8)], random_numbers: Common, {more})"
        )
    };
    let time = |more: &str, set: &str| {
        let bench = Bench::new(&sweep(more));
        fs::write(bench.path("base.ron"), scenario).unwrap();
        estimated_s(&bench.fine("plan", "out", &["--set", set]))
    };
    let full = time("", "seed=1");
    assert!(full > 2.0 * time("", "workload.rate=\"30 tx/s\""), "fewer transactions are executed");
    assert!(full > 2.0 * time("pin_contents: true", "seed=1"), "eight points repeat the blocks of one run");
    assert!(time("", "workload.accounts=100000") > 2.0 * full, "accounts are set up");
}

#[test]
fn a_second_call_finds_everything_and_any_number_of_jobs_gives_the_same_tables() {
    let bench = Bench::new(SWEEP);
    assert!(bench.fine("run", "one", &["--jobs", "1"]).contains("24 runs made, 0 found"));
    assert!(bench.fine("run", "one", &[]).contains("0 runs made, 24 found"));
    bench.fine("run", "three", &["--jobs", "3"]);
    bench.fine("merge", "one", &[]);
    bench.fine("merge", "three", &[]);
    assert_eq!(bench.tables("one"), bench.tables("three"));
    assert!(bench.fine("status", "one", &[]).contains("24 there, 0 missing"));
}

#[test]
fn shards_in_folders_of_their_own_merge_to_the_same_bytes_in_any_order() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "whole", &[]);
    bench.fine("merge", "whole", &[]);
    for shard in ["1/3", "2/3", "3/3"] {
        bench.fine("run", &shard.replace('/', "-"), &["--shard", shard]);
    }
    // Overlapping parts are reported and change nothing.
    bench.fine("run", "overlap", &["--shard", "1/2"]);
    let from = |names: [&str; 4]| names.map(|n| bench.path(n).display().to_string());
    let order = |names| from(names).into_iter().flat_map(|n| ["--from".to_owned(), n]).collect::<Vec<_>>();
    for (out, names) in [("a", ["1-3", "2-3", "3-3", "overlap"]), ("b", ["overlap", "3-3", "1-3", "2-3"])] {
        let arguments = order(names);
        let text = bench.fine("merge", out, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
        assert!(text.contains("12 runs are in more than one folder"), "{text}");
        assert_eq!(bench.tables(out), bench.tables("whole"));
    }
    let message = bench.refused("merge", "2-3", &[]);
    assert!(message.contains("15 runs are missing"), "{message}");
    assert!(bench.fine("merge", "2-3", &["--partial"]).contains("9 runs of 8 points merged, 15 missing"));
}

#[test]
fn by_default_each_point_gets_its_own_seeds_however_the_sweep_is_run() {
    // The 8 points may have 8 runs each.
    let bench = Bench::new(&SWEEP.replace("replications: Fixed(3)", "budget: (runs: 64)"));
    bench.fine("run", "whole", &[]);
    bench.fine("merge", "whole", &[]);
    assert!((33..=64).contains(&bench.run_files("whole").len()));
    assert_eq!(bench.distinct_seeds("whole"), 8);
    // Runs that are missing, or that the rule does not ask for, change nothing.
    bench.fine("run", "parts", &["--replications", "2"]);
    bench.fine("run", "parts", &["--replications", "8", "--shard", "1/8"]);
    for shard in ["2/2", "1/2"] {
        bench.fine("run", "parts", &["--shard", shard, "--jobs", "2"]);
    }
    bench.fine("merge", "parts", &[]);
    assert_eq!(bench.tables("parts"), bench.tables("whole"));
}

/// An arbitrary number from 0 to 1.
fn dice() -> f64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(0) as f64 / u64::MAX as f64
}

#[test]
fn a_sweep_killed_at_ten_random_moments_ends_byte_identical() {
    const KILLS: u32 = 10;
    let bench = Bench::new(SWEEP);
    let long = ["--set", "run.blocks=40", "--set", "nodes.count=200", "--quiet", "--jobs", "2"];
    let started = std::time::Instant::now();
    bench.fine("run", "calm", &long);
    let usual = started.elapsed().as_secs_f64();
    bench.fine("merge", "calm", &long[..4]);
    for n in 0..KILLS {
        let mut child = bench
            .command("run", "killed", &long)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        // From before the first file to what is a fifth of a whole call, so that the ten do not finish it.
        let moment = usual * dice() / 5.0;
        std::thread::sleep(Duration::from_secs_f64(moment));
        child.kill().unwrap();
        child.wait().unwrap();
        println!("kill {n} after {moment:.3} s");
    }
    bench.fine("run", "killed", &long);
    bench.fine("merge", "killed", &long[..4]);
    assert_eq!(bench.tables("killed"), bench.tables("calm"));
}

/// A file system of 15 pages, in a mount namespace of its own where the system lets us have one.
#[test]
fn a_full_disk_ends_the_call_with_a_message_and_nothing_half_written() {
    let bench = Bench::new(SWEEP);
    let (small, out) = (bench.path("small"), bench.path("out"));
    fs::create_dir(&small).unwrap();
    let script = "mount -t tmpfs -o size=60k none \"$1\" || exit 77; \"$0\" sweep run \"$2\" --out \"$1/out\" --quiet; \
                  status=$?; cp -a \"$1/out\" \"$3\"; exit $status";
    let output = crate::without_cache("unshare")
        .args(["--user", "--map-root-user", "--mount", "bash", "-c", script, env!("CARGO_BIN_EXE_lightcone")])
        .args([&small, &bench.path("sweep.ron"), &out])
        .output();
    let message = match &output {
        Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
        Err(error) => error.to_string(),
    };
    if output.as_ref().is_ok_and(|o| o.status.code() == Some(77)) || message.contains("unshare") {
        let _ = writeln!(std::io::stderr(), "skipped: no file system of our own: {message}");
        return;
    }
    assert_eq!(output.unwrap().status.code(), Some(1), "{message}");
    assert!(message.contains("cannot write") && message.contains("No space left"), "{message}");
    let made = bench.run_files("out").len();
    assert!(0 < made && made < 24, "{made} of 24 runs fit");
    assert!(bench.fine("run", "out", &[]).contains(&format!("{} runs made, {made} found", 24 - made)));
    bench.fine("merge", "out", &[]);
    bench.fine("run", "calm", &[]);
    bench.fine("merge", "calm", &[]);
    assert_eq!(bench.tables("out"), bench.tables("calm"));
}

#[test]
fn a_sweep_over_the_network_executes_each_distinct_block_once() {
    let scenario = "(version: 2, base: \"ideal-ethereum\", seed: 1, run: (blocks: 3, warm_up: 1), nodes: (count: 30), \
                    workload: Users(rate: \"40 tx/s\"))";
    let sweep = |values: &str| {
        format!(
            "(version: 1, scenario: \"base.ron\", axes: [(path: \"network.bandwidth\", values: [{values}])], \
             replications: Fixed(2), random_numbers: Common, pin_contents: true)"
        )
    };
    let executed = |text: &str| -> u64 {
        let after = text.split("failed; ").nth(1).unwrap_or_else(|| panic!("{text}"));
        after.split(' ').next().unwrap().parse().unwrap()
    };
    let bench = Bench::new(&sweep("\"2x\""));
    fs::write(bench.path("base.ron"), scenario).unwrap();
    let one = executed(&bench.fine("run", "one", &[]));
    fs::write(bench.path("sweep.ron"), sweep("\"2x\", \"3x\", \"4x\", \"8x\"")).unwrap();
    assert_eq!(executed(&bench.fine("run", "four", &["--jobs", "2"])), one, "four points, the same blocks");
    // Other processes find them on disk.
    fs::remove_dir_all(bench.path("four/runs")).unwrap();
    assert_eq!(executed(&bench.fine("run", "four", &[])), 0);
    assert!(one > 0);
}

#[test]
fn different_results_of_one_run_are_refused_and_nothing_is_merged() {
    use sim_core::sweep::store::{RunLookup, RunOutcome, Store};
    let bench = Bench::new(SWEEP);
    bench.fine("run", "a", &[]);
    bench.fine("run", "b", &["--shard", "1/8"]);
    let store = Store::open(&bench.path("b")).unwrap();
    let key = bench.run_files("b")[0].file_stem().unwrap().to_string_lossy().into_owned();
    let RunLookup::Run(mut run) = store.find(&key).unwrap() else { panic!("it was just made") };
    let RunOutcome::Done { digest, .. } = &mut run.outcome else { panic!("it went well") };
    *digest = "0".repeat(32);
    store.keep(&run).unwrap();
    let from = bench.path("b").display().to_string();
    let message = bench.refused("merge", "a", &["--from", &from]);
    assert!(message.contains("different results") && message.matches(&key).count() == 2, "{message}");
    assert!(!bench.path("a/runs.parquet").exists());
}

#[test]
fn every_design_runs_from_file_to_report() {
    let designs = [
        ("Grid", 8),
        ("List([[\"0.5x\", 20], [\"4x\", 30]])", 2),
        ("Random(points: 5)", 5),
        ("LatinHypercube(points: 5)", 5),
        ("Sobol(points: 4)", 4),
        ("OneAtATime", 7),
    ];
    for (design, points) in designs {
        let steps = if matches!(design, "Grid" | "OneAtATime") { " steps: 4," } else { "" };
        let sweep = SWEEP.replace(" steps: 4,", steps);
        let bench = Bench::new(&sweep.replace("Fixed(3)", &format!("Fixed(1), design: {design}")));
        assert!(bench.fine("run", "out", &[]).starts_with(&format!("{points} points:")), "{design}");
        bench.fine("merge", "out", &[]);
        bench.fine("report", "out", &[]);
    }
    // 2 x (2 + 2) rows of two axes; some repeat others.
    let bench = Bench::new(&SWEEP.replace("Fixed(3)", "Fixed(1), design: SobolIndices(base: 2)"));
    bench.fine("run", "out", &[]);
    bench.fine("merge", "out", &[]);
    bench.fine("report", "out", &[]);
    assert!(bench.path("out/indices.parquet").is_file());
    let page = fs::read_to_string(bench.path("out/report.html")).unwrap();
    assert!(page.contains("Sobol indices of") && page.contains("<svg"), "no indices in the page");
    assert!(fs::read_dir(bench.path("out/plots")).unwrap().count() >= 2);
}

#[test]
fn reports_are_written_for_runs_that_are_there_already() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &["--shard", "1/8"]);
    let before = fs::read(&bench.run_files("out")[0]).unwrap();
    bench.fine("run", "out", &["--shard", "1/8", "--reports"]);
    assert_eq!(fs::read_dir(bench.path("out/reports")).unwrap().count(), 3);
    assert!(bench.fine("run", "out", &["--shard", "1/8", "--reports"]).contains("0 runs made, 3 found"));
    bench.fine("report", "out", &[]);
    let page = fs::read_to_string(bench.path("out/report.html")).unwrap();
    assert_eq!(page.matches("/report.html\">report</a>").count(), 3, "one link a run");
    let key = bench.run_files("out")[0].file_stem().unwrap().to_string_lossy().into_owned();
    assert!(bench.path("out/reports").join(key).join("manifest.json").is_file());
    // The run was made again with the same result; wall time is a fact about the host.
    let part = |bytes: &[u8]| String::from_utf8_lossy(bytes).split("wall_seconds").next().unwrap().len();
    assert_eq!(part(&fs::read(&bench.run_files("out")[0]).unwrap()), part(&before));
}

#[test]
fn a_damaged_run_file_is_found_and_made_again() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "out", &[]);
    bench.fine("merge", "out", &[]);
    let before = bench.tables("out");
    let files = bench.run_files("out");
    let text = fs::read_to_string(&files[0]).unwrap();
    fs::write(&files[0], text.replacen("metrics", "metrica", 1)).unwrap();
    fs::write(&files[1], &text.as_bytes()[..text.len() / 2]).unwrap();
    fs::write(&files[2], "").unwrap();
    let status = bench.fine("status", "out", &[]);
    assert_eq!(status.matches("damaged").count(), 3, "{status}");
    assert!(bench.refused("merge", "out", &[]).contains("3 runs are missing"));
    assert!(bench.fine("run", "out", &[]).contains("3 damaged run files were made again"));
    bench.fine("merge", "out", &[]);
    assert_eq!(bench.tables("out"), before);
}

#[test]
fn a_point_that_cannot_run_is_recorded_with_its_error_and_the_rest_goes_on() {
    // A disconnected graph is only detected when it is built.
    let sweep =
        "(version: 1, scenario: \"base.ron\", replications: Fixed(1), set: { \"nodes.count\": 5 }, axes: [
        (path: \"network.topology\", values: [FullMesh, File(\"two.csv\")])])";
    let bench = Bench::new(sweep);
    fs::write(bench.path("two.csv"), "0,1\n2,3\n3,4\n").unwrap();
    // The other runs finish first; then the exit code reports the failure.
    let some_failed = |more: &[&str]| {
        let output = bench.call("run", "out", more);
        let message = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(3), "{message}");
        assert!(message.contains("1 of 2 runs failed and are recorded"), "{message}");
        String::from_utf8(output.stdout).unwrap()
    };
    let text = some_failed(&[]);
    assert!(text.contains("2 runs made, 0 found, 1 failed") && text.contains("failed: point 1"), "{text}");
    let again = some_failed(&[]);
    assert!(again.contains("0 runs made, 2 found, 1 failed"), "{again}");
    assert!(some_failed(&["--retry-failed"]).contains("1 runs made, 1 found"));
    assert!(bench.fine("merge", "out", &[]).contains("failed       point 1"));
}

#[test]
fn a_run_file_under_another_runs_name_does_not_count() {
    let bench = Bench::new(SWEEP);
    bench.fine("run", "a", &[]);
    bench.fine("run", "b", &["--shard", "1/8"]);
    // An intact run file with other contents: that of another run, under this one's name.
    let (ours, other) = (bench.run_files("b")[0].clone(), bench.run_files("b")[1].clone());
    fs::copy(other, &ours).unwrap();
    let from = bench.path("b").display().to_string();
    // Its key does not fit its name, so it counts as damaged, and the other folder's run is taken.
    assert!(bench.fine("merge", "a", &["--from", &from]).contains("24 runs of 8 points merged"));
}

#[test]
fn a_time_budget_stops_between_runs_and_the_next_call_goes_on() {
    let bench = Bench::new(&SWEEP.replace("replications: Fixed(3)", "budget: (time: \"1 ns\")"));
    let text = bench.fine("run", "out", &[]);
    assert!(text.contains("0 runs made") && text.contains("8 runs left"), "{text}");
}

#[test]
fn job_files_name_every_shard() {
    let bench = Bench::new(SWEEP);
    for (engine, snippets) in [
        ("slurm", ["#SBATCH --array=1-4", "--shard \"$SLURM_ARRAY_TASK_ID/4\""]),
        ("hyperqueue", ["#HQ --array=1-4", "--shard \"$HQ_TASK_ID/4\""]),
        ("gnu-parallel", ["seq 4 | parallel -j 100%", "--shard {}/4"]),
    ] {
        let output = crate::command()
            .args(["sweep", "emit", engine])
            .arg(bench.path("sweep.ron"))
            .args(["--shards", "4"])
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && text.starts_with("#!/bin/bash\n"), "{text}");
        assert!(snippets.iter().all(|s| text.contains(s)), "{text}");
    }
    // The line a Slurm array runs, run by a shell as Slurm would.
    let output = bench.call("emit", "out", &["--shards", "4"]);
    assert_eq!(output.status.code(), Some(2), "the engine comes first");
    let script = crate::command()
        .args(["sweep", "emit", "slurm"])
        .arg(bench.path("sweep.ron"))
        .arg("--out")
        .arg(bench.path("array"))
        .args(["--shards", "4"])
        .output()
        .unwrap();
    fs::write(bench.path("job.sh"), script.stdout).unwrap();
    for task in 1..=4 {
        let mut shell = crate::without_cache("bash");
        shell.arg(bench.path("job.sh")).env("SLURM_ARRAY_TASK_ID", task.to_string());
        let done = shell.output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }
    bench.fine("merge", "array", &[]);
    bench.fine("run", "local", &[]);
    bench.fine("merge", "local", &[]);
    assert_eq!(bench.tables("array"), bench.tables("local"));
}

fn job_file(bench: &Bench, engine: &str, more: &[&str]) -> String {
    let mut command = crate::command();
    command.args(["sweep", "emit", engine]).arg(bench.path("sweep.ron")).arg("--out").arg(bench.path("out"));
    let output = command.args(more).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn gnu_parallel_finds_nothing_to_replace_in_the_users_text() {
    let bench = Bench::new(SWEEP);
    let job = job_file(&bench, "gnu-parallel", &["--shards", "1", "--set", "network.protocols={}"]);
    // As parallel treats its last argument.
    let parallel =
        r#"parallel() { local shard command="${!#}"; read -r shard; bash -c "${command//\{\}/$shard}"; }"#;
    let output = crate::without_cache("bash").args(["-c", &format!("{parallel}\n{job}")]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert_eq!(made_and_found(&bench.fine("run", "out", &["--set", "network.protocols={}"])), (0, 24));
}

#[test]
fn slurm_is_asked_for_the_memory_of_parallel_runs_and_the_time_of_a_shard() {
    let large = "(version: 2, scenario: \"base.ron\", set: { \"nodes.count\": 100000, \"run.blocks\": 100 }, \
                 axes: [(path: \"network.bandwidth\", from: 1, to: 2, steps: 9)], replications: Fixed(100))";
    let bench = Bench::new(large);
    let request = |shards: &str, jobs: &str| {
        let job = job_file(&bench, "slurm", &["--shards", shards, "--jobs", jobs]);
        ["#SBATCH --mem=", "#SBATCH --time="].map(|option| {
            let value = job.lines().find_map(|line| line.strip_prefix(option)).expect(option);
            value.trim_end_matches('M').parse::<u64>().unwrap()
        })
    };
    let ([mib, minutes], [split_mib, split_minutes]) = (request("1", "1"), request("3", "3"));
    // Nine points and a spare one against one and a spare one. Each request is rounded up.
    assert!((3 * mib - 2..=3 * mib).contains(&split_mib), "{mib}, {split_mib}");
    assert_eq!(split_minutes, minutes.div_ceil(5));
    let sweep = sim_core::sweep::Sweep::load(&bench.path("sweep.ron"), &Default::default()).unwrap();
    assert!(mib << 20 >= 3 * sweep.estimates[0].memory_bytes);
}
