//! Contracts in WASM beside the EVM's: the same applications do the same in both worlds, calls go both ways, and all engines
//! agree.
#![cfg(feature = "wasm")]

use crate::equivalence::random;

mod broken;
mod costs;
mod fragments;
mod host;
mod modules;
mod sdk;
mod worlds;

use parallel_evm::{
    Access, Address, Block, BlockEnv, BlockOutput, Bytecode, Bytes, Executor, MemoryState, PreState, Receipt,
    SpecId, TxEnv, TxKind, U256, WorkClass, contracts::programs,
};
use random::RandomBlock;
use std::num::NonZeroUsize;

/// Executes one transaction after the other, each in a block of its own.
struct Chain {
    state: MemoryState,
    executor: Executor,
}

impl Chain {
    fn new(state: MemoryState) -> Self {
        Self { state, executor: Executor::serial().with_programs(true) }
    }

    fn send(&mut self, caller: Address, kind: TxKind, data: Bytes, gas_limit: u64) -> BlockOutput {
        let nonce = self.state.account(caller).unwrap().map_or(0, |account| account.nonce);
        let chain_id = Some(7);
        let tx = TxEnv { caller, kind, data, nonce, gas_limit, gas_price: 1, chain_id, ..TxEnv::default() };
        let env = BlockEnv { gas_limit: 1_000_000_000, ..BlockEnv::default() };
        let block = Block { spec: SpecId::PRAGUE, chain_id: 7, env, transactions: vec![tx] };
        let output = self.executor.execute(&block, &self.state).unwrap();
        self.state.apply(&output.state);
        output
    }

    fn call(&mut self, caller: Address, to: Address, data: Bytes) -> Receipt {
        self.send(caller, TxKind::Call(to), data, 100_000_000).receipts.remove(0)
    }
}

/// Programs may run as machine code, or not: the results must be those of `output`.
#[cfg_attr(
    not(feature = "wasm-compiled"),
    expect(unused_variables, reason = "there is only the interpreter")
)]
fn assert_interpreted_alike(output: &BlockOutput, block: &Block, state: &MemoryState) {
    #[cfg(feature = "wasm-compiled")]
    {
        let executor = Executor::serial().with_programs(true).with_compiled_programs(false);
        let interpreted = executor.execute(block, state).unwrap();
        assert!(interpreted.same_results(output));
        assert_eq!(interpreted.transactions, output.transactions);
    }
}

/// A contract of the random blocks.
fn placed(index: u8) -> Address {
    let mut bytes = [0xdd; 20];
    bytes[19] = index;
    Address::from(bytes)
}

/// Some of the random block's contracts become programs: all of them in one block of four.
fn mixed(seed: u64) -> RandomBlock {
    let mut random = RandomBlock::new(seed);
    let forms: [(u8, fn() -> Bytecode); 4] =
        [(0, programs::erc20), (1, programs::erc20), (2, programs::amm), (4, programs::compute)];
    for (bit, (index, code)) in forms.into_iter().enumerate() {
        if seed.is_multiple_of(4) || seed >> (2 + bit) & 1 == 1 {
            random.state.insert_contract(placed(index), code());
        }
    }
    random
}

#[test]
fn random_blocks_of_both_worlds_yield_the_same_from_every_engine() {
    let (blocks, mut calls, mut aborts) = (crate::sample(30, 300), 0, 0);
    for seed in 0..blocks {
        let mut random = mixed(seed);
        random.settle_for(Executor::serial().with_programs(true));
        let serial = Executor::serial().with_programs(true).execute(&random.block, &random.state).unwrap();
        assert_interpreted_alike(&serial, &random.block, &random.state);
        for threads in [1, 2, 4, 8] {
            let executor = Executor::parallel(NonZeroUsize::new(threads).unwrap());
            let executor = executor.with_small_blocks_serial(false).with_programs(true);
            let parallel = executor.execute(&random.block, &random.state).unwrap();
            assert!(serial.same_results(&parallel), "block {seed}, {threads} threads");
            assert_eq!(serial.transactions, parallel.transactions, "block {seed}, {threads} threads");
            aborts += parallel.diagnostics.aborts;
            let silent = executor.with_reports(false).execute(&random.block, &random.state).unwrap();
            assert_eq!(serial.receipts, silent.receipts, "block {seed}, {threads} threads, without reports");
            assert_eq!(serial.state, silent.state, "block {seed}, {threads} threads, without reports");
        }
        for report in &serial.transactions {
            calls += report.work.wasm().calls;
            let within = |access: &Access| access.prefix.is_within(&report.work);
            assert!(report.reads.iter().all(within), "block {seed}");
        }
    }
    assert!(u64::from(calls) > blocks && aborts > 0, "{calls} calls of programs, {aborts} aborts");
}

#[test]
fn whoever_does_not_ask_for_programs_has_none() {
    let mut state = MemoryState::new();
    let (alice, token) = (Address::repeat_byte(1), Address::repeat_byte(2));
    state.insert_balance(alice, U256::from(10).pow(U256::from(20)));
    state.insert_contract(token, programs::erc20());
    let mut chain = Chain { state, executor: Executor::serial() };
    // EF is no opcode.
    let output =
        chain.send(alice, TxKind::Call(token), Bytes::from_static(&[0x18, 0x16, 0x0d, 0xdd]), 100_000);
    assert!(!output.receipts[0].success);
    assert_eq!((output.receipts[0].gas_used, output.transactions[0].work.wasm().calls), (100_000, 0));
    assert_eq!(output.transactions[0].work.get(WorkClass::StorageReadCold), 0);
}
