//! Draws a [`Chart`] on the screen. The same description gives the exported SVG.

use crate::theme::{Tokens, size};
use eframe::egui::{Color32, FontId, Response, RichText, Role, Stroke, TextStyle, Ui, WidgetInfo, vec2};
use egui_plot::{
    AxisHints, Bar, BarChart, Corner, GridMark, HoverPosition, Legend, Line, LineStyle, MarkerShape, Plot,
    PlotUi, Points,
};
use sim_core::live::format;
use sim_report::plot::scale::Scale;
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};

/// Room for a tick label on the horizontal and on the vertical axis, points.
const TICK_SPACING: [f32; 2] = [56.0, 26.0];

/// How a chart is shown. By default it fills the `Ui` and has neither a legend nor axis titles.
pub struct ChartView<'a> {
    chart: &'a Chart,
    name: &'a str,
    legend: Option<Corner>,
    height: Option<f32>,
    axis_titles: bool,
}

impl<'a> ChartView<'a> {
    /// `name` identifies the chart within its `Ui`, and is what screen readers announce.
    pub fn new(name: &'a str, chart: &'a Chart) -> Self {
        Self { chart, name, legend: None, height: None, axis_titles: false }
    }

    /// The same with a legend in a corner.
    pub fn legend(self, corner: Corner) -> Self {
        Self { legend: Some(corner), ..self }
    }

    /// The same with a fixed height, points.
    pub fn height(self, height: f32) -> Self {
        Self { height: Some(height), ..self }
    }

    /// The same with the names of its axes.
    pub fn axis_titles(self) -> Self {
        Self { axis_titles: true, ..self }
    }

    /// Draws it.
    pub fn show(self, ui: &mut Ui, tokens: &Tokens) {
        self.show_with(ui, tokens, |_| ());
    }

    /// Draws a chart over slots, and shades the slot under the pointer, or else `chosen`. Returns the slot under the pointer.
    pub fn show_slots(self, ui: &mut Ui, tokens: &Tokens, chosen: Option<u32>) -> (Option<u32>, Response) {
        let top = self.chart.scales()[1].ends().1;
        self.show_with(ui, tokens, |plot| {
            let pointer = plot.pointer_coordinate().filter(|_| plot.response().hovered());
            let hovered = pointer.map(|at| at.x.round() as u32);
            if let Some(slot) = hovered.or(chosen) {
                let column = Bar::new(slot.into(), top).width(1.0).fill(tokens.ink.gamma_multiply(0.1));
                plot.bar_chart(BarChart::new("", vec![column.stroke(Stroke::NONE)]).allow_hover(false));
            }
            hovered
        })
    }

    /// Draws it, and lets `annotate` draw on top. Its coordinates on a logarithmic axis are logarithms to base 10.
    pub fn show_with<R>(
        self,
        ui: &mut Ui,
        tokens: &Tokens,
        annotate: impl FnOnce(&mut PlotUi<'_>) -> R,
    ) -> (R, Response) {
        let Self { chart, name, legend, height, axis_titles } = self;
        let [x, y] = chart.scales();
        let room = vec2(ui.available_width() - TICK_SPACING[0], height.unwrap_or(ui.available_height()));
        // A label at either end of the horizontal axis would be cut off, or run into one of the vertical axis.
        let x_ticks = ticks(&chart.x, x, room.x / TICK_SPACING[0], 0.02);
        let y_ticks = ticks(&chart.y, y, room.y / TICK_SPACING[1] - 1.0, 0.0);
        let hints = |hints: AxisHints<'static>, axis: &Axis, ticks: &[(GridMark, String)]| {
            let ticks = ticks.to_vec();
            let label = move |mark: GridMark, _: &_| {
                ticks
                    .iter()
                    .find(|(at, _)| at.value == mark.value)
                    .map_or_else(String::new, |(_, text)| text.clone())
            };
            let hints =
                hints.formatter(label).label_spacing(0.0..=1.0).tick_label_font(FontId::proportional(10.5));
            let title = RichText::new(&axis.name).size(size::SMALL).color(tokens.faint);
            vec![if axis_titles { hints.label(title) } else { hints }.tick_label_color(tokens.faint)]
        };
        let mut plot = Plot::new(name)
            .min_size(vec2(32.0, 32.0))
            .grid_color(tokens.line)
            .allow_drag(false)
            .allow_zoom(false)
            .allow_scroll(false)
            .allow_boxed_zoom(false)
            .custom_x_axes(hints(AxisHints::new_x(), &chart.x, &x_ticks))
            .custom_y_axes(hints(AxisHints::new_y(), &chart.y, &y_ticks))
            .x_grid_spacer(|_| x_ticks.iter().map(|(mark, _)| *mark).collect())
            .y_grid_spacer(|_| y_ticks.iter().map(|(mark, _)| *mark).collect())
            .label_formatter(|at| {
                let HoverPosition::NearDataPoint { plot_name, position, .. } = at else { return None };
                let (across, up) = (reading(&chart.x, x, position.x), reading(&chart.y, y, position.y));
                Some(format!("{plot_name}\n{across}\n{up}"))
            });
        if let Some(corner) = legend {
            plot = plot.legend(Legend::default().position(corner).text_style(TextStyle::Small));
        }
        if let Some(height) = height {
            plot = plot.height(height);
        }
        let shown = plot.show(ui, |plot| {
            let ([left, right], [bottom, top]) = (bounds(x), bounds(y));
            plot.set_plot_bounds_x(left..=right);
            // A line at the top of a linear scale, such as 100 %, must not vanish into the frame.
            let headroom = if matches!(y, Scale::Linear { .. }) { (top - bottom) * 0.04 } else { 0.0 };
            plot.set_plot_bounds_y(bottom..=top + headroom);
            let rules: Vec<Series> = chart.rules.iter().map(|rule| rule.series(x)).collect();
            for series in rules.iter().chain(chart.back_to_front()) {
                draw(plot, tokens, series, [x, y]);
            }
            annotate(plot)
        });
        shown.response.widget_info(|| WidgetInfo::labeled(Role::Image, true, name));
        (shown.inner, shown.response)
    }
}

fn draw(plot: &mut PlotUi<'_>, tokens: &Tokens, series: &Series, [x, y]: [Scale; 2]) {
    let colour = colour(tokens, series.colour).gamma_multiply(series.opacity as f32);
    let nth = if let Colour::Nth(n) = series.colour { n } else { 0 };
    let (name, size, hover) = (&series.name, series.size as f32, !series.name.is_empty());
    for piece in series.points.split(Option::is_none).filter(|piece| !piece.is_empty()) {
        let points: Vec<[f64; 2]> =
            piece.iter().flatten().map(|p| [coordinate(x, p[0]), coordinate(y, p[1])]).collect();
        match series.mark {
            Mark::Line | Mark::Dashed => {
                let style =
                    if series.mark == Mark::Dashed { LineStyle::dashed_dense() } else { line_style(nth) };
                plot.line(Line::new(name, points).color(colour).width(size).style(style).allow_hover(hover));
            }
            Mark::Dots => {
                let shape = MARKERS[nth % MARKERS.len()];
                plot.points(
                    Points::new(name, points).color(colour).radius(size).shape(shape).allow_hover(hover),
                );
            }
            Mark::Bars => {
                let bar = |[x, y]: [f64; 2]| {
                    Bar::new(x, y).width(Series::BAR_WIDTH).fill(colour).stroke(Stroke::NONE)
                };
                plot.bar_chart(BarChart::new(name, points.into_iter().map(bar).collect()).allow_hover(false));
            }
        }
    }
}

fn colour(tokens: &Tokens, colour: Colour) -> Color32 {
    match colour {
        Colour::Nth(n) => tokens.lane(n),
        Colour::Resource(resource) => tokens.resource(resource),
        Colour::Alert => tokens.error,
        Colour::Faint => tokens.faint,
    }
}

/// Runs differ by dash and marker as well as by colour.
fn line_style(nth: usize) -> LineStyle {
    match nth {
        0 => LineStyle::Solid,
        n if n % 3 == 1 => LineStyle::Dashed { length: 9.0 },
        n if n % 3 == 2 => LineStyle::Dotted { spacing: 5.0 },
        _ => LineStyle::Dashed { length: 4.0 },
    }
}

const MARKERS: [MarkerShape; 7] = {
    use MarkerShape::{Circle, Diamond, Down, Left, Right, Square, Up};
    [Circle, Diamond, Square, Up, Down, Left, Right]
};

/// `egui_plot` has linear axes only, so a logarithmic one plots logarithms.
fn coordinate(scale: Scale, value: f64) -> f64 {
    match scale {
        Scale::Linear { .. } => value,
        Scale::Log { low, .. } => value.max(low).log10(),
    }
}

/// The coordinates of both ends of a scale.
pub fn bounds(scale: Scale) -> [f64; 2] {
    <[f64; 2]>::from(scale.ends()).map(|end| coordinate(scale, end))
}

/// About as many ticks as `fit`, with their labels; none within the share `margin` of either end. Times and percentages
/// carry their unit.
fn ticks(axis: &Axis, scale: Scale, fit: f32, margin: f64) -> Vec<(GridMark, String)> {
    let fit = f64::from(fit).clamp(3.0, 8.0);
    let mut ticks = scale.ticks(fit);
    ticks.retain(|tick| (margin..=1.0 - margin).contains(&scale.position(tick.at)));
    let (most, is_log) = (fit as usize + 1, matches!(scale, Scale::Log { .. }));
    let decades: Vec<_> = ticks.iter().filter(|tick| tick.label.contains('1')).cloned().collect();
    if is_log && ticks.len() > most && decades.len() > 1 {
        ticks = decades;
    }
    let [low, high] = bounds(scale);
    let every = ticks.len().div_ceil(most).max(1);
    let labelled = ticks.into_iter().step_by(every).map(|tick| {
        let label = match axis.unit {
            "s" if is_log => format::round_time(tick.at),
            "ms" if is_log => format::round_time(tick.at / 1e3),
            "s" | "ms" | "%" => format!("{} {}", tick.label, axis.unit),
            _ => tick.label,
        };
        // One step size for all draws every grid line equally strong.
        (GridMark { value: coordinate(scale, tick.at), step_size: high - low }, label)
    });
    labelled.collect()
}

/// The value at a coordinate, for a tooltip.
fn reading(axis: &Axis, scale: Scale, coordinate: f64) -> String {
    let value = if matches!(scale, Scale::Log { .. }) { 10_f64.powf(coordinate) } else { coordinate };
    let value = match axis.unit {
        "s" => format::duration((value * 1e9) as u64),
        "ms" => format::duration((value * 1e6) as u64),
        unit => format!("{} {unit}", format::three_digits(value)),
    };
    format!("{}: {value}", axis.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_logarithmic_axis_reads_in_its_unit_and_keeps_the_decades_where_it_is_short() {
        let (axis, scale) = (Axis::log("wait", "ms"), Scale::Log { low: 10.0, high: 1000.0 });
        let labels =
            |fit| ticks(&axis, scale, fit, 0.0).into_iter().map(|(_, label)| label).collect::<Vec<_>>();
        assert_eq!(labels(8.0), ["10 ms", "20 ms", "50 ms", "100 ms", "200 ms", "500 ms", "1 s"]);
        assert_eq!(labels(3.0), ["10 ms", "100 ms", "1 s"]);
        assert_eq!(reading(&axis, scale, coordinate(scale, 250.0)), "wait: 250 ms");
        assert_eq!(coordinate(scale, 0.0), 1.0, "zero lies at the start");
    }
}
