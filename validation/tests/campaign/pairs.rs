//! The first cases cover every pair of features that a scenario can have. `covering.txt` lists them, one per line.

use super::case::{Case, split_mix};
use super::features::{self, PRESETS};
use std::collections::BTreeSet;
use std::path::Path;

type Pair = [&'static str; 2];

/// A pair of features without a preset is refused if it is on all of these, which differ in links, gossip and consensus.
const GROUNDS: [&str; 3] = ["on ideal-ethereum", "on hotstuff", "on monad"];

/// The covering cases, numbered from 0.
pub fn covering() -> Vec<Case> {
    let case =
        |(number, line): (u64, &str)| Case::new(number, line.split(", ").map(features::named).collect());
    (0..).zip(include_str!("covering.txt").lines()).map(case).collect()
}

fn pairs_of(features: &[&'static str]) -> Vec<Pair> {
    let with_later = |a: usize| features[a + 1..].iter().map(move |b| [features[a], *b]);
    let pairs = (0..features.len()).flat_map(with_later);
    pairs.filter(|[a, b]| features::dimension(a) != features::dimension(b)).collect()
}

/// The smallest case with a pair; `None` if scenarios refuse the pair, or say that one of its features has no effect.
fn smallest(number: u64, pair: Pair, folder: &Path) -> Option<Case> {
    let grounds = if PRESETS.contains(&pair[0]) { &pair[..1] } else { &GROUNDS };
    // A pair that needs a third feature is tried with each that would do.
    let with_needed = |feature: &'static str| {
        features::needs(feature).iter().map(move |third| vec![*third, pair[0], pair[1]])
    };
    let ways: Vec<Vec<&str>> =
        [pair.to_vec()].into_iter().chain(pair.into_iter().flat_map(with_needed)).collect();
    grounds
        .iter()
        .find_map(|preset| ways.iter().find_map(|way| Case::new(number, vec![preset]).adding(way, folder)))
}

/// A case with the first of the open pairs that is not refused, to which the features that cover most others are added.
fn next_case(number: u64, open: &mut BTreeSet<Pair>, folder: &Path) -> Option<Case> {
    // Pairs of the large dimensions come first, because a case holds only one of them.
    let size = |feature: &str| features::DIMENSIONS[features::dimension(feature)].features.len();
    let mut case = loop {
        let pair = *open.iter().max_by_key(|[a, b]| size(a) * size(b))?;
        match smallest(number, pair, folder) {
            Some(case) => break case,
            None => open.remove(&pair),
        };
    };
    let mut candidates: Vec<(u64, &str)> = (0..).map(split_mix(number)).zip(features::all()).collect();
    loop {
        let gain = |feature: &'static str| {
            let all = features::adding(&case.features, feature).filter(|all| all.len() > case.features.len());
            let is_open = |present: &&&str| {
                open.contains(&[**present, feature]) || open.contains(&[feature, **present])
            };
            all.map_or(0, |all| all.iter().filter(is_open).count())
        };
        candidates.sort_by_cached_key(|(lot, feature)| (gain(feature), *lot));
        let Some((_, best)) = candidates.pop().filter(|(_, feature)| gain(feature) > 0) else {
            return Some(case);
        };
        case = case.adding(&[best], folder).unwrap_or(case);
    }
}

/// `LIGHTCONE_BLESS=1` drops the cases that scenarios now refuse, and adds cases for the pairs that are missing.
#[test]
fn every_pair_of_features_is_covered_or_refused() {
    let (folder, is_blessed) = (super::folder(), std::env::var_os("LIGHTCONE_BLESS").is_some());
    let mut open: BTreeSet<Pair> = pairs_of(&features::all().collect::<Vec<_>>()).into_iter().collect();
    let mut cases: Vec<Case> = Vec::new();
    let keep = |cases: &mut Vec<Case>, open: &mut BTreeSet<Pair>, case: Case| {
        pairs_of(&case.features).iter().for_each(|pair| _ = open.remove(pair));
        cases.push(case);
    };
    for case in covering() {
        let case = Case::new(cases.len() as u64, case.features);
        match case.refusal(folder.path()) {
            None => keep(&mut cases, &mut open, case),
            Some(refusal) => assert!(is_blessed, "case {} {:?}: {refusal}", case.number, case.features),
        }
    }
    open.retain(|pair| smallest(cases.len() as u64, *pair, folder.path()).is_some());
    assert!(
        open.is_empty() || is_blessed,
        "neither covered nor refused; LIGHTCONE_BLESS=1 adds cases: {open:?}"
    );
    while let Some(case) = next_case(cases.len() as u64, &mut open, folder.path()) {
        keep(&mut cases, &mut open, case);
    }
    let unused: Vec<_> =
        features::all().filter(|feature| !cases.iter().any(|case| case.has(feature))).collect();
    assert!(unused.is_empty(), "every scenario refuses {unused:?}");
    if is_blessed {
        let lines: String = cases.iter().map(|case| case.features.join(", ") + "\n").collect();
        std::fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/campaign/covering.txt"), lines)
            .expect("written");
    }
}
