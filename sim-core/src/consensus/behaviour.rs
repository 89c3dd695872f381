//! How a node departs from its protocol.

/// What a node does when it is to propose, reveal, vote or forward. The default is honest.
///
/// Give it to a node with [`Chain::set_behaviour`](super::chain::Chain::set_behaviour).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Behaviour {
    pub(crate) skips_proposals: bool,
    pub(crate) withheld_ppm: u64,
    pub(crate) skips_votes: bool,
    pub(crate) skips_forwarding: bool,
    pub(crate) publication_delay_ns: u64,
    pub(crate) vote_delay_ns: u64,
    /// Only the intervention `Behave` applies this to the network.
    pub(crate) dropped_ppm: u64,
    pub(crate) censored_ppm: u64,
    #[serde(skip_serializing_if = "crate::kernel::encode::is_default")]
    pub(crate) ignores_lists: bool,
}

impl Behaviour {
    /// The node proposes no blocks.
    pub fn without_proposals(self) -> Self {
        Self { skips_proposals: true, ..self }
    }

    /// As a builder, the node withholds this share of its payloads, in parts per million.
    pub fn withholding(self, withheld_ppm: u64) -> Self {
        Self { withheld_ppm, ..self }
    }

    /// The node votes neither for blocks nor on payloads. It still aggregates, and sends view timeouts. This has no effect under a
    /// protocol from outside the crate, whose votes the engine cannot tell from other messages.
    pub fn without_votes(self) -> Self {
        Self { skips_votes: true, ..self }
    }

    /// The node does not forward what it receives. It still publishes, and answers requests.
    pub fn without_forwarding(self) -> Self {
        Self { skips_forwarding: true, ..self }
    }

    /// The node publishes its blocks this much later, ns.
    pub fn publishing_late(self, publication_delay_ns: u64) -> Self {
        Self { publication_delay_ns, ..self }
    }

    /// The node sends its votes this much later, ns.
    pub fn voting_late(self, vote_delay_ns: u64) -> Self {
        Self { vote_delay_ns, ..self }
    }

    /// The node leaves out the transactions of this share of the accounts, in parts per million.
    pub fn censoring(self, censored_ppm: u64) -> Self {
        Self { censored_ppm, ..self }
    }

    pub(crate) fn proposes(self) -> bool {
        !self.skips_proposals
    }

    /// Whether it reveals the payload of a slot, given the slot's [lot](crate::chain::schedule::Schedule::lot).
    pub(crate) fn reveals(self, lot_ppm: u64) -> bool {
        lot_ppm >= self.withheld_ppm
    }

    pub(crate) fn votes(self) -> bool {
        !self.skips_votes
    }

    pub(crate) fn forwards(self) -> bool {
        !self.skips_forwarding
    }
}
