//! Compares two runs or two scenarios.
//!
//! * [`side`]: one side of a comparison: a model and how it is run.
//! * [`inputs`]: the values in which two models differ.
//! * [`difference`](mod@difference): runs both in lockstep, and reports changed inputs, changed outputs and the first divergence.
//! * [`replications`]: repeats both with common random numbers, and reports differences with confidence intervals.
//! * [`page`]: the results as one self-contained page with plots.
//!
//! Invariants: no result depends on the order or number of threads, and
//! every difference is reported with how often it was observed.

pub mod difference;
pub mod page;
pub mod replications;
pub mod side;

pub use difference::{RunDifference, difference};
pub use replications::ReplicatedComparison;
pub use side::Side;
pub use sim_scenario::inputs;
