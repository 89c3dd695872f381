//! The built-in metrics. **A new metric is one declaration, at the end.**
//!
//! A metric's name is that of its constant in lower case, and the order of the declarations is that of the columns of tables.
//! `declaration.rs` explains the functions that are used here.

use super::declaration::{
    block_times, bound_by, cause, level, metric, metrics, on_rollups, online, rate, share, stage, time,
    utilisation,
};
use super::needs::Needs::{
    Application, Beacon, BlobPool, Burst, Columns, DataLayer, Economy, Epochs, Equilibrium, Followers,
    ParallelSequencers, Proofs, Relays, RollupApplication, RollupProofs, Rollups, Searchers, Slots, Trades,
    Travellers, Users, Votes, Worth,
};
use super::reading::{
    block_interval, burst, calls, included_share, of_application, of_blocks, of_disk, of_growth, of_stage,
    of_usage, published, received,
};
use super::{Kind, Metric, MetricScope, Missing, Quantity, STAGES_FIGURE, Value};
use crate::drift::{Course, Queue};
use sim_model::execution::stages::ExecutionStage;
use sim_model::model::metrics::Better::{Less, More, Neither};
use sim_model::model::metrics::Unit::{self, BitsPerSecond, GasPerSecond, Gwei, Number, PerSecond};
use sim_model::net::message::MessageKind;
use sim_model::records::latency::Milestone;
use sim_model::records::physics::Physics;
use sim_model::records::record::{Part, Resource};
use sim_model::workload::application::record::ApplicationRecord;
use sim_model::workload::params::Group;

// The distributions of which several percentiles are metrics.
const VERIFIED: Metric = block_times("time to verify a block", Milestone::Verified)
    .validated_as(&[Quantity::Propagation, Quantity::Execution])
    .figure("time-breakdown")
    .means("time from slot start until a node has received and executed the block");
const ARRIVED: Metric = block_times("time to receive a block", Milestone::Arrived)
    .validated_as(&[Quantity::Propagation])
    .figure("propagation")
    .means("time from slot start until a node holds the whole block");
const FINAL: Metric = block_times("time to finality", Milestone::Final).awaits_finality()
    .validated_as(&[Quantity::Finality])
    .means("time from slot start until the block is final at a node (by single-slot finality under `Slots` without `chain.epochs`)");
const USER_INCLUDED: Metric = time("wait for inclusion")
    .needs(Users)
    .figure("confirmation")
    .follows(Course::Inclusion)
    .means("time from submission until the user's node has verified the block")
    .ranks(|run| Some(&run.user_included));
const USER_FINAL: Metric = time("wait for finality")
    .needs(Users)
    .awaits_finality()
    .figure("confirmation")
    .means("time from submission until the including block is final at the user's node")
    .ranks(|run| Some(&run.user_final));
const ACCEPTED: Metric = block_times("time until a node can vote", Milestone::Accepted)
    .validated_as(&[Quantity::Propagation, Quantity::Execution])
    .means("time from slot start until a node can vote for the block");
const SOFT: Metric = time("time to soft confirmation")
    .needs(Rollups)
    .figure("rollup-labels")
    .follows(Course::Rollups(|fleet, tx| fleet.confirmed_ns(tx), Queue::Sequencer))
    .means(
        "time from submission until the user has the sequencer's confirmation (based rollups: the L1 block)",
    )
    .ranks(|run| Some(&run.rollups.as_ref()?.soft));
const POSTED: Metric = time("time until posted on the L1")
    .needs(Rollups)
    .figure("rollup-labels")
    .follows(Course::Rollups(|_, tx| tx.posted_ns, Queue::Posting))
    .means("time from submission until the user's node has executed the L1 block with the batch")
    .ranks(|run| Some(&run.rollups.as_ref()?.posted));
const ROLLUP_FINAL: Metric = time("time to finality on the L1")
    .needs(Rollups)
    .awaits_finality()
    .figure("rollup-labels")
    .means("time from submission until the L1 block with the batch is final at the user's node")
    .ranks(|run| Some(&run.rollups.as_ref()?.finalised));
const PROVEN: Metric = time("time until proven")
    .needs(RollupProofs)
    .awaits_finality()
    .figure("rollup-labels")
    .follows(Course::Rollups(|_, tx| tx.proven_ns, Queue::Proving))
    .means("time from submission until the proof is final on the L1 and its window is over")
    .ranks(|run| Some(&run.rollups.as_ref()?.proven));
const JOURNEY: Metric = time("time of a cross-rollup operation").needs(Travellers).figure("journeys")
    .follows(Course::Journeys)
    .means("duration of a cross-rollup operation (journey); failed operations rank last, and `Bridge()` travellers who stay at home are left out")
    .ranks(|run| Some(&run.rollups.as_ref()?.journeys));

metrics! {
    VERIFIED_P50_MS = VERIFIED.percentile(50).key();
    VERIFIED_P95_MS = VERIFIED.percentile(95).key();
    ARRIVED_P50_MS = ARRIVED.percentile(50);
    ARRIVED_P95_MS = ARRIVED.percentile(95).key();
    FINAL_P50_MS = FINAL.percentile(50);
    FINAL_P95_MS = FINAL.percentile(95).key();
    USER_INCLUDED_P50_MS = USER_INCLUDED.percentile(50).key();
    USER_INCLUDED_P95_MS = USER_INCLUDED.percentile(95).key();
    USER_FINAL_P50_MS = USER_FINAL.percentile(50).key().includes(USER_INCLUDED_P50_MS);
    USER_FINAL_P95_MS = USER_FINAL.percentile(95).includes(USER_INCLUDED_P95_MS);
    GAS_PER_SECOND = rate(GasPerSecond, "gas throughput").better(More).key().figure("gas")
        .means("gas in measured canonical blocks per second of measured time")
        .reads(|run| run.gas_per_second.into());
    TX_PER_SECOND = rate(PerSecond, "number of transactions per second").better(More).key()
        .means("transactions in measured canonical blocks per second of measured time")
        .reads(|run| run.transactions_per_second.into());
    GAS_UTILISATION = utilisation("share of the gas limit used").key().figure("gas")
        .means("ratio of gas used to the gas limit in measured canonical blocks")
        .reads(|run| of_blocks(run, run.blocks_canonical, run.gas_utilisation));
    BLOCKS_CANONICAL = level(Number, "number of canonical blocks").of_filled_slots().better(More)
        .means("number of measured blocks on the canonical chain")
        .reads(|run| (run.blocks_canonical as f64).into());
    STALE_SHARE = share("share of stale blocks").counted(BLOCKS_MEASURED).better(Less).key()
        .validated_as(&[Quantity::StaleBlocks])
        .means("share of measured blocks that are stale (not on the canonical chain)")
        .reads(|run| of_blocks(run, run.blocks_measured, run.stale_share));
    EMPTY_SHARE = share("share of missed payloads").counted(BLOCKS_CANONICAL).better(Less).key()
        .means("share of canonical blocks with a missed payload")
        .reads(|run| of_blocks(run, run.blocks_canonical, run.empty_share));
    MISSED_VOTES_SHARE = share("share of missed or late votes").per_block(SLOTS_MEASURED).better(Less).key()
        .validated_as(&[Quantity::MissedVotes])
        .needs(Votes).figure("missed-votes")
        .means("share of the nodes' due votes that were missed or late, without `chain.epochs.offline`; under `Slots`, a slot without a block counts as missed by all")
        .reads(|run| (run.votes_due > 0).then_some(run.missed_votes_share).into());
    GOODPUT_BPS = rate(BitsPerSecond, "goodput of a node").key()
        .means("bits of measured canonical blocks that a node received per second")
        .reads(|run| run.goodput_bps.into());
    RECEIVED_BPS = rate(BitsPerSecond, "download rate of a node").key()
        .validated_as(&[Quantity::Traffic])
        .means("bits that a node received per second of measured time, of all kinds and with duplicates, but without headers and background traffic")
        .reads(|run| of_usage(run, run.received_bps));
    DUPLICATES_PER_ITEM = level(Number, "number of duplicates per message").better(Less).key()
        .validated_as(&[Quantity::Duplicates])
        .means("number of duplicates per delivered message")
        .reads(|run| run.duplicates_per_item.into());
    MESH_DEGREE = level(Number, "mean mesh degree").key()
        .means("number of peers in a node's mesh when it forwards a message")
        .reads(|run| run.mesh_degree.into());
    UPLINK_UTILISATION = utilisation("mean uplink utilisation").of_filled_slots().key()
        .means("share of the measured time for which a node's uplink was busy, of the bandwidth that background traffic leaves")
        .reads(|run| of_usage(run, run.uplink_utilisation));
    EXECUTION_UTILISATION = utilisation("mean core utilisation").of_filled_slots().key()
        .means("share of the measured time for which a node's cores were executing")
        .reads(|run| of_usage(run, run.execution_utilisation));
    EVENTS = level(Number, "number of events")
        .means("number of simulation events in the run")
        .reads(|run| (run.events as f64).into());
    BOUND_BY_UPLINK_SHARE = bound_by(Resource::Uplink);
    BOUND_BY_DOWNLINK_SHARE = bound_by(Resource::Downlink);
    BOUND_BY_LATENCY_SHARE = bound_by(Resource::Latency);
    BOUND_BY_EXECUTION_SHARE = bound_by(Resource::Execution);
    BOUND_BY_PROTOCOL_SHARE = bound_by(Resource::Protocol);
    MEAN_LEADER_WAIT_MS = cause("mean leader wait", Part::LeaderWait);
    MEAN_BUILD_MS = cause("mean build time", Part::Build);
    MEAN_UPLINK_SERIALISATION_MS = cause("mean uplink serialisation delay", Part::SerialisationUp);
    MEAN_DOWNLINK_SERIALISATION_MS = cause("mean downlink serialisation delay", Part::SerialisationDown);
    MEAN_UPLINK_QUEUE_MS = cause("mean uplink queue delay", Part::QueueUp);
    MEAN_DOWNLINK_QUEUE_MS = cause("mean downlink queue delay", Part::QueueDown);
    MEAN_PROPAGATION_MS = cause("mean propagation delay", Part::Propagation);
    MEAN_FORWARD_CHECK_MS = cause("mean forward check delay", Part::ForwardCheck);
    MEAN_PROTOCOL_WAIT_MS = cause("mean protocol wait", Part::Protocol);
    MEAN_CPU_WAIT_MS = cause("mean CPU wait", Part::CpuWait);
    MEAN_EXECUTION_MS = cause("mean execution time", Part::Execution)
        .validated_as(&[Quantity::Execution]);
    MEAN_VOTE_WAIT_MS = cause("mean vote wait", Part::VoteWait);
    MEAN_VOTE_AGGREGATION_MS = cause("mean vote aggregation delay", Part::Aggregation);
    MEAN_OFFLINE_MS = cause("mean time offline", Part::Offline);
    MEAN_UPLINK_SHARING_MS = cause("mean uplink sharing delay", Part::Sharing);
    ACCEPTED_P50_MS = ACCEPTED.percentile(50);
    ACCEPTED_P95_MS = ACCEPTED.percentile(95);
    CERTIFIED_P50_MS = time("median time to a certificate").percentile(50)
        .follows(Course::Blocks(|block| block.certified_quantiles_ns[0]))
        .means("time from slot start until half of the nodes know of a two-thirds quorum for the block (Voting), median over blocks")
        .reads(|run| run.to_certified_p50_ns.map(|ns| ns as f64 / 1e6).into());
    TIMES_PHYSICS = level(Number, "ratio to the physical lower bound").better(Less).key()
        .includes(VERIFIED_P50_MS)
        .means("time until two thirds of the stake executed a block, divided by its physical lower bound")
        .reads(|run| run.physics.as_ref().and_then(Physics::ratio).into());
    ARRIVED_P99_MS = ARRIVED.percentile(99);
    UNCLE_SHARE = share("share of uncles").counted(BLOCKS_MEASURED)
        .means("share of the measured blocks that are stale and referenced as uncles by the canonical chain")
        .reads(|run| of_blocks(run, run.blocks_measured, run.uncle_share));
    BLOCK_INTERVAL_MS = time("achieved block interval").per_filled_slot().key()
        .follows(Course::Bounded)
        .means("measured time per canonical block of the first chain, halts included")
        .reads(block_interval);
    BURST_UNRELATED_PRICE_RATIO = level(Number, "gas price ratio of unrelated transactions in the burst").better(Less)
        .key().needs(Burst).figure("burst")
        .means("median gas price of unrelated transactions during a burst, relative to before it")
        .reads(|run| burst(run, Group::Unrelated).and_then(|group| group.spill_over).into());
    BURST_HOT_PRICE_RATIO = level(Number, "gas price ratio of the bursting application").key().needs(Burst)
        .figure("burst")
        .means("median gas price of the bursting application's transactions during the burst, relative to before it")
        .reads(|run| burst(run, Group::Hot).and_then(|group| group.spill_over).into());
    BURST_UNRELATED_INCLUDED_SHARE = share("share of unrelated transactions included in the burst")
        .per_block(BLOCKS_MEASURED).better(More).key().needs(Burst).figure("burst")
        .means("share of the unrelated transactions during a burst that were included in time")
        .reads(|run| burst(run, Group::Unrelated).map(|group| group.burst.inclusion).into());
    SOFT_P50_MS = SOFT.percentile(50).key();
    SOFT_P95_MS = SOFT.percentile(95).key();
    POSTED_P50_MS = POSTED.percentile(50).includes(SOFT_P50_MS);
    POSTED_P95_MS = POSTED.percentile(95).key().includes(SOFT_P95_MS);
    ROLLUP_FINAL_P50_MS = ROLLUP_FINAL.percentile(50).includes(POSTED_P50_MS);
    ROLLUP_FINAL_P95_MS = ROLLUP_FINAL.percentile(95).includes(POSTED_P95_MS);
    PROVEN_P50_MS = PROVEN.percentile(50).includes(POSTED_P50_MS);
    PROVEN_P95_MS = PROVEN.percentile(95).includes(POSTED_P95_MS);
    ROLLUP_SERVED_SHARE = share("share of transactions served").per_block(ROLLUP_TRANSACTIONS_MEASURED).better(More)
        .key().needs(Rollups)
        .means("share of users' transactions that are in a rollup block when the run ends, at least three slots after the last submission")
        .reads_rollups(|rollups| rollups.served_share.into());
    ROLLUP_TX_PER_SECOND = rate(PerSecond, "number of rollup transactions per second").better(More).key()
        .needs(Rollups)
        .means("users' transactions that rollups executed per second of measured time; a block that straddles an end of it counts in proportion")
        .reads_rollups(|rollups| rollups.tx_per_second.into());
    ROLLUP_BACKLOG = level(Number, "backlog at sequencers").better(Less).needs(Rollups)
        .follows(Course::Of(Queue::Sequencer))
        .means("number of user transactions waiting for a block at the end of the measured time")
        .reads_rollups(|rollups| rollups.backlog.into());
    ROLLUP_BACKLOG_GROWTH = metric(Kind::Growth, PerSecond, "backlog growth per second").better(Less).key()
        .needs(Rollups)
        .means("change in the sequencers' backlog per second of measured time; about zero if the demand is sustained")
        .reads_rollups(|rollups| rollups.backlog_growth.into());
    ROLLUP_FULL_BLOCKS_SHARE = share("share of rollup blocks at the gas limit").counted(ROLLUP_BLOCKS_BUILT)
        .better(Less).key().needs(Rollups)
        .means("share of all rollup blocks that left out a transaction that could pay at the gas limit, by gas used or by DA footprint")
        .reads_rollups(|rollups| rollups.full_blocks_share.into());
    ROLLUP_THROTTLED_SHARE = share("share of throttled rollup blocks").counted(ROLLUP_BLOCKS_BUILT).better(Less).key()
        .needs(Rollups)
        .means("share of all rollup blocks that left out a transaction because posting is behind")
        .reads_rollups(|rollups| rollups.throttled_share.into());
    SEQUENCER_UTILISATION = utilisation("utilisation of the busiest sequencer").key().needs(Rollups)
        .means("share of the measured time for which the busiest sequencer's node executed rollup blocks")
        .reads_rollups(|rollups| rollups.sequencer_utilisation.into());
    FOLLOWER_UTILISATION = utilisation("utilisation of the busiest follower").key().needs(Followers)
        .means("share of the measured time for which the busiest follower executed rollup blocks")
        .reads_rollups(|rollups| rollups.follower_utilisation.into());
    FOLLOWER_LAG_P95_MS = time("p95 follower lag").percentile(95).key().needs(Followers)
        .follows(Course::Of(Queue::Followers))
        .means("p95 of the time from a block's confirmation until a follower has received and executed it, in the slowest fleet")
        .reads_rollups(|rollups| rollups.follower_lag_p95_ms);
    BLOB_UTILISATION = utilisation("share of the blob capacity used").key().needs(Rollups).figure("blobs")
        .means("number of rollup blobs in measured L1 blocks, divided by the capacity of the measured slots")
        .reads_rollups(|rollups| rollups.blob_utilisation.into());
    SWAP_COST_SHARE = share("swap cost").better(Less).key().needs(Trades).figure("trade-costs")
        .means("share of the amount sold in users' swaps that is lost to pool fees and slippage; needs `demand.trade`")
        .reads_rollups(|rollups| rollups.swap_cost_share.into());
    JOURNEY_P50_MS = JOURNEY.percentile(50).key();
    JOURNEY_P95_MS = JOURNEY.percentile(95);
    JOURNEY_FAILURE_SHARE = share("share of failed cross-rollup operations").per_block(JOURNEYS_ENDED).better(Less)
        .key().needs(Travellers).figure("journeys")
        .means("share of cross-rollup operations (journeys) that ended with an outcome other than `done`")
        .reads_rollups(|rollups| rollups.journey_failure_share.into());
    SPAM_SHARE = share("share of gas used by searchers").better(Less).key().needs(Searchers).figure("block-space")
        .means("share of the gas in rollup blocks that searchers' probes used")
        .reads_rollups(|rollups| rollups.spam_share.into());
    ACTION_COST_GWEI = level(Gwei, "total cost per action").better(Less).key().needs(Worth)
        .includes(ACTION_WAITING_COST_GWEI)
        .means("mean cost of a user's transaction or journey: the sum of the next five")
        .reads_rollups(|rollups| rollups.cost.total());
    ACTION_GAS_COST_GWEI = level(Gwei, "gas cost per action").better(Less).key().needs(Rollups)
        .means("part of `action_cost_gwei`: fees for gas on rollups")
        .reads_rollups(|rollups| rollups.cost.gas);
    ACTION_DATA_COST_GWEI = level(Gwei, "L1 data cost per action").better(Less).key().needs(Rollups)
        .means("part of `action_cost_gwei`: the L1's fees for batches, shared equally among their transactions")
        .reads_rollups(|rollups| rollups.cost.data);
    ACTION_SLIPPAGE_COST_GWEI = level(Gwei, "slippage cost per action").better(Less).key().needs(Worth)
        .means("part of `action_cost_gwei`: pool fees and slippage; needs `economy.worth_eth`")
        .reads_rollups(|rollups| rollups.cost.slippage);
    ACTION_BRIDGE_COST_GWEI = level(Gwei, "bridge fee per action").better(Less).key().needs(Rollups)
        .means("part of `action_cost_gwei`: bridge fees; needs `economy.worth_eth`")
        .reads_rollups(|rollups| rollups.cost.bridge);
    ACTION_WAITING_COST_GWEI = level(Gwei, "waiting cost per action").better(Less).key().needs(Rollups)
        .includes(ROLLUP_BACKLOG)
        .means("part of `action_cost_gwei`: the time until confirmation, or of the journey, at the rate `economy.waiting`")
        .reads_rollups(|rollups| rollups.cost.waiting);
    FOLLOWER_LINK_UTILISATION = utilisation("utilisation of the busiest link to followers").key().needs(Followers)
        .means("share of the measured time that rollup blocks occupy on the busiest downlink of a follower or uplink of a sequencer")
        .reads_rollups(|rollups| rollups.follower_link_utilisation.into());
    SEQUENCER_CONTENTION_SHARE = share("share of execution on the critical path").better(Less).key()
        .needs(ParallelSequencers)
        .means("share of the sequencers' execution time that the longest chains of dependent transactions take; needs parallel execution")
        .reads_rollups(|rollups| rollups.contention_share.into());
    ROLLUP_GAS_LIMIT_PER_SECOND = level(GasPerSecond, "gas limit of a rollup per second").better(More).needs(Rollups)
        .means("final gas limit of a rollup divided by its block time, as the lowest mean of any fleet; see `rollups.sustain`")
        .reads_rollups(|rollups| rollups.gas_limit_per_second.into());
    LARGEST_ROLLUP_SHARE = share("share of the largest rollup").counted(ROLLUP_TRANSACTIONS_MEASURED).needs(Rollups)
        .means("share of users' transactions that were sent to the most used rollup; see the policy `Choice` of `economy.classes`")
        .reads_rollups(|rollups| rollups.largest_share.into());
    USER_INCLUDED_SHARE = share("share of transactions included").per_block(TRANSACTIONS_MEASURED).better(More).key()
        .needs(Users).figure("confirmation")
        .means("share of the users' transactions that were included before the run ended")
        .reads(included_share);
    MEAN_CONGESTION_CONTROL_MS = cause("mean congestion control delay", Part::Congestion);
    CALL_GAS = level(Number, "gas per call").better(Less).key().needs(Application)
        .means("mean gas that a call of the scenario's own contracts pays for, on the first chain with an application")
        .reads(|run| of_application(run, MetricScope::Chain, ApplicationRecord::gas_per_call));
    CALL_REVERT_SHARE = share("share of reverted calls").per_block(CALLS_MEASURED).better(Less).key()
        .needs(Application)
        .means("share of those calls that reverted")
        .reads(|run| of_application(run, MetricScope::Chain, ApplicationRecord::revert_share));
    CALL_PARALLELISM = level(Number, "parallelism").better(More).key().needs(Application)
        .means("serial execution time of the transactions in those blocks over their critical path")
        .reads(|run| of_application(run, MetricScope::Chain, ApplicationRecord::parallelism));
    ROLLUP_CALL_GAS = level(Number, "gas per call on rollups").better(Less).key().needs(RollupApplication)
        .means("mean gas that a call of the scenario's own contracts pays for, on the first fleet with an application")
        .reads(|run| of_application(run, MetricScope::Fleet, ApplicationRecord::gas_per_call));
    ROLLUP_CALL_REVERT_SHARE = share("share of reverted calls on rollups").per_block(ROLLUP_CALLS_MEASURED)
        .better(Less).key().needs(RollupApplication)
        .means("share of those calls that reverted")
        .reads(|run| of_application(run, MetricScope::Fleet, ApplicationRecord::revert_share));
    ROLLUP_CALL_PARALLELISM = level(Number, "parallelism on rollups").better(More).key().needs(RollupApplication)
        .means("serial execution time of the transactions in those blocks over their critical path")
        .reads(|run| of_application(run, MetricScope::Fleet, ApplicationRecord::parallelism));
    PUBLISHED_P50_MS = time("median time to publication").percentile(50).better(Neither)
        .follows(Course::Blocks(|block| block.published_ns.checked_sub(block.slot_start_ns)))
        .means("median time from slot start until the block is published")
        .reads(|run| published(run, 500));
    PUBLISHED_P90_MS = time("p90 time to publication").percentile(90).better(Neither)
        .follows(Course::Blocks(|block| block.published_ns.checked_sub(block.slot_start_ns)))
        .means("p90 of the time from slot start until the block is published")
        .reads(|run| published(run, 900));
    HEAD_VOTES_SHARE = share("share of correct head votes").per_block(SLOTS_MEASURED).better(More).needs(Slots)
        .validated_as(&[Quantity::MissedVotes])
        .means("share of the stake that can vote for a block by its slot's deadline, as a mean over the measured blocks")
        .reads_slots(|slots| slots.head_votes_share.into());
    LATEST_PUBLICATION_MS = time("latest safe publication").better(More).needs(Slots)
        .includes(ACCEPTED_P50_MS)
        .means("latest time in the slot at which a proposer can sign so that two thirds of the stake vote for the block, as a median over blocks")
        .reads_slots(|slots| slots.latest_publication_ms);
    MISSED_SLOTS_SHARE = share("share of slots without a block").counted(SLOTS_MEASURED).better(Less).needs(Slots)
        .means("share of the measured slots whose block was not published, is stale, or was left undecided by a stalled chain")
        .reads_slots(|slots| slots.missed_slots_share.into());
    RELAYED_SHARE = share("share of blocks from builders").counted(SLOTS_MEASURED).key().needs(Relays)
        .means("share of the measured blocks that builders supplied")
        .reads_slots(|slots| slots.relayed_share.into());
    BLOBS_PER_BLOCK = level(Number, "number of blobs per block")
        .means("mean number of blobs in a measured block; a withheld or missed payload has none")
        .reads_slots(|slots| slots.blobs_per_block.into());
    POOL_MISS_SHARE = share("share of blobpool misses").per_block(SLOTS_MEASURED).better(Less).key().needs(BlobPool)
        .means("share of the lookups of a block's blobs in which the node's blobpool lacks some")
        .reads_slots(|slots| slots.pool_miss_share.into());
    COLUMNS_P95_MS = time("p95 time to receive the columns").percentile(95).key().needs(Columns)
        .validated_as(&[Quantity::Columns])
        .follows(Course::Slots(|slot| slot.columns_ns[1]))
        .means("time from slot start until 95 % of the nodes have their columns, as a median over the blocks with published blobs")
        .reads_slots(|slots| slots.columns_p95_ms);
    PROOFS_P95_MS = time("p95 time to verify the proofs").percentile(95).key().needs(Proofs)
        .follows(Course::Slots(|slot| slot.proofs_ns[1]))
        .means("time from slot start until 95 % of the nodes have verified the proofs that they need (all, if they need none), as a median over blocks")
        .reads_slots(|slots| slots.proofs_p95_ms);
    ATTESTED_P50_MS = time("median time to verify an attestation").percentile(50).needs(Epochs)
        .validated_as(&[Quantity::Attestations])
        .follows(Course::Slots(|slot| slot.attested_ns[0]))
        .means("median time from slot start until a member of its subnet has verified an attestation, as a median over slots")
        .reads_slots(|slots| slots.attested_p50_ms);
    ATTESTED_P95_MS = time("p95 time to verify an attestation").percentile(95).key().needs(Epochs)
        .validated_as(&[Quantity::Attestations])
        .follows(Course::Slots(|slot| slot.attested_ns[2]))
        .means("p95 of the time from slot start until a member of its subnet has verified an attestation, as a median over slots")
        .reads_slots(|slots| slots.attested_p95_ms);
    QUORUM_P50_MS = time("median time to a quorum").percentile(50).key().needs(Epochs)
        .follows(Course::Slots(|slot| slot.quorum_ns[0]))
        .means("time from slot start until half of the nodes have verified aggregates with two thirds of the slot's attestations, as a median over slots")
        .reads_slots(|slots| slots.quorum_p50_ms);
    PARTICIPATION_SHARE = share("participation").per_block(SLOTS_MEASURED).better(More).key().needs(Epochs)
        .means("share of the measured slots' attestations that the canonical chain includes with the right target, slots of a halted chain included")
        .reads_slots(|slots| slots.participation_share.into());
    EPOCHS_SINCE_FINALITY = level(Number, "largest number of epochs since finality").better(Less).key().needs(Epochs)
        .awaits_finality()
        .means("largest distance in epochs between a slot and the finalised checkpoint; 2 in a healthy chain, and censored if it is above 4 and still rises when the run ends")
        .reads_slots(|slots| match slots.ends_in_leak {
            true => Value::Missing(Missing::Censored),
            false => slots.epochs_since_finality.into(),
        });
    RECEIVED_PER_SLOT_BYTES = level(Number, "number of bytes received per slot").better(Less).needs(Beacon)
        .validated_as(&[Quantity::Traffic])
        .means("bytes that the median node received per slot of measured time, of all kinds and with duplicates; needs one of the mechanisms of the preset `mainnet`")
        .reads_slots(|slots| slots.received_per_slot_bytes.into());
    BLOCKS_MEASURED = level(Number, "number of measured blocks")
        .means("number of measured blocks, stale ones included")
        .reads(|run| (run.blocks_measured as f64).into());
    SLOTS_MEASURED = level(Number, "number of measured slots")
        .means("number of measured slots or views of the first chain")
        .reads(|run| run.chains.first().map(|chain| f64::from(chain.measurement.slots())).into());
    TRANSACTIONS_MEASURED = level(Number, "number of measured transactions")
        .means("number of transactions that users submitted in the measured time; with `Opaque`, those of its sample")
        .reads(|run| (run.user_included.samples as f64).into());
    CALLS_MEASURED = level(Number, "number of measured calls")
        .means("number of calls over which `call_gas` and `call_revert_share` are taken")
        .reads(|run| of_application(run, MetricScope::Chain, calls));
    ROLLUP_BLOCKS_BUILT = level(Number, "number of rollup blocks").needs(Rollups)
        .means("number of rollup blocks over which `rollup_full_blocks_share` and `rollup_throttled_share` are taken")
        .reads_rollups(|rollups| rollups.blocks.into());
    ROLLUP_TRANSACTIONS_MEASURED = level(Number, "number of measured rollup transactions").needs(Rollups)
        .means("number of transactions that users submitted to rollups in the measured time")
        .reads_rollups(|rollups| (rollups.soft.samples as f64).into());
    ROLLUP_CALLS_MEASURED = level(Number, "number of measured calls on rollups").needs(Rollups)
        .means("number of calls over which `rollup_call_gas` and `rollup_call_revert_share` are taken")
        .reads(|run| of_application(run, MetricScope::Fleet, calls));
    JOURNEYS_ENDED = level(Number, "number of ended cross-rollup operations").needs(Travellers).figure("journeys")
        .means("number of measured cross-rollup operations (journeys) that ended")
        .reads_rollups(|rollups| rollups.journeys_ended.into());
    ACTION_UNSERVED_SHARE = share("share of actions not served").per_block(ACTIONS_MEASURED).better(Less).key()
        .needs(Rollups)
        .means("share of users' transactions and journeys that were dropped, reverted or failed; above 1 %, `action_cost_gwei` has no value")
        .reads_rollups(|rollups| rollups.cost.unserved_share.into());
    ONLINE_VERIFIED_P50_MS = online(VERIFIED_P50_MS).key();
    ONLINE_VERIFIED_P95_MS = online(VERIFIED_P95_MS).key();
    ONLINE_ARRIVED_P50_MS = online(ARRIVED_P50_MS);
    ONLINE_ARRIVED_P95_MS = online(ARRIVED_P95_MS).key();
    ONLINE_FINAL_P50_MS = online(FINAL_P50_MS);
    ONLINE_FINAL_P95_MS = online(FINAL_P95_MS).key();
    ACTIONS_MEASURED = level(Number, "number of measured actions").needs(Rollups)
        .means("number of users' transactions and journeys over which `action_unserved_share` is taken")
        .reads_rollups(|rollups| rollups.cost.actions.into());
    BLOCKS_DECOMPOSED = level(Number, "number of blocks with a largest part of the delay")
        .means("number of blocks over which the `bound_by_` shares are taken: those that two thirds of the stake verified")
        .reads(|run| (run.verdict.blocks as f64).into());
    ROLLUP_SIZE_LIMITED_SHARE = share("share of rollup blocks at the size limit").counted(ROLLUP_BLOCKS_BUILT)
        .better(Less).needs(Rollups)
        .means("share of all rollup blocks that left out a transaction that could pay at the size limit")
        .reads_rollups(|rollups| rollups.size_limited_share.into());
    ROLLUP_BASE_FEE_MEAN_GWEI = level(Gwei, "mean base fee on rollups").better(Less).needs(Rollups)
        .figure("rollup-base-fees")
        .means("mean base fee per gas that users' transactions on rollups paid")
        .reads_rollups(|rollups| rollups.base_fee_mean_gwei.into());
    ROLLUP_BASE_FEE_PEAK_GWEI = metric(Kind::Tail, Gwei, "peak base fee on rollups").better(Less).key().needs(Rollups)
        .figure("rollup-base-fees")
        .means("highest base fee per gas that a user's transaction on a rollup paid")
        .reads_rollups(|rollups| rollups.base_fee_peak_gwei.into());
    DATA_LAYER_LOAD = level(Number, "load of the data layer").key().needs(DataLayer)
        .means("compressed bytes that the busiest fleet produces, divided by the throughput of its external data availability layer; above 1, posting falls behind")
        .reads_rollups(|rollups| rollups.data_layer_utilisation.into());
    EFFECTIVE_VENUES = level(Number, "effective number of venues").key().needs(Economy).figure("venue-shares")
        .means("inverse Herfindahl index of the venues' shares of the served actions; see `economy`")
        .reads_economy(|economy| economy.effective_venues.into());
    EFFECTIVE_LIQUIDITY_VENUES = level(Number, "effective number of venues by liquidity").key().needs(Economy)
        .figure("venue-shares")
        .means("inverse Herfindahl index of the venues' shares of the liquidity")
        .reads_economy(|economy| economy.effective_liquidity.into());
    VENUES_OPEN = level(Number, "number of open venues").needs(Economy).figure("venue-shares")
        .means("number of venues that have not closed")
        .reads_economy(|economy| economy.open.into());
    DEMAND_SERVED_SHARE = share("share of demand served").counted(ACTIONS_CONSIDERED).better(More).key()
        .needs(Economy)
        .means("share of the actions that users considered which they began and had confirmed; `CLASS.served_share` gives that of one class")
        .reads_economy(|economy| economy.served_share.into());
    BRIDGED_SHARE = share("share of actions over a bridge").counted(ACTIONS_MEASURED).key().needs(Economy)
        .means("share of the actions that users began which went over a bridge")
        .reads_economy(|economy| economy.bridged_share.into());
    ECONOMY_COST_GWEI = level(Gwei, "cost per action without pool fees").better(Less).key().needs(Economy)
        .figure("costs-by-region")
        .means("mean cost of a served action in the economy: gas, data, price impact, bridge fees and waiting. The pools' fee is the same on every venue and is left out. `CLASS.cost_gwei` gives the cost for one class")
        .reads_economy(|economy| economy.cost_gwei);
    ECONOMY_SURPLUS_GWEI = level(Gwei, "users' surplus per action").better(More).key().needs(Economy)
        .means("value less cost of the served actions, divided by all actions that users considered")
        .reads_economy(|economy| economy.surplus_gwei);
    ACTIONS_CONSIDERED = level(Number, "number of considered actions").needs(Economy)
        .means("number of actions that users considered in the measured time")
        .reads_economy(|economy| economy.considered.into());
    EQUILIBRIUM_RESIDUAL = level(Number, "residual of the equilibrium").better(Less).needs(Equilibrium)
        .means("how far the economy's steady state would move under the measurements of its own run; see `economy.equilibrium`")
        .reads_economy(|economy| economy.equilibrium.as_ref().map(|equilibrium| equilibrium.residual).into());
    EQUILIBRIUM_BLOB_FEE_GWEI = level(Gwei, "blob fee in equilibrium").better(Less).key().needs(Equilibrium)
        .means("price of blob gas in the economy's steady state")
        .reads_economy(|economy| economy.equilibrium.as_ref().map(|equilibrium| equilibrium.blob_fee_wei / 1e9).into());
    OTHER_EFFECTIVE_VENUES = level(Number, "effective number of venues from a second start").needs(Rollups)
        .figure("venue-shares")
        .means("`effective_venues` in the equilibrium that a second start ends in, which may be the same one")
        .reads_economy(|economy| economy.other_effective_venues.into());
    SEQUENCER_CONGESTION_SHARE = share("share of users' costs from congested sequencers").better(Less).needs(Rollups)
        .means("share of `economy_cost_gwei` that is gas fees and queueing on venues whose bottleneck is execution at the sequencer")
        .reads_economy(|economy| economy.congestion_shares[0].into());
    FOLLOWER_CONGESTION_SHARE = share("share of users' costs from congested followers").better(Less).needs(Followers)
        .means("share of `economy_cost_gwei` that is gas fees and queueing on venues whose bottleneck is execution at the followers")
        .reads_economy(|economy| economy.congestion_shares[1].into());
    LINK_CONGESTION_SHARE = share("share of users' costs from congested links").better(Less).needs(Rollups)
        .means("share of `economy_cost_gwei` that is gas fees and queueing on venues whose bottleneck is the followers' links")
        .reads_economy(|economy| economy.congestion_shares[2].into());
    BLOCK_CONGESTION_SHARE = share("share of users' costs from congested blocks").better(Less).needs(Rollups)
        .means("share of `economy_cost_gwei` that is gas fees and queueing on venues whose bottleneck is their gas limit or size limit")
        .reads_economy(|economy| economy.congestion_shares[3].into());
    BLOB_CONGESTION_SHARE = share("share of users' costs from congested blobs").better(Less).needs(Rollups)
        .means("share of `economy_cost_gwei` that is data fees, in an equilibrium whose blob fee is above 1.5 times its reserve price, and otherwise 0")
        .reads_economy(|economy| economy.congestion_shares[4].into());
    CONFIRMED_P50_MS = time("median time to fast confirmation").percentile(50).needs(Epochs)
        .follows(Course::Slots(|slot| slot.confirmed_ns[0]))
        .means("time from slot start until the fast confirmation rule, or finality, has confirmed a block at half of the nodes, as a median over canonical blocks")
        .reads_slots(|slots| slots.confirmed_p50_ms);
    HEAD_RECOVERY_MS = time("time to recovery of the head").needs(Slots)
        .follows(Course::Bounded)
        .means("time from the last `Restore` or `Heal` until the start of the first slot whose canonical block two thirds of the stake accept before the deadline")
        .reads_slots(|slots| slots.head_recovery_ms);
    FINALITY_RECOVERY_MS = time("time to recovery of finality").awaits_finality()
        .follows(Course::Bounded)
        .means("time from the last `Restore` or `Heal` until a block of a later slot is final at half of the nodes; missing if nodes have finalised conflicting blocks, and not applicable if a partition lasts until the end")
        .reads(|run| run.chains.first().and_then(|chain| chain.finality_recovery_ms).unwrap_or(Value::Missing(Missing::NotApplicable)));
    STATE_GROWTH_GIB_PER_YEAR = metric(Kind::Growth, Number, "state growth in GiB per year").of_filled_slots().better(Less)
        .means("net growth of the state by measured canonical blocks, in GiB per 365 days, at 120 bytes per account and 64 per slot (EIP-8037)")
        .reads(|run| of_growth(run, |growth| growth.gib_per_year));
    NEW_ACCOUNTS_PER_SECOND = rate(PerSecond, "number of new accounts per second").better(Less)
        .means("accounts that measured canonical blocks create per second of measured time")
        .reads(|run| of_growth(run, |growth| growth.new_accounts_per_second));
    NEW_SLOTS_PER_SECOND = rate(PerSecond, "number of new storage slots per second").better(Less)
        .means("storage slots that measured canonical blocks change from zero per second of measured time")
        .reads(|run| of_growth(run, |growth| growth.new_slots_per_second));
    NEW_CODE_BYTES_PER_SECOND = rate(PerSecond, "number of bytes of new code per second").better(Less)
        .means("bytes of code that measured canonical blocks deploy per second of measured time")
        .reads(|run| of_growth(run, |growth| growth.new_code_bytes_per_second));
    STATE_GAS_PER_SECOND = rate(GasPerSecond, "state gas per second").better(Less).figure("gas")
        .means("state gas (EIP-8037) in measured canonical blocks per second of measured time; 0 before Amsterdam")
        .reads(|run| of_growth(run, |growth| growth.state_gas_per_second));
    ROLLUP_STATE_GROWTH_GIB_PER_YEAR = metric(Kind::Growth, Number, "state growth on rollups in GiB per year")
        .better(Less).needs(Rollups)
        .means("net growth of the states of all rollups together, counted as in `state_growth_gib_per_year`")
        .reads_rollups(|rollups| rollups.state_growth.iter().map(|growth| growth.gib_per_year).reduce(|sum, gib| sum + gib).into());
    MEAN_MISSING_PARENT_MS = cause("mean missing parent delay", Part::MissingParent)
        .means("waiting with idle cores for an ancestor to arrive or to be fetched");
    TURNS_MEASURED = level(Number, "number of measured turns")
        .means("number of leaders' turns in the measured slots of all chains; a turn has `consensus.window` slots")
        .reads(|run| Some(run.chains.iter().map(|chain| chain.turns as f64).sum::<f64>()).into());
    BLOCK_EXECUTION_MS = time("time to execute a block").figure(STAGES_FIGURE)
        .validated_as(&[Quantity::Execution])
        .follows(Course::Bounded)
        .means("mean time to execute a measured canonical block on an ideal host of the first hardware class, over its clients by their shares, with the wait for earlier writes")
        .reads(|run| of_stage(run, MetricScope::Chain, None));
    STAGE_RECOVERY_MS = stage("sender recovery", ExecutionStage::Recovery).means("recovering the senders");
    STAGE_READS_MS = stage("state reads", ExecutionStage::Reads).means("reading accounts and slots");
    STAGE_EVM_MS = stage("the EVM", ExecutionStage::Evm).means("running the transactions, with their conflicts");
    STAGE_ROOT_MS = stage("the state root", ExecutionStage::Root).means("the state root");
    STAGE_FIXED_MS = stage("the client's fixed cost", ExecutionStage::Fixed).means("the client's fixed cost");
    STAGE_WRITING_MS = stage("waiting for writes", ExecutionStage::Writing).means("waiting until earlier blocks are written");
    ROLLUP_BLOCK_EXECUTION_MS = time("time to execute a rollup block").needs(Rollups).figure(STAGES_FIGURE)
        .validated_as(&[Quantity::Execution])
        .follows(Course::Bounded)
        .means("mean time to execute a rollup block on the sequencers or on the followers, whichever take longest in any fleet, with the wait for earlier writes")
        .reads(|run| of_stage(run, MetricScope::Fleet, None));
    ROLLUP_STAGE_RECOVERY_MS = on_rollups(STAGE_RECOVERY_MS);
    ROLLUP_STAGE_READS_MS = on_rollups(STAGE_READS_MS);
    ROLLUP_STAGE_EVM_MS = on_rollups(STAGE_EVM_MS);
    ROLLUP_STAGE_ROOT_MS = on_rollups(STAGE_ROOT_MS);
    ROLLUP_STAGE_FIXED_MS = on_rollups(STAGE_FIXED_MS);
    ROLLUP_STAGE_WRITING_MS = on_rollups(STAGE_WRITING_MS);
    DISK_WAIT_MS = time("time by which the disk delays a block")
        .follows(Course::Bounded)
        .means("what `block_execution_ms` would lose if no key or trie node were read from the disk")
        .reads(|run| of_disk(run, MetricScope::Chain));
    ROLLUP_DISK_WAIT_MS = time("time by which the disk delays a rollup block").needs(Rollups)
        .follows(Course::Bounded)
        .means("what `rollup_block_execution_ms` would lose if no key or trie node were read from the disk")
        .reads(|run| of_disk(run, MetricScope::Fleet));
    L1_CONGESTION_SHARE = share("share of users' costs from a congested L1").better(Less).needs(Rollups)
        .means("share of `economy_cost_gwei` that is gas fees and queueing on the L1, if it is a venue and congested")
        .reads_economy(|economy| economy.congestion_shares[5].into());
    EQUILIBRIUM_DEPARTURE = level(Unit::Share, "departure of the run from the solver").better(Less).needs(Equilibrium)
        .means("largest difference between a venue's share of the considered actions in the run and by the solver")
        .reads_economy(|economy| economy.departure.into());
    MEAN_HOST_MS = cause("mean host delay", Part::Host)
        .means("pauses of the hosts on the block's way, and their CPU time for receiving it");
    RECEIVED_BLOCK_BPS = rate(BitsPerSecond, "download rate of blocks").redefinable()
        .means("part of `received_bps`: blocks, payloads and sidecars")
        .reads(|run| received(run, MessageKind::Block));
    RECEIVED_TRANSACTIONS_BPS = rate(BitsPerSecond, "download rate of transactions").redefinable()
        .means("part of `received_bps`: transactions outside of blocks, their batches and inclusion lists")
        .reads(|run| received(run, MessageKind::Transactions));
    RECEIVED_VOTE_BPS = rate(BitsPerSecond, "download rate of votes").redefinable()
        .means("part of `received_bps`: single votes and attestations")
        .reads(|run| received(run, MessageKind::Vote));
    RECEIVED_AGGREGATE_BPS = rate(BitsPerSecond, "download rate of aggregates").redefinable()
        .means("part of `received_bps`: aggregates of votes, and certificates")
        .reads(|run| received(run, MessageKind::Aggregate));
    RECEIVED_CONTROL_BPS = rate(BitsPerSecond, "download rate of control messages").redefinable()
        .means("part of `received_bps`: announcements, requests and other control messages")
        .reads(|run| received(run, MessageKind::Control));
    RECEIVED_BLOB_BPS = rate(BitsPerSecond, "download rate of blobs").redefinable()
        .validated_as(&[Quantity::Traffic])
        .means("part of `received_bps`: blobs, their columns and the offers of their transactions")
        .reads(|run| received(run, MessageKind::Blob));
    BASE_FEE_MEAN_GWEI = level(Gwei, "mean base fee").better(Less).redefinable()
        .means("mean base fee per gas of the first chain's measured canonical blocks; with rollups, that chain is the L1")
        .reads(|run| run.base_fee_gwei.into());
    ROLLUP_TIP_MEAN_GWEI = level(Gwei, "mean tip on rollups").better(Less).needs(Rollups).redefinable()
        .means("mean tip per gas that users' transactions on rollups paid, with the surcharges of local fees")
        .reads_rollups(|rollups| rollups.tip_mean_gwei.into());
    REVENUE_ETH_PER_DAY = level(Number, "venues' revenue in ETH per day").better(More).needs(Economy).redefinable()
        .means("fees for gas and data that users and relayers pay to all venues, in ETH per day; `FLEET.revenue_eth_per_day` gives those of one fleet")
        .reads_economy(|economy| economy.revenue_eth_per_day.into());
    MEAN_STEPS_MS = cause("mean delay by steps", Part::Steps).redefinable()
        .means("the steps of `chain.steps` before execution and before the vote");
}
