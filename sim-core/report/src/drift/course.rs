//! The times that a metric is made of, and whether they include a queue that grows without bound.

use super::Drift;
use super::queues::{Queue, of_blocks, of_journeys, of_slots, rollup_period};
use super::series::{PARTS, Period, Samples, Series};
use crate::metrics::Metric;
use crate::rollup_summary::Fleet;
use sim_model::kernel::stats::Sample;
use sim_model::records::latency::Milestone;
use sim_model::records::record::{BlockRecord, Part, RollupTxRecord, RunRecord, SlotRecord};
use sim_model::records::rows::{is_broadcast, to_verified_ns};
use sim_model::records::tally::{AtNodes, at_nodes};

/// The times that a built-in metric is made of. It is unbounded if a queue grows that they can include, and they move with it.
#[derive(Clone, Copy)]
pub(crate) enum Course {
    /// Its times include no queue.
    Bounded,
    /// The times until blocks reach a milestone at its percentile of the nodes.
    Nodes(Milestone),
    /// A part of the time until they are verified.
    Cause(Part),
    /// A time of each block, ns.
    Blocks(fn(&BlockRecord) -> Option<u64>),
    /// A time of each slot, ns.
    Slots(fn(&SlotRecord) -> Option<u64>),
    /// The users' waits for inclusion in a chain.
    Inclusion,
    /// The waits of the rollups' users until a moment, with the last queue before it.
    Rollups(fn(Fleet<'_>, &RollupTxRecord) -> Option<u64>, Queue),
    /// The durations of cross-rollup operations.
    Journeys,
    /// It measures this queue of rollups itself.
    Of(Queue),
}

/// The largest of some rates of growth.
pub(super) fn fastest(rates: impl IntoIterator<Item = Option<f64>>) -> Option<f64> {
    rates.into_iter().flatten().reduce(f64::max)
}

impl Drift<'_> {
    /// The growth of a chain's queues up to the `last`, if some times rise with it.
    fn raising(&self, chain: usize, last: Queue, times: impl FnOnce() -> Series) -> Option<f64> {
        let growth = self.growth(|overload| overload.chain as usize == chain && overload.queue <= last)?;
        (times().change_with(growth)? > 0.0).then_some(growth)
    }

    /// Whether the p95 of the time until the blocks of one chain reach a milestone is unbounded.
    pub fn delays(&self, chain: usize, milestone: Milestone) -> bool {
        self.raising(chain, Queue::Duties, || at_share_of_nodes(self.record, chain, milestone, 0.95))
            .is_some()
    }

    /// The growth of the queue behind a metric's own times, on the chains or in these fleets.
    pub(super) fn of_course(&self, metric: &Metric, is_censored: bool, fleets: &[Fleet<'_>]) -> Option<f64> {
        let record = self.record;
        let share = f64::from(metric.percent.unwrap_or(50)) / 100.0;
        let of_chains = |last: Queue, series: &dyn Fn(usize) -> Series| {
            fastest((0..record.model.chains.len()).map(|chain| self.raising(chain, last, || series(chain))))
        };
        // Where high tips go first, the others wait until the run ends, so their waits fall over time or are censored.
        let of_users = |own: Option<f64>, earlier: Option<f64>, series: &dyn Fn() -> Series| {
            let series = own.or(earlier).map(|_| series())?;
            let own = own.filter(|growth| is_censored || series.change_with(*growth).is_some());
            fastest([own, earlier.filter(|growth| series.change_with(*growth) > Some(0.0))])
        };
        let of_fleets = |queue: Queue| {
            let is_own = |chain: u32| fleets.iter().any(|fleet| fleet.record.chain == chain);
            self.growth(|overload| overload.queue == queue && is_own(overload.chain))
        };
        match metric.course? {
            Course::Bounded => None,
            Course::Nodes(milestone) => {
                let last = if milestone == Milestone::Arrived { Queue::Arrival } else { Queue::Duties };
                of_chains(last, &|chain| at_share_of_nodes(record, chain, milestone, share))
            }
            Course::Cause(part) => of_chains(Queue::Duties, &|chain| {
                of_blocks(
                    record,
                    chain,
                    at_nodes(record).map(|(block, nodes)| (block, mean_ns(record, block, nodes, part))),
                )
            }),
            Course::Blocks(time_ns) => of_chains(Queue::Duties, &|chain| {
                of_blocks(record, chain, record.blocks.iter().map(|block| (block, time_ns(block))))
            }),
            Course::Slots(time_ns) => of_chains(Queue::Duties, &|chain| of_slots(record, chain, time_ns)),
            Course::Inclusion => fastest((0..record.model.chains.len()).map(|chain| {
                let own = self
                    .growth(|overload| overload.chain as usize == chain && overload.queue == Queue::Mempool);
                let earlier = self
                    .growth(|overload| overload.chain as usize == chain && overload.queue < Queue::Mempool);
                of_users(own, earlier, &|| inclusion(record, chain, share))
            })),
            Course::Rollups(until_ns, queue) => {
                let of_l1 = self.growth(|overload| overload.queue < Queue::Mempool);
                of_users(of_fleets(queue), of_l1, &|| {
                    let mut samples = Samples::new(rollup_period(record));
                    for fleet in fleets {
                        for tx in fleet.measured() {
                            let wait_ns = until_ns(*fleet, &tx).map(|ns| ns.saturating_sub(tx.submitted_ns));
                            samples.add(tx.submitted_ns, tx.submitted_ns, wait_ns);
                        }
                    }
                    samples.series(share)
                })
            }
            Course::Journeys => {
                let earlier = self.growth(|overload| overload.queue < Queue::Journeys);
                let trips = || fleets.iter().flat_map(|fleet| fleet.journeys());
                of_users(of_fleets(Queue::Journeys), earlier, &|| of_journeys(record, trips(), share))
            }
            Course::Of(queue) => of_fleets(queue),
        }
    }
}

/// The times until a share of the nodes have reached a milestone with the blocks of a chain.
fn at_share_of_nodes(record: &RunRecord, chain: usize, milestone: Milestone, share: f64) -> Series {
    /// The shares of the nodes for which a block's record has the times.
    const SHARES: [f64; 4] = [0.5, 0.9, 0.95, 1.0];
    let quantiles_ns: fn(&BlockRecord) -> [Option<u64>; 4] = match milestone {
        Milestone::Accepted => {
            let times = at_nodes(record).map(|(block, nodes)| (block, accepted_ns(block, nodes, share)));
            return of_blocks(record, chain, times);
        }
        Milestone::Verified if !is_broadcast(record, chain as u32) => |block| block.verified_quantiles_ns,
        Milestone::Arrived | Milestone::Verified => |block| block.arrival_quantiles_ns,
        Milestone::Final => |block| block.final_quantiles_ns,
    };
    let series = |at: usize| {
        of_blocks(record, chain, record.blocks.iter().map(|block| (block, quantiles_ns(block)[at])))
    };
    // If too many nodes are down, the largest share that gets the blocks stands in for the nodes that are online.
    let wanted = SHARES.partition_point(|known| *known < share);
    (1..=wanted).rev().map(series).find(|times| times.ends().is_some()).unwrap_or_else(|| series(0))
}

/// The time until a share of the nodes that ever accepted a block had done so, ns.
fn accepted_ns(block: &BlockRecord, nodes: AtNodes<'_>, share: f64) -> Option<u64> {
    let times: Sample = match nodes {
        AtNodes::Rows(rows) => {
            let awaited = rows.iter().filter(|row| row.accepted_ns.is_some() || row.censored);
            awaited.map(|row| row.accepted_ns.map(|ns| ns.saturating_sub(block.slot_start_ns))).collect()
        }
        AtNodes::Tally(tally) => {
            let bins = tally.bins.iter().filter(|bin| bin.milestone == Milestone::Accepted);
            let awaited = bins.filter(|bin| bin.ns().is_some() || bin.is_censored());
            awaited.flat_map(|bin| std::iter::repeat_n(bin.ns(), bin.nodes.into())).collect()
        }
    };
    times.percentile((share * 1e3).round() as u32)
}

/// The mean of a part of the time until a block is verified, over the nodes that verified it, ns.
fn mean_ns(record: &RunRecord, block: &BlockRecord, nodes: AtNodes<'_>, part: Part) -> Option<u64> {
    let (sum_ns, count) = match nodes {
        AtNodes::Rows(rows) => {
            let verified = rows.iter().filter(|row| to_verified_ns(record, row, block).is_some());
            verified.fold((0, 0), |(sum_ns, count): (u64, u64), row| {
                (sum_ns + row.to_verified.get(part), count + 1)
            })
        }
        AtNodes::Tally(tally) => {
            let is_payload = is_broadcast(record, block.chain);
            let milestone = if is_payload { Milestone::Arrived } else { Milestone::Verified };
            (tally.verified_parts.get(part), tally.reached(milestone))
        }
    };
    sum_ns.checked_div(count)
}

/// A quantile of the users' waits for inclusion in a chain, by the time of submission.
fn inclusion(record: &RunRecord, chain: usize, share: f64) -> Series {
    // Within one slot, waits fall with the time of submission in any case.
    let slots = record.measurement(chain).slots().saturating_sub(1) as usize;
    let mut samples =
        Samples::new(Period::of_time(record, record.submission_window_ns(chain), PARTS.min(slots)));
    for tx in record.all_transactions().filter(|tx| tx.chain as usize == chain) {
        samples.add(
            tx.submitted_ns,
            tx.submitted_ns,
            tx.included_ns.map(|ns| ns.saturating_sub(tx.submitted_ns)),
        );
    }
    samples.series(share)
}
