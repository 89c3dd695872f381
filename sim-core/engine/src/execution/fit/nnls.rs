//! Least squares with a lower bound, by the active-set method of Lawson and Hanson, "Solving least squares problems"
//! (1974), chapter 23.

use nalgebra::{DMatrix, DVector};

/// A gradient counts as zero below this share of the terms that it is summed from: 4,500 times the machine epsilon.
const TOLERANCE: f64 = 1e-12;
/// A column of length 1 depends on the others if it is closer than this to their span.
const DEPENDENT: f64 = 1e-13;
/// Iterations allowed per variable; a few are usual.
const ITERATIONS_PER_VARIABLE: usize = 100;

/// The `x >= lower` that minimises `|a x - b|`, and whether it meets the Karush-Kuhn-Tucker (KKT) conditions.
///
/// `a` has at least as many rows as columns.
pub(super) fn solve(a: &DMatrix<f64>, b: &DVector<f64>, lower: f64) -> (DVector<f64>, bool) {
    let n = a.ncols();
    // With columns of length 1, rank and convergence do not depend on the units of the variables.
    let lengths = DVector::from_fn(n, |j, _| Some(a.column(j).norm()).filter(|l| *l > 0.0).unwrap_or(1.0));
    let unit = DMatrix::from_fn(a.nrows(), n, |i, j| a[(i, j)] / lengths[j]);
    // Most variables end above the bound, so all start free if they can. Otherwise they are freed one by one, which keeps
    // the free columns independent.
    let (mut x, mut free) = match least_squares(unit.clone(), b) {
        Some(x) => (x.zip_map(&lengths, |x, length| (x / length).max(lower)), (0..n).collect()),
        None => (DVector::repeat(n, lower), Vec::new()),
    };
    for _ in 0..=ITERATIONS_PER_VARIABLE * n {
        let Some(step) = least_squares(unit.select_columns(&free), &(b - a * &x)) else { break };
        let step = step.component_div(&lengths.select_rows(&free));
        // The first variable to reach its bound cuts the step short, and is no longer free.
        let blocking = (0..free.len())
            .filter(|k| x[free[*k]] + step[*k] < lower)
            .map(|k| (k, (lower - x[free[k]]) / step[k]))
            .min_by(|p, q| p.1.total_cmp(&q.1));
        let share = blocking.map_or(1.0, |(_, share)| share);
        for (j, step) in free.iter().zip(&step) {
            x[*j] = (x[*j] + share * step).max(lower);
        }
        if let Some((k, _)) = blocking {
            x[free.remove(k)] = lower;
            continue;
        }
        let descent = unit.tr_mul(&(b - a * &x));
        let violation = |j: &usize| if free.contains(j) { descent[*j].abs() } else { descent[*j] };
        let tolerance = TOLERANCE * (b.norm() + lengths.dot(&x.abs()));
        match (0..n).max_by(|i, j| violation(i).total_cmp(&violation(j))) {
            Some(worst) if violation(&worst) > tolerance => {
                // If it is free already, the next step corrects the rounding errors of this one.
                free.extend(Some(worst).filter(|worst| !free.contains(worst)));
            }
            _ => return (x, descent.iter().all(|slope| slope.is_finite())),
        }
    }
    (x, false)
}

/// The `x` that minimises `|a x - b|`; `None` unless the columns are independent.
///
/// It uses QR because nalgebra's SVD has inaccurate left singular vectors when columns are nearly collinear.
fn least_squares(a: DMatrix<f64>, b: &DVector<f64>) -> Option<DVector<f64>> {
    let (n, qr, mut rotated) = (a.ncols(), a.qr(), b.clone());
    qr.q_tr_mul(&mut rotated);
    let r = qr.unpack_r();
    let is_independent = (0..n).all(|j| r[(j, j)].abs() > DEPENDENT);
    r.solve_upper_triangular(&rotated.rows(0, n)).filter(|_| is_independent)
}
