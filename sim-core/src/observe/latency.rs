//! Distributions of the times until nodes and users have blocks, with what is missing from them and why.
//!
//! Stale blocks count. They are usually the slow ones, so leaving them out would make an overloaded network look fast.

use super::measure::{is_broadcast, to_verified_ns};
use super::record::{BlockRecord, Ending, NodeBlockRecord, RunRecord, TransactionRecord};
use super::stats::{Distribution, Sample};
use super::verdict::groups;

/// The rows behind the latency percentiles, with their blocks: those of all measured blocks, stale ones included. The
/// results of earlier releases keep their values, which left stale blocks out.
pub fn timed_node_blocks(record: &RunRecord) -> impl Iterator<Item = (&NodeBlockRecord, &BlockRecord)> {
    record.node_blocks.iter().filter_map(|nb| {
        let block = record.blocks.get(nb.block as usize)?;
        (block.measured && (block.canonical || !record.measurements.is_empty())).then_some((nb, block))
    })
}

/// The distribution of durations, each with whether it is censored if it is missing.
fn distribution(durations: impl Iterator<Item = (Option<u64>, bool)>) -> Distribution {
    let mut censored = 0;
    let counted = durations.map(|(ns, is_censored)| {
        censored += u64::from(ns.is_none() && is_censored);
        ns
    });
    let sample: Sample = counted.collect();
    Distribution { censored, ..sample.distribution() }
}

/// Whether a chain has epochs and its run does not wait for them.
pub(super) fn stops_early(record: &RunRecord, chain: u32) -> bool {
    record
        .plan
        .chains
        .get(chain as usize)
        .and_then(|own| own.consensus.epochs())
        .is_some_and(|own| !own.until_final)
}

/// Where a run does not wait for finality, its censored times are not the long ones but the recent ones. Ranking them last
/// would overstate the percentiles.
pub(super) fn without_percentiles_if_censored(times: Distribution) -> Distribution {
    let Distribution { samples, missing, censored, .. } = times;
    if censored > 0 { Distribution { samples, missing, censored, ..Distribution::default() } } else { times }
}

/// Times from the start of a slot, over the blocks of one chain or of all.
#[derive(Clone, Copy)]
pub(super) struct Latencies<'a> {
    pub record: &'a RunRecord,
    pub chain: Option<u32>,
}

impl<'a> Latencies<'a> {
    fn rows(self) -> impl Iterator<Item = (&'a NodeBlockRecord, &'a BlockRecord)> {
        timed_node_blocks(self.record)
            .filter(move |(_, block)| self.chain.is_none_or(|chain| chain == block.chain))
    }

    fn agreed_rows(self) -> impl Iterator<Item = (&'a NodeBlockRecord, &'a BlockRecord)> {
        self.rows().filter(move |(_, block)| !is_broadcast(self.record, block.chain))
    }

    fn has_stalled(self, chain: u32) -> bool {
        self.record.measurement(chain as usize).ending == Ending::Stalled
    }

    pub fn arrived(self) -> Distribution {
        distribution(self.rows().map(|(nb, block)| (since_start(block, nb.arrived_ns), nb.censored)))
    }

    pub fn verified(self) -> Distribution {
        distribution(self.rows().map(|(nb, block)| (to_verified_ns(self.record, nb, block), nb.censored)))
    }

    pub fn accepted(self) -> Distribution {
        distribution(self.agreed_rows().map(|(nb, block)| (since_start(block, nb.accepted_ns), nb.censored)))
    }

    /// A stale block counts with the time until the next canonical block was final, which settles its slot.
    pub fn finalised(self) -> Distribution {
        let blocks = &self.record.blocks;
        let mut settling: Vec<&[NodeBlockRecord]> = vec![&[]; blocks.len()];
        for group in groups(self.record).filter(|group| (group[0].block as usize) < blocks.len()) {
            settling[group[0].block as usize] = group;
        }
        for (at, block) in blocks.iter().enumerate().rev().filter(|(_, block)| !block.canonical) {
            let has_next = blocks.get(at + 1).is_some_and(|next| next.chain == block.chain);
            settling[at] = if has_next { settling[at + 1] } else { &[] };
        }
        self.of_finality(distribution(self.agreed_rows().map(|(nb, block)| {
            let is_awaited = nb.censored || nb.accepted_ns.is_some() && stops_early(self.record, block.chain);
            let rows = settling[nb.block as usize];
            let row = rows.binary_search_by_key(&nb.node, |row| row.node).ok().map(|at| &rows[at]);
            (
                since_start(block, row.and_then(|row| row.final_ns)),
                is_awaited && !self.has_stalled(block.chain),
            )
        })))
    }

    /// From submission until the including block is final.
    pub fn users_final(self) -> Distribution {
        self.of_finality(self.users(|tx| tx.final_ns))
    }

    fn of_finality(self, times: Distribution) -> Distribution {
        let mut chains = (0..self.record.plan.chains.len() as u32)
            .filter(|own| self.chain.is_none_or(|chain| chain == *own));
        if chains.any(|chain| stops_early(self.record, chain)) {
            without_percentiles_if_censored(times)
        } else {
            times
        }
    }

    /// From submission until `at_ns`. A transaction that no block has taken might be in a later one, unless the chain
    /// has stalled.
    pub fn users(self, at_ns: fn(&TransactionRecord) -> Option<u64>) -> Distribution {
        let is_own = |tx: &TransactionRecord| tx.measured && self.chain.is_none_or(|chain| chain == tx.chain);
        distribution(self.record.all_transactions().filter(is_own).map(|tx| {
            let is_pending =
                tx.block.and_then(|block| self.record.blocks.get(block as usize)).is_none_or(|b| !b.measured);
            let is_censored = match self.record.measurement(tx.chain as usize).ending {
                Ending::Complete => {
                    is_pending || tx.included_ns.is_some() && stops_early(self.record, tx.chain)
                }
                ending => ending == Ending::CutOff,
            };
            (at_ns(&tx).map(|ns| ns.saturating_sub(tx.submitted_ns)), is_censored)
        }))
    }
}

fn since_start(block: &BlockRecord, at_ns: Option<u64>) -> Option<u64> {
    at_ns.map(|ns| ns.saturating_sub(block.slot_start_ns))
}
