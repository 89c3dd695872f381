//! Steps: costs on a block's path that a scenario states, instead of the simulator computing them.

use crate::gossip::params::ForwardRule;
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::net::params::Scope;
use serde::{Deserialize, Serialize};

/// A time that some nodes spend on each block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Costs)]
pub struct Step {
    /// An expression over the block.
    #[cost(Steps)]
    pub time: String,
    /// Its place in the block's path.
    pub at: StepPlace,
    /// The nodes that take it.
    pub of: Scope,
    /// What it occupies.
    pub on: StepResource,
}

/// The place of a step in a block's path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum StepPlace {
    /// It adds to the time in which a proposer or a builder builds the block.
    Building,
    /// It replaces that time.
    InsteadOfBuilding,
    /// A node takes it before it forwards the block, so every hop pays. On the execution cores, it delays the execution too.
    BeforeForwarding,
    /// It adds to the time of execution, and does not delay the vote of a node that votes first.
    #[default]
    BeforeExecution,
    /// It replaces the time of execution, also in the building of the block.
    InsteadOfExecution,
    /// A node takes it when it could otherwise vote for the block or build on it.
    BeforeVote,
}

impl StepPlace {
    /// Whether it takes the place of a time that the cost profile gives.
    pub fn replaces(self) -> bool {
        matches!(self, Self::InsteadOfBuilding | Self::InsteadOfExecution)
    }

    /// Whether only the node that builds a block takes it.
    pub fn is_of_building(self) -> bool {
        matches!(self, Self::Building | Self::InsteadOfBuilding)
    }
}

/// What a step occupies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum StepResource {
    /// The node's execution cores, on which blocks queue. Only `execution.speed` changes the time.
    #[default]
    Cores,
    /// The same, but the time holds for the reference machine. It also follows the node's hardware and host, as execution does.
    ReferenceCores,
    /// One of the cores on which the node's host handles messages (`host.per_mb`), beside execution.
    OtherCore,
    /// Nothing, so a node takes it for any number of blocks at once.
    Delay,
}

impl StepResource {
    /// Whether it is the node's execution cores.
    pub fn is_of_execution(self) -> bool {
        matches!(self, Self::Cores | Self::ReferenceCores)
    }
}

impl Step {
    /// The step that a rule of forwarding stands for, if it has a check that takes time.
    pub fn of_forwarding(rule: ForwardRule) -> Option<Self> {
        match rule {
            ForwardRule::AfterHeaderCheck { check_ns } if check_ns > 0 => Some(Self {
                time: format!("{check_ns} ns"),
                at: StepPlace::BeforeForwarding,
                of: Scope::All,
                on: StepResource::Delay,
            }),
            _ => None,
        }
    }
}
