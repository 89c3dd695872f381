//! The extensions that this process has registered.
//!
//! The registry is global, so that the command line, the GUI and every function that reads a scenario or runs a model can
//! use it without a further argument. It only grows, and a model names an entry with its version.

use super::de::from_node;
use super::error::ScenarioError;
use super::proposals;
use super::tree::{Node, Sources};
use crate::consensus::node::ConsensusProtocol;
use crate::consensus::protocols::External as ExternalConsensus;
use crate::gossip::external::{DisseminationProtocol, External as ExternalGossip};
use crate::kernel::ExtensionPlan;
use crate::workload::external::Workload;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::any::Any;
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

/// The section of a scenario that can name an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Consensus,
    Dissemination,
    Workload,
}

/// Makes an instance from parameters, for this many nodes. Its type depends on the kind.
type Factory = dyn Fn(&Value, u32) -> Result<Box<dyn Any>, String> + Send + Sync;

#[derive(Clone)]
pub(super) struct Entry {
    pub kind: Kind,
    pub name: &'static str,
    pub version: u32,
    /// Reads the parameters at a path of a scenario, and fills in their defaults.
    pub read: fn(&Node, &Sources, &str) -> Result<Value, ScenarioError>,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    pub make: Arc<Factory>,
}

static ENTRIES: RwLock<Vec<Entry>> = RwLock::new(Vec::new());

/// The extensions that every program has.
static PROPOSALS: LazyLock<[Entry; 3]> = LazyLock::new(|| {
    [
        dissemination_entry("MeshAnnounce", 1, proposals::MeshAnnounce::build),
        dissemination_entry("Preamble", 1, proposals::Preamble::build),
        dissemination_entry("Rlnc", 1, proposals::Rlnc::build),
    ]
});

/// All extensions: the proposals whose names a program has not taken, then its own in the order of their registration.
pub(super) fn entries() -> Vec<Entry> {
    let registered = ENTRIES.read().unwrap_or_else(PoisonError::into_inner);
    let is_free =
        |entry: &&Entry| registered.iter().all(|other| (other.kind, other.name) != (entry.kind, entry.name));
    PROPOSALS.iter().filter(is_free).chain(registered.iter()).cloned().collect()
}

/// The number of extensions that the program has registered.
pub(super) fn registered() -> usize {
    ENTRIES.read().unwrap_or_else(PoisonError::into_inner).len()
}

/// The parameters of an extension: a struct whose fields scenarios write, as in `Simplex(timeout: "1 s")`. Its doc
/// comments are what `lightcone explain` prints. Sweeps and `find` can vary whole numbers and the types of
/// [`crate::scenario::units`].
pub trait Parameters: Serialize + DeserializeOwned + JsonSchema + 'static {}

impl<P: Serialize + DeserializeOwned + JsonSchema + 'static> Parameters for P {}

/// An extension cannot be registered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RegisterError {
    /// Scenarios could not write the name.
    #[error("`{0}` cannot name an extension: use letters and digits, and begin with a capital letter")]
    Name(&'static str),
    /// A built-in choice or another extension of the same kind has the name.
    #[error("the name `{0}` is taken")]
    Taken(&'static str),
}

fn register(entry: Entry) -> Result<(), RegisterError> {
    let Entry { kind, name, .. } = entry;
    if !name.starts_with(|c: char| c.is_ascii_uppercase()) || !name.chars().all(|c| c.is_ascii_alphanumeric())
    {
        return Err(RegisterError::Name(name));
    }
    let is_built_in = super::extensions::is_built_in(kind, name);
    let mut entries = ENTRIES.write().unwrap_or_else(PoisonError::into_inner);
    if is_built_in || entries.iter().any(|entry| (entry.kind, entry.name) == (kind, name)) {
        return Err(RegisterError::Taken(name));
    }
    entries.push(entry);
    Ok(())
}

fn entry<P: Parameters, T: 'static>(
    kind: Kind,
    name: &'static str,
    version: u32,
    make: impl Fn(&P, u32) -> Result<T, String> + Send + Sync + 'static,
) -> Entry {
    let read = |node: &Node, sources: &Sources, path: &str| {
        let parameters: P = from_node(node, sources, path)?;
        serde_json::to_value(parameters)
            .map_err(|error| ScenarioError::at(sources, node.span, path, error.to_string()))
    };
    let make = move |parameters: &Value, nodes| {
        let parameters = P::deserialize(parameters).map_err(|error| error.to_string())?;
        Ok(Box::new(make(&parameters, nodes)?) as Box<dyn Any>)
    };
    Entry { kind, name, version, read, schema: P::json_schema, make: Arc::new(make) }
}

fn dissemination_entry<P: Parameters, D: DisseminationProtocol + Clone>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<D, String>,
) -> Entry {
    entry(Kind::Dissemination, name, version, move |parameters, nodes| {
        Ok(ExternalGossip::new(name, make(parameters)?, nodes))
    })
}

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
    register(entry(Kind::Consensus, name, version, move |parameters, nodes| {
        let replica = make(parameters)?;
        let timeout_ns = replica.timeout_ns();
        Ok((ExternalConsensus::new(replica, nodes), timeout_ns))
    }))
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
    register(dissemination_entry(name, version, make))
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
    register(entry(Kind::Workload, name, version, move |parameters, _| {
        Ok(Arc::new(make(parameters)?) as Arc<dyn Workload>)
    }))
}

fn instance<T: 'static>(kind: Kind, extension: &ExtensionPlan, nodes: u32) -> Result<T, String> {
    let entry = entries().into_iter().find(|entry| entry.kind == kind && entry.name == extension.name);
    match entry {
        None => Err(format!(
            "this program does not have {extension}; run the plan with the program that registers it"
        )),
        Some(entry) if entry.version != extension.version => {
            Err(format!("the plan needs {extension}, and this program has version {}", entry.version))
        }
        Some(entry) => {
            Ok(*(entry.make)(&extension.parameters, nodes)?.downcast().expect("the type of its kind"))
        }
    }
}

/// A consensus protocol at this many nodes, and its timeout in ns.
pub(crate) fn consensus(extension: &ExtensionPlan, nodes: u32) -> Result<(ExternalConsensus, u64), String> {
    instance(Kind::Consensus, extension, nodes)
}

pub(crate) fn dissemination(extension: &ExtensionPlan, nodes: u32) -> Result<ExternalGossip, String> {
    instance(Kind::Dissemination, extension, nodes)
}

pub(crate) fn workload(extension: &ExtensionPlan) -> Result<Arc<dyn Workload>, String> {
    instance(Kind::Workload, extension, 0)
}
