//! Parts of a study that run a scenario in every combination of a row's and a column's changes.

use super::arms::Stored;
use super::{Lab, markdown, serious};
use anyhow::{Context, Result};
use serde::Deserialize;
use sim_core::{Changes, Library, Model, Scenario};
use sim_report::metrics;
use sim_report::outcome::Estimate;
use sim_report::report::warnings::of_runs;

/// In place of a figure.
pub(super) const NO_EQUILIBRIUM: &str = "no equilibrium";

/// A name with its `path=value` changes.
type Case = (String, Vec<String>);

/// A scenario with one arm for each list of changes. The first is its base.
pub(super) fn scenario(lab: &Lab, name: &str, seeds: u32, cases: &[Vec<String>]) -> Result<Scenario> {
    let load = |set: &Vec<String>| {
        let defaults = ["compare=[]".to_owned(), format!("run.replications={seeds}")];
        let changes = Changes { set: [&defaults, &set[..]].concat(), ..Changes::default() };
        match name.strip_prefix("preset ") {
            Some(preset) => {
                let text = format!(r#"(version: 2, base: "{preset}")"#);
                Scenario::parse(&text, &lab.scenario(preset), &Library::default(), &changes)
            }
            None => Scenario::load_with(lab.scenario(name), &changes),
        }
    };
    let (first, others) = cases.split_first().context("a table needs a case")?;
    let mut scenario = load(first)?;
    for set in others {
        scenario.arms.push(Model { name: set.join(", "), ..load(set)?.base });
    }
    Ok(scenario)
}

/// The runs of a case; `None` if its economy has no equilibrium with one of the seeds.
fn runs(lab: &Lab, name: &str, seeds: u32, case: &[String]) -> Result<Option<Stored>> {
    let stored = Stored::in_equilibrium(lab, &scenario(lab, name, seeds, &[case.to_vec()])?);
    stored.with_context(|| format!("{case:?}"))
}

/// A table of one metric.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Cases {
    /// Without one, the name of each row is a preset.
    #[serde(default)]
    scenario: Option<String>,
    seeds: u32,
    metric: String,
    /// Changes to every case.
    #[serde(default)]
    set: Vec<String>,
    rows: Vec<Case>,
    columns: Vec<Case>,
}

impl Cases {
    fn source(&self, (name, _): &Case) -> String {
        self.scenario.clone().unwrap_or_else(|| format!("preset {name}"))
    }

    fn row(&self, (_, row): &Case, more: &[String]) -> Vec<Vec<String>> {
        self.columns.iter().map(|(_, column)| [&self.set, column, row, more].concat()).collect()
    }

    /// The first case.
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        let row = self.rows.first().context("a table needs a row")?;
        Ok(vec![scenario(lab, &self.source(row), 1, &self.row(row, shorter))?.base])
    }

    pub fn table(&self, lab: &Lab) -> Result<String> {
        let headings = self.columns.iter().map(|(name, _)| name.clone());
        let mut rows = vec![[String::new()].into_iter().chain(headings).collect::<Vec<_>>()];
        let (mut label, mut warned) = (String::new(), Vec::new());
        for row in &self.rows {
            let (mut cells, base) =
                (vec![row.0.clone()], scenario(lab, &self.source(row), 1, &self.row(row, &[]))?.base);
            let metric = metrics::of_model(&base).into_iter().find(|metric| metric.name() == self.metric);
            let metric = &metric.with_context(|| format!("no metric {}", self.metric))?;
            label = metric.label();
            for ((column, _), case) in self.columns.iter().zip(self.row(row, &[])) {
                let stored = runs(lab, &self.source(row), self.seeds, &case)?;
                let text = |stored: &Stored| Estimate::of(metric, &stored.runs[0], None).text(metric);
                cells.push(stored.as_ref().map_or(NO_EQUILIBRIUM.to_owned(), text));
                let warnings = stored.into_iter().flat_map(|stored| stored.warnings).collect();
                warned.push((format!("{}, {column}", row.0), warnings));
            }
            rows.push(cells);
        }
        let changes: Vec<String> = self.set.iter().map(|change| format!("`{change}`")).collect();
        let with = if changes.is_empty() { String::new() } else { format!(" with {}", changes.join(", ")) };
        Ok(format!(
            "{}\nEach cell gives the {label} (`{}`), as the mean over {} seeds with its 95 % confidence interval. The scenario is {}{with}.{}",
            markdown(rows),
            self.metric,
            self.seeds,
            self.scenario.as_ref().map_or("the row's preset".to_owned(), |name| format!("`{name}`")),
            serious(&of_runs(&warned))
        ))
    }
}
