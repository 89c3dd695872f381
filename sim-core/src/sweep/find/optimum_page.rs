//! The folder of an optimum: the answer, the metric against the value, and its tables.

use super::kept::{self, CellResult};
use super::optimum::{Optimum, TriedValue};
use super::page::{self, method, sections};
use super::question::{Asked, Question, SearchCell};
use super::reading::Reading;
use super::{FindError, figures};
use crate::sweep::Store;
use crate::sweep::figures::{SweepFigure, write_files};
use maud::html;
use sim_report::metrics::Metric;
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{Axis, Chart, Colour, Mark, Series};
use sim_report::report::{document, file_link};
use std::path::{Path, PathBuf};

/// Writes the page of a question with a goal, and returns its path.
///
/// # Errors
/// The folder cannot be written.
///
/// # Panics
/// If the question has no goal.
pub fn write_optimum(
    store: &Store,
    question: &Question,
    asked: &Asked,
    optima: &[Optimum],
    command: &str,
    plain: bool,
) -> Result<PathBuf, FindError> {
    let fill = |dir: &Path| fill(dir, question, asked, optima, command, plain);
    page::write_answer(&page::folder(store, question, asked), &question.input_files(), fill)
}

/// Writes the files of the folder, and returns its page.
fn fill(
    dir: &Path,
    question: &Question,
    asked: &Asked,
    optima: &[Optimum],
    command: &str,
    plain: bool,
) -> Result<String, FindError> {
    let figures = [figure(question, optima)];
    write_files(dir, &figures, plain)?;
    page::write_table(dir, "values", &figures[0].table, question)?;
    page::write_table(dir, "limits", &best_table(question, optima), question)?;
    let findings = optima.iter().map(|optimum| CellResult {
        cell: &optimum.cell,
        value: optimum.winner().map(|best| best.value),
        told: optimum.in_words(question),
        shown: optimum.winner().map_or(&[], |best| &best.shown),
        binds: None,
        notes: &optimum.notes,
    });
    let sentence = super::sentence::of_optima(question, optima);
    let places = kept::write(dir, question, sentence.clone(), findings)?;
    page::write_question(dir, question, asked, command)?;
    let detail = format!(
        "{} runs per value, with the same seeds for all. The 95 % confidence intervals follow ± or stand in parentheses.",
        question.seeds()
    );
    let body = html! {
        h1 { (figures[0].title) }
        p.answer { (sentence) }
        p.small { (super::sentence::of_model_error(question)) }
        (method(&detail, question.seed, command))
        ul { @for place in &places { li { b { (place.name(&question.along_names())) ": " } (place.told) } } }
        (sections(&figures, question.seeds(), question.seed))
        p.files { (file_link("limits.csv")) ", " (file_link("values.csv")) }
    };
    Ok(document(&figures[0].title, "optimum", body))
}

fn goal_metric(question: &Question) -> &Metric {
    &question.goal.as_ref().expect("a question with a goal").metric
}

/// A table whose rows name a cell, then hold `columns`, then the metrics of a candidate.
fn table_with(question: &Question, columns: impl IntoIterator<Item = String>) -> DataTable {
    let readings = std::iter::once(goal_metric(question)).chain(&question.shown).flat_map(Reading::columns);
    DataTable::new(
        std::iter::once("arm".to_owned()).chain(question.along_names()).chain(columns).chain(readings),
    )
}

fn row(
    question: &Question,
    place: &SearchCell,
    cells: impl IntoIterator<Item = DataCell>,
    candidate: Option<&TriedValue>,
) -> Vec<DataCell> {
    let mut row: Vec<DataCell> = names(question, place).map(DataCell::Text).chain(cells).collect();
    let width = row.len() + 3 * (1 + question.shown.len());
    row.extend(
        candidate
            .into_iter()
            .flat_map(|candidate| [&candidate.goal].into_iter().chain(&candidate.shown))
            .flat_map(Reading::cells),
    );
    row.resize(width, DataCell::Empty);
    row
}

fn names(question: &Question, place: &SearchCell) -> impl Iterator<Item = String> {
    std::iter::once(question.arms[place.arm].name.clone())
        .chain(place.values.iter().map(|value| value.label.clone()))
}

/// The best value of every cell, with the range of those that may be the best.
fn best_table(question: &Question, optima: &[Optimum]) -> DataTable {
    let (unit, scale) = figures::column_unit(question);
    let columns = ["best", "low", "high"].map(|name| format!("{name}{unit}"));
    let mut table = table_with(question, columns.into_iter().chain([figures::NOTES.to_owned()]));
    for optimum in optima {
        let [low, high] = optimum.plausible().map_or([None; 2], |ends| ends.map(Some));
        let values = [optimum.winner().map(|best| best.value), low, high]
            .map(|value| DataCell::maybe(value.map(|value| value as f64 / scale)));
        let notes: Vec<String> = optimum
            .best
            .clone()
            .err()
            .into_iter()
            .chain(optimum.notes.iter().map(ToString::to_string))
            .collect();
        table.push(row(
            question,
            &optimum.cell,
            values.into_iter().chain([DataCell::Text(notes.join(" "))]),
            optimum.winner(),
        ));
    }
    table
}

/// The metric against the value, with all that were tried in its table.
fn figure(question: &Question, optima: &[Optimum]) -> SweepFigure {
    let (unit, scale) = figures::column_unit(question);
    let mut table = table_with(question, [format!("value{unit}"), "feasible".to_owned()]);
    let least = optima
        .iter()
        .flat_map(|optimum| &optimum.candidates)
        .map(|candidate| candidate.value)
        .min()
        .unwrap_or(1);
    let (axis_unit, axis_scale) = question.unit_for(least as f64);
    let metric = goal_metric(question);
    let means = optima
        .iter()
        .flat_map(|optimum| &optimum.candidates)
        .filter_map(|candidate| Some(candidate.goal.value.ok()?.mean.abs()));
    let (y_unit, mut series) = (metric.scaled(means.fold(0.0, f64::max)), Vec::new());
    for (n, optimum) in optima.iter().enumerate() {
        let feasible = || optimum.candidates.iter().filter(|candidate| candidate.is_feasible);
        let point = |candidate: &TriedValue| {
            Some([candidate.value as f64 / axis_scale, candidate.goal.value.ok()?.mean / y_unit.size])
        };
        let bar = |candidate: &TriedValue| {
            let ends = candidate.goal.value.map_or([None; 2], |interval| [interval.low(), interval.high()]);
            let [low, high] = ends.map(|end| Some([candidate.value as f64 / axis_scale, end? / y_unit.size]));
            [low, high, None]
        };
        let name = names(question, &optimum.cell).collect::<Vec<_>>().join(", ");
        series.push(Series::line(n, feasible().map(point)).named(name));
        series.push(Series::line(n, feasible().flat_map(bar)).size(1.0));
        series.push(Series::new(Mark::Dots, Colour::Nth(n), optimum.winner().map(point)).size(6.0));
        for candidate in &optimum.candidates {
            let cells =
                [DataCell::Num(candidate.value as f64 / scale), DataCell::Int(candidate.is_feasible.into())];
            table.push(row(question, &optimum.cell, cells, Some(candidate)));
        }
    }
    let y = Axis::including_zero(y_unit.axis(&metric.label()), "");
    let x =
        if axis_unit.is_empty() { question.path.clone() } else { format!("{} ({axis_unit})", question.path) };
    let title = figures::asked(question);
    let subtitle = format!("Mean over {} seeds, with 95 % confidence intervals", question.seeds());
    let tried = optima
        .iter()
        .flat_map(|optimum| &optimum.candidates)
        .map(|candidate| candidate.value as f64 / axis_scale);
    let x = if least == 0 { Axis::fixed(x, "", Scale::spanning(tried)) } else { Axis::log(x, "") };
    let svg = Chart::new(x, y, series).svg(&title, &subtitle, 220.0);
    let see = "The dot is the best value. Values at which a condition fails, or the metric has no value, are only in the table.";
    SweepFigure { name: "optimum".to_owned(), title, see: see.into(), svg, table }
}
