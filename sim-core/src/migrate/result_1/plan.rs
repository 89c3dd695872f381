//! A plan could not gain fields, so it kept later settings inside the values of other fields. They move to fields of their own.

use crate::migrate::items;
use serde_json::{Map, Value, json};

/// Turns a plan into a model. What is malformed stays, and is refused when the model is read.
pub(super) fn unpack(plan: &mut Value) {
    if let Some([stake, additions]) = parts(plan, "/nodes/stake/WithAdditions", ["/stake", "/additions"]) {
        plan["nodes"]["stake"] = stake;
        add(plan, additions);
    }
    unpack_links(plan);
    unpack_hosts(plan);
    items(plan.get_mut("chains")).for_each(unpack_chain);
    for fleet in items(plan.get_mut("rollups")) {
        if let Some([fees, options]) = parts(fleet, "/rules/fees/WithOptions", ["/pricing", "/options"]) {
            fleet["rules"]["fees"] = fees;
            add(fleet, options);
        }
    }
    plan.get_mut("origin").into_iter().for_each(unpack);
}

/// Adds fields at every depth. Those of chains and fleets are listed by position.
fn add(target: &mut Value, additions: Value) {
    match (target, additions) {
        (Value::Object(fields), Value::Object(additions)) => additions
            .into_iter()
            .for_each(|(key, value)| add(fields.entry(key).or_insert(Value::Null), value)),
        (Value::Array(items), Value::Array(additions)) => {
            items.iter_mut().zip(additions).for_each(|(item, value)| add(item, value))
        }
        (target, value) => *target = value,
    }
}

fn unpack_links(plan: &mut Value) {
    let Some(network) = plan.get_mut("network").and_then(Value::as_object_mut) else { return };
    let links = network.get("links").cloned().unwrap_or_default();
    let mut transport = links.get("Controlled").and_then(Value::as_object).cloned();
    let counts_redundant = transport.as_mut().and_then(|transport| transport.remove("counts_redundant"));
    if transport.is_some() || links == "MaxMinCounted" {
        let counts_redundant = counts_redundant.unwrap_or(json!(transport.is_none()));
        let fields = [
            ("links", json!("MaxMin")),
            ("transport", json!(transport)),
            ("counts_redundant", counts_redundant),
        ];
        network.extend(Map::from_iter(fields.map(|(key, value)| (key.to_owned(), value))));
    }
}

/// The hosts were the protocol of a topic.
fn unpack_hosts(plan: &mut Value) {
    let Some(protocols) = plan.pointer_mut("/network/protocols").and_then(Value::as_array_mut) else {
        return;
    };
    if let Some(position) = protocols.iter().position(|entry| entry[1]["External"]["name"] == "hosts") {
        plan["host"] = protocols.remove(position)[1]["External"]["parameters"].clone();
    }
}

fn unpack_chain(chain: &mut Value) {
    if let Some([fee_market, limits]) = parts(chain, "/fee_market/Limited", ["/pricing", "/limits"]) {
        (chain["fee_market"], chain["limits"]) = (fee_market, limits);
    }
    if let Some([slots, beacon]) = parts(chain, "/consensus/Beacon", ["/0", "/1"]) {
        (chain["consensus"], chain["beacon"]) = (json!({ "Slots": slots }), beacon);
    }
    if let Some([users, application]) = parts(chain, "/workload/Application", ["/0", "/1"]) {
        (chain["workload"], chain["application"]) = (json!({ "Users": users }), application);
    }
}

/// The two parts of the value at a JSON pointer, if it is there.
fn parts(root: &Value, pointer: &str, [first, second]: [&str; 2]) -> Option<[Value; 2]> {
    let both = root.pointer(pointer)?;
    Some([both.pointer(first)?.clone(), both.pointer(second)?.clone()])
}
