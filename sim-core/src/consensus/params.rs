//! Parameters of consensus: plain data, as a resolved plan carries them.

use crate::kernel::ExtensionPlan;
use serde::{Deserialize, Serialize};

/// How blocks are made and agreed on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ConsensusPlan {
    /// A proposer per slot, attestation before a deadline, aggregation, finality by 2/3 of the stake.
    Slots(SlotsPlan),
    /// No agreement: a payload of fixed size is published at intervals and spreads. For network studies.
    Broadcast(BroadcastPlan),
    /// Leaders take turns, each collects the votes for the block before; final after two rounds.
    Bft(BftPlan),
    /// Blocks are found at random times, and the longest chain wins.
    Nakamoto(NakamotoPlan),
    /// A protocol with views from outside the crate.
    External(ExternalPlan),
}

/// Parameters of a protocol from outside the crate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExternalPlan {
    /// Which one, and its own parameters.
    pub extension: ExtensionPlan,
    /// A block follows its parent after this time at the earliest, ns.
    pub pace_ns: u64,
    /// The longest that a node waits in a view, ns.
    pub timeout_ns: u64,
}

/// Slots (or intervals) a run goes on after the last proposal, so that it can become final.
pub const DRAIN_INTERVALS: u64 = 3;

/// Unmeasured slots that a chain on a clock adds at most, so that late blocks can finish. If no block has become final
/// for as many slots, the chain has stalled.
pub const EXTRA_SLOTS: u32 = 8;

/// What others ask of a protocol, whichever it is.
impl ConsensusPlan {
    /// Time between slots or (mean) between payloads, ns.
    pub fn interval_ns(&self) -> u64 {
        match self {
            Self::Slots(slots) => slots.slot_ns,
            Self::Broadcast(broadcast) => broadcast.interval_ns,
            Self::Bft(BftPlan { pace_ns, .. }) | Self::External(ExternalPlan { pace_ns, .. }) => *pace_ns,
            Self::Nakamoto(nakamoto) => nakamoto.interval_ns,
        }
    }

    /// The planned end of a run of this many blocks, ns; `None` where that is drawn at random.
    pub fn end_ns(&self, blocks: u32) -> Option<u64> {
        match self {
            Self::Broadcast(broadcast) if broadcast.poisson => None,
            _ => Some(self.interval_ns().saturating_mul(blocks.into()).saturating_add(self.drain_ns())),
        }
    }

    /// How long a chain that is not on a clock may go without a block before it has stalled, ns.
    pub(crate) fn stall_ns(&self) -> u64 {
        self.drain_ns() * u64::from(EXTRA_SLOTS)
    }

    /// The latest end of a run of this many blocks, ns: twice the time that they take if every view times out, and nine
    /// times the planned time after the last block.
    pub fn latest_end_ns(&self, blocks: u32) -> u64 {
        let slowest_ns = self.interval_ns().max(self.votes_by_ns().unwrap_or(0));
        slowest_ns.saturating_mul(2 * u64::from(blocks)).saturating_add(self.drain_ns() + self.stall_ns())
    }

    /// For how long a run goes on after the last block, ns.
    pub fn drain_ns(&self) -> u64 {
        match self {
            Self::Slots(slots) => slots.slot_ns * DRAIN_INTERVALS,
            Self::Broadcast(broadcast) => broadcast.drain_ns(),
            Self::Bft(BftPlan { pace_ns, timeout_ns, .. })
            | Self::External(ExternalPlan { pace_ns, timeout_ns, .. }) => {
                pace_ns * DRAIN_INTERVALS + 2 * timeout_ns
            }
            Self::Nakamoto(own) => own.interval_ns * (DRAIN_INTERVALS + u64::from(own.confirmations)),
        }
    }

    /// About how many blocks follow the last measured one.
    pub(crate) fn blocks_while_draining(&self) -> f64 {
        if self.keeps_time() { 0.0 } else { self.drain_ns() as f64 / self.interval_ns() as f64 }
    }

    /// Where blocks are mined: how many must follow a block before it is final.
    pub(crate) fn confirmations(&self) -> Option<u32> {
        if let Self::Nakamoto(own) = self { Some(own.confirmations) } else { None }
    }

    /// Changes the time between blocks, and the deadlines within a slot, by a function of each.
    pub(crate) fn scale_times(&mut self, scale: impl Fn(u64) -> u64) {
        let times = match self {
            Self::Slots(own) => {
                let mut times = vec![&mut own.slot_ns, &mut own.attest_by_ns, &mut own.aggregate_by_ns];
                times.extend(
                    own.payload
                        .iter_mut()
                        .flat_map(|own| [&mut own.reveal_ns, &mut own.due_ns, &mut own.votes_ns]),
                );
                times.extend(own.inclusion_lists.iter_mut().map(|lists| &mut lists.due_ns));
                times
            }
            Self::Broadcast(BroadcastPlan { interval_ns, .. })
            | Self::Nakamoto(NakamotoPlan { interval_ns, .. }) => vec![interval_ns],
            Self::Bft(BftPlan { pace_ns, .. }) | Self::External(ExternalPlan { pace_ns, .. }) => {
                vec![pace_ns]
            }
        };
        times.into_iter().for_each(|ns| *ns = scale(*ns));
    }

    /// Blocks hold transactions, nodes execute them and agree on them. Else payloads only spread.
    pub fn executes(&self) -> bool {
        !matches!(self, Self::Broadcast(_))
    }

    /// Time between slots in which nodes vote, ns; `None` where nobody votes.
    pub fn slot_ns(&self) -> Option<u64> {
        self.votes_by_ns().map(|_| self.interval_ns())
    }

    /// Blocks come when the clock says so. Else the interval is the least, or a mean.
    pub fn keeps_time(&self) -> bool {
        matches!(self, Self::Slots(_) | Self::Broadcast(_))
    }

    /// Votes are due so long after a slot's start, ns; `None` where nobody votes.
    pub fn votes_by_ns(&self) -> Option<u64> {
        match self {
            Self::Slots(slots) => Some(slots.attest_by_ns),
            Self::Bft(BftPlan { timeout_ns, .. }) | Self::External(ExternalPlan { timeout_ns, .. }) => {
                Some(*timeout_ns)
            }
            Self::Broadcast(_) | Self::Nakamoto(_) => None,
        }
    }

    /// What is due in a slot, and so long after its start, ns.
    pub fn deadlines(&self) -> Vec<(u64, &'static str)> {
        let mut all: Vec<_> = self.votes_by_ns().map(|ns| (ns, "attestation deadline")).into_iter().collect();
        if let Self::Slots(SlotsPlan { payload: Some(payload), .. }) = self {
            all.extend([(payload.due_ns, "payload due"), (payload.votes_ns, "committee's votes")]);
        }
        if let Self::Slots(SlotsPlan { inclusion_lists: Some(lists), .. }) = self {
            all.push((lists.due_ns, "inclusion lists"));
            all.sort_unstable();
        }
        all.extend(self.slot_ns().map(|ns| (ns, "next slot")));
        all
    }

    /// Committees that vote on a block, each with an aggregate that everybody gets; 0 where there are none.
    pub fn committees(&self) -> u32 {
        match self {
            Self::Slots(slots) => slots.committees,
            _ => 0,
        }
    }

    /// The clock of a chain with this protocol.
    pub fn clock(&self) -> SlotsPlan {
        match self {
            Self::Slots(slots) => slots.clone(),
            _ => SlotsPlan {
                slot_ns: self.interval_ns(),
                attest_by_ns: self.votes_by_ns().unwrap_or(self.interval_ns()),
                aggregate_by_ns: self.interval_ns(),
                // Nobody aggregates.
                committees: 0,
                vote_bytes: 0,
                aggregate_bytes: 0,
                boost_ppm: 0,
                payload: None,
                inclusion_lists: None,
                build_ahead_ns: 0,
            },
        }
    }

    /// The same with another time between blocks, at most `committees`, and nothing left to chance.
    pub fn paced(&self, interval_ns: u64, committees: u32) -> Self {
        let mut paced = self.clone();
        match &mut paced {
            Self::Slots(slots) => {
                slots.committees = slots.committees.min(committees);
                slots.slot_ns = interval_ns;
            }
            Self::Broadcast(broadcast) => {
                broadcast.poisson = false;
                broadcast.interval_ns = interval_ns;
            }
            Self::Bft(bft) => {
                bft.timeout_ns = bft.timeout_ns.max(2 * interval_ns);
                bft.pace_ns = interval_ns;
            }
            Self::Nakamoto(nakamoto) => nakamoto.interval_ns = interval_ns,
            // Its timeout is one of its own parameters, which cannot be changed here.
            Self::External(own) => {
                own.pace_ns = interval_ns.min(own.timeout_ns / 2).max(own.pace_ns.min(interval_ns))
            }
        }
        paced
    }
}

impl BroadcastPlan {
    /// For how long a run goes on after the last payload, ns.
    pub fn drain_ns(&self) -> u64 {
        DRAIN_INTERVALS * self.interval_ns.max(2_000_000_000)
    }
}

/// Parameters of the `Slots` protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SlotsPlan {
    /// Time between slots, ns.
    pub slot_ns: u64,
    /// Attestation deadline after the slot's start, ns.
    pub attest_by_ns: u64,
    /// Aggregators publish what they have at this time after the slot's start, ns.
    pub aggregate_by_ns: u64,
    /// Number of vote committees (and aggregators) a slot.
    pub committees: u32,
    /// Size of one vote on the wire, bytes.
    pub vote_bytes: u64,
    /// Fixed size of an aggregate, bytes; one bit per committee member comes on top.
    pub aggregate_bytes: u64,
    /// Weight of a block that came in time, until its slot ends, as a share of all stake, parts per million. With any,
    /// proposers also leave out a late block that few have voted for.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub boost_ppm: u64,
    /// Blocks come in two parts, the second of which is this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payload: Option<PayloadPlan>,
    /// Lists of transactions that the next block should not leave out, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inclusion_lists: Option<InclusionPlan>,
    /// Proposers begin to build so long before their slot, ns, if they have executed its parent by then.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub build_ahead_ns: u64,
}

/// Lists of transactions that the next block should not leave out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InclusionPlan {
    /// Lists in a slot, each by another seat.
    pub committee: u32,
    /// Size of a list, bytes.
    pub list_bytes: u64,
    /// They go out so long after the slot's start, ns.
    pub due_ns: u64,
}

impl SlotsPlan {
    /// When votes can be due after a slot's start, ns.
    pub fn votes_by_range_ns(&self) -> (u64, u64) {
        let due_ns = self.payload.as_ref().map_or(self.aggregate_by_ns, |payload| payload.due_ns);
        let last_ns = self.aggregate_by_ns.min(due_ns).saturating_sub(1);
        (last_ns.min(1_000_000), last_ns)
    }

    /// When payloads can be due after a slot's start, ns; `None` where blocks come whole.
    pub fn payload_due_range_ns(&self) -> Option<(u64, u64)> {
        let payload = self.payload.as_ref()?;
        Some((self.attest_by_ns.max(payload.reveal_ns) + 1, payload.votes_ns))
    }
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_zero(ppm: &u64) -> bool {
    *ppm == 0
}

/// What follows a consensus block.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PayloadPlan {
    /// Builders reveal it so long after the slot's start, ns.
    pub reveal_ns: u64,
    /// It has to be there so long after the slot's start, ns.
    pub due_ns: u64,
    /// The committee says so long after the slot's start whether it was, ns.
    pub votes_ns: u64,
    /// Seats in the committee.
    pub committee: u32,
    /// Size of a consensus block without its payload, bytes.
    pub block_bytes: u64,
    /// Number of builders; 0: every proposer builds himself.
    pub builders: u32,
    /// It holds the block's access list (EIP-7928).
    pub access_lists: bool,
    /// The access list travels beside it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub access_list_apart: bool,
    /// Share of the payloads that are withheld, parts per million.
    pub withheld_ppm: u64,
}

/// Parameters of the `Broadcast` protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BroadcastPlan {
    /// Mean time between payloads, ns.
    pub interval_ns: u64,
    /// Exponential gaps instead of equal ones.
    pub poisson: bool,
    /// Size of a payload, bytes.
    pub payload_bytes: u64,
}

/// Parameters of the `Bft` protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BftPlan {
    /// A block follows the one before after this time at the earliest, ns.
    pub pace_ns: u64,
    /// A view in which nothing comes for so long is given up, ns.
    pub timeout_ns: u64,
    /// A block whose votes a failed leader took along is proposed again.
    pub recovers: bool,
    /// Size of one vote on the wire, bytes.
    pub vote_bytes: u64,
}

/// Parameters of the `Nakamoto` protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NakamotoPlan {
    /// Mean time between blocks, ns.
    pub interval_ns: u64,
    /// A block counts as final under so many others.
    pub confirmations: u32,
    /// So many lost blocks that a block may name.
    #[serde(default)]
    pub uncles: u32,
}
