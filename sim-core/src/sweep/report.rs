//! A sweep's `report.html`: one self-contained page, and each plot as SVG and CSV beside it.

use super::effects::sobol_indices;
use super::engines::Maker;
use super::figures::{self, SweepFigure};
use super::load::{Design, Sweep};
use super::merge::{Merged, PointRuns};
use super::sentence::{main_metric, sentence, unit};
use super::store::{RunOutcome, Store, StoreError, write_whole};
use super::{checks, outputs};
use maud::{Html, html};
use sim_model::model::notes::Notes;
use sim_model::records::format::prose;
use sim_report::Placed;
use sim_report::metrics::Metric;
use sim_report::model_error;
use sim_report::report::{document, section, warnings};
use std::path::PathBuf;

/// Runs listed in the page; all are in the tables.
const LISTED: usize = 1_000;

/// Writes `report.html`, `summary.json` and `plots/` into the sweep's folder; returns the page's path.
///
/// # Errors
/// The folder cannot be written.
pub fn write(sweep: &Sweep, merged: &Merged, store: &Store) -> Result<PathBuf, StoreError> {
    write_plots(sweep, merged, store, false).map(|placed| placed.path.join("report.html"))
}

/// As [`write`](fn@write), with plots for a paper, without titles, or with them. Earlier files move aside if they were
/// edited or show runs that `merged` lacks.
///
/// # Errors
/// The folder cannot be written.
pub fn write_plots(sweep: &Sweep, merged: &Merged, store: &Store, plain: bool) -> Result<Placed, StoreError> {
    let figures = figures::all(sweep, merged);
    let sentence =
        main_metric(sweep, merged).map(|metric| sentence(sweep, merged, metric)).unwrap_or_default();
    let shown: Vec<&str> = figures.iter().map(|figure| figure.name.as_str()).collect();
    let error = model_error::line(main_metric(sweep, merged));
    let shown = serde_json::json!({ "sentence": sentence, "model_error": error, "figures": shown });
    let summary = serde_json::json!({ "shown": shown });
    let mut basis = merged.run_names();
    basis.insert(outputs::plot_style(plain));
    let moved = outputs::update(&store.dir, "report", basis, |dir| {
        figures::write_files(dir, &figures, plain)?;
        write_whole(&dir.join("summary.json"), format!("{summary:#}\n").as_bytes())?;
        write_whole(&dir.join("report.html"), html(sweep, merged, store, &sentence, &figures).as_bytes())
    })?;
    Ok(Placed { path: store.dir.clone(), moved: moved.into_iter().collect() })
}

fn html(sweep: &Sweep, merged: &Merged, store: &Store, sentence: &str, figures: &[SweepFigure]) -> String {
    let Notes { question, paragraphs } = Notes::of(&sweep.comment.join("\n"));
    let failed = merged.failed();
    let (remarks, warnings): (Vec<_>, Vec<_>) =
        super::warnings::of_sweep(sweep, merged).into_iter().partition(|warning| warning.kind.is_remark());
    let undrawn = sweep.ranked().filter(|metric| figures::best(sweep, metric, figures).is_none());
    let undrawn: Vec<&str> = undrawn.map(Metric::name).collect();
    // Only the range is a heading. The effects, with their many numbers, read better as ordinary text.
    let (range, effects) = sentence.split_at(sentence.find(": ").map_or(sentence.len(), |colon| colon + 1));
    let body = html! {
        h1 { @if question.is_empty() { "Sweep " (sweep.name) } @else { (question) } }
        p.answer { (prose(range)) }
        @if !effects.is_empty() { p.more { (prose(effects)) } }
        p.small { (prose(&model_error::line(main_metric(sweep, merged)))) }
        p.detail {
            (format!("{:?}", sweep.design)) " design, " (sweep.points.len()) " points, " (merged.runs()) " runs, "
            (merged.missing.len()) " missing, " (failed.len()) " failed. Engine " (merged.made_by().to_string())
            ", sweep seed " (sweep.seed) "."
        }
        (warnings::markup(&warnings))
        @for note in notes(sweep, merged) { p.detail { (prose(&note)) } }
        (section::numbered(figures, &format!("Sweep {}, seed {}.", sweep.name, sweep.seed)))
        p.detail {
            @if !undrawn.is_empty() { "There is no figure of " (undrawn.join(", ")) ". " }
            code { "lightcone plot FOLDER --x AXIS --y METRIC --lines AXIS" } " draws any other figure of these runs."
        }
        @if let [headings, rows @ ..] = &checks::table(sweep, merged, store)[..] {
            h2 { "Full runs" }
            p { (checks::CAPTION) }
            div.scroll { table.numbers {
                thead { tr { @for heading in headings { th { (heading) } } } }
                tbody { @for row in rows { tr { @for cell in row { td { (cell) } } } } }
            } }
        }
        @if !paragraphs.is_empty() || !remarks.is_empty() {
            h2 { "Notes" }
            @for text in paragraphs.into_iter().chain(remarks.into_iter().map(|remark| remark.message)) { p.note { (text) } }
        }
        @if matches!(sweep.design, Design::SobolIndices(_)) {
            @for metric in sweep.drawn.iter().filter(|metric| sobol_indices(sweep, merged, metric).is_empty()) {
                p { "No Sobol indices of " (metric.name()) ": a point has no value of it." }
            }
        }
        @if !failed.is_empty() {
            h2 { "Failed runs" }
            ul { @for (point, replication, error) in failed.iter().take(LISTED) {
                li { (sweep.points[*point].describe(&sweep.axes)) ", replication " (replication) ": " (error) }
            } }
        }
        (run_list(sweep, merged, store))
    };
    let name = format!("sweep {}", sweep.name);
    document(&name, &name, body)
}

/// Caveats to read before trusting the numbers: another engine, the warnings of the scenario, and the notes on the
/// numbers themselves.
fn notes(sweep: &Sweep, merged: &Merged) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(maker) = &merged.maker {
        notes.push(format!("these runs were made by another engine, {maker}; this one is {}", Maker::this()));
    }
    notes.extend(sweep.warnings.iter().map(|warning| format!("{}: {}", warning.path, warning.message)));
    notes.extend(notes_on_numbers(sweep, merged));
    notes
}

/// Notes on missing intervals, and on plotted metrics without a mean.
pub fn notes_on_numbers(sweep: &Sweep, merged: &Merged) -> Vec<String> {
    let mut notes = Vec::new();
    if !merged.is_replicated() {
        let why = "differences cannot be distinguished from noise";
        notes.push(format!("one replication, so no intervals: {why}; `--replications 4` adds runs"));
    } else if !merged.points.iter().all(|point| sweep.is_forecast(point.point) || point.has_sample_sizes()) {
        notes.push(
            "these runs were stored without sample sizes, so their intervals are too narrow for rare events and tail percentiles"
                .to_owned(),
        );
    }
    for metric in &sweep.drawn {
        let lacking: Vec<(&PointRuns, usize)> = merged
            .points
            .iter()
            .map(|p| (p, p.without(metric)))
            .filter(|(_, without)| *without > 0)
            .collect();
        let Some((first, without)) = lacking.first() else { continue };
        let name = metric.name();
        let values = sweep.points[first.point].describe(&sweep.axes);
        let runs = first.runs.len();
        let more = match lacking.len() {
            1 => String::new(),
            n => format!("; the same applies to {} more points", n - 1),
        };
        let why = if first.is_unbounded(metric) {
            "do not keep up"
        } else {
            "never reached it or have nothing to measure"
        };
        notes.push(format!("{name} has no mean at {values}: {without} of {runs} runs {why}{more}"));
    }
    notes
}

/// Every run with its numbers, a link to its own report where there is one, and how to make it.
fn run_list(sweep: &Sweep, merged: &Merged, store: &Store) -> Html {
    let runs =
        merged.points.iter().flat_map(|p| p.runs.iter().enumerate().map(move |(r, run)| (p.point, r, run)));
    let value = |outcome: &RunOutcome, metric: &Metric| match outcome {
        RunOutcome::Done { metrics, .. } => metrics.number(metric),
        RunOutcome::Failed { .. } => None,
    };
    let units: Vec<_> = sweep.drawn.iter().map(|metric| (metric, unit(merged, metric))).collect();
    html! {
        h2 { "Runs" }
        details {
            summary { "Every run, and how to repeat it" }
            p { @if sweep.pin_contents {
                "Contents are pinned: a run takes its blocks from another. " code { "lightcone run" }
                " with these values and the seed makes blocks of its own, and may end with another digest; "
                code { "lightcone sweep run --reports" } " repeats runs as they were and writes a report of each."
            } @else {
                code { "lightcone run SCENARIO --set FIELD=VALUE --seed N" } ", with a " code { "--set" }
                " for each value, repeats a run; " code { "lightcone sweep run --reports" } " writes a report of each."
            } }
            table.numbers {
                thead { tr {
                    th { "point" } th { "values" } th { "replication" }
                    @for metric in &sweep.drawn { th { (metric.name()) } }
                    th { "run" }
                } }
                tbody { @for (point, replication, run) in runs.take(LISTED) {
                    @let report = format!("reports/{}/report.html", run.key);
                    tr {
                        td { (point) } td { (sweep.points[point].describe(&sweep.axes)) } td { (replication) }
                        @for (metric, unit) in &units { td { (value(&run.outcome, metric).map_or_else(String::new, |value| unit.text(value))) } }
                        td { @if store.dir.join(&report).is_file() { a href=(report) { "report" } } @else { code { "--seed " (run.seed) } } }
                    }
                } }
            }
        }
    }
}
