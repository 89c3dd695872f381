//! What the parts of the simulator have in common: time, units, settings, the [`Model`](model::Model) of a run, and its record.
//!
//! A scenario resolves to a model, the engine turns that into a record, and reports are computed from records. Those three crates import this one and
//! not each other. An edit here compiles all of them again, so put here only what two of them need.
//!
//! The modules from `net` to `rollup` hold the settings and records of the engine's modules of the same names, with the arithmetic that
//! checks and estimates need. This crate promises nothing to other programs; `sim-core` exports the supported API.

pub mod chain;
pub mod consensus;
pub mod execution;
pub mod gossip;
pub mod kernel;
pub mod keys;
pub mod model;
pub mod net;
pub mod records;
pub mod rollup;
pub mod workload;
