//! A finished sweep: its points, their numbers, and the way back to a point's scenario.
//!
//! Must never be true: that a number is shown that the sweep's own report would not show.

use super::Figure;
use sim_core::Scenario;
use sim_core::sweep::grid::Grid;
use sim_core::sweep::{Merged, Store, Sweep, Whose, figures, main_metric, merge_of, sentence, tables};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric};
use sim_report::model_error;
use std::path::{Path, PathBuf};

/// A sweep's folder, as it is drawn.
pub struct Opened {
    /// Its path.
    pub path: PathBuf,
    /// What was swept.
    pub sweep: Sweep,
    /// Its runs.
    pub merged: Merged,
    /// Metrics that some run has: those the sweep asks for, then the others.
    pub metrics: Vec<Metric>,
    /// The position of the metric that is drawn.
    pub metric: Metric,
    /// Its grid.
    pub grid: Grid,
    /// Runs that failed: point, replication, why.
    pub failed: Vec<(usize, u32, String)>,
}

impl Opened {
    /// Reads a sweep's folder.
    ///
    /// # Errors
    /// It is not a sweep, is of another version, or has no runs.
    pub fn read(path: &Path) -> Result<Self, String> {
        let store = Store::open(path).map_err(|e| e.to_string())?;
        let manifest = store.manifest().map_err(|e| e.to_string())?;
        let sweep = Sweep::of_manifest(&manifest, path).map_err(|e| e.to_string())?;
        let merged =
            merge_of(&sweep, std::slice::from_ref(&store), &Whose::default()).map_err(|e| e.to_string())?;
        let has = |metric: &&Metric| merged.points.iter().any(|p| !p.values(metric).is_empty());
        let drawn = || sweep.drawn.iter().filter(has);
        let others = sweep.metrics().iter().filter(|m| !sweep.drawn.contains(m)).filter(has);
        let metrics: Vec<Metric> = drawn().chain(others).cloned().collect();
        if merged.points.iter().all(|p| p.runs.is_empty()) {
            let kept: Vec<String> = store.other_engines().into_iter().map(|(engine, _)| engine).collect();
            let apart = match kept.as_slice() {
                [] => String::new(),
                engines => format!("; there are runs from other engine versions ({})", engines.join(", ")),
            };
            return Err(format!("{}: no runs from this engine version{apart}", path.display()));
        }
        // Where every run failed there is no metric, and no field of the grid has a value.
        let metric =
            main_metric(&sweep, &merged).filter(has).or(metrics.first()).unwrap_or(metrics::HEADLINE).clone();
        let grid = Grid::new(&sweep, &merged, &metric);
        let failed =
            merged.failed().into_iter().map(|(point, run, error)| (point, run, error.to_owned())).collect();
        Ok(Self { path: path.to_owned(), sweep, merged, metrics, metric, grid, failed })
    }

    /// Draws another metric.
    pub fn choose(&mut self, metric: Metric) {
        self.grid = Grid::new(&self.sweep, &self.merged, &metric);
        self.metric = metric;
    }

    /// The sweep's finding about the metric that is drawn.
    pub fn sentence(&self) -> String {
        sentence(&self.sweep, &self.merged, &self.metric)
    }

    /// The model error of that metric.
    pub fn model_error(&self) -> String {
        model_error::line([&self.metric])
    }

    /// The report's figures of that metric, the most informative one first.
    pub fn figures(&self) -> Vec<Figure> {
        let mut sweep = self.sweep.clone();
        sweep.drawn = vec![self.metric.clone()];
        let mut all = figures::all(&sweep, &self.merged);
        let best = figures::best(&sweep, &self.metric, &all).map(|figure| figure.name.clone());
        all.sort_by_key(|figure| Some(&figure.name) != best.as_ref());
        all.into_iter().map(Figure::from).collect()
    }

    /// A metric at a point, with its confidence interval, or that it does not keep up; `None` if it has no value otherwise.
    pub fn value(&self, point: usize, metric: &Metric) -> Option<String> {
        let runs = self.merged.points.get(point)?;
        if runs.is_unbounded(metric) {
            return Some(sim_report::metrics::Missing::Unbounded.word().to_owned());
        }
        let bounds = runs.bounds(metric, &mut Intervals::new(tables::CONFIDENCE))?;
        Some(metric.format_interval(bounds.mean, bounds.low().zip(bounds.high()).map(Into::into)))
    }

    /// The scenario of a point's first replication, to be run in the GUI.
    ///
    /// # Errors
    /// A file that the scenario names no longer exists.
    pub fn scenario(&self, point: usize) -> Result<Scenario, String> {
        let base = self.sweep.model(point, 0).map_err(|e| e.to_string())?;
        let values = self.sweep.points[point].describe(&self.sweep.axes);
        Ok(Scenario {
            path: self.path.join("sweep.json"),
            comment: vec![format!("Question: {}: {values}", self.sweep.name)],
            preset: String::new(),
            base,
            arms: Vec::new(),
            warnings: Vec::new(),
            answer: None,
            replications: Some(1),
        })
    }
}
