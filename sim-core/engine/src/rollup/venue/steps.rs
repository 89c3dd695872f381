//! What the steps of a fleet make of a block's time on one of its machines.
//!
//! **Captures.** A sequencer, or the proposer of a based rollup, takes the steps of building. Followers, derivers and the machines that
//! verify another rollup's block take those of execution. A flashblock counts as a block, as it does for the fixed cost. What steps take
//! for an empty block is a part of the fixed cost, so `sustain` and the solver of economies tell it from the time per gas.
//! **Leaves out.** Steps on other resources than the execution cores; the writes of a deriver or a proposer whose time a step replaces.
//! **Checked against** times worked out by hand in `tests/it/rollup_steps.rs`.

use crate::consensus::step_times::{Handling, StepTimes};
use crate::net::fabric::Fabric;
use sim_model::consensus::formula::{Facts, without_contents};
use sim_model::execution::stages::Stretch;
use sim_model::kernel::ids::NodeId;

/// The time of a machine's steps for some blocks, before its host varies it.
#[derive(Clone, Copy, Default)]
pub(crate) struct StatedTime {
    /// Whether it replaces the time of the cost profile.
    replaces: bool,
    /// For the blocks as they are, and if they were empty, ns.
    exact_ns: [u64; 2],
    /// Likewise the part that the host varies.
    varying_ns: [u64; 2],
}

/// The time of some blocks on a machine's host.
#[derive(Clone, Copy)]
pub(crate) struct HostTime {
    /// What becomes of the times of the cost profile. They are zero if a step replaces them.
    pub stretch: Stretch,
    pub steps_ns: u64,
    /// The part of that which empty blocks take too.
    pub fixed_steps_ns: u64,
}

impl StatedTime {
    pub fn of(
        steps: &StepTimes,
        fabric: &Fabric,
        node: NodeId,
        handling: Handling,
        blocks: &[Facts],
    ) -> Self {
        let mut time = Self::default();
        if steps.all().is_empty() {
            return time;
        }
        for facts in blocks {
            for (at, facts) in [*facts, without_contents(facts, 0)].iter().enumerate() {
                let (stated, added) = steps.of_handling(fabric, node, handling, facts);
                time.replaces = stated.is_some();
                for work in stated.into_iter().chain([added]) {
                    time.exact_ns[at] += work.cores_ns;
                    time.varying_ns[at] += work.varying_ns;
                }
            }
        }
        time
    }

    /// Adds the cost profile's `modelled_ns`, and lets `vary` apply the variation of the machine's host.
    pub fn on_host(self, modelled_ns: u64, vary: impl FnOnce(u64) -> u64) -> HostTime {
        let usual_ns = self.varying_ns[0] + if self.replaces { 0 } else { modelled_ns };
        let stretch = Stretch { usual_ns, taken_ns: vary(usual_ns) };
        let [steps_ns, empty_ns] = [0, 1].map(|at| self.exact_ns[at] + stretch.of(self.varying_ns[at]));
        HostTime {
            stretch: if self.replaces { Stretch { usual_ns: 1, taken_ns: 0 } } else { stretch },
            steps_ns,
            fixed_steps_ns: empty_ns.min(steps_ns),
        }
    }
}

impl HostTime {
    /// The part of the steps that grows with the blocks' contents, ns.
    pub fn variable_steps_ns(self) -> u64 {
        self.steps_ns - self.fixed_steps_ns
    }
}
