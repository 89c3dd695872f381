//! The inputs of the third and later releases still give what those stored.
//!
//! Every stored key metric must stay within a band. Only a corrected result may leave it. The changelog then lists the correction,
//! and `corrected.txt` gives the new values, or the test sets the keys that the changelog gives for the former behaviour.

use super::values::{Values, json, tables};
use super::{fourth, kept};
use serde_json::Value;
use sim_core::{RunRecord, read_results};
use sim_model::model::metrics::Unit;
use sim_report::metrics::{Metric, Prominence, REGISTRY};
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The move from which the changelog has to give a cause, relative to the stored value.
const BAND: f64 = 0.1;
/// A share near zero may also move by this much, which is about one vote or transaction in these small runs.
const SHARE_BAND: f64 = 0.005;

/// The keys that the changelog gives for the `mainnet-glamsterdam` of 0.3.0, and for a workload without the preset's mix.
const THIRD_MAINNET: [&str; 14] = [
    "workload.mix=None",
    "chain.attestations.clients=None",
    "network.redundant=Simulated",
    "execution.algorithm=Serial",
    "chain.blob_pool.providers=1",
    "chain.blob_pool.cells=false",
    "chain.data_columns=None",
    "chain.builders.private=0",
    "chain.builders.cutoff=12s",
    "chain.attestations.import=400ms",
    "chain.attestations.import_p90=1.5",
    "chain.attestations.signing=0s",
    "chain.epochs.first_block=0s",
    "chain.epochs.offline=0",
];

/// The keys that the changelog gives for the former presets.
const FORMER: &str =
    " --set execution.profile=\"{bases}/disk-2026.ron\" --set host=None --set host.per_mb=35ms";
const FORMER_BSC: &str = " --set execution.profile=\"{bases}/geth-2026.ron\" --set host=None --set network.connections=None --set network.links=Fifo";
const FORMER_PROPOSERS: &str = " --set chain.proposer_hardware=None";
/// Those for a fleet with its own demand, and for its L1.
const FORMER_FLEET: &str = " --set chain.gas_demand=0gas --set chain.blobs.pooled=1 \
                            --set rollups.0.demand.mix={\"transfer\":40,\"erc20\":40,\"swap\":18,\"mint\":2}";

/// Those of an input. A sweep has the keys of its release's other scenario than `economy`.
fn former(release: &Path, name: &str) -> String {
    match (release.file_name().unwrap().to_str().unwrap(), name == "economy") {
        ("000d4c03", true) => " --set execution.profile=trie-2026".to_owned(),
        // Its nodes run clients, whose profiles are the same.
        ("000d4c03", false) => FORMER_PROPOSERS.to_owned(),
        ("d97e6862", true) => format!("{FORMER}{FORMER_PROPOSERS} --set economy.substitution=5"),
        ("d97e6862", false) => FORMER_BSC.to_owned(),
        _ => format!("{FORMER}{FORMER_PROPOSERS}{FORMER_FLEET}"),
    }
}

/// Runs the command. `{bases}` stands for the folder with the tables of costs, which serve here as a user's profile files,
/// and `{tests}` for the folder of this file.
fn fine(arguments: &str, paths: &[&Path]) -> String {
    let bases = concat!(env!("CARGO_MANIFEST_DIR"), "/../sim-core/data/profiles/bases").replace('\\', "/");
    let tests = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/release").replace('\\', "/");
    let mut paths = paths.iter();
    let argument = |word: &str| match word {
        "{}" => paths.next().expect("a path for each").to_path_buf(),
        word => word.replace("{bases}", &bases).replace("{tests}", &tests).into(),
    };
    let arguments: Vec<PathBuf> = arguments.split(' ').map(argument).collect();
    super::fine(
        &vec!["{}"; arguments.len()].join(" "),
        &arguments.iter().map(PathBuf::as_path).collect::<Vec<_>>(),
    )
}

fn key_metrics() -> impl Iterator<Item = &'static Metric> {
    REGISTRY.iter().filter(|metric| metric.prominence == Prominence::Key)
}

/// Corrected results, in rows of the form `SOURCE | PLACE | METRIC | VALUE`. Each takes the place of the stored value.
const CORRECTED: &str = include_str!("corrected.txt");

/// The value of the row that begins with `row`, or else the stored one.
fn corrected(row: &str, stored: f64) -> f64 {
    CORRECTED.lines().find_map(|line| line.strip_prefix(row)).map_or(stored, |value| value.parse().unwrap())
}

/// A line for each stored value that has left its band or has no number any more, with the row that would correct it.
fn departures(
    source: &str,
    values: impl Iterator<Item = (String, &'static Metric, Option<f64>, Option<f64>)>,
) -> Vec<String> {
    let stored: Vec<_> =
        values.filter_map(|(place, metric, then, now)| Some((place, metric, then?, now))).collect();
    assert!(stored.len() >= 15, "only {} values were stored", stored.len());
    let describe = |(place, metric, then, now): (String, &Metric, f64, Option<f64>)| {
        let row = format!("{source} | {place} | {} | ", metric.name());
        let then = corrected(&row, then);
        let band = f64::max(BAND * then.abs(), if metric.unit == Unit::Share { SHARE_BAND } else { 0.0 });
        let is_within = now.is_some_and(|now| (now - then).abs() <= band);
        (!is_within).then(|| format!("{row}{:.4} (was {then})", now.unwrap_or(f64::NAN)))
    };
    stored.into_iter().filter_map(describe).collect()
}

/// The release's folder and an input in it, as in `d97e6862/voting`.
fn source(release: &Path, name: &str) -> String {
    format!("{}/{name}", release.file_name().unwrap().display())
}

/// The option that keeps the one seed which a scenario or a sweep had unless it stated a number.
fn former_seeds(file: &Path) -> &'static str {
    if fs::read_to_string(file).unwrap().contains("replications") { "" } else { " --replications 1" }
}

/// The stored results of a scenario and those of running it again, in a folder that has to be kept.
fn run_again(release: &Path, name: &str, former: &str, set: &[&str]) -> (TempDir, [PathBuf; 2]) {
    let home = tempfile::tempdir().unwrap();
    let again = home.path().join(name);
    let changes: String = set.iter().map(|change| format!(" --set {change}")).collect();
    let file = release.join(format!("{name}.ron"));
    let seeds = former_seeds(&file);
    fine(&format!("run {{}} --quiet --no-probes --out {{}}{changes}{former}{seeds}"), &[&file, &again]);
    (home, [release.join("results").join(name), again])
}

/// The departures of two result folders.
fn departures_of_runs(source: &str, folders: &[PathBuf; 2]) -> Vec<String> {
    let [stored, now] = folders.each_ref().map(|folder| json(&folder.join("summary.json")));
    let [stored, now] = [&stored, &now].map(|summary| summary["arms"].as_array().unwrap());
    assert!(stored.iter().map(|arm| &arm["name"]).eq(now.iter().map(|arm| &arm["name"])));
    departures(
        source,
        stored.iter().zip(now).flat_map(|(stored, now)| {
            key_metrics().map(move |metric| {
                let value = |arm: &Value| arm["metrics"][metric.name()].as_f64();
                (stored["name"].as_str().unwrap().to_owned(), metric, value(stored), value(now))
            })
        }),
    )
}

#[test]
fn runs_give_the_stored_key_metrics() {
    let mut runs = vec![(fourth(), "small")];
    runs.extend(kept("edf2b83").map(|release| (release, "rollups")));
    runs.extend(
        kept("d97e6862").into_iter().flat_map(|release| [(release.clone(), "economy"), (release, "voting")]),
    );
    runs.extend(
        kept("000d4c03").into_iter().flat_map(|release| [(release.clone(), "economy"), (release, "hosts")]),
    );
    let mut departed = Vec::new();
    for (release, name) in runs {
        let (_home, folders) = run_again(&release, name, &former(&release, name), &[]);
        departed.extend(departures_of_runs(&source(&release, name), &folders));
        let [stored, now] = folders.map(|folder| tables(&folder));
        let trips = (name == "rollups").then_some("trips.started_ns");
        for column in ["nodes.region", "nodes.stake", "blocks.proposer"].into_iter().chain(trips) {
            // A run now goes on until its last transactions are in a block.
            let is_of_blocks = column == "blocks.proposer";
            let measured = |tables: &Values| -> Vec<String> {
                let rows = tables[column].iter().enumerate();
                rows.filter(|(row, _)| !is_of_blocks || tables["blocks.measured"][*row] == "true")
                    .map(|(_, cell)| cell.clone())
                    .collect()
            };
            assert_eq!(measured(&now), measured(&stored), "{name}: {column}");
        }
    }
    assert!(departed.is_empty(), "\n{}", departed.join("\n"));
}

#[test]
fn a_changed_run_leaves_the_bands() {
    let (_home, folders) =
        run_again(&fourth(), "small", &former(&fourth(), "small"), &["network.latency_scale=1.5"]);
    let departures = departures_of_runs("small", &folders);
    assert!(
        departures.iter().any(|line| line.starts_with("small | base | arrived_p95_ms | ")),
        "{departures:?}"
    );
}

#[test]
fn mainnet_of_the_third_release_differs_only_where_payloads_were_withheld() {
    let Some(release) = kept("edf2b83") else { return };
    let clients = [("nethermind", 43), ("geth", 43), ("besu", 8), ("reth", 3), ("erigon", 3)]
        .map(|(client, share)| format!("\"{{bases}}/{client}-2026.ron\":{share}"));
    let times = r#"chain.publication.slots="{tests}/publication.csv""#;
    let former = format!("{FORMER} --set nodes.clients={{{}}} --set {times}", clients.join(","));
    let (_home, folders) = run_again(&release, "mainnet", &former, &THIRD_MAINNET);
    assert_eq!(departures_of_runs(&source(&release, "mainnet"), &folders), [""; 0]);

    let [stored, now] = folders.map(|folder| read_results(&folder).unwrap().records);
    let measured =
        |record: &RunRecord| record.blocks.iter().filter(|block| block.measured).cloned().collect::<Vec<_>>();
    let missed =
        |records: &[RunRecord]| records.iter().flat_map(measured).filter(|block| block.empty).count();
    assert!(missed(&stored) >= 3 && missed(&now) == 0);
    // The proposer of this slot builds locally. Such blocks had times of their own, which a table can no longer give.
    const LOCAL_SLOT: u32 = 7;
    let [stored, now] = [&stored, &now].map(|records| Vec::from_iter(records.iter().flat_map(measured)));
    assert_eq!(now.len(), stored.len());
    for (now, stored) in now.iter().zip(&stored) {
        assert_eq!((now.slot, now.proposer), (stored.slot, stored.proposer));
        // A time stays in its stratum, which is at most 60 ms wide here, but may have the antithetic place in it.
        assert!(
            now.slot == LOCAL_SLOT || now.published_ns.abs_diff(stored.published_ns) < 60_000_000,
            "slot {}",
            now.slot
        );
    }
}

#[test]
fn sweeps_give_the_stored_points_seeds_and_key_metrics() {
    let mut departed = Vec::new();
    for release in [Some(fourth()), kept("edf2b83"), kept("d97e6862"), kept("000d4c03")].into_iter().flatten()
    {
        let home = tempfile::tempdir().unwrap();
        let (again, mut grid) = (home.path().join("sweep"), release.join("grid.ron"));
        let (stored, mut options) = (tables(&release.join("sweep")), former(&release, "grid"));
        options += former_seeds(&grid);
        if release.ends_with("000d4c03") {
            // Its points were not paired, which now takes the changelog's upgrade step.
            let text =
                fs::read_to_string(&grid).unwrap().replace("design:", "random_numbers: Independent, design:");
            fs::copy(release.join("hosts.ron"), home.path().join("hosts.ron")).unwrap();
            grid = home.path().join("grid.ron");
            fs::write(&grid, text).unwrap();
        }
        // The first seed of paired points is now the sweep's own. The changelog's upgrade step repeats a sweep that has no other.
        if stored["runs.replication"].iter().all(|replication| replication == "0") {
            options += &format!(" --set seed={}", stored["runs.seed"][0]);
        }
        fine(&format!("sweep run {{}} --quiet --out {{}}{options}"), &[&grid, &again]);
        fine("sweep merge {}", &[&again]);
        let now = tables(&again);
        for column in ["runs.point", "runs.replication"] {
            assert_eq!(now[column], stored[column], "{column}");
        }
        let (kept, moved): (Vec<usize>, Vec<usize>) =
            (0..now["runs.seed"].len()).partition(|row| now["runs.seed"][*row] == stored["runs.seed"][*row]);
        assert!(kept.len() >= moved.len() && moved.iter().all(|row| now["runs.replication"][*row] == "0"));
        let values = key_metrics().flat_map(|metric| {
            let column = format!("runs.{}", metric.name());
            let rows = stored.get(&column).into_iter().flatten().zip(&now[&column]).enumerate();
            let rows = rows.filter(|(row, _)| kept.contains(row));
            rows.map(move |(row, (then, now))| {
                (format!("run {row}"), metric, then.parse().ok(), now.parse().ok())
            })
        });
        departed.extend(departures(&source(&release, "grid"), values));
    }
    assert!(departed.is_empty(), "\n{}", departed.join("\n"));
}

#[test]
fn searches_find_the_stored_limit_or_optimum() {
    let latency = "network.latency_scale=1..16 {} --no-gains";
    let searches = [
        (
            Some(fourth()),
            "small.ron",
            format!("{latency} --until verified_p50_ms<=500ms --replications 2 --precision 20%"),
        ),
        (kept("d97e6862"), "voting.ron", format!("{latency} --until final_p50_ms<=2s --set compare=[] --replications 3")),
        (
            kept("000d4c03"),
            "hosts.ron",
            "chain.gas_limit=2Mgas..400Mgas {} --set compare=[] --set workload=Fill(Calldata) --until verified_p95<=4s \
             --precision 30% --replications 2 --no-network-models --no-gains"
                .to_owned(),
        ),
        (
            kept("edf2b83"),
            "rollups.ron",
            "rollups.0.count=2..5 {} --minimize action_cost --replications 2".to_owned(),
        ),
    ];
    let mut departed = Vec::new();
    for (release, scenario, arguments) in searches {
        let Some(release) = release else { continue };
        let again = tempfile::tempdir().unwrap();
        let former = former(&release, scenario);
        fine(
            &format!("find {arguments}{former} --quiet --out {{}}"),
            &[&release.join(scenario), again.path()],
        );
        let [stored, now] = [&release.join("find"), again.path()].map(|folder| {
            let answer = fs::read_dir(folder.join("answers")).unwrap().next().unwrap().unwrap().path();
            let limit = json(&answer.join("answers.json"))["places"][0]["limit"].take();
            limit.as_str().unwrap().trim_end_matches('x').trim_end_matches(" Mgas").parse::<f64>().unwrap()
        });
        let stored = corrected(&format!("{} | search | limit | ", source(&release, scenario)), stored);
        if (now / stored - 1.0).abs() > BAND {
            departed.push(format!("{scenario}: {stored}, now {now}"));
        }
    }
    assert_eq!(departed, [""; 0]);
}

#[test]
fn a_link_holds_the_scenario_from_which_it_was_made() {
    for (release, scenario) in
        [(Some(fourth()), "small.ron"), (kept("d97e6862"), "voting.ron"), (kept("000d4c03"), "hosts.ron")]
    {
        let Some(release) = release else { continue };
        let home = tempfile::tempdir().unwrap();
        let (link, saved) =
            (fs::read_to_string(release.join("link.txt")).unwrap(), home.path().join("saved.ron"));
        fine(&format!("new {{}} --from {}", link.trim()), &[&saved]);
        assert_eq!(fs::read_to_string(saved).unwrap(), fs::read_to_string(release.join(scenario)).unwrap());
    }
}

#[test]
fn calls_meet_the_code_and_the_storage_of_forked_state() {
    // A call that increments a stored 7 pays 2,900 gas for the write; on an empty slot it would pay 20,000.
    for release in [Some(fourth()), kept("d97e6862")].into_iter().flatten() {
        let (_home, [_, again]) = run_again(&release, "fork", "", &[]);
        let metrics = json(&again.join("summary.json"))["arms"][0]["metrics"].take();
        assert_eq!(metrics["call_gas"], 26_076.0, "{}", release.display());
        assert_eq!(metrics["call_revert_share"], 0.0);
    }
}
