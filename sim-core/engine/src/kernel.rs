//! Events and their queue. It knows nothing of networks, blocks or chains.
//!
//! | file | job |
//! |---|---|
//! | `event.rs` | the order of events: by time, microstep, class, the class's `aux` number, destination, source and the source's sequence number |
//! | `wheel.rs` | the event queue |
//! | `prefetch.rs` | fetches memory before the events that need it |
//!
//! **Must never be true:** that the order of two events depends on when they were pushed, on an address or on a thread.

pub mod event;
pub mod prefetch;
pub mod wheel;
