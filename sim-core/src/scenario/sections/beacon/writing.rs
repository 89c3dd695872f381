//! A [`BeaconPlan`] in scenario syntax and in words.

use crate::consensus::beacon::{is_adversary_ppm, is_inactivity_quotient};
use crate::scenario::library::MAINNET;
use crate::scenario::model::{ChainModel, Model};
use crate::scenario::plan::{
    AttestationsPlan, BeaconPlan, BlobPoolPlan, DataColumnsPlan, EpochsPlan, ProofsPlan, PublicationPlan,
    PublicationTime, RelaysPlan,
};
use crate::scenario::resolve::thousands;
use crate::scenario::sections::interventions::written_scope;
use crate::scenario::sections::nodes::region_name;
use crate::scenario::sections::rollups::machines;
use crate::scenario::tree::Node;
use crate::scenario::units::{Duration, Factor, Share, Size};
use crate::scenario::written::group::{Group, choice, flag, names, quantity, real, text, whole};

/// Adds the keys to a chain's section `chain`.
pub(in crate::scenario) fn written(group: Group, chain: &ChainModel, model: &Model) -> Group {
    let none = BeaconPlan::default();
    let (beacon, is_epbs) =
        (chain.beacon.as_ref().unwrap_or(&none), chain.consensus.clock().payload.is_some());
    let has_table = beacon.replayed().is_some_and(|table| table.sets_blobs);
    let groups = [
        ("publication", beacon.publication.as_ref().map(|rules| publication(rules, model))),
        ("relays", beacon.relays.as_ref().map(|rules| relays(rules, chain, model))),
        ("epochs", beacon.epochs.as_ref().map(epochs)),
        ("attestations", beacon.epochs.as_ref().map(|epochs| attestations(&epochs.attestations, is_epbs))),
        (
            "blob_pool",
            beacon.blob_pool.as_ref().map(|pool| blob_pool(pool, chain.consensus.interval_ns(), has_table)),
        ),
        ("data_columns", beacon.data_columns.as_ref().map(|columns| data_columns(columns, model))),
        ("proofs", beacon.proofs.as_ref().map(|rules| proofs(rules, &chain.name, model))),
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
        PublicationTime::Measured { relayed, .. } => Group::default().with("measured", text(&relayed.name)),
        PublicationTime::Drawn(_) => Group::default().with("slots", text(MAINNET)),
        PublicationTime::Replayed(table) => Group::default().with("slots", text(&table.name)),
        PublicationTime::At { ns } => Group::default().with("at", time(*ns)),
        PublicationTime::Latest { margin_ns, per_mb_ns } => {
            Group::default().with("margin", time(*margin_ns)).with("per_mb", time(*per_mb_ns))
        }
    };
    let region = publication.region.map(|region| text(&region_name(&model.network.latency, region.into())));
    let usual_ns = if let PublicationTime::Drawn(slots) = &publication.time { slots.per_blob_ns } else { 0 };
    rule.maybe("per_blob", (publication.per_blob_ns != usual_ns).then(|| time(publication.per_blob_ns)))
        .with("share", real(publication.share_ppm))
        .with("missed", real(publication.missed_ppm))
        .maybe("region", region)
        .node()
}

fn relays(relays: &RelaysPlan, chain: &ChainModel, model: &Model) -> Node {
    let (name, slot_ns) =
        (chain.name.as_str(), chain.consensus.interval_ns().max(chain.consensus.clock().attest_by_ns));
    Group::default()
        .with("share", real(relays.share_ppm))
        .maybe("count", (relays.count > 0).then(|| whole(relays.count)))
        .with("builders", whole(relays.builders))
        .maybe("relay", machines::written(&relays.relay, (name, "relay"), &model.network.latency))
        .maybe("builder", machines::written(&relays.builder, (name, "builder"), &model.network.latency))
        .maybe("private", chain.workload.users().map(|_| real(relays.private_ppm)))
        .maybe("cutoff", (relays.count > 0).then(|| time(relays.cutoff_ns.unwrap_or(slot_ns))))
        .node()
}

fn epochs(epochs: &EpochsPlan) -> Node {
    Group::default()
        .with("slots", whole(epochs.slots))
        .with("transition", time(epochs.transition_ns))
        .with("first_block", time(epochs.first_block_ns))
        .with("until_final", flag(epochs.until_final))
        .maybe("adversary", (!is_adversary_ppm(&epochs.adversary_ppm)).then(|| real(epochs.adversary_ppm)))
        .maybe(
            "inactivity_quotient",
            (!is_inactivity_quotient(&epochs.inactivity_quotient)).then(|| whole(epochs.inactivity_quotient)),
        )
        .node()
}

fn attestations(attestations: &AttestationsPlan, is_epbs: bool) -> Node {
    let clients = attestations.clients.iter().map(|client| (client.name.clone(), whole(client.weight)));
    Group::default()
        .with("validators", whole(attestations.validators))
        .with("aggregators", whole(attestations.aggregators))
        .maybe("aggregator_hardware", attestations.aggregator_hardware.as_deref().map(text))
        .with("subnets_per_node", whole(attestations.subnets_per_node))
        .with("verify", time(attestations.verify_ns))
        .with("verify_aggregate", time(attestations.verify_aggregate_ns))
        .with("aggregation", time(attestations.aggregation_ns))
        .with("import", time(attestations.import_ns))
        .with("import_p90", quantity(Factor(attestations.import_p90_ppm)))
        .with("clients", if attestations.clients.is_empty() { choice("None") } else { names(clients) })
        .with("signing", time(attestations.signing_ns))
        .with("waiting", real(attestations.waiting_ppm))
        .maybe("in_block", (!is_epbs).then(|| quantity(Size(attestations.block_bytes))))
        .with("bundle", quantity(Size(attestations.bundle_bytes)))
        .node()
}

/// If it `has_table`, the blobs are those of `chain.publication.slots`.
fn blob_pool(pool: &BlobPoolPlan, slot_ns: u64, has_table: bool) -> Node {
    // Only a default can be longer than the slot, and it would be refused if it were written.
    let age = |at: usize| (pool.ages_ns[at] <= slot_ns).then(|| time(pool.ages_ns[at]));
    Group::default()
        .maybe("blobs", pool.blobs.as_ref().filter(|_| !has_table).map(|blobs| text(&blobs.name)))
        .with("per_transaction", whole(pool.per_transaction))
        .with("private", real(pool.private_ppm))
        .with("providers", real(pool.providers_ppm))
        .with("cells", flag(pool.cells))
        .maybe("min_age", age(0))
        .maybe("max_age", age(1))
        .node()
}

fn data_columns(columns: &DataColumnsPlan, model: &Model) -> Node {
    Group::default()
        .with("smallest_stake_eth", whole(columns.smallest_stake_eth))
        .with("verify", time(columns.verify_ns))
        .with("verify_cell", time(columns.verify_cell_ns))
        .with("extend", time(columns.extend_ns))
        .with("reconstruct", time(columns.reconstruct_ns))
        .maybe("observers", columns.observers.map(|scope| written_scope(scope, model)))
        .node()
}

fn proofs(proofs: &ProofsPlan, chain: &str, model: &Model) -> Node {
    Group::default()
        .with("provers", whole(proofs.provers))
        .maybe("prover", machines::written(&proofs.prover, (chain, "prover"), &model.network.latency))
        .with("needed", whole(proofs.needed))
        .with("delay", time(proofs.delay_ns))
        .with("per_mgas", time(proofs.per_mgas_ns))
        .with("size", quantity(Size(proofs.bytes)))
        .with("verify", time(proofs.verify_ns))
        .node()
}

/// The mechanisms in words, each after a semicolon.
pub(in crate::scenario) fn described(beacon: &BeaconPlan) -> String {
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
        beacon.relays.as_ref().map(|relays| match beacon.replayed() {
            Some(table) if table.rows.iter().any(|row| row.is_relayed.is_some()) => {
                "its relayed blocks from builders".to_owned()
            }
            _ => format!("{} of the blocks from builders", Share(relays.share_ppm)),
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
        beacon.proofs.as_ref().map(|proofs| {
            format!("{} of {} proofs of {} needed", proofs.needed, proofs.provers, Size(proofs.bytes))
        }),
    ];
    clauses.into_iter().flatten().map(|clause| format!("; {clause}")).collect()
}
