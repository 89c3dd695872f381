//! The rules of one rollup that are arithmetic on its settings.

pub mod data_layer;
mod fees;
pub mod paid;
pub mod sustain;
pub mod throttle;
