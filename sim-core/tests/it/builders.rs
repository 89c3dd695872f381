//! One key for all builders, and the publishers, the blobpool and the finality that a short file gets.

use crate::beacon_support::{assert_within, metric, parse};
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
    let (records, mean_ms) = verified_ms("(version: 1, nodes: (count: 100), workload: Fill(Mainnet))", 2);
    // It is 693 ms if only data centres have stake, and 915 ms if home stakers publish their own blocks.
    assert_within(mean_ms, 0.8 * 693.0, 1.2 * 693.0);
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
    let text = |version: u32| {
        format!(
            r#"(version: {version}, answer: "action_data_cost_gwei", nodes: (count: 30), run: (blocks: 3, warm_up: 1),
                rollups: [Fleet(preset: "zk-like", demand: (rate: "10 tx/s"), batch: (max_delay: "24 s"), proof: Off)])"#
        )
    };
    // Two to three epochs of 32 slots are 12.8 to 19.2 minutes.
    assert_eq!(model(&text(2)).chains[0].epochs().map(|epochs| epochs.finality_slots()), Some(96));
    let answer = analyse(&[run(model(&text(1)))]).answer;
    assert!(answer.finality.contains("single-slot") && answer.headline.contains("single-slot"), "{answer}");
}
