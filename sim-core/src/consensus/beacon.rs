//! Parameters of the mechanisms that make `Slots` behave like Ethereum's beacon chain. Each is optional.

use super::measured_slots::{DrawnSlots, ReplayedSlots};
use super::params::SlotsPlan;
use crate::kernel::random::Empirical;
use crate::net::params::{MachinesPlan, Scope};
use serde::{Deserialize, Serialize};

/// The mechanisms that a chain of slots has beyond [`SlotsPlan`]. Start from the default and assign to the fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct BeaconPlan {
    /// When proposers publish.
    pub publication: Option<PublicationPlan>,
    /// Builders and relays.
    pub relays: Option<RelaysPlan>,
    /// Epochs, in place of single-slot finality.
    pub epochs: Option<EpochsPlan>,
    /// Blob transactions of parties that are not simulated.
    pub blob_pool: Option<BlobPoolPlan>,
    /// Messages that each block causes.
    pub proofs: Option<ProofsPlan>,
    /// The relative demand of users in a slot.
    pub demand: Option<Empirical>,
    /// The custody and verification of data columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_columns: Option<DataColumnsPlan>,
}

impl BeaconPlan {
    /// The table of slots that it replays.
    pub(crate) fn replayed(&self) -> Option<&ReplayedSlots> {
        if let PublicationTime::Replayed(table) = &self.publication.as_ref()?.time {
            Some(table)
        } else {
            None
        }
    }

    /// The number and the machines of its builders, relays and provers.
    pub(crate) fn services(&self) -> [(u32, MachinesPlan); 3] {
        let (relays, proofs) = (self.relays.as_ref(), self.proofs.as_ref());
        [
            relays.map(|relays| (relays.builders, relays.builder.clone())),
            relays.map(|relays| (relays.count, relays.relay.clone())),
            proofs.map(|proofs| (proofs.provers, proofs.prover.clone())),
        ]
        .map(Option::unwrap_or_default)
    }
}

/// When proposers publish their blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PublicationPlan {
    /// The rule of the proposers that wait.
    pub time: PublicationTime,
    /// Share of the slots whose proposer follows it, parts per million. The others publish at once.
    pub share_ppm: u64,
    /// Share of the slots whose proposer publishes nothing, parts per million.
    pub missed_ppm: u64,
    /// The only region that proposes, as a position in the latency table.
    pub region: Option<u16>,
    /// The delay for each blob that a block has beyond those that its time was measured with, ns.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub per_blob_ns: u64,
}

/// A rule for the time of publication.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PublicationTime {
    /// The proposer signs at a fixed time.
    At {
        /// Time after the slot's start, ns.
        ns: u64,
    },
    /// The block is published at a random time after the slot's start.
    Measured {
        /// For blocks of builders, ns.
        relayed: Empirical,
        /// For blocks that proposers build, ns.
        local: Empirical,
    },
    /// As late as the proposer expects two thirds of the stake to vote for the block.
    Latest {
        /// Safety margin, ns.
        margin_ns: u64,
        /// Expected propagation time per MB of the block, ns.
        per_mb_ns: u64,
    },
    /// The block is published at a random time that depends on its blobs and on its position in the epoch.
    Drawn(Box<DrawnSlots>),
    /// The block is published at the time of its row in a table.
    Replayed(ReplayedSlots),
}

impl PublicationTime {
    /// Applies `scale` to the times after the slot's start.
    pub(crate) fn scale(&mut self, scale: impl Fn(u64) -> u64) {
        match self {
            Self::At { ns } => *ns = scale(*ns),
            Self::Measured { relayed, local } => {
                (*relayed, *local) = (relayed.map(&scale), local.map(&scale))
            }
            Self::Drawn(drawn) => drawn.scale(scale),
            Self::Replayed(table) => {
                table.rows.iter_mut().flat_map(|row| &mut row.published_ns).for_each(|ns| *ns = scale(*ns))
            }
            Self::Latest { .. } => {}
        }
    }
}

/// Builders that build blocks for proposers, and relays that publish them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RelaysPlan {
    /// Share of the blocks that builders supply, parts per million.
    pub share_ppm: u64,
    /// Number of relays; 0 under ePBS.
    pub count: u32,
    /// Number of builders.
    pub builders: u32,
    /// The relays' machines.
    pub relay: MachinesPlan,
    /// The builders' machines.
    pub builder: MachinesPlan,
    /// Share of the users who send their transactions to builders only, parts per million.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub private_ppm: u64,
    /// Relays refuse a signature that arrives later than this after the slot's start, ns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cutoff_ns: Option<u64>,
}

impl RelaysPlan {
    /// The share of the users whose transactions local blocks lack, parts per million. Nobody sends to builders that never supply a block.
    pub(crate) fn hidden_ppm(&self) -> u64 {
        if self.share_ppm == 0 { 0 } else { self.private_ppm }
    }
}

fn is_zero(value: &u64) -> bool {
    *value == 0
}

/// Epochs, in each of which every validator attests once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EpochsPlan {
    /// Slots per epoch.
    pub slots: u32,
    /// The work at an epoch's start on the reference core, ns.
    pub transition_ns: u64,
    /// Whether the run continues until its measured blocks are final.
    pub until_final: bool,
    /// The validators' messages.
    pub attestations: AttestationsPlan,
    /// In the n-th epoch of an inactivity leak, an absent validator loses n of this many parts of its effective balance.
    #[serde(default = "inactivity_quotient", skip_serializing_if = "is_inactivity_quotient")]
    pub inactivity_quotient: u64,
    /// The share of the stake that the fast confirmation rule takes to be adversarial, parts per million.
    #[serde(default = "adversary_ppm", skip_serializing_if = "is_adversary_ppm")]
    pub adversary_ppm: u64,
    /// The median time that the import of an epoch's first block takes in addition, on the reference core, ns.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub first_block_ns: u64,
}

/// `CONFIRMATION_BYZANTINE_THRESHOLD`, which is also its maximum.
pub(crate) const fn adversary_ppm() -> u64 {
    250_000
}

pub(crate) fn is_adversary_ppm(ppm: &u64) -> bool {
    *ppm == adversary_ppm()
}

/// `INACTIVITY_PENALTY_QUOTIENT_BELLATRIX`.
pub(crate) const fn inactivity_quotient() -> u64 {
    1 << 24
}

pub(crate) fn is_inactivity_quotient(quotient: &u64) -> bool {
    *quotient == inactivity_quotient()
}

impl EpochsPlan {
    /// The maximum number of slots from a block until it is final, while every epoch is justified in time.
    pub fn finality_slots(&self) -> u32 {
        3 * self.slots
    }

    /// About how many slots follow the last measured one while the run waits for finality.
    pub(crate) fn slots_until_final(&self) -> u32 {
        if self.until_final { self.finality_slots() } else { 0 }
    }
}

/// Attestations and their aggregation. Their sizes and the number of committees are in [`SlotsPlan`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttestationsPlan {
    /// Number of validators, divided among the nodes by stake.
    pub validators: u32,
    /// Aggregators per committee.
    pub aggregators: u32,
    /// The hardware class that aggregators are drawn from, if not all.
    pub aggregator_hardware: Option<String>,
    /// Subnets that a node subscribes to, of one per committee.
    pub subnets_per_node: u32,
    /// Verification of one attestation on the reference core, ns.
    pub verify_ns: u64,
    /// Verification of one aggregate on the reference core, ns.
    pub verify_aggregate_ns: u64,
    /// Adding one attestation to an aggregate on the reference core, ns.
    pub aggregation_ns: u64,
    /// The median time that a consensus client needs to import a block on the reference core, apart from execution, ns.
    pub import_ns: u64,
    /// The ratio of its p90 to its median, parts per million. It is log-normal.
    pub import_p90_ppm: u64,
    /// Share of the nodes that attest at the deadline although they have the block earlier, parts per million.
    pub waiting_ppm: u64,
    /// Consensus data in a block that contains its payload, bytes.
    pub block_bytes: u64,
    /// The largest simulated message that stands for several real ones, bytes; 0 simulates each.
    pub bundle_bytes: u64,
    /// The consensus clients of the nodes; if empty, all have the factors 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<ConsensusClient>,
    /// The median time from a node's choice of its head until its attestations are published, ns.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub signing_ns: u64,
}

/// A consensus client, and how many nodes run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConsensusClient {
    /// Its name.
    pub name: String,
    /// Its weight among the nodes.
    pub weight: u64,
    /// Its factor on [`AttestationsPlan::import_ns`], parts per million.
    pub import_ppm: u64,
    /// Its factor on [`EpochsPlan::first_block_ns`], parts per million.
    pub first_block_ppm: u64,
}

/// A slot has at least this many messages with attestations, if it has as many attestations.
const VOTE_MESSAGES_MIN: u32 = 400;

/// How the attestations and aggregates of a slot are represented by simulated messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Layout {
    /// Attestations per slot.
    pub votes: u32,
    /// Messages that carry them.
    pub vote_messages: u32,
    /// Committees that share a simulated subnet.
    pub merged: u32,
    /// Simulated subnets.
    pub subnets: u32,
    /// Aggregators of a simulated subnet.
    pub aggregators: u32,
    /// Messages that carry their aggregates.
    pub aggregate_messages: u32,
    /// Size of one aggregate with its bitfield, bytes.
    pub aggregate_bytes: u64,
}

impl Layout {
    pub fn new(clock: &SlotsPlan, epochs: &EpochsPlan) -> Self {
        let (plan, committees) = (&epochs.attestations, clock.committees.max(1));
        let votes = (plan.validators / epochs.slots.max(1)).max(1);
        let aggregate_bytes = clock.aggregate_bytes + u64::from(votes.div_ceil(committees).div_ceil(8));
        let per_message = |bytes: u64| (plan.bundle_bytes / bytes.max(1)).clamp(1, u32::MAX.into()) as u32;
        // With a node's subnets merged into one, it receives as much as before, and each subnet has as many members.
        let per_node = plan.subnets_per_node.max(1);
        let may_merge = committees.is_multiple_of(per_node)
            && per_message(aggregate_bytes) >= plan.aggregators * per_node;
        let merged = if may_merge { per_node } else { 1 };
        let (subnets, aggregators) = (committees / merged, plan.aggregators * merged);
        let bundled = votes.div_ceil(per_message(clock.vote_bytes)).max(VOTE_MESSAGES_MIN).max(subnets);
        Self {
            votes,
            vote_messages: bundled.min(votes),
            merged,
            subnets,
            aggregators,
            aggregate_messages: aggregators.div_ceil(per_message(aggregate_bytes)),
            aggregate_bytes,
        }
    }

    /// Simulated subnets that a node subscribes to. In a small network it has more, so that each has four of `nodes` members.
    pub fn subnets_per_node(&self, plan: &AttestationsPlan, nodes: u32) -> u32 {
        (plan.subnets_per_node / self.merged).max((4 * self.subnets).div_ceil(nodes.max(1))).min(self.subnets)
    }
}

/// Blob transactions that propagate through the nodes' blobpools before a block includes them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BlobPoolPlan {
    /// Blobs per block, in millionths; `None`: those of `BlobPlan::others`.
    pub blobs: Option<Empirical>,
    /// The maximum number of blobs in a transaction.
    pub per_transaction: u32,
    /// Share of the transactions that only the block's builder gets, parts per million.
    pub private_ppm: u64,
    /// The probability that a node fetches a transaction's whole blobs, parts per million (EIP-8070).
    pub providers_ppm: u64,
    /// Whether nodes exchange only the cells that their blobpools lack (EIP-8136).
    pub cells: bool,
    /// The minimum and maximum age of a transaction when its block is due, ns. A shorter slot limits both.
    #[serde(default = "blob_ages_ns", skip_serializing_if = "is_blob_ages_ns")]
    pub ages_ns: [u64; 2],
}

pub(crate) const fn blob_ages_ns() -> [u64; 2] {
    [500_000_000, 12_000_000_000]
}

fn is_blob_ages_ns(ages: &[u64; 2]) -> bool {
    *ages == blob_ages_ns()
}

/// The custody of data columns, and the work on them. Times are those of the reference core.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DataColumnsPlan {
    /// The stake that the smallest staker stands for, ETH. With 0, custody does not follow stake.
    pub smallest_stake_eth: u64,
    /// Verification of a column apart from its cells, ns.
    pub verify_ns: u64,
    /// Verification of each of its cells, ns.
    pub verify_cell_ns: u64,
    /// Computing the cells of a blob from the blobpool, ns.
    pub extend_ns: u64,
    /// Recovering the cells and proofs of a blob from half of the columns, ns.
    pub reconstruct_ns: u64,
    /// The nodes whose first sightings of columns are recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observers: Option<Scope>,
}

/// Proofs of each block's execution (EIP-8025), or any other messages that a block causes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProofsPlan {
    /// Number of provers, each of which publishes one proof per block.
    pub provers: u32,
    /// Their machines.
    pub prover: MachinesPlan,
    /// Proofs that a node needs before a block counts as executed.
    pub needed: u32,
    /// Proving time of an empty block, ns.
    pub delay_ns: u64,
    /// Further proving time per Mgas, ns.
    pub per_mgas_ns: u64,
    /// Size of a proof, bytes.
    pub bytes: u64,
    /// Verification of one proof, ns.
    pub verify_ns: u64,
}
