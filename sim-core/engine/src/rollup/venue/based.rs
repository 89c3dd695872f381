//! Based rollups: whoever proposes the L1's next block sequences them.
//!
//! **Captures.** An RPC node sends its transactions to the proposers of the next [`LEADERS`] slots, and again to later ones until
//! an L1 block with them is final there. `lead_ns` before its slot a proposer takes what has reached it, on the state after the
//! latest L1 block that it has executed, in the rollup's order, as far as gas, the base fee and the blobs of one batch allow;
//! executes it on its own cores; compresses it; and offers the batch to itself. A batch that is not ready when the slot begins,
//! or that others outbid, is lost, and so is one in a stale L1 block: its transactions go to later proposers. A batch whose L1
//! block was built on another branch than the batch is void: it is paid for and changes nothing. There is no sequencer and no
//! soft confirmation: the first thing users see is the L1 block. State follows the L1's tree of blocks, so a reorganisation of
//! the L1 is one of the rollup. Where slots follow no clock, each node predicts them from the recent blocks, and
//! the L1 does not wait for the batch. Under mining, `lead_ns` is the age of the winning miner's block template.
//!
//! **Leaves out.** Promises of proposers to include (preconfirmations); proposers that keep rollups waiting for profit;
//! several batches of a rollup in an L1 block; common blobs.
//!
//! **Parameters.** [`crate::rollup::params::SequencingPlan::Based`](sim_model::rollup::params::SequencingPlan::Based). **Source** "Based rollups" (J. Drake, ethresear.ch, 2023):
//! sequencing by the next L1 proposer, liveness and reorganisations those of the L1. **Checked against** a replay of the
//! canonical batches from the genesis, conservation of transactions and the wait for a slot (`tests/it/rollup_based.rs`).

use super::batcher::{Batch, Batcher, HostOffers};
use super::carrier::Landing;
use super::context::FleetContext;
use super::core::{Config, FleetCore, NewBlock, ParentBlock, RollupTotals, beneficiary};
use super::derive::L2Block;
use super::filling::{FillOutcome, Filled, Header};
use super::queue::{self, Budget, InclusionTerms, NoRoom, QueuedTx};
use super::sizes::RawBatch;
use super::stages::MachineRole;
use crate::chain::lanes::LaneMeter;
use crate::chain::schedule::Schedule;
use crate::chain::tree::BlockIx;
use crate::consensus::chain::offers::L1Fees;
use crate::consensus::l1::{L1View, executed_head};
use crate::consensus::step_times::Handling;
use crate::execution::host::{FleetTimer, RunError};
use crate::execution::state::WorldState;
use crate::net::message::CONTROL_BYTES;
use sim_model::chain::fee_market::{BlockUse, MarketState};
use sim_model::execution::stages::Stages;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::net::message::MessageKind;
use sim_model::rollup::params::SequencingPlan;
use sim_model::rollup::record::Fate;
use sim_model::rollup::settled::NONE;
use sim_model::rollup::venue::paid::RollupPaid;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The slot of the L1 that a batch is built for.
#[derive(Clone, Copy)]
struct L1Slot {
    slot: u32,
    /// The fees of its block, as its proposer expects them.
    fees: L1Fees,
}

/// Proposers a transaction is sent to at once.
pub const LEADERS: u32 = 2;
/// Without a clock, a node checks its prediction of a slot at most this often, ns.
const POLL_MIN_NS: u64 = 5_000_000;
/// Distinguishes the messages of RPC nodes from others.
const MESSAGE_TAG: u64 = 1 << 37;

/// The state of based sequencing.
#[derive(Clone)]
pub(crate) struct Based {
    schedule: Arc<Schedule>,
    lead_ns: u64,
    last_slot: u32,
    /// Without a clock, by RPC node: the first slot whose proposer it expects to reach in time.
    first_slots: Option<Vec<u32>>,
    /// By slot, what has reached its proposer.
    inboxes: SortedMap<u32, Vec<u32>>,
    /// From RPC nodes to proposers: slot and transactions.
    messages: Vec<(u32, Vec<u32>)>,
    /// By RPC node: transactions that are not final on the L1, with the last slot they were sent to.
    pending: Vec<SortedMap<u32, u32>>,
    /// By post.
    built: SortedMap<u32, Built>,
    /// By rollup: L1 blocks with a valid batch, and its post, in the order of their first execution.
    landed: SortedMap<u32, Vec<(BlockIx, u32)>>,
    known: SortedSet<BlockIx>,
    /// Batches that are void in the L1 block that contains them.
    void: SortedSet<(BlockIx, u32)>,
}

/// A batch and its resulting state.
#[derive(Clone)]
struct Built {
    rollup: u32,
    batch: u32,
    slot: u32,
    /// The post with the previous batch, on whose state it builds.
    parent: Option<u32>,
    state: WorldState,
    burnt_wei: u128,
    height: u32,
    prices: MarketState,
    used: Budget,
    metered: BlockUse,
    gas_used: u64,
    /// Kept until it lands, if users or bridges react to that.
    block: Option<NewBlock>,
    execution_ns: u64,
    /// The part of it that steps take for an empty block too.
    fixed_ns: u64,
    raw_bytes: u64,
    ready_ns: u64,
    txs: Vec<u32>,
    /// What they paid.
    paid: Vec<RollupPaid>,
    no_room: NoRoom,
}

impl Built {
    /// The prices of a batch `slots` slots later.
    fn prices_after(&self, config: &Config, slots: u64) -> MarketState {
        let (rules, by_key) = (&config.plan.rules, self.metered.by_key.clone());
        let used = BlockUse { gas: self.used.metered_gas(), by_key, ..BlockUse::new(rules.gas_limit) };
        rules.prices_after(self.prices.clone(), used, slots, slots * config.slot_ns)
    }

    /// Marks its transactions as included.
    fn include(&self, core: &mut FleetCore) {
        let place = core.place(self.rollup);
        core.active[place].totals.blocks += 1;
        core.active[place].totals.gas_used += self.gas_used;
        for tx in &self.txs {
            let tx = &mut core.txs[*tx as usize];
            (tx.executed_ns, tx.fate, tx.batch) = (self.ready_ns, Fate::Included, self.batch);
        }
    }
}

impl Based {
    /// Creates the initial state; `None` if the plan has sequencers.
    pub fn new(plan: SequencingPlan, schedule: Schedule, last_slot: u32, rpc_nodes: usize) -> Option<Self> {
        let SequencingPlan::Based { lead_ns } = plan else { return None };
        Some(Self {
            schedule: Arc::new(schedule),
            lead_ns,
            last_slot,
            first_slots: None,
            inboxes: SortedMap::new(),
            messages: Vec::new(),
            pending: vec![SortedMap::new(); rpc_nodes],
            built: SortedMap::new(),
            landed: SortedMap::new(),
            known: SortedSet::new(),
            void: SortedSet::new(),
        })
    }

    /// Switches to predicting slots, for an L1 without a clock.
    pub fn predict_slots(&mut self) {
        self.first_slots = Some(vec![1; self.pending.len()]);
    }

    /// Whether a post changes nothing in an L1 block.
    pub fn is_void(&self, block: BlockIx, post: u32) -> bool {
        self.void.contains(&(block, post))
    }

    /// A rollup's latest post on the branch that ends at an L1 block.
    fn latest(&self, l1: &impl L1View, rollup: u32, block: BlockIx) -> Option<u32> {
        let landed = self.landed.get(&rollup)?;
        let on_branch = |(ix, _): &&(BlockIx, u32)| l1.ledger().leads_to(*ix, block);
        landed.iter().rev().find(on_branch).map(|(_, post)| *post)
    }

    /// Sets the timers of all slots: a proposer that is down misses its own only.
    pub fn start(&self, cx: &mut FleetContext<'_>) {
        let after_ns = |ns: u64| if self.first_slots.is_some() { 1 } else { ns };
        let slot_ns = cx.config().slot_ns;
        for slot in 1..=self.last_slot {
            let at_ns = after_ns((u64::from(slot) * slot_ns).saturating_sub(self.lead_ns));
            cx.timer(at_ns, self.schedule.proposer(slot), FleetTimer::Based, slot);
        }
        // RPC nodes check for retransmissions in the middle of every slot.
        for rpc_node in 0..cx.core.rpc_nodes.len() {
            cx.timer(
                after_ns(slot_ns + slot_ns / 2),
                cx.core.rpc_nodes[rpc_node].node,
                FleetTimer::Resend,
                rpc_node as u32,
            );
        }
    }

    /// Without a clock, an RPC node updates the first slot that it can reach. Returns the time until its next check, ns.
    fn look_ahead(&mut self, cx: &mut FleetContext<'_>, l1: &impl L1View, rpc_node: usize) -> u64 {
        let (now, node, slot_ns) = (cx.now, cx.core.rpc_nodes[rpc_node].node, cx.config().slot_ns);
        let Some(first) = self.first_slots.as_mut().map(|slots| &mut slots[rpc_node]) else { return slot_ns };
        while *first <= self.last_slot {
            let needed_ns = self.lead_ns + cx.fabric().base_latency_ns(node, self.schedule.proposer(*first));
            match l1.time_until_ns(cx.fabric(), now, node, *first).filter(|ns| *ns > needed_ns) {
                Some(until_ns) => return (until_ns - needed_ns).min(slot_ns).max(POLL_MIN_NS),
                None => *first += 1,
            }
        }
        slot_ns
    }

    /// Whether a slot's proposer builds now. If it is too early, its timer is set again.
    fn is_due(&self, cx: &mut FleetContext<'_>, l1: &impl L1View, slot: u32) -> bool {
        if self.first_slots.is_none() {
            // If the node was down, its slot has begun without it.
            return cx.now_ns < u64::from(slot) * cx.config().slot_ns;
        }
        let (now, proposer) = (cx.now, self.schedule.proposer(slot));
        let Some(until_ns) = l1.time_until_ns(cx.fabric(), now, proposer, slot) else { return false };
        let early_ns = until_ns.saturating_sub(self.lead_ns);
        if early_ns > POLL_MIN_NS {
            // The chain may speed up.
            let wait_ns = early_ns.min((cx.config().slot_ns / 4).max(early_ns / 8));
            cx.timer(wait_ns, proposer, FleetTimer::Based, slot);
        }
        early_ns <= POLL_MIN_NS
    }

    // --- from users to proposers -----------------------------------------------------------------------

    /// An RPC node sends transactions to the proposers of the next slots that do not have them.
    pub fn send(&mut self, cx: &mut FleetContext<'_>, rpc_node: usize, txs: &[u32]) {
        let by_clock = ((cx.now_ns + self.lead_ns) / cx.config().slot_ns) as u32 + 1;
        let first = self.first_slots.as_ref().map_or(by_clock, |slots| slots[rpc_node]);
        for slot in first..=self.last_slot.min(first + LEADERS - 1) {
            let pending = &mut self.pending[rpc_node];
            let new = txs.iter().copied().filter(|tx| pending.get(tx).is_none_or(|sent| *sent < slot));
            let new: Vec<u32> = new.collect();
            if new.is_empty() {
                continue;
            }
            pending.extend(new.iter().map(|tx| (*tx, slot)));
            let (from, to) = (cx.core.rpc_nodes[rpc_node].node, self.schedule.proposer(slot));
            let (bytes, number) = (CONTROL_BYTES + cx.core.wire_bytes(&new), self.messages.len() as u32);
            self.messages.push((slot, new));
            if to == from {
                self.on_transactions(cx, number);
            } else {
                cx.send(from, to, MessageKind::Transactions, bytes, number, MESSAGE_TAG | u64::from(number));
            }
        }
    }

    /// Transactions have reached a proposer.
    pub fn on_transactions(&mut self, cx: &mut FleetContext<'_>, number: u32) {
        let (slot, txs) = std::mem::take(&mut self.messages[number as usize]);
        for tx in &txs {
            let tx = &mut cx.core.txs[*tx as usize];
            if tx.received_ns == 0 {
                (tx.received_ns, tx.fate) = (cx.now_ns, Fate::Queued);
            }
            // Several proposers receive it, and with partitions the earliest need not be handled first.
            tx.received_ns = tx.received_ns.min(cx.now_ns);
        }
        self.inboxes.entry(slot).or_default().extend(txs);
    }

    /// An RPC node retransmits the transactions that are not on the L1.
    pub fn on_resend(&mut self, cx: &mut FleetContext<'_>, l1: &mut impl L1View, rpc_node: usize) {
        let node = cx.core.rpc_nodes[rpc_node].node;
        let (wait_ns, head) = (self.look_ahead(cx, l1, rpc_node), executed_head(l1, node));
        let mut states: SortedMap<u32, Option<&WorldState>> = SortedMap::new();
        let is_missing = |handle: &u32| {
            let tx = &cx.core.txs[*handle as usize];
            let latest = || self.latest(l1, tx.rollup, head).map(|post| &self.built[&post].state);
            let state = states.entry(tx.rollup).or_insert_with(latest);
            let sender = cx.config().address(cx.core.sender(tx));
            state.is_none_or(|state| state.nonce(sender) <= u64::from(tx.nonce))
        };
        let missing: Vec<u32> = self.pending[rpc_node].keys().copied().filter(is_missing).collect();
        self.send(cx, rpc_node, &missing);
        cx.timer(wait_ns, node, FleetTimer::Resend, rpc_node as u32);
    }

    // --- at the proposer -------------------------------------------------------------------------------

    /// A proposer builds the batches for its slot, one block for each rollup that has transactions.
    ///
    /// # Errors
    /// When a batch cannot be executed at all.
    pub fn on_slot(
        &mut self,
        cx: &mut FleetContext<'_>,
        l1: &mut impl L1View,
        batcher: &mut Batcher,
        slot: u32,
    ) -> Result<Vec<L2Block>, RunError> {
        let mut blocks = Vec::new();
        if !self.is_due(cx, l1, slot) {
            return Ok(blocks);
        }
        let head = executed_head(l1, self.schedule.proposer(slot));
        let here = self.inboxes.remove(&slot).unwrap_or_default();
        // Without a clock, the proposer of an earlier slot may build later.
        let oldest = if self.first_slots.is_some() { l1.ledger().id(head).slot } else { slot };
        self.inboxes = self.inboxes.split_off(&oldest);
        let mut by_rollup: SortedMap<u32, SortedSet<u32>> = SortedMap::new();
        for tx in here {
            by_rollup.entry(cx.core.txs[tx as usize].rollup).or_default().insert(tx);
        }
        for (rollup, txs) in by_rollup {
            cx.core.activate(rollup);
            let previous = self.latest(l1, rollup, head);
            let l1_slot = L1Slot { slot, fees: l1.next_prices(head).unwrap_or_default() };
            blocks.extend(self.build(cx, batcher, l1_slot, rollup, previous, &txs)?);
        }
        Ok(blocks)
    }

    /// Builds a rollup's batch on top of the post `previous`.
    fn build(
        &mut self,
        cx: &mut FleetContext<'_>,
        batcher: &mut Batcher,
        L1Slot { slot, fees }: L1Slot,
        rollup: u32,
        previous: Option<u32>,
        txs: &SortedSet<u32>,
    ) -> Result<Option<L2Block>, RunError> {
        let node = self.schedule.proposer(slot);
        let (class, core) = (cx.class(node), &mut *cx.core);
        core.check_wallets(rollup, slot)?;
        let (parent, prices) = self.parent(&core.config, rollup, previous, slot);
        let (config, height) = (Arc::clone(&core.config), parent.blocks as u32 + 1);
        let place = core.place(rollup);
        if config.plan.has_local_fees() {
            let head = &mut core.active[place];
            (head.base_fee_wei, head.local_fees_wei) = (prices.base_fee_wei, prices.by_key.clone());
        }
        let admitted = txs.iter().filter(|tx| !core.censors(node, **tx)).map(|tx| core.waiting(*tx));
        // The proposer compresses the batch itself, so it cuts it by the signed sizes.
        let mut queue: Vec<QueuedTx> =
            admitted.map(|tx| QueuedTx { estimated_bytes: tx.bytes, ..tx }).collect();
        // By nonce among those that came in one message.
        queue.sort_by_key(|waiting| (waiting.turn_ns, waiting.nonce));
        queue::sort(&mut queue, config.plan.rules.order, parent.base_fee_wei);
        let time_ns = if self.first_slots.is_some() {
            cx.now_ns + self.lead_ns
        } else {
            u64::from(slot) * config.slot_ns
        };
        let header = Header { number: height, randao: height - 1, time_ns };
        let (mut room, limit) =
            (config.budget(config.plan.rules.gas_limit), config.plan.batcher.capacity_bytes());
        let base_fee_wei = parent.base_fee_wei;

        let (filled, raw_bytes, packed) = loop {
            let lanes = LaneMeter::new(&config.plan.lanes, room.space(), &[]);
            let terms = InclusionTerms {
                now_ns: u64::MAX,
                base_fee_wei,
                room,
                is_out: &|_| false,
                lanes: lanes.as_ref(),
            };
            let failed = |reason: String| RunError::Execution { chain: config.chain, slot, reason };
            match core
                .fill(&parent, header, &queue, terms, BlockUse::new(room.gas))
                .map_err(|error| failed(error.to_string()))?
            {
                FillOutcome::Empty => {
                    core.carrier.iter_mut().for_each(|carrier| {
                        let waits = carrier.waits.entry(rollup).or_default();
                        (waits.last_served_ns, waits.queues_s) = (cx.now_ns, BTreeMap::new());
                    });
                    return Ok(None);
                }
                // They may be valid on another branch: their RPC node sends them again.
                FillOutcome::Invalid(invalid) => queue.retain(|waiting| !invalid.contains(&waiting.tx)),
                FillOutcome::Filled(filled) => {
                    let (raw, _) = core.encode_all(&filled);
                    let packed = batcher.sizes_at(node).of(&config.plan, RawBatch::whole(&raw));
                    if packed.bytes <= limit || filled.txs.len() == 1 {
                        break (filled, raw.len() as u64, packed);
                    }
                    // The batch is too large, so the block is filled again with fewer bytes.
                    let first_bytes = config.size_bytes(&filled.bodies[0]);
                    room.estimated_bytes =
                        (filled.used.bytes * limit * 97 / 100 / packed.bytes).max(first_bytes);
                }
            }
        };
        let burnt_wei = core.auditor.check_block(&core.config, &parent, &filled.executed, 0)?;
        core.note_usage(&filled, &parent, header.time_ns, class);
        let stages = core.pricing.stages(&filled.executed.trace);
        let facts = filled.facts(height, config.plan.rules.gas_limit, stages.importing[0]);
        core.check_steps(slot, &facts)?;
        let Filled { txs: chosen, bodies, executed, used, metered, no_room, .. } = filled;
        let paid = core.charge(&parent, &chosen, bodies, &executed);
        // These machines have no queue of writes, so each block pays what it would wait in a long run.
        let [durations, building_ns]: [Vec<u64>; 2] = [&stages.importing, &stages.building]
            .map(|by_class| by_class.iter().map(|stages| stages.pace_ns(core.pricing.backlog())).collect());
        let usual = stages.building[class];
        let proposer_stages = Stages { writing_ns: building_ns[class] - usual.total_ns(), ..usual };
        let (work, time) = cx.run(node, Handling::Building, &building_ns, &[facts]);
        let mut taken = proposer_stages.stretched(time.stretch);
        taken.fixed_ns += time.fixed_steps_ns;
        taken.evm_ns += time.variable_steps_ns();
        cx.core.dedicated.note(MachineRole::Sequencer, cx.now_ns / cx.core.config.slot_ns, &taken);
        let state = executed.state.clone().expect("a block on a state leads to a state");
        let batch = Batch::new(rollup, slot, chosen.len(), raw_bytes, packed.bytes, cx.now_ns);
        let post = batcher.add_based(cx.config(), node, batch, packed, fees);
        cx.timer(work.end_ns - cx.now_ns, node, FleetTimer::Built, post);
        let block = L2Block {
            rollup,
            txs: chosen.clone(),
            durations,
            facts,
            height: height.into(),
            state: state.id(),
        };
        let built = Built {
            rollup,
            batch: batcher.post(post).batches[0],
            slot,
            parent: previous,
            state,
            burnt_wei,
            height,
            prices,
            used,
            metered,
            gas_used: executed.output.gas_used,
            block: cx.core.carrier.is_some().then(|| NewBlock {
                place,
                txs: chosen.clone(),
                executed,
                parent,
            }),
            execution_ns: work.duration_ns,
            fixed_ns: time.fixed_steps_ns,
            raw_bytes,
            ready_ns: work.end_ns,
            txs: chosen,
            paid,
            no_room,
        };
        self.built.insert(post, built);
        Ok(Some(block))
    }

    /// The parent state of a batch for `slot` after the post `previous`, and its prices.
    fn parent(
        &self,
        config: &Config,
        rollup: u32,
        previous: Option<u32>,
        slot: u32,
    ) -> (ParentBlock, MarketState) {
        let (state, blocks, burnt_wei, prices) = match previous.map(|post| &self.built[&post]) {
            None => (config.genesis_of(rollup), 0, 0, config.first_prices(rollup)),
            Some(before) => {
                let prices = before.prices_after(config, slot.saturating_sub(before.slot).max(1).into());
                (before.state.clone(), before.height.into(), before.burnt_wei, prices)
            }
        };
        let (base_fee_wei, beneficiary) = (prices.base_fee_wei, beneficiary(self.schedule.proposer(slot)));
        (ParentBlock { rollup, state, blocks, burnt_wei, base_fee_wei, beneficiary }, prices)
    }

    /// A batch is executed at its proposer, who offers it to its own block; too late, if the slot has begun.
    pub fn on_built(
        &self,
        cx: &FleetContext<'_>,
        l1: &mut impl L1View,
        batcher: &mut Batcher,
        post: u32,
    ) -> Option<HostOffers> {
        let (node, slot) = (batcher.post(post).offer.host, self.built[&post].slot);
        let head = l1.head(node);
        Some(HostOffers {
            node,
            slot,
            offers: vec![batcher.bid(cx, post, l1.next_prices(head)?.base_fee_wei)],
        })
    }

    // --- on the L1 -------------------------------------------------------------------------------------

    /// A node has executed an L1 block with these posts. The first time, each batch takes effect or is void.
    pub fn land(
        &mut self,
        core: &mut FleetCore,
        l1: &impl L1View,
        block: BlockIx,
        posts: &[u32],
    ) -> Vec<Landing> {
        let mut landings = Vec::new();
        if !self.known.insert(block) {
            return landings;
        }
        let before = l1.ledger().get(block).built_on;
        for post in posts.iter().copied() {
            let Some(built) = self.built.get(&post) else { continue };
            if self.latest(l1, built.rollup, before) != built.parent {
                self.void.insert((block, post));
                continue;
            }
            self.landed.entry(built.rollup).or_default().push((block, post));
            let place = core.place(built.rollup);
            let head = &mut core.active[place];
            (head.state, head.burnt_wei) = (built.state.clone(), built.burnt_wei);
            (head.base_fee_wei, head.height) = (built.prices.base_fee_wei, built.height);
            core.executed += built.txs.len() as u64;
            built.include(core);
            let Some(built) = self.built.get_mut(&post) else { continue };
            let Some(block) = built.block.take() else { continue };
            let totals = &mut core.active[place].totals;
            totals.execution_ns += built.execution_ns;
            totals.fixed_ns += built.fixed_ns;
            totals.raw_bytes += built.raw_bytes;
            let (paid, next) = (built.paid.clone(), built.prices_after(&core.config, 1));
            landings.push(Landing {
                block,
                paid,
                next,
                used: built.metered.clone(),
                is_full: built.no_room.is_full(),
            });
        }
        landings
    }

    /// A post is final at an RPC node, which need not send its transactions again.
    pub fn on_final(&mut self, rpc_node: u32, post: u32) {
        for tx in self.built.get(&post).iter().flat_map(|built| &built.txs) {
            self.pending[rpc_node as usize].remove(tx);
        }
    }

    /// The core as the canonical L1 blocks leave it: transactions that only stale blocks hold are waiting.
    pub fn settled(&self, core: &FleetCore, l1: &impl L1View, canonical: &[BlockIx]) -> FleetCore {
        let mut core = core.clone();
        for handle in 0..core.txs.len() {
            let tx = &mut core.txs[handle];
            // What a node reads in an L1 block is no soft confirmation.
            tx.soft_ns = 0;
            if tx.fate == Fate::Included {
                (tx.fate, tx.executed_ns, tx.batch) = (Fate::Queued, 0, NONE);
            }
        }
        core.active.iter_mut().for_each(|rollup| rollup.totals = RollupTotals::default());
        for block in canonical {
            let posts = core.config.posts_in(l1, *block).into_iter().filter(|p| !self.is_void(*block, *p));
            for built in posts.filter_map(|post| self.built.get(&post)) {
                built.include(&mut core);
                let place = core.place(built.rollup);
                let totals = &mut core.active[place].totals;
                totals.note_limits(built.no_room);
                totals.execution_ns += built.execution_ns;
                totals.raw_bytes += built.raw_bytes;
                for (tx, paid) in built.txs.iter().zip(&built.paid) {
                    core.txs[*tx as usize].paid = Some(*paid);
                }
            }
        }
        core
    }
}
