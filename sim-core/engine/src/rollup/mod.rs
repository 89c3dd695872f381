//! Rollups: chains that order and execute on their own and publish their transactions on another chain, the L1.
//!
//! ```text
//! classes of users --> quotes --> a venue: ordering, execution, followers --> batches --> the L1 or external DA
//!         |                          ^
//!         +--> bridges and markets --+
//! ```
//!
//! A *venue* is a rollup, or the L1, as a place where users transact. A *fleet* has from one to a million rollups of one design.
//! There are three layers: venues, the markets on them, and users and bridges. Venues import nothing from the other two. Users
//! and bridges belong either to one fleet or to the *economy*, which several fleets and the L1 share. The L1 as a venue is a
//! fleet outside the list of chains, whose transactions go to `workload/users/guests.rs`.
//!
//! | file | job |
//! |---|---|
//! | `fleet.rs` | routes events between the layers |
//! | `fleet/report.rs`, `fleet/snapshot.rs` | build the records, and the views of a running fleet in `look.rs`; `samples.rs` follows it over time |
//! | `fleet/streaming.rs` | removes transactions that no event needs any more, which a long run moves to disk |
//! | `venue.rs` | takes transactions, replies and gives quotes; its header lists its parts, from sequencing to batches with real compression |
//! | `venue/sustain.rs` | limits a rollup, while it runs, to what its machines sustain |
//! | `venue/conservation.rs`, `bridge/ledger.rs` | check that tokens are conserved |
//! | `liquidity/markets.rs` | trading on a fleet's venues |
//! | `users.rs`, `bridge/transfers.rs` | users and bridge transfers, which address venues by number through `directory.rs`; each kind of bridge has a file |
//! | `users/decision.rs` | the one rule by which users choose a venue, both in a run and in the solver |
//! | `economy/running.rs` | the economy's users and bridges during a run |
//! | `economy/solver.rs` | finds a steady state over the users' expected decisions in `economy/flows.rs` |
//!
//! A fleet acts only through messages and timers and sees the L1 through its own nodes' views
//! (`consensus/l1.rs`). A rollup nobody uses has no event pending and takes twelve bytes.
//!
//! May import kernel, net, gossip, chain, execution, workload and consensus. Must never be true: that a sequencer
//! orders a transaction that has not reached its node, that a batch counts as posted where the node has not
//! executed the L1 block with it, or that a compression ratio is assumed instead of measured on the run's bytes.

pub mod bridge;
pub(crate) mod directory;
pub mod economy;
pub mod fleet;
pub mod liquidity;
pub mod look;
pub mod samples;
pub mod users;
pub mod venue;

pub use venue::{batcher, compress, labels, resend, sequencer};
