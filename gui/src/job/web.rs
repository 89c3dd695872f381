//! Background runs in a Web Worker.

use super::{Interim, Runs};
use crate::browser::channel::Channel;
use crate::browser::worker::OUTCOME;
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

    /// Unknown, because the worker sends only its outcome.
    pub fn interim(&self) -> Option<Interim> {
        None
    }

    /// Unknown: the monitor is in the worker's memory.
    pub fn share_done(&self) -> Option<f32> {
        None
    }
}
