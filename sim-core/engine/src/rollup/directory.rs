//! How users and bridges address venues: by number, whether these are the rollups of one fleet or the venues of an economy.

use super::bridge::accounts::BridgeAccounts;
use super::liquidity::markets::Markets;
use super::venue::Rollups;
use super::venue::context::{AnyHost, FleetContext, Submit};
use super::venue::core::{Config, FleetCore};
use super::venue::rpc::{Tx, TxRequest};
use crate::execution::host::FleetTimer;
use crate::kernel::event::Moment;
use sim_model::kernel::ids::NodeId;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// The venues of a fleet, with the markets and the accounts of bridges on them.
#[derive(Clone)]
pub(crate) struct FleetSite {
    pub rollups: Rollups,
    pub markets: Markets,
    pub accounts: BridgeAccounts,
}

/// Sites by the position of their fleet. That of the L1 comes last.
pub(crate) trait Sites {
    fn site(&self, fleet: usize) -> &FleetSite;
}

pub(crate) trait SitesMut: Sites {
    fn site_mut(&mut self, fleet: usize) -> &mut FleetSite;
}

impl Sites for FleetSite {
    fn site(&self, _: usize) -> &FleetSite {
        self
    }
}

impl SitesMut for FleetSite {
    fn site_mut(&mut self, _: usize) -> &mut FleetSite {
        self
    }
}

/// The venues that some users can reach.
#[derive(Clone)]
pub(crate) enum Directory {
    /// This many rollups of one fleet.
    Closed(u32),
    /// The fleet and the rollup of each, in this order.
    Listed(Arc<[(usize, u32)]>),
}

impl Directory {
    pub fn count(&self) -> u32 {
        match self {
            Self::Closed(count) => *count,
            Self::Listed(venues) => venues.len() as u32,
        }
    }

    /// The fleet and the rollup of a venue.
    pub fn locate(&self, venue: u32) -> (usize, u32) {
        match self {
            Self::Closed(_) => (0, venue),
            Self::Listed(venues) => venues[venue as usize],
        }
    }

    /// The number of a fleet's first rollup.
    pub fn first_of(&self, fleet: usize) -> u32 {
        match self {
            Self::Closed(_) => 0,
            Self::Listed(venues) => venues.partition_point(|(other, _)| *other < fleet) as u32,
        }
    }
}

/// A transaction on some venue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TxRef {
    pub venue: u32,
    pub handle: u32,
}

/// Venues by number.
pub(crate) struct Lookup<'a, S> {
    pub sites: S,
    pub directory: &'a Directory,
}

/// A read-only view of venues.
pub(crate) type VenuesView<'a> = Lookup<'a, &'a dyn Sites>;

impl<S: Deref<Target: Sites>> Lookup<'_, S> {
    pub fn count(&self) -> u32 {
        self.directory.count()
    }

    /// A venue's number within its fleet.
    pub fn rollup(&self, venue: u32) -> u32 {
        self.directory.locate(venue).1
    }

    pub fn site(&self, venue: u32) -> &FleetSite {
        self.sites.site(self.directory.locate(venue).0)
    }

    /// The first venue of each fleet.
    pub fn fleets(&self) -> impl Iterator<Item = u32> {
        let next =
            |first: &u32| Some(first + self.config(*first).plan.count).filter(|next| *next < self.count());
        std::iter::successors(Some(0), next)
    }

    pub fn core(&self, venue: u32) -> &FleetCore {
        &self.site(venue).rollups.core
    }

    pub fn config(&self, venue: u32) -> &Config {
        &self.core(venue).config
    }

    /// The node of a venue's sequencer. A venue without one has a node that operates its bridges.
    pub fn sequencer(&self, venue: u32) -> NodeId {
        self.config(venue).sequencer(self.rollup(venue))
    }

    pub fn tx(&self, tx: TxRef) -> &Tx {
        &self.core(tx.venue).txs[tx.handle as usize]
    }
}

/// Venues during an event.
pub(crate) struct Venues<'a> {
    lookup: Lookup<'a, &'a mut dyn SitesMut>,
    machines: &'a mut dyn AnyHost,
    now: Moment,
    pub now_ns: u64,
}

impl<'a> Deref for Venues<'a> {
    type Target = Lookup<'a, &'a mut dyn SitesMut>;

    fn deref(&self) -> &Self::Target {
        &self.lookup
    }
}

impl<'a> Venues<'a> {
    pub fn new(
        sites: &'a mut dyn SitesMut,
        directory: &'a Directory,
        machines: &'a mut dyn AnyHost,
        now: Moment,
    ) -> Self {
        Self { lookup: Lookup { sites, directory }, machines, now, now_ns: now.time.0 }
    }

    pub fn view(&self) -> VenuesView<'_> {
        Lookup { sites: &*self.lookup.sites, directory: self.lookup.directory }
    }

    /// The site of a venue, with the machines and the current moment.
    pub fn open(&mut self, venue: u32) -> (&mut FleetSite, &mut dyn AnyHost, Moment) {
        let fleet = self.lookup.directory.locate(venue).0;
        (self.lookup.sites.deref_mut().site_mut(fleet), self.machines, self.now)
    }

    /// The context in which a venue publishes.
    pub fn context(&mut self, venue: u32) -> FleetContext<'_> {
        let (site, machines, now) = self.open(venue);
        FleetContext::new(&mut site.rollups.core, machines, now)
    }

    /// Sets a timer of users or bridges.
    pub fn timer(&mut self, delay_ns: u64, node: NodeId, timer: FleetTimer, number: u32) {
        self.context(0).timer(delay_ns, node, timer, number);
    }

    /// Creates a transaction at one of a venue's RPC nodes, without sending it.
    pub fn request(&mut self, venue: u32, rpc_node: usize, request: TxRequest) -> TxRef {
        let (now_ns, rollup) = (self.now_ns, self.rollup(venue));
        TxRef { venue, handle: self.context(venue).core.request(now_ns, rpc_node, rollup, request) }
    }

    /// Sends a transaction. Returns false if it was refused at once; every other reply comes with a later event.
    pub fn submit(&mut self, tx: TxRef) -> bool {
        let (FleetSite { rollups, .. }, machines, now) = self.open(tx.venue);
        rollups
            .sequencing
            .submit(&mut FleetContext::new(&mut rollups.core, machines, now), tx.handle)
            .is_empty()
    }

    /// Submits a bundle to a shared sequencer, which includes all or none by the deadline.
    pub fn submit_bundle(&mut self, txs: &[TxRef], deadline_ns: u64) -> bool {
        let (FleetSite { rollups, .. }, machines, now) = self.open(txs[0].venue);
        let (cx, handles) =
            (&mut FleetContext::new(&mut rollups.core, machines, now), txs.iter().map(|tx| tx.handle));
        rollups.sequencing.submit_bundle(cx, handles.collect(), deadline_ns).is_empty()
    }
}
