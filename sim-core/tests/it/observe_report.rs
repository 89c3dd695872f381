//! The report page and its companion files: nothing hidden, nothing repeated, names as they were typed.

use crate::observe_support;

use observe_support::{Shape, arms, meta, run};
use sim_core::folder::write_report;
use sim_core::{Changes, ReportMeta, RunRecord, WriteOptions, analyse};
use sim_model::records::warnings::RunWarning;
use sim_report::figures;
use sim_report::plot::plain::plain;
use sim_report::report::{Report, key_figures, page};
use sim_report::warnings::RunWarningKind;
use sim_scenario::{presets, reader, written};
use std::fs;

fn whole(records: &[RunRecord], report: &Report) -> String {
    page(records, &analyse(records), report, &figures::all(records), written::file)
}

#[test]
fn every_arm_has_a_column_and_no_table_scrolls() {
    let names = ["base", "a", "b", "c", "d", "e", "f", "g", "h"];
    let records: Vec<RunRecord> =
        names.into_iter().map(|name| run(&Shape { name, ..Shape::default() })).collect();
    let table = key_figures::table(&analyse(&records));
    for name in &names[1..] {
        assert_eq!(table.matches(&format!("<th>{name}</th>")).count(), 1, "{name}");
    }
    assert_eq!(table.matches("<th>base</th>").count(), 2, "the baseline stands in each of the two blocks");
    assert!(!table.contains("scroll"));
}

#[test]
fn a_warning_of_all_arms_stands_once_in_the_page() {
    let mut records = arms();
    for record in &mut records {
        record.warnings = vec![RunWarning::new(RunWarningKind::Other, "execution is extrapolated")];
    }
    records[1].warnings.push(RunWarning::new(RunWarningKind::Other, "12 bytes were lost"));
    let page = whole(&records, &meta().into());
    assert_eq!(page.matches("execution is extrapolated").count(), 1);
    assert!(page.contains("<li>all arms: execution is extrapolated</li>"));
    assert!(page.contains("<li>10x execution speed: 12 bytes were lost</li>"));
}

#[test]
fn the_page_says_what_was_changed_in_the_file_it_quotes() {
    let records = &arms()[..1];
    let changes = Changes {
        set: vec!["nodes.count=<9>".to_owned()],
        vs: vec!["network.gossip=Flood".to_owned()],
        seed: Some(5),
    };
    let changed = whole(records, &Report::from(meta()).changed(&changes));
    let said = "describe the file as written; this run changed it: <code>--set nodes.count=&lt;9&gt;</code>, \
                <code>--vs network.gossip=Flood</code>, <code>--seed 5</code>.";
    assert!(changed.contains(said), "{changed}");
    let as_written = whole(records, &Report::from(meta()).changed(&Changes::default()));
    assert!(!as_written.contains("as written"));
    assert!(as_written.contains("<h1>what limits a 1,000-validator chain, wires or EVM?</h1>"));
}

#[test]
fn what_a_new_file_explains_of_the_format_is_no_note() {
    assert!(reader::head_comment(presets::STARTER).is_empty());
    let answered = presets::STARTER.replace("(what do you want to know?)", "does it hold?");
    assert_eq!(reader::head_comment(&answered), ["Question: does it hold?"]);
    let edited =
        "// Everything left out comes from the preset named by `base`.\n//\n// Mine.\n//\n(version: 1)";
    assert_eq!(reader::head_comment(edited), ["Mine."]);
    let meta = ReportMeta { question: String::new(), ..meta() };
    assert!(whole(&arms()[..1], &meta.into()).contains("<h1>quickstart</h1>"));
}

#[test]
fn plots_for_a_paper_have_no_titles_and_the_others_do() {
    let place = tempfile::tempdir().unwrap();
    let records = arms();
    let svg = |report: Report, name: &str| {
        let dir = place.path().join(name);
        write_report(&dir, &records, &analyse(&records), &report, &WriteOptions::default()).unwrap();
        fs::read_to_string(dir.join("plots/propagation.svg")).unwrap()
    };
    let (titled, bare) = (svg(meta().into(), "titled"), svg(Report::from(meta()).plain_plots(true), "plain"));
    let parts = plain(&titled).expect("a plot of ours");
    assert_eq!(parts.svg, bare);
    assert!(
        titled.contains(&format!(">{}</text>", parts.title))
            && !bare.contains(&format!(">{}</text>", parts.title))
    );
    assert!(!bare.contains("font-family") && bare.contains("width=\"88mm\""));
}

/// What `text-stays-text.ron` of the collected faults does, on the way to the files.
#[test]
fn names_are_shown_and_never_obeyed() {
    let mut records = vec![run(&Shape::default()), run(&Shape { name: "=1+1", ..Shape::default() })];
    records[0].model.network.latency.regions[0].name = "\u{1b}[31mred".to_owned();
    records[0].model.nodes.hardware[0].0.name = "\u{1b}]0;title\u{7}".to_owned();
    let page = whole(&records, &meta().into());
    assert!(!page.contains('\u{1b}') && page.contains("\\u{1b}[31mred"));
    for figure in figures::all(&records) {
        let (svg, csv) = (&figure.svg, figure.table.csv());
        assert!(!svg.contains('\u{1b}') && !csv.contains('\u{1b}'), "{}", figure.name);
        let computed = |line: &str| line.split(',').any(|cell| cell.trim_matches('"').starts_with('='));
        assert!(!csv.lines().any(computed), "{}: {csv}", figure.name);
    }
}
