//! The sequencer of a rollup: a queue, an order, a block, a soft confirmation.
//!
//! **Captures.** Transactions wait in the sequencer's queue for the next block (on a clock with a phase of its own, or on demand) and are taken
//! ([`super::queue`]) in the rollup's order, nonces of a sender without gaps, as far as the block's limits (`filling`), the base fee and a throttle
//! on unposted bytes allow. They are executed for real, once, on the rollup's own state; the time that takes is a builder's, and is
//! spent on the sequencer's CPU, which all rollups of the node share. Only then are senders notified: one message to each RPC node. With flashblocks
//! a block is confirmed in parts, each with its share of the gas and without a state root. A sequencer's queue survives an outage of its node, as if it were on disk, and a
//! block under execution finishes afterwards. The base fee follows the rollup's market (`fees`), empty blocks and the time without any included.
//!
//! **Leaves out.** Builders that reorder for profit. A transaction that cannot pay the base fee waits, except on Nitro (`admission`).
//!
//! **Parameters.** [`crate::rollup::params::RulesPlan`](sim_model::rollup::params::RulesPlan). **Source** see `sim-core/data/rollups`.

use super::admission::NonceGaps;
use super::busy::BusyTime;
use super::context::{CpuWork, FleetContext};
use super::core::{Config, FleetCore, NewBlock, ParentBlock, Rollup, SealedBlock, beneficiary};
use super::filling::{FillOutcome, Filled, Header};
use super::queue::{self, Budget, InclusionTerms, QueuedTx};
use super::replies::Replies;
use super::stages::MachineRole;
use super::sustain::{LimitingResource, MachineCosts, Pace};
use super::throttle::Compression;
use super::{followers, metering, pressure};
use crate::chain::lanes::{LaneMeter, Space};
use crate::consensus::step_times::Handling;
use crate::execution::block_time::ByRole;
use crate::execution::flashblocks::Flashblocks;
use crate::execution::host::{FleetTimer, RunError};
use crate::execution::state::WorldState;
use crate::execution::trace::BlockTrace;
use crate::execution::virtual_cores::bounds;
use parallel_evm::Address;
use sim_model::chain::fee_market::{BlockUse, MarketState};
use sim_model::consensus::formula::Facts;
use sim_model::execution::machine::stretch;
use sim_model::execution::params::Algorithm;
use sim_model::execution::stages::Stages;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, draw};
use sim_model::kernel::sorted::SortedSet;
use sim_model::rollup::params::{OrderPlan, RulesPlan, SequencingPlan};
use sim_model::rollup::record::{AFTER_A_DROPPED_ONE, Fate, INVALID, Party, WAITED_TOO_LONG};
use sim_model::rollup::venue::sustain::merged_ns;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The sequencer of one rollup.
#[derive(Clone, Default)]
pub(crate) struct Sequencer {
    height: u32,
    /// The state of the fee market, apart from the base fee.
    gauges: Vec<u64>,
    /// Block on the clock (or count of blocks on demand) that `window_used` belongs to.
    window: u64,
    window_used: Budget,
    /// Its gas by key and by resource, where that is metered.
    window_metered: BlockUse,
    /// What it has taken of each lane.
    window_lanes: Vec<Space>,
    /// Its flashblocks so far, if it has any.
    flashblocks: Option<Box<Flashblocks>>,
    /// Under a cap: how long the backlog of each key takes, s, and whether the last block had room for all others.
    pub queues_s: BTreeMap<Address, f64>,
    had_room: bool,
    pace: Pace,
    last_start_ns: u64,
    /// The execution time of the last sealed block, ns, and its number of transactions.
    last_sealed: (u64, u64),
    /// The budget of the block that was opened last.
    room: Budget,
    compression: Compression,
    gaps: NonceGaps,
    queue: Vec<QueuedTx>,
    /// Time integral of the queue's length up to `queue_since_ns`.
    queue_area: u128,
    queue_since_ns: u64,
    timer_pending: bool,
    building: Option<Box<Building>>,
    /// The latest executions, which the end of the run may cut off.
    executions: Vec<CpuWork>,
}

/// A block under execution.
#[derive(Clone)]
struct Building {
    block: SealedBlock,
    state: WorldState,
    burnt_wei: u128,
    used: Budget,
    gas_used: u64,
}

/// The result of an attempt to execute a block.
pub(crate) enum Attempt {
    /// There were no transactions.
    Empty,
    Executed(Box<CandidateBlock>),
    /// These cannot be part of the block, each with its reason.
    Invalid(Vec<(u32, u8)>),
}

/// An executed block that the sequencer has not committed to.
pub(crate) struct CandidateBlock {
    place: usize,
    pub filled: Filled,
    /// Its trace, which is that of a part of a block if it is a flashblock.
    trace: Arc<BlockTrace>,
    stages: ByRole<Vec<Stages>>,
    facts: Facts,
    /// When it can be confirmed, ns.
    pub end_ns: u64,
}

impl Sequencer {
    /// The queued transactions that the last block could have included, had it had room.
    fn left_behind(&self, base_fee_wei: u64) -> impl Iterator<Item = &QueuedTx> {
        self.queue.iter().filter(move |tx| tx.turn_ns <= self.last_start_ns && tx.max_fee_wei >= base_fee_wei)
    }

    /// Brings the time integral of the queue's length up to `now_ns`, before the length changes.
    fn count(&mut self, now_ns: u64) {
        self.queue_area = self.queue_area_until(now_ns);
        self.queue_since_ns = now_ns;
    }

    /// The estimated compressed bytes that a block may hold, if it is throttled.
    fn throttle_bytes(&mut self, core: &FleetCore, place: usize) -> Option<u64> {
        let (plan, backlog_bytes) = (&core.config.plan, core.active[place].unposted_bytes);
        // No estimate exceeds the signed size, so a small backlog needs none.
        let throttle = plan.batcher.throttle.filter(|throttle| backlog_bytes > throttle.backlog_bytes)?;
        for waiting in self.queue.iter_mut().filter(|waiting| waiting.estimated_bytes == 0) {
            waiting.estimated_bytes = core.estimated_bytes(waiting.tx, &core.transaction(waiting.tx));
            self.compression.note(waiting.bytes, waiting.estimated_bytes);
        }
        plan.controller().block_bytes(throttle, backlog_bytes, self.compression.of(backlog_bytes))
    }

    /// The prices of a block that comes `blocks` and `elapsed_ns` after the open one.
    pub fn prices_after(
        &self,
        config: &Config,
        rollup: &Rollup,
        blocks: u64,
        elapsed_ns: u64,
    ) -> MarketState {
        let (by_key, gauges) = (rollup.local_fees_wei.clone(), self.gauges.clone());
        let prices = MarketState { base_fee_wei: rollup.base_fee_wei, by_key, gauges };
        let used = BlockUse {
            gas: self.window_used.metered_gas(),
            by_key: self.window_metered.by_key.clone(),
            ..BlockUse::new(rollup.gas_limit)
        };
        config.plan.rules.prices_after(prices, used, blocks, elapsed_ns)
    }

    /// The prices that a transaction would meet now, or at the earliest in the `next` block.
    pub fn prices_at(&self, config: &Config, rollup: &Rollup, now_ns: u64, next: bool) -> MarketState {
        let block_ns = config.plan.rules.block_ns;
        let idle_ns = if next { block_ns } else { now_ns.saturating_sub(self.last_start_ns) };
        let blocks = idle_ns / block_ns;
        if blocks == 0 {
            return MarketState {
                by_key: rollup.local_fees_wei.clone(),
                ..MarketState::flat(rollup.base_fee_wei)
            };
        }
        self.prices_after(config, rollup, blocks, idle_ns)
    }

    /// The planned time between its confirmations, which `sustain` can lengthen, ns.
    pub fn interval_ns(&self, rules: &RulesPlan) -> u64 {
        self.pace.interval_ns.max(rules.soft_ns)
    }

    /// The machine from which `sustain` takes its gas limit.
    pub fn slowest(&self) -> Option<LimitingResource> {
        self.pace.slowest()
    }

    /// What its blocks have cost its machines, if it has `sustain`.
    pub fn machine_costs(&self) -> Option<MachineCosts> {
        self.pace.costs()
    }

    /// The expected time until the next block begins, that of its execution, and the time that the backlog adds, ns.
    pub fn waits_ns(&self, config: &Config, rollup: &Rollup, now_ns: u64) -> [u64; 3] {
        let (rules, (execution_ns, transactions)) = (&config.plan.rules, self.last_sealed);
        let period_ns = execution_ns.max(self.interval_ns(rules));
        let is_idle = rules.on_demand && now_ns > self.last_start_ns + rules.block_ns;
        let start_ns = if is_idle { 0 } else { period_ns / 2 }.max(self.unfinished_ns(now_ns));
        let backlog = if self.had_room { 0 } else { self.left_behind(rollup.base_fee_wei).count() as u64 };
        [start_ns, execution_ns, backlog.saturating_mul(period_ns) / transactions.max(1)]
    }

    /// Execution time that is still queued at `now_ns`, ns.
    pub fn unfinished_ns(&self, now_ns: u64) -> u64 {
        self.executions.iter().map(|work| work.end_ns.saturating_sub(now_ns.max(work.start_ns))).sum()
    }

    /// Time integral of the number of transactions waiting or under execution until `now_ns`.
    pub fn queue_area_until(&self, now_ns: u64) -> u128 {
        self.queue_area + self.waiting() as u128 * u128::from(now_ns.saturating_sub(self.queue_since_ns))
    }

    /// Transactions waiting or under execution.
    pub fn waiting(&self) -> usize {
        self.queue.len() + self.building.as_ref().map_or(0, |b| b.block.txs.len())
    }
}

/// When the first block on the clock of a rollup begins, ns.
fn phase_ns(config: &Config, rollup: u32) -> u64 {
    let shared = matches!(config.plan.rules.sequencing, SequencingPlan::Shared { .. });
    let entity = u64::from(config.chain) << 32 | u64::from(if shared { 0 } else { rollup });
    draw(config.seed, Purpose::TIMER, entity, 0) % config.plan.rules.soft_ns
}

/// The first tick of a rollup's clock after `now_ns`, ns.
pub(crate) fn next_tick_ns(config: &Config, rollup: u32, now_ns: u64) -> u64 {
    next_confirmation_ns(config, rollup, now_ns, config.plan.rules.soft_ns)
}

/// Like [`next_tick_ns`], but only the last tick of each interval counts, so that the last part of a block has all of its gas.
fn next_confirmation_ns(config: &Config, rollup: u32, now_ns: u64, interval_ns: u64) -> u64 {
    let first_ns = phase_ns(config, rollup) + interval_ns - config.plan.rules.soft_ns;
    first_ns + ((now_ns + interval_ns - first_ns) / interval_ns) * interval_ns
}

/// The parent of a rollup's next block.
fn parent(core: &FleetCore, place: usize) -> ParentBlock {
    let rollup = &core.active[place];
    ParentBlock {
        rollup: rollup.number,
        state: rollup.state.clone(),
        blocks: rollup.totals.blocks,
        burnt_wei: rollup.burnt_wei,
        base_fee_wei: rollup.base_fee_wei,
        beneficiary: beneficiary(core.sequencer(place)),
    }
}

/// The RPC node that wins a rollup's express lane: the arbitrageur, or else the searcher, that is nearest and so gains most from it.
fn lane_holder(cx: &mut FleetContext<'_>, place: usize) -> Option<u16> {
    if !matches!(cx.config().plan.rules.order, OrderPlan::Timeboost { .. }) {
        return None;
    }
    let sequencer = cx.core.sequencer(place);
    let bidders = (0..cx.core.rpc_nodes.len()).filter_map(|index| {
        let (party, node) = (cx.core.rpc_nodes[index].party, cx.core.rpc_nodes[index].node);
        matches!(party, Party::Arbitrageur | Party::Searcher)
            .then(|| (party, node != sequencer, cx.fabric().base_latency_ns(node, sequencer), index as u16))
    });
    bidders.min().map(|(.., rpc_node)| rpc_node)
}

/// The longest chain of dependent transactions of a block on a machine of this class, ns; 0 under serial execution.
fn critical_path_ns(core: &FleetCore, trace: &BlockTrace, class: usize) -> u64 {
    if core.config.plan.execution.algorithm == Algorithm::Serial {
        return 0;
    }
    let path_ps = bounds::pipelined_critical_path_ps(&trace.work(core.pricing.timer.rates()));
    stretch(path_ps, core.pricing.machines[class].speed_ppm) / 1_000
}

/// The sequencers of all active rollups.
#[derive(Clone)]
pub(crate) struct Sequencers {
    by_place: Vec<Sequencer>,
    replies: Replies,
    busy: BusyTime,
}

impl Sequencers {
    pub fn new() -> Self {
        Self { by_place: Vec::new(), replies: Replies::new(), busy: BusyTime::default() }
    }

    pub fn get(&self, place: usize) -> Option<&Sequencer> {
        self.by_place.get(place)
    }

    pub fn busy(&self) -> &BusyTime {
        &self.busy
    }

    /// Counts the time for which a sequencer executes a block of another rollup.
    pub fn note_work(&mut self, node: NodeId, work: CpuWork) {
        self.busy.note(node, work);
    }

    pub fn replies(&mut self) -> &mut Replies {
        &mut self.replies
    }

    pub fn heap_bytes(&self) -> usize {
        let queued: usize = self.by_place.iter().map(|sequencer| sequencer.queue.capacity()).sum();
        self.by_place.capacity() * size_of::<Sequencer>() + queued * size_of::<QueuedTx>()
    }

    /// The places with queued transactions.
    pub fn backlogged(&self) -> impl Iterator<Item = usize> {
        (0..self.by_place.len()).filter(|place| !self.by_place[*place].queue.is_empty())
    }

    /// A transaction has reached its sequencer. Returns whether the queue has room for it.
    pub fn receive(&mut self, cx: &mut FleetContext<'_>, tx: u32) -> bool {
        cx.core.txs[tx as usize].received_ns = cx.now_ns;
        let place = cx.core.activate(cx.core.txs[tx as usize].rollup);
        for place in self.by_place.len()..cx.core.active.len() {
            cx.core.active[place].lane_holder = lane_holder(cx, place);
            let gauges = cx.config().first_prices(cx.core.active[place].number).gauges;
            self.by_place.push(Sequencer { gauges, ..Sequencer::default() });
        }
        let queue_max = cx.config().plan.rules.queue_max as usize;
        queue_max == 0 || self.by_place[place].queue.len() < queue_max
    }

    /// Puts a received transaction into its rollup's queue, and returns the rollup's place.
    pub fn enqueue(&mut self, cx: &mut FleetContext<'_>, tx: u32) -> usize {
        cx.core.txs[tx as usize].fate = Fate::Queued;
        let place = cx.core.place_of(tx);
        let sequencer = &mut self.by_place[place];
        sequencer.count(cx.now_ns);
        let waiting = cx.core.waiting(tx);
        sequencer.gaps.on_received(&waiting);
        sequencer.compression.note(waiting.bytes, waiting.estimated_bytes);
        sequencer.queue.push(waiting);
        place
    }

    /// Takes transactions out of their queues and refuses them, each with its reason, from the sequencer at `place`.
    pub fn evict(
        &mut self,
        cx: &mut FleetContext<'_>,
        local: &mut Vec<u32>,
        place: usize,
        refused: &[(u32, u8)],
    ) {
        let out: SortedSet<u32> = refused.iter().map(|(tx, _)| *tx).collect();
        for place in out.iter().map(|tx| cx.core.place_of(*tx)).collect::<SortedSet<usize>>() {
            self.remove(cx.now_ns, place, &out);
        }
        self.replies.refuse(cx, local, place, refused);
    }

    fn remove(&mut self, now_ns: u64, place: usize, txs: &SortedSet<u32>) {
        self.by_place[place].count(now_ns);
        let Sequencer { queue, queues_s, .. } = &mut self.by_place[place];
        queue.retain(|waiting| !txs.contains(&waiting.tx));
        queues_s.retain(|_, _| !queue.is_empty());
    }

    /// Whether a rollup has queued transactions and no block is scheduled or under execution.
    pub fn needs_block(&self, place: usize) -> bool {
        let sequencer = &self.by_place[place];
        !sequencer.timer_pending && sequencer.building.is_none() && !sequencer.queue.is_empty()
    }

    /// Sets the timer of the next block of a rollup with a clock of its own, if it needs one.
    pub fn await_block(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        if !self.needs_block(place) {
            return;
        }
        let (rules, sequencer) = (&cx.config().plan.rules, &mut self.by_place[place]);
        let at_ns = if rules.on_demand {
            cx.now_ns.max(sequencer.last_start_ns + if sequencer.height > 0 { rules.block_ns } else { 0 })
        } else {
            let (number, planned_ns) = (cx.core.active[place].number, sequencer.interval_ns(rules));
            let least_ns = cx.config().start_of(number).map_or(0, |start| start.least_interval_ns);
            let interval_ns = if least_ns > planned_ns { merged_ns(rules, least_ns) } else { planned_ns };
            next_confirmation_ns(cx.config(), number, cx.now_ns, interval_ns)
        };
        sequencer.timer_pending = true;
        cx.timer(at_ns - cx.now_ns, cx.core.sequencer(place), FleetTimer::Sequence, place as u32);
    }

    /// Builds the next block of a rollup with a clock of its own, dropping invalid transactions.
    pub fn build(
        &mut self,
        cx: &mut FleetContext<'_>,
        local: &mut Vec<u32>,
        place: usize,
    ) -> Result<Option<NewBlock>, RunError> {
        self.by_place[place].timer_pending = false;
        self.expire(cx, local, place);
        self.open_block(cx, place);
        if cx.config().plan.refuses_underpriced() {
            let Sequencer { gaps, queue, .. } = &mut self.by_place[place];
            let refused = gaps.refuse(queue, cx.now_ns, cx.core.active[place].base_fee_wei);
            cx.core.underpriced += refused.iter().filter(|(_, reason)| *reason == INVALID).count() as u64;
            self.evict(cx, local, place, &refused);
        }
        loop {
            let verdict = self.choose(cx, place, &|_| false)?;
            match self.execute(cx, place, verdict) {
                Attempt::Empty => {
                    self.await_block(cx, place);
                    return Ok(None);
                }
                Attempt::Executed(candidate) => {
                    let (delay_ns, block) = (candidate.end_ns - cx.now_ns, self.commit(cx, *candidate)?);
                    cx.timer(delay_ns, cx.core.sequencer(place), FleetTimer::Sealed, place as u32);
                    return Ok(Some(block));
                }
                Attempt::Invalid(refused) => self.evict(cx, local, place, &refused),
            }
        }
    }

    /// Drops the transactions that have timed out.
    pub fn expire(&mut self, cx: &mut FleetContext<'_>, local: &mut Vec<u32>, place: usize) {
        let timeout_ns = cx.config().plan.rules.timeout_ns;
        if timeout_ns > 0 {
            let late = |w: &&QueuedTx| cx.now_ns - cx.core.txs[w.tx as usize].received_ns > timeout_ns;
            let late = self.by_place[place].queue.iter().filter(late);
            let refused: Vec<(u32, u8)> = late.map(|w| (w.tx, WAITED_TOO_LONG)).collect();
            self.evict(cx, local, place, &refused);
        }
    }

    /// Begins a block, or the next part of one: sets the base fee, and the gas and bytes it may hold.
    pub fn open_block(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        let throttle_bytes = self.by_place[place].throttle_bytes(cx.core, place);
        let (config, rollup) = (&cx.core.config, &mut cx.core.active[place]);
        let (rules, sequencer) = (&config.plan.rules, &mut self.by_place[place]);
        let since_ns = cx.now_ns.saturating_sub(sequencer.last_start_ns);
        let (window, share) = if rules.on_demand {
            (sequencer.window + (since_ns / rules.block_ns).max(1), (1, 1))
        } else {
            let parts = (rules.block_ns / rules.soft_ns).max(1);
            let step = cx.now_ns.saturating_sub(phase_ns(config, rollup.number)) / rules.soft_ns;
            (step / parts, (step % parts + 1, parts))
        };
        if sequencer.height == 0 || window > sequencer.window {
            if sequencer.height > 0 {
                let blocks = window - sequencer.window;
                let elapsed_ns = if rules.on_demand { since_ns } else { blocks * rules.block_ns };
                let next = sequencer.prices_after(config, rollup, blocks, elapsed_ns);
                (rollup.base_fee_wei, rollup.local_fees_wei) = (next.base_fee_wei, next.by_key);
                sequencer.gauges = next.gauges;
            }
            let share = config.plan.sustain_ppm;
            if let Some(gas) = share.and_then(|share| sequencer.pace.gas_in(rules.block_ns, share)) {
                // A transaction that fits no block would wait for ever.
                let needed =
                    |gas: u64| config.plan.key_cap_ppm().map_or(gas, |ppm| (gas * 1_000_000).div_ceil(ppm));
                let largest = sequencer
                    .queue
                    .iter()
                    .map(|tx| {
                        needed(tx.gas_limit)
                            .max(config.plan.lanes.limit_for(tx.lane, tx.gas_limit.max(tx.footprint)))
                    })
                    .max()
                    .unwrap_or(0);
                rollup.gas_limit = gas.max(largest).min(rules.gas_limit);
            }
            (sequencer.window_metered, sequencer.flashblocks) = (BlockUse::default(), None);
            sequencer.window_lanes.clear();
            (sequencer.window, sequencer.window_used) = (window, Budget::default());
            sequencer.height += 1;
            rollup.height = sequencer.height;
        }
        sequencer.last_start_ns = cx.now_ns;
        let (whole, used) = (config.budget(rollup.gas_limit), sequencer.window_used);
        let left = |whole: u64, used: u64| {
            ((u128::from(whole) * u128::from(share.0) / u128::from(share.1)) as u64).saturating_sub(used)
        };
        sequencer.room = Budget {
            gas: left(whole.gas, used.gas),
            footprint: left(whole.footprint, used.footprint),
            bytes: left(whole.bytes, used.bytes),
            estimated_bytes: throttle_bytes.map_or(u64::MAX, |bytes| left(bytes, used.estimated_bytes)),
        };
        if config.plan.has_local_fees() {
            // The queue sees only what is left of an offer after the surcharge.
            for waiting in &mut sequencer.queue {
                let body = cx.core.transaction(waiting.tx);
                waiting.max_fee_wei =
                    body.max_fee_per_gas.saturating_sub(cx.core.active[place].surcharge_wei(&waiting.keys));
            }
        }
    }

    /// Fills the open block, without the transactions that stay out. No simulated time passes.
    pub fn choose(
        &mut self,
        cx: &FleetContext<'_>,
        place: usize,
        is_out: &dyn Fn(u32) -> bool,
    ) -> Result<FillOutcome, RunError> {
        if !cx.core.behaviour(cx.core.sequencer(place)).proposes() {
            return Ok(FillOutcome::Empty);
        }
        let (parent, sequencer) = (parent(cx.core, place), &mut self.by_place[place]);
        queue::sort(&mut sequencer.queue, cx.config().plan.rules.order, parent.base_fee_wei);
        let Sequencer { room, height: slot, .. } = *sequencer;
        let (used, left) = (sequencer.window_used.space(), room.space());
        let released = std::array::from_fn(|limit| used[limit].saturating_add(left[limit]));
        let lanes = LaneMeter::new(&cx.config().plan.lanes, released, &sequencer.window_lanes);
        let terms = InclusionTerms {
            now_ns: cx.now_ns,
            base_fee_wei: parent.base_fee_wei,
            room,
            is_out,
            lanes: lanes.as_ref(),
        };
        let header = Header { number: slot, randao: slot, time_ns: cx.now_ns };
        cx.core.check_wallets(parent.rollup, slot)?;
        let metered =
            BlockUse { gas_limit: sequencer.window_used.gas + room.gas, ..sequencer.window_metered.clone() };
        let verdict = cx.core.fill(&parent, header, &sequencer.queue, terms, metered);
        verdict.map_err(|error| RunError::Execution {
            chain: cx.config().chain,
            slot,
            reason: error.to_string(),
        })
    }

    /// Queues the execution time of a valid block on the sequencer's CPU.
    pub fn execute(&mut self, cx: &mut FleetContext<'_>, place: usize, verdict: FillOutcome) -> Attempt {
        let filled = match verdict {
            FillOutcome::Empty => return Attempt::Empty,
            FillOutcome::Invalid(txs) => {
                let reasons = std::iter::once(INVALID).chain(std::iter::repeat(AFTER_A_DROPPED_ONE));
                return Attempt::Invalid(txs.into_iter().zip(reasons).collect());
            }
            FillOutcome::Filled(filled) => filled,
        };
        let (sequencer, node) = (&mut self.by_place[place], cx.core.sequencer(place));
        let trace = if cx.config().has_flashblocks() {
            Arc::new(sequencer.flashblocks.get_or_insert_default().add(&filled.executed))
        } else {
            Arc::clone(&filled.executed.trace)
        };
        let stages = cx.core.pricing.stages(&trace);
        let facts = filled.facts(sequencer.height, cx.core.active[place].gas_limit, stages.importing[0]);
        let (work, time) =
            cx.run_dedicated(node, MachineRole::Sequencer, Handling::Building, &stages.building, &facts);
        let (class, stretch) = (cx.class(node), time.stretch);
        cx.core.active[place].totals.critical_path_ns += stretch.of(critical_path_ns(cx.core, &trace, class));
        cx.core.active[place].totals.execution_ns += work.duration_ns;
        if cx.config().plan.venue.is_some() {
            cx.core.active[place].totals.fixed_ns +=
                stretch.of(cx.empty_ns(node, &stages.building)) + time.fixed_steps_ns;
        }
        sequencer.executions.retain(|earlier| earlier.end_ns > cx.now_ns);
        sequencer.executions.push(work);
        self.busy.note(node, work);
        let end_ns = cx.executed_ns(node, &stages.building, work, stretch);
        Attempt::Executed(Box::new(CandidateBlock { place, filled, trace, stages, facts, end_ns }))
    }

    /// Commits to an executed block, which is under execution from now until it is sealed.
    ///
    /// # Errors
    /// When tokens or ether are not conserved.
    pub fn commit(
        &mut self,
        cx: &mut FleetContext<'_>,
        candidate: CandidateBlock,
    ) -> Result<NewBlock, RunError> {
        let class = cx.class(cx.core.sequencer(candidate.place));
        let (core, CandidateBlock { place, filled, trace, stages, facts, .. }) = (&mut *cx.core, candidate);
        core.check_steps(self.by_place[place].height, &facts)?;
        let parent = parent(core, place);
        let burnt_wei = core.auditor.check_block(&core.config, &parent, &filled.executed, 0)?;
        core.note_usage(&filled, &parent, cx.now_ns, class);
        let (raw, ends) = core.encode_all(&filled);
        let Filled { txs, bodies, executed, used, metered, by_lane, no_room } = filled;
        let feed = followers::feed(core, &executed, &trace, raw.len() as u64, &stages, facts);
        let paid = core.charge(&parent, &txs, bodies, &executed);
        txs.iter().zip(paid).for_each(|(tx, paid)| core.txs[*tx as usize].paid = Some(paid));
        core.active[place].totals.note_limits(no_room);
        let sequencer = &mut self.by_place[place];
        sequencer.count(cx.now_ns);
        sequencer.queue.retain(|waiting| core.txs[waiting.tx as usize].paid.is_none());
        sequencer.queues_s =
            metering::queues_s(core, place, &txs, &metered, sequencer.left_behind(parent.base_fee_wei));
        let left = sequencer.left_behind(parent.base_fee_wei).take_while(|_| no_room.is_full());
        pressure::note_block(core, place, &txs, left.map(|waiting| waiting.tx));
        (sequencer.window_metered, sequencer.window_lanes) = (metered, by_lane);
        sequencer.had_room = no_room.cap && !no_room.is_full();
        sequencer.building = Some(Box::new(Building {
            block: SealedBlock { txs: txs.clone(), raw, ends, start_ns: cx.now_ns, stages, feed },
            state: executed.state.clone().expect("a block on a state leads to a state"),
            burnt_wei,
            used,
            gas_used: executed.output.gas_used,
        }));
        Ok(NewBlock { place, txs, executed, parent })
    }

    /// The execution time of a block has passed, and it becomes the rollup's head.
    pub fn seal(&mut self, cx: &mut FleetContext<'_>, place: usize) -> Option<SealedBlock> {
        let (rollup, sequencer) = (&mut cx.core.active[place], &mut self.by_place[place]);
        sequencer.count(cx.now_ns);
        let Building { block, state, burnt_wei, used, gas_used } = *sequencer.building.take()?;
        let (is_first_part, window) = (sequencer.window_used.gas == 0, &mut sequencer.window_used);
        (rollup.state, rollup.burnt_wei) = (state, burnt_wei);
        window.gas += used.gas;
        window.footprint += used.footprint;
        window.bytes += used.bytes;
        window.estimated_bytes += used.estimated_bytes;
        rollup.totals.blocks += 1;
        rollup.totals.gas_used += gas_used;
        rollup.totals.metered_gas += used.metered_gas();
        sequencer.last_sealed = (cx.now_ns - block.start_ns, block.txs.len() as u64);
        rollup.totals.raw_bytes += block.raw.len() as u64;
        cx.core.executed += block.txs.len() as u64;
        for tx in &block.txs {
            let tx = &mut cx.core.txs[*tx as usize];
            (tx.executed_ns, tx.fate, tx.position) = (cx.now_ns, Fate::Included, rollup.totals.transactions);
            rollup.totals.transactions += 1;
        }
        if cx.config().plan.venue.is_some() {
            let of_users =
                block.txs.iter().filter(|tx| cx.core.rpc_node_of(**tx).party == Party::Person).count();
            cx.core.active[place].totals.user_transactions += of_users as u32;
        }
        let number = cx.core.active[place].number;
        if let Some(share_ppm) = cx.config().plan.sustain_ppm {
            if is_first_part {
                sequencer.pace.begin_block(cx.config().plan.rules.block_ns);
            }
            sequencer.pace.note(cx, number, share_ppm, used.metered_gas(), &block);
        }
        cx.witness(cx.core.sequencer(place), number, gas_used);
        Some(block)
    }
}
