//! The map of the study: a grid of execution speeds and bandwidths for each demand.

use super::{Fewest, RollupMap};
use sim_core::observe::plot::canvas::{Canvas, LegendItem, MARGIN, Swatch};
use sim_core::observe::plot::svg::{Anchor, TextStyle};
use sim_core::observe::plot::theme;
use sim_core::observe::saturation::RollupBottleneck;

const ROW: f64 = 42.0;
/// Room for the names of the rows.
const NAMES: f64 = 90.0;

fn colour(bottleneck: Option<RollupBottleneck>) -> &'static str {
    match bottleneck {
        None => theme::LIMIT,
        Some(RollupBottleneck::Nothing) => theme::FAINT_INK,
        Some(own) => theme::resource_colour(own.resource()),
    }
}

/// `maps` holds the title and the cells of each demand, row by row from the lowest bandwidth.
pub(super) fn svg(axes: &RollupMap, maps: &[(String, Vec<Fewest>)]) -> String {
    let RollupMap { seeds, speeds, bandwidths, .. } = axes;
    let title = "The fewest rollups that serve a demand, and what an action costs their users";
    let subtitle = format!(
        "Serial execution, enough blobs, {seeds} seeds, 95 % confidence intervals. Each row has another downlink of the followers. \
         The colour is the bottleneck with one rollup fewer."
    );
    let mut canvas = Canvas::column(title, &subtitle);
    // Sequencers and followers execute the same blocks, and share a colour.
    let merged =
        |own| if own == RollupBottleneck::FollowerExecution { RollupBottleneck::Sequencer } else { own };
    let mut found: Vec<_> =
        maps.iter().flat_map(|(_, cells)| cells).map(|cell| cell.bottleneck.map(merged)).collect();
    found.sort_unstable();
    found.dedup();
    let item = |own: Option<RollupBottleneck>| {
        let name = match own {
            None => "no number is enough",
            Some(RollupBottleneck::Nothing) => "one rollup is enough",
            Some(RollupBottleneck::Sequencer) => "execution at sequencers or followers",
            Some(own) => own.name(),
        };
        LegendItem::new(name, colour(own), Swatch::Square)
    };
    canvas.legend(&found.into_iter().map(item).collect::<Vec<_>>());
    let left = MARGIN + NAMES;
    let width = (theme::COLUMN_WIDTH - MARGIN / 2.0 - left) / speeds.len() as f64;
    let middle = |column: usize| left + width * (column as f64 + 0.5);
    for (demand, cells) in maps {
        let top = canvas.top + 32.0;
        canvas.svg.text((MARGIN, top - 8.0), TextStyle::LABEL.bold(), demand);
        for (column, speed) in speeds.iter().enumerate() {
            canvas.svg.text(
                (middle(column), top - 8.0),
                TextStyle::NOTE.at(Anchor::Middle),
                &format!("{speed}x execution speed"),
            );
        }
        for (row, (mbps, cells)) in bandwidths.iter().zip(cells.chunks(speeds.len())).rev().enumerate() {
            let y = top + ROW * row as f64;
            canvas.svg.text(
                (left - 10.0, y + 25.0),
                TextStyle::NOTE.at(Anchor::End),
                &format!("{mbps} Mbit/s"),
            );
            for (column, cell) in cells.iter().enumerate() {
                let area = (left + width * column as f64, y, width - 2.0, ROW - 2.0);
                canvas.svg.rect(area, colour(cell.bottleneck), &cell.cause);
                let light = |style: TextStyle| style.at(Anchor::Middle).colour(theme::BACKGROUND);
                canvas.svg.text((middle(column), y + 17.0), light(TextStyle::LABEL.bold()), &cell.number());
                if cell.count.is_some() {
                    canvas.svg.text((middle(column), y + 33.0), light(TextStyle::NOTE), &cell.cost(0));
                }
            }
        }
        canvas.top = top + ROW * bandwidths.len() as f64;
    }
    canvas.finish(12.0, title)
}
