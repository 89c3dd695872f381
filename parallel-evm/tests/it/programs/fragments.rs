//! Programs that consist of a root and fragments.

use super::broken::{init, module};
use super::costs::{
    ACTIVATION_GAS, PROGRAM, START_GAS, activation_gas, call, calling, executed, place, sender,
};
use super::host::{data, imports};
use super::*;
use alloy_primitives::keccak256;
use parallel_evm::{
    AccountInfo, B256, Location,
    wasm::{self, ModuleError},
};

const FRAGMENTS: [Address; 2] = [Address::repeat_byte(0x60), Address::repeat_byte(0x61)];

fn root(module_bytes: u32, addresses: &[Address]) -> Vec<u8> {
    [&[0xef, 0xf0, 2, 0][..], &module_bytes.to_be_bytes(), &addresses.concat()].concat()
}

/// The two fragments of a module of 63 bytes that returns this status. The first has 33 bytes.
fn halves(status: u8) -> [Vec<u8>; 2] {
    let code = wasm::code(&module("", "", &format!("i32.const {status}"))).unwrap();
    [&code[4..34], &code[34..]].map(|piece| [&[0xef, 0xf0, 1], piece].concat())
}

fn split(status: u8) -> MemoryState {
    let mut state = MemoryState::new();
    place(&mut state, PROGRAM, root(63, &FRAGMENTS));
    for (address, code) in FRAGMENTS.into_iter().zip(halves(status)) {
        place(&mut state, address, code);
    }
    state
}

#[test]
fn a_call_reads_the_fragments_without_paying_for_them_or_making_them_warm() {
    // The root is the same in both states; the fragments decide what it does.
    for status in [0, 1] {
        let output = executed(&split(status), true, &[call(PROGRAM)], 100_000);
        assert_eq!((output.receipts[0].success, output.receipts[0].gas_used), (status == 0, START_GAS + 1));
        for address in FRAGMENTS {
            assert!(output.transactions[0].reads.iter().any(|read| read.location == Location::Code(address)));
        }
    }
    // PUSH20 fragment, BALANCE: cold after a call of the program, and still warm after another.
    let (mut state, caller) = (split(0), Address::repeat_byte(0x71));
    let balance = [&[0x73], FRAGMENTS[0].as_slice(), &[0x31]].concat();
    place(&mut state, caller, [calling(PROGRAM), balance].concat().repeat(2));
    // Five PUSH0, PUSH20, GAS, POP and PUSH20, and the program.
    let round = 10 + 3 + 2 + 2 + 3 + 358;
    let used = executed(&state, true, &[call(caller)], 100_000).receipts[0].gas_used;
    assert_eq!(used, 21_000 + 2 * round + 2 * 2_600 + 2 * 100);
    let direct = executed(&state, true, &[call(FRAGMENTS[0])], 100_000).receipts.remove(0);
    assert_eq!((direct.success, direct.gas_used), (false, 100_000));
}

#[test]
fn activation_pays_for_reading_the_fragments() {
    let words = 2 + halves(0)[1].len().div_ceil(32) as u64;
    assert_eq!(activation_gas(&split(0), &root(63, &FRAGMENTS)), ACTIVATION_GAS + 2 * 2_600 + 3 * words);
}

#[test]
fn a_root_works_from_the_transaction_on_that_creates_its_last_fragment() {
    let [first, second] = halves(0);
    let root = root(63, &[FRAGMENTS[0], sender(2).create(0)]);
    let mut state = MemoryState::new();
    place(&mut state, FRAGMENTS[0], first);
    place(&mut state, PROGRAM, root.clone());
    let create = |code: &[u8]| (TxKind::Create, init(code));
    let calls = [
        call(PROGRAM),
        create(&root),
        create(&second),
        call(PROGRAM),
        create(&root),
        call(sender(4).create(0)),
    ];
    // Each round is another chance for a call to be executed before the creation that precedes it.
    for _ in 0..20 {
        let receipts = executed(&state, true, &calls, 3_000_000).receipts;
        let succeeded: Vec<bool> = receipts.iter().map(|receipt| receipt.success).collect();
        assert_eq!(succeeded, [false, false, true, true, true, true]);
        assert_eq!(receipts[5].gas_used, START_GAS + 1);
    }
}

#[test]
fn an_invalid_root_has_a_reason_and_can_be_neither_called_nor_created() {
    let [first, second] = FRAGMENTS;
    let sound = root(63, &FRAGMENTS);
    let code_at = |address| Some(halves(0)[FRAGMENTS.iter().position(|at| *at == address)?].clone().into());
    assert_eq!(wasm::check_code(&sound, code_at), Ok(()));
    for (code, reason) in [
        (root(62, &FRAGMENTS), "62 bytes"),
        (root(64, &FRAGMENTS), "64 bytes"),
        (root(256 * 1_024 + 1, &FRAGMENTS), "more than 262144 bytes"),
        (root(63, &[]), "no fragments"),
        (root(63, &[first; 5]), "too many fragments"),
        (root(63, &[first]), "cannot be unpacked"),
        (root(63, &[first, second, PROGRAM]), "holds no fragment"),
        (sound[..6].to_vec(), "truncated"),
        (sound[..47].to_vec(), "truncated"),
        ([&[0xef, 0xf0, 2, 1], &sound[4..]].concat(), "dictionary 1"),
        (vec![0xef, 0xf0, 1], "does not begin with"),
    ] {
        let error = wasm::check_code(&code, code_at).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
        let mut state = split(0);
        place(&mut state, PROGRAM, code.clone());
        for receipt in
            executed(&state, true, &[call(PROGRAM), (TxKind::Create, init(&code))], 3_000_000).receipts
        {
            assert_eq!((receipt.success, receipt.gas_used), (false, 3_000_000), "{reason}");
        }
    }
}

#[test]
fn a_state_that_cannot_give_a_fragment_is_an_error_of_the_block() {
    let (mut state, code_hash) = (split(0), B256::repeat_byte(9));
    state.insert_account(FRAGMENTS[1], AccountInfo { code_hash, code: None, ..AccountInfo::default() });
    for (kind, data) in [call(PROGRAM), (TxKind::Create, init(&root(63, &FRAGMENTS)))] {
        let tx = TxEnv {
            caller: sender(0),
            kind,
            data,
            gas_limit: 3_000_000,
            chain_id: Some(7),
            ..TxEnv::default()
        };
        let block =
            Block { spec: SpecId::PRAGUE, chain_id: 7, env: BlockEnv::default(), transactions: vec![tx] };
        let error = Executor::serial().with_programs(true).execute(&block, &state).unwrap_err();
        assert!(format!("{error:?}").contains("MissingCode"), "{error:?}");
    }
}

/// Bytes that do not compress.
fn noise(seed: u8, bytes: u32) -> Vec<u8> {
    (0..bytes / 32).flat_map(|word| keccak256([&[seed][..], &word.to_be_bytes()].concat()).0).collect()
}

#[test]
fn a_deployment_splits_what_does_not_fit_into_one_account() {
    let address = |index: usize| Address::repeat_byte(0x60 + index as u8);
    let small = module("", "", "i32.const 0");
    assert_eq!(wasm::deployment(&small, address), Ok((wasm::code(&small).unwrap(), vec![])));

    // More than 128 KiB, of which 32,000 bytes remain after compression.
    let noisy = noise(0, 32_000);
    let items = format!("(func {})", "nop ".repeat(50_000)).repeat(2) + &data(0, &noisy);
    let body = "(call $write_result (i32.const 0) (i32.const 32000)) i32.const 0";
    let large = module(&imports(&[("write_result", "(param i32 i32)")]), &items, body);
    let (code, fragments) = wasm::deployment(&large, address).unwrap();
    let module_bytes = wasm::prepared(&large).unwrap().len() as u32;
    assert!(module_bytes > 128 * 1_024);
    assert_eq!((&code[..], fragments[0].1.len()), (&root(module_bytes, &FRAGMENTS)[..], 24_576));
    let mut state = MemoryState::new();
    for (address, code) in fragments.into_iter().chain([(PROGRAM, code)]) {
        place(&mut state, address, code);
    }
    assert_eq!(executed(&state, true, &[call(PROGRAM)], 100_000).receipts[0].output, noisy);

    let reason = |result: Result<_, ModuleError>| result.unwrap_err().to_string();
    assert!(reason(wasm::deployment(&large, |_| PROGRAM)).contains("two of its fragments"));
    let huge = module("", &(data(0, &noise(0, 50_000)) + &data(0, &noise(1, 50_000))), "i32.const 0");
    assert!(reason(wasm::deployment(&huge, address)).contains("4 fragments of a program hold 98292"));
    assert!(reason(wasm::deployment(b"no module", address)).contains("cannot be used"));
}
