//! Our samplers against those of `rand_distr` and `rand`, which share neither code nor generator with them.
//!
//! Each comparison is a seeded two-sample Kolmogorov-Smirnov test. It must accept our sampler, and reject it once a
//! parameter is 10 % too large. It detects a difference of 0.7 % between the distribution functions, so it says little
//! about tails beyond p99.

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use rand_distr::weighted::WeightedIndex;
use rand_distr::{Bernoulli, Distribution, Exp, LogNormal, Pareto, StandardNormal, StandardUniform, Uniform};
use sim_model::kernel::jitter::InverseCdf;
use sim_model::kernel::random::{self, DrawRng, Purpose, Weighted, Zipf};
use sim_model::kernel::time::SimDuration;

/// Size of each sample.
const N: usize = 200_000;
/// Significance level of one comparison; the test is conservative for discrete distributions. With fewer than 20
/// comparisons, correct samplers fail for less than 0.2 % of seeds.
const ALPHA: f64 = 1e-4;
const SEED: u64 = 1;

fn sorted_sample(draw: impl FnMut() -> f64) -> Vec<f64> {
    let mut sample: Vec<f64> = std::iter::repeat_with(draw).take(N).collect();
    sample.sort_by(f64::total_cmp);
    sample
}

/// The largest distance between the empirical distribution functions of two sorted samples.
fn ks_statistic(a: &[f64], b: &[f64]) -> f64 {
    let cdf = |sample: &[f64], x: f64| sample.partition_point(|y| *y <= x) as f64 / N as f64;
    a.iter().chain(b).map(|x| (cdf(a, *x) - cdf(b, *x)).abs()).fold(0.0, f64::max)
}

/// `ours` makes a sampler from a factor on one of its parameters.
#[track_caller]
fn assert_matches<S: Fn(u64) -> f64>(
    ours: impl Fn(f64) -> S,
    mut oracle: impl FnMut(&mut Xoshiro256PlusPlus) -> f64,
) {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(SEED);
    let expected = sorted_sample(|| oracle(&mut rng));
    let [right, wrong] = [1.0, 1.1].map(|factor| {
        let (sampler, mut rng) = (ours(factor), DrawRng::new(SEED, Purpose::STATISTICS, 0));
        ks_statistic(&sorted_sample(|| sampler(rng.next_draw())), &expected)
    });
    // For large samples, the statistic exceeds d with probability 2 exp(-N d^2).
    let critical = ((2.0 / ALPHA).ln() / N as f64).sqrt();
    assert!(right < critical, "the distributions differ by {right}; the critical value is {critical}");
    assert!(wrong > critical, "a wrong parameter passes with {wrong}; the critical value is {critical}");
}

#[test]
fn uniform_numbers_match() {
    assert_matches(|f| move |bits| f * random::unit_f64(bits), |rng| StandardUniform.sample(rng));
    let oracle = Uniform::new(0, 30).unwrap();
    assert_matches(
        |f| move |bits| random::uniform_below(bits, (30.0 * f) as u64) as f64,
        |rng| f64::from(oracle.sample(rng)),
    );
}

#[test]
fn bernoulli_trials_match() {
    let oracle = Bernoulli::new(0.3).unwrap();
    assert_matches(|f| move |bits| random::chance(bits, 0.3 * f).into(), |rng| oracle.sample(rng).into());
}

#[test]
fn exponential_numbers_and_durations_match() {
    let oracle = Exp::new(1.0 / 4e6).unwrap();
    assert_matches(|f| move |bits| random::exponential(bits, 4e6 * f), |rng| oracle.sample(rng));
    assert_matches(
        |f| move |bits| random::exponential_duration(bits, SimDuration((4e6 * f) as u64)).as_nanos() as f64,
        |rng| oracle.sample(rng),
    );
}

#[test]
fn normal_and_log_normal_numbers_match() {
    assert_matches(|f| move |bits| f * random::standard_normal(bits), |rng| StandardNormal.sample(rng));
    let oracle = LogNormal::new(3f64.ln(), 0.8).unwrap();
    assert_matches(|f| move |bits| random::log_normal(bits, 3.0, 0.8 * f), |rng| oracle.sample(rng));
}

#[test]
fn pareto_numbers_match() {
    let oracle = Pareto::new(2.0, 1.5).unwrap();
    assert_matches(|f| move |bits| random::pareto(bits, 2.0, 1.5 * f), |rng| oracle.sample(rng));
}

#[test]
fn weighted_choices_match() {
    let oracle = WeightedIndex::new([50, 0, 10, 40]).unwrap();
    let ours = |f: f64| {
        let table = Weighted::new([(50.0 * f) as u64, 0, 10, 40]).unwrap();
        move |bits| table.sample(bits) as f64
    };
    assert_matches(ours, |rng| oracle.sample(rng) as f64);
}

#[test]
fn zipf_ranks_match() {
    for exponent in [0.7, 1.0, 1.2] {
        let oracle = rand_distr::Zipf::new(1_000.0, exponent).unwrap();
        let ours = |f: f64| {
            let zipf = Zipf::new(1_000, exponent * f).unwrap();
            move |bits| zipf.sample(bits) as f64
        };
        // Our ranks begin at 0.
        assert_matches(ours, |rng| oracle.sample(rng) - 1.0);
    }
}

#[test]
fn shuffles_match() {
    // A permutation as a number: its digits. The wrong sampler leaves the last item in place.
    let permutation = |shuffle: &mut dyn FnMut(&mut [u32])| {
        let mut items = [1, 2, 3, 4];
        shuffle(&mut items);
        f64::from(items.iter().fold(0, |number, digit| 10 * number + digit))
    };
    let ours = |f: f64| {
        let length = (4.0 / f) as usize;
        move |bits| {
            permutation(&mut |items| DrawRng::new(bits, Purpose::GOSSIP, 0).shuffle(&mut items[..length]))
        }
    };
    assert_matches(ours, |rng| permutation(&mut |items| items.shuffle(rng)));
}

/// Exact in the fixed-point format of jitter tables, so that both samples have their atom at the same value.
const FLOOR: f64 = 0.875;

/// Compares both ways to read a jitter table. Interpolation moves its distribution function by less than 0.1 %.
#[track_caller]
fn assert_table_matches(table: impl Fn(f64) -> InverseCdf, oracle: impl Distribution<f64>) {
    let reads: [fn(&InverseCdf, u64) -> f64; 2] =
        [|table, bits| table.sample(bits).as_f64(), |table, bits| table.times(bits, 1_000_000) as f64 / 1e6];
    for read in reads {
        let ours = |f: f64| {
            let table = table(f);
            move |bits| read(&table, bits)
        };
        assert_matches(ours, |rng| oracle.sample(rng).max(FLOOR));
    }
}

#[test]
fn log_normal_jitter_matches() {
    // 2.326348 is the p99 of the standard normal distribution.
    let oracle = LogNormal::new(1.1f64.ln(), (2.5f64 / 1.1).ln() / 2.326_348).unwrap();
    assert_table_matches(|f| InverseCdf::log_normal(1.1, 2.5 * f, FLOOR).unwrap(), oracle);
}

#[test]
fn pareto_jitter_matches() {
    let oracle = Pareto::new(0.8, 2.0).unwrap();
    assert_table_matches(|f| InverseCdf::pareto(0.8, 2.0 * f, FLOOR).unwrap(), oracle);
}
