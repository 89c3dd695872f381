//! What to check before trusting the numbers: each warning once, with the runs that it is about.

use crate::analysis::Analysis;
use crate::measure::ArmSummary;
use crate::precision::is_tail;
use crate::warnings::{RunWarningKind, few_blocks, never_verified};
use maud::{Html, html};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format::prose;
use sim_model::records::warnings::RunWarning;
use std::fmt::Write;

/// Arms named one by one; more are counted.
const NAMED: usize = 6;
/// A longer list of runs follows its warning, so that the reader first learns what happened.
const PLACES_BEFORE: usize = 100;

/// A run's name and its warnings.
pub type Warned = (String, Vec<RunWarning>);

/// The warnings of all arms, the most serious kinds first. Those that differ only in their numbers are merged, with the range of each.
pub fn told(analysis: &Analysis) -> Vec<String> {
    together(&analysis.arms.iter().map(|arm| (arm.name.clone(), arm.warnings.clone())).collect::<Vec<_>>())
}

/// Whether the terminal shows warnings of this kind: the serious ones, and the one that the model error may not apply.
pub fn is_printed(kind: RunWarningKind) -> bool {
    kind.is_serious() || kind == RunWarningKind::LargeMessages
}

/// The part of [`told`] that the terminal shows.
pub fn printed(analysis: &Analysis) -> Vec<String> {
    let of_arm = |arm: &ArmSummary| -> Warned {
        (arm.name.clone(), arm.warnings.iter().filter(|warning| is_printed(warning.kind)).cloned().collect())
    };
    together(&analysis.arms.iter().map(of_arm).collect::<Vec<_>>())
}

/// [`told`] in two parts: the warnings, and the remarks that no reader has to check. An arm has one warning about undelivered blocks,
/// one about few blocks only if the answer is a tail percentile, and one about extrapolation only if the baseline has none.
pub fn with_remarks(analysis: &Analysis) -> [Vec<String>; 2] {
    let is_of_tail = analysis.table.main_metric().is_none_or(is_tail);
    let of_base = analysis.arms.first().map_or(&[][..], |base| &base.warnings);
    let split = |arm: &ArmSummary| {
        let all = arm.warnings.clone();
        let first_undelivered = all.iter().find(|warning| warning.kind == RunWarningKind::Undelivered);
        let undelivered = never_verified(arm).or_else(|| first_undelivered.cloned());
        let (warnings, remarks) = all.into_iter().partition(|warning| match warning.kind {
            RunWarningKind::Undelivered => Some(warning) == undelivered.as_ref(),
            RunWarningKind::SmallSample => is_of_tail || *warning != few_blocks(arm),
            RunWarningKind::Extrapolated => !of_base.contains(warning),
            kind => !kind.is_remark(),
        });
        ((arm.name.clone(), warnings), (arm.name.clone(), remarks))
    };
    let (warnings, remarks): (Vec<Warned>, Vec<Warned>) = analysis.arms.iter().map(split).unzip();
    [together(&warnings), together(&remarks)]
}

/// Like [`told`], for runs of which several have one name, such as the seeds of a sweep's point. A warning says how many runs have it.
pub fn of_runs(runs: &[Warned]) -> Vec<RunWarning> {
    let is_one_place = runs.iter().all(|(name, _)| *name == runs[0].0);
    let warning = |shared: &Shared<'_>| {
        let mut places: Vec<&str> = shared.arms.iter().map(|run| runs[*run].0.as_str()).collect();
        places.dedup();
        let places = listed(&places, "; ");
        let text = match (shared.arms.len(), runs.len()) {
            (some, all) if some == all => shared.text(),
            (some, all) if is_one_place => format!("In {some} of {all} runs: {}", shared.text()),
            (some, all) if places.len() > PLACES_BEFORE => {
                format!("In {some} of {all} runs: {} Affected: {places}.", shared.text())
            }
            (some, all) => format!("In {some} of {all} runs ({places}): {}", shared.text()),
        };
        RunWarning::new(shared.kind, text)
    };
    shared(runs).iter().map(warning).collect()
}

/// A list of warnings for a page; nothing if there are none.
pub fn markup<W: ToString>(warnings: &[W]) -> Html {
    html! {
        @if !warnings.is_empty() {
            div.warnings {
                strong { "Check before you trust the numbers" }
                ul { @for warning in warnings { li { (prose(&warning.to_string())) } } }
            }
        }
    }
}

/// A warning that some arms share except for its numbers.
struct Shared<'a> {
    kind: RunWarningKind,
    words: Vec<&'a str>,
    /// Positions of the arms.
    arms: Vec<usize>,
    /// Minimum and maximum of each number between the words.
    ranges: Vec<[&'a str; 2]>,
}

fn shared(arms: &[Warned]) -> Vec<Shared<'_>> {
    let mut groups: Vec<Shared<'_>> = Vec::new();
    for (arm, (_, warnings)) in arms.iter().enumerate() {
        for RunWarning { kind, message } in warnings {
            let (words, numbers) = parts(message);
            // Two similar warnings of one arm are not merged.
            match groups
                .iter_mut()
                .find(|s| s.kind == *kind && s.words == words && s.arms.last() != Some(&arm))
            {
                Some(shared) => {
                    shared.arms.push(arm);
                    for (range, number) in shared.ranges.iter_mut().zip(numbers) {
                        if value(number) < value(range[0]) {
                            range[0] = number;
                        } else if value(number) > value(range[1]) {
                            range[1] = number;
                        }
                    }
                }
                None => {
                    let ranges = numbers.into_iter().map(|number| [number; 2]).collect();
                    groups.push(Shared { kind: *kind, words, arms: vec![arm], ranges });
                }
            }
        }
    }
    groups.cold_sort_by_key(|shared| shared.kind);
    groups
}

fn together(arms: &[Warned]) -> Vec<String> {
    shared(arms).iter().map(|shared| format!("{}{}", about(arms, &shared.arms), shared.text())).collect()
}

fn listed(names: &[&str], separator: &str) -> String {
    let more = (names.len() > NAMED).then(|| format!("{} more", names.len() - NAMED));
    names.iter().copied().take(NAMED).chain(more.as_deref()).collect::<Vec<_>>().join(separator)
}

impl Shared<'_> {
    fn text(&self) -> String {
        let mut text = String::new();
        let mut ranges = self.ranges.iter();
        for words in &self.words {
            text.push_str(words);
            let _ = match ranges.next() {
                Some([low, high]) if low == high => write!(text, "{low}"),
                Some([low, high]) => write!(text, "{low} to {high}"),
                None => Ok(()),
            };
        }
        text
    }
}

/// The affected arms, as the prefix of a line; empty for a single run.
fn about(arms: &[Warned], about: &[usize]) -> String {
    let named =
        |list: &[usize]| listed(&list.iter().map(|arm| arms[*arm].0.as_str()).collect::<Vec<_>>(), ", ");
    let others: Vec<usize> = (0..arms.len()).filter(|arm| !about.contains(arm)).collect();
    match (about.len(), others.len()) {
        _ if arms.len() < 2 => String::new(),
        (_, 0) => "all arms: ".to_owned(),
        (1, _) => format!("{}: ", named(about)),
        (some, rest) if rest < some => format!("all arms but {}: ", named(&others)),
        (some, _) => format!("{some} arms ({}): ", named(about)),
    }
}

/// A text cut into words and the numbers between them; there is one piece of words more than there are numbers.
fn parts(text: &str) -> (Vec<&str>, Vec<&str>) {
    let (mut words, mut numbers) = (Vec::new(), Vec::new());
    let bytes = text.as_bytes();
    let digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    let (mut from, mut at) = (0, 0);
    while at < bytes.len() {
        // `p95` is a word.
        let begins = digit(at) && !text[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_');
        if !begins {
            at += 1;
            continue;
        }
        let start = at;
        while digit(at) || matches!(bytes.get(at), Some(b',' | b'.')) && digit(at + 1) {
            at += 1;
        }
        words.push(&text[from..start]);
        numbers.push(&text[start..at]);
        from = at;
    }
    words.push(&text[from..]);
    (words, numbers)
}

fn value(number: &str) -> f64 {
    number.replace(',', "").parse().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warned(arms: &[(&str, &[&str])]) -> Vec<Warned> {
        let typed =
            |texts: &[&str]| texts.iter().map(|text| RunWarning::new(RunWarningKind::Other, *text)).collect();
        arms.iter().map(|(name, texts)| ((*name).to_owned(), typed(texts))).collect()
    }

    fn told(arms: &[(&str, &[&str])]) -> Vec<String> {
        together(&warned(arms))
    }

    #[test]
    fn the_most_serious_warning_comes_first_and_counts_its_runs() {
        let few = RunWarning::new(RunWarningKind::SmallSample, "Only 4 blocks.");
        let stalled = |prefix: &str| RunWarning::new(RunWarningKind::Stalled, format!("{prefix}It stalled."));
        let both = ("2x".to_owned(), vec![few.clone(), stalled("")]);
        let runs = [("1x".to_owned(), vec![few.clone()]), both.clone(), both];
        assert_eq!(of_runs(&runs), [stalled("In 2 of 3 runs (2x): "), few]);
        let runs = [(String::new(), vec![stalled("")]), (String::new(), Vec::new())];
        assert_eq!(of_runs(&runs), [stalled("In 1 of 2 runs: ")]);
        let long = "a".repeat(PLACES_BEFORE + 1);
        let message = &of_runs(&[(long.clone(), vec![stalled("")]), (String::new(), Vec::new())])[0].message;
        assert!(message.find("stalled") < message.find(&long), "{message}");
    }

    #[test]
    fn a_warning_stands_once_with_its_arms() {
        let (cores, rough) = ("more cores than were measured", "Only 4 blocks: tails are rough.");
        let arms: [(&str, &[&str]); 4] =
            [("base", &[cores, rough]), ("2x", &[rough]), ("3x", &[rough, "late"]), ("4x", &[cores, rough])];
        let expected = [
            "2 arms (base, 4x): more cores than were measured",
            "all arms: Only 4 blocks: tails are rough.",
            "3x: late",
        ];
        assert_eq!(told(&arms), expected);
        assert_eq!(told(&[("base", &["late"])]), ["late"]);
        let most: [(&str, &[&str]); 3] = [("base", &[]), ("2x", &["late"]), ("3x", &["late"])];
        assert_eq!(told(&most), ["all arms but base: late"]);
    }

    #[test]
    fn numbers_that_differ_become_a_range() {
        let arms: [(&str, &[&str]); 3] = [
            ("base", &["1,200 of 2,000 blocks were late at p95"]),
            ("2x", &["90 of 2,000 blocks were late at p95"]),
            ("3x", &["100 of 2,000 blocks were late at p95", "7 of 2,000 blocks were late at p95"]),
        ];
        let expected = [
            "all arms: 90 to 1,200 of 2,000 blocks were late at p95",
            "3x: 7 of 2,000 blocks were late at p95",
        ];
        assert_eq!(told(&arms), expected);
    }
}
