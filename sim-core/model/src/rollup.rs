//! The settings and records of rollups.
//!
//! | file | job |
//! |---|---|
//! | `model.rs`, `params.rs` | the settings of a fleet |
//! | `presets.rs` | parameters of known designs, with their sources |
//! | `shares.rs` | each rollup's share of demand and of liquidity |
//! | `record.rs`, `settled.rs` | the records; the form in which a long run moves transactions to disk |
//! | `dependencies.rs` | how interop delays finality |

pub mod bridge;
pub mod dependencies;
pub mod economy;
pub mod liquidity;
pub mod model;
pub mod params;
pub mod presets;
pub mod record;
pub mod settled;
pub mod shares;
pub mod venue;
