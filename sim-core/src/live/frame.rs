//! The state of a live run at one instant.

use crate::{Intervention, Snapshot};
use serde::{Deserialize, Serialize};
use sim_model::rollup::economy::record::Iteration;
use std::sync::Arc;

/// Simulated seconds per second.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Speed {
    /// This factor.
    Times(f64),
    /// As fast as possible.
    Unlimited,
}

impl Default for Speed {
    fn default() -> Self {
        Self::Times(1.0)
    }
}

impl Speed {
    /// The minimum speed.
    pub const MIN: f64 = 1e-3;
    /// The maximum finite speed.
    pub const MAX: f64 = 1e3;

    /// Twice as fast, at most unlimited.
    pub fn faster(self) -> Self {
        match self {
            Self::Times(times) if times < Self::MAX => Self::Times((times * 2.0).min(Self::MAX)),
            _ => Self::Unlimited,
        }
    }

    /// Half as fast.
    pub fn slower(self) -> Self {
        match self {
            Self::Times(times) => Self::Times((times / 2.0).max(Self::MIN)),
            Self::Unlimited => Self::Times(Self::MAX),
        }
    }

    /// In words: `1x`, `1/8x`, `full speed`.
    pub fn text(self) -> String {
        match self {
            Self::Unlimited => "full speed".to_owned(),
            Self::Times(times) if times >= 0.995 => {
                if (times - times.round()).abs() < 0.005 {
                    format!("{times:.0}x")
                } else {
                    format!("{times:.2}x")
                }
            }
            Self::Times(times) => {
                let inverse = 1.0 / times;
                let rounded = if inverse < 9.5 { (inverse * 10.0).round() / 10.0 } else { inverse.round() };
                format!("1/{rounded}x")
            }
        }
    }
}

/// A long operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Busy {
    /// Its description.
    pub what: String,
    /// Its progress, 0 to 1; `None` if unknown.
    pub share: Option<f32>,
}

/// The state of the simulation and of the worker at one instant. Never changes once published.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Frame {
    /// Number of the opened simulation; 0: none yet.
    pub generation: u64,
    /// Counts frames.
    pub number: u64,
    /// Time that all simulations have reached, ns.
    pub now_ns: u64,
    /// The snapshot of the simulation, or of the baseline if there are several.
    pub snapshot: Snapshot,
    /// The arms it is compared with.
    pub arms: Vec<Snapshot>,
    /// Each one's iteration towards equilibrium; partial while the baseline is set up.
    pub iterations: Vec<Option<Arc<Iteration>>>,
    /// Whether it is playing.
    pub playing: bool,
    /// The requested speed.
    pub speed: Speed,
    /// The recent speed, simulated seconds per second.
    pub achieved: f64,
    /// The recent number of events per second.
    pub events_per_s: f64,
    /// Times of the checkpoints, ns.
    pub checkpoints: Arc<Vec<u64>>,
    /// Their size, bytes.
    pub checkpoint_bytes: u64,
    /// The operation in progress.
    pub busy: Option<Busy>,
    /// All interventions, in the order of their times.
    #[serde(with = "super::as_json")]
    pub interventions: Arc<Vec<Intervention>>,
    /// The numbers of edits of that list that can be undone and redone.
    pub edits: (usize, usize),
    /// The last check of a replay: its time, and whether the digests are equal.
    pub verified: Option<(u64, bool)>,
    /// Counts changes of the past, which invalidate what was seen under another number.
    pub epoch: u64,
    /// The run is over.
    pub finished: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speeds_read_well() {
        let texts = [1.0, 2.0, 0.5, 0.001, 1.5, 0.125].map(|t| Speed::Times(t).text());
        assert_eq!(texts, ["1x", "2x", "1/2x", "1/1000x", "1.50x", "1/8x"]);
        assert_eq!(Speed::Times(Speed::MAX).faster(), Speed::Unlimited);
        assert_eq!(Speed::Unlimited.slower(), Speed::Times(Speed::MAX));
        assert_eq!(Speed::Times(Speed::MIN).slower(), Speed::Times(Speed::MIN));
    }
}
