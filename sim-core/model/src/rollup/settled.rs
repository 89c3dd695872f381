//! Transactions in the compact form that a long run moves to disk, and what completes their records when it ends.

use super::dependencies::Awaited;
use super::record::{Fate, Party, RollupTxRecord};
use crate::kernel::sorted::SortedMap;
use crate::rollup::liquidity::record::Trade;
use crate::rollup::venue::paid::RollupPaid;
use serde::{Deserialize, Serialize};

/// The absent handle or position.
pub const NONE: u32 = u32::MAX;

/// Transactions are taken out of a fleet in lots of at least this many. One with fewer keeps them all.
pub const STREAMED_FROM: usize = 1 << 15;

/// A transaction without what happened to it on the L1, which follows from its batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Settled {
    /// Its sequence number at its RPC node.
    pub sequence: u32,
    /// The number of its rollup within the fleet.
    pub rollup: u32,
    /// Its kind.
    pub kind: u8,
    /// Whether it belongs to a burst.
    pub of_burst: bool,
    /// What became of it.
    pub fate: Fate,
    /// When it was submitted, ns.
    pub submitted_ns: u64,
    /// Received, executed and confirmed, ns after its submission.
    pub later_ns: [Option<u64>; 3],
    /// Its batch, if that was closed; otherwise its position among its rollup's transactions determines it later.
    pub batch: u32,
    /// Its position among its rollup's transactions.
    pub position: u32,
    /// What it paid, if it was executed.
    pub paid: Option<RollupPaid>,
    /// Its swap, if it made one.
    pub trade: Option<Box<Trade>>,
}

/// The RPC node of users.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The position of its region.
    pub region: u32,
    /// By post: when the RPC node had executed its L1 block, and when that was final, ns.
    pub seen_ns: Vec<[Option<u64>; 2]>,
    /// The blocks of other rollups for which finality waits.
    pub awaited: Awaited,
}

/// What became of a fleet's batches, as each RPC node of users saw it.
#[derive(Clone, Debug)]
pub struct Outcomes {
    /// The number of the fleet's chain.
    pub chain: u32,
    /// Transactions that were submitted in this interval are measured, ns.
    pub measured_ns: [u64; 2],
    /// The RPC nodes.
    pub origins: Vec<Origin>,
    /// By batch: its post, and that of its proof.
    pub posts: Vec<[u32; 2]>,
    /// By rollup and the position after a batch's last transaction: that batch.
    pub batch_ends: SortedMap<(u32, u32), u32>,
    /// The time from a proof's finality until it takes effect, ns.
    pub window_ns: u64,
}

impl Outcomes {
    fn batch_of(&self, tx: &Settled) -> Option<u32> {
        if tx.batch != NONE || tx.position == NONE || tx.fate != Fate::Included {
            return Some(tx.batch);
        }
        self.batch_ends
            .range((tx.rollup, tx.position + 1)..=(tx.rollup, NONE))
            .next()
            .map(|(_, batch)| *batch)
    }

    /// The record of a user's transaction at an RPC node.
    pub fn record(&self, rpc_node: usize, tx: &Settled) -> RollupTxRecord {
        let origin = self.origins.get(rpc_node);
        let posts = self.batch_of(tx).and_then(|batch| self.posts.get(batch as usize)).unwrap_or(&[NONE; 2]);
        let seen = |post: u32| {
            origin.and_then(|origin| origin.seen_ns.get(post as usize)).copied().unwrap_or_default()
        };
        let delayed =
            |times| origin.map_or(times, |origin| origin.awaited.delay((tx.rollup, tx.position), times));
        let [[posted_ns, final_ns], [_, proof_ns]] = posts.map(seen).map(delayed);
        let [received_ns, executed_ns, soft_ns] = tx.later_ns.map(|ns| Some(tx.submitted_ns + ns?));
        RollupTxRecord {
            chain: self.chain,
            rollup: tx.rollup,
            bundle: None,
            region: origin.map_or(0, |origin| origin.region),
            kind: tx.kind.into(),
            submitted_ns: tx.submitted_ns,
            fate: tx.fate,
            received_ns,
            executed_ns,
            soft_ns,
            posted_ns,
            final_ns,
            proven_ns: proof_ns.map(|ns| ns + self.window_ns),
            derived_ns: Vec::new(),
            measured: (self.measured_ns[0]..self.measured_ns[1]).contains(&tx.submitted_ns),
            party: Party::Person,
            paid: tx.paid,
            trade: tx.trade.as_deref().copied(),
            legs: Vec::new(),
            moved: None,
            of_journey: false,
            of_burst: tx.of_burst,
        }
    }
}
