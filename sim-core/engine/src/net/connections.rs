//! The effects of a connection on a message beyond the link's rate and the path's latency.
//!
//! **Captures.** A window: a connection carries at most one window per round trip, whatever its links. Slow start after idle time: the
//! first window is ten packets and doubles every round trip. Loss: a message that loses a packet is complete a round trip later (two
//! for a message of up to three packets, whose loss no later packet reveals), and later messages on the connection wait for it.
//! Headers: bytes on the link beyond the messages. Background: traffic that is not simulated takes its mean rate from every link.
//!
//! **Leaves out.** Congestion control after a loss; acknowledgements; handshakes; loss that comes from full queues. That
//! a message smaller than the window can leave at once: as in other models of flows, it is held to the same rate, which
//! lies between that and the slow start that a connection without large messages goes through.
//!
//! **Parameters.** [`ConnectionsPlan`]. **Source.** RFC 6928 (initial window), RFC 5681 (slow start), RFC 8985 (tail loss
//! probe after two round trips).
//!
//! **Checked against.** Rounds counted by hand (below); the effect of each on measured networks: `docs/validation.md`.

use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all};
use sim_model::kernel::math;
use sim_model::kernel::sorted::SortedMap;
use sim_model::net::connections::{ConnectionsPlan, FIRST_WINDOW, PACKET_BYTES, repair_ns};
use sim_model::net::params::TransportPlan;

#[derive(Clone, Copy)]
struct Held {
    to: u32,
    /// The windows are in use until then, ns.
    windows_ns: u64,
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
    /// The last large message, by sender and receiver, ns.
    used: SortedMap<(u32, u32), u64>,
}

impl ConnectionStates {
    pub(super) fn new(plan: ConnectionsPlan, nodes: usize) -> Self {
        let held = vec![Vec::new(); nodes];
        Self { plan, transport: None, link_loss_ppm: Vec::new(), held, used: SortedMap::new() }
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

    /// Whether a message that begins now starts slowly; notes that the connection is used.
    #[inline]
    pub(super) fn starts_slowly(&mut self, from: u32, to: u32, bytes: u64, now_ns: u64) -> bool {
        if self.plan.slow_start_ns == 0 || bytes <= FIRST_WINDOW * PACKET_BYTES {
            return false;
        }
        let before = self.used.insert((from, to), now_ns);
        before.is_none_or(|before| now_ns - before.min(now_ns) > self.plan.slow_start_ns)
    }

    /// Until when earlier messages use up a connection's windows, ns.
    pub(super) fn windows_free_ns(&self, from: u32, to: u32) -> u64 {
        self.held[from as usize].iter().find(|held| held.to == to).map_or(0, |held| held.windows_ns)
    }

    /// Forgets the messages that a sender's connections hold back: they are lost, or about to be scheduled again.
    pub(super) fn release(&mut self, sender: usize) {
        self.held[sender].clear();
    }

    /// When the last bit actually leaves, ns, if the link alone would finish at `finish_ns`, windows take `least_ns` and loss adds
    /// `lost_ns`. `start_ns` is no later than the present.
    #[inline]
    pub(super) fn leave(
        &mut self,
        from: u32,
        to: u32,
        [start_ns, finish_ns]: [u64; 2],
        [least_ns, lost_ns]: [u64; 2],
    ) -> u64 {
        let held = &mut self.held[from as usize];
        let windows_ns = start_ns.saturating_add(least_ns);
        if lost_ns == 0 && held.is_empty() && windows_ns <= finish_ns {
            return finish_ns;
        }
        held.retain(|connection| connection.until_ns >= start_ns);
        if let Some(connection) = held.iter_mut().find(|connection| connection.to == to) {
            connection.windows_ns = connection.windows_ns.max(start_ns).saturating_add(least_ns);
            let ready_ns = finish_ns.max(connection.windows_ns).saturating_add(lost_ns);
            connection.until_ns = ready_ns.max(connection.until_ns.saturating_add(1));
            return connection.until_ns;
        }
        let until_ns = finish_ns.max(windows_ns).saturating_add(lost_ns);
        if until_ns > finish_ns {
            held.push(Held { to, windows_ns, until_ns });
        }
        until_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::connections::{ConnectionsPlan, PACKET_BYTES};

    #[test]
    fn a_window_goes_in_a_round_trip_and_slow_start_doubles_it() {
        let plan = ConnectionsPlan { window_bytes: 256_000, ..ConnectionsPlan::default() };
        let least = |bytes: u64, is_slow| plan.least_ns(bytes, 1_000, is_slow);
        assert_eq!(
            [PACKET_BYTES, 64_000, 256_000, 1_024_000].map(|b| least(b, false)),
            [0, 250, 1_000, 4_000]
        );
        // 14,480, 43,440, 101,360 bytes in all after one, two, three windows.
        let endless = ConnectionsPlan::default();
        let rounds = |bytes: u64| endless.least_ns(bytes, 1, true);
        assert_eq!([1, 14_480, 14_481, 43_440, 43_441, 101_360, 101_361].map(rounds), [0, 0, 1, 1, 2, 2, 3]);
        assert_eq!(endless.least_ns(100_000, 1_000, false), 0);
        assert_eq!(least(2_560_000, true), 10_000);
    }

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
        assert_eq!(connections.leave(1, 2, [0, 100], [0, 50]), 150);
        assert_eq!(connections.leave(1, 3, [0, 110], [0, 0]), 110);
        assert_eq!(connections.leave(1, 2, [0, 120], [0, 0]), 151);
        assert_eq!(connections.leave(1, 2, [0, 130], [0, 0]), 152);
        assert_eq!(connections.leave(1, 2, [160, 200], [0, 0]), 200);
        assert!(connections.held[1].is_empty());
    }

    #[test]
    fn messages_on_a_connection_share_its_windows() {
        let mut connections = ConnectionStates::new(ConnectionsPlan::default(), 2);
        // Each needs 1,000 for its windows and 10 on the link.
        assert_eq!(connections.leave(1, 2, [0, 10], [1_000, 0]), 1_000);
        assert_eq!(connections.leave(1, 2, [10, 20], [1_000, 0]), 2_000);
        assert_eq!(connections.leave(1, 3, [20, 30], [1_000, 0]), 1_020);
        // A packet on the same connection does not overtake them.
        assert_eq!(connections.leave(1, 2, [30, 31], [0, 0]), 2_001);
    }

    #[test]
    fn a_connection_starts_slowly_when_it_was_idle() {
        let mut connections =
            ConnectionStates::new(ConnectionsPlan { slow_start_ns: 1_000, ..Default::default() }, 2);
        let mut slow = |bytes, now| connections.starts_slowly(0, 1, bytes, now);
        assert!(!slow(1_000, 0) && slow(100_000, 10) && !slow(100_000, 900) && slow(100_000, 2_000));
    }
}
