//! Executions that no chain keeps, such as a wallet's estimate of gas or a test harness.

use crate::{Address, BlockOutput, Bytes};

/// A contract that the host implements. It uses no gas and has no access to the state.
pub trait HostContract {
    /// Its address. Solidity checks for code before a call without results, so the state should have some there.
    fn address(&self) -> Address;

    /// The return data of a call, or its revert data.
    ///
    /// # Errors
    /// If the call reverts.
    fn call(&self, input: &[u8]) -> Result<Bytes, Bytes>;
}

/// How a [trial](crate::Executor::trial) departs from the fork's rules.
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
pub struct TrialOptions<'a> {
    /// An additional contract.
    pub host: Option<&'a dyn HostContract>,
    /// Whether the limits on the size of code and on a transaction's gas are lifted.
    pub is_unlimited: bool,
    /// Whether to fill [`Trial::hashed`]. This needs an executor without reports.
    pub keeps_hashed: bool,
}

/// The result of a trial.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Trial {
    /// Receipts and state changes.
    pub output: BlockOutput,
    /// The inner calls and creations that reverted or halted.
    pub failed_calls: u32,
    /// Up to 1,024 texts whose hashes may be slots: the inputs of `KECCAK256` with 32 or 64 bytes, and the first 64 bytes of the
    /// memory when storage is accessed.
    pub hashed: Vec<Bytes>,
}
