//! Views of the travellers' operations during a run, and records at its end.

use super::{Trip, Trips};
use crate::rollup::bridge::transfers::{Owner, Transfers};
use crate::rollup::directory::{TxRef, VenuesView};
use crate::rollup::liquidity::float;
use crate::rollup::look::{RECENT_MAX, TripView, TxEvent, TxStep};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::rollup::bridge::record::{Outcome, Stage, TripRecord};
use sim_model::rollup::settled::NONE;
use sim_model::workload::economy::RESERVE;

impl Trips {
    /// The latest operations, newest first.
    pub fn latest_trips(&self, venues: &VenuesView<'_>, transfers: &Transfers) -> Vec<TripView> {
        let trips = 0..self.trips.len() as u32;
        trips.rev().take(RECENT_MAX).filter_map(|trip| self.trip_view(venues, transfers, trip)).collect()
    }

    /// The steps of an operation so far: its start, its transfers and its trades.
    pub fn trip_view(&self, venues: &VenuesView<'_>, transfers: &Transfers, number: u32) -> Option<TripView> {
        let (trip, legs) = (self.trips.get(number as usize)?, &self.legs);
        let origin_node = venues.core(0).rpc_nodes[trip.origin as usize].node.0;
        let sequencer = |rollup: u32| venues.sequencer(rollup).0;
        let mut steps = vec![TxStep { what: TxEvent::SetOut, at_ns: trip.started_ns, node: origin_node }];
        let mut push = |what: TxEvent, at_ns: u64, node: u32| {
            if at_ns > 0 {
                steps.push(TxStep { what, at_ns, node });
            }
        };
        let of_trip = |owner| matches!(owner, Owner::Leg(leg) if legs[leg as usize].trip == number);
        for transfer in transfers.all().iter().filter(|transfer| of_trip(transfer.owner)) {
            let (from, to) = (transfer.from, transfer.to);
            push(TxEvent::Sent { from, to }, transfer.sent_ns, sequencer(from));
            push(TxEvent::Ready { to }, transfer.ready_ns, sequencer(to));
            let back = matches!(transfer.stage, Stage::Returned);
            push(
                if back { TxEvent::Returned { from } } else { TxEvent::Landed { to } },
                transfer.arrived_ns,
                sequencer(to),
            );
        }
        let mut swaps: Vec<TxRef> =
            legs.iter().filter(|leg| leg.trip == number).filter_map(|leg| leg.swap).collect();
        swaps.cold_sort();
        for tx in swaps.into_iter().map(|tx| venues.tx(tx)) {
            push(TxEvent::Traded { rollup: tx.rollup }, tx.executed_ns, sequencer(tx.rollup));
        }
        if trip.open == 0 {
            push(TxEvent::Over, trip.ended_ns, origin_node);
        }
        steps.cold_sort_by_key(|step| step.at_ns);
        Some(TripView {
            number,
            home: trip.home,
            target: trip.target,
            legs: trip.legs,
            outcome: trip.outcome.filter(|_| trip.open == 0),
            steps,
        })
    }

    /// The records of all operations, in an order that does not depend on how the events of different nodes were interleaved.
    /// An operation that was too expensive, or that no bridge serves, never began and has none. What a failed one has paid appears here,
    /// but not in the users' costs.
    pub fn records(
        &self,
        venues: &VenuesView<'_>,
        transfers: &Transfers,
        chain: u32,
        end_ns: u64,
        measured: [u64; 2],
    ) -> Vec<TripRecord> {
        let mut trips: Vec<(&Trip, u128)> = self.trips.iter().map(|trip| (trip, 0)).collect();
        let deposits = transfers.all().iter().filter_map(|transfer| match transfer.owner {
            Owner::Leg(leg) if transfer.sent_by != NONE => {
                Some((self.legs[leg as usize].trip, transfer.deposit()))
            }
            _ => None,
        });
        for (trip, tx) in deposits.chain(self.legs.iter().filter_map(|leg| Some((leg.trip, leg.swap?)))) {
            trips[trip as usize].1 += venues.tx(tx).paid.map_or(0, |paid| paid.fee_wei());
        }
        trips.cold_sort_by_key(|(trip, _)| (trip.plan, trip.origin, trip.order));
        let record = |(trip, paid_wei): (&Trip, u128)| {
            let over = trip.open == 0;
            let overdue = (trip.deadline_ns < end_ns).then_some(Outcome::Overdue);
            let outcome = if over { trip.outcome } else { overdue };
            let well = matches!(outcome, Some(Outcome::Done | Outcome::Deadline));
            TripRecord {
                chain,
                travellers: trip.plan,
                home: trip.home,
                target: trip.target,
                legs: trip.legs,
                hops: trip.hops,
                size: float(trip.amount) / RESERVE as f64,
                started_ns: trip.started_ns,
                ended_ns: over.then_some(trip.ended_ns),
                outcome,
                loss: (well && trip.fair > 0.0).then(|| 1.0 - float(trip.received) / trip.fair),
                bridge_fees: trip.fees,
                through: float(trip.through) / float(trip.amount).max(1.0),
                paid_wei,
                measured: (measured[0]..measured[1]).contains(&trip.started_ns),
            }
        };
        trips.into_iter().map(record).collect()
    }
}
