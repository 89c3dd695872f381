//! Users who choose their rollup, against equilibria in closed form; and prices by callee.

use crate::rollup_metrics::{assert_near, parse, run};
use sim_core::RunRecord;
use sim_model::kernel::math;
use sim_model::records::record::RollupTxRecord;

/// Swaps of a millionth of all liquidity, which is worth 1,000 ETH, on rollups with four fifths and one fifth of it.
const TWO_POOLS: &str = "count: 2, followers: 0, liquidity: Given([4, 1])";
const SWAPS: [&str; 3] = [
    r#"rollups.0.demand.mix={ "swap": 1 }"#,
    "rollups.0.demand.trade=(median: 0.000001, p90: 1)",
    // Nothing is posted, so data costs nothing.
    r#"rollups.0.batch.max_delay="1 h""#,
];

/// What a swap of the share q loses more in the shallow pool: about g²·q·(5 - 5/4) of its 0.001 ETH, gwei.
const SLIPPAGE_GWEI: f64 = 0.997 * 0.997 * 1e-6 * (5.0 - 1.25) * 1e6;

fn mean(record: &RunRecord, quantity: impl Fn(&RollupTxRecord) -> Option<f64>) -> f64 {
    let values: Vec<f64> =
        record.rollups.transactions.iter().filter(|tx| tx.measured).filter_map(quantity).collect();
    values.iter().sum::<f64>() / values.len() as f64
}

#[test]
fn without_congestion_shares_are_the_logit_of_the_slippage() {
    for (choice, chooses) in [("", 1.0), (", share: 0.5", 0.5)] {
        let class = format!(r#"(policy: Choice(scale: "2 gwei"){choice})"#);
        let (_, summary) =
            run(&format!("{TWO_POOLS}, economy: (worth_eth: 1000, classes: [{class}])"), &SWAPS);
        let logit = 1.0 / (1.0 + math::exp(-SLIPPAGE_GWEI / 2.0));
        assert_near(&summary, "largest_rollup_share", chooses * logit + (1.0 - chooses) * 0.5, 0.04);
    }
}

/// The deep rollup fills to its gas target, and its base fee rises until both cost the same (Wardrop), up to the logit term.
#[test]
fn with_congestion_the_fee_of_the_deep_rollup_rises_to_the_slippage_that_it_saves() {
    let fleet = format!(
        r#"{TWO_POOLS}, economy: (worth_eth: 1000, classes: [(policy: Choice(scale: "0.3 gwei"))]),
           gas_limit: "8 Mgas", base_fee: "100000 wei", fees: Eip1559(elasticity: 8, denominator: 50)"#
    );
    let set =
        [&SWAPS[..], &[r#"rollups.0.demand.max_fee="0.01 gwei""#, "run.warm_up=3", "run.blocks=12"]].concat();
    let (record, summary) = run(&fleet, &set);
    let gas = mean(&record, |tx| Some(tx.paid?.gas as f64));
    let share = 1e6 / gas / 20.0;
    assert!((0.55..0.85).contains(&share), "{share}");
    assert_near(&summary, "largest_rollup_share", share, 0.05);
    let fee_gwei = |rollup| {
        mean(&record, |tx| Some(tx.paid.filter(|_| tx.rollup == rollup)?.base_fee_wei as f64)) * gas / 1e9
    };
    let expected = SLIPPAGE_GWEI - 0.3 * math::ln(share / (1.0 - share));
    let premium = fee_gwei(0) - fee_gwei(1);
    assert!((premium / expected - 1.0).abs() < 0.15, "{premium} gwei, not {expected}");
}

#[test]
fn impatient_users_leave_a_rollup_with_a_long_queue() {
    // 90 % would go to the first, which takes twelve transfers per second.
    let fleet = |choice: &str| {
        format!(
            r#"count: 2, shares: Given([9, 1]), gas_limit: "252000 gas", da_footprint: 0, fees: Eip1559(elasticity: 1),
               economy: (waiting: (median: "100 gwei"), classes: [{choice}])"#
        )
    };
    let soft_ms =
        |choice: &str| run(&fleet(choice), &[]).1.metrics.metrics["soft_p95_ms"].unwrap_or(f64::INFINITY);
    let (fixed, chosen) = (soft_ms(""), soft_ms(r#"(policy: Choice(scale: "50 gwei"))"#));
    assert!(fixed > 20_000.0 && chosen < 5_000.0, "{fixed}, {chosen}");
}

#[test]
fn what_users_cannot_predict_is_refused() {
    let problem = |fleet: &str, economy: &str| {
        parse(&format!("{fleet}, economy: (classes: [(policy: Choice())], {economy})"), &SWAPS)
            .expect_err(fleet)
    };
    assert!(problem("count: 2, liquidity: Equal", "").contains("economy.worth_eth"));
    assert!(problem("count: 257", "").contains("at most 256"));
    assert!(problem(TWO_POOLS, "worth_eth: 1000, pools: Concentrated()").contains("`Constant` pools"));
}

#[test]
fn in_a_local_fee_market_only_those_who_call_the_hot_contracts_pay_more() {
    let mix = [
        r#"rollups.0.demand.mix={ "transfer": 1, "swap": 1 }"#,
        "rollups.0.demand.hot_spot=Zipf(0)",
        r#"rollups.0.demand.max_fee="0.005 gwei""#,
    ];
    let prices = |fees: &str| {
        let (record, _) = run(&format!(r#"tip: "0 wei", {fees}"#), &mix);
        let mix = &record.model.rollups[0].demand.mix;
        let price = |name: &str| {
            let is_kind = |tx: &RollupTxRecord| format!("{:?}", mix[tx.kind as usize].0) == name;
            mean(&record, |tx| {
                tx.paid.filter(|_| is_kind(tx)).map(|paid| paid.fee_wei() as f64 / paid.gas as f64)
            })
        };
        let swap_gas: u64 = record
            .rollups
            .transactions
            .iter()
            .filter(|tx| tx.soft_ns.is_some_and(|ns| (24_000_000_000..84_000_000_000).contains(&ns)))
            .filter_map(|tx| tx.paid)
            .map(|paid| paid.gas)
            .filter(|gas| *gas > 40_000)
            .sum();
        (price("Transfer"), price("Swap"), swap_gas as f64 / 60.0)
    };
    let (global, local) = (prices(""), prices("fees: Local(target: 0.005)"));
    assert!((local.0 / global.0 - 1.0).abs() < 0.05 && local.1 > 2.0 * global.1, "{global:?} {local:?}");
    // The price rations each of the two pools to about its target of 200,000 gas per block.
    assert!(global.2 > 550_000.0 && (300_000.0..500_000.0).contains(&local.2), "{global:?} {local:?}");
}
