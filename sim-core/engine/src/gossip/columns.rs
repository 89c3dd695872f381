//! `Columns`: an item is extended to twice its size and cut into columns, each of which only some nodes keep.
//!
//! **Captures.** Every column propagates in its own subnet. A node needs only the columns it keeps; one that keeps half of all or more
//! can reconstruct the item from half of them. So nodes that sample download a part of the item, and what a publisher sends does not
//! depend on the number of nodes.
//!
//! **Leaves out.** A node with few columns knows that the item is available, not its content. The work of extending, and proofs.
//!
//! **Parameters.** [`ColumnsPlan`]. **Source.** EIP-7594 (128 columns, of which a node keeps at least 4, a validator 8 or more), EIP-8142
//! (payloads in blobs).
//!
//! **Checked against.** Bytes by hand, in `tests/it/parts.rs`.

use crate::kernel::event::Moment;
use crate::net::fabric::{Cut, Fabric, Rebuild};
use crate::net::items::ItemHandle;
use sim_model::gossip::params::ColumnsPlan;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use std::sync::Arc;

/// The columns that each node keeps.
#[derive(Clone)]
pub struct CustodyColumns {
    first_subnet: u32,
    count: u32,
    /// By node: the number of columns needed.
    needed: Arc<[u32]>,
}

impl CustodyColumns {
    /// The last subnets of the fabric are those of the columns.
    pub fn new(plan: &ColumnsPlan, fabric: &Fabric) -> Self {
        let subnets = fabric.subnets();
        let first_subnet = subnets.map_or(0, |subnets| subnets.count() - plan.columns);
        let kept = |node: u32| {
            let kept = |column: &u32| subnets.is_some_and(|subnets| subnets.has(node, first_subnet + column));
            (0..plan.columns).filter(kept).count() as u32
        };
        let needed = (0..fabric.node_count()).map(|node| kept(node).clamp(1, plan.columns.div_ceil(2)));
        Self { first_subnet, count: plan.columns, needed: needed.collect() }
    }

    /// The columns of an item that `node` publishes.
    pub fn cut(&self, fabric: &mut Fabric, now: Moment, node: NodeId, slot: ItemHandle) -> Vec<ItemHandle> {
        let part_bytes = (2 * fabric.item(slot).bytes).div_ceil(self.count.into()).max(1);
        let rebuild = Rebuild::ByNode(Arc::clone(&self.needed));
        let cut =
            Cut { count: self.count, part_bytes, rebuild, decode_ns: 0, relayed: true, as_datagrams: false };
        let mut parts = fabric.cut(now, node, slot, cut);
        for (part, subnet) in parts.iter().zip(self.first_subnet..) {
            fabric.confine(*part, subnet);
        }
        // No subnet always comes first.
        let turn = draw(fabric.seed(), Purpose::SUBNET, u64::from(node.0), now.time.0);
        parts.rotate_left(uniform_below(turn, self.count.into()) as usize);
        parts
    }
}
