//! Metrics that scenarios define: against built-in ones that mean the same, and what is refused.

use sim_core::{ArmSummary, Changes, Library, RunRecord, Scenario, ScenarioError, Simulation, summarise};
use sim_model::records::record::Ending;
use sim_report::metrics::{self, Missing};
use sim_report::outcome::{Estimate, values_of};
use sim_report::warnings::RunWarningKind;
use std::path::Path;

const ARRIVAL: &str = r#"table: "node_blocks", value: "(arrived_ns - slot_start_ns) / 1e6""#;

fn load(keys: &str, metrics: &[(&str, &str)]) -> Result<Scenario, ScenarioError> {
    let metrics: String =
        metrics.iter().map(|(name, keys)| format!("\n(name: \"{name}\", {keys}),")).collect();
    let text = format!(
        r#"(version: 1, run: (blocks: 10, warm_up: 2), network: (topology: FullMesh), chain: (slot: "2 s", attest_by: "1 s"), consensus: Slots(committees: 1), nodes: (count: 10, hardware: "datacenter", stake: Equal, clients: {{ "geth": 1, "besu": 1 }}), {keys}, metrics: [{metrics}])"#
    );
    Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default())
}

fn record(keys: &str, metrics: &[(&str, &str)], observed_every: u32) -> RunRecord {
    let mut simulation =
        Simulation::of(load(keys, metrics).unwrap_or_else(|error| panic!("{error}")).base).unwrap();
    simulation.observe_every(observed_every);
    simulation.run().unwrap();
    simulation.finish()
}

fn value(summary: &ArmSummary, name: &str) -> Result<f64, Missing> {
    summary.metrics.metrics[name].ok_or_else(|| summary.metrics.missing_metrics[name])
}

#[test]
fn they_equal_the_built_in_metrics_that_mean_the_same_and_change_no_digest() {
    let users = r#"workload: Users(rate: "3 tx/s", accounts: 20, mix: { "transfer": 1 })"#;
    let p95 = format!(r#"{ARRIVAL}, statistic: Percentile("95 %")"#);
    let same = [
        ("arrived_p95_ms", "a_ms", p95.as_str()),
        (
            "gas_per_second",
            "b",
            r#"table: "blocks", statistic: Rate, value: "gas_used", filter: "canonical""#,
        ),
        (
            "gas_utilisation",
            "c",
            r#"table: "series", statistic: Mean, value: "gas_used / 60e6", weight: "2""#,
        ),
        ("blocks_measured", "d", r#"table: "blocks", statistic: Sum, value: "1""#),
        (
            "user_included_p50_ms",
            "e_ms",
            r#"table: "transactions", statistic: Percentile(0.5), value: "(included_ns - submitted_ns) / 1e6""#,
        ),
    ];
    let mut defined: Vec<_> = same.iter().map(|(_, name, keys)| (*name, *keys)).collect();
    defined.extend([
        ("all", r#"table: "blocks", statistic: Sum, value: "1", whole_run: true"#),
        ("geth", r#"table: "node_blocks", statistic: Sum, value: "1", filter: "client == 'geth'""#),
        ("none", r#"table: "blocks", statistic: Mean, value: "1", filter: "slot > 100""#),
        ("zero", r#"table: "blocks", statistic: Sum, value: "1", filter: "slot > 100""#),
        ("no_rows", r#"table: "batches", statistic: Sum, value: "1""#),
    ]);
    let with = record(users, &defined, 1);
    let summary = summarise(&with);
    for (built_in, name, _) in same {
        let [expected, actual] = [built_in, name].map(|name| value(&summary, name).unwrap());
        assert!(
            expected > 0.0 && (actual / expected - 1.0).abs() < 1e-12,
            "{built_in}: {expected}, {actual}"
        );
    }
    let not_applicable = Err(Missing::NotApplicable);
    assert_eq!(
        ["all", "geth", "none", "zero", "no_rows"].map(|name| value(&summary, name)),
        [Ok(with.blocks.len() as f64), Ok(50.0), not_applicable, Ok(0.0), not_applicable]
    );
    assert!(with.blocks.len() >= 12);
    assert_eq!(with.digest, record(users, &[], 1).digest);
}

#[test]
fn a_node_that_never_gets_a_block_flatters_no_statistic() {
    let definition = |statistic: &str| format!("{ARRIVAL}, statistic: {statistic}");
    let defined = [
        ("mean_ms", definition("Mean")),
        ("max_ms", definition("Max")),
        ("p90_ms", definition("Percentile(0.9)")),
        ("p91_ms", definition("Percentile(0.91)")),
        ("reached_ms", definition(r#"Mean, filter: "!is_null(arrived_ns)""#)),
        (
            "slow",
            r#"table: "node_blocks", statistic: Share, value: "arrived_ns - slot_start_ns > 2e9""#.to_owned(),
        ),
    ];
    let defined = defined.each_ref().map(|(name, keys)| (*name, keys.as_str()));
    let summary = summarise(&record(
        r#"workload: Empty, interventions: [(at: "1 s", change: Kill(Node(3)))]"#,
        &defined,
        1,
    ));
    assert_eq!(["mean_ms", "max_ms", "p91_ms"].map(|name| value(&summary, name)), [Err(Missing::Failed); 3]);
    assert!(value(&summary, "reached_ms").unwrap() < value(&summary, "p90_ms").unwrap());
    assert_eq!(value(&summary, "slow"), Ok(0.1));
}

#[test]
fn a_censored_time_decides_a_condition_only_if_the_run_lasted_long_enough() {
    let within = |ns: &str| {
        format!(r#"table: "node_blocks", statistic: Share, value: "arrived_ns - slot_start_ns <= {ns}""#)
    };
    let (short, long, mean) = (within("1e9"), within("1e12"), format!("{ARRIVAL}, statistic: Mean"));
    let mut record = record("workload: Empty", &[("short", &short), ("long", &long), ("mean_ms", &mean)], 1);
    let row = record.node_blocks.iter_mut().find(|row| row.block == 5).unwrap();
    (row.arrived_ns, row.censored) = (None, true);
    let summary = summarise(&record);
    let censored = Err(Missing::Censored);
    assert_eq!(
        ["short", "long", "mean_ms"].map(|name| value(&summary, name)),
        [Ok(0.99), censored, censored]
    );
}

#[test]
fn a_censored_time_is_not_yet_null_but_a_filter_leaves_it_out() {
    let filtered = r#"table: "node_blocks", statistic: Sum, value: "1", filter: "!is_null(arrived_ns)""#;
    let defined = [
        ("null", r#"table: "node_blocks", statistic: Share, value: "is_null(arrived_ns)""#),
        ("replaced", r#"table: "node_blocks", statistic: Mean, value: "coalesce(arrived_ns, 1e12)""#),
        ("filtered", filtered),
        ("quantile", r#"table: "blocks", statistic: Share, value: "arrival_p100_ns <= 1e9""#),
    ];
    let mut record = record("workload: Empty", &defined, 1);
    let row = record.node_blocks.iter_mut().find(|row| row.block == 5).unwrap();
    (row.arrived_ns, row.censored) = (None, true);
    record.blocks[5].arrival_quantiles_ns[3] = None;
    record.measurements[0].ending = Ending::CutOff;
    let (summary, censored) = (summarise(&record), Err(Missing::Censored));
    assert_eq!(defined.map(|(name, _)| value(&summary, name)), [censored, censored, Ok(99.0), Ok(0.9)]);
}

#[test]
fn a_run_waits_for_finality_that_is_read_from_histograms() {
    let last_slot = |milestone: &str| {
        let text = format!(
            r#"(version: 2, base: "mainnet", answer: "a", run: (blocks: 2), nodes: (count: 64), metrics: [(name: "a",
            table: "block_histograms", statistic: Max, value: "time_ns", filter: "milestone == '{milestone}'")])"#
        );
        let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
        scenario.unwrap().base.latest_end_ns()
    };
    assert!(last_slot("final") > last_slot("arrived"));
}

#[test]
fn what_only_a_run_shows_is_a_warning_with_its_place_and_no_number() {
    let (mean, max) = (format!("{ARRIVAL}, statistic: Mean"), format!("{ARRIVAL}, statistic: Max"));
    let defined = [
        ("ratio", r#"table: "blocks", statistic: Mean, value: "size_bytes / transactions""#),
        ("null", r#"table: "series", statistic: Mean, value: "1", filter: "waiting_transactions > 0""#),
        ("negative", r#"table: "nodes", statistic: Mean, value: "1", weight: "node - 1""#),
        ("max_ms", &max),
        ("mean_ms", &mean),
    ];
    let summary = summarise(&record("workload: Empty", &defined, 2));
    let warnings = summary.warnings.clone();
    for ((name, _), expected) in defined.iter().zip([
        "metrics.0.value: `ratio` is undefined: in row 2 of `blocks`, the expression divides by zero",
        "metrics.1.filter: `null` is undefined: in row 2 of `series`, `waiting_transactions` is null",
        "metrics.2.weight: `negative` is undefined: in row 0 of `nodes`, the weight is negative",
        "metrics.3.table: `max_ms` is undefined: `node_blocks` has only one node in 2",
    ]) {
        assert_eq!(value(&summary, name), Err(Missing::Undefined));
        let matching = warnings.iter().find(|warning| warning.message.starts_with(expected));
        assert_eq!(
            matching.map(|warning| warning.kind),
            Some(RunWarningKind::UndefinedMetric),
            "{warnings:#?}"
        );
    }
    assert!(value(&summary, "mean_ms").is_ok());
    assert!(
        summary
            .warnings
            .iter()
            .any(|warning| warning.message.starts_with("`mean_ms` is estimated from one node in 2"))
    );
}

#[test]
fn two_scenarios_may_define_one_name_differently_and_a_share_has_its_own_sample_size() {
    let runs = ["slot <= 7", "true"].map(|filter| {
        let keys = format!(r#"table: "blocks", statistic: Share, value: "slot > 100", filter: "{filter}""#);
        record("workload: Empty", &[("late", &keys)], 1)
    });
    let entries = runs.each_ref().map(|run| metrics::of_model(&run.model).pop().unwrap());
    let summaries = runs.each_ref().map(summarise);
    assert_eq!(entries[0].read(&summaries[1]).missing(), Some(Missing::NotApplicable));
    // Two seeds without an event: the upper end is 1 - 0.025^(1/n) for n = 10 and n = 20 blocks.
    for (at, expected) in [0.3085, 0.1684].into_iter().enumerate() {
        let estimate = Estimate::of(&entries[at], &vec![values_of(&summaries[at]); 2], None);
        assert!((estimate.high.unwrap() - expected).abs() < 1e-4, "{estimate:?}");
    }
}

#[test]
fn bad_definitions_get_one_message_with_their_place() {
    let mean = |table: &str, value: &str| format!(r#"table: "{table}", statistic: Mean, value: "{value}""#);
    let fine = mean("blocks", "1");
    for (name, keys, expected) in [
        ("own", mean("block", "1"), "table: there is no table `block`; did you mean `blocks`?"),
        (
            "own",
            mean("blocks", "vote_stake"),
            "value: the rows of `blocks` have no column `vote_stake`; did you mean `votes_stake`?",
        ),
        ("own", mean("blocks", "canonical"), "value: found a condition, expected a number"),
        ("own", mean("blocks", "1 / 0"), "value: the expression divides by zero"),
        (
            "own_ms",
            mean("blocks", "published_ns - slot_start_ns"),
            "value: the value is in ns, but the metric is in ms",
        ),
        ("own", format!(r#"{fine}, filter: "slot""#), "filter: found a number, expected a condition"),
        ("own", fine.replace("Mean", r#"Max, weight: "1""#), "weight: a minimum or maximum has no weights"),
        ("own", fine.replace("Mean", "Percentile(95)"), "statistic: "),
        ("stale_share", fine.clone(), "name: `stale_share` is a built-in metric"),
        ("p95_final", fine.clone(), "name: `p95_final` already means the built-in metric `final_p95_ms`"),
        ("first", fine.clone(), "name: two metrics are called `first`"),
        ("seed", fine.clone(), "name: `seed` is a column"),
        ("../own", fine.clone(), "name: `../own` is not a name"),
    ] {
        let message = load("seed: 1", &[("first", &fine), (name, &keys)]).expect_err(expected).to_string();
        assert!(
            message.starts_with("a.ron:3:") && message.contains(&format!(" metrics.1.{expected}")),
            "{message}"
        );
    }
    let problem = |keys: &str, metric: &str| load(keys, &[("own", metric)]).unwrap_err().to_string();
    assert!(problem(r#"answer: "owns""#, &fine).contains("did you mean `own`?"));
    assert!(problem(r#"answer: "own""#, &mean("batches", "1")).contains("has no rollups"));
    assert!(
        problem(r#"compare: [("b", { "metrics.0.value": "2" })]"#, &fine)
            .contains("must have the same metrics")
    );
    let warnings =
        load("seed: 1", &[("own", &format!(r#"{fine}, filter: "chain_name != 'mains'""#))]).unwrap().warnings;
    assert!(
        warnings
            .iter()
            .any(|warning| warning.message == "no row has the chain_name `mains`; did you mean `main`?")
    );
}
