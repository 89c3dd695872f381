//! Draws a metric against an axis or another metric, with a line for each value of a further axis.

use super::choice::{Across, Arrangement, Dot, PanelLines};
use super::points::{Dimension, Points};
use super::{SweepFigure, with_intervals};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::plural;
use sim_model::model::metrics::Unit;
use sim_model::records::format::Scaled;
use sim_report::answer::facts::list;
use sim_report::plot::bars::RowPanel;
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::svg::{Anchor, Svg, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{line, theme};
use sim_report::precision::Bounds;
use std::collections::BTreeSet;

/// The most names or swept values along the bottom. More names get a row each.
const TICKS_MAX: usize = 8;
/// The ratios of the largest value to the smallest from which a swept axis and a metric get a logarithmic scale.
const LOGARITHMIC_AXIS: f64 = 8.0;
const LOGARITHMIC_METRIC: f64 = 100.0;
/// An axis stays linear if the mean of its values is at least this share of their midpoint.
const EVEN: f64 = 0.85;
/// The vertical axis leaves out zero if all values are above this share of the largest.
const FLAT: f64 = 2.0 / 3.0;

/// The horizontal axis.
enum Bottom<'p> {
    /// The sizes of these levels.
    Sizes(usize, &'p Dimension, Vec<usize>),
    /// These levels, at equal distances.
    Names(usize, &'p Dimension, Vec<usize>),
    /// A metric in this unit.
    Metric(String, Scaled),
}

struct Drawing<'p> {
    points: &'p Points<'p>,
    figure: &'p Arrangement,
    bottom: Bottom<'p>,
    /// The unit of the vertical axis.
    unit: Scaled,
    /// The levels that have a line, in the order of their colours.
    lines: Vec<usize>,
}

/// The figure of an arrangement.
pub(super) fn figure(points: &Points<'_>, figure: &Arrangement) -> SweepFigure {
    let dots = || figure.panels.values().flat_map(PanelLines::values).flatten();
    let bottom = match &figure.x {
        Across::Metric(metric) => Bottom::Metric(metric.label(), points.unit(metric)),
        Across::Dimension(x) => {
            let levels: BTreeSet<usize> = dots().map(|dot| points.points[dot.point].levels[*x]).collect();
            let (dimension, levels) = (&points.dimensions[*x], levels.into_iter().collect());
            if dimension.is_numeric {
                Bottom::Sizes(*x, dimension, levels)
            } else {
                Bottom::Names(*x, dimension, levels)
            }
        }
    };
    let mut unit = points.unit(&figure.y);
    if figure.reference.is_some() && figure.y.unit == Unit::Share {
        "points".clone_into(&mut unit.symbol);
    }
    // A line keeps its colour in a figure that leaves out others.
    let lines = match figure.lines.map(|lines| points.dimensions[lines].levels.len()) {
        Some(count @ ..=TICKS_MAX) => (0..count).collect(),
        _ => figure.panels.values().flat_map(PanelLines::keys).copied().collect::<BTreeSet<_>>(),
    };
    Drawing { points, figure, bottom, unit, lines: lines.into_iter().collect() }.finish()
}

impl Drawing<'_> {
    fn dots(&self) -> impl Iterator<Item = &Dot> {
        self.figure.panels.values().flat_map(PanelLines::values).flatten()
    }

    fn series(&self, level: usize) -> usize {
        self.lines.iter().position(|line| *line == level).unwrap_or(0)
    }

    fn x(&self, dot: &Dot) -> Option<f64> {
        let levels = &self.points.points[dot.point].levels;
        match &self.bottom {
            Bottom::Sizes(x, dimension, _) => dimension.levels[levels[*x]].1,
            Bottom::Names(x, _, shown) => {
                shown.iter().position(|level| *level == levels[*x]).map(|at| at as f64)
            }
            Bottom::Metric(_, unit) => Some(dot.x?.mean / unit.size),
        }
    }

    /// Whether lines join the dots. Names have no order, so nothing lies between them.
    fn is_connected(&self) -> bool {
        !matches!(self.bottom, Bottom::Names(..))
            && self.figure.scattered.is_empty()
            && self.figure.along.is_some()
            && self.figure.along != self.points.arm
    }

    fn x_scale(&self) -> Scale {
        let xs = || self.dots().filter_map(|dot| self.x(dot));
        let (least, most) = (xs().fold(f64::MAX, f64::min), xs().fold(f64::MIN, f64::max));
        let spans = |ratio: f64| least > 0.0 && most > ratio * least;
        // The mean of evenly spaced values lies halfway between their ends.
        let is_even = xs().sum::<f64>() / xs().count() as f64 >= EVEN * least.midpoint(most);
        match &self.bottom {
            Bottom::Names(..) => Scale::Linear { low: -0.5, high: most + 0.5 },
            Bottom::Metric(..) if spans(LOGARITHMIC_METRIC) => Scale::log_around(xs()),
            Bottom::Metric(..) => Scale::including_zero(least, most),
            Bottom::Sizes(_, axis, _)
                if axis.is_log && spans(1.0) || !is_even && spans(0.999 * LOGARITHMIC_AXIS) =>
            {
                Scale::Log { low: least / 1.1, high: most * 1.1 }
            }
            Bottom::Sizes(..) => {
                let margin = if most > least { 0.04 * (most - least) } else { 0.5 * most.abs().max(1.0) };
                Scale::Linear { low: least - margin, high: most + margin }
            }
        }
    }

    /// It has all means, and zero unless that would flatten the lines. An interval is cut where it would squeeze the means into less than a third of the axis.
    fn y_scale(&self) -> Scale {
        let values = || self.dots().filter_map(|dot| dot.y.ok());
        let extent = |[low, high]: [f64; 2], value: f64| [low.min(value), high.max(value)];
        let [least, most] = values().map(|value| value.mean).fold([0.0; 2], extent);
        let reach = if most > least { most - least } else { f64::INFINITY };
        let ends = values().filter_map(|value| value.ends).flatten();
        let [low, high] = ends.map(|end| end.clamp(least - reach, most + reach)).fold([least, most], extent);
        let ends = values().flat_map(|value| value.ends.unwrap_or([value.mean; 2]));
        let (floor, [low, high]) =
            (ends.fold(f64::MAX, f64::min) / self.unit.size, [low, high].map(|end| end / self.unit.size));
        if self.figure.reference.is_none() && (FLAT * high..0.999 * high).contains(&floor) {
            let margin = 0.1 * (high - floor);
            return Scale::Linear { low: floor - margin, high: high + margin };
        }
        Scale::including_zero(low, high)
    }

    fn x_name(&self) -> &str {
        match &self.bottom {
            Bottom::Sizes(_, dimension, _) | Bottom::Names(_, dimension, _) => &dimension.name,
            Bottom::Metric(label, _) => label,
        }
    }

    fn describe(&self, levels: impl Iterator<Item = (usize, usize)>) -> String {
        levels.map(|(dimension, level)| self.points.describe(dimension, level)).collect::<Vec<_>>().join(", ")
    }

    fn heading(&self) -> [String; 2] {
        let (Self { points, figure, .. }, replicated) = (self, self.points.is_replicated());
        let subject = if figure.reference.is_some() { "Change in the" } else { "The" };
        let mut statistic = match figure.reference {
            None if replicated => "Mean over replications".to_owned(),
            None => "One run per point".to_owned(),
            Some((dimension, level)) => {
                let kind = if points.is_paired { "Paired" } else { "Unpaired" };
                format!("{kind} difference from \"{}\"", points.describe(dimension, level))
            }
        };
        statistic = with_intervals(&statistic, ", with 95 % confidence intervals", replicated);
        let held = self.describe(figure.held.iter().copied());
        let at = if held.is_empty() { held } else { format!(", with {held}") };
        [
            format!("{subject} {} by {}", figure.y.label(), self.x_name()),
            format!("{}{at}. {statistic}", points.source),
        ]
    }

    /// What the figure leaves out or mixes.
    fn notes(&self) -> Vec<String> {
        let name = |dimension: &usize| self.points.dimensions[*dimension].name.clone();
        let mut notes = Vec::new();
        if let (Bottom::Metric(..), Some(along), true) =
            (&self.bottom, self.figure.along, self.is_connected())
        {
            notes.push(format!("Each line runs through the values of {}.", name(&along)));
        }
        if !self.figure.scattered.is_empty() {
            notes.push(format!(
                "The points also differ in {}.",
                list(&self.figure.scattered.iter().map(name).collect::<Vec<_>>())
            ));
        }
        let lack =
            |dot: &Dot| dot.y.err().or_else(|| self.x(dot).is_none().then_some("the scenario's own value"));
        let lacks: Vec<&str> = self.dots().filter_map(lack).collect();
        for reason in lacks.iter().collect::<BTreeSet<_>>() {
            let count = lacks.iter().filter(|other| *other == reason).count();
            notes.push(format!("Not drawn: {} ({reason}).", plural(count as u64, "point")));
        }
        if self.figure.left_out > 0 {
            notes.push(format!(
                "Left out: {} with other values.",
                plural(self.figure.left_out as u64, "point")
            ));
        }
        notes
    }

    fn finish(self) -> SweepFigure {
        let (Self { points, figure, .. }, [title, subtitle]) = (&self, self.heading());
        let mut canvas = Canvas::column(&title, &subtitle);
        let item = |level: &usize| {
            let (series, lines) = (self.series(*level), figure.lines?);
            let swatch =
                if self.is_connected() { Swatch::MarkedLine(series) } else { Swatch::Marker(series) };
            let is_drawn = figure.panels.values().any(|panel| panel.contains_key(level));
            is_drawn.then(|| {
                LegendItem::new(points.describe(lines, *level), theme::series_colour(series), swatch)
            })
        };
        canvas.legend(&self.lines.iter().filter_map(item).collect::<Vec<_>>());
        self.draw_panels(&mut canvas);
        self.notes().iter().for_each(|note| canvas.note(note));
        let (kind, see) = match (figure.reference, points.is_replicated()) {
            (None, true) => (
                "lines",
                "If two confidence intervals do not overlap, the difference is significant. If they overlap, it may still be, \
                 especially with common random numbers: check the intervals of the differences.",
            ),
            (Some(_), true) => (
                "differences",
                "A difference is significant if its confidence interval excludes zero. Without any real effect, 5 % of the \
                 intervals still do, so if there are many, judge the overall pattern.",
            ),
            (reference, false) => (
                if reference.is_some() { "differences" } else { "lines" },
                "With one run per point, effects cannot be distinguished from noise.",
            ),
        };
        let svg = canvas.finish(8.0, &title);
        SweepFigure {
            name: format!("{kind}-{}", figure.y.name()),
            title,
            see: see.into(),
            svg,
            table: self.table(),
        }
    }

    fn draw_panels(&self, canvas: &mut Canvas) {
        let (figure, x, y) = (self.figure, self.x_scale(), self.y_scale());
        let change = if figure.reference.is_some() { "change in the " } else { "" };
        let y_name = self.unit.axis(&format!("{change}{}", figure.y.label()));
        let name = |levels: &[usize]| {
            self.describe(figure.panel_dimensions.iter().copied().zip(levels.iter().copied()))
        };
        let panels: Vec<(String, &PanelLines)> =
            figure.panels.iter().map(|(levels, lines)| (name(levels), lines)).collect();
        if let Bottom::Names(_, dimension, levels) = &self.bottom
            && levels.len() > TICKS_MAX
        {
            let names: Vec<String> = levels.iter().map(|level| dimension.levels[*level].0.clone()).collect();
            return panels
                .iter()
                .for_each(|(name, lines)| self.draw_rows(canvas, name, lines, &names, y, &y_name));
        }
        let is_alone = panels.len() == 1;
        if !is_alone {
            canvas.note(&y_name);
        }
        let columns = if is_alone || matches!(self.bottom, Bottom::Names(..)) { 1 } else { 2 };
        for row in panels.chunks(columns) {
            // A name wraps upwards, into the space that this leaves.
            let room = canvas.svg.inner_width() / columns as f64 - 14.0;
            let names = row.iter().map(|(name, _)| TextStyle::NOTE.extra_height(name, room));
            canvas.top = canvas.free_top() + names.fold(0.0, f64::max);
            let areas = Panel::row(canvas, columns, if is_alone { 220.0 } else { 160.0 }, x, y);
            for ((name, lines), panel) in row.iter().zip(areas) {
                panel.draw_y(&mut canvas.svg, if is_alone { &y_name } else { name });
                self.draw_bottom(&mut canvas.svg, &panel);
                if y.ends().0 < 0.0 {
                    let zero = panel.py(0.0);
                    canvas.svg.line((panel.left, zero), (panel.right(), zero), theme::FAINT_INK, 1.0, "");
                }
                lines.iter().for_each(|(level, dots)| self.draw_line(&mut canvas.svg, &panel, *level, dots));
            }
        }
    }

    fn draw_bottom(&self, svg: &mut Svg, panel: &Panel) {
        let (style, floor) = (TextStyle::NOTE.at(Anchor::Middle), panel.bottom());
        match &self.bottom {
            Bottom::Metric(label, unit) => panel.draw_x(svg, &unit.axis(label)),
            Bottom::Sizes(_, dimension, levels) if levels.len() > TICKS_MAX => {
                panel.draw_x(svg, &dimension.name_with_unit());
            }
            Bottom::Sizes(_, dimension, levels) => {
                // The last value is named before those in between, which may find no room.
                for size in levels
                    .last()
                    .into_iter()
                    .chain(&levels[..levels.len() - 1])
                    .filter_map(|level| dimension.levels[*level].1)
                {
                    let x = panel.px(size);
                    svg.line((x, floor), (x, floor + 4.0), theme::AXIS, 1.0, "");
                    svg.optional_text((x, floor + 18.0), style, &DataCell::Num(size).plain());
                }
                panel.draw_floor(svg, &dimension.name_with_unit());
            }
            Bottom::Names(_, dimension, levels) => {
                let names: Vec<String> =
                    levels.iter().map(|level| dimension.levels[*level].0.clone()).collect();
                panel.draw_floor(svg, "");
                svg.column_names(
                    (panel.px(0.0), floor + 16.0),
                    panel.width / names.len() as f64,
                    style,
                    &names,
                );
                svg.paragraph(
                    (panel.left + panel.width / 2.0, svg.text_bottom() + 16.0),
                    style,
                    &dimension.name,
                    panel.width,
                );
            }
        }
    }

    fn draw_line(&self, svg: &mut Svg, panel: &Panel, level: usize, dots: &[Dot]) {
        let (series, size) = (self.series(level), self.unit.size);
        let colour = theme::series_colour(series);
        // Above a name, the dots of several series stand side by side.
        let (count, is_shared) = (
            self.lines.len() as f64,
            matches!(self.bottom, Bottom::Names(x, ..) if Some(x) != self.points.arm),
        );
        let step = if is_shared && count > 1.0 { (0.7 / count).min(0.15) } else { 0.0 };
        let shift = step * (series as f64 - (count - 1.0) / 2.0);
        let place = |dot: &Dot| Some((self.x(dot)? + shift, dot.y.ok()?));
        if self.is_connected() {
            let mut path: Vec<_> =
                dots.iter().map(|dot| place(dot).map(|(x, y)| (x, y.mean / size))).collect();
            // Named levels have only the order of the metric along the bottom.
            if self.figure.along.is_some_and(|along| !self.points.dimensions[along].is_numeric) {
                let x = |place: &Option<(f64, f64)>| place.map_or(f64::MAX, |(x, _)| x);
                path.cold_sort_by(|a, b| x(a).total_cmp(&x(b)));
            }
            line::draw(svg, panel, &path, colour, 2.0, theme::overlaid_dash(series));
        }
        for (dot, (x, y)) in dots.iter().filter_map(|dot| Some((dot, place(dot)?))) {
            if let (Bottom::Metric(_, unit), Some(ends)) = (&self.bottom, dot.x.and_then(|x| x.ends)) {
                panel.interval_across(svg, panel.py(y.mean / size), ends.map(|end| end / unit.size), colour);
            }
            if let Some(ends) = y.ends {
                panel.interval_up(svg, panel.px(x), ends.map(|end| end / size), colour);
            }
            svg.marker((panel.px(x), panel.py(y.mean / size)), series, &self.unit.text(y.mean));
        }
    }

    /// A panel on its side, for more names than fit along the bottom.
    fn draw_rows(
        &self,
        canvas: &mut Canvas,
        name: &str,
        lines: &PanelLines,
        names: &[String],
        scale: Scale,
        axis: &str,
    ) {
        const STEP: f64 = 10.0;
        if !name.is_empty() {
            canvas.note(name);
        }
        let rows = RowPanel::new(canvas, names, 16.0 + STEP * lines.len() as f64, scale, axis);
        rows.rule(&mut canvas.svg, 0.0, theme::AXIS);
        for (n, (level, dots)) in lines.iter().enumerate() {
            let (offset, size) = (STEP * (n as f64 - (lines.len() - 1) as f64 / 2.0), self.unit.size);
            for (row, value) in dots.iter().filter_map(|dot| self.x(dot).zip(dot.y.ok())) {
                let (y, ends) =
                    (rows.middle(row as usize) + offset, value.ends.map(|ends| ends.map(|end| end / size)));
                rows.marked_estimate(&mut canvas.svg, y, value.mean / size, ends, self.series(*level));
            }
        }
    }

    /// A row for each point, with all its levels. Metrics are in the units of their names.
    fn table(&self) -> DataTable {
        let Self { points, figure, .. } = self;
        let mut columns: Vec<String> = points.dimensions.iter().map(Dimension::name_with_unit).collect();
        if let Across::Metric(x) = &figure.x {
            // Two columns cannot have one name.
            let name = if **x == figure.y && figure.reference.is_none() { "x" } else { x.name() };
            columns.extend([name, "x_low", "x_high"].map(str::to_owned));
        }
        columns.push(format!(
            "{}{}",
            if figure.reference.is_some() { "difference_of_" } else { "" },
            figure.y
        ));
        columns.extend(["low", "high", "replications", "missing"].map(str::to_owned));
        let numbers = |value: Option<Bounds>| {
            value
                .map_or([None; 3], |value| [Some(value.mean), value.low(), value.high()])
                .map(DataCell::maybe)
        };
        let cell = |(dimension, level): (&Dimension, &usize)| match &dimension.levels[*level] {
            (_, size) if dimension.is_numeric => DataCell::maybe(*size),
            (label, _) => DataCell::Text(label.clone()),
        };
        let mut table = DataTable::new(columns);
        for dot in self.dots() {
            let mut row: Vec<DataCell> =
                points.dimensions.iter().zip(&points.points[dot.point].levels).map(cell).collect();
            if matches!(figure.x, Across::Metric(_)) {
                row.extend(numbers(dot.x));
            }
            row.extend(numbers(dot.y.ok()));
            row.extend(match dot.y {
                Ok(value) => [DataCell::Int(value.n as u64), DataCell::Empty],
                Err(reason) => [DataCell::Empty, DataCell::Text(reason.to_owned())],
            });
            table.push(row);
        }
        table
    }
}
