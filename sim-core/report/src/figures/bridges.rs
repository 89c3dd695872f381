//! Bridges: how long journeys take, how they end, and the relayers' inventories. Runs keep their colours; each kind of
//! travellers has a panel.

use super::Figure;
use super::grid::{self, PanelGrid};
use crate::bridges::{self, TravellersSummary};
use crate::plot::canvas::Canvas;
use crate::plot::scale::Scale;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::{Axis, Chart, Series};
use sim_model::records::record::{InventoryRecord, OUTCOMES, RunRecord};

/// Completion times of journeys, one line per arm.
pub fn journeys(records: &[RunRecord]) -> Option<Figure> {
    let all: Vec<(usize, TravellersSummary)> = (0..)
        .zip(records)
        .flat_map(|(n, run)| bridges::travellers(run).into_iter().map(move |t| (n, t)))
        .collect();
    let head = ["arm", "travellers", "bridge", "journeys", "in flight", "p50 (s)", "p95 (s)", "p99 (s)"];
    let tail = ["failed", "value lost", "bridges kept", "crossings", "completed", "gas (ether)"];
    let mut table = DataTable::new(head.into_iter().chain(OUTCOMES).chain(tail));
    let seconds = |ns: u64| ns as f64 / 1e9;
    for (n, travellers) in &all {
        let mut row = vec![
            DataCell::Text(records[*n].model.name.clone()),
            DataCell::Text(travellers.name.clone()),
            DataCell::Text(travellers.bridge.clone().unwrap_or_else(|| "-".to_owned())),
            DataCell::Int(travellers.started),
            DataCell::Int(travellers.under_way),
        ];
        row.extend(
            [500, 950, 990].map(|p| DataCell::maybe(travellers.completion.percentile(p).map(seconds))),
        );
        row.extend(travellers.outcomes.map(DataCell::Int));
        row.extend(
            [travellers.failure_rate(), travellers.loss, travellers.bridge_fees, travellers.hops]
                .map(DataCell::maybe),
        );
        row.extend([travellers.through, travellers.gas_eth].map(DataCell::maybe));
        table.push(row);
    }
    // Journeys that need no transfer take no time; they begin every curve at the left edge.
    let values =
        || all.iter().flat_map(|(_, travellers)| travellers.completion.values()).filter(|ns| **ns > 0);
    let (least, most) = (values().copied().min()?, values().copied().max()?);
    let mut kinds: Vec<String> = Vec::new();
    for (_, travellers) in &all {
        if !kinds.contains(&travellers.name) {
            kinds.push(travellers.name.clone());
        }
    }
    let subtitle = "Share of journeys (%) by time from the start until the user learns of completion";
    let mut canvas = Canvas::column("How long journeys take", subtitle);
    canvas.legend(&grid::legend(records));
    let x = Scale::log_around([seconds(least.max(1)), seconds(most.max(2))].into_iter());
    let height = if kinds.len() > 1 { 240.0 } else { 200.0 };
    let grid = PanelGrid::new(&mut canvas, kinds.clone(), height, x, Scale::Linear { low: 0.0, high: 100.0 });
    grid.axes(&mut canvas.svg, "journeys (%)", "time (s)");
    for (panel, kind) in grid.panels.iter().zip(&kinds) {
        for (n, travellers) in all.iter().rev().filter(|(_, travellers)| travellers.name == *kind) {
            Series::cumulative(*n, &travellers.completion, seconds).draw(&mut canvas.svg, panel);
        }
    }
    Some(Figure {
        name: "journeys",
        title: "How long journeys take".to_owned(),
        see: "Each curve ends at the share of journeys that completed. The rest failed or were still in flight when the run \
             ended; the table gives the reasons."
            .to_owned(),
        how: "Measured journeys (cross-rollup operations). A journey that completed late counts with its actual time. Value \
             lost is relative to the reference price at the start (or the home rollup's price if there is none), as a share of \
             the value of all successful journeys."
            .to_owned(),
        svg: canvas.finish(8.0, "Cumulative distributions of completion times, one line per arm and one panel per kind of \
             cross-rollup user."),
        table,
    })
}

/// The inventory of a bridge's relayers over time.
struct Inventory<'a> {
    run: usize,
    bridge: &'a str,
    samples: Vec<InventoryRecord>,
}

/// What relayers hold and are owed over time.
pub fn inventories(records: &[RunRecord]) -> Option<Figure> {
    let mut table = DataTable::new(["arm", "bridge", "time (s)", "inventory (pools)", "owed (pools)"]);
    let mut all: Vec<Inventory<'_>> = Vec::new();
    for (n, run) in records.iter().enumerate() {
        for bridge in &run.rollups.bridges {
            let of_chain = run.rollups.bridges.iter().filter(|other| other.chain == bridge.chain);
            let number = of_chain.take_while(|other| other.name != bridge.name).count() as u32;
            let is_of_bridge = |i: &&InventoryRecord| i.chain == bridge.chain && i.bridge == number;
            let samples: Vec<InventoryRecord> =
                run.rollups.inventories.iter().filter(is_of_bridge).copied().collect();
            for sample in &samples {
                table.push(vec![
                    DataCell::Text(run.model.name.clone()),
                    DataCell::Text(bridge.name.clone()),
                    DataCell::Num(sample.at_ns as f64 / 1e9),
                    DataCell::Num(sample.idle),
                    DataCell::Num(sample.owed),
                ]);
            }
            if !samples.is_empty() {
                all.push(Inventory { run: n, bridge: &bridge.name, samples });
            }
        }
    }
    let samples = || all.iter().flat_map(|inventory| &inventory.samples);
    let last = samples().map(|sample| sample.at_ns).max()? as f64 / 1e9;
    let mut bridges: Vec<&str> = Vec::new();
    for inventory in &all {
        if !bridges.contains(&inventory.bridge) {
            bridges.push(inventory.bridge);
        }
    }
    let mut canvas = Canvas::column(
        "Relayer liquidity",
        "As a share of total pool liquidity, summed over rollups and tokens",
    );
    canvas.legend(&grid::legend(records));
    for bridge in &bridges {
        for (name, is_owed) in [("inventory", false), ("owed", true)] {
            let get = |sample: &InventoryRecord| if is_owed { sample.owed } else { sample.idle };
            let most = samples().map(get).fold(0.0, f64::max).max(1e-9);
            let label = if bridges.len() > 1 { format!("{bridge}: {name}") } else { name.to_owned() };
            let lines = all.iter().filter(|inventory| inventory.bridge == *bridge).map(|inventory| {
                Series::line(inventory.run, inventory.samples.iter().map(|s| [s.at_ns as f64 / 1e9, get(s)]))
            });
            let x = Axis::fixed("time", "s", Scale::from_zero(last));
            Chart::new(x, Axis::fixed(label, "", Scale::from_zero(most)), lines).draw(&mut canvas, 130.0);
        }
    }
    Some(Figure {
        name: "inventories",
        title: "Relayer liquidity".to_owned(),
        see: "The amount owed to relayers rises until it equals the flow times the repayment delay. That is the capital the \
             bridge needs."
            .to_owned(),
        how: "After every block with an advance or a repayment, at most one value per second.".to_owned(),
        svg: canvas.finish(8.0, "Inventory of relayers and the amount owed to them over time, one line per arm."),
        table,
    })
}
