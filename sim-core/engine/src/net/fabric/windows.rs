//! The congestion windows of all connections in use, and the stages in which they let streams advance.

use super::outgoing::{ConnectionLimits, Outgoing};
use crate::kernel::prefetch::prefetch;
use crate::net::transport::{PathConditions, Window, WindowStage, is_small};
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw, uniform_below, unit_f64};
use sim_model::net::connections::{PACKET_BYTES, Stack};
use sim_model::net::params::TransportPlan;

/// The number of streams among which a warm connection has shared its slower link. This bounds its first window to the bytes
/// that its share carries in a round trip with a full buffer. The mean number of bytes between two losses is a second bound. Both are fitted.
const SHARERS: f64 = 4.0;

/// A message's progress through its connection's window.
#[derive(Clone, Copy, Debug)]
pub(super) struct WindowProgress {
    path: PathConditions,
    /// The connection's place among its sender's; `None` for a message that needs no window.
    place: Option<u32>,
    stage: WindowStage,
    /// When the stage began, ns.
    since_ns: u64,
    /// What follows the stage.
    rest_bytes: f64,
    /// Bits on the link per byte of the message.
    bits_per_byte: f64,
    /// The time that the finished stages would have taken had the uplink carried nothing else, ns.
    pub alone_ns: f64,
    /// Whether a buffer dropped packets of its last stage.
    overflows: bool,
}

impl WindowProgress {
    /// The stage's bits on the link.
    pub fn bits(&self) -> f64 {
        self.stage.bytes * self.bits_per_byte
    }

    /// The bits that follow the stage.
    pub fn rest_bits(&self) -> f64 {
        self.rest_bytes * self.bits_per_byte
    }

    /// The fastest rate of the stage, bits per ns.
    pub fn rate_cap(&self) -> f64 {
        self.stage.rate * self.bits_per_byte
    }

    pub fn weight(&self) -> f64 {
        self.path.weight(self.stage.window_bytes)
    }

    pub fn window_bytes(&self) -> f64 {
        self.stage.window_bytes
    }

    /// How long the retransmission of its last packets takes after a buffer has dropped them, ns.
    pub fn retransmission_ns(&self) -> f64 {
        if self.overflows { self.path.longest_ns() } else { 0.0 }
    }

    /// What the stream keeps in the buffer of its bottleneck at `rate` bits per ns, bits.
    pub fn queued_bits(&self, rate: f64) -> f64 {
        let in_flight_bytes = self.stage.window_bytes.min(self.stage.bytes + self.rest_bytes);
        (in_flight_bytes * self.bits_per_byte - rate * self.path.round_trip_ns).max(0.0)
    }
}

#[derive(Clone)]
struct Connection {
    /// See [`Outgoing::connection`].
    to: u32,
    /// Random losses so far.
    losses: u32,
    window: Window,
}

/// Which stack each connection uses.
#[derive(Clone, Copy)]
pub(crate) struct Stacks {
    usual: Stack,
    tcp_ppm: u64,
    seed: u64,
}

impl Stacks {
    pub fn new(plan: &TransportPlan, seed: u64) -> Self {
        Self { usual: plan.stack, tcp_ppm: plan.tcp_ppm, seed }
    }

    /// The stack of a connection, which is the same in both directions.
    #[inline]
    pub fn between(&self, from: u32, to: u32) -> Stack {
        let ends = u64::from(from.min(to)) << 32 | u64::from(from.max(to));
        let lot = || uniform_below(draw(self.seed, Purpose::WINDOW_LOSS, ends, u64::MAX), 1_000_000);
        if self.tcp_ppm > 0 && lot() < self.tcp_ppm { Stack::Tcp } else { self.usual }
    }
}

/// All windows.
#[derive(Clone)]
pub(super) struct ConnectionWindows {
    stacks: Stacks,
    pub plan: TransportPlan,
    seed: u64,
    /// By sender: the connections that have needed a window.
    by_sender: Vec<Vec<Connection>>,
}

/// The bytes from a connection's `nth` random loss to its next.
fn until_loss_bytes(seed: u64, loss: f64, [from, to, nth]: [u32; 3]) -> f64 {
    if loss == 0.0 {
        return f64::INFINITY;
    }
    let random = draw(seed, Purpose::WINDOW_LOSS, u64::from(from) << 32 | u64::from(to), nth.into());
    -math::ln(1.0 - unit_f64(random)) * PACKET_BYTES as f64 / loss
}

impl ConnectionWindows {
    pub fn new(plan: TransportPlan, seed: u64, nodes: usize) -> Self {
        Self { stacks: Stacks::new(&plan, seed), plan, seed, by_sender: vec![Vec::new(); nodes] }
    }

    #[inline]
    fn path(&self, message: &Outgoing, route: &ConnectionLimits) -> PathConditions {
        let stack = self.stacks.between(message.from.0, message.to.0);
        PathConditions {
            stack,
            largest_receive_bytes: self.plan.receive_bytes(stack)[1],
            buffer_ns: self.plan.buffer_ns as f64,
            round_trip_ns: route.round_trip_ns as f64,
            loss: f64::from(route.loss_ppm) / 1e6,
        }
    }

    /// Whether a connection that has had no window so far needs one for a message. A warm window also holds a burst of small
    /// messages, but the initial one does not.
    #[inline]
    fn needs_window(&self, message: &Outgoing, path: &PathConditions) -> bool {
        let fits = is_small(message.bytes) && message.bytes as f64 <= path.largest_receive_bytes;
        !fits || self.plan.is_cold && message.bytes > PACKET_BYTES
    }

    /// Passes a message through a lossless connection if neither its window nor its pacer holds any of it back. Returns whether it did.
    pub fn pass_at_once(&mut self, message: &Outgoing, start_ns: u64, route: &ConnectionLimits) -> bool {
        let path = self.path(message, route);
        let mut connections = self.by_sender[message.from.index()].iter_mut();
        let Some(connection) = connections.find(|connection| connection.to == message.connection()) else {
            return !self.needs_window(message, &path);
        };
        let (mut window, took_ns) = (connection.window, message.line_ns.max(1) as f64);
        let stage = window.stage(&path, start_ns as f64, message.bytes as f64);
        let passes = stage.is_last
            && stage.rate.is_infinite()
            && !window.sent(&path, &stage, start_ns as f64 + took_ns, took_ns, || f64::INFINITY);
        if passes {
            connection.window = window;
        }
        passes
    }

    /// A message of `bits` on the link begins. `slower` is the rate of the slower of its two links, bits per ns.
    #[inline]
    pub fn begin(
        &mut self,
        message: &Outgoing,
        now_ns: u64,
        route: &ConnectionLimits,
        bits: f64,
        slower: f64,
    ) -> WindowProgress {
        let (plan, path) = (&self.plan, self.path(message, route));
        let needs_window = self.needs_window(message, &path);
        let (bytes, from, to) = (message.bytes.max(1) as f64, message.from.0, message.connection());
        let (bits_per_byte, connections) = (bits / bytes, &mut self.by_sender[from as usize]);
        let mut place = connections.iter().position(|connection| connection.to == to);
        if place.is_none() && needs_window {
            let until_loss_bytes = until_loss_bytes(self.seed, path.loss, [from, to, 0]);
            let window = if plan.is_cold || route.is_cold {
                Window::warm(plan, &path, 0.0, f64::INFINITY, until_loss_bytes)
            } else {
                Window::warm(
                    plan,
                    &path,
                    bytes.max(plan.warm_bytes as f64),
                    slower / bits_per_byte / SHARERS,
                    until_loss_bytes,
                )
            };
            place = Some(connections.len());
            connections.push(Connection { to, losses: 0, window });
        }
        let stage = match place {
            Some(place) => connections[place].window.stage(&path, now_ns as f64, bytes),
            None => WindowStage {
                bytes,
                rate: f64::INFINITY,
                window_bytes: 10.0 * PACKET_BYTES as f64,
                is_last: true,
            },
        };
        let place = place.map(|place| place as u32);
        WindowProgress {
            path,
            place,
            stage,
            since_ns: now_ns,
            rest_bytes: bytes - stage.bytes,
            bits_per_byte,
            alone_ns: 0.0,
            overflows: false,
        }
    }

    /// The stage of a message ends, on an uplink of `up` bits per ns. Returns whether another follows.
    #[inline]
    pub fn advance(
        &mut self,
        message: &Outgoing,
        progress: &mut WindowProgress,
        now_ns: u64,
        up: f64,
    ) -> bool {
        progress.alone_ns += progress.bits() / progress.rate_cap().min(up);
        let Some(place) = progress.place else { return false };
        let Connection { to, losses, window } = &mut self.by_sender[message.from.index()][place as usize];
        let draw = || {
            *losses += 1;
            until_loss_bytes(self.seed, progress.path.loss, [message.from.0, *to, *losses])
        };
        let took_ns = now_ns.saturating_sub(progress.since_ns).max(1);
        let overflows = window.sent(&progress.path, &progress.stage, now_ns as f64, took_ns as f64, draw);
        if progress.rest_bytes <= 0.0 {
            progress.overflows = overflows;
            return false;
        }
        progress.stage = window.stage(&progress.path, now_ns as f64, progress.rest_bytes);
        progress.rest_bytes -= progress.stage.bytes;
        progress.since_ns = now_ns;
        true
    }

    /// Prefetches the window that a stream of `node` uses.
    #[inline(always)]
    pub fn prefetch(&self, node: usize, progress: &WindowProgress) {
        prefetch(&self.by_sender[node], progress.place.map_or(0, |place| place as usize));
    }

    /// A node has failed, and sends nothing any more.
    pub fn forget(&mut self, node: usize) {
        self.by_sender[node].clear();
    }

    pub fn heap_bytes(&self) -> usize {
        self.by_sender
            .iter()
            .map(|connections| {
                size_of::<Vec<Connection>>() + connections.capacity() * size_of::<Connection>()
            })
            .sum()
    }
}
