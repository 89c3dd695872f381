//! How much the largest block of a chain holds, from the model alone.

use sim_model::consensus::formula::{BLOBS, Facts, share_of, without_contents};
use sim_model::consensus::params::ConsensusPlan;
use sim_model::execution::params::Algorithm;
use sim_model::model::intervention::Change;
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::workload::fill;
use sim_model::workload::fill::layout::FillLayout;
use sim_model::workload::params::{FillPlan, UsersPlan, WorkloadPlan};
use sim_model::workload::volume::{VARIANTS, Volume};

/// A mean transaction of recorded mainnet blocks.
const RECORDED: Volume =
    Volume { transactions: 1.0, gas: 100_000.0, bytes: 550.0, wire_bytes: 300.0, accesses: 15.0 };
/// A light user transaction, which gives an upper bound on the number that fit into a block.
const USER: Volume =
    Volume { transactions: 1.0, gas: 30_000.0, bytes: 160.0, wire_bytes: 110.0, accesses: 6.0 };

const TRANSFER: Volume = Volume { gas: 21_000.0, bytes: 110.0, accesses: 4.0, ..USER };
/// The gas of a byte of calldata that is zero.
const BYTE_GAS: u64 = 4;

/// The highest gas limit that a chain has during the run.
pub fn peak_gas_limit(model: &Model, chain: &ChainModel) -> u64 {
    later_gas_limits(model).fold(chain.gas_limit, u64::max)
}

/// The gas that a serial builder executes within the build time; no limit otherwise.
fn buildable_gas(chain: &ChainModel) -> u64 {
    /// Between the speeds of builders that read their state from a disk on demand and of those that have it in memory.
    const GAS_PER_NS: f64 = 0.3;
    let is_serial = chain.execution.algorithm.without_list() == Algorithm::Serial;
    let time_ns = chain.building.build_time_ns.filter(|_| is_serial);
    time_ns.map_or(u64::MAX, |ns| (ns as f64 * GAS_PER_NS * chain.execution.speed_ppm as f64 / 1e6) as u64)
}

fn later_gas_limits(model: &Model) -> impl Iterator<Item = u64> {
    model.interventions.iter().filter_map(|made| match *made.change.unscoped() {
        Change::GasLimit { gas } => Some(gas),
        _ => None,
    })
}

/// How many of its users' transactions the limits on size and transactions allow in a block.
pub(crate) fn user_capacity(chain: &ChainModel) -> f64 {
    chain.block_limits().room().capacity(USER.bytes as u64) as f64
}

/// What users send at their usual rate in a span of time.
pub(super) fn sent(users: &UsersPlan, span_ns: f64) -> Volume {
    USER.times(users.rate_milli_tps as f64 / 1e12 * span_ns)
}

/// The largest block of a chain.
pub fn largest_block(model: &Model, chain: &ChainModel) -> Volume {
    block_after(model, chain, super::views::interval_ns(model, chain) as f64 * super::load_factor(model))
}

/// Roughly what an expression sees of such a block: an access takes 30 B of an access list, and a unit of gas 1 ns.
pub(crate) fn facts(chain: &ChainModel, block: Volume) -> Facts {
    let blobs = chain.blobs.as_ref().map_or(0, |blobs| blobs.max_blobs().into());
    facts_of(block, chain.gas_limit, chain.has_access_lists(), blobs)
}

fn facts_of(block: Volume, gas_limit: u64, has_access_list: bool, blobs: u64) -> Facts {
    let [bytes, count, gas, keys] =
        [block.wire_bytes, block.transactions, block.gas, block.accesses].map(|amount| amount.ceil() as u64);
    let list_bytes = if has_access_list { (30 * keys).min(bytes / 2) } else { 0 };
    [list_bytes, bytes.max(1), count, gas, gas_limit, 1, gas, blobs, keys, keys.div_ceil(2), 2 * keys]
}

/// The extremes of the blocks that a chain's limits allow, whatever its workload, and some between them. Each has words for messages.
pub(crate) fn blocks_within_limits(model: &Model, chain: &ChainModel) -> Vec<(&'static str, Facts)> {
    let (gas_limit, room) = (peak_gas_limit(model, chain), chain.block_limits().room());
    let (largest, bytes) =
        (facts(chain, largest_block(model, chain)), room.bytes.min(gas_limit / BYTE_GAS) as f64);
    let computation = Volume { gas: gas_limit as f64, ..USER };
    let mut without_blobs = largest;
    without_blobs[BLOBS] = 0;
    vec![
        ("an empty", without_contents(&largest, 1)),
        ("the largest", largest),
        ("a half-full", share_of(&largest, 2)),
        ("a blobless", without_blobs),
        ("a transfer-filled", facts(chain, TRANSFER.filling(gas_limit, room))),
        ("a compute-filled", facts(chain, computation)),
        (
            "a data-filled",
            facts(chain, Volume { gas: bytes * BYTE_GAS as f64, bytes, wire_bytes: bytes, ..USER }),
        ),
    ]
}

/// The same for the blocks of a rollup, of which the empty one comes first.
pub(crate) fn blocks_of_rollup(fleet: &FleetModel) -> Vec<(&'static str, Facts)> {
    /// Under `sustain`, the gas limit is only a bound, which may be far above any block.
    const SUSTAINED_GAS_MAX: u64 = 1_000_000_000;
    let gas_limit = fleet.rules.gas_limit.min(fleet.sustain_ppm.map_or(u64::MAX, |_| SUSTAINED_GAS_MAX));
    let facts = |block: Volume| facts_of(block, gas_limit, false, 0);
    let size_bytes = Some(fleet.limits().size_bytes).filter(|bytes| *bytes > 0).unwrap_or(u64::MAX);
    let bytes = size_bytes.min(gas_limit / BYTE_GAS) as f64;
    let transfers = facts(TRANSFER.times((gas_limit as f64 / TRANSFER.gas).min(bytes / TRANSFER.bytes)));
    vec![
        ("an empty", without_contents(&transfers, 1)),
        ("a transfer-filled", transfers),
        ("a half-full", share_of(&transfers, 2)),
        ("a compute-filled", facts(Volume { gas: gas_limit as f64, ..USER })),
        ("a data-filled", facts(Volume { gas: bytes * BYTE_GAS as f64, bytes, wire_bytes: bytes, ..USER })),
    ]
}

/// The block that follows when users have sent at their usual rate for a span of time.
pub(super) fn block_after(model: &Model, chain: &ChainModel, span_ns: f64) -> Volume {
    if let ConsensusPlan::Broadcast(broadcast) = &chain.consensus {
        return Volume { wire_bytes: broadcast.payload_bytes as f64, ..Volume::default() };
    }
    let (gas_limit, room) =
        (peak_gas_limit(model, chain).min(buildable_gas(chain)), chain.block_limits().room());
    match &chain.workload {
        WorkloadPlan::Empty => Volume::default(),
        WorkloadPlan::Opaque(_) if chain.building.batches.is_some() => Volume::default(),
        WorkloadPlan::Opaque(opaque) => {
            let bytes = (opaque.rate_milli_tps as f64 / 1e12 * span_ns * opaque.size_bytes as f64)
                .min(room.bytes as f64);
            Volume { wire_bytes: bytes, ..Volume::default() }
        }
        WorkloadPlan::Blocks(_) => RECORDED.filling(30_000_000, room),
        WorkloadPlan::Fused(_) | WorkloadPlan::External(_) => RECORDED.filling(gas_limit, room),
        WorkloadPlan::Users(users) => {
            let (sent, full) =
                (sent(users, span_ns).with_signatures(room.signature), USER.filling(gas_limit, room));
            if sent.transactions < full.transactions { sent } else { full }
        }
        WorkloadPlan::Fill(kind) => {
            let layout =
                FillLayout::new(*kind, chain.limits.fork, gas_limit, room, chain.initial_base_fee_wei);
            let (transactions, gas) = (layout.transactions() as f64, layout.gas() as f64);
            let cold_gas = f64::from(chain.limits.fork.cold_slot_gas());
            let slots = match kind.work() {
                FillPlan::Storage | FillPlan::Worst => gas / (cold_gas + 100.0),
                // Each is read and written.
                FillPlan::Writes => 2.0 * gas / (cold_gas + 20_500.0),
                FillPlan::Overwrites => 2.0 * gas / f64::from(fill::codes::overwrite_gas(chain.limits.fork)),
                FillPlan::Mainnet => 20.0 * transactions,
                FillPlan::Calls => 3.0 * transactions,
                _ => 0.0,
            };
            let (bytes, wire_bytes) = (layout.bytes() as f64, fill::wire_bytes(*kind, &layout) as f64);
            Volume { transactions, gas, bytes, wire_bytes, accesses: 4.0 * transactions + slots }
                .with_signatures(room.signature)
        }
    }
}

/// How many different full blocks `Fill` or `Fused` builds in a run; 0 for other workloads.
pub(crate) fn full_blocks_made(model: &Model, chain: &ChainModel) -> f64 {
    let blocks = f64::from(model.last_slot_of(chain));
    let variants = match chain.workload {
        _ if !chain.consensus.executes() => return 0.0,
        WorkloadPlan::Fill(kind) => fill::variants(kind, peak_gas_limit(model, chain)),
        WorkloadPlan::External(_) => return blocks,
        WorkloadPlan::Fused(_) => VARIANTS,
        _ => return 0.0,
    };
    // Batches of rollups leave a different amount of gas in every block.
    if !model.rollups.is_empty() {
        return blocks;
    }
    let all_gas = later_gas_limits(model).map(|gas| gas as f64).sum::<f64>() + chain.gas_limit as f64;
    (f64::from(variants) * all_gas / peak_gas_limit(model, chain) as f64).min(blocks)
}
