//! What users of rollups get over a run, as distributions: how long they wait, what they pay, how bridges serve them.
//! Reduced from a record to what is drawn.
//!
//! What was awaited and did not happen counts: a curve that ends at 80 % leaves out a fifth of the users.

use crate::format::name;
use serde::{Deserialize, Serialize};
use sim_core::observe::bridges::{bridges, travellers};
use sim_core::observe::record::{OUTCOMES, RunRecord, TripRecord};
use sim_core::observe::rollups::{LABELS, data, fleets};
use sim_core::observe::stats::Sample;

/// Points of a curve at most.
const POINTS_MAX: usize = 300;

/// A distribution: how many of those who await something have it within `x`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Curve {
    /// Of what.
    pub name: String,
    /// A value, and the share of all with at most that, %.
    pub points: Vec<[f64; 2]>,
    /// Cases that were awaited.
    pub of: u64,
    /// Cases that did not happen.
    pub missing: u64,
    /// Median, 95th and 99th percentile; `None` where it falls on what did not happen.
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
    /// Of a sample whose values are multiplied by `unit`.
    fn of(name: impl Into<String>, sample: &Sample, unit: f64) -> Self {
        let (values, of) = (sample.values(), sample.len());
        let step = values.len().div_ceil(POINTS_MAX).max(1);
        let places = (0..values.len()).step_by(step).chain(values.len().checked_sub(1));
        let point = |at: usize| [values[at] as f64 * unit, (at + 1) as f64 / of.max(1) as f64 * 100.0];
        Self {
            name: name.into(),
            points: steps(places.map(point).collect()),
            of,
            missing: sample.missing(),
            percentiles: [500, 950, 990].map(|p| sample.percentile(p).map(|value| value as f64 * unit)),
        }
    }

    /// A sample of shares and prices, which may be below zero.
    fn of_numbers(name: impl Into<String>, mut values: Vec<f64>, missing: u64) -> Self {
        values.sort_unstable_by(f64::total_cmp);
        let of = values.len() as u64 + missing;
        let step = values.len().div_ceil(POINTS_MAX).max(1);
        let places = (0..values.len()).step_by(step).chain(values.len().checked_sub(1));
        let at = |permille: u32| {
            values.get(sim_core::kernel::math::nearest_rank(of, permille) as usize - 1).copied()
        };
        Self {
            name: name.into(),
            percentiles: [500, 950, 990].map(at),
            points: steps(
                places.map(|at| [values[at], (at + 1) as f64 / of.max(1) as f64 * 100.0]).collect(),
            ),
            of,
            missing,
        }
    }

    fn is_empty(&self) -> bool {
        self.of == 0
    }
}

/// People who cross bridges, or trade where they are.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Journeys {
    /// Their name, and that of their bridge.
    pub name: String,
    /// Journeys that began.
    pub started: u64,
    /// Of these: by how they ended, and in flight; those that there were.
    pub outcomes: Vec<(String, u64)>,
    /// Ended as wished, of those that ended; `None`: none has ended.
    pub failed: Option<f64>,
}

/// A fleet of rollups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fleet {
    /// Its name.
    pub name: String,
    /// Times from handing a transaction in to each of the labels it gets, s.
    pub waits: Vec<Curve>,
    /// What transactions cost, gwei.
    pub fees: Vec<Curve>,
    /// What trades and journeys lose of their value, %.
    pub losses: Vec<Curve>,
    /// Times of journeys and of crossings, s.
    pub crossings: Vec<Curve>,
    /// How journeys ended.
    pub journeys: Vec<Journeys>,
    /// Transactions that were dropped, and all that were sent.
    pub dropped: [u64; 2],
}

/// The data that an L1 takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Blobs {
    /// Blocks on the winning chain.
    pub blocks: u64,
    /// Of these: with as many blobs as there may be.
    pub full: u64,
    /// Mean number of blobs.
    pub mean: f64,
    /// Most there may be.
    pub max: u32,
    /// Price of blob gas at last and at most, wei.
    pub fee_wei: [u128; 2],
}

/// The rollups of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lane {
    /// In the plan's order.
    pub fleets: Vec<Fleet>,
    /// The data layer, where one was measured.
    pub blobs: Option<Blobs>,
}

/// Seconds of a nanosecond.
const S: f64 = 1e-9;
/// Per cent of a billionth.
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
            // A batch's transactions share its price alike.
            let posted = run.rollups.batches.iter().filter(|b| b.chain == chain && b.slot.is_some());
            let data = posted.filter(|b| b.transactions > 0).flat_map(|b| {
                let each =
                    b.cost_wei as f64 / f64::from(b.shared_by.max(1)) / f64::from(b.transactions) / 1e9;
                std::iter::repeat_n(each, b.transactions as usize)
            });
            fleet.fees.push(Curve::of_numbers("data on the L1", data.collect(), 0));
            fleet.losses.push(Curve::of("swaps", &summary.trade_costs, PERCENT));
            // Every venue shows the bridges and the travellers of its economy, which stand under the L1.
            let is_venue = run.rollups.venues.iter().any(|venue| venue.chain == chain);
            let (chain, owner) =
                if is_venue { (0, &run.model.chains[0].name) } else { (chain, &summary.fleet.name) };
            let own = people.iter().filter(|found| found.fleet == *owner);
            for (number, found) in (0..).zip(own) {
                let of =
                    |trip: &&TripRecord| trip.chain == chain && trip.travellers == number && trip.measured;
                let trips = || run.rollups.trips.iter().filter(of);
                let lost: Vec<f64> = trips().filter_map(|trip| trip.loss).map(|loss| loss * 100.0).collect();
                let unwell = trips().filter(|trip| trip.outcome.is_some() && trip.loss.is_none()).count();
                let title = match &found.bridge {
                    Some(bridge) => format!("{} ({})", name(&found.name), name(bridge)),
                    None => name(&found.name),
                };
                fleet.losses.push(Curve::of_numbers(&title, lost, unwell as u64));
                fleet.crossings.push(Curve::of(&title, &found.completion, S));
                let ended = OUTCOMES.iter().copied().zip(found.outcomes);
                let outcomes = ended.chain([("in flight", found.under_way)]).filter(|(_, many)| *many > 0);
                fleet.journeys.push(Journeys {
                    name: title,
                    started: found.started,
                    outcomes: outcomes.map(|(name, many)| (name.to_owned(), many)).collect(),
                    failed: found.failure_rate(),
                });
            }
            for found in spans.iter().filter(|found| found.bridge.chain == chain) {
                let title = format!("bridge {}, one transfer", name(&found.bridge.name));
                fleet.crossings.push(Curve::of(title, &found.times, S));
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
    let found = data(run)?;
    let warm_up = run.model.run.warm_up;
    let blocks = || run.rollups.blob_blocks.iter().filter(|b| b.canonical && b.slot > warm_up);
    Some(Blobs {
        blocks: found.blocks,
        full: blocks().filter(|b| b.max > 0 && b.blobs >= b.max).count() as u64,
        mean: found.blobs as f64 / found.blocks.max(1) as f64,
        max: blocks().map(|b| b.max).max().unwrap_or(0),
        fee_wei: [found.fee_wei[2], found.fee_wei[1]],
    })
}
