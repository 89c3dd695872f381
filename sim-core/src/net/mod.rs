//! The network: bytes move here, and nobody knows what they mean.
//!
//! * [`data`]: published tables, region mixes and hardware classes, compiled in, each with its source.
//! * [`geography`]: distances, checks of latency tables, placement of nodes.
//! * [`topology`]: who is connected to whom; [`subnets`]: who carries what only some carry.
//! * [`separated`]: tables as spreadsheets and people write them.
//! * [`latency`]: one-way latencies with jitter, at run time.
//! * [`links`], [`downlink`], [`connections`]: the arithmetic of access links, of what comes in, and of connections.
//!
//! * [`fabric`]: the event-driven network; [`items`], [`message`], [`scheduler`] are its parts.
//!
//! May import `kernel`, nothing else. What must never be true here: knowledge of blocks, votes or transactions; a
//! random draw that does not come from the caller's counter-based source; a latency faster than light in
//! fibre.

mod bodies;
mod books;
pub mod connections;
pub mod data;
pub mod downlink;
pub mod fabric;
pub mod geography;
pub(crate) mod hosts;
pub mod topology;
pub mod items;
pub mod latency;
pub mod links;
pub mod message;
pub mod params;
pub mod scheduler;
pub(crate) mod selection;
pub mod separated;
pub mod subnets;
pub mod transport;

pub use latency::LatencyModel;
pub use topology::Topology;
