//! Block gas accounting in all three engines, before and since Amsterdam (EIP-7778, EIP-8037).

use parallel_evm::{
    Address, Block, BlockAccessList, BlockEnv, BlockGas, BlockOutput, Bytecode, ExecuteError, Executor,
    InvalidReason, MemoryState, SpecId, TxEnv, TxKind, U256, access_list,
};
use std::num::NonZeroUsize;

/// An address without an account.
const NEW: Address = Address::repeat_byte(0xb0);
/// Clears its slot 0, which earns a refund.
const CLEARS: Address = Address::repeat_byte(0xc0);
/// Halts, and so uses all gas.
const HALTS: Address = Address::repeat_byte(0xc1);
/// 120 bytes at 1,530 gas per byte.
const NEW_ACCOUNT_STATE_GAS: u64 = 183_600;

fn state() -> MemoryState {
    let mut state = MemoryState::new();
    (0..2)
        .for_each(|sender| state.insert_balance(Address::repeat_byte(0xa0 + sender), U256::from(1u64 << 60)));
    state.insert_contract(CLEARS, Bytecode::new_legacy([0x5f, 0x5f, 0x55].into()));
    state.insert_storage(CLEARS, U256::ZERO, U256::ONE);
    state.insert_contract(HALTS, Bytecode::new_legacy([0xfe].into()));
    state
}

/// A block of calls, each given by its callee and gas limit. Calls of `NEW` carry one wei.
fn block(spec: SpecId, gas_limit: u64, calls: &[(Address, u64)]) -> Block {
    let transactions = calls.iter().zip(0xa0..).map(|(&(to, gas_limit), sender)| TxEnv {
        caller: Address::repeat_byte(sender),
        kind: TxKind::Call(to),
        value: U256::from(to == NEW),
        gas_limit,
        gas_price: 7,
        chain_id: Some(1),
        ..TxEnv::default()
    });
    let env = BlockEnv { gas_limit, ..BlockEnv::default() };
    Block { spec, chain_id: 1, env, transactions: transactions.collect() }
}

/// The result, on which all engines must agree.
fn execute(block: &Block) -> Result<BlockOutput, ExecuteError> {
    let state = state();
    let parallel = Executor::parallel(NonZeroUsize::new(2).unwrap()).with_small_blocks_serial(false);
    // A block that exceeds its limit has no access list of its own.
    let mut roomy = block.clone();
    roomy.env.gas_limit = u64::MAX;
    let list = BlockAccessList::decode(&access_list(&roomy, &state).unwrap()).unwrap();
    let serial = Executor::serial().execute(block, &state);
    let essence = |result: &Result<BlockOutput, ExecuteError>| {
        result.clone().map(|output| (output.gas_used, output.receipts))
    };
    assert_eq!(essence(&parallel.execute(block, &state)), essence(&serial));
    assert_eq!(essence(&parallel.execute_listed(block, &state, &list)), essence(&serial));
    serial
}

fn refused(index: usize, gas_limit: u64, remaining: u64) -> ExecuteError {
    ExecuteError::InvalidTransaction { index, reason: InvalidReason::BlockGasLimit { gas_limit, remaining } }
}

#[test]
fn the_header_has_the_larger_dimension_and_the_receipt_their_sum() {
    let output = execute(&block(SpecId::AMSTERDAM, 60_000_000, &[(NEW, 204_600)])).unwrap();
    assert_eq!(output.gas_used, NEW_ACCOUNT_STATE_GAS);
    let receipt = &output.receipts[0];
    assert_eq!(receipt.block_gas, BlockGas { execution: 21_000, state: NEW_ACCOUNT_STATE_GAS });
    assert_eq!((receipt.gas_used, receipt.cumulative_gas_used), (204_600, 204_600));
}

#[test]
fn state_gas_leaves_room_for_execution_gas() {
    let output = execute(&block(SpecId::AMSTERDAM, 400_000, &[(NEW, 204_600), (HALTS, 200_000)])).unwrap();
    assert_eq!(output.gas_used, 221_000);
    assert_eq!(output.receipts[1].cumulative_gas_used, 404_600);
}

#[test]
fn a_gas_limit_must_fit_into_the_remaining_state_gas() {
    let remaining = 400_000 - NEW_ACCOUNT_STATE_GAS;
    let asking = |gas| execute(&block(SpecId::AMSTERDAM, 400_000, &[(NEW, 204_600), (HALTS, gas)]));
    assert!(asking(remaining).is_ok());
    assert_eq!(asking(remaining + 1).unwrap_err(), refused(1, remaining + 1, remaining));
}

#[test]
fn a_refund_lowers_the_receipt_but_not_the_header() {
    let output = execute(&block(SpecId::AMSTERDAM, 60_000_000, &[(CLEARS, 30_000)])).unwrap();
    assert_eq!((output.gas_used, output.receipts[0].cumulative_gas_used), (27_104, 21_684));
}

#[test]
fn a_refund_makes_room_only_before_amsterdam() {
    let calls = [(CLEARS, 30_000), (HALTS, 75_000)];
    assert_eq!(execute(&block(SpecId::AMSTERDAM, 100_000, &calls)).unwrap_err(), refused(1, 75_000, 72_896));
    let output = execute(&block(SpecId::OSAKA, 100_000, &calls)).unwrap();
    assert_eq!(output.gas_used, 26_004 - 4_800 + 75_000);
    for receipt in &output.receipts {
        assert_eq!(receipt.block_gas, BlockGas { execution: receipt.gas_used, state: 0 });
    }
}

#[test]
fn only_the_capped_gas_limit_must_fit_into_the_remaining_execution_gas() {
    let tx = TxEnv { gas_limit: 50_000_000, ..TxEnv::default() };
    let fits = |spec, execution, state| BlockGas { execution, state }.fits(spec, 60_000_000, &tx);
    let execution = 60_000_000 - (1 << 24);
    assert!(fits(SpecId::AMSTERDAM, execution, 10_000_000));
    assert!(!fits(SpecId::AMSTERDAM, execution + 1, 0) && !fits(SpecId::AMSTERDAM, 0, 10_000_001));
    assert!(fits(SpecId::PRAGUE, 10_000_000, 0) && !fits(SpecId::PRAGUE, 10_000_001, 0));
}
