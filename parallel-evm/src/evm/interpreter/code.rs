//! A position in analysed bytecode, without bounds checks.
//!
//! revm pads code so that the last opcode is `STOP` and no push reaches beyond it. It relies on that in the same way.

use revm::bytecode::{Bytecode, JumpTable};
use std::marker::PhantomData;

#[derive(Clone, Copy)]
pub(super) struct Code<'a> {
    start: *const u8,
    jumps: &'a JumpTable,
}

/// A pointer that always points to an opcode.
#[derive(Clone, Copy)]
pub(super) struct Cursor<'a>(*const u8, PhantomData<&'a [u8]>);

impl<'a> Code<'a> {
    #[inline(always)]
    pub(super) fn of(code: &'a Bytecode) -> Option<Self> {
        Some(Self { start: code.bytes_slice().as_ptr(), jumps: code.legacy_jump_table()? })
    }

    /// # Safety
    /// `pc` is the position of an opcode.
    #[inline(always)]
    pub(super) unsafe fn at(self, pc: usize) -> Cursor<'a> {
        Cursor(self.start.wrapping_add(pc), PhantomData)
    }

    #[inline(always)]
    pub(super) fn pc(self, cursor: Cursor<'a>) -> usize {
        cursor.0.addr() - self.start.addr()
    }

    /// The position after the `JUMPDEST` at `target`, if there is one.
    #[inline(always)]
    pub(super) fn after_destination(self, target: usize) -> Option<Cursor<'a>> {
        // SAFETY: it is not the last opcode.
        self.jumps.is_valid(target).then(|| unsafe { self.at(target + 1) })
    }
}

impl Cursor<'_> {
    #[inline(always)]
    pub(super) fn opcode(self) -> u8 {
        // SAFETY: the type's invariant.
        unsafe { *self.0 }
    }

    /// The opcode's immediate bytes, and the position of the next one.
    ///
    /// # Safety
    /// The opcode is not `STOP`, and has `N` immediate bytes.
    #[inline(always)]
    pub(super) unsafe fn split<const N: usize>(self) -> ([u8; N], Self) {
        // SAFETY: another opcode follows.
        unsafe { (self.0.add(1).cast::<[u8; N]>().read(), Self(self.0.add(1 + N), PhantomData)) }
    }
}
