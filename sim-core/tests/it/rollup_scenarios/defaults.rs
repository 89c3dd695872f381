//! Short files about rollups, and what their defaults give.

use crate::common::uniform::{number, parse, run_text};
use sim_core::{Model, Simulation, summarise};
use sim_report::economy::VenueView;

const TWO: &str = r#"(version: 2,
    economy: (demand: (rate: "50 tx/s")),
    rollups: [Fleet(name: "a"), Fleet(name: "b")])"#;

fn model(text: &str, set: &[&str]) -> Model {
    parse(text, set).unwrap().base
}

/// Shares of 73 % and 76 % give 1.64 and 1.56. A run samples 2,400 actions, which moves these by up to 0.03.
#[test]
fn two_rollups_compete_without_further_keys_or_warnings() {
    let arms = r#"compare=[("fast", {"rollups.1.flashblock": "200 ms"}), ("dear", {"rollups.1.base_fee": "0.01 gwei"})]"#;
    let scenario = parse(TWO, &[arms]).unwrap();
    assert_eq!(scenario.warnings, []);
    assert!(scenario.base.chains[0].epochs().is_some());
    for (model, expected) in scenario.plans().zip([2.0, 1.64, 1.56]) {
        let mut simulation = Simulation::of(model.clone()).unwrap();
        simulation.run().unwrap();
        let record = simulation.finish();
        let effective = number(&summarise(&record), "effective_venues");
        assert!((effective - expected).abs() < 0.1, "{}: {effective}", model.name);
        assert_eq!(record.warnings, []);
    }
}

#[test]
fn the_l1_is_small_only_where_the_question_is_about_rollups() {
    let size = |model: &Model| (model.nodes.count, model.run.blocks);
    assert_eq!(size(&model(TWO, &[])), (30, 5));
    assert_eq!(size(&model(TWO, &["nodes.count=200", "run.blocks=9"])), (200, 9));
    assert_eq!(size(&model(TWO, &["answer=verified_p95_ms"])), (1_000, 32));
    let added = parse("(version: 2)", &[r#"compare=[("with", {"rollups": [Fleet()]})]"#]).unwrap();
    assert_eq!(size(&added.arms[0]), size(&added.base));
}

#[test]
fn each_rollup_has_a_machine_unless_they_are_to_share() {
    let text = "(version: 2, rollups: [Fleet(count: 32)])";
    let own = model(text, &[]);
    assert!(own.rollups[0].sequencers == 32 && own.unstakes(&own.rollups[0]));
    assert_eq!(model(text, &["rollups.0.sequencers=8"]).rollups[0].sequencers, 8);
}

/// Blocks of 40 Mgas every 2 s hold 100 transactions of 200,000 gas per second.
#[test]
fn a_rollup_carries_the_mix_of_real_rollups() {
    let text = r#"(version: 2, run: (blocks: 2), workload: Empty, rollups: [Fleet(demand: (rate: "400 tx/s"), followers: 0)])"#;
    let carried = number(&summarise(&run_text(text, &[])), "rollup_tx_per_second");
    assert!((90.0..115.0).contains(&carried), "{carried}");
}

#[test]
fn todays_largest_rollup_loses_its_users_at_ten_times_the_fee() {
    let set = ["run.blocks=2", "rollups.0.base_fee=0.05 gwei"];
    let record = run_text(r#"(version: 2, base: "rollups-2026", workload: Empty)"#, &set);
    let base = VenueView::all(&record).next().unwrap();
    assert!(base.share().unwrap() < 0.03 && base.record.funds_share < 0.2, "{:?}", base.record);
}

#[test]
fn one_key_scales_every_class() {
    let bots = |rate: u32| format!(r#"economy.classes=[(rate: "{rate} tx/s")]"#);
    let mut scaled = model(TWO, &[&bots(20), "economy.demand_scale=3x"]);
    assert_eq!(scaled.economy.as_mut().unwrap().demand_scale_ppm.take(), Some(3_000_000));
    assert_eq!(scaled, model(TWO, &[&bots(60), "economy.demand.rate=150 tx/s"]));
}

#[test]
fn one_path_changes_every_fleet() {
    assert_eq!(
        model(TWO, &["rollups.*.block=1 s"]),
        model(TWO, &["rollups.0.block=1 s", "rollups.1.block=1 s"])
    );
    assert!(parse("(version: 2)", &["rollups.*.block=1 s"]).is_err());
}

#[test]
fn a_field_of_the_solver_can_be_set_alone() {
    assert!(!model(TWO, &["economy.equilibrium.liquidity=false"]).equilibrium().unwrap().moves_liquidity);
}

#[test]
fn without_bridges_funds_stay_where_they_are() {
    assert!(!model(TWO, &["economy.bridges=[]"]).equilibrium().unwrap().moves_funds);
}
