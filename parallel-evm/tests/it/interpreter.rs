//! Our handlers of common opcodes against revm's interpreter, on random programs. Receipts, state and counted work must be equal.

use parallel_evm::{
    Address, Block, BlockEnv, BlockOutput, Bytecode, Executor, MemoryState, SpecId, TxEnv, TxKind, U256,
    WorkClass,
};
use proptest::prelude::*;
use revm::bytecode::opcode::*;

const FORKS: [SpecId; 5] =
    [SpecId::FRONTIER, SpecId::BYZANTIUM, SpecId::LONDON, SpecId::OSAKA, SpecId::AMSTERDAM];
/// The words that a program begins with, and of which it returns the top ones.
const WORDS: usize = 48;
const RETURNED_WORDS: u8 = 8;

#[derive(Clone, Debug)]
enum Piece {
    Code(Vec<u8>),
    /// Jumps to the start of a piece, which need not be a `JUMPDEST`. Only a direct jump immediately follows its push.
    Jump {
        op: u8,
        piece: usize,
        is_direct: bool,
    },
}

fn word() -> impl Strategy<Value = U256> {
    let edge =
        (0..256_usize, 0..3_u8).prop_map(|(bit, less)| (U256::from(1) << bit).wrapping_sub(U256::from(less)));
    prop_oneof![
        (0..300_u64).prop_map(U256::from),
        (0..3_u64).prop_map(|less| U256::ZERO.wrapping_sub(U256::from(less))),
        edge,
        any::<[u64; 4]>().prop_map(U256::from_limbs),
    ]
}

fn push(word: U256, bytes: usize) -> Vec<u8> {
    [&[PUSH0 + bytes as u8], &word.to_be_bytes::<32>()[32 - bytes..]].concat()
}

fn piece() -> impl Strategy<Value = Piece> {
    let one = |op| Piece::Code(vec![op]);
    let others = vec![POP, JUMPDEST, JUMPDEST, PUSH0, PC, MSIZE, GAS, DIV, CALLDATASIZE];
    let in_memory = prop::sample::select(vec![MLOAD, MSTORE, MSTORE8]);
    let length = prop::sample::select(vec![64, 64, 64, 32, 65]);
    prop_oneof![
        30 => prop_oneof![ADD..=SUB, LT..=SAR].prop_map(one),
        20 => (DUP1..=SWAP16).prop_map(one),
        20 => (word(), 1..=32_usize).prop_map(|(word, bytes)| Piece::Code(push(word, bytes))),
        15 => prop::sample::select(others).prop_map(one),
        10 => (0..200_u8, in_memory).prop_map(|(offset, op)| Piece::Code(vec![PUSH1, offset, op])),
        6 => (length, 0..4_u8).prop_map(|(length, word)| Piece::Code(vec![PUSH1, length, PUSH1, 32 * word, KECCAK256])),
        4 => (JUMP..=JUMPI, any::<usize>(), any::<bool>()).prop_map(|(op, piece, is_direct)| Piece::Jump { op, piece, is_direct }),
        1 => any::<u8>().prop_map(one),
    ]
}

/// 90 % of jumps land on a `JUMPDEST`.
fn assemble(words: &[U256], pieces: &[Piece]) -> Vec<u8> {
    let mut code: Vec<u8> = words.iter().flat_map(|word| push(*word, 32)).collect();
    let (mut starts, mut jumps) = (Vec::new(), Vec::new());
    let lands_at = |place: usize| {
        pieces.iter().any(|other| matches!(other, Piece::Jump { piece, .. } if piece % pieces.len() == place && piece / 97 % 10 > 0))
    };
    for (place, piece) in pieces.iter().enumerate() {
        starts.push(code.len() as u16);
        code.extend(lands_at(place).then_some(JUMPDEST));
        match piece {
            Piece::Code(opcodes) => code.extend(opcodes),
            &Piece::Jump { op, piece, is_direct } => {
                jumps.push((code.len() + 1, piece % pieces.len()));
                code.extend([PUSH2, 0, 0].into_iter().chain((!is_direct).then_some(JUMPDEST)).chain([op]));
            }
        }
    }
    for (at, piece) in jumps {
        code[at..at + 2].copy_from_slice(&starts[piece].to_be_bytes());
    }
    code.extend((0..RETURNED_WORDS).flat_map(|word| [PUSH2, 1, 32 * word, MSTORE]));
    code.extend([PUSH2, 2, 0, PUSH1, 0, RETURN]);
    code
}

/// The outcome of calls with these amounts of gas beyond the intrinsic 21,000, on which both interpreters must agree.
fn agreed(code: &[u8], spec: SpecId, gas: impl Iterator<Item = u64>) -> BlockOutput {
    let (caller, program) = (Address::repeat_byte(0xaa), Address::repeat_byte(0xbb));
    let mut state = MemoryState::new();
    state.insert_balance(caller, U256::from(u64::MAX));
    state.insert_contract(program, Bytecode::new_legacy(code.to_vec().into()));
    let call = |(nonce, gas): (u64, u64)| TxEnv {
        caller,
        nonce,
        kind: TxKind::Call(program),
        gas_limit: 21_000 + gas,
        chain_id: Some(1),
        ..TxEnv::default()
    };
    let block = Block {
        spec,
        chain_id: 1,
        env: BlockEnv::default(),
        transactions: (0..).zip(gas).map(call).collect(),
    };
    let execute = |executor: Executor| executor.execute(&block, &state).unwrap();
    let (with_handlers, revm) =
        (execute(Executor::serial()), execute(Executor::serial().with_revm_only(true)));
    assert_eq!(
        (&with_handlers.receipts, &with_handlers.state, &with_handlers.transactions),
        (&revm.receipts, &revm.state, &revm.transactions)
    );
    assert_eq!(execute(Executor::serial().with_reports(false)).receipts, revm.receipts);
    with_handlers
}

#[test]
fn random_programs_have_the_results_and_the_work_that_they_have_in_revm() {
    let programs = (
        prop::collection::vec(word(), WORDS),
        prop::collection::vec(piece(), 1..80),
        0..FORKS.len(),
        0..600_u64,
    );
    let cases = super::sample(1_500, 100_000);
    let returned = std::cell::Cell::new(0);
    let outcome = proptest::test_runner::TestRunner::new(ProptestConfig {
        cases,
        failure_persistence: None,
        ..ProptestConfig::default()
    })
    .run(&programs, |(words, pieces, fork, gas)| {
        let output = agreed(&assemble(&words, &pieces), FORKS[fork], [5_000, gas].into_iter());
        returned.set(returned.get() + u32::from(!output.receipts[0].output.is_empty()));
        Ok(())
    });
    outcome.unwrap();
    assert!(
        (cases / 4..cases * 9 / 10).contains(&returned.get()),
        "{} programs return their stack",
        returned.get()
    );
}

#[test]
fn a_loop_runs_out_of_gas_at_the_same_step_with_any_gas() {
    // Each round has every handler that spends for several opcodes, and a hash. 1,200 gas take several entries into the handlers.
    let code =
        [JUMPDEST, PUSH1, 64, PUSH0, KECCAK256, PUSH2, 0, 10, JUMPI, INVALID, JUMPDEST, PUSH2, 0, 0, JUMP];
    let output = agreed(&code, SpecId::OSAKA, 0..1_200);
    // A round costs 1 + 3 + 2 + 42 + 3 + 10 + 1 + 3 + 8 = 73 gas, and the memory 6.
    assert_eq!(output.transactions[6 + 16 * 73].work.get(WorkClass::HashCall), 16);
}

#[test]
fn the_stack_overflows_at_the_same_step() {
    for last in
        [&[PUSH1, 0][..], &[DUP1], &[PUSH0], &[PUSH2, 4, 4, JUMP, JUMPDEST], &[PUSH2, 4, 4, JUMPI, JUMPDEST]]
    {
        for (first, succeeds) in [(JUMPDEST, true), (PUSH0, false)] {
            let code = [&[first][..], &[PUSH0; 1_023], last].concat();
            assert_eq!(
                agreed(&code, SpecId::OSAKA, [10_000].into_iter()).receipts[0].success,
                succeeds,
                "{last:?}"
            );
        }
    }
}

#[test]
fn every_dup_and_swap_reaches_its_own_depth_and_no_further() {
    let depths = (DUP1..=DUP16).zip(1..).chain((SWAP1..=SWAP16).zip(2..));
    for ((op, depth), is_short) in depths.flat_map(|case| [(case, false), (case, true)]) {
        let words: u8 = depth - u8::from(is_short);
        let pushes = (1..=words).flat_map(|word| [PUSH1, word]);
        let stores = (0..depth).flat_map(|word| [PUSH1, word, MSTORE8]);
        // `GAS` is revm's, so after it the opcode is the first that the handlers get.
        for before in [&[][..], &[POP, GAS]].into_iter().filter(|before| before.is_empty() || words > 0) {
            let code = pushes.clone().chain(before.iter().copied()).chain([op]).chain(stores.clone());
            let code: Vec<u8> = code.chain([PUSH1, 32, PUSH0, RETURN]).collect();
            let receipt = &agreed(&code, SpecId::OSAKA, [1_000].into_iter()).receipts[0];
            assert_eq!(receipt.success, !is_short, "{op:#x} on {words} words");
        }
    }
}

#[test]
fn code_may_end_inside_a_push() {
    for op in PUSH1..=PUSH32 {
        for given in 0..=usize::from(op - PUSH0) {
            let code = [vec![op], vec![JUMP; given]].concat();
            assert!(agreed(&code, SpecId::OSAKA, [100].into_iter()).receipts[0].success);
        }
    }
}

#[test]
fn a_caller_does_not_see_the_memory_of_its_callee() {
    // With input, the program fills the first three words of its memory. Without, it calls itself with input.
    let callee = [0, 32, 64].map(|offset| [PUSH0, NOT, PUSH1, offset, MSTORE]).concat();
    let call = [PUSH0, PUSH0, PUSH1, 1, PUSH0, PUSH0, ADDRESS, GAS, CALL, POP];
    let head = [&[CALLDATASIZE, ISZERO, PUSH2, 0, 22, JUMPI][..], &callee, &[STOP, JUMPDEST], &call].concat();
    let zeros_hashed = U256::from_be_bytes(alloy_primitives::keccak256([0; 64]).0);
    for (read, expected) in
        [(&[PUSH1, 32, MLOAD][..], U256::ZERO), (&[PUSH1, 64, PUSH1, 32, KECCAK256], zeros_hashed)]
    {
        let code = [&head, read, &[PUSH0, MSTORE, PUSH1, 32, PUSH0, RETURN]].concat();
        let output = agreed(&code, SpecId::OSAKA, [10_000].into_iter());
        assert_eq!(U256::from_be_slice(&output.receipts[0].output), expected);
    }
}
