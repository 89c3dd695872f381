//! The whole run in the report's numbers and words, as if it ended now.
//!
//! While the run goes on, its record is read as that of a shorter model that ends at the present: what is too young to have become
//! final is left out, as a model's last blocks get time to do so. At the end nothing is left out, and every figure is the report's.

use super::rollups::Lane as Rollups;
use super::summary::Summary;
use super::venues::Venues;
use crate::{RunRecord, Simulation, analyse};
use serde::{Deserialize, Serialize};
use sim_engine::simulation::snapshot::{Confirmation, DurationHistogram};
use sim_report::answer::outage::down_and_behind;
use sim_report::bottleneck::Bottleneck;
use sim_report::metrics::Metric;
use sim_report::outcome::{OutcomeTable, values_of};

/// What a censored metric is called while the run goes on.
pub const PENDING: &str = "not yet known";

/// All runs so far, in the words and numbers of the report.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Whole {
    /// The generation of the simulations; 0 before the first.
    pub generation: u64,
    /// Counts changes of their past.
    pub epoch: u64,
    /// Up to this time, ns.
    pub at_ns: u64,
    /// The runs are over.
    pub finished: bool,
    /// Their analysis, with the table of the scenario's metric.
    pub summary: Summary,
    /// Whether its estimate of the bottleneck names anything.
    pub has_estimate: bool,
    /// Their rollups by run, the baseline first.
    pub rollups: Vec<Rollups>,
    /// Their rollups one by one, likewise.
    pub venues: Vec<Venues>,
    /// The waits of their L1's users, likewise.
    pub confirmations: Vec<Confirmation>,
    /// How many of their nodes are down and behind from each time on, ns, likewise.
    pub absences: Vec<Vec<(u64, [u32; 2])>>,
    /// Whether their solver has found a second equilibrium, likewise.
    pub has_other_equilibrium: Vec<bool>,
    /// Digests of the runs' records, once they are over: what the command line prints and result folders hold.
    pub digests: Vec<String>,
}

/// Finishes copies of the runs and analyses their records as the report does.
pub fn added_up(mut whole: Whole, runs: Vec<Simulation>, metric: Option<Metric>) -> Whole {
    let machines: Vec<_> = runs.iter().map(Simulation::fleet_machines).collect();
    let record = |run: Simulation| {
        let over = run.is_finished();
        let record = run.finish();
        // Warnings would be about the blocks that are still in flight.
        if over { record } else { RunRecord { warnings: Vec::new(), ..record.cut_short() } }
    };
    let records: Vec<RunRecord> = runs.into_iter().map(record).collect();
    if whole.finished {
        whole.digests = records.iter().map(|record| record.digest.clone()).collect();
    }
    let mut analysis = analyse(&records);
    if let Some(metric) = &metric {
        let (base, arms) =
            (&records[0].model, analysis.arms.iter().map(|arm| (arm.name.clone(), vec![values_of(arm)])));
        let table = OutcomeTable::about(metric, &[base.seed], &arms.collect::<Vec<_>>());
        analysis.conclude(table, Bottleneck::estimated(metric, base, &analysis.arms[0]));
    }
    (whole.summary, whole.has_estimate) =
        (Summary::of(&analysis, &records, ""), analysis.bottleneck.kind().is_some());
    if !whole.finished {
        whole.summary.call_censored(PENDING);
    }
    whole.venues =
        records.iter().zip(&machines).map(|(record, machines)| Venues::of(record, machines)).collect();
    whole.confirmations = records.iter().map(confirmation).collect();
    whole.absences = records.iter().map(down_and_behind).collect();
    let has_other =
        |record: &RunRecord| record.rollups.venues.iter().any(|venue| venue.other_shares.is_some());
    whole.has_other_equilibrium = records.iter().map(has_other).collect();
    whole.rollups = records.iter().map(Rollups::of).collect();
    whole
}

/// The waits of the first chain's users by region. A snapshot has only those of final blocks.
fn confirmation(record: &RunRecord) -> Confirmation {
    let regions = vec![DurationHistogram::default(); record.model.network.latency.regions.len()];
    let mut waits = Confirmation { included: regions.clone(), finalised: regions };
    for tx in record.all_transactions().filter(|tx| tx.chain == 0) {
        for (regions, at_ns) in [(&mut waits.included, tx.included_ns), (&mut waits.finalised, tx.final_ns)] {
            at_ns
                .into_iter()
                .for_each(|ns| regions[tx.region as usize].add(ns.saturating_sub(tx.submitted_ns)));
        }
    }
    waits
}
