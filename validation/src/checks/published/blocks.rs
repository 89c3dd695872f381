//! Executed blocks like those of the published benchmarks, on a machine.

use super::Part;
use crate::checks::clients::CORES;
use crate::checks::mix::{Mix, chain};
use anyhow::Result;
use parallel_evm::{
    Address, Block, BlockEnv, Bytecode, Executor, MemoryState, PreState, TxEnv, TxKind as To, U256,
};
use sim_engine::execution::block_time::BlockTimer;
use sim_engine::execution::trace::BlockTrace;
use sim_model::execution::machine::Machine;
use sim_model::execution::params::{Algorithm, CostProfile, ExecutionPlan};
use sim_model::execution::state_model::{Root, StateModel};
use sim_model::workload::economy::RULES;
use sim_model::workload::params::TxKind;
use std::rc::Rc;

/// The transfers or storage accesses in a worst-case block.
pub(super) const OPERATIONS: u32 = 5_000;
/// The storage accesses in one of its transactions.
const SLOTS: u32 = 250;

/// What a worst-case block is full of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Worst {
    Reads,
    Overwrites,
    Payments,
    ToSelf,
}

#[derive(Clone)]
pub(super) struct Blocks {
    traces: Rc<[BlockTrace]>,
    execution: ExecutionPlan,
    state: StateModel,
}

fn traced(block: &Block, state: &dyn PreState) -> Result<Vec<BlockTrace>> {
    let output = Executor::serial().execute(block, state)?;
    anyhow::ensure!(output.receipts.iter().all(|receipt| receipt.success), "a transaction has reverted");
    Ok(vec![BlockTrace::of_block(block, state, &output.transactions, 0)])
}

impl Blocks {
    /// Executed serially on an attester's cores and mainnet's state.
    pub fn new(traces: Vec<BlockTrace>) -> Result<Self> {
        let execution = ExecutionPlan { cores: Some(CORES), ..chain(&[])?.execution };
        Ok(Self { traces: traces.into(), execution, state: StateModel::default() })
    }

    /// 6,000 transfers of one token in a state that holds nothing but its accounts.
    pub fn token_transfers(accounts: u64) -> Result<Self> {
        let set = format!(
            r#"workload=Users(rate: None, mix: {{ "erc20": 1 }}, instances: 1, accounts: {accounts})"#
        );
        let mix = Mix::of(TxKind::Erc20, &[set, r#"workload.mix={ "erc20": 1 }"#.to_owned()])?;
        let mut blocks = Self::new(traced(&mix.block(1, 6_000), &mix.genesis)?)?;
        let state = &mut blocks.state;
        (state.keys, state.account_ppm, state.contracts) = (Some(2 * accounts), Some(500_000), Some(1));
        Ok(blocks)
    }

    /// With access lists, on the state that `Fill` assumes for such blocks.
    pub fn worst(kind: Worst) -> Result<Self> {
        let account = |group: u8, number: u32| {
            Address::left_padding_from(&[&[group][..], &number.to_be_bytes()].concat())
        };
        let (mut state, contract) = (MemoryState::new(), account(1, 0));
        // From the slot in the calldata on, DUP1 SLOAD POP or DUP1 DUP1 SSTORE, and then PUSH1 1 ADD.
        let step = if kind == Worst::Reads {
            [0x80, 0x54, 0x50, 0x60, 1, 1]
        } else {
            [0x80, 0x80, 0x55, 0x60, 1, 1]
        };
        state.insert_contract(
            contract,
            Bytecode::new_raw([&[0x5f, 0x35][..], &step.repeat(SLOTS as usize)].concat().into()),
        );
        for number in 0..OPERATIONS {
            state.insert_storage(contract, U256::from(number), U256::MAX);
            (2..4).for_each(|group| state.insert_balance(account(group, number), U256::from(u64::MAX)));
        }
        let is_call = matches!(kind, Worst::Reads | Worst::Overwrites);
        let transaction = |number: u32| {
            let base =
                TxEnv { caller: account(2, number), gas_limit: 2_000_000, gas_price: 1, ..TxEnv::default() };
            match kind {
                Worst::Payments => TxEnv { kind: To::Call(account(3, number)), value: U256::ONE, ..base },
                Worst::ToSelf => TxEnv { kind: To::Call(base.caller), ..base },
                Worst::Reads | Worst::Overwrites => TxEnv {
                    kind: To::Call(contract),
                    data: U256::from(number * SLOTS).to_be_bytes_vec().into(),
                    ..base
                },
            }
        };
        let transactions =
            (0..if is_call { OPERATIONS / SLOTS } else { OPERATIONS }).map(transaction).collect();
        let block = Block { spec: RULES.spec, chain_id: 1, env: BlockEnv::default(), transactions };
        let mut blocks = Self::new(traced(&block, &state)?)?.on(Algorithm::AccessList, CORES);
        blocks.state = blocks.state.worst_case();
        Ok(blocks)
    }

    fn changed(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut blocks = self.clone();
        change(&mut blocks);
        blocks
    }

    pub fn on(&self, algorithm: Algorithm, cores: u32) -> Self {
        self.changed(|blocks| (blocks.execution.algorithm, blocks.execution.cores) = (algorithm, Some(cores)))
    }

    pub fn rooted(&self, root: Root) -> Self {
        self.changed(|blocks| blocks.state.root = Some(root))
    }

    pub fn with_evm(&self, speed: f64) -> Self {
        self.changed(|blocks| blocks.execution.evm_ppm = (1e6 * speed).round() as u64)
    }

    /// Without misses, so that the stage of the root is its hashing.
    pub fn in_memory(&self) -> Self {
        self.changed(|blocks| blocks.state.cached_ppm = Some(1_000_000))
    }

    /// The mean of a part of their time; not a number if the profile is invalid.
    pub fn mean_ms(&self, profile: &CostProfile, part: Part) -> f64 {
        let execution = ExecutionPlan { profile: profile.clone(), ..self.execution.clone() };
        let Ok(timer) = BlockTimer::with_state(&execution, &self.state) else { return f64::NAN };
        let machine = Machine { cores: execution.cores.unwrap_or(CORES), speed_ppm: execution.speed_ppm };
        let stages = self.traces.iter().filter_map(|trace| timer.record(trace, machine).stages);
        stages.map(|stages| part(&stages) as f64).sum::<f64>() / 1e6 / self.traces.len() as f64
    }
}
