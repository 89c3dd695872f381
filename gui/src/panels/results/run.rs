//! Beside the figure of a run: its bottleneck, the answer in more words, and the ways to run it again.

use super::text;
use crate::view::{Action, Cx};
use eframe::egui::{RichText, Ui};
use sim_core::live::format;

/// Draws it, if a run is shown.
pub fn show(ui: &mut Ui, cx: &Cx<'_>) {
    let tokens = cx.tokens;
    let Some(at) =
        cx.results.folders.iter().position(|folder| Some(&folder.path) == cx.results.shown.as_ref())
    else {
        return;
    };
    let folder = &cx.results.folders[at];
    let answer = &folder.summary.answer;
    if answer.has_bottleneck {
        text(ui, RichText::new(&answer.bottleneck).color(tokens.ink).strong());
    }
    for sentence in &answer.sentences {
        text(ui, RichText::new(format::advice(&format::line(sentence, 1_000))).size(12.5).color(tokens.ink));
    }
    let (again, colour) = match &folder.again {
        Some(Ok(equal)) if equal.iter().all(|e| *e) => ("reproduced: equal digests", tokens.good),
        Some(Ok(_)) => ("a digest differs", tokens.error),
        Some(Err(reason)) => (reason.as_str(), tokens.warning),
        None => ("", tokens.faint),
    };
    let clicked = ui.horizontal_wrapped(|ui| {
        let clicked = ["Open its scenario", "Reproduce"].map(|name| ui.button(name).clicked());
        let hint = format!("{} (version {})", format::line(&folder.command, 400), folder.version);
        if ui.button("Copy the command").on_hover_text(hint).clicked() {
            ui.ctx().copy_text(folder.command.clone());
        }
        ui.label(RichText::new(again).color(colour));
        clicked
    });
    match clicked.inner {
        [true, _] => {
            folder.scenario().into_iter().for_each(|scenario| cx.ask(Action::Watch(scenario.into())))
        }
        [_, true] => cx.ask(Action::Reproduce(at)),
        _ => {}
    }
}
