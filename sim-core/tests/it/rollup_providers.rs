//! Liquidity providers on a fleet: who leaves when, what that costs users, balanced accounts, and valid settings.

use crate::common::assert_partition_invariant;
use crate::fleet_support;

use fleet_support::run;
use sim_core::{Model, RunRecord};
use sim_model::records::record::{Fate, Party, RollupTxRecord};
use sim_model::workload::economy::RESERVE;
use sim_report::{provision, rollups, welfare};

fn parse(fleet: &str) -> Result<Model, String> {
    fleet_support::parse(40, fleet)
}

/// A fleet with further keys in its economy.
fn with_economy(fleet: &str, keys: &str) -> String {
    fleet.replace("economy: (", &format!("economy: ({keys}, "))
}

/// Users' swaps of the given share of all liquidity each, and reference prices with the given daily volatility.
fn fleet(volatility: &str, median: &str, providers: &str) -> String {
    format!(
        "count: 2, preset: \"op-like\", liquidity: Equal, sequencers: 1, followers: 0, proof: Off, \
         economy: (worth_eth: 1000, market: (volatility: {volatility}, arbitrageurs: 1, {providers})), \
         demand: (rate: \"4 tx/s\", mix: {{ \"swap\": 100 }}, instances: 2, accounts: 60, hot_spot: Uniform, \
         trade: (median: {median}, p90: 2)), batch: (max_delay: \"20 s\", compression: 1)"
    )
}

const TWO: &str = "providers: (count: 2, window: \"30 s\")";
const NEVER: &str = "providers: (count: 2, window: \"30 s\", leave: 1)";

fn left_ppm(record: &RunRecord) -> u64 {
    record.rollups.fleets[0].provided_ppm.expect("they can leave")
}

fn moves(record: &RunRecord, added: bool) -> usize {
    let moved = record.rollups.transactions.iter().filter_map(|tx| tx.moved);
    moved.filter(|moved| moved.added == added).count()
}

#[test]
fn providers_leave_where_prices_move_and_nobody_trades_and_people_pay_for_it() {
    // A pair moves 0.38 % in a second: arbitrage takes some 3 in 10^5 of the liquidity per window, users pay a twentieth of that.
    let fled = run(parse(&fleet("0.8", "0.00001", TWO)).unwrap());
    let stayed = run(parse(&fleet("0.8", "0.00001", NEVER)).unwrap());
    // A quarter stays; what was brought back in a proportion that had moved on (by up to 1 %) has minted that much less.
    assert!((247_500..500_000).contains(&left_ppm(&fled)), "{}", left_ppm(&fled));
    assert_eq!((left_ppm(&stayed), moves(&stayed, false)), (1_000_000, 0));
    assert!(moves(&fled, false) >= 12, "{}", moves(&fled, false));
    let cost = |record: &RunRecord| rollups::fleets(record)[0].mean_trade_cost.expect("people swap");
    assert!(cost(&fled) > cost(&stayed), "{} {}", cost(&fled), cost(&stayed));
    let sent = fled.rollups.transactions.iter().filter(|tx| tx.party == Party::Provider);
    assert!(sent.filter(|tx| tx.fate == Fate::Included).all(|tx| tx.moved.is_some() && tx.trade.is_none()));
}

#[test]
fn providers_stay_where_people_trade_and_prices_hardly_move() {
    let record = run(parse(&fleet("0.005", "0.0003", TWO)).unwrap());
    // An occasional bad window is offset by the next.
    assert!(left_ppm(&record) >= 750_000, "{} {}", left_ppm(&record), moves(&record, false));
    assert!(moves(&record, true) <= moves(&record, false), "nobody brings back what never left");
}

#[test]
fn what_traders_gain_pools_and_providers_lose() {
    assert_books_balance(run(parse(&fleet("0.8", "0.00001", TWO)).unwrap()));
}

#[test]
fn providers_leave_concentrated_pools_unless_the_fees_pay_for_arbitrage() {
    let ranged = |volatility, median| {
        run(parse(&with_economy(&fleet(volatility, median, TWO), "pools: Concentrated(range: 1)")).unwrap())
    };
    let (fled, stayed) = (ranged("0.8", "0.00001"), ranged("0.005", "0.0003"));
    assert!(
        (250_000..500_000).contains(&left_ppm(&fled)) && left_ppm(&stayed) >= 750_000,
        "{} {}",
        left_ppm(&fled),
        left_ppm(&stayed)
    );
    let idle = provision::summarise(&fled, &fled.rollups.fleets[0]).expect("they can leave").idle_at_end;
    assert!((1.0 - idle - left_ppm(&fled) as f64 / 1e6).abs() < 1e-5, "{idle}");
    let sent = fled.rollups.transactions.iter().filter(|tx| tx.party == Party::Provider);
    assert!(sent.filter(|tx| tx.fate == Fate::Included).all(|tx| tx.moved.is_some()));
    assert_books_balance(fled);
}

fn assert_books_balance(record: RunRecord) {
    let fleet = &record.rollups.fleets[0];
    let books = fleet.books.expect("there are prices outside");
    let executed = || record.rollups.transactions.iter().filter(|tx| tx.fate == Fate::Included);
    let swaps = executed().flat_map(RollupTxRecord::swaps).filter(|trade| trade.cost_ppb.is_some());
    let (count, gained) = swaps.fold((0, 0_i128), |(n, sum), trade| (n + 1, sum + trade.surplus_units));
    let moved: i128 = executed().filter_map(|tx| tx.moved).map(|moved| moved.surplus_units).sum();
    let moves = executed().filter(|tx| tx.moved.is_some()).count() as i128;
    // Every valuation is rounded down to a unit. A swap's and a pool's token's is a difference of two: off by less than one
    // either way. A move's is a sum of two: too small by less than two.
    let pools = record.model.rollups[0].demand.instances;
    let most = count + 2 * moves + 2 * i128::from(pools) * i128::from(fleet.blocks);
    let off = gained + moved + books.pools_units;
    assert!(off.abs() <= most, "{off} {most}");
    assert!(moved.abs() > 1_000 * most, "much was moved: {moved}");
    let summary = welfare::summarise(&record, fleet).expect("worth is stated");
    assert!(summary.off_eth().abs() < 1e-12);
    // They own the pools, so they are credited with the sum of pools and moves: 1,000 ether are a whole pool.
    let theirs = (moved + books.pools_units) as f64 / RESERVE as f64 * 1e3;
    let surplus_eth = summary.party(Party::Provider).surplus_eth;
    assert!((surplus_eth - theirs).abs() < 1e-9 && theirs < 0.0, "{surplus_eth} {theirs}");
    let net: f64 = welfare::ledger(&summary).iter().map(welfare::LedgerEntry::net_eth).sum();
    assert!(net.abs() < 1e-9, "what everybody ends up with sums to zero: {net}");
}

#[test]
fn what_providers_take_out_is_idle_until_it_is_brought_back() {
    let record = run(parse(&fleet("0.8", "0.00001", TWO)).unwrap());
    let summary = provision::summarise(&record, &record.rollups.fleets[0]).expect("they can leave");
    assert_eq!((summary.removed, summary.added), (moves(&record, false) as u64, moves(&record, true) as u64));
    // Shares that are out and shares in the pools are all there were, but for what comes back out of proportion.
    let left = left_ppm(&record) as f64 / 1e6;
    assert!((1.0 - summary.idle_at_end - left).abs() < 1e-5, "{summary:?} {left}");
    assert!(
        summary.idle > 0.0 && summary.idle <= summary.idle_most && summary.idle_most <= 0.7525,
        "{summary:?}"
    );
    let stayed = run(parse(&fleet("0.8", "0.00001", NEVER)).unwrap());
    let none = provision::summarise(&stayed, &stayed.rollups.fleets[0]).expect("they could");
    assert_eq!((none.removed, none.idle, none.idle_most), (0, 0.0, 0.0));
}

#[test]
fn tokens_and_ether_are_conserved_where_providers_leave_and_bridges_carry() {
    let travel = r#"bridges: [Interop()], classes: [(rate: "0.5 tx/s", policy: Travel(strategy: Move()))]"#;
    let text = with_economy(&fleet("0.8", "0.00001", TWO), travel);
    let record = run(parse(&text).unwrap());
    // A run in which a unit or a wei appears or vanishes ends with an error; this shows that the check ran.
    let looked = record.rollups.conservation[0];
    assert!(looked.blocks > 100, "{looked:?}");
    assert!(moves(&record, false) >= 8, "{}", moves(&record, false));
    assert!(!record.rollups.crossings.is_empty());
}

#[test]
fn equal_plans_give_equal_digests_in_one_two_or_three_partitions() {
    let mut model = parse(&fleet("0.8", "0.00001", TWO)).unwrap();
    model.run.blocks = 10;
    assert_partition_invariant(model);
}

#[test]
fn mistakes_are_one_message_with_their_place() {
    let cases: [(&str, &[&str]); 4] = [
        (
            "economy: (market: (providers: (count: 0)))",
            &["mine.ron:2:", "rollups.0.economy.market.providers.count", "0"],
        ),
        (
            "count: 6000, economy: (market: (arbitrageurs: 0, providers: (count: 2)))",
            &["rollups.0.economy.market.providers.count", "6,000", "10,000"],
        ),
        ("economy: (market: (providers: (leave: 2)))", &["rollups.0.economy.market.providers.leave", "2"]),
        (
            "economy: (market: (providers: (window: \"1 ms\")))",
            &["rollups.0.economy.market.providers.window", "1 ms"],
        ),
    ];
    for (fleet, parts) in cases {
        let message = parse(fleet).expect_err(fleet);
        for part in parts {
            assert!(message.contains(part), "{fleet}\n{message}\nlacks `{part}`");
        }
    }
}
