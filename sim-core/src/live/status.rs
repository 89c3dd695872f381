//! The health and the delay of the latest blocks, in words.

use super::format::{self, plural};
use super::terms::Terms;
use sim_engine::simulation::snapshot::{BlockSummary, CauseKind, RecentDelay, RecentHealth, Standing};

/// A smaller share of late votes is not reported.
const LATE: f64 = 0.05;

/// What is wrong, in a few words; `None` if the chain is healthy.
pub fn health_headline(health: &RecentHealth) -> Option<&'static str> {
    match (health.is_stalled(), health.is_losing()) {
        (true, true) => Some("Finality has stalled, and slots are missed or stale"),
        (true, false) => Some("Finality has stalled"),
        (false, true) => Some("Many slots are missed or have stale blocks"),
        (false, false) => None,
    }
}

/// All problems, as clauses.
pub fn health_facts(health: &RecentHealth, slot_ns: u64) -> Vec<String> {
    let mut facts = Vec::new();
    if health.is_stalled() {
        let time = format::duration(slot_ns * u64::from(health.behind));
        facts.push(format!("no block finalised for {} ({time})", plural(health.behind, "slot")));
    }
    let period = format!("of the last {}", plural(health.slots, "slot"));
    if health.stale > 0 {
        let are = if health.stale == 1 { "is" } else { "are" };
        let blocks = plural(health.stale, "block");
        facts.push(format!("{blocks} {period} {are} stale"));
    }
    if health.missed > 0 {
        let have = if health.missed == 1 { "has" } else { "have" };
        facts.push(format!("{} {period} {have} no block", format::count(health.missed.into())));
    }
    if health.late >= LATE {
        facts.push(format!("{} of the votes are late or missing", format::percent(health.late)));
    }
    facts
}

/// The nodes that are down, or else those that are back but behind; `None` without either.
pub fn outage_headline([down, behind]: [u32; 2], nodes: u32) -> Option<String> {
    let (count, state) = if down > 0 { (down, "down") } else { (behind, "back and catching up") };
    let are = if count == 1 { "is" } else { "are" };
    (count > 0).then(|| {
        format!("Outage: {} of {} {are} {state}", format::count(count.into()), plural(nodes, "node"))
    })
}

/// The largest part of the mean delay, which is what the panels draw.
pub fn largest_part(delay: &RecentDelay) -> CauseKind {
    delay.spent.largest().unwrap_or(delay.kind)
}

/// That part as a headline.
pub fn delay_headline(delay: &RecentDelay) -> String {
    format!("Largest part of the delay: {}", largest_part(delay).name())
}

/// How large that part is. Only the probes show what would help.
pub fn delay_explanation(delay: &RecentDelay, terms: Terms) -> String {
    let total_ns = delay.spent.total_ns();
    format!(
        "{} of the {} until two thirds of the {} have executed a block, on average over the last {}.",
        format::percent(delay.spent.of(largest_part(delay)) as f64 / total_ns.max(1) as f64),
        format::duration(total_ns),
        terms.weight,
        plural(delay.blocks as u64, "block"),
    )
}

/// Whether a block is on the chain, in words.
pub fn standing(block: &BlockSummary) -> &'static str {
    match block.standing {
        Standing::Canonical if block.missed_payload => "missed payload",
        Standing::Canonical => "canonical",
        Standing::Open => "not yet canonical",
        Standing::Stale => "stale",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_problem_of_a_chain_is_named() {
        let health = RecentHealth { slots: 8, missed: 3, stale: 1, late: 0.25, behind: 6, usually_behind: 0 };
        assert_eq!(health_headline(&health), Some("Finality has stalled, and slots are missed or stale"));
        assert_eq!(
            health_facts(&health, 2_000_000_000),
            [
                "no block finalised for 6 slots (12.0 s)",
                "1 block of the last 8 slots is stale",
                "3 of the last 8 slots have no block",
                "25 % of the votes are late or missing",
            ]
        );
        assert_eq!(health_headline(&RecentHealth { slots: 4, ..RecentHealth::default() }), None);
    }
}
