//! The numbers of runs side by side, with their differences from the first.
//!
//! Numbers are taken over the slots whose block is known in all runs, so that none is ahead of another.

use super::format;
use crate::{Model, Snapshot};
use sim_engine::simulation::snapshot::{BlockSummary, DurationHistogram, SlotClock, Throughput};
use sim_report::plot::table as plot;
use sim_report::plot::table::DataTable;
use std::collections::BTreeMap;

/// A row of numbers, one per run.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Its label.
    pub name: String,
    /// The unit of the exported numbers; empty for words.
    pub unit: String,
    /// By run.
    pub cells: Vec<Cell>,
}

/// A number of a run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Cell {
    /// The formatted value.
    pub text: String,
    /// In the row's unit.
    pub value: Option<f64>,
    /// (Run - base) / base, for all but the baseline.
    pub change: Option<f64>,
}

/// The kind of a row's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// Times, ns.
    Time,
    /// A count of a unit, in the thousands or millions.
    Rate(&'static str),
}

impl Measure {
    fn text(self, value: f64) -> String {
        match self {
            Self::Time => format::duration(value as u64),
            Self::Rate("gas/s") => format!("{}gas/s", format::prefixed(value)),
            Self::Rate(unit) => format!("{} {unit}", format::prefixed(value)),
        }
    }

    /// The unit of an exported number, and its size in the row's unit.
    fn unit(self) -> (&'static str, f64) {
        match self {
            Self::Time => ("ms", 1e6),
            Self::Rate(unit) => (unit, 1.0),
        }
    }
}

/// A row of quantities: the first is the baseline's.
pub fn row(name: &str, values: &[Option<f64>], measure: Measure) -> Row {
    let base = values.first().copied().flatten();
    let (unit, per_unit) = measure.unit();
    let cell = |(index, value): (usize, &Option<f64>)| Cell {
        text: value.map_or_else(|| "-".to_owned(), |v| measure.text(v)),
        value: value.map(|v| v / per_unit),
        change: match (base, value) {
            (Some(base), Some(value)) if index > 0 && base != 0.0 => Some((value - base) / base),
            _ => None,
        },
    };
    Row { name: name.to_owned(), unit: unit.to_owned(), cells: values.iter().enumerate().map(cell).collect() }
}

/// A row of words.
pub fn words(name: &str, texts: impl Iterator<Item = String>) -> Row {
    let cells = texts.map(|text| Cell { text, value: None, change: None }).collect();
    Row { name: name.to_owned(), unit: String::new(), cells }
}

/// The rows under the names of the runs, for export.
pub fn data(names: &[String], rows: &[Row]) -> DataTable {
    let changes = names.iter().skip(1).map(|name| format!("{name}: change (%)"));
    let heads = ["quantity".to_owned(), "unit".to_owned()];
    let mut table = DataTable::new(heads.into_iter().chain(names.iter().cloned()).chain(changes));
    for row in rows {
        let value = |cell: &Cell| match cell.value {
            Some(value) => plot::DataCell::Num(value),
            None if row.unit.is_empty() => plot::DataCell::Text(cell.text.clone()),
            None => plot::DataCell::Empty,
        };
        let change = |cell: &Cell| plot::DataCell::maybe(cell.change.map(|share| share * 100.0));
        let heads = [&row.name, &row.unit].map(|text| plot::DataCell::Text(text.clone()));
        let changes = row.cells.iter().skip(1).map(change);
        table.push(heads.into_iter().chain(row.cells.iter().map(value)).chain(changes).collect());
    }
    table
}

/// The numbers of runs at one time, with their models.
pub fn rows(snapshots: &[&Snapshot], models: &[&Model]) -> Vec<Row> {
    let blocks = common(snapshots);
    let median = |f: &dyn Fn(&BlockSummary) -> Option<u64>| -> Vec<Option<f64>> {
        blocks.iter().map(|of_run| middle(of_run.iter().filter_map(|b| f(b)))).collect()
    };
    // As in the report: the chain's blocks over all completed slots after the warm-up.
    let rate = |f: &dyn Fn(&Throughput) -> f64| -> Vec<Option<f64>> {
        let carried = |(snapshot, model): (&&Snapshot, &&Model)| {
            SlotClock::of(snapshot, model)?.measured_rate().as_ref().map(f)
        };
        snapshots.iter().zip(models).map(carried).collect()
    };
    let waits = |pick: &dyn Fn(&Snapshot) -> Vec<DurationHistogram>, permille: u32| -> Vec<Option<f64>> {
        let wait = |s: &&Snapshot| {
            let mut sum = DurationHistogram::default();
            pick(s).iter().for_each(|h| sum.merge(h));
            sum.percentile(permille).map(|ns| ns as f64)
        };
        snapshots.iter().map(wait).collect()
    };
    vec![
        row("network: to 95 % of nodes, median", &median(&|b| b.network_ns[2]), Measure::Time),
        row("execution, median", &median(&|b| Some(b.execution_ns).filter(|ns| *ns > 0)), Measure::Time),
        row("executed by 95 % of nodes, median", &median(&|b| b.executed_ns[2]), Measure::Time),
        row("final at 95 % of nodes, median", &median(&|b| b.final_ns[2]), Measure::Time),
        row("gas per second", &rate(&|r| r.gas), Measure::Rate("gas/s")),
        row("transactions per second", &rate(&|r| r.transactions), Measure::Rate("tx/s")),
        row(
            "included txs: inclusion, median",
            &waits(&|s| s.confirmation.included.clone(), 500),
            Measure::Time,
        ),
        row("included txs: finality, p95", &waits(&|s| s.confirmation.finalised.clone(), 950), Measure::Time),
        words("slots compared", blocks.iter().map(|b| format::count(b.len() as u64))),
        words("digest so far", snapshots.iter().map(|s| s.digest.to_string()[..12].to_owned())),
    ]
}

/// By run: its blocks of the slots for which every run has a block that 95 % of the nodes hold.
fn common<'a>(snapshots: &[&'a Snapshot]) -> Vec<Vec<&'a BlockSummary>> {
    let by_slot = |s: &&'a Snapshot| -> BTreeMap<u32, &'a BlockSummary> {
        let known = s.blocks.iter().filter(|b| b.network_ns[2].is_some());
        known.map(|b| (b.key.slot, &**b)).collect()
    };
    let all: Vec<BTreeMap<u32, &BlockSummary>> = snapshots.iter().map(by_slot).collect();
    let shared = |slot: &u32| all.iter().all(|run| run.contains_key(slot));
    all.iter().map(|run| run.iter().filter(|(slot, _)| shared(slot)).map(|(_, b)| *b).collect()).collect()
}

fn middle(values: impl Iterator<Item = u64>) -> Option<f64> {
    let mut values: Vec<u64> = values.collect();
    let at = values.len().checked_sub(1)? / 2;
    Some(*values.select_nth_unstable(at).1 as f64)
}
