//! Liquidity providers, who withdraw from losing pools and return to profitable ones.
//!
//! **Captures.** All liquidity belongs to a few providers, in equal parts. After every block with swaps, a sequencer sends them
//! the pools' reserves and share supply over the network. A share's holdings change only by trades; that change at the reference
//! values is a provider's result against rebalancing, fees included. It is summed over about a window (an exponential mean) and
//! divided by a share's value. At most once per window and pool, a provider whose loss exceeds a threshold withdraws
//! [`PART_PERMILLE`] of its initial stake, down to that part; one whose result is positive deposits as much again. Both are
//! transactions that travel, queue and pay. A deposit uses the last reported reserve ratio, and any excess at execution is
//! donated to the pool.
//!
//! **Leaves out.** Other uses of withdrawn liquidity; moving a range to the price; providers with foresight. **Parameters.**
//! [`ProvidersPlan`]. **Source** loss versus rebalancing: Milionis, Moallemi, Roughgarden, Zhang (2022); the rule is ours.
//! **Checked against** balanced accounts and the order of withdrawals (`tests/it/rollup_providers.rs`).

use super::agents::Shown;
use super::{Reserves, float};
use crate::rollup::venue::context::{FleetContext, Submit};
use crate::rollup::venue::core::{Config, FleetCore};
use crate::rollup::venue::rpc::TxRequest;
use parallel_evm::U256;
use sim_model::kernel::math;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::liquidity::price::{PRICE_ONE, Path};
use sim_model::rollup::params::ProvidersPlan;
use std::ops::Range;

/// The size of a withdrawal or deposit, and the minimum stake, in thousandths of the initial stake.
pub const PART_PERMILLE: u64 = 250;
/// Providers pay up to this many times what most users would.
const FEE_ROOM: u64 = 4;

/// A provider's liquidity in a pool.
#[derive(Clone, Copy, Debug)]
struct Stake {
    /// Its initial shares.
    shares: U256,
    /// The part of them in the pool, thousandths.
    in_permille: u64,
    /// The last update: its block, and the pool's reserves and share supply.
    block: u64,
    pool: Reserves,
    supply: U256,
    /// Result over the window, relative to a share's value, as of `since_ns`.
    result: f64,
    since_ns: u64,
    decided_ns: u64,
    busy: bool,
}

/// A provider's transaction.
#[derive(Clone, Copy, Debug)]
pub struct ProviderTx {
    pool: u32,
    add: bool,
    shares: U256,
    amounts: [U256; 2],
}

/// All providers of a fleet.
#[derive(Clone, Debug)]
pub struct Providers {
    /// RPC nodes from this one on are theirs.
    first: usize,
    plan: Option<ProvidersPlan>,
    /// By provider, rollup and pool.
    stakes: Vec<Vec<Vec<Stake>>>,
    /// By transaction: those without a reply.
    sent: SortedMap<u32, ProviderTx>,
}

impl Stake {
    /// Records the pool's current reserves, at these values of its tokens.
    fn update(&mut self, now_ns: u64, window_ns: u64, pool: Reserves, supply: U256, values: [u128; 2]) {
        let value = |pool: Reserves, supply: U256| {
            let tokens = [(pool.token0, values[0]), (pool.token1, values[1])];
            let sum: f64 = tokens.iter().map(|(t, v)| float(*t) * (*v as f64 / PRICE_ONE as f64)).sum();
            sum / float(supply).max(1.0)
        };
        let (before, after) = (value(self.pool, self.supply), value(pool, supply));
        let gone = now_ns.saturating_sub(self.since_ns) as f64 / window_ns as f64;
        self.result *= math::exp(-gone);
        if before > 0.0 {
            self.result += (after - before) / before;
        }
        (self.pool, self.supply, self.since_ns) = (pool, supply, now_ns);
    }

    /// The next deposit or withdrawal, if any.
    fn decide(&mut self, now_ns: u64, plan: ProvidersPlan, pool: u32) -> Option<ProviderTx> {
        if self.busy || now_ns < self.decided_ns + plan.window_ns || self.supply.is_zero() {
            return None;
        }
        let loses = self.result < -(plan.leave_ppb as f64 / 1e9);
        let add = self.result > 0.0;
        let can = if add { self.in_permille < 1_000 } else { loses && self.in_permille > PART_PERMILLE };
        if !can {
            return None;
        }
        self.decided_ns = now_ns;
        self.busy = true;
        let shares = self.shares * U256::from(PART_PERMILLE) / U256::from(1_000);
        let amounts = [self.pool.token0, self.pool.token1].map(|held| held * shares / self.supply);
        Some(ProviderTx { pool, add, shares, amounts })
    }
}

impl Providers {
    /// The providers at the RPC nodes from `first` on; all they have is in the pools.
    pub(super) fn new(config: &Config, first: usize) -> Self {
        let (plan, economy) = (&config.plan, &config.economy);
        let providers = plan.market.as_ref().and_then(|market| market.providers);
        let many = providers.and(plan.demand.trade).map_or(0, |trade| trade.providers);
        let stake = |provider: u32, rollup: u32| {
            let reserve = config.reserve(rollup);
            Stake {
                shares: economy.provider_shares(provider, reserve),
                in_permille: 1_000,
                block: 0,
                pool: Reserves { token0: reserve, token1: reserve },
                supply: economy.total_shares(reserve),
                result: 0.0,
                since_ns: 0,
                decided_ns: 0,
                busy: false,
            }
        };
        let of_provider = |provider: u32| -> Vec<Vec<Stake>> {
            (0..plan.count).map(|rollup| vec![stake(provider, rollup); economy.pools().len()]).collect()
        };
        let stakes = (0..many).map(of_provider).collect();
        Self { first, plan: providers, stakes, sent: SortedMap::new() }
    }

    pub(super) fn rpc_nodes(&self) -> Range<usize> {
        self.first..self.first + self.stakes.len()
    }

    /// An update of pools has reached the provider at an RPC node.
    pub(super) fn on_update(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        path: &mut Path,
        rpc_node: usize,
        shown: Shown,
    ) {
        let Some(plan) = self.plan else { return };
        for ((pool, _), (held, supply)) in shown.pools.into_iter().zip(shown.supplies) {
            let stake = &mut self.stakes[rpc_node - self.first][shown.rollup as usize][pool as usize];
            // A message may overtake an earlier one.
            if shown.block <= stake.block {
                continue;
            }
            stake.block = shown.block;
            stake.update(cx.now_ns, plan.window_ns, held, supply, path.values(cx.now_ns, pool));
            let Some(order) = stake.decide(cx.now_ns, plan, pool) else { continue };
            let (economy, median_wei) = (&cx.config().economy, cx.config().plan.demand.max_fee_median_wei);
            let request = TxRequest {
                sender: cx.core.rpc_nodes[rpc_node].account(),
                to: economy.pools()[pool as usize],
                input: economy.provision(order.add, order.shares, order.amounts),
                gas_limit: economy.provide_gas_limit(order.add),
                max_fee_wei: median_wei.saturating_mul(FEE_ROOM),
                tip_wei: cx.config().plan.median_tip_wei().min(median_wei),
            };
            let tx = cx.core.request(cx.now_ns, rpc_node, shown.rollup, request);
            self.sent.insert(tx, order);
            rpc.submit(cx, tx).into_iter().for_each(|refused| self.on_reply(cx.core, refused, false));
        }
    }

    /// A provider learns whether its transaction has moved liquidity.
    pub(super) fn on_reply(&mut self, core: &FleetCore, handle: u32, moved: bool) {
        let (Some(order), tx) = (self.sent.remove(&handle), &core.txs[handle as usize]) else { return };
        let provider = usize::from(tx.rpc_node) - self.first;
        let stake = &mut self.stakes[provider][tx.rollup as usize][order.pool as usize];
        stake.busy = false;
        if moved {
            stake.in_permille =
                if order.add { stake.in_permille + PART_PERMILLE } else { stake.in_permille - PART_PERMILLE };
        }
    }
}

/// Shares in the pools of active rollups relative to the initial ones, parts per million; `None` if no rollup is active.
pub(super) fn provided_ppm(core: &FleetCore) -> Option<u64> {
    let (mut there, mut at_first) = (0.0, 0.0);
    for rollup in &core.active {
        for pool in 0..core.config.economy.pools().len() as u32 {
            there += float(core.config.pool_shares(&rollup.state, pool).1);
            at_first += float(core.config.economy.total_shares(core.config.reserve(rollup.number)));
        }
    }
    (at_first > 0.0).then(|| (there / at_first * 1e6).round() as u64)
}
