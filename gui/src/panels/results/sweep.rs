//! Beside the figures of a sweep: the choice of its metric, its points, and a button for each one's scenario.

use super::{small, text};
use crate::notice::About;
use crate::results::sweep::Opened;
use crate::theme::Tokens;
use crate::view::{Action, Cx};
use eframe::egui::{ComboBox, Grid, RichText, Role, ScrollArea, Ui, WidgetInfo};
use sim_core::live::format;

/// The number of failed runs that are listed.
const LISTED: usize = 12;
/// The height of a list of points, and of a row in it, points.
const LIST: f32 = 220.0;
const ROW: f32 = 18.0;

/// Draws it, with the point that is `picked`.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, opened: &Opened, picked: &mut Option<usize>) {
    let (tokens, mut metric) = (cx.tokens, opened.metric.clone());
    let chosen = format::capital(&metric.label());
    let combo = ComboBox::from_id_salt("sweep metric").selected_text(&chosen).width(380.0).height(400.0);
    let combo = combo.show_ui(ui, |ui| {
        for candidate in &opened.metrics {
            ui.selectable_value(&mut metric, candidate.clone(), format::capital(&candidate.label()))
                .on_hover_text(candidate.name());
        }
    });
    combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, format!("Metric: {chosen}")));
    let fields = || opened.grid.fields.iter().flatten();
    let is_grid =
        fields().all(|field| field.points.len() == 1) && fields().count() == opened.sweep.points.len();
    if is_grid && opened.sweep.axes.len() == 2 {
        grid(ui, tokens, opened, picked)
    } else {
        list(ui, opened, picked)
    }
    point(ui, cx, opened, picked.filter(|point| *point < opened.sweep.points.len()));
    failures(ui, tokens, opened, *picked);
    let Opened { sweep, merged, failed, .. } = opened;
    let runs: usize = merged.points.iter().map(|point| point.runs.len()).sum();
    let engine =
        merged.maker.as_ref().map(|maker| format!(", produced by engine {maker}")).unwrap_or_default();
    let (points, missing, failed) = (sweep.points.len(), merged.missing.len(), failed.len());
    text(
        ui,
        small(tokens, &format!("{points} points, {runs} runs, {missing} missing, {failed} failed{engine}")),
    );
    if metric != opened.metric {
        cx.ask(Action::ChooseMetric(metric));
    }
}

fn value(opened: &Opened, point: usize) -> String {
    opened.value(point, &opened.metric).unwrap_or_else(|| "no value".to_owned())
}

/// The points as the map arranges them, each with its confidence interval.
fn grid(ui: &mut Ui, tokens: &Tokens, opened: &Opened, chosen: &mut Option<usize>) {
    let grid = &opened.grid;
    let [rows, columns] = [0, 1].map(|axis| &opened.sweep.axes[axis].name);
    text(ui, small(tokens, &format!("Rows are {rows}, and columns are {columns}.")));
    ScrollArea::both().id_salt("points").max_height(LIST).show(ui, |ui| {
        Grid::new("points").show(ui, |ui| {
            ui.label("");
            grid.columns.iter().for_each(|column| _ = ui.label(small(tokens, column)));
            for (row, fields) in grid.rows.iter().zip(&grid.fields).rev() {
                ui.end_row();
                ui.label(small(tokens, row));
                for (column, field) in grid.columns.iter().zip(fields) {
                    let value = value(opened, field.points[0]);
                    let cell = ui.selectable_value(chosen, Some(field.points[0]), &value);
                    cell.widget_info(|| {
                        WidgetInfo::labeled(Role::Button, true, format!("{row}, {column}: {value}"))
                    });
                }
            }
        });
    });
}

/// The points one below the other.
fn list(ui: &mut Ui, opened: &Opened, chosen: &mut Option<usize>) {
    let points = ScrollArea::vertical().id_salt("points").max_height(LIST).auto_shrink([false, true]);
    points.show_rows(ui, ROW, opened.sweep.points.len(), |ui, visible| {
        ui.spacing_mut().interact_size.y = ROW;
        for point in visible {
            let place = format::line(&opened.sweep.points[point].describe(&opened.sweep.axes), 80);
            let name = format!("{place}: {}", value(opened, point));
            ui.radio_value(chosen, Some(point), name);
        }
    });
}

/// The point that is chosen, its scenario and its other metrics.
fn point(ui: &mut Ui, cx: &Cx<'_>, opened: &Opened, chosen: Option<usize>) {
    let tokens = cx.tokens;
    let Some(point) = chosen else {
        return text(ui, small(tokens, "Choose a point to watch its scenario."));
    };
    let values = opened.sweep.points[point].describe(&opened.sweep.axes);
    text(ui, RichText::new(format!("Point {point}: {values}")).color(tokens.ink).strong());
    if ui.button("Open the point's scenario").clicked() {
        match opened.scenario(point) {
            Ok(scenario) => cx.ask(Action::Watch(scenario.into())),
            Err(reason) => cx.ask(Action::Error(About::Results, reason)),
        }
    }
    if opened.sweep.pin_contents {
        text(
            ui,
            small(
                tokens,
                "The runs of the sweep share block contents; opened here, the scenario makes new ones.",
            ),
        );
    }
    ui.collapsing("All metrics of this point", |ui| {
        for (metric, value) in
            opened.metrics.iter().filter_map(|metric| Some((metric, opened.value(point, metric)?)))
        {
            ui.label(small(tokens, &format!("{}: {value}", metric.label())).color(tokens.ink))
                .on_hover_text(metric.name());
        }
    });
}

/// The runs that failed, and why; those of the chosen point first.
fn failures(ui: &mut Ui, tokens: &Tokens, opened: &Opened, chosen: Option<usize>) {
    let (of_point, others): (Vec<_>, Vec<_>) = opened.failed.iter().partition(|f| Some(f.0) == chosen);
    for (point, replication, error) in of_point.into_iter().chain(others).take(LISTED) {
        let values = opened.sweep.points[*point].describe(&opened.sweep.axes);
        let failure = format!("Replication {replication} of point {point} ({values}) failed: {error}");
        text(ui, small(tokens, &format::advice(&failure)).color(tokens.error));
    }
    if opened.failed.len() > LISTED {
        text(ui, small(tokens, &format!("and {} more", opened.failed.len() - LISTED)));
    }
}
