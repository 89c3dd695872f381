//! How far a limit moves when a resource is improved by 10 %.

use super::approach::{Approach, Trend};
use super::border::Border;
use super::locate::sample;
use super::question::{Push, SearchCell};
use super::{FindError, MetricCurve, Runset, Search, mean};
use sim_model::kernel::math;
use sim_report::metrics::Value;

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
            None => search.runs_at(cell, question.value(ground, step), Some(push))?,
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
