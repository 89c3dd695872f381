//! `trips.parquet`, `crossings.parquet`, `bridges.parquet`, `inventories.parquet`.

use super::cells::named;
use super::columns::columns;
use super::rollups::{FLEET, RecordRow, fleet_chain, fleet_name};
use sim_model::records::record::{
    BridgeRecord, CrossingRecord, InventoryRecord, OUTCOMES, Outcome, RunRecord, Stage, TripRecord,
};

/// The names of a fleet's groups of cross-rollup users.
fn groups(run: &RunRecord, chain: u32) -> impl Iterator<Item = String> {
    run.model.bridging_of(chain).1.iter().map(|group| group.name.clone())
}

/// The names of the bridges of a fleet or of the economy.
fn bridges(run: &RunRecord, chain: u32) -> impl Iterator<Item = String> {
    run.model.bridging_of(chain).0.into_iter()
}

fn bridge_index(run: &RunRecord, fleet: Option<&str>, name: Option<String>) -> Result<u32, &'static str> {
    let index = bridges(run, fleet_chain(run, fleet)?).position(|bridge| Some(bridge) == name);
    Ok(index.ok_or("its bridge is not in the plan")? as u32)
}

fn outcomes() -> [Outcome; OUTCOMES.len()] {
    use Outcome::*;
    [Done, Slippage, Deadline, NoInventory, Refunded, Stuck, Refused, NoBridge, Partial, Overdue]
}

named!(Outcome, outcomes(), |outcome: Outcome| OUTCOMES[outcome as usize]);
named!(Stage, Stage::ALL, Stage::name);

columns! {
    /// Columns of `trips.parquet`.
    pub fn trip_columns for |r: &RecordRow<'a, TripRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        let travellers = groups(r.run, r.record.chain).nth(r.record.travellers as usize),
            "-", "name of the group of cross-rollup users";
        field home, "-", "number of the rollup they started from";
        field target, "-", "of the rollup they went to; of a route, where most went";
        field legs, "-", "rollups it was spread over";
        field hops, "-", "bridge crossings";
        field size, "pool", "what was brought, as a share of total pool liquidity";
        field started_ns, "ns", "started";
        field ended_ns, "ns", "the user learnt the outcome; null: in flight";
        field outcome, "-", "how it ended; null: in flight";
        field loss,
            "-", "part of its value that was lost at the price when it started; null: it did not succeed";
        field bridge_fees, "-", "part of its value that bridges kept";
        field through, "-", "part of what was brought that went through";
        field paid_wei as "gas_eth",
            "ether", "fees the user paid for gas, reverted trades among them", per 1e18;
        field measured, "-", "inside the measured part of the run";
    }

    fn read_trip(run) {
        let record = TripRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            travellers: groups(run, fleet_chain(run, fleet.as_deref())?)
                .position(|name| Some(name) == travellers)
                .ok_or("its travellers are not in the plan")? as u32,
        };
        run.rollups.trips.push(record);
    }
}

columns! {
    /// Columns of `crossings.parquet`.
    pub fn crossing_columns for |r: &RecordRow<'a, CrossingRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        let bridge = bridges(r.run, r.record.chain).nth(r.record.bridge as usize),
            "-", "name of the bridge";
        field from, "-", "number of the source: a rollup of the fleet, or a row of `venues` if `fleet` is the L1";
        field to, "-", "number of the destination";
        field amount, "pool", "what was sent, as a share of total pool liquidity";
        field fee, "pool", "what the bridge keeps of it";
        field asked_ns, "ns", "the transaction that sends it was submitted";
        field sent_ns, "ns", "executed at the source; null: never";
        field ready_ns, "ns", "what the bridge waits for was there; null: never";
        field derived_ns, "ns", "its claim's L1 block was final at the destination; null: never, or no claim";
        field arrived_ns, "ns", "there, or back at the source; null: never";
        field settled_ns, "ns", "its relayer was paid back; null: never, or no relayer";
        field stage, "-", "how far it got";
        field waited, "-", "its relayer had too little inventory when it arrived";
        field measured, "-", "inside the measured part of the run";
    }

    fn read_crossing(run) {
        let record = CrossingRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            bridge: bridge_index(run, fleet.as_deref(), bridge)?,
        };
        run.rollups.crossings.push(record);
    }
}

columns! {
    /// Columns of `bridges.parquet`.
    pub fn bridge_columns for |r: &RecordRow<'a, BridgeRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field name as "bridge", "-", "name of the bridge";
        field kind, "-", "how it works";
        field idle_mean, "pool", "mean inventory of the relayers while users send, as a share of total pool liquidity";
        field owed_mean, "pool", "mean of what they were owed";
        field claims, "-", "claims on the L1's canonical chain";
        field claims_wei as "claims_eth", "eth", "what they paid", per 1e18;
    }

    fn read_bridge(run) {
        let record = BridgeRecord { chain: fleet_chain(run, fleet.as_deref())? };
        run.rollups.bridges.push(record);
    }
}

columns! {
    /// Columns of `inventories.parquet`.
    pub fn inventory_columns for |r: &RecordRow<'a, InventoryRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        let bridge = bridges(r.run, r.record.chain).nth(r.record.bridge as usize),
            "-", "name of the bridge";
        field at_ns, "ns", "when";
        field idle, "pool", "inventory of its relayers, as a share of total pool liquidity";
        field owed, "pool", "what they were owed";
    }

    fn read_inventory(run) {
        let record = InventoryRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            bridge: bridge_index(run, fleet.as_deref(), bridge)?,
        };
        run.rollups.inventories.push(record);
    }
}
