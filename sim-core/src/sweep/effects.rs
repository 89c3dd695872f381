//! What the axes do: main effects by value, differences with the first point, Sobol indices.

use super::alike::{Levels, alike_bounds, grouped};
use super::load::{Design, Sweep};
use super::merge::{Merged, PointRuns};
use super::spec::RandomNumbers;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::kernel::stats::{mean, quantile};
use sim_report::inference::Intervals;
use sim_report::metrics::Metric;
use sim_report::precision::{Bounds, Difference, Observation, Pairs, unpaired_difference};

/// Values of an axis shown one by one; with more, they are put into ranges.
pub(super) const VALUES_SHOWN: usize = 12;
/// Resamples behind an index's interval.
const RESAMPLES: u64 = 1_000;

/// The mean of a metric where an axis has one value.
#[derive(Clone, Debug, PartialEq)]
pub struct LevelMean {
    /// Position of the axis.
    pub axis: usize,
    /// The value, or the range of values.
    pub level: String,
    /// Points with it.
    pub points: usize,
    /// Mean over those points; the interval is over the replications that all of them have, each averaged over the
    /// points first.
    pub interval: Bounds,
}

/// Main effects of every axis on a metric, by axis and value in their order, each value compared with the others of
/// its axis as [`alike_bounds`] does.
pub fn bounded_effects(
    sweep: &Sweep,
    merged: &Merged,
    metric: &Metric,
    intervals: &mut Intervals,
) -> Vec<LevelMean> {
    let mut effects = Vec::new();
    for axis in 0..sweep.axes.len() {
        // Where the design changes one axis at a time, points that leave this axis alone are in none of its groups.
        let levels = Levels::new(sweep, axis, VALUES_SHOWN);
        let groups = grouped(merged, levels.names.len(), |point| levels.of(point));
        let alike = alike_bounds(sweep, &groups, &[axis], metric, intervals);
        for (level, name) in levels.names.into_iter().enumerate() {
            if let Some(interval) = alike.intervals[level] {
                effects.push(LevelMean { axis, level: name, points: alike.points[level], interval });
            }
        }
    }
    effects
}

/// A point against the first point of the design: paired by replication with common random numbers, otherwise as
/// independent samples. `None` where one of them does not have the metric.
pub fn difference(
    sweep: &Sweep,
    first: &PointRuns,
    point: &PointRuns,
    metric: &Metric,
    intervals: &mut Intervals,
) -> Option<Difference> {
    if !first.has(metric) || !point.has(metric) {
        return None;
    }
    let runs = [first, point].map(|point_runs| point_runs.observations(metric));
    between(metric, runs, sweep.random_numbers == RandomNumbers::Common, intervals)
}

/// The change between two series of replications, in which a run that failed is `None`.
pub(super) fn between(
    metric: &Metric,
    runs: [Vec<Option<Observation>>; 2],
    is_paired: bool,
    intervals: &mut Intervals,
) -> Option<Difference> {
    let runs = runs.map(Vec::into_iter);
    if is_paired {
        let [before, after] = runs;
        let (before, after): (Vec<_>, Vec<_>) = before.zip(after).filter_map(|(a, b)| a.zip(b)).unzip();
        return Pairs { metric, before: &before, after: &after }.difference(intervals);
    }
    let [before, after]: [Vec<Observation>; 2] = runs.map(|observations| observations.flatten().collect());
    unpaired_difference(metric, [&before, &after], intervals)
}

/// How much of a metric's variance over the cube an axis explains.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Index {
    /// Position of the axis.
    pub axis: usize,
    /// First-order index: the share explained by this axis alone.
    pub first: f64,
    /// Its 95 % bootstrap interval.
    pub first_interval: (f64, f64),
    /// Total index: the share that vanishes if this axis is fixed.
    pub total: f64,
    /// Its 95 % bootstrap interval.
    pub total_interval: (f64, f64),
}

/// Sobol indices of a metric; empty for other designs, and where a point has no value.
pub fn sobol_indices(sweep: &Sweep, merged: &Merged, metric: &Metric) -> Vec<Index> {
    let Design::SobolIndices(base) = sweep.design else { return Vec::new() };
    let of_row = |point: &usize| {
        let runs = &merged.points[*point];
        runs.has(metric).then(|| mean(&runs.values(metric))).flatten()
    };
    let values: Option<Vec<f64>> = sweep.rows.iter().map(of_row).collect();
    values.map_or_else(Vec::new, |values| indices(&values, base as usize, sweep.axes.len(), sweep.seed))
}

/// First-order indices by the estimator of Saltelli et al. (2010), table 2 (b), total ones by Jansen's (1999), (f)
/// there; intervals by resampling rows. `values` in the order of [`super::design::sobol_indices`].
pub fn indices(values: &[f64], base: usize, axes: usize, seed: u64) -> Vec<Index> {
    let centre = mean(&values[..2 * base]).unwrap_or(0.0);
    // Without the mean the products below are small: better conditioned, and the same in expectation.
    let at = |block: usize, row: usize| values[block * base + row] - centre;
    let estimate = |axis: usize, rows: &dyn Fn(usize) -> usize| {
        let (mut first, mut total, mut sum, mut squares) = (0.0, 0.0, 0.0, 0.0);
        for n in 0..base {
            let row = rows(n);
            let (a, b, mixed) = (at(0, row), at(1, row), at(2 + axis, row));
            first += b * (mixed - a);
            total += (a - mixed) * (a - mixed);
            sum += a + b;
            squares += a * a + b * b;
        }
        let n = base as f64;
        let variance = squares / (2.0 * n) - (sum / (2.0 * n)) * (sum / (2.0 * n));
        if variance > 0.0 { (first / n / variance, total / (2.0 * n) / variance) } else { (0.0, 0.0) }
    };
    let index = |axis: usize| {
        let (first, total) = estimate(axis, &|n| n);
        let resampled = |sample: u64| {
            let row = |n: usize| {
                let bits = draw(seed, Purpose::STATISTICS, (3 << 32) | sample, n as u64);
                uniform_below(bits, base as u64) as usize
            };
            estimate(axis, &row)
        };
        let samples: Vec<(f64, f64)> = (0..RESAMPLES).map(resampled).collect();
        let interval = |get: fn(&(f64, f64)) -> f64| {
            let list: Vec<f64> = samples.iter().map(get).collect();
            (quantile(&list, 0.025).unwrap_or(0.0), quantile(&list, 0.975).unwrap_or(0.0))
        };
        Index { axis, first, first_interval: interval(|s| s.0), total, total_interval: interval(|s| s.1) }
    };
    (0..axes).map(index).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweep::design;
    use sim_model::kernel::math;

    /// The function of Ishigami and Homma (a = 7, b = 0.1), whose indices are known in closed form: 0.3139, 0.4424
    /// and 0 of first order, 0.5576, 0.4424 and 0.2437 in total.
    #[test]
    fn the_indices_of_the_ishigami_function_are_found() {
        let base = 2_048;
        let f = |x: &Vec<f64>| {
            let x: Vec<f64> = x.iter().map(|u| (2.0 * u - 1.0) * std::f64::consts::PI).collect();
            let sine = math::sin(x[1]);
            math::sin(x[0]) + 7.0 * sine * sine + 0.1 * x[2] * x[2] * x[2] * x[2] * math::sin(x[0])
        };
        let values: Vec<f64> = design::sobol_indices(base, 3).iter().map(f).collect();
        let estimated = indices(&values, base as usize, 3, 1);
        for (index, (first, total)) in
            estimated.iter().zip([(0.3139, 0.5576), (0.4424, 0.4424), (0.0, 0.2437)])
        {
            // The error of 2,048 rows of a Sobol sequence, well below that of random ones (about 0.03).
            assert!((index.first - first).abs() < 0.02 && (index.total - total).abs() < 0.02, "{index:?}");
            assert!(index.first_interval.0 <= first + 0.02 && index.first_interval.1 >= first - 0.02);
        }
    }

    #[test]
    fn a_constant_has_no_indices() {
        let estimated = indices(&[3.0; 16 * 4], 16, 2, 1);
        assert!(estimated.iter().all(|i| i.first == 0.0 && i.total == 0.0));
    }
}
