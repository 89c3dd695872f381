//! The foundations of the simulator: time, identities, random draws,
//! portable mathematics, digests and atomic file writes.
//!
//! | file | job |
//! |---|---|
//! | `time.rs` | time in integer nanoseconds, and integer sizes and link capacities |
//! | `random.rs` | draws from a counter-based generator (Philox), tested against golden vectors, and stratified draws |
//! | `math.rs` | transcendental functions from `libm`, which give the same bits on every platform |
//! | `stats.rs` | means, quantiles and the rule for percentiles |
//! | `digest.rs` | digests, and their trail per node group and simulated second, which locates where two runs diverge |
//! | `expression.rs` | evaluates all expressions, both of user-defined metrics and over blocks |
//! | `atomic_write.rs` | writes a file completely or not at all |
//! | `shared_list.rs` | the long lists of a model, which its clones share |
//! | `sorted.rs`, `cold_sort.rs`, `encode.rs` | maps, sorts and encoders that compile quickly |
//!
//! **Imports:** nothing of the simulator. The kernel knows nothing of networks, blocks or chains.
//!
//! **Must never be true:**
//! - a random draw depends on how many draws came before it;
//! - a transcendental function is called anywhere but in [`math`];
//! - host time enters a result.

mod atomic_write;
pub mod cold_sort;
pub mod digest;
pub mod encode;
pub mod expression;
mod extension;
pub mod ids;
pub mod jitter;
pub mod math;
pub mod random;
pub mod shared_list;
pub mod sorted;
pub mod stats;
pub mod threads;
pub mod time;

#[doc(hidden)]
pub use atomic_write::{Durability, write_atomically};
pub use digest::{Digest, DigestTrail, NodeDigest};
pub use extension::ExtensionPlan;
pub use ids::{ChainId, ItemId, NodeId};
pub use jitter::{Factor, InverseCdf};
pub use random::{DrawRng, Purpose, draw};
pub use time::{BitsPerSec, Bytes, SimDuration, SimTime, transfer_time};
