//! What `run` prints about its result.

use crate::commands::print_warnings;
use crate::wrap;
use sim_core::{Analysis, RunRecord};
use sim_report::answer::calls;
use sim_report::report::warnings;
use sim_report::{model_error, rollups, slots};
use std::io::Write;

/// What the line `Bottleneck:` means for a metric that has none.
const NO_DIRECTION: &str =
    "Neither more nor less of this metric is better, so this only names what moves it, not a limit.";

/// The sentence, the table of its metric, the bottleneck, the model error and the warnings. `ranges` are sentences on other network
/// models. With `details`, the table is whole, and all findings and warnings follow.
pub fn answer(
    records: &[RunRecord],
    analysis: &Analysis,
    question: &str,
    ranges: &[String],
    details: bool,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let Analysis { answer, table, .. } = analysis;
    let shown = if details { table.clone() } else { table.brief() };
    let width = wrap::terminal_width().unwrap_or(u16::MAX.into());
    writeln!(out, "{}\n\n{shown:width$}\n\n{}\n", analysis.sentence(question), table.precision())?;
    if details {
        findings(&records[0], analysis, out)?;
    } else {
        // Scripts read this line, so it stays where the metric has no bottleneck.
        let evidence = if analysis.has_bottleneck() { &answer.evidence } else { NO_DIRECTION };
        writeln!(out, "{}\n  {evidence}", answer.bottleneck)?;
        // A contract's bottleneck is its most contended slot, which no probe finds.
        calls::sentences(&records[0]).iter().try_for_each(|sentence| writeln!(out, "  {sentence}"))?;
    }
    writeln!(out, "{}", model_error::line(table.main_metric()))?;
    ranges.iter().try_for_each(|range| writeln!(out, "{range}"))?;
    if details {
        let [all, remarks] = warnings::with_remarks(analysis);
        all.iter().try_for_each(|warning| writeln!(out, "warning: {warning}"))?;
        return remarks.iter().try_for_each(|remark| writeln!(out, "note: {remark}"));
    }
    if let Some(note) =
        table.main_metric().and_then(|metric| slots::single_slot_note(metric, &records[0].model))
    {
        writeln!(out, "note: {note}")?;
    }
    print_warnings(&warnings::printed(analysis), out)
}

/// The definition of the metric, the slots of the `base`, and the answer in words.
fn findings(base: &RunRecord, analysis: &Analysis, out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "{}\n", analysis.table.subject().unwrap_or_default())?;
    let slots = slots::figures(base, &analysis.arms[0]);
    if !slots.is_empty() {
        let seed = if analysis.table.seeds.len() > 1 { ", with the first seed" } else { "" };
        writeln!(out, "The slots of the baseline{seed}. Times count from the slot's start.")?;
        let width = slots.iter().map(|row| row.label.chars().count()).max().unwrap_or(0);
        for row in slots {
            let origin = if row.is_input { "input" } else { "result" };
            writeln!(out, "  {origin:6}  {:width$}  {}", row.label, row.value)?;
        }
        writeln!(out)?;
    }
    writeln!(out, "{}", analysis.answer)
}

/// What was run: the `records`, of `runs` in all, of which the cache had `found`, in `seconds` of wall time.
pub fn work(
    records: &[RunRecord],
    runs: usize,
    found: usize,
    seconds: f64,
    details: bool,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    // A forecast has no events.
    let events = match records.iter().map(|r| r.events).sum::<u64>() {
        0 => String::new(),
        count => format!(", {count} events"),
    };
    let further = match runs - records.len() {
        0 => String::new(),
        more => format!(", with {more} more for further seeds and probes"),
    };
    let cached =
        if found > 0 { format!("; {found} of all {runs} came from the cache") } else { String::new() };
    let noun = if records.len() == 1 { "run" } else { "runs" };
    writeln!(out, "\n{} {noun}{events}, {seconds:.1} s{further}{cached}", records.len())?;
    if details && records.iter().any(|r| r.blocks.iter().any(|b| b.recorded.is_some())) {
        writeln!(out, "{}", recorded_line(&records[0]))?;
    }
    let lines: Vec<_> = records.iter().filter(|_| details).flat_map(rollups::lines).collect();
    if !lines.is_empty() && runs > records.len() {
        writeln!(out, "The rollups, with the first seed:")?;
    }
    lines.iter().try_for_each(|line| writeln!(out, "{line}"))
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
