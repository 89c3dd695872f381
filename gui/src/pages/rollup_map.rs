//! The rollup map: for each demand, the fewest rollups over execution speed and the followers' bandwidth.

use super::{heading, note};
use crate::command::Command;
use crate::experiments::rollup_map::{Cell, cells};
use crate::format;
use crate::panels::Cx;
use crate::theme::{Tokens, size};
use eframe::egui::{Button, Color32, Grid, RichText, Role, Ui, WidgetInfo, vec2};
use sim_core::observe::record::Resource;

/// Room for the names of rows, points.
const NAMES: f32 = 96.0;

/// Draws it; a click runs a cell.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>) {
    let tokens = cx.tokens;
    heading(ui, tokens, "How many rollups does a demand need?");
    let text = "The stored results of the study how-many-rollups: the fewest rollups by execution speed and the followers' \
                bandwidth, and the cost per action, with 95 % confidence intervals. Click a cell to run it.";
    note(ui, tokens.faint, text);
    ui.horizontal_wrapped(|ui| {
        ui.label(RichText::new("Bottleneck with one rollup fewer:").size(size::SMALL).color(tokens.faint));
        let mut kinds: Vec<_> = cells().iter().map(|cell| kind(tokens, cell)).collect();
        kinds.sort_by_key(|(name, _)| *name);
        kinds.dedup();
        for (name, colour) in kinds {
            ui.label(RichText::new(name).size(size::SMALL).color(colour).strong());
        }
    });
    let numbered: Vec<(u8, &Cell)> = (0..=u8::MAX).zip(cells()).collect();
    for map in numbered.chunk_by(|a, b| a.1.demand == b.1.demand) {
        let rows: Vec<_> = map.chunk_by(|a, b| a.1.mbps == b.1.mbps).collect();
        let width = (ui.available_width() - NAMES - 12.0) / rows[0].len() as f32 - 4.0;
        ui.add_space(size::GAP);
        Grid::new(map[0].1.demand).spacing(vec2(4.0, 4.0)).min_col_width(NAMES.min(width)).show(ui, |ui| {
            ui.label(
                RichText::new(format!("{} tx/s", format::count(map[0].1.demand))).color(tokens.ink).strong(),
            );
            for (_, cell) in rows[0] {
                ui.label(
                    RichText::new(format!("{}x speed", cell.speed)).size(size::SMALL).color(tokens.faint),
                );
            }
            for row in rows.iter().rev() {
                ui.end_row();
                ui.label(
                    RichText::new(format!("{} Mbit/s", row[0].1.mbps)).size(size::SMALL).color(tokens.faint),
                );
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
    let cost = if cell.cost.is_empty() { String::new() } else { format!("\n{} \u{b5}ETH", cell.cost) };
    let text = RichText::new(format!("{}{cost}", cell.rollups)).size(size::SMALL).color(tokens.ink);
    let button = Button::new(text).min_size(vec2(width, 42.0)).stroke((2.0, kind(tokens, cell).1));
    let response = ui.add_enabled(cell.count().is_some(), button);
    let name = format!("{}: {}", cell.place(), cell.rollups);
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
    response.on_hover_text(format!("{name}\nBottleneck with one rollup fewer: {}", cell.bottleneck)).clicked()
}

/// The name and colour of a cell's kind of bottleneck.
fn kind(tokens: &Tokens, cell: &Cell) -> (&'static str, Color32) {
    match cell.bottleneck {
        _ if cell.count().is_none() => ("no number is enough", tokens.error),
        "none" => ("none, one rollup is enough", tokens.faint),
        own if own.starts_with("execution") => ("execution", tokens.resource_text(Resource::Execution)),
        own if own.ends_with("links") => (own, tokens.resource_text(Resource::Uplink)),
        own => (own, tokens.resource_text(Resource::Protocol)),
    }
}
