//! What users of rollups get over a run, as distributions: how long they wait, what they pay, how bridges serve them.
//! Reduced from a record to what is drawn.
//!
//! Cases that never completed count too: a curve that ends at 80 % leaves out 20 % of the users.

use super::format::name;
use crate::RunRecord;
use serde::{Deserialize, Serialize};
use sim_model::kernel::stats::{Sample, percentile};
use sim_model::records::record::{OUTCOMES, TripRecord};
use sim_report::bridges::{bridges, travellers};
use sim_report::rollups::{LABELS, data, fleets};

/// The maximum number of points of a curve.
const POINTS_MAX: usize = 300;

/// A cumulative distribution: the share of cases that complete within `x`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Curve {
    /// Its name.
    pub name: String,
    /// A value, and the share of all with at most that, %.
    pub points: Vec<[f64; 2]>,
    /// The number of cases.
    pub of: u64,
    /// Cases that never completed.
    pub missing: u64,
    /// The median, p95 and p99; `None` where it falls on cases that never completed.
    pub percentiles: [Option<f64>; 3],
}

/// The same curve with one step for each value that repeats. Many points in one place are drawn as a blot.
fn steps(points: Vec<[f64; 2]>) -> Vec<[f64; 2]> {
    let mut steps: Vec<[f64; 2]> =
        points.chunk_by(|a, b| a[0] == b[0]).flat_map(|same| [same[0], same[same.len() - 1]]).collect();
    steps.dedup();
    steps
}

impl Curve {
    /// The curve of a sample whose values are multiplied by `unit`.
    fn of(name: impl Into<String>, sample: &Sample, unit: f64) -> Self {
        let (values, total) = (sample.values(), sample.len());
        let step = values.len().div_ceil(POINTS_MAX).max(1);
        let places = (0..values.len()).step_by(step).chain(values.len().checked_sub(1));
        let point = |at: usize| [values[at] as f64 * unit, (at + 1) as f64 / total.max(1) as f64 * 100.0];
        Self {
            name: name.into(),
            points: steps(places.map(point).collect()),
            of: total,
            missing: sample.missing(),
            percentiles: [500, 950, 990].map(|p| sample.percentile(p).map(|value| value as f64 * unit)),
        }
    }

    /// A sample of shares and prices, which may be below zero.
    fn of_numbers(name: impl Into<String>, mut values: Vec<f64>, missing: u64) -> Self {
        values.sort_unstable_by(f64::total_cmp);
        let total = values.len() as u64 + missing;
        let step = values.len().div_ceil(POINTS_MAX).max(1);
        let places = (0..values.len()).step_by(step).chain(values.len().checked_sub(1));
        let at = |permille: u32| percentile(&values, missing, permille);
        Self {
            name: name.into(),
            percentiles: [500, 950, 990].map(at),
            points: steps(
                places.map(|at| [values[at], (at + 1) as f64 / total.max(1) as f64 * 100.0]).collect(),
            ),
            of: total,
            missing,
        }
    }

    fn is_empty(&self) -> bool {
        self.of == 0
    }
}

/// Users who cross bridges, or trade locally.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Journeys {
    /// Their name, and that of their bridge.
    pub name: String,
    /// Cross-rollup operations that began.
    pub started: u64,
    /// Their counts by outcome or in flight, for those that occurred.
    pub outcomes: Vec<(String, u64)>,
    /// The share of the ended ones that failed; `None` if none has ended.
    pub failed: Option<f64>,
}

/// A fleet of rollups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fleet {
    /// Its name.
    pub name: String,
    /// Times from submitting a transaction to each of the labels it gets, s.
    pub waits: Vec<Curve>,
    /// What transactions cost, gwei.
    pub fees: Vec<Curve>,
    /// What trades and cross-rollup operations lose of their value, %.
    pub losses: Vec<Curve>,
    /// Times of cross-rollup operations and bridge transfers, s.
    pub crossings: Vec<Curve>,
    /// The outcomes of cross-rollup operations.
    pub journeys: Vec<Journeys>,
    /// Transactions that were dropped, and all that were sent.
    pub dropped: [u64; 2],
}

/// The data that an L1 takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Blobs {
    /// Canonical blocks.
    pub blocks: u64,
    /// Those with the maximum number of blobs.
    pub full: u64,
    /// Mean number of blobs.
    pub mean: f64,
    /// The maximum number of blobs.
    pub max: u32,
    /// The last and the maximum price of blob gas, wei.
    pub fee_wei: [u128; 2],
}

/// The rollups of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lane {
    /// In the model's order.
    pub fleets: Vec<Fleet>,
    /// The data availability layer, where one was measured.
    pub blobs: Option<Blobs>,
}

/// Seconds per nanosecond.
const S: f64 = 1e-9;
/// Per cent per part per billion.
const PERCENT: f64 = 1e-7;

impl Lane {
    /// From the record of a run.
    pub fn of(run: &RunRecord) -> Self {
        if run.rollups.fleets.is_empty() {
            return Self::default();
        }
        let people = travellers(run);
        let spans = bridges(run);
        let fleets = fleets(run).into_iter().map(|summary| {
            let chain = summary.fleet.chain;
            let waits = LABELS.iter().zip(&summary.labels);
            let mut fleet = Fleet {
                name: name(&summary.fleet.name),
                waits: waits.map(|(label, sample)| Curve::of(label_in_words(label), sample, S)).collect(),
                dropped: [summary.fleet.dropped.iter().sum(), summary.fleet.submitted],
                ..Fleet::default()
            };
            if fleet.waits.iter().all(Curve::is_empty) {
                let so_far = run.fleet_transactions(chain).filter(|tx| tx.of_people());
                let so_far: Sample =
                    so_far.filter_map(|tx| Some(Some(tx.soft_ns? - tx.submitted_ns))).collect();
                fleet.waits = vec![Curve::of("confirmed so far, with the warm-up", &so_far, S)];
            }
            let txs = || run.fleet_transactions(chain).filter(|tx| tx.measured && tx.of_people());
            let gas = txs().filter_map(|tx| tx.paid).map(|paid| paid.fee_wei() as f64 / 1e9);
            fleet.fees.push(Curve::of_numbers("gas on the rollup", gas.collect(), 0));
            // A batch's transactions share its price equally.
            let posted = run.rollups.batches.iter().filter(|b| b.chain == chain && b.slot.is_some());
            let data = posted.filter(|b| b.transactions > 0).flat_map(|b| {
                let each =
                    b.cost_wei as f64 / f64::from(b.shared_by.max(1)) / f64::from(b.transactions) / 1e9;
                std::iter::repeat_n(each, b.transactions as usize)
            });
            fleet.fees.push(Curve::of_numbers("data on the L1", data.collect(), 0));
            fleet.losses.push(Curve::of("swaps", &summary.trade_costs, PERCENT));
            // Every venue shows the bridges and the cross-rollup users of its economy, which are recorded under the L1.
            let is_venue = run.rollups.venues.iter().any(|venue| venue.chain == chain);
            let (chain, owner) =
                if is_venue { (0, &run.model.chains[0].name) } else { (chain, &summary.fleet.name) };
            let fleet_groups = people.iter().filter(|group| group.fleet == *owner);
            for (number, group) in (0..).zip(fleet_groups) {
                let is_of_group =
                    |trip: &&TripRecord| trip.chain == chain && trip.travellers == number && trip.measured;
                let trips = || run.rollups.trips.iter().filter(is_of_group);
                let lost: Vec<f64> = trips().filter_map(|trip| trip.loss).map(|loss| loss * 100.0).collect();
                let unwell = trips().filter(|trip| trip.outcome.is_some() && trip.loss.is_none()).count();
                let title = match &group.bridge {
                    Some(bridge) => format!("{} ({})", name(&group.name), name(bridge)),
                    None => name(&group.name),
                };
                fleet.losses.push(Curve::of_numbers(&title, lost, unwell as u64));
                fleet.crossings.push(Curve::of(&title, &group.completion, S));
                let ended = OUTCOMES.iter().copied().zip(group.outcomes);
                let outcomes = ended.chain([("in flight", group.under_way)]).filter(|(_, many)| *many > 0);
                fleet.journeys.push(Journeys {
                    name: title,
                    started: group.started,
                    outcomes: outcomes.map(|(name, many)| (name.to_owned(), many)).collect(),
                    failed: group.failure_rate(),
                });
            }
            for span in spans.iter().filter(|span| span.bridge.chain == chain) {
                let title = format!("bridge {}, one transfer", name(&span.bridge.name));
                fleet.crossings.push(Curve::of(title, &span.times, S));
            }
            for curves in [&mut fleet.waits, &mut fleet.fees, &mut fleet.losses, &mut fleet.crossings] {
                curves.retain(|curve| !curve.is_empty());
            }
            fleet
        });
        Self { fleets: fleets.collect(), blobs: blobs(run) }
    }
}

/// What is final depends on whom one trusts.
fn label_in_words(label: &str) -> &str {
    match label {
        "soft" => "confirmed by the sequencer",
        "posted" => "posted to the L1",
        "L1-final" => "final on the L1",
        other => other,
    }
}

fn blobs(run: &RunRecord) -> Option<Blobs> {
    let usage = data(run)?;
    let warm_up = run.model.run.warm_up;
    let blocks = || run.rollups.blob_blocks.iter().filter(|b| b.canonical && b.slot > warm_up);
    Some(Blobs {
        blocks: usage.blocks,
        full: blocks().filter(|b| b.max > 0 && b.blobs >= b.max).count() as u64,
        mean: usage.blobs as f64 / usage.blocks.max(1) as f64,
        max: blocks().map(|b| b.max).max().unwrap_or(0),
        fee_wei: [usage.fee_wei[2], usage.fee_wei[1]],
    })
}
