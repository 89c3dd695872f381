//! The part of a study that maps an economy's equilibria over execution speed and the network, beside what a plain division predicts.

mod map;

pub use map::economy_figure;

use super::cases::{NO_EQUILIBRIUM, estimate, runs, scenario};
use super::{Files, Lab, table};
use anyhow::{Context, Result};
use serde::Deserialize;
use sim_core::observe::outcome::{Estimate, Values};
use sim_core::observe::saturation::RollupBottleneck;
use sim_core::scenario::plan::Plan;

/// The part of a machine or link that a rollup at its gas target uses: half of the scenario's `sustain`.
const AT_TARGET: f64 = 0.4;
const SHOWN: [&str; 5] = [
    "effective_venues",
    "other_effective_venues",
    "economy_cost_gwei",
    "demand_served_share",
    "equilibrium_residual",
];

/// The axes of the map, for a scenario with one fleet.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EconomyMap {
    scenario: String,
    seeds: u32,
    /// Actions per second, each with further `path=value` changes. A single rollup must serve the first at the last speed on the
    /// last network.
    demands: Vec<(u64, Vec<String>)>,
    speeds: Vec<f64>,
    networks: Vec<Network>,
    /// The name of the figure and of the CSV file, without an extension.
    files: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Network {
    /// The followers' downlink.
    mbps: f64,
    /// The L1's blob target.
    blobs: u32,
}

/// What a transaction takes on a rollup that is not congested.
struct Needs {
    /// Of the busiest machine at speed 1.
    execution_s: f64,
    /// Of a follower's link.
    link_bits: f64,
}

/// A point of the map.
struct Cell {
    /// Empty if no equilibrium was found.
    runs: Vec<Values>,
    /// The rollups that the plain division asks for.
    divided: f64,
}

impl Cell {
    fn estimate(&self, metric: &str) -> Option<Estimate> {
        self.runs.first().and_then(|_| estimate(metric, &self.runs).ok())
    }

    fn bottleneck(&self) -> Option<RollupBottleneck> {
        self.runs.first().map(|_| sim_core::observe::outcome::rollup_bottleneck(&self.runs))
    }
}

impl EconomyMap {
    fn row(&self, (demand, more): &(u64, Vec<String>), network: &Network) -> Vec<Vec<String>> {
        let Network { mbps, blobs } = network;
        let case = |speed: &f64| {
            let axes = [
                format!("economy.demand.rate={demand} tx/s"),
                format!("rollups.0.follower.down={mbps} Mbit/s"),
                format!("chain.blobs=(target: {blobs}, max: {})", blobs * 3 / 2),
                format!("rollups.0.execution.speed={speed}"),
            ];
            [&axes[..], more].concat()
        };
        self.speeds.iter().map(case).collect()
    }

    /// The row of the lowest demand on the best network.
    fn easiest(&self) -> Result<(Vec<Vec<String>>, &Network)> {
        let (demand, network) = self.demands.first().zip(self.networks.last()).context("an axis is empty")?;
        Ok((self.row(demand, network), network))
    }

    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Plan>> {
        let first = self.easiest()?.0.into_iter().take(1).map(|set| [&set, shorter].concat());
        Ok(vec![scenario(lab, &self.scenario, 1, &first.collect::<Vec<_>>())?.base])
    }

    fn needs(&self, lab: &Lab) -> Result<Needs> {
        let (row, network) = self.easiest()?;
        let fastest = row.last().context("there is no speed")?;
        let runs = runs(lab, &self.scenario, self.seeds, fastest)?.context(NO_EQUILIBRIUM)?;
        let mean = |name: &str| estimate(name, &runs)?.mean.with_context(|| format!("{name} has no value"));
        let per_s = mean("rollup_tx_per_second")? * mean("largest_rollup_share")?;
        let busy = mean("sequencer_utilisation")?.max(mean("follower_utilisation")?);
        Ok(Needs {
            execution_s: busy * self.speeds[row.len() - 1] / per_s,
            link_bits: mean("follower_link_utilisation")? * network.mbps * 1e6 / per_s,
        })
    }

    /// Writes the figure and the CSV file, and returns the inputs of the plain division.
    pub fn part(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let needs = self.needs(lab)?;
        let mut csv = "tx_per_second,downlink_mbps,blob_target,speed,divided,bottleneck".to_owned();
        csv.extend(SHOWN.map(|name| format!(",{name},{name}_low,{name}_high")));
        for axis @ (demand, _) in &self.demands {
            for network in &self.networks {
                for (speed, case) in self.speeds.iter().zip(self.row(axis, network)) {
                    let runs = runs(lab, &self.scenario, self.seeds, &case)?.unwrap_or_default();
                    let busy_s = (needs.execution_s / speed).max(needs.link_bits / network.mbps / 1e6);
                    let cell = Cell { runs, divided: (*demand as f64 * busy_s / AT_TARGET).ceil() };
                    let (mbps, blobs) = (network.mbps, network.blobs);
                    let limit = cell.bottleneck().map_or(NO_EQUILIBRIUM, RollupBottleneck::name);
                    csv += &format!("\n{demand},{mbps},{blobs},{speed},{},{limit}", cell.divided);
                    for name in SHOWN {
                        let own = cell.estimate(name).map_or([None; 3], |own| [own.mean, own.low, own.high]);
                        let written =
                            |value: Option<f64>| value.map_or(",".to_owned(), |own| format!(",{own:.4}"));
                        csv.extend(own.map(written));
                    }
                }
            }
        }
        files.push((format!("{}.svg", self.files), economy_figure(&csv)?));
        files.push((format!("{}.csv", self.files), csv + "\n"));
        let row =
            vec![format!("{:.0} µs", needs.execution_s * 1e6), format!("{:.0} B", needs.link_bits / 8.0)];
        Ok(table(&["execution time per transaction at 1x", "size on a follower's link"], [row]))
    }
}
