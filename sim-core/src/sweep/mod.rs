//! Parameter sweeps: many runs of one scenario with varied values, and their joint analysis.
//!
//! ```text
//! sweep file --load--> Sweep (axes, points) --run--> run files --merge--> tables, effects, report
//! ```
//!
//! * [`spec`]: the file format. [`load`]: parsing, validation and expansion into points.
//! * [`axis`], [`design`]: the varied parameters and their combinations. [`changed`]: whether two files specify the same runs.
//! * [`store`]: the folder. [`run`]: selects a sweep's runs.
//! * `producer`: finds a run in the `cache` by its `key`, or makes it. `paired`: the runs of one seed.
//! * `runner`: fills a folder with runs. `workers`: its threads. `claims`: assigns runs to calls.
//! * [`replicated`]: a scenario over several seeds, with its bottleneck probes.
//! * [`engines`], `asked`: runs of other engine versions. `pairing`: common random numbers.
//! * [`find`]: a parameter's maximum or minimum under conditions. [`sensitivity`]: a metric's sensitivity and uncertainty.
//! * [`merge`](mod@merge): selects the runs that count. [`alike`]: selects comparable runs.
//! * [`stats`], [`effects`], [`grid`], [`tables`], [`figures`], [`sentence()`], [`report`]: analysis and output.
//!
//! Every command only chooses models, and gets their runs from `producer`: `run` and `compare` through `paired`, and those whose folders
//! keep their runs through `runner`. The bottleneck's probes are run
//! by `replicated` for `lightcone run` and the GUI, and by `sensitivity` and `find` for themselves.
//!
//! | file | job |
//! |---|---|
//! | `run_file.rs` | the format of a stored run, which holds metrics by name |
//! | `budget.rs` | what runs cost in events, and whether a point needs further seeds |
//! | `checks.rs` | the full runs that check forecasts |
//! | `explorer.rs` | makes a sweep's runs without a folder, for the GUI's map |
//! | `inputs.rs` | the copies of input files that a folder keeps |
//! | `outputs.rs` | writes tables and reports, and moves aside what they do not contain |
//! | `warnings.rs` | the warnings of stored runs |
//! | `find/locate.rs` | chooses a search's previews and whole runs |
//! | `find/sentence.rs` | the first sentence of a search's answer |
//!
//! Invariants: no result depends on the order of runs, the number of
//! processes or threads, other files in the folder, or host time; a run file is never overwritten by another result; no partly
//! written file has its final name.
//!
//! A folder holds one sweep. A run file is named by its resolved model and by a hash of the engine's sources. Merging decides which
//! replications count, in replication order. Averages are compared over the same combinations and replications, or are marked
//! otherwise.

#[doc(hidden)]
pub mod alike;
mod asked;
#[doc(hidden)]
pub mod axis;
#[doc(hidden)]
pub mod budget;
#[doc(hidden)]
pub mod changed;
mod cache;
mod calibrations;
#[doc(hidden)]
pub mod checks;
mod claims;
mod constraint;
#[doc(hidden)]
pub mod contents;
#[doc(hidden)]
pub mod design;
#[doc(hidden)]
pub mod effects;
#[doc(hidden)]
pub mod engines;
#[doc(hidden)]
pub mod explorer;
#[doc(hidden)]
pub mod figures;
pub mod find;
#[doc(hidden)]
pub mod grid;
pub(crate) mod inputs;
mod key;
#[doc(hidden)]
pub mod load;
#[doc(hidden)]
pub mod merge;

pub(crate) mod outputs;
pub(crate) mod paired;
mod pairing;
pub(crate) mod producer;
#[doc(hidden)]
pub mod network_models;
#[doc(hidden)]
pub mod replicated;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod run;
mod run_file;
pub(crate) mod runner;
pub mod sensitivity;
#[doc(hidden)]
pub mod sentence;
#[doc(hidden)]
pub mod spec;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod tables;
#[doc(hidden)]
pub mod warnings;
pub(crate) mod workers;

pub use cache::user_cache;
#[doc(inline)]
pub use engines::{Maker, Whose};
#[doc(inline)]
pub use load::{Design, Replications, Sweep, SweepChanges, SweepPoint};
#[doc(inline)]
pub use merge::{Merged, merge, merge_of};
#[doc(inline)]
pub use run::{RunOptions, Shard, SweepProgress, run};
#[doc(inline)]
pub use sentence::{main_metric, sentence};
#[doc(inline)]
pub use store::Store;
