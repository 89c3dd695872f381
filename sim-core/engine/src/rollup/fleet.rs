//! A fleet: many rollups of one kind as one entry of the event loop.
//!
//! [`RollupFleet`] routes timers, messages and notices of the L1 to its venues and their markets, and notifies the users and bridges above
//! them: its own at once, and an economy's after the event. The order of these calls is part of the result, because it is the order
//! of a node's timers and messages.
//!
//! **Captures.** Rollups share code, contracts and genesis, by reference; a rollup's own state is a persistent diff
//! over them. What every rollup has is two dense arrays: its share of the demand and its place among the active,
//! twelve bytes. Where liquidity is spread, each has its part of every pool's reserves, set when it becomes active and
//! a function of its number alone. A rollup becomes active with the first transaction that reaches its sequencer and only then holds
//! anything else. Nothing is pending for the others.
//!
//! **Leaves out.** Empty blocks (a rollup makes none), forced inclusion, sequencers that fail over. A batch in flight is not
//! changed; one in an orphaned L1 block is offered again.
//!
//! **Parameters.** [`FleetModel`]. **Checked against** conservation of transactions, the order of labels, Little's law
//! and the bound of the L1 in `tests/it/rollup_fleet.rs`.

mod report;
mod snapshot;
mod streaming;
mod l1;

pub(crate) use report::RecordPeriod;

use super::bridge::accounts::BridgeAccounts;
use super::directory::{Directory, FleetSite, Venues, VenuesView};
use super::liquidity::markets::Markets;
use super::look::{FleetMachines, FleetView, Followed};
use super::samples::Samples;
use super::users::{Demand, FleetEvent};
use super::venue::batcher::{Batcher, HostOffers};
use super::venue::context::{AnyHost, DelayedMessage, FleetContext, Port};
use super::venue::core::{Config, FleetCore, NewBlock, VenueStart, beneficiary};
use super::venue::derive::{Derivation, L2Block};
use super::venue::followers::Followers;
use super::venue::labels::Labels;
use super::venue::replies::SequencerReply;
use super::venue::rpc::{RpcNode, TxSamplers};
use super::venue::sequencing::Sequencing;
use super::venue::{Rollups, conservation};
use crate::chain::schedule::Schedule;
use crate::consensus::l1::L1View;
use crate::consensus::step_times::StepTimes;
use crate::execution::builder::BlockExecutor;
use crate::execution::host::{FleetTimer, Host, RunError, Timer};
use crate::execution::state::WorldState;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::workload::Pricing;
use crate::workload::economy::WorkloadContracts;
use sim_model::chain::limits::BlockLimits;
use sim_model::consensus::behaviour::Behaviour;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Weighted, WeightsError};
use sim_model::net::message::MessageKind;
use sim_model::rollup::bridge::params::{BridgePlan, TravellersPlan};
use sim_model::rollup::model::FleetModel;
use sim_model::rollup::record::Party;
use sim_model::rollup::settled::Settled;
use sim_model::rollup::shares::Shares;
use std::ops::Range;
use std::sync::Arc;

/// What a fleet is made of.
pub struct FleetSetup {
    /// Number among the simulation's chains; the model's own chains come first.
    pub chain: u32,
    /// Root seed.
    pub seed: u64,
    /// Accounts and contracts.
    pub economy: Arc<WorkloadContracts>,
    /// The state every rollup starts from.
    pub genesis: WorldState,
    /// Executes blocks.
    pub executor: BlockExecutor,
    /// The cost model of their execution.
    pub pricing: Pricing,
    /// The costs that the scenario states.
    pub(crate) steps: StepTimes,
    /// RPC nodes with their regions and relative numbers of users.
    pub gateways: Vec<(NodeId, u32, u64)>,
    /// Nodes of sequencers and batchers.
    pub sequencers: Vec<NodeId>,
    /// Nodes of arbitrageurs with their regions.
    pub arbitrageurs: Vec<(NodeId, u32)>,
    /// Nodes of searchers with their regions.
    pub searchers: Vec<(NodeId, u32)>,
    /// Nodes of bridge operators with their regions, taken in turn.
    pub bridges: Vec<(NodeId, u32)>,
    /// Who proposes on the L1.
    pub schedule: Schedule,
    /// Its last slot.
    pub last_slot: u32,
    /// Nodes of providers of liquidity with their regions.
    pub providers: Vec<(NodeId, u32)>,
    /// Slot time of the L1, ns.
    pub slot_ns: u64,
    /// Nobody sends anything after this, ns.
    pub last_ns: u64,
}

/// What an economy gives to a fleet of its venues.
pub(crate) struct Membership {
    /// By rollup.
    pub starts: Vec<VenueStart>,
    pub bridges: Vec<BridgePlan>,
    pub travellers: Vec<TravellersPlan>,
}

/// A fleet of rollups.
#[derive(Clone)]
pub struct RollupFleet {
    /// Number among the simulation's chains.
    pub chain: u32,
    /// Chain number of its L1.
    pub l1: u32,
    pub(crate) site: FleetSite,
    /// `None` for the venues of an economy, which takes their `events`.
    demand: Option<Demand>,
    pub(crate) events: Vec<FleetEvent>,
    /// The first violation of conservation that its bridges have found.
    failure: Option<RunError>,
    last_slot: u32,
    samples: Samples,
    taken: streaming::Taken,
}

impl RollupFleet {
    /// Its machines, given the region of each node.
    pub(crate) fn machines(&self, region: impl Fn(u32) -> usize) -> FleetMachines {
        snapshot::machines(self, region)
    }

    /// A snapshot of the fleet, with the details of what `follow` selects.
    pub fn look(&self, l1: &impl L1View, follow: Option<Followed>) -> FleetView {
        snapshot::fleet_view(self, l1, follow)
    }

    /// A fleet that has not started, with these nodes as its followers.
    pub(crate) fn of(
        model: FleetModel,
        setup: FleetSetup,
        followers: Range<u32>,
        membership: Option<Membership>,
        l1_limits: BlockLimits,
    ) -> Result<Self, WeightsError> {
        let FleetSetup { chain, seed, economy, genesis, slot_ns, last_ns, .. } = setup;
        let shares = Shares::new(&model.shares, model.count)?;
        let liquidity =
            model.liquidity.as_ref().map(|shares| Shares::new(shares, model.count)).transpose()?;
        let samplers = TxSamplers::new(&model.demand, &economy)?;
        let (l1, hosts) = (model.l1, setup.sequencers);
        let is_closed = membership.is_none();
        let closed = || Membership {
            starts: Vec::new(),
            bridges: model.bridges.clone(),
            travellers: model.travellers.clone(),
        };
        let Membership { starts, bridges, travellers } = membership.unwrap_or_else(closed);
        Weighted::new(model.demand.mix.iter().map(|(_, weight)| *weight))?;
        let mut config = Config {
            chain,
            limits: model.limits(),
            fee_market: model.fee_market(),
            plan: model,
            seed,
            economy,
            genesis,
            shares,
            liquidity,
            starts,
            samplers,
            hosts,
            followers,
            slot_ns,
            l1_fork: l1_limits.fork,
            signature: l1_limits.signature(),
        };
        let mut rpc_nodes = RpcNode::of_users(&config, &setup.gateways);
        let labels = Labels::new(rpc_nodes.iter().map(|rpc_node| rpc_node.node));
        let mut account = config.economy.people();
        let mut add_agents = |party, sites: Vec<(NodeId, u32)>| {
            let first = rpc_nodes.len();
            for (node, region) in sites {
                rpc_nodes.push(RpcNode::of_agent(&config, party, node, region, account));
                account += 1;
            }
            first
        };
        let arbitrageurs = add_agents(Party::Arbitrageur, setup.arbitrageurs);
        let searchers = add_agents(Party::Searcher, setup.searchers);
        let providers = add_agents(Party::Provider, setup.providers);
        let accounts = BridgeAccounts::new(
            &mut config,
            &mut rpc_nodes,
            &bridges,
            &travellers,
            setup.gateways.len(),
            &setup.bridges,
        );
        let markets = Markets::new(&config, arbitrageurs, searchers, providers);
        let rollups = Rollups {
            sequencing: Sequencing::new(&config, setup.schedule, setup.last_slot, rpc_nodes.len()),
            followers: Followers::new(),
            batcher: Batcher::new(&config),
            derivation: Derivation::default(),
            labels,
            core: FleetCore::new(config, last_ns, rpc_nodes, setup.executor, setup.pricing, setup.steps),
        };
        let site = FleetSite { rollups, markets, accounts };
        Ok(Self {
            chain,
            l1,
            demand: is_closed.then(|| Demand::closed(&site)),
            site,
            events: Vec::new(),
            failure: None,
            last_slot: setup.last_slot,
            samples: Samples::default(),
            taken: streaming::Taken::default(),
        })
    }

    /// Its parameters.
    pub fn model(&self) -> &FleetModel {
        &self.site.rollups.core.config.plan
    }

    /// The last slot of the L1 that orders its transactions; `None` if it has sequencers.
    pub(crate) fn last_based_slot(&self) -> Option<u32> {
        (self.model().is_based() || self.model().is_l1()).then_some(self.last_slot)
    }

    /// Lets its own users and bridges act, if it has some.
    fn with_demand(
        &mut self,
        host: &mut dyn AnyHost,
        now: Moment,
        act: impl FnOnce(&mut Demand, &mut Venues<'_>),
    ) {
        let directory = Directory::Closed(self.model().count);
        if let Some(demand) = &mut self.demand {
            act(demand, &mut Venues::new(&mut self.site, &directory, host, now));
        }
    }

    /// Reads its own users and bridges, if it has some.
    fn of_demand<T>(&self, read: impl FnOnce(&Demand, &VenuesView<'_>) -> T) -> Option<T> {
        Some(read(
            self.demand.as_ref()?,
            &VenuesView { sites: &self.site, directory: &Directory::Closed(self.model().count) },
        ))
    }

    /// Notifies the users and bridges above it.
    fn emit(&mut self, host: &mut dyn AnyHost, now: Moment, event: FleetEvent) {
        let directory = Directory::Closed(self.model().count);
        let Some(demand) = &mut self.demand else { return self.events.push(event) };
        if let Err(error) = demand.handle(&mut Venues::new(&mut self.site, &directory, host, now), 0, event) {
            self.failure.get_or_insert(error);
        }
    }

    /// Sets the first timers.
    pub fn start<D: Dissemination>(&mut self, host: &mut Host<'_, D>) {
        let now = Moment::default();
        self.with_demand(host, now, |demand, venues| demand.population.start(venues));
        self.site.markets.start(&mut FleetContext::new(&mut self.site.rollups.core, host, now));
        let cx = &mut FleetContext::new(&mut self.site.rollups.core, host, now);
        if let Some(based) = self.site.rollups.sequencing.based() {
            based.start(cx);
        }
        if !cx.config().plan.is_l1() {
            self.site.rollups.batcher.start(cx);
        }
    }

    /// A timer of the fleet fired at a node. `timer` is its code.
    ///
    /// # Errors
    /// When a block cannot be executed at all, or something is not accounted for.
    pub fn on_timer<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        l1: &mut impl L1View,
        now: Moment,
        timer: u8,
        number: u32,
    ) -> Result<(), RunError> {
        let Timer::Fleet(timer) = Timer::decode(timer) else {
            unreachable!("timer {timer} is not a fleet's")
        };
        self.fire(host, l1, now, timer, number)
    }

    pub(crate) fn fire<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        l1: &mut impl L1View,
        now: Moment,
        timer: FleetTimer,
        number: u32,
    ) -> Result<(), RunError> {
        let FleetSite { rollups: Rollups { core, sequencing, batcher, derivation, .. }, markets, .. } =
            &mut self.site;
        let (cx, index) = (&mut FleetContext::new(core, host, now), number as usize);
        let mut offers = None;
        match (timer, sequencing.based_mut()) {
            (
                FleetTimer::Arrival
                | FleetTimer::Backlog
                | FleetTimer::Quote
                | FleetTimer::Trip
                | FleetTimer::Crossing,
                _,
            ) => self.emit(host, now, FleetEvent::Timer(timer, number)),
            (FleetTimer::Resend, _) => sequencing.on_resend(cx, l1, index),
            (FleetTimer::Sequence, _) => {
                let mut refused = Vec::new();
                let blocks = sequencing.build(cx, &mut refused, number)?;
                self.on_replies(host, now, refused, true);
                blocks.into_iter().for_each(|block| self.on_executed(host, now, block));
            }
            (FleetTimer::Sealed, _) => self.on_sealed(host, now, number),
            (FleetTimer::Based, Some(based)) => {
                let blocks = based.on_slot(cx, l1, batcher, number)?;
                if cx.config().plan.derivers > 0 {
                    blocks.into_iter().for_each(|block| derivation.add_block(block));
                }
            }
            (FleetTimer::Built, Some(based)) => offers = based.on_built(cx, l1, batcher, number),
            (FleetTimer::Channel, _) => batcher.on_channel_timeout(cx, index),
            (FleetTimer::Batcher, _) => offers = batcher.on_poll(cx, l1, index),
            (FleetTimer::Proved, _) => batcher.on_proved(cx.config(), number),
            (FleetTimer::Fetch, _) => derivation.request(cx, batcher, number),
            (FleetTimer::Derived, _) => derivation.on_derived(cx, batcher, number),
            (FleetTimer::Agent, _) => markets.on_price_step(cx, sequencing, index),
            (FleetTimer::Searcher, _) => markets.on_probe_due(cx, sequencing, number),
            (FleetTimer::Certified, _) => batcher.on_certified(cx.config(), number),
            (FleetTimer::Late, _) => match cx.core.held.take(number) {
                DelayedMessage { from, to, content, .. } if from == to => {
                    self.on_message(host, now, to, MessageKind::Block, content)
                }
                DelayedMessage { from, to, bytes, content, round } => {
                    cx.send(from, to, MessageKind::Block, bytes, content, round)
                }
            },
            (FleetTimer::Based | FleetTimer::Built, None) => unreachable!("only based rollups set {timer:?}"),
        }
        if let Some(HostOffers { node, slot, offers }) = offers {
            l1.announce(host, now, node, slot, offers);
        }
        self.site.rollups.derivation.add_batches(&self.site.rollups.batcher);
        self.failure.take().map_or(Ok(()), Err)
    }

    /// The senders of transactions learn that these are confirmed or refused.
    fn on_replies(&mut self, host: &mut dyn AnyHost, now: Moment, txs: Vec<u32>, is_refused: bool) {
        for handle in txs {
            self.site.markets.on_reply(&FleetContext::new(&mut self.site.rollups.core, host, now), handle);
            self.emit(host, now, FleetEvent::Reply { handle, is_refused });
        }
    }

    /// The result of a block is known.
    fn on_executed(&mut self, host: &mut dyn AnyHost, now: Moment, block: NewBlock) {
        self.site.markets.on_executed(&FleetContext::new(&mut self.site.rollups.core, host, now), &block);
        self.emit(host, now, FleetEvent::Executed(Box::new(block)));
    }

    /// Notifies bridges, senders and traders of a venue's new head. No other block has had the `new` ones among its transactions.
    fn announce(&mut self, host: &mut dyn AnyHost, now: Moment, place: usize, txs: &[u32], new: Vec<u32>) {
        let rollup = self.site.rollups.core.active[place].number;
        self.emit(host, now, FleetEvent::Sealed { rollup, txs: new });
        for reply in SequencerReply::by_rpc_node(&self.site.rollups.core, txs, false) {
            let local = self.site.rollups.sequencing.confirm(
                &mut FleetContext::new(&mut self.site.rollups.core, host, now),
                place,
                reply,
            );
            self.on_replies(host, now, local, false);
        }
        let FleetSite { rollups, markets, .. } = &mut self.site;
        let pools = markets.on_sealed(
            &mut FleetContext::new(&mut rollups.core, host, now),
            &mut rollups.sequencing,
            place,
            txs,
        );
        if !pools.is_empty() {
            self.emit(host, now, FleetEvent::Traded { rollup, pools });
        }
    }

    /// The execution time of blocks has passed: each becomes its rollup's head, and every part learns of it.
    fn on_sealed(&mut self, host: &mut dyn AnyHost, now: Moment, number: u32) {
        for place in self.site.rollups.sequencing.finished(number) {
            let Some(block) = self
                .site
                .rollups
                .sequencing
                .seal(&mut FleetContext::new(&mut self.site.rollups.core, host, now), place)
            else {
                continue;
            };
            self.announce(host, now, place, &block.txs, block.txs.clone());
            self.site.rollups.followers.on_sealed(
                &mut FleetContext::new(&mut self.site.rollups.core, host, now),
                place,
                &block,
            );
            self.emit(host, now, FleetEvent::Quoted(self.site.rollups.core.active[place].number));
            let cx = &mut FleetContext::new(&mut self.site.rollups.core, host, now);
            if cx.config().plan.derivers > 0 {
                let head = &cx.core.active[place];
                let (rollup, height, state) = (head.number, head.totals.blocks, head.state.id());
                let (txs, durations) = (
                    block.txs.clone(),
                    block
                        .stages
                        .importing
                        .iter()
                        .map(|stages| stages.pace_ns(cx.core.pricing.backlog()))
                        .collect(),
                );
                self.site.rollups.derivation.add_block(L2Block {
                    rollup,
                    txs,
                    durations,
                    facts: block.feed.facts,
                    height,
                    state,
                });
            }
            self.site.rollups.batcher.on_sealed(cx, place, &block);
            self.site.rollups.sequencing.await_block(cx, place);
        }
        self.site.rollups.sequencing.end_tick(&mut FleetContext::new(&mut self.site.rollups.core, host, now));
    }

    /// A message of the fleet is complete at a node.
    pub fn on_message<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        kind: MessageKind,
        content: u32,
    ) {
        self.receive(host, now, node, kind, content);
    }

    fn receive(
        &mut self,
        host: &mut dyn AnyHost,
        now: Moment,
        node: NodeId,
        kind: MessageKind,
        content: u32,
    ) {
        let FleetSite {
            rollups: Rollups { core, sequencing, followers, batcher, derivation, .. },
            markets,
            ..
        } = &mut self.site;
        let cx = &mut FleetContext::new(core, host, now);
        match (kind, Port::of(content)) {
            (MessageKind::Transactions, _) => sequencing.on_transactions(cx, content),
            (MessageKind::Blob, _) => derivation.on_blobs(cx, batcher, node, content),
            (_, Port::Followers) => {
                if let Some(block) = followers.on_block(cx, node, content) {
                    self.emit(host, now, FleetEvent::Unverified(block));
                }
            }
            (_, Port::Markets) => markets.on_message(cx, sequencing, content),
            (_, Port::Bridges | Port::Quotes | Port::Travellers) => {
                self.emit(host, now, FleetEvent::Message(content))
            }
            (_, Port::RpcNodes) => {
                let reply = sequencing.on_reply(cx, content);
                self.on_replies(host, now, reply.txs, reply.refused);
            }
        }
    }

    /// Replaces a node's behaviour. It concerns a sequencer only `as_sequencer`, whereas a proposer censors its based rollups too.
    pub(crate) fn behave(&mut self, node: NodeId, behaviour: Behaviour, as_sequencer: bool) {
        let behaviour = if self.model().is_based() {
            Behaviour::default().censoring(behaviour.censored_ppm)
        } else if as_sequencer && self.site.rollups.batcher.host_at(node).is_some() {
            behaviour
        } else {
            Behaviour::default()
        };
        if behaviour != self.site.rollups.core.behaviour(node) {
            self.site.rollups.core.behaviours.insert(node, behaviour);
        }
    }

    /// Replaces the cost model for blocks built from now on.
    pub fn set_pricing(&mut self, pricing: Pricing) {
        self.site.rollups.core.steps.price(&pricing);
        self.site.rollups.core.pricing = pricing;
    }

    /// From `at_ns` on users send `factor_ppm` times the model's rate.
    pub fn set_load(&mut self, at_ns: u64, factor_ppm: u64) {
        self.set_load_at(at_ns, |_| true, factor_ppm);
    }

    /// As [`RollupFleet::set_load`], for the users of some RPC nodes.
    pub(crate) fn set_load_at(&mut self, at_ns: u64, is_selected: impl Fn(NodeId) -> bool, factor_ppm: u64) {
        if let Some(demand) = &mut self.demand {
            demand.population.set_load(at_ns, is_selected, factor_ppm);
        }
    }

    /// Takes a sample if one is due. All events before `now_ns` have been handled, and none at it.
    pub fn sample(&mut self, now_ns: u64) {
        self.samples.take(&self.site.rollups.core, &self.site.rollups.sequencing, now_ns);
    }

    /// Accounts for everything on all rollups and bridges, at the end of a run.
    ///
    /// # Errors
    /// If funds have appeared since genesis, or are missing without having been burnt.
    pub fn audit(&mut self) -> Result<(), RunError> {
        let FleetCore { config, active, auditor, .. } = &mut self.site.rollups.core;
        active.iter().try_for_each(|r| auditor.check_state(config, r.number, &r.state, r.burnt_wei))?;
        self.of_demand(|demand, venues| demand.bridges.audit(venues)).unwrap_or(Ok(()))
    }

    /// Gives one wei more to whoever collects a rollup's tips, out of nothing.
    pub(crate) fn forge_a_wei(&mut self, place: usize) {
        let address = beneficiary(self.site.rollups.core.sequencer(place));
        conservation::forge_a_wei(&mut self.site.rollups.core.active[place], address);
    }

    /// Takes out the settled transactions of users, for a run that streams them.
    pub(crate) fn take_settled(&mut self, now_ns: u64, lot: Option<usize>, take: impl FnMut(usize, Settled)) {
        let users = self.site.rollups.labels.rpc_nodes();
        self.taken.more(&mut self.site.rollups.core, &mut self.site.markets, users, now_ns, lot, take);
    }

    /// Rollups that were sent something.
    pub(crate) fn active_rollups(&self) -> usize {
        self.site.rollups.core.active.len()
    }

    /// Bytes the fleet holds, states and channels included by their lengths.
    pub fn heap_bytes(&self) -> usize {
        self.site.rollups.core.heap_bytes()
            + self.site.rollups.sequencing.heap_bytes()
            + self.site.rollups.batcher.heap_bytes()
            + self.demand.as_ref().map_or(0, Demand::heap_bytes)
            + self.site.rollups.derivation.heap_bytes()
    }
}
