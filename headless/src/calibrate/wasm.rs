//! The costs of WASM programs in addition to the EVM's classes of work: steps and start-up.

use super::{ROUNDS, timed};
use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use parallel_evm::contracts::{compute, erc20, programs};
use parallel_evm::{
    Block, BlockEnv, BlockOutput, Bytecode, ExecuteError, Executor, MemoryState, SpecId, TxEnv, TxKind,
};

/// Calls of a trivial program, and of one that computes.
const CALLS: [u32; 2] = [400, 40];
/// Ink per unit of gas.
const INK_PER_GAS: f64 = 1e4;

/// Costs, ps: of the steps for a unit of gas, and of starting a program. `unit_ps`: those of the EVM's classes.
///
/// # Errors
/// The programs cannot be executed.
pub fn prices(unit_ps: &[f64]) -> Result<[f64; 2], ExecuteError> {
    let blocks = blocks();
    let executor = Executor::serial().with_programs(true).with_revm_only(true);
    let mut least_ps = [f64::INFINITY; 2];
    for _ in 0..ROUNDS {
        for ((block, state), least) in blocks.iter().zip(&mut least_ps) {
            let time = timed(|| executor.with_reports(false).execute(block, state))?;
            *least = least.min(time.as_secs_f64() * 1e12);
        }
    }
    let [idle, busy] = blocks.map(|(block, state)| executor.execute(&block, &state));
    Ok(solve([&idle?, &busy?], unit_ps, least_ps))
}

/// A block of trivial calls, and one of calls that compute.
fn blocks() -> [(Block, MemoryState); 2] {
    let idle = erc20::balance_of(Address::ZERO);
    let busy = compute::mulmod_loop(1_000, U256::from_be_bytes(B256::repeat_byte(0x5a).0));
    [called(CALLS[0], programs::erc20(), &idle), called(CALLS[1], programs::compute(), &busy)]
}

/// The two costs with which the blocks take the measured times.
fn solve(outputs: [&BlockOutput; 2], unit_ps: &[f64], times_ps: [f64; 2]) -> [f64; 2] {
    let [[a, b, r], [c, d, s]] = [0, 1].map(|at| wasm_totals(outputs[at], unit_ps, times_ps[at]));
    let determinant = a * d - b * c;
    [(r * d - b * s) / determinant, (a * s - r * c) / determinant]
}

/// Units of gas for steps, programs started, and the time that the EVM's classes leave for both, ps.
fn wasm_totals(output: &BlockOutput, unit_ps: &[f64], time_ps: f64) -> [f64; 3] {
    let mut totals = [0.0, 0.0, time_ps];
    for tx in &output.transactions {
        let evm = tx.work.counts().iter().zip(unit_ps).map(|(units, ps)| f64::from(*units) * ps);
        totals[2] -= evm.sum::<f64>();
        totals[0] += tx.work.wasm().ink as f64 / INK_PER_GAS;
        totals[1] += f64::from(tx.work.wasm().calls);
    }
    totals
}

fn called(calls: u32, code: Bytecode, data: &Bytes) -> (Block, MemoryState) {
    let (program, mut state) = (Address::repeat_byte(0xcc), MemoryState::new());
    state.insert_contract(program, code);
    let payer = |number: u32| Address::from_word(keccak256(number.to_be_bytes()));
    let transactions = (0..calls).map(|number| {
        state.insert_balance(payer(number), U256::from(10).pow(U256::from(24)));
        TxEnv {
            caller: payer(number),
            kind: TxKind::Call(program),
            data: data.clone(),
            gas_limit: 16_000_000,
            gas_price: 1,
            chain_id: Some(1),
            ..TxEnv::default()
        }
    });
    let transactions = transactions.collect();
    let env = BlockEnv { gas_limit: u64::MAX / 2, basefee: 0, ..BlockEnv::default() };
    (Block { spec: SpecId::PRAGUE, chain_id: 1, env, transactions }, state)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prices_behind_two_times_are_found_again() {
        let executor = Executor::serial().with_programs(true);
        let outputs = blocks().map(|(block, state)| executor.execute(&block, &state).unwrap());
        let (unit_ps, gas_ps, call_ps) = ([3.0; parallel_evm::WorkClass::COUNT], 5e3, 7e6);
        let time_ps = |tx: &parallel_evm::TxReport| {
            let (units, wasm) =
                (tx.work.counts().iter().map(|units| f64::from(*units)).sum::<f64>(), tx.work.wasm());
            3.0 * units + gas_ps * wasm.ink as f64 / INK_PER_GAS + call_ps * f64::from(wasm.calls)
        };
        let times_ps = outputs.each_ref().map(|output| output.transactions.iter().map(time_ps).sum());
        let costs_ps = solve(outputs.each_ref(), &unit_ps, times_ps);
        assert!(
            (costs_ps[0] / gas_ps - 1.0).abs() < 1e-6 && (costs_ps[1] / call_ps - 1.0).abs() < 1e-6,
            "{costs_ps:?}"
        );
    }
}
