//! From real execution to simulated time.
//!
//! Blocks run once through `parallel-evm`, whatever the number of nodes. The execution yields receipts, state
//! and, for each transaction, a work vector with its reads and writes. A [cost profile](profile) turns work
//! into picoseconds, [virtual cores](virtual_cores) turn transactions into a schedule, and [`block_time`]
//! says what a block costs on a kind of machine.
//!
//! ```text
//! state --> builder --> trace --> block_time --> pipeline --> clock
//!   ^          |                  (profile, virtual_cores)
//!   +--delta---+
//! ```
//!
//! | file | job |
//! |---|---|
//! | `builder.rs` | executes each distinct block once, on first request; all nodes, arms and threads share the result |
//! | `draft.rs` | builds blocks under the fee market's rules |
//! | `growing.rs`, `series.rs` | execute a block piece by piece; blocks that are prefixes of each other |
//! | `block_time.rs` | the cost model; `fit.rs` calibrates it, never during a run |
//! | `flashblocks.rs` | what the flashblocks of a block have changed together, for its one state root |
//! | `virtual_cores.rs` | the scheduling algorithms |
//! | `commuting.rs` | the dependencies that remain between transactions if payments commute |
//! | `pipeline.rs` | the queue at a node's cores |
//! | `host.rs`, `host/timer.rs` | the network, cores and timers through which a node's protocols act |
//! | `layers.rs` | the hash map in which states share their changes |
//! | `forked.rs` | state forked from a real node |
//!
//! Some profiles derive their costs from the state trie (`docs/execution.md`). For these, `keys.rs` counts a block's distinct keys,
//! `cache.rs` their cache misses and `trie_nodes.rs` their trie nodes. `block_time/trie.rs` turns the counts into the times of
//! `sim-model`'s `execution/stages.rs`, and `backlog.rs` queues the writes.
//!
//! May import: `kernel`, `net`, `gossip`, `chain` and `parallel-evm`. Must never: read host time, or let the number of real
//! threads or anything in an engine's diagnostics change a result.

pub(crate) mod backlog;
pub mod block_time;
pub mod builder;
mod cache;
mod commuting;
pub mod disk;
pub mod draft;
#[cfg(feature = "calibration")]
pub mod fit;
pub mod forked;
pub(crate) mod flashblocks;
pub(crate) mod growing;
pub mod host;
mod identity;
pub(crate) mod journal;
mod keys;
mod layers;
pub mod pipeline;
pub(crate) mod series;
pub mod state;
pub mod trace;
mod trie_nodes;
pub mod virtual_cores;
