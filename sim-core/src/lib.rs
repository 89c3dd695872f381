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
//! What this crate shows is the supported API. The items that are hidden from its documentation serve the command, the GUI and the tests,
//! and may change in any version. So may the crates behind it:
//!
//! | path | contents |
//! |---|---|
//! | `model` | the crate `sim-model`: time, units, settings and records |
//! | `scenario` | `sim-scenario`: scenario files, and their resolution into models |
//! | `engine` | `sim-engine`: the event loop, and everything that it simulates |
//! | `report` | `sim-report`: metrics, the answer, tables, figures and result folders |
//! | `derive` | `sim-derive`: the macros that declare keys |
//! | `src` | what needs two of them: loading a scenario, result folders and their migration, a run's cost, sweeps, comparisons and extensions |
//! | `data` | latency tables, region mixes, hardware, presets and cost profiles, each with its source; system contracts |
//! | `examples` | a dissemination protocol outside the crate, two chains on one network, and a count of a run's events |
//! | `build/sources.rs` | the sources and dependencies whose hash names the engine of stored runs; reports and the GUI's dependencies are not among them |
//!
//! Each module's header lists its main files, with paths relative to its folder unless they begin with another module. The
//! header of a file that models something lists its omissions under *Leaves out*.

#[doc(hidden)]
pub mod compare;
#[doc(hidden)]
pub mod contracts;
#[doc(hidden)]
pub mod cost;
#[doc(hidden)]
pub mod explain;
pub mod extension;
#[doc(hidden)]
pub mod folder;
#[doc(hidden)]
pub mod link;
#[doc(hidden)]
pub mod live;
mod load;
mod migrate;
pub mod model;
#[doc(hidden)]
pub mod plot;
#[doc(hidden)]
pub mod reader;
pub mod record;
#[doc(hidden)]
pub mod request;
pub mod sweep;
#[doc(hidden)]
pub mod upgrade;

/// Running one model, with stepping, checkpoints and interventions.
pub mod simulation {
    pub use sim_engine::simulation::{Checkpoint, Forecaster, Resources, Simulation, snapshot};
    pub use sim_model::rollup::economy::forecast::{ClassForecast, Forecast, VenueForecast};
}

/// Result folders, and the tables of a record.
pub mod observe {
    #[doc(inline)]
    pub use crate::reader::{ReadError, ResultFolder};
    pub use crate::{metrics, read_results, record, write_results};
    pub use sim_report::OutputError;

    /// The tables of a record.
    pub mod tables {
        pub use sim_report::tables::scan;
    }
}

/// The interface for a dissemination protocol that needs the whole network model. [`extension`] has a simpler one.
pub mod gossip {
    pub use sim_engine::gossip::Dissemination;
    pub use sim_engine::gossip::flood::Flood;
    pub use sim_engine::kernel::event::Moment;
    pub use sim_engine::net::Topology;
    pub use sim_engine::net::fabric::Fabric;
    pub use sim_engine::net::items::ItemHandle;
    pub use sim_model::kernel::random::{Purpose, draw};
}

/// The state of a chain at all nodes, for a program that drives it.
pub mod consensus {
    pub use sim_model::consensus::behaviour::Behaviour;

    /// The chain itself.
    pub mod chain {
        pub use sim_engine::consensus::chain::Chain;
    }
}

#[doc(hidden)]
pub mod scenario {
    pub use crate::{Changes, Library, Scenario};
    pub use sim_scenario::{Template, written};
}

#[doc(inline)]
pub use crate::folder::{WriteOptions, write_results};
pub use crate::load::Scenario;
#[doc(inline)]
pub use crate::reader::read_results;
#[doc(hidden)]
pub use load::{load_template, parse_template};
pub use sim_engine::simulation::experiment::{ExperimentError, Monitor, run_models};
pub use sim_engine::simulation::snapshot::Snapshot;
pub use sim_engine::simulation::{Checkpoint, Observer, Resources, SetupError, Simulation};
pub use sim_model::kernel::time::SimTime;
pub use sim_model::model::Model;
pub use sim_model::model::changes::Changes;
pub use sim_model::model::intervention::{Change, Intervention};
pub use sim_model::records::record::RunRecord;
pub use sim_report::analysis::Analysis;
pub use sim_report::measure::{ArmSummary, ChainSummary, summarise};
pub use sim_report::report::ReportMeta;
pub use sim_report::{analyse, metrics};
pub use sim_scenario::{Library, ScenarioError};
pub use simulation::Forecaster;

// The manual's examples are compiled with the documentation tests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/extending.md")]
struct Manual;
