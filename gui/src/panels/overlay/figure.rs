//! The plots of several runs as numbers and as a drawing.

use super::{Curve, charts};
use crate::bars::draw_bars;
use sim_engine::simulation::snapshot::Cause;
use sim_report::plot::canvas::Canvas;
use sim_report::plot::table::{DataCell, DataTable};

/// Every point of every plot, one per row; `None` without any.
pub fn numbers(curves: &[Curve], gas_unit: &'static str) -> Option<DataTable> {
    let mut table = DataTable::new(["run", "plot", "x", "y"]);
    let plots = [
        "network (ms), execution (ms)",
        "time until final (s), users (%)",
        &format!("slot, gas ({gas_unit})"),
    ];
    for (plot, chart) in plots.into_iter().zip(charts(curves, gas_unit)) {
        for mut row in chart.table().rows {
            row.insert(1, DataCell::Text(plot.to_owned()));
            table.push(row);
        }
    }
    for (run, spent) in curves.iter().filter_map(|run| Some((run, run.spent?))) {
        for (index, part) in Cause::ORDER.into_iter().enumerate().filter(|(_, part)| spent.get(*part) > 0) {
            let names = [run.name.clone(), format!("mean time (ms): {}", part.name())].map(DataCell::Text);
            table.push([names, [index as f64, spent.get(part) as f64 / 1e6].map(DataCell::Num)].concat());
        }
    }
    (!table.rows.is_empty()).then_some(table)
}

/// The plots one below the other, on a white background; `None` without any.
pub fn drawing(curves: &[Curve], gas_unit: &'static str) -> Option<String> {
    curves.iter().find(|c| c.spent.is_some() || !c.crossover.is_empty() || !c.gas.is_empty())?;
    let mut canvas = Canvas::column("Runs compared", "One colour per run; the large dots are means");
    let charts = charts(curves, gas_unit);
    canvas.legend(&charts[2].legend());
    for (chart, height) in charts.iter().zip([320.0, 220.0, 220.0]).filter(|(chart, _)| !chart.is_empty()) {
        chart.draw(&mut canvas, height);
    }
    let known: Vec<_> = curves.iter().filter_map(|c| Some((c.name.clone(), c.spent?))).collect();
    if !known.is_empty() {
        draw_bars(&mut canvas, &known, None, "mean time (ms)");
    }
    Some(canvas.finish(
        8.0,
        "Several runs: network against execution time, transaction latency, gas, and delay by cause.",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_engine::simulation::snapshot::Spent;
    use sim_model::records::record::{Breakdown, Part};

    fn curve(name: &str, lane: usize) -> Curve {
        let mut spent = Breakdown::default();
        spent.0[Part::Execution as usize] = 5_000_000;
        Curve {
            name: name.to_owned(),
            lane,
            crossover: vec![[2.0, 1.0]],
            waits: vec![[1.0, 50.0], [2.0, 100.0]],
            gas: vec![[1.0, 10.0]],
            spent: Some(Spent::new(spent, 0)),
        }
    }

    #[test]
    fn every_plot_of_every_run_leaves_with_its_numbers_and_in_the_drawing() {
        let curves = [curve("base", 0), curve("10x execution speed", 1)];
        let table = numbers(&curves, "Mgas/s").expect("numbers");
        // A block, two points of waiting, a slot, a part, for both.
        assert_eq!(table.rows.len(), 2 * (1 + 2 + 1 + 1));
        let csv = table.csv();
        assert!(csv.contains("base,\"network (ms), execution (ms)\",100,10\n"), "{csv}");
        let svg = drawing(&curves, "Mgas/s").expect("a drawing");
        for what in ["10x execution speed", "included txs (%)", "gas (Mgas/s)", "execution"] {
            assert!(svg.contains(what), "{what}");
        }
        assert!(numbers(&[], "").is_none() && drawing(&[], "").is_none());
    }
}
