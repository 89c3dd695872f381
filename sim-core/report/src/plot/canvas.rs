//! A figure's page: title, subtitle, legend, and panels with axes below each other or side by side.

use super::scale::{Scale, Tick};
use super::svg::{Anchor, Svg, TextStyle};
use super::theme;

/// Space left and right of everything.
pub const MARGIN: f64 = 20.0;

/// How an entry of a legend is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Swatch {
    /// A piece of line with this dash pattern.
    Line(&'static str),
    /// A filled square.
    Square,
    /// A dot.
    Dot,
    /// The [marker](Svg::marker) of the n-th series.
    Marker(usize),
    /// The same on a piece of its [line](theme::overlaid_dash).
    MarkedLine(usize),
}

/// One entry of a legend.
#[derive(Clone, Debug, PartialEq)]
pub struct LegendItem {
    /// Text.
    pub label: String,
    /// Colour.
    pub colour: &'static str,
    /// Symbol.
    pub swatch: Swatch,
}

impl LegendItem {
    /// An entry.
    pub fn new(label: impl Into<String>, colour: &'static str, swatch: Swatch) -> Self {
        Self { label: label.into(), colour, swatch }
    }
}

/// A page being filled from top to bottom.
#[derive(Clone, Debug)]
pub struct Canvas {
    /// What has been drawn.
    pub svg: Svg,
    /// The top of the free space.
    pub top: f64,
    title: String,
}

impl Canvas {
    /// A figure as wide as a page, with a title and a line that says what is shown.
    pub fn new(title: &str, subtitle: &str) -> Self {
        Self::of_width(theme::WIDTH, title, subtitle)
    }

    /// The same for a figure that is legible in one column of a paper, and on a phone.
    pub fn column(title: &str, subtitle: &str) -> Self {
        Self::of_width(theme::COLUMN_WIDTH, title, subtitle)
    }

    fn of_width(width: f64, title: &str, subtitle: &str) -> Self {
        let mut svg = Svg::new(width);
        let top = svg.heading(title, subtitle) + 4.0;
        Self { svg, top, title: title.to_owned() }
    }

    /// Where the next thing can begin, also below a label that has wrapped.
    pub fn free_top(&self) -> f64 {
        self.top.max(self.svg.text_bottom())
    }

    /// Adds a wrapped note below everything drawn.
    pub fn note(&mut self, text: &str) {
        let (at, width) = ((self.svg.edges().0, self.free_top() + 14.0), self.svg.line_width());
        self.top = at.1 + self.svg.paragraph(at, TextStyle::NOTE, text, width) + 4.0;
    }

    /// Adds a legend that wraps at the page's width.
    pub fn legend(&mut self, items: &[LegendItem]) {
        let (left, right) = self.svg.edges();
        let (mut x, mut y, mut extra) = (left, self.free_top() + 14.0, 0.0);
        for item in items {
            let indent = if matches!(item.swatch, Swatch::MarkedLine(_)) { 46.0 } else { 24.0 };
            let width = indent + theme::text_width(&item.label, theme::TEXT_SIZE);
            if x > left && x + width > right {
                (x, y) = (left, y + extra + 18.0);
            }
            match item.swatch {
                Swatch::Line(dash) => {
                    self.svg.line((x, y - 4.0), (x + 18.0, y - 4.0), item.colour, 2.5, dash);
                }
                Swatch::Square => self.svg.rect((x + 3.0, y - 10.0, 12.0, 12.0), item.colour, ""),
                Swatch::Dot => self.svg.circle((x + 9.0, y - 4.0), 5.0, item.colour, 1.0, ""),
                Swatch::Marker(series) => self.svg.marker((x + 9.0, y - 4.0), series, ""),
                Swatch::MarkedLine(series) => {
                    let dash = theme::overlaid_dash(series);
                    self.svg.line((x, y - 4.0), (x + 40.0, y - 4.0), item.colour, 2.0, dash);
                    self.svg.marker((x + 20.0, y - 4.0), series, "");
                }
            }
            let room = self.svg.inner_width() - indent;
            extra = self.svg.paragraph((x + indent, y), TextStyle::LABEL, &item.label, room);
            x += width + 12.0;
        }
        if !items.is_empty() {
            self.top = y + extra + 10.0;
        }
    }

    /// The document; the page ends `below` units under what has been drawn.
    pub fn finish(self, below: f64, description: &str) -> String {
        let height = self.free_top() + below;
        self.svg.finish(height, &self.title, description)
    }
}

/// A plotting area with two number axes.
#[derive(Clone, Debug, PartialEq)]
pub struct Panel {
    /// Left edge of the area.
    pub left: f64,
    /// Top edge of the area.
    pub top: f64,
    /// Width of the area.
    pub width: f64,
    /// Height of the area.
    pub height: f64,
    /// Horizontal scale.
    pub x: Scale,
    /// Vertical scale, upwards.
    pub y: Scale,
}

/// Space above a panel for the label of its vertical axis.
pub const PANEL_HEAD: f64 = 30.0;
/// Space below a panel for ticks and the label of its horizontal axis.
pub const PANEL_FOOT: f64 = 44.0;
/// Space left of a panel for tick labels.
pub const PANEL_LEFT: f64 = 56.0;

impl Panel {
    /// Allocates a page-wide panel below everything drawn.
    pub fn below(canvas: &mut Canvas, height: f64, x: Scale, y: Scale) -> Self {
        Self::row(canvas, 1, height, x, y).remove(0)
    }

    /// `count` panels side by side of one shape, below everything drawn.
    pub fn row(canvas: &mut Canvas, count: usize, height: f64, x: Scale, y: Scale) -> Vec<Self> {
        // The label of a vertical axis may have a second line.
        let top = canvas.top.max(canvas.svg.text_bottom() + 8.0) + PANEL_HEAD;
        canvas.top = top + height + PANEL_FOOT;
        let (left, each) = (canvas.svg.edges().0, canvas.svg.inner_width() / count as f64);
        let width = each - PANEL_LEFT - 14.0;
        (0..count)
            .map(|n| Self { left: left + each * n as f64 + PANEL_LEFT, top, width, height, x, y })
            .collect()
    }

    /// Horizontal position of a value.
    pub fn px(&self, value: f64) -> f64 {
        self.left + self.x.position(value) * self.width
    }

    /// Vertical position of a value.
    pub fn py(&self, value: f64) -> f64 {
        self.top + (1.0 - self.y.position(value)) * self.height
    }

    /// Lower edge.
    pub fn bottom(&self) -> f64 {
        self.top + self.height
    }

    /// Right edge.
    pub fn right(&self) -> f64 {
        self.left + self.width
    }

    /// Grid, ticks and label of the vertical axis. The label is above the axis, so that it need not be rotated.
    pub fn draw_y(&self, svg: &mut Svg, label: &str) {
        for tick in self.y.ticks(5.0) {
            let y = self.py(tick.at);
            svg.line((self.left, y), (self.right(), y), theme::GRID, 1.0, "");
            svg.optional_text((self.left - 8.0, y + 4.0), TextStyle::NOTE.at(Anchor::End), &tick.label);
        }
        let width = self.width + PANEL_LEFT;
        let above = 12.0 + TextStyle::NOTE.extra_height(label, width);
        svg.paragraph((self.left - PANEL_LEFT + 6.0, self.top - above), TextStyle::NOTE, label, width);
    }

    pub(super) fn x_ticks(&self) -> Vec<Tick> {
        self.x.ticks((self.width / 50.0).clamp(3.0, 9.0))
    }

    /// Axis line, ticks and label of the horizontal axis.
    pub fn draw_x(&self, svg: &mut Svg, label: &str) {
        for tick in self.x_ticks() {
            let x = self.px(tick.at);
            svg.line((x, self.bottom()), (x, self.bottom() + 4.0), theme::AXIS, 1.0, "");
            svg.optional_text((x, self.bottom() + 18.0), TextStyle::NOTE.at(Anchor::Middle), &tick.label);
        }
        self.draw_floor(svg, label);
    }

    /// Axis line and label of a horizontal axis without ticks of its own.
    pub fn draw_floor(&self, svg: &mut Svg, label: &str) {
        svg.line((self.left, self.bottom()), (self.right(), self.bottom()), theme::AXIS, 1.0, "");
        let middle = self.left + self.width / 2.0;
        let width = self.width + PANEL_LEFT;
        svg.paragraph((middle, self.bottom() + 36.0), TextStyle::NOTE.at(Anchor::Middle), label, width);
    }

    /// A confidence interval along the horizontal axis, at the height `y`.
    pub fn interval_across(&self, svg: &mut Svg, y: f64, ends: [f64; 2], colour: &str) {
        interval(svg, ends.map(|end| (self.px(end), y)), cut(self.x, ends), (1.0, 0.0), colour);
    }

    /// A confidence interval along the vertical axis, at the position `x`.
    pub fn interval_up(&self, svg: &mut Svg, x: f64, ends: [f64; 2], colour: &str) {
        interval(svg, ends.map(|end| (x, self.py(end))), cut(self.y, ends), (0.0, -1.0), colour);
    }
}

/// Which ends of an interval lie beyond a scale.
fn cut(scale: Scale, [low, high]: [f64; 2]) -> [bool; 2] {
    let (least, most) = scale.ends();
    let slack = (most - least) * 1e-9;
    [low < least - slack, high > most + slack]
}

/// A line with an arrowhead at each end that is cut. `(dx, dy)` points towards the upper end.
fn interval(svg: &mut Svg, ends: [(f64, f64); 2], cut: [bool; 2], (dx, dy): (f64, f64), colour: &str) {
    svg.line(ends[0], ends[1], colour, 1.5, "");
    for (((x, y), is_cut), back) in ends.into_iter().zip(cut).zip([7.0, -7.0]) {
        if is_cut {
            let wing = |side: f64| (x + back * dx + side * dy, y + back * dy + side * dx);
            svg.polyline(&[wing(-4.0), (x, y), wing(4.0)], colour, 1.5, "");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_cut_ends_of_an_interval_get_an_arrowhead() {
        let arrowheads = |ends: [f64; 2]| {
            let mut canvas = Canvas::column("", "");
            let panel = Panel::below(&mut canvas, 100.0, Scale::from_zero(1.0), Scale::from_zero(1.0));
            panel.interval_up(&mut canvas.svg, 50.0, ends, theme::INK);
            canvas.finish(0.0, "").matches("<polyline").count()
        };
        assert_eq!([[0.0, 1.0], [0.5, 22.0], [f64::NEG_INFINITY, 2.0]].map(arrowheads), [0, 1, 2]);
    }
}
