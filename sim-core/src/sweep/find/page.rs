//! Answers as a folder: one page, the picture as SVG, the numbers as CSV and Parquet, and what is needed to ask again.
//!
//! ```text
//! DIR/runs, executions, claims   as in the folder of a sweep; shared by all questions asked there
//! DIR/answers/NAME/              the page, its files and its inputs, one folder for each answer
//! ```

use super::figures::{BOTTLENECK, NOTES, WORDS, answer_in_words, figure, table};
use super::question::{Asked, Question};
use super::{CellAnswer, FindError, curve_figure, kept, sentence};
use crate::sweep::figures::{SweepFigure, write_files};
use crate::sweep::inputs;
use crate::sweep::store::{ENGINE, Store, StoreError, has_format, hash, io_error, write_whole};
use maud::{Html, html};
use serde_json::json;
use sim_model::records::format::prose;
use sim_model::records::warnings::RunWarning;
use sim_report::place::{Earlier, FolderContents, write_folder};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::report::{document, file_link, section};
use sim_report::tables::{Get, column, writer};
use sim_scenario::library::InputFiles;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

pub use super::optimum_page::write_optimum;

/// The file that marks the folder.
const MARK: &str = "find.json";
const FORMAT: &str = "lightcone-find/1";

/// The folder for questions about a scenario: made if absent, refused if it holds something else.
///
/// # Errors
/// [`StoreError`]; nothing is overwritten.
pub fn open(dir: &Path) -> Result<Store, StoreError> {
    let mark = dir.join(MARK);
    // Parts of a job array start together. One may be writing the mark under its temporary name, or have written it
    // and more, so the mark is read after the listing.
    let is_temporary =
        |entry: fs::DirEntry| entry.file_name().to_string_lossy().starts_with(&format!(".{MARK}."));
    let is_empty = match fs::read_dir(dir) {
        Ok(mut entries) => entries.all(|entry| entry.is_ok_and(is_temporary)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => true,
        Err(error) => return Err(io_error("read", dir)(error)),
    };
    let ours = has_format(&mark, FORMAT)?;
    if !ours && !is_empty {
        return Err(StoreError::Foreign { path: dir.to_owned() });
    }
    fs::create_dir_all(dir).map_err(io_error("create", dir))?;
    if !ours {
        write_whole(&mark, format!("{{ \"format\": \"{FORMAT}\" }}\n").as_bytes())?;
    }
    Ok(Store::at(dir))
}

/// Writes the page of a question; returns its path.
///
/// # Errors
/// The folder cannot be written.
pub fn write(
    store: &Store,
    question: &Question,
    asked: &Asked,
    answers: &[CellAnswer],
    command: &str,
    plain: bool,
) -> Result<PathBuf, FindError> {
    let figures = figures(question, answers);
    write_answer(&folder(store, question, asked), &question.input_files(), |dir| {
        write_files(dir, &figures, plain)?;
        write_table(dir, "limits", &table(question, answers), question)?;
        let places = answers.iter().map(|answer| kept::CellResult::of(question, answer));
        kept::write(dir, question, sentence::of_limits(question, answers), places)?;
        write_question(dir, question, asked, command)?;
        Ok(html(question, answers, &figures, command))
    })
}

/// The figure of the limits, and then the curve of each condition.
pub(crate) fn figures(question: &Question, answers: &[CellAnswer]) -> Vec<SweepFigure> {
    let curves =
        (0..question.until.len()).map(|condition| curve_figure::figure(question, answers, condition));
    [figure(question, answers)].into_iter().chain(curves).collect()
}

/// The answers and warnings that [`write`] would store, without the scenarios at the limits.
pub(crate) fn unwritten(
    question: &Question,
    answers: &[CellAnswer],
) -> Result<(kept::Kept, Vec<RunWarning>), FindError> {
    let places = answers.iter().map(|answer| kept::CellResult::of(question, answer));
    kept::of(None, question, sentence::of_limits(question, answers), places)
}

/// Writes the folder of an answer at `dir`, or beside it if another answer is there, and returns the path of its page. `fill`
/// writes the other files and returns the page.
pub(in crate::sweep) fn write_answer(
    dir: &Path,
    input_files: &InputFiles,
    fill: impl FnOnce(&Path) -> Result<String, FindError>,
) -> Result<PathBuf, FindError> {
    let fill = |staging: &Path| {
        inputs::copy(input_files, staging, "")?;
        Ok(write_whole(&staging.join("report.html"), fill(staging)?.as_bytes())?)
    };
    let of_output = |error| FindError::from(io_error("write", dir)(io::Error::other(error)));
    let placed = write_folder(dir, FolderContents::Results, Earlier::Keep, BTreeSet::new(), fill, of_output)?;
    Ok(placed.path.join("report.html"))
}

/// The folder of a question's answer.
pub(crate) fn folder(store: &Store, question: &Question, asked: &Asked) -> PathBuf {
    let told = format!("{asked:?} {}", question.identity());
    store.dir.join("answers").join(format!("{}-{}", question.path, &hash(told.as_bytes())[..8]))
}

/// Writes a table as CSV and as Parquet.
pub(super) fn write_table(
    dir: &Path,
    name: &str,
    table: &DataTable,
    question: &Question,
) -> Result<(), StoreError> {
    write_whole(&dir.join(format!("{name}.csv")), table.csv().as_bytes())?;
    let bytes = parquet(table, question.along.len()).map_err(io_error("write", dir))?;
    write_whole(&dir.join(format!("{name}.parquet")), &bytes)
}

/// Writes all that is needed to ask the question again.
pub(super) fn write_question(
    dir: &Path,
    question: &Question,
    asked: &Asked,
    command: &str,
) -> Result<(), StoreError> {
    let goal = |is_minimum: bool| {
        question.goal.as_ref().filter(|goal| goal.is_minimum == is_minimum).map(|goal| &goal.metric)
    };
    let about = json!({
        "format": FORMAT,
        "version": env!("CARGO_PKG_VERSION"),
        "engine": ENGINE,
        "command": command,
        "field": question.path,
        "until": question.until.iter().map(|condition| &condition.text).collect::<Vec<_>>(),
        "show": question.shown,
        "minimize": goal(true),
        "maximize": goal(false),
        "range": asked.field.split_once('=').map(|(_, range)| range),
        "along": asked.along,
        "set": asked.changes.set,
        "vs": asked.changes.vs,
        "precision": asked.precision_ppm as f64 / 1e6,
        "replications": asked.replications,
        "seed": question.seed,
    });
    write_whole(&dir.join("question.json"), format!("{about:#}\n").as_bytes())
}

/// A table's texts and numbers as columns of a Parquet file.
fn parquet(table: &DataTable, axes: usize) -> io::Result<Vec<u8>> {
    type Row = Vec<DataCell>;
    // Column types do not depend on the results.
    let is_text = |n: usize| {
        let name = table.columns[n].as_str();
        n <= axes || [NOTES, BOTTLENECK].contains(&name) || WORDS.contains(&name)
    };
    let text =
        |row: &Row, n: usize| if let DataCell::Text(text) = &row[n] { Some(text.clone()) } else { None };
    let number = |row: &Row, n: usize| match row[n] {
        DataCell::Num(value) => Some(value),
        DataCell::Int(value) => Some(value as f64),
        DataCell::Text(_) | DataCell::Empty => None,
    };
    let columns: Vec<_> = table
        .columns
        .iter()
        .enumerate()
        .map(|(n, name)| {
            let get = if is_text(n) { Get::NthText(text, n) } else { Get::NthF64(number, n) };
            column::<Row>(name, "-", "", get)
        })
        .collect();
    let mut bytes = Vec::new();
    writer::write(&mut bytes, &columns, || table.rows.iter().cloned()).map_err(io::Error::other)?;
    Ok(bytes)
}

fn html(question: &Question, answers: &[CellAnswer], figures: &[SweepFigure], command: &str) -> String {
    let detail = format!(
        "{} runs per value near the limit, with the same seeds for all. The limit lies between two values that differ by the requested \
         precision, where linear interpolation of the metric crosses its bound. Parentheses hold a 95 % confidence interval.",
        question.seeds()
    );
    let title = &figures[0].title;
    let body = html! {
        h1 { (title) }
        p.answer { (prose(&sentence::of_limits(question, answers))) }
        p.small { (prose(&sentence::of_model_error(question))) }
        dl.more { @for answer in answers {
            dt { (question.place(&answer.cell)) }
            dd {
                (answer_in_words(question, answer))
                @for note in &answer.notes { br; span.small { (prose(&note.to_string())) } }
            }
        } }
        @for warning in question.warnings() { div.warnings { (prose(&warning)) } }
        (method(&detail, question.seed, command))
        (sections(figures, question.seeds(), question.seed))
        p.files { (file_link("limits.csv")) ", " (file_link("limits.parquet")) }
    };
    document(title, "limit", body)
}

/// The heading of an answer, how it was measured, and the command that repeats it.
pub(in crate::sweep) fn introduction(title: &str, detail: &str, seed: u64, command: &str) -> Html {
    html! { h1 { (title) } (method(detail, seed, command)) }
}

pub(super) fn method(detail: &str, seed: u64, command: &str) -> Html {
    html! {
        p.detail { (detail) " Engine " (ENGINE) ", seeds from " (seed) "." }
        pre { (command) }
    }
}

/// The figures of an answer, each with the seeds in its caption.
pub(in crate::sweep) fn sections(
    figures: &[SweepFigure],
    replications: impl std::fmt::Display,
    seed: u64,
) -> Html {
    let version = env!("CARGO_PKG_VERSION");
    section::numbered(figures, &format!("Lightcone {version}. {replications} seeds from {seed}."))
}
