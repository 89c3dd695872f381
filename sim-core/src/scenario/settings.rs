//! Which values of two plans differ, by their keys in scenario files and as one writes them there.
//!
//! Whatever can change a result is compared: the values of [`written`], then what a file only names (tables of latencies,
//! costs of execution, connections), then the plans themselves.

use super::inputs::{Changed, changed};
use super::plan::{CostProfile, TopologyPlan};
use super::resolve::thousands;
use super::tree::{Node, Value, shorten};
use super::units::Duration;
use super::written::written;
use crate::kernel::encode;
use crate::scenario::model::Model;
use serde_json::Value as Json;

/// Numbers in a list that is told in full; longer ones are counted.
const LISTED: usize = 8;
/// Longest value that is told in full, characters.
const VALUE_MAX: usize = 100;
/// What stands for a value that is not there.
const ABSENT: &str = "not given";

/// What differs between two plans: keys that `--set` takes, in the format's order, with the values as one writes them
/// there (`not given` for one that is not there). The name of an arm decides nothing and is left out.
pub fn different_settings(a: &Model, b: &Model) -> Vec<Changed> {
    let mut found = Vec::new();
    walk("", Some(&written(a)), Some(&written(b)), &mut found);
    inherited(&mut found);
    fleet_executions(a, b, &mut found);
    tables(a, b, &mut found);
    if found.is_empty() {
        // Without appeals, an origin changes nothing that happens.
        let [a, b] = [a, b].map(|plan| {
            let mut plan = plan.clone();
            plan.origin = plan.origin.take().filter(|_| plan.has_appeal());
            plan
        });
        // No scenario file makes a pair that differs now; a program or an arm may.
        if a != (Model { name: a.name.clone(), ..b.clone() }) {
            found = changed(&a, &b);
        }
    }
    found
}

/// A fleet's `execution` is written only where it differs from the L1's, but a change is told by its values.
fn fleet_executions(a: &Model, b: &Model, found: &mut Vec<Changed>) {
    for (index, (a, b)) in a.rollups.iter().zip(&b.rollups).enumerate() {
        let path = format!("rollups.{index}.execution");
        if found.extract_if(.., |change| change.path.starts_with(&path)).count() > 0 {
            let [a, b] =
                [a, b].map(|fleet| crate::scenario::sections::rollups::written_execution(fleet, None));
            walk(&path, a.as_ref(), b.as_ref(), found);
        }
    }
}

/// Further chains start from the values of the first: a change there is told once.
fn inherited(found: &mut Vec<Changed>) {
    let first: Vec<Changed> = found.iter().filter(|c| !c.path.starts_with("chains.")).cloned().collect();
    found.retain(|c| {
        let own = c.path.strip_prefix("chains.").and_then(|rest| rest.split_once('.'));
        own.is_none_or(|(_, key)| !first.iter().any(|f| f.path == key && f.a == c.a && f.b == c.b))
    });
}

fn walk(path: &str, a: Option<&Node>, b: Option<&Node>, found: &mut Vec<Changed>) {
    let is_unset =
        |node: Option<&Node>| node.is_none_or(|node| node.value == Value::Variant("None".to_owned(), None));
    if a == b || is_unset(a) && is_unset(b) {
        return;
    }
    let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    match (a.map(|a| &a.value), b.map(|b| &b.value)) {
        (Some(Value::Map(x)), Some(Value::Map(y))) => {
            for entry in x {
                let other = y.iter().find(|other| other.key == entry.key);
                walk(&below(&entry.key), Some(&entry.value), other.map(|other| &other.value), found);
            }
            for entry in y.iter().filter(|entry| x.iter().all(|other| other.key != entry.key)) {
                walk(&below(&entry.key), None, Some(&entry.value), found);
            }
        }
        // Paths step through the names of choices.
        (Some(Value::Variant(x, Some(a))), Some(Value::Variant(y, Some(b))))
            if x == y && has_fields(a, b) =>
        {
            walk(path, Some(a), Some(b), found);
        }
        (Some(Value::List(x)), Some(Value::List(y))) if x.iter().chain(y).all(is_group) => {
            for n in 0..x.len().max(y.len()) {
                walk(&below(&n.to_string()), x.get(n), y.get(n), found);
            }
        }
        (Some(Value::List(x)), Some(Value::List(y))) if x.len() == y.len() && x.len() > LISTED => {
            let pairs = || x.iter().zip(y).filter(|(x, y)| x != y);
            let first = pairs().next();
            let a = format!(
                "{} of {} entries differ, the first: {}",
                pairs().count(),
                x.len(),
                told(first.map(|pair| pair.0))
            );
            found.push(Changed { path: path.to_owned(), a, b: told(first.map(|pair| pair.1)) });
        }
        _ => found.push(Changed { path: path.to_owned(), a: told(a), b: told(b) }),
    }
}

fn has_fields(a: &Node, b: &Node) -> bool {
    match (&a.value, &b.value) {
        (Value::Map(_), Value::Map(_)) => true,
        (Value::Variant(x, Some(a)), Value::Variant(y, Some(b))) => x == y && has_fields(a, b),
        _ => false,
    }
}

/// An item of a list that has fields of its own.
fn is_group(node: &Node) -> bool {
    match &node.value {
        Value::Map(_) => true,
        Value::Variant(_, Some(inner)) => matches!(inner.value, Value::Map(_)),
        _ => false,
    }
}

/// A value as one writes it after `--set KEY=`.
fn told(value: Option<&Node>) -> String {
    let text = match value.map(|node| (&node.value, node)) {
        None => return ABSENT.to_owned(),
        Some((Value::Text(text), _)) => text.clone(),
        Some((Value::List(list), _)) if list.len() > LISTED => format!("{} entries", list.len()),
        Some((_, node)) => node.to_ron(),
    };
    if text.chars().count() <= VALUE_MAX {
        return text;
    }
    text.chars().take(VALUE_MAX - 1).chain(['…']).collect()
}

/// Tables of the same name whose contents differ.
fn tables(a: &Model, b: &Model, found: &mut Vec<Changed>) {
    let mut differ = |path: String, name: &str, [x, y]: [String; 2]| {
        let said = |what: String| format!("`{}` with {what}", shorten(name));
        found.push(Changed { path, a: said(x), b: said(y) });
    };
    let (x, y) = (&a.network.latency, &b.network.latency);
    if x.name == y.name && (x.regions != y.regions || x.one_way_ns != y.one_way_ns) {
        differ("network.latency".to_owned(), &x.name, latencies(a, b));
    }
    if let (TopologyPlan::Given { name, edges: x }, TopologyPlan::Given { name: other, edges: y }) =
        (&a.network.topology, &b.network.topology)
        && name == other
        && x != y
    {
        let first = x.iter().zip(y).find(|(x, y)| x != y);
        let said = match first {
            Some((x, y)) => [x, y].map(|(from, to)| format!("{from},{to}")),
            None => [x, y].map(|edges| format!("{} connections", thousands(edges.len() as u64))),
        };
        differ("network.topology".to_owned(), name, said);
    }
    for (n, (x, y)) in a.chains.iter().zip(&b.chains).enumerate() {
        let (x, y) = (&x.execution.profile, &y.execution.profile);
        if x.name == y.name && x != y {
            let path = if n == 0 { String::new() } else { format!("chains.{}.", n - 1) };
            differ(format!("{path}execution.profile"), &x.name, costs(x, y));
        }
    }
}

/// The first pair of regions between which two tables differ.
fn latencies(a: &Model, b: &Model) -> [String; 2] {
    let (x, y) = (&a.network.latency, &b.network.latency);
    for (n, from) in x.regions.iter().enumerate() {
        for (m, to) in x.regions.iter().enumerate() {
            let ns = |rows: &[Vec<u64>]| rows.get(n).and_then(|row| row.get(m)).copied();
            if let (Some(before), Some(after)) = (ns(&x.one_way_ns), ns(&y.one_way_ns))
                && before != after
            {
                return [before, after]
                    .map(|ns| format!("{} from {} to {}", Duration(ns), from.name, to.name));
            }
        }
    }
    [x, y].map(|table| format!("{} regions", table.regions.len()))
}

/// The first price that two profiles give differently, as their files write it.
fn costs(x: &CostProfile, y: &CostProfile) -> [String; 2] {
    let prices = |profile: &CostProfile| -> Vec<(String, Json)> {
        let Ok(Json::Object(fields)) = encode::json_value(profile) else { return Vec::new() };
        let flat = |(key, value): (String, Json)| match value {
            Json::Object(units) => units.into_iter().collect(),
            other => vec![(key, other)],
        };
        fields.into_iter().flat_map(flat).collect()
    };
    let (x, y) = (prices(x), prices(y));
    match x.iter().zip(&y).find(|(x, y)| x != y) {
        Some((x, y)) => [x, y].map(|(key, value)| format!("{key}: {value}")),
        None => [x, y].map(|prices| format!("{} prices", prices.len())),
    }
}
