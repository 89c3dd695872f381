//! A run that measures the machines and the network under a light, standard load, so that it serves every demand.
//!
//! **Captures** round trips, the sustained gas limit and interval, and execution time and size per gas. **Leaves out** how these change with
//! the load, which `capacity` measures, and with which classes prices turn away. **Checked against** closed forms and full runs in `tests/it/forecast.rs`.

use super::{Search, starting};
use crate::rollup::economy::observed::Observed;
use crate::simulation::{SetupError, Simulation};
use sim_model::model::Model;
use sim_model::rollup::economy::params::{LogNormalWei, Policy};
use sim_model::rollup::economy::state::{Start, State};

/// The maximum rate of actions per venue.
pub(super) const RATE_MILLI_TPS: u64 = 30_000;
/// A flashblock with a single transaction overlaps none of its reads, unlike those of a venue near its capacity.
const INTERVAL_NS: u64 = 125_000_000;
/// Above this multiple of that rate, a run at the lowest prices would mostly simulate queues.
const FLOODED: u64 = 10;
const ETHER_WEI: u64 = 1_000_000_000_000_000_000;

fn rate_milli_tps(model: &Model) -> u64 {
    let classes = model.economy.iter().flat_map(|economy| &economy.classes).map(|class| class.rate_milli_tps);
    classes.chain(model.economy.iter().map(|economy| economy.rate_milli_tps)).sum()
}

/// Whether it replaces the first run of an iteration. Without appeals that run can select the equilibrium, so it stays.
pub(super) fn is_needed(model: &Model) -> bool {
    let venues = model.venues();
    let is_flooded = rate_milli_tps(model) > FLOODED * RATE_MILLI_TPS * venues.len() as u64;
    model.has_appeal() && (is_flooded || venues.iter().any(|venue| venue.plan.sustain_ppm.is_some()))
}

/// Gives all classes of users together this rate, in their present proportions.
fn set_rate(model: &mut Model, milli_tps: u64) {
    let total = rate_milli_tps(model).max(1);
    let scale =
        |rate: &mut u64| *rate = (u128::from(*rate) * u128::from(milli_tps)).div_ceil(total.into()) as u64;
    if let Some(economy) = &mut model.economy {
        scale(&mut economy.rate_milli_tps);
        economy.travellers.iter_mut().for_each(|travellers| scale(&mut travellers.rate_milli_tps));
        economy.classes.iter_mut().for_each(|class| scale(&mut class.rate_milli_tps));
    }
}

/// The model of the run, in which users are spread evenly and act at home whatever it costs.
pub(super) fn model(original: &Model) -> Model {
    let (mut model, venues, total) =
        (original.essentials(), original.venues(), rate_milli_tps(original).max(1));
    let lowered = total.min(RATE_MILLI_TPS * venues.len() as u64);
    set_rate(&mut model, lowered);
    let [value, waiting] = [ETHER_WEI, 0].map(|median_wei| LogNormalWei { median_wei, p90_ppm: 2_000_000 });
    model.origin = None;
    for fleet in model.rollups.iter_mut().filter(|fleet| fleet.venue.is_some()) {
        fleet.demand.rate_milli_tps = (lowered * u64::from(fleet.count)).div_ceil(venues.len() as u64);
    }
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
    state.funds = vec![vec![even; venues.len()]];
    state.venues.iter_mut().for_each(|venue| venue.liquidity = even);
    starting(&model, Start { least_interval_ns: INTERVAL_NS, ..Start::at(state) })
}

/// A calibration's model in which all users act on one venue at this rate, and no flashblocks are merged for their sake.
pub(super) fn concentrated(light: &Model, venue: usize, milli_tps: u64) -> Model {
    let mut model = light.clone();
    set_rate(&mut model, milli_tps);
    if let Some(start) = model.economy.as_mut().and_then(|economy| economy.start.as_mut()) {
        start.state.funds[0].fill(0.0);
        (start.state.funds[0][venue], start.least_interval_ns) = (1.0, 0);
    }
    model
}

pub(super) fn measure(search: &mut Search<'_>) -> Result<Observed, SetupError> {
    search.measure(model(search.model))
}

/// The measurements with the users and the rules of the search's own model, whose world is assembled but not run.
pub(super) fn applied(search: &Search<'_>, measured: Observed) -> Result<Observed, SetupError> {
    let model = starting(&search.model.essentials(), Start::at(search.given.clone()));
    let world = Simulation::with_resources(model, &search.resources)?.world;
    Ok(Observed { terms: world.observed_economy().expect("the model has an economy").terms, ..measured })
}
