//! A model that changes a base: it keeps the baseline's fitted appeals, continues from its equilibrium, and may jump to another.
//!
//! Without appeals, the given shares are the start of a history, so the changed model begins there too and only the jump is measured.

use super::{Main, Search, not_found};
use crate::rollup::economy::solver::Solver;
use crate::rollup::economy::terms::EconomyTerms;
use crate::simulation::SetupError;
use sim_model::model::Model;
use sim_model::rollup::economy::state::State;
use std::sync::{Arc, Mutex, PoisonError};

/// A change that moves a given share further than this needs another start.
const SAME_START: f64 = 0.02;
/// The bases that are remembered, each with one seed.
const REMEMBERED: usize = 32;

pub type CachedEquilibrium = Arc<Mutex<Option<Main>>>;

/// The cache entry for the equilibrium of a model, which saves runs and changes no result.
fn entry(model: &Model) -> CachedEquilibrium {
    static ENTRIES: Mutex<Vec<(Model, CachedEquilibrium)>> = Mutex::new(Vec::new());
    let (model, mut entries) = (model.essentials(), ENTRIES.lock().unwrap_or_else(PoisonError::into_inner));
    let entry = entries
        .iter()
        .position(|(known, _)| *known == model)
        .map_or_else(CachedEquilibrium::default, |at| entries.remove(at).1);
    entries.insert(0, (model, Arc::clone(&entry)));
    entries.truncate(REMEMBERED);
    entry
}

/// Solves a model, and caches the result for models that have it as their base.
pub(super) fn shared(
    model: &Model,
    solve: impl FnOnce() -> Result<Main, SetupError>,
) -> Result<Main, SetupError> {
    let entry = model.origin.is_none().then(|| entry(model));
    let mut held = entry.as_ref().and_then(|entry| entry.try_lock().ok());
    solve().inspect(|main| held.iter_mut().for_each(|held| **held = Some(main.clone())))
}

/// The equilibrium of the baseline, if there is one.
pub(super) fn solved(search: &mut Search<'_>) -> Result<Option<Main>, SetupError> {
    let Some(base) = search.model.origin() else { return Ok(None) };
    let entry = entry(&base);
    let mut held = entry.lock().unwrap_or_else(PoisonError::into_inner);
    if held.is_none() {
        let mut go_on = |_: &_| (search.go_on)(&search.iteration);
        let result = Search::new(&base, &search.resources, &mut go_on)
            .and_then(|base_search| base_search.map(|mut base_search| base_search.main(None)).transpose());
        *held = match result {
            Err(error @ (SetupError::Invalid(_) | SetupError::NoEquilibrium(_))) if base.has_appeal() => {
                return Err(SetupError::InBase(Box::new(error)));
            }
            Err(SetupError::Invalid(_) | SetupError::NoEquilibrium(_)) => None,
            result => result?,
        };
    }
    match held.clone() {
        Some(main) if main.end.has_backlog() && base.has_appeal() => Err(SetupError::InBase(Box::new(
            not_found("the L1 or a based rollup has a backlog that its limits do not explain"),
        ))),
        main => Ok(main.filter(|main| !main.end.has_backlog())),
    }
}

/// The state from which a changed model is solved.
pub(super) fn start(search: &Search<'_>, terms: &EconomyTerms, base: &Main) -> State {
    let (mut given, of_base) = (search.given.clone(), &*base.first.terms);
    if search.settings.fits_appeal && base.settings.fits_appeal {
        for (state, venue) in given.venues.iter_mut().zip(&terms.venues) {
            let fleet = terms.fleet_in(venue, of_base);
            let like = fleet.get(venue.rollup as usize).or(fleet.last());
            state.appeal *=
                like.map_or(1.0, |at| base.given.venues[*at].appeal / of_base.venues[*at].appeal());
        }
    }
    let from = |state| terms.continuing(&given, search.settings, state, of_base);
    let [changed, unchanged] = [&given, &from(&base.given)].map(|state| {
        let step = state.step(&terms.groups);
        [step.funds, step.liquidity].concat()
    });
    let is_same_start = changed.iter().zip(unchanged).all(|(a, b)| (a - b).abs() <= SAME_START);
    if is_same_start && search.model.origin().is_some_and(|base| base.has_appeal()) {
        from(&base.end.state)
    } else {
        given
    }
}

/// How far the change, or its reversal, leads from one of two equilibria to somewhere else than the other; `None` if neither settles.
pub(super) fn jump(base: &Main, changed: &Main) -> Option<f64> {
    [[base, changed], [changed, base]].into_iter().filter_map(miss).reduce(f64::max)
}

/// The same for one of the two directions.
pub(super) fn miss([from, to]: [&Main; 2]) -> Option<f64> {
    let start = to.first.terms.continuing(&to.given, to.settings, &from.end.state, &from.first.terms);
    let solver = Solver::new(&to.end.seen, to.settings);
    Some(solver.distance(&to.end.state, &solver.solve(start).ok()?))
}
