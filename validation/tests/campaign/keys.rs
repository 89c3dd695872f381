//! Changing a key changes the results, draws a warning or is refused; and a key that is reported to have no effect has none.
//!
//! Each case examines the few keys that earlier cases have examined least. With `LIGHTCONE_KEYS=rollups.Fleet.batch`, it examines all
//! keys whose names begin like that.

mod schema;
mod stated;
mod stresses;
mod trace;
mod values;

use super::case::{Case, is_within, split_mix};
use schema::{Key, Type};
use sim_core::{Changes, Library, Resources, Scenario, ScenarioError};
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::tree::Sources;
use sim_scenario::{Template, Warning, WarningKind, reader, written};
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use trace::Trace;

/// How many of the keys that it sets a case examines, and how many of the others.
const KEYS_PER_CASE: [(bool, usize); 2] = [(true, 1), (false, 2)];

/// This many cases examine every key.
const ROUND: u64 = 1_000;

/// Keys that specify how runs are made or shown, and so must not change one.
const OUTSIDE_THE_RUN: [&str; 3] = ["answer", "metrics", "run.replications"];

/// The last field of a key that only turns a warning off.
const SILENCES: &str = ".may_revert";

/// Keys that specify when the solver gives up. Small economies converge at once, so `tests/it/economy.rs` has one that does not.
const OF_THE_SOLVER: [&str; 2] = ["economy.equilibrium.iterations", "economy.equilibrium.tolerance"];

/// The beginning of the names of the keys to examine in full, if it is given.
fn wanted() -> Option<String> {
    std::env::var("LIGHTCONE_KEYS").ok()
}

struct Bench<'a> {
    text: String,
    slot_ms: u64,
    folder: &'a Path,
    resources: &'a Resources,
}

fn load(text: &str, folder: &Path, set: &[String]) -> Result<Scenario, ScenarioError> {
    let (path, changes) = (folder.join("case.ron"), Changes { set: set.to_vec(), ..Changes::default() });
    Scenario::parse(text, &path, &Library::of(&path), &changes)
}

/// The warnings at a key or around it. The keys of an intervention count as one.
fn warnings_at<'s>(scenario: &'s Scenario, key: &'s Key) -> impl Iterator<Item = &'s Warning> {
    scenario.warnings.iter().filter(|warning| match warning.path.rsplit_once('.') {
        Some((outer, _)) if outer.starts_with("interventions.") => is_within(&key.path, outer),
        _ => is_within(&key.path, &warning.path),
    })
}

fn denial<'s>(scenario: &'s Scenario, key: &'s Key) -> Option<&'s Warning> {
    warnings_at(scenario, key).find(|warning| warning.kind == WarningKind::NoEffect)
}

/// Whether a warning is about this very key, or says that a group around it does not matter.
fn is_named(scenario: &Scenario, key: &Key) -> bool {
    warnings_at(scenario, key).any(|warning| {
        warning.path == key.path
            || key.path.starts_with("interventions.")
            || [WarningKind::NoEffect, WarningKind::Unreachable].contains(&warning.kind)
    })
}

/// A changed economy continues from the equilibrium of its base, and that further step moves it within the solver's tolerance whatever
/// the change is. Only two economies that are solved from the same start can be exactly equal.
fn solved_like(mut scenario: Scenario, base: &Scenario) -> Scenario {
    scenario.base.origin.clone_from(&base.base.origin);
    scenario
}

impl<'a> Bench<'a> {
    /// Whether the preset sets a key that has an effect there, and nothing says that it has lost it. Another `value` for it is denied.
    fn is_silenced(&self, key: &Key, value: &str) -> bool {
        let scenario = self.load(&[], &[]).expect("a scenario");
        let preset = format!(r#"(version: 2, base: "{}")"#, scenario.preset);
        let template =
            sim_core::parse_template(&preset, Path::new("a.ron"), &Library::default(), Sources::default());
        // A group that the scenario writes replaces the preset's.
        let inherited = self.template();
        let is_inherited = [&template.expect("a preset"), &inherited]
            .iter()
            .all(|scenario| matches!(scenario.value(&key.path, &[]), Ok(Some(_))));
        let names = |warning: &Warning| {
            let mut groups =
                std::iter::successors(Some(key.path.as_str()), |path| Some(path.rsplit_once('.')?.0));
            groups.any(|group| warning.path == group || warning.message.contains(&format!("`{group}`")))
        };
        !key.is_set
            && is_inherited
            && load(&preset, self.folder, &[key.set_to(value)])
                .is_ok_and(|there| denial(&there, key).is_none())
            && !scenario.warnings.iter().chain(&inherited.dormant_keys().expect("a scenario")).any(names)
    }

    fn template(&self) -> Template {
        let path = self.folder.join("case.ron");
        sim_core::parse_template(&self.text, &path, &Library::of(&path), Sources::default())
            .expect("a scenario")
    }

    fn load(&self, set: &[String], more: &[String]) -> Result<Scenario, ScenarioError> {
        load(&self.text, self.folder, &[set, more].concat())
    }

    fn trace(&self, scenario: Scenario) -> Trace<'a> {
        Trace::new(scenario.base, self.resources)
    }

    /// The key without the changes that write out a choice which the preset has written already. They would override its defaults.
    fn as_inherited(&self, key: &Key) -> Key {
        let template = LazyCell::new(|| self.template());
        let is_written = |change: &String| {
            let node = change.split('=').next().and_then(|path| template.value(path, &[]).ok()?);
            node.is_some_and(|node| matches!(node.value, TreeValue::Variant(_, Some(_))))
        };
        let mut key = key.clone();
        key.setup.retain(|change| !is_written(change));
        key
    }

    /// `baseline` is the run of the unchanged scenario.
    fn examine(&self, key: &Key, baseline: &mut Trace<'a>) -> Result<(), String> {
        let key = &self.as_inherited(key);
        let base = self.load(&key.setup, &[]).map_err(|error| format!("{:?}: {error}", key.setup))?;
        // Further chains inherit what is written for the first, but not its defaults.
        let mut alone = base.base.clone();
        if key.path.starts_with("chain.") {
            alone.chains.splice(1.., baseline.model().chains[1..].iter().cloned());
        }
        if alone != *baseline.model() {
            return Err(format!("writing out {:?} changes the plan", key.setup));
        }
        let mut inherited = (base.base != alone).then(|| self.trace(base.clone()));
        let baseline = inherited.as_mut().unwrap_or(baseline);
        let changed = |value: &str| self.load(&key.setup, &[key.set_to(value)]);
        let accepts = |value: &str| changed(value).map(drop);
        let extremes = LazyCell::new(|| values::extremes(key, &accepts));
        let later = std::iter::once_with(|| extremes.clone()).flatten();
        // If the scenario's own value has an effect, values without one can only be compared with each other.
        let is_own_idle = !key.is_set || denial(&base, key).is_some();
        let (mut first_idle, mut tried) = (None, BTreeSet::new());
        let mut is_default = !key.is_set;
        let mut is_warned = is_named(&base, key);
        for value in values::nearby(key, &accepts).into_iter().chain(later) {
            if key.text.as_ref() == Some(&value) {
                continue;
            }
            let mut scenario = changed(&value).expect("it was accepted");
            is_warned |= is_named(&scenario, key);
            let denial = denial(&scenario, key).cloned();
            let is_other_plan = scenario.base != base.base;
            // A name may stand for what the scenario has already.
            if !is_other_plan && matches!(key.takes, Type::Name(_)) {
                continue;
            }
            if denial.is_some() {
                scenario = solved_like(scenario, &base);
            }
            let mut other = self.trace(scenario);
            if let Some(Warning { path, message, .. }) = denial {
                if self.is_silenced(key, &value) {
                    return Err(format!("no warning says that the preset's `{}` now {message}", key.path));
                }
                // Setting a key turns on the group around it, and `None` does only that.
                let bare = (!key.is_set && path == key.path).then(|| changed("None"));
                let mut bare =
                    bare.and_then(Result::ok).map(|scenario| self.trace(solved_like(scenario, &base)));
                let reference =
                    bare.as_mut().or(if is_own_idle { Some(&mut *baseline) } else { first_idle.as_mut() });
                let is_admitted = |metric: &str| message.contains(&format!("behind `{metric}` changes"));
                if reference.is_some_and(|reference| reference.differs_beyond(&mut other, is_admitted))
                    && !other.is_refused()
                {
                    return Err(format!(
                        "`{}` changes the results despite \"{message}\"",
                        key.set_to(&value)
                    ));
                }
                first_idle.get_or_insert(other);
            } else if baseline.differs(&mut other) {
                let unseen = baseline.metrics_beyond_digest(&other);
                return match unseen.is_empty() {
                    true => Ok(()),
                    false => Err(format!("`{}` changes {unseen:?}, but not the digest", key.set_to(&value))),
                };
            }
            is_default &= !is_other_plan;
            tried.insert(value);
        }
        // Every other value is refused.
        if tried.len() <= usize::from(is_default) {
            return Ok(());
        }
        if is_warned
            || OF_THE_SOLVER.contains(&key.path.as_str())
            || stresses::any(key, self.slot_ms, |stress| self.matters_under(stress, key, &extremes))
        {
            return Ok(());
        }
        Err(format!("`{}` changes nothing and draws no warning, with any of {tried:?}", key.set_to("..")))
    }

    /// Changes that the scenario refuses are left out.
    fn matters_under(&self, stress: Vec<String>, key: &Key, values: &[String]) -> bool {
        let mut set = key.setup.clone();
        // Some changes are valid only together.
        if self.load(&set, &stress).is_ok() {
            set.extend(stress);
        } else {
            for change in stress {
                if self.load(&set, std::slice::from_ref(&change)).is_ok() {
                    set.push(change);
                }
            }
        }
        let mut baseline = self.trace(self.load(&set, &[]).expect("each change was accepted"));
        // A stress can change the default of the key, so its former value is tried too.
        let former = key
            .value
            .as_ref()
            .filter(|_| !key.is_set && matches!(key.takes, Type::Choice(_)))
            .map(Node::to_ron);
        let mut others =
            values.iter().chain(&former).filter_map(|value| self.load(&set, &[key.set_to(value)]).ok());
        others.any(|other| baseline.differs(&mut self.trace(other)))
    }
}

/// A key without an effect takes dozens of runs to detect, so by default only small cases are examined.
fn is_examined(case: &Case) -> bool {
    super::is_thorough()
        || case.features.len() <= 5 && case.nodes < 10 && !case.has_any(&["on rollups-2026", "equilibrium"])
}

fn keys_of(case: &Case, folder: &Path) -> Vec<Key> {
    let text = reader::read(&case.text(), 0).expect("a scenario");
    schema::keys(&text, &written::written(&case.model(folder).expect("a scenario")))
}

/// The keys that each case examines, and the names of all keys of these cases. The count of examinations restarts every
/// [`ROUND`], so that a case examines the same keys whichever others run.
fn sample(folder: &Path) -> (BTreeMap<u64, Vec<Key>>, BTreeSet<String>) {
    let (numbers, wanted) = (super::numbers(), wanted());
    let (mut sampled, mut first_with) = (BTreeMap::new(), BTreeMap::new());
    let mut examined: BTreeMap<(String, bool), u64> = BTreeMap::new();
    let first = if wanted.is_some() { numbers.start } else { numbers.start - numbers.start % ROUND };
    for number in first..numbers.end {
        if number.is_multiple_of(ROUND) {
            examined.clear();
        }
        let case = super::numbered(number, folder);
        if !is_examined(&case) {
            continue;
        }
        let mut keys = keys_of(&case, folder);
        keys.retain(|key| !OUTSIDE_THE_RUN.iter().any(|outer| is_within(&key.path, outer)));
        keys.retain(|key| !key.path.ends_with(SILENCES));
        // The model has the preset's host classes after the case's single one, but the scenario has no path to them.
        let is_inherited =
            |path: &str| path.starts_with("host.classes.") && !is_within(path, "host.classes.0");
        keys.retain(|key| !(case.has("hosts") && is_inherited(&key.path)));
        keys.retain(|key| wanted.as_ref().is_none_or(|wanted| key.name.starts_with(wanted)));
        for key in keys.iter().filter(|_| numbers.contains(&number)) {
            first_with.entry(key.name.clone()).or_insert_with(|| (number, key.clone()));
        }
        let mut keys: Vec<(u64, Key)> = (0..).map(split_mix(number)).zip(keys).collect();
        keys.sort_by_cached_key(|(random, key)| {
            (examined.get(&(key.name.clone(), key.is_set)).copied(), *random)
        });
        let least = |(is_set, count): (bool, usize)| {
            let all = keys.iter().map(|(_, key)| key).filter(move |key| key.is_set == is_set);
            all.take(if wanted.is_some() { usize::MAX } else { count }).cloned()
        };
        let keys: Vec<Key> = KEYS_PER_CASE.into_iter().flat_map(least).collect();
        keys.iter().for_each(|key| *examined.entry((key.name.clone(), key.is_set)).or_default() += 1);
        sampled.insert(number, keys);
    }
    // Rare keys can occur together in so few cases that one of them is never drawn.
    let drawn: BTreeSet<String> =
        sampled.range(numbers.clone()).flat_map(|(_, keys)| keys).map(|key| key.name.clone()).collect();
    let is_long = numbers.count() as u64 >= ROUND;
    for (number, key) in first_with.values().filter(|(_, key)| is_long && !drawn.contains(&key.name)) {
        sampled.entry(*number).or_default().push(key.clone());
    }
    (sampled, first_with.into_keys().collect())
}

#[test]
fn a_key_changes_the_results_or_draws_a_warning_that_is_true() {
    let folder = super::folder();
    let (sampled, names) = sample(folder.path());
    let examined = super::check_all(
        super::numbers().map(|number| super::numbered(number, folder.path())).filter(is_examined),
        |case, resources| {
            let (bench, keys) = (
                Bench { text: case.text(), slot_ms: case.slot_ms(), folder: folder.path(), resources },
                &sampled[&case.number],
            );
            let mut baseline = Trace::new(case.model(folder.path())?, resources);
            // Its L1 has no room for the batches, whatever a key says. The relations check the reason.
            if case.has("congested") && case.has("equilibrium") && baseline.is_refused() {
                return Ok(Vec::new());
            }
            let problems: Vec<String> =
                keys.iter().filter_map(|key| bench.examine(key, &mut baseline).err()).collect();
            if !problems.is_empty() {
                return Err(problems.join("\n"));
            }
            Ok(keys.iter().map(|key| key.name.clone()).collect())
        },
    );
    let missed: Vec<_> = names.difference(&examined).collect();
    assert!(
        missed.is_empty() || (super::numbers().count() as u64) < ROUND,
        "keys that no case examined: {missed:?}"
    );
}

/// The paths of the values in a tree that have no fields or items of their own.
fn leaves(path: &str, node: &Node) -> Vec<String> {
    let below = |key: &str, node: &Node| leaves(format!("{path}.{key}").trim_start_matches('.'), node);
    match &node.value {
        TreeValue::Map(entries) => entries.iter().flat_map(|entry| below(&entry.key, &entry.value)).collect(),
        TreeValue::List(items) => {
            (0..).zip(items).flat_map(|(index, item)| below(&index.to_string(), item)).collect()
        }
        TreeValue::Variant(_, Some(inner)) => leaves(path, inner),
        TreeValue::Null => Vec::new(),
        _ => vec![path.to_owned()],
    }
}

#[test]
fn every_value_that_a_scenario_sets_is_a_key_to_examine() {
    let folder = super::folder();
    for case in super::COVERING.iter().step_by(3) {
        let keys = keys_of(case, folder.path());
        let covers = |key: &Key, leaf: &str| {
            // `Broadcast` drops its workload, which is then examined as a whole.
            let is_dropped =
                key.path == "workload" && key.value.as_ref().is_some_and(|node| node.to_ron() == "Empty");
            key.path == leaf
                || (is_dropped || matches!(key.takes, Type::Name(_))) && is_within(leaf, &key.path)
        };
        for leaf in leaves("", &reader::read(&case.text(), 0).expect("a scenario")) {
            assert!(keys.iter().any(|key| key.is_set && covers(key, &leaf)), "case {}: {leaf}", case.number);
        }
    }
}
