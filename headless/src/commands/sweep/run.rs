//! `sweep run`: performs the missing runs on all cores.

use super::progress::{jobs_or_cores, time_left, with_progress};
use super::{LISTED, answer, load, of_store, other_engines, plan};
use crate::failure::Failure;
use crate::memory;
use crate::task::SweepRunTask;
use indicatif::ProgressBar;
use sim_core::sweep::run::{RunOptions, SweepError, SweepProgress, run as run_sweep};
use sim_core::sweep::store::Store;
use sim_core::sweep::{Maker, Replications, Shard, checks, user_cache};
use sim_scenario::estimate::estimate;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

pub fn run(task: &SweepRunTask, out: &mut dyn Write) -> Result<(), Failure> {
    let sweep = load(&task.target, out)?;
    plan::affordable(&sweep)?;
    checks::check_points(&sweep, &task.check)?;
    for point in &task.check {
        estimate(&checks::full_run(&sweep, *point)?)
            .check(&format!("the full run of point {point}"), memory::available_bytes())
            .map_err(|error| Failure::BadInput(format!("{}: {error}", sweep.path.display())))?;
    }
    let store = Store::create(&task.target.out, &sweep).map_err(of_store)?.with_cache(user_cache());
    other_engines(&store, &Maker::this(), out)?;
    let jobs = jobs_or_cores(task.jobs);
    let started = Instant::now();
    let clock = || started.elapsed().as_secs_f64();
    let (shard, retry_failed, reports) = (task.shard, task.retry_failed, task.reports);
    let options = RunOptions { jobs, shard, retry_failed, reports, clock_s: &clock };
    let (progress, is_checking) = (SweepProgress::default(), AtomicBool::new(false));
    let work = || {
        let summary = run_sweep(&sweep, &store, &options, &progress)?;
        let checked: Vec<usize> = task.check.iter().copied().filter(|point| shard.holds(*point)).collect();
        if checked.is_empty() || summary.left > 0 {
            return Ok((summary, Vec::new()));
        }
        is_checking.store(true, Ordering::Relaxed);
        Ok((summary, checks::run(&sweep, &store, &options, &checked)?))
    };
    let draw = |bar: &ProgressBar| match is_checking.load(Ordering::Relaxed) {
        true => bar.set_message(format!("checking with full runs; {} so far", plan::duration(clock()))),
        false => redraw(bar, &progress, clock()),
    };
    let result =
        with_progress("{msg}", task.quiet, draw, work).expect("the runner catches the panics of its runs");
    let (summary, failed_checks) = result.map_err(|error| match error {
        SweepError::Scenario(error) => error.into(),
        SweepError::Store(error) => of_store(error),
    })?;
    let points = (0..sweep.points.len()).filter(|p| shard.holds(*p)).count();
    writeln!(
        out,
        "{points} points: {} runs made, {} found, {} failed; {} blocks executed, {} executions saved; {}",
        summary.made,
        summary.skipped,
        summary.failed.len(),
        summary.executed,
        summary.executions_saved,
        plan::duration(clock())
    )?;
    if summary.shared > 0 {
        writeln!(
            out,
            "{} of the runs found were completed by another process in the meantime",
            summary.shared
        )?;
    }
    if let Replications::UntilWidth { metric, max, .. } = &sweep.replications {
        for (point, without) in summary.wide.iter().take(LISTED) {
            let why = match without {
                0 => "its confidence interval is still wider than requested".to_owned(),
                n => format!("{n} of them have no {metric}, so there is no confidence interval"),
            };
            let values = sweep.points[*point].describe(&sweep.axes);
            writeln!(out, "point {point} ({values}) reached the maximum of {max} replications: {why}")?;
        }
        if summary.wide.len() > LISTED {
            writeln!(out, "and so did {} more points", summary.wide.len() - LISTED)?;
        }
    }
    if summary.damaged > 0 {
        let files = if summary.damaged == 1 { "file was" } else { "files were" };
        writeln!(out, "{} damaged run {files} made again", summary.damaged)?;
    }
    for (point, replication, error) in summary.failed.iter().take(LISTED) {
        let values = sweep.points[*point].describe(&sweep.axes);
        writeln!(out, "failed: point {point} ({values}), replication {replication}: {error}")?;
    }
    for (point, error) in &failed_checks {
        let values = sweep.points[*point].describe(&sweep.axes);
        writeln!(out, "failed: point {point} ({values}), its full run: {error}")?;
    }
    if summary.left > 0 {
        writeln!(out, "the time budget is spent with {} runs left: run again to continue", summary.left)?;
    } else if shard == Shard::ALL {
        answer(&sweep, &store, &task.target, false, out)?;
    }
    match summary.failed.len() + failed_checks.len() {
        0 => Ok(()),
        failed => Err(Failure::SomeRunsFailed(format!(
            "{failed} of {} runs failed and are recorded with their errors; the others are done. `--retry-failed` \
             runs them again",
            summary.made + summary.skipped + task.check.len()
        ))),
    }
}

fn redraw(bar: &ProgressBar, progress: &SweepProgress, seconds: f64) {
    let get = |counter: &std::sync::atomic::AtomicUsize| counter.load(Ordering::Relaxed);
    let (wanted, skipped, made) = (get(&progress.wanted), get(&progress.skipped), get(&progress.made));
    bar.set_length(wanted as u64);
    bar.set_position((skipped + made) as u64);
    let time = time_left(seconds, made, wanted.saturating_sub(skipped + made));
    bar.set_message(format!("{skipped} found, {} failed, {time}", get(&progress.failed)));
}
