//! What limits the chain.
//!
//! **Definition.** Take a measured canonical block. Sort the observed nodes by the moment they have verified
//! it (received it, on a `Broadcast` chain; ties by node number) and walk until they hold 2/3 of the observed
//! nodes' stake: the node reached is the one that *closes* the block, because 2/3 of the stake can vote for
//! it only then. The time from slot start to that moment is decomposed exactly into parts
//! ([`super::record::Part`]); each part belongs to one physical resource. The resource with the largest sum
//! is the block's bottleneck (ties go to the first in the order uplink, downlink, latency, execution,
//! protocol). The verdict is the share of blocks bound by each. Where no observed node has stake, nodes count
//! equally. A block that never reached 2/3, or took no time, has no bottleneck and is counted apart.

use super::record::{Breakdown, NodeBlockRecord, Part, Resource, RunRecord};
use super::rows::{counts, to_verified_ns};
use super::tally::at_nodes;
use serde::Serialize;

/// Text of the definition, for reports.
pub const DEFINITION: &str = "For every measured canonical block, take the node whose verification completes 2/3 of the \
     observed stake. Its time since the start of the slot is split exactly by cause; the resource with the largest sum is the \
     largest part of the delay of that block.";

/// Finality has stalled when the newest final block is over this many slots older than the protocol explains.
pub const STALLED_SLOTS: u32 = 4;

/// The bottlenecks of the measured canonical blocks of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Verdict {
    /// Blocks with a bottleneck.
    pub blocks: u64,
    /// Measured canonical blocks without one: 2/3 of the stake never verified them, or it took no time.
    pub unresolved: u64,
    /// Blocks bound by each resource, in the order of `Resource::ALL`.
    pub bound_blocks: [u64; 5],
    /// Share of the closing nodes' time spent on each resource, in the order of `Resource::ALL`.
    pub time_share: [f64; 5],
    /// Names of the resources, in the same order.
    pub resources: [&'static str; 5],
}

impl Verdict {
    /// The bottleneck of most blocks and its share of blocks; `None` without blocks. In a tie, it is the one that takes
    /// the most time.
    pub fn leader(&self) -> Option<(Resource, f64)> {
        let position = leading_position(self.bound_blocks.into_iter().zip(self.time_share))?;
        Some((Resource::ALL[position], self.bound_blocks[position] as f64 / self.blocks as f64))
    }

    /// Whether the bottleneck of most blocks is that of the fast ones, while other resources take most of the time.
    pub fn is_led_by_fast_blocks(&self) -> bool {
        /// One of five resources takes at least this share of the time.
        const LEAST_SHARE: f64 = 0.2;
        self.leader().is_some_and(|(leader, _)| self.time_share[leader as usize] < LEAST_SHARE)
    }

    /// The next bottleneck, and the speed-up of the current one at which it takes over; `None` if nothing else takes
    /// much. Times are those of the closing nodes: another node may close a block by then.
    pub fn next(&self) -> Option<(Resource, f64)> {
        /// A smaller share of the time is not reported.
        const LITTLE: f64 = 0.02;
        let (leader, _) = self.leader()?;
        let share = |resource: Resource| self.time_share[resource as usize];
        let others = Resource::ALL.into_iter().filter(|other| *other != leader && share(*other) >= LITTLE);
        // Ties go to the first.
        let next = others.rev().max_by(|a, b| share(*a).total_cmp(&share(*b)))?;
        let times = share(leader) / share(next);
        (times > 1.0).then_some((next, times))
    }
}

/// Time by resource, ns, in the order of `Resource::ALL`.
pub fn by_resource(breakdown: &Breakdown) -> [u64; 5] {
    let mut sums = [0; 5];
    for part in Part::ALL {
        sums[part.resource() as usize] += breakdown.get(part);
    }
    sums
}

/// The resource with the largest sum; `None` if no time passed.
pub fn bottleneck(breakdown: &Breakdown) -> Option<Resource> {
    largest(by_resource(breakdown))
}

fn largest(sums: [u64; 5]) -> Option<Resource> {
    largest_position(&sums).map(|position| Resource::ALL[position])
}

/// The position of the first of the longest times; `None` if no time passed.
pub fn largest_position(times_ns: &[u64]) -> Option<usize> {
    let longest_ns = times_ns.iter().max().filter(|ns| **ns > 0)?;
    times_ns.iter().position(|ns| ns == longest_ns)
}

/// The position of the cause that is the largest in most blocks, given each one's number of such blocks and its time. Ties go to
/// the longer time, and then to the first.
pub fn leading_position(causes: impl IntoIterator<Item = (u64, f64)>) -> Option<usize> {
    let candidates = causes.into_iter().enumerate().filter(|(_, (blocks, _))| *blocks > 0);
    candidates.reduce(|best, next| if next.1 > best.1 { next } else { best }).map(|(position, _)| position)
}

/// The node-block that closes 2/3 of the observed stake, among the node-blocks of one block.
pub fn closing_node<'a>(record: &RunRecord, of_block: &'a [NodeBlockRecord]) -> Option<&'a NodeBlockRecord> {
    let block = record.blocks.get(of_block.first()?.block as usize)?;
    let stake = |nb: &NodeBlockRecord| record.nodes.get(nb.node as usize).map_or(0, |n| n.stake);
    closing_position(of_block.iter().map(|nb| (to_verified_ns(record, nb, block), stake(nb))))
        .map(|at| &of_block[at])
}

/// The position of the node that completes 2/3 of the stake, given the time and the stake of each in the order of their numbers.
pub fn closing_position(nodes: impl Iterator<Item = (Option<u64>, u64)> + Clone) -> Option<usize> {
    let has_stake = nodes.clone().any(|(_, stake)| stake > 0);
    let nodes = nodes.map(|(ns, stake)| (ns, if has_stake { stake } else { 1 }));
    let total: u128 = nodes.clone().map(|(_, weight)| u128::from(weight)).sum();
    let mut reached: Vec<(u64, usize, u64)> =
        nodes.enumerate().filter_map(|(at, (ns, weight))| Some((ns?, at, weight))).collect();
    reached.sort_unstable();
    let mut sum = 0;
    reached.into_iter().find_map(|(_, at, weight)| {
        sum += u128::from(weight);
        (sum * 3 >= total * 2).then_some(at)
    })
}

/// The node-blocks of each block, as slices; they are stored by (block, node).
pub fn groups(record: &RunRecord) -> impl Iterator<Item = &[NodeBlockRecord]> {
    record.node_blocks.chunk_by(|a, b| a.block == b.block)
}

/// The bottleneck of the block whose time is nearest to `ns`, by their ratio.
pub fn bottleneck_near(record: &RunRecord, ns: u64) -> Option<Resource> {
    let closing =
        at_nodes(record).filter(|(block, _)| counts(block)).filter_map(|(_, nodes)| nodes.closing_ns(record));
    let ratio = |sums: &[u64; 5]| {
        let total_ns: u64 = sums.iter().sum();
        total_ns.max(ns) as f64 / total_ns.min(ns).max(1) as f64
    };
    closing.min_by(|a, b| ratio(a).total_cmp(&ratio(b))).and_then(largest)
}

/// The verdict of a run.
pub fn verdict(record: &RunRecord) -> Verdict {
    let mut verdict = Verdict { resources: Resource::ALL.map(Resource::name), ..Verdict::default() };
    let mut time = [0_u128; 5];
    for (_, nodes) in at_nodes(record).filter(|(block, _)| counts(block)) {
        let Some((sums, resource)) = nodes.closing_ns(record).and_then(|sums| Some((sums, largest(sums)?)))
        else {
            continue;
        };
        verdict.blocks += 1;
        verdict.bound_blocks[resource as usize] += 1;
        for (sum, ns) in time.iter_mut().zip(sums) {
            *sum += u128::from(ns);
        }
    }
    // Blocks without any node-block are unresolved too.
    let canonical = record.blocks.iter().filter(|b| counts(b)).count() as u64;
    verdict.unresolved = canonical.saturating_sub(verdict.blocks);
    let total: u128 = time.iter().sum();
    if total > 0 {
        verdict.time_share = time.map(|ns| ns as f64 / total as f64);
    }
    verdict
}
