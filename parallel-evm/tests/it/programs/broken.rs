//! Invalid and misbehaving programs give a clear error or use all gas, identically on every engine.

use super::*;
use parallel_evm::{
    contracts::{amm, compute, erc20},
    wasm::{self, ModuleError},
};
use proptest::prelude::*;

const ALICE: Address = Address::repeat_byte(0xa1);

/// A module that exports what it must, with these imports and this body of its entry point.
pub fn module(imports: &str, items: &str, body: &str) -> Vec<u8> {
    let text = format!(
        "(module {imports} (memory (export \"memory\") 1) {items} \
         (func (export \"user_entrypoint\") (param i32) (result i32) {body}))"
    );
    wat::parse_str(text).unwrap()
}

/// Init code that returns `code`.
pub fn init(code: &[u8]) -> Bytes {
    let [high, low] = (code.len() as u16).to_be_bytes();
    // PUSH2 length, DUP1, PUSH1 13, PUSH1 0, CODECOPY, PUSH1 0, RETURN
    let mut init = vec![0x61, high, low, 0x80, 0x60, 13, 0x60, 0, 0x39, 0x60, 0, 0xf3, 0x00];
    init.extend(code);
    init.into()
}

fn chain() -> Chain {
    let mut state = MemoryState::new();
    state.insert_balance(ALICE, U256::from(10).pow(U256::from(20)));
    Chain::new(state)
}

#[test]
fn a_module_that_cannot_be_a_program_is_refused_with_the_reason() {
    let sound = module("", "", "i32.const 0");
    assert_eq!(wasm::check(&sound), Ok(()));
    let reason = |module: &[u8]| wasm::check(module).expect_err("it is no program").to_string();
    assert!(reason(b"no module").contains("cannot be used"));
    assert!(reason(&sound[..sound.len() - 3]).contains("cannot be used"));
    let unknown = module("(import \"vm_hooks\" \"fly\" (func))", "", "i32.const 0");
    assert!(reason(&unknown).contains("fly"), "{}", reason(&unknown));
    let mistyped = module("(import \"vm_hooks\" \"msg_sender\" (func (param i64)))", "", "i32.const 0");
    assert!(reason(&mistyped).contains("msg_sender"), "{}", reason(&mistyped));
    let floats = module("", "(func (result f32) f32.const 1)", "i32.const 0");
    assert!(reason(&floats).contains("float"), "{}", reason(&floats));
    let starts = module("", "(func $s) (start $s)", "i32.const 0");
    assert!(reason(&starts).contains("start"), "{}", reason(&starts));
    let closed = wat::parse_str("(module (memory (export \"memory\") 1))").unwrap();
    assert_eq!(wasm::check(&closed), Err(ModuleError::Lacks("function `user_entrypoint` from i32 to i32")));
    let empty = wat::parse_str("(module (func))").unwrap();
    assert_eq!(wasm::check(&empty), Err(ModuleError::Lacks("memory with the name `memory`")));
    let bare =
        wat::parse_str("(module (func (export \"user_entrypoint\") (param i32) (result i32) i32.const 0))");
    assert_eq!(wasm::check(&bare.unwrap()), Err(ModuleError::Lacks("memory with the name `memory`")));
    let greedy = wat::parse_str("(module (memory (export \"memory\") 129))").unwrap();
    assert_eq!(wasm::check(&greedy), Err(ModuleError::TooMany("pages of memory")));
    let wide = module("", "(table 4097 funcref)", "i32.const 0");
    assert_eq!(wasm::check(&wide), Err(ModuleError::TooMany("entries in tables")));
    let large = module("", &format!("(data (i32.const 0) \"{}\")", "x".repeat(60_000)), "i32.const 0");
    assert_eq!(wasm::check(&large), Ok(()));
    assert_eq!(wasm::check(&vec![0; wasm::MODULE_MAX_BYTES + 1]), Err(ModuleError::Size));
    // Compressed data that would expand to a gigabyte.
    let mut bomb = vec![0xef, 0xf0, 0, 0];
    let zeros = vec![0; 1 << 24];
    brotli::BrotliCompress(&mut &zeros[..], &mut bomb, &Default::default()).unwrap();
    assert_eq!(wasm::unpacked(&bomb).map(|module| module.len()), Ok(wasm::MODULE_MAX_BYTES + 1));
    assert_eq!(wasm::unpacked(&[0xef, 0xf0, 0, 1, 2]), Err(ModuleError::Dictionary(1)));
    assert_eq!(wasm::unpacked(&[0x60, 0x00]), Err(ModuleError::Prefix));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, ..ProptestConfig::default() })]
    #[test]
    fn a_damaged_program_is_refused_or_does_the_same_from_every_engine(
        which in 0..4_usize, damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        selector in prop::sample::select(vec![erc20::TRANSFER, amm::SWAP, compute::KECCAK_LOOP, compute::MULMOD_LOOP]),
    ) {
        let sound = [programs::erc20, programs::amm, programs::compute, programs::signatures][which]();
        let mut module = wasm::unpacked(&sound.original_bytes()).unwrap();
        for (place, byte) in damage {
            *place.get_mut(&mut module) = byte;
        }
        if let Ok(code) = wasm::code(&module) {
            let data = [&selector[..], &[0; 31], &[9], &[0; 64]].concat();
            called(&code, &data.into(), 300_000);
        }
    }
}

#[test]
fn a_program_is_checked_and_paid_for_when_it_is_created() {
    let mut chain = chain();
    let code = wasm::code(&module("", "", "i32.const 0")).unwrap();
    let output = chain.send(ALICE, TxKind::Create, init(&code), 5_000_000);
    let created = output.receipts[0].contract_address.expect("created");
    assert!(output.receipts[0].success);
    assert!(chain.call(ALICE, created, Bytes::new()).success);
    for broken in
        [b"\xef\xf0\0\0junk".as_slice(), b"\xef\xf0\0", b"\xef\xf0\0\x01abc", b"\xef", b"\xef\x01\0"]
    {
        let output = chain.send(ALICE, TxKind::Create, init(broken), 5_000_000);
        assert!(!output.receipts[0].success, "{broken:?}");
        assert_eq!(output.receipts[0].gas_used, 5_000_000);
    }
}

/// The receipt of a call, which must be the same from every engine.
fn outcome(items: &str, imports: &str, body: &str, gas_limit: u64) -> Receipt {
    called(&wasm::code(&module(imports, items, body)).unwrap(), &Bytes::new(), gas_limit)
}

pub fn called(code: &Bytes, data: &Bytes, gas_limit: u64) -> Receipt {
    let program = Address::repeat_byte(0x70);
    let mut state = MemoryState::new();
    state.insert_contract(program, Bytecode::new_legacy(code.clone()));
    let senders: Vec<Address> = (1..9).map(Address::repeat_byte).collect();
    let transactions = senders.iter().map(|caller| {
        state.insert_balance(*caller, U256::from(10).pow(U256::from(20)));
        let kind = TxKind::Call(program);
        let data = data.clone();
        TxEnv { caller: *caller, kind, data, gas_limit, gas_price: 1, chain_id: Some(7), ..TxEnv::default() }
    });
    let transactions = transactions.collect();
    let env = BlockEnv { gas_limit: 10_000_000_000, ..BlockEnv::default() };
    let block = Block { spec: SpecId::PRAGUE, chain_id: 7, env, transactions };
    let serial = Executor::serial().with_programs(true).execute(&block, &state).unwrap();
    let parallel = Executor::parallel(NonZeroUsize::new(3).unwrap()).with_small_blocks_serial(false);
    assert!(serial.same_results(&parallel.with_programs(true).execute(&block, &state).unwrap()));
    assert_interpreted_alike(&serial, &block, &state);
    serial.receipts[3].clone()
}

#[test]
fn a_program_without_end_ends_with_its_gas() {
    let endless = outcome("", "", "(loop (br 0)) i32.const 0", 1_000_000);
    assert_eq!((endless.success, endless.gas_used), (false, 1_000_000));
    let grows = "(loop (br_if 0 (i32.ne (memory.grow (i32.const 1)) (i32.const -1)))) i32.const 0";
    let greedy = outcome("", "", grows, 3_000_000);
    assert_eq!((greedy.success, greedy.gas_used), (false, 3_000_000));
    // With enough gas, growth fails at the limit, after it has paid for 128 pages.
    let rich = outcome("", "", grows, 60_000_000);
    assert!(rich.success && rich.gas_used > 31_900_000, "{rich:?}");
    let deep = outcome("(func $f (result i32) (i32.add (call $f) (i32.const 1)))", "", "call $f", 50_000_000);
    assert_eq!((deep.success, deep.gas_used), (false, 50_000_000));
    for trap in ["unreachable", "(i32.div_u (i32.const 1) (i32.const 0))", "(i32.load (i32.const -4))"] {
        let fault = outcome("", "", trap, 200_000);
        assert_eq!((fault.success, fault.gas_used), (false, 200_000), "{trap}");
    }
}

#[test]
fn every_step_costs_what_stylus_says() {
    let used = |turns: u32| {
        let body = format!(
            "(local i32) (loop (local.set 1 (i32.add (local.get 1) (i32.const 1))) \
             (br_if 0 (i32.lt_u (local.get 1) (i32.const {turns})))) i32.const 0"
        );
        outcome("", "", &body, 1_000_000).gas_used
    };
    // The block's header, two constants, two reads, an addition, a write, a comparison, a branch: in ink.
    let turn = 2_450 + 2 + 2 * 75 + 70 + 210 + 170 + 765;
    assert_eq!(used(30_000) - used(10_000), 2 * turn);
    // A byte costs 100 ink to fill, however long the step takes.
    let filled = |bytes: u32| {
        let body = format!("(memory.fill (i32.const 0) (i32.const 7) (i32.const {bytes})) i32.const 0");
        outcome("", "", &body, 1_000_000).gas_used
    };
    assert_eq!(filled(60_000) - filled(10_000), 500);
}

#[test]
fn calls_may_be_as_deep_as_their_frames_have_room() {
    // `$f` has 4 + 4 words: the result of the `if`, that of the call, and two for metering the block after the call.
    let recursion = "(func $f (param i32) (result i32) (if (result i32) (local.get 0) \
                     (then (call $f (i32.sub (local.get 0) (i32.const 1)))) (else (i32.const 0))))";
    // The entry point has 3 + 4 words, and 2,749 frames of `$f` bring that to 21,999. The limit of 22,000 may not be reached.
    // A fill has three operands and three for its metering, so that the entry point has 6 + 4 words.
    let fill = "(memory.fill (i32.const 0) (i32.const 0) (i32.const 0))";
    for (start, deepest) in [
        (String::new(), 2_748),
        ("(local i32)".to_owned(), 2_747),
        (format!("(local i32 i32 i32 i32 i32) {fill}"), 2_747),
        (format!("(local i32 i32 i32 i32 i32 i32) {fill}"), 2_746),
    ] {
        for (depth, fits) in [(deepest, true), (deepest + 1, false)] {
            let body = format!("{start} (call $f (i32.const {depth}))");
            assert_eq!(outcome(recursion, "", &body, 10_000_000).success, fits, "{body}");
        }
    }
}

#[test]
fn addresses_outside_of_memory_are_faults() {
    let import = "(import \"vm_hooks\" \"msg_sender\" (func $f (param i32)))";
    for at in ["-1", "65517", "65536"] {
        let fault = outcome("", import, &format!("(call $f (i32.const {at})) i32.const 0"), 200_000);
        assert_eq!((fault.success, fault.gas_used), (false, 200_000), "{at}");
    }
    assert!(outcome("", import, "(call $f (i32.const 65516)) i32.const 0", 200_000).success);
    let import = "(import \"vm_hooks\" \"emit_log\" (func $f (param i32 i32 i32)))";
    for arguments in ["0 32 2", "0 160 5", "65530 32 1", "65537 0 0"] {
        let arguments: String = arguments.split(' ').map(|n| format!("(i32.const {n})")).collect();
        assert!(!outcome("", import, &format!("(call $f {arguments}) i32.const 0"), 200_000).success);
    }
}

#[test]
fn both_worlds_may_call_each_other_until_the_gas_or_the_depth_ends() {
    // The program calls a contract that calls it back.
    let (program, contract) = (Address::repeat_byte(0x70), Address::repeat_byte(0x71));
    let mut chain = chain();
    let import =
        "(import \"vm_hooks\" \"call_contract\" (func $call (param i32 i32 i32 i32 i64 i32) (result i32)))";
    let callee = format!("(data (i32.const 0) \"{}\")", "\\71".repeat(20));
    let body = "(call $call (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 64) (i64.const -1) (i32.const 128))";
    let code = wasm::code(&module(import, &callee, body)).unwrap();
    chain.state.insert_contract(program, Bytecode::new_legacy(code));
    // PUSH1 0 (five times), PUSH20 program, GAS, CALL, PUSH1 0, MSTORE, PUSH1 32, PUSH1 0, RETURN
    let mut calls = [0x60, 0].repeat(5);
    calls.push(0x73);
    calls.extend(program.as_slice());
    calls.extend([0x5a, 0xf1, 0x60, 0, 0x52, 0x60, 32, 0x60, 0, 0xf3]);
    chain.state.insert_contract(contract, Bytecode::new_legacy(calls.into()));
    let receipt = chain.call(ALICE, contract, Bytes::new());
    // The innermost call fails; its caller reports that and returns.
    assert!(receipt.success && receipt.gas_used > 1_000_000, "{receipt:?}");
}

#[test]
fn at_any_gas_limit_a_program_ends() {
    let token = Address::repeat_byte(0x70);
    let mut chain = chain();
    erc20::place(&mut chain.state, token, [(ALICE, U256::from(100))], []);
    chain.state.insert_contract(token, programs::erc20());
    let data = erc20::transfer(Address::repeat_byte(9), U256::from(5));
    let enough = chain.send(ALICE, TxKind::Call(token), data.clone(), 100_000).receipts[0].gas_used;
    let mut succeeded = 0;
    for gas_limit in 24_000..=enough + 2_500 {
        let mut chain = Chain::new(chain.state.clone());
        let receipt = chain.send(ALICE, TxKind::Call(token), data.clone(), gas_limit).receipts.remove(0);
        assert!(receipt.success || receipt.gas_used == gas_limit, "{receipt:?}");
        assert!(receipt.success || succeeded == 0, "more gas, and it fails");
        succeeded += u32::from(receipt.success);
    }
    assert!(succeeded > 0);
}

#[test]
fn memory_is_paid_for_and_given_back() {
    // Without an initial page, growing has the usual cost.
    let text = "(module (memory (export \"memory\") 0) (func (export \"user_entrypoint\") (param i32) (result i32) \
                (i32.ne (memory.grow (i32.const 65536)) (i32.const -1))))";
    let none = called(&wasm::code(&wat::parse_str(text).unwrap()).unwrap(), &Bytes::new(), 15_000_000);
    assert!(none.success && none.gas_used < 30_000, "{none:?}");
    // Growth beyond the module's own maximum costs nothing.
    let text = text.replace("0) (func", "1 2) (func");
    let few = called(&wasm::code(&wat::parse_str(text).unwrap()).unwrap(), &Bytes::new(), 15_000_000);
    assert!(few.success && few.gas_used < 30_000, "{few:?}");
    // A program that halts gives its memory back: it can be called more often than there are pages.
    let (program, caller) = (Address::repeat_byte(0x70), Address::repeat_byte(0x71));
    let mut chain = chain();
    let code = wasm::code(&module("", "", "(loop (br 0)) i32.const 0")).unwrap();
    chain.state.insert_contract(program, Bytecode::new_legacy(code));
    let sound = Address::repeat_byte(0x72);
    let code = wasm::code(&module("", "", "i32.const 0")).unwrap();
    chain.state.insert_contract(sound, Bytecode::new_legacy(code));
    let call = |to: Address| {
        // PUSH1 0 (five times), PUSH20 address, PUSH2 4096, CALL
        [&[0x60, 0].repeat(5)[..], &[0x73], to.as_slice(), &[0x61, 0x10, 0, 0xf1]].concat()
    };
    let mut calls = [call(program), vec![0x50]].concat().repeat(150);
    calls.extend(call(sound));
    // MSTORE, RETURN
    calls.extend([0x60, 0, 0x52, 0x60, 32, 0x60, 0, 0xf3]);
    chain.state.insert_contract(caller, Bytecode::new_legacy(calls.into()));
    let receipt = chain.call(ALICE, caller, Bytes::new());
    assert_eq!(U256::from_be_slice(&receipt.output), U256::ONE, "{receipt:?}");
}
