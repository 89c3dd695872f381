//! Memory for calls, which each thread reuses across blocks. Otherwise stacks of about 300 kB would be allocated for every block
//! and thread. It holds nothing that an execution reads.

use revm::{
    context::LocalContext,
    context_interface::{FrameStack, LocalContextTr},
    handler::EthFrame,
    interpreter::interpreter::EthInterpreter,
};
use std::cell::RefCell;

/// The call depth that most transactions stay within.
const DEPTH: usize = 8;

/// Longer memory is not kept.
const MEMORY_MAX_BYTES: usize = 1 << 20;

/// What an EVM needs for its calls.
pub(super) struct Frames {
    pub(super) stack: FrameStack<EthFrame<EthInterpreter>>,
    pub(super) local: LocalContext,
}

thread_local! {
    static KEPT: RefCell<Option<Frames>> = const { RefCell::new(None) };
}

impl Frames {
    /// Takes this thread's cached frames, or creates new ones.
    pub(super) fn take() -> Self {
        let kept = KEPT.try_with(RefCell::take).ok().flatten();
        kept.unwrap_or_else(|| Self {
            stack: FrameStack::new_prealloc(DEPTH),
            local: LocalContext::default(),
        })
    }

    /// Keeps them for the thread's next block.
    pub(super) fn keep(mut self) {
        self.local.clear();
        if self.local.shared_memory_buffer.borrow().capacity() <= MEMORY_MAX_BYTES {
            // This fails while the thread exits, when they are no longer needed.
            let _ = KEPT.try_with(|kept| kept.replace(Some(self)));
        }
    }
}
