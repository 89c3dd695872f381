//! Rollups: chains that order and execute on their own and publish what they did on another chain, the L1.
//!
//! One [`fleet::Fleet`] carries from one to a million rollups of a kind over the nodes of the simulation. It routes
//! events to its parts. Each keeps its state private and works through a `context` on the shared `core`:
//!
//! * [`users`]: users at gateways (their RPC nodes) submit transactions.
//! * `sequencing`: orders and executes them. [`sequencer`] and `queue`: one sequencer per rollup; `shared`: one for all,
//!   with atomic bundles; `based`: the L1's proposers. `filling`: what a block holds. `fees`: the base fee. `replies`: soft confirmations and
//!   refusals. [`resend`]: retransmission. `admission`: what Nitro refuses. `throttle`: smaller blocks while posting is behind.
//! * `choice`: users who pick the rollup with the lowest expected cost.
//! * [`economy`]: users, liquidity and bridges that the rollups of several fleets share.
//! * `followers`: machines that execute the sequencer's blocks. `sustain`: a gas limit that the slowest of them sustains.
//! * [`batcher`]: collects what was executed (`unbatched`), compresses it ([`compress`], sampled by `sizes`), bids for space on the L1.
//!   `channel`: when a batch is due. `targets`: its proposer on an L1 without a clock. [`data_layer`]: external data availability.
//! * `derive`: nodes that take only what is on the L1, fetch blobs, and execute.
//! * [`labels`]: soft, posted, L1-final, proven: what each user sees, and when. `dependencies`: how interop delays them.
//! * [`liquidity`]: markets on pools spread over chains. [`shares`]: a rollup's share of demand and of liquidity.
//! * [`bridge`]: bridges between the rollups of a fleet, their users, conservation of tokens in flight.
//! * `conservation`: after every block every token and all ether is accounted for.
//! * [`presets`]: parameters of known designs with their sources. [`record`]: what a run leaves behind.
//!   `settled`: transactions in the compact form that a long run moves to disk.
//! * [`look`], [`samples`]: what a fleet looks like while it runs.
//!
//! A fleet acts only through messages and timers and sees the L1 through its own nodes' views
//! ([`crate::consensus::slots`]). A rollup nobody uses has no event pending and takes twelve bytes.
//!
//! May import kernel, net, gossip, chain, execution, workload and consensus. Must never be true: that a sequencer
//! orders a transaction that has not reached its node, that a batch counts as posted where the node has not
//! executed the L1 block with it, or that a compression ratio is assumed instead of measured on the run's bytes.

mod admission;
mod based;
pub mod batcher;
pub mod bridge;
mod busy;
mod channel;
mod choice;
pub mod compress;
mod conservation;
mod context;
pub(crate) mod core;
pub mod data_layer;
mod dependencies;
mod derive;
pub mod economy;
mod fees;
mod filling;
pub mod fleet;
mod followers;
pub mod labels;
pub mod liquidity;
pub mod look;
pub(crate) mod model;
pub mod options;
pub mod params;
pub mod presets;
mod queue;
pub mod record;
mod replies;
pub mod resend;
pub mod samples;
pub mod sequencer;
mod sequencing;
pub(crate) mod settled;
mod shared;
pub mod shares;
mod sizes;
mod stages;
mod sustain;
mod targets;
mod throttle;
mod unbatched;
pub mod users;
