//! The users of some venues, and the bridges between these. A fleet with a demand of its own is a closed economy.
//!
//! * `population`: classes of users, whose `arrivals` become transactions.
//! * `quotes`: what they know of the venues. `decision`: what they do, given that. The solver shares it.
//! * `actions`: the path of an action over a bridge to its confirmation, and what it costs.
//! * [`travellers`]: operations with several legs and a deadline. `journey`: what users expect one to cost.
//!
//! Must never be true: that a user knows a price before a quote has brought it, or that the contents of an action depend on its venue.

pub(crate) mod actions;
mod arrivals;
pub(crate) mod decision;
pub(crate) mod journey;
pub(crate) mod population;
pub(crate) mod quotes;
pub mod travellers;

use self::population::UserPopulation;
use self::travellers::Trips;
use super::bridge::canonical::Posted;
use super::bridge::transfers::{BridgeStep, Owner};
use super::bridge::{Bridges, News};
use super::directory::{Directory, FleetSite, TxRef, Venues, VenuesView};
use super::venue::context::Port;
use super::venue::core::NewBlock;
use super::venue::followers::Unverified;
use crate::execution::host::{FleetTimer, RunError};
use sim_model::kernel::ids::NodeId;
use sim_model::rollup::bridge::record::Stage;
use sim_model::rollup::record::RollupsRecord;

/// An event that a fleet reports to the users and bridges above it.
#[derive(Clone)]
pub(crate) enum FleetEvent {
    /// One of their timers or messages.
    Timer(FleetTimer, u32),
    Message(u32),
    /// The result of a block is known.
    Executed(Box<NewBlock>),
    /// A block with these new transactions has become the head.
    Sealed {
        rollup: u32,
        txs: Vec<u32>,
    },
    /// That block has changed these pools.
    Traded {
        rollup: u32,
        pools: Vec<u32>,
    },
    /// This rollup has a new quote.
    Quoted(u32),
    Reply {
        handle: u32,
        is_refused: bool,
    },
    Posted {
        rollup: u32,
        posted: Posted,
    },
    /// A post without batches is final at a node.
    Claimed {
        post: u32,
        node: NodeId,
    },
    Unverified(Unverified),
}

/// The users and bridges above some venues.
#[derive(Clone)]
pub(crate) struct Demand {
    pub population: UserPopulation,
    pub bridges: Bridges,
}

impl Demand {
    /// The users and bridges of a fleet with a demand of its own.
    pub fn closed(site: &FleetSite) -> Self {
        let plan = &site.rollups.core.config.plan;
        let venues = &VenuesView { sites: site, directory: &Directory::Closed(plan.count) };
        Self {
            population: UserPopulation::closed(venues),
            bridges: Bridges::new(venues, &plan.bridges, Vec::new()),
        }
    }

    /// Handles an event of the fleet whose rollups are the venues from `first` on.
    ///
    /// # Errors
    /// When tokens are not accounted for.
    pub fn handle(&mut self, venues: &mut Venues<'_>, first: u32, event: FleetEvent) -> Result<(), RunError> {
        let Self { population, bridges } = self;
        match (event, &mut population.trips) {
            (FleetEvent::Timer(FleetTimer::Crossing, number), _) => bridges.on_timer(venues, number),
            (FleetEvent::Timer(timer, number), _) => population.on_timer(venues, bridges, timer, number),
            (FleetEvent::Message(content), travellers) => match (Port::of(content), travellers) {
                (Port::Bridges, _) => bridges.on_message(venues, content),
                (Port::Travellers, Some(travellers)) => travellers.on_message(content),
                _ => population.quotes.on_message(venues.now_ns, content),
            },
            (FleetEvent::Executed(block), travellers) => {
                let venue = first + block.parent.rollup;
                bridges.on_executed(venue, &block);
                travellers
                    .iter_mut()
                    .for_each(|travellers| travellers.on_executed(&bridges.transfers, venue, &block));
            }
            (FleetEvent::Sealed { rollup, txs }, _) => bridges.on_sealed(venues, first + rollup, &txs)?,
            (FleetEvent::Traded { rollup, pools }, Some(travellers)) => {
                travellers.publish_pools(venues, first + rollup, &pools)
            }
            (FleetEvent::Traded { .. }, None) => {}
            (FleetEvent::Quoted(rollup), _) => population.quotes.on_block(venues, first + rollup),
            (FleetEvent::Reply { handle, is_refused }, _) => {
                let tx = TxRef { venue: first + venues.core(first).txs[handle as usize].rollup, handle };
                bridges.on_reply(venues, tx, is_refused);
                population.actions.on_reply(venues, &population.quotes, tx);
            }
            (FleetEvent::Posted { rollup, posted }, _) => bridges.on_posted(venues, first + rollup, posted),
            (FleetEvent::Claimed { post, node }, _) => bridges.on_claimed(venues, (first, post), node),
            (FleetEvent::Unverified(block), _) => bridges.verify(venues, first + block.rollup, &block),
        }
        std::mem::take(&mut self.bridges.news).into_iter().for_each(|news| self.notify_user(venues, news));
        if let UserPopulation { trips: Some(trips), actions, .. } = &mut self.population {
            trips
                .ended
                .drain(..)
                .for_each(|(trip, is_served)| actions.on_trip_ended(venues.now_ns, trip, is_served));
        }
        Ok(())
    }

    /// Passes a bridge's news to the user whom it concerns.
    fn notify_user(&mut self, venues: &mut Venues<'_>, news: News) {
        let (transfers, UserPopulation { actions, quotes, trips, .. }) =
            (&mut self.bridges.transfers, &mut self.population);
        let (owner, number) = match news {
            News::Confirmed(BridgeStep::Swap(leg)) | News::Refused(_, BridgeStep::Swap(leg)) => {
                (Owner::Leg(leg), 0)
            }
            News::Confirmed(BridgeStep::Transfer(_, number))
            | News::Refused(_, BridgeStep::Transfer(_, number))
            | News::Arrived(number)
            | News::Failed(number) => (transfers[number].owner, number),
        };
        match owner {
            Owner::Leg(leg) => {
                let travellers = trips.as_mut().expect("only travellers have legs");
                let ((trip, share), swap) = travellers.leg(leg);
                match news {
                    News::Confirmed(BridgeStep::Swap(_)) => {
                        swap.into_iter()
                            .for_each(|tx| actions.on_leg_swapped(venues, quotes, trip, share, tx));
                        travellers.on_swapped(venues, transfers, leg)
                    }
                    News::Confirmed(_) => {}
                    News::Refused(tx, _) => travellers.on_refused(venues, transfers, tx),
                    News::Arrived(_) => {
                        actions.on_leg_arrived(venues, quotes, trip, share, &transfers[number]);
                        travellers.on_transfer_arrived(venues, transfers, number, leg)
                    }
                    News::Failed(_) => travellers.on_transfer_failed(venues, &transfers[number], leg),
                }
            }
            Owner::Action(action) => match news {
                News::Confirmed(_) => {}
                News::Arrived(_) => actions.on_arrived(venues, quotes, action, &transfers[number]),
                News::Failed(_) => actions.on_transfer_failed(action),
                News::Refused(..) => {
                    transfers[number].stage = Stage::Failed;
                    actions.on_transfer_failed(action);
                }
            },
        }
    }

    /// Adds the records of bridges and travellers under a chain number. The run ends at `end_ns`.
    pub fn record(
        &self,
        venues: &VenuesView<'_>,
        chain: u32,
        paid_wei: &dyn Fn((u32, u32)) -> Option<u128>,
        end_ns: u64,
        measured: [u64; 2],
        into: &mut RollupsRecord,
    ) {
        self.bridges.record(chain, paid_wei, end_ns, measured, into);
        into.trips.extend(self.population.trips.iter().flat_map(|travellers| {
            travellers.records(venues, &self.bridges.transfers, chain, end_ns, measured)
        }));
    }

    pub fn heap_bytes(&self) -> usize {
        self.bridges.transfers.heap_bytes() + self.population.trips.as_ref().map_or(0, Trips::heap_bytes)
    }
}
