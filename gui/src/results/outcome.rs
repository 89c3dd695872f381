//! A sweep, a search or a comparison, as it is shown.

use super::Figure;
use super::sweep::Opened;
use crate::files::chooser::COMPARISON;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sim_core::request::{Answer, Details};
use sim_core::sweep::find::kept::{self, Kept};
use sim_core::sweep::{report, warnings};
use sim_report::metrics::Metric;
use sim_report::warnings::RunWarningKind;
use std::path::{Path, PathBuf};

/// A finished experiment.
#[derive(Serialize, Deserialize)]
pub struct Outcome {
    /// Its folder.
    pub path: PathBuf,
    /// What it asks.
    pub question: String,
    /// The answer in one sentence.
    pub sentence: String,
    /// The model error in one line, or empty.
    pub model_error: String,
    /// Caveats to read before quoting it.
    pub warnings: Vec<String>,
    /// The most informative one first.
    pub figures: Vec<Figure>,
    /// What else is known.
    pub view: View,
}

/// What each kind has beside its figures.
#[derive(Serialize, Deserialize)]
pub enum View {
    /// The limits of a search.
    Limits(Kept),
    /// The table of a comparison, headings first.
    Comparison(Vec<Vec<String>>),
    /// A sweep, which only a folder gives.
    #[serde(skip)]
    Sweep(Box<Opened>),
}

impl From<Answer> for Outcome {
    fn from(Answer { folder, sentence, model_error, warnings, figures, details }: Answer) -> Self {
        let (path, figures) =
            (std::path::absolute(&folder).unwrap_or(folder), figures.into_iter().map(Figure::from).collect());
        match details {
            Details::Limits(kept) => Self::of_limits(path, kept, figures, warnings),
            Details::Comparison(cells) => Self {
                path,
                question: String::new(),
                sentence,
                model_error,
                warnings,
                figures,
                view: View::Comparison(cells),
            },
        }
    }
}

impl Outcome {
    /// Reads a folder.
    ///
    /// # Errors
    /// It holds no finished experiment, in words.
    pub fn read(path: &Path) -> Result<Self, String> {
        if path.join(kept::FILE).is_file() {
            Ok(Self::of_limits(
                path.to_owned(),
                Kept::read(path)?,
                Figure::stored_in(path),
                stored_warnings(path),
            ))
        } else if path.join(COMPARISON).is_file() {
            Self::of_comparison(path)
        } else {
            Opened::read(path).map(|opened| Self::of_sweep(path, opened))
        }
    }

    /// Its name on a tab.
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    fn of_limits(path: PathBuf, kept: Kept, mut figures: Vec<Figure>, warnings: Vec<String>) -> Self {
        let sentence = match &kept.places[..] {
            _ if !kept.sentence.is_empty() => kept.sentence.clone(),
            [only] => only.told.clone(),
            all => format!("The folder holds {} searches.", all.len()),
        };
        // One limit alone says less than the curve that leads to it.
        figures.sort_by_key(|figure| kept.places.len() == 1 && figure.name == "limits");
        // The sentence has the question in words.
        let question =
            if kept.sentence.is_empty() { format!("the limit of {}", kept.question) } else { String::new() };
        let model_error = kept.model_error.clone();
        Self { path, question, sentence, model_error, warnings, figures, view: View::Limits(kept) }
    }

    fn of_comparison(path: &Path) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Shown {
            sentence: String,
            #[serde(default)]
            model_error: String,
            figures: Vec<String>,
            table: Vec<Vec<String>>,
        }
        #[derive(Deserialize)]
        struct Summary {
            shown: Shown,
        }
        let Summary { shown } = json(&path.join("summary.json")).ok_or_else(|| {
            format!(
                "{}: this comparison is unfinished or has no summary to show; its report.html may have it",
                path.display()
            )
        })?;
        let mut figures = Figure::stored_in(path);
        figures.retain(|figure| shown.figures.contains(&figure.name));
        figures.sort_by_key(|figure| shown.figures.iter().position(|name| *name == figure.name));
        Ok(Self {
            path: path.to_owned(),
            question: String::new(),
            sentence: shown.sentence,
            model_error: shown.model_error,
            warnings: stored_warnings(path),
            figures,
            view: View::Comparison(shown.table),
        })
    }

    fn of_sweep(path: &Path, opened: Opened) -> Self {
        let Opened { sweep, merged, .. } = &opened;
        let of_runs =
            warnings::of_sweep(sweep, merged).into_iter().filter(|warning| !warning.kind.is_remark());
        let of_scenario =
            sweep.warnings.iter().map(|warning| format!("{}: {}", warning.path, warning.message));
        let warnings = of_runs.map(|warning| warning.message).chain(of_scenario);
        Self {
            path: path.to_owned(),
            question: sweep.question().unwrap_or(&sweep.name).to_owned(),
            sentence: opened.sentence(),
            model_error: opened.model_error(),
            warnings: warnings.chain(report::notes_on_numbers(sweep, merged)).collect(),
            figures: opened.figures(),
            view: View::Sweep(Box::new(opened)),
        }
    }

    /// Switches a sweep to the metric at this position.
    pub fn choose(&mut self, metric: Metric) {
        if let View::Sweep(opened) = &mut self.view {
            opened.choose(metric);
            (self.sentence, self.figures) = (opened.sentence(), opened.figures());
            self.model_error = opened.model_error();
        }
    }
}

fn json<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_str(&std::fs::read_to_string(file).ok()?).ok()
}

/// A folder's warnings without the remarks.
fn stored_warnings(folder: &Path) -> Vec<String> {
    #[derive(Deserialize)]
    struct Stored {
        kind: String,
        message: String,
    }
    let all: Vec<Stored> = json(&folder.join(warnings::FILE)).unwrap_or_default();
    all.into_iter()
        .filter(|warning| !RunWarningKind::named(&warning.kind).is_remark())
        .map(|warning| warning.message)
        .collect()
}
