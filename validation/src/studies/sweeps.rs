//! Parts of a study that run a shipped sweep.

use super::{Files, Lab, markdown, serious};
use anyhow::{Context, Result, anyhow, ensure};
use serde::Deserialize;
use sim_core::Model;
use sim_core::sweep::load::{Sweep, SweepChanges};
use sim_core::sweep::merge::{PointRuns, merge};
use sim_core::sweep::run::{RunOptions, SweepProgress, run};
use sim_core::sweep::store::Store;
use sim_core::sweep::{figures, warnings};
use sim_report::inference::Intervals;
use sim_report::metrics::{self, Metric};

/// A sweep over a grid, and what is shown of it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Swept {
    sweep: String,
    seeds: u32,
    metrics: Vec<String>,
    /// `path=value` changes to every point.
    #[serde(default)]
    set: Vec<String>,
    /// Plots of the sweep's report, each with the name of its file.
    #[serde(default)]
    plots: Vec<(String, String)>,
}

impl Swept {
    fn load(&self, lab: &Lab, more: &[String]) -> Result<Sweep> {
        let changes = SweepChanges { set: [&self.set, more].concat(), replications: Some(self.seeds) };
        Ok(Sweep::load(&lab.scenario(&format!("sweeps/{}", self.sweep)), &changes)?)
    }

    /// The first and the last point.
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        let sweep = self.load(lab, shorter)?;
        Ok(vec![sweep.model(0, 0)?, sweep.model(sweep.points.len() - 1, 0)?])
    }

    /// A column for each value of the last axis, and a row for each metric and value of the other axes.
    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let named = |name: &String| metrics::named(name, &[]).map_err(|problem| anyhow!(problem));
        let shown: Vec<Metric> = self.metrics.iter().map(named).collect::<Result<_>>()?;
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
        run(&sweep, &store, &RunOptions::new(lab.jobs, &|| 0.0), &SweepProgress::default())?;
        let merged = merge(&sweep, &[store])?;
        ensure!(merged.is_complete() && merged.failed().is_empty(), "runs failed: {:?}", merged.failed());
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
        let headings = last.values.iter().map(|value| format!("`{}` {}", last.name, value.label));
        let mut rows = vec![[String::new()].into_iter().chain(headings).collect::<Vec<_>>()];
        for metric in &shown {
            let text = |point: &PointRuns| match point.bounds(metric, &mut Intervals::new(0.95)) {
                Some(bounds) => metric.format_interval(bounds.mean, bounds.ends),
                None => point.missing(metric).map_or("no value", |reason| metric.word(reason)).to_owned(),
            };
            for points in merged.points.chunks(last.values.len()) {
                let values = others.iter().zip(sweep.points[points[0].point].values.iter().flatten());
                let place: String =
                    values.map(|(axis, value)| format!(", `{}` {}", axis.name, value.label)).collect();
                let name = format!("{}{place}", metric.label());
                rows.push([name].into_iter().chain(points.iter().map(text)).collect());
            }
        }
        let changes: String = self.set.iter().map(|change| format!(" with `{change}`")).collect();
        Ok(format!(
            "{}\nThe values are means over {} seeds of the sweep `{}`{changes}, with their 95 % confidence intervals.{}",
            markdown(rows),
            self.seeds,
            self.sweep,
            serious(&warnings::of_sweep(&sweep, &merged)),
        ))
    }
}
