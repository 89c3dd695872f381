//! Swaps by size: what they cost, with and without the gas they pay.
//!
//! Pure functions of records. Sizes are relative to the reserve that one pool with all liquidity would hold; costs are shares of what
//! was sold, against the pool's price just before.

use super::markets;
use sim_model::kernel::math;
use sim_model::kernel::stats::Sample;
use sim_model::records::record::{RollupTxRecord, RunRecord};
use sim_model::rollup::liquidity::record::Trade;

/// Bins of size, two per decade, starting at 1e-9.
pub const BINS: usize = 18;
/// The minimum number of swaps for a median.
pub const LEAST: u64 = 10;

/// The logarithm of the smallest cost ratio that counts as a difference.
const LOG_RATIO_MIN: f64 = 0.1;

/// The lower edge of a bin, as a share of all liquidity.
pub fn begins(bin: usize) -> f64 {
    1e-9 * math::pow(10.0, bin as f64 / 2.0)
}

/// A swap, and what it cost with its gas, parts per billion of what was sold; `None` where that is not known.
pub type Swap = (Trade, Option<u64>);

/// Measured swaps of users.
pub fn swaps(run: &RunRecord) -> impl Iterator<Item = Swap> + '_ {
    let of_people = run.rollup_transactions().filter(|tx| tx.measured && tx.of_people());
    of_people.filter_map(|tx| tx.trade.map(|trade| (trade, with_gas_ppb(run, &tx, trade))))
}

/// The swaps of a run by size.
pub fn bins(run: &RunRecord) -> Vec<Vec<Swap>> {
    let mut bins = vec![Vec::new(); BINS];
    for (trade, with_gas) in swaps(run) {
        let size = trade.size_ppb as f64 / 1e9;
        let bin = (0..BINS).rev().find(|bin| size >= begins(*bin)).unwrap_or(0);
        bins[bin].push((trade, with_gas));
    }
    bins
}

/// The worth of one token's reserve in a pool with all liquidity, ether, if the model specifies it.
pub fn worth_eth(run: &RunRecord) -> Option<f64> {
    let mut worth = run.model.rollups.iter().filter_map(|fleet| fleet.market.as_ref()?.worth_milli_eth);
    worth.next().map(|milli| milli as f64 / 1e3)
}

/// The cost of a successful swap with its gas, in parts per billion of what was sold.
fn with_gas_ppb(run: &RunRecord, tx: &RollupTxRecord, trade: Trade) -> Option<u64> {
    let fleet = run.rollups.fleets.iter().find(|fleet| fleet.chain == tx.chain)?;
    let worth_milli_eth = markets::fleet_with_market(run, fleet)?.market.as_ref()?.worth_milli_eth?;
    let sold_wei = trade.size_ppb as f64 * worth_milli_eth as f64 * 1e6;
    Some((trade.cost_ppb? as f64 + 1e9 * tx.paid?.fee_wei() as f64 / sold_wei) as u64)
}

/// Median sizes (ether) and costs with gas (shares) of the bins with enough swaps.
fn curve(run: &RunRecord) -> Vec<(f64, f64)> {
    let Some(worth_eth) = worth_eth(run) else { return Vec::new() };
    let point = |swaps: &Vec<Swap>| {
        let median =
            |get: fn(&Swap) -> Option<u64>| swaps.iter().map(get).collect::<Sample>().percentile(500);
        let (size, cost) = (median(|(trade, _)| Some(trade.size_ppb))?, median(|(_, with_gas)| *with_gas)?);
        (swaps.len() as u64 >= LEAST).then(|| (size as f64 / 1e9 * worth_eth, cost as f64 / 1e9))
    };
    bins(run).iter().filter_map(point).collect()
}

/// The size, in ether, up to which swaps cost less with their gas in `other` than in `base`, and above which more; `None` where the
/// two do not cross that way.
pub fn cheaper_up_to_eth(base: &RunRecord, other: &RunRecord) -> Option<f64> {
    let (base, other) = (curve(base), curve(other));
    // Logarithm of the cost ratio at one of `other`'s sizes, interpolated between the baseline's points.
    let ratio = |&(size, cost): &(f64, f64)| {
        let after = base.iter().position(|(at, _)| *at >= size)?;
        let (low, high) = (base.get(after.checked_sub(1)?)?, base[after]);
        let part = math::ln(size / low.0) / math::ln(high.0 / low.0);
        let there = math::ln(low.1) * (1.0 - part) + math::ln(high.1) * part;
        Some((math::ln(size), math::ln(cost) - there))
    };
    let ratios: Vec<(f64, f64)> = other.iter().filter_map(ratio).collect();
    let at = ratios.windows(2).position(|pair| pair[0].1 < 0.0 && pair[1].1 >= 0.0)?;
    // Ignore curves that cross only because they are nearly equal.
    let (smaller, larger) = ratios.split_at(at + 1);
    let apart = smaller.iter().any(|r| r.1 < -LOG_RATIO_MIN) && larger.iter().any(|r| r.1 > LOG_RATIO_MIN);
    let [(from, below), (to, above)] = [ratios[at], ratios[at + 1]];
    apart.then(|| math::exp(from + (to - from) * below / (below - above)))
}
