//! A defined metric in successive parts of the measured time, for the test of drift.

use super::statistic::{Accumulator, Term};
use crate::drift::{PARTS, Period, Series, Span};
use crate::tables::scan::Cell;
use sim_model::model::metrics::{MetricDefinition, MetricFormula, Statistic, Unit};
use sim_model::records::record::RunRecord;

/// The columns that can say when a row began. The first one that a table has is used.
const BEGINNINGS: [&str; 7] =
    ["submitted_ns", "started_ns", "asked_ns", "opened_ns", "at_ns", "slot_start_ns", "slot"];

/// The statistic of a metric's rows by the time at which they began.
pub(super) struct OverTime {
    /// The index of the column with that time, and its unit, ns.
    beginning: (usize, u64),
    period: Period,
    parts: Vec<(Span, Accumulator)>,
    /// It turns a time in ms into ns.
    factor: f64,
}

impl OverTime {
    /// Adds the column that it needs to those of the formula. It is `None` for a sum or a rate, and for a table of totals.
    pub fn new(
        definition: &MetricDefinition,
        formula: &mut MetricFormula,
        record: &RunRecord,
    ) -> Option<Self> {
        if matches!(definition.statistic, Statistic::Sum | Statistic::Rate) {
            return None;
        }
        let column = BEGINNINGS.into_iter().find_map(|name| formula.columns.index(name))?;
        let slot_ns = record.model.chains[0].consensus.interval_ns();
        let unit_ns = if formula.columns.used[column].unit == "ns" { 1 } else { slot_ns };
        let (measured, turns) = (record.measurement(0), Period::of_slots(record, 0).parts());
        let period = match definition.table.as_str() {
            _ if definition.describes_rollups() => {
                Period::of_time(record, record.planned_window_ns(0), PARTS)
            }
            // Users stop in the last measured slot.
            "transactions" => {
                Period::of_time(record, record.submission_window_ns(0), turns.saturating_sub(1))
            }
            _ => Period::of_time(record, [measured.from_ns, measured.to_ns], turns),
        };
        let parts = (0..period.parts()).map(|_| (Span::default(), Accumulator::new(definition.statistic)));
        let factor = if definition.unit == Unit::Milliseconds { 1e6 } else { 1.0 };
        Some(Self { beginning: (column, unit_ns), period, parts: parts.collect(), factor })
    }

    /// Adds a row. A time that was never reached is left out, so that the others still show a trend.
    pub fn add(&mut self, cells: &[&Cell], term: Term) {
        let (column, unit_ns) = self.beginning;
        let Cell::Integer(beginning) = cells[column] else { return };
        let at_ns = beginning.saturating_mul(unit_ns);
        if let Some(part) = self.period.part(at_ns).filter(|_| term.value.is_finite()) {
            self.parts[part].0.include(at_ns);
            self.parts[part].1.add(term);
        }
    }

    pub fn finish(self) -> Series {
        let Self { period, parts, factor, .. } = self;
        let point =
            |(span, rows): (Span, Accumulator)| Some((span.at_ns(0.5)?, rows.finish()?.number()? * factor));
        period.series(parts.into_iter().map(point))
    }
}
