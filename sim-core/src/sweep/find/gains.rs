//! How far a limit moves when a resource is improved by 10 %, and what that says about its bottleneck.

use super::approach::{Approach, Trend};
use super::border::Border;
use super::locate::sample;
use super::question::{Push, SearchCell};
use super::{FindError, MetricCurve, Runset, Search, mean};
use sim_model::kernel::math;
use sim_model::keys::cost::Cost;
use sim_report::bottleneck::{Bottleneck, COMPARABLE};
use sim_report::metrics::Value;

/// A resource that moves a limit by this share is its bottleneck if no probe names another.
const MOVES: f64 = 0.02;
/// A limit that moves by this share is nearly proportional to the resource, which leaves little to a further one.
const PROPORTIONAL: f64 = COMPARABLE * (Push::FACTOR - 1.0);

/// Whether probes leave a choice to the gains. A metric that is mostly a fixed time hides its bottleneck from them.
pub(super) fn are_needed(bottleneck: &Bottleneck) -> bool {
    bottleneck.second_resource.is_some() || bottleneck.kind().is_none() && bottleneck.open_effect.is_none()
}

/// Lets the resource that moves the limit most lead a pair, or be the bottleneck if probes have found none.
pub(super) fn settle(bottleneck: &mut Bottleneck, gains: [Option<f64>; 3]) {
    let costs = Push::ALL.map(|push| match push {
        Push::Execution => Cost::Execution,
        Push::Bandwidth => Cost::Bandwidth,
        Push::Latency => Cost::Latency,
    });
    let gain = |cost: Cost| costs.into_iter().zip(gains).find(|(other, _)| *other == cost)?.1;
    // Gains have no intervals, so they settle what is unresolved only if one is far ahead.
    let lead = if bottleneck.open_effect.is_some() { 4.0 } else { 1.0 };
    let probes = bottleneck.effects.iter().map(|effect| (&effect.resources[..], effect.gain));
    let is_contested = bottleneck.open_effect.is_some() && has_rival(probes);
    let least = if is_contested { PROPORTIONAL } else { MOVES };
    let is_leading = |cost: &Cost| {
        let mut others = costs.into_iter().filter(|other| other != cost).filter_map(gain);
        gain(*cost).is_some_and(|best| best >= least && others.all(|other| best >= lead * other))
    };
    let leader = match bottleneck.costs()[..] {
        [first, second] => gain(second).zip(gain(first)).is_some_and(|(a, b)| a > b).then_some(second),
        [] if bottleneck.kind().is_none() => costs.into_iter().find(is_leading),
        _ => None,
    };
    if let Some(cost) = leader {
        bottleneck.lead_with(cost);
    }
}

/// Whether a cost that is none of the three helps about as much as the best of them, given each probe's resources and gain. The shifts
/// of the limit say nothing about such a cost.
fn has_rival<'a>(probes: impl Iterator<Item = (&'a [String], f64)> + Clone) -> bool {
    let is_pushed = |name: &String| Push::ALL.iter().any(|push| push.name() == name);
    let best_gain = |are_pushed: bool| {
        let chosen = probes.clone().filter(|(resources, _)| resources.iter().all(is_pushed) == are_pushed);
        chosen.map(|(_, gain)| gain).fold(0.0, f64::max)
    };
    best_gain(false) >= MOVES.max(COMPARABLE * best_gain(true))
}

/// The relative outward shift of the `border` of a curve; `None` if there is no border any more, or if the scenario has as much
/// of the resource as there can be.
pub(super) fn gain(
    search: &Search<'_>,
    cell: &SearchCell,
    curve: &MetricCurve<'_>,
    border: Border,
    trend: Trend,
    push: Push,
) -> Result<Option<f64>, FindError> {
    let (question, ground) = (curve.question, curve.ground);
    let mut pushed = MetricCurve::new(question, ground);
    let approach = Approach { first: ground.first, last: ground.last, octave: question.octave(), trend };
    let pushed_border = approach.border(&[border.fails], |step| {
        // A border that stays between the same two steps needs runs at only one of them.
        let scaled = pushed.steps.get(&border.fails).filter(|_| step == border.holds);
        let runs = match scaled.and_then(|beyond| scaled_to_holds(curve, border, beyond)) {
            Some(runs) => runs,
            None => {
                // The blocks to repeat cost a run of each seed, which pays only where probes and all resources share it.
                let value = question.value(ground, step);
                let base =
                    (step == border.fails).then(|| question.model(cell, value, None, 0)).transpose()?;
                search.measure_arms(base.as_ref(), search.models_at(cell, value, Some(push))?)?
            }
        };
        Ok(sample(question, pushed.steps.entry(step).or_insert(runs)))
    });
    let moved = match pushed_border {
        Ok(Some(moved)) => moved,
        Ok(None) | Err(FindError::Scenario(_)) => return Ok(None),
        Err(error) => return Err(error),
    };
    let factor = math::exp(pushed.crossing(moved, None).0 - curve.crossing(border, None).0);
    Ok(Some(if trend.is_greatest { factor - 1.0 } else { 1.0 - factor }))
}

/// The conditions' metrics at the step that holds, if the resource changes them by the same factor as in the runs `beyond` the
/// border. `None` unless all have such a factor and the conditions then still hold.
fn scaled_to_holds(curve: &MetricCurve<'_>, border: Border, beyond: &Runset) -> Option<Runset> {
    let mut values = curve.steps[&border.holds][0].clone();
    for condition in &curve.question.until {
        let before = curve.mean(border.fails, condition, None).filter(|mean| *mean > 0.0)?;
        let factor = mean(beyond, &condition.metric, None)? / before;
        values = values
            .with(&condition.metric, Value::Number(curve.mean(border.holds, condition, None)? * factor));
    }
    Some(vec![values]).filter(|runs| sample(curve.question, runs).holds)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_further_cost_is_a_rival_only_if_it_helps_about_as_much() {
        let names = ["bandwidth", "host"].map(|name| [name.to_owned()]);
        let has_rival = |gains: [f64; 2]| super::has_rival(names.iter().map(|name| &name[..]).zip(gains));
        assert_eq!(
            [[1.0, 0.6], [1.0, 0.9], [0.0, 0.03], [0.0, 0.01]].map(has_rival),
            [false, true, true, false]
        );
    }
}
