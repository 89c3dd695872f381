//! One file per command.

mod calibrate;
mod check;
mod compare;
mod diff;
mod exec;
mod explain;
mod export;
mod find;
mod import_block;
mod import_state;
mod link;
mod list;
mod new;
mod plot;
mod run;
mod sensitivity;
mod side;
mod sweep;
mod upgrade;

use crate::args;
use crate::failure::Failure;
use crate::task::Task;
use crate::terminal;
use sim_model::records::warnings::RunWarning;
use sim_report::report::warnings::is_printed;
use sim_scenario::shipped;
use std::io::Write;
use std::path::{Path, PathBuf};

/// Performs a task and writes its output to `out`.
pub fn execute(task: Task, out: &mut dyn Write) -> Result<(), Failure> {
    // Kept out of the standard output, which another program may read.
    for note in task.inputs().into_iter().filter_map(|(kind, written)| shipped::shadowed(kind, written)) {
        let _ = writeln!(terminal::stderr(), "note: {note}");
    }
    for (kind, written) in task.inputs().into_iter().filter(|(_, written)| !written.exists()) {
        if shipped::find(kind, written).is_err() {
            refuse_renamed_preset(&written.to_string_lossy())?;
        }
    }
    match task {
        Task::Run(task) => run::run(&task, out),
        Task::Check(task) => check::check(&task, out),
        Task::New { file, from } => new::new(file.as_deref(), from.as_deref(), out),
        Task::Upgrade { file } => upgrade::upgrade(&file, out),
        Task::Link { file, site } => link::link(&file, &site, out),
        Task::Explain { key } => explain::explain(key.as_deref(), out),
        Task::Schema => Ok(writeln!(out, "{:#}", sim_core::explain::schema())?),
        Task::List { all, dir } => list::list(all, dir.as_deref(), out),
        Task::Find(task) => find::find(&task, out),
        Task::Sensitivity(task) => sensitivity::sensitivity(&task, out),
        Task::Sweep(task) => sweep::sweep(&task, out),
        Task::Diff(sides) => diff::diff(&sides, out),
        Task::Compare(task) => compare::compare(&task, out),
        Task::Plot(task) => plot::plot(&task, out),
        Task::Exec(task) => exec::exec(&task, out),
        Task::Calibrate(task) => calibrate::calibrate(&task, out),
        Task::ImportBlock(task) => import_block::import_block(&task, out),
        Task::ImportState(task) => import_state::import_state(task, out),
        Task::Export(task) => export::export(&task, out),
        Task::Completions { shell, name } => {
            // clap_complete panics when it cannot write, so it writes to memory.
            let mut text = Vec::new();
            clap_complete::generate(shell, &mut args::parser(), name, &mut text);
            Ok(out.write_all(&text)?)
        }
    }
}

fn refuse_renamed_preset(name: &str) -> Result<(), Failure> {
    sim_core::upgrade::renamed_preset(name).map_or(Ok(()), |renamed| {
        Err(Failure::BadInput(format!("the preset `{name}` is now called `{renamed}`")))
    })
}

/// The most warnings about runs that follow an answer.
const WARNINGS_SHOWN: usize = 5;

/// Prints the warnings about runs that can make an answer wrong. The others are left to the report.
fn warn(warnings: &[RunWarning], out: &mut dyn Write) -> std::io::Result<()> {
    let printed = warnings.iter().filter(|warning| is_printed(warning.kind));
    print_warnings(&printed.map(ToString::to_string).collect::<Vec<_>>(), out)
}

/// Prints the first of some warnings.
fn print_warnings(warnings: &[String], out: &mut dyn Write) -> std::io::Result<()> {
    warnings.iter().take(WARNINGS_SHOWN).try_for_each(|warning| writeln!(out, "warning: {warning}"))?;
    if warnings.len() > WARNINGS_SHOWN {
        writeln!(out, "The report has further warnings.")?;
    }
    Ok(())
}

/// Reports where the files are that a new result displaced from `dir`.
fn note_moved(dir: &Path, moved: &[PathBuf], out: &mut dyn Write) -> std::io::Result<()> {
    moved.iter().try_for_each(|moved| {
        writeln!(
            out,
            "note: {} held other results or edited files, which are now in {}",
            dir.display(),
            moved.display()
        )
    })
}
