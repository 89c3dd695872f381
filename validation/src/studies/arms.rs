//! Parts of a study that run a shipped scenario and give the table of its arms.

use super::{Files, Lab, markdown, options, serious};
use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use sim_core::sweep::replicated::{self, Probing};
use sim_core::{Changes, ExperimentError, Model, Monitor, Scenario, SetupError};
use sim_model::records::warnings::{RunWarning, RunWarningKind};
use sim_report::figures;
use sim_report::metrics::{self, Metric};
use sim_report::model_error;
use sim_report::outcome::{OutcomeTable, Values};
use std::collections::BTreeMap;

/// A scenario and what is shown of it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Arms {
    scenario: String,
    seeds: u32,
    /// The columns, the headline first. Without any, the sentence and the columns are those that `lightcone run` prints.
    #[serde(default)]
    metrics: Vec<String>,
    /// `path=value` changes to the scenario.
    #[serde(default)]
    set: Vec<String>,
    /// Further arms, each with one `path=value` change.
    #[serde(default)]
    vs: Vec<String>,
    /// Leaves out the bottleneck, and the runs that measure it.
    #[serde(default)]
    no_probes: bool,
    /// Plots of the report, each with the name of its file.
    #[serde(default)]
    plots: Vec<(String, String)>,
}

/// The stored results of a scenario's runs, so that other columns or plots need no new runs.
#[derive(Serialize, Deserialize)]
pub(super) struct Stored {
    seeds: Vec<u64>,
    /// By arm and seed.
    pub runs: Vec<Vec<Values>>,
    sentence: String,
    /// The columns that `lightcone run` prints.
    printed: Vec<String>,
    bottleneck: String,
    digest: String,
    /// The warnings of all arms and seeds.
    pub warnings: Vec<RunWarning>,
    plots: BTreeMap<String, String>,
}

impl Stored {
    pub fn of(lab: &Lab, scenario: &Scenario, probing: Probing) -> Result<Self> {
        let models: Vec<&Model> = scenario.plans().collect();
        let key = (&models, scenario.replications, &scenario.answer, probing == Probing::Always);
        lab.stored(&key, || Self::run(lab, scenario, probing))
    }

    fn run(lab: &Lab, scenario: &Scenario, probing: Probing) -> Result<Self> {
        let replicated =
            replicated::run(scenario, probing, lab.jobs, &Monitor::new(scenario.plans().count()))?;
        let bottleneck = &replicated.analysis.bottleneck;
        let warned: Vec<_> =
            replicated.analysis.arms.iter().map(|arm| (arm.name.clone(), arm.warnings.clone())).collect();
        Ok(Self {
            warnings: sim_report::report::warnings::of_runs(&warned),
            seeds: replicated.analysis.table.seeds.clone(),
            runs: replicated.arms.iter().map(|(_, runs)| runs.clone()).collect(),
            sentence: replicated.analysis.sentence(&scenario.comment.join("\n")),
            printed: replicated.analysis.table.brief().metrics.iter().map(Metric::to_string).collect(),
            bottleneck: format!("{} {}", bottleneck.verdict(), bottleneck.evidence()),
            digest: replicated.records[0].digest.to_string(),
            plots: figures::about(&replicated.records, &replicated.analysis.table)
                .into_iter()
                .map(|figure| (figure.name.to_owned(), figure.svg))
                .collect(),
        })
    }

    /// The runs without probes; `None` if the economy has no equilibrium with one of the seeds.
    pub fn in_equilibrium(lab: &Lab, scenario: &Scenario) -> Result<Option<Self>> {
        match Self::of(lab, scenario, Probing::Never) {
            Err(error) if error.downcast_ref().is_some_and(lacks_equilibrium) => {
                eprintln!("{error:#}");
                Ok(None)
            }
            Ok(stored) if stored.warnings.iter().any(|warning| warning.kind == RunWarningKind::Backlog) => {
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn outcome(&self, scenario: &Scenario, metrics: &[Metric]) -> OutcomeTable {
        let arms = scenario.plans().map(|model| model.name.clone()).zip(self.runs.clone());
        OutcomeTable::of(&Vec::from_iter(metrics), &self.seeds, &arms.collect::<Vec<_>>())
    }
}

/// Whether the solver gave up on an arm, or on the baseline that it continues from.
fn lacks_equilibrium(error: &ExperimentError) -> bool {
    let ExperimentError::Setup { error, .. } = error else { return false };
    let cause = if let SetupError::InBase(cause) = &**error { cause } else { error };
    matches!(**cause, SetupError::NoEquilibrium(_))
}

/// Metrics by their names, including those that the scenario defines.
pub(super) fn named(scenario: &Scenario, names: &[String]) -> Result<Vec<Metric>> {
    let all = metrics::of_model(&scenario.base);
    let find = |name: &str| all.iter().find(|metric| metric.name() == name).cloned();
    names.iter().map(|name| find(name).with_context(|| format!("no metric {name}"))).collect()
}

/// The cells of a table, with its headings in words.
fn cells(outcome: &OutcomeTable) -> Vec<Vec<String>> {
    let mut rows = outcome.cells();
    rows[0] = outcome.headings();
    rows
}

impl Arms {
    fn load(&self, lab: &Lab, more: &[String]) -> Result<Scenario> {
        let answer = self.metrics.first().map(|name| format!("answer={name:?}"));
        let defaults: Vec<String> =
            answer.into_iter().chain([format!("run.replications={}", self.seeds)]).collect();
        let changes = Changes {
            set: [&defaults, &self.set[..], more].concat(),
            vs: self.vs.clone(),
            ..Changes::default()
        };
        Ok(Scenario::load_with(lab.scenario(&self.scenario), &changes)?)
    }

    pub fn command(&self) -> String {
        let answer = Vec::from_iter(self.metrics.first().map(|name| format!("answer={name}")));
        format!(
            "lightcone run {}{}{} --replications {} {}{}",
            self.scenario,
            options("set", &[answer, self.set.clone()].concat()),
            options("vs", &self.vs),
            self.seeds,
            if self.no_probes { "--no-probes" } else { "--probes" },
            if self.metrics.len() > 1 { " --details" } else { "" },
        )
    }

    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        Ok(self.load(lab, shorter)?.plans().cloned().collect())
    }

    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let scenario = self.load(lab, &[])?;
        let stored =
            Stored::of(lab, &scenario, if self.no_probes { Probing::Never } else { Probing::Always })?;
        for (name, file) in &self.plots {
            let known = || format!("no plot {name}; there are {:?}", stored.plots.keys());
            files.push((file.clone(), stored.plots.get(name).with_context(known)?.clone()));
        }
        let is_as_printed = self.metrics.is_empty();
        let columns = named(&scenario, if is_as_printed { &stored.printed } else { &self.metrics })?;
        let outcome = stored.outcome(&scenario, &columns);
        let sentence = if is_as_printed { format!("{}\n\n", stored.sentence) } else { String::new() };
        let bottleneck = match outcome.main_metric() {
            Some(metric) if !self.no_probes => {
                format!(
                    "{}\n\n",
                    stored.bottleneck.replace(metric.name(), &format!("the {}", metric.label()))
                )
            }
            _ => String::new(),
        };
        let error =
            if is_as_printed { model_error::line(outcome.main_metric()) + "\n\n" } else { String::new() };
        let changes: String = self.set.iter().map(|change| format!(" with `{change}`")).collect();
        Ok(format!(
            "{sentence}{}\n{bottleneck}{error}{} For `{}`{changes}, the baseline's digest with seed {} is `{}`.{}",
            markdown(cells(&outcome)),
            outcome.precision(),
            self.scenario,
            stored.seeds[0],
            stored.digest,
            serious(&stored.warnings)
        ))
    }
}
