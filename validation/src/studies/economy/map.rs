//! The figure of the map, drawn from its CSV file: for each demand, the effective number of rollups over execution speed with the
//! plain division beside it, and below that the share of the demand that is served.

use anyhow::{Context, Result};
use sim_core::observe::format::count;
use sim_core::observe::plot::canvas::Canvas;
use sim_core::observe::plot::scale::Scale;
use sim_core::observe::plot::{Axis, Chart, Colour, Mark, Series};
use std::collections::BTreeMap;

/// A line of the file, by column.
type Row<'a> = BTreeMap<&'a str, &'a str>;

fn number(row: &Row<'_>, column: &str) -> Option<f64> {
    row.get(column)?.parse().ok()
}

fn network<'a>(row: &Row<'a>) -> [Option<&'a str>; 2] {
    ["downlink_mbps", "blob_target"].map(|column| row.get(column).copied())
}

/// The n-th curve of a column, multiplied by `scale`: a line, its points and their confidence intervals.
fn curve(n: usize, rows: &[Row<'_>], column: &str, scale: f64) -> [Series; 3] {
    let at = |row: &Row<'_>, end: &str| {
        Some([number(row, "speed")?, number(row, &format!("{column}{end}"))? * scale])
    };
    let means = || rows.iter().map(|row| at(row, ""));
    let bars = rows.iter().flat_map(|row| [at(row, "_low"), at(row, "_high"), None]);
    let dots = Series::new(Mark::Dots, Colour::Nth(n), means()).size(3.0);
    [Series::line(n, means()), dots, Series::line(n, bars).size(1.0)]
}

/// The bottleneck of a curve by speed, as a sentence.
fn bottlenecks(name: &str, rows: &[Row<'_>]) -> String {
    let clause = |alike: &[Row<'_>]| {
        let mut speeds = vec![alike[0]["speed"], alike[alike.len() - 1]["speed"]];
        speeds.dedup();
        format!("{} at {}x", alike[0]["bottleneck"], speeds.join("x to "))
    };
    let clauses: Vec<String> = rows.chunk_by(|a, b| a["bottleneck"] == b["bottleneck"]).map(clause).collect();
    format!(" Bottleneck at {name}: {}.", clauses.join(", and "))
}

/// The figure of a study's CSV file.
///
/// # Errors
/// The file lacks a column.
pub fn economy_figure(csv: &str) -> Result<String> {
    let mut lines = csv.lines().map(|line| line.split(','));
    let columns = lines.next().context("the file is empty")?;
    let rows: Vec<Row<'_>> = lines.map(|cells| columns.clone().zip(cells).collect()).collect();
    for column in ["tx_per_second", "speed", "bottleneck"] {
        anyhow::ensure!(rows.iter().all(|row| row.contains_key(column)), "the file lacks {column}");
    }
    let has_networks = rows.iter().any(|row| network(row) != network(&rows[0]));
    let mut subtitle = "Means with 95 % confidence intervals.".to_owned();
    let (mut venues, mut served) = (Vec::new(), Vec::new());
    let curves = rows.chunk_by(|a, b| a["tx_per_second"] == b["tx_per_second"] && network(a) == network(b));
    for (n, rows) in curves.enumerate() {
        let mut name = format!("{} actions/s", count(rows[0]["tx_per_second"].parse()?));
        if let (true, [Some(mbps), Some(blobs)]) = (has_networks, network(&rows[0])) {
            name += &format!(", {mbps} Mbit/s, {blobs} blobs");
        }
        let [line, dots, bars] = curve(n, rows, "effective_venues", 1.0);
        let divided = rows.iter().map(|row| Some([number(row, "speed")?, number(row, "divided")?]));
        let divided = Series::new(Mark::Dashed, Colour::Nth(n), divided).size(1.0);
        venues.extend([line.named(&name), divided.named("its demand over capacity"), dots, bars]);
        served.extend(curve(n, rows, "demand_served_share", 100.0));
        subtitle += &bottlenecks(&name, rows);
    }
    let title = "The effective number of rollups that users and liquidity settle on";
    let speeds = Scale::log_around(rows.iter().filter_map(|row| number(row, "speed")));
    let x = || Axis::fixed("execution speed, as a multiple", "", speeds);
    let above = Chart::new(x(), Axis::log("rollups", ""), venues);
    let mut canvas = Canvas::column(title, &subtitle);
    canvas.legend(&above.legend());
    above.draw(&mut canvas, 200.0);
    Chart::new(x(), Axis::percent("demand served"), served).draw(&mut canvas, 100.0);
    Ok(canvas.finish(8.0, title))
}
