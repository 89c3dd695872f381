//! Who uses the block space of rollups, who pays for it and who gains; the dispersion of prices over time.

use super::{Figure, grid};
use crate::dispersion::{self, Dispersion};
use crate::plot::bars::{self, Piece, StackedBar};
use crate::plot::canvas::{Canvas, LegendItem, Swatch};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series, theme};
use crate::welfare::{self, Welfare};
use sim_model::records::format::percent;
use sim_model::records::record::{Party, RunRecord};

/// Shares of gas and of fees by party, arm by arm.
pub fn block_space(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new([
        "arm",
        "fleet",
        "party",
        "transactions",
        "swapped nothing",
        "reverted",
        "share of gas",
        "share of fees",
        "surplus (ETH)",
        "fees (ETH)",
        "net (ETH)",
    ]);
    let mut bars: Vec<StackedBar> = Vec::new();
    for (_, name, run, fleet) in grid::fleets(records) {
        let Some(welfare) = welfare::summarise(run, fleet) else { continue };
        for entry in welfare::ledger(&welfare) {
            let int = |value: Option<u64>| value.map_or(DataCell::maybe(None), DataCell::Int);
            table.push(vec![
                DataCell::Text(run.model.name.clone()),
                DataCell::Text(fleet.name.clone()),
                DataCell::Text(entry.name.to_owned()),
                int(entry.sent.map(|s| s.included)),
                int(entry.sent.map(|s| s.idle)),
                int(entry.sent.map(|s| s.reverted)),
                DataCell::maybe(entry.gas_share),
                DataCell::maybe(entry.fee_share),
                DataCell::Num(entry.surplus_eth),
                DataCell::Num(entry.fees_eth),
                DataCell::Num(entry.net_eth()),
            ]);
        }
        bars.extend(pair(&name, &welfare));
    }
    if bars.is_empty() {
        return None;
    }
    let subtitle = "Gas of the rollups' blocks, and the fees for it";
    let mut canvas = Canvas::column("Who uses the block space, and who pays for it", subtitle);
    let legend = Party::ALL.iter().enumerate();
    let legend =
        legend.map(|(n, party)| LegendItem::new(party.name(), theme::series_colour(n), Swatch::Square));
    canvas.legend(&legend.collect::<Vec<LegendItem>>());
    bars::stacked_rows(&mut canvas, &bars, "share (%)");
    Some(Figure {
        name: "block-space",
        title: "Who uses the block space, and who pays for it".to_owned(),
        see: "Searchers probe for opportunities that mostly do not exist. Cheaper gas lets them probe more; if their tips are \
             low, their share of fees stays below their share of gas."
            .to_owned(),
        how: "Transactions in blocks over the whole run. Surplus: what swaps bought less what they sold at the tokens' \
             reference prices when they were executed, in ether at the worth of liquidity that the plan states; pools: from \
             their own storage. Rollups: fees received less what they paid to the L1. Net sums to zero."
            .to_owned(),
        svg: canvas.finish(8.0, "Stacked bars of gas and fees by party, two per arm."),
        table,
    })
}

fn pair(name: &str, welfare: &Welfare) -> [StackedBar; 2] {
    let row = |what: &str, share: &dyn Fn(Party) -> f64, group_start: bool| StackedBar {
        label: format!("{name}: {what}"),
        pieces: Party::ALL
            .iter()
            .enumerate()
            .map(|(n, party)| Piece {
                value: share(*party) * 100.0,
                colour: theme::series_colour(n),
                tip: format!("{}: {}", party.name(), percent(share(*party))),
            })
            .collect(),
        end: format!("searchers {}", percent(share(Party::Searcher))),
        group_start,
    };
    [
        row("gas", &|party| welfare.gas_share(party), true),
        row("fees", &|party| welfare.fee_share(party), false),
    ]
}

/// The dispersion of prices over time, arm by arm.
pub fn dispersion(records: &[RunRecord]) -> Option<Figure> {
    const EVERY: usize = 5;
    let mut table = DataTable::new(["arm", "s", "from reference price", "rollups apart", "fleet"]);
    let mut arms: Vec<(usize, String, Dispersion, bool)> = Vec::new();
    for (n, name, run, fleet) in grid::fleets(records) {
        let Some(prices) = dispersion::summarise(run, fleet) else { continue };
        for point in prices.points.iter().step_by(EVERY) {
            table.push(vec![
                DataCell::Text(run.model.name.clone()),
                DataCell::Num(point.at_ns as f64 / 1e9),
                DataCell::Num(point.mispricing),
                DataCell::Num(point.distance),
                DataCell::Text(fleet.name.clone()),
            ]);
        }
        arms.push((n, name, prices, fleet.rollups > 1));
    }
    let several = arms.iter().any(|(.., several)| *several);
    let value =
        |point: &dispersion::DispersionSample| if several { point.distance } else { point.mispricing };
    let subtitle = if several {
        "Root mean square distance of pools' prices from the mean of all rollups"
    } else {
        "Root mean square distance of pools' prices from reference prices"
    };
    let lines = arms.iter().map(|(n, name, prices, several)| {
        let half_life = if *several { prices.distance_half_life_ns } else { prices.mispricing_half_life_ns };
        let half_life = half_life
            .map_or("no half-life seen".to_owned(), |ns| format!("half-life {:.0} s", ns as f64 / 1e9));
        let points = prices.points.iter().step_by(EVERY).map(|p| [p.at_ns as f64 / 1e9, value(p) * 100.0]);
        Series::line(*n, points).named(format!("{name} ({half_life})"))
    });
    let chart = Chart::new(Axis::from_zero("time", "s"), Axis::from_zero("apart by", "%"), lines);
    chart.points().next()?;
    Some(Figure {
        name: "dispersion",
        title: "Price dispersion over time".to_owned(),
        see: "Arbitrage and users' trades reduce the dispersion; fragmented liquidity and moves of the reference price increase it."
            .to_owned(),
        how: format!(
            "Logarithms of prices after the last swap, {} times in the measured period, every fifth drawn. Half-life: the time \
             at which their autocorrelation about zero, over all pools, falls to one half.",
            dispersion::STEPS
        ),
        svg: chart.svg("Price dispersion over time", subtitle, 220.0),
        table,
    })
}
