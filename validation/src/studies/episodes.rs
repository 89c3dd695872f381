//! A part of a study that compares a scenario's responses to past changes with what was measured.

use super::arms::Stored;
use super::{Lab, table};
use anyhow::{Context, Result};
use serde::Deserialize;
use sim_core::{Changes, Model, Scenario};
use sim_report::metrics;
use sim_report::outcome::Estimate;

/// In place of a figure.
const NO_EQUILIBRIUM: &str = "no equilibrium";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Episodes {
    scenario: String,
    seeds: u32,
    /// `path=value` changes to the scenario, which give it its arms.
    set: Vec<String>,
    episodes: Vec<Episode>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Episode {
    name: String,
    /// The arms before and after it.
    arms: [String; 2],
    checks: Vec<Check>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Check {
    metric: String,
    /// The change as it was measured, and as it was calculated before any run.
    measured: String,
    predicted: String,
    holds: Band,
}

/// The changes that agree with a measurement.
#[derive(Clone, Copy, Deserialize)]
enum Band {
    Ratio(f64, f64),
    Difference(f64, f64),
}

impl Band {
    fn contains(self, before: f64, after: f64) -> bool {
        match self {
            Self::Ratio(low, high) => (low..=high).contains(&(after / before)),
            Self::Difference(low, high) => (low..=high).contains(&(after - before)),
        }
    }
}

impl Episodes {
    fn load(&self, lab: &Lab, more: &[String]) -> Result<Scenario> {
        let set = [&[format!("run.replications={}", self.seeds)], &self.set[..], more].concat();
        Ok(Scenario::load_with(lab.scenario(&self.scenario), &Changes { set, ..Changes::default() })?)
    }

    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        Ok(vec![self.load(lab, shorter)?.base])
    }

    /// Runs one arm, so that it is stored on its own; `None` if it has no equilibrium.
    fn run(&self, lab: &Lab, arm: &str) -> Result<Option<Stored>> {
        let mut scenario = self.load(lab, &[])?;
        let model = scenario.plans().find(|model| model.name == arm).cloned();
        (scenario.base, scenario.arms) = (model.with_context(|| format!("no arm {arm}"))?, Vec::new());
        Stored::in_equilibrium(lab, &scenario).context(arm.to_owned())
    }

    pub fn table(&self, lab: &Lab) -> Result<String> {
        let known = metrics::of_model(&self.load(lab, &[])?.base);
        let (mut rows, mut holding, mut warnings) = (Vec::new(), 0, Vec::new());
        for Episode { name, arms: [before, after], checks } in &self.episodes {
            let (stored, mut all_hold) = ([self.run(lab, before)?, self.run(lab, after)?], true);
            for (arm, stored) in [before, after].into_iter().zip(&stored) {
                let text = stored.as_ref().map(|stored| {
                    super::serious(&stored.warnings).replace("The runs", &format!("The runs of `{arm}`"))
                });
                warnings.extend(text.filter(|text| !warnings.contains(text)));
            }
            let [before, after] = stored.map(|stored| stored?.runs.pop());
            for check in checks {
                let metric = known.iter().find(|metric| metric.name() == check.metric);
                let metric = metric.with_context(|| format!("no metric {}", check.metric))?;
                let (mut cells, mut holds) = ([NO_EQUILIBRIUM.to_owned(), String::new()], false);
                if let Some((before, after)) = before.as_ref().zip(after.as_ref()) {
                    let (old, new) =
                        (Estimate::of(metric, before, None), Estimate::of(metric, after, Some(before)));
                    cells = [old.text(metric), new.change_text(metric)];
                    holds = old.mean.zip(new.mean).is_some_and(|(old, new)| check.holds.contains(old, new));
                }
                let ([old, change], verdict) = (cells, if holds { "holds" } else { "**miss**" });
                let row = [
                    name,
                    &format!("`{}`", metric.name()),
                    &old,
                    &change,
                    &check.predicted,
                    &check.measured,
                    verdict,
                ];
                rows.push(row.map(str::to_owned).into());
                all_hold &= holds;
            }
            holding += u32::from(all_hold);
        }
        Ok(format!(
            "{}\n{holding} of {} episodes hold in all their rows. Verdicts rest on the means of {} seeds.{}",
            table(
                &["episode", "metric", "before", "simulated change", "predicted", "measured", "verdict"],
                rows
            ),
            self.episodes.len(),
            self.seeds,
            warnings.concat()
        ))
    }
}
