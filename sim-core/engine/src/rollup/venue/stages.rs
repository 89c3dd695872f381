//! The time that a fleet's blocks take on its sequencers and followers, by stage, and the machines' queues of unwritten blocks.

use super::busy::BusyTime;
use super::context::CpuWork;
use crate::execution::backlog::Backlog;
use crate::execution::pipeline::CpuState;
use sim_model::execution::stages::{StageSum, Stages};
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use std::ops::Range;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MachineRole {
    Sequencer,
    Follower,
}

/// The dedicated machines of a fleet.
#[derive(Clone, Default)]
pub(crate) struct Dedicated {
    /// Each with the number of its blocks.
    machines: SortedMap<NodeId, (CpuState, Backlog, u64)>,
    /// By role and slot of the L1.
    sums: SortedMap<(MachineRole, u64), StageSum>,
    writers: BusyTime,
}

impl Dedicated {
    /// Queues a block on a machine. Its wait for earlier writes counts as a part of the work. Steps take `steps_ns` beside its
    /// stages, and `limit` is that of the backlog.
    pub fn run(
        &mut self,
        node: NodeId,
        now_ns: u64,
        stages: &mut Stages,
        steps_ns: u64,
        limit: Option<usize>,
    ) -> CpuWork {
        let ((cpu, backlog, blocks), duration_ns) =
            (self.machines.entry(node).or_default(), stages.total_ns() + steps_ns);
        *blocks += 1;
        stages.writing_ns = limit.map_or(0, |limit| backlog.hold(cpu, now_ns, limit));
        let (start_ns, end_ns) = cpu.run(now_ns, duration_ns);
        if limit.is_some() {
            let [start_ns, end_ns] = backlog.write(end_ns, stages.background_ns());
            self.writers.note(node, CpuWork { duration_ns: end_ns - start_ns, start_ns, end_ns });
        }
        CpuWork { duration_ns: stages.total_ns() + steps_ns, start_ns: start_ns - stages.writing_ns, end_ns }
    }

    /// How many blocks a machine has been given.
    pub fn blocks_of(&self, node: NodeId) -> u64 {
        self.machines.get(&node).map_or(0, |machine| machine.2)
    }

    pub fn note(&mut self, role: MachineRole, slot: u64, stages: &Stages) {
        let sum = self.sums.entry((role, slot)).or_default();
        *sum = sum.and(StageSum::of(stages));
    }

    /// The mean block that the machines of a role received in some slots of the L1.
    pub fn mean(&self, role: MachineRole, slots: Range<u64>) -> Option<Stages> {
        let sums = self.sums.range((role, slots.start)..(role, slots.end));
        sums.fold(StageSum::default(), |sum, (_, of_slot)| sum.and(*of_slot)).mean()
    }

    /// The utilisation of the busiest writer over a span, parts per million; `None` if nothing is written.
    pub fn busiest_writer_ppm(&self, span_ns: [u64; 2]) -> Option<u64> {
        self.writers.busiest_ppm(span_ns).filter(|_| !self.writers.is_empty())
    }
}
