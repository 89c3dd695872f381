//! revm's stack with its size in a local variable, which the compiler can keep in a register.

use revm::{
    interpreter::{STACK_LIMIT, Stack},
    primitives::U256,
};
use std::{
    marker::PhantomData,
    ptr::{read_volatile, write_volatile},
    slice,
};

const WORD_BYTES: usize = size_of::<U256>();

/// The first `bytes` are initialised words, and there is room for [`STACK_LIMIT`].
pub(super) struct Words<'a> {
    bottom: *mut U256,
    /// A number of words would need a shift for every access.
    bytes: usize,
    owner: PhantomData<&'a mut Stack>,
}

impl<'a> Words<'a> {
    #[inline(always)]
    pub(super) fn of(stack: &'a mut Stack) -> Option<Self> {
        let owner = stack.data_mut();
        let (bytes, has_room) = (owner.len() * WORD_BYTES, owner.capacity() >= STACK_LIMIT);
        has_room.then_some(Self { bottom: owner.as_mut_ptr(), bytes, owner: PhantomData })
    }

    /// The top `N` words, the topmost last.
    #[inline(always)]
    pub(super) fn top<const N: usize>(&mut self) -> Option<&mut [U256; N]> {
        self.topmost(N)?.as_mut_array()
    }

    /// As [`Self::top`], for a number that is not a constant.
    #[inline(always)]
    pub(super) fn topmost(&mut self, words: usize) -> Option<&mut [U256]> {
        // SAFETY: they are within `bytes`.
        (self.bytes >= words.checked_mul(WORD_BYTES)?)
            .then(|| unsafe { slice::from_raw_parts_mut(self.bottom.byte_add(self.bytes).sub(words), words) })
    }

    /// Removes the top `N` words, if there are enough.
    #[inline(always)]
    pub(super) fn discard<const N: usize>(&mut self) -> Option<()> {
        (self.bytes >= N * WORD_BYTES).then(|| self.bytes -= N * WORD_BYTES)
    }

    #[inline(always)]
    pub(super) fn has_room(&self) -> bool {
        self.bytes < STACK_LIMIT * WORD_BYTES
    }

    #[inline(always)]
    pub(super) fn push(&mut self, word: U256) -> Option<()> {
        self.has_room().then(|| {
            // SAFETY: the place is within the capacity.
            unsafe { self.bottom.byte_add(self.bytes).write(word) };
            self.bytes += WORD_BYTES;
        })
    }

    /// The length that revm's stack must be given afterwards.
    #[inline(always)]
    pub(super) fn len(&self) -> usize {
        self.bytes / WORD_BYTES
    }
}

/// Exchanges two words limb by limb, which needs fewer registers than two copies.
#[inline(always)]
pub(super) fn exchange(a: &mut U256, b: &mut U256) {
    // SAFETY: every value of the limbs is a word, and the pointers come from references.
    unsafe {
        for (a, b) in a.as_limbs_mut().iter_mut().zip(b.as_limbs_mut()) {
            let (first, second) = (read_volatile(a), read_volatile(b));
            write_volatile(a, second);
            write_volatile(b, first);
        }
    }
}

/// Copies a word limb by limb. A wider load would have to wait until the limbs that were just stored reach the cache.
#[inline(always)]
pub(super) fn copied(word: &U256) -> U256 {
    let limbs = word.as_limbs();
    // SAFETY: the pointers come from references.
    let limb = |at: usize| unsafe { read_volatile(&limbs[at]) };
    U256::from_limbs([limb(0), limb(1), limb(2), limb(3)])
}
