//! A change that came after the end of the run: nothing can follow from it there, so it is offered earlier.

use crate::change::words;
use crate::format;
use crate::session::Session;
use crate::theme::{Tokens, size};
use eframe::egui::{Button, Frame, Label, Margin, RichText, Stroke, Ui};
use sim_core::scenario::plan::Plan;

/// Draws the offer, if there is one; moves it into sight when it is new.
pub fn show(ui: &mut Ui, session: &mut Session, tokens: &Tokens, plan: &Plan, seen: &mut bool) {
    let (Some(change), Some(opened)) = (session.too_late.clone(), &session.opened) else {
        *seen = false;
        return;
    };
    let slot = |slots: u32| opened.slot_ns * u64::from(slots);
    let first = slot(plan.run.warm_up + 1);
    let half = slot(plan.run.warm_up + 1 + plan.run.blocks / 2);
    let mut at_ns = None;
    let mut dismissed = false;
    let frame = Frame::new().stroke(Stroke::new(1.0, tokens.warning)).corner_radius(size::CORNER);
    let shown = frame.inner_margin(Margin::same(8)).show(ui, |ui| {
        let text =
            format!("The run is over. Go back and make this change earlier: {}?", words(&change, plan));
        ui.add(Label::new(RichText::new(text).color(tokens.ink)).wrap());
        for (ns, what) in [(first, "after the warm-up"), (half, "halfway")] {
            let name = format!("Go back to {} ({what})", format::clock(ns));
            if ui.add(Button::new(RichText::new(name).size(size::SMALL)).wrap()).clicked() {
                at_ns = Some(ns);
            }
        }
        dismissed = ui.add(Button::new(RichText::new("Not now").size(size::SMALL))).clicked();
    });
    if !std::mem::replace(seen, true) {
        shown.response.scroll_to_me(None);
    }
    ui.add_space(size::GAP);
    if let Some(ns) = at_ns {
        session.apply_at(change, ns);
    } else if dismissed {
        session.too_late = None;
    }
}
