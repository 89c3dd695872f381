//! The page of results: for a run, a sweep, a search or a comparison, the question, the sentence that answers it, and its figures.
//!
//! - `run`, `sweep`, `limits`: what each kind has beside its figure. `history`: the list beside them. `pair`: two chosen runs.
//! - `own`: a figure that the user chooses. `picture`: a figure on the screen.

mod history;
mod limits;
mod own;
mod pair;
mod picture;
mod run;
mod sweep;

use crate::browser::browser;
use crate::command::Command;
use crate::files::source::Source;
use crate::results::outcome::{Outcome, View};
use crate::results::{Figure, Interim};
use crate::theme::{Tokens, size};
use crate::view::{Action, Cx, Exportable, Panel};
use eframe::egui::{
    self, Button, ComboBox, Grid, Label, ProgressBar, RichText, Role, ScrollArea, Ui, WidgetInfo,
};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::summary::Table;
use sim_model::model::notes::Notes;
use sim_report::plot::table::DataTable;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The minimum width for the figure to be beside the text, and the width of its column, points.
const WIDE: f32 = 1_000.0;
const FIGURE: f32 = 600.0;
/// The width of the history, points.
const HISTORY: f32 = 230.0;

const OWN: &str = "Your own figure...";

/// The page.
#[derive(Default)]
pub struct Results {
    /// The figure that is shown, and its folder.
    figure: Option<(PathBuf, Figure)>,
    /// By folder: the user's own figure, while it takes that one's place.
    own: BTreeMap<PathBuf, own::OwnFigure>,
    picture: picture::Picture,
    pair: pair::Chooser,
    /// The chosen limit of a search or point of a sweep, and their folder.
    chosen: (PathBuf, Option<usize>),
}

impl Panel for Results {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        if !cx.results.history.0.is_empty() {
            egui::Panel::left("history").exact_size(HISTORY).resizable(false).show(ui, |ui| {
                history::show(ui, cx);
            });
        }
        let margin = egui::Margin { left: size::INSET, ..Default::default() };
        egui::CentralPanel::default()
            .frame(egui::Frame::new().inner_margin(margin))
            .show(ui, |ui| self.page(ui, cx));
    }
}

impl Results {
    fn page(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        tabs(ui, cx);
        let Some(path) = cx.results.shown.clone() else {
            self.figure = None;
            let hint = "Run a question, or open the folder of a run, a sweep or a search.";
            return match cx.results.interim() {
                Some(interim) => so_far(ui, cx.tokens, interim),
                None => text(ui, small(cx.tokens, hint)),
            };
        };
        ScrollArea::vertical().id_salt(("results", &path)).auto_shrink(false).show(ui, |ui| {
            answer(ui, cx, &path);
            let mut chosen = self.chosen.1.filter(|_| self.chosen.0 == path);
            beside(ui, |ui| self.figures(ui, cx, &path), |ui| details(ui, cx, &path, &mut chosen));
            self.chosen = (path.clone(), chosen);
            if cx.results.shown_folder().is_some() {
                self.pair.show(ui, cx);
            }
        });
    }
}

fn small(tokens: &Tokens, text: &str) -> RichText {
    RichText::new(text).size(size::SMALL).color(tokens.faint)
}

fn text(ui: &mut Ui, text: RichText) {
    ui.add(Label::new(text).wrap());
}

/// A figure and its text: in two columns if there is room.
fn beside(ui: &mut Ui, figure: impl FnOnce(&mut Ui), text: impl FnOnce(&mut Ui)) {
    if ui.available_width() < WIDE {
        figure(ui);
        return text(ui);
    }
    ui.horizontal_top(|ui| {
        ui.vertical(|ui| {
            ui.set_width(FIGURE);
            figure(ui);
        });
        ui.vertical(text);
    });
}

/// The open folders, a button to open another, and the work in progress.
fn tabs(ui: &mut Ui, cx: &Cx<'_>) {
    ui.horizontal_wrapped(|ui| {
        let tab = |ui: &mut Ui, name: String, folder: Option<PathBuf>| {
            if ui.selectable_label(cx.results.shown == folder, name).clicked() {
                cx.ask(Action::ShowResult(folder));
            }
        };
        cx.results.tabs().into_iter().for_each(|(name, path)| tab(ui, format::name(&name), Some(path)));
        if browser().is_none() && ui.button("Open a folder...").clicked() {
            cx.ask(Command::Results);
        }
        let Some((what, share)) = cx.results.busy() else { return };
        // First, so that it stays in place.
        let is_cancelled = ui.button("Cancel").clicked();
        tab(ui, what, None);
        match share {
            Some(share) => _ = ui.add(ProgressBar::new(share).desired_width(160.0).desired_height(8.0)),
            None => _ = ui.spinner(),
        }
        ui.ctx().request_repaint_after(Duration::from_millis(200));
        if is_cancelled {
            cx.ask(Action::CancelResults);
        }
    });
    ui.separator();
}

fn question(ui: &mut Ui, tokens: &Tokens, question: &str) {
    if !question.is_empty() {
        let question = format::prose(&format::capital(&format::line(question, 300)));
        text(ui, RichText::new(question).size(size::BODY).color(tokens.faint));
    }
}

/// The cost of a scenario that is being run, and the rows that are finished.
fn so_far(ui: &mut Ui, tokens: &Tokens, interim: &Interim) {
    question(ui, tokens, &Notes::of(&interim.question).question);
    let cost =
        interim.cpu_s.map(|cpu_s| format!(" All runs take {}.", format::cost(cpu_s))).unwrap_or_default();
    let state = match interim.seeds {
        [0, _] => "No run has finished yet.".to_owned(),
        [done, all] => {
            format!("These are the results so far, with {done} of {}.", format::plural(all as u64, "seed"))
        }
    };
    text(ui, RichText::new(state + &cost).color(tokens.ink));
    arms(ui, tokens, &interim.table);
}

/// The question, its sentence, the table of a run or a comparison, and the warnings.
fn answer(ui: &mut Ui, cx: &Cx<'_>, path: &Path) {
    let tokens = cx.tokens;
    let lead = |ui: &mut Ui, asked: &str, sentence: &str, model_error: &str| {
        question(ui, tokens, asked);
        text(
            ui,
            RichText::new(format::advice(&format::line(sentence, 1_000)))
                .size(18.0)
                .color(tokens.ink)
                .strong(),
        );
        if !model_error.is_empty() {
            text(ui, small(tokens, &format::line(model_error, 1_000)));
        }
    };
    let document = &cx.files.document;
    let is_older =
        |source: &Source| source.reference == document.reference() && source.text != document.text();
    if cx.results.history.of(path).is_some_and(|entry| is_older(&entry.source)) {
        text(ui, small(tokens, "The scenario has been changed since this result.").color(tokens.warning));
    }
    if let Some(folder) = cx.results.shown_folder() {
        let answer = &folder.summary.answer;
        lead(ui, &Notes::of(&folder.question).question, &answer.sentence, &answer.model_error);
        arms(ui, tokens, &folder.summary.table);
        text(ui, small(tokens, &format::advice(&folder.summary.table.caption)));
        warnings(ui, tokens, &folder.warnings);
    }
    if let Some(outcome) = cx.results.outcomes.iter().find(|outcome| outcome.path == path) {
        lead(ui, &outcome.question, &outcome.sentence, &outcome.model_error);
        if let View::Comparison(cells) = &outcome.view {
            comparison(ui, tokens, cells);
        }
        warnings(ui, tokens, &outcome.warnings);
    }
    ui.add_space(4.0);
}

/// The first warning, which is the most serious, and the others on request.
fn warnings(ui: &mut Ui, tokens: &Tokens, warnings: &[String]) {
    let show = |ui: &mut Ui, warning: &String| {
        text(ui, small(tokens, &format::advice(warning)).color(tokens.warning))
    };
    let Some((first, others)) = warnings.split_first() else { return };
    show(ui, first);
    if !others.is_empty() {
        let title = format::plural(others.len() as u64, "more warning");
        ui.collapsing(title, |ui| others.iter().for_each(|warning| show(ui, warning)));
    }
}

/// The table of an answer, with the cells that `run --details` prints. The tooltips of its headings are the metrics' identifiers.
pub fn arms(ui: &mut Ui, tokens: &Tokens, table: &Table) {
    let Some((names, rows)) = table.cells.split_first() else { return };
    grid(ui, tokens, "arms", [&table.headings, names], rows);
}

fn grid(ui: &mut Ui, tokens: &Tokens, id: &str, [headings, tips]: [&[String]; 2], rows: &[Vec<String>]) {
    ScrollArea::horizontal().id_salt(id).auto_shrink([false, true]).show(ui, |ui| {
        Grid::new(id).striped(true).spacing([18.0, 2.0]).min_row_height(18.0).show(ui, |ui| {
            for (heading, tip) in headings.iter().zip(tips) {
                // Wrapped by hand, because a grid gives every column the same maximum width.
                let middle = heading
                    .match_indices(' ')
                    .map(|(at, _)| at)
                    .min_by_key(|at| at.abs_diff(heading.len() / 2));
                let mut lines = format::name(heading);
                if let Some(at) =
                    middle.filter(|at| heading.len() > 24 && lines.as_bytes().get(*at) == Some(&b' '))
                {
                    lines.replace_range(at..=at, "\n");
                }
                ui.label(small(tokens, &lines)).on_hover_text(tip);
            }
            for row in rows {
                ui.end_row();
                row.iter()
                    .for_each(|cell| _ = ui.label(RichText::new(format::line(cell, 80)).color(tokens.ink)));
            }
            ui.end_row();
        });
    });
}

impl Results {
    fn figures(&mut self, ui: &mut Ui, cx: &Cx<'_>, path: &Path) {
        let of_experiment =
            cx.results.outcomes.iter().find(|outcome| outcome.path == path).map(|outcome| &outcome.figures);
        let Some(figures) = cx.results.shown_folder().map(|folder| &folder.figures).or(of_experiment) else {
            return;
        };
        self.figure.take_if(|(folder, figure)| folder != path || !figures.contains(figure));
        if self.figure.is_none() {
            self.figure = figures.first().map(|figure| (path.to_owned(), figure.clone()));
        }
        let Some((_, listed)) = &mut self.figure else { return };
        let is_search = |outcome: &Outcome| outcome.path == path && matches!(outcome.view, View::Limits(_));
        let offers_own = browser().is_none() && !cx.results.outcomes.iter().any(is_search);
        let exported = ui.horizontal(|ui| {
            let width = (ui.available_width() - 170.0).min(420.0);
            let title = if self.own.contains_key(path) { OWN } else { &listed.title };
            let combo = ComboBox::from_id_salt("figure").selected_text(title).width(width).truncate();
            let combo = ui.allocate_ui([width, 22.0].into(), |ui| {
                combo.show_ui(ui, |ui| {
                    if offers_own && ui.selectable_label(self.own.contains_key(path), OWN).clicked() {
                        self.own.entry(path.to_owned()).or_default();
                    }
                    for figure in figures {
                        let is_shown = !self.own.contains_key(path) && figure.name == listed.name;
                        if ui.selectable_label(is_shown, &figure.title).clicked() {
                            listed.clone_from(figure);
                            self.own.remove(path);
                        }
                    }
                })
            });
            combo.inner.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, "Choose a figure"));
            let button = Button::new(RichText::new("Export the figure").color(cx.tokens.on_accent));
            ui.add(button.fill(cx.tokens.accent)).on_hover_text("As SVG, with its data as CSV").clicked()
        });
        let shown = match self.own.get_mut(path) {
            Some(own) => {
                own.show(ui, cx.tokens, path);
                let Some(Ok(figure)) = &own.figure else { return };
                figure
            }
            None => &*listed,
        };
        if exported.inner {
            cx.ask(Action::Export(shown.files()));
        }
        self.picture.show(ui, shown);
        text(ui, small(cx.tokens, &format::advice(&format::line(&shown.see, 1_000))));
    }
}

/// What a result has beside its figures, and what can be done with its folder.
fn details(ui: &mut Ui, cx: &Cx<'_>, path: &Path, chosen: &mut Option<usize>) {
    run::show(ui, cx);
    match cx.results.outcomes.iter().find(|outcome| outcome.path == path).map(|outcome| &outcome.view) {
        Some(View::Limits(kept)) => limits::show(ui, cx, path, kept, chosen),
        Some(View::Sweep(opened)) => sweep::show(ui, cx, opened, chosen),
        _ => {}
    }
    ui.horizontal_wrapped(|ui| {
        let report = path.join("report.html").display().to_string();
        if browser().is_none() && ui.button("Copy the report's path").on_hover_text(&report).clicked() {
            ui.ctx().copy_text(report);
        }
        // A browser could not open it again.
        if browser().is_none() && ui.button("Close folder").clicked() {
            cx.ask(Action::CloseResult(path.to_owned()));
        }
    });
}

/// The first rows of a comparison, and the others on request.
fn comparison(ui: &mut Ui, tokens: &Tokens, cells: &[Vec<String>]) {
    const FIRST: usize = 6;
    let Some((headings, rows)) = cells.split_first() else { return };
    let (first, others) = rows.split_at(rows.len().min(FIRST));
    grid(ui, tokens, "first", [headings, headings], first);
    if !others.is_empty() {
        let title = format::plural(others.len() as u64, "other metric");
        ui.collapsing(title, |ui| grid(ui, tokens, "others", [headings, headings], others));
    }
    text(
        ui,
        small(
            tokens,
            "Intervals are 95\u{a0}% confidence intervals. Metrics that are equal in every pair are left out.",
        ),
    );
}

impl Exportable for Results {
    fn stem(&self) -> &str {
        self.figure.as_ref().map_or("results", |(_, figure)| &figure.name)
    }

    fn numbers(&self, _: &Scene) -> Option<DataTable> {
        self.figure.as_ref()?.1.table.clone()
    }

    fn drawing(&self, _: &Scene) -> Option<String> {
        self.figure.as_ref().map(|(_, figure)| figure.svg.clone())
    }
}
