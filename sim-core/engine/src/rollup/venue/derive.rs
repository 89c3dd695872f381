//! Nodes that derive a rollup from its L1, trusting only the posted data.
//!
//! **Captures.** Each rollup has [`FleetModel::derivers`](sim_model::rollup::model::FleetModel) such nodes. When one has executed an L1 block with a
//! batch of its rollup, it needs the batch's bytes. Calldata comes with the block, and so do blobs where nodes keep them whole. A node that has
//! only its columns requests the whole blobs over the network from the batch's node or the block's proposer. After [`PATIENCE_NS`] without a
//! response it asks the other one, doubling the timeout each time. It then executes the blocks that the batch completes, in sequence, at the cost
//! of its own hardware and on the cores that it shares with its other work. Batches are taken in the order in which the node executed their L1
//! blocks. The result belongs to the L1 block: a batch in a stale block does not count as derived, and is derived again from the canonical chain.
//!
//! **Leaves out.** Blobs reconstructed from columns of many nodes; checking them against their commitments, decompressing (a few ms);
//! following one head only: a node derives from every L1 block it executes. **Parameters** the number of nodes; the size of a request is
//! that of an announcement. **Source** the OP Stack specification (the safe head is derived from the L1 alone), EIP-7594 (custody of
//! columns). **Checked against** the order of labels, the sequencer's own states and the wait on a quiet network in closed form
//! (`tests/it/rollup_derivers.rs`).

use super::batcher::Batcher;
use super::context::FleetContext;
use super::core::Config;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::offers::{Notice, OFFER_BYTES};
use crate::consensus::l1::L1View;
use crate::consensus::step_times::Handling;
use crate::execution::host::FleetTimer;
use crate::net::message::CONTROL_BYTES;
use parallel_evm::B256;
use sim_model::chain::blob::Sampling;
use sim_model::chain::fee_market::blob::BLOB_BYTES;
use sim_model::consensus::formula::Facts;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::net::message::MessageKind;
use sim_model::rollup::record::DerivationRecord;
use sim_model::rollup::settled::NONE;
use std::collections::VecDeque;

/// The timeout after which a node asks another holder, ns (our assumption).
pub const PATIENCE_NS: u64 = 10_000_000_000;
/// Maximum number of doublings of the timeout.
const DOUBLINGS_MAX: u32 = 6;
/// Entity of the draws that place these nodes.
const DERIVERS: u64 = 11;
/// Entity of the draws that choose whom to ask first.
const HOLDERS: u64 = 12;
/// Distinguishes these messages from others of a node.
const MESSAGE_TAG: u64 = 1 << 38;

/// The batches to derive, and the nodes' progress.
#[derive(Clone, Debug, Default)]
pub(crate) struct Derivation {
    /// By rollup: blocks that are not wholly in closed batches, with the number of their transactions that are in none.
    open: SortedMap<u32, VecDeque<(L2Block, usize)>>,
    /// The number of the batcher's batches that have been noted.
    noted: usize,
    /// By batch.
    contents: SortedMap<u32, Content>,
    /// By transaction of a block that two batches share: the batch that completes it.
    split: SortedMap<u32, u32>,
    /// L1 blocks whose batches are known.
    known: SortedSet<BlockIx>,
    /// By L1 block and node that has not executed it: the batches to derive from it there.
    due: SortedMap<(BlockIx, NodeId), Vec<u32>>,
    fetches: Vec<Fetch>,
    /// By node and post.
    fetch_of: SortedMap<(NodeId, u32), u32>,
    jobs: Vec<Job>,
    /// By rollup and node: the jobs that wait for their bytes, in order.
    queues: SortedMap<(u32, NodeId), VecDeque<u32>>,
}

/// A block of a rollup, or a part of one that was confirmed.
#[derive(Clone, Debug)]
pub(crate) struct L2Block {
    pub rollup: u32,
    pub txs: Vec<u32>,
    /// Execution by hardware class, ns.
    pub durations: Vec<u64>,
    pub facts: Facts,
    pub height: u64,
    pub state: B256,
}

/// The blocks that a batch completes.
#[derive(Clone, Debug, Default)]
struct Content {
    /// Execution by hardware class, ns; empty: it completes no block.
    durations: Vec<u64>,
    /// What steps see of each block.
    facts: Vec<Facts>,
    blocks: u32,
    transactions: u32,
    /// The height and the state of the last block.
    height: u64,
    state: B256,
}

/// The blobs of a post in flight to a node.
#[derive(Clone, Debug)]
struct Fetch {
    node: NodeId,
    post: u32,
    holders: [NodeId; 2],
    attempts: u32,
    here_ns: Option<u64>,
}

/// A batch in an L1 block, for one node.
#[derive(Clone, Debug)]
struct Job {
    node: NodeId,
    batch: u32,
    block: BlockIx,
    fetch: u32,
    l1_ns: u64,
    here_ns: Option<u64>,
    derived_ns: Option<u64>,
    execution_ns: u64,
}

impl Content {
    fn add(&mut self, block: &L2Block) {
        if self.durations.is_empty() {
            self.durations = vec![0; block.durations.len()];
        }
        self.durations.iter_mut().zip(&block.durations).for_each(|(sum, ns)| *sum += ns);
        self.facts.push(block.facts);
        self.blocks += 1;
        self.transactions += block.txs.len() as u32;
        (self.height, self.state) = (block.height, block.state);
    }
}

impl Derivation {
    /// Adds a block of a rollup that later batches will contain.
    pub fn add_block(&mut self, block: L2Block) {
        let count = block.txs.len();
        self.open.entry(block.rollup).or_default().push_back((block, count));
    }

    /// Notes the batches that were closed since the last call.
    pub fn add_batches(&mut self, batcher: &Batcher) {
        for (handle, batch) in (self.noted as u32..).zip(&batcher.batches()[self.noted..]) {
            self.close(batch.rollup, handle, batch.transactions as usize);
        }
        self.noted = batcher.batches().len();
    }

    /// Bytes it holds, open blocks not counted.
    pub fn heap_bytes(&self) -> usize {
        self.jobs.capacity() * size_of::<Job>() + self.fetches.capacity() * size_of::<Fetch>()
    }

    /// A batch holds the next `count` transactions of its rollup.
    fn close(&mut self, rollup: u32, batch: u32, mut count: usize) {
        let Some(open) = self.open.get_mut(&rollup) else { return };
        let content = self.contents.entry(batch).or_default();
        while let Some((block, left)) = open.front_mut().filter(|(_, left)| *left <= count) {
            count -= *left;
            if *left < block.txs.len() {
                self.split.extend(block.txs.iter().map(|tx| (*tx, batch)));
            }
            content.add(block);
            open.pop_front();
        }
        if let Some((block, left)) = open.front_mut().filter(|_| count > 0) {
            *left -= count;
            self.split.extend(block.txs.iter().map(|tx| (*tx, NONE)));
        }
    }

    /// A node has executed an L1 block with these valid posts, or finalised it unexecuted, and derives its rollups' batches.
    pub fn on_notice(
        &mut self,
        cx: &mut FleetContext<'_>,
        l1: &impl L1View,
        batcher: &Batcher,
        notice: Notice,
        posts: &[u32],
    ) {
        let (Notice { node, block, .. }, derivers) = (notice, cx.config().plan.derivers);
        if derivers > 0 && self.known.insert(block) {
            // The assignment of batches to nodes does not depend on which node comes first.
            let (nodes, posts) = (cx.node_count(), posts.iter().map(|post| batcher.post(*post)));
            for batch in posts.filter(|post| !post.is_proof).flat_map(|post| &post.batches) {
                let rollup = batcher.batches()[*batch as usize].rollup;
                for node in cx.config().replicas(DERIVERS, rollup, derivers, nodes) {
                    self.due.entry((block, node)).or_default().push(*batch);
                }
            }
        }
        for batch in self.due.remove(&(block, node)).unwrap_or_default() {
            let closed = &batcher.batches()[batch as usize];
            let fetch = self.fetch(cx, l1, batcher, notice, closed.post);
            self.queues.entry((closed.rollup, node)).or_default().push_back(self.jobs.len() as u32);
            let (l1_ns, here_ns, derived_ns) = (cx.now_ns, None, None);
            self.jobs.push(Job { node, batch, block, fetch, l1_ns, here_ns, derived_ns, execution_ns: 0 });
            self.execute_ready(cx, closed.rollup, node);
        }
    }

    // --- bytes -----------------------------------------------------------------------------------------

    /// A node needs the bytes of a post.
    fn fetch(
        &mut self,
        cx: &mut FleetContext<'_>,
        l1: &impl L1View,
        batcher: &Batcher,
        notice: Notice,
        post: u32,
    ) -> u32 {
        let (Notice { node, block, .. }, config) = (notice, cx.config());
        if let Some(known) = self.fetch_of.get(&(node, post)) {
            return *known;
        }
        let offer = &batcher.post(post).offer;
        let sampled = l1.market().is_some_and(|m| matches!(m.plan.sampling, Sampling::Columns(_)));
        let mut holders = [offer.host, NodeId(l1.ledger().id(block).proposer)];
        let has_it = offer.blobs == 0 || !sampled || holders.contains(&node);
        let entity = HOLDERS | u64::from(config.chain) << 8 | u64::from(node.0) << 16;
        if draw(config.seed, Purpose::PLACEMENT, entity, offer.id.1 << 32 ^ u64::from(offer.id.2)) & 1 > 0 {
            holders.reverse();
        }
        let number = self.fetches.len() as u32;
        let here_ns = has_it.then_some(cx.now_ns);
        self.fetches.push(Fetch { node, post, holders, attempts: 0, here_ns });
        self.fetch_of.insert((node, post), number);
        self.request(cx, batcher, number);
        number
    }

    /// A node asks for blobs, unless they have come.
    pub fn request(&mut self, cx: &mut FleetContext<'_>, batcher: &Batcher, number: u32) {
        let fetch = &mut self.fetches[number as usize];
        if fetch.here_ns.is_some() {
            return;
        }
        let (node, attempts) = (fetch.node, fetch.attempts);
        let to = fetch.holders[attempts as usize % 2];
        fetch.attempts += 1;
        let bytes = CONTROL_BYTES + OFFER_BYTES;
        let round = self.round(batcher, number, false);
        cx.send(node, to, MessageKind::Blob, bytes, number, round);
        let timeout_ns = PATIENCE_NS << attempts.min(DOUBLINGS_MAX);
        cx.timer(timeout_ns, node, FleetTimer::Fetch, number);
    }

    /// What distinguishes a request or its response from others between the two nodes.
    fn round(&self, batcher: &Batcher, number: u32, is_response: bool) -> u64 {
        let fetch = &self.fetches[number as usize];
        let (_, whose, count) = batcher.post(fetch.post).offer.id;
        let name = (whose & 0xf_ffff) << 16 ^ u64::from(count & 0xfff) << 4;
        MESSAGE_TAG | name ^ u64::from(fetch.attempts & 7) << 1 ^ u64::from(is_response)
    }

    /// A request for blobs has reached a node that has them, or the blobs have reached the node that asked.
    pub fn on_blobs(&mut self, cx: &mut FleetContext<'_>, batcher: &Batcher, node: NodeId, number: u32) {
        let fetch = &mut self.fetches[number as usize];
        let post = batcher.post(fetch.post);
        if fetch.node != node {
            let (to, bytes) = (fetch.node, CONTROL_BYTES + u64::from(post.offer.blobs) * BLOB_BYTES);
            cx.send(node, to, MessageKind::Blob, bytes, number, self.round(batcher, number, true));
        } else if fetch.here_ns.is_none() {
            fetch.here_ns = Some(cx.now_ns);
            for batch in &post.batches {
                self.execute_ready(cx, batcher.batches()[*batch as usize].rollup, node);
            }
        }
    }

    // --- blocks ----------------------------------------------------------------------------------------

    /// A node executes the batches of a rollup whose bytes it has, in order.
    fn execute_ready(&mut self, cx: &mut FleetContext<'_>, rollup: u32, node: NodeId) {
        let Some(queue) = self.queues.get_mut(&(rollup, node)) else { return };
        while let Some(number) = queue.front().copied() {
            let job = &mut self.jobs[number as usize];
            if self.fetches[job.fetch as usize].here_ns.is_none() {
                return;
            }
            queue.pop_front();
            let nothing = Content::default();
            let content = self.contents.get(&job.batch).unwrap_or(&nothing);
            let (work, _) = cx.run(node, Handling::Importing, &content.durations, &content.facts);
            (job.here_ns, job.execution_ns) = (Some(cx.now_ns), work.duration_ns);
            cx.timer(work.end_ns - cx.now_ns, node, FleetTimer::Derived, number);
        }
    }

    /// A node has executed what a batch completes.
    pub fn on_derived(&mut self, cx: &mut FleetContext<'_>, batcher: &Batcher, number: u32) {
        let job = &mut self.jobs[number as usize];
        job.derived_ns = Some(cx.now_ns);
        let batch = &batcher.batches()[job.batch as usize];
        cx.witness(job.node, batch.rollup, batch.number.into());
    }

    // --- afterwards ------------------------------------------------------------------------------------

    /// The batch that completes a transaction's block, if that block spans several batches.
    pub fn completing_batch(&self, tx: u32) -> Option<u32> {
        self.split.get(&tx).copied()
    }

    /// By batch: when each of its nodes had derived it from the canonical chain, ns, in chronological order.
    pub fn derived_times(&self, canonical: &[BlockIx]) -> SortedMap<u32, Vec<u64>> {
        let canonical_blocks: SortedSet<BlockIx> = canonical.iter().copied().collect();
        let mut times: SortedMap<u32, Vec<u64>> = SortedMap::new();
        for job in self.jobs.iter().filter(|job| canonical_blocks.contains(&job.block)) {
            times.entry(job.batch).or_default().extend(job.derived_ns);
        }
        times.values_mut().for_each(|times| times.sort_unstable());
        times
    }

    /// One record for each batch, node and L1 block.
    pub fn records(
        &self,
        config: &Config,
        l1: &impl L1View,
        batcher: &Batcher,
        canonical: &[BlockIx],
    ) -> Vec<DerivationRecord> {
        let canonical_blocks: SortedSet<BlockIx> = canonical.iter().copied().collect();
        let nothing = Content::default();
        let record = |job: &Job| {
            let batch = &batcher.batches()[job.batch as usize];
            let content = self.contents.get(&job.batch).unwrap_or(&nothing);
            DerivationRecord {
                chain: config.chain,
                rollup: batch.rollup,
                number: batch.number,
                node: job.node.0,
                slot: l1.ledger().id(job.block).slot,
                canonical: canonical_blocks.contains(&job.block),
                l1_ns: job.l1_ns,
                here_ns: job.here_ns,
                derived_ns: job.derived_ns,
                execution_ns: job.execution_ns,
                blocks: content.blocks,
                transactions: content.transactions,
                height: content.height,
                state: content.state,
            }
        };
        let mut records: Vec<DerivationRecord> = self.jobs.iter().map(record).collect();
        records.cold_sort_by_key(|r| (r.rollup, r.node, r.l1_ns, r.number, r.slot));
        records
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(txs: std::ops::Range<u32>, ns: u64, height: u64) -> L2Block {
        let state = B256::with_last_byte(height as u8);
        L2Block {
            rollup: 7,
            txs: txs.collect(),
            durations: vec![ns, 2 * ns],
            facts: Facts::default(),
            height,
            state,
        }
    }

    #[test]
    fn a_block_counts_with_the_batch_that_completes_it() {
        let mut derivation = Derivation::default();
        derivation.add_block(block(0..3, 10, 1));
        derivation.add_block(block(3..8, 100, 2));
        derivation.add_block(block(8..9, 1_000, 3));
        // The first block and two transactions of the second; two more; the rest.
        derivation.close(7, 20, 5);
        assert_eq!(derivation.split, (3..8).map(|tx| (tx, NONE)).collect());
        derivation.close(7, 21, 2);
        assert_eq!(derivation.split[&3], NONE);
        derivation.close(7, 22, 2);
        assert_eq!(derivation.split, (3..8).map(|tx| (tx, 22)).collect());
        let [first, second, third] = [20, 21, 22].map(|batch| derivation.contents[&batch].clone());
        assert_eq!(
            (first.durations, first.blocks, first.transactions, first.height),
            (vec![10, 20], 1, 3, 1)
        );
        assert_eq!((second.durations, second.blocks, second.height), (vec![], 0, 0));
        assert_eq!((third.durations, third.blocks, third.transactions), (vec![1_100, 2_200], 2, 6));
        assert_eq!((third.height, third.state), (3, B256::with_last_byte(3)));
        assert!(derivation.open[&7].is_empty());
    }
}
