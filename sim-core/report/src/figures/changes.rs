//! What each arm changes in the scenario's metric, paired by seed.

use super::Figure;
use crate::outcome::{ChangeFromBase, OutcomeTable};
use crate::plot::bars::RowPanel;
use crate::plot::canvas::Canvas;
use crate::plot::scale::Scale;
use crate::plot::svg::{Anchor, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::model::metrics::Unit;
use sim_model::records::format::Scaled;

pub(super) const NAME: &str = "changes";
/// An interval is cut where it passes the changes by this multiple of their range, so that it does not hide them.
const REACH: f64 = 1.5;
/// A relative change below this is labelled as zero, as in the table.
const ROUNDING: f64 = 0.0005;

/// The figure of a table's first metric; `None` if no arm can be compared with the baseline.
pub(super) fn figure(outcome: &OutcomeTable) -> Option<Figure> {
    let (metric, (base, arms)) = (outcome.main_metric()?, outcome.arms.split_first()?);
    let changes: Vec<Option<ChangeFromBase>> =
        arms.iter().map(|row| row.estimates[0].change(metric)).collect();
    let known = || changes.iter().flatten();
    let extent = |[low, high]: [f64; 2], value: f64| [low.min(value), high.max(value)];
    let [least, most] = known().map(|change| change.size).fold([0.0; 2], extent);
    let unit = match (known().next()?.is_relative, metric.unit) {
        (true, _) => Scaled { size: 0.01, symbol: "%".to_owned() },
        (false, Unit::Share) => Scaled { size: 0.01, symbol: "points".to_owned() },
        (false, _) => metric.scaled(most.max(-least)),
    };
    let reach = if most > least { REACH * (most - least) } else { f64::INFINITY };
    let ends = known().filter_map(|change| change.ends).flatten().flatten();
    let [low, high] = ends
        .map(|end| end.clamp(least - reach, most + reach))
        .fold([least, most], extent)
        .map(|end| end / unit.size);
    let margin = if high > low { 0.06 * (high - low) } else { 1.0 };

    let title = format!("Change in the {}", metric.label());
    let has_intervals = known().any(|change| change.ends.is_some());
    let intervals = if has_intervals { ", with 95 % confidence intervals" } else { "" };
    let mut canvas = Canvas::column(
        &title,
        &format!("Against {} in the baseline{intervals}", base.estimates[0].text(metric)),
    );
    let labels: Vec<String> = arms.iter().map(|row| row.arm.clone()).collect();
    let scale = Scale::Linear { low: low - margin, high: high + margin };
    let rows = RowPanel::new(&mut canvas, &labels, 36.0, scale, &unit.axis("change from the baseline"));
    rows.rule(&mut canvas.svg, 0.0, theme::AXIS);
    let mut table =
        DataTable::new(["arm".to_owned(), unit.axis("change"), "low".to_owned(), "high".to_owned()]);
    for (at, (row, change)) in arms.iter().zip(&changes).enumerate() {
        let (estimate, y, style) =
            (&row.estimates[0], rows.middle(at), TextStyle::NOTE.at(Anchor::Middle).halo());
        let [low, high] = change
            .as_ref()
            .and_then(|change| change.ends)
            .unwrap_or_default()
            .map(|end| Some(end? / unit.size));
        let size = change.as_ref().map(|change| change.size / unit.size);
        table.push(
            [DataCell::Text(row.arm.clone())]
                .into_iter()
                .chain([size, low, high].map(DataCell::maybe))
                .collect(),
        );
        let (text, baseline) = match change {
            Some(change) if change.is_relative && change.size.abs() < ROUNDING => (unit.text(0.0), y - 4.0),
            Some(change) => {
                (format!("{}{}", if change.size > 0.0 { "+" } else { "" }, unit.text(change.size)), y - 4.0)
            }
            None if estimate.mean.is_none() => (format!("no value ({})", estimate.text(metric)), y + 4.0),
            None => (estimate.text(metric), y + 4.0),
        };
        let half = theme::text_width(&text, style.size) / 2.0;
        // On the line at zero, an arm without a value would seem to change nothing.
        let x = size.map_or(rows.panel.left + rows.panel.width / 2.0, |size| rows.panel.px(size));
        let style = if size.is_some() { style } else { style.colour(theme::LIMIT).bold() };
        canvas.svg.text((x.max(rows.panel.left + half), baseline), style, &text);
        if let Some((size, change)) = size.zip(change.as_ref()) {
            let interval =
                change.ends.map(|_| (low.unwrap_or(f64::NEG_INFINITY), high.unwrap_or(f64::INFINITY)));
            let colour =
                if estimate.significant == Some(false) { theme::AXIS } else { theme::series_colour(at + 1) };
            rows.estimate(&mut canvas.svg, y + 5.0, size, interval, colour);
        }
    }
    let see = match outcome.seeds.len() {
        0 | 1 => "With one seed, a small change may be noise.",
        _ => {
            "Each arm is compared with the baseline seed by seed. Grey changes are not significant, and an arrowhead marks an interval \
              that goes on."
        }
    };
    let svg = canvas.finish(8.0, &title);
    Some(Figure { name: NAME, see: see.to_owned(), how: outcome.subject()?, svg, title, table })
}
