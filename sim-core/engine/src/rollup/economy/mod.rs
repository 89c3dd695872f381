//! One economy over the rollups of several fleets and the L1, its *venues*, with common [users](super::users) and bridges.
//!
//! * [`params`](sim_model::rollup::economy::params): the settings. `terms`: what follows from them and does not change during a run. `running`: a run.
//! * `state`: the slow variables. `observed`: what a run measures for the solver. `flows` and `solver`: the steady state
//!   under such measurements, with its `steps` and `obstacles`. `liquidity`: returns of pools. `posting`: what data costs.
//! * [`record`](sim_model::rollup::economy::record): the results of a run. `forecast` and `expected`: what the solver expects without one.
//!
//! **Leaves out** venues that reopen or set their fees strategically. Data and flat bridge fees enter decisions and costs, but no
//! balance. **Checked against** closed forms and a long plain run (`tests/it/economy.rs` and `venues.rs`).

mod expected;
mod flows;
pub mod liquidity;
pub(crate) mod observed;
mod obstacles;
pub(crate) mod posting;
mod routes;
pub(crate) mod running;
pub(crate) mod solver;
mod steps;
pub(crate) mod terms;
