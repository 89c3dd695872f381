//! The words that fit a chain's consensus protocol: mined chains have no stake, slots or votes.

use crate::Model;
use sim_model::consensus::params::ConsensusPlan;

/// The terms of the first chain.
#[derive(Clone, Copy, Debug)]
pub struct Terms {
    /// Whether blocks are mined.
    pub is_mined: bool,
    /// Whether nodes vote.
    pub has_votes: bool,
    /// What gives a node its weight.
    pub weight: &'static str,
    /// What time is counted in.
    pub step: &'static str,
    /// Follows the time since a block's start.
    pub since_start: &'static str,
    /// What a node does once it accepts a block.
    pub act: &'static str,
}

impl Terms {
    /// The terms of a model; without one, those of a chain with slots.
    pub fn of(model: Option<&Model>) -> Self {
        let slots = Self {
            is_mined: false,
            has_votes: true,
            weight: "stake",
            step: "slot",
            since_start: "into its slot",
            act: "the vote",
        };
        match model.and_then(|model| model.chains.first()).map(|chain| &chain.consensus) {
            Some(ConsensusPlan::Nakamoto(_)) => Self {
                is_mined: true,
                has_votes: false,
                weight: "hash power",
                step: "block",
                since_start: "after it was mined",
                act: "mining on them",
            },
            Some(ConsensusPlan::Broadcast(_)) => {
                Self { has_votes: false, step: "block", since_start: "after its publication", ..slots }
            }
            _ => slots,
        }
    }
}
