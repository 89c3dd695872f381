//! The tables of `validation/report/README.md`, and their summary in `docs/trust.md`. Each lies between markers that name it.
//!
//! The report is also the record of what was ever fitted: a row that is fitted there stays so, whatever its check says later.

mod errors;
mod roles;

pub use errors::error_data;

use crate::check::{Expected, Outcome, Row};
use crate::known_misses;
use crate::studies::{END, START, table};
use roles::Role;
use sim_model::records::format::three_digits;
use std::ops::Range;

/// The names of the parts that summarise the checks' tables.
const SHARE: &str = "share";
const SUMMARY: &str = "predictions";
const ERRORS: &str = "model-error";
const MISS: &str = "†";

fn reference(row: &Row) -> String {
    match row.expected {
        Expected::Exactly(value) | Expected::Near { value, .. } | Expected::Factor { value, .. } => {
            three_digits(value)
        }
        Expected::AtLeast(low) => format!("at least {}", three_digits(low)),
        Expected::AtMost(high) => format!("at most {}", three_digits(high)),
        Expected::Within { low, high } => format!("{} to {}", three_digits(low), three_digits(high)),
    }
}

/// Where a table lies between its markers.
fn place(page: &str, name: &str) -> Option<Range<usize>> {
    let marker = format!("{START}{name} -->\n");
    let start = page.find(&marker)? + marker.len();
    Some(start..start + page[start..].find(END)?)
}

/// The rows with a role in a part of the page.
fn rows_in(text: &str, role: Role) -> impl Iterator<Item = &str> {
    let last_cell = format!("| {} |", role.word());
    text.lines().filter(move |line| line.ends_with(&last_cell))
}

/// How many of the rows with these roles hold, in a part of the page; `None` if it has none.
fn holding(text: &str, roles: &[Role]) -> Option<String> {
    let rows = || roles.iter().flat_map(|role| rows_in(text, *role));
    let (all, held) = (rows().count(), rows().filter(|row| !row.contains(MISS)).count());
    let percent = (100 * held + all / 2).checked_div(all)?;
    Some(format!("{held} of {all} ({percent} %)"))
}

/// The sentence that counts the predictions of the report.
fn share(page: &str) -> String {
    let held = holding(page, &[Role::Predicted]).unwrap_or_else(|| "none".to_owned());
    format!("**Of Lightcone's predictions of real measurements, {held} are within their tolerance.**\n")
}

/// The rows by their role, in each section that has some.
fn summary(page: &str) -> String {
    let sections = page.split("\n#").filter_map(|text| text.trim_start_matches(['#', ' ']).split_once('\n'));
    let rows = sections.filter_map(|(title, text)| {
        let shares = [holding(text, &[Role::Predicted]), holding(text, &[Role::CrossCheck, Role::BesideFit])];
        let counts = [Role::Fitted, Role::Input].map(|role| rows_in(text, role).count().to_string());
        let has_rows = shares.iter().any(Option::is_some);
        let cells = [title.to_owned()].into_iter().chain(shares.map(Option::unwrap_or_default)).chain(counts);
        has_rows.then(|| cells.collect())
    });
    let weaker = "cross-checks and rows beside a fit that hold";
    table(&["section", "predictions that hold", weaker, "fitted rows", "inputs"], rows)
}

/// The report with new tables for those of the checks that it names and that have measured something.
pub fn updated(page: &str, outcomes: &[Outcome]) -> String {
    let mut page = page.to_owned();
    for Outcome { check, finding } in outcomes {
        let Some(finding) = finding.as_ref().ok().filter(|finding| !finding.skipped) else { continue };
        let Some(old) = place(&page, check.name) else { continue };
        let rows = finding.rows.iter().filter(|row| !known_misses::is_pin(row)).map(|row| {
            let (role, case) = Role::of(check.name, row);
            let was_fitted = rows_in(&page[old.clone()], Role::Fitted)
                .any(|line| line.starts_with(&format!("| {case} |")));
            let role = if was_fitted { Role::Fitted } else { role };
            let value = three_digits(row.measured) + if row.holds() { "" } else { MISS };
            let figure = errors::figure(row).filter(|_| role == Role::Predicted);
            let figure = figure.map_or_else(String::new, |figure| figure.to_string());
            vec![case.to_owned(), reference(row), value, row.unit.to_owned(), figure, role.word().to_owned()]
        });
        let new = table(
            &[&format!("`{}`", check.name), "reference", "Lightcone", "unit", "kind of figure", "role"],
            rows,
        );
        page.replace_range(old, &new);
    }
    if let Some(old) = place(&page, SUMMARY) {
        let text = summary(&page);
        page.replace_range(old, &text);
    }
    page
}

/// A page of the manual with the count of the report's predictions, and with their model error.
pub fn with_totals(page: &str, report: &str) -> String {
    let mut page = page.to_owned();
    for (name, text) in [(SHARE, share(report)), (ERRORS, errors::error_table(report))] {
        if let Some(old) = place(&page, name) {
            page.replace_range(old, &text);
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::{Evidence, Finding};
    use crate::checks::tails::BLOBS;
    use sim_report::metrics::Quantity;
    use sim_report::model_error::{self, FigureKind, ModelError};

    #[test]
    fn a_table_replaces_its_predecessor_and_marks_a_miss() {
        let check = BLOBS;
        let rows = vec![
            Row::new("near", 3.0, Expected::AtMost(5.0), "%", ""),
            Row::new("far", 7.0, Expected::AtMost(5.0), "%", ""),
        ];
        let outcomes = [Outcome { check, finding: Ok(Finding { rows, ..Finding::default() }) }];
        let page = format!("Before\n{START}{} -->\nold\n{END}\n{START}other -->\nkept\n{END}\n", check.name);
        let new = updated(&page, &outcomes);
        assert!(
            new.starts_with("Before\n") && new.ends_with(&format!("kept\n{END}\n")) && !new.contains("old"),
            "{new}"
        );
        assert_eq!(
            new.lines().filter(|line| line.contains('†')).map(|line| &line[..5]).collect::<Vec<_>>(),
            ["| far"]
        );
        assert_eq!(updated(&new, &outcomes), new);
    }

    #[test]
    fn a_fitted_row_never_counts_as_a_prediction_again() {
        let check = BLOBS;
        let with = |page: &str, last: &str| {
            let cases = [("a", 3.0), ("predicted: b", 7.0), ("mostly input: c", 7.0), (last, 3.0)];
            let rows = cases
                .map(|(case, value)| {
                    Row::new(case, value, Expected::AtMost(5.0), "%", "").counts_as(Evidence::Other)
                })
                .to_vec();
            updated(page, &[Outcome { check, finding: Ok(Finding { rows, ..Finding::default() }) }])
        };
        let empty = format!("{START}{SUMMARY} -->\n{END}\n## Blobs\n{START}{} -->\n{END}\n", check.name);
        let predicted = with(&empty, "predicted: d");
        assert!(predicted.contains("| Blobs | 2 of 3 (67 %) |  | 0 | 1 |"), "{predicted}");
        let fitted = with(&predicted, "d, fitted");
        assert!(fitted.contains("| Blobs | 1 of 2 (50 %) |  | 1 | 1 |"), "{fitted}");
        assert_eq!(with(&fitted, "predicted: d"), fitted);
    }

    #[test]
    fn only_predictions_of_measured_values_make_the_model_error() {
        let (near, tail) =
            (Expected::Near { value: 10.0, tolerance: 3.0 }, Evidence::Tail(Quantity::Propagation));
        let rows = [
            ("a", 12.0, near, tail),
            ("b", 5.0, near, tail),
            ("c", 30.0, near, tail),
            ("bound", 1.0, Expected::AtMost(10.0), tail),
            ("fitted: d", 10.0, near, tail),
            ("input: e", 10.0, near, tail),
            ("another simulator", 10.0, near, Evidence::CrossCheck),
            ("another day", 10.0, near, Evidence::BesideFit),
        ];
        let rows = rows.map(|(case, value, expected, evidence)| {
            Row::new(case, value, expected, "", "").counts_as(evidence)
        });
        let finding = Ok(Finding { rows: rows.to_vec(), ..Finding::default() });
        let page =
            updated(&format!("{START}{} -->\n{END}\n", BLOBS.name), &[Outcome { check: BLOBS, finding }]);
        assert_eq!(holding(&page, &[Role::Predicted]).unwrap(), "2 of 4 (50 %)");
        // The factors are 1.2, 2 and 3.
        let figure = FigureKind { quantity: Quantity::Propagation, is_tail: true };
        assert_eq!(
            serde_json::from_str::<Vec<ModelError>>(&error_data(&page)).unwrap(),
            [ModelError { figure, cases: 3, typical_factor: 2.0, worst_factor: 3.0 }]
        );
    }

    #[test]
    fn the_summaries_and_the_model_error_follow_from_the_rows_of_the_report() {
        let report = include_str!("../report/README.md").replace("\r\n", "\n");
        let trust = include_str!("../../docs/trust.md").replace("\r\n", "\n");
        let advice = "run `validation` with `--manual`, `--trust` and `--model-error`, as in its README";
        assert!(place(&report, SUMMARY).is_some());
        assert!([SHARE, ERRORS].iter().all(|name| place(&trust, name).is_some()));
        assert!(updated(&report, &[]) == report, "{advice}");
        assert!(with_totals(&trust, &report) == trust, "{advice}");
        assert_eq!(model_error::DATA.replace("\r\n", "\n"), error_data(&report), "{advice}");
    }
}
