//! How much of what rollups execute gets on the L1, where many share its data layer.

use super::facts::{Fact, Statement};
use super::{Run, Subject};
use sim_model::kernel::stats::ratio;
use sim_model::model::Model;
use sim_model::records::format::count;

/// Rollups that post.
pub struct Posting;

impl Subject for Posting {
    fn name(&self) -> &'static str {
        "posting"
    }

    /// Requires many rollups, no trading, and a run long enough for a batch of each.
    fn asked(&self, model: &Model) -> bool {
        let span_ns = model.end_ns().unwrap_or(0);
        model.rollups.iter().any(|fleet| {
            fleet.count > 1
                && fleet.demand.trade.is_none()
                && fleet.batcher.max_delay_ns.saturating_mul(2) <= span_ns
        })
    }

    fn tell(&self, run: &Run<'_>) -> Vec<Statement> {
        let sum = |get: fn(&super::FleetSummary<'_>) -> u64| run.fleets.iter().map(get).sum::<u64>();
        let (used, posted) = (sum(|f| f.fleet.active), sum(|f| f.fleet.posted_something));
        let (executed, on_l1) = (sum(|f| f.fleet.included), sum(|f| f.posted_transactions));
        if executed == 0 {
            return Vec::new();
        }
        let many = format!("{} of {}", count(posted), count(used));
        let facts = [
            Fact::part("posted", "have posted", ratio(on_l1, executed), "of what they executed"),
            Fact::worded("rollups on the L1", "are on the L1 in", many, ratio(posted, used), "cases"),
        ];
        vec![Statement::new("rollups in use", facts)]
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        None
    }
}
