//! From an account's code to its program: reading fragments, activation, and the cache of recently called programs.

use super::super::Ctx;
use crate::wasm::{
    ACTIVATION_BASE_GAS, Program, Root, fragment_piece, fragment_read_gas, parts, program, unpacked,
};
use revm::{
    context::JournalTr,
    interpreter::{Gas, Host, InstructionResult},
    primitives::{B256, Bytes, keccak256},
    state::Bytecode,
};
use std::sync::Arc;

/// Programs that count as cached because they were called recently.
const RECENT_MAX: usize = 32;

/// Code hashes of the programs that the transaction has called most recently, the latest last. A revert does not change it.
#[derive(Default)]
pub(super) struct Recent(Vec<B256>);

impl Recent {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Notes a call, and returns whether the program was among the recent ones.
    pub(super) fn touch(&mut self, hash: B256) -> bool {
        let known = self.0.iter().position(|recent| *recent == hash);
        if let Some(leaving) = known.or((self.0.len() == RECENT_MAX).then_some(0)) {
            self.0.remove(leaving);
        }
        self.0.push(hash);
        known.is_some()
    }
}

/// The code of the accounts that a root lists.
#[derive(Default)]
struct Fragments {
    codes: Vec<Bytes>,
    hashes: Vec<B256>,
    /// The gas that activation pays for reading them.
    gas: u64,
}

/// Reads through the journal, so that the reads are recorded and validated like those of `EXTCODECOPY`.
fn fragments(root: &Root<'_>, ctx: &mut Ctx<'_>) -> Result<Fragments, InstructionResult> {
    let mut fragments = Fragments::default();
    for address in root.addresses() {
        // The context keeps the error of the state, and ends the transaction with it.
        let account = ctx.load_account_info_skip_cold_load(address, true, false);
        let account = account.map_err(|_| InstructionResult::FatalExternalError)?;
        let code = account.code.as_ref().map_or_else(Bytes::new, Bytecode::original_bytes);
        fragments.gas += fragment_read_gas(account.is_cold, code.len());
        fragments.hashes.push(account.code_hash);
        fragments.codes.push(code);
    }
    Ok(fragments)
}

/// The program that a call of this code runs.
pub(super) fn load(hash: B256, code: &[u8], ctx: &mut Ctx<'_>) -> Result<Arc<Program>, InstructionResult> {
    const INVALID: InstructionResult = InstructionResult::InvalidFEOpcode;
    let Some(root) = Root::parse(code).map_err(|_| INVALID)? else {
        return program(hash, || unpacked(code)).ok_or(INVALID);
    };
    // Nitro runs what activation compiled, so a call neither pays for the fragments nor makes their accounts warm.
    let checkpoint = ctx.journaled_state.checkpoint();
    let fragments = fragments(&root, ctx);
    ctx.journaled_state.checkpoint_revert(checkpoint);
    let Fragments { codes, hashes, .. } = fragments?;
    program(root.key(&hashes), || root.module(&codes)).ok_or(INVALID)
}

/// Checks new code that begins with `EF`, and charges for its activation. A fragment is only stored.
pub(super) fn activate(code: &[u8], gas: &mut Gas, ctx: &mut Ctx<'_>) -> Result<(), InstructionResult> {
    const INVALID: InstructionResult = InstructionResult::CreateContractStartingWithEF;
    if fragment_piece(code).is_some() {
        return Ok(());
    }
    // Each step is paid for before its work is done.
    let mut pay = |cost| gas.record_regular_cost(cost).then_some(()).ok_or(InstructionResult::OutOfGas);
    pay(ACTIVATION_BASE_GAS)?;
    let (key, module) = match Root::parse(code).map_err(|_| INVALID)? {
        None => (keccak256(code), unpacked(code)),
        Some(root) => {
            let fragments = fragments(&root, ctx)?;
            pay(fragments.gas)?;
            (root.key(&fragments.hashes), root.module(&fragments.codes))
        }
    };
    let module = module.map_err(|_| INVALID)?;
    pay(parts(&module).map_err(|_| INVALID)?.activation_gas())?;
    program(key, || Ok(module)).map(drop).ok_or(INVALID)
}
