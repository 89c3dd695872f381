//! The integration tests, in one binary so that they are linked once.

mod access_list;
mod block_files;
mod block_gas;
mod blocks;
mod chain_tests;
mod contracts;
mod equivalence;
mod errors;
mod listed;
mod precompiles;
mod programs;
mod ranges;
mod state_tests;
mod system_entries;
#[path = "support/data.rs"]
mod data;
mod traps;
mod work;
