//! `bridges` and `travellers` of a fleet of rollups: the keys, and how they are resolved, written back, described and warned about.

use super::markets::PPB;
use super::rollups::FleetSpec;
use crate::error::ScenarioError;
use crate::library::duration;
use crate::resolve::Context;
use schemars::JsonSchema;
use serde::Deserialize;
use sim_model::keys::group::{GroupBuilder, choice, flag, numbers, quantity, real, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, Factor, Real, TxRate};
use sim_model::keys::{Settings, thousands};
use sim_model::model::{FleetModel, limits};
use sim_model::rollup::bridge::params::{BridgeKind, BridgePlan, L1Stage, PolicyPlan, TravellersPlan};
use sim_model::workload::params::{TradePlan, TxKind};
use std::collections::BTreeSet;

/// A bridge between the rollups of a fleet.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum BridgeSpec {
    /// Through the L1: tokens wait for the rollup's proof to take effect there, are claimed, and derived by the
    /// destination.
    Canonical {
        /// Name shown in reports; unique. Default: "canonical".
        #[serde(default)]
        name: Option<String>,
        /// Numbers of the rollups it connects, from 0. Default: all.
        #[serde(default)]
        between: Option<Vec<u64>>,
    },
    /// Relayers advance tokens at the destination and are paid back later.
    Intents {
        /// Name shown in reports; unique. Default: "intents".
        #[serde(default)]
        name: Option<String>,
        /// Numbers of the rollups it connects, from 0. Default: all.
        #[serde(default)]
        between: Option<Vec<u64>>,
        /// Relayer fee, as a share of the amount. Allowed: 0 to 0.5. Default: 0.0006.
        #[serde(default)]
        fee: Option<Real>,
        /// How many relayers take turns. Allowed: 1 to 100. Default: 3.
        #[serde(default)]
        relayers: Option<u64>,
        /// The relayers' combined inventory of each token on each rollup, relative to a pool that holds all liquidity.
        /// Allowed: above 0, to 1000. Default: 0.01.
        #[serde(default)]
        inventory: Option<Real>,
        /// Delay from a relayer's payment to its reimbursement, and from a missed deadline to the refund. Allowed: 5 s to
        /// 30 days. Default: "2 h".
        #[serde(default)]
        repay: Option<Duration>,
    },
    /// Burn-and-mint bridge whose attester waits for confirmations on the source rollup.
    Fast {
        /// Name shown in reports; unique. Default: "fast".
        #[serde(default)]
        name: Option<String>,
        /// Numbers of the rollups it connects, from 0. Default: all.
        #[serde(default)]
        between: Option<Vec<u64>>,
        /// Number of source blocks that the attester waits for. Allowed: 0 to 100,000. Default: 1.
        #[serde(default)]
        confirmations: Option<u64>,
        /// Time to attest after those confirmations. Allowed: 0 to 1 h. Default: "6 s".
        #[serde(default)]
        attest: Option<Duration>,
        /// Bridge fee, as a share of the amount. Allowed: 0 to 0.5. Default: 0.0001.
        #[serde(default)]
        fee: Option<Real>,
    },
    /// Burn-and-mint bridge without a fee, whose attester waits for the batch on the L1.
    Standard {
        /// Name shown in reports; unique. Default: "standard".
        #[serde(default)]
        name: Option<String>,
        /// Numbers of the rollups it connects, from 0. Default: all.
        #[serde(default)]
        between: Option<Vec<u64>>,
        /// Delay from the stage `wait` to the attestation. Finality takes epochs only with `chain.epochs`, as in the preset
        /// `mainnet`. Allowed: 0 to 7 days. Default: "0 s".
        #[serde(default)]
        after_final: Option<Duration>,
        /// The stage of the batch that the attester waits for: Posted, Confirmed or Final. Default: Final.
        #[serde(default)]
        wait: Option<L1Stage>,
    },
    /// The destination's sequencer trusts the source and delivers the transfer in its next block.
    Interop {
        /// Name shown in reports; unique. Default: "interop".
        #[serde(default)]
        name: Option<String>,
        /// Numbers of the rollups it connects, from 0. Default: all.
        #[serde(default)]
        between: Option<Vec<u64>>,
        /// The destination does not trust the source: the sequencer and the followers of every connected rollup receive and
        /// execute the blocks of all others, and tokens arrive only after that. At most 100 rollups. Default: false.
        #[serde(default)]
        verify: Option<bool>,
    },
}

/// Cross-rollup users (travellers), who act on their home rollup or across a bridge.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TravellersSpec {
    /// Name shown in reports; unique. Default: the policy in words, with its bridge.
    pub name: Option<String>,
    /// Rate at which cross-rollup operations (journeys) start, summed over all RPC nodes. Allowed: up to 10,000 tx/s.
    /// Default: 1 tx/s.
    pub rate: Option<TxRate>,
    /// Alternative to `rate`: the share of the fleet's `demand.rate` that consists of these operations instead of plain
    /// transactions. Allowed: 0 to 1, also in sum.
    pub share: Option<Real>,
    /// Latest start of an operation, measured from the start of the run. Default: as long as other users send transactions.
    pub until: Option<Duration>,
    /// The strategy of these cross-rollup users. Default: Local.
    pub policy: Option<PolicySpec>,
    /// Median amount per operation (log-normal), relative to a pool that holds all liquidity. Allowed: 0.000001 to 1.
    /// Default: 0.0001.
    pub value: Option<Real>,
    /// Ratio of the amount's p90 to its median. Allowed: 1 to 1000. Default: 5.
    pub value_p90: Option<Factor>,
    /// Time allowed for an operation; relayer advances are refused after it. Allowed: 1 s to 60 days. Default: "2 min".
    pub deadline: Option<Duration>,
    /// Slippage tolerance, relative to the quote at the start of the operation. Allowed: 0 to 1. Default: 0.01.
    pub slippage: Option<Real>,
    /// Number of the rollup they start from. Default: drawn by `shares`.
    pub home: Option<u64>,
    /// Number of the destination rollup. Default: sampled by `liquidity`, or by `shares` if that is not set.
    pub target: Option<u64>,
    /// Number of accounts, used in rotation. Each belongs to one of at most 8 nodes, with at least one per node. Allowed: 1
    /// to 100,000. Default: 500.
    pub accounts: Option<u64>,
}

/// The strategy of these cross-rollup users.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum PolicySpec {
    /// Trade on the home rollup.
    Local,
    /// Trade along the best route across the home rollup and the rollups with the most liquidity.
    Route {
        /// Maximum number of rollups in a route. Allowed: 2 to 1000. Default: 4.
        #[serde(default)]
        chains: Option<u64>,
        /// Name of the bridge. Default: the first.
        #[serde(default)]
        bridge: Option<String>,
        /// Whether the proceeds are bridged back to the home rollup. Default: true.
        #[serde(default)]
        back: Option<bool>,
        /// Extra cost per additional rollup, in parts per billion of a pool that holds all liquidity. Allowed: 0 to
        /// 1,000,000,000. Default: 10.
        #[serde(default)]
        hop_cost_ppb: Option<u64>,
    },
    /// Trade over several rollups at once, with balances on each and without a bridge; in one bundle where a sequencer is
    /// shared.
    Together {
        /// Maximum number of rollups; those with the best return are used. Allowed: 2 to 1000. Default: 4.
        #[serde(default)]
        chains: Option<u64>,
        /// Extra cost per additional rollup, in parts per billion of a pool that holds all liquidity. Allowed: 0 to
        /// 1,000,000,000. Default: 10.
        #[serde(default)]
        hop_cost_ppb: Option<u64>,
    },
    /// Bridge to the target rollup and trade there.
    Bridge {
        /// Name of the bridge. Default: the first.
        #[serde(default)]
        bridge: Option<String>,
        /// Whether the proceeds are bridged back to the home rollup. Default: true.
        #[serde(default)]
        back: Option<bool>,
    },
    /// Trade in an application that lives on another rollup than home, drawn by `liquidity` or `shares`. With one rollup,
    /// trade at home.
    Remote {
        /// Name of the bridge. Default: the first.
        #[serde(default)]
        bridge: Option<String>,
        /// Whether the proceeds are bridged back to the home rollup. Default: true.
        #[serde(default)]
        back: Option<bool>,
    },
    /// Bridge the tokens to the target rollup without trading.
    Move {
        /// Name of the bridge. Default: the first.
        #[serde(default)]
        bridge: Option<String>,
    },
}

const SECOND_NS: u64 = 1_000_000_000;

const DAY_NS: u64 = 86_400 * SECOND_NS;

/// The maximum number of rollups that execute each other's blocks: messages grow quadratically.
const VERIFIED_MAX: usize = 100;

/// Adds bridges and travellers to an otherwise resolved fleet.
pub(crate) fn resolve(
    context: &Context<'_>,
    section: &str,
    spec: &FleetSpec,
    fleet: &mut FleetModel,
) -> Result<(), ScenarioError> {
    let bridges = spec.bridges.as_deref().unwrap_or_default();
    context.at_most(&format!("{section}.bridges"), bridges.len(), limits::BRIDGES_MAX, "bridges")?;
    if !bridges.is_empty() && fleet.count < 2 {
        // No error, so that a search over the number of rollups can begin at one.
        context.warn(
            &format!("{section}.bridges"),
            "a bridge needs two rollups, and there is one: travellers stay at home",
        );
    }
    let mut names = BTreeSet::new();
    for (index, bridge) in bridges.iter().enumerate() {
        let list_entry = ListEntry {
            context,
            path: format!("{section}.bridges.{index}"),
            count: fleet.count,
            is_class: false,
        };
        let bridge = list_entry.bridge(bridge)?;
        if let Some(problem) = obstacle(&bridge.kind, Some(fleet)) {
            return Err(context.error(&list_entry.path, problem));
        }
        if !names.insert(bridge.name.clone()) {
            let problem = format!("two bridges are called `{}`", bridge.name);
            return Err(context.error(&list_entry.path, problem).help("add `name: \"...\"`"));
        }
        fleet.bridges.push(bridge);
    }
    add_travellers(context, section, spec.travellers.as_deref().unwrap_or_default(), fleet)
}

/// A bridge between `count` venues.
pub(super) fn bridge(
    context: &Context<'_>,
    path: String,
    count: u32,
    spec: &BridgeSpec,
) -> Result<BridgePlan, ScenarioError> {
    ListEntry { context, path, count, is_class: false }.bridge(spec)
}

/// Why a bridge cannot serve a fleet, or the L1 if there is none.
pub(super) fn obstacle(kind: &BridgeKind, fleet: Option<&FleetModel>) -> Option<&'static str> {
    let Some(fleet) = fleet else {
        return kind.is_interop().then_some("the L1's validators do not follow the blocks of rollups");
    };
    match kind {
        BridgeKind::Canonical if fleet.proof.is_none() => {
            Some("the canonical bridge waits for proofs, and there are none; see `proof`")
        }
        BridgeKind::VerifiedInterop if fleet.is_based() => {
            Some("a based rollup has no sequencer that could execute the others' blocks")
        }
        BridgeKind::VerifiedInterop if fleet.applies_diffs => Some("a state diff cannot be verified"),
        _ => None,
    }
}

/// The keys of travellers that have another name in the policy of a class.
const IN_A_CLASS: [(&str, &str); 3] = [("policy", "strategy"), ("value", "size"), ("value_p90", "size_p90")];

/// The policy of a class that travels between the rollups of `venues`.
pub(super) fn of_class(
    context: &Context<'_>,
    path: String,
    spec: &TravellersSpec,
    venues: &FleetModel,
) -> Result<TravellersPlan, ScenarioError> {
    ListEntry { context, path, count: venues.count, is_class: true }.travellers(spec, venues)
}

/// Adds travellers to a fleet that has its bridges.
fn add_travellers(
    context: &Context<'_>,
    section: &str,
    travellers: &[TravellersSpec],
    fleet: &mut FleetModel,
) -> Result<(), ScenarioError> {
    let path = format!("{section}.travellers");
    context.at_most(&path, travellers.len(), limits::TRAVELLERS_MAX, "kinds of travellers")?;
    let (mut names, mut plain_milli_tps) = (BTreeSet::new(), fleet.demand.rate_milli_tps);
    for (index, travellers) in travellers.iter().enumerate() {
        let list_entry = ListEntry {
            context,
            path: format!("{section}.travellers.{index}"),
            count: fleet.count,
            is_class: false,
        };
        let resolved = list_entry.travellers(travellers, fleet)?;
        if !names.insert(resolved.name.clone()) {
            let problem = format!("two kinds of travellers are called `{}`", resolved.name);
            return Err(context.error(&list_entry.path, problem).help("add `name: \"...\"`"));
        }
        if travellers.share.is_some() {
            let too_much = || {
                context.error(&list_entry.at("share"), "the shares of the travellers add up to more than 1")
            };
            plain_milli_tps = plain_milli_tps.checked_sub(resolved.rate_milli_tps).ok_or_else(too_much)?;
        }
        fleet.travellers.push(resolved);
    }
    fleet.demand.rate_milli_tps = plain_milli_tps;
    if travellers.is_empty() {
        return Ok(());
    }
    if u64::from(fleet.count) > limits::WATCHED_ROLLUPS_MAX {
        let problem = format!(
            "travellers are shown every rollup: {} are more than {}, which fit into memory",
            thousands(fleet.count.into()),
            thousands(limits::WATCHED_ROLLUPS_MAX)
        );
        return Err(context.error(&path, problem));
    }
    if fleet.travellers.iter().any(|travellers| !matches!(travellers.policy, PolicyPlan::Move { .. })) {
        trade(context, section, fleet)?;
    }
    Ok(())
}

/// Travellers who trade need pools, and users who see them.
fn trade(context: &Context<'_>, section: &str, fleet: &mut FleetModel) -> Result<(), ScenarioError> {
    let demand = &mut fleet.demand;
    if !demand.mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0) {
        let problem = "travellers trade, and the mix has no `swap`";
        return Err(context.error(&format!("{section}.travellers"), problem).help("add it to `demand.mix`"));
    }
    if demand.instances < 2 {
        let problem = "a market needs two tokens, and there is one instance of each contract";
        return Err(context.error(&format!("{section}.demand.instances"), problem));
    }
    demand.trade = Some(demand.trade.unwrap_or_else(TradePlan::usual));
    Ok(())
}

/// An entry of `bridges` or `travellers`.
struct ListEntry<'a> {
    context: &'a Context<'a>,
    path: String,
    count: u32,
    is_class: bool,
}

impl ListEntry<'_> {
    fn at(&self, field: &str) -> String {
        let renamed = IN_A_CLASS.iter().find(|(of_fleet, _)| self.is_class && *of_fleet == field);
        format!("{}.{}", self.path, renamed.map_or(field, |(_, of_class)| of_class))
    }

    fn real(
        &self,
        field: &str,
        value: Option<Real>,
        default: u64,
        bounds: (u64, u64),
    ) -> Result<u64, ScenarioError> {
        let value = value.map_or(default, |value| value.0);
        self.context.between(&self.at(field), value, bounds, Real)
    }

    fn time(
        &self,
        field: &str,
        value: Option<Duration>,
        default: u64,
        bounds: (u64, u64),
    ) -> Result<u64, ScenarioError> {
        let value = value.map_or(default, |value| value.0);
        self.context.between(&self.at(field), value, bounds, duration)
    }

    fn number(
        &self,
        field: &str,
        value: Option<u64>,
        default: u64,
        bounds: (u64, u64),
    ) -> Result<u32, ScenarioError> {
        self.context.count_u32(&self.at(field), Some(value.unwrap_or(default)), bounds.0, bounds.1)
    }

    /// Checks that a rollup with this number exists.
    fn rollup(&self, field: &str, number: u64) -> Result<u32, ScenarioError> {
        match u32::try_from(number).ok().filter(|number| *number < self.count) {
            Some(number) => Ok(number),
            None => {
                let last = u64::from(self.count) - 1;
                let problem =
                    format!("there is no rollup {}; allowed: 0 to {}", thousands(number), thousands(last));
                Err(self.context.error(&self.at(field), problem))
            }
        }
    }

    fn between(&self, numbers: Option<&Vec<u64>>) -> Result<Option<Vec<u32>>, ScenarioError> {
        let Some(numbers) = numbers else { return Ok(None) };
        let mut between = BTreeSet::new();
        for number in numbers {
            if !between.insert(self.rollup("between", *number)?) {
                let problem = format!("rollup {number} is named twice");
                return Err(self.context.error(&self.at("between"), problem));
            }
        }
        if between.len() < 2 {
            let problem = format!("a bridge needs two rollups, and {} is named", between.len());
            return Err(self.context.error(&self.at("between"), problem));
        }
        Ok(Some(between.into_iter().collect()))
    }

    fn bridge(&self, spec: &BridgeSpec) -> Result<BridgePlan, ScenarioError> {
        let half = (0, 500_000);
        let (default, name, between, kind) = match spec {
            BridgeSpec::Canonical { name, between } => ("canonical", name, between, BridgeKind::Canonical),
            BridgeSpec::Interop { name, between, verify: Some(true) } => {
                let connected = between.as_ref().map_or(self.count as usize, Vec::len);
                self.context.at_most(
                    &self.at("verify"),
                    connected,
                    VERIFIED_MAX,
                    "rollups that verify each other",
                )?;
                ("interop", name, between, BridgeKind::VerifiedInterop)
            }
            BridgeSpec::Interop { name, between, .. } => ("interop", name, between, BridgeKind::Interop),
            BridgeSpec::Standard { name, between, after_final, wait } => {
                let after_final_ns = self.time("after_final", *after_final, 0, (0, 7 * DAY_NS))?;
                let kind = match wait.unwrap_or(L1Stage::Final) {
                    L1Stage::Final => BridgeKind::Standard { after_final_ns },
                    stage => BridgeKind::BeforeFinality { stage, after_ns: after_final_ns },
                };
                ("standard", name, between, kind)
            }
            BridgeSpec::Fast { name, between, confirmations, attest, fee } => {
                let kind = BridgeKind::Fast {
                    confirmations: self.number("confirmations", *confirmations, 1, (0, 100_000))?,
                    attest_ns: self.time("attest", *attest, 6 * SECOND_NS, (0, 3_600 * SECOND_NS))?,
                    fee_ppb: self.real("fee", *fee, 100, half)? * 1_000,
                };
                ("fast", name, between, kind)
            }
            BridgeSpec::Intents { name, between, fee, relayers, inventory, repay } => {
                if *inventory == Some(Real(0)) {
                    let problem = "relayers who have nothing can advance nothing";
                    let help = "leave the bridge out, or give them some";
                    return Err(self.context.error(&self.at("inventory"), problem).help(help));
                }
                let kind = BridgeKind::Intents {
                    fee_ppb: self.real("fee", *fee, 600, half)? * 1_000,
                    relayers: self.number("relayers", *relayers, 3, (1, 100))?,
                    inventory_ppb: self.real("inventory", *inventory, 10_000, (1, 1_000_000_000))? * 1_000,
                    // An advance in a block of the deadline's own second must be known before the repayment.
                    repay_ns: self.time("repay", *repay, 7_200 * SECOND_NS, (5 * SECOND_NS, 30 * DAY_NS))?,
                };
                ("intents", name, between, kind)
            }
        };
        let name = name.clone().unwrap_or_else(|| default.to_owned());
        Ok(BridgePlan { name, between: self.between(between.as_ref())?, kind })
    }

    /// The position of the named bridge, or of the first if no name is given.
    fn named(&self, name: Option<&String>, bridges: &[BridgePlan]) -> Result<u32, ScenarioError> {
        let path = self.at("policy");
        if bridges.is_empty() {
            return Err(self
                .context
                .error(&path, "there is no bridge to cross")
                .help("add one to `bridges`"));
        }
        let Some(name) = name else { return Ok(0) };
        match bridges.iter().position(|bridge| bridge.name == *name) {
            Some(position) => Ok(position as u32),
            None => {
                let names = bridges.iter().map(|bridge| bridge.name.clone());
                let problem = format!("there is no bridge `{name}`");
                Err(self.context.error(&path, problem).allowed(name, names))
            }
        }
    }

    fn policy(&self, spec: Option<&PolicySpec>, bridges: &[BridgePlan]) -> Result<PolicyPlan, ScenarioError> {
        Ok(match spec {
            None | Some(PolicySpec::Local) => PolicyPlan::Local,
            Some(PolicySpec::Route { chains, bridge, back, hop_cost_ppb }) => PolicyPlan::Route {
                chains: self.number("policy", *chains, 4, (2, 1_000))?,
                bridge: self.named(bridge.as_ref(), bridges)?,
                back: back.unwrap_or(true),
                hop_cost_ppb: self.context.between(
                    &self.at("policy"),
                    hop_cost_ppb.unwrap_or(10),
                    (0, 1_000_000_000),
                    thousands,
                )?,
            },
            Some(PolicySpec::Together { chains, hop_cost_ppb }) => {
                if self.count < 2 {
                    let problem = "they trade on several rollups at once, and there is one";
                    return Err(self.context.error(&self.at("policy"), problem));
                }
                PolicyPlan::Together {
                    chains: self.number("policy", *chains, 4, (2, 1_000))?,
                    hop_cost_ppb: self.context.between(
                        &self.at("policy"),
                        hop_cost_ppb.unwrap_or(10),
                        (0, 1_000_000_000),
                        thousands,
                    )?,
                }
            }
            Some(PolicySpec::Bridge { bridge, back }) => PolicyPlan::Bridge {
                bridge: self.named(bridge.as_ref(), bridges)?,
                back: back.unwrap_or(true),
            },
            Some(PolicySpec::Remote { bridge, back }) => PolicyPlan::Remote {
                bridge: self.named(bridge.as_ref(), bridges)?,
                back: back.unwrap_or(true),
            },
            Some(PolicySpec::Move { bridge }) => {
                PolicyPlan::Move { bridge: self.named(bridge.as_ref(), bridges)? }
            }
        })
    }

    fn travellers(&self, spec: &TravellersSpec, fleet: &FleetModel) -> Result<TravellersPlan, ScenarioError> {
        let policy = self.policy(spec.policy.as_ref(), &fleet.bridges)?;
        let [home, target] = [("home", spec.home), ("target", spec.target)]
            .map(|(field, number)| number.map(|number| self.rollup(field, number)).transpose());
        let (home, target) = (home?, target?);
        if target.is_some() && matches!(policy, PolicyPlan::Remote { .. }) {
            let problem = "`Remote` draws its target";
            return Err(self.context.error(&self.at("target"), problem).help("use `Bridge` for a given one"));
        }
        if let (Some(home), Some(target)) = (home, target) {
            let led = matches!(policy, PolicyPlan::Bridge { .. } | PolicyPlan::Move { .. });
            let serves = |number| policy.bridge().is_none_or(|b| fleet.bridges[b as usize].serves(number));
            if led && home == target {
                let problem = format!("they are at rollup {target} already");
                return Err(self.context.error(&self.at("target"), problem));
            }
            if let Some(number) = [home, target].into_iter().find(|number| led && !serves(*number)) {
                let problem = format!("their bridge does not lead to rollup {number}");
                return Err(self.context.error(&self.at("policy"), problem));
            }
        }
        if spec.deadline == Some(Duration(0)) {
            let problem = "the deadline is over when they start";
            return Err(self.context.error(&self.at("deadline"), problem).help("give them at least 1 s"));
        }
        if spec.rate.is_some() && spec.share.is_some() {
            let problem = "`rate` and `share` both say how many start";
            return Err(self.context.error(&self.at("share"), problem).help("leave one of them out"));
        }
        let share_ppm = self.real("share", spec.share, 0, (0, 1_000_000))?;
        let of_demand = (u128::from(fleet.demand.rate_milli_tps) * u128::from(share_ppm) / 1_000_000) as u64;
        let (rate, rate_key) = match spec.share {
            Some(_) => (of_demand, "share"),
            None => (spec.rate.unwrap_or(TxRate(1_000)).0, "rate"),
        };
        let rate_bounds = (0, 10_000_000);
        if matches!(policy, PolicyPlan::Move { .. }) {
            crate::warnings::if_written(self.context, &self.at("slippage"), "`Move` makes no swap");
        }
        let of_bridge = policy.bridge().map_or_else(String::new, |bridge| {
            let way = match policy {
                PolicyPlan::Route { .. } => "route over ",
                PolicyPlan::Move { .. } => "move over ",
                PolicyPlan::Remote { .. } => "trade remotely over ",
                PolicyPlan::Local | PolicyPlan::Together { .. } | PolicyPlan::Bridge { .. } => "trade over ",
            };
            format!("{way}{}", fleet.bridges[bridge as usize].name)
        });
        let without = if policy.is_together() { "together" } else { "at home" };
        let default = if of_bridge.is_empty() { without.to_owned() } else { of_bridge };
        Ok(TravellersPlan {
            name: spec.name.clone().unwrap_or(default),
            rate_milli_tps: self.context.between(&self.at(rate_key), rate, rate_bounds, TxRate)?,
            until_ns: spec.until.map(|until| until.0),
            policy,
            value_ppm: self.real("value", spec.value, 100, (1, 1_000_000))?,
            value_p90_ppm: self.context.between(
                &self.at("value_p90"),
                spec.value_p90.map_or(5_000_000, |factor| factor.0),
                (1_000_000, limits::SCALE_PPM.1),
                Factor,
            )?,
            deadline_ns: self.time("deadline", spec.deadline, 120 * SECOND_NS, (SECOND_NS, 60 * DAY_NS))?,
            slippage_ppb: self.real("slippage", spec.slippage, 10_000, (0, 1_000_000))? * 1_000,
            home,
            target,
            accounts: self.number("accounts", spec.accounts, 500, (1, 100_000))?,
        })
    }
}

pub(super) fn written_bridge(bridge: &BridgePlan) -> Node {
    let group = GroupBuilder::default()
        .with("name", text(&bridge.name))
        .maybe("between", bridge.between.as_ref().map(numbers));
    match &bridge.kind {
        BridgeKind::Canonical => group.choice("Canonical"),
        BridgeKind::Interop => group.with("verify", flag(false)).choice("Interop"),
        BridgeKind::VerifiedInterop => group.with("verify", flag(true)).choice("Interop"),
        BridgeKind::Standard { after_final_ns } => {
            group.with("after_final", quantity(Duration(*after_final_ns))).choice("Standard")
        }
        BridgeKind::BeforeFinality { stage, after_ns } => {
            let wait = choice(if *stage == L1Stage::Posted { "Posted" } else { "Confirmed" });
            group.with("after_final", quantity(Duration(*after_ns))).with("wait", wait).choice("Standard")
        }
        BridgeKind::Fast { confirmations, attest_ns, fee_ppb } => group
            .with("confirmations", whole(*confirmations))
            .with("attest", quantity(Duration(*attest_ns)))
            .with("fee", real(fee_ppb / PPB))
            .choice("Fast"),
        BridgeKind::Intents { fee_ppb, relayers, inventory_ppb, repay_ns } => group
            .with("fee", real(fee_ppb / PPB))
            .with("relayers", whole(*relayers))
            .with("inventory", real(inventory_ppb / PPB))
            .with("repay", quantity(Duration(*repay_ns)))
            .choice("Intents"),
    }
}

pub(super) fn written_policy(policy: PolicyPlan, bridge: Node) -> Node {
    match policy {
        PolicyPlan::Local => choice("Local"),
        PolicyPlan::Route { chains, back, hop_cost_ppb, .. } => GroupBuilder::default()
            .with("chains", whole(chains))
            .with("bridge", bridge)
            .with("back", flag(back))
            .with("hop_cost_ppb", whole(hop_cost_ppb))
            .choice("Route"),
        PolicyPlan::Together { chains, hop_cost_ppb } => GroupBuilder::default()
            .with("chains", whole(chains))
            .with("hop_cost_ppb", whole(hop_cost_ppb))
            .choice("Together"),
        PolicyPlan::Bridge { back, .. } => {
            GroupBuilder::default().with("bridge", bridge).with("back", flag(back)).choice("Bridge")
        }
        PolicyPlan::Remote { back, .. } => {
            GroupBuilder::default().with("bridge", bridge).with("back", flag(back)).choice("Remote")
        }
        PolicyPlan::Move { .. } => GroupBuilder::default().with("bridge", bridge).choice("Move"),
    }
}

pub(super) fn written_travellers(travellers: &TravellersPlan, bridge: Node) -> Node {
    GroupBuilder::default()
        .with("name", text(&travellers.name))
        .with("rate", quantity(TxRate(travellers.rate_milli_tps)))
        .maybe("until", travellers.until_ns.map(|ns| quantity(Duration(ns))))
        .with("policy", written_policy(travellers.policy, bridge))
        .with("value", real(travellers.value_ppm))
        .with("value_p90", quantity(Factor(travellers.value_p90_ppm)))
        .with("deadline", quantity(Duration(travellers.deadline_ns)))
        .with("slippage", real(travellers.slippage_ppb / PPB))
        .maybe("home", travellers.home.map(whole))
        .maybe("target", travellers.target.map(whole))
        .with("accounts", whole(travellers.accounts))
        .node()
}
