//! Whether a run is in a steady state: the quantities that still rise or fall over its measured time.
//!
//! **Method.** The measured values of a quantity are divided in time into at most [`BINS`] groups. It drifts if a line through the
//! logarithms of their medians, over the logarithm of the time since the run began, has a significant slope and changes by
//! [`FACTOR`] or more. A growing queue and a transient that levels off are both nearly straight on these axes.
//!
//! **Leaves out** runs that an intervention or a burst changes on purpose while they are measured, and those with
//! fewer than [`BINS_MIN`] turns of leaders.

use super::inference::t_cdf;
use super::warnings::RunWarningKind;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::kernel::stats::{mean, quantile};
use sim_model::keys::units::Price;
use sim_model::model::Model;
use sim_model::records::format::{count, duration, three_digits};
use sim_model::records::record::{BlockRecord, RunRecord};
use sim_model::records::rows::counts;
use sim_model::records::warnings::RunWarning;
use sim_model::rollup::record::FleetRecord;
use sim_model::workload::params::WorkloadPlan;

const BINS: usize = 12;
const BINS_MIN: usize = 6;
/// The minimum change over the measured time that counts.
const FACTOR: f64 = 1.25;
/// The probability with which independent values give such a slope, either way.
const SIGNIFICANCE: f64 = 0.005;
/// A chain's base fee drifts only if it rises by this factor.
const FEE_FACTOR: f64 = 2.0;

/// Positive values by the group of time in which they were measured.
struct Series {
    bins: Vec<Vec<f64>>,
    /// The length of the run up to its last measured moment, as a multiple of the measured time.
    whole_run: f64,
}

impl Series {
    /// Groups values by their share of the way through `steps` equal steps.
    fn of(steps: usize, whole_run: f64, values: impl Iterator<Item = (usize, u64)>) -> Self {
        let mut bins = vec![Vec::new(); steps.min(BINS)];
        let count = bins.len();
        for (step, value) in values.filter(|(step, value)| *step < steps && *value > 0) {
            bins[step * count / steps].push(value as f64);
        }
        Self { bins, whole_run }
    }

    /// The first and the last median, if it drifts.
    fn drift(&self) -> Option<[f64; 2]> {
        let log_time =
            |at: u32| math::ln(self.whole_run - 1.0 + (f64::from(at) + 0.5) / self.bins.len() as f64);
        let medians = (0..).zip(&self.bins).filter_map(|(at, bin)| Some((log_time(at), quantile(bin, 0.5)?)));
        let (times, medians): (Vec<f64>, Vec<f64>) = medians.unzip();
        let logs: Vec<f64> = medians.iter().copied().map(math::ln).collect();
        let (mean_time, mean_log) = mean(&times).zip(mean(&logs)).filter(|_| times.len() >= BINS_MIN)?;
        let centred = || times.iter().zip(&logs).map(|(time, log)| (time - mean_time, log - mean_log));
        let spread: f64 = centred().map(|(x, _)| x * x).sum();
        let slope = centred().map(|(x, y)| x * y).sum::<f64>() / spread;
        let freedom = (times.len() - 2) as f64;
        let variance =
            centred().map(|(x, y)| (y - slope * x) * (y - slope * x)).sum::<f64>() / freedom / spread;
        // After a long warm-up, a queue that keeps growing changes by a small factor, so the line is continued.
        let is_large = slope.abs() * (times[times.len() - 1] - times[0]).max(1.0) >= math::ln(FACTOR);
        (is_large && 2.0 * t_cdf(-slope.abs() / math::sqrt(variance), freedom) < SIGNIFICANCE)
            .then(|| [medians[0], medians[medians.len() - 1]])
    }
}

fn time(ns: f64) -> String {
    duration(ns as u64)
}

pub(super) fn price(wei: f64) -> String {
    if wei < 1e6 { Price(wei as u64).to_string() } else { format!("{} gwei", three_digits(wei / 1e9)) }
}

const PENDING_ON_ROLLUPS: &str = "the number of pending transactions on rollups";

type Quantity = (&'static str, Series, fn(f64) -> String);

fn of_chain(record: &RunRecord, model: &Model, index: usize) -> Vec<Quantity> {
    let (chain, measured) = (&model.chains[index], record.measurement(index));
    let turn = |block: &BlockRecord| ((block.slot - measured.first_slot) / chain.slots_per_turn()) as usize;
    let turns = measured.slots().div_ceil(chain.slots_per_turn()) as usize;
    let whole_run = f64::from(measured.last_slot) / f64::from(measured.slots().max(1));
    let is_own = |block: &&BlockRecord| {
        block.chain as usize == index && counts(block) && measured.contains(block.slot)
    };
    let of_blocks = |value: &dyn Fn(&BlockRecord) -> Option<u64>| {
        Series::of(
            turns,
            whole_run,
            record.blocks.iter().filter(is_own).filter_map(|block| Some((turn(block), value(block)?))),
        )
    };
    let reached = |block: &BlockRecord| match chain.consensus.executes() {
        true => block.verified_quantiles_ns,
        false => block.arrival_quantiles_ns,
    };
    let waits = record.all_transactions().filter(|tx| tx.measured).filter_map(|tx| {
        let block = tx.block.and_then(|at| record.blocks.get(at as usize)).filter(is_own)?;
        Some((turn(block), tx.included_ns?.saturating_sub(tx.submitted_ns)))
    });
    let mut all: Vec<Quantity> = vec![
        ("the time until half of the nodes have a block", of_blocks(&|block| reached(block)[0]), time),
        ("the time until 90 % of the nodes have a block", of_blocks(&|block| reached(block)[1]), time),
    ];
    // A wait also moves by up to a bundle's time as the bundles shift against the blocks.
    let bundle_ns = match &chain.workload {
        WorkloadPlan::Opaque(opaque) => opaque.bundle_ns,
        other => other.users().map_or(0, |users| users.bundle_ns),
    };
    let waits = Series::of(turns, whole_run, waits);
    if waits.drift().is_some_and(|[first, last]| (last - first).abs() > bundle_ns as f64) {
        all.push(("the users' median wait", waits, time));
    }
    // Blocks take the best tips, so the waits in them need not show a backlog. Without full blocks, those who wait cannot pay.
    let blocks: Vec<&BlockRecord> =
        record.blocks.iter().filter(|block| block.canonical).filter(is_own).collect();
    let is_full = |block: &&&BlockRecord| block.fees.metered_gas >= block.gas_limit - block.gas_limit / 10;
    if chain.workload.users().is_some() && 4 * blocks.iter().filter(is_full).count() >= 3 * blocks.len() {
        let backlogs = blocks.iter().map(|block| turn(block)).zip(backlogs(record, index, &blocks));
        let backlogs = Series::of(turns, whole_run, backlogs);
        let most = blocks.iter().map(|block| block.transactions).max().unwrap_or(0);
        if backlogs.drift().is_some_and(|[first, last]| last - first > f64::from(most)) {
            all.push(("the number of pending transactions", backlogs, |pending| count(pending as u64)));
        }
    }
    // While it rises, blocks hold more than their target. One that falls excludes nobody.
    let fees = of_blocks(&|block| Some(block.base_fee_wei));
    if chain.workload.users().is_some() && fees.drift().is_some_and(|[first, last]| last > FEE_FACTOR * first)
    {
        all.push(("the base fee", fees, price));
    }
    all
}

/// By block: the transactions that were submitted before its slot, and are neither in it nor in an earlier one.
fn backlogs(record: &RunRecord, chain: usize, blocks: &[&BlockRecord]) -> impl Iterator<Item = u64> {
    let mut changes = vec![0_i64; blocks.len() + 1];
    for tx in record.all_transactions().filter(|tx| tx.chain as usize == chain) {
        let slot =
            tx.block.and_then(|at| record.blocks.get(at as usize)).map_or(u32::MAX, |block| block.slot);
        let from = blocks.partition_point(|block| block.slot_start_ns <= tx.submitted_ns);
        changes[from] += 1;
        changes[blocks.partition_point(|block| block.slot < slot).max(from)] -= 1;
    }
    changes.into_iter().scan(0, |pending, change| {
        *pending += change;
        Some(pending.unsigned_abs())
    })
}

fn of_rollups(record: &RunRecord, model: &Model) -> Vec<Quantity> {
    /// The minimum growth of a backlog that counts, as a share of the measured transactions.
    const GROWTH_MIN: f64 = 0.02;
    let [from_ns, to_ns] = record.planned_window_ns(0);
    let window_ns = to_ns.saturating_sub(from_ns).max(1);
    let bin_of = |ns: u64| {
        (u128::from(ns.saturating_sub(from_ns)) * BINS as u128 / u128::from(window_ns)).min(BINS as u128)
            as usize
    };
    let empty = || Series::of(BINS, to_ns as f64 / window_ns as f64, std::iter::empty());
    let [mut waits, mut fees, mut backlogs] = [(); 3].map(|()| empty());
    let (mut changes, mut least_growth, mut unposted) = ([0_i64; BINS + 1], 0.0, None);
    for (fleet, fleet_model) in record.rollups.fleets.iter().zip(&model.rollups) {
        // Those who are left at the end are no backlog if they cannot pay, or are about to be dropped like others.
        let keeps_all = 2 * fleet.priced_out < fleet.queued && fleet.dropped.iter().all(|count| *count == 0);
        // Between two blocks, a backlog builds up in any case.
        let slot_ns = model.chains[fleet_model.l1 as usize].consensus.interval_ns();
        let block_ns = if fleet_model.is_based() { slot_ns } else { fleet_model.rules.block_ns };
        let mut posting = empty();
        for tx in record.fleet_transactions(fleet.chain).filter(|tx| tx.of_people()) {
            let bin = bin_of(tx.submitted_ns);
            if let Some(until_ns) = tx.executed_ns.or(keeps_all.then_some(u64::MAX)) {
                changes[bin] += 1;
                changes[bin_of(until_ns).max(bin)] -= 1;
            }
            if (from_ns..to_ns).contains(&tx.submitted_ns) {
                least_growth += GROWTH_MIN.max(2.0 * block_ns as f64 / window_ns as f64);
                let since = |from_ns: u64, ns: u64| ns.saturating_sub(from_ns).max(1) as f64;
                waits.bins[bin].extend(tx.soft_ns.map(|ns| since(tx.submitted_ns, ns)));
                posting.bins[bin]
                    .extend(tx.executed_ns.zip(tx.posted_ns).map(|(from_ns, ns)| since(from_ns, ns)));
                fees.bins[bin].extend(tx.paid.map(|paid| paid.base_fee_wei.max(1) as f64));
            }
        }
        // In a steady state too, that time varies by the interval between two batches.
        let sawtooth_ns = || (u64::from(longest_gap_slots(record, fleet.chain)) + 1) * slot_ns;
        if !fleet_model.is_based()
            && posting.drift().is_some_and(|[first, last]| last - first > sawtooth_ns() as f64)
        {
            unposted.get_or_insert(posting);
        }
    }
    let mut pending = 0;
    for (bin, change) in backlogs.bins.iter_mut().zip(changes) {
        pending += change;
        bin.push(pending.max(1) as f64);
    }
    // The waits are those of the transactions that were served, so they can fall while a backlog grows.
    let queue: Quantity =
        match backlogs.drift().is_some_and(|[first, last]| last - first > least_growth.max(BINS as f64)) {
            true => (PENDING_ON_ROLLUPS, backlogs, |pending| count(pending as u64)),
            false => ("the median wait on rollups", waits, time),
        };
    let mut all = vec![queue, ("the base fee on rollups", fees, price)];
    all.extend(unposted.map(|delays| -> Quantity {
        ("the median time from execution on a rollup until posting", delays, time)
    }));
    all
}

/// The most slots between two batches of one of a fleet's rollups on the L1.
fn longest_gap_slots(record: &RunRecord, chain: u32) -> u32 {
    let batches = record.rollups.batches.iter().filter(|batch| batch.chain == chain);
    let mut posts: Vec<(u32, u32)> = batches.filter_map(|batch| Some((batch.rollup, batch.slot?))).collect();
    posts.cold_sort_by_key(|post| *post);
    let gaps = posts.windows(2).filter(|pair| pair[0].0 == pair[1].0).map(|pair| pair[1].1 - pair[0].1);
    gaps.max().unwrap_or(0)
}

/// The cause of a backlog on a rollup with room in its blocks, if a few transactions hold up many.
fn blocked_senders(record: &RunRecord) -> Option<String> {
    let is_blocked = |fleet: &FleetRecord| fleet.priced_out > 0 && 10 * fleet.full_blocks < fleet.blocks;
    let (index, fleet) = record.rollups.fleets.iter().enumerate().find(|(_, fleet)| is_blocked(fleet))?;
    let demand =
        if record.rollups.venues.is_empty() { format!("rollups.{index}") } else { "economy".to_owned() };
    Some(format!(
        " The rollup's blocks have room, but {} of its pending transactions offer less than the base fee, and each holds back its \
         sender's later ones; raise `{demand}.demand.max_fee` or lower `max_fee_p90`.",
        count(fleet.priced_out)
    ))
}

/// A warning about the quantities that drift.
pub(super) fn warnings(record: &RunRecord) -> Vec<RunWarning> {
    let model = &record.model;
    let is_changed = model.interventions.iter().enumerate().any(|(index, made)| {
        let earlier = model.interventions[..index].iter().map(|earlier| &earlier.change);
        made.at_ns > record.measurement(0).from_ns
            && made.at_ns < record.end_ns
            && !made.change.is_void_after(earlier)
    }) || model.has_burst();
    let chains = (0..model.chains.len()).flat_map(|index| of_chain(record, model, index));
    let rollups = std::iter::once_with(|| of_rollups(record, model))
        .take_while(|_| !model.rollups.is_empty())
        .flatten();
    let quantities = chains.chain(rollups).take_while(|_| !is_changed);
    let mut drifts = quantities.filter_map(|(name, series, text)| Some((name, series.drift()?.map(text))));
    let drift = drifts.next().map(|(name, [first, last])| {
        let others: String = drifts.map(|(name, [first, last])| format!("; {name} went from {first} to {last}")).collect();
        let is_backlog = name == PENDING_ON_ROLLUPS || others.contains(PENDING_ON_ROLLUPS);
        let cause = blocked_senders(record).filter(|_| is_backlog).unwrap_or_default();
        let message = format!(
            "The run is not in a steady state: {name} was {first} at the start of the measured time, and {last} at its end{others}. Raise \
             `run.warm_up`; if the drift remains, the load exceeds a capacity and the values depend on the length of the run.{cause}"
        );
        RunWarning::new(RunWarningKind::Drift, message)
    });
    drift.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::{Purpose, draw, log_normal};

    /// The share of 2,000 series of 30 values with 20 % of noise that drift, if their median grows by a factor.
    fn flagged(growth: f64) -> f64 {
        let drifts = |seed: &u64| {
            let value = |step: usize| {
                let median = 1e9 * math::pow(growth, step as f64 / 30.0);
                (step, log_normal(draw(*seed, Purpose::FAULT, 0, step as u64), median, 0.2) as u64)
            };
            Series::of(30, 1.2, (0..30).map(value)).drift().is_some()
        };
        (0..2_000).filter(drifts).count() as f64 / 2_000.0
    }

    /// The p90 of verification of consecutive blocks of 613 Mgas, in ms, while residential uplinks fill up.
    #[test]
    fn a_transient_that_levels_off_is_a_drift_until_the_warm_up_covers_it() {
        let times_ms = [
            6_147, 6_982, 8_794, 10_810, 10_751, 11_947, 12_150, 12_243, 13_272, 12_626, 13_525, 12_626,
            12_046, 12_131, 12_394, 12_254, 12_837, 12_985, 13_421, 12_467, 13_084, 12_607, 12_895, 12_091,
            12_611,
        ];
        let drifts = |(warm_up, blocks): (usize, usize)| {
            let values = times_ms[warm_up..][..blocks].iter().copied().enumerate();
            Series::of(blocks, (warm_up + blocks) as f64 / blocks as f64, values).drift().is_some()
        };
        assert_eq!([(1, 6), (1, 24), (8, 6)].map(drifts), [true, true, false]);
    }

    #[test]
    fn a_doubling_is_a_drift_and_noise_is_not() {
        let [steady, doubling, halving] = [1.0, 2.0, 0.5].map(flagged);
        assert!(
            steady <= 2.0 * SIGNIFICANCE && doubling.min(halving) > 0.8,
            "{steady}, {doubling}, {halving}"
        );
    }
}
