//! The metrics of the first chain's slots.

use super::{Row, Tables, Values, by_block, only, over, percentile, share, sum, two_thirds};
use sim_core::Change;
use sim_model::records::record::Ending;

pub fn set(tables: &Tables, values: &mut Values) {
    let chain = &tables.model.chains[0];
    let consensus = &chain.consensus;
    let (clock, beacon, period) = (consensus.slots(), chain.beacon.as_ref(), tables.run.measurements[0]);
    let of_chain = |row: &Row| clock.is_some() && row.number("chain") == 0.0;
    let (blocks, rows) = (only(&tables.measured("blocks"), of_chain), by_block(tables));
    let all_slots: Vec<&Row> = tables.all("slots").iter().filter(|slot| of_chain(slot)).collect();
    let slots = only(&all_slots, |slot| slot.is("measured"));
    let slot_of = |block: &Row| slots.iter().copied().find(|slot| slot.get("slot") == block.get("slot"));
    let with_block: Vec<&Row> = blocks.iter().filter_map(|block| slot_of(block)).collect();
    let median_ms =
        |slots: &[&Row], column: &str| Some(percentile(slots.iter().map(|slot| slot.get(column)), 50)? / 1e6);

    values.set_percentiles("published", &[50, 90], &super::between(&blocks, "slot_start_ns", "published_ns"));
    let timely = blocks.iter().map(|block| block.number("timely_stake") / block.number("total_stake"));
    values.set("head_votes_share", over(timely.sum(), blocks.len() as f64));
    let published = only(&blocks, |block| !rows[block.number("block") as usize].is_empty());
    let needed_ns = published.iter().map(|block| {
        let accepted_ns =
            two_thirds(tables, &rows[block.number("block") as usize], "accepted_ns")?.number("accepted_ns");
        let signed_ns = slot_of(block)
            .and_then(|slot| slot.get("signed_ns"))
            .map(|ns| ns + block.number("slot_start_ns"));
        Some((accepted_ns - signed_ns.or(block.get("published_ns"))?).max(0.0))
    });
    let latest_ns = clock.zip(percentile(needed_ns, 50)).map(|(clock, ns)| clock.attest_by_ns as f64 - ns);
    values.set("latest_publication_ms", latest_ns.filter(|ns| *ns >= 0.0).map(|ns| ns / 1e6));
    let kept = only(&blocks, |block| {
        block.is("canonical") || block.is("undecided") && period.ending != Ending::Stalled
    })
    .len() as f64;
    let due = (period.first_slot..=period.last_slot).count() as f64;
    values.set("missed_slots_share", clock.and_then(|_| over(due - kept, due)));
    let relayed = share(&with_block, |slot| slot.get("builder").is_some());
    values.set("relayed_share", relayed.filter(|_| beacon.is_some() && chain.has_builders()));

    let blobs = |block: &Row| {
        let blob_row =
            tables.all("blobs").iter().find(|row| of_chain(row) && row.get("slot") == block.get("slot"))?;
        let is_carried = !block.is("empty") && !rows[block.number("block") as usize].is_empty();
        Some(if is_carried { blob_row.number("blobs") } else { 0.0 })
    };
    let carried: Option<f64> = blocks.iter().map(|block| blobs(block)).sum();
    values.set("blobs_per_block", carried.and_then(|blobs| over(blobs, blocks.len() as f64)));
    let total = |column: &str| sum(slots.iter().copied(), column);
    values.set("pool_miss_share", over(total("pool_misses"), total("pool_lookups")));
    let with_blobs = only(&slots, |slot| slot.get("published_blobs") > Some(0.0));
    values.set("columns_p95_ms", median_ms(&with_blobs, "columns_p95_ns"));
    values.set("proofs_p95_ms", median_ms(&with_block, "proofs_p95_ns"));
    for name in ["attested_p50", "attested_p95", "quorum_p50"] {
        values.set(&format!("{name}_ms"), median_ms(&slots, &format!("{name}_ns")));
    }
    let is_kept = |block: &Row| block.is("canonical") || block.is("undecided");
    let confirmed: Vec<&Row> = only(&blocks, is_kept).iter().filter_map(|block| slot_of(block)).collect();
    values.set("confirmed_p50_ms", median_ms(&confirmed, "confirmed_p50_ns"));
    let made =
        tables.run.model.interventions.iter().filter(|intervention| intervention.at_ns < tables.run.end_ns);
    let ends =
        made.filter(|intervention| matches!(intervention.change, Change::Restore { .. } | Change::Heal));
    // A chain that has split for good does not recover.
    let is_split = tables.run.measurements.iter().any(|period| period.has_split);
    let since_ns = ends.map(|intervention| intervention.at_ns as f64).reduce(f64::max).filter(|_| !is_split);
    let recovery_ms = |after_ns: &dyn Fn(&Row) -> Option<f64>| {
        let (since_ns, all) = (since_ns?, tables.all("blocks").iter());
        let later = all.filter(|block| {
            consensus.executes()
                && block.number("chain") == 0.0
                && is_kept(block)
                && block.number("slot_start_ns") >= since_ns
        });
        let reached = later.filter_map(|block| Some(block.number("slot_start_ns") + after_ns(block)?));
        Some((reached.reduce(f64::min)? - since_ns) / 1e6)
    };
    let has_votes = |block: &Row| 3.0 * block.number("timely_stake") >= 2.0 * block.number("total_stake");
    values
        .set("head_recovery_ms", recovery_ms(&|block| (clock.is_some() && has_votes(block)).then_some(0.0)));
    values.set("finality_recovery_ms", recovery_ms(&|block| block.get("final_p50_ns")));
    values.set("participation_share", over(total("included"), total("attestations")));
    let lags = all_slots.iter().filter_map(|slot| slot.get("epochs_since_finality"));
    let (last, largest) = (lags.clone().next_back(), lags.reduce(f64::max));
    values.set("epochs_since_finality", largest.filter(|largest| *largest <= 4.0 || last < Some(*largest)));
    let received =
        percentile(tables.all("nodes").iter().map(|node| Some(node.sum("measured_received_"))), 50);
    let measured_slots = tables.all("nodes")[0].number("measured_ns") / consensus.interval_ns() as f64;
    values.set(
        "received_per_slot_bytes",
        all_slots.first().and(received).and_then(|bytes| over(bytes, measured_slots)),
    );
}
