//! All cells of the maps, their CSV file, and their distance from the closed form.

use super::cells::{Case, Cell, DEMANDS, Measure, Point, Solved};
use super::{closed_form, figures};
use crate::studies::frontier::{FACTORS, LATENCIES};
use crate::studies::{Files, Lab, table};
use anyhow::Result;
use sim_model::kernel::stats::mean;
use sim_report::inference::Intervals;
use std::collections::BTreeMap;

/// The second axis of a map.
#[derive(Clone, Copy)]
pub(super) enum Network {
    Bandwidth,
    Latency,
}

impl Network {
    pub const ALL: [Self; 2] = [Self::Bandwidth, Self::Latency];

    pub fn name(self) -> &'static str {
        ["bandwidth", "latency"][self as usize]
    }

    /// From the worst to the best.
    pub fn values(self) -> [f64; 5] {
        [FACTORS, LATENCIES][self as usize]
    }

    pub fn point(self, demand: f64, speed: f64, value: f64) -> Point {
        match self {
            Self::Bandwidth => Point::new(demand, speed, value),
            Self::Latency => Point { latency: value, ..Point::new(demand, speed, 1.0) },
        }
    }

    /// By value and speed.
    pub fn grid(self, demand: f64) -> [[Point; 5]; 5] {
        self.values().map(|value| FACTORS.map(|speed| self.point(demand, speed, value)))
    }
}

pub(super) struct Maps(Vec<(Point, Cell)>);

impl Maps {
    pub fn solve(lab: &Lab) -> Result<Self> {
        let mut points = Vec::new();
        for point in
            Network::ALL.map(|network| DEMANDS.map(|demand| network.grid(demand).concat()).concat()).concat()
        {
            if !points.contains(&point) {
                points.push(point);
            }
        }
        let cells = Case::default().cells(lab, &points)?;
        Ok(Self(points.into_iter().zip(cells).collect()))
    }

    pub fn at(&self, point: Point) -> &Cell {
        &self.0.iter().find(|(known, _)| *known == point).expect("a point of the maps").1
    }

    /// The means of [`closed_form::of`].
    pub fn closed_form(&self, cell: &Cell) -> Option<[f64; 2]> {
        let seeds = self.at(Point::new(1.0, 1.0, 1.0)).seeds().iter().zip(cell.seeds());
        let seed_mean = |at: usize| {
            mean(&seeds.clone().map(|(today, cell)| closed_form::of(today, cell)[at]).collect::<Vec<_>>())
        };
        Some([seed_mean(0)?, seed_mean(1)?])
    }

    fn csv(&self) -> String {
        const COLUMNS: [(&str, Measure); 5] = [
            ("effective_venues", Solved::rollups),
            ("people_served_percent", Solved::served_percent),
            ("people_cost_micro_eth", Solved::cost_micro_eth),
            ("blob_target", |solved| solved.blob_target),
            ("base_target_mgas_per_s", |solved| solved.forecast.venues[0].capacity_gas_per_s / 1e6),
        ];
        let mut csv = "demand,speed,bandwidth,latency,bottleneck,jumped".to_owned();
        csv.extend(COLUMNS.map(|(name, _)| format!(",{name},{name}_error")));
        csv += ",closed_form_venues,closed_form_served_percent,problem\n";
        for (Point { demand, speed, bandwidth, latency }, cell) in &self.0 {
            csv += &format!(
                "{demand},{speed},{bandwidth},{latency},{},{}",
                cell.bottleneck(),
                cell.has_jumped()
            );
            let estimates = COLUMNS.map(|(_, measure)| {
                Intervals::new(0.95)
                    .of(&cell.values(measure))
                    .and_then(|interval| Some([interval.mean, interval.half?]))
            });
            for pair in estimates.into_iter().chain([self.closed_form(cell)]) {
                csv += &pair.map_or(",,".to_owned(), |[first, second]| format!(",{first:.2},{second:.2}"));
            }
            csv += &cell
                .0
                .as_ref()
                .err()
                .map_or(",\n".to_owned(), |why| format!(",\"{}\"\n", why.replace('"', "\"\"")));
        }
        csv
    }
}

/// Writes the figures and the CSV file, and compares the cells of each bottleneck with the closed form.
pub(super) fn part(lab: &Lab, files: &mut Files) -> Result<String> {
    let maps = Maps::solve(lab)?;
    files.push(("fragmentation.csv".to_owned(), maps.csv()));
    files.extend(
        Network::ALL
            .map(|network| (format!("fragmentation-{}.svg", network.name()), figures::map(&maps, network))),
    );
    let mut regimes = BTreeMap::<_, Vec<&Cell>>::new();
    maps.0.iter().for_each(|(_, cell)| regimes.entry(cell.bottleneck()).or_default().push(cell));
    let rows = regimes.into_iter().map(|(name, cells)| {
        let range = |at: usize, measure: Measure| {
            let ratios = || {
                cells
                    .iter()
                    .filter_map(|cell| Some(mean(&cell.values(measure))? / maps.closed_form(cell)?[at]))
            };
            let ends = ratios().reduce(f64::min).zip(ratios().reduce(f64::max));
            ends.map(|(low, high)| format!("{low:.2} to {high:.2}")).unwrap_or_default()
        };
        vec![name, cells.len().to_string(), range(0, Solved::rollups), range(1, Solved::served_percent)]
    });
    Ok(table(&["bottleneck", "cells", "rollups, over the closed form", "served, over the closed form"], rows))
}
