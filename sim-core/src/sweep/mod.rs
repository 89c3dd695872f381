//! Sweeps: many runs of one scenario with some of its values varied, and what they say together.
//!
//! ```text
//! sweep file --load--> Sweep (axes, points) --run--> run files --merge--> tables, effects, report
//! ```
//!
//! * [`spec`]: what may be written. [`load`]: read, checked, laid out into points.
//! * [`axis`], [`design`]: what is varied, and which combinations are run. [`changed`]: whether two files ask for the same.
//! * [`metrics`]: what is kept of a run. [`store`]: the folder. [`run`]: which runs a sweep needs.
//! * `runner`: from plans to stored runs. `workers`: its threads. `claims`: who makes which run.
//! * [`replicated`]: a scenario over several seeds, with the probes of its bottleneck.
//! * [`engines`], `asked`: runs that another engine made. `pairing`: shared random numbers.
//! * [`find`]: the greatest or least value of a field under some conditions. [`sensitivity`]: what moves a number, and how sure it is.
//! * [`merge`](mod@merge): which runs count. [`alike`]: which of them may be compared. [`stats`], [`effects`], [`grid`], [`tables`], [`figures`], [`report`]: what they say.
//!
//! May import everything below; nothing imports it but programs. What must never be true here: a result that
//! depends on the order of runs, on the number of processes or threads, on what else lies in the folder, or
//! on host time; a run file that is overwritten by another result; a file that is partly written under its
//! final name.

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
pub mod load;
pub mod merge;
pub mod metrics;
mod pairing;
pub mod replicated;
pub mod report;
pub mod run;
mod run_file;
pub(crate) mod runner;
pub mod sensitivity;
pub mod spec;
pub mod stats;
pub mod store;
pub mod tables;
pub(crate) mod workers;

pub use engines::{Maker, Whose};
pub use load::{Design, Point, Replications, Sweep, SweepChanges};
pub use merge::{Merged, merge, merge_of};
pub use run::{RunOptions, Shard, SweepProgress, run};
pub use store::Store;
