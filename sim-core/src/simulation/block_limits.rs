//! Warnings about blocks that reached their size or transaction limit before their gas limit.

use super::world::ChainState;
use crate::chain::limits::{LimitKind, WARNING_MARK};
use crate::observe::record::{BlockRecord, RunRecord};
use crate::scenario::plan::Plan;
use crate::scenario::resolve::thousands;

/// The warning about the `limited` ones of a chain's `measured` blocks; `None` if there are none.
fn warning(
    plan: &Plan,
    chain: usize,
    kind: LimitKind,
    limited: &[&BlockRecord],
    measured: usize,
) -> Option<String> {
    let gas = thousands(limited.iter().map(|block| block.gas_used).max()?);
    let (name, value) = plan.chains[chain].limit_setting(kind);
    Some(format!(
        "{} of {measured} measured blocks reached the {} {WARNING_MARK} and hold at most {gas} gas (`{}`, {value})",
        limited.len(),
        kind.name(),
        Plan::chain_key(chain, name),
    ))
}

/// One warning for each chain and limit that measured blocks reached.
pub(super) fn warnings(chains: &[ChainState], record: &RunRecord) -> Vec<String> {
    let mut warnings = Vec::new();
    for (index, state) in chains.iter().enumerate() {
        let ChainState::Blocks(chain) = state else { continue };
        let reached = |block: &BlockRecord| chain.source.limiter()?.reached(block.slot, block.proposer);
        let measured = || record.blocks.iter().filter(|b| b.measured && b.chain as usize == index);
        for kind in [LimitKind::Size, LimitKind::Transactions] {
            let limited: Vec<&BlockRecord> = measured().filter(|b| reached(b) == Some(kind)).collect();
            warnings.extend(warning(&record.plan, index, kind, &limited, measured().count()));
        }
    }
    warnings
}
