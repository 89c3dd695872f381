//! The interventions of a run, with their measured effects.

use super::title;
use crate::command::Command;
use crate::theme::size;
use crate::view::{Action, Cx};
use eframe::egui::{Align, Button, Label, Layout, ProgressBar, RichText, Ui};
use sim_core::Model;
use sim_core::live::change::words;
use sim_core::live::format;
use sim_core::live::measured::State;
use std::time::Duration;

/// The changes, newest first, with undo and redo.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, model: &Model) {
    let (tokens, frame) = (cx.tokens, &cx.scene.frame);
    let small = |ui: &mut Ui, text: String, colour| {
        ui.add(Label::new(RichText::new(text).size(size::SMALL).color(colour)).wrap())
    };
    ui.horizontal(|ui| {
        title(ui, tokens, "Interventions");
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            ui.spacing_mut().item_spacing.x = 3.0;
            ui.spacing_mut().button_padding.x = 4.0;
            let can_undo = frame.edits.0 > 0 || cx.files.is_variation_last(cx.scene);
            for (command, enabled) in [(Command::Redo, frame.edits.1 > 0), (Command::Undo, can_undo)] {
                let button = Button::new(RichText::new(command.info().name).size(size::SMALL)).small();
                if ui.add_enabled(enabled, button).clicked() {
                    cx.ask(command);
                }
            }
        });
    });
    let (interventions, now_ns) = (cx.scene.interventions().to_vec(), cx.scene.snapshot().now_ns);
    if interventions.is_empty() {
        small(
            ui,
            "None yet. Every change you make is listed here with its effect, and can be undone.".to_owned(),
            tokens.faint,
        );
    }
    for made in interventions.iter().rev().take(30) {
        let colour = if made.at_ns > now_ns { tokens.faint } else { tokens.ink };
        small(ui, format!("{}  {}", format::clock(made.at_ns), words(&made.change, model)), colour);
        match cx.scene.effect(made) {
            Some(State::Ended(Ok(effect))) => _ = small(ui, effect.text.clone(), tokens.accent),
            Some(State::Ended(Err(why))) => _ = small(ui, format!("not measured: {why}"), tokens.faint),
            Some(State::Running(share)) => {
                ui.ctx().request_repaint_after(Duration::from_millis(300));
                ui.horizontal(|ui| {
                    if ui.small_button("Stop").clicked() {
                        cx.ask(Action::StopMeasuring);
                    }
                    ui.add(ProgressBar::new(*share).text(RichText::new("measuring").size(size::SMALL)));
                });
            }
            None => {}
        }
    }
}
