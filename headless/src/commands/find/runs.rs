//! What `find` and `sensitivity` share: their folder, their progress line and their job files.

use crate::commands::sweep::emit::{JobFile, Work, absolute, command, repeated};
use crate::commands::sweep::progress::{jobs_or_cores, time_left, with_progress};
use crate::commands::sweep::{duration, of_merge};
use crate::failure::Failure;
use crate::task::{JobArray, QuestionRuns};
use sim_core::Changes;
use sim_core::sweep::find::{FindError, Progress, page};
use sim_core::sweep::store::StoreError;
use sim_core::sweep::{RunOptions, Shard, Store, user_cache};
use sim_scenario::shipped;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

/// What the progress line counts.
#[derive(Clone, Copy)]
pub enum Unit {
    Limits,
    Runs,
}

/// The result of a call.
pub struct Finished<T> {
    pub store: Store,
    pub answer: T,
    /// A line on the runs that it took.
    pub counts: String,
}

impl QuestionRuns {
    /// Makes the runs that `answer` chooses. A shard reports its runs and returns `None`: it has only a part of the answer.
    pub fn make<T: Send>(
        &self,
        unit: Unit,
        out: &mut dyn Write,
        answer: impl FnOnce(&Store, &RunOptions<'_>, &Progress) -> Result<T, FindError> + Send,
    ) -> Result<Option<Finished<T>>, Failure> {
        let store = self.open(out)?;
        let started = Instant::now();
        let clock = || started.elapsed().as_secs_f64();
        let whole = RunOptions::new(jobs_or_cores(self.jobs), &clock);
        let options = RunOptions { shard: self.shard, retry_failed: self.retry_failed, ..whole };
        let progress = Progress::default();
        let get = |counter: &AtomicUsize| counter.load(Ordering::Relaxed);
        let redraw = |bar: &indicatif::ProgressBar| {
            let (wanted, made) = (get(&progress.wanted), get(&progress.made));
            let done = match unit {
                Unit::Limits => get(&progress.done),
                Unit::Runs => made + get(&progress.found),
            };
            bar.set_length(wanted as u64);
            bar.set_position(done as u64);
            bar.set_message(format!(
                "{made} runs, {}",
                time_left(clock(), done, wanted.saturating_sub(done))
            ));
        };
        let suffix = match unit {
            Unit::Limits => "limits, {msg}",
            Unit::Runs => "runs, {msg}",
        };
        let answer = with_progress(suffix, self.quiet, redraw, || answer(&store, &options, &progress));
        let answer = answer.expect("the runner catches the panics of its runs").map_err(failure)?;
        let counts = format!(
            "{} runs made, {} found, {}",
            get(&progress.made),
            get(&progress.found),
            duration(clock())
        );
        if self.shard == Shard::ALL {
            return Ok(Some(Finished { store, answer, counts }));
        }
        writeln!(out, "part {} of {}: {counts}", self.shard.index, self.shard.of)?;
        writeln!(out, "When all shards are done, run the same command without --shard to write the result.")?;
        Ok(None)
    }

    /// The folder, with the runs of `--from` copied into it.
    fn open(&self, out: &mut dyn Write) -> Result<Store, Failure> {
        if let Some(dir) = self.from.iter().find(|dir| !dir.join("runs").is_dir()) {
            let dir = dir.display();
            return Err(Failure::BadInput(format!(
                "--from {dir}: it holds no runs; specify the --out folder of a shard"
            )));
        }
        let store = page::open(&self.out).map_err(of_store)?.with_cache(user_cache());
        for dir in &self.from {
            let other = Store::at(dir);
            let copied = store.copy_runs_from(&other).map_err(of_merge)?;
            writeln!(out, "{copied} runs copied from {}", dir.display())?;
            for (engine, count) in other.other_engines() {
                writeln!(
                    out,
                    "note: {count} runs there come from another version (engine {engine}) and are not used"
                )?;
            }
        }
        Ok(store)
    }

    /// Prints the job file of a question. `question` is its subcommand with the arguments that only it has.
    pub fn emit(
        &self,
        JobArray { engine, shards }: JobArray,
        mut question: Vec<String>,
        file: &Path,
        changes: &Changes,
        (size, work): (String, Work),
        out: &mut dyn Write,
    ) -> Result<(), Failure> {
        let scenario = shipped::find(shipped::FileKind::Scenario, file)?;
        let name = format!("{}-{}", question[0], file.file_stem().unwrap_or_default().display());
        question.push(if scenario.is_shipped {
            file.display().to_string()
        } else {
            absolute(&scenario.path)
        });
        question.extend(repeated("--set", &changes.set));
        question.extend(repeated("--vs", &changes.vs));
        question.extend(repeated("--seed", changes.seed));
        question.extend(repeated("--out", [absolute(&self.out)]));
        let with = |flag: &str, is_set: bool| {
            command(question.iter().map(String::as_str).chain(is_set.then_some(flag)))
        };
        let job = JobFile {
            name,
            size,
            work,
            part: with("--retry-failed", self.retry_failed),
            afterwards: with("--plain-plots", self.plain_plots),
            failure_code: 1,
        };
        job.write(engine, shards, self.jobs.unwrap_or(NonZeroUsize::MIN), out)
    }
}

pub fn failure(error: FindError) -> Failure {
    match error {
        FindError::Scenario(error) => error.into(),
        FindError::Store(error) => of_store(error),
        FindError::Run(_) => {
            Failure::Failed(format!("{error}. The failure is stored; `--retry-failed` runs it again"))
        }
        FindError::Cancelled => Failure::Failed(error.to_string()),
        FindError::NoNumber(_) | FindError::Missing(..) | FindError::Undefined(_) => {
            Failure::BadInput(error.to_string())
        }
    }
}

fn of_store(error: StoreError) -> Failure {
    match error {
        StoreError::Later { .. } => Failure::BadInput(error.to_string()),
        StoreError::Foreign { path } => Failure::BadInput(format!(
            "{} contains something other than results of `find` and was left untouched; choose another --out",
            path.display()
        )),
        other => Failure::Failed(other.to_string()),
    }
}
