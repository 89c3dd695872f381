//! Past link rates, for the transfers that span a change.
//!
//! A downlink accounts for a message only when its last bit arrives. If the rate at either end changed since its first
//! bit, the message is cut at these changes into pieces of constant rates. No piece is received before it arrives, and
//! each uses the downlink's idle time at the rate that the link had then.
//!
//! **Leaves out.** Changes of a message's share of the uplink while it is being sent: its mean share is used.
//!
//! **Checked against.** Closed forms, in `tests/it/net_in_flight.rs`.

use super::outgoing::{Outgoing, spread_of};
use super::{Fabric, LinkRates};
use crate::kernel::event::Event;
use crate::net::message::class;
use sim_model::kernel::ids::NodeId;

/// A period in which a node had other rates than now. It begins where the one before it ends.
#[derive(Clone)]
pub(super) struct Period {
    pub until_ns: u64,
    pub rates: LinkRates,
    /// When the downlink was idle, [from, until) in ns, oldest first.
    pub idle: Vec<[u64; 2]>,
}

/// Bytes in the unit of a rate in bit/s times a duration in ns.
pub(super) fn nanobits(bytes: u64) -> f64 {
    bytes as f64 * 8e9
}

/// The rate of windows that take `least_ns` for a message, bit/s.
fn window_bps(bytes: u64, least_ns: u64) -> f64 {
    if least_ns == 0 { f64::INFINITY } else { nanobits(bytes) / least_ns as f64 }
}

impl Period {
    /// Receives up to `nanobits` in the idle time from `first_ns` on, and returns the rest.
    fn receive(&mut self, first_ns: u64, mut nanobits: f64) -> f64 {
        let bps = self.rates.down_bps as f64;
        for [from_ns, until_ns] in std::mem::take(&mut self.idle) {
            let start_ns = first_ns.clamp(from_ns, until_ns);
            let used_ns = (until_ns - start_ns).min((nanobits / bps).ceil() as u64);
            nanobits = (nanobits - used_ns as f64 * bps).max(0.0);
            let unused = [[from_ns, start_ns], [start_ns + used_ns, until_ns]];
            self.idle.extend(unused.into_iter().filter(|[from_ns, until_ns]| from_ns < until_ns));
        }
        nanobits
    }
}

impl Fabric {
    /// A node's past periods that end after `since_ns`.
    fn periods(&self, node: NodeId, since_ns: u64) -> &[Period] {
        let all = self.history.get(&node.0).map_or(&[][..], Vec::as_slice);
        &all[all.partition_point(|period| period.until_ns <= since_ns)..]
    }

    fn rates_at(&self, node: NodeId, at_ns: u64) -> LinkRates {
        self.periods(node, at_ns).first().map_or_else(|| self.rates_of(node), |period| period.rates)
    }

    /// How long a message takes from `start_ns` on, alone on its uplink, ns. `None` if the rate has not changed since.
    fn sending_across_changes_ns(&self, message: &Outgoing, start_ns: u64) -> Option<u64> {
        let periods = self.periods(message.from, start_ns);
        if periods.is_empty() {
            return None;
        }
        let bps = |rates: LinkRates| rates.up_bps as f64;
        let (mut at_ns, mut left) = (start_ns, nanobits(message.bytes));
        for period in periods {
            let carried = (period.until_ns - at_ns) as f64 * bps(period.rates);
            if carried >= left {
                break;
            }
            (at_ns, left) = (period.until_ns, left - carried);
        }
        Some(at_ns - start_ns + (left / bps(self.rates_at(message.from, at_ns))).ceil() as u64)
    }

    /// How long a message takes from `start_ns` on, alone on its uplink, ns.
    #[inline]
    pub(super) fn alone_ns(&self, message: &Outgoing, start_ns: u64) -> u64 {
        if self.history.is_empty() {
            return message.line_ns;
        }
        self.sending_across_changes_ns(message, start_ns).unwrap_or(message.line_ns)
    }

    /// Puts a message on its downlink if a rate at either end changed while it was in flight. Returns when it is
    /// complete, and how long it occupies the link at the present rate, ns.
    #[cold]
    pub(super) fn take_in_across_changes(&mut self, event: &Event) -> Option<(u64, u64)> {
        let (to, last_ns) = (event.destination(), event.time.0);
        let down_bps = self.rates_of(to).down_bps as f64;
        let (mut finish_ns, mut total_ns) = (last_ns, 0);
        for (mut first_ns, mut nanobits) in self.pieces(event)? {
            for period in self.history.get_mut(&to.0).into_iter().flatten() {
                if first_ns < period.until_ns {
                    nanobits = period.receive(first_ns, nanobits);
                    first_ns = period.until_ns;
                }
            }
            let work_ns = (nanobits / down_bps).round() as u64;
            let downlink = &mut self.nodes[to.index()].downlink;
            finish_ns = downlink.take_in(&mut self.idle[to.index()], first_ns, last_ns, work_ns);
            total_ns += work_ns;
        }
        Some((finish_ns, total_ns))
    }

    /// When each piece of an arriving message began to arrive, ns, and its nanobits. `None` if it spans no change.
    fn pieces(&self, event: &Event) -> Option<Vec<(u64, f64)>> {
        let last_ns = event.time.0;
        let first_ns = last_ns - spread_of(event.sequence);
        let latency_ns = last_ns - self.left_ns(event);
        let sent_ns = |arrived_ns: u64| arrived_ns.saturating_sub(latency_ns);
        let up = self.periods(event.source, sent_ns(first_ns)).iter().map(|p| p.until_ns + latency_ns);
        let down = self.periods(event.destination(), first_ns).iter().map(|p| p.until_ns);
        let mut cuts: Vec<u64> = up.chain(down).filter(|ns| *ns <= last_ns).collect();
        if cuts.is_empty() {
            return None;
        }
        cuts.extend([first_ns, last_ns]);
        cuts.sort_unstable();
        cuts.dedup();
        let message = self.outgoing(event);
        let cap_bps = window_bps(message.bytes, self.connection_ns(&message)[0]);
        let weight = |piece: &[u64]| {
            let up_bps = self.rates_at(event.source, sent_ns(piece[0])).up_bps;
            (piece[1] - piece[0]) as f64 * cap_bps.min(up_bps as f64)
        };
        let scale = nanobits(message.bytes) / cuts.windows(2).map(weight).sum::<f64>();
        Some(cuts.windows(2).map(|piece| (piece[0], weight(piece) * scale)).collect())
    }

    /// Forgets the periods that ended before `before_ns` and before the first bit of everything in flight, so that
    /// messages take the fast path again.
    pub(super) fn forget_history(&mut self, mut before_ns: u64) {
        if self.history.is_empty() {
            return;
        }
        self.scheduler.visit(|event| {
            if event.class() == class::ARRIVE {
                before_ns = before_ns.min(self.left_ns(event) - spread_of(event.sequence));
            }
        });
        let oldest_ns = self.sharing.as_ref().and_then(|links| links.oldest_start_ns());
        before_ns = before_ns.min(oldest_ns.unwrap_or(u64::MAX));
        self.history.retain(|_, periods| {
            periods.retain(|period| period.until_ns > before_ns);
            !periods.is_empty()
        });
    }
}
