//! A finished sweep, by the names that screen readers see.

use super::results::open;
use super::*;
use sim_core::Changes;
use sim_core::plot::Choice;
use sim_core::sweep::store::{RunLookup, RunOutcome};
use sim_core::sweep::{RunOptions, Shard, Store, Sweep, SweepChanges, SweepProgress, run};
use std::num::NonZeroUsize;

/// A sweep over the small chain, run as `lightcone sweep run` does.
fn sweep(name: &str) -> PathBuf {
    sweep_of(name, "")
}

fn sweep_of(name: &str, design: &str) -> PathBuf {
    file(&format!("{name}-base.ron"), SMALL);
    let text = format!(
        "// Question: what do wires buy?\n(version: 1, replications: Fixed(1), {design}scenario: \"{name}-base.ron\", set: {{ \"run.blocks\": 2 }}, axes: [\
         (path: \"execution.cores\", values: [1, 8]), (path: \"network.bandwidth\", values: [\"1x\", \"4x\"])], \
         metrics: [\"arrived_p95_ms\"])"
    );
    let path = file(&format!("{name}.ron"), &text);
    let sweep = Sweep::load(&path, &SweepChanges::default()).expect("it is sound");
    let folder = path.with_extension("sweep");
    let store = Store::create(&folder, &sweep).expect("a folder");
    let (jobs, shard, clock_s) = (NonZeroUsize::MIN, Shard::ALL, &|| 0.0);
    let options = RunOptions { jobs, shard, retry_failed: false, reports: false, clock_s };
    run(&sweep, &store, &options, &SweepProgress::default()).expect("it runs");
    folder
}

pub(super) fn has(window: &Harness<'_, App>, label: &str) -> bool {
    window.query_all_by_label_contains(label).next().is_some()
}

/// Steps until a label is there.
pub(super) fn until_shown(window: &mut Harness<'_, App>, label: &str) {
    let started = Instant::now();
    while !has(window, label) {
        assert!(started.elapsed().as_secs() < 60, "waited in vain for {label}: {:?}", window.state().notices);
        window.step();
        std::thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn a_sweep_is_opened_a_point_clicked_and_its_scenario_run() {
    let folder = sweep("swept");
    let mut window = window("open-sweep.ron", SMALL);
    paused(&mut window);
    open(&mut window, &folder);
    until_shown(&mut window, "8, 4x: ");
    for label in ["What do wires buy?", "4 points, 4 runs, 0 missing", "1, 1x: ", "8, 1x: ", "1, 4x: "] {
        assert!(has(&window, label), "{label}");
    }
    window.get_by_label_contains("8, 4x: ").click();
    window.run_steps(3);
    assert!(has(&window, "Point 3: execution.cores 8, network.bandwidth 4x"));
    window.get_by_label("Open the point's scenario").click();
    until(&mut window, "it runs", |app| {
        let model = app.session.opened.as_ref().map(|o| &o.scenario.base);
        app.session.is_ready() && model.is_some_and(|p| p.network.bandwidth_scale_ppm == 4_000_000)
    });
    let model = &window.state().session.opened.as_ref().expect("open").scenario.base;
    assert_eq!(
        (model.chains[0].execution.cores, model.run.blocks),
        (Some(8), 2),
        "the file's `set` holds too"
    );
}

#[test]
fn a_dropped_sweep_opens_with_its_failed_runs_and_their_reasons() {
    let folder = sweep("dropped-sweep");
    // A run that failed, as `sweep run` would have recorded it.
    let store = Store::open(&folder).expect("it was just made");
    let runs =
        std::fs::read_dir(folder.join("runs")).expect("runs").flatten().next().expect("an engine").path();
    let file = std::fs::read_dir(runs).expect("files").flatten().next().expect("a run").path();
    let key = file.file_stem().expect("a name").to_string_lossy().into_owned();
    let RunLookup::Run(mut run) = store.find(&key).expect("readable") else { panic!("it was just made") };
    run.outcome = RunOutcome::Failed { error: "the graph falls apart".to_owned() };
    store.keep(&run).expect("written");
    let mut window = window("drop-sweep.ron", SMALL);
    paused(&mut window);
    super::files::drop_on(&mut window, &folder);
    until_shown(&mut window, "4 points, 4 runs");
    for label in ["1 failed", "the graph falls apart", ": no value"] {
        until_shown(&mut window, label);
    }
    window.get_by_label_contains(": no value").click();
    window.run_steps(3);
    assert!(has(&window, "Open the point's scenario"));
}

#[test]
fn points_that_make_no_grid_are_listed_and_can_be_run() {
    let folder = sweep_of("one-by-one", "design: OneAtATime, ");
    let mut window = window("open-points.ron", SMALL);
    paused(&mut window);
    open(&mut window, &folder);
    until_shown(&mut window, "the scenario as it is: ");
    window.get_by_label_contains("network.bandwidth 4x: ").click();
    window.run_steps(3);
    assert!(has(&window, "Point 4: network.bandwidth 4x"));
    window.get_by_label("Open the point's scenario").click();
    until(&mut window, "it runs", |app| {
        let model = app.session.opened.as_ref().map(|o| &o.scenario.base);
        app.session.is_ready() && model.is_some_and(|p| p.network.bandwidth_scale_ppm == 4_000_000)
    });
}

#[test]
fn what_is_no_sweep_is_a_message_and_the_window_goes_on() {
    let folder = sweep("gone");
    std::fs::remove_dir_all(folder.join("runs")).expect("it was there");
    let mut window = window("no-sweep.ron", SMALL);
    until(&mut window, "it is ready", |app| app.session.is_ready());
    let says = |app: &App, what: &str| app.notices.list().iter().any(|n| n.text.contains(what));
    open(&mut window, &folder);
    until(&mut window, "it is refused", |app| says(app, "no runs from this engine version"));
    std::fs::write(folder.join("sweep.json"), "{}").expect("written");
    open(&mut window, &folder);
    until(&mut window, "it is refused", |app| says(app, "is not the folder of a sweep"));
}

#[test]
fn a_map_of_limits_is_opened_and_the_scenario_at_a_limit_is_run() {
    use sim_core::sweep::find::{Asked, Progress, Question, answer, page};
    let scenario = file("limits-base.ron", SMALL);
    let asked = Asked {
        field: "network.bandwidth=0.01x..10x".to_owned(),
        until: vec!["arrived_p50 <= 100 ms".to_owned()],
        along: vec!["network.latency_scale=0.5x,1x".to_owned(), "execution.speed=1x,2x".to_owned()],
        changes: Changes {
            set: vec!["run.blocks=2".to_owned(), "network.connections=()".to_owned()],
            ..Changes::default()
        },
        replications: Some(2),
        precision_ppm: 500_000,
    };
    let question = Question::read(&scenario, &asked).expect("a sound question");
    let store = page::open(&scenario.with_extension("found")).expect("a folder");
    let answers =
        answer(&question, &store, NonZeroUsize::MIN, &Progress::default(), &|| 0.0).expect("it runs");
    let page =
        page::write(&store, &question, &asked, &answers, "lightcone find", false).expect("it is written");
    let folder = page.parent().expect("a folder");

    let mut window = window("open-limits.ron", SMALL);
    paused(&mut window);
    super::files::drop_on(&mut window, folder);
    until_shown(&mut window, "execution.speed 2x: ");
    let limit = answers.iter().position(|answer| answer.limit.is_ok()).expect("lines bind somewhere");
    let place = format!(
        "network.latency_scale {}, execution.speed {}: ",
        ["0.5x", "1x"][limit / 2],
        ["1x", "2x"][limit % 2]
    );
    window.get_all_by_label_contains(&place).last().expect("it is listed").click();
    window.run_steps(2);
    window.get_by_label("Watch the scenario at this limit").click();
    let wanted =
        question.at(&answers[limit].cell, answers[limit].limit.as_ref().expect("it is one")).expect("a plan");
    until(&mut window, "it runs", |app| {
        let model = app.session.opened.as_ref().map(|o| &o.scenario.base);
        app.session.is_ready()
            && model.is_some_and(|p| p.network.bandwidth_scale_ppm == wanted.network.bandwidth_scale_ppm)
    });
}

#[test]
fn the_users_own_figure_is_the_one_that_the_command_draws() {
    use super::experiments::click;
    let folder = sweep("plotted");
    let (mut window, home) = super::experiments::start_page();
    open(&mut window, &folder);
    until_shown(&mut window, "Choose a figure");
    for label in ["Choose a figure", "Your own figure..."] {
        click(&mut window, label);
    }
    let plot = |choice: &Choice| sim_core::plot::plot(&folder, choice).expect("a figure");
    until_shown(&mut window, &format!("Figure: {}", plot(&Choice::default()).title));
    let cores = sim_core::plot::names(&folder).expect("a result").axes.swap_remove(0);
    for label in ["x: default", &cores, "Differences"] {
        click(&mut window, label);
    }
    let expected = plot(&Choice { x: Some(cores), difference: Some(String::new()), ..Choice::default() });
    assert_ne!(expected.table.csv(), plot(&Choice::default()).table.csv());
    until_shown(&mut window, &format!("Figure: {}", expected.title));
    super::answers::screenshot(&mut window, "own-figure");
    click(&mut window, "Export the figure");
    let exported = std::fs::read_to_string(home.path().join(format!("exports/{}.csv", expected.name)));
    assert_eq!(exported.expect("its data"), expected.table.csv());
}
