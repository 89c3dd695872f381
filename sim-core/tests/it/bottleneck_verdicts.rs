//! The cost that takes most of a metric is its bottleneck, and nothing else in the answer contradicts that.

use crate::common::sample;
use crate::common::uniform::parse;
use sim_core::sweep::find::{Asked, CellAnswer, Progress, Question, answer, page};
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Analysis, Changes, Model, Monitor};
use sim_report::bottleneck::{Bottleneck, NONE, UNRESOLVED, probe};
use sim_report::metrics::{self, Values};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::num::NonZeroUsize;

/// Four ideal machines in slots of 12 s.
const SLOTS: &str = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 3, warm_up: 1, replications: 1),
    nodes: (count: 4, hardware: "datacenter", stake: Equal), network: (topology: FullMesh), chain: (gas_limit: "10 Mgas"),
    workload: Users(rate: "2 tx/s", accounts: 100, mix: { "transfer": 1 }))"#;

/// A leader sends each full block to three others over 1 MB/s.
const LEADERS: &str = r#"(version: 2, base: "hotstuff", host: None, run: (blocks: 12, warm_up: 4, replications: 1),
    nodes: (count: 4, regions: { "eu-central-1": 1 }, hardware: { "one": (up: "8 Mbit/s", down: "1 Gbit/s", cores: 1) }),
    network: (topology: FullMesh, gossip: Direct, links: Fifo), chain: (slot: "1 s", gas_limit: "10 Mgas"),
    execution: (speed: 100), workload: Fill(Calldata))"#;

fn analysis(text: &str, set: &[&str], probing: Probing) -> Analysis {
    let scenario = parse(text, set).expect("a scenario");
    let monitor = Monitor::new(1 + scenario.arms.len());
    replicated::run(&scenario, probing, NonZeroUsize::MIN, &monitor).expect("it runs").analysis
}

/// The estimated and the measured bottleneck.
fn named(text: &str, set: &[&str]) -> [String; 2] {
    [Probing::Never, Probing::Always].map(|probing| analysis(text, set, probing).bottleneck.name())
}

#[test]
fn proofs_that_take_seconds_to_verify_are_the_bottleneck_of_their_time() {
    let text = r#"(version: 2, base: "ideal-ethereum", answer: "proofs_p95_ms", run: (blocks: 12, warm_up: 1, replications: 1),
        host: None, workload: Empty, nodes: (count: 6, regions: { "eu-central-1": 1 }, hardware: "datacenter", stake: Equal),
        network: (topology: FullMesh, gossip: Flood),
        chain: (sidecars: [(holds: Proof, from: Provers(1), size: "400 KiB", verify: "2.2 s")]))"#;
    assert_eq!(named(text, &[]), ["chain.sidecars"; 2]);
    // Verification takes 2.2 of the 2.22 s.
    let gain = analysis(text, &[], Probing::Always).bottleneck.effects[0].gain;
    assert!((gain - 1.1 / 2.22).abs() < 0.01, "{gain}");
}

#[test]
fn the_chance_of_mining_is_not_blamed_on_latency() {
    let text = r#"(version: 2, base: "broadcast", answer: "block_interval_ms", run: (blocks: 400, warm_up: 0, replications: 1),
        nodes: (count: 8, regions: { "eu-central-1": 1 }), network: (topology: FullMesh), chain: (slot: "10 s"), consensus: Nakamoto())"#;
    assert_eq!(named(text, &[]), ["chain.slot", NONE]);
}

#[test]
fn a_follower_that_waits_for_its_disk_is_limited_by_execution() {
    let text = r#"(version: 2, base: "ideal-ethereum", answer: "follower_lag_p95_ms", run: (blocks: 8, warm_up: 1, replications: 1),
        host: None, workload: Empty, nodes: (count: 4, regions: { "eu-central-1": 1 }, hardware: "datacenter", stake: Equal),
        network: (topology: FullMesh, gossip: Flood),
        rollups: [Fleet(proof: Off, batch: (max_delay: "20 s", compression: 0), demand: (rate: "25 tx/s", accounts: 20000, mix: { "erc20": 1 }),
            execution: (disk: (write: "1 Mbit/s")), followers: 1, follower: (hardware: "datacenter", speed: 0.4))])"#;
    assert_eq!(analysis(text, &[], Probing::Never).bottleneck.name(), "execution");
}

#[test]
fn a_step_that_takes_most_of_the_followers_lag_is_its_bottleneck() {
    // It takes 1 s of every block, and all else less than 0.1 s.
    let set = [
        "nodes.count=12",
        "workload=Empty",
        "answer=follower_lag_p95_ms",
        r#"rollups=[Fleet(preset: "op-like", proof: Off, demand: (rate: "20 tx/s", mix: { "transfer": 1 }), steps: [(time: "25 ms * transactions")])]"#,
    ];
    assert_eq!(named(SLOTS, &set), ["rollups.0.steps.0"; 2]);
}

#[test]
fn the_verification_of_votes_has_a_probe() {
    // Five verifications of 20 ms lie between a block and its finality, and all else takes 5 ms.
    let text = r#"(version: 2, base: "hotstuff", host: None, answer: "final_p50_ms", run: (blocks: 12, warm_up: 4, replications: 1),
        nodes: (count: 4, regions: { "eu-central-1": 1 }, hardware: "datacenter"), network: (topology: FullMesh, gossip: Direct, links: Fifo),
        chain: (slot: "10 ms"), consensus: Voting(timeout: "10 s", verify: "20 ms"), workload: Empty)"#;
    assert_eq!(named(text, &[]), [UNRESOLVED, "consensus.verify"]);
}

#[test]
fn a_size_limit_is_not_the_bottleneck_where_the_bytes_set_the_pace() {
    // Three copies of 300 kB take 900 ms, so larger blocks only come less often.
    let set = [
        "chain.slot=100 ms",
        "chain.gas_limit=100 Mgas",
        "chain.size_limit=300 kB",
        "consensus.timeout=10 s",
        "answer=tx_per_second",
    ];
    assert_eq!(named(LEADERS, &set), ["bandwidth"; 2]);
    let bsc = r#"(version: 2, base: "bsc", answer: "tx_per_second", run: (blocks: 32, warm_up: 4, replications: 1),
        chain: (gas_limit: "400 Mgas"), workload: Fill(Calldata))"#;
    assert_eq!(analysis(bsc, &[], Probing::Never).bottleneck.name(), "bandwidth");
}

#[test]
fn a_gas_limit_that_leaves_nobody_out_is_not_the_bottleneck() {
    // The users need 6.3 of the 10 Mgas.
    let set = ["workload.rate=25 tx/s", "workload.max_fee=1000 gwei", "run.blocks=8", "answer=tx_per_second"];
    assert_eq!(analysis(SLOTS, &set, Probing::Never).bottleneck.name(), NONE);
}

#[test]
fn an_estimate_that_an_arm_contradicts_is_withdrawn() {
    // Execution takes the most time, but votes do not wait for it.
    let text = r#"(version: 2, base: "ideal-ethereum", host: None, answer: "accepted_p50_ms", run: (blocks: 6, warm_up: 1, replications: 1),
        nodes: (count: 12, hardware: "datacenter", stake: Equal), network: (topology: FullMesh),
        execution: (speed: 0.01, pipeline: Deferred(blocks: 3)), workload: Users(rate: "5 tx/s", accounts: 100, instances: 1))"#;
    let arms = [
        r#"{ "chain.slot": "13 s" }"#,
        r#"{ "execution.speed": 0.02 }"#,
        r#"{ "network.latency_scale": 0.5 }"#,
    ];
    let names = arms.map(|arm| {
        analysis(text, &[&format!(r#"compare=[("arm", {arm})]"#)], Probing::Never).bottleneck.name()
    });
    assert_eq!(names, ["execution", UNRESOLVED, "latency"]);
}

#[test]
fn a_faster_rollup_does_not_withdraw_the_estimate_of_its_chain() {
    let set = [
        "nodes.count=12",
        "workload=Fill(Transfers)",
        "execution.speed=0.05",
        "answer=verified_p95_ms",
        r#"rollups=[Fleet(followers: 0, proof: Off, demand: (rate: "1 tx/s", mix: { "transfer": 1 }))]"#,
        r#"compare=[("arm", { "rollups.0.execution.speed": 4 })]"#,
    ];
    assert_eq!(analysis(SLOTS, &set, Probing::Never).bottleneck.name(), "execution");
}

#[test]
fn the_verification_of_columns_is_the_bottleneck_of_their_time() {
    let text = r#"(version: 2, base: "mainnet", host: None, answer: "columns_p95_ms", run: (blocks: 3, warm_up: 1, replications: 1),
        nodes: (count: 12, regions: { "eu-central-1": 1 }, hardware: "datacenter", stake: Equal), network: (topology: FullMesh), workload: Empty,
        chain: (publication: (at: "0 s", missed: 0), demand: None, epochs: None, blobs: (others: 14), data_columns: (verify: "100 ms")))"#;
    assert_eq!(analysis(text, &[], Probing::Always).bottleneck.name(), "chain.data_columns");
}

#[test]
fn each_congested_arm_has_its_own_bottleneck() {
    // A block takes 24 ms to execute, and 12 s in the first arm.
    let arms = r#"compare=[("slow", { "execution.speed": 0.002 }), ("fast", { "execution.speed": 2 })]"#;
    let congested =
        analysis(SLOTS, &["workload=Fill(Transfers)", "run.blocks=6", arms], Probing::Never).congested;
    let named: Vec<[&str; 2]> =
        congested.iter().map(|arm| [arm.arm.as_str(), arm.resource.as_str()]).collect();
    assert_eq!(named, [["slow", "execution"]]);
}

#[test]
fn the_stages_of_an_import_do_not_describe_a_limit_of_building() {
    let set = ["workload=Fill(Transfers)", "chain.gas_limit=200 Mgas", "chain.build_time=50 ms"];
    let of_building =
        analysis(SLOTS, &[&set[..], &["answer=gas_per_second"]].concat(), Probing::Always).bottleneck;
    assert_eq!((of_building.name().as_str(), of_building.stages()), ("execution", None));
    assert!(of_building.evidence().contains("`chain.build_time`"), "{}", of_building.evidence());
    let of_import = analysis(SLOTS, &[set[0], "execution.speed=0.1"], Probing::Always).bottleneck;
    assert!(of_import.stages().is_some(), "{}", of_import.evidence());
}

/// The bottleneck of the median time, given the baseline's run and those of the probes of latency and of bandwidth, by seed.
fn measured(base: &Values, of_latency: &[Values], of_bandwidth: &[Values]) -> Bottleneck {
    let model = parse(SLOTS, &[]).expect("a scenario").base;
    let base = vec![base.clone(); of_latency.len()];
    let runs_of = |probe: &Model| {
        let (before, after) = (&model.network, &probe.network);
        match (
            after.latency_scale_ppm < before.latency_scale_ppm,
            after.bandwidth_scale_ppm > before.bandwidth_scale_ppm,
        ) {
            (true, _) => of_latency.to_vec(),
            (_, true) => of_bandwidth.to_vec(),
            _ => base.clone(),
        }
    };
    let metric = metrics::VERIFIED_P50_MS;
    let Ok(probes) =
        probe(&model, metric, &base, |models| Ok::<_, Infallible>(models.iter().map(runs_of).collect()));
    Bottleneck::measured(metric, &base, &probes)
}

fn taking(ms: f64) -> Values {
    Values::default().with(metrics::VERIFIED_P50_MS, ms.into())
}

#[test]
fn a_close_lead_is_unresolved_until_the_seeds_show_a_lead_or_a_tie() {
    // Half the latency saves 20 of 100 ms, and twice the bandwidth these times in turn.
    let with = |saved_ms: [f64; 4], seeds: usize| {
        let of_bandwidth: Vec<Values> = (0..seeds).map(|seed| taking(100.0 - saved_ms[seed % 4])).collect();
        let bottleneck = measured(&taking(100.0), &vec![taking(80.0); seeds], &of_bandwidth);
        (bottleneck.name(), bottleneck.is_open())
    };
    // The lead is 3 ± 7 ms with 4 seeds, and 3 ± 2.1 ms with 16. A tie needs it to be within 4 ms of zero.
    let behind = [22.0, 12.0, 19.0, 15.0];
    assert_eq!(with(behind, 1), ("bandwidth and latency".to_owned(), true));
    assert_eq!(with(behind, 4), (UNRESOLVED.to_owned(), true));
    assert_eq!(with(behind, 16), ("latency".to_owned(), false));
    assert_eq!(with([21.0, 19.0, 20.0, 19.0], 16), ("bandwidth and latency".to_owned(), false));
}

#[test]
fn a_run_that_does_not_keep_up_is_limited_by_what_slows_its_growth() {
    let growing = |per_second: f64| Values::default().with_growth(metrics::VERIFIED_P50_MS, per_second);
    let bottleneck = measured(&growing(3.0), &[growing(3.0)], &[growing(1.0)]);
    assert_eq!(bottleneck.name(), "bandwidth");
    assert!((bottleneck.effects[0].gain - 2.0 / 3.0).abs() < 1e-9, "{:?}", bottleneck.effects);
    assert_eq!(measured(&growing(3.0), &[taking(900.0)], &[growing(3.0)]).name(), "latency");
}

#[test]
fn different_seeds_of_full_blocks_give_one_verdict_or_none() {
    let text = "(version: 2, base: \"ideal-ethereum\", nodes: (count: 100), workload: Fill(Mainnet))";
    let smaller = ["nodes.count=24", "run.blocks=4", "chain.gas_limit=3 Mgas", "run.replications=8"];
    let verdict = |seed: u64| {
        let seed = format!("seed={seed}");
        analysis(text, &[sample(&smaller[..], &[]), &[seed.as_str()]].concat(), Probing::Always)
            .bottleneck
            .name()
    };
    let verdicts: BTreeSet<String> =
        (1..=sample(3, 8)).map(verdict).filter(|name| name != UNRESOLVED).collect();
    assert_eq!(Vec::from_iter(verdicts), ["latency"]);
}

/// Searches the gas limit between 10 and 20 Mgas.
fn search(text: &str, set: &[&str], until: &str, precision_ppm: u64) -> CellAnswer {
    let asked = Asked {
        field: "chain.gas_limit=10 Mgas..20 Mgas".to_owned(),
        until: vec![until.to_owned()],
        along: Vec::new(),
        changes: Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() },
        replications: Some(2),
        precision_ppm,
    };
    answer_to(text, &asked)
}

fn answer_to(text: &str, asked: &Asked) -> CellAnswer {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("scenario.ron");
    std::fs::write(&file, text).expect("written");
    let question = Question::read(&file, asked).expect("a question");
    let store = page::open(&folder.path().join("find")).expect("a folder");
    answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0).expect("an answer").remove(0)
}

#[test]
fn the_resource_that_moves_a_limit_is_its_bottleneck_although_the_metric_has_a_floor() {
    // The interval cannot fall below the slot, so no probe gains more than 2 %.
    let limit = search(LEADERS, &[], "block_interval <= 1010 ms", 10_000).limit.expect("a limit");
    assert_eq!(limit.bottleneck_name(), "bandwidth");
    if sample(false, true) {
        let bsc = r#"(version: 2, base: "bsc", run: (blocks: 32, warm_up: 16), workload: Opaque(rate: "2000 tx/s", size: "2500 B"))"#;
        let asked = Asked {
            field: "workload.rate=500 tx/s..6000 tx/s".to_owned(),
            until: vec!["block_interval <= 460 ms".to_owned()],
            precision_ppm: 50_000,
            ..Asked::default()
        };
        // TCP stalls in about one run of ten, and these runs set the limit. The few seeds of the default cannot show their cause.
        let by_default = answer_to(bsc, &asked).limit.expect("a limit").bottleneck_name();
        assert!(["bandwidth", UNRESOLVED].contains(&by_default.as_str()), "{by_default}");
        let with_more_seeds = Asked { replications: Some(20), ..asked.clone() };
        assert_eq!(answer_to(bsc, &with_more_seeds).limit.expect("a limit").bottleneck_name(), "bandwidth");

        // Faster hosts also bring the interval to its floor, so only the shifts of the limit tell them from bandwidth.
        let set = vec!["network.connections.transport=None".to_owned()];
        let without_stalls = Asked { changes: Changes { set, ..Changes::default() }, ..asked };
        let limit = answer_to(bsc, &without_stalls).limit.expect("a limit");
        assert_eq!(limit.bottleneck_name(), "bandwidth");
        // An uplink of 1 Gbit/s carries 20 copies of 2,500 tx/s. Blocks vary in size, so some are late a little below that rate.
        let tx_per_s = limit.ends().0 / 1e3;
        assert!((2_250.0..2_500.0).contains(&tx_per_s), "{tx_per_s}");
    }
}

#[test]
fn a_search_of_the_gas_limit_says_if_its_blocks_were_not_full_and_does_not_blame_that_limit() {
    let is_noted =
        |answer: &CellAnswer| answer.notes.iter().any(|note| note.to_string().contains("not full"));
    assert!(is_noted(&search(SLOTS, &[], "verified_p95 <= 4 s", 200_000)));
    // 50 transfers per second need 12.6 Mgas per slot.
    let filled = search(SLOTS, &["workload=Fill(Transfers)"], "tx_per_second <= 50 tx/s", 200_000);
    assert!(!is_noted(&filled), "{:?}", filled.notes);
    assert_eq!(filled.limit.expect("a limit").bottleneck_name(), NONE);
}
