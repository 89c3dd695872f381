//! The defaults and ranges that the reference states are those that scenarios get.
//!
//! Only values are checked, not words such as "a third of the slot". A key can have another default or a narrower range beside other
//! keys, so one case that confirms a statement is enough.

use super::schema::{Key, Type};
use super::trace::Trace;
use super::{denial, keys_of, load, values};
use crate::case::NODE_COUNTS;
use sim_core::explain::NumberKind;
use sim_core::{Resources, Scenario, ScenarioError};
use sim_scenario::reader;
use std::collections::BTreeMap;

/// Setting one of these turns on compact blocks, so `None` is not their default.
const TURN_ON: [&str; 3] = [".Announce.sketch", ".Announce.lacking", ".Announce.missing"];

/// The maximum number of cases in which a statement is tried.
const TRIES_MAX: u32 = 40;

type Load<'a> = &'a dyn Fn(&str) -> Result<Scenario, ScenarioError>;

/// Whether a case confirms a statement. It is `None` if the case cannot tell, as when the key has no effect in it.
type Verdict = Option<Result<(), String>>;

type Check = fn(&Key, &str, Load<'_>) -> Verdict;

/// The words after a label, up to the end of their clause.
fn clause(meaning: &str, label: &str) -> Option<String> {
    let rest = meaning.replace('\n', " ").split_once(label)?.1.to_owned() + " ";
    let end = [". ", "; ", ", "].iter().filter_map(|end| rest.find(end)).min()?;
    Some(rest[..end].to_owned())
}

fn number(kind: NumberKind, text: &str) -> Option<u64> {
    let text = text.split(" (").next()?.replace([',', '"'], "");
    match kind {
        _ if text == "0" => Some(0),
        NumberKind::Whole => text.parse().ok(),
        NumberKind::Quantity(dimension) => dimension.parse(&text).ok(),
    }
}

/// The stated value gives the results of `None`, and another one does not.
fn is_default(key: &Key, stated: &str, with: Load<'_>) -> Verdict {
    let value = match &key.takes {
        Type::Number(kind) => values::written(*kind, number(*kind, stated)?),
        Type::Flag => stated.parse::<bool>().ok()?.to_string(),
        Type::Choice(all) => all.iter().find(|choice| *choice == stated.trim_matches('`'))?.clone(),
        Type::Name(_) => reader::read(stated, 0).ok().filter(|_| stated.starts_with('"'))?.to_ron(),
    };
    let (without, explicit) = (with("None").ok()?, with(&value).ok()?);
    let accepts = |value: &str| with(value).map(drop);
    let other = values::nearby(key, &accepts).or_else(|| values::extremes(key, &accepts).pop())?;
    let other = with(&other).ok()?;
    if explicit.base == without.base {
        return (other.base != explicit.base).then_some(Ok(()));
    }
    // Some models record that a key was left out, so only their runs can tell. These take minutes.
    if !crate::is_thorough() || TURN_ON.iter().any(|end| key.name.ends_with(end)) {
        return None;
    }
    let resources = Resources::default();
    let [mut without, mut explicit, mut other] =
        [without, explicit, other].map(|scenario| Trace::new(scenario.base, &resources));
    if explicit.differs(&mut without) {
        return Some(Err(format!("{value} gives other results than None")));
    }
    explicit.differs(&mut other).then_some(Ok(()))
}

/// The values beyond its ends are refused, and the ends are not refused for being out of range.
fn is_range(key: &Key, stated: &str, with: Load<'_>) -> Verdict {
    let (Type::Number(kind), (low, high)) = (&key.takes, stated.split_once(" to ")?) else { return None };
    let low = if high.ends_with('%') && !low.ends_with('%') { format!("{low} %") } else { low.to_owned() };
    let (low, high) = (number(*kind, &low)?, number(*kind, high)?);
    let with = |value: u64| with(&values::written(*kind, value));
    for value in low.checked_sub(1).into_iter().chain(high.checked_add(1)) {
        if let Ok(scenario) = with(value) {
            return denial(&scenario, key)
                .is_none()
                .then(|| Err(format!("{} is accepted", kind.format(value))));
        }
    }
    let is_of_range = |error: &ScenarioError| {
        let allowed =
            error.details().problem.split_once("; allowed: ").filter(|_| error.details().path == key.path);
        // The few nodes of a case bound the counts of roles and neighbours.
        let is_of_nodes =
            |most: u32| *kind == NumberKind::Whole && NODE_COUNTS.iter().any(|nodes| most <= *nodes);
        allowed.is_some_and(|(_, range)| {
            !range.rsplit(' ').next().and_then(|most| most.parse().ok()).is_some_and(is_of_nodes)
        })
    };
    match [low, high].map(with) {
        [Err(error), _] | [_, Err(error)] if is_of_range(&error) => {
            Some(Err(error.details().problem.clone()))
        }
        [Err(_), Err(_)] => None,
        _ => Some(Ok(())),
    }
}

#[test]
fn the_stated_defaults_and_ranges_are_those_of_the_code() {
    let folder = crate::folder();
    let checks: [(&str, Check); 2] = [("Default: ", is_default), ("Allowed: ", is_range)];
    // By description, because groups such as `gossip` occur under many paths.
    let mut verdicts: BTreeMap<(&str, &str), Result<(), String>> = BTreeMap::new();
    let mut tries: BTreeMap<(&str, &str), u32> = BTreeMap::new();
    for case in crate::COVERING.iter() {
        let text = case.text();
        for key in keys_of(case, folder.path()).iter().filter(|key| !key.path.starts_with("chains.")) {
            let with =
                |value: &str| load(&text, folder.path(), &[&key.setup[..], &[key.set_to(value)]].concat());
            for (label, check) in checks {
                let (name, Some(stated)) = ((label, key.meaning), clause(key.meaning, label)) else {
                    continue;
                };
                let tried = tries.entry(name).or_default();
                if *tried >= TRIES_MAX || verdicts.get(&name) == Some(&Ok(())) {
                    continue;
                }
                *tried += 1;
                let problem =
                    |problem| format!("`{}` ({label}{stated}) in case {}: {problem}", key.name, case.number);
                verdicts.extend(check(key, &stated, &with).map(|verdict| (name, verdict.map_err(problem))));
            }
        }
    }
    let wrong: Vec<&str> =
        verdicts.values().filter_map(|verdict| Some(verdict.as_ref().err()?.as_str())).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    for (label, _) in checks {
        let confirmed = verdicts.keys().filter(|(key_label, _)| *key_label == label).count();
        println!(
            "{label}{confirmed} of {} confirmed",
            tries.keys().filter(|(key_label, _)| *key_label == label).count()
        );
        assert!(confirmed >= 100, "only {confirmed} statements were understood");
    }
}
