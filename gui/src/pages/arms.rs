//! The scenario's arms in the form.

use crate::form::Form;
use crate::form::arms::Arm;
use crate::theme::Tokens;
use crate::widgets::{line, note, small_button};
use eframe::egui::{CollapsingHeader, RichText, Ui};
use sim_core::live::format;

/// The actions requested while drawing.
#[derive(Default)]
pub struct Actions {
    /// The id of the arm that is being typed into.
    pub focused: Option<String>,
    /// The position of an arm to remove.
    pub removed: Option<usize>,
}

/// Draws them. A new arm proposes to change the key `proposed`.
pub fn show(ui: &mut Ui, tokens: &Tokens, form: &mut Form, proposed: &str) -> Actions {
    let (mut actions, arms) = (Actions::default(), form.arms());
    ui.horizontal(|ui| {
        ui.label(RichText::new("Arms").color(tokens.ink).strong());
        if small_button(ui, "Add an arm", "Add an arm").clicked() {
            let name = format!("arm {}", arms.len() + 1);
            form.type_arm(arms.len(), Arm { name, changes: vec![[proposed.to_owned(), String::new()]] });
        }
    });
    for (at, (arm, problem)) in arms.into_iter().enumerate() {
        let (mut typed, id) = (arm.clone(), Form::arm_id(at));
        let title = RichText::new(format::line(&arm.name, 70)).color(if problem.is_some() {
            tokens.error
        } else {
            tokens.ink
        });
        CollapsingHeader::new(title).id_salt(&id).open(problem.is_some().then_some(true)).show(ui, |ui| {
            let width = (ui.available_width() - 60.0) / 2.0;
            let mut has_focus = false;
            ui.horizontal(|ui| {
                has_focus |=
                    line(ui, &mut typed.name, &format!("Name of arm {}", at + 1), "name", width).has_focus();
                if small_button(ui, "Add a change", &format!("Add a change to arm {}", at + 1)).clicked() {
                    typed.changes.push([proposed.to_owned(), String::new()]);
                }
                if small_button(ui, "Remove", &format!("Remove arm {}", at + 1)).clicked() {
                    actions.removed = Some(at);
                }
            });
            let mut number = 0;
            typed.changes.retain_mut(|[path, value]| {
                number += 1;
                let which = format!("change {number} of arm {}", at + 1);
                let is_removed = ui.horizontal(|ui| {
                    has_focus |= line(ui, path, &format!("Key of {which}"), "key", width).has_focus();
                    has_focus |= line(ui, value, &format!("Value of {which}"), "value", width).has_focus();
                    small_button(ui, "\u{d7}", &format!("Remove {which}")).clicked()
                });
                !is_removed.inner
            });
            problem.iter().for_each(|text| _ = note(ui, tokens.error, text));
            if has_focus {
                actions.focused = Some(id.clone());
            }
        });
        if typed != arm {
            form.type_arm(at, typed);
        }
    }
    actions
}
