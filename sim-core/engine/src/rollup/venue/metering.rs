//! What transactions take of a fee market that counts their gas by key or by resource.
//!
//! **Captures** the rules of a [chain's markets](sim_model::chain::fee_market). Under a cap, a call fits if its gas limit is at most what
//! earlier calls have left of each of its keys. Each flashblock releases its part of the cap. A quote has the wait of every key with a
//! backlog. A write set comes from a simulation on the head when the transaction is made; one that reverts there has its callee.
//! **Leaves out** the time of that simulation; writes that differ in the block; in quotes, that a waiting call holds up its sender's
//! later transactions. **Checked against** closed forms in `tests/it/venues.rs`.

use super::core::{FleetCore, beneficiary};
use super::filling::Header;
use super::queue::QueuedTx;
use crate::chain::transaction::Transaction;
use parallel_evm::{Address, TxEnv};
use sim_model::chain::fee_market::resources::RESOURCES;
use sim_model::chain::fee_market::{Ask, BlockUse, FeeMarket, KeyedBy};
use std::collections::BTreeMap;

/// A backlog below this share of a block is not quoted.
const NEGLIGIBLE: f64 = 0.25;

/// What a block that is being filled has taken of its market.
pub(crate) struct MarketMeter<'a> {
    market: &'a dyn FeeMarket,
    pub used: BlockUse,
    /// That, and the gas limits of the calls that have yet to be executed.
    reserved: BlockUse,
}

impl QueuedTx {
    fn ask(&self, gas: u64) -> Ask<'_> {
        Ask { gas, keys: &self.keys, blob_gas: 0 }
    }
}

impl<'a> MarketMeter<'a> {
    pub fn new(market: &'a dyn FeeMarket, used: BlockUse) -> Self {
        Self { market, reserved: used.clone(), used }
    }

    /// Whether a call may fit, and whether it fits regardless of what the reserved ones use.
    pub fn admits(&self, call: &QueuedTx) -> [bool; 2] {
        [&self.used, &self.reserved].map(|used| self.market.admit(used, &call.ask(call.gas_limit)))
    }

    pub fn reserve(&mut self, call: &QueuedTx) {
        self.reserved.add(&call.ask(call.gas_limit), [0; RESOURCES]);
    }

    /// All reserved calls have been executed, with this gas by resource. Returns what the market counts of it.
    pub fn settle(&mut self, calls: &[&QueuedTx], gas: impl Iterator<Item = [u64; RESOURCES]>) -> u64 {
        let before = self.market.metered(&self.used);
        calls.iter().zip(gas).for_each(|(call, gas)| self.used.add(&call.ask(gas.iter().sum()), gas));
        self.reserved.clone_from(&self.used);
        self.market.metered(&self.used) - before
    }
}

/// The keys that a call would have on a rollup now.
pub(crate) fn keys_now(core: &FleetCore, now_ns: u64, rollup: u32, body: &Transaction) -> Vec<Address> {
    let Some(keyed_by) = core.config.keyed_by() else { return Vec::new() };
    let written = || {
        let head = core.active.get(core.place(rollup));
        let state = head.map_or_else(|| core.config.genesis_of(rollup), |head| head.state.clone());
        let number = head.map_or(0, |head| head.height) + 1;
        let header = Header { number, randao: number, time_ns: now_ns };
        let mut block =
            core.begin_block(rollup, &state, header, beneficiary(core.config.sequencer(rollup)), 0);
        block.extend(vec![TxEnv { nonce: state.nonce(body.from), ..body.to_env() }]).ok()?;
        let (receipt, report) = block.results().next()?;
        receipt.success.then(|| keyed_by.after(Vec::new(), body.from, report))
    };
    (keyed_by == KeyedBy::WriteSet).then(written).flatten().unwrap_or_else(|| body.expected_keys(keyed_by))
}

/// The keys of a transaction with this body.
pub(crate) fn keys(core: &FleetCore, tx: u32, body: &Transaction) -> Box<[Address]> {
    let known =
        |keyed_by: KeyedBy| core.write_sets.get(&tx).cloned().unwrap_or_else(|| body.expected_keys(keyed_by));
    core.config.keyed_by().map(known).unwrap_or_default().into()
}

/// How long the backlog of each key takes, s, after a block with `txs` has `left` some calls behind. Each waits for its full keys.
pub(crate) fn queues_s<'a>(
    core: &FleetCore,
    place: usize,
    txs: &[u32],
    used: &BlockUse,
    left: impl Iterator<Item = &'a QueuedTx>,
) -> BTreeMap<Address, f64> {
    let (plan, mut queues, mut last_gas) = (&core.config.plan, BTreeMap::new(), BTreeMap::new());
    let Some(cap) = plan.key_cap(core.active[place].gas_limit) else { return queues };
    for (tx, paid) in txs.iter().filter_map(|tx| Some((*tx, core.txs[*tx as usize].paid?))) {
        last_gas.extend(keys(core, tx, &core.transaction(tx)).iter().map(|key| (*key, paid.gas)));
    }
    for QueuedTx { keys, gas_limit, .. } in left {
        let fullest = keys.iter().map(|key| used.of(key)).max().unwrap_or(0);
        for key in keys.iter().filter(|key| {
            used.of(key) == fullest || Some(used.of(key) + gas_limit) > plan.key_cap(used.gas_limit)
        }) {
            let per_block =
                1 + cap.saturating_sub(*gas_limit) / last_gas.get(key).unwrap_or(gas_limit).max(&1);
            *queues.entry(*key).or_default() += 1.0 / per_block as f64;
        }
    }
    queues.retain(|_, blocks| *blocks >= NEGLIGIBLE);
    queues.values_mut().for_each(|blocks| *blocks *= plan.rules.block_ns as f64 / 1e9);
    queues
}
