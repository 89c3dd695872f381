//! The map of the main study: the effective number of rollups over the engine and the followers' link.

use super::{heading, note};
use crate::command::Command;
use crate::experiments::study_map::{Cell, cells};
use crate::panels::Cx;
use crate::theme::{Tokens, size};
use eframe::egui::{Button, Color32, Grid, Label, RichText, Role, Ui, WidgetInfo, vec2};
use sim_model::records::format::three_digits;
use sim_model::records::record::Resource;
use sim_model::rollup::economy::forecast::RollupBottleneck;

/// Room for the names of rows, points.
const NAMES: f32 = 80.0;

/// Draws it; a click runs a cell.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>) {
    let tokens = cx.tokens;
    heading(ui, tokens, "What do speed and bandwidth do to rollups?");
    let text = "The stored forecasts of the study fragmentation: the effective number of rollups at thirty times today's demand, and the \
                share of it that is served, by the rollups' EVM and the link of their full nodes. The users' behaviour is assumed. \
                Click a cell to open its scenario and forecast it.";
    note(ui, tokens.faint, text);
    let small = |text: &str| RichText::new(text).size(size::SMALL).color(tokens.faint);
    ui.horizontal_wrapped(|ui| {
        ui.label(small("Bottleneck:"));
        let mut kinds: Vec<_> = cells().iter().map(|cell| (&cell.bottleneck, colour(tokens, cell))).collect();
        kinds.sort_by_key(|(name, _)| *name);
        kinds.dedup();
        for (name, colour) in kinds {
            ui.label(RichText::new(name).size(size::SMALL).color(colour).strong());
        }
    });
    let numbered: Vec<(u8, &Cell)> = (0..=u8::MAX).zip(cells()).collect();
    let rows: Vec<_> = numbered.chunk_by(|a, b| a.1.link == b.1.link).collect();
    let width = (ui.available_width() - NAMES - 12.0) / rows[0].len() as f32 - 4.0;
    ui.add_space(size::GAP);
    Grid::new("study map").spacing(vec2(4.0, 4.0)).min_col_width(NAMES.min(width)).show(ui, |ui| {
        ui.label("");
        for (_, cell) in rows[0] {
            ui.add_sized(vec2(width, 32.0), Label::new(small(&cell.engine.replace(", ", ",\n"))).extend());
        }
        for row in rows.iter().rev() {
            ui.end_row();
            ui.label(small(&row[0].1.link));
            for (n, cell) in *row {
                if button(ui, tokens, cell, width) {
                    cx.commands.push(Command::RunMapCell(*n));
                }
            }
        }
    });
}

fn button(ui: &mut Ui, tokens: &Tokens, cell: &Cell, width: f32) -> bool {
    let (venues, served) = (cell.effective_venues, 100.0 * cell.demand_served_share);
    let text = RichText::new(format!("{venues:.1} rollups\n{served:.0} % served"))
        .size(size::SMALL)
        .color(tokens.ink);
    let response = ui.add(Button::new(text).min_size(vec2(width, 36.0)).stroke((2.0, colour(tokens, cell))));
    let name = format!("{}: {venues:.1} rollups", cell.place());
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
    let details = format!(
        "{name}\nBottleneck: {}.\nAn action costs {} cents.",
        cell.bottleneck,
        three_digits(cell.cents_per_action)
    );
    response.on_hover_text(details).clicked()
}

/// The colour of a cell's bottleneck.
fn colour(tokens: &Tokens, cell: &Cell) -> Color32 {
    let known = [
        (RollupBottleneck::Nothing, tokens.faint),
        (RollupBottleneck::Sequencer, tokens.resource_text(Resource::Execution)),
        (RollupBottleneck::FollowerLinks, tokens.resource_text(Resource::Uplink)),
    ];
    known
        .into_iter()
        .find(|(limit, _)| limit.name() == cell.bottleneck)
        .map_or(tokens.warning, |(_, colour)| colour)
}
