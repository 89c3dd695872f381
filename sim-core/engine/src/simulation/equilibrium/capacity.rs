//! Short runs that measure a rollup's machines with blocks of the size that it makes at its capacity.
//!
//! Larger blocks take less time per gas, above all on a parallel EVM. The capacity and the size of the blocks therefore depend on each
//! other, and runs repeat until they agree. **Leaves out** based rollups and the L1, whose blocks come too rarely for a short run.
//! **Checked against** full runs in `tests/it/forecast.rs`.

use super::{Search, calibration};
use crate::rollup::economy::observed::Observed;
use crate::rollup::economy::solver::Solver;
use crate::simulation::SetupError;
use sim_model::kernel::time::SimTime;
use sim_model::model::Model;
use sim_model::model::run::RunPlan;
use sim_model::rollup::model::FleetModel;

/// A run is longer if it would have fewer actions, because their gas varies widely.
const ACTIONS_MIN: f64 = 2_000.0;
/// The limit on the actions per block, which bounds the cost of a run for machines of any speed.
const PER_BLOCK_MAX: f64 = 4_000.0;
const RUNS_MAX: usize = 4;
/// A rollup is measured again if its capacity differs from the load of its last run by more than this share.
const TOLERANCE: f64 = 0.15;

/// Whether the measurements of one rollup hold for its whole fleet.
fn has_equal_machines(model: &Model, fleet: &FleetModel) -> bool {
    let has_own =
        fleet.sequencer.hardware.is_some() && (fleet.followers == 0 || fleet.follower.hardware.is_some());
    has_own || model.nodes.placed.is_none() && model.nodes.drawn_classes().count() == 1
}

/// Corrects what the calibration with the model `light` has seen, for each rollup that its machines limit.
pub(super) fn measure(
    search: &mut Search<'_>,
    light: &Model,
    mut seen: Observed,
) -> Result<Observed, SetupError> {
    for (at, venue) in light.venues().iter().enumerate().filter(|(_, venue)| !venue.plan.is_carried()) {
        let alike = match (has_equal_machines(light, &venue.plan), venue.rollup) {
            (false, _) => at..at + 1,
            (true, 0) => at..at + venue.plan.count as usize,
            (true, _) => continue,
        };
        let block_s = venue.plan.rules.block_ns as f64 / 1e9;
        // The first block is incomplete, and the last one only sets a gas limit. Without flashblocks, the first is also too small, and
        // it takes two more for `sustain` to forget it.
        let least_s = 3.0 * block_s + 2.0 * venue.plan.rules.soft_ns as f64 / 1e9;
        let light_per_s = calibration::RATE_MILLI_TPS as f64 / 1e3;
        let mut last_per_s = light_per_s;
        for _ in 0..RUNS_MAX {
            let Some(capacity) = Solver::new(&seen, search.settings).machine_actions_per_s(at) else { break };
            let actions_per_s = capacity.min(PER_BLOCK_MAX / block_s);
            if actions_per_s < light_per_s || (actions_per_s / last_per_s - 1.0).abs() < TOLERANCE {
                break;
            }
            let end = SimTime(((ACTIONS_MIN / actions_per_s).max(least_s) * 1e9) as u64);
            let mut model = calibration::concentrated(light, at, (actions_per_s * 1e3) as u64);
            let slots = end.0 / model.chains[0].consensus.interval_ns() + 2;
            model.run = RunPlan { blocks: slots as u32, ..model.run };
            let loaded = &search.measure_until(model, end)?.venues[at];
            seen.venues[alike.clone()].iter_mut().for_each(|conditions| conditions.take_load(loaded));
            last_per_s = actions_per_s;
        }
    }
    Ok(seen)
}
