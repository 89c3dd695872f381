//! The numbers of the compared runs, and by how much they differ from the baseline.

use crate::theme::size;
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{RichText, ScrollArea, Sides, Ui};
use sim_core::live::differences::compared;
use sim_core::live::format;
use sim_core::live::rows::data;
use sim_core::live::scene::Scene;
use sim_report::plot::table::DataTable;

/// The table.
#[derive(Default)]
pub struct Differences;

impl Panel for Differences {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let Some((names, rows)) = compared(cx.scene) else {
            nothing(ui, tokens, "Compare runs first (Ctrl+D)");
            return;
        };
        // A line for each run, because columns would not fit a narrow panel.
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            (ui.spacing_mut().item_spacing.y, ui.spacing_mut().interact_size.y) = (1.0, 15.0);
            let small = |text: &str, colour| RichText::new(text).size(size::SMALL).color(colour);
            for row in &rows {
                ui.label(small(&row.name, tokens.faint).strong());
                for (lane, (name, cell)) in names.iter().zip(&row.cells).enumerate() {
                    let change = cell.change.map(format::change).unwrap_or_default();
                    Sides::new().shrink_left().truncate().show(
                        ui,
                        |ui| ui.label(small(name, tokens.lane(lane))),
                        |ui| {
                            [ui.label(small(&cell.text, tokens.ink)), ui.label(small(&change, tokens.accent))]
                        },
                    );
                }
                ui.add_space(5.0);
            }
        });
    }
}

/// The table is exported as numbers or as a screenshot.
impl Exportable for Differences {
    fn stem(&self) -> &'static str {
        "differences"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        compared(scene).map(|(names, rows)| data(&names, &rows))
    }
}
