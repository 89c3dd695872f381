//! Bars: stacked along a row, or grouped over named columns.

use super::canvas::{Canvas, PANEL_FOOT, Panel};
use super::scale::Scale;
use super::svg::{Anchor, Svg, TextStyle};
use super::theme;
use sim_model::records::format::three_digits;

/// A piece of a stacked bar.
#[derive(Clone, Debug, PartialEq)]
pub struct Piece {
    /// Length, data units.
    pub value: f64,
    /// Colour.
    pub colour: &'static str,
    /// Shown on hovering.
    pub tip: String,
}

/// A horizontal stacked bar.
#[derive(Clone, Debug, PartialEq)]
pub struct StackedBar {
    /// Name, left of the bar.
    pub label: String,
    /// Pieces from left to right.
    pub pieces: Vec<Piece>,
    /// Text at its end.
    pub end: String,
    /// Starts a new group: some space above.
    pub group_start: bool,
}

/// The style of the labels to the left of rows.
pub const ROW_LABEL: TextStyle = TextStyle::LABEL.at(Anchor::End);

/// The width at which the labels of rows wrap.
pub fn label_width<'a>(canvas: &Canvas, labels: impl Iterator<Item = &'a String>) -> f64 {
    let widest = labels.map(|label| theme::text_width(label, theme::TEXT_SIZE)).fold(40.0, f64::max);
    widest.min(0.36 * canvas.svg.inner_width())
}

/// Draws horizontal stacked bars below everything on the page.
pub fn stacked_rows(canvas: &mut Canvas, rows: &[StackedBar], axis: &str) {
    const BAR: f64 = 20.0;
    const STEP: f64 = 26.0;
    const GAP: f64 = 10.0;
    let names = label_width(canvas, rows.iter().map(|row| &row.label));
    let step = |row: &StackedBar| STEP.max(ROW_LABEL.extra_height(&row.label, names) + 18.0);
    let ends = rows.iter().map(|r| theme::text_width(&r.end, theme::TEXT_SIZE)).fold(20.0, f64::max);
    let total = |r: &StackedBar| r.pieces.iter().map(|p| p.value).sum::<f64>();
    let most = rows.iter().map(total).fold(0.0, f64::max);
    let groups = rows.iter().skip(1).filter(|r| r.group_start).count() as f64;
    let (left, right) = (canvas.svg.edges().0 + names + 10.0, canvas.svg.edges().1);
    let panel = Panel {
        left,
        top: canvas.free_top() + 10.0,
        width: right - ends - 8.0 - left,
        height: rows.iter().map(step).sum::<f64>() + groups * GAP + 4.0,
        x: Scale::Linear { low: 0.0, high: if most > 0.0 { most * 1.001 } else { 1.0 } },
        y: Scale::Linear { low: 0.0, high: 1.0 },
    };
    for tick in panel.x_ticks() {
        let x = panel.px(tick.at);
        canvas.svg.line((x, panel.top), (x, panel.bottom()), theme::GRID, 1.0, "");
    }
    let mut top = panel.top;
    for (i, row) in rows.iter().enumerate() {
        if i > 0 && row.group_start {
            top += GAP;
        }
        let y = top + (step(row) - BAR) / 2.0;
        canvas.svg.centred_paragraph((left - 10.0, y + BAR / 2.0), ROW_LABEL, &row.label, names);
        let mut sum = 0.0;
        for piece in &row.pieces {
            let (from, to) = (panel.px(sum), panel.px(sum + piece.value));
            // A hairline of background keeps neighbours apart.
            let width = if to - from > 1.5 { to - from - 0.6 } else { to - from };
            canvas.svg.rect((from, y, width, BAR), piece.colour, &piece.tip);
            sum += piece.value;
        }
        canvas.svg.text((panel.px(sum) + 7.0, y + 14.5), TextStyle::LABEL, &row.end);
        top += step(row);
    }
    panel.draw_x(&mut canvas.svg, axis);
    canvas.top = panel.bottom() + 44.0;
}

/// A panel with a labelled row for each item and one horizontal axis, as for differences with their confidence intervals.
pub struct RowPanel {
    /// The plotting area, right of the labels.
    pub panel: Panel,
    step: f64,
}

impl RowPanel {
    /// Draws the labels and the axis below everything on the canvas. `step` is the minimum height of a row.
    pub fn new(canvas: &mut Canvas, labels: &[String], step: f64, x: Scale, axis: &str) -> Self {
        let width = label_width(canvas, labels.iter());
        let step =
            labels.iter().map(|label| ROW_LABEL.extra_height(label, width) + 20.0).fold(step, f64::max);
        let (left, right) = (canvas.svg.edges().0 + width + 10.0, canvas.svg.edges().1 - 14.0);
        let (top, height) = (canvas.free_top() + 8.0, step * labels.len().max(1) as f64);
        let rows = Self {
            panel: Panel { left, top, width: right - left, height, x, y: Scale::from_zero(1.0) },
            step,
        };
        canvas.top = top + height + PANEL_FOOT;
        rows.panel.draw_x(&mut canvas.svg, axis);
        for (row, label) in labels.iter().enumerate() {
            canvas.svg.centred_paragraph((left - 10.0, rows.middle(row)), ROW_LABEL, label, width);
        }
        rows
    }

    /// The same with an axis around zero and `values`, at least `margin` beyond them, and a line at zero.
    pub fn around_zero(
        canvas: &mut Canvas,
        labels: &[String],
        values: impl Iterator<Item = f64>,
        margin: f64,
        axis: &str,
    ) -> Self {
        let (low, high) =
            values.fold((0.0_f64, 0.0_f64), |(low, high), value| (low.min(value), high.max(value)));
        let margin = ((high - low) * 0.05).max(margin);
        let rows =
            Self::new(canvas, labels, 24.0, Scale::Linear { low: low - margin, high: high + margin }, axis);
        rows.rule(&mut canvas.svg, 0.0, theme::AXIS);
        rows
    }

    /// The vertical position of the middle of a row.
    pub fn middle(&self, row: usize) -> f64 {
        self.panel.top + self.step * (row as f64 + 0.5)
    }

    /// Draws a vertical line through all rows.
    pub fn rule(&self, svg: &mut Svg, value: f64, colour: &str) {
        let x = self.panel.px(value);
        svg.line((x, self.panel.top), (x, self.panel.bottom()), colour, 1.0, "");
    }

    /// Draws a dot at height `y`, on its confidence interval if it has one.
    pub fn estimate(&self, svg: &mut Svg, y: f64, value: f64, interval: Option<(f64, f64)>, colour: &str) {
        if let Some((low, high)) = interval {
            self.panel.interval_across(svg, y, [low, high], colour);
        }
        svg.circle((self.panel.px(value), y), 4.0, colour, 1.0, &three_digits(value));
    }

    /// The same with the marker of the n-th series.
    pub fn marked_estimate(&self, svg: &mut Svg, y: f64, value: f64, ends: Option<[f64; 2]>, series: usize) {
        if let Some(ends) = ends {
            self.panel.interval_across(svg, y, ends, theme::series_colour(series));
        }
        svg.marker((self.panel.px(value), y), series, &three_digits(value));
    }
}

/// Draws groups of vertical bars in a panel: `values[group][series]`, in data units of the panel's `y`.
/// A missing value is drawn as a dash on the axis.
pub fn grouped_columns(
    svg: &mut Svg,
    panel: &Panel,
    groups: &[String],
    values: &[Vec<Option<f64>>],
    tip: &dyn Fn(usize, usize, f64) -> String,
) {
    let each = panel.width / groups.len().max(1) as f64;
    for (g, (name, bars)) in groups.iter().zip(values).enumerate() {
        let bar = (each * 0.76 / bars.len().max(1) as f64).min(46.0);
        let middle = panel.left + (g as f64 + 0.5) * each;
        let first = middle - bar * bars.len() as f64 / 2.0;
        for (s, value) in bars.iter().enumerate() {
            let x = first + bar * s as f64;
            match value {
                Some(value) => {
                    let top = panel.py(*value);
                    let width = if bar > 3.0 { bar - 1.0 } else { bar };
                    let shape = (x, top, width, panel.bottom() - top);
                    svg.rect(shape, theme::series_colour(s), &tip(g, s, *value));
                }
                None => {
                    let style = TextStyle::NOTE.at(Anchor::Middle);
                    svg.optional_text((x + bar / 2.0, panel.bottom() - 3.0), style, "–");
                }
            }
        }
        svg.paragraph((middle, panel.bottom() + 16.0), TextStyle::NOTE.at(Anchor::Middle), name, each - 4.0);
    }
}
