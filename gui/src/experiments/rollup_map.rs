//! The map of the study `how-many-rollups`, from its stored results, and the scenario of each cell.

use crate::form::{text, value};
use crate::format;
use sim_core::scenario::Library;
use sim_core::scenario::shipped::Shipped;
use std::sync::LazyLock;

/// The scenario of the study.
pub const SCENARIO: &str = "how-many-rollups";
const RESULTS: &str = include_str!("../../../docs/studies/how-many-rollups.csv");
/// The study simulates every demand at the first rate, tx/s, and at the second if it needs more than [`FEW`] rollups.
const RATES: [f64; 2] = [500.0, 2_000.0];
const FEW: u32 = 8;
/// The nodes of the study's L1.
const NODES: u32 = 1_000;

/// A demand with the machines that serve it.
#[derive(Debug)]
pub struct Cell {
    /// Transactions per second.
    pub demand: u64,
    /// The factor on execution speed.
    pub speed: f64,
    /// The followers' downlink, Mbit/s.
    pub mbps: f64,
    /// The fewest rollups, with the confidence interval if it is wider than one number.
    pub rollups: &'static str,
    /// What fails with one rollup fewer.
    pub bottleneck: &'static str,
    /// The cost per action with its confidence interval, µETH.
    pub cost: &'static str,
}

/// All cells, demand by demand and then row by row.
pub fn cells() -> &'static [Cell] {
    static CELLS: LazyLock<Vec<Cell>> =
        LazyLock::new(|| RESULTS.lines().skip(1).filter_map(Cell::read).collect());
    &CELLS
}

impl Cell {
    fn read(line: &'static str) -> Option<Self> {
        let [demand, speed, mbps, rollups, bottleneck, ref cost @ ..] = value::split(line, ",")[..] else {
            return None;
        };
        Some(Self {
            demand: demand.parse().ok()?,
            speed: speed.parse().ok()?,
            mbps: mbps.parse().ok()?,
            rollups,
            bottleneck: bottleneck.trim_matches('"'),
            cost: cost.first().copied().unwrap_or_default(),
        })
    }

    /// The fewest rollups; `None` if no number is enough.
    pub fn count(&self) -> Option<u32> {
        self.rollups.split(' ').next()?.parse().ok()
    }

    /// Its place in words.
    pub fn place(&self) -> String {
        let Self { demand, speed, mbps, .. } = self;
        format!("{} tx/s at {speed}x execution speed with followers on {mbps} Mbit/s", format::count(*demand))
    }

    /// Its scenario with the fewest rollups, scaled as in the study: machines are slowed down by the same factor as the demand.
    ///
    /// # Errors
    /// No number of rollups is enough.
    pub fn scenario(&self) -> Result<String, String> {
        let count = self.count().ok_or("no number of rollups serves this demand")?;
        let rate = RATES[usize::from(count > FEW)];
        let (scale, times) = (rate / self.demand as f64, rate / RATES[0]);
        let mut changes = vec![
            ("nodes.count", NODES.to_string()),
            ("rollups.0.count", count.to_string()),
            ("rollups.0.demand.rate", format!("\"{rate} tx/s\"")),
            ("rollups.0.execution.speed", ((self.speed * scale * 1e6).round() / 1e6).to_string()),
            ("rollups.0.follower.down", format!("\"{} kbit/s\"", (self.mbps * scale * 1e6).round() / 1e3)),
        ];
        if count > FEW {
            changes.extend([
                // As in a search, every rollup has a sequencer machine of its own.
                ("rollups.0.sequencers", count.to_string()),
                ("rollups.0.demand.accounts", (10_000.0 * times).to_string()),
                ("rollups.0.gas_limit", format!("\"{} Mgas\"", 200.0 * times)),
                ("chain.blobs", format!("(target: {}, max: {})", 14.0 * times, 21.0 * times)),
            ]);
        }
        let shipped = Shipped::named(SCENARIO).ok_or("the study's scenario is missing")?;
        let body: Vec<&str> = shipped.text.lines().skip_while(|line| line.starts_with("//")).collect();
        let text = format!(
            "// Question: how well is a demand of {} served by {}?\n\
             // Note: demand, execution speed and the followers' bandwidth are scaled down by {} here. The fewest rollups:\n\
             //   lightcone find rollups.0.count=1..{} FILE{} --until 'soft_p95 <= 4 s' --until 'follower_lag_p95 <= 4 s'\n{}\n",
            self.place(),
            format::plural(count.into(), "rollup"),
            self.demand as f64 / rate,
            (2 * count).max(FEW),
            if count > FEW { " --set rollups.0.sequencers=None" } else { "" },
            body.join("\n")
        );
        changes.iter().try_fold(text::remove(&text, "compare")?, |text, (path, ron)| {
            text::set(&text, path, ron, &Library::default())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::experiments::setup::{Kind, Setup};
    use crate::experiments::task::{Source, Task};
    use crate::files::check::check;
    use crate::form::rows;
    use sim_core::scenario::{Changes, Scenario};
    use sim_core::sweep::find::Question;
    use std::path::Path;

    #[test]
    fn a_search_from_a_large_cell_gives_every_count_its_own_sequencers() {
        let text = cells()
            .iter()
            .find(|cell| cell.count() > Some(FEW))
            .expect("a large cell")
            .scenario()
            .expect("a text");
        let folder = tempfile::tempdir().expect("a temporary folder");
        let rows = rows::of(&text).expect("it can be read");
        let setup =
            Setup::new(Kind::Find, rows::find(&rows, "rollups.0.count").expect("a row"), &text, &rows);
        let source = Source {
            text,
            reference: folder.path().join("cell.ron"),
            results: folder.path().join("results"),
        };
        let Ok(Task::Find { scenario, asked, .. }) = Task::prepare(&setup, &source) else {
            panic!("it is a search")
        };
        let question = Question::read(&scenario, &asked).expect("a sound question");
        for count in [2, 70] {
            let plan = question.plan(&question.cells()[0], count, None, 0).expect("it is allowed");
            assert_eq!(u64::from(plan.rollups[0].sequencers), count);
        }
    }

    #[test]
    fn every_cell_of_the_study_has_a_scenario_and_the_shipped_one_is_among_them() {
        assert!(RESULTS.starts_with("tx_per_second,speed,downlink_mbps,rollups,bottleneck,cost_micro_eth\n"));
        assert_eq!(cells().len(), RESULTS.lines().count() - 1);
        let plan = |cell: &Cell| {
            let checked = check(&cell.scenario().expect("a text"), Path::new("cell.ron"));
            checked.scenario.unwrap_or_else(|| panic!("{cell:?}: {:?}", checked.refusal)).base
        };
        for cell in cells().iter().filter(|cell| cell.count().is_some()) {
            let fleet = &plan(cell).rollups[0];
            assert_eq!((Some(fleet.count), Some(fleet.sequencers)), (cell.count(), cell.count()), "{cell:?}");
        }
        let own = cells().iter().find(|cell| (cell.demand, cell.speed, cell.mbps) == (10_000, 1.0, 30.0));
        let own = own.expect("the shipped scenario's cell");
        let set = vec![
            "nodes.count=1000".to_owned(),
            format!("rollups.0.count={}", own.count().expect("it is served")),
        ];
        let shipped =
            Scenario::load_with(SCENARIO, &Changes { set, ..Changes::default() }).expect("it is shipped");
        assert!(plan(own) == shipped.base);
    }
}
