//! The map of the study `fragmentation`, from its stored results, and the scenario of each cell.

use crate::form::text;
use crate::format;
use sim_core::scenario::Library;
use sim_core::scenario::shipped::Shipped;
use std::sync::LazyLock;

/// The scenario of the study.
pub const SCENARIO: &str = "fragmentation";
const RESULTS: &str = include_str!("../../../docs/studies/fragmentation.csv");

/// A demand, a network and an execution speed, with the means of their equilibria.
#[derive(Debug)]
pub struct Cell {
    /// Actions per second.
    pub demand: u64,
    /// The followers' downlink, Mbit/s, and the L1's blob target.
    pub network: (f64, u32),
    /// The factor on execution speed.
    pub speed: f64,
    /// The congestion that costs users most.
    pub bottleneck: &'static str,
    /// The effective number of venues.
    pub venues: f64,
    /// The cost per action, gwei, if it has a mean.
    pub cost_gwei: Option<f64>,
    /// The share of the demand that is served.
    pub served: f64,
}

/// All cells with an equilibrium, demand by demand and then row by row.
pub fn cells() -> &'static [Cell] {
    static CELLS: LazyLock<Vec<Cell>> =
        LazyLock::new(|| RESULTS.lines().skip(1).filter_map(Cell::read).collect());
    &CELLS
}

impl Cell {
    fn read(line: &'static str) -> Option<Self> {
        let field =
            |name: &str| line.split(',').nth(RESULTS.lines().next()?.split(',').position(|own| own == name)?);
        Some(Self {
            demand: field("tx_per_second")?.parse().ok()?,
            network: (field("downlink_mbps")?.parse().ok()?, field("blob_target")?.parse().ok()?),
            speed: field("speed")?.parse().ok()?,
            bottleneck: field("bottleneck")?,
            venues: field("effective_venues")?.parse().ok()?,
            cost_gwei: field("economy_cost_gwei")?.parse().ok(),
            served: field("demand_served_share")?.parse().ok()?,
        })
    }

    /// Its place in words.
    pub fn place(&self) -> String {
        let Self { demand, speed, network: (mbps, blobs), .. } = self;
        format!(
            "{} actions/s at {speed}x execution speed, with followers on {mbps} Mbit/s and {blobs} blobs",
            format::count(*demand)
        )
    }

    /// Its scenario, which is the study's first seed, and always tries a second start.
    ///
    /// # Errors
    /// The shipped scenario cannot be changed so.
    pub fn scenario(&self) -> Result<String, String> {
        let (mbps, blobs) = self.network;
        let changes = [
            ("economy.demand.rate", format!("\"{} tx/s\"", self.demand)),
            ("rollups.0.follower.down", format!("\"{mbps} Mbit/s\"")),
            ("chain.blobs", format!("(target: {blobs}, max: {})", blobs * 3 / 2)),
            ("rollups.0.execution.speed", self.speed.to_string()),
        ];
        let shipped = Shipped::named(SCENARIO).ok_or("the study's scenario is missing")?;
        let body: Vec<&str> = shipped.text.lines().skip_while(|line| line.starts_with("//")).collect();
        let text =
            format!("// Question: how many rollups remain with {}?\n{}\n", self.place(), body.join("\n"));
        changes.iter().try_fold(text, |text, (path, ron)| text::set(&text, path, ron, &Library::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::check::check;
    use sim_core::scenario::{Changes, Scenario};

    #[test]
    fn every_cell_is_read_and_has_the_scenario_that_the_study_ran() {
        assert_eq!(
            cells().len(),
            RESULTS.lines().skip(1).filter(|line| !line.contains("no equilibrium")).count()
        );
        for cell in cells().iter().step_by(7) {
            let (mbps, blobs) = cell.network;
            let set = vec![
                format!("economy.demand.rate={} tx/s", cell.demand),
                format!("rollups.0.follower.down={mbps} Mbit/s"),
                format!("chain.blobs=(target: {blobs}, max: {})", blobs * 3 / 2),
                format!("rollups.0.execution.speed={}", cell.speed),
            ];
            let expected =
                Scenario::load_with(SCENARIO, &Changes { set, ..Changes::default() }).expect("it is shipped");
            let checked = check(&cell.scenario().expect("a text"), "cell.ron".as_ref());
            assert!(
                checked.scenario.is_some_and(|own| own.base == expected.base),
                "{cell:?}: {:?}",
                checked.refusal
            );
        }
    }
}
