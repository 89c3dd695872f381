//! Congestion control and flow control of one direction of a connection, round trip by round trip.
//!
//! **Captures.** A sender has at most one window in flight, and paces it at 1.25 windows per round trip after a short burst. The window
//! persists between messages. A message's last round trip ends when its packets have left, and the next message waits out the rest.
//! The window grows only while it limits the sender: by slow start until the first loss, and then by Cubic or
//! Reno. It shrinks to 0.7 when a packet is lost at random or a link's buffer overflows. A stack may restart it after idle time. The
//! receiver's flow-control window doubles when it is the limit, unless the scenario has fixed it. A connection's first large
//! message finds it warm, as if it had carried such messages before, unless the connection is one that seldom does.
//!
//! **Leaves out.** Single packets and acknowledgements, the bandwidth of retransmissions, timeouts, HyStart, ECN, BBR, active queue
//! management and the CPU time of a stack. On cold connections, the first round trip of a burst of small messages takes up to a third less
//! time than it should.
//!
//! **Parameters.** [`TransportPlan`]. **Sources.** RFC 9002 (pacing), RFC 9438 (Cubic), RFC 5681 (slow start,
//! restart), RFC 6928, Linux's `tcp_cwnd_restart`; the comment on [`Stack`] names those of the stacks.
//!
//! **Checked against.** Closed forms (`tests/it/net_transport.rs`), and quinn-proto on the same network (`docs/network.md`).

use sim_model::kernel::math;
use sim_model::net::connections::{PACKET, PACKET_BYTES, Stack};
use sim_model::net::params::TransportPlan;

/// The share of the window that remains after a loss.
const BETA: f64 = 0.7;
/// Cubic's scale, packets per s³.
const CUBIC: f64 = 0.4;
/// The growth per round trip with which Cubic keeps up with Reno.
const RENO_BYTES: f64 = 3.0 * (1.0 - BETA) / (1.0 + BETA) * PACKET;
/// Windows per round trip at which a sender paces.
const PACING: f64 = 1.25;
/// The pacer's burst is what the window allows in this time, ns, but 10 to 256 packets.
const BURST_NS: f64 = 2e6;
/// A receiver acknowledges every second packet.
const ACKNOWLEDGED_BYTES: f64 = 2.0 * PACKET;
/// The shortest retransmission timeout of Linux, ns.
const TIMEOUT_NS: f64 = 2e8;
/// Round trips are taken together while the window grows by less than this share over all of them, up to [`ROUNDS_MAX`].
const STEP: f64 = 0.45;
const ROUNDS_MAX: f64 = 32.0;
/// The same while a flow-control window that is about to double holds back that growth.
const HELD_ROUNDS_MAX: f64 = 3.0;

/// Whether a message fits the initial window of every stack, so that its connection needs no state for it.
pub(super) fn is_small(bytes: u64) -> bool {
    bytes <= 10 * PACKET_BYTES
}

/// An estimate of the round trips in which an idle connection over `stack` sends a message, if no packet is lost.
pub(super) fn round_trips(plan: &TransportPlan, stack: Stack, bytes: u64) -> f64 {
    let [_, largest_bytes] = plan.receive_bytes(stack);
    // Only this stack forgets its window.
    let first_bytes =
        if stack == Stack::Tcp { stack.initial_bytes() } else { bytes.max(plan.warm_bytes).max(1) as f64 };
    let (mut window_bytes, mut left_bytes, mut rounds) = (first_bytes.min(largest_bytes), bytes as f64, 0.0);
    while left_bytes > window_bytes && window_bytes < largest_bytes {
        left_bytes -= window_bytes;
        window_bytes = (2.0 * window_bytes).min(largest_bytes);
        rounds += 1.0;
    }
    let full_rounds = ((left_bytes / window_bytes).ceil() - 1.0).max(0.0);
    let paced_bytes = (left_bytes - full_rounds * window_bytes - 10.0 * PACKET).max(0.0);
    rounds + full_rounds + paced_bytes / (PACING * window_bytes)
}

/// What a window depends on.
#[derive(Clone, Copy, Debug)]
pub(super) struct PathConditions {
    pub stack: Stack,
    /// The largest flow-control window.
    pub largest_receive_bytes: f64,
    /// The time for which a link's buffer holds packets, ns.
    pub buffer_ns: f64,
    /// Without queueing, ns.
    pub round_trip_ns: f64,
    /// The share of packets that is lost at random.
    pub loss: f64,
}

impl PathConditions {
    /// The round trip when the bottleneck's buffer is full, ns.
    pub fn longest_ns(&self) -> f64 {
        self.round_trip_ns + self.buffer_ns
    }

    /// What the pacer lets through at once.
    fn burst_bytes(&self, window_bytes: f64) -> f64 {
        (window_bytes * BURST_NS / self.round_trip_ns).clamp(10.0 * PACKET, 256.0 * PACKET)
    }

    /// The share of a saturated link that a connection with this window gets, relative to others. It is at least 1.
    pub fn weight(&self, window_bytes: f64) -> f64 {
        (window_bytes * 1e9 / self.longest_ns()).max(1.0)
    }
}

/// A part of a message during which the window counts as constant.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct WindowStage {
    pub bytes: f64,
    /// The fastest that they can be sent, bytes per ns.
    pub rate: f64,
    /// Bytes per round trip.
    pub window_bytes: f64,
    /// Whether it ends its message.
    pub is_last: bool,
}

/// The sending state of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    bytes: f64,
    /// Slow start ends here.
    threshold_bytes: f64,
    /// The window at the last loss, and when that was.
    peak_bytes: f64,
    lost_ns: f64,
    receive_bytes: f64,
    /// What is sent before the next random loss.
    until_loss_bytes: f64,
    /// The rest of the current step: one or several round trips at `step_window_bytes` each.
    step_bytes: f64,
    step_window_bytes: f64,
    /// The window's growth per byte sent in this step. It is zero until the sender has to wait for acknowledgements.
    growth: f64,
    /// The queue that this step has built, ns.
    queued_ns: f64,
    /// Until when it has used its window, ns. That is after its last packet if the pacer was ahead of the acknowledgements.
    used_ns: f64,
}

impl Window {
    /// A connection that has carried messages of this size at up to `rate` bytes per ns for a long time. `until_loss_bytes`: see
    /// [`Window::sent`].
    pub fn warm(
        plan: &TransportPlan,
        path: &PathConditions,
        message_bytes: f64,
        rate: f64,
        until_loss_bytes: f64,
    ) -> Self {
        let stack = path.stack;
        // A window regrows quickly after idle time, so it reaches about what is sent between two losses.
        let limit = (PACKET / path.loss).min(rate * path.longest_ns());
        let bytes = message_bytes.min(limit).max(stack.initial_bytes().min(limit)).max(2.0 * PACKET);
        let [first, most] = plan.receive_bytes(stack);
        Self {
            bytes,
            threshold_bytes: limit,
            peak_bytes: bytes,
            lost_ns: -1e10,
            receive_bytes: bytes.clamp(first, most),
            until_loss_bytes,
            step_bytes: 0.0,
            step_window_bytes: bytes,
            growth: 0.0,
            queued_ns: 0.0,
            used_ns: -1e10,
        }
    }

    fn usable_bytes(&self) -> f64 {
        self.bytes.min(self.receive_bytes)
    }

    /// The next stage of a message of which `left_bytes` remain.
    pub fn stage(&mut self, path: &PathConditions, now_ns: f64, left_bytes: f64) -> WindowStage {
        let (round_trip_ns, idle_ns) = (path.round_trip_ns, now_ns - self.used_ns);
        let mut burst_bytes = 0.0;
        if idle_ns > 0.0 {
            self.rest(path, idle_ns);
            burst_bytes = path.burst_bytes(self.bytes).min(PACING * self.bytes * idle_ns / round_trip_ns);
        }
        if self.step_bytes < 1.0 {
            self.next_step(path, now_ns);
        }
        let (window_bytes, bytes) = (self.step_window_bytes, left_bytes.min(self.step_bytes));
        let (mut rate, is_last) = (window_bytes / round_trip_ns, bytes == left_bytes);
        if self.growth > 0.0 {
            self.used_ns = self.used_ns.max(now_ns) + bytes / rate;
            let lead_ns = if is_last { self.lead_ns(path, bytes) } else { 0.0 };
            rate = bytes / (self.used_ns - now_ns - lead_ns).max(0.0);
        } else if left_bytes <= self.step_bytes.min(window_bytes) {
            // No acknowledgement is needed, so only the pacer holds it back.
            rate *= PACING * bytes / (bytes - burst_bytes).max(0.0);
        }
        WindowStage { bytes, rate, window_bytes, is_last }
    }

    /// How much sooner than at one window per round trip the pacer has sent the next `bytes` of this step, ns. Acknowledgements come
    /// as their packets were sent, so each round trip begins with a burst and ends with a gap.
    fn lead_ns(&self, path: &PathConditions, bytes: f64) -> f64 {
        let in_round_bytes = self.step_window_bytes - (self.step_bytes - bytes) % self.step_window_bytes;
        let window_bytes = (self.bytes + self.growth * bytes).min(self.receive_bytes);
        let paced = (in_round_bytes - path.burst_bytes(window_bytes)).max(0.0) / (PACING * window_bytes);
        (in_round_bytes / self.step_window_bytes - paced).max(0.0) * path.round_trip_ns
    }

    /// Acknowledgements free the window while the sender is idle.
    fn rest(&mut self, path: &PathConditions, idle_ns: f64) {
        // The last acknowledgement counts as a whole. Otherwise the window would approach a message's size without ever holding it.
        self.bytes += 2.0 * self.growth * ACKNOWLEDGED_BYTES;
        if path.stack == Stack::Tcp {
            let timeouts = (idle_ns / (TIMEOUT_NS + path.round_trip_ns)).min(60.0) as u32;
            if timeouts > 0 {
                self.threshold_bytes = self.threshold_bytes.max(0.75 * self.bytes);
                let least = path.stack.initial_bytes().min(self.bytes);
                self.bytes = (self.bytes / (1_u64 << timeouts) as f64).max(least);
            }
        }
        if path.stack.is_tcp() {
            // Linux stops Cubic's clock meanwhile.
            self.lost_ns += idle_ns;
        }
        let window_bytes = self.usable_bytes();
        let unused_bytes = if self.growth == 0.0 { self.step_bytes } else { 0.0 };
        self.step_bytes = window_bytes.min(unused_bytes + window_bytes * idle_ns / path.round_trip_ns);
        (self.step_window_bytes, self.growth) = (window_bytes, 0.0);
        self.queued_ns = (self.queued_ns - idle_ns).max(0.0);
    }

    /// The sender has used up its window, and continues as acknowledgements arrive.
    fn next_step(&mut self, path: &PathConditions, now_ns: f64) {
        if self.receive_bytes <= self.bytes {
            self.receive_bytes = (2.0 * self.receive_bytes).min(path.largest_receive_bytes);
        }
        let window_bytes = self.usable_bytes();
        let round_trip_ns = path.round_trip_ns + self.queued_ns;
        let cubic = (self.bytes >= self.threshold_bytes && path.stack != Stack::QuicGo).then(|| {
            let return_s = math::cbrt(self.peak_bytes / PACKET * (1.0 - BETA) / CUBIC);
            let (since_ns, peak_bytes) = (now_ns - self.lost_ns, self.peak_bytes);
            // Cubic's window some round trips from now. It is at least what Reno would have reached since the loss.
            move |rounds: f64| {
                let since_ns = since_ns + rounds * round_trip_ns;
                let past_s = since_ns / 1e9 - return_s;
                let reno_bytes = BETA * peak_bytes + RENO_BYTES * since_ns / round_trip_ns;
                [peak_bytes + CUBIC * PACKET * past_s * past_s * past_s, reno_bytes]
            }
        });
        let target_bytes = match cubic {
            Some(cubic) => cubic(1.0)[0].max(self.bytes + RENO_BYTES),
            None if self.bytes < self.threshold_bytes => self.threshold_bytes.max(self.bytes + PACKET),
            None => self.bytes + PACKET,
        };
        let most_bytes = self.receive_bytes.max(self.bytes + 1.0) * 1.01;
        let mut gain = (target_bytes.min(most_bytes) / self.bytes - 1.0).clamp(1e-6, 1.0);
        let is_held = target_bytes > most_bytes && self.receive_bytes < path.largest_receive_bytes;
        let most_rounds = if is_held { HELD_ROUNDS_MAX } else { ROUNDS_MAX };
        let rounds =
            (STEP / gain).min(most_rounds).min(self.until_loss_bytes / window_bytes + 1.5).max(1.0).floor();
        if let Some([cubic_bytes, reno_bytes]) = cubic.map(|cubic| cubic(rounds)) {
            gain = ((cubic_bytes.max(reno_bytes) / self.bytes - 1.0) / rounds).clamp(1e-6, gain);
        }
        // The mean window of these round trips.
        self.step_window_bytes = (window_bytes * (1.0 + gain * (rounds + 1.0) / 2.0)).min(self.receive_bytes);
        self.step_bytes = self.step_window_bytes * rounds;
        (self.growth, self.queued_ns) = (gain * window_bytes / self.step_window_bytes, 0.0);
    }

    /// A stage has taken `took_ns`. `draw` gives the bytes from one random loss to the next. Returns whether a buffer overflowed.
    #[inline]
    pub fn sent(
        &mut self,
        path: &PathConditions,
        stage: &WindowStage,
        now_ns: f64,
        took_ns: f64,
        mut draw: impl FnMut() -> f64,
    ) -> bool {
        self.used_ns = self.used_ns.max(now_ns);
        self.step_bytes -= stage.bytes;
        self.bytes += self.growth * stage.bytes;
        // What the link did not carry as fast as the window sent it has waited in its buffer.
        let rounds = ((self.step_bytes + stage.bytes) / stage.window_bytes).max(1.0);
        let even_ns =
            if self.growth > 0.0 { stage.bytes / stage.window_bytes * path.round_trip_ns } else { 0.0 };
        self.queued_ns += (took_ns - even_ns.max(stage.bytes / stage.rate)).max(0.0) / rounds;
        self.until_loss_bytes -= stage.bytes;
        // A loss is noticed one window later, which is rounded to a stage's end, or when the sender has finished.
        let is_lost = self.until_loss_bytes <= if stage.is_last { 0.0 } else { -0.5 * stage.window_bytes };
        if is_lost {
            self.until_loss_bytes = draw();
        }
        let overflows = self.queued_ns > path.buffer_ns;
        if overflows {
            // The sender backs off once per round trip until its window fits.
            let fitting_bytes = stage.bytes / took_ns * path.longest_ns();
            for _ in 1..((took_ns / rounds / path.longest_ns()) as u32).min(16) {
                self.bytes = (self.bytes * BETA).max(fitting_bytes.min(self.bytes));
            }
            self.queued_ns = path.buffer_ns * BETA;
        }
        if is_lost || overflows {
            // Fast convergence: a window that has not regained its last peak aims lower still.
            let share = if self.bytes < self.peak_bytes { (1.0 + BETA) / 2.0 } else { 1.0 };
            (self.peak_bytes, self.lost_ns) = (share * self.bytes, now_ns);
            self.bytes = (self.bytes * BETA).max(2.0 * PACKET);
            (self.threshold_bytes, self.step_bytes) = (self.bytes, 0.0);
        }
        overflows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_counts_slow_start_pacing_and_a_limited_window() {
        let mut plan = TransportPlan::new(Stack::Quic, 1);
        let percent = |plan: &TransportPlan, stack, packets: u64| {
            (100.0 * round_trips(plan, stack, packets * PACKET_BYTES)).round()
        };
        // Windows of 10, 20 and 40 packets. Of the last 80, ten leave at once and the rest at 100 per round trip.
        assert_eq!([10, 150].map(|packets| percent(&plan, Stack::Tcp, packets)), [0.0, 370.0]);
        assert_eq!([10, 80].map(|packets| percent(&plan, Stack::Quic, packets)), [0.0, 70.0]);
        plan.window_bytes = 80 * PACKET_BYTES;
        assert_eq!(percent(&plan, Stack::Quic, 400), 470.0);
    }
}
