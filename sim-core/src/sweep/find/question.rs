//! A query of `find`: the parameter, the scenario, the conditions and the axes.

use super::condition::Condition;
use super::steady::Length;
use crate::explain::{self, NumberKind};
use crate::sweep::axis::{AxisValue, SweepAxis, rounded};
use crate::sweep::load::REPLICATIONS_MAX;
use crate::sweep::network_models::Assumption;
use crate::sweep::spec::AxisSpec;
use crate::sweep::{inputs, load};
use sim_model::kernel::{encode, math};
use sim_model::keys::tree::{Node, Span, TreeValue};
use sim_model::keys::units::{Duration, Factor};
use sim_model::model::changes::Changes;
use sim_model::model::limits::FLEETS_MAX;
use sim_model::model::metrics::Statistic;
use sim_model::model::{Model, frontier};
use sim_model::records::format;
use sim_model::records::warnings::RunWarning;
use sim_report::metrics::{self, Metric};
use sim_scenario::error::SourceLocation;
use sim_scenario::library::InputFiles;
use sim_scenario::overrides::{Arm, Override};
use sim_scenario::shipped::{self, FileKind, FoundFile};
use sim_scenario::tree::{SourceKind, Sources};
use sim_scenario::warnings::is_note;
use sim_scenario::{ScenarioError, Template, Warning, WarningKind, de, reader};
use std::path::Path;

/// The default relative distance between neighbouring steps.
pub const PRECISION_PPM: u64 = 50_000;
/// The factor around the scenario's value that is searched if no range is given.
const REACH: f64 = 100.0;
/// In a range from zero, the first value above zero is the upper end divided by this.
const ZERO_STEP: u64 = 1_000;
/// Significant digits of the values tried.
const DIGITS: u32 = 3;
/// Warnings about the parameter that make its value meaningless.
const REFUSALS: [WarningKind; 2] = [WarningKind::NoEffect, WarningKind::Unreachable];
/// Numeric fields that are not quantities of the model.
const NAMES: [&str; 2] = ["seed", "version"];
/// The default number of values on an axis with a range.
const STEPS: &str = "5";
/// Maximum number of axes; two are drawn as a map.
const ALONG_MAX: usize = 2;
/// The seeds with which a search begins, whatever they cost.
const FIRST_SEEDS: u32 = 3;

/// An unparsed question, as given on the command line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Asked {
    /// The parameter, optionally with a range: `chain.gas_limit=30 Mgas..300 Mgas`.
    pub field: String,
    /// The conditions, such as `missed_votes <= 1 %`.
    pub until: Vec<String>,
    /// Further axes, as ranges or lists: `network.bandwidth=0.5x..8x`.
    pub along: Vec<String>,
    /// Overrides of the scenario.
    pub changes: Changes,
    /// Runs per value, each with a different seed; `None` adds seeds until each limit is resolved.
    pub replications: Option<u32>,
    /// Relative distance between the two values that bracket the border, parts per million.
    pub precision_ppm: u64,
}

/// Options in addition to [`Asked`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Extras {
    /// Metrics to report at the value that is found.
    pub show: Vec<String>,
    /// A metric to minimise instead of finding a limit; see [`super::optimum`].
    pub minimize: Option<String>,
    /// A metric to maximise instead of finding a limit.
    pub maximize: Option<String>,
    /// Whether to measure [`Limit::gains`](super::Limit::gains) only where they order two bottlenecks.
    pub skips_gains: bool,
    /// The factor by which runs may be lengthened if they drift or a single block decides a limit; `None`: 4.
    pub longer_by: Option<u32>,
}

/// A metric to minimise or maximise.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Goal {
    /// The metric.
    pub metric: Metric,
    /// Whether to minimise it.
    pub is_minimum: bool,
}

/// The metrics reported by default at a limit of rollups, where they apply.
const SHOWN_OF_ROLLUPS: [&Metric; 4] = [
    metrics::ROLLUP_TX_PER_SECOND,
    metrics::SEQUENCER_UTILISATION,
    metrics::BLOB_UTILISATION,
    metrics::ACTION_COST_GWEI,
];

/// A parsed and validated question.
#[derive(Clone, Debug)]
pub struct Question {
    /// The parameter's path.
    pub path: String,
    /// The conditions.
    pub until: Vec<Condition>,
    /// The axes along which the limit is searched.
    pub along: Vec<SweepAxis>,
    /// The baseline scenario and its arms.
    pub arms: Vec<Arm>,
    /// Runs per value.
    pub replications: u32,
    /// Whether a cell is searched again with more seeds while it is unresolved.
    pub(super) adds_seeds: bool,
    /// The scenario's header comment.
    pub comment: Vec<String>,
    /// Root of all seeds.
    pub seed: u64,
    /// Positions of the metrics to report at the value that is found.
    pub shown: Vec<Metric>,
    /// The metric to optimise; `None` searches for a limit.
    pub goal: Option<Goal>,
    /// See [`Extras::skips_gains`].
    pub(super) skips_gains: bool,
    /// See [`Extras::longer_by`].
    pub(super) longer_by: Option<u32>,
    /// The length of every run, in place of the scenario's.
    length: Option<Length>,
    /// A change to the network model of every run.
    assumption: Option<Assumption>,
    kind: NumberKind,
    template: Template,
    ratio: f64,
    range: Option<(u64, u64)>,
    span: Span,
}

/// An arm with a value on every axis. Each cell has its own limit.
#[derive(Clone, Debug, PartialEq)]
pub struct SearchCell {
    /// Position of the arm.
    pub arm: usize,
    /// A value of every axis.
    pub values: Vec<AxisValue>,
}

impl Question {
    /// Parses a question about a scenario file or a built-in scenario.
    ///
    /// # Errors
    /// Any problem in the question or the scenario, with its location.
    pub fn read(scenario: &Path, asked: &Asked) -> Result<Self, ScenarioError> {
        Self::read_with(scenario, asked, &Extras::default())
    }

    /// Like [`Question::read`], with further metrics to report or one to optimise.
    ///
    /// # Errors
    /// As [`Question::read`].
    pub fn read_with(scenario: &Path, asked: &Asked, extras: &Extras) -> Result<Self, ScenarioError> {
        Self::of_file(&shipped::find(FileKind::Scenario, scenario)?, asked, extras)
    }

    /// The same for a file that has been read.
    pub(crate) fn of_file(file: &FoundFile, asked: &Asked, extras: &Extras) -> Result<Self, ScenarioError> {
        let mut sources = Sources::default();
        let refuse = |option: &str, problem: String| {
            Err(ScenarioError::new(SourceLocation::whole(option.to_owned()), "", problem))
        };
        check_replications(asked.replications)?;
        if !(1_000..=1_000_000).contains(&asked.precision_ppm) {
            let precision = Factor(asked.precision_ppm);
            return refuse(
                "--precision",
                format!("found {precision}; allowed: 0.1 % to 100 %, as in \"5 %\""),
            );
        }
        if asked.along.len() > ALONG_MAX {
            return refuse("--along", format!("{} axes; at most {ALONG_MAX}", asked.along.len()));
        }
        let along: Vec<SweepAxis> =
            asked.along.iter().map(|text| axis("--along", text, &mut sources)).collect::<Result<_, _>>()?;
        let (path, range) = match asked.field.split_once('=') {
            None => (asked.field.trim().to_owned(), None),
            Some((path, _)) => {
                let axis = axis("find", &asked.field, &mut sources)?;
                let ends = [axis.values.first(), axis.values.last()].map(|value| value?.number);
                let [Some(first), Some(last)] = ends else {
                    return refuse(&asked.field, "only a numeric parameter has a limit".to_owned());
                };
                (path.trim().to_owned(), Some((first as u64, last as u64)))
            }
        };
        let mut template = inputs::template_of(file, sources)?;
        let mut arms = vec![Arm { name: "base".to_owned(), span: Span::default(), changes: Vec::new() }];
        arms.extend(template.change_from_outside(&asked.changes)?);
        let defined = template.metrics()?;
        let mut until = Vec::new();
        for text in &asked.until {
            match Condition::parse_among(text, &defined) {
                Ok(condition) => until.push(condition),
                Err(problem) => return refuse(&format!("--until '{text}'"), problem),
            }
        }
        let named = |option: &str, name: &String| {
            metrics::named(name, &defined).map_err(|problem| {
                ScenarioError::new(SourceLocation::whole(format!("{option} {name}")), "", problem)
            })
        };
        let shown = extras.show.iter().map(|name| named("--show", name)).collect::<Result<Vec<_>, _>>()?;
        let goal = match (&extras.minimize, &extras.maximize) {
            (None, None) => None,
            (Some(name), None) => Some(Goal { metric: named("--minimize", name)?, is_minimum: true }),
            (None, Some(name)) => Some(Goal { metric: named("--maximize", name)?, is_minimum: false }),
            (Some(_), Some(_)) => {
                return refuse(
                    "--maximize",
                    "only one metric can be optimised; bound the other with --until".to_owned(),
                );
            }
        };
        if goal.is_some() && !asked.field.contains('=') {
            return refuse(
                &asked.field,
                "an optimum needs a range to search, as in 'rollups.0.count=1..16'".to_owned(),
            );
        }
        if until.is_empty() && goal.is_none() {
            return refuse(
                "--until",
                "a condition is required, for example --until 'missed_votes <= 1 %'".to_owned(),
            );
        }
        let scales = if path == "network.latency" { "network.latency_scale" } else { path.as_str() };
        let Some(kind) = explain::number_kind(scales) else {
            let problem = match explain::explain(&path) {
                Err(unknown) => unknown.to_string(),
                Ok(_) => "it is not a number, so it has no limit".to_owned(),
            };
            return refuse(&path, problem);
        };
        if NAMES.contains(&path.as_str()) {
            return refuse(&path, "it is not a quantity, so it has no limit".to_owned());
        }
        if along.iter().any(|axis| axis.path.as_ref() == Some(&path)) {
            return refuse("--along", format!("`{path}` is the parameter being searched"));
        }
        if let [first, second] = &along[..]
            && first.path == second.path
        {
            return refuse("--along", format!("`{}` is given twice", first.name));
        }
        let (model, _) = template.resolve("base", &[])?;
        let mut question = Self {
            shown,
            goal,
            skips_gains: extras.skips_gains,
            longer_by: extras.longer_by,
            length: None,
            assumption: None,
            path,
            until,
            along,
            arms,
            replications: asked.replications.unwrap_or(FIRST_SEEDS),
            adds_seeds: asked.replications.is_none(),
            comment: template.comment.clone(),
            seed: model.seed,
            kind,
            ratio: 1.0 + asked.precision_ppm as f64 / 1e6,
            range,
            span: Span::default(),
            template,
        };
        question.check_metrics()?;
        Ok(question)
    }

    /// The same question about another network model, without the runs that measure gains and the bottleneck.
    pub(in crate::sweep) fn assuming(&self, assumption: Assumption) -> Self {
        Self { assumption: Some(assumption), skips_gains: true, adds_seeds: false, ..self.clone() }
    }

    pub(super) fn wants_bottleneck(&self) -> bool {
        self.assumption.is_none()
    }

    /// The same question with runs of another length, if one is given.
    pub(super) fn with_length(&self, length: Option<Length>) -> Self {
        Self { length: length.or(self.length), ..self.clone() }
    }

    /// The same question with this many runs per value.
    pub(super) fn with_seeds(&self, replications: u32) -> Self {
        Self { replications, ..self.clone() }
    }

    /// The number of runs per value, in words.
    pub(super) fn seeds(&self) -> String {
        format!("{}{}", self.replications, if self.adds_seeds { " or more" } else { "" })
    }

    /// The metrics that decide the answer.
    pub(super) fn deciding(&self) -> impl Iterator<Item = &Metric> {
        self.until.iter().map(|condition| &condition.metric).chain(self.goal.iter().map(|goal| &goal.metric))
    }

    /// Whether it asks how many rollups meet conditions on rollups.
    pub(super) fn counts_rollups(&self) -> bool {
        let is_count = self.path.starts_with("rollups.") && self.path.ends_with(".count");
        is_count && self.deciding().any(Metric::describes_rollups)
    }

    /// Rejects metrics that no cell can produce, and chooses those to show if the question names none.
    fn check_metrics(&mut self) -> Result<(), ScenarioError> {
        let is_about_rollups = self.deciding().chain(&self.shown).any(Metric::describes_rollups);
        // The field itself may be what a metric needs, as with the number of followers.
        let at_end = |cell: &SearchCell| self.model(cell, self.range?.1, None, 0).ok();
        let model_of = |cell: &SearchCell| {
            at_end(cell).or_else(|| Some(self.template.resolve("", &self.changes(cell)).ok()?.0))
        };
        let models: Vec<Model> = self.cells().iter().filter_map(model_of).collect();

        for metric in self.deciding().chain(&self.shown) {
            let place = SourceLocation::whole(metric.to_string());
            metric.check_applies(&models).map_err(|problem| ScenarioError::new(place, "", problem))?;
        }
        if self.shown.is_empty() && is_about_rollups {
            let is_shown = |metric: &&Metric| {
                metric.check_applies(&models).is_ok() && self.goal.iter().all(|goal| goal.metric != **metric)
            };
            self.shown = SHOWN_OF_ROLLUPS.into_iter().filter(is_shown).cloned().collect();
        }
        let deciding = self.until.iter_mut().map(|condition| &mut condition.metric);
        for metric in deciding.chain(self.goal.iter_mut().map(|goal| &mut goal.metric)).chain(&mut self.shown)
        {
            *metric = metric.given_by(&models);
        }
        Ok(())
    }

    /// Warnings to show before running, about conditions on block shares that the run has too few blocks to resolve.
    pub fn warnings(&self) -> Vec<String> {
        let model_of = |cell: &SearchCell| Some(self.template.resolve("", &self.changes(cell)).ok()?.0);
        let is_of_blocks = |condition: &&Condition| {
            let metric = &condition.metric;
            [metrics::STALE_SHARE, metrics::UNCLE_SHARE, metrics::EMPTY_SHARE].contains(&metric)
                || metric.definition().is_some_and(|definition| {
                    definition.statistic == Statistic::Share && definition.table == "blocks"
                })
        };
        let warning = |condition: &Condition| {
            let blocks = self.cells().iter().filter_map(model_of).map(|model| model.run.blocks).min()?;
            // A lower bound allows for the blocks that lack the property.
            let is_of_others = !condition.is_most && condition.metric.definition().is_some();
            let allowed = if is_of_others { 1.0 - condition.limit } else { condition.limit };
            let needed = (1.0 / allowed - if is_of_others { 1e-9 } else { 0.0 }).ceil();
            (allowed > 0.0 && f64::from(blocks) < needed).then(|| {
                format!(
                    "`{}` cannot be resolved with {blocks} blocks, because one block is {} of a run. Use `--set run.blocks={needed}` or more.",
                    condition.text,
                    format::percent(1.0 / f64::from(blocks)),
                )
            })
        };
        self.until.iter().filter(is_of_blocks).filter_map(warning).collect()
    }

    /// Describes a cell by its arm and axis values.
    pub fn place(&self, cell: &SearchCell) -> String {
        let along =
            self.along.iter().zip(&cell.values).map(|(axis, value)| format!("{} {}", axis.name, value.label));
        [self.arms[cell.arm].name.clone()].into_iter().chain(along).collect::<Vec<_>>().join(", ")
    }

    /// All cells, arm by arm; the last axis varies fastest.
    pub fn cells(&self) -> Vec<SearchCell> {
        let mut combinations: Vec<Vec<AxisValue>> = vec![Vec::new()];
        for axis in &self.along {
            let longer = |values: &Vec<AxisValue>| {
                let values = values.clone();
                axis.values.iter().map(move |value| [values.clone(), vec![value.clone()]].concat())
            };
            combinations = combinations.iter().flat_map(longer).collect();
        }
        let of_arm =
            |arm: usize| combinations.iter().map(move |values| SearchCell { arm, values: values.clone() });
        (0..self.arms.len()).flat_map(of_arm).collect()
    }

    /// The number of cells per row. Within a row, each search starts from the previous result.
    pub fn row_length(&self) -> usize {
        self.along.last().map_or(1, |axis| axis.values.len())
    }

    /// The overrides that a cell applies to the scenario.
    fn changes(&self, cell: &SearchCell) -> Vec<Override> {
        let along = cell.values.iter().flat_map(|value| value.changes.iter().cloned());
        self.arms[cell.arm].changes.iter().cloned().chain(along).collect()
    }

    /// The value of a numeric parameter in a cell, in smallest units.
    fn number(&self, path: &str, changes: &[Override]) -> Result<Option<u64>, ScenarioError> {
        let Some(kind) = explain::number_kind(path) else { return Ok(None) };
        let node = self.template.value(path, changes)?;
        Ok(node.and_then(|node| kind.parse(&node).ok()))
    }

    /// The search range of a cell, and the reasons why the scenario allows no wider one. It is the given range, or else extends
    /// from the scenario's value as far as the scenario allows.
    ///
    /// # Errors
    /// The scenario rejects an end of the range, or there is neither a range nor a value in the scenario.
    pub fn ground(&self, cell: &SearchCell) -> Result<(Ground, Vec<String>), ScenarioError> {
        if let Some((first, last)) = self.range {
            let from =
                if first == 0 { rounded((last / ZERO_STEP) as f64, self.kind, 1).max(1) } else { first };
            let steps = (math::ln(last as f64 / from as f64) / math::ln(self.ratio)).ceil() as i32;
            self.model(cell, last, None, 0)?;
            let ground = Ground { from, first: 0, last: steps, ends: Some((from, last)) };
            return match self.model(cell, first, None, 0) {
                Ok(_) if first == 0 => {
                    Ok((Ground { first: -1, ends: Some((0, last)), ..ground }, Vec::new()))
                }
                Ok(_) => Ok((ground, Vec::new())),
                // A rate or a size cannot be zero, but the user means "from very little".
                Err(error) if first == 0 => {
                    self.model(cell, from, None, 0).map(|_| (ground, vec![error.details().problem.clone()]))
                }
                Err(error) => Err(error),
            };
        }
        let configured = self.number(self.number_path(), &self.changes(cell))?.or_else(|| self.usual());
        let Some(from) = configured.filter(|number| *number > 0) else {
            let problem = "the scenario does not set it to a number: give a range to search";
            let error = ScenarioError::new(SourceLocation::whole(self.path.clone()), "", problem);
            return Err(error.help(format!(
                "write '{0}=LOW..HIGH'; `lightcone explain {0}` gives the default",
                self.path
            )));
        };
        self.model(cell, from, None, 0)?;
        let steps = (math::ln(REACH) / math::ln(self.ratio)).ceil() as i32;
        let mut ground = Ground { from, first: -steps, last: steps, ends: None };
        let mut beyond = Vec::new();
        for up in [true, false] {
            let (mut allowed, mut refused) = (0, None);
            let sign = if up { 1 } else { -1 };
            let mut distance = self.octave();
            while allowed < steps && refused.is_none_or(|refused| refused - allowed > 1) {
                let next = refused.map_or((allowed + distance).min(steps), |refused| (allowed + refused) / 2);
                match self.model(cell, self.value(&ground, sign * next), None, 0) {
                    Ok(_) => allowed = next,
                    Err(error) => {
                        if refused.is_none() {
                            beyond.push(error.details().problem.clone());
                        }
                        refused = Some(next);
                    }
                }
                distance *= 2;
            }
            if up { ground.last = allowed } else { ground.first = -allowed }
        }
        Ok((ground, beyond))
    }

    /// The path of the parameter's numeric value.
    fn number_path(&self) -> &str {
        if self.path == "network.latency" { "network.latency_scale" } else { self.path.as_str() }
    }

    /// The step nearest to a value from another cell.
    pub fn nearest(&self, ground: &Ground, value: u64) -> i32 {
        let (mut low, mut high) = (ground.first, ground.last);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.value(ground, middle) < value { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// The steps nearest to evenly spaced values of a range from zero, most of whose steps lie close to zero; `None` for other ranges.
    pub(super) fn even_steps<const N: usize>(&self, ground: &Ground) -> Option<[i32; N]> {
        let last = self.range.filter(|(first, _)| *first == 0)?.1;
        Some(std::array::from_fn(|part| {
            self.nearest(ground, (last as f64 * part as f64 / (N - 1) as f64) as u64)
        }))
    }

    /// The default value if the parameter is a factor.
    fn usual(&self) -> Option<u64> {
        matches!(self.kind, NumberKind::Quantity(dimension) if dimension.step == "0.000001")
            .then_some(1_000_000)
    }

    /// Steps per doubling.
    pub fn octave(&self) -> i32 {
        ((math::ln(2.0) / math::ln(self.ratio)).round() as i32).max(1)
    }

    /// The value at a step, in smallest units, rounded to a few significant digits.
    pub fn value(&self, ground: &Ground, step: i32) -> u64 {
        if let Some((first, last)) = ground.ends
            && (step <= ground.first || step >= ground.last)
        {
            return if step <= ground.first { first } else { last };
        }
        let exact = ground.from as f64 * math::exp(f64::from(step) * math::ln(self.ratio));
        if step == 0 { ground.from } else { rounded(exact, self.kind, self.digits()) }
    }

    /// Significant digits of values: enough to keep neighbouring steps apart.
    fn digits(&self) -> u32 {
        if self.ratio < 1.01 { DIGITS + 1 } else { DIGITS }
    }

    /// `exact` rounded to a few significant digits, in the direction of `towards`.
    pub(super) fn rounded_towards(&self, exact: f64, towards: u64) -> u64 {
        let nearest = rounded(exact, self.kind, self.digits());
        // Logarithms blur a value that is exactly on the limit.
        let is_past = (nearest as f64 - exact) * (exact - towards as f64).signum() > exact * 1e-9;
        let digits = (exact as u64).checked_ilog10().unwrap_or(0) + 1;
        let step =
            if self.kind == NumberKind::Whole { 1 } else { 10_u64.pow(digits.saturating_sub(self.digits())) };
        match is_past {
            false => nearest,
            true if nearest > towards => nearest - step,
            true => nearest + step,
        }
    }

    /// Formats a value with its unit.
    pub fn written(&self, value: f64) -> String {
        let value = rounded(value, self.kind, self.digits());
        let (text, (unit, scale)) = (self.kind.format(value), self.unit_for(value as f64));
        if text.ends_with("iB") || unit == "gwei" { format!("{} {unit}", value as f64 / scale) } else { text }
    }

    /// The smallest unit, which tables use for all values; empty for plain numbers.
    pub fn smallest_unit(&self) -> &'static str {
        match self.kind {
            NumberKind::Quantity(dimension) => dimension.units.first().map_or("", |(name, _)| name),
            NumberKind::Whole => "",
        }
    }

    /// The stored value of one [`Question::smallest_unit`]: 1 ns is 1, but rates and factors are stored more finely.
    pub(super) fn smallest_unit_scale(&self) -> f64 {
        self.kind.scale(self.smallest_unit()) as f64
    }

    /// A key that distinguishes this question from others about a scenario of the same name.
    pub fn identity(&self) -> String {
        let models = self.cells().into_iter().map(|cell| {
            let model = self.template.resolve("", &self.changes(&cell)).map(|(model, _)| model);
            encode::json(&model.ok()).unwrap_or_default()
        });
        let has_extras = !self.shown.is_empty() || self.goal.is_some();
        models
            .chain(has_extras.then(|| format!("{:?} {:?}", self.shown, self.goal)))
            .chain(self.skips_gains.then(|| "without gains".to_owned()))
            .chain(self.longer_by.map(|factor| format!("longer by {factor}")))
            .collect()
    }

    /// The display unit for values of this magnitude, and its size in smallest units.
    pub fn unit_for(&self, least: f64) -> (String, f64) {
        // A search rounds to decimal digits, which binary units would hide.
        let unit = self.kind.unit_for(least).replace("KiB", "kB").replace("iB", "B");
        // Prices are quoted in gwei far below 1 gwei, and all of one search have one unit.
        let most = self.range.map_or(least, |(_, most)| most as f64);
        let unit = if unit == "wei" && most >= 1e5 { "gwei".to_owned() } else { unit };
        let scale = self.kind.scale(&unit);
        (unit, scale as f64)
    }

    /// The model of one run: a cell with a value, and optionally a resource improved by 10 %. Dependent settings scale with the
    /// value: the users' rate with the gas limit, sequencer nodes with the rollup count, and deadlines with the slot.
    ///
    /// # Errors
    /// The value is invalid for the scenario, or has no effect in it.
    pub fn model(
        &self,
        cell: &SearchCell,
        value: u64,
        more: Option<Push>,
        replication: u32,
    ) -> Result<Model, ScenarioError> {
        self.plan_with(cell, value, more.map(|push| (push, Push::FACTOR)), replication)
    }

    /// Like [`Question::model`], with a resource improved by a given factor.
    pub(super) fn plan_with(
        &self,
        cell: &SearchCell,
        value: u64,
        more: Option<(Push, f64)>,
        replication: u32,
    ) -> Result<Model, ScenarioError> {
        Ok(Model { seed: self.seed_of(replication), ..self.resolve(cell, value, more)?.0 })
    }

    /// The model of [`Question::plan_with`] before it has its seed, and the scenario's warnings about it.
    pub(super) fn resolve(
        &self,
        cell: &SearchCell,
        value: u64,
        more: Option<(Push, f64)>,
    ) -> Result<(Model, Vec<RunWarning>), ScenarioError> {
        let mut changes = self.changes(cell);
        let own_changes = changes.len();
        let put = |path: &str, kind: NumberKind, value: u64| Override {
            path: path.to_owned(),
            span: self.span,
            value: kind.node(value, self.span),
        };
        if let Some(configured) = self.number(self.number_path(), &changes)?.filter(|number| *number > 0) {
            for path in self.companions(&changes)? {
                let kind = explain::number_kind(&path).filter(|_| path != self.path);
                if let (Some(kind), Some(other)) = (kind, self.number(&path, &changes)?) {
                    let scaled = u128::from(other) * u128::from(value) / u128::from(configured);
                    changes.push(put(&path, kind, rounded(scaled as f64, kind, DIGITS).max(1)));
                }
            }
        }
        changes.push(put(&self.path, self.kind, value));
        let counts = self
            .length
            .into_iter()
            .flat_map(|length| [("run.warm_up", length.warm_up), ("run.blocks", length.blocks)]);
        changes.extend(counts.map(|(path, count)| put(path, NumberKind::Whole, count.into())));
        if let Some((push, factor)) = more {
            let path = if push == Push::Latency { "network.latency_scale" } else { push.path() };
            let kind = explain::number_kind(path).expect("a factor of every scenario");
            let scale_ppm = self.number(path, &changes)?.unwrap_or(1_000_000);
            let factor = if push == Push::Latency { 1.0 / factor } else { factor };
            let pushed = |unpushed_ppm: u64| (unpushed_ppm as f64 * factor).round() as u64;
            changes.push(put(path, kind, pushed(scale_ppm)));
            // A fleet with a speed of its own does not follow the scenario's.
            for fleet in (0..FLEETS_MAX).filter(|_| push == Push::Execution) {
                let path = format!("rollups.{fleet}.execution.speed");
                if let Some(speed_ppm) = self.number(&path, &changes)?.filter(|_| path != self.path) {
                    changes.push(put(&path, kind, pushed(speed_ppm)));
                }
            }
        }
        let (mut model, warnings) = self.template.resolve(&self.arms[cell.arm].name, &changes)?;
        if let Some(assumption) = &self.assumption {
            model = assumption.applied(model);
        }
        if frontier::replaced_keys(&model.clone()).any(|key| key == self.path) {
            let problem =
                "`chain.frontier` moves it; search `chain.frontier.share`, or set `chain.frontier=None`";
            return Err(ScenarioError::new(SourceLocation::whole(self.path.clone()), "", problem.to_owned()));
        }
        let idle = |w: &&Warning| w.path == self.path && REFUSALS.contains(&w.kind);
        if let Some(idle) = warnings.iter().find(idle) {
            return Err(ScenarioError::new(
                SourceLocation::whole(self.path.clone()),
                "",
                idle.message.clone(),
            ));
        }
        // The user has not written the settings that follow the parameter.
        let follows = |path: &String| {
            *path != self.path && changes[own_changes..].iter().any(|change| change.path == *path)
        };
        let warnings = warnings.iter().filter(|warning| !is_note(warning) && !follows(&warning.path));
        Ok((model, warnings.map(RunWarning::from).collect()))
    }

    /// The settings of a cell that scale with the searched key.
    pub(super) fn scaled_paths(&self, cell: &SearchCell) -> Vec<String> {
        let changes = self.changes(cell);
        let is_positive = |path: &str| matches!(self.number(path, &changes), Ok(Some(1..)));
        let mut paths = self.companions(&changes).unwrap_or_default();
        paths.retain(|path| is_positive(self.number_path()) && is_positive(path));
        paths
    }

    /// The seed that all values share in a replication.
    pub(super) fn seed_of(&self, replication: u32) -> u64 {
        load::replication_seed(self.seed, 0, replication)
    }

    /// The model of a cell at its limit.
    ///
    /// # Errors
    /// As [`Question::model`].
    pub fn at(&self, cell: &SearchCell, limit: &super::Limit) -> Result<Model, ScenarioError> {
        let model = self.model(cell, limit.ends().0 as u64, None, 0)?;
        Ok(Model { name: "base".to_owned(), ..model })
    }

    /// The value of a limit and the ends of its confidence interval, which stops at 100 % if the parameter is a share.
    pub fn ends(&self, limit: &super::Limit) -> (f64, Option<f64>, Option<f64>) {
        let (value, low, high) = limit.ends();
        let is_allowed =
            |value: u64| self.cells().iter().any(|cell| self.model(cell, value, None, 0).is_ok());
        let is_beyond_all = |whole: &u64| {
            high > Some(*whole as f64)
                && value <= *whole as f64
                && is_allowed(*whole)
                && !is_allowed(whole + 1)
        };
        let is_share = matches!(self.kind, NumberKind::Quantity(dimension) if dimension.step == "0.0001 %");
        (
            value,
            low,
            self.usual()
                .or(is_share.then_some(1_000_000))
                .filter(is_beyond_all)
                .map(|whole| whole as f64)
                .or(high),
        )
    }

    /// Name of the scenario's main metric, if it sets one.
    ///
    /// # Errors
    /// The name is not a metric.
    pub fn answer(&self) -> Result<Option<String>, ScenarioError> {
        self.template.answer()
    }

    /// The scenario and the files that it reads.
    pub(super) fn input_files(&self) -> InputFiles {
        self.template.library.input_files()
    }

    /// Names of the axes.
    pub fn along_names(&self) -> Vec<String> {
        self.along.iter().map(|axis| axis.name.clone()).collect()
    }

    /// Parameters that scale in proportion to the searched one.
    fn companions(&self, changes: &[Override]) -> Result<Vec<String>, ScenarioError> {
        match self.path.as_str() {
            "chain.gas_limit" => Ok(vec!["workload.rate".to_owned()]),
            "chain.slot" => {
                let mut paths = vec!["chain.attest_by".to_owned()];
                if let Some(node) = self.template.value("consensus", changes)? {
                    fields(&node, "consensus", &mut paths);
                }
                let is_time = |path: &String| {
                    let kind = explain::number_kind(path);
                    matches!(kind, Some(NumberKind::Quantity(unit)) if std::ptr::eq(unit, Duration::DIMENSION))
                };
                paths.retain(is_time);
                Ok(paths)
            }
            _ => Ok(Vec::new()),
        }
    }
}

/// Rejects a number of replications that gives no confidence interval or is impractically large.
pub(in crate::sweep) fn check_replications(replications: Option<u32>) -> Result<(), ScenarioError> {
    let Some(replications) = replications else { return Ok(()) };
    let problem = match replications {
        2..=REPLICATIONS_MAX => return Ok(()),
        0 | 1 => format!(
            "one run gives no confidence interval, so at least 2 are needed; allowed: 2 to {REPLICATIONS_MAX}"
        ),
        _ => format!("{replications} replications; allowed: 2 to {REPLICATIONS_MAX}"),
    };
    Err(ScenarioError::new(SourceLocation::whole(format!("--replications {replications}")), "", problem))
}

/// Collects the paths of all leaf values in a group.
fn fields(node: &Node, path: &str, paths: &mut Vec<String>) {
    match &node.value {
        TreeValue::Variant(_, Some(inner)) => fields(inner, path, paths),
        TreeValue::Map(entries) => {
            entries.iter().for_each(|entry| fields(&entry.value, &format!("{path}.{}", entry.key), paths));
        }
        _ => paths.push(path.to_owned()),
    }
}

/// The range in which a limit is searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ground {
    /// The value at step 0.
    pub from: u64,
    /// The first step.
    pub first: i32,
    /// The last step.
    pub last: i32,
    /// Both ends of a range that was given.
    pub ends: Option<(u64, u64)>,
}

/// A resource to improve by 10 %, to measure the effect on a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Push {
    /// Faster execution.
    Execution,
    /// More bandwidth.
    Bandwidth,
    /// Lower latency.
    Latency,
}

impl Push {
    /// All resources.
    pub const ALL: [Self; 3] = [Self::Execution, Self::Bandwidth, Self::Latency];
    /// The improvement factor.
    pub const FACTOR: f64 = 1.1;

    /// Its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Execution => "execution",
            Self::Bandwidth => "bandwidth",
            Self::Latency => "latency",
        }
    }

    /// The scenario key that controls it.
    pub fn path(self) -> &'static str {
        match self {
            Self::Execution => "execution.speed",
            Self::Bandwidth => "network.bandwidth",
            Self::Latency => "network.latency",
        }
    }
}

/// Reads `path=from..to`, `path=from..to/steps` or `path=a,b,c`.
fn axis(option: &str, text: &str, sources: &mut Sources) -> Result<SweepAxis, ScenarioError> {
    let label = format!("{option} {text}");
    let source = sources.add(SourceKind::Argument, label, text);
    let span = Span { source, line: 1, column: 1 };
    let refuse = |sources: &Sources, problem: &str| {
        let error = ScenarioError::at(sources, span, "", problem);
        Err(error.help(
            "write it as network.bandwidth=0.5x..8x, execution.speed=1x..64x/7 or execution.cores=1,4,16",
        ))
    };
    let Some((path, values)) = text.split_once('=') else {
        return refuse(sources, "there is no `=` with values after it");
    };
    // A word or a number is parsed as such; anything else is a string.
    let value = |text: &str| match reader::read(text.trim(), source) {
        Ok(Node { value: TreeValue::Number(_) | TreeValue::Variant(_, None), .. }) => text.trim().to_owned(),
        _ => format!("{:?}", text.trim()),
    };
    let written = match values.split_once("..") {
        Some((from, to)) => {
            let (to, steps) = match to.rsplit_once('/') {
                Some((to, steps)) if steps.trim().parse::<u32>().is_ok() => (to, steps.trim()),
                _ => (to, if option == "--along" { STEPS } else { "2" }),
            };
            let number = from.trim().split(|c: char| !c.is_ascii_digit() && c != '.').next();
            let scale =
                if number.and_then(|number| number.parse().ok()) == Some(0.0) { "Linear" } else { "Log" };
            format!("from: {}, to: {}, steps: {steps}, scale: {scale}", value(from), value(to))
        }
        None if option == "--along" => {
            let values: Vec<String> = values.split(',').map(value).collect();
            format!("values: [{}]", values.join(", "))
        }
        None => return refuse(sources, "there is no range after the `=`"),
    };
    let node = reader::read(&format!("(path: {:?}, {written})", path.trim()), source)
        .map_err(|error| ScenarioError::at(sources, span, "", error.problem))?;
    let spec: AxisSpec = de::from_node(&node, sources, "")?;
    // The user's input has no `axes`.
    SweepAxis::read(0, &spec, &node, sources).map_err(|error| {
        let details = error.details();
        let told = ScenarioError::new(details.place.clone(), "", details.problem.clone());
        if let Some(help) = &details.help { told.help(help.clone()) } else { told }
    })
}
