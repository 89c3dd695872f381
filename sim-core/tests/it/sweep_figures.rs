//! What a sweep's figures compare: like with like, whatever was left out. Runs are made up, so that what is true is
//! known.

use crate::figure_layout;
use sim_core::sweep;
use sim_core::sweep::figures::{self, SweepFigure};
use sim_core::sweep::grid::Grid;
use sim_core::sweep::merge::PointRuns;
use sim_core::sweep::store::{ENGINE, RunFile, RunOutcome};
use sim_core::sweep::{Merged, Store, Sweep, SweepChanges, effects, report};
use sim_report::inference::Intervals;
use sim_report::metrics;
use sim_report::tables::reader;
use std::collections::BTreeSet;
use std::fs;

const SCENARIO: &str = "(version: 2, base: \"broadcast\", seed: 1, run: (blocks: 1, warm_up: 0), nodes: (count: 30), \
                        network: (links: Fifo, topology: RandomRegular(degree: 4)))";
const METRIC: &str = "arrived_p95_ms";

fn load(rest: &str) -> Sweep {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("base.ron"), SCENARIO).expect("written");
    let path = folder.path().join("sweep.ron");
    fs::write(&path, format!("(version: 1, scenario: \"base.ron\", metrics: [\"{METRIC}\"], {rest})"))
        .expect("written");
    // The runs are made up, so no rule has asked for them.
    let replications = (!rest.contains("replications")).then_some(1);
    Sweep::load(&path, &SweepChanges { replications, ..SweepChanges::default() })
        .unwrap_or_else(|e| panic!("{e}"))
}

/// Three axes of two values each.
fn cube(rest: &str) -> Sweep {
    load(&format!(
        "axes: [(path: \"nodes.count\", values: [20, 30]), (path: \"network.bandwidth\", values: [\"1x\", \"2x\"]), \
         (path: \"network.latency\", from: \"1x\", to: \"2x\", steps: 2)], {rest}"
    ))
}

/// Runs with the values that `value` gives for (labels of the point, replication); `None` for one that failed.
fn made_up(sweep: &Sweep, value: impl Fn(&[&str], u32) -> Option<Option<f64>>) -> Merged {
    let metric = metrics::find(METRIC).expect("a metric");
    let mut merged = Merged::default();
    for (point, at) in sweep.points.iter().enumerate() {
        let labels: Vec<&str> =
            at.values.iter().map(|v| v.as_ref().map_or("-", |v| v.label.as_str())).collect();
        let run = |number: Option<f64>| {
            let numbers = metrics::Values::default().with(metric, number.into());
            let done = RunOutcome::Done { digest: String::new(), metrics: numbers, warnings: Vec::new() };
            let failed = || RunOutcome::Failed { error: "made to fail".to_owned() };
            RunFile {
                key: String::new(),
                engine: ENGINE.to_owned(),
                seed: 0,
                pinned: false,
                outcome: number.map_or_else(failed, |_| done),
                wall_seconds: 0.0,
            }
        };
        let runs = (0..).map_while(|replication| value(&labels, replication)).map(run).collect();
        merged.points.push(PointRuns { point, runs });
    }
    merged
}

fn means(sweep: &Sweep, merged: &Merged) -> Vec<Option<f64>> {
    let grid = Grid::new(sweep, merged, metrics::find(METRIC).expect("a metric"));
    grid.fields.iter().flatten().map(|field| field.mean()).collect()
}

fn figure(sweep: &Sweep, merged: &Merged, name: &str) -> SweepFigure {
    let mut all = figures::all(sweep, merged);
    let names: Vec<String> = all.iter().map(|f| f.name.clone()).collect();
    let at =
        names.iter().position(|n| n.starts_with(name)).unwrap_or_else(|| panic!("no {name} in {names:?}"));
    all.swap_remove(at)
}

fn heat_map(sweep: &Sweep, merged: &Merged) -> SweepFigure {
    figures::heat_map(sweep, merged, metrics::find(METRIC).expect("a metric")).expect("a map")
}

/// A column of a figure's table.
fn column(figure: &SweepFigure, name: &str) -> Vec<String> {
    let csv = figure.table.csv();
    let mut lines = csv.lines().map(|line| line.split(',').map(str::to_owned).collect::<Vec<_>>());
    let head = lines.next().expect("a head");
    let at = head.iter().position(|h| h.contains(name)).unwrap_or_else(|| panic!("no {name} in {head:?}"));
    lines.map(|line| line[at].clone()).collect()
}

#[test]
fn what_a_constraint_left_out_of_a_field_does_not_look_like_an_effect() {
    // Latency does much, bandwidth little, nodes nothing; (20 nodes, 1x) was not run with 2x the latency.
    let sweep = cube(
        "constraints: [Exclude({ \"nodes.count\": 20, \"network.bandwidth\": \"1x\", \"network.latency\": \"2x\" })]",
    );
    let value_at = |at: &[&str]| if at[2] == "1x" { 10.0 } else { 1_000.0 };
    let merged = made_up(&sweep, |at, r| (r < 2).then_some(Some(value_at(at) + f64::from(at[1] == "2x"))));
    assert_eq!(means(&sweep, &merged), [10.0, 11.0, 10.0, 11.0].map(Some));
    let heat = heat_map(&sweep, &merged);
    assert!(heat.svg.contains("1 of 2 combinations of the other axes"), "the caption says what was compared");
    let lines = column(&figure(&sweep, &merged, "lines-"), "arrived");
    // Along the latency, with a line per node count and a panel per bandwidth. Nothing is averaged.
    assert_eq!(lines, ["10", "10", "1000", "11", "1001", "11", "1001"]);
}

#[test]
fn a_field_with_more_replications_at_one_of_its_points_weighs_its_points_alike() {
    let sweep =
        cube("replications: UntilWidth(metric: \"arrived_p95_ms\", relative: \"5 %\", min: 2, max: 6)");
    // A stop rule wanted six replications of one point and two of the others.
    let merged = made_up(&sweep, |at, r| {
        let most = if *at == ["20", "1x", "2x"] { 6 } else { 2 };
        (r < most).then_some(Some(if at[2] == "1x" { 10.0 } else { 30.0 }))
    });
    assert_eq!(means(&sweep, &merged), [Some(20.0); 4]);
    // A replication that failed somewhere counts nowhere.
    let merged = made_up(&sweep, |at, r| {
        let value = f64::from(r) * 100.0 + if at[2] == "1x" { 10.0 } else { 30.0 };
        (r < 2).then_some((r == 0 || *at != ["30", "2x", "1x"]).then_some(value))
    });
    assert_eq!(means(&sweep, &merged), [Some(20.0); 4]);
}

#[test]
fn where_no_combination_is_everywhere_the_figure_is_a_slice_and_says_so() {
    let sweep = cube(
        "constraints: [
            Exclude({ \"nodes.count\": 20, \"network.bandwidth\": \"1x\", \"network.latency\": \"2x\" }),
            Exclude({ \"nodes.count\": 30, \"network.bandwidth\": \"2x\", \"network.latency\": \"1x\" })]",
    );
    let merged = made_up(&sweep, |at, r| (r < 1).then_some(Some(if at[2] == "1x" { 10.0 } else { 1_000.0 })));
    assert_eq!(means(&sweep, &merged), [Some(10.0), Some(10.0), Some(10.0), None]);
    let heat = heat_map(&sweep, &merged);
    assert!(heat.svg.contains("at network.latency 1x only"), "{}", &heat.svg[..900]);
    assert_eq!(heat.svg.matches(">no value</text>").count(), 1);
}

#[test]
fn a_point_alone_in_its_field_has_all_its_replications() {
    let sweep = load(
        "axes: [(path: \"nodes.count\", values: [20, 30]), (path: \"network.bandwidth\", values: [\"1x\", \"2x\"])]",
    );
    let merged =
        made_up(&sweep, |at, r| (r < if at[0] == "20" { 2 } else { 4 }).then_some(Some(f64::from(r))));
    assert_eq!(means(&sweep, &merged), [Some(0.5), Some(0.5), Some(1.5), Some(1.5)]);
}

#[test]
fn main_effects_of_a_drawn_design_stand_in_the_order_of_their_values() {
    let sweep = load(
        "seed: 3, design: Random(points: 12), axes: [(path: \"nodes.count\", from: 20, to: 40), \
         (path: \"network.bandwidth\", from: \"1x\", to: \"4x\")]",
    );
    let merged = made_up(&sweep, |_, r| (r < 1).then_some(Some(1.0)));
    let metric = metrics::find(METRIC).expect("a metric");
    let main_effects = effects::bounded_effects(&sweep, &merged, metric, &mut Intervals::new(0.95));
    let of_axis = |axis: usize| -> Vec<f64> {
        let levels = main_effects.iter().filter(|e| e.axis == axis);
        levels.map(|e| e.level.trim_end_matches('x').parse().expect("a number")).collect()
    };
    for axis in [0, 1] {
        let levels = of_axis(axis);
        assert!(levels.len() > 4 && levels.is_sorted(), "{levels:?}");
    }
}

#[test]
fn many_drawn_values_are_put_into_ranges_and_mapped() {
    let sweep = load(
        "seed: 3, design: LatinHypercube(points: 60), axes: [(path: \"nodes.count\", from: 20, to: 4000), \
         (path: \"network.bandwidth\", from: \"1x\", to: \"4x\")]",
    );
    let merged = made_up(&sweep, |_, r| (r < 1).then_some(Some(7.0)));
    let grid = Grid::new(&sweep, &merged, metrics::find(METRIC).expect("a metric"));
    assert_eq!((grid.rows.len(), grid.columns.len()), (4, 4));
    assert_eq!(grid.fields.iter().flatten().map(|f| f.points.len()).sum::<usize>(), 60);
    assert!(grid.rows.iter().all(|row| row.contains(" to ")), "{:?}", grid.rows);
}

#[test]
fn differences_are_drawn_in_pairs_where_points_share_random_numbers() {
    let axes = "axes: [(path: \"nodes.count\", values: [20, 30, 40])]";
    // Replications scatter widely, and the same at every point; 40 nodes cost 5 more each time.
    let value = |at: &[&str], r: u32| {
        let extra = if at[0] == "40" { 5.0 } else { 0.0 };
        let noise =
            f64::from(r) * 100.0 + if at[0] == "20" { 0.0 } else { [1.0, -1.0, 1.0, -1.0][r as usize % 4] };
        (r < 4).then_some(Some(noise + extra))
    };
    let clear = |rest: &str| -> Vec<bool> {
        let sweep = load(&format!("{axes}, {rest}"));
        let figure = figure(&sweep, &made_up(&sweep, value), "differences-");
        assert_eq!(column(&figure, "nodes.count"), ["20", "30", "40"]);
        assert_eq!(column(&figure, "difference"), ["0", "0", "5"]);
        let number = |text: String| text.parse::<f64>().expect("a number");
        let low = column(&figure, "low").into_iter().skip(1).map(number);
        let high = column(&figure, "high").into_iter().skip(1).map(number);
        low.zip(high).map(|(low, high)| low > 0.0 || high < 0.0).collect()
    };
    assert_eq!(clear("random_numbers: Common"), [false, true]);
    assert_eq!(clear("random_numbers: Independent"), [false, false], "the same numbers, not paired");
}

#[test]
fn sobol_indices_are_a_figure_with_its_numbers() {
    let sweep = load(
        "design: SobolIndices(base: 64), axes: [(path: \"nodes.count\", from: 20, to: 4000), \
         (path: \"network.bandwidth\", from: \"1x\", to: \"4x\")]",
    );
    // Only the node count has an effect.
    let merged = made_up(&sweep, |at, r| (r < 1).then(|| at[0].parse::<f64>().ok()));
    let figure = figure(&sweep, &merged, "indices-");
    assert!(figure.svg.contains("<circle") && figure.svg.contains("95 % bootstrap intervals"));
    let total: Vec<f64> =
        column(&figure, "total").into_iter().map(|text| text.parse().expect("a number")).collect();
    assert!(total[0] > 0.9 && total[1].abs() < 0.01, "{total:?}");
}

#[test]
fn text_from_the_sweep_file_and_from_failed_runs_stays_text_in_the_page() {
    let text = "<script>\u{1b}";
    let mut sweep = cube("");
    let mut merged =
        made_up(&sweep, |labels, replication| (replication == 0).then(|| labels[0].parse().ok()));
    merged.points[0].runs[0].outcome = RunOutcome::Failed { error: text.to_owned() };
    sweep.name = text.to_owned();
    sweep.comment = vec![text.to_owned(); 2];
    sweep.axes[0].name = text.to_owned();
    let folder = tempfile::tempdir().expect("a folder");
    let store = Store::at(folder.path());
    let page = fs::read_to_string(report::write(&sweep, &merged, &store).expect("written")).expect("a page");
    assert!(!page.contains("<script") && !page.contains('\u{1b}'));
    assert!(page.contains("replication 0: &lt;script&gt;\\u{1b}</li>") && page.contains("<b>Figure 1. "));
}

#[test]
fn the_sentence_names_the_strongest_effects_first_and_says_which_are_not_significant() {
    let (sweep, metric) = (cube(""), metrics::find(METRIC).expect("a metric"));
    // Twice the latency adds 50 %, twice the bandwidth saves 10 %, and more nodes gain and lose in turn.
    let merged = made_up(&sweep, |at, r| {
        let noise =
            if at[0] == "30" { [1.1, 0.9, 1.0].get(r as usize)? } else { [1.0; 3].get(r as usize)? };
        Some(Some(
            100.0 * noise * if at[1] == "2x" { 0.9 } else { 1.0 } * if at[2] == "2x" { 1.5 } else { 1.0 },
        ))
    });
    assert_eq!(
        sweep::sentence(&sweep, &merged, metric),
        "The p95 time to receive a block ranges from 90.0 ms to 150 ms over all 8 points: network.latency from 1x to 2x changes it by \
         +50 %, network.bandwidth from 1x to 2x changes it by -10 % and nodes.count has no significant effect."
    );
    for figure in figures::all(&sweep, &merged) {
        assert_eq!(figure_layout::faults(&figure.name, &figure.svg), [""; 0]);
    }
    let listed = cube(r#"design: List([[20, "1x", "1x"], [30, "2x", "2x"]]),"#);
    let both = made_up(&listed, |at, r| (r < 2).then_some(Some(if at[2] == "2x" { 150.0 } else { 100.0 })));
    let said = sweep::sentence(&listed, &both, metric);
    assert!(said.ends_with("so no effect belongs to one axis alone."), "{said}");
    let constant = made_up(&sweep, |at, r| (r < 2).then_some((at != ["20", "1x", "1x"]).then_some(5.0)));
    assert_eq!(
        sweep::sentence(&sweep, &constant, metric),
        "The p95 time to receive a block is 5.00 ms at the 7 of 8 points at which it has a value."
    );
}

#[test]
fn a_sweep_is_about_its_scenarios_answer_unless_it_names_its_metrics() {
    let folder = tempfile::tempdir().expect("a folder");
    let read = |answer: &str, metrics: &str| {
        let scenario = SCENARIO.replace("seed: 1,", &format!("seed: 1, {answer}"));
        fs::write(folder.path().join("base.ron"), scenario).expect("written");
        let (path, axes) =
            (folder.path().join("sweep.ron"), r#"axes: [(path: "nodes.count", values: [20, 30])]"#);
        fs::write(
            &path,
            format!(r#"(version: 1, scenario: "base.ron", replications: Fixed(1), {metrics} {axes})"#),
        )
        .expect("written");
        Sweep::load(&path, &SweepChanges::default()).unwrap_or_else(|e| panic!("{e}"))
    };
    // Every metric grows with the nodes, except that `lacking` has no value.
    let about = |sweep: &Sweep, lacking: &str| {
        let mut merged = made_up(sweep, |_, r| (r < 1).then_some(Some(0.0)));
        for (nodes, point) in [20.0, 30.0].into_iter().zip(&mut merged.points) {
            let RunOutcome::Done { metrics: values, .. } = &mut point.runs[0].outcome else {
                panic!("no run fails")
            };
            *values = metrics::Values::from_fn(|metric| (metric.name() != lacking).then_some(nodes).into());
        }
        sweep::main_metric(sweep, &merged).and_then(|metric| Some(metrics::find(metric.name())?.name()))
    };
    let answer = r#"answer: "arrived_p99_ms","#;
    let (usual, asked) = (read("", ""), read(answer, ""));
    assert_eq!(about(&asked, "events"), Some("arrived_p99_ms"));
    assert_eq!(about(&asked, "arrived_p99_ms"), about(&usual, "events"));
    let only = made_up(&asked, |_, r| (r < 1).then_some(Some(1.0)));
    let said = sweep::sentence(&asked, &only, metrics::find(METRIC).expect("a metric"));
    assert!(said.starts_with("The p99 ") && said.contains("no value at any point. The p95 "), "{said}");
    assert_eq!(asked.drawn[..usual.drawn.len()], usual.drawn, "released columns keep their places");
    assert_eq!(about(&read(answer, &format!(r#"metrics: ["{METRIC}"],"#)), "events"), Some(METRIC));
}

#[test]
fn a_metric_that_only_some_points_have_is_not_taken_for_constant() {
    let mut sweep = cube("");
    let [constant, partial] = ["arrived_p50_ms", METRIC].map(|name| metrics::find(name).expect("a metric"));
    sweep.drawn = vec![constant.clone(), partial.clone()];
    let mut merged = made_up(&sweep, |at, r| (r < 1).then_some(Some(if at[0] == "20" { 5.0 } else { 0.0 })));
    for run in merged.points.iter_mut().flat_map(|point| &mut point.runs) {
        let RunOutcome::Done { metrics, .. } = &mut run.outcome else { panic!("no run fails") };
        let positive = metrics.number(partial).filter(|value| *value > 0.0);
        *metrics = metrics.clone().with(constant, 1.0.into()).with(partial, positive.into());
    }
    assert_eq!(sweep::main_metric(&sweep, &merged), Some(partial));
}

#[test]
fn an_average_hides_neither_opposite_effects_nor_a_value_at_which_the_metric_is_lost() {
    let (sweep, metric) = (cube(""), metrics::find(METRIC).expect("a metric"));
    let said = |value: &dyn Fn(&[&str]) -> Option<f64>| {
        sweep::sentence(&sweep, &made_up(&sweep, |at, r| (r < 2).then(|| value(at))), metric)
    };
    // More nodes save 50 of 100 ms at the lower bandwidth, and add 50 to 1,000 ms at the higher.
    let crossing = said(&|at| {
        Some([[100.0, 50.0], [1_000.0, 1_050.0]][usize::from(at[1] == "2x")][usize::from(at[0] == "30")])
    });
    let expected =
        "nodes.count has no significant effect on average (-50 % to +5 %, depending on the other axes)";
    assert!(crossing.contains(expected), "{crossing}");
    let lost = said(&|at| (at[0] == "20").then_some(if at[1] == "2x" { 1.0 } else { 2.0 }));
    assert!(lost.contains(": nodes.count at 30 leaves it without a value, "), "{lost}");
}

/// Six bandwidths, two named ways of gossip, and two node counts.
const COMPARISON: &str = r#"axes: [(path: "network.bandwidth", values: ["1x", "2x", "3x", "4x", "5x", "6x"]),
    (name: "gossip", levels: [("after replay", {}), ("before replay", { "network.gossip": Flood })]),
    (path: "nodes.count", values: [20, 30])]"#;

/// The second level saves 1 ms per unit of bandwidth with 20 nodes, and 2 ms with 30. Seeds add the same to all points.
fn compared(at: &[&str], replication: u32) -> Option<Option<f64>> {
    let bandwidth: f64 = at[0].trim_end_matches('x').parse().expect("a number");
    let (nodes, is_second) = (at[2].parse::<f64>().expect("a number"), f64::from(at[1] == "before replay"));
    let value = 600.0 / bandwidth + nodes - is_second * bandwidth * (nodes / 10.0 - 1.0);
    (replication < 3).then_some(Some(value + 10.0 * f64::from(replication)))
}

#[test]
fn a_report_leads_with_the_numeric_axis_and_a_line_for_each_compared_level() {
    let sweep = load(COMPARISON);
    let all = figures::all(&sweep, &made_up(&sweep, compared));
    let names: Vec<String> = all.iter().map(|figure| figure.name.replace(METRIC, "")).collect();
    assert_eq!(names, ["lines-", "differences--2", "differences--1", "differences--3"]);
    let (lead, paired) = (&all[0], &all[1]);
    assert_eq!(column(lead, "bandwidth")[..7], ["1", "2", "3", "4", "5", "6", "1"]);
    assert_eq!(column(lead, METRIC)[..8], ["630", "330", "230", "180", "150", "130", "629", "328"]);
    assert_eq!((lead.table.rows.len(), lead.svg.matches("<polyline").count()), (24, 4));
    for words in ["network.bandwidth (x)", "nodes.count = 30", "gossip: after replay", "Scenario base"] {
        assert!(lead.svg.contains(words), "{words}");
    }
    assert_eq!(column(paired, "difference").join(" "), "-1 -2 -3 -4 -5 -6 -2 -4 -6 -8 -10 -12");
    for figure in &all {
        assert_eq!(figure_layout::faults(&figure.name, &figure.svg), [""; 0]);
    }
}

#[test]
fn a_report_has_at_most_six_figures_and_the_first_metrics_among_them() {
    let mut sweep = load(COMPARISON);
    let mut merged = made_up(&sweep, compared);
    let drawn = [
        "arrived_p95_ms",
        "arrived_p50_ms",
        "arrived_p99_ms",
        "received_bps",
        "goodput_bps",
        "events",
        "mesh_degree",
    ];
    let drawn = drawn.map(|name| metrics::find(name).expect(name).clone());
    for run in merged.points.iter_mut().flat_map(|point| &mut point.runs) {
        let RunOutcome::Done { metrics: values, .. } = &mut run.outcome else { panic!("no run fails") };
        let value = values.get(&drawn[0]);
        *values = drawn.iter().fold(values.clone(), |values, metric| values.with(metric, value));
    }
    for metrics in [4, 7] {
        sweep.drawn = drawn[..metrics].to_vec();
        let all = figures::all(&sweep, &merged);
        let leading = drawn.iter().take_while(|metric| figures::best(&sweep, metric, &all).is_some());
        assert_eq!((all.len(), leading.count()), (6, metrics.min(6)));
    }
}

#[test]
fn differences_along_each_axis_are_a_table() {
    let (sweep, folder) = (load(COMPARISON), tempfile::tempdir().expect("a folder"));
    let mut merged = made_up(&sweep, compared);
    merged.points[0].runs[0].seed = u64::MAX;
    sweep::tables::write(&sweep, &merged, folder.path()).expect("tables");
    reader::read(&folder.path().join("axis_differences.parquet"), |rows| {
        let (axes, differences) = (rows.texts("axis")?, rows.reals("difference")?);
        let of_axis = |axis: &str| -> Vec<f64> {
            axes.iter()
                .zip(differences)
                .filter(|(name, _)| name.as_deref() == Some(axis))
                .filter_map(|(_, value)| *value)
                .collect()
        };
        assert_eq!(of_axis("gossip")[..6], [-1.0, -2.0, -2.0, -4.0, -3.0, -6.0]);
        assert_eq!(
            ["network.bandwidth", "gossip", "nodes.count"].map(|axis| of_axis(axis).len()),
            [20, 12, 12]
        );
        assert_eq!(
            (rows.whole("point")?[0], rows.whole("reference_point")?[0], differences[0]),
            (4, 0, Some(-300.0))
        );
        Ok(())
    })
    .expect("the table");
    reader::read(&folder.path().join("runs.parquet"), |rows| {
        assert_eq!(rows.texts("seed")?[0], Some(u64::MAX.to_string()));
        Ok(())
    })
    .expect("the table");
}

#[test]
fn the_sentence_ranks_axes_by_their_whole_range_and_keeps_one_unit() {
    let sweep = load(
        r#"axes: [(path: "nodes.count", values: [20, 30]), (path: "network.bandwidth", values: ["1x", "2x", "4x"])]"#,
    );
    let said = |bandwidth: [[f64; 3]; 3]| {
        let merged = made_up(&sweep, |at, r| {
            let level = ["1x", "2x", "4x"].iter().position(|level| *level == at[1])?;
            Some(Some(bandwidth[level].get(r as usize)? * if at[0] == "30" { 0.8 } else { 1.0 }))
        });
        sweep::sentence(&sweep, &merged, metrics::find(METRIC).expect("a metric"))
    };
    // Only the first step is significant, and it is smaller than that of the nodes.
    let noisy = said([[1_200.0; 3], [1_020.0; 3], [320.0, 720.0, 1_120.0]]);
    assert!(noisy.contains("from 576 ms to 1200 ms"), "{noisy}");
    assert!(noisy.contains(": network.bandwidth from 1x to 4x changes it by -40 %"), "{noisy}");
    let turning = said([[1_000.0; 3], [500.0; 3], [2_000.0; 3]]);
    assert!(turning.contains(": network.bandwidth from 2x to 4x changes it by +300 %"), "{turning}");
}

#[test]
fn names_below_a_figure_keep_their_words_whole_and_a_small_map_has_no_contours() {
    let levels = [
        "serial EVM",
        "Block-STM, 8 cores",
        "Block-STM, 64 cores",
        "hypothetical, 2x that",
        "hypothetical, 4x that",
    ];
    let levels: Vec<String> = levels.iter().map(|name| format!("({name:?}, {{}})")).collect();
    let sweep = load(&format!(
        r#"axes: [(name: "link", levels: [("10 Mbit/s", {{}}), ("100 Mbit/s", {{}})]), (name: "engine", levels: [{}])]"#,
        levels.join(", ")
    ));
    let length = |at: &[&str], r: u32| (r < 1).then(|| Some(at.concat().bytes().map(f64::from).sum()));
    let merged = made_up(&sweep, length);
    for figure in [heat_map(&sweep, &merged), figure(&sweep, &merged, "lines-")] {
        assert_eq!(figure.svg.matches(">hypothetical,").count(), 2, "{}", figure.name);
        assert_eq!(figure_layout::faults(&figure.name, &figure.svg), [""; 0]);
    }
    let has_contours = |counts: &str| {
        let sweep = load(&format!(
            r#"axes: [(path: "nodes.count", values: [{counts}]), (path: "network.bandwidth", values: ["1x", "2x", "3x", "4x"])]"#
        ));
        heat_map(&sweep, &made_up(&sweep, length)).svg.contains(sim_report::plot::theme::LIMIT)
    };
    assert_eq!(["20, 30", "20, 30, 40, 50"].map(has_contours), [false, true]);
}

#[test]
fn every_design_has_a_legible_figure() {
    let axes = r#"axes: [(path: "nodes.count", from: 20, to: 4000), (path: "network.bandwidth", from: "1x", to: "4x"),
        (name: "vote", levels: [("after replay", {}), ("before replay", {})])]"#;
    let list =
        r#"List([[20, "1x", "after replay"], [30, "2x", "before replay"], [40, "3x", "after replay"]])"#;
    for (design, kind) in [
        ("Grid", "lines"),
        (list, "lines"),
        ("OneAtATime", "effects"),
        ("Random(points: 40)", "effects"),
        ("SobolIndices(base: 8)", "indices"),
    ] {
        let sweep = load(&format!("design: {design}, {axes}"));
        let value = |at: &[&str], r: u32| {
            (r < 2).then(|| Some(at.concat().bytes().map(f64::from).sum::<f64>() + f64::from(r)))
        };
        let all = figures::all(&sweep, &made_up(&sweep, value));
        assert_eq!(all[0].name, format!("{kind}-{METRIC}"));
        for figure in all {
            assert_eq!(figure_layout::faults(&figure.name, &figure.svg), [""; 0], "{design}");
        }
    }
}

const REGIONS: &str =
    r#"(name: "region", levels: [("Frankfurt", {}), ("New York", {}), ("Lima", {}), ("Tokyo", {})])"#;

#[test]
fn the_effect_of_named_levels_is_that_between_their_extremes() {
    let sweep = load(&format!("axes: [{REGIONS}]"));
    let value = |region: &str| match region {
        "Frankfurt" => 102.0,
        "New York" => 100.0,
        "Lima" => 250.0,
        _ => 245.0,
    };
    let merged = made_up(&sweep, |at, r| (r < 2).then(|| Some(value(at[0]))));
    let said = sweep::sentence(&sweep, &merged, metrics::find(METRIC).expect("a metric"));
    assert!(said.contains("New York to Lima") && said.contains("+150 %"), "{said}");
}

#[test]
fn lines_that_coincide_stay_visible_and_no_line_joins_names() {
    let drawn = |axis: &str| {
        let sweep = load(&format!("axes: [{axis}, {REGIONS}]"));
        figure(&sweep, &made_up(&sweep, |_, r| (r < 1).then_some(Some(5.0))), "lines-").svg
    };
    let svg = drawn(r#"(path: "nodes.count", values: [20, 30])"#);
    let document = roxmltree::Document::parse(&svg).expect("well-formed XML");
    let all = |tag: &'static str| document.descendants().filter(move |node| node.has_tag_name(tag));
    let dashes: Vec<_> = all("polyline").map(|line| line.attribute("stroke-dasharray")).collect();
    assert_eq!((dashes.len(), BTreeSet::from_iter(&dashes).len(), dashes[0]), (4, 4, None));
    // The first line has dots. Each other one has an outline at both points and in the legend.
    let shapes = all("path").filter_map(|path| Some(path.attribute("d")?.split_once('m')?.1));
    assert_eq!(
        (all("circle").count(), all("path").count(), shapes.collect::<BTreeSet<_>>().len()),
        (3, 9, 3)
    );
    assert!(all("path").all(|path| path.attribute("fill") == Some("none")));

    let svg = drawn(r#"(name: "vote", levels: [("after", {}), ("before", {})])"#);
    assert_eq!(["<polyline", "<circle", "<path"].map(|tag| svg.matches(tag).count()), [0, 5, 5]);
}

#[test]
fn a_fine_grid_gets_lines_from_its_whole_range_and_a_linear_axis_stays_linear() {
    let axis = |path: &str| format!("(path: \"network.{path}\", from: \"1x\", to: \"10x\", steps: 10)");
    let sweep = load(&format!("axes: [{}, {}]", axis("bandwidth"), axis("latency_scale")));
    let size = |label: &str| label.trim_end_matches('x').parse::<f64>().expect("a factor");
    let merged = made_up(&sweep, |at, seed| (seed == 0).then(|| Some(100.0 * size(at[1]) + size(at[0]))));
    let lines = figure(&sweep, &merged, "lines-");
    let shown: BTreeSet<String> = column(&lines, "network.bandwidth").into_iter().collect();
    assert!(shown.len() == 5 && shown.contains("1") && shown.contains("10"), "{shown:?}");
    let document = roxmltree::Document::parse(&lines.svg).expect("an SVG");
    let tick = |text: &str| {
        let mut labels =
            document.descendants().filter(|node| node.has_tag_name("text") && node.text() == Some(text));
        labels.find_map(|node| node.attribute("x")?.parse::<f64>().ok()).expect("a tick")
    };
    assert!((tick("4") - tick("2") - (tick("10") - tick("8"))).abs() < 1.0);
}
