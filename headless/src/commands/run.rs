//! `run`: a scenario in, an answer and a result folder out.

mod output;

use super::check::affordable;
use crate::failure::Failure;
use crate::task::RunTask;
use crate::terminal;
use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use signal_hook::consts::SIGINT;
use sim_core::folder::place_results;
use sim_core::sweep::replicated::{self, Probing, Replicated};
use sim_core::sweep::{network_models, user_cache};
use sim_core::{Changes, ExperimentError, Library, Model, Monitor, ReportMeta, Scenario};
use sim_engine::simulation::experiment::Hosting;
use sim_report::place::spool_folder;
use sim_report::{Earlier, OutputError, Placed, Report, check_place};
use sim_scenario::shipped;
use sim_scenario::warnings::is_note;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// How often the progress lines are redrawn.
const REDRAW: Duration = Duration::from_millis(100);
/// Steps of a progress bar.
const STEPS: u64 = 1_000;

pub fn run(task: &RunTask, out: &mut dyn Write) -> Result<(), Failure> {
    let (mut scenario, columns) = load(&task.file, &task.changes)?;
    scenario.replications = task.replications.or(scenario.replications);
    scenario.warnings.retain(|warning| !is_note(warning));
    affordable(&scenario, task.threads)?;
    for line in columns {
        writeln!(out, "columns of {line}")?;
    }
    for warning in &scenario.warnings {
        writeln!(out, "warning: {warning}")?;
    }
    let destination = task.out.clone().unwrap_or_else(|| default_destination(&task.file));
    let earlier = match &task.out {
        _ if task.overwrite => Earlier::Replace,
        _ if task.keep => Earlier::Keep,
        Some(_) => Earlier::Refuse,
        None => Earlier::MoveAside,
    };
    // Checked first, so that no work is wasted.
    check_place(&destination, earlier).map_err(|e| refused(&e, task))?;

    let threads = task.threads.or_else(|| thread::available_parallelism().ok()).unwrap_or(NonZeroUsize::MIN);
    let monitor = Monitor::new(1 + scenario.arms.len());
    let started = Instant::now();
    let hosting = Hosting { keeps_partial: true, ..hosting(threads, &destination) };
    let (probing, quiet, interrupted) = (task.probing, task.quiet, on_interrupt()?);
    let varies = task.network_models;
    let watched =
        Watched { scenario: &scenario, monitor: &monitor, probing, varies, quiet, started, interrupted };
    let (result, wall_seconds) = watched.run(&hosting);
    let (Replicated { records, analysis, runs, found, partial, .. }, ranges) = result.map_err(failure)?;
    // A partial result never takes the place of a whole one.
    let (destination, earlier) = if partial.is_some() {
        (partial_destination(&destination), Earlier::Keep)
    } else {
        (destination, earlier)
    };
    let mut host = vec![("os".to_owned(), format!("{} {}", std::env::consts::OS, std::env::consts::ARCH))];
    let cores = thread::available_parallelism().map_or(0, NonZeroUsize::get);
    host.push(("cores".to_owned(), cores.to_string()));
    host.push(("threads".to_owned(), threads.to_string()));
    let meta = ReportMeta {
        scenario_name: stem(&task.file),
        question: scenario.comment.join("\n"),
        command_line: task.command_line.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        host,
        wall_seconds,
        warnings: scenario.warnings.iter().map(ToString::to_string).chain(ranges.iter().cloned()).collect(),
    };
    let mut report = Report::from(meta).changed(&task.changes).plain_plots(task.plain_plots);
    (report.partial, report.threads) = (partial, Some(threads));
    let placed = place_results(&destination, &records, &analysis, &report, earlier)
        .map_err(|e| Failure::Failed(e.to_string()))?;
    let seconds = started.elapsed().as_secs_f64();
    output::answer(&records, &analysis, &report.meta.question, &ranges, task.details, out)?;
    output::work(&records, runs, found, seconds, task.details, out)?;
    print_placement(&destination, &placed, earlier == Earlier::Keep, out)?;
    writeln!(out, "digest {}", records[0].digest)?;
    writeln!(out, "report {}", placed.path.join("report.html").display())?;
    report.partial.map_or(Ok(()), |partial| Err(Failure::Interrupted(format!("interrupted. {partial}"))))
}

/// A flag that the first Ctrl+C sets. A later one ends the process.
fn on_interrupt() -> Result<Arc<AtomicBool>, Failure> {
    let [flag, is_armed] = [false; 2].map(|is_set| Arc::new(AtomicBool::new(is_set)));
    signal_hook::flag::register_conditional_default(SIGINT, Arc::clone(&is_armed))
        .and_then(|_| signal_hook::flag::register(SIGINT, Arc::clone(&flag)))
        .map_err(|error| Failure::Failed(format!("cannot handle Ctrl+C: {error}")))?;
    let watched = Arc::clone(&flag);
    thread::spawn(move || {
        while !watched.load(Ordering::Relaxed) {
            thread::sleep(REDRAW);
        }
        // `timeout` sends its signal twice in a row, which is no second Ctrl+C.
        thread::sleep(REDRAW);
        is_armed.store(true, Ordering::Relaxed);
    });
    Ok(flag)
}

/// How the runs of a result at `destination` use this machine.
pub(super) fn hosting(threads: NonZeroUsize, destination: &Path) -> Hosting {
    let spool = Some(spool_folder(destination));
    Hosting { spool, streams_rollups: true, cache: user_cache(), ..threads.into() }
}

fn partial_destination(destination: &Path) -> PathBuf {
    let mut name = destination.file_name().unwrap_or("results".as_ref()).to_owned();
    name.push("-partial");
    destination.with_file_name(name)
}

/// A scenario, and a line for each of its tables that says which columns were read as what.
pub(super) fn load(file: &Path, changes: &Changes) -> Result<(Scenario, Vec<String>), Failure> {
    let file = shipped::find(shipped::FileKind::Scenario, file)?;
    let library = Library::remembering(&file.path, &file.text);
    let scenario = Scenario::parse(&file.text, &file.path, &library, changes)?;
    Ok((scenario, library.input_files().columns()))
}

/// Prints notes for a user who looks for results at `wanted`.
fn print_placement(wanted: &Path, placed: &Placed, keep: bool, out: &mut dyn Write) -> Result<(), Failure> {
    let shown = wanted.display();
    super::note_moved(wanted, &placed.moved, out)?;
    if placed.path != wanted && !keep {
        writeln!(out, "note: {shown} was taken during this run, so the results are in a folder next to it")?;
    }
    Ok(())
}

/// The failure for an unusable destination.
fn refused(error: &OutputError, task: &RunTask) -> Failure {
    let help = match task.out {
        None => "\n  help: use `--out DIR` to choose another folder for the results",
        Some(_) => "",
    };
    Failure::BadInput(format!("{error}{help}"))
}

fn stem(file: &Path) -> String {
    file.file_stem().map_or_else(|| "scenario".to_owned(), |s| s.to_string_lossy().into_owned())
}

fn default_destination(file: &Path) -> PathBuf {
    Path::new("results").join(stem(file))
}

pub(super) fn failure(error: ExperimentError) -> Failure {
    match error {
        // A model that cannot be set up, or names files that cannot be read, is bad input.
        ExperimentError::Setup { .. } => Failure::BadInput(error.to_string()),
        ExperimentError::Run { .. } => Failure::Failed(error.to_string()),
        ExperimentError::Cancelled => {
            Failure::Interrupted("interrupted before a block was measured, so there is no result".to_owned())
        }
    }
}

struct Watched<'a> {
    scenario: &'a Scenario,
    monitor: &'a Monitor,
    probing: Probing,
    /// Whether the runs are repeated under other network models.
    varies: bool,
    quiet: bool,
    started: Instant,
    interrupted: Arc<AtomicBool>,
}

/// The runs, and sentences for each arm on its range over the network models.
type Outcome = Result<(Replicated, Vec<String>), ExperimentError>;

impl Watched<'_> {
    /// `interim` is where the table so far is drawn, if anywhere.
    fn work(&self, hosting: &Hosting, interim: Option<&ProgressBar>) -> Outcome {
        let (scenario, probing, monitor) = (self.scenario, self.probing, self.monitor);
        let mut runs = match interim {
            None => replicated::run_hosted(scenario, probing, hosting, monitor)?,
            Some(bar) => replicated::run_previewing(scenario, probing, hosting, monitor, &|table, basis| {
                let (table, width) = (table.brief(), terminal::progress_width());
                bar.set_message(
                    terminal::shown(&format!("\nSo far, from {basis}:\n{table:width$}")).into_owned(),
                );
            })?,
        };
        if !self.varies || runs.partial.is_some() {
            return Ok((runs, Vec::new()));
        }
        let alternatives = match network_models::of_runs(self.scenario, &runs, hosting, self.monitor) {
            Err(ExperimentError::Cancelled) => {
                runs.partial =
                    Some("This result is partial: the other network models are missing.".to_owned());
                Vec::new()
            }
            result => result?,
        };
        let metric = &runs.analysis.table.metrics[0];
        let ranges = runs.arms.iter().zip(&alternatives);
        let ranges = ranges
            .flat_map(|((arm, _), answers)| {
                let range = network_models::sentence(&format!("{metric} of `{arm}`"), answers);
                [range].into_iter().chain(network_models::by_model(answers))
            })
            .collect();
        Ok((runs, ranges))
    }

    /// Runs the experiment with progress lines. Also returns the wall time of each run, s.
    fn run(&self, hosting: &Hosting) -> (Outcome, Vec<f64>) {
        let (bars, interim) = self.bars().unzip();
        let bars = bars.unwrap_or_default();
        thread::scope(|scope| {
            let worker = scope.spawn(|| self.work(hosting, interim.as_ref()));
            let mut clocks = vec![Clock::default(); self.monitor.runs.len()];
            while !worker.is_finished() {
                if self.interrupted.load(Ordering::Relaxed)
                    && !self.monitor.cancel.swap(true, Ordering::Relaxed)
                {
                    let message = "\nWriting what was measured so far. Press Ctrl+C again to discard it.";
                    let say = || writeln!(terminal::stderr(), "{message}");
                    let _ = interim.as_ref().map_or_else(say, |bar| bar.suspend(say));
                }
                self.redraw(&bars, &mut clocks, true);
                thread::sleep(REDRAW.min(Duration::from_millis(20)));
            }
            interim.iter().for_each(ProgressBar::finish_and_clear);
            self.redraw(&bars, &mut clocks, false);
            bars.iter().for_each(ProgressBar::finish);
            let outcome = worker.join().expect("the experiment does not panic");
            // Arms that were cancelled have no record.
            let runs = self.monitor.runs.iter().zip(&clocks).enumerate();
            let kept = runs.filter(|(index, (run, _))| *index == 0 || run.done.load(Ordering::Relaxed));
            (outcome, kept.map(|(_, (_, clock))| clock.seconds()).collect())
        })
    }

    /// A progress line for each arm, and below them the place of the table so far; `None` if they are hidden.
    fn bars(&self) -> Option<(Vec<ProgressBar>, ProgressBar)> {
        let target = terminal::progress(self.quiet);
        if target.is_hidden() {
            return None;
        }
        let group = MultiProgress::with_draw_target(target);
        let width = self.scenario.plans().map(|p| p.name.chars().count()).max().unwrap_or(4);
        let style = ProgressStyle::with_template(&format!("{{prefix:{width}}} {{bar:28}} {{wide_msg}}"))
            .unwrap_or_else(|_| ProgressStyle::default_bar());
        let bar = |model: &Model| {
            let bar = group.add(ProgressBar::new(STEPS).with_style(style.clone()));
            bar.set_prefix(terminal::shown(&model.name).into_owned());
            bar.set_message(if has_recorded(model) { "reading and executing blocks" } else { "waiting" });
            bar
        };
        let bars = self.scenario.plans().map(bar).collect();
        Some((bars, group.add(ProgressBar::new(1).with_style(ProgressStyle::with_template("{msg}").ok()?))))
    }

    fn redraw(&self, bars: &[ProgressBar], clocks: &mut [Clock], is_running: bool) {
        for (index, progress) in self.monitor.runs.iter().enumerate() {
            let end = progress.end_ns.load(Ordering::Relaxed);
            if end == 0 {
                continue;
            }
            let now = progress.now_ns.load(Ordering::Relaxed);
            let done = progress.done.load(Ordering::Relaxed);
            let clock = &mut clocks[index];
            let elapsed = clock.tick(self.started.elapsed(), done);
            let Some(bar) = bars.get(index) else { continue };
            let events = progress.events.load(Ordering::Relaxed);
            let rate = events as f64 / elapsed.max(1e-3) / 1e6;
            let simulated = now as f64 / 1e9;
            bar.set_position((now as u128 * u128::from(STEPS) / u128::from(end)) as u64);
            let is_last = index + 1 == bars.len()
                && self.monitor.runs.iter().all(|run| run.done.load(Ordering::Relaxed));
            let next = if is_last && is_running { "; now further runs" } else { "" };
            bar.set_message(format!(
                "{simulated:.0} of {:.0} s simulated in {elapsed:.1} s, {rate:.1} M events/s{next}",
                end as f64 / 1e9
            ));
        }
    }
}

fn has_recorded(model: &Model) -> bool {
    model.chains.iter().any(|c| c.workload.recorded().is_some())
}

/// Wall time of one run.
#[derive(Clone, Default)]
struct Clock {
    first: Option<Duration>,
    last: Duration,
    stopped: bool,
}

impl Clock {
    /// Seconds since the run was first seen.
    fn tick(&mut self, now: Duration, done: bool) -> f64 {
        self.first.get_or_insert(now);
        if !self.stopped {
            self.last = now;
            self.stopped = done;
        }
        self.seconds()
    }

    fn seconds(&self) -> f64 {
        self.first.map_or(0.0, |first| (self.last - first).as_secs_f64())
    }
}
