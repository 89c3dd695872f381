//! Limits that a chain takes from the frontier of what its validators sustain.

use crate::common::uniform::number;
use sim_core::sweep::find::{self, Asked, Extras, Progress, Question, page};
use sim_core::sweep::sensitivity::variations::LEVERS;
use sim_core::{ArmSummary, Changes, Library, Model, Scenario, Simulation, summarise};
use sim_report::bottleneck::{first_probes, probe};
use sim_report::metrics::{self, Value};
use sim_scenario::written;
use std::num::NonZeroUsize;

const BASE: &str = r#"(version: 1, host: None, seed: 3, run: (blocks: 3, warm_up: 1), network: (topology: FullMesh, jitter: Off), workload: Empty,
    nodes: (count: 10, regions: { "us-east-1": 1 }, hardware: "datacenter", stake: Equal),
    chain: (gas_limit: "30 Mgas", blobs: (target: 4, max: 6), frontier: (table: "limits.csv")))"#;

/// At 1x, the deadline suffices for 120 Mgas or for 24 blobs. The last row of each curve leaves a hundredth of it for gas.
fn table() -> String {
    let rows = |(speed, bandwidth): (f64, f64)| {
        [0.0, 0.99].map(|part| {
            format!(
                "{speed},{bandwidth},{:.2},{:.0}\n",
                24.0 * bandwidth * part,
                120e6 * speed * (1.0 - part)
            )
        })
    };
    let grid =
        [1.0, 2.0, 8.0].into_iter().flat_map(|speed| [1.0, 2.0, 8.0].map(|bandwidth| (speed, bandwidth)));
    format!("speed,bandwidth,blobs,gas_limit\n{}", grid.flat_map(rows).collect::<String>())
}

fn changes(set: &[&str]) -> Changes {
    Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() }
}

fn parse(text: &str, table: &str, set: &[&str]) -> Result<Scenario, String> {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("limits.csv"), table).expect("written");
    let path = folder.path().join("a.ron");
    Scenario::parse(text, &path, &Library::of(&path), &changes(set)).map_err(|error| error.to_string())
}

fn model_of(set: &[&str]) -> Model {
    parse(BASE, &table(), set).expect("a scenario").base
}

/// The gas limit in Mgas, and the target and the maximum of the blobs.
fn limits(model: &Model) -> [u64; 3] {
    let market = model.chains[0].blobs.as_ref().expect("it has blobs").market;
    [model.chains[0].gas_limit / 1_000_000, market.target_blobs, market.max_blobs]
}

fn run(model: Model) -> ArmSummary {
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().expect("it runs");
    summarise(&simulation.finish())
}

#[test]
fn each_rule_uses_up_the_deadline() {
    // The given gas and the given blobs each take a quarter of it.
    let cases: [(&[&str], _); 8] = [
        (&[], [60, 8, 12]),
        (&["chain.frontier.rule=Gas"], [90, 4, 6]),
        (&["chain.frontier.rule=Blobs"], [30, 12, 18]),
        (&["chain.frontier.share=0.75"], [45, 6, 9]),
        (&["execution.speed=2"], [80, 11, 16]),
        (&["execution.speed=2", "chain.frontier.rule=Blobs"], [30, 14, 21]),
        (&["network.bandwidth=2", "chain.frontier.rule=Gas"], [105, 4, 6]),
        // Between two speeds of the table.
        (&["execution.speed=3", "chain.frontier.rule=Gas"], [270, 4, 6]),
    ];
    for (set, expected) in cases {
        assert_eq!(limits(&model_of(set)), expected, "{set:?}");
    }
    assert_eq!(model_of(&["chain.blobs=None"]).chains[0].gas_limit, 120_000_000);
}

#[test]
fn probes_and_levers_move_the_limits() {
    let base = model_of(&["chain.frontier.rule=Gas"]);
    let mut probed: Vec<u64> = first_probes(&base).iter().map(|probe| limits(probe)[0]).collect();
    probed.retain(|mgas| *mgas != 90);
    probed.sort_unstable();
    assert_eq!(probed, [105, 180]);
    for ((_, lever), key) in LEVERS.iter().zip(["execution.speed=1.1", "network.bandwidth=1.1"]) {
        let mut varied = base.clone();
        lever(&mut varied).expect("it applies");
        assert!(varied == model_of(&["chain.frontier.rule=Gas", key]), "{key}");
    }
}

#[test]
fn probes_of_a_delay_keep_the_limits() {
    let base = model_of(&["chain.frontier.rule=Gas"]);
    let runs = [metrics::Values::from_fn(|_| Value::Number(1.0))];
    for (metric, most) in [("verified_p95_ms", 90), ("gas_per_second", 180)] {
        let first =
            probe(&base, metrics::find(metric).expect("a metric"), &runs, |models| Err(models.to_vec()));
        assert_eq!(first.expect_err("it probes").iter().map(|model| limits(model)[0]).max(), Some(most));
    }
}

#[test]
fn a_plan_with_a_frontier_is_written_back() {
    let further = r#"chains=[(name: "b"), (name: "c", chain: (frontier: None))]"#;
    for set in [
        &["chain.frontier.share=0.6", further][..],
        &["chain.frontier.rule=Blobs"],
        &["chain.blobs=None", "rollups=[Fleet()]"],
    ] {
        let text = written::file(&model_of(set));
        assert!(parse(&text, &table(), &[]).expect(&text).base == model_of(set), "{text}");
    }
}

#[test]
fn a_table_without_an_answer_is_refused_and_a_doubtful_one_is_named() {
    let full = table();
    let refused: [(&str, &[&str], _); 6] = [
        (&full, &["execution.speed=9"], "`execution.speed` is 9x, and the table covers 1x to 8x"),
        (
            &full,
            &["chain.frontier.rule=Gas", "chain.blobs.max=30"],
            "no block with the blobs of `chain.blobs`",
        ),
        (&full, &["chain.frontier.share=0.1"], "blobs up to 1 per block"),
        (&full, &["chain.frontier.share=0.25", "chain.blobs.others=4"], "more than the 3"),
        ("arm,limit_gas\nbase,90000000\n", &[], "no block with blobs"),
        ("blobs,limit_gas,open\n0,,holds with none of 5 values\n", &[], "the frontier is empty"),
    ];
    for (table, set, cause) in refused {
        let error = parse(BASE, table, set).expect_err(cause);
        assert!(error.contains(cause), "{error}");
    }
    let warnings = |table: &str| {
        format!("{:?}", parse(BASE, table, &["execution.speed=1"]).expect("a scenario").warnings)
    };
    for cause in ["not to quote 1 of", "may be too low", "raise the limits no further"] {
        assert!(warnings("blobs,gas_limit,doubt\n2,90000000,too_short\n").contains(cause), "{cause}");
        assert!(!warnings(&full).contains(cause), "{cause}");
    }
    assert!(!warnings(&full).contains("no effect"));
}

#[test]
fn a_run_between_the_points_of_a_search_just_meets_its_condition() {
    let full = [
        "workload=Fill(Transfers)",
        r#"nodes.hardware={"slow": (up: "100 Mbit/s", down: "100 Mbit/s", cores: 1, speed: 0.01)}"#,
        "network.gossip=Direct",
        "network.connections=()",
        "execution.algorithm=Serial",
        concat!("execution.profile=", env!("CARGO_MANIFEST_DIR"), "/tests/profiles/disk.ron"),
        r#"chain.gas_limit="1 Mgas""#,
        "chain.blobs=(target: 4, max: 9, columns: 0, pooled: 0)",
    ];
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("a.ron");
    std::fs::write(&file, BASE).expect("written");
    let mut asked = Asked {
        field: "chain.gas_limit".to_owned(),
        until: vec!["accepted_p95 <= 3 s".to_owned()],
        along: vec!["execution.speed=1,4".to_owned()],
        changes: changes(&[&full[..], &["chain.frontier=None", "chain.blobs.others=1"]].concat()),
        replications: Some(2),
        precision_ppm: 50_000,
    };
    asked.changes.vs.push("chain.blobs.others=9".to_owned());
    let mut extras = Extras::default();
    (extras.show, extras.skips_gains) = (vec!["blobs_per_block".to_owned()], true);
    let question = Question::read_with(&file, &asked, &extras).expect("a question");
    let store = page::open(&folder.path().join("find")).expect("a folder");
    let answers =
        find::answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0).expect("an answer");
    let table = find::figures::table(&question, &answers).csv();
    let between =
        ["execution.speed=2", "chain.blobs.max=5", "chain.blobs.others=5", "chain.frontier.rule=Gas"];
    let summary = run(parse(BASE, &table, &[&full[..], &between].concat()).expect(&table).base);
    let accepted_ms = number(&summary, "accepted_p95_ms");
    let later = [&full[..], &between, &["execution.pipeline=AfterVoting"]].concat();
    assert!(parse(BASE, &table, &later).expect_err("another protocol").contains("chain.frontier.table"));
    assert!((accepted_ms / 3_000.0 - 1.0).abs() < 0.05, "{accepted_ms} ms from\n{table}");
}

#[test]
fn faster_validators_make_the_blobs_of_rollups_cheaper() {
    // 100 Mgas leave 4 blobs at 1x, and 14 at 2x. The target of 3 is then 9, and the rollups post 8 if they can afford it.
    let blob_fee_gwei = |speed: &str| {
        let set = [
            speed,
            r#"chain.gas_limit="100 Mgas""#,
            r#"chain.base_fee="0.016 gwei""#,
            "chain.frontier.rule=Blobs",
            r#"economy=(demand: (rate: "20 tx/s", accounts: 100, mix: {"transfer": 1}), equilibrium: Solve(two_starts: false))"#,
            r#"rollups=[Fleet(count: 8, proof: Off, followers: 0, batch: (max_delay: "12 s", max_blobs: 1, max_blob_fee: "1 eth"))]"#,
        ];
        number(&run(model_of(&set)), "equilibrium_blob_fee_gwei")
    };
    let [slow, fast] = ["execution.speed=1", "execution.speed=2"].map(blob_fee_gwei);
    // The reserve price is a sixteenth of the base fee, which 100 instead of 60 Mgas lower to 0.0096 gwei.
    assert!((fast / 0.0006 - 1.0).abs() < 0.01 && slow > 1.0, "{slow} and {fast} gwei");
}

#[test]
fn each_built_in_table_gives_the_blobs_of_its_protocol() {
    let scenario = |preset: &str, rule: &str, set: &[&str]| {
        let frontier = format!(r#"(table: "{preset}", rule: {rule}, share: "48 %")"#);
        let text = format!(r#"(version: 2, base: "{preset}", chain: (frontier: {frontier}))"#);
        Scenario::parse(&text, "a.ron".as_ref(), &Library::default(), &changes(set)).expect("a scenario")
    };
    let most = |scenario: Scenario| scenario.base.chains[0].blobs.as_ref().expect("blobs").market.max_blobs;
    let [today, later] =
        [("mainnet", "Proportional"), ("mainnet-glamsterdam", "Blobs")].map(|(preset, rule)| {
            for (change, is_warned) in [("seed=2", false), ("network.latency_scale=2", true)] {
                let warnings = scenario(preset, rule, &[change]).warnings;
                assert_eq!(
                    warnings.iter().any(|warning| warning.message.contains("holds only for these")),
                    is_warned,
                    "{change}"
                );
            }
            ["seed=1", "execution.speed=3", "network.bandwidth=3"]
                .map(|change| most(scenario(preset, rule, &[change])))
        });
    assert!(today[0] == 21 && today[1] > 21 && today[2] > 21, "{today:?}");
    // After Glamsterdam, blobs do not wait for execution. These are 48 % of 269 and of 282.
    assert_eq!(later, [129, 129, 135]);
}

#[test]
fn other_keys_are_judged_by_the_moved_limits() {
    assert_eq!(
        model_of(&["chain.blobs.others=12"]).chains[0].blobs.as_ref().map(|blobs| blobs.others),
        Some(12)
    );
    let warnings = |set: &[&str]| format!("{:?}", parse(BASE, &table(), set).expect("a scenario").warnings);
    assert!(warnings(&[]).contains("moves it to 12"));
    assert!(!warnings(&["chain.frontier.share=0.5"]).contains("moves it"));
    // The blobs would take twelve deadlines, and the gas a quarter of one.
    assert!(warnings(&["chain.blobs.max=288"]).contains("falls to 2.45 Mgas"));
    let error =
        parse(BASE, &table(), &["chain.frontier.rule=Blobs", "chain.gas_limit=200 Mgas"]).unwrap_err();
    assert!(error.contains("it ends at 120 Mgas and at 23 blobs"), "{error}");
}

#[test]
fn the_built_in_table_is_refused_for_another_protocol() {
    let text = r#"(version: 2, nodes: (count: 30), workload: Empty,
        chain: (gas_limit: "60 Mgas", blobs: "bpo2", frontier: (table: "mainnet")))"#;
    let load = |base: &str, set: &[&str]| {
        parse(&text.replace("version: 2,", &format!("version: 2, base: \"{base}\",")), "", set)
    };
    for base in ["mainnet", "ideal-ethereum"] {
        load(base, &["execution.speed=10"]).expect(base);
    }
    let others: [(_, &[&str]); 5] = [
        ("ideal-glamsterdam", &[]),
        ("mainnet-glamsterdam", &[]),
        ("ideal-ethereum", &["execution.pipeline=AfterVoting"]),
        ("ideal-ethereum", &["chain.slot=6 s"]),
        ("ideal-ethereum", &["chain.attest_by=3 s"]),
    ];
    for (base, set) in others {
        assert!(load(base, set).expect_err(base).contains("chain.frontier.table"), "{base}, {set:?}");
    }
}
