//! `studies`: reruns studies and rewrites the generated parts of their pages in `docs/studies` and `validation/report`.
//!
//! Exit codes: 0 done, 1 a page is stale or was edited, 2 bad input or a failed run.

use anyhow::{Result, bail};
use clap::Parser;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;
use validation::studies::{self, Lab};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Rerun studies and rewrite their tables and figures.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    /// The studies to rerun. Default: all generated ones.
    names: Vec<String>,
    /// Write nothing, and report the pages whose results the simulator no longer gives or that were edited.
    #[arg(long)]
    check: bool,
    /// Run nothing, and only fill in the values that sentences quote from the tables.
    #[arg(long, conflicts_with_all = ["names", "check"])]
    quotes: bool,
    /// Folder in which runs are kept, so that an interrupted study resumes.
    #[arg(long, default_value = "results/studies")]
    runs: PathBuf,
    /// The checkout whose pages are rewritten. Default: the one that this program was built in.
    #[arg(long)]
    root: Option<PathBuf>,
    /// Runs at a time. Default: the number of cores.
    #[arg(long)]
    jobs: Option<NonZeroUsize>,
}

fn main() -> ExitCode {
    go(&Arguments::parse()).unwrap_or_else(|error| {
        let _ = writeln!(std::io::stderr(), "error: {error:#}");
        ExitCode::from(2)
    })
}

fn go(arguments: &Arguments) -> Result<ExitCode> {
    let jobs = arguments.jobs.or_else(|| std::thread::available_parallelism().ok());
    let root = arguments.root.clone().unwrap_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    let lab = Lab { root, runs: arguments.runs.clone(), jobs: jobs.unwrap_or(NonZeroUsize::MIN) };
    let all = studies::all(&lab)?;
    if let Some(name) = arguments.names.iter().find(|name| all.iter().all(|study| study.name() != *name)) {
        let names: Vec<&str> = all.iter().map(|study| study.name()).collect();
        bail!("no generated study is called `{name}`; there are: {}", names.join(", "));
    }
    let mut code = ExitCode::SUCCESS;
    let is_wanted =
        |name: &str| arguments.names.is_empty() || arguments.names.iter().any(|wanted| wanted == name);
    for study in all.iter().filter(|study| !arguments.quotes && is_wanted(study.name())) {
        let started = Instant::now();
        let outcome = if !arguments.check {
            studies::rewrite(study.as_ref(), &lab)?;
            "rewritten"
        } else if let edits @ [_, ..] = &studies::edits(&lab, study.name())?[..] {
            code = ExitCode::FAILURE;
            &format!("EDITED: {}", edits.join("; "))
        } else if studies::is_current(study.as_ref(), &lab)? {
            "current"
        } else {
            code = ExitCode::FAILURE;
            "STALE: rerun it without --check, and reread its conclusions"
        };
        writeln!(std::io::stdout(), "{}: {outcome} ({} s)", study.name(), started.elapsed().as_secs())?;
    }
    for (path, text) in studies::quotes::outdated(&lab.root)? {
        let outcome = if arguments.check {
            code = ExitCode::FAILURE;
            "OUTDATED: run `studies --quotes`"
        } else {
            std::fs::write(&path, text)?;
            "its values have changed: reread the sentences around them"
        };
        writeln!(
            std::io::stdout(),
            "{}: {outcome}",
            path.strip_prefix(&lab.root).unwrap_or(&path).display()
        )?;
    }
    Ok(code)
}
