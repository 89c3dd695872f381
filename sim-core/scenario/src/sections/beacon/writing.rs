//! A [`BeaconPlan`] in scenario syntax and in words.

use super::measured_per_blob_ns;
use crate::library::MAINNET;
use sim_model::consensus::beacon::{
    AttestationsPlan, BeaconPlan, BlobPoolPlan, DataColumnsPlan, PublicationPlan, PublicationTime,
};
use sim_model::keys::group::{GroupBuilder, choice, names, quantity, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::Duration;
use sim_model::keys::{Settings, thousands};
use sim_model::model::population::{region_name, written_scope};
use sim_model::model::{ChainModel, Model};

/// Adds the keys to a chain's section `chain`.
pub(crate) fn written(group: GroupBuilder, chain: &ChainModel, model: &Model) -> GroupBuilder {
    let none = BeaconPlan::default();
    let (beacon, is_epbs) =
        (chain.beacon.as_ref().unwrap_or(&none), chain.consensus.clock().payload.is_some());
    let has_table = beacon.replayed().is_some_and(|table| table.sets_blobs);
    let groups = [
        ("publication", beacon.publication.as_ref().map(|rules| publication(rules, model))),
        ("epochs", beacon.epochs.as_ref().map(Settings::written)),
        ("attestations", beacon.epochs.as_ref().map(|epochs| attestations(&epochs.attestations, is_epbs))),
        (
            "blob_pool",
            beacon.blob_pool.as_ref().map(|pool| blob_pool(pool, chain.consensus.interval_ns(), has_table)),
        ),
        ("data_columns", beacon.data_columns.as_ref().map(|columns| data_columns(columns, model))),
        ("demand", beacon.demand.as_ref().map(|series| text(&series.name))),
    ];
    // A further chain would inherit what the first one has.
    let inherits =
        model.chains.first().is_some_and(|first| first.name != chain.name && first.beacon.is_some());
    groups.into_iter().fold(group, |group, (key, value)| {
        group.maybe(key, value.or_else(|| inherits.then(|| choice("None"))))
    })
}

fn time(ns: u64) -> Node {
    quantity(Duration(ns))
}

fn publication(publication: &PublicationPlan, model: &Model) -> Node {
    let rule = match &publication.time {
        PublicationTime::Measured { relayed, .. } => {
            GroupBuilder::default().with("slots", text(&relayed.name))
        }
        PublicationTime::Drawn(_) => GroupBuilder::default().with("slots", text(MAINNET)),
        PublicationTime::Replayed(table) => GroupBuilder::default().with("slots", text(&table.name)),
        PublicationTime::At { ns } => GroupBuilder::default().with("at", time(*ns)),
        PublicationTime::Latest { margin_ns, per_mb_ns } => {
            GroupBuilder::default().with("margin", time(*margin_ns)).with("per_mb", time(*per_mb_ns))
        }
    };
    let region = publication.region.map(|region| text(&region_name(&model.network.latency, region.into())));
    rule.and(Some(publication.written()))
        .only_if("per_blob", publication.per_blob_ns != measured_per_blob_ns(&publication.time))
        .maybe("region", region)
        .node()
}

fn attestations(attestations: &AttestationsPlan, is_epbs: bool) -> Node {
    let clients = attestations.clients.iter().map(|client| (client.name.clone(), whole(client.weight)));
    GroupBuilder::of(attestations)
        .only_if("in_block", !is_epbs)
        .with("clients", if attestations.clients.is_empty() { choice("None") } else { names(clients) })
        .node()
}

/// If it `has_table`, the blobs are those of `chain.publication.slots`.
fn blob_pool(pool: &BlobPoolPlan, slot_ns: u64, has_table: bool) -> Node {
    // Only a default can be longer than the slot, and it would be refused if it were written.
    let age = |at: usize| (pool.ages_ns[at] <= slot_ns).then(|| time(pool.ages_ns[at]));
    GroupBuilder::of(pool)
        .maybe("blobs", pool.blobs.as_ref().filter(|_| !has_table).map(|blobs| text(&blobs.name)))
        .maybe("min_age", age(0))
        .maybe("max_age", age(1))
        .node()
}

fn data_columns(columns: &DataColumnsPlan, model: &Model) -> Node {
    GroupBuilder::of(columns)
        .maybe("observers", columns.observers.map(|scope| written_scope(scope, model)))
        .node()
}

/// The mechanisms in words, each after a semicolon.
pub(crate) fn described(beacon: &BeaconPlan) -> String {
    let clauses = [
        beacon.publication.as_ref().map(|publication| match &publication.time {
            PublicationTime::Measured { relayed, .. } => {
                format!("publication times from \"{}\"", relayed.name)
            }
            PublicationTime::Drawn(_) => {
                "publication times drawn with the blobs of mainnet's slots".to_owned()
            }
            PublicationTime::Replayed(table) => format!("the slots of \"{}\"", table.name),
            PublicationTime::At { ns } => format!("blocks signed at {}", Duration(*ns)),
            PublicationTime::Latest { margin_ns, .. } => {
                format!("latest safe publication with a margin of {}", Duration(*margin_ns))
            }
        }),
        beacon.epochs.as_ref().map(|epochs| {
            format!(
                "{} validators in epochs of {} slots",
                thousands(epochs.attestations.validators.into()),
                epochs.slots
            )
        }),
        beacon.blob_pool.as_ref().map(|pool| {
            if pool.providers_ppm < 1_000_000 { "a sparse blobpool" } else { "a blobpool" }.to_owned()
        }),
        beacon.provers.as_ref().map(|provers| format!("{} provers", provers.count)),
    ];
    clauses.into_iter().flatten().map(|clause| format!("; {clause}")).collect()
}
