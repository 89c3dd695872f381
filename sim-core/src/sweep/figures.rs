//! A sweep's figures, and those that a user chooses. What is drawn and the table beside it come from the same numbers.
//!
//! | file | job |
//! |---|---|
//! | `points.rs` | the points of a sweep, or the arms of a run, in one form |
//! | `choice.rs`, `lines.rs` | arrange and draw the figure of a [`Choice`] |
//! | `heat.rs`, `indices.rs` | draw a map over two axes, and Sobol indices |

mod choice;
mod heat;
mod indices;
mod lines;
mod points;

pub use choice::{Choice, ChoiceError};
pub use heat::{captioned_heat_map, heat_map};
pub(crate) use points::Points;

use super::effects::{LevelMean, bounded_effects};
use super::load::{Design, Sweep};
use super::merge::Merged;
use super::sentence::{main_metric, unit, varies};
use super::store::{StoreError, io_error, write_whole};
use super::tables::CONFIDENCE;
use points::Coverage;
use sim_model::kernel::math;
use sim_model::records::format::{Scaled, render};
use sim_report::inference::Intervals;
use sim_report::metrics::Metric;
use sim_report::plot::canvas::{Canvas, Panel};
use sim_report::plot::scale::Scale;
use sim_report::plot::svg::{Anchor, Svg, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme;
use sim_report::precision::Bounds;
use sim_report::report::section::Section;
use std::borrow::Cow;
use std::fs;
use std::path::Path;

/// A figure with its numbers.
pub struct SweepFigure {
    /// Name of its files.
    pub name: String,
    /// Title.
    pub title: String,
    /// How to read it.
    pub see: Cow<'static, str>,
    /// The drawing.
    pub svg: String,
    /// Its numbers.
    pub table: DataTable,
}

impl SweepFigure {
    /// The figure in a page, with its numbers and links to its files in `plots`.
    pub fn section(&self) -> String {
        render(Section::from(self).markup(None, ""))
    }
}

impl<'a> From<&'a SweepFigure> for Section<'a> {
    fn from(SweepFigure { name, title, see, svg, table }: &'a SweepFigure) -> Self {
        Self { name, title, see, how: "", svg, table }
    }
}

/// Writes each figure as SVG and CSV into `dir/plots`, which is created if absent. `plain` plots have no titles.
pub(crate) fn write_files(dir: &Path, figures: &[SweepFigure], plain: bool) -> Result<(), StoreError> {
    let plots = dir.join("plots");
    fs::create_dir_all(&plots).map_err(io_error("create", &plots))?;
    let mut files = figures.iter().flat_map(|figure| Section::from(figure).files(plain));
    files.try_for_each(|(name, text)| write_whole(&plots.join(name), text.as_bytes()))
}

/// The most figures of a sweep's report.
const FIGURES_MAX: usize = 6;

impl Points<'_> {
    /// Draws the figure of a choice.
    pub(crate) fn figure(&self, choice: &Choice) -> Result<SweepFigure, ChoiceError> {
        Ok(lines::figure(self, &self.arrange(choice)?))
    }
}

/// The figures of a sweep's report: one for the main metric and for each other one that varies, and as many further ones of the
/// main metric as there is room for.
pub fn all(sweep: &Sweep, merged: &Merged) -> Vec<SweepFigure> {
    let (Some(main), points) = (main_metric(sweep, merged), Points::of_sweep(sweep, merged)) else {
        return Vec::new();
    };
    let others = sweep.ranked().filter(|metric| *metric != main && varies(merged, metric));
    let leading = |metric: &Metric| leading(sweep, merged, &points, metric);
    let mut figures: Vec<SweepFigure> = leading(main).into_iter().collect();
    let of_others: Vec<SweepFigure> = others.filter_map(leading).take(FIGURES_MAX - figures.len()).collect();
    let room = FIGURES_MAX - figures.len() - of_others.len();

    let choice = Choice { y: Some(main.to_string()), ..Choice::default() };
    let compared = points.arrange(&choice).ok().and_then(|figure| figure.lines.or(figure.along));
    let differences = |axis: usize| {
        let name = (points.coverage != Coverage::Sampled).then(|| sweep.axes[axis].name.clone())?;
        let x = (sweep.design == Design::OneAtATime).then(|| name.clone());
        let figure = points.figure(&Choice { x, difference: Some(name), ..choice.clone() }).ok()?;
        Some(SweepFigure { name: format!("{}-{}", figure.name, axis + 1), ..figure })
    };
    // With further axes, a map would be a mean over them.
    let map =
        std::iter::once_with(|| (sweep.axes.len() == 2).then(|| heat_map(sweep, merged, main)).flatten());
    let rest = (0..sweep.axes.len()).filter(|axis| Some(*axis) != compared);
    figures.extend(
        compared.into_iter().map(differences).chain(map).chain(rest.map(differences)).flatten().take(room),
    );
    figures.extend(of_others);
    figures
}

/// The most informative figure of a metric.
fn leading(sweep: &Sweep, merged: &Merged, points: &Points<'_>, metric: &Metric) -> Option<SweepFigure> {
    indices::figure(sweep, merged, metric).or_else(|| {
        let figure = points.arrange(&Choice { y: Some(metric.to_string()), ..Choice::default() }).ok();
        // One set of lines would then show only one of the axes.
        let needs_panels = match points.coverage {
            Coverage::Sampled => figure.as_ref().is_some_and(|figure| !figure.scattered.is_empty()),
            _ => sweep.design == Design::OneAtATime && sweep.axes.len() > 1,
        };
        if needs_panels { main_effects(sweep, merged, metric) } else { Some(lines::figure(points, &figure?)) }
    })
}

/// The most informative figure of a metric among those of [`all`].
pub fn best<'a>(_: &Sweep, metric: &Metric, figures: &'a [SweepFigure]) -> Option<&'a SweepFigure> {
    figures.iter().find(|figure| figure.name.split_once('-').is_some_and(|(_, name)| name == metric.name()))
}

/// The one unit for these values of a metric. It suits the middle of their orders of magnitude.
pub(super) fn unit_of(metric: &Metric, values: impl IntoIterator<Item = f64>) -> Scaled {
    /// A value counts as at least this share of the largest.
    const NEGLIGIBLE: f64 = 1e-4;
    let sizes = values.into_iter().map(f64::abs).filter(|size| *size > 0.0);
    let (least, most) = sizes.fold((f64::MAX, 0.0), |(least, most), size| (size.min(least), size.max(most)));
    metric.scaled(math::sqrt(least.max(NEGLIGIBLE * most) * most))
}

fn scenario_name(sweep: &Sweep) -> Cow<'_, str> {
    sweep.scenario.file_stem().unwrap_or_default().to_string_lossy()
}

/// A caption with a note on the intervals, or on their absence.
fn with_intervals(caption: &str, intervals: &str, replicated: bool) -> String {
    format!("{caption}{}", if replicated { intervals } else { "; no intervals: one replication" })
}

/// Name of a metric with its unit.
pub fn named(metric: &Metric) -> String {
    let name = metric.name().trim_end_matches("_ms").trim_end_matches("_bps").replace('_', " ");
    match metric.unit.symbol() {
        "-" => name,
        unit => format!("{name} ({unit})"),
    }
}

/// Draws a mean at `x` with its confidence interval, in a panel whose vertical axis has this unit.
pub(super) fn estimate(svg: &mut Svg, panel: &Panel, x: f64, bounds: &Bounds, unit: &Scaled, colour: &str) {
    if let Some(ends) = bounds.ends {
        panel.interval_up(svg, panel.px(x), ends.map(|end| end / unit.size), colour);
    }
    svg.circle((panel.px(x), panel.py(bounds.mean / unit.size)), 3.5, colour, 1.0, &unit.text(bounds.mean));
}

/// Main effects of all axes, one panel each; `None` if the metric has no value.
fn main_effects(sweep: &Sweep, merged: &Merged, metric: &Metric) -> Option<SweepFigure> {
    let effects = bounded_effects(sweep, merged, metric, &mut Intervals::new(CONFIDENCE));
    effects.first()?;
    let title = format!("Main effects on the {}", metric.label());
    let others = match sweep.design {
        Design::OneAtATime => "with the others unchanged",
        _ => "over the values that were drawn for the others",
    };
    let by = format!("Scenario {}. Mean by value of one axis, {others}", scenario_name(sweep));
    let mut canvas = Canvas::column(&title, &with_intervals(&by, "; 95 % intervals", merged.is_replicated()));
    let highest = effects.iter().map(|e| e.interval.high().unwrap_or(e.interval.mean)).fold(0.0, f64::max);
    let lowest = effects.iter().map(|e| e.interval.mean).fold(0.0, f64::min);
    let unit = unit(merged, metric);
    let y = Scale::including_zero(lowest / unit.size, highest / unit.size);
    canvas.note(&unit.axis(&metric.label()));
    let (axes, style): (Vec<usize>, _) =
        ((0..sweep.axes.len()).collect(), TextStyle::NOTE.at(Anchor::Middle));
    for row in axes.chunks(2) {
        let panels = Panel::row(&mut canvas, 2, 110.0, Scale::Linear { low: -0.5, high: 0.5 }, y);
        for (axis, panel) in row.iter().zip(panels) {
            let levels: Vec<&LevelMean> = effects.iter().filter(|e| e.axis == *axis).collect();
            let panel = Panel { x: Scale::Linear { low: -0.5, high: levels.len() as f64 - 0.5 }, ..panel };
            panel.draw_y(&mut canvas.svg, &sweep.axes[*axis].name);
            panel.draw_floor(&mut canvas.svg, "");
            for (n, level) in levels.iter().enumerate() {
                estimate(
                    &mut canvas.svg,
                    &panel,
                    n as f64,
                    &level.interval,
                    &unit,
                    theme::series_colour(*axis),
                );
            }
            let names: Vec<String> = levels.iter().map(|level| level.level.clone()).collect();
            let (at, room) = ((panel.px(0.0), panel.bottom() + 16.0), panel.width / names.len() as f64);
            canvas.svg.column_names(at, room, style, &names);
        }
    }
    let mut table = DataTable::new(["axis", "value", "mean", "low", "high", "points"]);
    for e in &effects {
        table.push(vec![
            DataCell::Text(sweep.axes[e.axis].name.clone()),
            DataCell::Text(e.level.clone()),
            DataCell::Num(e.interval.mean),
            DataCell::maybe(e.interval.low()),
            DataCell::maybe(e.interval.high()),
            DataCell::Int(e.points as u64),
        ]);
    }
    Some(SweepFigure {
        name: format!("effects-{}", metric.name()),
        svg: canvas.finish(8.0, &title),
        title,
        see: "If a panel is flat, that parameter has no effect on average.".into(),
        table,
    })
}
