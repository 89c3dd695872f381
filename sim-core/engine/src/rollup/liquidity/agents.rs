//! Arbitrageurs, who align the rollups' prices with the reference price.
//!
//! **Captures.** Each runs at a node and has an inventory of every token on every rollup. After every block with swaps, the
//! sequencer sends it the pools' state over the network; until that arrives it uses the previous update (at first, the genesis).
//! On every update and every move of the reference price, it computes the most profitable trade on the affected pools. If the
//! profit exceeds the cost, it sends a swap that cannot lose against the reference price. The swap travels to the sequencer,
//! queues, pays for gas and reverts if a rival was faster. It has at most one swap in flight per pool. Profits are counted at the
//! reference price at execution ([`super::trades::Trade::gain_atto`](sim_model::rollup::liquidity::record::Trade::gain_atto)).
//!
//! A trade costs a fixed part of all liquidity; or, where the plan gives the liquidity's value, the gas limit of a swap at the
//! rollup's base fee in the last block it saw, plus its own tip. Rivals then raise their tips with the gain (`bids`).
//!
//! On the venues of an economy, an inventory is finite, and a swap sells no more than is left of it.
//!
//! **Leaves out.** Inventories that are carried by bridges. For cyclic arbitrage on one rollup, see [`super::searchers`].
//!
//! **Parameters.** [`MarketPlan`], [`TIPS`]. **Source** inventory arbitrage is two thirds of cross-chain arbitrage (arXiv
//! 2501.17335). **Checked against** the band of [`super::arbitrage`] in whole runs (`tests/it/rollup_agents.rs`).

use super::pool::Pool;
use super::{arbitrage, bids, float};
use crate::execution::host::FleetTimer;
use crate::rollup::venue::context::{FleetContext, Submit};
use crate::rollup::venue::core::{Config, FleetCore};
use crate::rollup::venue::rpc::{TxRequest, field};
use parallel_evm::U256;
use parallel_evm::contracts::amm;
use sim_model::kernel::random::unit_f64;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::liquidity::price::{PRICE_ONE, Path, of_log};
use sim_model::rollup::liquidity::record::Trade;
use sim_model::workload::economy::{BALANCE_WEI, RESERVE};
use sim_model::workload::params::TxKind;
use std::ops::Range;

/// Arbitrageurs pay up to this many times what most users would, tips included.
pub const TIPS: u64 = 4;

/// An arbitrageur outbids nearly all users, wei per gas.
fn tip_wei(config: &Config) -> u64 {
    config.plan.median_tip_wei().saturating_mul(20).min(max_fee_wei(config))
}

fn max_fee_wei(config: &Config) -> u64 {
    config.plan.demand.max_fee_median_wei.saturating_mul(TIPS)
}

/// What an arbitrageur knows of a rollup.
#[derive(Clone, Debug)]
struct View {
    /// By pool: the block of its last update.
    blocks: Vec<u64>,
    pools: Vec<Pool>,
    /// Logarithms of their prices.
    logs: Vec<f64>,
    /// By pool: whether a swap is in flight.
    busy: Vec<bool>,
    /// The base fee in the last update, wei.
    base_fee_wei: u64,
    /// By token: what it holds there and has not offered; `None` if that is unlimited.
    inventory: Option<Vec<U256>>,
    /// The ether that is left for its bids, wei. It starts at half of the account's balance on each rollup.
    budget_wei: u128,
    /// The gas of its last swap that succeeded, and of its last one that reverted.
    swap_gas: u64,
    revert_gas: u64,
}

/// The pool states that a sequencer publishes after a block.
#[derive(Clone, Debug)]
pub struct Shown {
    pub(super) rollup: u32,
    pub(super) block: u64,
    pub(super) pools: Vec<(u32, Pool)>,
    /// For providers: what the shares of each of these pools hold, and their number.
    pub(super) supplies: Vec<(super::Reserves, U256)>,
    base_fee_wei: u64,
}

impl Shown {
    /// These pools at the head of a rollup.
    pub(super) fn new(core: &FleetCore, place: usize, pools: &[u32], with_supplies: bool) -> Self {
        let (config, head) = (&core.config, &core.active[place]);
        let supply = |pool: &u32| config.pool_shares(&head.state, *pool);
        Self {
            rollup: head.number,
            block: head.totals.blocks,
            pools: pools.iter().map(|pool| (*pool, config.pool(&head.state, *pool))).collect(),
            supplies: pools.iter().filter(|_| with_supplies).map(supply).collect(),
            base_fee_wei: head.base_fee_wei,
        }
    }
}

/// A swap an arbitrageur sent.
#[derive(Clone, Copy, Debug)]
pub struct ArbitrageOrder {
    pool: u32,
    zero_for_one: bool,
    amount: U256,
    least: U256,
    /// In the pool's second token.
    profit: U256,
}

impl ArbitrageOrder {
    /// The token that it sells and the one that it buys, among `count` tokens.
    fn tokens(&self, count: usize) -> [usize; 2] {
        let [first, second] = [self.pool as usize, (self.pool as usize + 1) % count];
        if self.zero_for_one { [first, second] } else { [second, first] }
    }
}

/// All arbitrageurs of a fleet.
#[derive(Clone, Debug)]
pub struct Agents {
    /// RPC nodes from this one on are theirs.
    first: usize,
    /// By arbitrageur and rollup.
    views: Vec<Vec<View>>,
    /// By transaction: the swaps without a reply.
    orders: SortedMap<u32, ArbitrageOrder>,
}

impl Agents {
    /// The arbitrageurs at the RPC nodes from `first` on; they know the genesis.
    pub(super) fn new(config: &Config, first: usize) -> Self {
        let (plan, pools) = (&config.plan, config.economy.pools().len());
        let many = plan.market.as_ref().and(plan.demand.trade).map_or(0, |trade| trade.arbitrageurs);
        let view = |rollup: u32| {
            let pool = Pool::at_genesis(config.economy.pools_plan(), config.reserve(rollup));
            View {
                blocks: vec![0; pools],
                pools: vec![pool; pools],
                logs: vec![0.0; pools],
                busy: vec![false; pools],
                base_fee_wei: config.first_prices(rollup).base_fee_wei,
                inventory: config.start_of(rollup).map(|start| vec![start.inventory; pools]),
                budget_wei: BALANCE_WEI / 2,
                swap_gas: config.economy.usual_swap_gas(),
                revert_gas: config.economy.usual_swap_gas(),
            }
        };
        let views = (0..many).map(|_| (0..plan.count).map(view).collect()).collect();
        Self { first, views, orders: SortedMap::new() }
    }

    pub(super) fn rpc_nodes(&self) -> Range<usize> {
        self.first..self.first + self.views.len()
    }

    /// Sets the first timers.
    pub(super) fn start(&self, cx: &mut FleetContext<'_>) {
        (0..self.views.len()).for_each(|agent| self.await_step(cx, agent));
    }

    fn await_step(&self, cx: &mut FleetContext<'_>, agent: usize) {
        let Some(plan) = &cx.config().plan.market else { return };
        let wait_ns = plan.step_ns - cx.now_ns % plan.step_ns;
        if cx.now_ns + wait_ns <= cx.core.last_ns {
            cx.timer(wait_ns, cx.core.rpc_nodes[self.first + agent].node, FleetTimer::Agent, agent as u32);
        }
    }

    /// The reference price has moved.
    pub(super) fn on_price_step(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        path: &mut Path,
        agent: usize,
    ) {
        for rollup in 0..cx.config().plan.count {
            self.trade(cx, rpc, path, agent, rollup);
        }
        self.await_step(cx, agent);
    }

    /// An update of pools has reached the arbitrageur at an RPC node.
    pub(super) fn on_update(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        path: &mut Path,
        rpc_node: usize,
        shown: Shown,
    ) {
        let agent = rpc_node - self.first;
        let view = &mut self.views[agent][shown.rollup as usize];
        if view.blocks.iter().all(|block| shown.block > *block) {
            view.base_fee_wei = shown.base_fee_wei;
        }
        for (pool, held) in shown.pools {
            let pool = pool as usize;
            // A message may overtake an earlier one.
            if shown.block > view.blocks[pool] {
                (view.blocks[pool], view.logs[pool]) = (shown.block, held.log_price());
                view.pools[pool] = held;
            }
        }
        self.trade(cx, rpc, path, agent, shown.rollup);
    }

    /// A swap was executed or refused, which frees its pool for the next.
    pub(super) fn on_reply(&mut self, core: &FleetCore, handle: u32, trade: Option<Trade>) {
        let (Some(order), tx) = (self.orders.remove(&handle), &core.txs[handle as usize]) else { return };
        let view = &mut self.views[usize::from(tx.rpc_node) - self.first][tx.rollup as usize];
        view.busy[order.pool as usize] = false;
        if let Some(paid) = tx.paid {
            view.budget_wei = view.budget_wei.saturating_sub(paid.fee_wei());
            if paid.success { view.swap_gas = paid.gas } else { view.revert_gas = paid.gas }
        }
        if let Some(inventory) = &mut view.inventory {
            let [sold, bought] = order.tokens(inventory.len());
            match trade.filter(|trade| trade.cost_ppb.is_some()) {
                Some(trade) => inventory[bought] += U256::from(trade.bought),
                None => inventory[sold] += order.amount,
            }
        }
    }

    /// An arbitrageur sends a swap to each pool of a rollup where that pays.
    fn trade(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        path: &mut Path,
        agent: usize,
        rollup: u32,
    ) {
        let rivals = self.views.len() - 1;
        for pool in 0..cx.config().economy.pools().len() {
            let view = &mut self.views[agent][rollup as usize];
            let Some(order) = view.best_order(cx, path, pool) else { continue };
            view.busy[pool] = true;
            if let Some(inventory) = &mut view.inventory {
                let [sold, _] = order.tokens(inventory.len());
                inventory[sold] -= order.amount;
            }
            let (economy, rpc_node) = (&cx.config().economy, self.first + agent);
            let rank = unit_f64(cx.core.rpc_nodes[rpc_node].next_random(field::TIP));
            let raise_wei = view
                .bid_wei(cx, path, &order, rank, rivals)
                .unwrap_or(0)
                .saturating_sub(tip_wei(cx.config()));
            let request = TxRequest {
                sender: cx.core.rpc_nodes[rpc_node].account(),
                to: economy.pools()[pool],
                input: amm::swap(order.zero_for_one, order.amount, order.least),
                gas_limit: economy.gas_limit(TxKind::Swap),
                max_fee_wei: max_fee_wei(cx.config()).saturating_add(raise_wei),
                tip_wei: tip_wei(cx.config()) + raise_wei,
            };
            let tx = cx.core.request(cx.now_ns, rpc_node, rollup, request);
            self.orders.insert(tx, order);
            rpc.submit(cx, tx).into_iter().for_each(|refused| self.on_reply(cx.core, refused, None));
        }
    }
}

impl View {
    /// The tip per gas that a swap's gain warrants, wei; `None` if tips buy nothing, or gains have no price in ether.
    fn bid_wei(
        &self,
        cx: &FleetContext<'_>,
        path: &mut Path,
        order: &ArbitrageOrder,
        rank: f64,
        rivals: usize,
    ) -> Option<u64> {
        let config = cx.config();
        let market = config.plan.market.as_ref().filter(|_| config.plan.takes_tips())?;
        let gain_wei =
            market.wei(float(arbitrage::value(order.profit, path.values(cx.now_ns, order.pool)[1])?))?;
        let share = bids::share_of_gain(rank, rivals, self.revert_gas as f64 / self.swap_gas as f64);
        // The balance must cover the gas limit of a swap on every pool.
        let most_wei = self.budget_wei as f64
            / (config.economy.gas_limit(TxKind::Swap) as f64 * self.pools.len() as f64);
        Some(
            ((share * gain_wei / self.swap_gas as f64).min(most_wei) as u64)
                .saturating_sub(self.base_fee_wei),
        )
    }

    /// The most profitable swap on a pool, if it gains more than it costs.
    fn best_order(&self, cx: &FleetContext<'_>, path: &mut Path, pool: usize) -> Option<ArbitrageOrder> {
        let log = path.log(cx.now_ns, pool as u32);
        // There is no profit within the fee band, where most pools are most of the time.
        if self.busy[pool] || (self.logs[pool] - log).abs() < cx.config().plan.pool_fee().share() {
            return None;
        }
        let (config, price) = (cx.config(), of_log(log));
        let plan = config.plan.market.as_ref()?;
        let gas_price_wei = self.base_fee_wei.saturating_add(tip_wei(config));
        let cost = match plan.units(u128::from(config.economy.usual_swap_gas()) * u128::from(gas_price_wei)) {
            // Gas is paid in ether, profits are counted in the pool's second token.
            Some(units) => {
                let value = path.values(cx.now_ns, pool as u32)[1];
                units.saturating_mul(U256::from(PRICE_ONE)) / U256::from(value.max(1))
            }
            None => U256::from(RESERVE / 1_000_000_000) * U256::from(plan.cost_ppb),
        };
        let mut trade = self.pools[pool].arbitrage_at(config.plan.pool_fee(), price)?;
        let sold =
            |inventory: &Vec<U256>| inventory[(pool + usize::from(!trade.zero_for_one)) % inventory.len()];
        if let Some(left) = self.inventory.as_ref().map(sold).filter(|left| *left < trade.amount_in) {
            // The first part of a trade gains at least its share.
            (trade.profit, trade.amount_in) = (trade.profit * left / trade.amount_in, left);
        }
        if trade.profit <= cost {
            return None;
        }
        // The minimum output, which is worth the input at the reference price.
        let least = if trade.zero_for_one {
            arbitrage::value(trade.amount_in, price)?
        } else {
            trade.amount_in.checked_mul(U256::from(PRICE_ONE))? / U256::from(price)
        };
        Some(ArbitrageOrder {
            pool: pool as u32,
            zero_for_one: trade.zero_for_one,
            amount: trade.amount_in,
            least,
            profit: trade.profit,
        })
    }
}
