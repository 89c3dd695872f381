//! Finds a parameter's maximum or minimum under given conditions, and the bottleneck there.
//!
//! ```text
//! question --cells--> rows of cells --border, for each seed--> limits --probes--> bottleneck
//! ```
//!
//! **Captures** the border between values at which all conditions hold, on average over several seeds, and values at which one
//! fails. All values share their seeds, and only those near the border are run with all of them. The border is interpolated linearly between neighbouring values, and moved back until a
//! run confirms it; its confidence interval is a jackknife over the seeds. [`bottleneck`] measures the bottleneck
//! just beyond the border, as for a single run. Each resource is also improved by 10 % to see how far the border moves.
//! If the runs at the border drift, or a single block decides it, the search is repeated with longer runs, within a budget.
//! **Leaves out** pairs of borders between tested values, and the parameter's effect on settings that the scenario does not tie
//! to it. **Parameters** [`Asked`]. **Checked against** closed forms (`tests/it/find.rs`).
//!
//! * [`question`]: the query. [`condition`]: the conditions. [`border`]: the search.
//! * `resolve`: repeats a cell's search with more seeds until it is resolved.
//! * [`optimum`]: minimises or maximises a metric, instead of finding a limit.
//! * [`figures`], [`page`]: the output. [`kept`]: stored answers. [`Note`]: what qualifies an answer.
//!
//! Invariant: no answer depends on the number of threads or on other files in the folder.

mod approach;
pub mod border;
pub mod condition;
mod curve;
mod curve_figure;
pub mod figures;
mod gains;
pub mod kept;
mod locate;
pub mod optimum;
mod optimum_page;
pub mod page;
pub mod question;
mod reading;
mod resolve;
pub mod sentence;
mod steady;
mod note;

pub use question::{Asked, Extras, Question};
pub use reading::Reading;

use super::budget::shares_blocks;
use super::run::{RunOptions, Shard};
use super::run_file::StoredRun;
use super::runner::{RunRequest, Runner, RunnerInputs};
use super::store::{Store, StoreError};
use super::workers::lock;
use crate::sweep::store::RunOutcome;
use border::{Border, SearchOutcome};
use condition::Condition;
use curve::MetricCurve;
use locate::{Locator, Previous};
use question::{Push, SearchCell};
use sim_engine::simulation::experiment::same_contents;
use sim_model::kernel::{math, stats};
use sim_model::model::Model;
use sim_model::model::metrics::Unit;
use sim_model::model::population::Population;
use sim_model::net::params::Selector;
use sim_model::records::format::{duration, percent};
use sim_model::records::record::Resource;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::bottleneck::{self, Bottleneck};
use sim_report::inference::Interval;
use sim_report::measure::overrun_ns;
use sim_report::metrics::{self, Metric, Missing, Needs, Value, Values};
use sim_report::outcome::Estimate;
use sim_report::report::warnings::of_runs;
use sim_report::saturation;
use sim_report::seeds::Resolution;
use sim_report::slots::single_slot_note;
use sim_report::warnings::RunWarningKind;
use sim_scenario::ScenarioError;
use std::cell::OnceCell;
use std::num::NonZeroUsize;
use std::ops::ControlFlow::{self, Break, Continue};
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use steady::Lengthening;

pub use note::Note;
pub use steady::{Doubt, Length};

/// A question could not be answered.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    /// A requested value is invalid for the scenario.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
    /// The folder cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A run failed.
    #[error("a run failed: {0}")]
    Run(String),
    /// The caller stopped the search.
    #[error("cancelled")]
    Cancelled,
    /// No run has a value for a condition's metric.
    #[error("`{0}`: no run of this scenario has a value for this metric")]
    NoNumber(String),
    /// The unchanged scenario has no value for the metric: its name and the reason.
    #[error("`{0}` {reason} in some runs of the unchanged scenario; `lightcone run` shows why", reason = missing_in_words(*.1))]
    Missing(String, Missing),
    /// A metric that the scenario defines and the question needs cannot be computed in some run, for this reason.
    #[error("{0}")]
    Undefined(String),
}

/// Why no limit was found.
#[derive(Clone, Debug, PartialEq)]
pub enum Open {
    /// The conditions hold with every value that was tried.
    Everywhere(Tried),
    /// The conditions hold with no value that was tried.
    Nowhere(Tried),
    /// The outcome changes more than once: the values tried, and whether the conditions held.
    Several(Vec<(u64, bool)>),
    /// The question is invalid for this cell, for the given reason.
    Refused(String),
}

/// A searched range that contains no border, in smallest units.
#[derive(Clone, Debug, PartialEq)]
pub struct Tried {
    /// The minimum.
    pub least: u64,
    /// The maximum.
    pub greatest: u64,
    /// The number of values tried.
    pub count: usize,
    /// Why the scenario rejects values outside the range, if it does.
    pub beyond: Vec<String>,
}

/// A limit.
#[derive(Clone, Debug, PartialEq)]
pub struct Limit {
    /// Whether it is the maximum value at which the conditions hold, rather than the minimum.
    pub is_greatest: bool,
    /// Natural logarithm of the value in smallest units, with its confidence interval over the seeds.
    pub log: Interval,
    /// Index of the condition that fails beyond it.
    pub condition: usize,
    /// The relative outward shift of the limit from a 10 % improvement of each resource, in the order of [`Push::ALL`]. `None`
    /// if it was not measured or the limit disappears.
    pub gains: [Option<f64>; 3],
    /// Why that condition's metric has no value just beyond the limit, if it has none.
    pub missing_beyond: Option<Missing>,
    /// The question's other metrics at the limit.
    pub shown: Vec<Reading>,
    /// The bottleneck just beyond an integer limit of rollups. It replaces `gains`, because a 10 % change seldom moves such a limit.
    pub of_rollups: Option<RollupBottleneck>,
    /// For all other limits, the bottleneck of the condition's metric just beyond the limit.
    pub bottleneck: Option<Bottleneck>,
}

impl Limit {
    /// The value and the bounds of its confidence interval, in smallest units.
    pub fn ends(&self) -> (f64, Option<f64>, Option<f64>) {
        (math::exp(self.log.mean).round(), self.log.low().map(math::exp), self.log.high().map(math::exp))
    }

    /// Describes how its condition, one of `until`, fails beyond the limit.
    pub fn beyond(&self, until: &[Condition]) -> String {
        let condition = &until[self.condition];
        match self.missing_beyond {
            None => condition.broken(),
            Some(reason) => format!("{} {}", condition.subject(), missing_in_words(reason)),
        }
    }

    /// The bottleneck, if it is hardware; `None` if it is a protocol limit or there is none.
    pub fn binds(&self) -> Option<Push> {
        match self.of_rollups.map(RollupBottleneck::resource).or_else(|| self.bottleneck.as_ref()?.kind())? {
            Resource::Execution => Some(Push::Execution),
            Resource::Uplink | Resource::Downlink => Some(Push::Bandwidth),
            Resource::Latency => Some(Push::Latency),
            Resource::Protocol => None,
        }
    }

    /// Whether the seeds do not show what the bottleneck is.
    pub fn is_unresolved(&self) -> bool {
        self.bottleneck.as_ref().is_some_and(|bottleneck| bottleneck.open_effect.is_some())
    }

    /// The bottleneck's name: a resource, a scenario key, two of them, `none` or `unresolved`.
    pub fn bottleneck_name(&self) -> String {
        match (&self.bottleneck, self.of_rollups) {
            (Some(bottleneck), _) => bottleneck.name(),
            (None, of_rollups) => of_rollups.map_or(bottleneck::NONE, RollupBottleneck::name).to_owned(),
        }
    }
}

/// The result for one cell.
#[derive(Clone, Debug, PartialEq)]
pub struct CellAnswer {
    /// The cell.
    pub cell: SearchCell,
    /// The limit, or why none was found.
    pub limit: Result<Limit, Open>,
    /// What to read before quoting it, including the warnings of the runs at the limit.
    pub notes: Vec<Note>,
    /// The values that were run with all seeds, in smallest units and in rising order, each with the metric of every condition.
    pub tried: Vec<(u64, Vec<Reading>)>,
}

impl CellAnswer {
    /// Its notes without the warnings that only describe its runs.
    pub fn caveats(&self) -> impl Iterator<Item = &Note> {
        self.notes.iter().filter(|note| note.is_caveat())
    }
}

/// The progress of a call, readable from another thread.
#[derive(Debug, Default)]
pub struct Progress {
    /// Limits to be found.
    pub wanted: AtomicUsize,
    /// Limits found.
    pub done: AtomicUsize,
    /// Runs performed.
    pub made: AtomicUsize,
    /// Runs found in the folder or in the cache.
    pub found: AtomicUsize,
    trials: Mutex<Vec<Trial>>,
}

/// A value that a search has tried.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Trial {
    /// The value with its unit.
    pub value: String,
    /// The estimated CPU time of one run with it, ms.
    pub cpu_ms: u64,
    /// Whether the conditions hold, once whole runs of all seeds have shown that.
    pub holds: Option<bool>,
}

impl Progress {
    /// The values that have been tried, with the current one last. The searches of several cells share this list.
    pub fn trials(&self) -> Vec<Trial> {
        lock(&self.trials).clone()
    }

    fn note(&self, value: String, cpu_ms: u64, holds: Option<bool>) {
        let mut trials = lock(&self.trials);
        trials.retain(|trial| trial.value != value);
        trials.push(Trial { value, cpu_ms, holds });
    }

    /// A call of the runner that counts its runs here.
    pub(in crate::sweep) fn call<'a>(
        &'a self,
        store: &'a Store,
        options: &'a RunOptions<'a>,
        cancel: Option<&'a AtomicBool>,
        name: &'a str,
        comment: &'a [String],
    ) -> RunnerInputs<'a> {
        let cancel = cancel.unwrap_or(&super::runner::NEVER);
        RunnerInputs { store, options, made: &self.made, found: &self.found, cancel, name, comment }
    }
}

/// Answers a question with up to `jobs` concurrent runs. Runs stored in the folder are reused.
///
/// # Errors
/// A run failed, or the folder cannot be used. The first error in cell order is returned.
pub fn answer(
    question: &Question,
    store: &Store,
    jobs: NonZeroUsize,
    progress: &Progress,
    clock_s: &(dyn Fn() -> f64 + Sync),
) -> Result<Vec<CellAnswer>, FindError> {
    answer_with(question, store, &RunOptions::new(jobs, clock_s), progress)
}

/// As [`answer`], for the cells of a shard.
///
/// Each cell's search starts from the previous cell's result, so shards consist of whole rows. If there are more shards than
/// rows, several have the same row and share its runs.
///
/// # Errors
/// As [`answer`]. The other rows are finished first.
pub fn answer_with(
    question: &Question,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Vec<CellAnswer>, FindError> {
    search_rows(question, store, options, progress, None, |search, cells| search.row(cells))
}

/// As [`answer_with`], until `cancel` is set. The runs in progress then stop, and the result is `None`. The finished runs are
/// stored, so that a later call resumes.
///
/// # Errors
/// As [`answer`].
pub fn answer_until_cancelled(
    question: &Question,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
    cancel: &AtomicBool,
) -> Result<Option<Vec<CellAnswer>>, FindError> {
    match search_rows(question, store, options, progress, Some(cancel), |search, cells| search.row(cells)) {
        Err(FindError::Cancelled) => Ok(None),
        answers => answers.map(Some),
    }
}

/// Searches the cells of `earlier` answers again, each from its earlier limit and with its seeds.
pub(super) fn answer_again(
    question: &Question,
    earlier: &[CellAnswer],
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
) -> Result<Vec<CellAnswer>, FindError> {
    progress.wanted.fetch_add(earlier.len(), Ordering::Relaxed);
    let answers = progress.call(store, options, None, &question.path, &question.comment).run(|runner| {
        let again = |at: usize| {
            let CellAnswer { cell, limit, .. } = &earlier[at];
            let seeds = limit.as_ref().map_or(0, |limit| limit.log.n as u32).max(question.replications);
            let search = Search { question: &question.with_seeds(seeds), runner, progress, spent: None };
            let mut before =
                limit.as_ref().ok().map(|limit| Previous { value: limit.ends().0 as u64, trend: None });
            let answer = search.steady_answer(cell, &mut before).map(|(answer, _)| answer);
            progress.done.fetch_add(1, Ordering::Relaxed);
            answer
        };
        runner.run_searches((0..earlier.len()).collect(), again)?.into_iter().collect()
    });
    store.forget_executions();
    answers
}

/// Applies `of_row` to the rows of cells that belong to a shard.
fn search_rows<T: Send>(
    question: &Question,
    store: &Store,
    options: &RunOptions<'_>,
    progress: &Progress,
    cancel: Option<&AtomicBool>,
    of_row: impl Fn(&Search<'_>, &[SearchCell]) -> Result<Vec<T>, FindError> + Sync,
) -> Result<Vec<T>, FindError> {
    let cells = question.cells();
    let rows: Vec<&[SearchCell]> = cells.chunks(question.row_length()).collect();
    let shards = options.shard.of.min(rows.len());
    let shard = Shard { index: (options.shard.index - 1) % shards + 1, of: shards };
    let chosen: Vec<usize> = (0..rows.len()).filter(|row| shard.holds(*row)).collect();
    progress.wanted.store(chosen.len() * question.row_length(), Ordering::Relaxed);
    let answers = progress.call(store, options, cancel, &question.path, &question.comment).run(|runner| {
        let search = Search { question, runner, progress, spent: None };
        runner
            .run_searches(chosen, |row| of_row(&search, rows[row]))?
            .into_iter()
            .collect::<Result<Vec<_>, _>>()
    })?;
    store.forget_executions();
    Ok(answers.into_iter().flatten().collect())
}

/// The values of all metrics for each model, or the first failure once all have been run. A run in which one of the `deciding`
/// metrics is undefined is an error, because it says nothing about the question.
pub(in crate::sweep) fn measure(
    runner: &Runner<'_>,
    runs: Vec<impl Into<RunRequest>>,
    deciding: &[&Metric],
) -> Result<Runset, FindError> {
    let values = |stored: &StoredRun| {
        let values = match &stored.run.outcome {
            RunOutcome::Done { metrics, .. } => metrics,
            RunOutcome::Failed { error } => return Err(FindError::Run(error.clone())),
        };
        if deciding.iter().all(|metric| values.get(metric) != Value::Missing(Missing::Undefined)) {
            return Ok(values.clone());
        }
        let mut reasons = stored.run.warnings();
        reasons.retain(|warning| warning.kind == RunWarningKind::UndefinedMetric);
        let reasons: Vec<String> = reasons.into_iter().map(|warning| warning.message).collect();
        Err(FindError::Undefined(format!("{} (with seed {})", reasons.join("; "), stored.run.seed)))
    };
    runner
        .run_all(runs.into_iter().map(Into::into).collect())?
        .ok_or(FindError::Cancelled)?
        .iter()
        .map(values)
        .collect()
}

struct Search<'a> {
    question: &'a Question,
    runner: &'a Runner<'a>,
    progress: &'a Progress,
    /// Counts what its runs cost in events, if it has a budget.
    spent: Option<&'a AtomicU64>,
}

impl Search<'_> {
    fn measure(&self, models: Vec<Model>) -> Result<Runset, FindError> {
        self.measure_arms(None, models)
    }

    /// Runs variations of a `base`. Like its arms, they repeat its blocks, which saves most of their work, unless a condition depends
    /// on what the blocks hold.
    fn measure_arms(&self, base: Option<&Model>, models: Vec<Model>) -> Result<Runset, FindError> {
        let counted = if self.spent.is_some() { models.clone() } else { Vec::new() };
        let deciding: Vec<_> = self.question.deciding().collect();
        let base = base.filter(|base| {
            shares_blocks(base) && !deciding.iter().copied().any(bottleneck::depends_on_capacity)
        });
        let request = |model: Model| {
            let source = base.map(|base| Model { seed: model.seed, ..base.clone() });
            RunRequest { source: source.filter(|source| same_contents(source, &model)), ..model.into() }
        };
        let runs = measure(self.runner, models.into_iter().map(request).collect(), &deciding)?;
        self.count(&counted, &runs);
        Ok(runs)
    }

    fn row(&self, cells: &[SearchCell]) -> Result<Vec<CellAnswer>, FindError> {
        let mut before = None;
        let mut answers = Vec::with_capacity(cells.len());
        for cell in cells {
            let (mut answer, open) = self.until_resolved(|search| search.steady_answer(cell, &mut before))?;
            answer.notes.extend(open);
            answers.push(answer);
            self.progress.done.fetch_add(1, Ordering::Relaxed);
        }
        Ok(answers)
    }

    /// A cell's answer from runs that are as long as it needs, or as `--longer-by` allows, and how far their seeds resolve its limit.
    fn steady_answer(
        &self,
        cell: &SearchCell,
        before: &mut Option<Previous>,
    ) -> Result<(CellAnswer, Option<Resolution>), FindError> {
        let (first, mut lengthened) = (OnceCell::new(), None::<Lengthening>);
        loop {
            let question = &self.question.with_length(lengthened.map(|(length, _)| length));
            let (search, mut findings) = (Search { question, ..*self }, Findings::default());
            let length_at = |value| question.model(cell, value, None, 0).ok().map(|model| Length::of(&model));
            let longer = |doubt, value| {
                let model = question.model(cell, value, None, 0).ok()?;
                let first = *first.get_or_init(|| Length::of(&model));
                let longer = Length::of(&model).lengthened(
                    doubt,
                    first,
                    question.longer_by.unwrap_or(steady::LONGER_BY),
                );
                longer
                    .filter(|_| steady::can_be_lengthened(question, &model, doubt))
                    .map(|longer| (longer, doubt))
            };
            let limit = match search.cell(cell, before, &longer, &mut findings) {
                Err(refused @ (FindError::Scenario(_) | FindError::NoNumber(_))) => {
                    Err(Open::Refused(refused.to_string()))
                }
                Err(error) => return Err(error),
                Ok(Continue(longer)) => {
                    lengthened = Some(longer);
                    continue;
                }
                Ok(Break(limit)) => limit,
            };
            let Findings { notes, advised_seeds, resolution, tried, beyond } = findings;
            let mut notes: Vec<Note> = notes.into_iter().map(Note::Remark).collect();
            notes.extend(advised_seeds.map(Note::TooWide));
            if let Some((doubt, value)) = search.doubt(cell, &limit, &beyond) {
                if let Some(longer) = longer(doubt, value) {
                    lengthened = Some(longer);
                    continue;
                }
                notes.splice(..0, length_at(value).map(|length| Note::TooShort(length, doubt)));
            }
            notes.extend(lengthened.map(|(length, doubt)| Note::Lengthened(length, doubt)));
            let decisive: Vec<u64> = match &limit {
                Ok(limit) => vec![limit.ends().0 as u64],
                Err(_) => tried.iter().map(|(value, _)| *value).collect(),
            };
            let model = decisive.first().and_then(|value| question.model(cell, *value, None, 0).ok());
            let of_finality = model
                .and_then(|model| question.deciding().find_map(|metric| single_slot_note(metric, &model)));
            notes.extend(of_finality.map(|note| Note::Remark(note.to_owned())));
            search.add_warnings(cell, decisive.into_iter(), &mut notes);
            return Ok((CellAnswer { cell: cell.clone(), limit, notes, tried }, resolution));
        }
    }

    /// Adds the warnings of the stored runs with these values to an answer's notes, the serious ones before all others.
    fn add_warnings(&self, cell: &SearchCell, values: impl Iterator<Item = u64>, notes: &mut Vec<Note>) {
        let (question, mut runs) = (self.question, Vec::new());
        for value in values {
            let Ok((model, of_scenario)) = question.resolve(cell, value, None) else { continue };
            for replication in 0..question.replications {
                let model = Model { seed: question.seed_of(replication), ..model.clone() };
                let stored = super::warnings::stored(
                    self.runner.store(),
                    &question.written(value as f64),
                    &model,
                    None,
                );
                runs.extend(stored.map(|(name, of_run)| (name, [of_run, of_scenario.clone()].concat())));
            }
        }
        let (serious, others): (Vec<_>, Vec<_>) =
            of_runs(&runs).into_iter().partition(|warning| warning.kind.is_serious());
        notes.splice(0..0, serious.into_iter().map(Note::Warning));
        notes.extend(others.into_iter().map(Note::Warning));
    }

    /// The limit of a cell; the search begins near the value `before` it, if there is one. As soon as its runs prove too short and
    /// can be `longer`, it returns their next length instead, because whatever else it measured would be thrown away.
    fn cell(
        &self,
        cell: &SearchCell,
        before: &mut Option<Previous>,
        longer: &dyn Fn(Doubt, u64) -> Option<Lengthening>,
        Findings { notes, advised_seeds, resolution, tried, beyond: runs_beyond }: &mut Findings,
    ) -> Result<ControlFlow<Result<Limit, Open>, Lengthening>, FindError> {
        let question = self.question;
        let (ground, beyond) = question.ground(cell)?;
        let mut curve = MetricCurve::new(question, &ground);
        let mut locator = Locator { search: self, cell, curve: &mut curve, longer, too_short: None };
        let (located, trend) = locator.locate(*before)?;
        if let Some((value, longer)) = locator.too_short {
            *before = Some(Previous { value, trend });
            return Ok(Continue(longer));
        }
        locator.curve.check_numbers()?;
        let border = if let SearchOutcome::Border(border) = located { Some(border) } else { None };
        // A logarithm cannot say where between zero and the first step the limit lies, or how far it moves.
        let is_zero = |step| question.value(&ground, step) == 0;
        let is_beside_zero = border.is_some_and(|border| is_zero(border.holds) || is_zero(border.fails));
        border.filter(|_| !is_beside_zero).map(|border| locator.widen(border)).transpose()?;
        *tried = curve.readings();
        notes.extend(self.l1_notes(cell, ground.from)?);
        notes.extend(curve.missing_values(|value| question.model(cell, value, None, 0).ok()));
        if located == SearchOutcome::Nowhere
            && question.deciding().any(Metric::describes_rollups)
            && let Some((step, runs)) = curve.steps.last_key_value()
        {
            let greatest = question.written(question.value(&ground, *step) as f64);
            notes.push(format!("With {greatest}, {}.", reading::cause(runs)));
        }
        if located == SearchOutcome::Everywhere
            && let Some((step, runs)) = curve.steps.last_key_value()
        {
            notes.extend(unfilled(question, question.value(&ground, *step), runs));
        }
        let border = match located {
            SearchOutcome::Border(border) => border,
            SearchOutcome::Everywhere
                if question.counts_rollups() && question.value(&ground, ground.first) == 1 =>
            {
                *before = Some(Previous { value: 1, trend: None });
                let most = question.value(&ground, ground.last);
                notes.push(format!("The conditions hold with every value that was tried, up to {most}."));
                return Ok(Break(Ok(curve.one_rollup())));
            }
            located => {
                *resolution = undecided(question, curve.steps.values());
                return Ok(Break(Err(curve.open(located, beyond))));
            }
        };
        *before = Some(Previous { value: question.value(&ground, border.holds), trend });
        let (log, condition) = curve.crossing(border, None);
        let is_greatest = border.holds < border.fails;
        let failing = &curve.steps[&border.fails];
        runs_beyond.clone_from(curve.clearly_beyond(border));
        let is_count =
            question.smallest_unit().is_empty() && question.until[condition].metric.describes_rollups();
        let fails = question.value(&ground, border.fails);
        let holds = question.value(&ground, border.holds);
        let confirmed = match is_beside_zero {
            true => Confirmed { value: holds, runs: curve.steps[&border.holds].clone(), slack: 0.0 },
            false => self.confirmed(cell, &curve, border, log)?,
        };
        let mut of_selection = Vec::new();
        let selected = self.as_selected(cell, [confirmed.value, fails], &mut of_selection)?;
        let is_selected = selected.is_some();
        let Confirmed { value, runs, slack } = selected.unwrap_or(confirmed);
        let doubt = self.doubt_at_limit(cell, value, condition, runs_beyond);
        if let Some(longer) = doubt.and_then(|doubt| longer(doubt, value)) {
            return Ok(Continue(longer));
        }
        let of_rollups = (is_count && question.wants_bottleneck())
            .then(|| self.rollup_bottleneck(cell, fails, failing, notes))
            .transpose()?;
        let metric = &question.until[condition].metric;
        let mut bottleneck = (!is_count && question.wants_bottleneck())
            .then(|| self.bottleneck(cell, fails, failing, metric))
            .transpose()?;
        let needs_gains = bottleneck.as_ref().is_some_and(gains::are_needed);
        let mut gains = [None; 3];
        if let Some(trend) =
            trend.filter(|_| !is_count && !is_beside_zero && (needs_gains || !question.skips_gains))
        {
            for (gain, push) in
                gains.iter_mut().zip(Push::ALL).filter(|(_, push)| push.path() != question.path)
            {
                *gain = gains::gain(self, cell, &curve, border, trend, push)?;
            }
        }
        bottleneck.iter_mut().for_each(|bottleneck| gains::settle(bottleneck, gains));
        notes.extend(bottleneck.as_ref().and_then(Bottleneck::doubt));
        notes.append(&mut of_selection);
        if question.until.iter().all(|until| until.metric != *metrics::BLOCK_INTERVAL_MS) {
            notes.extend(overrun(&question.model(cell, value, None, 0)?, &runs));
        }
        notes.extend(unfilled(question, value, &runs).filter(|_| is_greatest));
        let missing_beyond = missing(failing, metric);
        let mut log = curve.interval(border, math::ln(value as f64), slack);
        if !is_selected && curve.jumps_beyond(border, &runs, &question.until[condition]) {
            let last = if is_greatest { fails - 1 } else { fails + 1 };
            log.half = log.half.map(|half| half.max(math::ln(last as f64 / value as f64).abs()));
        }
        if is_beside_zero {
            log.half = None;
            let step = holds.max(fails);
            notes.extend((step > 1).then(|| {
                format!(
                    "The limit lies between 0 and {}. Search that range to resolve it.",
                    question.written(step as f64)
                )
            }));
        }
        *advised_seeds = curve.advised_seeds(&log);
        // Further seeds narrow only this part of the interval.
        let of_seeds = curve.interval(border, log.mean, 0.0).half.filter(|_| !is_beside_zero);
        let of_limit = Resolution::of_limit(question.replications, of_seeds.unwrap_or(0.0), 0);
        *resolution = Some(bottleneck.iter().fold(of_limit, Resolution::with_bottleneck));
        let shown = question.shown.iter().map(|metric| Reading::of(&runs, metric)).collect();
        Ok(Break(Ok(Limit {
            is_greatest,
            log,
            condition,
            gains,
            missing_beyond,
            shown,
            of_rollups,
            bottleneck,
        })))
    }

    /// The bottleneck of a metric at a value whose `runs` fail the conditions.
    fn bottleneck(
        &self,
        cell: &SearchCell,
        value: u64,
        runs: &Runset,
        metric: &Metric,
    ) -> Result<Bottleneck, FindError> {
        let question = self.question;
        let base = question.model(cell, value, None, 0)?;
        let run = |models: &[Model], seeds: Range<usize>| {
            let seeded =
                |model: &Model, n: usize| Model { seed: question.seed_of(n as u32), ..model.clone() };
            let all = models.iter().flat_map(|model| seeds.clone().map(|n| seeded(model, n)));
            Ok::<_, FindError>(
                self.measure_arms(Some(&base), all.collect())?
                    .chunks(seeds.len())
                    .map(<[_]>::to_vec)
                    .collect(),
            )
        };
        let mut probes = bottleneck::probe_screened(&base, metric, runs, run)?;
        // That the searched limit decides its own border says nothing.
        probes.retain(|probe| !probe.raises(&question.path));
        Ok(Bottleneck::measured(metric, runs, &probes))
    }

    /// Why rollups fail the conditions with this value: the hardware that is saturated in its `runs`, or else the resource
    /// that makes them hold when it is doubled, or else a limit of the protocol.
    fn rollup_bottleneck(
        &self,
        cell: &SearchCell,
        value: u64,
        runs: &Runset,
        notes: &mut Vec<String>,
    ) -> Result<RollupBottleneck, FindError> {
        let (question, read) = (self.question, reading::means(runs));
        let (written, saturated) = (question.written(value as f64), reading::exhausted(runs));
        let holds =
            |runs: &Runset, condition: &Condition| condition.holds(mean(runs, &condition.metric, None));
        let is_hardware = saturated.is_some_and(|bottleneck| bottleneck.resource() != Resource::Protocol);
        for push in Push::ALL.into_iter().filter(|_| !is_hardware) {
            let pushed_model = |replication| question.plan_with(cell, value, Some((push, 2.0)), replication);
            let Ok(models) = (0..question.replications).map(pushed_model).collect() else { continue };
            let probed = self.measure(models)?;
            if !question.until.iter().all(|condition| holds(&probed, condition)) {
                continue;
            }
            let is_lag =
                |condition: &Condition| condition.metric.needs == Needs::Followers && !holds(runs, condition);
            let are_followers_late = question.until.iter().any(is_lag);
            let are_followers_busier =
                read(metrics::FOLLOWER_UTILISATION) > read(metrics::SEQUENCER_UTILISATION);
            let (bottleneck, change) = match push {
                Push::Execution if are_followers_busier && (are_followers_late || saturated.is_some()) => {
                    (RollupBottleneck::FollowerExecution, "twice the execution speed")
                }
                Push::Execution => (saturation::of_sequencers(&read), "twice the execution speed"),
                Push::Bandwidth if are_followers_late || saturated == Some(RollupBottleneck::GasLimit) => {
                    (RollupBottleneck::FollowerLinks, "twice the bandwidth")
                }
                Push::Bandwidth => (RollupBottleneck::Bandwidth, "twice the bandwidth"),
                Push::Latency => (RollupBottleneck::Latency, "half the latency"),
            };
            notes.push(format!(
                "With {written}, the bottleneck is {}: the conditions hold with {change}.",
                bottleneck.name()
            ));
            return Ok(bottleneck);
        }
        notes.push(format!("With {written}, {}.", reading::cause(runs)));
        Ok(saturated.unwrap_or(RollupBottleneck::Delay))
    }

    /// A note for each metric of the L1 that decides a question about a scenario with rollups.
    fn l1_notes(&self, cell: &SearchCell, value: u64) -> Result<Vec<String>, FindError> {
        let has_rollups = !self.question.model(cell, value, None, 0)?.rollups.is_empty();
        let of_l1 = self.question.deciding().filter(|metric| has_rollups && !metric.describes_rollups());
        Ok(of_l1.map(|metric| format!("`{}` describes the L1, not its rollups.", metric.name())).collect())
    }

    /// A value near the interpolated one, `log`, at which the conditions hold. Interpolation alone can land on the wrong side
    /// of a step or of noise in the metric, or between two integers.
    fn confirmed(
        &self,
        cell: &SearchCell,
        curve: &MetricCurve<'_>,
        border: Border,
        log: f64,
    ) -> Result<Confirmed, FindError> {
        let question = self.question;
        let [holds, mut fails] = [border.holds, border.fails].map(|step| question.value(curve.ground, step));
        // The last value that may hold before one that failed here.
        let mut furthest: Option<u64> = None;
        let confirmed = |value: u64, runs: Runset, furthest: Option<u64>| {
            let slack = furthest.map_or(0.0, |furthest| math::ln(furthest as f64 / value as f64).abs());
            Confirmed { value, runs, slack }
        };
        for share in BACK_OFF {
            let near =
                question.rounded_towards(math::exp(log + share * (math::ln(holds as f64) - log)), holds);
            if !(holds.min(fails) + 1..holds.max(fails)).contains(&near) {
                continue;
            }
            match self.runs_at(cell, near) {
                Ok(runs)
                    if question
                        .until
                        .iter()
                        .all(|condition| condition.holds(mean(&runs, &condition.metric, None))) =>
                {
                    return Ok(confirmed(near, runs, furthest));
                }
                Ok(_) => (fails, furthest) = (near, Some(if near > holds { near - 1 } else { near + 1 })),
                Err(FindError::Scenario(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(confirmed(holds, curve.steps[&border.holds].clone(), furthest))
    }

    /// If the parameter is the share of a selector, the last share of whole nodes from the value that `holds` towards the one that
    /// `fails`. There is none if many nodes lie between them.
    fn as_selected(
        &self,
        cell: &SearchCell,
        [mut holds, mut fails]: [u64; 2],
        notes: &mut Vec<String>,
    ) -> Result<Option<Confirmed>, FindError> {
        let question = self.question;
        // The share that a value selects, in ppm, and the number of its nodes.
        let selected = |value: u64| {
            let of_seed = |replication| {
                let model = question.model(cell, value, None, replication).ok()?;
                let mut scopes = model.interventions.iter().filter_map(|made| made.change.scope());
                let scope =
                    scopes.find(|scope| Selector::from(*scope).share.is_some_and(|(_, ppm)| ppm == value))?;
                let population = Population::of(&model);
                let nodes = population.select(scope);
                Some((
                    population.share(&nodes, scope.into()) * 1e6,
                    nodes.iter().filter(|is_selected| **is_selected).count(),
                ))
            };
            let (shares, counts): (Vec<f64>, Vec<usize>) =
                (0..question.replications).map(of_seed).collect::<Option<_>>()?;
            Some((stats::mean(&shares)?, counts.into_iter().max()?))
        };
        let is_share = question.path.starts_with("interventions.") && question.path.ends_with("share");
        let ends = is_share.then(|| selected(holds).zip(selected(fails))).flatten();
        let Some((mut held, mut failed)) = ends.filter(|(a, b)| a.1.abs_diff(b.1) <= NODES_BISECTED) else {
            return Ok(None);
        };
        let all_hold =
            |runs: &Runset| question.until.iter().all(|until| until.holds(mean(runs, &until.metric, None)));
        while held.1.abs_diff(failed.1) > 1 && holds.abs_diff(fails) > 1 {
            let middle = holds.midpoint(fails);
            let Some(selection) = selected(middle) else { return Ok(None) };
            if selection == held || selection != failed && all_hold(&self.runs_at(cell, middle)?) {
                (holds, held) = (middle, selection);
            } else {
                (fails, failed) = (middle, selection);
            }
        }
        let (held_ppm, next) = (held.0, failed.0);
        let value = question.rounded_towards(held_ppm, held_ppm as u64);
        let runs = self.runs_at(cell, value)?;
        if value == 0 || !all_hold(&runs) {
            return Ok(None);
        }
        notes.push(format!(
            "A share takes whole nodes. The conditions fail with the next one, {}.",
            question.written(next)
        ));
        let is_in_doubt = question.until.iter().any(|until| steady::may_fail(until, &runs));
        if is_in_doubt {
            notes.push("At this limit, a metric's own interval includes its bound. More `--replications` may move the limit.".to_owned());
        }
        Ok(Some(Confirmed {
            value,
            runs,
            slack: if is_in_doubt { math::ln(next.max(1.0) / held_ppm).abs() } else { 0.0 },
        }))
    }

    fn runs_at(&self, cell: &SearchCell, value: u64) -> Result<Runset, FindError> {
        self.measure(self.models_at(cell, value, None)?)
    }

    fn models_at(
        &self,
        cell: &SearchCell,
        value: u64,
        push: Option<Push>,
    ) -> Result<Vec<Model>, ScenarioError> {
        (0..self.question.replications)
            .map(|replication| self.question.model(cell, value, push, replication))
            .collect()
    }
}

/// The values tried for a limit, as shares of the way from the interpolated value back to the neighbour that holds.
const BACK_OFF: [f64; 4] = [0.0, 0.125, 0.25, 0.5];

/// Up to this many nodes between two shares, a search finds the very node at which its conditions fail.
const NODES_BISECTED: usize = 6;

/// What the search of a cell finds besides its limit.
#[derive(Default)]
struct Findings {
    notes: Vec<String>,
    /// See [`Note::TooWide`].
    advised_seeds: Option<usize>,
    /// How far the seeds resolve the limit, or its absence.
    resolution: Option<Resolution>,
    tried: Vec<(u64, Vec<Reading>)>,
    /// The runs a little beyond the limit.
    beyond: Runset,
}

/// A value at which runs have shown that the conditions hold.
struct Confirmed {
    value: u64,
    runs: Runset,
    /// How much further the limit may lie if the interpolated value failed, as the logarithm of a ratio.
    slack: f64,
}

/// By seed, the values of all metrics.
pub(in crate::sweep) type Runset = Vec<Values>;

/// The mean of a metric over all seeds except `without`; `None` if a run has no value.
fn mean(runs: &Runset, metric: &Metric, without: Option<usize>) -> Option<f64> {
    let seeds = runs.iter().enumerate().filter(|(seed, _)| Some(*seed) != without);
    stats::mean(&seeds.map(|(_, values)| values.number(metric)).collect::<Option<Vec<f64>>>()?)
}

/// Why some of these runs have no value of a metric. A failure in one of them outweighs the other reasons.
pub(in crate::sweep) fn missing(runs: &[Values], metric: &Metric) -> Option<Missing> {
    runs.iter().filter_map(|values| values.get(metric).missing()).max()
}

/// The text that follows the name of a metric without a value.
pub(in crate::sweep) fn missing_in_words(reason: Missing) -> &'static str {
    match reason {
        Missing::NotApplicable => "has no value",
        Missing::Censored => "is censored (the run ended first)",
        Missing::Unbounded => "grows without bound (the run does not keep up)",
        Missing::Failed => "is never reached",
        Missing::Undefined => "is undefined",
    }
}

/// How far the seeds resolve a metric whose interval includes its bound at a value that was tried, so that a limit may have been missed.
fn undecided<'a>(question: &Question, tried: impl Iterator<Item = &'a Runset>) -> Option<Resolution> {
    let mut all = tried.flat_map(|runs| question.until.iter().map(move |until| (until, runs)));
    let (until, runs) = all.find(|(until, runs)| {
        let Estimate { low, high, .. } = Estimate::of(&until.metric, runs, None);
        until.holds(low) != until.holds(high)
    })?;
    Some(Resolution::of(&until.metric, &[(String::new(), runs.clone())], 0))
}

/// A note if the question is about the gas limit, and the blocks with this value were not full.
fn unfilled(question: &Question, value: u64, runs: &Runset) -> Option<String> {
    /// Blocks with this share of their limit count as full, because their last transaction need not fit.
    const FULL: f64 = 0.8;
    let used = mean(runs, metrics::GAS_UTILISATION, None).filter(|_| question.path == "chain.gas_limit")?;
    (used < FULL).then(|| {
        format!(
            "The blocks were not full: with {}, they used {} of the gas limit. To test full ones, use `--set \
             'workload=Fill(Mainnet)'` and raise any other limit that ends them.",
            question.written(value as f64),
            percent(used)
        )
    })
}

/// A note if the chain at a limit does not achieve its `chain.slot`.
fn overrun(model: &Model, runs: &Runset) -> Option<String> {
    let consensus = &model.chains.first()?.consensus;
    let achieved_ms = mean(runs, metrics::BLOCK_INTERVAL_MS, None)?;
    let achieved_ns = overrun_ns(consensus, achieved_ms * 1e6)?;
    Some(format!(
        "At this limit the chain makes a block every {}, although `chain.slot` is {}. To bound that, add a condition on \
         `block_interval`.",
        duration(achieved_ns),
        duration(consensus.interval_ns())
    ))
}

/// Rollup users stop before the run ends, so their censored latencies are at least as long as the rest of the run.
fn exceeds_if_censored(condition: &Condition, model: &Model) -> bool {
    let drain_ms = model.chains.first().map_or(0, |l1| l1.consensus.drain_ns()) as f64 / 1e6;
    let is_time = condition.metric.describes_rollups() && condition.metric.unit == Unit::Milliseconds;
    is_time && condition.metric.definition().is_none() && condition.is_most && condition.limit < drain_ms
}
