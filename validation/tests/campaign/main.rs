//! A seeded campaign over combinations of features. It checks relations that need no expected value.
//!
//! `LIGHTCONE_CAMPAIGN=10000` draws more scenarios, and `LIGHTCONE_CAMPAIGN=17..18` runs only those numbers. A failure
//! prints its number and its scenario. To cover a new feature, add a choice to `draw::DIMENSIONS`.

mod draw;
mod relations;

use draw::Case;
use sim_core::simulation::Resources;
use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;

/// Scenarios that the test draws unless it is told otherwise.
const DEFAULT_CASES: u64 = 1_000;
/// Later cases with a combination of features that none of those has.
const RARE: [u64; 5] = [1_415, 1_563, 1_779, 1_592, 6_720];
/// Later cases that have found a fault. They run along with the first ones.
const ONCE_FAILED: &[u64] = &[
    609, 1341, 1474, 1553, 1815, 2091, 2156, 2379, 3606, 3806, 3813, 3834, 4038, 5559, 8332, 8363, 8834, 9985,
];
/// Failures that are printed in full.
const PRINTED: usize = 6;

fn numbers() -> Range<u64> {
    let Ok(text) = std::env::var("LIGHTCONE_CAMPAIGN") else { return 0..DEFAULT_CASES };
    let (from, to) = text.split_once("..").unwrap_or(("0", &text));
    let number = |text: &str| text.parse::<u64>().expect("LIGHTCONE_CAMPAIGN is a count or a range");
    number(from)..number(to)
}

#[test]
fn every_pair_of_features_is_drawn() {
    let drawn: BTreeSet<_> =
        (0..DEFAULT_CASES).chain(RARE).flat_map(|number| Case::draw(number).pairs()).collect();
    let never: Vec<_> = draw::possible_pairs().filter(|pair| !drawn.contains(pair)).collect();
    assert!(never.is_empty(), "never drawn: {never:?}");
}

#[test]
fn relations_hold_in_all_combinations() {
    let folder = tempfile::tempdir().expect("a folder");
    draw::write_tables(folder.path());
    example_extensions::register().expect("no other test registers them");
    let once_failed = ONCE_FAILED.iter().map(|number| {
        Case::draw(*number)
            .with("built in")
            .with("one batch")
            .with("plain fleet")
            .with("no transport")
            .with("specification")
            .with("osaka")
            .with("transfers")
            .with("published at once")
            .with("single-slot finality")
            .with("no blobpool")
            .with("no proofs")
            .with("all delivered")
    });
    let (numbers, failures, checked) = (
        Mutex::new(
            numbers()
                .map(Case::draw)
                .chain(once_failed.chain(RARE.map(Case::draw)).filter(|_| numbers().start == 0)),
        ),
        Mutex::new(Vec::new()),
        Mutex::new(BTreeSet::new()),
    );
    let next = || numbers.lock().expect("no panic").next();
    let work = || {
        // Shared, so that contracts are deployed and equal blocks are executed once.
        let resources = Resources::default();
        for case in std::iter::from_fn(next) {
            let check = || relations::check(&case, folder.path(), &resources);
            let panicked = |_| Err("a panic, printed above".to_owned());
            match catch_unwind(AssertUnwindSafe(check)).unwrap_or_else(panicked) {
                Ok(names) => checked.lock().expect("no panic").extend(names),
                Err(problem) => failures.lock().expect("no panic").push((case, problem)),
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let mut failures = failures.into_inner().expect("no panic");
    failures.sort_by_key(|(case, _)| case.number);
    let describe = |(at, (case, problem)): (usize, &(Case, String))| {
        let scenario = if at < PRINTED { case.text() } else { String::new() };
        format!("case {} {:?}: {problem}\n{scenario}", case.number, case.choices)
    };
    assert!(failures.is_empty(), "\n{}", failures.iter().enumerate().map(describe).collect::<String>());
    if self::numbers().count() as u64 >= DEFAULT_CASES {
        let checked = checked.into_inner().expect("no panic");
        let idle: Vec<_> = relations::RELATIONS
            .iter()
            .filter(|(name, _)| !checked.contains(name))
            .map(|(name, _)| name)
            .collect();
        assert!(idle.is_empty(), "relations that applied to no scenario: {idle:?}");
    }
}
