//! An ordinary chart as data: two axes, series and rules. It is drawn as SVG and tabulated here, and the GUI draws the same
//! description on the screen.

use super::canvas::{Canvas, LegendItem, Panel, Swatch};
use super::scale::Scale;
use super::svg::Svg;
use super::table::{DataCell, DataTable};
use super::{line, theme};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::Sample;
use sim_model::records::format::three_digits;
use sim_model::records::record::Resource;

/// Series over two axes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Chart {
    /// The horizontal axis.
    pub x: Axis,
    /// The vertical axis.
    pub y: Axis,
    /// The data, in the order of the legend.
    pub series: Vec<Series>,
    /// Reference lines behind the data.
    pub rules: Vec<Rule>,
}

/// A number axis.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Axis {
    /// The quantity.
    pub name: String,
    /// Its unit; may be empty.
    pub unit: &'static str,
    range: Range,
}

#[derive(Clone, Copy, Debug)]
enum Range {
    FromZero,
    IncludingZero,
    Log,
    Fixed(Scale),
}

/// A reference line.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Rule {
    /// A limit or target at this value of `y`.
    Level(f64),
    /// The line `y = x`.
    Diagonal,
}

/// Points that are drawn alike.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Series {
    /// Its name; may be empty.
    pub name: String,
    /// How its points are drawn.
    pub mark: Mark,
    /// Its colour.
    pub colour: Colour,
    /// `[x, y]` in the units of the axes. `None` interrupts a line.
    pub points: Vec<Option<[f64; 2]>>,
    /// The width of a line, or the radius of a dot.
    pub size: f64,
    /// From 0 to 1. SVG applies it to dots only.
    pub opacity: f64,
    listed: bool,
}

/// How points are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// A line, with the dash pattern that belongs to its colour.
    Line,
    /// A dashed line.
    Dashed,
    /// Dots.
    Dots,
    /// Bars from the axis, for values of `x` that are whole numbers.
    Bars,
}

/// What a colour means. Paper and the GUI's themes each have their own palette.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Colour {
    /// The n-th of several runs or curves.
    Nth(usize),
    /// The colour of a resource.
    Resource(Resource),
    /// Something that is full or lost.
    Alert,
    /// Context for the other series.
    Faint,
}

impl Colour {
    fn on_paper(self) -> &'static str {
        match self {
            Self::Nth(n) => theme::series_colour(n),
            Self::Resource(resource) => theme::resource_colour(resource),
            Self::Alert => theme::LIMIT,
            Self::Faint => theme::AXIS,
        }
    }
}

impl Axis {
    /// A linear axis from zero to a round number above the data.
    pub fn from_zero(name: impl Into<String>, unit: &'static str) -> Self {
        Self { name: name.into(), unit, range: Range::FromZero }
    }

    /// Like [`Axis::from_zero`], for data that can be negative.
    pub fn including_zero(name: impl Into<String>, unit: &'static str) -> Self {
        Self { name: name.into(), unit, range: Range::IncludingZero }
    }

    /// A logarithmic axis around the positive data. Other values lie at its start.
    pub fn log(name: impl Into<String>, unit: &'static str) -> Self {
        Self { name: name.into(), unit, range: Range::Log }
    }

    /// An axis that does not depend on the data. A line stops where it would pass the end of a horizontal one.
    pub fn fixed(name: impl Into<String>, unit: &'static str, scale: Scale) -> Self {
        Self { name: name.into(), unit, range: Range::Fixed(scale) }
    }

    /// An axis from 0 to 100 %.
    pub fn percent(name: impl Into<String>) -> Self {
        Self::fixed(name, "%", Scale::Linear { low: 0.0, high: 100.0 })
    }

    /// An axis of slots with room for a bar at each. It spans at least ten, so that ticks are whole numbers.
    pub fn slots(first: u32, last: u32) -> Self {
        let low = f64::from(first) - 0.5;
        Self::fixed("slot", "", Scale::Linear { low, high: (f64::from(last) + 0.5).max(low + 10.0) })
    }

    /// The name with the unit: `time (s)`.
    pub fn title(&self) -> String {
        if self.unit.is_empty() { self.name.clone() } else { format!("{} ({})", self.name, self.unit) }
    }

    fn scale(&self, values: impl Iterator<Item = f64>) -> Scale {
        match self.range {
            Range::FromZero => Scale::from_zero(values.fold(0.0, f64::max)),
            Range::IncludingZero => {
                let (min, max) =
                    values.fold((0.0, 0.0), |(min, max), value| (value.min(min), value.max(max)));
                Scale::including_zero(min, max)
            }
            Range::Log => Scale::log_around(values),
            Range::Fixed(scale) => scale,
        }
    }
}

impl Series {
    /// The width of a bar, in units of `x`.
    pub const BAR_WIDTH: f64 = 0.8;

    /// An unnamed series of the usual size.
    pub fn new(
        mark: Mark,
        colour: Colour,
        points: impl IntoIterator<Item = impl Into<Option<[f64; 2]>>>,
    ) -> Self {
        let points = points.into_iter().map(Into::into).collect();
        let size = if mark == Mark::Dots { 4.0 } else { 2.0 };
        Self { name: String::new(), mark, colour, points, size, opacity: 1.0, listed: false }
    }

    /// The line of the n-th run or curve.
    pub fn line(n: usize, points: impl IntoIterator<Item = impl Into<Option<[f64; 2]>>>) -> Self {
        Self::new(Mark::Line, Colour::Nth(n), points)
    }

    /// The n-th cumulative distribution, with a point for every percent. `x` converts a value to the unit of the axis.
    pub fn cumulative(n: usize, sample: &Sample, x: impl Fn(u64) -> f64) -> Self {
        Self::line(
            n,
            (0..=100_u32).map(|percent| Some([x(sample.percentile(percent * 10)?), percent.into()])),
        )
    }

    /// The same with a name, under which it appears in the legend and the table.
    pub fn named(self, name: impl Into<String>) -> Self {
        Self { name: name.into(), listed: true, ..self }
    }

    /// The same, left out of the legend and the table.
    pub fn unlisted(self) -> Self {
        Self { listed: false, ..self }
    }

    /// The same with another line width or dot radius.
    pub fn size(self, size: f64) -> Self {
        Self { size, ..self }
    }

    /// The same, translucent.
    pub fn opacity(self, opacity: f64) -> Self {
        Self { opacity, ..self }
    }

    fn dash(&self) -> &'static str {
        match (self.mark, self.colour) {
            (Mark::Dashed, _) => "5 4",
            (_, Colour::Nth(n)) => theme::series_dash(n),
            _ => "",
        }
    }

    /// Draws it into a panel whose axes the caller draws.
    pub fn draw(&self, svg: &mut Svg, panel: &Panel) {
        let colour = self.colour.on_paper();
        if matches!(self.mark, Mark::Line | Mark::Dashed) {
            let (low, high) = panel.x.ends();
            // The end of a scale is rounded, and may fall just short of the last point.
            let end = high + (high - low) * 1e-6;
            let inside = |point: &Option<[f64; 2]>| point.filter(|[x, _]| *x <= end).map(Into::into);
            let points: Vec<_> = self.points.iter().map(inside).collect();
            return line::draw(svg, panel, &points, colour, self.size, self.dash());
        }
        for &[x, y] in self.points.iter().flatten() {
            let [across, up] = [x, y].map(|v| if v.fract() == 0.0 { v.to_string() } else { three_digits(v) });
            let tip = format!("{}: {across}, {up}", self.name);
            if self.mark == Mark::Dots {
                svg.circle((panel.px(x), panel.py(y)), self.size, colour, self.opacity, &tip);
            } else {
                let [left, right] = [-0.5, 0.5].map(|side| panel.px(x + side * Self::BAR_WIDTH));
                svg.rect((left, panel.py(y), right - left, panel.bottom() - panel.py(y)), colour, &tip);
            }
        }
    }
}

impl Chart {
    /// A chart without rules.
    pub fn new(x: Axis, y: Axis, series: impl IntoIterator<Item = Series>) -> Self {
        Self { x, y, series: series.into_iter().collect(), rules: Vec::new() }
    }

    /// The same with reference lines.
    pub fn rules(self, rules: impl IntoIterator<Item = Rule>) -> Self {
        Self { rules: rules.into_iter().collect(), ..self }
    }

    /// The points of all series.
    pub fn points(&self) -> impl Iterator<Item = [f64; 2]> {
        self.series.iter().flat_map(|series| series.points.iter().flatten().copied())
    }

    /// Whether it has no point at all.
    pub fn is_empty(&self) -> bool {
        self.points().next().is_none()
    }

    /// The horizontal and the vertical scale, which hold all points and levels unless they are fixed.
    pub fn scales(&self) -> [Scale; 2] {
        let levels =
            self.rules.iter().filter_map(|rule| if let Rule::Level(y) = rule { Some(*y) } else { None });
        [
            self.x.scale(self.points().map(|[x, _]| x)),
            self.y.scale(self.points().map(|[_, y]| y).chain(levels)),
        ]
    }

    /// The series from back to front: bars lie behind the rest, and earlier series in front of later ones.
    pub fn back_to_front(&self) -> Vec<&Series> {
        let mut series: Vec<&Series> = self.series.iter().rev().collect();
        series.cold_sort_by_key(|series| series.mark != Mark::Bars);
        series
    }

    /// An entry for every named series.
    pub fn legend(&self) -> Vec<LegendItem> {
        let item = |series: &Series| {
            let swatch = match series.mark {
                Mark::Line | Mark::Dashed => Swatch::Line(series.dash()),
                Mark::Dots => Swatch::Dot,
                Mark::Bars => Swatch::Square,
            };
            LegendItem::new(&series.name, series.colour.on_paper(), swatch)
        };
        self.series.iter().filter(|series| series.listed).map(item).collect()
    }

    /// Draws it below everything on the canvas, without the legend. Returns its panel, for annotations.
    pub fn draw(&self, canvas: &mut Canvas, height: f64) -> Panel {
        let [x, y] = self.scales();
        let panel = Panel::below(canvas, height, x, y);
        let svg = &mut canvas.svg;
        panel.draw_y(svg, &self.y.title());
        panel.draw_x(svg, &self.x.title());
        for rule in &self.rules {
            rule.series(x).draw(svg, &panel);
        }
        self.back_to_front().into_iter().for_each(|series| series.draw(svg, &panel));
        panel
    }

    /// A whole SVG document of this chart and its legend.
    pub fn svg(&self, title: &str, subtitle: &str, height: f64) -> String {
        let mut canvas = Canvas::column(title, subtitle);
        canvas.legend(&self.legend());
        self.draw(&mut canvas, height);
        canvas.finish(8.0, subtitle)
    }

    /// A row for every point of every named series: the name, `x` and `y`.
    pub fn table(&self) -> DataTable {
        let mut table = DataTable::new(["series".to_owned(), self.x.title(), self.y.title()]);
        for series in self.series.iter().filter(|series| series.listed) {
            for &[x, y] in series.points.iter().flatten() {
                table.push(vec![DataCell::Text(series.name.clone()), DataCell::Num(x), DataCell::Num(y)]);
            }
        }
        table
    }
}

impl Rule {
    /// The rule as a line across the horizontal scale `x`.
    pub fn series(self, x: Scale) -> Series {
        let (low, high) = x.ends();
        match self {
            Self::Level(y) => Series::new(Mark::Dashed, Colour::Alert, [[low, y], [high, y]]),
            Self::Diagonal => Series::new(Mark::Line, Colour::Faint, [[low, low], [high, high]]),
        }
        .size(1.5)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chart(x: Axis) -> Chart {
        let line =
            Series::line(0, [Some([1.0, 2.0]), Some([2.0, 3.0]), None, Some([4.0, 1.0]), Some([8.0, 1.0])]);
        let bars = Series::new(Mark::Bars, Colour::Alert, [[1.0, 5.0]]);
        Chart::new(x, Axis::from_zero("size", "kB"), [line.named("a <b>"), bars])
    }

    #[test]
    fn scales_hold_all_points_and_levels() {
        let chart = chart(Axis::log("time", "s"));
        assert_eq!(chart.scales().map(|scale| scale.ends()), [(0.5, 10.0), (0.0, 5.0)]);
        assert_eq!(chart.rules([Rule::Level(9.0)]).scales()[1].ends(), (0.0, 9.0));
    }

    #[test]
    fn the_table_and_the_legend_list_the_named_series() {
        let chart = chart(Axis::from_zero("time", "s"));
        assert_eq!(
            chart.table().csv(),
            "series,time (s),size (kB)\na <b>,1,2\na <b>,2,3\na <b>,4,1\na <b>,8,1\n"
        );
        assert_eq!(chart.legend(), [LegendItem::new("a <b>", theme::INK, Swatch::Line(""))]);
    }

    #[test]
    fn lines_lie_over_bars_and_break_at_gaps_and_at_the_end_of_the_axis() {
        let whole = chart(Axis::from_zero("time", "s")).svg("", "", 100.0);
        assert_eq!(whole.matches("<polyline").count(), 2);
        assert!(whole.find("</rect>").unwrap() < whole.find("<polyline").unwrap());
        let cut = chart(Axis::fixed("time", "s", Scale::from_zero(3.0))).svg("", "", 100.0);
        assert_eq!(cut.matches("<polyline").count(), 1);
    }
}
