//! The rollups of a run one by one, reduced from its record to what the map, the timeline and the panel of venues draw. It covers
//! the warm-up too, so it has something to show from the first rollup block on.

use super::format;
use crate::RunRecord;
use serde::{Deserialize, Serialize};
use sim_engine::simulation::FleetMachines;
use sim_model::kernel::stats::Sample;
use sim_model::records::record::{BlockRecord, BridgeRecord, Party};
use sim_model::rollup::shares::Shares;
use sim_report::economy::VenueView;
use std::collections::BTreeMap;

/// The maximum number of rollups shown; those with the most transactions are chosen.
pub const SHOWN_MAX: usize = 64;
/// Rates are taken over this time, ns.
const RECENT_NS: u64 = 10_000_000_000;

/// A block of a rollup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// When it had been executed, ns.
    pub at_ns: u64,
    /// Its transactions.
    pub transactions: u32,
    /// Its base fee, wei.
    pub base_fee_wei: u64,
    /// Their total wait for it, ns.
    pub waited_ns: u64,
}

/// A rollup, or the L1 as a venue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Venue {
    /// Its name.
    pub name: String,
    /// The node of its sequencer unless the L1's proposers order it, and the regions of its followers.
    pub sequencer: Option<u32>,
    pub followers: Vec<usize>,
    /// Its share of the users' funds in an economy, and otherwise that of the transactions.
    pub users: f64,
    /// Its share of the liquidity, if that is divided.
    pub liquidity: Option<f64>,
    /// Its users' transactions by region.
    pub regions: BTreeMap<usize, u64>,
    /// Oldest first.
    pub blocks: Vec<Block>,
    /// For each batch: when it was closed, in an L1 block, and final there, ns.
    pub batches: Vec<(u64, [Option<u64>; 2])>,
    /// The bridge transfers that it has received.
    pub arrivals: u64,
}

/// A rollup over the last seconds.
pub struct Recent {
    /// Transactions per second.
    pub per_s: f64,
    /// The base fee of its last block, gwei.
    pub base_fee_gwei: Option<f64>,
    /// The mean time from submission until execution, ns.
    pub wait_ns: Option<u64>,
}

impl Venue {
    /// Its blocks up to a time.
    pub fn blocks_until(&self, at_ns: u64) -> &[Block] {
        &self.blocks[..self.blocks.partition_point(|block| block.at_ns <= at_ns)]
    }

    /// Its activity just before a time.
    pub fn recent(&self, at_ns: u64) -> Recent {
        let blocks = self.blocks_until(at_ns);
        // The blocks of an L1 can be further apart than `RECENT_NS`, so its rates cover the interval between two of them.
        let gap_ns =
            blocks.last_chunk().filter(|_| self.sequencer.is_none()).map_or(0, |[a, b]| b.at_ns - a.at_ns);
        let span_ns = gap_ns.max(RECENT_NS);
        let recent = &blocks[self.blocks_until(at_ns.saturating_sub(span_ns)).len()..];
        let transactions: u64 = recent.iter().map(|block| u64::from(block.transactions)).sum();
        Recent {
            per_s: transactions as f64 * 1e9 / at_ns.clamp(1, span_ns) as f64,
            base_fee_gwei: blocks.last().map(|block| block.base_fee_wei as f64 / 1e9),
            wait_ns: recent.iter().map(|block| block.waited_ns).sum::<u64>().checked_div(transactions),
        }
    }
}

/// The rollups of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Venues {
    /// In the model's order.
    pub list: Vec<Venue>,
    /// The number of rollups in all.
    pub count: u64,
    /// Bridge transfers by the positions of their source and their destination.
    pub flows: BTreeMap<[usize; 2], u64>,
    /// For each bridge with relayers: its name, and over time the share of their inventory that is available.
    pub relayers: Vec<(String, Vec<(u64, f64)>)>,
    /// The users' transactions that have been confirmed, and the p95 of their times, ns.
    pub confirmed: u64,
    pub soft_p95_ns: Option<u64>,
    /// When users last submitted a transaction, ns. They stop before the run ends.
    pub last_submitted_ns: u64,
}

impl Venues {
    /// From the record of a run and the machines of its fleets.
    pub fn of(run: &RunRecord, machines: &[FleetMachines]) -> Self {
        let fleets = &run.model.rollups;
        let has_pools =
            run.model().rollups.iter().any(|fleet| fleet.venue.is_some() && fleet.market.is_some());
        let positions = shown(run);
        let mut list: Vec<Venue> =
            positions.keys().map(|&(chain, rollup)| venue(run, machines, chain, rollup)).collect();
        let (mut blocks, mut waits, mut all) =
            (vec![BTreeMap::<u64, Block>::new(); list.len()], Vec::new(), 0);
        let mut last_submitted_ns = 0;
        for tx in run.rollup_transactions() {
            let is_users = tx.party != Party::Bridge && tx.of_people();
            all += u64::from(is_users);
            last_submitted_ns = last_submitted_ns.max(if is_users { tx.submitted_ns } else { 0 });
            waits.extend(tx.soft_ns.filter(|_| is_users).map(|ns| Some(ns - tx.submitted_ns)));
            let Some(at) = positions.get(&(tx.chain, tx.rollup)) else { continue };
            *list[*at].regions.entry(tx.region as usize).or_default() += u64::from(is_users);
            if let Some((at_ns, paid)) = tx.executed_ns.zip(tx.paid) {
                let block = blocks[*at].entry(at_ns).or_insert(Block {
                    at_ns,
                    base_fee_wei: paid.base_fee_wei,
                    ..Block::default()
                });
                block.transactions += 1;
                block.waited_ns += at_ns.saturating_sub(tx.submitted_ns);
            }
        }
        if let Some(at) = positions.get(&(0, 0)) {
            for tx in run.all_transactions().filter(|tx| tx.chain == 0) {
                *list[*at].regions.entry(tx.region as usize).or_default() += 1;
                let Some(of_l1) = tx.block.map(|block| &run.blocks[block as usize]) else { continue };
                let (at_ns, base_fee_wei) = (of_l1.published_ns, of_l1.base_fee_wei);
                let block =
                    blocks[*at].entry(at_ns).or_insert(Block { at_ns, base_fee_wei, ..Block::default() });
                block.transactions += 1;
                block.waited_ns += at_ns.saturating_sub(tx.submitted_ns);
            }
        }
        for ((venue, blocks), (chain, rollup)) in list.iter_mut().zip(blocks).zip(positions.keys()) {
            venue.blocks = blocks.into_values().collect();
            venue.users = venue.regions.values().sum::<u64>() as f64 / all.max(1) as f64;
            if let Some(view) =
                VenueView::all(run).find(|view| (view.record.chain, view.record.rollup) == (*chain, *rollup))
            {
                (venue.users, venue.liquidity) =
                    (view.record.funds_share, has_pools.then_some(view.record.liquidity_share));
            }
        }
        let l1 = run.blocks.iter().filter(|block| block.chain == 0 && !block.is_stale());
        let stages = |block: &BlockRecord| {
            [Some(block.published_ns), block.final_quantiles_ns[0].map(|ns| block.slot_start_ns + ns)]
        };
        let l1: BTreeMap<u32, [Option<u64>; 2]> = l1.map(|block| (block.slot, stages(block))).collect();
        for batch in &run.rollups.batches {
            let stages = batch.slot.and_then(|slot| l1.get(&slot)).copied().unwrap_or_default();
            positions
                .get(&(batch.chain, batch.rollup))
                .into_iter()
                .for_each(|at| list[*at].batches.push((batch.closed_ns, stages)));
        }
        let mut flows = BTreeMap::new();
        for crossing in run.rollups.crossings.iter().filter(|crossing| crossing.arrived_ns.is_some()) {
            // An economy's transfers are recorded under the L1, and count its venues.
            let key =
                |number: u32| match run.rollups.venues.get(number as usize).filter(|_| crossing.chain == 0) {
                    Some(venue) => (venue.chain, venue.rollup),
                    None => (crossing.chain, number),
                };
            if let [Some(from), Some(to)] =
                [crossing.from, crossing.to].map(|number| positions.get(&key(number)))
            {
                *flows.entry([*from, *to]).or_default() += 1;
                list[*to].arrivals += 1;
            }
        }
        let waits: Sample = waits.into_iter().collect();
        let count = fleets.iter().map(|fleet| u64::from(fleet.count)).sum();
        Self {
            list,
            count,
            flows,
            relayers: relayers(run),
            confirmed: waits.len(),
            last_submitted_ns,
            soft_p95_ns: waits.percentile(950),
        }
    }
}

/// The positions of the rollups that are shown, by chain and rollup.
fn shown(run: &RunRecord) -> BTreeMap<(u32, u32), usize> {
    let fleets = (run.model.chains.len() as u32..).zip(&run.model.rollups);
    let firsts = fleets.flat_map(|(chain, fleet)| {
        (0..fleet.count.min(SHOWN_MAX as u32)).map(move |rollup| ((chain, rollup), 0_u64))
    });
    let mut counts: BTreeMap<(u32, u32), u64> = firsts.collect();
    run.rollup_transactions().for_each(|tx| *counts.entry((tx.chain, tx.rollup)).or_default() += 1);
    let mut busiest: Vec<_> = counts.into_iter().collect();
    busiest.sort_by_key(|(key, count)| (std::cmp::Reverse(*count), *key));
    busiest.truncate(SHOWN_MAX);
    busiest.sort_unstable();
    let l1 = run.rollups.venues.iter().find(|venue| venue.chain == 0).map(|_| (0, 0));
    l1.into_iter().chain(busiest.into_iter().map(|(key, _)| key)).zip(0..).collect()
}

/// What follows the name of an L1 that is a venue.
pub const L1_SUFFIX: &str = " (L1)";

/// A rollup as its model describes it.
fn venue(run: &RunRecord, machines: &[FleetMachines], chain: u32, rollup: u32) -> Venue {
    let Some(fleet) = chain.checked_sub(run.model.chains.len() as u32) else {
        return Venue {
            name: format!("{}{L1_SUFFIX}", format::name(&run.model.chains[0].name)),
            ..Venue::default()
        };
    };
    let (rollups, machines) = (&run.model.rollups[fleet as usize], &machines[fleet as usize]);
    // The shares of very many rollups take too long to lay out.
    let liquidity = rollups
        .liquidity
        .as_ref()
        .filter(|_| rollups.count <= 10_000)
        .and_then(|liquidity| Shares::new(liquidity, rollups.count).ok());
    Venue {
        name: format::name(&if rollups.count == 1 {
            rollups.name.clone()
        } else {
            format!("{}/{rollup}", rollups.name)
        }),
        sequencer: (!rollups.is_based()).then(|| machines.sequencer(rollup)),
        followers: machines.follower_regions(rollup).collect(),
        liquidity: liquidity.map(|shares| shares.of(rollup)),
        ..Venue::default()
    }
}

fn relayers(run: &RunRecord) -> Vec<(String, Vec<(u64, f64)>)> {
    let bridges =
        run.rollups.bridges.chunk_by(|a, b| a.chain == b.chain).flat_map(|of_fleet| (0..).zip(of_fleet));
    let inventory = |(position, bridge): (u32, &BridgeRecord)| {
        let changes = run
            .rollups
            .inventories
            .iter()
            .filter(|inventory| (inventory.chain, inventory.bridge) == (bridge.chain, position));
        let available = changes
            .filter(|inventory| inventory.idle + inventory.owed > 0.0)
            .map(|inventory| (inventory.at_ns, inventory.idle / (inventory.idle + inventory.owed)));
        (format::name(&bridge.name), available.collect::<Vec<_>>())
    };
    bridges.map(inventory).filter(|(_, changes)| !changes.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_of_an_l1_is_steady_throughout_its_slot() {
        let block = |s: u64| Block { at_ns: s * 1_000_000_000, transactions: 180, ..Block::default() };
        let l1 = Venue { blocks: [12, 24].map(block).into(), ..Venue::default() };
        assert_eq!([25, 35].map(|s| l1.recent(s * 1_000_000_000).per_s), [15.0; 2]);
    }
}
