//! What happened in each slot, from its start to finality: one panel per run.

use super::Figure;
use super::grid::{PanelGrid, names, whose};
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::{Scale, TimeUnit};
use crate::plot::svg::{Anchor, Svg, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::records::format;
use sim_model::records::record::{BlockRecord, RunRecord};

/// More slots than this would be thinner than a pixel or two.
const MOST_SLOTS: usize = 160;
/// Colours of the stages: publish, arrival p50, arrival p95, verified p95.
const STAGES: [(&str, &str); 4] = [
    ("published", "#c9ced4"),
    ("arrived at 50 %", "#62a8dc"),
    ("arrived at 95 %", "#0b4f8a"),
    ("verified by 95 %", "#e06c10"),
];

/// When the stages of a block ended, and when it was final at 95 %, ns after the slot's start.
fn times(b: &BlockRecord) -> [Option<u64>; 5] {
    [
        Some(b.published_ns.saturating_sub(b.slot_start_ns)),
        b.arrival_quantiles_ns[0],
        b.arrival_quantiles_ns[2],
        b.verified_quantiles_ns[2],
        b.final_quantiles_ns[2],
    ]
}

/// Deadline and end of a run's slots, where they are near its data.
fn limits(run: &RunRecord, longest_ns: u64) -> Vec<(u64, &'static str)> {
    let Some(consensus) = run.model.chains.first().map(|c| &c.consensus) else { return Vec::new() };
    consensus.deadlines().into_iter().filter(|(ns, _)| *ns <= longest_ns.saturating_mul(2)).collect()
}

/// The last blocks of a run's first chain.
fn last_slots(run: &RunRecord) -> Vec<&BlockRecord> {
    let mut all: Vec<&BlockRecord> = run.blocks.iter().filter(|b| b.chain == 0).collect();
    all.split_off(all.len().saturating_sub(MOST_SLOTS))
}

/// The figure for the first chain of every run; `None` without blocks.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let runs: Vec<(&RunRecord, Vec<&BlockRecord>)> =
        records.iter().map(|run| (run, last_slots(run))).collect();
    let cut =
        runs.iter().any(|(run, blocks)| run.blocks.iter().filter(|b| b.chain == 0).count() > blocks.len());
    let all = || runs.iter().flat_map(|(_, blocks)| blocks.iter().copied());
    let (first, last) = (all().map(|b| b.slot).min()?, all().map(|b| b.slot).max()?);
    let longest = all().flat_map(times).flatten().max()?;
    let shown =
        runs.iter().flat_map(|(run, _)| limits(run, longest)).map(|(ns, _)| ns).chain([longest]).max()?;
    let unit = TimeUnit::for_max(shown);

    let mut table = DataTable::new([
        "arm".to_owned(),
        "slot".to_owned(),
        "on the canonical chain".to_owned(),
        "measured".to_owned(),
        format!("published ({})", unit.name),
        format!("arrived at 50 % ({})", unit.name),
        format!("arrived at 95 % ({})", unit.name),
        format!("verified by 95 % ({})", unit.name),
        format!("final at 95 % ({})", unit.name),
    ]);
    let yes = |value: bool| DataCell::Text(if value { "yes" } else { "no" }.to_owned());
    for (run, blocks) in &runs {
        for b in blocks {
            let name = DataCell::Text(run.model.name.clone());
            let mut row = vec![name, DataCell::Int(b.slot.into()), yes(b.canonical), yes(b.measured)];
            row.extend(times(b).map(|t| DataCell::maybe(t.map(|ns| unit.of(ns)))));
            table.push(row);
        }
    }

    let whose = whose(records, "Every run");
    let subtitle =
        format!("{whose}; time since the start of the slot ({}), each bar starts there", unit.name);
    let mut canvas = Canvas::column("What happens in a slot", &subtitle);
    let mut legend: Vec<LegendItem> =
        STAGES.iter().map(|&(label, colour)| LegendItem::new(label, colour, Swatch::Square)).collect();
    if all().all(|b| b.verified_quantiles_ns[2].is_none()) {
        legend.pop();
    }
    if all().any(|b| b.final_quantiles_ns[2].is_some()) {
        legend.push(LegendItem::new("final at 95 %", theme::INK, Swatch::Line("")));
    }
    if all().any(|b| b.is_stale()) {
        legend.push(LegendItem::new("stale block", theme::LIMIT, Swatch::Dot));
    }
    if records.len() > 1 && runs.iter().any(|(run, _)| !limits(run, longest).is_empty()) {
        legend.push(LegendItem::new("attestation deadline, next slot", theme::LIMIT, Swatch::Line("5 4")));
    }
    canvas.legend(&legend);
    let x = Scale::Linear { low: f64::from(first) - 0.7, high: f64::from(last) + 0.7 };
    let grid = PanelGrid::new(&mut canvas, names(records), 220.0, x, Scale::from_zero(unit.of(shown)));
    grid.axes(&mut canvas.svg, &format!("time since the start of the slot ({})", unit.name), "slot");
    for (panel, (run, blocks)) in grid.panels.iter().zip(&runs) {
        let limits = limits(run, longest);
        draw(&mut canvas.svg, panel, blocks, run.measurement(0).first_slot - 1, unit);
        for (ns, label) in limits {
            let y = panel.py(unit.of(ns));
            canvas.svg.line((panel.left, y), (panel.right(), y), theme::LIMIT, 1.2, "5 4");
            if records.len() == 1 {
                let style = TextStyle::NOTE.at(Anchor::End).colour(theme::LIMIT).halo();
                canvas.svg.optional_text((panel.right() - 2.0, y - 5.0), style, label);
            }
        }
    }
    let cut = if cut { format!(" The last {MOST_SLOTS} slots are shown.") } else { String::new() };
    let several = records.iter().any(|run| run.model.chains.len() > 1);
    let chain = if several { " The first chain is shown." } else { "" };
    Some(Figure {
        name: "timeline",
        title: "What happens in a slot".to_owned(),
        see: "If a bar crosses the attestation deadline, the block loses votes. The tallest segment is the largest part of the \
             delay for the slowest nodes. If the bars grow from slot to slot, a backlog is building up."
            .to_owned(),
        how: format!(
            "Stacked from the slot's start: the block is handed to the network, has arrived at half and at 95 % \
             of the nodes, is executed by 95 %; the line marks finality at 95 %. Stages that end before the one \
             below them are hidden behind it.{cut}{chain}"
        ),
        svg: canvas.finish(8.0, "Per slot: publication, arrival, verification, finality."),
        table,
    })
}

/// The slots of a run.
fn draw(svg: &mut Svg, panel: &Panel, blocks: &[&BlockRecord], warm_up: u32, unit: TimeUnit) {
    if let Some(end) = blocks.iter().map(|b| b.slot).filter(|slot| *slot <= warm_up).max() {
        let to = panel.px(f64::from(end) + 0.5);
        svg.rect((panel.left, panel.top, to - panel.left, panel.height), theme::SHADE, "warm-up");
        if to - panel.left > 54.0 {
            svg.optional_text((panel.left + 5.0, panel.top + 14.0), TextStyle::NOTE, "warm-up");
        }
    }
    let (low, high) = panel.x.ends();
    let width = (panel.width / (high - low) * 0.72).min(26.0);
    for b in blocks {
        let middle = panel.px(f64::from(b.slot));
        let mut from = 0_u64;
        for ((label, colour), end) in STAGES.into_iter().zip(times(b)) {
            let Some(end) = end else { continue };
            if end > from {
                let (low, high) = (panel.py(unit.of(from)), panel.py(unit.of(end)));
                let tip = format!("slot {}: {label} after {}", b.slot, format::duration(end));
                svg.rect((middle - width / 2.0, high, width, low - high), colour, &tip);
                from = end;
            }
        }
        if let Some(end) = b.final_quantiles_ns[2] {
            let y = panel.py(unit.of(end));
            svg.line((middle - width / 2.0, y), (middle + width / 2.0, y), theme::INK, 2.5, "");
        }
        if b.is_stale() {
            let radius = 4.0_f64.min(width / 2.0 + 1.0);
            svg.circle((middle, panel.bottom() - 6.0), radius, theme::LIMIT, 1.0, "stale block");
        }
    }
}
