//! A comparison or a search as data, which gives both its command line and its answer.
//!
//! Must never be true: that the command of a request gives another answer than the request.

use crate::compare::replications::{PairProgress, replicate_telling};
use crate::compare::side::scenario_of;
use crate::compare::{self, Side};
use crate::live::format::{plural, quoted};
use crate::sweep::figures::SweepFigure;
use crate::sweep::find::kept::Kept;
use crate::sweep::find::question::{Extras, PRECISION_PPM};
use crate::sweep::find::{self, Asked, Question, Trial};
use crate::sweep::{RunOptions, Store};
use crate::{Changes, ExperimentError, ScenarioError};
use serde::{Deserialize, Serialize};
use sim_engine::simulation::experiment::Hosting;
use sim_model::records::warnings::RunWarning;
use sim_report::model_error;
use sim_report::outcome::metric_of;
use sim_report::place::spool_folder;
use sim_scenario::estimate::{available_bytes, estimate};
use sim_scenario::shipped::{self, FileKind, FoundFile};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// The arguments of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// `lightcone compare`: the two scenarios, the key in which they differ, and its values.
    Compare { sides: [PathBuf; 2], path: String, names: [String; 2], replications: Option<u32>, out: PathBuf },
    /// `lightcone find`.
    Find { scenario: PathBuf, search: Search, out: PathBuf },
}

/// The options of `lightcone find` that the GUI offers, as they are typed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Search {
    pub field: String,
    pub until: Vec<String>,
    pub along: Vec<String>,
    pub set: Vec<String>,
    pub replications: Option<u32>,
}

/// Where and how a request is answered.
pub struct Host<'a> {
    pub options: RunOptions<'a>,
    /// Whether runs and the report are written, as the command writes them.
    pub has_files: bool,
    /// The cache of runs.
    pub cache: Option<PathBuf>,
    /// The paths and texts of scenarios, which need not be on a disk.
    pub scenarios: &'a [(PathBuf, String)],
    /// Stops the runs in progress. With files, a later call resumes.
    pub cancel: &'a AtomicBool,
    /// Is given the progress before runs begin.
    pub tell: &'a (dyn Fn(Status) + Sync),
}

/// The progress of a request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Status {
    /// The share that is done. A single search has none, because it does not know how many runs it will need.
    pub share: Option<f32>,
    /// The counts in words.
    pub counts: String,
    /// The values that a search has tried, with the current one last.
    pub trials: Vec<Trial>,
}

/// The answer to a request.
pub struct Answer {
    /// Its folder, which exists only with files.
    pub folder: PathBuf,
    /// The answer in one sentence, and the model error in one line.
    pub sentence: String,
    pub model_error: String,
    /// Caveats to read before quoting it.
    pub warnings: Vec<String>,
    pub figures: Vec<SweepFigure>,
    pub details: Details,
}

/// What each kind of answer has beside its figures.
pub enum Details {
    Limits(Kept),
    /// The table of a comparison, headings first.
    Comparison(Vec<Vec<String>>),
}

type Answered = Result<Option<Answer>, Box<dyn Error>>;

impl Request {
    /// Makes its runs; `None` if it was cancelled first.
    ///
    /// # Errors
    /// A scenario or an option is invalid, a run fails, or a file cannot be written.
    pub fn answer(&self, host: &Host<'_>) -> Answered {
        let command = self.command();
        match self {
            Self::Find { scenario, search, out } => host.find(scenario, search, out, &command),
            Self::Compare { sides, path, names, replications, out } => {
                host.compare(sides, &labels(path, names), *replications, out, &command)
            }
        }
    }

    /// The command for a POSIX shell.
    pub fn command(&self) -> String {
        let path = |path: &Path| quoted(&path.to_string_lossy());
        let fixed =
            |seeds: Option<u32>| seeds.map_or_else(String::new, |seeds| format!(" --replications {seeds}"));
        match self {
            Self::Compare { sides: [a, b], path: key, names, replications, out } => {
                format!(
                    "lightcone compare {} {} --names {}{} --out {}",
                    path(a),
                    path(b),
                    labels(key, names).map(|label| quoted(&label)).join(" "),
                    fixed(*replications),
                    path(out)
                )
            }
            Self::Find { scenario, search, out } => {
                let options = [("set", &search.set), ("until", &search.until), ("along", &search.along)];
                let options = options.into_iter().flat_map(|(option, values)| {
                    values.iter().map(move |value| format!(" --{option} {}", quoted(value)))
                });
                format!(
                    "lightcone find {} {}{}{} --out {}",
                    quoted(&search.field),
                    path(scenario),
                    options.collect::<String>(),
                    fixed(search.replications),
                    path(out)
                )
            }
        }
    }
}

fn labels(path: &str, values: &[String; 2]) -> [String; 2] {
    values.each_ref().map(|value| format!("{path} = {value}"))
}

fn count(counter: &AtomicUsize) -> u64 {
    counter.load(Ordering::Relaxed) as u64
}

fn share_of(done: &AtomicUsize, wanted: &AtomicUsize, what: &str) -> Status {
    let (done, wanted) = (count(done), count(wanted));
    let counts = format!("{done} of {}", plural(wanted, what));
    Status { share: Some(done as f32 / wanted.max(1) as f32), counts, trials: Vec::new() }
}

fn status_of(progress: &find::Progress) -> Status {
    let runs = format!("{} made, {} reused", plural(count(&progress.made), "run"), count(&progress.found));
    let limits = share_of(&progress.done, &progress.wanted, "limit");
    let single = Status { share: None, counts: runs, trials: progress.trials() };
    match count(&progress.wanted) {
        1 => single,
        _ => {
            Status { share: limits.share, counts: format!("{}, {}", limits.counts, single.counts), ..single }
        }
    }
}

fn caveats(warnings: Vec<RunWarning>) -> Vec<String> {
    warnings.into_iter().filter(|warning| !warning.kind.is_remark()).map(|warning| warning.message).collect()
}

impl Host<'_> {
    fn file(&self, path: &Path) -> Result<FoundFile, ScenarioError> {
        match self.scenarios.iter().find(|(given, _)| given == path) {
            Some((_, text)) => Ok(FoundFile { path: path.to_owned(), text: text.clone(), is_shipped: false }),
            None => shipped::find(FileKind::Scenario, path),
        }
    }

    fn find(&self, scenario: &Path, search: &Search, out: &Path, command: &str) -> Answered {
        let Search { field, until, along, set, replications } = search.clone();
        let changes = Changes { set, ..Changes::default() };
        let asked = Asked { field, until, along, changes, replications, precision_ppm: PRECISION_PPM };
        let question = Question::of_file(&self.file(scenario)?, &asked, &Extras::default())?;
        let store = if self.has_files { find::page::open(out)? } else { Store::in_memory() };
        let (store, progress) = (store.with_cache(self.cache.clone()), &find::Progress::default());
        // The runner reads the clock before and after each run, on the only thread that a Web Worker has.
        let clock_s = &|| {
            (self.tell)(status_of(progress));
            (self.options.clock_s)()
        };
        let options = &RunOptions { clock_s, ..self.options };
        let answers = find::answer_until_cancelled(&question, &store, options, progress, self.cancel)?;
        let Some(answers) = answers else { return Ok(None) };
        (self.tell)(status_of(progress));
        let (mut kept, warnings) = find::page::unwritten(&question, &answers)?;
        let mut folder = find::page::folder(&Store::at(out), &question, &asked);
        if self.has_files {
            folder = find::page::write(&store, &question, &asked, &answers, command, false)?;
            folder.pop();
            kept = Kept::read(&folder)?;
        }
        Ok(Some(Answer {
            folder,
            sentence: kept.sentence.clone(),
            model_error: kept.model_error.clone(),
            warnings: caveats(warnings),
            figures: find::page::figures(&question, &answers),
            details: Details::Limits(kept),
        }))
    }

    fn compare(
        &self,
        paths: &[PathBuf; 2],
        labels: &[String; 2],
        pairs: Option<u32>,
        out: &Path,
        command: &str,
    ) -> Answered {
        let files = [self.file(&paths[0])?, self.file(&paths[1])?];
        let (mut answer, mut of_scenarios) = (None, Vec::new());
        let mut side = |at: usize, first: Option<&Side>| -> Result<Side, Box<dyn Error>> {
            let first = first.map(Side::model);
            let today = first.is_some_and(|model| model.fits_appeal()).then_some(&files[0]);
            let without_arms = Changes { set: vec!["compare=[]".to_owned()], ..Changes::default() };
            let (mut scenario, input_files) = scenario_of(&files[at], &without_arms, today, first)?;
            for warning in
                scenario.warnings.iter().map(|warning| format!("{}: {}", warning.path, warning.message))
            {
                of_scenarios.extend(Some(warning).filter(|warning| !of_scenarios.contains(warning)));
            }
            answer = answer.take().or(scenario.answer.take());
            let side = Side::of(&labels[at], vec![(scenario.base, None)], None)?;
            estimate(side.model()).check(&side.label, available_bytes())?;
            Ok(Side { input_files, ..side })
        };
        let first = side(0, None)?;
        let sides = [&first, &side(1, Some(&first))?];
        let mut hosting = Hosting { cache: self.cache.clone(), ..self.options.jobs.into() };
        if self.has_files {
            compare::page::check_writable(out)?;
            (hosting.spool, hosting.streams_rollups) = (Some(spool_folder(out)), true);
        }
        let metric = &metric_of(answer.as_deref(), first.model()).given_by(sides.map(Side::model));
        let progress = &PairProgress::default();
        let tell = &|| (self.tell)(share_of(&progress.done, &progress.wanted, "pair"));
        let compared = match replicate_telling(sides, pairs, metric, &hosting, progress, self.cancel, tell) {
            Err(ExperimentError::Cancelled) => return Ok(None),
            compared => compared?,
        };
        tell();
        let (mut folder, mut warnings) =
            (out.to_owned(), [caveats(compared.warnings()), of_scenarios].concat());
        if self.has_files {
            let placed = compare::page::write_about(out, sides, &compared, metric, command, false)?;
            let moved = placed.moved.iter().map(|moved| moved.display());
            warnings
                .extend(moved.map(|moved| format!("Earlier results or edited files are now in {moved}.")));
            folder = placed.path;
        }
        Ok(Some(Answer {
            folder,
            sentence: compared.sentence(metric),
            model_error: model_error::line([metric]),
            warnings,
            figures: compare::page::figures(&compared),
            details: Details::Comparison(compared.cells(metric).into_iter().map(Vec::from).collect()),
        }))
    }
}
