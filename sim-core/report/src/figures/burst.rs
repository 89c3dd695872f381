//! Prices and inclusion during a demand burst, arm by arm.

use super::{Figure, grid};
use crate::burst::{self, BurstSummary, INCLUSION_SLOTS};
use crate::plot::canvas::Canvas;
use crate::plot::scale::Scale;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series};
use sim_model::kernel::stats::Sample;
use sim_model::records::record::RunRecord;
use sim_model::workload::params::Group;

/// Slots of submissions per point.
const BIN_SLOTS: u64 = 4;

/// Median price that a group's transactions paid, by the time of their submission: (s, gwei).
fn series(record: &RunRecord, group: Group) -> Vec<Option<[f64; 2]>> {
    let Some((_, slot_ns, last_slot)) = burst::burst_of(record) else { return Vec::new() };
    let bin_ns = BIN_SLOTS * slot_ns;
    let mut bins = vec![Vec::new(); (last_slot / BIN_SLOTS + 1) as usize];
    for transaction in record.all_transactions().filter(|t| t.chain == 0 && t.group == Some(group)) {
        if let Some(bin) = bins.get_mut((transaction.submitted_ns / bin_ns) as usize) {
            bin.extend(burst::price_wei(record, &transaction));
        }
    }
    let point = |(n, prices): (usize, Vec<u64>)| {
        let middle_s = (n as f64 + 0.5) * bin_ns as f64 / 1e9;
        let median = prices.into_iter().map(Some).collect::<Sample>().percentile(500)?;
        Some([middle_s, median as f64 / 1e9])
    };
    bins.into_iter().enumerate().map(point).collect()
}

/// The numbers of all arms.
fn table(arms: &[(&RunRecord, BurstSummary)]) -> DataTable {
    let mut table = DataTable::new([
        "arm",
        "group",
        "submitted in the burst",
        "included before",
        "included in the burst",
        "median price before (gwei)",
        "median price in the burst (gwei)",
        "spill-over",
        "median delay before (s)",
        "median delay in the burst (s)",
        "isolation index",
        "utilisation in the burst",
    ]);
    let gwei = |wei: Option<u64>| DataCell::maybe(wei.map(|wei| wei as f64 / 1e9));
    let seconds = |ns: Option<u64>| DataCell::maybe(ns.map(|ns| ns as f64 / 1e9));
    for (record, summary) in arms {
        for group in summary.groups.iter().filter(|g| g.before.submitted + g.burst.submitted > 0) {
            table.push(vec![
                DataCell::Text(record.model.name.clone()),
                DataCell::Text(group.group.to_owned()),
                DataCell::Int(group.burst.submitted),
                DataCell::Num(group.before.inclusion),
                DataCell::Num(group.burst.inclusion),
                gwei(group.before.median_price_wei),
                gwei(group.burst.median_price_wei),
                DataCell::maybe(group.spill_over),
                seconds(group.before.median_delay_ns),
                seconds(group.burst.median_delay_ns),
                DataCell::maybe(summary.isolation),
                DataCell::Num(summary.utilisation[1]),
            ]);
        }
    }
    table
}

/// The figure; `None` where no arm has an application in demand.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let arms: Vec<(&RunRecord, BurstSummary)> =
        records.iter().filter_map(|record| Some((record, burst::summarise(record)?))).collect();
    let (first, _) = arms.first()?;
    let (first_burst, slot_ns, last_slot) = burst::burst_of(first)?;
    let mut canvas = Canvas::column(
        "Who pays for a burst of demand",
        &format!(
            "Median price paid, by time of submission; the burst lasts from {} to {} s",
            first_burst.from_ns / 1_000_000_000,
            first_burst.until_ns / 1_000_000_000
        ),
    );
    canvas.legend(&grid::legend(records));
    let x = Scale::Linear { low: 0.0, high: (slot_ns * last_slot) as f64 / 1e9 };
    for (group, label) in [(Group::Unrelated, "unrelated pay"), (Group::Hot, "bursting pay")] {
        // Runs without a burst have no line, and the others keep their colours.
        let lines = records.iter().enumerate().map(|(n, record)| Series::line(n, series(record, group)));
        let chart = Chart::new(Axis::fixed("time", "s", x), Axis::log(label, "gwei"), lines);
        if chart.points().any(|[_, price]| price > 0.0) {
            chart.draw(&mut canvas, 190.0);
        }
    }
    Some(Figure {
        name: "burst",
        title: "Who pays for a burst of demand".to_owned(),
        see: "If unrelated transactions pay as much as the bursting ones, one application's demand raises the price for all \
             users. If the line stays flat in the upper panel and rises in the lower one, the fee market isolates the burst. \
             Medians cover included transactions only; the table gives their share."
            .to_owned(),
        how: format!(
            "Base fee, surcharge and tip per gas, of user transactions on the canonical chain, in bins of {BIN_SLOTS} slots. \
             Spill-over: median in the burst over the median before, of transactions included within {INCLUSION_SLOTS} slots. \
             Isolation index: 1 - (spill-over of the unrelated - 1) / (that of the bursting - 1), left out where the bursting \
             pay no more than before."
        ),
        svg: canvas.finish(8.0, "Median price paid over time, by arm, for unrelated and bursting transactions."),
        table: table(&arms),
    })
}
