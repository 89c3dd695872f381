//! The breakdown of the mean time from slot start to verified.

use super::Figure;
use super::grid::{self, PanelGrid};
use crate::measure::mean_breakdown;
use crate::plot::bars::{Piece, StackedBar, stacked_rows};
use crate::plot::canvas::{Canvas, LegendItem, PANEL_LEFT, Panel, Swatch};
use crate::plot::scale::{Scale, TimeUnit};
use crate::plot::svg::{Anchor, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format;
use sim_model::records::latency::timed_node_blocks;
use sim_model::records::record::{Breakdown, Part, RunRecord};
use sim_model::records::rows::to_verified_ns;

const HOW: &str = "The time of every pair of a measured block (stale or not) and an observed node that verified it is split \
     exactly into parts along its chain of causes. The mean averages all pairs; around p50 and around p95 are averages of the \
     pairs ranked within 2.5 percentage points of that percentile, so that parts of a typical and of a slow delivery still add \
     up. Serialisation is bytes divided by the link bandwidth; the extra time from sharing the uplink is a part of its own.";

/// Time to verified with its parts, ascending.
type Timed<'a> = Vec<(u64, &'a Breakdown)>;

fn timed<'a>(record: &'a RunRecord, keep: impl Fn(u32) -> bool) -> Timed<'a> {
    let mut timed: Timed<'a> = timed_node_blocks(record)
        .filter(|(nb, _)| keep(nb.node))
        .filter_map(|(nb, b)| Some((to_verified_ns(record, nb, b)?, &nb.to_verified)))
        .collect();
    // Stable: equal times stay in record order.
    timed.sort_by_key(|(ns, _)| *ns);
    timed
}

/// The pairs ranked within 2.5 points of a percentile (in permille); at least the nearest one.
fn around<'a, 'b>(timed: &'b Timed<'a>, permille: usize) -> &'b [(u64, &'a Breakdown)] {
    let n = timed.len();
    let low = (n * (permille - 25)).div_euclid(1000);
    let high = (n * (permille + 25)).div_ceil(1000).min(n);
    &timed[low.min(high)..high]
}

/// By arm; `None` without verified measured blocks.
pub fn by_arm(records: &[RunRecord]) -> Option<Figure> {
    let mut bars = Vec::new();
    for record in records {
        let timed = timed(record, |_| true);
        if timed.is_empty() {
            continue;
        }
        let bands =
            [("mean", &timed[..]), ("around p50", around(&timed, 500)), ("around p95", around(&timed, 950))];
        for (n, (band, pairs)) in bands.into_iter().enumerate() {
            let mean = mean_breakdown(pairs.iter().map(|(_, b)| *b));
            let label = if n == 0 { format!("{} · {band}", record.model.name) } else { band.to_owned() };
            bars.push(Bar {
                names: vec![record.model.name.clone(), band.to_owned()],
                label,
                first: n == 0,
                mean,
            });
        }
    }
    figure(
        "time-breakdown",
        "Where the time went",
        "From the start of the slot until a node has verified the block, by cause",
        &["arm", "pairs"],
        bars,
        "The longest segment is the largest part of the delay, which need not be the bottleneck. If the bar around p95 has a \
         different longest segment than that around p50, slow nodes are delayed by a different cause than typical nodes.",
        HOW,
    )
}

/// By region, slowest first, one panel per run; `None` with fewer than two regions in the baseline.
pub fn by_region(records: &[RunRecord]) -> Option<Figure> {
    let all: Vec<Vec<(f64, [Bar; 2])>> = records.iter().map(regions_of).collect();
    let order: Vec<String> = all.first()?.iter().map(|(_, pair)| pair[0].names[1].clone()).collect();
    if order.len() < 2 {
        return None;
    }
    let rank = |name: &str| order.iter().position(|region| region == name).unwrap_or(usize::MAX);
    let title = "Where the time went, by region";
    let see = "Regions normally differ in propagation delay. If they differ in queueing, their hardware or their position in \
         the overlay differs.";
    let heads = ["arm", "region", "pairs"];
    let sorted = |mut bars: Vec<(f64, [Bar; 2])>| -> Vec<[Bar; 2]> {
        // In the order of the baseline in every panel.
        bars.cold_sort_by_key(|(_, pair)| rank(&pair[0].names[1]));
        bars.into_iter().map(|(_, pair)| pair).collect()
    };
    if let [only] = records {
        let bars = all.into_iter().flat_map(sorted).flatten().collect();
        let subtitle = format!("Arm: {}; slowest region first", only.model.name);
        return figure("time-breakdown-by-region", title, &subtitle, &heads, bars, see, HOW);
    }
    let all: Vec<Vec<[Bar; 2]>> = all.into_iter().map(sorted).collect();
    let (unit, parts) = shown(all.iter().flatten().flatten())?;
    let table = table(&heads, all.iter().flatten().flatten(), &parts, unit);
    let mut canvas = Canvas::column(title, "Every run; means, the baseline's slowest region first");
    canvas.legend(&part_legend(&parts));
    let most = all.iter().flatten().map(|pair| pair[0].total()).fold(0.0, f64::max) / unit.ns as f64;
    let rows = all.iter().map(Vec::len).max().unwrap_or(0);
    let x = Scale::from_zero(most);
    let names = grid::names(records);
    let grid = PanelGrid::with_columns(
        &mut canvas,
        names,
        2,
        rows as f64 * ROW,
        x,
        Scale::Linear { low: 0.0, high: 1.0 },
    );
    grid.labels(&mut canvas.svg, &unit_text(unit));
    for (panel, pairs) in grid.panels.iter().zip(&all) {
        // Room for the regions' names.
        let names = 44.0;
        let panel = Panel { left: panel.left + names, width: panel.width - names, ..panel.clone() };
        panel.draw_x(&mut canvas.svg, "");
        for (row, [mean, _]) in pairs.iter().enumerate() {
            let y = panel.top + row as f64 * ROW;
            let label = TextStyle { size: 11.0, ..TextStyle::NOTE.at(Anchor::End) };
            let name = theme::shortened(&mean.names[1], label.size, names + PANEL_LEFT - 8.0);
            canvas.svg.text((panel.left - 6.0, y + ROW - 3.5), label, &name);
            let mut sum = 0.0;
            for part in &parts {
                let value = mean.mean[*part as usize] / unit.ns as f64;
                let (from, to) = (panel.px(sum), panel.px(sum + value));
                let tip = format!(
                    "{}, {}: {}",
                    mean.names[1],
                    part.name(),
                    format::duration(mean.mean[*part as usize] as u64)
                );
                canvas.svg.rect((from, y + 1.0, to - from, ROW - 2.0), theme::part_colour(*part), &tip);
                sum += value;
            }
        }
    }
    Some(Figure {
        name: "time-breakdown-by-region",
        title: title.to_owned(),
        see: see.to_owned(),
        how: HOW.to_owned(),
        svg: canvas.finish(8.0, "Stacked bars of mean time by cause, for every region and run."),
        table,
    })
}

/// Height of a region's row where every run has a panel.
const ROW: f64 = 13.0;

/// The regions of a run with their mean totals.
fn regions_of(run: &RunRecord) -> Vec<(f64, [Bar; 2])> {
    let mut bars: Vec<(f64, [Bar; 2])> = Vec::new();
    for (index, region) in run.model.network.latency.regions.iter().enumerate() {
        let here = |node: u32| run.nodes.get(node as usize).is_some_and(|n| n.region as usize == index);
        let timed = timed(run, here);
        if timed.is_empty() {
            continue;
        }
        let bar = |band: &str, pairs: &[(u64, &Breakdown)]| {
            let first = band == "mean";
            let label = if first { format!("{} · {band}", region.name) } else { band.to_owned() };
            let mean = mean_breakdown(pairs.iter().map(|(_, b)| *b));
            Bar {
                names: vec![run.model.name.clone(), region.name.clone(), band.to_owned()],
                label,
                first,
                mean,
            }
        };
        let pair = [bar("mean", &timed), bar("around p95", around(&timed, 950))];
        bars.push((pair[0].total(), pair));
    }
    bars.cold_sort_by(|a, b| b.0.total_cmp(&a.0));
    bars
}

struct Bar {
    /// As in the table.
    names: Vec<String>,
    label: String,
    first: bool,
    mean: [f64; Part::COUNT],
}

impl Bar {
    fn total(&self) -> f64 {
        self.mean.iter().sum()
    }
}

/// The unit for bars and the parts that any of them has; `None` where no time passed.
fn shown<'a>(bars: impl Iterator<Item = &'a Bar> + Clone) -> Option<(TimeUnit, Vec<Part>)> {
    let most = bars.clone().map(Bar::total).fold(0.0, f64::max);
    let parts = Part::ALL.into_iter().filter(|&p| bars.clone().any(|b| b.mean[p as usize] > 0.0)).collect();
    (most > 0.0).then(|| (TimeUnit::for_max(most as u64), parts))
}

fn table<'a>(
    heads: &[&str],
    bars: impl Iterator<Item = &'a Bar>,
    parts: &[Part],
    unit: TimeUnit,
) -> DataTable {
    let heads = heads.iter().map(|head| (*head).to_owned());
    let columns = parts.iter().map(|p| format!("{} ({})", p.name(), unit.name));
    let mut table = DataTable::new(heads.chain(columns).chain([format!("total ({})", unit.name)]));
    for bar in bars {
        let mut cells: Vec<DataCell> = bar.names.iter().cloned().map(DataCell::Text).collect();
        cells.extend(parts.iter().map(|&p| DataCell::Num(bar.mean[p as usize] / unit.ns as f64)));
        cells.push(DataCell::Num(bar.total() / unit.ns as f64));
        table.push(cells);
    }
    table
}

fn part_legend(parts: &[Part]) -> Vec<LegendItem> {
    parts.iter().map(|&p| LegendItem::new(p.name(), theme::part_colour(p), Swatch::Square)).collect()
}

fn unit_text(unit: TimeUnit) -> String {
    format!("time since the start of the slot ({})", unit.name)
}

fn figure(
    name: &'static str,
    title: &str,
    subtitle: &str,
    heads: &[&str],
    bars: Vec<Bar>,
    see: &str,
    how: &str,
) -> Option<Figure> {
    let (unit, parts) = shown(bars.iter())?;
    let row = |bar: &Bar| {
        let piece = |&part: &Part| Piece {
            value: bar.mean[part as usize] / unit.ns as f64,
            colour: theme::part_colour(part),
            tip: format!("{}: {}", part.name(), format::duration(bar.mean[part as usize] as u64)),
        };
        StackedBar {
            label: bar.label.clone(),
            pieces: parts.iter().map(piece).collect(),
            end: format::duration(bar.total() as u64),
            group_start: bar.first,
        }
    };
    let mut canvas = Canvas::column(title, subtitle);
    canvas.legend(&part_legend(&parts));
    stacked_rows(&mut canvas, &bars.iter().map(row).collect::<Vec<StackedBar>>(), &unit_text(unit));
    Some(Figure {
        name,
        title: title.to_owned(),
        see: see.to_owned(),
        how: how.to_owned(),
        svg: canvas.finish(8.0, "Stacked bars of mean time by cause."),
        table: table(heads, bars.iter(), &parts, unit),
    })
}
