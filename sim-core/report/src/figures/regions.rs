//! The network on the map: how soon blocks reach each region. One run alone has a large map with names, several have a
//! small one each, in the same colours.

use super::Figure;
use super::grid::{NAME, whose};
use crate::plot::canvas::Canvas;
use crate::plot::map::{self, MapMarker};
use crate::plot::scale::TimeUnit;
use crate::plot::svg::Svg;
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math::sqrt;
use sim_model::kernel::stats::Sample;
use sim_model::keys::plural;
use sim_model::records::format;
use sim_model::records::latency::timed_node_blocks;
use sim_model::records::record::RunRecord;

/// A region of a run that has nodes.
struct Region {
    name: String,
    /// Degrees north and east.
    at: [f64; 2],
    nodes: u64,
    arrivals: Sample,
}

fn regions_of(run: &RunRecord) -> Vec<Region> {
    let table = &run.model.network.latency;
    let mut nodes = vec![0_u64; table.regions.len()];
    for node in &run.nodes {
        if let Some(count) = nodes.get_mut(node.region as usize) {
            *count += 1;
        }
    }
    let mut arrivals: Vec<Vec<Option<u64>>> = vec![Vec::new(); table.regions.len()];
    for (nb, block) in timed_node_blocks(run) {
        let region = run.nodes.get(nb.node as usize).map(|n| n.region as usize);
        if let Some(times) = region.and_then(|r| arrivals.get_mut(r)) {
            times.push(nb.arrived_ns.map(|ns| ns.saturating_sub(block.slot_start_ns)));
        }
    }
    let region =
        |((region, nodes), times): ((&sim_model::net::params::Region, u64), Vec<Option<u64>>)| Region {
            name: region.name.clone(),
            at: [region.latitude_mdeg, region.longitude_mdeg].map(|mdeg| f64::from(mdeg) / 1000.0),
            nodes,
            arrivals: times.into_iter().collect(),
        };
    table.regions.iter().zip(nodes).zip(arrivals).map(region).filter(|region| region.nodes > 0).collect()
}

/// The figure; `None` if no region has nodes with measured blocks.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    let runs: Vec<Vec<Region>> = records.iter().map(regions_of).collect();
    let median = |region: &Region| region.arrivals.percentile(500);
    let medians = || runs.iter().flatten().filter_map(median);
    let (least, most) = (medians().min()?, medians().max()?);
    let unit = TimeUnit::for_max(most);

    let heads =
        ["region", "latitude (degrees)", "longitude (degrees)", "nodes", "samples"].map(str::to_owned);
    let times = [format!("median arrival ({})", unit.name), format!("p95 arrival ({})", unit.name)];
    let others =
        records.iter().skip(1).map(|run| format!("{}: median arrival ({})", run.model.name, unit.name));
    let mut table = DataTable::new(heads.into_iter().chain(times).chain(others));
    let cell = |ns: Option<u64>| DataCell::maybe(ns.map(|ns| unit.of(ns)));
    for region in &runs[0] {
        let [north, east] = region.at.map(DataCell::Num);
        let counts = [region.nodes, region.arrivals.len()].map(DataCell::Int);
        let mut row = vec![DataCell::Text(region.name.clone()), north, east];
        row.extend(counts);
        row.extend([500, 950].map(|p| cell(region.arrivals.percentile(p))));
        let there = |run: &Vec<Region>| cell(run.iter().find(|r| r.name == region.name).and_then(median));
        row.extend(runs.iter().skip(1).map(there));
        table.push(row);
    }

    let largest = runs.iter().flatten().map(|region| region.nodes).max().unwrap_or(1).max(1) as f64;
    let share = |ns: u64| (ns - least) as f64 / (most - least).max(1) as f64;
    let place = |region: &Region| MapMarker {
        name: region.name.clone(),
        note: format!("{} · {}", format::duration_or_never(median(region)), plural(region.nodes, "node")),
        latitude: region.at[0],
        longitude: region.at[1],
        radius: 3.0 + 7.0 * sqrt(region.nodes as f64 / largest),
        colour: median(region).map_or_else(|| theme::GRID.to_owned(), |ns| theme::sequential(share(ns))),
    };
    let places = |run: &Vec<Region>| -> Vec<MapMarker> {
        let mut places: Vec<MapMarker> = run.iter().map(place).collect();
        // Large circles first, so that small ones stay visible.
        places.cold_sort_by(|a, b| b.radius.total_cmp(&a.radius));
        places
    };
    let whose = whose(records, "Every run");
    let subtitle =
        format!("{whose}; area of a circle: nodes, colour: median arrival since the start of the slot");
    let mut canvas = Canvas::column("When blocks reach the regions", &subtitle);
    map::colour_bar(&mut canvas, "median arrival", &format::duration(least), &format::duration(most));
    if runs.len() == 1 {
        map::draw(&mut canvas, &places(&runs[0]));
    } else {
        let (columns, width) = (2, canvas.svg.inner_width() / 2.0 - 10.0);
        let extra = |run: &RunRecord| NAME.extra_height(&run.model.name, width);
        let head = 28.0 + records.iter().map(extra).fold(0.0, f64::max);
        let row = head + small_height(width);
        for (n, (run, regions)) in records.iter().zip(&runs).enumerate() {
            let left = canvas.svg.edges().0 + (width + 10.0) * (n % columns) as f64;
            let top = canvas.top + head + row * (n / columns) as f64;
            canvas.svg.paragraph((left, top - 7.0 - extra(run)), NAME, &run.model.name, width);
            small(&mut canvas.svg, (left, top), width, &places(regions));
        }
        canvas.top += row * runs.len().div_ceil(columns) as f64 + 8.0;
    }
    Some(Figure {
        name: "regions",
        title: "When blocks reach the regions".to_owned(),
        see: "Yellow regions get blocks last. If they are also far from most of the nodes, latency is the cause; \
              if not, look at their hardware."
            .to_owned(),
        how: "Median over all pairs of a measured block (stale or not) and an observed node of the region, \
              from the start of the slot to the complete first copy. Equirectangular projection."
            .to_owned(),
        svg: canvas.finish(8.0, "World maps of regions by node count and median arrival."),
        table,
    })
}

const NORTH: f64 = 75.0;
const SOUTH: f64 = -50.0;

fn small_height(width: f64) -> f64 {
    width * (NORTH - SOUTH) / 360.0
}

/// A small map without names; those are shown on hovering.
fn small(svg: &mut Svg, (left, top): (f64, f64), width: f64, places: &[MapMarker]) {
    let scale = width / 360.0;
    let height = small_height(width);
    svg.rect((left, top, width, height), theme::SHADE, "");
    for step in 1..6 {
        let x = left + width * f64::from(step) / 6.0;
        svg.line((x, top), (x, top + height), theme::GRID, 1.0, "");
    }
    let equator = top + NORTH * scale;
    svg.line((left, equator), (left + width, equator), theme::AXIS, 0.7, "");
    for place in places {
        let at = (
            left + (place.longitude + 180.0) * scale,
            top + (NORTH - place.latitude.clamp(SOUTH, NORTH)) * scale,
        );
        let tip = format!("{}: {}", place.name, place.note);
        svg.circle(at, (place.radius * 0.7).max(2.5), &place.colour, 0.95, &tip);
    }
}
