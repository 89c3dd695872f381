//! The effects of a connection on a message beyond the link's rate and the path's latency.
//!
//! **Captures.** Loss: a message that loses a packet is complete a round trip later (two for a message of up to three packets, whose
//! loss no later packet reveals), and later messages on the connection wait for it. Headers: bytes on the link beyond the messages.
//! Background: traffic that is not simulated takes its mean rate from every link.
//!
//! **Leaves out.** Acknowledgements and handshakes. Windows and loss from full buffers belong to [`super::transport`].
//!
//! **Parameters.** [`ConnectionsPlan`]. **Source.** RFC 8985 (tail loss probe after two round trips).
//!
//! **Checked against.** Probabilities in closed form (below); the effect of each on measured networks: `docs/trust.md`.

use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all};
use sim_model::kernel::math;
use sim_model::net::connections::{ConnectionsPlan, PACKET_BYTES, repair_ns};
use sim_model::net::params::TransportPlan;

#[derive(Clone, Copy)]
struct Held {
    to: u32,
    /// The last message leaves then, ns.
    until_ns: u64,
}

/// The state of connections that have any effect.
#[derive(Clone)]
pub(super) struct ConnectionStates {
    pub(super) plan: ConnectionsPlan,
    pub(super) transport: Option<TransportPlan>,
    /// By node: the loss on its access link, parts per million. It is empty if no link has any.
    link_loss_ppm: Vec<u32>,
    /// By sender: connections that delay messages more than the link does.
    held: Vec<Vec<Held>>,
}

impl ConnectionStates {
    pub(super) fn new(plan: ConnectionsPlan, nodes: usize) -> Self {
        let held = vec![Vec::new(); nodes];
        Self { plan, transport: None, link_loss_ppm: Vec::new(), held }
    }

    /// The access links of the `selected` nodes lose packets.
    pub(super) fn set_link_loss(&mut self, selected: &[bool], loss_ppm: u32) {
        self.link_loss_ppm.resize(selected.len(), 0);
        let selected_links =
            self.link_loss_ppm.iter_mut().zip(selected).filter(|(_, is_selected)| **is_selected);
        selected_links.for_each(|(link_ppm, _)| *link_ppm = loss_ppm);
    }

    /// Prefetches for a node about to send.
    #[inline(always)]
    pub(super) fn prefetch(&self, node: usize, step: PrefetchPass) {
        match step {
            PrefetchPass::First => prefetch(&self.held, node),
            PrefetchPass::Second => prefetch_all(&self.held[node]),
            PrefetchPass::Third | PrefetchPass::Fourth => {}
        }
    }

    /// Whether any packet can be lost.
    pub(crate) fn is_lossy(&self) -> bool {
        self.plan.loss_ppm > 0 || !self.link_loss_ppm.is_empty()
    }

    /// The mean of [`ConnectionsPlan::lost_ns`] between two nodes.
    pub(super) fn mean_lost_ns(&self, from: u32, to: u32, bytes: u64, round_trip_ns: u64) -> u64 {
        let (loss, packets) = (self.loss_ppm(from, to) as f64 / 1e6, bytes.div_ceil(PACKET_BYTES).max(1));
        let hit = if loss < 1.0 { 1.0 - math::exp(math::ln(1.0 - loss) * packets as f64) } else { 1.0 };
        (hit * repair_ns(packets, round_trip_ns) as f64) as u64
    }

    /// The loss between two nodes, parts per million.
    #[inline]
    pub(super) fn loss_ppm(&self, from: u32, to: u32) -> u64 {
        let of_link = |node: u32| self.link_loss_ppm.get(node as usize).copied().map_or(0, u64::from);
        self.plan.loss_ppm + of_link(from) + of_link(to)
    }

    /// Forgets the messages that a sender's connections hold back: they are lost, or about to be scheduled again.
    pub(super) fn release(&mut self, sender: usize) {
        self.held[sender].clear();
    }

    /// When the last bit actually leaves, ns, if the link alone would finish at `finish_ns` and loss adds `lost_ns`. `start_ns` is no
    /// later than the present.
    #[inline]
    pub(super) fn leave(&mut self, from: u32, to: u32, [start_ns, finish_ns]: [u64; 2], lost_ns: u64) -> u64 {
        let held = &mut self.held[from as usize];
        if lost_ns == 0 && held.is_empty() {
            return finish_ns;
        }
        held.retain(|connection| connection.until_ns >= start_ns);
        let until_ns = finish_ns.saturating_add(lost_ns);
        if let Some(connection) = held.iter_mut().find(|connection| connection.to == to) {
            connection.until_ns = until_ns.max(connection.until_ns.saturating_add(1));
            return connection.until_ns;
        }
        if until_ns > finish_ns {
            held.push(Held { to, until_ns });
        }
        until_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::connections::{ConnectionsPlan, PACKET_BYTES};

    #[test]
    fn large_messages_lose_packets_more_often_and_recover_sooner() {
        let plan = ConnectionsPlan { loss_ppm: 10_000, ..ConnectionsPlan::default() };
        let lost = |bytes: u64| {
            let draws = (0..10_000).map(|n| plan.lost_ns(bytes, 100, n * (u64::MAX / 10_000)));
            let hit: Vec<u64> = draws.filter(|ns| *ns > 0).collect();
            (hit.len(), hit[0])
        };
        // 1 - 0.99^k of the draws, which are evenly spread.
        let (one, hundred) = (lost(200), lost(100 * PACKET_BYTES));
        assert!(one.1 == 200 && one.0.abs_diff(100) < 10, "{one:?}");
        assert!(hundred.1 == 100 && hundred.0.abs_diff(6_340) < 120, "{hundred:?}");
    }

    #[test]
    fn what_follows_a_loss_on_its_connection_waits_for_it() {
        let mut connections = ConnectionStates::new(ConnectionsPlan::default(), 2);
        assert_eq!(connections.leave(1, 2, [0, 100], 50), 150);
        assert_eq!(connections.leave(1, 3, [0, 110], 0), 110);
        assert_eq!(connections.leave(1, 2, [0, 120], 0), 151);
        assert_eq!(connections.leave(1, 2, [0, 130], 0), 152);
        assert_eq!(connections.leave(1, 2, [160, 200], 0), 200);
        assert!(connections.held[1].is_empty());
    }
}
