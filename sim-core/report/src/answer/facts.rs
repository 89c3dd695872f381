//! Numbers with their wording, and the rule for comparing them between two runs.
//!
//! A [`Fact`] is a clause of a sentence: users `wait` `23.1 s` `for their sequencer's confirmation`. Its constructors
//! take plain numbers, so that callers with other sources get the same wording.

use serde::Serialize;
use sim_model::records::format::{count, duration, three_digits};

/// Relative differences up to this are ignored.
const TOLERANCE: f64 = 0.1;
/// The maximum number of differences reported per arm.
const DIFFERENCES_MAX: usize = 3;

/// A number that readers compare, as a clause.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Fact {
    /// A short label that precedes the value: `wait`. It identifies the fact across runs.
    pub what: &'static str,
    /// What comes before the value in a sentence: `wait`.
    pub verb: &'static str,
    /// The formatted value.
    pub value: String,
    /// What comes after it.
    pub rest: String,
    /// The value in `unit`; `None`: it was not reached within the run.
    pub number: Option<f64>,
    /// `s`, `eth`, or `1` for shares and factors.
    pub unit: &'static str,
    /// Differences up to this are ignored, in `unit`.
    #[serde(skip)]
    slack: f64,
    /// Whether it is reported only if it differs.
    #[serde(skip)]
    quiet: bool,
}

impl Fact {
    /// A time, ns; `None`: it was not over when the run ended.
    pub fn time(what: &'static str, verb: &'static str, ns: Option<u64>, rest: impl Into<String>) -> Self {
        let value =
            ns.map_or_else(|| "an unknown time (not measured because the run ended first)".to_owned(), time);
        let number = ns.map(|ns| ns as f64 / 1e9);
        Self { what, verb, value, rest: rest.into(), number, unit: "s", slack: 0.0, quiet: false }
    }

    /// The same time, unless it `grows` with the length of the run.
    #[must_use]
    pub fn unless_unbounded(self, grows: bool) -> Self {
        if grows { Self { value: "longer and longer".to_owned(), number: None, ..self } } else { self }
    }

    /// A share of cases, rounded to 1 %. Differences below 2 points are ignored, and a share below 1 % is not reported.
    pub fn share(what: &'static str, verb: &'static str, share: f64, rest: impl Into<String>) -> Self {
        let quiet = share < 0.01;
        let value = if quiet && share > 0.0 { "< 1 %".to_owned() } else { percent(share) };
        Self { what, verb, value, rest: rest.into(), number: Some(share), unit: "1", slack: 0.02, quiet }
    }

    /// A fraction of a value, such as the cost of a swap. Differences below 0.02 % are ignored.
    pub fn part(what: &'static str, verb: &'static str, part: f64, rest: impl Into<String>) -> Self {
        let (value, quiet) = (percent(part), part < 0.000_05);
        Self { what, verb, value, rest: rest.into(), number: Some(part), unit: "1", slack: 0.0002, quiet }
    }

    /// An amount of ether, wei.
    pub fn ether(what: &'static str, verb: &'static str, wei: f64, rest: impl Into<String>) -> Self {
        let number = Some(wei / 1e18);
        Self {
            what,
            verb,
            value: ether(wei),
            rest: rest.into(),
            number,
            unit: "eth",
            slack: 0.0,
            quiet: false,
        }
    }

    /// A number with custom wording.
    pub fn worded(
        what: &'static str,
        verb: &'static str,
        value: String,
        number: f64,
        rest: impl Into<String>,
    ) -> Self {
        Self {
            what,
            verb,
            value,
            rest: rest.into(),
            number: Some(number),
            unit: "1",
            slack: 0.0,
            quiet: false,
        }
    }

    /// Whether it differs enough from another run's to be reported.
    pub fn differs(&self, other: &Self) -> bool {
        match (self.number, other.number) {
            (Some(a), Some(b)) => (a - b).abs() > (TOLERANCE * a.abs().max(b.abs())).max(self.slack),
            (a, b) => a.is_some() != b.is_some(),
        }
    }

    fn clause(&self) -> String {
        let space = if self.rest.is_empty() { "" } else { " " };
        format!("{} {}{space}{}", self.verb, self.value, self.rest)
    }

    /// `wait 1.13 s (base: 23.1 s)`; with the text after the value if that differs from the baseline's.
    fn against(&self, base: &Self) -> String {
        let rest = if self.rest == base.rest { String::new() } else { format!(" {}", self.rest) };
        format!("{} {}{rest} (base: {})", self.what, self.value, base.value)
    }

    /// `wait 1.13 s`, if the baseline has no such fact.
    fn alone(&self) -> String {
        format!("{} {}", self.what, self.value)
    }
}

/// A run's facts about one subject.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Statement {
    /// The subject, in the plural: `users`.
    pub subject: String,
    /// The facts, the most important first.
    pub facts: Vec<Fact>,
}

impl Statement {
    /// A statement.
    pub fn new(subject: impl Into<String>, facts: impl IntoIterator<Item = Fact>) -> Self {
        Self { subject: subject.into(), facts: facts.into_iter().collect() }
    }

    /// As a sentence; `None` where there is nothing to say.
    pub fn sentence(&self) -> Option<String> {
        let clauses: Vec<String> = self.facts.iter().filter(|fact| !fact.quiet).map(Fact::clause).collect();
        (!clauses.is_empty()).then(|| format!("{} {}.", capital(&self.subject), list(&clauses)))
    }

    fn fact(&self, what: &str) -> Option<&Fact> {
        self.facts.iter().find(|fact| fact.what == what)
    }
}

/// An arm's differences from the baseline, the most important first.
pub fn differences(base: &[Statement], arm: &[Statement]) -> Vec<String> {
    let mut told = Vec::new();
    for statement in arm {
        let before = base.iter().find(|other| other.subject == statement.subject);
        // Name the subject if others have facts of the same name.
        let others = |fact: &Fact| arm.iter().filter(|other| other.fact(fact.what).is_some()).count() > 1;
        for fact in &statement.facts {
            let text = match before.and_then(|before| before.fact(fact.what)) {
                Some(before) if fact.differs(before) => fact.against(before),
                None if !fact.quiet => fact.alone(),
                _ => continue,
            };
            told.push(if others(fact) { format!("{}: {text}", statement.subject) } else { text });
        }
    }
    told.truncate(DIFFERENCES_MAX);
    told
}

/// `a`, `a and b`, `a, b and c`.
pub fn list(parts: &[String]) -> String {
    match parts {
        [] => String::new(),
        [only] => only.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// Capitalises the first letter.
pub fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// Formats a time, from nanoseconds to days.
pub fn time(ns: u64) -> String {
    const MINUTE: f64 = 60e9;
    const UNITS: [(f64, &str); 3] = [(1_440.0 * MINUTE, "days"), (60.0 * MINUTE, "h"), (MINUTE, "min")];
    let large = UNITS.iter().find(|(unit, _)| ns as f64 >= 2.0 * unit);
    large.map_or_else(|| duration(ns), |(unit, name)| format!("{} {name}", three_digits(ns as f64 / unit)))
}

/// Formats a share as a percentage with at least two digits: `0.33 %`, `2.1 %`, `41 %`.
pub fn percent(part: f64) -> String {
    let value = part * 100.0;
    match value.abs() {
        0.0 => "0 %".to_owned(),
        size if size < 0.005 => "< 0.01 %".to_owned(),
        size if size < 0.995 => format!("{value:.2} %"),
        size if size < 9.95 => format!("{value:.1} %"),
        _ => format!("{value:.0} %"),
    }
}

/// Formats an amount of ether: `0.0029 ETH`, `35.0 gwei`, `12 wei`.
pub fn ether(wei: f64) -> String {
    if wei >= 1e15 {
        format!("{} ETH", three_digits(wei / 1e18))
    } else if wei >= 1e12 {
        format!("{} gwei", count((wei / 1e9) as u64))
    } else if wei >= 1e7 {
        format!("{} gwei", three_digits(wei / 1e9))
    } else {
        format!("{} wei", count(wei as u64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECEIPT: &str = "for their sequencer's confirmation";

    fn users(wait_ns: Option<u64>, unserved: f64) -> Statement {
        let wait = Fact::time("wait", "wait", wait_ns, RECEIPT);
        Statement::new("users", [wait, Fact::share("not served", "are not served in", unserved, "of cases")])
    }

    #[test]
    fn statements_read_as_sentences_and_leave_out_what_did_not_happen() {
        let base = users(Some(23_100_000_000), 0.41);
        let expected =
            "Users wait 23.1 s for their sequencer's confirmation and are not served in 41 % of cases.";
        assert_eq!(base.sentence().as_deref(), Some(expected));
        assert_eq!(
            users(None, 0.001).sentence().as_deref(),
            Some(
                "Users wait an unknown time (not measured because the run ended first) for their sequencer's confirmation."
            )
        );
        assert_eq!(Statement::new("users", []).sentence(), None);
    }

    #[test]
    fn arms_tell_what_they_change_against_the_base() {
        let base = [users(Some(23_100_000_000), 0.41)];
        let told = |arm: Statement| differences(&base, &[arm]);
        let expected = ["wait 1.13 s (base: 23.1 s)", "not served 0 % (base: 41 %)"];
        assert_eq!(told(users(Some(1_130_000_000), 0.0)), expected);
        assert_eq!(told(users(Some(1_130_000_000), 0.003))[1], "not served < 1 % (base: 41 %)");
        assert!(told(users(Some(24_500_000_000), 0.405)).is_empty());
        assert_eq!(
            told(users(None, 0.41)),
            ["wait an unknown time (not measured because the run ended first) (base: 23.1 s)"]
        );
    }

    #[test]
    fn numbers_of_the_same_name_are_told_with_whose_they_are() {
        let waiting = |name: &str, seconds: u64| {
            Statement::new(name, [Fact::time("wait", "wait", Some(seconds * 1_000_000_000), RECEIPT)])
        };
        let told = differences(&[waiting("a", 2), waiting("b", 2)], &[waiting("a", 9), waiting("b", 2)]);
        assert_eq!(told, ["a: wait 9.00 s (base: 2.00 s)"]);
    }

    #[test]
    fn what_an_arm_waits_for_is_told_where_it_is_something_else() {
        let wait = |seconds: u64, rest: &str| {
            [Statement::new("users", [Fact::time("wait", "wait", Some(seconds * 1_000_000_000), rest)])]
        };
        let told = differences(&wait(2, "for a receipt"), &wait(9, "for a block"));
        assert_eq!(told, ["wait 9.00 s for a block (base: 2.00 s)"]);
    }

    #[test]
    fn times_parts_and_amounts_read_as_people_say_them() {
        let times = [90, 600, 9_000, 604_800].map(|seconds| time(seconds * 1_000_000_000));
        assert_eq!(times, ["90.0 s", "10.0 min", "2.50 h", "7.00 days"]);
        let parts = [0.0, 0.000_01, 0.0033, 0.021, 0.412].map(percent);
        assert_eq!(parts, ["0 %", "< 0.01 %", "0.33 %", "2.1 %", "41 %"]);
        assert_eq!(
            [2.9e15, 1.274e12, 35e9, 12.0].map(ether),
            ["0.0029 ETH", "1,274 gwei", "35.0 gwei", "12 wei"]
        );
        assert_eq!(list(&["a", "b", "c"].map(str::to_owned)), "a, b and c");
    }
}
