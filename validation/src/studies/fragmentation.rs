//! The parts of the study `fragmentation`. `cells` solves an economy at one point of the maps. `maps`, `split`, `tables` and `checks`
//! turn such cells into parts, and `figures` draws them.

mod cells;
mod checks;
mod closed_form;
mod figures;
mod maps;
mod split;
mod tables;

use super::{Files, Lab};
use anyhow::Result;
use cells::{Case, Point};
use serde::Deserialize;
use sim_core::Model;

/// A generated part.
#[derive(Deserialize)]
pub(super) enum Fragmentation {
    /// What each cause adds to today's effective number of rollups. A case removes a cause.
    Split(Vec<Case>),
    /// The maps, and how far they are from the closed form.
    Maps,
    /// The benefit of speed on a slow network and on a fast one.
    Interaction,
    /// Some cases at each demand.
    Claims(Vec<Case>),
    /// The conclusions under other assumptions.
    Ranges(Vec<Case>),
    /// Full runs of some cells.
    Checks,
}

impl Fragmentation {
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        let case = Case { today: shorter.to_vec(), ..Case::default() };
        matches!(self, Self::Maps)
            .then(|| case.model(lab, Point::new(1.0, 3.0, 3.0), 1))
            .into_iter()
            .collect()
    }

    pub fn part(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        match self {
            Self::Split(causes) => split::table(lab, causes),
            Self::Maps => maps::part(lab, files),
            Self::Interaction => tables::interaction(lab),
            Self::Claims(cases) => tables::claims(lab, cases),
            Self::Ranges(cases) => tables::ranges(lab, cases),
            Self::Checks => checks::table(lab),
        }
    }
}
