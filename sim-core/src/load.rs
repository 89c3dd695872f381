//! Loads scenarios. It joins the file format with the metrics that a file can name, and with the checks that execute contracts.

use crate::migrate::scenario_1;
use sim_engine::workload::application::Deployed;
use sim_engine::workload::economy::{EconomyPlan, WorkloadContracts};
use sim_model::chain::fork::Fork;
use sim_model::keys::tree::Node;
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::model::metrics::by_name;
use sim_model::workload::params::UsersPlan;
use sim_report::metrics::{self, MetricScope};
use sim_scenario::answer::AnswerMetric;
use sim_scenario::hooks::{Deployment, Hooks};
use sim_scenario::spec::Spec;
use sim_scenario::tree::Sources;
use sim_scenario::warnings::arms;
use sim_scenario::warnings::arms::ResolvedArm;
use sim_scenario::{Library, ScenarioError, Template, Warning, question_of, shipped};
use std::cell::RefCell;
use std::path::{Path, PathBuf};

const HOOKS: Hooks = Hooks {
    defers_frontier: false,
    upgrade: scenario_1::file,
    check_change: scenario_1::check_change,
    built_in: |name| Some(metrics::meant_by(name).filter(|metric| !metric.may_be_redefined)?.name()),
    answer: |name, defined| {
        let metric = metrics::named(name, defined)?;
        Ok(AnswerMetric {
            name: metric.to_string(),
            needs_finality: metric.needs_finality,
            is_of_rollups: metric.scope == MetricScope::Fleet,
        })
    },
    deploy: |application, users, site| {
        let deployed = Deployed::of(application, users, site)?;
        Ok(Deployment { warnings: deployed.warnings.clone(), gas_limits: deployed.gas_limits().collect() })
    },
    most_gas,
};

/// A resolved scenario: the baseline run and the arms it is compared with.
///
/// Each arm differs from the baseline only by its overrides and has the same seed. Arms are therefore paired: they draw the same
/// random numbers and, unless the overrides change the workload, the same transactions.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    /// Path of the file.
    pub path: PathBuf,
    /// Lines of the file's header comment, which states its question.
    pub comment: Vec<String>,
    /// Name of the preset it starts from.
    pub preset: String,
    /// The baseline run, named `base`.
    pub base: Model,
    /// The other arms, in the order of `compare`, then of `--vs`.
    pub arms: Vec<Model>,
    /// Warnings to check before trusting a result.
    pub warnings: Vec<Warning>,
    /// Name of its main metric, if it sets one.
    pub answer: Option<String>,
    /// The number of seeds with which `lightcone run` repeats every arm; `None` adds seeds until the answer is resolved.
    pub replications: Option<u32>,
}

impl Scenario {
    /// Reads and resolves a RON or JSON scenario file, or a built-in scenario by name (see [`shipped`]).
    ///
    /// # Errors
    /// A [`ScenarioError`] with the location of any problem in the file or in a file that it names.
    pub fn load(path: impl AsRef<Path>) -> Result<Self, ScenarioError> {
        Self::load_with(path, &Changes::default())
    }

    /// Reads and resolves a scenario file with overrides.
    ///
    /// # Errors
    /// As [`Scenario::load`]; the error may be located in an override.
    pub fn load_with(path: impl AsRef<Path>, changes: &Changes) -> Result<Self, ScenarioError> {
        let file = shipped::find(shipped::FileKind::Scenario, path.as_ref())?;
        Self::parse(&file.text, &file.path, &Library::of(&file.path), changes)
    }

    /// Resolves a scenario's text; `path` is shown in messages, `library` is what relative paths and
    /// `${LIGHTCONE_DATA}` refer to.
    ///
    /// # Errors
    /// As [`Scenario::load`].
    pub fn parse(
        text: &str,
        path: &Path,
        library: &Library,
        changes: &Changes,
    ) -> Result<Self, ScenarioError> {
        // The arms share the tables of the baseline.
        let library = Library { inputs: Some(library.input_files()), ..library.clone() };
        Self::of_template(parse_template(text, path, &library, Sources::default())?, path, changes)
    }

    pub(crate) fn of_template(
        template: Template,
        path: &Path,
        changes: &Changes,
    ) -> Result<Self, ScenarioError> {
        Self::resolve(template, path, changes, |name, models| {
            metrics::named(name, &by_name::with_defined(models[0]))?.check_applies(models.iter().copied())
        })
    }

    /// Resolves the baseline and the arms. `check_answer` refuses a main metric that none of their models can give.
    pub(crate) fn resolve(
        mut template: Template,
        path: &Path,
        changes: &Changes,
        check_answer: impl Fn(&str, &[&Model]) -> Result<(), String>,
    ) -> Result<Self, ScenarioError> {
        let arms = template.change_from_outside(changes)?;
        let answer = template.answer()?;
        let Template { tree, sources, preset, comment, upgraded, .. } = template.clone();

        let run = |name: &str, tree: Node| {
            template.model(name, &tree).map(|(model, warnings)| ResolvedArm { model, tree, warnings })
        };
        let base = run("base", tree)?;
        let (mut runs, mut of_pairs) = (Vec::new(), Vec::new());
        for arm in &arms {
            let mut changed = base.tree.clone();
            for change in &arm.changes {
                sim_scenario::sections::metrics::check_unchanged(change, &sources)?;
                change.apply(&mut changed, &sources)?;
            }
            let arm_run = run(&arm.name, changed)?;
            of_pairs.extend(arms::of_pair(&base.model, &arm_run.model, arm, &sources));
            runs.push(arm_run);
        }
        let warnings = [upgraded, arms::of_all(&base, &runs), of_pairs].concat();
        let ResolvedArm { model: base, tree, .. } = base;
        let mut models: Vec<Model> = runs.into_iter().map(|run| run.model).collect();
        models.iter_mut().filter(|model| !model.fits_appeal()).for_each(|model| model.set_origin(&base));
        let all: Vec<&Model> = models.iter().chain([&base]).collect();
        if let Some(Err(problem)) = answer.as_ref().map(|name| check_answer(name, &all)) {
            return Err(ScenarioError::at(&sources, tree.nearest("answer").span, "answer", problem));
        }
        // Resolving the baseline has checked its range.
        let replications = sim_scenario::extensions::spec::<Spec>(&tree, &sources, "")?
            .run
            .replications
            .map(|seeds| seeds as u32);
        Ok(Self {
            path: path.to_path_buf(),
            comment,
            preset,
            base,
            arms: models,
            warnings,
            answer,
            replications,
        })
    }

    /// The model of the baseline run.
    pub fn model(&self) -> Model {
        self.base.clone()
    }

    /// The models of the baseline and the arms.
    pub fn models(&self) -> Vec<Model> {
        self.plans().cloned().collect()
    }

    /// The same, without copying them.
    pub fn plans(&self) -> impl Iterator<Item = &Model> {
        std::iter::once(&self.base).chain(&self.arms)
    }

    /// The header comment's line that starts with `Question:`, without that prefix.
    pub fn question(&self) -> Option<&str> {
        question_of(&self.comment)
    }
}

/// Reads a scenario file; `sources` may already hold the texts that later changes come from.
///
/// # Errors
/// The file is malformed; see [`ScenarioError`] for the location.
pub fn load_template(path: &Path, sources: Sources) -> Result<Template, ScenarioError> {
    let file = shipped::find(shipped::FileKind::Scenario, path)?;
    parse_template(&file.text, &file.path, &Library::of(&file.path), sources)
}

/// As [`load_template`], from a text.
///
/// # Errors
/// As [`load_template`].
pub fn parse_template(
    text: &str,
    path: &Path,
    library: &Library,
    sources: Sources,
) -> Result<Template, ScenarioError> {
    Template::read(text, path, library, sources, HOOKS)
}

/// The highest gas limit of each kind of the mix; none if its contracts cannot be deployed. Arms and the points of a sweep mostly
/// repeat an economy, so the latest results are cached.
fn most_gas(users: UsersPlan, fork: Fork) -> Vec<u64> {
    const REMEMBERED: usize = 32;
    thread_local!(static KNOWN: RefCell<Vec<(EconomyPlan, Vec<u64>)>> = const { RefCell::new(Vec::new()) });
    let plan = EconomyPlan { fee: Default::default(), users, fork, application: None };
    KNOWN.with_borrow_mut(|known| {
        if let Some((_, gas)) = known.iter().find(|(other, _)| *other == plan) {
            return gas.clone();
        }
        let of_kinds = |(economy, _): (WorkloadContracts, _)| {
            plan.users.mix.iter().map(|(kind, _)| economy.most_gas(*kind)).collect()
        };
        let gas: Vec<u64> = WorkloadContracts::of(&plan).map(of_kinds).unwrap_or_default();
        known.truncate(REMEMBERED - 1);
        known.insert(0, (plan, gas.clone()));
        gas
    })
}
