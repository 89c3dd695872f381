//! Filling a rollup's block: what a transaction takes of its limits, and the execution of those that the queue yields.
//!
//! **Captures** the gas used, the size, and the OP Stack's DA footprint: a transaction's size after FastLZ gives an estimate of
//! its share of a batch, of at least 100 B, and each byte counts as a fixed amount of gas. An RPC node refuses a transaction that
//! no block or batch could hold. **Leaves out** system transactions; that Nitro admits any gas limit while a block has gas left;
//! channels that span several L1 transactions. **Source** ethereum-optimism/specs, `fjord/exec-engine.md` and
//! `jovian/exec-engine.md`; Nitro's `MaxTxDataSize`. **Checked against** the capacities in `tests/it/rollup_blocks.rs`.

use super::compress;
use super::core::{FleetCore, ParentBlock};
use super::metering::{self, MarketMeter};
use super::pressure;
use super::queue::{Budget, InclusionTerms, NoRoom, QueuedTx, Selection};
use super::sizes::{FAST_QUALITY, Packed};
use crate::chain::lanes::{Space, limited_gas};
use crate::chain::transaction::Transaction;
use crate::execution::builder::ExecutedBlock;
use crate::execution::growing::GrowingBlock;
use crate::execution::state::WorldState;
use parallel_evm::{Address, BlockEnv, ExecuteError, U256};
use sim_model::chain::fee_market::{BlockUse, resources};
use sim_model::chain::fork::Rules;
use sim_model::consensus::formula::Facts;
use sim_model::execution::stages::Stages;
use sim_model::rollup::params::Metering;
use sim_model::rollup::record::{Fate, INVALID};
use sim_model::rollup::venue::paid::RollupPaid;
use std::sync::Arc;

/// A block's position in the chain, as its environment shows it.
#[derive(Clone, Copy)]
pub(crate) struct Header {
    pub number: u32,
    /// PREVRANDAO is its hash.
    pub randao: u32,
    pub time_ns: u64,
}

/// A block that is filled and executed.
pub(crate) struct Filled {
    pub txs: Vec<u32>,
    pub bodies: Vec<Transaction>,
    pub executed: Arc<ExecutedBlock>,
    pub used: Budget,
    /// With earlier flashblocks: its gas by key and by resource, if the market counts these.
    pub metered: BlockUse,
    /// With earlier flashblocks: what it has taken of each lane.
    pub by_lane: Vec<Space>,
    pub no_room: NoRoom,
}

impl Filled {
    /// What expressions see of the block with this number and gas limit, whose import has these stages.
    pub fn facts(&self, number: u32, gas_limit: u64, importing: Stages) -> Facts {
        let state = importing.state.unwrap_or_default();
        [
            0,
            self.used.bytes,
            self.txs.len() as u64,
            self.executed.output.gas_used,
            gas_limit,
            number.into(),
            importing.total_ns(),
            0,
            state.read_keys,
            state.changed_keys,
            state.trie_nodes,
        ]
    }
}

/// The result of an attempt to fill a block.
pub(crate) enum FillOutcome {
    Empty,
    Filled(Filled),
    /// An invalid transaction, followed by the later ones of its sender that were chosen with it.
    Invalid(Vec<u32>),
}

impl FillOutcome {
    /// The transactions of the block, if there is one.
    pub fn txs(&self) -> &[u32] {
        if let Self::Filled(filled) = self { &filled.txs } else { &[] }
    }
}

impl FleetCore {
    /// Appends a transaction as it was signed.
    pub fn encode(&self, tx: u32, body: &Transaction, out: &mut Vec<u8>) {
        let number = self.signature_number(tx);
        compress::encode(body, self.config.seed, number, out);
        compress::resize_signature(self.config.signature, self.config.seed, number, out);
    }

    fn signed(&self, tx: u32, body: &Transaction) -> Vec<u8> {
        let mut signed = Vec::with_capacity(self.config.size_bytes(body) as usize);
        self.encode(tx, body, &mut signed);
        signed
    }

    /// The estimated compressed size of a transaction, bytes.
    pub fn estimated_bytes(&self, tx: u32, body: &Transaction) -> u64 {
        op_alloy_flz::tx_estimated_size_fjord_bytes(&self.signed(tx, body))
    }

    /// A received transaction as a queue holds it.
    pub fn waiting(&self, tx: u32) -> QueuedTx {
        let body = self.transaction(tx);
        let keys = metering::keys(self, tx, &body);
        let surcharge_wei = self.active.get(self.place_of(tx)).map_or(0, |head| head.surcharge_wei(&keys));
        let gas_per_byte = self.config.limits.da_footprint;
        let estimated_bytes = if gas_per_byte > 0 { self.estimated_bytes(tx, &body) } else { 0 };
        QueuedTx {
            tx,
            sender: body.sender,
            keys,
            lane: pressure::lane(self, &self.txs[tx as usize]),
            nonce: body.nonce,
            turn_ns: self.turn_ns(&self.txs[tx as usize]),
            gas_limit: body.gas_limit,
            max_fee_wei: body.max_fee_per_gas.saturating_sub(surcharge_wei),
            tip_wei: body.max_priority_fee_per_gas,
            bytes: self.config.size_bytes(&body),
            estimated_bytes,
            footprint: gas_per_byte * estimated_bytes,
        }
    }

    /// An RPC node checks the transactions of one message, and returns their size, bytes. If one could never be included, it
    /// refuses all at once, so that their nonces are free for their senders' next ones.
    pub fn check_sizes(&mut self, now_ns: u64, txs: &[u32]) -> Option<u64> {
        let (mut all_bytes, mut fit) = (0, true);
        for tx in txs {
            let (config, body) = (&self.config, self.transaction(*tx));
            let (bytes, gas_limit) = (config.size_bytes(&body), config.plan.rules.gas_limit);
            let batch_bytes = config.plan.batch_capacity_bytes();
            let lane = pressure::lane(self, &self.txs[*tx as usize]);
            let [lane_gas, lane_bytes] =
                [gas_limit, config.limits.size_bytes].map(|limit| config.plan.lanes.available(lane, limit));
            // No estimate exceeds the signed size, and no compressor doubles it.
            if body.gas_limit > config.plan.key_cap(gas_limit).unwrap_or(gas_limit).min(lane_gas)
                || config.limits.size_bytes > 0 && bytes > lane_bytes
                || bytes * config.limits.da_footprint > lane_gas
                    && self.estimated_bytes(*tx, &body) * config.limits.da_footprint > lane_gas
            {
                (fit, self.too_large_for_block) = (false, self.too_large_for_block + 1);
            } else if !config.plan.is_l1()
                && 2 * bytes > batch_bytes
                && self.batch_bytes_alone(*tx, &body) > batch_bytes
            {
                (fit, self.too_large_for_batch) = (false, self.too_large_for_batch + 1);
            }
            all_bytes += bytes;
        }
        if !fit {
            self.dropped += txs.len() as u64;
            txs.iter().for_each(|tx| self.txs[*tx as usize].fate = Fate::Dropped(INVALID));
            self.accept(now_ns, txs.to_vec(), true);
        }
        fit.then_some(all_bytes)
    }

    /// An upper bound on the size of a batch with only this transaction, bytes.
    fn batch_bytes_alone(&self, tx: u32, body: &Transaction) -> u64 {
        const BLOCK_HEAD_BYTES: u64 = 16;
        let quality = self.config.plan.batcher.brotli_quality.min(2);
        BLOCK_HEAD_BYTES + compress::compress(&self.signed(tx, body), quality).len() as u64
    }

    /// The mean compressed size of users' transactions of one kind in the mix, bytes.
    pub fn compressed_bytes(&self, kind: u8) -> f64 {
        const SAMPLES: u32 = 1_000;
        let mut raw = Vec::new();
        for (body, signature) in (0..SAMPLES).map(|number| self.sample(kind, number)) {
            compress::encode(&body, self.config.seed, signature, &mut raw);
        }
        let quality = self.config.plan.batcher.brotli_quality.min(FAST_QUALITY);
        self.config.signature.applied_to(SAMPLES.into(), Packed::shared(&raw, quality).bytes) as f64
            / f64::from(SAMPLES)
    }

    /// An empty block of a rollup, with a beneficiary and a base fee.
    pub fn begin_block<'a>(
        &'a self,
        rollup: u32,
        state: &'a WorldState,
        header: Header,
        beneficiary: Address,
        basefee: u64,
    ) -> GrowingBlock<'a> {
        let config = &self.config;
        let rules = Rules { spec: config.plan.fork.spec(), chain_id: config.chain_id(rollup) };
        let env = BlockEnv {
            number: U256::from(header.number),
            beneficiary,
            gas_limit: config.plan.rules.gas_limit,
            basefee,
            difficulty: U256::ZERO,
            prevrandao: Some(alloy_primitives::keccak256(header.randao.to_be_bytes())),
            ..BlockEnv::default()
        };
        let env = config.economy.environment().continued(env, header.time_ns, config.slot_ns);
        GrowingBlock::new(&self.executor, rules, env, state)
    }

    /// Fills a block from a sorted queue, and executes it. `metered` is what earlier flashblocks have used of the gas released so far.
    pub fn fill(
        &self,
        parent: &ParentBlock,
        header: Header,
        queue: &[QueuedTx],
        terms: InclusionTerms<'_>,
        metered: BlockUse,
    ) -> Result<FillOutcome, ExecuteError> {
        let (config, head) = (&self.config, self.active.get(self.place(parent.rollup)));
        let nonce_of = |sender| parent.state.nonce(config.address(sender));
        let by_resource = config.plan.metering == Some(Metering::Resources);
        let mut selection = Selection::new(queue, terms, &nonce_of);
        selection.will_lend = config.plan.lanes.are_lent;
        selection.meter = (by_resource || config.keyed_by().is_some())
            .then(|| MarketMeter::new(config.fee_market.market(), metered));
        let mut block =
            self.begin_block(parent.rollup, &parent.state, header, parent.beneficiary, parent.base_fee_wei);
        let (mut txs, mut bodies, mut metered_gas) = (Vec::new(), Vec::new(), 0);
        loop {
            let round = selection.round(if by_resource { metered_gas } else { block.gas_used() });
            if round.is_empty() {
                break;
            }
            bodies.extend(round.iter().map(|call| self.transaction(call.tx)));
            let envs = bodies[txs.len()..].iter().zip(&round).map(|(body, call)| {
                body.to_env_with(parent.base_fee_wei, head.map_or(0, |head| head.surcharge_wei(&call.keys)))
            });
            match block.extend(envs.collect()) {
                Err(ExecuteError::InvalidTransaction { index, .. }) => {
                    let of_sender = round[index..].iter().filter(|call| call.sender == round[index].sender);
                    return Ok(FillOutcome::Invalid(of_sender.map(|call| call.tx).collect()));
                }
                result => result?,
            }
            if let Some(meter) = &mut selection.meter {
                let results = block.results().skip(txs.len());
                metered_gas += meter.settle(
                    &round,
                    results.map(|(receipt, report)| resources::split(&report.work, receipt.gas_used)),
                );
            }
            if selection.lanes.is_some() {
                let gas = block.results().skip(txs.len()).map(|(receipt, report)| {
                    limited_gas(
                        receipt.block_gas,
                        by_resource.then(|| resources::split(&report.work, receipt.gas_used)),
                    )
                });
                selection.settle_lanes(&round, gas);
            }
            txs.extend(round.iter().map(|call| call.tx));
        }
        let Selection { used, no_room, meter, lanes, .. } = selection;
        let by_lane = lanes.map(|[meter, _]| meter.used).unwrap_or_default();
        let metered = meter.map(|meter| meter.used).unwrap_or_default();
        let filled =
            |executed| FillOutcome::Filled(Filled { txs, bodies, executed, used, metered, by_lane, no_room });
        Ok(block.finish()?.map_or(FillOutcome::Empty, filled))
    }

    /// What the transactions of a block paid.
    pub fn charge(
        &self,
        parent: &ParentBlock,
        txs: &[u32],
        bodies: Vec<Transaction>,
        executed: &ExecutedBlock,
    ) -> Vec<RollupPaid> {
        let head = &self.active[self.place(parent.rollup)];
        let paid = txs.iter().zip(bodies).zip(&executed.output.receipts).map(|((tx, mut body), receipt)| {
            // Whoever orders the block keeps the surcharge, so it counts as part of the tip.
            body.max_priority_fee_per_gas += head.surcharge_wei(&metering::keys(self, *tx, &body));
            let base_fee_wei = parent.base_fee_wei;
            let tip_wei = body.effective_tip(base_fee_wei).unwrap_or(0);
            RollupPaid { gas: receipt.gas_used, base_fee_wei, tip_wei, success: receipt.success }
        });
        paid.collect()
    }

    /// The signed transactions of a block, and the offset at which each ends.
    pub fn encode_all(&self, block: &Filled) -> (Vec<u8>, Vec<u32>) {
        let (mut raw, mut ends) =
            (Vec::with_capacity(block.used.bytes as usize), Vec::with_capacity(block.txs.len()));
        for (tx, body) in block.txs.iter().zip(&block.bodies) {
            self.encode(*tx, body, &mut raw);
            ends.push(raw.len() as u32);
        }
        (raw, ends)
    }
}
