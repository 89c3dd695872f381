//! First and total Sobol indices of a metric, axis by axis.

use super::{SweepFigure, scenario_name};
use crate::sweep::effects::sobol_indices;
use crate::sweep::load::Sweep;
use crate::sweep::merge::Merged;
use sim_report::metrics::Metric;
use sim_report::plot::bars::RowPanel;
use sim_report::plot::canvas::{Canvas, LegendItem, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme;

/// Both indices of every axis with their intervals; `None` for designs that are not made for them, and where a point has
/// no value.
pub fn figure(sweep: &Sweep, merged: &Merged, metric: &Metric) -> Option<SweepFigure> {
    let indices = sobol_indices(sweep, merged, metric);
    if indices.is_empty() {
        return None;
    }
    let title = format!("Sobol indices of the {}", metric.label());
    let share = "Share of the variance over the swept ranges, with 95 % bootstrap intervals";
    let mut canvas = Canvas::column(&title, &format!("Scenario {}. {share}", scenario_name(sweep)));
    let (first, total) = (theme::series_colour(3), theme::series_colour(1));
    canvas.legend(&[
        LegendItem::new("first order: this axis alone", first, Swatch::Dot),
        LegendItem::new("total: including interactions", total, Swatch::Dot),
    ]);
    let ends = indices.iter().flat_map(|i| [i.first_interval, i.total_interval]);
    let (low, high) = ends.fold((0.0_f64, 1.0_f64), |(l, h), (a, b)| (l.min(a), h.max(b)));
    let scale = Scale::Linear { low: low - 0.02, high: high + 0.02 };
    let labels: Vec<String> = indices.iter().map(|i| sweep.axes[i.axis].name.clone()).collect();
    let rows = RowPanel::new(&mut canvas, &labels, 40.0, scale, "share of the variance");
    for share in [0.0, 1.0] {
        rows.rule(&mut canvas.svg, share, theme::GRID);
    }
    let mut table =
        DataTable::new(["axis", "first", "low", "high", "total", "low of total", "high of total"]);
    for (n, i) in indices.iter().enumerate() {
        rows.estimate(&mut canvas.svg, rows.middle(n) - 7.0, i.first, Some(i.first_interval), first);
        rows.estimate(&mut canvas.svg, rows.middle(n) + 7.0, i.total, Some(i.total_interval), total);
        let (f, t) = (i.first_interval, i.total_interval);
        let numbers = [i.first, f.0, f.1, i.total, t.0, t.1].map(DataCell::Num);
        table.push([DataCell::Text(sweep.axes[i.axis].name.clone())].into_iter().chain(numbers).collect());
    }
    Some(SweepFigure {
        name: format!("indices-{}", metric.name()),
        svg: canvas.finish(8.0, &title),
        title,
        see: "If the interval of a total index includes zero, that parameter can be held fixed. If the total is well above the \
             first-order index, the parameter interacts with others. If the intervals are wide, increase the base sample of the \
             design."
            .into(),
        table,
    })
}
