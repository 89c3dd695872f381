//! The keys of a fleet that are now those of its `economy`.
//!
//! Some of them depend on each other: `travellers` and `choice` share the list `classes`, and two keys gave the worth of a pool. A change
//! to one of these becomes the difference between the economies before and after it.

use super::super::key::{OldKey, Rewritten};
use super::{choice, group, is_set, put, take};
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::merge;

/// The keys that keep their values.
const MOVED: [&str; 4] = ["pools", "pool_fee", "arbitrageur_regions", "bridges"];
const CHANGED: [&str; 4] = ["market", "costs", "travellers", "choice"];

/// The fields of travellers that are not those of a class, with their names in the policy `Travel`.
const TRAVEL: [(&str, &str); 8] = [
    ("policy", "strategy"),
    ("target", "target"),
    ("value", "size"),
    ("value_p90", "size_p90"),
    ("deadline", "deadline"),
    ("slippage", "slippage"),
    ("until", "until"),
    ("accounts", "accounts"),
];

/// A fleet with its `economy`, if it has one of the old keys.
pub(super) fn whole(fleet: &Node) -> Option<Node> {
    let (name, fields) = merge::choice(fleet, "")?;
    let mut fields = fields?.clone();
    let (economy, count) = (economy(&fields), fields.entries().len());
    MOVED.iter().chain(&CHANGED).for_each(|key| _ = merge::take(&mut fields, key));
    if fields.entries().len() == count {
        return None;
    }
    if !economy.entries().is_empty() {
        put(&mut fields, "economy", economy);
    }
    Some(Node { span: fleet.span, ..choice(name, fields) })
}

/// The inverse of [`whole`] for the keys that depend on each other, if the fleet has an `economy`.
pub(super) fn with_old_keys(fleet: &Node) -> Option<Node> {
    let (name, fields) = merge::choice(fleet, "")?;
    let mut fields = fields?.clone();
    let mut economy = take(&mut fields, "economy")?;
    let mut add =
        |path: &str, value: Option<Node>| value.into_iter().for_each(|value| put(&mut fields, path, value));
    let market = take(&mut economy, "market");
    let pays_gas = market.as_ref().is_some_and(|market| !market.get("cost_ppb").is_some_and(is_set));
    add("market", market);
    add(if pays_gas { "market.worth_eth" } else { "costs.worth_eth" }, take(&mut economy, "worth_eth"));
    add("costs.waiting", economy.find("waiting.median").cloned());
    let mut travellers = Vec::new();
    for class in economy.get("classes").map_or(&[][..], items) {
        let mut old = group(class);
        let Some(policy) = take(&mut old, "policy") else { continue };
        if merge::choice(&policy, "policy").is_some_and(|(name, _)| name == "Choice") {
            policy.get("scale").into_iter().for_each(|scale| put(&mut old, "scale", scale.clone()));
            add("choice", Some(old));
            continue;
        }
        put(&mut old, "policy", Node::new(TreeValue::Variant("Bridge".to_owned(), None), policy.span));
        for (field, name) in TRAVEL {
            let value = policy.get(name).filter(|value| is_set(value));
            value.into_iter().for_each(|value| put(&mut old, field, value.clone()));
        }
        travellers.push(old);
    }
    add("travellers", (!travellers.is_empty()).then(|| Node::new(TreeValue::List(travellers), economy.span)));
    Some(Node { span: fleet.span, ..choice(name, fields) })
}

/// What takes the place of a change to `keys` in the fleet with this position or name.
pub(super) fn changed(old: &OldKey<'_>, item: &str, keys: &[&str]) -> Option<Rewritten> {
    let path = |within: &str| format!("rollups.{item}.economy.{within}");
    let moved = |within: &str| Some(Rewritten::to(path(within), old.value.clone()));
    let first = keys.first()?;
    if MOVED.contains(first) {
        return moved(&keys.join("."));
    }
    if !CHANGED.contains(first) {
        return None;
    }
    let mut fields = written_fields(old, item).unwrap_or_else(|| old.node(TreeValue::Map(Vec::new())));
    match keys {
        // One more kind of travellers would take the place of the users who choose.
        ["travellers", class] if fields.get("choice").is_none() => {
            return Some(Rewritten::to(path(&format!("classes.{class}")), travellers(old.value)));
        }
        ["travellers", class, "policy"] if !is_set(old.value) => {
            return Some(Rewritten::to(path(&format!("classes.{class}.policy.strategy")), local(old.value)));
        }
        ["travellers", class, field, rest @ ..] => {
            let field = in_policy(field).map_or_else(|| (*field).to_owned(), |name| format!("policy.{name}"));
            return moved(&[&["classes", *class, field.as_str()][..], rest].concat().join("."));
        }
        // The path of an axis needs a key that exists, and reading refuses the value there.
        ["costs"] if !matches!(old.value.value, TreeValue::Map(_) | TreeValue::Null) => {
            return moved("waiting");
        }
        _ => {}
    }
    let (before, choosers) = (economy(&fields), fields.get("travellers").map_or(0, |list| items(list).len()));
    apply(&mut fields, &keys.join("."), old.value);
    let (after, mut rewritten) = (economy(&fields), Rewritten::default());
    if *first == "travellers" {
        let classes = after.get("classes").cloned().unwrap_or_else(|| old.node(TreeValue::List(Vec::new())));
        return Some(Rewritten::to(path("classes"), classes));
    }
    differences(old, &format!("rollups.{item}.economy"), Some(&before), &after, &mut rewritten.values);
    // The axis of a sweep needs its key even where it has the scenario's value.
    match keys {
        _ if !rewritten.values.is_empty() => Some(rewritten),
        ["market"] if !is_set(old.value) => moved("market"),
        _ if !is_set(old.value) => Some(rewritten),
        ["market" | "costs", "worth_eth"] => moved("worth_eth"),
        ["costs", "waiting"] => moved("waiting.median"),
        ["choice", "scale"] => moved(&format!("classes.{choosers}.policy.scale")),
        ["choice", "share"] => moved(&format!("classes.{choosers}.share")),
        ["market", _, ..] => moved(&keys.join(".")),
        _ => Some(rewritten),
    }
}

/// The fields that the scenario gives the fleet with this position or name.
fn written_fields(old: &OldKey<'_>, item: &str) -> Option<Node> {
    let fleets = old.scenario.get("rollups")?;
    let is_named = |fleet: &&Node| fleet.get("name").and_then(Node::as_text) == Some(item);
    let fleet = fleets.get(item).or_else(|| items(fleets).iter().find(is_named))?;
    merge::choice(fleet, "")?.1.cloned()
}

/// Changes the fields of a fleet as version 1 did, in which each of a market's `cost_ppb` and `worth_eth` removed the other.
fn apply(fields: &mut Node, path: &str, value: &Node) {
    let sets = |key: &str| {
        let is_field = path == "market" && value.get(key).is_some_and(is_set);
        is_field || path == format!("market.{key}") && is_set(value)
    };
    for [key, other] in [["cost_ppb", "worth_eth"], ["worth_eth", "cost_ppb"]] {
        if sets(key) && fields.find(&format!("market.{other}")).is_some() {
            put(fields, &format!("market.{other}"), Node::new(TreeValue::Null, value.span));
        }
    }
    put(fields, path, value.clone());
}

/// Adds the changes that turn `before` into `after`.
fn differences(
    old: &OldKey<'_>,
    path: &str,
    before: Option<&Node>,
    after: &Node,
    changes: &mut Vec<(String, Node)>,
) {
    if before.is_some_and(|before| before.to_ron() == after.to_ron()) {
        return;
    }
    match (before.map(|before| &before.value), &after.value) {
        (None | Some(TreeValue::Map(_)), TreeValue::Map(fields))
            if !fields.is_empty() || before.is_some() =>
        {
            for field in fields {
                let former = before.and_then(|before| before.get(&field.key));
                differences(old, &format!("{path}.{}", field.key), former, &field.value, changes);
            }
            for field in
                before.map_or(&[][..], Node::entries).iter().filter(|field| after.get(&field.key).is_none())
            {
                changes.push((format!("{path}.{}", field.key), old.node(TreeValue::Null)));
            }
        }
        (Some(TreeValue::List(before)), TreeValue::List(after)) if before.len() == after.len() => {
            for (index, (before, after)) in before.iter().zip(after).enumerate() {
                differences(old, &format!("{path}.{index}"), Some(before), after, changes);
            }
        }
        (Some(TreeValue::Variant(former, Some(before))), TreeValue::Variant(name, Some(after)))
            if former == name =>
        {
            differences(old, path, Some(before), after, changes);
        }
        _ => changes.push((path.to_owned(), after.clone())),
    }
}

/// The `economy` of a fleet with these fields.
fn economy(fields: &Node) -> Node {
    let (mut fields, mut economy) = (fields.clone(), Node::new(TreeValue::Map(Vec::new()), fields.span));
    let mut add =
        |path: &str, value: Option<Node>| value.into_iter().for_each(|value| put(&mut economy, path, value));
    let (mut costs, mut market) = (take(&mut fields, "costs"), take(&mut fields, "market"));
    let [worth, waiting] =
        ["worth_eth", "waiting"].map(|key| costs.as_mut().and_then(|costs| take(costs, key)));
    let traded_worth = market.as_mut().and_then(|market| take(market, "worth_eth"));
    if let Some(market) = &mut market {
        let (span, has) = (market.span, |key: &str| market.get(key).is_some_and(is_set));
        let number = |digits: &str| Node::new(TreeValue::Number(digits.to_owned()), span);
        // Only the market's own `worth_eth` made arbitrageurs pay for gas, and a market without fields would be none.
        if worth.is_some() && traded_worth.is_none() && !has("cost_ppb") && !has("searchers") {
            put(market, "cost_ppb", number("10"));
        } else if market.value == TreeValue::Map(Vec::new()) {
            put(market, "arbitrageurs", number("1"));
        }
    }
    add("worth_eth", traded_worth.or(worth));
    add("waiting.median", waiting);
    add("market", market);
    MOVED.into_iter().for_each(|key| add(key, take(&mut fields, key)));
    // Reading refuses whatever else `costs` has.
    add("costs", costs.filter(|costs| costs.value != TreeValue::Map(Vec::new())));
    let (list, chosen) = (take(&mut fields, "travellers"), take(&mut fields, "choice"));
    let classes = match &list {
        Some(Node { value: TreeValue::List(_), .. }) | None => {
            let all = list.iter().flat_map(items).map(travellers).chain(chosen.as_ref().map(choosers));
            let all = TreeValue::List(all.collect());
            list.or(chosen).map(|written| Node::new(all, written.span))
        }
        Some(_) => list,
    };
    add("classes", classes);
    economy
}

fn items(list: &Node) -> &[Node] {
    if let TreeValue::List(items) = &list.value { items } else { &[] }
}

fn in_policy(field: &str) -> Option<&'static str> {
    TRAVEL.iter().find(|(old, _)| *old == field).map(|(_, new)| *new)
}

/// The strategy that was the default.
fn local(place: &Node) -> Node {
    Node::new(TreeValue::Variant("Local".to_owned(), None), place.span)
}

/// The class of one kind of travellers.
fn travellers(old: &Node) -> Node {
    let (mut class, mut travel) = (group(old), Node::new(TreeValue::Map(Vec::new()), old.span));
    for (field, name) in TRAVEL {
        let value = take(&mut class, field).or_else(|| (field == "policy").then(|| local(old)));
        value.into_iter().for_each(|value| put(&mut travel, name, value));
    }
    put(&mut class, "policy", choice("Travel", travel));
    class
}

/// The class of the users who choose.
fn choosers(old: &Node) -> Node {
    let (mut class, mut policy) = (Node::new(TreeValue::Map(Vec::new()), old.span), old.clone());
    take(&mut policy, "share").into_iter().for_each(|share| put(&mut class, "share", share));
    put(&mut class, "policy", choice("Choice", policy));
    class
}
