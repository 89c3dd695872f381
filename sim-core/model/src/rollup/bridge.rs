//! The settings and records of bridges.

pub mod params;
pub mod record;
