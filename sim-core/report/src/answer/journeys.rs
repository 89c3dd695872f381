//! Users who cross bridges, or trade on several rollups at once: duration, cost and causes of failure.

use super::facts::{Fact, Statement};
use super::{Run, Subject};
use crate::bridges::{self, TravellersSummary};
use crate::metrics::JOURNEY_P50_MS;
use sim_model::model::Model;
use sim_model::records::format::count;
use sim_model::records::record::{OUTCOMES, Outcome};

/// Cross-rollup operations.
pub struct Journeys;

/// The failure rate from which the cause is reported.
const MANY: f64 = 0.05;

/// The results of one group of cross-rollup users.
fn tell(travellers: &TravellersSummary, several: bool, grows: bool) -> Statement {
    let ended: u64 = travellers.outcomes.iter().sum();
    let share = |outcome: Outcome| travellers.outcomes[outcome as usize] as f64 / ended as f64;
    let takes = (travellers.started > 0)
        .then(|| Fact::time("take", "take", typical_ns(travellers), "").unless_unbounded(grows));
    let mut facts: Vec<Fact> = takes.into_iter().collect();
    if travellers.together && ended > 0 {
        let (whole, partial) = (share(Outcome::Done), share(Outcome::Partial));
        let ends = [
            Fact::share("whole", "complete fully in", whole, "of cases"),
            Fact::share("in part", "partially in", partial, ""),
            Fact::share("not at all", "not at all in", (1.0 - whole - partial).max(0.0), ""),
        ];
        facts.splice(0..0, ends);
    } else {
        facts.extend(travellers.loss.map(|loss| Fact::part("lose", "lose", loss, "of their value")));
        facts.extend(
            travellers
                .failure_rate()
                .map(|rate| Fact::share("fail", "fail in", rate, reason(travellers, rate))),
        );
    }
    let subject = if several { format!("journeys ({})", travellers.name) } else { "journeys".to_owned() };
    Statement::new(subject, facts)
}

/// The median duration of journeys; if most fail for other reasons than time, that of the successful ones.
fn typical_ns(travellers: &TravellersSummary) -> Option<u64> {
    let late = travellers.under_way + travellers.outcomes[Outcome::Overdue as usize];
    let well = travellers.completion.values();
    let of_those = || well.get(well.len().checked_sub(1)? / 2).copied().filter(|_| late <= well.len() as u64);
    travellers.completion.percentile(500).or_else(of_those)
}

/// The most common cause of failure: `of cases (mostly slippage)`.
fn reason(travellers: &TravellersSummary, rate: f64) -> String {
    let failed = OUTCOMES.iter().zip(travellers.outcomes).skip(1).filter(|(_, many)| *many > 0);
    let most = failed.max_by_key(|(_, many)| *many).filter(|_| rate >= MANY);
    most.map_or("of cases".to_owned(), |(name, _)| format!("of cases (mostly {name})"))
}

impl Subject for Journeys {
    fn name(&self) -> &'static str {
        "journeys"
    }

    fn asked(&self, model: &Model) -> bool {
        model.rollups.iter().any(|fleet| !fleet.travellers.is_empty()) || !model.bridging_of(0).1.is_empty()
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let summaries = bridges::travellers(run.record);
        let several = summaries.len() > 1;
        let grows = run.summary.metrics.is_unbounded(JOURNEY_P50_MS);
        summaries.iter().map(|travellers| tell(travellers, several, grows)).collect()
    }

    fn how(&self, run: &Run<'_>) -> Option<String> {
        let started: u64 = bridges::travellers(run.record).iter().map(|travellers| travellers.started).sum();
        (started > 0).then(|| {
            format!(
                "Based on {} journeys (cross-rollup operations) after the warm-up; the time is the median from the start until \
                 the user learns the outcome.",
                count(started)
            )
        })
    }
}
