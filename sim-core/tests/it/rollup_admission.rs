//! What sequencers admit and in which order: Nitro's queue, the OP Stack's throttle, auctions, and sequencers that misbehave.

use crate::common::assert_partition_invariant;
use crate::common::uniform::{from_the_start, number, parse, run_text, summary_of, warnings_of};
use sim_core::{RunRecord, summarise};
use sim_model::records::record::Party;
use sim_report::welfare;

/// One fleet whose users send for 12 s, of which the last 8 s are measured.
fn fleet(keys: &str) -> String {
    format!(
        r#"(version: 2, host: None, base: "ideal-ethereum", seed: 1, run: (blocks: 5, warm_up: 1), chain: (slot: "2 s", attest_by: "1 s"),
        nodes: (count: 12, hardware: "datacenter", stake: Equal), network: (topology: FullMesh), workload: Empty,
        rollups: [Fleet(proof: Off, followers: 0, {keys})])"#
    )
}

#[track_caller]
fn assert_near(value: f64, expected: f64, share: f64) {
    assert!((value / expected - 1.0).abs() <= share, "{value} instead of {expected}");
}

/// Blocks of 95,000 B clear 3,000 token transfers within 2 s.
#[test]
fn nitros_senders_wait_out_a_burst() {
    let text = fleet(
        r#"preset: "arbitrum-like", batch: (compression: 1), execution: (speed: 10), demand: (rate: "20 tx/s", max_fee: "100 gwei", mix: { "erc20": 1 })"#,
    );
    let burst = r#"interventions=[(at: "5 s", change: Load(300)), (at: "5.5 s", change: Load(1))]"#;
    let waiting = summary_of(&text, &[burst]);
    assert_eq!(number(&waiting, "rollup_served_share"), 1.0);
    assert!(number(&waiting, "soft_p95_ms") < 2_000.0);
    assert!(number(&summary_of(&text, &[burst, "rollups.0.queue=1024"]), "rollup_served_share") < 0.9);
}

/// Half of the users offer less than the base fee. Accounts send so often that many have another transaction in flight.
#[test]
fn nitro_refuses_low_offers_and_serves_their_senders_afterwards() {
    let text = fleet(
        r#"preset: "arbitrum-like", batch: (compression: 1),
        demand: (rate: "200 tx/s", accounts: 400, max_fee: "0.02 gwei", mix: { "transfer": 1 })"#,
    );
    let record = run_text(&text, &[]);
    let totals = &record.rollups.fleets[0];
    assert_near(totals.underpriced as f64, totals.submitted as f64 / 2.0, 0.06);
    // An account sends again within the 0.3 s of a refusal with a probability of 14 %, so at most 7 % follow a refused one.
    let after_a_gap = totals.dropped[3];
    assert!(after_a_gap > 0 && after_a_gap < totals.included / 8, "{totals:?}");
    assert_eq!(totals.included + totals.underpriced + after_a_gap, totals.submitted);
}

/// Nothing is posted, and a token transfer counts as 100 B, so 21,000 B in 2 s are 105 tx/s.
#[test]
fn a_throttle_counts_estimated_compressed_bytes_per_block() {
    let text = fleet(
        r#"batch: (compression: 1, controller: Step, throttle_at: "1 kB", max_blob_fee: "1 wei", max_blob_fee_p90: 1),
        demand: (rate: "150 tx/s", mix: { "erc20": 1 })"#,
    );
    let rate = |set: &[&str]| number(&summary_of(&text, set), "rollup_tx_per_second");
    for set in ["rollups.0.preset=op-like", "rollups.0.preset=base-like", "rollups.0.da_footprint=0"] {
        assert_near(rate(&[set]), 105.0, 0.02);
    }
    // Beyond four times its threshold, the quadratic controller leaves 2,000 B.
    assert_near(rate(&["rollups.0.batch.controller=Quadratic"]), 10.0, 0.02);
}

/// Base's target is 40 Mgas/s, and its load 30 Mgas/s.
#[test]
fn the_base_fee_stays_at_its_minimum_under_the_load_of_base() {
    let text = fleet(
        r#"preset: "base-like", batch: (compression: 1), demand: (rate: "150 tx/s", mix: { "rollup": 1 })"#,
    );
    assert_near(number(&summary_of(&text, &["run.blocks=2"]), "rollup_base_fee_peak_gwei"), 0.005, 1e-9);
}

#[test]
fn arbitrum_posts_three_blobs_unless_more_are_asked_for() {
    let text = fleet(
        r#"preset: "arbitrum-like", batch: (compression: 0), demand: (rate: "500 tx/s", mix: { "erc20": 1 })"#,
    );
    assert_eq!(run_text(&text, &[]).rollups.batches.iter().map(|batch| batch.blobs).max(), Some(3));
    assert_eq!(
        parse(&text, &["rollups.0.batch.target_blobs=6"]).unwrap().base.rollups[0].batcher.max_blobs,
        6
    );
}

fn market(keys: &str) -> RunRecord {
    let text = fleet(&format!(
        r#"{keys}, liquidity: Equal, economy: (worth_eth: 10000, market: (volatility: 2, step: "1 s", arbitrageurs: 4)),
        demand: (rate: "2 tx/s", mix: {{ "swap": 1 }}, instances: 4, accounts: 100, trade: (median: 0.00001, p90: 5))"#
    ));
    run_text(&text, &["run.blocks=30", "network.latency_scale=0.01"])
}

/// All see a price at the same moment, so the one without a delay takes every gain.
#[test]
fn the_winner_of_the_express_lane_takes_the_arbitrage() {
    let record = market(r#"preset: "arbitrum-like", order: Timeboost(), block: "20 ms""#);
    let swaps: Vec<_> = record.rollup_transactions().filter(|tx| tx.party == Party::Arbitrageur).collect();
    assert!(swaps.len() > 200);
    let mut gains = [0.0; 2];
    for swap in swaps {
        let is_express = swap.executed_ns.unwrap() - swap.received_ns.unwrap() < 200_000_000;
        gains[usize::from(is_express)] += swap.trade.unwrap().surplus_units as f64;
    }
    // A delayed swap succeeds only if the pool has moved again.
    assert!(gains[0].abs() < gains[1] / 100.0, "{gains:?}");
    let totals = &record.rollups.fleets[0];
    let gain_eth = welfare::summarise(&record, totals).unwrap().party(Party::Arbitrageur).surplus_eth;
    assert_near(totals.lane_gain_gwei.unwrap() as f64, gain_eth * 1e9, 0.01);
}

#[test]
fn rivals_bid_their_gains_away_only_where_tips_buy_a_place() {
    let spent_share = |order: &str| {
        let record = market(&format!(r#"order: {order}, block: "250 ms""#));
        let welfare = welfare::summarise(&record, &record.rollups.fleets[0]).unwrap();
        welfare.party(Party::Arbitrageur).fees_eth / welfare.party(Party::Arbitrageur).surplus_eth
    };
    assert_near(spent_share("PriorityFee"), 1.0, 0.2);
    assert!(spent_share("FirstCome") < 0.01);
}

const USERS: &str =
    r#"batch: (max_delay: "2 s", compression: 1), demand: (rate: "50 tx/s", mix: { "transfer": 1 })"#;

/// A run in which the sequencers have this behaviour until the eighth second.
fn misbehaving(preset: &str, keys: &str) -> RunRecord {
    let changes = format!(
        r#"interventions=[(at: "0 s", change: Behave(of: Where(role: Sequencer), {keys})), (at: "8 s", change: Behave())]"#
    );
    assert_partition_invariant(
        parse(&fleet(&format!("preset: {preset:?}, {USERS}")), &[&changes]).unwrap().base,
    )
}

#[test]
fn a_sequencer_censors_its_share_of_the_accounts() {
    let record = misbehaving("op-like", r#"censors: "50 %""#);
    assert_near(record.rollups.fleets[0].censored as f64, 50.0 * 8.0 / 2.0, 0.2);
    assert!(record.rollup_transactions().all(|tx| tx.submitted_ns < 9_000_000_000 || tx.soft_ns.is_some()));
    assert!(
        summarise(&record).warnings.iter().any(|warning| warning.message.contains("sequencers censored"))
    );
}

#[test]
fn a_late_sequencer_confirms_later_but_builds_as_before() {
    let [late, honest] = [r#"publishes_late: "1 s""#, ""].map(|keys| misbehaving("arbitrum-like", keys));
    for (late, honest) in late.rollup_transactions().zip(honest.rollup_transactions()) {
        let expected_ns = if late.executed_ns.unwrap() < 8_000_000_000 { 1_000_000_000 } else { 0 };
        let [late_ns, honest_ns] = [&late, &honest].map(|tx| tx.soft_ns.unwrap() - tx.executed_ns.unwrap());
        assert!(late_ns.abs_diff(honest_ns + expected_ns) < 400_000_000, "{late:?}");
    }
    assert!(late.rollups.fleets[0].blocks.abs_diff(honest.rollups.fleets[0].blocks) <= 1);
}

#[test]
fn a_sequencer_withholds_its_batches_or_its_blocks_until_it_is_honest_again() {
    for preset in ["arbitrum-like", "shared"] {
        for (keys, confirms) in [(r#"withholds: "100 %""#, true), ("proposes: false", false)] {
            let record = misbehaving(preset, keys);
            let first = record.rollup_transactions().min_by_key(|tx| tx.submitted_ns).unwrap();
            assert_eq!(first.soft_ns.unwrap() < 8_000_000_000, confirms, "{preset}, {keys}");
            assert!(!confirms || first.posted_ns.unwrap() > 10_000_000_000, "{preset}, {keys}");
        }
    }
}

#[test]
fn a_behaviour_of_all_nodes_censors_based_rollups_and_leaves_sequencers_alone() {
    let based = fleet(r#"preset: "based", demand: (rate: "50 tx/s", mix: { "transfer": 1 })"#);
    let censors = from_the_start([r#"Behave(censors: "50 %")"#]);
    assert_near(number(&summary_of(&based, &[&censors]), "rollup_served_share"), 0.5, 0.2);
    let late = from_the_start([r#"Behave(publishes_late: "500 ms")"#]);
    assert!(warnings_of(&fleet(USERS), &[&late]).contains("sequence as before"));
    assert!(parse(&fleet(USERS), &[&censors]).unwrap_err().contains("Where(role: Sequencer)"));
}
