//! The engine of the simulator: it runs a [`Model`](sim_model::model::Model), and gives its record.
//!
//! Each module imports only those before it in this order: `kernel`, `net`, `gossip`, `chain`, `execution`, `workload`, `consensus`, `rollup` and
//! `simulation`. Their settings and records are in the modules of the same names in `sim-model`. To follow a run, start at `World::run_until` in
//! `simulation/world.rs`.
//!
//! This crate promises nothing to other programs; `sim-core` exports the supported API.

pub mod chain;
pub mod consensus;
pub mod execution;
pub mod gossip;
pub mod kernel;
pub mod net;
pub mod rollup;
pub mod simulation;
pub mod workload;
