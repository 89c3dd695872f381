//! The quantities that the validation compares with real measurements.

use serde::{Deserialize, Serialize};

/// Something that has been measured in real systems. Metrics and the rows of the validation each declare theirs, which gives a
/// metric its model error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Quantity {
    /// The time that a block takes to reach the nodes.
    Propagation,
    /// The same for data columns.
    Columns,
    /// The same for attestations.
    Attestations,
    /// The time to execute a whole block or transaction.
    Execution,
    /// The time of one stage of that, such as the state root.
    Stages,
    /// The time to finality.
    Finality,
    /// The share of missed or late votes.
    MissedVotes,
    /// The share of stale blocks.
    StaleBlocks,
    /// The bytes that a node receives.
    Traffic,
    /// The number of duplicates per message.
    Duplicates,
}

impl Quantity {
    /// All of them.
    pub const ALL: &[Self] = &[
        Self::Propagation,
        Self::Columns,
        Self::Attestations,
        Self::Execution,
        Self::Stages,
        Self::Finality,
        Self::MissedVotes,
        Self::StaleBlocks,
        Self::Traffic,
        Self::Duplicates,
    ];
}
