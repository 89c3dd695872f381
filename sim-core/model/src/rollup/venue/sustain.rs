//! The intervals to which a sequencer can merge its flashblocks.

use crate::rollup::params::{RulesPlan, SequencingPlan};

/// The interval in which a fixed cost takes half of the allowed time, within what the sequencer can merge, ns.
#[inline]
pub fn least_ns(rules: &RulesPlan, fixed_ns: u64, share_ppm: u64) -> u64 {
    let is_shared = matches!(rules.sequencing, SequencingPlan::Shared { .. });
    let longest_ns = if is_shared { rules.soft_ns } else { rules.block_ns };
    (fixed_ns.saturating_mul(2_000_000) / share_ppm.max(1)).min(longest_ns).max(rules.soft_ns)
}

/// The shortest run of flashblocks that divides a block and lasts at least `least_ns`, ns.
#[inline]
pub fn merged_ns(rules: &RulesPlan, least_ns: u64) -> u64 {
    let parts = (rules.block_ns / rules.soft_ns).max(1);
    (least_ns.div_ceil(rules.soft_ns)..parts).find(|run| parts.is_multiple_of(*run)).unwrap_or(parts)
        * rules.soft_ns
}
