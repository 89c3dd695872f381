//! What a sweep file means, and what is refused in one.

use super::{Bench, SCENARIO, SWEEP, made_and_found};
use sim_core::record::RollupBottleneck;
use sim_core::sweep::{Store, Sweep, SweepChanges, merge};
use sim_report::inference::Intervals;
use sim_report::metrics::ARRIVED_P95_MS;
use sim_report::tables::reader;
use std::fs;

#[test]
fn bad_sweeps_are_refused_with_their_place_and_what_to_do() {
    let sweep = |axes: &str, rest: &str| {
        format!("(version: 1, scenario: \"base.ron\",\n  axes: [{axes}],\n  {rest})")
    };
    let fine = "(path: \"nodes.count\", values: [6, 8])";
    let cases = [
        (sweep("(path: \"network.bandwith\", values: [\"2x\"])", ""), "sweep.ron:2:", "network.bandwidth"),
        (
            sweep("(path: \"chain.slot\", values: [\"2 Mbit/s\"])", ""),
            "sweep.ron:2:",
            "is not a unit of a duration",
        ),
        (sweep("(path: \"chain.slot\", from: \"1\", to: \"2 s\")", ""), "sweep.ron:2:", "has no unit"),
        (
            sweep("(path: \"chain.slot\", from: \"2 s\", to: \"1 s\")", ""),
            "sweep.ron:2:",
            "the range is empty",
        ),
        (sweep("(path: \"nodes.count\", from: 6, to: 8, steps: 9)", ""), "sweep.ron:2:", "use fewer steps"),
        (sweep("(path: \"nodes.count\", values: [])", ""), "sweep.ron:2:", "has no values"),
        (sweep("(path: \"nodes.count\", values: [1])", ""), "sweep.ron:2:", "nodes.count"),
        (sweep(fine, "budget: (runs: 7), replications: Fixed(4)"), "sweep.ron:3:", "2 points need 8 runs"),
        (
            sweep(fine, "replications: UntilWidth(metric: \"verified_p96_ms\", relative: \"5 %\", max: 4)"),
            "sweep.ron:3:",
            "verified_p95_ms",
        ),
        (
            sweep("(path: \"chain.slot\", values: [\"2 s\", \"2000 ms\"])", ""),
            "sweep.ron:2:",
            "2000 ms is 2 s again",
        ),
        (sweep("(path: \"seed\", values: [1, 2])", ""), "sweep.ron:2:", "`seed` has no effect in a sweep"),
        (sweep(fine, "design: Gird"), "sweep.ron:3:", "`Grid`"),
        (sweep(fine, "design: Sobol(points: 0)"), "sweep.ron:3:", "at least one point"),
        (sweep(fine, "desing: Grid"), "sweep.ron:3:", "`design`"),
        (
            sweep(fine, "constraints: [AtMost(left: \"nodes.count\", right: \"node.count\")]"),
            "sweep.ron:3:",
            "did you mean `nodes.count`",
        ),
        (
            sweep(fine, "constraints: [\n    Exclude({ \"nodes.count\": 7 })]"),
            "sweep.ron:4:30: constraints.0: the axis `nodes.count` never takes 7",
            "`nodes.count` takes 6, 8",
        ),
        (
            sweep(
                "(path: \"network.bandwidth\", from: \"1x\", to: \"2x\", steps: 2)",
                "constraints: [Exclude({ \"network.bandwidth\": \"2 Mbit/s\" })]",
            ),
            "sweep.ron:3:",
            "`network.bandwidth` takes 1x, 2x",
        ),
        (
            sweep(fine, "design: Random(points: 4), constraints: [Exclude({ \"nodes.count\": 9 })]"),
            "sweep.ron:3:",
            "never takes 9",
        ),
        (
            sweep(fine, "pin_contents: true, random_numbers: Independent"),
            "sweep.ron:3:",
            "random_numbers: Common",
        ),
        (sweep(fine, "").replace("base.ron", "bas.ron"), "sweep.ron:1:", "there is no file"),
    ];
    for (text, place, words) in cases {
        let bench = Bench::new(&text);
        let text = bench.call("plan", "out", &[]);
        let message = String::from_utf8_lossy(&text.stderr).into_owned();
        assert_eq!(text.status.code(), Some(2), "{message}");
        assert!(message.contains(place) && message.contains(words), "{words}: {message}");
        assert!(!bench.path("out").exists());
    }
    assert!(Bench::new(SWEEP).call("run", "out", &["--shard", "3/2"]).status.code() == Some(2));
    let message = Bench::new(SWEEP).refused("run", "out", &["--replications", "0"]);
    assert!(message.contains("0 replications; allowed: 1 to 10000"), "{message}");
}

#[test]
fn a_stop_rule_counts_the_same_replications_whatever_lies_in_the_folder() {
    let rule = "replications: UntilWidth(metric: \"arrived_p95_ms\", relative: \"20 %\", min: 3, max: 6)";
    let bench = Bench::new(&SWEEP.replace("replications: Fixed(3)", rule));
    bench.fine("run", "exact", &[]);
    bench.fine("merge", "exact", &[]);
    // Six of each, more than the rule asks for.
    bench.fine("run", "more", &["--replications", "6"]);
    assert_eq!(bench.run_files("more").len(), 48);
    let text = bench.fine("merge", "more", &[]);
    assert!(!text.contains("48 runs"), "the rule stops some points early: {text}");
    assert_eq!(bench.tables("exact"), bench.tables("more"));
}

#[test]
fn points_are_paired_in_every_version_unless_the_file_asks_otherwise() {
    for (head, seeds) in
        [("version: 1", 3), ("version: 2", 3), ("version: 1, random_numbers: Independent", 24)]
    {
        let bench = Bench::new(&SWEEP.replace("version: 1", head));
        assert!(!bench.fine("run", "out", &[]).contains("warning:"), "{head}");
        bench.fine("merge", "out", &[]);
        assert_eq!(bench.distinct_seeds("out"), seeds, "{head}");
    }
    let bench = Bench::new(&SWEEP.replace("version: 1", "version: 3"));
    assert!(bench.refused("plan", "none", &[]).contains("this program reads versions 1 and 2"));
}

#[test]
fn a_sweep_of_version_1_resolves_a_fifth_less_latency() {
    let bench = Bench::new(
        r#"(version: 1, scenario: "base.ron", axes: [(path: "network.latency_scale", values: [1, 0.8])], replications: Fixed(12))"#,
    );
    let plain = r#"(version: 1, answer: "arrived_p95_ms", run: (blocks: 8, warm_up: 2, replications: 3),
        nodes: (count: 100, stake: ByHardware({ "datacenter": 1, "home-staker": 0 })),
        chain: (gas_limit: "10 Mgas"), workload: Fill(Calldata))"#;
    fs::write(bench.path("base.ron"), plain).unwrap();
    bench.fine("run", "out", &[]);
    let sweep = Sweep::load(&bench.path("sweep.ron"), &SweepChanges::default()).unwrap();
    let merged = merge(&sweep, &[Store::open(&bench.path("out")).unwrap()]).unwrap();
    let metric = ARRIVED_P95_MS;
    let [base, nearer] = [0, 1].map(|point| merged.points[point].values(metric));
    let gains: Vec<f64> = base.iter().zip(nearer).map(|(base, nearer)| base - nearer).collect();
    assert!(Intervals::new(0.95).of(&gains).unwrap().low().unwrap() > 0.0, "{gains:?}");
}

#[test]
fn one_replication_has_no_intervals_and_says_so() {
    let bench = Bench::new(&SWEEP.replace("Fixed(3)", "Fixed(1)"));
    assert!(bench.fine("plan", "out", &[]).contains("replications 1: no intervals"));
    bench.fine("run", "out", &[]);
    for verb in ["merge", "report"] {
        assert!(bench.fine(verb, "out", &[]).contains("one replication, so no intervals"), "{verb}");
    }
    let page = fs::read_to_string(bench.path("out/report.html")).unwrap();
    assert!(page.contains("one replication, so no intervals") && !page.contains("95 %"), "{page}");
    for table in ["points", "effects", "differences"] {
        for end in ["low", "high"] {
            assert_eq!(nulls(&bench, &format!("out/{table}.parquet"), end), 1.0, "{table}, {end}");
        }
    }
    assert!(nulls(&bench, "out/effects.parquet", "mean") < 1.0);
}

/// Share of a column that is null.
fn nulls(bench: &Bench, table: &str, column: &str) -> f64 {
    let (mut all, mut null) = (0, 0);
    reader::read(&bench.path(table), |group| {
        let values = group.reals(column)?;
        (all, null) = (all + values.len(), null + values.iter().filter(|value| value.is_none()).count());
        Ok(())
    })
    .unwrap();
    null as f64 / all as f64
}

#[test]
fn a_metric_that_is_never_reached_has_no_mean_and_its_stop_rule_says_why_it_went_on() {
    // Messages take longer than a slot: nothing becomes final.
    let scenario = "(version: 2, base: \"ideal-ethereum\", seed: 1, run: (blocks: 4, warm_up: 0), nodes: (count: 30), \
                    workload: Empty, network: (latency_scale: 30.0), chain: (slot: \"250 ms\", attest_by: \"30 ms\"))";
    let sweep = "(version: 2, scenario: \"base.ron\", axes: [(path: \"run.blocks\", values: [3, 4])], \
                 replications: UntilWidth(metric: \"final_p95_ms\", relative: \"10 %\", min: 2, max: 5), \
                 metrics: [\"final_p95_ms\"])";
    let bench = Bench::new(sweep);
    fs::write(bench.path("base.ron"), scenario).unwrap();
    let text = bench.fine("run", "out", &[]);
    assert_eq!(made_and_found(&text), (10, 0));
    assert!(text.contains("reached the maximum of 5 replications: 5 of them have no final_p95_ms"), "{text}");
    let merged = bench.fine("merge", "out", &[]);
    assert!(merged.contains("final_p95_ms has no mean at run.blocks 3: 5 of 5 runs"), "{merged}");
    bench.fine("report", "out", &[]);
    assert!(fs::read_to_string(bench.path("out/report.html")).unwrap().contains("final_p95_ms has no mean"));
}

#[test]
fn a_scenario_file_wins_over_the_shipped_one_of_its_name_and_the_sweep_says_so() {
    let bench = Bench::new(&SWEEP.replace("base.ron", "quickstart"));
    fs::write(bench.path("quickstart.ron"), SCENARIO).unwrap();
    let told = bench.fine("plan", "results", &[]);
    assert!(
        told.contains("quickstart.ron` is used, not the scenario `quickstart` that comes with"),
        "{told}"
    );
}

/// The bottlenecks of the points of a sweep over one axis.
fn bottlenecks(scenario: &str, axis: &str) -> Vec<Option<String>> {
    let bench =
        Bench::new(&format!(r#"(version: 2, scenario: "base.ron", replications: Fixed(1), axes: [{axis}])"#));
    fs::write(bench.path("base.ron"), scenario).unwrap();
    for verb in ["run", "merge"] {
        bench.fine(verb, "out", &[]);
    }
    let mut named = Vec::new();
    reader::read(&bench.path("out/points.parquet"), |group| {
        named.extend_from_slice(group.texts("bottleneck")?);
        Ok(())
    })
    .unwrap();
    named.dedup();
    named
}

#[test]
fn each_congested_point_has_its_own_bottleneck() {
    let rollup = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 2, warm_up: 1), nodes: (count: 24), workload: Empty,
        rollups: [Fleet(followers: 0, proof: Off, demand: (rate: "20 tx/s", mix: { "transfer": 1 }))])"#;
    // The second limit has room for 10 of the 40 transfers per block.
    let named = bottlenecks(rollup, r#"(path: "rollups.0.gas_limit", values: ["30 Mgas", "210 kgas"])"#);
    assert_eq!(named, [None, Some(RollupBottleneck::GasLimit.name().to_owned())]);
    let chain = r#"(version: 2, base: "ideal-ethereum", run: (blocks: 6, warm_up: 1), host: None, workload: Fill(Transfers),
        nodes: (count: 4, hardware: "datacenter", stake: Equal), network: (topology: FullMesh), chain: (gas_limit: "10 Mgas"))"#;
    // A block takes 24 ms to execute, and 12 s at the second speed.
    let named = bottlenecks(chain, r#"(path: "execution.speed", values: [1, 0.002])"#);
    assert_eq!(named, [None, Some("execution".to_owned())]);
}

/// A sweep over 1 to `cores` cores and a second range.
fn sampled(design: &str, cores: u32, steps: &str) -> Bench {
    Bench::new(&format!(
        "(version: 2, scenario: \"base.ron\", design: {design}, replications: Fixed(1), axes: [
            (path: \"execution.cores\", from: 1.0, to: {cores}{steps}), (path: \"network.latency_scale\", from: 0.8, to: 1.6)])"
    ))
}

/// The number of points with 1 core, with 2 cores and so on.
fn by_cores(sweep: &Sweep) -> Vec<usize> {
    let cores =
        || sweep.points.iter().map(|point| point.values[0].as_ref().unwrap().number.unwrap() as usize);
    (1..=cores().max().unwrap()).map(|count| cores().filter(|cores| *cores == count).count()).collect()
}

#[test]
fn a_sampled_range_has_no_steps_and_gives_whole_numbers_equal_weights() {
    let load = |bench: Bench| Sweep::load(&bench.path("sweep.ron"), &SweepChanges::default()).unwrap();
    assert_eq!(by_cores(&load(sampled("LatinHypercube(points: 64)", 4, ""))), [16; 4]);
    assert_eq!(by_cores(&load(sampled("Sobol(points: 64)", 8, ""))), [8; 8]);
    let with_steps = load(sampled("Random(points: 2)", 4, ", steps: 9"));
    assert!(with_steps.warnings.iter().any(|warning| warning.path == "axes.0.steps"));
}

#[test]
fn a_stored_sampled_sweep_keeps_its_points() {
    let bench = sampled("Sobol(points: 8)", 4, "");
    let sweep = Sweep::load(&bench.path("sweep.ron"), &SweepChanges::default()).unwrap();
    let mut manifest = Store::create(&bench.path("out"), &sweep).unwrap().manifest().unwrap();
    assert_eq!(by_cores(&Sweep::of_manifest(&manifest, &bench.path("out")).unwrap()), [2; 4]);
    // As releases before 0.6.0 wrote it, which rounded 1 + 3 * k / 8.
    manifest.draws_evenly = false;
    assert_eq!(by_cores(&Sweep::of_manifest(&manifest, &bench.path("out")).unwrap()), [2, 2, 3, 1]);
    let by_file = Sweep::load_beside(&bench.path("sweep.ron"), &SweepChanges::default(), Some(&manifest));
    assert_eq!(by_cores(&by_file.unwrap()), [2, 2, 3, 1]);
}
