//! Searchers, who spend block space on probing for arbitrage.
//!
//! **Captures.** Each has its own contract, which reads a ring of pools on chain and trades around it if that is profitable
//! ([`parallel_evm::contracts::cycle`]); otherwise the call does nothing but still pays for gas. Searchers do not know the
//! opportunities: they send such probes to every rollup at random times, at a low tip, as long as a probe's expected gain exceeds
//! its price. They learn both from their own probes. At a probe rate r, the expected gain is the recent gain per second (an
//! exponential mean over the window) divided by r. So the break-even rate is the gain per second over the price of a probe,
//! including the required margin. Gas per probe and its price come from the receipts. Cheap gas therefore causes more probes;
//! competing searchers interleave their probes and each gains less; and together they spend their gains on gas, whatever its
//! price. Every rollup is probed at least once per window, to keep learning.
//!
//! **Leaves out.** Probes sent because of a pending transaction (sequencers show none); amounts found off chain; bids for the top
//! of the block; contracts' upkeep. Gas that a probe reserved and did not use is not offered to others within a block, as for
//! everybody ([`crate::rollup::venue::sequencer`]): near the gas limit probes displace more than where builders refill blocks.
//!
//! **Parameters.** [`SearchersPlan`], [`RATE_MAX`], [`UNDERWAY_MAX`], [`FEE_ROOM`]. **Source** cyclic arbitrage searched on
//! chain uses over half of the gas on Base and Optimism, 7 % on Arbitrum, and pays under a quarter of the fees (arXiv
//! 2506.14768). **Checked against** gains equal to spending, and more probes at lower prices
//! (`tests/it/rollup_searchers.rs`, `validation`, `searchers-spend-what-they-take`).

use crate::execution::host::FleetTimer;
use crate::rollup::venue::context::{FleetContext, Submit};
use crate::rollup::venue::core::Config;
use crate::rollup::venue::rpc::TxRequest;
use parallel_evm::contracts::cycle;
use parallel_evm::{Bytes, U256};
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw, exponential};
use sim_model::rollup::liquidity::price::{PRICE_ONE, Path};
use sim_model::rollup::liquidity::record::Trade;
use sim_model::rollup::params::SearchersPlan;

/// Maximum probes per second from one searcher to one rollup.
pub const RATE_MAX: f64 = 200.0;
/// Maximum probes in flight to one rollup.
pub const UNDERWAY_MAX: u32 = 2_000;
/// Probes may cost up to this many times the price last seen.
pub const FEE_ROOM: u64 = 4;
/// The weight of a receipt in the moving average of a probe's gas.
const GAS_WEIGHT: f64 = 0.05;
/// Distinct from the entities of reference prices.
const PROBES: u64 = 1 << 62;

/// What a searcher knows of a rollup.
#[derive(Clone, Debug)]
struct Target {
    /// Gains per second, wei, as of `since_ns`.
    gains: f64,
    since_ns: u64,
    /// Gas of a probe.
    gas: f64,
    /// Base fee last seen, wei.
    base_fee_wei: u64,
    in_flight: u32,
    probes: u64,
    /// The latest probe and its call data, which the following ones share while they are alike.
    latest: Option<(SearcherProbe, Bytes)>,
}

/// A probe that was sent.
#[derive(Clone, Copy, Debug)]
pub struct SearcherProbe {
    /// Minimum gain for which it trades, units of the first token.
    least: u128,
}

/// All searchers of a fleet.
#[derive(Clone, Debug)]
pub struct SearcherAgents {
    /// RPC nodes from this one on are theirs.
    first: usize,
    plan: Option<SearchersPlan>,
    /// By searcher, then by rollup.
    targets: Vec<Target>,
}

impl Target {
    /// Gains per second at `now_ns`, wei.
    fn gains_at(&self, now_ns: u64, window_s: f64) -> f64 {
        let since_s = now_ns.saturating_sub(self.since_ns) as f64 / 1e9;
        self.gains * math::exp(-since_s / window_s)
    }

    /// The profitable rate of probes, per second.
    fn rate(&self, now_ns: u64, plan: SearchersPlan) -> f64 {
        let window_s = plan.window_ns as f64 / 1e9;
        let price = self.gas * (self.base_fee_wei as f64 + plan.tip_wei as f64);
        let asked = price * (1.0 + plan.margin_ppm as f64 / 1e6);
        let least = 1.0 / window_s;
        if asked > 0.0 { (self.gains_at(now_ns, window_s) / asked).clamp(least, RATE_MAX) } else { RATE_MAX }
    }
}

impl SearcherAgents {
    /// The searchers at the RPC nodes from `first` on.
    pub(super) fn new(config: &Config, first: usize) -> Self {
        let plan = &config.plan;
        let searchers = plan.market.as_ref().and_then(|market| market.searchers);
        let searchers = searchers.map(|settings| {
            if plan.takes_tips() { settings } else { SearchersPlan { tip_wei: 0, ..settings } }
        });
        let many = searchers.and(plan.demand.trade).map_or(0, |trade| trade.searchers);
        let target = |number: u32| Target {
            gains: 0.0,
            since_ns: 0,
            gas: config.economy.idle_probe_gas() as f64,
            base_fee_wei: config.first_prices(number % plan.count).base_fee_wei,
            in_flight: 0,
            probes: 0,
            latest: None,
        };
        Self { first, plan: searchers, targets: (0..many * plan.count).map(target).collect() }
    }

    /// Sets the first timers.
    pub(super) fn start(&self, cx: &mut FleetContext<'_>) {
        (0..self.targets.len() as u32).for_each(|number| self.await_probe(cx, number));
    }

    /// Schedules the next probe of a target by the rate that pays now, and within a window at the latest.
    fn await_probe(&self, cx: &mut FleetContext<'_>, number: u32) {
        let (Some(plan), config, target) = (self.plan, cx.config(), &self.targets[number as usize]) else {
            return;
        };
        let entity = PROBES | u64::from(config.chain) << 32 | u64::from(number);
        let random = draw(config.seed, Purpose::MARKET, entity, target.probes);
        let wait_s = exponential(random, 1.0 / target.rate(cx.now_ns, plan));
        let wait_ns = ((wait_s * 1e9) as u64).clamp(1, plan.window_ns);
        if cx.now_ns + wait_ns <= cx.core.last_ns {
            let node = cx.core.rpc_nodes[self.first + (number / config.plan.count) as usize].node;
            cx.timer(wait_ns, node, FleetTimer::Searcher, number);
        }
    }

    /// It is time for a probe of a target.
    pub(super) fn on_timer(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        path: &mut Path,
        number: u32,
    ) {
        let (Some(plan), target) = (self.plan, &mut self.targets[number as usize]) else { return };
        target.probes += 1;
        if target.in_flight < UNDERWAY_MAX {
            target.in_flight += 1;
            let (config, price_wei) = (cx.config(), target.base_fee_wei + plan.tip_wei);
            let (economy, searcher, rollup) =
                (&config.economy, number / config.plan.count, number % config.plan.count);
            let probe = SearcherProbe::new(config, price_wei, path.values(cx.now_ns, 0)[0]);
            target.latest.take_if(|(latest, _)| latest.least != probe.least);
            let encode = || (probe, cycle::probe(&economy.ring(), U256::from(probe.least)));
            let rpc_node = self.first + searcher as usize;
            let request = TxRequest {
                sender: cx.core.rpc_nodes[rpc_node].account(),
                to: economy.searcher(searcher),
                input: target.latest.get_or_insert_with(encode).1.clone(),
                gas_limit: economy.probe_gas_limit(),
                max_fee_wei: price_wei.saturating_mul(FEE_ROOM),
                tip_wei: plan.tip_wei,
            };
            let tx = cx.core.request(cx.now_ns, rpc_node, rollup, request);
            rpc.submit(cx, tx).into_iter().for_each(|refused| self.on_reply(cx, refused, &[]));
        }
        self.await_probe(cx, number);
    }

    /// A searcher learns the result of a probe, which made these swaps.
    pub(super) fn on_reply(&mut self, cx: &FleetContext<'_>, handle: u32, legs: &[Trade]) {
        let (Some(plan), fleet, tx) = (self.plan, &cx.config().plan, &cx.core.txs[handle as usize]) else {
            return;
        };
        let gained: i128 = legs.iter().map(|leg| leg.surplus_units).sum();
        let wei = fleet.market.as_ref().and_then(|market| market.wei(gained as f64)).unwrap_or(0.0);
        let searcher = usize::from(tx.rpc_node) - self.first;
        let target = &mut self.targets[searcher * fleet.count as usize + tx.rollup as usize];
        target.in_flight = target.in_flight.saturating_sub(1);
        let window_s = plan.window_ns as f64 / 1e9;
        target.gains = target.gains_at(cx.now_ns, window_s) + wei.max(0.0) / window_s;
        target.since_ns = cx.now_ns;
        // A refused one has no receipt.
        if let Some(paid) = tx.paid {
            target.gas += GAS_WEIGHT * (paid.gas as f64 - target.gas);
            target.base_fee_wei = paid.base_fee_wei;
        }
    }
}

impl SearcherProbe {
    /// A probe at a gas price, where the ring's first token has this reference value.
    fn new(config: &Config, price_wei: u64, value: u128) -> Self {
        // The gain must cover the gas that trading adds to probing.
        let more = config.economy.trading_gas();
        let market = config.plan.market.as_ref();
        let units = market.and_then(|market| market.units(u128::from(more) * u128::from(price_wei)));
        let least =
            units.map_or(U256::ZERO, |units| units * U256::from(PRICE_ONE) / U256::from(value.max(1)));
        Self { least: least.saturating_to() }
    }
}
