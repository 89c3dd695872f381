//! What a simulation writes: the record of a run, and the statistics that the engine itself needs.
//!
//! The engine imports this module, and [`observe`](crate::observe), which has the public paths of these items, imports the
//! engine's results. Nothing here changes a run.
//!
//! | file | job |
//! |---|---|
//! | `record.rs` | the record, with the decomposition of delays (`Part`, `Breakdown`) |
//! | `causes.rs` | attributes delays to their causes, for which it reads the running network |
//! | `verdict.rs` | the largest part of the delay |
//! | `tally.rs`, `histogram.rs` | the histogram per block that large runs keep in place of a row per node |
//! | `spool.rs` | the transactions that a long run has moved to disk |
//! | `usage.rs` | what a node's links and cores did in the measured time |
//! | `outages.rs` | when each node was offline |
//! | `warnings.rs` | the warnings that the engine stores in a record |
//! | `format.rs` | formats numbers for display; a metric's value goes through `Metric::format` |

pub mod causes;
pub mod format;
pub mod histogram;
pub(crate) mod latency;
pub(crate) mod outages;
mod partial;
pub mod physics;
pub mod record;
pub(crate) mod rows;
pub mod spool;
pub(crate) mod stages;
pub(crate) mod tally;
pub(crate) mod usage;
pub mod verdict;
pub(crate) mod warnings;
