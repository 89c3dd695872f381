//! Interventions that overlap, reach nobody or change nothing.

use crate::common::uniform::{from_the_start, number, parse, run_text, summary_of, warnings_of};
use sim_core::summarise;
use sim_model::records::record::Part;
use sim_report::bottleneck::Bottleneck;
use sim_report::metrics::{self, Missing};

const SLOTS: &str = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 30, warm_up: 10), workload: Empty,
    nodes: (count: 40, stake: Equal, hardware: "datacenter"),
    metrics: [(name: "offline_share", table: "node_blocks", statistic: Share, value: "next_down_ns <= slot_start_ns")])"#;
const ALPENGLOW: &str = r#"(version: 2, base: "solana-alpenglow", run: (blocks: 40, warm_up: 4), nodes: (count: 20, stake: Equal), workload: Empty)"#;
const HEAVY_CHURN: &str = r#"Churn(online: Exponential("40 s"), offline: Exponential("20 s"))"#;

#[test]
fn churn_revives_no_killed_node() {
    let churn = r#"Churn(online: Exponential("2 min"), offline: Fixed("2 s"))"#;
    let summary = summary_of(SLOTS, &[&from_the_start([churn, r#"Kill(Stake(share: "50 %"))"#])]);
    assert_eq!(summary.metrics.missing_metrics.get("online_final_p50_ms"), Some(&Missing::Failed));
}

#[test]
fn the_end_of_a_larger_outage_revives_no_node_of_a_smaller_one() {
    let all = r#"interventions=[(at: "0 s", change: Kill(Stake(share: "40 %"))), (at: "20 s", change: Kill(Stake(share: "50 %"))),
        (at: "30 s", change: Restore(Stake(share: "50 %")))]"#;
    assert!((number(&summary_of(SLOTS, &[all]), "offline_share") - 0.4).abs() < 1e-9);
}

#[test]
fn churn_is_replaced_and_stopped() {
    let offline_after = |change: &str| {
        let both =
            format!(r#"interventions=[(at: "0 s", change: {HEAVY_CHURN}), (at: "60 s", change: {change})]"#);
        number(&summary_of(SLOTS, &[&both]), "offline_share")
    };
    let rare = r#"Churn(online: Exponential("300 days"), offline: Fixed("10 ms"))"#;
    assert_eq!([rare, "Churn()"].map(offline_after), [0.0; 2]);
    // A third of the time, and `Restore` does not end churn.
    assert!((0.25..0.42).contains(&offline_after("Restore(All)")));
}

#[test]
fn the_limit_on_outages_holds_for_their_sum() {
    let entries = (0..100)
        .map(|node| format!(r#"Churn(of: Node({node}), online: Fixed("110 ms"), offline: Fixed("110 ms"))"#));
    let error = parse(SLOTS, &["nodes.count=100", &from_the_start(entries)]).expect_err("too many");
    assert!(error.contains("outages; at most"), "{error}");
}

#[test]
fn a_disjoint_share_adds_to_another_and_a_nested_one_draws_a_warning() {
    let with_silent = |selector: &str| {
        from_the_start([r#"Kill(Stake(share: "20 %"))"#, &format!("Behave(of: {selector}, votes: false)")])
    };
    let disjoint = with_silent(r#"Where(stake_share: "20 %", after: "20 %")"#);
    assert!((number(&summary_of(ALPENGLOW, &[&disjoint]), "missed_votes_share") - 0.4).abs() < 1e-9);
    assert!(!warnings_of(ALPENGLOW, &[&disjoint]).contains("interventions."));
    let nested = warnings_of(ALPENGLOW, &[&with_silent(r#"Stake(share: "20 %")"#)]);
    assert!(nested.contains("interventions.1.change: all nodes that it selects are down"), "{nested}");
}

#[test]
fn a_behaviour_that_is_replaced_at_once_draws_a_warning() {
    let both = [
        r#"Behave(of: Stake(share: "20 %"), votes: false)"#,
        r#"Behave(of: Stake(share: "30 %"), forwards: false)"#,
    ];
    let warnings = warnings_of(ALPENGLOW, &[&from_the_start(both)]);
    assert!(
        warnings.contains("interventions.0.change: a later `Behave` of the same instant replaces it"),
        "{warnings}"
    );
}

#[test]
fn censors_who_build_no_block_draw_a_warning() {
    let warnings = |selector: &str| {
        warnings_of(
            r#"(version: 2, base: "bsc")"#,
            &[&from_the_start([format!("Behave(of: {selector}, censors: 0.1)")])],
        )
    };
    assert!(warnings("Stake(share: 0.8)").contains("it selects no builder"));
    assert!(!warnings("Where(role: Builder)").contains("it selects no builder"));
}

#[test]
fn answers_use_the_quorum_of_the_chain() {
    let warnings = |share: &str| {
        summary_of(ALPENGLOW, &[&from_the_start([format!(r#"Kill(Stake(share: "{share}"))"#)])])
            .warnings
            .iter()
            .map(|warning| format!("{warning}\n"))
            .collect::<String>()
    };
    let [live, halted] = ["40 %", "45 %"].map(warnings);
    assert!(!live.contains("quorum"), "{live}");
    assert!(
        halted.contains("55.0 % of the stake") && halted.contains("below the quorum of 60.0 %"),
        "{halted}"
    );
}

#[test]
fn a_change_of_nothing_loses_no_bytes() {
    let text =
        r#"(version: 2, base: "mainnet", run: (blocks: 2, warm_up: 1), nodes: (count: 24), workload: Empty)"#;
    let [plain, changed] =
        ["interventions=[]", &from_the_start(["Latency(1)"])].map(|set| summary_of(text, &[set]));
    assert_eq!((plain.digest, plain.warnings), (changed.digest, changed.warnings));
}

#[test]
fn free_riders_send_nothing_under_any_protocol() {
    let text = r#"(version: 2, base: "broadcast", run: (blocks: 3, warm_up: 0), nodes: (count: 60),
        network: (connections: (), topology: RandomRegular(degree: 20)), consensus: Broadcast(payload: "1 MB", interval: "20 s"),
        interventions: [(at: "0 s", change: Behave(of: Nodes(share: "80 %"), forwards: false))],
        metrics: [(name: "senders", table: "nodes", statistic: Sum, value: "1", filter: "sent_block_bytes > 50000")])"#;
    for gossip in [
        "Gossipsub(mesh: 8)",
        "MeshAnnounce(announce: 0)",
        "Chunks(chunks: 16)",
        "Chunks(chunks: 16, push: 2)",
    ] {
        let senders = number(&summary_of(text, &[&format!("network.gossip={gossip}")]), "senders");
        // Twelve nodes forward, and three publish.
        assert!((12.0..=15.0).contains(&senders), "{gossip}: {senders}");
    }
}

#[test]
fn fetching_a_parent_is_not_execution() {
    // Empty blocks take no time under this profile, so none can wait for the CPU.
    let record = run_text(SLOTS, &["execution.profile=trie-2026", &from_the_start([HEAVY_CHURN])]);
    let total_ns = |part: Part| record.node_blocks.iter().map(|row| row.to_verified.get(part)).sum::<u64>();
    assert!(total_ns(Part::MissingParent) > 1_000_000_000 && total_ns(Part::CpuWait) == 0);
    let named = |name: &str| {
        Bottleneck::estimated(metrics::find(name).expect("a metric"), record.model(), &summarise(&record))
            .resource
    };
    assert_ne!(named("verified_p95_ms"), "execution");
    assert_eq!(named("online_verified_p95_ms"), "latency");
}

fn estimated(text: &str, set: &[&str], metric: &str) -> String {
    let record = run_text(text, set);
    Bottleneck::estimated(metrics::find(metric).expect("a metric"), record.model(), &summarise(&record))
        .resource
}

#[test]
fn execution_is_not_the_bottleneck_where_nothing_is_executed() {
    let text = r#"(version: 1, run: (blocks: 6, warm_up: 0), nodes: (count: 200), workload: Empty,
        network: (forward: AfterHeaderCheck(check: "500 ms")), consensus: Broadcast(payload: "1 kB", interval: "20 s"))"#;
    assert_eq!(estimated(text, &[], "arrived_p95_ms"), "network.forward");
    // A metric that is one part of the delay depends on that part's resource, however small it is.
    assert_eq!(estimated(text, &[], "mean_propagation_ms"), "latency");
}

#[test]
fn a_brief_outage_is_not_the_bottleneck_of_an_overloaded_chain() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 20, warm_up: 1), nodes: (count: 20), network: (topology: FullMesh),
        chain: (slot: "1 s", gas_limit: "20 Mgas"), workload: Fill(Transfers), execution: (speed: 0.005, pipeline: Deferred(blocks: 16)))"#;
    let outage =
        r#"interventions=[(at: "3 s", change: Kill(Node(3))), (at: "3010 ms", change: Restore(Node(3)))]"#;
    assert_eq!(estimated(text, &[outage], "verified_p95_ms"), estimated(text, &[], "verified_p95_ms"));
}

#[test]
fn a_partition_during_the_warm_up_hides_no_backlog() {
    let text = r#"(version: 2, base: "aptos", run: (blocks: 60, warm_up: 10), nodes: (count: 10), chain: (transaction_limit: 100),
        workload: Opaque(rate: "20000 tx/s"),
        interventions: [(at: "100 ms", change: Partition(Stake(share: "10 %"))), (at: "110 ms", change: Heal)])"#;
    assert!(
        summary_of(text, &[]).warnings.iter().any(|warning| warning.message.contains("so a backlog grows"))
    );
}

#[test]
fn posting_is_the_bottleneck_of_a_rollup_that_cannot_pay_for_blobs() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 6, warm_up: 2), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(preset: "op-like", demand: (rate: "100 tx/s", mix: { "transfer": 1 }), proof: Off,
            batch: (max_delay: "12 s", controller: Step, throttle_at: "300 kB", throttle_block: "5 kB", max_blob_fee: "1 wei"))])"#;
    assert_eq!(estimated(text, &[], "rollup_tx_per_second"), "posting to the L1");
    let limits = sim_core::analyse(&[run_text(text, &[])]).found.limits;
    assert!(limits.iter().any(|binding| binding.limit.key == "rollups.0.batch.max_blob_fee"));
}

#[test]
fn batches_without_users_leave_a_further_chain_its_relays() {
    let text = r#"(version: 2, base: "mainnet", run: (blocks: 2, warm_up: 0), nodes: (count: 24), workload: Empty,
        chain: (epochs: None), chains: [(name: "second")])"#;
    assert_eq!(run_text(text, &["chains.0.chain.batches=Certified"]).digest, run_text(text, &[]).digest);
}
