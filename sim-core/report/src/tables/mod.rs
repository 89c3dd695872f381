//! The tables of a result folder, as Parquet.
//!
//! A table is a list of [`Column`]s over a row type; the same list gives the file's schema, its values, its reader and
//! its documentation, so they cannot disagree. [`scan`] visits the same cells without a file. Bytes depend on the rows alone: one
//! thread, fixed compression (snappy), fixed `created_by`, no time stamps. The columns of every table:
//!
#![doc = include_str!("schema.md")]

pub mod blocks;
pub mod bridges;
mod cells;
mod columns;
mod economy;
pub mod nodes;
#[cfg(feature = "parquet")]
mod parquet_files;
pub mod reader;
pub mod rollups;
pub mod scan;
pub mod series;
mod sightings;
pub mod slots;
mod tallies;
pub mod transactions;
pub mod welfare;
#[cfg(not(feature = "parquet"))]
mod without_parquet;
pub mod writer;

#[cfg(feature = "parquet")]
use parquet_files as format;
#[cfg(not(feature = "parquet"))]
use without_parquet as format;

pub(super) use format::ParquetError;
use sim_model::records::record::RunRecord;
use std::borrow::Cow;
use std::io::Write;

/// How a column's values are made from a row.
pub enum Get<R> {
    /// A whole number. The file holds it as a signed 64-bit integer.
    U64(fn(&R) -> u64),
    /// The same, or null.
    OptU64(fn(&R) -> Option<u64>),
    /// The `usize`-th of several similar values; for columns made in a loop.
    Nth(fn(&R, usize) -> Option<u64>, usize),
    /// 64-bit floating point number, or null.
    OptF64(fn(&R) -> Option<f64>),
    /// The `usize`-th of several similar floating point numbers, or null.
    NthF64(fn(&R, usize) -> Option<f64>, usize),
    /// The `usize`-th of several similar texts, or null.
    NthText(fn(&R, usize) -> Option<String>, usize),
    /// True or false, or null.
    OptBool(fn(&R) -> Option<bool>),
    /// UTF-8 text, or null.
    OptText(fn(&R) -> Option<String>),
}

impl<R> Get<R> {
    /// Name of the type, as documented.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::U64(_) => "i64",
            Self::OptU64(_) | Self::Nth(..) => "i64, nullable",
            Self::OptF64(_) | Self::NthF64(..) => "f64, nullable",
            Self::OptBool(_) => "bool, nullable",
            Self::OptText(_) | Self::NthText(..) => "text, nullable",
        }
    }
}

/// One column: name, unit, meaning and values.
pub struct Column<R> {
    /// Name in the file; ends in the unit where there is one.
    pub name: String,
    /// Unit, or `-`.
    pub unit: &'static str,
    /// Meaning.
    pub meaning: Cow<'static, str>,
    /// Values.
    pub get: Get<R>,
}

/// A column with a fixed name.
pub fn column<R>(name: &str, unit: &'static str, meaning: &'static str, get: Get<R>) -> Column<R> {
    Column { name: name.to_owned(), unit, meaning: meaning.into(), get }
}

/// A column name from a part's or kind's name: spaces become underscores.
pub(crate) fn snake(name: &str) -> String {
    name.replace([' ', '-'], "_")
}

/// A table that can be written.
pub struct TableFile {
    /// File name inside the result folder.
    pub file: &'static str,
    /// One sentence: what a row is.
    pub row: &'static str,
    /// Writes it.
    pub write: fn(&[RunRecord], &mut (dyn Write + Send)) -> Result<(), ParquetError>,
    /// Its documentation as lines of a Markdown table: name, type, unit, meaning.
    pub describe: fn() -> Vec<[String; 4]>,
}

/// Defines `TABLES` and `FILES` from each table's file, row, columns, rows and reader.
macro_rules! tables {
    (@reader) => { None };
    (@reader $read:path) => { Some($read) };
    ($($file:expr, $row:expr, $columns:path, |$records:ident| $rows:expr $(, $read:path)?;)*) => {
        const TABLES: [scan::Table; 22] = [$(scan::Table {
            file: $file,
            row: $row,
            open: |$records| Box::new(scan::Source($columns(), $rows)),
            read: tables!(@reader $($read)?),
        }),*];
        const FILES: [TableFile; 22] = [$(TableFile {
            file: $file,
            row: $row,
            write: |$records, sink| writer::write(sink, &$columns(), || $rows),
            describe: || describe(&$columns()),
        }),*];
    };
}

tables! {
    "blocks.parquet", "One row per arm and block, warm-up and stale blocks included.",
        blocks::block_columns, |records| blocks::block_rows(records), blocks::read_block;
    "nodes.parquet", "One row per arm and node.",
        nodes::columns, |records| nodes::rows(records), nodes::read;
    "node_blocks.parquet", "One row per arm, block and observed node.",
        blocks::node_block_columns, |records| blocks::node_block_rows(records), blocks::read_node_block;
    "transactions.parquet", "One row per arm and user transaction.",
        transactions::columns, |records| transactions::rows(records), transactions::read;
    "series.parquet", "One row per arm, chain and slot that has a block on the canonical chain.",
        series::columns, |records| series::rows(records);
    "rollups.parquet", "One row per arm and fleet of rollups.",
        rollups::fleet_columns, |records| rollups::rows(records, |r| &r.fleets), rollups::read_fleet;
    "rollup_transactions.parquet", "One row per arm and user transaction on a rollup.",
        rollups::transaction_columns, |records| rollups::transaction_rows(records), rollups::read_transaction;
    "batches.parquet", "One row per arm and batch of a rollup.",
        rollups::batch_columns, |records| rollups::rows(records, |r| &r.batches), rollups::read_batch;
    "derivations.parquet", "One row per arm, batch, L1 block with it and node that derives its rollup.",
        rollups::derivation_columns, |records| rollups::rows(records, |r| &r.derivations), rollups::read_derivation;
    "blobs.parquet", "One row per arm and block of a chain with blobs, stale blocks included.",
        rollups::blob_columns, |records| rollups::rows(records, |r| &r.blob_blocks), rollups::read_blobs;
    "welfare.parquet", "One row per arm, fleet of rollups with reference prices and a worth of liquidity, and party.",
        welfare::columns, |records| welfare::rows(records);
    "trips.parquet", "One row per arm and journey (cross-rollup operation).",
        bridges::trip_columns, |records| rollups::rows(records, |r| &r.trips), bridges::read_trip;
    "crossings.parquet", "One row per arm and crossing of a bridge between rollups.",
        bridges::crossing_columns, |records| rollups::rows(records, |r| &r.crossings), bridges::read_crossing;
    "bridges.parquet", "One row per arm and bridge between rollups.",
        bridges::bridge_columns, |records| rollups::rows(records, |r| &r.bridges), bridges::read_bridge;
    "inventories.parquet", "One row per arm and bridge and time at which its relayers' balances changed, at most one per second.",
        bridges::inventory_columns, |records| rollups::rows(records, |r| &r.inventories), bridges::read_inventory;
    "slots.parquet", "One row per arm and slot of a chain with any mechanism of the preset `mainnet`, with or without a block.",
        slots::columns, |records| slots::rows(records), slots::read;
    "block_histograms.parquet", "One row per arm, block, milestone and bin of a histogram over all nodes. Arms whose `node_blocks` has all nodes have no rows.",
        tallies::histogram_columns, |records| tallies::histogram_rows(records), tallies::read_bin;
    "block_totals.parquet", "One row per arm and block, over all nodes. Arms whose `node_blocks` has all nodes have no rows.",
        tallies::total_columns, |records| tallies::total_rows(records), tallies::read_total;
    "venues.parquet", "One row per arm and venue of the economy.",
        economy::venue_columns, |records| rollups::rows(records, |r| &r.venues), economy::read_venue;
    "demand.parquet", "One row per arm, venue of the economy and region. Counts and sums cover the actions that began in the measured time.",
        economy::demand_columns, |records| rollups::rows(records, |r| &r.demand), economy::read_demand;
    "equilibria.parquet", "One row per arm whose economy starts in an equilibrium.",
        economy::equilibrium_columns, |records| rollups::rows(records, |r| &r.equilibria), economy::read_equilibrium;
    "sightings.parquet", "One row per arm, slot with data columns and subnet, if a chain has `chain.data_columns.observers`.",
        sightings::columns, |records| sightings::rows(records), sightings::read;
}

/// All tables, in the order in which they are documented.
pub fn all() -> impl Iterator<Item = TableFile> {
    FILES.into_iter()
}

/// The name, type, unit and meaning of each column.
pub fn describe<R>(columns: &[Column<R>]) -> Vec<[String; 4]> {
    columns
        .iter()
        .map(|c| [c.name.clone(), c.get.type_name().to_owned(), c.unit.to_owned(), c.meaning.to_string()])
        .collect()
}

/// The documentation of all tables in Markdown; written beside them as `SCHEMA.md`.
pub fn schema_markdown() -> String {
    let mut text = String::from(
        "# Tables\n\nTimes are simulated nanoseconds. `arm` names the run of a comparison. Under `Slots`, finality is\nsingle-slot unless the scenario has `chain.epochs`. Integers are signed, so that columns can be subtracted. A value beyond\n2^63 - 1, such as a base fee that rises without end, is stored as that number.\n",
    );
    for table in all() {
        text.push_str(&format!("\n## {}\n\n{}\n\n", table.file, table.row));
        text.push_str("| column | type | unit | meaning |\n|---|---|---|---|\n");
        for [name, kind, unit, meaning] in (table.describe)() {
            text.push_str(&format!("| `{name}` | {kind} | {unit} | {meaning} |\n"));
        }
    }
    text
}
