//! A fleet over time: fees, queues and prices at a few instants, for live views.
//!
//! **Captures.** At barriers of simulated time, a quarter of the L1's slot apart, the state of the fleet's active rollups: the
//! base fee of their last blocks, the sequencers' queues, the unposted bytes, and how far apart their prices of the first pool
//! are. Of more than [`ROLLUPS_MAX`] active rollups every k-th is sampled. Once there are [`SAMPLES_MAX`] samples, every second
//! one is dropped and they are taken half as often.
//!
//! **Leaves out** everything between samples. Samples are neither part of a run's digest nor of its record.
//!
//! **Checked against** the fleet's own totals in `tests/it/rollup_look.rs`.

use super::venue::batcher;
use super::venue::core::FleetCore;
use super::venue::sequencing::Sequencing;
use serde::{Deserialize, Serialize};
use sim_model::kernel::math;

/// Maximum number of samples kept. Once it is reached, at least half as many remain.
pub const SAMPLES_MAX: usize = 1_024;
/// Maximum number of rollups sampled.
pub const ROLLUPS_MAX: usize = 256;

/// The state of a fleet at an instant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FleetSample {
    /// The time, ns.
    pub at_ns: u64,
    /// Rollups that have received a transaction so far.
    pub active: u32,
    /// Base fee of their last blocks: minimum, median and maximum, wei per gas.
    pub base_fee_wei: [u64; 3],
    /// Transactions waiting at the sequencers of the sampled rollups.
    pub queued: u64,
    /// Bytes executed there and in no L1 block that the sequencer's node has executed.
    pub unposted_bytes: u64,
    /// Standard deviation over the rollups of the logarithm of the first pool's price; `None` where swaps are not tracked or
    /// fewer than two rollups are active.
    pub dispersion: Option<f64>,
}

/// The samples of a fleet.
#[derive(Clone, Debug, Default)]
pub(super) struct Samples {
    taken: Vec<FleetSample>,
    /// The interval between samples, ns; 0 before the first.
    step_ns: u64,
    next_ns: u64,
}

impl Samples {
    /// Oldest first.
    pub fn taken(&self) -> &[FleetSample] {
        &self.taken
    }

    /// Takes a sample if one is due.
    pub fn take(&mut self, core: &FleetCore, sequencing: &Sequencing, now_ns: u64) {
        if now_ns < self.next_ns {
            return;
        }
        if self.step_ns == 0 {
            self.step_ns = batcher::poll_ns(&core.config);
        }
        let seen = || (0..core.active.len()).step_by(core.active.len().div_ceil(ROLLUPS_MAX).max(1));
        let mut fees: Vec<u64> = seen().map(|place| core.active[place].base_fee_wei).collect();
        fees.sort_unstable();
        let fee = |at: usize| fees.get(at).copied().unwrap_or(0);
        let prices: Vec<f64> =
            seen().filter_map(|place| core.log_price(place)).filter(|p| p.is_finite()).collect();
        self.push(FleetSample {
            at_ns: now_ns,
            active: core.active.len() as u32,
            base_fee_wei: [fee(0), fee(fees.len() / 2), fee(fees.len().saturating_sub(1))],
            queued: seen().map(|place| sequencing.waiting(place)).sum(),
            unposted_bytes: seen().map(|place| core.active[place].unposted_bytes).sum(),
            dispersion: (prices.len() > 1).then(|| deviation(&prices)),
        });
    }

    fn push(&mut self, sample: FleetSample) {
        self.taken.push(sample);
        if self.taken.len() >= SAMPLES_MAX {
            let mut odd = false;
            self.taken.retain(|_| {
                odd = !odd;
                odd
            });
            self.step_ns *= 2;
        }
        // Counted from the last sample kept, so that all gaps stay equal.
        self.next_ns = self.taken.last().map_or(0, |last| last.at_ns) + self.step_ns;
    }
}

/// The population standard deviation.
fn deviation(values: &[f64]) -> f64 {
    let mean = values.iter().sum::<f64>() / values.len() as f64;
    let squares = values.iter().map(|v| (v - mean) * (v - mean)).sum::<f64>();
    math::sqrt(squares / values.len() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_thin_out_evenly_and_never_grow_beyond_their_number() {
        let mut samples = Samples { step_ns: 10, ..Samples::default() };
        for at_ns in (0..).step_by(10).take(50_000) {
            if at_ns >= samples.next_ns {
                samples.push(FleetSample { at_ns, ..FleetSample::default() });
            }
            assert!(samples.taken.len() < SAMPLES_MAX);
        }
        let times: Vec<u64> = samples.taken.iter().map(|s| s.at_ns).collect();
        assert!(times.len() >= SAMPLES_MAX / 2 - 1, "{}", times.len());
        let gaps: Vec<u64> = times.windows(2).map(|w| w[1] - w[0]).collect();
        assert!(gaps.iter().all(|gap| gap == &gaps[0]), "{gaps:?}");
    }

    #[test]
    fn the_deviation_of_two_values_is_half_their_distance() {
        assert_eq!(deviation(&[1.0, 4.0]), 1.5);
        assert_eq!(deviation(&[2.0, 2.0, 2.0]), 0.0);
    }
}
