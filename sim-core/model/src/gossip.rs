//! The settings of dissemination protocols.

pub mod params;
pub mod proposals;
