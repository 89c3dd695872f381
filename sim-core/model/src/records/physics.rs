//! The distance of blocks from their physical lower bound.
//!
//! **Definition.** For every measured canonical block, the minimum time after which two thirds of the observed stake can have executed
//! it, with the run's own machines, links and locations: light in fibre along the great circle from the proposer; the block's bytes
//! once over the proposer's uplink and the node's downlink, or over all uplinks together for all these nodes; the block's work spread
//! over all cores, or its longest transaction, at the speed that the node's host had for this block. It is compared with the actual
//! time at the node that the [`verdict`](super::verdict) uses. For finality, one vote of every node travels straight to every other at
//! the speed of light; nodes vote as early as they may, and half of them must receive a quorum.
//!
//! **Leaves out.** That execution could begin before the last byte is there, so a protocol that did so could come below
//! this bound. The state root is taken to be as parallel as the rest. Machines with fewer cores than the reference are taken
//! to use theirs as efficiently. Where latencies are set below those of light, the scenario's apply. There is no bound
//! where payloads follow their blocks, with the mechanisms of the preset `mainnet`, or where interventions change a run.
//!
//! **Source.** The bytes: the fluid bound of Kumar and Ross, "Peer-assisted file distribution" (2006). The cores: Graham's
//! bounds. **Checked against** closed forms and runs that come close to them (`tests/it/physics.rs`).

use super::record::{BlockRecord, Resource, RunRecord};
use super::rows::counts;
use super::tally::{AtNodes, at_nodes};
use crate::execution::params::Pipeline;
use crate::model::Model;
use crate::net::geography::{FIBRE_NS_PER_M, great_circle_m};
use crate::net::params::HardwareClass;
use serde::{Deserialize, Serialize};

/// The actual times of blocks and their lower bounds, on average over the measured canonical blocks.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Physics {
    /// Blocks compared.
    pub blocks: u64,
    /// Slot start until two thirds of the stake have executed the block, ns.
    pub took_ns: f64,
    /// Its lower bound, ns.
    pub least_ns: f64,
    /// `took_ns` by resource, in the order of `Resource::ALL`.
    pub took_by_ns: [f64; 5],
    /// `least_ns` by resource, in the same order.
    pub least_by_ns: [f64; 5],
    /// Slot start until half of the nodes hold the block final, ns; `None` where nobody votes, or it was not reached.
    pub final_ns: Option<f64>,
    /// Its lower bound, ns.
    pub least_final_ns: Option<f64>,
}

impl Physics {
    /// The actual time over its lower bound; `None` if the bound is zero.
    pub fn ratio(&self) -> Option<f64> {
        (self.least_ns > 0.0).then(|| self.took_ns / self.least_ns)
    }
}

/// The minimum times of a block at a node, ns, by resource.
type Terms = [u64; 5];

#[inline]
fn total(terms: &Terms) -> u64 {
    terms.iter().sum()
}

/// The lower bounds of one block.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Bound {
    /// Until two thirds of the stake have executed it, ns by resource.
    pub verified_ns: Terms,
    /// Until half of the nodes hold it final, ns; `None` where nobody votes, or it was not reached.
    pub final_ns: Option<u64>,
}

/// Compares a run with its bound; `None` where there is none, or no block.
pub fn physics(record: &RunRecord) -> Option<Physics> {
    let sites = record.nodes.iter().map(|node| (node.region as usize, node.class as usize, node.stake));
    let network = Network::new(record.model.clone(), sites);
    let mut sum = Physics::default();
    let (mut finals, mut votes) = ([0.0; 2], 0_u64);
    for (block, nodes) in at_nodes(record).filter(|(block, _)| counts(block)) {
        if !has_bound(&network.model, block) {
            return None;
        }
        let Some(took) = nodes.closing_ns(record) else { continue };
        let least = match nodes {
            AtNodes::Rows(rows) => network.bound(block, rows.iter().map(|row| (row.node, row.executing_ns))),
            AtNodes::Tally(tally) => tally.bound,
        }?;
        sum.blocks += 1;
        for (resource, (took_ns, least_ns)) in took.into_iter().zip(least.verified_ns).enumerate() {
            sum.took_by_ns[resource] += took_ns as f64;
            sum.least_by_ns[resource] += least_ns as f64;
        }
        if let Some((final_ns, least_ns)) = block.final_quantiles_ns[0].zip(least.final_ns) {
            votes += 1;
            finals[0] += final_ns as f64;
            finals[1] += least_ns as f64;
        }
    }
    if sum.blocks == 0 {
        return None;
    }
    let mean = |ns: f64| ns / sum.blocks as f64;
    sum.took_by_ns = sum.took_by_ns.map(mean);
    sum.least_by_ns = sum.least_by_ns.map(mean);
    (sum.took_ns, sum.least_ns) = (sum.took_by_ns.iter().sum(), sum.least_by_ns.iter().sum());
    if votes > 0 {
        let [took, least] = finals.map(|ns| ns / votes as f64);
        (sum.final_ns, sum.least_final_ns) = (Some(took), Some(least));
    }
    Some(sum)
}

/// A node, and the minimum times of a block there.
struct Reached {
    region: usize,
    /// Its weight: stake, or 1 where nobody observed has any.
    weight: u128,
    terms: Terms,
}

fn has_bound(model: &Model, block: &BlockRecord) -> bool {
    model.chains.get(block.chain as usize).is_some_and(|chain| model.has_lower_bound(chain))
}

/// Where a node is, what it runs on, and its stake.
pub(crate) struct NodeProfile {
    region: u32,
    class: u32,
    pub stake: u64,
}

/// What all blocks of a run share.
pub(crate) struct Network {
    pub model: Model,
    pub nodes: Vec<NodeProfile>,
    /// Minimum latency between regions, ns.
    light_ns: Vec<Vec<u64>>,
    /// All uplinks together, bit/s.
    uplinks_bps: u128,
}

impl Network {
    /// The network of nodes with these regions, hardware classes and stakes.
    pub fn new(model: Model, nodes: impl Iterator<Item = (usize, usize, u64)>) -> Self {
        let site = |(region, class, stake): (usize, usize, u64)| NodeProfile {
            region: region as u32,
            class: class as u32,
            stake,
        };
        let nodes: Vec<NodeProfile> = nodes.map(site).collect();
        let regions = &model.network.latency.regions;
        let scaled = |ns: u64| {
            let part =
                u128::from(model.network.latency_scale_ppm) * u128::from(model.network.jitter.floor_ppm);
            (u128::from(ns) * part / 1_000_000_000_000) as u64
        };
        let between = |from: usize, to: usize| {
            let light_ns = great_circle_m(&regions[from], &regions[to]) * FIBRE_NS_PER_M;
            light_ns.min(scaled(model.network.latency.one_way_ns[from][to]))
        };
        let all = 0..regions.len();
        let light_ns = all.clone().map(|from| all.clone().map(|to| between(from, to)).collect()).collect();
        let uplinks_bps = nodes.iter().map(|node| u128::from(link_bps(&model, node.class)[0])).sum();
        Self { model, nodes, light_ns, uplinks_bps }
    }

    /// The bounds of a block, given the number of each observed node and the time for which it executed the block, ns.
    pub fn bound(
        &self,
        block: &BlockRecord,
        observed: impl Iterator<Item = (u32, u64)> + Clone,
    ) -> Option<Bound> {
        let chain = self.model.chains.get(block.chain as usize).filter(|_| has_bound(&self.model, block))?;
        let nodes = self.reached(block, observed);
        let is_final = chain.consensus.votes_by_ns().is_some() && block.final_quantiles_ns[0].is_some();
        let executes = chain.execution.pipeline == Pipeline::BeforeVoting;
        Some(Bound {
            verified_ns: self.least(block, &nodes),
            final_ns: is_final.then(|| self.least_final_ns(&nodes, executes)),
        })
    }

    /// The minimum times of a block at its observed nodes.
    fn reached(
        &self,
        block: &BlockRecord,
        observed: impl Iterator<Item = (u32, u64)> + Clone,
    ) -> Vec<Reached> {
        let model = &self.model;
        let has_stake = observed.clone().any(|(number, _)| self.nodes[number as usize].stake > 0);
        // The same for all ideal machines of a class; some may not have executed the block.
        let mut executing_ns = vec![0; model.nodes.hardware.len()];
        for (number, own_ns) in observed.clone() {
            if let Some(longest) = executing_ns.get_mut(self.nodes[number as usize].class as usize) {
                *longest = own_ns.max(*longest);
            }
        }
        let proposer = &self.nodes[block.proposer as usize];
        let up_bps = link_bps(model, proposer.class)[0];
        let is_ideal = model.host.is_ideal();
        let reached = |(number, own_ns): (u32, u64)| {
            let node = &self.nodes[number as usize];
            let mut terms = Terms::default();
            if number != block.proposer {
                let (up_ns, down_ns) = (
                    transmission_ns(block.size_bytes, up_bps),
                    transmission_ns(block.size_bytes, link_bps(model, node.class)[1]),
                );
                let line = if up_ns >= down_ns { Resource::Uplink } else { Resource::Downlink };
                terms[line as usize] = up_ns.max(down_ns);
                terms[Resource::Latency as usize] =
                    self.light_ns[proposer.region as usize][node.region as usize];
                if model.chains[block.chain as usize].consensus.executes() {
                    let class = node.class as usize;
                    let ns = if is_ideal { executing_ns.get(class).copied().unwrap_or(0) } else { own_ns };
                    terms[Resource::Execution as usize] = ideal_execution_ns(model, block, class, ns);
                }
            }
            let weight = if has_stake { u128::from(node.stake) } else { 1 };
            Reached { region: node.region as usize, weight, terms }
        };
        observed.map(reached).collect()
    }

    /// The minimum times at the node that completes two thirds of the stake.
    fn least(&self, block: &BlockRecord, nodes: &[Reached]) -> Terms {
        let mut order: Vec<&Reached> = nodes.iter().collect();
        order.sort_by_key(|node| total(&node.terms));
        let all: u128 = order.iter().map(|node| node.weight).sum();
        let mut sum = 0;
        let last = order.iter().position(|node| {
            sum += node.weight;
            sum * 3 >= all * 2
        });
        let Some(last) = last else { return Terms::default() };
        let terms = order[last].terms;
        // However they are chosen, the fewest nodes with this much stake need a copy each, except for the proposer. The last of these
        // copies is executed after it arrives.
        let mut weights: Vec<u128> = nodes.iter().map(|node| node.weight).collect();
        weights.sort_unstable_by(|a, b| b.cmp(a));
        let mut sum = 0;
        let reaches = |weight: &u128| {
            sum += weight;
            sum * 3 >= all * 2
        };
        let copies = weights.iter().position(reaches).unwrap_or(0) as u128;
        let bits = u128::from(block.size_bytes) * 8 * copies;
        let execution = Resource::Execution as usize;
        let others = nodes.iter().filter(|node| total(&node.terms) > 0);
        let mut together = Terms::default();
        together[Resource::Uplink as usize] = (bits * 1_000_000_000 / self.uplinks_bps.max(1)) as u64;
        together[execution] = others.map(|node| node.terms[execution]).min().unwrap_or(0);
        if total(&together) > total(&terms) { together } else { terms }
    }

    /// When half of the nodes can know of the votes of two thirds of the stake, ns after the slot's start.
    fn least_final_ns(&self, nodes: &[Reached], executes: bool) -> u64 {
        let votes_ns = |node: &Reached| {
            total(&node.terms) - if executes { 0 } else { node.terms[Resource::Execution as usize] }
        };
        let all: u128 = nodes.iter().map(|node| node.weight).sum();
        let known_ns = |region: usize| {
            let mut votes: Vec<(u64, u128)> = nodes
                .iter()
                .filter(|node| node.weight > 0)
                .map(|node| (votes_ns(node) + self.light_ns[node.region][region], node.weight))
                .collect();
            votes.sort_unstable();
            let mut sum = 0;
            let last = votes.iter().find(|(_, weight)| {
                sum += weight;
                sum * 3 >= all * 2
            });
            last.map_or(0, |(ns, _)| *ns)
        };
        let mut by_region = vec![None; self.light_ns.len()];
        let mut times: Vec<u64> = nodes
            .iter()
            .map(|node| *by_region[node.region].get_or_insert_with(|| known_ns(node.region)))
            .collect();
        times.sort_unstable();
        times.get((times.len() / 2).saturating_sub(1)).copied().unwrap_or(0)
    }
}

/// Uplink and downlink of a class, bit/s.
fn link_bps(model: &Model, class: u32) -> [u64; 2] {
    let scaled =
        |bps: u64| (u128::from(bps) * u128::from(model.network.bandwidth_scale_ppm) / 1_000_000) as u64;
    let class: Option<&HardwareClass> = model.nodes.hardware.get(class as usize).map(|(class, _)| class);
    class.map_or([0; 2], |class| [scaled(class.up_bps), scaled(class.down_bps)])
}

/// The time to transmit bytes over a link, ns.
fn transmission_ns(bytes: u64, bps: u64) -> u64 {
    (u128::from(bytes) * 8_000_000_000 / u128::from(bps.max(1))) as u64
}

/// A machine's time for a block with all its cores always busy, given its actual time, ns.
fn ideal_execution_ns(model: &Model, block: &BlockRecord, class: usize, executing_ns: u64) -> u64 {
    let (execution, configured) = (&block.execution, &model.chains[block.chain as usize].execution);
    let cores = configured.cores.or_else(|| model.nodes.hardware.get(class).map(|(class, _)| class.cores));
    let cores = cores.unwrap_or(1).max(execution.cores).max(1);
    // Under a profile that follows the trie, even `Serial` uses several cores.
    let counted = execution
        .stages
        .and_then(|stages| Some((stages.state?.cpu_ns, stages.total_ns() - stages.writing_ns)));
    let (work_ns, scheduled_ns) = counted.unwrap_or((execution.serial_ns, execution.scheduled_ns));
    let ideal_ns = (work_ns / u64::from(cores)).max(execution.longest_transaction_ns);
    let scheduled_ns = scheduled_ns.max(1);
    (u128::from(executing_ns) * u128::from(ideal_ns.min(scheduled_ns)) / u128::from(scheduled_ns)) as u64
}
