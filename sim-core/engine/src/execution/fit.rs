//! Fitting a profile's costs to measured times. No run calls this.
//!
//! **Captures** non-negative least squares on relative errors, regularised towards prior costs where the measurements do not determine them, and
//! which costs those are. **Leaves out** interactions between classes. **Parameters** weights of rows and of the prior. **Source** Lawson and
//! Hanson, "Solving least squares problems" (1974). **Checked against** closed forms, and the Karush-Kuhn-Tucker (KKT) conditions on random
//! problems.

mod nnls;

use nalgebra::{DMatrix, DVector};
use petgraph::unionfind::UnionFind;

/// One measurement: `sum(units * price)` should be `time`.
#[derive(Clone, Debug, PartialEq)]
pub struct FitRow {
    /// Units of each class.
    pub units: Vec<f64>,
    /// Measured time, in the unit of the prices. Above zero.
    pub time: f64,
    /// Weight of this row's relative error, 1 for an ordinary one.
    pub weight: f64,
}

/// The result of [`solve`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct FittedCosts {
    /// The price of each class.
    pub prices: Vec<f64>,
    /// Whether the prices meet the KKT conditions up to rounding, which proves them optimal. If not, as when an input is
    /// not finite, they are the best that were found within the bounds.
    pub converged: bool,
}

/// Entries of the projector in [`undetermined`] count from this size. A diagonal entry is the undetermined share of a
/// price. With a much lower threshold, weak links chain most classes of real blocks into one group.
const INVOLVED: f64 = 1.0 / 6.0;

/// Prices `x >= 0` that minimise `sum(weight (units x / time - 1)^2) + prior_weight sum((x / prior - 1)^2)`.
///
/// A class whose prior is 0 is held at 0.
pub fn fit(rows: &[FitRow], prior: &[f64], prior_weight: f64) -> Vec<f64> {
    fit_above(rows, prior, prior_weight, 0.0)
}

/// Like [`fit`], with no price below `least` times its prior. Otherwise, of two classes that always occur together, the one that explains the times
/// slightly better would take the whole cost.
pub fn fit_above(rows: &[FitRow], prior: &[f64], prior_weight: f64, least: f64) -> Vec<f64> {
    solve(rows, prior, prior_weight, least).prices
}

/// The same as [`fit_above`], and whether the solver converged.
pub fn solve(rows: &[FitRow], prior: &[f64], prior_weight: f64, least: f64) -> FittedCosts {
    let (a, b) = system(rows, prior, prior_weight);
    let (factors, converged) = nnls::solve(&a, &b, least);
    FittedCosts {
        prices: factors.iter().zip(prior).map(|(factor, prior)| factor * prior).collect(),
        converged,
    }
}

/// The classes whose prices the rows do not determine, as groups of ascending indices. The rows cannot separate the
/// classes of one group from each other; they say little about a class that is listed alone.
///
/// A combination of prices is undetermined if the prior weighs at least as much in it as the rows do: it is a right singular
/// vector of the weighted rows, in units of the prior, with a singular value of at most `sqrt(prior_weight)`. The lower
/// bound plays no part. Classes whose prior is 0 are left out, and nothing is returned if an input is not finite.
pub fn undetermined(rows: &[FitRow], prior: &[f64], prior_weight: f64) -> Vec<Vec<usize>> {
    let (a, _) = system(rows, prior, prior_weight);
    let noise = f64::EPSILON * a.nrows() as f64 * a.norm();
    if a.is_empty() || !noise.is_finite() {
        return Vec::new();
    }
    let svd = a.svd_unordered(false, true);
    // The prior's own rows add `prior_weight` to the square of every singular value.
    let is_weak = |k: &usize| svd.singular_values[*k] <= (2.0 * prior_weight).sqrt() + noise;
    let weak: Vec<usize> = (0..prior.len()).filter(is_weak).collect();
    let basis = svd.v_t.expect("the vectors were asked for").select_rows(&weak);
    // Vectors with equal singular values mix unrelated groups. The projector onto their span does not.
    let projector = basis.tr_mul(&basis);
    let classes: Vec<usize> =
        (0..prior.len()).filter(|i| prior[*i] != 0.0 && projector[(*i, *i)] > INVOLVED).collect();
    let mut linked = UnionFind::new(prior.len());
    for &i in &classes {
        for &j in classes.iter().filter(|j| projector[(i, **j)].abs() > INVOLVED) {
            linked.union(i, j);
        }
    }
    let group = |i: usize| classes.iter().copied().filter(|j| linked.equiv(i, *j)).collect::<Vec<_>>();
    classes.iter().filter_map(|&i| Some(group(i)).filter(|group| group[0] == i)).collect()
}

/// `a` and `b` such that `|a y - b|^2` is the objective of [`fit`] at the prices `prior * y`: the measurements, then one
/// row per class for the prior.
fn system(rows: &[FitRow], prior: &[f64], prior_weight: f64) -> (DMatrix<f64>, DVector<f64>) {
    let weights = rows.iter().map(|row| row.weight).chain(prior.iter().map(|_| prior_weight));
    let b = DVector::from_vec(weights.map(f64::sqrt).collect());
    let a = DMatrix::from_fn(b.len(), prior.len(), |i, j| match rows.get(i) {
        Some(row) => b[i] * row.units[j] * prior[j] / row.time,
        None if i - rows.len() == j => b[i],
        None => 0.0,
    });
    (a, b)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::{DrawRng, Purpose, unit_f64};

    fn row(units: &[f64], time: f64) -> FitRow {
        FitRow { units: units.to_vec(), time, weight: 1.0 }
    }

    #[test]
    fn exact_measurements_give_exact_prices() {
        let rows = [row(&[1.0, 2.0], 8.0), row(&[3.0, 1.0], 9.0), row(&[5.0, 5.0], 25.0)];
        let prices = fit(&rows, &[1.0, 1.0], 1e-12);
        assert!((prices[0] - 2.0).abs() < 1e-6 && (prices[1] - 3.0).abs() < 1e-6, "{prices:?}");
    }

    #[test]
    fn prices_never_fall_below_zero() {
        // Unconstrained, the second price would be -1.
        let rows = [row(&[1.0, 0.0], 2.0), row(&[1.0, 1.0], 1.0)];
        let prices = fit(&rows, &[1.0, 1.0], 1e-12);
        assert!(prices[1].abs() < 1e-9 && prices[0] > 1.0, "{prices:?}");
    }

    #[test]
    fn no_price_falls_below_its_share_of_the_prior() {
        // The second price would be 0, and the first 2.
        let rows = [row(&[1.0, 0.0], 2.0), row(&[1.0, 1.0], 2.0)];
        let prices = fit_above(&rows, &[1.0, 1.0], 1e-12, 0.5);
        assert!((prices[1] - 0.5).abs() < 1e-9 && prices[0] < 2.0, "{prices:?}");
    }

    #[test]
    fn what_was_not_measured_keeps_its_prior() {
        let prices = fit(&[row(&[2.0, 0.0], 10.0)], &[1.0, 7.0], 1e-9);
        assert!((prices[0] - 5.0).abs() < 1e-6 && (prices[1] - 7.0).abs() < 1e-9, "{prices:?}");
    }

    #[test]
    fn one_class_has_the_price_of_the_closed_form() {
        // With s = units * prior / time, the price is prior * (sum(w s) + prior_weight) / (sum(w s^2) + prior_weight).
        let rows = [row(&[1.0], 2.0), FitRow { weight: 3.0, ..row(&[4.0], 4.0) }];
        let expected = 4.0 * (2.0 + 3.0 * 4.0 + 0.5) / (4.0 + 3.0 * 16.0 + 0.5);
        assert!((fit(&rows, &[4.0], 0.5)[0] - expected).abs() < 1e-12);
    }

    #[test]
    fn nearly_collinear_classes_get_their_exact_prices() {
        // The condition number is 4e5, so rounding costs about 1e-10.
        let rows = [row(&[1.0, 1.0], 5.0), row(&[1.0, 1.000_01], 5.000_03)];
        let prices = fit(&rows, &[1.0, 1.0], 0.0);
        assert!((prices[0] - 2.0).abs() < 1e-8 && (prices[1] - 3.0).abs() < 1e-8, "{prices:?}");
    }

    #[test]
    fn collinear_classes_share_the_time_in_proportion_to_their_priors() {
        let rows = [row(&[2.0, 1.0], 12.0), row(&[4.0, 2.0], 24.0)];
        let prices = fit(&rows, &[1.0, 2.0], 1e-12);
        assert!((prices[0] - 3.0).abs() < 1e-8 && (prices[1] - 6.0).abs() < 1e-8, "{prices:?}");
        // Without a prior, only their sum is determined.
        let FittedCosts { prices, converged } = solve(&rows, &[1.0, 2.0], 0.0, 0.0);
        assert!(converged && (2.0 * prices[0] + prices[1] - 12.0).abs() < 1e-12, "{prices:?}");
    }

    /// Up to 24 classes, whose priors span six orders of magnitude. Some are exact or near multiples of the one before.
    fn random_problem(seed: u64) -> (Vec<FitRow>, Vec<f64>) {
        let mut rng = DrawRng::new(seed, Purpose::STATISTICS, 0);
        let (classes, count) = (1 + rng.below(24) as usize, rng.below(40));
        let prior: Vec<f64> = (0..classes).map(|_| f64::from(1 << rng.below(20))).collect();
        let offsets: Vec<_> =
            prior.iter().map(|_| [0.0, 1e-9, 1e-4].get(rng.below(9) as usize).copied()).collect();
        let mut uniform = || unit_f64(rng.next_draw());
        let random_row = |_| {
            let mut units = vec![0.0; classes];
            for j in 0..classes {
                units[j] = match offsets[j].filter(|_| j > 0) {
                    Some(offset) => units[j - 1] * (3.0 + offset * uniform()),
                    None => (uniform() - 0.3).max(0.0) * 1e3 / prior[j],
                };
            }
            FitRow { units, time: 1e2 + 1e4 * uniform(), weight: 0.01 + uniform() }
        };
        ((0..count).map(random_row).collect(), prior)
    }

    #[test]
    fn solutions_of_random_problems_meet_the_kkt_conditions() {
        let (mut bound, mut free) = (0, 0);
        for seed in 0..600 {
            let (rows, prior) = random_problem(seed);
            let (prior_weight, least) =
                ([0.0, 1e-12, 1e-3][seed as usize % 3], [0.0, 0.1][seed as usize % 2]);
            let FittedCosts { prices, converged } = solve(&rows, &prior, prior_weight, least);
            assert!(converged, "seed {seed}");
            let ratio =
                |row: &FitRow| row.units.iter().zip(&prices).map(|(u, p)| u * p).sum::<f64>() / row.time;
            let factors: Vec<f64> = prices.iter().zip(&prior).map(|(price, prior)| price / prior).collect();
            let size = rows
                .iter()
                .map(|row| row.weight * (ratio(row) + 1.0) * (ratio(row) + 1.0))
                .sum::<f64>()
                + factors.iter().map(|factor| prior_weight * (factor + 1.0) * (factor + 1.0)).sum::<f64>();
            for (j, &factor) in factors.iter().enumerate() {
                // The first and second derivatives of the documented objective, halved.
                let (mut slope, mut curvature) = (prior_weight * (factor - 1.0), prior_weight);
                for row in &rows {
                    let share = row.units[j] * prior[j] / row.time;
                    slope += row.weight * share * (ratio(row) - 1.0);
                    curvature += row.weight * share * share;
                }
                assert!(factor >= least, "seed {seed}: {factors:?}");
                let is_bound = factor == least;
                let violation = if is_bound { -slope } else { slope.abs() };
                // The solver allows 1e-12 of a sum of 25 lengths, which is at most 5 times the root of `size`.
                assert!(violation <= 1e-11 * (curvature * size).sqrt(), "seed {seed}, class {j}: {slope}");
                *(if is_bound { &mut bound } else { &mut free }) += 1;
            }
        }
        assert!(bound > 1_000 && free > 1_000, "{bound} prices at the bound, {free} above it");
    }

    #[test]
    fn input_that_is_not_finite_does_not_converge() {
        for bad in [row(&[f64::NAN, 1.0], 1.0), row(&[1.0, 1.0], 0.0)] {
            let rows = [bad];
            assert_eq!(
                solve(&rows, &[2.0, 3.0], 0.1, 0.0),
                FittedCosts { prices: vec![0.0, 0.0], converged: false }
            );
            assert!(undetermined(&rows, &[2.0, 3.0], 0.1).is_empty());
        }
        assert_eq!(solve(&[], &[], 0.1, 0.0), FittedCosts { prices: vec![], converged: true });
    }

    #[test]
    fn collinear_classes_are_grouped_and_unmeasured_ones_stand_alone() {
        // 0 comes with 3, and 1 with 4. Class 2 is measured, 5 is not, and 6 is held at 0.
        let prior = [1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 0.0];
        let mut rows = vec![
            row(&[1.0, 0.0, 1.0, 2.0, 0.0, 0.0, 0.0], 4.0),
            row(&[2.0, 1.0, 0.0, 4.0, 1.0, 0.0, 0.0], 8.0),
            row(&[0.0, 1.0, 3.0, 0.0, 1.0, 0.0, 1.0], 5.0),
        ];
        for prior_weight in [0.0, 1e-3] {
            assert_eq!(undetermined(&rows, &prior, prior_weight), [vec![0, 3], vec![1, 4], vec![5]]);
        }
        rows.push(row(&[1.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0], 1.0));
        assert_eq!(undetermined(&rows, &prior, 1e-3), [vec![1, 4], vec![5]]);
    }

    #[test]
    fn a_price_is_undetermined_once_the_prior_outweighs_the_rows() {
        // The squared singular values are 1 and 0.01.
        let rows = [row(&[0.55, 0.45], 1.0), row(&[0.45, 0.55], 1.0)];
        assert!(undetermined(&rows, &[1.0, 1.0], 0.0099).is_empty());
        assert_eq!(undetermined(&rows, &[1.0, 1.0], 0.0101), [[0, 1]]);
    }
}
