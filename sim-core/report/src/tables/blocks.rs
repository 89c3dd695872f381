//! `blocks.parquet` and `node_blocks.parquet`.

use super::columns::columns;
use super::nodes::region_name;
use super::snake;
use sim_model::execution::stages::{COUNTS, ExecutionStage};
use sim_model::records::outages::Outages;
use sim_model::records::record::{
    BlockRecord, Breakdown, ExecutionRecord, FeeRecord, NodeBlockRecord, Part, RunRecord, Stages, StateGrowth,
};
use sim_model::records::rows::to_verified_ns;

/// A block and the run it belongs to.
pub struct BlockRow<'a> {
    run: &'a RunRecord,
    index: usize,
    record: &'a BlockRecord,
}

/// All blocks of all arms.
pub fn block_rows(records: &[RunRecord]) -> impl Iterator<Item = BlockRow<'_>> {
    records.iter().flat_map(|run| {
        run.blocks.iter().enumerate().map(move |(index, record)| BlockRow { run, index, record })
    })
}

/// The columns of a [`StateGrowth`], in the order of its counts.
pub(super) fn growth_columns() -> [String; 5] {
    ["new_accounts", "new_slots", "cleared_slots", "new_code_bytes", "state_gas"].map(str::to_owned)
}

/// The columns of the times of [`Stages`], and of their counts.
pub(super) fn stage_columns(prefix: &str) -> [String; ExecutionStage::COUNT] {
    ExecutionStage::ALL.map(|stage| format!("{prefix}{}_ns", stage.key()))
}

pub(super) fn work_columns(prefix: &str) -> [String; COUNTS] {
    Stages::COUNTS.map(|name| format!("{prefix}{name}"))
}

fn quantiles(milestone: &str) -> [String; 4] {
    ["p50", "p90", "p95", "p100"].map(|share| format!("{milestone}_{share}_ns"))
}

columns! {
    /// Columns of `blocks.parquet`.
    pub fn block_columns for |r: &BlockRow<'a>| {
        derived block = r.index as u64, "-", "number of the block in its arm";
        field chain, "-", "chain index";
        field slot, "-", "slot";
        field height, "-", "height";
        field proposer, "-", "proposing node";
        field parent, "-", "number of the parent block; null: genesis";
        field canonical, "-", "on the canonical chain";
        field measured, "-", "neither in the warm-up nor after the last measured slot";
        field slot_start_ns, "ns", "start of the slot";
        let published_ns = Some(r.record.published_ns).filter(|ns| *ns > 0),
            "ns", "published by the proposer; null: the run ended before";
        field size_bytes, "byte", "size on the wire";
        field access_list_bytes, "byte", "the part of it that is the block's access list (EIP-7928)";
        field empty, "-", "the chain went on without its payload: nothing in it happened";
        field uncle, "-", "stale, and referenced by a block of the canonical chain";
        field transactions, "-", "transactions in the block";
        field gas_used, "gas", "gas used";
        field gas_limit, "gas", "gas limit";
        field base_fee_wei, "wei/gas", "base fee";
        let metered_gas = r.record.fees.metered_gas, "gas", "gas as the fee market meters it";
        let hot_gas = r.record.fees.hot_gas, "gas", "gas of calls of the application in demand";
        let hot_surcharge_wei = r.record.fees.hot_surcharge_wei,
            "wei/gas", "what calling it costs beyond the base fee";
        let turned_away = r.record.fees.turned_away,
            "-", "transactions that the proposer executed and then left out, because of the state that they accessed";
        field recorded, "-", "name of the recorded block it replays";
        field verified_header, "-", "recorded block: gas, bloom and receipts root match its header";
        let serial_ns = r.record.execution.serial_ns,
            "ns", "execution under `Serial`, on the first hardware class and client";
        let scheduled_ns = r.record.execution.scheduled_ns,
            "ns", "the same with the chosen algorithm and cores";
        let critical_path_ns = r.record.execution.critical_path_ns,
            "ns", "longest chain of dependent transactions";
        let longest_transaction_ns = r.record.execution.longest_transaction_ns,
            "ns", "longest single transaction";
        let cores = r.record.execution.cores, "-", "virtual cores";
        let aborts = r.record.execution.aborts, "-", "aborted executions in the replay";
        let utilisation_ppm = r.record.execution.utilisation_ppm, "ppm", "busy share of the virtual cores";
        let extrapolated = r.record.execution.extrapolated, "-", "more cores than were measured";
        field votes_stake, "stake", "stake that voted for the block";
        field total_stake, "stake", "total stake";
        field timely_stake, "stake", "stake that could vote for the block before the attestation deadline";
        field arrival_quantiles_ns[n in quantiles("arrival")],
            "ns", "slot start until that share of all nodes holds the block; null: never";
        field verified_quantiles_ns[n in quantiles("verified")],
            "ns", "slot start until that share of all nodes has executed the block; null: never";
        field final_quantiles_ns[n in quantiles("final")],
            "ns", "slot start until the block is final at that share of all nodes; null: never";
        field certified_quantiles_ns[n in quantiles("certified")],
            "ns", "slot start until that share of all nodes has a later block that proves two thirds voted for this one (Voting); null: never";
        derived chain_name = r.run.model.chains.get(r.record.chain as usize).map(|chain| chain.name.clone()),
            "-", "name of the chain";
        field undecided,
            "-", "neither canonical nor stale: the run ended, or the chain stalled, before that was decided";
        let growth[n in growth_columns()] = Some(r.record.execution.growth?.counts()[n]),
            "-", "what the block adds to the state, in accounts, slots, bytes of code or state gas (EIP-8037); null: it ran on no single state";
        let stages[n in stage_columns("")] = Some(r.record.execution.stages?.times_ns()[n]),
            "ns", "a stage of `scheduled_ns`, but averaged over the clients by their shares; `writing_ns` comes on top, as the mean time that nodes waited for earlier writes; null: not executed";
        let state[n in work_columns("")] = Some(r.record.execution.stages?.counts()?[n]),
            "-", "distinct keys or trie nodes, and those that miss the cache; in ns, the writing beside later blocks, the work of all cores, and the delay by reads from the disk; null: the profile does not follow the trie";
        derived proposer_region = region_name(r.run, r.run.nodes.get(r.record.proposer as usize)?.region),
            "-", "name of the proposer's region";
    }

    fn read_block(run) {
        let record = BlockRecord {
            published_ns: published_ns.unwrap_or(0),
            fees: FeeRecord { metered_gas, hot_gas, hot_surcharge_wei, turned_away, ..FeeRecord::default() },
            execution: ExecutionRecord {
                serial_ns, scheduled_ns, critical_path_ns, longest_transaction_ns, cores, aborts,
                utilisation_ppm, extrapolated, work: Vec::new(), growth: StateGrowth::of_counts(growth),
                stages: Stages::of_cells(stages, state),
            },
        };
        run.blocks.push(record);
    }
}

/// A block at a node and the run it belongs to.
pub struct NodeBlockRow<'a> {
    run: &'a RunRecord,
    record: &'a NodeBlockRecord,
    next_down_ns: Option<u64>,
}

impl NodeBlockRow<'_> {
    /// The value, if the block reached the node.
    fn if_arrived<T>(&self, value: T) -> Option<T> {
        self.record.arrived_ns.map(|_| value)
    }

    /// The time, if the node verified the block.
    fn if_verified(&self, ns: u64) -> Option<u64> {
        to_verified_ns(self.run, self.record, self.run.blocks.get(self.record.block as usize)?).map(|_| ns)
    }
}

/// All node-blocks of all arms.
pub fn node_block_rows(records: &[RunRecord]) -> impl Iterator<Item = NodeBlockRow<'_>> {
    records.iter().flat_map(|run| {
        let outages = Outages::of(run);
        run.node_blocks.iter().map(move |record| {
            let block = run.blocks.get(record.block as usize);
            let next_down_ns = block.and_then(|block| outages.next_down_ns(record.node, block.slot_start_ns));
            NodeBlockRow { run, record, next_down_ns }
        })
    })
}

const TO_VERIFIED: &str =
    "time from slot start to verified spent on this; all such columns add up to it; null: never arrived";
const TO_FINAL: &str = "time from slot start to final spent on this; all such columns add up to it";

/// The columns of the parts of the time to a milestone.
pub(super) fn parts(milestone: &str) -> [String; Part::COUNT] {
    Part::ALL.map(|part| format!("{milestone}_{}_ns", snake(part.name())))
}

fn breakdown(parts_ns: [Option<u64>; Part::COUNT]) -> Option<Breakdown> {
    let mut sum = Breakdown::default();
    for (part, ns) in Part::ALL.into_iter().zip(parts_ns) {
        sum.add(part, ns?);
    }
    Some(sum)
}

columns! {
    /// Columns of `node_blocks.parquet`.
    pub fn node_block_columns for |r: &NodeBlockRow<'a>| {
        field block, "-", "number of the block in its arm";
        field node, "-", "node number";
        field arrived_ns, "ns", "moment the first copy was complete; null: never";
        field verified_ns, "ns", "moment the block was executed; null: never";
        field final_ns, "ns", "moment 2/3 of the stake was seen; null: never";
        let hops = r.if_arrived(r.record.hops), "-", "overlay hops from the proposer; null: never arrived";
        field sender, "-", "node that sent the first copy; null: none, or its own block";
        let executing_ns = r.if_verified(r.record.executing_ns),
            "ns", "execution at the node itself, a part of the time to verified; null: never verified";
        let down_ns = r.if_verified(r.record.offline_ns),
            "ns", "time between arrival and verified during which the node itself was down; null: never verified";
        let blobs_ns = r.if_verified(r.record.blobs_ns),
            "ns", "waiting for the block's blobs or access list after its arrival, a part of the time to verified; null: never verified";
        field accepted_ns,
            "ns", "moment the node could vote for the block; null: never, or no votes";
        field late_ns,
            "ns", "moment the block was executed, where that was too late for `verified_ns`; null: it was not, or never";
        let to_verified[n in parts("verified")] = r.if_arrived(r.record.to_verified.0[n]),
            "ns", TO_VERIFIED;
        let to_final[n in parts("final")] = Some(r.record.to_final?.0[n]), "ns", TO_FINAL;
        field censored,
            "-", "the run ended while the node was still waiting: a null in this row means not yet, instead of never";
        derived next_down_ns = r.next_down_ns,
            "ns", "first moment from the slot's start on at which the node was down; null: it stayed up";
    }

    fn read_node_block(run) {
        let record = NodeBlockRecord {
            hops: hops.unwrap_or(0),
            executing_ns: executing_ns.unwrap_or(0),
            offline_ns: down_ns.unwrap_or(0),
            blobs_ns: blobs_ns.unwrap_or(0),
            to_verified: breakdown(to_verified)
                .or(arrived_ns.is_none().then(Breakdown::default))
                .ok_or("a part of the time to verified has no value")?,
            to_final: breakdown(to_final),
        };
        if block as usize >= run.blocks.len() || node as usize >= run.nodes.len() {
            return Err(format!("there is no block {block}, or no node {node}").as_str().into());
        }
        run.node_blocks.push(record);
    }
}
