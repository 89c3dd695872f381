//! The keys of `chain` that make `Slots` behave like Ethereum's beacon chain, and how they are resolved.

mod clients;
mod data_columns;
mod replay;
mod writing;

pub use data_columns::DataColumnsSpec;
pub(crate) use writing::{described, written};

use super::chain::{ChainRulesSpec, Surroundings};
use super::rollups::MachinesSpec;
use super::sidecars;
use crate::error::ScenarioError;
use crate::library::{MAINNET, Quantity, distribution, duration, is_distribution, mainnet_slots};
use crate::resolve::Context;
use crate::warnings::{has_written, if_unreached, if_written};
use sim_model::chain::blob::{BlobPlan, Custody, Sampling};
use sim_model::consensus::beacon::{
    AttestationsPlan, BeaconPlan, BlobPoolPlan, EpochsPlan, EpochsSpec, PublicationPlan, PublicationTime,
    blob_ages_ns,
};
use sim_model::consensus::measured_slots::ReplayedSlots;
use sim_model::consensus::params::SlotsPlan;
use sim_model::execution::params::Pipeline;
use sim_model::kernel::random::Empirical;
use sim_model::keys::units::{Duration, Share};
use sim_model::keys::{Keys, SpecOf, below, thousands};
use sim_model::model::{ChainModel, Model};
use std::collections::BTreeMap;

/// When proposers publish their blocks. Give at most one of `slots`, `at` and `margin`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct PublicationSpec {
    /// Measured slots. With "mainnet", times are drawn together with the blobs, an epoch's first block is later, and times scale with
    /// `chain.attest_by`. A table such as "slots.csv" or "slots.csv#published_ms" is replayed row by row. It has a column of times
    /// with their unit, and may have `slot`, `blobs`, `relay` and `missed`. From a table of percentiles or counts, each time is
    /// drawn instead. Default: "mainnet" under `Slots`, unless another key gives the times.
    pub slots: Option<String>,
    /// A fixed time after the slot's start at which proposers sign. Allowed: less than `chain.slot`. Default: none.
    #[cost(Publication)]
    pub at: Option<Duration>,
    /// Proposers publish as late as is safe: at the deadline, less this margin, `per_mb` for the block's size, and the latency,
    /// import and execution time of two thirds of the stake. Allowed: less than `chain.slot`. Default: none.
    #[cost(None)]
    pub margin: Option<Duration>,
    /// With `margin`, the propagation time that proposers expect per MB. The default is mainnet's p95.
    #[key(default = "2.5 s", range = "0..=1 h")]
    #[cost(None)]
    pub per_mb: Duration,
    #[key(flatten)]
    keys: SpecOf<PublicationPlan>,
    /// The only region of the latency table whose nodes propose. Default: all.
    pub region: Option<String>,
}

/// Attestations and their aggregation. See also `consensus.committees`, `consensus.vote` and `consensus.aggregate`.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct AttestationsSpec {
    #[key(flatten)]
    keys: SpecOf<AttestationsPlan>,
    /// Consensus clients and their weights among the nodes: "lighthouse", "prysm", "teku", "nimbus" or "grandine". Each has a measured
    /// factor on `import` and on `chain.epochs.first_block`, which is about 1 over mainnet's mix. `None` makes all nodes alike. Default: that mix.
    pub clients: Option<BTreeMap<String, u64>>,
}

/// Blob transactions of parties that are not simulated, which propagate through the blobpools before their block.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BlobPoolSpec {
    /// The distribution of blobs per block: "mainnet", or a table of percentiles, counts or samples. Default: the fixed number
    /// `chain.blobs.others` if that is set, or else "mainnet".
    pub blobs: Option<String>,
    #[key(flatten)]
    keys: SpecOf<BlobPoolPlan>,
    /// The least age of a transaction when its block is due. Allowed: 0 to `max_age`. Default: "500 ms", assumed.
    #[cost(None)]
    pub min_age: Option<Duration>,
    /// The greatest such age; ages are uniform between the two. Allowed: 0 to `chain.slot`. Default: "12 s", or a shorter slot; assumed.
    #[cost(None)]
    pub max_age: Option<Duration>,
}

/// The slot and the attestation deadline of mainnet's measurements, ns.
const MAINNET_SLOT_NS: u64 = 12_000_000_000;
const MAINNET_DEADLINE_NS: u64 = 4_000_000_000;
const MINUTE_NS: u64 = 60_000_000_000;
/// What an epoch's first block adds to an import, in imports.
const FIRST_BLOCK_IMPORTS: u64 = 3;
/// The peak of a varying demand is at most this many times its mean.
const PEAK_MAX: f64 = 100.0;

/// A preset's time within the slot, moved in proportion if the chain has another slot.
pub(crate) fn in_slot(context: &Context<'_>, rules: &ChainRulesSpec, path: &str, time: Duration) -> u64 {
    // Without epochs, building may begin more than a slot ahead.
    let follows_slot = rules.epochs.is_some() || path != "chain.build_ahead";
    match rules.slot {
        Some(slot) if follows_slot && !context.written(path) => scaled(time.0, slot.0, MAINNET_SLOT_NS),
        _ => time.0,
    }
}

fn scaled(ns: u64, times: u64, over: u64) -> u64 {
    u64::try_from(u128::from(ns) * u128::from(times) / u128::from(over)).unwrap_or(u64::MAX)
}

fn read_distribution(
    context: &Context<'_>,
    path: &str,
    name: &str,
    quantity: Quantity,
) -> Result<Empirical, ScenarioError> {
    let read = distribution(context.library, name, quantity)
        .map_err(|missing| context.missing(path, name, missing))?;
    read.warnings.iter().for_each(|warning| context.warn(path, format!("{name}: {warning}")));
    Ok(read.distribution)
}

fn read_slots(context: &Context<'_>, name: &str) -> Result<ReplayedSlots, ScenarioError> {
    let path = "chain.publication.slots";
    let read = crate::library::slots(context.library, name)
        .map_err(|missing| context.missing(path, name, missing))?;
    read.warnings.iter().for_each(|warning| context.warn(path, format!("{name}: {warning}")));
    Ok(ReplayedSlots { name: name.to_owned(), rows: read.rows, sets_blobs: false })
}

/// Whether a key of `chain` comes from the preset or from the first chain.
pub(super) fn is_inherited(context: &Context<'_>, around: &Surroundings<'_>, key: &str) -> bool {
    let path = format!("chain.{key}");
    !has_written(context, &path) || around.scenario.find(&context.full(&path)).is_none()
}

/// The mechanisms that apply to a chain. Inherited ones yield to another protocol.
fn applicable(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &ChainModel,
    around: &Surroundings<'_>,
) -> ChainRulesSpec {
    let (rules, has_clock) = (rules.clone(), chain.consensus.slots().is_some());
    let yields = |key: &str, why: &str| {
        if_written(context, &format!("chain.{key}"), why);
        true
    };
    if has_clock {
        return rules;
    }
    let why = "it needs the consensus `Slots`";
    ["epochs", "attestations", "blob_pool", "data_columns", "demand"]
        .into_iter()
        .for_each(|key| _ = yields(key, why));
    let why = if chain.consensus.executes() {
        "only `Slots` inherits it; write it for this chain"
    } else {
        "`Broadcast` has no blocks"
    };
    let is_idle =
        |key: &str| (is_inherited(context, around, key) || !chain.consensus.executes()) && yields(key, why);
    let needs_deadline = |publication: &PublicationSpec| {
        // With a time that does apply, the conflict is refused later. Dropping the group would drop that time too.
        publication.at.is_none()
            && publication.slots.as_ref().map_or(publication.margin.is_some(), |name| name == MAINNET)
    };
    let lacks_deadline = |publication: &PublicationSpec| {
        let why = "`margin` and mainnet's times need the deadline of `Slots`; give `at` or a table";
        let rule = if publication.margin.is_some() { "margin" } else { "slots" };
        let path = below("chain.publication", rule);
        if !context.written(&path) {
            return yields("publication", why);
        }
        // The rule may have replaced another, so it is not without effect.
        if_unreached(context, &path, &format!("{why}, or blocks are published at once"));
        let others = context.tree.find("chain.publication").into_iter().flat_map(|group| group.entries());
        others
            .filter(|field| field.key != rule)
            .for_each(|field| if_written(context, &below("chain.publication", &field.key), why));
        true
    };
    ChainRulesSpec {
        publication: rules.publication.filter(|publication| {
            !(is_idle("publication") || needs_deadline(publication) && lacks_deadline(publication))
        }),
        sidecars: rules.sidecars.filter(|_| chain.consensus.executes()),
        ..ChainRulesSpec::default()
    }
}

/// Adds the mechanisms that `rules` ask for to a chain.
pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &mut ChainModel,
    around: &mut Surroundings<'_>,
) -> Result<(), ScenarioError> {
    let (rules, mut slots) = (&applicable(context, rules, chain, around), chain.consensus.clock());
    // The records of the slots say which blocks came from builders, and through which relay.
    let has_routes =
        chain.building.builders.as_ref().is_some_and(|plan| plan.relays > 0 || plan.share_ppm < 1_000_000);
    if *rules == ChainRulesSpec::default() && !has_routes {
        return Ok(());
    }
    // A view lasts up to its timeout.
    slots.slot_ns = slots.slot_ns.max(slots.attest_by_ns);
    refuse_empty_groups(context)?;
    if rules.epochs.is_none() {
        if_written(context, "chain.attestations", "there are no epochs; add `chain.epochs: (slots: 32)`");
    }
    let name = chain.name.as_str();
    let beacon = BeaconPlan {
        publication: rules
            .publication
            .as_ref()
            .map(|spec| publication(context, spec, &slots, around))
            .transpose()?,
        epochs: rules
            .epochs
            .as_ref()
            .map(|spec| epochs(context, spec, rules, &slots, around, chain.execution.pipeline))
            .transpose()?,
        blob_pool: rules
            .blob_pool
            .as_ref()
            .map(|spec| blob_pool(context, spec, chain.blobs.as_ref(), slots.slot_ns))
            .transpose()?
            .flatten(),
        provers: sidecars::provers(context, rules.sidecars.as_deref().unwrap_or_default(), name, around)?,
        demand: rules.demand.as_deref().map(|file| demand(context, file, chain)).transpose()?.flatten(),
        data_columns: rules
            .data_columns
            .as_ref()
            .map(|spec| data_columns::resolve(context, spec, chain.blobs.as_ref()))
            .transpose()?
            .flatten(),
    };
    if has_routes || beacon != BeaconPlan::default() {
        report_implied_times(context, &beacon);
        report_refusals(context, &beacon, &slots, chain);
        chain.beacon = Some(beacon);
    }
    Ok(())
}

/// Completes the mechanisms of the chain at `index`, now that the model has all its nodes and chains.
pub(crate) fn complete(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    model: &mut Model,
    index: usize,
) -> Result<(), ScenarioError> {
    replay::fit(context, model, index);
    let observers = rules.data_columns.as_ref().and_then(|columns| columns.observers.as_ref());
    observers.map_or(Ok(()), |scope| data_columns::add_observers(context, scope, model, index))
}

/// Missed slots or a region bring mainnet's publication times with them, which surprises on a chain without its other mechanisms.
fn report_implied_times(context: &Context<'_>, beacon: &BeaconPlan) {
    let is_written = |field: &str| context.written(&format!("chain.publication.{field}"));
    let is_drawn = beacon
        .publication
        .as_ref()
        .is_some_and(|publication| matches!(publication.time, PublicationTime::Drawn(_)));
    if is_drawn
        && beacon.epochs.is_none()
        && context.written("chain.publication")
        && !["slots", "per_blob", "share"].into_iter().any(is_written)
    {
        let message = "without a time, proposers publish as late in their slots as on mainnet; add `at: \"0 s\"` to publish at \
                       once, or `slots: \"mainnet\"` to keep these times";
        context.warn("chain.publication", message);
    }
}

fn refuse_empty_groups(context: &Context<'_>) -> Result<(), ScenarioError> {
    let groups = [
        ("publication", "slots: \"mainnet\""),
        ("epochs", "slots: 32"),
        ("blob_pool", "private: 0.002"),
        ("data_columns", "smallest_stake_eth: 256"),
    ];
    groups.into_iter().try_for_each(|(group, field)| refuse_empty(context, group, field))
}

/// `()` is read like `None`, although it looks like a request for the defaults.
pub(super) fn refuse_empty(context: &Context<'_>, group: &str, field: &str) -> Result<(), ScenarioError> {
    let path = format!("chain.{group}");
    if context.tree.find(&path).is_some_and(|node| context.sources.is_unit(node)) {
        let help = format!("write `({field})` to turn it on, or `None` to turn it off");
        return Err(context.error(&path, "`()` does not say whether this is on or off").help(help));
    }
    Ok(())
}

fn publication(
    context: &Context<'_>,
    spec: &PublicationSpec,
    slots: &SlotsPlan,
    around: &Surroundings<'_>,
) -> Result<PublicationPlan, ScenarioError> {
    let error = |key: &str, problem: String| context.error(&below("chain.publication", key), problem);
    let rules =
        [("at", spec.at.is_some()), ("margin", spec.margin.is_some()), ("slots", spec.slots.is_some())];
    let given: Vec<&str> = rules.into_iter().filter_map(|(key, is_given)| is_given.then_some(key)).collect();
    if let [first, second, ..] = given[..] {
        return Err(error(second, format!("`{first}` and `{second}` both say when blocks are published"))
            .help("keep one of them"));
    }
    let inside = |field: &str, ns: u64| match ns < slots.slot_ns {
        true => Ok(ns),
        false if slots.committees == 0 => Err(error(
            field,
            format!("{} is too late: the chain moves on after {}", duration(ns), duration(slots.slot_ns)),
        )),
        false => {
            let problem = format!("{} is not inside the slot of {}", duration(ns), duration(slots.slot_ns));
            Err(error(field, problem)
                .help("publication times count from the slot's start and must be less than `chain.slot`"))
        }
    };
    let moved = |ns: u64| scaled(ns, slots.attest_by_ns, MAINNET_DEADLINE_NS).min(slots.slot_ns - 1);
    let time = match (spec.at, spec.margin, spec.slots.as_deref().unwrap_or(MAINNET)) {
        (Some(at), ..) => PublicationTime::At { ns: inside("at", at.0)? },
        (_, Some(margin), _) => {
            PublicationTime::Latest { margin_ns: inside("margin", margin.0)?, per_mb_ns: spec.per_mb.0 }
        }
        (.., MAINNET) if slots.committees == 0 => {
            if_written(context, "chain.publication.share", "no proposer waits; give `at` or a table");
            PublicationTime::At { ns: 0 }
        }
        (.., MAINNET) => {
            let mut distribution = mainnet_slots();
            distribution.scale(moved);
            PublicationTime::Drawn(Box::new(distribution))
        }
        (.., name) if is_distribution(context.library, name) => {
            let times = read_distribution(context, "chain.publication.slots", name, Quantity::Time)?;
            inside("slots", times.max())?;
            PublicationTime::Measured { relayed: times.clone(), local: times }
        }
        (.., name) => PublicationTime::Replayed(read_slots(context, name)?),
    };
    if spec.margin.is_none() {
        if_written(context, "chain.publication.per_mb", "it belongs to `margin`");
    }
    if let Some(at) = spec.at.filter(|at| at.0 >= slots.attest_by_ns) {
        let deadline = duration(slots.attest_by_ns);
        context.warn(
            "chain.publication.at",
            format!("votes are due at {deadline}, so nobody votes for a block that is signed at {at}"),
        );
    }
    let region = |name: &String| {
        let names = || around.latency.regions.iter().map(|region| region.name.as_str());
        names().position(|known| known.to_lowercase() == name.to_lowercase()).map(|at| at as u16).ok_or_else(
            || {
                error("region", format!("the latency table `{}` has no region `{name}`", around.latency.name))
                    .allowed(name, names())
            },
        )
    };
    let mut keys = spec.keys.clone();
    if matches!(time, PublicationTime::Replayed(_)) && !context.written("chain.publication.missed") {
        if_written(
            context,
            "chain.publication.missed",
            "`chain.publication.slots` says which slots are missed",
        );
        keys.missed = None;
    }
    keys.per_blob.get_or_insert(Duration(measured_per_blob_ns(&time)));
    let region = spec.region.as_ref().map(region).transpose()?;
    Ok(PublicationPlan { time, region, ..context.settings("chain.publication", &keys)? })
}

/// The default of `per_blob`.
fn measured_per_blob_ns(time: &PublicationTime) -> u64 {
    if let PublicationTime::Drawn(drawn) = time { drawn.per_blob_ns } else { 0 }
}

/// The number of machines with a role, if the scenario leaves it out.
pub(super) fn usual_count(machines: Option<&MachinesSpec>, most: u32) -> u64 {
    let regions = machines.and_then(|machines| machines.regions.as_ref());
    regions.map_or(4, |regions| regions.len().max(1) as u64).min(most.into())
}

fn epochs(
    context: &Context<'_>,
    spec: &EpochsSpec,
    rules: &ChainRulesSpec,
    clock: &SlotsPlan,
    around: &Surroundings<'_>,
    pipeline: Pipeline,
) -> Result<EpochsPlan, ScenarioError> {
    let mut epochs: EpochsPlan = context.settings("chain.epochs", spec)?;
    if 3 * epochs.offline_ppm > 1_000_000 {
        let message = "with over a third of the validators offline, nothing becomes final until the inactivity leak has reduced their share";
        context.warn("chain.epochs.offline", message);
    }
    let of_attestations = rules.attestations.clone().unwrap_or_default();
    epochs.attestations = attestations(context, &of_attestations, epochs.slots, clock, around)?;
    if spec.first_block.is_none() && epochs.slots > 1 {
        epochs.first_block_ns = (FIRST_BLOCK_IMPORTS * epochs.attestations.import_ns).min(MINUTE_NS);
    }
    if spec.until_final.is_none() {
        epochs.until_final =
            around.asks_for_finality || pipeline.follows_consensus() || around.blocks >= 2 * epochs.slots;
    }
    if epochs.until_final && around.blocks < epochs.slots && context.prefix.is_empty() {
        let message = format!(
            "the time to finality depends on a block's place in its epoch, so less than an epoch gives a biased answer; measure {} slots",
            epochs.slots
        );
        context.warn("run.blocks", message);
    }
    Ok(epochs)
}

fn attestations(
    context: &Context<'_>,
    spec: &AttestationsSpec,
    slots: u32,
    clock: &SlotsPlan,
    around: &Surroundings<'_>,
) -> Result<AttestationsPlan, ScenarioError> {
    let mut attestations: AttestationsPlan = context.settings("chain.attestations", &spec.keys)?;
    let (validators, committees) = (attestations.validators, clock.committees);
    if validators < committees * slots {
        let (validators, least) = (thousands(validators.into()), thousands((committees * slots).into()));
        let problem = format!(
            "{validators} validators cannot fill {committees} committees in each of {slots} slots, which need {least}"
        );
        return Err(context
            .error("chain.attestations.validators", problem)
            .help("raise it, or lower `consensus.committees` or `chain.epochs.slots`"));
    }
    let classes = || around.nodes.drawn_classes().map(|class| class.name.as_str());
    if let Some(name) = spec
        .keys
        .aggregator_hardware
        .as_deref()
        .filter(|name| classes().all(|class_name| class_name != *name))
    {
        let names: std::collections::BTreeSet<&str> = classes().collect();
        return Err(context
            .error(
                "chain.attestations.aggregator_hardware",
                format!("`nodes.hardware` has no class `{name}`"),
            )
            .allowed(name, names));
    }
    if clock.payload.is_some() {
        if_written(
            context,
            "chain.attestations.in_block",
            "under ePBS, the size of a block is `consensus.payload.block`",
        );
    }
    if spec.keys.subnets_per_node.is_none() {
        attestations.subnets_per_node = attestations.subnets_per_node.min(committees);
    }
    context.count_within(
        "chain.attestations.subnets_per_node",
        attestations.subnets_per_node,
        1..=committees,
    )?;
    if spec.keys.signing.is_none() {
        let until_aggregation_ns = clock.aggregate_by_ns.saturating_sub(clock.attest_by_ns);
        attestations.signing_ns = attestations.signing_ns.min(until_aggregation_ns / 6);
    }
    Ok(AttestationsPlan { clients: clients::resolve(context, spec)?, ..attestations })
}

fn blob_pool(
    context: &Context<'_>,
    spec: &BlobPoolSpec,
    rules: Option<&BlobPlan>,
    slot_ns: u64,
) -> Result<Option<BlobPoolPlan>, ScenarioError> {
    let path = |key: &str| below("chain.blob_pool", key);
    let Some(rules) = rules else {
        if_written(context, "chain.blob_pool", "the chain takes no blobs; add `chain.blobs: \"bpo2\"`");
        return Ok(None);
    };
    let is_fixed = context.tree.find("chain.blobs.others").is_some();
    if is_fixed && spec.blobs.is_some() {
        let problem =
            "`chain.blobs.others` and `chain.blob_pool.blobs` both say how many blobs a block has".to_owned();
        return Err(context.error(&path("blobs"), problem).help("keep one of them"));
    }
    let name = spec.blobs.as_deref().or((!is_fixed).then_some(MAINNET));
    let blobs =
        name.map(|name| read_distribution(context, &path("blobs"), name, Quantity::Blobs)).transpose()?;
    if let Some(most) = blobs
        .as_ref()
        .map(|distribution| distribution.max() / 1_000_000)
        .filter(|most| *most > rules.market.max_blobs && name != Some(MAINNET))
    {
        let message = format!(
            "the distribution has up to {most} blobs, and blocks are cut to the maximum of {}",
            rules.market.max_blobs
        );
        context.warn("chain.blob_pool.blobs", message);
    }
    // A preset's sampling needs columns, which the scenario may have turned off.
    let applies = |key: &str| rules.sampling != Sampling::Full || context.written(&path(key));
    let mut keys = spec.keys.clone();
    keys.providers.take_if(|_| !applies("providers"));
    keys.cells.take_if(|_| !applies("cells"));
    let age = |key: &str, given: Option<Duration>, most_ns: u64| {
        given.map(|age| context.between(&path(key), age.0, (0, most_ns), duration)).transpose()
    };
    let [youngest, oldest] = blob_ages_ns();
    let oldest = age("max_age", spec.max_age, slot_ns)?.unwrap_or(oldest);
    let youngest = age("min_age", spec.min_age, oldest.min(slot_ns))?.unwrap_or(youngest.min(oldest));
    let mut pool =
        BlobPoolPlan { ages_ns: [youngest, oldest], blobs, ..context.settings("chain.blob_pool", &keys)? };
    let most = rules.market.max_blobs_per_tx as u32;
    if keys.per_transaction.is_none() {
        pool.per_transaction = pool.per_transaction.min(most);
    }
    context.count_within(&path("per_transaction"), pool.per_transaction, 1..=most)?;
    if rules.sampling == Sampling::Full && (pool.cells || pool.providers_ppm < 1_000_000) {
        let problem =
            "sampling and cell messages need blobs in columns, and this chain sends them whole".to_owned();
        return Err(context
            .error(&path(if pool.cells { "cells" } else { "providers" }), problem)
            .help("see `chain.blobs.columns`"));
    }
    if rules.custody.pooled_ppm != Custody::default().pooled_ppm {
        let message = "with a blobpool, this applies only to blocks with blobs of simulated rollups; see `chain.blob_pool.private`";
        context.warn("chain.blobs.pooled", message);
    }
    Ok(Some(pool))
}

fn demand(context: &Context<'_>, name: &str, chain: &ChainModel) -> Result<Option<Empirical>, ScenarioError> {
    let demand = read_distribution(context, "chain.demand", name, Quantity::Demand)?;
    if demand.max() == 0 || demand.max() as f64 > demand.mean() * PEAK_MAX {
        return Err(context.error(
            "chain.demand",
            format!("the mean must be above zero, and at least 1/{PEAK_MAX} of the largest value"),
        ));
    }
    if chain.workload.users().is_none() {
        if_written(context, "chain.demand", "it varies the rate of `Users`");
    }
    Ok(chain.workload.users().map(|_| demand))
}

/// A time of publication that some relayed blocks reach, ns. `blobs` is their number, unless they have none or the measured ones.
fn late_ns(context: &Context<'_>, publication: &PublicationPlan, blobs: Option<u64>) -> u64 {
    let with_blobs = |(ns, measured): (u64, u32)| {
        let [own_ns, measured_ns] =
            [blobs.unwrap_or(measured.into()), measured.into()].map(|count| count * publication.per_blob_ns);
        (ns + own_ns).saturating_sub(measured_ns)
    };
    match &publication.time {
        PublicationTime::At { ns } => with_blobs((*ns, 0)),
        PublicationTime::Measured { relayed, .. } => with_blobs((relayed.quantile(900_000), 0)),
        PublicationTime::Drawn(distribution) => {
            with_blobs(distribution.draw([900_000, 500_000], true, false))
        }
        PublicationTime::Replayed(table) => {
            let relayed = table.rows.iter().filter(|row| row.is_relayed != Some(false));
            let times_ns =
                relayed.filter_map(|row| Some(with_blobs((row.published_ns?, row.blobs.unwrap_or(0)))));
            let key = (table.rows.clone(), blobs, publication.per_blob_ns);
            context.library.value_once(key, || times_ns.max().unwrap_or(0))
        }
        PublicationTime::Latest { .. } => 0,
    }
}

/// Reports where the blobs or the relays' defaults make blocks too late without the scenario asking for it.
fn report_refusals(context: &Context<'_>, beacon: &BeaconPlan, slots: &SlotsPlan, chain: &ChainModel) {
    let drawn = beacon.blob_pool.as_ref().and_then(|pool| pool.blobs.as_ref());
    let has_measured =
        drawn.is_some_and(|distribution| distribution.name == MAINNET) && beacon.replayed().is_some();
    let blobs = chain.blobs.as_ref().filter(|_| slots.payload.is_none() && !has_measured).map(|rules| {
        drawn
            .map_or(rules.others.into(), |distribution| distribution.quantile(500_000) / 1_000_000)
            .min(rules.market.max_blobs)
    });
    let [late_ns, measured_ns] = [blobs, None].map(|blobs| {
        beacon.publication.as_ref().map_or(0, |publication| late_ns(context, publication, blobs))
    });
    if let Some(blobs) = blobs.filter(|_| (measured_ns + 1..=late_ns).contains(&slots.attest_by_ns)) {
        let (late, deadline) = (Duration(late_ns / 1_000_000 * 1_000_000), Duration(slots.attest_by_ns));
        context.warn(
            "chain.publication.per_blob",
            format!("with {blobs} blobs, this delays blocks until {late}, and votes are due at {deadline}"),
        );
    }
    let Some(builders) = chain.building.builders.as_ref().filter(|builders| builders.share_ppm > 0) else {
        return;
    };
    if let Some(cutoff_ns) = builders.cutoff_ns.filter(|ns| late_ns >= *ns)
        && !context.written("chain.builders.cutoff")
    {
        let cutoff = Duration(cutoff_ns);
        context.warn(
            "chain.publication",
            format!("relays refuse signatures after {cutoff}, so later blocks are missed slots; see `chain.builders.cutoff`"),
        );
    }
    if builders.share_ppm < builders.private_ppm && !context.written("chain.builders.private") {
        context.warn(
            "chain.builders.share",
            format!(
                "{} of the users send to builders only, and wait for a relayed block; see `chain.builders.private`",
                Share(builders.private_ppm)
            ),
        );
    }
}
