//! Every metric equals the figure that its [formula](super::formulas) gives from the written tables.

use super::formulas::{self, WITHOUT_FORMULA};
use super::tables::{self, Tables};
use super::{Checked, Trial};
use crate::case::Case;
use sim_core::{
    Changes, Library, Model, Resources, RunRecord, Scenario, SimTime, Simulation, read_results, summarise,
};
use sim_model::records::histogram::RELATIVE_ERROR;
use sim_report::metrics::{MetricValues, Missing, REGISTRY, of_model};
use std::path::Path;

/// Sums of floating-point numbers differ by this much, relatively and absolutely, when their order does.
const ROUNDING: f64 = 1e-9;

/// How a run is made.
#[derive(Clone, Copy, Debug, Default)]
struct Mode {
    is_streamed: bool,
    /// It is interrupted after this share of its planned time.
    stop: Option<f64>,
    /// It is repeated with rows for only a third of the nodes.
    is_sampled: bool,
}

pub(super) fn metrics_follow_from_the_tables(trial: &Trial<'_>) -> Checked {
    let number = trial.case.number;
    if number % 3 != 1 || !trial.may_rerun() {
        return Ok(false);
    }
    let turn = number / 3;
    let stop = (turn % 4 >= 2).then_some(0.45 + (turn % 11) as f64 * 0.05);
    let mode = Mode { is_streamed: turn % 9 == 1, stop, is_sampled: turn % 2 == 1 };
    // Transactions stay in memory for 64 blocks after theirs is closed.
    let blocks = if mode.is_streamed { 100 } else { trial.case.blocks };
    let model = Case { blocks, ..trial.case.clone() }.model(trial.folder)?;
    check(&model, mode, trial.resources).map(|_| true).map_err(|problem| format!("{mode:?}: {problem}"))
}

fn run(
    model: &Model,
    mode: Mode,
    every: u32,
    resources: &Resources,
    folder: &Path,
) -> Result<RunRecord, String> {
    let mut simulation =
        Simulation::with_resources(model.clone(), resources).map_err(|error| error.to_string())?;
    simulation.observe_every(every);
    if mode.is_streamed {
        simulation.stream_to(folder, false);
        simulation.stream_rollups_in_lots(folder, 8);
    }
    let until = mode.stop.map_or(SimTime::MAX, |share| SimTime((simulation.end().0 as f64 * share) as u64));
    simulation.run_until(until, u64::MAX).map_err(|error| error.to_string())?;
    Ok(simulation.finish_early())
}

/// The metrics of a run. Those that are unbounded have what the measured time gives, as their formulas do.
fn as_measured(record: &RunRecord) -> MetricValues {
    let summary = summarise(record);
    let mut values = summary.metrics.clone();
    for metric in of_model(&record.model).iter().filter(|metric| summary.metrics.is_unbounded(metric)) {
        values.metrics.insert(metric.to_string(), metric.in_measured_time(&summary).number());
    }
    values
}

/// Returns the metrics of the run.
fn check(model: &Model, mode: Mode, resources: &Resources) -> Result<MetricValues, String> {
    let home = tempfile::tempdir().expect("a folder");
    let record = run(model, mode, 1, resources, home.path())?;
    tables::write(home.path(), &record);
    let (values, written) = (as_measured(&record), Tables::read(home.path()));
    let unreached = written.all("node_blocks").iter().filter(|row| row.get("arrived_ns").is_none());
    if unreached.flat_map(|row| [row.get("hops"), row.get("executing_ns")]).any(|cell| cell.is_some()) {
        return Err("a block that never arrived has hops or an execution time".to_owned());
    }
    let (mut expected, all) = (formulas::all(&written).0, of_model(model));
    for metric in &all[REGISTRY.len()..] {
        if !metric.is_scenarios_own() {
            expected.insert(metric.to_string(), formulas::of_venue_or_class(metric.name(), &written));
            continue;
        }
        let reason = values.missing_metrics.get(metric.name());
        if reason == Some(&Missing::Undefined)
            && formulas::defined::expected(metric.name(), &written).is_some()
        {
            return Err(format!("{} is undefined", metric.name()));
        }
        // The formula takes a time that is missing as never reached, which the run may not have shown yet.
        let is_open = reason == Some(&Missing::Censored)
            && metric.name() == "nodes_on_time_share"
            && written
                .all("node_blocks")
                .iter()
                .any(|row| row.is("censored") && row.get("arrived_ns").is_none());
        expected.insert(
            metric.to_string(),
            formulas::defined::expected(metric.name(), &written).filter(|_| !is_open),
        );
    }
    // Metrics that are defined over `node_blocks` see only its sample.
    let is_of_all_nodes = |name: &str| !name.starts_with("nodes_");
    for (name, _) in WITHOUT_FORMULA {
        assert!(expected.insert(name.to_owned(), values.metrics[name]).is_none(), "{name} has a formula");
    }
    let compare = |values: &MetricValues, percentile_error: f64| {
        let comparable =
            all.iter().filter(|metric| percentile_error == 0.0 || is_of_all_nodes(metric.name()));
        let differing = comparable.filter_map(|metric| {
            let Some(expected) = expected.get(metric.name()) else {
                return Some(format!("{} has no formula", metric.name()));
            };
            let of_nodes = ["arrived_p", "accepted_p", "verified_p", "final_p", "online_"];
            let is_rounded = of_nodes.iter().any(|prefix| metric.name().starts_with(prefix));
            let error = ROUNDING + if is_rounded { percentile_error } else { 0.0 };
            let value = values.metrics[metric.name()];
            let agrees = match value.zip(*expected) {
                Some((value, expected)) => (value - expected).abs() <= error * expected.abs() + ROUNDING,
                None => value == *expected,
            };
            (!agrees).then(|| format!("{} is {value:?}, but the tables give {expected:?}", metric.name()))
        });
        let differing: Vec<String> = differing.collect();
        if differing.is_empty() { Ok(()) } else { Err(differing.join("; ")) }
    };
    compare(&values, 0.0)?;
    if mode.is_sampled {
        let sampled = run(model, mode, 3, resources, home.path())?;
        let sampled_values = as_measured(&sampled);
        compare(&sampled_values, RELATIVE_ERROR)
            .map_err(|problem| format!("with a third of the rows, {problem}"))?;
        let missing = |values: &MetricValues| -> Vec<(String, Missing)> {
            values.missing_metrics.clone().into_iter().filter(|(name, _)| is_of_all_nodes(name)).collect()
        };
        if (missing(&sampled_values), &sampled.measurements) != (missing(&values), &record.measurements) {
            return Err(format!("{:?} became {:?}", values.missing_metrics, sampled_values.missing_metrics));
        }
        tables::write(home.path(), &sampled);
        let read = read_results(home.path()).map_err(|error| error.to_string())?;
        let read = as_measured(&read.records[0]);
        if read != sampled_values {
            return Err(format!("{sampled_values:?} was read back as {read:?}"));
        }
    }
    Ok(values)
}

/// The campaign draws no bursts, swaps or rollup proofs, and always waits for epochs.
#[test]
fn metrics_of_features_that_are_not_drawn_follow_from_the_tables() {
    const SCENARIOS: [(&str, &[&str]); 3] = [
        (
            r#"run: (blocks: 20, warm_up: 1), workload: Users(rate: "10 tx/s", accounts: 100, instances: 4, mix: { "swap": 1 },
               burst: (app: "swap/0", factor: 2, accounts: 50, from: "8 s", until: "16 s")), chain: (slot: "2 s", attest_by: "1 s")"#,
            &["burst_unrelated_price_ratio", "burst_hot_price_ratio", "burst_unrelated_included_share"],
        ),
        (
            r#"run: (blocks: 20, warm_up: 1), workload: Empty, chain: (slot: "2 s", attest_by: "1 s"),
               rollups: [Fleet(preset: "op-like", count: 2, proof: On(latency: "1 s", window: "1 s"), batch: (max_delay: "2 s"),
               demand: (rate: "2 tx/s", accounts: 20, mix: { "swap": 1 }, max_fee: "100 gwei", trade: (median: 0.00001)),
               economy: (worth_eth: 1000,
               market: (searchers: (count: 1)),
               bridges: [Fast()],
               classes: [(rate: "0.5 tx/s", policy: Travel(strategy: Move(), until: "10 s"))]))]"#,
            &["swap_cost_share", "spam_share", "proven_p50_ms", "action_cost_gwei", "journey_p95_ms"],
        ),
        (
            r#"run: (blocks: 12, warm_up: 1), workload: Users(rate: "1 tx/s", accounts: 20, mix: { "transfer": 1 }),
               chain: (epochs: (slots: 4, until_final: false), attestations: (validators: 64)), consensus: Slots(committees: 1)"#,
            &["participation_share"],
        ),
    ];
    for (keys, exercised) in SCENARIOS {
        let text = format!(
            r#"(version: 2, base: "ideal-ethereum", nodes: (count: 8, hardware: "datacenter"), network: (topology: FullMesh), {keys})"#
        );
        let scenario = Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &Changes::default());
        let model = scenario.unwrap_or_else(|error| panic!("{error}")).base;
        let values = check(&model, Mode::default(), &Resources::default())
            .unwrap_or_else(|problem| panic!("{problem}"));
        for name in exercised {
            assert!(values.metrics[*name].is_some(), "{name} is {:?}", values.missing_metrics[*name]);
        }
    }
}
