//! The scenario's fields, each with its help, its errors and the experiments on it.

use super::arms;
use crate::command::Command;
use crate::form::document::Document;
use crate::form::rows::{self, Row};
use crate::form::schema::Shape;
use crate::form::value;
use crate::form::{Edit, Form, QUESTION};
use crate::task::setup::{Kind, Recommended};
use crate::theme::Tokens;
use crate::view::Cx;
use crate::widgets::{line, main_button, note, small_button};
use eframe::egui::{
    Align, Button, CollapsingHeader, Color32, ComboBox, FontId, Frame, Key, Label, Layout, Panel, RichText,
    Role, ScrollArea, TextEdit, Ui, WidgetInfo, vec2,
};
use sim_core::live::format;
use sim_model::keys::tree::Node;
use sim_model::model::notes::Notes;
use sim_scenario::tree::Sources;
use sim_scenario::{overrides, presets, reader};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Room for the buttons after a field, points.
const BUTTONS: f32 = 196.0;
/// Width of a field, points.
const FIELD: f32 = 150.0;
/// Height of the help below the fields, points.
const HELP: f32 = 84.0;
/// Results of a search that are shown.
const FOUND_MAX: usize = 40;

/// What an economy assumes about its users.
const ASSUMPTIONS: [&str; 3] = ["economy.substitution", "economy.value.median", "economy.demand.rate"];

/// What the form remembers between frames.
#[derive(Default)]
pub struct Fields {
    search: String,
    /// The groups that also show their keys without a value.
    unfolded: BTreeSet<String>,
    /// The row that was last under the pointer or typed into, and its help.
    explained: Option<(String, String)>,
    /// The number of the document, and the paths of its key settings.
    leading: Option<(u64, Vec<String>)>,
}

/// The drawing of one frame.
struct Drawing<'a> {
    fields: &'a mut Fields,
    form: &'a mut Form,
    tokens: &'a Tokens,
    rows: &'a [Row],
    /// The values of the resolved scenario, if it has no error.
    in_effect: Option<&'a Node>,
    /// Errors and warnings with the ids of their rows.
    problems: Vec<(String, Color32, String)>,
    edits: Edits,
}

/// What was done in the form in one frame.
#[derive(Default)]
pub struct Edits {
    focused: Option<String>,
    edit: Option<(Row, Edit)>,
    /// An experiment on a row, or without a kind, its map.
    wanted: Option<(Option<Kind>, Row)>,
    removed_arm: Option<usize>,
}

/// The same with the row as it is after the edits, and all rows.
type Wanted = (Option<Kind>, Row, Arc<[Row]>);

impl Edits {
    /// Writes them into the text. Returns an experiment or a map that was asked for.
    pub fn apply(self, form: &mut Form, document: &mut Document) -> Result<Option<Wanted>, String> {
        let Self { focused, edit, wanted, removed_arm } = self;
        form.commit(document, focused.as_deref().filter(|_| wanted.is_none()));
        let edited = edit.map(|(row, edit)| form.edit(document, &row, edit));
        edited.or_else(|| removed_arm.map(|at| form.remove_arm(document, at))).transpose()?;
        Ok(wanted.and_then(|(kind, row)| {
            let rows = form.rows(document).ok()?;
            let row = rows::all(&rows).into_iter().find(|candidate| candidate.id() == row.id())?.clone();
            Some((kind, row, rows))
        }))
    }
}

impl Fields {
    /// Draws the form, unless the text cannot be read.
    pub fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>, form: &mut Form) -> Option<Edits> {
        let (tokens, document) = (cx.tokens, &cx.files.document);
        form.follow(cx.files.checked().and_then(|checked| checked.in_effect.as_ref()));
        let rows = match form.rows(document) {
            Ok(rows) => rows,
            Err(why) => {
                let text =
                    format!("The form cannot read the scenario ({why}). Correct it under Scenario text.");
                note(ui, tokens.error, &text);
                return None;
            }
        };
        if self.leading.take_if(|(number, _)| *number != document.number()).is_some() {
            self.search.clear();
        }
        let mut leading = self
            .leading
            .get_or_insert_with(|| (document.number(), key_settings(document.text(), &rows)))
            .1
            .clone();
        if rows::find(&rows, "economy").is_some_and(|row| row.value.is_some()) {
            leading.retain(|path| !ASSUMPTIONS.contains(&path.as_str()));
            leading.splice(0..0, ASSUMPTIONS.map(str::to_owned));
        }
        let notes = Notes::of(&reader::head_comment(document.text()).join("\n"));
        let is_asking = question(ui, form, &notes.question);
        ui.horizontal(|ui| {
            if ui.add(main_button(tokens, "Run")).on_hover_text("Run the baseline and all arms").clicked() {
                cx.ask(Command::Answer);
            }
            line(ui, &mut self.search, "Search the settings", "Search the settings", 200.0);
            let (undo, redo) = form.can_step(document);
            for (command, enabled) in
                [(Command::Undo, undo), (Command::Redo, redo), (Command::Save, document.is_dirty())]
            {
                if ui.add_enabled(enabled, Button::new(command.info().name)).clicked() {
                    cx.ask(command);
                }
            }
        });
        let cpu_s = cx.files.checked().and_then(|checked| checked.cpu_s);
        note(
            ui,
            tokens.faint,
            &cpu_s.map(|[_, all]| format!("Its runs take {}.", format::cost(all))).unwrap_or_default(),
        );
        let economy = rows::find(&rows, "economy")
            .filter(|row| row.value.is_none() && rows::find(&rows, "rollups.0").is_some());
        let economy = economy.filter(|_| ui.button("Let the rollups compete for users").clicked());
        // It has a default for everything but its demand.
        let edit = economy.map(|row| (row.clone(), Edit::Set(r#"(demand: (rate: "100 tx/s"))"#.to_owned())));
        let mut problems: Vec<_> =
            form.refused().map(|(row, why)| (row.id(), tokens.error, why.to_owned())).collect();
        for problem in cx.files.checked().iter().flat_map(|checked| &checked.problems) {
            let row = rows::nearest(&rows, &problem.path);
            let colour = if problem.fatal { tokens.error } else { tokens.warning };
            // Its section may be folded.
            if problem.fatal || row.is_none() {
                note(ui, colour, &problem.text);
            }
            let text = problem.text.strip_prefix(&format!("{}: ", problem.path)).unwrap_or(&problem.text);
            problems.extend(row.map(|row| (row.id(), colour, text.to_owned())));
        }
        ui.separator();
        self.help(ui, tokens);
        let explained = self.explained.clone();
        let mut drawing = Drawing {
            fields: self,
            form,
            tokens,
            rows: &rows,
            in_effect: cx.files.checked().and_then(|checked| checked.in_effect.as_ref()),
            problems,
            edits: Edits { edit, ..Edits::default() },
        };
        ScrollArea::vertical().id_salt(document.number()).auto_shrink(false).show(ui, |ui| {
            if drawing.fields.search.is_empty() && !notes.paragraphs.is_empty() {
                CollapsingHeader::new("About this scenario").default_open(true).show_unindented(ui, |ui| {
                    notes
                        .paragraphs
                        .iter()
                        .for_each(|text| _ = note(ui, tokens.faint, &format::line(text, 1_000)));
                    ui.separator();
                });
            }
            drawing.all(ui, &leading);
        });
        let mut edits = drawing.edits;
        if self.explained != explained {
            ui.ctx().request_repaint();
        }
        edits.focused = edits.focused.or_else(|| is_asking.then(|| QUESTION.to_owned()));
        Some(edits)
    }

    fn help(&self, ui: &mut Ui, tokens: &Tokens) {
        let frame = Frame::new().inner_margin(vec2(0.0, 6.0));
        Panel::bottom("help").exact_size(HELP).resizable(false).frame(frame).show(ui, |ui| {
            ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
                let Some((id, help)) = &self.explained else {
                    note(ui, tokens.faint, "Point at a field to see its bounds and its default. Grey values are presets or defaults.");
                    return;
                };
                ui.label(RichText::new(id).monospace().color(tokens.accent));
                note(ui, tokens.ink, help);
            });
        });
    }
}

/// The question as a heading that can be edited. Returns whether it is being typed into.
fn question(ui: &mut Ui, form: &mut Form, written: &str) -> bool {
    let mut typed =
        form.question.clone().unwrap_or_else(|| format::capital(&format::line(written, usize::MAX)));
    let edit =
        TextEdit::multiline(&mut typed).id_salt(QUESTION).font(FontId::proportional(16.0)).desired_rows(1);
    let edit = edit.hint_text("What is your question?").return_key(None).frame(Frame::NONE);
    let response = ui.add(edit.desired_width(f32::INFINITY)).on_hover_text("Click to change the question");
    response.widget_info(|| WidgetInfo {
        label: Some(QUESTION.to_owned()),
        ..WidgetInfo::text_edit(true, &typed, &typed, "")
    });
    if response.changed() {
        form.question = Some(typed);
    }
    if ui.input(|input| input.key_pressed(Key::Escape)) {
        form.question = None;
    } else if ui.input(|input| input.key_pressed(Key::Enter)) {
        response.surrender_focus();
    }
    response.has_focus()
}

/// The number of nodes, what the scenario's search and arms vary, and its main inputs.
fn key_settings(text: &str, rows: &[Row]) -> Vec<String> {
    let file = reader::read(text, 0).ok();
    let arms = overrides::arms(file.as_ref().and_then(|file| file.get("compare")), &Sources::default());
    let of_arms = arms.into_iter().flatten().flat_map(|arm| arm.changes).map(|change| change.path);
    let mut paths = vec!["nodes.count".to_owned()];
    let asked: Vec<String> =
        Recommended::of(text).map(|recommended| recommended.path).into_iter().chain(of_arms).collect();
    let has_speed = asked.iter().any(|path| path.ends_with("execution.speed"));
    let mut main = rows::main_inputs(rows).map(|row| row.path.clone());
    let bandwidth = main.next().filter(|path| !asked.contains(path));
    for path in bandwidth.into_iter().chain(asked).chain(main.filter(|_| !has_speed)) {
        if !paths.contains(&path) {
            paths.push(path);
        }
    }
    paths
}

impl Drawing<'_> {
    fn all(&mut self, ui: &mut Ui, leading: &[String]) {
        let (rows, wanted) = (self.rows, self.fields.search.trim().to_lowercase());
        if !wanted.is_empty() {
            let has = |text: &str| {
                let text = text.to_lowercase();
                wanted.split_whitespace().all(|word| text.contains(word))
            };
            let mut matches = rows::all(rows);
            let is_assumed = |row: &Row| ASSUMPTIONS.contains(&row.path.as_str()) && has("assumptions");
            matches.retain(|row| row.has_field() && (has(&row.path) || has(row.help) || is_assumed(row)));
            matches.sort_by_key(|row| !has(&row.path) && !is_assumed(row));
            matches.iter().take(FOUND_MAX).for_each(|row| self.field(ui, row, &rows::named(rows, &row.id())));
            match matches.len() {
                0 => _ = note(ui, self.tokens.faint, "No setting of this scenario contains this text."),
                1..=FOUND_MAX => {}
                count => _ = note(ui, self.tokens.faint, &format!("and {} more", count - FOUND_MAX)),
            }
            return;
        }
        ui.label(RichText::new("Key settings").color(self.tokens.ink).strong());
        ui.push_id("key settings", |ui| {
            for row in leading.iter().filter_map(|path| rows::find(rows, path)) {
                match row.has_field() {
                    true => self.field(ui, row, &rows::named(rows, &row.path)),
                    false => self.folded(ui, row, |this, ui| this.group(ui, row)),
                }
            }
        });
        ui.separator();
        let actions = arms::show(ui, self.tokens, self.form, leading.last().map_or("", String::as_str));
        (self.edits.focused, self.edits.removed_arm) =
            (self.edits.focused.take().or(actions.focused), actions.removed);
        ui.separator();
        ui.label(RichText::new("All settings").color(self.tokens.ink).strong());
        for row in rows {
            match row.shape {
                Shape::Choice(_) => self.folded(ui, row, |this, ui| this.row(ui, row)),
                _ => self.row(ui, row),
            }
        }
    }

    fn row(&mut self, ui: &mut Ui, row: &Row) {
        if !row.has_field() {
            return self.folded(ui, row, |this, ui| this.group(ui, row));
        }
        self.field(ui, row, row.name());
        if !row.children.is_empty() {
            ui.indent(row.id(), |ui| self.children(ui, row));
        }
    }

    /// A heading that unfolds. It has the colour of a problem inside it.
    fn folded(&mut self, ui: &mut Ui, row: &Row, inside: impl FnOnce(&mut Self, &mut Ui)) {
        let problem = self.problems.iter().find(|(id, ..)| row.holds(id.split(' ').next().unwrap_or(id)));
        let colour = problem.map_or(self.tokens.ink, |(_, colour, _)| *colour);
        let name = row
            .given_name()
            .map_or_else(|| row.name().to_owned(), |given| format!("{} ({given})", row.name()));
        let header = CollapsingHeader::new(RichText::new(name).color(colour)).id_salt(row.id());
        let header = header.show(ui, |ui| inside(self, ui)).header_response;
        header.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("Settings of {}", row.id())));
        if header.hovered() {
            self.explain(row);
        }
    }

    fn group(&mut self, ui: &mut Ui, row: &Row) {
        ui.horizontal_wrapped(|ui| {
            if row.is_list_of_rows() && small_button(ui, "Add", &format!("Add to {}", row.path)).clicked() {
                self.edits.edit = Some((row.clone(), Edit::Append));
            }
            if row.is_written && small_button(ui, "Remove", &format!("Remove {}", row.id())).clicked() {
                self.edits.edit = Some((row.clone(), Edit::Remove));
            }
            note(ui, self.tokens.faint, first_sentence(row.help));
        });
        self.problems_of(ui, row);
        self.children(ui, row);
    }

    /// The rows inside a row. Those without a value appear on request, unless they are few.
    fn children(&mut self, ui: &mut Ui, row: &Row) {
        let is_unset = |child: &Row| {
            child.value.is_none()
                && !child.is_required
                && self.problems.iter().all(|(id, ..)| !child.holds(id))
        };
        let unset: Vec<bool> = row.children.iter().map(is_unset).collect();
        let count = unset.iter().filter(|unset| **unset).count();
        let (is_foldable, is_unfolded) = (count > 3, self.fields.unfolded.contains(&row.id()));
        for (child, unset) in row.children.iter().zip(unset) {
            if !unset || !is_foldable || is_unfolded {
                self.row(ui, child);
            }
        }
        let text = format!("{} {count} settings with defaults", if is_unfolded { "Hide" } else { "Show" });
        if is_foldable
            && small_button(ui, &text, &format!("Defaults of {}", row.id())).clicked()
            && !self.fields.unfolded.remove(&row.id())
        {
            self.fields.unfolded.insert(row.id());
        }
    }

    fn field(&mut self, ui: &mut Ui, row: &Row, name: &str) {
        let (tokens, id) = (self.tokens, row.id());
        let drawn = ui.push_id(&id, |ui| {
            ui.spacing_mut().item_spacing = vec2(4.0, 1.0);
            ui.horizontal(|ui| {
                let room = vec2((ui.available_width() - FIELD - BUTTONS - 12.0).max(60.0), 22.0);
                ui.allocate_ui_with_layout(room, Layout::top_down(Align::Min), |ui| {
                    ui.set_width(room.x);
                    ui.add_space(3.0);
                    ui.add(Label::new(RichText::new(name).color(tokens.ink)).wrap());
                });
                self.editor(ui, row);
                self.buttons(ui, row);
            });
            let meaning =
                row.variant().filter(|_| row.help.is_empty()).map_or(row.help, |variant| &variant.help);
            note(ui, tokens.faint, format!("{} {}", first_sentence(meaning), units(row)).trim());
            self.problems_of(ui, row);
            ui.add_space(2.0);
        });
        if ui.rect_contains_pointer(drawn.response.rect) || self.edits.focused.as_ref() == Some(&id) {
            self.explain(row);
        }
    }

    fn editor(&mut self, ui: &mut Ui, row: &Row) {
        let colour = if row.is_written { self.tokens.ink } else { self.tokens.faint };
        let is_design = row.path.starts_with("rollups.") && row.path.split('.').skip(2).eq(["preset"]);
        let designs = if is_design { sim_model::rollup::presets::names() } else { Vec::new() };
        let names: Vec<(&str, &str)> = match row.shape {
            Shape::Choice(variants) => {
                variants.iter().map(|variant| (variant.name.as_str(), variant.help.as_str())).collect()
            }
            Shape::Flag => vec![("true", ""), ("false", "")],
            _ if row.path == "base" => presets::all().map(|preset| (preset.name, "")).collect(),
            _ if is_design => designs.iter().map(|name| (name.as_str(), "")).collect(),
            _ => return self.typed(ui, row, colour),
        };
        let chosen = row.variant().map_or_else(|| row.shown(), |variant| variant.name.clone());
        let shown =
            RichText::new(if chosen.is_empty() { row.placeholder(self.in_effect) } else { chosen.clone() })
                .color(colour);
        let combo = ComboBox::from_id_salt("choice").selected_text(shown).width(FIELD).truncate();
        let combo = ui.allocate_ui(vec2(FIELD, 22.0), |ui| {
            combo.show_ui(ui, |ui| {
                for (name, help) in names {
                    let item = ui.selectable_label(name == chosen, name);
                    let item = if help.is_empty() { item } else { item.on_hover_text(help) };
                    if item.clicked() && name != chosen {
                        self.edits.edit = row.ron(name).ok().map(|ron| (row.clone(), Edit::Set(ron)));
                    }
                }
            })
        });
        combo.inner.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, row.id()));
    }

    fn typed(&mut self, ui: &mut Ui, row: &Row, colour: Color32) {
        let mut text = self.form.shown(row);
        let hint = row.placeholder(self.in_effect);
        let response = ui.scope(|ui| {
            ui.visuals_mut().override_text_color = Some(colour);
            line(ui, &mut text, &row.id(), &hint, FIELD)
        });
        let mut response = response.inner;
        if text.len() > 20 {
            response = response.on_hover_text(format::message(&text));
        }
        if response.changed() {
            self.form.type_into(row, text);
        }
        if response.lost_focus() && ui.input(|input| input.key_pressed(Key::Escape)) {
            self.form.discard(row);
        } else if response.has_focus() {
            self.edits.focused = Some(row.id());
        }
    }

    fn buttons(&mut self, ui: &mut Ui, row: &Row) {
        ui.spacing_mut().button_padding.x = 5.0;
        // They stay in place, so that the keyboard and screen readers reach them.
        if self.fields.explained.as_ref().is_none_or(|(id, _)| *id != row.id()) {
            ui.set_opacity(0.0);
        }
        for (text, kind) in [("Compare", Some(Kind::Compare)), ("Map", None), ("Limit", Some(Kind::Find))] {
            let title = kind.map_or_else(|| format!("Map over {}", row.id()), |kind| kind.title(row));
            let of_map = (kind.is_none() && row.path == "base").then_some("A map has one preset.");
            let refusal = kind.unwrap_or(Kind::Compare).refusal(row).or(of_map);
            let button = ui.add_enabled_ui(refusal.is_none(), |ui| small_button(ui, text, &title)).inner;
            if button.has_focus() {
                self.explain(row);
            }
            if button.on_hover_text(&title).on_disabled_hover_text(refusal.unwrap_or_default()).clicked() {
                self.edits.wanted = Some((kind, row.clone()));
            }
        }
        if row.is_written && row.within.is_empty() {
            let button = small_button(ui, "\u{d7}", &format!("Remove {}", row.id()));
            if button.on_hover_text("Remove it from the scenario").clicked() {
                self.edits.edit = Some((row.clone(), Edit::Remove));
            }
        }
    }

    fn problems_of(&self, ui: &mut Ui, row: &Row) {
        for (_, colour, text) in self.problems.iter().filter(|(id, ..)| *id == row.id()) {
            note(ui, *colour, text);
        }
        if row.path.starts_with("execution.")
            && let Some(overriding) = rows::find(self.rows, &format!("rollups.0.{}", row.path))
                .filter(|fleet_row| fleet_row.is_written)
        {
            note(ui, self.tokens.warning, &format!("The rollups use {} instead.", overriding.path));
        }
    }

    fn explain(&mut self, row: &Row) {
        let variant =
            row.variant().map(|variant| format!(" {}: {}", variant.name, variant.help)).unwrap_or_default();
        self.fields.explained = Some((row.id(), format!("{}{variant}", row.help)));
    }
}

fn first_sentence(text: &str) -> &str {
    text.find(". ").map_or(text, |end| &text[..=end])
}

/// How a quantity is written.
fn units(row: &Row) -> String {
    let Shape::Quantity(dimension) = row.shape else { return String::new() };
    let names: Vec<&str> =
        dimension.units.iter().map(|(name, _)| *name).filter(|name| !name.is_empty()).collect();
    match dimension.bare {
        // The example of a plain number may be outside the bounds of this key.
        Some(_) if value::is_plain_number(dimension) => String::new(),
        Some(_) => format!("For example {}.", dimension.example),
        None => format!("In {}.", names.join(", ")),
    }
}
