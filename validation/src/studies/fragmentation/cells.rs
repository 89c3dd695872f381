//! The forecasts of the scenario `speed-and-bandwidth` at one point of the maps, seed by seed.

use crate::studies::cases::{NO_EQUILIBRIUM, scenario};
use crate::studies::frontier::{self, SEEDS, TODAYS_BLOBS};
use crate::studies::{Lab, hashes, with_interval};
use anyhow::{Context, Result};
use serde::Deserialize;
use sim_core::Model;
use sim_engine::simulation::Forecaster;
use sim_model::rollup::economy::forecast::{Forecast, RollupBottleneck};
use sim_report::economy::effective_number;
use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex};

const SCENARIO: &str = "speed-and-bandwidth";
pub(super) const DEMANDS: [f64; 3] = [1.0, 10.0, 100.0];

/// Multiples of today's values.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::studies) struct Point {
    pub demand: f64,
    pub speed: f64,
    pub bandwidth: f64,
    pub latency: f64,
}

impl Point {
    pub const fn new(demand: f64, speed: f64, bandwidth: f64) -> Self {
        Self { demand, speed, bandwidth, latency: 1.0 }
    }
}

/// Lists of `path=value`, in which `rollups.*` stands for every fleet.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(in crate::studies) struct Case {
    pub name: String,
    /// Other assumptions about today, under which the appeals are fitted.
    pub today: Vec<String>,
    /// Changes that keep those appeals.
    pub change: Vec<String>,
    /// A variant of the study `mainnet-frontier`, which is such a change too.
    pub frontier: Option<String>,
}

/// A scenario as if its file had some changes. The study itself says which of them keep the appeals.
pub(super) fn load(lab: &Lab, name: &str, set: &[String]) -> Result<Model> {
    Ok(Model { origin: None, ..scenario(lab, name, 1, &[set.to_vec()])?.base })
}

/// The change that selects a stored frontier.
fn frontier_table(lab: &Lab, variant: &str, seed: u64) -> Result<String> {
    static WRITING: Mutex<()> = Mutex::new(());
    let (table, _alone) = (frontier::table_of(lab, variant, seed)?, WRITING.lock());
    let path = std::path::absolute(lab.runs.join(format!("frontier-{}.csv", hashes::hash(&table))))?;
    if std::fs::read_to_string(&path).ok().as_ref() != Some(&table) {
        std::fs::create_dir_all(&lab.runs)?;
        std::fs::write(&path, table)?;
    }
    Ok(format!("chain.frontier.table={}", serde_json::to_string(&path)?))
}

impl Case {
    pub fn model(&self, lab: &Lab, point: Point, seed: u64) -> Result<Model> {
        let mut set =
            [&[format!("seed={seed}"), frontier_table(lab, frontier::TODAY, seed)?], &self.today[..]]
                .concat();
        // Today's limits keep their distance from the frontier. Half a blob makes up for rounding down.
        let at_frontier = load(lab, SCENARIO, &[&set[..], &["chain.frontier.share=1".to_owned()]].concat())?;
        let most = at_frontier.chains[0].blobs.as_ref().context("the L1 has no blobs")?.market.max_blobs;
        set.push(format!("chain.frontier.share={:.4}", (TODAYS_BLOBS + 0.5) / (most as f64 + 0.5)));
        let base = load(lab, SCENARIO, &set)?;
        set.extend([
            format!("economy.demand_scale={}", point.demand),
            format!("execution.speed={}", point.speed),
            format!("network.bandwidth={}", point.bandwidth),
            format!("network.latency_scale={}", point.latency),
            frontier_table(lab, &self.frontier.clone().unwrap_or(frontier::at_latency(point.latency)), seed)?,
        ]);
        let mut model = load(lab, SCENARIO, &[set, self.change.clone()].concat())?;
        model.continue_from(&base);
        Ok(model)
    }

    pub fn cells(&self, lab: &Lab, points: &[Point]) -> Result<Vec<Cell>> {
        solve(lab, points, |point, seed| {
            self.model(lab, *point, seed).with_context(|| format!("{} {point:?}", self.name))
        })
    }
}

/// Turns the errors that are results, an empty frontier and a missing equilibrium, into their text.
pub(super) fn marked<T>(result: Result<T>) -> Result<Result<T, String>> {
    let Err(error) = &result else { return result.map(Ok) };
    let text = format!("{error:#}");
    match ["the frontier is empty", NO_EQUILIBRIUM].iter().find_map(|cause| text.find(cause)) {
        Some(at) => Ok(Err(text[at..].lines().take(1).collect())),
        None => result.map(Ok),
    }
}

/// A cell for each input.
pub(super) fn solve<T: Sync>(
    lab: &Lab,
    inputs: &[T],
    model_of: impl Fn(&T, u64) -> Result<Model> + Sync,
) -> Result<Vec<Cell>> {
    static FORECASTER: LazyLock<Forecaster> = LazyLock::new(Forecaster::default);
    let jobs: Vec<_> = inputs.iter().flat_map(|input| SEEDS.map(|seed| (input, seed))).collect();
    let solved = lab.each(&jobs, |(input, seed)| {
        let model = match marked(model_of(input, *seed))? {
            Ok(model) => model,
            Err(why) => return Ok(Err(why)),
        };
        let forecast =
            lab.stored(&("forecast", &model), || marked(FORECASTER.forecast(&model).map_err(Into::into)))?;
        let blob_target = model.chains[0].blobs.as_ref().map_or(0, |blobs| blobs.market.target_blobs) as f64;
        Ok(forecast.map(|forecast| Solved { forecast, blob_target }))
    })?;
    Ok(solved.chunks(SEEDS.len()).map(|seeds| Cell(seeds.iter().cloned().collect())).collect())
}

/// One seed of a cell.
#[derive(Clone)]
pub(in crate::studies) struct Solved {
    pub forecast: Forecast,
    pub blob_target: f64,
}

pub(super) type Measure = fn(&Solved) -> f64;

impl Solved {
    pub fn rollups(&self) -> f64 {
        effective_number(self.forecast.venues.iter().map(|venue| venue.share)).unwrap_or(0.0)
    }

    /// Of the actions of human users, who are the first class.
    pub fn served_percent(&self) -> f64 {
        100.0 * self.forecast.classes[0].served_per_s / self.forecast.classes[0].considered_per_s
    }

    pub fn cost_micro_eth(&self) -> f64 {
        self.forecast.classes[0].cost_wei.unwrap_or(f64::NAN) / 1e12
    }
}

/// The short names of some bottlenecks in a fixed order. Sequencers and followers count as one.
pub(super) fn regime(bottlenecks: Vec<RollupBottleneck>) -> String {
    let name = |bottleneck| match bottleneck {
        RollupBottleneck::Sequencer | RollupBottleneck::FollowerExecution => "execution",
        RollupBottleneck::Blobs => "blobs",
        RollupBottleneck::FollowerLinks => "followers' links",
        other => other.name(),
    };
    let names: BTreeSet<_> = bottlenecks.into_iter().map(name).collect();
    if names.is_empty() { "none".to_owned() } else { Vec::from_iter(names).join(" and ") }
}

/// All seeds, or why one of them has no equilibrium.
pub(in crate::studies) struct Cell(pub Result<Vec<Solved>, String>);

impl Cell {
    /// Empty without an equilibrium.
    pub fn seeds(&self) -> &[Solved] {
        self.0.as_deref().unwrap_or_default()
    }

    pub fn values(&self, measure: Measure) -> Vec<f64> {
        self.seeds().iter().map(measure).collect()
    }

    pub fn has_jumped(&self) -> bool {
        self.seeds().iter().any(|seed| seed.forecast.has_jumped)
    }

    pub fn text(&self, measure: Measure) -> String {
        match &self.0 {
            Ok(_) => with_interval(&self.values(measure)) + if self.has_jumped() { " (jump)" } else { "" },
            Err(why) if why.contains("appeal") => "no fit".to_owned(),
            Err(_) => NO_EQUILIBRIUM.to_owned(),
        }
    }

    /// The bottleneck of most seeds.
    pub fn bottleneck(&self) -> String {
        let names = || self.seeds().iter().map(|seed| regime(seed.forecast.bottlenecks()));
        names()
            .max_by_key(|name| names().filter(|other| other == name).count())
            .unwrap_or(NO_EQUILIBRIUM.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anyhow::anyhow;

    #[test]
    fn only_a_missing_equilibrium_or_an_empty_frontier_marks_a_cell() {
        let outcome = |text: &'static str| marked::<()>(Err(anyhow!(text).context("x.ron"))).ok();
        assert_eq!(
            outcome("the frontier is empty: at 1x\n  7 | chain"),
            Some(Err("the frontier is empty: at 1x".to_owned()))
        );
        assert_eq!(
            outcome("in the base, no equilibrium was found"),
            Some(Err("no equilibrium was found".to_owned()))
        );
        assert_eq!(outcome("unknown key"), None);
    }
}
