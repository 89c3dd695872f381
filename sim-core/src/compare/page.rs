//! A comparison as a folder: one self-contained page, each plot as SVG and CSV, and what is needed to repeat it.

use super::replications::{MetricComparison, ReplicatedComparison, STEPS, mean_distribution};
use super::side::Side;
use crate::reader::{ReadError, SEEDS, read_json, seeds_text};
use crate::sweep::figures::{SweepFigure, named, write_files};
use crate::sweep::store::{ENGINE, StoreError, has_format, hash, io_error, write_whole};
use crate::sweep::{inputs, outputs};
use maud::{Html, html};
use serde::{Deserialize, Serialize};
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::records::format::three_digits;
use sim_model::records::warnings::RunWarning;
use sim_report::Placed;
use sim_report::metrics::built_in::VERIFIED_P50_MS;
use sim_report::metrics::{self, Metric};
use sim_report::model_error;
use sim_report::outcome::metric_of;
use sim_report::place::{Earlier, FolderContents, Staging, write_folder};
use sim_report::plot::bars::RowPanel;
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{line, theme};
use sim_report::report::{document, section, warnings};
use sim_scenario::inputs::Changed;
use sim_scenario::settings::different_settings;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The file that says what was compared.
pub(crate) const MANIFEST: &str = "compare.json";
/// Marks it.
const FORMAT: &str = "lightcone-compare/1";
/// The maximum number of changed inputs that are listed.
const LISTED: usize = 200;
/// Metrics of which the relative difference is drawn.
const DRAWN: [&Metric; 19] = [
    metrics::SOFT_P95_MS,
    metrics::POSTED_P95_MS,
    metrics::ROLLUP_TX_PER_SECOND,
    metrics::ROLLUP_SERVED_SHARE,
    metrics::ACTION_COST_GWEI,
    VERIFIED_P50_MS,
    metrics::VERIFIED_P95_MS,
    metrics::ARRIVED_P95_MS,
    metrics::FINAL_P95_MS,
    metrics::USER_INCLUDED_P50_MS,
    metrics::USER_FINAL_P95_MS,
    metrics::GAS_PER_SECOND,
    metrics::TX_PER_SECOND,
    metrics::STALE_SHARE,
    metrics::MISSED_VOTES_SHARE,
    metrics::RECEIVED_BPS,
    metrics::DUPLICATES_PER_ITEM,
    metrics::UPLINK_UTILISATION,
    metrics::EXECUTION_UTILISATION,
];

#[derive(Serialize)]
struct Manifest<'a> {
    format: &'static str,
    version: &'static str,
    engine: &'static str,
    command: &'a str,
    labels: &'a [String; 2],
    metric: &'a str,
    seed: u64,
    pinned: bool,
    seeds: Vec<u64>,
    digests: Vec<[&'a str; 2]>,
    plans: [&'a Model; 2],
}

/// Checks in advance that a folder may be written: it does not exist, is empty, or holds a comparison.
///
/// # Errors
/// Something else is there.
pub fn check_destination(dir: &Path) -> Result<(), StoreError> {
    let mut entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(e) => return Err(io_error("read", dir)(e)),
    };
    let ours = has_format(&dir.join(MANIFEST), FORMAT)?;
    if ours || entries.next().is_none() {
        return Ok(());
    }
    Err(StoreError::Foreign { path: dir.to_owned() })
}

/// Like [`check_destination`], and also checks that it can be written, so that no work is wasted.
///
/// # Errors
/// Something else is there, or it cannot be written.
pub fn check_writable(dir: &Path) -> Result<(), StoreError> {
    check_destination(dir)?;
    let staging = Staging::new(dir, FolderContents::Comparison, Earlier::MoveAside);
    staging.map(drop).map_err(|error| io_error("write", dir)(io::Error::other(error)))
}

/// Writes the folder; returns the page's path.
///
/// # Errors
/// It cannot be written.
pub fn write(
    dir: &Path,
    sides: [&Side; 2],
    comparison: &ReplicatedComparison,
    command: &str,
) -> Result<PathBuf, StoreError> {
    write_plots(dir, sides, comparison, command, false)
}

/// Writes the folder with plots for a paper, without titles, or with them; returns the page's path.
///
/// # Errors
/// It cannot be written.
pub fn write_plots(
    dir: &Path,
    sides: [&Side; 2],
    comparison: &ReplicatedComparison,
    command: &str,
    plain: bool,
) -> Result<PathBuf, StoreError> {
    write_about(dir, sides, comparison, &metric_of(None, sides[0].model()), command, plain)
        .map(|placed| placed.path.join("report.html"))
}

/// Like [`write_plots`], with the metric that the page's first sentence is about. An earlier folder moves aside if it was
/// edited or has pairs that `comparison` lacks.
///
/// # Errors
/// It cannot be written.
pub fn write_about(
    dir: &Path,
    sides: [&Side; 2],
    comparison: &ReplicatedComparison,
    metric: &Metric,
    command: &str,
    plain: bool,
) -> Result<Placed, StoreError> {
    check_destination(dir)?;
    let figures = figures(comparison);
    let manifest = Manifest {
        format: FORMAT,
        version: env!("CARGO_PKG_VERSION"),
        engine: ENGINE,
        command,
        labels: &comparison.labels,
        metric: metric.name(),
        seed: comparison.seed,
        pinned: comparison.pinned,
        seeds: comparison.pairs.iter().map(|p| p.seed).collect(),
        digests: comparison.pairs.iter().map(|p| p.runs.each_ref().map(|r| r.digest.as_str())).collect(),
        plans: sides.map(Side::model),
    };
    let text = encode::pretty_json(&manifest).map_err(io::Error::other).map_err(io_error("write", dir))?;
    let warnings = comparison.warnings();
    let (sentence, names) =
        (comparison.sentence(metric), figures.iter().map(|figure| &figure.name).collect::<Vec<_>>());
    let (error, cells) = (model_error::line([metric]), comparison.cells(metric));
    let shown =
        serde_json::json!({ "sentence": sentence, "model_error": error, "figures": names, "table": cells });
    let summary = format!("{:#}\n", serde_json::json!({ "shown": shown }));
    let pairs = manifest.digests.iter().map(|[a, b]| format!("{ENGINE}/{a}/{b}"));
    let models =
        hash(encode::json(&(manifest.labels, manifest.plans)).expect("a model can be written").as_bytes());
    let basis = pairs.chain([models, outputs::plot_style(plain), metric.to_string()]).collect();
    let seeds = seeds_text(&comparison.arms()).map_err(io::Error::other).map_err(io_error("write", dir))?;
    let fill = |dir: &Path| {
        write_whole(&dir.join(SEEDS), seeds.as_bytes())?;
        inputs::copy(&sides[0].input_files, dir, "a")?;
        inputs::copy(&sides[1].input_files, dir, "b")?;
        write_files(dir, &figures, plain)?;
        write_whole(&dir.join("differences.csv"), table(&comparison.rows).csv().as_bytes())?;
        write_whole(&dir.join(MANIFEST), text.as_bytes())?;
        crate::sweep::warnings::write(dir, &warnings)?;
        write_whole(&dir.join("summary.json"), summary.as_bytes())?;
        let page = html(sides, comparison, [&sentence, &error], &figures, &warnings, command);
        write_whole(&dir.join("report.html"), page.as_bytes())
    };
    let of_output = |error| io_error("write", dir)(io::Error::other(error));
    write_folder(dir, FolderContents::Comparison, Earlier::MoveAside, basis, fill, of_output)
}

/// The models of a stored comparison, and the name of the metric that it is about.
pub(crate) fn read(dir: &Path) -> Result<(Vec<Model>, String), ReadError> {
    #[derive(Deserialize)]
    struct Stored {
        plans: Vec<Model>,
        metric: String,
    }
    read_json(&dir.join(MANIFEST)).map(|Stored { plans, metric }| (plans, metric))
}

pub(crate) fn figures(comparison: &ReplicatedComparison) -> Vec<SweepFigure> {
    [relative(comparison), distributions(comparison), parts(comparison)].into_iter().flatten().collect()
}

/// A plot's note on its intervals; a single pair has none.
fn intervals(comparison: &ReplicatedComparison) -> &'static str {
    if comparison.pairs.len() > 1 {
        ", with 95 % confidence intervals over the pairs"
    } else {
        "; one pair of runs, no intervals"
    }
}

/// All rows as a table.
pub fn table(rows: &[MetricComparison]) -> DataTable {
    let mut table = DataTable::new([
        "metric",
        "unit",
        "pairs",
        "a",
        "b",
        "difference",
        "low",
        "high",
        "relative",
        "effect",
    ]);
    for row in rows {
        let (metric, i) = (&row.metric, row.difference.interval);
        table.push(vec![
            DataCell::Text(metric.to_string()),
            DataCell::Text(metric.unit.symbol().to_owned()),
            DataCell::Int(i.n as u64),
            DataCell::Num(row.means[0].mean),
            DataCell::Num(row.means[1].mean),
            DataCell::Num(i.mean),
            DataCell::maybe(i.low()),
            DataCell::maybe(i.high()),
            DataCell::maybe(row.relative.and_then(|r| r[0])),
            DataCell::maybe(row.difference.effect),
        ]);
    }
    table
}

/// Relative differences with their intervals, one below the other.
fn relative(comparison: &ReplicatedComparison) -> Option<SweepFigure> {
    let rows: Vec<(&MetricComparison, [Option<f64>; 3])> = DRAWN
        .iter()
        .filter_map(|metric| comparison.rows.iter().find(|row| row.metric == **metric))
        .chain(comparison.rows.iter().filter(|row| row.metric.is_scenarios_own()))
        .filter_map(|row| Some((row, row.relative?)))
        .collect();
    let percent = |share: f64| share * 100.0;
    let all = rows.iter().flat_map(|(_, r)| r.iter().flatten()).map(|share| percent(*share));
    if rows.is_empty() {
        return None;
    }
    let [a, b] = &comparison.labels;
    let title = format!("What changes with \"{b}\"");
    let mut canvas =
        Canvas::column(&title, &format!("Mean paired difference from \"{a}\"{}", intervals(comparison)));
    let labels: Vec<String> = rows.iter().map(|(row, _)| row.metric.label()).collect();
    let plot = RowPanel::around_zero(&mut canvas, &labels, all, 0.5, "change (%)");
    let mut table = DataTable::new(["metric", "difference_percent", "low_percent", "high_percent"]);
    for (n, (row, relative)) in rows.iter().enumerate() {
        let colour =
            if row.difference.interval.excludes_zero() { theme::series_colour(1) } else { theme::AXIS };
        let [middle, low, high] = relative.map(|share| share.map(percent));
        if let Some(middle) = middle {
            // An end that the seeds do not bound gets an arrowhead.
            let interval = (low.unwrap_or(f64::NEG_INFINITY), high.unwrap_or(f64::INFINITY));
            let interval = (row.difference.interval.n > 1).then_some(interval);
            plot.estimate(&mut canvas.svg, plot.middle(n), middle, interval, colour);
        }
        let name = row.metric.to_string();
        table.push(vec![
            DataCell::Text(name),
            DataCell::maybe(middle),
            DataCell::maybe(low),
            DataCell::maybe(high),
        ]);
    }
    Some(SweepFigure {
        name: "relative".to_owned(),
        svg: canvas.finish(8.0, &title),
        title,
        see: if comparison.pairs.len() > 1 {
            "Coloured differences are significant: their confidence interval excludes zero. Grey ones are not.".into()
        } else {
            "One pair does not say whether a difference is more than chance.".into()
        },
        table,
    })
}

/// Both distributions of the time until verified, overlaid: thin lines for pairs, thick lines for their means.
fn distributions(comparison: &ReplicatedComparison) -> Option<SweepFigure> {
    let means = [0, 1].map(|side| mean_distribution(&comparison.pairs, side));
    if means.iter().any(Vec::is_empty) {
        return None;
    }
    let all = comparison.pairs.iter().flat_map(|p| p.runs.iter().flat_map(|r| r.verified_ms.iter().copied()));
    let title = "Time until verified, over nodes and blocks".to_owned();
    let mut canvas =
        Canvas::column(&title, "Thin: every pair's runs; thick: the mean of their quantiles over the pairs");
    let legend = [0, 1].map(|side| {
        LegendItem::new(comparison.labels[side].clone(), theme::series_colour(side), Swatch::Line(""))
    });
    canvas.legend(&legend);
    let y = Scale::Linear { low: 0.0, high: 100.0 };
    let panel = Panel::below(&mut canvas, 220.0, Scale::log_around(all), y);
    panel.draw_y(&mut canvas.svg, "% of nodes and blocks");
    panel.draw_x(&mut canvas.svg, "ms since slot start");
    let curve = |list: &[f64]| -> Vec<Option<(f64, f64)>> {
        let share = |n: usize| n as f64 / STEPS as f64 * 100.0;
        list.iter().enumerate().map(|(n, ms)| Some((*ms, share(n)))).collect()
    };
    let mut table = DataTable::new(["run", "share_percent", "verified_ms"]);
    for (side, thick) in means.iter().enumerate() {
        let colour = theme::series_colour(side);
        for pair in &comparison.pairs {
            line::draw(&mut canvas.svg, &panel, &curve(&pair.runs[side].verified_ms), colour, 0.5, "");
        }
        line::draw(&mut canvas.svg, &panel, &curve(thick), colour, 2.5, "");
        for (ms, share) in curve(thick).into_iter().flatten() {
            table.push(vec![
                DataCell::Text(comparison.labels[side].clone()),
                DataCell::Num(share),
                DataCell::Num(ms),
            ]);
        }
    }
    Some(SweepFigure {
        name: "verified".to_owned(),
        svg: canvas.finish(8.0, &title),
        title,
        see: "A curve further to the left is faster. Curves that cross: faster for some, slower for others."
            .into(),
        table,
    })
}

/// Mean parts of the time until verified, both sides below each other, with intervals.
fn parts(comparison: &ReplicatedComparison) -> Option<SweepFigure> {
    let rows: Vec<&MetricComparison> = comparison
        .rows
        .iter()
        .filter(|row| row.metric.cause().is_some())
        .filter(|row| row.means.iter().any(|i| i.mean > 0.0))
        .collect();
    let highest = rows.iter().flat_map(|r| &r.means).map(|i| i.high().unwrap_or(i.mean)).fold(0.0, f64::max);
    if rows.is_empty() {
        return None;
    }
    let title = "Where the time until verified goes".to_owned();
    let mut canvas = Canvas::column(
        &title,
        &format!("Mean of each part over nodes, blocks and pairs, ms{}", intervals(comparison)),
    );
    let legend = [0, 1].map(|side| {
        LegendItem::new(comparison.labels[side].clone(), theme::series_colour(side), Swatch::Square)
    });
    canvas.legend(&legend);
    let names: Vec<String> =
        rows.iter().map(|row| named(&row.metric).trim_start_matches("mean ").to_owned()).collect();
    let plot = RowPanel::new(&mut canvas, &names, 34.0, Scale::from_zero(highest), "ms");
    let panel = &plot.panel;
    let mut table = DataTable::new(["part", "run", "mean_ms", "low_ms", "high_ms"]);
    for (n, (row, name)) in rows.iter().zip(&names).enumerate() {
        let top = plot.middle(n) - 13.0;
        for (side, interval) in row.means.iter().enumerate() {
            let (y, colour) = (top + 13.0 * side as f64, theme::series_colour(side));
            let width = (panel.px(interval.mean) - panel.px(0.0)).max(0.5);
            let tip = format!("{}: {} ms", comparison.labels[side], three_digits(interval.mean));
            canvas.svg.rect((panel.px(0.0), y, width, 11.0), colour, &tip);
            if let (Some(low), Some(high)) = (interval.low(), interval.high()) {
                let middle = y + 5.5;
                canvas.svg.line((panel.px(low), middle), (panel.px(high), middle), theme::LIMIT, 1.2, "");
            }
            table.push(vec![
                DataCell::Text(name.clone()),
                DataCell::Text(comparison.labels[side].clone()),
                DataCell::Num(interval.mean),
                DataCell::maybe(interval.low()),
                DataCell::maybe(interval.high()),
            ]);
        }
    }
    Some(SweepFigure {
        name: "parts".to_owned(),
        svg: canvas.finish(8.0, &title),
        title,
        see: "The parts add up to the mean time until verified. What shrinks in one part may come back in another.".into(),
        table,
    })
}

fn html(
    sides: [&Side; 2],
    comparison: &ReplicatedComparison,
    [sentence, error]: [&str; 2],
    figures: &[SweepFigure],
    warnings: &[RunWarning],
    command: &str,
) -> String {
    let [a, b] = &comparison.labels;
    let contents = if comparison.pinned {
        "B repeats A's block contents, so that both execute the same blocks"
    } else {
        "the workloads differ, so that each makes its own blocks"
    };
    let pairs = match comparison.pairs.len() {
        1 => "One pair of runs, and so no intervals".to_owned(),
        n => format!(
            "{n} pairs of runs; the intervals are 95 % confidence intervals of the mean paired difference"
        ),
    };
    let conditions = format!(
        "Lightcone {}. A: {a}; B: {b}. {} pairs of runs, seeds from {}.",
        env!("CARGO_PKG_VERSION"),
        comparison.pairs.len(),
        comparison.seed
    );
    let body = html! {
        h1 { "A: " (a) span.rest { "B: " (b) } }
        p.answer { (sentence) }
        p.small { (error) }
        p.detail {
            (pairs) ". Both runs of a pair draw from the same seed; " (contents) ". Engine " (ENGINE) ", seeds from " (comparison.seed) "."
        }
        pre { (command) }
        (warnings::markup(warnings))
        (section::numbered(figures, &conditions))
        h2 { "All differences" }
        p { "B minus A. " a href="differences.csv" { "CSV" } }
        (table(&comparison.rows).markup())
        (changed_inputs(&different_settings(sides[0].model(), sides[1].model())))
    };
    document(&format!("{a} and {b}"), "comparison", body)
}

fn changed_inputs(changed: &[Changed]) -> Html {
    let mut table = DataTable::new(["value", "a", "b"]);
    for c in changed.iter().take(LISTED) {
        table.push([&c.path, &c.a, &c.b].map(|text| DataCell::Text(text.clone())).to_vec());
    }
    html! {
        h2 { "What differs going in" }
        (table.markup())
        @if changed.len() > LISTED { p { (changed.len() - LISTED) " more; all are in compare.json." } }
    }
}
