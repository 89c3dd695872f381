//! Liquidity that providers withdrew from pools: how much of it was idle, and for how long.
//!
//! Pure functions of records, over the whole run. Withdrawn liquidity is counted in pool shares, relative to the initial shares of all
//! pools of the fleet; a change counts from the execution of its block. *Idle capital* is its time average.

use super::markets;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::records::format::{count, percent};
use sim_model::records::record::{Fate, FleetRecord, RunRecord};

/// What providers did.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Provision {
    /// Number of withdrawals.
    pub removed: u64,
    /// Number of returns.
    pub added: u64,
    /// Mean withdrawn share over the run.
    pub idle: f64,
    /// Withdrawn share at the end.
    pub idle_at_end: f64,
    /// Maximum withdrawn share.
    pub idle_most: f64,
}

/// What providers of a fleet did; `None` if they cannot withdraw.
pub fn summarise(run: &RunRecord, fleet: &FleetRecord) -> Option<Provision> {
    fleet.provided_ppm?;
    let fleet_model = markets::fleet_with_market(run, fleet)?;
    // A pool of each kind has all liquidity, or every rollup's has.
    let wholes = if fleet_model.liquidity.is_some() { 1 } else { fleet_model.count };
    let all = f64::from(fleet_model.demand.instances) * f64::from(wholes);
    let mut moves: Vec<(u64, bool, f64)> = run
        .fleet_transactions(fleet.chain)
        .filter(|tx| tx.fate == Fate::Included)
        .filter_map(|tx| {
            let moved = tx.moved?;
            Some((tx.executed_ns?, moved.added, moved.part_ppb as f64 / 1e9 / all))
        })
        .collect();
    moves.cold_sort_by_key(|(at_ns, added, _)| (*at_ns, *added));
    let last = run.fleet_transactions(fleet.chain);
    let end_ns = last.filter_map(|tx| tx.executed_ns).max()?;
    let (mut out, mut most, mut area, mut since_ns) = (0.0_f64, 0.0_f64, 0.0, 0);
    for (at_ns, added, part) in &moves {
        area += out * (at_ns - since_ns) as f64;
        since_ns = *at_ns;
        out += if *added { -part } else { *part };
        most = most.max(out);
    }
    area += out * (end_ns - since_ns) as f64;
    let count_moves = |kind: bool| moves.iter().filter(|(_, added, _)| *added == kind).count() as u64;
    Some(Provision {
        removed: count_moves(false),
        added: count_moves(true),
        idle: if end_ns > 0 { area / end_ns as f64 } else { 0.0 },
        idle_at_end: out,
        idle_most: most,
    })
}

/// What providers did, as a report line; none if they cannot withdraw.
pub fn line(run: &RunRecord, fleet: &FleetRecord) -> Option<String> {
    let provision = summarise(run, fleet)?;
    Some(format!(
        "    liquidity was withdrawn {} times and redeposited {} times: idle {} of it on average, {} at most, {} at the end",
        count(provision.removed),
        count(provision.added),
        percent(provision.idle),
        percent(provision.idle_most),
        percent(provision.idle_at_end),
    ))
}
