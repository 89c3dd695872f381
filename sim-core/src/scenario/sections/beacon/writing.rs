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
pub(in crate::scenario) fn written(group: Group, chain: &ChainModel, plan: &Model) -> Group {
    let none = BeaconPlan::default();
    let (own, is_epbs) = (chain.beacon.as_ref().unwrap_or(&none), chain.consensus.clock().payload.is_some());
    let has_table = own.replayed().is_some_and(|own| own.sets_blobs);
    let groups = [
        ("publication", own.publication.as_ref().map(|own| publication(own, plan))),
        ("relays", own.relays.as_ref().map(|own| relays(own, chain, plan))),
        ("epochs", own.epochs.as_ref().map(epochs)),
        ("attestations", own.epochs.as_ref().map(|own| attestations(&own.attestations, is_epbs))),
        (
            "blob_pool",
            own.blob_pool.as_ref().map(|own| blob_pool(own, chain.consensus.interval_ns(), has_table)),
        ),
        ("data_columns", own.data_columns.as_ref().map(|own| data_columns(own, plan))),
        ("proofs", own.proofs.as_ref().map(|own| proofs(own, &chain.name, plan))),
        ("demand", own.demand.as_ref().map(|own| text(&own.name))),
    ];
    // A further chain would inherit what the first one has.
    let inherits =
        plan.chains.first().is_some_and(|first| first.name != chain.name && first.beacon.is_some());
    groups.into_iter().fold(group, |group, (key, value)| {
        group.maybe(key, value.or_else(|| inherits.then(|| choice("None"))))
    })
}

fn time(ns: u64) -> Node {
    quantity(Duration(ns))
}

fn publication(own: &PublicationPlan, plan: &Model) -> Node {
    let rule = match &own.time {
        PublicationTime::Measured { relayed, .. } => Group::default().with("measured", text(&relayed.name)),
        PublicationTime::Drawn(_) => Group::default().with("slots", text(MAINNET)),
        PublicationTime::Replayed(table) => Group::default().with("slots", text(&table.name)),
        PublicationTime::At { ns } => Group::default().with("at", time(*ns)),
        PublicationTime::Latest { margin_ns, per_mb_ns } => {
            Group::default().with("margin", time(*margin_ns)).with("per_mb", time(*per_mb_ns))
        }
    };
    let region = own.region.map(|region| text(&region_name(&plan.network.latency, region.into())));
    let usual_ns = if let PublicationTime::Drawn(slots) = &own.time { slots.per_blob_ns } else { 0 };
    rule.maybe("per_blob", (own.per_blob_ns != usual_ns).then(|| time(own.per_blob_ns)))
        .with("share", real(own.share_ppm))
        .with("missed", real(own.missed_ppm))
        .maybe("region", region)
        .node()
}

fn relays(own: &RelaysPlan, model: &ChainModel, plan: &Model) -> Node {
    let (chain, slot_ns) =
        (model.name.as_str(), model.consensus.interval_ns().max(model.consensus.clock().attest_by_ns));
    Group::default()
        .with("share", real(own.share_ppm))
        .maybe("count", (own.count > 0).then(|| whole(own.count)))
        .with("builders", whole(own.builders))
        .maybe("relay", machines::written(&own.relay, (chain, "relay"), &plan.network.latency))
        .maybe("builder", machines::written(&own.builder, (chain, "builder"), &plan.network.latency))
        .maybe("private", model.workload.users().map(|_| real(own.private_ppm)))
        .maybe("cutoff", (own.count > 0).then(|| time(own.cutoff_ns.unwrap_or(slot_ns))))
        .node()
}

fn epochs(own: &EpochsPlan) -> Node {
    Group::default()
        .with("slots", whole(own.slots))
        .with("transition", time(own.transition_ns))
        .with("first_block", time(own.first_block_ns))
        .with("until_final", flag(own.until_final))
        .maybe("adversary", (!is_adversary_ppm(&own.adversary_ppm)).then(|| real(own.adversary_ppm)))
        .maybe(
            "inactivity_quotient",
            (!is_inactivity_quotient(&own.inactivity_quotient)).then(|| whole(own.inactivity_quotient)),
        )
        .node()
}

fn attestations(own: &AttestationsPlan, is_epbs: bool) -> Node {
    let clients = own.clients.iter().map(|client| (client.name.clone(), whole(client.weight)));
    Group::default()
        .with("validators", whole(own.validators))
        .with("aggregators", whole(own.aggregators))
        .maybe("aggregator_hardware", own.aggregator_hardware.as_deref().map(text))
        .with("subnets_per_node", whole(own.subnets_per_node))
        .with("verify", time(own.verify_ns))
        .with("verify_aggregate", time(own.verify_aggregate_ns))
        .with("aggregation", time(own.aggregation_ns))
        .with("import", time(own.import_ns))
        .with("import_p90", quantity(Factor(own.import_p90_ppm)))
        .with("clients", if own.clients.is_empty() { choice("None") } else { names(clients) })
        .with("signing", time(own.signing_ns))
        .with("waiting", real(own.waiting_ppm))
        .maybe("in_block", (!is_epbs).then(|| quantity(Size(own.block_bytes))))
        .with("bundle", quantity(Size(own.bundle_bytes)))
        .node()
}

/// If it `has_table`, the blobs are those of `chain.publication.slots`.
fn blob_pool(own: &BlobPoolPlan, slot_ns: u64, has_table: bool) -> Node {
    // Only a default can be longer than the slot, and it would be refused if it were written.
    let age = |at: usize| (own.ages_ns[at] <= slot_ns).then(|| time(own.ages_ns[at]));
    Group::default()
        .maybe("blobs", own.blobs.as_ref().filter(|_| !has_table).map(|blobs| text(&blobs.name)))
        .with("per_transaction", whole(own.per_transaction))
        .with("private", real(own.private_ppm))
        .with("providers", real(own.providers_ppm))
        .with("cells", flag(own.cells))
        .maybe("min_age", age(0))
        .maybe("max_age", age(1))
        .node()
}

fn data_columns(own: &DataColumnsPlan, plan: &Model) -> Node {
    Group::default()
        .with("smallest_stake_eth", whole(own.smallest_stake_eth))
        .with("verify", time(own.verify_ns))
        .with("verify_cell", time(own.verify_cell_ns))
        .with("extend", time(own.extend_ns))
        .with("reconstruct", time(own.reconstruct_ns))
        .maybe("observers", own.observers.map(|of| written_scope(of, plan)))
        .node()
}

fn proofs(own: &ProofsPlan, chain: &str, plan: &Model) -> Node {
    Group::default()
        .with("provers", whole(own.provers))
        .maybe("prover", machines::written(&own.prover, (chain, "prover"), &plan.network.latency))
        .with("needed", whole(own.needed))
        .with("delay", time(own.delay_ns))
        .with("per_mgas", time(own.per_mgas_ns))
        .with("size", quantity(Size(own.bytes)))
        .with("verify", time(own.verify_ns))
        .node()
}

/// The mechanisms in words, each after a semicolon.
pub(in crate::scenario) fn described(plan: &BeaconPlan) -> String {
    let clauses = [
        plan.publication.as_ref().map(|own| match &own.time {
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
        plan.relays.as_ref().map(|own| match plan.replayed() {
            Some(table) if table.rows.iter().any(|row| row.is_relayed.is_some()) => {
                "its relayed blocks from builders".to_owned()
            }
            _ => format!("{} of the blocks from builders", Share(own.share_ppm)),
        }),
        plan.epochs.as_ref().map(|own| {
            format!(
                "{} validators in epochs of {} slots",
                thousands(own.attestations.validators.into()),
                own.slots
            )
        }),
        plan.blob_pool.as_ref().map(|own| {
            if own.providers_ppm < 1_000_000 { "a sparse blobpool" } else { "a blobpool" }.to_owned()
        }),
        plan.proofs
            .as_ref()
            .map(|own| format!("{} of {} proofs of {} needed", own.needed, own.provers, Size(own.bytes))),
    ];
    clauses.into_iter().flatten().map(|clause| format!("; {clause}")).collect()
}
