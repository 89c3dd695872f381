//! What a simulation writes: the record of a run, and the statistics that the engine itself needs.
//!
//! The engine writes these, and reports read them. Nothing here changes a run.
//!
//! | file | job |
//! |---|---|
//! | `record.rs` | the record, with the decomposition of delays (`Part`, `Breakdown`) |
//! | `verdict.rs` | the largest part of the delay |
//! | `tally.rs`, `histogram.rs` | the histogram per block that large runs keep in place of a row per node |
//! | `spool.rs` | the transactions that a long run has moved to disk |
//! | `packed.rs` | a whole record as bytes, for the cache of runs |
//! | `usage.rs` | what a node's links and cores did in the measured time |
//! | `outages.rs` | when each node was offline |
//! | `warnings.rs` | the warnings that the engine stores in a record |
//! | `format.rs` | formats numbers for display; a metric's value goes through `Metric::format` |

pub mod format;
pub mod histogram;
pub mod latency;
pub mod outages;
mod packed;
mod partial;
pub mod physics;
pub mod record;
pub mod rows;
pub mod spool;
pub mod stages;
pub mod tally;
pub mod usage;
pub mod verdict;
pub mod warnings;
