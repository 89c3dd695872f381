//! The page of questions: the shipped questions and presets in groups, and the user's recent files.

use crate::check::check;
use crate::command::Command;
use crate::files::shipped::{self, Shipped};
use crate::view::Cx;
use crate::widgets::{heading, line, note, small_button};
use eframe::egui::{Button, RichText, ScrollArea, Ui};
use sim_core::live::format;
use sim_scenario::presets;
use sim_scenario::shipped::Category;
use std::sync::{LazyLock, OnceLock};

/// Recent files that are listed.
const RECENT: usize = 4;

/// A scenario or a preset.
struct Entry {
    /// Its position in [`shipped::all`], and the heading of its group.
    position: u8,
    group: &'static str,
    shipped: Shipped,
    question: String,
    /// The CPU time of its runs in words, once it has been on the screen.
    cost: OnceLock<String>,
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let entry = |(group, scenario, question): (&'static str, Shipped, Option<String>)| {
        let (position, _) = (0..=u8::MAX).zip(shipped::all()).find(|(_, listed)| *listed == scenario)?;
        let question = format::prose(&format::capital(&question.unwrap_or_default()));
        Some(Entry { position, group, shipped: scenario, question, cost: OnceLock::new() })
    };
    let scenarios = Category::all().flat_map(|topic| {
        topic.scenarios().into_iter().map(move |scenario| (topic.title(), scenario, scenario.question()))
    });
    let presets = presets::all().map(|preset| {
        ("Presets", preset.scenario(), preset.description().split_inclusive(". ").next().map(str::to_owned))
    });
    scenarios.chain(presets).filter_map(entry).collect()
});

/// The page.
#[derive(Default)]
pub struct Start {
    search: String,
}

impl Start {
    /// Draws it.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        heading(ui, tokens, "Start from a question");
        note(
            ui,
            tokens.faint,
            "Run gives its answer, and Watch shows it live. Click the question itself to change it first.",
        );
        ui.horizontal_wrapped(|ui| {
            line(ui, &mut self.search, "Search the questions", "Search", 200.0);
            for command in [Command::New, Command::Open, Command::Home] {
                if ui.button(command.info().name).clicked() {
                    cx.ask(command);
                }
            }
            for (n, path) in (0..).zip(cx.settings.recent.iter().take(RECENT)) {
                let name = format::name(&path.file_name().unwrap_or_default().to_string_lossy());
                if ui.button(name).on_hover_text(path.display().to_string()).clicked() {
                    cx.ask(Command::OpenRecent(n));
                }
            }
        });
        ui.separator();
        let wanted = self.search.trim().to_lowercase();
        let fits = |entry: &&Entry| {
            entry.shipped.name.contains(&wanted) || entry.question.to_lowercase().contains(&wanted)
        };
        let matches: Vec<&Entry> = ENTRIES.iter().filter(fits).collect();
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            if matches.is_empty() {
                note(ui, tokens.faint, "No question or preset contains this text.");
            }
            ui.spacing_mut().item_spacing.y = 0.0;
            for group in matches.chunk_by(|a, b| a.group == b.group) {
                ui.label(RichText::new(group[0].group).color(tokens.accent).strong());
                ui.add_space(2.0);
                group.iter().for_each(|entry| entry.show(ui, cx));
                ui.add_space(8.0);
            }
        });
    }
}

impl Entry {
    fn show(&self, ui: &mut Ui, cx: &Cx<'_>) {
        let (position, Shipped { name, text: scenario, .. }) = (self.position, self.shipped);
        if ui
            .add(
                Button::new(RichText::new(&self.question).color(cx.tokens.ink))
                    .frame_when_inactive(false)
                    .wrap(),
            )
            .clicked()
        {
            cx.ask(Command::Ask(position));
        }
        ui.horizontal(|ui| {
            ui.add_space(ui.spacing().button_padding.x);
            for (text, command) in
                [("Run", Command::AnswerShipped(position)), ("Watch", Command::OpenShipped(position))]
            {
                if small_button(ui, text, &format!("{text} {name}")).clicked() {
                    cx.ask(command);
                }
            }
            let named = note(ui, cx.tokens.faint, name).rect;
            if ui.is_rect_visible(named) {
                let cost = || {
                    check(scenario, name.as_ref()).cpu_s.map(|[_, all]| format!("({})", format::cost(all)))
                };
                note(ui, cx.tokens.faint, self.cost.get_or_init(|| cost().unwrap_or_default()));
            }
        });
        ui.add_space(6.0);
    }
}
