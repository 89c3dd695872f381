//! The cost of swaps by size and by distribution of liquidity, and the deviation from reference prices.

use super::{Figure, grid};
use crate::dispersion::{self, Dispersion};
use crate::markets;
use crate::plot::canvas::Canvas;
use crate::plot::scale::Scale;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series};
use crate::trades::{LEAST, begins, bins};
use sim_model::kernel::stats::Sample;
use sim_model::records::record::RunRecord;

/// Cost by size, arm by arm.
pub fn costs(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new([
        "arm",
        "parts of the liquidity",
        "from size",
        "swaps",
        "reverted",
        "median size",
        "median cost",
        "p95 cost",
        "median cost with gas",
    ]);
    let mut arms = Vec::new();
    for (n, run) in records.iter().enumerate() {
        let parts = run.rollups.fleets.iter().find_map(|fleet| fleet.liquidity_parts_milli);
        let mut points = Vec::new();
        let mut points_with_gas = Vec::new();
        for (bin, trades) in bins(run).iter().enumerate().filter(|(_, trades)| !trades.is_empty()) {
            let sizes: Sample = trades.iter().map(|(trade, _)| Some(trade.size_ppb)).collect();
            let costs: Sample = trades.iter().map(|(trade, _)| trade.cost_ppb).collect();
            let all: Sample = trades.iter().map(|(_, with_gas)| *with_gas).collect();
            let all = share(all.percentile(500));
            let (size, cost) = (share(sizes.percentile(500)), share(costs.percentile(500)));
            table.push(vec![
                DataCell::Text(run.model.name.clone()),
                DataCell::maybe(parts.map(|parts| parts as f64 / 1e3)),
                DataCell::Num(begins(bin)),
                DataCell::Int(costs.len()),
                DataCell::Int(costs.missing()),
                DataCell::maybe(size),
                DataCell::maybe(cost),
                DataCell::maybe(share(costs.percentile(950))),
                DataCell::maybe(all),
            ]);
            let enough = costs.len() >= LEAST;
            points.extend(size.zip(cost).filter(|_| enough));
            points_with_gas.extend(size.zip(all).filter(|_| enough));
        }
        if !points.is_empty() {
            arms.push((n, points, points_with_gas));
        }
    }
    let all = || arms.iter().flat_map(|(_, points, _)| points.iter().copied());
    all().next()?;
    let subtitle = "Median by size of the swap; relative to the pool price just before";
    let mut canvas = Canvas::column("What a swap costs", subtitle);
    canvas.legend(&grid::legend(records));
    let x = Scale::log_around(all().map(|(size, _)| size));
    let x = Axis::fixed("size of the swap, as a share of total liquidity", "", x);
    let line = |n: usize, points: &[(f64, f64)]| {
        Series::line(n, points.iter().map(|(size, cost)| [*size, cost * 100.0]))
    };
    let without_gas = arms.iter().map(|(n, points, _)| line(*n, points));
    Chart::new(x.clone(), Axis::log("cost", "%"), without_gas).draw(&mut canvas, 170.0);
    let with_gas =
        Chart::new(x, Axis::log("cost with gas", "%"), arms.iter().map(|(n, _, points)| line(*n, points)));
    if !with_gas.is_empty() {
        with_gas.draw(&mut canvas, 170.0);
    }
    Some(Figure {
        name: "trade-costs",
        title: "What a swap costs".to_owned(),
        see: "Small swaps pay the pools' fee wherever they go. If a curve rises above that level, the pool is too shallow for \
             that size. Fragmenting liquidity moves the bend to smaller swaps."
            .to_owned(),
        how: "Executed swaps of measured transactions on rollups, binned by what they sold over the reserve that one pool with \
             all liquidity would hold, two bins per decade, bins of ten swaps or more. Cost: 1 - out x / (in y) with the pool's \
             reserves x of what is sold and y of what is bought. With gas where it is known what liquidity is worth."
            .to_owned(),
        svg: canvas.finish(8.0, "Median cost of swaps by size, one line per arm."),
        table,
    })
}

fn share(ppb: Option<u64>) -> Option<f64> {
    ppb.map(|ppb| ppb as f64 / 1e9)
}

/// The deviation from reference prices, arm by arm.
pub fn mispricing(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new([
        "arm",
        "parts of the liquidity",
        "mispricing p50",
        "mispricing p95",
        "arbitrage swaps",
        "succeeded",
        "reverted",
        "share of swaps' gas",
        "gain / volume",
        "user loss / volume",
        "half-life (s)",
        "half-life of distances between rollups (s)",
        "fleet",
    ]);
    let mut arms = Vec::new();
    for (n, name, run, fleet) in grid::fleets(records) {
        let Some(market) = markets::summarise(run, fleet) else { continue };
        let share = |permille| market.mispricing.percentile(permille).map(|ppb| ppb as f64 / 1e9);
        let over = |part: f64, whole: f64| DataCell::maybe((whole > 0.0).then(|| part / whole));
        let apart = dispersion::summarise(run, fleet);
        let half_life = |get: fn(&Dispersion) -> Option<u64>| {
            DataCell::maybe(apart.as_ref().and_then(get).map(|ns| ns as f64 / 1e9))
        };
        table.push(vec![
            DataCell::Text(run.model.name.clone()),
            DataCell::maybe(fleet.liquidity_parts_milli.map(|parts| parts as f64 / 1e3)),
            DataCell::maybe(share(500)),
            DataCell::maybe(share(950)),
            DataCell::Int(market.sent),
            DataCell::Int(market.done),
            DataCell::Int(market.reverted),
            DataCell::Num(market.gas_share),
            over(market.gained, market.sold),
            over(market.people_lost, market.people_sold),
            half_life(|prices| prices.mispricing_half_life_ns),
            half_life(|prices| prices.distance_half_life_ns),
            DataCell::Text(fleet.name.clone()),
        ]);
        arms.push((n, name, market.mispricing));
    }
    let most = arms.iter().filter_map(|(.., sample)| sample.percentile(990)).max()?;
    let mut canvas =
        Canvas::column("Price deviation", "Pools of all rollups relative to the reference price");
    canvas.legend(&grid::legend_of(arms.iter().map(|(n, name, _)| (*n, name.as_str()))));
    let percent = |ppb: u64| ppb as f64 / 1e7;
    let x = Axis::fixed("deviation from the reference price", "%", Scale::from_zero(percent(most)));
    let lines = arms.iter().map(|(n, _, sample)| Series::cumulative(*n, sample, percent));
    Chart::new(x, Axis::percent("pools"), lines).draw(&mut canvas, 240.0);
    Some(Figure {
        name: "mispricing",
        title: "Price deviation".to_owned(),
        see: "Arbitrage does not correct deviations smaller than the pools' fee plus its own cost. The shallower a pool, the \
             more that cost matters."
            .to_owned(),
        how: format!(
            "Differences of logarithms between a pool's price after its last swap and the reference price, at {} times in the \
             measured period, every rollup and pool. The axis ends at the largest p99.",
            markets::TIMES
        ),
        svg: canvas.finish(8.0, "Cumulative distributions of mispricings, one line per arm."),
        table,
    })
}
