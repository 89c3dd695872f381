//! The blocks that a machine has executed and not yet written.
//!
//! **Captures** a writer that takes blocks one at a time, concurrently with the execution of later ones. A block begins only while fewer than a
//! limit are unwritten, and the cores count as busy until then. **Leaves out** that writing several blocks at once saves the nodes that they share,
//! the writer's core, and other chains on the same disk. **Source** reth's backpressure (`should_backpressure` in `crates/engine/tree`, commit
//! 7b3432d). **Checked against** hand-computed sequences below.

use super::pipeline::CpuState;
use std::collections::VecDeque;

/// The times at which the latest writes end, ns.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backlog(VecDeque<u64>);

impl Backlog {
    /// Keeps the cores waiting until a block that is ready at `ready_ns` may begin. Returns for how long, ns.
    pub fn hold(&mut self, cpu: &mut CpuState, ready_ns: u64, limit: usize) -> u64 {
        let surplus = (self.0.len() + 1).saturating_sub(limit.max(1));
        let written_ns = self.0.drain(..surplus).next_back().unwrap_or(0);
        let held_ns = written_ns.saturating_sub(ready_ns.max(cpu.free_at_ns));
        if held_ns > 0 {
            cpu.run(ready_ns, held_ns);
        }
        held_ns
    }

    /// Queues the writing of a block that is executed at `executed_ns`. Returns its start and its end, ns.
    pub fn write(&mut self, executed_ns: u64, duration_ns: u64) -> [u64; 2] {
        let start_ns = executed_ns.max(self.0.back().copied().unwrap_or(0));
        self.0.push_back(start_ns.saturating_add(duration_ns));
        [start_ns, start_ns.saturating_add(duration_ns)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The delays of blocks that arrive every 10 ns and execute in 2 ns.
    fn held(limit: usize, writing_ns: u64) -> Vec<u64> {
        let (mut backlog, mut cpu) = (Backlog::default(), CpuState::default());
        let block = |number: u64| {
            let held_ns = backlog.hold(&mut cpu, 10 * number, limit);
            backlog.write(cpu.run(10 * number, 2).1, writing_ns);
            held_ns
        };
        (0..6).map(block).collect()
    }

    #[test]
    fn a_writer_that_keeps_up_holds_no_block() {
        assert_eq!(held(2, 10), [0; 6]);
        assert_eq!(held(1, 8), [0; 6]);
    }

    #[test]
    fn a_slower_writer_sets_the_pace_once_the_backlog_is_full() {
        // Written at 32, 62, 92 and 122; the third block waits for the first.
        assert_eq!(held(2, 30), [0, 0, 12, 28, 28, 28]);
        // With a limit of one, executing and writing take turns.
        assert_eq!(held(1, 30), [0, 22, 30, 30, 30, 30]);
    }
}
