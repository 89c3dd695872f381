//! A channel: what a rollup has executed and not yet put into a batch, and when that is due.
//!
//! **Captures** a deadline and a target size. A *steady* channel also counts transactions outside the run, which have bytes but
//! no records. It begins at a random phase of its cycle, as if it had been filling before. After the users have stopped, it goes
//! on filling at its mean rate. **Checked against** the uniform times to posting of a long run (`tests/it/rollup_data_layer.rs`).

use super::sizes::Sizes;
use super::unbatched::Unbatched;
use sim_model::rollup::model::{FleetModel, IN_FLIGHT};
use sim_model::rollup::params::BatcherPlan;

/// The initial estimate of compressed size over raw size, parts per million.
const FIRST_RATIO_PPM: u64 = 600_000;
/// A steady channel measures that ratio once it has this many bytes.
const SAMPLE_BYTES: u64 = 32 << 10;

#[derive(Clone, Debug, Default)]
pub(crate) struct BatchChannel {
    pub txs: Unbatched,
    pub opened_ns: u64,
    /// When it became due, ns; 0: not yet.
    pub due_ns: u64,
    /// Its batches that are closed and not included.
    pub in_flight: u32,
    /// It is in its node's queue.
    pub queued: bool,
    pub batches: u32,
    ratio_ppm: u64,
    /// The part of its first cycle that lies before the run.
    phase: f64,
    /// The compressed bytes of transactions outside the run.
    carried_bytes: f64,
    /// Once the users have stopped: the rate at which these grow, bytes per ns, and until when they are counted, ns.
    inflow: Option<(f64, u64)>,
}

impl BatchChannel {
    pub fn new(phase: f64) -> Self {
        Self { phase, ..Self::default() }
    }

    /// The expected compressed size over the raw size, parts per million.
    pub fn ratio_ppm(&self) -> u64 {
        if self.ratio_ppm == 0 { FIRST_RATIO_PPM } else { self.ratio_ppm }
    }

    pub fn note_ratio(&mut self, packed_bytes: u64, raw_bytes: u64) {
        self.ratio_ppm = (packed_bytes * 1_000_000 / raw_bytes).max(1);
    }

    fn run_bytes(&self) -> u64 {
        self.txs.bytes() * self.ratio_ppm() / 1_000_000
    }

    /// Its expected compressed size, bytes.
    pub fn expected_bytes(&self) -> u64 {
        self.run_bytes() + self.carried_bytes as u64
    }

    /// Whether it is likely to fill a batch.
    pub fn is_full(&self, plan: &FleetModel) -> bool {
        self.expected_bytes() >= plan.full_batch_bytes()
    }

    /// Whether a batch may be closed now.
    pub fn is_ready(&self, plan: &FleetModel) -> bool {
        let most = plan.in_flight.unwrap_or(IN_FLIGHT);
        self.due_ns > 0 && self.in_flight < most && !self.queued && !self.txs.is_empty()
    }

    /// When its first transaction is old enough, ns.
    pub fn deadline_ns(&self, plan: &BatcherPlan) -> u64 {
        let first_ns = ((1.0 - self.phase) * plan.max_delay_ns as f64) as u64;
        if self.phase > 0.0 && self.opened_ns <= first_ns {
            first_ns
        } else {
            self.opened_ns + plan.max_delay_ns
        }
    }

    /// The time until it is due if no further transaction of the run enters it, ns.
    pub fn left_ns(&self, plan: &FleetModel, now_ns: u64) -> u64 {
        let missing_bytes = plan.full_batch_bytes().saturating_sub(self.expected_bytes());
        // The extra byte compensates for rounding.
        let filling_ns =
            |(rate, _)| if missing_bytes == 0 { 0 } else { ((missing_bytes + 1) as f64 / rate) as u64 + 1 };
        self.deadline_ns(&plan.batcher).saturating_sub(now_ns).min(self.inflow.map_or(u64::MAX, filling_ns))
    }

    /// Estimates what it held before the run from what has entered since. That is too little until the first cycle ends.
    pub fn carry_earlier(&mut self, plan: &FleetModel, sizes: &mut Sizes) {
        if self.ratio_ppm == 0 && self.txs.bytes() >= SAMPLE_BYTES {
            let (_, contents) = self.txs.prefix(4 * SAMPLE_BYTES);
            let (packed_bytes, raw_bytes) = (sizes.of(plan, contents).bytes, contents.bytes);
            self.note_ratio(packed_bytes, raw_bytes);
        }
        if self.phase > 0.0 && self.inflow.is_none() {
            let by_rate = self.run_bytes() as f64 * self.phase / (1.0 - self.phase);
            self.carried_bytes = by_rate.min(self.phase * plan.full_batch_bytes() as f64);
        }
    }

    /// The users have stopped at `last_ns`, after sending `raw_bytes`.
    pub fn continue_after(&mut self, plan: &FleetModel, last_ns: u64, raw_bytes: u64) {
        let rate = raw_bytes as f64 * self.ratio_ppm() as f64 / 1e6 / last_ns as f64;
        if self.phase > 0.0 {
            let cycle_bytes = (rate * plan.batcher.max_delay_ns as f64).min(plan.full_batch_bytes() as f64);
            self.carried_bytes = self.phase * cycle_bytes;
        }
        self.inflow = (rate > 0.0).then_some((rate, last_ns));
    }

    /// Counts what would have entered it since the users stopped.
    pub fn carry_later(&mut self, now_ns: u64) {
        if let Some((rate, counted_ns)) = &mut self.inflow {
            self.carried_bytes += *rate * (now_ns - std::mem::replace(counted_ns, now_ns)) as f64;
        }
    }

    /// A batch is closed, which ends the first cycle. Returns the bytes from outside the run.
    pub fn take_carried(&mut self, now_ns: u64) -> u64 {
        self.carry_later(now_ns);
        self.phase = 0.0;
        std::mem::take(&mut self.carried_bytes) as u64
    }
}
