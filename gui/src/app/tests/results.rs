//! Result folders, by the names that screen readers see.

use super::*;
use crate::results::pair::Pair;
use sim_core::{Monitor, ReportMeta, Scenario, WriteOptions, analyse, run_models, write_results};
use std::num::NonZeroUsize;

/// Runs the small chain with an arm and writes a folder, as `lightcone run --out` does.
fn results(name: &str) -> PathBuf {
    let arm = r#"compare: [("double latency", { "network.latency": "2x" })], workload:"#;
    let path = file(&format!("{name}.ron"), &SMALL.replace("workload:", arm));
    let scenario = Scenario::load(&path).expect("it is sound");
    let threads = NonZeroUsize::MIN;
    let records = run_models(&scenario.models(), threads, &Monitor::new(2)).expect("it runs");
    let folder = path.with_extension("results");
    let meta = ReportMeta { scenario_name: name.to_owned(), ..ReportMeta::default() };
    let options = WriteOptions { overwrite: true, ..WriteOptions::default() };
    write_results(&folder, &records, &analyse(&records), &meta, &options).expect("written");
    folder
}

pub(super) fn open(window: &mut Harness<'_, App>, folder: &std::path::Path) {
    window.key_press_modifiers(Modifiers::COMMAND | Modifiers::SHIFT, Key::O);
    super::sweep::until_shown(window, "Open the results of a run");
    super::experiments::enter(window, "Path", &folder.display().to_string());
    window.key_press(Key::Enter);
    window.run_steps(2);
}

#[test]
fn a_result_folder_is_opened_compared_and_reproduced() {
    let folder = results("finished");
    let mut window = window("open-results.ron", SMALL);
    paused(&mut window);
    open(&mut window, &folder);
    until(&mut window, "it is read", |app| app.results.folders.len() == 1);
    window.run_steps(3);
    let runs = &window.state().results.folders[0].summary.runs;
    let p95 = |run: usize| runs[run].value("verified_p95_ms").expect("blocks were verified");
    assert!(p95(1) > p95(0), "twice the latency takes longer");
    assert_eq!(window.state().pages.shown, Page::Results);
    for label in ["double latency", "change from base", "Export the figure"] {
        window.get_by_label(label);
    }
    window.get_by_label("Reproduce").click();
    until(&mut window, "it has been run again", |app| app.results.folders[0].again.is_some());
    assert_eq!(window.state().results.folders[0].again, Some(Ok(vec![true, true])));
    window.run_steps(2);
    window.get_by_label("Open its scenario").click();
    until(&mut window, "it runs", |app| {
        app.session.is_ready() && app.session.opened.as_ref().is_some_and(|o| o.scenario.arms.len() == 1)
    });
}

#[test]
fn two_folders_are_compared_under_their_names() {
    let (one, other) = (results("one"), results("other"));
    let mut window = window("two-results.ron", SMALL);
    paused(&mut window);
    let context = window.ctx.clone();
    window.state_mut().open_results(&one, &context);
    window.state_mut().open_results(&other, &context);
    until(&mut window, "both are read", |app| app.results.folders.len() == 2);
    window.run_steps(3);
    // The header is below the figure.
    window.get_by_label("Compare two runs").click_accesskit();
    super::sweep::until_shown(&mut window, "network.latency");
    super::sweep::until_shown(&mut window, "Figure: Distribution of the time");
    let folders = &window.state().results.folders;
    let same = Pair::of([(&folders[0], 1), (&folders[1], 1)]);
    assert!(same.inputs.is_empty() && same.names.contains(&"other.results: double latency".to_owned()));
    window.get_by_label("Export the overlaid figure").scroll_to_me();
    super::answers::screenshot(&mut window, "two-runs");
    let digest = |folder: usize| window.state().results.folders[folder].runs.digests[0].clone();
    assert_eq!(digest(0), digest(1), "the same scenario");
    for (folder, name) in [(one, "one.results: base"), (other, "other.results: base")] {
        window.state_mut().results.shown = Some(folder);
        window.run_steps(3);
        assert_eq!(
            window.get_by_label("First run").value().as_deref(),
            Some(name),
            "the pair follows the page"
        );
    }
}

#[test]
fn a_folder_that_is_broken_or_of_another_version_is_a_message_and_the_app_goes_on() {
    let folder = results("broken");
    let mut window = window("broken-results.ron", SMALL);
    until(&mut window, "it is ready", |app| app.session.is_ready());
    let manifest = folder.join("manifest.json");
    let sound = std::fs::read_to_string(&manifest).expect("it is there");
    let context = window.ctx.clone();
    let mut refused = |what: &str| {
        window.state_mut().open_results(&folder, &context);
        until(&mut window, "it is refused", |app| app.notices.list().iter().any(|n| n.text.contains(what)));
        assert!(window.state().results.folders.is_empty());
    };
    std::fs::write(&manifest, sound.replace("lightcone-result/2", "lightcone-result/7")).expect("written");
    refused("lightcone-result/7");
    std::fs::write(&manifest, &sound).expect("written");
    std::fs::write(folder.join("blocks.parquet"), "no table").expect("written");
    refused("blocks.parquet");
    std::fs::remove_file(&manifest).expect("removed");
    refused("not a finished result folder");
    window.state_mut().turn_to(Page::Live);
    window.state_mut().session.play(true);
    let before = now_ns(window.state());
    until(&mut window, "what ran goes on", |app| now_ns(app) > before);
}

#[test]
fn a_folder_with_a_damaged_summary_says_so() {
    let folder = results("damaged");
    std::fs::write(folder.join("summary.json"), "{").expect("written");
    let (mut window, _home) = super::experiments::start_page();
    open(&mut window, &folder);
    until(&mut window, "it is read", |app| !app.results.folders.is_empty());
    assert!(window.state().results.folders[0].warnings[0].starts_with("summary.json has no readable table"));
}

#[test]
fn the_folders_of_all_releases_open_with_their_figures() {
    let releases = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../headless/tests/release");
    let mut folders =
        ["result", "second/result", "fourth/results/small"].map(|name| releases.join(name)).to_vec();
    let external = [
        "results/bridges",
        "283972c/results/monad",
        "edf2b83/results/rollups",
        "d97e6862/results/economy",
        "000d4c03/results/economy",
    ];
    match std::env::var_os("LIGHTCONE_DATA") {
        Some(data) => folders.extend(external.map(|name| PathBuf::from(&data).join("compat").join(name))),
        None => {
            _ = writeln!(std::io::stderr(), "skipped: the larger folders of releases need LIGHTCONE_DATA")
        }
    }
    let (mut window, _home) = super::experiments::start_page();
    let context = window.ctx.clone();
    for (number, folder) in folders.iter().enumerate() {
        window.state_mut().open_results(folder, &context);
        until(&mut window, "it is read", |app| app.results.folders.len() == number + 1);
        super::sweep::until_shown(&mut window, "Figure: ");
        super::answers::screenshot(&mut window, &format!("release-{number}"));
    }
}
