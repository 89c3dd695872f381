//! An experiment that has been started: its progress, its answer and its command.

use super::{heading, main_button, note, small_button};
use crate::experiments::setup::{Bound, Kind};
use crate::experiments::{Experiment, State};
use crate::panels::Cx;
use crate::theme::Tokens;
use crate::{export, format};
use eframe::egui::{Label, ProgressBar, RichText, Ui};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The interval between progress updates.
const UPDATE: Duration = Duration::from_secs(1);

/// An action that the user requests.
pub enum Action {
    /// Remove it from the list. Its files stay.
    Close,
    /// Set up another one like it.
    Again,
    /// Show the result in this folder.
    Show(PathBuf),
}

/// Draws it.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>, experiment: &mut Experiment) -> Option<Action> {
    let (tokens, setup) = (cx.tokens, &experiment.setup);
    heading(ui, tokens, &setup.title());
    let until: Vec<String> = setup.until.iter().map(Bound::text).collect();
    let until = if setup.kind == Kind::Find { format!(", {}", until.join(" and ")) } else { String::new() };
    let seeds = setup.seeds.map_or_else(String::new, |seeds| format!(", {seeds} seeds"));
    note(ui, tokens.faint, &format!("{}{seeds}{until}", format::name(&experiment.source.name())));
    let document = &cx.files.document;
    if experiment.source.text != document.text() {
        note(
            ui,
            tokens.warning,
            "This experiment belongs to the scenario as it was at its start, not to the one in the form.",
        );
    }
    let is_its_own = experiment.source.reference == document.reference();
    let (share, counts) = experiment.progress.state();
    match &experiment.state {
        State::Running(_) => {
            ui.label(format!("Running: {counts}"));
            share.into_iter().for_each(|share| _ = ui.add(ProgressBar::new(share).desired_height(6.0)));
            ui.ctx().request_repaint_after(UPDATE);
        }
        State::Cancelled => _ = ui.label(format!("Cancelled: {counts}. Finished runs are kept.")),
        State::Failed(why) => _ = note(ui, tokens.error, &format::message(why)),
        State::NeedsCommand(_) => {
            let text = "An experiment stores its runs in files, which a browser cannot do. Run the command below instead.";
            note(ui, tokens.warning, text);
        }
        State::Done(_, sentence) => {
            _ = ui.add(Label::new(RichText::new(format::advice(sentence)).color(tokens.ink)).wrap())
        }
    }
    let mut action = None;
    ui.horizontal_wrapped(|ui| {
        match &experiment.state {
            State::Running(_) if experiment.progress.is_cancelled() => {
                _ = ui.label("Finishing the runs in progress")
            }
            State::Running(_) if ui.button("Cancel").clicked() => experiment.progress.cancel(),
            State::Cancelled if ui.add(main_button(tokens, "Resume")).clicked() => {
                let context = ui.ctx().clone();
                experiment.resume(move || context.request_repaint());
            }
            State::Done(folder, _) if ui.add(main_button(tokens, "Show the result")).clicked() => {
                action = Some(Action::Show(folder.clone()));
            }
            State::NeedsCommand(inputs)
                if !inputs.is_empty()
                    && ui.add(main_button(tokens, "Download the files that it reads")).clicked() =>
            {
                for (path, text) in inputs {
                    let written = export::write(Path::new(""), &path.to_string_lossy(), text.as_bytes());
                    cx.notices.written(written.map(|path| path.display().to_string()));
                }
            }
            _ => {}
        }
        if is_its_own && ui.button("Set up again").clicked() {
            action = Some(Action::Again);
        }
        if !experiment.is_running() && ui.button("Close").on_hover_text("Its files are kept.").clicked() {
            action = Some(Action::Close);
        }
    });
    if let Some(command) = experiment.command() {
        copyable(ui, tokens, "Equivalent command", &command);
    }
    action
}

fn copyable(ui: &mut Ui, tokens: &Tokens, name: &str, text: &str) {
    ui.horizontal(|ui| {
        note(ui, tokens.faint, name);
        if small_button(ui, "Copy", &format!("Copy: {name}")).clicked() {
            ui.ctx().copy_text(text.to_owned());
        }
    });
    ui.add(Label::new(RichText::new(text).monospace().size(11.0).color(tokens.ink)).selectable(true).wrap());
}
