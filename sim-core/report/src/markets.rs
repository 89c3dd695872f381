//! Prices on rollups compared with reference prices, and the gains of arbitrage.
//!
//! Pure functions of records. The reference path is recomputed from the model; a pool's price is what its last
//! swap left. A pool's *mispricing* is the absolute difference of the two logarithms; it is sampled
//! [`TIMES`] times in the measured part of a run, for every rollup and pool, used or not.

use sim_model::kernel::stats::{Sample, ratio};
use sim_model::model::FleetModel;
use sim_model::records::format::{count, percent};
use sim_model::records::record::{Fate, FleetRecord, Party, RollupTxRecord, RunRecord};
use sim_model::rollup::liquidity::price::Path;
use sim_model::rollup::liquidity::record::Trade;
use std::borrow::Cow;

/// The number of price samples in the measured part of a run.
pub const TIMES: u64 = 60;

/// A fleet's prices and its arbitrageurs.
#[derive(Clone, Debug)]
pub struct MarketSummary {
    /// Mispricings, parts per billion.
    pub mispricing: Sample,
    /// Swaps that arbitrageurs sent.
    pub sent: u64,
    /// Those that succeeded.
    pub done: u64,
    /// Those that reverted.
    pub reverted: u64,
    /// The arbitrageurs' share of the gas of all swaps.
    pub gas_share: f64,
    /// What they gained at reference prices, over all liquidity of a pool (summed over pools).
    pub gained: f64,
    /// What they sold, at the same prices.
    pub sold: f64,
    /// What users lost against reference prices, likewise.
    pub people_lost: f64,
    /// What users sold, likewise.
    pub people_sold: f64,
    /// Share of the time that the reference price was beyond a pool's range; `None` where pools have liquidity at all prices.
    pub out_of_range: Option<f64>,
    /// Swaps of any party that reverted because liquidity ran out.
    pub refused: u64,
}

/// The prices of a fleet; `None` if there is no reference price.
pub fn summarise(run: &RunRecord, fleet: &FleetRecord) -> Option<MarketSummary> {
    fleet_with_market(run, fleet)?;
    let swaps = || {
        let swaps_of =
            |tx: Cow<'_, RollupTxRecord>| tx.swaps().map(|trade| (tx.party, trade)).collect::<Vec<_>>();
        run.fleet_transactions(fleet.chain).flat_map(swaps_of)
    };
    let agents = || run.fleet_transactions(fleet.chain).filter(|tx| tx.party == Party::Arbitrageur);
    let sum = |party: Party, get: &dyn Fn(&Trade) -> f64| -> f64 {
        swaps()
            .filter(|(trader, trade)| *trader == party && trade.cost_ppb.is_some())
            .map(|(_, t)| get(&t))
            .sum()
    };
    let gas = |arbitrage: bool| -> u64 {
        let all = swaps().filter(|(party, _)| !arbitrage || *party == Party::Arbitrageur);
        all.map(|(_, t)| t.gas).sum()
    };
    let (gain, sold) = (|t: &Trade| t.gain_atto as f64 / 1e18, |t: &Trade| t.sold_atto as f64 / 1e18);
    Some(MarketSummary {
        mispricing: mispricing(run, fleet),
        sent: agents().count() as u64,
        done: agents().filter(|tx| tx.trade.is_some_and(|trade| trade.cost_ppb.is_some())).count() as u64,
        reverted: agents().filter(|tx| tx.trade.is_some_and(|trade| trade.cost_ppb.is_none())).count() as u64,
        gas_share: ratio(gas(true), gas(false)),
        gained: sum(Party::Arbitrageur, &gain),
        sold: sum(Party::Arbitrageur, &sold),
        people_lost: -sum(Party::Person, &gain),
        people_sold: sum(Party::Person, &sold),
        out_of_range: out_of_range(run, fleet),
        refused: swaps().filter(|(_, trade)| trade.out_of_range).count() as u64,
    })
}

fn mispricing(run: &RunRecord, fleet: &FleetRecord) -> Sample {
    let mut mispricings = Vec::new();
    replay(run, fleet, TIMES, &mut |_, logs, outside| {
        let off =
            |(place, log): (usize, &f64)| Some(((log - outside[place % outside.len()]).abs() * 1e9) as u64);
        mispricings.extend(logs.iter().enumerate().map(off));
    });
    mispricings.into_iter().collect()
}

/// Share of the time, over pools, that the reference price is outside a pool's range.
fn out_of_range(run: &RunRecord, fleet: &FleetRecord) -> Option<f64> {
    const LOOKS: u64 = 600;
    let end = fleet_with_market(run, fleet)?.demand.trade?.pools.log_end()?;
    let (mut beyond, mut all) = (0, 0);
    replay(run, fleet, LOOKS, &mut |_, _, outside| {
        beyond += outside.iter().filter(|log| log.abs() > end).count() as u64;
        all += outside.len() as u64;
    });
    Some(ratio(beyond, all))
}

/// Pools per rollup of a fleet; `None` if there is no reference price.
pub(super) fn pools(run: &RunRecord, fleet: &FleetRecord) -> Option<usize> {
    Some(fleet_with_market(run, fleet)?.demand.instances as usize).filter(|pools| *pools > 0)
}

/// The model of a fleet with reference prices.
pub(super) fn fleet_with_market<'a>(run: &'a RunRecord, fleet: &FleetRecord) -> Option<&'a FleetModel> {
    let index = (fleet.chain as usize).checked_sub(run.model.chains.len())?;
    run.model.rollups.get(index).filter(|fleet_model| fleet_model.market.is_some())
}

/// Visits a time in ns, the log prices by rollup and pool, and the log reference prices by pool.
pub(super) type Look<'a> = dyn FnMut(u64, &[f64], &[f64]) + 'a;

/// Calls `look` at `times` times of the measured part, the last at its end, with the time, the logarithms of all pools' prices by
/// rollup and pool, and those of the reference prices by pool; `None` if there are none.
pub(super) fn replay(run: &RunRecord, fleet: &FleetRecord, times: u64, look: &mut Look<'_>) -> Option<()> {
    let (fleet_model, pools) = (fleet_with_market(run, fleet)?, pools(run, fleet)?);
    let market = fleet_model.market.as_ref()?;
    let mut swaps: Vec<(Option<u64>, u32, Trade)> = Vec::new();
    for tx in run.fleet_transactions(fleet.chain).filter(|tx| tx.fate == Fate::Included) {
        swaps.extend(tx.swaps().map(|trade| (tx.executed_ns, tx.rollup, trade)));
    }
    swaps.sort_unstable_by_key(|(executed_ns, rollup, trade)| (*executed_ns, *rollup, trade.order));
    let measured = || run.rollup_transactions().filter(|tx| tx.measured).map(|tx| tx.submitted_ns);
    let (from_ns, until_ns) = (measured().min().unwrap_or(0), measured().max().unwrap_or(0));
    let drawn_as = run.model.rollups[fleet.chain as usize - run.model.chains.len()].draws_as(fleet.chain);
    let mut path = Path::new(market.price, market.step_ns, run.model.seed, drawn_as, pools);
    let mut logs = vec![0.0; fleet_model.count as usize * pools];
    let mut next = swaps.iter().peekable();
    for time in 1..=times {
        let at_ns = from_ns + (until_ns - from_ns) * time / times;
        while let Some((_, rollup, trade)) = next.next_if(|(ns, ..)| ns.is_some_and(|ns| ns <= at_ns)) {
            logs[*rollup as usize * pools + trade.pool as usize] = trade.log_ppb as f64 / 1e9;
        }
        let outside: Vec<f64> = (0..pools as u32).map(|pool| path.log(at_ns, pool)).collect();
        look(at_ns, &logs, &outside);
    }
    Some(())
}

/// The summary of prices as a report line.
pub fn line(run: &RunRecord, fleet: &FleetRecord) -> Option<String> {
    let market = summarise(run, fleet)?;
    let at =
        |permille| market.mispricing.percentile(permille).map_or("-".to_owned(), |p| percent(p as f64 / 1e9));
    let part = |amount: f64, whole: f64| if whole > 0.0 { percent(amount / whole) } else { "-".to_owned() };
    let beyond = market.out_of_range.map_or(String::new(), |part| {
        format!(
            "; beyond pools' ranges {} of the time, {} swaps found no liquidity",
            percent(part),
            count(market.refused)
        )
    });
    Some(format!(
        "    deviation from the reference price: p50 {}, p95 {}; arbitrage: {} swaps sent, {} succeeded, {} reverted, {} of all \
         swaps' gas, gained {} of what it sold; users lost {} of what they sold, at reference prices{beyond}",
        at(500),
        at(950),
        count(market.sent),
        count(market.done),
        count(market.reverted),
        percent(market.gas_share),
        part(market.gained, market.sold),
        part(market.people_lost, market.people_sold),
    ))
}
