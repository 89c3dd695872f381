//! `execution.state`, `execution.disk`, `execution.root` and `execution.conflicts`, of a chain or a fleet.

use super::execution::Executor;
use crate::execution::profile::follows_trie;
use crate::execution::state_model::KEY_BYTES;
use crate::scenario::error::ScenarioError;
use crate::scenario::model::{FleetModel, Model};
use crate::scenario::plan::{ConflictRule, Root, StateModel};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::units::{BitRate, Duration, Real, Share, Size};
use crate::scenario::warnings::if_written;
use crate::scenario::written::group::{Group, choice, quantity, real, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The size of a state and of its cache.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct StateSpec {
    /// Number of accounts and storage slots, at 220 bytes each with the trie. It does not grow during the run. Allowed: 1,000 to
    /// 1,000,000,000,000. Default: 1,900,000,000, as on mainnet in April 2026.
    pub keys: Option<u64>,
    /// Share of the keys that are accounts. Allowed: 0 to 1. Default: 0.2.
    pub accounts: Option<Share>,
    /// Number of storage tries of equal size that hold the slots. Allowed: 1 to 1,000,000,000. Default: 15,000 (fitted), which
    /// gives the depth of the tries that mainnet's blocks change; 12 for `Fill` of storage accesses or `Worst`, as deep as its largest.
    pub contracts: Option<u64>,
    /// Memory for cached keys and trie nodes, with the operating system's. Allowed: 0 to 1,000,000 GiB. Default: "4 GiB".
    pub cache: Option<Size>,
    /// Zipf exponent of the keys' popularity, from which the cache's hit rate follows; with 0, all keys are equally likely.
    /// Allowed: 0 to 2. Default: 1 (fitted); 0 for `Fill` of transfers, storage accesses or `Worst`.
    pub locality: Option<Real>,
}

/// The disk that holds a state. `execution.speed` scales it with the rest of the machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct DiskSpec {
    /// Latency of one read. Allowed: 0 to 100 ms. Default: "60 us", an NVMe drive.
    pub latency: Option<Duration>,
    /// The most reads per second, however many are in flight. Allowed: 100 to 1,000,000,000. Default: 600,000.
    pub iops: Option<u64>,
    /// Write bandwidth. Allowed: 100 kbit/s to 1000 Gbit/s. Default: "500 MB/s".
    pub write: Option<BitRate>,
    /// Number of executed but unwritten blocks at which the next one waits; with 1, executing and writing take turns. Allowed: 1
    /// to 1024. Default: 16.
    pub backlog: Option<u64>,
}

pub(super) const CACHE: &str = "execution.state.cache";
/// The keys that only a profile with costs of the trie reads.
const OF_THE_TRIE: [&str; 10] = [
    "execution.state.keys",
    "execution.state.accounts",
    "execution.state.contracts",
    CACHE,
    "execution.state.locality",
    "execution.disk.latency",
    "execution.disk.iops",
    "execution.disk.write",
    "execution.disk.backlog",
    "execution.root",
];

/// `outer` is the path of the group that has the key `execution`, with its dot.
pub(super) fn resolve(
    context: &Context<'_>,
    outer: &str,
    state: &StateSpec,
    disk: &DiskSpec,
    root: Option<Root>,
    conflicts: Option<ConflictRule>,
) -> Result<StateModel, ScenarioError> {
    let checked = |key: &str, value: Option<u64>, range: (u64, u64), show: fn(u64) -> String| {
        value.map(|value| context.between(&format!("{outer}execution.{key}"), value, range, show)).transpose()
    };
    let number = |ppm| Real(ppm).to_string();
    Ok(StateModel {
        keys: checked("state.keys", state.keys, (1_000, 1_000_000_000_000), thousands)?,
        account_ppm: checked("state.accounts", state.accounts.map(|share| share.0), (0, 1_000_000), number)?,
        contracts: checked("state.contracts", state.contracts, (1, 1_000_000_000), thousands)?,
        cache_bytes: checked("state.cache", state.cache.map(|size| size.0), (0, 1_000_000 << 30), |bytes| {
            Size(bytes).to_string()
        })?,
        locality_ppm: checked(
            "state.locality",
            state.locality.map(|exponent| exponent.0),
            (0, 2_000_000),
            number,
        )?,
        latency_ns: checked(
            "disk.latency",
            disk.latency.map(|duration| duration.0),
            (0, 100_000_000),
            |ns| Duration(ns).to_string(),
        )?,
        iops: checked("disk.iops", disk.iops, (100, 1_000_000_000), thousands)?,
        write_bps: checked(
            "disk.write",
            disk.write.map(|rate| rate.0),
            (100_000, 1_000_000_000_000),
            |bps| BitRate(bps).to_string(),
        )?,
        backlog: checked("disk.backlog", disk.backlog, (1, 1_024), thousands)?,
        root,
        conflicts,
        ..StateModel::default()
    })
}

/// Adds to a group `execution` the settings that differ from the `inherited` ones.
pub(super) fn written(group: Group, settings: &StateModel, inherited: &StateModel) -> Group {
    let new = |field: fn(&StateModel) -> Option<u64>| {
        field(settings).filter(|value| Some(*value) != field(inherited))
    };
    let state = [
        ("keys", new(|state| state.keys).map(whole)),
        ("accounts", new(|state| state.account_ppm).map(|ppm| quantity(Share(ppm)))),
        ("contracts", new(|state| state.contracts).map(whole)),
        ("cache", new(|state| state.cache_bytes).map(|bytes| quantity(Size(bytes)))),
        ("locality", new(|state| state.locality_ppm).map(real)),
    ];
    let disk = [
        ("latency", new(|state| state.latency_ns).map(|ns| quantity(Duration(ns)))),
        ("iops", new(|state| state.iops).map(whole)),
        ("write", new(|state| state.write_bps).map(|bps| quantity(BitRate(bps)))),
        ("backlog", new(|state| state.backlog).map(whole)),
    ];
    let inner = |keys: &[(&str, Option<_>)]| {
        let all = keys.iter().fold(Group::default(), |group, (key, value)| group.maybe(key, value.clone()));
        keys.iter().any(|(_, value)| value.is_some()).then(|| all.node())
    };
    let root = settings.root.filter(|_| settings.root != inherited.root);
    let conflicts = settings.conflicts.filter(|_| settings.conflicts != inherited.conflicts);
    group
        .maybe("state", inner(&state))
        .maybe("disk", inner(&disk))
        .maybe("root", root.map(|root| choice(&format!("{root:?}"))))
        .maybe("conflicts", conflicts.map(|conflicts| choice(&format!("{conflicts:?}"))))
}

/// The size of a state, its cache and its disk, in words.
pub(super) fn described(state: &StateModel) -> String {
    let store = state.store();
    let (keys, cache, latency) = (thousands(store.keys), Size(store.cache_bytes), Duration(store.latency_ns));
    let hits = state.cached_ppm.map(|ppm| format!(" with a hit rate of {}", Real(ppm))).unwrap_or_default();
    format!("; a state of {keys} keys, a cache of {cache}{hits}, and {latency} per read from the disk")
}

/// Whether a key has an effect on how a chain or a fleet executes.
pub(super) type IsUsed<'a> = &'a dyn Fn(Executor<'_>) -> bool;

/// Calls `needs` with each key, why it may have no effect, and a test for its use.
pub(super) fn needs(model: &Model, needs: &dyn Fn(&str, &str, IsUsed<'_>)) {
    let why = "the cost profile charges per key, whatever the state; those with \"trie\" in their names follow the trie";
    OF_THE_TRIE.into_iter().for_each(|key| needs(key, why, &|executor| executor.has(follows_trie)));
    needs("execution.conflicts", "only BlockStm waits for conflicts", &|executor| executor.speculates(model));
    needs("execution.state.locality", "`execution.cached` sets the hit rate", &|executor| {
        executor.state.cached_ppm.is_none()
    });
    let why = "the cache holds the whole state, so nothing is read from the disk";
    for key in ["execution.state.locality", "execution.disk.latency", "execution.disk.iops"] {
        needs(key, why, &|executor| executor.misses());
    }
}

/// Warns about a cache that was asked for and is larger than the states of all that use it.
pub(super) fn oversized_cache<'a>(
    context: &Context<'_>,
    path: &str,
    users: impl Iterator<Item = Executor<'a>>,
) {
    let largest = users
        .filter(|executor| executor.derives_hit_rate())
        .map(|executor| executor.state.store())
        .max_by_key(|store| store.keys);
    if let Some(store) =
        largest.filter(|store| context.written(path) && store.cache_bytes > store.keys * KEY_BYTES)
    {
        let (keys, gib) = (thousands(store.keys), (store.keys * KEY_BYTES) as f64 / f64::from(1 << 30));
        context.warn(
            path,
            format!(
                "the cache is larger than the state, whose {keys} keys take {gib:.2} GiB, so no read misses"
            ),
        );
    }
}

/// Warns about the keys of the fleet at a position.
pub(super) fn fleet_warnings(context: &Context<'_>, model: &Model, index: usize, fleet: &FleetModel) {
    let (executor, path) = (Executor::of(fleet), |key: &str| format!("rollups.{index}.{key}"));
    needs(model, &|key, why, is_used| {
        if !is_used(executor) {
            if_written(context, &path(key), why);
        }
    });
    oversized_cache(context, &path(CACHE), std::iter::once(executor));
}
