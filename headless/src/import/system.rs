//! What a block's system calls write. The writes at its start are not part of the state after the parent, yet there when
//! the first transaction begins.

use super::forks::AMSTERDAM;
use super::state::RemoteState;
use super::{ImportError, serial};
use alloy_consensus::Header;
use alloy_primitives::address;
use parallel_evm::{
    AccountChange, AccountInfo, Address, B256, Block, BlockEnv, Bytecode, PreState, SpecId, StateDelta,
    StateError, TrialOptions, TxEnv, TxKind, U256,
};
use std::collections::BTreeMap;

/// Keeps roots of beacon blocks by time (EIP-4788).
const BEACON_ROOTS: Address = address!("000F3df6D732807Ef1319fB7B8bB8522d0Beac02");
/// Keeps hashes of blocks by number (EIP-2935).
const HISTORY: Address = address!("0000F90827F1C53a10cb7A02335B175320002935");
/// How many of them each keeps.
const KEPT: u64 = 8_191;
/// The contracts that are called after the transactions, with their forks: the queues of withdrawal requests (EIP-7002), of
/// consolidations (EIP-7251), and of builders' deposits and exits (EIP-8282).
const CALLED_AFTER: [(SpecId, Address); 4] = [
    (SpecId::PRAGUE, address!("0x00000961Ef480Eb55e80D19ad83579A64c007002")),
    (SpecId::PRAGUE, address!("0x0000BBdDc7CE488642fb579F8B00f3a590007251")),
    (SpecId::AMSTERDAM, address!("0x0000bFF46984e3725691FA540a8C7589300D8282")),
    (SpecId::AMSTERDAM, address!("0x000064D678505ad48F8cCb093BC65613800E8282")),
];
/// The sender and the gas of a system call.
const SYSTEM: Address = address!("0xfffffffffffffffffffffffffffffffffffffffe");
const SYSTEM_GAS: u64 = 30_000_000;

/// Values by contract and slot.
pub type Writes = BTreeMap<Address, BTreeMap<U256, U256>>;

/// Slots written before the first transaction, and their values.
pub fn writes(header: &Header, spec: &str) -> BTreeMap<(Address, U256), U256> {
    let Header { number, timestamp, .. } = *header;
    let mut writes = BTreeMap::new();
    if let Some(root) = header.parent_beacon_block_root {
        let at = timestamp % KEPT;
        writes.insert((BEACON_ROOTS, U256::from(at)), U256::from(timestamp));
        writes.insert((BEACON_ROOTS, U256::from(at + KEPT)), word(root));
    }
    if ["PRAGUE", "OSAKA", AMSTERDAM].contains(&spec) {
        writes.insert((HISTORY, U256::from((number - 1) % KEPT)), word(header.parent_hash));
    }
    writes
}

fn word(hash: B256) -> U256 {
    U256::from_be_bytes(hash.0)
}

/// What the system calls write before and after the transactions, which have made these `changes`.
///
/// # Errors
/// The state fails.
pub fn writes_around(
    block: &Block,
    state: &RemoteState<'_>,
    changes: &StateDelta,
) -> Result<[Writes; 2], ImportError> {
    let mut before = Writes::new();
    for ((contract, slot), value) in &state.system {
        // A failure to fetch is kept by the state.
        if state.account(*contract).is_ok_and(|account| account.is_some_and(|info| !info.code_hash.is_zero()))
        {
            before.entry(*contract).or_default().insert(*slot, *value);
        }
    }
    let called = CALLED_AFTER.into_iter().filter(|(fork, _)| block.spec.is_enabled_in(*fork));
    let call = |(nonce, (_, contract))| TxEnv {
        caller: SYSTEM,
        nonce,
        kind: TxKind::Call(contract),
        gas_limit: SYSTEM_GAS,
        chain_id: Some(block.chain_id),
        ..TxEnv::default()
    };
    let env = BlockEnv { beneficiary: SYSTEM, basefee: 0, gas_limit: 1 << 40, ..block.env.clone() };
    let calls = Block {
        spec: block.spec,
        chain_id: block.chain_id,
        env,
        transactions: (0..).zip(called).map(call).collect(),
    };
    let mut options = TrialOptions::default();
    options.is_unlimited = true;
    let changed = serial().trial(&calls, &After { state, changes }, options)?.output.state.accounts;
    let after = changed.into_iter().map(|(address, change)| (address, change.storage));
    Ok([before, after.filter(|(_, slots)| !slots.is_empty()).collect()])
}

/// A state with changes on top. The sender of system calls is never read, so no witness has it.
struct After<'a> {
    state: &'a dyn PreState,
    changes: &'a StateDelta,
}

impl PreState for After<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        match self.changes.accounts.get(&address).map(|change| change.info) {
            _ if address == SYSTEM => Ok(None),
            Some(AccountChange::Deleted) => Ok(None),
            Some(AccountChange::Updated(updated)) => Ok(Some(AccountInfo {
                balance: updated.balance,
                nonce: updated.nonce,
                code_hash: updated.code_hash,
                code: None,
                account_id: None,
            })),
            Some(AccountChange::Unchanged) | None => self.state.account(address),
        }
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let change = self.changes.accounts.get(&address);
        let written = change.and_then(|change| {
            change.storage.get(&slot).copied().or(change.storage_cleared.then_some(U256::ZERO))
        });
        written.map_or_else(|| self.state.storage(address, slot), Ok)
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.changes.codes.get(&hash).cloned().map_or_else(|| self.state.code(hash), Ok)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.state.block_hash(number)
    }
}
