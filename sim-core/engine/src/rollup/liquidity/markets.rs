//! The markets of a fleet: reference prices, the agents who trade on its pools, and the accounting of their trades.

use super::agents::{Agents, Shown};
use super::pool::concentration;
use super::providers::{self, Providers};
use super::searchers::SearcherAgents;
use super::trades::Trades;
use super::{books, float};
use crate::chain::tree::BlockIx;
use crate::net::message::CONTROL_BYTES;
use crate::rollup::venue::context::{FleetContext, Mailbox, Port, Submit};
use crate::rollup::venue::core::{Config, FleetCore, NewBlock};
use crate::rollup::venue::replies::RECEIPT_BYTES;
use parallel_evm::contracts::amm;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::liquidity::price::Path;
use sim_model::rollup::liquidity::record::Books;
use sim_model::rollup::record::{Fate, Party};
use sim_model::workload::economy::RESERVE;

/// Distinguishes updates of pools from other messages of a sequencer.
const MESSAGE_TAG: u64 = 1 << 38;

/// What a sequencer sends to an arbitrageur or a provider after a block.
#[derive(Clone)]
struct PoolUpdate {
    rpc_node: usize,
    /// The receiver's own transactions in the block.
    confirmed: Vec<u32>,
    shown: Shown,
}

/// The markets of a fleet.
#[derive(Clone)]
pub(crate) struct Markets {
    /// Without reference prices there are no agents.
    path: Option<Path>,
    arbitrageurs: Agents,
    searchers: SearcherAgents,
    providers: Providers,
    trades: Trades,
    /// By the L1 block that carried it, if one did.
    accounting: SortedMap<Option<BlockIx>, Books>,
    /// By place: the pools that the block under execution changes, and what it adds to the accounting.
    executing: SortedMap<usize, (Vec<u32>, Books)>,
    updates: Mailbox<PoolUpdate>,
}

impl Markets {
    /// The markets of a fleet, given the first RPC node of each kind of agent.
    pub fn new(config: &Config, arbitrageurs: usize, searchers: usize, providers: usize) -> Self {
        let (market, tokens) = (config.plan.market.as_ref(), config.economy.pools().len());
        Self {
            path: market.map(|m| {
                Path::new(m.price, m.step_ns, config.seed, config.plan.draws_as(config.chain), tokens)
            }),
            arbitrageurs: Agents::new(config, arbitrageurs),
            searchers: SearcherAgents::new(config, searchers),
            providers: Providers::new(config, providers),
            trades: Trades::default(),
            accounting: SortedMap::new(),
            executing: SortedMap::new(),
            updates: Mailbox::new(Port::Markets),
        }
    }

    pub fn reference_prices(&mut self) -> Option<&mut Path> {
        self.path.as_mut()
    }

    pub fn trades(&self) -> &Trades {
        &self.trades
    }

    /// The totals of all blocks that count, where there are reference prices.
    pub fn accounting(&self, canonical: &[BlockIx]) -> Option<Books> {
        let mut sum = self.path.as_ref().map(|_| Books::default())?;
        let carriers = canonical.iter().copied().map(Some).chain([None]);
        carriers.filter_map(|block| self.accounting.get(&block)).for_each(|books| sum += *books);
        Some(sum)
    }

    /// The depth of a rollup's pools, relative to a constant-product pool with all liquidity.
    pub fn depth(&self, core: &FleetCore, rollup: u32) -> f64 {
        let (config, pools) = (&core.config, core.config.economy.pools());
        let reserve = match core
            .active
            .get(core.place(rollup))
            .filter(|_| !self.providers.rpc_nodes().is_empty())
        {
            Some(head) => {
                pools.iter().map(|pool| float(head.state.slot(*pool, amm::TOTAL_SHARES_SLOT))).sum::<f64>()
                    / pools.len() as f64
            }
            None => float(config.reserve(rollup)),
        };
        reserve / RESERVE as f64 * concentration(config.economy.pools_plan())
    }

    /// Shares in the pools of active rollups relative to the initial ones, parts per million; `None` where there are no providers.
    pub fn provided_ppm(&self, core: &FleetCore) -> Option<u64> {
        if self.providers.rpc_nodes().is_empty() { None } else { providers::provided_ppm(core) }
    }

    /// What the holders of express lanes have gained after gas, gwei.
    pub fn lane_gain_gwei(&self, core: &FleetCore) -> Option<u64> {
        core.active.iter().find_map(|rollup| rollup.lane_holder)?;
        let (mut units, mut fees_wei) = (0_i128, 0_u128);
        for (handle, tx) in core.txs.iter().filter(|(_, tx)| tx.fate == Fate::Included && core.holds_lane(tx))
        {
            let (swap, legs) = (self.trades.swap(handle as u32), self.trades.legs(handle as u32));
            units += swap.iter().chain(legs).map(|trade| trade.surplus_units).sum::<i128>();
            fees_wei += tx.paid.map_or(0, |paid| paid.fee_wei());
        }
        Some(((core.config.plan.market.as_ref()?.wei(units as f64)? - fees_wei as f64) / 1e9) as u64)
    }

    /// Sets the first timers.
    pub fn start(&self, cx: &mut FleetContext<'_>) {
        self.arbitrageurs.start(cx);
        self.searchers.start(cx);
    }

    /// The reference prices have moved, for one arbitrageur.
    pub fn on_price_step(&mut self, cx: &mut FleetContext<'_>, rpc: &mut dyn Submit, agent: usize) {
        if let Some(path) = &mut self.path {
            self.arbitrageurs.on_price_step(cx, rpc, path, agent);
        }
    }

    /// It is time for a searcher's next probe of a rollup.
    pub fn on_probe_due(&mut self, cx: &mut FleetContext<'_>, rpc: &mut dyn Submit, number: u32) {
        if let Some(path) = &mut self.path {
            self.searchers.on_timer(cx, rpc, path, number);
        }
    }

    /// Drops a user's swap that is no longer needed.
    pub fn forget(&mut self, tx: u32) {
        self.trades.forget(tx);
    }

    /// An RPC node has the reply to a transaction, which may be an agent's.
    pub fn on_reply(&mut self, cx: &FleetContext<'_>, tx: u32) {
        match cx.core.rpc_node_of(tx).party {
            Party::Arbitrageur => self.arbitrageurs.on_reply(cx.core, tx, self.trades.swap(tx)),
            Party::Searcher => self.searchers.on_reply(cx, tx, self.trades.legs(tx)),
            Party::Provider => self.providers.on_reply(cx.core, tx, self.trades.moved(tx).is_some()),
            Party::Person | Party::Bridge => {}
        }
    }

    /// Notes the trades of a block that a sequencer has begun to execute.
    pub fn on_executed(&mut self, cx: &FleetContext<'_>, block: &NewBlock) {
        let followed = cx.config().plan.demand.trade.is_some();
        let traded = if followed { self.trades.note(cx, self.path.as_mut(), block) } else { Vec::new() };
        let change = self.path.as_mut().map(|path| books::of_block(cx, path, block));
        self.executing.insert(block.place, (traded, change.unwrap_or_default()));
    }

    /// A block is sealed: its sequencer updates arbitrageurs and providers. Returns the pools that it changed.
    pub fn on_sealed(
        &mut self,
        cx: &mut FleetContext<'_>,
        rpc: &mut dyn Submit,
        place: usize,
        txs: &[u32],
    ) -> Vec<u32> {
        let (traded, change) = self.executing.remove(&place).unwrap_or_default();
        *self.accounting.entry(cx.core.carrier.as_ref().map(|carrier| carrier.block)).or_default() += change;
        let (arbitrageurs, providers) = (self.arbitrageurs.rpc_nodes(), self.providers.rpc_nodes());
        if arbitrageurs.is_empty() && providers.is_empty() {
            return traded;
        }
        let shown = Shown::new(cx.core, place, &traded, !providers.is_empty());
        let pool_bytes: u64 = shown.pools.iter().map(|(_, pool)| pool.bytes()).sum();
        // Agents who compare gas costs with gains are also sent the gas price.
        let price_bytes =
            cx.config().plan.market.as_ref().and_then(|plan| plan.worth_milli_eth).map_or(0, |_| 8);
        for (viewer, rpc_node) in (0_u64..).zip(arbitrageurs.chain(providers.clone())) {
            // Providers get their confirmations as users do.
            let is_provider = providers.contains(&rpc_node);
            let is_from_receiver =
                |tx: &u32| !is_provider && usize::from(cx.core.txs[*tx as usize].rpc_node) == rpc_node;
            let confirmed: Vec<u32> = txs.iter().copied().filter(is_from_receiver).collect();
            if traded.is_empty() && confirmed.is_empty() {
                continue;
            }
            let shares_bytes = if is_provider { 32 * shown.supplies.len() as u64 } else { 0 };
            let bytes = CONTROL_BYTES
                + RECEIPT_BYTES * confirmed.len() as u64
                + pool_bytes
                + price_bytes
                + shares_bytes;
            let round = MESSAGE_TAG ^ viewer << 34 ^ shown.block << 20 ^ u64::from(shown.rollup);
            let (from, to) = (cx.core.sequencer(place), cx.core.rpc_nodes[rpc_node].node);
            let update = PoolUpdate { rpc_node, confirmed, shown: shown.clone() };
            if let Some(update) = self.updates.send(cx, from, to, bytes, round, update) {
                self.receive(cx, rpc, update);
            }
        }
        traded
    }

    /// An update has arrived from another node.
    pub fn on_message(&mut self, cx: &mut FleetContext<'_>, rpc: &mut dyn Submit, content: u32) {
        let update = self.updates.take(content);
        self.receive(cx, rpc, update);
    }

    fn receive(&mut self, cx: &mut FleetContext<'_>, rpc: &mut dyn Submit, update: PoolUpdate) {
        for tx in cx.core.accept(cx.now_ns, update.confirmed, false) {
            self.on_reply(cx, tx);
        }
        let Some(path) = &mut self.path else { return };
        if self.providers.rpc_nodes().contains(&update.rpc_node) {
            self.providers.on_update(cx, rpc, path, update.rpc_node, update.shown);
        } else {
            self.arbitrageurs.on_update(cx, rpc, path, update.rpc_node, update.shown);
        }
    }
}
