//! The statistic of a defined metric over weighted values. No result depends on the order of the rows, which streaming changes.

use super::{Missing, Value};
use sim_model::model::metrics::Statistic;

/// A sum without rounding errors: Shewchuk (1997), "Adaptive precision floating-point arithmetic", section 2.4.
#[derive(Clone, Debug, Default)]
struct ExactSum {
    /// Non-overlapping parts, the smallest first.
    parts: Vec<f64>,
}

/// The rounded sum and its rounding error.
fn two_sum(a: f64, b: f64) -> (f64, f64) {
    let sum = a + b;
    let of_b = sum - a;
    (sum, (a - (sum - of_b)) + (b - of_b))
}

impl ExactSum {
    fn add(&mut self, mut term: f64) {
        self.parts.retain_mut(|part| {
            (term, *part) = two_sum(term, *part);
            *part != 0.0 && part.is_finite()
        });
        self.parts.push(term);
    }

    /// The nearest number; not finite after an overflow.
    fn value(&self) -> f64 {
        let (mut parts, mut sum) = (self.parts.iter().rev(), 0.0);
        while let Some(part) = parts.next() {
            let error;
            (sum, error) = two_sum(sum, *part);
            if error != 0.0 {
                // A tie was rounded to even. The smaller parts may put the exact sum beyond it.
                let is_beyond = parts.next().is_some_and(|next| (*next < 0.0) == (error < 0.0));
                let other = sum + 2.0 * error;
                return if is_beyond && other - sum == 2.0 * error { other } else { sum };
            }
        }
        sum
    }
}

/// One row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Term {
    /// Infinite if it depends on a time that was not reached. A condition is 0 or 1.
    pub value: f64,
    /// Positive.
    pub weight: f64,
    /// Whether an infinite value might have become finite in a longer run.
    pub is_censored: bool,
}

impl Term {
    /// Censored values rank after the observed ones and before those that failed, as in the built-in percentiles.
    fn order(&self, other: &Self) -> std::cmp::Ordering {
        let by_value = self.value.total_cmp(&other.value);
        by_value.then(other.is_censored.cmp(&self.is_censored)).then(self.weight.total_cmp(&other.weight))
    }

    fn missing(&self) -> Option<Missing> {
        self.value.is_infinite().then_some(if self.is_censored { Missing::Censored } else { Missing::Failed })
    }
}

/// A statistic of the rows so far. Only a percentile keeps them.
pub(super) struct Accumulator {
    statistic: Statistic,
    sum: ExactSum,
    weights: ExactSum,
    squared_weights: ExactSum,
    kept: Vec<Term>,
    /// The rows whose value is not zero.
    events: u64,
    missing: Option<Missing>,
}

impl Accumulator {
    pub fn new(statistic: Statistic) -> Self {
        let [sum, weights, squared_weights] = Default::default();
        Self { statistic, sum, weights, squared_weights, kept: Vec::new(), events: 0, missing: None }
    }

    pub fn add(&mut self, term: Term) {
        self.events += u64::from(term.value != 0.0);
        self.weights.add(term.weight);
        self.squared_weights.add(term.weight * term.weight);
        match (self.statistic, self.kept.first_mut()) {
            (Statistic::Min, Some(least)) => *least = std::cmp::min_by(*least, term, Term::order),
            (Statistic::Max, Some(most)) => *most = std::cmp::max_by(*most, term, Term::order),
            (Statistic::Min | Statistic::Max | Statistic::Percentile(_), _) => self.kept.push(term),
            _ if term.value.is_infinite() => self.missing = self.missing.max(term.missing()),
            _ => self.sum.add(term.value * term.weight),
        }
    }

    /// Notes a row for which the end of the run leaves open whether or how it counts.
    pub fn censor(&mut self) {
        self.missing = self.missing.max(Some(Missing::Censored));
    }

    /// The number of rows; with weights, the effective sample size of Kish (1965). For a total, the rows that add to it.
    pub fn sample_size(&self) -> f64 {
        if matches!(self.statistic, Statistic::Sum | Statistic::Rate) {
            return self.events as f64;
        }
        let weights = self.weights.value();
        Some(weights * weights / self.squared_weights.value()).filter(|size| size.is_finite()).unwrap_or(0.0)
    }

    /// The statistic, in which a rate is still a sum; `None` after an overflow.
    pub fn finish(mut self) -> Option<Value> {
        let weights = Some(self.weights.value()).filter(|weights| weights.is_finite())?;
        let of_term = |term: &Term| term.missing().map_or(Value::Number(term.value + 0.0), Value::Missing);
        let number = match self.statistic {
            _ if self.missing.is_some() => return self.missing.map(Value::Missing),
            Statistic::Sum | Statistic::Rate => self.sum.value(),
            _ if weights == 0.0 => return Some(Value::Missing(Missing::NotApplicable)),
            Statistic::Mean | Statistic::Share => self.sum.value() / weights,
            Statistic::Min | Statistic::Max => return self.kept.first().map(of_term),
            Statistic::Percentile(share) => {
                self.kept.sort_unstable_by(Term::order);
                let mut below = ExactSum::default();
                let reaches = |term: &&Term| {
                    below.add(term.weight);
                    // Weights such as 0.7 are rounded, which must not move a rank that is met exactly.
                    below.value() * 1e6 >= weights * share.0 as f64 * (1.0 - 4.0 * f64::EPSILON)
                };
                return self.kept.iter().find(reaches).map(of_term);
            }
        };
        number.is_finite().then_some(Value::Number(number))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::keys::units::Share;

    const NEVER: f64 = f64::INFINITY;

    /// Takes (value, weight); the rows from `censored_from` on are censored.
    fn of(statistic: Statistic, rows: &[(f64, f64)], censored_from: usize) -> Option<Value> {
        let mut accumulator = Accumulator::new(statistic);
        for (at, &(value, weight)) in rows.iter().enumerate() {
            accumulator.add(Term { value, weight, is_censored: at >= censored_from });
        }
        accumulator.finish()
    }

    #[test]
    fn a_sum_is_exact_in_any_order() {
        let half_ulp = f64::EPSILON / 2.0;
        for (mut terms, sum) in [([1e19, 1.0, -1e19], 1.0), ([1.0, half_ulp, 1e-40], 1.0 + f64::EPSILON)] {
            for turn in 0..6 {
                terms.swap(turn % 2, 2);
                assert_eq!(of(Statistic::Sum, &terms.map(|term| (term, 1.0)), 3), Some(Value::Number(sum)));
            }
        }
        assert_eq!(of(Statistic::Sum, &[(f64::MAX, 1.0), (f64::MAX, 1.0), (1.0, 1.0)], 3), None);
    }

    #[test]
    fn what_was_not_reached_ranks_last_and_has_no_mean() {
        let rows = [(NEVER, 1.0), (30.0, 1.0), (10.0, 7.0), (NEVER, 1.0)];
        let percentile = |percent: u64| of(Statistic::Percentile(Share(percent * 10_000)), &rows, 3).unwrap();
        let [censored, failed] = [Missing::Censored, Missing::Failed].map(Value::Missing);
        assert_eq!(
            [0, 70, 71, 80, 81, 91].map(percentile),
            [10.0.into(), 10.0.into(), 30.0.into(), 30.0.into(), censored, failed]
        );
        assert_eq!(of(Statistic::Mean, &rows, 3), Some(failed));
        assert_eq!(of(Statistic::Mean, &rows[1..], 0), Some(censored));
        assert_eq!(of(Statistic::Mean, &rows[1..3], 0), Some(12.5.into()));
        assert_eq!(
            [Statistic::Min, Statistic::Max].map(|statistic| of(statistic, &rows, 3)),
            [Some(10.0.into()), Some(failed)]
        );
    }
}
