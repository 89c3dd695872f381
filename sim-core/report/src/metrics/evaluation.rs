//! The cells of a table's row, as expressions see them.

use crate::tables::scan::Cell;
use sim_model::kernel::expression::{Cells, Datum};
use sim_model::model::metrics::columns::ColumnDefinition;
use sim_model::model::metrics::expression::Type;

/// The cells of a row, in the order of `columns`.
#[derive(Clone, Copy)]
pub(super) struct ExpressionRow<'a> {
    pub columns: &'a [ColumnDefinition],
    pub cells: &'a [&'a Cell],
    /// If set, the times that are null take these values, by column, instead of infinity.
    pub earliest_ns: Option<&'a [f64]>,
    /// Whether `is_null` and `coalesce` still see such a time as null, as a filter needs it to leave the row out.
    pub keeps_nulls: bool,
}

impl<'a> Cells<'a> for ExpressionRow<'a> {
    fn cell(self, index: usize) -> Datum<'a> {
        let column = &self.columns[index];
        match self.cells[index] {
            Cell::Integer(number) => Datum::Number(*number as f64),
            Cell::Real(number) if number.is_finite() => Datum::Number(*number),
            Cell::Bool(truth) => Datum::Bool(*truth),
            Cell::Text(text) => Datum::Text(Some(text)),
            _ if column.kind == Type::Text => Datum::Text(None),
            _ if column.unit == "ns" => Datum::Number(self.earliest_ns.map_or(f64::INFINITY, |ns| ns[index])),
            _ => Datum::Null(column.name),
        }
    }

    fn with_nulls(self) -> Option<Self> {
        self.earliest_ns.filter(|_| self.keeps_nulls).map(|_| Self { earliest_ns: None, ..self })
    }
}

#[cfg(test)]
mod tests;
