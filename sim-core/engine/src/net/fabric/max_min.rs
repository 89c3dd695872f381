//! Streams that share the links at both ends.
//!
//! **Captures.** Max-min fairness, to which equal connections over a bottleneck converge: no stream can gain without reducing one that
//! is no faster. Every link has a *level*, the rate of its streams that nothing else limits; a stream's rate is the minimum of its two
//! levels and its connection's window limit. Messages on one connection are sent in sequence.
//!
//! A link with room for all its streams has its own rate as its level and needs no update. When a stream starts or ends, the levels of
//! its links are recomputed if they are full, and those of further full links as far as they depend on them and
//! change by more than [`TOLERANCE`] or are overloaded. So streams never exceed a link's rate. Under the random traffic of
//! the test below, every single stream is within 1 % of its exact rate. That is measured, not proved: a stream that takes
//! what many others leave of a link can inherit the sum of their errors.
//!
//! `network.sharing_tolerance` is a coarser approximation, and off by default: a link then keeps its level while its load is that close
//! to its rate, above or below. Where streams begin and end all the time, these errors mostly cancel. They do not cancel for a few long
//! streams that begin together, and a slow stream can stay slow although part of the link is free. The table has the change from a tolerance
//! of 0 for `headless/benches/columns.ron` on 200 nodes, with 95 % confidence intervals over the seeds 1 to 12.
//!
//! | `network.sharing_tolerance` | 0.05 | 0.1 | 0.2 |
//! |---|---|---|---|
//! | `arrived_p95_ms` | -2.3 ± 2.8 % | -2.3 ± 2.2 % | -2.0 ± 2.6 % |
//! | `verified_p50_ms` | +0.1 ± 0.3 % | +0.1 ± 0.5 % | -0.1 ± 0.4 % |
//! | `verified_p95_ms` | -0.6 ± 0.7 % | -0.5 ± 0.6 % | -0.2 ± 1.0 % |
//! | `uplink_utilisation` | +0.2 ± 0.1 % | +0.3 ± 0.2 % | +0.6 ± 0.2 % |
//! | `events` | -34.6 ± 0.6 % | -42.2 ± 0.6 % | -48.2 ± 0.5 % |
//!
//! Datagrams and single packets go ahead on an uplink, whose streams pause meanwhile. On a downlink, streams pause
//! for datagrams to the extent that the link has no room for both. On links above 1 Gbit/s, a small message can go ahead too
//! ([`MaxMin::goes_ahead`]).
//!
//! With congestion control ([`ConnectionWindows`]), a stream advances in stages. Each has a rate cap and a weight, and a link's level is a rate
//! per unit of weight. Without it, all weights are 1.
//!
//! **Leaves out.** What single packets take from the streams on a downlink. A stream occupies both links from its first bit on, as if
//! there were no latency between them. One that pauses at one end leaves its share at the other unused.
//!
//! **Checked against.** Progressive filling, which is exact (below).

mod look_ahead;

use super::outgoing::{ConnectionLimits, Outgoing, receiver_of};
use super::queues::{Queue, Queueing, SendQueues};
use super::windows::{ConnectionWindows, WindowProgress};
use crate::net::transport::is_small;
use sim_model::kernel::ids::NodeId;
use sim_model::net::connections::BRIEF_NS;

/// A smaller relative change of a level is not propagated.
const TOLERANCE: f64 = 0.01;
/// The most links updated when a stream starts or ends, apart from overloaded ones.
const LINKS_MAX: usize = 512;
/// Relative change of a stream's weight that its links ignore.
const WEIGHT_TOLERANCE: f64 = 0.2;
/// The largest rate cap, as a multiple of the stream's slower link. It leaves room for interventions that raise the bandwidth.
const RATE_MAX: f64 = 1e3;

/// All streams and links. A link is a node's uplink, or its downlink; downlinks are numbered after the uplinks.
#[derive(Clone)]
pub(super) struct MaxMin {
    nodes: u32,
    /// A link keeps its level while its load is this close to its rate, relative to that rate.
    pub load_tolerance: f64,
    links: Vec<Link>,
    /// By link: the rate of streams that nothing else holds back; the link's own where it has room for all. They are apart from
    /// the links, so that they stay in the cache.
    levels: Vec<f64>,
    streams: Vec<Stream>,
    free: Vec<u32>,
    pub queues: SendQueues,
    /// Links whose streams started or ended since [`MaxMin::settle`].
    touched: Vec<u32>,
    /// Links to update.
    work: Vec<u32>,
    /// Scratch: the level from which each stream of a link is held back elsewhere, and its weight.
    limits: Vec<(f64, f64)>,
    /// Streams that began since [`MaxMin::settle`].
    begun: Vec<u32>,
    /// Streams whose rate changed since [`MaxMin::expect`].
    changed: Vec<u32>,
    /// Congestion control, and by stream its progress.
    control: Option<Box<(ConnectionWindows, Vec<WindowProgress>)>>,
}

/// An uplink or a downlink, in one cache line.
#[derive(Clone, Default)]
#[repr(align(64))]
struct Link {
    bits_per_ns: f64,
    /// The sum of its streams' rates.
    load: f64,
    flows: Vec<FlowRef>,
    /// On an uplink: when the last of its datagrams and single packets leaves, ns.
    datagrams_ns: u64,
    /// It is in [`MaxMin::work`].
    is_queued: bool,
}

const _: () = assert!(size_of::<Link>() == 64);

/// A message whose last bit has left.
#[derive(Clone, Copy)]
pub(super) struct Ended {
    pub message: Outgoing,
    /// Its first bit, ns.
    pub start_ns: u64,
    /// `None` without congestion control.
    pub controlled: Option<Controlled>,
}

/// The effects of congestion control on a message.
#[derive(Clone, Copy)]
pub(super) struct Controlled {
    /// The time that it would have taken alone on its uplink, ns.
    pub alone_ns: u64,
    /// Its last window.
    pub window_bytes: u64,
    /// The time for retransmitting what a buffer dropped of that window, ns.
    pub dropped_ns: u64,
}

/// A stream's entry in one of its links.
#[derive(Clone, Copy)]
struct FlowRef {
    stream: u32,
    /// The link at its other end.
    other: u32,
    /// The level from which its window limits it.
    level_cap: f64,
    weight: f64,
}

/// A message that is being sent. Its first cache line holds what a change of its rate touches.
#[derive(Clone)]
#[repr(C, align(64))]
struct Stream {
    rate: f64,
    /// What was left at `at_ns`, which is in the future while the stream is paused.
    left_bits: f64,
    at_ns: u64,
    /// The pending event, ns; 0: none.
    due_ns: u64,
    links: [u32; 2],
    rate_cap: f64,
    weight: f64,
    /// Its sender, for its events.
    from: NodeId,
    is_live: bool,
    start_ns: u64,
    message: Outgoing,
    /// The messages queued behind it on its connection.
    queue: Queue,
}

/// The minimum of two rates. Unlike `f64::min`, it does not look for NaN, and takes one instruction.
#[inline(always)]
fn lower(a: f64, b: f64) -> f64 {
    if a < b { a } else { b }
}

impl Stream {
    fn ends_ns(&self) -> u64 {
        // Rounded up by hand, because `ceil` is a function call on baseline x86-64.
        let exact_ns = self.left_bits / self.rate;
        // Signed numbers convert in one instruction.
        let whole_ns = exact_ns as i64;
        if whole_ns == i64::MAX {
            return u64::MAX;
        }
        self.at_ns.saturating_add(whole_ns as u64 + u64::from((whole_ns as f64) < exact_ns))
    }

    fn left_bits_at(&self, now_ns: u64) -> f64 {
        (self.left_bits - self.rate * now_ns.saturating_sub(self.at_ns) as i64 as f64).max(0.0)
    }

    fn advance(&mut self, now_ns: u64) {
        self.left_bits = self.left_bits_at(now_ns);
        self.at_ns = self.at_ns.max(now_ns);
    }
}

impl MaxMin {
    /// Links of these rates, up and down by node, bit/s.
    pub fn new(rates: impl Iterator<Item = [u64; 2]>) -> Self {
        let rates: Vec<[u64; 2]> = rates.collect();
        let levels: Vec<f64> =
            (0..2).flat_map(|end| rates.iter().map(move |node_bps| node_bps[end] as f64 / 1e9)).collect();
        Self {
            nodes: rates.len() as u32,
            load_tolerance: 0.0,
            links: levels.iter().map(|&bits_per_ns| Link { bits_per_ns, ..Link::default() }).collect(),
            levels,
            streams: Vec::new(),
            free: Vec::new(),
            queues: SendQueues::default(),
            touched: Vec::new(),
            work: Vec::new(),
            limits: Vec::new(),
            begun: Vec::new(),
            changed: Vec::new(),
            control: None,
        }
    }

    /// The same with congestion control, if there is any.
    pub fn with_windows(self, windows: Option<ConnectionWindows>) -> Self {
        Self { control: windows.map(|windows| Box::new((windows, Vec::new()))), ..self }
    }

    /// The time for which a small message waits in the buffers that streams fill, ns. A large one competes with them instead.
    #[inline]
    pub fn queueing_ns(&self, message: &Outgoing) -> u64 {
        let Some((windows, progress)) = self.control.as_deref() else { return 0 };
        if !is_small(message.bytes) {
            return 0;
        }
        let of_link = |link: u32| {
            let level = self.levels[link as usize];
            let streams = self.links[link as usize].flows.iter();
            let held =
                streams.filter(|flow| level < flow.level_cap && level <= self.levels[flow.other as usize]);
            let queued = |flow: &FlowRef| {
                progress[flow.stream as usize].queued_bits(self.streams[flow.stream as usize].rate)
            };
            ((held.map(queued).sum::<f64>() / self.links[link as usize].bits_per_ns) as u64)
                .min(windows.plan.buffer_ns)
        };
        [message.from.0, message.to.0 + self.nodes]
            .into_iter()
            .filter(|link| self.is_full(*link))
            .map(of_link)
            .sum()
    }

    /// Whether the node is sending on a connection.
    #[inline]
    pub fn is_busy(&self, node: usize, to: u32) -> bool {
        self.stream_to(node, to).is_some()
    }

    fn stream_to(&self, node: usize, to: u32) -> Option<usize> {
        let downlink = receiver_of(to) + self.nodes;
        let streams = self.links[node].flows.iter().filter(|flow| flow.other == downlink);
        streams.map(|flow| flow.stream as usize).find(|index| self.streams[*index].message.connection() == to)
    }

    /// The number of messages in a connection's send queue.
    pub fn queued(&self, node: usize, to: u32) -> usize {
        self.stream_to(node, to).map_or(0, |index| self.streams[index].queue.len as usize)
    }

    /// The size of the message that a connection is sending and of those that wait behind it.
    pub fn queued_bytes(&self, node: usize, to: u32) -> u64 {
        let stream = self.stream_to(node, to).map(|index| &self.streams[index]);
        stream.map_or(0, |stream| stream.message.bytes + stream.queue.bytes())
    }

    /// Takes the first such message out of a connection's send queue that has at least `kept_bytes` ahead of it.
    pub fn withdraw(
        &mut self,
        node: usize,
        to: u32,
        kept_bytes: u64,
        is_match: impl Fn(&Outgoing) -> bool,
    ) -> Option<Outgoing> {
        let index = self.stream_to(node, to)?;
        let Stream { message, queue, .. } = &mut self.streams[index];
        if message.bytes + queue.bytes() <= kept_bytes {
            return None;
        }
        let mut end_bytes = message.bytes;
        self.queues.withdraw(queue, |queued| {
            end_bytes += queued.bytes;
            end_bytes - queued.bytes >= kept_bytes && is_match(queued)
        })
    }

    /// A message joins; [`MaxMin::settle`] must follow.
    #[inline]
    pub fn add(&mut self, now_ns: u64, message: Outgoing, route: ConnectionLimits, queueing: Queueing) {
        match self.stream_to(message.from.index(), message.connection()) {
            Some(index) => self.queues.push(&mut self.streams[index].queue, message, route, queueing),
            None => self.begin(now_ns, message, route, Queue::EMPTY),
        }
    }

    /// Whether a small message leaves at `start_ns` like a single packet, in which case its window has counted it. That needs links
    /// that have room and pass it within [`BRIEF_NS`], and a lossless connection that holds nothing back. As streams, the copies for all
    /// peers would change each other's rates whenever one ends, at a cost that grows with the square of their number.
    #[inline]
    pub fn goes_ahead(&mut self, start_ns: u64, message: &Outgoing, route: &ConnectionLimits) -> bool {
        if message.line_ns > BRIEF_NS || route.loss_ppm > 0 || !is_small(message.bytes) {
            return false;
        }
        let links = [message.from.0, message.to.0 + self.nodes];
        let [up, down] = links.map(|link| self.links[link as usize].bits_per_ns);
        message.line_ns as f64 * up <= BRIEF_NS as f64 * down
            && !links.into_iter().any(|link| self.is_full(link))
            && !self.is_busy(message.from.index(), message.connection())
            && self
                .control
                .as_deref_mut()
                .is_some_and(|(windows, _)| windows.pass_at_once(message, start_ns, route))
    }

    /// A datagram or a single packet leaves a node until `finish_ns`, alone on the link for `line_ns`.
    #[inline]
    pub fn send_ahead(&mut self, node: usize, now_ns: u64, line_ns: u64, finish_ns: u64) {
        self.links[node].datagrams_ns = finish_ns;
        self.interrupt(node, now_ns, line_ns);
    }

    /// A datagram comes in, alone on the link for `line_ns`.
    pub fn receive_datagram(&mut self, node: usize, now_ns: u64, line_ns: u64) {
        let link = node + self.nodes as usize;
        if !self.links[link].flows.is_empty() {
            // On a half-full link, streams pause for half of that time.
            let part = (self.links[link].load / self.links[link].bits_per_ns).clamp(0.0, 1.0);
            self.interrupt(link, now_ns, (line_ns as f64 * part) as u64);
        }
    }

    /// Pauses the streams on a link for `held_ns`.
    fn interrupt(&mut self, link: usize, now_ns: u64, held_ns: u64) {
        for flow in &self.links[link].flows {
            let stream = &mut self.streams[flow.stream as usize];
            stream.advance(now_ns);
            stream.at_ns += held_ns;
        }
    }

    fn begin(&mut self, now_ns: u64, message: Outgoing, route: ConnectionLimits, queue: Queue) {
        // Behind the datagrams that are there already.
        let start_ns = now_ns.max(self.links[message.from.index()].datagrams_ns);
        let links = [message.from.0, message.to.0 + self.nodes];
        let stream = Stream {
            rate: 0.0,
            // The time on the link includes headers.
            left_bits: message.line_ns.max(1) as f64 * self.links[links[0] as usize].bits_per_ns,
            at_ns: start_ns,
            due_ns: 0,
            links,
            rate_cap: f64::INFINITY,
            weight: 1.0,
            start_ns,
            from: message.from,
            is_live: true,
            message,
            queue,
        };
        let index = match self.free.pop() {
            Some(index) => {
                self.streams[index as usize] = stream;
                index
            }
            None => {
                self.streams.push(stream);
                (self.streams.len() - 1) as u32
            }
        };
        if let Some((windows, all)) = self.control.as_deref_mut() {
            let stream = &mut self.streams[index as usize];
            let slower =
                self.links[links[0] as usize].bits_per_ns.min(self.links[links[1] as usize].bits_per_ns);
            let progress = windows.begin(&message, start_ns, &route, stream.left_bits, slower);
            stream.left_bits = progress.bits();
            // Above both links' rates a cap has no effect, and an infinite one would spoil their loads.
            (stream.rate_cap, stream.weight) =
                (progress.rate_cap().min(RATE_MAX * slower), progress.weight());
            all.resize(all.len().max(index as usize + 1), progress);
            all[index as usize] = progress;
        }
        let Stream { rate_cap, weight, .. } = self.streams[index as usize];
        let level_cap = rate_cap / weight;
        self.links[links[0] as usize].flows.push(FlowRef {
            stream: index,
            other: links[1],
            level_cap,
            weight,
        });
        self.links[links[1] as usize].flows.push(FlowRef {
            stream: index,
            other: links[0],
            level_cap,
            weight,
        });
        self.begun.push(index);
    }

    /// A stream has finished a stage. Returns whether it continues with another.
    fn next_stage(&mut self, index: u32, now_ns: u64) -> bool {
        let Some((windows, all)) = self.control.as_deref_mut() else { return false };
        let (stream, progress) = (&mut self.streams[index as usize], &mut all[index as usize]);
        let [up, down] = stream.links.map(|link| self.links[link as usize].bits_per_ns);
        if !windows.advance(&stream.message, progress, now_ns, up) {
            return false;
        }
        (stream.left_bits, stream.at_ns, stream.due_ns) = (progress.bits(), now_ns, 0);
        self.changed.push(index);
        let (rate_cap, weight) = (progress.rate_cap().min(RATE_MAX * up.min(down)), progress.weight());
        // A stream that a link holds back keeps its share until its window has changed noticeably.
        let is_held = stream.rate < stream.rate_cap && stream.rate < rate_cap;
        if is_held && (weight / stream.weight - 1.0).abs() < WEIGHT_TOLERANCE {
            return true;
        }
        self.set_limits(index, rate_cap, weight);
        self.begun.push(index);
        true
    }

    fn set_limits(&mut self, index: u32, rate_cap: f64, weight: f64) {
        let stream = &mut self.streams[index as usize];
        (stream.rate_cap, stream.weight) = (rate_cap, weight);
        for link in stream.links {
            let flow = self.links[link as usize].flows.iter_mut().find(|flow| flow.stream == index);
            let flow = flow.expect("both links know the stream");
            (flow.level_cap, flow.weight) = (rate_cap / weight, weight);
        }
    }

    fn remove(&mut self, index: u32) -> (Outgoing, u64) {
        let stream = &mut self.streams[index as usize];
        stream.is_live = false;
        let (links, rate, ended) = (stream.links, stream.rate, (stream.message, stream.start_ns));
        for link in links {
            let Link { flows, load, .. } = &mut self.links[link as usize];
            let place = flows.iter().position(|flow| flow.stream == index);
            flows.swap_remove(place.expect("both lines know the stream"));
            // An empty link discards rounding errors.
            *load = if flows.is_empty() { 0.0 } else { *load - rate };
        }
        self.free.push(index);
        self.touched.extend(links);
        ended
    }

    /// Whether the link's streams compete for it.
    fn is_full(&self, link: u32) -> bool {
        self.levels[link as usize] < self.links[link as usize].bits_per_ns || self.is_overloaded(link)
    }

    /// The link's streams have more than its rate, beyond rounding.
    fn is_overloaded(&self, link: u32) -> bool {
        self.links[link as usize].load > self.links[link as usize].bits_per_ns * (1.0 + 1e-9)
    }

    /// The rate of a link's streams that nothing else limits.
    fn level(&mut self, link: u32) -> f64 {
        let flows = &self.links[link as usize].flows;
        self.limits.clear();
        let limit = |flow: &FlowRef| (lower(self.levels[flow.other as usize], flow.level_cap), flow.weight);
        self.limits.extend(flows.iter().map(limit));
        let mut left = self.links[link as usize].bits_per_ns;
        let mut weights: f64 = flows.iter().map(|stream| stream.weight).sum();
        // Sorting is needed only if the link limits some of its streams and not others.
        if !flows.is_empty() && self.limits.iter().all(|(limit, _)| *limit >= left / weights) {
            return left / weights;
        }
        if self.limits.iter().map(|(limit, weight)| limit * weight).sum::<f64>() < left * (1.0 - 1e-6) {
            return left;
        }
        // Streams count in ascending order up to the first that the link holds back, which mostly is the first from its old level on.
        let (old, mut below) = (self.levels[link as usize], 0);
        for place in 0..self.limits.len() {
            let is_below = self.limits[place].0 < old;
            self.limits.swap(place, below);
            below += usize::from(is_below);
        }
        let (low, high) = self.limits.split_at_mut(below);
        // Positive numbers have the order of their bits.
        let order = |limit: &(f64, f64)| u128::from(limit.0.to_bits()) << 64 | u128::from(limit.1.to_bits());
        let mut holds_back = |&(limit, weight): &(f64, f64)| {
            let share = left / weights.max(weight);
            (left, weights) = (left - limit * weight, weights - weight);
            (limit >= share).then_some(share)
        };
        let mut among = |limits: &mut [(f64, f64)], first_suffices: bool| {
            let least = first_suffices
                .then(|| (0..limits.len()).min_by_key(|place| order(&limits[*place])))
                .flatten();
            least.inspect(|least| limits.swap(0, *least));
            let (first, rest) = limits.split_at_mut(usize::from(least.is_some()));
            first.iter().find_map(&mut holds_back).or_else(|| {
                rest.sort_unstable_by_key(order);
                rest.iter().find_map(&mut holds_back)
            })
        };
        // If there is none, all streams are limited elsewhere.
        among(low, false).or_else(|| among(high, true)).unwrap_or(self.links[link as usize].bits_per_ns)
    }

    /// Whether a link that is not overloaded would be so at a level [`TOLERANCE`] above its own. Then [`MaxMin::level`] would find
    /// one in between. Most links are in this state, and a few of their streams prove it.
    fn is_nearly_level(&self, link: u32) -> bool {
        // Far more than rounding, so that no case is decided otherwise than by the level itself.
        const MARGIN: f64 = 1e-6;
        let (Link { bits_per_ns, load, flows, .. }, level) =
            (&self.links[link as usize], self.levels[link as usize]);
        let (higher, mut room) =
            (level * (1.0 + TOLERANCE * (1.0 - MARGIN)), bits_per_ns * (1.0 + MARGIN) - load);
        flows.iter().any(|flow| {
            let limit = lower(self.levels[flow.other as usize], flow.level_cap);
            room -= flow.weight * (lower(limit, higher) - lower(limit, level));
            room < 0.0
        })
    }

    /// Whether [`MaxMin::settle`] and [`MaxMin::expect`] have nothing to do.
    #[inline(always)]
    pub fn is_settled(&self) -> bool {
        self.begun.is_empty() & self.touched.is_empty() & self.changed.is_empty()
    }

    /// Recomputes the levels where streams started or ended, and propagates the changes.
    pub fn settle(&mut self, now_ns: u64) {
        // New streams first get the current levels, which reveals overloaded links.
        for place in 0..self.begun.len() {
            let index = self.begun[place];
            self.set_rate(index, now_ns);
            self.touched.extend(self.streams[index as usize].links);
        }
        self.begun.clear();
        let mut work = std::mem::take(&mut self.work);
        work.clear();
        for place in 0..self.touched.len() {
            let link = self.touched[place];
            if !self.links[link as usize].is_queued && self.is_full(link) {
                self.links[link as usize].is_queued = true;
                work.push(link);
            }
        }
        self.touched.clear();
        let first = work.len();
        let mut next = 0;
        while let Some(&link) = work.get(next) {
            next += 1;
            self.links[link as usize].is_queued = false;
            let Link { load, bits_per_ns, .. } = self.links[link as usize];
            if (load - bits_per_ns).abs() < self.load_tolerance * bits_per_ns {
                continue;
            }
            let (old, may_stay) = (self.levels[link as usize], next > first && !self.is_overloaded(link));
            let stays = |level: f64| may_stay && (level - old).abs() <= TOLERANCE * old;
            if may_stay && self.is_nearly_level(link) {
                debug_assert!(!cfg!(test) || stays(self.level(link)));
                continue;
            }
            self.prefetch_streams_of(link as usize);
            let level = self.level(link);
            if stays(level) {
                continue;
            }
            self.levels[link as usize] = level;
            for place in 0..self.links[link as usize].flows.len() {
                let FlowRef { stream, other, .. } = self.links[link as usize].flows[place];
                let matters = self.set_rate(stream, now_ns) && !self.links[other as usize].is_queued;
                // Relieving an overloaded link only lowers rates, which overloads no other: this ends.
                if matters && self.is_full(other) && (work.len() < LINKS_MAX || self.is_overloaded(other)) {
                    self.links[other as usize].is_queued = true;
                    work.push(other);
                }
            }
        }
        self.work = work;
    }

    /// Returns whether the stream's rate changed.
    fn set_rate(&mut self, index: u32, now_ns: u64) -> bool {
        let stream = &mut self.streams[index as usize];
        let [up, down] = stream.links;
        let level = lower(self.levels[up as usize], self.levels[down as usize]);
        let rate = lower(level * stream.weight, stream.rate_cap);
        if rate == stream.rate {
            return false;
        }
        let more = rate - stream.rate;
        self.links[up as usize].load += more;
        self.links[down as usize].load += more;
        stream.advance(now_ns);
        stream.rate = rate;
        self.changed.push(index);
        true
    }

    /// Takes the events to schedule: stream, its sender, and time.
    #[inline]
    pub fn expect(&mut self, mut f: impl FnMut(u32, NodeId, u64)) {
        for index in self.changed.drain(..) {
            let stream = &mut self.streams[index as usize];
            let ends_ns = stream.ends_ns();
            // An event that fires too early is rescheduled.
            if stream.is_live && (stream.due_ns == 0 || ends_ns < stream.due_ns) {
                stream.due_ns = ends_ns;
                f(index, stream.from, ends_ns);
            }
        }
    }

    /// Handles a stream's event, and returns its message if it finishes now. [`MaxMin::settle`] must follow.
    #[inline]
    pub fn end(&mut self, index: u32, now_ns: u64) -> Option<Ended> {
        let stream = &mut self.streams[index as usize];
        if !stream.is_live || stream.due_ns != now_ns {
            return None;
        }
        if stream.ends_ns() > now_ns {
            stream.due_ns = 0;
            self.changed.push(index);
            return None;
        }
        if self.next_stage(index, now_ns) {
            return None;
        }
        let progress = self.progress(index);
        let controlled = progress.map(|progress| Controlled {
            alone_ns: progress.alone_ns as u64,
            window_bytes: progress.window_bytes() as u64,
            dropped_ns: progress.retransmission_ns() as u64,
        });
        let (ended, mut queue) = (self.remove(index), self.streams[index as usize].queue);
        if let Some((message, route)) = self.queues.pop(&mut queue, now_ns) {
            self.begin(now_ns, message, route, queue);
        }
        Some(Ended { message: ended.0, start_ns: ended.1, controlled })
    }

    fn progress(&self, index: u32) -> Option<&WindowProgress> {
        self.control.as_deref().map(|(_, all)| &all[index as usize])
    }

    /// The bits of a stream that follow its stage.
    fn rest_bits(&self, index: u32) -> f64 {
        self.progress(index).map_or(0.0, WindowProgress::rest_bits)
    }

    /// When a node's uplink would have sent all that it has, had it nothing else to wait for, ns; 0: it has nothing.
    #[inline]
    pub fn free_ns(&self, node: usize, now_ns: u64) -> u64 {
        let Link { flows, datagrams_ns, .. } = &self.links[node];
        if flows.is_empty() {
            return 0;
        }
        let sending_ns: u64 = flows.iter().map(|flow| self.left_ns(node, flow.stream, now_ns)).sum();
        now_ns.max(*datagrams_ns) + sending_ns + self.queues.backlog_ns(node)
    }

    /// The time that the rest of a node's stream takes at the uplink's full rate, ns.
    fn left_ns(&self, node: usize, index: u32, now_ns: u64) -> u64 {
        let left_bits = self.streams[index as usize].left_bits_at(now_ns) + self.rest_bits(index);
        (left_bits / self.links[node].bits_per_ns).round() as u64
    }

    /// Visits a node's messages, each with the time that its rest takes at the uplink's full rate, ns.
    pub fn unsent(&self, node: usize, now_ns: u64, mut f: impl FnMut(&Outgoing, u64)) {
        for flow in &self.links[node].flows {
            let stream = &self.streams[flow.stream as usize];
            f(&stream.message, self.left_ns(node, flow.stream, now_ns));
            self.queues.of(stream.queue).for_each(|message| f(message, message.line_ns));
        }
    }

    /// The earliest first bit of the messages being sent, ns.
    pub fn oldest_start_ns(&self) -> Option<u64> {
        self.streams.iter().filter(|stream| stream.is_live).map(|stream| stream.start_ns).min()
    }

    /// A node's links have other rates from now on, bit/s.
    pub fn change(&mut self, node: usize, now_ns: u64, rates: [u64; 2]) {
        let links = [node as u32, node as u32 + self.nodes];
        // Queued messages are measured by their time on the link.
        let stretch = self.links[node].bits_per_ns * 1e9 / rates[0] as f64;
        let later = |at_ns: u64, from_ns: u64, stretch: f64| {
            at_ns.min(from_ns) + (at_ns.saturating_sub(from_ns) as f64 * stretch).ceil() as u64
        };
        // A stream pauses first for what goes ahead on its uplink, then for datagrams on its downlink. Each wait
        // follows the rate of its own link.
        let ahead_ns = self.links[node].datagrams_ns.max(now_ns);
        self.links[node].datagrams_ns = later(ahead_ns, now_ns, stretch);
        for flow in &self.links[node].flows {
            let stream = &mut self.streams[flow.stream as usize];
            stream.advance(now_ns);
            stream.at_ns = self.links[node].datagrams_ns + stream.at_ns.saturating_sub(ahead_ns);
            stream.start_ns = later(stream.start_ns, now_ns, stretch);
            stream.message.line_ns = later(stream.message.line_ns, 0, stretch);
            self.queues.stretch(stream.queue, stretch);
            self.changed.push(flow.stream);
        }
        let stretch = self.links[links[1] as usize].bits_per_ns * 1e9 / rates[1] as f64;
        for flow in &self.links[links[1] as usize].flows {
            let stream = &mut self.streams[flow.stream as usize];
            stream.at_ns =
                later(stream.at_ns, self.links[flow.other as usize].datagrams_ns.max(now_ns), stretch);
            self.changed.push(flow.stream);
        }
        for (link, bps) in links.into_iter().zip(rates) {
            self.links[link as usize].bits_per_ns = bps as f64 / 1e9;
            self.levels[link as usize] = bps as f64 / 1e9;
            for place in 0..self.links[link as usize].flows.len() {
                let FlowRef { stream, other, .. } = self.links[link as usize].flows[place];
                self.set_rate(stream, now_ns);
                self.touched.push(other);
            }
        }
        self.touched.extend(links);
        self.settle(now_ns);
    }

    /// Returns the unsent messages of a node that fails.
    pub fn fail(&mut self, node: usize, now_ns: u64) -> Vec<Outgoing> {
        let (mut lost, mut queues) = (Vec::new(), Vec::new());
        self.links[node].datagrams_ns = 0;
        while let Some(flow) = self.links[node].flows.first().copied() {
            lost.push(self.remove(flow.stream).0);
            queues.push((flow.other, self.streams[flow.stream as usize].queue));
        }
        self.control.iter_mut().for_each(|control| control.0.forget(node));
        queues.sort_by_key(|(downlink, _)| *downlink);
        for (_, mut queue) in queues {
            lost.extend(std::iter::from_fn(|| self.queues.withdraw(&mut queue, |_| true)));
        }
        self.settle(now_ns);
        lost
    }

    /// Visits the messages being sent, with the times of the first bit (0 while queued on the connection) and of the last if nothing
    /// else is added, ns.
    pub fn visit(&self, mut f: impl FnMut(&Outgoing, u64, u64)) {
        for (index, stream) in (0..).zip(&self.streams).filter(|(_, stream)| stream.is_live) {
            let rest_ns = (self.rest_bits(index) / stream.rate) as u64;
            f(&stream.message, stream.start_ns, stream.ends_ns().saturating_add(rest_ns));
        }
        let queued = self
            .streams
            .iter()
            .filter(|stream| stream.is_live)
            .flat_map(|stream| self.queues.of(stream.queue));
        queued.for_each(|message| f(message, 0, u64::MAX));
    }

    pub fn heap_bytes(&self) -> usize {
        let lists: usize = self.links.iter().map(|link| link.flows.capacity() * size_of::<FlowRef>()).sum();
        lists
            + self.links.len() * (size_of::<Link>() + size_of::<f64>())
            + self.queues.heap_bytes()
            + self.streams.capacity() * size_of::<Stream>()
            + self.control.as_deref().map_or(0, |(windows, all)| {
                windows.heap_bytes() + all.capacity() * size_of::<WindowProgress>()
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::message::Channel;
    use sim_model::kernel::random::{Purpose, draw, unit_f64};

    /// Progressive filling: all rates rise together until a link is full or a window limits; those streams stay.
    fn exact(net: &MaxMin) -> Vec<f64> {
        let live: Vec<usize> = (0..net.streams.len()).filter(|s| net.streams[*s].is_live).collect();
        let mut rates = vec![0.0; net.streams.len()];
        let mut rising = live.clone();
        let mut left = net.links.iter().map(|link| link.bits_per_ns).collect::<Vec<_>>();
        while !rising.is_empty() {
            let mut count = vec![0.0; net.links.len()];
            rising.iter().for_each(|s| net.streams[*s].links.iter().for_each(|l| count[*l as usize] += 1.0));
            let by_link = left.iter().zip(&count).filter(|(_, n)| **n > 0.0).map(|(left, n)| left / n);
            let by_window = rising.iter().map(|s| net.streams[*s].rate_cap - rates[*s]);
            let step = by_link.chain(by_window).fold(f64::INFINITY, f64::min).max(0.0);
            for stream in &rising {
                rates[*stream] += step;
                net.streams[*stream].links.iter().for_each(|link| left[*link as usize] -= step);
            }
            let goes_on = |s: &usize| {
                let has_room =
                    |link: &u32| left[*link as usize] > 1e-12 * net.links[*link as usize].bits_per_ns;
                net.streams[*s].links.iter().all(has_room) && net.streams[*s].rate_cap - rates[*s] > 1e-12
            };
            rising.retain(goes_on);
        }
        rates
    }

    const FREE: ConnectionLimits = ConnectionLimits { round_trip_ns: 1, loss_ppm: 0, is_cold: false };

    fn message([from, to]: [u32; 2], line_ns: u64) -> Outgoing {
        let (from, to) = (NodeId(from), NodeId(to));
        Outgoing {
            from,
            to,
            aux: 0,
            payload: 0,
            bytes: 0,
            line_ns,
            is_datagram: false,
            channel: Channel::PeerToPeer,
        }
    }

    #[test]
    fn streams_stand_still_while_datagrams_pass() {
        // 0 and 1 send to 2, whose link is as fast as both together.
        let mut net = MaxMin::new([8_000_000, 8_000_000, 16_000_000].into_iter().map(|bps| [bps; 2]));
        net.add(0, message([0, 2], 100_000_000), FREE, Queueing::InOrder);
        net.settle(0);
        let ends_ms = |net: &MaxMin| net.streams.iter().map(|s| s.ends_ns() / 1_000_000).collect::<Vec<_>>();
        // On a full link as long as they take, on one that is half full half as long.
        net.send_ahead(0, 20_000_000, 30_000_000, 50_000_000);
        assert_eq!(ends_ms(&net), [130]);
        net.receive_datagram(2, 60_000_000, 10_000_000);
        assert_eq!(ends_ms(&net), [135]);
        // A stream that starts meanwhile waits behind them.
        net.send_ahead(1, 60_000_000, 40_000_000, 100_000_000);
        net.add(70_000_000, message([1, 2], 50_000_000), FREE, Queueing::InOrder);
        net.settle(70_000_000);
        assert_eq!(ends_ms(&net), [135, 150]);
        net.receive_datagram(2, 110_000_000, 10_000_000);
        assert_eq!(ends_ms(&net), [145, 160]);
        // Faster links send datagrams sooner, and a failing node drops them.
        net.send_ahead(0, 110_000_000, 100_000_000, 210_000_000);
        assert_eq!(ends_ms(&net), [245, 160]);
        net.add(120_000_000, message([0, 1], 50_000_000), FREE, Queueing::InOrder);
        net.settle(120_000_000);
        assert_eq!(net.streams[2].start_ns, 210_000_000);
        net.change(0, 130_000_000, [80_000_000; 2]);
        assert_eq!(net.streams[2].start_ns, 138_000_000);
        // The 10 ms for which the first stream waits at its receiver stay.
        assert_eq!((net.links[0].datagrams_ns, net.streams[0].at_ns), (138_000_000, 148_000_000));
        net.fail(0, 131_000_000);
        assert_eq!(net.links[0].datagrams_ns, 0);
    }

    #[test]
    fn an_uplink_is_free_after_all_that_it_still_has_to_send() {
        const MS: u64 = 1_000_000;
        let mut net = MaxMin::new([[8_000_000; 2]; 3].into_iter());
        let (kept, expiring) = (Queueing::InOrder, Queueing::Until(0));
        let messages =
            [(1, 10, kept), (1, 20, expiring), (1, 40, kept), (2, 80, kept), (2, 160, kept), (2, 320, kept)];
        for (to, line_ms, queueing) in messages {
            net.add(0, Outgoing { bytes: 1, ..message([0, to], line_ms * MS) }, FREE, queueing);
        }
        net.settle(0);
        assert_eq!([0, 1].map(|node| net.free_ns(node, 0)), [630 * MS, 0]);
        assert!(net.withdraw(0, 2, 0, |queued| queued.line_ns == 160 * MS).is_some());
        assert_eq!(net.free_ns(0, 0), 470 * MS);
        // The first message shares the uplink and ends after 20 ms, when the one behind it has expired.
        net.streams[0].due_ns = 20 * MS;
        assert!(net.end(0, 20 * MS).is_some());
        net.settle(20 * MS);
        assert_eq!(net.free_ns(0, 20 * MS), (20 + 40 + 70 + 320) * MS);
        net.change(0, 20 * MS, [16_000_000; 2]);
        assert_eq!(net.free_ns(0, 20 * MS), (20 + 215) * MS);
        assert_eq!(net.fail(0, 20 * MS).len(), 3);
        net.add(30 * MS, message([0, 1], 5 * MS), FREE, kept);
        net.settle(30 * MS);
        assert_eq!(net.free_ns(0, 30 * MS), 35 * MS);
    }

    #[test]
    fn a_link_is_shared_anew_only_when_its_load_leaves_the_tolerance() {
        let mut net = MaxMin::new([[1_000_000_000; 2]; 30].into_iter());
        let join = |net: &mut MaxMin, to: u32| {
            net.add(0, message([0, to], 1_000_000), FREE, Queueing::InOrder);
            net.settle(0);
            (net.links[0].load * 100.0).round()
        };
        (1..=20).for_each(|to| assert_eq!(join(&mut net, to), 100.0));
        net.load_tolerance = 0.12;
        // Each stream has 5 % of the link, and then 1/23 of it.
        assert_eq!([21, 22, 23].map(|to| join(&mut net, to)), [105.0, 110.0, 100.0]);
        let leave = |stream: u32| {
            net.remove(stream);
            net.settle(0);
            (net.links[0].load * 100.0).round()
        };
        assert_eq!([0, 1, 2].map(leave), [96.0, 91.0, 100.0]);
    }

    /// The relative errors of single streams' rates under random traffic, sorted. No link may be overloaded meanwhile.
    fn errors(seed: u64, nodes: u64) -> Vec<f64> {
        let random = |k: u64, n: u64| draw(seed, Purpose::STATISTICS, k, n);
        let rates =
            (0..nodes).map(|n| [25, 50, 1_000].map(|mbps| mbps * 1_000_000)[(random(1, n) % 3) as usize]);
        let mut net = MaxMin::new(rates.map(|up| [up, 2 * up]));
        let (mut now, mut errors) = (0, Vec::new());
        for step in 0..6_000_u64 {
            now += 1_000_000;
            let [from, to] = [2, 3].map(|k| (random(k, step) % nodes) as u32);
            if from != to {
                let line_ns = 5_000_000 + random(4, step) % 200_000_000;
                net.add(now, message([from, to], line_ns), FREE, Queueing::InOrder);
                if let Some(index) = net.begun.last().copied().filter(|_| step % 4 == 0) {
                    net.set_limits(index, 0.02 * unit_f64(random(5, step)) + 0.001, 1.0);
                }
                net.settle(now);
            }
            // What ends until the next step.
            while let Some((index, at)) = (0..net.streams.len() as u32)
                .filter(|s| net.streams[*s as usize].is_live)
                .map(|s| (s, net.streams[s as usize].ends_ns()))
                .min_by_key(|(s, at)| (*at, *s))
                .filter(|(_, at)| *at < now + 1_000_000)
            {
                net.streams[index as usize].due_ns = at;
                assert!(net.end(index, at).is_some());
                net.settle(at);
            }
            if step % 50 == 0 && step > 500 {
                let live = exact(&net).into_iter().zip(&net.streams).filter(|(_, stream)| stream.is_live);
                errors.extend(live.map(|(exact, stream)| (stream.rate / exact - 1.0).abs()));
                for Link { flows, bits_per_ns: capacity, .. } in &net.links {
                    let load: f64 = flows.iter().map(|flow| net.streams[flow.stream as usize].rate).sum();
                    assert!(load <= capacity * (1.0 + 1e-8), "{load} on a link of {capacity}");
                }
            }
        }
        errors.sort_by(f64::total_cmp);
        errors
    }

    #[test]
    fn every_stream_is_within_one_percent_of_progressive_filling_and_no_link_is_overloaded() {
        for (seed, nodes) in [(5, 200), (6, 60), (7, 500)] {
            let errors = errors(seed, nodes);
            assert!(errors.len() > 10_000);
            let worst = errors[errors.len() - 1];
            assert!(worst <= 0.01, "{nodes} nodes: {worst}");
        }
    }
}
