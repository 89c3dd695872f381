//! The measured bottleneck, on generated scenarios in which one resource was made scarce; replications.

use crate::common::draw;
use sim_core::sweep::replicated::{self, Probing, Replicated, is_cheap};
use sim_core::{Changes, Library, Model, Monitor, Scenario, run_models};
use sim_report::bottleneck::{Bottleneck, probe, probe_screened};
use sim_report::metrics::{self, Missing, Value};
use sim_report::outcome::Estimate;
use std::convert::Infallible;
use std::num::NonZeroUsize;

/// A chain that has plenty of everything.
const AMPLE: &str = r#"(version: 1, host: None, run: (blocks: 4, warm_up: 1, replications: 1),
    nodes: (count: 16, stake: Equal, hardware: { "same": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 4) }),
    network: (topology: RandomRegular(degree: 6), connections: None, latency_scale: 0.05),
    chain: (slot: "4 s", attest_by: "2 s", gas_limit: "3 Mgas"), execution: (algorithm: Serial),
    workload: Users(rate: "10 tx/s", accounts: 100, instances: 1, mix: { "transfer": 1 }))"#;

fn scenario(set: &[String]) -> Result<Scenario, String> {
    let changes = Changes { set: set.to_vec(), ..Changes::default() };
    Scenario::parse(AMPLE, "test.ron".as_ref(), &Library::default(), &changes)
        .map_err(|error| error.to_string())
}

fn with(set: &[&str]) -> Scenario {
    scenario(&set.iter().map(ToString::to_string).collect::<Vec<_>>()).expect("a scenario")
}

fn run(scenario: &Scenario, probing: Probing) -> Replicated {
    let monitor = Monitor::new(1 + scenario.arms.len());
    replicated::run(scenario, probing, NonZeroUsize::MIN, &monitor).expect("it runs")
}

#[test]
fn the_limit_at_which_full_blocks_end_is_probed_and_estimated() {
    // Either limit leaves room for about 100 of the 142 transfers that the gas allows.
    for (key, value) in [("chain.transaction_limit", "100"), ("chain.size_limit", "12 kB")] {
        let scenario =
            with(&["workload=Fill(Transfers)", r#"answer="tx_per_second""#, &format!("{key}={value}")]);
        for probing in [Probing::Always, Probing::Never] {
            assert_eq!(run(&scenario, probing).analysis.bottleneck.resource, key);
        }
    }
}

#[test]
fn the_scarce_resource_is_named_in_at_least_95_of_100_generated_scenarios() {
    let mut wrong = Vec::new();
    for case in 0..100 {
        let random = draw(case);
        let scarcity = 1.0 + (random(0) % 3_000) as f64 / 1_000.0;
        let delay = ["verified_p95_ms", "verified_p50_ms"][(random(1) % 2) as usize];
        let (expected, metric, mut set) = match case % 5 {
            0 => ("bandwidth", delay, vec![format!("network.bandwidth={:.6}", 0.004 / scarcity)]),
            1 => ("latency", delay, vec![format!("network.latency_scale={scarcity:.3}")]),
            2 => ("execution", delay, vec![format!("execution.speed={:.6}", 0.02 / scarcity)]),
            3 => (
                "network.connections.window",
                delay,
                vec![
                    format!(r#"network.connections.window="{:.0} B""#, 64_000.0 / scarcity),
                    r#"workload=Fill(Calldata)"#.to_owned(),
                    r#"chain.gas_limit="10 Mgas""#.to_owned(),
                    "network.latency_scale=0.2".to_owned(),
                ],
            ),
            _ => (
                "chain.gas_limit",
                "tx_per_second",
                vec![format!(r#"chain.gas_limit="{:.0} gas""#, 600_000.0 / scarcity)],
            ),
        };
        let gossip = ["Flood", "Gossipsub(mesh: 4)"][(random(2) % 2) as usize];
        set.extend([
            format!("seed={}", random(3) >> 32),
            format!("nodes.count={}", 12 + random(4) % 8 * 2),
            format!("network.gossip={gossip}"),
            format!("answer={metric:?}"),
        ]);
        let bottleneck = run(&scenario(&set).expect("a scenario"), Probing::Always).analysis.bottleneck;
        if bottleneck.resource != expected {
            wrong.push(format!("{set:?}: {} {}", bottleneck.verdict(), bottleneck.evidence()));
        }
    }
    assert!(wrong.len() <= 5, "{wrong:#?}");
}

#[test]
fn deferred_execution_takes_the_most_time_and_is_not_the_bottleneck_of_finality() {
    let deferred =
        ["execution.pipeline=Deferred(blocks: 3)", "execution.speed=0.01", "network.latency_scale=1"];
    let scenario = with(&[&deferred[..], &[r#"answer="accepted_p50_ms""#, "run.blocks=6"]].concat());
    let [estimated, measured] =
        [Probing::Never, Probing::Always].map(|probing| run(&scenario, probing).analysis.bottleneck);
    assert_eq!((estimated.resource.as_str(), estimated.measured), ("execution", false));
    assert_eq!((measured.resource.as_str(), measured.measured), ("latency", true));
}

#[test]
fn the_estimate_does_not_take_a_wait_for_columns_for_the_absence_of_a_bottleneck() {
    // The proposer's uplink needs 2 s for one copy of the columns of 6 blobs, which have 1.6 MB.
    let blobs = "chain.blobs=(target: 6, max: 9, others: 6, pooled: 0, subnets: 16)";
    let set = [blobs, "workload=Empty", "network.bandwidth=0.0064", r#"chain.slot="60 s""#, "run.blocks=5"];
    let named = [Probing::Never, Probing::Always]
        .map(|probing| run(&with(&set), probing).analysis.bottleneck.resource);
    assert_eq!(named, ["unresolved", "bandwidth"]);
}

#[test]
fn the_estimate_for_a_median_follows_the_many_fast_blocks_and_that_for_a_p95_the_slow_ones() {
    let second = r#"chains=[(name: "many", consensus: Broadcast(interval: "1 s", payload: "1 kB"))]"#;
    for (metric, resource) in [("verified_p50_ms", "latency"), ("verified_p95_ms", "execution")] {
        let scenario = with(&[second, "execution.speed=0.002", &format!("answer={metric:?}")]);
        let named = [Probing::Never, Probing::Always]
            .map(|probing| run(&scenario, probing).analysis.bottleneck.resource);
        assert_eq!(named, [resource; 2], "{metric}");
    }
}

#[test]
fn probes_and_replications_change_no_record_and_reuse_arms() {
    let arms = r#"compare=[("faster", { "network.latency": "0.5x" })]"#;
    let once = with(&["network.latency_scale=1", arms]);
    let plain = run_models(&once.models(), NonZeroUsize::MIN, &Monitor::new(2)).expect("it runs");
    let replicated = run(&with(&["network.latency_scale=1", arms, "run.replications=3"]), Probing::Always);
    assert!(
        replicated.records.iter().map(|record| &record.digest).eq(plain.iter().map(|record| &record.digest))
    );
    // The baseline and the arm for each seed. The first seed rules out the probes of bandwidth and execution.
    assert_eq!(replicated.runs, 3 * 2 + 2);
    let ruled_out: Vec<bool> =
        replicated.analysis.bottleneck.effects.iter().map(|effect| effect.is_ruled_out).collect();
    assert_eq!(ruled_out, [false, true, true]);
    let (table, bottleneck) = (&replicated.analysis.table, &replicated.analysis.bottleneck);
    assert_eq!(bottleneck.effects[0].estimate, table.arms[1].estimates[0]);
    assert_eq!(table.arms[1].estimates[0].significant, Some(true));

    // Each seed is a run that a user can repeat.
    let alone = |seed: &u64| {
        run(&with(&["network.latency_scale=1", &format!("seed={seed}")]), Probing::Never)
            .arms
            .remove(0)
            .1
            .remove(0)
    };
    let repeated: Vec<_> = table.seeds.iter().map(alone).collect();
    let expected = Estimate::of(metrics::HEADLINE, &repeated, None);
    assert!(expected.half_width.is_some_and(|half| half > 0.0));
    assert_eq!(table.arms[0].estimates[0], expected);
}

#[test]
fn costly_probes_run_only_on_request() {
    let large = with(&["nodes.count=10000", "run.blocks=1000"]);
    assert!(is_cheap(&with(&[]).base) && !is_cheap(&large.base));
}

#[test]
fn a_metric_that_the_scenario_cannot_produce_is_refused() {
    for (set, cause) in [
        (&["workload=Empty", r#"answer="user_included_p50""#][..], "has no users"),
        (&[r#"answer="burst_hot_price_ratio""#], "has no burst"),
        (&["run.replications=0"], "run.replications"),
    ] {
        let problem = scenario(&set.iter().map(ToString::to_string).collect::<Vec<_>>()).expect_err(cause);
        assert!(problem.contains(cause), "{problem}");
    }
}

/// The bottleneck if the metric is this function of the factors on bandwidth, latency and execution time.
fn bottleneck_if(time_ms: impl Fn([f64; 3]) -> Option<f64>) -> Bottleneck {
    let text = "(version: 1, host: None, workload: Empty, network: (connections: None))";
    let base =
        Scenario::parse(text, "a.ron".as_ref(), &Library::default(), &Changes::default()).unwrap().base;
    let runs = |model: &Model| {
        let network = &model.network;
        let ppm =
            [network.bandwidth_scale_ppm, network.latency_scale_ppm, model.chains[0].execution.speed_ppm];
        let [bandwidth, latency, speed] = ppm.map(|ppm| ppm as f64 / 1e6);
        let value = time_ms([1.0 / bandwidth, latency, 1.0 / speed]);
        vec![metrics::Values::from_fn(|_| value.map_or(Value::Missing(Missing::Censored), Value::Number))]
    };
    let metric = metrics::HEADLINE;
    let run = |models: &[Model]| Ok::<_, Infallible>(models.iter().map(runs).collect());
    Bottleneck::measured(metric, &runs(&base), &probe(&base, metric, &runs(&base), run).unwrap())
}

#[test]
fn a_bottleneck_is_one_resource_a_pair_or_none() {
    let sum = bottleneck_if(|[bytes, hops, cpu]| Some(10.0 * bytes + 70.0 * hops + 20.0 * cpu));
    assert_eq!((sum.name().as_str(), sum.effects.len(), sum.has_one_seed()), ("latency", 3, true));
    assert!(
        sum.evidence()
            .contains("1/2 latency gives -35 %; 2x execution speed gives -10 %; 2x bandwidth gives -5 %")
    );
    let either = bottleneck_if(|[bytes, hops, _]| Some(52.0 * bytes + 48.0 * hops));
    assert_eq!((either.name().as_str(), either.needs_both), ("bandwidth and latency", false));
    let both = bottleneck_if(|[bytes, _, cpu]| Some(100.0 * bytes.max(cpu)));
    assert_eq!((both.name().as_str(), both.needs_both), ("bandwidth and execution", true));
    assert_eq!(bottleneck_if(|[_, hops, _]| Some(100.0 + hops)).name(), "none");
    assert_eq!(bottleneck_if(|_| None).name(), "unresolved");
}

#[test]
fn an_overload_that_a_factor_of_two_does_not_relieve_is_found() {
    let bottleneck = bottleneck_if(|[_, hops, cpu]| (cpu < 0.2).then_some(100.0 + hops));
    assert_eq!(bottleneck.name(), "execution");
    assert!(
        bottleneck
            .evidence()
            .contains("8x execution speed gives 101 ms; 8x bandwidth gives no value (censored)"),
        "{}",
        bottleneck.evidence()
    );
}

/// The bottleneck of a base that takes 100 ms, given the times of its probes by seed, and the number of their runs. It must
/// be the one that all seeds of all probes show.
fn screened(bandwidth: [f64; 3], latency: [f64; 3]) -> (Bottleneck, usize) {
    let (base, metric) = (with(&[]).base, metrics::find("verified_p95_ms").expect("a metric"));
    let runs = |times: [f64; 3]| {
        let run = |ms: f64| metrics::Values::default().with(metric, ms.into());
        times.map(run).to_vec()
    };
    let runs_of = |model: &Model| match model.name.as_str() {
        "2x bandwidth" => runs(bandwidth),
        "1/2 latency" => runs(latency),
        _ => runs([100.0; 3]),
    };
    let (base_runs, mut made) = (runs([100.0; 3]), 0);
    let Ok(all) =
        probe(&base, metric, &base_runs, |models| Ok::<_, Infallible>(models.iter().map(runs_of).collect()));
    let Ok(few) = probe_screened(&base, metric, &base_runs, |models, seeds| {
        made += models.len() * seeds.len();
        Ok::<_, Infallible>(models.iter().map(|model| runs_of(model)[seeds.clone()].to_vec()).collect())
    });
    let bottleneck = Bottleneck::measured(metric, &base_runs, &few);
    assert_eq!(bottleneck.verdict(), Bottleneck::measured(metric, &base_runs, &all).verdict());
    (bottleneck, made)
}

#[test]
fn only_probes_that_can_be_named_get_further_seeds() {
    let (bottleneck, made) = screened([60.0, 62.0, 61.0], [90.0, 91.0, 89.0]);
    assert_eq!((bottleneck.name().as_str(), made), ("bandwidth", 3 + 1 + 1));
    assert!(
        bottleneck.evidence().contains("1/2 latency gives -10 % (first seed only)"),
        "{}",
        bottleneck.evidence()
    );
    let (bottleneck, made) = screened([60.0, 62.0, 61.0], [75.0, 55.0, 58.0]);
    assert_eq!(
        (bottleneck.effects.iter().filter(|effect| effect.is_ruled_out).count(), made),
        (1, 3 + 3 + 1)
    );
}

#[test]
fn a_leader_that_does_not_keep_its_lead_reopens_the_others() {
    // Three seeds cannot tell the two apart, unless bandwidth has no value.
    for (later, name) in [(99.0, "unresolved"), (88.0, "unresolved"), (f64::NAN, "latency")] {
        let (bottleneck, made) = screened([70.0, later, 80.0], [86.0, 80.0, 82.0]);
        assert!(made > 3 + 3 && bottleneck.name() == name, "{later}: {}", bottleneck.name());
    }
}

#[test]
fn a_run_whose_leading_probe_is_not_significant_gives_all_seeds_to_the_others() {
    // Payloads queue at whichever of the two nodes sends them, so the seeds differ much.
    let text = r#"(version: 2, base: "broadcast", seed: 3, run: (blocks: 16, warm_up: 0, replications: 2),
        nodes: (count: 2, hardware: { "one": (up: "8 Mbit/s", down: "8 Mbit/s", cores: 1) }),
        network: (topology: FullMesh, gossip: Flood, links: Fifo, latency: "0.01x"),
        consensus: Broadcast(payload: "1.9 MB", interval: "1 s"))"#;
    let scenario = Scenario::parse(text, "test.ron".as_ref(), &Library::default(), &Changes::default());
    let replicated = run(&scenario.expect("a scenario"), Probing::Always);
    let bottleneck = &replicated.analysis.bottleneck;
    assert_eq!(bottleneck.name(), "unresolved");
    assert!(bottleneck.effects.iter().all(|effect| !effect.is_ruled_out), "{}", bottleneck.evidence());
    assert_eq!(replicated.runs, 2 * (1 + bottleneck.effects.len()));
}

#[test]
fn a_first_seed_with_fast_proposers_does_not_rule_out_bandwidth() {
    let text = r#"(version: 2, base: "broadcast", seed: 8, run: (blocks: 2, warm_up: 0, replications: 8),
        nodes: (count: 30, hardware: { "fast": (share: 3, up: "1 Gbit/s", down: "1 Gbit/s", cores: 1),
                                       "slow": (share: 2, up: "10 Mbit/s", down: "1 Gbit/s", cores: 1) }),
        network: (links: Fifo, topology: RandomRegular(degree: 6), gossip: Flood),
        consensus: Broadcast(payload: "400 kB", interval: "12 s"), answer: "arrived_p95_ms")"#;
    let scenario = Scenario::parse(text, "test.ron".as_ref(), &Library::default(), &Changes::default());
    let bottleneck = run(&scenario.expect("a scenario"), Probing::Always).analysis.bottleneck;
    // Eight seeds put it ahead, although they do not tell it from latency.
    let leader = &bottleneck.effects[0];
    assert!(leader.resources == ["bandwidth"] && !leader.is_ruled_out, "{}", bottleneck.evidence());
    assert_ne!(bottleneck.name(), "latency");
}
