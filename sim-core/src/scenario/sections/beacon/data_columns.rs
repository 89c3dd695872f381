//! `chain.data_columns`: the keys, and how they are resolved.

use super::{Keys, MINUTE_NS};
use crate::scenario::error::ScenarioError;
use crate::scenario::model::Model;
use crate::scenario::plan::{BlobPlan, DataColumnsPlan, Sampling};
use crate::scenario::population::Population;
use crate::scenario::resolve::Context;
use crate::scenario::sections::interventions::{ScopeSpec, selector, written_scope};
use crate::scenario::units::Duration;
use crate::scenario::warnings::if_written;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cell::LazyCell;

/// Custody by stake, and the work on the columns of blobs (PeerDAS). Times are those of c-kzg on the reference core.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DataColumnsSpec {
    /// The stake that the smallest staker stands for, in ETH. Every node keeps at least one column per 32 ETH, so with 256, a node
    /// with 16 times the smallest stake keeps all 128. Allowed: 0 to 4,096. Default: 256, assumed; 0, which turns the rule off,
    /// if `chain.blobs.supernodes` or `chain.blobs.columns` is set.
    pub smallest_stake_eth: Option<u64>,
    /// Time to verify a column, apart from its cells. Allowed: 0 to 1 min. Default: "3.7 ms".
    pub verify: Option<Duration>,
    /// Further time for each of its cells, one per blob. Allowed: 0 to 1 min. Default: "450 us".
    pub verify_cell: Option<Duration>,
    /// Time to compute the cells of a blob from the blobpool. Allowed: 0 to 1 min. Default: "7 ms".
    pub extend: Option<Duration>,
    /// Time to recover the cells and proofs of a blob from half of the columns. Allowed: 0 to 1 min. Default: "340 ms".
    pub reconstruct: Option<Duration>,
    /// The nodes whose first sightings of columns the table `sightings` holds, selected as by `interventions.change.of`. They behave
    /// like other nodes. Default: none.
    pub observers: Option<ScopeSpec>,
}

pub(super) fn resolve(
    context: &Context<'_>,
    spec: &DataColumnsSpec,
    blobs: Option<&BlobPlan>,
) -> Result<Option<DataColumnsPlan>, ScenarioError> {
    if blobs.is_none_or(|blobs| blobs.sampling == Sampling::Full) {
        if_written(context, "chain.data_columns", "the chain has no blobs in columns; see `chain.blobs`");
        return Ok(None);
    }
    let keys = Keys::of(context, "chain.data_columns");
    let has_own_custody =
        ["chain.blobs.supernodes", "chain.blobs.columns"].iter().any(|key| context.tree.find(key).is_some());
    let usual_eth = if has_own_custody { 0 } else { 256 };
    Ok(Some(DataColumnsPlan {
        smallest_stake_eth: keys
            .count("smallest_stake_eth", spec.smallest_stake_eth, usual_eth, (0, 4_096))?
            .into(),
        verify_ns: keys.time("verify", spec.verify, 3_700_000, MINUTE_NS)?,
        verify_cell_ns: keys.time("verify_cell", spec.verify_cell, 450_000, MINUTE_NS)?,
        extend_ns: keys.time("extend", spec.extend, 7_000_000, MINUTE_NS)?,
        reconstruct_ns: keys.time("reconstruct", spec.reconstruct, 340_000_000, MINUTE_NS)?,
        observers: None,
    }))
}

/// Gives the chain at `index` its observers, if it has columns.
pub(super) fn add_observers(
    context: &Context<'_>,
    scope: &ScopeSpec,
    model: &mut Model,
    index: usize,
) -> Result<(), ScenarioError> {
    const KEY: &str = "chain.data_columns.observers";
    if model.chains[index].beacon.as_ref().is_none_or(|beacon| beacon.data_columns.is_none()) {
        return Ok(());
    }
    let observers = {
        let population = LazyCell::new(|| Population::of(model));
        let observers = selector::resolve(context, KEY, scope, model, &population)?;
        if !population.select(observers).contains(&true) {
            context.warn(KEY, format!("{} selects no node", written_scope(observers, model).to_ron()));
        }
        observers
    };
    model.chains[index]
        .beacon
        .iter_mut()
        .flat_map(|beacon| &mut beacon.data_columns)
        .for_each(|columns| columns.observers = Some(observers));
    Ok(())
}
