//! The answer of a sweep in one sentence: the range of a metric, and the strongest effects on it.

use super::alike::{Alike, Levels, Over, alike_seeds, grouped};
use super::effects::VALUES_SHOWN;
use super::load::{Design, Sweep};
use super::merge::Merged;
use super::stats::mean;
use crate::kernel::cold_sort::ColdSort;
use crate::observe::answer::facts::list;
use crate::observe::format::visible;
use crate::observe::metrics as registry;
use crate::observe::outcome::Estimate;
use crate::observe::sentence::largest;

/// The most axes that the sentence names.
const NAMED: usize = 3;

/// The means of the points that have the metric.
fn means(merged: &Merged, metric: usize) -> Vec<f64> {
    merged.points.iter().filter(|own| own.has(metric)).filter_map(|own| mean(&own.values(metric))).collect()
}

/// Whether a metric differs between points, or has a value at only some of those that were run.
pub(super) fn varies(merged: &Merged, metric: usize) -> bool {
    let means = means(merged, metric);
    let run = merged.points.iter().filter(|own| !own.runs.is_empty()).count();
    means.iter().any(|own| *own != means[0]) || (1..run).contains(&means.len())
}

/// The metric that a sweep is about: its scenario's `answer` if that has a value, or else the first drawn one that varies or has one.
pub fn main_metric(sweep: &Sweep, merged: &Merged) -> Option<usize> {
    let with_value = || sweep.ranked().filter(|metric| !means(merged, *metric).is_empty());
    let leads = |metric: &usize| sweep.asks_for(*metric) || varies(merged, *metric);
    with_value().find(leads).or_else(|| with_value().next()).or_else(|| sweep.ranked().next())
}

/// What a sweep says about a metric, in one sentence. The effect of an axis is the largest significant change from its lowest or first
/// value, averaged over the other axes. A design that repeats no combination of them gives no effects.
pub fn sentence(sweep: &Sweep, merged: &Merged, metric: usize) -> String {
    let (own, means, points) = (registry::at(metric), means(merged, metric), sweep.points.len());
    let (Some(low), Some(high)) =
        (means.iter().copied().reduce(f64::min), means.iter().copied().reduce(f64::max))
    else {
        return format!("The {} has no value at any point.", own.label);
    };
    let among = match means.len() {
        known if known < points => format!("the {known} of {points} points at which it has a value"),
        _ => format!("all {points} points"),
    };
    if own.format(low) == own.format(high) {
        return format!("The {} is {} at {among}.", own.label, own.format(low));
    }
    let range =
        format!("The {} ranges from {} to {} over {among}", own.label, own.format(low), own.format(high));
    let effects: Option<Vec<_>> =
        (0..sweep.axes.len()).map(|axis| effect(sweep, merged, metric, axis)).collect();
    let Some(mut effects) = effects else {
        return format!(
            "{range}; they differ in several axes at once, so no effect belongs to one axis alone."
        );
    };
    effects.cold_sort_by(|a, b| b.0.total_cmp(&a.0));
    let named: Vec<String> = effects.into_iter().take(NAMED).map(|(_, words)| words).collect();
    let doubt = if merged.is_replicated() { "" } else { " (one seed, so this may be noise)" };
    format!("{range}: {}{doubt}.", list(&named))
}

/// The size of an axis's effect, and a clause that states it; `None` if the other axes would be mistaken for it.
fn effect(sweep: &Sweep, merged: &Merged, metric: usize, axis: usize) -> Option<(f64, String)> {
    let (own, name) = (registry::at(metric), visible(&sweep.axes[axis].name));
    let levels = Levels::new(sweep, axis, VALUES_SHOWN);
    // The first group has the points that leave the axis alone. It is the base where one axis changes at a time.
    let unchanged = (sweep.design == Design::OneAtATime).then_some(0);
    let groups = grouped(merged, 1 + levels.names.len(), |point| {
        levels.of(point).map(|level| level + 1).or(unchanged)
    });
    let names = std::iter::once("its value in the scenario").chain(levels.names.iter().map(String::as_str));
    let Alike { intervals: seeds, over, .. } = alike_seeds(sweep, &groups, &[axis], metric);
    let within = match over {
        Over::Drawn if sweep.axes.len() > 1 => return None,
        _ if unchanged.is_some() => String::new(),
        Over::Slice(values) => format!(" (at {} only)", visible(&values)),
        Over::Shared { taken, all } if taken < all => {
            format!(" (in {taken} of {all} combinations of the other axes)")
        }
        _ => String::new(),
    };
    let level =
        |name: &str| if levels.binned { format!("[{}]", visible(name)) } else { visible(name).into_owned() };
    let known: Vec<_> = names.zip(seeds).filter_map(|(name, seeds)| Some((name, seeds?))).collect();
    let [(from, before), others @ ..] = &known[..] else {
        return Some((-1.0, format!("{name} has no comparable points")));
    };
    let estimates = others.iter().map(|(to, after)| {
        let pairs = before.len().min(after.len());
        (to, Estimate::of_observations(own, Some(&after[..pairs]), Some(&before[..pairs])))
    });
    Some(match largest(estimates, |(_, estimate)| estimate) {
        Some((to, found)) => (
            found.difference.map_or(0.0, f64::abs),
            format!(
                "{name} from {} to {} changes it by {}{within}",
                level(from),
                level(to),
                found.change_text(own)
            ),
        ),
        None if others.is_empty() => (-1.0, format!("{name} has no comparable points")),
        None => (0.0, format!("{name} has no significant effect{within}")),
    })
}
