//! The tables that compare cells. Differences are paired by seed.

use super::cells::{Case, Cell, DEMANDS, Measure, Point, Solved};
use super::maps::Network;
use crate::studies::{Lab, table, with_interval};
use anyhow::Result;

/// Today's speed and ten times that, on today's network and then on one that is ten times as good.
pub(super) fn corners(demand: f64, network: Network) -> [Point; 4] {
    let better = if matches!(network, Network::Latency) { 0.1 } else { 10.0 };
    [(1.0, 1.0), (10.0, 1.0), (1.0, better), (10.0, better)]
        .map(|(speed, value)| network.point(demand, speed, value))
}

/// From the cells at the corners: the percentage by which speed changes a measure on each network, and the difference of the two.
fn gains(corners: &[Cell], measure: Measure) -> [String; 3] {
    let gain = |slow: usize| -> Vec<f64> {
        let pairs = corners[slow].seeds().iter().zip(corners[slow + 1].seeds());
        pairs.map(|(slow, fast)| 100.0 * (measure(fast) / measure(slow) - 1.0)).collect()
    };
    let difference = gain(2).iter().zip(gain(0)).map(|(better, today)| better - today).collect();
    let mark = if corners[..4].iter().any(Cell::has_jumped) { " (jump)" } else { "" };
    [gain(0), gain(2), difference].map(|values| with_interval(&values) + mark)
}

pub(super) fn interaction(lab: &Lab) -> Result<String> {
    const MEASURES: [(&str, Measure); 3] =
        [("served", Solved::served_percent), ("cost", Solved::cost_micro_eth), ("rollups", Solved::rollups)];
    let mut rows = Vec::new();
    for demand in DEMANDS {
        let cells =
            Case::default().cells(lab, &Network::ALL.map(|network| corners(demand, network)).concat())?;
        rows.extend(MEASURES.map(|(name, measure)| {
            [
                &[format!("{demand}x"), name.to_owned()],
                &gains(&cells, measure)[..],
                &gains(&cells[4..], measure)[1..],
            ]
            .concat()
        }));
    }
    let headings = [
        "demand",
        "10x speed changes",
        "on today's network, %",
        "at 10x bandwidth, %",
        "interaction, points",
        "at 0.1x latency, %",
        "interaction, points",
    ];
    Ok(table(&headings, rows))
}

pub(super) fn claims(lab: &Lab, cases: &[Case]) -> Result<String> {
    let mut rows = Vec::new();
    for case in cases {
        let cells = case.cells(lab, &DEMANDS.map(|demand| Point::new(demand, 1.0, 1.0)))?;
        let rollups = cells.iter().map(|cell| cell.text(Solved::rollups));
        let last = [
            cells[2].text(Solved::served_percent),
            cells[2].text(Solved::cost_micro_eth),
            cells[2].bottleneck(),
        ];
        rows.push([case.name.clone()].into_iter().chain(rollups).chain(last).collect());
    }
    Ok(table(
        &["", "rollups at 1x demand", "at 10x", "at 100x", "served at 100x, %", "cost, µETH", "bottleneck"],
        rows,
    ))
}

pub(super) fn ranges(lab: &Lab, cases: &[Case]) -> Result<String> {
    let points = [&corners(100.0, Network::Bandwidth)[..], &[Point::new(1.0, 10.0, 10.0)]].concat();
    let mut rows = Vec::new();
    for case in cases {
        let cells = case.cells(lab, &points)?;
        let [today, slow, fast] = [4, 0, 3].map(|at| cells[at].text(Solved::rollups));
        let [gain, _, interaction] = gains(&cells, Solved::served_percent);
        rows.push(vec![case.name.clone(), today, slow, fast, gain, interaction, cells[3].bottleneck()]);
    }
    let headings = [
        "assumption",
        "rollups at 1x demand, both 10x",
        "at 100x demand, both 1x",
        "both 10x",
        "gain of 10x speed, %",
        "interaction, points",
        "bottleneck, both 10x",
    ];
    Ok(table(&headings, rows))
}
