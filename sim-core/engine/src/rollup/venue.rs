//! Venues take transactions, reply, and give quotes. They know no users, bridges or markets, which `tests/it/tidy.rs` checks.
//!
//! Each part keeps its state private, and works through a `context` on the shared `core`.
//!
//! | job | parts |
//! |---|---|
//! | taking transactions | `rpc` makes them; [`resend`] retransmits; `admission` refuses as Nitro does |
//! | ordering | `sequencing` passes them to a [`sequencer`] and its `queue`, a `shared` one, the L1's proposers (`based`), or the L1 itself (`native`) |
//! | executing | `filling`, `fees`, `metering`, `paid`, `throttle` and `sustain` make blocks; `steps` add stated costs; `conservation` audits them |
//! | quoting | `pressure` counts what full blocks leave behind, and raises tips |
//! | replying | `replies` come from a sequencer, or by a `carrier`; [`labels`] follow the L1 |
//! | replicating | `followers` get the blocks; `derive` takes them from the L1 |
//! | posting | the [`batcher`], with `unbatched`, `channel`, [`compress`], `sizes`, `targets` and [`data_layer`](sim_model::rollup::venue::data_layer) |

pub(crate) mod admission;
pub(crate) mod based;
pub mod batcher;
pub(crate) mod busy;
pub(crate) mod carrier;
pub(crate) mod channel;
pub mod compress;
pub(crate) mod conservation;
pub(crate) mod context;
pub(crate) mod core;
pub(crate) mod derive;
pub(crate) mod filling;
pub(crate) mod followers;
pub mod labels;
pub(crate) mod metering;
pub(crate) mod native;
pub(crate) mod pressure;
pub(crate) mod queue;
pub(crate) mod replies;
pub mod resend;
pub(crate) mod rpc;
pub mod sequencer;
pub(crate) mod sequencing;
pub(crate) mod shared;
pub(crate) mod sizes;
pub(crate) mod stages;
pub(crate) mod steps;
pub mod sustain;
pub(crate) mod targets;
pub(crate) mod throttle;
pub(crate) mod unbatched;

use self::core::FleetCore;
use self::pressure::Pressure;
use crate::consensus::chain::offers::L1Fees;
use parallel_evm::Address;
use sim_model::chain::fee_market::MarketState;
use sim_model::chain::lanes::{NO_LANE, Premium};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The venues of one fleet.
#[derive(Clone)]
pub(crate) struct Rollups {
    pub core: FleetCore,
    pub sequencing: sequencing::Sequencing,
    pub followers: followers::Followers,
    pub batcher: batcher::Batcher,
    pub derivation: derive::Derivation,
    pub labels: labels::Labels,
}

/// What a transaction that reaches a venue now would pay and wait.
#[derive(Clone, Debug)]
pub(crate) struct VenueQuote {
    pub prices: MarketState,
    pub gas_limit: u64,
    /// The wait on an idle venue, what execution adds to it, and what a backlog adds.
    pub idle_s: f64,
    pub execution_s: f64,
    pub queue_s: f64,
    /// Under a cap: the wait that each key's backlog adds.
    pub queues_s: BTreeMap<Address, f64>,
    /// How far tips have risen above the usual ones, wei per gas.
    pub tip_rise_wei: f64,
    /// By the number of a lane, if there are lanes: what holds for it in place of `queue_s` and `tip_rise_wei`.
    pub lanes: Vec<Premium>,
    /// The base fee and the blob fee, once its batcher has polled the L1.
    pub l1_fees: Option<L1Fees>,
    /// What its latest batch paid per transaction, where that is what its users pay.
    pub batch_wei: u128,
}

impl Rollups {
    /// The planned time between the confirmations of a rollup, ns.
    pub fn interval_ns(&self, number: u32) -> u64 {
        let rules = &self.core.config.plan.rules;
        self.sequencing
            .sequencer(self.core.place(number))
            .map_or(rules.soft_ns, |sequencer| sequencer.interval_ns(rules))
    }

    /// The machine from which `sustain` takes a rollup's gas limit.
    pub fn slowest(&self, number: u32) -> Option<sustain::LimitingResource> {
        self.sequencing.sequencer(self.core.place(number))?.slowest()
    }

    /// What the blocks of a rollup with `sustain` have cost its machines.
    pub(crate) fn machine_costs(&self, number: u32) -> Option<sustain::MachineCosts> {
        self.sequencing.sequencer(self.core.place(number))?.machine_costs()
    }

    /// The quote of a rollup. One that `follows_block` has the prices of the next block, although that has not begun.
    pub fn quote(&self, number: u32, now_ns: u64, follows_block: bool) -> VenueQuote {
        let (core, config, place) = (&self.core, &self.core.config, self.core.place(number));
        let (rules, head) = (&config.plan.rules, core.active.get(place));
        let pressure = head
            .map_or_else(|| Cow::Owned(Pressure::new(config, number)), |head| Cow::Borrowed(&head.pressure));
        let mut quote = VenueQuote {
            tip_rise_wei: pressure.tip_rise_wei(),
            lanes: Vec::new(),
            prices: config.first_prices(number),
            gas_limit: head.map_or(rules.gas_limit, |head| head.gas_limit),
            idle_s: if rules.on_demand { 0.0 } else { self.interval_ns(number) as f64 / 2e9 },
            execution_s: core.behaviour(config.sequencer(number)).publication_delay_ns as f64 / 1e9,
            queue_s: config.start_of(number).map_or(0.0, |start| start.queue_s),
            queues_s: BTreeMap::new(),
            l1_fees: self.batcher.l1_fees(config.host_of(number)),
            batch_wei: head.map_or(0, |head| head.data_fee_wei),
        };
        if let Some(carrier) = &core.carrier {
            let unused = carrier::Waits::default();
            let waits = carrier.waits.get(&number).unwrap_or(&unused);
            quote.idle_s = waits.mean_s(&config.plan, now_ns);
            if let Some((slot, prices)) = &waits.next {
                let empty = u64::from(carrier.slot.saturating_sub(*slot));
                (quote.prices, quote.queue_s) =
                    (rules.next_prices(prices.clone(), 0, empty, empty * rules.block_ns), 0.0);
            }
            quote.queue_s = quote.queue_s.max(waits.queue_s(core, now_ns));
            quote.queues_s.clone_from(&waits.queues_s);
        } else if let Some((head, sequencer)) = head.zip(self.sequencing.sequencer(place))
            && head.totals.blocks > 0
        {
            let [start_s, execution_s, queue_s] =
                sequencer.waits_ns(config, head, now_ns).map(|ns| ns as f64 / 1e9);
            quote.execution_s += execution_s + if follows_block { 0.0 } else { start_s - quote.idle_s };
            (quote.prices, quote.queue_s) =
                (sequencer.prices_at(config, head, now_ns, follows_block), queue_s);
            quote.queues_s.clone_from(&sequencer.queues_s);
        }
        if !config.plan.lanes.is_empty() {
            // Timeouts can empty a queue without a block.
            let is_idle = self.sequencing.sequencer(place).is_some_and(|sequencer| sequencer.waiting() == 0);
            let has_drained = is_idle && core.carrier.is_none();
            quote.lanes =
                pressure.premiums(if has_drained { 0.0 } else { self.interval_ns(number) as f64 / 1e9 });
            if head.is_some_and(|head| head.totals.blocks > 0) {
                quote.queue_s = quote.lanes[NO_LANE].queue_s;
            }
        }
        quote
    }
}
