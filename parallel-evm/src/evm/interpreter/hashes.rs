//! Recent hashes of two-word inputs. Solidity computes the slot of a mapping's entry for each access, and a block reuses entries.

use super::common::small;
use revm::{
    bytecode::opcode::KECCAK256,
    context_interface::cfg::GasParams,
    interpreter::{GasTable, Interpreter, interpreter_types::Jumps},
    primitives::{U256, keccak256},
};

pub(super) const WORDS: u32 = 2;
const BYTES: usize = 32 * WORDS as usize;
/// The logarithm of the number of entries.
const BITS: u32 = 8;

/// A direct-mapped cache. It lasts for one block on one thread, so executing a block again gains nothing from it.
#[derive(Default)]
pub(super) struct RecentHashes(Vec<Option<([u8; BYTES], U256)>>);

impl RecentHashes {
    /// Executes a `KECCAK256` of two words in memory that is paid for. Changes nothing for other inputs, or if it would fail.
    #[inline(never)]
    pub(super) fn step(
        &mut self,
        interpreter: &mut Interpreter,
        costs: &GasTable,
        rates: &GasParams,
    ) -> Option<()> {
        let Interpreter { bytecode, gas, stack, memory, .. } = interpreter;
        let [length, offset] = stack.data_mut().last_chunk_mut()?;
        small(length).filter(|length| *length == BYTES)?;
        let input = *memory.context_memory().get(small(offset)?..)?.first_chunk()?;
        let cost = u64::from(costs[usize::from(KECCAK256)]) + rates.keccak256_cost(BYTES);
        gas.set_remaining(gas.remaining().checked_sub(cost)?);
        *length = self.hash(input);
        stack.data_mut().pop();
        bytecode.relative_jump(1);
        Some(())
    }

    fn hash(&mut self, input: [u8; BYTES]) -> U256 {
        let mix =
            |sum: u64, word: &[u8; 8]| (sum ^ u64::from_be_bytes(*word)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let place = input.as_chunks().0.iter().fold(0, mix) >> (u64::BITS - BITS);
        self.0.resize(1 << BITS, None);
        match &mut self.0[place as usize] {
            Some((known, hash)) if *known == input => *hash,
            other => other.insert((input, keccak256(input).into())).1,
        }
    }
}
