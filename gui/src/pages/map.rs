//! The page of the explorer: its inputs, its map and the selected cell.
//!
//! - `grid`: the cells; `cell`: the selected one beside the unchanged scenario.

mod cell;
mod grid;

use crate::command::{Command, Page};
use crate::explorer::Explorer;
use crate::explorer::plan::{Plan, separator};
use crate::form::rows::{self, Row};
use crate::notice::About;
use crate::theme::{Tokens, size};
use crate::view::{Action, Cx};
use crate::widgets::{heading, line, note, small_button};
use eframe::egui::{
    Button, CentralPanel, ComboBox, Frame, Grid, Panel, RichText, Role, ScrollArea, Slider, Ui, WidgetInfo,
};
use sim_core::live::format;
use sim_model::model::notes::Notes;
use sim_scenario::reader;

const ABOUT: &str =
    "Lightcone simulates blockchain networks, to show whether execution, bandwidth or latency limits them.";
const OWN: &str = "The scenario's own metric";
/// The width of the selected cell's column, and the height of the text below the map, points.
const SIDE: f32 = 330.0;
const BELOW: f32 = 92.0;

/// What the page remembers between frames.
#[derive(Default)]
pub struct Map {
    /// The baseline, its question, and its numeric keys.
    read: (String, String, Vec<Row>),
    /// The name of an axis whose values are being typed, the text, and what is wrong with it.
    draft: Option<(String, String, Option<String>)>,
    /// The metrics that the last map with values had.
    metrics: Vec<(String, String)>,
}

impl Map {
    /// Draws it.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>, explorer: &mut Explorer, frame: Frame) {
        let (tokens, context) = (cx.tokens, ui.ctx().clone());
        let wake = move || context.request_repaint();
        explorer.follow(&cx.files.document);
        self.follow(explorer);
        Panel::right("cell").exact_size(SIDE).resizable(false).frame(frame).show(ui, |ui| {
            ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
                self.sliders(ui, tokens, &mut explorer.plan);
                // What was computed for other inputs must not be drawn, even for one frame.
                explorer.update(wake.clone());
                ui.separator();
                cell::show(ui, tokens, explorer).into_iter().for_each(|command| cx.ask(command));
            });
        });
        CentralPanel::default().frame(frame).show(ui, |ui| {
            note(ui, tokens.faint, ABOUT);
            heading(ui, tokens, &self.read.1);
            self.axes(ui, tokens, explorer);
            explorer.update(wake);
            let below = Panel::bottom("finding").exact_size(BELOW).resizable(false).frame(Frame::NONE);
            below.show_separator_line(false).show(ui, |ui| finding(ui, cx, explorer));
            if let Some([row, column]) = grid::show(ui, tokens, &explorer.plan, &explorer.cells()) {
                (explorer.plan.inputs[0].at, explorer.plan.inputs[1].at) = (Some(row), Some(column));
                ui.ctx().request_repaint();
            }
        });
    }

    fn follow(&mut self, explorer: &Explorer) {
        let base = explorer.base();
        if self.read.0 != base {
            let rows = rows::of(base).unwrap_or_default();
            let is_numeric = |row: &&Row| row.number_kind().is_some() && !row.proposed().is_empty();
            let mut keys: Vec<Row> = rows::all(&rows).into_iter().filter(is_numeric).cloned().collect();
            keys.sort_by_key(|row| (!row.is_written, row.path.split('.').count()));
            let question = Notes::of(&reader::head_comment(base).join("\n")).question;
            let read = (base.to_owned(), format::capital(&format::line(&question, 200)), keys);
            *self = Self { read, ..Self::default() };
        }
        let views = [&explorer.map.view, &explorer.pair.view];
        if let Some(view) = views.into_iter().flatten().find(|view| !view.metrics.is_empty()) {
            self.metrics.clone_from(&view.metrics);
        }
    }

    /// A menu of the inputs and the numeric keys. Returns the position of the input that was chosen, which may be new.
    fn choose(&self, ui: &mut Ui, plan: &mut Plan, name: &str, shown: &str) -> Option<usize> {
        let mut chosen = None;
        let combo = ComboBox::from_id_salt(name).selected_text(shown).width(170.0).height(360.0).truncate();
        let combo = combo.show_ui(ui, |ui| {
            chosen = plan
                .inputs
                .iter()
                .position(|input| ui.selectable_label(input.name == shown, &input.name).clicked());
            ui.separator();
            for row in &self.read.2 {
                let is_new = plan.inputs.iter().all(|input| input.name != row.path);
                if is_new && ui.selectable_label(false, &row.path).on_hover_text(row.help).clicked() {
                    chosen = Some(plan.input_of(row));
                }
            }
        });
        combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, name));
        chosen
    }

    fn axes(&mut self, ui: &mut Ui, tokens: &Tokens, explorer: &mut Explorer) {
        let label = explorer.view().and_then(|view| view.labels.first().cloned());
        let plan = &mut explorer.plan;
        Grid::new("axes").spacing([8.0, 4.0]).show(ui, |ui| {
            ui.label("Colour");
            let named = self.metrics.iter().find(|(name, _)| Some(name) == plan.metric.as_ref());
            let shown =
                format::capital(label.as_ref().or(named.map(|(_, label)| label)).map_or(OWN, String::as_str));
            let combo = ComboBox::from_id_salt("metric").selected_text(shown).width(170.0).height(360.0);
            let combo = combo.show_ui(ui, |ui| {
                ui.selectable_value(&mut plan.metric, None, OWN);
                for (name, label) in &self.metrics {
                    ui.selectable_value(&mut plan.metric, Some(name.clone()), format::capital(label))
                        .on_hover_text(name);
                }
            });
            combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, "Metric of the map"));
            for (axis, name) in [(0, "Rows"), (1, "Columns")].into_iter().take(plan.inputs.len()) {
                ui.end_row();
                ui.label(name);
                let shown = plan.inputs[axis].name.clone();
                if let Some(other) =
                    self.choose(ui, plan, &format!("Input of the {}", name.to_lowercase()), &shown)
                {
                    plan.inputs.swap(axis, other);
                }
                self.values(ui, plan, axis);
            }
        });
        if let Some((_, _, Some(problem))) = &self.draft {
            note(ui, tokens.error, problem);
        }
    }

    /// The values of an axis that is a key. They take effect when the field is left.
    fn values(&mut self, ui: &mut Ui, plan: &mut Plan, axis: usize) {
        let input = &mut plan.inputs[axis];
        let Some((row, values)) = &input.key else { return };
        let draft = self.draft.as_ref().filter(|(name, ..)| *name == input.name);
        let mut typed = draft.map_or(values, |(_, typed, _)| typed).clone();
        let hint = format!("values, separated by \u{201c}{}\u{201d}", separator(row));
        let field = ui.scope(|ui| {
            // A grid would offer only the width that its column had in the last frame.
            ui.set_width(240.0);
            line(ui, &mut typed, &format!("Values of {}", input.name), &hint, 232.0)
        });
        let field = field.inner;
        if field.lost_focus() {
            self.draft = input.set_values(&typed).err().map(|why| (input.name.clone(), typed, Some(why)));
        } else if field.changed() {
            self.draft = Some((input.name.clone(), typed, None));
        }
    }

    fn sliders(&self, ui: &mut Ui, tokens: &Tokens, plan: &mut Plan) {
        let mut removed = None;
        ui.spacing_mut().slider_width = ui.available_width() - 8.0;
        ui.spacing_mut().item_spacing.y = 2.0;
        for (position, input) in plan.inputs.iter_mut().enumerate().skip(2) {
            ui.horizontal(|ui| {
                ui.label(RichText::new(format::capital(&format::line(&input.name, 30))).color(tokens.faint));
                ui.label(RichText::new(format::line(input.label(), 24)).color(tokens.ink));
                if input.key.is_some()
                    && small_button(ui, "\u{d7}", &format!("Remove the slider {}", input.name)).clicked()
                {
                    removed = Some(position);
                }
            });
            let mut at = input.at.unwrap_or(0);
            let slider =
                ui.add(Slider::new(&mut at, 0..=input.levels.len().saturating_sub(1)).show_value(false));
            slider.widget_info(|| WidgetInfo::slider(true, at as f64, &input.name));
            if slider.changed() && at < input.levels.len() {
                input.at = Some(at);
            }
        }
        removed.into_iter().for_each(|position| _ = plan.inputs.remove(position));
        self.choose(ui, plan, "Add a slider", "Add a slider");
    }
}

/// The progress, what can be done with the map, and what it says.
fn finding(ui: &mut Ui, cx: &Cx<'_>, explorer: &mut Explorer) {
    let tokens = cx.tokens;
    ui.add_space(size::GAP / 2.0);
    ui.horizontal(|ui| {
        let figure = explorer.view().and_then(|view| view.figure.as_ref());
        if ui.add_enabled(figure.is_some(), Button::new("Export the map")).clicked() {
            let figure = figure.map(|figure| figure.clone().with_columns(explorer.plan.sliders()));
            figure.into_iter().for_each(|figure| cx.ask(Action::Export(figure.files())));
        }
        let copy =
            ui.button("Copy the command").on_hover_text("It makes the same runs, with tables and a report.");
        match copy.clicked().then(|| explorer.command(cx.files.source())) {
            Some(Ok(command)) => ui.ctx().copy_text(command),
            Some(Err(why)) => cx.ask(Action::Error(About::Other, why)),
            None => {}
        }
        if !explorer.is_over() {
            explorer.is_stopped ^= ui.button(if explorer.is_stopped { "Resume" } else { "Stop" }).clicked();
            note(ui, tokens.faint, &progress(explorer));
        }
    });
    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        if let Some(why) = &explorer.map.refusal {
            note(ui, tokens.error, &format::message(why));
            if ui.button("Show the form").clicked() {
                cx.ask(Command::Show(Page::Experiments));
            }
        }
        let Some(view) = explorer.view() else { return };
        if !view.sentence.is_empty() {
            note(ui, tokens.ink, &format::advice(&view.sentence));
        }
        view.warnings.iter().for_each(|warning| _ = note(ui, tokens.warning, &format::advice(warning)));
    });
}

fn progress(explorer: &Explorer) -> String {
    if explorer.is_stored() {
        return "The confidence intervals are still to come.".to_owned();
    }
    let cells = explorer.cells();
    let Some(view) = explorer.map.view.as_ref().filter(|view| view.made > 0) else {
        let first = [(&explorer.map, "a seed of all cells"), (&explorer.pair, "the selected cell")];
        let estimate = first.into_iter().find_map(|(sweeping, what)| {
            let view = sweeping.view.as_ref().filter(|view| view.made == 0)?;
            Some(format!("With nothing stored, {what} takes {}.", format::cost(view.cpu_s)))
        });
        return estimate.unwrap_or_default();
    };
    match cells.iter().filter(|cell| cell.is_none()).count() {
        0 => "The cells with a * need more seeds.".to_owned(),
        left => format!("{} to go: {}.", format::plural(left as u64, "cell"), format::cost(view.cpu_s)),
    }
}
