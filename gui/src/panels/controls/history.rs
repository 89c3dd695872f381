//! The interventions of a run, with what they did to a block's time.

use super::{signed, title};
use crate::change::words;
use crate::command::Command;
use crate::format;
use crate::session::effect::effect;
use crate::theme::{Tokens, size};
use eframe::egui::{Align, Button, Label, Layout, RichText, Ui};
use sim_core::scenario::plan::Plan;

/// What was changed, newest first, and the ways back.
pub fn show(
    ui: &mut Ui,
    tokens: &Tokens,
    plan: &Plan,
    commands: &mut Vec<Command>,
    frame: &crate::worker::Frame,
) {
    ui.horizontal(|ui| {
        title(ui, tokens, "Interventions");
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (command, enabled) in [(Command::Redo, frame.edits.1 > 0), (Command::Undo, frame.edits.0 > 0)]
            {
                let button = Button::new(RichText::new(command.info().name).size(size::SMALL));
                if ui.add_enabled(enabled, button).clicked() {
                    commands.push(command);
                }
            }
        });
    });
    if frame.interventions.is_empty() {
        let text = "None yet. Every change you make is listed here with its time, and can be undone.";
        ui.add(Label::new(RichText::new(text).size(size::SMALL).color(tokens.faint)).wrap());
    }
    for (at, made) in frame.interventions.iter().enumerate().rev().take(30) {
        let to_come = made.at_ns > frame.snapshot.now_ns;
        let text = format!("{}  {}", format::clock(made.at_ns), words(&made.change, plan));
        let colour = if to_come { tokens.faint } else { tokens.ink };
        ui.add(Label::new(RichText::new(text).size(size::SMALL).color(colour)).wrap());
        if let Some(found) = effect(&frame.interventions, at, &frame.snapshot.blocks) {
            let mut text = format!(
                "block time {}, before {} ({}), over {}",
                format::duration(found.since_ns),
                format::duration(found.before_ns),
                signed(found.change()),
                format::plural(found.blocks as u64, "block"),
            );
            if !found.is_alike() {
                text += &format!(
                    "; gas per block changed by {}, so compare runs to confirm",
                    signed(found.gas - 1.0)
                );
            }
            let colour = match found.change() {
                c if c < -0.03 && found.is_alike() => tokens.good,
                c if c > 0.03 && found.is_alike() => tokens.error,
                _ => tokens.faint,
            };
            let label = Label::new(RichText::new(text).size(size::SMALL).color(colour)).wrap();
            ui.add(label).on_hover_text(
                "Measured over the blocks before the change and since. Demand changes over time, too; a comparison \
                 (Ctrl+D) runs both on the same blocks.",
            );
        }
    }
}
