//! The selected cell beside the unchanged scenario: their metrics, their bottlenecks and the shares of their venues.

use crate::command::{Command, Page};
use crate::explorer::{Cell, Explorer, FLEETS};
use crate::theme::{Tokens, size};
use crate::widgets::{main_button, note};
use eframe::egui::{Label, Rect, RichText, Sense, Ui, vec2};
use sim_core::live::format;
use std::collections::BTreeSet;

/// Draws it, and returns what the user wants to do with the cell.
pub fn show(ui: &mut Ui, tokens: &Tokens, explorer: &Explorer) -> Option<Command> {
    // Named levels explain themselves, and the values of a key do not.
    let place = Vec::from_iter(explorer.plan.inputs.iter().take(2).map(|input| match input.key {
        Some(_) => format!("{} {}", input.name, input.label()),
        None => input.label().to_owned(),
    }));
    ui.add(
        Label::new(RichText::new(format::line(&place.join(" and "), 120)).color(tokens.ink).strong()).wrap(),
    );
    let buttons = ui.horizontal(|ui| {
        let run = ui.add(main_button(tokens, "Run")).on_hover_text("Run this cell, with its report.");
        let watch = ui.button("Watch").on_hover_text("Show a full run of this cell live.");
        let edit = ui.button("Open the form").on_hover_text("Edit this cell, or start an experiment on it.");
        [(run, Command::Answer), (watch, Command::Show(Page::Live)), (edit, Command::Show(Page::Experiments))]
    });
    let command = buttons.inner.into_iter().find(|(button, _)| button.clicked()).map(|(_, command)| command);
    let Some(view) = explorer.pair.view.as_ref().filter(|view| view.has_every_cell()) else {
        let waiting =
            if explorer.is_stopped { "Its runs are stopped." } else { "Its first run is being made." };
        note(ui, tokens.faint, &format::message(explorer.pair.refusal.as_deref().unwrap_or(waiting)));
        return command;
    };
    let row = |ui: &mut Ui, colour, text: &dyn Fn(usize, &Cell) -> String| {
        ui.columns(2, |columns| {
            for (at, (ui, cell)) in columns.iter_mut().zip(&view.cells).enumerate() {
                let label =
                    Label::new(RichText::new(format::prose(&text(at, cell))).size(12.5).color(colour));
                // Columns would justify it.
                ui.vertical(|ui| ui.add(label.wrap()));
            }
        });
    };
    let names = [if explorer.is_home() { "Today" } else { "Unchanged" }, "This cell"];
    row(ui, tokens.accent, &|at, cell| {
        format!("{}, {}", names[at], format::plural(cell.seeds as u64, "seed"))
    });
    for (metric, label) in view.labels.iter().enumerate() {
        note(ui, tokens.faint, &format::capital(label));
        row(ui, tokens.ink, &|_, cell| cell.values[metric].clone());
    }
    note(ui, tokens.faint, "Congestion");
    row(ui, tokens.ink, &|_, cell| cell.bottleneck.clone().unwrap_or_else(|| "none".to_owned()));
    if view.cells.iter().any(|cell| !cell.shares.is_empty()) {
        note(ui, tokens.faint, "Shares of the venues (rollups, and the L1 if users act there)");
        let mut fleets: Vec<&str> =
            view.cells.iter().flat_map(|cell| &cell.shares).map(|venue| fleet(&venue.0)).collect();
        let mut seen = BTreeSet::new();
        fleets.retain(|name| seen.insert(*name));
        ui.columns(2, |columns| {
            columns.iter_mut().zip(&view.cells).for_each(|(ui, cell)| shares(ui, tokens, cell, &fleets))
        });
        for (lane, name) in fleets.iter().enumerate() {
            row(ui, tokens.lane(lane), &|_, cell| {
                let venues = || cell.shares.iter().filter(|venue| fleet(&venue.0) == *name);
                let (name, share) =
                    (format::line(name, 12), format::percent(venues().map(|venue| venue.1).sum()));
                match venues().count() {
                    0 => String::new(),
                    1 => format!("{name}: {share}"),
                    count => format!("{name} ({count}): {share}"),
                }
            });
        }
        if explorer.is_home() {
            note(ui, tokens.faint, FLEETS);
        }
    }
    for failure in view.cells.iter().filter_map(|cell| cell.failure.as_ref()) {
        note(ui, tokens.error, &format::advice(failure));
    }
    command
}

/// The fleet of a venue such as `op-like/2`.
fn fleet(venue: &str) -> &str {
    venue
        .rsplit_once('/')
        .filter(|(_, number)| number.parse::<u32>().is_ok())
        .map_or(venue, |(fleet, _)| fleet)
}

/// One bar, divided among the venues and coloured by their `fleets`.
fn shares(ui: &mut Ui, tokens: &Tokens, cell: &Cell, fleets: &[&str]) {
    let (bar, response) = ui.allocate_exact_size(vec2(ui.available_width(), size::HEADLINE), Sense::hover());
    let mut left = bar.left();
    for (venue, share) in &cell.shares {
        let width = bar.width() * *share as f32;
        let part = Rect::from_x_y_ranges(left..=left + (width - 1.0).max(0.5), bar.y_range());
        ui.painter().rect_filled(
            part,
            0,
            tokens.lane(fleets.iter().take_while(|name| **name != fleet(venue)).count()),
        );
        left += width;
    }
    let lines = cell
        .shares
        .iter()
        .map(|(name, share)| format!("{}: {}", format::name(name), format::percent(*share)));
    response.on_hover_text(format::message(&lines.collect::<Vec<_>>().join("\n")));
}
