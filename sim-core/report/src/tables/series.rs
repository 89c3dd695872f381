//! `series.parquet`: quantities over time, slot by slot.

use super::columns::columns;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::record::{BlockRecord, RunRecord};
use sim_model::workload::params::WorkloadPlan;

/// A slot of a chain: its block on the canonical chain, and what was waiting then.
pub struct ChainSlotRow<'a> {
    run: &'a RunRecord,
    record: &'a BlockRecord,
    /// User transactions submitted before and not included until the slot's start.
    waiting: Option<u64>,
}

/// All slots with a canonical block of all arms.
pub fn rows(records: &[RunRecord]) -> impl Iterator<Item = ChainSlotRow<'_>> {
    records.iter().flat_map(|run| {
        let waiting = waiting_by_block(run);
        let pairs = run.blocks.iter().zip(waiting);
        pairs.filter(|(b, _)| b.canonical).map(move |(record, waiting)| ChainSlotRow { run, record, waiting })
    })
}

/// For every block: user transactions of its chain submitted before its slot's start that no earlier slot
/// of the canonical chain includes. `None` on chains without user transactions.
pub fn waiting_by_block(run: &RunRecord) -> Vec<Option<u64>> {
    let chains = run.blocks.iter().map(|b| b.chain as usize + 1).max().unwrap_or(0);
    let mut waiting = vec![None; run.blocks.len()];
    for chain in 0..chains as u32 {
        let mut blocks: Vec<usize> =
            (0..run.blocks.len()).filter(|b| run.blocks[*b].chain == chain).collect();
        blocks.cold_sort_by_key(|b| run.blocks[*b].slot_start_ns);
        let starts: Vec<u64> = blocks.iter().map(|b| run.blocks[*b].slot_start_ns).collect();
        let first_after = |ns: u64| starts.partition_point(|start| *start <= ns);
        // By block: how many more wait than at the one before.
        let mut more = vec![0_i64; blocks.len() + 1];
        let mut has_users = false;
        let is_sampled = matches!(run.model.chains[chain as usize].workload, WorkloadPlan::Opaque(_));
        for t in run.all_transactions().filter(|t| t.chain == chain && !is_sampled) {
            has_users = true;
            more[first_after(t.submitted_ns)] += 1;
            if let Some(block) = t.block.and_then(|b| run.blocks.get(b as usize)) {
                more[first_after(block.slot_start_ns)] -= 1;
            }
        }
        let mut sum = 0;
        for (block, more) in blocks.into_iter().zip(more) {
            sum += more;
            waiting[block] = has_users.then_some(sum.max(0) as u64);
        }
    }
    waiting
}

columns! {
    /// Columns of `series.parquet`.
    pub fn columns for |r: &ChainSlotRow<'a>| {
        field chain, "-", "chain index";
        field slot, "-", "slot";
        field measured, "-", "outside the warm-up";
        field slot_start_ns, "ns", "start of the slot";
        field base_fee_wei, "wei/gas", "base fee";
        field gas_used, "gas", "gas used";
        derived gas_utilisation =
            (r.record.gas_limit > 0).then(|| r.record.gas_used as f64 / r.record.gas_limit as f64),
            "1", "gas used over gas limit; null: no limit";
        field transactions, "-", "transactions in the block";
        field size_bytes, "byte", "size on the wire";
        derived waiting_transactions = r.waiting,
            "-", "user transactions submitted before the slot's start that no earlier slot includes (submitted anywhere: an upper bound of any one mempool); null: no users";
        derived arrival_p95_ns = r.record.arrival_quantiles_ns[2],
            "ns", "slot start until 95 % of the nodes hold the block; null: never";
        derived verified_p50_ns = r.record.verified_quantiles_ns[0],
            "ns", "slot start until half of the nodes have executed the block; null: never";
        derived verified_p95_ns = r.record.verified_quantiles_ns[2],
            "ns", "slot start until 95 % of the nodes have executed the block; null: never";
        derived final_p95_ns = r.record.final_quantiles_ns[2],
            "ns", "slot start until the block is final at 95 % of the nodes; null: never";
    }
}
