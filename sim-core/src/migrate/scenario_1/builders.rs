//! `chain.relays`, `chain.bids` and `consensus.payload.builders`, which are now `chain.builders`.

use super::key::{OldKey, Rewritten};
use sim_model::keys::tree::{Node, TreeValue};

const BUILDERS: &str = "chain.builders";

const RELAYS: &str = "chain.relays";
const BIDS: &str = "chain.bids";
const PAYLOADS: &str = "consensus.payload.builders";

const MOVED: [(&str, &str); 6] = [
    (RELAYS, BUILDERS),
    ("chain.relays.count", "chain.builders.relays"),
    ("chain.relays.builders", "chain.builders.count"),
    (BIDS, BUILDERS),
    ("chain.bids.builders", "chain.builders.count"),
    (PAYLOADS, "chain.builders.count"),
];

const OF_BIDS: &str =
    "builders are now the fastest nodes with the least stake, and four unless `count` is given";
const OF_PAYLOADS: &str = "builders are now the fastest nodes with the least stake, or in data centres if no node has 500 Mbit/s; \
                           they are drawn instead of taking turns, and use relays without ePBS";

pub(super) fn rewrite(old: &OldKey<'_>) -> Option<Rewritten> {
    let is_within =
        |key: &&str| old.path.strip_prefix(*key).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    let key = [RELAYS, BIDS, PAYLOADS].into_iter().find(is_within)?;
    let written = [RELAYS, BIDS, PAYLOADS].into_iter().find(|key| old.scenario.find(key).is_some_and(is_on));
    let inherited = key_of_preset(old.scenario);
    let (is_whole, in_effect) = (old.path == key, written.or(inherited));
    if is_whole && !is_on(old.value) {
        // Turning off one kind of builder left the others as they were.
        let is_other = in_effect.is_some_and(|other| other != key);
        return Some(if is_other { Rewritten::default() } else { Rewritten::to(BUILDERS, none(old)) });
    }
    // The values that the old key stood for, or that it did not take over from another kind.
    let is_new = in_effect != Some(key) || is_whole && inherited != Some(key);
    let replaced = in_effect.filter(|other| *other != key).or(inherited);
    let implied: &[(&str, Option<&str>)] = match (key, replaced) {
        _ if !is_new => &[],
        (BIDS, _) => &[("relays", Some("0")), ("share", Some("1")), ("private", Some("0"))],
        (PAYLOADS, _) => &[("share", Some("1")), ("private", Some("0"))],
        (_, Some(BIDS | PAYLOADS)) if is_whole => {
            &[("relays", None), ("count", None), ("share", None), ("private", None)]
        }
        (_, Some(BIDS)) => &[("relays", None)],
        _ => &[],
    };
    let moved = old.moved(&MOVED)?.values;
    let is_given = |field: &str| {
        let path = format!("{BUILDERS}.{field}");
        moved.iter().any(|(at, value)| *at == path || at == BUILDERS && value.get(field).is_some())
    };
    let implied = implied.iter().filter(|(field, _)| !is_given(field)).map(|(field, number)| {
        let value = number.map_or(TreeValue::Null, |number| TreeValue::Number(number.to_owned()));
        (format!("{BUILDERS}.{field}"), old.node(value))
    });
    let effect = match key {
        BIDS => Some(OF_BIDS),
        PAYLOADS => Some(OF_PAYLOADS),
        _ => None,
    };
    Some(Rewritten { values: moved.iter().cloned().chain(implied).collect(), effect })
}

/// `None` in place of a value that turned builders off. A `()` stays, and is refused as it was.
fn none(old: &OldKey<'_>) -> Node {
    if old.is(PAYLOADS) { old.node(TreeValue::Null) } else { old.value.clone() }
}

fn is_on(value: &Node) -> bool {
    value.value != TreeValue::Null && value.value != TreeValue::Number("0".to_owned())
}

/// The key by which a scenario's preset had builders.
fn key_of_preset(scenario: &Node) -> Option<&'static str> {
    match scenario.get("base")?.as_text()? {
        "mainnet" | "mainnet-glamsterdam" | "rollups-2026" => Some(RELAYS),
        "bsc" => Some(BIDS),
        "glamsterdam" | "ideal-glamsterdam" => Some(PAYLOADS),
        _ => None,
    }
}
