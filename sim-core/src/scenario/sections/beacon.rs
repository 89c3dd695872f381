//! The keys of `chain` that make `Slots` behave like Ethereum's beacon chain, and how they are resolved.

mod clients;
mod data_columns;
mod replay;
mod writing;

pub use data_columns::DataColumnsSpec;
pub(in crate::scenario) use writing::{described, written};

use super::chain::{ChainRulesSpec, Surroundings};
use super::rollups::{MachinesSpec, Section};
use crate::consensus::beacon::{adversary_ppm, blob_ages_ns, inactivity_quotient};
use crate::kernel::random::Empirical;
use crate::scenario::error::ScenarioError;
use crate::scenario::library::{MAINNET, Quantity, distribution, duration, mainnet_slots};
use crate::scenario::limits;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::{
    AttestationsPlan, BeaconPlan, BlobPlan, BlobPoolPlan, EpochsPlan, MachinesPlan, ProofsPlan,
    PublicationPlan, PublicationTime, RelaysPlan, ReplayedSlots, Sampling, SlotsPlan, WorkloadPlan,
};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::units::{Duration, Factor, Real, Share, Size};
use crate::scenario::warnings::{has_written, if_written};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// When proposers publish their blocks. Give at most one of `measured`, `slots`, `at` and `margin`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PublicationSpec {
    /// The distribution of publication times after the slot's start, if they are not to follow the blobs as with `slots`:
    /// "mainnet", which scales with `chain.attest_by`, or a table of
    /// percentiles, counts or samples with the unit in the heading, such as "times.csv" or "times.csv#relay_ms". The times depend on
    /// nothing else. Default: none.
    pub measured: Option<String>,
    /// Measured slots. With "mainnet", times are drawn together with the blobs, an epoch's first block is later, and times scale with
    /// `chain.attest_by`. A table such as "slots.csv" or "slots.csv#published_ms" is replayed row by row. It has a column of times
    /// with their unit, and may have `slot`, `blobs`, `relay` and `missed`. Default: "mainnet" under `Slots`, unless another key
    /// gives the times.
    pub slots: Option<String>,
    /// The delay for each blob of a block. With `slots`, only the difference from the measured slot's blobs counts. Allowed: 0 to
    /// 1 s. Default: "14 ms" with `slots: "mainnet"`, as measured within one operator; otherwise "0 s".
    pub per_blob: Option<Duration>,
    /// A fixed time after the slot's start at which proposers sign. Allowed: less than `chain.slot`. Default: none.
    pub at: Option<Duration>,
    /// Proposers publish as late as is safe: at the deadline, less this margin, `per_mb` for the block's size, and the latency,
    /// import and execution time of two thirds of the stake. Allowed: less than `chain.slot`. Default: none.
    pub margin: Option<Duration>,
    /// With `margin`, the propagation time that proposers expect per MB. Allowed: 0 to 1 h. Default: "2.5 s", mainnet's p95.
    pub per_mb: Option<Duration>,
    /// Share of the slots whose proposer follows this rule; the others publish at once. Allowed: 0 to 1. Default: 1.
    pub share: Option<Real>,
    /// Share of the slots whose proposer publishes nothing. Allowed: 0 to 1. Default: 0; 0.0026 in the preset `mainnet`, unless
    /// a table of `slots` is replayed.
    pub missed: Option<Real>,
    /// The only region of the latency table whose nodes propose. Default: all.
    pub region: Option<String>,
}

/// Builders that build blocks for proposers, and relays that publish them (MEV-Boost). Both take over nodes. If no node has an
/// uplink of 500 Mbit/s, their default hardware is "datacenter".
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RelaysSpec {
    /// Share of the blocks that builders supply; proposers build the rest. Allowed: 0 to 1. Default: 0.925.
    pub share: Option<Real>,
    /// Number of relays, each equally likely. Allowed: 1 to `nodes.count`. Default: one per entry of `relay.regions`, or else 4.
    pub count: Option<u64>,
    /// Number of builders, each equally likely. Allowed: 1 to `nodes.count`. Default: one per entry of `builder.regions`, or else 4.
    pub builders: Option<u64>,
    /// The relays' links, hardware and regions.
    pub relay: Option<MachinesSpec>,
    /// The builders' links, hardware and regions.
    pub builder: Option<MachinesSpec>,
    /// Share of the accounts of `Users` that send to builders only (private order flow), so that local blocks lack their transactions.
    /// Allowed: 0 to 1. Default: 0.63, fitted; with a `share` of 0 it has no effect.
    pub private: Option<Real>,
    /// Relays refuse a proposer's signature that arrives later than this after the slot's start, and the slot is missed. It moves
    /// with a deadline that an intervention changes. Allowed: 0 to `chain.slot`. Default: `chain.attest_by`.
    pub cutoff: Option<Duration>,
}

/// Epochs: each validator attests once per epoch, and finality takes two justified epochs (Casper FFG).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EpochsSpec {
    /// Slots per epoch. With 1, all validators attest in every slot. Allowed: 1 to 256. Default: 32.
    pub slots: Option<u64>,
    /// The work at an epoch's start on the reference core. A node takes no block of the epoch before it is done. Allowed: 0 to 1 h.
    /// Default: "500 ms".
    pub transition: Option<Duration>,
    /// Whether the run continues until its measured blocks are final, which takes up to three more epochs. Default: true if
    /// `run.blocks` is at least two epochs or `answer` is a metric of finality.
    pub until_final: Option<bool>,
    /// In the n-th epoch of an inactivity leak, an absent validator loses n of this many parts of its effective balance. A hundredth of it
    /// makes the leak ten times as short. Allowed: 1 to 10^12. Default: 16,777,216.
    pub inactivity_quotient: Option<u64>,
    /// The share of the stake that the fast confirmation rule takes to be adversarial. Allowed: 0 to 0.25. Default: 0.25.
    pub adversary: Option<Real>,
    /// Median time that importing the block of an epoch's first slot takes in addition, on the reference core. It varies like
    /// `chain.attestations.import`. Allowed: 0 to 1 min. Default: three times that key, fitted; 0 if an epoch has one slot.
    pub first_block: Option<Duration>,
}

/// Attestations and their aggregation. See also `consensus.committees`, `consensus.vote` and `consensus.aggregate`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AttestationsSpec {
    /// Number of validators, divided among the nodes by stake. Allowed: one per committee and slot of an epoch, to 10,000,000.
    /// Default: 914,000.
    pub validators: Option<u64>,
    /// Aggregators per committee. Allowed: 1 to 64. Default: 16.
    pub aggregators: Option<u64>,
    /// The class of `nodes.hardware` that aggregators are drawn from. Default: all, by stake.
    pub aggregator_hardware: Option<String>,
    /// Subnets that a node subscribes to, of one per committee. Allowed: 1 to `consensus.committees`. Default: 2.
    pub subnets_per_node: Option<u64>,
    /// Time to verify an attestation on the reference core. Allowed: 0 to 1 min. Default: "1 ms".
    pub verify: Option<Duration>,
    /// Time to verify an aggregate on the reference core. Allowed: 0 to 1 min. Default: "3 ms".
    pub verify_aggregate: Option<Duration>,
    /// Time to add one attestation to an aggregate on the reference core. Allowed: 0 to 1 min. Default: "2 us".
    pub aggregation: Option<Duration>,
    /// Median time that a consensus client needs to import a block on the reference core, apart from execution. It is drawn for each node
    /// and block (log-normal). Allowed: 0 to 1 min. Default: "70 ms", fitted.
    pub import: Option<Duration>,
    /// Ratio of the p90 of `import` to its median. Allowed: 1 to 100. Default: 3, fitted.
    pub import_p90: Option<Factor>,
    /// Consensus clients and their weights among the nodes: "lighthouse", "prysm", "teku", "nimbus" or "grandine". Each has a measured
    /// factor on `import` and on `chain.epochs.first_block`, which is about 1 over mainnet's mix. `None` makes all nodes alike. Default: that mix.
    pub clients: Option<BTreeMap<String, u64>>,
    /// Median time from a node's choice of its head until its attestations are published. It is log-normal, with a p90 of three
    /// times the median. Allowed: 0 to 1 min. Default: "330 ms", fitted; at most a sixth of the time from `chain.attest_by` to
    /// `consensus.aggregate_by`.
    pub signing: Option<Duration>,
    /// Share of the nodes that attest at the deadline even if they have the block earlier. Allowed: 0 to 1. Default: 0.27.
    pub waiting: Option<Real>,
    /// Attestations and other consensus data in each block; under ePBS, see `consensus.payload.block`. Allowed: 0 to 100 MB.
    /// Default: "8 kB".
    pub in_block: Option<Size>,
    /// Small attestations and aggregates are simulated in bundles up to this size; "0 B" simulates each message, which is much
    /// slower. Allowed: 0 to 1 MB. Default: "20 kB".
    pub bundle: Option<Size>,
}

/// Blob transactions of parties that are not simulated, which propagate through the blobpools before their block.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BlobPoolSpec {
    /// The distribution of blobs per block: "mainnet", or a table of percentiles, counts or samples. Default: the fixed number
    /// `chain.blobs.others` if that is set, or else "mainnet".
    pub blobs: Option<String>,
    /// The most blobs in a transaction. Allowed: 1 to `chain.blobs.max_per_transaction`. Default: 3.
    pub per_transaction: Option<u64>,
    /// Share of the transactions that only the block's builder gets. Allowed: 0 to 1. Default: 0.002.
    pub private: Option<Real>,
    /// The probability that a node fetches a transaction's whole blobs and not only its own columns. The sparse blobpool (EIP-8070)
    /// uses 0.15. Supernodes always do. Allowed: 0 to 1. Default: 1.
    pub providers: Option<Real>,
    /// Whether nodes exchange only the cells that their blobpools lack, in place of whole columns (EIP-8136). Default: false.
    pub cells: Option<bool>,
    /// The least age of a transaction when its block is due. Allowed: 0 to `max_age`. Default: "500 ms", assumed.
    pub min_age: Option<Duration>,
    /// The greatest such age; ages are uniform between the two. Allowed: 0 to `chain.slot`. Default: "12 s", or a shorter slot; assumed.
    pub max_age: Option<Duration>,
}

/// Messages that each block causes, such as zkEVM proofs (EIP-8025). `network.protocols.Proof` sets their protocol.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ProofsSpec {
    /// Number of provers. Each takes over a node and publishes one proof per block. Allowed: 1 to 256, at most `nodes.count`.
    /// Default: 4.
    pub provers: Option<u64>,
    /// The provers' links, hardware and regions.
    pub prover: Option<MachinesSpec>,
    /// Proofs that a node needs before the block counts as executed, so that votes wait for them. If a class of
    /// `chain.validation` verifies proofs, only its nodes need them, and at least one. Allowed: 0 to `provers`. Default: 0.
    pub needed: Option<u64>,
    /// Proving time of an empty block, from when the prover has the transactions. Allowed: 0 to 1 h. Default: "0 s".
    pub delay: Option<Duration>,
    /// Further proving time per Mgas. Allowed: 0 to 1 min. Default: "0 s".
    pub per_mgas: Option<Duration>,
    /// Size of a proof. Allowed: 1 B to 1 GB. Default: "400 KiB".
    pub size: Option<Size>,
    /// Time to verify a proof before it counts and is forwarded. Allowed: 0 to 1 min. Default: "7 ms".
    pub verify: Option<Duration>,
}

/// The slot and the attestation deadline of mainnet's measurements, ns.
const MAINNET_SLOT_NS: u64 = 12_000_000_000;
const MAINNET_DEADLINE_NS: u64 = 4_000_000_000;
const MINUTE_NS: u64 = 60_000_000_000;
const HOUR_NS: u64 = 60 * MINUTE_NS;
/// What an epoch's first block adds to an import, in imports.
const FIRST_BLOCK_IMPORTS: u64 = 3;
/// Builders and relays take over nodes with at least this uplink, or else get machines of their own, bit/s.
const SERVICE_BPS_MIN: u64 = 500_000_000;
/// The peak of a varying demand is at most this many times its mean.
const PEAK_MAX: f64 = 100.0;

/// A preset's time within the slot, moved in proportion if the chain has another slot.
pub(in crate::scenario) fn in_slot(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    path: &str,
    time: Duration,
) -> u64 {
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

/// The keys of one group, such as `chain.relays`.
struct Keys<'a>(Section<'a>);

impl<'a> Keys<'a> {
    fn of(context: &'a Context<'a>, section: &'a str) -> Self {
        Self(Section { context, section })
    }

    fn error(&self, field: &str, problem: String) -> ScenarioError {
        self.0.context.error(&self.0.path(field), problem)
    }

    fn count(
        &self,
        field: &str,
        value: Option<u64>,
        default: u64,
        (low, high): (u64, u64),
    ) -> Result<u32, ScenarioError> {
        self.0.count(field, value.unwrap_or(default.min(high)), low, high)
    }

    fn share(&self, field: &str, value: Option<Real>, default_ppm: u64) -> Result<u64, ScenarioError> {
        self.0.context.between(
            &self.0.path(field),
            value.map_or(default_ppm, |share| share.0),
            (0, 1_000_000),
            Real,
        )
    }

    fn time(
        &self,
        field: &str,
        value: Option<Duration>,
        default_ns: u64,
        most_ns: u64,
    ) -> Result<u64, ScenarioError> {
        self.0.context.between(
            &self.0.path(field),
            value.map_or(default_ns, |duration| duration.0),
            (0, most_ns),
            duration,
        )
    }

    fn size(
        &self,
        field: &str,
        value: Option<Size>,
        default: u64,
        bounds: (u64, u64),
    ) -> Result<u64, ScenarioError> {
        self.0.context.between(&self.0.path(field), value.map_or(default, |size| size.0), bounds, Size)
    }

    fn distribution(&self, field: &str, name: &str, quantity: Quantity) -> Result<Empirical, ScenarioError> {
        let (context, path) = (self.0.context, self.0.path(field));
        let read = distribution(context.library, name, quantity)
            .map_err(|missing| context.missing(&path, name, missing))?;
        read.warnings.iter().for_each(|warning| context.warn(&path, format!("{name}: {warning}")));
        Ok(read.distribution)
    }

    fn slots(&self, field: &str, name: &str) -> Result<ReplayedSlots, ScenarioError> {
        let (context, path) = (self.0.context, self.0.path(field));
        let read = crate::scenario::library::slots(context.library, name)
            .map_err(|missing| context.missing(&path, name, missing))?;
        read.warnings.iter().for_each(|warning| context.warn(&path, format!("{name}: {warning}")));
        Ok(ReplayedSlots { name: name.to_owned(), rows: read.rows, sets_blobs: false })
    }
}

/// The mechanisms that apply to a chain. Inherited ones yield to another protocol, and their relays to other builders.
fn applicable(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &ChainModel,
    around: &Surroundings<'_>,
) -> ChainRulesSpec {
    let (mut rules, has_clock) = (rules.clone(), chain.consensus.slots().is_some());
    let yields = |key: &str, why: &str| {
        if_written(context, &format!("chain.{key}"), why);
        true
    };
    let is_inherited = |key: &str| {
        let path = format!("chain.{key}");
        !has_written(context, &path) || around.scenario.find(&context.full(&path)).is_none()
    };
    let has_batches = !is_inherited("batches") && chain.workload.has_users();
    if is_inherited("relays") && (has_batches || !is_inherited("bids")) {
        rules.relays.take_if(|_| yields("relays", "`chain.bids` or `chain.batches` say who builds"));
    }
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
    let is_idle = |key: &str| (is_inherited(key) || !chain.consensus.executes()) && yields(key, why);
    let needs_deadline = |publication: &PublicationSpec| {
        let mut tables = [&publication.measured, &publication.slots].into_iter().flatten();
        // With a time that does apply, the conflict is refused later. Dropping the group would drop that time too.
        publication.at.is_none()
            && tables.clone().all(|name| name == MAINNET)
            && (publication.margin.is_some() || tables.next().is_some())
    };
    let no_deadline = "`margin` and mainnet's times need the deadline of `Slots`; give `at` or a table";
    let orders_batches = matches!(chain.workload, WorkloadPlan::Opaque(_)) || has_batches;
    ChainRulesSpec {
        publication: rules.publication.filter(|publication| {
            !(is_idle("publication") || needs_deadline(publication) && yields("publication", no_deadline))
        }),
        relays: rules.relays.filter(|_| {
            !(is_idle("relays") || orders_batches && yields("relays", "a leader orders batches itself"))
        }),
        proofs: rules.proofs.filter(|_| !is_idle("proofs")),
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
    if *rules == ChainRulesSpec::default() {
        return Ok(());
    }
    // A view lasts up to its timeout.
    slots.slot_ns = slots.slot_ns.max(slots.attest_by_ns);
    refuse_empty_groups(context)?;
    if rules.epochs.is_none() {
        if_written(context, "chain.attestations", "there are no epochs; add `chain.epochs: (slots: 32)`");
    }
    let name = chain.name.as_str();
    let mut beacon = BeaconPlan {
        publication: rules
            .publication
            .as_ref()
            .map(|spec| publication(context, spec, &slots, around))
            .transpose()?,
        relays: rules.relays.as_ref().map(|spec| relays(context, spec, name, &slots, around)).transpose()?,
        epochs: rules.epochs.as_ref().map(|spec| epochs(context, spec, rules, &slots, around)).transpose()?,
        blob_pool: rules
            .blob_pool
            .as_ref()
            .map(|spec| blob_pool(context, spec, chain.blobs.as_ref(), slots.slot_ns))
            .transpose()?
            .flatten(),
        proofs: rules.proofs.as_ref().map(|spec| proofs(context, spec, name, around)).transpose()?,
        demand: rules.demand.as_deref().map(|file| demand(context, file, chain)).transpose()?.flatten(),
        data_columns: rules
            .data_columns
            .as_ref()
            .map(|spec| data_columns::resolve(context, spec, chain.blobs.as_ref()))
            .transpose()?
            .flatten(),
    };
    if chain.workload.users().is_none() {
        if_written(context, "chain.relays.private", "it is a share of the accounts of `Users`");
        beacon.relays.iter_mut().for_each(|relays| relays.private_ppm = 0);
    }
    if beacon != BeaconPlan::default() {
        report_moved_times(context, &slots, &beacon);
        report_implied_times(context, &beacon);
        report_refusals(context, &beacon, &slots, chain.blobs.as_ref());
        chain.beacon = Some(beacon);
    }
    Ok(())
}

/// Completes the mechanisms of the chain at `index`, now that the model has all its nodes and chains.
pub(in crate::scenario) fn complete(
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
        ("relays", "share: 0.925"),
        ("epochs", "slots: 32"),
        ("blob_pool", "private: 0.002"),
        ("data_columns", "smallest_stake_eth: 256"),
        ("proofs", "provers: 4"),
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
    let keys = Keys::of(context, "chain.publication");
    let rules = [
        ("measured", spec.measured.is_some()),
        ("at", spec.at.is_some()),
        ("margin", spec.margin.is_some()),
        ("slots", spec.slots.is_some()),
    ];
    let given: Vec<&str> = rules.into_iter().filter_map(|(key, is_given)| is_given.then_some(key)).collect();
    if let [first, second, ..] = given[..] {
        return Err(keys
            .error(second, format!("`{first}` and `{second}` both say when blocks are published"))
            .help("keep one of them"));
    }
    let inside = |field: &str, ns: u64| match ns < slots.slot_ns {
        true => Ok(ns),
        false if slots.committees == 0 => Err(keys.error(
            field,
            format!("{} is too late: the chain moves on after {}", duration(ns), duration(slots.slot_ns)),
        )),
        false => {
            let problem = format!("{} is not inside the slot of {}", duration(ns), duration(slots.slot_ns));
            Err(keys
                .error(field, problem)
                .help("publication times count from the slot's start and must be less than `chain.slot`"))
        }
    };
    let moved = |ns: u64| scaled(ns, slots.attest_by_ns, MAINNET_DEADLINE_NS).min(slots.slot_ns - 1);
    let time =
        match (spec.at, spec.margin, spec.slots.as_deref().or(spec.measured.as_deref()).unwrap_or(MAINNET)) {
            (Some(at), ..) => PublicationTime::At { ns: inside("at", at.0)? },
            (_, Some(margin), _) => PublicationTime::Latest {
                margin_ns: inside("margin", margin.0)?,
                per_mb_ns: keys.time("per_mb", spec.per_mb, 2_500_000_000, HOUR_NS)?,
            },
            (.., MAINNET) if slots.committees == 0 => {
                if_written(context, "chain.publication.share", "no proposer waits; give `at` or a table");
                PublicationTime::At { ns: 0 }
            }
            (.., MAINNET) if spec.measured.is_none() => {
                let mut distribution = mainnet_slots();
                distribution.scale(moved);
                PublicationTime::Drawn(Box::new(distribution))
            }
            (.., name) if spec.slots.is_some() => PublicationTime::Replayed(keys.slots("slots", name)?),
            (.., MAINNET) => {
                let times = |quantity| {
                    keys.distribution("measured", MAINNET, quantity)
                        .map(|distribution| distribution.map(moved))
                };
                PublicationTime::Measured {
                    relayed: times(Quantity::Relayed)?,
                    local: times(Quantity::Local)?,
                }
            }
            (.., name) => {
                let times = keys.distribution("measured", name, Quantity::Relayed)?;
                inside("measured", times.max())?;
                PublicationTime::Measured { relayed: times.clone(), local: times }
            }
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
        names().position(|known| known == name).map(|at| at as u16).ok_or_else(|| {
            keys.error(
                "region",
                format!("the latency table `{}` has no region `{name}`", around.latency.name),
            )
            .allowed(name, names())
        })
    };
    let has_own_misses =
        matches!(time, PublicationTime::Replayed(_)) && !context.written("chain.publication.missed");
    if has_own_misses {
        if_written(
            context,
            "chain.publication.missed",
            "`chain.publication.slots` says which slots are missed",
        );
    }
    let per_blob_ns = if let PublicationTime::Drawn(drawn) = &time { drawn.per_blob_ns } else { 0 };
    Ok(PublicationPlan {
        time,
        per_blob_ns: keys.time("per_blob", spec.per_blob, per_blob_ns, 1_000_000_000)?,
        share_ppm: keys.share("share", spec.share, 1_000_000)?,
        missed_ppm: keys.share("missed", spec.missed.filter(|_| !has_own_misses), 0)?,
        region: spec.region.as_ref().map(region).transpose()?,
    })
}

/// The number of machines with a role, if the scenario leaves it out.
fn usual_count(machines: Option<&MachinesSpec>) -> u64 {
    machines.and_then(|machines| machines.regions.as_ref()).map_or(4, |regions| regions.len().max(1) as u64)
}

fn relays(
    context: &Context<'_>,
    spec: &RelaysSpec,
    chain: &str,
    slots: &SlotsPlan,
    around: &mut Surroundings<'_>,
) -> Result<RelaysPlan, ScenarioError> {
    let (keys, counts) = (Keys::of(context, "chain.relays"), (1, u64::from(around.nodes.count)));
    if let Some(payload) = &slots.payload {
        for key in ["chain.relays.count", "chain.relays.relay", "chain.relays.cutoff"] {
            if_written(context, key, "under ePBS, builders publish their payloads themselves");
        }
        if payload.builders > 0 {
            let problem = "`consensus.payload.builders` and `chain.relays` both say who builds the payloads";
            return Err(context
                .error("consensus.payload.builders", problem)
                .help("use `chain.relays.builders`, or set `chain.relays: None`"));
        }
    }
    let has_relays = slots.payload.is_none();
    // On a residential link, a relay would need many seconds for a block's columns, and would decide every result.
    let is_slow = around.nodes.drawn_classes().all(|class| class.up_bps < SERVICE_BPS_MIN);
    let mut machines = |role: &str, given: &Option<MachinesSpec>| {
        let mut role_spec = given.clone().unwrap_or_default();
        if is_slow
            && role_spec == (MachinesSpec { regions: role_spec.regions.clone(), ..MachinesSpec::default() })
        {
            role_spec.hardware = Some("datacenter".to_owned());
        }
        keys.0.machines((chain, role), &role_spec, around.nodes, around.latency)
    };
    Ok(RelaysPlan {
        share_ppm: keys.share("share", spec.share, 925_000)?,
        count: if has_relays {
            keys.count("count", spec.count, usual_count(spec.relay.as_ref()), counts)?
        } else {
            0
        },
        builders: keys.count("builders", spec.builders, usual_count(spec.builder.as_ref()), counts)?,
        relay: if has_relays { machines("relay", &spec.relay)? } else { MachinesPlan::default() },
        builder: machines("builder", &spec.builder)?,
        private_ppm: keys.share("private", spec.private, 630_000)?,
        cutoff_ns: Some(keys.time(
            "cutoff",
            spec.cutoff,
            slots.attest_by_ns.min(slots.slot_ns),
            slots.slot_ns,
        )?)
        .filter(|ns| has_relays && *ns < slots.slot_ns),
    })
}

fn epochs(
    context: &Context<'_>,
    spec: &EpochsSpec,
    rules: &ChainRulesSpec,
    clock: &SlotsPlan,
    around: &Surroundings<'_>,
) -> Result<EpochsPlan, ScenarioError> {
    let keys = Keys::of(context, "chain.epochs");
    let slots = keys.count("slots", spec.slots, 32, (1, 256))?;
    let attestations =
        attestations(context, &rules.attestations.clone().unwrap_or_default(), slots, clock, around)?;
    let first_block_ns =
        if slots > 1 { (FIRST_BLOCK_IMPORTS * attestations.import_ns).min(MINUTE_NS) } else { 0 };
    Ok(EpochsPlan {
        slots,
        transition_ns: keys.time("transition", spec.transition, 500_000_000, HOUR_NS)?,
        until_final: spec.until_final.unwrap_or(around.asks_for_finality || around.blocks >= 2 * slots),
        inactivity_quotient: context.between(
            "chain.epochs.inactivity_quotient",
            spec.inactivity_quotient.unwrap_or(inactivity_quotient()),
            (1, 1_000_000_000_000),
            thousands,
        )?,
        adversary_ppm: context.between(
            "chain.epochs.adversary",
            spec.adversary.map_or(adversary_ppm(), |share| share.0),
            (0, adversary_ppm()),
            Real,
        )?,
        first_block_ns: keys.time("first_block", spec.first_block, first_block_ns, MINUTE_NS)?,
        attestations,
    })
}

fn attestations(
    context: &Context<'_>,
    spec: &AttestationsSpec,
    slots: u32,
    clock: &SlotsPlan,
    around: &Surroundings<'_>,
) -> Result<AttestationsPlan, ScenarioError> {
    let (keys, committees) = (Keys::of(context, "chain.attestations"), clock.committees);
    let validators = keys.count("validators", spec.validators, 914_000, (1, 10_000_000))?;
    if validators < committees * slots {
        let (validators, least) = (thousands(validators.into()), thousands((committees * slots).into()));
        let problem = format!(
            "{validators} validators cannot fill {committees} committees in each of {slots} slots, which need {least}"
        );
        return Err(keys
            .error("validators", problem)
            .help("raise it, or lower `consensus.committees` or `chain.epochs.slots`"));
    }
    let classes = || around.nodes.drawn_classes().map(|class| class.name.as_str());
    if let Some(name) =
        spec.aggregator_hardware.as_deref().filter(|name| classes().all(|class_name| class_name != *name))
    {
        let names: std::collections::BTreeSet<&str> = classes().collect();
        return Err(keys
            .error("aggregator_hardware", format!("`nodes.hardware` has no class `{name}`"))
            .allowed(name, names));
    }
    if clock.payload.is_some() {
        if_written(
            context,
            "chain.attestations.in_block",
            "under ePBS, the size of a block is `consensus.payload.block`",
        );
    }
    Ok(AttestationsPlan {
        validators,
        aggregators: keys.count("aggregators", spec.aggregators, 16, (1, 64))?,
        aggregator_hardware: spec.aggregator_hardware.clone(),
        subnets_per_node: keys.count("subnets_per_node", spec.subnets_per_node, 2, (1, committees.into()))?,
        verify_ns: keys.time("verify", spec.verify, 1_000_000, MINUTE_NS)?,
        verify_aggregate_ns: keys.time("verify_aggregate", spec.verify_aggregate, 3_000_000, MINUTE_NS)?,
        aggregation_ns: keys.time("aggregation", spec.aggregation, 2_000, MINUTE_NS)?,
        import_ns: keys.time("import", spec.import, 70_000_000, MINUTE_NS)?,
        import_p90_ppm: context.between(
            "chain.attestations.import_p90",
            spec.import_p90.map_or(3_000_000, |factor| factor.0),
            (1_000_000, 100_000_000),
            Factor,
        )?,
        waiting_ppm: keys.share("waiting", spec.waiting, 270_000)?,
        block_bytes: keys.size("in_block", spec.in_block, 8_000, (0, 100_000_000))?,
        bundle_bytes: keys.size("bundle", spec.bundle, 20_000, (0, 1_000_000))?,
        clients: clients::resolve(context, spec)?,
        signing_ns: keys.time(
            "signing",
            spec.signing,
            (clock.aggregate_by_ns.saturating_sub(clock.attest_by_ns) / 6).min(330_000_000),
            MINUTE_NS,
        )?,
    })
}

fn blob_pool(
    context: &Context<'_>,
    spec: &BlobPoolSpec,
    rules: Option<&BlobPlan>,
    slot_ns: u64,
) -> Result<Option<BlobPoolPlan>, ScenarioError> {
    let keys = Keys::of(context, "chain.blob_pool");
    let Some(rules) = rules else {
        if_written(context, "chain.blob_pool", "the chain takes no blobs; add `chain.blobs: \"bpo2\"`");
        return Ok(None);
    };
    let is_fixed = context.tree.find("chain.blobs.others").is_some();
    if is_fixed && spec.blobs.is_some() {
        let problem =
            "`chain.blobs.others` and `chain.blob_pool.blobs` both say how many blobs a block has".to_owned();
        return Err(keys.error("blobs", problem).help("keep one of them"));
    }
    let name = spec.blobs.as_deref().or((!is_fixed).then_some(MAINNET));
    let blobs = name.map(|name| keys.distribution("blobs", name, Quantity::Blobs)).transpose()?;
    if let Some(most) = blobs
        .as_ref()
        .map(|distribution| distribution.max() / 1_000_000)
        .filter(|most| *most > rules.market.max_blobs)
    {
        let message = format!(
            "the distribution has up to {most} blobs, and blocks are cut to the maximum of {}",
            rules.market.max_blobs
        );
        context.warn(if spec.blobs.is_some() { "chain.blob_pool.blobs" } else { "chain.blobs" }, message);
    }
    // A preset's sampling needs columns, which the scenario may have turned off.
    let applies = |key: &str| rules.sampling != Sampling::Full || context.written(&keys.0.path(key));
    let [youngest, oldest] = blob_ages_ns();
    let oldest = spec.max_age.map_or(Ok(oldest), |_| keys.time("max_age", spec.max_age, 0, slot_ns))?;
    let youngest = spec
        .min_age
        .map_or(Ok(youngest.min(oldest)), |_| keys.time("min_age", spec.min_age, 0, oldest.min(slot_ns)))?;
    let pool = BlobPoolPlan {
        ages_ns: [youngest, oldest],
        blobs,
        per_transaction: keys.count(
            "per_transaction",
            spec.per_transaction,
            3,
            (1, rules.market.max_blobs_per_tx),
        )?,
        private_ppm: keys.share("private", spec.private, 2_000)?,
        providers_ppm: keys.share("providers", spec.providers.filter(|_| applies("providers")), 1_000_000)?,
        cells: spec.cells == Some(true) && applies("cells"),
    };
    if rules.sampling == Sampling::Full && (pool.cells || pool.providers_ppm < 1_000_000) {
        let problem =
            "sampling and cell messages need blobs in columns, and this chain sends them whole".to_owned();
        return Err(keys
            .error(if pool.cells { "cells" } else { "providers" }, problem)
            .help("see `chain.blobs.columns`"));
    }
    if rules.custody.pooled_ppm < 1_000_000 {
        let message = "with a blobpool, this applies only to blocks with blobs of simulated rollups; see `chain.blob_pool.private`";
        context.warn("chain.blobs.pooled", message);
    }
    Ok(Some(pool))
}

fn proofs(
    context: &Context<'_>,
    spec: &ProofsSpec,
    chain: &str,
    around: &mut Surroundings<'_>,
) -> Result<ProofsPlan, ScenarioError> {
    let keys = Keys::of(context, "chain.proofs");
    let provers = keys.count(
        "provers",
        spec.provers,
        usual_count(spec.prover.as_ref()),
        (1, around.nodes.count.min(256).into()),
    )?;
    Ok(ProofsPlan {
        provers,
        prover: keys.0.machines(
            (chain, "prover"),
            &spec.prover.clone().unwrap_or_default(),
            around.nodes,
            around.latency,
        )?,
        needed: keys.count("needed", spec.needed, 0, (0, provers.into()))?,
        delay_ns: keys.time("delay", spec.delay, 0, HOUR_NS)?,
        per_mgas_ns: keys.time("per_mgas", spec.per_mgas, 0, MINUTE_NS)?,
        bytes: keys.size("size", spec.size, 400 << 10, (1, limits::PAYLOAD_MAX_BYTES))?,
        verify_ns: keys.time("verify", spec.verify, 7_000_000, MINUTE_NS)?,
    })
}

fn demand(context: &Context<'_>, name: &str, chain: &ChainModel) -> Result<Option<Empirical>, ScenarioError> {
    let keys = Keys::of(context, "chain");
    let demand = keys.distribution("demand", name, Quantity::Demand)?;
    if demand.max() == 0 || demand.max() as f64 > demand.mean() * PEAK_MAX {
        return Err(keys.error(
            "demand",
            format!("the mean must be above zero, and at least 1/{PEAK_MAX} of the largest value"),
        ));
    }
    if chain.workload.users().is_none() {
        if_written(context, "chain.demand", "it varies the rate of `Users`");
    }
    Ok(chain.workload.users().map(|_| demand))
}

/// A time of publication that some relayed blocks reach, ns. `blobs` is their number, unless they have none or the measured ones.
fn late_ns(publication: &PublicationPlan, blobs: Option<u64>) -> u64 {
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
            relayed
                .filter_map(|row| Some(with_blobs((row.published_ns?, row.blobs.unwrap_or(0)))))
                .max()
                .unwrap_or(0)
        }
        PublicationTime::Latest { .. } => 0,
    }
}

/// Reports where the blobs or the relays' defaults make blocks too late without the scenario asking for it.
fn report_refusals(context: &Context<'_>, beacon: &BeaconPlan, slots: &SlotsPlan, rules: Option<&BlobPlan>) {
    let drawn = beacon.blob_pool.as_ref().and_then(|pool| pool.blobs.as_ref());
    let has_measured =
        drawn.is_some_and(|distribution| distribution.name == MAINNET) && beacon.replayed().is_some();
    let blobs = rules.filter(|_| slots.payload.is_none() && !has_measured).map(|rules| {
        drawn
            .map_or(rules.others.into(), |distribution| distribution.quantile(500_000) / 1_000_000)
            .min(rules.market.max_blobs)
    });
    let [late_ns, measured_ns] = [blobs, None]
        .map(|blobs| beacon.publication.as_ref().map_or(0, |publication| late_ns(publication, blobs)));
    if let Some(blobs) = blobs.filter(|_| (measured_ns + 1..=late_ns).contains(&slots.attest_by_ns)) {
        let (late, deadline) = (Duration(late_ns / 1_000_000 * 1_000_000), Duration(slots.attest_by_ns));
        context.warn(
            "chain.publication.per_blob",
            format!("with {blobs} blobs, this delays blocks until {late}, and votes are due at {deadline}"),
        );
    }
    let Some(relays) = beacon.relays.as_ref().filter(|relays| relays.share_ppm > 0) else { return };
    if let Some(cutoff_ns) = relays.cutoff_ns.filter(|ns| late_ns >= *ns)
        && !context.written("chain.relays.cutoff")
    {
        let cutoff = Duration(cutoff_ns);
        context.warn(
            "chain.publication",
            format!("relays refuse signatures after {cutoff}, so later blocks are missed slots; see `chain.relays.cutoff`"),
        );
    }
    if relays.share_ppm < relays.private_ppm && !context.written("chain.relays.private") {
        context.warn(
            "chain.relays.share",
            format!(
                "{} of the users send to builders only, and wait for a relayed block; see `chain.relays.private`",
                Share(relays.private_ppm)
            ),
        );
    }
}

/// Reports what has moved because the scenario changed mainnet's slot or deadline.
fn report_moved_times(context: &Context<'_>, slots: &SlotsPlan, beacon: &BeaconPlan) {
    let has_slot = slots.slot_ns != MAINNET_SLOT_NS && context.written("chain.slot");
    let mut times = vec![
        ("chain.attest_by", slots.attest_by_ns),
        ("consensus.aggregate_by", slots.aggregate_by_ns),
        ("chain.build_ahead", slots.build_ahead_ns),
    ];
    if let Some(payload) = &slots.payload {
        times.extend([
            ("consensus.payload.reveal", payload.reveal_ns),
            ("consensus.payload.due", payload.due_ns),
            ("consensus.payload.votes", payload.votes_ns),
        ]);
    }
    let has_deadline = slots.attest_by_ns != MAINNET_DEADLINE_NS && context.written("chain.attest_by");
    let follows = |key: &str| has_slot || has_deadline && key == "consensus.aggregate_by";
    times.retain(|(key, ns)| follows(key) && beacon.epochs.is_some() && *ns > 0 && !context.written(key));
    let mut moved: Vec<String> =
        times.into_iter().map(|(key, ns)| format!("`{key}` to {}", Duration(ns / 1_000 * 1_000))).collect();
    let median_ns = beacon.publication.as_ref().and_then(|publication| match &publication.time {
        PublicationTime::Measured { relayed, .. } if relayed.name == MAINNET => {
            Some(relayed.quantile(500_000))
        }
        PublicationTime::Drawn(distribution) => Some(distribution.draw([500_000; 2], true, false).0),
        _ => None,
    });
    if let Some(median_ns) = median_ns
        && slots.attest_by_ns != MAINNET_DEADLINE_NS
        && (has_slot || context.written("chain.attest_by"))
        && !context.written("chain.publication.measured")
    {
        moved.push(format!("the median publication time to {}", Duration(median_ns / 1_000_000 * 1_000_000)));
    }
    if !moved.is_empty() {
        let kept =
            if has_slot { "; the gas limit, blobs per block and transactions per second stay" } else { "" };
        context.warn(
            if has_slot { "chain.slot" } else { "chain.attest_by" },
            format!("this also moves {}{kept}", moved.join(", ")),
        );
    }
}
