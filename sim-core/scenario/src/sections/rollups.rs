//! `rollups`: the keys, and how they are resolved, written back, described and warned about.

mod blocks;
mod description;
pub(super) mod machines;
mod options;
mod posting;
pub(crate) mod warnings;

pub(crate) use description::described;
pub(crate) use machines::shortest_interval_ns;
pub(crate) use machines::written_execution;
pub use machines::{FleetExecutionSpec, MachinesSpec};
pub use posting::ReplicationSpec;
pub(crate) use warnings::warnings;

use super::blobs::SCHEDULE;
use super::economy::{self, ClassPolicySpec, EconomySpec, VenueSpec};
use super::fees;
use super::markets::ONE_TOKEN;
use super::steps::{self, StepSpec};
use super::workload::{self, UsersSpec};
use crate::error::ScenarioError;
use crate::library::duration;
use crate::resolve::Context;
use sim_model::chain::fee_market::FeeMarketSpec;
use sim_model::chain::fork::Fork;
use sim_model::execution::profile::follows_trie;
use sim_model::keys::group::{GroupBuilder, choice, flag, numbers, quantity, real, text, whole, with};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Price, Real, Share, Size, TxRate};
use sim_model::keys::{Keys, Settings, thousands};
use sim_model::model::{ChainModel, FleetModel, Model, NodesModel, limits};
use sim_model::net::params::{LatencyTable, MachinesPlan};
use sim_model::rollup::params::{
    BatcherKeys, BatcherPlan, OrderSpec, ProofKeys, ProofPlan, RulesKeys, RulesPlan, SequencingPlan,
    SequencingSpec, SharesPlan, ThrottlePlan,
};
use sim_model::rollup::presets::{self, Preset};
use sim_model::rollup::venue::data_layer::ExternalSpec;
use sim_model::rollup::venue::throttle::Controller;
use std::collections::{BTreeMap, BTreeSet};

/// Rollups on the chain `main`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum RollupsSpec {
    /// One rollup or many of a kind: each with its own state, sequencer and batches; idle ones cost nothing.
    Fleet(FleetSpec),
}

/// Rollups of one kind.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct FleetSpec {
    /// Name shown in reports; unique. Default: the preset's name.
    pub name: Option<String>,
    /// Number of rollups.
    #[key(default = 1, range = "1..=1_000_000")]
    pub count: Option<u64>,
    /// Rollup preset that supplies the omitted fields (see `list`). Default: "op-like".
    pub preset: Option<String>,
    /// The distribution of demand over the rollups. Default: Equal.
    pub shares: Option<SharesSpec>,
    /// User demand, summed over the fleet; without it, the fleet is a venue of the `economy`, if there is one. The fields are those of `Users`; `delivery` and `bundle` have no effect.
    /// Default: 10 tx/s from 2000 accounts over 4 instances, the mix `rollup` (with 10 % swaps if a key needs pools), and a median maximum fee of 20 times the minimum base fee or `tip`, whichever is larger.
    pub demand: Option<UsersSpec>,
    /// Nodes that run sequencers and batchers, each for an equal number of rollups. Allowed: 1 to 10,000, at most `count` and `nodes.count`. Default: one
    /// for each rollup as far as the nodes allow, or 1 for a shared sequencer.
    pub sequencers: Option<u64>,
    /// The hardware and regions of the sequencers.
    pub sequencer: MachinesSpec,
    /// The sequencers' nodes also validate the L1. Default: false, so they have no stake.
    pub staked: Option<bool>,
    /// How each pool's liquidity is split across the rollups; every rollup must get some. Default: not split; each rollup
    /// has as much as a standalone chain.
    pub liquidity: Option<SharesSpec>,
    /// The pools, market, bridges and classes of users that its rollups share, if it has a `demand`. Its users send at any cost, so the
    /// keys about what actions are worth and about equilibria are refused. A venue may only set `pools`.
    pub economy: EconomySpec,
    /// Machines that follow each rollup, in addition to `nodes.count`: they receive every block from the sequencer and
    /// execute it. Allowed: 0 to 100. Default: 4 for one rollup or if `follower` is given, else 0.
    pub followers: Option<u64>,
    /// The hardware and regions of the followers.
    pub follower: MachinesSpec,
    /// Nodes that derive each rollup from the L1 alone: they fetch what is posted and execute it. Allowed: 0 to 100, less than
    /// `nodes.count`. Default: 0.
    pub derivers: Option<u64>,
    #[key(flatten)]
    pub(super) rules: RulesKeys,
    /// The OP Stack's DA footprint limit: a block's estimated compressed bytes, times this much gas, may not exceed its gas
    /// limit, and the base fee follows the larger of that and the gas used. Allowed: 0 (no such limit) to 65,535. Default: 400
    /// for "op-like", 148 for "base-like", else 0.
    // The OP Stack stores the scalar in 16 bits.
    #[key(range = "0..=65_535")]
    pub da_footprint: Option<u64>,
    /// The most bytes of signed transactions in a block. Allowed: 0 (no such limit), or 1 kB to 1 GB. Default: "95 kB" for
    /// "arbitrum-like", else 0.
    #[cost(SizeLimit, Capacity)]
    pub size_limit: Option<Size>,
    /// The fork by whose rules gas is charged and counted. Default: Arbitrum for "arbitrum-like", else Osaka, whatever the L1's.
    pub fork: Option<Fork>,
    /// The users' median tip per gas (log-normal) under `order: PriorityFee`. Under other orders a tip buys nothing, and
    /// nobody offers one. Default: `base_fee`.
    #[key(range = "0..=1 eth")]
    pub tip: Option<Price>,
    /// Lowers the gas limit until a full block takes the slowest of the sequencer, the followers and their links this share
    /// of the block time. `gas_limit` stays the maximum. Flashblocks are merged if their fixed costs would take more than half of
    /// that time. Default: a fixed gas limit.
    #[key(range = "0.01..=1")]
    pub sustain: Option<Real>,
    /// The fee market: any of a chain's. Its floor is `base_fee`.
    /// Default: the preset's, also of what is left out of `Eip1559` and of `base`.
    pub fees: Option<FeeMarketSpec>,
    /// Shares of each block that are reserved for kinds of transactions or classes of users, written like `chain.lanes`. Default: none.
    pub lanes: Option<BTreeMap<String, Share>>,
    /// Other transactions may use what the `lanes` leave unused, and those of the lanes come first, as in World Chain's priority
    /// blockspace for humans. Default: false.
    pub lend_lanes: Option<bool>,
    /// Posting to the L1.
    pub batch: BatchSpec,
    /// Proofs: `Off`, or times and gas. Default: the preset's.
    pub proof: Option<ProofSpec>,
    /// How the fleet's sequencers, followers and derivers execute blocks. Default: the scenario's `execution`.
    pub execution: FleetExecutionSpec,
    /// Costs of its blocks that you have measured. `[(at: InsteadOfBuilding, time: "80 ms")]` sets the sequencer's time per block or
    /// flashblock. `[(time: "0.3 ms * transactions")]` adds to that of followers and derivers. Allowed: up to 16, on the execution
    /// cores, at building or execution. Default: none.
    pub steps: Option<Vec<StepSpec>>,
    /// Its place in the scenario's `economy`, if it has no `demand` of its own.
    pub venue: VenueSpec,
    /// What followers get of each block: `Blocks`, which they execute, or `StateDiffs`, which they apply. Default: Blocks.
    pub replication: Option<ReplicationSpec>,
    /// The sequencer sends each block to this many followers, and each of them forwards it to as many. Default:
    /// the sequencer sends it to all.
    #[key(range = "1..=100")]
    pub fanout: Option<u64>,
}

impl FleetSpec {
    /// Whether one of its keys describes pools or trades.
    fn trades(&self) -> bool {
        self.liquidity.is_some()
            || self.demand.as_ref().is_some_and(|demand| demand.keys.trade.is_some())
            || self.economy.market.is_some()
            || self.economy.pools.is_some()
            || self.economy.pool_fee.is_some()
    }
}

/// The mix that is fitted to real rollups, and an assumed share of swaps in the simulated pools.
pub(super) fn default_mix(has_swaps: bool) -> BTreeMap<String, u64> {
    let shares: &[(&str, u64)] = if has_swaps { &[("rollup", 9), ("swap", 1)] } else { &[("rollup", 1)] };
    shares.iter().map(|(kind, share)| ((*kind).to_owned(), *share)).collect()
}

/// The distribution of demand or liquidity over rollups.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum SharesSpec {
    /// Uniform distribution.
    Equal,
    /// The r-th in proportion to r^-exponent. Allowed exponent: 0 to 10.
    Zipf(Real),
    /// Relative shares, one per rollup.
    Given(Vec<u64>),
}

/// Posting to the L1.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BatchSpec {
    #[key(flatten)]
    pub(super) keys: BatcherKeys,
    /// Compresses every batch. Otherwise a sample is compressed, and the sizes of the others are estimated from it, which
    /// is far faster. Default: false.
    pub exact: Option<bool>,
    /// Backlog of executed but unposted bytes above which blocks are throttled; 0 means never. Default: "10 MB" before compression
    /// under `Step`, and "3.2 MB" after it under `Quadratic`; never in presets without a throttle.
    #[cost(Blobs, Indirect)]
    pub throttle_at: Option<Size>,
    /// Estimated compressed bytes of a throttled block, at least 100 B per transaction. Default: "21 kB" under `Step`, and "130 kB"
    /// under `Quadratic`.
    #[cost(Blobs, Indirect)]
    pub throttle_block: Option<Size>,
    /// How a throttled block's size follows the backlog. Default: Quadratic.
    pub controller: Option<Controller>,
    /// Most batches of a rollup that are sent and not yet included in an L1 block. Default: 18.
    #[key(range = "1..=1000")]
    pub in_flight: Option<u64>,
    /// Batchers start at a random point of their cycle, and complete their last batch as if the users went on. Default: true for the
    /// venues of an `economy` and on an L1 with `chain.epochs`, else false.
    pub steady: Option<bool>,
    /// An external data availability layer (alt-DA), which takes the batches instead of the L1, as in
    /// `(throughput: "100 Mbit/s")`. Default: none.
    pub external: Option<ExternalSpec>,
}

impl BatchSpec {
    fn controller(&self) -> Controller {
        self.controller.unwrap_or(Controller::Quadratic)
    }
}

/// How batches are proven.
#[derive(Clone, Debug, PartialEq, Keys)]
pub enum ProofSpec {
    /// Batches are never proven.
    Off,
    /// A proof, or an assertion, some time after the batch is on the L1.
    On(ProofKeys),
}

pub(crate) fn resolve(
    context: &Context<'_>,
    specs: &[RollupsSpec],
    has_economy: bool,
    nodes: &mut NodesModel,
    latency: &LatencyTable,
    chains: &mut [ChainModel],
) -> Result<Vec<FleetModel>, ScenarioError> {
    if specs.is_empty() {
        return Ok(Vec::new());
    }
    context.at_most("rollups", specs.len(), limits::FLEETS_MAX, "fleets")?;
    let main = &mut chains[0];
    if !main.consensus.executes() {
        let problem = "rollups post to blocks, and `Broadcast` has none";
        return Err(context.error("rollups", problem));
    }
    let assumes_blobs = main.blobs.is_none();
    if assumes_blobs {
        main.blobs = super::blobs::at_reserve(SCHEDULE, main.initial_base_fee_wei);
    }
    let mut names: BTreeSet<String> = chains.iter().map(|chain| chain.name.clone()).collect();
    let mut fleets = Vec::new();
    for (index, RollupsSpec::Fleet(spec)) in specs.iter().enumerate() {
        let section = format!("rollups.{index}");
        let keys = SectionResolver { context, section: &section };
        let mut fleet = keys.fleet(spec, has_economy && spec.demand.is_none(), nodes, latency, &chains[0])?;
        if !names.insert(fleet.name.clone()) {
            let problem = format!("two chains or fleets are called `{}`", fleet.name);
            return Err(context.error(&format!("{section}.name"), problem).help("add `name: \"...\"`"));
        }
        keys.complete(spec, &mut fleet, nodes, latency)?;
        fleets.push(fleet);
    }
    if assumes_blobs && !chains[0].consensus.keeps_time() && fleets.iter().any(FleetModel::posts_blobs) {
        let message = "the L1 has no blobs of its own, so each of its blocks is given Ethereum's 21. Set `chain.blobs`, or post with \
                       `batch.data: Calldata(\"100 kB\")`";
        context.warn("rollups", message);
    }
    Ok(fleets)
}

pub(super) struct SectionResolver<'a> {
    pub(super) context: &'a Context<'a>,
    pub(super) section: &'a str,
}

impl SectionResolver<'_> {
    pub(crate) fn path(&self, field: &str) -> String {
        format!("{}.{field}", self.section)
    }

    pub(crate) fn count(&self, field: &str, value: u64, low: u64, high: u64) -> Result<u32, ScenarioError> {
        self.context.count_u32(&self.path(field), Some(value), low, high)
    }

    pub(crate) fn duration(&self, field: &str, ns: u64, bounds: (u64, u64)) -> Result<u64, ScenarioError> {
        self.context.between(&self.path(field), ns, bounds, duration)
    }

    /// Refuses the first of these keys that the scenario sets.
    pub(crate) fn refuse_written(&self, fields: &[&str], problem: &str) -> Result<(), ScenarioError> {
        let written = fields.iter().map(|field| self.path(field)).find(|path| self.context.written(path));
        written.map_or(Ok(()), |path| Err(self.context.error(&path, problem)))
    }

    fn fleet(
        &self,
        spec: &FleetSpec,
        is_venue: bool,
        nodes: &NodesModel,
        latency: &LatencyTable,
        l1: &ChainModel,
    ) -> Result<FleetModel, ScenarioError> {
        economy::check_keys(self, spec, is_venue)?;
        let name = spec.preset.as_deref().unwrap_or("op-like");
        let Some(preset) = presets::named(name) else {
            let problem = format!("there is no design of rollups `{name}`");
            return Err(self.context.error(&self.path("preset"), problem).allowed(name, presets::names()));
        };
        let count = spec.count.unwrap_or(1) as u32;
        let most = limits::SEQUENCERS_MAX.min(u64::from(count)).min(u64::from(nodes.count));
        let rules = self.rules(spec, &preset, l1)?;
        let (fees, metering) = fees::rollup(
            self.context,
            &self.path("fees"),
            &self.path("base_fee"),
            spec.fees.as_ref(),
            &rules.fees,
            rules.base_fee_min_wei,
        )?;
        let rules = RulesPlan { fees, ..rules };
        let shared = matches!(rules.sequencing, SequencingPlan::Shared { .. });
        if shared && spec.sequencers.is_some_and(|many| many > 1) {
            let problem = "a shared sequencer is one node for all rollups";
            return Err(self.context.error(&self.path("sequencers"), problem).help("leave it out"));
        }
        let default = if shared { 1 } else { most };
        let based = matches!(rules.sequencing, SequencingPlan::Based { .. });
        let sequencers = self.count("sequencers", spec.sequencers.unwrap_or(default), 1, most)?;
        let others = u64::from(nodes.count) - 1;
        let least = rules.base_fee_min_wei;
        // Wallets leave room above the minimum base fee and the tip, so hardly any user is priced out of an idle rollup.
        let max_fee = Price(
            least.max(spec.tip.map_or(0, |tip| tip.0)).saturating_mul(20).clamp(1_000, limits::PRICE_MAX_WEI),
        );
        let mut demand = spec.demand.clone().unwrap_or_default();
        demand.keys.rate.get_or_insert(TxRate(10_000));
        demand.keys.accounts.get_or_insert(2_000);
        demand.keys.instances.get_or_insert(4);
        demand.keys.max_fee.get_or_insert(max_fee);
        if demand.application.is_none() {
            let mut policies = spec.economy.classes.iter().map(|class| &class.policy);
            let has_swaps =
                spec.trades() || policies.any(|policy| matches!(policy, Some(ClassPolicySpec::Travel(_))));
            demand.mix.get_or_insert_with(|| default_mix(has_swaps));
        }
        let liquidity = self.liquidity(spec, &demand, count)?;
        let demand = workload::users(self.context, &self.path("demand"), &demand)?;
        let is_followed = count == 1 || spec.follower != MachinesSpec::default();
        let mut fleet = FleetModel {
            waiting_wei_per_s: 0,
            worth_milli_eth: None,
            in_flight: None,
            sequencer: MachinesPlan::default(),
            sequencers_have_stake: false,
            follower: MachinesPlan::default(),
            sustain_ppm: None,
            choice: None,
            application: None,
            fork: spec.fork.unwrap_or_else(|| presets::fork(name)),
            da_footprint: None,
            block_size_bytes: None,
            tip_wei: None,
            venue: None,
            is_steady: false,
            data_layer: None,
            applies_diffs: false,
            fanout: None,
            controller: None,
            pool_fee_bp: None,
            metering,
            lanes: Default::default(),
            steps: Vec::new(),
            arbitrageur_regions: Vec::new(),
            compresses_all: spec.batch.exact.unwrap_or(false),
            name: spec.name.clone().unwrap_or_else(|| name.to_owned()),
            preset: name.to_owned(),
            l1: 0,
            count,
            shares: self.shares("shares", spec.shares.as_ref(), count)?.unwrap_or(SharesPlan::Equal),
            liquidity,
            market: None,
            bridges: Vec::new(),
            travellers: Vec::new(),
            demand,
            sequencers,
            followers: self.count(
                "followers",
                spec.followers.unwrap_or(if is_followed && !based { 4.min(others) } else { 0 }),
                0,
                100,
            )?,
            derivers: self.count("derivers", spec.derivers.unwrap_or(0), 0, others.min(100))?,
            rules,
            batcher: self.batcher(spec, &preset, l1)?,
            proof: self.proof(spec, &preset)?,
            execution: self.execution(&spec.execution, &l1.execution)?,
            state: self.state(&spec.execution, &l1.state)?,
        };
        let has_hit_rate = self.context.written("execution.cached") && follows_trie(&fleet.execution.profile);
        fleet.state.cached_ppm = has_hit_rate.then_some(fleet.execution.cached_ppm);
        blocks::resolve(self, spec, &mut fleet)?;
        if !is_venue {
            let keys = SectionResolver { context: self.context, section: &self.path("economy") };
            economy::own::resolve(&keys, &spec.economy, &mut fleet, nodes.count, latency)?;
        }
        posting::resolve(self, spec, &mut fleet, is_venue, l1)?;
        fleet.controller = fleet
            .batcher
            .throttle
            .map(|_| spec.batch.controller())
            .filter(|given| *given != fleet.controller());
        Ok(fleet)
    }

    fn shares(
        &self,
        field: &str,
        spec: Option<&SharesSpec>,
        count: u32,
    ) -> Result<Option<SharesPlan>, ScenarioError> {
        let path = self.path(field);
        match spec {
            None => Ok(None),
            Some(SharesSpec::Equal) => Ok(Some(SharesPlan::Equal)),
            Some(SharesSpec::Zipf(exponent)) => {
                let exponent_ppm = self.context.exponent(&path, *exponent)?;
                Ok(Some(SharesPlan::Zipf { exponent_ppm }))
            }
            Some(SharesSpec::Given(shares)) => {
                if shares.len() != count as usize {
                    let problem = format!("{} shares for {} rollups", shares.len(), thousands(count.into()));
                    return Err(self.context.error(&path, problem));
                }
                for share in shares {
                    self.context.between(&path, *share, (0, limits::SHARE_MAX), thousands)?;
                }
                if shares.iter().all(|share| *share == 0) {
                    return Err(self.context.error(&path, "no rollup has a share above 0"));
                }
                Ok(Some(SharesPlan::Given(shares.clone())))
            }
        }
    }

    fn liquidity(
        &self,
        spec: &FleetSpec,
        demand: &UsersSpec,
        count: u32,
    ) -> Result<Option<SharesPlan>, ScenarioError> {
        let liquidity = self.shares("liquidity", spec.liquidity.as_ref(), count)?;
        if let Some(SharesPlan::Given(shares)) = &liquidity
            && let Some(empty) = shares.iter().position(|share| *share == 0)
        {
            let problem = format!("rollup {empty} has no liquidity: every swap there would fail");
            return Err(self
                .context
                .error(&self.path("liquidity"), problem)
                .help("give it a share of at least 1"));
        }
        if spec.trades() && demand.keys.instances == Some(1) {
            return Err(self.context.error(&self.path("demand.instances"), ONE_TOKEN));
        }
        Ok(liquidity)
    }

    fn sequencing(
        &self,
        spec: &FleetSpec,
        preset_sequencing: SequencingPlan,
        l1: &ChainModel,
    ) -> Result<SequencingPlan, ScenarioError> {
        let second_ns = 1_000_000_000;
        let lead = match (&spec.rules.sequencing, preset_sequencing) {
            (Some(SequencingSpec::Based(based)), _) => based.lead.map(|lead| lead.0),
            (None, SequencingPlan::Based { lead_ns }) => l1.consensus.keeps_time().then_some(lead_ns),
            (Some(other), _) => return self.context.settings(&self.path("sequencing"), other),
            (None, _) => return Ok(preset_sequencing),
        };
        let longest = l1.consensus.interval_ns().saturating_sub(10_000_000).max(10_000_000);
        // Short slots leave less time after the parent has arrived.
        let part = if l1.consensus.keeps_time() { 2 } else { 4 };
        let lead_ns = lead.unwrap_or((longest / part).clamp(10_000_000, second_ns));
        let lead_ns = self.duration("sequencing.lead", lead_ns, (10_000_000, longest))?;
        let express = matches!(spec.rules.order, Some(OrderSpec::Timeboost(_)));
        let said = [
            ("block", spec.rules.block.is_some(), "it has one block per L1 slot"),
            ("flashblock", spec.rules.flashblock.is_some(), "nobody confirms before the L1 does"),
            ("on_demand", spec.rules.on_demand.is_some(), "its blocks are on the L1's clock"),
            ("order", express, "there is no sequencer that could run an express lane"),
            ("queue", spec.rules.queue.is_some_and(|queue| queue > 0), "there is no sequencer with a queue"),
            (
                "timeout",
                spec.rules.timeout.is_some_and(|t| t.0 > 0),
                "there is no sequencer that could give up",
            ),
            ("followers", spec.followers.is_some_and(|f| f > 0), "there is no sequencer to follow"),
            ("follower", spec.follower != MachinesSpec::default(), "there is no sequencer to follow"),
            ("sequencer", spec.sequencer != MachinesSpec::default(), "the L1's proposers sequence it"),
            ("staked", spec.staked == Some(false), "the L1's proposers sequence it"),
            ("sustain", spec.sustain.is_some(), "there is no sequencer that could set the gas limit"),
            ("batch.steady", spec.batch.steady == Some(true), "it posts in every slot"),
            ("batch.external", spec.batch.external.is_some(), "its proposer cannot wait for a certificate"),
            ("batch.sharing", spec.batch.keys.sharing == Some(true), "each batch is its proposer's own"),
            ("batch.in_flight", spec.batch.in_flight.is_some(), "each batch is its proposer's own"),
        ];
        match said.into_iter().find(|(_, said, _)| *said) {
            Some((field, _, why)) => {
                let problem = format!("a based rollup takes no `{field}`: {why}");
                Err(self.context.error(&self.path(field), problem))
            }
            None => Ok(SequencingPlan::Based { lead_ns }),
        }
    }

    fn rules(&self, spec: &FleetSpec, preset: &Preset, l1: &ChainModel) -> Result<RulesPlan, ScenarioError> {
        let sequencing = self.sequencing(spec, preset.rules.sequencing, l1)?;
        let mut keys = RulesKeys { sequencing: None, ..spec.rules.clone() };
        if matches!(sequencing, SequencingPlan::Based { .. }) {
            keys.block = Some(Duration(l1.consensus.interval_ns()));
        }
        keys.flashblock = keys.flashblock.or(keys.block);
        let rules = self.context.settings_over(
            self.section,
            &keys,
            &RulesPlan { sequencing, ..preset.rules.clone() },
        )?;
        let RulesPlan { block_ns, soft_ns, on_demand, .. } = rules;
        if !block_ns.is_multiple_of(soft_ns) {
            let problem = format!(
                "a block of {} is not a whole number of flashblocks of {}",
                duration(block_ns),
                duration(soft_ns)
            );
            return Err(self.context.error(&self.path("flashblock"), problem));
        }
        if on_demand && matches!(sequencing, SequencingPlan::Shared { .. }) {
            let problem = "a shared sequencer has one clock for all rollups: there are no blocks on demand";
            let help = format!("set `{}: false`", self.path("on_demand"));
            return Err(self.context.error(&self.path("sequencing"), problem).help(help));
        }
        if on_demand && soft_ns != block_ns {
            let problem = "flashblocks need a clock: they do not go with blocks on demand";
            return Err(self.context.error(&self.path("flashblock"), problem));
        }
        Ok(rules)
    }

    fn batcher(
        &self,
        spec: &FleetSpec,
        preset: &Preset,
        l1: &ChainModel,
    ) -> Result<BatcherPlan, ScenarioError> {
        let (spec, mut keys) = (&spec.batch, spec.batch.keys.clone());
        let most = l1.blobs.as_ref().map_or(1, |blobs| blobs.market.max_blobs_per_tx);
        let mut max_blobs = keys.max_blobs.unwrap_or(preset.batcher.max_blobs.into());
        if keys.max_blobs.is_none() || !self.context.written(&self.path("batch.max_blobs")) {
            max_blobs = max_blobs.max(keys.target_blobs.unwrap_or(0)).min(most);
        }
        keys.max_blobs = Some(self.count("batch.max_blobs", max_blobs, 1, most)?.into());
        keys.target_blobs.get_or_insert(max_blobs.min(preset.batcher.target_blobs.into()));
        let has_throttle = preset.batcher.throttle.is_some() || spec.controller.is_some();
        let defaults = spec.controller().defaults();
        let throttle = spec.throttle_at.map_or(has_throttle, |size| size.0 > 0).then(|| ThrottlePlan {
            backlog_bytes: spec.throttle_at.map_or(defaults.backlog_bytes, |size| size.0),
            block_bytes: spec.throttle_block.map_or(defaults.block_bytes, |size| size.0.max(1)),
        });
        Ok(BatcherPlan {
            throttle,
            ..self.context.settings_over(&self.path("batch"), &keys, &preset.batcher)?
        })
    }

    fn proof(&self, spec: &FleetSpec, preset: &Preset) -> Result<Option<ProofPlan>, ScenarioError> {
        let immediate = ProofPlan { latency_ns: 0, gas: 300_000, bytes: 1_000, window_ns: 0 };
        match &spec.proof {
            None => Ok(preset.proof),
            Some(ProofSpec::Off) => Ok(None),
            Some(ProofSpec::On(keys)) => self
                .context
                .settings_over(&self.path("proof"), keys, &preset.proof.unwrap_or(immediate))
                .map(Some),
        }
    }
}

pub(crate) fn written(fleet: &FleetModel, scenario: &Model) -> Node {
    let l1 = scenario.chains.get(fleet.l1 as usize);
    let based = matches!(fleet.rules.sequencing, SequencingPlan::Based { .. });
    let has_users = fleet.venue.is_none();
    let group = GroupBuilder::default()
        .with("name", text(&fleet.name))
        .with("count", whole(fleet.count))
        .with("preset", text(&fleet.preset))
        .with("shares", written_shares(&fleet.shares))
        .maybe(
            "demand",
            has_users.then(|| workload::written_users(&fleet.demand, fleet.application.as_ref()).node()),
        )
        .maybe("venue", fleet.venue.map(economy::written_venue))
        .with("sequencers", whole(fleet.sequencers))
        .maybe("liquidity", fleet.liquidity.as_ref().map(written_shares))
        .nested("economy", economy::own::written(fleet, &scenario.network.latency))
        .maybe("followers", (!based).then(|| whole(fleet.followers)))
        .maybe("replication", fleet.applies_diffs.then(|| choice("StateDiffs")))
        .maybe("fanout", fleet.fanout.map(whole))
        .with("derivers", whole(fleet.derivers));
    let group = blocks::written(
        written_rules(group, &fleet.rules, fees::written_for_rollup(&fleet.fee_market()), based),
        fleet,
    )
    .with("batch", written_batch(fleet))
    .with(
        "proof",
        fleet.proof.as_ref().map_or_else(|| choice("Off"), |proof| GroupBuilder::of(proof).choice("On")),
    )
    .maybe("execution", written_execution(fleet, l1))
    .maybe("steps", (!fleet.steps.is_empty()).then(|| steps::written(&fleet.steps, scenario)));
    options::written(group, fleet, &scenario.network.latency).choice("Fleet")
}

fn written_shares(shares: &SharesPlan) -> Node {
    match shares {
        SharesPlan::Equal => choice("Equal"),
        SharesPlan::Zipf { exponent_ppm } => with("Zipf", real(*exponent_ppm)),
        SharesPlan::Given(shares) => with("Given", numbers(shares)),
    }
}

fn written_rules(group: GroupBuilder, rules: &RulesPlan, fees: Node, based: bool) -> GroupBuilder {
    let of_sequencer = ["block", "flashblock", "on_demand", "order", "queue", "timeout"];
    of_sequencer
        .into_iter()
        .fold(group.and(Some(rules.written())), |group, key| group.only_if(key, !based))
        .with("fees", fees)
}

fn written_batch(fleet: &FleetModel) -> Node {
    let (batcher, in_flight, based) = (&fleet.batcher, fleet.in_flight, fleet.is_based());
    GroupBuilder::of(batcher)
        .with("exact", flag(fleet.compresses_all))
        .with("throttle_at", quantity(Size(batcher.throttle.map_or(0, |throttle| throttle.backlog_bytes))))
        .maybe("throttle_block", batcher.throttle.map(|throttle| quantity(Size(throttle.block_bytes))))
        .maybe("controller", batcher.throttle.map(|_| choice(&format!("{:?}", fleet.controller()))))
        .only_if("sharing", !based)
        .maybe("in_flight", in_flight.map(whole))
        .maybe("steady", (!based).then(|| flag(fleet.is_steady)))
        .maybe("external", fleet.data_layer.as_ref().map(Settings::written))
        .node()
}
