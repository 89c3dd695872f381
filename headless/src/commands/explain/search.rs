//! Finds the keys, metrics and built-in scenarios that mention a term, such as `FOCIL` or `EIP-7805`.

use sim_core::explain;
use sim_report::metrics;
use sim_scenario::shipped::Shipped;
use sim_scenario::{presets, reader};
use std::io::Write;

/// The most results of one kind that are printed with their descriptions.
const SHOWN_MAX: usize = 12;

/// Something that mentions the term.
struct Hit {
    name: String,
    /// The sentence that mentions it, or else the first one.
    sentence: String,
    /// The term is in its name.
    is_named: bool,
}

/// What was found, under a heading for each kind.
pub struct Results(Vec<(&'static str, Vec<Hit>)>);

/// The words of a text, in lower case and in the singular. `EIP-7805`, `eip7805` and `Eip7805` have the same two, and so have
/// `BlockStm` and `Block-STM`.
fn words(text: &str) -> Vec<String> {
    let (mut words, mut before) = (Vec::<String>::new(), ' ');
    for letter in text.chars() {
        let continues = before.is_alphanumeric()
            && before.is_numeric() == letter.is_numeric()
            && !(before.is_lowercase() && letter.is_uppercase());
        match words.last_mut() {
            _ if !letter.is_alphanumeric() => {}
            Some(word) if continues => word.extend(letter.to_lowercase()),
            _ => words.push(letter.to_lowercase().collect()),
        }
        before = letter;
    }
    words.iter_mut().filter(|word| word.len() > 3 && word.ends_with('s')).for_each(|word| _ = word.pop());
    words
}

/// Whether the term begins at a word of the text, however either is cut into words. A short term must also end with a word:
/// `censor` finds "censored", but `BAL` does not find "balance".
fn mentions(text: &str, term: &str) -> bool {
    let (text, term) = (words(text), words(term).concat());
    let begins = |rest: &[String]| {
        let mut joined = String::new();
        let is_long_enough = rest.iter().any(|word| {
            joined += word;
            joined.len() >= term.len()
        });
        let is_whole = joined.strip_suffix('s').unwrap_or(&joined) == term || joined == term;
        is_long_enough && (is_whole || term.len() >= 5 && joined.starts_with(&term))
    };
    !term.is_empty() && (0..text.len()).any(|at| begins(&text[at..]))
}

fn hit(name: &str, own_name: &str, description: &str, term: &str) -> Option<Hit> {
    let sentences = || description.split_inclusive(". ").map(str::trim);
    let is_named = mentions(own_name, term);
    let sentence =
        if is_named { sentences().next() } else { sentences().find(|sentence| mentions(sentence, term)) };
    Some(Hit { name: name.to_owned(), sentence: sentence?.to_owned(), is_named })
}

fn keys(term: &str) -> Vec<Hit> {
    let mut keys = explain::keys();
    // A group that several sections share is shown once, at its shortest path.
    keys.sort_by_key(|key| key.matches('.').count());
    let mut hits: Vec<(String, Hit)> = Vec::new();
    for explanation in keys.iter().filter_map(|key| explain::explain(key).ok()) {
        let last = explanation.path.rsplit('.').next().unwrap_or_default();
        let key_hit =
            hit(&explanation.path, last, &explanation.meaning, term).map(|hit| (last.to_owned(), hit));
        let choices = explanation.choices.iter().filter_map(|(choice, meaning)| {
            let choice = choice.split('(').next().unwrap_or_default();
            Some((choice.to_owned(), hit(&format!("{}: {choice}", explanation.path), choice, meaning, term)?))
        });
        for (name, hit) in key_hit.into_iter().chain(choices) {
            if hits.iter().all(|(known, other)| (known, &other.sentence) != (&name, &hit.sentence)) {
                hits.push((name, hit));
            }
        }
    }
    hits.into_iter().map(|(_, hit)| hit).collect()
}

/// Searches the names and the descriptions; `None` if nothing mentions the term.
pub fn search(term: &str) -> Option<Results> {
    let metrics = metrics::REGISTRY
        .iter()
        .filter_map(|metric| hit(metric.name(), metric.name(), &metric.meaning(), term));
    let presets =
        presets::all().filter_map(|preset| hit(preset.name, preset.name, &preset.description(), term));
    let scenarios = Shipped::all().filter_map(|scenario| {
        let matched =
            hit(scenario.name, scenario.name, &reader::head_comment(scenario.text).join(" "), term)?;
        Some(Hit { sentence: scenario.question()?, ..matched })
    });
    let mut kinds = vec![
        ("Keys", keys(term)),
        ("Metrics", metrics.collect()),
        ("Presets", presets.collect()),
        ("Scenarios", scenarios.collect()),
    ];
    kinds.retain(|(_, hits)| !hits.is_empty());
    kinds.iter_mut().for_each(|(_, hits)| hits.sort_by_key(|hit| !hit.is_named));
    (!kinds.is_empty()).then_some(Results(kinds))
}

impl Results {
    pub fn print(&self, term: &str, out: &mut dyn Write) -> std::io::Result<()> {
        for (kind, hits) in &self.0 {
            writeln!(out, "{kind} that mention \"{term}\":")?;
            let (shown, rest) = hits.split_at(hits.len().min(SHOWN_MAX));
            shown.iter().try_for_each(|hit| writeln!(out, "  {}\n      {}", hit.name, hit.sentence))?;
            if !rest.is_empty() {
                let names: Vec<&str> = rest.iter().map(|hit| &*hit.name).collect();
                writeln!(out, "  And also: {}.", names.join(", "))?;
            }
            writeln!(out)?;
        }
        writeln!(out, "`lightcone explain KEY` describes a key or a metric in full.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_term_is_found_however_it_is_spelt_but_not_inside_another_word() {
        for (text, term) in [
            ("FOCIL (EIP-7805) uses 16.", "eip7805"),
            ("FOCIL (EIP-7805) uses 16.", "7805"),
            ("inclusion_lists", "Inclusion list"),
            ("Block-STM", "BlockStm"),
            ("as in PeerDAS", "peerdas"),
            ("under ePBS", "EPBS"),
            ("censored accounts", "censor"),
            ("a BAL", "BALs"),
        ] {
            assert!(mentions(text, term), "{term} in {text}");
        }
        for (text, term) in [("its balance", "BAL"), ("global", "bal"), ("EIP-7805", "780"), ("text", "--")] {
            assert!(!mentions(text, term), "{term} in {text}");
        }
    }
}
