//! A hint to the processor that memory will be needed soon. It never changes a result.

/// Prefetches the cache line of `slice[index]`, if there is such an element.
///
/// On x86-64 this is one instruction; elsewhere it does nothing.
#[inline(always)]
pub fn prefetch<T>(slice: &[T], index: usize) {
    if let Some(element) = slice.get(index) {
        hint(std::ptr::from_ref(element).cast());
    }
}

/// The most cache lines that [`prefetch_all`] loads.
const LINES_MAX: usize = 4;

/// Prefetches the first few cache lines of a slice. A short one is prefetched repeatedly, which is cheaper than a branch.
#[inline(always)]
pub(crate) fn prefetch_all<T>(slice: &[T]) {
    if let Some(last) = size_of_val(slice).checked_sub(1) {
        (0..LINES_MAX).for_each(|line| hint(slice.as_ptr().cast::<u8>().wrapping_add(last.min(64 * line))));
    }
}

/// Prefetches both cache lines of an element that fills two.
#[inline(always)]
pub(crate) fn prefetch_wide<T>(slice: &[T], index: usize) {
    // With narrower pointers an element may fit into one line.
    const { assert!((size_of::<T>() == 128 || usize::BITS < 64) && align_of::<T>() >= 64) };
    if let Some(element) = slice.get(index) {
        let first = std::ptr::from_ref(element).cast::<u8>();
        hint(first);
        hint(first.wrapping_add(64));
    }
}

#[inline(always)]
fn hint(address: *const u8) {
    #[cfg(target_arch = "x86_64")]
    {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: the instruction is part of the x86-64 baseline, reads nothing and cannot fault.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(address.cast()) }
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = address;
}

/// One of the passes over the next events. Each may read what the one before has prefetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrefetchPass {
    /// Data indexed by a node's number or an event's payload.
    First,
    /// Data that the first pass points to.
    Second,
    /// One more level of indirection.
    Third,
    /// The last pass.
    Fourth,
}
