//! Consensus protocols, dissemination protocols and workloads of your own.
//!
//! Implement one of the three traits, register it in your `main`, and hand over to the command line (`headless::main`) or
//! the GUI (`gui::main`). Scenarios then name it like a built-in choice. `docs/extensions.md` is the guide.
//!
//! | file in `sim-core/src` | job |
//! |---|---|
//! | `consensus/node.rs`, `gossip/external/protocol.rs`, `workload/external.rs` | the three traits |
//! | `consensus/protocols/external.rs` | keeps a protocol's own types of timers and messages in tables behind an object-safe trait, so the event loop carries only numbers |
//! | `scenario/registry.rs`, `scenario/extensions.rs` | the registry; the reading of an extension's parameters |
//! | `extension/conformance.rs` | the checks that every protocol and workload must pass |
//!
//! A model names an extension with its version and parameters, so the model still determines the result.

pub mod conformance;

pub use crate::consensus::node::{Block, ConsensusProtocol, NodeContext};
pub use crate::gossip::external::{DisseminationProtocol, ItemContext};
pub use crate::kernel::{ExtensionPlan, NodeId};
pub use crate::net::message::Topic;
pub use crate::scenario::registry::{
    Parameters, RegisterError, register_consensus, register_dissemination, register_workload,
};
pub use crate::scenario::units::{Duration, Factor, GasAmount, Size};
pub use crate::workload::external::{BlockContext, Workload};
/// The types of transactions and states, for workloads.
pub use parallel_evm as evm;
