//! The largest part of the delay of the last blocks, by the rule of the report, with block import apart from execution.

use super::causes::{Imports, Kind, Spent};
use super::terms::Terms;
use crate::format;
use sim_core::simulation::snapshot::{BlockSummary, Snapshot, Standing};
use std::sync::Arc;

/// The number of recent blocks.
pub const RECENT: usize = 6;

/// What limits the chain.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// The largest cause of delay for most blocks.
    pub kind: Kind,
    /// The number of those blocks.
    pub bound: usize,
    /// The number of all blocks.
    pub blocks: usize,
    /// Time of the nodes that complete two thirds of the stake, by part, mean, ns.
    pub spent: Spent,
}

/// The newest blocks whose time is known, newest last, of slots that began at or after a time, ns: since a change,
/// they share the same settings. Stale blocks do not count, as in the report.
fn recent_since(snapshot: &Snapshot, from_ns: u64) -> impl Iterator<Item = &Arc<BlockSummary>> {
    let counts = move |b: &&Arc<BlockSummary>| {
        b.spent.is_some() && b.slot_start_ns >= from_ns && b.standing != Standing::Stale
    };
    let known = snapshot.blocks.iter().filter(counts);
    let count = known.clone().count();
    known.skip(count.saturating_sub(RECENT))
}

/// The verdict over the last blocks; `None` before the first has been executed by two thirds of the stake.
pub fn verdict(snapshot: &Snapshot, imports: &Imports) -> Option<Verdict> {
    verdict_since(snapshot, imports, 0)
}

/// The verdict over the last blocks since a change, ns; over all last ones while there is none since.
pub fn verdict_since_change(snapshot: &Snapshot, imports: &Imports, changed_ns: u64) -> Option<Verdict> {
    verdict_since(snapshot, imports, changed_ns).or_else(|| verdict(snapshot, imports))
}

fn verdict_since(snapshot: &Snapshot, imports: &Imports, from_ns: u64) -> Option<Verdict> {
    let all: Vec<Spent> = recent_since(snapshot, from_ns).filter_map(|block| imports.spent(block)).collect();
    let bound = |kind: &Kind| all.iter().filter(|spent| spent.largest() == Some(*kind)).count();
    let kind = Kind::all().rev().max_by_key(bound).filter(|kind| bound(kind) > 0)?;
    Some(Verdict { kind, bound: bound(&kind), blocks: all.len(), spent: Spent::mean(&all) })
}

impl Verdict {
    /// The largest part of the delay, as a headline.
    pub fn headline(&self) -> String {
        format!("Largest part of the delay: {}", self.kind.name())
    }

    /// How large that part is. Only the probes show what would help.
    pub fn explanation(&self, terms: Terms) -> String {
        let share = self.spent.of(self.kind) as f64 / self.spent.total_ns().max(1) as f64;
        let total = self.spent.total_ns();
        format!(
            "{} of the {} until two thirds of the {} have executed a block ({} of the last {}).",
            format::percent(share),
            format::duration(total),
            terms.weight,
            self.bound,
            format::plural(self.blocks as u64, "block"),
        )
    }
}
