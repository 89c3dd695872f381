//! Recognises the minutes between mined blocks, in which there is nothing to see. Skipping them changes the pace, never the run.

use super::run::Live;
use sim_core::{Model, Snapshot};
use sim_engine::simulation::snapshot::{BlockSummary, Request};

/// The block interval from which idle time is skipped, ns.
const INTERVAL_NS: u64 = 30_000_000_000;
/// How long a block stays on the screen after all nodes have executed it, ns.
const LINGER_NS: u64 = 2_000_000_000;
/// How much of a new block may pass unseen, ns.
pub const STEP_NS: u64 = 20_000_000;

/// Whether a model has long times in which nothing happens: one chain without votes or rollups, and with rare blocks.
pub fn skips_idle_time(model: &Model) -> bool {
    let [chain] = &model.chains[..] else { return false };
    model.rollups.is_empty()
        && chain.consensus.slot_ns().is_none()
        && chain.consensus.interval_ns() >= INTERVAL_NS
}

/// Whether all runs wait for their next block.
pub fn is_idle(live: &mut Live) -> bool {
    live.runs.runs().iter().zip(&mut live.observers).all(|(run, observer)| {
        if !skips_idle_time(run.model()) {
            return false;
        }
        let mut snapshot = Snapshot::default();
        run.snapshot(observer, &Request { states_max: 1, ..Request::default() }, &mut snapshot);
        // A block may never reach all nodes.
        let took_ns = |block: &BlockSummary| block.executed_ns[3].unwrap_or(INTERVAL_NS);
        snapshot.blocks.iter().all(|block| snapshot.now_ns > block.slot_start_ns + took_ns(block) + LINGER_NS)
    })
}
