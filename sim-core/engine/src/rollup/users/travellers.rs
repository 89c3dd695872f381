//! Cross-rollup users and their operations.
//!
//! **Captures.** A user of a class with the policy `Travel` draws a home, a target (where liquidity is), a pair of tokens, a direction, an amount.
//! They use the pool updates that their RPC node has received from every rollup. A quote applies the contract's arithmetic to these reserves, and a
//! trade that falls short of it by more than their slippage tolerance reverts. *Local*: they trade at home. *Bridge*: they bridge the amount to the
//! target, trade there, and bridge the proceeds home; *Remote* does so with a target other than home. *Route*: they split it over home and the
//! rollups with the deepest pools, as [`crate::rollup::liquidity::route`] computes. *Together*: they trade on several at once (`together`). *Move*:
//! they only bridge it to another rollup. Every step begins when the RPC node has learnt the result of the one before. An operation ends with one of
//! [`OUTCOMES`](sim_model::rollup::bridge::record::OUTCOMES), or is in flight at the end.
//!
//! **Leaves out.** Users who change their minds, trade again what is stuck, or compare bridges; the path from the user to the RPC node.
//!
//! **Parameters** [`crate::rollup::bridge::params::TravellersPlan`](sim_model::rollup::bridge::params::TravellersPlan). **Source** the kinds of operations: our own. **Checked against**
//! conservation of operations and tokens (`tests/it/rollup_bridges.rs`), closed forms (`validation`).

mod report;
mod together;

use super::decision::{Menu, UserAction};
use super::journey::Journey;
use super::population::UserStream;
use crate::net::message::CONTROL_BYTES;
use crate::rollup::bridge::MESSAGE_TAG;
use crate::rollup::bridge::transfers::{self, BridgeStep, Owner, Transfer, TransferOrder, Transfers, fee};
use crate::rollup::directory::{TxRef, Venues, VenuesView};
use crate::rollup::liquidity::pool::Pool;
use crate::rollup::liquidity::{Reserves, float};
use crate::rollup::venue::context::{Mailbox, Port};
use crate::rollup::venue::core::NewBlock;
use parallel_evm::U256;
use parallel_evm::contracts::amm;
use sim_model::kernel::math;
use sim_model::kernel::random::{log_normal, uniform_below};
use sim_model::rollup::bridge::params::{BridgePlan, PolicyPlan, TravellersPlan};
use sim_model::rollup::bridge::record::{Outcome, Stage};
use sim_model::rollup::params::SequencingPlan;
use sim_model::rollup::record::{BUNDLE_FAILED, Fate};
use sim_model::rollup::shares::Shares;
use sim_model::workload::economy::RESERVE;
use sim_model::workload::params::TxKind;
use std::sync::Arc;

/// A pool in a message, bytes: number and two words.
const POOL_BYTES: u64 = 68;
/// The denominator of parts per billion.
const WHOLE: u64 = 1_000_000_000;

mod field {
    pub const HOME: u64 = 1;
    pub const TARGET: u64 = 2;
    pub const POOL: u64 = 3;
    pub const SIDE: u64 = 4;
    pub const SIZE: u64 = 5;
    pub const OTHER: u64 = 6;
}

/// What an RPC node knows of a pool on every rollup: the reserves, and the block that they are from.
#[derive(Clone, Debug)]
struct KnownPool {
    reserves: Vec<Reserves>,
    blocks: Vec<u64>,
}

/// A cross-rollup operation.
#[derive(Clone, Debug)]
struct Trip {
    policy: PolicyPlan,
    /// Whether its swaps go to a shared sequencer as one bundle.
    is_bundle: bool,
    account: u32,
    pool: u32,
    zero_for_one: bool,
    pub plan: u32,
    pub origin: u32,
    pub home: u32,
    pub target: u32,
    pub amount: U256,
    /// What the amount is worth in the other token at the start.
    pub fair: f64,
    /// Its sequence number at its RPC node.
    pub order: u32,
    pub started_ns: u64,
    pub deadline_ns: u64,
    pub ended_ns: u64,
    pub legs: u32,
    pub open: u32,
    pub hops: u32,
    pub received: U256,
    /// The part of the amount that was executed.
    pub through: U256,
    /// The share of its value paid as bridge fees.
    pub fees: f64,
    pub outcome: Option<Outcome>,
}

/// The reserves of the pools that a venue's block has changed, for one RPC node.
#[derive(Clone)]
struct Update {
    origin: u32,
    venue: u32,
    block: u64,
    pools: Vec<(u32, Reserves)>,
}

/// A part of an operation that goes to one rollup.
#[derive(Clone, Debug)]
struct Leg {
    pub trip: u32,
    /// The swap's input.
    amount_in: U256,
    /// The swap's minimum output.
    min_out: U256,
    /// The swap's output; `None` if it reverted or is pending.
    out: Option<U256>,
    /// The transaction of the trade, once it is in a block.
    pub swap: Option<TxRef>,
    rollup: u32,
    part: U256,
    over: bool,
}

/// Travellers and their operations.
#[derive(Clone)]
pub(crate) struct Trips {
    plans: Arc<[TravellersPlan]>,
    /// The venues' shares of the liquidity.
    places: Arc<Shares>,
    /// By RPC node and pool.
    known: Vec<Vec<KnownPool>>,
    updates: Mailbox<Update>,
    trips: Vec<Trip>,
    legs: Vec<Leg>,
    /// The operations that have just ended, and whether each went through.
    pub ended: Vec<(u32, bool)>,
}

/// An operation that a user considers.
pub(super) struct Planned {
    trip: Trip,
    legs: Vec<Leg>,
}

impl Planned {
    pub fn journey(&self, venues: &VenuesView<'_>, menu: &Menu, waiting_wei_per_s: f64) -> Journey {
        let trip = &self.trip;
        let kind = menu.kinds.iter().position(|kind| kind.is_swap()).expect("travellers swap");
        Journey {
            action: UserAction {
                kind,
                swap_wei: float(trip.amount) / RESERVE as f64 * menu.worth_wei,
                waiting_wei_per_s,
            },
            keys: menu.keys_of_pool(venues, trip.pool as usize),
            strategy: trip.policy,
            home: trip.home as usize,
            target: trip.target as usize,
            legs: self.legs.iter().map(|leg| (leg.rollup as usize, trip.share_of(leg))).collect(),
        }
    }
}

impl Trip {
    fn share_of(&self, leg: &Leg) -> f64 {
        float(leg.part) / float(self.amount).max(1.0)
    }
}

impl Trips {
    /// Travellers who know the genesis, if there are any.
    pub fn new(venues: &VenuesView<'_>, plans: &[TravellersPlan], places: &Shares) -> Option<Self> {
        plans.first()?;
        let (config, origins) = (venues.config(0), venues.site(0).accounts.of_travellers as usize);
        let pool = |venue| {
            Pool::at_genesis(
                venues.config(venue).economy.pools_plan(),
                venues.config(venue).reserve(venues.rollup(venue)),
            )
        };
        let reserves = (0..venues.count()).map(|venue| pool(venue).virtual_reserves()).collect();
        let known = KnownPool { reserves, blocks: vec![0; venues.count() as usize] };
        Some(Self {
            plans: plans.into(),
            places: Arc::new(places.clone()),
            known: vec![vec![known; config.economy.pools().len()]; origins],
            updates: Mailbox::new(Port::Travellers),
            trips: Vec::new(),
            legs: Vec::new(),
            ended: Vec::new(),
        })
    }

    pub fn heap_bytes(&self) -> usize {
        self.trips.capacity() * size_of::<Trip>() + self.legs.capacity() * size_of::<Leg>()
    }

    fn trip_of(&self, leg: u32) -> &Trip {
        &self.trips[self.legs[leg as usize].trip as usize]
    }

    /// The number of the next operation.
    pub fn next(&self) -> u32 {
        self.trips.len() as u32
    }

    /// A leg's operation, its share of that, and its trade if that has been executed.
    pub fn leg(&self, number: u32) -> ((u32, f64), Option<TxRef>) {
        let leg = &self.legs[number as usize];
        ((leg.trip, self.trip_of(number).share_of(leg)), leg.swap)
    }

    /// A user begins the operation that was planned last.
    pub(super) fn begin(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        Planned { trip, legs }: Planned,
    ) {
        let bridge = trip.policy.bridge().map(|bridge| &transfers.bridges[bridge as usize]);
        let reaches = |to: u32| {
            to == trip.home || bridge.is_none_or(|bridge| bridge.serves(trip.home) && bridge.serves(to))
        };
        if !legs.iter().all(|leg| reaches(leg.rollup)) {
            return self.trips.push(Trip {
                outcome: Some(Outcome::NoBridge),
                ended_ns: venues.now_ns,
                open: 0,
                ..trip
            });
        }
        let first = self.legs.len() as u32;
        self.trips.push(trip);
        self.legs.extend(legs);
        let legs = first..self.legs.len() as u32;
        if !legs.is_empty() && self.trip_of(first).policy.is_together() {
            let txs: Vec<TxRef> = legs.map(|leg| self.enter_swap(venues, transfers, leg)).collect();
            if self.trip_of(first).is_bundle {
                if !venues.submit_bundle(&txs, self.trip_of(first).deadline_ns) {
                    txs.into_iter().for_each(|tx| self.on_refused(venues, transfers, tx));
                }
            } else {
                txs.into_iter().for_each(|tx| self.submit(venues, transfers, tx));
            }
        } else {
            legs.for_each(|leg| self.begin_leg(venues, transfers, leg));
        }
    }

    /// Draws the operation of a stream's user, who follows the plan with this number.
    pub(super) fn plan(
        &self,
        venues: &mut Venues<'_>,
        bridges: &[BridgePlan],
        stream: &UserStream,
        draws: u32,
        number: u32,
    ) -> Planned {
        let (config, origin) = (Arc::clone(&venues.core(0).config), stream.rpc_node as u32);
        let (plan, places) = (&self.plans[number as usize], &*self.places);
        let homes = stream.funds.as_ref().unwrap_or(&config.shares);
        let random = |field| stream.arrivals.random(field, draws);
        let home = plan.home.unwrap_or_else(|| homes.sample(random(field::HOME)));
        let target = match plan.policy {
            PolicyPlan::Remote { .. } => places.sample_other(random(field::TARGET), home),
            _ => plan.target.unwrap_or_else(|| places.sample(random(field::TARGET))),
        };
        // A pure transfer needs two distinct ends, so the one that the plan leaves open is drawn again.
        let other = |shares: &Shares| shares.sample_elsewhere(random(field::OTHER), home);
        let (home, target) = match plan.policy {
            PolicyPlan::Move { .. } if home == target && plan.target.is_none() => (home, other(places)),
            PolicyPlan::Move { .. } if home == target => (other(homes), target),
            _ => (home, target),
        };
        let pool = uniform_below(random(field::POOL), config.economy.pools().len() as u64) as u32;
        let zero_for_one = random(field::SIDE) & 1 == 0;
        let sigma = math::ln(plan.value_p90_ppm as f64 / 1e6) / math::normal_quantile(0.9);
        let median = plan.value_ppm as f64 / 1e6 * RESERVE as f64;
        let units = log_normal(random(field::SIZE), median, sigma) as u128;
        let amount = U256::from(units.clamp(RESERVE / 1_000_000_000, RESERVE));
        let pools = &self.known[origin as usize][pool as usize].reserves;
        let (site, _, now) = venues.open(0);
        let path = site.markets.reference_prices();
        let log = path.map_or_else(|| pools[home as usize].log_price(), |path| path.log(now.time.0, pool));
        let (first, origins) = (site.accounts.first_traveller(number), site.accounts.of_travellers);
        // Accounts are used round-robin, each at a single RPC node, which tracks its nonces.
        let turn = draws % (plan.accounts / origins).max(1) * origins + origin;
        let route = route(
            bridges,
            plan.policy,
            pools,
            config.plan.pool_fee(),
            WantedSwap { home, target, zero_for_one, amount },
        );
        let target = route.iter().max_by_key(|(_, part, _)| *part).map_or(target, |(rollup, _, _)| *rollup);
        let gain = math::exp(if zero_for_one { log } else { -log });
        let is_shared = |venue: u32| {
            matches!(venues.config(venue).plan.rules.sequencing, SequencingPlan::Shared { .. })
                && venues.config(venue).chain == venues.config(target).chain
        };
        let trip = Trip {
            policy: plan.policy,
            is_bundle: plan.policy.is_together()
                && route.len() > 1
                && route.iter().all(|(venue, ..)| is_shared(*venue)),
            account: first + turn,
            pool,
            zero_for_one,
            plan: number,
            origin,
            home,
            target,
            amount,
            fair: float(amount) * if plan.policy.trades() { gain } else { 1.0 },
            order: draws,
            started_ns: venues.now_ns,
            deadline_ns: venues.now_ns + plan.deadline_ns,
            ended_ns: 0,
            legs: route.len() as u32,
            open: route.len() as u32,
            hops: 0,
            received: U256::ZERO,
            through: U256::ZERO,
            fees: 0.0,
            outcome: None,
        };
        let legs = route.into_iter().map(|(rollup, part, quote)| {
            let min_out = quote - quote * U256::from(plan.slippage_ppb) / U256::from(WHOLE);
            Leg {
                trip: self.next(),
                amount_in: part,
                min_out,
                out: None,
                swap: None,
                rollup,
                part,
                over: false,
            }
        });
        Planned { trip, legs: legs.collect() }
    }

    /// A leg begins with a transfer, or with a trade at home.
    fn begin_leg(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        let (leg, trip) = (&self.legs[number as usize], self.trip_of(number));
        if leg.rollup != trip.home {
            self.transfer(venues, transfers, number, false, leg.part);
        } else if !trip.policy.trades() {
            // The funds are already at the target.
            self.end_leg(venues, number, Outcome::Done, leg.part);
        } else {
            let tx = self.enter_swap(venues, transfers, number);
            self.submit(venues, transfers, tx);
        }
    }

    /// Creates the transaction of a leg's trade, without sending it.
    fn enter_swap(&self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) -> TxRef {
        let (leg, trip) = (&self.legs[number as usize], self.trip_of(number));
        let (config, rpc_node) =
            (venues.config(leg.rollup), venues.site(leg.rollup).accounts.origin(trip.origin));
        let (pool, input) = (
            config.economy.pools()[trip.pool as usize],
            amm::swap(trip.zero_for_one, leg.amount_in, leg.min_out),
        );
        let call =
            transfers::request(config, trip.account, pool, input, config.economy.gas_limit(TxKind::Swap));
        transfers.enter(venues, leg.rollup, rpc_node, BridgeStep::Swap(number), call)
    }

    fn submit(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, tx: TxRef) {
        if !venues.submit(tx) {
            self.on_refused(venues, transfers, tx);
        }
    }

    /// Sends an amount over a leg's bridge: to its rollup, or the proceeds back home.
    fn transfer(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        number: u32,
        homewards: bool,
        amount: U256,
    ) {
        let (config, leg) = (venues.config(0), &self.legs[number as usize]);
        let (trip, tokens) = (&self.trips[leg.trip as usize], config.economy.tokens().len() as u32);
        let Some(bridge) = trip.policy.bridge() else { return };
        // The sold token goes out, and the bought token comes back.
        let second = trip.zero_for_one == homewards;
        let token = if second { (trip.pool + 1) % tokens } else { trip.pool };
        let (from, to) = if homewards { (leg.rollup, trip.home) } else { (trip.home, leg.rollup) };
        let (owner, origin, Trip { account, deadline_ns, .. }) = (Owner::Leg(number), trip.origin, trip);
        let order = TransferOrder {
            owner,
            origin,
            account: *account,
            bridge,
            from,
            to,
            token,
            amount,
            deadline_ns: *deadline_ns,
        };
        if let Some(refused) = transfers.send(venues, order) {
            self.on_refused(venues, transfers, refused);
        }
    }

    /// A venue sends the RPC nodes the pools that its latest block has changed.
    pub fn publish_pools(&mut self, venues: &mut Venues<'_>, venue: u32, changed: &[u32]) {
        let (core, from) = (venues.core(venue), venues.sequencer(venue));
        let head = &core.active[core.place(venues.rollup(venue))];
        let pools: Vec<_> = changed
            .iter()
            .map(|pool| (*pool, core.config.pool(&head.state, *pool).virtual_reserves()))
            .collect();
        let (block, bytes) = (head.totals.blocks, CONTROL_BYTES + POOL_BYTES * pools.len() as u64);
        for origin in 0..self.known.len() as u32 {
            let to = venues.core(0).rpc_nodes[origin as usize].node;
            let round = MESSAGE_TAG ^ u64::from(origin) << 34 ^ block << 20 ^ u64::from(venue) << 2;
            let update = Update { origin, venue, block, pools: pools.clone() };
            if let Some(update) =
                self.updates.send(&mut venues.context(venue), from, to, bytes, round, update)
            {
                self.receive(update);
            }
        }
    }

    pub fn on_message(&mut self, content: u32) {
        let update = self.updates.take(content);
        self.receive(update);
    }

    fn receive(&mut self, Update { origin, venue, block, pools }: Update) {
        for (pool, held) in pools {
            let (known, venue) = (&mut self.known[origin as usize][pool as usize], venue as usize);
            // A message may overtake an earlier one.
            if block > known.blocks[venue] {
                (known.blocks[venue], known.reserves[venue]) = (block, held);
            }
        }
    }

    /// Notes what the trades in a block have paid out.
    pub fn on_executed(&mut self, transfers: &Transfers, venue: u32, block: &NewBlock) {
        for (tx, receipt) in block.receipts().map(|(handle, receipt)| (TxRef { venue, handle }, receipt)) {
            if let Some(BridgeStep::Swap(leg)) = transfers.step(tx) {
                let leg = &mut self.legs[leg as usize];
                (leg.swap, leg.out) =
                    (Some(tx), receipt.success.then(|| U256::from_be_slice(&receipt.output)));
            }
        }
    }

    /// The RPC node learns that the transfer of a leg was reverted or refunded.
    pub fn on_transfer_failed(&mut self, venues: &Venues<'_>, transfer: &Transfer, leg: u32) {
        let outcome = match transfer.stage {
            // The deposit failed, so the user still has the funds.
            Stage::Failed => Outcome::Refused,
            _ if transfer.to == self.trip_of(leg).home => Outcome::Stuck,
            _ if transfer.waited => Outcome::NoInventory,
            _ => Outcome::Refunded,
        };
        self.end_leg(venues, leg, outcome, U256::ZERO);
    }

    /// The RPC node learns that a transfer has arrived for a leg.
    pub fn on_transfer_arrived(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        transfer: u32,
        number: u32,
    ) {
        let (transfer, leg) = (&transfers[transfer], &mut self.legs[number as usize]);
        let trip = &mut self.trips[leg.trip as usize];
        trip.hops += 1;
        trip.fees += trip.share_of(leg) * float(transfer.fee) / float(transfer.amount).max(1.0);
        if transfer.to == trip.home || !trip.policy.trades() {
            return self.end_leg(venues, number, Outcome::Done, transfer.net());
        }
        leg.amount_in = transfer.net();
        let tx = self.enter_swap(venues, transfers, number);
        self.submit(venues, transfers, tx);
    }

    /// The RPC node learns the result of a leg's trade.
    pub fn on_swapped(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, number: u32) {
        let (leg, trip) = (&self.legs[number as usize], self.trip_of(number));
        let policy = trip.policy;
        let away = leg.rollup != trip.home && !policy.is_together();
        match leg.out {
            None => self.end_leg(
                venues,
                number,
                if away { Outcome::Stuck } else { Outcome::Slippage },
                U256::ZERO,
            ),
            Some(out) if policy.returns() && away => self.transfer(venues, transfers, number, true, out),
            Some(out) => self.end_leg(venues, number, Outcome::Done, out),
        }
    }

    /// The RPC node learns that a user's transaction was refused. Unless it was in a bundle, it is retried until the deadline.
    pub fn on_refused(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, handle: TxRef) {
        let (leg, sent) = match transfers.step(handle) {
            Some(BridgeStep::Swap(leg)) => (leg, None),
            Some(BridgeStep::Transfer(_, number)) => {
                let Owner::Leg(leg) = transfers[number].owner else { return };
                (leg, Some(number))
            }
            None => return,
        };
        let (tx, trip) = (*venues.tx(handle), self.trip_of(leg));
        if venues.now_ns < trip.deadline_ns && !trip.is_bundle {
            return transfers.retry(venues, handle);
        }
        let outcome = if tx.fate == Fate::Dropped(BUNDLE_FAILED) {
            Outcome::Slippage
        } else if handle.venue == trip.home || trip.policy.is_together() {
            Outcome::Refused
        } else {
            Outcome::Stuck
        };
        if let Some(number) = sent {
            transfers[number].stage = Stage::Failed;
        }
        self.end_leg(venues, leg, outcome, U256::ZERO);
    }

    /// Ends a leg, and with the last one its operation.
    fn end_leg(&mut self, venues: &Venues<'_>, number: u32, outcome: Outcome, received: U256) {
        let leg = &mut self.legs[number as usize];
        debug_assert!(!leg.over, "a leg ends once");
        leg.over = true;
        let trip = &mut self.trips[leg.trip as usize];
        trip.open -= 1;
        trip.received += received;
        if outcome == Outcome::Done {
            trip.through += leg.part;
        }
        // The first failure determines the outcome.
        if trip.outcome.is_none_or(|known| known == Outcome::Done) {
            trip.outcome = Some(outcome);
        }
        if trip.open == 0 {
            trip.ended_ns = venues.now_ns;
            let together = trip.policy.is_together();
            if together && trip.outcome != Some(Outcome::Done) && !trip.through.is_zero() {
                trip.outcome = Some(Outcome::Partial);
            }
            if trip.outcome == Some(Outcome::Done) && venues.now_ns > trip.deadline_ns {
                trip.outcome = Some(Outcome::Deadline);
            }
            self.ended.push((leg.trip, matches!(trip.outcome, Some(Outcome::Done | Outcome::Deadline))));
        }
    }
}

/// A swap that a user of the rollup `home` wants to make on `target`.
struct WantedSwap {
    home: u32,
    target: u32,
    zero_for_one: bool,
    amount: U256,
}

/// Where an operation leads: rollups, parts, and what each is quoted to yield there. `pools` holds the pair's pool on every rollup.
fn route(
    bridges: &[BridgePlan],
    policy: PolicyPlan,
    pools: &[Reserves],
    pool_fee: amm::Fee,
    WantedSwap { home, target, zero_for_one, amount }: WantedSwap,
) -> Vec<(u32, U256, U256)> {
    let fee_ppb = policy.bridge().map_or(0, |b| bridges[b as usize].kind.fee_ppb());
    let parts = match policy {
        PolicyPlan::Local => vec![(home, amount)],
        PolicyPlan::Move { .. } => return vec![(target, amount, U256::ZERO)],
        PolicyPlan::Bridge { .. } | PolicyPlan::Remote { .. } => vec![(target, amount)],
        PolicyPlan::Together { chains, hop_cost_ppb } => {
            together::split(pools, pool_fee, zero_for_one, amount, chains, hop_cost_ppb)
        }
        PolicyPlan::Route { chains, back, hop_cost_ppb, bridge } => {
            let bridge = &bridges[bridge as usize];
            let mut others: Vec<u32> = (0..pools.len() as u32)
                .filter(|rollup| *rollup != home && bridge.serves(home) && bridge.serves(*rollup))
                .collect();
            others.sort_by_key(|rollup| {
                (std::cmp::Reverse(pools[*rollup as usize].sides(zero_for_one).1), *rollup)
            });
            others.truncate(chains.saturating_sub(1) as usize);
            let rollups: Vec<u32> = std::iter::once(home).chain(others).collect();
            // The return transfer pays the fee again; adding the two is accurate for small fees.
            let bridge_ppb = fee_ppb * if back { 2 } else { 1 };
            together::best_parts(pools, pool_fee, rollups, zero_for_one, amount, hop_cost_ppb, bridge_ppb)
        }
    };
    let quoted = |(rollup, part): (u32, U256)| {
        let arrives = if rollup == home { part } else { part - fee(part, fee_ppb) };
        (rollup, part, pools[rollup as usize].quote_at(pool_fee, zero_for_one, arrives).unwrap_or_default())
    };
    parts.into_iter().map(quoted).collect()
}
