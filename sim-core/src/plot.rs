//! The figure that a user chooses, from a stored result and without a new run.
//!
//! `sweep::figures` arranges and draws it. This module only opens the folder of a run, a comparison or a sweep.

use crate::compare::page;
use crate::reader::{self, ReadError};
use crate::sweep::figures::{Points, SweepFigure};
use crate::sweep::merge::MergeError;
use crate::sweep::store::StoreError;
use crate::sweep::{Store, Sweep, Whose, merge_of};
use sim_model::model::Model;
use sim_report::analyse;
use sim_report::metrics::Metric;
use sim_report::outcome::{ArmRuns, metric_of};
use sim_scenario::ScenarioError;
use std::path::{Path, PathBuf};

pub use crate::sweep::figures::{Choice, ChoiceError};

/// A figure cannot be made.
#[derive(Debug, thiserror::Error)]
pub enum PlotError {
    /// The choice does not fit the result.
    #[error(transparent)]
    Choice(#[from] ChoiceError),
    /// The folder holds no metrics by arm or point.
    #[error("{}: {why}", path.display())]
    NoResult {
        /// The folder.
        path: PathBuf,
        /// What it is instead.
        why: &'static str,
    },
    /// A file of a run or a comparison is damaged.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A sweep's folder is damaged.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The sweep in a folder is not valid.
    #[error(transparent)]
    Sweep(#[from] ScenarioError),
    /// A sweep's runs cannot be merged.
    #[error(transparent)]
    Merge(#[from] MergeError),
}

/// Draws a figure of the result in a folder, which it does not change.
///
/// # Errors
/// [`PlotError`].
pub fn plot(folder: &Path, choice: &Choice) -> Result<SweepFigure, PlotError> {
    Ok(with_points(folder, |points| points.figure(choice))??)
}

/// What a [`Choice`] can name in a result, each with its name and its label in a figure.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names {
    /// The axes.
    pub axes: Vec<String>,
    /// The metrics that have a value somewhere.
    pub metrics: Vec<(String, String)>,
}

/// The axes and metrics of the result in a folder.
///
/// # Errors
/// [`PlotError`].
pub fn names(folder: &Path) -> Result<Names, PlotError> {
    with_points(folder, |points| {
        let has_value = |metric: &&Metric| points.points.iter().any(|point| point.mean(metric).is_some());
        let metrics = points.metrics.iter().filter(has_value);
        Names {
            axes: points.dimensions.iter().map(|axis| axis.name.clone()).collect(),
            metrics: metrics.map(|metric| (metric.name().to_owned(), metric.label())).collect(),
        }
    })
}

fn with_points<T>(folder: &Path, of_points: impl Fn(&Points<'_>) -> T) -> Result<T, PlotError> {
    let has = |file: &str| folder.join(file).is_file();
    let refusal = |why| PlotError::NoResult { path: folder.to_owned(), why };
    let of_arms = |source: String, arms: &[ArmRuns], models: &[Model], answer: Option<&str>| {
        if arms.is_empty() || arms.len() != models.len() {
            return Err(refusal("its files do not list the same arms"));
        }
        let usual = metric_of(answer, &models[0]);
        Ok(of_points(&Points::of_arms(source, arms, models, usual)))
    };
    if has("sweep.json") {
        let store = Store::at(folder);
        let sweep = Sweep::of_manifest(&store.manifest()?, folder)?;
        let merged = merge_of(&sweep, &[store], &Whose::default())?;
        Ok(of_points(&Points::of_sweep(&sweep, &merged)))
    } else if has("manifest.json") {
        let manifest = reader::read_manifest(folder)?;
        let models: Vec<Model> = manifest.arms.into_iter().map(|arm| arm.model).collect();
        let table = models.first().and_then(|base| reader::read_table(folder, base));
        let (arms, part) = match reader::read_seeds(folder)? {
            Some(arms) => (arms, if manifest.partial.is_some() { ", partial result" } else { "" }),
            // The tables of every release have the first seed.
            None => (analyse(&reader::read_results(folder)?.records).runs, ", first seed only"),
        };
        let answer = table.as_ref().and_then(|table| table.main_metric()).map(Metric::name);
        of_arms(format!("Scenario {}{part}", manifest.scenario), &arms, &models, answer)
    } else if has(page::MANIFEST) {
        let why = "this comparison does not store the metrics of its runs; repeat it";
        let arms = reader::read_seeds(folder)?.ok_or_else(|| refusal(why))?;
        let (models, answer) = page::read(folder)?;
        of_arms("Comparison".to_owned(), &arms, &models, Some(&answer))
    } else if has("answers.json") {
        Err(refusal("a search has only the figures of its report; sweep the values to choose others"))
    } else {
        Err(refusal("this is not the folder of a finished run, a comparison or a sweep"))
    }
}
