//! `Users`: users in regions send transactions; proposers include what pays best.
//!
//! **Captures.** Poisson arrivals, shared over regions like the nodes; a mix of calls to real contracts; Zipf
//! popularity of contracts, pools and counterparties; log-normal willingness to pay (EIP-1559 max fee). A user
//! hands the transaction to an RPC node of the region, which forwards the arrivals during `bundle_ns` as one
//! bundle ([`super::delivery`]); a proposer sees a transaction once a bundle with it has arrived, and picks by
//! effective tip, nonces in order. A user learns of inclusion when that RPC node has executed the block, and of finality when it is
//! final there.
//!
//! **Leaves out.** The user's own link to the RPC node; replacement and cancellation; separate paths for the transactions of a
//! gossiped bundle, which has the bytes that they would have one by one.
//!
//! **Parameters.** [`UsersPlan`].
//!
//! Pinned contents: the block of a slot holds the transactions it held in the baseline run; arms of a comparison
//! then execute the same blocks. Where a block is lost in the arm, what it held is offered to the proposers
//! after it, so that the arm carries the same load.

mod arrivals;
mod building;
pub(crate) mod censorship;
pub(crate) mod guests;
mod precedent;

pub use arrivals::UserTxStatus;
pub(crate) use building::TxInclusion;
pub(crate) use precedent::SharedPrecedent;

use super::application::{UsageSums, Wallets};
use super::delivery::Deliveries;
use super::economy::WorkloadContracts;
use super::{Pricing, Standpoint};
use crate::chain::lanes::{LaneMeter, space_on_chain};
use crate::chain::log::Log;
use crate::chain::mempool::{Mempool, TransactionLog, TxIx};
use crate::chain::nonces::Nonces;
use crate::chain::schedule::Schedule;
use crate::chain::transaction::TxId;
use crate::chain::tree::BlockIx;
use crate::chain::wire;
use crate::execution::builder::BlockExecutor;
use crate::execution::host::{ChainTimer, Host};
use crate::execution::state::WorldState;
use crate::gossip::Dissemination;
use crate::kernel::event::Moment;
use crate::net::fabric::DirectMessage;
use crate::net::message::Channel;
use arrivals::{Hot, Rpc, UserSamplers, WaitingTx};
use precedent::BundleSizes;
use sim_model::chain::fee_market::demand::BlockDemand;
use sim_model::chain::fee_market::resources::RESOURCES;
use sim_model::chain::fee_market::{Ask, BlockUse, FeeMarketPlan, KeyedBy, MarketState, Quote};
use sim_model::chain::lanes::Lanes;
use sim_model::chain::limits::{BlockLimits, Limiter, Room};
use sim_model::execution::record::Paid;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::Empirical;
use sim_model::kernel::time::SimDuration;
use sim_model::net::message::MessageKind;
use sim_model::workload::params::{Delivery, UsersPlan};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Pending transactions a pool holds at most.
const POOL_CAPACITY: usize = 1_000_000;
/// Framing of a bundle that is sent directly, bytes.
const BUNDLE_BYTES: u64 = 64;
/// Pinned contents from this many slots back may still be waiting for inclusion.
const PINNED_SLOTS: u32 = 16;

/// Contents of blocks by slot, taken from another run.
pub type Pinned = BTreeMap<u32, Arc<[TxId]>>;

/// Transactions that an RPC node sends in one message.
struct OutgoingBundle {
    transactions: Vec<TxIx>,
    /// The size of the message.
    bytes: u64,
}

/// The workload of one chain.
#[derive(Clone)]
pub struct UsersWorkload {
    plan: UsersPlan,
    seed: u64,
    economy: Arc<WorkloadContracts>,
    executor: BlockExecutor,
    pub(super) pricing: Pricing,
    samplers: Arc<UserSamplers>,
    rpcs: Vec<Rpc>,
    rpc_of_node: BTreeMap<NodeId, usize>,
    /// By account: transactions sent. RPC nodes share accounts where there are few.
    sent: Vec<u64>,
    log: TransactionLog,
    pool: Mempool,
    fates: Log<UserTxStatus>,
    deliveries: Deliveries,
    schedule: Schedule,
    slot_ns: u64,
    last_slot: u32,
    /// Another run may end after this slot, so later blocks repeat only those that it has.
    last_pinned_slot: u32,
    /// The post-state of each block.
    states: BTreeMap<BlockIx, PostState>,
    /// Next nonces after the last draft.
    drafted: Nonces,
    drafted_height: u64,
    drafted_slot: u32,
    drafted_full_in_a_row: u64,
    drafted_overbooking_ppm: u64,
    /// By block: what its transactions paid, in their order.
    paid: BTreeMap<BlockIx, Arc<[Paid]>>,
    /// The wallets of the application's users.
    wallets: Option<Wallets>,
    /// By block: what the application's calls used.
    usage: BTreeMap<BlockIx, Arc<UsageSums>>,
    /// The usage of the last draft.
    drafted_usage: Option<UsageSums>,
    /// By block: when each RPC node had executed it and when it was final there.
    seen: BTreeMap<BlockIx, Vec<[u64; 2]>>,
    /// Closed blocks whose transactions have left the pool.
    confirmed: BTreeSet<BlockIx>,
    pinned: Option<Arc<Pinned>>,
    chosen: Pinned,
    /// Whether `chosen` is filled.
    keeps_contents: bool,
    /// Old transactions are freed, so that this run is no precedent.
    is_streaming: bool,
    /// How many were freed.
    settled: usize,
    gas_limit: u64,
    pub(super) limiter: Limiter,
    lanes: Lanes,
    /// The relative demand of a slot, where it varies.
    demand: Option<Arc<Empirical>>,
    /// The share of the accounts that send to builders only, parts per million.
    pub(crate) private_ppm: u64,
    /// Whether the next block is built by its proposer, and whether that stands in for the leader.
    is_local: bool,
    is_backup: bool,
    censorship: censorship::Censorship,
    /// Whether the chain disseminates the bundles as batches, and the number and the size in bytes of the one just closed.
    pub(crate) is_batched: bool,
    pub(crate) closed_batch: Option<(u32, u64)>,
    /// The batches that the next block's builder may not order, sorted.
    out_of_reach: Option<Vec<u32>>,
    dropped: u64,
    refused: u64,
    market: Arc<FeeMarketPlan>,
    block_demand: Option<BlockDemand>,
    /// Wallets declare what their calls touch.
    declares: bool,
    /// The application whose demand bursts.
    hot: Option<Hot>,
    /// The turn of the RPC node that closes a bundle, if it does not follow from the clock.
    turn: Option<ProgressEstimate>,
    /// The oldest block on whose state a node may still build.
    oldest: BlockIx,
    precedent: SharedPrecedent,
    bundle_sizes: BundleSizes,
    /// Present if the chain is a venue of the economy.
    guests: Option<Box<guests::Guests>>,
}

/// An RPC node's estimate of its chain's progress.
#[derive(Clone, Copy)]
pub(crate) struct ProgressEstimate {
    /// The last slot whose proposer it can no longer reach in time.
    pub slot: u32,
    /// This many further proposers may be out of reach too. They get its bundles, but do not count as the leaders ahead.
    pub doubtful: u32,
    /// Whether the last slot has begun, so that its users stop.
    pub is_last: bool,
}

/// This many full blocks in a row mean a backlog. Fewer happen by chance on a chain that keeps up.
pub(crate) const BACKLOG_BLOCKS: u64 = 4;

/// An RPC node assumes that at most this many slots after its head have blocks that it has not seen yet. The others were missed.
const LAG_MAX_SLOTS: u32 = 4;

impl PostState {
    fn has_backlog(&self) -> bool {
        self.full_in_a_row >= BACKLOG_BLOCKS.min(self.height).max(1)
    }
}

/// The state of the chain after a block.
#[derive(Clone)]
struct PostState {
    height: u64,
    slot: u32,
    /// The number of blocks in a row, up to it, that had no room for more transactions.
    full_in_a_row: u64,
    /// By how much the gas limits of its transactions exceed the room that they took, parts per million.
    overbooking_ppm: u64,
    world: WorldState,
    nonces: Nonces,
    market: Arc<MarketState>,
}

/// The inputs of [`UsersWorkload`].
pub struct UsersSetup {
    /// Parameters.
    pub plan: UsersPlan,
    /// Root seed and chain number.
    pub seed: u64,
    /// Accounts and contracts.
    pub economy: Arc<WorkloadContracts>,
    /// The state they start from.
    pub genesis: WorldState,
    /// Executes blocks.
    pub executor: BlockExecutor,
    /// The cost model of blocks.
    pub pricing: Pricing,
    /// RPC nodes with their regions and relative numbers of users.
    pub rpcs: Vec<(NodeId, u32, u64)>,
    /// Who proposes when.
    pub schedule: Schedule,
    /// Time between slots, ns.
    pub slot_ns: u64,
    /// Last slot with a proposal; nobody submits after it.
    pub last_slot: u32,
    /// Gas limit of a block.
    pub gas_limit: u64,
    /// Fee market.
    pub market: FeeMarketPlan,
    /// The demand curve, which the fee market counts too.
    pub block_demand: Option<BlockDemand>,
    /// Base fee of the first block, wei per gas.
    pub base_fee_wei: u64,
    /// Contents to repeat.
    pub pinned: Option<Arc<Pinned>>,
}

impl UsersWorkload {
    /// A workload that has not started.
    pub fn new(setup: UsersSetup) -> Self {
        let UsersSetup { plan, seed, economy, genesis, executor, pricing, rpcs, pinned, .. } = setup;
        let samplers = UserSamplers::new(&plan, economy.instances());
        let rpcs = arrivals::rpcs(&plan, seed, &samplers, rpcs);
        let hot = plan.burst.as_ref().map(|burst| {
            let instance = burst.instance as usize;
            let position = plan.mix.iter().position(|(kind, _)| *kind == burst.kind);
            let call = economy.call(burst.kind, instance, 0, 0);
            let mix_position = position.expect("the plan was checked");
            Hot { mix_position, instance, to: call.to, touches: call.touches }
        });
        let market = Arc::new(MarketState::flat(setup.base_fee_wei));
        let after = PostState {
            height: 0,
            slot: 0,
            full_in_a_row: 0,
            overbooking_ppm: 0,
            world: genesis,
            nonces: Nonces::default(),
            market,
        };
        let declares = setup.market.market().keyed_by() == Some(KeyedBy::AccessList);
        Self {
            sent: vec![0; economy.people() as usize],
            wallets: economy.application().cloned().map(Wallets::new),
            plan,
            seed,
            economy,
            executor: executor.with_builds_alike(pinned.is_some()),
            pricing,
            samplers: Arc::new(samplers),
            rpc_of_node: rpcs.iter().enumerate().map(|(i, rpc)| (rpc.node, i)).collect(),
            rpcs,
            log: TransactionLog::new(),
            pool: Mempool::new(POOL_CAPACITY),
            fates: Log::default(),
            deliveries: Deliveries::default(),
            schedule: setup.schedule,
            slot_ns: setup.slot_ns,
            last_slot: setup.last_slot,
            last_pinned_slot: setup.last_slot,
            states: BTreeMap::from([(BlockIx(0), after)]),
            drafted: Nonces::default(),
            drafted_height: 0,
            drafted_slot: 0,
            drafted_full_in_a_row: 0,
            drafted_overbooking_ppm: 0,
            paid: BTreeMap::new(),
            usage: BTreeMap::new(),
            drafted_usage: None,
            seen: BTreeMap::new(),
            pinned,
            confirmed: BTreeSet::new(),
            chosen: Pinned::new(),
            keeps_contents: true,
            is_streaming: false,
            settled: 0,
            gas_limit: setup.gas_limit,
            // A simulation sets the room afterwards.
            limiter: Limiter::new(BlockLimits::ETHEREUM),
            lanes: Lanes::default(),
            demand: None,
            private_ppm: 0,
            is_local: false,
            is_backup: false,
            censorship: Default::default(),
            is_batched: false,
            closed_batch: None,
            out_of_reach: None,
            dropped: 0,
            refused: 0,
            market: Arc::new(setup.market),
            block_demand: setup.block_demand,
            declares,
            hot,
            turn: None,
            oldest: BlockIx(u32::MAX),
            precedent: SharedPrecedent::default(),
            bundle_sizes: BundleSizes::new(),
            guests: None,
        }
    }

    /// Reserves shares of its blocks. Call it before the start.
    pub(crate) fn with_lanes(self, lanes: Lanes) -> Self {
        Self { lanes, ..self }
    }

    /// Sets the first timers.
    pub fn start<D: Dissemination>(&mut self, host: &mut Host<'_, D>, chain: u32) {
        let count = self.rpcs.len() as u64;
        for (i, rpc) in self.rpcs.iter().enumerate() {
            // RPC nodes close their bundles out of phase.
            let phase = self.plan.bundle_ns * (i as u64 + 1) / count;
            host.set_timer(
                Moment::default(),
                SimDuration(phase.max(1)),
                rpc.node,
                ChainTimer::Bundle,
                (chain, 0),
            );
        }
    }

    /// An RPC node forwards the arrivals since the last bundle.
    pub fn on_bundle<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        node: NodeId,
        chain: u32,
        sequence: u32,
        at: Standpoint,
    ) {
        let rpc = self.rpc_of_node[&node];
        let ProgressEstimate { slot, doubtful, is_last } =
            self.turn.take().unwrap_or(self.turn_of((now.time.0 / self.slot_ns) as u32));
        // A backlog ends with the run. Other transactions are forwarded until a block has them, at the price that users last saw.
        let has_backlog = self.states.get(&at.head).is_some_and(PostState::has_backlog);
        let last_slot = self.last_slot;
        let until = |last: u32| if has_backlog { last.min(last_slot) } else { last };
        let (ahead_slot, closing_fee_wei) = match self.plan.delivery {
            Delivery::Leaders { ahead } => (until(slot + doubtful + ahead), self.rpcs[rpc].closing_fee_wei),
            Delivery::Gossip => (slot, None),
        };
        let at = Standpoint { base_fee_wei: at.base_fee_wei.max(closing_fee_wei.unwrap_or(0)), ..at };
        if let Delivery::Leaders { ahead } = self.plan.delivery
            && self.rpcs[rpc].last_leftovers < slot + doubtful
        {
            // The chain may have moved on by several slots since the last bundle.
            let known_slot = std::mem::replace(&mut self.rpcs[rpc].last_leftovers, slot + doubtful) + ahead;
            // The leaders after the node's head take the best transactions first, and the last one still has to fill its block.
            let head_slot = self.states.get(&at.head).map_or(slot, |after| after.slot);
            let blocks = ahead + (slot + doubtful).saturating_sub(head_slot).min(LAG_MAX_SLOTS);
            let leftovers = self.leftovers(rpc, at, blocks.max(2).into());
            let packed_bytes = wire::message_len(leftovers.iter().map(|ix| self.log.get(*ix)));
            let bytes =
                BUNDLE_BYTES + self.limiter.room.signature.applied_to(leftovers.len() as u64, packed_bytes);
            self.send_to_proposers(
                host,
                now,
                rpc,
                chain,
                OutgoingBundle { transactions: leftovers, bytes },
                known_slot.max(slot) + 1..=ahead_slot,
            );
        }
        let first = self.log.len();
        self.admit_guests(rpc);
        while self.guests.is_none() && closing_fee_wei.is_none() && self.rpcs[rpc].next_ns() <= now.time.0 {
            self.submit(rpc, at);
        }
        if self.log.len() > first {
            let count = (self.log.len() - first) as u32;
            let ecdsa_bytes = if self.plan.delivery == Delivery::Gossip && !self.is_batched {
                wire::separate_len((first..self.log.len()).map(|ix| self.log.get(TxIx(ix as u32))))
            } else {
                BUNDLE_BYTES + self.packed_from(first)
            };
            let bytes = self.limiter.room.signature.applied_to(count.into(), ecdsa_bytes);
            match self.plan.delivery {
                _ if self.is_batched => {
                    self.closed_batch = Some((self.deliveries.written(Vec::new()), bytes))
                }
                Delivery::Gossip => {
                    let kind = MessageKind::Transactions;
                    let bundle = self.deliveries.next();
                    let item =
                        host.fabric.create_item(now, node, sequence, kind, chain, bundle, bytes, false);
                    host.fabric.set_transactions(item, count);
                    self.deliveries.gossiped(item, host.fabric.item(item).generation);
                    host.publish(now, node, item);
                }
                Delivery::Leaders { ahead } => {
                    // The estimate of the slot can go back, and leftovers go only to the leaders beyond its furthest reach.
                    let ahead_slot = until(self.rpcs[rpc].last_leftovers + ahead);
                    let new: Vec<TxIx> = (first..self.log.len())
                        .map(|i| TxIx(i as u32))
                        .filter(|ix| !self.is_too_large(*ix))
                        .collect();
                    let waiting = new.iter().map(|ix| WaitingTx::new(*ix, self.log.get(*ix)));
                    self.rpcs[rpc].pending.extend(waiting);
                    let bundle = OutgoingBundle { transactions: new, bytes };
                    self.send_to_proposers(host, now, rpc, chain, bundle, slot + 1..=ahead_slot);
                }
            }
        }
        let rpc_node = &mut self.rpcs[rpc];
        rpc_node.closing_fee_wei =
            closing_fee_wei.or((is_last && self.guests.is_none()).then_some(at.base_fee_wei));
        if rpc_node.closing_fee_wei.is_none() || !has_backlog && !rpc_node.pending.is_empty() {
            host.set_timer(now, SimDuration(self.plan.bundle_ns), node, ChainTimer::Bundle, (chain, 0));
        }
    }

    /// The includable transactions of an RPC node that the branch of its head does not hold, so that those of a stale block are sent again. A
    /// sender's transactions count in the order of nonces, up to the first that cannot pay, and each is worth the minimum tip of those up to it.
    /// They are taken best first, within the node's share of `blocks` blocks and what the lanes and the market would admit.
    fn leftovers(&mut self, rpc: usize, at: Standpoint, blocks: u128) -> Vec<TxIx> {
        let plan = Arc::clone(&self.market);
        let prices = self.prices_after(at.head).map(Arc::clone).unwrap_or_default();
        let (market, keyed_by) = (plan.market(), plan.market().keyed_by());
        // An RPC node knows only the gas limits of its transactions, but blocks usually fill by the gas used.
        let overbooking_ppm = self.states.get(&at.head).map_or(0, |after| after.overbooking_ppm);
        let gas_limit =
            self.gas_limit.saturating_add((self.gas_limit / 1_000).saturating_mul(overbooking_ppm / 1_000));
        let Rpc { pending, share_ppm, .. } = &mut self.rpcs[rpc];
        // All of an economy's backlog can be at one RPC node, whatever its region's share of the nodes.
        let share_ppm = if self.guests.is_some() { 1_000_000 } else { *share_ppm };
        let log = &self.log;
        let keys = |ix: TxIx| keyed_by.map_or_else(Vec::new, |keyed_by| log.get(ix).expected_keys(keyed_by));
        // Without keys, the surcharge is the same for all transactions.
        let surcharge_for_all_wei = keyed_by.is_none().then(|| market.quote(&prices, &[]).surcharge_wei);
        let tip = |offer: &WaitingTx| {
            let surcharge_wei =
                surcharge_for_all_wei.unwrap_or_else(|| market.quote(&prices, &keys(offer.ix)).surcharge_wei);
            let quote = Quote { base_fee_wei: at.base_fee_wei, surcharge_wei, ..Quote::default() };
            quote.tip_wei(offer.max_fee_wei, offer.max_priority_fee_wei)
        };
        // If finality has stalled for long, the root's state is gone, and nothing is removed.
        let [head, root] = [at.head, at.root].map(|ix| self.states.get(&ix).map(|after| &after.nonces));
        let next = |nonces: Option<&Nonces>, sender: u32| nonces.map_or(0, |nonces| nonces.get(sender));
        // The arrivals since the last slot are sorted separately, which leaves two runs to merge.
        let order = |offer: &WaitingTx| (offer.sender, offer.nonce, offer.ix);
        let sorted = pending.chunk_by(|a, b| order(a) < order(b)).next().map_or(0, <[_]>::len);
        pending[sorted..].sort_unstable_by_key(order);
        pending.sort_by_key(order);
        let mut offers = Vec::new();
        let mut kept = 0;
        let mut first = 0;
        while let Some(sender) = pending.get(first).map(|offer| offer.sender) {
            let end = first + pending[first..].iter().take_while(|offer| offer.sender == sender).count();
            let queue = &pending[first..end];
            let [included, settled] = [head, root].map(|nonces| next(nonces, sender));
            let mut worth = u64::MAX;
            for offer in queue.iter().skip_while(|offer| offer.nonce < included) {
                let Some(tip) = tip(offer) else { break };
                worth = worth.min(tip);
                offers.push((std::cmp::Reverse(worth), sender, offer.nonce, offer.ix));
            }
            // The queue of a sender who cannot pay for any transaction now is left unchanged.
            if queue[0].nonce < settled && queue.iter().any(|offer| tip(offer).is_some()) {
                first += queue.partition_point(|offer| offer.nonce < settled);
            }
            pending.copy_within(first..end, kept);
            kept += end - first;
            first = end;
        }
        pending.truncate(kept);
        offers.sort_unstable();
        let share = |limit: u64| {
            u64::try_from(u128::from(limit) * blocks * u128::from(share_ppm) / 1_000_000).unwrap_or(u64::MAX)
        };
        let (most, block) = (share(gas_limit), self.limiter.room);
        let mut room = Room { bytes: share(block.bytes), transactions: share(block.transactions), ..block };
        let (mut sent, mut lanes) = (BlockUse::new(most), LaneMeter::on_chain(&self.lanes, most, room));
        let mut chosen = Vec::new();
        for (_, _, _, ix) in offers {
            let keys = keys(ix);
            let ask = Ask { gas: log.get(ix).gas_limit, keys: &keys, blob_gas: 0 };
            let len_bytes = log.get(ix).wire_size_bytes();
            if let Some(meter) = &mut lanes {
                let lane = usize::from(self.fates[ix.index()].lane);
                let wanted = space_on_chain(room, [ask.gas; RESOURCES], len_bytes);
                // The best one of each lane is sent in any case.
                if meter.used[lane][0] > 0 && meter.obstacle(lane, wanted).is_some() {
                    continue;
                }
                meter.add(lane, wanted);
            }
            // A node whose share is less than one transaction still sends its best.
            if !chosen.is_empty() && (sent.gas + ask.gas > most || room.obstacle(len_bytes).is_some()) {
                break;
            }
            if market.admit(&sent, &ask) {
                sent.add(&ask, Default::default());
                room = room.after(1, len_bytes);
                chosen.push(ix);
            }
        }
        chosen
    }

    /// Sends transactions to the proposers of some slots.
    fn send_to_proposers<D: Dissemination>(
        &mut self,
        host: &mut Host<'_, D>,
        now: Moment,
        rpc: usize,
        chain: u32,
        OutgoingBundle { transactions, bytes }: OutgoingBundle,
        slots: std::ops::RangeInclusive<u32>,
    ) {
        let Some(&first) = transactions.first() else { return };
        let first = self.log.get(first).id.sequence;
        let from = self.rpcs[rpc].node;
        let bundle = self.deliveries.written(transactions);
        for slot in slots {
            let number = self.deliveries.post(slot, bundle);
            let to = self.schedule.proposer(slot);
            if to == from {
                self.deliveries.arrived(number);
            } else {
                let (kind, round) = (MessageKind::Transactions, first ^ u64::from(slot) << 20);
                let message = DirectMessage { from, to, kind, bytes, chain, content: number, round };
                host.fabric.send_to(now, message, Channel::Users);
            }
        }
    }

    /// Users go on sending transactions until a later slot.
    pub(crate) fn continue_until(&mut self, last_slot: u32) {
        self.last_slot = last_slot;
    }

    /// Transactions have reached a proposer.
    pub fn on_transactions(&mut self, number: u32) {
        self.deliveries.arrived(number);
    }

    /// Sets the cost model for blocks built from now on.
    pub fn set_pricing(&mut self, pricing: Pricing) {
        self.pricing = pricing;
    }

    /// Keeps the states of this block and of all after it, however old they are.
    pub fn keep_states_from(&mut self, oldest: BlockIx) {
        self.oldest = oldest;
    }

    /// Sets the estimate of the chain's progress by which RPC nodes address their bundles and users stop.
    pub(crate) fn set_turn(&mut self, turn: ProgressEstimate) {
        self.turn = Some(turn);
    }

    fn turn_of(&self, slot: u32) -> ProgressEstimate {
        ProgressEstimate { slot, doubtful: 0, is_last: slot >= self.last_slot }
    }

    /// Sets the gas limit of future blocks, which bounds what is sent to their proposers.
    pub fn set_gas_limit(&mut self, gas_limit: u64) {
        self.gas_limit = gas_limit;
    }

    /// Time between bundles, ns.
    pub fn bundle_ns(&self) -> u64 {
        self.plan.bundle_ns
    }

    /// From the start, all transactions are guests, on this state and at these prices. They react to the chain, so no other run's are repeated.
    pub(crate) fn host_guests(&mut self, genesis: WorldState, prices: MarketState) {
        self.states
            .entry(BlockIx::GENESIS)
            .and_modify(|after| (after.world, after.market) = (genesis, Arc::new(prices)));
        self.guests = Some(Box::new(guests::Guests::new(self.rpcs.len())));
        self.executor = self.executor.clone().with_builds_alike(false).with_loose_limits(true);
        (self.pinned, self.precedent, self.log) = (None, Arc::default(), TransactionLog::new());
    }

    pub(crate) fn take_guest_block(&mut self, ix: BlockIx) -> Option<guests::GuestBlock> {
        self.guests.as_mut()?.take_block(ix)
    }
}
