//! A stand-in for mainnet's contracts (`contracts/Protocol.sol`), whose input specifies its work.

use super::abi::{mapping_slot, word};
use revm::{
    primitives::{Address, Bytes, U256},
    state::Bytecode,
};

/// Selector of `route(uint256[],bytes)`.
pub const ROUTE: [u8; 4] = [0x7c, 0x3f, 0xec, 0xd9];
/// Number of records that steps overwrite in each instance.
pub const RECORDS: u64 = 1_024;

/// The work of one call of an instance. Every step also reads a setting and emits a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Step {
    /// The instance.
    pub to: Address,
    /// Reads of slots that no other transaction accesses.
    pub reads: u8,
    /// Overwrites of existing records.
    pub overwrites: u8,
    /// Writes of new slots.
    pub new_slots: u8,
    /// Whether it first changes the instance's total, which makes it conflict with all other such steps there.
    pub changes_total: bool,
    /// Pairs of points that it passes to the BN254 pairing precompile, as a proof's verifier does; at most 127.
    pub pairings: u8,
    /// Iterations of a loop of arithmetic and hashing.
    pub iterations: u16,
    /// Chooses the slots; its low 48 bits are used.
    pub seed: u64,
}

impl Step {
    fn word(&self) -> U256 {
        let flags = self.pairings << 1 | u8::from(self.changes_total);
        let counts = u32::from_le_bytes([self.reads, self.overwrites, self.new_slots, flags]);
        let work = u128::from(self.seed & ((1 << 48) - 1)) << 48
            | u128::from(self.iterations) << 32
            | u128::from(counts);
        U256::from(work) << 160 | word(self.to)
    }
}

/// The deployed code.
pub fn runtime_code() -> Bytecode {
    super::runtime(include_str!("../../contracts/Protocol.runtime.hex"))
}

/// Input of `route`: takes the steps in order. The payload is carried and not read.
pub fn route(steps: &[Step], payload: &[U256]) -> Bytes {
    let head = [64, 96 + 32 * steps.len(), steps.len()].map(U256::from);
    let words = head.into_iter().chain(steps.iter().map(Step::word)).chain([U256::from(32 * payload.len())]);
    super::abi::call(ROUTE, &words.chain(payload.iter().copied()).collect::<Vec<_>>())
}

/// The slots that hold a value in an instance that has been in use: its total, its setting and its records.
pub fn used_slots() -> impl Iterator<Item = U256> {
    let records = (0..RECORDS).map(|record| mapping_slot(U256::from(record), U256::from(2)));
    [U256::ZERO, U256::ONE].into_iter().chain(records)
}
