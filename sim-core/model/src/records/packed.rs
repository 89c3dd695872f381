//! A whole record as bytes, for the cache of runs. Only the same build reads them, so they have no version.
//!
//! Unlike the tables of a result folder, they leave out nothing but the model.

use super::record::{RunRecord, TransactionRecord};
use super::spool::Spool;
use crate::kernel::cold_sort::ColdSort;
use crate::model::Model;
use serde::{Deserialize, Serialize};

/// The most transactions, of chains or of rollups, in a record that is packed. Unpacking holds them all in memory.
const TRANSACTIONS_MAX: usize = 300_000;

fn put<T: Serialize>(bytes: &mut Vec<u8>, value: &T) -> Option<()> {
    postcard::to_extend(value, bytes).ok()?;
    Some(())
}

fn take<'b, T: Deserialize<'b>>(bytes: &mut &'b [u8]) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
    *bytes = rest;
    Some(value)
}

impl RunRecord {
    fn has_many_transactions(&self) -> bool {
        self.streamed.len() + self.transactions.len() > TRANSACTIONS_MAX
    }

    /// Brings its transactions into memory, in an order that does not depend on whether the run streamed them. A record that is too
    /// large to be packed stays as it is.
    pub fn gather_transactions(&mut self) {
        if self.has_many_transactions() {
            return;
        }
        let mut rows: Vec<TransactionRecord> = self.all_transactions().collect();
        let rest = |row: &TransactionRecord| {
            let paid = row.paid.map(|paid| (paid.gas_used, paid.surcharge_wei, paid.tip_wei));
            let group = row.group.map(|group| group as u8);
            (row.region, row.kind, row.block, row.included_ns, row.final_ns, group, paid)
        };
        rows.cold_sort_by(|a, b| {
            (a.chain, a.submitted_ns).cmp(&(b.chain, b.submitted_ns)).then_with(|| rest(a).cmp(&rest(b)))
        });
        self.transactions = rows;
        self.streamed.forget_rows();
    }

    /// The bytes of a record whose transactions have been gathered; `None` if it has too many.
    pub fn packed(&self) -> Option<Vec<u8>> {
        let Self {
            model,
            digest,
            end_ns,
            measurements,
            events,
            topology,
            mesh,
            nodes,
            blocks,
            node_blocks,
            transactions,
            streamed,
            slots,
            rollups,
            applications,
            lost_bytes,
            observed_every,
            warnings,
        } = self;
        if self.has_many_transactions() || !streamed.is_empty() {
            return None;
        }
        // These omit fields that have their default, which postcard cannot express.
        let json = serde_json::to_string(&(&model.interventions, measurements, applications)).ok()?;
        let mut bytes = Vec::new();
        put(
            &mut bytes,
            &(json, digest, end_ns, events, topology, mesh, lost_bytes, observed_every, warnings),
        )?;
        put(&mut bytes, &(nodes, blocks, node_blocks, transactions, &streamed.tallies, slots, rollups))?;
        for (count, transaction) in self.rollup_transactions().enumerate() {
            if count == TRANSACTIONS_MAX {
                return None;
            }
            put(&mut bytes, &*transaction)?;
        }
        Some(bytes)
    }

    /// The record of `model` that was [packed](Self::packed) into these bytes; `None` if they are something else.
    pub fn unpacked(mut bytes: &[u8], model: &Model) -> Option<Self> {
        let (json, digest, end_ns, events, topology, mesh, lost_bytes, observed_every, warnings) =
            take(&mut bytes)?;
        let (interventions, measurements, applications) = serde_json::from_str(json).ok()?;
        let (nodes, blocks, node_blocks, transactions, tallies, slots, rollups) = take(&mut bytes)?;
        let mut record = Self {
            model: Model { interventions, ..model.clone() },
            digest,
            end_ns,
            measurements,
            events,
            topology,
            mesh,
            nodes,
            blocks,
            node_blocks,
            transactions,
            streamed: Spool::default(),
            slots,
            rollups,
            applications,
            lost_bytes,
            observed_every,
            warnings,
        };
        record.streamed.tallies = tallies;
        while !bytes.is_empty() {
            record.rollups.transactions.push(take(&mut bytes)?);
        }
        Some(record)
    }
}
