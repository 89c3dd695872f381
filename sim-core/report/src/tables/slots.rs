//! `slots.parquet`.

use super::columns::columns;
use sim_model::records::record::{RunRecord, SlotRecord};

/// A slot and the run it belongs to.
pub struct SlotRow<'a> {
    run: &'a RunRecord,
    record: &'a SlotRecord,
}

/// All slots of all arms.
pub fn rows(records: &[RunRecord]) -> impl Iterator<Item = SlotRow<'_>> {
    records.iter().flat_map(|run| run.slots.iter().map(move |record| SlotRow { run, record }))
}

columns! {
    /// Columns of `slots.parquet`.
    pub fn columns for |r: &SlotRow<'a>| {
        field chain, "-", "chain index";
        field slot, "-", "slot";
        derived measured = r.run.measurement(r.record.chain as usize).contains(r.record.slot),
            "-", "neither in the warm-up nor after the last measured slot";
        field builder, "-", "node that built the block or its payload; null: the proposer";
        field relay, "-", "node that was to publish the block; null: the proposer";
        field signed_ns, "ns", "the proposer signed the block, after the slot's start; null: it did not";
        field attestations, "-", "attestations due; null: no epochs";
        field included,
            "-", "those that the canonical chain includes with the right target, or that its next block could; null: not measured, and no block follows";
        let attested_p50_ns = r.record.attested_ns[0],
            "ns", "a member of its subnet had verified an attestation, after the slot's start: median";
        let attested_p67_ns = r.record.attested_ns[1], "ns", "the same for two thirds of the deliveries";
        let attested_p95_ns = r.record.attested_ns[2], "ns", "the same for 95 % of the deliveries";
        field aggregated_ns, "ns", "aggregates were published, after the slot's start: median";
        let quorum_p50_ns = r.record.quorum_ns[0],
            "ns", "half of the nodes had verified aggregates with two thirds of the attestations, after the slot's start";
        let quorum_p95_ns = r.record.quorum_ns[1], "ns", "the same for 95 % of the nodes";
        field epochs_since_justification,
            "-", "the slot's epoch minus that of the canonical chain's justified checkpoint";
        field epochs_since_finality, "-", "the slot's epoch minus that of its finalised checkpoint";
        let columns_p50_ns = r.record.columns_ns[0],
            "ns", "half of the nodes had their columns of the block's blobs, after the slot's start";
        let columns_p95_ns = r.record.columns_ns[1], "ns", "the same for 95 % of the nodes";
        field pool_lookups, "-", "nodes that looked for the block's blobs in their blobpool";
        field pool_misses, "-", "those that did not find all";
        let proofs_p50_ns = r.record.proofs_ns[0],
            "ns", "half of the nodes had verified the proofs that they need, or all if they need none, after the slot's start";
        let proofs_p95_ns = r.record.proofs_ns[1], "ns", "the same for 95 % of the nodes";
        field published_blobs,
            "-", "blobs published with the block, in time or not; null: no block, or no blob market";
        field effective_balance_gwei,
            "gwei", "effective balance of all validators on the canonical chain, which the inactivity leak lowers; null: no epochs";
        let confirmed_p50_ns = r.record.confirmed_ns[0],
            "ns", "the block was confirmed by the fast confirmation rule, or final, at half of the nodes, after the slot's start";
        let confirmed_p95_ns = r.record.confirmed_ns[1], "ns", "the same for 95 % of the nodes";
        derived first_column_ns = r.record.seen_ns(1),
            "ns", "any of `chain.data_columns.observers` had received a column by gossip, after the slot's start; see `sightings`";
        derived half_columns_ns = r.record.seen_ns(500), "ns", "the same for half of the columns";
        derived last_column_ns = r.record.seen_ns(1_000), "ns", "the same for all columns";
    }

    fn read(run) {
        let record = SlotRecord {
            attested_ns: [attested_p50_ns, attested_p67_ns, attested_p95_ns],
            quorum_ns: [quorum_p50_ns, quorum_p95_ns],
            columns_ns: [columns_p50_ns, columns_p95_ns],
            confirmed_ns: [confirmed_p50_ns, confirmed_p95_ns],
            proofs_ns: [proofs_p50_ns, proofs_p95_ns],
            sightings: Vec::new(),
        };
        run.slots.push(record);
    }
}
