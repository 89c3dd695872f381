//! Steady states of many economies from few runs.

use super::{Converged, GoOn, Main, Search, calibration, capacity, not_found, origin, starting, unmeasured};
use crate::rollup::economy::solver::Solver;
use crate::simulation::{Resources, SetupError};
use sim_model::consensus::measurement::{Ending, Measurement};
use sim_model::kernel::digest::DigestFold;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;
use sim_model::records::warnings;
use sim_model::rollup::economy::forecast::Forecast;
use sim_model::rollup::economy::record::DISTINCT;
use sim_model::rollup::economy::state::Start;
use std::sync::Arc;

/// Solves economies without running them at their demand.
///
/// Short runs measure the network under a light load, and the machines at their capacity. This calibration serves all models that differ
/// only in the size of their demand (unless it is below that load), the users' values, `substitution`, and the fees and delay of the default
/// bridge. `docs/trust.md` has the limits.
#[derive(Default)]
pub struct Forecaster {
    resources: Resources,
}

impl Forecaster {
    /// The steady state of a model with `economy.equilibrium: Solve()`. An arm keeps the appeals that are fitted for its base.
    ///
    /// # Errors
    /// The model has no such economy or cannot be set up, or no equilibrium was found.
    pub fn forecast(&self, model: &Model) -> Result<Forecast, SetupError> {
        let (main, jump) = with_jump(model, &self.resources, &mut |_| true)?;
        Ok(Solver::new(&main.end.seen, main.settings).forecast(&main.end.state, jump > Some(DISTINCT)))
    }

    /// The number of calibrations so far.
    pub fn calibrations(&self) -> usize {
        self.resources.calibrations.count()
    }
}

/// The model that starts in the forecast state, and the forecast as a record. It has only the rows of the economy.
pub(in crate::simulation) fn recorded(
    model: &Model,
    resources: &Resources,
    go_on: GoOn<'_>,
) -> Result<(Model, RunRecord), SetupError> {
    if !model.interventions.is_empty() {
        return Err(SetupError::Invalid(
            "a forecast gives a steady state, which has no interventions".to_owned(),
        ));
    }
    let (Main { end, settings, .. }, jump) = with_jump(model, resources, go_on)?;
    let rollups = Solver::new(&end.seen, settings).rows(&end.state, jump, model.chains.len() as u32);
    let mut digest = DigestFold::new();
    digest.absorb_bytes(&postcard::to_vec(&rollups).expect("numbers can always be written"));
    let nothing = Measurement {
        first_slot: 1,
        last_slot: 0,
        from_ns: 0,
        to_ns: 0,
        ending: Ending::Complete,
        size_limited: None,
        transaction_limited: None,
        oversized: None,
        refused_transactions: 0,
        has_split: false,
        omits_stale_blocks: false,
    };
    let mut record = RunRecord {
        model: model.clone(),
        digest: digest.finish().to_string(),
        end_ns: 0,
        measurements: vec![nothing; model.chains.len()],
        events: 0,
        topology: Default::default(),
        mesh: None,
        nodes: Vec::new(),
        blocks: Vec::new(),
        node_blocks: Vec::new(),
        transactions: Vec::new(),
        streamed: Default::default(),
        slots: Vec::new(),
        rollups,
        applications: Vec::new(),
        lost_bytes: Default::default(),
        observed_every: 1,
        warnings: Vec::new(),
    };
    record.warnings = warnings::of_economy(&record).collect();
    Ok((starting(model, Start::at(end.state)), record))
}

/// The equilibrium of a model, and how far it is from the branch of its base's.
fn with_jump(
    model: &Model,
    resources: &Resources,
    go_on: GoOn<'_>,
) -> Result<(Main, Option<f64>), SetupError> {
    let of_base = |base: &Model, go_on: GoOn<'_>| {
        resources.calibrations.bases.get(base.essentials(), || solve(base, None, resources, go_on))
    };
    Ok(match model.origin() {
        None => (of_base(model, go_on)?, None),
        Some(origin) if origin.has_appeal() => {
            let base = of_base(&origin, go_on).map_err(|error| match error {
                SetupError::Cancelled => error,
                error => SetupError::InBase(Box::new(error)),
            })?;
            let main = solve(model, Some(&base), resources, go_on)?;
            let jump = origin::miss([&main, &base]);
            (main, jump)
        }
        Some(origin) => {
            let main = solve(model, None, resources, go_on)?;
            let jump = match of_base(&origin, go_on) {
                Err(SetupError::Cancelled) => return Err(SetupError::Cancelled),
                base => base.ok().and_then(|base| origin::jump(&base, &main)),
            };
            (main, jump)
        }
    })
}

fn solve(
    model: &Model,
    base: Option<&Main>,
    resources: &Resources,
    go_on: GoOn<'_>,
) -> Result<Main, SetupError> {
    let mut search = Search::new(model, resources, go_on)?.ok_or_else(|| {
        SetupError::Invalid("a forecast needs an economy with `equilibrium: Solve()`".to_owned())
    })?;
    let (light, calibrations) = (calibration::model(model, true), Arc::clone(&resources.calibrations));
    let measured = calibrations.of_economy(&light, search.settings.blocks, || {
        let seen = search.measure(light.clone())?;
        capacity::measure(&mut search, &light, seen).map(Into::into)
    })?;
    let seen = calibration::applied(&search, measured)?;
    let (solver, (start, fits)) = (Solver::new(&seen, search.settings), search.start(&seen, base));
    let state = if fits { solver.fit(start, &mut |_| ()) } else { solver.solve(start) };
    let state = state.map_err(|why| not_found(&why))?;
    if let Some(why) = unmeasured(&seen).or_else(|| solver.obstacle_to_forecast(&state)) {
        return Err(not_found(&why));
    }
    Ok(search.ending(seen.clone(), Converged { state, seen, residual: 0.0 }))
}
