//! The key metrics of the golden runs, which show by how much a commit moves a result.
//!
//! A table has, for each run, a row `RUN | arm | NAMES` and a row `RUN | METRIC | VALUES` per metric. `key-metrics.txt` holds
//! today's values, and `key-metrics-released.txt` those of the last release.

use super::{is_blessing, root, stored_lines};
use sim_core::ArmSummary;
use sim_report::metrics::{self, Metric, Missing, Prominence, Value};
use std::collections::{BTreeMap, BTreeSet};

const TODAY: &str = "key-metrics.txt";
const RELEASED: &str = "key-metrics-released.txt";
const ARMS: &str = "arm";
const ABSENT: &str = "-";
/// The changelog gives the cause of every move beyond this share of the released value.
const LISTED_MOVE: f64 = 0.1;
const HEADING: &str = "### Moved key metrics";

/// Values by run, metric and arm.
type Cells<'a> = BTreeMap<[&'a str; 3], &'a str>;

fn cells<'a>(rows: impl IntoIterator<Item = &'a str>) -> Cells<'a> {
    let (mut cells, mut arms) = (Cells::new(), Vec::new());
    for row in rows {
        let fields: Vec<&str> = row.split(" | ").collect();
        let [run, metric, values @ ..] = &fields[..] else { panic!("not a row of key metrics: {row}") };
        if *metric == ARMS {
            arms = values.to_vec();
        } else {
            assert_eq!(values.len(), arms.len(), "not one value per arm: {row}");
            cells.extend(arms.iter().zip(values).map(|(arm, value)| ([*run, *metric, *arm], *value)));
        }
    }
    cells
}

/// A value that differs between two tables.
struct Move<'a> {
    place: [&'a str; 3],
    before: &'a str,
    after: &'a str,
}

impl Move<'_> {
    /// The change relative to the earlier value; `None` unless both are numbers and the earlier one is not zero.
    fn share(&self) -> Option<f64> {
        let (before, after) = (self.before.parse::<f64>().ok()?, self.after.parse::<f64>().ok()?);
        (before != 0.0).then(|| (after - before) / before.abs())
    }

    fn describe(&self) -> String {
        let [run, metric, arm] = self.place;
        let share = self.share().map_or(String::new(), |share| format!(" ({:+.1} %)", 100.0 * share));
        format!("{run}, {arm}: {metric} {} -> {}{share}", self.before, self.after)
    }
}

/// The differences between two tables, the largest first.
fn moves<'a>(before: &Cells<'a>, after: &Cells<'a>) -> Vec<Move<'a>> {
    let places: BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let compare = |place: &[&'a str; 3]| {
        let [before, after] = [before, after].map(|cells| cells.get(place).copied().unwrap_or(ABSENT));
        (before != after).then_some(Move { place: *place, before, after })
    };
    let mut moves: Vec<Move<'a>> = places.into_iter().filter_map(compare).collect();
    let size = |moved: &Move<'_>| moved.share().map_or(f64::INFINITY, f64::abs);
    moves.sort_by(|a, b| size(b).total_cmp(&size(a)));
    moves
}

/// Four significant digits, or the reason why there is no number.
fn cell(value: Value) -> String {
    match value {
        Value::Number(number) => format!("{number:.3e}").parse::<f64>().expect("a number").to_string(),
        Value::Missing(Missing::NotApplicable) => ABSENT.to_owned(),
        Value::Missing(reason) => reason.word().to_owned(),
    }
}

/// Compares the key metrics of a run's arms, and the metric of its answer, with the table. It returns a line for each difference.
/// Unless `is_whole`, the table's other arms are left out.
pub(super) fn differences(run: &str, answer: &Metric, arms: &[ArmSummary], is_whole: bool) -> Vec<String> {
    let row = |name: &str, values: Vec<String>| format!("{run} | {name} | {}", values.join(" | "));
    let applies = |metric: &Metric| arms.iter().any(|arm| cell(metric.read(arm)) != ABSENT);
    let key_metrics = metrics::REGISTRY.iter().filter(|metric| metric.prominence == Prominence::Key);
    let others = key_metrics.filter(|metric| *metric != answer && applies(metric));
    let values =
        |metric: &Metric| row(metric.name(), arms.iter().map(|arm| cell(metric.read(arm))).collect());
    let mut rows = vec![row(ARMS, arms.iter().map(|arm| arm.name.clone()).collect())];
    rows.extend([answer].into_iter().chain(others).map(values));
    let has_answer = arms.iter().any(|arm| answer.read(arm).number().is_some());
    assert!(has_answer || !is_whole, "{run} is too small to measure {answer}");
    let stored = stored_lines(TODAY, run, &rows);
    let mut before = cells(stored.iter().map(String::as_str));
    before.retain(|[_, _, name], _| is_whole || arms.iter().any(|arm| arm.name == *name));
    moves(&before, &cells(rows.iter().map(String::as_str))).iter().map(Move::describe).collect()
}

/// Whether the size that the changelog states covers a move. It is a percentage or a range of two, and `from VALUE` or
/// `to VALUE` covers the moves that have no ratio. Several sizes are separated by semicolons.
fn covers(stated: &str, moved: &Move<'_>) -> bool {
    /// Percentages are rounded to whole numbers.
    const ROUNDING: f64 = 0.005_01;
    let end = |text: &str| Some(text.strip_suffix(" %")?.parse::<f64>().ok()? / 100.0);
    stated.split("; ").any(|size| {
        let Some(share) = moved.share() else {
            return size == format!("from {}", moved.before) || size == format!("to {}", moved.after);
        };
        let (low, high) = size.split_once(" to ").unwrap_or((size, size));
        end(low).zip(end(high)).is_some_and(|(low, high)| (low - ROUNDING..=high + ROUNDING).contains(&share))
    })
}

/// The large moves since the release that the changelog's first section does not list with their size and a cause, and the
/// rows there that list none, or another number of values than they say. Otherwise a wide range would excuse later moves.
fn unexplained(released: &str, today: &str, changelog: &str) -> Vec<String> {
    let section = changelog.split("\n## ").nth(1).unwrap_or_default();
    let table = section.split_once(HEADING).map_or("", |(_, rest)| rest.split("\n#").next().unwrap_or(rest));
    let rows = || table.lines().filter(|row| row.starts_with("| `"));
    let lists = |row: &str, moved: &Move<'_>| {
        let [run, metric, _] = moved.place.map(|name| format!("`{name}`"));
        match row.split('|').map(str::trim).collect::<Vec<_>>()[..] {
            ["", runs, metrics, _, size, cause, ""] => {
                runs.contains(&run) && metrics.contains(&metric) && covers(size, moved) && !cause.is_empty()
            }
            _ => false,
        }
    };
    // A new run, arm or metric has not moved.
    let is_large = |moved: &Move<'_>| {
        moved.before != ABSENT && moved.share().is_none_or(|share| share.abs() > LISTED_MOVE)
    };
    let mut moves = moves(&cells(released.lines()), &cells(today.lines()));
    moves.retain(is_large);
    let unlisted = moves.iter().filter(|moved| !rows().any(|row| lists(row, moved))).map(Move::describe);
    let miscounted = rows().filter_map(|row| match moves.iter().filter(|moved| lists(row, moved)).count() {
        0 => Some(format!("no such move: {row}")),
        count if row.split('|').nth(3).is_some_and(|stated| stated.trim() == count.to_string()) => None,
        count => Some(format!("covers {count} values; check that its cause is theirs: {row}")),
    });
    unlisted.chain(miscounted).collect()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The runs of today's table.
pub(super) fn runs() -> BTreeSet<String> {
    let table = read(&format!("sim-core/tests/{TODAY}"));
    cells(table.lines()).keys().map(|[run, ..]| (*run).to_owned()).collect()
}

#[test]
fn the_changelog_gives_the_cause_of_every_large_move_since_the_release() {
    if is_blessing() {
        return;
    }
    let [released, today] = [RELEASED, TODAY].map(|name| read(&format!("sim-core/tests/{name}")));
    assert!(!released.is_empty());
    let moves = unexplained(&released, &today, &read("CHANGELOG.md"));
    assert!(
        moves.is_empty(),
        "\n{}\n\nList these under `{HEADING}` in the changelog, in rows of the form\n| `run`, .. | `metric`, .. | number of values | move | cause |",
        moves.join("\n")
    );
}

#[test]
fn a_large_move_needs_its_run_its_metric_its_size_and_a_cause_in_the_first_section() {
    let released = "a | arm | base | slow\na | x_ms | 100 | 200\na | y_share | 0 | never";
    let moves = |today: &str, changelog: &str| unexplained(released, today, changelog);
    let small = "a | arm | slow | base | new\na | x_ms | 181 | 109 | 7\na | y_share | never | 0 | 1\nb | arm | base\nb | x_ms | 1";
    assert_eq!(moves(small, ""), [""; 0]);
    let large = "a | arm | base | slow\na | x_ms | 73 | 200\na | y_share | 0 | never";
    assert_eq!(moves(large, ""), ["a, base: x_ms 100 -> 73 (-27.0 %)"]);
    let log = |row: &str| format!("# Changelog\n## 2.0.0\n{HEADING}\n{row}\n## 1.0.0\n");
    let listed = log("| `a`, `b` | `x_ms` | 1 | -27 % | Votes are smaller. |");
    assert_eq!(moves(large, &listed), [""; 0]);
    for changelog in [
        log("| `a` | `x_ms` | 1 | -27 % | |"),
        log("| `b` | `x_ms` | 1 | -27 % | Votes are smaller. |"),
        log("| `a` | `y_share` | 1 | -27 % | Votes are smaller. |"),
        log("| `a` | `x_ms` | 1 | +27 % | Votes are smaller. |"),
        log("| `a` | `x_ms` | 1 | -26 % to -11 % | Votes are smaller. |"),
        listed.replace("## 2.0.0", "## 3.0.0\n## 2.0.0"),
    ] {
        assert_eq!(moves(large, &changelog)[..1], moves(large, ""), "{changelog}");
    }
    assert!(moves(small, &listed)[0].starts_with("no such move: "));
    let further = "a | arm | base | slow\na | x_ms | 73 | 146\na | y_share | 0 | never";
    assert!(moves(further, &listed)[0].starts_with("covers 2 values"));
    let without_ratio = "a | arm | base | slow\na | x_ms | 100 | -\na | y_share | 0.01 | 0.5";
    assert_eq!(moves(without_ratio, "").len(), 3);
    let listed = log("| `a` | `x_ms`, `y_share` | 3 | from 0; from never; to - | Votes are smaller. |");
    assert_eq!(moves(without_ratio, &listed), [""; 0]);
}
