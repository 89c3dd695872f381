//! One economy over several venues: the closed forms of its equilibria, its users, its bridges and its bad inputs.

use crate::common::uniform::{self, summary_of};
use sim_core::{Changes, Library, RunRecord, Scenario, ScenarioError, Simulation, summarise};
use sim_engine::rollup::economy::liquidity::arbitrage_loss_per_s;
use sim_model::kernel::math;
use sim_model::records::record::{Party, SecondStart};
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::economy::{self, VenueView};
use sim_report::saturation;
use sim_report::warnings::RunWarningKind;
use std::path::Path;

/// Eight nodes in one region with slots of 4 s. `rest` may set other keys.
fn parse(slots: u32, economy: &str, fleets: &[&str], rest: &str) -> Result<Scenario, ScenarioError> {
    let fleet = |(at, keys): (usize, &&str)| format!(r#"Fleet(name: "v{at}", proof: Off, {keys}),"#);
    let fleets: String = fleets.iter().enumerate().map(fleet).collect();
    let default =
        |key: &str, value: &str| if rest.contains(key) { String::new() } else { format!("{key} {value},") };
    let nodes =
        default("nodes:", r#"(count: 8, regions: { "us-east-1": 1 }, hardware: "datacenter", stake: Equal)"#);
    let chain = default("chain:", r#"(slot: "4 s", base_fee: "0.001 gwei")"#);
    // Most closed forms are for given shares, and those of equilibria are for users who follow costs closely.
    let economy = match economy {
        "" => String::new(),
        _ if !economy.contains("equilibrium:") => format!("equilibrium: Off, {economy}"),
        _ if economy.contains("substitution:") => economy.to_owned(),
        _ => format!("substitution: 5, {economy}"),
    };
    let text = format!(
        "(version: 2, base: \"ideal-ethereum\", seed: 5, run: (blocks: {slots}, warm_up: 0), network: (topology: FullMesh), workload: Empty, {nodes} {chain}
         economy: ({economy}), rollups: [{fleets}], {rest})"
    );
    Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default())
}

fn run(slots: u32, economy: &str, fleets: &[&str], rest: &str) -> RunRecord {
    let scenario = parse(slots, economy, fleets, rest).unwrap_or_else(|error| panic!("{error}"));
    let mut simulation = Simulation::of(scenario.base).unwrap();
    simulation.run().unwrap();
    simulation.finish()
}

fn metric(record: &RunRecord, name: &str) -> f64 {
    summarise(record).metrics.metrics[name].unwrap_or_else(|| panic!("{name} has no value"))
}

fn bottleneck(record: &RunRecord) -> RollupBottleneck {
    saturation::of(&summarise(record)).expect("something is congested").0
}

fn shares(record: &RunRecord) -> Vec<f64> {
    VenueView::all(record).map(|venue| venue.share().unwrap()).collect()
}

#[track_caller]
fn assert_near(actual: f64, expected: f64, tolerance: f64) {
    assert!((actual / expected - 1.0).abs() <= tolerance, "{actual}, expected {expected}");
}

/// Transfers of users to whom waiting is free, so that only prices count.
fn transfers(rate: u32) -> String {
    format!(
        r#"demand: (rate: "{rate} tx/s", accounts: 400, mix: {{ "transfer": 1 }}), waiting: (median: "0 wei")"#
    )
}

/// A venue whose gas target is the given number of transfers per second.
fn serving(per_second: u32) -> String {
    format!(
        r#"block: "1 s", gas_limit: "{} gas", da_footprint: 0, order: FirstCome, followers: 0"#,
        per_second * 42_000
    )
}

/// The cost at which this share of the users acts, with the default distribution of values, gwei.
fn clearing_gwei(acting: f64) -> f64 {
    let sigma = math::ln(10.0) / math::normal_quantile(0.9);
    100_000.0 * math::exp(sigma * math::normal_quantile(1.0 - acting))
}

#[test]
fn elastic_demand_settles_at_the_gas_target() {
    let record = run(8, &format!("{}, equilibrium: Solve()", transfers(400)), &[&serving(100)], "");
    // 2,800 transfers have a deviation of 1.9 %.
    assert_near(metric(&record, "rollup_tx_per_second"), 100.0, 0.06);
    assert_near(metric(&record, "demand_served_share"), 0.25, 0.06);
    assert_near(21_000.0 * metric(&record, "rollup_base_fee_mean_gwei"), clearing_gwei(0.25), 0.03);
    assert_eq!(bottleneck(&record), RollupBottleneck::GasLimit);
}

#[test]
fn two_congested_venues_cost_the_same_and_share_the_demand_by_capacity() {
    let economy = format!("{}, substitution: 50, equilibrium: Solve()", transfers(400));
    let record = run(8, &economy, &[&serving(150), &serving(50)], "");
    let [large, small] = [0, 1].map(|at| 21_000.0 * record.rollups.venues[at].base_fee_wei / 1e9);
    // Three times the users leave a difference of about 3^(1/50), or 2 %, in the mean cost.
    assert_near(large, small, 0.06);
    assert_near((3.0 * large + small) / 4.0, clearing_gwei(0.5), 0.05);
    assert_near(shares(&record)[0], 0.75, 0.04);
    assert_eq!(record.rollups.equilibria[0].second_start, SecondStart::Same);
}

#[test]
fn gas_counts_as_congestion_where_it_is_paid_also_by_users_who_bridge_away() {
    let economy =
        format!(r#"{}, bridges: [Relayed(flat: "0 wei")], equilibrium: Solve(funds: false)"#, transfers(200));
    let economy = economy.replace(r#""transfer": 1"#, r#""compute": 1"#);
    let record = run(4, &economy, &[&serving(100), r#"gas_limit: "1 Ggas", followers: 0"#], "");
    assert!(metric(&record, "bridged_share") > 0.1 && metric(&record, "block_congestion_share") > 0.9);
}

#[test]
fn a_venue_that_execution_limits_starts_with_the_queue_that_turns_the_excess_away() {
    let economy = r#"demand: (rate: "100 tx/s", mix: { "transfer": 1 }), waiting: (median: "20000 gwei", p90: 1), equilibrium: Solve()"#;
    let fleet = format!("{}, fees: Eip1559(elasticity: 1)", serving(25));
    let record = run(6, economy, &[&fleet], "");
    // Half of the users accept a wait of 5 s, of which half a block time is no queue.
    assert_near(record.rollups.venues[0].queue_s, clearing_gwei(0.5) / 20_000.0 - 0.5, 0.25);
    assert_near(metric(&record, "rollup_tx_per_second"), 50.0, 0.03);
}

/// Swaps that are large enough for depth to matter.
const SWAPS: &str = r#"demand: (rate: "40 tx/s", accounts: 200, mix: { "swap": 1 })"#;

#[test]
fn all_liquidity_gathers_on_one_venue_if_nothing_is_congested_and_nobody_is_far_away() {
    let record = run(3, &format!("{SWAPS}, equilibrium: Solve()"), &["count: 4"], "");
    assert!(
        metric(&record, "effective_liquidity_venues") < 1.01 && metric(&record, "effective_venues") < 1.01
    );
    // Two equal venues are a tie that the smallest difference breaks, however slowly.
    let tie = run(3, &format!("{SWAPS}, equilibrium: Solve()"), &["count: 2, sequencers: 1"], "");
    assert!(metric(&tie, "effective_liquidity_venues") < 1.01);
    assert_eq!(tie.rollups.equilibria[0].second_start, SecondStart::ConcentratedDiffers);
    // Without a network effect, equal venues keep equal shares.
    let plain = run(3, &format!("{}, equilibrium: Solve()", transfers(200)), &["count: 4"], "");
    assert_near(metric(&plain, "effective_venues"), 4.0, 0.02);
}

#[test]
fn distance_sustains_a_venue_in_each_part_of_the_world_if_waiting_is_dear() {
    let nodes = r#"nodes: (count: 8, regions: { "us-east-1": 1, "ap-southeast-2": 1 }, hardware: "datacenter", stake: Equal),"#;
    let fleet = r#"count: 2, flashblock: "20 ms", sequencer: (regions: ["us-east-1", "ap-southeast-2"])"#;
    let effective = |waiting: &str| {
        let economy =
            format!(r#"{SWAPS}, waiting: (median: "{waiting}"), equilibrium: Solve(two_starts: false)"#);
        metric(&run(3, &economy, &[fleet], nodes), "effective_liquidity_venues")
    };
    assert!(effective("100 gwei") < 1.05 && effective("100000 gwei") > 1.9);
}

#[test]
fn an_incumbent_and_a_better_newcomer_are_two_equilibria() {
    let fleets = [r#"venue: (users: "95 %"), followers: 0"#, r#"flashblock: "200 ms", followers: 0"#];
    let record = run(3, &format!("{SWAPS}, equilibrium: Solve()"), &fleets, "");
    let newcomer = &record.rollups.venues[1];
    assert!(newcomer.liquidity_share < 0.01 && newcomer.other_shares.unwrap()[1] > 0.99, "{newcomer:?}");
    assert_eq!(record.rollups.equilibria[0].second_start, SecondStart::EvenDiffers);
    assert_near(metric(&record, "other_effective_venues"), 1.0, 0.1);
    assert!(summarise(&record).warnings.iter().any(|warning| warning.kind == RunWarningKind::Equilibria));
}

#[test]
fn losses_to_arbitrage_fall_with_the_square_root_of_the_block_time() {
    let loss_per_s = |block_ms: u32| {
        let economy = format!(
            r#"demand: (rate: "0.001 tx/s", accounts: 10, mix: {{ "swap": 1 }}),
            market: (volatility: 0.3, step: "{block_ms} ms", arbitrageurs: 1, inventory: 1)"#
        );
        let fleet = format!(r#"block: "{block_ms} ms", followers: 0, batch: (compression: 1)"#);
        let record = run(50, &economy, &[&fleet], r#"chain: (slot: "12 s"),"#);
        let gains = record.rollups.transactions.iter().filter(|tx| tx.party == Party::Arbitrageur);
        // Four pools are worth eight reserves.
        gains.filter_map(|tx| tx.trade).map(|trade| trade.gain_atto as f64 / 1e18).sum::<f64>() / 8.0 / 600.0
    };
    let (slow, fast, variance_per_s) = (loss_per_s(400), loss_per_s(100), 2.0 * 0.3 * 0.3 / 86_400.0);
    // Each has about 1,000 trades, which come in bursts.
    assert_near(slow, arbitrage_loss_per_s(variance_per_s, 0.4), 0.25);
    assert_near(fast, arbitrage_loss_per_s(variance_per_s, 0.1), 0.25);
    assert_near(slow / fast, 2.0, 0.25);
    assert_near(arbitrage_loss_per_s(1e-12, 0.4) / arbitrage_loss_per_s(1e-12, 0.1), 2.0, 1e-3);
}

#[test]
fn arbitrageurs_sell_no_more_than_they_hold() {
    let most_sold = |inventory: &str| {
        let economy = format!(
            r#"demand: (rate: "0.001 tx/s", accounts: 10, mix: {{ "swap": 1 }}), market: (volatility: 3, arbitrageurs: 1, inventory: {inventory})"#
        );
        let record = run(5, &economy, &["count: 2"], "");
        record.rollups.transactions.iter().filter_map(|tx| Some(tx.trade?.size_ppb)).max().unwrap()
    };
    // A venue has 5,000 ppb of each of four tokens, which trades can gather in one.
    assert!((5_000..25_000).contains(&most_sold("0.00001")) && most_sold("1") > 1_000_000);
}

#[test]
fn the_solved_blob_fee_is_the_mean_of_a_long_plain_run() {
    // A blob holds about 1,400 transfers, so the target carries less than half of the demand.
    let economy = r#"demand: (rate: "800 tx/s", accounts: 400, mix: { "transfer": 1 }), waiting: (median: "0 wei"),
        value: (median: "100 gwei", p90: 3)"#;
    let fleet = r#"gas_limit: "1 Ggas", base_fee: "1 wei", order: FirstCome, followers: 0, batch: (target_blobs: 1, tip: "1 wei", compression: 1)"#;
    let chain = r#"chain: (slot: "4 s", base_fee: "1 gwei", fee_market: Eip1559(denominator: 1000000), gas_demand: "0 gas",
        blobs: (target: 1, max: 2, update_fraction: 1000000)),"#;
    let solved = run(3, &format!("{economy}, equilibrium: Solve()"), &[fleet], chain);
    assert_eq!(bottleneck(&solved), RollupBottleneck::Blobs);
    let plain = run(90, economy, &[fleet], chain);
    let late: Vec<_> =
        plain.rollups.blob_blocks.iter().filter(|block| (50..90).contains(&block.slot)).collect();
    let mean_wei = late.iter().map(|block| block.blob_fee_wei as f64).sum::<f64>() / late.len() as f64;
    assert_near(solved.rollups.equilibria[0].blob_fee_wei, mean_wei, 0.1);
    assert!(mean_wei > 10.0 * solved.rollups.equilibria[0].blob_floor_wei);
}

#[test]
fn venues_close_until_the_others_cover_their_fixed_costs() {
    // Users pay 100 x 21,000 x 0.002 gwei per second, or 0.363 ether per day, in all.
    let fleet = r#"count: 6, venue: (fixed_cost: "0.1 eth"), batch: (tip: "1 wei")"#;
    let record = run(3, &format!("{}, equilibrium: Solve(two_starts: false)", transfers(100)), &[fleet], "");
    assert_eq!(metric(&record, "venues_open"), 3.0);
    for venue in VenueView::all(&record) {
        assert_eq!(venue.record.is_open, venue.share() > Some(0.0));
    }
}

#[test]
fn users_bridge_to_an_application_that_lives_on_one_venue_and_abstain_without_a_bridge() {
    let economy = r#"demand: (rate: "50 tx/s", mix: { "mint": 1 }), located: { "mint": "v1" }, value: (median: "1 eth")"#;
    let fleets = [r#"block: "1 s", venue: (users: 0.6)"#, r#"block: "1 s", gas_limit: "100 Mgas""#];
    let record = run(6, economy, &fleets, "");
    assert_eq!(shares(&record), [0.0, 1.0]);
    assert_near(metric(&record, "bridged_share"), 0.6, 0.08);
    assert_near(
        metric(&record, "action_bridge_cost_gwei"),
        10_000.0 * metric(&record, "bridged_share"),
        1e-9,
    );
    // Every bridge transfer is a deposit at home and a payout at the destination, and both were audited.
    let legs = |chain| {
        record.rollups.transactions.iter().filter(|tx| tx.chain == chain && tx.party == Party::Bridge).count()
    };
    assert!(legs(1) == legs(2) && legs(1) as u64 >= economy::actions(&record, |_| true).bridged);
    assert!(record.rollups.transactions.iter().all(|tx| tx.paid.is_some_and(|paid| paid.success)));
    assert!(record.rollups.conservation.iter().all(|audit| audit.blocks > 0));

    let apart = run(6, &format!("{economy}, bridges: []"), &fleets, "");
    assert_near(metric(&apart, "demand_served_share"), 0.4, 0.12);
}

#[test]
fn users_stop_sending_to_a_venue_whose_quotes_stay_away() {
    let economy = r#"demand: (rate: "50 tx/s", mix: { "transfer": 1 }), waiting: (median: "100000 gwei", p90: 1), value: (p90: 1.5)"#;
    let nodes = r#"nodes: (count: 8, hardware: "datacenter", stake: Equal),
        interventions: [(at: "8 s", change: Kill(Where(role: Sequencer)))],"#;
    let record =
        run(6, economy, &[r#"block: "100 ms", sequencer: (hardware: "full-node"), followers: 0"#], nodes);
    let sent = |from_s: u64| {
        record.rollups.transactions.iter().filter(|tx| tx.submitted_ns / 4_000_000_000 == from_s / 4).count()
    };
    assert!(sent(4) > 120 && sent(16) == 0, "{} and {}", sent(4), sent(16));
}

#[test]
fn an_action_is_the_same_whichever_venue_it_goes_to_and_the_load_follows_a_time_series() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("demand.csv");
    std::fs::write(&file, "\u{feff}Time (s);tx/s\r\n0;20,0\r\n12;60,0\r\n").unwrap();
    let rest = format!(r#"interventions: [(at: "0 s", change: LoadSeries({file:?}))],"#);
    let economy = format!(r#"{SWAPS}, swap_value: 1, market: (arbitrageurs: 0), bridges: []"#);
    let swaps = |fleets: &[&str]| {
        let record = run(6, &economy, fleets, &rest);
        let mut swaps: Vec<_> =
            record.rollups.transactions.iter().map(|tx| (tx.submitted_ns, tx.trade.unwrap().sold)).collect();
        swaps.sort_unstable();
        swaps
    };
    let alone = swaps(&[""]);
    assert_eq!(alone, swaps(&["count: 2", r#"preset: "arbitrum-like""#]));
    let before = alone.iter().filter(|(ns, _)| *ns < 12_000_000_000).count() as f64;
    assert_near((alone.len() as f64 - before) / before, 3.0, 0.15);
}

#[test]
fn what_cannot_be_an_economy_or_an_equilibrium_is_refused_with_its_cause() {
    let cases: [(&str, &[&str], &str); 6] = [
        ("", &["venue: (users: 0.5)", "venue: (users: 0.3)"], "add up to 80 %"),
        ("", &["venue: (liquidity: 0.9)", "venue: (liquidity: 0.3)", ""], "add up to 120 %"),
        (
            r#"bridges: [Relayed(between: ["v0", "v1"])], equilibrium: Solve()"#,
            &["", "", ""],
            "no bridge connects `v0` with `v2`",
        ),
        (r#"bridges: [Relayed(between: ["v0", "v7"])]"#, &["", ""], "is called `v7`"),
        ("", &[r#"demand: (rate: "1 tx/s")"#], "has no venue"),
        ("", &["economy: (market: (arbitrageurs: 1))"], "see `economy.market`"),
    ];
    for (economy, fleets, cause) in cases {
        let error =
            parse(2, &format!(r#"quotes: "1 s", {economy}"#), fleets, "").expect_err(cause).to_string();
        assert!(error.contains(cause), "{error}");
    }
    let failure = |economy: String, fleet: &str| {
        Simulation::of(parse(2, &economy, &[fleet], "").unwrap().base)
            .err()
            .expect("no equilibrium")
            .to_string()
    };
    // Each rollup posts a blob every second, however few users it has.
    let never = failure(
        format!("{}, equilibrium: Solve()", transfers(100)),
        r#"count: 8, batch: (max_delay: "1 s", max_blob_fee: "1 gwei")"#,
    );
    assert!(never.starts_with("no equilibrium was found") && never.contains("blob fee"), "{never}");
    let narrow = r#"count: 4, batch: (external: (throughput: "200 kbit/s"))"#;
    let narrow = failure(format!("{SWAPS}, equilibrium: Solve()").replace("40 tx/s", "100 tx/s"), narrow);
    assert!(narrow.contains("its node's part of the data layer"), "{narrow}");
    let hasty = r#"demand: (rate: "400 tx/s", mix: { "rollup": 1 }), equilibrium: Solve(iterations: 1, tolerance: 0.001)"#;
    let hasty = failure(hasty.to_owned(), r#"count: 2, shares: Given([9, 1]), gas_limit: "20 Mgas""#);
    assert!(hasty.contains("has not converged"), "{hasty}");
}

#[test]
#[ignore = "slow; run by .ci/full"]
fn liquidity_that_chases_the_fees_of_congested_venues_settles() {
    let set = [
        "economy.equilibrium=Solve(two_starts: false)",
        "rollups.0.execution.speed=0.55",
        "economy.worth_eth=10000",
        // The calculation below is for rollups of equal and constant speed.
        "host=None",
    ];
    let changes = Changes { set: set.map(str::to_owned).into(), ..Changes::default() };
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scenarios/fragmentation.ron");
    let mut simulation = Simulation::of(Scenario::load_with(file, &changes).unwrap().base).unwrap();
    simulation.run().unwrap();
    // The demand needs five rollups at their gas target, and the network effect is too weak to keep users in a queue.
    assert!((5.0..6.0).contains(&metric(&simulation.finish(), "effective_venues")));
}

#[test]
fn a_file_that_sets_one_field_of_the_economy_keeps_the_demand_of_its_preset() {
    let economy = |text: &str| {
        let text = format!(r#"(version: 2, base: "rollups-2026", {text})"#);
        let (library, changes) = Default::default();
        let scenario = Scenario::parse(&text, std::path::Path::new("a.ron"), &library, &changes);
        scenario.expect("valid").base
    };
    let solved = "equilibrium: Solve()";
    assert_eq!(
        economy(&format!("economy: ({solved})")),
        economy(&format!(r#"economy: ({solved}, demand: (rate: "370 tx/s"))"#))
    );
}

/// At 1 tx/s, fees of about 0.5 gwei for 50,000 gas are 2 ether a day.
#[test]
fn with_closing_a_venue_must_cover_its_costs_at_its_given_share() {
    let text = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 0), nodes: (count: 12, hardware: "datacenter"),
        network: (topology: FullMesh), chain: (base_fee: "0.05 gwei"), workload: Empty,
        economy: (demand: (rate: "10 tx/s", mix: { "erc20": 1 }), equilibrium: Solve(funds: false), closing: true),
        rollups: [Fleet(name: "large", base_fee: "0.25 gwei", proof: Off, followers: 0),
                  Fleet(name: "small", base_fee: "0.25 gwei", proof: Off, followers: 0, venue: (users: "10 %", fixed_cost: "8 eth"))])"#;
    let open = |set: &str| uniform::number(&summary_of(text, &[set]), "venues_open");
    let sets = ["economy.closing=true", "economy.closing=false", "rollups.1.venue.fixed_cost=0.1 eth"];
    assert_eq!(sets.map(open), [1.0, 2.0, 2.0]);
}
