//! How a node departs from its protocol.

/// What a node does when it is to propose, reveal, vote or forward. The default is honest.
///
/// Give it to a node with `Chain::set_behaviour`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize, crate::keys::Settings,
)]
#[serde(default)]
#[settings(BehaviourKeys)]
pub struct Behaviour {
    /// In `Behave`: whether they propose blocks.
    #[key(proposes: bool, negated, default = true)]
    pub skips_proposals: bool,
    /// In `Behave`: the share of their payloads that they withhold as builders under ePBS, or of the L1's slots in which
    /// they post nothing as sequencers. Default: `consensus.payload.withheld`.
    #[key(withholds: Share, or_zero, range = "0..=100 %")]
    pub withheld_ppm: u64,
    /// In `Behave`: whether they vote for blocks and sign batches. They still vote to skip a view.
    #[key(votes: bool, negated, default = true)]
    pub skips_votes: bool,
    /// In `Behave`: whether they forward what they receive. They still answer requests.
    #[key(forwards: bool, negated, default = true)]
    pub skips_forwarding: bool,
    /// In `Behave`: they publish their blocks this much later. Allowed: 0 to 1 h; less than `chain.slot` under `Slots`.
    #[key(publishes_late: Duration, default = 0, omit_default, range = "0..=1 h")]
    #[cost(None)]
    pub publication_delay_ns: u64,
    /// In `Behave`: they send their votes this much later. Allowed: 0 to 1 h; less than `chain.slot` under `Slots`.
    #[key(votes_late: Duration, default = 0, omit_default, range = "0..=1 h")]
    #[cost(None)]
    pub vote_delay_ns: u64,
    /// In `Behave`: the share of the messages from them that never arrive, except those within rollups.
    // Only the intervention applies this to the network.
    #[key(drops: Share, default = 0, omit_default, range = "0..=100 %")]
    pub dropped_ppm: u64,
    /// In `Behave`: the share of the users' accounts whose transactions they leave out of their blocks and inclusion lists. All
    /// censors agree on the accounts.
    #[key(censors: Share, default = 0, omit_default, range = "0..=100 %")]
    pub censored_ppm: u64,
    /// In `Behave`: whether the blocks that they build obey inclusion lists. Attesters reject those that do not.
    #[key(obeys_lists: bool, negated, default = true)]
    #[serde(skip_serializing_if = "crate::kernel::encode::is_default")]
    pub ignores_lists: bool,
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

    /// The node leaves out the transactions of this share of the accounts, in parts per million.
    pub fn censoring(self, censored_ppm: u64) -> Self {
        Self { censored_ppm, ..self }
    }

    /// Whether the node proposes blocks.
    pub fn proposes(self) -> bool {
        !self.skips_proposals
    }

    /// Whether it reveals the payload of a slot, given the slot's lot.
    pub fn reveals(self, lot_ppm: u64) -> bool {
        lot_ppm >= self.withheld_ppm
    }

    /// Whether it votes.
    pub fn votes(self) -> bool {
        !self.skips_votes
    }

    /// Whether it forwards what it receives.
    pub fn forwards(self) -> bool {
        !self.skips_forwarding
    }
}
