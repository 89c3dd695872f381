//! The extensions against closed forms and the conformance suite, and the program that registers them.

mod dissemination;

use sim_core::extension::{RegisterError, conformance, register_workload};
use sim_core::observe::record::Ending;
use sim_core::scenario::written;
use sim_core::{ArmSummary, Changes, Library, Model, Scenario, Simulation, summarise};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Once;

/// All nodes are 100 ms apart, and nothing else takes more than a few milliseconds.
fn text(consensus: &str, rest: &str) -> String {
    format!(
        r#"(version: 2, host: None, base: "hotstuff", run: (blocks: 20, warm_up: 2), nodes: (count: 16, regions: "even"), chain: (slot: "10 ms"),
        network: (connections: (), latency: "uniform-100ms", jitter: Off, topology: FullMesh, gossip: Direct), workload: Empty,
        execution: (profile: "trie-2026"), consensus: {consensus}, {rest})"#
    )
}

fn register() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| example_extensions::register().expect("the names are free"));
}

fn resolved(text: &str, set: &[&str]) -> Result<Model, String> {
    register();
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &changes);
    scenario.map(|scenario| scenario.base).map_err(|error| error.to_string())
}

fn run(text: &str, set: &[&str]) -> ArmSummary {
    let mut simulation =
        Simulation::of(resolved(text, set).unwrap_or_else(|error| panic!("{error}"))).expect("a plan");
    simulation.run().expect("it runs");
    summarise(&simulation.finish())
}

fn metric(summary: &ArmSummary, name: &str) -> f64 {
    summary.metrics.metrics[name].unwrap_or(f64::NAN)
}

#[test]
fn all_extensions_conform() {
    register();
    let results = [
        conformance::check_consensus("Simplex()"),
        conformance::check_consensus("Minimmit()"),
        conformance::check_dissemination("PushPull()"),
        conformance::check_workload("HotAccount(share: 0.5)"),
    ];
    results.into_iter().for_each(|result| result.unwrap_or_else(|violation| panic!("{violation}")));
}

#[test]
fn views_and_finality_take_as_many_message_delays_as_the_papers_say() {
    for (consensus, delays) in [("Simplex()", [2.0, 3.0]), ("Minimmit()", [2.0, 2.0])] {
        let summary = run(&text(consensus, ""), &[]);
        for (name, delays) in ["block_interval_ms", "final_p95_ms"].into_iter().zip(delays) {
            // Building and executing an empty block add a few milliseconds.
            assert!(
                (0.0..6.0).contains(&(metric(&summary, name) - 100.0 * delays)),
                "{consensus}: {name} {}",
                metric(&summary, name)
            );
        }
        assert_eq!((summary.blocks_canonical, summary.missed_votes_share), (20, 0.0), "{consensus}");
    }
}

#[test]
fn finality_survives_exactly_as_many_silent_nodes_as_the_quorum_allows() {
    // Of 16 nodes, f is 5 under n >= 3f + 1, and 3 under n >= 5f + 1.
    for (consensus, faulty) in [("Simplex()", 5), ("Minimmit()", 3)] {
        for silent in [faulty, faulty + 1] {
            let kills: String =
                (0..silent).map(|node| format!(r#"(at: "1 ms", change: Kill(Node({node}))), "#)).collect();
            let summary = run(&text(consensus, &format!("interventions: [{kills}]")), &[]);
            let finalised = summary.to_final.samples > summary.to_final.missing;
            let expected = if silent == faulty { (true, Ending::Complete) } else { (false, Ending::Stalled) };
            assert_eq!(
                (finalised, summary.chains[0].measurement.ending),
                expected,
                "{consensus} with {silent} silent"
            );
        }
    }
}

#[test]
fn extensions_work_together_with_users_and_on_a_second_chain() {
    let second = r#"chains: [(name: "second", consensus: Minimmit(), workload: HotAccount(), chain: (gas_limit: "210 kgas"))]"#;
    let set = [
        "network.gossip=PushPull(fan_out: 15)",
        r#"chain.slot="300 ms""#,
        r#"workload=Users(rate: "20 tx/s", accounts: 100)"#,
    ];
    let summary = run(&text("Simplex()", second), &set);
    assert!(summary.user_final.p50_ns.is_some_and(|ns| ns < 2_000_000_000), "{:?}", summary.user_final);
    // Ten transfers every 300 ms.
    assert!((summary.chains[1].transactions_per_second - 33.3).abs() < 0.5, "{:?}", summary.chains[1]);
}

#[test]
fn an_l1_that_is_a_venue_refuses_the_workload_of_an_extension() {
    let text = r#"(version: 2, economy: (l1: ()), rollups: [Fleet(preset: "op-like")])"#;
    assert!(resolved(text, &["workload=Empty"]).is_ok());
    assert!(resolved(text, &["workload=HotAccount()"]).is_err_and(|error| error.contains("economy.l1")));
}

#[test]
fn a_hot_account_saves_reads_of_cold_state() {
    let execution_ms = |share: &str| {
        metric(
            &run(&text("Simplex()", ""), &["run.blocks=2", &format!("workload=HotAccount(share: {share})")]),
            "mean_execution_ms",
        )
    };
    // A transfer reads two cold accounts, or one if its sender is hot. Transfers of one sender do not wait for each other.
    let [none, half, all] = ["0", "0.5", "1"].map(execution_ms);
    assert!(all < half && half < none, "{all} {half} {none}");
}

#[test]
fn a_plan_with_extensions_is_written_as_a_scenario_that_gives_it_again() {
    let set = [r#"network.protocols.Block=PushPull(wait: "7 ms")"#, "workload=HotAccount(share: 0.25)"];
    let first = resolved(&text(r#"Minimmit(vote: "1 kB")"#, ""), &set).expect("a plan");
    assert_eq!(resolved(&written::file(&first), &[]), Ok(first));
}

#[test]
fn bad_input_gets_one_clear_message() {
    let error = |consensus: &str| resolved(&text(consensus, ""), &[]).expect_err("refused");
    for (consensus, expected) in [
        ("Kudzu()", "the program that registers it"),
        ("Simplx()", "did you mean `Simplex`?"),
        (r#"Simplex(timeot: "1 s")"#, "did you mean `timeout`?"),
        (r#"Simplex(timeout: "1 MB")"#, "consensus.timeout"),
        (r#"Simplex(timeout: "1 ms")"#, "no view would last long enough"),
        (r#"Simplex(vote: "0 B")"#, "a vote cannot be empty"),
    ] {
        assert!(error(consensus).contains(expected), "{}", error(consensus));
    }
    assert_eq!(example_extensions::register(), Err(RegisterError::Taken("Simplex")));
    struct Nothing;
    impl sim_core::extension::Workload for Nothing {
        fn block(
            &self,
            _: &sim_core::extension::BlockContext,
        ) -> (sim_core::extension::evm::MemoryState, Vec<sim_core::extension::evm::TxEnv>) {
            Default::default()
        }
    }
    let named = |name| register_workload(name, 1, |(): &()| Ok(Nothing));
    assert_eq!(
        [named("Empty"), named("my workload")],
        [Err(RegisterError::Taken("Empty")), Err(RegisterError::Name("my workload"))]
    );
    named("Nothing").expect("the name is free");
    assert!(conformance::check_workload("Nothing").is_err());
}

/// Runs this crate's program in a folder, and returns its output.
fn program(folder: &Path, arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_example-extensions"))
        .env("LIGHTCONE_CACHE", "off")
        .current_dir(folder)
        .args(arguments)
        .output()
        .expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{text}");
    text.into_owned()
}

#[test]
fn the_program_runs_arms_a_sweep_and_find_over_a_parameter_of_its_own() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    fs::write(
        dir.join("a.ron"),
        text(r#"Simplex(timeout: "1 s")"#, r#"compare: [("one round", { "consensus": Minimmit() })]"#),
    )
    .expect("written");
    assert!(program(dir, &["explain", "consensus"]).contains("Minimmit"));
    program(dir, &["run", "a.ron", "--replications", "1", "--out", "run", "--quiet"]);

    // A view takes two delays of 100 ms. With a shorter timeout no node votes to finalise.
    let found = program(
        dir,
        &[
            "find",
            "consensus.timeout=50 ms..1 s",
            "a.ron",
            "--set",
            "compare=[]",
            "--until",
            "final_p95 <= 400 ms",
            "--replications",
            "2",
            "--quiet",
        ],
    );
    let limit_ms: f64 =
        found.split("down to ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok()).expect(&found);
    assert!((200.0..216.0).contains(&limit_ms), "{found}");

    let sweep = r#"(version: 2, scenario: "a.ron", replications: Fixed(1), axes: [(path: "consensus.vote", from: "100 B", to: "10 kB", steps: 3, scale: Log)])"#;
    fs::write(dir.join("sweep.ron"), sweep).expect("written");
    for verb in ["run", "merge", "report"] {
        program(dir, &["sweep", verb, "sweep.ron", "--out", "sweep"]);
    }
    assert_eq!(
        fs::read_dir(dir.join("sweep/runs"))
            .expect("runs")
            .flatten()
            .flat_map(|engine| fs::read_dir(engine.path()).expect("an engine"))
            .count(),
        3
    );

    // Its results open in a program that lacks the extension, which only cannot run them again.
    let manifest = fs::read_to_string(dir.join("run/manifest.json")).expect("a manifest");
    fs::write(dir.join("run/manifest.json"), manifest.replace(r#""name": "Simplex""#, r#""name": "Absent""#))
        .expect("written");
    let record = sim_core::read_results(&dir.join("run")).expect("it opens").records.remove(0);
    assert_eq!(summarise(&record).blocks_canonical, 20);
    let refused = Simulation::of(record.model).err().expect("refused").to_string();
    assert!(refused.contains("does not have the extension Absent (version 1)"), "{refused}");
}

#[test]
fn simplex_and_minimmit_as_voting_rules_agree_with_the_extensions() {
    let minimmit = r#"Voting(pipelined: false, votes_to: All, rounds: 1, quorum: "43 %", finality: "81 %", certificates: true)"#;
    // Of 16 nodes, Minimmit's quorums are 7 and 13.
    for (extension, rules) in [
        ("Simplex()", "Voting(pipelined: false, votes_to: All, certificates: true)"),
        ("Minimmit()", minimmit),
    ] {
        for faults in ["", r#"interventions: [(at: "0 s", change: Kill(Nodes(share: 0.15)))]"#] {
            let set = [r#"network.latency="aws-2026""#, "run.blocks=100", r#"consensus.timeout="1 s""#];
            let [a, b] = [extension, rules].map(|consensus| run(&text(consensus, faults), &set));
            for name in ["block_interval_ms", "final_p50_ms"] {
                let ratio = metric(&a, name) / metric(&b, name);
                assert!((ratio - 1.0).abs() < 0.03, "{extension} {faults}: {name} {ratio}");
            }
        }
    }
}
