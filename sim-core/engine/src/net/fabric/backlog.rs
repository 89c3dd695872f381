//! The bytes that are queued at uplinks and not yet sent.
//!
//! The traffic counters count a message in full when it is queued, which keeps sending cheap. What has really been sent by
//! some moment is these counters less the backlog.

use super::outgoing::{Outgoing, spread_of};
use super::{Fabric, Traffic};
use crate::net::message::class;
use sim_model::kernel::ids::NodeId;
use sim_model::net::message::MessageKind;
use std::ops::Range;

impl Fabric {
    /// The traffic of some nodes up to `now_ns`, before which everything has happened. Unlike [`Fabric::traffic`], it
    /// counts only the bytes that have left and the time that they took. Costs a pass over all pending events.
    pub fn traffic_until(&self, now_ns: u64, nodes: Range<u32>) -> impl Iterator<Item = Traffic> {
        let unsent = self.unsent_bytes(now_ns, nodes.clone());
        let so_far = move |(node, unsent): (NodeId, [u64; MessageKind::COUNT])| {
            let mut traffic = self.traffic(node);
            traffic.deduct(unsent, self.backlog_ns(node.index(), now_ns));
            traffic
        };
        nodes.map(NodeId).zip(unsent).map(so_far)
    }

    /// The time that a node's uplink needs for its backlog at its full rate, ns.
    pub(super) fn backlog_ns(&self, node: usize, now_ns: u64) -> u64 {
        let mut backlog_ns = self.nodes[node].up_free_ns.saturating_sub(now_ns);
        self.unsent_streams(node, now_ns, |_, left_ns| backlog_ns += left_ns);
        backlog_ns
    }

    /// The bytes that have not left, by node and kind.
    pub(super) fn unsent_bytes(&self, now_ns: u64, nodes: Range<u32>) -> Vec<[u64; MessageKind::COUNT]> {
        let mut unsent = vec![[0; MessageKind::COUNT]; nodes.len()];
        let mut count = |message: &Outgoing, left_ns: u64| {
            let nanobits = u128::from(left_ns) * u128::from(self.rates_of(message.from).up_bps);
            let bytes = nanobits.div_ceil(8_000_000_000).min(message.bytes.into()) as u64;
            let (_, kind) = self.contents(message.aux, message.payload);
            unsent[(message.from.0 - nodes.start) as usize][kind as usize] += bytes;
        };
        self.scheduler.visit(|event| {
            let from = event.source;
            if event.class() == class::ARRIVE
                && nodes.contains(&from.0)
                && self.nodes[from.index()].up_free_ns > now_ns
            {
                // Windows and loss may hold a message up after the link is done with it.
                let (message, finish_ns) = (self.outgoing(event), self.left_ns(event));
                let start_ns = finish_ns - spread_of(event.sequence);
                let out_ns = finish_ns.min(start_ns + self.alone_ns(&message, start_ns));
                count(&message, out_ns.saturating_sub(now_ns));
            }
        });
        nodes.clone().for_each(|node| self.unsent_streams(node as usize, now_ns, &mut count));
        unsent
    }

    /// Visits a node's streams, each with the time that its rest takes at the uplink's full rate, ns.
    fn unsent_streams(&self, node: usize, now_ns: u64, f: impl FnMut(&Outgoing, u64)) {
        if let Some(links) = &self.sharing {
            links.unsent(node, now_ns, f);
        }
    }
}
