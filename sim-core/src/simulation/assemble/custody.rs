//! The network's subnets, and who keeps which columns of blobs, and of blocks or payloads.

use super::beacon::Committees;
use crate::chain::blob::{BlobPlan, COLUMNS, Sampling};
use crate::kernel::random::{Purpose, draw, uniform_below};
use crate::net::Topology;
use crate::net::subnets::Subnets;
use crate::scenario::model::Model;
use crate::scenario::population::validation_classes;

/// Peers that a node wants in a subnet where the dissemination protocol does not say.
const PEERS: u32 = 8;
/// `BALANCE_PER_ADDITIONAL_CUSTODY_GROUP`.
const ETH_PER_COLUMN: u128 = 32;

/// The first subnet of every chain's columns and attestations, and all subnets if there are any. The last ones are those of
/// blocks or payloads.
pub(super) fn subnets(
    plan: &Model,
    topology: &Topology,
    (stakes, placement): (&[u64], &[(u16, u16)]),
    committees: &[Option<Committees>],
) -> (Vec<[u32; 2]>, Option<Subnets>) {
    let sampled = |blobs: &Option<BlobPlan>| {
        blobs.clone().filter(|blobs| matches!(blobs.sampling, Sampling::Columns(_)))
    };
    let (mut first, mut keepers) = (Vec::new(), Vec::<(u32, Vec<Kept>)>::new());
    let mut count = 0;
    for (chain, committees) in plan.chains.iter().zip(committees) {
        let columns = count;
        if let Some(blobs) = sampled(&chain.blobs) {
            let custody = &blobs.custody;
            let wanted = [custody.subnets, blobs.subnets_a_node(), custody.supernodes_ppm as u32];
            let smallest_eth = chain
                .beacon
                .as_ref()
                .and_then(|own| own.data_columns)
                .map_or(0, |own| own.smallest_stake_eth);
            let seed = plan.seed ^ u64::from(count) << 32;
            keepers.push((count, kept(seed, (wanted, smallest_eth), plan, stakes, placement)));
            count += custody.subnets;
        }
        first.push([columns, count]);
        if let Some(own) = committees {
            keepers.push((count, own.subscriptions.iter().cloned().map(Kept::Some).collect()));
            count += own.candidates.len() as u32;
        }
    }
    if let Some(own) = plan.network.columns() {
        let seed = plan.seed ^ u64::from(count) << 32 ^ 1 << 62;
        let mut nodes = kept(seed, ([own.columns, own.custody, 0], 0), plan, stakes, placement);
        for chain in plan.chains.iter().filter(|_| 2 * own.custody < own.columns) {
            let classes = nodes.iter_mut().zip(validation_classes(plan, chain));
            classes.filter(|(_, by)| by.executes()).for_each(|(kept, _)| *kept = Kept::All);
        }
        keepers.push((count, nodes));
        count += own.columns;
    }
    if count == 0 {
        return (first, None);
    }
    let wanted = plan.network.gossip.mesh().map_or(PEERS, |own| own.mesh);
    let is_member = |node: u32, subnet: u32| {
        let (first, nodes) = keepers.iter().rev().find(|(first, _)| *first <= subnet).expect("some chain's");
        match &nodes[node as usize] {
            Kept::All => true,
            Kept::Some(own) => own.contains(&(subnet - first)),
        }
    };
    (first, Some(Subnets::new(plan.seed, topology, count, wanted, is_member)))
}

enum Kept {
    All,
    Some(Vec<u32>),
}

/// What every node keeps: `own` of `count` subnets, or what its stake requires if the smallest stake stands for `smallest_eth`.
/// Supernodes are those with most stake, and among equals those on the fastest uplinks.
fn kept(
    seed: u64,
    ([count, own, supernodes_ppm], smallest_eth): ([u32; 3], u64),
    plan: &Model,
    stakes: &[u64],
    placement: &[(u16, u16)],
) -> Vec<Kept> {
    let lot = |node: u32, counter: u64| draw(seed, Purpose::SUBNET, 1 << 63 | u64::from(node), counter);
    let up_bps = |node: u32| plan.nodes.hardware[usize::from(placement[node as usize].1)].0.up_bps;
    let mut ranked: Vec<u32> = (0..plan.nodes.count).collect();
    ranked.sort_by_cached_key(|node| {
        (u64::MAX - stakes[*node as usize], u64::MAX - up_bps(*node), lot(*node, u64::MAX))
    });
    let supernodes = u64::from(plan.nodes.count) * u64::from(supernodes_ppm) / 1_000_000;
    let smallest = stakes.iter().copied().filter(|stake| *stake > 0).min().unwrap_or(1);
    let mut all: Vec<Kept> = (0..plan.nodes.count)
        .map(|node| {
            let eth = u128::from(stakes[node as usize]) * u128::from(smallest_eth) / u128::from(smallest);
            let columns = (eth / ETH_PER_COLUMN).min(COLUMNS.into()) as u64;
            let own = own.max(((columns * u64::from(count) + COLUMNS / 2) / COLUMNS) as u32);
            if own >= count {
                return Kept::All;
            }
            let mut subnets: Vec<u32> = (0..count).collect();
            for place in 0..(own as usize).min(subnets.len()) {
                let left = (subnets.len() - place) as u64;
                subnets.swap(place, place + uniform_below(lot(node, place as u64), left) as usize);
            }
            subnets.truncate(own as usize);
            Kept::Some(subnets)
        })
        .collect();
    for node in ranked.into_iter().take(supernodes as usize) {
        all[node as usize] = Kept::All;
    }
    all
}
