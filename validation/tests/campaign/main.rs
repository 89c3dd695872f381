//! A seeded campaign over combinations of features. It checks relations that need no expected value.
//!
//! The first cases cover every pair of features, and later ones are random. `LIGHTCONE_CAMPAIGN=3000` runs more cases, and
//! `LIGHTCONE_CAMPAIGN=17..18` only those numbers; both give every case every check. A failure prints its number and its
//! scenario, as an entry for `regressions.ron`. A single case prints its scenario first. To cover a new feature, add it to `features.rs` and its keys to `text.rs`, and
//! run with `LIGHTCONE_BLESS=1`.

mod case;
mod features;
mod interfaces;
mod keys;
mod overriding;
mod pairs;
mod preservation;
mod regressions;
mod relations;
mod run_length;
mod text;
mod waits;

use case::Case;
use sim_core::Resources;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{LazyLock, Mutex, Once};
use tempfile::TempDir;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

static COVERING: LazyLock<Vec<Case>> = LazyLock::new(pairs::covering);

/// The numbers of the cases to run: the covering ones, unless others are asked for.
fn numbers() -> Range<u64> {
    let Ok(text) = std::env::var("LIGHTCONE_CAMPAIGN") else { return 0..COVERING.len() as u64 };
    let (from, to) = text.split_once("..").unwrap_or(("0", &text));
    let number = |text: &str| text.parse::<u64>().expect("LIGHTCONE_CAMPAIGN is a count or a range");
    number(from)..number(to)
}

/// Whether every case gets every check. Otherwise, those that need further runs leave out the expensive cases.
fn is_thorough() -> bool {
    std::env::var_os("LIGHTCONE_CAMPAIGN").is_some()
        || std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large")
}

fn numbered(number: u64, folder: &Path) -> Case {
    /// Drawing a case resolves a dozen scenarios, and several tests need it.
    static DRAWN: Mutex<BTreeMap<u64, Case>> = Mutex::new(BTreeMap::new());
    let drawn = || DRAWN.lock().expect("no panic");
    let known = COVERING.get(number as usize).cloned().or_else(|| drawn().get(&number).cloned());
    known.unwrap_or_else(|| {
        let case = Case::random(number, folder);
        drawn().insert(number, case.clone());
        case
    })
}

/// Registers the extensions that scenarios name, and returns a folder with their tables.
fn folder() -> TempDir {
    static REGISTERED: Once = Once::new();
    REGISTERED.call_once(|| example_extensions::register().expect("they are registered only here"));
    let folder = tempfile::tempdir().expect("a folder");
    text::write_tables(folder.path());
    folder
}

/// Checks cases on all cores and fails if any of them does. Returns the names of what the checks covered.
fn check_all<Name: Ord + Send>(
    cases: impl Iterator<Item = Case> + Send,
    check: impl Fn(&Case, &Resources) -> Result<Vec<Name>, String> + Sync,
) -> BTreeSet<Name> {
    let (cases, failed, checked) =
        (Mutex::new(cases), Mutex::new(BTreeSet::new()), Mutex::new(BTreeSet::new()));
    let next = || cases.lock().expect("no panic").next();
    let work = || {
        // Shared, so that contracts are deployed and equal blocks are executed once.
        let resources = Resources::default();
        for case in std::iter::from_fn(next) {
            // With `--nocapture`, this shows how far a long campaign has come.
            if is_thorough() && case.stored.is_none() && case.number.is_multiple_of(100) {
                eprintln!("checking case {}", case.number);
            }
            // A case that does not end has no failure that would print it.
            if numbers().count() == 1 {
                eprintln!("{}", case.text());
            }
            let panicked = |_| Err("a panic, printed above".to_owned());
            match catch_unwind(AssertUnwindSafe(|| check(&case, &resources))).unwrap_or_else(panicked) {
                Ok(names) => checked.lock().expect("no panic").extend(names),
                Err(problem) => {
                    eprintln!("case {}:\n{problem}\n{}", case.number, regressions::entry(&case));
                    failed.lock().expect("no panic").insert(case.number);
                }
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let failed = failed.into_inner().expect("no panic");
    assert!(failed.is_empty(), "these cases failed, as printed above: {failed:?}");
    checked.into_inner().expect("no panic")
}

#[test]
fn models_are_stored_without_loss() {
    let folder = folder();
    for case in numbers().map(|number| numbered(number, folder.path())).chain(regressions::cases()) {
        let model = case.model(folder.path()).expect("a valid scenario");
        let stored = serde_json::to_string(&model).expect("plain data");
        assert!(
            serde_json::from_str::<sim_core::Model>(&stored).is_ok_and(|read| read == model),
            "case {}",
            case.number
        );
    }
}

#[test]
fn relations_hold_in_all_combinations() {
    let (folder, numbers) = (folder(), numbers());
    let stored = regressions::cases().into_iter().filter(|_| numbers.start == 0);
    let cases = numbers.clone().map(|number| numbered(number, folder.path())).chain(stored);
    let checked = check_all(cases, |case, resources| relations::check(case, folder.path(), resources));
    let idle: Vec<_> =
        relations::all().map(|(name, _)| name).filter(|name| !checked.contains(name)).collect();
    assert!(
        idle.is_empty() || numbers.count() < COVERING.len(),
        "relations that applied to no case: {idle:?}"
    );
}
