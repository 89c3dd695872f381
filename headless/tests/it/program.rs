//! The program as a whole: its output and its exit code.

use sim_scenario::shipped::FileKind;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Output;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn lightcone(args: &[&str]) -> Output {
    called_in(&root(), args)
}

fn called_in(folder: &Path, args: &[&str]) -> Output {
    crate::command().args(args).current_dir(folder).env_remove("LIGHTCONE_DATA").output().unwrap()
}

fn fine(args: &[&str]) -> String {
    let output = lightcone(args);
    assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Refused with exit code 2 and one message, which is returned.
fn refused(args: &[&str]) -> String {
    let output = lightcone(args);
    let message = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{args:?}: {message}");
    assert_eq!(message.matches("error:").count(), 1, "{message}");
    assert!(!message.contains("panicked") && !message.contains("RUST_BACKTRACE"), "{message}");
    message
}

fn file(folder: &tempfile::TempDir, name: &str, text: &str) -> String {
    let path = folder.path().join(name);
    std::fs::write(&path, text).unwrap();
    path.display().to_string()
}

#[test]
fn check_says_what_was_understood() {
    let text = fine(&["check", "scenarios/quickstart.ron"]);
    for snippet in [
        "what limits",
        "300 in 16 regions",
        "Block-STM on 8 cores",
        "arm          10x execution speed",
        "cost",
        "\nfine\n",
    ] {
        assert!(text.contains(snippet), "{snippet}: {text}");
    }
}

#[test]
fn check_resolved_prints_a_plan_in_either_notation() {
    let json = fine(&["check", "--resolved=json", "scenarios/quickstart.ron", "--set", "seed=12"]);
    let model: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!((model["name"].as_str(), model["seed"].as_u64()), (Some("base"), Some(12)));
    let arm = fine(&["check", "--resolved=json", "--arm", "10x execution speed", "scenarios/quickstart.ron"]);
    let model: serde_json::Value = serde_json::from_str(&arm).unwrap();
    assert_eq!(model["chains"][0]["execution"]["speed_ppm"].as_u64(), Some(10_000_000));
    assert!(fine(&["check", "--resolved", "scenarios/quickstart.ron"]).starts_with("(\n  name: \"base\","));
    assert!(
        refused(&["check", "--resolved", "--arm", "10x execution sped", "scenarios/quickstart.ron"])
            .contains("`10x execution speed`")
    );
}

#[test]
fn bad_input_is_refused_with_its_line_and_code_2() {
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "bad.ron", "(\n  version: 1,\n  nodes: (count: 1e12),\n)");
    let message = refused(&["check", &path]);
    assert!(message.contains(&format!("{path}:3:18: nodes.count:")), "{message}");
    let json = file(&folder, "bad.json", "{\n  \"version\": 1,\n  \"network\": {\"gosip\": \"Flood\"}\n}");
    let message = refused(&["check", &json]);
    assert!(message.contains(&format!("{json}:3:15: network.gosip:")), "{message}");
    let binary = folder.path().join("binary.ron");
    std::fs::write(&binary, [0xff, 0xd8, 0, 1]).unwrap();
    assert!(refused(&["check", &binary.display().to_string()]).contains("save it as UTF-8"));
    refused(&["check", &folder.path().display().to_string()]);
    assert!(refused(&["check", "absent.ron"]).contains("absent.ron: there is no such file"));
    let set = refused(&["check", "scenarios/quickstart.ron", "--set", "network.gossip=Flod"]);
    assert!(set.contains("--set network.gossip=Flod: network.gossip:") && set.contains("`Flood`"), "{set}");
    let blocks =
        ["check", "scenarios/quickstart.ron", "--set", "nodes.count=9000000", "--set", "run.blocks=100000"];
    assert!(refused(&blocks).contains("events, more than"));
}

#[test]
fn a_scenario_without_its_data_says_what_to_do() {
    let message = refused(&["check", "scenarios/mainnet-blocks.ron"]);
    for snippet in ["scenarios/mainnet-blocks.ron:", "LIGHTCONE_DATA is not set", "export LIGHTCONE_DATA="] {
        assert!(message.contains(snippet), "{message}");
    }
}

/// A quick run, with one more line.
fn small(line: &str) -> String {
    format!(
        "(\n  version: 2, base: \"broadcast\", seed: 1,\n  run: (blocks: 2, warm_up: 0, replications: 1),\n  \
         nodes: (count: 4),\n  {line}\n)"
    )
}

/// Names in a folder, hidden ones included.
fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(folder)
        .unwrap()
        .map(|e| e.unwrap().file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

const FULL_MESH: &str = "network: (topology: FullMesh),";

#[test]
fn a_run_that_cannot_start_is_one_message_and_leaves_no_folder() {
    let folder = tempfile::tempdir().unwrap();
    let place = tempfile::tempdir().unwrap();
    let out = place.path().join("new/out").display().to_string();
    let fine_one = file(&folder, "fine.ron", &small(FULL_MESH));

    file(&folder, "two.csv", "0,1\n2,3\n");
    let parted = file(&folder, "parted.ron", &small("network: (topology: File(\"two.csv\")),"));
    let message = refused(&["run", &parted, "--out", &out]);
    assert!(message.contains("two.csv") && message.contains("2 separate components"), "{message}");

    std::fs::write(folder.path().join("cut.json.gz"), [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0xab]).unwrap();
    let path = folder.path().join("cut.json.gz").display().to_string();
    let consensus = "consensus: Slots(), chain: (slot: \"2 s\", attest_by: \"1 s\"),";
    let cut = small(&format!("{FULL_MESH} {consensus} workload: Blocks(\"{path}\"),"))
        .replace("\"broadcast\"", "\"ideal-ethereum\"");
    let message = refused(&["run", &file(&folder, "cut.ron", &cut), "--out", &out]);
    assert!(message.contains(&path), "{message}");

    let below = folder.path().join("fine.ron/out").display().to_string();
    let message = refused(&["run", &fine_one, "--out", &below]);
    assert!(message.contains("fine.ron"), "{message}");
    // Nobody can make a folder there, not even root.
    if Path::new("/sys/kernel").is_dir() {
        let message = refused(&["run", &fine_one, "--out", "/sys/lightcone/out"]);
        assert!(message.contains("/sys/lightcone"), "{message}");
    }
    assert!(names(place.path()).is_empty(), "{:?}", names(place.path()));
}

/// Needs permission to mount a tiny file system in a private namespace; prints a note without it.
#[test]
fn a_full_disk_fails_the_run_with_one_message_and_leaves_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = file(&folder, "fine.ron", &small(FULL_MESH));
    let disk = folder.path().join("disk");
    std::fs::create_dir(&disk).unwrap();
    let script = "mount -t tmpfs -o size=32k tmpfs \"$0\" || exit 99
        \"$1\" run \"$2\" --out \"$0/out\"; code=$?
        ls -A \"$0\"; exit $code";
    let output = crate::without_cache("unshare")
        .args(["--user", "--map-root-user", "--mount", "sh", "-c", script])
        .args([disk.as_os_str(), env!("CARGO_BIN_EXE_lightcone").as_ref(), scenario.as_ref()])
        .current_dir(root())
        .output();
    let output = match output {
        Ok(output) if !matches!(output.status.code(), Some(99 | 125..) | None) => output,
        other => {
            let _ = writeln!(std::io::stderr(), "skipped: no tiny file system could be mounted: {other:?}");
            return;
        }
    };
    let message = String::from_utf8(output.stderr).unwrap();
    if output.status.code() == Some(1) && message.starts_with("unshare:") {
        let _ = writeln!(std::io::stderr(), "skipped: no name space of our own: {message}");
        return;
    }
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert_eq!(message.matches("error:").count(), 1, "{message}");
    assert!(message.contains("disk/out") && message.contains("No space left"), "{message}");
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "", "the disk is empty again");
}

#[test]
fn wrong_usage_is_bad_input() {
    for args in [&["bogus"][..], &[], &["check"], &["completions", "tcl"], &["check", "a", "--seed", "x"]] {
        assert_eq!(lightcone(args).status.code(), Some(2), "{args:?}");
    }
}

#[test]
fn new_writes_a_scenario_that_checks_and_never_overwrites() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("mine.ron").display().to_string();
    assert!(fine(&["new", &path]).contains("wrote"));
    assert!(fine(&["check", &path]).ends_with("\nfine\n"));
    assert!(refused(&["new", &path]).contains("exists"));
    assert_eq!(fine(&["new"]), std::fs::read_to_string(&path).unwrap());
    assert!(refused(&["new", &folder.path().join("no/x.ron").display().to_string()]).contains("folder"));
}

/// Exit code, output and messages.
fn told(output: Output) -> (Option<i32>, String, String) {
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

/// One run per arm, for tests that do not look at the answer.
const ONCE: [&str; 3] = ["--no-probes", "--replications", "1"];

/// Makes a run of any shipped scenario quick.
const TINY: [&str; 8] =
    ["--set", "nodes.count=30", "--set", "run.blocks=2", "--set", "run.warm_up=0", "--set", "workload=Empty"];

#[test]
fn what_comes_with_the_program_is_there_by_name_in_an_empty_folder() {
    let folder = tempfile::tempdir().unwrap();
    let call = |args: &[&str]| told(called_in(folder.path(), args));
    let (code, text, messages) = call(&[&["run", "quickstart", "--quiet"][..], &TINY, &ONCE].concat());
    assert_eq!((code, messages.as_str()), (Some(0), ""), "{text}");
    assert!(text.contains("\nreport results/quickstart/report.html\n"), "{text}");
    let manifest = std::fs::read_to_string(folder.path().join("results/quickstart/manifest.json")).unwrap();
    assert!(
        manifest.contains("\"command\": \"lightcone run quickstart --quiet --set nodes.count=30"),
        "{manifest}"
    );

    let (code, text, _) = call(&["sweep", "plan", "cores-x-bandwidth"]);
    assert!(code == Some(0) && text.contains("  scenario     quickstart\n"), "{text}");
    let (code, job, _) = call(&["sweep", "emit", "slurm", "cores-x-bandwidth"]);
    assert!(code == Some(0) && job.contains("lightcone sweep run cores-x-bandwidth --out /"), "{job}");
    let (code, text, _) =
        call(&[&["diff", "quickstart", "how-fast", "--set", "compare=[]"][..], &TINY].concat());
    assert!(code == Some(0) && text.contains("\nhistories: "), "{text}");
    let (code, text, _) = call(&["list", "--all"]);
    assert!(code == Some(0) && text.contains("  quickstart ") && text.contains("  mesh-degree "), "{text}");
}

#[test]
fn an_earlier_run_of_other_inputs_is_moved_aside_and_its_new_place_told() {
    let folder = tempfile::tempdir().unwrap();
    file(&folder, "mine.ron", &small(FULL_MESH));
    let run = |more: &[&str]| {
        told(called_in(folder.path(), &[&["run", "mine", "--quiet"][..], &ONCE, more].concat()))
    };
    let results = folder.path().join("results");
    let (_, first, _) = run(&[]);
    assert_eq!(run(&[]).1.matches("note:").count(), 0, "the same inputs again");
    assert_eq!(names(&results), ["mine"]);
    let (_, text, _) = run(&["--seed", "2"]);
    assert!(
        text.lines().any(|line| line.starts_with("note: ") && line.ends_with("results/mine-2")),
        "{text}"
    );
    let digest = |text: &str| text.split("\ndigest ").nth(1).unwrap()[..32].to_owned();
    let manifest = std::fs::read_to_string(results.join("mine-2/manifest.json")).unwrap();
    assert!(manifest.contains(&digest(&first)) && !manifest.contains(&digest(&text)));
    // On request, it is kept and the new one is written next to it; or it is deleted.
    assert!(run(&["--seed", "3", "--keep"]).1.contains("report results/mine-3/report.html"));
    assert!(run(&["--seed", "4", "--overwrite"]).1.contains("report results/mine/report.html"));
    assert_eq!(names(&results), ["mine", "mine-2", "mine-3"]);
    // A folder that was named is left alone.
    let (code, _, message) = run(&["--out", "results/mine"]);
    assert!(code == Some(2) && message.contains("already holds results"), "{message}");
}

#[test]
fn of_two_runs_at_once_none_is_lost() {
    let folder = tempfile::tempdir().unwrap();
    file(&folder, "mine.ron", &small(FULL_MESH));
    let start = |seed: u32, out: &[&str]| {
        let mut program = crate::command();
        let seed = seed.to_string();
        program.args(["run", "mine.ron", "--quiet", "--seed", &seed]).args(ONCE);
        program.args(out).current_dir(folder.path());
        program.stdout(std::process::Stdio::piped()).spawn().unwrap()
    };
    let out = &["--out", "results/mine"][..];
    let running: Vec<_> = (1..=6).map(|seed| start(seed, if seed > 4 { out } else { &[] })).collect();
    let done = running.into_iter().map(|run| run.wait_with_output().unwrap());
    // A call with a named folder may find it taken before it starts; no other fails.
    let finished = done.filter(|output| output.status.success()).count();
    assert!(finished >= 4, "{finished}");
    let results = folder.path().join("results");
    assert_eq!(names(&results).len(), finished, "{:?}", names(&results));
}

#[test]
fn a_file_wins_over_a_shipped_scenario_of_its_name_and_that_is_told() {
    let folder = tempfile::tempdir().unwrap();
    file(&folder, "quickstart.ron", &small(FULL_MESH).replace("seed: 1", "seed: 77"));
    for name in ["quickstart", "quickstart.ron"] {
        let (code, resolved, messages) = told(called_in(folder.path(), &["check", "--resolved=json", name]));
        assert_eq!(code, Some(0), "{messages}");
        let model: serde_json::Value = serde_json::from_str(&resolved).unwrap();
        assert_eq!(model["seed"], 77);
        assert!(messages.starts_with("note: the file `quickstart.ron` is used"), "{messages}");
    }
    let (_, text, messages) = told(called_in(folder.path(), &["check", "how-fast"]));
    assert!(text.ends_with("\nfine\n") && messages.is_empty(), "{text}{messages}");
}

#[test]
fn a_name_that_is_none_is_refused_with_what_was_meant() {
    for (args, meant) in [
        (&["run", "quikstart"][..], "`quickstart`"),
        (&["check", "scenario/quickstart.ron"], "`quickstart`"),
        (&["run", "cores-x-bandwidth"], "`lightcone sweep run cores-x-bandwidth`"),
        (&["sweep", "run", "core-x-bandwidth"], "`cores-x-bandwidth`"),
        (&["sweep", "plan", "quickstart"], "`lightcone run quickstart`"),
        (&["diff", "quickstart", "how-fsat"], "`how-fast`"),
        (&["new", "--from", "quickstrat"], "`quickstart`"),
    ] {
        let message = refused(args);
        assert!(message.contains(meant), "{args:?}: {message}");
    }
}

#[test]
fn whatever_is_shipped_can_be_started_from() {
    let folder = tempfile::tempdir().unwrap();
    let call = |args: &[&str]| told(called_in(folder.path(), args));
    let (code, _, points) = call(&["new"]);
    assert!(
        code == Some(0) && points.contains("`lightcone list`") && points.contains("--from NAME"),
        "{points}"
    );
    let (code, text, _) = call(&["new", "my chain.ron", "--from", "quickstart"]);
    assert_eq!(
        (code, text.as_str()),
        (Some(0), "wrote my chain.ron; try `lightcone check 'my chain.ron'`\n")
    );
    let shipped = std::fs::read_to_string(root().join("scenarios/quickstart.ron")).unwrap();
    assert_eq!(std::fs::read_to_string(folder.path().join("my chain.ron")).unwrap(), shipped);
    // Without its ending, too.
    assert_eq!(call(&["check", "my chain"]).0, Some(0));
    for sweep in ["cores-x-bandwidth", "block-size-x-interval", "exec-speed-x-latency", "mesh-degree"] {
        assert_eq!(call(&["new", "mine.ron", "--from", sweep]).0, Some(0));
        let (code, text, messages) = call(&["sweep", "plan", "mine.ron"]);
        assert!(code == Some(0) && text.contains("  scenario     quickstart\n"), "{text}{messages}");
        std::fs::remove_file(folder.path().join("mine.ron")).unwrap();
    }
}

/// In the program's output, in its messages, and where it echoes its arguments.
#[test]
fn text_from_users_never_steers_the_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let scenario = small(
        "network: (topology: FullMesh), compare: [(\"\u{202e}drawkcab\", { \"network.bandwidth\": \"2x\" })],",
    );
    file(&folder, "mine.ron", &format!("// Question: is \u{1b}[31mthis\u{1b}[0m red?\n{scenario}"));
    let call = |args: &[&str]| told(called_in(folder.path(), args));
    let (code, text, _) = call(&["check", "mine"]);
    assert!(code == Some(0) && text.contains("question     is \\u001b[31mthis\\u001b[0m red?\n"), "{text}");
    assert!(text.contains("arm          \\u202edrawkcab\n"), "{text}");
    let (code, _, message) = call(&["check", "\u{1b}[2Jabsent"]);
    assert!(code == Some(2) && message.contains("\\u001b[2Jabsent"), "{message:?}");
    for args in [&["\u{1b}[2J"][..], &["check", "mine", "--seed", "\u{1b}[2J"]] {
        let (code, _, message) = call(args);
        assert!(code == Some(2) && !message.contains('\u{1b}'), "{message:?}");
    }
}

#[test]
fn a_run_is_finished_though_nobody_reads_what_it_says() {
    let folder = tempfile::tempdir().unwrap();
    // An arm without effect: a warning is written before it runs.
    file(
        &folder,
        "mine.ron",
        &small("network: (topology: FullMesh), compare: [(\"same\", { \"nodes.count\": 4 })],"),
    );
    let mut program = crate::command();
    program.args(["run", "mine", "--quiet"]).args(ONCE).current_dir(folder.path());
    let mut running = program.stdout(std::process::Stdio::piped()).spawn().unwrap();
    drop(running.stdout.take());
    assert!(running.wait().unwrap().success());
    assert!(folder.path().join("results/mine/report.html").is_file());
}

#[test]
fn progress_is_told_as_json_to_a_program_that_asks() {
    let folder = tempfile::tempdir().unwrap();
    file(&folder, "mine.ron", &small(FULL_MESH));
    let mut program = crate::command();
    program.args(["run", "mine"]).current_dir(folder.path()).env("LIGHTCONE_PROGRESS", "json");
    let (code, _, lines) = told(program.output().unwrap());
    assert_eq!(code, Some(0));
    let pictures: Vec<serde_json::Value> =
        lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let last = pictures.last().unwrap()["progress"][0].as_str().unwrap();
    assert!(last.starts_with("base ") && last.contains(" s simulated in "), "{last}");
}

#[test]
fn rows_are_shown_while_a_run_goes_on_and_change_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let run = |out: &str, progress: &str| {
        let mut program = crate::command();
        program.args([
            "run",
            "quickstart",
            "--no-probes",
            "--replications",
            "3",
            "--threads",
            "1",
            "--out",
            out,
        ]);
        for change in ["nodes.count=100", "workload=Users(rate: \"5 tx/s\", accounts: 100)"] {
            program.args(["--set", change]);
        }
        let (code, _, lines) =
            told(program.current_dir(folder.path()).env("LIGHTCONE_PROGRESS", progress).output().unwrap());
        assert_eq!(code, Some(0), "{lines}");
        (lines, std::fs::read_to_string(folder.path().join(out).join("summary.json")).unwrap())
    };
    let ((shown, watched), (silent, unwatched)) = (run("a", "json"), run("b", ""));
    assert_eq!((silent.as_str(), watched), ("", unwatched));
    assert!(
        shown.lines().any(|line| line.contains("So far, from ") && line.contains("\"  base ")),
        "{shown}"
    );
    assert!(!shown.lines().last().unwrap().contains("So far"), "{shown}");
}

#[test]
fn a_scenario_without_its_command_is_told_how_it_is_run() {
    assert!(refused(&["quickstart"]).contains("`lightcone run quickstart`"));
    assert!(refused(&["scenarios/quickstart.ron"]).contains("`lightcone run scenarios/quickstart.ron`"));
}

#[test]
fn explain_tells_unit_default_and_choices() {
    let slot = fine(&["explain", "chain.slot"]);
    assert!(slot.contains("ns, us, ms, s, min or h") && slot.contains("\"12 s\""), "{slot}");
    assert!(fine(&["explain", "network.gossip"]).contains("Flood"));
    assert!(fine(&["explain", "final_p95_ms"]).contains("unit: ms\n  better: lower"));
    assert!(fine(&["explain", "metrics"]).lines().any(|line| line == "block_interval_ms"));
    assert!(fine(&["explain", "keys"]).lines().count() > 60);
    assert!(fine(&["explain"]).contains("\n  network "));
    assert!(refused(&["explain", "network.gosip"]).contains("network.gossip"));
    assert!(refused(&["explain", "gosip"]).contains("network.gossip"));
}

#[test]
fn explain_prints_the_file_of_a_preset() {
    let file = include_str!("../../../sim-core/data/presets/mainnet.ron");
    assert_eq!(fine(&["explain", "preset", "mainnet"]), file);
    assert!(fine(&["explain", "preset", "op-like"]).starts_with("OP Mainnet"));
    assert!(refused(&["explain", "preset", "solana"]).contains("solana-alpenglow"));
}

#[test]
fn explain_finds_keys_by_the_names_of_the_field() {
    for (term, key) in [
        (&["focil"][..], "consensus.inclusion_lists"),
        (&["EIP-7805"], "consensus.inclusion_lists"),
        (&["inclusion", "list"], "consensus.inclusion_lists"),
        (&["PTC"], "consensus.payload"),
        (&["Engine API"], "chain.steps"),
        (&["verification time"], "chain.steps"),
        (&["7732"], "consensus.payload: Later"),
        (&["PeerDAS"], "chain.data_columns"),
        (&["eip4844"], "chain.blobs"),
        (&["mev-boost"], "chain.builders"),
        (&["BAL"], "execution.algorithm: AccessList"),
        (&["Turbine"], "network.gossip: Coded"),
    ] {
        let text = fine(&[&["explain"], term].concat());
        assert!(text.lines().any(|line| line.trim() == key), "{term:?}: {text}");
        assert!(!text.contains("chains."), "{term:?}: {text}");
    }
}

#[test]
fn list_shows_scenarios_with_their_question() {
    let text = fine(&["list", "--all"]);
    for snippet in
        ["quickstart.ron", "what limits", "aws-2026", "attester", "ideal-ethereum", "reth-trie-2026"]
    {
        assert!(text.contains(snippet), "{snippet}");
    }
    assert!(refused(&["list", "--dir", "no-such-folder"]).contains("no-such-folder"));
}

#[test]
fn list_fits_on_two_screens_and_all_adds_the_rest() {
    let [brief, all] = [&["list"][..], &["list", "--all"]].map(fine);
    assert!(brief.lines().count() <= 2 * 25, "{brief}");
    let mut others = 0;
    for file in FileKind::Scenario.shipped().iter().chain(FileKind::Sweep.shipped()) {
        let row = format!("\n  {}  ", file.name);
        assert!(all.contains(&row) && brief.contains(&row) == file.is_featured(), "{}", file.name);
        others += usize::from(!file.is_featured());
    }
    for snippet in
        [&format!("--all` adds {others} "), "aws-2026", "attester", "ideal-ethereum", "reth-trie-2026"]
    {
        assert!(brief.contains(snippet), "{snippet}");
    }
    // A user's own files are listed without the option, also under a shipped name.
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("scenarios")).unwrap();
    file(&folder, "scenarios/quickstart.ron", "// Question: is it mine?\n()");
    assert!(told(called_in(folder.path(), &["list"])).1.contains("is it mine?"));
}

#[test]
fn the_name_of_a_replaced_scenario_is_refused_with_its_replacement() {
    let folder = tempfile::tempdir().unwrap();
    let sweep = file(&folder, "mine.ron", r#"(version: 2, scenario: "fragmentation", axes: [])"#);
    for args in [
        &["run", "fragmentation"][..],
        &["check", "fragmentation.ron"],
        &["link", "fragmentation"],
        &["diff", "quickstart", "fragmentation"],
        &["find", "chain.gas_limit", "fragmentation", "--until", "missed_votes <= 1 %"],
        &["new", "--from", "fragmentation"],
        &["sweep", "plan", &sweep],
    ] {
        let message = refused(args);
        assert!(
            message.contains("`fragmentation` was replaced by `speed-and-bandwidth`"),
            "{args:?}: {message}"
        );
    }
    // This is a user's file.
    assert!(!refused(&["run", "mine/fragmentation.ron"]).contains("replaced"));
}

#[test]
fn results_sweeps_and_links_of_a_replaced_scenario_open_without_it() {
    let folder = tempfile::tempdir().unwrap();
    let call = |line: &str| {
        let (code, text, messages) = told(called_in(folder.path(), &Vec::from_iter(line.split(' '))));
        assert_eq!(code, Some(0), "{line}: {messages}");
        text
    };
    // A file without an extension is stored under its bare name, as the built-in scenario was.
    let text = small(FULL_MESH);
    let scenario = file(&folder, "bandwidth-wall", &text);
    let axes = r#"axes: [(name: "speed", levels: [("1x", {}), ("2x", { "execution.speed": 2 })])]"#;
    file(&folder, "grid.ron", &format!(r#"(version: 2, scenario: "bandwidth-wall", {axes})"#));
    call("run bandwidth-wall --vs execution.speed=2 --replications 2 --no-probes --out run");
    call("sweep run grid.ron --replications 2 --out sweep");
    let link = call("link bandwidth-wall");
    let open = || {
        let commands = [
            "compare run run",
            "diff run run",
            "sweep status sweep",
            "sweep merge sweep",
            "sweep report sweep",
        ];
        commands.into_iter().for_each(|line| _ = call(line));
        let data = |name: &str| {
            call(&format!("plot {name} --out {name}.svg --overwrite"));
            std::fs::read_to_string(folder.path().join(format!("{name}.csv"))).unwrap()
        };
        (["run", "sweep"].map(data), std::fs::read(folder.path().join("sweep/runs.parquet")).unwrap())
    };
    let before = open();
    std::fs::remove_file(scenario).unwrap();
    assert!(told(called_in(folder.path(), &["check", "bandwidth-wall"])).2.contains("was replaced by"));
    assert!(open() == before);
    assert_eq!(call(&format!("new --from {}", link.trim())), text);
}

#[test]
fn schema_and_completions_are_printed() {
    let schema: serde_json::Value = serde_json::from_str(&fine(&["schema"])).unwrap();
    assert_eq!(schema["title"], "Lightcone scenario");
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        assert!(fine(&["completions", shell]).contains("lightcone"));
    }
}

#[test]
fn a_link_carries_a_scenario_back_into_a_file_and_a_bad_one_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let text = "// Mine.\n(version: 1, nodes: (count: 40))\n";
    let url = fine(&["link", &file(&folder, "mine.ron", text), "--site", "https://example.org/sim/"]);
    assert!(url.starts_with("https://example.org/sim/#scenario="), "{url}");
    assert_eq!(fine(&["new", "--from", &url]), text);
    assert!(refused(&["new", "--from", &url[..url.len() - 9]]).contains("incomplete or was edited"));
    assert!(refused(&["link", "mainnet-blocks"]).contains("a link carries no files"));
    assert!(refused(&["link", &file(&folder, "slip.ron", "(version: 1, nodse: ())")]).contains("`nodes`"));
}

/// Equal models have equal digests.
#[test]
fn a_preset_is_the_same_by_name_as_a_new_file_and_through_a_link() {
    let folder = tempfile::tempdir().unwrap();
    let resolved = |name: &str| fine(&["check", "--resolved=json", name]);
    for preset in sim_scenario::presets::all() {
        let copy = fine(&["new", "--from", preset.name]);
        let linked = fine(&["new", "--from", fine(&["link", preset.name]).trim()]);
        assert_eq!(copy, linked);
        assert!(resolved(&file(&folder, "copy.ron", &copy)) == resolved(preset.name), "{}", preset.name);
    }
}

#[test]
fn check_lists_the_keys_of_a_preset_that_have_lost_their_effect() {
    let text = |set: &str| fine(&["check", "ideal-ethereum", "--set", "nodes.count=30", "--set", set]);
    assert!(text("consensus=Voting()").contains("the preset's `chain.build_ahead` has no effect: "));
    assert!(!text("seed=2").contains("unused"));
    let text = |set: &str| fine(&["check", "mainnet", "--set", "nodes.count=30", "--set", set]);
    let broadcast = text(r#"consensus=Broadcast(interval: "12 s", payload: "20 kB")"#);
    assert!(
        broadcast.contains("the preset's `execution.algorithm` has no effect: with Broadcast"),
        "{broadcast}"
    );
    assert!(!text("seed=2").contains("unused"));
}

#[test]
fn a_variable_sets_the_available_memory() {
    let mut command = crate::command();
    let output = command.args(["check", "quickstart"]).env("LIGHTCONE_MEMORY_MIB", "1").output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && message.contains("memory"), "{message}");
}
