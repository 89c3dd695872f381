//! The questions, the form and experiments, without the text editor.

use super::sweep::{has, until_shown};
use super::*;
use crate::experiments::State;
use crate::form::rows;
use crate::results::outcome::View;
use crate::task::Task;
use crate::task::setup::{Kind, Setup};
use sim_core::sweep::RunOptions;
use sim_core::sweep::find::{self, Asked, Progress, Question, page};
use sim_core::{Changes, Scenario};
use sim_report::metrics::ARRIVED_P95_MS;
use std::num::NonZeroUsize;
use std::sync::atomic::Ordering;
use tempfile::TempDir;

/// A chain whose runs take milliseconds.
pub(super) const TINY: &str = r#"// Question: is it tiny?
(
  version: 2,
  base: "ideal-ethereum",
  run: (blocks: 2, warm_up: 0),
  // Few nodes.
  nodes: (count: 12),
  network: (topology: FullMesh, bandwidth: "1x"),
  consensus: Broadcast(payload: "200 kB"),
)"#;

/// The page of questions in the smallest window that has to show everything, and the folder of its files.
pub(super) fn start_page() -> (Harness<'static, App>, TempDir) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let home = folder.path().to_owned();
    let window = Harness::builder().with_size(vec2(1280.0, 800.0)).build_eframe(move |creation| {
        let mut app = App::new(creation);
        app.files.home = home;
        app.turn_to(Page::Start);
        app
    });
    (window, folder)
}

pub(super) fn form_of(text: &str) -> (Harness<'static, App>, TempDir) {
    let (mut window, folder) = start_page();
    let path = folder.path().join("tiny.ron");
    std::fs::write(&path, text).expect("written");
    window.state_mut().open(&path);
    until_shown(&mut window, "Key settings");
    (window, folder)
}

pub(super) fn click(window: &mut Harness<'_, App>, label: &str) {
    window.get_by_label(label).click();
    window.run_steps(2);
}

/// Replaces the contents of a field, and leaves the cursor in it.
pub(super) fn enter(window: &mut Harness<'_, App>, label: &str, text: &str) {
    window.get_by_role_and_label(Role::TextInput, label).click();
    window.run_steps(2);
    window.key_press_modifiers(Modifiers::COMMAND, Key::A);
    window.key_press(Key::Backspace);
    window.get_by_role_and_label(Role::TextInput, label).type_text(text);
    window.run_steps(2);
}

fn set(window: &mut Harness<'_, App>, path: &str, text: &str) {
    enter(window, "Search the settings", path);
    enter(window, path, text);
}

fn text(window: &Harness<'_, App>) -> String {
    window.state().files.document.text().to_owned()
}

pub(super) fn finished<'w>(window: &'w mut Harness<'_, App>) -> &'w View {
    until(window, "it ends", |app| {
        app.pages.experiments.last().is_some_and(|experiment| !experiment.is_running())
    });
    window.run_steps(2);
    assert_eq!(window.state().pages.shown, Page::Experiments, "it does not take the focus");
    if has(window, "Show the result") {
        click(window, "Show the result");
    }
    let app = window.state();
    match &app.pages.experiments.last().expect("it was started").state {
        State::Done(..) => &app.results.outcomes.last().expect("it is on the page of results").view,
        State::Failed(why) => panic!("{why}"),
        _ => panic!("it was cancelled"),
    }
}

#[test]
fn a_click_on_a_shipped_question_opens_its_form() {
    let (mut window, _folder) = start_page();
    let question = "What do swaps cost when liquidity is fragmented";
    window.get_by_label_contains(question).scroll_to_me();
    window.run_steps(10);
    window.get_by_label_contains(question).click();
    until_shown(&mut window, "Key settings");
    assert!(text(&window).contains(r#"answer: "swap_cost_share""#));
}

#[test]
fn a_scenario_is_changed_its_rollups_are_counted_and_the_figure_is_exported() {
    let (mut window, folder) =
        form_of(include_str!("../../../../sim-core/tests/scenarios/how-many-rollups.ron"));
    // Beyond nodes and speed, these only make the runs short.
    let shorter = [
        "rollups.0.demand.rate=10 tx/s",
        "rollups.0.demand.accounts=100",
        "run.blocks=2",
        "execution.evm=0.01",
    ];
    for (path, value) in shorter.iter().filter_map(|assignment| assignment.split_once('=')) {
        set(&mut window, path, value);
    }
    enter(&mut window, "Search the settings", "");
    enter(&mut window, "nodes.count", "24");
    enter(&mut window, "rollups.0.execution.speed", "0.04");
    click(&mut window, "Find the limit of rollups.0.count");
    enter(&mut window, "Range: to", "8");
    click(&mut window, "Add seeds until resolved");
    click(&mut window, "Start");
    finished(&mut window);
    super::idle::rests(&mut window);
    assert!(text(&window).contains("// High enough never to be the bottleneck."));

    // The same question with `--set` needs no run that the GUI has not made, and has the answer that is shown.
    let changed = ["nodes.count=24", "rollups.0.execution.speed=0.04", "compare=[]"];
    let asked = Asked {
        field: "rollups.0.count=1..8".to_owned(),
        until: ["soft_p95_ms <= 4 s", "follower_lag_p95_ms <= 4 s"].map(str::to_owned).into(),
        changes: Changes {
            set: shorter.into_iter().chain(changed).map(str::to_owned).collect(),
            ..Changes::default()
        },
        replications: Some(4),
        precision_ppm: 50_000,
        along: Vec::new(),
    };
    let question = Question::read(&folder.path().join("tiny.ron"), &asked).expect("a sound question");
    let store = page::open(&folder.path().join("results/find/tiny")).expect("its folder");
    let progress = Progress::default();
    let options = RunOptions::new(NonZeroUsize::MIN, &|| 0.0);
    let answers = find::answer_with(&question, &store, &options, &progress).expect("it runs");
    let holds_with = |value: &str| progress.trials().into_iter().find(|trial| trial.value == value)?.holds;
    let limit = answers[0].limit.as_ref().expect("a limit").ends().0;
    assert_eq!([limit - 1.0, limit].map(|count| holds_with(&count.to_string())), [Some(false), Some(true)]);
    assert_eq!(progress.made.load(Ordering::Relaxed), 0);
    let needed = answers[0].limit.as_ref().expect("a limit").ends().0;
    assert!(needed > 1.0 && has(&window, &format!("4 s is {needed}")), "{needed}");
    window.state_mut().turn_to(Page::Experiments);
    window.run_steps(2);
    let command = window.state().pages.experiments[0].task.request.command();
    assert!(command.starts_with("lightcone find rollups.0.count=1..8 "));
    assert!(command.contains(
        "--set 'compare=[]' --until 'soft_p95_ms <= 4 s' --until 'follower_lag_p95_ms <= 4 s' --replications 4"
    ));

    click(&mut window, "Show the result");
    until_shown(&mut window, "Figure: ");
    super::answers::screenshot(&mut window, "limit");
    click(&mut window, "Choose a figure");
    window.get_by_label_contains("Minimum rollups.0.count").click();
    window.run_steps(2);
    click(&mut window, "Export the figure");
    let exported =
        |name: &str| std::fs::read_to_string(folder.path().join("exports").join(name)).expect(name);
    assert!(exported("limits.svg").contains("Minimum rollups.0.count"));
    assert_eq!(exported("limits.csv"), find::figures::table(&question, &answers).csv());

    click(&mut window, "Watch the scenario at this limit");
    let app = window.state();
    assert_eq!(app.pages.shown, Page::Live);
    assert_eq!(f64::from(app.session.model().expect("it runs").rollups[0].count), needed);
}

#[test]
fn the_question_is_typed_into_the_form_and_rollups_have_their_names() {
    let (mut window, _folder) = form_of(TINY);
    window.get_by_role_and_label(Role::TextInput, "Question").click();
    window.run_steps(2);
    window.key_press_modifiers(Modifiers::COMMAND, Key::A);
    window.get_by_role_and_label(Role::TextInput, "Question").type_text("Is it small?");
    window.run_steps(2);
    window.key_press(Key::Enter);
    window.run_steps(2);
    assert_eq!(text(&window), TINY.replace("is it tiny?", "Is it small?"));
    window.get_by_role_and_label(Role::TextInput, "Question").click();
    window.run_steps(2);
    window.key_press_modifiers(Modifiers::COMMAND, Key::A);
    window.get_by_role_and_label(Role::TextInput, "Question").type_text("Is it kept?");
    window.run_steps(2);
    window.key_press_modifiers(Modifiers::COMMAND, Key::S);
    window.run_steps(2);
    assert!(text(&window).contains("Is it kept?"), "saving takes what is still being typed");
    let rows = rows::of(r#"(version: 2, base: "ideal-ethereum", rollups: [Fleet(), Fleet(name: "new")])"#)
        .expect("rows");
    assert_eq!(rows::named(&rows, "rollups.1.block"), "rollups.1.block (new)");
}

#[test]
fn added_rollups_have_names_of_their_own_and_a_number_without_a_unit_is_given_one() {
    use crate::form::{Edit, Form};
    let (mut form, text) =
        (Form::default(), r#"(version: 2, base: "ideal-ethereum", workload: Users(rate: "5 tx/s"))"#);
    let mut document = crate::form::document::Document::new("two", text);
    for _ in 0..2 {
        let rows = form.rows(&document).expect("rows");
        form.edit(&mut document, rows::find(&rows, "rollups").expect("a row"), Edit::Append)
            .expect("it is added");
        assert!(
            rows::find(&rows, "workload.rate")
                .expect("a row")
                .ron("500")
                .is_err_and(|why| why.contains("\"500 tx/s\""))
        );
    }
    let rows = rows::of("(version: 2)").expect("rows");
    assert_eq!(
        rows::find(&rows, "network.connections.loss").expect("a row").ron("2 %").as_deref(),
        Ok("0.02")
    );
    let checked = crate::check::check(document.text(), Path::new("two.ron"));
    assert_eq!(
        checked.scenario.map(|scenario| scenario.base.rollups.len()),
        Some(2),
        "{:?}",
        checked.refusal
    );
}

#[test]
fn a_wrong_value_stays_in_its_field_and_out_of_the_text() {
    let (mut window, _folder) = form_of(TINY);
    click(&mut window, "Compare consensus.payload");
    enter(&mut window, "nodes.count", "1o0");
    click(&mut window, "Start");
    assert_eq!(text(&window), TINY);
    assert_eq!(window.get_by_role_and_label(Role::TextInput, "nodes.count").value().as_deref(), Some("1o0"));
    assert!(
        has(&window, "\u{201c}1o0\u{201d} is not a whole number")
            && window.state().pages.experiments.is_empty()
    );

    // A number out of bounds is written, and the scenario's own error appears at its field as well as above the form.
    enter(&mut window, "nodes.count", "1");
    window.key_press(Key::Enter);
    until_shown(&mut window, "nodes.count: 1 is too little");
    assert_eq!(window.query_all_by_label_contains("1 is too little").count(), 2);
    assert_eq!(text(&window), TINY.replace("count: 12", "count: 1"));
    click(&mut window, "Undo");
    assert_eq!(text(&window), TINY);

    enter(&mut window, "nodes.count", "13");
    window.key_press(Key::Escape);
    window.run_steps(2);
    assert_eq!(text(&window), TINY);

    window.state_mut().files.document.set_text(TINY.replace("count: 12", "count: 14"));
    window.run_steps(2);
    assert_eq!(window.get_by_role_and_label(Role::TextInput, "nodes.count").value().as_deref(), Some("14"));
}

#[test]
fn a_value_that_is_still_being_typed_is_part_of_the_experiment() {
    let (mut window, _folder) = form_of(TINY);
    enter(&mut window, "Search the settings", "network.bandwidth");
    click(&mut window, "Compare network.bandwidth");
    set(&mut window, "nodes.count", "14");
    click(&mut window, "Start");
    let View::Comparison(cells) = finished(&mut window) else { panic!("it is a comparison") };
    assert_eq!(cells[0][1..3], ["network.bandwidth = 1x", "network.bandwidth = 2x"]);
    let arrived = ARRIVED_P95_MS.label();
    let row = cells.iter().find(|row| row[0] == arrived).expect("payloads arrive");
    assert!(row[3].starts_with('-'), "{row:?}");
    until_shown(&mut window, "Figure: ");
    super::answers::screenshot(&mut window, "comparison");
    assert!(window.state().pages.experiments[0].source.text.contains("count: 14"));
}

/// A window with an experiment on a key of [`TINY`] that has just been started.
fn started(kind: Kind, path: &str, edit: impl FnOnce(&mut Setup)) -> (Harness<'static, App>, TempDir) {
    let (mut window, folder) = form_of(TINY);
    let (rows, source) = (rows::of(TINY).expect("it can be read"), window.state().files.source());
    let mut setup =
        Setup { seeds: Some(3), ..Setup::new(kind, rows::find(&rows, path).expect("a row"), TINY, &rows) };
    edit(&mut setup);
    let task = Task::prepare(&setup, &source).expect("a task");
    window.state_mut().pages.add(Experiment::start(setup.title(), source, task, || ()));
    (window, folder)
}

#[test]
fn every_kind_of_experiment_is_cancelled_and_resumed() {
    for (kind, again) in [(Kind::Compare, "3 of 3 pairs"), (Kind::Find, "0 runs made")] {
        let (mut window, _folder) =
            started(kind, "network.bandwidth", |setup| setup.range = ["1x", "2x"].map(str::to_owned));
        window.state_mut().pages.experiments[0].state = State::Cancelled;
        window.run_steps(2);
        click(&mut window, "Resume");
        finished(&mut window);
        assert!(!window.state().results.outcomes[0].figures.is_empty(), "{kind:?}");
        window.state_mut().pages.experiments[0].resume(|| ());
        until(&mut window, "it ends again", |app| !app.pages.experiments[0].is_running());
        let counts = &window.state().pages.experiments[0].status.counts;
        assert!(counts.starts_with(again), "{counts}");
    }
}

#[test]
fn a_search_asks_before_much_costlier_runs_but_not_before_large_values() {
    let search = |key: &str, bound: &str, agreed_ms: u64| {
        let (mut window, folder) = started(Kind::Find, key, |setup| setup.until[0].value = bound.to_owned());
        let experiment = &mut window.state_mut().pages.experiments[0];
        experiment.agreed_ms = experiment.agreed_ms.min(agreed_ms);
        experiment.resume(|| ());
        until(&mut window, "it stops", |app| !app.pages.experiments[0].is_running());
        (window, folder)
    };
    // No bandwidth beats the latency, so the search goes on to a hundred times its first value.
    let (window, _folder) = search("network.bandwidth", "1 ms", u64::MAX);
    let Experiment { state, status, .. } = &window.state().pages.experiments[0];
    assert!(matches!(state, State::Done(..)) && status.trials.len() > 6, "{status:?}");

    let (mut window, _folder) = search("nodes.count", "20 s", 0);
    let Experiment { state, status, .. } = &window.state().pages.experiments[0];
    let (Some((next, tried)), State::Asks) = (status.trials.split_last(), state) else {
        panic!("{status:?}")
    };
    let (next, first_ms) = (next.clone(), tried[0].cpu_ms);
    assert!(next.cpu_ms > 8 * first_ms && next.holds.is_none(), "{next:?}");
    assert!(tried.iter().all(|trial| trial.cpu_ms <= 8 * first_ms), "{tried:?}");
    window.run_steps(2);
    click(&mut window, "Try it");
    until(&mut window, "it goes on", |app| {
        app.pages.experiments[0].status.trials.last().is_some_and(|trial| trial.value != next.value)
    });
}

#[test]
fn one_click_lets_rollups_compete_and_lists_their_assumptions() {
    let (mut window, _folder) = form_of(r#"(version: 2, rollups: [Fleet(name: "a"), Fleet(name: "b")])"#);
    assert!(!has(&window, "Compare economy.substitution"));
    click(&mut window, "Let the rollups compete for users");
    let model = crate::check::check(&text(&window), Path::new("a.ron")).scenario.expect("a scenario").base;
    assert!(model.rollups.iter().all(|fleet| fleet.venue.is_some()));
    assert!(has(&window, "Compare economy.substitution") && !has(&window, "Let the rollups compete"));
    enter(&mut window, "Search the settings", "assum");
    assert!(has(&window, "Compare economy.value.median"));
    click(&mut window, "Undo");
    assert!(!text(&window).contains("economy"));
}

#[test]
fn a_search_with_payloads_proposes_a_condition_on_them() {
    let proposed = ["mainnet", "mainnet-glamsterdam"].map(|preset| {
        let text = format!(r#"(version: 2, base: "{preset}")"#);
        let rows = rows::of(&text).expect("rows");
        let setup =
            Setup::new(Kind::Find, rows::find(&rows, "chain.gas_limit").expect("a row"), &text, &rows);
        setup.until.iter().map(|bound| bound.metric.to_string()).collect::<Vec<_>>()
    });
    assert_eq!(proposed, [&["missed_votes_share"][..], &["missed_votes_share", "empty_share"]]);
}

#[test]
fn a_comparison_gives_the_answer_of_an_arm() {
    use sim_core::sweep::replicated::{self, Probing};
    use sim_core::{Library, Monitor};
    use sim_report::outcome::Estimate;
    let (mut window, _folder) =
        started(Kind::Compare, "network.bandwidth", |setup| setup.other = "2x".to_owned());
    let source = window.state().files.source();
    let View::Comparison(cells) = finished(&mut window) else { panic!("it is a comparison") };
    let shown = cells.iter().find(|cells| cells[0] == ARRIVED_P95_MS.label()).expect("payloads arrive");

    let changes = Changes { vs: vec!["network.bandwidth=2x".to_owned()], ..Changes::default() };
    let mut scenario =
        Scenario::parse(TINY, &source.reference, &Library::default(), &changes).expect("a scenario");
    scenario.replications = Some(3);
    let arms = replicated::run(&scenario, Probing::Never, NonZeroUsize::MIN, &Monitor::new(2))
        .expect("it runs")
        .arms;
    let base = Estimate::of(ARRIVED_P95_MS, &arms[0].1, None);
    let arm = Estimate::of(ARRIVED_P95_MS, &arms[1].1, Some(arms[0].1.as_slice()));
    assert_eq!(
        shown[1..],
        [base.text(ARRIVED_P95_MS), arm.text(ARRIVED_P95_MS), arm.change_text(ARRIVED_P95_MS)]
    );
}

#[test]
fn an_argument_may_name_a_shipped_scenario_or_a_preset() {
    let (mut window, _folder) = start_page();
    let context = window.ctx.clone();
    for name in ["monad", "hotstuff"] {
        window.state_mut().open_argument(Path::new(name), &context);
        assert_eq!(window.state().files.document.name(), name);
    }
    window.state_mut().open_argument(Path::new("monda"), &context);
    assert!(window.state().notices.list().iter().any(|notice| notice.text.contains("did you mean `monad`")));
}
