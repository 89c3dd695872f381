//! Share of nodes having the block over the time since the slot's start.

use super::{Figure, grid};
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::{Scale, TimeUnit};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{line, theme};
use sim_model::kernel::stats::Sample;
use sim_model::records::latency::timed_node_blocks;
use sim_model::records::record::{BlockRecord, NodeBlockRecord, RunRecord};
use sim_model::records::rows::is_broadcast;

const ARRIVED_DASH: &str = "5 3";

/// The figure; `None` without measured blocks.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let sample = |record: &RunRecord, f: fn(&NodeBlockRecord) -> Option<u64>| -> Sample {
        let since =
            |(nb, b): (&NodeBlockRecord, &BlockRecord)| f(nb).map(|ns| ns.saturating_sub(b.slot_start_ns));
        timed_node_blocks(record).map(since).collect()
    };
    // (arm, name, colour, dash, sample)
    let mut curves = Vec::new();
    for (n, record) in records.iter().enumerate() {
        let executes = timed_node_blocks(record).any(|(_, b)| !is_broadcast(record, b.chain));
        curves.push((n, "arrived", sample(record, |nb| nb.arrived_ns)));
        if executes {
            curves.push((n, "verified", sample(record, |nb| nb.verified_ns)));
        }
    }
    curves.retain(|(_, _, sample)| !sample.values().is_empty());
    let longest = curves.iter().filter_map(|(_, _, s)| s.values().last().copied()).max()?;
    // One straggler must not squeeze the curves into a corner.
    let usual = curves.iter().filter_map(|(_, _, s)| s.percentile(990)).max().unwrap_or(longest);
    let shown = longest.min(usual.saturating_mul(2));
    let unit = TimeUnit::for_max(shown);

    let names =
        curves.iter().map(|(n, stage, _)| format!("{} {stage} ({})", records[*n].model.name, unit.name));
    let mut table = DataTable::new(std::iter::once("share of nodes (%)".to_owned()).chain(names));
    for share in 0..=100 {
        let values =
            curves.iter().map(|(_, _, s)| DataCell::maybe(s.percentile(share * 10).map(|ns| unit.of(ns))));
        table.push(std::iter::once(DataCell::Int(share.into())).chain(values).collect());
    }

    // With so many runs that colours repeat, dashes distinguish runs and each stage needs a panel of its own.
    let apart = records.len() > theme::COLOURS;
    let subtitle = if apart {
        "Share of nodes that hold the block, and that have executed it"
    } else {
        "Share of nodes that hold the block (dashed) and have executed it (solid)"
    };
    let mut canvas = Canvas::column("How fast a block reaches the nodes", subtitle);
    let mut legend = grid::legend(records);
    for (label, dash) in [("arrived", ARRIVED_DASH), ("verified", "")] {
        if !apart && curves.iter().any(|(_, stage, _)| *stage == label) {
            legend.push(LegendItem::new(label, theme::FAINT_INK, Swatch::Line(dash)));
        }
    }
    canvas.legend(&legend);
    let stages: &[&[&str]] = if apart { &[&["arrived"], &["verified"]] } else { &[&["arrived", "verified"]] };
    for stages in stages {
        let drawn = || curves.iter().enumerate().filter(|(_, (_, stage, _))| stages.contains(stage));
        if drawn().next().is_none() {
            continue;
        }
        let (x, y) = (Scale::from_zero(unit.of(shown)), Scale::Linear { low: 0.0, high: 100.0 });
        let panel = Panel::below(&mut canvas, if apart { 160.0 } else { 220.0 }, x, y);
        let what = if apart {
            format!("nodes where it has {} (%)", stages[0])
        } else {
            "nodes (%), all measured blocks".to_owned()
        };
        panel.draw_y(&mut canvas.svg, &what);
        panel.draw_x(&mut canvas.svg, &format!("time since the start of the slot ({})", unit.name));
        for (c, (n, stage, _)) in drawn() {
            let end = panel.x.ends().1;
            let point = |row: &Vec<DataCell>| match (&row[0], &row[c + 1]) {
                (DataCell::Int(share), DataCell::Num(time)) if *time <= end => Some((*time, *share as f64)),
                _ => None,
            };
            let points: Vec<_> = table.rows.iter().map(point).collect();
            let dash = if !apart && *stage == "arrived" { ARRIVED_DASH } else { theme::series_dash(*n) };
            line::draw(&mut canvas.svg, &panel, &points, theme::series_colour(*n), 2.0, dash);
        }
    }
    let cut = if shown < longest { " The axis ends at twice the slowest 99th percentile." } else { "" };
    Some(Figure {
        name: "propagation",
        title: "How fast a block reaches the nodes".to_owned(),
        see: "The gap between a dashed and a solid line of one colour is execution; the distance of the dashed line from zero \
             is building and the network. If an arm's curve lies further left, its change speeds up delivery; if the curve does \
             not move, the changed resource is not the bottleneck."
            .to_owned(),
        how: format!(
            "Over all pairs of a measured block (stale or not) and an observed node; percentiles by \
             nearest rank, every percent; pairs that never happened count in the share, so a curve may end \
             below 100 %.{cut}"
        ),
        svg: canvas.finish(8.0, "Cumulative distribution of block arrival and verification times."),
        table,
    })
}
