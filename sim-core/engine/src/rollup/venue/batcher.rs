//! The batcher: from executed blocks to bytes on the L1.
//!
//! **Captures.** Executed blocks fill a channel, which is due when its first transaction is old enough or it is likely to fill
//! the target number of blobs. A node runs the batchers of its rollups. Four times per slot it polls its view of the L1, takes
//! the highest-paying due channels that cover the price of blob gas, as many as a block could hold, closes and compresses them
//! (`sizes`) and offers them to the next slot's proposer. Whatever a channel has gathered by then is included. A tip doubles at
//! regular intervals until the batch is included, so among equals the oldest goes first. A channel that is due by its size is cut
//! to whole blobs. Several batches of a rollup are in flight, each until the node has executed an L1 block with it, and the L1
//! takes them in nonce order. A batch whose block was orphaned is offered again. With sharing, batches of a node's rollups are
//! compressed separately and packed into common blobs, which bid the maximum of their members.
//!
//! **Leaves out.** Channels that span several L1 transactions; fee bumps by the rules of a mempool (an offer is simply made
//! again); what batchers earn.
//!
//! **Parameters.** [`crate::rollup::params::BatcherPlan`](sim_model::rollup::params::BatcherPlan). Willingness to pay is rounded down to a quarter of an octave.
//! **Source** op-batcher's `--max-pending-tx` and `--target-num-frames`; Nitro's batch poster and data poster; EIP-4844.

use super::channel::BatchChannel;
use super::context::FleetContext;
use super::core::{Config, FleetCore, SealedBlock};
use super::sizes::{Packed, Sizes};
use super::targets::Targets;
use crate::chain::offer::{IN_NONCE_ORDER, Offer, OfferId};
use crate::chain::tree::BlockIx;
use crate::consensus::chain::offers::{L1Fees, Notice};
use crate::consensus::l1::{L1View, executed_head};
use crate::execution::host::FleetTimer;
use crate::execution::pipeline::CpuState;
use sim_model::chain::blob::BLOB_PAYLOAD_BYTES;
use sim_model::chain::fee_market::blob::GAS_PER_BLOB;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::math;
use sim_model::kernel::random::{Purpose, draw, log_normal, uniform_below, unit_f64};
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::rollup::params::{DataPlan, PART_BYTES, Z90};
use sim_model::rollup::settled::NONE;
use sim_model::rollup::venue::data_layer::{CERTIFICATE_BYTES, CERTIFICATE_GAS, DataLayerModel};
use std::cmp::Reverse;

/// How often a batcher polls the L1 per slot.
const POLLS_PER_SLOT: u64 = 4;
/// Size of a transaction without its data, bytes: EIP-1559 or EIP-4844 fields with a signature.
const TX_BYTES: u64 = 180;
/// A blob's hash in a transaction, bytes.
const HASH_BYTES: u64 = 33;
/// Other transactions (proofs) offered at once.
const PROOFS_AT_ONCE: usize = 64;
/// Steps of willingness to pay per doubling of the price.
const STEPS_AN_OCTAVE: f64 = 4.0;
/// Maximum number of doublings of a tip.
const DOUBLINGS_MAX: f64 = 20.0;
/// Separates the accounts of provers from those of batchers.
const PROVER: u64 = 1 << 40;
/// Accounts of nodes that post shared blobs.
const SHARED: u64 = 1 << 41;

/// Entities of the draws of a rollup's willingness to pay.
const LIMIT: u64 = 1;
const TIP: u64 = 2;
const PHASE: u64 = 3;
/// The entity of the draws of the slots in which sequencers withhold.
const WITHHELD: u64 = 4;

/// Moves a batch from blobs into calldata if its fleet chooses that at these prices of gas and blob gas.
fn choose_calldata(config: &Config, post: &mut Post, packed: Packed, fees: L1Fees) {
    let calldata_gas = config.l1_fork.data_gas(packed.bytes, packed.zeros);
    let in_calldata = match config.plan.batcher.data {
        DataPlan::Blobs => false,
        DataPlan::Calldata { .. } => true,
        DataPlan::Cheaper { max_bytes } => {
            let blob_cost = u128::from(post.offer.blobs) * u128::from(GAS_PER_BLOB) * fees.blob_fee_wei
                + u128::from(post.offer.gas) * u128::from(fees.base_fee_wei);
            packed.bytes <= u64::from(max_bytes)
                && u128::from(calldata_gas) * u128::from(fees.base_fee_wei) < blob_cost
        }
    };
    if in_calldata {
        let (gas, bytes) = (calldata_gas, config.signature.applied_to(1, TX_BYTES) + packed.bytes);
        post.offer = Offer { blobs: 0, gas, bytes, ..post.offer };
    }
}

/// A closed batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Batch {
    pub rollup: u32,
    pub number: u32,
    pub transactions: u32,
    pub raw_bytes: u64,
    pub compressed_bytes: u64,
    /// The compressed bytes of transactions from before or after the run that are posted with it.
    pub carried_bytes: u64,
    pub opened_ns: u64,
    pub due_ns: u64,
    pub closed_ns: u64,
    pub post: u32,
    /// The post with its proof.
    pub proof: u32,
}

impl Batch {
    /// A batch that is opened, due and closed at `now_ns`, and in no post.
    pub fn new(rollup: u32, number: u32, txs: usize, raw_bytes: u64, packed_bytes: u64, now_ns: u64) -> Self {
        Self {
            rollup,
            number,
            transactions: txs as u32,
            raw_bytes,
            compressed_bytes: packed_bytes,
            carried_bytes: 0,
            opened_ns: now_ns,
            due_ns: now_ns,
            closed_ns: now_ns,
            post: NONE,
            proof: NONE,
        }
    }

    /// The cost attributed to the run's transactions, given its L1 transaction's fee, wei.
    pub fn cost_wei(&self, config: &Config, paid_wei: u128) -> u128 {
        let (run_bytes, all) =
            (self.compressed_bytes.max(1), self.compressed_bytes.max(1) + self.carried_bytes);
        paid_wei * u128::from(run_bytes) / u128::from(all)
            + config.plan.data_layer.map_or(0, |layer| layer.cost_wei(run_bytes))
    }
}

/// A transaction for the L1.
#[derive(Clone, Debug)]
pub(crate) struct Post {
    /// The position of its node among the fleet's hosts.
    pub host: usize,
    pub offer: Offer,
    pub first_tip_wei: u64,
    pub due_ns: u64,
    pub batches: Vec<u32>,
    pub is_proof: bool,
    /// L1 blocks with it that the node has executed.
    pub blocks: Vec<BlockIx>,
}

impl Post {
    /// A transaction without blobs or batches, such as a proof.
    pub fn plain(
        config: &Config,
        host: usize,
        id: OfferId,
        gas: u64,
        bytes: u64,
        first_tip_wei: u64,
        due_ns: u64,
    ) -> Self {
        let offer = Offer {
            id,
            number: NONE,
            host: config.hosts[host],
            blobs: 0,
            gas,
            bytes: config.signature.applied_to(1, bytes),
            max_fee_wei: 0,
            tip_wei: 0,
            max_blob_fee_wei: 0,
        };
        Self { host, offer, first_tip_wei, due_ns, batches: Vec::new(), is_proof: true, blocks: Vec::new() }
    }
}

/// What a node offers to the proposer of a slot.
pub(crate) struct HostOffers {
    pub node: NodeId,
    pub slot: u32,
    pub offers: Vec<Offer>,
}

/// A node that runs batchers.
#[derive(Clone, Debug, Default)]
struct Host {
    /// Rollups with a channel that is due, by what they would pay per blob gas, best first.
    queue: SortedMap<i32, SortedSet<(i64, u32)>>,
    /// Posts that are not final.
    pending: Vec<u32>,
    /// The slot whose proposer gets its offers, and the posts that were offered to it.
    target: u32,
    offered: SortedSet<u32>,
    /// The targeted slots on an L1 without a clock.
    targets: Targets,
    /// Batches for the next shared blob, their size, and the number of shared blobs so far.
    shared: Vec<u32>,
    shared_bytes: u64,
    shared_posts: u32,
    /// The base fee and the blob fee at its latest poll, wei.
    fees: Option<L1Fees>,
    /// Whether its channels know that the users have stopped.
    has_stopped: bool,
    /// Its uploads to an external layer.
    uploads: CpuState,
}

/// The price of a step of willingness, wei.
fn step_price(step: i32) -> u128 {
    math::exp2(f64::from(step) / STEPS_AN_OCTAVE) as u128
}

/// The interval at which batchers poll the L1, ns.
pub(crate) fn poll_ns(config: &Config) -> u64 {
    (config.slot_ns / POLLS_PER_SLOT).max(1)
}

fn rollup_draw(config: &Config, rollup: u32, entity: u64) -> u64 {
    draw(config.seed, Purpose::MARKET, u64::from(config.chain) << 8 | entity, u64::from(rollup))
}

/// A rollup's maximum price per blob gas, as a step.
fn limit_step(config: &Config, rollup: u32) -> i32 {
    let plan = &config.plan.batcher;
    let sigma = math::ln(plan.max_blob_fee_p90_ppm as f64 / 1e6) / Z90;
    let limit = log_normal(rollup_draw(config, rollup, LIMIT), plan.max_blob_fee_median_wei as f64, sigma);
    (math::log2(limit.max(1.0)) * STEPS_AN_OCTAVE) as i32
}

/// A rollup's initial tip, wei.
fn first_tip_wei(config: &Config, rollup: u32) -> u64 {
    let sigma = math::ln(2.0) / Z90;
    let tip = log_normal(rollup_draw(config, rollup, TIP), config.plan.batcher.tip_wei as f64, sigma);
    (tip as u64).max(1)
}

/// The batchers of a fleet, with all batches and all L1 transactions so far.
#[derive(Clone)]
pub(crate) struct Batcher {
    /// By place. A rollup may have none before its first block.
    channels: Vec<BatchChannel>,
    hosts: Vec<Host>,
    host_of: SortedMap<NodeId, usize>,
    batches: Vec<Batch>,
    posts: Vec<Post>,
    /// By the node that closes batches.
    sizes: SortedMap<NodeId, Sizes>,
}

impl Batcher {
    pub fn new(config: &Config) -> Self {
        let hosts = vec![Host::default(); config.hosts.len()];
        let host_of = config.hosts.iter().copied().zip(0..).collect();
        Self {
            channels: Vec::new(),
            hosts,
            host_of,
            batches: Vec::new(),
            posts: Vec::new(),
            sizes: SortedMap::new(),
        }
    }

    /// What a node knows about the compressed sizes of its batches.
    pub fn sizes_at(&mut self, node: NodeId) -> &mut Sizes {
        self.sizes.entry(node).or_default()
    }

    /// By handle, in the order in which they were closed.
    pub fn batches(&self) -> &[Batch] {
        &self.batches
    }

    /// By handle.
    pub fn posts(&self) -> &[Post] {
        &self.posts
    }

    pub fn post(&self, post: u32) -> &Post {
        &self.posts[post as usize]
    }

    /// The position of a node among the fleet's hosts.
    pub fn host_at(&self, node: NodeId) -> Option<usize> {
        self.host_of.get(&node).copied()
    }

    /// The base fee and the blob fee that a host saw last, wei.
    pub fn l1_fees(&self, host: usize) -> Option<L1Fees> {
        self.hosts[host].fees
    }

    /// The number of batches closed from a rollup's channel.
    pub fn closed(&self, place: usize) -> u32 {
        self.channels.get(place).map_or(0, |channel| channel.batches)
    }

    /// The bytes of a rollup that are in no batch.
    pub fn unbatched_bytes(&self, place: usize) -> u64 {
        self.channels.get(place).map_or(0, |channel| channel.txs.bytes())
    }

    pub fn heap_bytes(&self) -> usize {
        let contents: usize = self.channels.iter().map(|channel| channel.txs.heap_bytes()).sum();
        self.channels.capacity() * size_of::<BatchChannel>()
            + self.batches.capacity() * size_of::<Batch>()
            + self.posts.capacity() * size_of::<Post>()
            + contents
    }

    /// Sets the first timers, spread over the poll interval.
    pub fn start(&self, cx: &mut FleetContext<'_>) {
        for host in 0..self.hosts.len() {
            let phase_ns = poll_ns(cx.config()) * (host as u64 + 1) / (self.hosts.len() as u64 + 1);
            cx.timer(phase_ns.max(1), cx.config().hosts[host], FleetTimer::Batcher, host as u32);
        }
    }

    // --- channels --------------------------------------------------------------------------------------

    /// A sealed block goes into its rollup's channel.
    pub fn on_sealed(&mut self, cx: &mut FleetContext<'_>, place: usize, block: &SealedBlock) {
        let config = &cx.core.config;
        for rollup in &cx.core.active[self.channels.len()..] {
            let phase = || unit_f64(rollup_draw(config, rollup.number, PHASE));
            self.channels.push(BatchChannel::new(if config.plan.is_steady { phase() } else { 0.0 }));
        }
        let (node, channel) = (cx.core.sequencer(place), &mut self.channels[place]);
        let was_empty = channel.txs.is_empty();
        cx.core.active[place].unposted_bytes +=
            channel.txs.push(block, cx.now_ns, config.plan.compresses_all);
        if config.plan.is_steady {
            channel.carry_earlier(&config.plan, self.sizes.entry(node).or_default());
        }
        if was_empty {
            channel.opened_ns = cx.now_ns;
            let delay_ns = channel.left_ns(&config.plan, cx.now_ns);
            cx.timer(delay_ns, node, FleetTimer::Channel, place as u32);
        }
        if channel.due_ns == 0 && channel.is_full(&cx.config().plan) {
            channel.due_ns = cx.now_ns;
        }
        self.enqueue(cx, place);
    }

    /// The first transaction of a channel is old enough, or later ones would have filled it.
    pub fn on_channel_timeout(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        let channel = &mut self.channels[place];
        channel.carry_later(cx.now_ns);
        // A batch may have taken that transaction; the rest has a later deadline.
        if !channel.txs.is_empty()
            && channel.left_ns(&cx.config().plan, cx.now_ns) == 0
            && channel.due_ns == 0
        {
            channel.due_ns = cx.now_ns;
        }
        self.enqueue(cx, place);
    }

    /// The users have stopped. The channels of a host go on filling at their rates so far.
    fn on_users_stopped(&mut self, cx: &mut FleetContext<'_>, host: usize) {
        let (last_ns, count) = (cx.core.last_ns, cx.config().plan.count);
        for rollup in (host as u32..count).step_by(self.hosts.len()) {
            let place = cx.core.place(rollup);
            if let Some(channel) = self.channels.get_mut(place) {
                channel.continue_after(&cx.core.config.plan, last_ns, cx.core.active[place].totals.raw_bytes);
                self.schedule_rest(cx, place);
            }
        }
    }

    /// A channel that is ready joins its node's queue, or its node's shared blob.
    fn enqueue(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        let (config, rollup, channel) =
            (cx.config(), cx.core.active[place].number, &mut self.channels[place]);
        if !channel.is_ready(&config.plan) {
            return;
        }
        let host = config.host_of(rollup);
        if let Some(layer) = config.plan.data_layer {
            return self.upload(cx, place, host, layer);
        }
        if config.plan.batcher.sharing {
            return self.share(cx, place, host);
        }
        // Tips double at the same pace for all, so the order never changes.
        let lead = math::log2(first_tip_wei(config, rollup) as f64);
        let key = channel.due_ns as i64 - (lead * config.plan.batcher.tip_doubles_ns as f64) as i64;
        self.hosts[host].queue.entry(limit_step(config, rollup)).or_default().insert((key, rollup));
        channel.queued = true;
    }

    /// The next rollup of a node that covers a price.
    fn dequeue(&mut self, host: usize, blob_fee_wei: u128) -> Option<u32> {
        let queue = &mut self.hosts[host].queue;
        let able = queue.iter().filter(|(step, _)| step_price(**step) >= blob_fee_wei);
        let (first, step) = able.filter_map(|(step, set)| Some((*set.first()?, *step))).min()?;
        let set = queue.get_mut(&step)?;
        set.remove(&first);
        if set.is_empty() {
            queue.remove(&step);
        }
        Some(first.1)
    }

    /// Closes a channel: a prefix of its transactions, compressed, at most `limit` bytes. Returns the batch and its size.
    fn close(&mut self, core: &mut FleetCore, now_ns: u64, place: usize, limit: u64) -> (u32, Packed) {
        let (number, sizes) =
            (self.batches.len() as u32, self.sizes.entry(core.sequencer(place)).or_default());
        let (rollup, channel) = (core.active[place].number, &mut self.channels[place]);
        // The margin of 1 % saves compressing every other batch twice.
        let mut raw_limit = limit * 990_000 / channel.ratio_ppm();
        let (count, raw_bytes, packed) = loop {
            let (count, contents) = channel.txs.prefix(raw_limit);
            let packed = sizes.of(&core.config.plan, contents);
            if packed.bytes <= limit || count == 1 {
                break (count, contents.bytes, packed);
            }
            // It compressed worse than the last one, so take fewer bytes.
            raw_limit = contents.bytes * limit * 97 / 100 / packed.bytes;
        };
        channel.note_ratio(packed.bytes, raw_bytes);
        let carried_bytes = channel.take_carried(now_ns).min(limit.saturating_sub(packed.bytes));
        let batch = Batch::new(rollup, channel.batches, count, raw_bytes, packed.bytes, now_ns);
        self.batches.push(Batch {
            opened_ns: channel.opened_ns,
            due_ns: channel.due_ns,
            carried_bytes,
            ..batch
        });
        channel.batches += 1;
        channel.txs.drain(count, |tx| {
            if core.txs.has(tx as usize) {
                core.txs[tx as usize].batch = number;
            }
        });
        channel.opened_ns = channel.txs.first_ns().unwrap_or(0);
        channel.due_ns = 0;
        channel.in_flight += 1;
        channel.queued = false;
        (number, if carried_bytes > 0 { Packed::estimated(packed.bytes + carried_bytes) } else { packed })
    }

    /// A rollup's batch is no longer in flight.
    fn on_batch_done(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        self.channels[place].in_flight -= 1;
        self.enqueue(cx, place);
    }

    /// The remainder of a channel after a batch may be due already.
    fn schedule_rest(&mut self, cx: &mut FleetContext<'_>, place: usize) {
        let (plan, channel) = (&cx.config().plan, &mut self.channels[place]);
        if channel.txs.is_empty() {
            return;
        }
        channel.carry_later(cx.now_ns);
        let left_ns = channel.left_ns(plan, cx.now_ns);
        if channel.due_ns == 0 && (channel.is_full(plan) || left_ns == 0) {
            channel.due_ns = cx.now_ns;
        } else if channel.due_ns == 0 {
            // The remainder has a deadline of its own.
            cx.timer(left_ns, cx.core.sequencer(place), FleetTimer::Channel, place as u32);
        }
        self.enqueue(cx, place);
    }

    // --- posts -----------------------------------------------------------------------------------------

    /// A transaction with batches of one host in blobs. It bids the maximum of their rollups' bids.
    fn blob_post(&self, config: &Config, id: OfferId, batches: Vec<u32>, blobs: u32) -> Post {
        let (mut host, mut limit, mut tip_wei, mut due_ns) = (0, i32::MIN, 0, u64::MAX);
        for batch in batches.iter().map(|batch| &self.batches[*batch as usize]) {
            host = config.host_of(batch.rollup);
            limit = limit.max(limit_step(config, batch.rollup));
            tip_wei = tip_wei.max(first_tip_wei(config, batch.rollup));
            due_ns = due_ns.min(batch.due_ns);
        }
        let bytes = TX_BYTES + HASH_BYTES * u64::from(blobs);
        let post = Post::plain(config, host, id, config.l1_fork.call_gas(), bytes, tip_wei, due_ns);
        let offer = Offer { blobs, max_blob_fee_wei: step_price(limit), ..post.offer };
        Post { offer, batches, is_proof: false, ..post }
    }

    /// A transaction with one batch in blobs of its own.
    fn single_batch_post(&self, config: &Config, handle: u32) -> Post {
        let batch = &self.batches[handle as usize];
        let blobs = (batch.compressed_bytes + batch.carried_bytes).div_ceil(BLOB_PAYLOAD_BYTES).max(1) as u32;
        let account = u64::from(batch.rollup) | if config.plan.is_based() { 0 } else { IN_NONCE_ORDER };
        self.blob_post(config, (config.chain, account, batch.number), vec![handle], blobs)
    }

    /// Closes the channel of a rollup whose turn has come, and posts the batch in calldata or in at most `room` blobs.
    fn post_alone(&mut self, cx: &mut FleetContext<'_>, rollup: u32, room: u32, fees: L1Fees) -> u32 {
        let (plan, place) = (&cx.config().plan.batcher, cx.core.place(rollup));
        let (data, channel) = (plan.data, &self.channels[place]);
        // Before its deadline, the part of a channel that would not fill a blob waits for the next batch.
        let is_old = channel.deadline_ns(plan) <= cx.now_ns;
        let filled = if is_old { u64::MAX } else { (channel.expected_bytes() / BLOB_PAYLOAD_BYTES).max(1) };
        let limit = match data {
            DataPlan::Calldata { max_bytes } => u64::from(max_bytes),
            DataPlan::Blobs | DataPlan::Cheaper { .. } => {
                u64::from(plan.max_blobs.min(room)).min(filled) * BLOB_PAYLOAD_BYTES
            }
        };
        let (batch, packed) = self.close(cx.core, cx.now_ns, place, limit);
        let mut post = self.single_batch_post(cx.config(), batch);
        choose_calldata(cx.config(), &mut post, packed, fees);
        self.schedule_rest(cx, place);
        self.submit(post)
    }

    /// A due channel is closed and uploaded to the external layer.
    fn upload(&mut self, cx: &mut FleetContext<'_>, place: usize, host: usize, layer: DataLayerModel) {
        let (node, (batch, packed)) =
            (cx.config().hosts[host], self.close(cx.core, cx.now_ns, place, layer.batch_bytes));
        let duration_ns =
            layer.upload_ns(packed.bytes, self.hosts.len()).max(cx.link_ns(node, packed.bytes)[0]);
        let (_, end_ns) = self.hosts[host].uploads.run(cx.now_ns, duration_ns);
        cx.timer(end_ns - cx.now_ns + layer.latency_ns, node, FleetTimer::Certified, batch);
        self.schedule_rest(cx, place);
    }

    /// The external layer has certified a batch, and the certificate goes to the L1.
    pub fn on_certified(&mut self, config: &Config, batch: u32) {
        let mut post = self.single_batch_post(config, batch);
        let bytes = config.signature.applied_to(1, CERTIFICATE_BYTES);
        post.offer = Offer { blobs: 0, gas: CERTIFICATE_GAS, bytes, ..post.offer };
        self.submit(post);
    }

    /// A due channel is closed into the node's shared blob.
    fn share(&mut self, cx: &mut FleetContext<'_>, place: usize, host: usize) {
        let limit = cx.config().plan.batcher.capacity_bytes();
        let (batch, packed) = self.close(cx.core, cx.now_ns, place, limit);
        let bytes = PART_BYTES + packed.bytes;
        if self.hosts[host].shared_bytes + bytes > BLOB_PAYLOAD_BYTES {
            self.post_shared(cx.config(), host);
        }
        self.hosts[host].shared.push(batch);
        self.hosts[host].shared_bytes += bytes;
        self.schedule_rest(cx, place);
    }

    /// Posts a node's shared blob.
    fn post_shared(&mut self, config: &Config, index: usize) {
        let host = &mut self.hosts[index];
        let (batches, id) = (
            std::mem::take(&mut host.shared),
            (config.chain, SHARED | IN_NONCE_ORDER | index as u64, host.shared_posts),
        );
        host.shared_bytes = 0;
        if !batches.is_empty() {
            host.shared_posts += 1;
            self.submit(self.blob_post(config, id, batches, 1));
        }
    }

    /// Adds a transaction that its host offers until it is final, and returns its handle.
    pub fn submit(&mut self, post: Post) -> u32 {
        self.hosts[post.host].pending.push(self.posts.len() as u32);
        self.add(post)
    }

    /// Adds the batch of a based rollup, which `proposer` offers once. Returns the handle of its post.
    pub fn add_based(
        &mut self,
        config: &Config,
        proposer: NodeId,
        batch: Batch,
        packed: Packed,
        fees: L1Fees,
    ) -> u32 {
        self.batches.push(batch);
        let mut post = self.single_batch_post(config, self.batches.len() as u32 - 1);
        choose_calldata(config, &mut post, packed, fees);
        post.offer.host = proposer;
        self.add(post)
    }

    fn add(&mut self, mut post: Post) -> u32 {
        let number = self.posts.len() as u32;
        post.offer.number = number;
        for batch in &post.batches {
            let batch = &mut self.batches[*batch as usize];
            if post.is_proof { batch.proof = number } else { batch.post = number }
        }
        self.posts.push(post);
        number
    }

    /// A proof (or an assertion) of a post's batches is ready.
    pub fn on_proved(&mut self, config: &Config, post: u32) {
        let (Some(proof), proved) = (config.plan.proof, self.post(post)) else { return };
        let id = (config.chain, PROVER | proved.offer.id.1 & !IN_NONCE_ORDER, proved.offer.id.2);
        let post =
            Post::plain(config, proved.host, id, proof.gas, proof.bytes, proved.first_tip_wei, proved.due_ns);
        self.submit(Post { batches: proved.batches.clone(), ..post });
    }

    // --- offering --------------------------------------------------------------------------------------

    /// A host polls the L1. Returns what it has to offer to the next proposer.
    pub fn on_poll(
        &mut self,
        cx: &mut FleetContext<'_>,
        l1: &mut impl L1View,
        index: usize,
    ) -> Option<HostOffers> {
        let (now, node) = (cx.now, cx.config().hosts[index]);
        cx.timer(poll_ns(cx.config()), node, FleetTimer::Batcher, index as u32);
        let has_stopped = cx.config().plan.is_steady && cx.now_ns >= cx.core.last_ns;
        if has_stopped && !std::mem::replace(&mut self.hosts[index].has_stopped, true) {
            self.on_users_stopped(cx, index);
        }
        let head = l1.head(node);
        let (fees, rules) = (l1.next_prices(head)?, &l1.market()?.plan);
        self.hosts[index].fees = Some(fees);
        let most = rules.max_blobs().saturating_sub(rules.others).max(1);
        let next_slot = l1.slot_at(cx.now) + 1;
        let lot = rollup_draw(cx.config(), next_slot, WITHHELD | (index as u64) << 32);
        if !cx.core.behaviour(node).reveals(uniform_below(lot, 1_000_000)) {
            return None;
        }
        let oldest = self.hosts[index].shared.first().map(|b| self.batches[*b as usize].closed_ns);
        if oldest.is_some_and(|ns| ns + cx.config().slot_ns <= cx.now_ns) {
            self.post_shared(cx.config(), index);
        }
        let on_branch = |post: &Post| post.blocks.iter().any(|ix| l1.ledger().leads_to(*ix, head));
        let pending = self.hosts[index].pending.iter().copied();
        let mut offers: Vec<u32> = pending.filter(|p| !on_branch(&self.posts[*p as usize])).collect();
        let slot = if l1.reachable_slot(cx.fabric(), now, node, 0, 0).is_none() {
            self.choose(cx, index, &mut offers, most, fees);
            let host = &mut self.hosts[index];
            if std::mem::replace(&mut host.target, next_slot) != next_slot {
                host.offered.clear();
            }
            // Which nonces a proposer can use depends on its head, so it is reminded of them at every poll.
            offers.retain(|post| {
                host.offered.insert(*post) || self.posts[*post as usize].offer.nonce().is_some()
            });
            next_slot
        } else {
            let (executed, targets) = (executed_head(l1, node), &mut self.hosts[index].targets);
            targets.review(l1.ledger().id(executed).slot, &offers);
            offers.retain(|post| !targets.has(*post));
            let first = self.target(cx, l1, index, &[])?;
            let taken = self.hosts[index].targets.since(first).map(|post| self.post(post).offer.blobs).sum();
            self.choose(cx, index, &mut offers, most.saturating_sub(taken), fees);
            let slot = self.target(cx, l1, index, &offers)?;
            self.hosts[index].targets.add(&offers, slot);
            slot
        };
        Some(HostOffers { node, slot, offers: offers.iter().map(|post| self.post(*post).offer).collect() })
    }

    /// On an L1 without a clock, the slot for which a host can offer these posts, after those that are in flight.
    fn target(
        &self,
        cx: &mut FleetContext<'_>,
        l1: &impl L1View,
        index: usize,
        posts: &[u32],
    ) -> Option<u32> {
        let (targets, rules) = (&self.hosts[index].targets, &l1.market()?.plan);
        let offers = targets.since(0).chain(posts.iter().copied()).map(|post| &self.post(post).offer);
        let bytes = offers.map(|offer| offer.bytes + rules.sidecar_bytes(offer.blobs)).sum();
        let (now, node) = (cx.now, cx.config().hosts[index]);
        Some(targets.not_before(l1.reachable_slot(
            cx.fabric(),
            now,
            node,
            bytes,
            targets.margin_percent(),
        )?))
    }

    /// Adds due batches to a host's `offers`, bids for all, and keeps the best that fit into `most` blobs.
    fn choose(
        &mut self,
        cx: &mut FleetContext<'_>,
        index: usize,
        offers: &mut Vec<u32>,
        most: u32,
        fees: L1Fees,
    ) {
        let L1Fees { base_fee_wei, blob_fee_wei } = fees;
        let able = |post: &Post| post.offer.blobs > 0 && post.offer.max_blob_fee_wei >= blob_fee_wei;
        let mut blobs: u32 =
            offers.iter().map(|p| &self.posts[*p as usize]).filter(|p| able(p)).map(|p| p.offer.blobs).sum();
        while blobs < most {
            // A rollup that may use calldata ignores the price of blobs.
            let in_blobs = cx.config().plan.batcher.data == DataPlan::Blobs;
            let Some(rollup) = self.dequeue(index, if in_blobs { blob_fee_wei } else { 0 }) else { break };
            let post = self.post_alone(cx, rollup, most - blobs, fees);
            blobs += self.posts[post as usize].offer.blobs.max(1);
            offers.push(post);
        }
        for post in &*offers {
            self.bid(cx, *post, base_fee_wei);
        }
        // Keep the best that fit into one block, and a few without blobs.
        self.rank(offers);
        let (mut blobs, mut others) = (0, 0);
        offers.retain(|p| {
            let offer = &self.posts[*p as usize].offer;
            if offer.blobs == 0 {
                others += 1;
                return others <= PROOFS_AT_ONCE;
            }
            let fits = offer.max_blob_fee_wei >= blob_fee_wei && blobs + offer.blobs <= most;
            blobs += if fits { offer.blobs } else { 0 };
            fits
        });
    }

    /// Sorts posts as a proposer would take them: by tip, and none before an earlier nonce of its account.
    fn rank(&self, posts: &mut [u32]) {
        let offer = |post: &u32| &self.posts[*post as usize].offer;
        posts.cold_sort_by_key(|post| offer(post).id);
        let mut lowest_tips = SortedMap::new();
        let mut key = |offer: &Offer| {
            let lowest = offer.nonce().map(|(account, _)| lowest_tips.entry(account).or_insert(u64::MAX));
            let tip_wei = lowest.map_or(offer.tip_wei, |lowest| {
                *lowest = offer.tip_wei.min(*lowest);
                *lowest
            });
            (Reverse(tip_wei), offer.id)
        };
        let keys: SortedMap<u32, _> = posts.iter().map(|post| (*post, key(offer(post)))).collect();
        posts.cold_sort_by_key(|post| keys[post]);
    }

    /// Sets the fees of a post for the current time, and returns its offer.
    pub fn bid(&mut self, cx: &FleetContext<'_>, post: u32, base_fee_wei: u64) -> Offer {
        let doubles_ns = cx.config().plan.batcher.tip_doubles_ns.max(1) as f64;
        let post = &mut self.posts[post as usize];
        let waited = cx.now_ns.saturating_sub(post.due_ns) as f64 / doubles_ns;
        let tip = post.first_tip_wei as f64 * math::exp2(waited.min(DOUBLINGS_MAX));
        post.offer.tip_wei = tip as u64;
        post.offer.max_fee_wei = base_fee_wei.saturating_mul(2).saturating_add(post.offer.tip_wei);
        post.offer
    }

    /// Notes what the batches of a post paid per transaction in an L1 block, if users choose by it.
    pub fn note_data_fee(&self, core: &mut FleetCore, l1: &impl L1View, number: u32, block: BlockIx) {
        let post = self.post(number);
        let Some(market) = l1.market().filter(|_| !post.is_proof && core.config.plan.choice.is_some()) else {
            return;
        };
        let (contents, base_fee_wei) =
            (market.contents(block), l1.ledger().get(block).block.header.base_fee_wei);
        let Some(offer) = contents.offers.iter().find(|offer| offer.id == post.offer.id) else { return };
        let cost_wei = offer.cost_wei(base_fee_wei, contents.blob_fee_wei);
        for batch in post.batches.iter().map(|batch| &self.batches[*batch as usize]) {
            let place = core.place(batch.rollup);
            let each_wei = batch.cost_wei(&core.config, cost_wei) / post.batches.len() as u128;
            core.active[place].data_fee_wei = each_wei / u128::from(batch.transactions.max(1));
        }
    }

    /// The host of a post has executed an L1 block with it, or has finalised it. Returns whether a pending post became final.
    pub fn on_included(&mut self, cx: &mut FleetContext<'_>, number: u32, notice: Notice) -> bool {
        let post = &self.posts[number as usize];
        let (host, is_proof) = (post.host, post.is_proof);
        let batches = post.batches.iter().filter(|_| !is_proof).map(|batch| self.batches[*batch as usize]);
        let batches: Vec<(usize, u64)> = batches.map(|b| (cx.core.place(b.rollup), b.raw_bytes)).collect();
        let pending_at = self.hosts[host].pending.iter().position(|p| *p == number);
        if post.blocks.is_empty() && pending_at.is_some() {
            batches.iter().for_each(|(place, _)| self.on_batch_done(cx, *place));
        }
        if notice.is_final {
            return pending_at.map(|at| self.hosts[host].pending.remove(at)).is_some()
                || cx.config().plan.is_based();
        }
        let post = &mut self.posts[number as usize];
        post.blocks.push(notice.block);
        if post.blocks.len() == 1 && !is_proof {
            // The batches of based rollups never were in a channel.
            if !cx.config().plan.is_based() {
                batches.into_iter().for_each(|(place, bytes)| cx.core.active[place].unposted_bytes -= bytes);
            }
            if let Some(proof) = cx.config().plan.proof {
                cx.timer(proof.latency_ns, cx.config().hosts[host], FleetTimer::Proved, number);
            }
        }
        false
    }
}
