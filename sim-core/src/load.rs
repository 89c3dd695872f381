//! Loads scenarios. It joins the file format with the metrics that a file can name, and with the checks that execute contracts.

use crate::chain::fork::Fork;
use crate::observe::metrics;
use crate::scenario::answer::Answer;
use crate::scenario::hooks::Deployment;
use crate::scenario::hooks::Hooks;
use crate::scenario::tree::Sources;
use crate::scenario::{Changes, Library, Scenario, ScenarioError, Template, shipped};
use crate::workload::application::Deployed;
use crate::workload::economy::{Economy, EconomyPlan};
use crate::workload::params::UsersPlan;
use std::cell::RefCell;
use std::path::Path;

const HOOKS: Hooks = Hooks {
    built_in: |name| Some(metrics::meant_by(name)?.name()),
    answer: |name, defined| {
        let metric = metrics::named(name, defined)?;
        Ok(Answer { name: metric.to_string(), needs_finality: metric.needs_finality })
    },
    deploy: |application, users, site| {
        let deployed = Deployed::of(application, users, site)?;
        Ok(Deployment { warnings: deployed.warnings.clone(), gas_limits: deployed.gas_limits().collect() })
    },
    most_gas,
};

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
        let file = shipped::find(shipped::Kind::Scenario, path.as_ref())?;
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
        let template = parse_template(text, path, library, Sources::default())?;
        Self::resolve(template, path, changes, |name, models| {
            metrics::named(name, &models[0].metrics)?.check_applies(models.iter().copied())
        })
    }
}

/// Reads a scenario file; `sources` may already hold the texts that later changes come from.
///
/// # Errors
/// The file is malformed; see [`ScenarioError`] for the location.
pub fn load_template(path: &Path, sources: Sources) -> Result<Template, ScenarioError> {
    let file = shipped::find(shipped::Kind::Scenario, path)?;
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
        let of_kinds = |(economy, _): (Economy, _)| {
            plan.users.mix.iter().map(|(kind, _)| economy.most_gas(*kind)).collect()
        };
        let gas: Vec<u64> = Economy::of(&plan).map(of_kinds).unwrap_or_default();
        known.truncate(REMEMBERED - 1);
        known.insert(0, (plan, gas.clone()));
        gas
    })
}
