//! The tables of `docs/validation.md`. Each lies between markers that name its check.
//!
//! The page is also the record of what was ever fitted: a row that is fitted there stays so, whatever its check says later.

mod roles;

use crate::check::{Expected, Outcome, Row};
use crate::known_misses;
use crate::studies::{END, START, table};
use roles::Role;
use sim_model::records::format::three_digits;
use std::ops::Range;

/// The name of the table that counts the others' rows.
const SUMMARY: &str = "predictions";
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

/// How many predictions hold, in each section that has some and on the whole page.
fn summary(page: &str) -> String {
    let sections = page.split("\n#").filter_map(|text| text.trim_start_matches(['#', ' ']).split_once('\n'));
    let rows = sections.chain([("**all**", page)]).filter_map(|(title, text)| {
        let counts = |role| {
            [rows_in(text, role).count(), rows_in(text, role).filter(|row| row.contains(MISS)).count()]
        };
        let [[predicted, missed], fitted, inputs] = [Role::Predicted, Role::Fitted, Role::Input].map(counts);
        let held = predicted - missed;
        let percent = (100 * held + predicted / 2).checked_div(predicted)?;
        let others = [fitted[0], inputs[0], missed + fitted[1] + inputs[1]].map(|count| count.to_string());
        Some(
            [title.to_owned(), format!("{held} of {predicted} ({percent} %)")]
                .into_iter()
                .chain(others)
                .collect(),
        )
    });
    table(&["section", "predictions that hold", "fitted rows", "inputs", "known misses in all rows"], rows)
}

/// The page with new tables for those of the checks that it names and that have measured something.
pub fn updated(page: &str, outcomes: &[Outcome]) -> String {
    let mut page = page.to_owned();
    for Outcome { check, finding } in outcomes {
        let Some(finding) = finding.as_ref().ok().filter(|finding| !finding.skipped) else { continue };
        let Some(old) = place(&page, check.name) else { continue };
        let rows = finding.rows.iter().filter(|row| !known_misses::is_pin(row)).map(|row| {
            let (role, case) = Role::of(check.name, &row.case);
            let was_fitted = rows_in(&page[old.clone()], Role::Fitted)
                .any(|line| line.starts_with(&format!("| {case} |")));
            let role = if was_fitted { Role::Fitted } else { role };
            let value = three_digits(row.measured) + if row.holds() { "" } else { MISS };
            vec![case.to_owned(), reference(row), value, row.unit.to_owned(), role.word().to_owned()]
        });
        let new = table(&[&format!("`{}`", check.name), "reference", "Lightcone", "unit", "role"], rows);
        page.replace_range(old, &new);
    }
    if let Some(old) = place(&page, SUMMARY) {
        page.replace_range(old, &summary(&page));
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Finding;
    use crate::checks::tails::BLOBS;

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
            let rows =
                cases.map(|(case, value)| Row::new(case, value, Expected::AtMost(5.0), "%", "")).to_vec();
            updated(page, &[Outcome { check, finding: Ok(Finding { rows, ..Finding::default() }) }])
        };
        let empty = format!("{START}{SUMMARY} -->\n{END}\n## Blobs\n{START}{} -->\n{END}\n", check.name);
        let predicted = with(&empty, "predicted: d");
        assert!(predicted.contains("| Blobs | 2 of 3 (67 %) | 0 | 1 | 2 |"), "{predicted}");
        let fitted = with(&predicted, "d, fitted");
        assert!(fitted.contains("| Blobs | 1 of 2 (50 %) | 1 | 1 | 2 |"), "{fitted}");
        assert_eq!(with(&fitted, "predicted: d"), fitted);
    }

    #[test]
    fn the_manual_counts_its_own_rows() {
        let page = include_str!("../../docs/validation.md").replace("\r\n", "\n");
        assert_eq!(page[place(&page, SUMMARY).expect("a summary")], summary(&page));
    }
}
