//! The cores on which nodes verify messages: half of each node's, with one queue.

use crate::execution::pipeline::CpuState;
use crate::net::fabric::Fabric;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::params::HardwareClass;
use std::sync::Arc;

/// The queues of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Verifiers {
    /// By hardware class: cores that verify, and their speed in parts per million.
    machines: Arc<[(u64, u64)]>,
    /// By node.
    queues: Vec<CpuState>,
}

impl Verifiers {
    /// Empty queues.
    pub fn new<'a>(hardware: impl Iterator<Item = &'a HardwareClass>, nodes: u32) -> Self {
        Self {
            machines: hardware.map(|class| (u64::from(class.cores / 2).max(1), class.speed_ppm)).collect(),
            queues: vec![CpuState::default(); nodes as usize],
        }
    }

    /// The time that one of a node's cores needs for work of `ns` on the reference core.
    pub fn on_one_core(&self, fabric: &Fabric, node: NodeId, ns: u64) -> SimDuration {
        let speed_ppm = self.machines[fabric.class(node)].1.max(1);
        SimDuration((u128::from(ns) * 1_000_000 / u128::from(speed_ppm)) as u64)
    }

    /// The time that a node's idle cores need for `count` tasks of `each_ns` on the reference core.
    pub fn on_all_cores(&self, fabric: &Fabric, node: NodeId, count: u64, each_ns: u64) -> SimDuration {
        self.on_one_core(fabric, node, each_ns) * count.div_ceil(self.machines[fabric.class(node)].0)
    }

    pub fn backlog(&self, node: NodeId, now: SimTime) -> SimDuration {
        SimDuration(self.queues[node.index()].backlog_ns(now.0))
    }

    /// Queues `count` tasks of `each_ns` on the reference core, and returns when the last is done.
    pub fn run(&mut self, fabric: &Fabric, node: NodeId, now: SimTime, count: u64, each_ns: u64) -> SimTime {
        let (each, cores) = (self.on_one_core(fabric, node, each_ns), self.machines[fabric.class(node)].0);
        // The cores share the queue, but one task does not get done faster than on one of them.
        let (start_ns, end_ns) = self.queues[node.index()].run(now.0, count * each.0 / cores);
        SimTime(end_ns).max(SimTime(start_ns) + each)
    }
}
