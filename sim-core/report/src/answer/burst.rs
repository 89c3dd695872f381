//! A demand burst on one application: what the other users pay, and how many of them are included.

use super::facts::{Fact, Statement};
use super::{Run, Subject};
use crate::burst::{GroupFaring, INCLUSION_SLOTS};
use sim_model::model::Model;
use sim_model::records::format::three_digits;
use sim_model::workload::params::Group;

/// A burst of demand.
pub struct Burst;

/// What a group pays and whether it is included; `names` are those of the two facts.
fn tell(subject: &str, names: [&'static str; 2], group: &GroupFaring) -> Statement {
    let pays = group.spill_over.map(|times| {
        let value = format!("{} times", three_digits(times));
        Fact::worded(names[0], "pay", value, times, "as much for gas as before")
    });
    let submitted = group.burst.submitted > 0;
    let gets_in =
        submitted.then(|| Fact::share(names[1], "are included in", group.burst.inclusion, "of cases"));
    Statement::new(subject, pays.into_iter().chain(gets_in))
}

impl Subject for Burst {
    fn name(&self) -> &'static str {
        "burst"
    }

    fn asked(&self, model: &Model) -> bool {
        let first = model.chains.first().and_then(|chain| chain.workload.users());
        first.is_some_and(|users| users.burst.is_some())
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let Some(burst) = &run.summary.burst else { return Vec::new() };
        let groups = [
            ("users of other applications", ["others pay", "others included"], Group::Unrelated),
            ("users of the congested application", ["its users pay", "its users included"], Group::Hot),
        ];
        let statements = groups.map(|(subject, names, group)| Some(tell(subject, names, burst.of(group)?)));
        statements.into_iter().flatten().collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        Some(format!(
            "Prices are medians over the transactions submitted during the demand burst and included within {INCLUSION_SLOTS} slots."
        ))
    }
}
