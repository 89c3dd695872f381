//! The relays of each part, and their forwarding trees.

use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw};
use std::sync::Arc;

/// Nodes in proportion to their weight.
#[derive(Clone)]
pub(super) struct Relays {
    /// Prefix sums of the nodes' weights; the last is the total.
    prefix_sums: Arc<[u64]>,
}

impl Relays {
    /// All nodes, weighted by stake or equally.
    pub fn new(fabric: &Fabric, by_stake: bool) -> Self {
        let weight = |stake: &u64| if by_stake { *stake } else { 1 };
        let mut sum = 0;
        let sums = fabric.stakes().iter().map(|stake| {
            sum += weight(stake);
            sum
        });
        Self { prefix_sums: std::iter::once(0).chain(sums).collect() }
    }

    fn weight(&self, node: u32) -> u64 {
        self.prefix_sums[node as usize + 1] - self.prefix_sums[node as usize]
    }

    /// Adds a part for every node but `except` that has less than its share of `relays`, up to `most` parts in all.
    pub fn round_up(&self, except: NodeId, relays: &mut Vec<NodeId>, most: usize) {
        let (nodes, count) = (self.prefix_sums.len() as u32 - 1, relays.len());
        let Some(&NodeId(first)) = relays.first().filter(|_| count < most) else { return };
        let mut parts = vec![0_u128; nodes as usize];
        relays.iter().for_each(|relay| parts[relay.index()] += 1);
        let all = self.prefix_sums[nodes as usize] - self.weight(except.0);
        let is_short = |node: &u32| {
            // If nobody else has any stake, all count the same.
            let (weight, all) = if all == 0 { (1, u64::from(nodes) - 1) } else { (self.weight(*node), all) };
            *node != except.0 && parts[*node as usize] * u128::from(all) < count as u128 * u128::from(weight)
        };
        let short: Vec<u32> = (first..nodes).chain(0..first).filter(is_short).collect();
        // Evenly spaced, since nodes with neighbouring numbers may fail together.
        let added = short.len().min(most - count);
        relays.extend((0..added).map(|place| NodeId(short[place * short.len() / added])));
    }

    /// The node at step `place` of `count` equal steps around all nodes but `except`, from `turn` on.
    pub fn at(&self, except: NodeId, turn: u64, place: u32, count: u32) -> NodeId {
        let nodes = self.prefix_sums.len() as u32 - 1;
        let excluded_weight = self.weight(except.0);
        let all = u128::from(self.prefix_sums[nodes as usize] - excluded_weight);
        if all == 0 {
            // Nobody else has any stake.
            return NodeId((except.0 + 1 + place % (nodes - 1)) % nodes);
        }
        let first = (u128::from(turn) * all) >> 64;
        let mut at = ((first + all * u128::from(place) / u128::from(count)) % all) as u64;
        if at >= self.prefix_sums[except.index()] {
            at += excluded_weight;
        }
        NodeId(self.prefix_sums.partition_point(|sum| *sum <= at) as u32 - 1)
    }
}

/// The tree of a part.
#[derive(Clone)]
pub(super) struct Tree {
    producer: NodeId,
    relay: NodeId,
    fan_out: u32,
    /// All nodes but the producer by tree position, the relay first; empty if all are the relay's children.
    order: Vec<u32>,
    /// The number of inner nodes, which come first in `order`.
    forwarders: u32,
    /// How many of them have yet to forward.
    left: u32,
    /// The first node to which the relay sends.
    first: u32,
}

impl Tree {
    /// A tree below a relay: flat, or in layers with a fan-out.
    pub fn new(
        fabric: &Fabric,
        relays: &Relays,
        producer: NodeId,
        relay: NodeId,
        part: ItemHandle,
        fan_out: Option<u32>,
    ) -> Self {
        let (seed, nodes) = (fabric.seed(), fabric.node_count());
        let id = fabric.item(part).id.to_bits();
        let lot = |node: u32| draw(seed, Purpose::GOSSIP, 1 << 63 | u64::from(node), id);
        let Some(fan_out) = fan_out else {
            let first = (lot(relay.0) % u64::from(nodes)) as u32;
            return Self { producer, relay, fan_out: 0, order: Vec::new(), forwarders: 1, left: 1, first };
        };
        // A weighted shuffle: nodes are sorted by exponential times with mean 1 / weight.
        let time = |node: u32| {
            let uniform = (lot(node) >> 11) as f64 / (1_u64 << 53) as f64;
            let weight = relays.weight(node);
            if weight == 0 { f64::MAX } else { -math::ln(1.0 - uniform) / weight as f64 }
        };
        let others = (0..nodes).filter(|node| *node != producer.0 && *node != relay.0);
        let mut turns: Vec<(f64, u32)> = others.map(|node| (time(node), node)).collect();
        let by_time = |a: &(f64, u32), b: &(f64, u32)| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1));
        turns.sort_unstable_by(by_time);
        let order: Vec<u32> =
            std::iter::once(relay.0).chain(turns.into_iter().map(|(_, node)| node)).collect();
        let mut tree = Self { producer, relay, fan_out, order, forwarders: 0, left: 0, first: 0 };
        let passes = |place: &usize| tree.child_places(*place).next().is_some();
        let forwarders = (0..tree.order.len()).take_while(passes).count() as u32;
        (tree.forwarders, tree.left) = (forwarders, forwarders);
        tree
    }

    /// The positions of a position's children.
    fn child_places(&self, place: usize) -> impl Iterator<Item = usize> + use<> {
        let fan_out = self.fan_out as usize;
        let (first, step) = match place {
            0 => (1, 1),
            _ => {
                // The children of a layer's nodes are interleaved.
                let turn = (place - 1) % fan_out;
                ((place - turn) * fan_out + turn + 1, fan_out)
            }
        };
        (first..self.order.len()).step_by(step).take(fan_out)
    }

    /// The nodes to which a node forwards the part, if any.
    pub fn children(&mut self, node: NodeId, nodes: u32) -> Option<Vec<u32>> {
        if self.order.is_empty() {
            if node != self.relay {
                return None;
            }
            self.left = 0;
            let all = (self.first..nodes).chain(0..self.first);
            return Some(all.filter(|to| *to != node.0 && *to != self.producer.0).collect());
        }
        let place = self.order[..self.forwarders as usize].iter().position(|relay| *relay == node.0)?;
        self.left = self.left.saturating_sub(1);
        Some(self.child_places(place).map(|place| self.order[place]).collect())
    }

    /// Whether all inner nodes have forwarded the part.
    pub fn is_done(&self) -> bool {
        self.left == 0
    }
}
