//! A run that measures the machines and the network under a light, standard load, so that it serves every demand.
//!
//! **Captures** round trips, the sustained gas limit and interval, and execution time and size per gas. **Leaves out** how these change with
//! the load, which `capacity` measures, and with which classes prices turn away. **Checked against** closed forms and full runs in `tests/it/forecast.rs`.
//!
//! Every venue is measured with the mix of all classes, so a kind that is `located` on one venue gets too little weight there. The light
//! load can overload an L1 that is a venue; a forecast then expects a wait of half a slot there.

use super::{Search, starting};
use crate::rollup::economy::observed::{Conditions, Observed};
use crate::simulation::{SetupError, Simulation};
use serde::{Deserialize, Serialize};
use sim_model::model::Model;
use sim_model::model::venues::LIGHT_MILLI_TPS;
use sim_model::rollup::economy::params::{LogNormalWei, Policy};
use sim_model::rollup::economy::state::{Start, State, normalised};

/// A flashblock with a single transaction overlaps none of its reads, unlike those of a venue near its capacity.
const INTERVAL_NS: u64 = 125_000_000;
/// Above this multiple of the light load, a run at the lowest prices would mostly simulate queues.
const FLOODED: u64 = 10;
const ETHER_WEI: u64 = 1_000_000_000_000_000_000;

/// What a calibration has observed, without the terms of its own users and rules.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Measured {
    venues: Vec<Conditions>,
    bytes_ratio: f64,
    actions: f64,
    shares: Vec<f64>,
}

impl From<Observed> for Measured {
    fn from(Observed { venues, bytes_ratio, actions, shares, terms: _ }: Observed) -> Self {
        Self { venues, bytes_ratio, actions, shares }
    }
}

/// Whether it replaces the first run of an iteration. Without appeals that run can select the equilibrium, so it stays unless
/// it would swamp a sequencer before `sustain` has lowered its gas limit.
pub(super) fn is_needed(model: &Model) -> bool {
    let venues = model.venues();
    let is_flooded = model.actions_milli_tps() > FLOODED * LIGHT_MILLI_TPS * venues.len() as u64;
    let is_sustained = venues.iter().any(|venue| venue.plan.sustain_ppm.is_some());
    if model.has_appeal() { is_flooded || is_sustained } else { is_flooded && is_sustained }
}

/// The model of the run, in which users act at home whatever it costs.
pub(super) fn model(original: &Model, is_forecast: bool) -> Model {
    let (mut model, venues) = (original.lightly_loaded(is_forecast), original.venues());
    let [value, waiting] = [ETHER_WEI, 0].map(|median_wei| LogNormalWei { median_wei, p90_ppm: 2_000_000 });
    if let Some(economy) = &mut model.economy {
        (economy.value, economy.waiting, economy.swap_value_ppm, economy.substitution_ppm) =
            (value, waiting, 0, 0);
        for class in &mut economy.classes {
            (class.value, class.waiting) = (value, waiting);
            if class.policy.travellers().is_none() {
                (class.home, class.policy) = (None, Policy::Home);
            }
        }
        for bridge in &mut economy.bridges {
            (bridge.flat_wei, bridge.fee_ppm, bridge.delay_ns) = (ETHER_WEI / 100, 0, 0);
        }
    }
    let (mut state, even) =
        (State::given(&venues, original.chains[0].initial_base_fee_wei), 1.0 / venues.len() as f64);
    state.funds =
        vec![normalised(original.light_milli_tps(is_forecast).into_iter().map(|rate| rate as f64).collect())];
    state.venues.iter_mut().for_each(|venue| venue.liquidity = even);
    starting(&model, Start { least_interval_ns: INTERVAL_NS, ..Start::at(state) })
}

/// A calibration's model in which all users act on one venue at this rate, and no flashblocks are merged for their sake.
pub(super) fn concentrated(light: &Model, venue: usize, milli_tps: u64) -> Model {
    let mut model = light.clone();
    model.set_actions_milli_tps(milli_tps);
    if let Some(start) = model.economy.as_mut().and_then(|economy| economy.start.as_mut()) {
        start.state.funds[0].fill(0.0);
        (start.state.funds[0][venue], start.least_interval_ns) = (1.0, 0);
    }
    model
}

/// The measurements with the users and the rules of the search's own model, whose world is assembled but not run.
pub(super) fn applied(search: &Search<'_>, measured: Measured) -> Result<Observed, SetupError> {
    let Measured { venues, bytes_ratio, actions, shares } = measured;
    let model = starting(&search.model.essentials(), Start::at(search.given.clone()));
    let world = Simulation::with_resources(model, &search.resources)?.world;
    let terms = world.observed_economy().expect("the model has an economy").terms;
    Ok(Observed { terms, venues, bytes_ratio, actions, shares })
}
