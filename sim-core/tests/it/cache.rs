//! A run is made once, and the cache changes no result.

use sim_core::sweep::replicated::{self, Probing, Replicated};
use sim_core::sweep::run::run_key;
use sim_core::{Changes, Library, Model, Monitor, Scenario};
use sim_engine::simulation::experiment::Hosting;
use sim_model::model::run::{PlacedPlan, StakePlan};
use sim_model::net::params::TopologyPlan;
use sim_model::workload::params::{BlocksPlan, WorkloadPlan};
use sim_report::outcome::OutcomeTable;
use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;

const SMALL: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 3, warm_up: 1), nodes: (count: 16),
    network: (topology: RandomRegular(degree: 6)), workload: Users(rate: "5 tx/s", accounts: 500))"#;
const ARM: &str = r#"compare=[("far", { "network.latency_scale": 2 })]"#;

fn scenario(seeds: u32, set: &[&str]) -> Scenario {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario =
        Scenario::parse(SMALL, "small.ron".as_ref(), &Library::default(), &changes).expect("a scenario");
    Scenario { replications: Some(seeds), ..scenario }
}

fn hosting(cache: Option<&Path>) -> Hosting {
    Hosting { cache: cache.map(Path::to_owned), ..NonZeroUsize::MIN.into() }
}

fn run(scenario: &Scenario, probing: Probing, cache: Option<&Path>) -> Replicated {
    let monitor = Monitor::new(1 + scenario.arms.len());
    replicated::run_hosted(scenario, probing, &hosting(cache), &monitor).expect("it runs")
}

fn made_and_found(runs: &Replicated) -> (usize, usize) {
    (runs.runs - runs.found, runs.found)
}

#[track_caller]
fn assert_same(a: &Replicated, b: &Replicated) {
    assert!(a.arms == b.arms && format!("{:?}", a.records) == format!("{:?}", b.records));
    assert_eq!(serde_json::to_string(&a.analysis).unwrap(), serde_json::to_string(&b.analysis).unwrap());
}

#[test]
fn more_seeds_a_further_arm_and_another_name_cost_only_the_new_runs() {
    let folder = tempfile::tempdir().unwrap();
    let cached = |seeds, set: &[&str]| run(&scenario(seeds, set), Probing::Never, Some(folder.path()));
    assert_eq!(made_and_found(&cached(2, &[])), (2, 0));
    assert_eq!(made_and_found(&cached(3, &[])), (1, 2));
    assert_eq!(made_and_found(&cached(3, &[ARM])), (3, 3));
    let renamed = ARM.replace("far", "distant");
    let found = cached(3, &[&renamed]);
    assert_eq!(made_and_found(&found), (0, 6));
    assert_same(&found, &run(&scenario(3, &[&renamed]), Probing::Never, None));
    // An arm that repeats the blocks of a base is another run than a base with its settings.
    assert_eq!(made_and_found(&cached(1, &["network.latency_scale=2"])), (1, 0));
}

#[test]
fn probes_are_found_too() {
    let (folder, scenario) = (tempfile::tempdir().unwrap(), scenario(2, &[]));
    let [made, found] = [(); 2].map(|()| run(&scenario, Probing::Always, Some(folder.path())));
    assert!(made.runs > 2 && made_and_found(&found) == (0, made.runs));
    assert_same(&made, &found);
}

#[test]
fn a_stopped_run_resumes() {
    let (folder, scenario, monitor) = (tempfile::tempdir().unwrap(), scenario(3, &[]), Monitor::new(1));
    let stop = |table: &OutcomeTable| monitor.cancel.store(table.seeds.len() == 2, Ordering::Relaxed);
    let hosting = Hosting { keeps_partial: true, ..hosting(Some(folder.path())) };
    let stopped = replicated::run_reporting(&scenario, Probing::Never, &hosting, &monitor, Some(&stop));
    assert!(stopped.expect("two seeds").partial.is_some());
    let resumed = run(&scenario, Probing::Never, Some(folder.path()));
    assert_eq!((made_and_found(&resumed), resumed.partial), ((1, 2), None));
}

#[test]
fn a_run_that_was_cut_short_is_not_kept() {
    let (folder, monitor) = (tempfile::tempdir().unwrap(), Monitor::new(1));
    let hosting = Hosting { keeps_partial: true, ..hosting(Some(folder.path())) };
    // The first preview comes while the baseline runs.
    let stop = |_: &OutcomeTable, _: &str| monitor.cancel.store(true, Ordering::Relaxed);
    let scenario = scenario(1, &["run.blocks=40"]);
    let stopped = replicated::run_previewing(&scenario, Probing::Never, &hosting, &monitor, &stop);
    assert!(stopped.expect("some slots").partial.is_some());
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

#[test]
fn a_damaged_or_unwritable_cache_changes_nothing() {
    let (folder, scenario) = (tempfile::tempdir().unwrap(), scenario(1, &[ARM]));
    let made = run(&scenario, Probing::Never, Some(folder.path()));
    let files: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    // Two runs, their records, and the contents of the baseline.
    assert_eq!(files.len(), 5);
    for file in &files {
        let mut bytes = fs::read(file).unwrap();
        // Another digit leaves the file readable, so only its checksum can tell.
        let digit = bytes.iter().rposition(|byte| (b'2'..=b'9').contains(byte)).unwrap();
        bytes[digit] ^= 1;
        fs::write(file, bytes).unwrap();
    }
    for cache in [folder.path(), &files[0].join("below-a-file")] {
        let again = run(&scenario, Probing::Never, Some(cache));
        assert_eq!(made_and_found(&again), (2, 0));
        assert_same(&made, &again);
    }
}

#[test]
fn a_file_of_recorded_blocks_names_a_run_by_its_present_contents() {
    let (folder, base) = (tempfile::tempdir().unwrap(), scenario(1, &[]).base);
    let key = |name: &str, contents: &str| {
        let (file, mut model) = (folder.path().join(name), Model::clone(&base));
        fs::write(&file, contents).unwrap();
        model.chains[0].workload =
            WorkloadPlan::Blocks(BlocksPlan { files: vec![file.display().to_string()] });
        run_key(&model, None)
    };
    let first = key("block.json", "one block");
    assert_eq!(key("copy.json", "one block"), first);
    assert_ne!(key("block.json", "another block"), first);
}

#[test]
fn every_table_counts_in_the_name_of_a_run() {
    let mut base = crate::common::small_model(30);
    let (file, regions, classes, others) = Default::default();
    base.nodes.placed = Some(PlacedPlan { file, regions, classes, others });
    base.nodes.stake = StakePlan::Given(vec![1].into());
    base.network.topology = TopologyPlan::Given { name: String::new(), edges: vec![(0, 1)].into() };
    base.origin = Some(Box::new(base.clone()));
    let changes: [fn(&mut Model); 8] = [
        |model| model.nodes.hardware[0].1 += 1,
        |model| model.nodes.client_of.push(0),
        |model| model.nodes.placed.as_mut().unwrap().regions.push(0),
        |model| model.nodes.placed.as_mut().unwrap().classes.push(0),
        |model| model.nodes.stake = StakePlan::Given(vec![2].into()),
        |model| model.network.latency.one_way_ns[0][0] += 1,
        |model| {
            model.network.topology = TopologyPlan::Given { name: String::new(), edges: Default::default() }
        },
        |model| model.origin.as_mut().unwrap().nodes.hardware[0].1 += 1,
    ];
    let mut keys = vec![run_key(&base, None)];
    for change in changes {
        let mut model = base.clone();
        change(&mut model);
        let key = run_key(&model, None);
        assert!(!keys.contains(&key), "change {}", keys.len());
        keys.push(key);
    }
}
