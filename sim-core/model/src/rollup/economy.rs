//! The settings, the initial state, the records and the forecasts of an economy of rollups.

pub mod forecast;
pub mod params;
pub mod record;
pub mod state;
pub mod venue;
