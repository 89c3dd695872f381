//! The resources of a node's protocols: the network, the dissemination protocol, the cores and timers.

mod timer;

pub(crate) use timer::{ChainTimer, FleetTimer, MiningTimer, Resumption, SlotTimer, Timer, ViewTimer};

use super::pipeline::CpuState;
use crate::gossip::Dissemination;
use crate::kernel::event::{EventKind, Moment};
use crate::net::fabric::Fabric;
use crate::net::items::ItemHandle;
use crate::net::message::class;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::time::SimDuration;
use thiserror::Error;

/// The subject of a timer: a chain and a number that it assigns, or an item and its sender.
pub type Task = (u32, u32);

/// The resources that a protocol uses: the network, the dissemination protocol and the nodes' cores.
pub struct Host<'a, D> {
    /// Links and queues.
    pub fabric: &'a mut Fabric,
    /// The dissemination protocol.
    pub gossip: &'a mut D,
    /// Each node's execution cores, shared by all chains.
    pub cpus: &'a mut [CpuState],
    /// Tasks with a timer pending.
    pub tasks: &'a mut Tasks,
}

/// Tasks with a pending timer, addressed by handle.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    tasks: Vec<Task>,
    free: Vec<u32>,
}

impl Tasks {
    fn insert(&mut self, task: Task) -> u32 {
        if let Some(index) = self.free.pop() {
            self.tasks[index as usize] = task;
            return index;
        }
        self.tasks.push(task);
        (self.tasks.len() - 1) as u32
    }

    /// The task of a timer that is pending.
    pub fn get(&self, index: u32) -> Task {
        self.tasks[index as usize]
    }

    /// The task of a timer that fired.
    pub fn take(&mut self, index: u32) -> Task {
        self.free.push(index);
        self.tasks[index as usize]
    }

    /// Sets a timer at a node; `task` comes back with it.
    pub(crate) fn set_timer(
        &mut self,
        fabric: &mut Fabric,
        now: Moment,
        delay: SimDuration,
        node: NodeId,
        timer: Timer,
        task: Task,
    ) {
        debug_assert!(timer.has_task() || task.1 == 0, "{timer:?} carries no number");
        let payload = if timer.has_task() { self.insert(task) } else { task.0 };
        fabric.self_event(now, delay, EventKind::new(class::TIMER, timer.code()), node, payload);
    }

    /// The task that was given to [`Tasks::set_timer`], from the payload of the event.
    pub(crate) fn on_fired(&mut self, timer: Timer, payload: u32) -> Task {
        if timer.has_task() { self.take(payload) } else { (payload, 0) }
    }
}

impl<D: Dissemination> Host<'_, D> {
    /// Sets a timer at a node; `task` comes back with it.
    pub(crate) fn set_timer(
        &mut self,
        now: Moment,
        delay: SimDuration,
        node: NodeId,
        timer: impl Into<Timer>,
        task: Task,
    ) {
        self.tasks.set_timer(self.fabric, now, delay, node, timer.into(), task);
    }

    /// Sets a timer of a task at a node, by one of the [network's codes](crate::net::message::timer).
    pub fn task_timer(&mut self, now: Moment, delay_ns: u64, node: NodeId, timer: u8, task: Task) {
        let payload = self.tasks.insert(task);
        self.fabric.self_event(
            now,
            SimDuration(delay_ns),
            EventKind::new(class::TIMER, timer),
            node,
            payload,
        );
    }

    /// Starts to propagate an item that its producer has just created.
    pub fn publish(&mut self, now: Moment, node: NodeId, item: ItemHandle) {
        self.gossip.publish(self.fabric, now, node, item);
    }
}

/// What to do with an item that has just become complete at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PassOn {
    /// Forward it at once.
    Now,
    /// Forward it after a check of this many ns.
    After(u64),
    /// The protocol decides when to forward it.
    Later,
}

/// An error that stops a run.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RunError {
    /// A block could not be executed. Final: the input is at fault.
    #[error("chain {chain}, slot {slot}: {reason}")]
    Execution {
        /// Chain number.
        chain: u32,
        /// Slot of the block.
        slot: u32,
        /// The executor's error.
        reason: String,
    },
    /// Tokens or ether appeared or vanished. Final: the simulator is at fault.
    #[error("chain {chain}, rollup {rollup}: not everything is accounted for: {reason}")]
    Conservation {
        /// Chain number of the fleet.
        chain: u32,
        /// Rollup.
        rollup: u32,
        /// What does not add up.
        reason: String,
    },
    /// A long run could not move its records to disk.
    #[error("cannot write a temporary file in {folder}: {reason}")]
    Storage {
        /// The folder of the file.
        folder: String,
        /// The operating system's error.
        reason: String,
    },
    /// A dissemination extension did something impossible.
    #[error("{reason}")]
    Dissemination {
        /// The extension, the node and what it did.
        reason: String,
    },
}
