//! An experiment that has been started: its progress, its answer and its command.

use crate::experiments::{Experiment, State};
use crate::notice::About;
use crate::theme::Tokens;
use crate::view::{Action, Cx};
use crate::widgets::{heading, main_button, note};
use eframe::egui::{Label, ProgressBar, RichText, Ui};
use sim_core::live::format;
use sim_core::sweep::find::Trial;

/// What the user wants to do with it.
pub enum Wish {
    /// Remove it from the list. Its files stay.
    Close,
    /// Set up another one like it.
    Again,
}

/// Draws it.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, experiment: &mut Experiment) -> Option<Wish> {
    let tokens = cx.tokens;
    heading(ui, tokens, &experiment.title);
    note(ui, tokens.faint, &format::name(&experiment.source.name()));
    let document = &cx.files.document;
    if experiment.source.text != document.text() {
        note(
            ui,
            tokens.warning,
            "This experiment belongs to the scenario as it was at its start, not to the one in the form.",
        );
    }
    let is_its_own = experiment.setup.is_some() && experiment.source.reference == document.reference();
    let colour = match experiment.state {
        State::Failed(_) => tokens.error,
        State::Asks => tokens.warning,
        _ => tokens.ink,
    };
    ui.add(
        Label::new(RichText::new(format::advice(&format::message(&experiment.in_words()))).color(colour))
            .wrap(),
    );
    match (&experiment.state, experiment.status.share) {
        (State::Running(_), Some(share)) => _ = ui.add(ProgressBar::new(share).desired_height(6.0)),
        // The searches for several limits share one list of values, so only a single one shows it.
        (State::Running(_) | State::Asks, None) => {
            trials(ui, tokens, &experiment.status.trials, experiment.is_running())
        }
        _ => {}
    }
    let mut action = None;
    ui.horizontal_wrapped(|ui| {
        let go_on = if matches!(experiment.state, State::Asks) { "Try it" } else { "Resume" };
        match &experiment.state {
            State::Running(_) if ui.button("Cancel").clicked() => experiment.state = State::Cancelled,
            State::Cancelled | State::Asks if ui.add(main_button(tokens, go_on)).clicked() => {
                let context = ui.ctx().clone();
                experiment.resume(move || context.request_repaint());
            }
            State::Done(folder, _) if ui.add(main_button(tokens, "Show the result")).clicked() => {
                cx.ask(Action::ShowResult(Some(folder.clone())));
            }
            _ => {}
        }
        if is_its_own && ui.button("Set up again").clicked() {
            action = Some(Wish::Again);
        }
        if !experiment.is_running() && ui.button("Close").on_hover_text("Its files are kept.").clicked() {
            action = Some(Wish::Close);
        }
        let command = experiment.task.request.command();
        if ui.button("Copy the command").on_hover_text(&command).clicked() {
            ui.ctx().copy_text(command);
            experiment.task.write_inputs().unwrap_or_else(|why| cx.ask(Action::Error(About::Other, why)));
        }
    });
    action
}

/// The values that a search has tried.
fn trials(ui: &mut Ui, tokens: &Tokens, trials: &[Trial], is_running: bool) {
    let Some((current, earlier)) = trials.split_last() else { return };
    let outcome = |trial: &Trial| match trial.holds {
        Some(holds) => format!("{} ({})", trial.value, if holds { "holds" } else { "fails" }),
        None => trial.value.clone(),
    };
    let before: Vec<String> = earlier.iter().map(outcome).collect();
    let before =
        if before.is_empty() { String::new() } else { format!("Before that: {}.", before.join(", ")) };
    let now = if is_running { format!("It is trying {}. ", current.value) } else { String::new() };
    note(ui, tokens.faint, &(now + &before));
}
