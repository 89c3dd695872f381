//! What `run` prints about its result.

use crate::commands::WARNINGS_SHOWN;
use crate::wrap;
use sim_core::{Analysis, RunRecord};
use sim_report::report::warnings;
use sim_report::{rollups, slots};
use std::io::Write;

/// The most limits that are printed for arms other than the base.
const LIMITS_SHOWN: usize = 3;
/// What the line `Bottleneck:` means for a metric that has none.
const NO_DIRECTION: &str =
    "Neither more nor less of this metric is better, so this only names what moves it, not a limit.";

/// The answer, on one screen unless `details` are wanted.
pub fn answer(
    records: &[RunRecord],
    analysis: &Analysis,
    question: &str,
    ranges: &[String],
    details: bool,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let Analysis { answer, table, .. } = analysis;
    writeln!(out, "{}\n", analysis.sentence(question))?;
    let slots = slots::figures(&records[0], &analysis.arms[0]);
    let width = wrap::terminal_width().unwrap_or(u16::MAX.into());
    writeln!(out, "{table:width$}\n\n{}\n{}\n", table.subject().unwrap_or_default(), table.precision())?;
    if !ranges.is_empty() {
        writeln!(out, "{}\n", ranges.join("\n"))?;
    }
    if !slots.is_empty() {
        let seed = if table.seeds.len() > 1 { ", with the first seed" } else { "" };
        writeln!(out, "The slots of the base{seed}. Times count from the slot's start.")?;
        let width = slots.iter().map(|row| row.label.chars().count()).max().unwrap_or(0);
        for row in slots {
            writeln!(
                out,
                "  {:6}  {:width$}  {}",
                if row.is_input { "input" } else { "result" },
                row.label,
                row.value
            )?;
        }
        writeln!(out)?;
    }
    if details {
        writeln!(out, "{answer}")?;
    } else {
        // Scripts read this line, so it stays where the metric has no bottleneck.
        let evidence = if analysis.has_bottleneck() { &answer.evidence } else { NO_DIRECTION };
        writeln!(out, "{}\n  {evidence}", answer.bottleneck)?;
        let base = analysis.arms.first().map(|base| &base.name);
        let (of_base, of_others): (Vec<_>, Vec<_>) =
            analysis.found.limits.iter().partition(|limit| limit.arms.first() == base);
        let seed = if table.seeds.len() > 1 { ", with the first seed" } else { "" };
        writeln!(out, "In the base{seed}:")?;
        let limits = of_base.iter().map(|limit| limit.sentence(limit.arms.len()));
        let finality = (!answer.finality.is_empty()).then(|| answer.finality.clone());
        for sentence in answer.base.iter().cloned().chain(limits).chain(finality) {
            writeln!(out, "  {sentence}")?;
        }
        if !of_others.is_empty() {
            writeln!(out, "In other arms{seed}:")?;
        }
        for limit in of_others.iter().take(LIMITS_SHOWN) {
            writeln!(out, "  {}", limit.sentence(analysis.arms.len()))?;
        }
    }
    let [warnings, remarks] = warnings::with_remarks(analysis);
    let shown = if details { warnings.len() } else { WARNINGS_SHOWN };
    for warning in warnings.iter().take(shown) {
        writeln!(out, "warning: {warning}")?;
    }
    if warnings.len() > shown {
        writeln!(out, "The report and `--details` have all {} warnings.", warnings.len())?;
    }
    remarks.iter().filter(|_| details).try_for_each(|remark| writeln!(out, "note: {remark}"))
}

/// What was run: the `records`, of `runs` in all, in `seconds` of wall time.
pub fn work(
    records: &[RunRecord],
    runs: usize,
    seconds: f64,
    details: bool,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let events: u64 = records.iter().map(|r| r.events).sum();
    let further = match runs - records.len() {
        0 => String::new(),
        more => format!(", with {more} more for further seeds and probes"),
    };
    let noun = if records.len() == 1 { "run" } else { "runs" };
    writeln!(out, "\n{} {noun}, {events} events, {seconds:.1} s{further}", records.len())?;
    if records.iter().any(|r| r.blocks.iter().any(|b| b.recorded.is_some())) {
        writeln!(out, "{}", recorded_line(&records[0]))?;
    }
    records.iter().filter(|_| details).flat_map(rollups::lines).try_for_each(|line| writeln!(out, "{line}"))
}

/// How many recorded blocks matched their headers.
fn recorded_line(record: &RunRecord) -> String {
    let verdicts = || record.blocks.iter().filter_map(|b| b.verified_header);
    let (matched, all) = (verdicts().filter(|v| *v).count(), verdicts().count());
    let without = record.blocks.iter().filter(|b| b.recorded.is_some()).count() - all;
    let rest = if without > 0 { format!("; {without} more without headers") } else { String::new() };
    if all == 0 {
        return format!("recorded blocks: {without}, without headers");
    }
    format!("recorded blocks: {matched} of {all} match gas, bloom and receipts of their headers{rest}")
}
