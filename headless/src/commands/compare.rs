//! `compare`: pairs of runs of two scenarios, differences with intervals, a page with overlaid plots.

use super::diff::number;
use super::side;
use super::sweep::progress::{jobs_or_cores, with_progress};
use crate::failure::Failure;
use crate::task::CompareTask;
use indicatif::ProgressBar;
use sim_core::ExperimentError;
use sim_core::compare::replications::{MetricComparison, PairProgress, replicate};
use sim_core::compare::{ReplicatedComparison, page};
use sim_core::sweep::store::StoreError;
use sim_model::records::format::visible;
use sim_report::model_error;
use sim_report::slots::single_slot_note;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

/// A larger gain from pairing only says that the difference is the same with every seed.
const GAIN_MAX: f64 = 1e6;

pub fn compare(task: &CompareTask, out: &mut dyn Write) -> Result<(), Failure> {
    let (mut sides, metric) = side::load(&task.sides, out)?;
    sides.iter_mut().zip(&task.names).for_each(|(side, name)| side.label.clone_from(name));
    let [a, b] = sides;
    side::affordable(&a)?;
    side::affordable(&b)?;
    page::check_writable(&task.out).map_err(|e| of_folder(&e))?;
    let progress = PairProgress::default();
    let redraw = |bar: &ProgressBar| {
        bar.set_length(progress.wanted.load(Ordering::Relaxed) as u64);
        bar.set_position(progress.done.load(Ordering::Relaxed) as u64);
    };
    let hosting = super::run::hosting(jobs_or_cores(task.jobs), &task.out);
    let work =
        || replicate([&a, &b], task.replications, &metric, &hosting, &progress, &AtomicBool::new(false));
    let outcome = with_progress("pairs, about {eta} left", task.quiet, redraw, work)
        .map_err(|_| Failure::Failed("the simulator panicked, which is a bug".to_owned()))?;
    let comparison = outcome.map_err(|error| match error {
        ExperimentError::Setup { .. } => Failure::BadInput(error.to_string()),
        _ => Failure::Failed(error.to_string()),
    })?;
    writeln!(out, "{}\n", comparison.sentence(&metric))?;
    let is_shown =
        |row: &&MetricComparison| task.details || row.metric == metric || row.metric.is_scenarios_own();
    let rows: Vec<_> = comparison.rows.iter().filter(is_shown).collect();
    table(&comparison, &rows, out)?;
    writeln!(out, "\n{}", model_error::line([&metric]))?;
    for side in [&a, &b] {
        let model = side.arm.as_ref().unwrap_or(&side.base);
        if let Some(note) = rows.iter().find_map(|row| single_slot_note(&row.metric, model)) {
            writeln!(out, "note: {}: {note}", visible(&side.label))?;
        }
    }
    super::warn(&comparison.warnings(), out)?;
    let placed =
        page::write_about(&task.out, [&a, &b], &comparison, &metric, &task.command_line, task.plain_plots)
            .map_err(|e| of_folder(&e))?;
    super::note_moved(&task.out, &placed.moved, out)?;
    Ok(writeln!(out, "report {}", placed.path.join("report.html").display())?)
}

fn of_folder(error: &StoreError) -> Failure {
    match error {
        StoreError::Later { .. } => Failure::BadInput(error.to_string()),
        StoreError::Foreign { path } => Failure::BadInput(format!(
            "{} contains something other than a comparison and was left untouched; choose another --out",
            path.display()
        )),
        other => Failure::Failed(other.to_string()),
    }
}

fn table(
    comparison: &ReplicatedComparison,
    rows: &[&MetricComparison],
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let [a, b] = comparison.labels.each_ref().map(|label| visible(label));
    let contents =
        if comparison.pinned { "with equal block contents" } else { "with different block contents" };
    let pairs = match comparison.pairs.len() {
        1 => "1 pair, so no confidence intervals".to_owned(),
        n => format!("{n} pairs"),
    };
    writeln!(out, "{pairs}, {contents}; a = {a}, b = {b}")?;
    if rows.is_empty() {
        return Ok(());
    }
    let widest = rows.iter().map(|r| r.metric.name().len()).max().unwrap_or(0);
    let last =
        if comparison.pairs.len() > 1 { "95 % confidence interval of b - a; * significant" } else { "" };
    writeln!(
        out,
        "{}",
        format!("  {:widest$}  {:>14}  {:>14}  {:>14}  {last}", "", "a", "b", "b - a").trim_end()
    )?;
    for row in rows {
        let metric = &row.metric;
        let told = |value: f64| number(value, metric.unit.symbol());
        let i = row.difference.interval;
        let relative = row.relative.and_then(|r| r[0]);
        let interval = match (i.low(), i.high()) {
            (Some(low), Some(high)) => {
                let star = if i.excludes_zero() { " *" } else { "" };
                let share = relative.map_or_else(String::new, |r| format!(" ({:+.1} %)", r * 100.0));
                let gain = row.gain_of_pairing.filter(|g| (2.0..GAIN_MAX).contains(g));
                let gain = gain.map_or_else(String::new, |g| format!(", pairing is worth {g:.0}x the runs"));
                format!("{} to {}{share}{star}{gain}", told(low), told(high))
            }
            _ => relative.map_or_else(String::new, |r| format!("({:+.1} %)", r * 100.0)),
        };
        let [first, second] = row.means.map(|m| told(m.mean));
        writeln!(
            out,
            "  {:widest$}  {first:>14}  {second:>14}  {:>14}  {interval}",
            metric.name(),
            told(i.mean)
        )?;
    }
    Ok(())
}
