//! How fast simulated time passes.

use sim_core::live::frame::Speed;
use std::time::Duration;
use web_time::Instant;

/// Limits how far the simulation may run.
pub struct Pace {
    anchor: Instant,
    anchor_ns: u64,
}

/// A larger lag than this is not caught up.
const BEHIND_MAX: Duration = Duration::from_millis(150);

impl Pace {
    /// Starts now at a simulated time.
    pub fn new(now: Instant, sim_ns: u64) -> Self {
        Self { anchor: now, anchor_ns: sim_ns }
    }

    /// Simulated time that may be reached by now, ns; `None`: any.
    pub fn limit_ns(&mut self, now: Instant, sim_ns: u64, speed: Speed) -> Option<u64> {
        let Speed::Times(times) = speed else {
            *self = Self::new(now, sim_ns);
            return None;
        };
        let due = |pace: &Self| pace.anchor_ns + ((now - pace.anchor).as_secs_f64() * times * 1e9) as u64;
        let slack_ns = (BEHIND_MAX.as_secs_f64() * times * 1e9) as u64;
        if due(self) > sim_ns + slack_ns {
            // The machine cannot keep up, so continue from here.
            *self = Self { anchor: now - BEHIND_MAX / 4, anchor_ns: sim_ns };
        }
        Some(due(self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn simulated_time_follows_the_clock_and_is_not_made_up_for() {
        let start = Instant::now();
        let mut pace = Pace::new(start, 0);
        let at = |ms: u64| start + Duration::from_millis(ms);
        assert_eq!(pace.limit_ns(at(100), 0, Speed::Times(0.5)), Some(50_000_000));
        // After a stall of 10 s, it continues at about the same time.
        let limit = pace.limit_ns(at(10_000), 50_000_000, Speed::Times(1.0)).unwrap();
        assert!((50_000_000..100_000_000).contains(&limit), "{limit}");
        assert_eq!(pace.limit_ns(at(10_000), 7, Speed::Unlimited), None);
    }
}
