//! A table of slots in the chain that replays it: what it sets there, and which parts have no effect.

use crate::resolve::Context;
use crate::warnings::if_minor;
use sim_model::chain::schedule::ReplayedSlot;
use sim_model::consensus::beacon::{BeaconPlan, PublicationTime};
use sim_model::consensus::measured_slots::ReplayedSlots;
use sim_model::keys::thousands;
use sim_model::keys::units::Duration;
use sim_model::model::Model;

const KEY: &str = "chain.publication.slots";
/// A model is stored with its results, so it keeps only the rows of a run that is this many times longer, and those of its drain.
const LONGER: usize = 4;
const DRAIN_SLOTS: usize = 1_024;

/// Fits the table of the chain at `index`, if it has one, to the run.
pub(super) fn fit(context: &Context<'_>, model: &mut Model, index: usize) {
    let (warm_up, measured) = model.slots_of(&model.chains[index]);
    let measured = measured as usize;
    let chain = &mut model.chains[index];
    let (clock, max_blobs) = (chain.consensus.clock(), chain.blobs.as_ref().map(|blobs| blobs.max_blobs()));
    let Some(BeaconPlan { publication: Some(publication), epochs, blob_pool, .. }) = &mut chain.beacon else {
        return;
    };
    let PublicationTime::Replayed(ReplayedSlots { name, rows, sets_blobs }) = &mut publication.time else {
        return;
    };
    let warn = |message: String| context.warn(KEY, format!("{name}: {message}"));
    if rows.len() < measured {
        warn(format!(
            "the run measures {} slots, so it repeats these {}",
            thousands(measured as u64),
            thousands(rows.len() as u64)
        ));
    }
    let kept = rows.len().min(LONGER * measured + DRAIN_SLOTS);

    let epoch_slots = epochs.as_ref().map_or(1, |epochs| u64::from(epochs.slots));
    let shifts = (u64::from(warm_up) + 1..).zip(rows.iter().take(measured));
    let shifts: Vec<u64> = shifts
        .filter_map(|(run_slot, row)| Some((row.slot? + epoch_slots - run_slot % epoch_slots) % epoch_slots))
        .collect();
    if shifts.iter().any(|shift| *shift > 0) {
        let remedy = match shifts.iter().all(|shift| *shift == shifts[0]) {
            true => format!("a warm-up of {} slots aligns them", u64::from(warm_up) + shifts[0]),
            false => "that needs a row with a time for every slot".to_owned(),
        };
        warn(format!("the first slots of its epochs do not fall on those of the run; {remedy}"));
    }

    let slot_ns = clock.slot_ns.max(clock.attest_by_ns);
    let late = rows.iter().take(measured).filter(|row| row.published_ns >= Some(slot_ns)).count();
    if late > 0 {
        warn(format!(
            "the slots with a time of {} or more have no block: {late} of the measured ones",
            Duration(slot_ns)
        ));
    }

    let has_relays = chain.building.builders.as_ref().is_some_and(|builders| builders.share_ppm > 0);
    if rows[..kept].iter().any(|row| row.is_relayed.is_some()) {
        if has_relays {
            if_minor(
                context,
                "chain.builders.share",
                "`chain.publication.slots` says which blocks are relayed",
            );
        } else {
            warn(
                "its relays are not used, because no block is relayed here; see `chain.builders`".to_owned(),
            );
        }
    }
    let fitted = |row: &ReplayedSlot| ReplayedSlot {
        published_ns: row.published_ns.filter(|ns| *ns < slot_ns),
        is_relayed: row.is_relayed.filter(|_| has_relays),
        ..*row
    };
    let key = (rows.clone(), kept, slot_ns, has_relays);
    *rows = context.library.value_once(key, || rows[..kept].iter().map(fitted).collect());

    let Some(most) = rows.iter().take(measured).filter_map(|row| row.blobs).max() else { return };
    let blobs_key = ["chain.blobs.others", "chain.blob_pool.blobs"]
        .into_iter()
        .find(|key| context.tree.find(key).is_some());
    match (blobs_key, max_blobs.filter(|_| blob_pool.is_some())) {
        (Some(key), _) => warn(format!("blocks have the blobs of `{key}` instead of these")),
        (None, None) => warn("blocks get its blobs only with `chain.blobs` and `chain.blob_pool`".to_owned()),
        (None, Some(max_blobs)) => {
            *sets_blobs = true;
            if most > max_blobs {
                warn(format!("it has up to {most} blobs, and blocks are cut to the maximum of {max_blobs}"));
            }
        }
    }
}
