//! Two kinds of small figure, drawn with the simulator's plotter: lines with dots, and columns.

use sim_report::plot::{self, Axis, Chart, Colour, Mark};

/// A series of a figure.
pub struct Series {
    /// Name in the legend.
    pub name: &'static str,
    /// Points in data units.
    pub points: Vec<(f64, f64)>,
    /// Drawn as a line through the points, else as dots.
    pub is_line: bool,
}

/// Axes and title of a figure.
pub struct Frame {
    /// Title.
    pub title: &'static str,
    /// A description of the figure.
    pub subtitle: &'static str,
    /// Label of the horizontal axis.
    pub x: &'static str,
    /// Label of the vertical axis.
    pub y: &'static str,
    /// Logarithmic vertical axis.
    pub log_y: bool,
    /// Logarithmic horizontal axis.
    pub log_x: bool,
}

/// Draws the series in one panel.
pub fn draw(frame: &Frame, series: &[Series]) -> String {
    let axis = |name, log| if log { Axis::log(name, "") } else { Axis::from_zero(name, "") };
    let series = series.iter().enumerate().map(|(n, series)| {
        let mark = if series.is_line { Mark::Line } else { Mark::Dots };
        plot::Series::new(mark, Colour::Nth(n), series.points.iter().map(|&(x, y)| [x, y]))
            .named(series.name)
            .opacity(0.85)
    });
    Chart::new(axis(frame.x, frame.log_x), axis(frame.y, frame.log_y), series).svg(
        frame.title,
        frame.subtitle,
        240.0,
    )
}
