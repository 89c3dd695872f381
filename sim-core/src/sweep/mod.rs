//! Parameter sweeps: many runs of one scenario with varied values, and their joint analysis.
//!
//! ```text
//! sweep file --load--> Sweep (axes, points) --run--> run files --merge--> tables, effects, report
//! ```
//!
//! * [`spec`]: the file format. [`load`]: parsing, validation and expansion into points.
//! * [`axis`], [`design`]: the varied parameters and their combinations. [`changed`]: whether two files specify the same runs.
//! * [`store`]: the folder. [`run`]: selects a sweep's runs.
//! * `runner`: turns models into stored runs. `workers`: its threads. `claims`: assigns runs to calls.
//! * [`replicated`]: a scenario over several seeds, with its bottleneck probes.
//! * [`engines`], `asked`: runs of other engine versions. `pairing`: common random numbers.
//! * [`find`]: a parameter's maximum or minimum under conditions. [`sensitivity`]: a metric's sensitivity and uncertainty.
//! * [`merge`](mod@merge): selects the runs that count. [`alike`]: selects comparable runs.
//! * [`stats`], [`effects`], [`grid`], [`tables`], [`figures`], [`sentence()`], [`report`]: analysis and output.
//!
//! Sweeps, `find`, `sensitivity` and `compare` only choose models, and leave the runs to `runner`. The bottleneck's probes are run
//! by `replicated` for `lightcone run` and the GUI, and by `sensitivity` and `find` for themselves.
//!
//! | file | job |
//! |---|---|
//! | `run_file.rs` | the format of a stored run, which holds metrics by name |
//! | `inputs.rs` | the copies of input files that a folder keeps |
//! | `outputs.rs` | writes tables and reports, and moves aside what they do not contain |
//! | `warnings.rs` | the warnings of stored runs |
//! | `find/locate.rs` | chooses a search's previews and whole runs |
//! | `find/sentence.rs` | the first sentence of a search's answer |
//!
//! May import all lower modules; only programs import it. Invariants: no result depends on the order of runs, the number of
//! processes or threads, other files in the folder, or host time; a run file is never overwritten by another result; no partly
//! written file has its final name.
//!
//! A folder holds one sweep. A run file is named by its resolved model and by a hash of the engine's sources. Merging decides which
//! replications count, in replication order. Averages are compared over the same combinations and replications, or are marked
//! otherwise.

pub mod alike;
mod asked;
pub mod axis;
pub mod changed;
mod claims;
mod constraint;
pub mod contents;
pub mod design;
pub mod effects;
pub mod engines;
pub mod figures;
pub mod find;
pub mod grid;
pub(crate) mod inputs;
pub mod load;
pub mod merge;

pub(crate) mod outputs;
mod pairing;
pub mod network_models;
pub mod replicated;
pub mod report;
pub mod run;
mod run_file;
pub(crate) mod runner;
pub mod sensitivity;
mod sentence;
pub mod spec;
pub mod store;
pub mod tables;
pub mod warnings;
pub(crate) mod workers;

pub use engines::{Maker, Whose};
pub use load::{Design, Point, Replications, Sweep, SweepChanges};
pub use merge::{Merged, merge, merge_of};
pub use run::{RunOptions, Shard, SweepProgress, run};
pub use sentence::{main_metric, sentence};
pub use store::Store;
