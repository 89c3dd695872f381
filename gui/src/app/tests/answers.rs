//! From a question to its answer, without the text editor.

use super::experiments::{TINY, click, enter, form_of, start_page};
use super::sweep::until_shown;
use super::*;
use crate::check;
use crate::export::FOLDER;
use crate::files::shipped;
use crate::results::Folder;
use sim_core::live::format;

/// Saves a screenshot into the folder `LIGHTCONE_SCREENSHOTS`, if that is set.
pub(super) fn screenshot(window: &mut Harness<'_, App>, name: &str) {
    if let Some(folder) = std::env::var_os("LIGHTCONE_SCREENSHOTS") {
        window.hover_at(eframe::egui::pos2(-10.0, -10.0));
        window.run_steps(30);
        let image = window.render().expect("the software renderer draws");
        image.save(PathBuf::from(folder).join(format!("{name}.png"))).expect("written");
    }
}

/// Clicks the form's button, which comes after the menu of the same name.
fn run(window: &mut Harness<'_, App>) {
    window.get_all_by_label("Run").last().expect("it is there").click();
    window.run_steps(2);
}

/// Steps until a scenario has its answer, however long its runs take.
fn answered<'w>(window: &'w mut Harness<'_, App>) -> &'w Folder {
    until(window, "it starts", |app| app.results.busy().is_some() || !app.results.folders.is_empty());
    while window.state().results.busy().is_some() {
        window.step();
        std::thread::sleep(Duration::from_millis(100));
    }
    assert!(!window.state().results.folders.is_empty(), "{:?}", window.state().notices);
    until_shown(window, "Figure: ");
    &window.state().results.folders[0]
}

/// The scenario's metric by arm, with the first seed.
fn main_metric(folder: &Folder) -> Vec<f64> {
    let metric = &folder.summary.table.metrics[0];
    folder.summary.runs.iter().map(|run| run.value(metric).expect("it has a value")).collect()
}

#[test]
fn the_newcomer_is_made_faster_watched_added_as_an_arm_and_its_figure_exported() {
    let (mut window, folder) = start_page();
    screenshot(&mut window, "1-start");
    click(&mut window, "Watch newcomer");
    let shares = |window: &mut Harness<'_, App>, speed_ppm: u64| {
        until(window, "the venues are shown", |app| {
            let is_new =
                app.session.model().is_some_and(|model| model.rollups[1].execution.speed_ppm == speed_ppm);
            is_new
                && app
                    .session
                    .venues()
                    .is_some_and(|venues| venues.list.iter().all(|venue| !venue.blocks.is_empty()))
        });
        until_shown(window, "The way to the equilibrium");
        let newcomer = &window.state().session.venues().expect("they are shown").list[1];
        [newcomer.users, newcomer.liquidity.expect("it has pools")]
    };
    let before = shares(&mut window, 100_000);
    let at_end = |window: &mut Harness<'_, App>| {
        window.state_mut().session.seek(u64::MAX);
        until(window, "it is over", |app| app.session.whole().is_some_and(|whole| whole.finished));
        window.run_steps(2);
    };
    at_end(&mut window);
    screenshot(&mut window, "2-live");
    click(&mut window, "Fleet");
    window.get_all_by_role_and_label(Role::Button, "newcomer").last().expect("it is listed").click();
    window.run_steps(2);
    click(&mut window, "Double the speed");
    let after = shares(&mut window, 200_000);
    assert!(after[0] > before[0] + 0.05 && after[1] > before[1] + 0.05, "from {before:?} to {after:?}");
    at_end(&mut window);
    let [from, to] = [before[1], after[1]].map(format::percent);
    window.get_by_label_contains(&format::prose(&format!("goes from {from} to {to}.")));
    screenshot(&mut window, "3-faster");
    click(&mut window, "Add as an arm");
    until_shown(&mut window, "Key settings");
    screenshot(&mut window, "4-form");
    run(&mut window);
    let shares = main_metric(answered(&mut window));
    let (last, base) = (shares.last().expect("an arm"), shares[0]);
    assert!((base - before[1]).abs() < 1e-6 && (last - after[1]).abs() < 1e-6, "{shares:?}");
    click(&mut window, "Export the figure");
    screenshot(&mut window, "5-answer");
    let exported = std::fs::read_dir(folder.path().join(FOLDER)).expect("exported").flatten();
    let svg = exported
        .map(|entry| entry.path())
        .find(|path| path.extension().is_some_and(|extension| extension == "svg"));
    let svg = std::fs::read_to_string(svg.expect("a figure")).expect("text");
    assert!(svg.contains("newcomer: speed 0.2"), "{svg}");
}

#[test]
fn an_arm_is_added_in_the_form_and_a_wrong_value_keeps_its_text() {
    let (mut window, _folder) = form_of(&TINY.replace("warm_up: 0", "warm_up: 0, replications: 1"));
    click(&mut window, "Add an arm");
    until_shown(&mut window, "Key of change 1 of arm 1");
    enter(&mut window, "Key of change 1 of arm 1", "network.latency");
    enter(&mut window, "Value of change 1 of arm 1", "thrice");
    window.key_press(Key::Enter);
    window.run_steps(3);
    let field = window.get_by_role_and_label(Role::TextInput, "Value of change 1 of arm 1");
    assert_eq!(field.value().as_deref(), Some("thrice"));
    until_shown(&mut window, "\u{201c}thrice\u{201d}");
    enter(&mut window, "Value of change 1 of arm 1", "3x");
    window.key_press(Key::Enter);
    until(&mut window, "it is written", |app| app.files.document.text().contains("3x"));
    run(&mut window);
    let arms = main_metric(answered(&mut window));
    assert!(arms.len() == 2 && arms[1] > arms[0], "{arms:?}");
}

#[test]
fn the_rows_of_an_answer_are_known_before_its_last_seed() {
    use crate::files::source::Source;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let text = TINY.replace(
        "warm_up: 0)",
        r#"warm_up: 0, replications: 1000), compare: [("far", { "network.latency": "2x" })]"#,
    );
    let (mut window, _home) = start_page();
    let source =
        Source { text, reference: folder.path().join("tiny.ron"), results: folder.path().join("results") };
    window.state_mut().results.make(source, || ());
    window.state_mut().turn_to(Page::Results);
    until_shown(&mut window, "change from base");
    window.get_by_label("far");
    window.get_by_label_contains("of 1,000 seeds. All runs take about");
    screenshot(&mut window, "so-far");
    window.state_mut().turn_to(Page::Start);
    window.run_steps(1);
    window.get_by_label("Running tiny");
}

/// The GUI repeats the runs of a scenario for which the command took at most this long, s.
const REPEATED_S: f64 = 10.0;

/// The wall-clock time in the command's line `5 runs, 100 events, 1.5 s`, which precedes the digest. A forecast has no events.
fn seconds(printed: &str) -> f64 {
    let costs = printed.lines().take_while(|line| !line.starts_with("digest ")).last().expect("an output");
    costs.split(", ").find_map(|part| part.strip_suffix(" s")?.parse().ok()).expect("a time")
}

/// `LIGHTCONE_PRINTED` is a folder with what the command printed and wrote, and `LIGHTCONE_SCENARIOS` can list some of the scenarios.
/// The models determine the results, so where they are equal and expensive, the GUI opens the command's results.
#[test]
#[ignore = "needs the runs of every scenario; the step `answers` of .ci/full"]
fn every_shipped_scenario_has_the_headline_and_the_table_that_the_command_prints() {
    let outputs =
        std::env::var_os("LIGHTCONE_PRINTED").expect("LIGHTCONE_PRINTED names the command's outputs");
    let chosen = std::env::var("LIGHTCONE_SCENARIOS").ok();
    let has_data = std::env::var_os("LIGHTCONE_DATA").is_some();
    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    // The GUI lists the presets after these.
    let scenarios =
        (0..=u8::MAX).zip(shipped::Shipped::all()).filter(|(_, scenario)| scenario.question().is_some());
    for (position, listed) in scenarios {
        if chosen.as_ref().is_some_and(|names| !names.split(',').any(|name| name == listed.name)) {
            continue;
        } else if !has_data && listed.text.contains("LIGHTCONE_DATA") {
            _ = writeln!(std::io::stderr(), "skipped: {} needs LIGHTCONE_DATA", listed.name);
            continue;
        }
        let (mut window, _home) = start_page();
        let output = Path::new(&outputs).join(listed.name).with_extension("txt");
        let printed = std::fs::read_to_string(output).expect("the step `scenarios` has run it");
        let context = window.ctx.clone();
        let folder = Path::new(&outputs).join(listed.name);
        let manifest = sim_core::reader::read_manifest(&folder).expect("the command's results");
        let scenario = check::check(listed.text, Path::new(listed.name)).scenario.expect("it is sound");
        assert!(
            scenario.plans().eq(manifest.arms.iter().map(|arm| &arm.model)),
            "{}: other plans",
            listed.name
        );
        if seconds(&printed) <= REPEATED_S {
            Command::AnswerShipped(position).run(window.state_mut(), &context);
        } else {
            window.state_mut().open_results(&folder, &context);
        }
        let summary = &answered(&mut window).summary;
        let (answer, rows) = (summary.answer.clone(), summary.table.cells.clone());
        for said in [&answer.sentence, &answer.bottleneck, &answer.model_error] {
            assert!(words(&printed).contains(&words(said)), "{}: {said}\n{printed}", listed.name);
        }
        window.get_by_label(&format::advice(&answer.sentence));
        window.get_by_label(&answer.model_error);
        assert_eq!(
            window.query_by_label(&answer.bottleneck).is_some(),
            answer.has_bottleneck,
            "{}",
            listed.name
        );
        let stored = std::fs::read_to_string(folder.join("summary.json")).expect("the command's summary");
        let stored: serde_json::Value = serde_json::from_str(&stored).expect("JSON");
        // The terminal leaves out most columns after the metric and its change.
        let always_printed = if rows.len() > 2 { 3 } else { 2 };
        for (n, row) in rows.iter().enumerate() {
            assert!(
                n == 0 || stored["shown"]["table"][n] == serde_json::json!(row),
                "{}: {row:?}",
                listed.name
            );
            assert!(
                printed.lines().any(|line| words(line).starts_with(&words(&row[..always_printed].join(" ")))),
                "{}: {row:?}\n{printed}",
                listed.name
            );
            let is_shown = |cell: &String| {
                cell.is_empty() || window.query_all_by_label(&format::line(cell, 80)).next().is_some()
            };
            // The GUI has the headings in words.
            assert!(n == 0 || row.iter().all(is_shown), "{}: {row:?}", listed.name);
        }
        screenshot(&mut window, listed.name);
    }
}
