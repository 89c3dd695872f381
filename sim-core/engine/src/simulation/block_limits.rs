//! Counts what exceeded or reached a limit of blocks other than gas, which only their builder knows.

use super::world::ChainState;
use crate::workload::BlockSource;
use sim_model::chain::limits::{LimitKind, MESSAGE_BYTES_MAX, PlainBytes};
use sim_model::consensus::path::SidecarContents;
use sim_model::gossip::params::GossipPlan;
use sim_model::model::{ChainModel, Model};
use sim_model::records::record::{BlockRecord, LimitedBlocks, OversizedBlocks, RunRecord};

/// Enters the counts into the record's measurements.
pub(super) fn count(chains: &[ChainState], record: &mut RunRecord) {
    let model = &record.model;
    for (index, state) in chains.iter().enumerate() {
        let ChainState::Blocks(chain) = state else { continue };
        let Some(limiter) = chain.source.limiter() else { continue };
        let measured = record.blocks.iter().filter(|b| b.measured && b.chain as usize == index);
        let [size, transactions] = [LimitKind::Size, LimitKind::Transactions].map(|kind| {
            let has_reached =
                |block: &&BlockRecord| limiter.reached(block.slot, block.proposer) == Some(kind);
            let gas = measured.clone().filter(has_reached).map(|block| block.gas_used);
            Some(LimitedBlocks { blocks: gas.clone().count() as u64, gas_max: gas.max()? })
        });
        let large = measured.filter_map(|block| limiter.oversized(block.slot, block.proposer));
        let messages = large.filter_map(|bytes| oversized_message(model, index, bytes));
        let blocks = messages.clone().count() as u64;
        let measurement = &mut record.measurements[index];
        measurement.oversized = messages.max().map(|bytes_max| OversizedBlocks { blocks, bytes_max });
        (measurement.size_limited, measurement.transaction_limited) = (size, transactions);
        if let BlockSource::Users(users) = &chain.source {
            measurement.refused_transactions = users.refused();
        }
    }
}

/// Whether gossipsub's limit on messages applies to a chain. A scenario that allows blocks beyond it has lifted it.
pub(super) fn has_message_limit(model: &Model, chain: &ChainModel) -> bool {
    chain.block_limits().size_bytes <= MESSAGE_BYTES_MAX
        && matches!(model.network.gossip_of_contents(&chain.consensus), GossipPlan::Gossipsub(_))
}

/// The length of a block's largest message, if that exceeds a limit that applies to its chain.
fn oversized_message(model: &Model, chain: usize, bytes: PlainBytes) -> Option<u64> {
    let chain = &model.chains[chain];
    let is_apart = chain.path.has_sidecar(SidecarContents::AccessList);
    bytes
        .oversized_message(is_apart, chain.building.slices.unwrap_or(1))
        .filter(|_| has_message_limit(model, chain))
}
