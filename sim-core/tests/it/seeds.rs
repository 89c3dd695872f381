//! The rule that adds seeds until an answer is resolved: its decisions, its coverage, and each interface that uses it.

use crate::common::sample;
use sim_core::compare::Side;
use sim_core::compare::replications::{PairProgress, replicate};
use sim_core::sweep::replicated::{self, Probing, Replicated};
use sim_core::sweep::{find, sensitivity};
use sim_core::{Changes, Library, Monitor, Scenario};
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, chance, draw, standard_normal};
use sim_report::metrics::{self, Metric, Missing, Value, Values};
use sim_report::outcome::{ArmRuns, Estimate};
use sim_report::seeds::{AnswerPart, BUDGET, Resolution, SEEDS_MAX, SEEDS_MIN};
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

const TIME: &Metric = metrics::ARRIVED_P50_MS;
/// A run of a few milliseconds, whose median varies by more than 10 % between seeds.
const NOISY: &str = r#"(version: 2, base: "broadcast", seed: 1, answer: "arrived_p50_ms", run: (blocks: 1, warm_up: 0),
    nodes: (count: 16), network: (links: Fifo, topology: RandomRegular(degree: 4)))"#;

fn time(value: f64) -> Values {
    Values::default().with(TIME, value.into())
}

/// Arms whose times repeat a pattern over the seeds.
fn arms(seeds: usize, patterns: &[&[f64]]) -> Vec<ArmRuns> {
    let runs = |pattern: &[f64]| pattern.iter().copied().cycle().take(seeds).map(time).collect();
    patterns.iter().enumerate().map(|(arm, pattern)| (arm.to_string(), runs(pattern))).collect()
}

fn open_parts(resolution: &Resolution) -> Vec<AnswerPart> {
    resolution.open.iter().map(|open| open.part.clone()).collect()
}

#[test]
fn seeds_double_while_an_interval_is_wide_and_the_budget_lasts() {
    let next =
        |seeds, pattern: &[f64], events| Resolution::of(TIME, &arms(seeds, &[pattern]), events).next(BUDGET);
    let (steady, noisy) = (&[99.0, 101.0][..], &[10.0, 190.0][..]);
    assert_eq!([next(1, steady, 1), next(4, steady, 1)], [Some(SEEDS_MIN), None]);
    assert_eq!([4, 8, 128].map(|seeds| next(seeds, noisy, 1)), [Some(8), Some(16), None]);
    assert_eq!([4, 6].map(|seeds| next(seeds, noisy, BUDGET / 6)), [Some(6), None]);
}

#[test]
fn a_seed_that_exceeds_the_budget_stays_the_only_one_and_leaves_the_answer_open() {
    let resolution = Resolution::of(TIME, &arms(1, &[&[100.0]]), 2 * BUDGET);
    assert_eq!((resolution.next(BUDGET), resolution.seeds_needed()), (None, Some(SEEDS_MIN)));
    assert!(resolution.sentence().is_some());
}

#[test]
fn the_advised_seeds_make_the_interval_narrow_enough() {
    // With a deviation of 20 %, t(0.975, n - 1) * 0.2 / sqrt(n) is below 0.1 from 18 seeds on. Skew may add some.
    let pattern = &[80.0, 120.0][..];
    let needed = Resolution::of(TIME, &arms(12, &[pattern]), 1).seeds_needed().expect("a number");
    assert!((18..=36).contains(&needed), "{needed}");
    assert_eq!(Resolution::of(TIME, &arms(needed as usize + 2, &[pattern]), 1).open, []);
}

#[test]
fn the_width_of_a_change_decides_and_its_significance_does_not() {
    let base = &[100.0; 4][..];
    // The differences are 0 ± 1.8, and 50 ± 28, where 10 % of the larger value is 15.
    let (insignificant, significant) = (&[99.0, 101.0][..], &[135.0, 165.0][..]);
    let resolution = Resolution::of(TIME, &arms(4, &[base, insignificant, significant]), 1);
    let changes = open_parts(&resolution).into_iter().filter(|part| matches!(part, AnswerPart::Change(_)));
    assert_eq!(changes.collect::<Vec<_>>(), [AnswerPart::Change("2".to_owned())]);
}

#[test]
fn an_arm_without_a_value_is_an_answer() {
    for reason in [Missing::NotApplicable, Missing::Censored, Missing::Unbounded, Missing::Failed] {
        let mut arms = arms(4, &[&[100.0], &[10.0, 190.0]]);
        arms[1].1[2] = Values::default().with(TIME, Value::Missing(reason));
        assert_eq!(Resolution::of(TIME, &arms, 1).open, [], "{reason:?}");
    }
}

#[test]
fn an_estimate_has_the_seeds_that_keep_up_if_others_do_not() {
    let (steady, growing) = (time(100.0), Values::default().with_growth(TIME, 0.1));
    let counted = |runs: &[Values]| {
        Estimate::of(TIME, runs, None).keeping_up.map(|some| (some.seeds, some.of, some.mean))
    };
    assert_eq!(counted(&[steady.clone(), growing.clone(), steady.clone()]), Some((2, 3, 100.0)));
    assert_eq!([counted(&[steady.clone(), steady]), counted(&[growing.clone(), growing])], [None; 2]);
}

#[test]
fn a_backlog_that_is_steady_is_resolved() {
    let run = |growth: f64| {
        Values::default()
            .with(metrics::ROLLUP_BACKLOG_GROWTH, growth.into())
            .with(metrics::ROLLUP_TX_PER_SECOND, 100.0.into())
    };
    let is_open = |growth: f64| {
        let arms = [(String::new(), [growth, -growth, growth, -growth].map(run).to_vec())];
        !Resolution::of(metrics::ROLLUP_BACKLOG_GROWTH, &arms, 1).open.is_empty()
    };
    assert_eq!([0.2, 5.0].map(is_open), [false, true]);
}

/// A run of 20 blocks, of which these are stale.
fn with_stale(blocks: usize) -> Values {
    let sizes = [metrics::BLOCKS_MEASURED, metrics::SLOTS_MEASURED, metrics::TURNS_MEASURED];
    let run = sizes.into_iter().fold(Values::default(), |run, size| run.with(size, 20.0.into()));
    run.with(metrics::STALE_SHARE, (blocks as f64 / 20.0).into())
}

#[test]
fn a_share_without_events_is_resolved_once_it_is_below_two_points() {
    // 1 - 0.025^(1/n) is 4.5 % for 80 blocks, and 1.1 % for 320.
    let is_open = |seeds| {
        let arms = [(String::new(), vec![with_stale(0); seeds])];
        !Resolution::of(metrics::STALE_SHARE, &arms, 1).open.is_empty()
    };
    assert_eq!([4, 16].map(is_open), [true, false]);
}

/// Asserts that the interval at which the rule stops contains the `truth` nine times in ten. `run` makes a run from random numbers.
fn assert_covers(metric: &Metric, truth: f64, run: impl Fn(&dyn Fn(u64) -> u64) -> Values) {
    let trials = sample(400_u32, 10_000);
    let covers = |trial: &u32| {
        let (mut arms, mut wanted) = ([(String::new(), Vec::new())], Some(SEEDS_MIN));
        while let Some(seeds) = wanted {
            for seed in arms[0].1.len() as u64..u64::from(seeds) {
                arms[0].1.push(run(&|counter| draw((*trial).into(), Purpose::STATISTICS, seed, counter)));
            }
            wanted = Resolution::of(metric, &arms, 1).next(BUDGET);
        }
        let estimate = Estimate::of(metric, &arms[0].1, None);
        estimate.low.zip(estimate.high).is_some_and(|(low, high)| (low..=high).contains(&truth))
    };
    let coverage = (0..trials).filter(covers).count() as f64 / f64::from(trials);
    let standard_error = math::sqrt(0.9 * 0.1 / f64::from(trials));
    assert!(coverage >= 0.9 - standard_error, "{metric}: {coverage}");
}

/// Coverage is lowest where the rule stops after about 20 seeds, which this deviation leads to.
const DEVIATION: f64 = 0.2;

#[test]
fn stopping_keeps_the_coverage_of_normal_seeds() {
    assert_covers(TIME, 100.0, |random| time(100.0 * (1.0 + DEVIATION * standard_normal(random(0)))));
}

#[test]
fn stopping_keeps_the_coverage_of_log_normal_seeds() {
    let mean = 100.0 * math::exp(DEVIATION * DEVIATION / 2.0);
    assert_covers(TIME, mean, |random| time(100.0 * math::exp(DEVIATION * standard_normal(random(0)))));
}

#[test]
fn stopping_keeps_the_coverage_of_rare_events() {
    let stale = |random: &dyn Fn(u64) -> u64| (0..20).filter(|block| chance(random(*block), 0.02)).count();
    assert_covers(metrics::STALE_SHARE, 0.02, |random| with_stale(stale(random)));
}

fn parse(text: &str, set: &[&str]) -> Scenario {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    Scenario::parse(text, "test.ron".as_ref(), &Library::default(), &changes).expect("a scenario")
}

fn run(scenario: &Scenario, probing: Probing, threads: usize) -> Replicated {
    let (threads, monitor) =
        (NonZeroUsize::new(threads).expect("some"), Monitor::new(scenario.plans().count()));
    replicated::run(scenario, probing, threads, &monitor).expect("it runs")
}

/// Asserts that a cheap answer has got more than its first seeds, and has not stopped early.
#[track_caller]
fn assert_continued(resolution: Option<&Resolution>) {
    let resolution = resolution.expect("the rule has decided");
    assert!(resolution.seeds > SEEDS_MIN, "{resolution:?}");
    assert!(resolution.open.is_empty() || resolution.seeds == SEEDS_MAX, "{resolution:?}");
}

#[test]
fn a_run_gets_seeds_until_it_is_resolved_and_equals_one_with_that_number() {
    let arm = r#"compare=[("far", { "network.latency": "2x" })]"#;
    let default = run(&parse(NOISY, &[arm]), Probing::Never, 2).analysis;
    assert_continued(default.resolution.as_ref());
    let seeds = format!("run.replications={}", default.table.seeds.len());
    let fixed = run(&parse(NOISY, &[arm, &seeds]), Probing::Never, 1).analysis;
    assert_eq!((fixed.table, fixed.resolution), (default.table, None));
}

#[test]
fn a_comparison_gets_the_seeds_of_the_same_run() {
    let scenario = parse(NOISY, &[r#"compare=[("far", { "network.latency": "2x" })]"#]);
    let [base, far] = [&scenario.base, &scenario.arms[0]]
        .map(|model| Side::of(&model.name, vec![(model.clone(), None)], None).expect("a side"));
    let (hosting, progress, cancel) =
        (NonZeroUsize::MIN.into(), PairProgress::default(), AtomicBool::new(false));
    let comparison = replicate([&base, &far], None, TIME, &hosting, &progress, &cancel);
    let comparison = comparison.expect("it runs");
    assert_continued(comparison.resolution.as_ref());
    assert_eq!(comparison.pairs.len(), run(&scenario, Probing::Never, 1).analysis.table.seeds.len());
}

#[test]
fn a_search_gets_seeds_until_its_limit_is_resolved() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("noisy.ron");
    std::fs::write(&file, NOISY).expect("written");
    let store = find::page::open(&folder.path().join("out")).expect("a folder");
    let progress = find::Progress::default();

    let asked = find::Asked {
        field: "network.latency_scale=1..64".to_owned(),
        until: vec!["arrived_p50 <= 1 s".to_owned()],
        precision_ppm: 500_000,
        ..find::Asked::default()
    };
    let mut extras = find::Extras::default();
    extras.skips_gains = true;
    let question = find::Question::read_with(&file, &asked, &extras).expect("a question");
    let answers = find::answer(&question, &store, NonZeroUsize::MIN, &progress, &|| 0.0).expect("it runs");
    let seeds = answers[0].limit.as_ref().expect("a limit").log.n;
    let is_open = answers[0].notes.iter().any(|note| note.resolution().is_some());
    assert!(seeds > 3 && (!is_open || seeds == SEEDS_MAX as usize), "{:?}", answers[0]);
}

#[test]
fn a_sensitivity_is_judged_by_the_same_rule() {
    let text = r#"(version: 2, base: "ideal-ethereum", answer: "block_interval_ms", run: (blocks: 2, warm_up: 0),
        nodes: (count: 12, hardware: "datacenter"), network: (topology: FullMesh), workload: Empty)"#;
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("steady.ron");
    std::fs::write(&file, text).expect("written");
    let store = find::page::open(&folder.path().join("out")).expect("a folder");
    let question = sensitivity::SensitivityQuestion::read(&file, &Default::default()).expect("a question");
    let answer = sensitivity::answer(&question, &store, NonZeroUsize::MIN, &Default::default(), &|| 0.0);
    let answer = answer.expect("it runs");
    let resolution = answer.resolution.expect("the rule has decided");
    assert!(resolution.open.is_empty() && answer.base.n == resolution.seeds as usize, "{resolution:?}");
}

#[test]
fn the_quickstart_is_resolved_within_the_budget() {
    if sample(false, true) {
        let analysis =
            run(&Scenario::load("quickstart").expect("it is shipped"), Probing::IfCheap, 2).analysis;
        assert_eq!(analysis.resolution.expect("the rule has decided").open, []);
        assert_eq!(analysis.bottleneck.name(), "latency");
    }
}
