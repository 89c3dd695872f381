//! What host functions do, each in a program of a few steps.

use super::broken::{init, module};
use super::*;
use parallel_evm::{
    B256,
    contracts::{compute, erc20},
    wasm,
};
use revm::primitives::keccak256;

const ALICE: Address = Address::repeat_byte(0xa1);
const PROGRAM: Address = Address::repeat_byte(0x70);
const TOKEN: Address = Address::repeat_byte(0x71);
const COMPUTER: Address = Address::repeat_byte(0x72);

/// Host functions by name and type, `$name` in the program.
pub fn imports(functions: &[(&str, &str)]) -> String {
    let one = |(name, kind): &(&str, &str)| format!("(import \"vm_hooks\" \"{name}\" (func ${name} {kind}))");
    functions.iter().map(one).collect()
}

/// Bytes in a program's memory.
pub fn data(at: u32, bytes: &[u8]) -> String {
    let bytes: String = bytes.iter().map(|byte| format!("\\{byte:02x}")).collect();
    format!("(data (i32.const {at}) \"{bytes}\")")
}

/// A chain with a program of these functions, memory and steps. The program's own tokens: 100.
fn chain(functions: &[(&str, &str)], items: &str, body: &str) -> Chain {
    let mut state = MemoryState::new();
    state.insert_balance(ALICE, U256::from(10).pow(U256::from(20)));
    erc20::place(&mut state, TOKEN, [(PROGRAM, U256::from(100))], []);
    state.insert_contract(TOKEN, programs::erc20());
    compute::place(&mut state, COMPUTER);
    let code = wasm::code(&module(&imports(functions), items, body)).unwrap();
    state.insert_contract(PROGRAM, Bytecode::new_legacy(code));
    Chain::new(state)
}

const WRITE: (&str, &str) = ("write_result", "(param i32 i32)");
const CALL: (&str, &str) = ("call_contract", "(param i32 i32 i32 i32 i64 i32) (result i32)");
const OTHER_CALL: &str = "(param i32 i32 i32 i64 i32) (result i32)";

/// The token's address at 0, a transfer of 40 to Alice at 32.
fn transfer() -> String {
    data(0, TOKEN.as_slice()) + &data(32, &erc20::transfer(ALICE, U256::from(40)))
}

#[test]
fn a_program_pays_and_a_revert_takes_back_what_both_worlds_did() {
    let pay = "(call $call_contract (i32.const 0) (i32.const 32) (i32.const 68) (i32.const 256) (i64.const -1) (i32.const 300))";
    for (status, paid) in [("", 40), ("drop i32.const 1", 0)] {
        let mut chain = chain(&[CALL], &transfer(), &format!("{pay} {status}"));
        let receipt = chain.call(ALICE, PROGRAM, Bytes::new());
        assert_eq!((receipt.success, receipt.logs.len()), (paid > 0, usize::from(paid > 0)));
        assert_eq!(chain.state.slot(TOKEN, erc20::balance_slot(ALICE)), U256::from(paid));
    }
}

#[test]
fn a_static_call_changes_nothing() {
    let functions = [("static_call_contract", OTHER_CALL), WRITE];
    // The status goes to memory, and is the result.
    let body = "(i32.store8 (i32.const 331) (call $static_call_contract (i32.const 0) (i32.const 32) (i32.const 68) \
                (i64.const 200000) (i32.const 304))) (call $write_result (i32.const 300) (i32.const 32)) i32.const 0";
    let mut chain = chain(&functions, &transfer(), body);
    let receipt = chain.call(ALICE, PROGRAM, Bytes::new());
    assert!(receipt.success);
    assert_eq!(receipt.output.last(), Some(&1), "the call failed");
    assert_eq!(chain.state.slot(TOKEN, erc20::balance_slot(ALICE)), U256::ZERO);
}

#[test]
fn a_delegate_call_runs_foreign_code_on_its_own_storage() {
    let items = data(0, COMPUTER.as_slice()) + &data(32, &compute::keccak_loop(1, B256::ZERO));
    let body = "(call $delegate_call_contract (i32.const 0) (i32.const 32) (i32.const 68) (i64.const -1) (i32.const 300))";
    let mut chain = chain(&[("delegate_call_contract", OTHER_CALL)], &items, body);
    assert!(chain.call(ALICE, PROGRAM, Bytes::new()).success);
    let result = U256::from_be_bytes(keccak256(B256::ZERO).0);
    assert_eq!(chain.state.slot(PROGRAM, compute::result_slot(ALICE)), result);
    assert_eq!(chain.state.slot(COMPUTER, compute::result_slot(ALICE)), U256::ZERO);
}

#[test]
fn a_program_creates_contracts_of_either_world() {
    let program_code = wasm::code(&module("", "", "i32.const 0")).unwrap();
    for code in [vec![0x60, 0x00], program_code.to_vec()] {
        let init = init(&code);
        let functions = [
            ("create1", "(param i32 i32 i32 i32 i32)"),
            ("create2", "(param i32 i32 i32 i32 i32 i32)"),
            WRITE,
        ];
        let body = format!(
            "(call $create1 (i32.const 2000) (i32.const {0}) (i32.const 0) (i32.const 100) (i32.const 200)) \
             (call $create2 (i32.const 2000) (i32.const {0}) (i32.const 0) (i32.const 0) (i32.const 120) (i32.const 200)) \
             (call $write_result (i32.const 100) (i32.const 40)) i32.const 0",
            init.len()
        );
        let mut chain = chain(&functions, &data(2_000, &init), &body);
        let receipt = chain.call(ALICE, PROGRAM, Bytes::new());
        assert!(receipt.success);
        let expected = [PROGRAM.create(1), PROGRAM.create2_from_code(B256::ZERO, &init)];
        assert_eq!(receipt.output.as_ref(), expected.concat());
        for address in expected {
            let created = chain.state.account(address).unwrap().expect("created");
            assert_eq!(created.code_hash, keccak256(&code));
            assert!(chain.call(ALICE, address, Bytes::new()).success);
        }
    }
}

#[test]
fn what_is_kept_for_a_transaction_is_gone_after_it() {
    let functions = [
        ("transient_load_bytes32", "(param i32 i32)"),
        ("transient_store_bytes32", "(param i32 i32)"),
        WRITE,
    ];
    // Returns the old value, adds one, and returns the new value.
    let body = "(call $transient_load_bytes32 (i32.const 0) (i32.const 100)) (i32.store8 (i32.const 63) (i32.const 7)) \
                (call $transient_store_bytes32 (i32.const 0) (i32.const 32)) \
                (call $transient_load_bytes32 (i32.const 0) (i32.const 132)) \
                (call $write_result (i32.const 100) (i32.const 64)) i32.const 0";
    let mut chain = chain(&functions, "", body);
    for _ in 0..2 {
        let told = chain.call(ALICE, PROGRAM, Bytes::new()).output;
        assert_eq!((told[31], told[63]), (0, 7));
    }
}

#[test]
fn a_program_learns_what_the_evm_would_tell() {
    let word = |at: u32| format!("(i32.const {at})");
    let functions = [
        ("account_balance", "(param i32 i32)"),
        ("account_codehash", "(param i32 i32)"),
        ("account_code_size", "(param i32) (result i32)"),
        ("account_code", "(param i32 i32 i32 i32) (result i32)"),
        ("contract_address", "(param i32)"),
        ("msg_sender", "(param i32)"),
        ("tx_origin", "(param i32)"),
        ("chainid", "(result i64)"),
        ("math_mul_mod", "(param i32 i32 i32)"),
        WRITE,
    ];
    let [seven, eight, nine] = [7_u64, 8, 9].map(|n| U256::from(n).to_be_bytes::<32>());
    let items =
        data(0, COMPUTER.as_slice()) + &data(1_000, &seven) + &data(1_032, &eight) + &data(1_064, &nine);
    let body = format!(
        "(call $account_balance {zero} {a}) (call $account_codehash {zero} {b}) \
         (i32.store (i32.const 164) (call $account_code_size {zero})) \
         (i32.store (i32.const 168) (call $account_code {zero} (i32.const 3) (i32.const 20) (i32.const 172))) \
         (call $contract_address (i32.const 192)) (call $msg_sender (i32.const 212)) (call $tx_origin (i32.const 232)) \
         (i64.store (i32.const 252) (call $chainid)) (call $math_mul_mod (i32.const 1000) (i32.const 1032) (i32.const 1064)) \
         (i32.store8 (i32.const 260) (i32.load8_u (i32.const 1031))) \
         (call $write_result (i32.const 100) (i32.const 161)) i32.const 0",
        zero = word(0),
        a = word(100),
        b = word(132),
    );
    let mut chain = chain(&functions, &items, &body);
    chain.state.insert_balance(COMPUTER, U256::from(5));
    let receipt = chain.call(ALICE, PROGRAM, Bytes::new());
    assert!(receipt.success);
    let code = compute::runtime_code();
    let (bytes, hash) = (code.original_bytes(), code.hash_slow());
    let expected = [
        &U256::from(5).to_be_bytes::<32>()[..],
        hash.as_slice(),
        &(bytes.len() as u32).to_le_bytes(),
        &20_u32.to_le_bytes(),
        &bytes[3..23],
        PROGRAM.as_slice(),
        ALICE.as_slice(),
        ALICE.as_slice(),
        &7_u64.to_le_bytes(),
        &[7 * 8 % 9],
    ];
    assert_eq!(receipt.output.as_ref(), expected.concat());
}

#[test]
fn a_program_knows_whether_its_contract_is_already_at_work() {
    // Returns whether the call is reentrant; called with input it calls itself first, through a contract.
    let functions = [
        ("msg_reentrant", "(result i32)"),
        CALL,
        WRITE,
        ("read_return_data", "(param i32 i32 i32) (result i32)"),
    ];
    let proxy = Address::repeat_byte(0x73);
    let body = "(if (local.get 0) (then (drop (call $call_contract (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 64) \
                (i64.const -1) (i32.const 200))) (drop (call $read_return_data (i32.const 131) (i32.const 31) (i32.const 1)))) \
                (else (i32.store8 (i32.const 131) (call $msg_reentrant)))) \
                (call $write_result (i32.const 100) (i32.const 32)) i32.const 0";
    let mut chain = chain(&functions, &data(0, proxy.as_slice()), body);
    // Calls the program without input, and returns what it returns.
    let forward = |call: u8, arguments: usize| {
        let mut code = [0x60, 0].repeat(arguments);
        code.push(0x73);
        code.extend(PROGRAM.as_slice());
        code.extend([0x5a, call, 0x50, 0x60, 32, 0x60, 0, 0x60, 0, 0x3e, 0x60, 32, 0x60, 0, 0xf3]);
        Bytecode::new_legacy(code.into())
    };
    chain.state.insert_contract(proxy, forward(0xf1, 5));
    let mut answer = |to: Address, input: &'static [u8]| {
        *chain.call(ALICE, to, Bytes::from_static(input)).output.last().unwrap()
    };
    assert_eq!((answer(PROGRAM, b""), answer(proxy, b""), answer(PROGRAM, b"x")), (0, 0, 1));
    // A contract whose code runs by delegation does not count as entered.
    chain.state.insert_contract(proxy, forward(0xf4, 4));
    assert_eq!(chain.call(ALICE, proxy, Bytes::new()).output.last(), Some(&0));
}
