//! Consensus protocols, dissemination protocols and workloads of your own.
//!
//! Implement one of the three traits, register it in your `main`, and hand over to the command line (`headless::main`) or
//! the GUI (`gui::main`). Scenarios then name it like a built-in choice. `docs/extending.md` is the guide.
//!
//! | file in `sim-core` | job |
//! |---|---|
//! | `engine/src/consensus/node.rs`, `engine/src/gossip/external/protocol.rs`, `engine/src/workload/external.rs` | the three traits |
//! | `engine/src/consensus/protocols/external.rs` | keeps a protocol's own types of timers and messages in tables behind an object-safe trait, so the event loop carries only numbers |
//! | `scenario/src/registry.rs`, `scenario/src/extensions.rs` | the registered names; the reading of an extension's parameters |
//! | `engine/src/simulation/registry.rs` | the registered code |
//! | `src/extension/conformance.rs` | the checks that every protocol and workload must pass |
//!
//! A model names an extension with its version and parameters, so the model still determines the result.

pub mod conformance;

/// The types of transactions and states, for workloads.
pub use parallel_evm as evm;
pub use sim_engine::consensus::node::{Block, ConsensusProtocol, NodeContext};
pub use sim_engine::gossip::external::{DisseminationProtocol, ItemContext};
pub use sim_engine::workload::external::{BlockContext, Workload};
pub use sim_model::kernel::{ExtensionPlan, NodeId};
pub use sim_model::keys::units::{Duration, Factor, GasAmount, Size};
pub use sim_model::net::message::Topic;
pub use sim_scenario::registry::{Parameters, RegisterError};

use sim_engine::simulation::registry;
use sim_scenario::registry::{ExtensionKind, register};

/// Lets scenarios write `consensus: NAME(..)`. `make` checks the parameters and returns the state in which every node
/// starts. Raise `version` whenever the code changes a result: stored runs are reused by name, version and parameters.
///
/// # Errors
/// The name is malformed or taken.
pub fn register_consensus<P: Parameters, C: ConsensusProtocol + Clone>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<C, String>,
) -> Result<(), RegisterError> {
    register(ExtensionKind::Consensus, name, version, move |parameters| {
        Ok(Some(make(parameters)?.timeout_ns()))
    })?;
    registry::add_consensus(name, version, make);
    Ok(())
}

/// Lets scenarios write `NAME(..)` for `network.gossip`, or for a topic in `network.protocols`. The arguments are those of
/// [`register_consensus`].
///
/// # Errors
/// The name is malformed or taken.
pub fn register_dissemination<P: Parameters, D: DisseminationProtocol + Clone>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<D, String>,
) -> Result<(), RegisterError> {
    register(ExtensionKind::Dissemination, name, version, move |parameters| make(parameters).map(|_| None))?;
    registry::add_dissemination(name, version, make);
    Ok(())
}

/// Lets scenarios write `workload: NAME(..)`. The arguments are those of [`register_consensus`].
///
/// # Errors
/// The name is malformed or taken.
pub fn register_workload<P: Parameters, W: Workload>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<W, String>,
) -> Result<(), RegisterError> {
    register(ExtensionKind::Workload, name, version, move |parameters| make(parameters).map(|_| None))?;
    registry::add_workload(name, version, make);
    Ok(())
}
