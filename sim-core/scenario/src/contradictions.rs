//! Values that contradict each other, reported before a run wastes time on them.
//!
//! Every rule is about something that cannot succeed with any seed: a transaction that fits into no block, or users
//! who give up before their turn. Poor performance is a result and draws no warning. A message states the
//! consequence, with the numbers, and then the remedy. Values that could not serve any question are refused. The others draw a
//! warning, because a sweep or a search may pass through them.

use super::error::ScenarioError;
use super::estimate::{load_factor, people, views};
use super::resolve::Context;
use super::sections::economy::own::class_of_travellers;
use super::sections::rollups::shortest_interval_ns;
use super::sections::workload::KINDS;
use super::warnings::WarningKind;
use sim_model::chain::fee_market::FeeMarketPlan;
use sim_model::chain::fork::Fork;
use sim_model::consensus::params::ConsensusPlan;
use sim_model::gossip::params::ForwardRule;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::keys::thousands;
use sim_model::keys::units::{Duration, GasAmount, Price, Size, TxRate};
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::records::format::price;
use sim_model::rollup::bridge::params::{BridgeKind, PolicyPlan};
use sim_model::rollup::params::{FeesPlan, OrderPlan, SequencingPlan};
use sim_model::workload::economy::BALANCE_WEI;
use sim_model::workload::fill::layout::FillLayout;
use sim_model::workload::mainnet::GAS_MAX;
use sim_model::workload::params::{FillPlan, PoolsPlan, TradePlan, TxKind, UsersPlan, WorkloadPlan};

/// Upper bound on the gas of a call that neither loops nor crosses a price range.
const PLAIN_CALL_GAS: u64 = 400_000;
/// Upper bound on the gas of an iteration of `compute`, or of crossing a range boundary.
const TURN_GAS: u64 = 400;
const EDGE_GAS: u64 = 60_000;
/// Standard deviations above the median of the highest bidder among 1,000 users.
const BEST_OF_A_THOUSAND: f64 = 3.090;
/// The minimum size that a transaction counts towards a throttle.
const TRANSACTION_BYTES: u64 = 100;

/// Adds the warnings about one resolved model, or refuses it.
pub(super) fn look_over(context: &Context<'_>, model: &Model) -> Result<(), ScenarioError> {
    let main = &model.chains[0];
    match &main.consensus {
        ConsensusPlan::Broadcast(broadcast) => {
            uplinks(context, model, broadcast.payload_bytes, broadcast.interval_ns);
        }
        consensus => {
            if let Some(votes_by_ns) = consensus.votes_by_ns() {
                votes(context, model, votes_by_ns);
            }
            if let WorkloadPlan::Fill(with) = main.workload {
                full(context, main, with);
                if let FillPlan::Precompile(precompile) = with.work() {
                    unpriced(context, model, main, precompile.name());
                }
            }
            if let Some(users) = main.workload.users().filter(|_| model.l1_venue().is_none()) {
                chain_users(context, model, main, users);
            }
        }
    }
    for (index, fleet) in model.rollups.iter().enumerate() {
        let one = FleetCheck { context, fleet, section: format!("rollups.{index}"), span_ns: span_ns(model) };
        one.blocks(shortest_interval_ns(&model.nodes, fleet))?;
        one.fees();
        one.market();
        one.bridges(|number| {
            format!("economy.classes.{}.policy", class_of_travellers(context, index, number))
        });
    }
    if let Some(economy) = model.economy.as_ref().filter(|economy| !economy.travellers.is_empty()) {
        let fleet = &economy.as_fleet(&model.venues());
        let class = |number| {
            economy.classes.iter().take_while(|class| class.policy.travellers() != Some(number)).count()
        };
        FleetCheck { context, fleet, section: "economy.classes".to_owned(), span_ns: span_ns(model) }
            .bridges(|number| format!("{}.policy", class(number)));
    }
    Ok(())
}

/// Checks that the calls of a chain's own users fit into its blocks.
pub(super) fn check_calls(context: &Context<'_>, chain: &ChainModel) -> Result<(), ScenarioError> {
    let Some(users) = chain.workload.users().filter(|_| chain.consensus.executes()) else { return Ok(()) };
    oversized_calls(context, users, "workload", "chain.gas_limit", chain.gas_limit, chain.limits.fork)
}

/// The time until which anything is sent, ns.
fn span_ns(model: &Model) -> u64 {
    let slots = u64::from(model.last_slot_of(&model.chains[0]));
    slots.saturating_mul(model.chains[0].consensus.interval_ns())
}

/// Warns of blocks that cannot reach any node before the votes are due.
fn votes(context: &Context<'_>, model: &Model, attest_by_ns: u64) {
    let deadline = Duration(attest_by_ns);
    let has_slots = model.chains[0].consensus.slots().is_some();
    let key = if has_slots { "chain.attest_by" } else { "consensus.timeout" };
    if let ForwardRule::AfterHeaderCheck { check_ns } = model.network.forward
        && check_ns >= attest_by_ns
    {
        let check = Duration(check_ns);
        let message = format!(
            "every node checks a block for {check} before forwarding it, but votes are due after {deadline}: \
             only the proposer's neighbours can vote for it; shorten the check, or raise `{key}`"
        );
        context.warn("network.forward", message);
    }
    let half_ns = median_latency_ns(context, model);
    if half_ns >= attest_by_ns {
        let message = format!(
            "votes are due after {deadline}, and half of all nodes are {} or more from a proposer: most vote \
             without having seen the block; raise it",
            Duration(half_ns)
        );
        let at = if !has_slots || context.written(key) { key } else { "chain.slot" };
        context.warn(at, message);
    }
}

/// The median one-way latency over all pairs of nodes, without jitter, ns.
fn median_latency_ns(context: &Context<'_>, model: &Model) -> u64 {
    let (weights, one_way_ns) = (&model.nodes.region_weights, &model.network.latency.one_way_ns);
    let key = (weights.clone(), one_way_ns.clone());
    let median_ns = context.library.value_once(key, || weighted_median_ns(weights, one_way_ns));
    let scaled = u128::from(median_ns) * u128::from(model.network.latency_scale_ppm);
    u64::try_from(scaled / 1_000_000).unwrap_or(u64::MAX)
}

fn weighted_median_ns(weights: &[(usize, u64)], one_way_ns: &[Vec<u64>]) -> u64 {
    let mut pairs: Vec<(u64, u128)> = Vec::with_capacity(weights.len() * weights.len());
    for &(from, a) in weights {
        let row = one_way_ns.get(from);
        let to = weights.iter().map(|&(to, b)| {
            let ns = row.and_then(|row| row.get(to)).copied().unwrap_or(0);
            (ns, u128::from(a) * u128::from(b))
        });
        pairs.extend(to);
    }
    pairs.cold_sort();
    let total: u128 = pairs.iter().map(|(_, weight)| weight).sum();
    let mut before = 0;
    let median = pairs.iter().find(|(_, weight)| {
        before += weight;
        before * 2 >= total
    });
    median.map_or(0, |(ns, _)| *ns)
}

/// Warns of a payload that all uplinks together cannot deliver to every node before the next is sent.
fn uplinks(context: &Context<'_>, model: &Model, payload_bytes: u64, interval_ns: u64) {
    let nodes = u128::from(model.nodes.count);
    let weights: u128 = model.nodes.hardware.iter().map(|(_, weight)| u128::from(*weight)).sum();
    let rates = model.nodes.hardware.iter().map(|(class, w)| u128::from(class.up_bps) * u128::from(*w));
    let mean_bps =
        rates.sum::<u128>() / weights.max(1) * u128::from(model.network.bandwidth_scale_ppm) / 1_000_000;
    // Every node but the sender receives it at least once.
    let least_ns = u128::from(payload_bytes) * 8_000_000_000 * (nodes - 1) / (nodes * mean_bps.max(1));
    if least_ns > u128::from(interval_ns) {
        let message = format!(
            "all uplinks together need {} to deliver {} to all nodes, but the next is sent after {}: queues grow as \
             long as it runs; send less, or less often",
            Duration(u64::try_from(least_ns).unwrap_or(u64::MAX)),
            Size(payload_bytes),
            Duration(interval_ns),
        );
        context.warn("consensus.payload", message);
    }
}

/// Warns of blocks that should be full and cannot be.
fn full(context: &Context<'_>, chain: &ChainModel, with: FillPlan) {
    let layout = FillLayout::new(
        with,
        chain.limits.fork,
        chain.gas_limit,
        chain.block_limits().room(),
        chain.initial_base_fee_wei,
    );
    let (cause, remedy) = match layout.reached.map(|kind| chain.limit_setting(kind)) {
        Some((key, value)) => (format!("`{key}` is {value}"), "lower it, or raise that limit"),
        None if !with.is_mix() && layout.gas() < chain.gas_limit / 10 * 9 => {
            ("no transaction is as small as the rest".to_owned(), "raise it")
        }
        None => return,
    };
    let about = if with.is_mix() { "about " } else { "" };
    let message = format!(
        "blocks of {} hold {about}{} gas at most, because {cause}: they are not full; {remedy}",
        with.contents(),
        thousands(layout.gas()),
    );
    context.warn("chain.gas_limit", WarningKind::Unreachable.message(&message));
}

/// Warns of blocks full of a precompile whose cost is unknown.
fn unpriced(context: &Context<'_>, model: &Model, chain: &ChainModel, precompile: &str) {
    let clients = model.nodes.clients.iter().map(|(client, _)| &client.profile);
    let chain_profile = std::iter::once(&chain.execution.profile).filter(|_| model.nodes.clients.is_empty());
    let without =
        clients.chain(chain_profile).filter(|profile| !profile.precompile_ps.contains_key(precompile));
    let names: Vec<&str> = without.map(|profile| profile.name.as_str()).collect();
    if !names.is_empty() {
        let message = format!(
            "{} has no cost for `{precompile}` (`precompile_ps`): the average for precompiles of its kind is used",
            names.join(", ")
        );
        context.warn("workload", message);
    }
}

/// Checks the users of a chain itself.
fn chain_users(context: &Context<'_>, model: &Model, chain: &ChainModel, users: &UsersPlan) {
    no_demand(context, users, "workload", span_ns(model));
    let blocks = f64::from(model.last_slot_of(chain));
    let (first, last, at) = match (&chain.fee_market, chain.fee_market.eip1559()) {
        (FeeMarketPlan::Windows(windows), _) => (windows.floor_wei, windows.floor_wei, "chain.fee_market"),
        (_, Some(rule)) => {
            let first = chain.first_base_fee_wei();
            let kept = 1.0 - 1.0 / rule.change_denominator.max(1) as f64;
            let left = if chain.demand_curve.is_some() { 1.0 } else { math::pow(kept, blocks) };
            (first, (first as f64 * left) as u64, "chain.base_fee")
        }
        _ => return,
    };
    let most = most_paid_wei(users);
    let has_large_calls = users.mix.iter().any(|(kind, _)| *kind == TxKind::Compute);
    if has_large_calls && u128::from(most) * LARGE_CALL_GAS > BALANCE_WEI {
        let message = "an account has 1,000 ETH, which does not cover the gas limit of a large call at such fees; those calls are never included";
        context.warn("workload.max_fee", message);
    }
    if first <= most {
        falling_fee(context, model, chain, users);
    }
    if last > most {
        let falls = if last < first {
            format!(" and falls to {} at most", price(last as f64))
        } else {
            String::new()
        };
        let message = format!(
            "the base fee starts at {}{falls}, and fewer than 0.1 % of users pay more than {}: blocks stay empty; lower \
             it, or raise `workload.max_fee`",
            price(first as f64),
            price(most as f64)
        );
        context.warn(at, message);
    }
}

/// The maximum gas limit of a transaction (EIP-7825).
const LARGE_CALL_GAS: u128 = 1 << 24;

/// Warns of a configured base fee that the users' demand cannot sustain.
fn falling_fee(context: &Context<'_>, model: &Model, chain: &ChainModel, users: &UsersPlan) {
    let Some(rule) = chain.fee_market.eip1559() else { return };
    let per_block =
        users.rate_milli_tps as f64 / 1e12 * views::interval_ns(model, chain) as f64 * load_factor(model);
    let load = per_block * people::mean(users).0 * rule.elasticity as f64 / chain.gas_limit as f64;
    let step = 1.0 - (1.0 - load).max(0.0) / rule.change_denominator.max(1) as f64;
    let left = math::pow(step, model.last_slot_of(chain).into());
    if left < 0.5
        && chain.initial_base_fee_wei > 0
        && context.written("chain.base_fee")
        && chain.demand_curve.is_none()
    {
        let message = format!(
            "the base fee only starts at {}: users fill about {:.0} % of the blocks' target, so it falls by about {:.0} % during \
             the run; a `chain.gas_demand` of the gas target per second holds it steady",
            Price(chain.initial_base_fee_wei),
            100.0 * load,
            100.0 * (1.0 - left),
        );
        context.warn("chain.base_fee", message);
    }
}

/// The highest bid among 1,000 users, wei per gas.
fn most_paid_wei(users: &UsersPlan) -> u64 {
    let sigma = math::ln(users.max_fee_p90_ppm as f64 / 1e6) / math::normal_quantile(0.9);
    (users.max_fee_median_wei as f64 * math::exp(sigma * BEST_OF_A_THOUSAND)) as u64
}

/// Warns if no transaction is sent at all.
fn no_demand(context: &Context<'_>, users: &UsersPlan, section: &str, span_ns: u64) {
    if u128::from(users.rate_milli_tps) * u128::from(span_ns) < 1_000_000_000_000 {
        let message = format!(
            "{} gives less than one transaction in the {} in which users send: there is probably none; raise it, or run longer",
            TxRate(users.rate_milli_tps),
            Duration(span_ns)
        );
        context.warn(&format!("{section}.rate"), message);
    }
}

/// Warns of calls that fit into no block, and refuses loops that no transaction may have.
fn oversized_calls(
    context: &Context<'_>,
    users: &UsersPlan,
    section: &str,
    field: &str,
    gas_limit: u64,
    fork: Fork,
) -> Result<(), ScenarioError> {
    let loops = users.mix.iter().any(|(kind, _)| *kind == TxKind::Compute);
    let edges = match users.trade.map(|trade| trade.pools) {
        Some(PoolsPlan::Concentrated { edges }) => u64::from(edges),
        _ => 0,
    };
    let turns = if loops { users.compute_iterations } else { 0 };
    let has_mainnet = users.mix.iter().any(|(kind, _)| kind.is_fitted_mix());
    let plain = if has_mainnet { GAS_MAX } else { PLAIN_CALL_GAS };
    let most = plain + turns.saturating_mul(TURN_GAS) + edges * EDGE_GAS;
    let cap = fork.execution_gas_max();
    // Executing the calls takes milliseconds, so only do it if one might not fit.
    if most <= gas_limit.min(cap) {
        return Ok(());
    }
    let trade = users.trade.map(|trade| TradePlan { arbitrageurs: 0, searchers: 0, ..trade });
    let few =
        UsersPlan { accounts: 2, instances: users.instances.min(2), burst: None, trade, ..users.clone() };
    for ((kind, _), needs) in users.mix.iter().zip((context.hooks.most_gas)(few, fork)) {
        let name = KINDS.iter().find(|(_, known)| known == kind).map_or("", |(name, _)| name);
        let mix = format!("{section}.mix");
        if needs > cap {
            let problem = format!(
                "`{name}` asks for more than the {} gas that a transaction may have under {}",
                thousands(cap),
                fork.name()
            );
            if *kind == TxKind::Compute {
                return Err(context.error(&format!("{section}.compute_iterations"), problem));
            }
            context.warn(&mix, format!("{problem}: such calls are never executed; leave `{name}` out of it"));
        } else if needs > gas_limit {
            let (some, outcome) = match kind {
                _ if kind.is_fitted_mix() => ("up to ", "the largest are never executed"),
                _ => ("", "none is ever executed"),
            };
            let message = format!(
                "a block has {}, and `{name}` asks for {some}{} gas: {outcome}; raise it, or leave `{name}` out \
                 of `{mix}`",
                GasAmount(gas_limit),
                thousands(needs)
            );
            context.warn(field, message);
        }
    }
    Ok(())
}

/// A fleet of rollups.
struct FleetCheck<'a> {
    context: &'a Context<'a>,
    fleet: &'a FleetModel,
    section: String,
    span_ns: u64,
}

impl FleetCheck<'_> {
    fn path(&self, field: &str) -> String {
        format!("{}.{field}", self.section)
    }

    fn warn(&self, field: &str, message: String) {
        let is_common = self.fleet.venue.is_some() && field.starts_with("economy.");
        self.context.warn(&if is_common { field.to_owned() } else { self.path(field) }, message);
    }

    /// Warns of what never gets into a block, if one begins every `interval_ns`.
    fn blocks(&self, interval_ns: u64) -> Result<(), ScenarioError> {
        let FleetModel { rules, demand, .. } = self.fleet;
        let section = self.path("demand");
        oversized_calls(
            self.context,
            demand,
            if self.fleet.venue.is_some() { "economy.demand" } else { &section },
            &self.path("gas_limit"),
            rules.gas_limit,
            self.fleet.fork,
        )?;
        no_demand(self.context, demand, &section, self.span_ns);
        let timeout = Duration(rules.timeout_ns);
        if matches!(rules.sequencing, SequencingPlan::Based { .. }) {
            return Ok(());
        }
        if let OrderPlan::Timeboost { delay_ns, express_ppm } = rules.order
            && rules.timeout_ns > 0
            && delay_ns >= rules.timeout_ns
            && express_ppm < 1_000_000
        {
            let problem = format!(
                "transactions outside the express lane wait {}, but are dropped after {timeout}",
                Duration(delay_ns)
            );
            let help = format!("shorten the delay, or raise `{}`", self.path("timeout"));
            return Err(self.context.error(&self.path("order"), problem).help(help));
        }
        if rules.timeout_ns > 0 && !rules.on_demand && rules.timeout_ns < interval_ns {
            let message = format!(
                "transactions are dropped after {timeout}, but blocks begin every {}: of {} only {} are executed; \
                 raise it, or shorten the block time",
                Duration(interval_ns),
                100,
                rules.timeout_ns * 100 / interval_ns,
            );
            self.warn("timeout", message);
        }
        if let Some(throttle) = self.fleet.batcher.throttle
            && throttle.block_bytes < TRANSACTION_BYTES
        {
            let problem = format!(
                "{} is less than any transaction, so the rollup would stall",
                Size(throttle.block_bytes)
            );
            let help = format!("allow at least {}", Size(TRANSACTION_BYTES));
            return Err(self.context.error(&self.path("batch.throttle_block"), problem).help(help));
        }
        Ok(())
    }

    /// Warns of a minimum base fee that no user pays.
    fn fees(&self) {
        let (least, most) = (self.fleet.rules.base_fee_min_wei, most_paid_wei(&self.fleet.demand));
        if least > most {
            let what = match self.fleet.rules.fees {
                FeesPlan::Eip1559(_) => "base_fee",
                _ => "fees",
            };
            let message = format!(
                "the base fee is never below {}, and fewer than 0.1 % of users pay more than {}: blocks stay empty; lower \
                 it, or raise `{}`",
                price(least as f64),
                price(most as f64),
                self.path("demand.max_fee")
            );
            let at = if self.context.written(&self.path("base_fee")) { "base_fee" } else { what };
            self.warn(at, message);
        }
    }

    /// Warns of traders who never act.
    fn market(&self) {
        let Some(market) = &self.fleet.market else { return };
        let span = Duration(self.span_ns);
        if market.step_ns >= self.span_ns {
            let message = format!(
                "reference prices move every {}, but the run ends at {span}: they never change; shorten the step",
                Duration(market.step_ns)
            );
            self.warn("economy.market.step", message);
        }
        if let Some(providers) = market.providers.filter(|providers| providers.window_ns >= self.span_ns) {
            let message = format!(
                "providers decide after {}, and the run ends at {span}: none ever does; shorten it, or run longer",
                Duration(providers.window_ns)
            );
            self.warn("economy.market.providers.window", message);
        }
    }

    /// Warns of bridge transfers that do not end in the run.
    fn bridges(&self, policy_key: impl Fn(usize) -> String) {
        for (number, travellers) in self.fleet.travellers.iter().enumerate() {
            let Some(bridge) = travellers.policy.bridge() else { continue };
            let Some(bridge) = self.fleet.bridges.get(bridge as usize) else { continue };
            let has_arbitrage = self.fleet.demand.trade.is_some_and(|trade| trade.arbitrageurs > 0);
            if matches!(travellers.policy, PolicyPlan::Route { .. }) && !has_arbitrage && self.fleet.count > 1
            {
                let message = "without arbitrageurs, prices drift apart and routes profit from that, so their loss can be negative; \
                               add a `market` with some";
                self.warn(&policy_key(number), message.to_owned());
            }
            let rule_ns = match &bridge.kind {
                BridgeKind::Canonical => {
                    self.fleet.proof.map_or(0, |p| p.latency_ns.saturating_add(p.window_ns))
                }
                BridgeKind::Standard { after_final_ns: ns }
                | BridgeKind::BeforeFinality { after_ns: ns, .. } => *ns,
                BridgeKind::Fast { attest_ns, .. } => *attest_ns,
                BridgeKind::Interop | BridgeKind::VerifiedInterop | BridgeKind::Intents { .. } => 0,
            };
            if rule_ns >= self.span_ns {
                let message = format!(
                    "a transfer over `{}` takes at least {}, but the run ends at {}: no transfer completes; run longer, or choose \
                     another bridge",
                    bridge.name,
                    Duration(rule_ns),
                    Duration(self.span_ns)
                );
                self.warn(&policy_key(number), message);
            }
        }
    }
}
