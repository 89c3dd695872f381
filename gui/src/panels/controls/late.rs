//! A change after the end of the run has no effect, so it is offered at an earlier time.

use crate::theme::size;
use crate::view::{Action, Cx};
use eframe::egui::{Area, Button, Frame, Label, Margin, Order, Pos2, RichText, Stroke, Ui, vec2};
use sim_core::Model;
use sim_core::live::change::words;
use sim_core::live::format;

/// Draws the offer, if there is one. It floats beside the controls, whose top right `corner` is given, so that they stay in place.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, model: &Model, corner: Pos2) {
    let (scene, tokens) = (cx.scene, cx.tokens);
    let Some(change) = scene.too_late.clone() else { return };
    let slot = |slots: u32| scene.slot_ns() * u64::from(slots);
    let first = slot(model.run.warm_up + 1);
    let half = slot(model.run.warm_up + 1 + model.run.blocks / 2);
    let mut at_ns = None;
    let mut dismissed = false;
    let frame = Frame::new().stroke(Stroke::new(1.0, tokens.warning)).corner_radius(size::CORNER);
    let offer = |ui: &mut Ui| {
        ui.set_width(260.0);
        let text =
            format!("The run is over. Go back and make this change earlier: {}?", words(&change, model));
        ui.add(Label::new(RichText::new(text).color(tokens.ink)).wrap());
        for (ns, what) in [(first, "after the warm-up"), (half, "halfway")] {
            let name = format!("Go back to {} ({what})", format::clock(ns));
            if ui.add(Button::new(RichText::new(name).size(size::SMALL)).wrap()).clicked() {
                at_ns = Some(ns);
            }
        }
        dismissed = ui.add(Button::new(RichText::new("Not now").size(size::SMALL))).clicked();
    };
    let area = Area::new(ui.scope_id().with("too late"))
        .order(Order::Foreground)
        .fixed_pos(corner + vec2(16.0, 0.0));
    area.show(ui.ctx(), |ui| frame.fill(tokens.panel).inner_margin(Margin::same(8)).show(ui, offer));
    if let Some(ns) = at_ns {
        cx.ask(Action::Apply(change, Some(ns)));
    } else if dismissed {
        cx.ask(Action::DropLateChange);
    }
}
