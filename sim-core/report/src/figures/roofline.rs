//! Execution time per wire byte compared with the network's capacity.

use super::Figure;
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::Scale;
use crate::plot::svg::{Anchor, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{line, theme};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::{Sample, percentile};
use sim_model::records::format;
use sim_model::records::record::{BlockRecord, NodeBlockRecord, Part, Resource, RunRecord};
use sim_model::records::rows::{counts, is_broadcast};
use sim_model::records::verdict::groups;

/// One block's dot.
struct Dot {
    arm: usize,
    slot: u32,
    /// Execution at the median node per wire byte, ns/byte.
    intensity: f64,
    /// `scheduled_ns` (speed 1) per wire byte, ns/byte.
    reference: f64,
    /// Publication to arrival at 95 % of the nodes, per wire byte, ns/byte.
    network: Option<f64>,
    /// Wire bytes over publication to verified by 95 %, Mbit/s.
    pace: Option<f64>,
}

/// The figure; `None` where no measured block has both size and execution time.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let dots: Vec<Dot> = records.iter().enumerate().flat_map(|(arm, record)| dots(arm, record)).collect();
    if dots.is_empty() {
        return None;
    }
    let base = records.first()?;
    // Ridges of the baseline: where execution per byte equals network time per byte.
    let machine = median_uplink_bps(base).map(|bps| 8e9 / bps);
    let network = median(dots.iter().filter(|d| d.arm == 0).filter_map(|d| d.network));

    let mut table = DataTable::new([
        "arm",
        "slot",
        "execution at the median node (ns/byte)",
        "execution at speed 1 (ns/byte)",
        "network to p95 (ns/byte)",
        "achieved pace (Mbit/s)",
    ]);
    for d in &dots {
        table.push(vec![
            DataCell::Text(records[d.arm].model.name.clone()),
            DataCell::Int(d.slot.into()),
            DataCell::Num(d.intensity),
            DataCell::Num(d.reference),
            DataCell::maybe(d.network),
            DataCell::maybe(d.pace),
        ]);
    }

    // Converts ns per byte to Mbit/s.
    let pace = |ns_per_byte: f64| 8e3 / ns_per_byte;
    let mut canvas = Canvas::column(
        "Roofline: network time versus execution time",
        "Each dot is a block; left of a ridge the network takes longer, right of it execution",
    );
    let mut legend: Vec<LegendItem> = Vec::new();
    for (n, r) in records.iter().enumerate().filter(|(n, _)| dots.iter().any(|d| d.arm == *n)) {
        legend.push(LegendItem::new(&r.model.name, theme::series_colour(n), Swatch::Dot));
    }
    legend.push(LegendItem::new(
        "roof: execution alone",
        theme::resource_colour(Resource::Execution),
        Swatch::Line(""),
    ));
    if machine.is_some() {
        legend.push(LegendItem::new(
            "roof: one copy over the median uplink",
            theme::resource_colour(Resource::Uplink),
            Swatch::Line(""),
        ));
    }
    if network.is_some() {
        legend.push(LegendItem::new(
            "measured: the baseline's network to p95, median block",
            theme::resource_colour(Resource::Uplink),
            Swatch::Line("6 4"),
        ));
    }
    canvas.legend(&legend);
    let ridges = [machine, network];
    let x = Scale::log_around(dots.iter().map(|d| d.intensity).chain(ridges.into_iter().flatten()));
    let roofs = ridges.into_iter().flatten().map(|ns| pace(ns) * 2.0);
    let y = Scale::log_around(dots.iter().filter_map(|d| d.pace).chain(roofs));
    let panel = Panel::below(&mut canvas, 240.0, x, y);

    let ((left, right), (floor, ceiling)) = (x.ends(), y.ends());
    if let Some(ridge) = network.or(machine) {
        let at = panel.px(ridge);
        canvas.svg.rect((panel.left, panel.top, at - panel.left, panel.height), "#eef5fb", "");
        canvas.svg.rect((at, panel.top, panel.right() - at, panel.height), "#fdf3e9", "");
    }
    panel.draw_y(&mut canvas.svg, "bytes over the time until 95 % have verified them (Mbit/s)");
    panel.draw_x(&mut canvas.svg, "execution per byte on the wire (ns/byte)");
    // The execution roof, cut at the panel's edges.
    let (from, to) = (left.max(8e3 / ceiling), right.min(8e3 / floor));
    if from < to {
        let ends = [Some((from, pace(from))), Some((to, pace(to)))];
        line::draw(&mut canvas.svg, &panel, &ends, theme::resource_colour(Resource::Execution), 2.0, "");
    }
    for (ridge, dash) in [(machine, ""), (network, "6 4")] {
        let Some(ridge) = ridge else { continue };
        let colour = theme::resource_colour(Resource::Uplink);
        line::draw(
            &mut canvas.svg,
            &panel,
            &[Some((left, pace(ridge))), Some((ridge, pace(ridge)))],
            colour,
            2.0,
            dash,
        );
        let at = panel.px(ridge);
        canvas.svg.line((at, panel.py(pace(ridge))), (at, panel.bottom()), theme::FAINT_INK, 1.2, "2 3");
    }
    for d in &dots {
        let Some(achieved) = d.pace else { continue };
        let tip = format!(
            "{}, slot {}: {} ns/byte, {} Mbit/s",
            records[d.arm].model.name,
            d.slot,
            format::three_digits(d.intensity),
            format::three_digits(achieved)
        );
        let at = (panel.px(d.intensity), panel.py(achieved));
        canvas.svg.circle(at, 4.5, theme::series_colour(d.arm), 0.8, &tip);
    }
    // Last, to stay on top of the dots.
    for (ridge, label) in [(machine, "machine's ridge"), (network, "network's ridge")] {
        let Some(ridge) = ridge else { continue };
        let (at, y) = (panel.px(ridge), panel.py(pace(ridge)) - 9.0);
        let text = format!("{label}: {} ns/byte", format::three_digits(ridge));
        let near_end = panel.right() - at < theme::text_width(&text, theme::TICK_SIZE) + 10.0;
        let (anchor, shift) = if near_end { (Anchor::End, -6.0) } else { (Anchor::Start, 6.0) };
        canvas.svg.optional_text((at + shift, y), TextStyle::NOTE.at(anchor).halo(), &text);
    }
    if let Some(ridge) = network.or(machine) {
        let (at, y) = (panel.px(ridge), panel.bottom() - 10.0);
        let style = TextStyle::NOTE.bold().halo();
        if at - panel.left > 120.0 {
            let colour = theme::resource_colour(Resource::Uplink);
            canvas.svg.optional_text((panel.left + 8.0, y), style.colour(colour), "network dominates");
        }
        if panel.right() - at > 120.0 {
            let style = style.at(Anchor::End).colour(theme::resource_colour(Resource::Execution));
            canvas.svg.optional_text((panel.right() - 8.0, y), style, "execution dominates");
        }
    }
    Some(Figure {
        name: "roofline",
        title: "Roofline: network time versus execution time".to_owned(),
        see: "If a block lies left of the network's ridge, it takes longer to propagate than to execute, so more bandwidth (for \
             small blocks, lower latency) is likely to help more than faster execution. Right of the ridge the reverse holds. No \
             dot can lie above the execution roof; the distance below the solid roofs is due to latency, queueing and copies to \
             other peers. The further apart the two ridges are, the more network time goes to overhead beyond a single copy."
            .to_owned(),
        how: "Horizontal axis: the time the median observed node needs to execute the block, over its bytes on the wire (the \
             table also has the reference core's). The machine's ridge is the time of one byte on the median node's uplink: a \
             network that needs a single copy cannot beat it. The network's ridge is the median over the baseline's blocks of \
             (arrival at 95 % of the nodes - publication) / bytes: the execution per byte at which executing takes as long as \
             propagation; it contains latency, so it moves left for larger blocks. Ridges and roofs are the baseline's. Both axes \
             are logarithmic."
            .to_owned(),
        svg: canvas.finish(8.0, "Blocks by execution time per wire byte and achieved pace, with ridges."),
        table,
    })
}

fn dots(arm: usize, record: &RunRecord) -> Vec<Dot> {
    let mut dots = Vec::new();
    for group in groups(record) {
        let Some(block) = record.blocks.get(group[0].block as usize) else { continue };
        if !counts(block) || block.size_bytes == 0 || is_broadcast(record, block.chain) {
            continue;
        }
        let bytes = block.size_bytes as f64;
        let execution_ns = executed_ns(group).unwrap_or(block.execution.scheduled_ns);
        if execution_ns == 0 {
            continue;
        }
        let published = block.published_ns.saturating_sub(block.slot_start_ns);
        let after =
            |quantile: Option<u64>| quantile.map(|ns| ns.saturating_sub(published)).filter(|&ns| ns > 0);
        dots.push(Dot {
            arm,
            slot: block.slot,
            intensity: execution_ns as f64 / bytes,
            reference: block.execution.scheduled_ns as f64 / bytes,
            network: after(block.arrival_quantiles_ns[2]).map(|ns| ns as f64 / bytes),
            pace: after(quantile_95(block)).map(|ns| bytes * 8e3 / ns as f64),
        });
    }
    dots
}

fn quantile_95(block: &BlockRecord) -> Option<u64> {
    block.verified_quantiles_ns[2]
}

/// Median over observed nodes of the time spent executing the block; the proposer, who executes it while
/// building, is left out.
fn executed_ns(group: &[NodeBlockRecord]) -> Option<u64> {
    let executed = group.iter().filter(|nb| nb.verified_ns.is_some());
    let times: Sample =
        executed.map(|nb| nb.to_verified.get(Part::Execution)).filter(|&ns| ns > 0).map(Some).collect();
    times.percentile(500)
}

fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect();
    values.cold_sort_by(f64::total_cmp);
    percentile(&values, 0, 500)
}

/// Median over nodes of the scaled uplink rate, bit/s.
fn median_uplink_bps(record: &RunRecord) -> Option<f64> {
    let scale = record.model.network.bandwidth_scale_ppm as f64 / 1e6;
    let rate =
        |class: u32| record.model.nodes.hardware.get(class as usize).map(|(c, _)| c.up_bps as f64 * scale);
    median(record.nodes.iter().filter_map(|n| rate(n.class))).filter(|bps| *bps > 0.0)
}
