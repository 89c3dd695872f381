//! The world: where the shown block is, node by node, and the copies in flight.

mod captions;
mod figure;
mod layers;
mod pick;
mod rollups;

use crate::map::{Land, Places, Projection, View};
use crate::theme::size;
use crate::view::{Cx, Panel};
use crate::widgets::nothing;
use eframe::egui::{
    FontId, Mesh, PointerButton, Pos2, Rect, Response, Role, Sense, Shape, Stroke, Ui, Vec2, WidgetInfo, vec2,
};
use layers::Flying;
use std::sync::Arc;

/// The map.
#[derive(Default)]
pub struct Map {
    view: View,
    brush: Option<Pos2>,
    drawn: Option<Drawn>,
}

/// What depends only on the size of the panel and the nodes' places.
struct Drawn {
    key: (Rect, View, bool, usize),
    land: Arc<Mesh>,
    coast: Vec<Shape>,
    places: Places,
}

/// The duration of the flash at a change of stage, simulated ns.
const FLASH_NS: f32 = 140e6;
/// The maximum number of copies drawn in flight.
const COPIES_MAX: usize = 500;
/// With more nodes than this, only the listed ones are drawn.
const DRAWN_MAX: usize = 10_000;
/// Below this size a map has smaller dots and fewer words: one of several side by side.
const ROOMY: Vec2 = vec2(760.0, 400.0);
/// The maximum zoom.
const ZOOM_MAX: f32 = 12.0;

impl Panel for Map {
    fn show(&mut self, ui: &mut Ui, cx: &Cx<'_>) {
        let tokens = cx.tokens;
        let (rect, response) = ui.allocate_exact_size(ui.available_size(), Sense::click_and_drag());
        response.widget_info(|| WidgetInfo::labeled(Role::Image, true, "World map of nodes"));
        let painter = ui.painter_at(rect);
        painter.rect_filled(rect, size::CORNER, tokens.sea);
        // Until its first frame comes, the snapshot is that of another run, which may be larger.
        let nodes = cx.scene.snapshot().nodes as usize;
        let placement = cx.scene.placement().filter(|placement| placement.regions.len() >= nodes);
        let (Some(placement), Some(model)) = (placement.cloned(), cx.scene.model().cloned()) else {
            ui.scope_builder(eframe::egui::UiBuilder::new().max_rect(rect), |ui| {
                let idle = cx.scene.opened.is_none();
                let what = if idle {
                    "No scenario is open. Ctrl+O opens one, Ctrl+N starts a new one."
                } else {
                    cx.scene.frame.busy.as_ref().map_or("Setting up the network", |busy| &busy.what)
                };
                nothing(ui, tokens, cx.scene.failed.as_deref().unwrap_or(what));
            });
            return;
        };
        self.navigate(ui, &response, rect);
        let key = (rect, self.view, tokens.is_dark(), Arc::as_ptr(&placement) as usize);
        if self.drawn.as_ref().is_none_or(|d| d.key != key) {
            let projection = Projection::new(rect, self.view);
            let stroke = Stroke::new(0.7, tokens.coast);
            let coast = Land::bundled().outlines(&projection).into_iter().map(|l| Shape::line(l, stroke));
            self.drawn = Some(Drawn {
                key,
                land: Land::bundled().mesh(&projection, tokens.land),
                coast: coast.collect(),
                places: Places::new(&model, &placement, &projection, self.dots(rect)),
            });
        }
        let Some(drawn) = &self.drawn else { return };
        painter.add(Shape::Mesh(Arc::clone(&drawn.land)));
        painter.extend(drawn.coast.iter().cloned());
        if !cx.scene.is_ready() {
            return;
        }
        layers::links(&painter, cx.scene, tokens, &drawn.places, &placement);
        let flying = layers::copies(&painter, cx.scene, tokens, &drawn.places, &placement);
        let counts = layers::nodes(&painter, cx.scene, tokens, &drawn.places, self.dots(rect));
        if rect.width() >= ROOMY.x * 0.75 && !cx.scene.has_rollups() {
            captions::region_names(&painter, &model.network.latency.regions, tokens, &drawn.places, rect);
        }
        if let Some(venues) = cx.scene.venues() {
            rollups::draw(
                &painter,
                cx.scene,
                tokens,
                &drawn.places,
                &Projection::new(rect, self.view),
                venues,
            );
            let legend = painter.layout(
                rollups::LEGEND.to_owned(),
                FontId::proportional(10.5),
                tokens.faint,
                rect.width() - 24.0,
            );
            painter.galley(rect.left_bottom() + vec2(12.0, -30.0 - legend.size().y), legend, tokens.faint);
        }
        captions::caption(&painter, cx.scene, tokens, rect);
        captions::legend(&painter, tokens, rect, counts, cx.scene);
        self.choose(ui, &response, &painter, cx, &flying);
    }
}

impl Map {
    /// The size of dots relative to a full-size map of the whole world.
    fn dots(&self, rect: Rect) -> f32 {
        self.view.zoom.sqrt() * (rect.size() / ROOMY).min_elem().min(1.0)
    }

    fn navigate(&mut self, ui: &Ui, response: &Response, rect: Rect) {
        let projection = Projection::new(rect, self.view);
        if let Some(pointer) = response.hover_pos() {
            let scroll = ui.input(|i| i.smooth_scroll_delta.y + 400.0 * i.zoom_delta().ln());
            if scroll != 0.0 {
                let zoom = (self.view.zoom * (scroll / 200.0).exp()).clamp(1.0, ZOOM_MAX);
                let factor = zoom / self.view.zoom;
                let shift = projection.shift_for_zoom(pointer, self.view, factor);
                self.view = View { zoom, shift };
            }
        }
        if response.dragged_by(PointerButton::Middle) || response.dragged_by(PointerButton::Secondary) {
            self.view.shift = projection.shift_for_drag(self.view, response.drag_delta());
        }
        if response.double_clicked() || self.view.zoom <= 1.001 && self.view.shift.length() > 1.2 {
            self.view = View::default();
        }
    }
}
