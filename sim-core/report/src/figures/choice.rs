//! Which figures a report shows. The folder `plots` has all of them.

use super::{Figure, arms, changes, is_aside};
use crate::outcome::OutcomeTable;
use crate::plot::table::DataCell;
use crate::report::FIGURES_MAX;
use sim_model::records::record::RunRecord;

/// The figures of the chain itself.
const OF_CHAIN: [&str; 9] = [
    "time-breakdown",
    "propagation",
    "roofline",
    "timeline",
    "time-breakdown-by-region",
    "regions",
    "confirmation",
    "missed-votes",
    "gas",
];

/// The figures worth showing, in their order: at most eight, and none that is empty, constant or about an L1 that only carries
/// rollups.
pub fn chosen<'a>(records: &[RunRecord], outcome: &OutcomeTable, figures: &'a [Figure]) -> Vec<&'a Figure> {
    let of_main_metric = outcome.main_metric().and_then(|metric| metric.figure);
    let has_changes = figures.iter().any(|figure| figure.name == changes::NAME && !is_flat(figure));
    let is_off_subject = |figure: &Figure| match figure.name {
        // The table above it has the same values.
        arms::NAME => has_changes || outcome.arms.len() < 2,
        name => Some(name) != of_main_metric && is_aside(records) && OF_CHAIN.contains(&name),
    };
    figures.iter().filter(|figure| !is_off_subject(figure) && !is_flat(figure)).take(FIGURES_MAX).collect()
}

/// Whether what a figure is about is zero or constant.
fn is_flat(figure: &Figure) -> bool {
    let table = &figure.table;
    let column = |name: &str| {
        let at = table.columns.iter().position(|heading| heading == name);
        table.rows.iter().filter_map(move |row| row.get(at?))
    };
    let is_constant = |name: &str| column(name).all(|cell| Some(cell) == column(name).next());
    let is_zero = |cell: &DataCell| !matches!(cell, DataCell::Num(value) if *value != 0.0);
    match figure.name {
        "blobs" => {
            ["blobs", "price of blob gas (wei)"].into_iter().all(is_constant)
                || column("blobs").all(|cell| *cell == DataCell::Int(0))
        }
        "gas" => ["gas used (Mgas)", "base fee (gwei)"].into_iter().all(is_constant),
        "block-space" => {
            column("share of gas").filter(|cell| !is_zero(cell)).all(|cell| *cell == DataCell::Num(1.0))
        }
        _ => table.rows.iter().flatten().all(is_zero),
    }
}
