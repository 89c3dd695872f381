//! What one action costs a user of rollups on average, in five parts.
//!
//! An action is a journey, or a transaction that is not part of one. Means are over the actions that succeeded, so there
//! are none if more than [`UNFINISHED_MAX`] did not: an overloaded rollup must not look cheap.
//!
//! On the venues of an economy, the economy itself accounts for each action, at the prices that its user met.
//!
//! **Leaves out** the margin that a rollup adds to its costs on the L1, the cost of proofs, and that transactions differ in
//! size: each bears an equal share of its fleet's batches.

use super::metrics::{Missing, Value};
use super::rollup_summary::{Fleet, over};
use super::rollups::data_cost_wei;
use sim_model::records::record::{ActionTotals, Fate};

/// The largest share of the actions that may fail or be censored.
pub(super) const UNFINISHED_MAX: f64 = 0.01;

/// Mean costs of an action, gwei.
#[derive(Clone, Copy, Debug)]
pub(super) struct ActionCost {
    pub gas: Value,
    pub data: Value,
    pub slippage: Value,
    pub bridge: Value,
    pub waiting: Value,
    /// The number of actions, and the share of them that failed.
    pub actions: f64,
    pub unserved_share: Option<f64>,
}

/// Sums over the measured actions of one fleet.
#[derive(Default)]
struct Totals {
    succeeded: u64,
    failed: u64,
    censored: u64,
    /// Transactions in blocks, those of journeys too.
    included: u64,
    gas_wei: f64,
    waited_s: f64,
    /// Relative to the reserve of a pool that holds all liquidity.
    slippage: f64,
    bridge_fees: f64,
    /// The totals of a venue, which replace all others.
    of_economy: Option<ActionTotals>,
}

impl Totals {
    fn of(fleet: Fleet<'_>) -> Self {
        let mut sum = Self::default();
        let mut demand =
            fleet.run.rollups.demand.iter().filter(|row| row.chain == fleet.record.chain).peekable();
        if demand.peek().is_some() {
            let all: ActionTotals = demand.map(|row| row.actions).sum();
            let censored = all.begun - all.served - all.failed;
            return Self {
                succeeded: all.served,
                failed: all.failed,
                censored,
                of_economy: Some(all),
                ..sum
            };
        }
        for tx in fleet.measured() {
            sum.included += u64::from(tx.fate == Fate::Included);
            if tx.of_journey {
                continue;
            }
            let is_reverted = tx.trade.is_some_and(|trade| trade.cost_ppb.is_none());
            match (fleet.confirmed_ns(&tx), tx.paid) {
                _ if is_reverted || matches!(tx.fate, Fate::Dropped(_)) => sum.failed += 1,
                (Some(confirmed_ns), Some(paid)) => {
                    sum.succeeded += 1;
                    sum.gas_wei += paid.fee_wei() as f64;
                    sum.waited_s += confirmed_ns.saturating_sub(tx.submitted_ns) as f64 / 1e9;
                    sum.slippage += tx.trade.map_or(0.0, |trade| {
                        trade.size_ppb as f64 * trade.cost_ppb.unwrap_or(0) as f64 / 1e18
                    });
                }
                _ => sum.censored += 1,
            }
        }
        for trip in fleet.journeys() {
            match (trip.loss, trip.ended_ns) {
                (Some(loss), Some(ended_ns)) => {
                    sum.succeeded += 1;
                    sum.gas_wei += trip.paid_wei as f64;
                    sum.waited_s += (ended_ns - trip.started_ns) as f64 / 1e9;
                    sum.slippage += trip.size * (loss - trip.bridge_fees);
                    sum.bridge_fees += trip.size * trip.bridge_fees;
                }
                _ if trip.outcome.is_some() => sum.failed += 1,
                _ => sum.censored += 1,
            }
        }
        sum
    }
}

/// The L1's fees for the data of a fleet's measured transactions, wei. Censored if it has posted nothing.
fn data_wei(fleet: Fleet<'_>, totals: &Totals) -> Result<f64, Missing> {
    let batches = fleet
        .run
        .rollups
        .batches
        .iter()
        .filter(|batch| batch.chain == fleet.record.chain && batch.slot.is_some());
    let posted: u64 = batches.map(|batch| u64::from(batch.transactions)).sum();
    let each_wei = over(data_cost_wei(fleet.run, fleet.record.chain), posted as f64);
    match totals.included {
        0 => Ok(0.0),
        included => Ok(each_wei.ok_or(Missing::Censored)? * included as f64),
    }
}

/// An amount of tokens in wei, which needs their worth unless it is zero.
fn tokens_wei(fleet: Fleet<'_>, reserves: f64) -> Result<f64, Missing> {
    let worth_wei = fleet.model.worth_milli_eth().map(|milli| milli as f64 * 1e15);
    worth_wei.or((reserves == 0.0).then_some(0.0)).map(|wei| wei * reserves).ok_or(Missing::NotApplicable)
}

impl ActionCost {
    pub fn of(fleets: &[Fleet<'_>]) -> Self {
        let totals: Vec<(Fleet<'_>, Totals)> =
            fleets.iter().map(|fleet| (*fleet, Totals::of(*fleet))).collect();
        let count = |get: fn(&Totals) -> u64| {
            totals.iter().map(|(_, fleet_totals)| get(fleet_totals)).sum::<u64>() as f64
        };
        let (succeeded, failed, censored) = (
            count(|totals| totals.succeeded),
            count(|totals| totals.failed),
            count(|totals| totals.censored),
        );
        let allowed = (succeeded + failed + censored) * UNFINISHED_MAX;
        // Actions cannot be told from journeys if no transaction is marked as a step of one.
        let is_unknown =
            |fleet: &Fleet<'_>| fleet.journeys().count() > 0 && !fleet.measured().any(|tx| tx.of_journey);
        let mean = |of_economy: fn(ActionTotals) -> f64,
                    wei: fn(Fleet<'_>, &Totals) -> Result<f64, Missing>| {
            let wei = |(fleet, totals): &(Fleet<'_>, Totals)| {
                totals.of_economy.map(of_economy).map_or_else(|| wei(*fleet, totals), Ok)
            };
            let sum = match totals.iter().map(wei).sum::<Result<f64, Missing>>() {
                _ if fleets.iter().any(is_unknown) => Err(Missing::NotApplicable),
                _ if failed > allowed => Err(Missing::Failed),
                _ if failed + censored > allowed => Err(Missing::Censored),
                sum => sum,
            };
            sum.map_or_else(Value::Missing, |wei| over(wei / 1e9, succeeded).into())
        };
        Self {
            gas: mean(|all| all.gas_wei, |_, totals| Ok(totals.gas_wei)),
            data: mean(|all| all.data_wei, data_wei),
            slippage: mean(
                |all| all.pool_fees_wei + all.impact_wei,
                |fleet, totals| tokens_wei(fleet, totals.slippage),
            ),
            bridge: mean(|all| all.bridge_wei, |fleet, totals| tokens_wei(fleet, totals.bridge_fees)),
            waiting: mean(
                |all| all.waiting_wei,
                |fleet, totals| Ok(totals.waited_s * fleet.model.waiting_wei_per_s as f64),
            ),
            actions: succeeded + failed + censored,
            unserved_share: over(failed, succeeded + failed + censored),
        }
    }

    /// The sum of the parts, if all are known.
    pub fn total(&self) -> Value {
        let parts = [self.gas, self.data, self.slippage, self.bridge, self.waiting];
        let missing = parts.iter().filter_map(|part| part.missing()).max();
        missing
            .map_or_else(|| parts.iter().filter_map(|part| part.number()).sum::<f64>().into(), Value::Missing)
    }
}
