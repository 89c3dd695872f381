//! The names and parameters of the extensions that this process has registered. The engine has their code.
//!
//! The registry is global, so that the command line, the GUI and every function that reads a scenario or runs a model can
//! use it without a further argument. It only grows, and a model names an entry with its version.

use super::de::from_node;
use super::error::ScenarioError;
use super::tree::Sources;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sim_model::gossip::proposals::{MeshAnnounce, Preamble, Rlnc, VERSION};
use sim_model::keys::tree::Node;
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

/// The section of a scenario that can name an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExtensionKind {
    /// `consensus`.
    Consensus,
    /// `network.gossip`, or a topic in `network.protocols`.
    Dissemination,
    /// `workload`.
    Workload,
}

/// Checks parameters, and returns the timeout in ns if they are those of a consensus protocol.
type Check = dyn Fn(&Value) -> Result<Option<u64>, String> + Send + Sync;

#[derive(Clone)]
pub(super) struct RegisteredExtension {
    pub kind: ExtensionKind,
    pub name: &'static str,
    pub version: u32,
    /// Reads the parameters at a path of a scenario, and fills in their defaults.
    pub read: fn(&Node, &Sources, &str) -> Result<Value, ScenarioError>,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    pub check: Arc<Check>,
}

static ENTRIES: RwLock<Vec<RegisteredExtension>> = RwLock::new(Vec::new());

/// The extensions that every program has.
static PROPOSALS: LazyLock<[RegisteredExtension; 3]> = LazyLock::new(|| {
    [
        entry(ExtensionKind::Dissemination, "MeshAnnounce", VERSION, |keys: &MeshAnnounce| {
            keys.rules().map(|_| None)
        }),
        entry(ExtensionKind::Dissemination, "Preamble", VERSION, |keys: &Preamble| {
            keys.rules().map(|_| None)
        }),
        entry(ExtensionKind::Dissemination, "Rlnc", VERSION, |keys: &Rlnc| keys.rules().map(|_| None)),
    ]
});

/// All extensions: the proposals whose names a program has not taken, then its own in the order of their registration.
pub(super) fn entries() -> Vec<RegisteredExtension> {
    let registered = ENTRIES.read().unwrap_or_else(PoisonError::into_inner);
    let is_free = |entry: &&RegisteredExtension| {
        registered.iter().all(|other| (other.kind, other.name) != (entry.kind, entry.name))
    };
    PROPOSALS.iter().filter(is_free).chain(registered.iter()).cloned().collect()
}

/// The number of extensions that the program has registered.
pub fn registered() -> usize {
    ENTRIES.read().unwrap_or_else(PoisonError::into_inner).len()
}

/// The parameters of an extension: a struct whose fields scenarios write, as in `Simplex(timeout: "1 s")`. Its doc
/// comments are what `lightcone explain` prints. Sweeps and `find` can vary whole numbers and the types of
/// [`crate::scenario::units`](sim_model::keys::units).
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

/// Lets scenarios name an extension. `check` examines its parameters, and returns the timeout in ns of a consensus protocol.
///
/// # Errors
/// The name is malformed or taken.
pub fn register<P: Parameters>(
    kind: ExtensionKind,
    name: &'static str,
    version: u32,
    check: impl Fn(&P) -> Result<Option<u64>, String> + Send + Sync + 'static,
) -> Result<(), RegisterError> {
    if !name.starts_with(|c: char| c.is_ascii_uppercase()) || !name.chars().all(|c| c.is_ascii_alphanumeric())
    {
        return Err(RegisterError::Name(name));
    }
    let is_built_in = super::extensions::is_built_in(kind, name);
    let mut entries = ENTRIES.write().unwrap_or_else(PoisonError::into_inner);
    if is_built_in || entries.iter().any(|entry| (entry.kind, entry.name) == (kind, name)) {
        return Err(RegisterError::Taken(name));
    }
    entries.push(entry(kind, name, version, check));
    Ok(())
}

fn entry<P: Parameters>(
    kind: ExtensionKind,
    name: &'static str,
    version: u32,
    check: impl Fn(&P) -> Result<Option<u64>, String> + Send + Sync + 'static,
) -> RegisteredExtension {
    let read = |node: &Node, sources: &Sources, path: &str| {
        let parameters: P = from_node(node, sources, path)?;
        serde_json::to_value(parameters)
            .map_err(|error| ScenarioError::at(sources, node.span, path, error.to_string()))
    };
    let check =
        move |parameters: &Value| check(&P::deserialize(parameters).map_err(|error| error.to_string())?);
    RegisteredExtension { kind, name, version, read, schema: P::json_schema, check: Arc::new(check) }
}
