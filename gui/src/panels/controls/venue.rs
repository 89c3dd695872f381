//! The settings of one fleet. A change is written into the scenario and starts the run again, because it can move an equilibrium.

use super::title;
use crate::command::Command;
use crate::files::variation::Setting;
use crate::theme::size;
use crate::view::Cx;
use eframe::egui::{Align, Button, ComboBox, Label, Layout, RichText, Role, Ui, WidgetInfo};
use sim_core::Model;
use sim_core::live::format;
use sim_core::live::selection::Pick;

/// Draws them, if there are rollups.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, model: &Model) {
    let (tokens, fleet) = (cx.tokens, cx.scene.selection.fleet);
    let Some(chosen) = model.rollups.get(fleet as usize) else { return };
    title(ui, tokens, "Rollups: a change restarts the run");
    if model.rollups.len() > 1 {
        let combo = ComboBox::from_id_salt("fleet")
            .selected_text(format::name(&chosen.name))
            .width(ui.available_width());
        let combo = combo.show_ui(ui, |ui| {
            for (index, rollups) in (0..).zip(&model.rollups) {
                if ui.selectable_label(index == fleet, format::name(&rollups.name)).clicked() {
                    cx.ask(Pick::Fleet(index));
                }
            }
        });
        combo.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, "Fleet"));
    }
    ui.add_enabled_ui(cx.files.document.has_run(), |ui| {
        for setting in Setting::ALL {
            let Some(value) = setting.value(model, fleet as usize) else { continue };
            let name = setting.name(model, fleet as usize);
            ui.horizontal(|ui| {
                ui.spacing_mut().item_spacing.x = 3.0;
                ui.spacing_mut().button_padding.x = 5.0;
                ui.label(RichText::new(format::capital(name)).color(tokens.ink));
                ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                    for (text, verb, doubles) in [("\u{d7}2", "Double", true), ("\u{f7}2", "Halve", false)] {
                        let button = ui.add(Button::new(RichText::new(text).size(size::SMALL)).small());
                        button.widget_info(|| {
                            WidgetInfo::labeled(Role::Button, ui.is_enabled(), format!("{verb} the {name}"))
                        });
                        if button.clicked() {
                            cx.ask(Command::Vary(setting, doubles));
                        }
                    }
                    ui.add(
                        Label::new(RichText::new(setting.text(value)).size(size::SMALL).color(tokens.faint))
                            .truncate(),
                    );
                });
            });
        }
    });
    ui.add_enabled_ui(cx.files.variation().is_some(), |ui| {
        ui.horizontal_wrapped(|ui| {
            for command in [Command::KeepAsArm, Command::DropVariation] {
                if ui.button(command.info().name).clicked() {
                    cx.ask(command);
                }
            }
        });
    });
    ui.add_space(size::GAP);
}
