//! Two chosen runs side by side: the inputs that differ, and their distributions in one figure.

use super::{Figure, Folder};
use serde::{Deserialize, Serialize};
use sim_core::RunRecord;
use sim_core::live::format;
use sim_core::live::rows::Row;
use sim_core::live::summary::rows;
use sim_model::kernel::stats::Sample;
use sim_model::records::latency::timed_node_blocks;
use sim_model::records::rows::{is_broadcast, to_verified_ns};
use sim_report::plot::scale::TimeUnit;
use sim_report::plot::{Axis, Chart, Series};
use sim_report::rollups::fleets;
use sim_scenario::describe::differences;

/// The distribution of a run's main delay.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Delays {
    /// What is timed, and for whom.
    axes: [String; 2],
    /// At every percent, ns; `None` where the samples did not finish.
    percentiles_ns: Vec<Option<u64>>,
}

impl Delays {
    /// The waits of its rollups' users for a soft confirmation, or else those of its nodes for a block.
    pub fn of(record: &RunRecord) -> Self {
        let fleets = fleets(record);
        let (axes, sample): (_, Sample) = if fleets.is_empty() {
            let times = timed_node_blocks(record).map(|(nb, block)| to_verified_ns(record, nb, block));
            let what =
                if is_broadcast(record, 0) { "time to receive a block" } else { "time to verify a block" };
            ([what, "nodes and blocks"], times.collect())
        } else {
            let waits = fleets.iter().map(|fleet| &fleet.labels[0]).flat_map(|sample| {
                sample.values().iter().copied().map(Some).chain((0..sample.missing()).map(|_| None))
            });
            (["time to soft confirmation", "rollup transactions"], waits.collect())
        };
        let percentiles_ns = (0..=100).map(|percent| sample.percentile(percent * 10)).collect();
        Self { axes: axes.map(str::to_owned), percentiles_ns }
    }
}

/// Two runs, each with its first seed.
pub struct Pair {
    pub names: [String; 2],
    /// The settings that differ.
    pub inputs: Vec<String>,
    /// Their key figures.
    pub rows: Vec<Row>,
    /// `None` if they time different things, or nothing.
    pub figure: Option<Figure>,
}

impl Pair {
    /// Compares two runs, given by their folders and their positions in them.
    pub fn of(runs: [(&Folder, usize); 2]) -> Self {
        let names = runs.map(|(folder, run)| folder.name_of(run));
        let [a, b] = runs.map(|(folder, run)| &folder.runs.models[run]);
        let inputs =
            differences(a, b).iter().map(|line| format::line(&line.replace(" -> ", " to "), 200)).collect();
        let rows = rows(&runs.map(|(folder, run)| &folder.summary.runs[run]));
        let figure = overlaid(&names, runs.map(|(folder, run)| &folder.delays[run]));
        Self { names, inputs, rows, figure }
    }
}

fn overlaid(names: &[String; 2], delays: [&Delays; 2]) -> Option<Figure> {
    let [what, whom] = Some(&delays[0].axes).filter(|axes| **axes == delays[1].axes)?;
    let unit = TimeUnit::for_max(*delays.iter().flat_map(|run| run.percentiles_ns.iter().flatten()).max()?);
    let series = (0..2).map(|n| {
        let points = (0..).zip(&delays[n].percentiles_ns);
        Series::line(n, points.map(|(percent, ns)| Some([unit.of((*ns)?), f64::from(percent)])))
            .named(&names[n])
    });
    let chart = Chart::new(Axis::from_zero(what, unit.name), Axis::percent(whom), series);
    let title = format!("Distribution of the {what}");
    Some(Figure::new(
        "two-runs",
        [&title, ""],
        chart.svg(&title, "The first seed of each run", 220.0),
        chart.table(),
    ))
}
