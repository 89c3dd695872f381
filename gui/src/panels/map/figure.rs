//! The map as numbers and as a drawing.

use super::Map;
use crate::nodes::Stage;
use crate::view::Exportable;
use sim_core::live::change::{class_name, region_name};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_engine::simulation::snapshot::NO_SENDER;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::map::{MapMarker, colour_bar, draw};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;

impl Exportable for Map {
    fn stem(&self) -> &'static str {
        "nodes"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let (model, placement, block) = (scene.model()?, scene.placement()?, scene.block()?);
        let mut table = DataTable::new([
            "node",
            "region",
            "hardware",
            "stage",
            "first copy from",
            "arrived (ms)",
            "executed (ms)",
            "voted (ms)",
            "final (ms)",
            "selected",
        ]);
        let since =
            |ns: u64| DataCell::maybe((ns > 0).then(|| ns.saturating_sub(block.slot_start_ns) as f64 / 1e6));
        let snapshot = scene.snapshot();
        for (index, state) in snapshot.states.iter().enumerate() {
            let node = index as u32 * snapshot.states_every;
            let class = usize::from(placement.classes[node as usize]);
            let stage = if state.down { "down" } else { Stage::of(state, scene.shown_ns).0.name() };
            let sender =
                if state.sender == NO_SENDER { DataCell::Empty } else { DataCell::Int(state.sender.into()) };
            let selected = scene.selection.nodes.contains(&node);
            table.push(vec![
                DataCell::Int(node.into()),
                DataCell::Text(region_name(model, placement.regions[node as usize].into())),
                DataCell::Text(class_name(model, class)),
                DataCell::Text(stage.to_owned()),
                sender,
                since(state.arrived_ns),
                since(state.executed_ns),
                since(state.voted_ns),
                since(state.final_ns),
                DataCell::Text(if selected { "yes" } else { "" }.to_owned()),
            ]);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let (model, block) = (scene.model()?, scene.block()?);
        let snapshot = scene.snapshot();
        let since = format::duration(scene.shown_ns.saturating_sub(block.slot_start_ns));
        let executes = snapshot.regions.iter().any(|r| r.executed > 0);
        let what = if executes { "executed" } else { "received" };
        let mut canvas = Canvas::column(
            &format!("Block {} by region", block.height),
            &format!(
                "{since} into slot {}: share of each region's nodes that have {what} it",
                block.key.slot
            ),
        );
        colour_bar(&mut canvas, &format!("{what} by"), "0 %", "100 %");
        let most = snapshot.regions.iter().map(|r| r.nodes).max().unwrap_or(1).max(1);
        let mut places = Vec::new();
        let regions = model.network.latency.regions.iter().zip(&snapshot.regions);
        for (region, progress) in regions.filter(|(_, progress)| progress.nodes > 0) {
            let done = if executes { progress.executed } else { progress.arrived };
            let share = f64::from(done) / f64::from(progress.nodes);
            places.push(MapMarker {
                name: format::name(&region.name),
                note: format!("{}, {}", format::plural(progress.nodes, "node"), format::percent(share)),
                latitude: region.latitude_mdeg as f64 / 1e3,
                longitude: region.longitude_mdeg as f64 / 1e3,
                radius: 2.0 + 8.0 * (f64::from(progress.nodes) / f64::from(most)).sqrt(),
                colour: paper::sequential(share),
            });
        }
        draw(&mut canvas, &places);
        Some(canvas.finish(8.0, "World map of a block's propagation by region."))
    }
}
