//! Every key that declares a cost is changed by that cost's probe.

use crate::common::uniform::parse;
use serde_json::Value;
use sim_core::{Model, explain};
use sim_model::keys::COST;
use sim_model::keys::cost::{Cost, Costs};
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::written::written;
use std::collections::{BTreeMap, BTreeSet};

/// Together, these give every such key a value.
const SCENARIOS: [&str; 3] = [
    r#"(version: 2, base: "mainnet", nodes: (count: 60), network: (connections: (loss: 0.004, window: "1 MB")),
        host: (pause: "5 ms", per_message: "10 us", per_mb: "5 ms", execution_p90: 2, machine_p90: 2),
        chain: (transaction_limit: 1000, publication: (at: "1 s", per_blob: "10 ms"), blobs: (excess: 1000, update_fraction: 1000000),
            sidecars: [(size: "1 kB", delay: "10 ms", verify: "10 ms")], steps: [(time: "10 ms")]))"#,
    r#"(version: 2, base: "monad", consensus: Voting(verify: "1 ms"),
        chain: (fee_market: Windows(targets: [(per_second: "100 Mgas", window: "10 s")])))"#,
    r#"(version: 2, base: "ideal-ethereum", nodes: (count: 24), workload: Empty, economy: (bridges: [Fast(delay: "6 s")]),
        rollups: [Fleet(count: 2, size_limit: "1 MB", proof: On(latency: "10 s"), batch: (external: (throughput: "10 Mbit/s")))])"#,
];

/// Adds the cost and the name of each key that declares one.
fn add_declared(schema: &Value, declared: &mut BTreeSet<(String, String)>) {
    for (name, inner) in schema.as_object().into_iter().flatten() {
        declared.extend(inner[COST].as_str().map(|cost| (cost.to_owned(), name.clone())));
        add_declared(inner, declared);
    }
    schema.as_array().into_iter().flatten().for_each(|inner| add_declared(inner, declared));
}

/// Adds each value of a tree under its path.
fn add_values(node: &Node, path: &str, values: &mut BTreeMap<String, String>) {
    match &node.value {
        TreeValue::Map(entries) => {
            entries
                .iter()
                .for_each(|entry| add_values(&entry.value, &format!("{path}.{}", entry.key), values));
        }
        TreeValue::List(items) => {
            items
                .iter()
                .enumerate()
                .for_each(|(position, item)| add_values(item, &format!("{path}.{position}"), values));
        }
        TreeValue::Variant(_, Some(inner)) => add_values(inner, path, values),
        _ => drop(values.insert(path.to_owned(), node.to_ron())),
    }
}

/// The values that the probe of a cost changes, by their paths.
fn changed(model: &Model, cost: Cost) -> BTreeMap<String, String> {
    let (mut improved, mut before, mut after) = (model.clone(), BTreeMap::new(), BTreeMap::new());
    improved.improve(cost, 2);
    add_values(&written(model), "", &mut before);
    add_values(&written(&improved), "", &mut after);
    after.retain(|path, value| before.get(path) != Some(&*value));
    after
}

/// A key is missed if a type between it and the model does not derive `Costs`, or if its resolved field lacks the declaration.
#[test]
fn the_probe_of_a_cost_reaches_every_key_that_declares_it() {
    let mut missed = BTreeSet::new();
    add_declared(&explain::schema(), &mut missed);
    let costs: BTreeSet<&str> = missed.iter().map(|(cost, _)| cost.as_str()).collect();
    assert_eq!(costs.len(), Cost::ALL.len(), "{costs:?}");
    for text in SCENARIOS {
        let model = parse(text, &[]).expect("a scenario").base;
        for cost in Cost::ALL {
            for path in changed(&model, cost).into_keys() {
                missed.remove(&(format!("{cost:?}"), path.rsplit('.').next().expect("a key").to_owned()));
            }
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
fn a_probe_halves_a_time_doubles_a_capacity_and_leaves_deadlines_alone() {
    let model = parse(SCENARIOS[0], &[]).expect("a scenario").base;
    let mut improved = model.clone();
    Cost::ALL.into_iter().for_each(|cost| improved.improve(cost, 2));
    let (before, after) = (&model.chains[0], &improved.chains[0]);
    assert_eq!((after.gas_limit, after.limits.transactions), (2 * before.gas_limit, Some(2_000)));
    assert_eq!((improved.host.all.per_mb_ns, improved.host.all.execution_p90_ppm), (2_500_000, 1_414_214));
    assert_eq!((&after.consensus, &improved.nodes), (&before.consensus, &model.nodes));
    // A factor stays within its key's range.
    improved.improve(Cost::Latency, 1_000_000);
    assert_eq!(improved.network.latency_scale_ppm, 1_000);
}
