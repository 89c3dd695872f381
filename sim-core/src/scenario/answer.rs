//! The main metric of a scenario: `answer: "final_p95_ms"`.

use super::error::{ScenarioError, closest};
use super::metric_table::metric_table;
use super::metrics::MetricDefinition;
use super::plan::Algorithm;
use super::tree::{Node, Sources, Value};
use crate::kernel::cold_sort::ColdSort;
use crate::scenario::model::{ChainModel, FleetModel, Model};
use std::collections::BTreeSet;
use std::sync::{LazyLock, Mutex, PoisonError};

macro_rules! name {
    ($name:literal, $($rest:tt)*) => {
        $name
    };
}

/// The names of all metrics, in the order of the registry.
const NAMES: &[&str] = &metric_table!(name);

macro_rules! is_of_rollups {
    ($name:literal, $unit:ident, $better:ident, Fleet, $($rest:tt)*) => {
        true
    };
    ($($rest:tt)*) => {
        false
    };
}

/// By metric: whether it describes rollups.
const OF_ROLLUPS: &[bool] = &metric_table!(is_of_rollups);

/// The metrics that need an economy, apart from those of its equilibrium.
const OF_ECONOMY: [&str; 8] = [
    "effective_venues",
    "effective_liquidity_venues",
    "venues_open",
    "demand_served_share",
    "bridged_share",
    "economy_cost_gwei",
    "economy_surplus_gwei",
    "actions_considered",
];

/// Whether a metric describes rollups and not the chain.
pub(crate) fn describes_rollups(name: &str) -> bool {
    NAMES.iter().zip(OF_ROLLUPS).any(|(metric, is_of_rollups)| *metric == name && *is_of_rollups)
}

/// Whether a metric has a value only once blocks are final.
pub(crate) fn needs_finality(name: &str, defined: &[MetricDefinition]) -> bool {
    match defined.iter().find(|definition| definition.name == name) {
        Some(definition) => definition.formula().is_ok_and(|formula| formula.needs_finality()),
        None => ["final_p", "proven_p", "epochs_since", "finality_recovery"]
            .iter()
            .any(|part| name.contains(part)),
    }
}

/// Refuses a metric that none of these models can give, with the reason.
pub(crate) fn check_applies<'m>(
    name: &str,
    models: impl IntoIterator<Item = &'m Model>,
) -> Result<(), String> {
    let models: Vec<Model> = models.into_iter().cloned().collect();
    let defined = models.first().map_or(&[][..], |model| &model.metrics);
    // A table has rows where a built-in metric that is computed from it has a value.
    let lacking = match defined.iter().find(|definition| definition.name == name) {
        Some(definition) => match definition.table.as_str() {
            "transactions" => lacking_in_chains("user_included_share", &models),
            "slots" => lacking_in_chains("received_per_slot_bytes", &models)
                .map(|_| "mechanism of the preset `mainnet`"),
            "sightings" => {
                let mut chains = models.iter().flat_map(|model| &model.chains);
                chains
                    .all(|chain| chain.observers().is_none())
                    .then_some("observers; see `chain.data_columns.observers`")
            }
            "venues" | "demand" => lacking_in_rollups("effective_venues", &models),
            "equilibria" => lacking_in_rollups("equilibrium_residual", &models),
            "trips" => lacking_in_rollups("journeys_ended", &models),
            _ if definition.describes_rollups() => lacking_in_rollups("soft_p95_ms", &models),
            _ => None,
        },
        None if describes_rollups(name) => lacking_in_rollups(name, &models),
        None => lacking_in_chains(name, &models),
    };
    lacking.map_or(Ok(()), |lacks| Err(format!("`{name}` has no value, because the scenario has no {lacks}")))
}

fn lacking_in_chains(name: &str, models: &[Model]) -> Option<&'static str> {
    let (has, lacks): (fn(&ChainModel) -> bool, _) = match name {
        _ if name.starts_with("user_") => {
            (|chain| chain.workload.has_users(), "users; set `workload: Users()`")
        }
        _ if name.starts_with("burst_") => (
            |chain| chain.workload.users().is_some_and(|users| users.burst.is_some()),
            "burst on a chain; see `workload.burst`",
        ),
        _ if name.starts_with("call_") => {
            (|chain| chain.application.is_some(), "contracts of its own; see `workload.application`")
        }
        "missed_votes_share" => (
            |chain| chain.consensus.executes() && chain.consensus.confirmations().is_none(),
            "votes; see `consensus`",
        ),
        "relayed_share" => (
            |chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.relays.is_some()),
            "relays; see `chain.relays`",
        ),
        "pool_miss_share" => (
            |chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.blob_pool.is_some()),
            "blobpool; see `chain.blob_pool`",
        ),
        "columns_p95_ms" => {
            (|chain| chain.beacon.is_some() && chain.blobs.is_some(), "blobpool; see `chain.blob_pool`")
        }
        "received_per_slot_bytes" => {
            (|chain| chain.beacon.is_some(), "mechanism of the preset `mainnet`; use `received_bps`")
        }
        "proofs_p95_ms" => (
            |chain| chain.beacon.as_ref().is_some_and(|beacon| beacon.proofs.is_some()),
            "proofs; see `chain.proofs`",
        ),
        "attested_p50_ms"
        | "attested_p95_ms"
        | "quorum_p50_ms"
        | "confirmed_p50_ms"
        | "participation_share"
        | "epochs_since_finality" => (|chain| chain.epochs().is_some(), "epochs; see `chain.epochs`"),
        "head_votes_share" | "latest_publication_ms" | "missed_slots_share" | "head_recovery_ms" => {
            (|chain| chain.consensus.slots().is_some(), "slots; see `consensus`")
        }
        _ => return None,
    };
    (!models.is_empty() && !models.iter().flat_map(|model| &model.chains).any(has)).then_some(lacks)
}

fn lacking_in_rollups(name: &str, models: &[Model]) -> Option<&'static str> {
    let fleets: Vec<&FleetModel> = models.iter().flat_map(|model| &model.rollups).collect();
    let is_solved =
        |model: &Model| model.economy.as_ref().is_some_and(|economy| economy.equilibrium.is_some());
    let trades = |fleet: &FleetModel| fleet.demand.trade.is_some() || !fleet.travellers.is_empty();
    let (has, lacks): (&dyn Fn(&FleetModel) -> bool, _) = match name {
        _ if fleets.is_empty() => (&|_| false, "rollups; add some with `rollups: [Fleet()]`"),
        _ if name.starts_with("equilibrium_") => {
            (&|_| models.iter().any(is_solved), "equilibrium; see `economy.equilibrium`")
        }
        _ if OF_ECONOMY.contains(&name) => (&|fleet| fleet.venue.is_some(), "economy; see `economy`"),
        "data_layer_load" => {
            (&|fleet| fleet.data_layer.is_some(), "external data layer; see `rollups.batch.external`")
        }
        _ if name.starts_with("proven") => (&|fleet| fleet.proof.is_some(), "proofs; see `rollups.proof`"),
        _ if name.starts_with("follower") => {
            (&|fleet| fleet.followers > 0, "followers; see `rollups.followers`")
        }
        _ if name.starts_with("rollup_call_") => (
            &|fleet| fleet.application.is_some(),
            "contracts of its own on rollups; see `rollups.demand.application`",
        ),
        "sequencer_contention_share" => (
            &|fleet| fleet.execution.algorithm != Algorithm::Serial,
            "parallel execution; see `rollups.execution.algorithm`",
        ),
        _ if name.starts_with("journey") => (
            &|fleet| {
                !fleet.travellers.is_empty()
                    || models
                        .iter()
                        .flat_map(|model| &model.economy)
                        .any(|economy| !economy.travellers.is_empty())
            },
            "travellers; see `rollups.travellers`",
        ),
        "swap_cost_share" => {
            (&|fleet| fleet.demand.trade.is_some(), "sizes of swaps; see `rollups.demand.trade`")
        }
        "spam_share" => (
            &|fleet| fleet.demand.trade.is_some_and(|trade| trade.searchers > 0),
            "searchers; see `rollups.market.searchers`",
        ),
        "action_cost_gwei" | "action_slippage_cost_gwei" => (
            &|fleet| !trades(fleet) || fleet.worth_milli_eth().is_some(),
            "worth for its tokens; set `rollups.costs.worth_eth`",
        ),
        _ => return None,
    };
    (!fleets.into_iter().any(has)).then_some(lacks)
}

/// Whether a word of a metric's name may be left out.
pub(crate) fn is_unsaid(word: &str) -> bool {
    UNSAID.contains(&word) || word == "gwei"
}

/// The names of the first 50 metrics. Later ones are not added, because the length is part of the type: use
/// `observe::metrics::REGISTRY`.
pub const METRICS: [&str; 50] = *NAMES.first_chunk().expect("released metrics stay");

/// Parts of names that may be left out.
pub const UNSAID: [&str; 3] = ["ms", "bps", "share"];

/// The distinguishing words of a name, regardless of their order.
fn words(name: &str) -> Vec<String> {
    let lower = name.to_lowercase();
    let mut words: Vec<String> = lower
        .split(['_', ' ', '-'])
        .filter(|word| !word.is_empty() && !is_unsaid(word))
        .map(str::to_owned)
        .collect();
    words.cold_sort();
    words
}

/// The built-in metric that a user means by `p95_final`: word order and unit suffixes do not matter.
///
/// # Errors
/// No metric matches; the message names those that exist.
pub fn named(name: &str) -> Result<&'static str, String> {
    named_among(name, &[])
}

/// The result of [`named`] without the search for a similar name, which is slow.
pub(super) fn built_in(name: &str) -> Option<&'static str> {
    static WORDS: LazyLock<Vec<Vec<String>>> =
        LazyLock::new(|| NAMES.iter().map(|metric| words(metric)).collect());
    let wanted = words(name);
    let exact = NAMES.iter().position(|metric| *metric == name);
    Some(NAMES[exact.or_else(|| WORDS.iter().position(|metric_words| *metric_words == wanted))?])
}

/// Like [`named`], among the built-in metrics and the `defined` ones.
///
/// # Errors
/// As [`named`], or the name fits two defined metrics.
pub fn named_among(name: &str, defined: &[MetricDefinition]) -> Result<&'static str, String> {
    let defined_names: Vec<&'static str> =
        defined.iter().map(|definition| interned(&definition.name)).collect();
    let (names, wanted) = ([NAMES, &defined_names].concat(), words(name));
    let alike: Vec<&str> = names.iter().copied().filter(|metric| words(metric) == wanted).collect();
    match (alike.iter().find(|metric| **metric == name), &alike[..]) {
        (None, [first, second, ..]) if defined_names.contains(first) => {
            Err(format!("`{name}` could be `{first}` or `{second}`"))
        }
        (Some(metric), _) | (None, [metric, ..]) => Ok(metric),
        (None, []) => {
            let keys: Vec<String> = names.iter().map(|metric| words(metric).join(" ")).collect();
            let near =
                closest(&wanted.join(" "), &keys).and_then(|near| keys.iter().position(|key| *key == near));
            Err(match near.filter(|_| !wanted.is_empty()) {
                Some(near) => format!("there is no metric `{name}`; did you mean `{}`?", names[near]),
                None => format!("there is no metric `{name}`. All of them: {}", names.join(", ")),
            })
        }
    }
}

/// A copy of a text that lasts until the process ends, because released types hold a metric's name as `&'static str`. Equal
/// texts share one copy.
pub(crate) fn interned(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    texts.get(text).copied().unwrap_or_else(|| {
        let copy = &*text.to_owned().leak();
        texts.insert(copy);
        copy
    })
}

/// The metric that a scenario names, if it does.
///
/// # Errors
/// The name is not a metric.
pub fn of(tree: &Node, sources: &Sources) -> Result<Option<&'static str>, ScenarioError> {
    let Some(node) = tree.get("answer") else { return Ok(None) };
    let refuse = |problem: String| Err(ScenarioError::at(sources, node.span, "answer", problem));
    match &node.value {
        Value::Null => Ok(None),
        Value::Text(name) => {
            named_among(name, &super::sections::metrics::resolve(tree, sources)?).map(Some).or_else(refuse)
        }
        _ => refuse(format!("found {}, expected the name of a metric in quotes", node.describe())),
    }
}
