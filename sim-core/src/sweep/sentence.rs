//! The answer of a sweep in one sentence: the range of a metric, and the strongest effects on it.

use super::alike::{Alike, Levels, Over, alike_seeds, combination, grouped};
use super::budget;
use super::effects::VALUES_SHOWN;
use super::figures::unit_of;
use super::load::{Design, Replications, Sweep};
use super::merge::{Merged, PointRuns};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::SortedMap;
use sim_model::kernel::stats::mean;
use sim_model::keys::plural;
use sim_model::records::format::{Scaled, visible};
use sim_report::answer::facts::list;
use sim_report::metrics::Metric;
use sim_report::outcome::Estimate;
use sim_report::precision::Observation;
use sim_report::seeds::{Resolution, remedy};
use sim_report::sentence::{by, largest, on_appeals};
use sim_report::slots::single_slot_note;

/// The most axes that the sentence names.
const NAMED: usize = 3;
/// An average stands for changes that are within this factor of each other.
const ALIKE: f64 = 2.0;
/// The ends of an axis stand for it if the change between them is this share of its largest.
const NEARLY: f64 = 0.9;
/// A relative change of this size is named even if it is not significant.
const LARGE: f64 = 0.1;

/// The means of the points that have the metric.
fn means(merged: &Merged, metric: &Metric) -> Vec<f64> {
    merged
        .points
        .iter()
        .filter(|point| point.has(metric))
        .filter_map(|point| mean(&point.values(metric)))
        .collect()
}

/// The unit in which a sweep's sentence, figures and list of runs show a metric.
pub(super) fn unit(merged: &Merged, metric: &Metric) -> Scaled {
    unit_of(metric, means(merged, metric))
}

/// Whether a metric differs between points, or has a value at only some of those that were run.
pub(super) fn varies(merged: &Merged, metric: &Metric) -> bool {
    let means = means(merged, metric);
    let run = merged.points.iter().filter(|point| !point.runs.is_empty()).count();
    means.iter().any(|mean| *mean != means[0]) || (1..run).contains(&means.len())
}

/// The metric that a sweep is about: its scenario's `answer` if that has a value, or else the first drawn one that varies or has one.
pub fn main_metric<'a>(sweep: &'a Sweep, merged: &Merged) -> Option<&'a Metric> {
    let with_value = || sweep.ranked().filter(|metric| !means(merged, metric).is_empty());
    let leads = |metric: &&Metric| sweep.answer() == Some(*metric) || varies(merged, metric);
    with_value().find(leads).or_else(|| with_value().next()).or_else(|| sweep.ranked().next())
}

/// What a sweep says about a metric, in one sentence. The effect of an axis is the change over its whole range,
/// averaged over the other axes. A design that repeats no combination of them gives no effects. If the scenario's `answer`
/// has no value anywhere, a sentence on that comes first.
pub fn sentence(sweep: &Sweep, merged: &Merged, metric: &Metric) -> String {
    let mut said = of_metric(sweep, merged, metric) + on_appeals(keeps_appeals(sweep));
    if let Some(open) = unresolved(sweep, merged) {
        said = format!("{said} {open}");
    }
    let first = metric.needs_finality.then(|| sweep.model(0, 0).ok()).flatten();
    if let Some(note) = first.and_then(|model| single_slot_note(metric, &model)) {
        said = format!("{said} {note}");
    }
    match sweep.answer().filter(|answer| *answer != metric && means(merged, answer).is_empty()) {
        Some(answer) => format!("{} {said}", of_metric(sweep, merged, answer)),
        None => said,
    }
}

/// A sentence on the points that their seeds leave unresolved, if there are any.
fn unresolved(sweep: &Sweep, merged: &Merged) -> Option<String> {
    let is_default = matches!(sweep.replications, Replications::UntilResolved { .. });
    if !is_default || merged.maker.is_some() || !merged.is_complete() {
        return None;
    }
    let of_point = |point: &PointRuns| budget::against(sweep, point, &merged.points[0]);
    let all: Vec<Resolution> = merged.points.iter().filter_map(of_point).collect();
    let open: Vec<&Resolution> = all.iter().filter(|point| !point.open.is_empty()).collect();
    // Fewer seeds than a point has would drop some of its runs.
    let present = all.iter().map(|point| point.seeds).max().unwrap_or(0);
    let needed = open.iter().try_fold(present, |most, point| Some(point.seeds_needed()?.max(most)));
    let further_events = |seeds: u32| -> f64 {
        all.iter()
            .map(|point| f64::from(seeds.saturating_sub(point.seeds)) * point.events_per_seed as f64)
            .sum()
    };
    (!open.is_empty()).then(|| {
        format!(
            "At {} of the points, the value or its change from the first point is still unresolved; with `sweep run` and `sweep report`, {}.",
            open.len(),
            remedy(needed.map(|seeds| (seeds, further_events(seeds))))
        )
    })
}

/// Whether the first and the last point, which differ on every axis, have the same fitted appeals.
fn keeps_appeals(sweep: &Sweep) -> Option<bool> {
    let last = sweep.points.len().checked_sub(1)?;
    let first = sweep.model(0, 0).ok().filter(|model| model.has_appeal())?;
    sweep.model(last, 0).ok()?.has_appeals_of(&first)
}

fn of_metric(sweep: &Sweep, merged: &Merged, metric: &Metric) -> String {
    let (means, points) = (means(merged, metric), sweep.points.len());
    let unbounded = match merged.points.iter().filter(|point| point.is_unbounded(metric)).count() {
        0 => String::new(),
        count => format!(" (the runs do not keep up at {count} of the points)"),
    };
    let (Some(low), Some(high)) =
        (means.iter().copied().reduce(f64::min), means.iter().copied().reduce(f64::max))
    else {
        return format!("The {} has no value at any point{unbounded}.", metric.label());
    };
    let among = match means.len() {
        known if known < points => {
            format!("the {known} of {points} points at which it has a value{unbounded}")
        }
        _ => format!("all {points} points"),
    };
    let [low, high] = [low, high].map(|end| unit(merged, metric).text(end));
    if low == high {
        return format!("The {} is {low} at {among}.", metric.label());
    }
    let range = format!("The {} ranges from {low} to {high} over {among}", metric.label());
    let effects: Option<Vec<_>> =
        (0..sweep.axes.len()).map(|axis| effect(sweep, merged, metric, axis)).collect();
    let Some(mut effects) = effects else {
        return format!(
            "{range}; they differ in several axes at once, so no effect belongs to one axis alone."
        );
    };
    effects.cold_sort_by(|a, b| b.0.total_cmp(&a.0));
    let named: Vec<String> = effects.into_iter().take(NAMED).map(|(_, words)| words).collect();
    // An effect has only as many seeds as the point with the fewest.
    let doubt = if merged.points.iter().all(|point| point.runs.len() != 1) {
        ""
    } else {
        " (one seed, so this may be noise)"
    };
    format!("{range}: {}{doubt}.", list(&named))
}

/// The size of an axis's effect, and a clause that states it; `None` if the other axes would be mistaken for it.
fn effect(sweep: &Sweep, merged: &Merged, metric: &Metric, axis: usize) -> Option<(f64, String)> {
    let name = visible(&sweep.axes[axis].name);
    let levels = Levels::new(sweep, axis, VALUES_SHOWN);
    // The first group has the points that leave the axis alone. It is the baseline where one axis changes at a time.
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
    let is_lost = |group: &Vec<&PointRuns>| {
        group.iter().any(|point| !point.runs.is_empty()) && !group.iter().any(|point| point.has(metric))
    };
    let lost = names.clone().zip(&groups).find(|(_, group)| is_lost(group)).map(|(lost, _)| level(lost));
    let known: Vec<_> = names
        .zip(&groups)
        .zip(seeds)
        .filter_map(|((name, group), seeds)| Some((name, group, seeds?)))
        .collect();
    if let Some(lost) = lost.as_ref().filter(|_| known.len() < 2) {
        return Some((f64::INFINITY, format!("{name} at {lost} leaves it without a value")));
    }
    let [(_, first, at_first), others @ ..] = &known[..] else {
        return Some((-1.0, format!("{name} has no comparable points")));
    };
    let varying =
        |ends: [&[&PointRuns]; 2]| if levels.binned { None } else { spread(sweep, metric, axis, ends) };
    let words = |(_, range): (f64, String)| format!(" on average ({range}, depending on the other axes)");
    let is_ordered = levels.binned || levels.sizes.iter().all(Option::is_some);
    let [(from, start, before), (to, end, after)] =
        widest_span(&known.iter().map(|(.., seeds)| seeds.as_slice()).collect::<Vec<_>>(), is_ordered)
            .map(|at| &known[at]);
    let estimate = paired(metric, before, after);
    let steps = others.iter().map(|(.., after)| paired(metric, at_first, after)).chain([estimate.clone()]);
    let is_large =
        estimate.change(metric).is_some_and(|change| change.is_relative && change.size.abs() >= LARGE);
    let (size, clause) = if others.is_empty() {
        (-1.0, format!("{name} has no comparable points"))
    } else if is_large || largest(steps, |step| step).is_some() {
        let counts = || start.iter().chain(end.iter()).map(|point| point.runs.len());
        let shared = counts().min().filter(|fewest| Some(*fewest) < counts().max());
        let within = shared.map_or(within.clone(), |seeds| {
            format!("{within} (over the first {})", plural(seeds as u64, "seed"))
        });
        let (from, to, spread) =
            (level(from), level(to), varying([start, end]).map(words).unwrap_or_default());
        let clause =
            format!("{name} from {from} to {to} changes it by {}{spread}{within}", by(&estimate, metric));
        (estimate.difference.map_or(0.0, f64::abs), clause)
    } else {
        let spreads = others.iter().filter_map(|(_, group, _)| varying([first, group]));
        let widest = spreads.max_by(|a, b| a.0.total_cmp(&b.0));
        let size = widest.as_ref().map_or(0.0, |(size, _)| *size);
        (size, format!("{name} has no significant effect{}{within}", widest.map(words).unwrap_or_default()))
    };
    Some(lost.map_or((size, clause.clone()), |lost| {
        (f64::INFINITY, format!("{clause}, but at {lost} leaves it without a value"))
    }))
}

/// The positions of the two values of an axis between which a metric changes most, in their order. They are the ends of an axis that
/// `is_ordered`, unless the metric turns on the way.
fn widest_span(seeds: &[&[Observation]], is_ordered: bool) -> [usize; 2] {
    let mean_of = |runs: &&[Observation]| runs.iter().map(|run| run.value).sum::<f64>() / runs.len() as f64;
    let (means, last): (Vec<f64>, _) = (seeds.iter().map(mean_of).collect(), seeds.len() - 1);
    let order = |a: &usize, b: &usize| means[*a].total_cmp(&means[*b]);
    let (low, high) = ((0..=last).min_by(order).unwrap_or(0), (0..=last).max_by(order).unwrap_or(0));
    let is_monotonic = (means[last] - means[0]).abs() >= NEARLY * (means[high] - means[low]);
    if is_ordered && is_monotonic { [0, last] } else { [low.min(high), low.max(high)] }
}

/// The change between two series of seeds.
fn paired(metric: &Metric, before: &[Observation], after: &[Observation]) -> Estimate {
    let pairs = before.len().min(after.len());
    Estimate::of_observations(metric, Some(&after[..pairs]), Some(&before[..pairs]))
}

/// The largest difference and the range in words of the changes between two values of an axis, over the combinations of the other
/// axes. `None` if an average describes them: they have one sign and are within a factor of [`ALIKE`], or none is significant.
fn spread(
    sweep: &Sweep,
    metric: &Metric,
    axis: usize,
    [from, to]: [&[&PointRuns]; 2],
) -> Option<(f64, String)> {
    let others: Vec<usize> = (0..sweep.axes.len()).filter(|other| *other != axis).collect();
    let starts: SortedMap<_, _> =
        from.iter().map(|start| (combination(sweep, start.point, &others), *start)).collect();
    let change = |end: &&PointRuns| {
        let start = *starts.get(&combination(sweep, end.point, &others))?;
        let seeds = alike_seeds(sweep, &[vec![start], vec![*end]], &[axis], metric).intervals;
        let estimate = paired(metric, seeds[0].as_deref()?, seeds[1].as_deref()?);
        Some((estimate.change(metric)?, estimate))
    };
    let changes: Vec<_> = to.iter().filter_map(change).collect();
    let (_, most) = largest(changes.iter(), |(_, estimate)| estimate)?;
    let low = changes.iter().min_by(|a, b| a.0.size.total_cmp(&b.0.size))?;
    let high = changes.iter().max_by(|a, b| a.0.size.total_cmp(&b.0.size))?;
    let is_alike = (1.0 / ALIKE..=ALIKE).contains(&(low.0.size / high.0.size));
    let [low, high] = [low, high].map(|(change, estimate)| match change.size {
        0.0 => "no change".to_owned(),
        _ => estimate.without_interval().change_text(metric),
    });
    (!is_alike).then(|| (most.difference.map_or(0.0, f64::abs), format!("{low} to {high}")))
}
