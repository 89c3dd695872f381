//! `find`: the limit of a parameter.

pub(super) mod runs;

use super::sweep::emit::{Work, repeated};
use crate::failure::Failure;
use crate::task::FindTask;
use runs::{Finished, Unit, failure};
use sim_core::sweep::find::figures::{answer_in_words, asked, open_in_words};
use sim_core::sweep::find::kept::Kept;
use sim_core::sweep::find::optimum::optimise;
use sim_core::sweep::find::{Note, Open, Question, Reading, answer_with, page, sentence};
use sim_core::sweep::network_models;
use sim_model::keys::units::Factor;
use sim_report::warnings::RunWarningKind;
use std::io::Write;

pub fn find(task: &FindTask, out: &mut dyn Write) -> Result<(), Failure> {
    let runs = &task.runs;
    let question = Question::read_with(&task.file, &task.asked, &task.extras)?;
    if let Some(emit) = runs.emit {
        let rows = question.cells().len() / question.row_length();
        let size = format!("{rows} rows of limits, each with {} parallel runs,", question.replications);
        return runs.emit(
            emit,
            arguments(task),
            &task.file,
            &task.asked.changes,
            (size, work(&question)?),
            out,
        );
    }
    for warning in question.warnings() {
        writeln!(out, "warning: {warning}")?;
    }
    out.flush()?;
    if question.goal.is_some() {
        return optimum(task, &question, out);
    }
    let finished = runs.make(Unit::Limits, out, |store, options, progress| {
        let mut answers = answer_with(&question, store, options, progress)?;
        if task.network_models {
            network_models::add_ranges(&question, &mut answers, store, options, progress)?;
        }
        Ok(answers)
    })?;
    let Some(Finished { store, answer: answers, counts }) = finished else { return Ok(()) };
    writeln!(out, "{}\n\n{}", sentence::of_limits(&question, &answers), asked(&question))?;
    for answer in &answers {
        writeln!(out, "  {}: {}", question.place(&answer.cell), answer_in_words(&question, answer))?;
        details(answer.limit.as_ref().map_or(&[], |limit| &limit.shown), &answer.notes, out)?;
    }
    model_error(&question, answers.iter().flat_map(|answer| &answer.notes), out)?;
    writeln!(out, "{counts}")?;
    let page = page::write(&store, &question, &task.asked, &answers, &runs.command_line, runs.plain_plots);
    let page = page.map_err(failure)?;
    let places = page.parent().and_then(|dir| Kept::read(dir).ok()).map_or_else(Vec::new, |kept| kept.places);
    if let Some(why) = places.iter().find_map(|place| place.unwritten.as_ref()) {
        writeln!(out, "the scenario at the limit was not saved: {why}")?;
    }
    writeln!(out, "report {}", page.display())?;
    if answers.iter().all(|answer| answer.limit.is_err()) {
        let open = answers.iter().find_map(|answer| answer.limit.as_ref().err());
        let why = open.map_or_else(String::new, |open| open_in_words(&question, open));
        let outcome =
            if matches!(open, Some(Open::Refused(_))) { "cannot search for a" } else { "there is no" };
        return Err(Failure::BadInput(format!("{outcome} limit of {}: {why}", asked(&question))));
    }
    Ok(())
}

/// `--minimize` and `--maximize`.
fn optimum(task: &FindTask, question: &Question, out: &mut dyn Write) -> Result<(), Failure> {
    let runs = &task.runs;
    let finished = runs
        .make(Unit::Limits, out, |store, options, progress| optimise(question, store, options, progress))?;
    let Some(Finished { store, answer: optima, counts }) = finished else { return Ok(()) };
    writeln!(out, "{}\n\n{}", sentence::of_optima(question, &optima), asked(question))?;
    for optimum in &optima {
        writeln!(out, "  {}: {}", question.place(&optimum.cell), optimum.in_words(question))?;
        details(optimum.winner().map_or(&[], |best| &best.shown), &optimum.notes, out)?;
    }
    model_error(question, optima.iter().flat_map(|optimum| &optimum.notes), out)?;
    writeln!(out, "{counts}")?;
    let page =
        page::write_optimum(&store, question, &task.asked, &optima, &runs.command_line, runs.plain_plots);
    writeln!(out, "report {}", page.map_err(failure)?.display())?;
    match optima.first().filter(|_| optima.iter().all(|optimum| optimum.best.is_err())) {
        Some(first) => {
            Err(Failure::BadInput(format!("there is no {}: {}", asked(question), first.in_words(question))))
        }
        None => Ok(()),
    }
}

/// The other metrics at a value, then the caveats. The warnings that only describe runs are left to the report.
fn details(shown: &[Reading], notes: &[Note], out: &mut dyn Write) -> std::io::Result<()> {
    shown.iter().try_for_each(|reading| writeln!(out, "    {reading}"))?;
    notes.iter().filter(|note| note.is_caveat()).try_for_each(|note| match note.warning() {
        Some(warning) => writeln!(out, "    warning: {warning}"),
        None => writeln!(out, "    {note}"),
    })
}

/// The model error, and once for all searches the warning that it may not apply.
fn model_error<'a>(
    question: &Question,
    notes: impl Iterator<Item = &'a Note>,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    writeln!(out, "{}", sentence::of_model_error(question))?;
    let large = notes.filter_map(Note::warning).find(|warning| warning.kind == RunWarningKind::LargeMessages);
    large.map_or(Ok(()), |warning| writeln!(out, "warning: {warning}"))
}

/// The cost of a question's rows, from the high end of the range or else the scenario's own value.
fn work(question: &Question) -> Result<Work, Failure> {
    /// The values that a search and its gains try for one limit, roughly.
    const VALUES: f64 = 20.0;
    let mut work = Work::default();
    for row in question.cells().chunks(question.row_length()) {
        let model = |cell| {
            let (ground, _) = question.ground(cell)?;
            question.model(cell, ground.ends.map_or(ground.from, |(_, high)| high), None, 0)
        };
        let models: Vec<_> = row.iter().map(model).collect::<Result<_, _>>()?;
        work.add_runs(&models, VALUES * f64::from(question.replications));
    }
    Ok(work)
}

/// The question as arguments, without its scenario.
fn arguments(FindTask { asked, extras, network_models, .. }: &FindTask) -> Vec<String> {
    let mut arguments = vec!["find".to_owned(), asked.field.clone()];
    arguments.extend(repeated("--until", &asked.until));
    arguments.extend(repeated("--minimize", &extras.minimize));
    arguments.extend(repeated("--maximize", &extras.maximize));
    arguments.extend(repeated("--show", &extras.show));
    arguments.extend(repeated("--along", &asked.along));
    arguments.extend(repeated("--replications", asked.replications));
    arguments.extend(repeated("--precision", [Factor(asked.precision_ppm)]));
    arguments.extend(repeated("--longer-by", extras.longer_by));
    arguments.extend(extras.skips_gains.then(|| "--no-gains".to_owned()));
    arguments.extend(network_models.then(|| "--network-models".to_owned()));
    arguments
}
