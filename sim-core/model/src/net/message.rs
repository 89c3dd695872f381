//! The topics of gossip, and the kinds by which traffic is counted.

use serde::{Deserialize, Serialize};

/// What a message carries, for byte accounting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum MessageKind {
    /// A block.
    Block = 0,
    /// A bundle of user transactions.
    Transactions = 1,
    /// A single vote on its way to an aggregator.
    Vote = 2,
    /// An aggregate of votes.
    Aggregate = 3,
    /// Gossip control: announcements, requests, IDONTWANT, mesh upkeep.
    Control = 4,
    /// Blobs, and the offers of transactions that carry them.
    Blob = 5,
}

impl MessageKind {
    /// Number of kinds.
    pub const COUNT: usize = 6;
    /// All kinds in order.
    pub const ALL: [Self; Self::COUNT] =
        [Self::Block, Self::Transactions, Self::Vote, Self::Aggregate, Self::Control, Self::Blob];
    /// Name used in tables and plots.
    #[inline]
    pub fn name(self) -> &'static str {
        match self {
            Self::Block => "block",
            Self::Transactions => "transactions",
            Self::Vote => "vote",
            Self::Aggregate => "aggregate",
            Self::Control => "control",
            Self::Blob => "blob",
        }
    }
}

/// What an item is about, which selects its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum Topic {
    /// Blocks; without their payloads, where these follow.
    Block = 0,
    /// Payloads that follow their blocks.
    Payload = 1,
    /// Access lists that travel apart from what they belong to.
    AccessList = 2,
    /// Lists of transactions that should not be left out.
    InclusionList = 3,
    /// Votes that all nodes receive.
    Votes = 4,
    /// Blobs, or parts of them.
    Blobs = 5,
    /// Transactions of users.
    Transactions = 6,
    /// Proofs of a block's execution.
    Proof = 7,
}

impl Topic {
    /// Number of topics.
    pub const COUNT: usize = 8;

    /// The default topic of an item of this kind.
    pub fn of(kind: MessageKind) -> Self {
        match kind {
            MessageKind::Block => Self::Block,
            MessageKind::Vote | MessageKind::Aggregate => Self::Votes,
            MessageKind::Blob => Self::Blobs,
            MessageKind::Transactions | MessageKind::Control => Self::Transactions,
        }
    }
}
