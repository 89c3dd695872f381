//! The regions, hardware and roles of a model's nodes. All of them are drawn from the seed.
//!
//! Sequencers take over nodes of the L1, because their batchers need its blocks. Followers are further nodes outside the
//! overlay, which receive nothing but their rollup's blocks. Builders, relays and provers take over nodes too.

use crate::kernel::ids::NodeId;
use crate::kernel::math;
use crate::kernel::random::{Purpose, draw, uniform_below};
use crate::kernel::sorted::SortedSet;
use crate::model::run::StakePlan;
use crate::model::{FleetModel, Model};
use crate::net::geography::{PlacementError, assign, place_nodes};
use crate::net::params::{MachinesPlan, Role};
use crate::net::selection::Roles;
use crate::workload::params::UsersPlan;
use std::cmp::Reverse;
use std::ops::Range;

/// Entities of the placement draws.
const REGIONS: u64 = 1;
const HARDWARE: u64 = 2;
const STAKES: u64 = 3;
const RPC: u64 = 4;
const SEQUENCERS: u64 = 5;
const FOLLOWERS: u64 = 6;
const ARBITRAGEURS: u64 = 7;
const SEARCHERS: u64 = 8;
const BRIDGES: u64 = 9;
const PROVIDERS: u64 = 10;
const BLOB_SENDERS: u64 = 13;
const SERVICES: u64 = 14;

/// The attester and the relayers of a fleet's bridges are spread over this many nodes.
const BRIDGE_NODES: u32 = 16;
/// Blob transactions are submitted at this many nodes with the fastest uplinks.
const BLOB_SENDER_COUNT: u32 = 16;

/// A region and a hardware class.
type Place = (u16, u16);

/// All machines of a run.
pub struct Machines {
    /// By node, and then by follower.
    pub placement: Vec<Place>,
    /// By fleet.
    pub sequencers: Vec<Vec<NodeId>>,
    /// The nodes of the followers, by fleet.
    pub followers: Vec<Range<u32>>,
    /// By chain: its builders, relays and provers.
    pub services: Vec<[Vec<NodeId>; 3]>,
    /// The nodes before they took those roles, which change no stake.
    validators: Vec<Place>,
    /// The nodes before sequencers got their regions and hardware too. Users are where these nodes are.
    population: Vec<Place>,
}

impl Machines {
    /// Assigns machines to the fleets, among and in addition to the nodes of `population`.
    pub fn place(model: &Model, drawn: Vec<Place>) -> Result<Self, String> {
        let population = &drawn[..];
        let mut machines = Self {
            placement: population.to_vec(),
            sequencers: Vec::new(),
            followers: Vec::new(),
            services: Vec::new(),
            validators: Vec::new(),
            population: Vec::new(),
        };
        for (fleet, chain) in model.rollups.iter().zip(model.chains.len() as u64..) {
            let nodes = machines.sequencer_nodes(model, population, fleet, chain);
            for (turn, node) in nodes.iter().enumerate() {
                let place = &mut machines.placement[node.index()];
                *place = placed(model, &fleet.sequencer, turn, *place)?;
            }
            machines.sequencers.push(nodes);
            let first = machines.placement.len() as u32;
            for turn in 0..fleet.follower_machines() {
                let random = draw(model.seed, Purpose::PLACEMENT, FOLLOWERS | chain << 8, turn.into());
                let like = population[uniform_below(random, population.len() as u64) as usize];
                machines.placement.push(placed(model, &fleet.follower, turn as usize, like)?);
            }
            machines.followers.push(first..machines.placement.len() as u32);
        }
        machines.validators = machines.placement[..model.nodes.count as usize].to_vec();
        for (index, chain) in (0..).zip(&model.chains) {
            let mut roles: [Vec<NodeId>; 3] = Default::default();
            for (role, (count, service)) in
                chain.services().into_iter().enumerate().filter(|(_, (count, _))| *count > 0)
            {
                let taken = roles.iter().flatten().copied().collect();
                let is_near_stake = role == 0 && chain.bids().is_some() && service.regions.is_empty();
                roles[role] = machines.service_nodes(model, population, index, count, taken, is_near_stake);
                for (turn, node) in roles[role].iter().enumerate() {
                    let place = &mut machines.placement[node.index()];
                    *place = placed(model, &service, turn, *place)?;
                }
            }
            machines.services.push(roles);
        }
        let has_node = |region: &u16| {
            machines.placement[..model.nodes.count as usize].iter().any(|place| place.0 == *region)
        };
        if let Some(region) =
            model.rollups.iter().flat_map(|fleet| &fleet.arbitrageur_regions).find(|region| !has_node(region))
        {
            let name =
                model.network.latency.regions.get(usize::from(*region)).map_or("?", |region| &region.name);
            return Err(format!(
                "`arbitrageur_regions`: there is no node in `{name}`; raise `nodes.count`, or set `nodes.regions`"
            ));
        }
        Ok(Self { population: drawn, ..machines })
    }

    /// Nodes that have no other role, with the fastest uplink and the least stake. With `is_near_stake`, their place counts before their stake.
    fn service_nodes(
        &self,
        model: &Model,
        population: &[Place],
        chain: u64,
        count: u32,
        mut taken: SortedSet<NodeId>,
        is_near_stake: bool,
    ) -> Vec<NodeId> {
        taken.extend(self.sequencers.iter().flatten().chain(self.services.iter().flatten().flatten()));
        let stakes = stakes(model, population);
        let mut nodes: Vec<NodeId> = (0..model.nodes.count).map(NodeId).collect();
        let rank = |node: &NodeId| {
            let uplink = model.nodes.hardware[usize::from(population[node.index()].1)].0.up_bps;
            (taken.contains(node), Reverse(uplink))
        };
        nodes.sort_by_cached_key(|node| {
            let random = draw(model.seed, Purpose::PLACEMENT, SERVICES | chain << 8, node.0.into());
            (rank(node), stakes[node.index()], random)
        });
        if is_near_stake && let Some(last) = nodes.get(count as usize - 1).map(rank) {
            nodes.retain(|node| rank(node) <= last);
            return self.near_stake(model, &stakes, &nodes, count);
        }
        nodes.truncate(count as usize);
        nodes
    }

    /// Chooses among `candidates` one after the other, each where it most shortens the mean round trip from the stake to the nearest
    /// chosen node. Where that makes no difference, it takes the region with the fewest, and then the earliest candidate.
    fn near_stake(&self, model: &Model, stakes: &[u64], candidates: &[NodeId], count: u32) -> Vec<NodeId> {
        let one_way_ns = &model.network.latency.one_way_ns;
        let (regions, round_trip_ns) =
            (one_way_ns.len(), |a: usize, b: usize| one_way_ns[a][b] + one_way_ns[b][a]);
        let mut stake_in = vec![0; regions];
        for (place, stake) in self.placement.iter().zip(stakes) {
            stake_in[usize::from(place.0)] += u128::from(*stake);
        }
        let mut candidates_in = vec![Vec::new(); regions];
        for (position, node) in candidates.iter().enumerate() {
            candidates_in[usize::from(self.placement[node.index()].0)].push(position);
        }
        let (mut nearest_ns, mut chosen_in) = (vec![u64::MAX; regions], vec![0_usize; regions]);
        let next = || {
            let distance = |at: usize| -> u128 {
                let weighted =
                    |from: usize| stake_in[from] * u128::from(nearest_ns[from].min(round_trip_ns(from, at)));
                (0..regions).map(weighted).sum()
            };
            let choices = (0..regions).filter_map(|at| {
                candidates_in[at]
                    .get(chosen_in[at])
                    .map(|position| (distance(at), chosen_in[at], *position, at))
            });
            let (.., position, region) = choices.min()?;
            chosen_in[region] += 1;
            for (from, ns) in nearest_ns.iter_mut().enumerate() {
                *ns = round_trip_ns(from, region).min(*ns);
            }
            Some(candidates[position])
        };
        std::iter::from_fn(next).take(count as usize).collect()
    }

    /// Nodes that no other fleet has, with the fastest uplink and the least stake. A node that will be changed is not an RPC node,
    /// if there are others.
    fn sequencer_nodes(
        &self,
        model: &Model,
        population: &[Place],
        fleet: &FleetModel,
        chain: u64,
    ) -> Vec<NodeId> {
        let sequencer = &fleet.sequencer;
        let taken: SortedSet<NodeId> = self.sequencers.iter().flatten().copied().collect();
        let rpc_nodes: SortedSet<NodeId> = match *sequencer == MachinesPlan::default() {
            true => SortedSet::new(),
            false => rpc_nodes(model, population, &fleet.demand).into_iter().map(|(node, ..)| node).collect(),
        };
        let stakes = stakes(model, population);
        let mut nodes: Vec<NodeId> = (0..model.nodes.count).map(NodeId).collect();
        nodes.sort_by_cached_key(|node| {
            let class = &model.nodes.hardware[usize::from(population[node.index()].1)].0;
            let uplink = sequencer.hardware.is_none().then_some(class.up_bps);
            let random = draw(model.seed, Purpose::PLACEMENT, SEQUENCERS | chain << 8, node.0.into());
            (taken.contains(node), Reverse(uplink), rpc_nodes.contains(node), stakes[node.index()], random)
        });
        nodes.truncate(fleet.sequencers.max(1) as usize);
        nodes
    }

    /// Nodes drawn from those with the fastest uplink, others where there are too few.
    fn fast_nodes(&self, model: &Model, entity: u64, chain: u32, count: u32) -> Vec<NodeId> {
        let mut nodes: Vec<NodeId> = (0..if count > 0 { model.nodes.count } else { 0 }).map(NodeId).collect();
        nodes.sort_by_cached_key(|node| {
            let random = draw(model.seed, Purpose::PLACEMENT, entity | u64::from(chain) << 8, node.0.into());
            (Reverse(self.uplink_bps(model, *node)), random)
        });
        nodes.truncate(count as usize);
        nodes
    }

    fn uplink_bps(&self, model: &Model, node: NodeId) -> u64 {
        model.nodes.hardware[usize::from(self.placement[node.index()].1)].0.up_bps
    }

    /// The name of a node's hardware class before it became a builder, a relay or a prover.
    pub fn validator_class<'m>(&self, model: &'m Model, node: NodeId) -> &'m str {
        &model.nodes.hardware[usize::from(self.validators[node.index()].1)].0.name
    }

    /// The nodes at which the blob transactions of a chain are submitted.
    pub fn blob_senders(&self, model: &Model, chain: u32) -> Vec<NodeId> {
        let mut senders = self.fast_nodes(model, BLOB_SENDERS, chain, BLOB_SENDER_COUNT);
        // In a small network, not even all of those are fast.
        let median_bps = self.uplink_bps(model, senders[senders.len() / 2]);
        senders.retain(|node| self.uplink_bps(model, *node) >= median_bps);
        senders
    }

    /// The RPC nodes of some users, with the region and the relative number of users that each serves.
    pub fn rpc_nodes(&self, model: &Model, users: &UsersPlan) -> Vec<(NodeId, u32, u64)> {
        rpc_nodes(model, &self.population, users)
    }

    /// The nodes of a fleet's arbitrageurs, searchers and liquidity providers.
    pub fn traders(&self, model: &Model, chain: u32, fleet: &FleetModel) -> [Vec<NodeId>; 3] {
        let Some(trade) = fleet.market.as_ref().and(fleet.demand.trade) else { return Default::default() };
        let mut traders =
            [(ARBITRAGEURS, trade.arbitrageurs), (SEARCHERS, trade.searchers), (PROVIDERS, trade.providers)]
                .map(|(entity, count)| self.fast_nodes(model, entity, fleet.draws_as(chain), count));
        for (turn, (trader, region)) in
            traders[0].iter_mut().zip(fleet.arbitrageur_regions.iter().cycle()).enumerate()
        {
            let mut nodes = self.fast_nodes(model, ARBITRAGEURS, fleet.draws_as(chain), model.nodes.count);
            nodes.retain(|node| self.placement[node.index()].0 == *region);
            // On a sequencer's own node, it would have no latency at all.
            nodes.sort_by_key(|node| self.sequencers.iter().flatten().any(|sequencer| sequencer == node));
            let before =
                fleet.arbitrageur_regions.iter().cycle().take(turn).filter(|other| *other == region).count();
            *trader = nodes[before % nodes.len()];
        }
        traders
    }

    /// The nodes of the attester and the relayers of a fleet's bridges, which they take in turn.
    pub fn bridge_nodes(&self, model: &Model, chain: u32, fleet: &FleetModel) -> Vec<NodeId> {
        let Some(economy) = fleet.venue.and(model.economy.as_ref()) else {
            return self.fast_nodes(
                model,
                BRIDGES,
                chain,
                if fleet.bridges.is_empty() { 0 } else { BRIDGE_NODES },
            );
        };
        // The outage of a sequencer must not stop the transfers between other venues.
        let mut nodes = self.fast_nodes(model, BRIDGES, fleet.draws_as(chain), model.nodes.count);
        nodes.sort_by_key(|node| self.sequencers.iter().flatten().any(|sequencer| sequencer == node));
        nodes.truncate(if economy.bridges.is_empty() { 0 } else { BRIDGE_NODES as usize });
        nodes
    }

    /// The roles of every node and follower.
    pub fn roles(&self, model: &Model) -> Vec<Roles> {
        let mut roles = vec![Roles::default(); self.placement.len()];
        let mut give =
            |role: Role, nodes: &[NodeId]| nodes.iter().for_each(|node| roles[node.index()].insert(role));
        let rpc_nodes =
            |users| self.rpc_nodes(model, users).into_iter().map(|(node, ..)| node).collect::<Vec<_>>();
        for ((index, chain), [builders, relays, provers]) in (0..).zip(&model.chains).zip(&self.services) {
            give(Role::Builder, builders);
            give(Role::Relay, relays);
            give(Role::Prover, provers);
            if let Some(users) = chain.workload.users().filter(|_| chain.consensus.executes()) {
                give(Role::Rpc, &rpc_nodes(users));
            }
            if chain.blobs.is_some() && chain.beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some())
            {
                give(Role::Rpc, &self.blob_senders(model, index));
            }
        }
        for (position, fleet) in model.rollups.iter().enumerate() {
            let index = (model.chains.len() + position) as u32;
            give(Role::Sequencer, &self.sequencers[position]);
            give(Role::Follower, &self.followers[position].clone().map(NodeId).collect::<Vec<_>>());
            give(Role::Rpc, &rpc_nodes(&fleet.demand));
            give(Role::Bridge, &self.bridge_nodes(model, index, fleet));
            give(Role::Trader, &self.traders(model, index, fleet).concat());
        }
        roles
    }

    /// The stake of every node. Sequencers have none, unless that would leave the L1 without any.
    pub fn stakes(&self, model: &Model) -> Vec<u64> {
        let nodes = &self.validators[..];
        let fleets = model.rollups.iter().zip(&self.sequencers).filter(|(fleet, _)| model.unstakes(fleet));
        let unstaked: SortedSet<usize> =
            fleets.flat_map(|(_, nodes)| nodes).map(|node| node.index()).collect();
        let all = stakes(model, nodes);
        if unstaked.is_empty() {
            return all;
        }
        let validators = || (0..nodes.len()).filter(|node| !unstaked.contains(node));
        let kept: Vec<u64> = match &model.nodes.stake {
            // The other nodes of a class hold all of its share.
            StakePlan::ByHardware(shares) => {
                by_hardware(model, shares, &validators().map(|node| nodes[node]).collect::<Vec<_>>())
            }
            _ => validators().map(|node| all[node]).collect(),
        };
        let mut stakes = vec![0; nodes.len()];
        validators().zip(kept).for_each(|(node, stake)| stakes[node] = stake);
        if stakes.iter().all(|stake| *stake == 0) { all } else { stakes }
    }
}

/// The place of the machine with this turn in its role, if the model specifies one; otherwise `drawn`.
fn placed(model: &Model, machines: &MachinesPlan, turn: usize, drawn: Place) -> Result<Place, String> {
    let region = turn.checked_rem(machines.regions.len()).map_or(drawn.0, |turn| machines.regions[turn]);
    if usize::from(region) >= model.network.latency.regions.len() {
        return Err(format!("the latency table has no region {region} for machines with a role"));
    }
    let Some(class) = &machines.hardware else { return Ok((region, drawn.1)) };
    let missing = || format!("`nodes.hardware` lacks the class `{}` of machines with a role", class.name);
    Ok((region, model.nodes.class_named(&class.name).ok_or_else(missing)? as u16))
}

/// (region, hardware class) of every node.
pub fn place(model: &Model) -> Result<Vec<Place>, PlacementError> {
    let count = model.nodes.count;
    let draws = |entity: u64| move |k: u64| draw(model.seed, Purpose::PLACEMENT, entity, k);
    let placed = model.nodes.placed.as_ref();
    let regions: Vec<u16> = match placed.filter(|table| !table.regions.is_empty()) {
        Some(table) => table.regions.to_vec(),
        None => {
            let drawn = place_nodes(&model.nodes.region_weights, count, draws(REGIONS))?;
            drawn.into_iter().map(|region| region as u16).collect()
        }
    };
    if let Some(table) = placed.filter(|table| !table.classes.is_empty()) {
        return Ok(regions.into_iter().zip(table.classes.iter().copied()).collect());
    }
    let weights: Vec<u64> = model.nodes.hardware.iter().map(|(_, w)| *w).collect();
    let mut classes = assign(&weights, count, draws(HARDWARE))?;
    for (region, weights) in &model.nodes.hardware_by_region {
        let here: Vec<usize> = (0..regions.len()).filter(|n| usize::from(regions[*n]) == *region).collect();
        let drawn = assign(weights, here.len() as u32, draws(HARDWARE ^ (*region as u64 + 1) << 8))?;
        here.into_iter().zip(drawn).for_each(|(node, class)| classes[node] = class);
    }
    Ok(regions.into_iter().zip(classes).map(|(region, class)| (region, class as u16)).collect())
}

/// Stake of every node, before sequencers give up theirs.
fn stakes(model: &Model, placement: &[(u16, u16)]) -> Vec<u64> {
    let count = model.nodes.count as usize;
    match &model.nodes.stake {
        StakePlan::Equal => vec![1; count],
        StakePlan::Given(list) => list.iter().copied().cycle().take(count).collect(),
        StakePlan::ByHardware(shares) => by_hardware(model, shares, placement),
        StakePlan::Zipf { exponent_ppm } => {
            let exponent = *exponent_ppm as f64 / 1e6;
            let mut ranks: Vec<u64> = (1..=count as u64).collect();
            for i in (1..ranks.len()).rev() {
                let j = uniform_below(draw(model.seed, Purpose::PLACEMENT, STAKES, i as u64), i as u64 + 1);
                ranks.swap(i, j as usize);
            }
            let stake = |rank: u64| (1e9 * math::pow(rank as f64, -exponent)).max(1.0) as u64;
            ranks.into_iter().map(stake).collect()
        }
    }
}

/// Stake of every node where classes have shares of it.
fn by_hardware(model: &Model, shares: &[(String, u64)], placement: &[(u16, u16)]) -> Vec<u64> {
    /// The total stake, large enough that each node's is an integer.
    const WHOLE: u64 = 1 << 50;
    let share = |class: u16| {
        let name = &model.nodes.hardware[usize::from(class)].0.name;
        shares.iter().find(|(class_name, _)| class_name == name).map(|(_, share)| *share)
    };
    // Several clients make several classes of one name.
    let first = |class: u16| {
        let name = |at: u16| &model.nodes.hardware[usize::from(at)].0.name;
        (0..class).find(|other| name(*other) == name(class)).unwrap_or(class)
    };
    let first: Vec<u16> = (0..model.nodes.hardware.len() as u16).map(first).collect();
    let mut nodes = vec![0_u64; model.nodes.hardware.len()];
    placement.iter().for_each(|(_, class)| nodes[usize::from(first[usize::from(*class)])] += 1);
    let present = (0..nodes.len() as u16).filter(|class| nodes[usize::from(*class)] > 0);
    let named: Vec<(u64, u64)> =
        present.filter_map(|class| Some((share(class)?, nodes[usize::from(class)]))).collect();
    let (whole, holders) = named.iter().fold((0, 0), |sum, class| (sum.0 + class.0, sum.1 + class.1));
    if whole == 0 {
        return vec![1; placement.len()];
    }
    // The named classes hold stake in proportion to their node count, and the others hold the rest.
    let part = |share: u64, among: u64| {
        let all = u128::from(WHOLE) * u128::from(holders) / placement.len() as u128;
        (all * u128::from(share) / (u128::from(whole) * u128::from(among))) as u64
    };
    let stake_of = |class: u16| {
        share(class).map_or(part(whole, holders), |class_share| part(class_share, nodes[usize::from(class)]))
    };
    placement.iter().map(|(_, class)| stake_of(first[usize::from(*class)])).collect()
}

/// RPC nodes of every region, with the region and the relative number of users each serves.
fn rpc_nodes(model: &Model, placement: &[(u16, u16)], users: &UsersPlan) -> Vec<(NodeId, u32, u64)> {
    let regions = placement.iter().map(|(r, _)| *r).max().unwrap_or(0);
    let mut chosen = Vec::new();
    for region in 0..=regions {
        let mut here: Vec<u32> =
            (0..model.nodes.count).filter(|n| placement[*n as usize].0 == region).collect();
        let population = here.len() as u64;
        here.sort_by_cached_key(|n| draw(model.seed, Purpose::PLACEMENT, RPC, u64::from(*n)));
        here.truncate(users.rpc_nodes_per_region.max(1) as usize);
        let share = |i: usize| {
            population * (i as u64 + 1) / here.len() as u64 - population * i as u64 / here.len() as u64
        };
        let entries = here.iter().enumerate().map(|(i, n)| (NodeId(*n), u32::from(region), share(i)));
        chosen.extend(entries.filter(|(_, _, weight)| *weight > 0));
    }
    chosen
}
