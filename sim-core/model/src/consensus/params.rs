//! Parameters of consensus: plain data, as a model carries them.

use crate::kernel::ExtensionPlan;
use crate::keys::Settings;
use crate::net::message::Topic;
use serde::{Deserialize, Serialize};

/// The consensus protocol and its parameters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ConsensusPlan {
    /// A proposer per slot, attestation before a deadline, aggregation, finality by 2/3 of the stake.
    Slots(SlotsPlan),
    /// No consensus: a payload of fixed size is published at intervals and propagates. For network studies.
    Broadcast(BroadcastPlan),
    /// Rotating-leader BFT by the chain's voting rules, which a scenario writes as `Voting`.
    Bft(BftPlan),
    /// Blocks are found at random times, and the longest chain wins.
    Nakamoto(NakamotoPlan),
    /// A view-based protocol from outside the crate.
    External(ExternalPlan),
}

/// Parameters of a protocol from outside the crate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExternalPlan {
    /// The extension and its parameters.
    pub extension: ExtensionPlan,
    /// Minimum time between a block and its parent, ns.
    pub pace_ns: u64,
    /// Maximum time that a node waits in a view, ns.
    pub timeout_ns: u64,
}

/// Slots (or intervals) for which a run continues after the last proposal, so that it can become final.
pub const DRAIN_INTERVALS: u64 = 3;

/// Maximum number of unmeasured slots that a clocked chain adds so that late blocks can finish. A chain that finalises no block
/// for this many slots has stalled.
pub const EXTRA_SLOTS: u32 = 8;

/// Properties common to all protocols.
impl ConsensusPlan {
    /// The parameters of `Slots`.
    pub fn slots(&self) -> Option<&SlotsPlan> {
        if let Self::Slots(slots) = self { Some(slots) } else { None }
    }

    /// The parameters of `Slots`, mutably.
    pub fn slots_mut(&mut self) -> Option<&mut SlotsPlan> {
        if let Self::Slots(slots) = self { Some(slots) } else { None }
    }

    /// The topic that carries the contents of blocks.
    pub fn contents_topic(&self) -> Topic {
        if self.slots().is_some_and(|slots| slots.payload.is_some()) { Topic::Payload } else { Topic::Block }
    }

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

    /// The time without a block after which an unclocked chain has stalled, ns.
    pub fn stall_ns(&self) -> u64 {
        self.drain_ns() * u64::from(EXTRA_SLOTS)
    }

    /// The latest end of a run of this many blocks, ns: twice their duration if every view times out, plus twice the wait for
    /// finality by epochs, plus nine times the planned drain time.
    pub(crate) fn end_at_slowest_ns(&self, blocks: u32, slots_until_final: u32) -> u64 {
        let slowest_ns = self.interval_ns().max(self.votes_by_ns().unwrap_or(0));
        let slots = 2 * (u64::from(blocks) + u64::from(slots_until_final));
        slowest_ns.saturating_mul(slots).saturating_add(self.drain_ns() + self.stall_ns())
    }

    /// The drain time: how long a run continues after the last block, ns.
    pub fn drain_ns(&self) -> u64 {
        match self {
            Self::Slots(slots) => slots.slot_ns * DRAIN_INTERVALS,
            Self::Broadcast(broadcast) => broadcast.drain_ns(),
            Self::Bft(BftPlan { pace_ns, timeout_ns, .. })
            | Self::External(ExternalPlan { pace_ns, timeout_ns, .. }) => {
                pace_ns * DRAIN_INTERVALS + 2 * timeout_ns
            }
            Self::Nakamoto(mining) => {
                mining.interval_ns * (DRAIN_INTERVALS + u64::from(mining.confirmations))
            }
        }
    }

    /// For mined blocks, the number of confirmations needed for finality.
    pub fn confirmations(&self) -> Option<u32> {
        if let Self::Nakamoto(mining) = self { Some(mining.confirmations) } else { None }
    }

    /// Applies `scale` to the block interval and to the deadlines within a slot.
    pub fn scale_times(&mut self, scale: impl Fn(u64) -> u64) {
        let times = match self {
            Self::Slots(slots) => {
                let mut times = vec![&mut slots.slot_ns, &mut slots.attest_by_ns, &mut slots.aggregate_by_ns];
                times.extend(slots.payload.iter_mut().flat_map(|payload| {
                    [&mut payload.reveal_ns, &mut payload.due_ns, &mut payload.votes_ns]
                }));
                times.extend(slots.inclusion_lists.iter_mut().map(|lists| &mut lists.due_ns));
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

    /// Whether nodes execute blocks of transactions and agree on them. Otherwise payloads only propagate.
    pub fn executes(&self) -> bool {
        !matches!(self, Self::Broadcast(_))
    }

    /// Time between slots in which nodes vote, ns; `None` where nobody votes.
    pub fn slot_ns(&self) -> Option<u64> {
        self.votes_by_ns().map(|_| self.interval_ns())
    }

    /// Whether blocks follow a clock. Otherwise the interval is a minimum or a mean.
    pub fn keeps_time(&self) -> bool {
        matches!(self, Self::Slots(_) | Self::Broadcast(_))
    }

    /// The vote deadline after a slot's start, ns; `None` if there are no votes.
    pub fn votes_by_ns(&self) -> Option<u64> {
        match self {
            Self::Slots(slots) => Some(slots.attest_by_ns),
            Self::Bft(BftPlan { timeout_ns, .. }) | Self::External(ExternalPlan { timeout_ns, .. }) => {
                Some(*timeout_ns)
            }
            Self::Broadcast(_) | Self::Nakamoto(_) => None,
        }
    }

    /// The deadlines of a slot, each as ns after its start and a name.
    pub fn deadlines(&self) -> Vec<(u64, &'static str)> {
        let mut all: Vec<_> = self.votes_by_ns().map(|ns| (ns, "attestation deadline")).into_iter().collect();
        if let Some(SlotsPlan { payload: Some(payload), .. }) = self.slots() {
            all.extend([(payload.due_ns, "payload due"), (payload.votes_ns, "committee's votes")]);
        }
        if let Some(SlotsPlan { inclusion_lists: Some(lists), .. }) = self.slots() {
            all.push((lists.due_ns, "inclusion lists"));
            all.sort_unstable();
        }
        all.extend(self.slot_ns().map(|ns| (ns, "next slot")));
        all
    }

    /// The number of committees that vote on a block, each sending its aggregate to all nodes; 0 if there are none.
    pub fn committees(&self) -> u32 {
        self.slots().map_or(0, |slots| slots.committees)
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

    /// A copy with another block interval, at most `committees` committees, and no random broadcast gaps.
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
            Self::External(external) => {
                external.pace_ns =
                    interval_ns.min(external.timeout_ns / 2).max(external.pace_ns.min(interval_ns))
            }
        }
        paced
    }
}

impl BroadcastPlan {
    /// How long a run continues after the last payload, ns.
    pub fn drain_ns(&self) -> u64 {
        DRAIN_INTERVALS * self.interval_ns.max(2_000_000_000)
    }
}

/// Parameters of the `Slots` protocol.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(SlotsKeys)]
pub struct SlotsPlan {
    /// Time between slots, ns.
    pub slot_ns: u64,
    /// Attestation deadline after the slot's start, ns.
    pub attest_by_ns: u64,
    /// When aggregators publish their aggregates, measured from the start of the slot. Allowed: after `chain.attest_by`,
    /// before the slot ends. Default: half-way between the deadline and the slot's end.
    #[key(aggregate_by: Duration)]
    #[cost(None)]
    pub aggregate_by_ns: u64,
    /// Number of vote committees per slot, each with an aggregator. Allowed: 1 to 4096, at most `nodes.count`. Default: 4. With
    /// `chain.epochs`, the default is 64, and there may be more than nodes.
    #[key(range = "1..=4096")]
    pub committees: u32,
    /// Size of one vote on the wire.
    #[key(vote: Size, default = "240 B", range = "1 B..=1 MB")]
    #[cost(Bandwidth, Indirect)]
    pub vote_bytes: u64,
    /// Size of an aggregate without its bitfield (one bit per committee member is added). Default: "320 B"; "500 B" with `chain.epochs`.
    #[key(aggregate: Size, default = "320 B", range = "1 B..=1 MB")]
    #[cost(Bandwidth, Indirect)]
    pub aggregate_bytes: u64,
    /// Proposer boost: the fork-choice weight of a timely block until its slot ends, as a share of the stake. Above 0,
    /// proposers also reorg a late block that has less than 20 % of the votes. Ethereum uses 0.4.
    /// Default: 0; 0.4 of a slot's attestations with `chain.epochs`.
    #[key(boost: Real, default = 0, range = "0..=1")]
    #[serde(default, skip_serializing_if = "is_zero")]
    pub boost_ppm: u64,
    /// The execution payload, if it follows the block separately (ePBS).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payload: Option<PayloadPlan>,
    /// Inclusion lists, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inclusion_lists: Option<InclusionPlan>,
    /// How long before their slot proposers begin to build, ns, if they have executed the parent by then.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub build_ahead_ns: u64,
}

/// Inclusion lists (FOCIL): transactions that the next block should include.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(InclusionKeys)]
pub struct InclusionPlan {
    /// Number of inclusion lists per slot (FOCIL), each from a node sampled by stake and naming transactions that the next
    /// block should include. They cost bandwidth, and bind the builders that `Behave` lets censor. EIP-7805 uses 16.
    #[key(inclusion_lists: u64, default = 0, range = "0..=4096")]
    pub committee: u32,
    /// Size of one inclusion list.
    #[key(inclusion_list: Size, default = "8 KiB", range = "1 B..=1 MB")]
    #[cost(Bandwidth, Indirect)]
    pub list_bytes: u64,
    /// The deadline before which an inclusion list must reach an attester, measured from the start of the slot. Lists are published
    /// a twelfth of the slot earlier. Allowed: before the slot ends. Default: two thirds of the slot.
    #[key(inclusion_by: Duration)]
    #[cost(None)]
    pub due_ns: u64,
}

impl SlotsPlan {
    /// The allowed range of the vote deadline after a slot's start, ns.
    pub fn votes_by_range_ns(&self) -> (u64, u64) {
        let due_ns = self.payload.as_ref().map_or(self.aggregate_by_ns, |payload| payload.due_ns);
        let last_ns = self.aggregate_by_ns.min(due_ns).saturating_sub(1);
        (last_ns.min(1_000_000), last_ns)
    }

    /// The allowed range of the payload deadline after a slot's start, ns; `None` without separate payloads.
    pub fn payload_due_range_ns(&self) -> Option<(u64, u64)> {
        let payload = self.payload.as_ref()?;
        Some((self.attest_by_ns.max(payload.reveal_ns) + 1, payload.votes_ns))
    }
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_zero(ppm: &u64) -> bool {
    *ppm == 0
}

/// The execution payload that follows a consensus block (ePBS).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(PayloadKeys)]
pub struct PayloadPlan {
    /// When builders reveal the payload after the slot's start, ns; 0 if that depends on the block.
    pub reveal_ns: u64,
    /// The deadline by which the payload must reach a node, ns; `votes_ns` if that depends on the block.
    pub due_ns: u64,
    /// When the payload timeliness committee votes. Allowed: `due` or later, before the slot ends. Default: three quarters
    /// of the slot.
    #[key(votes: Duration)]
    #[cost(None)]
    pub votes_ns: u64,
    /// Seats on the payload timeliness committee, sampled by stake; a node may hold several.
    #[key(default = 512, range = "1..=65_536")]
    pub committee: u32,
    /// Size of the consensus block alone.
    #[key(block: Size, default = "32 KiB", range = "1 B..=1 GB")]
    #[cost(Bandwidth, Indirect)]
    pub block_bytes: u64,
    /// Whether the payload includes a block-level access list (EIP-7928): all state that its transactions access, and the
    /// values they write. `chain.sidecars: [(holds: AccessList)]` sends it separately.
    #[key(default = true)]
    pub access_lists: bool,
    /// Share of payloads that builders withhold.
    #[key(withheld: Real, default = 0, range = "0..=1")]
    pub withheld_ppm: u64,
}

/// Parameters of `Broadcast`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(BroadcastSpec)]
pub struct BroadcastPlan {
    /// Mean time between payloads. Default: `chain.slot`.
    #[key(interval: Duration, range = "1 ms..=24 h")]
    #[cost(None)]
    pub interval_ns: u64,
    /// Use exponentially distributed intervals instead of fixed ones.
    #[key(default = false)]
    pub poisson: bool,
    /// Size of a payload.
    #[key(payload: Size, default = "128 KiB", range = "1 B..=1 GB")]
    #[cost(Bandwidth, Indirect)]
    pub payload_bytes: u64,
}

/// The parameters of `Voting` that are not voting rules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(BftKeys)]
pub struct BftPlan {
    /// Minimum time between blocks, ns.
    pub pace_ns: u64,
    /// View timeout: after this long without progress, nodes move on to the next leader. Allowed: more than `chain.slot`,
    /// up to 1 h. Default: four times `chain.slot`, at least "1 s".
    #[key(timeout: Duration)]
    #[cost(None)]
    pub timeout_ns: u64,
    /// Whether a block is reproposed if its votes were lost with a failed leader.
    pub recovers: bool,
    /// Size of one vote or certificate on the wire.
    #[key(vote: Size, default = "240 B", range = "1 B..=1 MB")]
    #[cost(Bandwidth, Indirect)]
    pub vote_bytes: u64,
}

/// Parameters of `Nakamoto`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(NakamotoSpec)]
pub struct NakamotoPlan {
    /// Mean time between blocks, ns.
    pub interval_ns: u64,
    /// Number of blocks that must be built on a block before it counts as final.
    #[key(default = 6, range = "1..=1000")]
    pub confirmations: u32,
    /// Maximum number of stale blocks that a block may reference as uncles (2 in Ethereum before the Merge).
    #[key(default = 0, range = "0..=10")]
    #[serde(default)]
    pub uncles: u32,
}
