//! Rollups: what users wait for, blobs and their price, and what the number of rollups changes.

use super::Figure;
use super::grid::{self, PanelGrid};
use crate::derivation;
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::Scale;
use crate::plot::svg::{Anchor, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Rule, Series, theme};
use crate::rollups::{self, LABELS};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::Sample;
use sim_model::records::record::{BlobBlockRecord, RunRecord};

/// The label of a transaction at a node that derived it from the L1.
const DERIVED: &str = "derived";

/// Name of a panel, its run and fleet, and the samples of its labels and of nodes that derive it.
type Drawn<'a> = (String, &'a RunRecord, String, Vec<(&'static str, Sample)>);

/// Time to each label: one panel per run and fleet.
pub fn labels(records: &[RunRecord]) -> Option<Figure> {
    let several = records.iter().any(|run| run.rollups.fleets.len() > 1);
    let mut all: Vec<Drawn<'_>> = Vec::new();
    for run in records {
        for summary in rollups::fleets(run) {
            let derived = derivation::summarise(run, summary.fleet).map(|derived| (DERIVED, derived.since));
            let fleet = summary.fleet.name.clone();
            let labels = LABELS.into_iter().zip(summary.labels).chain(derived).collect();
            let name = match (several, records.len()) {
                (true, 1) => fleet.clone(),
                (true, _) => format!("{}: {fleet}", run.model.name),
                _ => run.model.name.clone(),
            };
            all.push((name, run, fleet, labels));
        }
    }
    let samples = || all.iter().flat_map(|(.., labels)| labels).map(|(_, sample)| sample);
    let longest = samples().filter_map(|s| s.values().last().copied()).max()?;
    let heads = ["arm", "fleet", "label", "p50 (s)", "p95 (s)", "p99 (s)", "transactions", "without it"];
    let mut table = DataTable::new(heads);
    let seconds = |ns: u64| ns as f64 / 1e9;
    for (_, run, fleet, labels) in &all {
        for (label, sample) in labels {
            let [p50, p95, p99] = [500, 950, 990].map(|p| DataCell::maybe(sample.percentile(p).map(seconds)));
            let counts = [DataCell::Int(sample.len()), DataCell::Int(sample.missing())];
            let names = [run.model.name.as_str(), fleet, label].map(|name| DataCell::Text(name.to_owned()));
            table.push(names.into_iter().chain([p50, p95, p99]).chain(counts).collect());
        }
    }
    let whose = grid::whose(records, "Every run");
    let subtitle = format!("{whose}; share of transactions (%) by time since submission, at the user's node");
    let mut canvas = Canvas::column("What users of rollups wait for", &subtitle);
    // Labels that nobody got, such as proofs where there are none, have no line.
    let shown = LABELS.into_iter().chain([DERIVED]).enumerate().filter(|(_, label)| {
        all.iter()
            .flat_map(|(.., labels)| labels)
            .any(|(name, sample)| name == label && !sample.values().is_empty())
    });
    let legend: Vec<LegendItem> =
        shown.map(|(n, l)| LegendItem::new(l, theme::series_colour(n), Swatch::Line(""))).collect();
    canvas.legend(&legend);
    let shortest = samples().filter_map(|s| s.values().first().copied()).min().unwrap_or(1);
    let x = Scale::log_around([seconds(shortest.max(1)), seconds(longest)].into_iter());
    let names = all.iter().map(|(name, ..)| name.clone()).collect();
    let grid = PanelGrid::new(&mut canvas, names, 220.0, x, Scale::Linear { low: 0.0, high: 100.0 });
    grid.axes(&mut canvas.svg, "transactions (%)", "time since submission (s)");
    for (panel, (.., labels)) in grid.panels.iter().zip(&all) {
        for (n, (_, sample)) in labels.iter().enumerate() {
            Series::cumulative(n, sample, seconds).draw(&mut canvas.svg, panel);
        }
    }
    Some(Figure {
        name: "rollup-labels",
        title: "What users of rollups wait for".to_owned(),
        see: "The gap between two curves is the extra wait for the later stage: from soft to posted, the wait for the batch; \
             from L1-final to proven, the proof and its window."
            .to_owned(),
        how: "Measured transactions that were not dropped; those that never got a label count in the share. Soft: \
              the sequencer's confirmation is at the user's RPC node. Posted: that node has executed the L1 block \
              with the batch. L1-final: that block is final there. Proven: the proof's L1 block is final there and \
              the window over, which is added by rule. Derived, where there are nodes that take only what is on the L1: such a \
              node has executed the transaction's block."
            .to_owned(),
        svg: canvas.finish(8.0, "Cumulative distributions of the time to each label, by run and fleet."),
        table,
    })
}

/// Blobs and the price of blob gas, slot by slot, all arms.
pub fn blobs(records: &[RunRecord]) -> Option<Figure> {
    let blob_blocks = |run: &RunRecord| -> Vec<BlobBlockRecord> {
        run.rollups.blob_blocks.iter().filter(|b| b.canonical && b.chain == 0).cloned().collect()
    };
    let arms: Vec<(&RunRecord, Vec<BlobBlockRecord>)> =
        records.iter().map(|run| (run, blob_blocks(run))).collect();
    let all = || arms.iter().flat_map(|(_, blocks)| blocks);
    let (first, most) = (all().next()?, all().map(|b| b.max).max()?);
    let mut table = DataTable::new(["arm", "slot", "blobs", "price of blob gas (wei)", "excess (blob gas)"]);
    for (run, blocks) in &arms {
        for b in blocks {
            table.push(vec![
                DataCell::Text(run.model.name.clone()),
                DataCell::Int(b.slot.into()),
                DataCell::Int(b.blobs.into()),
                DataCell::Num(b.blob_fee_wei as f64),
                DataCell::Int(b.excess),
            ]);
        }
    }
    let mut canvas = Canvas::column("Blobs and their price", "Blocks on the L1's canonical chain");
    canvas.legend(&grid::legend(records));
    let chart = |y: Axis, value: fn(&BlobBlockRecord) -> f64| {
        let lines = arms.iter().enumerate();
        let lines =
            lines.map(|(n, (_, blocks))| Series::line(n, blocks.iter().map(|b| [b.slot.into(), value(b)])));
        Chart::new(Axis::from_zero("slot", ""), y, lines)
    };
    chart(Axis::fixed("blobs in the block", "", Scale::from_zero(most.into())), |b| b.blobs.into())
        .rules([first.target, first.max].map(|blobs| Rule::Level(blobs.into())))
        .draw(&mut canvas, 170.0);
    chart(Axis::log("price of blob gas", "wei"), |b| b.blob_fee_wei as f64).draw(&mut canvas, 170.0);
    Some(Figure {
        name: "blobs",
        title: "Blobs and their price".to_owned(),
        see: "Blocks above the target raise the price, blocks below it lower it. If blocks reach the upper dashed line, blob \
             capacity is exhausted, and batches wait for blob space or for a lower price."
            .to_owned(),
        how: "As recorded in the blocks, warm-up included; excess and price follow EIP-4844 with the schedule in the plan. \
             Dashed: target and maximum."
            .to_owned(),
        svg: canvas.finish(8.0, "Blobs per block and price of blob gas by slot."),
        table,
    })
}

/// Results by number of rollups, one point per arm.
pub fn scale(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new([
        "arm",
        "rollups",
        "used",
        "posted",
        "with unposted data",
        "executed transactions",
        "posted transactions",
        "data cost per tx (gwei)",
        "blob bytes per second",
        "batch bytes per second",
        "target capacity (bytes/s)",
        "maximum capacity (bytes/s)",
        "events",
        "simulator memory for rollups (bytes)",
    ]);
    let (mut points, mut names) = (Vec::new(), Vec::new());
    for run in records {
        let Some(data) = rollups::data(run) else { continue };
        let fleets = rollups::fleets(run);
        let sum = |get: &dyn Fn(&rollups::FleetSummary<'_>) -> u64| fleets.iter().map(get).sum::<u64>();
        let total = sum(&|f| f.fleet.rollups);
        let (used, posted) = (sum(&|f| f.fleet.active), sum(&|f| f.fleet.posted_something));
        let cost_wei: f64 = fleets.iter().map(|f| f.data_cost_wei).sum();
        let (executed, on_l1) = (sum(&|f| f.fleet.included), sum(&|f| f.posted_transactions));
        table.push(vec![
            DataCell::Text(run.model.name.clone()),
            DataCell::Int(total),
            DataCell::Int(used),
            DataCell::Int(posted),
            DataCell::Int(sum(&|f| f.fleet.waiting_to_post)),
            DataCell::Int(executed),
            DataCell::Int(on_l1),
            DataCell::maybe((on_l1 > 0).then(|| cost_wei / 1e9 / on_l1 as f64)),
            DataCell::Num(data.blob_bytes_per_s),
            DataCell::Num(data.payload_bytes_per_s),
            DataCell::Int(data.bound_bytes_per_s[0]),
            DataCell::Int(data.bound_bytes_per_s[1]),
            DataCell::Int(run.events),
            DataCell::Int(sum(&|f| f.fleet.heap_bytes)),
        ]);
        points.push((total as f64, [used, posted], on_l1 as f64 / (executed as f64).max(1.0)));
        names.push((total, run.model.name.as_str()));
    }
    let apart = points.iter().any(|p| p.0 != points[0].0);
    if !apart {
        return None;
    }
    points.cold_sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut canvas =
        Canvas::column("What the number of rollups changes", "One point per arm; same demand in all");
    canvas.legend(&[
        LegendItem::new("used", theme::series_colour(3), Swatch::Dot),
        LegendItem::new("with a batch on the L1", theme::series_colour(1), Swatch::Dot),
    ]);
    let x = Scale::log_around(points.iter().map(|p| p.0));
    let upper = Panel::below(&mut canvas, 190.0, x, Scale::log_around(points.iter().map(|p| p.0)));
    upper.draw_y(&mut canvas.svg, "rollups");
    upper.draw_x(&mut canvas.svg, "number of rollups");
    let lower = Panel::below(&mut canvas, 150.0, x, Scale::Linear { low: 0.0, high: 100.0 });
    lower.draw_y(&mut canvas.svg, "executed transactions that are on the L1 (%)");
    lower.draw_x(&mut canvas.svg, "number of rollups");
    for (total, counts, share) in &points {
        for (count, colour) in counts.iter().zip([theme::series_colour(3), theme::series_colour(1)]) {
            canvas.svg.circle((upper.px(*total), upper.py(*count as f64)), 5.0, colour, 1.0, "");
        }
        let at = (lower.px(*total), lower.py(share * 100.0));
        canvas.svg.circle(at, 5.0, theme::INK, 1.0, &format!("{:.1} %", share * 100.0));
    }
    // Names of the arms at their numbers of rollups, neighbours at two heights.
    names.cold_sort_by_key(|(total, _)| *total);
    for (n, same) in names.chunk_by(|a, b| a.0 == b.0).enumerate() {
        let x = upper.px(same[0].0 as f64).clamp(upper.left + 40.0, upper.right() - 40.0);
        for (row, (_, name)) in same.iter().enumerate() {
            let y = upper.bottom() - 8.0 - 13.0 * (row as f64 + 3.0 * (n % 2) as f64);
            canvas.svg.optional_text((x, y), TextStyle::NOTE.at(Anchor::Middle).halo(), name);
        }
    }
    Some(Figure {
        name: "rollup-scale",
        title: "What the number of rollups changes".to_owned(),
        see: "If the points in the lower panel fall, rollups that post separately are queueing for blob space."
            .to_owned(),
        how: "Counts cover the whole run. Used: sent at least one transaction; the others are not simulated. Memory is what the \
             arrays hold, states not counted."
            .to_owned(),
        svg: canvas.finish(8.0, "Rollups used and posted, and share of transactions posted, by number of rollups."),
        table,
    })
}
