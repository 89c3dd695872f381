//! `sweep`: many runs of one scenario.

pub(super) mod emit;
mod plan;
pub(super) mod progress;
mod run;

pub use plan::duration;

use crate::failure::Failure;
use crate::task::{MergeTask, SweepReportTask, SweepTarget, SweepTask};
use sim_core::sweep::load::Sweep;
use sim_core::sweep::merge::{MergeError, Merged, merge_of};
use sim_core::sweep::store::{Store, StoreError};
use sim_core::sweep::{Maker, checks, main_metric, report, sentence, tables, warnings};
use sim_report::model_error;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Failures listed one by one; the rest is counted.
const LISTED: usize = 10;

pub fn sweep(task: &SweepTask, out: &mut dyn Write) -> Result<(), Failure> {
    match task {
        SweepTask::Plan(target) => plan::plan(target, out),
        SweepTask::Run(task) => run::run(task, out),
        SweepTask::Status(target) => status(target, out),
        SweepTask::Merge(task) => merge_runs(task, out),
        SweepTask::Report(task) => write_report(task, out),
        SweepTask::Emit { engine, target, shards, jobs } => emit::emit(*engine, target, *shards, *jobs, out),
    }
}

fn load(target: &SweepTarget, out: &mut dyn Write) -> Result<Sweep, Failure> {
    load_for(target, &[], out)
}

/// Reads a sweep file, or the sweep stored in a folder; `parts` are further folders with its runs.
fn load_for(target: &SweepTarget, parts: &[PathBuf], out: &mut dyn Write) -> Result<Sweep, Failure> {
    let manifest = |dir: &Path| Store::at(dir).manifest();
    let begun = std::iter::once(&target.out).chain(parts).find_map(|dir| manifest(dir).ok());
    let mut sweep = if target.file.is_dir() {
        let mut kept = manifest(&target.file).map_err(of_store)?;
        kept.set.extend(target.changes.set.iter().cloned());
        kept.replications = target.changes.replications.or(kept.replications);
        Sweep::of_manifest(&kept, &target.file)?
    } else {
        Sweep::load_beside(&target.file, &target.changes, begun.as_ref())?
    };
    if let Some(begun) = begun {
        let asked = sweep.random_numbers;
        sweep = sweep.continuing(&begun);
        if sweep.random_numbers != asked {
            writeln!(
                out,
                "note: the folder keeps the independent seeds of its runs; a new folder pairs the points"
            )?;
        }
    }
    for warning in &sweep.warnings {
        writeln!(out, "warning: {warning}")?;
    }
    Ok(sweep)
}

/// A conflicting folder is bad input; an I/O error is a failure.
fn of_store(error: StoreError) -> Failure {
    match error {
        StoreError::Io { .. } => Failure::Failed(error.to_string()),
        _ => Failure::BadInput(error.to_string()),
    }
}

pub(super) fn of_merge(error: MergeError) -> Failure {
    match error {
        MergeError::Scenario(error) => error.into(),
        MergeError::Store(error) => of_store(error),
        MergeError::Conflict { .. } | MergeError::NoMaker { .. } => Failure::BadInput(error.to_string()),
    }
}

/// The runs of one engine, with a note if it is not this one.
fn merged(
    sweep: &Sweep,
    stores: &[Store],
    target: &SweepTarget,
    out: &mut dyn Write,
) -> Result<Merged, Failure> {
    let merged = merge_of(sweep, stores, &target.whose).map_err(of_merge)?;
    if let Some(maker) = &merged.maker {
        writeln!(
            out,
            "note: these are runs of another engine, {maker}; this one is {}. `lightcone sweep run` repeats them and keeps \
             the old ones",
            Maker::this()
        )?;
    }
    Ok(merged)
}

fn status(target: &SweepTarget, out: &mut dyn Write) -> Result<(), Failure> {
    let sweep = load(target, out)?;
    let store = Store::open_for(&target.out, &sweep).map_err(of_store)?;
    let merged = merged(&sweep, std::slice::from_ref(&store), target, out)?;
    writeln!(out, "{} in {}", sweep.name, target.out.display())?;
    writeln!(out, "  engine       {}", merged.made_by())?;
    writeln!(out, "  points       {}", sweep.points.len())?;
    let more = if merged.is_complete() { "complete" } else { "run `lightcone sweep run` to continue" };
    writeln!(out, "  runs         {} there, {} missing: {more}", merged.runs(), merged.missing.len())?;
    let seconds: f64 = merged.points.iter().flat_map(|p| &p.runs).map(|r| r.wall_seconds).sum();
    writeln!(out, "  time spent   {} on one core", plan::duration(seconds))?;
    for path in &merged.damaged {
        writeln!(out, "  damaged      {}: will be run again", path.display())?;
    }
    other_engines(&store, &merged.made_by(), out)?;
    failures(&sweep, &merged.failed(), out)
}

/// Reports the runs in a folder that are ignored because another engine made them.
fn other_engines(store: &Store, shown: &Maker, out: &mut dyn Write) -> Result<(), Failure> {
    for (maker, count) in store.makers().iter().filter(|(maker, _)| maker != shown) {
        let engine = &maker.engine;
        writeln!(out, "  kept apart   {count} runs of the engine {maker}: `--engine {engine}` selects them")?;
    }
    Ok(())
}

fn failures(sweep: &Sweep, failed: &[(usize, u32, &str)], out: &mut dyn Write) -> Result<(), Failure> {
    for (point, replication, error) in failed.iter().take(LISTED) {
        let values = sweep.points[*point].describe(&sweep.axes);
        writeln!(out, "  failed       point {point} ({values}), replication {replication}: {error}")?;
    }
    if failed.len() > LISTED {
        writeln!(out, "  failed       and {} more", failed.len() - LISTED)?;
    }
    Ok(())
}

fn merge_runs(task: &MergeTask, out: &mut dyn Write) -> Result<(), Failure> {
    let MergeTask { target, from, partial } = task;
    let sweep = load_for(target, from, out)?;
    let mut stores = Vec::new();
    if from.is_empty() || target.out.join("sweep.json").is_file() {
        stores.push(Store::open_for(&target.out, &sweep).map_err(of_store)?);
    }
    for dir in from {
        stores.push(Store::open_for(dir, &sweep).map_err(of_store)?);
    }
    let merged = merged(&sweep, &stores, target, out)?;
    for store in &stores {
        other_engines(store, &merged.made_by(), out)?;
    }
    if !merged.is_complete() && !partial {
        let (point, replication) = merged.missing[0];
        return Err(Failure::BadInput(format!(
            "{} runs are missing, the first is replication {replication} of point {point} ({}); run them, name \
             further folders with --from, or give --partial",
            merged.missing.len(),
            sweep.points[point].describe(&sweep.axes)
        )));
    }
    require_runs(&merged, target)?;
    if !from.is_empty() {
        // The folder needs the runs for its report.
        let store = Store::create(&target.out, &sweep).map_err(of_store)?;
        for dir in from {
            store.copy_runs_from(&Store::at(dir)).map_err(of_merge)?;
        }
    }
    let moved = tables::write(&sweep, &merged, &target.out).map_err(of_store)?;
    super::note_moved(&target.out, moved.as_slice(), out)?;
    let missing = match merged.missing.len() {
        0 => String::new(),
        n => format!(", {n} missing"),
    };
    writeln!(out, "{} runs of {} points merged{missing}", merged.runs(), sweep.points.len())?;
    if merged.repeated > 0 {
        writeln!(out, "{} runs are in more than one folder, with identical results", merged.repeated)?;
    }
    failures(&sweep, &merged.failed(), out)?;
    print_notes(&sweep, &merged, out)?;
    Ok(writeln!(out, "tables {}, described in SCHEMA.md", target.out.join("*.parquet").display())?)
}

/// Refuses to write empty tables or an empty report.
fn require_runs(merged: &Merged, target: &SweepTarget) -> Result<(), Failure> {
    if merged.runs() > 0 {
        return Ok(());
    }
    Err(Failure::BadInput(format!(
        "{} holds no run of this sweep, so nothing was written; `lightcone sweep run` makes the runs",
        target.out.display()
    )))
}

/// Prints caveats: a single replication, values that were never reached, the warnings of runs.
fn print_notes(sweep: &Sweep, merged: &Merged, out: &mut dyn Write) -> Result<(), Failure> {
    for note in report::notes_on_numbers(sweep, merged) {
        writeln!(out, "note: {note}")?;
    }
    Ok(super::warn(&warnings::of_sweep(sweep, merged), out)?)
}

fn write_report(task: &SweepReportTask, out: &mut dyn Write) -> Result<(), Failure> {
    let target = &task.target;
    let sweep = load(target, out)?;
    let store = Store::open_for(&target.out, &sweep).map_err(of_store)?;
    answer(&sweep, &store, target, task.plain_plots, out)
}

/// Prints what the runs in a folder say, and writes their report.
fn answer(
    sweep: &Sweep,
    store: &Store,
    target: &SweepTarget,
    plain_plots: bool,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let merged = merged(sweep, std::slice::from_ref(store), target, out)?;
    require_runs(&merged, target)?;
    if let Some(metric) = main_metric(sweep, &merged) {
        writeln!(out, "{}\n\n{}", sentence(sweep, &merged, metric), model_error::line([metric]))?;
    }
    if let [headings, rows @ ..] = &checks::table(sweep, &merged, store)[..] {
        writeln!(out, "{}", checks::CAPTION)?;
        for row in rows {
            let entries: Vec<String> =
                headings.iter().zip(row).skip(2).map(|(name, entry)| format!("{name} {entry}")).collect();
            writeln!(out, "  point {} ({}): {}", row[0], row[1], entries.join("; "))?;
        }
        super::warn(&[checks::contradictions(sweep, store), checks::warnings(sweep, store)].concat(), out)?;
    }
    if !merged.is_complete() {
        writeln!(
            out,
            "warning: {} runs are missing: the report covers only the completed runs",
            merged.missing.len()
        )?;
    }
    print_notes(sweep, &merged, out)?;
    let placed = report::write_plots(sweep, &merged, store, plain_plots).map_err(of_store)?;
    super::note_moved(&target.out, &placed.moved, out)?;
    Ok(writeln!(out, "report {}", placed.path.join("report.html").display())?)
}
