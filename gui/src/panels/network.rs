//! The topology: the selected node with its peers, or all nodes. Many nodes are drawn by region, with a note
//! that says so.

mod around;
mod whole;

use crate::theme::size;
use crate::view::{Cx, Exportable, Panel};
use crate::widgets::nothing;
use eframe::egui::{Align, Layout, Rect, Response, RichText, Role, Sense, Ui, WidgetInfo};
use sim_core::live::scene::Scene;
use sim_report::plot::table::DataTable;

/// The graph.
#[derive(Default)]
pub struct Network {
    /// Whether all nodes are shown although one is selected.
    all: bool,
    whole: Option<whole::Whole>,
}

impl Network {
    /// The node whose peers are shown, if any.
    fn centre(&self, scene: &Scene) -> Option<u32> {
        scene.selection.node.filter(|_| !self.all)
    }

    fn prepare(&mut self, scene: &Scene) {
        let (Some(model), Some(placement)) = (scene.model(), scene.placement()) else { return };
        if self.whole.as_ref().is_none_or(|w| !w.is_of(placement)) {
            self.whole = Some(whole::Whole::new(model, placement));
        }
    }
}

/// Where it is drawn, and the pointer.
struct Surface {
    rect: Rect,
    response: Response,
}

impl Panel for Network {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        self.prepare(cx.scene);
        let Some(whole) = self.whole.as_ref().filter(|_| cx.scene.is_ready()) else {
            nothing(ui, tokens, "");
            return;
        };
        let centre = self.centre(cx.scene);
        ui.horizontal(|ui| {
            let text = match centre {
                Some(node) => format!("Node {node} and its peers"),
                None => whole.title(),
            };
            ui.label(RichText::new(text).size(size::SMALL).color(tokens.faint));
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                if cx.scene.selection.node.is_some() {
                    for (all, name) in [(true, "all nodes"), (false, "one node")] {
                        ui.selectable_value(&mut self.all, all, RichText::new(name).size(size::SMALL));
                    }
                }
            });
        });
        let (rect, response) = ui.allocate_exact_size(ui.available_size(), Sense::click());
        response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "Network topology"));
        let surface = Surface { rect, response };
        match centre {
            Some(node) => around::show(ui, cx, &surface, node),
            None => whole.show(ui, cx, &surface),
        }
    }
}

impl Exportable for Network {
    fn stem(&self) -> &'static str {
        "network"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        match self.centre(scene) {
            Some(node) => around::numbers(scene, node),
            None => self.whole.as_ref()?.numbers(scene),
        }
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        match self.centre(scene) {
            Some(node) => around::drawing(scene, node),
            None => self.whole.as_ref()?.drawing(scene.model()?),
        }
    }
}
