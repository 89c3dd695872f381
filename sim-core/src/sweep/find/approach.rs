//! Closes in on a border whose direction is known, by secant steps on the distance of the metrics from their bounds.
//!
//! Pure, like [`border`](super::border). The distances only choose which steps are asked, so a misleading one costs time and
//! cannot move the border.

use super::border::Border;

/// The conditions at a step.
#[derive(Clone, Copy, Debug)]
pub(super) struct ConditionSample {
    pub holds: bool,
    /// The logarithm of the largest ratio by which a metric is beyond its bound. It is negative where the conditions hold, and
    /// `None` where a metric is missing or not positive.
    pub excess: Option<f64>,
}

/// A step that has been evaluated.
#[derive(Clone, Copy, Debug)]
pub(super) struct SampledStep {
    pub step: i32,
    pub sample: ConditionSample,
}

/// How the conditions change along the steps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trend {
    /// Whether they hold below the border.
    pub is_greatest: bool,
    /// The growth of the excess per step towards the side that fails, if it is known.
    pub slope: Option<f64>,
}

impl Trend {
    /// The trend between a step that holds and one that fails.
    pub fn between(holds: SampledStep, fails: SampledStep) -> Self {
        Self { is_greatest: holds.step < fails.step, slope: slope(holds, fails) }
    }
}

fn slope(inner: SampledStep, outer: SampledStep) -> Option<f64> {
    let slope = (outer.sample.excess? - inner.sample.excess?) / f64::from((outer.step - inner.step).abs());
    (slope > 0.0).then_some(slope)
}

/// Where a border is approached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Approach {
    pub first: i32,
    pub last: i32,
    /// Steps per doubling of the value.
    pub octave: i32,
    pub trend: Trend,
}

impl Approach {
    /// The border, or `None` if the outcome does not change before an end. The steps `from` are asked first: one step, or one
    /// on each side of the border. No step is asked twice.
    pub fn border<E>(
        &self,
        from: &[i32],
        mut sample: impl FnMut(i32) -> Result<ConditionSample, E>,
    ) -> Result<Option<Border>, E> {
        let outwards = if self.trend.is_greatest { 1 } else { -1 };
        let mut pending: Vec<i32> = from.iter().map(|step| (*step).clamp(self.first, self.last)).collect();
        let (mut holds, mut fails) = (None, None);
        let (mut trend, mut moves, mut gaps) = (self.trend.slope, 0, Vec::new());
        while let Some(step) = pending.pop() {
            let now = SampledStep { step, sample: sample(step)? };
            let measured = match now.sample.holds {
                true => holds.replace(now).and_then(|before| slope(before, now)),
                false => fails.replace(now).and_then(|before| slope(now, before)),
            };
            trend = measured.or(trend);
            if !pending.is_empty() {
                continue;
            }
            let next = if let Some((holds, fails)) = holds.zip(fails) {
                let gap = (fails.step - holds.step).abs();
                if gap == 1 {
                    return Ok(Some(Border { holds: holds.step, fails: fails.step }));
                }
                // Interpolation creeps along a metric that jumps.
                let is_slow = gaps.iter().rev().nth(1).is_some_and(|earlier| 2 * gap > *earlier);
                gaps.push(gap);
                let distance = steps_to_bound(holds.sample, slope(holds, fails).filter(|_| !is_slow));
                holds.step + outwards * distance.unwrap_or(gap / 2).clamp(1, gap - 1)
            } else {
                let doubled = |distance: i32, times: u32| distance.saturating_mul(1 << times.min(20));
                let distance = steps_to_bound(now.sample, trend)
                    .unwrap_or(doubled((self.octave / 8).max(1), moves))
                    .clamp(doubled(1, moves.saturating_sub(1)), doubled(self.octave, moves));
                moves += 1;
                let direction = if now.sample.holds { outwards } else { -outwards };
                step.saturating_add(direction * distance).clamp(self.first, self.last)
            };
            pending.extend((next != step).then_some(next));
        }
        Ok(None)
    }
}

fn steps_to_bound(from: ConditionSample, slope: Option<f64>) -> Option<i32> {
    Some((from.excess?.abs() / slope?).round() as i32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::convert::Infallible;

    /// The border of an excess, and the number of steps that were asked.
    fn found(
        start: i32,
        trend: Trend,
        excess: impl Fn(i32) -> (bool, Option<f64>),
    ) -> (Option<Border>, usize) {
        let mut asked = Vec::new();
        let Ok(border) = Approach { first: -100, last: 100, octave: 14, trend }.border(&[start], |step| {
            assert!((-100..=100).contains(&step) && !asked.contains(&step), "{step} after {asked:?}");
            asked.push(step);
            let (holds, excess) = excess(step);
            Ok::<_, Infallible>(ConditionSample { holds, excess })
        });
        (border, asked.len())
    }

    #[test]
    fn every_border_is_found_however_the_distances_mislead() {
        let shapes: [fn(f64) -> Option<f64>; 5] = [
            |x| Some(0.05 * x),
            |_| None,
            |x| Some(if x < 0.0 { -1e-6 } else { 9.0 }),
            |x| Some(1.0 / x),
            |x| Some(x * x * x),
        ];
        for (n, shape) in shapes.into_iter().enumerate() {
            for (last, start) in (-100..100).flat_map(|last| [-100, -7, 60].map(|start| (last, start))) {
                for (sign, slope) in [(1, None), (-1, Some(0.05)), (1, Some(1e-9)), (-1, Some(1e9))] {
                    let trend = Trend { is_greatest: sign == 1, slope };
                    let (border, asked) = found(start, trend, |step| {
                        (sign * step <= last, shape(f64::from(sign * step - last) - 0.5))
                    });
                    assert_eq!(border, Some(Border { holds: sign * last, fails: sign * (last + 1) }));
                    assert!(asked <= 30, "shape {n}: {asked} steps from {start} to {last}");
                }
            }
        }
    }

    #[test]
    fn a_power_law_takes_three_steps_from_within_a_factor_of_two() {
        for start in -13..=14 {
            let trend = Trend { is_greatest: true, slope: Some(0.05) };
            let (_, asked) = found(start, trend, |step| (step <= 0, Some(0.05 * (f64::from(step) - 0.3))));
            assert!(asked <= 3, "{asked} steps from {start}");
        }
    }

    #[test]
    fn an_end_without_a_change_is_no_border() {
        for holds in [true, false] {
            assert_eq!(found(3, Trend { is_greatest: true, slope: None }, |_| (holds, None)).0, None);
        }
    }
}
