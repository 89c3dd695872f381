//! One key for all builders, and the publishers, the blobpool and the finality that a short file gets.

use crate::beacon_support::{assert_within, metric, parse};
use sim_core::sweep::{Sweep, SweepChanges};
use sim_core::{Model, RunRecord, Simulation, analyse};

fn model(text: &str) -> Model {
    parse(text, &[]).unwrap_or_else(|error| panic!("{text}: {error}")).base
}

fn run(model: Model) -> RunRecord {
    let mut simulation = Simulation::of(model).expect("a sound model");
    simulation.run().expect("it runs");
    simulation.finish()
}

#[test]
fn a_key_that_alone_turns_the_builders_on_is_not_said_to_have_no_effect() {
    let is_denied = |consensus: &str, further: &str| {
        let text = format!(
            r#"(version: 2, base: "mainnet", nodes: (count: 24), consensus: {consensus}, chain: (builders: (executed: true, {further})))"#
        );
        let warnings = crate::common::uniform::parse(&text, &[]).expect("a scenario").warnings;
        let warning = warnings.iter().find(|warning| warning.path == "chain.builders.executed");
        warning.expect("a warning").kind == sim_scenario::WarningKind::NoEffect
    };
    assert_eq!(
        [is_denied("Voting()", ""), is_denied("Voting()", "share: 0.5"), is_denied("Slots()", "")],
        [false, true, true]
    );
}

#[test]
fn the_three_keys_of_version_1_become_one() {
    let rows = [
        (
            "mainnet",
            r#"chain: (relays: (count: 2, builders: 3, cutoff: "3 s", relay: (up: "2 Gbit/s")), bids: None)"#,
            r#"chain: (builders: (relays: 2, count: 3, cutoff: "3 s", relay: (up: "2 Gbit/s")))"#,
        ),
        ("mainnet", "chain: (relays: None)", "chain: (builders: None)"),
        ("mainnet", "chain: (bids: None)", "seed: 1"),
        (
            "mainnet",
            "chain: (bids: (builders: 2, executed: false))",
            "chain: (builders: (count: 2, relays: 0, share: 1, private: 0, executed: false))",
        ),
        ("bsc", "chain: (bids: (builders: 3))", "chain: (builders: (count: 3))"),
        (
            "bsc",
            "chain: (relays: (share: 0.7))",
            "chain: (builders: (share: 0.7, count: 4, relays: 4, private: 0.63))",
        ),
        (
            "ideal-ethereum",
            "consensus: Slots(payload: Later(builders: 3, committee: 8))",
            "chain: (builders: (count: 3, share: 1, private: 0)), consensus: Slots(payload: Later(committee: 8))",
        ),
        ("ideal-glamsterdam", "consensus: Slots(payload: Later(builders: 0))", "chain: (builders: None)"),
        (
            "ideal-glamsterdam",
            "consensus: Slots(payload: Whole)",
            "chain: (builders: None), consensus: Slots(payload: Whole)",
        ),
        (
            "ideal-ethereum",
            "chain: (bids: (executed: false))",
            "chain: (builders: (count: 2, relays: 0, share: 1, private: 0, executed: false))",
        ),
        (
            "bsc",
            r#"chains: [(name: "second", chain: (relays: (share: 1)))]"#,
            r#"chains: [(name: "second", chain: (builders: (share: 1, count: 4, relays: 4, private: 0.63)))]"#,
        ),
        ("mainnet", r#"chains: [(name: "second", chain: (bids: None))]"#, r#"chains: [(name: "second")]"#),
        ("mainnet-glamsterdam", "consensus: Slots(payload: Later(builders: 0))", "seed: 1"),
        (
            "ideal-ethereum",
            r#"chains: [(name: "second", chain: (relays: (count: 1, builders: 2)))]"#,
            r#"chains: [(name: "second", chain: (builders: (relays: 1, count: 2)))]"#,
        ),
    ];
    for (base, old, new) in rows {
        let [old_model, new_model] = [(1, old), (2, new)]
            .map(|(version, keys)| model(&format!("(version: {version}, base: {base:?}, {keys})")));
        assert!(old_model == new_model, "{base}: {old}");
    }
}

#[test]
fn arms_of_version_1_name_the_builders_as_before() {
    let rows = [
        ("bsc", r#""chain.bids.executed": false"#, r#""chain.builders.executed": false"#),
        ("bsc", r#""chain.bids": None"#, r#""chain.builders": None"#),
        ("mainnet", r#""chain.relays.count": 2"#, r#""chain.builders.relays": 2"#),
        ("ideal-glamsterdam", r#""consensus.payload.builders": 2"#, r#""chain.builders.count": 2"#),
    ];
    for (base, old, new) in rows {
        let [old_models, new_models] = [(1, old), (2, new)].map(|(version, change)| {
            let text = format!(r#"(version: {version}, base: {base:?}, compare: [("arm", {{ {change} }})])"#);
            parse(&text, &[]).unwrap_or_else(|error| panic!("{text}: {error}")).models()
        });
        assert!(old_models == new_models, "{base}: {old}");
    }
}

#[test]
fn an_arm_of_version_1_with_another_kind_of_builder_has_that_kinds_defaults() {
    // The preset, the file's keys, the arm's changes, and the keys of a file that equals the arm.
    let rows = [
        (
            "bsc",
            "",
            r#""chain.relays.share": 0.7"#,
            "chain: (builders: (share: 0.7, count: 4, relays: 4, private: 0.63))",
        ),
        ("bsc", "chain: (bids: None)", r#""chain.bids.builders": 3"#, "chain: (builders: (count: 3))"),
        ("bsc", "chain: (relays: (share: 0.7))", r#""chain.relays": None"#, ""),
        ("mainnet", "chain: (bids: (builders: 3))", r#""chain.bids": None"#, ""),
        (
            "ideal-glamsterdam",
            "consensus: Slots(payload: Later(builders: 0, committee: 512))",
            r#""consensus.payload.builders": 10"#,
            "",
        ),
        (
            "ideal-ethereum",
            r#"chain: (relays: (builders: 5, builder: (up: "2 Gbit/s")))"#,
            r#""chain.bids.builders": 3, "chain.relays": None, "chain.bids.executed": false"#,
            "chain: (builders: (count: 3, relays: 0, share: 1, private: 0, executed: false))",
        ),
    ];
    for (base, keys, changes, new) in rows {
        let text = format!(r#"(version: 1, base: {base:?}, compare: [("arm", {{ {changes} }})], {keys})"#);
        let arm = parse(&text, &[]).unwrap_or_else(|error| panic!("{text}: {error}")).models().remove(1);
        let expected = model(&format!("(version: 2, base: {base:?}, {new})"));
        assert_eq!(arm.chains[0].building, expected.chains[0].building, "{text}");
    }
}

#[test]
fn an_axis_with_an_old_name_keeps_the_builders_of_its_sweep_and_of_an_upgraded_scenario() {
    let rows = [
        ("version: 1", r#""chain.bids.builders": 5"#),
        ("version: 2, chain: (builders: (count: 5, relays: 0, share: 1, private: 0))", r#""run.blocks": 4"#),
    ];
    for (keys, set) in rows {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("sweep.ron");
        let axis = r#"(path: "chain.bids.executed", values: [true, false])"#;
        std::fs::write(folder.path().join("base.ron"), format!(r#"({keys}, base: "ideal-ethereum")"#))
            .expect("written");
        std::fs::write(
            &file,
            format!(r#"(version: 1, scenario: "base.ron", set: {{ {set} }}, axes: [{axis}])"#),
        )
        .expect("written");
        let sweep =
            Sweep::load(&file, &SweepChanges::default()).unwrap_or_else(|error| panic!("{keys}: {error}"));
        let bids = [0, 1].map(|point| {
            let model = sweep.model(point, 0).expect("a model");
            model.chains[0].bids().map(|bids| (bids.count, bids.is_executed))
        });
        assert_eq!(bids, [Some((5, true)), Some((5, false))], "{keys}");
    }
}

#[test]
fn data_centres_propose_in_the_ideal_presets_and_home_stakers_keep_their_stake() {
    for base in ["ideal-ethereum", "ideal-glamsterdam"] {
        // With half of the stake, home stakers would propose about ten of these blocks.
        let record = run(model(&format!(
            r#"(version: 2, base: {base:?}, run: (blocks: 20, warm_up: 0), workload: Empty, network: (topology: FullMesh),
                nodes: (count: 20, stake: ByHardware({{ "datacenter": 1, "home-staker": 1 }})))"#
        )));
        assert!(record.nodes.iter().all(|node| node.stake > 0));
        let class =
            |node: u32| &record.model.nodes.hardware[record.nodes[node as usize].class as usize].0.name;
        let mut measured = record.blocks.iter().filter(|block| block.measured);
        assert_eq!(measured.clone().count(), 20);
        assert!(measured.all(|block| class(block.proposer) == "datacenter"), "{base}");
    }
}

#[test]
fn the_class_of_proposers_yields_to_other_hardware_stake_and_protocols() {
    for keys in [r#"nodes: (hardware: "attester")"#, "nodes: (stake: Equal)", "consensus: Voting()"] {
        let scenario =
            parse(&format!(r#"(version: 2, base: "ideal-ethereum", {keys})"#), &[]).expect("it is valid");
        assert_eq!(scenario.base.chains[0].building.proposer_hardware, None, "{keys}");
        assert!(scenario.warnings.iter().all(|warning| warning.path != "chain.proposer_hardware"), "{keys}");
    }
    let at_home = run(model(
        r#"(version: 2, base: "ideal-ethereum", run: (blocks: 3, warm_up: 0), workload: Empty, network: (topology: FullMesh),
            nodes: (count: 3, stake: ByHardware({ "datacenter": 0, "home-staker": 1 })))"#,
    ));
    assert_eq!(at_home.blocks.iter().filter(|block| block.measured && block.canonical).count(), 3);
}

/// The runs of a scenario with the seeds from 1 on, and their mean p95 time to verify a block, ms.
fn verified_ms(text: &str, seeds: u64) -> (Vec<RunRecord>, f64) {
    let records: Vec<RunRecord> = (1..=seeds).map(|seed| run(Model { seed, ..model(text) })).collect();
    let sum_ms: f64 = records.iter().map(|record| metric(record, "verified_p95_ms")).sum();
    (records, sum_ms / seeds as f64)
}

#[test]
fn latency_limits_full_blocks_from_data_centres() {
    let text = |more: &str| format!("(version: 1, nodes: (count: 100), workload: Fill(Mainnet), {more})");
    let (records, mean_ms) = verified_ms(&text(""), 2);
    // It is 693 ms if only data centres have stake, and 915 ms if home stakers publish their own blocks.
    assert_within(mean_ms, 0.9 * 693.0, 1.1 * 693.0);
    let from_all_ms = verified_ms(&text("chain: (proposer_hardware: None)"), 2).1;
    assert!(from_all_ms > 1.1 * 693.0, "{from_all_ms} ms");
    assert_eq!(analyse(&records[..1]).bottleneck.resource, "latency");
}

#[test]
fn blobs_are_pooled_as_on_mainnet() {
    let text = "(version: 1, run: (blocks: 12, warm_up: 2), nodes: (count: 150), chain: (blobs: (others: 21)), workload: Empty)";
    // It is 578 ms if a quarter of the blocks have private blobs, and 316 ms if none has.
    assert_within(verified_ms(text, 3).1, 0.8 * 578.0, 1.2 * 578.0);
}

#[test]
fn a_rollup_without_a_base_has_mainnets_finality_and_an_older_file_says_that_it_has_not() {
    let record = |version: u32, answer: &str, blocks: u32| {
        run(model(&format!(
            r#"(version: {version}, answer: {answer:?}, nodes: (count: 30), run: (blocks: {blocks}, warm_up: 1), workload: Empty,
                rollups: [Fleet(preset: "zk-like", demand: (rate: "10 tx/s"), batch: (max_delay: "24 s"), proof: Off)])"#
        )))
    };
    const FINAL: &str = "rollup_final_p50_ms";
    // The transactions are sent from 12 s to 48 s. Their blocks of the first epoch are final when the third ends, after 96 slots.
    assert_within(metric(&record(2, FINAL, 3), FINAL), 1_152_000.0 - 48_000.0, 1_152_000.0 - 12_000.0);

    // Here the median one waits for half of a batch's delay, and then for at most a slot and its votes.
    let ideal = record(1, "action_data_cost_gwei", 12);
    assert_within(metric(&ideal, FINAL), 12_000.0, 12_000.0 + 12_000.0 + 4_000.0);
    let answer = analyse(&[ideal]).answer;
    assert!(answer.finality.contains("single-slot") && answer.headline.contains("single-slot"), "{answer}");
}
