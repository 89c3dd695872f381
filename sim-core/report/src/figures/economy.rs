//! The shares of an economy's venues, its costs by region, and the base fees of rollups over time.

use super::Figure;
use crate::economy::{self, VenueView};
use crate::plot::bars::{Piece, StackedBar, stacked_rows};
use crate::plot::canvas::{Canvas, LegendItem, Swatch};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series, theme};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::records::format::{percent, three_digits};
use sim_model::records::record::RunRecord;

/// The most lines of base fees, and the most points of each.
const LINES_MAX: usize = 12;
const POINTS_MAX: u64 = 300;

/// By step of time: the highest base fee, wei, and when it was paid, ns.
type Steps = SortedMap<u64, (u64, u64)>;

fn legend(names: impl Iterator<Item = (impl Into<String>, usize)>) -> Vec<LegendItem> {
    names.map(|(name, colour)| LegendItem::new(name, theme::series_colour(colour), Swatch::Square)).collect()
}

/// The position of a rollup's colour, the same in every figure: that among the run's rollups, after the L1's.
fn colour_of(run: &RunRecord, chain: u32, rollup: u32) -> usize {
    let earlier = run.model.rollups.iter().take((chain as usize).saturating_sub(run.model.chains.len()));
    1 + earlier.map(|fleet| fleet.count as usize).sum::<usize>() + rollup as usize
}

/// Each venue's share of the actions and of the liquidity, arm by arm.
pub fn shares(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new([
        "arm",
        "venue",
        "actions",
        "funds",
        "liquidity",
        "base fee (gwei)",
        "queue (s)",
        "bottleneck",
    ]);
    let (mut names, mut rows) = (Vec::<(String, usize)>::new(), Vec::new());
    for run in records.iter().filter(|run| !run.rollups.venues.is_empty()) {
        let mut pieces = [Vec::new(), Vec::new()];
        for venue in VenueView::all(run) {
            let (name, record) = (venue.name(), venue.record);
            if names.iter().all(|(known, _)| *known != name) {
                names.push((name.clone(), colour_of(run, record.chain, record.rollup)));
            }
            let colour = theme::series_colour(names.iter().find(|(known, _)| *known == name)?.1);
            for (pieces, share) in
                pieces.iter_mut().zip([venue.share().unwrap_or(0.0), record.liquidity_share])
            {
                pieces.push(Piece {
                    value: 100.0 * share,
                    colour,
                    tip: format!("{name}: {}", percent(share)),
                });
            }
            let numbers =
                [record.funds_share, record.liquidity_share, record.base_fee_wei / 1e9, record.queue_s]
                    .map(DataCell::Num);
            let head = [
                DataCell::Text(run.model.name.clone()),
                DataCell::Text(name),
                DataCell::maybe(venue.share()),
            ];
            table.push(
                head.into_iter()
                    .chain(numbers)
                    .chain([DataCell::Text(venue.bottleneck().name().to_owned())])
                    .collect(),
            );
        }
        let has_pools =
            run.model.rollups.iter().any(|fleet| fleet.venue.and(fleet.market.as_ref()).is_some());
        for (what, pieces) in
            ["actions", "liquidity"].into_iter().zip(pieces).take(1 + usize::from(has_pools))
        {
            let effective = economy::effective_number(pieces.iter().map(|piece| piece.value));
            let end = effective.map_or(String::new(), |number| format!("{} effective", three_digits(number)));
            rows.push(StackedBar {
                label: format!("{what}: {}", run.model.name),
                pieces,
                end,
                group_start: what == "actions",
            });
        }
    }
    rows.first()?;
    let title = &labelled(records, "Where users and liquidity are");
    let mut canvas = Canvas::column(title, "Share of each venue");
    canvas.legend(&legend(names.into_iter()));
    stacked_rows(&mut canvas, &rows, "share (%)");
    Some(Figure {
        name: "venue-shares",
        title: title.to_owned(),
        see: "One long piece means that the economy has consolidated, and many short ones that it is fragmented.".to_owned(),
        how: "Served actions that began in the measured time, by the venue on which they act. The effective number is the inverse of \
              the sum of the squared shares."
            .to_owned(),
        svg: canvas.finish(8.0, "Shares of the venues, one bar per arm and quantity."),
        table,
    })
}

fn labelled(records: &[RunRecord], title: &str) -> String {
    let is_forecast = records.iter().any(|run| run.model.run.is_forecast);
    format!("{title}{}", if is_forecast { " (forecast)" } else { "" })
}

/// What an action costs in each region; the first arm with an economy is drawn.
pub fn regions(records: &[RunRecord]) -> Option<Figure> {
    const PARTS: [&str; 5] = ["gas", "data", "price impact", "bridge fees", "waiting"];
    let mut table = DataTable::new(["arm", "region", "served actions"].into_iter().chain(PARTS));
    let (drawn, mut rows) = (records.iter().find(|run| !run.rollups.demand.is_empty())?, Vec::new());
    for run in records {
        for region in run.rollups.demand.iter().map(|row| row.region).collect::<SortedSet<_>>() {
            let (all, name) = (
                economy::actions(run, |row| row.region == region),
                &run.model.network.latency.regions[region as usize].name,
            );
            if all.served == 0 {
                continue;
            }
            let parts_gwei = [all.gas_wei, all.data_wei, all.impact_wei, all.bridge_wei, all.waiting_wei]
                .map(|wei| wei / 1e9 / all.served as f64);
            let head = [
                DataCell::Text(run.model.name.clone()),
                DataCell::Text(name.clone()),
                DataCell::Int(all.served),
            ];
            table.push(head.into_iter().chain(parts_gwei.map(DataCell::Num)).collect());
            let piece = |(n, value): (usize, f64)| Piece {
                value,
                colour: theme::series_colour(n),
                tip: format!("{}: {} gwei", PARTS[n], three_digits(value)),
            };
            let (pieces, end) = (
                parts_gwei.into_iter().enumerate().map(piece).collect(),
                three_digits(parts_gwei.iter().sum()),
            );
            rows.extend(std::ptr::eq(run, drawn).then(|| StackedBar {
                label: name.clone(),
                pieces,
                end,
                group_start: false,
            }));
        }
    }
    rows.first()?;
    let title = &labelled(records, "What an action costs, by region");
    let mut canvas = Canvas::column(title, &format!("Mean without pool fees; {}", drawn.model.name));
    canvas.legend(&legend(PARTS.into_iter().zip(0..)));
    stacked_rows(&mut canvas, &rows, "cost per action (gwei)");
    Some(Figure {
        name: "costs-by-region",
        title: title.to_owned(),
        see: "Waiting differs between regions by their distance to the sequencers. A few large swaps can decide a small region's price impact."
            .to_owned(),
        how: "Means over the served actions that began in the measured time, in gwei. Waiting counts at each user's value of time.".to_owned(),
        svg: canvas.finish(8.0, "Mean cost of an action by region, in its parts."),
        table,
    })
}

/// The base fees of the busiest rollups over time, if any of them moves.
pub fn base_fees(records: &[RunRecord]) -> Option<Figure> {
    let (mut series, mut moves) = (Vec::new(), false);
    for (arm, run) in records.iter().enumerate() {
        let step_ns = (run.end_ns / POINTS_MAX).max(1);
        // By rollup, with the number of its transactions.
        let mut fees: SortedMap<(u32, u32), (u64, Steps)> = SortedMap::new();
        for tx in run.rollup_transactions() {
            let Some((paid, ns)) = tx.paid.zip(tx.executed_ns) else { continue };
            let (count, steps) = fees.entry((tx.chain, tx.rollup)).or_default();
            let highest = steps.entry(ns / step_ns).or_default();
            (*count, *highest) = (*count + 1, (*highest).max((paid.base_fee_wei, ns)));
        }
        let mut busiest: Vec<_> = fees.into_iter().collect();
        busiest.cold_sort_by_key(|(_, (count, _))| std::cmp::Reverse(*count));
        for ((chain, rollup), (_, steps)) in busiest.into_iter().take((LINES_MAX / records.len()).max(1)) {
            let first_wei = steps.values().next()?.0;
            moves |= steps.values().any(|(wei, _)| wei.abs_diff(first_wei) > first_wei / 100);
            let name = economy::name(run, chain, rollup);
            let name = if records.len() > 1 { format!("{}: {name}", run.model.name) } else { name };
            let points = steps.into_values().map(|(wei, ns)| [ns as f64 / 1e9, wei as f64 / 1e9]);
            // Dashes distinguish the arms of several rollups.
            let is_alone = run.model.rollups.iter().map(|fleet| u64::from(fleet.count)).sum::<u64>() == 1;
            let style = match records.len() {
                2.. if is_alone => arm,
                ..=theme::DASHES => colour_of(run, chain, rollup) % theme::COLOURS + arm * theme::COLOURS,
                _ => series.len(),
            };
            series.push(Series::line(style, points).named(name));
        }
    }
    let chart =
        moves.then(|| Chart::new(Axis::from_zero("time", "s"), Axis::log("base fee", "gwei"), series))?;
    let title = "Base fees of rollups";
    Some(Figure {
        name: "rollup-base-fees",
        title: title.to_owned(),
        see: "A base fee rises while a rollup uses more gas than its target, and falls back to its minimum otherwise.".to_owned(),
        how: "The highest base fee that a transaction paid in each short interval, for the rollups with the most transactions.".to_owned(),
        svg: chart.svg(title, "Per unit of gas", 200.0),
        table: chart.table(),
    })
}
