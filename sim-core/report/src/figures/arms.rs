//! The scenario's metric in every arm, with its confidence intervals.

use super::Figure;
use crate::outcome::OutcomeTable;
use crate::plot::bars::RowPanel;
use crate::plot::canvas::Canvas;
use crate::plot::scale::Scale;
use crate::plot::svg::TextStyle;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;

pub(super) const NAME: &str = "metric-by-arm";

/// The figure of a table's first metric; `None` if no arm has a value.
pub(super) fn figure(outcome: &OutcomeTable) -> Option<Figure> {
    let metric = outcome.main_metric()?;
    let estimates = || outcome.arms.iter().map(|row| &row.estimates[0]);
    let ends = || estimates().flat_map(|estimate| [estimate.mean, estimate.low, estimate.high]).flatten();
    let (low, high) = (ends().reduce(f64::min)?, ends().reduce(f64::max)?);
    let (title, unit) = (format!("The {} by arm", metric.label()), metric.scaled(high.max(-low)));
    let mut canvas = Canvas::column(&title, "Mean over the seeds");
    let labels: Vec<String> = outcome.arms.iter().map(|row| row.arm.clone()).collect();
    let scale = Scale::including_zero(low / unit.size, high / unit.size);
    let rows = RowPanel::new(&mut canvas, &labels, 36.0, scale, &unit.axis(&metric.label()));
    let mut table = DataTable::new(["arm", metric.name(), "low", "high"]);
    for (at, (name, estimate)) in labels.into_iter().zip(estimates()).enumerate() {
        let (y, text) = (rows.middle(at), estimate.text(metric));
        let [mean, low, high] =
            [estimate.mean, estimate.low, estimate.high].map(|value| Some(value? / unit.size));
        if let Some(mean) = mean {
            rows.estimate(&mut canvas.svg, y + 5.0, mean, low.zip(high), theme::series_colour(at));
        }
        let x = rows.panel.px(mean.unwrap_or(0.0)) - theme::text_width(&text, theme::TICK_SIZE) / 2.0;
        canvas.svg.text((x.max(rows.panel.left), y - 4.0), TextStyle::NOTE, &text);
        table.push(
            [DataCell::Text(name)]
                .into_iter()
                .chain([estimate.mean, estimate.low, estimate.high].map(DataCell::maybe))
                .collect(),
        );
    }
    Some(Figure {
        name: NAME,
        see: "The first column of the answer's table. Lines are 95 % confidence intervals, if there are several seeds.".to_owned(),
        how: outcome.subject()?,
        svg: canvas.finish(8.0, &title),
        title,
        table,
    })
}
