//! Finds out what a block reads, so that it can be fetched in batches.
//!
//! The block is executed speculatively: an unknown account counts as absent and an unknown slot as zero. All that was
//! unknown is then fetched at once, and the next round gets further. A wrong guess costs calls but cannot change the
//! result, because the execution that counts comes afterwards and guesses nothing.

use super::client::Client;
use super::state::{Keys, RemoteState};
use super::{ImportError, batch, serial};
use parallel_evm::{AccountInfo, Address, B256, Block, Bytecode, PreState, StateError, U256};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// A chain of dependent reads gains nothing from batches, and would cost an execution for each read.
const MAX_ROUNDS: u32 = 64;

pub fn prefetch(client: &Client<'_>, state: &RemoteState<'_>, block: &Block) -> Result<(), ImportError> {
    // Without its sender a transaction is invalid, which would end the round.
    let named = block.transactions.iter().flat_map(|tx| [Some(tx.caller), tx.kind.to().copied()]).flatten();
    let accounts = named.filter(|address| state.known_account(*address).is_none()).collect();
    state.fetch(&Keys { accounts, ..Keys::default() })?;
    // Without batches, each wrong guess would cost a request.
    for _ in (0..MAX_ROUNDS).take_while(|_| batch::is_enabled(client)) {
        let guessing = Guessing { state, unknown: Mutex::default() };
        // Wrong guesses may well make the block invalid.
        let _ = serial().execute(block, &guessing);
        if let Some(failure) = state.take_failure().filter(ImportError::ends_import) {
            return Err(failure);
        }
        let unknown = guessing.unknown();
        if unknown.accounts.is_empty() && unknown.slots.is_empty() {
            break;
        }
        state.fetch(&unknown)?;
    }
    Ok(())
}

struct Guessing<'s> {
    state: &'s RemoteState<'s>,
    unknown: Mutex<Keys>,
}

impl Guessing<'_> {
    fn unknown(&self) -> MutexGuard<'_, Keys> {
        self.unknown.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl PreState for Guessing<'_> {
    fn account(&self, address: Address) -> Result<Option<AccountInfo>, StateError> {
        let account = self.state.known_account(address);
        if account.is_none() {
            self.unknown().accounts.insert(address);
        }
        Ok(account.and_then(|account| account.info()))
    }

    fn storage(&self, address: Address, slot: U256) -> Result<U256, StateError> {
        let value = self.state.known_slot(address, slot);
        if value.is_none() {
            self.unknown().slots.insert((address, slot));
        }
        Ok(value.unwrap_or_default())
    }

    fn code(&self, hash: B256) -> Result<Bytecode, StateError> {
        self.state.code(hash)
    }

    fn block_hash(&self, number: u64) -> Result<B256, StateError> {
        self.state.block_hash(number)
    }
}
