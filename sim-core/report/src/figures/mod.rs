//! The figures of a report, one per file: data from the records, drawn with [`super::plot`].
//!
//! A figure that does not apply (votes on a `Broadcast` chain, users where there are none) is left out. What
//! is drawn and the table beside it come from the same numbers.

mod arms;
pub mod breakdown;
pub mod bridges;
pub mod burst;
mod changes;
mod choice;
pub mod confirmation;
pub mod economy;
pub mod gas;
pub mod grid;
pub mod propagation;
pub mod regions;
pub mod rollups;
pub mod trades;
pub mod roofline;
mod stages;
pub mod timeline;
pub mod votes;
pub mod welfare;

pub use choice::chosen;

use super::answer::Subject;
use super::answer::blocks::Blocks;
use super::outcome::OutcomeTable;
use super::plot::table::DataTable;
use sim_model::records::record::RunRecord;

/// A finished figure.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// Name of its files, without an extension.
    pub name: &'static str,
    /// Title.
    pub title: String,
    /// What to see.
    pub see: String,
    /// How it is computed.
    pub how: String,
    /// The drawing: a whole SVG document.
    pub svg: String,
    /// The numbers drawn.
    pub table: DataTable,
}

/// All figures that apply, in the report's order: what the scenario asks about first.
pub fn all(records: &[RunRecord]) -> Vec<Figure> {
    if records.iter().any(|record| record.model.run.is_forecast) {
        return [economy::shares(records), economy::regions(records)].into_iter().flatten().collect();
    }
    let chain = [
        breakdown::by_arm(records),
        propagation::figure(records),
        roofline::figure(records),
        timeline::figure(records),
        breakdown::by_region(records),
        regions::figure(records),
        confirmation::figure(records),
        votes::figure(records),
        gas::figure(records),
    ];
    let rollups = [
        economy::shares(records),
        economy::regions(records),
        rollups::labels(records),
        economy::base_fees(records),
        rollups::blobs(records),
        rollups::scale(records),
        trades::costs(records),
        trades::mispricing(records),
        welfare::dispersion(records),
        welfare::block_space(records),
        bridges::journeys(records),
        bridges::inventories(records),
    ];
    let chain = chain.into_iter().chain([burst::figure(records)]).flatten();
    let rollups = rollups.into_iter().flatten();
    let has_l1_venue = records
        .first()
        .and_then(|base| base.model.economy.as_ref())
        .is_some_and(|economy| economy.l1.is_some());
    let mut all: Vec<Figure> = if is_aside(records) || has_l1_venue {
        rollups.chain(chain).collect()
    } else {
        chain.chain(rollups).collect()
    };
    let place = if records.iter().any(stages::is_asked) { all.len().min(1) } else { all.len() };
    all.splice(place..place, stages::figure(records));
    all
}

/// [All figures](all), led by the one that shows the first metric of an answer's table. Those show the first seed, so the
/// arms' changes and their values, with confidence intervals, come before them.
pub fn about(records: &[RunRecord], outcome: &OutcomeTable) -> Vec<Figure> {
    let mut figures = all(records);
    let wanted = outcome.main_metric().and_then(|metric| metric.figure);
    let wanted_at = figures.iter().position(|figure| Some(figure.name) == wanted);
    if let Some(at) = wanted_at {
        figures[..=at].rotate_right(1);
    }
    let has_intervals =
        outcome.arms.iter().any(|row| row.estimates.first().is_some_and(|estimate| estimate.low.is_some()));
    if has_intervals || wanted_at.is_none() && outcome.arms.len() > 1 {
        figures.splice(0..0, arms::figure(outcome));
    }
    figures.splice(0..0, changes::figure(outcome));
    figures
}

impl Figure {
    /// Whether it shows all seeds, and not only the first.
    pub(crate) fn covers_all_seeds(&self) -> bool {
        [changes::NAME, arms::NAME].contains(&self.name)
    }
}

/// Whether the figures of the chain itself are irrelevant, because it only carries rollups.
pub fn is_aside(records: &[RunRecord]) -> bool {
    records.first().is_some_and(|base| !Blocks.asked(&base.model))
}
