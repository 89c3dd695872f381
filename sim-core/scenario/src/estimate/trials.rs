//! What the cost model needs to know of protocols. It is guessed here, and `simulation::cost` measures it in short runs.

use super::{beacon, contents, degree, people};
use sim_model::model::{ChainModel, FleetModel, Model};
use sim_model::rollup::bridge::params::TravellersPlan;
use sim_model::workload::volume::Volume;
use std::convert::Infallible;

/// The events of a voter in a slot apart from items: its timers and its vote.
pub const VOTER: f64 = 5.0;

/// The baseline activity of a network, in events per node.
#[derive(Clone, Copy, Debug)]
pub struct Rhythm {
    /// Per ns, while nothing is sent.
    pub idle: f64,
    /// For a block with its votes, or a payload, beyond that.
    pub busy: f64,
    /// For one more small item that propagates to all nodes.
    pub item: f64,
}

/// What rollups add to their L1 in a span of time.
#[derive(Clone, Debug)]
pub struct Fleets {
    /// The length of the span, ns.
    pub span_ns: f64,
    /// The number of their events.
    pub events: f64,
    /// By fleet, those of agents included.
    pub transactions: Vec<f64>,
}

/// A full block of `Fill` or `Fused`.
pub struct BlockSample {
    /// What the block holds.
    pub block: Volume,
    /// The time to execute it on this machine, ns, if that was measured.
    pub executing_ns: Option<f64>,
}

/// The source of the figures from which a run's cost is computed: guesses, or measurements of pieces.
pub trait CostSource {
    /// Why a figure cannot be had.
    type Error;

    /// The network activity of a chain, regardless of its workload.
    fn rhythm(&mut self, model: &Model, chain: &ChainModel) -> Result<Rhythm, Self::Error>;

    /// The rollups' activity in a span of time, beyond the `rhythm` of their L1.
    fn fleets(&mut self, model: &Model, rhythm: &Rhythm) -> Result<Fleets, Self::Error>;

    /// A full block of a chain.
    fn full_block(&mut self, model: &Model, chain: &ChainModel) -> Result<BlockSample, Self::Error>;
}

/// Closed forms in place of trials.
pub(super) struct Guesses;

impl CostSource for Guesses {
    type Error = Infallible;

    fn rhythm(&mut self, model: &Model, chain: &ChainModel) -> Result<Rhythm, Infallible> {
        /// The events of a message: some wait for the downlink.
        const MESSAGE: f64 = 1.5;
        let gossip = &model.network.gossip;
        let item = MESSAGE * gossip.messages_per_node(degree(model).max(1.0) as u128) as f64;
        let busy = VOTER + item * f64::from(1 + beacon::direct_committees(chain));
        let idle = gossip.mesh().map_or(0.0, |mesh| 1.0 / mesh.heartbeat_ns.max(1) as f64);
        Ok(Rhythm { idle, busy, item })
    }

    fn fleets(&mut self, model: &Model, _: &Rhythm) -> Result<Fleets, Infallible> {
        /// The events of a transaction: its arrival, two messages of two events each, and its block's two timers.
        const TRANSACTION: f64 = 7.0;
        /// The transactions of a cross-rollup round trip.
        const JOURNEY: f64 = 7.0;
        let span_ns = people::span_ns(model, &model.chains[0]).max(1.0);
        let sent = |fleet: &FleetModel| {
            let journeys = |travellers: &TravellersPlan| {
                travellers.until_ns.map_or(span_ns, |ns| span_ns.min(ns as f64))
                    * travellers.rate_milli_tps as f64
                    / 1e12
            };
            // The number of profitable probes is not known beforehand, so searchers are assumed to send as much as users.
            let senders = if fleet.demand.trade.is_some_and(|trade| trade.searchers > 0) { 2.0 } else { 1.0 };
            senders * span_ns * fleet.demand.rate_milli_tps as f64 / 1e12
                + people::burst(&fleet.demand, fleet.demand.rate_milli_tps as f64 / 1e12, span_ns)
                + JOURNEY
                    * fleet.venue.map_or(1.0, |venue| venue.users_ppm as f64 / 1e6)
                    * model.travellers_on(fleet).iter().map(journeys).sum::<f64>()
        };
        let looks = |fleet: &FleetModel| {
            let (market, trade) = fleet.market.as_ref().zip(fleet.demand.trade)?;
            Some(f64::from(trade.arbitrageurs) * span_ns / market.step_ns.max(1) as f64)
        };
        let transactions: Vec<f64> = model.rollups.iter().map(sent).collect();
        let events = TRANSACTION * transactions.iter().sum::<f64>()
            + model.rollups.iter().filter_map(looks).sum::<f64>();
        Ok(Fleets { span_ns, events, transactions })
    }

    fn full_block(&mut self, model: &Model, chain: &ChainModel) -> Result<BlockSample, Infallible> {
        Ok(BlockSample { block: contents::largest_block(model, chain), executing_ns: None })
    }
}
