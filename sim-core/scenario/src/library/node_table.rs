//! A whole network from a table: one node in each row, as crawlers and other simulators export it.
//!
//! Nodes without a location are distributed like the others. A heading that only resembles a known one is read with a warning, here
//! and in tables of hardware, whereas slots and frontiers refuse it until the user names or excludes it.

use super::columns::{ColumnRole, has};
use super::graph::{GRAPH_MAX_BYTES, Graph};
use super::hardware::{MachineColumns, rate, whole};
use super::location::{By, Location, locate};
use super::node_ids::NodeIds;
use super::sheet::Sheet;
use super::table::heading::plain;
use super::table::{ParseError, error_at};
use super::table_file::TableKind;
use super::{LatencyData, Library, LoadError, TABLE_MAX_BYTES, is_ron};
use sim_model::kernel::cold_sort::ColdSort;
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) const TABLE: TableKind = TableKind {
    max_bytes: GRAPH_MAX_BYTES,
    other_format: graph_nodes,
    ..TableKind::new(
        None,
        "node region location area city place country continent latitude longitude up down bandwidth cores speed stake",
    )
};
const STAKE: ColumnRole = ColumnRole {
    what: "stake",
    names: &[
        "stake",
        "weight validators",
        "stakes staked votingpower effectivebalance hashrate",
        "validatorcount validatorcounts numvalidators nvalidators hashpower",
    ],
    qualifiers: "active activated effective total amount weight n num number of count",
    vetoes: "rank account accounts address pool key pubkey id name type status date change cumulative is",
};
/// Maximum nodes of a table.
const ROWS_MAX: usize = 1_000_000;

/// A node's machine as a table gives it; missing values come from the scenario.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MachineRow {
    /// Uplink, bit/s.
    pub up_bps: Option<u64>,
    /// Downlink, bit/s.
    pub down_bps: Option<u64>,
    /// Cores.
    pub cores: Option<u32>,
    /// Speed, parts per million.
    pub speed_ppm: Option<u64>,
}

/// A table of nodes. Columns that it does not have are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeTable {
    /// Number of nodes.
    pub count: usize,
    /// Region of the latency table, by node.
    pub regions: Vec<u16>,
    /// Machines, by node.
    pub machines: Vec<MachineRow>,
    /// Stakes, by node.
    pub stakes: Vec<u64>,
}

/// A table of nodes, with how it was understood.
#[derive(Clone)]
pub(crate) struct ReadNodes {
    pub table: Arc<NodeTable>,
    pub warnings: Vec<String>,
}

impl Library {
    /// The nodes that a file lists: a table, or the nodes of a GraphML or GML file with their attributes.
    pub fn node_table(&self, file: &str, latencies: &LatencyData) -> Result<NodeTable, LoadError> {
        self.read_nodes(file, latencies).map(|read| Arc::unwrap_or_clone(read.table))
    }

    pub(crate) fn read_nodes(&self, file: &str, latencies: &LatencyData) -> Result<ReadNodes, LoadError> {
        if is_ron(file) {
            return Err(LoadError::new("a table of nodes is a CSV, Parquet, GraphML or GML file"));
        }
        TABLE.read(self, file, |sheet| {
            let table = read(sheet, latencies)?;
            let absent = [
                ("locations", table.regions.is_empty()),
                ("hardware", table.machines.is_empty()),
                ("stake", table.stakes.is_empty()),
            ];
            let absent: Vec<&str> = absent.iter().filter(|(_, is)| *is).map(|(what, _)| *what).collect();
            if !absent.is_empty() {
                sheet.remark = format!("; from the scenario: {}", absent.join(", "));
            }
            let warnings = sheet.warnings.iter().map(|warning| format!("{file}: {warning}")).collect();
            Ok(ReadNodes { table: Arc::new(table), warnings })
        })
    }

    /// The numbers and names by which a topology can refer to the nodes of a table.
    pub(super) fn node_ids(&self, file: &str) -> Result<NodeIds, LoadError> {
        TABLE.peek(self, file, NodeIds::read)
    }
}

const EXPECTED: &str = "expected a row of headings and a node in each row below; columns can be `node`, `region` (or `city`, \
                        `country`, `latitude` and `longitude`), `up`, `down`, `cores`, `speed` and `stake`";

fn graph_nodes(text: &str) -> Result<Option<Sheet<'_>>, ParseError> {
    match Graph::read(text)? {
        None if text.len() as u64 > TABLE_MAX_BYTES => {
            Err(error_at(text, 0, format!("the file is too long: over {} MiB", TABLE_MAX_BYTES >> 20)))
        }
        graph => Ok(graph.map(|graph| graph.nodes)),
    }
}

fn check_rows(sheet: &Sheet<'_>) -> Result<(), ParseError> {
    let Some(last) = sheet.rows.last() else { return Err(sheet.heading_error(EXPECTED)) };
    if sheet.rows.len() > ROWS_MAX {
        return Err(sheet.error(None, format!("{} nodes are too many; at most {ROWS_MAX}", sheet.rows.len())));
    }
    sheet.check_widths()?;
    if let Some(cell) = last.iter().find(|cell| has("total totals grandtotal sum", &plain(&cell.text))) {
        let problem = format!("`{}` seems to be the sum of the rows above; leave it out", cell.text);
        return Err(sheet.error(Some(cell), problem));
    }
    Ok(())
}

fn read(sheet: &mut Sheet<'_>, latencies: &LatencyData) -> Result<NodeTable, ParseError> {
    check_rows(sheet)?;
    let order = NodeIds::read(sheet)?.rows;
    let ids = sheet.taken.len();
    let MachineColumns { up, down, cores, speed } = MachineColumns::take(sheet)?;
    let stake = sheet.take(&STAKE)?;
    let locations = locate(sheet, None, latencies)?;
    let regions = regions(sheet, &order, &locations)?;
    if sheet.taken.is_empty() {
        return Err(sheet.heading_error(EXPECTED));
    }
    if sheet.taken.len() == ids && sheet.ignored().next().is_some() {
        let ignored = sheet.quoted(sheet.ignored());
        sheet.warnings.push(format!("no column gives a location, hardware or stake; ignored: {ignored}"));
    }
    let mut table = NodeTable { count: order.len(), regions, ..NodeTable::default() };
    for &row in &order {
        let mut machine = MachineRow {
            up_bps: up.map(|column| rate(sheet, row, column)).transpose()?,
            down_bps: down.map(|column| rate(sheet, row, column)).transpose()?,
            ..MachineRow::default()
        };
        if let Some(column) = cores {
            let cell = sheet.cell(row, column)?;
            let cores = whole(sheet, &cell, 1.0, 1.0..=1024.0)?;
            machine.cores = Some(cores as u32);
        }
        if let Some(column) = speed {
            let cell = sheet.cell(row, column)?;
            machine.speed_ppm = Some(whole(sheet, &cell, 1e6, 1e3..=1e9)?);
        }
        if machine != MachineRow::default() {
            table.machines.push(machine);
        }
    }
    if let Some(column) = stake {
        let stakes = sheet.shares(column)?;
        table.stakes = order.iter().map(|row| stakes[*row]).collect();
        if table.stakes.iter().all(|stake| *stake == 0) {
            return Err(sheet.error(None, "no node has any stake"));
        }
    }
    Ok(table)
}

/// The region of each node. Nodes whose location covers several regions take them in turn.
fn regions(
    sheet: &mut Sheet<'_>,
    order: &[usize],
    locations: &[Option<Location>],
) -> Result<Vec<u16>, ParseError> {
    if locations.is_empty() {
        return Ok(Vec::new());
    }
    let mut turns: BTreeMap<&[usize], usize> = BTreeMap::new();
    let region = |(node, row): (usize, &usize)| {
        let Location { regions, by, .. } = locations[*row].as_ref()?;
        let turn = match by {
            By::Area => node,
            _ => *turns.entry(regions).and_modify(|turn| *turn += 1).or_default(),
        };
        Some(regions[turn % regions.len()] as u16)
    };
    let mut regions: Vec<Option<u16>> = order.iter().enumerate().map(region).collect();
    if let Some(row) = locations.iter().position(Option::is_none) {
        let mut known: Vec<u16> = regions.iter().flatten().copied().collect();
        known.cold_sort();
        let first =
            sheet.error(sheet.rows[row].first(), "no row has a location; fill in the column or remove it");
        if known.is_empty() {
            return Err(first);
        }
        let unknown = regions.len() - known.len();
        for (index, region) in regions.iter_mut().filter(|region| region.is_none()).enumerate() {
            *region = Some(known[(2 * index + 1) * known.len() / (2 * unknown)]);
        }
        sheet.warnings.push(format!(
            "the location is missing for {unknown} of {} nodes, first in line {}; they are distributed like the others",
            regions.len(),
            first.line
        ));
    }
    Ok(regions.into_iter().flatten().collect())
}
