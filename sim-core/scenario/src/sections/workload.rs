//! `workload`: the keys, and how they are resolved, written back, described and warned about.

use super::application::{self, ApplicationSpec};
use super::gossip;
use crate::describe::kind_name;
use crate::error::ScenarioError;
use crate::library::duration;
use crate::resolve::Context;
use crate::warnings::{CheckedChain, if_minor, if_written};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::{self, SeqAccess};
use sim_model::chain::fee_market::FeeMarketPlan;
use sim_model::chain::fork::Fork;
use sim_model::chain::limits::BlockLimits;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::group::{GroupBuilder, choice, list, names, real, text, whole, with};
use sim_model::keys::tree::{Node, TreeValue};
use sim_model::keys::units::{Duration, Price, Real, Size, TxRate};
use sim_model::keys::{Keys, Settings, SpecOf, thousands};
use sim_model::model::{ChainModel, Model, limits};
use sim_model::workload::application::{ApplicationPlan, Site};
use sim_model::workload::params::{
    BlocksPlan, BurstPlan, Delivery, FillSpec, OpaqueSpec, TxKind, UsersPlan, WorkloadPlan,
};
use std::collections::BTreeMap;

/// The workload: the transactions that fill the blocks.
#[derive(Clone, Debug, PartialEq, Keys)]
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

/// One path or several.
#[derive(Clone, Debug, PartialEq, JsonSchema)]
#[serde(untagged)]
pub enum PathsSpec {
    /// One file, folder or pattern.
    One(String),
    /// Several, in this order.
    Many(Vec<String>),
}

/// Parameters of `Users`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct UsersSpec {
    #[key(flatten)]
    pub(crate) keys: SpecOf<UsersPlan>,
    /// The popularity distribution of contracts, counterparties and pools. Default: Zipf(0.8).
    pub hot_spot: Option<HotSpotSpec>,
    /// Relative shares of the kinds of transaction: transfer, erc20, swap, mint, compute; mainnet and rollup,
    /// which are mixes like those of mainnet and of the large rollups; and application. Default: only application if
    /// `application` is set; otherwise the preset's, or else { "transfer": 40, "erc20": 40, "swap": 18, "mint": 2 }.
    pub mix: Option<BTreeMap<String, u64>>,
    /// A temporary demand spike for one application. For a chain's workload, `summary.json` and the report show its effect on other users.
    /// Default: none.
    pub burst: Option<BurstSpec>,
    /// Transaction kinds whose contracts are WASM programs, as in Arbitrum Stylus: erc20, swap, compute. Default: none.
    pub wasm: Option<Vec<String>>,
    /// Your own contracts, and the calls that users make to them. Default: none.
    pub application: Option<ApplicationSpec>,
}

/// The popularity distribution of contracts, counterparties and pools.
#[derive(Clone, Debug, PartialEq, Keys)]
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
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BurstSpec {
    /// The application: erc20, swap, mint or compute and the number of an instance, such as "erc20/0".
    #[key(required)]
    pub app: String,
    #[key(flatten)]
    keys: SpecOf<BurstPlan>,
}

/// The longest default of `bundle`. Every gossiped bundle costs events at every node.
const GOSSIP_BUNDLE_NS: u64 = 1_000_000_000;

/// The kinds of transaction, with their names in a scenario.
pub(crate) const KINDS: [(&str, TxKind); 8] = [
    ("transfer", TxKind::Transfer),
    ("erc20", TxKind::Erc20),
    ("swap", TxKind::Swap),
    ("mint", TxKind::Mint),
    ("compute", TxKind::Compute),
    ("mainnet", TxKind::Mainnet),
    ("application", TxKind::Application),
    ("rollup", TxKind::Rollup),
];

pub(crate) fn resolve(
    context: &Context<'_>,
    spec: Option<&WorkloadSpec>,
    gas_limit: u64,
    block_limits: BlockLimits,
    base_fee_wei: u64,
) -> Result<(WorkloadPlan, Option<ApplicationPlan>), ScenarioError> {
    if let Some(extension) = crate::extensions::resolve(context, "workload")? {
        return Ok((WorkloadPlan::External(extension), None));
    }
    let mut application = None;
    let workload = match context.given("workload", spec)? {
        WorkloadSpec::Empty => Ok(WorkloadPlan::Empty),
        WorkloadSpec::Opaque(spec) => context.settings("workload", spec).map(WorkloadPlan::Opaque),
        WorkloadSpec::Users(spec) => {
            let users = users(context, "workload", spec)?;
            if let Some(application_spec) = &spec.application {
                let site = Site::of_chain(block_limits.fork, base_fee_wei);
                application = Some(application::resolve(
                    context,
                    "workload",
                    application_spec,
                    &users,
                    gas_limit,
                    site,
                )?);
            }
            Ok(WorkloadPlan::Users(users))
        }
        WorkloadSpec::Blocks(paths) => blocks(context, "Blocks", paths).map(WorkloadPlan::Blocks),
        WorkloadSpec::Fused(paths) => blocks(context, "Fused", paths).map(WorkloadPlan::Fused),
        WorkloadSpec::Fill(spec) => context.settings("workload", spec).map(WorkloadPlan::Fill),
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

/// Fills in the defaults of `delivery` and `bundle` that depend on the chain with this index and on its network.
pub(crate) fn follow_chain(context: &Context<'_>, model: &mut Model, index: usize) {
    // Batches always go to all nodes, so it makes no difference whether the scenario sets that.
    if context.tree.find("chain.batches").is_some_and(|order| order.as_text().is_some()) {
        return;
    }
    let is_venue = index == 0 && model.economy.as_ref().is_some_and(|economy| economy.l1.is_some());
    let sections = match is_venue {
        true => [context.sources.in_preset("workload"), context.tree.find("economy.demand")],
        false => [context.tree.find("workload"), None],
    };
    let is_given = |key: &str| {
        let mut values = sections.iter().flatten().filter_map(|section| section.get(key));
        values.any(|node| !matches!(node.value, TreeValue::Null))
    };
    let chain = &mut model.chains[index];
    let WorkloadPlan::Users(users) = &mut chain.workload else { return };
    // Compact blocks are reconstructed from every node's mempool.
    if !is_given("delivery") && gossip::is_compact(model.network.gossip_of_contents(&chain.consensus)) {
        users.delivery = Delivery::Gossip;
    }
    if !is_given("bundle") && users.delivery == Delivery::Gossip {
        users.bundle_ns = (chain.consensus.interval_ns() / 2).clamp(users.bundle_ns, GOSSIP_BUNDLE_NS);
    }
    // The venues of an economy share one description of their users.
    for fleet in model.rollups.iter_mut().filter(|fleet| is_venue && fleet.venue.is_some()) {
        (fleet.demand.delivery, fleet.demand.bundle_ns) = (users.delivery, users.bundle_ns);
    }
}

/// Resolves the users described in `section`.
pub(crate) fn users(
    context: &Context<'_>,
    section: &str,
    spec: &UsersSpec,
) -> Result<UsersPlan, ScenarioError> {
    let field = |name: &str| format!("{section}.{name}");
    let mut users: UsersPlan = context.settings(section, &spec.keys)?;
    users.zipf_ppm = match &spec.hot_spot {
        None => 800_000,
        Some(HotSpotSpec::Uniform) => 0,
        Some(HotSpotSpec::Zipf(exponent)) => context.exponent(&field("hot_spot"), *exponent)?,
    };
    users.mix = mix(context, section, spec)?;
    users.burst = spec.burst.as_ref().map(|spec| burst(context, section, spec, &users)).transpose()?;
    if users.trade.is_some() && users.mix.iter().all(|(kind, _)| *kind != TxKind::Swap) {
        return Err(context.error(&field("trade"), "nobody swaps: the mix has no `swap`"));
    }
    users.wasm = programs(context, section, spec)?;
    Ok(users)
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
    pub(crate) fn exponent(&self, path: &str, exponent: Real) -> Result<u64, ScenarioError> {
        self.between(path, exponent.0, (0, limits::ZIPF_MAX_PPM), Real)
    }
}

/// A burst of the demand for one of the users' applications.
fn burst(
    context: &Context<'_>,
    section: &str,
    spec: &BurstSpec,
    users: &UsersPlan,
) -> Result<BurstPlan, ScenarioError> {
    let UsersPlan { ref mix, accounts, instances, .. } = *users;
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
    let mut keys = spec.keys.clone();
    keys.accounts.get_or_insert(accounts.into());
    let burst = BurstPlan { kind: *kind, instance, ..context.settings(&format!("{section}.burst"), &keys)? };
    if burst.until_ns <= burst.from_ns {
        let problem = format!(
            "it ends at {}, before it begins at {}",
            duration(burst.until_ns),
            duration(burst.from_ns)
        );
        return Err(context.error(&field("until"), problem));
    }
    let most = limits::ACCOUNTS_MAX as u32 - accounts;
    context.count_within(&field("accounts"), burst.accounts, 1..=most.max(1))?;
    Ok(burst)
}

pub(crate) fn written(workload: &WorkloadPlan, application: Option<&ApplicationPlan>) -> Node {
    match workload {
        WorkloadPlan::Empty => choice("Empty"),
        WorkloadPlan::Opaque(opaque) => GroupBuilder::of(opaque).choice("Opaque"),
        WorkloadPlan::Fill(kind) => with("Fill", kind.written()),
        WorkloadPlan::Users(users) => written_users(users, application).choice("Users"),
        WorkloadPlan::Blocks(blocks) => with("Blocks", written_files(blocks)),
        WorkloadPlan::External(extension) => crate::extensions::written(extension),
        WorkloadPlan::Fused(blocks) => with("Fused", written_files(blocks)),
    }
}

fn written_files(blocks: &BlocksPlan) -> Node {
    match blocks.files.as_slice() {
        [one] => text(one),
        files => list(files.iter().map(|file| text(file)).collect()),
    }
}

/// The keys of the users who send transactions.
pub(super) fn written_users(users: &UsersPlan, application: Option<&ApplicationPlan>) -> GroupBuilder {
    let hot_spot = if users.zipf_ppm == 0 { choice("Uniform") } else { with("Zipf", real(users.zipf_ppm)) };
    GroupBuilder::of(users)
        .with("hot_spot", hot_spot)
        .with(
            "mix",
            names(users.mix.iter().map(|(kind, share)| (kind_name(*kind).to_owned(), whole(*share)))),
        )
        .maybe("burst", users.burst.as_ref().map(written_burst))
        .with("wasm", list(users.wasm.iter().map(|kind| text(kind_name(*kind))).collect()))
        .maybe("application", application.map(application::written))
}

fn written_burst(burst: &BurstPlan) -> Node {
    GroupBuilder::default()
        .with("app", text(&format!("{}/{}", kind_name(burst.kind), burst.instance)))
        .and(Some(burst.written()))
        .node()
}

pub(crate) fn described(chain: &ChainModel) -> String {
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

pub(super) fn warnings(context: &Context<'_>, CheckedChain { model, chain, .. }: CheckedChain<'_>) {
    let Some(users) = chain.workload.users() else { return };
    users_warnings(context, "workload", users, false);
    if users.mix.iter().all(|(kind, _)| *kind == TxKind::Transfer) && chain.limits.fork != Fork::Amsterdam {
        if_minor(context, "chain.gas_counted", "a transfer uses its whole gas limit, so both are the same");
    }
    let is_venue = context.tree.find("economy.l1").is_some_and(|node| !matches!(node.value, TreeValue::Null));
    let bundle = if is_venue { "economy.demand.bundle" } else { "workload.bundle" };
    let is_default = context.tree.find(bundle).is_none();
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
