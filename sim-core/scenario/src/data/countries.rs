//! Countries by English name or ISO 3166-1 code.

use super::{Once, once, parse};
use std::collections::BTreeMap;
use std::sync::OnceLock;

const COUNTRIES_FILE: &str = include_str!("../../../data/network/countries.ron");

/// A country or territory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Country {
    /// ISO 3166-1 alpha-2 code.
    pub code: String,
    pub name: String,
    /// Its most populous city, thousandths of a degree north and east.
    pub at_mdeg: (i32, i32),
}

/// The country with this name, alpha-2 code or alpha-3 code. Case, accents and punctuation do not matter.
pub(crate) fn country(name: &str) -> Option<&'static Country> {
    type Row = (String, String, Vec<String>, i32, i32);
    static BY_NAME: Once<BTreeMap<String, Country>> = OnceLock::new();
    let by_name = once(&BY_NAME, || {
        let mut by_name = BTreeMap::new();
        for (code, alpha3, names, north, east) in parse::<Vec<Row>>("countries", COUNTRIES_FILE)? {
            let country = Country { code, name: names[0].clone(), at_mdeg: (north, east) };
            for name in names.iter().chain([&country.code, &alpha3]) {
                let other = by_name.insert(key(name), country.clone());
                debug_assert!(other.is_none_or(|other| other == country), "two countries are called {name}");
            }
        }
        Ok(by_name)
    });
    by_name.expect("the embedded countries are read by a test").get(&key(name))
}

fn key(name: &str) -> String {
    let name = name.to_lowercase();
    let words: Vec<&str> =
        name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let letters = words.iter().flat_map(|word| match *word {
        "the" | "and" if words.len() > 1 => "".chars(),
        "st" if words.len() > 1 => "saint".chars(),
        word => word.chars(),
    });
    let unaccented = |letter| match letter {
        'å' | 'ã' => 'a',
        'ç' => 'c',
        'é' => 'e',
        'í' => 'i',
        'ô' => 'o',
        'ü' => 'u',
        other => other,
    };
    letters.map(unaccented).collect()
}
