//! Gas and the base fee, slot by slot: one panel of gas per run, and one of all base fees.

use super::Figure;
use super::grid::{PanelGrid, legend, names, whose};
use crate::plot::canvas::{Canvas, LegendItem, Swatch};
use crate::plot::scale::Scale;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series, line, theme};
use sim_model::records::record::{BlockRecord, RunRecord};

const BAR: &str = "#62a8dc";
const WARM_UP_BAR: &str = "#c3d9ea";

fn mgas(gas: u64) -> f64 {
    gas as f64 / 1e6
}

fn gwei(wei: u64) -> f64 {
    wei as f64 / 1e9
}

/// The figure for the first chain of every run; `None` where no block on a canonical chain has gas.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let blocks_of = |run| -> Vec<&BlockRecord> {
        let run: &RunRecord = run;
        run.blocks.iter().filter(|b| b.chain == 0 && b.canonical).collect()
    };
    let runs: Vec<Vec<&BlockRecord>> = records.iter().map(blocks_of).collect();
    let all = || runs.iter().flatten();
    if all().all(|b| b.gas_used == 0) {
        return None;
    }
    let (first, last) = (all().map(|b| b.slot).min()?, all().map(|b| b.slot).max()?);
    let mut table = DataTable::new([
        "arm",
        "slot",
        "measured",
        "gas used (Mgas)",
        "gas limit (Mgas)",
        "base fee (gwei)",
        "transactions",
    ]);
    for (run, blocks) in records.iter().zip(&runs) {
        for b in blocks {
            table.push(vec![
                DataCell::Text(run.model.name.clone()),
                DataCell::Int(b.slot.into()),
                DataCell::Text(if b.measured { "yes" } else { "no" }.to_owned()),
                DataCell::Num(mgas(b.gas_used)),
                DataCell::Num(mgas(b.gas_limit)),
                DataCell::Num(gwei(b.base_fee_wei)),
                DataCell::Int(b.transactions.into()),
            ]);
        }
    }

    let whose = whose(records, "Every run");
    let mut canvas = Canvas::column(
        "Gas and the base fee",
        &format!("{whose}; blocks on the canonical chain, gas in Mgas"),
    );
    let mut above = vec![
        LegendItem::new("gas used", BAR, Swatch::Square),
        LegendItem::new("gas limit", theme::LIMIT, Swatch::Line("5 4")),
    ];
    if all().any(|b| !b.measured) {
        above.insert(1, LegendItem::new("warm-up", WARM_UP_BAR, Swatch::Square));
    }
    canvas.legend(&above);
    let x = Scale::Linear { low: f64::from(first) - 0.7, high: f64::from(last) + 0.7 };
    let most = all().map(|b| mgas(b.gas_used.max(b.gas_limit))).fold(0.0, f64::max);
    let grid = PanelGrid::new(&mut canvas, names(records), 170.0, x, Scale::from_zero(most));
    grid.axes(&mut canvas.svg, "gas in the block (Mgas)", "slot");
    for (panel, blocks) in grid.panels.iter().zip(&runs) {
        let width = (panel.width / (f64::from(last - first) + 1.4) * 0.72).min(26.0);
        for b in blocks {
            let (middle, top) = (panel.px(b.slot.into()), panel.py(mgas(b.gas_used)));
            let tip = format!("slot {}: {:.1} Mgas", b.slot, mgas(b.gas_used));
            let fill = if b.measured { BAR } else { WARM_UP_BAR };
            canvas.svg.rect((middle - width / 2.0, top, width, panel.bottom() - top), fill, &tip);
        }
        let limit: Vec<_> = blocks.iter().map(|b| Some((f64::from(b.slot), mgas(b.gas_limit)))).collect();
        line::draw(&mut canvas.svg, panel, &limit, theme::LIMIT, 1.6, "5 4");
    }

    if records.len() > 1 {
        canvas.legend(&legend(records));
    }
    let fees = runs.iter().enumerate();
    let fees =
        fees.map(|(n, blocks)| Series::line(n, blocks.iter().map(|b| [b.slot.into(), gwei(b.base_fee_wei)])));
    Chart::new(Axis::fixed("slot", "", x), Axis::from_zero("base fee", "gwei per gas"), fees)
        .draw(&mut canvas, 130.0);
    let several = records.iter().any(|run| run.model.chains.len() > 1);
    let chain = if several { " The first chain is shown." } else { "" };
    Some(Figure {
        name: "gas",
        title: "Gas and the base fee".to_owned(),
        see: "Blocks above half of the limit raise the base fee, blocks below it lower it. If the bars reach the limit and the \
             fee climbs, demand exceeds capacity. If the bars are low, demand rather than capacity determines throughput."
            .to_owned(),
        how: format!("As recorded in the blocks on the canonical chain, warm-up included.{chain}"),
        svg: canvas.finish(8.0, "Gas used and base fee by slot."),
        table,
    })
}
