//! Blocks that reached their size or transaction limit before their gas limit.

use super::super::Run;
use super::LimitingParameter;
use sim_model::records::warnings::block_limits;

/// The limits that at least half of the measured blocks reached.
pub(super) fn reached(run: &Run<'_>) -> Vec<LimitingParameter> {
    let usual = block_limits::reached(run.record).into_iter().filter(|reached| reached.is_usual);
    usual
        .map(|reached| LimitingParameter { key: reached.key, value: reached.value, shows: reached.shows })
        .collect()
}
