//! Beside the figures of a search: its limits, and a button to open the scenario at each.

use super::{small, text};
use crate::notice::About;
use crate::view::{Action, Cx};
use eframe::egui::{RichText, ScrollArea, Ui};
use sim_core::Scenario;
use sim_core::live::format;
use sim_core::sweep::find::kept::Kept;
use std::path::Path;

/// Draws the answers that are kept in a folder.
pub fn show(ui: &mut Ui, cx: &Cx<'_>, folder: &Path, kept: &Kept, chosen: &mut Option<usize>) {
    let tokens = cx.tokens;
    if kept.places.len() > 1 {
        ScrollArea::vertical().id_salt("limits").max_height(280.0).show(ui, |ui| {
            for (n, place) in kept.places.iter().enumerate() {
                let limit = place.limit.as_deref().unwrap_or("no limit");
                ui.radio_value(
                    chosen,
                    Some(n),
                    format!("{}: {limit}", format::line(&place.name(&kept.along), 100)),
                );
            }
        });
    }
    let Some(place) =
        chosen.or((kept.places.len() == 1).then_some(0)).and_then(|chosen| kept.places.get(chosen))
    else {
        return text(ui, small(tokens, "Choose a limit to see its confidence interval and its bottleneck."));
    };
    text(ui, RichText::new(format::advice(&format!("Result: {}", place.told))).size(12.5).color(tokens.ink));
    if let Some(why) = &place.unwritten {
        text(ui, small(tokens, &format::advice(&format!("Its scenario cannot be opened: {why}"))));
    }
    if let Some(file) = &place.scenario
        && ui.button("Watch the scenario at this limit").clicked()
    {
        match Scenario::load(folder.join(file)) {
            Ok(scenario) => cx.ask(Action::Watch(scenario.into())),
            Err(error) => cx.ask(Action::Error(About::Results, error.to_string())),
        }
    }
}
