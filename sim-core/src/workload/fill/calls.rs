//! A block of users' transactions: the default mix, or the mainnet-like one.

use super::{Entry, KeptSeries};
use crate::chain::fork::Fork;
use crate::chain::limits::{GasCounted, Room};
use crate::chain::transaction::signed_len;
use crate::execution::builder::BlockExecutor;
use crate::execution::series::Series;
use crate::kernel::random::{Purpose, Weighted, Zipf, draw};
use crate::workload::economy::{Economies, EconomyPlan, RULES};
use crate::workload::mainnet;
use crate::workload::params::{Delivery, FillPlan, TxKind, UsersPlan};
use parallel_evm::{Block, BlockEnv, BlockGas, ExecuteError, TxEnv};
use std::sync::LazyLock;

/// What people do, by weight: as where a scenario does not say.
const MIX: [(TxKind, u64); 4] =
    [(TxKind::Transfer, 40), (TxKind::Erc20, 40), (TxKind::Swap, 18), (TxKind::Mint, 2)];
const ACCOUNTS: u32 = 4_000;
/// How popular contracts and people are, the same.
const ZIPF: f64 = 0.8;

/// What a transaction of a mix counts towards the gas limit, as a mean over a large block.
pub(super) fn mean_gas(plan: FillPlan, fork: Fork, counted: GasCounted) -> u64 {
    match plan {
        FillPlan::Mainnet => counted.pick(mainnet::mean_gas(fork), fork.pick(92_000, 153_000)),
        _ => counted.pick(fork.pick(36_400, 48_000), fork.pick(41_000, 59_000)),
    }
}

/// The mean length of a transaction of a mix, bytes.
pub(super) fn mean_bytes(plan: FillPlan) -> u64 {
    if plan == FillPlan::Mainnet { mainnet::MEAN_BYTES } else { 157 }
}

static ECONOMIES: LazyLock<Economies> = LazyLock::new(Economies::default);

fn users(mix: &[(TxKind, u64)]) -> UsersPlan {
    UsersPlan {
        rate_milli_tps: 1_000,
        accounts: ACCOUNTS,
        zipf_ppm: (ZIPF * 1e6) as u64,
        instances: 8,
        mix: mix.to_vec(),
        compute_iterations: 1,
        max_fee_median_wei: 1,
        max_fee_p90_ppm: 1_000_000,
        delivery: Delivery::Gossip,
        bundle_ns: 1,
        rpc_nodes_per_region: 1,
        burst: None,
        trade: None,
        wasm: Vec::new(),
    }
}

/// As many transactions as there is gas and room for. With the same seed, a smaller block is the beginning of a larger one.
pub(super) fn make(
    (plan, seed): (FillPlan, u64),
    env: BlockEnv,
    mut room: Room,
    executor: &BlockExecutor,
    kept: &KeptSeries,
) -> Result<Entry, ExecuteError> {
    let mix = if plan == FillPlan::Mainnet { &[(TxKind::Mainnet, 1)][..] } else { &MIX };
    let (users, fork) = (users(mix), executor.fork());
    let (economy, genesis) =
        ECONOMIES.get_for(&EconomyPlan { fee: Default::default(), users, fork, application: None })?;
    let kinds = Weighted::new(mix.iter().map(|(_, weight)| *weight)).expect("there is weight");
    let instances = Zipf::new(economy.instances(), ZIPF).expect("there are contracts");
    let people = Zipf::new(ACCOUNTS as usize, ZIPF).expect("there are people");
    let transaction = |number: u64| {
        let random = |field: u64| draw(seed, Purpose::CONTENT, 1 << 41 | field, number);
        let kind = mix[kinds.sample(random(0))].0;
        let other = people.sample(random(2)) as u32;
        let call = economy.call(kind, instances.sample(random(1)), other, random(3));
        TxEnv {
            tx_type: 2,
            caller: economy.person((number % u64::from(ACCOUNTS)) as u32),
            nonce: number / u64::from(ACCOUNTS),
            gas_limit: call.gas_limit,
            gas_price: u128::from(env.basefee) + 1_000_000_000,
            gas_priority_fee: Some(1_000_000_000),
            kind: parallel_evm::TxKind::Call(call.to),
            value: call.value,
            data: call.input,
            chain_id: Some(RULES.chain_id),
            ..TxEnv::default()
        }
    };
    let (mut counted, mut reached) = (BlockGas::default(), None);
    let mut fits = |transaction: &TxEnv, gas: BlockGas| {
        reached = room.take(signed_len(transaction)).err();
        counted += room.gas_counted.block_gas(gas, transaction.gas_limit);
        reached.is_none() && counted.used() <= env.gas_limit
    };
    let new = || {
        let (rules, env) = (executor.rules(), BlockEnv { gas_limit: u64::MAX / 2, ..env.clone() });
        let empty = Block { spec: rules.spec, chain_id: rules.chain_id, env, transactions: Vec::new() };
        Series::new(empty, genesis.clone())
    };
    let name = format!("{:?}", (plan, seed, env.basefee, fork));
    let (block, executed) =
        kept.with(&name, new, |series| series.beginning(executor, &transaction, &mut fits))?;
    let entry = Entry::of_executed(plan.name(), (&block, executed), &genesis, executor)?;
    Ok(Entry { gas_limit: env.gas_limit, reached, ..entry })
}
