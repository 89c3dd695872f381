//! Further yardsticks: blocks that are announced first, and erasure-coded blocks, each in a loop written by hand for
//! nothing but speed. The network and the physics are those of the flood; announcements and requests take their latency and
//! nothing else.

use super::flood_yardstick::{BLOCKS_MAX, COMPLETE, DEGREE, Flood, Hop};
use sim_engine::kernel::wheel::Wheel;
use sim_model::kernel::{Purpose, SimDuration, draw, transfer_time};

/// "I have this block."
const HAVE: u32 = 1 << 30;
/// "Send it to me."
const REQUEST: u32 = 1 << 29;
/// The rest of `Hop::what`: block and, where there are any, part.
const BLOCK: u32 = REQUEST - 1;

#[derive(Clone, Default)]
struct Node {
    up_free: u64,
    down_free: u64,
    seen: u32,
    asked: u32,
}

/// Times that every loop needs.
struct Physics<'a> {
    flood: &'a Flood<'a>,
    regions: usize,
    upload: u64,
    download: u64,
}

impl<'a> Physics<'a> {
    fn new(flood: &'a Flood<'a>, bytes: u64) -> Self {
        assert!(flood.blocks <= BLOCKS_MAX, "a node's memory of blocks is one word");
        let time = |bps: u64| transfer_time(bytes, bps).as_nanos();
        let regions = flood.base_latency_ns.len().isqrt();
        Self { flood, regions, upload: time(flood.up_bps), download: time(flood.down_bps) }
    }

    fn latency(&self, from: u32, to: u32, message: u64) -> u64 {
        let region = |node: u32| usize::from(self.flood.region[node as usize]);
        let base = SimDuration(self.flood.base_latency_ns[region(from) * self.regions + region(to)]);
        let bits = draw(self.flood.seed, Purpose::LATENCY, u64::from(from), message);
        self.flood.jitter.sample(bits).apply(base).as_nanos().max(1)
    }
}

/// Blocks that are announced to neighbours, which request them. Returns events and deliveries.
pub fn ask_first(flood: &Flood<'_>) -> (u64, u64) {
    let physics = Physics::new(flood, flood.bytes);
    let mut nodes = vec![Node::default(); flood.n_nodes as usize];
    let mut queue = Wheel::<Hop>::new();
    flood.producers().for_each(|hop| queue.push(Hop { origin: u64::MAX, ..hop }));
    let (mut events, mut deliveries, mut sent) = (0, 0, 0);
    while let Some(hop) = queue.pop() {
        events += 1;
        let (me, block) = (hop.destination, hop.what & BLOCK);
        let (node, bit) = (&mut nodes[me as usize], 1 << block);
        let mut send = |time: u64, to: u32, kind: u32| {
            sent += 1;
            let time = time + physics.latency(me, to, sent);
            queue.push(Hop { time, origin: u64::from(me), destination: to, what: kind | block });
        };
        if hop.what & HAVE > 0 {
            if (node.seen | node.asked) & bit == 0 {
                node.asked |= bit;
                send(hop.time, hop.origin as u32, REQUEST);
            }
        } else if hop.what & REQUEST > 0 {
            node.up_free = node.up_free.max(hop.time) + physics.upload;
            send(node.up_free, hop.origin as u32, 0);
        } else if hop.what & COMPLETE == 0 {
            node.down_free = node.down_free.max(hop.time) + physics.download;
            queue.push(Hop { time: node.down_free, what: hop.what | COMPLETE, ..hop });
        } else {
            node.seen |= bit;
            deliveries += 1;
            let neighbours = &flood.adjacency[me as usize * DEGREE..][..DEGREE];
            for neighbour in neighbours.iter().filter(|peer| u64::from(**peer) != hop.origin) {
                send(hop.time, *neighbour, HAVE);
            }
        }
    }
    (events, deliveries)
}

/// Blocks in `parts` erasure-coded chunks, each sent to all nodes by its own relay; `needed` are enough. Returns events and
/// deliveries.
pub fn coded(flood: &Flood<'_>, part_bytes: u64, parts: u32, needed: u32) -> (u64, u64) {
    let physics = Physics::new(flood, part_bytes);
    let mut nodes = vec![Node::default(); flood.n_nodes as usize];
    let mut held = vec![0_u16; nodes.len() * flood.blocks as usize];
    let mut queue = Wheel::<Hop>::new();
    flood.producers().for_each(|hop| queue.push(Hop { origin: u64::MAX, ..hop }));
    let (mut events, mut deliveries, mut sent) = (0, 0, 0);
    while let Some(hop) = queue.pop() {
        events += 1;
        let (me, what) = (hop.destination, hop.what & BLOCK);
        let node = &mut nodes[me as usize];
        if hop.what & COMPLETE == 0 {
            node.down_free = node.down_free.max(hop.time) + physics.download;
            queue.push(Hop { time: node.down_free, what: hop.what | COMPLETE, ..hop });
            continue;
        }
        let (block, part) = (what % BLOCKS_MAX, what / BLOCKS_MAX);
        let mut send = |to: u32, part: u32| {
            sent += 1;
            node.up_free = node.up_free.max(hop.time) + physics.upload;
            let time = node.up_free + physics.latency(me, to, sent);
            queue.push(Hop {
                time,
                origin: u64::from(me),
                destination: to,
                what: (part * BLOCKS_MAX) | block,
            });
        };
        let producer = flood.producers().nth(block as usize).map_or(0, |hop| hop.destination);
        let relay = |part: u32| (producer + 1 + part * (flood.n_nodes / parts)) % flood.n_nodes;
        if hop.origin == u64::MAX {
            deliveries += 1;
            (0..parts).for_each(|part| send(relay(part), part));
            continue;
        }
        let held = &mut held[me as usize * flood.blocks as usize + block as usize];
        *held += 1;
        deliveries += u64::from(u32::from(*held) == needed);
        if relay(part) == me {
            (0..flood.n_nodes).filter(|to| *to != me && *to != producer).for_each(|to| send(to, part));
        }
    }
    (events, deliveries)
}
