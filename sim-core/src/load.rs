//! Loads scenarios: joins the file format of [`crate::scenario`] with the metrics of [`crate::observe`], which a file can name.

use crate::observe::metrics;
use crate::scenario::answer::{Answer, Catalogue};
use crate::scenario::tree::Sources;
use crate::scenario::{Changes, Library, Scenario, ScenarioError, Template, shipped};
use std::path::Path;

const CATALOGUE: Catalogue = Catalogue {
    built_in: |name| Some(metrics::meant_by(name)?.name()),
    answer: |name, defined| {
        let metric = metrics::named(name, defined)?;
        Ok(Answer { name: metric.to_string(), needs_finality: metric.needs_finality })
    },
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
        let template = Template::parse(text, path, library, Sources::default())?;
        Self::resolve(template, path, changes, |name, models| {
            metrics::named(name, &models[0].metrics)?.check_applies(models.iter().copied())
        })
    }
}

impl Template {
    /// Reads a scenario file; `sources` may already hold the texts that later changes come from.
    ///
    /// # Errors
    /// The file is malformed; see [`ScenarioError`] for the location.
    pub fn load(path: &Path, sources: Sources) -> Result<Self, ScenarioError> {
        let file = shipped::find(shipped::Kind::Scenario, path)?;
        Self::parse(&file.text, &file.path, &Library::of(&file.path), sources)
    }

    /// As [`Template::load`], from a text.
    ///
    /// # Errors
    /// As [`Template::load`].
    pub fn parse(
        text: &str,
        path: &Path,
        library: &Library,
        sources: Sources,
    ) -> Result<Self, ScenarioError> {
        Self::read(text, path, library, sources, CATALOGUE)
    }
}
