//! Parameters of the mechanisms that make `Slots` behave like Ethereum's beacon chain. Each is optional.

use super::measured_slots::{DrawnSlots, ReplayedSlots};
use super::params::SlotsPlan;
use crate::kernel::random::Empirical;
use crate::keys::Settings;
use crate::keys::cost::{Amount, Costs};
use crate::net::params::{MachinesPlan, Scope};
use serde::{Deserialize, Serialize};

/// The mechanisms that a chain of slots has beyond [`SlotsPlan`]. Start from the default and assign to the fields.
/// With it, even if it is the default, a run has a record of each slot.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Costs)]
#[serde(default)]
pub struct BeaconPlan {
    /// When proposers publish.
    pub publication: Option<PublicationPlan>,
    /// Epochs, in place of single-slot finality.
    pub epochs: Option<EpochsPlan>,
    /// Blob transactions of parties that are not simulated.
    pub blob_pool: Option<BlobPoolPlan>,
    /// The machines that send a sidecar.
    pub provers: Option<ProversPlan>,
    /// The relative demand of users in a slot.
    pub demand: Option<Empirical>,
    /// The custody and verification of data columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_columns: Option<DataColumnsPlan>,
}

impl BeaconPlan {
    /// The table of slots that it replays.
    pub fn replayed(&self) -> Option<&ReplayedSlots> {
        if let PublicationTime::Replayed(table) = &self.publication.as_ref()?.time {
            Some(table)
        } else {
            None
        }
    }
}

/// When proposers publish their blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(PublicationKeys)]
pub struct PublicationPlan {
    /// The rule of the proposers that wait.
    #[cost(Publication)]
    pub time: PublicationTime,
    /// Share of the slots whose proposer follows this rule; the others publish at once.
    #[key(share: Real, default = 1, range = "0..=1")]
    pub share_ppm: u64,
    /// Share of the slots whose proposer publishes nothing. Default: 0; 0.0026 in the preset `mainnet`, unless
    /// a table of `slots` is replayed.
    #[key(missed: Real, default = 0, range = "0..=1")]
    pub missed_ppm: u64,
    /// The only region that proposes, as a position in the latency table.
    pub region: Option<u16>,
    /// The delay for each blob of a block. With `slots`, only the difference from the measured slot's blobs counts.
    /// Default: "14 ms" with `slots: "mainnet"`, as measured within one operator; otherwise "0 s".
    #[key(per_blob: Duration, range = "0..=1 s")]
    #[serde(default, skip_serializing_if = "is_zero")]
    #[cost(Publication)]
    pub per_blob_ns: u64,
}

/// A rule for the time of publication.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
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

impl Default for PublicationTime {
    fn default() -> Self {
        Self::At { ns: 0 }
    }
}

impl PublicationTime {
    /// Applies `scale` to the times after the slot's start.
    pub fn scale(&mut self, scale: impl Fn(u64) -> u64) {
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

impl Amount for PublicationTime {
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64) {
        if let Self::Drawn(slots) = self {
            slots.per_blob_ns = scale(slots.per_blob_ns);
        }
        self.scale(scale);
    }
}

fn is_zero(value: &u64) -> bool {
    *value == 0
}

/// `SLOTS_PER_EPOCH`.
pub const EPOCH_SLOTS: u32 = 32;

/// Epochs: each validator attests once per epoch, and finality takes two justified epochs (Casper FFG).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(EpochsSpec)]
pub struct EpochsPlan {
    /// Slots per epoch. With 1, all validators attest in every slot.
    #[key(default = 32, range = "1..=256")]
    pub slots: u32,
    /// The work at an epoch's start on the reference core. A node takes no block of the epoch before it is done.
    #[key(transition: Duration, default = "500 ms", range = "0..=1 h")]
    #[cost(Attestations)]
    pub transition_ns: u64,
    /// Whether the run continues until its measured blocks are final, which takes up to three more epochs. Default: true if
    /// `run.blocks` is at least two epochs, `answer` is a metric of finality, or execution waits for finality.
    #[key(default = false)]
    pub until_final: bool,
    /// The validators' messages.
    pub attestations: AttestationsPlan,
    /// In the n-th epoch of an inactivity leak, an absent validator loses n of this many parts of its effective balance. A hundredth of it
    /// makes the leak ten times as short.
    // `INACTIVITY_PENALTY_QUOTIENT_BELLATRIX`.
    #[key(default = 16_777_216, range = "1..=1_000_000_000_000")]
    #[serde(default = "inactivity_quotient", skip_serializing_if = "is_inactivity_quotient")]
    pub inactivity_quotient: u64,
    /// The share of the stake that the fast confirmation rule takes to be adversarial.
    // `CONFIRMATION_BYZANTINE_THRESHOLD`, which is also its maximum.
    #[key(adversary: Real, default = 0.25, range = "0..=0.25")]
    #[serde(default = "adversary_ppm", skip_serializing_if = "is_adversary_ppm")]
    pub adversary_ppm: u64,
    /// Median time that importing the block of an epoch's first slot takes in addition, on the reference core. It varies like
    /// `chain.attestations.import`. Default: three times that key, fitted; 0 if an epoch has one slot.
    #[key(first_block: Duration, default = 0, range = "0..=1 min")]
    #[serde(default, skip_serializing_if = "is_zero")]
    #[cost(Attestations)]
    pub first_block_ns: u64,
    /// Share of the validators that are offline or out of sync, and never attest. They are spread over the nodes in proportion to stake,
    /// so they lower `head_votes_share` and `participation_share`, but do not count in `missed_votes_share`. Default: the preset's, or else 0.
    #[key(offline: Share, default = 0, range = "0..=90 %")]
    #[serde(default, skip_serializing_if = "is_zero")]
    pub offline_ppm: u64,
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
    pub fn slots_until_final(&self) -> u32 {
        if self.until_final { self.finality_slots() } else { 0 }
    }
}

/// Attestations and their aggregation. Their sizes and the number of committees are in [`SlotsPlan`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, Settings)]
#[settings(AttestationsKeys)]
pub struct AttestationsPlan {
    /// Number of validators, divided among the nodes by stake. Allowed: one per committee and slot of an epoch, to 10,000,000.
    #[key(default = 914_000, range = "1..=10_000_000")]
    pub validators: u32,
    /// Aggregators per committee.
    #[key(default = 16, range = "1..=64")]
    pub aggregators: u32,
    /// The class of `nodes.hardware` that aggregators are drawn from. Default: all, by stake.
    #[key]
    pub aggregator_hardware: Option<String>,
    /// Subnets that a node subscribes to, of one per committee. Allowed: 1 to `consensus.committees`.
    #[key(default = 2)]
    pub subnets_per_node: u32,
    /// Time to verify an attestation on the reference core.
    #[key(verify: Duration, default = "1 ms", range = "0..=1 min")]
    #[cost(Attestations)]
    pub verify_ns: u64,
    /// Time to verify an aggregate on the reference core.
    #[key(verify_aggregate: Duration, default = "3 ms", range = "0..=1 min")]
    #[cost(Attestations)]
    pub verify_aggregate_ns: u64,
    /// Time to add one attestation to an aggregate on the reference core.
    #[key(aggregation: Duration, default = "2 us", range = "0..=1 min")]
    #[cost(Attestations)]
    pub aggregation_ns: u64,
    /// Median time that a consensus client needs to import a block on the reference core, apart from execution. It is drawn for each node
    /// and block (log-normal). The default is fitted.
    #[key(import: Duration, default = "70 ms", range = "0..=1 min")]
    #[cost(Attestations)]
    pub import_ns: u64,
    /// Ratio of the p90 of `import` to its median. The default is fitted.
    #[key(import_p90: Factor, default = 3, range = "1..=100")]
    #[cost(Attestations, Indirect)]
    pub import_p90_ppm: u64,
    /// Share of the nodes that attest at the deadline even if they have the block earlier.
    #[key(waiting: Real, default = 0.27, range = "0..=1")]
    pub waiting_ppm: u64,
    /// Attestations and other consensus data in each block; under ePBS, see `consensus.payload.block`.
    #[key(in_block: Size, default = "8 kB", range = "0..=100 MB")]
    #[cost(Bandwidth, Indirect)]
    pub block_bytes: u64,
    /// Small attestations and aggregates are simulated in bundles up to this size; "0 B" simulates each message, which takes 14 times
    /// as many events. Compared with that, for 914,000 validators on 300 nodes, bundles make attestations 3 % slower at the median and
    /// 11 % at p95, and nodes receive 10 % fewer bytes. A quorum of aggregates is seen 0.4 s later, because a bundle delivers all of a
    /// committee's aggregates at once, so use "0 B" for questions about `quorum_p50_ms`.
    #[key(bundle: Size, default = "20 kB", range = "0..=1 MB")]
    #[cost(None)]
    pub bundle_bytes: u64,
    /// The consensus clients of the nodes; if empty, all have the factors 1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<ConsensusClient>,
    /// Median time from a node's choice of its head until its attestations are published. It is log-normal, with a p90 of three
    /// times the median. Default: "330 ms", fitted; at most a sixth of the time from `chain.attest_by` to `consensus.aggregate_by`.
    #[key(signing: Duration, default = "330 ms", range = "0..=1 min")]
    #[serde(default, skip_serializing_if = "is_zero")]
    #[cost(Attestations)]
    pub signing_ns: u64,
}

/// A consensus client, and how many nodes run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
pub struct Layout {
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
    /// The layout that follows from the slots and the epochs.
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
        self.own_subnets(plan).max((4 * self.subnets).div_ceil(nodes.max(1))).min(self.subnets)
    }

    /// Those of them that it would have in a large network.
    pub fn own_subnets(&self, plan: &AttestationsPlan) -> u32 {
        (plan.subnets_per_node / self.merged).min(self.subnets)
    }

    /// The time to verify a simulated attestation, ns. It is shorter where a small network adds subnets, so that a node has
    /// as much work as in a large one.
    pub fn verify_ns(&self, plan: &AttestationsPlan, nodes: u32) -> u64 {
        plan.verify_ns * u64::from(self.own_subnets(plan)) / u64::from(self.subnets_per_node(plan, nodes))
    }
}

/// Blob transactions that propagate through the nodes' blobpools before a block includes them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, Settings)]
#[settings(BlobPoolKeys)]
pub struct BlobPoolPlan {
    /// Blobs per block, in millionths; `None`: those of `BlobPlan::others`.
    pub blobs: Option<Empirical>,
    /// The most blobs in a transaction. Allowed: 1 to `chain.blobs.max_per_transaction`.
    #[key(default = 3)]
    pub per_transaction: u32,
    /// Share of the transactions that only the block's builder gets.
    #[key(private: Real, default = 0.002, range = "0..=1")]
    pub private_ppm: u64,
    /// The probability that a node fetches a transaction's whole blobs and not only its own columns. The sparse blobpool (EIP-8070)
    /// uses 0.15. Supernodes always do.
    #[key(providers: Real, default = 1, range = "0..=1")]
    pub providers_ppm: u64,
    /// Whether nodes exchange only the cells that their blobpools lack, in place of whole columns (EIP-8136).
    #[key(default = false)]
    pub cells: bool,
    /// The minimum and maximum age of a transaction when its block is due, ns. A shorter slot limits both.
    #[serde(default = "blob_ages_ns", skip_serializing_if = "is_blob_ages_ns")]
    pub ages_ns: [u64; 2],
}

/// The default range of the ages of blobs, ns.
pub const fn blob_ages_ns() -> [u64; 2] {
    [500_000_000, 12_000_000_000]
}

fn is_blob_ages_ns(ages: &[u64; 2]) -> bool {
    *ages == blob_ages_ns()
}

/// The custody of data columns, and the work on them. Times are those of the reference core.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(DataColumnsKeys)]
pub struct DataColumnsPlan {
    /// The stake that the smallest staker stands for, in ETH. Every node keeps at least one column per 32 ETH, so with 256, a node
    /// with 16 times the smallest stake keeps all 128. Default: 256, assumed; 0, which turns the rule off,
    /// if `chain.blobs.supernodes` or `chain.blobs.columns` is set.
    #[key(default = 256, range = "0..=4_096")]
    pub smallest_stake_eth: u64,
    /// Time to verify a column, apart from its cells.
    #[key(verify: Duration, default = "3.7 ms", range = "0..=1 min")]
    #[cost(DataColumns)]
    pub verify_ns: u64,
    /// Further time for each of its cells, one per blob.
    #[key(verify_cell: Duration, default = "450 us", range = "0..=1 min")]
    #[cost(DataColumns)]
    pub verify_cell_ns: u64,
    /// Time to compute the cells of a blob from the blobpool.
    #[key(extend: Duration, default = "7 ms", range = "0..=1 min")]
    #[cost(DataColumns)]
    pub extend_ns: u64,
    /// Time to recover the cells and proofs of a blob from half of the columns.
    #[key(reconstruct: Duration, default = "340 ms", range = "0..=1 min")]
    #[cost(DataColumns)]
    pub reconstruct_ns: u64,
    /// The nodes whose first sightings of columns are recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observers: Option<Scope>,
}

/// The machines that send the sidecar with `from: Provers`. Each takes over a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProversPlan {
    /// Their number.
    pub count: u32,
    /// Their links, hardware and regions.
    pub machines: MachinesPlan,
}
