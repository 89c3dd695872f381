//! The amounts with which users and pools start.

use crate::chain::fork::Rules;
use crate::workload::params::{TxKind, UsersPlan};
use parallel_evm::SpecId;

/// The rules of chains whose `chain.fork` is Osaka.
pub const RULES: Rules = Rules { spec: SpecId::OSAKA, chain_id: 1 };
/// Wei every user starts with: 1,000 ether.
pub const BALANCE_WEI: u128 = 1_000 * 1_000_000_000_000_000_000;
/// Units of both tokens in every pool, or in all pools of a kind together where liquidity is spread over chains.
pub const RESERVE: u128 = 1_000_000_000_000_000_000_000_000;
/// The median tip on an L1, wei per gas.
pub const TIP_MEDIAN_WEI: u64 = 1_000_000_000;

/// Whether users get the built-in tokens, which take most of a genesis state.
pub fn holds_tokens(plan: &UsersPlan) -> bool {
    plan.mix.iter().any(|(kind, _)| TxKind::ALL.contains(kind))
}
