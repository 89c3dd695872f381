//! The settings of the network, and the names of what it carries.
//!
//! | file | job |
//! |---|---|
//! | `params.rs` | latency tables, hardware classes, topologies and link models |
//! | `connections.rs`, `hosts.rs` | the overheads of connections, and the stacks of congestion control; the CPU time and pauses of hosts |
//! | `geography.rs` | distances, checks of latency tables and placement of nodes |
//! | `selection.rs` | the selector by which interventions choose nodes |
//! | `message.rs` | the topics and kinds of messages |

pub mod connections;
pub mod geography;
pub mod hosts;
pub mod message;
pub mod params;
pub mod selection;
