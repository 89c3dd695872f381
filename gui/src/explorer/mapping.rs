//! Makes the runs of a map's sweep, and reduces them to the plain data that is shown.

use crate::check;
use crate::job::{Runs, Watch, all_cores, hosting};
use crate::results::Figure;
use serde::{Deserialize, Serialize};
use sim_core::sweep::explorer::{Explorer, Shares};
use sim_core::sweep::merge::PointRuns;
use sim_core::sweep::{Merged, Sweep, figures, main_metric, report, sentence, tables, warnings};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric};
use sim_report::model_error;
use sim_scenario::estimate::{available_bytes, cpu_s};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use web_time::Instant;

/// Beside the metric of the map, a cell shows those of these that it has.
const BESIDE: [&Metric; 6] = [
    metrics::EFFECTIVE_VENUES,
    metrics::DEMAND_SERVED_SHARE,
    metrics::ECONOMY_COST_GWEI,
    metrics::SOFT_P95_MS,
    metrics::VERIFIED_P95_MS,
    metrics::GAS_PER_SECOND,
];

/// An interval that is narrower than this share of its mean would only add digits.
const NARROW: f64 = 0.001;

/// The least time between two views with further seeds.
const PAUSE: Duration = Duration::from_millis(300);

/// A sweep to be run.
#[derive(Serialize, Deserialize)]
pub struct Mapping {
    /// The text of its scenario, and the path that it is read as.
    pub scenario: String,
    pub reference: PathBuf,
    /// Its text.
    pub sweep: String,
    /// What earlier sweeps have left; a Web Worker gets only their calibrations.
    #[serde(skip)]
    pub runs: Option<Arc<Explorer>>,
    pub measured: String,
}

/// A point of a sweep.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Cell {
    /// The mean of the metric.
    pub mean: Option<f64>,
    /// That mean, or why there is none; empty before the first run.
    pub text: String,
    /// For each of [`View::labels`], the mean with its confidence interval.
    pub values: Vec<String>,
    /// Names its first run, which also depends on the files that it reads.
    pub key: Option<String>,
    /// The number of its runs, and whether it needs more.
    pub seeds: usize,
    pub is_open: bool,
    /// Its bottleneck if it is congested, or why a run has failed.
    pub bottleneck: Option<String>,
    pub failure: Option<String>,
    /// The shares of the venues in a forecast.
    pub shares: Shares,
}

/// A sweep, as far as it has been run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct View {
    /// The cells, row by row.
    pub cells: Vec<Cell>,
    /// The labels of the metric and of those beside it.
    pub labels: Vec<String>,
    /// The names and labels of all metrics that have a value.
    pub metrics: Vec<(String, String)>,
    /// The number of finished runs, and of the cells that need more.
    pub made: usize,
    pub open: usize,
    /// The CPU time that the cells without a run will take for their first, s.
    pub cpu_s: f64,
    /// The finding and the model error, once all runs are made.
    pub sentence: String,
    /// Caveats to read before quoting it.
    pub warnings: Vec<String>,
    /// Its figure, once every cell has a run.
    pub figure: Option<Figure>,
    /// The calibrations that a Web Worker has measured.
    pub measured: String,
}

impl View {
    /// Whether all runs are made.
    pub fn is_finished(&self) -> bool {
        self.open == 0
    }

    /// Whether every cell has a run.
    pub fn has_every_cell(&self) -> bool {
        !self.cells.is_empty() && self.cells.iter().all(|cell| cell.seeds > 0)
    }
}

/// The calibrations of the main study's map, without which its first slider would take minutes. A test of `home` makes them.
pub const SHIPPED: &str = include_str!("../../data/calibrations.txt");

/// A store for the runs of a scenario's maps, over the shipped calibrations, further ones and the user's cache.
pub fn runs(measured: &str) -> Arc<Explorer> {
    Arc::new(Explorer::calibrated(hosting(), &[SHIPPED, measured].concat()))
}

impl Runs for Mapping {
    const NAME: &'static str = "map";
    type Outcome = View;
    type Interim = View;

    fn run(self, watch: &Watch<View>) -> Result<View, String> {
        // The user has not written the file that an error would quote.
        let in_words = |error| check::in_words(&error);
        let sweep = Sweep::parse(&self.sweep, &self.scenario, &self.reference).map_err(in_words)?;
        for (point, cost) in sweep.points.iter().zip(&sweep.estimates) {
            cost.check(&point.describe(&sweep.axes), available_bytes()).map_err(|error| error.to_string())?;
        }
        let cost = |point| sweep.model(point, 0).map(|model| cpu_s(&model, false));
        let costs_s: Vec<f64> =
            (0..sweep.points.len()).map(cost).collect::<Result<_, _>>().map_err(in_words)?;
        watch.tell(View { cpu_s: costs_s.iter().sum(), open: sweep.points.len(), ..View::default() });
        let is_apart = self.runs.is_none();
        let (runs, cancel) = (self.runs.unwrap_or_else(|| runs(&self.measured)), &watch.monitor(1)?.cancel);
        let measured = || if is_apart { runs.measured() } else { String::new() };
        let started = Instant::now();
        let view = |merged: &Merged| {
            let is_done = merged.points.iter().map(|point| !point.runs.is_empty());
            let cpu_s =
                remaining_s(&costs_s, is_done, started.elapsed().as_secs_f64() * all_cores().get() as f64);
            View { cpu_s, measured: measured(), ..view(&sweep, merged, &runs) }
        };
        let shown = Mutex::new(started);
        let show = |merged: &Merged| {
            // A view takes longer than a cheap run, so further seeds are shown only a few times per second.
            let is_first = merged.runs() <= merged.points.len();
            if let Ok(mut shown) = shown.lock()
                && !merged.is_complete()
                && (is_first || shown.elapsed() > PAUSE)
            {
                watch.tell(view(merged));
                *shown = Instant::now();
            }
        };
        let merged = runs.fill(&sweep, all_cores(), cancel, &show).map_err(in_words)?;
        Ok(view(&merged.ok_or("cancelled")?))
    }
}

/// The time that the other points will take at the pace of those that are done. Estimates know nothing of stored calibrations or runs.
fn remaining_s(costs_s: &[f64], is_done: impl Iterator<Item = bool>, spent_s: f64) -> f64 {
    let done_s: f64 =
        costs_s.iter().zip(is_done).filter_map(|(cost_s, is_done)| is_done.then_some(cost_s)).sum();
    spent_s * (costs_s.iter().sum::<f64>() - done_s) / done_s.max(f64::MIN_POSITIVE)
}

fn view(sweep: &Sweep, merged: &Merged, runs: &Explorer) -> View {
    let has =
        |metric: &&Metric| merged.points.iter().any(|point| point.has(metric) || point.is_unbounded(metric));
    let main = main_metric(sweep, merged).unwrap_or(metrics::HEADLINE);
    let named =
        |name: &str| sweep.metrics().iter().find(|metric| metric.name() == name && name != main.name());
    let beside = BESIDE.iter().filter_map(|metric| named(metric.name())).filter(has);
    let shown: Vec<&Metric> = std::iter::once(main).chain(beside).collect();
    let mut intervals = Intervals::new(tables::CONFIDENCE);
    let mut cell = |point: &PointRuns| {
        let failure = merged.failed().iter().find(|run| run.0 == point.point).map(|run| run.2.to_owned());
        let absent = |metric: &Metric| match point.missing(metric) {
            Some(reason) => metric.word(reason),
            None if failure.is_some() => "failed",
            None => "",
        };
        let bounds: Vec<_> = shown.iter().map(|metric| point.bounds(metric, &mut intervals)).collect();
        let values = shown.iter().zip(&bounds).map(|(metric, bounds)| match bounds {
            Some(bounds) => {
                let is_wide = |(low, high): &(f64, f64)| high - low > NARROW * bounds.mean.abs();
                metric.format_interval(
                    bounds.mean,
                    bounds.low().zip(bounds.high()).filter(is_wide).map(Into::into),
                )
            }
            None => absent(metric).to_owned(),
        });
        let mean = bounds[0].map(|bounds| bounds.mean);
        Cell {
            mean,
            text: mean.map_or_else(|| absent(main).to_owned(), |mean| main.format(mean)),
            values: values.collect(),
            key: point.runs.first().map(|run| run.key.clone()),
            seeds: point.runs.len(),
            is_open: merged.missing.iter().any(|(open, _)| *open == point.point),
            bottleneck: point.bottleneck().map(str::to_owned),
            shares: runs.shares(&point.runs),
            failure,
        }
    };
    let mut view = View {
        cells: sweep.rows.iter().map(|point| cell(&merged.points[*point])).collect(),
        labels: shown.iter().map(|metric| metric.label()).collect(),
        metrics: sweep
            .metrics()
            .iter()
            .filter(has)
            .map(|metric| (metric.name().to_owned(), metric.label()))
            .collect(),
        made: merged.runs(),
        open: merged.missing.len(),
        ..View::default()
    };
    if view.has_every_cell() && sweep.axes.len() == 2 {
        view.figure = figure(sweep, merged, main);
        let of_runs =
            warnings::of_sweep(sweep, merged).into_iter().filter(|warning| !warning.kind.is_remark());
        let of_scenario =
            sweep.warnings.iter().map(|warning| format!("{}: {}", warning.path, warning.message));
        view.warnings = of_runs.map(|warning| warning.message).chain(of_scenario).collect();
        if merged.is_complete() {
            view.sentence = format!("{} {}", sentence(sweep, merged, main), model_error::line([main]));
            view.warnings.extend(report::notes_on_numbers(sweep, merged));
        }
    }
    view
}

/// The heat map with the values of the sliders, or else the figure that the sweep's report would show.
fn figure(sweep: &Sweep, merged: &Merged, metric: &Metric) -> Option<Figure> {
    let state = if merged.is_complete() { "" } else { "; not all seeds have finished" };
    let caption = format!("Scenario {}{state}", sweep.comment.concat().trim());
    let other = || {
        let all = figures::all(sweep, merged);
        let name = figures::best(sweep, metric, &all)?.name.clone();
        all.into_iter().find(|figure| figure.name == name)
    };
    figures::captioned_heat_map(sweep, merged, metric, &caption).or_else(other).map(Figure::from)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_remaining_time_follows_the_pace_of_the_finished_cells() {
        // An estimated 10 s took 2 s, so the other 30 s will take 6 s.
        assert_eq!(super::remaining_s(&[10.0, 20.0, 10.0], [true, false, false].into_iter(), 2.0), 6.0);
    }
}
