//! The map of the study `fragmentation` over engines and links, from its stored results, and the scenario of each cell.

use crate::form::text;
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::reader;
use sim_scenario::shipped::Shipped;
use std::sync::LazyLock;

/// The scenario of the study.
pub const SCENARIO: &str = "speed-and-bandwidth";
const SWEEP: &str = include_str!("../../../scenarios/sweeps/fragmentation-map.ron");
const RESULTS: &str = include_str!("../../../docs/studies/fragmentation.json");

/// A point of the sweep, with the means of its forecasts.
#[derive(Debug, serde::Deserialize)]
pub struct Cell {
    /// The followers' link.
    pub link: String,
    /// The rollups' EVM.
    pub engine: String,
    /// The congestion that costs users most.
    pub bottleneck: String,
    /// The effective number of rollups.
    pub effective_venues: f64,
    /// The share of the actions that is served.
    pub demand_served_share: f64,
    /// Their mean cost.
    pub cents_per_action: f64,
}

/// All cells, link by link.
pub fn cells() -> &'static [Cell] {
    static CELLS: LazyLock<Vec<Cell>> =
        LazyLock::new(|| serde_json::from_str(RESULTS).expect("the study has written the file"));
    &CELLS
}

fn items(node: &Node) -> &[Node] {
    if let TreeValue::List(items) = &node.value { items } else { &[] }
}

impl Cell {
    /// Its place in words.
    pub fn place(&self) -> String {
        format!("{} and links of {}", self.engine, self.link)
    }

    /// The study's scenario with the changes that the sweep makes at this cell. Every experiment then applies to the cell.
    ///
    /// # Errors
    /// A change does not apply to the shipped scenario.
    pub fn scenario(&self) -> Result<String, String> {
        let shipped = Shipped::named(SCENARIO).ok_or("the study's scenario is missing")?;
        let body: Vec<&str> = shipped.text.lines().skip_while(|line| line.starts_with("//")).collect();
        let text =
            format!("// Question: how many rollups remain with {}?\n{}\n", self.place(), body.join("\n"));
        let sweep = reader::read(SWEEP, 0).map_err(|error| error.problem)?;
        let levels = sweep
            .get("axes")
            .map_or(&[][..], items)
            .iter()
            .filter_map(|axis| axis.get("levels"))
            .flat_map(items);
        let chosen = levels.filter_map(|level| match items(level) {
            [Node { value: TreeValue::Text(name), .. }, changes]
                if [&self.link, &self.engine].contains(&name) =>
            {
                Some(changes)
            }
            _ => None,
        });
        let mut changes = sweep.get("set").into_iter().chain(chosen).flat_map(Node::entries);
        changes.try_fold(text::set(&text, "compare", "[]")?, |text, change| {
            text::set(&text, &change.key, &change.value.to_ron())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::check::check;
    use sim_core::sweep::{Sweep, SweepChanges};

    #[test]
    fn every_cell_has_the_model_of_its_point_in_the_sweep() {
        let sweep =
            Sweep::load("fragmentation-map".as_ref(), &SweepChanges::default()).expect("a shipped sweep");
        assert_eq!(cells().len(), sweep.points.len());
        for (point, cell) in cells().iter().enumerate() {
            let checked = check(&cell.scenario().expect("a text"), "cell.ron".as_ref());
            let scenario = checked.scenario.unwrap_or_else(|| panic!("{cell:?}: {:?}", checked.refusal));
            let expected = sweep.model(point, 0).expect("a model");
            assert_eq!(
                (&scenario.base.rollups, &scenario.base.economy),
                (&expected.rollups, &expected.economy),
                "{cell:?}"
            );
            // The cell's machines are written into the file, so its appeals are fitted with them, but at today's demand.
            let today = scenario.base.origin().filter(|_| scenario.base.inherits_appeal());
            assert_eq!(today.map(|today| 30 * today.actions_milli_tps()), Some(expected.actions_milli_tps()));
        }
    }
}
