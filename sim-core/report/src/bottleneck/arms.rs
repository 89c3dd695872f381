//! What the arms say about bottlenecks: their own if they are congested, and whether an estimate of the baseline's can stand.

use super::effects::gain;
use super::estimate::{CORES_SATURATED, executes_too_slowly};
use super::lever::{Lever, Rank};
use super::{Bottleneck, NEAR, UNRESOLVED};
use crate::answer::facts::list;
use crate::measure::ArmSummary;
use crate::metrics::{self, Metric, Missing, Values, values_of};
use crate::outcome::{OutcomeTable, TROUBLE};
use crate::saturation;
use serde::Serialize;
use sim_model::keys::cost::Role;
use sim_model::model::Model;
use sim_model::records::format::visible;

/// A smaller improvement of a cost tests no estimate.
const TELLING: f64 = 1.25;
/// A cost that takes more than this share of a metric is its bottleneck.
const MOST: f64 = 0.5;

/// An arm that exhausts a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Congested {
    /// Its name.
    pub arm: String,
    /// Its bottleneck, estimated from its delays and its saturation.
    pub resource: String,
    /// Whether that limits its rollups, and not its chain.
    pub is_of_rollups: bool,
}

/// The bottleneck of an arm, if it is congested.
pub(crate) fn congested(model: &Model, arm: &ArmSummary) -> Option<Congested> {
    let named =
        |resource: String, is_of_rollups: bool| Congested { arm: arm.name.clone(), resource, is_of_rollups };
    if let Some((saturated, _)) = saturation::of(arm) {
        return Some(named(saturated.name().to_owned(), true));
    }
    let is_unbounded = |metric: &Metric| metric.read(arm).missing() == Some(Missing::Unbounded);
    let (lag, delay, inclusion) =
        (metrics::FOLLOWER_LAG_P95_MS, metrics::HEADLINE, metrics::USER_INCLUDED_P95_MS);
    let is_late = arm.missed_votes_share.max(arm.stale_share) > TROUBLE && !arm.has_outages();
    let symptoms = [
        (lag, is_unbounded(lag) || executes_too_slowly(model, arm)),
        (delay, is_unbounded(delay) || is_late || arm.execution_utilisation >= Some(CORES_SATURATED)),
        (inclusion, is_unbounded(inclusion)),
    ];
    let (metric, _) = symptoms.into_iter().find(|(_, is_shown)| *is_shown)?;
    let bottleneck = Bottleneck::estimated(metric, model, arm);
    bottleneck.kind().map(|_| named(bottleneck.name(), metric.describes_rollups()))
}

/// The values of a run, with its [bottleneck](Values::congestion) if it is congested.
pub fn values_with_congestion(model: &Model, run: &ArmSummary) -> Values {
    let mut values = values_of(run);
    values.congestion = congested(model, run).map(|congested| congested.resource);
    values.only_demand_drifts = run.only_demand_drifts;
    values
}

/// A sentence for each bottleneck of these arms, with a leading space.
pub(crate) fn congested_in_words(arms: &[Congested]) -> String {
    let is_alike =
        |a: &Congested, b: &Congested| a.resource == b.resource && a.is_of_rollups == b.is_of_rollups;
    let sentence = |(position, first): (usize, &Congested)| {
        if arms[..position].iter().any(|earlier| is_alike(earlier, first)) {
            return String::new();
        }
        let alike = arms.iter().filter(|other| is_alike(other, first));
        let names: Vec<String> = alike.map(|other| format!("\"{}\"", visible(&other.arm))).collect();
        let whose = if first.is_of_rollups { "rollups'" } else { "estimated" };
        format!(" With {}, the {whose} bottleneck is {}.", list(&names), first.resource)
    };
    arms.iter().enumerate().map(sentence).collect()
}

/// How an arm differs from the baseline if it improves one cost and changes nothing else. Such an arm is a probe.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Improvement {
    lever: Lever,
    /// The largest factor among its keys.
    factor: f64,
    /// Whether all keys of the cost have that factor. Otherwise a small gain says nothing about the others.
    is_whole: bool,
}

impl Improvement {
    pub(crate) fn of(base: &Model, arm: &Model) -> Option<Self> {
        let levers = Some(Lever::all(base)).filter(|levers| *levers == Lever::all(arm))?;
        let [mut before, mut after] =
            [base, arm].map(|model| Model { name: String::new(), origin: None, ..model.clone() });
        let amounts = |lever: Lever| (lever, lever.amounts(&mut before), lever.amounts(&mut after));
        let changed: Vec<_> = levers.into_iter().map(amounts).filter(|(_, from, to)| from != to).collect();
        let [(lever, from, to)] = &changed[..] else { return None };
        lever.scale(&mut before, &|_, _| 0);
        lever.scale(&mut after, &|_, _| 0);
        let ratio = |more: u64, less: u64| if more == less { 1.0 } else { more as f64 / less as f64 };
        let keys = from.iter().zip(to).filter(|((_, from), (_, to))| *from > 0 || *to > 0);
        let factors = keys.map(|(&(role, from), &(_, to))| match role {
            Role::Capacity => ratio(to, from),
            _ => ratio(from, to),
        });
        let (least, factor) = (factors.clone().reduce(f64::min)?, factors.reduce(f64::max)?);
        let improvement = Self { lever: *lever, factor, is_whole: least >= 0.99 * factor };
        (before == after && least >= 1.0 && factor >= TELLING).then_some(improvement)
    }
}

/// Corrects an estimate that the table contradicts. `improvements` has an entry for each arm after the baseline.
pub(crate) fn checked_against(
    mut bottleneck: Bottleneck,
    table: &OutcomeTable,
    improvements: &[Option<Improvement>],
) -> Bottleneck {
    let is_checked = !bottleneck.measured && table.main_metric() == Some(&bottleneck.metric);
    let Some((base, arms)) = table.arms.split_first().filter(|_| is_checked) else { return bottleneck };
    // The share of the metric that each improved cost takes.
    let shares: Vec<(Lever, f64)> = (arms.iter().zip(improvements))
        .filter_map(|(arm, improvement)| {
            let (Improvement { lever, factor, is_whole }, estimate) =
                ((*improvement)?, arm.estimates.first()?);
            let share = gain(&bottleneck.metric, base.estimates.first()?.mean?, estimate.mean?)
                / (1.0 - 1.0 / factor);
            if share <= MOST { is_whole } else { estimate.significant != Some(false) }
                .then_some((lever, share))
        })
        .collect();
    let named = bottleneck.levers.first().copied();
    let of_named =
        shares.iter().filter(|(lever, _)| Some(*lever) == named).map(|(_, share)| *share).reduce(f64::max);
    let largest = shares.iter().copied().max_by(|a, b| a.1.total_cmp(&b.1));
    // A limit and the resource beneath it can each take all of a rate, and an arm also relieves the parts of its cost.
    let is_compatible = |lever: Lever| {
        of_named > Some(MOST)
            || named.is_some_and(|named| {
                named.is_part_of(lever) || of_named.is_none() && named.rank() == Rank::Cap
            })
    };
    if let Some((lever, _)) = largest.filter(|(lever, share)| *share > MOST && !is_compatible(*lever)) {
        bottleneck.set(vec![lever], UNRESOLVED);
    } else if of_named.is_some_and(|share| share < NEAR.0 as f64 * NEAR.1) {
        bottleneck.set(Vec::new(), UNRESOLVED);
    }
    bottleneck
}
