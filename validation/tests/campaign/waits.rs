//! Relaxing a wait or a deadline never slows a chain.
//!
//! Blocks are equal and no node fails, so the gas throughput falls only if blocks come later or are lost.

use super::case::Case;
use super::check_all;
use super::features::PRESETS;
use sim_core::{Changes, Library, Model, Resources, Scenario, Simulation, summarise};
use sim_report::metrics::GAS_PER_SECOND;
use sim_scenario::WarningKind;
use std::path::Path;

/// Other messages meet on the links, which moves the ends of the measured time by a few ms. A lost block costs 6 %.
const TOLERANCE: f64 = 0.01;

/// A small chain without chance in its hosts and latencies.
const SMALL: [&str; 11] = [
    "nodes.count=12",
    "nodes.stake=Equal",
    "nodes.hardware=datacenter",
    "host=None",
    "network.jitter=Off",
    "run.blocks=16",
    "run.warm_up=4",
    "workload=Fill(Transfers)",
    "chain.gas_limit=1 Mgas",
    "chain.batches=None",
    "rollups=[]",
];
const FEW_VALIDATORS: [&str; 4] =
    ["chain.attestations.validators=2048", "chain.blobs.others=0", "chain.demand=None", "economy=None"];

/// A key, and its values from the strictest to the most relaxed.
struct Ladder {
    key: &'static str,
    values: Vec<String>,
    /// The changes without which the key would do more than relax a wait.
    set: &'static [&'static str],
}

fn ladders(model: &Model) -> Vec<Ladder> {
    let chain = &model.chains[0];
    let time = |percent: u64| format!(r#""{} us""#, chain.consensus.interval_ns() / 100_000 * percent);
    let ladder = |key, values: &[&str]| Ladder {
        key,
        values: values.iter().map(ToString::to_string).collect(),
        set: &[],
    };
    let times = |key, percents: &[u64]| Ladder {
        key,
        values: percents.iter().copied().map(time).collect(),
        set: &[],
    };
    let checks = [10, 0].map(|percent| format!("AfterHeaderCheck(check: {})", time(percent)));
    let mut ladders = vec![
        ladder("execution.pipeline", &["BeforeVoting", "AfterVoting", "Deferred(blocks: 4)"]),
        ladder("execution.pipeline", &["BeforeVoting", "Deferred(blocks: 1)", "Deferred(blocks: 4)"]),
        ladder(
            "execution.pipeline",
            &["AfterFinality(blocks: 4)", "AfterCertificate(blocks: 4)", "Deferred(blocks: 4)"],
        ),
        ladder("network.forward", &["AfterExecution", &checks[0], &checks[1]]),
    ];
    if chain.consensus.keeps_time() {
        // Mainnet's proposers publish later if the deadline is later.
        ladders.push(Ladder { set: &["chain.publication=None"], ..times("chain.attest_by", &[10, 40]) });
        ladders.extend(chain.consensus.clock().payload.map(|_| times("consensus.payload.due", &[26, 50])));
    } else {
        ladders.extend([
            ladder("consensus.optimistic", &["Never", "InWindow", "Always"]),
            ladder("consensus.quorum", &[r#""90 %""#, r#""67 %""#]),
            times("consensus.timeout", &[150, 300, 6_000]),
        ]);
    }
    if chain.has_builders() {
        ladders.extend([
            times("chain.builders.cutoff", &[10, 30]),
            ladder("chain.builders.executed", &["true", "false"]),
        ]);
    }
    ladders
}

fn load(preset: &str, set: Vec<String>) -> Result<Scenario, String> {
    let (text, changes) =
        (format!(r#"(version: 2, base: "{preset}", seed: 1)"#), Changes { set, ..Changes::default() });
    Scenario::parse(&text, Path::new("a.ron"), &Library::default(), &changes)
        .map_err(|error| error.to_string())
}

/// The changes that make a preset small, and its execution so long that waits for it matter.
fn small(model: &Model) -> Vec<String> {
    let chain = &model.chains[0];
    let execution_ns =
        chain.consensus.interval_ns() / 100 * if chain.consensus.keeps_time() { 25 } else { 80 };
    let steps = format!(r#"chain.steps=[(at: InsteadOfExecution, time: "{execution_ns} ns")]"#);
    let few_validators = FEW_VALIDATORS.into_iter().filter(|_| chain.epochs().is_some());
    SMALL.into_iter().chain(few_validators).map(str::to_owned).chain([steps]).collect()
}

/// Checks a preset. Returns the keys whose relaxation made it faster.
fn check(preset: &str, resources: &Resources) -> Result<Vec<&'static str>, String> {
    let plain = load(preset, Vec::new())?.base;
    if !plain.chains[0].consensus.executes() {
        return Ok(Vec::new());
    }
    load(preset, small(&plain))?;
    let mut known: Vec<(Model, f64)> = Vec::new();
    let mut throughput = |model: Model| {
        if let Some((_, gas_per_second)) = known.iter().find(|(other, _)| *other == model) {
            return *gas_per_second;
        }
        let mut simulation = Simulation::with_resources(model.clone(), resources).expect("a sound model");
        simulation.run().expect("it runs");
        let gas_per_second = GAS_PER_SECOND.read(&summarise(&simulation.finish())).number().unwrap_or(0.0);
        known.push((model, gas_per_second));
        gas_per_second
    };
    let (mut faster, mut problems) = (Vec::new(), Vec::new());
    for Ladder { key, values, set } in ladders(&plain) {
        let mut rungs = Vec::new();
        for value in values {
            let further = set.iter().map(ToString::to_string).chain([format!("{key}={value}")]);
            // A protocol may refuse a value, or have no such wait.
            let Ok(scenario) = load(preset, small(&plain).into_iter().chain(further).collect()) else {
                continue;
            };
            if !scenario
                .warnings
                .iter()
                .any(|warning| warning.path == key && warning.kind == WarningKind::NoEffect)
            {
                rungs.push((value, throughput(scenario.base)));
            }
        }
        for ((strict, before), (relaxed, after)) in rungs.iter().zip(rungs.iter().skip(1)) {
            if *after < before * (1.0 - TOLERANCE) {
                problems.push(format!("- {key}: {before} gas/s with {strict}, and {after} with {relaxed}"));
            } else if *after > before * (1.0 + TOLERANCE) {
                faster.push(key);
            }
        }
    }
    if problems.is_empty() { Ok(faster) } else { Err(problems.join("\n")) }
}

#[test]
fn relaxing_a_wait_or_a_deadline_never_slows_a_chain() {
    let cases = (0..).zip(PRESETS).map(|(number, preset)| Case::new(number, vec![preset]));
    let faster =
        check_all(cases, |case, resources| check(case.among(PRESETS).trim_start_matches("on "), resources));
    // The relation says nothing where no wait matters.
    for key in [
        "chain.builders.cutoff",
        "chain.builders.executed",
        "consensus.optimistic",
        "consensus.quorum",
        "consensus.timeout",
        "execution.pipeline",
        "network.forward",
    ] {
        assert!(faster.contains(key), "`{key}` made no preset faster");
    }
}
