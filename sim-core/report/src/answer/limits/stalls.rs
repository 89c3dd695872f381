//! Why a chain loses its quorum although enough stake is online: blocks that cannot be decoded, and late attestations.

use super::super::Run;
use super::super::facts::percent;
use super::LimitingParameter;
use super::chain::key;
use crate::measure::ArmSummary;
use crate::metrics;
use sim_model::consensus::beacon::Layout;
use sim_model::gossip::params::GossipPlan;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::stats::{Sample, ratio};
use sim_model::keys::units::{Duration, Factor};
use sim_model::model::Model;
use sim_model::records::format::{count, duration};
use sim_model::records::latency::Milestone;
use sim_model::records::outages::Outages;
use sim_model::records::record::{BlockRecord, Ending, RunRecord};
use sim_model::records::tally::{AtNodes, at_nodes};

/// The share of the stake that a quorum needs.
const QUORUM: f64 = 2.0 / 3.0;

/// The share of the stake that is up at a moment.
pub(super) fn online_share(record: &RunRecord, outages: &Outages, ns: u64) -> f64 {
    let down = outages.down_at(ns).map(|node| record.nodes[node as usize].stake).sum();
    1.0 - ratio(down, record.nodes.iter().map(|node| node.stake).sum())
}

/// The number of online nodes that never got a block.
fn lacking(block: &BlockRecord, nodes: AtNodes<'_>, outages: &Outages) -> u64 {
    match nodes {
        AtNodes::Rows(rows) => {
            let span_ns =
                [block.slot_start_ns, rows.iter().filter_map(|row| row.arrived_ns).max().unwrap_or(0)];
            let lacking = rows.iter().filter(|row| row.arrived_ns.is_none() && !row.censored);
            lacking.filter(|row| !outages.was_down(row.node, span_ns)).count() as u64
        }
        AtNodes::Tally(tally) => {
            let online = tally.bins.iter().filter(|bin| bin.milestone == Milestone::Arrived && bin.is_online);
            online
                .filter(|bin| bin.ns().is_none() && !bin.is_censored())
                .map(|bin| u64::from(bin.nodes))
                .sum()
        }
    }
}

/// A chain has stalled because online nodes got too few erasure-coded chunks of its blocks.
pub(super) fn undecoded_on(run: &Run<'_>, chain: usize) -> Option<LimitingParameter> {
    let (record, network) = (run.record, &run.record.model.network);
    let gossip = network.gossip_of_contents(&record.model.chains[chain].consensus);
    let GossipPlan::Coded(coded) = gossip else { return None };
    let outages = Outages::of(record);
    if record.measurement(chain).ending != Ending::Stalled
        || online_share(record, &outages, record.end_ns) < QUORUM
    {
        return None;
    }
    // The warm-up counts, because a stall may begin in it.
    let blocks = at_nodes(record).filter(|(block, _)| block.chain as usize == chain);
    let lacking: Vec<u64> = blocks.map(|(block, nodes)| lacking(block, nodes, &outages)).collect();
    let most = lacking.iter().copied().max().filter(|most| *most > 0)?;
    let of_topic = network.protocols.iter().find(|(_, protocol)| std::ptr::eq(protocol, gossip));
    let path =
        of_topic.map_or("network.gossip".to_owned(), |(topic, _)| format!("network.protocols.{topic:?}"));
    Some(LimitingParameter {
        key: format!("{path}.redundancy"),
        value: Factor(coded.redundancy_ppm).to_string(),
        shows: format!(
            "the chain stalled after {} of {} blocks could not be decoded by up to {} online nodes, which got too few \
             erasure-coded chunks",
            count(lacking.iter().filter(|nodes| **nodes > 0).count() as u64),
            count(lacking.len() as u64),
            count(most)
        ),
    })
}

pub(super) fn undecoded(run: &Run<'_>) -> Vec<LimitingParameter> {
    (0..run.record.model.chains.len()).filter_map(|chain| undecoded_on(run, chain)).collect()
}

/// The participation on the first chain, if it is too low for finality.
fn low_participation(summary: &ArmSummary) -> Option<f64> {
    metrics::PARTICIPATION_SHARE.read(summary).number().filter(|share| *share < QUORUM)
}

/// The number of attestations that a node of the first chain verifies per slot, and the time that the median node needs for them,
/// ns; `None` unless participation is low and that time is longer than the one from the attestation deadline to aggregation.
pub(crate) fn verification_overload(model: &Model, summary: &ArmSummary) -> Option<(u64, u64)> {
    low_participation(summary)?;
    let chain = model.chains.first()?;
    let (clock, epochs) = (chain.consensus.slots()?, chain.epochs()?);
    let layout = Layout::new(clock, epochs);
    let subscribed = layout.own_subnets(&epochs.attestations);
    let attestations = u64::from(layout.votes) * u64::from(subscribed) / u64::from(layout.subnets);
    let work_ns = attestations as f64 * epochs.attestations.verify_ns as f64;
    // Half of a node's cores verify.
    let classes = model.nodes.hardware.iter().map(|(class, weight)| {
        ((work_ns * 1e6 / (f64::from((class.cores / 2).max(1)) * class.speed_ppm as f64)) as u64, *weight)
    });
    let mut classes: Vec<(u64, u64)> = classes.collect();
    classes.cold_sort();
    let mut half = classes.iter().map(|(_, weight)| weight).sum::<u64>().div_ceil(2);
    let (median_ns, _) = classes.into_iter().find(|(_, weight)| {
        half = half.saturating_sub(*weight);
        half == 0
    })?;
    (median_ns > clock.aggregate_by_ns.saturating_sub(clock.attest_by_ns))
        .then_some((attestations, median_ns))
}

/// Participation is too low for finality because attestations miss their aggregation.
pub(super) fn attestations(run: &Run<'_>) -> Vec<LimitingParameter> {
    let record = run.record;
    let limit = || {
        let (participation, model) = (low_participation(run.summary)?, &record.model);
        let chain = &model.chains[0];
        let (aggregate_by_ns, measured) = (chain.consensus.slots()?.aggregate_by_ns, record.measurement(0));
        let slots = record.slots.iter().filter(|slot| slot.chain == 0 && measured.contains(slot.slot));
        let attested_ns = slots.map(|slot| slot.attested_ns[1]).collect::<Sample>().percentile(500);
        let late = format!(
            "participation is {}, because two thirds of the attestations are verified only after {}, and aggregation begins at {}",
            percent(participation),
            duration(attested_ns.filter(|ns| *ns > aggregate_by_ns)?),
            duration(aggregate_by_ns)
        );
        Some(match verification_overload(model, run.summary) {
            Some((attestations, ns)) => LimitingParameter {
                key: key(0, "chain.attestations.verify"),
                value: Duration(chain.epochs()?.attestations.verify_ns).to_string(),
                shows: format!(
                    "{late}; the median node needs {} to verify its {} attestations of a slot",
                    duration(ns),
                    count(attestations)
                ),
            },
            None => LimitingParameter {
                key: key(0, "consensus.aggregate_by"),
                value: Duration(aggregate_by_ns).to_string(),
                shows: late,
            },
        })
    };
    limit().into_iter().collect()
}
