//! The shipped scenarios and presets, read and resolved.

use sim_core::{Changes, Library, Scenario};
use sim_model::consensus::params::ConsensusPlan;
use sim_model::execution::params::Algorithm;
use sim_model::gossip::params::GossipPlan;
use sim_model::model::notes::Notes;
use sim_model::model::run::RunPlan;
use sim_model::workload::params::{TxKind, WorkloadPlan};
use sim_scenario::presets;
use sim_scenario::shipped::Shipped;
use std::path::{Path, PathBuf};

fn shipped() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios")
}

fn parse(text: &str) -> Scenario {
    Scenario::parse(text, Path::new("test.ron"), &Library::default(), &Changes::default())
        .unwrap_or_else(|e| panic!("{e}"))
}

/// The shipped files by name; those that need recorded data are pointed at a made-up folder.
fn load(name: &str) -> Scenario {
    let path = shipped().join(name);
    let text = std::fs::read_to_string(&path).unwrap();
    let data = tempfile::tempdir().unwrap();
    std::fs::create_dir(data.path().join("blocks")).unwrap();
    for block in ["116525.json.gz", "1150000.json.gz"] {
        std::fs::write(data.path().join("blocks").join(block), "x").unwrap();
    }
    let library = Library { folder: shipped(), data: Some(data.path().to_path_buf()), inputs: None };
    Scenario::parse(&text, &path, &library, &Changes::default()).unwrap_or_else(|e| panic!("{e}"))
}

const SHIPPED: [&str; 5] =
    ["quickstart.ron", "how-fast.ron", "io-bound.ron", "mainnet-blocks.ron", "region-outage.ron"];

#[test]
fn every_shipped_scenario_resolves_without_a_warning_and_asks_a_question() {
    for name in SHIPPED {
        let scenario = load(name);
        assert_eq!(scenario.warnings, [], "{name}");
        assert!(scenario.question().is_some_and(|q| q.ends_with('?')), "{name}");
        for word in ["Answer", "Run time"] {
            assert!(scenario.comment.iter().any(|l| l.starts_with(word)), "{name}: {word}");
        }
        assert!(!scenario.arms.is_empty(), "{name}");
    }
}

#[test]
fn a_shipped_question_quotes_only_arms_and_its_answer_is_no_mere_reference() {
    for shipped in Shipped::all() {
        let scenario = load(&format!("{}.ron", shipped.name));
        let notes = Notes::of(&scenario.comment.join("\n"));
        for name in notes.question.split('"').skip(1).step_by(2) {
            assert!(scenario.arms.iter().any(|arm| arm.name == name), "{}: {name}", shipped.name);
        }
        let answer = notes.paragraphs.iter().find_map(|text| text.strip_prefix("Answer: "));
        assert!(answer.is_some_and(|text| !text.to_lowercase().starts_with("see ")), "{}", shipped.name);
    }
}

#[test]
fn the_quickstart_means_what_it_says() {
    let scenario = load("quickstart.ron");
    let base = &scenario.base;
    assert_eq!((base.name.as_str(), base.seed), ("base", 7));
    assert_eq!(base.run, RunPlan { blocks: 20, warm_up: 2, partitions: 1, is_forecast: false });
    assert_eq!(scenario.replications, None);
    assert_eq!(base.nodes.count, 300);
    let classes: Vec<_> = base.nodes.hardware.iter().map(|(c, w)| (c.name.as_str(), *w)).collect();
    assert_eq!(classes, [("datacenter", 40), ("home-staker", 60)]);
    assert_eq!(base.network.latency.name, "aws-2026");
    let GossipPlan::Gossipsub(gossip) = &base.network.gossip else { panic!("gossipsub") };
    assert_eq!((gossip.mesh, gossip.mesh_low, gossip.mesh_high, gossip.idontwant), (8, 6, 12, true));
    let chain = &base.chains[0];
    assert_eq!((chain.name.as_str(), chain.gas_limit), ("main", 30_000_000));
    let ConsensusPlan::Slots(slots) = &chain.consensus else { panic!("slots") };
    assert_eq!(slots.slot_ns, 2_000_000_000);
    assert_eq!(slots.attest_by_ns, 1_000_000_000);
    assert_eq!(slots.aggregate_by_ns, 1_500_000_000);
    assert_eq!(chain.execution.algorithm, Algorithm::BlockStm);
    assert_eq!((chain.execution.cores, chain.execution.speed_ppm), (Some(8), 1_000_000));
    let WorkloadPlan::Users(users) = &chain.workload else { panic!("users") };
    assert_eq!((users.rate_milli_tps, users.zipf_ppm), (100_000, 800_000));
    assert_eq!(users.mix, [(TxKind::Erc20, 50), (TxKind::Swap, 30), (TxKind::Compute, 20)]);
}

#[test]
fn an_arm_differs_from_the_base_in_what_it_names_and_nothing_else() {
    let Scenario { base, arms, .. } = load("quickstart.ron");
    let names: Vec<_> = arms.iter().map(|a| a.name.as_str()).collect();
    assert_eq!(names, ["10x execution speed", "2x bandwidth", "3x bandwidth", "half latency"]);
    let mut expected = vec![base.clone(); 4];
    for (model, name) in expected.iter_mut().zip(&names) {
        model.name = (*name).to_owned();
    }
    expected[0].chains[0].execution.speed_ppm = 10_000_000;
    expected[1].network.bandwidth_scale_ppm = 2_000_000;
    expected[2].network.bandwidth_scale_ppm = 3_000_000;
    expected[3].network.latency_scale_ppm = 500_000;
    assert_eq!(arms, expected);
}

#[test]
fn every_preset_gives_every_field() {
    for preset in presets::all() {
        let scenario = parse(&format!("(version: 2, base: \"{}\")", preset.name));
        assert_eq!(scenario.preset, preset.name);
        assert!(!preset.description().is_empty());
    }
    let starter = parse(presets::STARTER);
    assert_eq!(starter.warnings, []);
}

#[test]
fn the_name_of_a_preset_runs_it_unless_a_scenario_has_that_name() {
    for preset in presets::all() {
        let scenario = Scenario::load(preset.name).expect(preset.name);
        assert!(
            Shipped::named(preset.name).is_some()
                || scenario.preset == preset.name && scenario.arms.is_empty()
        );
    }
}
