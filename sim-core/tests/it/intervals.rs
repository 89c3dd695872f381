//! Confidence intervals cover the truth as often as they say, and a bottleneck is named only if the seeds show it.

use crate::common::uniform::{parse, summary_of};
use crate::common::{draw, sample};
use sim_core::sweep::replicated::{self, Probing, Replicated};
use sim_core::sweep::{self, RunOptions, Store, Sweep, SweepChanges, SweepProgress};
use sim_core::{Changes, Library, Monitor, Scenario};
use sim_model::kernel::math;
use sim_model::kernel::stats::mean;
use sim_report::bottleneck::{Bottleneck, UNRESOLVED};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric, NamedValues, Value};
use sim_report::outcome::{Estimate, Values, values_of};
use sim_report::precision::{Bounds, Observation};
use std::num::NonZeroUsize;

/// The minimum acceptable coverage for 95 % intervals from three seeds.
const COVERAGE_MIN: f64 = 0.9;

/// Builders withhold 3 % of the payloads.
const WITHHOLDING: &str = r#"(version: 2, base: "ideal-glamsterdam", seed: 1, answer: "empty_share", workload: Empty,
    run: (blocks: 10, warm_up: 1, replications: 3), nodes: (count: 24), chain: (builders: (count: 4)),
    consensus: Slots(aggregate_by: "6 s", boost: 0.4, payload: Later(due: "6 s", votes: "9 s", withheld: 0.03)))"#;

/// A metric whose interval is the plain t interval.
const PLAIN: &str = "rollup_tx_per_second";

fn metric(name: &str) -> &'static Metric {
    metrics::find(name).expect("a metric")
}

fn run(text: &str, set: &[&str], probing: Probing) -> Replicated {
    let changes = Changes { set: set.iter().map(ToString::to_string).collect(), ..Changes::default() };
    let scenario =
        Scenario::parse(text, "test.ron".as_ref(), &Library::default(), &changes).expect("a scenario");
    let scenario = Scenario { replications: scenario.replications.or(Some(1)), ..scenario };
    replicated::run(&scenario, probing, NonZeroUsize::MIN, &Monitor::new(1 + scenario.arms.len()))
        .expect("it runs")
}

/// The share of 1,000 tables of three seeds whose interval contains `truth`. A seed has 10 blocks and gets its value from uniform draws.
fn coverage(name: &str, truth: f64, value: impl Fn(&mut dyn FnMut() -> f64) -> f64) -> f64 {
    let (metric, random, mut intervals) = (metric(name), draw(1), Intervals::new(0.95));
    let mut counter = 0..;
    let mut uniform =
        || ((random(counter.next().expect("endless")) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;

    let covers = |_: &u32| {
        let seeds = [(); 3].map(|()| {
            let value = value(&mut uniform);
            Observation::of(metric, &Values::from_fn(|_| 10.0.into()).with(metric, value.into()))
                .expect("a value")
        });
        let [low, high] =
            Bounds::of(metric, &seeds, &mut intervals).and_then(|bounds| bounds.ends).expect("an interval");
        assert!(low >= 0.0 && (high <= 1.0 || !name.ends_with("share")), "{seeds:?}: {low} to {high}");
        (low..=high).contains(&truth)
    };
    (0..1_000).filter(covers).count() as f64 / 1_000.0
}

#[test]
fn shares_of_blocks_and_of_votes_are_covered() {
    for share in [0.01, 0.03, 0.1, 0.5] {
        let of_blocks =
            |uniform: &mut dyn FnMut() -> f64| (0..10).filter(|_| uniform() < share).count() as f64 / 10.0;
        // The same 2 % of the votes are always late, and all of them are when a block is.
        let of_votes = |share: f64| 0.02 + 0.98 * share;
        let coverages = [
            coverage("empty_share", share, of_blocks),
            coverage("missed_votes_share", of_votes(share), |uniform| of_votes(of_blocks(uniform))),
        ];
        assert!(coverages.iter().all(|covered| *covered >= COVERAGE_MIN), "{share}: {coverages:?}");
    }
}

#[test]
fn a_skewed_p95_is_covered_where_a_t_interval_is_not() {
    let lognormal =
        |uniform: &mut dyn FnMut() -> f64| 500.0 + 50.0 * math::exp(math::normal_quantile(uniform()));
    let [tail, plain] =
        ["verified_p95_ms", PLAIN].map(|name| coverage(name, 500.0 + 50.0 * math::exp(0.5), lognormal));
    assert!(tail >= COVERAGE_MIN && plain < COVERAGE_MIN, "{tail} and {plain}");
}

/// The share of the consecutive triples of `runs` whose interval contains `truth`.
fn coverage_of_runs(metric: &Metric, runs: &[Values], truth: f64) -> f64 {
    let covers = |seeds: &&[Values]| {
        let Estimate { low, high, .. } = Estimate::of(metric, seeds, None);
        (low.expect("an interval")..=high.expect("an interval")).contains(&truth)
    };
    runs.chunks(3).filter(covers).count() as f64 / (runs.len() / 3) as f64
}

/// How often the interval of a relative change contains the truth, in 1,000 tables of three seeds. The baseline is 56 ± 13.
fn coverage_of_change(name: &str, truth: f64, arm: impl Fn(f64, f64) -> f64) -> f64 {
    let (metric, random, mut counter) = (metric(name), draw(2), 0..);
    let mut normal = || {
        math::normal_quantile(
            ((random(counter.next().expect("endless")) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64,
        )
    };
    let run = |value: f64| Values::from_fn(|_| Value::Number(value));
    let covers = |_: &u32| {
        let base = [(); 3].map(|()| 56.0 + 13.0 * normal());
        let other = base.map(|base| run(arm(base, normal())));
        let [low, high] =
            Estimate::of(metric, &other, Some(&base.map(run))).relative_ends.expect("an interval");
        low.is_none_or(|low| low <= truth) && high.is_none_or(|high| truth <= high)
    };
    (0..1_000).filter(covers).count() as f64 / 1_000.0
}

#[test]
fn a_change_from_the_base_is_covered_and_not_too_often() {
    let coverages = |name: &str| {
        [
            coverage_of_change(name, 500.0 / 56.0, |base, _| base + 500.0),
            coverage_of_change(name, -0.5, |_, noise| 28.0 + 0.2 * noise),
            coverage_of_change(name, 0.2, |base, noise| 1.2 * base + noise),
        ]
    };
    let (plain, of_time) = (coverages(PLAIN), coverages("mean_build_ms"));
    assert!(plain.iter().all(|covered| (COVERAGE_MIN..0.99).contains(covered)), "{plain:?}");
    // The interval of a mean time allows for skew, which these values lack.
    assert!(of_time.iter().all(|covered| *covered >= COVERAGE_MIN), "{of_time:?}");
}

/// One block in 14 has a slow proposer, so 27 % of the tables of 18 blocks have none. The arm saves 47 % of such a block's time,
/// and 12 % of the others'.
#[test]
fn a_change_in_a_tail_is_covered_although_most_of_it_is_in_rare_blocks() {
    let (p95, random, mut counter) = (metrics::VERIFIED_P95_MS, draw(4), 0..);
    let mut uniform =
        || ((random(counter.next().expect("endless")) >> 11) as f64 + 0.5) / (1_u64 << 53) as f64;
    let mut block = || {
        let usual_ms = 500.0 * math::exp(0.15 * math::normal_quantile(uniform()));
        let noise = math::exp(0.03 * math::normal_quantile(uniform()));
        let [base, arm] = if uniform() < 0.07 { [6.0, 6.0 * 0.53] } else { [1.0, 0.88] };
        [base * usual_ms, arm * usual_ms * noise]
    };
    let slowest = |_| (0..6).map(|_| block()).fold([0.0_f64; 2], |[a, b], [c, d]| [a.max(c), b.max(d)]);
    let seeds: Vec<[f64; 2]> = (0..3_000).map(slowest).collect();
    let [base, arm] = [0, 1].map(|side| seeds.iter().map(|seed| seed[side]).sum::<f64>());
    let truth = arm / base - 1.0;
    let covers = |table: &&[[f64; 2]]| {
        let [before, after] =
            [0, 1].map(|side| Vec::from_iter(table.iter().map(|seed| Observation::sized(seed[side], 6.0))));
        let ends = Estimate::of_observations(p95, Some(&after[..]), Some(&before[..])).relative_ends;
        let [low, high] = ends.expect("an interval").map(|end| end.expect("a time is bounded"));
        (low..=high).contains(&truth)
    };
    let covered = seeds.chunks(3).filter(covers).count() as f64 / 1_000.0;
    assert!(truth < -0.3 && covered >= COVERAGE_MIN, "{covered} of the intervals contain {truth}");
}

/// The p95 of six blocks is that of the slowest, and a few proposers have residential connections.
const RARE_SLOW_PROPOSERS: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 6, warm_up: 1), nodes: (count: 30),
    chain: (gas_limit: "20 Mgas"), workload: Fill(Calldata), compare: [("2x bandwidth", { "network.bandwidth": 2 })])"#;

/// Asserts for each of the `times` that the intervals of any three consecutive seeds are positive and cover what all seeds give.
fn assert_times_are_covered(set: &[&str], times: &[&Metric]) {
    let arms = run(RARE_SLOW_PROPOSERS, set, Probing::Never).arms;
    let (base, arm) = (&arms[0].1[..], &arms[1].1[..]);
    for metric in times {
        let all = Estimate::of(metric, arm, Some(base));
        let (value, difference) = (all.mean.expect("a mean"), all.difference.expect("a change"));
        let mut counts = [0; 3];
        for (base, arm) in base.windows(3).zip(arm.windows(3)) {
            let estimate = Estimate::of(metric, arm, Some(base));
            let of_value = [estimate.low, estimate.high].map(|end| end.expect("an interval"));
            let relative = estimate.relative_ends.expect("an interval").map(|end| end.expect("a bound"));
            assert!(of_value[0] > 0.0 && relative[0] > -1.0, "{metric}: {estimate:?}");
            let cases = [
                (of_value, value),
                (estimate.difference_ends.expect("an interval"), difference),
                (relative, difference / (value - difference)),
            ];
            for (count, ([low, high], truth)) in counts.iter_mut().zip(cases) {
                *count += usize::from((low..=high).contains(&truth));
            }
        }
        let coverages = counts.map(|count| count as f64 / (base.len() - 2) as f64);
        println!("{metric}, {set:?}: {coverages:?} for the value, the difference and the relative change");
        assert!(coverages.iter().all(|covered| *covered >= COVERAGE_MIN), "{metric}: {coverages:?}");
    }
}

#[test]
fn a_simulated_tail_and_its_change_are_covered_and_positive() {
    let seeds = format!("run.replications={}", sample(48, 300));
    assert_times_are_covered(&[&seeds], &[metrics::VERIFIED_P95_MS, metrics::FINAL_P95_MS]);
}

#[test]
#[ignore = "800 runs; the step `coverage` of .ci/full"]
fn nominal_95_percent_intervals_of_tails_and_their_changes_cover_the_truth() {
    for blocks in ["run.blocks=6", "run.blocks=30"] {
        assert_times_are_covered(&[blocks, "run.replications=200"], &[metrics::VERIFIED_P95_MS]);
    }
}

#[test]
fn a_slow_block_that_is_too_rare_to_set_a_tail_widens_its_interval() {
    let one_late_block = r#"(version: 2, host: None, base: "ideal-ethereum", seed: 1, nodes: (count: 24), workload: Empty,
        run: (blocks: 30, warm_up: 0), chain: (publication: (at: "0 s", missed: 0)),
        interventions: [(at: "54 s", change: Behave(of: All, publishes_late: "2 s")),
            (at: "66 s", change: Behave(of: All, publishes_late: "0 s"))])"#;
    let (p95, measured) = (metrics::VERIFIED_P95_MS, values_of(&summary_of(one_late_block, &[])));
    let (p95_ms, late) = (measured.number(p95).expect("a value"), Values::from(NamedValues::from(measured)));
    let punctual = late.clone().with(p95, p95_ms.into());
    let estimate = Estimate::of(p95, &[late, punctual.clone(), punctual], None);
    // The block is more than 5 times the p95 later, which is the most that counts, in 2 of 4 runs.
    let factor = estimate.high.expect("an interval") / p95_ms;
    assert!(p95_ms < 330.0 && (factor - (1.0 + 5.0 * 2.0 / 4.0)).abs() < 1e-6, "{estimate:?}");
}

/// One of 30 equal validators is down, and 44 % of the tables of 24 slots have none of its slots.
#[test]
fn a_throughput_is_covered_although_no_seed_has_a_missed_slot() {
    let text = r#"(version: 2, base: "ideal-ethereum", seed: 1, answer: "gas_per_second", run: (blocks: 8, warm_up: 1),
        nodes: (count: 30, hardware: "datacenter", stake: Equal), chain: (gas_limit: "6 Mgas"), workload: Fill(Hashes),
        interventions: [(at: "0 s", change: Kill(Node(7)))])"#;
    let seeds = format!("run.replications={}", sample(30, 180));
    let runs = run(text, &[&seeds], Probing::Never).arms.remove(0).1;
    let covered = coverage_of_runs(metrics::GAS_PER_SECOND, &runs, 6e6 / 12.0 * 29.0 / 30.0);
    assert!(covered >= COVERAGE_MIN, "{covered}");
}

#[test]
fn a_constant_delay_is_an_uncertain_share_of_an_uncertain_base() {
    let text = r#"(version: 2, host: None, base: "ideal-ethereum", seed: 1, answer: "arrived_p50_ms", nodes: (count: 24), workload: Empty,
        run: (blocks: 3, warm_up: 0, replications: 3), chain: (publication: (at: "0 s", missed: 0)),
        compare: [("later", { "chain.publication.at": "500 ms" })])"#;
    let Replicated { analysis, arms, .. } = run(text, &[], Probing::Never);
    let (base, later) = (&analysis.table.arms[0].estimates[0], &analysis.table.arms[1].estimates[0]);
    let values: Vec<f64> = arms[0].1.iter().filter_map(|run| run.number(metrics::ARRIVED_P50_MS)).collect();
    let plain = Intervals::new(0.95).of(&values).expect("a mean");
    let [least, most] = [plain.high(), plain.low()].map(|ms| 500.0 / ms.expect("an interval").max(0.0));
    // The baseline's own interval is on a logarithmic scale, and limits how large the share can be.
    let expected = [least, most.min(later.high.expect("an interval") / base.low.expect("an interval") - 1.0)];
    let ends = later.relative_ends.expect("an interval").map(|end| end.expect("a bound"));
    assert!(ends.iter().zip(expected).all(|(a, b)| (a / b - 1.0).abs() < 1e-3), "{ends:?}, {expected:?}");
}

/// One of 20 nodes is down. Its empty slots cost all votes, and three seeds of ten slots often have none.
#[test]
fn a_change_in_a_share_of_votes_is_covered() {
    let (metric, random, mut counter) = (metric("missed_votes_share"), draw(3), 0..);
    let run = |value: f64| Values::from_fn(|_| 10.0.into()).with(metric, value.into());
    let covers = |_: &u32| {
        let mut empty_share =
            || counter.by_ref().take(10).filter(|nth| random(*nth).is_multiple_of(20)).count() as f64 / 10.0;
        let arm = [(); 3].map(|()| run(0.05 + 0.95 * empty_share()));
        let estimate = Estimate::of(metric, &arm, Some(&[0.0; 3].map(run)));
        let [low, high] = estimate.difference_ends.expect("an interval");
        (low..=high).contains(&0.0975)
    };
    let covered = (0..1_000).filter(covers).count() as f64 / 1_000.0;
    assert!(covered >= COVERAGE_MIN, "{covered}");
}

/// One of twelve leaders publishes late, and a run has so few turns that most tables have one such turn or none.
#[test]
fn shares_and_counts_of_what_one_leader_causes_are_covered() {
    let text = r#"(version: 2, host: None, base: "hotstuff", nodes: (count: 12), chain: (slot: "1 s"), network: (connections: (), latency: "uniform-100ms",
        latency_scale: 0.1, jitter: Off, topology: FullMesh, gossip: Direct), workload: Opaque(rate: "30 tx/s", bundle: "200 ms"),
        interventions: [(at: "0 s", change: Behave(of: Node(0), publishes_late: "300 ms"))],
        metrics: [
            (name: "late_share", table: "blocks", statistic: Share, value: "published_ns - slot_start_ns > 2e8"),
            (name: "some_share", table: "blocks", statistic: Mean, value: "if(published_ns - slot_start_ns > 2e8, 1, 0)", filter: "slot > 3"),
            (name: "bracketed_share", table: "blocks", statistic: Mean, value: "(if(published_ns - slot_start_ns > 2e8, 1, 0))"),
            (name: "late_cost", table: "blocks", statistic: Sum, value: "if(published_ns - slot_start_ns > 2e8, 1000, 0)"),
            (name: "late_blocks", table: "blocks", statistic: Sum, value: "1", filter: "published_ns - slot_start_ns > 2e8"),
            (name: "slow_share", table: "transactions", statistic: Share, value: "included_ns - submitted_ns > 1.25e9"),
        ])"#;
    let seeds = format!("run.replications={}", sample(60, 600));
    let in_turns = ["consensus=Voting(window: 4, timeout: \"9 s\")", "run.blocks=8", "run.warm_up=3"];
    for set in [["consensus=Slots()", "run.blocks=3", "run.warm_up=1"], in_turns] {
        let set = [&set[..], &[&seeds]].concat();
        let (scenario, runs) =
            (parse(text, &set).expect("a scenario"), run(text, &set, Probing::Never).arms.remove(0).1);
        for name in ["late_share", "some_share", "bracketed_share", "late_cost", "late_blocks", "slow_share"]
        {
            let metric = &metrics::of_model(&scenario.base)
                .into_iter()
                .find(|metric| metric.name() == name)
                .expect("a metric");
            let values: Vec<f64> = Observation::of_runs(metric, &runs)
                .expect("values")
                .iter()
                .map(|observation| observation.value)
                .collect();
            let truth = mean(&values).expect("a mean");
            let covered = coverage_of_runs(metric, &runs, truth);
            assert!(truth > 0.0 && covered >= COVERAGE_MIN, "{name} of {truth}, {set:?}: {covered}");
        }
    }
}

#[test]
#[ignore = "1,500 runs; the step `coverage` of .ci/full"]
fn nominal_95_percent_intervals_of_simulated_shares_and_tails_cover_the_truth() {
    let seeds = "run.replications=300";
    for share in [0.01, 0.03, 0.1, 0.5] {
        let runs =
            run(&WITHHOLDING.replace("0.03", &share.to_string()), &[seeds], Probing::Never).arms.remove(0).1;
        let covered = coverage_of_runs(metric("empty_share"), &runs, share);
        println!("empty_share of {share}: {covered}");
        assert!(covered >= COVERAGE_MIN);
    }
    // The p95 depends on whether a proposer has a slow link.
    let uneven = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 10, warm_up: 1), nodes: (count: 24),
        chain: (gas_limit: "10 Mgas"), workload: Fill(Calldata))"#;
    let (runs, p95) = (run(uneven, &[seeds], Probing::Never).arms.remove(0).1, metric("verified_p95_ms"));
    let values: Vec<f64> = Observation::of_runs(p95, &runs)
        .expect("values")
        .iter()
        .map(|observation| observation.value)
        .collect();
    let covered = coverage_of_runs(p95, &runs, mean(&values).expect("a mean"));
    println!("verified_p95_ms: {covered}");
    assert!(covered >= COVERAGE_MIN);
}

#[test]
fn thirty_blocks_without_an_event_print_an_upper_bound() {
    let table = run(WITHHOLDING, &["seed=3"], Probing::Never).analysis.table;
    assert_eq!(table.cells()[1][1], "0 % (0 to 12 %)");
    assert!((table.arms[0].estimates[0].high.expect("a bound") - 0.116).abs() < 0.001);
}

#[test]
fn a_sweep_stores_the_same_bounds() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("sweep.ron");
    std::fs::write(folder.path().join("base.ron"), WITHHOLDING.replace("0.03", "0")).expect("written");
    let text = r#"(version: 1, scenario: "base.ron", replications: Fixed(3), metrics: ["empty_share"],
        axes: [(path: "network.bandwidth", values: ["1x", "2x"])])"#;
    std::fs::write(&file, text).expect("written");
    let sweep = Sweep::load(&file, &SweepChanges::default()).expect("a sweep");
    let store = Store::create(&folder.path().join("out"), &sweep).expect("a folder");
    sweep::run(&sweep, &store, &RunOptions::new(NonZeroUsize::MIN, &|| 0.0), &SweepProgress::default())
        .expect("it runs");
    let figures = sweep::figures::all(&sweep, &sweep::merge(&sweep, &[store]).expect("runs"));
    let csv = figures[0].table.csv();
    assert!(csv.contains("\n1,0,0,0.1157"), "{csv}");
}

fn bottleneck_of_stale_blocks(set: &[&str]) -> Bottleneck {
    let tight = r#"(version: 2, host: None, base: "ideal-ethereum", seed: 2, answer: "stale_share", nodes: (count: 24),
        run: (blocks: 20, warm_up: 1, replications: 3), workload: Fill(Calldata),
        chain: (slot: "1 s", gas_limit: "10 Mgas", build_ahead: "0 s", proposer_hardware: None))"#;
    run(tight, set, Probing::Always).analysis.bottleneck
}

#[test]
fn two_stale_blocks_name_no_bottleneck() {
    let bottleneck = bottleneck_of_stale_blocks(&[]);
    assert_eq!(
        (bottleneck.resource.as_str(), bottleneck.kind()),
        (UNRESOLVED, None),
        "{}",
        bottleneck.evidence()
    );
    let needed =
        bottleneck.effects[bottleneck.open_effect.expect("an effect")].replications_needed.expect("a number");
    // Two events in three seeds, and about ten events settle it.
    assert!((12..=20).contains(&needed), "{needed}");
    let verdict =
        format!("Bottleneck: unresolved. No effect is significant; about {needed} replications would settle");
    assert!(bottleneck.verdict().starts_with(&verdict), "{}", bottleneck.verdict());
}

#[test]
fn two_seeds_of_a_tail_give_the_interval_that_the_manual_derives() {
    // The t interval is 100 ± 12.71, and the logarithmic scale makes that 88.07 to 113.55. The variation of 1.414 % gives a
    // skewness of 0.08, which adds 3.05 above. Unseen blocks allow for 100 * 30 * 1.414 % / 3 = 14.14, added in quadrature.
    let runs = [99.0, 101.0].map(|value| Observation::sized(value, 8.0));
    let bounds = Bounds::of(metric("verified_p95_ms"), &runs, &mut Intervals::new(0.95)).expect("runs");
    assert_eq!(bounds.ends.expect("two seeds").map(|end| (10.0 * end).round()), [881.0, 1_218.0]);
}
