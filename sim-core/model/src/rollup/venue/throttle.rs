//! The controllers that throttle a sequencer whose batches fall behind.

use crate::rollup::params::ThrottlePlan;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The quadratic controller reaches its smallest block, in bytes, at this multiple of its threshold.
const SMALLEST_BYTES: u64 = 2_000;
const FULL_AT: u64 = 4;

/// How the size of a throttled block follows the backlog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Controller {
    /// Above `throttle_at`, which counts bytes before compression, a block holds `throttle_block`.
    Step,
    /// Above `throttle_at`, which counts estimated compressed bytes, the limit falls quadratically from `throttle_block`. It
    /// reaches 2 kB at four times that backlog.
    Quadratic,
}

impl Controller {
    /// Its default threshold and limit. Those of `Step` are assumed.
    #[inline]
    pub fn defaults(self) -> ThrottlePlan {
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
    #[inline]
    pub fn block_bytes(self, plan: ThrottlePlan, raw_bytes: u64, estimated_bytes: u64) -> Option<u64> {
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
