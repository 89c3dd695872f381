//! Rewrites the text of a scenario in today's version of the format.

use crate::migrate::scenario_1;
use sim_scenario::tree::{SourceKind, Sources};
use sim_scenario::{Library, ScenarioError, Warning, rewrite, template};
use std::path::Path;

pub use scenario_1::renamed_preset;

/// A scenario in today's version.
pub struct UpgradedScenario {
    /// Its text, with all comments.
    pub text: String,
    /// How its results differ from those of the version that it had.
    pub effects: Vec<Warning>,
}

/// Upgrades a scenario's text, whose `path` is shown in messages. `None` if it has today's version. No file is read.
///
/// # Errors
/// The text is no scenario of a known version.
pub fn scenario(text: &str, path: &Path) -> Result<Option<UpgradedScenario>, ScenarioError> {
    crate::parse_template(text, path, &Library::without_files(), Sources::default())?;
    let mut sources = Sources::default();
    let source = sources.add(SourceKind::File, path.display().to_string(), text);
    let old = template::read_tree(&sources, source)?;
    let mut new = old.clone();
    let effects = scenario_1::file(&mut new, &sources)?;
    let text = (new != old).then(|| rewrite::rewritten(&sources, source, &old, &new)).flatten();
    Ok(text.map(|text| UpgradedScenario { text, effects }))
}
