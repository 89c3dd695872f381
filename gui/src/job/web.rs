//! Background runs in a Web Worker.

use super::Runs;
use crate::browser::channel::Channel;
use crate::browser::host::{INTERIM, OUTCOME};
use std::marker::PhantomData;

/// Runs in the background. Dropping it cancels them.
pub struct Running<R: Runs>(Channel, PhantomData<R>);

impl<R: Runs> Running<R> {
    /// Starts them. The channel wakes the page by itself.
    pub fn start(runs: R, _wake: impl Fn() + Send + 'static) -> Self {
        let channel = Channel::open();
        channel.send(R::NAME, &runs);
        Self(channel, PhantomData)
    }

    /// Their outcome, once.
    pub fn poll(&self) -> Option<Result<R::Outcome, String>> {
        self.0.take(OUTCOME).or_else(|| self.0.failure().map(Err))
    }

    /// What they have published last, once.
    pub fn interim(&self) -> Option<R::Interim> {
        self.0.take(INTERIM)
    }

    /// Unknown: the monitor is in the worker's memory.
    pub fn share_done(&self) -> Option<f32> {
        None
    }
}
