//! The map of the main study: for each demand, the effective number of rollups over execution speed and bandwidth.

use super::{heading, note};
use crate::command::Command;
use crate::experiments::study_map::{Cell, cells};
use crate::panels::Cx;
use crate::theme::{Tokens, size};
use eframe::egui::{Button, Color32, Grid, RichText, Role, Ui, WidgetInfo, vec2};
use sim_model::records::format::three_digits;
use sim_model::records::record::Resource;

/// Room for the names of rows, points.
const NAMES: f32 = 110.0;

/// Draws it; a click runs a cell.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>) {
    let tokens = cx.tokens;
    heading(ui, tokens, "What do speed and bandwidth do to rollups?");
    let text = "The stored results of the study fragmentation: the effective number of rollups and the share of people's actions that is served. \
                The users' behaviour is assumed, the EVM is serial, and the L1 has today's protocol, whose limits follow its hardware. \
                After Glamsterdam, speed adds no blobs. Click a cell to run it beside today's rollups, which can take some minutes.";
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
        let rows: Vec<_> = map.chunk_by(|a, b| a.1.bandwidth == b.1.bandwidth).collect();
        let width = (ui.available_width() - NAMES - 12.0) / rows[0].len() as f32 - 4.0;
        ui.add_space(size::GAP);
        Grid::new(map[0].1.demand).spacing(vec2(4.0, 4.0)).min_col_width(NAMES.min(width)).show(ui, |ui| {
            ui.label(RichText::new(format!("{}x demand", map[0].1.demand)).color(tokens.ink).strong());
            rows[0].iter().for_each(|(_, cell)| _ = ui.label(small(format!("{}x speed", cell.speed))));
            for row in rows.iter().rev() {
                ui.end_row();
                ui.label(small(format!("{}x bandwidth", row[0].1.bandwidth)));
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
    let Some([venues, served, cost]) = cell.results else {
        ui.label(RichText::new(cell.bottleneck).size(size::SMALL).color(tokens.faint));
        return false;
    };
    let text = RichText::new(format!("{venues:.1} rollups\n{served:.0} % served"))
        .size(size::SMALL)
        .color(tokens.ink);
    let response = ui.add(Button::new(text).min_size(vec2(width, 36.0)).stroke((2.0, kind(tokens, cell).1)));
    let name = format!("{}: {venues:.1} rollups", cell.place());
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
    let details =
        format!("{name}\nBottleneck: {}.\nAn action costs {} µETH.", cell.bottleneck, three_digits(cost));
    response.on_hover_text(details).clicked()
}

/// The name and colour of a cell's kind of bottleneck.
fn kind(tokens: &Tokens, cell: &Cell) -> (&'static str, Color32) {
    match cell.bottleneck {
        "none" => ("none", tokens.faint),
        name @ "execution" => (name, tokens.resource_text(Resource::Execution)),
        name @ "blobs" => (name, tokens.resource_text(Resource::Uplink)),
        name => (name, tokens.warning),
    }
}
