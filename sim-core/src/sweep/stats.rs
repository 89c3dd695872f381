//! Statistics over replications, which are defined in [`crate::observe::inference`].

pub use crate::observe::inference::{
    Difference, Interval, Intervals, deviation, mean, quantile, quantile_of, t_cdf, t_quantile,
};
