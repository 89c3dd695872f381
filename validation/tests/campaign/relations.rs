//! What must hold in any scenario, whatever its numbers are.
//!
//! A failing case is a finding. Narrow a relation only when a calculation shows that it was false, and keep the case.

macro_rules! ensure {
    ($holds:expr, $($problem:tt)*) => {
        let holds: bool = $holds;
        if !holds {
            return Err(format!($($problem)*));
        }
    };
}

mod bottleneck;
mod consistency;
mod faults;
mod formulas;
mod health;
mod recomputed;
mod resources;
mod tables;
mod users;

pub use formulas::defined::entries as defined_metrics;

use super::case::Case;
use super::features::{BEHAVIOURS, OUTAGES, STRESSES};
use sim_core::{ArmSummary, Model, Observer, Resources, RunRecord, Simulation, Snapshot, summarise};
use sim_engine::simulation::snapshot::Request;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::records::record::BlockRecord;
use sim_report::warnings::RunWarningKind;
use std::path::Path;

/// A case and its run.
pub struct Trial<'a> {
    case: &'a Case,
    folder: &'a Path,
    resources: &'a Resources,
    model: Model,
    record: RunRecord,
    summary: ArmSummary,
    /// Of the first chain, at the end.
    snapshot: Snapshot,
}

/// Whether the relation applies to the case, or how it is violated.
type Checked = Result<bool, String>;
type Relation = (&'static str, fn(&Trial<'_>) -> Checked);

pub fn all() -> impl Iterator<Item = Relation> {
    [
        consistency::RELATIONS,
        health::RELATIONS,
        users::RELATIONS,
        faults::RELATIONS,
        resources::RELATIONS,
        bottleneck::RELATIONS,
    ]
    .concat()
    .into_iter()
}

/// Checks all relations, and returns the names of those that applied.
pub fn check(case: &Case, folder: &Path, resources: &Resources) -> Result<Vec<&'static str>, String> {
    let trial = match Trial::of(case, folder, resources) {
        // The gas limit of a congested L1 can be too low for the batches, which only the solver's first run tells.
        Err(refusal) if case.has("congested") && refusal.contains("would exceed the L1's gas target") => {
            return Ok(Vec::new());
        }
        other => other?,
    };
    let (mut applied, mut problems) = (Vec::new(), Vec::new());
    for (name, relation) in all() {
        match relation(&trial) {
            Ok(applies) => applied.extend(applies.then_some(name)),
            Err(problem) => problems.push(format!("- {name}: {problem}")),
        }
    }
    if problems.is_empty() { Ok(applied) } else { Err(problems.join("\n")) }
}

fn simulate(model: Model, resources: &Resources) -> Result<Simulation, String> {
    let mut simulation = Simulation::with_resources(model, resources).map_err(|error| error.to_string())?;
    simulation.run().map_err(|error| error.to_string())?;
    Ok(simulation)
}

/// The measured blocks of the first chain.
fn measured(record: &RunRecord) -> impl Iterator<Item = &BlockRecord> {
    record.blocks.iter().filter(|block| block.chain == 0 && block.measured)
}

impl<'a> Trial<'a> {
    fn of(case: &'a Case, folder: &'a Path, resources: &'a Resources) -> Result<Self, String> {
        let simulation = simulate(case.model(folder)?, resources)?;
        let mut snapshot = Snapshot::default();
        simulation.snapshot(&mut Observer::default(), &Request::default(), &mut snapshot);
        let record = simulation.finish();
        Ok(Self {
            case,
            folder,
            resources,
            model: record.model.clone(),
            summary: summarise(&record),
            record,
            snapshot,
        })
    }

    fn run(&self, case: &Case) -> Result<RunRecord, String> {
        Ok(simulate(case.model(self.folder)?, self.resources)?.finish())
    }

    fn consensus(&self) -> &ConsensusPlan {
        &self.model.chains[0].consensus
    }

    fn slot_ns(&self) -> u64 {
        self.consensus().interval_ns()
    }

    fn is_mined(&self) -> bool {
        matches!(self.consensus(), ConsensusPlan::Nakamoto(_))
    }

    fn is_broadcast(&self) -> bool {
        !self.consensus().executes()
    }

    fn has_views(&self) -> bool {
        !self.consensus().keeps_time() && !self.is_mined()
    }

    fn has_epochs(&self) -> bool {
        self.model.chains[0].epochs().is_some()
    }

    fn awaits_finality(&self) -> bool {
        self.model.chains.iter().all(|chain| chain.epochs().is_none_or(|epochs| epochs.until_final))
    }

    fn has_outage(&self) -> bool {
        self.case.has_any(OUTAGES)
    }

    /// Whether nodes withhold blocks, votes or messages.
    fn has_faulty_nodes(&self) -> bool {
        !["", "late nodes", "censors"].contains(&self.case.among(BEHAVIOURS))
    }

    fn is_unstressed(&self) -> bool {
        !self.case.has_any(STRESSES)
            && !self.case.has_timing_games()
            && !self.case.sends_blobs_at_the_margin()
            && !self.case.needs_repairs()
    }

    /// The one-way delay between the farthest regions, which is twice as long in the slower group.
    fn longest_delay_ns(&self) -> u64 {
        self.case.latency_ms() * if self.case.has("a slower group") { 2_000_000 } else { 1_000_000 }
    }

    /// Messages arrive long before any deadline. Views wait for them, so long rounds are no fault under a timeout of eight slots.
    fn has_slack(&self) -> bool {
        let is_patient = self.has_views() && self.consensus().votes_by_ns() >= Some(8 * self.slot_ns());
        // An announced block takes three delays.
        let trips = if self.case.has("announce") { 3 } else { 1 };
        let is_in_time = self.consensus().votes_by_ns().is_none_or(|ns| trips * self.longest_delay_ns() < ns);
        self.is_unstressed() && is_in_time
            || self.case.has("long rounds")
                && is_patient
                && !self.case.needs_repairs()
                && !self.case.pulls_too_late()
    }

    /// No node fails, and every chain has slack.
    fn is_healthy(&self) -> bool {
        let is_second_late = self.case.has("long rounds") && self.case.has("slower slots");
        !self.has_outage() && !self.has_faulty_nodes() && self.has_slack() && !is_second_late
    }

    /// A gas limit that follows a disk of 4 Mbit/s is 900 kgas, in which arbitrageurs leave no room for all users' swaps.
    fn has_congested_rollups(&self) -> bool {
        let follows_disk = self.case.has("merged flashblocks") && self.case.has("trie and disk");
        self.case.has("congested")
            || follows_disk && self.summary.metrics.metrics["rollup_full_blocks_share"] > Some(0.75)
    }

    /// Whether the run warns that nodes have finalised conflicting blocks.
    fn has_split(&self) -> bool {
        self.summary.warnings.iter().any(|warning| warning.kind == RunWarningKind::Inconsistent)
    }

    /// A relation that needs further runs is checked in one of `n` cases, and by default only in cheap ones.
    fn is_one_of(&self, n: u64) -> bool {
        self.case.number.is_multiple_of(n) && self.may_rerun()
    }

    fn may_rerun(&self) -> bool {
        const EVENTS_MAX: u64 = 15_000;
        crate::is_thorough()
            || self.record.events <= EVENTS_MAX && !self.case.has_any(&["mainnet mix", "equilibrium"])
    }
}
