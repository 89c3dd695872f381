//! The limit that a batcher puts on its sequencer's blocks while posting is behind.
//!
//! **Captures** op-batcher's step and quadratic controllers. Blocks are limited in estimated compressed bytes, as for the DA
//! footprint. **Leaves out** the limit per transaction, and the limit that applies without a backlog, which `da_footprint` can
//! model. **Source** ethereum-optimism/optimism at 4b619d2d, `op-batcher/flags/throttle_flags.go`. **Checked against** the rates
//! in `tests/it/rollup_admission.rs`.

use crate::rollup::params::ThrottlePlan;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The quadratic controller reaches its smallest block, in bytes, at this multiple of its threshold.
const SMALLEST_BYTES: u64 = 2_000;
const FULL_AT: u64 = 4;

/// How the size of a throttled block follows the backlog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub enum Controller {
    /// Above `throttle_at`, which counts bytes before compression, a block holds `throttle_block`.
    Step,
    /// Above `throttle_at`, which counts estimated compressed bytes, the limit falls quadratically from `throttle_block`. It
    /// reaches 2 kB at four times that backlog.
    Quadratic,
}

impl Controller {
    /// Its default threshold and limit. Those of `Step` are assumed.
    pub(crate) fn defaults(self) -> ThrottlePlan {
        match self {
            Self::Step => ThrottlePlan { backlog_bytes: 10_000_000, block_bytes: 21_000 },
            Self::Quadratic => ThrottlePlan { backlog_bytes: 3_200_000, block_bytes: 130_000 },
        }
    }

    /// The controller of a stored plan that names none.
    pub(crate) fn implied_by(plan: Option<ThrottlePlan>) -> Self {
        if plan == Some(Self::Quadratic.defaults()) { Self::Quadratic } else { Self::Step }
    }

    /// What a block may hold at a backlog, which is given before and after compression; `None` if it is not throttled.
    pub(crate) fn block_bytes(self, plan: ThrottlePlan, raw_bytes: u64, estimated_bytes: u64) -> Option<u64> {
        match self {
            Self::Step => (raw_bytes > plan.backlog_bytes).then_some(plan.block_bytes),
            Self::Quadratic => {
                let excess_bytes = estimated_bytes.checked_sub(plan.backlog_bytes)?;
                let way = (excess_bytes as f64 / (FULL_AT - 1) as f64 / plan.backlog_bytes as f64).min(1.0);
                let range_bytes = plan.block_bytes.saturating_sub(SMALLEST_BYTES);
                Some(plan.block_bytes.saturating_sub((way * way * range_bytes as f64) as u64))
            }
        }
    }
}

/// The sizes of the transactions whose compressed size a sequencer has estimated.
#[derive(Clone, Copy, Default)]
pub(crate) struct Compression {
    raw_bytes: u64,
    estimated_bytes: u64,
}

impl Compression {
    pub fn note(&mut self, raw_bytes: u64, estimated_bytes: u64) {
        if estimated_bytes > 0 {
            self.raw_bytes += raw_bytes;
            self.estimated_bytes += estimated_bytes;
        }
    }

    /// The estimated compressed size of similar transactions.
    pub fn of(self, raw_bytes: u64) -> u64 {
        (u128::from(raw_bytes) * u128::from(self.estimated_bytes) / u128::from(self.raw_bytes.max(1))) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::Controller::Quadratic;

    #[test]
    fn the_quadratic_controller_has_the_limits_of_op_batcher() {
        let limit = |backlog_bytes| Quadratic.block_bytes(Quadratic.defaults(), u64::MAX, backlog_bytes);
        assert_eq!(limit(3_199_999), None);
        // Half of the intensity is at 3.2 MB + 9.6 MB / sqrt(2).
        let limits = [3_200_000, 8_000_000, 9_988_226, 12_800_000, 1 << 40].map(limit);
        assert_eq!(limits, [130_000, 98_000, 66_000, 2_000, 2_000].map(Some));
    }
}
