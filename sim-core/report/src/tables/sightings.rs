//! `sightings.parquet`.

use super::columns::columns;
use sim_model::records::record::{RunRecord, Sighting, SlotRecord};

/// A subnet's columns in a slot.
pub(super) struct SightingRow<'a> {
    run: &'a RunRecord,
    record: &'a SlotRecord,
    subnet: usize,
}

pub(super) fn rows(records: &[RunRecord]) -> impl Iterator<Item = SightingRow<'_>> {
    let slots = records.iter().flat_map(|run| run.slots.iter().map(move |record| (run, record)));
    slots.flat_map(|(run, record)| {
        (0..record.sightings.len()).map(move |subnet| SightingRow { run, record, subnet })
    })
}

columns! {
    pub(super) fn columns for |r: &SightingRow<'a>| {
        let chain = r.record.chain, "-", "chain index";
        let slot = r.record.slot, "-", "slot";
        derived measured = r.run.measurement(r.record.chain as usize).contains(r.record.slot),
            "-", "neither in the warm-up nor after the last measured slot";
        let subnet = r.subnet as u64, "-", "subnet; it is the column's number if `chain.blobs.subnets` is 128";
        derived published_blobs = r.record.published_blobs, "-", "blobs published with the block";
        let first_seen_ns = r.record.sightings[r.subnet].seen_ns,
            "ns", "any observer had received the subnet's columns by gossip, after the slot's start; null: none did before it had computed them";
        let first_verified_ns = r.record.sightings[r.subnet].verified_ns,
            "ns", "any observer had received them and verified their proofs, after the slot's start; null as in `first_seen_ns`";
        let first_computed_ns = r.record.sightings[r.subnet].computed_ns,
            "ns", "any observer had computed them from its blobpool, after the slot's start; null: none did before it had received them";
    }

    fn read(run) {
        let at = run.slots.binary_search_by_key(&(chain, slot), |slot_record| (slot_record.chain, slot_record.slot));
        let slot_record = &mut run.slots[at.map_err(|_| "there is no such slot")?];
        if subnet != slot_record.sightings.len() as u64 {
            return Err("the subnets of a slot are not in order".into());
        }
        slot_record.sightings.push(Sighting { seen_ns: first_seen_ns, verified_ns: first_verified_ns, computed_ns: first_computed_ns });
    }
}
