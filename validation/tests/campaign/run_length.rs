//! A metric has the same value in a run three times as long, or the run reports that it has none.

use sim_core::{Changes, Library, Resources, Scenario, Simulation, summarise};
use sim_model::kernel::math::sqrt;
use sim_model::model::metrics::Unit;
use sim_report::metrics::{self, Kind, Metric, Missing, Value, Values, values_of};
use sim_scenario::presets;
use std::path::Path;

/// The values of a load that is drawn at random differ by chance. The shorter runs measure at least 600 transactions, whose number
/// has a standard deviation of 4 %, and this is three times that. Counting the drain time moves a value by 20 to 50 %.
const TOLERANCE: f64 = 0.12;

/// Times and levels depend on who proposes and where, so those of four blocks have a standard deviation of about 13 %, and this is
/// three times that. A lag that only grows is more than twice as long in the longer run.
const TOLERANCE_OF_TIMES: f64 = 0.4;

/// The metrics that count what a run has measured.
const COUNTS: [&Metric; 14] = [
    metrics::EVENTS,
    metrics::BLOCKS_CANONICAL,
    metrics::BLOCKS_MEASURED,
    metrics::BLOCKS_DECOMPOSED,
    metrics::SLOTS_MEASURED,
    metrics::TURNS_MEASURED,
    metrics::TRANSACTIONS_MEASURED,
    metrics::CALLS_MEASURED,
    metrics::ROLLUP_BLOCKS_BUILT,
    metrics::ROLLUP_TRANSACTIONS_MEASURED,
    metrics::ROLLUP_CALLS_MEASURED,
    metrics::JOURNEYS_ENDED,
    metrics::ACTIONS_MEASURED,
    metrics::ACTIONS_CONSIDERED,
];

/// A rate of each kind of table that a scenario can define, and times of two.
const DEFINED: &str = r#"[
    (name: "node_bytes", table: "nodes", statistic: Rate, value: "received_block_bytes + received_transactions_bytes"),
    (name: "node_votes", table: "nodes", statistic: Rate, value: "votes_due"),
    (name: "block_bytes", table: "blocks", statistic: Rate, value: "size_bytes"),
    (name: "user_transactions", table: "transactions", statistic: Rate, value: "1"),
    (name: "fleet_transactions", table: "rollups", statistic: Rate, value: "submitted"),
    (name: "begun_actions", table: "demand", statistic: Rate, value: "begun"),
    (name: "slow_arrival_ms", table: "blocks", statistic: Mean, value: "arrival_p95_ns / 1e6"),
    (name: "node_delay_ms", table: "node_blocks", statistic: Mean, value: "(coalesce(verified_ns, arrived_ns) - slot_start_ns) / 1e6"),
]"#;

/// Transactions that all cost the same.
const TRANSFERS: &str = r#"workload.mix={ "transfer": 1 }"#;

/// The loads are below the target of blocks, so the base fee would otherwise fall with every block.
const STEADY_FEE: &str = "chain.fee_market.denominator=1000000";

/// The measured blocks of a preset's shorter run, and the keys that make its load steady and cheap. Hosts, builders, times of publication
/// and the number of blobs are drawn per block, and a few blocks would not average them out.
fn shortened(preset: &str) -> (u32, Vec<&'static str>) {
    let users = [TRANSFERS, "workload.accounts=2000", "host=None"];
    let mainnet = [
        "run.warm_up=1",
        "chain.publication=None",
        "chain.builders=None",
        "chain.demand=None",
        "chain.blobs.others=2",
        "chain.blobs.pooled=1",
    ];
    let economy = [
        r#"economy.demand.rate="40 tx/s""#,
        "economy.demand.accounts=200",
        "economy.equilibrium=Off",
        r#"economy.demand.mix={ "transfer": 1 }"#,
    ];
    match preset {
        "broadcast" => (4, Vec::new()),
        "ideal-ethereum" | "ideal-glamsterdam" => (4, [&users[..], &["run.warm_up=1", STEADY_FEE]].concat()),
        "mainnet" | "mainnet-glamsterdam" => (4, [&users[..], &mainnet].concat()),
        "rollups-2026" => (4, [&users[..], &mainnet[..4], &economy].concat()),
        "solana-alpenglow" => (
            16,
            [&users[..], &["workload.rate=400 tx/s", "chain.fee_market.base.denominator=1000000"]].concat(),
        ),
        _ => (16, [&users[..], &["workload.rate=400 tx/s", STEADY_FEE]].concat()),
    }
}

/// The values of a preset's run with `times` its blocks, and with some further keys.
fn values(preset: &str, times: u32, further: &[String], resources: &Resources) -> Values {
    let (blocks, set) = shortened(preset);
    let length = format!("run.blocks={}", times * blocks);
    let set =
        ["nodes.count=24", "nodes.stake=Equal", "nodes.hardware=datacenter", &length].into_iter().chain(set);
    let has_rollups = preset == "rollups-2026";
    // Batches are otherwise due after minutes, which is longer than these runs.
    let batches =
        (0..if has_rollups { 10 } else { 0 }).map(|fleet| format!("rollups.{fleet}.batch.max_delay=1 s"));
    let set = set.map(str::to_owned).chain(batches).chain(further.iter().cloned()).collect();
    let defined: Vec<&str> = DEFINED
        .lines()
        .filter(|line| has_rollups || !line.contains(r#""rollups""#) && !line.contains(r#""demand""#))
        .collect();
    let text = format!(r#"(version: 2, base: "{preset}", seed: 1, metrics: {})"#, defined.concat());
    let scenario = Scenario::parse(
        &text,
        Path::new("a.ron"),
        &Library::default(),
        &Changes { set, ..Changes::default() },
    );
    let model = scenario.unwrap_or_else(|error| panic!("{preset}: {error}")).base;
    let mut simulation = Simulation::with_resources(model, resources).expect("a sound plan");
    simulation.run().expect("it runs");
    values_of(&summarise(&simulation.finish()))
}

/// By how much chance can separate a metric's values in a run of so many blocks and in the `long` one.
fn tolerance(metric: &Metric, [short, value]: [f64; 2], blocks: u32, long: &Values) -> f64 {
    let of = |whole: &Metric| long.number(whole).unwrap_or(0.0).max(value.abs());
    match metric.kind {
        // The growth of a backlog is the difference of two rates, and about zero.
        _ if metric == metrics::ROLLUP_BACKLOG_GROWTH => TOLERANCE * of(metrics::ROLLUP_TX_PER_SECOND),
        // The backlog holds the few transactions of the last second.
        _ if metric == metrics::ROLLUP_BACKLOG => TOLERANCE_OF_TIMES * of(metrics::ROLLUP_TX_PER_SECOND),
        _ if [metrics::RECEIVED_PER_SLOT_BYTES, metrics::ROLLUP_GAS_LIMIT_PER_SECOND].contains(&metric) => {
            TOLERANCE * value
        }
        // A small cause of delay comes from a few messages.
        _ if metric.cause().is_some() => TOLERANCE_OF_TIMES * value.max(0.1 * of(metrics::VERIFIED_P50_MS)),
        // Likewise, a small venue has few users.
        Kind::Level if metric.definition().is_some() && !metric.is_scenarios_own() => {
            TOLERANCE_OF_TIMES * value.abs().max(0.1 * of(metrics::REVENUE_ETH_PER_DAY))
        }
        Kind::Rate | Kind::Utilisation => TOLERANCE * value.abs(),
        // Three standard deviations of the difference, if each block decides for all of its trials.
        Kind::Share => {
            let share = ((short + 3.0 * value) / 4.0).clamp(0.0, 1.0);
            3.0 * sqrt(share * (1.0 - share) * 4.0 / (3.0 * f64::from(blocks))) + 1e-9
        }
        _ => TOLERANCE_OF_TIMES * value.abs(),
    }
}

/// The values of a preset's shorter run, and the metrics among those that are `compared` whose number a longer run contradicts.
fn compare(preset: &str, further: &[String], compared: fn(&Metric) -> bool) -> (Values, Vec<String>) {
    let resources = Resources::default();
    let [short, long] = [1, 3].map(|times| values(preset, times, further, &resources));
    let contradicted = |metric: &Metric| {
        let first = short.number(metric)?;
        let is_wrong = match long.get(metric) {
            Value::Number(second) if COUNTS.contains(&metric) => second < first,
            Value::Number(second) => {
                (first - second).abs() > tolerance(metric, [first, second], shortened(preset).0, &long)
            }
            Value::Missing(reason) => reason == Missing::Unbounded,
        };
        is_wrong
            .then(|| format!("{preset}: {metric} is {first}, and {:?} in the longer run", long.get(metric)))
    };
    let problems = metrics::of_runs([&short])
        .iter()
        .filter(|metric| compared(metric))
        .filter_map(contradicted)
        .collect();
    (short, problems)
}

#[test]
fn metrics_are_the_same_in_a_run_three_times_as_long() {
    let mut problems = Vec::new();
    for preset in presets::all().map(|preset| preset.name) {
        let (short, contradicted) = compare(preset, &[], |_| true);
        let all = metrics::of_runs([&short]);
        let has =
            |name: &str| all.iter().any(|metric| metric.name() == name && short.number(metric).is_some());
        assert!(
            ["received_bps", "node_bytes", "verified_p95_ms", "node_delay_ms"].into_iter().all(has),
            "{preset}: {short:?}"
        );
        let unbounded = all.iter().filter(|metric| short.growth(metric) > Some(0.0));
        problems
            .extend(unbounded.map(|metric| format!("{preset}: {metric} is unbounded")).chain(contradicted));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// One node in six has no stake, and needs one and a half slots for each block.
#[test]
fn times_that_grow_with_the_run_have_no_value() {
    let class = |share: u32| format!(r#"(share: {share}, up: "1 Gbit/s", down: "1 Gbit/s", cores: 8)"#);
    let mut problems = Vec::new();
    for (preset, time) in [("ideal-ethereum", "18 s"), ("mainnet", "18 s"), ("monad", "450 ms")] {
        let slow = [
            format!(r#"nodes.hardware={{ "fast": {}, "slow": {} }}"#, class(5), class(1)),
            r#"nodes.stake=ByHardware({ "fast": 1, "slow": 0 })"#.to_owned(),
            format!(r#"chain.steps=[(time: "{time}", of: Hardware("slow"))]"#),
            // A slow node sends a fifth of all transactions to past leaders, and each blocks its sender's later ones. With few senders,
            // the median would only be steady until half of them are blocked.
            "workload.accounts=100000".to_owned(),
        ];
        let (short, contradicted) = compare(preset, &slow, |metric| metric.unit == Unit::Milliseconds);
        assert_eq!(short.get(metrics::VERIFIED_P95_MS), Value::Missing(Missing::Unbounded), "{preset}");
        assert!(short.number(metrics::VERIFIED_P50_MS).is_some(), "{preset}");
        problems.extend(contradicted);
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}
