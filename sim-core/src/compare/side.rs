//! One of the two things that are compared.

use crate::{Scenario, parse_template};
use sim_engine::consensus::RunError;
use sim_engine::simulation::experiment::same_contents;
use sim_engine::simulation::{Resources, SetupError, Simulation};
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_scenario::library::InputFiles;
use sim_scenario::shipped::{self, FileKind, FoundFile};
use sim_scenario::tree::Sources;
use sim_scenario::{Library, ScenarioError};
use std::path::Path;
use std::sync::Arc;
use thiserror::Error;

/// A run to be compared: as it was made, or as it would be made.
#[derive(Clone, Debug)]
pub struct Side {
    /// Its name in messages: its source and its arm.
    pub label: String,
    /// The baseline of its experiment.
    pub base: Model,
    /// The arm, if it is not the baseline itself.
    pub arm: Option<Model>,
    /// Digest that was recorded when it was run before.
    pub recorded: Option<String>,
    /// The scenario and the files that it reads, which a comparison copies into its folder.
    pub input_files: InputFiles,
}

/// There is no such arm.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{label} has no arm `{wanted}`; it has {}", known.iter().map(|n| format!("`{n}`")).collect::<Vec<_>>().join(", "))]
pub struct NoArm {
    label: String,
    wanted: String,
    known: Vec<String>,
}

/// A side cannot be run.
#[derive(Debug, Error)]
pub enum SideError {
    /// Its model cannot be turned into a simulation.
    #[error("{label}: {source}")]
    Setup {
        /// Which side.
        label: String,
        /// Why not.
        #[source]
        source: Box<SetupError>,
    },
    /// It stopped.
    #[error("{label}: {source}")]
    Run {
        /// Which side.
        label: String,
        /// Why.
        #[source]
        source: RunError,
    },
}

/// As [`Scenario::load_with`], with the files for [`Side::input_files`]. A scenario that is compared with `first`, a file and
/// its model, is a change of that file, as an arm would be.
///
/// # Errors
/// As [`Scenario::load`].
pub fn load_scenario(
    path: &Path,
    changes: &Changes,
    first: Option<(&Path, &Model)>,
) -> Result<(Scenario, InputFiles), ScenarioError> {
    let find = |path| shipped::find(FileKind::Scenario, path);
    let today = first.filter(|(_, model)| model.fits_appeal()).map(|(path, _)| find(path)).transpose()?;
    scenario_of(&find(path)?, changes, today.as_ref(), first.map(|(_, model)| model))
}

/// The same for files that have been read. `today` is the file of the `first` model, if that fits appeals.
pub(crate) fn scenario_of(
    file: &FoundFile,
    changes: &Changes,
    today: Option<&FoundFile>,
    first: Option<&Model>,
) -> Result<(Scenario, InputFiles), ScenarioError> {
    let library = Library::remembering(&file.path, &file.text);
    let mut template = parse_template(&file.text, &file.path, &library, Sources::default())?;
    if let Some(FoundFile { path, text, .. }) = today {
        template.today = parse_template(text, path, &Library::of(path), Sources::default())?.today;
    }
    let mut scenario = Scenario::of_template(template, &file.path, changes)?;
    if let Some(model) = first.filter(|_| !scenario.base.fits_appeal()) {
        scenario.base.continue_from(model);
    }
    Ok((scenario, library.input_files()))
}

impl Side {
    /// The baseline or a named arm of an experiment; `runs` are its models, the baseline first, each with the digest
    /// it had where it was run before.
    ///
    /// # Errors
    /// [`NoArm`]: none of the models has that name.
    pub fn of(source: &str, runs: Vec<(Model, Option<String>)>, arm: Option<&str>) -> Result<Self, NoArm> {
        let known: Vec<String> = runs.iter().map(|(model, _)| model.name.clone()).collect();
        let at = match arm {
            None => (!runs.is_empty()).then_some(0),
            Some(name) => known.iter().position(|known| known == name),
        };
        let Some(at) = at else {
            let wanted = arm.unwrap_or("base").to_owned();
            return Err(NoArm { label: source.to_owned(), wanted, known });
        };
        let label = if at == 0 { source.to_owned() } else { format!("{source} ({})", known[at]) };
        let (chosen, recorded) = runs[at].clone();
        let base = runs.into_iter().next().map(|(model, _)| model);
        let arm = (at > 0).then(|| chosen.clone());
        Ok(Self { label, base: base.unwrap_or(chosen), arm, recorded, input_files: InputFiles::default() })
    }

    /// The model that is run.
    pub fn model(&self) -> &Model {
        self.arm.as_ref().unwrap_or(&self.base)
    }

    /// The run as its experiment makes it, at time 0: an arm with the baseline's workload repeats the baseline's block
    /// contents, for which the baseline is run first.
    ///
    /// # Errors
    /// [`SideError`]: it cannot be set up, or its base cannot be run.
    pub fn simulation(&self, resources: &Resources) -> Result<Simulation, SideError> {
        let users = self.base.chains.iter().any(|c| c.workload.users().is_some());
        let make = |model: &Model, resources: &Resources| {
            Simulation::with_resources(model.clone(), resources)
                .map_err(|e| SideError::Setup { label: self.label.clone(), source: Box::new(e) })
        };
        match &self.arm {
            Some(arm) if users && same_contents(&self.base, arm) => {
                let mut base = make(&self.base, resources)?;
                base.run().map_err(|source| self.stopped(source))?;
                let pinned = Some(Arc::new(base.contents()));
                make(arm, &Resources { pinned, ..resources.clone() })
            }
            _ => make(self.model(), resources),
        }
    }

    /// The error of a run of this side.
    pub(super) fn stopped(&self, source: RunError) -> SideError {
        SideError::Run { label: self.label.clone(), source }
    }
}
