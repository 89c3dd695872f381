//! The light cone as numbers and as a drawing.

use super::{Deadline, Directions, Graph, horizon_ns};
use crate::nodes::Stage;
use crate::theme;
use crate::view::Exportable;
use eframe::egui::Vec2;
use sim_core::live::change::region_name;
use sim_core::live::scene::Scene;
use sim_core::live::ways::Ways;
use sim_engine::simulation::snapshot::NO_SENDER;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;
use std::f32::consts::TAU;

impl Exportable for Graph {
    fn stem(&self) -> &'static str {
        "light-cone"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let (model, placement, block) = (scene.model()?, scene.placement()?, scene.block()?);
        let snapshot = scene.snapshot();
        let ways = Ways::new(snapshot, scene.shown_ns);
        let mut table = DataTable::new([
            "node",
            "region",
            "since publication (ms)",
            "first copy from",
            "hops",
            "selected",
        ]);
        for (index, state) in snapshot.states.iter().enumerate() {
            let node = index as u32 * snapshot.states_every;
            if state.arrived_ns == 0 || state.arrived_ns > scene.shown_ns {
                continue;
            }
            let hops = ways.as_ref().filter(|w| w.holds(node)).map(|w| w.depth[node as usize]);
            let sender =
                if state.sender == NO_SENDER { DataCell::Empty } else { DataCell::Int(state.sender.into()) };
            let selected = scene.selection.nodes.contains(&node);
            table.push(vec![
                DataCell::Int(node.into()),
                DataCell::Text(region_name(model, placement.regions[node as usize].into())),
                DataCell::Num(state.arrived_ns.saturating_sub(block.published_ns) as f64 / 1e6),
                sender,
                hops.map_or(DataCell::Empty, |h| DataCell::Int(h.into())),
                DataCell::Text(if selected { "yes" } else { "" }.to_owned()),
            ]);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let (model, placement, block) = (scene.model()?, scene.placement()?, scene.block()?);
        let directions = Directions::new(model, placement, 0);
        let snapshot = scene.snapshot();
        let shown_ns = scene.shown_ns;
        let horizon_ns = horizon_ns(block, shown_ns.saturating_sub(block.published_ns));
        let mut canvas = Canvas::column(
            &format!("Light cone of block {}", block.height),
            "Distance from the centre: time since publication; direction: region, west on the left; red: late vote",
        );
        let (middle, rim) = ((paper::COLUMN_WIDTH / 2.0, canvas.top + 155.0), 122.0);
        for ring in 1..=4 {
            let radius = rim * f64::from(ring) / 4.0;
            let circle: Vec<(f64, f64)> = (0..=72)
                .map(|step| Vec2::angled(TAU * step as f32 / 72.0))
                .map(|v| (middle.0 + f64::from(v.x) * radius, middle.1 + f64::from(v.y) * radius))
                .collect();
            canvas.svg.polyline(&circle, paper::GRID, 1.0, "");
            let text = format!("{} ms", horizon_ns / 4 * u64::from(ring as u32) / 1_000_000);
            let at = (middle.0 + 3.0, middle.1 - radius + 12.0);
            canvas.svg.text(at, TextStyle::NOTE.halo(), &text);
        }
        let place = |node: u32| {
            let state = scene.state(node);
            let arrived = state.map_or(0, |s| s.arrived_ns).saturating_sub(block.published_ns);
            let arrived = if node == block.source() { 0 } else { arrived };
            let radius = rim * (arrived as f64 / horizon_ns as f64).min(1.0);
            let direction = directions.nodes[node as usize];
            (middle.0 + f64::from(direction.x) * radius, middle.1 + f64::from(direction.y) * radius)
        };
        let there =
            snapshot.states.iter().enumerate().filter(|(_, s)| s.arrived_ns > 0 && s.arrived_ns <= shown_ns);
        let there: Vec<u32> = there.map(|(index, _)| index as u32 * snapshot.states_every).collect();
        for node in &there {
            let sender = scene.state(*node).map(|s| s.sender).filter(|s| *s != NO_SENDER);
            if let Some(sender) = sender.filter(|s| scene.state(*s).is_some()) {
                canvas.svg.line(place(sender), place(*node), paper::AXIS, 0.25, "");
            }
        }
        let deadline = Deadline::of(scene);
        for node in &there {
            let state = scene.state(*node);
            let stage = state.map_or(Stage::Waiting, |s| Stage::of(s, shown_ns).0);
            let is_late = deadline
                .as_ref()
                .zip(state)
                .is_some_and(|(deadline, state)| deadline.is_missed(*node, state));
            let (colour, name) = if is_late {
                (theme::LIGHT.error, "late vote")
            } else {
                (stage.colour(&theme::LIGHT), stage.name())
            };
            canvas.svg.circle(place(*node), 1.6, &theme::hex(colour), 1.0, &format!("node {node}: {name}"));
        }
        let mut sectors = directions.sectors.clone();
        sectors.sort_by(|a, b| b.2.total_cmp(&a.2));
        for (region, angle, _) in &sectors {
            let direction = Vec2::angled(*angle);
            let at = (
                middle.0 + f64::from(direction.x) * (rim + 8.0),
                middle.1 + f64::from(direction.y) * (rim + 8.0),
            );
            let anchor = match direction.x {
                x if x > 0.35 => Anchor::Start,
                x if x < -0.35 => Anchor::End,
                _ => Anchor::Middle,
            };
            canvas.svg.optional_text(
                (at.0, at.1 + 4.0),
                TextStyle::NOTE.at(anchor).halo(),
                &region_name(model, *region),
            );
        }
        canvas.top += 300.0;
        Some(canvas.finish(8.0, "The arrival time of a block at every node."))
    }
}
