//! The consensus protocols. A new one needs a module here, a variant of [`Protocol`], a line in `dispatch!` and one in
//! [`Protocol::new`].

mod backups;
pub mod bft;
mod external;
pub mod nakamoto;

pub use backups::Backups;
pub use external::ExternalConsensus;

use super::chain::Chain;
use super::slots::Slotted;
use super::{Consensus, Host, RunError};
use crate::chain::tree::BlockIx;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use bft::Bft;
use nakamoto::Nakamoto;
use sim_model::consensus::params::{BftPlan, ConsensusPlan};
use sim_model::consensus::voting_rules::VotingRules;
use sim_model::kernel::ids::NodeId;

/// A protocol by which a chain's nodes agree.
#[derive(Clone)]
pub enum Protocol {
    /// See [`super::slots`].
    Slots(Slotted),
    /// See [`bft`].
    Bft(Box<Bft>),
    /// See [`nakamoto`].
    Nakamoto(Nakamoto),
    /// A protocol from outside the crate.
    External(ExternalConsensus),
    /// `Voting` with backups.
    Backups(Box<Backups>),
}

impl Default for Protocol {
    fn default() -> Self {
        Self::Slots(Slotted)
    }
}

macro_rules! dispatch {
    ($self:expr, $protocol:ident => $answer:expr) => {
        match $self {
            Protocol::Slots($protocol) => $answer,
            Protocol::Bft($protocol) => $answer,
            Protocol::Nakamoto($protocol) => $answer,
            Protocol::External($protocol) => $answer,
            Protocol::Backups($protocol) => $answer,
        }
    };
}

impl Protocol {
    pub(crate) fn voting(plan: BftPlan, rules: VotingRules) -> Self {
        match rules.backups_ns {
            Some(delay_ns) => Self::Backups(Box::new(Backups::new(plan, rules, delay_ns))),
            None => Self::Bft(Box::new(Bft::new(plan, rules))),
        }
    }

    /// The protocol of a plan; `None` if there is no consensus, or the protocol is an extension.
    pub fn new(plan: &ConsensusPlan) -> Option<Self> {
        match plan {
            ConsensusPlan::Bft(bft) => Some(Self::voting(bft.clone(), VotingRules::default())),
            ConsensusPlan::Nakamoto(mining) => Some(Self::Nakamoto(Nakamoto::new(mining.clone()))),
            ConsensusPlan::Slots(_) => Some(Self::Slots(Slotted)),
            ConsensusPlan::Broadcast(_) | ConsensusPlan::External(_) => None,
        }
    }
}

impl Consensus for Protocol {
    fn start<D: Dissemination>(&mut self, chain: &mut Chain, host: &mut Host<'_, D>) {
        dispatch!(self, protocol => protocol.start(chain, host));
    }

    fn timer<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        code: u8,
        number: u32,
    ) -> Result<(), RunError> {
        dispatch!(self, protocol => protocol.timer(chain, host, now, node, code, number))
    }

    fn accepted<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    ) {
        dispatch!(self, protocol => protocol.accepted(chain, host, now, node, block));
    }

    fn executed<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        block: BlockIx,
    ) {
        dispatch!(self, protocol => protocol.executed(chain, host, now, node, block));
    }

    #[inline]
    fn message<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        dispatch!(self, protocol => protocol.message(chain, host, now, node, number));
    }

    fn item<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        number: u32,
    ) {
        dispatch!(self, protocol => protocol.item(chain, host, now, node, number));
    }

    fn slot(&self, node: NodeId) -> Option<u32> {
        dispatch!(self, protocol => protocol.slot(node))
    }

    fn slot_start_ns(&self, chain: &Chain, slot: u32) -> Option<u64> {
        dispatch!(self, protocol => protocol.slot_start_ns(chain, slot))
    }

    fn extend<D: Dissemination>(
        &mut self,
        chain: &mut Chain,
        host: &mut Host<'_, D>,
        now: Moment,
        end_ns: u64,
    ) {
        dispatch!(self, protocol => protocol.extend(chain, host, now, end_ns));
    }

    fn canonical_head(&self, chain: &Chain) -> BlockIx {
        dispatch!(self, protocol => protocol.canonical_head(chain))
    }

    fn certifies(&self) -> bool {
        dispatch!(self, protocol => protocol.certifies())
    }

    fn blocks_to_final(&self) -> u32 {
        dispatch!(self, protocol => protocol.blocks_to_final())
    }

    fn uncles(&self, canonical: &[BlockIx]) -> Vec<BlockIx> {
        dispatch!(self, protocol => protocol.uncles(canonical))
    }

    fn keeps_messages(&self, chain: &Chain) -> bool {
        dispatch!(self, protocol => protocol.keeps_messages(chain))
    }
}
