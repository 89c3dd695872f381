//! The hard fork whose gas schedule and block gas accounting a chain follows.
//!
//! **Source** revm's gas schedules, which execute the transactions; the figures here only size them in advance. For
//! Amsterdam: EIP-2780, EIP-7778, EIP-7976, EIP-7981, EIP-8037 and EIP-8038 as of August 2026, which are not final.
//! **Checked against** executed blocks (`workload/fill.rs`).

use crate::keys::Settings;
use parallel_evm::SpecId;
use serde::{Deserialize, Serialize};

/// A hard fork of Ethereum's execution layer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Fork {
    /// Mainnet since December 2025.
    #[default]
    Osaka,
    /// The execution layer of Glamsterdam (not final). It reprices transactions, calldata and state, and limits execution gas
    /// before refunds and state gas separately (EIP-7778, EIP-8037).
    Amsterdam,
}

impl Fork {
    /// The EVM's rules.
    pub fn spec(self) -> SpecId {
        self.pick(SpecId::OSAKA, SpecId::AMSTERDAM)
    }

    /// Its name in scenario files.
    pub fn name(self) -> &'static str {
        self.pick("Osaka", "Amsterdam")
    }

    /// Whether it is the default fork.
    #[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The value that applies under this fork.
    pub fn pick<T>(self, osaka: T, amsterdam: T) -> T {
        match self {
            Self::Osaka => osaka,
            Self::Amsterdam => amsterdam,
        }
    }

    /// Intrinsic gas of a transaction to another account, without value and data.
    pub fn call_gas(self) -> u64 {
        self.pick(21_000, 15_000)
    }

    /// The highest gas limit of a transaction (EIP-7825). Amsterdam limits only the part of it that is spent on execution.
    pub fn transaction_gas_max(self) -> u64 {
        self.pick(1 << 24, u64::MAX)
    }

    /// The calldata floor, gas per zero byte and per other byte (EIP-7623, EIP-7976).
    pub fn floor_gas(self) -> [u64; 2] {
        self.pick([10, 40], [64, 64])
    }

    /// Gas of a transaction that only carries data to another account: `bytes` bytes, of which `zeros` are zero.
    pub fn data_gas(self, bytes: u64, zeros: u64) -> u64 {
        let [zero_gas, other_gas] = self.floor_gas();
        self.call_gas() + zero_gas * zeros + other_gas * (bytes - zeros)
    }

    /// Gas of an address in a transaction's access list (EIP-2930; EIP-8038 and EIP-7981).
    pub fn listed_address_gas(self) -> u64 {
        self.pick(2_400, 2_900 + 20 * 64)
    }
}

/// The rules of a chain, as far as the EVM is concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// The fork.
    pub spec: SpecId,
    /// EIP-155 id.
    pub chain_id: u64,
}
