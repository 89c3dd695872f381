//! The program's allocator: mimalloc, which returns its free memory to the system before a very large allocation.
//!
//! Such an allocation rarely fits into the gaps that small ones have left, and mimalloc keeps those for a second. The tables at the end of
//! a long run would then add to the peak, although the simulation has just freed more than they need.

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};

/// From this size on, mimalloc needs entirely free chunks of its arena, bytes.
const VERY_LARGE_BYTES: usize = 32 << 20;

pub(crate) struct Allocator;

// SAFETY: every method forwards its arguments to `MiMalloc` unchanged.
unsafe impl GlobalAlloc for Allocator {
    #[inline(always)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.size() >= VERY_LARGE_BYTES {
            mimalloc::collect(true);
        }
        // SAFETY: the caller keeps the same contract.
        unsafe { MiMalloc.alloc(layout) }
    }

    #[inline(always)]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    #[inline(always)]
    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        unsafe { MiMalloc.realloc(pointer, layout, bytes) }
    }

    #[inline(always)]
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: the caller keeps the same contract.
        unsafe { MiMalloc.dealloc(pointer, layout) }
    }
}
