//! Distributions of the times until nodes and users have blocks, with what is missing from them and why.
//!
//! Stale blocks count. They are usually the slow ones, so leaving them out would make an overloaded network look fast.

use super::histogram::Histogram;
use super::outages::Outages;
use super::record::{BlockRecord, Ending, NodeBlockRecord, RunRecord, TransactionRecord};
use super::rows::is_broadcast;
use super::tally::BlockTally;
use super::verdict::groups;
use crate::kernel::stats::{Distribution, Sample};
use crate::model::{ChainModel, Model};
use serde::{Deserialize, Serialize};

/// How far a block has got at a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Milestone {
    /// The block has arrived.
    Arrived,
    /// The node has accepted it.
    Accepted,
    /// The node has verified it.
    Verified,
    /// It is final at the node.
    Final,
}

impl Milestone {
    /// All milestones, in order.
    pub const ALL: [Self; 4] = [Self::Arrived, Self::Accepted, Self::Verified, Self::Final];

    /// Its name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Arrived => "arrived",
            Self::Accepted => "accepted",
            Self::Verified => "verified",
            Self::Final => "final",
        }
    }

    /// Whether a `Broadcast` chain lacks it.
    pub fn needs_consensus(self) -> bool {
        matches!(self, Self::Accepted | Self::Final)
    }

    /// When a node reached it, ns. Unless its chain `executes`, a block counts as verified on arrival.
    pub fn at_ns(self, row: &NodeBlockRecord, executes: bool) -> Option<u64> {
        match self {
            Self::Verified if executes => row.verified_ns,
            Self::Arrived | Self::Verified => row.arrived_ns,
            Self::Accepted => row.accepted_ns,
            Self::Final => row.final_ns,
        }
    }
}

/// Whether a block enters the latencies: the measured ones do, stale ones included.
pub fn is_timed(record: &RunRecord, block: &BlockRecord) -> bool {
    block.measured && (block.canonical || !record.measurement(block.chain as usize).omits_stale_blocks)
}

/// Whether most nodes rightly never executed a block: it is not canonical, so the moment of its execution did not come.
fn is_spared(model: &Model, block: &BlockRecord) -> bool {
    let waits = |chain: &ChainModel| chain.execution.pipeline.follows_consensus();
    !block.canonical
        && block.verified_quantiles_ns[0].is_none()
        && model.chains.get(block.chain as usize).is_some_and(waits)
}

/// The rows of the blocks behind the latency percentiles, with their blocks. If [`RunRecord::observed_every`] is above 1, they
/// are a sample.
pub fn timed_node_blocks(record: &RunRecord) -> impl Iterator<Item = (&NodeBlockRecord, &BlockRecord)> {
    record.node_blocks.iter().filter_map(|nb| {
        let block = record.blocks.get(nb.block as usize)?;
        is_timed(record, block).then_some((nb, block))
    })
}

/// The distribution of durations, each with whether it is censored if it is missing.
fn distribution(durations: impl Iterator<Item = (Option<u64>, bool)>) -> Distribution {
    let mut censored = 0;
    let counted = durations.map(|(ns, is_censored)| {
        censored += u64::from(ns.is_none() && is_censored);
        ns
    });
    let sample: Sample = counted.collect();
    Distribution { censored, ..sample.distribution() }
}

/// Whether a chain has epochs and its run does not wait for them.
pub fn stops_early(model: &Model, chain: u32) -> bool {
    model
        .chains
        .get(chain as usize)
        .and_then(|chain_model| chain_model.epochs())
        .is_some_and(|epochs| !epochs.until_final)
}

/// Whether the run ended while a node could still expect a block to become final.
pub(crate) fn awaits_finality(model: &Model, block: &BlockRecord, row: &NodeBlockRecord) -> bool {
    row.censored || row.accepted_ns.is_some() && stops_early(model, block.chain)
}

/// Where a run does not wait for finality, its censored times are not the long ones but the recent ones. Ranking them last
/// would overstate the percentiles.
pub fn without_percentiles_if_censored(times: Distribution) -> Distribution {
    let Distribution { samples, missing, censored, .. } = times;
    if censored > 0 { Distribution { samples, missing, censored, ..Distribution::default() } } else { times }
}

/// The latencies of blocks at the nodes that were online.
#[derive(Clone, Debug, PartialEq)]
pub struct OnlineLatencies {
    /// The times until blocks arrived.
    pub arrived: Distribution,
    /// The times until they were verified.
    pub verified: Distribution,
    /// The times until they were final.
    pub finalised: Distribution,
}

/// Times from the start of a slot, over the blocks of one chain or of all.
#[derive(Clone, Copy)]
pub struct Latencies<'a> {
    /// The run.
    pub record: &'a RunRecord,
    /// The only chain that counts; `None` for all.
    pub chain: Option<u32>,
}

/// A block that enters the latencies of a milestone.
struct Timed<'a> {
    block: &'a BlockRecord,
    index: usize,
    /// The block whose times are used for it: itself, except that a stale block counts until the next canonical one was final,
    /// which settles its slot. A leader that lags can start its view after later ones, and those do not count as next.
    source: Option<usize>,
    /// Whether a missing time can be censored. Finality that has stalled is not.
    may_be_censored: bool,
}

impl<'a> Latencies<'a> {
    /// The times until a milestone at all nodes.
    pub fn until(self, milestone: Milestone) -> Distribution {
        self.among(milestone, None)
    }

    /// The times at the online nodes; `None` if no node was down. A node is online for a block if it was up from the slot's
    /// start until it reached the milestone or, if it never did, until the last node that did.
    pub fn online(self) -> Option<OnlineLatencies> {
        let outages = Some(Outages::of(self.record)).filter(|outages| !outages.is_empty())?;
        let [arrived, verified, finalised] = [Milestone::Arrived, Milestone::Verified, Milestone::Final]
            .map(|milestone| self.among(milestone, Some(&outages)));
        Some(OnlineLatencies { arrived, verified, finalised })
    }

    /// Leaves out the nodes that `outages` took down.
    fn among(self, milestone: Milestone, outages: Option<&Outages>) -> Distribution {
        let times = match &self.record.streamed.tallies[..] {
            [] => self.of_rows(milestone, outages),
            tallies => self.of_tallies(tallies, milestone, outages.is_some()),
        };
        if milestone == Milestone::Final { self.of_finality(times, |_| true) } else { times }
    }

    fn timed(self, milestone: Milestone) -> Vec<Timed<'a>> {
        let (record, is_final) = (self.record, milestone == Milestone::Final);
        // The chain's canonical blocks from this one on, the last one first.
        let (mut timed, mut later) = (Vec::new(), Vec::<usize>::new());
        for (index, block) in record.blocks.iter().enumerate().rev() {
            if later.last().is_some_and(|at| record.blocks[*at].chain != block.chain) {
                later.clear();
            }
            later.extend(block.canonical.then_some(index));
            let applies = !(milestone.needs_consensus() && is_broadcast(record, block.chain));
            let applies = applies && !(milestone == Milestone::Verified && is_spared(&record.model, block));
            if applies && is_timed(record, block) && self.chain.is_none_or(|chain| chain == block.chain) {
                let has_stalled = record.measurement(block.chain as usize).ending == Ending::Stalled;
                let is_next = |at: &usize| record.blocks[*at].slot_start_ns >= block.slot_start_ns;
                let source = if is_final { later.iter().copied().rfind(is_next) } else { Some(index) };
                timed.push(Timed { block, index, source, may_be_censored: !(is_final && has_stalled) });
            }
        }
        timed
    }

    fn of_rows(self, milestone: Milestone, outages: Option<&Outages>) -> Distribution {
        let (record, model) = (self.record, &self.record.model);
        let mut rows: Vec<&[NodeBlockRecord]> = vec![&[]; record.blocks.len()];
        for group in groups(record).filter(|group| (group[0].block as usize) < record.blocks.len()) {
            rows[group[0].block as usize] = group;
        }
        distribution(self.timed(milestone).into_iter().flat_map(
            |Timed { block, index, source, may_be_censored }| {
                let executes = !is_broadcast(record, block.chain);
                let from_ns = source.map_or(block, |at| &record.blocks[at]).slot_start_ns;
                let others = source.map_or(&[][..], |at| rows[at]);
                let latest_ns = others.iter().filter_map(|row| milestone.at_ns(row, executes)).max();
                rows[index].iter().filter_map(move |block_row| {
                    let row = match source == Some(index) {
                        true => Some(block_row),
                        false => others
                            .binary_search_by_key(&block_row.node, |row| row.node)
                            .ok()
                            .map(|at| &others[at]),
                    };
                    let at_ns = row.and_then(|row| milestone.at_ns(row, executes));
                    let span_ns = [from_ns, at_ns.or(latest_ns).unwrap_or(from_ns)];
                    let is_awaited = match milestone {
                        Milestone::Final => awaits_finality(model, block, row.unwrap_or(block_row)),
                        _ => block_row.censored,
                    };
                    let ns = at_ns.map(|ns| ns.saturating_sub(block.slot_start_ns));
                    let is_online = outages.is_none_or(|outages| !outages.was_down(block_row.node, span_ns));
                    is_online.then_some((ns, is_awaited && may_be_censored))
                })
            },
        ))
    }

    fn of_tallies(self, tallies: &[BlockTally], milestone: Milestone, is_online_only: bool) -> Distribution {
        let bins = |index: usize, is_online_only: bool| {
            let is_payload = is_broadcast(self.record, self.record.blocks[index].chain);
            let milestone = if is_payload { Milestone::Arrived } else { milestone };
            let all = tallies.get(index).map_or(&[][..], |tally| &tally.bins);
            all.iter().filter(move |bin| bin.milestone == milestone && (bin.is_online || !is_online_only))
        };
        let censored = |index: usize, is_online_only: bool| -> u64 {
            bins(index, is_online_only).filter(|bin| bin.is_censored()).map(|bin| u64::from(bin.nodes)).sum()
        };
        let is_published = |index: &usize| tallies.get(*index).is_some_and(|tally| !tally.bins.is_empty());
        let mut sum = Histogram::default();
        for timed in self.timed(milestone).into_iter().filter(|timed| is_published(&timed.index)) {
            let source = timed.source.filter(is_published);
            let later_ns = source
                .map(|at| self.record.blocks[at].slot_start_ns.saturating_sub(timed.block.slot_start_ns));
            let source = source.unwrap_or(timed.index);
            for bin in bins(source, is_online_only) {
                match bin.ns().zip(later_ns) {
                    Some((ns, later_ns)) => {
                        *sum.reached.entry(ns + later_ns).or_default() += u64::from(bin.nodes)
                    }
                    None => sum.missing += u64::from(bin.nodes),
                }
            }
            if timed.may_be_censored {
                sum.censored += censored(source, is_online_only);
            }
        }
        sum.distribution()
    }

    /// From submission until the including block is final.
    pub fn users_final(self) -> Distribution {
        self.of_finality(self.users(|tx| tx.final_ns), |chain| chain.workload.has_users())
    }

    /// `has_samples` selects the chains that the times can come from.
    fn of_finality(self, times: Distribution, has_samples: fn(&ChainModel) -> bool) -> Distribution {
        let mut chains = (0..self.record.model.chains.len() as u32)
            .filter(|index| self.chain.is_none_or(|chain| chain == *index));
        let model = &self.record.model;
        if chains.any(|chain| has_samples(&model.chains[chain as usize]) && stops_early(model, chain)) {
            without_percentiles_if_censored(times)
        } else {
            times
        }
    }

    /// From submission until `at_ns`. A transaction that no block has taken might be in a later one, unless the chain
    /// has stalled.
    pub fn users(self, at_ns: fn(&TransactionRecord) -> Option<u64>) -> Distribution {
        let is_own = |tx: &TransactionRecord| tx.measured && self.chain.is_none_or(|chain| chain == tx.chain);
        let model = &self.record.model;
        distribution(self.record.all_transactions().filter(is_own).map(|tx| {
            let is_pending =
                tx.block.and_then(|block| self.record.blocks.get(block as usize)).is_none_or(|b| !b.measured);
            let is_censored = match self.record.measurement(tx.chain as usize).ending {
                Ending::Complete => is_pending || tx.included_ns.is_some() && stops_early(model, tx.chain),
                ending => ending == Ending::CutOff,
            };
            (at_ns(&tx).map(|ns| ns.saturating_sub(tx.submitted_ns)), is_censored)
        }))
    }
}
