//! Statistics over replications: Student's t, the jackknife and exact binomial bounds. [`super::precision`] makes the intervals of
//! metrics from them. Transcendental functions go through `kernel::math`, so every machine gets the same numbers.

use sim_model::kernel::math;
use sim_model::kernel::stats::{deviation, mean};

/// Distribution function of Student's t with `freedom` degrees of freedom.
pub fn t_cdf(t: f64, freedom: f64) -> f64 {
    let tail = 0.5 * incomplete_beta(freedom / 2.0, 0.5, freedom / (freedom + t * t));
    if t < 0.0 { tail } else { 1.0 - tail }
}

/// The t with `t_cdf(t) = p`, by bisection; infinite at 0 and 1.
pub fn t_quantile(p: f64, freedom: f64) -> f64 {
    if p < 0.5 {
        return -t_quantile(1.0 - p, freedom);
    }
    if p >= 1.0 {
        return f64::INFINITY;
    }
    let (mut low, mut high) = (0.0, 1.0);
    while t_cdf(high, freedom) < p && high < 1e12 {
        (low, high) = (high, high * 2.0);
    }
    for _ in 0..80 {
        let middle = 0.5 * (low + high);
        if t_cdf(middle, freedom) < p { low = middle } else { high = middle }
    }
    0.5 * (low + high)
}

/// The exact (Clopper-Pearson) confidence interval of a share, from `events` among `trials`. Without trials it is 0 to 1.
pub fn binomial_bounds(events: f64, trials: f64, confidence: f64) -> [f64; 2] {
    let (tail, others) = ((1.0 - confidence) / 2.0, trials - events);
    [
        if events > 0.0 { beta_quantile(events, others + 1.0, tail) } else { 0.0 },
        if others > 0.0 { beta_quantile(events + 1.0, others, 1.0 - tail) } else { 1.0 },
    ]
}

fn beta_quantile(a: f64, b: f64, p: f64) -> f64 {
    // Most shares have no event or only events, and these have closed forms.
    if a == 1.0 {
        return 1.0 - math::exp(math::ln_1p(-p) / b);
    }
    if b == 1.0 {
        return math::exp(math::ln(p) / a);
    }
    let (mut low, mut high) = (0.0, 1.0);
    for _ in 0..50 {
        let middle = 0.5 * (low + high);
        if incomplete_beta(a, b, middle) < p { low = middle } else { high = middle }
    }
    0.5 * (low + high)
}

/// Regularised incomplete beta function by Lentz's continued fraction (DLMF 8.17.22).
fn incomplete_beta(a: f64, b: f64, x: f64) -> f64 {
    if x <= 0.0 || x >= 1.0 {
        return if x <= 0.0 { 0.0 } else { 1.0 };
    }
    // The fraction converges fast below this; above, the symmetric one does.
    if x > (a + 1.0) / (a + b + 2.0) {
        return 1.0 - incomplete_beta(b, a, 1.0 - x);
    }
    let log =
        a * math::ln(x) + b * math::ln_1p(-x) + math::ln_gamma(a + b) - math::ln_gamma(a) - math::ln_gamma(b);
    const TINY: f64 = 1e-300;
    let guard = |v: f64| if v.abs() < TINY { TINY } else { v };
    let (mut c, mut d) = (1.0, 1.0 / guard(1.0 - (a + b) * x / (a + 1.0)));
    let mut fraction = d;
    for m in 1..500 {
        let m = f64::from(m);
        let even = m * (b - m) * x / ((a + 2.0 * m - 1.0) * (a + 2.0 * m));
        d = 1.0 / guard(1.0 + even * d);
        c = guard(1.0 + even / c);
        fraction *= d * c;
        let odd = -(a + m) * (a + b + m) * x / ((a + 2.0 * m) * (a + 2.0 * m + 1.0));
        d = 1.0 / guard(1.0 + odd * d);
        c = guard(1.0 + odd / c);
        fraction *= d * c;
        if (d * c - 1.0).abs() < 1e-15 {
            break;
        }
    }
    math::exp(log) * fraction / a
}

/// A mean with its confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Interval {
    /// Number of values.
    pub n: usize,
    /// Mean.
    pub mean: f64,
    /// Half the interval's width; `None` for a single value.
    pub half: Option<f64>,
}

impl Interval {
    /// Lower end.
    pub fn low(&self) -> Option<f64> {
        self.half.map(|half| self.mean - half)
    }

    /// Upper end.
    pub fn high(&self) -> Option<f64> {
        self.half.map(|half| self.mean + half)
    }
}

/// Two-sided t-intervals at one confidence level; quantiles are cached by degrees of freedom.
#[derive(Clone, Debug)]
pub struct Intervals {
    confidence: f64,
    quantiles: Vec<Option<f64>>,
}

impl Intervals {
    /// For a confidence such as 0.95.
    pub fn new(confidence: f64) -> Self {
        Self { confidence, quantiles: Vec::new() }
    }

    /// The confidence, such as 0.95.
    pub fn confidence(&self) -> f64 {
        self.confidence
    }

    pub(super) fn quantile(&mut self, freedom: usize) -> f64 {
        if self.quantiles.len() <= freedom {
            self.quantiles.resize(freedom + 1, None);
        }
        let p = 0.5 + self.confidence / 2.0;
        *self.quantiles[freedom].get_or_insert_with(|| t_quantile(p, freedom as f64))
    }

    /// The mean and its interval: `mean ± t s / sqrt(n)`. `None` without values.
    pub fn of(&mut self, values: &[f64]) -> Option<Interval> {
        let n = values.len();
        let half = deviation(values).map(|s| self.quantile(n - 1) * s / math::sqrt(n as f64));
        Some(Interval { n, mean: mean(values)?, half })
    }

    /// Half the width of the jackknife interval of an estimate, from its values with each seed left out in turn.
    pub fn jackknife(&mut self, left_out: &[f64]) -> Option<f64> {
        Some(self.of(left_out)?.half? * (left_out.len() - 1) as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two-sided 95 % and 99 % points as printed in every table of Student's t (three decimals).
    #[test]
    fn t_quantiles_match_the_printed_tables() {
        let table = [
            (1.0, 12.706, 63.657),
            (2.0, 4.303, 9.925),
            (4.0, 2.776, 4.604),
            (9.0, 2.262, 3.250),
            (29.0, 2.045, 2.756),
            (120.0, 1.980, 2.617),
        ];
        for (freedom, p95, p99) in table {
            assert!((t_quantile(0.975, freedom) - p95).abs() < 6e-4, "{freedom}");
            assert!((t_quantile(0.995, freedom) - p99).abs() < 6e-4, "{freedom}");
            assert!((t_quantile(0.025, freedom) + p95).abs() < 6e-4);
        }
        // Cauchy: the quantile is tan(pi (p - 1/2)); many degrees of freedom: the normal distribution.
        assert!((t_quantile(0.9, 1.0) - 3.077_683_537_175_253).abs() < 1e-9);
        assert!((t_quantile(0.975, 1e7) - math::normal_quantile(0.975)).abs() < 1e-6);
    }

    /// No event and all events have closed forms. Many trials approach the normal approximation.
    #[test]
    fn binomial_bounds_match_closed_forms() {
        let unseen = 1.0 - math::exp(math::ln(0.025) / 30.0);
        let normal = 1.96 * math::sqrt(0.21 / 1e7);
        let cases = [
            (0.0, 30.0, [0.0, unseen]),
            (30.0, 30.0, [1.0 - unseen, 1.0]),
            (1.0, 2.0, [1.0 - math::sqrt(0.975), math::sqrt(0.975)]),
            (3e6, 1e7, [0.3 - normal, 0.3 + normal]),
            (0.0, 0.0, [0.0, 1.0]),
        ];
        for (events, trials, [low, high]) in cases {
            let bounds = binomial_bounds(events, trials, 0.95);
            assert!(
                (bounds[0] - low).abs() < 1e-6 && (bounds[1] - high).abs() < 1e-6,
                "{events} of {trials}: {bounds:?}"
            );
        }
    }

    #[test]
    fn an_interval_matches_a_hand_computation() {
        // Mean 5, s = sqrt(10/4), t(0.975, 4) = 2.776.
        let interval = Intervals::new(0.95).of(&[3.0, 4.0, 5.0, 6.0, 7.0]).unwrap();
        assert_eq!((interval.n, interval.mean), (5, 5.0));
        assert!((interval.half.unwrap() - 2.776 * 1.581_138_8 / 2.236_068).abs() < 1e-3);
        assert_eq!(Intervals::new(0.95).of(&[2.0]).unwrap().half, None);
        assert_eq!(Intervals::new(0.95).of(&[]), None);
    }

    #[test]
    fn the_jackknife_interval_of_a_mean_is_its_t_interval() {
        let (values, mut intervals) = ([3.0, 4.0, 8.0], Intervals::new(0.95));
        let half = intervals.jackknife(&values.map(|value| (15.0 - value) / 2.0)).unwrap();
        assert!((half - intervals.of(&values).unwrap().half.unwrap()).abs() < 1e-9);
    }
}
