//! Each point's difference in a metric from the first point of the design.

use super::{SweepFigure, unit_of, with_intervals};
use crate::sweep::effects::difference;
use crate::sweep::load::Sweep;
use crate::sweep::merge::Merged;
use crate::sweep::spec::RandomNumbers;
use sim_model::kernel::cold_sort::ColdSort;
use sim_report::inference::Intervals;
use sim_report::metrics::Metric;
use sim_report::plot::bars::RowPanel;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::theme;
use sim_report::precision::Difference;

/// Points drawn; the table has all.
const DRAWN: usize = 40;

/// Differences with the first point and their intervals, point by point.
pub fn figure(
    sweep: &Sweep,
    merged: &Merged,
    metric: &Metric,
    intervals: &mut Intervals,
) -> Option<SweepFigure> {
    let (first, others) = merged.points.split_first()?;
    let all: Vec<(usize, Difference)> = others
        .iter()
        .filter_map(|point| Some((point.point, difference(sweep, first, point, metric, intervals)?)))
        .collect();
    if all.is_empty() {
        return None;
    }
    let mut drawn = all.clone();
    if drawn.len() > DRAWN {
        let size = |d: &Difference| d.interval.mean.abs();
        drawn.cold_sort_by(|a, b| size(&b.1).total_cmp(&size(&a.1)).then(a.0.cmp(&b.0)));
        drawn.truncate(DRAWN);
        drawn.cold_sort_by_key(|(point, _)| *point);
    }
    let title = format!("Differences in the {} from point 0", metric.label());
    let kind = match sweep.random_numbers {
        RandomNumbers::Common => "of runs with common random numbers",
        RandomNumbers::Independent => "of independent runs",
    };
    let cut = if drawn.len() < all.len() {
        format!("; the {DRAWN} largest of {}", all.len())
    } else {
        String::new()
    };
    let replicated = merged.is_replicated();
    let caption = with_intervals(&format!("Difference {kind}"), ", mean with 95 % CI", replicated);
    let mut canvas = Canvas::column(&title, &(caption + &cut));
    canvas.note(&format!("Point 0: {}", sweep.points[first.point].describe(&sweep.axes)));
    let ends = |d: &Difference| {
        let i = d.interval;
        [i.low().unwrap_or(i.mean), i.high().unwrap_or(i.mean)]
    };
    let labels: Vec<String> = drawn.iter().map(|(point, _)| short(sweep, *point)).collect();
    let unit = unit_of(metric, drawn.iter().flat_map(|(_, d)| ends(d)));
    let scaled = |d: &Difference| ends(d).map(|end| end / unit.size);
    let rows = RowPanel::around_zero(
        &mut canvas,
        &labels,
        drawn.iter().flat_map(|(_, d)| scaled(d)),
        0.01,
        &unit.axis("difference"),
    );
    for (n, (_, d)) in drawn.iter().enumerate() {
        let (i, colour) =
            (d.interval, if d.interval.excludes_zero() { theme::series_colour(1) } else { theme::AXIS });
        rows.estimate(
            &mut canvas.svg,
            rows.middle(n),
            i.mean / unit.size,
            i.ends.map(|_| scaled(d).into()),
            colour,
        );
    }
    let mut table =
        DataTable::new(["point", "values", "difference", "low", "high", "replications", "effect size"]);
    for (point, d) in &all {
        let i = d.interval;
        table.push(vec![
            DataCell::Int(*point as u64),
            DataCell::Text(sweep.points[*point].describe(&sweep.axes)),
            DataCell::Num(i.mean),
            DataCell::maybe(i.low()),
            DataCell::maybe(i.high()),
            DataCell::Int(i.n as u64),
            DataCell::maybe(d.effect),
        ]);
    }
    Some(SweepFigure {
        name: format!("differences-{}", metric.name()),
        svg: canvas.finish(8.0, &title),
        title,
        see: if replicated {
            "Coloured differences are significant: their confidence interval excludes zero. Grey ones are not significant. \
             Without any real effect, 5 % of the intervals still exclude zero, so if there are many, judge the overall pattern."
        } else {
            "With one run per point, differences cannot be distinguished from noise. Add replications to get confidence intervals."
        }
        .into(),
        table,
    })
}

/// A point's values; with the axes' names where it leaves some as they are.
fn short(sweep: &Sweep, point: usize) -> String {
    let point = &sweep.points[point];
    let labels: Option<Vec<&str>> =
        point.values.iter().map(|v| v.as_ref().map(|v| v.label.as_str())).collect();
    labels.map_or_else(|| point.describe(&sweep.axes), |labels| labels.join(", "))
}
