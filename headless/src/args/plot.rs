//! The arguments of `plot`.

use crate::task::{PlotTask, Task};
use clap::Args;
use sim_core::plot::Choice;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub struct PlotArgs {
    /// Folder of a run, a comparison or a sweep
    folder: PathBuf,
    /// Axis or metric along the bottom [default: arm, or the numeric axis with the most values]
    #[arg(long, value_name = "AXIS|METRIC")]
    x: Option<String>,
    /// Metric to show [default: the one that the result is about]
    #[arg(long, value_name = "METRIC")]
    y: Option<String>,
    /// Draw a line for each value of this axis [default: another axis with few values]
    #[arg(long, value_name = "AXIS")]
    lines: Option<String>,
    /// Show only the points with this value (may be repeated, also for one axis)
    #[arg(long, value_name = "AXIS=VALUE")]
    at: Vec<String>,
    /// Show paired differences from a value of an axis, by default its first [default axis: that of the lines, or else x]
    #[arg(long, value_name = "AXIS[=VALUE]", num_args = 0..=1, default_missing_value = "")]
    difference: Option<String>,
    /// SVG file to write; the data go into a CSV file beside it [default: a free name in the current folder]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Replace these two files if they exist
    #[arg(long, requires = "out")]
    overwrite: bool,
    /// A figure without a title, for a paper
    #[arg(long)]
    plain_plots: bool,
}

impl PlotArgs {
    pub fn meant(self) -> Task {
        let Self { folder, x, y, lines, at, difference, out, overwrite, plain_plots } = self;
        Task::Plot(PlotTask {
            folder,
            choice: Choice { x, y, lines, at, difference },
            out,
            overwrite,
            plain: plain_plots,
        })
    }
}
