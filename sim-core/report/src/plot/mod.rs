//! A small SVG plotter: just what the figures need, one concept per file.
//!
//! Output is a pure function of the data: coordinates are rounded to 1/100 of a user unit, and the only
//! transcendental functions are those of `kernel::math`. Colours come from [`theme`] and nowhere
//! else.

pub mod bars;
pub mod canvas;
mod chart;
pub mod contour;
pub mod line;
pub mod map;
pub mod plain;
pub mod scale;
pub mod svg;
pub mod table;
pub mod theme;

#[doc(hidden)]
pub use chart::{Axis, Chart, Colour, Mark, Rule, Series};
