//! Parts of a study that run a shipped scenario: the table of its arms, and the assumptions behind its headline.

use super::{Files, Lab, markdown, serious};
use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use sim_core::sweep::replicated::{self, Probing};
use sim_core::sweep::sensitivity::variations::{VariationKind, Variations};
use sim_core::{Changes, ExperimentError, Model, Monitor, Scenario, SetupError};
use sim_model::records::warnings::{RunWarning, RunWarningKind};
use sim_report::figures;
use sim_report::metrics::{self, Metric};
use sim_report::model_error;
use sim_report::outcome::{OutcomeTable, Values};
use sim_scenario::tree::Sources;
use std::collections::BTreeMap;

/// An assumption is printed in bold if it changes the headline by more than this share.
const MATTERS: f64 = 0.25;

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
    /// The arms that are run in addition to the base; `None`: all.
    #[serde(default)]
    only: Option<Vec<String>>,
    /// Leaves out the bottleneck, and the runs that measure it.
    #[serde(default)]
    no_probes: bool,
    /// Plots of the first seed's report, each with the name of its file.
    #[serde(default)]
    plots: Vec<(String, String)>,
    /// Further assumptions, each with its `path=value` change.
    #[serde(default)]
    vary: Vec<(String, String)>,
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
            plots: figures::all(&replicated.records)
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

/// Whether the solver gave up on an arm, or on the base that it continues from.
fn lacks_equilibrium(error: &ExperimentError) -> bool {
    let ExperimentError::Setup { error, .. } = error else { return false };
    let cause = if let SetupError::InBase(cause) = &**error { cause } else { error };
    matches!(**cause, SetupError::NoEquilibrium(_))
}

/// Metrics by their names, including those that the scenario defines.
fn named(scenario: &Scenario, names: &[String]) -> Result<Vec<Metric>> {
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
        let changes = Changes { set: [&defaults, &self.set[..], more].concat(), ..Changes::default() };
        Ok(Scenario::load_with(lab.scenario(&self.scenario), &changes)?)
    }

    fn chosen(&self, lab: &Lab, more: &[String]) -> Result<Scenario> {
        let mut scenario = self.load(lab, more)?;
        // A page's sample may leave out all arms.
        if let Some(only) = self.only.as_ref().filter(|_| more.is_empty() || !scenario.arms.is_empty()) {
            scenario.arms.retain(|arm| only.contains(&arm.name));
            ensure!(scenario.arms.len() == only.len(), "{} lacks one of the arms {only:?}", self.scenario);
        }
        Ok(scenario)
    }

    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        Ok(self.chosen(lab, shorter)?.plans().cloned().collect())
    }

    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let scenario = self.chosen(lab, &[])?;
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
            "{sentence}{}\n{bottleneck}{error}{} For `{}`{changes}, the base's digest with seed {} is `{}`.{}",
            markdown(cells(&outcome)),
            outcome.precision(),
            self.scenario,
            stored.seeds[0],
            stored.digest,
            serious(&stored.warnings)
        ))
    }

    /// The headline of the base with three times the nodes, and with each of the model's uncertain parameters changed.
    pub fn assumptions(&self, lab: &Lab) -> Result<String> {
        let alone = "compare=[]".to_owned();
        let mut scenario = self.load(lab, std::slice::from_ref(&alone))?;
        let base = &scenario.base;
        let mut varied =
            vec![("three times the nodes".to_owned(), format!("nodes.count={}", 3 * base.nodes.count))];
        if base.network.window_bytes().is_some() {
            varied.push(("no connection window".to_owned(), "network.connections.window=None".to_owned()));
        }
        let changed = |(name, change): &(String, String)| {
            Ok(Model { name: name.clone(), ..self.load(lab, &[alone.clone(), change.clone()])?.base })
        };
        let mut arms: Vec<Model> = varied.iter().chain(&self.vary).map(changed).collect::<Result<_>>()?;
        let mut template = sim_core::load_template(&lab.scenario(&self.scenario), Sources::default())?;
        template.change_from_outside(&Changes { set: self.set.clone(), ..Changes::default() })?;
        let uncertain = Variations::of(&template, base).all.into_iter();
        let uncertain = uncertain.filter(|variation| {
            variation.kind == VariationKind::Doubt && variation.plan.nodes.count == base.nodes.count
        });
        arms.extend(uncertain.map(|variation| Model { name: variation.name, ..variation.plan }));
        scenario.arms = arms;

        let headline = named(&scenario, self.metrics.get(..1).context("assumptions need a metric")?)?;
        let outcome = Stored::of(lab, &scenario, Probing::Never)?.outcome(&scenario, &headline);
        let (mut rows, base) = (cells(&outcome), outcome.arms[0].estimates[0].mean);
        "assumption".clone_into(&mut rows[0][0]);
        for (row, arm) in rows[1..].iter_mut().zip(&outcome.arms).skip(1) {
            let change = arm.estimates[0].difference.zip(base);
            if change.is_none_or(|(difference, base)| difference.abs() > MATTERS * base) {
                row[0] = format!("**{}**", row[0]);
            }
        }
        Ok(markdown(rows))
    }
}
