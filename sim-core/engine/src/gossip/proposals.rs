//! Proposals for dissemination that every program has. They are extensions, and use only the supported API: the tests of
//! `headless/example` compile them against it.

pub(crate) mod mesh;
pub(crate) mod rlnc;

mod api {
    pub use crate::gossip::external::{DisseminationProtocol, ItemContext};
    pub use sim_model::gossip::proposals::{MeshRules, RlncRules};
    pub use sim_model::kernel::NodeId;
}
