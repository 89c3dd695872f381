//! `chain.data_columns`: the keys, and how they are resolved.

use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::interventions::{ScopeSpec, selector};
use crate::warnings::if_written;
use sim_model::chain::blob::{BlobPlan, Sampling};
use sim_model::consensus::beacon::DataColumnsPlan;
use sim_model::keys::{Keys, SpecOf};
use sim_model::model::Model;
use sim_model::model::population::{Population, written_scope};
use std::cell::LazyCell;

/// Custody by stake, and the work on the columns of blobs (PeerDAS). Times are those of c-kzg on the reference core.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct DataColumnsSpec {
    #[key(flatten)]
    keys: SpecOf<DataColumnsPlan>,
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
    let mut keys = spec.keys.clone();
    if ["chain.blobs.supernodes", "chain.blobs.columns"].iter().any(|key| context.tree.find(key).is_some()) {
        keys.smallest_stake_eth.get_or_insert(0);
    }
    context.settings("chain.data_columns", &keys).map(Some)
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
