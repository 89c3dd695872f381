//! No command removes or changes a byte that it did not write, or a result that it does not contain.
//!
//! For every preset, each kind of result is written, written again with fewer seeds, edited by its user, and written once more.

use super::case::Case;
use super::features::PRESETS;
use super::{check_all, folder};
use sim_core::compare::replications::{PairProgress, replicate};
use sim_core::compare::{self, Side};
use sim_core::folder::place_results;
use sim_core::sweep::replicated::{self, Probing};
use sim_core::sweep::{self, RunOptions, Store, Sweep, SweepChanges, SweepProgress};
use sim_core::{Monitor, ReportMeta, Scenario};
use sim_report::Earlier;
use sim_report::outcome::metric_of;
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

type Outcome = Result<(), Box<dyn Error>>;
/// Writes the result of a scenario file with a number of seeds into a folder, as its command does.
type Command = fn(&Path, u32, &Path) -> Outcome;

const COMMANDS: [(&str, Command); 3] = [("run", run), ("sweep", sweep), ("compare", compare)];

fn run(file: &Path, seeds: u32, out: &Path) -> Outcome {
    let mut scenario = Scenario::load(file)?;
    scenario.replications = Some(seeds);
    let runs = replicated::run(&scenario, Probing::Never, NonZeroUsize::MIN, &Monitor::new(1))?;
    place_results(out, &runs.records, &runs.analysis, &ReportMeta::default().into(), Earlier::MoveAside)?;
    Ok(())
}

fn sweep(file: &Path, seeds: u32, out: &Path) -> Outcome {
    let sweep_file = file.with_extension("sweep.ron");
    let text = format!(
        r#"(version: 2, scenario: {file:?}, axes: [(path: "network.latency_scale", values: [1, 2])])"#
    );
    fs::write(&sweep_file, text)?;
    let sweep = Sweep::load(&sweep_file, &SweepChanges { set: Vec::new(), replications: Some(seeds) })?;
    let store = Store::create(out, &sweep)?;
    sweep::run(&sweep, &store, &RunOptions::new(NonZeroUsize::MIN, &|| 0.0), &SweepProgress::default())?;
    let merged = sweep::merge(&sweep, std::slice::from_ref(&store))?;
    sweep::tables::write(&sweep, &merged, out)?;
    sweep::report::write(&sweep, &merged, &store)?;
    Ok(())
}

fn compare(file: &Path, seeds: u32, out: &Path) -> Outcome {
    let side = Side::of("case", vec![(Scenario::load(file)?.base, None)], None)?;
    let (metric, hosting) = (metric_of(None, side.model()), NonZeroUsize::MIN.into());
    let (progress, cancel) = (PairProgress::default(), AtomicBool::new(false));
    let pairs = replicate([&side; 2], Some(seeds), &metric, &hosting, &progress, &cancel)?;
    compare::page::write(out, [&side; 2], &pairs, "")?;
    Ok(())
}

/// The files below a folder that a user would open: no caches, stored runs or hidden files.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut contents = BTreeMap::new();
    for entry in fs::read_dir(dir).expect("a folder").flatten() {
        let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        if name.starts_with('.') || ["runs", "executions", "contents", "sweep.json"].contains(&name.as_str())
        {
            continue;
        }
        if path.is_dir() {
            contents.extend(files(&path));
        } else {
            contents.insert(path.clone(), fs::read(path).expect("a file"));
        }
    }
    contents
}

/// Fails if `step` leaves no file below `home` with the contents of one that was there before.
fn preserving(home: &Path, step: impl FnOnce() -> Outcome) -> Outcome {
    let before = files(home);
    step()?;
    let after: BTreeSet<Vec<u8>> = files(home).into_values().collect();
    match before.iter().find(|(_, bytes)| !after.contains(*bytes)) {
        Some((path, _)) => Err(format!("{} is lost", path.strip_prefix(home)?.display()).into()),
        None => Ok(()),
    }
}

fn check(command: Command, file: &Path) -> Outcome {
    let home = tempfile::tempdir()?;
    let (home, out) = (home.path(), &home.path().join("out"));
    command(file, 2, out)?;
    preserving(home, || command(file, 1, out)).map_err(|error| format!("after fewer seeds, {error}"))?;
    for (path, bytes) in files(out) {
        fs::write(path, [bytes, b"\n".to_vec()].concat())?;
    }
    fs::write(out.join("plots/figure.pdf"), "the user's figure")?;
    preserving(home, || command(file, 1, out)).map_err(|error| format!("after edits, {error}").into())
}

#[test]
fn no_command_loses_a_richer_result_or_a_file_of_the_user() {
    let folder = folder();
    let cases = (0..).zip(PRESETS).map(|(number, preset)| Case::new(number, vec![preset]));
    check_all(cases, |case, _| {
        let file = folder.path().join(format!("case-{}.ron", case.number));
        fs::write(&file, case.text()).expect("written");
        let problem =
            |(name, command): &(&str, Command)| Some(format!("- {name}: {}", check(*command, &file).err()?));
        let problems: Vec<_> = COMMANDS.iter().filter_map(problem).collect();
        if problems.is_empty() { Ok(Vec::<()>::new()) } else { Err(problems.join("\n")) }
    });
}
