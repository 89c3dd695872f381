//! `chain.fee_market`, and the `fees` of rollups: the keys, and how they are resolved, written back, described and warned about.

use crate::chain::fee_market::cap::AccountCap;
use crate::chain::fee_market::cap_and_local::CapAndLocal;
use crate::chain::fee_market::eip1559::Eip1559;
use crate::chain::fee_market::local::LocalPrice;
use crate::chain::fee_market::resources::Resources;
use crate::chain::fee_market::windows::{Target, Windows};
use crate::scenario::error::ScenarioError;
use crate::scenario::library::duration;
use crate::scenario::limits;
use crate::scenario::model::Metering;
use crate::scenario::model::venues::as_venue_fees;
use crate::scenario::plan::{FeeMarketPlan, FeesPlan, KeyedBy};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, GasAmount, Price, Real};
use crate::scenario::written::group::{Group, choice, quantity, real, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The fee market, which decides which transactions are included and what they pay.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum FeeMarketSpec {
    /// One base fee, adjusted by the gas used in the parent block.
    Eip1559(Eip1559Spec),
    /// One base fee derived from several gas targets, each with its own time window (Arbitrum).
    Windows(WindowsSpec),
    /// One base fee, and a cap on the gas that may touch any one account in a block (Solana).
    Cap(CapSpec),
    /// A global base fee, plus a local fee for each congested account.
    Local(LocalSpec),
    /// Combines `Cap` and `Local`.
    CapAndLocal(CapAndLocalSpec),
    /// One base fee that follows the scarcest of four resources; the gas limit applies to each separately (EIP-8011).
    Resources(ResourcesSpec),
}

/// Parameters of EIP-1559. The defaults are Ethereum's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Eip1559Spec {
    /// Ratio of the gas limit to the gas target. Allowed: 1 to 1000. Default: 2.
    pub elasticity: Option<u64>,
    /// Base fee change denominator: a block at twice its target raises the base fee by 1/denominator. Allowed: 1 to
    /// 1,000,000. Default: 8.
    pub denominator: Option<u64>,
}

/// Parameters of `Windows`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WindowsSpec {
    /// Lowest base fee. Allowed: 1 wei to 1 eth. Default: `chain.base_fee`.
    pub floor: Option<Price>,
    /// The gas targets. Default: those of Arbitrum One since ArbOS 51: 60 Mgas per second over 9 s, 41 over 52 s, 29 over
    /// 329 s, 20 over 2105 s, 14 over 13485 s, 10 over 86400 s.
    pub targets: Option<Vec<TargetSpec>>,
}

/// A target of `Windows`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TargetSpec {
    /// Target gas per second. Allowed: 1 gas to 1000 Ggas.
    pub per_second: GasAmount,
    /// Time in which usage at twice the target multiplies the base fee by e. Allowed: 1 s to 30 days, whole seconds.
    pub window: Duration,
}

/// How the fee market determines which accounts a transaction touches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum KeySpec {
    /// The transaction's recipient.
    To,
    /// The recipient and the declared access list. Wallets list the contracts they call, which costs bytes and gas.
    AccessList,
    /// The actual write set. Proposers discard executed transactions that cannot pay the resulting fee or exceed an
    /// account's cap.
    WriteSet,
}

/// Parameters of `Cap`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CapSpec {
    /// Maximum gas per block that may touch one account, as a share of the gas limit. Allowed: more than 0, at most 1.
    /// Default: 0.2 (Solana: 12 of 60 million compute units).
    pub cap: Option<Real>,
    /// How the fee market determines which accounts a transaction touches. Default: To.
    pub key: Option<KeySpec>,
    /// The base fee.
    pub base: Option<Eip1559Spec>,
}

/// Parameters of `Local`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LocalSpec {
    /// Per-account gas target per block, at which the account's fee is stable, as a share of the gas limit. Allowed: more
    /// than 0, at most 1. Default: 0.1.
    pub target: Option<Real>,
    /// The fee of an account used at twice its target or more rises by 1/denominator per block. Allowed: 1 to 1,000,000.
    /// Default: 8.
    pub denominator: Option<u64>,
    /// How the fee market determines which accounts a transaction touches. Default: To.
    pub key: Option<KeySpec>,
    /// The base fee.
    pub base: Option<Eip1559Spec>,
}

/// Parameters of `CapAndLocal`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CapAndLocalSpec {
    /// Maximum gas per block that may touch one account, as a share of the gas limit. Allowed: more than `target`, at
    /// most 1. Default: 0.2.
    pub cap: Option<Real>,
    /// Per-account gas target per block, at which the account's fee is stable, as a share of the gas limit. Allowed: more
    /// than 0, less than `cap`. Default: half the cap.
    pub target: Option<Real>,
    /// The fee of an account used at twice its target or more rises by 1/denominator per block. Allowed: 1 to 1,000,000.
    /// Default: 8.
    pub denominator: Option<u64>,
    /// How the fee market determines which accounts a transaction touches. Default: To.
    pub key: Option<KeySpec>,
    /// The base fee.
    pub base: Option<Eip1559Spec>,
}

/// Parameters of `Resources`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ResourcesSpec {
    /// The base fee.
    pub base: Option<Eip1559Spec>,
}

/// Targets of Arbitrum One since ArbOS 51: gas per second, seconds. Source: its chain parameters.
const ARBITRUM_ONE: [(u64, u64); 6] = [
    (60_000_000, 9),
    (41_000_000, 52),
    (29_000_000, 329),
    (20_000_000, 2_105),
    (14_000_000, 13_485),
    (10_000_000, 86_400),
];

/// A second, ns.
const SECOND_NS: u64 = 1_000_000_000;

/// Longest window, ns.
const WINDOW_MAX_NS: u64 = 30 * 24 * 3_600 * SECOND_NS;

/// One, as a share.
const WHOLE_PPM: u64 = 1_000_000;

/// The path of the market's key.
const MARKET: &str = "chain.fee_market";

/// Default share of the block that an account may use: Solana's 12 of 60 million units.
const CAP_PPM: u64 = 200_000;

/// Default share of the block at which an account's price stays constant.
const TARGET_PPM: u64 = 100_000;

/// The same as in EIP-1559.
const DENOMINATOR: u64 = 8;

pub(in crate::scenario) fn market(
    context: &Context<'_>,
    spec: Option<&FeeMarketSpec>,
    base_fee_wei: u64,
) -> Result<FeeMarketPlan, ScenarioError> {
    let Some(spec) = spec else { return Ok(FeeMarketPlan::default()) };
    market_at(context, MARKET, spec, (Eip1559::MAINNET, base_fee_wei))
}

/// `preset` supplies the omitted parameters of EIP-1559.
fn market_at(
    context: &Context<'_>,
    path: &str,
    spec: &FeeMarketSpec,
    (preset, base_fee_wei): (Eip1559, u64),
) -> Result<FeeMarketPlan, ScenarioError> {
    let key = |name: &str| format!("{path}.{name}");
    let base = |spec: Option<Eip1559Spec>| eip1559(context, &key("base"), spec.unwrap_or_default(), preset);
    let share = |name: &str, value: Option<Real>, default_ppm: u64| {
        context.between(&key(name), value.map_or(default_ppm, |share| share.0), (1, WHOLE_PPM), Real)
    };
    let local = |spec: LocalSpec, default_ppm: u64| {
        Ok::<_, ScenarioError>(LocalPrice {
            keyed_by: keyed_by(spec.key),
            target_ppm: share("target", spec.target, default_ppm)?,
            change_denominator: denominator(context, &key("denominator"), spec.denominator)?,
            base: base(spec.base)?,
        })
    };
    Ok(match *spec {
        FeeMarketSpec::Eip1559(spec) => FeeMarketPlan::Eip1559(eip1559(context, path, spec, preset)?),
        FeeMarketSpec::Windows(ref spec) => {
            let targets = targets(context, path, spec)?;
            FeeMarketPlan::Windows(Windows { floor_wei: floor(context, spec, base_fee_wei)?, targets })
        }
        FeeMarketSpec::Cap(spec) => FeeMarketPlan::Cap(AccountCap {
            keyed_by: keyed_by(spec.key),
            cap_ppm: share("cap", spec.cap, CAP_PPM)?,
            base: base(spec.base)?,
        }),
        FeeMarketSpec::Local(spec) => FeeMarketPlan::Local(local(spec, TARGET_PPM)?),
        FeeMarketSpec::CapAndLocal(CapAndLocalSpec { cap, target, denominator, key: keys, base }) => {
            let cap_ppm = share("cap", cap, CAP_PPM)?;
            let local = local(LocalSpec { target, denominator, key: keys, base }, (cap_ppm / 2).max(1))?;
            if local.target_ppm >= cap_ppm {
                let problem = format!(
                    "a target of {} cannot be exceeded under a cap of {}: local fees would never rise",
                    Real(local.target_ppm),
                    Real(cap_ppm)
                );
                return Err(context.error(&key(if target.is_some() { "target" } else { "cap" }), problem));
            }
            FeeMarketPlan::CapAndLocal(CapAndLocal { cap_ppm, local })
        }
        FeeMarketSpec::Resources(spec) => FeeMarketPlan::Resources(Resources { base: base(spec.base)? }),
    })
}

fn eip1559(
    context: &Context<'_>,
    path: &str,
    spec: Eip1559Spec,
    preset: Eip1559,
) -> Result<Eip1559, ScenarioError> {
    let (elasticity, change) =
        (spec.elasticity.unwrap_or(preset.elasticity), spec.denominator.or(Some(preset.change_denominator)));
    Ok(Eip1559 {
        elasticity: context.between(&format!("{path}.elasticity"), elasticity, (1, 1_000), thousands)?,
        change_denominator: denominator(context, &format!("{path}.denominator"), change)?,
    })
}

fn denominator(context: &Context<'_>, path: &str, value: Option<u64>) -> Result<u64, ScenarioError> {
    context.between(path, value.unwrap_or(DENOMINATOR), (1, 1_000_000), thousands)
}

fn keyed_by(spec: Option<KeySpec>) -> KeyedBy {
    match spec {
        None | Some(KeySpec::To) => KeyedBy::To,
        Some(KeySpec::AccessList) => KeyedBy::AccessList,
        Some(KeySpec::WriteSet) => KeyedBy::WriteSet,
    }
}

fn floor(context: &Context<'_>, spec: &WindowsSpec, base_fee_wei: u64) -> Result<u64, ScenarioError> {
    let (path, floor) = match spec.floor {
        Some(floor) => (format!("{MARKET}.floor"), floor.0),
        None => ("chain.base_fee".to_owned(), base_fee_wei),
    };
    context.between(&path, floor, (1, limits::PRICE_MAX_WEI), Price)
}

/// A rollup's fee market, given its preset's market and its minimum base fee.
pub(in crate::scenario) fn rollup(
    context: &Context<'_>,
    (path, floor_path): (&str, &str),
    spec: Option<&FeeMarketSpec>,
    (preset, floor_wei): (&FeesPlan, u64),
) -> Result<(FeesPlan, Option<Metering>), ScenarioError> {
    let defaults =
        (if let FeesPlan::Eip1559(market) = preset { *market } else { Eip1559::MAINNET }, floor_wei.max(1));
    let (fees, metering) = match spec {
        None => (preset.clone(), None),
        Some(FeeMarketSpec::Windows(WindowsSpec { floor: Some(_), .. })) => {
            let problem = "the lowest base fee of a rollup is its `base_fee`";
            return Err(context.error(&format!("{path}.floor"), problem).help("write it there"));
        }
        Some(spec) => as_venue_fees(&market_at(context, path, spec, defaults)?),
    };
    if matches!(fees, FeesPlan::Windows(_)) && floor_wei == 0 {
        let problem = "a base fee that starts from nothing stays there under `Windows`";
        return Err(context.error(floor_path, problem).help("set a minimum above 0"));
    }
    Ok((fees, metering))
}

pub(super) fn written_for_rollup(market: &FeeMarketPlan) -> Node {
    match market {
        FeeMarketPlan::Windows(market) => {
            Group::default().listed("targets", written_targets(&market.targets)).choice("Windows")
        }
        _ => written(market),
    }
}

fn targets(context: &Context<'_>, path: &str, spec: &WindowsSpec) -> Result<Vec<Target>, ScenarioError> {
    let Some(targets) = &spec.targets else {
        let targets = ARBITRUM_ONE.map(|(gas_per_s, window_s)| Target { gas_per_s, window_s });
        return Ok(targets.to_vec());
    };
    let path = format!("{path}.targets");
    if targets.is_empty() {
        return Err(context.error(&path, "the base fee needs at least one target to follow"));
    }
    context.at_most(&path, targets.len(), 64, "targets")?;
    let resolved = targets.iter().enumerate().map(|(index, target)| {
        let here = |field: &str| format!("{path}.{index}.{field}");
        let (rate, window) = (target.per_second.0, target.window.0);
        let rate = context.between(&here("per_second"), rate, (1, limits::GAS_LIMIT.1), GasAmount)?;
        let window = context.between(&here("window"), window, (SECOND_NS, WINDOW_MAX_NS), duration)?;
        if window % SECOND_NS != 0 {
            let problem = format!("a window of {} is not a whole number of seconds", duration(window));
            return Err(context.error(&here("window"), problem));
        }
        Ok(Target { gas_per_s: rate, window_s: window / SECOND_NS })
    });
    resolved.collect()
}

pub(in crate::scenario) fn written(fee_market: &FeeMarketPlan) -> Node {
    let base = |market: &Eip1559| written_eip1559(market).node();
    let local = |group: Group, market: &LocalPrice| {
        group
            .with("target", real(market.target_ppm))
            .with("denominator", whole(market.change_denominator))
            .with("key", written_keyed_by(market.keyed_by))
            .with("base", base(&market.base))
    };
    match fee_market {
        FeeMarketPlan::Eip1559(market) => written_eip1559(market).choice("Eip1559"),
        FeeMarketPlan::Windows(market) => Group::default()
            .with("floor", quantity(Price(market.floor_wei)))
            .listed("targets", written_targets(&market.targets))
            .choice("Windows"),
        FeeMarketPlan::Cap(market) => Group::default()
            .with("cap", real(market.cap_ppm))
            .with("key", written_keyed_by(market.keyed_by))
            .with("base", base(&market.base))
            .choice("Cap"),
        FeeMarketPlan::Local(market) => local(Group::default(), market).choice("Local"),
        FeeMarketPlan::CapAndLocal(market) => {
            local(Group::default().with("cap", real(market.cap_ppm)), &market.local).choice("CapAndLocal")
        }
        FeeMarketPlan::Resources(market) => {
            Group::default().with("base", base(&market.base)).choice("Resources")
        }
    }
}

pub(super) fn written_eip1559(market: &Eip1559) -> Group {
    Group::default()
        .with("elasticity", whole(market.elasticity))
        .with("denominator", whole(market.change_denominator))
}

pub(super) fn written_targets(targets: &[Target]) -> Vec<Node> {
    let target = |target: &Target| {
        Group::default()
            .with("per_second", quantity(GasAmount(target.gas_per_s)))
            .with("window", quantity(Duration(target.window_s.saturating_mul(1_000_000_000))))
            .node()
    };
    targets.iter().map(target).collect()
}

fn written_keyed_by(key: KeyedBy) -> Node {
    choice(match key {
        KeyedBy::To => "To",
        KeyedBy::AccessList => "AccessList",
        KeyedBy::WriteSet => "WriteSet",
    })
}

pub(in crate::scenario) fn described(market: &FeeMarketPlan) -> String {
    let by = |keyed_by: KeyedBy| match keyed_by {
        KeyedBy::To => "callees",
        KeyedBy::AccessList => "declared accounts",
        KeyedBy::WriteSet => "written accounts",
    };
    match market {
        FeeMarketPlan::Eip1559(m) => {
            format!("EIP-1559, target 1/{} of the limit, denominator {}", m.elasticity, m.change_denominator)
        }
        FeeMarketPlan::Windows(m) => {
            let target = |t: &crate::chain::fee_market::windows::Target| {
                format!("{}/s over {} s", GasAmount(t.gas_per_s), t.window_s)
            };
            let targets: Vec<String> = m.targets.iter().map(target).collect();
            format!("at least {}, targets of {}", Price(m.floor_wei), targets.join(", "))
        }
        FeeMarketPlan::Cap(m) => {
            format!("EIP-1559 with a cap of {} of the block for {}", Real(m.cap_ppm), by(m.keyed_by))
        }
        FeeMarketPlan::Local(m) => format!(
            "EIP-1559 with prices for {} used beyond {} of the block",
            by(m.keyed_by),
            Real(m.target_ppm)
        ),
        FeeMarketPlan::CapAndLocal(m) => format!(
            "EIP-1559 with prices for {} used beyond {} of the block, and a cap of {}",
            by(m.local.keyed_by),
            Real(m.local.target_ppm),
            Real(m.cap_ppm)
        ),
        FeeMarketPlan::Resources(_) => "EIP-1559 on the scarcest of four resources".to_owned(),
    }
}
