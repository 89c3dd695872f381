//! The limit that a batcher puts on its sequencer's blocks while posting is behind.
//!
//! **Captures** op-batcher's step and quadratic controllers. Blocks are limited in estimated compressed bytes, as for the DA
//! footprint. **Leaves out** the limit per transaction, and the limit that applies without a backlog, which `da_footprint` can
//! model. **Source** ethereum-optimism/optimism at 4b619d2d, `op-batcher/flags/throttle_flags.go`. **Checked against** the rates
//! in `tests/it/rollup_admission.rs`.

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
    use sim_model::rollup::venue::throttle::Controller::Quadratic;

    #[test]
    fn the_quadratic_controller_has_the_limits_of_op_batcher() {
        let limit = |backlog_bytes| Quadratic.block_bytes(Quadratic.defaults(), u64::MAX, backlog_bytes);
        assert_eq!(limit(3_199_999), None);
        // Half of the intensity is at 3.2 MB + 9.6 MB / sqrt(2).
        let limits = [3_200_000, 8_000_000, 9_988_226, 12_800_000, 1 << 40].map(limit);
        assert_eq!(limits, [130_000, 98_000, 66_000, 2_000, 2_000].map(Some));
    }
}
