//! `pools` and `market` of a fleet of rollups: the keys, and how they are resolved, written back, described and warned about.

use super::rollups::{FleetSpec, SectionResolver};
use crate::error::ScenarioError;
use crate::library::duration;
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::kernel::math;
use sim_model::keys::group::{GroupBuilder, choice, quantity, real, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Real, Share};
use sim_model::keys::{Settings, thousands};
use sim_model::model::{FleetModel, limits};
use sim_model::net::params::LatencyTable;
use sim_model::rollup::liquidity::price::PricePlan;
use sim_model::rollup::params::{MarketPlan, ProvidersPlan, SearchersPlan};
use sim_model::rollup::presets;
use sim_model::workload::params::{PoolsPlan, TradePlan, TxKind, UsersPlan};

/// The type of automated market maker used by the fleet's pools.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum PoolsSpec {
    /// Constant product: liquidity at all prices.
    Constant,
    /// Concentrated liquidity: the same capital in one range around the initial price. The pool is deeper within the range,
    /// and a swap that would leave it reverts. Ranges are never moved.
    Concentrated {
        /// Upper end of the range, as a relative increase over the initial price; the range extends downwards by the same
        /// factor. It is rounded to the nearest power of 1.006. Allowed: 0.006 to 9. Default: 0.1.
        #[serde(default)]
        range: Option<Real>,
    },
}

/// Reference prices and arbitrageurs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MarketSpec {
    /// Daily standard deviation of a token's log price. That of a pair is 1.41 times as large, because both tokens move.
    /// Allowed: 0 to 10. Default: 0.05.
    pub volatility: Option<Real>,
    /// Price jumps per token per day. Allowed: 0 to 100,000. Default: 0.
    pub jumps: Option<Real>,
    /// Standard deviation of a jump's logarithm. Allowed: 0 to 1. Default: 0.01.
    pub jump: Option<Real>,
    /// Time between reference price updates. Allowed: 100 ms to 1 h. Default: "1 s".
    pub step: Option<Duration>,
    /// Number of arbitrageurs. Each watches all rollups from its own node and holds inventory on every rollup. With any,
    /// `count` is at most 10,000. Allowed: 0 to 100, at most `nodes.count`. Default: 1.
    pub arbitrageurs: Option<u64>,
    /// An arbitrageur's cost per trade in addition to the pool fee, in parts per billion of the reserve of a pool that
    /// holds all liquidity: 10 is 2 cents for a pool worth 4 million dollars. Allowed: 0 to 1,000,000,000. Default: 10.
    pub cost_ppb: Option<u64>,
    /// Value in ether of one token's reserve in a pool that holds all liquidity. It cannot be combined with `cost_ppb`:
    /// arbitrageurs then pay the gas of a swap at the rollup's gas price, and results are in ether. Allowed: 0.001 to
    /// 100,000,000. Default: unset, or 1000 if there are searchers.
    pub worth_eth: Option<Real>,
    /// MEV searchers, whose probe transactions look for cyclic arbitrage across all pools and use block space even if they
    /// find none. They need a `demand.instances` of 2 to 4.
    pub searchers: Option<SearchersSpec>,
    /// Liquidity providers that can withdraw and return. Default: none; liquidity is never withdrawn.
    pub providers: Option<ProvidersSpec>,
}

/// Providers of liquidity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ProvidersSpec {
    /// Number of providers, who own the liquidity in equal shares. Multiplied by the fleet's `count`, it must not exceed
    /// 10,000. Allowed: 1 to 100, at most `nodes.count`. Default: 2.
    pub count: Option<u64>,
    /// Approximate period over which returns are summed. A provider makes at most one decision per pool in this period.
    /// Allowed: 1 s to 1 h. Default: "1 min".
    pub window: Option<Duration>,
    /// Withdrawal threshold: a provider withdraws a quarter of what it had when its loss versus rebalancing over the window
    /// exceeds this share of its position in the pool. Allowed: 0 to 1. Default: 0.00001.
    pub leave: Option<Real>,
}

/// Searchers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SearchersSpec {
    /// Number of searchers, each with its own node and a contract on every rollup. Multiplied by the fleet's `count`, it
    /// must not exceed 10,000. Allowed: 0 to 100, at most `nodes.count`. Default: 3.
    pub count: Option<u64>,
    /// Tip per gas. Allowed: 0 to 1 eth. Default: 1 % of the minimum base fee.
    pub tip: Option<Price>,
    /// Gains are averaged over about this long, and each rollup is probed at least once in it. Allowed: 1 s to 1 h.
    /// Default: "30 s".
    pub window: Option<Duration>,
    /// Required expected profit of a probe, as a multiple of its cost. Allowed: 0 to 100. Default: 0.
    pub margin: Option<Real>,
}

impl SectionResolver<'_> {
    /// The kind of the pools, which is set at `path`, and who cannot use them.
    pub(crate) fn pools(
        &self,
        spec: &FleetSpec,
        path: &str,
        demand: &mut UsersPlan,
    ) -> Result<(), ScenarioError> {
        let Some(PoolsSpec::Concentrated { range }) = spec.pools else { return Ok(()) };
        let ppm = range.map_or(100_000, |range| range.0);
        let ppm = self.context.between(&format!("{path}.range"), ppm, (6_000, 9_000_000), Real)?;
        if !demand.mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0) {
            let problem = "nobody swaps: the mix has no `swap`";
            return Err(self.context.error(path, problem));
        }
        let trade = demand.trade.unwrap_or_else(TradePlan::usual);
        demand.trade = Some(TradePlan { pools: PoolsPlan::concentrated(ppm as f64 / 1e6), ..trade });
        Ok(())
    }

    /// The fee at `path` in basis points, unless it is the default. It completes the pools, so their code is checked here.
    pub(super) fn pool_fee(
        &self,
        fee: Option<Share>,
        path: &str,
        demand: &mut UsersPlan,
    ) -> Result<Option<u16>, ScenarioError> {
        let ppm = self.context.between(path, fee.map_or(3_000, |fee| fee.0), (100, 100_000), Share)?;
        if !ppm.is_multiple_of(100) {
            return Err(self
                .context
                .error(path, "a pool's fee is a whole number of basis points, such as 0.0005"));
        }
        let points = (ppm != 3_000).then_some((ppm / 100) as u16);
        if !demand.mix.iter().any(|(kind, _)| *kind == TxKind::Swap) {
            return fee
                .map_or(Ok(None), |_| Err(self.context.error(path, "nobody swaps: the mix has no `swap`")));
        }
        demand.trade = demand.trade.or(fee.map(|_| TradePlan::usual()));
        Ok(points)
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
        spec: &FleetSpec,
        demand: &UsersPlan,
        latency: &LatencyTable,
    ) -> Result<Vec<u16>, ScenarioError> {
        let names = spec.arbitrageur_regions.as_deref().unwrap_or_default();
        let most = demand.trade.map_or(0, |trade| trade.arbitrageurs as usize);
        self.context.at_most(
            &self.path("arbitrageur_regions"),
            names.len(),
            most,
            "regions for so few `market.arbitrageurs`",
        )?;
        names.iter().map(|name| self.region("arbitrageur_regions", name, latency)).collect()
    }

    pub(crate) fn market(
        &self,
        spec: &FleetSpec,
        demand: &mut UsersPlan,
        (count, nodes): (u32, u32),
    ) -> Result<Option<MarketPlan>, ScenarioError> {
        let Some(market) = &spec.market else { return Ok(None) };
        let real = |field: &str, value: Option<Real>, default: u64, most: u64| {
            let path = self.path(&format!("market.{field}"));
            let value = value.map_or(default, |value| value.0);
            self.context.between(&path, value, (0, most), Real)
        };
        let day_ppm = real("volatility", market.volatility, 50_000, 10_000_000)?;
        let jumps_ppm = real("jumps", market.jumps, 0, 100_000_000_000)?;
        let jump_ppm = real("jump", market.jump, 10_000, 1_000_000)?;
        let second_ns = 1_000_000_000;
        let step_ns = market.step.map_or(second_ns, |step| step.0);
        let most = 100.min(u64::from(nodes));
        let arbitrageurs = self.count("market.arbitrageurs", market.arbitrageurs.unwrap_or(1), 0, most)?;
        if arbitrageurs > 0 && u64::from(count) > limits::WATCHED_ROLLUPS_MAX {
            let problem = format!(
                "arbitrageurs watch every rollup: {} are more than {}",
                thousands(count.into()),
                thousands(limits::WATCHED_ROLLUPS_MAX)
            );
            return Err(self.context.error(&self.path("market.arbitrageurs"), problem));
        }
        if !demand.mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0) {
            let problem = "nobody swaps: the mix has no `swap`";
            return Err(self.context.error(&self.path("market"), problem));
        }
        let (searchers, searching) = self.searchers(spec, market, demand, (count, nodes))?;
        let worth_milli_eth = self.worth(market)?;
        let (providers, providing) = self.providers(market, (count, nodes))?;
        let trade = demand.trade.unwrap_or_else(TradePlan::usual);
        demand.trade = Some(TradePlan { arbitrageurs, searchers, providers, ..trade });
        Ok(Some(MarketPlan {
            price: PricePlan {
                volatility_ppb: (day_ppm as f64 * 1e3 / math::sqrt(86_400.0)).round() as u64,
                jumps_milli_per_day: jumps_ppm / 1_000,
                jump_ppm,
            },
            step_ns: self.duration("market.step", step_ns, (100_000_000, 3_600 * second_ns))?,
            cost_ppb: self.context.between(
                &self.path("market.cost_ppb"),
                market.cost_ppb.unwrap_or(10),
                (0, 1_000_000_000),
                thousands,
            )?,
            worth_milli_eth,
            searchers: searching,
            providers: providing,
        }))
    }

    fn worth(&self, market: &MarketSpec) -> Result<Option<u64>, ScenarioError> {
        let default = market.searchers.is_some().then_some(Real(1_000_000_000));
        let Some(worth) = market.worth_eth.or(default) else { return Ok(None) };
        if market.cost_ppb.is_some() {
            let problem =
                "what a trade costs is given twice: by `cost_ppb`, and by the price of gas and `worth_eth`";
            return Err(self
                .context
                .error(&self.path("market.cost_ppb"), problem)
                .help("leave out one of them; with searchers, `cost_ppb`"));
        }
        let bounds = (1_000, 100_000_000_000_000);
        let worth_ppm = self.context.between(&self.path("market.worth_eth"), worth.0, bounds, Real)?;
        Ok(Some(worth_ppm / 1_000))
    }

    /// The number of providers, and their strategy.
    fn providers(
        &self,
        market: &MarketSpec,
        (count, nodes): (u32, u32),
    ) -> Result<(u32, Option<ProvidersPlan>), ScenarioError> {
        let Some(spec) = &market.providers else { return Ok((0, None)) };
        let path = |field: &str| self.path(&format!("market.providers.{field}"));
        let most = 100.min(u64::from(nodes));
        let many = self.context.count_u32(&path("count"), Some(spec.count.unwrap_or(2)), 1, most)?;
        self.watch("providers", many, count)?;
        let window_ns = self.context.between(
            &path("window"),
            spec.window.map_or(60_000_000_000, |d| d.0),
            (1_000_000_000, 3_600_000_000_000),
            duration,
        )?;
        let leave = spec.leave.map_or(10, |leave| leave.0);
        let leave_ppm = self.context.between(&path("leave"), leave, (0, 1_000_000), Real)?;
        Ok((many, Some(ProvidersPlan { window_ns, leave_ppb: leave_ppm * 1_000 })))
    }

    /// Limits the number of agents that each watch every rollup.
    fn watch(&self, who: &str, many: u32, count: u32) -> Result<(), ScenarioError> {
        if u64::from(many) * u64::from(count) <= limits::WATCHED_ROLLUPS_MAX {
            return Ok(());
        }
        let problem = format!(
            "{} {who} on {} rollups: their product is above {}",
            thousands(many.into()),
            thousands(count.into()),
            thousands(limits::WATCHED_ROLLUPS_MAX)
        );
        Err(self.context.error(&self.path(&format!("market.{who}.count")), problem))
    }

    /// The number of searchers, and their strategy.
    fn searchers(
        &self,
        fleet: &FleetSpec,
        market: &MarketSpec,
        demand: &UsersPlan,
        (count, nodes): (u32, u32),
    ) -> Result<(u32, Option<SearchersPlan>), ScenarioError> {
        let Some(spec) = &market.searchers else { return Ok((0, None)) };
        let path = |field: &str| self.path(&format!("market.searchers.{field}"));
        let most = 100.min(u64::from(nodes));
        let many = self.context.count_u32(&path("count"), Some(spec.count.unwrap_or(3)), 0, most)?;
        self.watch("searchers", many, count)?;
        if demand.instances > 4 {
            let problem = format!(
                "searchers go around the ring of all pools: {} are more than 4, and each takes a fee",
                demand.instances
            );
            return Err(self.context.error(&self.path("demand.instances"), problem));
        }
        let least = fleet.rules.base_fee.map_or_else(
            || {
                presets::named(fleet.preset.as_deref().unwrap_or("op-like"))
                    .map_or(0, |p| p.rules.base_fee_min_wei)
            },
            |price| price.0,
        );
        let tip_wei = self.context.between(
            &path("tip"),
            spec.tip.map_or(least / 100, |tip| tip.0),
            (0, limits::PRICE_MAX_WEI),
            Price,
        )?;
        let window_ns = self.context.between(
            &path("window"),
            spec.window.map_or(30_000_000_000, |d| d.0),
            (1_000_000_000, 3_600_000_000_000),
            duration,
        )?;
        let margin = spec.margin.map_or(0, |margin| margin.0);
        let margin_ppm = self.context.between(&path("margin"), margin, (0, 100_000_000), Real)?;
        Ok((many, Some(SearchersPlan { tip_wei, window_ns, margin_ppm })))
    }
}

/// Parts per billion in a part per million.
pub(super) const PPB: u64 = 1_000;

pub(super) fn written_pools(pools: PoolsPlan) -> Node {
    let Some(end) = pools.log_end() else { return choice("Constant") };
    // The shortest number that gives the same range.
    let reach_ppm = ((math::exp(end) - 1.0) * 1e6).round() as u64;
    let rounded = |step: u64| reach_ppm.saturating_add(step / 2) / step * step;
    let same = |ppm: &u64| *ppm > 0 && PoolsPlan::concentrated(*ppm as f64 / 1e6) == pools;
    let range = [1_000_000, 100_000, 10_000, 1_000, 100, 10].map(rounded).into_iter().find(same);
    GroupBuilder::default().with("range", real(range.unwrap_or(reach_ppm))).choice("Concentrated")
}

pub(super) fn daily_volatility_ppm(price: PricePlan) -> u64 {
    (price.volatility_ppb as f64 * math::sqrt(86_400.0) / PPB as f64).round() as u64
}

pub(super) fn written_fee(fleet: &FleetModel) -> Option<Node> {
    fleet.pool_fee_bp.map(|points| quantity(Share(u64::from(points) * 100)))
}

/// Adds the keys of a market's searchers and providers.
pub(super) fn with_agents(group: GroupBuilder, fleet: &FleetModel) -> GroupBuilder {
    let Some(market) = &fleet.market else { return group };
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
    group.maybe("searchers", searchers).maybe("providers", providers)
}

pub(super) fn written_regions(fleet: &FleetModel, latency: &LatencyTable) -> Vec<Node> {
    fleet.arbitrageur_regions.iter().map(|region| text(&latency.regions[usize::from(*region)].name)).collect()
}

pub(super) fn written_market(market: &MarketPlan, trade: Option<&TradePlan>) -> GroupBuilder {
    let PricePlan { jumps_milli_per_day, jump_ppm, .. } = market.price;
    // A trade's cost is given either directly or by `worth_eth`.
    let cost = market.worth_milli_eth.is_none().then(|| whole(market.cost_ppb));
    GroupBuilder::default()
        .with("volatility", real(daily_volatility_ppm(market.price)))
        .with("jumps", real(jumps_milli_per_day.saturating_mul(1_000)))
        .with("jump", real(jump_ppm))
        .with("step", quantity(Duration(market.step_ns)))
        .with("arbitrageurs", whole(trade.map_or(0, |trade| trade.arbitrageurs)))
        .maybe("cost_ppb", cost)
        .maybe("worth_eth", market.worth_milli_eth.map(|milli| real(milli.saturating_mul(1_000))))
}
