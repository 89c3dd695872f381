//! The study `transport`: arrival times under congestion control, compared with those over a real QUIC stack.

use super::{Lab, Results, Study, table};
use crate::reference::packets::{Load, Network};
use crate::reference::{Case, Links, reference_ms, simulate, simulated_ms};
use anyhow::Result;
use sim_core::Model;
use std::fs;

/// The largest errors of the median and the p95 that count as agreement.
const BANDS: [f64; 2] = [0.2, 0.35];

/// Every case has a seed, and so a graph, of its own.
fn grid() -> Vec<Case> {
    let flood = |links, kilobytes, loss| Case::flood(links, kilobytes, loss, 0);
    let mut cases = Vec::new();
    for kilobytes in [10, 100, 500, 2_000] {
        for links in [Links::Fast, Links::Even, Links::Mixed] {
            cases.extend([0.0, 0.005].map(|loss| flood(links, kilobytes, loss)));
        }
    }
    cases.extend([
        flood(Links::Slow, 100, 0.001),
        flood(Links::Slow, 1_000, 0.001),
        Case { messages: 2, ..flood(Links::Mixed, 8_000, 0.001) },
        Case { buffer_ms: 30, ..flood(Links::Mixed, 200, 0.001) },
        Case { buffer_ms: 300, ..flood(Links::Mixed, 200, 0.001) },
        Case { chunks: 16, ..flood(Links::Fast, 1_000, 0.0) },
        Case { chunks: 16, ..flood(Links::Mixed, 1_000, 0.001) },
        Case { idontwant: true, graph: (40, 8), ..flood(Links::Even, 100, 0.0) },
        Case { idontwant: true, graph: (30, 8), ..flood(Links::Mixed, 1_000, 0.001) },
        // Bursts: the copies that a node forwards fill 80 % of its uplink.
        Case { interval_ms: 80, messages: 24, graph: (30, 4), ..flood(Links::Even, 128, 0.0) },
        Case { interval_ms: 270, messages: 24, graph: (30, 4), ..flood(Links::Mixed, 128, 0.001) },
    ]);
    cases.into_iter().zip(101..).map(|(case, seed)| Case { seed, ..case }).collect()
}

/// A second graph for a case.
fn held_out(case: Case) -> Case {
    Case { seed: case.seed + 200, ..case }
}

fn name(case: &Case) -> String {
    let links = format!("{:?}", case.links).to_lowercase();
    let details = [
        (case.buffer_ms != 100).then(|| format!(", {} ms buffers", case.buffer_ms)),
        (case.chunks > 1).then(|| format!(", {} chunks", case.chunks)),
        case.idontwant.then(|| ", IDONTWANT".to_owned()),
        case.is_burst().then(|| format!(", every {} ms", case.interval_ms)),
    ];
    let details: String = details.into_iter().flatten().collect();
    format!("{} kB, {links} links, {} % loss{details}", case.kilobytes, case.loss * 100.0)
}

/// The reference's times. They are stored, because they take most of the time and do not depend on the model.
fn stored_ms(lab: &Lab, network: &Network, load: &Load, seed: u64) -> Result<[f64; 2]> {
    let source = concat!(include_str!("../reference/packets.rs"), include_str!("../reference/quic.rs"));
    let key = alloy_primitives::keccak256(format!("{network:?}{load:?}{seed}{source}"));
    let path = lab.runs.join(format!("quic-{}.json", alloy_primitives::hex::encode(&key[..16])));
    if let Some(times) = fs::read(&path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()) {
        return Ok(times);
    }
    let times = reference_ms(network, load, seed)?;
    fs::create_dir_all(&lab.runs)?;
    fs::write(path, serde_json::to_vec(&times)?)?;
    Ok(times)
}

fn ratios(times: [f64; 2], reference: [f64; 2]) -> [f64; 2] {
    [times[0] / reference[0], times[1] / reference[1]]
}

fn agrees(ratios: &[f64; 2]) -> bool {
    ratios.iter().zip(BANDS).all(|(ratio, band)| (ratio - 1.0).abs() <= band)
}

fn written(ratios: &[f64; 2]) -> String {
    let text = format!("{:.2} / {:.2}", ratios[0], ratios[1]);
    if agrees(ratios) { text } else { format!("**{text}**") }
}

/// How far the reference itself moves with its assumptions.
fn variations(lab: &Lab) -> Result<String> {
    let mut rows = Vec::new();
    for case in [Case::flood(Links::Mixed, 100, 0.001, 201), Case::flood(Links::Mixed, 1_000, 0.001, 202)] {
        let record = simulate(&case.model(&[])?)?;
        let times = |buffer_ms: u64, reno: bool, seed: u64| {
            let (network, load) = Case { buffer_ms, ..case }.packets(&record)?;
            stored_ms(lab, &Network { reno, ..network }, &load, seed)
        };
        let base = times(100, false, 1)?;
        let varied =
            [times(30, false, 1)?, times(300, false, 1)?, times(100, true, 1)?, times(100, false, 2)?];
        rows.push(
            [name(&case)]
                .into_iter()
                .chain(varied.map(|varied_ms| written(&ratios(varied_ms, base))))
                .collect(),
        );
    }
    Ok(table(&["case", "30 ms buffers", "300 ms buffers", "NewReno", "other random losses"], rows))
}

/// What a cold start does to bursts in the reference.
fn cold_starts(lab: &Lab) -> Result<String> {
    let mut rows = Vec::new();
    for case in grid().into_iter().filter(Case::is_burst) {
        let (network, load) = case.packets(&simulate(&case.model(&[])?)?)?;
        let warm = stored_ms(lab, &network, &load, case.seed)?;
        let cold = Load { publishers: load.publishers[load.primers..].to_vec(), primers: 0, ..load };
        rows.push(vec![name(&case), written(&ratios(stored_ms(lab, &network, &cold, case.seed)?, warm))]);
    }
    Ok(table(&["case", "cold start, as a ratio to a warm one"], rows))
}

pub(super) struct Transport;

impl Study for Transport {
    fn name(&self) -> &'static str {
        "transport"
    }

    fn samples(&self, _: &Lab) -> Result<Vec<Model>> {
        grid().iter().map(|case| case.model(&[])).collect()
    }

    fn run(&self, lab: &Lab) -> Result<Results> {
        // By first or second graph.
        let (mut rows, mut all) = (Vec::new(), [Vec::new(), Vec::new()]);
        for first in grid() {
            let mut row = vec![name(&first)];
            for (graph, case) in [first, held_out(first)].into_iter().enumerate() {
                let record = simulate(&case.model(&[])?)?;
                let (network, load) = case.packets(&record)?;
                let reference = stored_ms(lab, &network, &load, case.seed)?;
                let modelled = ratios(simulated_ms(&record)?, reference);
                row.extend([format!("{:.0} / {:.0}", reference[0], reference[1]), written(&modelled)]);
                all[graph].push(modelled);
            }
            rows.push(row);
        }
        let cells = all.iter().flat_map(|of_graph| {
            let worst = of_graph.iter().flatten().map(|ratio| ratio.max(1.0 / ratio)).fold(1.0, f64::max);
            let within = of_graph.iter().filter(|ratios| agrees(ratios)).count();
            [format!("{within} of {}", of_graph.len()), format!("{worst:.2}")]
        });
        let summary = [std::iter::once("`transport: Quic`".to_owned()).chain(cells).collect()];
        let totals = [
            "model",
            "first graphs: within both bands",
            "largest error",
            "second graphs: within both bands",
            "largest error",
        ];
        let columns =
            ["case", "first graph: reference, ms", "`Quic`", "second graph: reference, ms", "`Quic`"];
        let parts = [
            ("summary", table(&totals, summary)),
            ("grid", table(&columns, rows)),
            ("variations", variations(lab)?),
            ("cold-starts", cold_starts(lab)?),
        ];
        Ok(Results {
            parts: parts.map(|(marker, text)| (marker.to_owned(), text)).into(),
            seeds: "Each case is run on two graphs of its own, with one seed each, so the spread over the cases is the measure of the error.".to_owned(),
            ..Results::default()
        })
    }
}
