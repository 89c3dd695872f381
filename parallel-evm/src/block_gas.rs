//! Block gas accounting: what transactions count towards the block's gas limit (EIP-7778, EIP-8037).

use revm::{
    context::{TxEnv, result::ResultGas},
    primitives::{eip7825::TX_GAS_LIMIT_CAP, hardfork::SpecId},
};
use std::{
    iter::Sum,
    ops::{Add, AddAssign},
};

/// Gas counted towards a block's gas limit, by one transaction or several. Sums saturate.
///
/// Since `AMSTERDAM` the limit applies to each of the two dimensions separately. Earlier forks have no state gas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BlockGas {
    /// Execution gas, at least the calldata floor: before refunds since `AMSTERDAM` (EIP-7778), after refunds until then.
    pub execution: u64,
    /// Gas for new accounts, storage slots and code (EIP-8037).
    pub state: u64,
}

impl BlockGas {
    /// The `gas_used` of a block's header: the larger dimension.
    pub fn used(self) -> u64 {
        self.execution.max(self.state)
    }

    /// Whether a block that has used this much may include `tx` next.
    ///
    /// The transaction's gas limit must fit into the remaining gas of each dimension. Since `AMSTERDAM` no more than
    /// 2^24 of it can be spent on execution (EIP-7825), so only that much must fit into the remaining execution gas.
    pub fn fits(self, spec: SpecId, block_gas_limit: u64, tx: &TxEnv) -> bool {
        self.exceeded(spec, block_gas_limit, tx).is_none()
    }

    /// The remaining gas of a dimension into which `tx` does not fit, if there is one.
    pub(crate) fn exceeded(self, spec: SpecId, block_gas_limit: u64, tx: &TxEnv) -> Option<u64> {
        let execution_cap = if spec.is_enabled_in(SpecId::AMSTERDAM) { TX_GAS_LIMIT_CAP } else { u64::MAX };
        [(tx.gas_limit.min(execution_cap), self.execution), (tx.gas_limit, self.state)]
            .into_iter()
            .map(|(needed, used)| (needed, block_gas_limit.saturating_sub(used)))
            .find_map(|(needed, remaining)| (needed > remaining).then_some(remaining))
    }

    /// The block gas of an executed transaction.
    pub(crate) fn of(spec: SpecId, gas: &ResultGas) -> Self {
        if spec.is_enabled_in(SpecId::AMSTERDAM) {
            Self { execution: gas.block_regular_gas_used(), state: gas.block_state_gas_used() }
        } else {
            Self { execution: gas.tx_gas_used(), state: 0 }
        }
    }
}

impl Add for BlockGas {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            execution: self.execution.saturating_add(other.execution),
            state: self.state.saturating_add(other.state),
        }
    }
}

impl AddAssign for BlockGas {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sum for BlockGas {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::default(), Add::add)
    }
}
