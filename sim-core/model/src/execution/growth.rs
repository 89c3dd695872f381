//! How much blocks add to the state.
//!
//! **Captures** the difference between the states before and after a block, so what a block creates and clears again does not
//! count. **Leaves out** deleted accounts, the fee recipient's account, and a client's overhead for trie nodes and history.
//! **Source** the sizes of EIP-8037: 120 bytes per account, 64 per slot and 1 per byte of code. **Checked against** hand-counted
//! blocks (`tests/it/generators.rs`), and the measured growth of mainnet (validation/report/README.md).

use alloy_primitives::KECCAK256_EMPTY;
use parallel_evm::{AccountChange, Address, BlockOutput, PreState};
use serde::{Deserialize, Serialize};

const ACCOUNT_BYTES: i64 = 120;
const SLOT_BYTES: i64 = 64;
const SECONDS_PER_YEAR: f64 = 365.0 * 86_400.0;
const GIB: f64 = (1 << 30) as f64;

/// What one or more blocks add to the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateGrowth {
    /// Accounts that did not exist before.
    pub new_accounts: u64,
    /// Storage slots that were zero before and are not afterwards.
    pub new_slots: u64,
    /// Storage slots that have become zero.
    pub cleared_slots: u64,
    /// The code of new contracts, bytes.
    pub new_code_bytes: u64,
    /// State gas, which exists under Amsterdam only (EIP-8037).
    pub state_gas: u64,
}

impl StateGrowth {
    /// The growth of a block that was executed on `before`.
    pub fn of(output: &BlockOutput, before: &dyn PreState, beneficiary: Address) -> Self {
        let state_gas = output.receipts.iter().map(|receipt| receipt.block_gas.state).sum();
        let mut growth = Self { state_gas, ..Self::default() };
        // The execution has read all that is read here, so nothing fails.
        for (address, change) in &output.state.accounts {
            if let AccountChange::Updated(fields) = change.info {
                let old = before.account(*address).ok().flatten();
                growth.new_accounts += u64::from(old.is_none() && *address != beneficiary);
                if fields.code_hash != KECCAK256_EMPTY
                    && old.is_none_or(|old| old.code_hash == KECCAK256_EMPTY)
                {
                    let code = output.state.codes.get(&fields.code_hash).cloned();
                    let code = code.or_else(|| before.code(fields.code_hash).ok());
                    growth.new_code_bytes += code.map_or(0, |code| code.original_byte_slice().len() as u64);
                }
            }
            for (slot, value) in &change.storage {
                let was_zero =
                    change.storage_cleared || before.storage(*address, *slot).unwrap_or_default().is_zero();
                growth.new_slots += u64::from(was_zero && !value.is_zero());
                growth.cleared_slots += u64::from(!was_zero && value.is_zero());
            }
        }
        growth
    }

    /// The net growth, bytes.
    pub fn bytes(&self) -> i64 {
        let slots = self.new_slots.cast_signed() - self.cleared_slots.cast_signed();
        ACCOUNT_BYTES * self.new_accounts.cast_signed()
            + SLOT_BYTES * slots
            + self.new_code_bytes.cast_signed()
    }

    /// Its counts, in the order of the fields.
    pub fn counts(self) -> [u64; 5] {
        [self.new_accounts, self.new_slots, self.cleared_slots, self.new_code_bytes, self.state_gas]
    }

    /// The inverse of [`Self::counts`]; `None` if one is missing.
    pub fn of_counts(counts: [Option<u64>; 5]) -> Option<Self> {
        let [new_accounts, new_slots, cleared_slots, new_code_bytes, state_gas] = counts;
        Some(Self {
            new_accounts: new_accounts?,
            new_slots: new_slots?,
            cleared_slots: cleared_slots?,
            new_code_bytes: new_code_bytes?,
            state_gas: state_gas?,
        })
    }

    /// Its rates over a time; `None` if that is zero.
    pub fn rates(self, time_ns: u64) -> Option<GrowthRates> {
        let seconds = Some(time_ns as f64 / 1e9).filter(|seconds| *seconds > 0.0)?;
        Some(GrowthRates {
            gib_per_year: self.bytes() as f64 / seconds * SECONDS_PER_YEAR / GIB,
            new_accounts_per_second: self.new_accounts as f64 / seconds,
            new_slots_per_second: self.new_slots as f64 / seconds,
            new_code_bytes_per_second: self.new_code_bytes as f64 / seconds,
            state_gas_per_second: self.state_gas as f64 / seconds,
        })
    }
}

impl std::ops::Add for StateGrowth {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            new_accounts: self.new_accounts + other.new_accounts,
            new_slots: self.new_slots + other.new_slots,
            cleared_slots: self.cleared_slots + other.cleared_slots,
            new_code_bytes: self.new_code_bytes + other.new_code_bytes,
            state_gas: self.state_gas + other.state_gas,
        }
    }
}

/// How fast a state grows.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct GrowthRates {
    /// The net growth, GiB in 365 days.
    pub gib_per_year: f64,
    /// New accounts, 1/s.
    pub new_accounts_per_second: f64,
    /// New storage slots, 1/s.
    pub new_slots_per_second: f64,
    /// New code, B/s.
    pub new_code_bytes_per_second: f64,
    /// State gas, gas/s.
    pub state_gas_per_second: f64,
}
