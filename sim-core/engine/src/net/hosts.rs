//! The machines behind the links: they pause, spend CPU time on messages, and execute at a speed that varies.
//!
//! **Captures.** A host pauses once in every period, at a random time and for a log-normal duration, and takes no message meanwhile.
//! The first copy of an item and every direct message then cost CPU time on one core, first come first served. Messages are delivered in
//! the order of their arrival, so control messages wait behind them although they cost nothing. This work preempts
//! execution, which gets the cores that the last second's messages have left. Each execution also has a log-normal factor, and each
//! machine a lasting speed, which `host_speeds` draws.
//!
//! **Leaves out.** The CPU time of sending and of control messages; duplicates of what a node has, which pass its host; pauses of timers
//! and of work in progress; correlation between pauses and execution, and between nodes. A parallel engine counts as using all its
//! cores, even for a block that leaves some idle, so messages slow it slightly too much.
//!
//! **Parameters.** [`HostModel`]. **Checked against** closed forms in `tests/it/hosts.rs`.

use super::host_speeds::{self, sigma};
use crate::kernel::prefetch::prefetch_wide;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw, draw_pair, log_normal, uniform_below};
use sim_model::kernel::sorted::SortedMap;
use sim_model::net::hosts::{HostModel, HostRule};
use sim_model::net::params::HardwareClass;
use sim_model::net::selection::{Candidate, ClassLabel, Selector};

const SECOND_NS: u64 = 1_000_000_000;
/// A pause lasts at most this many periods, so that older periods need no draw.
const PAUSE_PERIODS_MAX: u64 = 63;
/// An execution has a new factor for every second of its work, and at most this many.
const FACTORS_MAX: u64 = 64;
const FACTOR_MAX: f64 = 100.0;
/// The share of the cores that messages always leave to execution.
const CORES_LEFT_MIN: f64 = 0.1;

/// What the nodes with one rule and one hardware class share.
#[derive(Clone, Copy, Debug)]
struct Kind {
    rule: HostRule,
    pause_sigma: f64,
    execution_sigma: f64,
    cores: u32,
    speed_ppm: u64,
}

#[derive(Clone, Debug, Default)]
#[repr(align(64))]
struct Host {
    kind: u32,
    /// The first period whose pause has not begun, and a time before which it will not, ns.
    period: u64,
    next_pause_ns: u64,
    paused_until_ns: u64,
    /// When one core is free, and when each further busy one is, ns. Mostly there is none, and the list's memory is not touched.
    first_free_ns: u64,
    free_ns: Vec<u64>,
    /// The last second in which messages came, and their CPU time in it and in the one before, ns.
    second: u64,
    work_ns: [u64; 2],
}

impl Host {
    fn turn_to(&mut self, second: u64) {
        match second - self.second {
            0 => {}
            1 => self.work_ns = [0, self.work_ns[0]],
            _ => self.work_ns = [0; 2],
        }
        self.second = second;
    }
}

/// The state of every machine's host. The times that it is asked about never decrease for one node.
#[derive(Clone, Debug)]
pub(crate) struct Hosts {
    seed: u64,
    kinds: Vec<Kind>,
    hosts: Vec<Host>,
    /// See [`host_speeds::speeds_ppm`]; empty if all machines are equal.
    speeds_ppm: Vec<u64>,
    /// The longest time for which a message has waited for a core, ns.
    pub longest_wait_ns: u64,
}

impl Hosts {
    /// The hosts of `nodes`, whose classes are positions in `hardware` and `labels`.
    pub fn new(
        seed: u64,
        model: &HostModel,
        hardware: &[&HardwareClass],
        labels: &[ClassLabel],
        nodes: &[Candidate],
    ) -> Self {
        let select = |scope| Selector::from(scope).select(seed, labels, nodes);
        let classes: Vec<_> = model.classes.iter().map(|(scope, class)| (select(*scope), *class)).collect();
        let (mut kinds, mut known) = (Vec::new(), SortedMap::new());
        let hosts = nodes.iter().map(|node| node.class).enumerate().map(|(node, class)| {
            let matching = classes.iter().filter(|(selected, _)| selected[node]);
            let rule = matching.fold(model.all, |rule, (_, class)| rule.with(*class));
            let kind = *known.entry((rule, class)).or_insert_with(|| {
                kinds.push(Kind {
                    rule,
                    pause_sigma: sigma(rule.pause_p90_ppm),
                    execution_sigma: sigma(rule.execution_p90_ppm),
                    cores: hardware[class].cores.max(1),
                    speed_ppm: hardware[class].speed_ppm.max(1),
                });
                kinds.len() as u32 - 1
            });
            Host { kind, next_pause_ns: if rule.pauses() { 0 } else { u64::MAX }, ..Host::default() }
        });
        let hosts: Vec<Host> = hosts.collect();
        let machine_p90_ppm = |node: usize| kinds[hosts[node].kind as usize].rule.machine_p90_ppm;
        let speeds_ppm = host_speeds::speeds_ppm(seed, nodes, hardware, labels, machine_p90_ppm);
        Self { seed, kinds, hosts, speeds_ppm, longest_wait_ns: 0 }
    }

    /// A node's lasting speed relative to its hardware class, parts per million.
    pub fn speed_ppm(&self, node: NodeId) -> u64 {
        self.speeds_ppm.get(node.index()).copied().unwrap_or(1_000_000)
    }

    /// When a node next takes messages, from `now_ns` on.
    #[inline]
    pub fn awake_ns(&mut self, node: NodeId, now_ns: u64) -> u64 {
        if self.hosts[node.index()].next_pause_ns <= now_ns {
            self.draw_pauses(node, now_ns);
        }
        now_ns.max(self.hosts[node.index()].paused_until_ns)
    }

    /// Prefetches for a message about to reach a node.
    #[inline(always)]
    pub fn prefetch(&self, node: NodeId) {
        prefetch_wide(&self.hosts, node.index());
    }

    /// Draws the pauses that have begun by `now_ns`.
    #[inline(never)]
    fn draw_pauses(&mut self, node: NodeId, now_ns: u64) {
        let host = &mut self.hosts[node.index()];
        let Kind { rule, pause_sigma, .. } = &self.kinds[host.kind as usize];
        let every_ns = rule.pause_every_ns.max(1);
        host.period = host.period.max((now_ns / every_ns).saturating_sub(PAUSE_PERIODS_MAX));
        loop {
            let [start, length] = draw_pair(self.seed, Purpose::HOST, node.0.into(), host.period);
            host.next_pause_ns = host.period * every_ns + uniform_below(start, every_ns);
            if host.next_pause_ns > now_ns {
                break;
            }
            let pause_ns = log_normal(length, rule.pause_ns as f64, *pause_sigma) as u64;
            let end_ns = host.next_pause_ns + pause_ns.min(PAUSE_PERIODS_MAX * every_ns);
            (host.paused_until_ns, host.period) = (host.paused_until_ns.max(end_ns), host.period + 1);
        }
    }

    /// Gives a core the work for `messages` of `bytes` in total, which arrived at `now_ns`. Returns when it is done, ns.
    pub fn work(&mut self, node: NodeId, now_ns: u64, messages: u64, bytes: u64) -> u64 {
        let Kind { rule, speed_ppm, .. } = &self.kinds[self.hosts[node.index()].kind as usize];
        if !rule.charges() {
            return self.awake_ns(node, now_ns);
        }
        let reference_fs =
            messages as f64 * rule.per_message_ns as f64 * 1e6 + bytes as f64 * rule.per_mb_ns as f64;
        // Rounded by hand, because `round` is a function call on baseline x86-64.
        let exact_ns = reference_fs / *speed_ppm as f64;
        let work_ns = (exact_ns as u64).saturating_add(u64::from(exact_ns - (exact_ns as u64) as f64 >= 0.5));
        self.run(node, now_ns, work_ns)
    }

    /// Gives a core the work of a message or of a step, which is ready at `now_ns`. Returns when it is done, ns.
    #[inline]
    pub fn run(&mut self, node: NodeId, now_ns: u64, work_ns: u64) -> u64 {
        let ready_ns = self.awake_ns(node, now_ns);
        let host = &mut self.hosts[node.index()];
        let cores = &self.kinds[host.kind as usize].cores;
        host.turn_to(now_ns / SECOND_NS);
        host.work_ns[0] = host.work_ns[0].saturating_add(work_ns);
        // Far beyond the end of any run, and far from overflowing.
        let after = |start_ns: u64| start_ns.saturating_add(work_ns).min(1 << 62);
        if host.first_free_ns <= ready_ns && host.free_ns.is_empty() {
            host.first_free_ns = after(ready_ns);
            return host.first_free_ns;
        }
        host.free_ns.push(host.first_free_ns);
        host.free_ns.retain(|free_ns| *free_ns > ready_ns);
        if host.free_ns.len() < *cores as usize {
            host.free_ns.push(ready_ns);
        }
        let first_ns = host.free_ns.iter_mut().min().expect("a machine has a core");
        self.longest_wait_ns = self.longest_wait_ns.max(*first_ns - ready_ns);
        *first_ns = after(*first_ns);
        let done_ns = *first_ns;
        host.first_free_ns = host.free_ns.pop().unwrap_or(done_ns);
        done_ns
    }

    /// The node goes down and drops its work.
    pub fn fail(&mut self, node: NodeId) {
        let host = &mut self.hosts[node.index()];
        (host.first_free_ns, host.free_ns, host.work_ns) = (0, Vec::new(), [0; 2]);
    }

    /// The duration of an execution that is queued at `now_ns` and would take `ns` on `threads` cores of an ideal machine. Its factor is
    /// the same for the same chain and `number`.
    pub fn execution_ns(
        &mut self,
        node: NodeId,
        now_ns: u64,
        chain: u32,
        number: u64,
        ns: u64,
        threads: u32,
    ) -> u64 {
        let mut factor = 1e6 / self.speed_ppm(node) as f64;
        let host = &mut self.hosts[node.index()];
        let kind = &self.kinds[host.kind as usize];
        if kind.rule.varies() && ns > 0 {
            let (entity, step_ns) =
                ((u64::from(chain) + 1) << 32 | u64::from(node.0), SECOND_NS.max(ns.div_ceil(FACTORS_MAX)));
            let of_step = |step: u64| {
                let bits = draw(self.seed, Purpose::HOST, entity, number * FACTORS_MAX + step);
                step_ns.min(ns - step * step_ns) as f64
                    * log_normal(bits, 1.0, kind.execution_sigma).min(FACTOR_MAX)
            };
            factor *= (0..ns.div_ceil(step_ns)).map(of_step).sum::<f64>() / ns as f64;
        }
        host.turn_to(now_ns / SECOND_NS);
        // The previous second's work is assumed to be spread evenly over it.
        let earlier = 1.0 - (now_ns % SECOND_NS) as f64 / 1e9;
        let busy_cores = (host.work_ns[0] as f64 + earlier * host.work_ns[1] as f64) / 1e9;
        let cores = f64::from(kind.cores.max(threads));
        factor *= (f64::from(threads) / (cores - busy_cores).max(CORES_LEFT_MIN * cores)).max(1.0);
        if factor == 1.0 { ns } else { (ns as f64 * factor).round() as u64 }
    }

    /// The mean of the factor by which a node's executions vary from block to block.
    pub fn mean_execution_factor(&self, node: NodeId) -> f64 {
        let sigma = self.kinds[self.hosts[node.index()].kind as usize].execution_sigma;
        math::exp(sigma * sigma / 2.0)
    }

    pub fn heap_bytes(&self) -> usize {
        let hosts = self.hosts.iter().map(|host| size_of::<Host>() + 8 * host.free_ns.capacity());
        hosts.sum::<usize>() + size_of_val(&self.speeds_ppm[..])
    }
}
