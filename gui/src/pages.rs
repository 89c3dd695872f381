//! The pages beside the live run: the map, the questions, the scenario's form with its experiments, and the results.
//!
//! - `map`: the explorer; `start`: the shipped questions.
//! - `form`, `arms`: the scenario's fields; `setup`: an experiment before it starts; `experiment`: its progress.

mod arms;
mod experiment;
mod form;
mod map;
mod setup;
mod start;

use crate::command::Page;
use crate::experiments::{Experiment, State};
use crate::explorer::Explorer;
use crate::files::Files;
use crate::files::source::Source;
use crate::form::Form;
use crate::form::rows::{self, Row};
use crate::layout::Layout;
use crate::notice::Notices;
use crate::results::Results;
use crate::task::Task;
use crate::task::setup::Setup;
use crate::theme::size;
use crate::view::Cx;
use crate::widgets::card;
use eframe::egui::{CentralPanel, Context, Frame, Label, Panel, RichText, ScrollArea, Ui};

/// The state of the pages.
#[derive(Default)]
pub struct Pages {
    /// The one that is shown.
    pub shown: Page,
    /// The scenario's form.
    pub form: Form,
    /// The experiments that have been started, oldest first.
    pub experiments: Vec<Experiment>,
    /// The map.
    pub explorer: Explorer,
    map: map::Map,
    start: start::Start,
    fields: form::Fields,
    /// What was done in the form in this frame.
    edits: Option<form::Edits>,
    /// The experiment that is being set up, and the number of its document.
    setup: Option<(Setup, u64)>,
    /// Whether it is to be started after this frame.
    is_starting: bool,
    /// Whether the text is shown beside the form, in place of the experiments.
    shows_text: bool,
}

impl Pages {
    /// Hands finished experiments to the results page. The map makes runs only while it is shown.
    pub fn update(&mut self, results: &mut Results, notices: &mut Notices) {
        if self.shown != Page::Map {
            self.explorer.leave();
        }
        for experiment in &mut self.experiments {
            if !std::mem::replace(&mut experiment.is_listed, true) {
                results.history.begin(&experiment.source, Some((&experiment.title, &experiment.task)));
            }
            let (was_running, outcome) = (experiment.is_running(), experiment.update());
            let Some(outcome) = outcome else {
                if was_running && !experiment.is_running() {
                    notices.warning(format!("{}: stopped", experiment.title));
                }
                continue;
            };
            notices.info(format!("{}: finished", experiment.title));
            results.history.finish(&experiment.source, Some(&experiment.task), &outcome.path);
            let looked_at = results.shown.clone();
            results.add(outcome);
            if self.shown == Page::Results {
                results.shown = looked_at;
            }
        }
    }

    /// Draws the page that is shown, unless it is the live run. The text editor is that of `layout`.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>, layout: &mut Layout) {
        let frame = Frame::new().fill(cx.tokens.panel).inner_margin(size::INSET);
        if self.shown == Page::Map {
            return self.map.show(ui, cx, &mut self.explorer, frame);
        }
        if self.shown == Page::Start {
            CentralPanel::default().frame(frame).show(ui, |ui| self.start.show(ui, cx));
            return;
        }
        if self.shown == Page::Results {
            CentralPanel::default().frame(frame).show(ui, |ui| layout.show_alone("results", ui, cx));
            return;
        }
        self.setup.take_if(|(_, number)| *number != cx.files.document.number());
        let width = (ui.available_width() * 0.46).min(680.0);
        Panel::left("form").exact_size(width).resizable(false).frame(frame).show(ui, |ui| {
            self.edits = self.fields.show(ui, cx, &mut self.form);
        });
        CentralPanel::default().frame(frame).show(ui, |ui| {
            ui.horizontal(|ui| {
                ui.selectable_value(&mut self.shows_text, false, "Experiments on it");
                ui.selectable_value(&mut self.shows_text, true, "Scenario text");
            });
            ui.separator();
            if self.shows_text {
                layout.show_alone("editor", ui, cx);
            } else {
                self.results(ui, cx);
            }
        });
    }

    /// Writes the edits of the form or the selected cell into the scenario, after the page is drawn.
    pub fn write(
        &mut self,
        files: &mut Files,
        results: &mut Results,
        context: &Context,
    ) -> Result<(), String> {
        let (version, document) = (files.document.version(), &mut files.document);
        let wanted = self.edits.take().map(|edits| edits.apply(&mut self.form, document)).transpose();
        let wanted = wanted.map_err(|why| format!("The scenario was not changed: {why}"))?.flatten();
        if wanted.is_some() || document.version() != version {
            context.request_repaint();
        }
        match wanted {
            // What was still being typed is part of the experiment, or keeps it from starting.
            None if std::mem::take(&mut self.is_starting) && self.form.refused().next().is_none() => {
                let rows = self.form.rows(document).unwrap_or_default();
                self.start(files.source(), &rows, context)
                    .map_err(|why| format!("Nothing was started: {why}"))?;
            }
            Some((Some(kind), row, rows)) => {
                let setup = Setup::new(kind, &row, document.text(), &rows);
                (self.setup, self.shows_text) = (Some((setup, document.number())), false);
            }
            Some((None, row, _)) => {
                self.explorer.follow(document);
                self.explorer.plan.add_axis(&row);
                self.shown = Page::Map;
            }
            // Editing the text takes longer than a frame, so it waits for the end of a drag.
            None if self.shown == Page::Map && context.dragged_id().is_none() => {
                self.explorer.follow(document);
                let before = document.text().to_owned();
                self.explorer
                    .write(document)
                    .map_err(|why| format!("The scenario is not the selected cell: {why}"))?;
                if before != document.text() {
                    // The form forgets its steps when it first reads a document.
                    _ = self.form.rows(document);
                    self.form.note_step(before, document);
                }
                if self.explorer.is_own() {
                    let source = Source { text: self.explorer.base().to_owned(), ..files.source() };
                    results.history.note_map(
                        source,
                        self.explorer.plan.chosen(),
                        &self.explorer.plan.title(),
                    );
                }
            }
            None => {}
        }
        Ok(())
    }

    fn start(&mut self, source: Source, rows: &[Row], context: &Context) -> Result<(), String> {
        let Some((setup, _)) = &mut self.setup else { return Ok(()) };
        rows::all(rows)
            .into_iter()
            .find(|row| row.id() == setup.row.id())
            .into_iter()
            .for_each(|row| setup.row = row.clone());
        let (task, context) = (Task::prepare(setup, &source)?, context.clone());
        context.request_repaint();
        let mut experiment =
            Experiment::start(setup.title(), source, task, move || context.request_repaint());
        experiment.setup = self.setup.take().map(|(setup, _)| setup);
        self.add(experiment);
        Ok(())
    }

    /// Lists an experiment in place of an equal one, and of those that have failed, of which it is usually the correction.
    pub fn add(&mut self, experiment: Experiment) {
        self.experiments
            .retain(|listed| listed.task != experiment.task && !matches!(listed.state, State::Failed(_)));
        self.experiments.push(experiment);
    }

    fn results(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        // A new set-up or experiment appears at the top, so the list starts there again.
        let top =
            (self.setup.as_ref().map(|(setup, _)| setup.kind.title(&setup.row)), self.experiments.len());
        ScrollArea::vertical().id_salt(top).auto_shrink(false).show(ui, |ui| {
            self.set_up(ui, cx);
            if self.setup.is_none() && self.experiments.is_empty() {
                let text = "Change the scenario on the left. Run gives its answer. Point at a field to compare \
                            two of its values, to map it, or to find its limit.";
                ui.add(Label::new(RichText::new(text).color(cx.tokens.faint)).wrap());
            }
            let mut closed = None;
            for (index, shown) in self.experiments.iter_mut().enumerate().rev() {
                let tokens = cx.tokens;
                match ui.push_id(index, |ui| card(ui, tokens, |ui| experiment::show(ui, cx, shown))).inner {
                    Some(experiment::Wish::Close) => closed = Some(index),
                    Some(experiment::Wish::Again) => {
                        self.setup = shown.setup.clone().map(|setup| (setup, cx.files.document.number()));
                    }
                    None => {}
                }
            }
            closed.into_iter().for_each(|index| _ = self.experiments.remove(index));
        });
    }

    fn set_up(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let Some((setup, _)) = &mut self.setup else { return };
        let rows = self.form.rows(&cx.files.document).unwrap_or_default();
        // The field's own value may have been changed since.
        let now = rows::all(&rows).into_iter().find(|row| row.id() == setup.row.id());
        let obstacle = match (now, self.form.refused().next()) {
            (None, _) => Some(format!("The scenario no longer has {}.", setup.row.id())),
            (_, Some((row, _))) => Some(format!("Correct {} in the form first.", row.id())),
            (Some(row), None) => {
                setup.row = row.clone();
                None
            }
        };
        let run_cpu_s = cx.files.checked().and_then(|checked| Some(checked.cpu_s?[0]));
        match card(ui, cx.tokens, |ui| setup::show(ui, cx.tokens, setup, &rows, obstacle, run_cpu_s)) {
            Some(setup::Wish::Start) => self.is_starting = true,
            Some(setup::Wish::Close) => self.setup = None,
            None => {}
        }
    }
}
