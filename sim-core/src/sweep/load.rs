//! Reads a sweep file, validates it and expands it into points. Loading resolves every point's model once, so input errors
//! cannot occur later. A stored sweep also loads if its models no longer resolve, because its runs are still valid.

mod reading;

use super::axis::{AxisValue, SweepAxis};
use super::spec::{RandomNumbers, SweepSpec};
use super::store::SweepManifest;
use super::{asked, budget, inputs};
use crate::migrate::scenario_1::{self, StoredChanges};
use reading::{AxisValues, SweepReader};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::digest::DigestFold;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::keys::tree::{MapEntry, Node, TreeValue};
use sim_model::model::Model;
use sim_report::metrics::{self, Metric};
use sim_scenario::error::{ScenarioError, SourceLocation};
use sim_scenario::estimate::{CostEstimate, estimate};
use sim_scenario::library::InputFiles;
use sim_scenario::overrides::Override;
use sim_scenario::shipped::{self, FileKind, FoundFile};
use sim_scenario::tree::{SourceKind, Sources};
use sim_scenario::{Library, Template, Warning, WarningKind, de, reader};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Maximum number of points in a design.
pub const POINTS_MAX: u64 = 1_000_000;
/// Maximum number of axes.
const AXES_MAX: usize = 64;
/// Maximum number of replications per point.
pub(crate) const REPLICATIONS_MAX: u32 = sim_model::model::limits::REPLICATIONS_MAX as u32;
/// Seeds are drawn for this purpose, outside any run.
const SEEDS: Purpose = Purpose::STATISTICS;
/// The metrics that the report plots by default.
const DRAWN: [&Metric; 3] =
    [metrics::VERIFIED_P95_MS, metrics::GAS_PER_SECOND, metrics::BOUND_BY_EXECUTION_SHARE];
/// The default plotted metrics for a scenario with rollups.
const DRAWN_OF_ROLLUPS: [&Metric; 3] =
    [metrics::SOFT_P95_MS, metrics::ROLLUP_TX_PER_SECOND, metrics::ROLLUP_SERVED_SHARE];
/// The same if all points are forecasts.
const DRAWN_OF_FORECASTS: [&Metric; 3] =
    [metrics::EFFECTIVE_VENUES, metrics::DEMAND_SERVED_SHARE, metrics::ECONOMY_COST_GWEI];

/// Which combinations are run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Design {
    /// Every combination.
    Grid,
    /// The listed combinations.
    List,
    /// Independent uniform draws.
    Random,
    /// Stratified on every axis.
    LatinHypercube,
    /// A Sobol sequence.
    Sobol,
    /// One axis changed at a time; the first point is the unchanged scenario.
    OneAtATime,
    /// For Sobol indices, with this many rows in each base matrix.
    SobolIndices(u64),
}

/// A combination of values.
#[derive(Clone, Debug, PartialEq)]
pub struct SweepPoint {
    /// Content hash, which is equal for the same values in any design.
    pub id: u64,
    /// A value for each axis; `None` keeps the scenario's value.
    pub values: Vec<Option<AxisValue>>,
}

impl SweepPoint {
    fn new(axes: &[SweepAxis], values: Vec<Option<AxisValue>>) -> Self {
        let mut named: Vec<String> = axes
            .iter()
            .zip(&values)
            .filter_map(|(axis, value)| Some(format!("{}={}", axis.name, value.as_ref()?.label)))
            .collect();
        named.cold_sort();
        let mut fold = DigestFold::new();
        named.iter().for_each(|text| fold.absorb_bytes(text.as_bytes()));
        Self { id: fold.finish().0 as u64, values }
    }

    /// The overrides that it applies to the scenario.
    pub fn changes(&self) -> Vec<Override> {
        self.values.iter().flatten().flat_map(|value| value.changes.iter().cloned()).collect()
    }

    /// A description such as `network.bandwidth 2x, execution.cores 8`.
    pub fn describe(&self, axes: &[SweepAxis]) -> String {
        let parts: Vec<String> = axes
            .iter()
            .zip(&self.values)
            .filter_map(|(axis, value)| Some(format!("{} {}", axis.name, value.as_ref()?.label)))
            .collect();
        if parts.is_empty() { "the scenario as it is".to_owned() } else { parts.join(", ") }
    }
}

/// The stop rule for a point's replications.
#[derive(Clone, Debug, PartialEq)]
#[cfg_attr(target_pointer_width = "64", expect(clippy::large_enum_variant, reason = "a sweep has only one"))]
pub enum Replications {
    /// A fixed number of replications.
    Fixed(u32),
    /// The default: seeds are added until the point's value is resolved, or until its budget of events ends.
    UntilResolved {
        /// Maximum number of replications.
        max: u32,
    },
    /// Stops when the confidence interval's half-width is at most `relative` times the mean.
    UntilWidth {
        /// The metric.
        metric: Metric,
        /// Target ratio of half-width to mean.
        relative: f64,
        /// Confidence level, below 1.
        confidence: f64,
        /// Minimum number of replications.
        min: u32,
        /// Maximum number of replications.
        max: u32,
    },
}

impl Replications {
    /// The minimum and maximum number of replications.
    pub fn bounds(&self) -> (u32, u32) {
        match *self {
            Self::Fixed(n) => (n, n),
            Self::UntilResolved { max } => (1, max),
            Self::UntilWidth { min, max, .. } => (min, max),
        }
    }
}

/// A sweep, ready to run.
#[derive(Clone, Debug)]
pub struct Sweep {
    /// Path of the file.
    pub path: PathBuf,
    /// Name: the file's stem.
    pub name: String,
    /// The file's text.
    pub text: String,
    /// The scenario it starts from.
    pub scenario: PathBuf,
    /// Lines of the file's header comment.
    pub comment: Vec<String>,
    /// Overrides given when loading.
    pub changes: SweepChanges,
    /// The varied parameters.
    pub axes: Vec<SweepAxis>,
    /// The design.
    pub design: Design,
    /// The distinct points, in the order of the design.
    pub points: Vec<SweepPoint>,
    /// The design's rows as indices into `points`; a point may occur more than once.
    pub rows: Vec<usize>,
    /// Rows left out by constraints.
    pub left_out: usize,
    /// The replications per point.
    pub replications: Replications,
    /// Root of all seeds.
    pub seed: u64,
    /// Whether points use common random numbers.
    pub random_numbers: RandomNumbers,
    /// Whether points repeat block contents.
    pub pin_contents: bool,
    /// Wall-time budget of one call, ns.
    pub time_ns: Option<u64>,
    /// The plotted metrics.
    pub drawn: Vec<Metric>,
    /// Warnings to check before trusting a result.
    pub warnings: Vec<Warning>,
    /// The estimated cost of one run of each point.
    pub estimates: Vec<CostEstimate>,
    /// The points that will fail because their frontier does not cover them.
    #[doc(hidden)]
    pub beyond_frontier: Vec<usize>,
    /// The least that one run of each point counts for in its budget, if it has one.
    pub(super) estimated_events: Vec<u64>,
    /// Whether each point is a forecast.
    pub(super) forecasts: Vec<bool>,
    metrics: Vec<Metric>,
    /// The scenario's `answer`, unless the file names its metrics.
    answer: Option<Metric>,
    /// As in a single run, a broadcast is about the arrival of its blocks, since nobody verifies them.
    is_about_arrivals: bool,
    scenario_text: String,
    template: Template,
    stored_changes: StoredChanges,
    /// Whether the file or folder specifies `random_numbers`.
    pub(super) numbers_settled: bool,
    /// See [`SweepManifest::draws_evenly`].
    pub(super) draws_evenly: bool,
    /// The inputs common to all its runs; see [`asked`].
    pub(super) common: String,
    /// The checksums of the files that its points read.
    pub(super) input_checksums: BTreeMap<String, String>,
    /// Why a stored sweep has no models, if it has none.
    unresolved: Option<ScenarioError>,
}

/// Overrides applied when a sweep is loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SweepChanges {
    /// `path=value` applied to every point, before the axes.
    pub set: Vec<String>,
    /// Replaces the replications by a fixed number.
    pub replications: Option<u32>,
}

/// The source of the scenario's text.
enum Start<'t> {
    /// From the path or name in the sweep file.
    File,
    /// Built in, like the sweep.
    Shipped,
    /// Given as a text, and read as the file at this path.
    Text { text: &'t str, path: &'t Path },
    /// Stored in a sweep folder.
    Stored { manifest: &'t SweepManifest, dir: &'t Path },
}

impl Sweep {
    /// Reads a sweep file and its scenario, and resolves every point. Both may be names of built-in files.
    ///
    /// # Errors
    /// Any problem in either file, with its location.
    pub fn load(path: &Path, changes: &SweepChanges) -> Result<Self, ScenarioError> {
        Self::load_beside(path, changes, None)
    }

    /// Like [`Sweep::load`], with the points of a folder that was `begun` from the same file.
    ///
    /// # Errors
    /// As [`Sweep::load`].
    #[doc(hidden)]
    pub fn load_beside(
        path: &Path,
        changes: &SweepChanges,
        begun: Option<&SweepManifest>,
    ) -> Result<Self, ScenarioError> {
        let sweep_file = shipped::find(FileKind::Sweep, path)?;
        let scenario = if sweep_file.is_shipped { Start::Shipped } else { Start::File };
        Self::read(sweep_file.text, &sweep_file.path, scenario, changes, begun)
    }

    /// Like [`Sweep::load`] for a sweep and a scenario that have no files. The scenario is read as if it were at `path`.
    ///
    /// # Errors
    /// As [`Sweep::load`].
    #[doc(hidden)]
    pub fn parse(text: &str, scenario: &str, path: &Path) -> Result<Self, ScenarioError> {
        Self::read(
            text.to_owned(),
            path,
            Start::Text { text: scenario, path },
            &SweepChanges::default(),
            None,
        )
    }

    /// Rebuilds a folder's sweep from the texts stored in its manifest, and the copies in `dir`,
    /// regardless of the original files.
    ///
    /// # Errors
    /// As [`Sweep::load`], if the folder was made by a version that accepted different files.
    pub fn of_manifest(manifest: &SweepManifest, dir: &Path) -> Result<Self, ScenarioError> {
        let changes = SweepChanges { set: manifest.set.clone(), replications: manifest.replications };
        let sweep = Self::read(
            manifest.text.clone(),
            &manifest.file,
            Start::Stored { manifest, dir },
            &changes,
            Some(manifest),
        )?;
        Ok(sweep.continuing(manifest))
    }

    fn read(
        text: String,
        path: &Path,
        start: Start<'_>,
        changes: &SweepChanges,
        begun: Option<&SweepManifest>,
    ) -> Result<Self, ScenarioError> {
        let mut sources = Sources::default();
        let source = sources.add(SourceKind::File, path.display().to_string(), text.clone());
        let root =
            reader::read(&text, source).map_err(|e| ScenarioError::at(&sources, e.span, "", e.problem))?;
        // This comes first, because a later version may have keys that are not known here.
        let version =
            root.get("version").and_then(|node| de::from_node::<u64>(node, &sources, "version").ok());
        if let Some(version) = version.filter(|version| !(1..=2).contains(version)) {
            let problem = format!("found version {version}; this program reads versions 1 and 2");
            return Err(ScenarioError::at(&sources, root.nearest("version").span, "version", problem));
        }
        let spec: SweepSpec = de::from_node(&root, &sources, "")?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let is_file = || shipped::find_from(folder, FileKind::Scenario, Path::new(&spec.scenario)).is_ok();
        let preset = scenario_1::renamed_preset(&spec.scenario).filter(|_| !is_file());
        let written = Path::new(preset.unwrap_or(&spec.scenario));
        let told = |message| {
            let place = SourceLocation::whole(path.display().to_string());
            Warning { place, path: "scenario".to_owned(), kind: WarningKind::Other, message }
        };
        let shadowed = matches!(start, Start::File)
            .then(|| shipped::shadowed_from(folder, FileKind::Scenario, written).map(told))
            .flatten();
        let scenario_file = match start {
            Start::Stored { manifest, .. } => Ok(FoundFile {
                path: folder.join(written),
                text: manifest.scenario.clone(),
                is_shipped: false,
            }),
            Start::Text { text, path } => {
                Ok(FoundFile { path: path.to_owned(), text: text.to_owned(), is_shipped: false })
            }
            Start::Shipped => shipped::beside(written),
            Start::File => shipped::find_from(folder, FileKind::Scenario, written),
        };
        let FoundFile { path: scenario, text: scenario_text, .. } = scenario_file.map_err(|error| {
            if folder.join(written).exists() {
                return error;
            }
            let problem = format!("there is no file {}", folder.join(written).display());
            ScenarioError::at(&sources, root.nearest("scenario").span, "scenario", problem)
                .suggest(error.details().suggestion.clone())
                .help(
                    shipped::replacement(written)
                        .as_deref()
                        .unwrap_or("the path starts from the folder of the sweep file"),
                )
        })?;
        let copies = match start {
            Start::Stored { manifest, dir } if !manifest.inputs.is_empty() => Some(dir.join(inputs::FOLDER)),
            _ => None,
        };
        let library = Library { inputs: Some(InputFiles::with_copies(copies)), ..Library::of(&scenario) };
        let mut template = crate::parse_template(&scenario_text, &scenario, &library, sources)?;
        template.hooks.defers_frontier = true;
        let change = |entry: &MapEntry| Override {
            path: entry.key.clone(),
            span: entry.span,
            value: entry.value.clone(),
        };
        let mut stored: Vec<_> =
            root.get("set").map(Node::entries).unwrap_or_default().iter().map(change).collect();
        let mut typed = Vec::new();
        for text in &changes.set {
            let list = if matches!(start, Start::Stored { .. }) { &mut stored } else { &mut typed };
            list.push(Override::argument("--set", text, &mut template.sources)?);
        }
        let stored_changes = StoredChanges::to(&template.sources, template.tree.span.source);
        let (upgraded, effects) = stored_changes.upgraded(&stored, &template.sources);
        let stored_changes = stored_changes.after(&stored).after(&typed);
        template.upgraded.extend(effects);
        upgraded.iter().chain(&typed).try_for_each(|change| template.change(change))?;
        let reading = SweepReader { root: &root, spec: &spec, template: &template };
        let axes = reading.axes()?;
        let constraints = reading.constraints(&axes)?;
        let mut replications = match changes.replications {
            Some(n) if !(1..=REPLICATIONS_MAX).contains(&n) => {
                let problem = format!("{n} replications; allowed: 1 to {REPLICATIONS_MAX}");
                return Err(ScenarioError::new(
                    SourceLocation::whole(format!("--replications {n}")),
                    "replications",
                    problem,
                ));
            }
            Some(n) => Replications::Fixed(n),
            None => reading.replications()?,
        };
        let begun = begun.filter(|folder| folder.text == text);
        let draws_evenly = begun.map_or(!spec.design.has_steps(), |folder| folder.draws_evenly);
        let (design, rows) = reading.rows(&axes, draws_evenly)?;
        let idle_steps = reading.idle_steps(&axes);
        for (index, constraint) in constraints.iter().enumerate() {
            constraint.check_taken(
                &format!("constraints.{index}"),
                &axes,
                &rows,
                reading.template.sources(),
            )?;
        }
        let all = rows.len();
        let kept: Vec<AxisValues> =
            rows.into_iter().filter(|row| constraints.iter().all(|c| c.allows(row))).collect();
        if kept.is_empty() {
            return Err(reading.at("constraints", "the constraints leave no point"));
        }
        let left_out = all - kept.len();
        if left_out > 0 && matches!(design, Design::SobolIndices(_)) {
            return Err(reading.at("constraints", "Sobol indices need the whole cube: no constraints"));
        }
        let (points, rows) = distinct(&axes, kept);
        reading.check_budget(points.len(), &mut replications)?;
        let random_numbers = spec.random_numbers.unwrap_or_default();
        if spec.pin_contents && random_numbers != RandomNumbers::Common {
            return Err(reading.at("pin_contents", "pinned contents need `random_numbers: Common`"));
        }
        let metrics = reading.metrics()?;
        reading.check_columns(&axes)?;
        let fleets = template.value("rollups", &[])?;
        let has_rollups =
            fleets.is_some_and(|node| matches!(&node.value, TreeValue::List(all) if !all.is_empty()));
        let is_forecast =
            template.value("run.forecast", &[])?.is_some_and(|node| node.value == TreeValue::Bool(true));
        let usual = match (is_forecast, has_rollups) {
            (true, _) => DRAWN_OF_FORECASTS,
            (false, true) => DRAWN_OF_ROLLUPS,
            (false, false) => DRAWN,
        };
        let consensus = template.value("consensus", &[])?;
        let is_about_arrivals = spec.metrics.is_none()
            && consensus.is_some_and(
                |node| matches!(&node.value, TreeValue::Variant(name, _) if name == "Broadcast"),
            );
        let arrival = is_about_arrivals.then_some(metrics::ARRIVED_P95_MS);
        let (drawn, answer) = reading.drawn(usual.into_iter().chain(arrival).collect())?;
        let named = spec
            .metrics
            .iter()
            .flat_map(|_| &drawn)
            .map(|metric| (metric.clone(), reading.at("metrics", "")));
        let mut required: Vec<_> = named.collect();
        if let Replications::UntilWidth { metric, .. } = &replications {
            required.push((metric.clone(), reading.at("replications", "")));
        }
        let mut sweep = Self {
            path: path.to_owned(),
            name: path.file_stem().map_or_else(String::new, |s| s.to_string_lossy().into_owned()),
            comment: reader::head_comment(&text),
            text,
            scenario,
            changes: changes.clone(),
            axes,
            design,
            points,
            rows,
            left_out,
            replications,
            seed: 0,
            random_numbers,
            draws_evenly,
            numbers_settled: spec.random_numbers.is_some(),
            common: asked::common(&scenario_text, root.get("set"), &changes.set, spec.pin_contents),
            pin_contents: spec.pin_contents,
            time_ns: spec.budget.time.map(|t| t.0),
            drawn,
            warnings: Vec::new(),
            estimates: Vec::new(),
            beyond_frontier: Vec::new(),
            estimated_events: Vec::new(),
            forecasts: Vec::new(),
            metrics,
            answer,
            is_about_arrivals,
            scenario_text,
            template,
            stored_changes,
            input_checksums: BTreeMap::new(),
            unresolved: None,
        };
        let resolved = sweep.resolve_points(spec.seed, required);
        if let Start::Stored { manifest, dir } = start {
            let edited = inputs::first_changed(dir, &manifest.inputs).map(|copy| {
                let place = SourceLocation::whole(dir.join(inputs::FOLDER).join(copy).display().to_string());
                ScenarioError::new(place, "", "this copy of an input file was changed or removed")
                    .help("run the sweep by its file, which restores the copy")
            });
            sweep.unresolved = edited.or(resolved.err());
            if sweep.unresolved.is_some() {
                (sweep.seed, sweep.input_checksums) = (manifest.seed, manifest.inputs.clone());
                sweep.forecasts =
                    (0..sweep.points.len()).map(|point| manifest.forecasts.contains(&point)).collect();
            }
        } else {
            resolved?;
        }
        if sweep.forecasts.contains(&true) {
            let metrics = sweep.drawn.iter_mut().chain(&mut sweep.answer).chain(&mut sweep.metrics);
            metrics.for_each(|metric| *metric = metric.as_forecast());
        }
        sweep.warnings.extend(shadowed.into_iter().chain(idle_steps));
        Ok(sweep)
    }

    pub(super) fn is_forecast(&self, point: usize) -> bool {
        self.forecasts.get(point) == Some(&true)
    }

    /// Resolves every point, and fills in what depends on the models. Some point must have each `required` metric, or the
    /// error is at the place that comes with it.
    fn resolve_points(
        &mut self,
        seed: Option<u64>,
        required: Vec<(Metric, ScenarioError)>,
    ) -> Result<(), ScenarioError> {
        // Each value by itself: the message then names the value and not a combination.
        let mut effects = Vec::new();
        for value in self.axes.iter().flat_map(|axis| &axis.values) {
            effects.extend(self.stored_changes.upgraded(&value.changes, &self.template.sources).1);
            self.resolve(&value.changes)?;
        }
        let (base, mut warnings) = self.template.resolve("base", &[])?;
        let mut lacking: Vec<_> =
            required.into_iter().map(|(metric, at)| (metric, at, String::new())).collect();
        for point in &self.points {
            let (model, point_warnings) = self.resolve(&point.changes())?;
            if model
                .chains
                .iter()
                .filter_map(|chain| chain.frontier.as_ref())
                .any(|frontier| frontier.refusal.is_some())
            {
                self.beyond_frontier.push(self.estimates.len());
            }
            self.estimates.push(estimate(&model));
            self.forecasts.push(model.run.is_forecast);
            if matches!(self.replications, Replications::UntilResolved { .. }) {
                self.estimated_events.push(budget::events(&model, self.pin_contents, &[]));
            }
            lacking.retain_mut(|(metric, _, why)| {
                let applies = metric.check_applies([&model]);
                applies.map_err(|reason| *why = reason).is_err()
            });
            // A setting that has an effect at any point needs no warning.
            warnings.retain(|warning| point_warnings.contains(warning));
        }
        if let Some((_, at, why)) = lacking.into_iter().next() {
            let details = at.details();
            return Err(ScenarioError::new(details.place.clone(), details.path.clone(), why));
        }
        effects.dedup();
        (self.seed, self.warnings) = (seed.unwrap_or(base.seed), [effects, warnings].concat());
        self.input_checksums = inputs::checksums(&self.input_files());
        Ok(())
    }

    fn resolve(&self, changes: &[Override]) -> Result<(Model, Vec<Warning>), ScenarioError> {
        self.template.resolve("base", &self.stored_changes.upgraded(changes, &self.template.sources).0)
    }

    /// Checks that its points have models. Without them, its stored runs can be read, but no further ones made.
    ///
    /// # Errors
    /// The sweep comes from a folder, and its input files are missing or its scenario is no longer valid.
    pub fn check_resolved(&self) -> Result<(), ScenarioError> {
        self.unresolved.clone().map_or(Ok(()), Err)
    }

    /// The files that its points read.
    pub(super) fn input_files(&self) -> InputFiles {
        self.template.library.input_files()
    }

    /// All its metrics: the built-in ones, and then those that its scenario defines.
    pub fn metrics(&self) -> &[Metric] {
        &self.metrics
    }

    /// The plotted metrics, the most important first.  `drawn` has the order of the columns.
    pub(super) fn ranked(&self) -> impl Iterator<Item = &Metric> {
        let mut ranked: Vec<&Metric> = self.drawn.iter().collect();
        let is_arrival = |metric: &Metric| self.is_about_arrivals && metric == metrics::ARRIVED_P95_MS;
        ranked.sort_by_key(|metric| (self.answer() != Some(*metric), !is_arrival(metric)));
        ranked.into_iter()
    }

    /// The metric that its scenario asks for, unless the file names its own.
    pub(super) fn answer(&self) -> Option<&Metric> {
        self.answer.as_ref()
    }

    /// The text of its scenario at load time.
    pub fn scenario_text(&self) -> &str {
        &self.scenario_text
    }

    /// The model of one run.
    ///
    /// # Errors
    /// As [`Sweep::check_resolved`].
    pub fn model(&self, point: usize, replication: u32) -> Result<Model, ScenarioError> {
        let point = &self.points[point];
        self.plan_with(&point.changes(), self.seed_of(point, replication))
    }

    /// The scenario's model with a subset of a point's overrides.
    pub(super) fn plan_with(&self, changes: &[Override], seed: u64) -> Result<Model, ScenarioError> {
        self.check_resolved()?;
        let mut model = self.resolve(changes)?.0;
        model.seed = seed;
        Ok(model)
    }

    /// The seed of a run; with common random numbers, it does not depend on the point.
    pub fn seed_of(&self, point: &SweepPoint, replication: u32) -> u64 {
        let entity = match self.random_numbers {
            RandomNumbers::Independent => point.id,
            RandomNumbers::Common => 0,
        };
        replication_seed(self.seed, entity, replication)
    }

    /// The header comment's line that starts with `Question:`, without that prefix.
    pub fn question(&self) -> Option<&str> {
        sim_scenario::question_of(&self.comment)
    }
}

/// The seed of a replication, which is the same for every command. `point` is 0 unless the points of a sweep are independent.
///
/// The first is the root itself, so that it repeats a single run of the scenario.
pub fn replication_seed(root: u64, point: u64, replication: u32) -> u64 {
    if (point, replication) == (0, 0) { root } else { drawn_seed(root, point, replication) }
}

/// A seed of 48 bits, which every language can read exactly.
pub(crate) fn drawn_seed(root: u64, point: u64, replication: u32) -> u64 {
    draw(root, SEEDS, point, (1 << 40) | u64::from(replication)) >> 16
}

/// Distinct points in the order of their first row, and the rows as positions among them.
fn distinct(axes: &[SweepAxis], rows: Vec<AxisValues>) -> (Vec<SweepPoint>, Vec<usize>) {
    let (mut points, mut position_by_id, mut positions) = (Vec::new(), BTreeMap::new(), Vec::new());
    for values in rows {
        let point = SweepPoint::new(axes, values);
        let position = *position_by_id.entry(point.id).or_insert(points.len());
        if position == points.len() {
            points.push(point);
        }
        positions.push(position);
    }
    (points, positions)
}
