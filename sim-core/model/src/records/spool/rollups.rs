//! The transactions of rollups' users in a temporary file. They are read back in the order that a record in memory has, so
//! that every sum over them is the same to the last bit.

use super::file::{Segment, SpoolFile};
use crate::kernel::sorted::SortedMap;
use crate::rollup::record::RollupTxRecord;
use crate::rollup::settled::{Outcomes, Settled};
use std::borrow::Cow;
use std::io;
use std::path::Path;

/// An RPC node's transactions are written once they have this many bytes.
const SEGMENT_BYTES: usize = 16 << 10;

/// The transactions of one RPC node: two sequences, each in the order of submission.
#[derive(Clone, Debug, Default)]
struct RpcNode {
    /// Those that were moved out during the run, and the last of them, which are not yet written.
    segments: Vec<Segment>,
    unwritten: Vec<u8>,
    /// Those that were left at its end.
    rest: Vec<u8>,
}

/// The users' transactions of the fleets that have any on disk.
#[derive(Clone, Debug, Default)]
pub struct RollupSpool {
    file: SpoolFile,
    /// By chain and RPC node.
    rpc_nodes: SortedMap<(u32, usize), RpcNode>,
    /// Set at the end of the run.
    pub outcomes: Vec<Outcomes>,
}

fn encode(tx: &Settled, out: &mut Vec<u8>) {
    postcard::to_extend(tx, out).expect("a vector takes all bytes");
}

fn decode(bytes: Cow<'_, [u8]>) -> impl Iterator<Item = Settled> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let left = bytes.get(at..).filter(|left| !left.is_empty())?;
        let (tx, rest) = postcard::take_from_bytes(left).expect("these bytes were encoded above");
        at = bytes.len() - rest.len();
        Some(tx)
    })
}

impl RollupSpool {
    /// An empty spool in this folder.
    pub fn new(folder: &Path) -> Self {
        Self { file: SpoolFile::new(folder), ..Self::default() }
    }

    /// The folder of its temporary file.
    pub fn folder(&self) -> &Path {
        self.file.folder()
    }

    /// Whether it has transactions of a fleet.
    pub fn has(&self, chain: u32) -> bool {
        self.rpc_nodes.range((chain, 0)..=(chain, usize::MAX)).next().is_some()
    }

    /// Adds a transaction during the run.
    pub fn append(&mut self, chain: u32, rpc_node: usize, tx: &Settled) -> io::Result<()> {
        let spooled = self.rpc_nodes.entry((chain, rpc_node)).or_default();
        encode(tx, &mut spooled.unwritten);
        if spooled.unwritten.len() >= SEGMENT_BYTES {
            spooled.segments.push(self.file.append(&spooled.unwritten)?);
            spooled.unwritten.clear();
        }
        Ok(())
    }

    /// Adds a transaction at the end of the run.
    pub fn append_rest(&mut self, chain: u32, rpc_node: usize, tx: &Settled) {
        encode(tx, &mut self.rpc_nodes.entry((chain, rpc_node)).or_default().rest);
    }

    /// The records of a fleet, by RPC node and order of submission.
    pub fn records(&self, chain: u32) -> impl Iterator<Item = RollupTxRecord> {
        let outcomes = self.outcomes.iter().find(|fleet| fleet.chain == chain);
        let rpc_nodes = self.rpc_nodes.range((chain, 0)..=(chain, usize::MAX));
        rpc_nodes.flat_map(move |(&(_, rpc_node), spooled)| {
            let written = spooled.segments.iter().map(|segment| Cow::Owned(self.file.read(*segment)));
            let mut early = written.chain([Cow::from(&spooled.unwritten)]).flat_map(decode).peekable();
            let mut rest = decode(Cow::from(&spooled.rest)).peekable();
            std::iter::from_fn(move || {
                let is_next = |tx: &Settled| early.peek().is_none_or(|other| tx.sequence < other.sequence);
                let tx = rest.next_if(is_next).or_else(|| early.next())?;
                Some(outcomes?.record(rpc_node, &tx))
            })
        })
    }
}
