//! The page: one self-contained HTML file, and the same as JSON. It has no host details or wall time, so the same version
//! writes the same bytes.

use crate::check::{Finding, Outcome, Row, Verdict};
use crate::console::{expected, number};
use crate::known_misses;
use maud::{Html, html};
use serde_json::{Value, json};
use sim_report::report::document;

/// The page.
pub fn html(outcomes: &[Outcome], version: &str) -> String {
    let bad = outcomes.iter().filter(|o| o.verdict().is_bad()).count();
    let count = |wanted: Verdict| outcomes.iter().filter(|o| o.verdict() == wanted).count();
    let body = html! {
        h1 { "Held against theory and measurements" }
        p.detail {
            "Lightcone " (version) ". Each check puts one question to the simulator and states, before measuring, how far off \
             the answer may be and why. Most hold it against closed forms: they say that it does what its model should do. \
             Those of the part " em { "reality" } " hold it against published measurements: they say how far the model is \
             from the world. Misses are shown and explained."
        }
        p {
            strong {
                (outcomes.len()) " checks: " (count(Verdict::Holds)) " hold, " (count(Verdict::UnderstoodMiss))
                " understood misses, " (count(Verdict::Skipped)) " skipped, " (bad) " bad."
            }
            " Made by " code { "cargo run --release -p validation" } "."
        }
        div.checks {
            table {
                tr { @for head in ["Check", "Part", "Question", "Numbers", "Verdict"] { th { (head) } } }
                @for outcome in outcomes {
                    @let check = &outcome.check;
                    tr {
                        td { a href={ "#" (check.name) } { (check.name) } }
                        td { (check.family) }
                        td { (check.question) }
                        td.n { (outcome.finding.as_ref().map_or(0, |f| f.rows.len())) }
                        td { (verdict(outcome.verdict())) }
                    }
                }
            }
            @for outcome in outcomes { (section(outcome)) }
        }
    };
    document("Validation", "validation", body)
}

fn section(outcome: &Outcome) -> Html {
    let check = &outcome.check;
    html! {
        h2 id=(check.name) { (check.name) ": " (verdict(outcome.verdict())) }
        dl {
            dt { "Question" } dd { (check.question) }
            dt { "Expected" } dd { (check.expected) }
            dt { "Source" } dd { (check.source) }
            dt { "Tolerance" } dd { (check.tolerance) }
            @if let Some(why) = check.understood_miss { dt { "Why it misses" } dd { (why) } }
        }
        @match &outcome.finding {
            Err(error) => { p.bad { (error) } }
            Ok(finding) => {
                div.scroll { table {
                    tr { @for head in ["Case", "Measured", "Expected", "Unit", "Sample", ""] { th { (head) } } }
                    @for row in &finding.rows { (table_row(finding, row)) }
                } }
                @for note in &finding.notes { p.small { (note) } }
                // Drawn by our own plotter, which escapes its texts.
                @if let Some(plot) = &finding.plot { figure { (Html::from_already_escaped(plot.to_string())) } }
            }
        }
    }
}

fn table_row(finding: &Finding, row: &Row) -> Html {
    html! {
        tr class=[(!row.holds()).then_some("miss")] {
            td { (row.case) }
            td.n { (number(row.measured)) }
            td.n { (expected(&row.expected)) }
            td { (row.unit) }
            td { (row.sample) }
            td {
                @if row.holds() { span.holds { "ok" } }
                @else if known_misses::excuses(finding, row) { span.understood { "known miss" } }
                @else { span.bad { "miss" } }
            }
        }
    }
}

fn verdict(verdict: Verdict) -> Html {
    let class = match verdict {
        Verdict::Holds => "holds",
        Verdict::UnderstoodMiss | Verdict::Skipped => "understood",
        _ => "bad",
    };
    html! { span class=(class) { (verdict.words()) } }
}

/// The page's contents as JSON.
pub fn json(outcomes: &[Outcome], version: &str) -> String {
    let checks: Vec<Value> = outcomes
        .iter()
        .map(|outcome| {
            let check = &outcome.check;
            let (rows, notes, error) = match &outcome.finding {
                Ok(finding) => (&finding.rows[..], &finding.notes[..], None),
                Err(error) => (&[][..], &[][..], Some(error)),
            };
            let band = |row| known_misses::band(outcome.finding.as_ref().ok()?, row);
            let rows: Vec<Value> = rows
                .iter()
                .map(|row| json!({ "row": row, "holds": row.holds(), "known_miss": band(row) }))
                .collect();
            json!({
                "name": check.name, "family": check.family, "question": check.question,
                "expected": check.expected, "source": check.source, "tolerance": check.tolerance,
                "understood_miss": check.understood_miss, "verdict": outcome.verdict(),
                "rows": rows, "notes": notes, "error": error,
            })
        })
        .collect();
    let mut text = format!("{:#}", json!({ "version": version, "rung": 1, "checks": checks }));
    text.push('\n');
    text
}
