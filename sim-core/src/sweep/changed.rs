//! Whether two sweep files ask for the same runs. How often each point is run, what is drawn, budgets and comments may
//! differ: they change no run that is there.

use super::axis::{AxisValue, SweepAxis};
use super::key::run_key;
use super::load::{Sweep, SweepPoint};
use sim_scenario::ScenarioError;
use sim_scenario::overrides::Override;
use sim_scenario::settings::different_settings;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of differences of one kind that are listed.
const LISTED: usize = 4;

/// How `here` differs from `there`, in words; empty if both specify the same runs, apart from replications.
///
/// # Errors
/// A base scenario cannot be resolved any more.
pub fn differences(there: &Sweep, here: &Sweep) -> Result<Vec<String>, ScenarioError> {
    let mut reasons = changed_files(there, here)?;
    if !reasons.is_empty() {
        return Ok(reasons);
    }
    // Seeds of runs come from the sweep; the scenario's seed is only its default.
    let base = |sweep: &Sweep| sweep.plan_with(&[], 0);
    let changed = different_settings(&base(there)?, &base(here)?);
    for change in changed.iter().take(LISTED) {
        reasons.push(format!("{} was {}, now {}", change.path, change.a, change.b));
    }
    if changed.len() > LISTED {
        reasons.push(format!("and {} more values of the scenario", changed.len() - LISTED));
    }
    axes(there, here, &mut reasons);
    if there.design != here.design {
        reasons.push(format!("the design was {:?}, now {:?}", there.design, here.design));
    }
    let ids = |sweep: &Sweep| sweep.points.iter().map(|point| point.id).collect::<Vec<_>>();
    let (old, new) = (ids(there), ids(here));
    if reasons.is_empty() && old != new {
        let (old, new): (BTreeSet<u64>, BTreeSet<u64>) =
            (old.into_iter().collect(), new.into_iter().collect());
        reasons.push(match (new.difference(&old).count(), old.difference(&new).count()) {
            (0, 0) => "the points are the same in another order".to_owned(),
            (came, gone) => format!("{came} points are new, {gone} are gone"),
        });
    }
    let mut told = |name: &str, old: String, new: String| {
        if old != new {
            reasons.push(format!("{name} was {old}, now {new}"));
        }
    };
    told("the seed", there.seed.to_string(), here.seed.to_string());
    told("random_numbers", format!("{:?}", there.random_numbers), format!("{:?}", here.random_numbers));
    told("pin_contents", there.pin_contents.to_string(), here.pin_contents.to_string());
    Ok(reasons)
}

/// The input files that differ, if that changes a run. A new comment or an ignored column does not.
fn changed_files(there: &Sweep, here: &Sweep) -> Result<Vec<String>, ScenarioError> {
    let (old, new) = (&there.input_checksums, &here.input_checksums);
    if old == new {
        return Ok(Vec::new());
    }
    let key = |sweep: &Sweep, point: &SweepPoint| {
        sweep.plan_with(&point.changes(), 0).map(|model| run_key(&model, None))
    };
    for (old_point, new_point) in there.points.iter().zip(&here.points) {
        if key(there, old_point)? != key(here, new_point)? {
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            let described = names.into_iter().filter_map(|name| match (old.get(name), new.get(name)) {
                (before, now) if before == now => None,
                (None, _) => Some(format!("the file {name} is new")),
                (_, None) => Some(format!("the file {name} is no longer read")),
                _ => Some(format!("the file {name} has changed")),
            });
            return Ok(described.take(LISTED).collect());
        }
    }
    Ok(Vec::new())
}

fn axes(there: &Sweep, here: &Sweep, reasons: &mut Vec<String>) {
    let named = |sweep: &'_ Sweep| -> BTreeMap<String, Vec<String>> {
        let written = |axis: &SweepAxis| (axis.name.clone(), axis.values.iter().map(written).collect());
        sweep.axes.iter().map(written).collect()
    };
    let (old, new) = (named(there), named(here));
    for (name, values) in &old {
        match new.get(name) {
            None => reasons.push(format!("the axis {name} is gone")),
            Some(now) if now != values => {
                reasons.push(format!("the axis {name} was {}, now {}", values.join(", "), now.join(", ")));
            }
            Some(_) => {}
        }
    }
    for name in new.keys().filter(|name| !old.contains_key(*name)) {
        reasons.push(format!("the axis {name} is new"));
    }
    let order = |sweep: &Sweep| sweep.axes.iter().map(|axis| axis.name.clone()).collect::<Vec<_>>();
    if reasons.is_empty() && order(there) != order(here) {
        reasons.push("the axes stand in another order".to_owned());
    }
}

/// A value of an axis; a level with what it changes.
fn written(value: &AxisValue) -> String {
    match value.changes.as_slice() {
        [one] if one.value.to_ron().trim_matches('"') == value.label => value.label.clone(),
        changes => {
            let change = |c: &Override| format!("{}: {}", c.path, c.value.to_ron());
            format!("{} {{ {} }}", value.label, changes.iter().map(change).collect::<Vec<_>>().join(", "))
        }
    }
}
