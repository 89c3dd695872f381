//! What a large run holds in place of rows: transactions that it has moved to disk, and the tallies of its blocks.
//!
//! The transactions wait in a temporary file until `transactions.parquet` is written, because the numbers of their blocks are known only at
//! the end of the run.

pub mod file;
pub mod rollups;

use super::record::TransactionRecord;
use super::tally::BlockTally;
use crate::execution::record::Paid;
use crate::workload::params::Group;
use file::{Segment, SpoolFile};
use rollups::RollupSpool;
use std::io;
use std::path::Path;

const WORDS: usize = 8;
const ROW_BYTES: usize = WORDS * 8;
/// The most rows that are read at a time.
const SEGMENT_ROWS: usize = 1 << 12;

/// Included transactions in a temporary file, and the tallies of blocks. Clones share the file, and each sees its own rows.
#[derive(Clone, Debug, Default)]
pub struct Spool {
    file: SpoolFile,
    segments: Vec<Segment>,
    /// By chain and by the number with which a block was appended: its index in the record.
    positions: Vec<Vec<u32>>,
    /// By block of the record; empty if `node_blocks` has all nodes, or the same ones for every block.
    pub tallies: Vec<BlockTally>,
    /// The transactions of rollups.
    pub rollups: RollupSpool,
}

impl Spool {
    /// An empty spool, which creates its file in `folder` when it gets the first rows.
    pub fn new(folder: &Path) -> Self {
        Self { file: SpoolFile::new(folder), ..Self::default() }
    }

    /// The folder of its temporary file.
    pub fn folder(&self) -> &Path {
        self.file.folder()
    }

    /// The number of transactions.
    pub fn len(&self) -> usize {
        self.segments.iter().map(|segment| segment.bytes / ROW_BYTES).sum()
    }

    /// Whether it has no transactions.
    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    /// Appends included transactions, whose blocks are named by their handles.
    pub fn append(&mut self, rows: &[TransactionRecord]) -> io::Result<()> {
        for rows in rows.chunks(SEGMENT_ROWS) {
            let bytes: Vec<u8> = rows.iter().flat_map(encode).flat_map(u64::to_le_bytes).collect();
            self.segments.push(self.file.append(&bytes)?);
        }
        Ok(())
    }

    /// The same, knowing the index in the record of every block's handle, by chain.
    pub fn with_positions(self, positions: Vec<Vec<u32>>) -> Self {
        Self { positions, ..self }
    }

    /// Drops the transactions of chains.
    pub(super) fn forget_rows(&mut self) {
        self.segments.clear();
    }

    /// All rows, with `measured` unset.
    pub fn rows(&self) -> impl Iterator<Item = TransactionRecord> {
        self.segments.iter().flat_map(move |segment| {
            let bytes = self.file.read(*segment);
            (0..bytes.len() / ROW_BYTES).map(move |row| {
                let (words, _) = bytes[row * ROW_BYTES..].as_chunks::<8>();
                decode(std::array::from_fn(|word| u64::from_le_bytes(words[word])), &self.positions)
            })
        })
    }
}

fn encode(row: &TransactionRecord) -> [u64; WORDS] {
    let (paid, group) = (row.paid.unwrap_or_default(), row.group.map_or(u8::MAX, |group| group as u8));
    [
        u64::from(row.region) << 32 | u64::from(row.kind),
        u64::from(row.block.unwrap_or(0)) << 32 | u64::from(row.chain) << 8 | u64::from(group),
        row.submitted_ns,
        row.included_ns.unwrap_or(0),
        row.final_ns.unwrap_or(0),
        paid.gas_used,
        paid.surcharge_wei,
        paid.tip_wei,
    ]
}

fn decode(words: [u64; WORDS], positions: &[Vec<u32>]) -> TransactionRecord {
    let [origin, place, submitted_ns, included_ns, final_ns, gas_used, surcharge_wei, tip_wei] = words;
    let chain = place as u32 >> 8;
    TransactionRecord {
        chain,
        region: (origin >> 32) as u32,
        kind: origin as u32,
        submitted_ns,
        block: Some(positions[chain as usize][(place >> 32) as usize]),
        included_ns: Some(included_ns).filter(|ns| *ns > 0),
        final_ns: Some(final_ns).filter(|ns| *ns > 0),
        measured: false,
        group: Group::RECORDED.get(usize::from(place as u8)).copied(),
        paid: Some(Paid { gas_used, surcharge_wei, tip_wei }),
    }
}
