//! The simulator of Lightcone: a deterministic discrete-event model of blockchain networks.
//!
//! Blocks propagate over shared access links and are executed by a real EVM; votes wait for both. A model gives bit-identical
//! results on any machine and with any number of threads.
//!
//! ```no_run
//! use sim_core::{Monitor, Scenario, analyse, run_models};
//! use std::num::NonZeroUsize;
//!
//! let models = Scenario::load("scenarios/quickstart.ron")?.models();
//! let records = run_models(&models, NonZeroUsize::MIN, &Monitor::new(models.len()))?;
//! println!("{}", analyse(&records).answer);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! * [`scenario`]: scenario files and their resolution into models.
//! * [`simulation`]: runs a model, with stepping, checkpoints and interventions.
//! * [`observe`]: a run's output: records, metrics, the answer, tables and the report.
//! * [`sweep`], [`compare`]: parameter sweeps and comparisons of two runs.
//! * [`extension`]: user-defined consensus protocols, dissemination protocols and workloads.
//!
//! The items re-exported here, with [`extension`] and [`sweep`], are the supported API. The other modules are internal
//! to the engine, and may change. Modules are declared in dependency order: each imports only those above it.
//!
//! Each module's header lists its main files, with paths relative to its folder unless they begin with another module. The
//! header of a file that models something lists its omissions under *Leaves out*. Outside `src`, the package has:
//!
//! | path | contents |
//! |---|---|
//! | `data` | latency tables, region mixes, hardware, presets and cost profiles, each with its source; system contracts |
//! | `examples` | a dissemination protocol outside the crate, two chains on one network, and a count of a run's events |
//! | `build/sources.rs` | the sources and dependencies whose hash names the engine of stored runs; reports and the GUI's dependencies are not among them |

pub mod kernel;
pub mod keys;
pub mod net;
pub mod gossip;
pub mod chain;
pub mod execution;
pub mod workload;
pub mod consensus;
pub mod rollup;
pub mod scenario;
mod records;
pub mod simulation;
pub mod observe;
mod migrate;
mod load;
pub mod sweep;
pub mod compare;
pub mod extension;

pub use kernel::time::SimTime;
#[doc(hidden)]
pub use load::{load_template, parse_template};
pub use observe::analysis::Analysis;
pub use observe::measure::{ArmSummary, ChainSummary, summarise};
pub use observe::record::RunRecord;
pub use observe::{ReportMeta, WriteOptions, analyse, metrics, read_results, write_results};
pub use scenario::model::Model;
pub use scenario::plan::{Change, Intervention};
pub use scenario::{Changes, Library, Scenario, ScenarioError};
pub use simulation::experiment::{ExperimentError, Monitor, run_models};
pub use simulation::snapshot::Snapshot;
pub use simulation::{Checkpoint, Observer, Resources, SetupError, Simulation};

// The manual's examples are compiled with the documentation tests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/library.md")]
struct Manual;
