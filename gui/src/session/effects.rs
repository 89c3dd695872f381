//! Measures the effect of each change of the live run, in the background.

use crate::job::{Running, Runs, Watch};
use sim_core::live::measured::{Effect, Pair, State};
use sim_core::{Intervention, Model};
use sim_report::metrics::Metric;
use std::sync::Arc;

struct Measurement {
    made: Intervention,
    /// The interventions of the run without it.
    others: Vec<Intervention>,
    running: Option<Running<Pair>>,
    result: Option<Result<Effect, String>>,
}

/// The measurements of one live run, made one at a time and the newest first.
#[derive(Default)]
pub struct Effects {
    list: Arc<Vec<Intervention>>,
    measurements: Vec<Measurement>,
}

impl Effects {
    /// Follows the interventions of a run of `model`. Those of the model itself are not measured.
    pub fn update(
        &mut self,
        model: &Model,
        metric: &Metric,
        list: &Arc<Vec<Intervention>>,
        wake: &Arc<dyn Fn() + Send + Sync>,
    ) {
        if !Arc::ptr_eq(&self.list, list) {
            self.list = Arc::clone(list);
            let mut known = std::mem::take(&mut self.measurements);
            for (at, made) in list
                .iter()
                .enumerate()
                .filter(|(_, intervention)| !model.interventions.contains(intervention))
            {
                let later =
                    list[at + 1..].iter().filter(|intervention| model.interventions.contains(intervention));
                let others: Vec<Intervention> = list[..at].iter().chain(later).cloned().collect();
                let same = known
                    .iter()
                    .position(|measurement| measurement.made == *made && measurement.others == others);
                let new = || Measurement { made: made.clone(), others, running: None, result: None };
                self.measurements.push(same.map_or_else(new, |at| known.swap_remove(at)));
            }
        }
        let is_busy = self.is_busy();
        if let Some(next) =
            self.measurements.iter_mut().rev().find(|measurement| measurement.result.is_none() && !is_busy)
        {
            let (pair, wake) = (Pair::around(&next.made, &next.others, model, metric), Arc::clone(wake));
            next.running = Some(Running::start(pair, move || wake()));
        }
    }

    /// Whether a measurement is running.
    pub fn is_busy(&self) -> bool {
        self.measurements.iter().any(|measurement| measurement.running.is_some())
    }

    /// The changes with their measurements.
    pub fn states(&self) -> Vec<(Intervention, State)> {
        let state = |Measurement { made, running, result, .. }: &Measurement| {
            let share = running.as_ref().and_then(Running::share_done).unwrap_or(0.0);
            (made.clone(), result.clone().map_or(State::Running(share), State::Ended))
        };
        self.measurements.iter().map(state).collect()
    }

    /// Collects the outcome of the running one, if it has one.
    pub fn poll(&mut self) {
        for measurement in &mut self.measurements {
            if let Some(outcome) = measurement.running.as_ref().and_then(Running::poll) {
                (measurement.running, measurement.result) = (None, Some(outcome));
            }
        }
    }

    /// Stops those that are not done.
    pub fn cancel(&mut self) {
        for measurement in self.measurements.iter_mut().filter(|measurement| measurement.result.is_none()) {
            (measurement.running, measurement.result) = (None, Some(Err("cancelled".to_owned())));
        }
    }
}

impl Runs for Pair {
    const NAME: &'static str = "effect";
    type Outcome = Effect;
    type Interim = ();

    fn run(self, watch: &Watch) -> Result<Effect, String> {
        self.measure(watch.monitor(2)?)
    }
}
