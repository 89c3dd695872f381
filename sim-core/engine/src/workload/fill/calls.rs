//! A block of users' transactions: the default mix, or the mainnet-like one.

use super::{KeptSeries, ReplayedBlock};
use crate::execution::builder::BlockExecutor;
use crate::execution::series::TxSeries;
use crate::execution::state::WorldState;
use crate::workload::economy::{Economies, EconomyPlan};
use parallel_evm::{Block, BlockEnv, BlockGas, ExecuteError, TxEnv};
use sim_model::chain::fork::Fork;
use sim_model::chain::limits::Room;
use sim_model::chain::transaction::signed_len;
use sim_model::kernel::random::{Purpose, Weighted, Zipf, draw};
use sim_model::workload::economy::RULES;
use sim_model::workload::params::{Delivery, FillPlan, TxKind, UsersPlan};
use std::sync::LazyLock;

/// The weights of the kinds of transaction, as in a scenario's default mix.
const MIX: [(TxKind, u64); 4] =
    [(TxKind::Transfer, 40), (TxKind::Erc20, 40), (TxKind::Swap, 18), (TxKind::Mint, 2)];
const ACCOUNTS: u32 = 4_000;
/// The default Zipf exponent of the popularity of contracts and users.
const ZIPF: f64 = 0.8;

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

/// The genesis of a mix, and its transaction at each position.
fn transactions(
    plan: FillPlan,
    seed: u64,
    fork: Fork,
    base_fee_wei: u64,
) -> Result<(WorldState, impl Fn(u64) -> TxEnv), ExecuteError> {
    let mix = if plan == FillPlan::Mainnet { &[(TxKind::Mainnet, 1)][..] } else { &MIX };
    let users = users(mix);
    let (economy, genesis) =
        ECONOMIES.get_for(&EconomyPlan { fee: Default::default(), users, fork, application: None })?;
    let kinds = Weighted::new(mix.iter().map(|(_, weight)| *weight)).expect("there is weight");
    let instances = Zipf::new(economy.instances(), ZIPF).expect("there are contracts");
    let people = Zipf::new(ACCOUNTS as usize, ZIPF).expect("there are people");
    let transaction = move |number: u64| {
        let random = |field: u64| draw(seed, Purpose::CONTENT, 1 << 41 | field, number);
        let kind = mix[kinds.sample(random(0))].0;
        let other = people.sample(random(2)) as u32;
        let call = economy.call(kind, instances.sample(random(1)), other, random(3));
        TxEnv {
            tx_type: 2,
            caller: economy.person((number % u64::from(ACCOUNTS)) as u32),
            nonce: number / u64::from(ACCOUNTS),
            gas_limit: call.gas_limit,
            gas_price: u128::from(base_fee_wei) + 1_000_000_000,
            gas_priority_fee: Some(1_000_000_000),
            kind: parallel_evm::TxKind::Call(call.to),
            value: call.value,
            data: call.input,
            chain_id: Some(RULES.chain_id),
            ..TxEnv::default()
        }
    };
    Ok((genesis, transaction))
}

/// As many transactions as there is gas and room for. With the same seed, a smaller block is a prefix of a larger one.
pub(super) fn make(
    plan: FillPlan,
    seed: u64,
    env: BlockEnv,
    mut room: Room,
    executor: &BlockExecutor,
    kept: &KeptSeries,
) -> Result<ReplayedBlock, ExecuteError> {
    let fork = executor.fork();
    let (genesis, transaction) = transactions(plan, seed, fork, env.basefee)?;
    let (mut counted, mut reached) = (BlockGas::default(), None);
    let mut fits = |transaction: &TxEnv, gas: BlockGas| {
        reached = room.take(signed_len(transaction)).err();
        counted += room.gas_counted.block_gas(gas, transaction.gas_limit);
        reached.is_none() && counted.used() <= env.gas_limit
    };
    let new = || {
        let (rules, env) = (executor.rules(), BlockEnv { gas_limit: u64::MAX / 2, ..env.clone() });
        let empty = Block { spec: rules.spec, chain_id: rules.chain_id, env, transactions: Vec::new() };
        TxSeries::new(empty, genesis.clone())
    };
    let name = format!("{:?}", (plan, seed, env.basefee, fork));
    let (block, executed) =
        kept.with(&name, new, |series| series.beginning(executor, &transaction, &mut fits))?;
    let entry = ReplayedBlock::of_executed(plan.name(), &block, executed, &genesis, executor)?;
    Ok(ReplayedBlock { gas_limit: env.gas_limit, reached, ..entry })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::execution::builder::ExecutionCache;
    use parallel_evm::{Engine, Executor};
    use std::sync::Arc;

    #[test]
    fn the_beginning_of_a_series_is_its_block_executed_at_once() {
        for (fork, plan) in [(Fork::Osaka, FillPlan::Mainnet), (Fork::Amsterdam, FillPlan::Calls)] {
            let executor =
                BlockExecutor::new(Executor::new(Engine::Serial), Arc::new(ExecutionCache::new(0)));
            let executor = executor.with_fork(fork);
            let (genesis, transaction) = transactions(plan, 3, fork, 7).unwrap();
            let (rules, env) =
                (executor.rules(), BlockEnv { gas_limit: 1 << 40, basefee: 7, ..BlockEnv::default() });
            let empty = Block { spec: rules.spec, chain_id: rules.chain_id, env, transactions: Vec::new() };
            let mut series = TxSeries::new(empty, genesis.clone());
            // Within a piece, at the end of one, and across many.
            for count in [5, 16, 150] {
                let mut offered = 0;
                let mut fits = |_: &TxEnv, _: BlockGas| {
                    offered += 1;
                    offered <= count
                };
                let (block, joined) = series.beginning(&executor, &transaction, &mut fits).unwrap();
                let whole = executor.execute_apart(&block, &genesis).unwrap();
                assert_eq!(block.transactions.len(), count);
                assert_eq!(joined.output.gas_used, whole.output.gas_used, "{plan:?}, {count}");
                assert!(joined.trace == whole.trace, "{plan:?}, {count}");
            }
        }
    }
}
