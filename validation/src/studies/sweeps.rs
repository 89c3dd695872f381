//! Parts of a study that run a shipped sweep.

use super::{Files, Lab, markdown, options, serious};
use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use sim_core::Model;
use sim_core::sweep::axis::{AxisValue, SweepAxis};
use sim_core::sweep::load::{Sweep, SweepChanges};
use sim_core::sweep::merge::{Merged, PointRuns, merge};
use sim_core::sweep::run::{RunOptions, SweepProgress, run};
use sim_core::sweep::store::Store;
use sim_core::sweep::{checks, figures, warnings};
use sim_model::kernel::stats::mean;
use sim_report::bottleneck::NONE;
use sim_report::inference::Intervals;
use sim_report::metrics::Metric;

/// An interval that is narrower than this share of its mean would only add digits.
const NARROW: f64 = 0.01;

/// A sweep over a grid, and what is shown of it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Swept {
    sweep: String,
    seeds: u32,
    /// They may include `bottleneck`.
    #[serde(default)]
    metrics: Vec<String>,
    /// `path=value` changes to every point.
    #[serde(default)]
    set: Vec<String>,
    /// Plots of the sweep's report, each with the name of its file.
    #[serde(default)]
    plots: Vec<(String, String)>,
    /// A file for the GUI, which gets each point's means.
    #[serde(default)]
    json: Option<String>,
    /// Points whose forecasts are checked with full runs. The table then compares the two.
    #[serde(default)]
    check: Vec<usize>,
}

impl Swept {
    fn load(&self, lab: &Lab, more: &[String]) -> Result<Sweep> {
        let changes = SweepChanges { set: [&self.set, more].concat(), replications: Some(self.seeds) };
        Ok(Sweep::load(&lab.scenario(&format!("sweeps/{}", self.sweep)), &changes)?)
    }

    pub fn command(&self) -> String {
        let points: Vec<String> = self.check.iter().map(ToString::to_string).collect();
        let check = if points.is_empty() { String::new() } else { format!(" --check {}", points.join(",")) };
        format!(
            "lightcone sweep run {}{} --replications {}{check}",
            self.sweep,
            options("set", &self.set),
            self.seeds
        )
    }

    /// The first and the last point.
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        let sweep = self.load(lab, shorter)?;
        Ok(vec![sweep.model(0, 0)?, sweep.model(sweep.points.len() - 1, 0)?])
    }

    /// A column for each value of the last axis, and a row for each metric and value of the other axes.
    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let sweep = self.load(lab, &[])?;
        // A folder holds one sweep, so a changed one gets another.
        let key = alloy_primitives::keccak256(format!(
            "{}{}{:?}",
            sweep.text,
            sweep.scenario_text(),
            sweep.changes
        ));
        let folder = format!("{}-{}", self.sweep, alloy_primitives::hex::encode(&key[..4]));
        let store = Store::create(&lab.runs.join(folder), &sweep)?;
        let options = RunOptions::new(lab.jobs, &|| 0.0);
        run(&sweep, &store, &options, &SweepProgress::default())?;
        let merged = merge(&sweep, std::slice::from_ref(&store))?;
        ensure!(merged.is_complete() && merged.failed().is_empty(), "runs failed: {:?}", merged.failed());
        if !self.check.is_empty() {
            let failed = checks::run(&sweep, &store, &options, &self.check)?;
            ensure!(failed.is_empty(), "full runs failed: {failed:?}");
            let (table, warnings) =
                (checks::table(&sweep, &merged, &store), checks::warnings(&sweep, &store));
            return Ok(format!("{}\n{}{}", markdown(table), checks::CAPTION, serious(&warnings)));
        }
        files.extend(self.json.clone().map(|file| (file, means(&sweep, &merged))));
        let plots = figures::all(&sweep, &merged);
        for (name, file) in &self.plots {
            let known = || {
                format!(
                    "no plot {name}; there are {:?}",
                    plots.iter().map(|plot| &plot.name).collect::<Vec<_>>()
                )
            };
            files.push((
                file.clone(),
                plots.iter().find(|plot| plot.name == *name).with_context(known)?.svg.clone(),
            ));
        }

        let (last, others) = sweep.axes.split_last().context("a sweep needs an axis")?;
        let size: usize = sweep.axes.iter().map(|axis| axis.values.len()).product();
        ensure!(size == sweep.points.len(), "only a full grid can be shown as a table");
        // Levels have names that speak for themselves.
        let has_levels = sweep.axes.iter().flat_map(|axis| &axis.values).all(|value| value.number.is_none());
        let name = |axis: &SweepAxis, value: &AxisValue| {
            if has_levels { value.label.clone() } else { format!("`{}` {}", axis.name, value.label) }
        };
        let headings = last.values.iter().map(|value| name(last, value));
        let mut rows = vec![[String::new()].into_iter().chain(headings).collect::<Vec<_>>()];
        for shown in &self.metrics {
            let metric = sweep.metrics().iter().find(|metric| metric.name() == shown);
            ensure!(metric.is_some() || shown == "bottleneck", "there is no metric {shown}");
            let text = |point: &PointRuns| {
                let Some(metric) = metric else { return point.bottleneck().unwrap_or(NONE).to_owned() };
                match point.bounds(metric, &mut Intervals::new(0.95)) {
                    Some(bounds) => {
                        let is_shown = |[low, high]: &[f64; 2]| high - low >= NARROW * bounds.mean.abs();
                        metric.format_interval(bounds.mean, bounds.ends.filter(is_shown))
                    }
                    None => point.missing(metric).map_or("no value", |reason| metric.word(reason)).to_owned(),
                }
            };
            let label =
                (!has_levels || self.metrics.len() > 1).then(|| metric.map_or(shown.clone(), Metric::label));
            for points in merged.points.chunks(last.values.len()) {
                let values = others.iter().zip(sweep.points[points[0].point].values.iter().flatten());
                let place: Vec<String> =
                    label.iter().cloned().chain(values.map(|(axis, value)| name(axis, value))).collect();
                rows.push([place.join(", ")].into_iter().chain(points.iter().map(text)).collect());
            }
        }
        let changes: String = self.set.iter().map(|change| format!(" with `{change}`")).collect();
        Ok(format!(
            "{}\nThe {} are means over {} seeds of the sweep `{}`{changes}, with their 95 % confidence intervals unless these are narrower than 1 %.{}",
            markdown(rows),
            if sweep.drawn.iter().any(Metric::is_forecast) { "forecasts" } else { "values" },
            self.seeds,
            self.sweep,
            serious(&warnings::of_sweep(&sweep, &merged)),
        ))
    }
}

/// Each point's values on the axes, its bottleneck and the means of the drawn metrics, as JSON with a line per point.
fn means(sweep: &Sweep, merged: &Merged) -> String {
    let line = |point: &PointRuns| {
        let values = sweep.axes.iter().zip(sweep.points[point.point].values.iter().flatten());
        let place = values.map(|(axis, value)| (axis.name.clone(), json!(value.label)));
        let means = sweep.drawn.iter().map(|metric| (metric.to_string(), json!(mean(&point.values(metric)))));
        let bottleneck = ("bottleneck".to_owned(), json!(point.bottleneck().unwrap_or(NONE)));
        Value::Object(place.chain([bottleneck]).chain(means).collect()).to_string()
    };
    format!("[\n{}\n]\n", merged.points.iter().map(line).collect::<Vec<_>>().join(",\n"))
}
