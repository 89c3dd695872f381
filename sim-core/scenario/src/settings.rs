//! Which values of two models differ, by their keys and in the syntax of scenario files.
//!
//! Whatever can change a result is compared: the values of [`written`], then what a file only names (tables of latencies,
//! costs of execution, connections), then the models themselves.

use super::inputs::{Changed, changed};
use super::written::written;
use crate::sections::rollups;
use serde_json::Value as Json;
use sim_model::execution::params::CostProfile;
use sim_model::kernel::encode;
use sim_model::keys::thousands;
use sim_model::keys::tree::{Node, TreeValue, shorten};
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::net::params::TopologyPlan;

/// The longest list that is shown in full; longer ones are counted.
const LISTED: usize = 8;
/// Longest value that is shown in full, characters.
const VALUE_MAX: usize = 100;
/// The placeholder for an absent value.
const ABSENT: &str = "not given";

/// The differences between two models: keys that `--set` takes, in the format's order, with the values in its
/// syntax (`not given` for an absent one). The name of an arm has no effect and is left out.
pub fn different_settings(a: &Model, b: &Model) -> Vec<Changed> {
    let mut changes = Vec::new();
    walk("", Some(&written(a)), Some(&written(b)), &mut changes);
    inherited(&mut changes);
    fleet_executions(a, b, &mut changes);
    tables(a, b, &mut changes);
    if changes.is_empty() {
        // Without appeals, an origin changes nothing that happens.
        let [a, b] = [a, b].map(|model| {
            let mut model = model.clone();
            model.origin = model.origin.take().filter(|_| model.has_appeal());
            model
        });
        // No scenario file makes a pair that differs now; a program or an arm may.
        if a != (Model { name: a.name.clone(), ..b.clone() }) {
            changes = changed(&a, &b);
        }
    }
    changes
}

/// A fleet's `execution` is written only where it differs from the L1's, but a change is reported by its values.
fn fleet_executions(a: &Model, b: &Model, changes: &mut Vec<Changed>) {
    for (index, (a, b)) in a.rollups.iter().zip(&b.rollups).enumerate() {
        let path = format!("rollups.{index}.execution");
        if changes.extract_if(.., |change| change.path.starts_with(&path)).count() > 0 {
            let [a, b] = [a, b].map(|fleet| rollups::written_execution(fleet, None));
            walk(&path, a.as_ref(), b.as_ref(), changes);
        }
    }
}

/// Further chains start from the values of the first: a change there is reported once.
fn inherited(changes: &mut Vec<Changed>) {
    let first: Vec<Changed> = changes.iter().filter(|c| !c.path.starts_with("chains.")).cloned().collect();
    changes.retain(|c| {
        let in_chain = c.path.strip_prefix("chains.").and_then(|rest| rest.split_once('.'));
        in_chain.is_none_or(|(_, key)| !first.iter().any(|f| f.path == key && f.a == c.a && f.b == c.b))
    });
}

fn walk(path: &str, a: Option<&Node>, b: Option<&Node>, changes: &mut Vec<Changed>) {
    let is_unset = |node: Option<&Node>| {
        node.is_none_or(|node| node.value == TreeValue::Variant("None".to_owned(), None))
    };
    if a == b || is_unset(a) && is_unset(b) {
        return;
    }
    let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
    match (a.map(|a| &a.value), b.map(|b| &b.value)) {
        (Some(TreeValue::Map(x)), Some(TreeValue::Map(y))) => {
            for entry in x {
                let other = y.iter().find(|other| other.key == entry.key);
                walk(&below(&entry.key), Some(&entry.value), other.map(|other| &other.value), changes);
            }
            for entry in y.iter().filter(|entry| x.iter().all(|other| other.key != entry.key)) {
                walk(&below(&entry.key), None, Some(&entry.value), changes);
            }
        }
        // Paths step through the names of choices.
        (Some(TreeValue::Variant(x, Some(a))), Some(TreeValue::Variant(y, Some(b))))
            if x == y && has_fields(a, b) =>
        {
            walk(path, Some(a), Some(b), changes);
        }
        (Some(TreeValue::List(x)), Some(TreeValue::List(y))) if x.iter().chain(y).all(is_group) => {
            // An inserted entry does not change those behind it.
            let same = x.iter().rev().zip(y.iter().rev()).take_while(|(x, y)| x == y).count();
            let [x, y] = [x, y].map(|list| &list[..list.len() - same]);
            for n in 0..x.len().max(y.len()) {
                walk(&below(&n.to_string()), x.get(n), y.get(n), changes);
            }
        }
        (Some(TreeValue::List(x)), Some(TreeValue::List(y))) if x.len() == y.len() && x.len() > LISTED => {
            let pairs = || x.iter().zip(y).filter(|(x, y)| x != y);
            let first = pairs().next();
            let a = format!(
                "{} of {} entries differ, the first: {}",
                pairs().count(),
                x.len(),
                shown_value(first.map(|pair| pair.0))
            );
            changes.push(Changed { path: path.to_owned(), a, b: shown_value(first.map(|pair| pair.1)) });
        }
        _ => changes.push(Changed { path: path.to_owned(), a: shown_value(a), b: shown_value(b) }),
    }
}

fn has_fields(a: &Node, b: &Node) -> bool {
    match (&a.value, &b.value) {
        (TreeValue::Map(_), TreeValue::Map(_)) => true,
        (TreeValue::Variant(x, Some(a)), TreeValue::Variant(y, Some(b))) => x == y && has_fields(a, b),
        _ => false,
    }
}

/// An item of a list that has fields of its own.
fn is_group(node: &Node) -> bool {
    match &node.value {
        TreeValue::Map(_) => true,
        TreeValue::Variant(_, Some(inner)) => matches!(inner.value, TreeValue::Map(_)),
        _ => false,
    }
}

/// A value as it is written after `--set KEY=`.
fn shown_value(value: Option<&Node>) -> String {
    let text = match value.map(|node| (&node.value, node)) {
        None => return ABSENT.to_owned(),
        Some((TreeValue::Text(text), _)) => text.clone(),
        Some((TreeValue::List(list), _)) if list.len() > LISTED => format!("{} entries", list.len()),
        Some((_, node)) => node.to_ron(),
    };
    if text.chars().count() <= VALUE_MAX {
        return text;
    }
    text.chars().take(VALUE_MAX - 1).chain(['…']).collect()
}

/// Tables of the same name whose contents differ.
fn tables(a: &Model, b: &Model, changes: &mut Vec<Changed>) {
    let mut differ = |path: String, name: &str, [x, y]: [String; 2]| {
        let said = |what: String| format!("`{}` with {what}", shorten(name));
        changes.push(Changed { path, a: said(x), b: said(y) });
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

/// The first cost in which two profiles differ, as their files write it.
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
