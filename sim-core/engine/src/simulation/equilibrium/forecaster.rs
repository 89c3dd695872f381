//! Steady states of many economies from few runs.

use super::{Converged, Main, Search, calibration, capacity, not_found, origin, unmeasured};
use crate::rollup::economy::observed::Observed;
use crate::rollup::economy::solver::Solver;
use crate::simulation::{Resources, SetupError};
use sim_model::model::Model;
use sim_model::rollup::economy::forecast::Forecast;
use sim_model::rollup::economy::record::DISTINCT;
use std::sync::{Arc, Mutex, PoisonError};

type Slot<T> = Arc<Mutex<Option<T>>>;

/// Results by their keys. Each is computed once, also if several threads ask for it.
struct Memo<Key, T>(Mutex<Vec<(Key, Slot<T>)>>);

impl<Key, T> Default for Memo<Key, T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<Key: PartialEq, T: Clone> Memo<Key, T> {
    fn get(&self, key: Key, compute: impl FnOnce() -> Result<T, SetupError>) -> Result<T, SetupError> {
        let slot = {
            let mut slots = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let at = slots.iter().position(|(known, _)| *known == key).unwrap_or_else(|| {
                slots.push((key, Slot::default()));
                slots.len() - 1
            });
            Arc::clone(&slots[at].1)
        };
        let mut held = slot.lock().unwrap_or_else(PoisonError::into_inner);
        let value = held.take().map_or_else(compute, Ok)?;
        Ok(held.insert(value).clone())
    }
}

/// Solves economies without running them at their demand.
///
/// Short runs measure the network under a light load, and the machines at their capacity. This calibration serves all models that differ only in the
/// size of their demand (unless it is below that load), the users' values, `substitution`, and the fees and delay of the default bridge.
/// No result depends on which other models were solved. `docs/forecasts.md` has the limits.
#[derive(Default)]
pub struct Forecaster {
    resources: Resources,
    /// By model and number of slots.
    calibrations: Memo<(Model, u32), Observed>,
    bases: Memo<Model, Main>,
}

impl Forecaster {
    /// The steady state of a model with `economy.equilibrium: Solve()`. An arm keeps the appeals that are fitted for its base.
    ///
    /// # Errors
    /// The model has no such economy or cannot be set up, or no equilibrium was found.
    pub fn forecast(&self, model: &Model) -> Result<Forecast, SetupError> {
        let of_base = |base: &Model| self.bases.get(base.essentials(), || self.solve(base, None));
        let (main, jump) = match model.origin() {
            None => (of_base(model)?, None),
            Some(origin) if origin.has_appeal() => {
                let base = of_base(&origin).map_err(|error| SetupError::InBase(Box::new(error)))?;
                let main = self.solve(model, Some(&base))?;
                let jump = origin::miss([&main, &base]);
                (main, jump)
            }
            Some(origin) => {
                let main = self.solve(model, None)?;
                let jump = of_base(&origin).ok().and_then(|base| origin::jump(&base, &main));
                (main, jump)
            }
        };
        Ok(Solver::new(&main.end.seen, main.settings).forecast(&main.end.state, jump > Some(DISTINCT)))
    }

    /// The number of calibrations so far.
    pub fn calibrations(&self) -> usize {
        self.calibrations.0.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    fn solve(&self, model: &Model, base: Option<&Main>) -> Result<Main, SetupError> {
        let mut go_on = |_: &_| true;
        let mut search = Search::new(model, &self.resources, &mut go_on)?.ok_or_else(|| {
            SetupError::Invalid("a forecast needs an economy with `equilibrium: Solve()`".to_owned())
        })?;
        let light = calibration::model(model);
        let measured = self.calibrations.get((light.clone(), search.settings.blocks), || {
            let seen = calibration::measure(&mut search)?;
            capacity::measure(&mut search, &light, seen)
        })?;
        let seen = calibration::applied(&search, measured)?;
        let (solver, (start, fits)) = (Solver::new(&seen, search.settings), search.start(&seen, base));
        let state = if fits { solver.fit(start, &mut |_| ()) } else { solver.solve(start) };
        let state = state.map_err(|why| not_found(&why))?;
        if let Some(why) = unmeasured(&seen).or_else(|| solver.obstacle(&state)) {
            return Err(not_found(&why));
        }
        Ok(search.ending(seen.clone(), Converged { state, seen, residual: 0.0 }))
    }
}
