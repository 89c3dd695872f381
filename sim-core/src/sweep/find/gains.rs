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
    let is_leading = |cost: &Cost| {
        let mut others = costs.into_iter().filter(|other| other != cost).filter_map(gain);
        gain(*cost).is_some_and(|best| best >= MOVES && others.all(|other| best >= lead * other))
    };
    // Gains say nothing about a rival that is none of the three, so its probe must be far behind theirs.
    let is_pushed = |name: &String| Push::ALL.iter().any(|push| push.name() == name);
    let best_gain = |are_pushed: bool| {
        let probes =
            bottleneck.effects.iter().filter(|effect| effect.resources.iter().all(is_pushed) == are_pushed);
        probes.map(|effect| effect.gain).fold(0.0, f64::max)
    };
    let is_contested =
        bottleneck.open_effect.is_some() && best_gain(false) >= MOVES.max(COMPARABLE * best_gain(true));
    let leader = match bottleneck.costs()[..] {
        [first, second] => gain(second).zip(gain(first)).is_some_and(|(a, b)| a > b).then_some(second),
        [] if bottleneck.kind().is_none() && !is_contested => costs.into_iter().find(is_leading),
        _ => None,
    };
    if let Some(cost) = leader {
        bottleneck.lead_with(cost);
    }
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
    use super::*;
    use crate::{Changes, Library, Model, Scenario};
    use sim_report::bottleneck::probe;
    use sim_report::metrics::{MISSED_VOTES_SHARE, Values};
    use std::convert::Infallible;

    #[test]
    fn gains_settle_noisy_probes_unless_another_cost_helps_about_as_much() {
        let text = r#"(version: 2, base: "ideal-ethereum", nodes: (count: 30))"#;
        let scenario = Scenario::parse(text, "a.ron".as_ref(), &Library::default(), &Changes::default());
        let base = scenario.expect("a scenario").base;
        let runs = |factor: f64| {
            Vec::from(
                [0.07, 0.05, 0.009]
                    .map(|share| Values::default().with(MISSED_VOTES_SHARE, (factor * share).into())),
            )
        };
        let named = |with_better_hosts: f64| {
            let of_probe =
                |model: &Model| match model.network.bandwidth_scale_ppm > base.network.bandwidth_scale_ppm {
                    true => runs(0.0),
                    false => runs(if model.name.contains("host") { with_better_hosts } else { 1.0 }),
                };
            let run = |models: &[Model]| Ok::<_, Infallible>(models.iter().map(of_probe).collect());
            let Ok(probes) = probe(&base, MISSED_VOTES_SHARE, &runs(1.0), run);
            let mut bottleneck = Bottleneck::measured(MISSED_VOTES_SHARE, &runs(1.0), &probes);
            assert!(bottleneck.is_open());
            settle(
                &mut bottleneck,
                Push::ALL.map(|push| Some(if push == Push::Bandwidth { 0.1 } else { 0.01 })),
            );
            bottleneck.name()
        };
        assert_eq!([named(0.5), named(0.1)], ["bandwidth", "unresolved"]);
    }
}
