//! `--vs`, `compare` and a sweep give one answer to one question.
//!
//! The GUI and Python call the same code, and their own tests compare their answers with those of an arm.

use super::case::Case;
use super::features::PRESETS;
use super::{check_all, folder};
use sim_core::compare::Side;
use sim_core::compare::replications::{PairProgress, replicate};
use sim_core::compare::side::load_scenario;
use sim_core::sweep::replicated::{self, Probing};
use sim_core::sweep::store::RunOutcome;
use sim_core::sweep::{self, RunOptions, Store, Sweep, SweepChanges, SweepProgress};
use sim_core::{Changes, Monitor, Scenario};
use sim_report::metrics::{Values, of_runs};
use sim_report::outcome::metric_of;
use std::error::Error;
use std::fs;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

const SEEDS: u32 = 2;

/// A key, its value in the case, and another one.
type Question = [&'static str; 3];
/// The values of all metrics before and after the change, by seed.
type Answer = Result<Vec<Vec<Values>>, Box<dyn Error>>;
type Interface = fn(&Path, Question) -> Answer;

/// A change under which an arm repeats the blocks of its base.
const OF_THE_NETWORK: Question = ["network.latency_scale", "1", "2"];
/// A change of the transactions that are sent.
const OF_THE_USERS: Question = ["chain.signature_size", r#""65 B""#, r#""200 B""#];

const OTHERS: [(&str, Interface); 2] = [("compare", compare), ("a sweep", sweep)];

fn arm(file: &Path, [key, _, value]: Question) -> Answer {
    let mut scenario =
        Scenario::load_with(file, &Changes { vs: vec![format!("{key}={value}")], ..Changes::default() })?;
    scenario.replications = Some(SEEDS);
    let runs = replicated::run(&scenario, Probing::Never, NonZeroUsize::MIN, &Monitor::new(2))?;
    Ok(runs.arms.into_iter().map(|(_, by_seed)| by_seed).collect())
}

fn compare(file: &Path, [key, _, value]: Question) -> Answer {
    let first = load_scenario(file, &Changes::default(), None)?.0.base;
    let changes = Changes { set: vec![format!("{key}={value}")], ..Changes::default() };
    let second = load_scenario(file, &changes, Some((file, &first)))?.0.base;
    let (metric, hosting) = (metric_of(None, &first), NonZeroUsize::MIN.into());
    let sides =
        [Side::of("first", vec![(first, None)], None)?, Side::of("second", vec![(second, None)], None)?];
    let (progress, cancel) = (PairProgress::default(), AtomicBool::new(false));
    let pairs = replicate(sides.each_ref(), Some(SEEDS), &metric, &hosting, &progress, &cancel)?.pairs;
    Ok((0..2).map(|side| pairs.iter().map(|pair| pair.runs[side].metrics.clone()).collect()).collect())
}

fn sweep(file: &Path, [key, own, other]: Question) -> Answer {
    let folder = tempfile::tempdir()?;
    let sweep_file = folder.path().join("sweep.ron");
    fs::write(
        &sweep_file,
        format!("(version: 2, scenario: {file:?}, axes: [(path: {key:?}, values: [{own}, {other}])])"),
    )?;
    let sweep = Sweep::load(&sweep_file, &SweepChanges { set: Vec::new(), replications: Some(SEEDS) })?;
    let store = Store::create(&folder.path().join("out"), &sweep)?;
    sweep::run(&sweep, &store, &RunOptions::new(NonZeroUsize::MIN, &|| 0.0), &SweepProgress::default())?;
    let values = |outcome: RunOutcome| match outcome {
        RunOutcome::Done { metrics, .. } => Ok(metrics),
        RunOutcome::Failed { error } => Err(error),
    };
    let mut answer = Vec::new();
    for point in sweep::merge(&sweep, std::slice::from_ref(&store))?.points {
        answer
            .push(point.runs.into_iter().map(|run| values(run.outcome)).collect::<Result<Vec<_>, String>>()?);
    }
    Ok(answer)
}

fn check(file: &Path, question: Question) -> Result<(), Box<dyn Error>> {
    let (expected, key) = (arm(file, question)?, question[0]);
    if expected[0] == expected[1] {
        return Err(format!("`{key}` changes nothing").into());
    }
    for (name, interface) in OTHERS {
        let actual = interface(file, question)?;
        // As files store them, in which the order of the scenario's own metrics does not matter.
        if serde_json::to_value(&actual)? != serde_json::to_value(&expected)? {
            let runs = || expected.iter().flatten().zip(actual.iter().flatten());
            let mut differing = of_runs(expected.iter().flatten());
            differing.retain(|metric| runs().any(|(a, b)| a.get(metric) != b.get(metric)));
            let names: Vec<_> = differing.iter().map(ToString::to_string).collect();
            return Err(format!("for `{key}`, {name} differs from `--vs` in {names:?}").into());
        }
    }
    Ok(())
}

#[test]
fn every_interface_gives_the_answer_of_an_arm() {
    let folder = folder();
    let cases = (0..).zip(PRESETS).map(|(number, preset)| Case::new(number, vec![preset]));
    check_all(cases, |case, _| {
        let file = folder.path().join(format!("case-{}.ron", case.number));
        fs::write(&file, case.text()).expect("written");
        let has_users = case.model(folder.path())?.chains[0].workload.users().is_some();
        for question in [OF_THE_NETWORK].into_iter().chain(has_users.then_some(OF_THE_USERS)) {
            check(&file, question).map_err(|error| error.to_string())?;
        }
        Ok(Vec::<()>::new())
    });
}
