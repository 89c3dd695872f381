//! The sidecars of a block, and how nodes validate it: plain data, as a model carries it.

use super::steps::Step;
use crate::keys::Settings;
use crate::keys::cost::Costs;
use crate::net::params::Scope;
use serde::{Deserialize, Serialize};

/// The sidecars of a chain, its classes of validation, and the times that depend on a block. Texts are expressions over the block.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Costs)]
#[serde(default)]
pub struct PathModel {
    /// The messages that accompany a block.
    pub sidecars: Vec<SidecarModel>,
    /// A later entry overrides an earlier one.
    pub validation: Vec<(Scope, Validation)>,
    /// When a payload is revealed, as an expression over its block.
    pub reveal_at: Option<String>,
    /// When it is due, likewise.
    pub due_at: Option<String>,
    /// The costs that the scenario states.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
}

impl PathModel {
    /// Whether a sidecar has these contents.
    pub fn has_sidecar(&self, holds: SidecarContents) -> bool {
        self.sidecars.iter().any(|sidecar| sidecar.rule.holds == holds)
    }

    /// Whether a node waits for a sidecar with this rule.
    pub fn awaits(&self, rule: &SidecarRule) -> bool {
        let mut classes = self.validation.iter().map(|class| class.1).chain([Validation::Execution]);
        classes.any(|by| rule.gate(by) != AwaitedBy::Nothing)
    }

    /// The sidecar that provers send.
    pub fn proofs(&self) -> Option<&SidecarModel> {
        self.sidecars.iter().find(|sidecar| sidecar.rule.from.are_provers())
    }

    /// Whether some nodes validate in this way.
    pub fn has_class(&self, by: Validation) -> bool {
        self.validation.iter().any(|class| class.1 == by)
    }
}

/// A message that each block causes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(SidecarKeys)]
pub struct SidecarModel {
    /// The name by which `after` and paths such as `chain.sidecars.NAME.size` refer to it. Default: its position in the list.
    #[key]
    pub name: String,
    /// What it holds, who sends it and who waits for it.
    #[key(flatten)]
    pub rule: SidecarRule,
    /// The size of each sender's message, or an expression over the block. Allowed: up to 1 GB. Default: "access_list_bytes" for an
    /// access list.
    #[key(formula = Size)]
    #[cost(Bandwidth, Indirect)]
    pub size: String,
    /// The time from when a sender has what `after` names until it sends, or an expression over the block. Allowed: 0 to 24 h.
    #[key(formula = Duration, default = "0 s")]
    #[cost(Sidecars)]
    pub delay: String,
    /// The time to verify a message before it counts and is forwarded, or an expression over the block. Allowed: 0 to 24 h.
    #[key(formula = Duration, default = "0 s")]
    #[cost(Sidecars)]
    pub verify: String,
    /// Under ePBS, the payload timeliness committee (PTC) denies a payload whose sidecar comes later than this after the slot's start.
    /// It may be an expression over the block. Allowed: 0 to 24 h. Default: none; the payload's deadline for an access list.
    #[key(formula = Duration)]
    #[cost(None)]
    pub due: Option<String>,
}

/// The properties of a sidecar that do not depend on the block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(RuleKeys)]
pub struct SidecarRule {
    /// What it holds, which decides the classes of `chain.validation` that need it.
    #[key(default = Data)]
    pub holds: SidecarContents,
    /// Who sends it.
    #[key(default = Publisher)]
    pub from: SidecarSender,
    /// The event from which its delay counts.
    pub after: Trigger,
    /// The entry of `network.protocols` that carries it. Default: AccessList for an access list, and else Proof.
    #[key(default = { SidecarRule::of(holds).topic })]
    pub topic: SidecarTopic,
    /// The messages of several senders with which a node has the sidecar. Allowed: 1 to the number of senders. Default: all.
    #[key(default = { from.count() })]
    pub needed: u32,
    /// What waits for it at the nodes whose class does not need it anyway.
    #[key(default = Nothing)]
    pub awaited_by: AwaitedBy,
}

impl SidecarRule {
    /// One message, which the publisher sends with the transactions.
    pub fn of(holds: SidecarContents) -> Self {
        let topic =
            if holds == SidecarContents::AccessList { SidecarTopic::AccessList } else { SidecarTopic::Proof };
        Self {
            holds,
            from: SidecarSender::Publisher,
            after: Trigger::Payload,
            topic,
            needed: 1,
            awaited_by: AwaitedBy::Nothing,
        }
    }

    /// The step that waits for it at a node.
    pub fn gate(&self, by: Validation) -> AwaitedBy {
        match (self.holds, by) {
            (SidecarContents::AccessList, Validation::Execution | Validation::Witness)
            | (SidecarContents::Witness, Validation::Witness) => AwaitedBy::Execution,
            (SidecarContents::Proof, Validation::Proof) => AwaitedBy::Verification,
            _ => self.awaited_by,
        }
    }
}

/// The event that starts a sender's delay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trigger {
    /// The sender has accepted the block.
    Block,
    /// The block's payload.
    #[default]
    Payload,
    /// The end of the block's execution.
    Execution,
    /// By its position.
    Sidecar(usize),
}

/// What a sidecar holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum SidecarContents {
    /// Bytes for which only `awaited_by` waits.
    #[default]
    Data,
    /// The block-level access list, which then leaves the block. Nodes prefetch state as soon as they have it, and need it to execute.
    AccessList,
    /// The state that the block touches. Nodes that validate by `Witness` need it to execute.
    Witness,
    /// A proof of execution, for the nodes that validate by `Proof`.
    Proof,
}

/// Who sends a sidecar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(SenderSpec)]
pub enum SidecarSender {
    /// The node that publishes the transactions: the proposer, its relay, or the builder of a payload.
    #[default]
    Publisher,
    /// The block's proposer.
    Proposer,
    /// One message from each of so many seats, drawn by stake for each slot.
    #[key(range = "1..=512")]
    Committee(u32),
    /// One message from each of this many provers (EIP-8025), which take over nodes. A chain can have one such sidecar, and the
    /// metrics of proofs describe it.
    #[key(range = "1..=256")]
    Provers(u32),
}

impl SidecarSender {
    /// The number of messages, one per sender.
    pub fn count(self) -> u32 {
        if let Self::Committee(count) | Self::Provers(count) = self { count } else { 1 }
    }

    /// Whether they are the chain's provers.
    pub fn are_provers(self) -> bool {
        matches!(self, Self::Provers(_))
    }
}

/// The entry of `network.protocols` that carries a sidecar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum SidecarTopic {
    /// That of access lists.
    AccessList,
    /// That of inclusion lists.
    InclusionList,
    /// That of proofs.
    Proof,
}

impl SidecarTopic {
    /// The network's topic for it.
    pub fn on_the_wire(self) -> crate::net::message::Topic {
        use crate::net::message::Topic;
        [Topic::AccessList, Topic::InclusionList, Topic::Proof][self as usize]
    }
}

/// What waits for a sidecar at a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum AwaitedBy {
    /// It only takes bandwidth.
    #[default]
    Nothing,
    /// The node does not take the transactions without it, as with blobs.
    Execution,
    /// The node executes meanwhile, but the block counts as verified only with it.
    Verification,
}

/// How a node validates a block.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Validation {
    /// It executes the block on its own state.
    #[default]
    Execution,
    /// It executes the block on a witness, and neither reads nor writes a disk.
    Witness,
    /// It verifies proofs, and executes nothing.
    Proof,
    /// It only checks that the data is available.
    Sampling,
}

impl Validation {
    /// Whether it needs all transactions, and not just samples.
    pub fn executes(self) -> bool {
        matches!(self, Self::Execution | Self::Witness)
    }
}
