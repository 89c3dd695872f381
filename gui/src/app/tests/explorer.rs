//! The map, its sliders and its selected cell.

use super::experiments::{TINY, click, enter, form_of, start_page};
use super::sweep::until_shown;
use super::*;
use crate::check::check;
use sim_core::Model;
use sim_core::sweep::{self, RunOptions, Store, Sweep, SweepChanges, SweepProgress};
use sim_report::metrics::ARRIVED_P95_MS;

fn model(app: &App) -> Model {
    let document = &app.files.document;
    check(document.text(), &document.reference()).scenario.expect("a scenario").base
}

fn means(app: &App) -> Vec<Option<f64>> {
    app.pages.explorer.view().iter().flat_map(|view| &view.cells).map(|cell| cell.mean).collect()
}

fn fill(window: &mut Harness<'_, App>) {
    window.run_steps(2);
    until(window, "the map is full", |app| app.pages.explorer.is_over());
    assert_eq!(window.state().pages.explorer.map.refusal, None);
    window.run_steps(2);
}

#[test]
fn any_scenario_is_mapped_as_its_copied_command_maps_it_and_is_exported() {
    let (mut window, folder) = form_of(&TINY.replace("count: 12", r#"count: 12, regions: "mix.csv""#));
    std::fs::write(folder.path().join("mix.csv"), "region,share\neu-central-1,1\nus-east-1,1\n")
        .expect("written");
    click(&mut window, "Map over nodes.count");
    enter(&mut window, "Values of nodes.count", "6, 12");
    window.key_press(Key::Enter);
    window.run_steps(2);
    // The rows were the payload. The bandwidth takes their place.
    window.state_mut().pages.explorer.plan.inputs.swap(0, 2);
    fill(&mut window);
    super::idle::rests(&mut window);
    let app = window.state();
    let command = app.pages.explorer.command(app.files.source()).expect("its files are written");
    let words: Vec<&str> = command.split(' ').collect();
    let copied = Sweep::load(words[3].as_ref(), &SweepChanges::default()).expect("a sweep");
    let store = Store::create(words[5].as_ref(), &copied).expect("a folder");
    let options = RunOptions::new(std::num::NonZeroUsize::MIN, &|| 0.0);
    sweep::run(&copied, &store, &options, &SweepProgress::default()).expect("it runs");
    let merged = sweep::merge(&copied, &[store]).expect("its runs");
    let expected = sweep::grid::Grid::new(&copied, &merged, ARRIVED_P95_MS);
    assert_eq!(means(app), expected.fields.iter().flatten().map(|field| field.mean()).collect::<Vec<_>>());
    assert!(means(app).len() == 6 && means(app)[0] > means(app)[4], "more bandwidth is faster");
    assert_eq!(
        copied
            .model(0, 0)
            .expect("a model")
            .nodes
            .region_weights
            .iter()
            .filter(|(_, share)| *share > 0)
            .count(),
        2
    );

    let corner = ARRIVED_P95_MS.format(means(app)[0].expect("a value"));
    let name =
        app.pages.explorer.view().and_then(|view| view.figure.as_ref()).expect("a figure").name.clone();
    click(&mut window, "Export the map");
    let svg = std::fs::read_to_string(folder.path().join(format!("exports/{name}.svg"))).expect("a figure");
    assert!(svg.contains(&corner) && svg.contains("tiny; consensus.payload: 200 kB"), "{svg}");
    let csv = std::fs::read_to_string(folder.path().join(format!("exports/{name}.csv"))).expect("its data");
    let last: Vec<_> = csv.lines().filter_map(|row| row.rsplit(',').next()).collect();
    assert_eq!(last, [&["consensus.payload"][..], &["200 kB"; 6]].concat());
    assert_legible(&folder.path().join("exports"));

    let before = means(window.state());
    std::fs::write(folder.path().join("mix.csv"), "region,share\neu-central-1,1\n").expect("written");
    window.get_by_label_contains("2x, 6: ").click();
    fill(&mut window);
    assert!(means(window.state())[0] < before[0], "the map follows its table");
}

#[test]
fn the_selected_cell_is_the_scenario_and_an_edit_of_it_applies_to_every_cell() {
    let (mut window, _folder) = form_of(TINY);
    click(&mut window, "Explore");
    fill(&mut window);
    let before = means(window.state());
    assert_eq!(window.state().files.document.text(), TINY);
    assert_eq!(window.state().pages.explorer.plan.chosen().inputs[1].1, "100 kB, 200 kB, 400 kB");
    window.get_by_label_contains("2x, 200 kB: ").click();
    fill(&mut window);
    let app = window.state();
    let pair = &app.pages.explorer.pair.view.as_ref().expect("two cells").cells;
    assert_eq!((model(app).network.bandwidth_scale_ppm, means(app)), (2_000_000, before.clone()));
    assert_eq!([pair[0].mean, pair[1].mean], [before[4], before[7]]);

    // Before the map has a run, the grid has the selected cell.
    let explorer = &mut window.state_mut().pages.explorer;
    let map = explorer.map.view.take();
    let shown: Vec<_> = explorer.cells().into_iter().map(|cell| cell?.mean).collect();
    assert_eq!((shown[7], shown.iter().flatten().count()), (before[7], 1));
    explorer.map.view = map;

    click(&mut window, "Open the form");
    enter(&mut window, "nodes.count", "6");
    click(&mut window, "Explore");
    fill(&mut window);
    assert_eq!(window.state().pages.explorer.base(), TINY.replace("count: 12", "count: 6"));
    assert_eq!(model(window.state()).network.bandwidth_scale_ppm, 2_000_000);
    assert!(means(window.state())[4] < before[4], "a proposer with fewer peers is faster");
}

#[test]
fn the_home_shows_the_stored_map_at_once_and_never_for_other_sliders() {
    let (mut window, folder) = start_page();
    click(&mut window, "Open the map of rollups");
    click(&mut window, "Stop");
    until_shown(&mut window, "100 Mbit/s, serial EVM: 9.79");
    window.get_by_label_contains("25 Mbit/s, hypothetical, 2x that").click();
    window.run_steps(3);
    let (cell, app) = (model(window.state()), window.state());
    let link_bps = cell.rollups[3].follower.hardware.as_ref().map(|class| class.down_bps);
    assert_eq!((cell.rollups[3].execution.speed_ppm, link_bps), (2_000_000, Some(25_000_000)));
    assert!(cell.run.is_forecast && cell.inherits_appeal() && !app.files.document.is_dirty());
    click(&mut window, "Export the map");
    assert!(folder.path().join("exports/fragmentation.csv").is_file());

    turn(&mut window, "demand", 0.33);
    assert_eq!(model(window.state()).actions_milli_tps() * 3, cell.actions_milli_tps());
    assert!(means(window.state()).iter().all(Option::is_none));
}

#[test]
fn an_edit_removes_a_shipped_answer_but_not_the_users_own() {
    let shipped = crate::files::shipped::Shipped::named("builder-blocks").expect("it is shipped").text;
    let own = shipped.replace("// Answer:", "// Answer: I think that");
    let [shipped, own] =
        [shipped, &own].map(|text| crate::form::text::set(text, "seed", "9").expect("a text"));
    assert!(
        !shipped.contains("Answer:") && shipped.contains("// Run time:") && own.contains("Answer: I think")
    );
}

fn map_over_nodes() -> (Harness<'static, App>, tempfile::TempDir) {
    let (mut window, folder) = form_of(TINY);
    click(&mut window, "Map over nodes.count");
    enter(&mut window, "Values of nodes.count", "6, 12");
    window.key_press(Key::Enter);
    fill(&mut window);
    (window, folder)
}

/// Another session, which resumes the map of a stored history.
fn resumed(history: &str) -> (Harness<'static, App>, tempfile::TempDir) {
    let (mut window, folder) = start_page();
    window.state_mut().results.history = ron::from_str(history).expect("it is read");
    window.state_mut().turn_to(Page::Results);
    window.run_steps(2);
    window.get_by_label_contains("Show: tiny").click();
    fill(&mut window);
    (window, folder)
}

#[test]
fn a_map_is_resumed_from_the_history_with_its_axes_and_its_cell() {
    let (mut window, _folder) = map_over_nodes();
    window.state_mut().pages.explorer.plan.inputs[1].at = Some(0);
    window.state_mut().pages.explorer.plan.inputs[2].at = Some(2);
    fill(&mut window);
    assert!(window.state().results.history.0[0].title.ends_with("network.bandwidth: 2x"));
    let (chosen, before) = (window.state().pages.explorer.plan.chosen(), means(window.state()));
    assert_eq!(window.state().results.history.0.len(), 1, "a click makes no further entry");
    let stored = ron::to_string(&window.state().results.history).expect("it is written");

    let (window, _other) = resumed(&stored);
    let app = window.state();
    assert_eq!((app.pages.explorer.plan.chosen(), means(app), model(app).nodes.count), (chosen, before, 6));
}

#[test]
fn a_cell_is_undone_and_a_resumed_map_does_not_overwrite_a_newer_file() {
    let (mut window, folder) = map_over_nodes();
    assert!(window.get_by_label("Values of nodes.count").rect().width() > 200.0);
    let before = window.state().files.document.text().to_owned();
    window.state_mut().pages.explorer.plan.inputs[1].at = Some(0);
    fill(&mut window);
    assert_ne!(window.state().files.document.text(), before);
    let stored = ron::to_string(&window.state().results.history).expect("it is written");
    window.state_mut().turn_to(Page::Experiments);
    window.run_steps(2);
    click(&mut window, "Undo");
    assert_eq!(window.state().files.document.text(), before);

    let (file, newer) = (folder.path().join("tiny.ron"), format!("// A later thought.\n{TINY}"));
    std::fs::write(&file, &newer).expect("written");
    let (mut window, _other) = resumed(&stored);
    window.state_mut().save(None);
    until(&mut window, "it asks", |app| app.files.question.is_some());
    assert_eq!(std::fs::read_to_string(&file).expect("the file"), newer);
}
