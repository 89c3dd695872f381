//! The start page: the shipped questions, the user's recent files and the rollup map.

use super::{heading, line, note, rollup_map, small_button};
use crate::command::Command;
use crate::files::shipped::{FIRST, Shipped};
use crate::format;
use crate::panels::Cx;
use eframe::egui::{Button, CentralPanel, Frame, Panel, RichText, ScrollArea, Ui};
use std::sync::LazyLock;

/// The scenarios that are listed first.
const LEADING: [&str; 3] = [FIRST, "how-fast", crate::experiments::rollup_map::SCENARIO];
/// Recent files that are listed.
const RECENT: usize = 4;

/// Each shipped scenario's position among them, its name and its question.
static QUESTIONS: LazyLock<Vec<(u8, &str, String)>> = LazyLock::new(|| {
    let entry = |(n, own): (u8, Shipped)| (n, own.name, format::capital(&own.question().unwrap_or_default()));
    let mut all: Vec<_> = (0..=u8::MAX).zip(Shipped::all()).map(entry).collect();
    all.sort_by_key(|(_, name, _)| LEADING.iter().position(|own| own == name).unwrap_or(LEADING.len()));
    all
});

/// The page.
#[derive(Default)]
pub struct Start {
    search: String,
}

impl Start {
    /// Draws it.
    pub fn show(&mut self, ui: &mut Ui, cx: &mut Cx<'_>, frame: Frame) {
        let width = (ui.available_width() * 0.46).min(680.0);
        Panel::right("rollup map").exact_size(width).resizable(false).frame(frame).show(ui, |ui| {
            ScrollArea::vertical().auto_shrink(false).show(ui, |ui| rollup_map::show(ui, cx));
        });
        CentralPanel::default().frame(frame).show(ui, |ui| self.questions(ui, cx));
    }

    fn questions(&mut self, ui: &mut Ui, cx: &mut Cx<'_>) {
        let tokens = cx.tokens;
        heading(ui, tokens, "Start from a question");
        note(
            ui,
            tokens.faint,
            "Click a question to change its scenario and run experiments on it, or watch it run.",
        );
        ui.horizontal_wrapped(|ui| {
            line(ui, &mut self.search, "Search the questions", "Search", 200.0);
            for command in [Command::New, Command::Open] {
                if ui.button(command.info().name).clicked() {
                    cx.commands.push(command);
                }
            }
            for (n, path) in (0..).zip(cx.settings.recent.iter().take(RECENT)) {
                let name = format::name(&path.file_name().unwrap_or_default().to_string_lossy());
                if ui.button(name).on_hover_text(path.display().to_string()).clicked() {
                    cx.commands.push(Command::OpenRecent(n));
                }
            }
        });
        ui.separator();
        let wanted = self.search.trim().to_lowercase();
        let fits = |(_, name, question): &&(u8, &str, String)| {
            name.contains(&wanted) || question.to_lowercase().contains(&wanted)
        };
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            if !QUESTIONS.iter().any(|own| fits(&own)) {
                note(ui, tokens.faint, "No question contains this text.");
            }
            ui.spacing_mut().item_spacing.y = 0.0;
            for (n, name, question) in QUESTIONS.iter().filter(fits) {
                let button =
                    Button::new(RichText::new(question).color(tokens.ink)).frame_when_inactive(false).wrap();
                if ui.add(button).clicked() {
                    cx.commands.push(Command::Ask(*n));
                }
                ui.horizontal(|ui| {
                    ui.add_space(ui.spacing().button_padding.x);
                    note(ui, tokens.faint, name);
                    if small_button(ui, "Watch", &format!("Watch {name}")).clicked() {
                        cx.commands.push(Command::OpenShipped(*n));
                    }
                });
                ui.add_space(6.0);
            }
        });
    }
}
