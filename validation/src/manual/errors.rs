//! The model error of each kind of figure, from the predictions in the page's tables.

use super::roles::Role;
use super::{MISS, rows_in};
use crate::check::{Evidence, Expected, Row};
use crate::studies::table;
use sim_model::kernel::stats::quantile;
use sim_report::metrics::Quantity;
use sim_report::model_error::{FigureKind, ModelError};

/// The factor of a prediction of zero.
const FACTOR_MAX: f64 = 1_000.0;

/// The kind of figure to whose error a prediction contributes. One that is compared with a bound or a range has no factor.
pub(super) fn figure(row: &Row) -> Option<FigureKind> {
    let has_value =
        matches!(row.expected, Expected::Exactly(_) | Expected::Near { .. } | Expected::Factor { .. });
    match row.evidence {
        Evidence::Typical(quantity) if has_value => Some(FigureKind { quantity, is_tail: false }),
        Evidence::Tail(quantity) if has_value => Some(FigureKind { quantity, is_tail: true }),
        _ => None,
    }
}

/// The factor between the two numbers in a row of a table, if the row has this kind of figure.
fn factor(row: &str, figure: FigureKind) -> Option<f64> {
    let cells: Vec<&str> = row.split('|').map(str::trim).collect();
    let [_, _, reference, value, _, kind, ..] = cells[..] else { return None };
    let ratio = value.trim_end_matches(MISS).parse::<f64>().ok()? / reference.parse::<f64>().ok()?;
    (kind == figure.to_string()).then(|| ratio.abs().max(ratio.abs().recip()).min(FACTOR_MAX))
}

/// A factor with one decimal, or with two where it is close to 1.
fn rounded(factor: f64) -> f64 {
    let scale = if factor < 1.1 { 100.0 } else { 10.0 };
    (factor * scale).round() / scale
}

fn errors(page: &str) -> Vec<ModelError> {
    let error = |figure: FigureKind| {
        let factors: Vec<f64> =
            rows_in(page, Role::Predicted).filter_map(|row| factor(row, figure)).collect();
        Some(ModelError {
            figure,
            cases: factors.len() as u32,
            typical_factor: rounded(quantile(&factors, 0.5)?),
            worst_factor: rounded(quantile(&factors, 1.0)?),
        })
    };
    let figures = Quantity::ALL
        .iter()
        .flat_map(|&quantity| [false, true].map(|is_tail| FigureKind { quantity, is_tail }));
    figures.filter_map(error).collect()
}

/// The errors as a table for the page.
pub(super) fn error_table(page: &str) -> String {
    let rows = errors(page).into_iter().map(|ModelError { figure, cases, typical_factor, worst_factor }| {
        vec![figure.to_string(), cases.to_string(), typical_factor.to_string(), worst_factor.to_string()]
    });
    table(&["kind of figure", "cases", "typical factor", "worst factor"], rows)
}

/// The errors as the text of `sim-core/data/model-error.json`.
pub fn error_data(page: &str) -> String {
    let lines: Vec<String> = errors(page)
        .iter()
        .map(|error| serde_json::to_string(error).expect("numbers can be written"))
        .collect();
    format!("[\n{}\n]\n", lines.join(",\n"))
}
