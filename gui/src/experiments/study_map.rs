//! The map of the study `fragmentation` over execution speed and bandwidth, from its stored results, and the scenario of each cell.

use crate::form::text;
use sim_scenario::shipped::Shipped;
use std::sync::LazyLock;

/// The scenario of the study.
pub const SCENARIO: &str = "speed-and-bandwidth";
const RESULTS: &str = include_str!("../../../docs/studies/fragmentation.csv");

/// A demand, a bandwidth and an execution speed, as multiples of today's, with the means of their equilibria.
#[derive(Debug)]
pub struct Cell {
    /// The factor on the demand.
    pub demand: u32,
    /// The factor on bandwidth.
    pub bandwidth: f64,
    /// The factor on execution speed.
    pub speed: f64,
    /// The congestion that costs users most.
    pub bottleneck: &'static str,
    /// The effective number of venues, the percentage of users' actions that is served, and their cost in µETH; `None` without an equilibrium.
    pub results: Option<[f64; 3]>,
}

/// All cells, demand by demand and then row by row.
pub fn cells() -> &'static [Cell] {
    static CELLS: LazyLock<Vec<Cell>> =
        LazyLock::new(|| RESULTS.lines().skip(1).filter_map(Cell::read).collect());
    &CELLS
}

impl Cell {
    fn read(line: &'static str) -> Option<Self> {
        let field = |name: &str| {
            line.split(',').nth(RESULTS.lines().next()?.split(',').position(|known| known == name)?)
        };
        let number = |name: &str| field(name)?.parse::<f64>().ok();
        let results = || {
            Some([
                number("effective_venues")?,
                number("people_served_percent")?,
                number("people_cost_micro_eth")?,
            ])
        };
        (field("latency")? == "1").then_some(Self {
            demand: field("demand")?.parse().ok()?,
            bandwidth: number("bandwidth")?,
            speed: number("speed")?,
            bottleneck: field("bottleneck")?,
            results: results(),
        })
    }

    /// Its place in words.
    pub fn place(&self) -> String {
        format!("{}x demand, {}x speed and {}x bandwidth", self.demand, self.speed, self.bandwidth)
    }

    /// Today's rollups with the cell's factors, which keep their fitted appeals. Every experiment then applies to the cell.
    ///
    /// # Errors
    /// The change does not apply to the shipped scenario.
    pub fn scenario(&self) -> Result<String, String> {
        let (Self { demand, speed, bandwidth, .. }, place) = (self, self.place());
        let shipped = Shipped::named(SCENARIO).ok_or("the study's scenario is missing")?;
        let body: Vec<&str> = shipped.text.lines().skip_while(|line| line.starts_with("//")).collect();
        let text = format!("// Question: how many rollups remain at {place}?\n{}\n", body.join("\n"));
        let factors = [
            ("economy.demand_scale", f64::from(*demand)),
            ("execution.speed", *speed),
            ("network.bandwidth", *bandwidth),
        ];
        let scale =
            |text: String, (path, factor): (&str, f64)| text::set(&text, path, &format!("\"{factor}x\""));
        factors.into_iter().try_fold(text::set(&text, "compare", "[]")?, scale)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::check::check;
    use sim_core::Model;

    #[test]
    fn every_cell_is_read_and_scales_todays_scenario() {
        assert_eq!(cells().len(), 3 * 5 * 5);
        let rates = |model: &Model, factor: u32| -> Vec<u64> {
            let economy = model.economy.as_ref().expect("an economy");
            let all =
                economy.classes.iter().map(|class| class.rate_milli_tps).chain([economy.rate_milli_tps]);
            all.map(|rate| rate * u64::from(factor)).collect()
        };
        let today = sim_core::Scenario::load(SCENARIO).expect("a shipped scenario").base;
        for cell in cells().iter().step_by(6) {
            let checked = check(&cell.scenario().expect("a text"), "cell.ron".as_ref());
            let scenario = checked.scenario.unwrap_or_else(|| panic!("{cell:?}: {:?}", checked.refusal));
            let model = &scenario.base;
            assert_eq!(rates(model, 1), rates(&today, cell.demand));
            assert_eq!(model.has_appeals_of(&today), Some(true));
            let factors = [model.chains[0].execution.speed_ppm, model.network.bandwidth_scale_ppm];
            assert_eq!(factors.map(|ppm| ppm as f64 / 1e6), [cell.speed, cell.bandwidth]);
        }
    }
}
