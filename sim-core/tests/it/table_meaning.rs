//! Tables, digests and sentences mean what they say.

use crate::common::uniform::{from_the_start, number, parse, run_text, summary_of, warnings_of};
use sim_core::Monitor;
use sim_core::sweep::replicated::{self, Probing};
use sim_report::answer::outage::down_and_behind;
use sim_report::metrics::Missing;
use sim_report::report::warnings;
use std::num::NonZeroUsize;

fn with_metrics(keys: &str, metrics: &[(&str, &str, &str)]) -> String {
    let entry =
        |(name, table, keys): &(&str, &str, &str)| format!(r#"(name: "{name}", table: "{table}", {keys}),"#);
    format!("(version: 1, {keys}, metrics: [{}])", metrics.iter().map(entry).collect::<String>())
}

const SMALL: &str = r#"base: "ideal-ethereum", run: (blocks: 6, warm_up: 1), nodes: (count: 24, stake: Equal, hardware: "datacenter")"#;
const BROADCAST: &str = r#"base: "broadcast", run: (blocks: 1, warm_up: 0), nodes: (count: 10)"#;

#[test]
fn a_node_without_the_block_has_no_hops() {
    let reached = r#"statistic: Min, value: "hops", filter: "!is_null(arrived_ns) && node != proposer""#;
    let metrics =
        [("all", "node_blocks", r#"statistic: Mean, value: "hops""#), ("reached", "node_blocks", reached)];
    let text = with_metrics(&format!("{SMALL}, workload: Empty"), &metrics);
    let summary = summary_of(&text, &[&from_the_start(["Kill(Node(3))"])]);
    assert_eq!((summary.metrics.metrics["all"], number(&summary, "reached")), (None, 1.0));
}

#[test]
fn a_text_that_no_row_can_have_draws_a_warning() {
    let text = with_metrics(
        SMALL,
        &[("swaps", "transactions", r#"statistic: Sum, value: "1", filter: "kind == 'Swap'""#)],
    );
    assert!(warnings_of(&text, &[]).contains("did you mean `swap`?"));
    assert!(warnings_of(&text.replace("kind == 'Swap'", "group == 'Censored'"), &[]).contains("`censored`"));
    assert!(!warnings_of(&text.replace("Swap", "swap"), &[]).contains("metrics."));
}

#[test]
fn totals_over_sampled_transactions_are_scaled_and_their_extremes_undefined() {
    let metrics = [
        ("sent", "transactions", r#"statistic: Rate, value: "1""#),
        ("longest", "transactions", r#"statistic: Max, value: "included_ns - submitted_ns""#),
    ];
    let summary = summary_of(
        &with_metrics(r#"base: "aptos", nodes: (count: 10), workload: Opaque(rate: "5 ktx/s")"#, &metrics),
        &[],
    );
    assert!((number(&summary, "sent") / 5_000.0 - 1.0).abs() < 0.03);
    assert_eq!(summary.metrics.missing_metrics.get("longest"), Some(&Missing::Undefined));
}

#[test]
fn equal_weights_change_no_percentile() {
    for weight in ["1", "0.7", "0.1", "1 / 3"] {
        let keys = format!(r#"statistic: Percentile("70 %"), value: "node", weight: "{weight}""#);
        assert_eq!(
            number(&summary_of(&with_metrics(BROADCAST, &[("p", "nodes", &keys)]), &[]), "p"),
            6.0,
            "{weight}"
        );
    }
}

/// With two evaluations per level, this would take 2^30 steps for each row.
#[test]
fn nested_functions_evaluate_their_arguments_once() {
    let value = (0..30).fold("node".to_owned(), |inner, _| format!("coalesce({inner}, 1)"));
    let keys = format!(r#"statistic: Sum, value: "{value}""#);
    assert_eq!(number(&summary_of(&with_metrics(BROADCAST, &[("sum", "nodes", &keys)]), &[]), "sum"), 45.0);
}

#[test]
fn a_filter_says_how_many_rows_it_drops_for_a_null_time() {
    let wait = r#"statistic: Mean, value: "included_ns - submitted_ns", filter: "!is_null(included_ns)""#;
    let metrics = [
        ("wait", "transactions", wait),
        ("by_block", "transactions", &wait.replace("is_null(included_ns)", "is_null(block)")),
        ("lost", "transactions", r#"statistic: Sum, value: "if(group == 'censored', 1, 0)""#),
    ];
    let text = with_metrics(
        &format!(r#"{SMALL}, workload: Users(rate: "2 tx/s", mix: {{ "transfer": 1 }})"#),
        &metrics,
    );
    let summary = summary_of(&text, &[&from_the_start([r#"Behave(censors: "20 %")"#])]);
    for name in ["wait", "by_block"] {
        let expected = format!("The filter of `{name}` drops {} of ", number(&summary, "lost"));
        assert!(
            summary.warnings.iter().any(|warning| warning.message.contains(&expected)),
            "{expected}: {:?}",
            summary.warnings
        );
    }
}

fn rollup(keys: &str) -> String {
    format!(r#"(version: 1, {SMALL}, workload: Empty, rollups: [Fleet(proof: Off, {keys})])"#)
}

#[test]
fn the_digest_covers_followers() {
    let text = rollup(r#"demand: (rate: "10 tx/s"), followers: 2"#);
    let digest = |set: &str| summary_of(&text, &["run.blocks=2", set]).digest;
    let [base, slow, narrow] =
        ["seed=1", "rollups.0.follower.speed=0.01", "rollups.0.follower.down=1 Mbit/s"].map(digest);
    assert!(base != slow && base != narrow && slow != narrow);
}

#[test]
fn regions_that_no_machine_gets_draw_a_warning() {
    let warnings = warnings_of(&rollup(r#"sequencer: (regions: ["us-east-1", "eu-central-1"])"#), &[]);
    assert!(warnings.contains("rollups.0.sequencer.regions: there is one machine"), "{warnings}");
}

#[test]
fn a_printed_cost_includes_data() {
    let text = rollup(
        r#"followers: 0, demand: (rate: "1 tx/s"), batch: (max_delay: "30 s", data: Calldata("120 kB"))"#,
    );
    let set =
        ["chain.base_fee=1 gwei", "run.blocks=12", "run.replications=1", "answer=action_data_cost_gwei"];
    let runs = replicated::run(
        &parse(&text, &set).expect("a scenario"),
        Probing::Never,
        NonZeroUsize::MIN,
        &Monitor::new(1),
    );
    let said = format!("{:?}", runs.expect("it runs").analysis);
    assert!(said.contains("each for data on the L1"), "{said}");
}

#[test]
fn flashblocks_share_the_limit_of_a_throttled_block() {
    let batch = r#"batch: (compression: 1, controller: Step, throttle_at: "1 kB", max_blob_fee: "1 wei", max_blob_fee_p90: 1)"#;
    let text = rollup(&format!(
        r#"preset: "base-like", {batch}, demand: (rate: "150 tx/s", mix: {{ "erc20": 1 }})"#
    ));
    let rate = |set: &str| number(&summary_of(&text, &["run.blocks=2", set]), "rollup_tx_per_second");
    let [split, whole] = ["rollups.0.flashblock=200 ms", "rollups.0.flashblock=2 s"].map(rate);
    assert!(whole < 120.0 && (split / whole - 1.0).abs() < 0.05, "{split} and {whole}");
}

/// A client's fixed cost per block enters the lower bound, divided by the cores.
#[test]
fn cores_of_an_empty_chain_are_said_to_have_no_effect_only_without_a_client() {
    let warnings = |profile: &str| {
        let text = format!(r#"(version: 2, base: "hotstuff", execution: (profile: "{profile}"))"#);
        warnings_of(&text, &["workload=Empty", "execution.cores=4"])
    };
    assert!(warnings("trie-2026").contains("execution.cores: has no effect"));
    assert!(
        warnings("geth-trie-2026").contains("execution.cores: blocks are empty, so only the lower bound")
    );
}

#[test]
fn remarks_are_those_that_the_answer_does_not_rest_on() {
    let told = |answer: &str, cores: u32| {
        let text = format!(
            r#"(version: 1, {SMALL}, answer: "{answer}", workload: Fill(Transfers), chain: (gas_limit: "1 Mgas"),
                execution: (algorithm: BlockStm, cores: {cores}), compare: [("more", {{ "execution.cores": 16 }})])"#
        );
        let scenario = parse(&text, &["run.replications=1"]).unwrap();
        let runs = replicated::run(&scenario, Probing::Never, NonZeroUsize::MIN, &Monitor::new(2)).unwrap();
        let parts = warnings::with_remarks(&runs.analysis).map(|lines| lines.concat());
        move |words: &str| parts.each_ref().map(|part| part.contains(words))
    };
    let (of_tail, of_median) = (told("verified_p95_ms", 1), told("verified_p50_ms", 16));
    assert_eq!((of_tail("tail percentiles"), of_median("tail percentiles")), ([true, false], [false, true]));
    assert_eq!((of_tail("extrapolat"), of_median("extrapolat")), ([true, false], [false, true]));
}

#[test]
fn a_node_that_fails_again_before_it_has_caught_up_counts_once() {
    let changes = [(20_000, "Kill"), (40_000, "Restore"), (40_001, "Kill"), (52_000, "Restore")]
        .map(|(ms, change)| format!(r#"(at: "{ms} ms", change: {change}(Node(3)))"#));
    let text = format!("(version: 1, {SMALL}, workload: Empty, interventions: [{}])", changes.join(", "));
    let steps = down_and_behind(&run_text(&text, &[]));
    let counts: Vec<[u32; 2]> = steps.iter().map(|(_, counts)| *counts).collect();
    assert_eq!(counts, [[1, 0], [0, 1], [1, 0], [0, 1], [0, 0]], "{steps:?}");
}
