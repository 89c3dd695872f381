//! `Chunks`: an item is cut into chunks, and each propagates separately, as a message of a mesh or a flood.
//!
//! **Captures.** A node forwards a chunk as soon as it has it, long before it has the rest: over several hops an item costs its
//! transfer time once, not once per hop. With erasure coding, not all chunks are needed. Chunks are never smaller than a packet, so
//! that small items travel whole. Each carries its proof: a branch of the Merkle tree over all chunks.
//!
//! **Leaves out.** The time for checking a proof, a few hashes, and for decoding.
//!
//! **Parameters.** [`ChunksPlan`]. **Source.** EIP-8411: 64 chunks, each with a branch of a Merkle tree; ethp2p: Reed-Solomon codes
//! among them.
//!
//! **Checked against.** Time by hand, in `tests/it/parts.rs`.

use crate::kernel::event::Moment;
use crate::net::fabric::{Cut, Fabric, Rebuild};
use crate::net::items::ItemHandle;
use sim_model::gossip::params::ChunksPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::net::connections::PACKET_BYTES;

/// A node of the Merkle tree, bytes.
const HASH_BYTES: u64 = 32;

/// The chunks of an item that `node` publishes; the item itself where it is too small.
pub fn cut(
    plan: &ChunksPlan,
    fabric: &mut Fabric,
    now: Moment,
    node: NodeId,
    slot: ItemHandle,
) -> Vec<ItemHandle> {
    let bytes = fabric.item(slot).bytes;
    // The number of data chunks: at most one per packet.
    let data = bytes.div_ceil(PACKET_BYTES).clamp(1, plan.needed.into());
    let count = (data * u64::from(plan.chunks)).div_ceil(plan.needed.into());
    if data < 2 {
        return vec![slot];
    }
    let rebuild = Rebuild::Sets { sets: 1, needed: data as u32 };
    let proof_bytes = HASH_BYTES * u64::from(count.next_power_of_two().ilog2());
    let part_bytes = bytes.div_ceil(data) + proof_bytes;
    fabric.cut(
        now,
        node,
        slot,
        Cut { count: count as u32, part_bytes, rebuild, decode_ns: 0, relayed: true, as_datagrams: false },
    )
}
