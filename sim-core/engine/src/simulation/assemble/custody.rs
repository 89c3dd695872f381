//! The network's subnets, and who keeps which columns of blobs, and of blocks or payloads.

use super::beacon::Committees;
use crate::net::Topology;
use crate::net::subnets::Subnets;
use sim_model::chain::blob::{BlobPlan, COLUMNS, Sampling};
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use sim_model::model::Model;
use sim_model::model::population::validation_classes;

/// Peers that a node wants in a subnet where the dissemination protocol does not specify it.
const PEERS: u32 = 8;
/// `BALANCE_PER_ADDITIONAL_CUSTODY_GROUP`.
const ETH_PER_COLUMN: u128 = 32;

/// The first subnet of every chain's columns and attestations, and all subnets if there are any. The last ones are those of
/// blocks or payloads.
pub(super) fn subnets(
    model: &Model,
    topology: &Topology,
    stakes: &[u64],
    placement: &[(u16, u16)],
    committees: &[Option<Committees>],
) -> (Vec<[u32; 2]>, Option<Subnets>) {
    let sampled = |blobs: &Option<BlobPlan>| {
        blobs.clone().filter(|blobs| matches!(blobs.sampling, Sampling::Columns(_)))
    };
    let (mut first, mut keepers) = (Vec::new(), Vec::<(u32, Vec<Custody>)>::new());
    let mut count = 0;
    for (chain, committees) in model.chains.iter().zip(committees) {
        let columns = count;
        if let Some(blobs) = sampled(&chain.blobs) {
            let custody = &blobs.custody;
            let wanted = [custody.subnets, blobs.subnets_a_node(), custody.supernodes_ppm as u32];
            let smallest_eth = chain
                .beacon
                .as_ref()
                .and_then(|beacon| beacon.data_columns)
                .map_or(0, |columns| columns.smallest_stake_eth);
            let seed = model.seed ^ u64::from(count) << 32;
            keepers.push((count, kept(seed, wanted, smallest_eth, model, stakes, placement)));
            count += custody.subnets;
        }
        first.push([columns, count]);
        if let Some(committees) = committees {
            keepers.push((count, committees.subscriptions.iter().cloned().map(Custody::Some).collect()));
            count += committees.candidates.len() as u32;
        }
    }
    if let Some(gossip) = model.network.columns() {
        let seed = model.seed ^ u64::from(count) << 32 ^ 1 << 62;
        let mut nodes = kept(seed, [gossip.columns, gossip.custody, 0], 0, model, stakes, placement);
        for chain in model.chains.iter().filter(|_| 2 * gossip.custody < gossip.columns) {
            let classes = nodes.iter_mut().zip(validation_classes(model, chain));
            classes.filter(|(_, by)| by.executes()).for_each(|(kept, _)| *kept = Custody::All);
        }
        keepers.push((count, nodes));
        count += gossip.columns;
    }
    if count == 0 {
        return (first, None);
    }
    let wanted = model.network.gossip.mesh().map_or(PEERS, |gossipsub| gossipsub.mesh);
    let is_member = |node: u32, subnet: u32| {
        let (first, nodes) = keepers.iter().rev().find(|(first, _)| *first <= subnet).expect("some chain's");
        match &nodes[node as usize] {
            Custody::All => true,
            Custody::Some(subnets) => subnets.contains(&(subnet - first)),
        }
    };
    (first, Some(Subnets::new(model.seed, topology, count, wanted, is_member)))
}

enum Custody {
    All,
    Some(Vec<u32>),
}

/// What every node keeps: `per_node` of `count` subnets, or what its stake requires if the smallest stake stands for `smallest_eth`.
/// Supernodes are those with most stake, and among equals those on the fastest uplinks.
fn kept(
    seed: u64,
    [count, per_node, supernodes_ppm]: [u32; 3],
    smallest_eth: u64,
    model: &Model,
    stakes: &[u64],
    placement: &[(u16, u16)],
) -> Vec<Custody> {
    let lot = |node: u32, counter: u64| draw(seed, Purpose::SUBNET, 1 << 63 | u64::from(node), counter);
    let up_bps = |node: u32| model.nodes.hardware[usize::from(placement[node as usize].1)].0.up_bps;
    let mut ranked: Vec<u32> = (0..model.nodes.count).collect();
    ranked.sort_by_cached_key(|node| {
        (u64::MAX - stakes[*node as usize], u64::MAX - up_bps(*node), lot(*node, u64::MAX))
    });
    let supernodes = u64::from(model.nodes.count) * u64::from(supernodes_ppm) / 1_000_000;
    let smallest = stakes.iter().copied().filter(|stake| *stake > 0).min().unwrap_or(1);
    let mut all: Vec<Custody> = (0..model.nodes.count)
        .map(|node| {
            let eth = u128::from(stakes[node as usize]) * u128::from(smallest_eth) / u128::from(smallest);
            let columns = (eth / ETH_PER_COLUMN).min(COLUMNS.into()) as u64;
            let required = per_node.max(((columns * u64::from(count) + COLUMNS / 2) / COLUMNS) as u32);
            if required >= count {
                return Custody::All;
            }
            let mut subnets: Vec<u32> = (0..count).collect();
            for place in 0..(required as usize).min(subnets.len()) {
                let left = (subnets.len() - place) as u64;
                subnets.swap(place, place + uniform_below(lot(node, place as u64), left) as usize);
            }
            subnets.truncate(required as usize);
            Custody::Some(subnets)
        })
        .collect();
    for node in ranked.into_iter().take(supernodes as usize) {
        all[node as usize] = Custody::All;
    }
    all
}
