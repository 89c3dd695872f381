//! People who cross bridges, or trade on several rollups at once: how long it takes, what it costs, how it fails.

use super::facts::{Fact, Statement};
use super::{Run, Subject};
use crate::observe::bridges::{self, TravellersSummary};
use crate::observe::format::count;
use crate::observe::record::{OUTCOMES, Outcome};
use crate::scenario::model::Model;

/// Journeys over rollups.
pub struct Journeys;

/// From here on it is told why journeys fail.
const MANY: f64 = 0.05;

/// What became of the journeys of one kind of travellers.
fn tell(found: &TravellersSummary, several: bool) -> Statement {
    let ended: u64 = found.outcomes.iter().sum();
    let share = |outcome: Outcome| found.outcomes[outcome as usize] as f64 / ended as f64;
    let takes = (found.started > 0).then(|| Fact::time("take", "take", typical_ns(found), ""));
    let mut facts: Vec<Fact> = takes.into_iter().collect();
    if found.together && ended > 0 {
        let (whole, partial) = (share(Outcome::Done), share(Outcome::Partial));
        let ends = [
            Fact::share("whole", "complete fully in", whole, "of cases"),
            Fact::share("in part", "partially in", partial, ""),
            Fact::share("not at all", "not at all in", (1.0 - whole - partial).max(0.0), ""),
        ];
        facts.splice(0..0, ends);
    } else {
        facts.extend(found.loss.map(|loss| Fact::part("lose", "lose", loss, "of their value")));
        facts.extend(
            found.failure_rate().map(|rate| Fact::share("fail", "fail in", rate, reason(found, rate))),
        );
    }
    let subject = if several { format!("journeys ({})", found.name) } else { "journeys".to_owned() };
    Statement::new(subject, facts)
}

/// What half of the journeys take; where most go wrong for other reasons than time, half of those that end well.
fn typical_ns(found: &TravellersSummary) -> Option<u64> {
    let late = found.under_way + found.outcomes[Outcome::Overdue as usize];
    let well = found.completion.values();
    let of_those = || well.get(well.len().checked_sub(1)? / 2).copied().filter(|_| late <= well.len() as u64);
    found.completion.percentile(500).or_else(of_those)
}

/// Why most of those that failed did: `of cases (mostly slippage)`.
fn reason(found: &TravellersSummary, rate: f64) -> String {
    let failed = OUTCOMES.iter().zip(found.outcomes).skip(1).filter(|(_, many)| *many > 0);
    let most = failed.max_by_key(|(_, many)| *many).filter(|_| rate >= MANY);
    most.map_or("of cases".to_owned(), |(name, _)| format!("of cases (mostly {name})"))
}

impl Subject for Journeys {
    fn name(&self) -> &'static str {
        "journeys"
    }

    fn asked(&self, plan: &Model) -> bool {
        plan.rollups.iter().any(|fleet| !fleet.travellers.is_empty()) || !plan.bridging_of(0).1.is_empty()
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let found = bridges::travellers(run.record);
        let several = found.len() > 1;
        found.iter().map(|found| tell(found, several)).collect()
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let started: u64 = bridges::travellers(run.record).iter().map(|found| found.started).sum();
        (started > 0).then(|| {
            format!(
                "Based on {} journeys (cross-rollup operations) after the warm-up; the time is the median from the start until \
                 the user learns the outcome.",
                count(started)
            )
        })
    }
}
