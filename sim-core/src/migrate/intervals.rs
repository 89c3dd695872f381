//! The confidence intervals in the tables of a sweep that another engine made. Their method has changed, but they are stored values.

use sim_report::tables::reader;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

/// The ends of the intervals in one table, by metric and by the bits of their estimate, in the order of the rows.
#[derive(Default)]
pub(crate) struct StoredIntervals(BTreeMap<(String, u64), VecDeque<Option<[f64; 2]>>>);

impl StoredIntervals {
    /// Those of a table whose estimates are in the column `estimate`. A table that is absent or damaged has none.
    pub fn read(table: &Path, estimate: &str) -> Self {
        let mut stored = Self::default();
        let read = reader::read(table, |rows| {
            let ends = rows.reals("low")?.iter().zip(rows.reals("high")?);
            for ((metric, estimate), (low, high)) in
                rows.texts("metric")?.iter().zip(rows.reals(estimate)?).zip(ends)
            {
                if let Some(key) = metric.clone().zip(estimate.map(f64::to_bits)) {
                    stored.0.entry(key).or_default().push_back(low.zip(*high).map(Into::into));
                }
            }
            Ok(())
        });
        read.map_or_else(|_| Self::default(), |()| stored)
    }

    /// The ends of the next row with this estimate, or else the `computed` ones. Other runs give another estimate.
    pub fn next(&mut self, metric: &str, estimate: f64, computed: Option<[f64; 2]>) -> Option<[f64; 2]> {
        self.0
            .get_mut(&(metric.to_owned(), estimate.to_bits()))
            .and_then(VecDeque::pop_front)
            .unwrap_or(computed)
    }
}
