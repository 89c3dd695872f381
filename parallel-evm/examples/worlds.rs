//! The same applications on the EVM and in WASM: gas and time of a call.
//!
//! `cargo run --profile checked -p parallel-evm --features wasm-compiled --example worlds`; with the feature `wasm` alone
//! programs are only interpreted.
//!
//! A block of calls, each by a different sender, runs on the serial engine without reports, alternating between the forms; the
//! minimum of several rounds counts. A plain transfer shows the fixed cost of a transaction.

use parallel_evm::{
    Address, B256, Block, BlockEnv, Bytecode, Bytes, Executor, MemoryState, SpecId, TxEnv, TxKind, U256,
    contracts::{amm, compute, erc20, programs, signatures},
};
use std::time::{Duration, Instant};

const CALLS: usize = 200;
const ROUNDS: usize = 15;

const TOKENS: [Address; 2] = [Address::repeat_byte(0x70), Address::repeat_byte(0x71)];
const MARKET: Address = Address::repeat_byte(0x72);
const COMPUTER: Address = Address::repeat_byte(0x73);
const SIGNATURES: Address = Address::repeat_byte(0x74);

fn sender(index: usize) -> Address {
    Address::from_word(U256::from(0xaa_0000 + index).into())
}

fn state(wasm: bool) -> MemoryState {
    let mut state = MemoryState::new();
    for index in 0..CALLS {
        state.insert_balance(sender(index), U256::from(10).pow(U256::from(20)));
    }
    let senders = || (0..CALLS).map(sender);
    for token in TOKENS {
        erc20::place(&mut state, token, senders().map(|who| (who, U256::from(1_000_000))), []);
    }
    let [token0, token1] = TOKENS;
    let (reserve0, reserve1) = (U256::from(1_000_000_000), U256::from(1_000_000_000));
    amm::Pool { address: MARKET, token0, token1, reserve0, reserve1, provider: sender(0) }
        .place(&mut state, senders());
    compute::place(&mut state, COMPUTER);
    signatures::place(&mut state, SIGNATURES);
    if wasm {
        let forms: [(Address, fn() -> Bytecode); 5] = [
            (TOKENS[0], programs::erc20),
            (TOKENS[1], programs::erc20),
            (MARKET, programs::amm),
            (COMPUTER, programs::compute),
            (SIGNATURES, programs::signatures),
        ];
        forms.into_iter().for_each(|(address, code)| state.insert_contract(address, code()));
    }
    state
}

/// One executor per way of running programs: interpreted or compiled.
fn executors() -> Vec<Executor> {
    let executor = Executor::serial().with_reports(false).with_programs(true);
    #[cfg(feature = "wasm-compiled")]
    return vec![executor.with_compiled_programs(false), executor];
    #[cfg(not(feature = "wasm-compiled"))]
    vec![executor]
}

/// Minimum time and gas of a call: on the EVM, and as a program on every executor.
fn measure(to: Address, data: &Bytes, [evm, wasm]: [&MemoryState; 2]) -> Vec<(Duration, u64)> {
    let transactions = (0..CALLS).map(|index| TxEnv {
        caller: sender(index),
        kind: TxKind::Call(to),
        data: data.clone(),
        gas_limit: 15_000_000,
        gas_price: 1,
        chain_id: Some(1),
        ..TxEnv::default()
    });
    let env = BlockEnv { gas_limit: u64::MAX, ..BlockEnv::default() };
    let block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: transactions.collect() };
    let executors = executors();
    let forms: Vec<(&MemoryState, &Executor)> = std::iter::once((evm, &executors[0]))
        .chain(executors.iter().map(|executor| (wasm, executor)))
        .collect();
    let mut measurements = vec![(Duration::MAX, 0); forms.len()];
    for _ in 0..ROUNDS {
        for ((state, executor), measurement) in forms.iter().zip(&mut measurements) {
            let start = Instant::now();
            let output = executor.execute(&block, *state).expect("a valid block");
            measurement.0 = measurement.0.min(start.elapsed() / CALLS as u32);
            assert!(output.receipts.iter().all(|receipt| receipt.success), "a call failed");
            measurement.1 = output.receipts.last().map_or(0, |receipt| receipt.gas_used);
        }
    }
    measurements
}

fn main() {
    let (evm, wasm) = (state(false), state(true));
    let message = B256::repeat_byte(0x5a);
    let cases = [
        ("plain transfer", sender(0), Bytes::new()),
        ("token: look at a balance", TOKENS[0], erc20::balance_of(sender(1))),
        ("token: transfer", TOKENS[0], erc20::transfer(Address::repeat_byte(9), U256::from(5))),
        ("market: swap", MARKET, amm::swap(true, U256::from(1_000), U256::ONE)),
        (
            "signature, by precompile",
            SIGNATURES,
            signatures::recover(message, 27, U256::from(7), U256::from(9)),
        ),
        ("signature, by hash chains", SIGNATURES, signatures::verify(message, message)),
        ("1,000 hashes", COMPUTER, compute::keccak_loop(1_000, message)),
        ("1,000 squares of 255 bits", COMPUTER, compute::mulmod_loop(1_000, message.into())),
    ];
    print!("{:<28}{:>12}{:>12}{:>9}{:>11}", "call", "EVM gas", "WASM gas", "ratio", "EVM us");
    for name in ["WASM us", "compiled"].iter().take(executors().len()) {
        print!("{name:>11}{:>9}", "ratio");
    }
    println!();
    let only = std::env::args().nth(1).unwrap_or_default();
    for (name, to, data) in cases.into_iter().filter(|case| case.0.contains(&only)) {
        let measurements = measure(to, &data, [&evm, &wasm]);
        let (theirs, ours) = (measurements[0], measurements[1]);
        let us = |time: Duration| time.as_secs_f64() * 1e6;
        let ratio = ours.1 as f64 / theirs.1 as f64;
        print!("{name:<28}{:>12}{:>12}{ratio:>9.2}{:>11.2}", theirs.1, ours.1, us(theirs.0));
        for (time, _) in &measurements[1..] {
            print!("{:>11.2}{:>9.2}", us(*time), us(*time) / us(theirs.0));
        }
        println!();
    }
}
