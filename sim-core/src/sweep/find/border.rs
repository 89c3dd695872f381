//! Finds the step at which a condition stops holding: first by doubling the distance, then by bisection.
//!
//! Pure: the caller evaluates the condition, never twice for one step.

use std::collections::BTreeMap;

/// Two neighbouring steps, of which one holds and the other does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Border {
    /// It holds here.
    pub holds: i32,
    /// It does not here.
    pub fails: i32,
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchOutcome {
    /// One border.
    Border(Border),
    /// It holds at every step asked.
    Everywhere,
    /// It holds at none.
    Nowhere,
    /// The outcome changes more than once; these are the evaluated steps.
    Several(BTreeMap<i32, bool>),
}

/// The range of steps to search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line {
    /// The first step.
    pub first: i32,
    /// The last one.
    pub last: i32,
    /// Where to begin, unless the whole range is to be scanned.
    pub start: Option<i32>,
    /// The first distance from there.
    pub stride: i32,
}

impl Line {
    /// Five evenly spaced steps, from the first to the last.
    pub(super) fn quarters(&self) -> [i32; 5] {
        let span = i64::from(self.last) - i64::from(self.first);
        [0, 1, 2, 3, 4].map(|part| self.first + (span * part / 4) as i32)
    }
}

/// Looks for the border.
///
/// # Errors
/// Those of `holds`.
pub fn search<E>(line: Line, holds: impl FnMut(i32) -> Result<bool, E>) -> Result<SearchOutcome, E> {
    search_from(line, line.quarters(), holds)
}

/// As [`search`]. A line without a start is first scanned at the steps `scan`.
pub(super) fn search_from<E>(
    line: Line,
    scan: [i32; 5],
    mut holds: impl FnMut(i32) -> Result<bool, E>,
) -> Result<SearchOutcome, E> {
    let mut border = match enclose(line, scan, &mut holds)? {
        Ok(gap) => gap,
        Err(outcome) => return Ok(outcome),
    };
    while (border.fails - border.holds).abs() > 1 {
        let middle = (border.holds + border.fails).div_euclid(2);
        if holds(middle)? { border.holds = middle } else { border.fails = middle }
    }
    Ok(SearchOutcome::Border(border))
}

/// The first half of [`search_from`]: two steps with the border anywhere between them, or why there are none.
pub(super) fn enclose<E>(
    line: Line,
    scan: [i32; 5],
    mut holds: impl FnMut(i32) -> Result<bool, E>,
) -> Result<Result<Border, SearchOutcome>, E> {
    let mut known = BTreeMap::new();
    let mut ask = |known: &mut BTreeMap<i32, bool>, step: i32| -> Result<bool, E> {
        if let Some(answer) = known.get(&step) {
            return Ok(*answer);
        }
        let answer = holds(step)?;
        known.insert(step, answer);
        Ok(answer)
    };
    match line.start {
        Some(start) => {
            let start = start.clamp(line.first, line.last);
            let there = ask(&mut known, start)?;
            let mut distance = line.stride.max(1);
            loop {
                let (up, down) = (
                    start.saturating_add(distance).min(line.last),
                    start.saturating_sub(distance).max(line.first),
                );
                if ask(&mut known, up)? != there || ask(&mut known, down)? != there {
                    break;
                }
                if (up, down) == (line.last, line.first) {
                    return Ok(Err(if there { SearchOutcome::Everywhere } else { SearchOutcome::Nowhere }));
                }
                distance = distance.saturating_mul(2);
            }
        }
        None => {
            for step in scan {
                ask(&mut known, step)?;
            }
        }
    }
    let changes: Vec<(i32, i32)> = {
        let steps: Vec<(i32, bool)> = known.iter().map(|(step, answer)| (*step, *answer)).collect();
        steps.windows(2).filter(|pair| pair[0].1 != pair[1].1).map(|pair| (pair[0].0, pair[1].0)).collect()
    };
    Ok(match changes[..] {
        [] if known.values().all(|answer| *answer) => Err(SearchOutcome::Everywhere),
        [] => Err(SearchOutcome::Nowhere),
        [(low, high)] if known[&low] => Ok(Border { holds: low, fails: high }),
        [(low, high)] => Ok(Border { holds: high, fails: low }),
        _ => Err(SearchOutcome::Several(known)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::convert::Infallible;

    fn found(line: Line, holds: impl Fn(i32) -> bool) -> (SearchOutcome, usize) {
        let mut asked = Vec::new();
        let outcome = search(line, |step| {
            assert!((line.first..=line.last).contains(&step) && !asked.contains(&step), "{step}");
            asked.push(step);
            Ok::<_, Infallible>(holds(step))
        });
        (outcome.expect("nothing fails"), asked.len())
    }

    #[test]
    fn every_border_is_found_from_every_start() {
        for border in -39..=40 {
            for start in (-40..=40).step_by(7).map(Some).chain([None]) {
                let line = Line { first: -40, last: 40, start, stride: 3 };
                let (up, asked) = found(line, |step| step < border);
                assert_eq!(
                    up,
                    SearchOutcome::Border(Border { holds: border - 1, fails: border }),
                    "{start:?}"
                );
                assert!(asked <= 16, "{asked} steps from {start:?} to {border}");
                let (down, _) = found(line, |step| step >= border);
                assert_eq!(
                    down,
                    SearchOutcome::Border(Border { holds: border, fails: border - 1 }),
                    "{start:?}"
                );
            }
        }
    }

    #[test]
    fn no_border_and_several_are_told() {
        for start in [None, Some(3)] {
            let line = Line { first: 0, last: 100, start, stride: 1 };
            assert_eq!(found(line, |_| true).0, SearchOutcome::Everywhere);
            assert_eq!(found(line, |_| false).0, SearchOutcome::Nowhere);
        }
        let line = Line { first: 0, last: 100, start: None, stride: 1 };
        assert!(matches!(found(line, |step| (20..80).contains(&step)).0, SearchOutcome::Several(_)));
    }

    #[test]
    fn a_good_guess_takes_few_steps() {
        let line = Line { first: -1_000, last: 1_000, start: Some(10), stride: 1 };
        assert!(found(line, |step| step <= 10).1 <= 3);
        assert!(found(line, |step| step <= 12).1 <= 7);
    }
}
