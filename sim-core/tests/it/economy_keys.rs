//! One type describes the scenario's economy and a fleet's own, and the two sets of keys of version 1 become it.

use sim_core::sweep::{Sweep, SweepChanges};
use sim_core::{Changes, Library, Scenario, ScenarioError};
use sim_model::model::Model;
use std::fs;
use std::path::Path;

const OWN: &str = r#"name: "a", count: 3, demand: (mix: { "swap": 1 })"#;

fn text(version: u32, sections: &str) -> String {
    format!(r#"(version: {version}, base: "ideal-ethereum", nodes: (count: 30), {sections})"#)
}

fn load(version: u32, sections: &str, set: &[&str]) -> Result<Scenario, ScenarioError> {
    let text = text(version, sections);
    let changes =
        Changes { set: set.iter().map(|change| (*change).to_owned()).collect(), ..Changes::default() };
    Scenario::parse(&text, Path::new("mine.ron"), &Library::default(), &changes)
}

fn model(version: u32, sections: &str) -> Model {
    load(version, sections, &[]).unwrap_or_else(|error| panic!("{sections}: {error}")).base
}

/// The model of a file of version 1 with one arm.
fn arm(sections: &str, changes: &str) -> Model {
    let scenario = load(1, &format!(r#"{sections}, compare: [("arm", {{ {changes} }})]"#), &[]);
    scenario.unwrap_or_else(|error| panic!("{changes}: {error}")).arms.remove(0)
}

fn own(keys: &str) -> String {
    format!("rollups: [Fleet({OWN}, {keys})]")
}

fn shared(keys: &str) -> String {
    format!(r#"rollups: [Fleet(name: "a"), Fleet(name: "b")], economy: (demand: (rate: "5 tx/s"), {keys})"#)
}

#[test]
fn the_keys_of_a_fleet_become_those_of_its_economy() {
    for (old, new) in [
        (
            "pools: Concentrated(range: 0.2), pool_fee: 0.001",
            "pools: Concentrated(range: 0.2), pool_fee: 0.001",
        ),
        (r#"costs: (waiting: "5 gwei", worth_eth: 20)"#, r#"waiting: (median: "5 gwei"), worth_eth: 20"#),
        ("market: (worth_eth: 20)", "worth_eth: 20, market: (arbitrageurs: 1)"),
        ("market: (jumps: 2), costs: (worth_eth: 20)", "worth_eth: 20, market: (jumps: 2, cost_ppb: 10)"),
        ("travellers: [()]", "classes: [(policy: Travel(strategy: Local))]"),
        (
            r#"choice: (scale: "2 gwei", share: 0.5), bridges: [Fast(between: [0, 2], fee: 0.001)],
               travellers: [(share: 0.1, policy: Move(), home: 0, target: 2, value: 0.01, value_p90: 2, until: "9 s", accounts: 9)]"#,
            r#"bridges: [Fast(between: [0, 2], fee: 0.001)], classes: [(share: 0.5, policy: Choice(scale: "2 gwei")),
               (share: 0.1, home: 0, policy: Travel(strategy: Move(), target: 2, size: 0.01, size_p90: 2, until: "9 s", accounts: 9))]"#,
        ),
    ] {
        assert_eq!(
            model(1, &own(old)).rollups,
            model(2, &own(&format!("economy: ({new})"))).rollups,
            "{old}"
        );
        assert!(load(2, &own(old), &[]).is_err(), "{old}");
    }
}

#[test]
fn arbitrageurs_pay_for_gas_unless_their_cost_is_given() {
    let worth = |market: &str| {
        let fleet =
            model(2, &own(&format!("economy: (worth_eth: 20, market: ({market}))"))).rollups.remove(0);
        (fleet.worth_milli_eth(), fleet.market.expect("a market").worth_milli_eth)
    };
    assert_eq!(worth("arbitrageurs: 1"), (Some(20_000), Some(20_000)));
    assert_eq!(worth("cost_ppb: 5"), (Some(20_000), None));
}

#[test]
fn an_arm_of_version_1_changes_a_fleet_as_it_did() {
    let (travellers, choice) = (r#"travellers: [(name: "t")]"#, r#"choice: (scale: "2 gwei")"#);
    let both = format!("{travellers}, {choice}");
    let cases = [
        ("market: (cost_ppb: 5)", r#""rollups.0.market.worth_eth": 20"#, "market: (worth_eth: 20)"),
        ("market: (worth_eth: 20)", r#""rollups.a.market.cost_ppb": 5"#, "market: (cost_ppb: 5)"),
        ("market: (worth_eth: 20)", r#""rollups.0.market": None"#, ""),
        (
            "market: (jumps: 2)",
            r#""rollups.0.costs.worth_eth": 20"#,
            "market: (jumps: 2), costs: (worth_eth: 20)",
        ),
        (
            "",
            r#""rollups.0.market.jumps": 2, "rollups.0.costs": (worth_eth: 20)"#,
            "market: (jumps: 2), costs: (worth_eth: 20)",
        ),
        (travellers, r#""rollups.0.travellers.t.value": 0.01"#, r#"travellers: [(name: "t", value: 0.01)]"#),
        (travellers, r#""rollups.0.choice.scale": "2 gwei""#, &both),
        (choice, r#""rollups.0.travellers": [(name: "t")]"#, &both),
        ("", r#""rollups.0.choice": (scale: "2 gwei"), "rollups.0.travellers": [(name: "t")]"#, &both),
        (&both, r#""rollups.0.choice": None"#, travellers),
        (
            &both,
            r#""rollups.0.choice.share": 0.5"#,
            r#"travellers: [(name: "t")], choice: (scale: "2 gwei", share: 0.5)"#,
        ),
    ];
    for (base, changes, expected) in cases {
        assert_eq!(
            arm(&own(base), changes).rollups,
            model(1, &own(expected)).rollups,
            "{base} with {changes}"
        );
    }
}

#[test]
fn the_bridges_and_the_market_of_the_scenario_keep_their_values() {
    let parts = |model: Model| (model.economy, model.rollups);
    let old = shared(
        r#"market: (worth_eth: 50, pools: Concentrated(), pool_fee: 0.001, volatility: 1),
           bridges: [(), (fee: 0.01), (kind: Intents(relayers: 2), between: ["a", "b"], flat: "1 gwei", delay: "2 s")]"#,
    );
    let new = |last: &str| {
        let market = "worth_eth: 50, pools: Concentrated(), pool_fee: 0.001, market: (volatility: 1)";
        let last = format!(r#"{last}, between: ["a", "b"], flat: "1 gwei", delay: "2 s""#);
        parts(model(
            2,
            &shared(&format!("{market}, bridges: [Relayed(), Relayed(fee: 0.01), Intents({last})]")),
        ))
    };
    assert_eq!(parts(model(1, &old)), new("relayers: 2"));
    assert_eq!(parts(arm(&old, r#""economy.bridges.2.kind.relayers": 5"#)), new("relayers: 5"));
    assert_eq!(parts(arm(&old, r#""economy.bridges.2.kind": Intents(fee: 0)"#)), new("relayers: 2, fee: 0"));
    assert_eq!(parts(arm(&old, r#""economy.bridges.2.kind": Intents()"#)), new("relayers: 3"));
}

#[test]
fn a_sweep_with_old_names_keeps_the_other_values_before_and_after_its_scenario_is_upgraded() {
    let users = |scale: &str| {
        own(&format!(r#"travellers: [(name: "t", value: 0.01)], choice: (scale: "{scale}", share: 0.5)"#))
    };
    let bridge = |kind: &str| shared(&format!(r#"bridges: [(kind: {kind}, flat: "1 gwei")]"#));
    let scales = r#"axes: [(path: "rollups.0.choice.scale", from: "5 gwei", to: "9 gwei", steps: 2)]"#;
    let cases = [
        (users("2 gwei"), scales.to_owned(), users("5 gwei")),
        (
            own(r#"travellers: [(name: "t", value: 0.01)]"#),
            format!(r#"set: {{ "rollups.0.choice": (scale: "2 gwei", share: 0.5) }}, {scales}"#),
            users("5 gwei"),
        ),
        (
            users("2 gwei"),
            r#"axes: [(path: "rollups.0.choice", values: [None, (scale: "5 gwei")])]"#.to_owned(),
            own(r#"travellers: [(name: "t", value: 0.01)]"#),
        ),
        (
            own("market: (arbitrageurs: 3, cost_ppb: 5)"),
            r#"axes: [(path: "rollups.0.market.worth_eth", values: [20, 30])]"#.to_owned(),
            own("market: (arbitrageurs: 3, worth_eth: 20)"),
        ),
        (
            own(r#"costs: (waiting: "5 gwei")"#),
            r#"axes: [(path: "rollups.0.costs", values: [(worth_eth: 20), (worth_eth: 30)])]"#.to_owned(),
            own(r#"costs: (waiting: "5 gwei", worth_eth: 20)"#),
        ),
        (
            bridge("Interop()"),
            r#"axes: [(path: "economy.bridges.0.kind", values: [Fast(), Interop()])]"#.to_owned(),
            bridge("Fast()"),
        ),
    ];
    let folder = tempfile::tempdir().expect("a folder");
    let (scenario_file, sweep_file) = (folder.path().join("mine.ron"), folder.path().join("sweep.ron"));
    for (sections, keys, expected) in cases {
        fs::write(&sweep_file, format!(r#"(version: 1, scenario: "mine.ron", {keys})"#)).expect("written");
        let (old, expected) = (text(1, &sections), model(1, &expected));
        let new = sim_core::upgrade::scenario(&old, &scenario_file).expect("valid").expect("old").text;
        for scenario in [old, new] {
            fs::write(&scenario_file, &scenario).expect("written");
            let sweep = Sweep::load(&sweep_file, &SweepChanges::default());
            let first = sweep.unwrap_or_else(|error| panic!("{keys}: {error}")).model(0, 0).expect("a model");
            assert_eq!(first.rollups, expected.rollups, "{scenario} with {keys}");
            assert_eq!(first.economy, expected.economy, "{scenario} with {keys}");
        }
    }
}

#[test]
fn an_economy_refuses_the_keys_of_the_other() {
    let venue = shared("").replace(r#"name: "a""#, r#"name: "a", economy: (pool_fee: 0.001)"#);
    for (sections, path) in [
        (own("economy: (substitution: 2)"), "rollups.0.economy.substitution"),
        (own(r#"economy: (demand: (rate: "1 tx/s"))"#), "rollups.0.economy.demand"),
        (own(r#"economy: (bridges: [Fast(flat: "1 gwei")])"#), "rollups.0.economy.bridges.0.flat"),
        (own("economy: (classes: [(policy: Cheapest)])"), "rollups.0.economy.classes.0.policy"),
        (
            own(r#"economy: (classes: [(home: "a", policy: Travel(strategy: Local))])"#),
            "rollups.0.economy.classes.0.home",
        ),
        (shared("market: (cost_ppb: 5)"), "economy.market.cost_ppb"),
        (shared("classes: [(share: 0.5)]"), "economy.classes.0.share"),
        (venue, "rollups.0.economy.pool_fee"),
    ] {
        assert_eq!(load(2, &sections, &[]).expect_err(path).details().path, path);
    }
    let error = load(2, &own(""), &["rollups.0.market.volatility=1"]).expect_err("an old name");
    assert!(error.to_string().contains("rollups.0.economy.market.volatility"), "{error}");
}

#[test]
fn users_reach_an_l1_as_those_of_its_preset_do_even_if_its_workload_is_empty() {
    for workload in ["", "workload: Empty,"] {
        // Without the preset's value, a slot of 1 s would give gossip a bundle of 500 ms.
        let unbatched = r#"chain: (batches: None, slot: "1 s"),"#;
        for (chain, delivery) in [("", ""), ("", "delivery: Gossip"), (unbatched, "delivery: Gossip")] {
            let text = format!(
                r#"(version: 2, base: "aptos", nodes: (count: 8), {chain} {workload} rollups: [Fleet()],
                economy: (demand: (rate: "2 tx/s", {delivery}), l1: (users: "30 %")))"#
            );
            let model = crate::common::uniform::parse(&text, &[]).expect("a scenario").base;
            let users = model.chains[0].workload.users().expect("the economy's users");
            assert_eq!(users.bundle_ns, 50_000_000, "{chain} {workload} {delivery}");
        }
    }
}
