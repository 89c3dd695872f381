//! The map of the main study: for each demand, the effective number of rollups over execution speed and the network.

use super::{heading, note};
use crate::command::Command;
use crate::experiments::study_map::{Cell, cells};
use crate::format;
use crate::panels::Cx;
use crate::theme::{Tokens, size};
use eframe::egui::{Button, Color32, Grid, RichText, Role, Ui, WidgetInfo, vec2};
use sim_core::observe::metrics;
use sim_core::observe::record::Resource;

/// Room for the names of rows, points.
const NAMES: f32 = 110.0;

/// Draws it; a click runs a cell.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>) {
    let tokens = cx.tokens;
    heading(ui, tokens, "When does faster execution end fragmentation?");
    let text = "The stored results of the study fragmentation: the effective number of rollups and the share of the demand that is served, by execution \
                speed. They hold only for identical rollups with equal shares and a bridge fee of 0.06 %. Click a cell to watch it.";
    note(ui, tokens.faint, text);
    let small = |text: String| RichText::new(text).size(size::SMALL).color(tokens.faint);
    ui.horizontal_wrapped(|ui| {
        ui.label(small("Bottleneck:".to_owned()));
        let mut kinds: Vec<_> = cells().iter().map(|cell| kind(tokens, cell)).collect();
        kinds.sort_by_key(|(name, _)| *name);
        kinds.dedup();
        for (name, colour) in kinds {
            ui.label(RichText::new(name).size(size::SMALL).color(colour).strong());
        }
    });
    let numbered: Vec<(u8, &Cell)> = (0..=u8::MAX).zip(cells()).collect();
    for map in numbered.chunk_by(|a, b| a.1.demand == b.1.demand) {
        let rows: Vec<_> = map.chunk_by(|a, b| a.1.network == b.1.network).collect();
        let width = (ui.available_width() - NAMES - 12.0) / rows[0].len() as f32 - 4.0;
        ui.add_space(size::GAP);
        Grid::new(map[0].1.demand).spacing(vec2(4.0, 4.0)).min_col_width(NAMES.min(width)).show(ui, |ui| {
            ui.label(
                RichText::new(format!("{} actions/s", format::count(map[0].1.demand)))
                    .color(tokens.ink)
                    .strong(),
            );
            rows[0].iter().for_each(|(_, cell)| _ = ui.label(small(format!("{}x speed", cell.speed))));
            for row in rows.iter().rev() {
                ui.end_row();
                ui.label(small(format!("{} Mbit/s\n{} blobs", row[0].1.network.0, row[0].1.network.1)));
                for (n, cell) in *row {
                    if button(ui, tokens, cell, width) {
                        cx.commands.push(Command::RunMapCell(*n));
                    }
                }
            }
        });
    }
}

fn button(ui: &mut Ui, tokens: &Tokens, cell: &Cell, width: f32) -> bool {
    let text = RichText::new(format!("{:.1} rollups\n{} served", cell.venues, format::percent(cell.served)))
        .size(size::SMALL)
        .color(tokens.ink);
    let response = ui.add(Button::new(text).min_size(vec2(width, 42.0)).stroke((2.0, kind(tokens, cell).1)));
    let name = format!("{}: {:.1} rollups", cell.place(), cell.venues);
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
    let cost = cell.cost_gwei.zip(metrics::find("economy_cost_gwei"));
    let cost =
        cost.map(|(gwei, metric)| format!("\nAn action costs {}.", metric.format(gwei))).unwrap_or_default();
    response.on_hover_text(format!("{name}\nBottleneck: {}.{cost}", cell.bottleneck)).clicked()
}

/// The name and colour of a cell's kind of bottleneck.
fn kind(tokens: &Tokens, cell: &Cell) -> (&'static str, Color32) {
    match cell.bottleneck {
        "none" => ("none", tokens.faint),
        own if own.starts_with("execution") => ("execution", tokens.resource_text(Resource::Execution)),
        own if own.ends_with("links") => (own, tokens.resource_text(Resource::Uplink)),
        own => (own, tokens.warning),
    }
}
