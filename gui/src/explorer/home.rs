//! The map of the study `fragmentation`, with sliders for the demand and for the assumptions that change its answer most.

use super::mapping::{Cell, View};
use super::plan::{Input, Level, Plan};
use crate::form::text;
use crate::results::Figure;
use sim_report::metrics::EFFECTIVE_VENUES;
use sim_report::model_error;
use sim_report::plot::table::{DataCell, DataTable};
use sim_scenario::shipped::Shipped;
use std::sync::LazyLock;

/// The name of its scenario.
pub const NAME: &str = "speed-and-bandwidth";
/// What the names of its fleets stand for.
pub const FLEETS: &str = "Beside Base, \u{201c}quick\u{201d} stands for Arbitrum One and Unichain, \u{201c}slow\u{201d} for World Chain, \
    Soneium and OP Mainnet, and \u{201c}small\u{201d} for four smaller rollups.";
const SEEDS: u32 = 3;

/// The study's scenario, which describes today, without its arms.
pub fn scenario() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let shipped = Shipped::named(NAME).expect("it is shipped").text;
        let body: String = shipped.split_inclusive('\n').skip_while(|line| line.starts_with("//")).collect();
        let text = format!("// Question: how many rollups remain as demand grows?\n{body}");
        text::remove(&text, "compare").expect("it can be read")
    });
    &TEXT
}

/// An input whose levels give values to the first of these `paths`.
fn input(name: &str, at: usize, paths: &[&str], levels: &[(&str, &[&str])]) -> Input {
    let level = |(label, values): &(&str, &[&str])| Level {
        label: (*label).to_owned(),
        changes: paths
            .iter()
            .zip(*values)
            .map(|(path, ron)| ((*path).to_owned(), (*ron).to_owned()))
            .collect(),
    };
    Input { name: name.to_owned(), levels: levels.iter().map(level).collect(), at: Some(at), key: None }
}

/// Its inputs, at the values of the sweep `fragmentation-map`.
#[rustfmt::skip]
pub fn plan() -> Plan {
    let inputs = vec![
        input("link of a full node", 2, &["rollups.*.follower.down"], &[
            ("10 Mbit/s", &[r#""10 Mbit/s""#]), ("25 Mbit/s", &[r#""25 Mbit/s""#]), ("100 Mbit/s", &[]),
        ]),
        input("engine", 1, &["rollups.*.execution.algorithm", "rollups.*.execution.cores", "rollups.*.execution.speed"], &[
            ("serial EVM", &["Serial"]),
            ("Block-STM, 8 cores", &["BlockStm"]),
            ("Block-STM, 64 cores", &["BlockStm", "64"]),
            ("hypothetical, 2x that", &["BlockStm", "64", "2"]),
            ("hypothetical, 4x that", &["BlockStm", "64", "4"]),
        ]),
        input("demand", 4, &["economy.demand_scale"], &[
            ("today's", &[]), ("3x today's", &["3"]), ("10x today's", &["10"]), ("20x today's", &["20"]),
            ("30x today's", &["30"]), ("50x today's", &["50"]), ("100x today's", &["100"]),
        ]),
        input("gas target", 0, &["rollups.*.fees"], &[
            ("a fifth of the limit", &[]), ("half the limit", &["Eip1559(elasticity: 2)"]),
        ]),
        input("blobs per block", 1, &["chain.frontier", "chain.blobs.max", "chain.blobs.target"], &[
            ("21, as today", &["None", "21", "14"]), ("as after Glamsterdam", &[]),
        ]),
        input("value of an action", 2, &["economy.value.median"], &[
            ("10,000 gwei", &[r#""10000 gwei""#]), ("30,000 gwei", &[r#""30000 gwei""#]), ("100,000 gwei", &[]),
            ("300,000 gwei", &[r#""300000 gwei""#]),
        ]),
    ];
    Plan { inputs, metric: None, seeds: Some(SEEDS) }
}

/// The means and the figure that the study has stored for [`plan`].
pub fn stored() -> &'static View {
    #[derive(serde::Deserialize)]
    struct Point {
        link: String,
        engine: String,
        effective_venues: f64,
    }
    static VIEW: LazyLock<View> = LazyLock::new(|| {
        let points: Vec<Point> =
            serde_json::from_str(include_str!("../../../docs/studies/fragmentation.json"))
                .expect("the study has written the file");
        let (metric, mut table) =
            (EFFECTIVE_VENUES.as_forecast(), DataTable::new(["link", "engine", "effective venues"]));
        let mut cell = |Point { link, engine, effective_venues }: Point| {
            table.push(vec![DataCell::Text(link), DataCell::Text(engine), DataCell::Num(effective_venues)]);
            let text = metric.format(effective_venues);
            Cell {
                mean: Some(effective_venues),
                values: vec![text.clone()],
                text,
                seeds: SEEDS as usize,
                ..Cell::default()
            }
        };
        let cells = points.into_iter().map(&mut cell).collect();
        let svg = include_str!("../../../docs/studies/fragmentation.svg").to_owned();
        View {
            cells,
            labels: vec![metric.label()],
            sentence: format!(
                "These are the stored forecasts of the study. {}",
                model_error::line([&metric])
            ),
            figure: Some(Figure::new("fragmentation", [&metric.label(), ""], svg, table)),
            ..View::default()
        }
    });
    &VIEW
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::check;
    use crate::explorer::cell_text;
    use crate::explorer::mapping::SHIPPED;
    use crate::job::{all_cores, hosting};
    use sim_core::Model;
    use sim_core::sweep::{Sweep, SweepChanges};
    use std::path::Path;

    fn models(sweep: &Sweep) -> Vec<Model> {
        (0..sweep.points.len()).map(|point| sweep.model(point, 0).expect("a model")).collect()
    }

    fn parsed(sweep: &str) -> Sweep {
        Sweep::parse(sweep, scenario(), NAME.as_ref()).expect("a sweep")
    }

    #[test]
    fn the_map_is_the_shipped_sweep_and_each_cell_is_its_point() {
        let shipped =
            Sweep::load("fragmentation-map".as_ref(), &SweepChanges::default()).expect("it is shipped");
        let (mut plan, expected) = (plan(), models(&shipped));
        let map = parsed(&plan.map(NAME.as_ref()));
        assert!(models(&map) == expected && map.replications == shipped.replications);
        assert_eq!(stored().cells.len(), expected.len());
        for (point, expected) in expected.iter().enumerate() {
            (plan.inputs[0].at, plan.inputs[1].at) = (Some(point / 5), Some(point % 5));
            assert!(models(&parsed(&plan.pair(NAME.as_ref())))[1] == *expected, "{point}");
            let text = cell_text::with(scenario(), &plan.changes()).expect("a text");
            let cell = check(&text, Path::new(NAME)).scenario.expect("a scenario").base;
            assert_eq!((&cell.rollups, &cell.economy), (&expected.rollups, &expected.economy), "{point}");
            // The cell's machines are written into the file, so its appeals are fitted with them, but at today's demand.
            let today = cell.origin().filter(|_| cell.inherits_appeal());
            assert_eq!(today.map(|today| 30 * today.actions_milli_tps()), Some(expected.actions_milli_tps()));
        }
    }

    /// `LIGHTCONE_BLESS=1` writes them again.
    #[test]
    fn the_shipped_calibrations_are_those_of_this_engine() {
        let is_set = |name, value: &str| std::env::var(name).is_ok_and(|set| set == value);
        let (blesses, mut plan) = (is_set("LIGHTCONE_BLESS", "1"), plan());
        let is_whole = blesses || is_set("LIGHTCONE_SAMPLES", "large");
        let mut sweeps = vec![plan.map(NAME.as_ref()), plan.pair(NAME.as_ref())];
        if !is_whole {
            // Today's serial EVM, and the fastest parallel one.
            (plan.inputs[1].at, plan.seeds) = (Some(4), Some(1));
            sweeps = vec![plan.pair(NAME.as_ref())];
        }
        let runs = sim_core::sweep::explorer::Explorer::new(hosting());
        for sweep in sweeps {
            runs.fill(&parsed(&sweep), all_cores(), &Default::default(), &|_| ()).expect("it resolves");
        }
        let measured = runs.measured();
        if blesses {
            let file = concat!(env!("CARGO_MANIFEST_DIR"), "/data/calibrations.txt");
            return std::fs::write(file, measured).expect("written");
        }
        let stale = measured.lines().filter(|line| !SHIPPED.lines().any(|shipped| shipped == *line)).count();
        assert!(!measured.is_empty() && stale == 0, "{stale} differ; run this test with LIGHTCONE_BLESS=1");
    }

    #[test]
    fn the_text_of_a_cell_gives_its_sliders_back() {
        let mut chosen = plan();
        chosen.inputs.iter_mut().zip([0, 3, 2, 1, 0, 3]).for_each(|(input, at)| input.at = Some(at));
        let text = cell_text::with(scenario(), &chosen.changes()).expect("a text");
        let found = |text: &str| cell_text::plan_of(plan(), scenario(), text).map(|plan| plan.chosen());
        assert_eq!(found(&text), Some(chosen.chosen()));
        assert_eq!(found(&text::set(&text, "seed", "2").expect("a text")), None);
    }

    #[test]
    fn the_levels_without_changes_are_what_their_names_say() {
        let today = check(scenario(), Path::new(NAME)).scenario.expect("a scenario").base;
        let median_wei = today.economy.as_ref().map(|economy| economy.value.median_wei);
        let link_bps = today.rollups[0].follower.hardware.as_ref().map(|class| class.down_bps);
        assert_eq!((median_wei, link_bps), (Some(100_000_000_000_000), Some(100_000_000)));
    }

    #[test]
    fn a_further_rollup_ends_the_inputs_that_would_change_it_unseen() {
        let mut plan = plan();
        let cell = cell_text::with(scenario(), &plan.changes()).expect("a text");
        let edited = text::append(&cell, "rollups", "Fleet()").expect("a text");
        cell_text::taken_out(&mut plan, scenario(), &cell, &edited).expect("a text");
        assert_eq!(plan.changes(), [("economy.demand_scale".to_owned(), "30".to_owned())]);
    }

    #[test]
    fn an_edit_of_a_cell_changes_its_base_and_ends_only_the_inputs_that_it_touches() {
        let mut plan = plan();
        (plan.inputs[3].at, plan.inputs[4].at) = (Some(1), Some(0));
        let cell = cell_text::with(scenario(), &plan.changes()).expect("a text");
        let edit = |text: &str| {
            let text = text::set(text, "nodes.count", "24").expect("a text");
            text::set(&text, "economy.demand_scale", "7").expect("a text")
        };
        let base = cell_text::taken_out(&mut plan, scenario(), &cell, &edit(&cell)).expect("a text");
        let model = |text: &str| check(text, Path::new(NAME)).scenario.expect("a scenario").base;
        assert!(model(&base) == model(&edit(scenario())));
        let names: Vec<&str> = plan.inputs.iter().map(|input| input.name.as_str()).collect();
        assert_eq!(
            names,
            ["link of a full node", "engine", "gas target", "blobs per block", "value of an action"]
        );
    }
}
