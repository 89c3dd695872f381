//! Full runs of a sample of the cells, compared with their forecasts.

use super::cells::{Case, DEMANDS, Point, marked, regime};
use super::maps::{Maps, Network};
use super::tables::corners;
use crate::studies;
use crate::studies::frontier::SEEDS;
use crate::studies::{Lab, serious};
use anyhow::Result;
use serde::{Deserialize, Serialize};
use sim_core::{Model, Simulation, summarise};
use sim_model::records::format::three_digits;
use sim_model::records::warnings::RunWarning;
use sim_report::economy::actions;
use sim_report::metrics;
use sim_report::report::warnings::of_runs;
use sim_report::saturation::congestion_of;
use std::collections::{BTreeMap, BTreeSet};

/// Short runs post few batches, so one cell in which blobs are scarce also runs for this many slots.
const LONG: (Point, u32) = (Point::new(10.0, 3.0, 0.3), 30);

/// Today, the corners of the headline, and for each boundary between two regimes, the two neighbours with the
/// fewest transactions.
fn sample(maps: &Maps) -> Vec<Point> {
    let load = |pair: [Point; 2]| -> f64 {
        let seeds = pair.into_iter().flat_map(|point| maps.at(point).seeds());
        seeds.flat_map(|seed| &seed.forecast.venues).map(|venue| venue.txs_per_s).sum()
    };
    let mut points = [&[Point::new(1.0, 1.0, 1.0)], &corners(100.0, Network::Bandwidth)[..]].concat();
    let mut boundaries = BTreeMap::new();
    for demand in DEMANDS {
        for grid in Network::ALL.map(|network| network.grid(demand)) {
            let across = grid.iter().flat_map(|row| row.windows(2)).map(|pair| [pair[0], pair[1]]);
            let upwards =
                grid.windows(2).flat_map(|rows| rows[0].into_iter().zip(rows[1]).map(<[Point; 2]>::from));
            for pair in
                across.chain(upwards).filter(|pair| pair.iter().all(|point| maps.at(*point).0.is_ok()))
            {
                let regimes = BTreeSet::from(pair.map(|point| maps.at(point).bottleneck()));
                if regimes.len() == 2 {
                    let known = boundaries.entry(regimes).or_insert(pair);
                    *known = if load(pair) < load(*known) { pair } else { *known };
                }
            }
        }
    }
    points.extend(boundaries.into_values().flatten());
    points.sort_by_key(|point| [point.demand, point.speed, point.bandwidth, point.latency].map(f64::to_bits));
    points.dedup();
    points
}

/// The stored results of a full run.
#[derive(Serialize, Deserialize)]
struct FullRun {
    /// The effective number of rollups, the human users' served percentage and cost, and the bottleneck.
    cells: [String; 4],
    departure_points: String,
    blobs_per_block: String,
    warnings: Vec<RunWarning>,
}

fn run(model: &Model) -> Result<FullRun> {
    let mut simulation = Simulation::of(model.clone())?;
    simulation.run()?;
    let record = simulation.finish();
    let (summary, people) = (summarise(&record), actions(&record, |row| row.class == 0));
    let abstained: u64 =
        record.rollups.demand.iter().filter(|row| row.class == 0).map(|row| row.abstained).sum();
    let read = |name| metrics::find(name)?.read(&summary).number();
    let text = |value: Option<f64>| value.map_or("no value".to_owned(), three_digits);
    Ok(FullRun {
        cells: [
            text(read("effective_venues")),
            three_digits(100.0 * people.served as f64 / (people.begun + abstained) as f64),
            text(read("economy_cost_gwei").map(|_| people.cost_wei() / people.served as f64 / 1e12)),
            regime(congestion_of(&summary)),
        ],
        departure_points: read("equilibrium_departure")
            .map(|share| format!("{:.1}", 100.0 * share))
            .unwrap_or_default(),
        blobs_per_block: text(read("blobs_per_block")),
        warnings: summary.warnings.clone(),
    })
}

pub(super) fn table(lab: &Lab) -> Result<String> {
    let maps = Maps::solve(lab)?;
    let jobs =
        [(LONG.0, Some(LONG.1))].into_iter().chain(sample(&maps).into_iter().map(|point| (point, None)));
    let jobs: Vec<_> =
        jobs.filter_map(|(point, slots)| Some((point, slots, maps.at(point).seeds().first()?))).collect();
    let runs = lab.each(&jobs, |(point, slots, _)| {
        let mut model = Case::default().model(lab, *point, SEEDS[0])?;
        model.run.blocks = slots.unwrap_or(model.run.blocks);
        lab.stored(&("full run", &model), || marked(run(&model)))
    })?;
    let (mut rows, mut notes, mut warnings) = (Vec::new(), String::new(), Vec::new());
    for ((point, slots, solved), full_run) in jobs.into_iter().zip(runs) {
        let place = [point.demand, point.speed, point.bandwidth, point.latency]
            .map(|factor| format!("{factor}x"))
            .join(", ");
        let Ok(full_run) =
            full_run.inspect_err(|why| notes += &format!("\nIn the full run of {place}, {why}."))
        else {
            continue;
        };
        let numbers = [solved.rollups(), solved.served_percent(), solved.cost_micro_eth()].map(three_digits);
        let expected = numbers.into_iter().chain([regime(solved.forecast.bottlenecks())]);
        let both =
            expected.zip(full_run.cells).map(|(expected, simulated)| format!("{expected} / {simulated}"));
        rows.push([place.clone()].into_iter().chain(both).chain([full_run.departure_points]).collect());
        notes.extend(slots.map(|slots| {
            format!(
                "\nThe first run lasts {slots} slots. Its L1 carries {} blobs per block, at a target of {}.",
                full_run.blobs_per_block, solved.blob_target
            )
        }));
        warnings.push((place, full_run.warnings));
    }
    let headings = [
        "demand, speed, bandwidth, latency",
        "rollups",
        "served, %",
        "cost, µETH",
        "bottleneck",
        "departure, points",
    ];
    Ok(studies::table(&headings, rows) + &notes + &serious(&of_runs(&warnings)))
}
