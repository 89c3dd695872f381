//! When a run ends: at its planned end, or later if measured blocks need more time.
//!
//! The decision is taken at *reviews*, between events and from the state of all nodes, so it is the same for any number
//! of partitions. A run whose measured blocks finish in time is not changed by it.
//!
//! | chain | while measured blocks are unfinished | it has stalled if |
//! |---|---|---|
//! | on a clock | up to [`EXTRA_SLOTS`] unmeasured slots follow | nothing became final in as many slots |
//! | epochs | unmeasured slots follow until they are final, for up to six epochs more | no checkpoint was justified in four epochs more |
//! | views, mining | it continues | no block came for [`ConsensusPlan::stall_ns`], or finality is [`Chain::open_slots`] behind |
//! | `Broadcast` | the run continues as long as payloads are in flight | never |
//!
//! Further blocks also follow while users wait for measured transactions that such blocks would take, and one for based rollups.
//! The users of rollups act for their planned time, and until the last measured slot of an L1 that is slower than planned.
//! Under ePBS, one follows if any node lacks the last payload.
//! All chains keep producing blocks while any of them is being measured. No run goes beyond [`Model::latest_end_ns`].

use super::{ChainState, World};
use crate::consensus::Host;
use crate::consensus::chain::{Activity, Chain};
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::rollup::fleet::RollupFleet;
use sim_model::consensus::measurement::{Ending, Measurement};
use sim_model::consensus::params::{ConsensusPlan, EXTRA_SLOTS};
use sim_model::consensus::voting_rules::VotingRules;
use sim_model::kernel::time::SimTime;
use sim_model::model::{ChainModel, Model};
use std::sync::Arc;

/// The end of a run, as far as it is known.
#[derive(Clone)]
pub struct Horizon {
    pub(super) end: SimTime,
    /// Never after `end`.
    pub(super) next_review: SimTime,
    pub(super) latest_end: SimTime,
    /// By chain.
    protocols: Arc<[ConsensusPlan]>,
    /// By chain: its voting rules, if it has a quorum.
    rules: Arc<[Option<VotingRules>]>,
}

impl Horizon {
    /// The horizon of a run that is planned to end at `end`.
    pub fn new(model: &Model, end: SimTime) -> Self {
        let protocols = model.chains.iter().map(|chain| chain.consensus.clone()).collect();
        let rules = model.chains.iter().map(ChainModel::quorum_rules).collect();
        Self { end, next_review: end, latest_end: end.max(SimTime(model.latest_end_ns())), protocols, rules }
    }
}

impl<D: Dissemination> World<D> {
    fn activity(&self) -> Activity<'_> {
        Activity { fabric: &self.fabric, cpus: &self.cpus, now_ns: self.now.0 }
    }

    /// The model's own chains with their protocols; fleets follow their L1.
    fn with_protocols(&self) -> impl Iterator<Item = (&ChainState, &ConsensusPlan)> {
        self.chains.iter().zip(self.horizon.protocols.iter())
    }

    /// Whether an unclocked chain has stopped producing blocks, and no node has just returned or is going to.
    fn has_halted(&self, chain: &Chain, protocol: &ConsensusPlan) -> bool {
        let (latest_ns, latest_end) = (chain.latest_proposal().1, self.horizon.latest_end);
        let has_waited = |since_ns: u64| self.now.0.saturating_sub(since_ns) > protocol.stall_ns();
        has_waited(latest_ns) && self.lacks_quorum(chain)
            || has_waited(latest_ns.max(chain.returned_ns()).max(self.timeline.behaved_ns()))
                && !self.timeline.restores_before(latest_end)
                && self.downtime.next_ns() >= latest_end.0
    }

    /// Whether so much stake is permanently down that nothing becomes final, whichever other nodes return.
    fn lacks_quorum(&self, chain: &Chain) -> bool {
        let alive = || chain.voters().filter(|node| !self.downtime.is_killed(node.0));
        self.horizon.rules[chain.chain as usize].as_ref().is_some_and(|rules| {
            alive().map(|node| chain.schedule.stake(node)).sum::<u64>()
                < rules.needed_stake(chain.schedule.total_stake())
        }) && !self.timeline.restores_before(self.horizon.latest_end)
    }

    /// All fleets, and the L1 as a venue.
    fn venues(&self) -> impl Iterator<Item = &RollupFleet> {
        let fleets = self.chains.iter().filter_map(|chain| match chain {
            ChainState::Fleet(fleet) => Some(&**fleet),
            _ => None,
        });
        fleets.chain(self.l1_venue.as_deref())
    }

    /// The last slot of a chain that based rollups or an economy use, or else 0.
    fn last_based_slot(&self, l1: u32) -> u32 {
        self.venues()
            .filter(|fleet| fleet.l1 == l1)
            .filter_map(|fleet| fleet.last_based_slot())
            .max()
            .unwrap_or(0)
    }

    /// Extends chains and the run as far as the measured blocks need it.
    pub(super) fn review(&mut self) {
        let now = Moment::at(self.now);
        let is_measuring = self.with_protocols().any(|(chain, protocol)| {
            matches!(chain, ChainState::Blocks(chain)
                if !protocol.keeps_time() && chain.is_measuring(self.now.0) && !self.has_halted(chain, protocol))
        });
        let mut end_ns = self.end().0;
        for (index, protocol) in Arc::clone(&self.horizon.protocols).iter().enumerate() {
            let activity = Activity { fabric: &self.fabric, cpus: &self.cpus, now_ns: self.now.0 };
            let based_slot = self.last_based_slot(index as u32);
            match &mut self.chains[index] {
                ChainState::Blocks(chain) if protocol.keeps_time() => {
                    let slot = chain.slot_at(now);
                    let is_due = self.now.0.is_multiple_of(chain.plan.slot_ns) && slot >= chain.last_slot;
                    let is_wanted = is_measuring || based_slot > chain.last_slot;
                    if is_due && (is_wanted || chain.needs_another_slot(activity, slot)) {
                        chain.add_slot(&mut host!(self), now);
                        end_ns = end_ns.max(protocol.end_ns(chain.last_slot).unwrap_or(0));
                    } else if is_due && slot > chain.last_slot && chain.serves_last_users(slot, true) {
                        // This usually fits into the quiet slots at the end.
                        chain.add_slot(&mut host!(self), now);
                        end_ns = end_ns.max(self.now.0 + chain.plan.slot_ns);
                    }
                }
                ChainState::Broadcast(broadcast) if is_measuring && self.now.0 >= broadcast.last_ns() => {
                    broadcast.add_payload(&mut host!(self), now);
                }
                _ => {}
            }
        }
        if self.now.0 == end_ns {
            end_ns += self
                .with_protocols()
                .map(|(chain, protocol)| self.wanted_ns(chain, protocol))
                .max()
                .unwrap_or(0);
        }
        self.horizon.end = SimTime(end_ns).min(self.horizon.latest_end);
        self.plan_ahead();
    }

    /// By how much a chain wants the run extended now that it would end, ns.
    fn wanted_ns(&self, chain: &ChainState, protocol: &ConsensusPlan) -> u64 {
        match chain {
            ChainState::Blocks(chain)
                if !protocol.keeps_time()
                    && (chain.is_unfinished(self.activity())
                        || chain.serves_last_users(chain.latest_proposal().0, false))
                    && !self.has_halted(chain, protocol) =>
            {
                // Half of the estimate, so that the run does not overshoot by much.
                (chain.remaining_ns() / 2).max(protocol.interval_ns()).max(protocol.drain_ns() / 8)
            }
            ChainState::Broadcast(broadcast) if broadcast.is_unfinished(&self.fabric, self.now.0) => {
                // Beside a chain with long timeouts, it waits no longer than it would alone.
                let patience_ns = 2 * broadcast.last_ns() + protocol.drain_ns() + protocol.stall_ns();
                if self.chains.len() == 1 || self.now.0 < patience_ns { protocol.drain_ns() / 3 } else { 0 }
            }
            _ => 0,
        }
    }

    /// Sets when the users of the fleets on an unclocked L1 stop, once that is known. Otherwise returns when to check again, ns.
    fn stop_users(&mut self, l1: usize) -> Option<u64> {
        let (ChainState::Blocks(chain), protocol) = (&self.chains[l1], &self.horizon.protocols[l1]) else {
            return None;
        };
        let is_open =
            |fleet: &RollupFleet| fleet.l1 as usize == l1 && fleet.site.rollups.core.last_ns == u64::MAX;
        self.venues().find(|fleet| is_open(fleet))?;
        let now_ns = self.now.0;
        if now_ns < chain.planned_last_start_ns() {
            return Some(chain.planned_last_start_ns());
        }
        let Some(last_ns) = chain.last_start_ns().or(self.has_halted(chain, protocol).then_some(now_ns))
        else {
            // Each review scans the ledger, so it waits for half of the slots that are left.
            let done_ns = protocol.interval_ns() * u64::from(chain.latest_proposal().0);
            let wait_ns = chain.planned_last_start_ns().saturating_sub(done_ns) / 2;
            return Some(now_ns + wait_ns.min(protocol.stall_ns()).max(protocol.interval_ns()));
        };
        let fleets = self.chains.iter_mut().filter_map(|chain| match chain {
            ChainState::Fleet(fleet) => Some(fleet),
            _ => None,
        });
        for fleet in fleets.chain(&mut self.l1_venue).filter(|fleet| is_open(fleet)) {
            fleet.site.rollups.core.last_ns = last_ns.max(now_ns);
        }
        None
    }

    /// Lets protocols set their timers up to the end, and chooses the next review.
    pub(super) fn plan_ahead(&mut self) {
        let (now, end) = (self.now, self.end());
        let mut next_ns =
            (0..self.horizon.protocols.len()).filter_map(|l1| self.stop_users(l1)).fold(end.0, u64::min);
        for (chain, protocol) in self.chains.iter_mut().zip(self.horizon.protocols.iter()) {
            match chain {
                ChainState::Blocks(chain) if protocol.keeps_time() => {
                    let slot = u64::from(chain.last_slot).max(now.0 / chain.plan.slot_ns + 1);
                    next_ns = next_ns.min(slot * chain.plan.slot_ns);
                }
                ChainState::Blocks(chain) => chain.extend(&mut host!(self), Moment::at(now), end.0),
                ChainState::Broadcast(broadcast) if broadcast.last_ns() > now.0 => {
                    next_ns = next_ns.min(broadcast.last_ns())
                }
                _ => {}
            }
        }
        self.horizon.next_review = SimTime(next_ns);
        self.fabric.scheduler.flush();
    }

    /// What was measured of each of the model's chains, if the run ends now.
    pub(in crate::simulation) fn measurements(&self) -> Vec<Measurement> {
        let now_ns = self.now.0;
        let ending = |is_unfinished: bool| if is_unfinished { Ending::CutOff } else { Ending::Complete };
        let measure =
            |(chain, protocol): (&ChainState, &ConsensusPlan)| match chain {
                ChainState::Blocks(chain) => {
                    let (slot, limit) = match protocol.keeps_time() {
                        true => (chain.slot_at(Moment::at(self.now)).min(chain.last_slot + 1), EXTRA_SLOTS),
                        false => (chain.latest_proposal().0, chain.open_slots() - 1),
                    };
                    // Under churn, some node has always just returned.
                    let is_unfinished =
                        chain.is_unfinished(self.activity()) || chain.finality_is_overdue(slot, limit);
                    let has_halted = || !protocol.keeps_time() && self.has_halted(chain, protocol);
                    let has_stalled = chain.finality_has_stalled(slot, limit)
                        || is_unfinished && (has_halted() || self.lacks_quorum(chain));
                    Some(chain.measurement(
                        now_ns,
                        if has_stalled { Ending::Stalled } else { ending(is_unfinished) },
                    ))
                }
                ChainState::Broadcast(broadcast) => {
                    Some(broadcast.measurement(now_ns, ending(broadcast.is_unfinished(&self.fabric, now_ns))))
                }
                ChainState::Fleet(_) => None,
            };
        self.with_protocols().filter_map(measure).collect()
    }
}
