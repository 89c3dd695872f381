//! Lightcone's desktop app: watch a block race across the world, turn a knob, see the limit move.
//!
//! - `worker`: the thread that owns the simulation, and the frames it publishes.
//! - `session`: what the window knows of it; `change`: the interventions.
//! - `compare`: runs side by side; `results`: finished runs, sweeps and searches; `rollups`: what users
//!   of rollups get; `venues`: the rollups one by one; `job`: work in the background.
//! - `panels`: the views, one file each, behind one trait; `layout`: where they stand.
//! - `files`: the scenario as text, opened, edited, saved; what is kept for the case of a crash.
//! - `form`: the same scenario as fields; `experiments`: comparisons, sweeps and searches on them; `pages`: their views.
//! - `export`, `numbers`: what a panel shows as a file, and as the table beside it.
//! - `chart`: draws an ordinary chart from the description that also gives its SVG.
//! - `app`: the window around them; `command`: everything that can be done, once.
//! - `summary`: an analysis as it is shown. `browser`: the same app in a browser; `wire`: its messages.
//! - `theme`: all colours and sizes; `paint`, `map`: geometry and many small shapes.
//!
//! Must never be true: that drawing waits for the simulation, that a panel looks into another one, that a
//! colour is written down outside `theme`.

pub mod app;
mod browser;
mod change;
mod chart;
mod command;
mod compare;
mod experiments;
mod export;
mod files;
mod form;
mod format;
mod job;
#[cfg(not(target_family = "wasm"))]
mod launch;
mod layout;
mod map;
mod notice;
mod numbers;
mod pages;
mod paint;
mod palette;
mod panels;
mod results;
mod rollups;
mod session;
mod settings;
mod summary;
mod theme;
mod venues;
mod wire;
mod worker;

#[cfg(not(target_family = "wasm"))]
pub use launch::main;
