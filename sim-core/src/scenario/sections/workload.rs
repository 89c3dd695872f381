//! `workload`: the keys, and how they are resolved, written back, described and warned about.

use super::application::{self, ApplicationSpec};
use crate::chain::fork::Fork;
use crate::kernel::cold_sort::ColdSort;
use crate::scenario::describe::kind_name;
use crate::scenario::error::ScenarioError;
use crate::scenario::library::duration;
use crate::scenario::limits;
use crate::scenario::model::ChainModel;
use crate::scenario::plan::{
    ApplicationPlan, BlockLimits, BlocksPlan, BurstPlan, Delivery, FeeMarketPlan, FillPlan, FillWork,
    OpaquePlan, PoolsPlan, TradePlan, TxKind, UsersPlan, WorkloadPlan,
};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Factor, Price, Real, Size, TxRate};
use crate::scenario::warnings::{Subject, if_minor, if_written};
use crate::scenario::written::group::{Group, choice, list, names, quantity, real, text, whole, with};
use crate::workload::application::Site;
use parallel_evm::Precompile;
use schemars::JsonSchema;
use serde::de::SeqAccess;
use serde::{Deserialize, Serialize, de};
use std::collections::BTreeMap;

/// The workload: the transactions that fill the blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum WorkloadSpec {
    /// Simulated users send transactions, which are executed on the built-in contracts.
    Users(Box<UsersSpec>),
    /// Recorded blocks (`evm-block/1` files), proposed in turn, each on its own pre-state: a file, a folder,
    /// a pattern with `*` in the file name, or a list of those. `${LIGHTCONE_DATA}` stands for the folder
    /// with recorded data. Blocks are taken in the order of the numbers in their names.
    Blocks(PathsSpec),
    /// Nothing: empty blocks, or the payload of `Broadcast`.
    Empty,
    /// Every block is filled to the gas limit with one kind of transaction, as in `Fill(Calldata)`. No block exceeds
    /// `chain.size_limit` or `chain.transaction_limit`.
    Fill(FillSpec),
    /// Every block is filled to the gas limit with transactions from recorded blocks. Files are specified as for `Blocks`.
    Fused(PathsSpec),
    /// Transactions that are only bytes and are not executed. Every validator sends its share to all nodes; see `chain.batches`. The
    /// table `transactions` has a random sample of about one per batch.
    Opaque(OpaqueSpec),
}

/// Parameters of `Opaque`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct OpaqueSpec {
    /// Opaque transactions per second, summed over all validators. Allowed: 0.001 to 10,000,000 tx/s. Default: "10 ktx/s".
    pub rate: Option<TxRate>,
    /// Size of an opaque transaction. Allowed: 1 B to 1 MB. Default: "300 B".
    pub size: Option<Size>,
    /// Time between a validator's batches. Allowed: 1 ms to 1 min. Default: "100 ms".
    pub bundle: Option<Duration>,
}

/// The kind of transaction that fills the blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub enum FillSpec {
    /// As many ether transfers as the fork allows; under Amsterdam, senders pay themselves. Stresses signature recovery and
    /// account access.
    Transfers,
    /// Incompressible calldata without zero bytes, at the floor price; stresses the network.
    Calldata,
    /// Reads of scattered storage slots; stresses state access and enlarges the block-level access list.
    Storage,
    /// Hashes of single words; stresses the CPU.
    Hashes,
    /// Like `Calldata`, with a custom gas cost and block size, whatever the fork: `Fill(CalldataAt(gas: 64, block: "10 MiB"))`.
    CalldataAt {
        /// Minimum gas per non-zero byte of calldata. Allowed: 40 to 1000. Default: 64 (EIP-7976).
        #[serde(default)]
        gas: Option<u64>,
        /// Maximum size of a block, in place of `chain.size_limit`. Allowed: 1 kB to 1 GB. Default: `chain.size_limit`.
        #[serde(default)]
        block: Option<Size>,
    },
    /// Writes to storage slots that have never been written; stresses state access.
    Writes,
    /// Calls of the precompile `ecrecover`.
    Signatures,
    /// Calls of the precompile `modexp` with numbers of 32 bytes.
    Modexp,
    /// Calls of the BN254 pairing precompile.
    Pairings,
    /// The default mix of `Users`: transfers, token transfers, swaps and mints, on partly shared contracts.
    Calls,
    /// Calls of one precompile: `Fill(Precompile(bls12_g1add))`. Allowed: sha256, ripemd160, identity, blake2f, bn254_add,
    /// bn254_mul, bn254_pairing, point_evaluation, bls12_g1add, bls12_g1msm, bls12_g2add, bls12_g2msm, bls12_pairing,
    /// bls12_map_fp_to_g1, bls12_map_fp2_to_g2, p256verify.
    Precompile(#[schemars(with = "String")] Precompile),
    /// Transactions with the gas, sizes, work and conflicts of mainnet's.
    Mainnet,
    /// Ether transfers with a value between distinct existing accounts; stresses the state root.
    Payments,
    /// Overwrites of scattered storage slots; stresses the state root.
    Overwrites,
    /// Incompressible calldata whose floor price also pays for work: Storage, Overwrites, Hashes, Signatures, Modexp or
    /// Precompile(..). With access lists, `Fill(CalldataWith(Storage))` is the largest valid block.
    CalldataWith(FillWork),
    /// Searches these kinds and combinations for the block that nodes verify last on the scenario's network.
    Worst,
}

/// One path or several.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum PathsSpec {
    /// One file, folder or pattern.
    One(String),
    /// Several, in this order.
    Many(Vec<String>),
}

/// Parameters of `Users`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UsersSpec {
    /// Transactions sent per second, summed over all regions (Poisson arrivals). Allowed: 0.001 to 10,000,000 tx/s.
    /// Default: "20 tx/s".
    pub rate: Option<TxRate>,
    /// The popularity distribution of contracts, counterparties and pools. Default: Zipf(0.8).
    pub hot_spot: Option<HotSpotSpec>,
    /// Relative shares of the kinds of transaction: transfer, erc20, swap, mint, compute; mainnet and rollup,
    /// which are mixes like those of mainnet and of the large rollups; and application. Default: { "transfer": 40, "erc20": 40, "swap": 18, "mint": 2 }, or only application
    /// if `application` is set.
    pub mix: Option<BTreeMap<String, u64>>,
    /// Number of accounts. Allowed: 2 to 100,000,000. Default: 20000.
    pub accounts: Option<u64>,
    /// Instances of each contract kind (tokens, pools, collections, compute contracts). Allowed: 1 to
    /// 100,000. Default: 8.
    pub instances: Option<u64>,
    /// Loop iterations of one `compute` call. Allowed: 1 to 1,000,000. Default: 1000.
    pub compute_iterations: Option<u64>,
    /// Median of what a sender is willing to pay per gas (log-normal). Allowed: 1 wei to 1 eth. Default:
    /// "20 gwei".
    pub max_fee: Option<Price>,
    /// Ratio of the p90 of the willingness to pay to its median. Allowed: 1 to 1000. Default: 3.
    pub max_fee_p90: Option<Factor>,
    /// How transactions get from RPC nodes to proposers. Default: Leaders(2).
    pub delivery: Option<DeliverySpec>,
    /// RPC nodes collect transactions for this long before they send them as one bundle; shorter is closer to
    /// reality and, with Gossip, costs proportionally more events. Allowed: 1 ms to 1 min. Default: "100 ms"
    /// with Leaders, "1 s" with Gossip.
    pub bundle: Option<Duration>,
    /// Number of RPC nodes per region; users connect to one in their own region. Allowed: 1 to 1000. Default: 1.
    pub rpc_nodes_per_region: Option<u64>,
    /// A temporary demand spike for one application. For a chain's workload, `summary.json` and the report show its effect on other users.
    /// Default: none.
    pub burst: Option<BurstSpec>,
    /// Swap sizes (log-normal); set at least one field. The rollup tables and the report then show the cost of each swap.
    /// Default: about one millionth of a pool per swap.
    pub trade: Option<TradeSpec>,
    /// Transaction kinds whose contracts are WASM programs, as in Arbitrum Stylus: erc20, swap, compute. Default: none.
    pub wasm: Option<Vec<String>>,
    /// Your own contracts, and the calls that users make to them. Default: none.
    pub application: Option<ApplicationSpec>,
}

/// Sizes of swaps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TradeSpec {
    /// Median swap size, as a share of the reserve of a pool that holds all liquidity. Allowed: more than 0, at most 1. If
    /// left out: 0.0001.
    pub median: Option<Real>,
    /// Ratio of the p90 to the median. Allowed: 1 to 1000. If left out: 10.
    pub p90: Option<Factor>,
}

/// How transactions get from RPC nodes to proposers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum DeliverySpec {
    /// Every bundle is gossiped to every node, as in Ethereum's mempool. At thousands of transactions per second, this
    /// alone saturates residential uplinks.
    Gossip,
    /// Every bundle is sent directly to the proposers of this many upcoming slots; transactions that they do not include
    /// are resent. Allowed: 1 to 64.
    Leaders(u64),
}

/// The popularity distribution of contracts, counterparties and pools.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub enum HotSpotSpec {
    /// Uniform distribution.
    Uniform,
    /// The r-th is used in proportion to r^-exponent. Allowed exponent: 0 to 10.
    Zipf(Real),
}

text_or! { PathsSpec, "a path in quotes, or a list of paths",
    fn visit_str<E: de::Error>(self, path: &str) -> Result<PathsSpec, E> {
        Ok(PathsSpec::One(path.to_owned()))
    }
    fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<PathsSpec, A::Error> {
        Vec::deserialize(de::value::SeqAccessDeserializer::new(seq)).map(PathsSpec::Many)
    }
}

/// A temporary demand spike for one application.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BurstSpec {
    /// The application: erc20, swap, mint or compute and the number of an instance, such as "erc20/0".
    pub app: String,
    /// When it begins, from the start of the run.
    pub from: Duration,
    /// When it ends. Allowed: after `from`.
    pub until: Duration,
    /// Demand during the burst, as a multiple of normal demand. Allowed: more than 1, at most 1000.
    pub factor: Factor,
    /// Number of accounts that send the burst's transactions; they send nothing else. Allowed: 1 to 100,000,000. Default:
    /// as many as `accounts`.
    #[serde(default)]
    pub accounts: Option<u64>,
}

/// The kinds of transaction, with their names in a scenario.
pub(in crate::scenario) const KINDS: [(&str, TxKind); 8] = [
    ("transfer", TxKind::Transfer),
    ("erc20", TxKind::Erc20),
    ("swap", TxKind::Swap),
    ("mint", TxKind::Mint),
    ("compute", TxKind::Compute),
    ("mainnet", TxKind::Mainnet),
    ("application", TxKind::Application),
    ("rollup", TxKind::Rollup),
];

/// The default sizes of swaps.
pub(super) const TRADE: TradePlan = TradePlan {
    median_ppm: 100,
    p90_ppm: 10_000_000,
    arbitrageurs: 0,
    searchers: 0,
    providers: 0,
    pools: PoolsPlan::Constant,
};

pub(in crate::scenario) fn resolve(
    context: &Context<'_>,
    spec: Option<&WorkloadSpec>,
    gas_limit: u64,
    block_limits: BlockLimits,
    base_fee_wei: u64,
) -> Result<(WorkloadPlan, Option<ApplicationPlan>), ScenarioError> {
    if let Some(extension) = crate::scenario::extensions::resolve(context, "workload")? {
        return Ok((WorkloadPlan::External(extension), None));
    }
    let mut application = None;
    let workload = match context.given("workload", spec)? {
        WorkloadSpec::Empty => Ok(WorkloadPlan::Empty),
        WorkloadSpec::Opaque(OpaqueSpec { rate, size, bundle }) => Ok(WorkloadPlan::Opaque(OpaquePlan {
            rate_milli_tps: context.between(
                "workload.rate",
                rate.map_or(10_000_000, |rate| rate.0),
                (1, limits::TX_RATE_MAX_MILLI),
                TxRate,
            )?,
            size_bytes: context.between(
                "workload.size",
                size.map_or(300, |size| size.0),
                (1, 1_000_000),
                Size,
            )?,
            bundle_ns: context.between(
                "workload.bundle",
                bundle.map_or(100_000_000, |interval| interval.0),
                (1_000_000, 60_000_000_000),
                duration,
            )?,
        })),
        WorkloadSpec::Users(spec) => {
            let users = users(context, "workload", spec)?;
            if let Some(application_spec) = &spec.application {
                let block = (gas_limit, Site::of_chain(block_limits.fork, base_fee_wei));
                application =
                    Some(application::resolve(context, "workload", application_spec, &users, block)?);
            }
            Ok(WorkloadPlan::Users(users))
        }
        WorkloadSpec::Blocks(paths) => blocks(context, "Blocks", paths).map(WorkloadPlan::Blocks),
        WorkloadSpec::Fused(paths) => blocks(context, "Fused", paths).map(WorkloadPlan::Fused),
        WorkloadSpec::Fill(with) => Ok(WorkloadPlan::Fill(match with {
            FillSpec::Transfers => FillPlan::Transfers,
            FillSpec::Calldata => FillPlan::Calldata,
            FillSpec::Storage => FillPlan::Storage,
            FillSpec::Hashes => FillPlan::Hashes,
            FillSpec::Writes => FillPlan::Writes,
            FillSpec::Signatures => FillPlan::Signatures,
            FillSpec::Modexp => FillPlan::Modexp,
            FillSpec::Pairings => FillPlan::Pairings,
            FillSpec::Calls => FillPlan::Calls,
            FillSpec::Mainnet => FillPlan::Mainnet,
            FillSpec::Payments => FillPlan::Payments,
            FillSpec::Overwrites => FillPlan::Overwrites,
            FillSpec::CalldataWith(work) => FillPlan::CalldataWith(*work),
            FillSpec::Worst => FillPlan::Worst,
            FillSpec::Precompile(precompile) => FillPlan::Precompile(*precompile),
            FillSpec::CalldataAt { gas, block } => {
                let bytes = block.map_or(block_limits.size_bytes, |size| size.0);
                let byte_gas = context.count_u32("workload.gas", Some(gas.unwrap_or(64)), 40, 1_000)?;
                let block_bytes = context.between("workload.block", bytes, limits::BLOCK_BYTES, Size)?;
                FillPlan::CalldataAt { byte_gas: byte_gas.into(), block_bytes }
            }
        })),
    };
    Ok((workload?, application))
}

fn blocks(context: &Context<'_>, choice: &str, paths: &PathsSpec) -> Result<BlocksPlan, ScenarioError> {
    let list = match paths {
        PathsSpec::One(path) => std::slice::from_ref(path),
        PathsSpec::Many(paths) => paths,
    };
    let mut files = Vec::new();
    for (index, path) in list.iter().enumerate() {
        let here = format!("workload.{choice}.{index}");
        files.extend(context.library.block_files(path).map_err(|m| context.missing(&here, path, m))?);
    }
    if files.is_empty() {
        return Err(context.error("workload", "no block is named"));
    }
    context.at_most("workload", files.len(), limits::BLOCK_FILES_MAX, "block files")?;
    Ok(BlocksPlan { files })
}

/// Resolves the users described in `section`.
pub(in crate::scenario) fn users(
    context: &Context<'_>,
    section: &str,
    spec: &UsersSpec,
) -> Result<UsersPlan, ScenarioError> {
    let field = |name: &str| format!("{section}.{name}");
    let count = |name: &str, value: Option<u64>, default: u64, low: u64, high: u64| {
        context.count_u32(&field(name), Some(value.unwrap_or(default)), low, high)
    };
    let rate = spec.rate.unwrap_or(TxRate(20_000));
    let max_fee = spec.max_fee.unwrap_or(Price(20_000_000_000));
    let max_fee_p90 = spec.max_fee_p90.unwrap_or(Factor(3_000_000));
    let delivery = match spec.delivery {
        None => Delivery::Leaders { ahead: 2 },
        Some(DeliverySpec::Gossip) => Delivery::Gossip,
        Some(DeliverySpec::Leaders(ahead)) => {
            Delivery::Leaders { ahead: count("delivery", Some(ahead), 2, 1, 64)? }
        }
    };
    // Batches always go to all nodes, so it makes no difference whether the scenario sets that.
    let has_batches = section == "workload"
        && context.tree.find("chain.batches").is_some_and(|order| order.as_text().is_some());
    let default_bundle =
        if delivery == Delivery::Gossip && !has_batches { 1_000_000_000 } else { 100_000_000 };
    let bundle = spec.bundle.map_or(default_bundle, |d| d.0);
    let zipf_ppm = match &spec.hot_spot {
        None => 800_000,
        Some(HotSpotSpec::Uniform) => 0,
        Some(HotSpotSpec::Zipf(exponent)) => context.exponent(&field("hot_spot"), *exponent)?,
    };
    let accounts = count("accounts", spec.accounts, 20_000, 2, limits::ACCOUNTS_MAX)?;
    let instances = count("instances", spec.instances, 8, 1, limits::INSTANCES_MAX)?;
    let mix = mix(context, section, spec)?;
    let burst = spec
        .burst
        .as_ref()
        .map(|spec| burst(context, section, spec, &mix, accounts, instances))
        .transpose()?;
    let trade = match &spec.trade {
        None => None,
        Some(trade) => {
            let (median, p90) =
                (trade.median.unwrap_or(Real(TRADE.median_ppm)), trade.p90.unwrap_or(Factor(TRADE.p90_ppm)));
            if !mix.iter().any(|(kind, share)| *kind == TxKind::Swap && *share > 0) {
                let problem = "nobody swaps: the mix has no `swap`";
                return Err(context.error(&field("trade"), problem));
            }
            Some(TradePlan {
                median_ppm: context.between(&field("trade.median"), median.0, (1, 1_000_000), Real)?,
                p90_ppm: context.between(
                    &field("trade.p90"),
                    p90.0,
                    (1_000_000, limits::SCALE_PPM.1),
                    Factor,
                )?,
                arbitrageurs: 0,
                searchers: 0,
                providers: 0,
                pools: PoolsPlan::Constant,
            })
        }
    };
    Ok(UsersPlan {
        rate_milli_tps: context.between(&field("rate"), rate.0, (1, limits::TX_RATE_MAX_MILLI), TxRate)?,
        accounts,
        zipf_ppm,
        instances,
        mix,
        compute_iterations: context.between(
            &field("compute_iterations"),
            spec.compute_iterations.unwrap_or(1_000),
            (1, limits::ITERATIONS_MAX),
            thousands,
        )?,
        max_fee_median_wei: context.between(
            &field("max_fee"),
            max_fee.0,
            (1, limits::PRICE_MAX_WEI),
            Price,
        )?,
        max_fee_p90_ppm: context.between(
            &field("max_fee_p90"),
            max_fee_p90.0,
            (1_000_000, limits::SCALE_PPM.1),
            Factor,
        )?,
        delivery,
        bundle_ns: context.between(&field("bundle"), bundle, (1_000_000, 60_000_000_000), duration)?,
        rpc_nodes_per_region: count("rpc_nodes_per_region", spec.rpc_nodes_per_region, 1, 1, 1_000)?,
        burst,
        trade,
        wasm: programs(context, section, spec)?,
    })
}

/// The kinds whose contracts are WASM programs.
fn programs(context: &Context<'_>, section: &str, spec: &UsersSpec) -> Result<Vec<TxKind>, ScenarioError> {
    const PROGRAMS: [TxKind; 3] = [TxKind::Erc20, TxKind::Swap, TxKind::Compute];
    let here = format!("{section}.wasm");
    let mut kinds = Vec::new();
    for name in spec.wasm.iter().flatten() {
        let known = KINDS.iter().filter(|(_, kind)| PROGRAMS.contains(kind));
        let Some((_, kind)) = known.clone().find(|(known, _)| known == name) else {
            let problem = format!("there is no program in WASM for `{name}`");
            return Err(context.error(&here, problem).allowed(name, known.map(|known| known.0)));
        };
        kinds.push(*kind);
    }
    kinds.cold_sort();
    kinds.dedup();
    Ok(kinds)
}

pub(super) fn mix(
    context: &Context<'_>,
    section: &str,
    spec: &UsersSpec,
) -> Result<Vec<(TxKind, u64)>, ScenarioError> {
    let Some(shares) = &spec.mix else {
        if spec.application.is_some() {
            return Ok(vec![(TxKind::Application, 1)]);
        }
        return Ok(vec![(TxKind::Transfer, 40), (TxKind::Erc20, 40), (TxKind::Swap, 18), (TxKind::Mint, 2)]);
    };
    let mut mix = Vec::new();
    for (name, share) in shares {
        let here = format!("{section}.mix.{name}");
        let Some((_, kind)) = KINDS.iter().find(|(known, _)| known == name) else {
            let problem = format!("there is no kind of transaction `{name}`");
            return Err(context.error(&here, problem).allowed(name, KINDS.map(|k| k.0)));
        };
        let share = context.between(&here, *share, (0, limits::SHARE_MAX), thousands)?;
        if share > 0 {
            mix.push((*kind, share));
        }
    }
    mix.cold_sort();
    if mix.is_empty() {
        return Err(context.error(&format!("{section}.mix"), "the mix is empty: no kind has a share above 0"));
    }
    match (mix.iter().any(|(kind, _)| *kind == TxKind::Application), spec.application.is_some()) {
        (true, false) => {
            let problem = format!("there is no `{section}.application` to call");
            return Err(context.error(&format!("{section}.mix.application"), problem));
        }
        (false, true) => {
            let why = r#"the mix has no share for it, such as `"application": 1`"#;
            if_written(context, &format!("{section}.application"), why);
        }
        _ => {}
    }
    Ok(mix)
}

impl Context<'_> {
    /// The exponent of a Zipf law, ppm.
    pub(in crate::scenario) fn exponent(&self, path: &str, exponent: Real) -> Result<u64, ScenarioError> {
        self.between(path, exponent.0, (0, limits::ZIPF_MAX_PPM), Real)
    }
}

/// The application in demand, given the mix and the number of instances.
fn burst(
    context: &Context<'_>,
    section: &str,
    spec: &BurstSpec,
    mix: &[(TxKind, u64)],
    accounts: u32,
    instances: u32,
) -> Result<BurstPlan, ScenarioError> {
    let field = |name: &str| format!("{section}.burst.{name}");
    let unknown = |problem: String| {
        let help = "write a kind of transaction and the number of an instance, such as \"erc20/0\"";
        context.error(&field("app"), problem).help(help)
    };
    let Some((name, number)) = spec.app.split_once('/') else {
        return Err(unknown(format!("`{}` is not an application", spec.app)));
    };
    let callable = || KINDS.iter().filter(|(_, kind)| TxKind::ALL[1..].contains(kind));
    let Some((_, kind)) = callable().find(|(known, _)| *known == name) else {
        return Err(unknown(format!("there is no kind of application `{name}`"))
            .allowed(name, callable().map(|(name, _)| *name)));
    };
    if !mix.iter().any(|(known, _)| known == kind) {
        return Err(unknown(format!(
            "nobody calls `{name}`: it is not in the mix, so there is no demand to multiply"
        )));
    }
    let instance = number.parse::<u32>().ok().filter(|n| *n < instances);
    let Some(instance) = instance else {
        let problem = format!("there is no instance `{number}`: there are {instances}, from 0");
        return Err(unknown(problem));
    };
    if spec.until.0 <= spec.from.0 {
        let problem =
            format!("it ends at {}, before it begins at {}", duration(spec.until.0), duration(spec.from.0));
        return Err(context.error(&field("until"), problem));
    }
    let factor_ppm =
        context.between(&field("factor"), spec.factor.0, (1_000_000 + 1, limits::SCALE_PPM.1), Factor)?;
    let burst_accounts = spec.accounts.unwrap_or(u64::from(accounts));
    let most = limits::ACCOUNTS_MAX - u64::from(accounts);
    Ok(BurstPlan {
        kind: *kind,
        instance,
        from_ns: spec.from.0,
        until_ns: spec.until.0,
        factor_ppm,
        accounts: context.count_u32(&field("accounts"), Some(burst_accounts), 1, most.max(1))?,
    })
}

pub(in crate::scenario) fn written(workload: &WorkloadPlan, application: Option<&ApplicationPlan>) -> Node {
    match workload {
        WorkloadPlan::Empty => choice("Empty"),
        WorkloadPlan::Opaque(opaque) => Group::default()
            .with("rate", quantity(TxRate(opaque.rate_milli_tps)))
            .with("size", quantity(Size(opaque.size_bytes)))
            .with("bundle", quantity(Duration(opaque.bundle_ns)))
            .choice("Opaque"),
        WorkloadPlan::Fill(kind) => with("Fill", written_fill(*kind)),
        WorkloadPlan::Users(users) => written_users(users, application).choice("Users"),
        WorkloadPlan::Blocks(blocks) => with("Blocks", written_files(blocks)),
        WorkloadPlan::External(extension) => crate::scenario::extensions::written(extension),
        WorkloadPlan::Fused(blocks) => with("Fused", written_files(blocks)),
    }
}

fn written_fill(kind: FillPlan) -> Node {
    match kind {
        FillPlan::Transfers => choice("Transfers"),
        FillPlan::Calldata => choice("Calldata"),
        FillPlan::Storage => choice("Storage"),
        FillPlan::Hashes => choice("Hashes"),
        FillPlan::Writes => choice("Writes"),
        FillPlan::Signatures => choice("Signatures"),
        FillPlan::Modexp => choice("Modexp"),
        FillPlan::Pairings => choice("Pairings"),
        FillPlan::Calls => choice("Calls"),
        FillPlan::Precompile(precompile) => with("Precompile", choice(precompile.name())),
        FillPlan::CalldataAt { byte_gas, block_bytes } => Group::default()
            .with("gas", whole(byte_gas))
            .with("block", quantity(Size(block_bytes)))
            .choice("CalldataAt"),
        FillPlan::Mainnet => choice("Mainnet"),
        FillPlan::Payments => choice("Payments"),
        FillPlan::Overwrites => choice("Overwrites"),
        FillPlan::CalldataWith(work) => with("CalldataWith", written_fill(work.alone())),
        FillPlan::Worst => choice("Worst"),
    }
}

fn written_files(blocks: &BlocksPlan) -> Node {
    match blocks.files.as_slice() {
        [one] => text(one),
        files => list(files.iter().map(|file| text(file)).collect()),
    }
}

/// The keys of the users who send transactions.
pub(super) fn written_users(users: &UsersPlan, application: Option<&ApplicationPlan>) -> Group {
    let delivery = match users.delivery {
        Delivery::Gossip => choice("Gossip"),
        Delivery::Leaders { ahead } => with("Leaders", whole(ahead)),
    };
    let hot_spot = if users.zipf_ppm == 0 { choice("Uniform") } else { with("Zipf", real(users.zipf_ppm)) };
    let trade = users.trade.map(|trade| {
        Group::default()
            .with("median", real(trade.median_ppm))
            .with("p90", quantity(Factor(trade.p90_ppm)))
            .node()
    });
    Group::default()
        .with("rate", quantity(TxRate(users.rate_milli_tps)))
        .with("hot_spot", hot_spot)
        .with(
            "mix",
            names(users.mix.iter().map(|(kind, share)| (kind_name(*kind).to_owned(), whole(*share)))),
        )
        .with("accounts", whole(users.accounts))
        .with("instances", whole(users.instances))
        .with("compute_iterations", whole(users.compute_iterations))
        .with("max_fee", quantity(Price(users.max_fee_median_wei)))
        .with("max_fee_p90", quantity(Factor(users.max_fee_p90_ppm)))
        .with("delivery", delivery)
        .with("bundle", quantity(Duration(users.bundle_ns)))
        .with("rpc_nodes_per_region", whole(users.rpc_nodes_per_region))
        .maybe("burst", users.burst.as_ref().map(written_burst))
        .maybe("trade", trade)
        .with("wasm", list(users.wasm.iter().map(|kind| text(kind_name(*kind))).collect()))
        .maybe("application", application.map(application::written))
}

fn written_burst(burst: &BurstPlan) -> Node {
    Group::default()
        .with("app", text(&format!("{}/{}", kind_name(burst.kind), burst.instance)))
        .with("from", quantity(Duration(burst.from_ns)))
        .with("until", quantity(Duration(burst.until_ns)))
        .with("factor", quantity(Factor(burst.factor_ppm)))
        .with("accounts", whole(burst.accounts))
        .node()
}

pub(in crate::scenario) fn described(chain: &ChainModel) -> String {
    match &chain.workload {
        WorkloadPlan::Empty => "none".to_owned(),
        WorkloadPlan::Opaque(opaque) => {
            format!("{} of opaque transactions of {}", TxRate(opaque.rate_milli_tps), Size(opaque.size_bytes))
        }
        WorkloadPlan::External(extension) => extension.to_string(),
        WorkloadPlan::Fill(with) => format!("blocks full of {}", with.contents()),
        WorkloadPlan::Blocks(b) => format!("{} recorded blocks", thousands(b.files.len() as u64)),
        WorkloadPlan::Fused(b) => {
            format!("blocks full of the transactions of {} recorded ones", thousands(b.files.len() as u64))
        }
        WorkloadPlan::Users(u) => {
            let total: u128 = u.mix.iter().map(|(_, w)| u128::from(*w)).sum();
            let share = |(kind, weight): &(TxKind, u64)| {
                format!("{} % {}", u128::from(*weight) * 100 / total.max(1), kind_name(*kind))
            };
            let mix: Vec<String> = u.mix.iter().map(share).collect();
            let burst = u.burst.as_ref().map_or_else(String::new, |b| {
                let app = format!("{}/{}", kind_name(b.kind), b.instance);
                format!(
                    "; {app} x{} from {} to {}",
                    Real(b.factor_ppm),
                    Duration(b.from_ns),
                    Duration(b.until_ns)
                )
            });
            let wasm = in_wasm(&u.wasm);
            format!(
                "{} by {} accounts: {}; Zipf({}) over {} instances; max fee {}{wasm}{burst}",
                TxRate(u.rate_milli_tps),
                thousands(u.accounts.into()),
                mix.join(", "),
                Real(u.zipf_ppm),
                thousands(u.instances.into()),
                Price(u.max_fee_median_wei)
            )
        }
    }
}

/// Describes the contracts that are WASM programs.
pub(super) fn in_wasm(kinds: &[TxKind]) -> String {
    let names: Vec<&str> = kinds.iter().map(|kind| kind_name(*kind)).collect();
    if names.is_empty() { String::new() } else { format!("; in WASM: {}", names.join(", ")) }
}

pub(super) fn warnings(context: &Context<'_>, Subject { plan: model, chain, .. }: Subject<'_>) {
    let Some(users) = chain.workload.users() else { return };
    users_warnings(context, "workload", users, false);
    if users.mix.iter().all(|(kind, _)| *kind == TxKind::Transfer) && chain.limits.fork == Fork::Osaka {
        if_minor(context, "chain.gas_counted", "a transfer uses its whole gas limit, so both are the same");
    }
    let is_venue = context
        .tree
        .find("economy.l1")
        .is_some_and(|node| !matches!(node.value, crate::scenario::tree::Value::Null));
    let bundle = if is_venue { "economy.demand.bundle" } else { "workload.bundle" };
    let is_default = context.tree.find(bundle).is_none();
    if users.delivery == Delivery::Gossip && is_default && users.bundle_ns >= chain.consensus.interval_ns() {
        let message = format!(
            "gossip sends a bundle every {} by default, which adds {} to the mean wait; set `{bundle}`",
            Duration(users.bundle_ns),
            Duration(users.bundle_ns / 2)
        );
        context.warn("workload.delivery", message);
    }
    if let Delivery::Leaders { ahead } = users.delivery
        && users.bundle_ns >= chain.consensus.interval_ns().saturating_mul(ahead.into())
    {
        let message = format!(
            "bundles go to the next {ahead} leaders every {}, so leaders in between may get no transactions unless blocks take longer than \
             planned; lower `{bundle}`",
            Duration(users.bundle_ns)
        );
        context.warn(if is_default { "chain.slot" } else { bundle }, message);
    }
    if let Some(burst) = &users.burst {
        let end_ns = model.end_ns().unwrap_or(u64::MAX);
        if burst.from_ns >= end_ns {
            if_written(context, "workload.burst.from", &format!("the run ends at {}", Duration(end_ns)));
        }
        let first_ns = chain.consensus.interval_ns().saturating_mul(u64::from(model.slots_of(chain).0) + 1);
        if burst.from_ns <= first_ns {
            let why = "it begins before anything is measured: there is nothing to compare it with";
            context.warn("workload.burst.from", why);
        }
    }
    if matches!(&chain.fee_market, FeeMarketPlan::Windows(windows) if windows.floor_wei != chain.initial_base_fee_wei)
    {
        if_written(context, "chain.base_fee", "the first block costs the market's `floor`");
    }
}

/// Warns about the keys of users, in `section`, that their mix does not use. Travellers use tokens whatever the mix.
pub(super) fn users_warnings(context: &Context<'_>, section: &str, users: &UsersPlan, has_travellers: bool) {
    let idle = |field: &str, why: &str| if_written(context, &format!("{section}.{field}"), why);
    let has = |kinds: &[TxKind]| {
        users.mix.iter().any(|(kind, _)| kinds.contains(kind))
            || has_travellers && kinds.contains(&TxKind::Erc20)
    };
    if !has(&[TxKind::Compute]) {
        idle("compute_iterations", "the mix has no compute calls");
    }
    if !has(&[TxKind::Erc20, TxKind::Swap, TxKind::Mint, TxKind::Compute]) {
        idle("instances", "the mix calls no token, pool, collection or compute contract");
    }
    if users.mix.iter().all(|(kind, _)| kind.is_fitted_mix()) {
        let tell = if has_travellers { if_minor } else { if_written };
        tell(
            context,
            &format!("{section}.hot_spot"),
            "the mainnet-like and rollup-like mixes have a popularity of their own",
        );
    }
    if users.instances == 1 && !has(&[TxKind::Transfer, TxKind::Erc20, TxKind::Application]) {
        idle("hot_spot", "there is one instance of everything");
    }
    let is_called = |kind: &TxKind| has(&[*kind]) || *kind == TxKind::Erc20 && has(&[TxKind::Swap]);
    if !users.wasm.is_empty() && !users.wasm.iter().any(is_called) {
        idle("wasm", "the mix calls none of these contracts");
    }
}
