//! The answer of a search in one sentence.

use super::condition::Condition;
use super::figures::{caveat, in_words, open_in_words};
use super::optimum::Optimum;
use super::question::{Question, SearchCell};
use super::{CellAnswer, Limit, Note, Open};
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::answer::facts::{capital, list};
use sim_report::bottleneck::{Bottleneck, NONE};
use sim_report::model_error;
use sim_report::sentence::on_appeals;

/// The model error of the metrics that decide the answer to a question.
pub fn of_model_error(question: &Question) -> String {
    let conditions = question.until.iter().map(|condition| &condition.metric);
    model_error::line(question.goal.iter().map(|goal| &goal.metric).chain(conditions))
}

/// The conditions of a question in words.
fn conditions(question: &Question) -> String {
    let condition = |condition: &Condition| {
        let (metric, side) = (&condition.metric, if condition.is_most { "most" } else { "least" });
        // As it was typed, because a rounded bound would be another question.
        let bound = condition.text.rsplit(['=', '<', '>', '≤', '≥']).next().unwrap_or_default().trim();
        format!("the {} is at {side} {bound}", metric.label())
    };
    question.until.iter().map(condition).collect::<Vec<_>>().join(" and ")
}

/// The limit with its interval and its bottleneck, or the lowest and the highest of several limits.
pub fn of_limits(question: &Question, answers: &[CellAnswer]) -> String {
    let tried =
        answers.iter().flat_map(|answer| answer.tried.iter().map(|(value, _)| (&answer.cell, *value)));
    limits_in_words(question, answers) + on_appeals(keeps_appeals(question, tried))
}

/// Whether the first and the last value that were tried, each in its cell, have the same fitted appeals.
fn keeps_appeals<'a>(
    question: &Question,
    mut tried: impl Iterator<Item = (&'a SearchCell, u64)>,
) -> Option<bool> {
    let model = |(cell, value)| question.model(cell, value, None, 0).ok();
    let first = model(tried.next()?).filter(|first| first.has_appeal())?;
    model(tried.last()?)?.has_appeals_of(&first)
}

fn limits_in_words(question: &Question, answers: &[CellAnswer]) -> String {
    let subject = format!("{} with which {}", question.path, conditions(question));
    let limits: Vec<(&CellAnswer, &Limit)> =
        answers.iter().filter_map(|answer| Some((answer, answer.limit.as_ref().ok()?))).collect();
    let Some((_, limit)) = limits.first() else {
        let why =
            answers.first().and_then(|answer| answer.limit.as_ref().err()).filter(|_| answers.len() == 1);
        let why = why.map_or_else(String::new, |open| format!(": {}", open_in_words(question, open)));
        let clause = format!("the search found no limit of {subject}{}", why.trim_end_matches('.'));
        return with_caveats(&clause, answers.iter().flat_map(|answer| &answer.notes));
    };
    let (end, bottleneck) = (if limit.is_greatest { "highest" } else { "lowest" }, limit.bottleneck_name());
    let result = if answers.len() > 1 {
        let values =
            limits.iter().map(|(answer, limit)| (limit.ends().0, &answer.cell, in_words(question, limit)));
        among(question, values.collect()) + &without_limit(answers)
    } else if limit.of_rollups == Some(RollupBottleneck::Nothing) {
        "is 1".to_owned()
    } else if bottleneck == NONE {
        format!("is {}", in_words(question, limit))
    } else {
        let has_one_seed = limit.bottleneck.as_ref().is_some_and(Bottleneck::has_one_seed);
        let reserve = if has_one_seed { "one seed suggests that " } else { "" };
        format!("is {}, and {reserve}the bottleneck there is {bottleneck}", in_words(question, limit))
    };
    let scaled = scaled(question, limits.iter().map(|(answer, _)| &answer.cell));
    with_caveats(
        &format!("the {end} {subject} {result}{scaled}"),
        answers.iter().flat_map(|answer| &answer.notes),
    )
}

/// A clause on the searches that found no limit. Those in which the conditions always hold are the best ones, not the worst.
fn without_limit(answers: &[CellAnswer]) -> String {
    let open = || answers.iter().filter_map(|answer| answer.limit.as_ref().err());
    let always = open().filter(|reason| matches!(reason, Open::Everywhere(_))).count();
    let holding = match always {
        0 => String::new(),
        _ => format!(
            ", and in {always} of the {} searches the conditions hold with every value that was tried",
            answers.len()
        ),
    };
    holding + &found_none(open().count() - always, answers.len())
}

fn found_none(count: usize, searches: usize) -> String {
    if count == 0 { String::new() } else { format!(", and {count} of the {searches} searches found none") }
}

/// A clause on the settings that the search has scaled with its key in some of these cells.
fn scaled<'a>(question: &Question, cells: impl Iterator<Item = &'a SearchCell>) -> String {
    let paths = cells.map(|cell| question.scaled_paths(cell)).max_by_key(Vec::len).unwrap_or_default();
    if paths.is_empty() { String::new() } else { format!("; the search scales {} with it", list(&paths)) }
}

/// A clause as a sentence, with what the notes of its searches say against it.
fn with_caveats<'a>(clause: &str, notes: impl Iterator<Item = &'a Note>) -> String {
    let (open, notes): (Vec<Note>, Vec<Note>) = notes.cloned().partition(|note| note.resolution().is_some());
    let hardest =
        open.iter().max_by_key(|note| note.resolution().map(|open| open.seeds_needed().unwrap_or(u32::MAX)));
    let open = hardest.map_or_else(String::new, |note| format!(" {note}"));
    let doubt = if notes.iter().any(Note::is_caveat) { "; read the caveats before quoting this" } else { "" };
    capital(&format!("{}{clause}{doubt}.{open}", caveat(&notes)))
}

/// The best value, or the lowest and the highest of several.
pub fn of_optima(question: &Question, optima: &[Optimum]) -> String {
    let tried =
        optima.iter().flat_map(|optimum| optimum.candidates.iter().map(|tried| (&optimum.cell, tried.value)));
    optima_in_words(question, optima) + on_appeals(keeps_appeals(question, tried))
}

fn optima_in_words(question: &Question, optima: &[Optimum]) -> String {
    let best = |optimum: &Optimum| optimum.winner().map(|best| best.value as f64);
    let values: Vec<_> = optima
        .iter()
        .filter_map(|optimum| Some((best(optimum)?, &optimum.cell, question.written(best(optimum)?))))
        .collect();
    let Some(goal) = &question.goal else { return "The search had no metric to optimise.".to_owned() };
    let (metric, verb) = (&goal.metric, if goal.is_minimum { "minimises" } else { "maximises" });
    let under = if question.until.is_empty() { "" } else { " while " };
    let subject =
        format!("{} that {verb} the {}{under}{}", question.path, metric.label(), conditions(question));
    let alone = |only: &Optimum| {
        let (value, bounds) = (only.best_value(question)?, only.winner()?.goal.value.ok()?);
        Some(format!("is {value}, which gives {}", metric.format_interval(bounds.mean, bounds.ends)))
    };
    let result = match optima {
        _ if values.is_empty() => return format!("The search found no {subject}."),
        [only] => alone(only).unwrap_or_else(|| among(question, values)),
        _ => {
            let open = found_none(optima.len() - values.len(), optima.len());
            among(question, values) + &open
        }
    };
    let scaled = scaled(question, optima.iter().map(|optimum| &optimum.cell));
    with_caveats(&format!("the {subject} {result}{scaled}"), optima.iter().flat_map(|optimum| &optimum.notes))
}

/// The range of the values that searches found, each given with its cell and in words.
fn among(question: &Question, values: Vec<(f64, &SearchCell, String)>) -> String {
    let low = values.iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let high = values.iter().rev().max_by(|a, b| a.0.total_cmp(&b.0));
    let [low, high] = [low, high].map(|extreme| {
        extreme
            .map_or_else(String::new, |(_, cell, words)| format!("{words} for \"{}\"", question.place(cell)))
    });
    match values.len() {
        1 => format!("is {low}"),
        _ if low == high => format!("is {low}, and the same for the others"),
        _ => format!("ranges from {low} to {high}"),
    }
}
