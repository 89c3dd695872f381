//! The pools and the `market` of an economy: the keys, and how they are resolved and written back.

use super::rollups::SectionResolver;
use crate::error::ScenarioError;
use sim_model::kernel::math;
use sim_model::keys::group::{GroupBuilder, choice, quantity, real, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Real, Share};
use sim_model::keys::{Keys, Settings, thousands};
use sim_model::model::{FleetModel, limits};
use sim_model::net::params::LatencyTable;
use sim_model::rollup::liquidity::price::PricePlan;
use sim_model::rollup::params::{MarketPlan, ProvidersPlan, SearchersPlan};
use sim_model::workload::params::{PoolsPlan, TradePlan, TxKind, UsersPlan};

/// Parts per billion in a part per million.
pub(super) const PPB: u64 = 1_000;
pub(super) const ONE_TOKEN: &str = "a market needs two tokens, and there is one instance of each contract";
const NO_SWAPS: &str = "nobody swaps: the mix has no `swap`";

/// The type of automated market maker that pools use.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub enum PoolsSpec {
    /// Constant product: liquidity at all prices.
    Constant,
    /// Concentrated liquidity: the same capital in one range around the initial price. The pool is deeper within the range,
    /// and a swap that would leave it reverts. Ranges are never moved.
    Concentrated {
        /// Upper end of the range, as a relative increase over the initial price; the range extends downwards by the same
        /// factor. It is rounded to the nearest power of 1.006.
        #[key(default = 0.1, range = "0.006..=9")]
        range: Real,
    },
}

/// Reference prices and arbitrageurs.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct MarketSpec {
    /// Daily standard deviation of a token's log price. That of a pair is 1.41 times as large, because both tokens move.
    #[key(default = 0.05, range = "0..=10")]
    pub volatility: Real,
    /// Price jumps per token per day. Only in a fleet's own economy.
    #[key(default = 0, range = "0..=100000")]
    pub jumps: Real,
    /// Standard deviation of a jump's logarithm. Only in a fleet's own economy.
    #[key(default = 0.01, range = "0..=1")]
    pub jump: Real,
    /// Time between reference price updates.
    #[key(default = "1 s", range = "100 ms..=1 h")]
    #[cost(None)]
    pub step: Duration,
    /// Number of arbitrageurs. Each watches all rollups, at most 10,000, from its own node and holds inventory on each. Allowed: 0 to 100,
    /// at most `nodes.count`. Default: 2, and 1 in a fleet's own economy.
    pub arbitrageurs: Option<u64>,
    /// What they hold of each token together, as a share of a pool that holds all liquidity. It is divided equally among them and the
    /// venues. Not in a fleet's own economy.
    #[key(default = 0.05, range = "0..=1")]
    pub inventory: Share,
    /// An arbitrageur's cost per trade in addition to the pool fee, in parts per billion of the reserve of a pool that
    /// holds all liquidity: 10 is 2 cents for a pool worth 4 million dollars. Only in a fleet's own economy, and not with searchers.
    /// Default: the gas of a swap if the economy has a `worth_eth`, else 10.
    #[key(range = "0..=1_000_000_000")]
    pub cost_ppb: Option<u64>,
    /// MEV searchers, whose probe transactions look for cyclic arbitrage across all pools and use block space even if they
    /// find none. They need a `demand.instances` of 2 to 4. Default: none.
    pub searchers: Option<SearchersSpec>,
    /// Liquidity providers that can withdraw and return. Default: none; liquidity is never withdrawn.
    pub providers: Option<ProvidersSpec>,
}

/// Providers of liquidity.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct ProvidersSpec {
    /// Number of providers, who own the liquidity in equal shares. Multiplied by the number of rollups, it must not exceed
    /// 10,000. Allowed: 1 to 100, at most `nodes.count`.
    #[key(default = 2)]
    pub count: u64,
    /// Approximate period over which returns are summed. A provider makes at most one decision per pool in this period.
    #[key(default = "1 min", range = "1 s..=1 h")]
    #[cost(None)]
    pub window: Duration,
    /// Withdrawal threshold: a provider withdraws a quarter of what it had when its loss versus rebalancing over the window
    /// exceeds this share of its position in the pool.
    #[key(default = 0.00001, range = "0..=1")]
    pub leave: Real,
}

/// Searchers.
#[derive(Clone, Copy, Debug, PartialEq, Keys)]
pub struct SearchersSpec {
    /// Number of searchers, each with its own node and a contract on every rollup. Multiplied by the number of rollups, it
    /// must not exceed 10,000. Allowed: 0 to 100, at most `nodes.count`.
    #[key(default = 3)]
    pub count: u64,
    /// Tip per gas. Default: 1 % of the minimum base fee.
    #[key(range = "0..=1 eth")]
    pub tip: Option<Price>,
    /// Gains are averaged over about this long, and each rollup is probed at least once in it.
    #[key(default = "30 s", range = "1 s..=1 h")]
    #[cost(None)]
    pub window: Duration,
    /// Required expected profit of a probe, as a multiple of its cost.
    #[key(default = 0, range = "0..=100")]
    pub margin: Real,
}

/// The rollups that share a market.
#[derive(Clone, Copy)]
pub(super) struct Rollups {
    pub count: u32,
    /// The nodes on which the market's participants can run.
    pub nodes: u32,
    /// The minimum base fee, which the searchers' tip follows.
    pub base_fee_wei: u64,
}

pub(super) fn has_swaps(demand: &UsersPlan) -> bool {
    demand.mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0)
}

pub(super) fn milli_eth(worth: Real) -> u64 {
    worth.0 / 1_000
}

/// The section is an economy.
impl SectionResolver<'_> {
    /// The path of `demand.instances`, which stands beside a fleet's own economy.
    pub(super) fn instances_path(&self) -> String {
        format!("{}.demand.instances", self.section.strip_suffix(".economy").unwrap_or(self.section))
    }

    /// Gives the users' pools their kind.
    pub(super) fn pools(&self, spec: Option<PoolsSpec>, demand: &mut UsersPlan) -> Result<(), ScenarioError> {
        let Some(PoolsSpec::Concentrated { range }) = spec else { return Ok(()) };
        if !has_swaps(demand) {
            return Err(self.context.error(&self.path("pools"), NO_SWAPS));
        }
        let trade = demand.trade.unwrap_or_else(TradePlan::usual);
        demand.trade = Some(TradePlan { pools: PoolsPlan::concentrated(range.0 as f64 / 1e6), ..trade });
        Ok(())
    }

    /// The pools' fee in basis points, unless it is the default.
    pub(super) fn pool_fee(
        &self,
        fee: Option<Share>,
        demand: &mut UsersPlan,
    ) -> Result<Option<u16>, ScenarioError> {
        let Some(Share(ppm)) = fee else { return Ok(None) };
        let refuse = |problem: &str| Err(self.context.error(&self.path("pool_fee"), problem));
        if !ppm.is_multiple_of(100) {
            return refuse("a pool's fee is a whole number of basis points, such as 0.0005");
        }
        if !has_swaps(demand) {
            return refuse(NO_SWAPS);
        }
        demand.trade = Some(demand.trade.unwrap_or_else(TradePlan::usual));
        Ok((ppm != 3_000).then_some((ppm / 100) as u16))
    }

    /// The position of a region in the latency table.
    pub(super) fn region(
        &self,
        field: &str,
        name: &str,
        latency: &LatencyTable,
    ) -> Result<u16, ScenarioError> {
        let names = || latency.regions.iter().map(|region| region.name.as_str());
        names().position(|known| known == name).map(|at| at as u16).ok_or_else(|| {
            let problem = format!("the latency table `{}` has no region `{name}`", latency.name);
            self.context.error(&self.path(field), problem).allowed(name, names())
        })
    }

    pub(super) fn arbitrageur_regions(
        &self,
        names: &[String],
        demand: &UsersPlan,
        latency: &LatencyTable,
    ) -> Result<Vec<u16>, ScenarioError> {
        let most = demand.trade.map_or(0, |trade| trade.arbitrageurs as usize);
        self.context.at_most(
            &self.path("arbitrageur_regions"),
            names.len(),
            most,
            "regions for so few `market.arbitrageurs`",
        )?;
        names.iter().map(|name| self.region("arbitrageur_regions", name, latency)).collect()
    }

    /// The market, whose participants are added to `demand`.
    pub(super) fn market(
        &self,
        spec: &MarketSpec,
        worth_eth: Option<Real>,
        demand: &mut UsersPlan,
        rollups: Rollups,
    ) -> Result<MarketPlan, ScenarioError> {
        let (context, most) = (self.context, 100.min(u64::from(rollups.nodes)));
        let arbitrageurs = self.count("market.arbitrageurs", spec.arbitrageurs.unwrap_or(1), 0, most)?;
        if arbitrageurs > 0 && u64::from(rollups.count) > limits::WATCHED_ROLLUPS_MAX {
            let problem = format!(
                "arbitrageurs watch every rollup: {} are more than {}",
                thousands(rollups.count.into()),
                thousands(limits::WATCHED_ROLLUPS_MAX)
            );
            return Err(context.error(&self.path("market.arbitrageurs"), problem));
        }
        if !has_swaps(demand) {
            return Err(context.error(&self.path("market"), NO_SWAPS));
        }
        let searchers =
            spec.searchers.map_or(Ok(0), |spec| self.watchers("searchers", spec.count, 0, rollups))?;
        let providers =
            spec.providers.map_or(Ok(0), |spec| self.watchers("providers", spec.count, 1, rollups))?;
        if spec.searchers.is_some() && demand.instances > 4 {
            let problem = format!(
                "searchers go around the ring of all pools: {} are more than 4, and each takes a fee",
                demand.instances
            );
            return Err(context.error(&self.instances_path(), problem));
        }
        if spec.searchers.is_some() && spec.cost_ppb.is_some() {
            let problem = "with searchers, a trade costs its gas, which `worth_eth` converts";
            return Err(context.error(&self.path("market.cost_ppb"), problem).help("leave it out"));
        }
        let worth_eth = worth_eth.or(spec.searchers.map(|_| Real(1_000_000_000)));
        let trade = demand.trade.unwrap_or_else(TradePlan::usual);
        demand.trade = Some(TradePlan { arbitrageurs, searchers, providers, ..trade });
        Ok(MarketPlan {
            price: PricePlan {
                volatility_ppb: (spec.volatility.0 as f64 * 1e3 / math::sqrt(86_400.0)).round() as u64,
                jumps_milli_per_day: spec.jumps.0 / 1_000,
                jump_ppm: spec.jump.0,
            },
            step_ns: spec.step.0,
            cost_ppb: spec.cost_ppb.unwrap_or(10),
            worth_milli_eth: worth_eth.filter(|_| spec.cost_ppb.is_none()).map(milli_eth),
            searchers: spec.searchers.map(|SearchersSpec { tip, window, margin, .. }| SearchersPlan {
                tip_wei: tip.map_or(rollups.base_fee_wei / 100, |tip| tip.0),
                window_ns: window.0,
                margin_ppm: margin.0,
            }),
            providers: spec
                .providers
                .map(|spec| ProvidersPlan { window_ns: spec.window.0, leave_ppb: spec.leave.0 * PPB }),
        })
    }

    /// Checks the number of participants that each watch every rollup.
    fn watchers(&self, who: &str, count: u64, least: u64, rollups: Rollups) -> Result<u32, ScenarioError> {
        let field = format!("market.{who}.count");
        let watchers = self.count(&field, count, least, 100.min(u64::from(rollups.nodes)))?;
        if count * u64::from(rollups.count) <= limits::WATCHED_ROLLUPS_MAX {
            return Ok(watchers);
        }
        let problem = format!(
            "{count} {who} on {} rollups: their product is above {}",
            thousands(rollups.count.into()),
            thousands(limits::WATCHED_ROLLUPS_MAX)
        );
        Err(self.context.error(&self.path(&field), problem))
    }
}

pub(super) fn written_pools(pools: PoolsPlan) -> Node {
    let Some(end) = pools.log_end() else { return choice("Constant") };
    // The shortest number that gives the same range.
    let reach_ppm = ((math::exp(end) - 1.0) * 1e6).round() as u64;
    let rounded = |step: u64| reach_ppm.saturating_add(step / 2) / step * step;
    let same = |ppm: &u64| *ppm > 0 && PoolsPlan::concentrated(*ppm as f64 / 1e6) == pools;
    let range = [1_000_000, 100_000, 10_000, 1_000, 100, 10].map(rounded).into_iter().find(same);
    GroupBuilder::default().with("range", real(range.unwrap_or(reach_ppm))).choice("Concentrated")
}

/// Adds the keys beside `market` that describe the trading on a fleet, apart from the kind of its pools.
pub(super) fn with_trading(group: GroupBuilder, fleet: &FleetModel, latency: &LatencyTable) -> GroupBuilder {
    let regions = fleet.arbitrageur_regions.iter().map(|at| text(&latency.regions[usize::from(*at)].name));
    group
        .maybe("worth_eth", fleet.worth_milli_eth().map(|milli| real(milli.saturating_mul(1_000))))
        .maybe("pool_fee", fleet.pool_fee_bp.map(|points| quantity(Share(u64::from(points) * 100))))
        .listed("arbitrageur_regions", regions.collect())
}

/// The keys of a fleet's market, if it has one.
pub(super) fn written(fleet: &FleetModel) -> GroupBuilder {
    let Some(market) = &fleet.market else { return GroupBuilder::default() };
    let number = |count: fn(&TradePlan) -> u32| whole(fleet.demand.trade.as_ref().map_or(0, count));
    let searchers = market.searchers.map(|searchers| {
        GroupBuilder::default()
            .with("count", number(|trade| trade.searchers))
            .with("tip", quantity(Price(searchers.tip_wei)))
            .with("window", quantity(Duration(searchers.window_ns)))
            .with("margin", real(searchers.margin_ppm))
            .node()
    });
    let providers = market.providers.map(|providers| {
        GroupBuilder::default()
            .with("count", number(|trade| trade.providers))
            .with("window", quantity(Duration(providers.window_ns)))
            .with("leave", real(providers.leave_ppb / PPB))
            .node()
    });
    let PricePlan { volatility_ppb, jumps_milli_per_day, jump_ppm } = market.price;
    let is_own = fleet.venue.is_none();
    GroupBuilder::default()
        .with("volatility", real((volatility_ppb as f64 * math::sqrt(86_400.0) / PPB as f64).round() as u64))
        .maybe("jumps", is_own.then(|| real(jumps_milli_per_day.saturating_mul(1_000))))
        .maybe("jump", is_own.then(|| real(jump_ppm)))
        .with("step", quantity(Duration(market.step_ns)))
        .with("arbitrageurs", number(|trade| trade.arbitrageurs))
        .maybe("cost_ppb", market.worth_milli_eth.is_none().then(|| whole(market.cost_ppb)))
        .maybe("searchers", searchers)
        .maybe("providers", providers)
}
