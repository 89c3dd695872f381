//! Result folders: made as `lightcone run` makes them, read, and run again, each in the background. In a browser,
//! a folder is only what the GUI shows of one.
//!
//! - `outcome`: the folder of an experiment; `sweep`: the points of a sweep.
//! - `history`: the list of all that were started.
//! - `pair`: two runs compared; `figure`: a figure of any of them.
//!
//! Must never be true: that the GUI waits for a file, or that it shows a different table or bottleneck from the command.

mod figure;
pub mod history;
pub mod outcome;
pub mod pair;
pub mod sweep;

pub use figure::Figure;

use crate::browser::{browser, instead};
use crate::check;
use crate::files::source::Source;
use crate::job::{Job, Running, Runs, Watch, all_cores, cache_folder};
use crate::notice::{About, Notices};
use history::History;
use outcome::Outcome;
use pair::Delays;
use serde::{Deserialize, Serialize};
use sim_core::folder::place_results;
use sim_core::live::format::{self, quoted};
use sim_core::live::summary::{Summary, Table};
use sim_core::reader::{Manifest, read_bottleneck, read_model_error, read_sentence, read_table};
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Analysis, Model, ReportMeta, RunRecord, Scenario, analyse, read_results, run_models};
use sim_engine::simulation::experiment::Hosting;
use sim_report::outcome::metric_of;
use sim_report::place::spool_folder;
use sim_report::report::warnings;
use sim_report::{Earlier, check_place, figures};
use sim_scenario::warnings::is_note;
use std::path::{Path, PathBuf};

/// A result folder, as it is shown.
#[derive(Debug, Serialize, Deserialize)]
pub struct Folder {
    /// Its path.
    pub path: PathBuf,
    /// Its name.
    pub name: String,
    /// Its scenario's header comment.
    pub question: String,
    /// The command that made it, and that command's version.
    pub command: String,
    pub version: String,
    /// What was run.
    pub runs: Reproducing,
    /// The answer, with the table and the bottleneck of all seeds.
    pub summary: Summary,
    /// The warnings of its scenario and its runs.
    pub warnings: Vec<String>,
    /// The figures that its report shows.
    pub figures: Vec<Figure>,
    /// By run.
    delays: Vec<Delays>,
    /// By run, whether running it again gave the same digest.
    pub again: Option<Result<Vec<bool>, String>>,
}

/// A scenario to be run with its arms, seeds and probes.
#[derive(Serialize, Deserialize)]
pub struct Answering(Source);

/// What is known of a scenario's runs before they end.
#[derive(Default, Serialize, Deserialize)]
pub struct Interim {
    /// Its header comment.
    pub question: String,
    /// The estimate of their CPU time, s.
    pub cpu_s: Option<f64>,
    /// The table of the finished ones.
    pub table: Table,
    /// The seeds in that table, and those that are planned so far.
    pub seeds: [usize; 2],
}

/// The models of a folder, the baseline first, each with the digest that it is expected to give.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Reproducing {
    #[serde(with = "sim_core::live::as_json")]
    models: Vec<Model>,
    pub digests: Vec<String>,
}

/// All open results.
#[derive(Default)]
pub struct Results {
    /// In the order in which they were opened.
    pub folders: Vec<Folder>,
    /// The experiments, likewise.
    pub outcomes: Vec<Outcome>,
    /// The path of the one that is shown; `None` for the scenario that is being run, or else the newest.
    pub shown: Option<PathBuf>,
    /// The runs and experiments that were started.
    pub history: History,
    /// Two folders whose bases are to be compared as soon as both are open.
    pub to_compare: Option<[PathBuf; 2]>,
    reading: Vec<(PathBuf, Job<Read>)>,
    making: Option<(Source, Running<Answering>)>,
    interim: Interim,
    reproducing: Option<(PathBuf, Running<Reproducing>)>,
}

/// What a folder holds.
enum Read {
    Run(Box<Folder>),
    Experiment(Box<Outcome>),
}

impl Results {
    /// Begins to read the folder of a run; `wake` is called from another thread when it is there.
    pub fn open(&mut self, path: &Path, wake: impl Fn() + Send + 'static) {
        self.read(path, wake, |path| Ok(Read::Run(Box::new(Folder::read(path)?))));
    }

    /// The same for the folder of a sweep, a search or a comparison.
    pub fn open_experiment(&mut self, path: &Path, wake: impl Fn() + Send + 'static) {
        self.read(path, wake, |path| Ok(Read::Experiment(Box::new(Outcome::read(path)?))));
    }

    fn read(
        &mut self,
        path: &Path,
        wake: impl Fn() + Send + 'static,
        read: fn(&Path) -> Result<Read, String>,
    ) {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        if self.reading.iter().all(|(pending, _)| *pending != path) {
            self.reading.push((path.clone(), Job::start("results", wake, move || read(&path))));
        }
    }

    /// Shows an experiment.
    pub fn add(&mut self, outcome: Outcome) {
        self.close(&outcome.path);
        self.shown = Some(outcome.path.clone());
        self.outcomes.push(outcome);
    }

    /// Forgets a folder. Its files stay.
    pub fn close(&mut self, path: &Path) {
        self.folders.retain(|folder| folder.path != path);
        self.outcomes.retain(|outcome| outcome.path != path);
        self.shown.take_if(|shown| shown == path);
    }

    /// The names and paths of all that are open.
    pub fn tabs(&self) -> Vec<(String, PathBuf)> {
        let of_runs = self.folders.iter().map(|folder| (folder.name.clone(), folder.path.clone()));
        let title = |outcome: &Outcome| {
            self.history.of(&outcome.path).map_or_else(|| outcome.name(), |entry| entry.title.clone())
        };
        of_runs.chain(self.outcomes.iter().map(|outcome| (title(outcome), outcome.path.clone()))).collect()
    }

    /// The run that is shown, if it is a run.
    pub fn shown_folder(&self) -> Option<&Folder> {
        self.folders.iter().find(|folder| Some(&folder.path) == self.shown.as_ref())
    }

    /// Runs a scenario with its arms, seeds and probes, in place of one that is still running.
    pub fn make(&mut self, source: Source, wake: impl Fn() + Send + 'static) {
        self.history.begin(&source, None);
        (self.making, self.shown) = (Some((source.clone(), Running::start(Answering(source), wake))), None);
        self.interim = Interim::default();
    }

    /// What is known so far of the scenario that is being run.
    pub fn interim(&self) -> Option<&Interim> {
        self.making.as_ref().map(|_| &self.interim)
    }

    /// The work in progress, with its completed share if that is known.
    pub fn busy(&self) -> Option<(String, Option<f32>)> {
        let making = self.making.as_ref().map(|(source, running)| {
            // The monitor follows the first seed.
            let ([done, all], first) = (self.interim.seeds, running.share_done());
            let share = first.map(|first| first * done.max(1) as f32 / all.max(1) as f32);
            (format!("Running {}", format::name(&source.name())), share)
        });
        let reproducing = || {
            self.reproducing.as_ref().map(|(_, running)| ("Running again".to_owned(), running.share_done()))
        };
        let reading = || (!self.reading.is_empty()).then(|| ("Reading the results".to_owned(), None));
        // Probes may follow the last seed.
        let (what, share) = making.or_else(reproducing).or_else(reading)?;
        Some((what, share.filter(|share| (0.001..0.999).contains(share))))
    }

    /// Runs the models of a folder again and compares digests.
    pub fn run_again(&mut self, folder: usize, wake: impl Fn() + Send + 'static) {
        let Some(folder) = self.folders.get(folder) else { return };
        self.reproducing = Some((folder.path.clone(), Running::start(folder.runs.clone(), wake)));
    }

    /// Cancels all work in progress.
    pub fn cancel(&mut self) {
        (self.reading, self.making, self.reproducing) = (Vec::new(), None, None);
    }

    /// Collects finished work.
    pub fn update(&mut self, notices: &mut Notices) {
        if let Some(interim) = self.making.as_ref().and_then(|(_, running)| running.interim()) {
            self.interim = interim;
        }
        let mut done = Vec::new();
        self.reading.retain(|(_, job)| job.poll().map(|outcome| done.push(outcome)).is_none());
        self.making.take_if(|(source, running)| {
            let name = &source.name();
            let with_help = |reason: String| match browser() {
                Some(_) if !reason.contains(&instead(name)) => {
                    format!("The run stopped: {reason}. {}", instead(name))
                }
                _ => reason,
            };
            let made = running.poll().map(|made| {
                let folder = made?;
                self.history.finish(source, None, &folder.path);
                Ok(Read::Run(Box::new(folder)))
            });
            made.map(|made| done.push(made.map_err(with_help))).is_some()
        });
        for outcome in done {
            match outcome {
                Ok(Read::Run(mut folder)) => {
                    self.history
                        .of(&folder.path)
                        .into_iter()
                        .for_each(|entry| folder.name.clone_from(&entry.title));
                    notices.clear_errors(About::Results);
                    self.close(&folder.path);
                    self.shown = Some(folder.path.clone());
                    self.folders.push(*folder);
                }
                Ok(Read::Experiment(outcome)) => {
                    notices.clear_errors(About::Results);
                    self.add(*outcome);
                }
                Err(reason) => {
                    self.to_compare = None;
                    notices.error(About::Results, reason);
                }
            }
        }
        if let Some([_, later]) = self.to_compare.as_ref().filter(|_| self.reading.is_empty()) {
            self.shown = Some(later.clone());
        }
        if self.shown.is_none() && self.making.is_none() {
            self.shown = self.tabs().pop().map(|(_, path)| path);
        }
        let Some(outcome) = self.reproducing.as_ref().and_then(|(_, running)| running.poll()) else { return };
        let path = self.reproducing.take().map(|(path, _)| path).unwrap_or_default();
        match &outcome {
            Ok(equal) if equal.iter().all(|e| *e) => {
                notices.clear_errors(About::Results);
                notices.info("Reproduced: all digests are equal");
            }
            Ok(_) => {
                notices.error(About::Results, "Not reproduced: a digest differs from that in the folder");
            }
            Err(reason) => notices.warning(format!("The run to reproduce the results stopped: {reason}")),
        }
        if let Some(folder) = self.folders.iter_mut().find(|f| f.path == path) {
            folder.again = Some(outcome);
        }
    }
}

impl Runs for Reproducing {
    const NAME: &'static str = "reproduce";
    type Outcome = Vec<bool>;
    type Interim = ();

    fn run(self, watch: &Watch) -> Result<Vec<bool>, String> {
        if self.models.is_empty() {
            return Err("the folder contains no run".to_owned());
        }
        let records = run_models(&self.models, all_cores(), watch.monitor(self.models.len())?);
        let records = records.map_err(|error| error.to_string())?;
        Ok(records.iter().zip(&self.digests).map(|(record, digest)| record.digest == *digest).collect())
    }
}

impl Runs for Answering {
    const NAME: &'static str = "run";
    type Outcome = Folder;
    type Interim = Interim;

    fn run(self, watch: &Watch<Interim>) -> Result<Folder, String> {
        let (Self(source), has_files) = (self, browser().is_none());
        if let Some(refusal) = check::check(&source.text, &source.reference).refusal {
            return Err(refusal);
        }
        let (input, mut scenario) =
            if has_files { source.stored(&source.text)? } else { source.as_download()? };
        for model in scenario.plans() {
            check::fits(model, &source.reference)?;
        }
        scenario.warnings.retain(|warning| !is_note(warning));
        let (out, monitor) = (source.out(), watch.monitor(1 + scenario.arms.len())?);
        let mut hosting = Hosting::from(all_cores());
        if has_files {
            check_place(&out, Earlier::MoveAside).map_err(|error| error.to_string())?;
            (hosting.spool, hosting.streams_rollups) = (Some(spool_folder(&out)), true);
            hosting.cache = cache_folder();
        }
        let tell = |table, done: usize| {
            let (question, cpu_s) =
                (scenario.comment.join("\n"), Some(replicated::estimated_cpu_s(&scenario)));
            let seeds = [done, done.max(replicated::first_seeds(&scenario) as usize)];
            watch.tell(Interim { question, cpu_s, table, seeds });
        };
        tell(Table::default(), 0);
        let so_far = |table: &sim_report::outcome::OutcomeTable| tell(Table::of(table), table.seeds.len());
        let runs = replicated::run_reporting(&scenario, Probing::IfCheap, &hosting, monitor, Some(&so_far));
        let runs = runs.map_err(|error| error.to_string())?;
        let meta = ReportMeta {
            scenario_name: source.name(),
            question: scenario.comment.join("\n"),
            command_line: format!("lightcone run {}", quoted(&input.to_string_lossy())),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            warnings: scenario.warnings.iter().map(ToString::to_string).collect(),
            ..ReportMeta::default()
        };
        let mut path = out;
        if has_files {
            let report = meta.clone().into();
            let placed = place_results(&path, &runs.records, &runs.analysis, &report, Earlier::MoveAside);
            path = placed.map_err(|error| error.to_string())?.path;
        }
        Ok(Folder::new(path, meta, &runs.records, &runs.analysis))
    }
}

impl Folder {
    fn new(path: PathBuf, meta: ReportMeta, records: &[RunRecord], analysis: &Analysis) -> Self {
        let all = figures::about(records, &analysis.table);
        let [warnings, _] = warnings::with_remarks(analysis);
        let (models, digests) =
            records.iter().map(|record| (Model::clone(&record.model), record.digest.clone())).unzip();
        Self {
            name: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            path,
            summary: Summary::of(analysis, records, &meta.question),
            question: meta.question,
            command: meta.command_line,
            version: meta.version,
            runs: Reproducing { models, digests },
            warnings: warnings.into_iter().chain(meta.warnings).collect(),
            figures: figures::chosen(records, &analysis.table, &all).into_iter().map(Figure::from).collect(),
            delays: records.iter().map(Delays::of).collect(),
            again: None,
        }
    }

    fn read(path: &Path) -> Result<Self, String> {
        let read = read_results(path).map_err(|error| error.to_string())?;
        let mut analysis = analyse(&read.records);
        if let Some(stored) = read_bottleneck(path) {
            [analysis.answer.bottleneck, analysis.answer.evidence] = stored;
        }
        let stored = read.records.first().and_then(|base| read_table(path, &base.model));
        let lacks_table = stored.is_none();
        analysis.table = stored.unwrap_or(analysis.table);
        let Manifest { question, command: command_line, version, warnings, partial, .. } = read.manifest;
        let meta = ReportMeta { question, command_line, version, warnings, ..ReportMeta::default() };
        let mut folder = Self::new(read.path, meta, &read.records, &analysis);
        // The bottleneck that may lead the sentence was measured by probes, which the records lack.
        folder.summary.answer.sentence = read_sentence(path).unwrap_or_else(|| analysis.sentence(""));
        // The error is that of the model which made the runs.
        folder.summary.answer.model_error = read_model_error(path).unwrap_or_default();
        folder.warnings.splice(0..0, partial);
        if lacks_table {
            let warning =
                "summary.json has no readable table, so this page shows the default metric for one seed.";
            folder.warnings.insert(0, warning.to_owned());
        }
        Ok(folder)
    }

    /// The name of one of its runs among those of other folders.
    pub fn name_of(&self, run: usize) -> String {
        format!("{}: {}", format::line(&self.name, 40), format::name(&self.summary.runs[run].name))
    }

    /// The scenario it was run from, rebuilt from the models.
    pub fn scenario(&self) -> Option<Scenario> {
        let (base, arms) = self.runs.models.split_first()?;
        Some(Scenario {
            path: self.path.join("manifest.json"),
            comment: self.question.lines().map(str::to_owned).collect(),
            preset: String::new(),
            base: base.clone(),
            arms: arms.to_vec(),
            warnings: Vec::new(),
            answer: self.summary.table.metrics.first().map(|name| metric_of(Some(name), base).to_string()),
            replications: Some(1),
        })
    }
}
