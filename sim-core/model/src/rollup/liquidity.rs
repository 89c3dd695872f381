//! The reference prices of tokens, and the records of trading.

pub mod price;
pub mod record;
