//! `chain.fee_market`, `chain.gas_demand` and the `fees` of rollups: the keys, and how they are resolved, written back, described and warned about.

use crate::error::ScenarioError;
use crate::estimate::people;
use crate::resolve::Context;
use crate::warnings::{if_minor, if_written};
use sim_model::chain::fee_market::demand::DemandCurve;
use sim_model::chain::fee_market::eip1559::Eip1559;
use sim_model::chain::fee_market::windows::{Target, WindowsSpec};
use sim_model::chain::fee_market::{FeeMarketPlan, FeeMarketSpec, KeyedBy};
use sim_model::keys::group::GroupBuilder;
use sim_model::keys::tree::Node;
use sim_model::keys::units::{Duration, GasAmount, Price, Real};
use sim_model::keys::{Settings, below};
use sim_model::model::venues::as_venue_fees;
use sim_model::model::{ChainModel, Model, limits};
use sim_model::rollup::params::{FeesPlan, Metering};
use sim_model::workload::params::{UsersPlan, WorkloadPlan};

const SECOND_NS: u64 = 1_000_000_000;

/// Whether a chain's base fee can follow a demand curve.
pub(super) fn may_have_curve(model: &Model, index: usize) -> bool {
    let chain = &model.chains[index];
    let follows_market = match chain.workload {
        WorkloadPlan::Users(_) => index > 0 || model.l1_venue().is_none(),
        WorkloadPlan::Empty | WorkloadPlan::Opaque(_) => chain.blobs.is_some(),
        _ => false,
    };
    follows_market && chain.consensus.executes() && chain.fee_market.eip1559().is_some()
}

/// The demand curve of a chain of an otherwise resolved model. It never depends on the baseline of an arm, so a change gives the same
/// fee by every route.
pub(crate) fn demand_curve(
    context: &Context<'_>,
    given: Option<GasAmount>,
    model: &Model,
    index: usize,
) -> Option<DemandCurve> {
    const KEY: &str = "chain.gas_demand";
    let chain = &model.chains[index];
    if !may_have_curve(model, index) {
        if_written(
            context,
            KEY,
            "it needs `Eip1559` or `Cap`, with `Users` or with empty blocks and blobs, on a chain that is no venue",
        );
        return None;
    }
    if chain.initial_base_fee_wei == 0 && given.is_some_and(|gas| gas.0 > 0) {
        if_minor(
            context,
            KEY,
            "it is the demand at `chain.base_fee`, which is 0, so its amount moves no fee",
        );
    }
    let target_of_preset = || {
        let GasAmount(limit) = context.in_preset("chain.gas_limit")?;
        let Duration(slot_ns) = context.in_preset("chain.slot")?;
        (limit / Eip1559::MAINNET.elasticity).checked_mul(SECOND_NS)?.checked_div(slot_ns)
    };
    let has_rollups = index == 0 && !model.rollups.is_empty();
    let gas_per_s = given.map(|gas| gas.0).or_else(|| target_of_preset().filter(|_| has_rollups))?;
    let simulated_gas_per_s = chain.workload.users().map_or(0, sent_gas_per_s);
    (gas_per_s > 0).then_some(DemandCurve { gas_per_s, simulated_gas_per_s })
}

fn sent_gas_per_s(users: &UsersPlan) -> u64 {
    (users.rate_milli_tps as f64 / 1e3 * people::mean(users).0) as u64
}

/// Where the gas target is too low for a preset's users, keeps those who still send at the steady base fee of the demand curve.
pub(crate) fn price_out_users(context: &Context<'_>, chain: &mut ChainModel) {
    let interval_ns = chain.consensus.interval_ns();
    let (Some(curve), Some(market), WorkloadPlan::Users(users)) =
        (&mut chain.demand_curve, chain.fee_market.eip1559(), &mut chain.workload)
    else {
        return;
    };
    let target_per_s = (chain.gas_limit / market.elasticity.max(1)) as f64 * 1e9 / interval_ns as f64;
    // The demand that is not simulated leaves first.
    let kept_share = target_per_s / curve.gas_per_s.min(curve.simulated_gas_per_s) as f64;
    if kept_share < 1.0 && !context.written("workload.rate") {
        users.rate_milli_tps = ((users.rate_milli_tps as f64 * kept_share).round() as u64).max(1);
        curve.simulated_gas_per_s = sent_gas_per_s(users);
    }
}

pub(crate) fn market(
    context: &Context<'_>,
    spec: Option<&FeeMarketSpec>,
    base_fee_wei: u64,
) -> Result<FeeMarketPlan, ScenarioError> {
    let Some(spec) = spec else { return Ok(FeeMarketPlan::default()) };
    market_at(context, "chain.fee_market", spec, Eip1559::MAINNET, base_fee_wei)
}

/// `preset` supplies the omitted parameters of EIP-1559.
fn market_at(
    context: &Context<'_>,
    path: &str,
    spec: &FeeMarketSpec,
    preset: Eip1559,
    base_fee_wei: u64,
) -> Result<FeeMarketPlan, ScenarioError> {
    let mut spec = spec.clone();
    let base = match &mut spec {
        FeeMarketSpec::Eip1559(market) => Some(market),
        FeeMarketSpec::Windows(windows) => {
            check_targets(context, &below(path, "targets"), windows)?;
            if windows.floor.is_none() {
                let floor_wei =
                    context.between("chain.base_fee", base_fee_wei, (1, limits::PRICE_MAX_WEI), Price)?;
                windows.floor = Some(Price(floor_wei));
            }
            None
        }
        FeeMarketSpec::Cap(market) => Some(market.base.get_or_insert_default()),
        FeeMarketSpec::Local(market) => Some(market.base.get_or_insert_default()),
        FeeMarketSpec::CapAndLocal(market) => Some(market.local.base.get_or_insert_default()),
        FeeMarketSpec::Resources(market) => Some(market.base.get_or_insert_default()),
    };
    if let Some(base) = base {
        base.elasticity.get_or_insert(preset.elasticity);
        base.denominator.get_or_insert(preset.change_denominator);
    }
    let mut market = context.settings(path, &spec)?;
    if let (FeeMarketPlan::CapAndLocal(market), FeeMarketSpec::CapAndLocal(spec)) = (&mut market, &spec) {
        if spec.local.target.is_none() {
            market.local.target_ppm = (market.cap_ppm / 2).max(1);
        }
        if market.local.target_ppm >= market.cap_ppm {
            let (target, cap) = (Real(market.local.target_ppm), Real(market.cap_ppm));
            let problem = format!(
                "a target of {target} cannot be exceeded under a cap of {cap}: local fees would never rise"
            );
            return Err(context
                .error(&below(path, if spec.local.target.is_some() { "target" } else { "cap" }), problem));
        }
    }
    Ok(market)
}

fn check_targets(context: &Context<'_>, path: &str, spec: &WindowsSpec) -> Result<(), ScenarioError> {
    let Some(targets) = &spec.targets else { return Ok(()) };
    if targets.is_empty() {
        return Err(context.error(path, "the base fee needs at least one target to follow"));
    }
    for (index, target) in targets.iter().enumerate() {
        if let Some(window) = target.window.filter(|window| window.0 % SECOND_NS != 0) {
            let problem = format!("a window of {window} is not a whole number of seconds");
            return Err(context.error(&format!("{path}.{index}.window"), problem));
        }
    }
    context.at_most(path, targets.len(), 64, "targets")
}

/// A rollup's fee market, given its preset's market and its minimum base fee.
pub(crate) fn rollup(
    context: &Context<'_>,
    path: &str,
    floor_path: &str,
    spec: Option<&FeeMarketSpec>,
    preset: &FeesPlan,
    floor_wei: u64,
) -> Result<(FeesPlan, Option<Metering>), ScenarioError> {
    let base = if let FeesPlan::Eip1559(market) = preset { *market } else { Eip1559::MAINNET };
    let (fees, metering) = match spec {
        None => (preset.clone(), None),
        Some(FeeMarketSpec::Windows(WindowsSpec { floor: Some(_), .. })) => {
            let problem = "the lowest base fee of a rollup is its `base_fee`";
            return Err(context.error(&format!("{path}.floor"), problem).help("write it there"));
        }
        Some(spec) => as_venue_fees(&market_at(context, path, spec, base, floor_wei.max(1))?),
    };
    if matches!(fees, FeesPlan::Windows(_)) && floor_wei == 0 {
        let problem = "a base fee that starts from nothing stays there under `Windows`";
        return Err(context.error(floor_path, problem).help("set a minimum above 0"));
    }
    Ok((fees, metering))
}

pub(super) fn written_for_rollup(market: &FeeMarketPlan) -> Node {
    match market {
        FeeMarketPlan::Windows(market) => GroupBuilder::of(market).without("floor").choice("Windows"),
        _ => market.written(),
    }
}

pub(crate) fn described(market: &FeeMarketPlan) -> String {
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
            let target = |t: &Target| format!("{}/s over {} s", GasAmount(t.gas_per_s), t.window_s);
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
