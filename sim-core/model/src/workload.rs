//! The settings of workloads, and what is known of their blocks before a run.
//!
//! | file | job |
//! |---|---|
//! | `params.rs` | who sends which transactions |
//! | `application.rs` | the scenario's own contracts and calls |
//! | `fill.rs`, `mainnet.rs`, `volume.rs` | the sizes of full blocks, of the mainnet-like mix, and of any block |
//! | `economy.rs` | the initial balances and reserves |

pub mod application;
pub mod economy;
pub mod fill;
pub mod mainnet;
pub mod params;
pub mod volume;
