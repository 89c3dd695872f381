//! Proposals for dissemination that every program has. They are extensions, and use only what `sim_core::extension` exports:
//! the tests of `headless/example` compile them against it.

mod mesh;
mod rlnc;

pub(super) use mesh::{MeshAnnounce, Preamble};
pub(super) use rlnc::Rlnc;

/// If an extension is network coding: the chunks that a node needs of a message, and those that it sends.
pub(super) fn coded_chunks(extension: &crate::kernel::ExtensionPlan) -> Option<[u32; 2]> {
    let rlnc =
        (extension.name == "Rlnc").then(|| serde_json::from_value::<Rlnc>(extension.parameters.clone()).ok());
    let [chunks, peers, per_peer] = rlnc??.counts();
    Some([chunks, peers * per_peer])
}

mod api {
    pub use crate::gossip::external::{DisseminationProtocol, ItemContext};
    pub use crate::kernel::NodeId;
    pub use crate::scenario::units::{Duration, Size};
}
