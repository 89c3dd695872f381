//! Beside the figure of a run: its bottleneck, the answer in more words, and the ways to run it again.

use super::{small, text};
use crate::browser::browser;
use crate::format;
use crate::panels::Cx;
use eframe::egui::{Label, RichText, Ui};

/// Draws it, if a run is shown.
pub fn show(ui: &mut Ui, cx: &mut Cx<'_>) {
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
    let report = match browser() {
        Some(_) => "A browser writes no report and no tables. This command does:".to_owned(),
        None => folder.path.join("report.html").display().to_string(),
    };
    for fact in [report, format!("{} (version {})", folder.command, folder.version)] {
        ui.add(Label::new(small(tokens, &format::line(&fact, 400))).selectable(true).wrap());
    }
    let clicked = ui.horizontal_wrapped(|ui| {
        let clicked = ["Open its scenario", "Reproduce"].map(|name| ui.button(name).clicked());
        ui.label(RichText::new(again).color(colour));
        clicked
    });
    match clicked.inner {
        [true, _] => folder.scenario().into_iter().for_each(|scenario| _ = cx.session.start(scenario, true)),
        [_, true] => {
            let context = ui.ctx().clone();
            cx.results.run_again(at, move || context.request_repaint());
        }
        _ => {}
    }
}
