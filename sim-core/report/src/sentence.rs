//! The answer of a run in one sentence, with which the terminal, the report, the GUI and Python begin.

use super::analysis::Analysis;
use super::answer::facts::{capital, list};
use super::bottleneck::{Bottleneck, NONE, UNRESOLVED};
use super::metrics::{Metric, Missing};
use super::outcome::{ArmRow, Estimate, OutcomeTable, TROUBLE, TROUBLES};
use super::seeds::Resolution;
use sim_model::model::metrics::Better;
use sim_model::model::notes::Notes;
use sim_model::records::format::visible;

/// The words by which a question asks for the bottleneck.
const ASKING: [&str; 3] = ["bottleneck", "what limits", "what stops"];

/// A change in the other direction is named if it is at least this share of the largest.
const OPPOSED: f64 = 0.5;

const ONE_SEED: &str = " (one seed, so it may be noise)";

impl Analysis {
    /// The answer in one sentence: the metric, its value in the baseline, and the largest significant change among the arms. The
    /// question in `comment`, the scenario's header, can ask for the bottleneck, and for arms by their names in double quotes.
    pub fn sentence(&self, comment: &str) -> String {
        let Some(answer) = sentence(&self.table, &self.bottleneck, comment) else {
            return self.answer.headline.clone();
        };
        let open = self.resolution.as_ref().and_then(Resolution::sentence);
        let answer = answer + &open.map_or_else(String::new, |open| format!(" {open}"));
        if self.refitted_arms.is_empty() {
            return answer;
        }
        let names: Vec<String> =
            self.refitted_arms.iter().map(|name| format!("\"{}\"", visible(name))).collect();
        format!(
            "{answer} The appeals are fitted again for {}, where today is described differently.",
            list(&names)
        )
    }

    /// Whether its metric can have a bottleneck. One without a better direction, such as a market share, cannot.
    pub fn has_bottleneck(&self) -> bool {
        self.table.main_metric().is_some_and(|metric| metric.better != Better::Neither)
    }
}

fn sentence(table: &OutcomeTable, bottleneck: &Bottleneck, comment: &str) -> Option<String> {
    let (metric, (base, arms)) = (table.main_metric()?, table.arms.split_first()?);
    let base_estimate = &base.estimates[0];
    let value = predicate(metric, base_estimate);
    let question = Notes::of(comment).question.replace(['“', '”'], "\"");
    let (asked, others): (Vec<&ArmRow>, Vec<&ArmRow>) =
        arms.iter().partition(|row| question.contains(&format!("\"{}\"", row.arm)));
    let result = match base_estimate.mean {
        _ if arms.is_empty() => value,
        None => format!("{value} in the baseline, {}", without_base(metric, base_estimate, arms, &asked)),
        _ if asked.is_empty() => {
            format!("{value} in the baseline, and {}", changes(metric, &others, arms.len()))
        }
        _ => format!("{value} in the baseline{}", asked_for(metric, &asked, &others)),
    };
    let question = question.to_lowercase();
    let is_asked = metric.better != Better::Neither && ASKING.iter().any(|words| question.contains(words));
    let whose = if asked.is_empty() { "the" } else { "the baseline's" };
    let opening = match (bottleneck.measured, bottleneck.resource == NONE) {
        _ if !is_asked => String::new(),
        (false, _) if bottleneck.resource == UNRESOLVED => String::new(),
        (true, false) if bottleneck.has_one_seed() => {
            format!("one seed suggests that {whose} bottleneck is {}: ", bottleneck.name())
        }
        (true, true) if bottleneck.has_one_seed() => String::new(),
        (true, false) => format!("{whose} bottleneck is {}: ", bottleneck.name()),
        (true, true) => format!("no resource is {whose} bottleneck: "),
        (false, false) => format!("{whose} estimated bottleneck is {}: ", bottleneck.name()),
        // That nothing is saturated does not show that nothing would help.
        (false, true) => String::new(),
    };
    let but = other_failure(table, &asked).unwrap_or_default();
    let is_too_short = table.arms.iter().all(|row| row.estimates[0].missing == Some(Missing::Censored));
    let advice = if is_too_short { " The run ends too soon, so raise `run.blocks`." } else { "" };
    Some(capital(&format!("{opening}the {} {result}{but}.{advice}", metric.label())))
}

/// A clause on another kind of failure that is frequent where the one that was asked about is rare, because "0 %" alone reads as a
/// healthy chain. It is about the baseline, or else the worst of the `asked` arms, or else the worst of all.
fn other_failure(table: &OutcomeTable, asked: &[&ArmRow]) -> Option<String> {
    let mut failures = table.metrics.iter().enumerate().filter(|(_, metric)| TROUBLES.contains(metric));
    failures.next().filter(|(column, _)| *column == 0)?;
    let rows: Vec<&ArmRow> = table.arms.iter().collect();
    let worst = |rows: &[&ArmRow]| {
        let cells = failures.clone().flat_map(|column| rows.iter().map(move |row| (column, *row)));
        let frequent = cells.filter_map(|((column, metric), row)| {
            let (main_mean, other) = (row.estimates[0].mean?, row.estimates[column].mean?);
            (main_mean <= TROUBLE && other > TROUBLE).then_some((other, column, metric, row))
        });
        let (_, column, metric, row) = frequent.max_by(|a, b| a.0.total_cmp(&b.0))?;
        let place = match table.arms.len() {
            1 => String::new(),
            _ if row.arm == table.arms[0].arm => " in the baseline".to_owned(),
            _ => format!(" with {}", quoted(row)),
        };

        Some(format!("; however, the {} is {}{place}", metric.label(), row.estimates[column].text(metric)))
    };
    [&rows[..1], asked, &rows[1..]].into_iter().find_map(worst)
}

/// What follows the name of a metric in a sentence: `is 5 ms`, or why it has no value.
pub fn predicate(metric: &Metric, estimate: &Estimate) -> String {
    format!("{} {}", if estimate.mean.is_some() { "is" } else { lack(estimate) }, in_words(metric, estimate))
}

fn lack(estimate: &Estimate) -> &'static str {
    match estimate.is_unbounded() {
        true if estimate.keeping_up.is_some() => "is unresolved without longer runs",
        true => "grows without bound",
        false => "has no value",
    }
}

/// A value with its interval, or in parentheses why there is none.
fn in_words(metric: &Metric, estimate: &Estimate) -> String {
    if estimate.mean.is_some() { estimate.text(metric) } else { format!("({})", estimate.text(metric)) }
}

fn quoted(row: &ArmRow) -> String {
    format!("\"{}\"", visible(&row.arm))
}

/// The largest difference that is significant, or that comes from one seed. The first of equal ones counts.
pub fn largest<T>(candidates: impl Iterator<Item = T>, estimate: impl Fn(&T) -> &Estimate) -> Option<T> {
    let size = |candidate: &T| estimate(candidate).difference.map_or(0.0, f64::abs);
    let counting = candidates
        .filter(|candidate| estimate(candidate).significant != Some(false) && size(candidate) > 0.0);
    counting.reduce(|best, candidate| if size(&candidate) > size(&best) { candidate } else { best })
}

/// A change as it follows "changes it by".
pub fn by(estimate: &Estimate, metric: &Metric) -> String {
    let text = estimate.change_text(metric);
    text.strip_prefix('x').map_or_else(|| text.clone(), |factor| format!("a factor of {factor}"))
}

/// An arm's value and its name.
fn item(metric: &Metric, row: &ArmRow) -> String {
    let estimate = &row.estimates[0];
    let lacks = match estimate.mean {
        Some(_) => "",
        None if estimate.keeping_up.is_some() => "unresolved ",
        None if estimate.is_unbounded() => "unbounded ",
        None => "without a value ",
    };
    let is_noise = estimate.significant == Some(false) && estimate.difference != Some(0.0);
    let noise = if is_noise { " (not significantly different from the baseline)" } else { "" };
    format!("{lacks}{} with {}{noise}", in_words(metric, estimate), quoted(row))
}

/// What the arms that the question names do to the metric. The `others` follow if one of them does more, or has no value.
fn asked_for(metric: &Metric, asked: &[&ArmRow], others: &[&ArmRow]) -> String {
    let (name, first) = (quoted(asked[0]), &asked[0].estimates[0]);
    let named = match first.mean {
        _ if asked.len() > 1 => {
            format!(", {}", list(&asked.iter().map(|row| item(metric, row)).collect::<Vec<_>>()))
        }
        None => format!(", and {}", item(metric, asked[0])),
        _ if first.difference == Some(0.0) => format!(", and {name} does not change it"),
        _ if first.significant == Some(false) => {
            format!(", and the change with {name} is {}", first.change_text(metric))
        }
        Some(mean) => {
            format!(", and {name} changes it by {}, to {}", by(first, metric), metric.format(mean))
        }
    };
    let most = |rows: &[&ArmRow]| {
        largest(rows.iter().map(|row| &row.estimates[0]), |estimate| estimate)
            .map(|estimate| (estimate.difference.map_or(0.0, f64::abs), estimate.significant.is_none()))
    };
    let ((own_size, is_doubtful), other) = (most(asked).unwrap_or_default(), most(others));
    let is_lost = others.iter().any(|row| row.estimates[0].mean.is_none());
    let rest = match is_lost || other.is_some_and(|(size, _)| size > own_size) {
        true => format!("; among the other arms, {}", changes(metric, others, asked.len() + others.len())),
        false => String::new(),
    };
    let doubt = if is_doubtful && !rest.ends_with(ONE_SEED) { ONE_SEED } else { "" };
    format!("{named}{rest}{doubt}")
}

/// What some of `count` arms do to a metric that has a value in the baseline. An arm without a value is never omitted.
fn changes(metric: &Metric, arms: &[&ArmRow], count: usize) -> String {
    let (valued, lost): (Vec<&ArmRow>, Vec<&ArmRow>) =
        arms.iter().partition(|row| row.estimates[0].mean.is_some());
    let others = if lost.is_empty() { "" } else { " other" };
    let change = match largest(valued.iter(), |row| &row.estimates[0]) {
        Some(row) => {
            let estimate = &row.estimates[0];
            let (which, doubt) = match (estimate.significant, count) {
                (Some(_), 1) => ("", ""),
                (Some(_), _) => (" largest significant", ""),
                (None, 1) => ("", ONE_SEED),
                (None, _) => (" largest", ONE_SEED),
            };
            let (text, value) =
                (estimate.change_text(metric), metric.format(estimate.mean.unwrap_or_default()));
            // The largest change alone would hide that another arm does nearly as much the other way.
            let ratio =
                |other: &ArmRow| other.estimates[0].difference.zip(estimate.difference).map(|(a, b)| a / b);
            let opposed = valued.iter().filter(|other| ratio(other).is_some_and(|ratio| ratio <= -OPPOSED));
            let but = largest(opposed, |other| &other.estimates[0]).map_or_else(String::new, |other| {
                format!(", whereas {} gives {}", quoted(other), other.estimates[0].change_text(metric))
            });
            format!("the{which} change is {text}, to {value} with {}{but}{doubt}", quoted(row))
        }
        None if valued.iter().all(|row| row.estimates[0].difference == Some(0.0)) => {
            format!("no{others} arm changes it")
        }
        None => format!("no{others} arm changes it significantly"),
    };
    let Some((first, more)) = lost.split_first() else { return change };
    let is_alike = more.iter().all(|row| lack(&row.estimates[0]) == lack(&first.estimates[0]));
    let and = if is_alike { " and" } else { ", and has no value with" };
    let more = match more.len() {
        0 => String::new(),
        1 => format!("{and} one more arm"),
        count => format!("{and} {count} more arms"),
    };
    let lacking = format!("it {} with {}{more}", predicate(metric, &first.estimates[0]), quoted(first));
    if valued.is_empty() { lacking } else { format!("{lacking}; {change}") }
}

/// The arms that the question names and the best one, for a metric that has no value in the baseline.
fn without_base(metric: &Metric, base: &Estimate, arms: &[ArmRow], asked: &[&ArmRow]) -> String {
    let sign = if metric.better == Better::More { -1.0 } else { 1.0 };
    let valued = arms.iter().filter_map(|row| Some((sign * row.estimates[0].mean?, row)));
    match valued.min_by(|a, b| a.0.total_cmp(&b.0)) {
        Some((_, best)) => {
            let named = asked.iter().copied().chain((!asked.contains(&best)).then_some(best));
            let (valued, lost): (Vec<&ArmRow>, Vec<&ArmRow>) =
                named.partition(|row| row.estimates[0].mean.is_some());
            let items: Vec<String> = valued.into_iter().chain(lost).map(|row| item(metric, row)).collect();
            format!("but is {}", list(&items))
        }
        None if base.is_unbounded() => {
            let rates = arms.iter().filter_map(|row| Some((row, row.estimates[0].growth.as_deref()?)));
            let slower = largest(rates.filter(|(_, growth)| growth.difference < Some(0.0)), |pair| pair.1);
            let slower = slower.map_or_else(String::new, |(row, growth)| {
                let doubt = if growth.significant.is_none() { ONE_SEED } else { "" };
                format!(", but {} changes its growth by {}{doubt}", quoted(row), by(growth, metric))
            });
            format!("and has a value in no arm{slower}")
        }
        None => "nor in any arm".to_owned(),
    }
}

/// A further sentence on fitted appeals, from [`has_appeals_of`](sim_model::model::Model::has_appeals_of).
pub fn on_appeals(are_kept: Option<bool>) -> &'static str {
    match are_kept {
        Some(true) => " The venues keep the appeals that are fitted to today.",
        Some(false) => " The appeals are fitted again, because today is described differently.",
        None => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::{self, Missing, Value, Values};

    /// The sentence of arms with these values by seed. A negative one is censored.
    fn of(name: &str, question: &str, arms: &[(&str, &[f64])]) -> String {
        let metric = metrics::find(name).unwrap();
        let run = |number: &f64| {
            let value =
                if *number < 0.0 { Value::Missing(Missing::Censored) } else { Value::Number(*number) };
            Values::default().with(metric, value)
        };
        let arms: Vec<_> = arms
            .iter()
            .map(|(name, numbers)| ((*name).to_owned(), numbers.iter().map(run).collect()))
            .collect();
        let mut bottleneck = Bottleneck::default();
        (bottleneck.resource, bottleneck.measured) = ("latency".to_owned(), true);
        sentence(&OutcomeTable::of(&[metric], &[], &arms), &bottleneck, &format!("Question: {question}"))
            .unwrap()
    }

    #[test]
    fn a_larger_change_that_is_not_significant_is_passed_over() {
        let (base, noisy) = (("base", &[99.0, 100.0, 101.0][..]), ("noisy", &[100.0, 200.0, 300.0][..]));
        // t(0.975, 2) / sqrt(3) = 2.48, which is 2.6 on a logarithmic scale with skew, and each seed loses 10 %.
        assert_eq!(
            of("mean_build_ms", "", &[base, noisy, ("fast", &[89.1, 90.0, 90.9])]),
            "The mean build time is 100 ± 3 ms in the baseline, and the largest significant change is -10 %, to 90.0 ms with \"fast\"."
        );
        assert!(
            of("mean_build_ms", "", &[base, noisy])
                .ends_with("in the baseline, and no arm changes it significantly.")
        );
    }

    #[test]
    fn a_tiny_significant_change_is_not_rounded_to_zero() {
        let arms = [("base", &[1e4, 1e4, 1e4][..]), ("a", &[10_003.1, 10_003.2, 10_003.3])];
        let said = of("mean_build_ms", "", &arms);
        assert!(said.contains("the change is +0.032 % (+0.030 % to +0.034 %)"), "{said}");
    }

    #[test]
    fn one_seed_and_missing_values_are_named() {
        let said = |values: [f64; 3]| {
            let arms: Vec<(&str, &[f64])> = ["base", "a", "b"].into_iter().zip(values.chunks(1)).collect();
            of("mean_build_ms", "", &arms).replace("The mean build time ", "")
        };
        assert_eq!(
            said([100.0, -1.0, 50.0]),
            "is 100 ms in the baseline, and it has no value (censored) with \"a\"; the largest change is -50 %, to 50.0 ms with \
             \"b\" (one seed, so it may be noise)."
        );
        assert_eq!(
            said([-1.0, 70.0, 50.0]),
            "has no value (censored) in the baseline, but is 50.0 ms with \"b\"."
        );
        assert!(said([-1.0; 3]).contains("`run.blocks`"));
        assert!(
            said([100.0, 160.0, 50.0])
                .contains("+60 %, to 160 ms with \"a\", whereas \"b\" gives -50 % (one")
        );
        assert!(!said([100.0, 160.0, 80.0]).contains("whereas"));
        assert_eq!(said([100.0; 3]), "is 100 ms in the baseline, and no arm changes it.");
    }

    #[test]
    fn arms_that_the_question_quotes_come_first_and_hide_no_larger_change() {
        let said = |question: &str, last: f64| {
            let arms = [("base", &[100.0][..]), ("a", &[110.0]), ("a, b", &[80.0]), ("c", &[last])];
            of("mean_build_ms", question, &arms)
                .replace("The mean build time is 100 ms in the baseline, ", "")
        };
        assert_eq!(
            said("does \"a, b\" help?", 100.0),
            "and \"a, b\" changes it by -20 %, to 80.0 ms (one seed, so it may be noise)."
        );
        assert_eq!(
            said("does “a” help?", 100.0),
            "and \"a\" changes it by +10 %, to 110 ms; among the other arms, the largest change is -20 %, to 80.0 ms with \
             \"a, b\" (one seed, so it may be noise)."
        );
        assert_eq!(
            said("\"a, b\" or \"a\"?", -1.0),
            "110 ms with \"a\" and 80.0 ms with \"a, b\"; among the other arms, it has no value (censored) with \"c\" (one \
             seed, so it may be noise)."
        );
        assert!(said("a \"c\"?", 100.0).starts_with("and \"c\" does not change it; among"));
        assert!(said("a \"c\"?", -1.0).starts_with("and without a value (censored) with \"c\"; among"));
        let censored = [("base", &[-1.0][..]), ("a", &[70.0]), ("b", &[50.0])];
        let both = of("mean_build_ms", "\"a\"?", &censored);
        assert!(both.ends_with("but is 70.0 ms with \"a\" and 50.0 ms with \"b\"."), "{both}");
        let noisy = [("base", &[99.0, 100.0, 101.0][..]), ("noisy", &[100.0, 200.0, 300.0][..])];
        let said = of("mean_build_ms", "\"noisy\"?", &noisy);
        assert!(said.contains("\"noisy\" is +100 % ") && said.ends_with(" (not significant)."), "{said}");
    }

    #[test]
    fn a_rare_failure_does_not_hide_a_frequent_one() {
        let said = |names: [&str; 2], question: &str, arms: &[(&str, [f64; 2])]| {
            let columns = names.map(|name| metrics::find(name).unwrap());
            let run = |numbers: &[f64; 2]| {
                let pairs = columns.iter().zip(numbers);
                vec![pairs.fold(Values::default(), |values, (metric, number)| {
                    values.with(metric, Value::Number(*number))
                })]
            };
            let arms: Vec<_> =
                arms.iter().map(|(name, numbers)| ((*name).to_owned(), run(numbers))).collect();
            let (table, comment) = (OutcomeTable::of(&columns, &[], &arms), format!("Question: {question}"));
            let whole = sentence(&table, &Bottleneck::default(), &comment).unwrap();
            whole
                .split_once("; however, the share of missed or late votes is ")
                .map(|(_, end)| end.to_owned())
        };
        let failures = ["empty_share", "missed_votes_share"];
        let arms = [("base", [0.0, 0.0]), ("a", [0.0, 0.3]), ("b", [0.1, 0.4]), ("c", [0.9, 0.9])];
        assert_eq!(said(failures, "", &arms).unwrap(), "40 % with \"b\".");
        assert_eq!(said(failures, "\"a\"?", &arms).unwrap(), "30 % with \"a\".");
        assert_eq!(said(failures, "\"b\"?", &arms[1..]).unwrap(), "30 % in the baseline.");
        assert_eq!(said(failures, "", &arms[1..2]).unwrap(), "30 %.");
        assert_eq!(said(failures, "", &[arms[0], arms[3]]), None);
        assert_eq!(said(["mean_build_ms", failures[1]], "", &arms), None);
    }

    #[test]
    fn the_bottleneck_leads_only_if_it_is_asked_for_and_the_metric_has_one() {
        let base = [("base", &[0.5][..])];
        assert_eq!(
            of("stale_share", "What limits it?", &base),
            "The bottleneck is latency: the share of stale blocks is 50 %."
        );
        let arm = of("stale_share", "What limits \"a\"?", &[base[0], ("a", &[0.6])]);
        assert!(arm.starts_with("The baseline's bottleneck is latency: "), "{arm}");
        assert_eq!(of("stale_share", "how many are stale?", &base), "The share of stale blocks is 50 %.");
        assert_eq!(of("uncle_share", "what limits it?", &base), "The share of uncles is 50 %.");
    }
}
