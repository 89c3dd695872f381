//! Random linear network coding: nodes relay random combinations of the chunks that they have, before they can decode.
//!
//! **Sources.** ethresear.ch/t/21370: ten chunks, 40 peers, Pedersen commitments, and the times of its implementation on one core of an
//! Apple M4 Pro. A node sends one chunk to each peer, as reported for Prysm's devnet. Prysm's prototype has `per_peer: 10`.
//!
//! **Assumed.** The source does not say when a relay sends: here it sends an equal share after each independent chunk. It has no
//! repair either: here a node that makes no progress asks a peer that has decoded. Ranks are computed, over a smaller field.
//! A node with fewer neighbours than `peers` sends as many chunks, and so several to each.

use super::api::{DisseminationProtocol, ItemContext, NodeId, RlncRules};
use std::collections::VecDeque;

const PRIME: u64 = (1 << 31) - 1;
/// A scalar holds 31 bytes of data in 32. A chunk carries a coefficient and a commitment per original chunk, and a signature.
const SCALAR_BYTES: u64 = 32;
const SIGNATURE_BYTES: u64 = 96;
/// A node asks for chunks after this long without an independent one.
const REPAIR_NS: u64 = 1_000_000_000;

/// A node.
#[derive(Clone)]
pub struct Coder {
    rules: RlncRules,
    busy_until_ns: u64,
    /// When it has decoded its latest item.
    decoded_ns: u64,
}

#[derive(Clone)]
pub enum RlncMessage {
    Coefficients(Vec<u64>),
    Decoded,
    Need(u32),
}

#[derive(Clone)]
pub enum RlncTimer {
    /// Combinations of the first `rank` chunks are ready for these peers.
    Send { rank: usize, to: Vec<NodeId> },
    /// The node had this rank when it began to wait.
    Repair(usize),
}

#[derive(Clone, Default)]
pub struct RlncState {
    /// Independent coefficient vectors in echelon form, each with the position of its leading one.
    rows: Vec<(usize, Vec<u64>)>,
    /// The number of random coefficients that it has drawn.
    draws: u32,
    /// Peers that have decoded the item.
    holders: VecDeque<NodeId>,
}

impl RlncState {
    /// Keeps a vector if it is independent of the earlier ones.
    fn add(&mut self, mut vector: Vec<u64>) -> bool {
        for (leading, row) in &self.rows {
            let (pivot, other) = (row[*leading], vector[*leading]);
            vector.iter_mut().zip(row).for_each(|(a, b)| *a = (*a * pivot + (PRIME - other) * b) % PRIME);
        }
        let leading = vector.iter().position(|value| *value != 0);
        self.rows.extend(leading.map(|leading| (leading, vector)));
        leading.is_some()
    }
}

type Item<'a> = ItemContext<'a, RlncState, RlncTimer, RlncMessage>;

impl Coder {
    pub fn new(rules: RlncRules) -> Self {
        Self { rules, busy_until_ns: 0, decoded_ns: 0 }
    }

    /// Queues work on the node's core, in ns per megabyte. Returns the time until it is done.
    fn work(&mut self, item: &Item<'_>, per_megabyte_ns: u64) -> u64 {
        let work_ns = (u128::from(per_megabyte_ns) * u128::from(item.bytes()) / 1_000_000) as u64;
        self.busy_until_ns = self.busy_until_ns.max(item.now_ns()) + work_ns;
        self.busy_until_ns - item.now_ns()
    }

    /// Encodes chunks for these peers, and then sends them.
    fn encode(&mut self, item: &mut Item<'_>, to: Vec<NodeId>) {
        let (rank, delay_ns) =
            (item.state().rows.len(), self.work(item, self.rules.encode_ns * to.len() as u64));
        item.set_timer(delay_ns, RlncTimer::Send { rank, to });
    }

    /// Encodes the node's share of chunks for its `nth` independent one.
    fn relay(&mut self, item: &mut Item<'_>, nth: u32) {
        let mut mesh = item.mesh();
        mesh.sort_by_cached_key(|peer| item.random(1 << 31 | peer.0));
        let [first, end] = [nth, nth + 1]
            .map(|nth| (nth * self.rules.peers * self.rules.per_peer / self.rules.chunks) as usize);
        self.encode(item, mesh.into_iter().cycle().take(end).skip(first).collect());
    }

    fn combination(&self, item: &mut Item<'_>, rank: usize) -> RlncMessage {
        let mut sum = vec![0; self.rules.chunks as usize];
        for row in 0..rank {
            item.state().draws += 1;
            let draws = item.state().draws;
            let factor = 1 + item.random(draws) % (PRIME - 1);
            sum.iter_mut().zip(&item.state().rows[row].1).for_each(|(a, b)| *a = (*a + factor * b) % PRIME);
        }
        RlncMessage::Coefficients(sum)
    }
}

impl DisseminationProtocol for Coder {
    type State = RlncState;
    type Timer = RlncTimer;
    type Message = RlncMessage;

    fn mesh_degree(&self) -> u32 {
        self.rules.peers
    }

    fn on_item(&mut self, item: &mut Item<'_>, _: Option<NodeId>) {
        let (chunks, relayed) = (self.rules.chunks as usize, item.state().rows.len() as u32);
        // The publisher, and a node that got the item in another way, has every original chunk.
        if relayed < self.rules.chunks {
            let unit = |one: usize| (one, (0..chunks).map(|at| u64::from(at == one)).collect());
            item.state().rows = (0..chunks).map(unit).collect();
            self.work(item, self.rules.commit_ns);
            (relayed..self.rules.chunks).for_each(|nth| self.relay(item, nth));
        }
        item.mesh().into_iter().for_each(|peer| item.send(peer, RlncMessage::Decoded));
    }

    fn on_chunk(&mut self, item: &mut Item<'_>, _: NodeId, message: RlncMessage) -> bool {
        let RlncMessage::Coefficients(vector) = message else { return false };
        if item.state().rows.len() < self.rules.chunks as usize {
            self.work(item, self.rules.verify_ns);
        }
        if !item.state().add(vector) {
            return false;
        }
        let rank = item.state().rows.len() as u32;
        self.relay(item, rank - 1);
        if rank == self.rules.chunks {
            self.work(item, self.rules.decode_ns);
            // The item waits for the node's earlier ones anyway.
            let since_ns = std::mem::replace(&mut self.decoded_ns, self.busy_until_ns).max(item.now_ns());
            item.reassemble(self.busy_until_ns - since_ns);
        }
        true
    }

    fn on_message(&mut self, item: &mut Item<'_>, from: NodeId, message: RlncMessage) {
        let rank = item.state().rows.len();
        match message {
            RlncMessage::Decoded if rank < self.rules.chunks as usize => {
                item.state().holders.push_back(from);
                if item.state().holders.len() == 1 {
                    item.set_timer(REPAIR_NS, RlncTimer::Repair(rank));
                }
            }
            RlncMessage::Need(missing) => self.encode(item, vec![from; missing as usize]),
            _ => {}
        }
    }

    fn on_timer(&mut self, item: &mut Item<'_>, timer: RlncTimer) {
        let (chunks, now) = (u64::from(self.rules.chunks), item.state().rows.len());
        match timer {
            RlncTimer::Send { rank, to } => {
                let scalars = item.bytes().div_ceil(chunks * (SCALAR_BYTES - 1)) + 2 * chunks;
                let coded: Vec<_> = to.into_iter().map(|peer| (peer, self.combination(item, rank))).collect();
                item.send_chunks(scalars * SCALAR_BYTES + SIGNATURE_BYTES, coded);
            }
            RlncTimer::Repair(_) if now as u64 == chunks => {}
            RlncTimer::Repair(before) => {
                if let Some(peer) = item.state().holders.pop_front_if(|_| now == before) {
                    item.send(peer, RlncMessage::Need(self.rules.chunks - now as u32));
                }
                if !item.state().holders.is_empty() {
                    item.set_timer(REPAIR_NS, RlncTimer::Repair(now));
                }
            }
        }
    }
}
