//! A Poisson process of users at one RPC node.

use crate::rollup::venue::rpc::{DRAWS_PER_CLASS, field};
use crate::workload::load::RateFactors;
use sim_model::kernel::random::{Purpose, draw, exponential_duration};
use sim_model::kernel::time::SimDuration;

/// The next arrival is checked at least this often, so that a changed load takes effect, ns.
const POLL_NS: u64 = 250_000_000;

#[derive(Clone)]
pub(super) struct Arrivals {
    seed: u64,
    entity: u64,
    mean_gap_ns: u64,
    next_ns: u64,
    /// When users begin to arrive, and when they stop.
    span_ns: [u64; 2],
    /// The number from which the next action is drawn.
    draws: u32,
    load: RateFactors,
    /// Its rate never changes, and a user who finds the node down waits for it.
    is_steady: bool,
}

impl Arrivals {
    /// The part of a rate that an RPC node with `weight` in `total` has. Its actions are drawn from the number `draws` on.
    pub fn new(
        seed: u64,
        entity: u64,
        draws: u32,
        rate_milli_tps: u64,
        [weight, total]: [u64; 2],
        span_ns: [u64; 2],
    ) -> Self {
        let (gap, rate) =
            (1_000_000_000_000 * u128::from(total), u128::from(rate_milli_tps) * u128::from(weight));
        let mean_gap_ns = gap.checked_div(rate).and_then(|ns| ns.try_into().ok()).unwrap_or(u64::MAX);
        let arrivals = Self {
            seed,
            entity,
            mean_gap_ns,
            next_ns: 0,
            span_ns,
            draws,
            load: RateFactors::default(),
            is_steady: false,
        };
        Self { next_ns: arrivals.after(span_ns[0]), ..arrivals }
    }

    pub fn steady(self) -> Self {
        Self { is_steady: true, ..self }
    }

    /// A draw for the action with this number.
    pub fn random(&self, field: u64, draws: u32) -> u64 {
        draw(self.seed, Purpose::WORKLOAD, self.entity | field, draws.into())
    }

    fn after(&self, from_ns: u64) -> u64 {
        self.load.after(
            from_ns,
            exponential_duration(self.random(field::GAP, self.draws), SimDuration(self.mean_gap_ns)).0.max(1),
        )
    }

    /// A user has arrived at this time. Returns the number of the action.
    fn advance(&mut self, at_ns: u64) -> u32 {
        self.draws += 1;
        self.next_ns = self.after(at_ns);
        self.draws - 1
    }

    /// Numbers for actions that were begun before the run.
    pub fn earlier_draws(&self) -> impl Iterator<Item = u32> + use<> {
        (self.draws..=self.draws | (DRAWS_PER_CLASS - 1)).rev()
    }

    /// The time until it checks for its next arrival, ns; `None` if users have stopped by then.
    pub fn wait_ns(&self, now_ns: u64, last_ns: u64) -> Option<u64> {
        let wait_ns =
            self.next_ns.saturating_sub(now_ns).min(if self.is_steady { u64::MAX } else { POLL_NS });
        (self.mean_gap_ns < u64::MAX
            && now_ns
                .checked_add(wait_ns)
                .is_some_and(|ns| ns < u64::MAX && ns <= last_ns.min(self.span_ns[1])))
        .then_some(wait_ns)
    }

    /// The number of a user who arrives now, if one does.
    pub fn take(&mut self, now_ns: u64) -> Option<u32> {
        if self.is_steady {
            self.next_ns = now_ns;
        } else if now_ns > self.next_ns.saturating_add(2 * POLL_NS) {
            // The node was down, and nobody arrived in the meantime.
            self.next_ns = self.after(now_ns);
        }
        (self.next_ns <= now_ns).then(|| self.advance(self.next_ns))
    }

    /// From `at_ns` on, users arrive at `factor_ppm` times the planned rate.
    pub fn set_load(&mut self, at_ns: u64, factor_ppm: u64) {
        if self.is_steady {
            return;
        }
        let from_ns = at_ns.max(self.span_ns[0]);
        if self.next_ns > from_ns {
            self.next_ns = self.load.rescaled(from_ns, self.next_ns, factor_ppm);
        }
        self.load.set(at_ns, factor_ppm);
    }
}
