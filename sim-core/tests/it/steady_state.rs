//! A run that still drifts says so, and a metric that grows without bound has no number.

use crate::common::sample;
use crate::common::uniform::{number, run_text, summary_of};
use sim_core::sweep::find::{Asked, CellAnswer, Doubt, Extras, Note, Progress, Question, answer, page};
use sim_core::{ArmSummary, Changes, analyse, summarise};
use sim_report::derivation;
use sim_report::metrics::{self, Missing, Value};
use sim_report::warnings::RunWarningKind;
use std::num::NonZeroUsize;

/// One node sends a payload to another every second, over a link that carries 1 MB in that time.
pub const LINE: &str = r#"(version: 2, base: "broadcast", run: (blocks: 8, warm_up: 0),
    nodes: (count: 2, regions: { "eu-central-1": 1 }, stake: ByHardware({ "sender": 1, "receiver": 0 }), hardware: {
        "sender": (share: 1, up: "8 Mbit/s", down: "8 Mbit/s", cores: 1), "receiver": (share: 1, up: "8 Mbit/s", down: "8 Mbit/s", cores: 1) }),
    network: (links: Fifo, topology: FullMesh), consensus: Broadcast(payload: "900 kB", interval: "1 s"))"#;

fn drifts(text: &str, set: &[&str]) -> bool {
    summary_of(text, set).warnings.iter().any(|warning| warning.kind == RunWarningKind::Drift)
}

#[test]
fn a_growing_queue_is_a_drift() {
    for warm_up in ["run.warm_up=0", "run.warm_up=100"] {
        let drifting = ["consensus.payload=900 kB", "consensus.payload=1200 kB"]
            .map(|size| drifts(LINE, &[size, warm_up]));
        assert_eq!(drifting, [false, true], "{warm_up}");
    }
}

#[test]
fn mainnet_is_in_a_steady_state() {
    let text = r#"(version: 2, nodes: (count: 30), chain: (blobs: (others: 0)))"#;
    assert!(!drifts(text, &[sample("run.blocks=12", "run.blocks=640")]));
}

/// Checks that a metric has no number, and by how many seconds per second the wait behind it grows.
#[track_caller]
fn assert_grows(summary: &ArmSummary, name: &str, expected: f64, tolerance: f64) {
    let values = &summary.metrics;
    assert_eq!(
        (values.metrics[name], values.missing_metrics.get(name)),
        (None, Some(&Missing::Unbounded)),
        "{name}"
    );
    assert!((values.metric_growth[name] - expected).abs() <= tolerance, "{name}: {:?}", values.metric_growth);
    assert!(summary.warnings.iter().any(|warning| warning.kind == RunWarningKind::Drift));
}

/// Each payload of 1.2 MB waits 0.2 s longer than the one before. Its own 1.2 s count for one of the two nodes.
#[test]
fn only_the_times_that_include_a_growing_queue_lose_their_number() {
    let defined = r#"metrics=[(name: "delay_ms", table: "node_blocks", statistic: Max, value: "(arrived_ns - slot_start_ns) / 1e6"),
        (name: "delay_s", table: "blocks", statistic: Mean, value: "arrival_p100_ns / 1e9"),
        (name: "size", table: "blocks", statistic: Mean, value: "size_bytes")]"#;
    for warm_up in ["run.warm_up=0", "run.warm_up=100"] {
        let summary = summary_of(LINE, &["consensus.payload=1200 kB", defined, warm_up]);
        for name in ["arrived_p95_ms", "verified_p95_ms", "mean_uplink_queue_ms", "delay_ms", "delay_s"] {
            assert_grows(&summary, name, 0.2, 0.005);
        }
        assert!((number(&summary, "mean_uplink_serialisation_ms") - 600.0).abs() < 1.0);
        assert!(
            (number(&summary, "size") / 1.2e6 - 1.0).abs() < 0.001
                && number(&summary, "uplink_utilisation") > 0.45
        );
    }
    assert!(summary_of(LINE, &[defined]).metrics.metric_growth.is_empty());
}

/// Payloads of 1.4, 1.2 and 0.9 MB add 0.4 s, 0.2 s and nothing to the queue.
#[test]
fn an_arm_shows_that_it_keeps_up_or_grows_more_slowly() {
    let records = [1_400, 1_200, 900].map(|size| run_text(LINE, &[&format!("consensus.payload={size} kB")]));
    let table = analyse(&records).table;
    let [base, slower, steady] = [0, 1, 2].map(|arm| &table.arms[arm].estimates[0]);
    assert!(base.is_unbounded() && slower.is_unbounded() && base.mean.or(slower.mean).is_none());
    assert!((steady.mean.expect("it keeps up") - 902.0).abs() < 2.0);
    for (arm, expected) in [(slower, -0.5), (steady, -1.0)] {
        let change = arm.growth.as_ref().and_then(|growth| growth.change(metrics::ARRIVED_P95_MS));
        assert!((change.expect("a change of the growth").size - expected).abs() < 0.01, "{arm:?}");
    }
}

/// The follower needs 2.9 s for the 80 transactions of a block, and a block comes every 2 s.
const FOLLOWER: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 4, warm_up: 1), host: None, workload: Empty,
    nodes: (count: 4, regions: { "eu-central-1": 1 }, hardware: "datacenter", stake: Equal),
    network: (topology: FullMesh, gossip: Flood), chain: (fee_market: Eip1559(denominator: 1000000)),
    rollups: [Fleet(proof: Off, batch: (max_delay: "20 s", compression: 0), demand: (rate: "40 tx/s", mix: { "erc20": 1 }),
        followers: 1, follower: (hardware: "datacenter"), steps: [(time: "36 ms * transactions")])])"#;

#[test]
fn followers_with_a_slow_cpu_do_not_keep_up() {
    let defined =
        r#"metrics=[(name: "lag_ms", table: "rollups", statistic: Max, value: "follower_lag_p95_ns / 1e6")]"#;
    for blocks in ["run.blocks=4", "run.blocks=12"] {
        let summary = summary_of(FOLLOWER, &[blocks, defined]);
        assert_grows(&summary, "follower_lag_p95_ms", 0.45, 0.15);
        assert_grows(&summary, "lag_ms", 0.45, 0.15);
        assert!(number(&summary, "soft_p95_ms") < 2_100.0);
    }
    assert!(
        number(&summary_of(FOLLOWER, &["rollups.0.demand.rate=20 tx/s"]), "follower_lag_p95_ms") < 2_900.0
    );
}

/// The sequencer executes 310 of 500 transactions per second, in blocks of 15 s. Only three of them end in the measured time.
#[test]
fn a_sequencer_with_few_long_blocks_does_not_keep_up() {
    let text = include_str!("../scenarios/how-many-rollups.ron");
    assert_grows(&summary_of(text, &["rollups.0.count=1", "compare=[]"]), "soft_p95_ms", 1.0, 0.6);
}

/// The blocks have 120 kbit/s. On the slowest link, hardly any of the measured ones arrives before the run ends.
#[test]
fn followers_with_a_slow_link_do_not_keep_up() {
    let lag = |kbit: u32| {
        let link = format!("rollups.0.follower.down={kbit} kbit/s");
        metrics::FOLLOWER_LAG_P95_MS.read(&summary_of(FOLLOWER, &["rollups.0.steps=[]", &link]))
    };
    assert!(lag(200).number().is_some());
    assert_eq!([90, 40, 10].map(lag), [Value::Missing(Missing::Unbounded); 3]);
}

/// At the lower speed, a deriver needs 1.5 s for the transactions of a second.
#[test]
fn derivers_with_a_slow_cpu_do_not_keep_up() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 16, warm_up: 1), host: None, workload: Empty,
        nodes: (count: 24, regions: { "eu-central-1": 1 }, hardware: "datacenter", stake: Equal), network: (topology: FullMesh),
        rollups: [Fleet(proof: Off, batch: (max_delay: "12 s"), demand: (rate: "20 tx/s", mix: { "erc20": 1 }), followers: 0,
            derivers: 1, execution: (speed: 0.001), sequencer: (speed: 100))],
        metrics: [(name: "derived_ms", table: "rollup_transactions", statistic: Mean, filter: "!is_null(derived_first_ns)",
            value: "(derived_first_ns - soft_ns) / 1e6")])"#;
    let keeps_up = |set: &[&str]| {
        let record = run_text(text, set);
        let derivers = derivation::summarise(&record, &record.rollups.fleets[0]).expect("a deriver");
        [derivers.keeps_up, !summarise(&record).metrics.metric_growth.contains_key("derived_ms")]
    };
    assert_eq!([keeps_up(&["rollups.0.execution.speed=0.004"]), keeps_up(&[])], [[true; 2], [false; 2]]);
}

/// The links are halved after a third of the run, so each payload of 900 kB then takes 1.8 s.
#[test]
fn a_queue_that_grows_after_an_intervention_does_not_keep_up() {
    let halved = r#"interventions=[(at: "4 s", change: Bandwidth(factor: 0.5, of: All))]"#;
    assert_grows(&summary_of(LINE, &["run.blocks=12", halved]), "arrived_p95_ms", 0.8, 0.05);
}

#[test]
fn the_end_of_a_fault_is_no_drift() {
    let slow_at_first =
        r#"interventions=[(at: "0 s", change: Latency(9)), (at: "12 s", change: Latency(1))]"#;
    assert!(!drifts(LINE, &["consensus.payload=100 B", "run.blocks=24", slow_at_first]));
}

/// Blocks hold 23 transfers, and take the best tips at once however many others wait.
#[test]
fn a_backlog_behind_full_blocks_does_not_keep_up() {
    let text = r#"(version: 2, base: "hotstuff", run: (blocks: 24, warm_up: 8), nodes: (count: 24),
        chain: (gas_limit: "500 kgas", fee_market: Eip1559(denominator: 1000000)),
        workload: Users(rate: "15 tx/s", accounts: 2000, mix: { "transfer": 1 }, max_fee: "1000 gwei"))"#;
    assert!(!drifts(text, &[]));
    assert_grows(
        &summary_of(text, &["workload.rate=30 tx/s"]),
        "user_included_p95_ms",
        30.0 / 23.0 - 1.0,
        0.15,
    );
}

/// The DA footprint allows 21 transfers in 2 s. Blocks take the best tips, so the median wait stays short.
#[test]
fn a_backlog_on_a_rollup_is_a_drift() {
    let text = r#"(version: 2, base: "ideal-ethereum", seed: 2, run: (blocks: 12, warm_up: 2), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", gas_limit: "840 kgas", fees: Eip1559(denominator: 1000000), batch: (max_delay: "12 s"),
            demand: (rate: "15 tx/s", accounts: 2000, mix: { "transfer": 1 }), proof: Off)])"#;
    let grows = |set: &[&str]| {
        summary_of(text, set)
            .warnings
            .iter()
            .any(|warning| warning.message.contains("pending transactions on rollups"))
    };
    assert_eq!([grows(&["rollups.0.demand.rate=7 tx/s"]), grows(&[])], [false, true]);
}

/// The target is 50 tx/s. At 75 tx/s, the base fee rises by 0.5 / 250 in each block, and by 6 % in the measured minute.
#[test]
fn a_slowly_rising_base_fee_on_a_rollup_is_a_drift() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 5, warm_up: 1), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", gas_limit: "4.2 Mgas", da_footprint: 0, proof: Off,
            demand: (rate: "75 tx/s", mix: { "transfer": 1 }))])"#;
    assert_eq!([drifts(text, &["rollups.0.demand.rate=50 tx/s"]), drifts(text, &[])], [false, true]);
}

/// A blob holds 1,400 transfers, so one in each slot carries 117 tx/s.
#[test]
fn a_backlog_of_batches_is_a_drift() {
    let text = r#"(version: 2, base: "ideal-ethereum", host: None, run: (blocks: 14, warm_up: 1), nodes: (count: 12, hardware: "datacenter"),
        network: (topology: FullMesh), workload: Empty, rollups: [Fleet(preset: "op-like", proof: Off, followers: 0,
            demand: (rate: "170 tx/s", mix: { "transfer": 1 }), batch: (max_delay: "12 s", max_blobs: 1, target_blobs: 1, in_flight: 1))])"#;
    let grows = |set: &[&str]| {
        summary_of(text, set).warnings.iter().any(|warning| warning.message.contains("until posting"))
    };
    let rare = ["rollups.0.demand.rate=5 tx/s", "rollups.0.batch.max_delay=100 s"];
    assert_eq!([grows(&["rollups.0.demand.rate=40 tx/s"]), grows(&rare), grows(&[])], [false, false, true]);
}

/// 10 % of the offers are below the base fee, so each of 50 accounts is blocked after about ten transactions.
#[test]
fn a_backlog_behind_offers_below_the_base_fee_names_them() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 12, warm_up: 1), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", base_fee: "1 gwei", fees: Eip1559(denominator: 1000000), proof: Off,
            demand: (rate: "5 tx/s", accounts: 50, mix: { "transfer": 1 }, max_fee: "3 gwei"))])"#;
    let warnings =
        summary_of(text, &[]).warnings.iter().map(|warning| format!("{warning}\n")).collect::<String>();
    assert!(
        warnings.contains("holds back its sender's later ones; raise `rollups.0.demand.max_fee`"),
        "{warnings}"
    );
}

fn search(text: &str, field: &str, until: &str, longer_by: u32) -> CellAnswer {
    let mut extras = Extras::default();
    (extras.skips_gains, extras.longer_by) = (true, Some(longer_by));
    counted_search(text, field, &[until], &extras).0
}

/// An answer, and the number of its runs.
fn counted_search(text: &str, field: &str, until: &[&str], extras: &Extras) -> (CellAnswer, usize) {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("line.ron");
    std::fs::write(&file, text).expect("written");
    let asked = Asked {
        field: field.to_owned(),
        until: until.iter().map(|text| (*text).to_owned()).collect(),
        along: Vec::new(),
        changes: Changes::default(),
        replications: Some(3),
        precision_ppm: 20_000,
    };
    let question = Question::read_with(&file, &asked, extras).expect("a question");
    let store = page::open(&folder.path().join("find")).expect("a folder");
    let progress = Progress::default();
    let answers = answer(&question, &store, NonZeroUsize::MIN, &progress, &|| 0.0);
    (answers.expect("an answer").remove(0), progress.made.into_inner())
}

/// The eighth block of s MB arrives after 8 s - 7 seconds, so eight blocks would allow 1.25 MB. The link carries 1 MB.
#[test]
fn a_search_finds_the_capacity_without_longer_runs() {
    for range in ["500 kB..2 MB", "500 kB..1200 kB"] {
        let answer = search(LINE, &format!("consensus.payload={range}"), "arrived_p95 <= 3 s", 1);
        let limit = answer.limit.as_ref().expect("a limit");
        assert!((0.97..1.03).contains(&(limit.ends().0 / 1e6)), "{answer:?}");
        assert_eq!(limit.missing_beyond, Some(Missing::Unbounded));
    }
}

/// The follower sustains 40 * 2 / 2.9 = 27.6 tx/s, but the lag of so short a run stays below 20 s up to 37 tx/s. The number of its
/// transactions has a standard deviation of 3 %.
#[test]
fn a_search_finds_what_a_follower_sustains() {
    let answer = search(FOLLOWER, "rollups.0.demand.rate=20 tx/s..40 tx/s", "follower_lag_p95 <= 20 s", 4);
    let limit = answer.limit.as_ref().expect("a limit");
    assert!((25.0..30.5).contains(&(limit.ends().0 / 1e3)), "{answer:?}");
}

/// The condition's own metric keeps its number while the queue grows. It reaches its bound with 1.4 MB.
#[test]
fn a_search_lengthens_runs_that_drift_or_says_that_it_could_not() {
    for (range, doubt) in [("500 kB..2 MB", Doubt::Drift), ("500 kB..1200 kB", Doubt::DriftAtEnd)] {
        let [short, long] = [1, 4].map(|longer_by| {
            search(
                LINE,
                &format!("consensus.payload={range}"),
                "mean_uplink_serialisation <= 700 ms",
                longer_by,
            )
            .notes
        });
        let slots = |notes: &[Note]| {
            notes.iter().find_map(|note| match note {
                Note::TooShort(length, why) if *why == doubt => Some(length.warm_up + length.blocks),
                _ => None,
            })
        };
        assert_eq!([slots(&short), slots(&long)], [Some(8), Some(32)], "{short:?}, {long:?}");
    }
}

/// Runs of 8, 16 and 32 slots all drift. A whole search with each length would make three times the runs of one. A condition on a share
/// gives previews all blocks, so that they show the drift.
#[test]
fn a_search_spends_few_runs_on_lengths_that_it_gives_up() {
    let of_delay = "mean_uplink_serialisation <= 700 ms";
    let [with_short_previews, with_whole_previews] =
        [&[of_delay][..], &[of_delay, "uplink_utilisation <= 100 %"]].map(|until| {
            let [(short, once), (long, thrice)] = [1, 4].map(|longer_by| {
                let mut extras = Extras::default();
                extras.longer_by = Some(longer_by);
                counted_search(LINE, "consensus.payload=500 kB..2 MB", until, &extras)
            });
            let [short, long] = [short, long].map(|answer| answer.limit.expect("a limit"));
            assert!((long.ends().0 / 1.4e6 - 1.0).abs() < 0.02, "{long:?}");
            assert_eq!(
                (long.bottleneck_name(), long.gains.map(|gain| gain.is_some())),
                (short.bottleneck_name(), [true; 3])
            );
            [once, thrice]
        });
    assert!(with_short_previews[1] < 2 * with_short_previews[0], "{with_short_previews:?}");
    assert!(2 * with_whole_previews[1] < 3 * with_whole_previews[0], "{with_whole_previews:?}");
}

/// Users offer twice what the blocks hold, so these are full while the backlog and the base fee rise.
#[test]
fn a_backlog_behind_full_blocks_lengthens_only_the_searches_that_depend_on_it() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 10, warm_up: 2), nodes: (count: 12), host: None,
        network: (topology: FullMesh), chain: (gas_limit: "1.26 Mgas"), workload: Users(rate: "10 tx/s", mix: { "transfer": 1 }))"#;
    let is_lengthened = |until: &[&str]| {
        let (answer, _) = counted_search(text, "network.latency_scale=1x..40x", until, &Extras::default());
        assert!(answer.limit.is_ok(), "{answer:?}");
        answer.notes.iter().any(|note| matches!(note, Note::Lengthened(_, Doubt::Drift)))
    };
    let of_blocks = "verified_p95 <= 1 s";
    assert!(!is_lengthened(&[of_blocks]));
    for of_demand in ["tx_per_second >= 1 tx/s", "base_fee_mean_gwei <= 1000 gwei"] {
        assert!(is_lengthened(&[of_blocks, of_demand]), "{of_demand}");
    }
}

/// A block holds 166 transfers. The spike leaves some 600 pending, and 60 arrive in each slot after it.
#[test]
fn a_backlog_that_drains_after_a_spike_is_not_unbounded() {
    let text = r#"(version: 2, base: "ideal-ethereum", nodes: (count: 10), chain: (gas_limit: "3.5 Mgas"),
        workload: Users(rate: "10 tx/s", mix: {"transfer": 1}), run: (blocks: 8, warm_up: 1))"#;
    let missing = |after: f64| {
        let loads =
            format!(r#"interventions=[(at: "36 s", change: Load(4)), (at: "60 s", change: Load({after}))]"#);
        summary_of(text, &[&loads]).metrics.missing_metrics.get("user_included_p95_ms").copied()
    };
    assert_ne!(missing(0.5), Some(Missing::Unbounded));
    assert_eq!(missing(4.5), Some(Missing::Unbounded));
}
