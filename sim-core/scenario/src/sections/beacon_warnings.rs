//! The keys of [`super::beacon`] that the rest of a model leaves with little or no effect.

use super::execution::Executor;
use super::rollups::machines;
use super::steps;
use crate::resolve::Context;
use crate::warnings::{CheckedChain, if_minor, if_written};
use sim_model::chain::blob::{BlobPlan, COLUMNS, Sampling};
use sim_model::consensus::beacon::{AttestationsPlan, EpochsPlan, PublicationTime};
use sim_model::execution::profile::has_fixed_cost;
use sim_model::workload::params::WorkloadPlan;

pub(super) fn warnings(context: &Context<'_>, subject: CheckedChain<'_>) {
    let CheckedChain { model, chain, .. } = subject;
    let executor = Executor::of_chain(subject);
    let position = chain.path.sidecars.iter().position(|sidecar| sidecar.rule.from.are_provers());
    let prover = format!("chain.sidecars.{}.prover", position.unwrap_or(chain.path.sidecars.len()));
    let paths = ["chain.builders.builder", "chain.builders.relay", prover.as_str()];
    for (path, (count, machines)) in
        paths.into_iter().zip(chain.services()).filter(|(_, (count, _))| *count > 0)
    {
        machines::unused_regions(context, path, &machines, count);
        // These machines also import blocks and verify attestations.
        let has_other_work =
            chain.epochs().is_some() || model.nodes.runs(&chain.execution.profile, has_fixed_cost);
        if matches!(chain.workload, WorkloadPlan::Empty | WorkloadPlan::Opaque(_)) && !has_other_work {
            for key in ["cores", "speed"] {
                if_minor(context, &format!("{path}.{key}"), "no transaction is executed");
            }
        } else if chain.epochs().is_none() && !executor.uses_cores(model) {
            if_minor(context, &format!("{path}.cores"), "Serial uses one core");
        } else if chain.epochs().is_none() {
            let is_root_pipelined = steps::pipelines_root(&chain.execution, &chain.state);
            steps::warn_of_machines(context, "chain.steps", &chain.path.steps, path, is_root_pipelined);
        }
    }
    let Some(beacon) = chain.beacon.as_ref() else { return };
    if beacon.publication.as_ref().is_some_and(|publication| publication.share_ppm == 0) {
        for key in ["at", "margin", "per_mb", "per_blob"]
            .into_iter()
            .chain(beacon.replayed().is_none().then_some("slots"))
        {
            if_written(
                context,
                &format!("chain.publication.{key}"),
                "`chain.publication.share` is 0, so no proposer waits",
            );
        }
    }
    let why = match beacon.publication.as_ref().map(|publication| &publication.time) {
        Some(PublicationTime::Latest { .. }) => Some("`margin` does not depend on the blobs"),
        Some(PublicationTime::Replayed(table)) if table.sets_blobs => {
            Some("blocks have the blobs with which the table's times were measured")
        }
        _ if chain.blobs.is_none() => Some("the chain takes no blobs"),
        _ => chain.consensus.clock().payload.map(|_| "under ePBS, the blobs come with the payload"),
    };
    why.into_iter().for_each(|why| if_written(context, "chain.publication.per_blob", why));
    let speed = format!("{prover}.speed");
    if context.written(&speed) {
        context.warn(&speed, "proving takes the sidecar's `delay`, whatever the prover's speed");
    }
    let keeps_half = |blobs: &BlobPlan| matches!(blobs.sampling, Sampling::Columns(kept) if 2 * u64::from(kept) >= COLUMNS);
    if beacon.blob_pool.is_some() && chain.blobs.as_ref().is_none_or(keeps_half) {
        let why = "every node keeps at least half of the columns, so it fetches whole blobs; lower `chain.blobs.columns`";
        if_written(context, "chain.blob_pool.providers", why);
    }
    if let Some(epochs) = &beacon.epochs {
        short_run(context, epochs, model.last_slot_of(chain));
        let aggregators = epochs.attestations.aggregator_hardware.as_ref();
        if model.nodes.drawn_classes().all(|class| Some(&class.name) == aggregators) {
            if_minor(context, "chain.attestations.aggregator_hardware", "all validators have this hardware");
        }
    }
    if let Some((layout, epochs)) = chain.layout().zip(beacon.epochs.as_ref()) {
        let fewest = AttestationsPlan { subnets_per_node: 1, ..epochs.attestations.clone() };
        let key = "chain.attestations.subnets_per_node";
        if layout.subnets_per_node(&fewest, model.nodes.count) == layout.subnets && context.written(key) {
            context.warn(key, "with so few nodes or subnets, every node subscribes to all of them");
        }
    }
}

/// Warns about the keys of epochs that matter only after the `last_slot` that is measured.
fn short_run(context: &Context<'_>, epochs: &EpochsPlan, last_slot: u32) {
    /// The previous epoch must be more than `MIN_EPOCHS_TO_INACTIVITY_PENALTY`, which is four, after the final one.
    const FIRST_LEAKING_EPOCH: u32 = 6;
    let keys = [
        ("transition", 1, "the first epoch boundary"),
        ("first_block", 1, "the first epoch boundary"),
        ("inactivity_quotient", FIRST_LEAKING_EPOCH, "an inactivity leak could begin"),
    ];
    // A run that waits for finality goes on beyond the first boundary.
    let is_unreached = |epoch: u32| last_slot < epoch * epochs.slots && !(epoch == 1 && epochs.until_final);
    for (key, epoch, what) in keys.into_iter().filter(|(_, epoch, _)| is_unreached(*epoch)) {
        let why = format!(
            "the measured slots end before {what}; raise `run.blocks` until slot {} is measured, or lower `chain.epochs.slots`",
            epoch * epochs.slots
        );
        if_minor(context, &format!("chain.epochs.{key}"), &why);
    }
}
