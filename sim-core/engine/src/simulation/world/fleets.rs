//! Fleets of rollups in the event loop: their timers and messages, their nodes' notices from the L1, and the economy above them.
//!
//! Fleets follow the model's own chains in the list of chains, so that a fleet and its L1 can be borrowed at once. The fleet that
//! stands for the L1 as a venue has the next chain number, but is not in that list, because the L1 keeps its own records.

use super::{ChainState, World};
use crate::consensus::slots::Slots;
use crate::consensus::{Host, RunError};
use crate::execution::host::FleetTimer;
use crate::gossip::Dissemination;
use crate::kernel::event::{Event, Moment};
use crate::rollup::directory::{FleetSite, Sites, SitesMut};
use crate::rollup::fleet::RollupFleet;
use sim_model::net::message::MessageKind;
use std::ops::{Deref, DerefMut};

/// The fleets among a list of chains, and that of the L1.
pub(in crate::simulation) struct FleetsOf<C, F> {
    chains: C,
    l1: Option<F>,
    first: usize,
}

impl<C: Deref<Target = [ChainState]>, F> FleetsOf<C, F> {
    pub fn new(chains: C, l1: Option<F>) -> Self {
        Self {
            first: chains.iter().take_while(|chain| !matches!(chain, ChainState::Fleet(_))).count(),
            chains,
            l1,
        }
    }
}

impl<C: Deref<Target = [ChainState]>, F: Deref<Target = RollupFleet>> Sites for FleetsOf<C, F> {
    fn site(&self, position: usize) -> &FleetSite {
        match self.chains.get(self.first + position) {
            Some(ChainState::Fleet(fleet)) => &fleet.site,
            _ => &self.l1.as_ref().expect("the L1 follows the fleets").site,
        }
    }
}

impl<C: DerefMut<Target = [ChainState]>, F: DerefMut<Target = RollupFleet>> SitesMut for FleetsOf<C, F> {
    fn site_mut(&mut self, position: usize) -> &mut FleetSite {
        match self.chains.get_mut(self.first + position) {
            Some(ChainState::Fleet(fleet)) => &mut fleet.site,
            _ => &mut self.l1.as_mut().expect("the L1 follows the fleets").site,
        }
    }
}

impl ChainState {
    pub(super) fn fleet_mut(&mut self) -> Option<&mut RollupFleet> {
        match self {
            Self::Fleet(fleet) => Some(fleet),
            _ => None,
        }
    }
}

/// The fleet with a chain number, and its L1.
fn with_l1<'a>(
    chains: &'a mut [ChainState],
    l1_venue: &'a mut Option<Box<RollupFleet>>,
    index: usize,
) -> Option<(&'a mut RollupFleet, &'a mut Slots)> {
    let (before, rest) = chains.split_at_mut(index);
    let fleet = rest.first_mut().map_or(l1_venue.as_deref_mut(), ChainState::fleet_mut)?;
    match before.get_mut(fleet.l1 as usize)? {
        ChainState::Blocks(l1) => Some((fleet, l1)),
        _ => None,
    }
}

impl<D: Dissemination> World<D> {
    pub(in crate::simulation) fn sites(&self) -> impl Sites {
        FleetsOf::new(&self.chains[..], self.l1_venue.as_deref())
    }

    /// Sets the first timers of the economy.
    pub(super) fn start_economy(&mut self) {
        self.l1_venue.iter_mut().for_each(|fleet| fleet.start(&mut host!(self)));
        if let Some(economy) = &self.economy {
            economy.start(
                &mut FleetsOf::new(&mut self.chains[..], self.l1_venue.as_deref_mut()),
                &mut host!(self),
            );
        }
    }

    /// Lets the fleet with a chain number act, if there is one, and then lets the economy handle its events.
    fn with_fleet(
        &mut self,
        now: Moment,
        chain: usize,
        act: impl FnOnce(&mut RollupFleet, &mut Slots, &mut Host<'_, D>) -> Result<(), RunError>,
    ) -> Result<(), RunError> {
        let (host, last) = (&mut host!(self), self.chains.len());
        let Some((fleet, l1)) = with_l1(&mut self.chains, &mut self.l1_venue, chain) else { return Ok(()) };
        act(fleet, l1, host)?;
        let Some(economy) = &mut self.economy else { return Ok(()) };
        let events = std::mem::take(&mut fleet.events);
        let mut sites = FleetsOf::new(&mut self.chains[..], self.l1_venue.as_deref_mut());
        let position = chain - sites.first;
        economy.handle(&mut sites, host, now, position, events)?;
        if let Some((venue, l1)) = with_l1(&mut self.chains, &mut self.l1_venue, last) {
            venue.hand_over(l1);
        }
        Ok(())
    }

    /// The same where an event cannot fail. The run then fails before its next barrier.
    fn notify_fleet(
        &mut self,
        now: Moment,
        chain: usize,
        act: impl FnOnce(&mut RollupFleet, &mut Slots, &mut Host<'_, D>) -> Result<(), RunError>,
    ) {
        if let Err(error) = self.with_fleet(now, chain, act) {
            self.failure.get_or_insert(error);
        }
    }

    /// A timer of a fleet.
    #[inline(never)]
    pub(super) fn fleet_timer(
        &mut self,
        now: Moment,
        timer: FleetTimer,
        chain: u32,
        number: u32,
    ) -> Result<(), RunError> {
        self.with_fleet(now, chain as usize, |fleet, l1, host| fleet.fire(host, l1, now, timer, number))
    }

    /// Creates one wei from nothing on the first rollup in use; false if no rollup is in use.
    pub(in crate::simulation) fn forge_a_wei(&mut self) -> bool {
        let mut fleets = self.chains.iter_mut().filter_map(ChainState::fleet_mut);
        fleets.find(|fleet| fleet.active_rollups() > 0).map(|fleet| fleet.forge_a_wei(0)).is_some()
    }

    /// Checks at the end that all funds on venues and bridges are accounted for.
    pub(super) fn audit_fleets(&mut self) -> Result<(), RunError> {
        self.chains
            .iter_mut()
            .filter_map(ChainState::fleet_mut)
            .chain(self.l1_venue.as_deref_mut())
            .try_for_each(RollupFleet::audit)?;
        self.economy.iter().try_for_each(|economy| economy.audit(&self.sites()))
    }

    /// A message of a fleet.
    pub(super) fn fleet_message(&mut self, event: &Event, chain: u32, kind: MessageKind, content: u32) {
        self.notify_fleet(event.moment(), chain as usize, |fleet, _, host| {
            fleet.on_message(host, event.moment(), event.destination(), kind, content);
            Ok(())
        });
    }

    /// Delivers the nodes' new notices and confirmations of an L1 to its fleets.
    #[inline]
    pub(super) fn notify_fleets(&mut self, now: Moment, l1: usize) {
        if matches!(&self.chains[l1], ChainState::Blocks(slots) if slots.offers.as_ref().is_some_and(|market| market.has_news()))
        {
            self.deliver_notices(now, l1);
        }
    }

    #[inline(never)]
    fn deliver_notices(&mut self, now: Moment, l1: usize) {
        let ChainState::Blocks(slots) = &mut self.chains[l1] else { return };
        let confirmations =
            slots.offers.as_mut().map(|market| market.take_confirmations()).unwrap_or_default();
        let notices = slots.take_notices();
        for index in l1 + 1..=self.chains.len() {
            if with_l1(&mut self.chains, &mut self.l1_venue, index)
                .is_none_or(|(fleet, _)| fleet.l1 as usize != l1)
            {
                continue;
            }
            for notice in notices.iter().copied() {
                // The economy reacts in between, so that the block carries its messages too.
                self.notify_fleet(now, index, |fleet, slots, host| fleet.land(host, slots, now, notice));
                self.notify_fleet(now, index, |fleet, slots, host| {
                    fleet.on_notice(host, slots, now, notice);
                    fleet.deliver(host, slots, now, notice);
                    Ok(())
                });
            }
            self.notify_fleet(now, index, |fleet, slots, host| {
                confirmations.iter().for_each(|notice| fleet.on_l1_confirmation(host, slots, now, *notice));
                Ok(())
            });
        }
    }
}
