//! Answers as they are stored next to their page for later display: the result of each cell, and the scenario at each limit.

use super::figures::{asked, bottleneck_in_words, caveat, in_words, open_in_words};
use super::question::{Push, Question, SearchCell};
use super::steady::Length;
use super::{CellAnswer, FindError, Limit, Note, Reading};
use crate::sweep::store::{io_error, write_whole};
use crate::sweep::{inputs, warnings};
use crate::{Scenario, migrate};
use serde::{Deserialize, Serialize};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::encode;
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::records::record::Resource;
use sim_model::records::warnings::RunWarning;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::warnings::RunWarningKind;
use sim_scenario::{Library, ScenarioError, WarningKind, written};
use std::fs;
use std::path::Path;

/// Name of the file.
pub const FILE: &str = "answers.json";
const FORMAT: &str = "lightcone-limits/1";

/// All answers to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kept {
    format: String,
    /// The question.
    pub question: String,
    /// The answer in one sentence, or empty.
    pub sentence: String,
    /// The model error in one line, or empty.
    #[serde(default)]
    pub model_error: String,
    /// Fields along which the limit was searched.
    pub along: Vec<String>,
    /// The results, arm by arm; the last field varies fastest.
    pub places: Vec<Place>,
}

/// The result for one cell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// The arm.
    pub arm: String,
    /// Values of the fields in `along`.
    pub values: Vec<String>,
    /// The limit with its unit; `None` where there is none.
    pub limit: Option<String>,
    /// The limit with its interval and the gains from a 10 % improvement, or why there is no limit.
    pub told: String,
    /// The bottleneck.
    pub binds: Option<Resource>,
    /// The scenario at the limit, a file beside this one.
    pub scenario: Option<String>,
    /// Why the scenario at the limit cannot be written as a file.
    pub unwritten: Option<String>,
}

/// The kind of resource that is the bottleneck at a limit.
pub fn resource(limit: &Limit) -> Resource {
    match limit.binds() {
        Some(Push::Execution) => Resource::Execution,
        Some(Push::Bandwidth) => Resource::Uplink,
        Some(Push::Latency) => Resource::Latency,
        None => Resource::Protocol,
    }
}

/// The limit or optimum of a cell.
pub(super) struct CellResult<'a> {
    pub cell: &'a SearchCell,
    /// In smallest units.
    pub value: Option<u64>,
    pub told: String,
    pub shown: &'a [Reading],
    pub binds: Option<Resource>,
    pub notes: &'a [Note],
}

impl<'a> CellResult<'a> {
    pub fn of(question: &Question, answer: &'a CellAnswer) -> Self {
        let told = match &answer.limit {
            Ok(limit) => format!("{}; {}", in_words(question, limit), bottleneck_in_words(limit)),
            Err(open) => open_in_words(question, open),
        };
        let limit = answer.limit.as_ref().ok();
        let (value, shown) =
            (limit.map(|limit| limit.ends().0 as u64), limit.map_or(&[][..], |limit| &limit.shown));
        let is_bound =
            |limit: &&Limit| limit.of_rollups != Some(RollupBottleneck::Nothing) && !limit.is_unresolved();
        Self {
            cell: &answer.cell,
            value,
            told: format!("{}{told}", caveat(&answer.notes)),
            shown,
            binds: limit.filter(is_bound).map(resource),
            notes: &answer.notes,
        }
    }
}

/// Writes the answers and the scenarios at their values into a folder.
///
/// # Errors
/// The folder cannot be written.
pub(super) fn write<'a>(
    dir: &Path,
    question: &Question,
    sentence: String,
    answers: impl Iterator<Item = CellResult<'a>>,
) -> Result<Vec<Place>, FindError> {
    let scenarios = dir.join("scenarios");
    fs::create_dir_all(&scenarios).map_err(io_error("create", &scenarios))?;
    let (kept, warnings) = of(Some(dir), question, sentence, answers)?;
    warnings::write(dir, &warnings)?;
    let text = encode::pretty_json(&kept).expect("texts can be written");
    write_whole(&dir.join(FILE), (text + "\n").as_bytes())?;
    Ok(kept.places)
}

/// The answers and their warnings. With a folder, the scenarios at their values are written there.
pub(super) fn of<'a>(
    dir: Option<&Path>,
    question: &Question,
    sentence: String,
    answers: impl Iterator<Item = CellResult<'a>>,
) -> Result<(Kept, Vec<RunWarning>), FindError> {
    let of_question =
        question.warnings().into_iter().map(|text| RunWarning::new(RunWarningKind::Other, text));
    let (mut places, mut warnings): (_, Vec<_>) = (Vec::new(), of_question.collect());
    for (n, CellResult { cell, value, mut told, shown, binds, notes }) in answers.enumerate() {
        shown.iter().for_each(|reading| told += &format!("; {reading}"));
        for note in notes.iter().filter(|note| note.is_caveat()) {
            told += &format!(". {}", note.to_string().trim_end_matches('.'));
        }
        let mut place = Place {
            arm: question.arms[cell.arm].name.clone(),
            values: cell.values.iter().map(|value| value.label.clone()).collect(),
            limit: value.map(|value| question.written(value as f64)),
            told,
            binds,
            scenario: None,
            unwritten: None,
        };
        if let Some(dir) = dir
            && let Some((Ok(model), value)) = value
                .map(|value| question.with_length(Length::in_notes(notes)).model(cell, value, None, 0))
                .zip(place.limit.clone())
        {
            let name = format!("scenarios/{n}.ron");
            // A name of several lines would not stay a comment.
            let head = format!("{}: {value} in {}", asked(question), place.name(&question.along_names()));
            let head: String = head.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
            let path = dir.join(&name);
            let is_fitted = model.clone().inherits_appeal();
            match scenario_text(question, &Model { name: "base".to_owned(), ..model }, &head, &path) {
                _ if is_fitted => {
                    place.unwritten =
                        Some("its appeals are fitted to the baseline; run the limit with `--vs`".to_owned())
                }
                Ok(text) => {
                    write_whole(&path, text.as_bytes())?;
                    place.scenario = Some(name);
                }
                Err(error) => place.unwritten = Some(error.details().problem.clone()),
            }
        }
        let name = place.name(&question.along_names());
        warnings.extend(
            notes
                .iter()
                .filter_map(Note::warning)
                .map(|warning| RunWarning::new(warning.kind, format!("{name}: {warning}"))),
        );
        places.push(place);
    }
    warnings.cold_sort_by_key(|warning| warning.kind);
    let kept = Kept {
        format: FORMAT.to_owned(),
        question: asked(question),
        sentence,
        model_error: super::sentence::of_model_error(question),
        along: question.along_names(),
        places,
    };
    Ok((kept, warnings))
}

/// A scenario file for `model` that can be run at `path`, without the keys that have no effect in it.
///
/// # Errors
/// A preset may have values that a file cannot state.
fn scenario_text(
    question: &Question,
    model: &Model,
    head: &str,
    path: &Path,
) -> Result<String, ScenarioError> {
    let without = |keys: &[&str]| {
        let mut text = format!("// Question: {head}\n{}", written::file_without(model, keys));
        for (copy, file) in question.input_files().all() {
            let quoted = [file.name, format!("../{}/{copy}", inputs::FOLDER)].map(|name| format!("{name:?}"));
            // A class of a hardware table follows the file's name, as in `machines.csv#fast`.
            let [name, copy] = quoted.each_ref().map(|name| &name[..name.len() - 1]);
            for end in ['"', '#'] {
                text = text.replace(&format!("{name}{end}"), &format!("{copy}{end}"));
            }
        }
        if let Ok(Some(metric)) = question.answer() {
            text = text.replacen("version: 2,", &format!("version: 2,\n  answer: {metric:?},"), 1);
        }
        Scenario::parse(&text, path, &Library::of(path), &Changes::default())
            .map(|read| (text, read.warnings))
    };
    let (whole, warnings) = without(&[])?;
    let idle = warnings.iter().filter(|warning| warning.kind == WarningKind::NoEffect);
    let keys: Vec<&str> = idle.map(|warning| warning.path.as_str()).collect();
    Ok(without(&keys).map_or(whole, |(text, _)| text))
}

impl Place {
    /// `base, execution.speed 4x`.
    pub fn name(&self, along: &[String]) -> String {
        let values = along.iter().zip(&self.values).map(|(field, value)| format!("{field} {value}"));
        [self.arm.clone()].into_iter().chain(values).collect::<Vec<_>>().join(", ")
    }
}

impl Kept {
    /// Reads the answers in the folder of a question.
    ///
    /// # Errors
    /// A message if it is not such a folder.
    pub fn read(dir: &Path) -> Result<Self, String> {
        let refuse = |why: &str| format!("{} is not the folder of an answer of `find`: {why}", dir.display());
        let text = fs::read_to_string(dir.join(FILE)).map_err(|error| refuse(&error.to_string()))?;
        let mut tree: serde_json::Value =
            serde_json::from_str(&text).map_err(|error| refuse(&error.to_string()))?;
        let found = tree["format"].as_str().unwrap_or_default();
        if found != FORMAT {
            return Err(format!("{}: {}", dir.join(FILE).display(), migrate::refusal(found, FORMAT)));
        }
        migrate::limits(&mut tree);
        serde_json::from_value(tree).map_err(|error| refuse(&error.to_string()))
    }
}
