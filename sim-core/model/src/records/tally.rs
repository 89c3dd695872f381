//! One block at all nodes, in a run that is too large to keep a row for each of them.
//!
//! A tally has everything that metrics take from the rows of a block: histograms of the times, and exact values of the rest.
//! There is one per block, because only the end of a run decides which blocks are measured and which are stale.

use super::histogram::{bin_of, middle_ns};
use super::latency::{Milestone, awaits_finality};
use super::physics::{Bound, Network};
use super::record::{BlockRecord, Breakdown, NodeBlockRecord, Part, RunRecord};
use super::rows::two_thirds_accepted_ns;
use super::verdict::{by_resource, closing_node, closing_position, groups};
use crate::model::Model;
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

/// The bins of nodes without a time, which follow those of all times.
const CENSORED: u16 = u16::MAX - 1;
const NEVER: u16 = u16::MAX;

/// Nodes that reached a milestone at about the same time, or did not reach it for the same reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Bin {
    /// What the nodes have reached.
    pub milestone: Milestone,
    /// Whether they were online.
    pub is_online: bool,
    index: u16,
    /// A bin with more nodes than this can count is repeated.
    pub nodes: u16,
}

impl Bin {
    /// The bin of nodes that reached a milestone after `ns`, or did not reach it.
    pub fn new(
        milestone: Milestone,
        is_online: bool,
        ns: Option<u64>,
        is_censored: bool,
        nodes: u16,
    ) -> Self {
        let index = ns.map_or(if is_censored { CENSORED } else { NEVER }, bin_of);
        Self { milestone, is_online, index, nodes }
    }

    /// The time since the slot's start, ns.
    pub fn ns(&self) -> Option<u64> {
        (self.index < CENSORED).then(|| middle_ns(self.index))
    }

    /// Whether the run ended before they could reach it.
    pub fn is_censored(&self) -> bool {
        self.index == CENSORED
    }
}

/// One block at all nodes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct BlockTally {
    /// Empty if the block was never published. A `Broadcast` chain has only arrivals.
    pub bins: Vec<Bin>,
    /// The parts of the time until verified, summed over the nodes that verified the block.
    pub verified_parts: Breakdown,
    /// That time by resource at the node that completes two thirds of the stake, ns.
    pub closing_ns: Option<[u64; 5]>,
    /// The lower bounds of the block.
    pub bound: Option<Bound>,
    /// When two thirds of the stake could vote for the block, ns.
    pub two_thirds_accepted_ns: Option<u64>,
    /// Whether the run ended while a node was waiting for the block, its execution or its finality.
    pub is_awaited: bool,
}

impl BlockTally {
    /// The number of nodes that reached a milestone.
    pub fn reached(&self, milestone: Milestone) -> u64 {
        let bins = self.bins.iter().filter(|bin| bin.milestone == milestone && bin.ns().is_some());
        bins.map(|bin| u64::from(bin.nodes)).sum()
    }
}

/// What a tally needs of a row. Whole rows for a million nodes would not fit into memory.
struct Times {
    at_ns: [Option<NonZeroU64>; Milestone::ALL.len()],
    executing_ns: u64,
    is_censored: bool,
    awaits_finality: bool,
}

impl Times {
    fn at_ns(&self, milestone: Milestone) -> Option<u64> {
        self.at_ns[milestone as usize].map(u64::from)
    }
}

/// Tallies the blocks of a run.
pub struct Tallier(Network);

impl Tallier {
    /// The tallier for nodes with these regions, hardware classes and stakes.
    pub fn new(model: &Model, nodes: impl Iterator<Item = (usize, usize, u64)>) -> Self {
        Self(Network::new(model.clone(), nodes))
    }

    /// The tally of a block, given its `row` at each of `nodes` nodes and whether a node `was_down` in a span of time.
    pub fn tally(
        &self,
        block: &BlockRecord,
        nodes: usize,
        row: impl Fn(usize) -> NodeBlockRecord,
        was_down: impl Fn(u32, [u64; 2]) -> bool,
    ) -> BlockTally {
        let (network, start_ns) = (&self.0, block.slot_start_ns);
        let executes = network.model.chains[block.chain as usize].consensus.executes();
        let mut tally = BlockTally::default();
        let times = (0..nodes).map(&row).map(|row| {
            if Milestone::Verified.at_ns(&row, executes).is_some() {
                for part in Part::ALL {
                    let sum = &mut tally.verified_parts.0[part as usize];
                    *sum = sum.saturating_add(row.to_verified.get(part));
                }
            }
            Times {
                at_ns: Milestone::ALL
                    .map(|milestone| milestone.at_ns(&row, executes).and_then(NonZeroU64::new)),
                executing_ns: row.executing_ns,
                is_censored: row.censored,
                awaits_finality: awaits_finality(&network.model, block, &row),
            }
        });
        let times: Vec<Times> = times.collect();
        for milestone in
            Milestone::ALL.into_iter().filter(|milestone| executes || *milestone == Milestone::Arrived)
        {
            let latest_ns =
                times.iter().filter_map(|node_times| node_times.at_ns(milestone)).max().unwrap_or(start_ns);
            let bin = |(node, node_times): (u32, &Times)| {
                let at_ns = node_times.at_ns(milestone);
                let is_online = !was_down(node, [start_ns, at_ns.unwrap_or(latest_ns)]);
                let is_censored = if milestone == Milestone::Final {
                    node_times.awaits_finality
                } else {
                    node_times.is_censored
                };
                Bin::new(milestone, is_online, at_ns.map(|ns| ns.saturating_sub(start_ns)), is_censored, 1)
            };
            let mut bins: Vec<Bin> = (0..).zip(&times).map(bin).collect();
            bins.sort_unstable();
            let equal = bins.chunk_by(|a, b| a == b).flat_map(|equal| equal.chunks(u16::MAX.into()));
            tally.bins.extend(equal.map(|equal| Bin { nodes: equal.len() as u16, ..equal[0] }));
        }
        tally.bins.shrink_to_fit();
        let with_stake = |milestone: Milestone| {
            times
                .iter()
                .zip(&network.nodes)
                .map(move |(node_times, site)| (node_times.at_ns(milestone), site.stake))
        };
        let closing = closing_position(with_stake(Milestone::Verified));
        BlockTally {
            closing_ns: closing.map(|node| by_resource(&row(node).to_verified)),
            bound: closing.and_then(|_| {
                network.bound(block, (0..).zip(times.iter().map(|node_times| node_times.executing_ns)))
            }),
            two_thirds_accepted_ns: two_thirds_accepted_ns(with_stake(Milestone::Accepted)),
            is_awaited: times.iter().any(|node_times| node_times.is_censored),
            ..tally
        }
    }
}

/// What a record knows of one block at the nodes.
#[derive(Clone, Copy)]
pub enum AtNodes<'a> {
    /// A row per node.
    Rows(&'a [NodeBlockRecord]),
    /// A histogram in place of the rows.
    Tally(&'a BlockTally),
}

impl AtNodes<'_> {
    /// The time until verified by resource at the node that completes two thirds of the stake, ns.
    pub fn closing_ns(self, record: &RunRecord) -> Option<[u64; 5]> {
        match self {
            Self::Rows(rows) => closing_node(record, rows).map(|row| by_resource(&row.to_verified)),
            Self::Tally(tally) => tally.closing_ns,
        }
    }
}

/// The published blocks of a run at its nodes: their tallies if it has any, and otherwise their rows.
pub fn at_nodes(record: &RunRecord) -> impl Iterator<Item = (&BlockRecord, AtNodes<'_>)> {
    let tallies = &record.streamed.tallies;
    let tallied = record.blocks.iter().zip(tallies).filter(|(_, tally)| !tally.bins.is_empty());
    let recorded = groups(record)
        .take_while(|_| tallies.is_empty())
        .filter_map(|rows| Some((record.blocks.get(rows[0].block as usize)?, AtNodes::Rows(rows))));
    tallied.map(|(block, tally)| (block, AtNodes::Tally(tally))).chain(recorded)
}
