//! The records of a run's rollups: plain data.

use super::bridge::record::{BridgeRecord, CrossingRecord, InventoryRecord, TripRecord};
use super::economy::record::{DemandRecord, EquilibriumRecord, VenueRecord};
use crate::execution::growth::StateGrowth;
use crate::execution::stages::Stages;
use crate::rollup::liquidity::record::{Books, Moved, Trade};
use crate::rollup::venue::paid::RollupPaid;
use parallel_evm::B256;
use serde::{Deserialize, Serialize};

/// One fleet.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FleetRecord {
    /// Name.
    pub name: String,
    /// Chain number of the fleet; chains of the plan come first.
    pub chain: u32,
    /// The number of rollups.
    pub rollups: u64,
    /// Rollups that were sent at least one transaction. Only these were simulated; the others cost nothing.
    pub active: u64,
    /// Rollups that executed something.
    pub executed_something: u64,
    /// Rollups with a batch on the L1's canonical chain.
    pub posted_something: u64,
    /// Rollups with executed transactions that are not posted, at the end.
    pub waiting_to_post: u64,
    /// Transactions users sent.
    pub submitted: u64,
    /// Of these: in a block of their rollup.
    pub included: u64,
    /// Of these: in flight to a sequencer, or lost with a node that was down.
    pub travelling: u64,
    /// Of these: waiting at a sequencer.
    pub queued: u64,
    /// Of these: dropped, by [`DROP_REASONS`].
    pub dropped: [u64; DROP_REASONS.len()],
    /// Messages with transactions that RPC nodes retransmitted for lack of a reply.
    pub sent_again: u64,
    /// Bundles sent: groups of transactions that are included together or not at all.
    pub bundles: u64,
    /// Of these: in blocks.
    pub bundles_included: u64,
    /// Of these: refused.
    pub bundles_refused: u64,
    /// Gas the included transactions used.
    pub gas_used: u64,
    /// Blocks (or parts of blocks that were confirmed) of all rollups.
    pub blocks: u64,
    /// Of these: left out a paying transaction at the gas limit, by gas used or by DA footprint.
    pub full_blocks: u64,
    /// Of these: left out a paying transaction, because posting is behind and blocks are throttled.
    pub throttled_blocks: u64,
    /// Transactions that wait at the end and offer less than their rollup's base fee.
    pub priced_out: u64,
    /// Execution of all blocks on the sequencers' nodes until the end of the run, ns.
    pub execution_ns: u64,
    /// Bytes of the included transactions, as signed.
    pub raw_bytes: u64,
    /// Executed and not in any batch at the end, bytes as signed.
    pub unbatched_bytes: u64,
    /// Time integral of the number of transactions waiting at sequencers, transactions x ns.
    pub queue_area: u128,
    /// The effective number of equal shares of the liquidity, thousandths; `None` if it is not spread.
    pub liquidity_parts_milli: Option<u64>,
    /// The profit and loss of pools and rollups, where there are reference prices.
    pub books: Option<Books>,
    /// The final shares of the pools in use relative to the initial ones, parts per million; `None` without providers.
    pub provided_ppm: Option<u64>,
    /// Bytes the simulator holds for all rollups together, states not counted.
    pub heap_bytes: u64,
    /// Share of the measured time for which the busiest sequencer's node executed blocks, parts per million. `None` for
    /// based rollups, or if it was not recorded.
    pub sequencer_busy_ppm: Option<u64>,
    /// The same for followers; `None` without any.
    pub follower_busy_ppm: Option<u64>,
    /// The p95 of the time from a block's confirmation until a follower has executed it, ns; `None` without followers, or
    /// if too many blocks never reached them.
    pub follower_lag_p95_ns: Option<u64>,
    /// Share of the measured time that blocks for followers occupy on the busiest link, parts per million; `None` if none
    /// were sent.
    pub follower_link_ppm: Option<u64>,
    /// Share of the sequencers' execution time that the longest chains of dependent transactions take, parts per million;
    /// `None` under serial execution.
    pub contention_ppm: Option<u64>,
    /// The gas limit of the last block, mean over the active rollups; `None` if it was not recorded.
    pub gas_limit: Option<u64>,
    /// Of the full blocks: those whose DA footprint reached the gas limit before their gas did.
    pub footprint_limited_blocks: u64,
    /// Blocks that left out a paying transaction at their size limit.
    pub size_limited_blocks: u64,
    /// Of the transactions dropped as invalid: those that no block could hold.
    pub too_large_for_block: u64,
    /// Likewise those that no batch could hold.
    pub too_large_for_batch: u64,
    /// What the blocks of the measured L1 slots have added to the states of all rollups.
    pub growth: Option<StateGrowth>,
    /// The duration of those slots, ns.
    pub growth_ns: u64,
    /// The mean block that a sequencer executed in those slots, by stage.
    pub sequencer_stages: Option<Stages>,
    /// The same for a follower.
    pub follower_stages: Option<Stages>,
    /// The share of the measured time for which the busiest machine wrote state, parts per million.
    pub writer_busy_ppm: Option<u64>,
    /// Of the transactions dropped as invalid: those that offered less than the base fee.
    pub underpriced: u64,
    /// Likewise those that a sequencer censored.
    pub censored: u64,
    /// Until when its users sent transactions, ns; `None` if it was not recorded.
    pub demand_until_ns: Option<u64>,
    /// The longest time between the confirmations of a rollup at the end, ns; `None` unless `sustain` has lengthened it.
    pub sustained_interval_ns: Option<u64>,
    /// What the holders of express lanes gained after gas, gwei; `None` without a holder, or without a price for gains.
    pub lane_gain_gwei: Option<u64>,
    /// The same as `follower_lag_p95_ns` for the blocks of each of these equal parts of the measured time.
    pub follower_lags_ns: [Option<u64>; LAG_PARTS],
}

/// The number of parts of the measured time for which the followers' lag is recorded.
pub const LAG_PARTS: usize = 8;

/// Why a transaction was dropped.
pub const DROP_REASONS: [&str; 5] =
    ["queue full", "waited too long", "invalid", "after a dropped one", "part of a bundle reverts"];
/// Position of "queue full".
pub const QUEUE_FULL: u8 = 0;
/// Position of "waited too long".
pub const WAITED_TOO_LONG: u8 = 1;
/// Position of "invalid".
pub const INVALID: u8 = 2;
/// Position of "after a dropped one".
pub const AFTER_A_DROPPED_ONE: u8 = 3;
/// Position of "part of a bundle reverts".
pub const BUNDLE_FAILED: u8 = 4;

/// The status of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fate {
    /// In flight to the sequencer.
    Travelling,
    /// At the sequencer.
    Queued,
    /// In a block.
    Included,
    /// Dropped, with the reason's position in [`DROP_REASONS`].
    Dropped(u8),
}

/// One transaction on a rollup. Times are what the user's node saw, ns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollupTxRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Rollup.
    pub rollup: u32,
    /// The bundle it is part of; the same for all of its parts, and for no others of the fleet.
    pub bundle: Option<u64>,
    /// Region of the user.
    pub region: u32,
    /// Index into the plan's mix.
    pub kind: u32,
    /// Submitted to the RPC node, ns.
    pub submitted_ns: u64,
    /// Its status.
    pub fate: Fate,
    /// At the sequencer, ns.
    pub received_ns: Option<u64>,
    /// Executed at the sequencer, ns.
    pub executed_ns: Option<u64>,
    /// The sequencer's confirmation is at the RPC node, ns.
    pub soft_ns: Option<u64>,
    /// The RPC node has executed the L1 block with the batch, ns.
    pub posted_ns: Option<u64>,
    /// That block is final at the RPC node, ns.
    pub final_ns: Option<u64>,
    /// The proof's L1 block is final at the RPC node and the window has ended, ns (may lie after the run's end).
    pub proven_ns: Option<u64>,
    /// When nodes that derive the rollup had its state with the transaction, ns; only those that got that far, in chronological
    /// order.
    pub derived_ns: Vec<u64>,
    /// Inside the measured part of the run.
    pub measured: bool,
    /// Who sent it.
    pub party: Party,
    /// What it paid for gas, where it is in a block.
    pub paid: Option<RollupPaid>,
    /// The result of an executed swap, where the sizes of swaps are given.
    pub trade: Option<Trade>,
    /// The swaps of a searcher's probe, if it traded.
    pub legs: Vec<Trade>,
    /// Liquidity it added or removed.
    pub moved: Option<Moved>,
    /// A traveller sent it as a step of an operation.
    pub of_journey: bool,
    /// Whether it is one of the additional calls of a burst.
    pub of_burst: bool,
}

impl RollupTxRecord {
    /// All its swaps that were tracked, including reverted ones.
    pub fn swaps(&self) -> impl Iterator<Item = Trade> + '_ {
        self.trade.into_iter().chain(self.legs.iter().copied())
    }

    /// Whether an ordinary user sent it.
    pub fn of_people(&self) -> bool {
        self.party == Party::Person
    }
}

/// Who sends transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Party {
    /// An ordinary user.
    #[default]
    Person,
    /// An agent who aligns pool prices with the reference price.
    Arbitrageur,
    /// An agent who probes for cyclic arbitrage.
    Searcher,
    /// A bridge's operator or relayer.
    Bridge,
    /// A liquidity provider.
    Provider,
}

impl Party {
    /// All of them, in the order of their discriminants.
    pub const ALL: [Self; 5] =
        [Self::Person, Self::Arbitrageur, Self::Searcher, Self::Bridge, Self::Provider];

    /// Its name, in the plural.
    pub fn name(self) -> &'static str {
        match self {
            Self::Person => "people",
            Self::Arbitrageur => "arbitrageurs",
            Self::Searcher => "searchers",
            Self::Bridge => "bridges",
            Self::Provider => "providers",
        }
    }
}

/// One batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Rollup.
    pub rollup: u32,
    /// Its number within its rollup.
    pub number: u32,
    /// Transactions in it.
    pub transactions: u32,
    /// Their size as signed, block heads included, bytes.
    pub raw_bytes: u64,
    /// Compressed, bytes.
    pub compressed_bytes: u64,
    /// Blobs of the L1 transaction it is in; 0: calldata or an external layer.
    pub blobs: u32,
    /// Batches in that L1 transaction.
    pub shared_by: u32,
    /// Its first transaction was executed, ns.
    pub opened_ns: u64,
    /// It was due, ns.
    pub due_ns: u64,
    /// It was closed and compressed, ns.
    pub closed_ns: u64,
    /// Slot of the L1 block with it on the canonical chain.
    pub slot: Option<u32>,
    /// What the L1 transaction and an external layer were paid, wei, without the part of transactions outside the run; 0: not posted.
    pub cost_wei: u128,
}

/// Blobs of one L1 block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlobBlockRecord {
    /// Chain.
    pub chain: u32,
    /// Slot.
    pub slot: u32,
    /// Proposer.
    pub proposer: u32,
    /// On the canonical chain.
    pub canonical: bool,
    /// Blobs.
    pub blobs: u32,
    /// The maximum number of blobs.
    pub max: u32,
    /// The number at which the price is steady.
    pub target: u32,
    /// Excess blob gas.
    pub excess: u64,
    /// Price of blob gas, wei.
    pub blob_fee_wei: u128,
    /// Others' transactions in it.
    pub offers: u32,
    /// Others' transactions its proposer had and that covered the prices.
    pub eligible: u32,
}

/// A batch at a node that derives its rollup, from one L1 block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DerivationRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Rollup.
    pub rollup: u32,
    /// The batch's number within its rollup.
    pub number: u32,
    /// The node.
    pub node: u32,
    /// Slot of the L1 block.
    pub slot: u32,
    /// The L1 block is on the canonical chain; otherwise the work was wasted.
    pub canonical: bool,
    /// The node had executed the L1 block, ns.
    pub l1_ns: u64,
    /// It had the batch's bytes, and those of all before it, ns.
    pub here_ns: Option<u64>,
    /// It had executed the blocks that the batch completes, ns.
    pub derived_ns: Option<u64>,
    /// The CPU time of that execution, ns.
    pub execution_ns: u64,
    /// Blocks (or parts that were confirmed) that the batch completes.
    pub blocks: u32,
    /// Transactions in them.
    pub transactions: u32,
    /// The rollup's height at the last of them; 0 if there is none.
    pub height: u64,
    /// The id of the state after it.
    pub state: B256,
}

/// What was checked in a fleet (see `conservation`). A run in which it does not hold ends with an
/// error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConservationRecord {
    /// Chain number of the fleet.
    pub chain: u32,
    /// Executed blocks after which every token and all ether of their rollup were accounted for; includes those lost with a stale
    /// L1 block.
    pub blocks: u64,
    /// Times a rollup's whole state was accounted for against its genesis.
    pub states: u64,
    /// Base fees burnt, wei.
    pub burnt_wei: u128,
    /// Tips collected by sequencers or proposers, wei.
    pub tips_wei: u128,
}

/// All records of a run's rollups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RollupsRecord {
    /// One entry per fleet.
    pub fleets: Vec<FleetRecord>,
    /// By fleet, RPC node and order of submission, without those that a run has streamed; `RunRecord::rollup_transactions` has all.
    #[serde(skip)]
    pub transactions: Vec<RollupTxRecord>,
    /// By fleet, rollup and number.
    pub batches: Vec<BatchRecord>,
    /// By fleet, rollup, node and time.
    pub derivations: Vec<DerivationRecord>,
    /// By chain, slot and proposer.
    pub blob_blocks: Vec<BlobBlockRecord>,
    /// By fleet, travellers, RPC node and order of starting.
    pub trips: Vec<TripRecord>,
    /// By fleet, RPC node and order of submission.
    pub crossings: Vec<CrossingRecord>,
    /// By fleet, in the plan's order.
    pub bridges: Vec<BridgeRecord>,
    /// By fleet, bridge and time.
    pub inventories: Vec<InventoryRecord>,
    /// One entry per fleet.
    pub conservation: Vec<ConservationRecord>,
    /// The venues of the economy, by fleet and rollup.
    pub venues: Vec<VenueRecord>,
    /// By venue and region.
    pub demand: Vec<DemandRecord>,
    /// One entry if the run starts in an equilibrium.
    pub equilibria: Vec<EquilibriumRecord>,
}
