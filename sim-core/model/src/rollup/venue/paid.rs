//! The fee of an executed transaction.

use serde::{Deserialize, Serialize};

/// What a transaction paid for its gas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollupPaid {
    /// Gas used.
    pub gas: u64,
    /// Base fee of its block, wei.
    pub base_fee_wei: u64,
    /// Tip per gas, wei.
    pub tip_wei: u64,
    /// It was not reverted.
    pub success: bool,
}

impl RollupPaid {
    /// Fee, wei.
    pub fn fee_wei(&self) -> u128 {
        u128::from(self.gas) * (u128::from(self.base_fee_wei) + u128::from(self.tip_wei))
    }
}
