//! Hover, click and brush on the map.

use super::{Flying, Map};
use crate::map::dot_radius;
use crate::nodes::{link_tip, tip, to_segment};
use crate::view::{Action, Cx};
use eframe::egui::{Painter, PointerButton, Pos2, Rect, Response, Stroke, StrokeKind, Ui};
use sim_core::live::scene::Scene;
use sim_core::live::selection::{Ends, Pick};

/// How near to a link the pointer must be, points.
const NEAR: f32 = 5.0;

impl Map {
    /// Hover, click, brush.
    pub(super) fn choose(
        &mut self,
        ui: &Ui,
        response: &Response,
        painter: &Painter,
        cx: &Cx<'_>,
        flying: &[Flying],
    ) {
        let Some(drawn) = &self.drawn else { return };
        let reach = dot_radius(drawn.places.nodes.len()) * self.dots(drawn.key.0) + 3.0;
        let pointer = response.hover_pos();
        let copy = pointer.and_then(|p| flying.iter().find(|f| f.at.distance(p) < NEAR));
        let node = pointer.filter(|_| copy.is_none()).and_then(|p| drawn.places.nearest(p, reach));
        let link = copy.map(|f| f.ends).or_else(|| {
            let at = pointer.filter(|_| node.is_none())?;
            self.link_under(at, cx.scene)
        });
        if let Some(node) = node {
            cx.ask(Action::Hover(Pick::Node(Some(node))));
            response.clone().on_hover_ui_at_pointer(|ui| tip(ui, cx.scene, node));
        } else if let Some([a, b]) = link {
            cx.ask(Action::Hover(Pick::Link(a, b)));
            response.clone().on_hover_ui_at_pointer(|ui| link_tip(ui, cx.scene, [a.min(b), a.max(b)]));
        }
        if response.clicked() {
            match link {
                Some([a, b]) => cx.ask(Pick::Link(a, b)),
                None => {
                    cx.ask(Pick::Nodes(Default::default()));
                    cx.ask(Pick::Node(node));
                }
            }
        }
        if response.drag_started_by(PointerButton::Primary) {
            // Where it was pressed: by now the pointer has moved.
            let pressed = ui.input(|i| i.pointer.press_origin());
            self.brush = pressed.or(response.interact_pointer_pos());
        }
        if let (Some(from), Some(to)) = (self.brush, response.interact_pointer_pos()) {
            let area = Rect::from_two_pos(from, to);
            let (fill, line) = (cx.tokens.accent.gamma_multiply(0.12), Stroke::new(1.0, cx.tokens.accent));
            painter.rect(area, 2, fill, line, StrokeKind::Inside);
            if response.drag_stopped() {
                let inside = drawn.places.nodes.iter().enumerate().filter(|(_, p)| area.contains(**p));
                let inside = inside.map(|(n, _)| n as u32).collect();
                cx.ask(Pick::Nodes(inside));
                self.brush = None;
                ui.ctx().request_repaint();
            }
        }
    }

    /// The link under a place, among those that are drawn: the selected node's, the chosen one, and those the block
    /// came over.
    fn link_under(&self, at: Pos2, scene: &Scene) -> Option<Ends> {
        let (drawn, placement) = (self.drawn.as_ref()?, scene.placement()?);
        let selection = &scene.selection;
        let of_node = selection.node.into_iter().flat_map(|node| {
            let peers = placement.topology.neighbours(node).iter().map(move |peer| [node, *peer]);
            peers.chain(super::layers::way(scene, node))
        });
        let all = of_node.chain(selection.link);
        let place = |n: u32| drawn.places.nodes.get(n as usize).copied();
        let distance = |[a, b]: Ends| Some((to_segment(at, place(a)?, place(b)?), [a, b]));
        let nearest = all.filter_map(distance).min_by(|a, b| a.0.total_cmp(&b.0))?;
        (nearest.0 < NEAR).then_some(nearest.1)
    }
}
