//! The list of runs and experiments, the newest first.

use super::{small, text};
use crate::browser::browser;
use crate::command::Command;
use crate::view::Cx;
use eframe::egui::{Button, RichText, Role, ScrollArea, Ui, WidgetInfo};
use sim_core::live::format;

/// Draws it.
pub fn show(ui: &mut Ui, cx: &Cx<'_>) {
    let (tokens, history, shown) = (cx.tokens, &cx.results.history, cx.results.shown.as_deref());
    ui.label(RichText::new("History").color(tokens.ink).strong());
    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        for (at, entry) in history.0.iter().enumerate().rev() {
            let is_shown = shown.is_some() && entry.folder.as_deref() == shown;
            let colour = if is_shown { tokens.accent } else { tokens.ink };
            text(ui, small(tokens, &format::line(&entry.title, 240)).color(colour));
            // A browser keeps no folders.
            let is_stored = entry.folder.is_some() && browser().is_none();
            let again = match (&entry.map, &entry.folder) {
                (Some(_), _) => "Show",
                (_, Some(_)) => "Run again",
                _ => "Resume",
            };
            let actions = [
                ("Show", Command::ShowEntry(at), is_stored),
                (
                    "Compare with the one before",
                    Command::CompareEntry(at),
                    is_stored && history.with_predecessor(at).is_some(),
                ),
                (again, Command::ResumeEntry(at), true),
                ("Forget", Command::ForgetEntry(at), true),
            ];
            ui.horizontal_wrapped(|ui| {
                for (name, command, _) in actions.into_iter().filter(|(.., applies)| *applies) {
                    let button = ui.add(Button::new(small(tokens, name)).small());
                    button.widget_info(|| {
                        WidgetInfo::labeled(Role::Button, true, format!("{name}: {}", entry.title))
                    });
                    if button.clicked() {
                        cx.ask(command);
                    }
                }
            });
            ui.separator();
        }
    });
}
