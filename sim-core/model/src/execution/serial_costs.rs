//! The part of parallel execution that more cores do not remove.
//!
//! **Captures** starting and joining the workers once per block, and the work per transaction that one thread does before and
//! after them: setting up the scheduler, collecting results in order and adding up fees. That work consists mostly of fetching
//! what another core has written, so n cores pay (n - 1) / n of it, and one core pays nothing.
//! **Leaves out** that real engines execute small blocks serially. **Parameters** three entries of a profile's `unit_ps`, all
//! **fitted** to pevm's published speed-ups; those of the clients are only scaled from that fit, and a profile without them has no such
//! cost. **Checked against** other published speed-ups (`validation`, check `parallel-gains`).

use super::params::CostProfile;

/// The entries of `unit_ps` with the serial costs of parallel execution: per block, per transaction that runs code, and per
/// plain transfer. They sort after all classes of work.
pub const SERIAL_COSTS: [&str; 3] = ["workers_block", "workers_call", "workers_transfer"];

/// The costs of [`SERIAL_COSTS`], ps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SerialCosts {
    block_ps: u64,
    call_ps: u64,
    transfer_ps: u64,
}

impl SerialCosts {
    pub fn of(profile: &CostProfile) -> Self {
        let [block_ps, call_ps, transfer_ps] =
            SERIAL_COSTS.map(|name| profile.unit_ps.get(name).copied().unwrap_or(0));
        Self { block_ps, call_ps, transfer_ps }
    }

    /// What a block pays on this many cores, ps. `runs_code` says of each of its transactions whether it is more than a transfer.
    pub fn total_ps(self, runs_code: impl ExactSizeIterator<Item = bool>, cores: u32) -> u64 {
        let workers = u64::from(cores).min(runs_code.len() as u64).max(1);
        let transaction_ps = |runs_code| if runs_code { self.call_ps } else { self.transfer_ps };
        let all_ps = runs_code.map(transaction_ps).fold(self.block_ps, u64::saturating_add);
        all_ps - all_ps.div_ceil(workers)
    }
}
