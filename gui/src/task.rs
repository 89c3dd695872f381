//! An experiment as the command line would be given it: files and arguments. The GUI runs exactly this.

pub mod setup;

use crate::files::source::{self, Inputs, Source};
use crate::form::{rows, text};
use serde::{Deserialize, Serialize};
use setup::{Bound, Kind, Setup};
use sim_core::request::{Request, Search};

/// A command with the files that it reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// Its arguments.
    pub request: Request,
    /// Its files.
    pub inputs: Inputs,
}

impl Task {
    /// The task of an experiment on a scenario.
    ///
    /// # Errors
    /// The scenario or a value is invalid.
    pub fn prepare(setup: &Setup, source: &Source) -> Result<Self, String> {
        let mut inputs = Inputs::new();
        Ok(Self { request: request(setup, source, &mut inputs)?, inputs })
    }

    /// Writes its files, which may have been edited or removed since the last time. A browser downloads them.
    ///
    /// # Errors
    /// One cannot be written.
    pub fn write_inputs(&self) -> Result<(), String> {
        self.inputs.iter().try_for_each(|(path, text)| source::write(path, text))
    }
}

fn request(setup: &Setup, source: &Source, inputs: &mut Inputs) -> Result<Request, String> {
    let (stored, scenario) = source.placed(&source.text, inputs)?;
    let (path, replications) = (&setup.row.path, setup.seeds);
    Ok(match setup.kind {
        Kind::Compare => {
            let changed = text::set(&source.text, path, &setup.other_value()?)?;
            let (other, _) = source.placed(&changed, inputs)?;
            let out = source
                .results
                .join("comparisons")
                .join(source.tagged(&format!("{}{changed}{replications:?}", source.text)));
            let current = Some(setup.row.shown()).filter(|text| !text.is_empty());
            let names = [current.unwrap_or_else(|| "default".to_owned()), setup.other.trim().to_owned()];
            Request::Compare { sides: [stored, other], path: path.clone(), names, replications, out }
        }
        Kind::Find => {
            let field = match setup.range.each_ref().map(|end| end.trim()) {
                ["", ""] => path.clone(),
                [from, to] => format!("{path}={from}..{to}"),
            };
            let without_arms = !setup.with_arms && !scenario.arms.is_empty();
            let rows = rows::of(&source.text)?;
            let following = setup
                .sequencers(&rows)
                .filter(|(_, is_own)| *is_own)
                .map(|(row, _)| format!("{}=None", row.path));
            let set = without_arms.then(|| "compare=[]".to_owned()).into_iter().chain(following).collect();
            let search = Search {
                field,
                until: setup.until.iter().map(Bound::text).collect(),
                along: setup.along.iter().map(|(path, values)| format!("{path}={}", values.trim())).collect(),
                set,
                replications,
            };
            Request::Find { scenario: stored, search, out: source.results.join("find").join(source.name()) }
        }
    })
}
