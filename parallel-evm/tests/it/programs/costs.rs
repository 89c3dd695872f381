//! Gas and ink by the rules of ArbOS 60, computed by hand.

use super::broken::{init, module};
use super::host::{data, imports};
use super::*;
use parallel_evm::{B256, wasm};
use revm::primitives::KECCAK_EMPTY;

pub const PROGRAM: Address = Address::repeat_byte(0x70);
const OTHER: Address = Address::repeat_byte(0x71);

/// A transaction, the minimum for a cached program, and its one page of memory.
pub const START_GAS: u64 = 21_000 + 352 + 5;
/// For the empty program: the base, and at 28 gas per µs its 63 bytes, its page and its two instructions.
pub const ACTIVATION_GAS: u64 = 1_659_168 + (19 + 2_217 + 1) * 28;

/// The sender of the transaction with this index.
pub fn sender(index: usize) -> Address {
    Address::repeat_byte(index as u8 + 1)
}

/// Executes a block of these transactions on every engine, which must agree.
pub fn executed(state: &MemoryState, cached: bool, calls: &[(TxKind, Bytes)], gas_limit: u64) -> BlockOutput {
    let mut state = state.clone();
    let transactions = calls.iter().cloned().enumerate().map(|(index, (kind, data))| {
        let caller = sender(index);
        state.insert_balance(caller, U256::from(10).pow(U256::from(20)));
        TxEnv { caller, kind, data, gas_limit, gas_price: 1, chain_id: Some(7), ..TxEnv::default() }
    });
    let transactions = transactions.collect();
    let env = BlockEnv { gas_limit: 1_000_000_000, ..BlockEnv::default() };
    let block = Block { spec: SpecId::PRAGUE, chain_id: 7, env, transactions };
    let run = |executor: Executor| {
        executor.with_programs(true).with_cached_programs(cached).execute(&block, &state).unwrap()
    };
    let serial = run(Executor::serial());
    let parallel = Executor::parallel(NonZeroUsize::new(3).unwrap()).with_small_blocks_serial(false);
    assert_eq!(run(parallel).transactions, serial.transactions);
    assert_eq!(run(parallel.with_reports(false)).receipts, serial.receipts);
    #[cfg(feature = "wasm-compiled")]
    assert!(run(Executor::serial().with_compiled_programs(false)).same_results(&serial));
    serial
}

pub fn call(to: Address) -> (TxKind, Bytes) {
    (TxKind::Call(to), Bytes::new())
}

pub fn place(state: &mut MemoryState, address: Address, code: impl Into<Bytes>) {
    state.insert_contract(address, Bytecode::new_legacy(code.into()));
}

/// EVM code that calls an address with all its gas and ignores the outcome.
pub fn calling(to: Address) -> Vec<u8> {
    // PUSH0 (five times), PUSH20 address, GAS, CALL, POP
    [&[0x5f; 5][..], &[0x73], to.as_slice(), &[0x5a, 0xf1, 0x50]].concat()
}

fn with_program(functions: &[(&str, &str)], items: &str, body: &str) -> MemoryState {
    let mut state = MemoryState::new();
    place(&mut state, PROGRAM, wasm::code(&module(&imports(functions), items, body)).unwrap());
    state
}

fn receipt(state: &MemoryState, gas_limit: u64) -> Receipt {
    executed(state, true, &[call(PROGRAM)], gas_limit).receipts.remove(0)
}

const WRITE: (&str, &str) = ("write_result", "(param i32 i32)");

#[test]
fn only_an_absent_account_has_the_code_hash_zero() {
    let body = "(call $account_codehash (i32.const 0) (i32.const 32)) \
                (call $write_result (i32.const 32) (i32.const 32)) i32.const 0";
    let functions = [("account_codehash", "(param i32 i32)"), WRITE];
    let mut state = with_program(&functions, &data(0, OTHER.as_slice()), body);
    assert_eq!(B256::from_slice(&receipt(&state, 100_000).output), B256::ZERO);
    for balance in [0, 1] {
        state.insert_balance(OTHER, U256::from(balance));
        assert_eq!(B256::from_slice(&receipt(&state, 100_000).output), KECCAK_EMPTY, "{balance}");
    }
}

#[test]
fn reading_code_costs_700_gas_more_unless_it_was_the_last_one_read() {
    let functions = [
        ("account_code_size", "(param i32) (result i32)"),
        ("account_code", "(param i32 i32 i32 i32) (result i32)"),
        ("evm_ink_left", "(result i64)"),
        WRITE,
    ];
    let addresses = [OTHER, PROGRAM, Address::repeat_byte(0x72)].concat();
    let ink = |before: &str, measured: &str| {
        let body = format!(
            "{before} (i64.store (i32.const 100) (call $evm_ink_left)) {measured} \
             (i64.store (i32.const 108) (call $evm_ink_left)) \
             (call $write_result (i32.const 100) (i32.const 16)) i32.const 0"
        );
        let mut state = with_program(&functions, &data(0, &addresses), &body);
        place(&mut state, OTHER, vec![0; 1_000]);
        let output = receipt(&state, 100_000).output;
        let left = |at: usize| u64::from_le_bytes(output[at..at + 8].try_into().unwrap());
        left(0) - left(8)
    };
    let [other, own_code, absent] =
        [0, 20, 40].map(|at| format!("(drop (call $account_code_size (i32.const {at})))"));
    // Two basic blocks that end in calls of host functions, a store, two constants, a drop, and the request.
    let steps = 2 * (2_450 + 3_800 + 8_400) + 950 + 2 + 9 + 59_673;
    assert_eq!(ink("", &other), steps + (2_600 + 700) * 10_000);
    assert_eq!(ink(&other, &other), steps);
    assert_eq!(ink(&format!("{other} {own_code}"), &other), steps + (100 + 700) * 10_000);
    // Empty code is not remembered, and displaces nothing.
    assert_eq!(ink(&absent, &absent), steps + (100 + 700) * 10_000);
    assert_eq!(ink(&format!("{other} {absent}"), &other), steps);
    // The whole code is paid for as a write, however little of it is copied.
    let copy = "(drop (call $account_code (i32.const 0) (i32.const 0) (i32.const 4) (i32.const 200)))";
    let copying = steps + 3 + 5_040 + 30 * (1_000 - 32);
    assert_eq!(ink("", copy), copying + (2_600 + 700) * 10_000);
    assert_eq!(ink(&other, copy), copying);
}

#[test]
fn state_access_needs_a_reserve_of_gas_that_is_not_spent() {
    let functions = [
        ("storage_cache_bytes32", "(param i32 i32)"),
        ("storage_flush_cache", "(param i32)"),
        ("storage_load_bytes32", "(param i32 i32)"),
        ("account_balance", "(param i32 i32)"),
    ];
    let two = |name: &str, first: u32| format!("(call ${name} (i32.const {first}) (i32.const 32))");
    let (cache, flush) = (two("storage_cache_bytes32", 0), "(call $storage_flush_cache (i32.const 0))");
    let second = two("storage_cache_bytes32", 64);
    // Ink is rounded up to gas. Until the check it is 24,732 for caching or loading, 74,324 for a flush and 84,405 for a
    // balance; the program's end takes 2,452.
    for (body, needed, used) in [
        (cache.clone(), 3 + 2_310, 3),
        (flush.to_owned(), 8 + 2_300, 8),
        (two("storage_load_bytes32", 0), 3 + 2_115, 9 + 2_100),
        // The beneficiary's account is warm.
        (two("account_balance", 0), 9 + 2_600, 9 + 100),
        // Two cold slots keep their value. The second is written with less than 2,300 gas left.
        (
            format!("(i32.store8 (i32.const 64) (i32.const 1)) {cache} {second} {flush}"),
            13 + 4_400,
            13 + 4_400,
        ),
    ] {
        let state = with_program(&functions, "", &format!("{body} i32.const 0"));
        let enough = receipt(&state, START_GAS + needed);
        assert_eq!((enough.success, enough.gas_used), (true, START_GAS + used), "{body}");
        for lacking in [1, 2] {
            let short = receipt(&state, START_GAS + needed - lacking);
            assert_eq!((short.success, short.gas_used), (false, START_GAS + needed - lacking), "{body}");
        }
    }
}

#[test]
fn a_call_costs_at_least_the_evm_memory_for_what_it_returns() {
    let returning = |bytes: u32, status: u32| {
        let body = format!("(call $write_result (i32.const 0) (i32.const {bytes})) i32.const {status}");
        with_program(&[WRITE], "", &body)
    };
    // 2,048 words. The program itself uses less than 1,100 gas.
    let needed = 21_000 + 3 * 2_048 + 2_048 * 2_048 / 512;
    for status in [0, 1] {
        let state = returning(65_536, status);
        for gas_limit in [needed, 100_000] {
            let ended = receipt(&state, gas_limit);
            assert_eq!((ended.success, ended.gas_used, ended.output.len()), (status == 0, needed, 65_536));
        }
        let short = receipt(&state, needed - 1);
        assert_eq!((short.success, short.gas_used, short.output.len()), (false, needed - 1, 0));
    }
    // It is a minimum, not a surcharge: one word adds nothing to 49,866 ink.
    assert_eq!(receipt(&returning(32, 0), 100_000).gas_used, START_GAS + 5);
}

#[test]
fn an_uncached_program_is_initialised_unless_the_transaction_called_it_recently() {
    // The minimum, one function, its parameter and result, and 63 bytes.
    const UNCACHED_GAS: u64 = 8_832 + 8 + 2 + 8;
    let mut state = MemoryState::new();
    let address = |index: u8| Address::repeat_byte(0x80 + index);
    for index in 0..33 {
        // All but the first revert.
        let module = module("", "", &format!("i32.const {index}"));
        assert_eq!(module.len(), 63);
        place(&mut state, address(index), wasm::code(&module).unwrap());
    }
    let used = |state: &MemoryState, cached, to| {
        let receipts = executed(state, cached, &[call(to), call(to)], 1_000_000).receipts;
        assert_eq!(
            receipts[0].gas_used, receipts[1].gas_used,
            "every transaction starts with an empty cache"
        );
        receipts[0].gas_used
    };
    assert_eq!(used(&state, true, address(0)), START_GAS + 1);
    assert_eq!(used(&state, false, address(0)), START_GAS + 1 + UNCACHED_GAS);
    for (first, then, misses) in [(2, &[0, 1][..], 2), (32, &[0], 32), (33, &[0], 34), (32, &[0, 32, 0], 33)]
    {
        let calls = (0..first).chain(then.iter().copied()).flat_map(|index| calling(address(index)));
        place(&mut state, OTHER, calls.collect::<Vec<u8>>());
        let extra = used(&state, false, OTHER) - used(&state, true, OTHER);
        assert_eq!(extra, misses * UNCACHED_GAS, "{first}, then {then:?}");
    }
}

/// What creating this code costs beyond creating a fragment of the same length, which is not activated.
pub fn activation_gas(state: &MemoryState, code: &[u8]) -> u64 {
    let [program, fragment] = [code, &[&wasm::FRAGMENT_PREFIX, &code[3..]].concat()].map(|code| {
        let receipt = executed(state, true, &[(TxKind::Create, init(code))], 5_000_000).receipts.remove(0);
        assert!(receipt.success, "{receipt:?}");
        // The third byte as input.
        receipt.gas_used - if code[2] == 0 { 4 } else { 16 }
    });
    program - fragment
}

#[test]
fn activation_has_a_fixed_cost_and_one_by_size() {
    let (state, code) = (MemoryState::new(), wasm::code(&module("", "", "i32.const 0")).unwrap());
    assert_eq!(activation_gas(&state, &code), ACTIVATION_GAS);
    let short = executed(&state, true, &[(TxKind::Create, init(&code))], 1_700_000).receipts.remove(0);
    assert_eq!((short.success, short.gas_used), (false, 1_700_000));
}
