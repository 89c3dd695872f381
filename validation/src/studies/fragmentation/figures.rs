//! The figures of the maps.

use super::cells::{DEMANDS, Solved};
use super::maps::{Maps, Network};
use crate::studies::frontier::FACTORS;
use sim_model::kernel::stats::mean;
use sim_model::records::format::three_digits;
use sim_model::records::record::Resource;
use sim_report::plot::canvas::{Canvas, LegendItem, MARGIN, Swatch};
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::theme;
use std::collections::BTreeSet;

const ROW: f64 = 40.0;
/// Room for the names of the rows.
const NAMES: f64 = 112.0;

fn colour(bottleneck: &str) -> &'static str {
    match bottleneck {
        "none" => theme::FAINT_INK,
        "execution" => theme::resource_colour(Resource::Execution),
        "blobs" => theme::resource_colour(Resource::Uplink),
        "blobs and execution" => theme::resource_colour(Resource::Latency),
        _ => theme::INK,
    }
}

/// A grid for each demand.
pub(super) fn map(maps: &Maps, network: Network) -> String {
    let title = format!("Rollups by execution speed and {}", network.name());
    let subtitle = "A cell gives the effective number of rollups, the share of people's actions that is served, and their mean cost in µETH. \
                    The closed form is in parentheses, and the colour is the bottleneck. A star marks a jump.";
    let mut canvas = Canvas::new(&title, subtitle);
    let points = DEMANDS.into_iter().flat_map(|demand| network.grid(demand).concat());
    let bottlenecks: BTreeSet<_> = points.map(|point| maps.at(point).bottleneck()).collect();
    canvas.legend(
        &bottlenecks
            .into_iter()
            .map(|name| LegendItem::new(&name, colour(&name), Swatch::Square))
            .collect::<Vec<_>>(),
    );
    let left = MARGIN + NAMES;
    let width = (theme::WIDTH - MARGIN / 2.0 - left) / FACTORS.len() as f64;
    let middle = |column: usize| left + width * (column as f64 + 0.5);
    let light = |style: TextStyle| style.at(Anchor::Middle).colour(theme::BACKGROUND);
    for demand in DEMANDS {
        let top = canvas.top + 32.0;
        canvas.svg.text((MARGIN, top - 8.0), TextStyle::LABEL.bold(), &format!("{demand}x demand"));
        for (column, speed) in FACTORS.iter().enumerate() {
            canvas.svg.text(
                (middle(column), top - 8.0),
                TextStyle::NOTE.at(Anchor::Middle),
                &format!("{speed}x speed"),
            );
        }
        for (row, (value, points)) in network.values().into_iter().zip(network.grid(demand)).rev().enumerate()
        {
            let y = top + ROW * row as f64;
            canvas.svg.text(
                (left - 8.0, y + 24.0),
                TextStyle::NOTE.at(Anchor::End),
                &format!("{value}x {}", network.name()),
            );
            for (column, cell) in points.map(|point| maps.at(point)).into_iter().enumerate() {
                let bottleneck = cell.bottleneck();
                let tip = cell.0.as_ref().err().unwrap_or(&bottleneck);
                canvas.svg.rect(
                    (left + width * column as f64, y, width - 2.0, ROW - 2.0),
                    colour(&bottleneck),
                    tip,
                );
                let Some([plain_rollups, plain_served]) = maps.closed_form(cell) else { continue };
                let [rollups, served, cost] =
                    [Solved::rollups, Solved::served_percent, Solved::cost_micro_eth]
                        .map(|measure| mean(&cell.values(measure)).unwrap_or_default());
                let first =
                    format!("{rollups:.1} ({plain_rollups:.1}){}", if cell.has_jumped() { " *" } else { "" });
                canvas.svg.text((middle(column), y + 16.0), light(TextStyle::LABEL.bold()), &first);
                let second = format!("{served:.0} ({plain_served:.0}) %, {}", three_digits(cost));
                canvas.svg.text((middle(column), y + 31.0), light(TextStyle::NOTE), &second);
            }
        }
        canvas.top = top + ROW * FACTORS.len() as f64;
    }
    canvas.finish(12.0, &title)
}
