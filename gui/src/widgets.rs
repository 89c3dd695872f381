//! The small parts that panels and pages are made of.

use crate::theme::{Tokens, size};
use eframe::egui::{
    Button, Color32, FontId, Frame, Grid, Label, Response, RichText, Role, ScrollArea, TextEdit, Ui,
    WidgetInfo,
};
use sim_core::live::format;
use sim_core::live::rows::Row;

/// Text where a panel has nothing to show yet.
pub fn nothing(ui: &mut Ui, tokens: &Tokens, text: &str) {
    ui.centered_and_justified(|ui| {
        ui.label(RichText::new(text).size(size::BODY).color(tokens.faint));
    });
}

/// Contents within a border, as wide as there is room.
pub fn card<R>(ui: &mut Ui, tokens: &Tokens, contents: impl FnOnce(&mut Ui) -> R) -> R {
    let frame = Frame::new().stroke((1.0, tokens.line)).corner_radius(size::CORNER).inner_margin(size::INSET);
    let shown = frame.show(ui, |ui| {
        ui.set_width(ui.available_width());
        contents(ui)
    });
    shown.inner
}

/// A heading that wraps.
pub fn heading(ui: &mut Ui, tokens: &Tokens, text: &str) {
    ui.add(Label::new(RichText::new(format::prose(text)).size(16.0).color(tokens.ink).strong()).wrap());
}

/// Small text that wraps.
pub fn note(ui: &mut Ui, colour: Color32, text: &str) -> Response {
    ui.add(Label::new(RichText::new(format::prose(text)).size(size::SMALL).color(colour)).wrap())
}

/// A small button whose name for screen readers says what it belongs to.
pub fn small_button(ui: &mut Ui, text: &str, name: &str) -> Response {
    let response = ui.add(Button::new(RichText::new(text).size(size::SMALL)).small());
    response.widget_info(|| WidgetInfo::labeled(Role::Button, ui.is_enabled(), name));
    response
}

/// A card's primary button.
pub fn main_button<'a>(tokens: &Tokens, text: &str) -> Button<'a> {
    Button::new(RichText::new(text).color(tokens.on_accent)).fill(tokens.accent)
}

/// A line of text to edit, with a name for screen readers.
pub fn line(ui: &mut Ui, text: &mut String, name: &str, hint: &str, width: f32) -> Response {
    let edit = TextEdit::singleline(text).id_salt(name).hint_text(hint).desired_width(width);
    let response = ui.add(edit);
    response.widget_info(|| WidgetInfo {
        label: Some(name.to_owned()),
        ..WidgetInfo::text_edit(true, &*text, &*text, hint)
    });
    response
}

/// A number with its label.
pub fn figure(ui: &mut Ui, tokens: &Tokens, label: &str, value: &str) {
    ui.vertical(|ui| {
        ui.spacing_mut().item_spacing.y = 0.0;
        ui.label(RichText::new(label).size(size::SMALL).color(tokens.faint));
        // Words such as "not applicable" are longer than numbers.
        let width =
            ui.painter().layout_no_wrap(value.to_owned(), FontId::proportional(16.0), tokens.ink).size().x;
        let size = if width > ui.available_width() { size::SMALL } else { 16.0 };
        ui.label(RichText::new(value).size(size).color(tokens.ink));
    });
}

/// A table of rows under the names of runs, each in its colour.
pub fn table(ui: &mut Ui, tokens: &Tokens, id: &str, names: &[(String, Color32)], rows: &[Row]) {
    ScrollArea::both().id_salt(id).auto_shrink([false, true]).show(ui, |ui| {
        Grid::new(id).striped(true).spacing([14.0, 5.0]).show(ui, |ui| {
            ui.label("");
            for (name, colour) in names {
                ui.label(RichText::new(name).size(size::SMALL).color(*colour).strong());
            }
            ui.end_row();
            for row in rows {
                ui.label(RichText::new(&row.name).size(size::SMALL).color(tokens.faint));
                for cell in &row.cells {
                    ui.horizontal(|ui| {
                        ui.spacing_mut().item_spacing.x = 5.0;
                        ui.add(Label::new(RichText::new(&cell.text).size(12.5).color(tokens.ink)).extend());
                        if let Some(change) = cell.change {
                            let text = RichText::new(format::change(change)).size(size::SMALL);
                            ui.add(Label::new(text.color(tokens.accent)).extend());
                        }
                    });
                }
                ui.end_row();
            }
        });
    });
}
