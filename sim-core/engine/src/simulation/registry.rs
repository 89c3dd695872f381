//! The code of the extensions that this process has registered.
//!
//! The registry is global, so that every function that runs a model can use it without a further argument. It only grows, and a model
//! names an entry with its version.

use crate::consensus::node::ConsensusProtocol;
use crate::consensus::protocols::ExternalConsensus;
use crate::gossip::external::{DisseminationProtocol, ExternalGossip};
use crate::gossip::proposals::mesh::MeshGossip;
use crate::gossip::proposals::rlnc::Coder;
use crate::workload::external::Workload;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sim_model::gossip::proposals::{MeshAnnounce, Preamble, Rlnc, VERSION};
use sim_model::kernel::ExtensionPlan;
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

/// Makes an instance from parameters, for this many nodes.
type Factory<T> = dyn Fn(&Value, u32) -> Result<T, String> + Send + Sync;

/// An extension's name, version and factory.
type Entry<T> = (&'static str, u32, Arc<Factory<T>>);

/// The extensions of one kind. A later one hides a proposal of the same name.
struct Registry<T>(RwLock<Vec<Entry<T>>>);

static CONSENSUS: Registry<ExternalConsensus> = Registry::new();
static WORKLOADS: Registry<Arc<dyn Workload>> = Registry::new();
static DISSEMINATION: LazyLock<Registry<ExternalGossip>> = LazyLock::new(|| {
    let registry = Registry::new();
    registry.add_protocol("MeshAnnounce", VERSION, |keys: &MeshAnnounce| keys.rules().map(MeshGossip::new));
    registry.add_protocol("Preamble", VERSION, |keys: &Preamble| keys.rules().map(MeshGossip::new));
    registry.add_protocol("Rlnc", VERSION, |keys: &Rlnc| keys.rules().map(Coder::new));
    registry
});

impl<T> Registry<T> {
    const fn new() -> Self {
        Self(RwLock::new(Vec::new()))
    }

    fn add<P: DeserializeOwned>(
        &self,
        name: &'static str,
        version: u32,
        make: impl Fn(&P, u32) -> Result<T, String> + Send + Sync + 'static,
    ) {
        let factory = move |parameters: &Value, nodes| {
            make(&P::deserialize(parameters).map_err(|error| error.to_string())?, nodes)
        };
        self.0.write().unwrap_or_else(PoisonError::into_inner).push((name, version, Arc::new(factory)));
    }

    fn instance(&self, extension: &ExtensionPlan, nodes: u32) -> Result<T, String> {
        let entries = self.0.read().unwrap_or_else(PoisonError::into_inner).clone();
        match entries.into_iter().rfind(|(name, ..)| *name == extension.name) {
            None => Err(format!(
                "this program does not have {extension}; run the plan with the program that registers it"
            )),
            Some((_, version, _)) if version != extension.version => {
                Err(format!("the plan needs {extension}, and this program has version {version}"))
            }
            Some((_, _, factory)) => factory(&extension.parameters, nodes),
        }
    }
}

impl Registry<ExternalGossip> {
    fn add_protocol<P: DeserializeOwned + 'static, D: DisseminationProtocol + Clone>(
        &self,
        name: &'static str,
        version: u32,
        make: fn(&P) -> Result<D, String>,
    ) {
        self.add(name, version, move |parameters, nodes| {
            Ok(ExternalGossip::new(name, make(parameters)?, nodes))
        });
    }
}

/// Lets models name a consensus protocol.
pub fn add_consensus<P: DeserializeOwned + 'static, C: ConsensusProtocol + Clone>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<C, String>,
) {
    CONSENSUS
        .add(name, version, move |parameters, nodes| Ok(ExternalConsensus::new(make(parameters)?, nodes)));
}

/// Lets models name a dissemination protocol.
pub fn add_dissemination<P: DeserializeOwned + 'static, D: DisseminationProtocol + Clone>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<D, String>,
) {
    DISSEMINATION.add_protocol(name, version, make);
}

/// Lets models name a workload.
pub fn add_workload<P: DeserializeOwned + 'static, W: Workload>(
    name: &'static str,
    version: u32,
    make: fn(&P) -> Result<W, String>,
) {
    WORKLOADS.add(name, version, move |parameters, _| Ok(Arc::new(make(parameters)?) as Arc<dyn Workload>));
}

pub(super) fn consensus(extension: &ExtensionPlan, nodes: u32) -> Result<ExternalConsensus, String> {
    CONSENSUS.instance(extension, nodes)
}

pub(super) fn dissemination(extension: &ExtensionPlan, nodes: u32) -> Result<ExternalGossip, String> {
    DISSEMINATION.instance(extension, nodes)
}

pub(super) fn workload(extension: &ExtensionPlan) -> Result<Arc<dyn Workload>, String> {
    WORKLOADS.instance(extension, 0)
}
