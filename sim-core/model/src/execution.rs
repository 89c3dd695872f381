//! The settings and records of execution.
//!
//! | file | job |
//! |---|---|
//! | `params.rs`, `state_model.rs` | how blocks are executed; the state and where it is kept |
//! | `profile.rs` | cost profiles; `serial_costs.rs` has the work that stays on one thread |
//! | `machine.rs` | a node's cores and speed |
//! | `record.rs`, `stages.rs`, `growth.rs` | what executing a block took, by stage, and how much it added to the state |

pub mod growth;
pub mod machine;
pub mod params;
pub mod profile;
pub mod record;
mod serial_costs;
pub mod stages;
pub mod state_model;
