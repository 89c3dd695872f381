//! A fleet over time: base fees, price gaps and queues.

use crate::chart::ChartView;
use crate::theme::Tokens;
use crate::widgets::nothing;
use eframe::egui::{RichText, Ui};
use egui_plot::Corner;
use sim_core::live::format;
use sim_engine::rollup::samples::FleetSample;
use sim_engine::simulation::snapshot::FleetView;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Series};

/// A curve: its name, its value of a sample.
type Curve = (&'static str, fn(&FleetSample) -> Option<f64>);

/// A plot: its title with the unit, its curves.
struct Figure {
    title: &'static str,
    curves: &'static [Curve],
}

const FIGURES: [Figure; 3] = [
    Figure {
        title: "base fee of rollups (gwei)",
        curves: &[
            ("median", |s| Some(s.base_fee_wei[1] as f64 / 1e9)),
            ("lowest", |s| Some(s.base_fee_wei[0] as f64 / 1e9)),
            ("highest", |s| Some(s.base_fee_wei[2] as f64 / 1e9)),
        ],
    },
    Figure {
        title: "price differences between rollups (%)",
        curves: &[("standard deviation", |s| s.dispersion.map(|d| d * 100.0))],
    },
    Figure {
        title: "transactions queued, and data not yet posted (kB)",
        curves: &[
            ("queued", |s| Some(s.queued as f64)),
            ("not posted (kB)", |s| Some(s.unposted_bytes as f64 / 1e3)),
        ],
    },
];

/// The charts that have something to show.
fn charts(view: &FleetView) -> Vec<Chart> {
    let chart = |figure: &Figure| {
        let series = figure.curves.iter().enumerate().map(|(n, (name, value))| {
            let used = view.samples.iter().filter(|s| s.active > 0);
            Series::line(n, used.filter_map(|s| Some([s.at_ns as f64 / 1e9, value(s)?]))).named(*name)
        });
        Chart::new(Axis::from_zero("time", "s"), Axis::from_zero(figure.title, ""), series)
    };
    FIGURES.iter().map(chart).filter(|chart| !chart.is_empty()).collect()
}

pub fn show(ui: &mut Ui, tokens: &Tokens, view: &FleetView) {
    let charts = charts(view);
    if charts.is_empty() {
        nothing(ui, tokens, "Appears with the first transaction");
        return;
    }
    let height = (ui.available_height() / charts.len() as f32 - 20.0).max(60.0);
    for chart in &charts {
        ui.label(RichText::new(&chart.y.name).size(10.5).color(tokens.faint));
        let name = format!("Chart of {}", chart.y.name);
        ChartView::new(&name, chart).height(height).legend(Corner::LeftTop).show(ui, tokens);
    }
}

pub fn numbers(view: &FleetView) -> DataTable {
    let curves = || FIGURES.iter().flat_map(|figure| figure.curves.iter().map(move |c| (figure.title, c)));
    let names = curves().map(|(title, (name, _))| format!("{title}: {name}"));
    let mut table =
        DataTable::new(["time (s)".to_owned(), "rollups used".to_owned()].into_iter().chain(names));
    for sample in &view.samples {
        let values = curves().map(|(_, (_, value))| DataCell::maybe(value(sample)));
        let first = [DataCell::Num(sample.at_ns as f64 / 1e9), DataCell::Int(sample.active.into())];
        table.push(first.into_iter().chain(values).collect());
    }
    table
}

pub fn drawing(view: &FleetView) -> Option<String> {
    view.samples.last()?;
    let mut canvas =
        Canvas::column(&format!("{} over time", format::name(&view.name)), "Over all rollups used so far");
    for chart in charts(view) {
        canvas.legend(&chart.legend());
        chart.draw(&mut canvas, 150.0);
    }
    Some(canvas.finish(8.0, "Base fees, dispersion of prices and backlogs of a fleet of rollups over time."))
}
