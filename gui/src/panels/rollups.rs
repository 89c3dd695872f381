//! Rollups: what their users get, the chains of a fleet, the blobs of their L1, fees and prices over time, and one
//! transaction step by step.

mod blobs;
mod chains;
mod follow;
mod series;
mod served;

pub use served::{numbers as served_numbers, waits};

use crate::theme::{Tokens, size};
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::{figure, nothing};
use eframe::egui::{RichText, Ui};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Pick;
use sim_engine::simulation::snapshot::{FleetDetail, FleetView};
use sim_report::plot::table::DataTable;

/// The selected view.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum View {
    /// How long users wait, what they pay, how bridges serve them.
    #[default]
    Users,
    /// The rollups that used the most gas.
    Chains,
    /// Blobs of the L1 and their price.
    Blobs,
    /// Fees, queues and prices over time.
    Series,
    /// One transaction or cross-rollup operation.
    Follow,
}

impl View {
    const ALL: [(Self, &'static str); 5] = [
        (Self::Users, "Users"),
        (Self::Chains, "Chains"),
        (Self::Blobs, "Blobs"),
        (Self::Series, "Fees and prices"),
        (Self::Follow, "One transaction"),
    ];
}

/// The panel.
#[derive(Default)]
pub struct Rollups {
    view: View,
    follow: follow::Follow,
}

/// The fleet that is shown.
fn detail(scene: &Scene) -> Option<&FleetDetail> {
    scene.snapshot().fleet.as_deref()
}

impl Panel for Rollups {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        if cx.scene.is_ready() && !cx.scene.has_rollups() {
            nothing(ui, tokens, "This scenario has no rollups");
            return;
        }
        let Some(detail) = detail(cx.scene).cloned().filter(|_| cx.scene.is_ready()) else {
            nothing(ui, tokens, "");
            return;
        };
        ui.horizontal_wrapped(|ui| {
            for (view, name) in View::ALL {
                ui.selectable_value(&mut self.view, view, RichText::new(name).size(size::SMALL));
            }
            choose_fleet(ui, cx);
        });
        if !matches!(self.view, View::Users | View::Follow) {
            figures(ui, tokens, &detail.view);
        }
        ui.add_space(4.0);
        match self.view {
            View::Users => served::show(ui, cx),
            View::Chains => chains::show(ui, tokens, &detail.view),
            View::Blobs => blobs::show(ui, tokens, &detail.blobs),
            View::Series => series::show(ui, tokens, &detail.view),
            View::Follow => self.follow.show(ui, cx, &detail.view),
        }
    }
}

/// Selects the fleet, if there are several.
fn choose_fleet(ui: &mut Ui, cx: &Cx<'_>) {
    let names: Vec<String> = cx
        .scene
        .model()
        .map_or_else(Vec::new, |model| model.rollups.iter().map(|f| format::name(&f.name)).collect());
    if names.len() < 2 {
        return;
    }
    ui.separator();
    for (index, name) in (0..).zip(&names) {
        let chosen = cx.scene.selection.fleet == index;
        if ui.selectable_label(chosen, RichText::new(name).size(size::SMALL)).clicked() && !chosen {
            cx.ask(Pick::Fleet(index));
        }
    }
}

fn figures(ui: &mut Ui, tokens: &Tokens, view: &FleetView) {
    let active = format!("{} of {}", format::count(view.active), format::count(view.rollups));
    let posted = format!("{} of {}", format::count(view.batches_posted), format::count(view.batches));
    let shown = [
        ("rollups used", active),
        ("transactions executed", format::count(view.executed)),
        ("queued at sequencers", format::count(view.waiting)),
        ("executed, not yet posted", format::bytes(view.unposted_bytes)),
        ("batches on the L1", posted),
    ];
    ui.columns(shown.len(), |columns| {
        for (column, (label, value)) in columns.iter_mut().zip(&shown) {
            figure(column, tokens, label, value);
        }
    });
}

impl Exportable for Rollups {
    fn stem(&self) -> &'static str {
        match self.view {
            View::Users => "rollup-users",
            View::Chains => "rollups",
            View::Blobs => "blobs",
            View::Series => "rollups-over-time",
            View::Follow => "transaction",
        }
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let detail = detail(scene)?;
        match self.view {
            View::Users => served::numbers(scene),
            View::Chains => Some(chains::numbers(&detail.view)),
            View::Blobs => Some(blobs::numbers(&detail.blobs)),
            View::Series => Some(series::numbers(&detail.view)),
            View::Follow => follow::Story::of(&detail.view).as_ref().map(follow::numbers),
        }
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let detail = detail(scene)?;
        match self.view {
            View::Users => served::drawing(scene),
            View::Chains => chains::drawing(&detail.view),
            View::Blobs => blobs::drawing(&detail.blobs),
            View::Series => series::drawing(&detail.view),
            View::Follow => follow::Story::of(&detail.view).as_ref().and_then(follow::drawing),
        }
    }
}
