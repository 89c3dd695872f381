//! The output of a run: records, statistics, tables, plots and the report.
//!
//! A finished run becomes a result folder in these steps:
//!
//! 1. [`record::RunRecord`](sim_model::records::record::RunRecord) is plain data written by the simulation, one per arm.
//! 2. [`analysis::analyse`] is a pure function from records to metrics ([`measure`]), the [`verdict`](sim_model::records::verdict) and the answer.
//! 3. `sim-core`'s `write_results` atomically writes a result folder (Parquet [`tables`], JSON, [`figures`] as SVG and CSV, one
//!    self-contained HTML [`report`]). [`place`] chooses its location and handles an existing folder.
//! 4. Its `read_results` reads a folder back into records, to compare finished runs.
//!
//! | file | job |
//! |---|---|
//! | `sentence.rs`, `outcome.rs` | the answer's first sentence; its table of arms |
//! | `bottleneck.rs` | chooses and evaluates probes, which are runs with one resource improved; `sweep` runs them |
//! | `checksums.rs` | distinguishes the files that a command wrote from those that the user added or edited |
//! | `model_error.rs` | the error of a metric against real measurements, from the validation |
//! | `precision.rs` | the confidence intervals of all metrics and their changes, by kind of metric, using the statistics of `inference.rs` |
//! | `seeds.rs` | the rule that adds seeds until an answer is resolved |
//! | `metrics.rs` | the built-in metrics as constants, and those that scenarios define over the rows of `tables/scan.rs` |
//! | `slots.rs`, `rollup_summary.rs` | the values of the metrics of mainnet's mechanisms, and of rollups |
//! | `warnings.rs` | the warnings of a run, in addition to those that the engine has recorded |
//! | `figures/choice.rs` | chooses a report's figures |
//! | `plot/chart.rs` | describes an ordinary chart once, for its SVG and for the GUI |
//! | `report/document.rs` | the frame of every page; pages are maud templates |
//!
//! This crate imports only `sim-model`, and promises nothing to other programs.
//! Invariants: nothing here changes a run or prints; equal
//! records give identical bytes; host information and wall time appear only in `manifest.json`. The folder of an interrupted run
//! is marked as partial and has a name of its own.

mod action_cost;
pub mod analysis;
pub mod answer;
pub mod bottleneck;
pub mod bridges;
pub mod burst;
mod chain_summary;
pub mod checksums;
pub mod derivation;
pub mod dispersion;
mod drift;
pub mod economy;
pub mod error;
pub mod figures;
pub mod inference;
pub mod json;
pub mod measure;
pub mod metrics;
pub mod model_error;
pub mod outcome;
pub mod place;
pub mod plot;
pub mod precision;
pub mod provision;
pub mod report;
pub mod markets;
mod rollup_summary;
pub mod rollups;
pub mod saturation;
pub mod seeds;
pub mod sentence;
pub mod slots;
pub mod tables;
pub mod trades;
pub mod warnings;
pub mod welfare;

pub use analysis::{Analysis, analyse};
pub use error::OutputError;
pub use place::{Earlier, Placed, check_place};
pub use report::Report;
