//! Small multiples: one panel per run, all of one shape and one scale, so that runs are compared at a glance.

use crate::plot::canvas::{Canvas, LegendItem, PANEL_LEFT, Panel, Swatch};
use crate::plot::scale::Scale;
use crate::plot::svg::{Anchor, Svg, TextStyle};
use crate::plot::theme;
use sim_model::records::record::{FleetRecord, RunRecord};

/// Space above a panel for its name.
const HEAD: f64 = 28.0;
/// Space below for ticks.
const FOOT: f64 = 26.0;
/// Space below the last row for the name of the horizontal axis.
const LABEL: f64 = 16.0;

/// The style of a panel's name.
pub(super) const NAME: TextStyle = TextStyle::NOTE.bold().colour(theme::INK);
/// The minimum width of a panel with its ticks.
const NARROWEST: f64 = 200.0;

/// Panels in rows.
pub struct PanelGrid {
    /// In row-major order.
    pub panels: Vec<Panel>,
    names: Vec<String>,
}

/// The number of panels per row at which each stays readable.
pub fn columns(panels: usize) -> usize {
    match panels {
        0 | 1 => 1,
        2..=4 => 2,
        _ => 3,
    }
}

impl PanelGrid {
    /// Allocates a panel for every name below everything drawn. A single panel has the height `alone`, several have half of that.
    pub fn new(canvas: &mut Canvas, names: Vec<String>, alone: f64, x: Scale, y: Scale) -> Self {
        let columns = columns(names.len()).min((canvas.svg.inner_width() / NARROWEST) as usize);
        Self::with_columns(canvas, names, columns, if columns == 1 { alone } else { alone / 2.0 }, x, y)
    }

    /// The same with a given number of columns and height of a panel.
    pub fn with_columns(
        canvas: &mut Canvas,
        names: Vec<String>,
        columns: usize,
        height: f64,
        x: Scale,
        y: Scale,
    ) -> Self {
        let each = canvas.svg.inner_width() / columns as f64;
        let head = HEAD + names.iter().map(|name| NAME.extra_height(name, each - 14.0)).fold(0.0, f64::max);
        let (top, row) = (canvas.free_top(), head + height + FOOT);
        let panel = |n: usize| Panel {
            left: canvas.svg.edges().0 + each * (n % columns) as f64 + PANEL_LEFT,
            top: top + head + row * (n / columns) as f64,
            width: each - PANEL_LEFT - 14.0,
            height,
            x,
            y,
        };
        let panels: Vec<Panel> = (0..names.len()).map(panel).collect();
        canvas.top = top + row * names.len().div_ceil(columns) as f64 + LABEL;
        Self { panels, names }
    }

    /// Draws axes and names; `vertical` labels the vertical axis, `across` the horizontal one in the last row.
    pub fn axes(&self, svg: &mut Svg, vertical: &str, across: &str) {
        if let [only] = &self.panels[..] {
            only.draw_y(svg, vertical);
            return only.draw_x(svg, across);
        }
        for panel in &self.panels {
            panel.draw_y(svg, "");
            panel.draw_x(svg, "");
        }
        self.labels(svg, across);
    }

    /// Draws the name of each panel, and that of the horizontal axis once below them.
    pub(super) fn labels(&self, svg: &mut Svg, across: &str) {
        for (panel, name) in self.panels.iter().zip(&self.names) {
            let width = panel.width + PANEL_LEFT;
            let at = (panel.left - PANEL_LEFT + 6.0, panel.top - 12.0 - NAME.extra_height(name, width));
            svg.paragraph(at, NAME, name, width);
        }
        let (bottom, width) = (self.panels.last().map_or(0.0, Panel::bottom), svg.inner_width());
        let at = (svg.edges().0 + width / 2.0, bottom + 36.0);
        svg.paragraph(at, TextStyle::NOTE.at(Anchor::Middle), across, width);
    }
}

/// The names of runs.
pub fn names(records: &[RunRecord]) -> Vec<String> {
    records.iter().map(|run| run.model.name.clone()).collect()
}

/// A legend of runs in their colours; empty for a single run.
pub fn legend(records: &[RunRecord]) -> Vec<LegendItem> {
    legend_of(records.iter().filter(|_| records.len() > 1).map(|run| run.model.name.as_str()).enumerate())
}

/// A legend of lines, by the numbers of their colours.
pub(super) fn legend_of<'a>(lines: impl Iterator<Item = (usize, &'a str)>) -> Vec<LegendItem> {
    let item = |(n, name): (usize, &str)| {
        LegendItem::new(name, theme::series_colour(n), Swatch::Line(theme::series_dash(n)))
    };
    lines.map(item).collect()
}

/// Every fleet of every run, with the number of its colour and its name in a legend. A run's only fleet has the run's name.
pub(super) fn fleets(records: &[RunRecord]) -> Vec<(usize, String, &RunRecord, &FleetRecord)> {
    let (mut all, mut first) = (Vec::new(), 0);
    for run in records {
        let (arm, fleets) = (&run.model.name, &run.rollups.fleets);
        for (n, fleet) in (first..).zip(fleets) {
            let name = if fleets.len() > 1 { format!("{arm}, {}", fleet.name) } else { arm.clone() };
            all.push((n, name, run, fleet));
        }
        first += fleets.len().max(1);
    }
    all
}

/// The subject of a figure: the name of a single run, or else `several`.
pub fn whose(records: &[RunRecord], several: &str) -> String {
    match records {
        [only] => format!("Arm: {}", only.model.name),
        _ => several.to_owned(),
    }
}
