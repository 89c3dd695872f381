//! The panels of the window, one file each.
//!
//! A panel is listed in [`REGISTRY`], and the layout decides its position. It changes nothing but itself, and returns
//! [actions](crate::view::Action). What panels share, such as the selection, is in the scene.

mod compare;
mod controls;
mod crossover;
mod differences;
mod editor;
mod graph;
mod health;
mod inspector;
mod map;
mod network;
mod overlay;
mod parts;
mod results;
mod rollups;
mod throughput;
mod tree;
mod users;
mod venues;

use crate::view::Panel;
use sim_core::Model;
use sim_model::workload::params::WorkloadPlan;

/// What a panel shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Something that every scenario has.
    Any,
    /// The chain's blocks.
    Blocks,
    /// Their execution.
    Execution,
    /// The waits of the chain's users, or else those of its rollups.
    Users,
    /// Rollups.
    Rollups,
}

impl Subject {
    /// Whether a run of this model has anything to show of it.
    pub fn is_in(self, model: &Model) -> bool {
        let mut chains = model.chains.iter().take(1);
        match self {
            Self::Any | Self::Blocks => true,
            Self::Execution => {
                chains.any(|chain| chain.consensus.executes() && chain.workload != WorkloadPlan::Empty)
            }
            Self::Users => !model.rollups.is_empty() || chains.any(|chain| chain.workload.users().is_some()),
            Self::Rollups => !model.rollups.is_empty(),
        }
    }
}

/// A kind of panel.
pub struct Registration {
    /// Names it in stored layouts; never changes.
    pub id: &'static str,
    /// Title of its tab.
    pub title: &'static str,
    /// Whether it is a plot with numbers, rather than text or controls.
    pub is_plot: bool,
    /// What it shows.
    pub subject: Subject,
    /// Creates one.
    pub make: fn() -> Box<dyn Panel>,
}

/// All panels. A new one needs its file and a line here (and a place in `layout`, if it is to be visible by
/// default).
pub const REGISTRY: &[Registration] = &[
    other("controls", "Controls", || Box::<controls::Controls>::default()),
    plot("map", "Map", Subject::Any, || Box::<map::Map>::default()),
    other("editor", "Scenario", || Box::<editor::Editor>::default()),
    plot("crossover", "Network or execution?", Subject::Execution, || Box::<crossover::Crossover>::default()),
    plot("parts", "Where the time went", Subject::Blocks, || Box::<parts::Parts>::default()),
    plot("health", "Forks and finality", Subject::Blocks, || Box::<health::Health>::default()),
    plot("throughput", "Throughput", Subject::Execution, || Box::<throughput::Throughput>::default()),
    plot("users", "Confirmation times", Subject::Users, || Box::<users::Users>::default()),
    plot("graph", "Light cone", Subject::Blocks, || Box::<graph::Graph>::default()),
    plot("tree", "Tree", Subject::Blocks, || Box::<tree::Tree>::default()),
    plot("network", "Network", Subject::Blocks, || Box::<network::Network>::default()),
    plot("rollups", "Rollups", Subject::Rollups, || Box::<rollups::Rollups>::default()),
    plot("venues", "Venues", Subject::Rollups, || Box::<venues::Venues>::default()),
    other("compare", "Comparison", || Box::<compare::Compare>::default()),
    plot("overlay", "Overlay", Subject::Any, || Box::<overlay::Overlay>::default()),
    other("differences", "Differences", || Box::<differences::Differences>::default()),
    other("results", "Results", || Box::<results::Results>::default()),
    // Stored layouts name it; it shows the same page.
    other("sweep", "Sweep", || Box::<results::Results>::default()),
    other("inspector", "Inspector", || Box::<inspector::Inspector>::default()),
];

const fn plot(
    id: &'static str,
    title: &'static str,
    subject: Subject,
    make: fn() -> Box<dyn Panel>,
) -> Registration {
    Registration { id, title, is_plot: true, subject, make }
}

const fn other(id: &'static str, title: &'static str, make: fn() -> Box<dyn Panel>) -> Registration {
    Registration { id, title, is_plot: false, subject: Subject::Any, make }
}

/// The registration of a stored name.
pub fn registered(id: &str) -> Option<&'static Registration> {
    REGISTRY.iter().find(|r| r.id == id)
}
