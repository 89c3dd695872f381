//! The crossover as numbers and as a drawing.

use super::{Crossover, Dot, chart, dots, headline, trail};
use crate::view::Exportable;
use sim_core::live::scene::Scene;
use sim_model::records::record::Resource;
use sim_report::plot::canvas::{Canvas, LegendItem, Swatch};
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme as paper;

impl Exportable for Crossover {
    fn stem(&self) -> &'static str {
        "crossover"
    }

    fn numbers(&self, scene: &Scene) -> Option<DataTable> {
        let blocks = &scene.snapshot().blocks;
        let mut table = DataTable::new([
            "block",
            "slot",
            "network (ms)",
            "execution (ms)",
            "network / execution",
            "size (kB)",
            "gas (Mgas)",
        ]);
        for dot in dots(scene.snapshot()).iter().rev() {
            let Some(block) = blocks.iter().find(|b| b.key == dot.key) else { continue };
            table.push(vec![
                DataCell::Int(block.height.into()),
                DataCell::Int(block.key.slot.into()),
                DataCell::Num(dot.network_ms),
                DataCell::Num(dot.execution_ms),
                DataCell::Num(dot.network_ms / dot.execution_ms),
                DataCell::Num(block.size_bytes as f64 / 1e3),
                DataCell::Num(block.gas_used as f64 / 1e6),
            ]);
        }
        Some(table)
    }

    fn drawing(&self, scene: &Scene) -> Option<String> {
        let dots = dots(scene.snapshot());
        dots.first()?;
        let mut canvas =
            Canvas::column("Network or execution?", &format!("Each dot is a block. {}", headline(scene)));
        let colours = [Resource::Uplink, Resource::Execution].map(paper::resource_colour);
        canvas.legend(&[
            LegendItem::new("below: propagation takes longer than execution", colours[0], Swatch::Square),
            LegendItem::new("above: execution takes longer than propagation", colours[1], Swatch::Square),
        ]);
        let panel = chart(vec![trail(&dots)], []).draw(&mut canvas, 420.0);
        for (index, Dot { key, network_ms, execution_ms, age }) in dots.iter().enumerate() {
            let at = (panel.px(*network_ms), panel.py(*execution_ms));
            let colour = paper::sequential(f64::from(*age) * 0.9);
            let newest = index + 1 == dots.len();
            let tip =
                format!("slot {}: network {network_ms:.1} ms, execution {execution_ms:.1} ms", key.slot);
            canvas.svg.circle(at, if newest { 6.0 } else { 4.0 }, &colour, 1.0, &tip);
            if newest {
                let style = TextStyle::NOTE.at(Anchor::Start).halo();
                canvas.svg.text((at.0 + 10.0, at.1 + 4.0), style, &format!("slot {}", key.slot));
            }
        }
        Some(canvas.finish(8.0, "Execution time against network time, one dot per block."))
    }
}
