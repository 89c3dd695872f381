//! The stages of a block's execution, on the nodes of each chain and on the machines of rollups.

use super::Figure;
use crate::metrics::STAGES_FIGURE;
use crate::plot::bars::{Piece, StackedBar, stacked_rows};
use crate::plot::canvas::{Canvas, LegendItem, Swatch};
use crate::plot::scale::TimeUnit;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::execution::stages::{ExecutionStage, Stages};
use sim_model::records::format::duration;
use sim_model::records::record::RunRecord;
use sim_model::records::stages::{of_chains, of_fleets};

const NAME: &str = STAGES_FIGURE;
const TITLE: &str = "The stages of execution";

/// The machines of a run that execute transactions, with their mean blocks.
fn machines(run: &RunRecord) -> Vec<(String, Stages)> {
    let chains = (0..).zip(&run.model.chains).filter_map(|(number, chain)| {
        let stages =
            of_chains(run, &|index| index == number).filter(|stages| stages.total_ns() > stages.fixed_ns)?;
        Some((
            if run.model.chains.len() > 1 { format!("{} nodes", chain.name) } else { "nodes".to_owned() },
            stages,
        ))
    });
    let is_alone = run.rollups.fleets.len() == 1;
    let fleets = of_fleets(run).map(|role| {
        (if is_alone { role.name.to_owned() } else { format!("{} {}", role.fleet, role.name) }, role.stages)
    });
    chains.chain(fleets).collect()
}

/// Whether a scenario is about what happens within execution: it has its own contracts, or follows the trie.
pub(super) fn is_asked(run: &RunRecord) -> bool {
    !run.applications.is_empty() || machines(run).iter().any(|(_, stages)| stages.state.is_some())
}

fn colour(stage: ExecutionStage) -> &'static str {
    theme::series_colour(stage as usize + 1)
}

/// `None` if nothing is executed.
pub(super) fn figure(records: &[RunRecord]) -> Option<Figure> {
    let runs: Vec<(&String, Vec<(String, Stages)>)> =
        records.iter().map(|run| (&run.model.name, machines(run))).collect();
    let all = || runs.iter().flat_map(|(_, machines)| machines).map(|(_, stages)| stages);
    let unit = TimeUnit::for_max(all().map(Stages::total_ns).max().filter(|ns| *ns > 0)?);
    let shown: Vec<ExecutionStage> = ExecutionStage::ALL
        .into_iter()
        .filter(|stage| all().any(|stages| stages.times_ns()[*stage as usize] > 0))
        .collect();
    let heads = shown
        .iter()
        .map(|stage| stage.label())
        .chain(["total"])
        .map(|name| format!("{name} ({})", unit.name));
    let mut table = DataTable::new(["arm", "machines"].map(str::to_owned).into_iter().chain(heads));
    let (mut rows, scaled) = (Vec::new(), |ns: u64| ns as f64 / unit.ns as f64);
    for (arm, machines) in &runs {
        for (place, (name, stages)) in machines.iter().enumerate() {
            let time_ns = |stage: &ExecutionStage| stages.times_ns()[*stage as usize];
            let times =
                shown.iter().map(time_ns).chain([stages.total_ns()]).map(|ns| DataCell::Num(scaled(ns)));
            table.push(
                [*arm, name].map(|text| DataCell::Text(text.clone())).into_iter().chain(times).collect(),
            );
            let piece = |stage: &ExecutionStage| Piece {
                value: scaled(time_ns(stage)),
                colour: colour(*stage),
                tip: format!("{}: {}", stage.label(), duration(time_ns(stage))),
            };
            rows.push(StackedBar {
                label: if place == 0 { format!("{arm} · {name}") } else { name.clone() },
                pieces: shown.iter().map(piece).collect(),
                end: duration(stages.total_ns()),
                group_start: place == 0,
            });
        }
    }
    let mut canvas = Canvas::column(TITLE, "The time by which each stage delays a mean block");
    let legend = shown.iter().map(|stage| LegendItem::new(stage.label(), colour(*stage), Swatch::Square));
    canvas.legend(&legend.collect::<Vec<_>>());
    stacked_rows(&mut canvas, &rows, &format!("time per block ({})", unit.name));
    Some(Figure {
        name: NAME,
        title: TITLE.to_owned(),
        see: "A faster EVM or more cores shorten only some stages. A stage that overlaps with another shows only what it adds."
            .to_owned(),
        how: "For a chain, this is the mean over its measured canonical blocks and its clients on the first hardware class, and the \
              wait for writes is a mean over all nodes. For rollups, it is the mean over all machines of the role."
            .to_owned(),
        svg: canvas.finish(8.0, "Stacked bars of a block's execution time by stage."),
        table,
    })
}
