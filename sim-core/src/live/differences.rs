//! The table of the runs that are compared live.

use super::rows::{Row, rows, words};
use super::scene::Scene;
use super::status::largest_part;
use super::summary::metric_row;

/// Names and numbers of the compared runs; `None` while there are none.
pub fn compared(scene: &Scene) -> Option<(Vec<String>, Vec<Row>)> {
    let comparison = scene.comparison.as_ref().filter(|_| scene.is_ready())?;
    let snapshots: Vec<_> = (0..comparison.lanes.len()).map(|n| scene.snapshot_of(n)).collect();
    let models: Vec<_> = comparison.lanes.iter().map(|l| &*l.model).collect();
    let names = comparison.lanes.iter().map(|l| l.name.clone()).collect();
    let mut rows = rows(&snapshots, &models);
    let largest = |lane: usize| {
        snapshots[lane].recent_delay(0).map_or("-", |delay| largest_part(&delay).name()).to_owned()
    };
    rows.insert(rows.len() - 2, words("largest part of the delay", (0..snapshots.len()).map(largest)));
    if scene.has_rollups() {
        rows.iter_mut()
            .filter(|row| !row.name.starts_with("digest"))
            .for_each(|row| row.name.insert_str(0, "L1: "));
    }
    if let Some(summary) = scene.whole().map(|whole| &whole.summary).filter(|summary| summary.has_answer()) {
        let runs: Vec<_> = summary.runs.iter().collect();
        rows.splice(0..0, summary.table.metrics.iter().filter_map(|metric| metric_row(metric, &runs)));
    }
    if !scene.digests().is_empty() {
        // The runs are over: their results, as the command line prints them.
        rows.push(words("digest", scene.digests().iter().map(|d| d.chars().take(12).collect())));
    }
    Some((names, rows))
}
