//! Blocks that repeat one kind of work.

use super::Work;
use alloy_primitives::{Bytes, hex, keccak256};
use parallel_evm::{
    Address, Block, BlockEnv, BlockOutput, Bytecode, MemoryState, Precompile, SpecId, TxEnv, TxKind, U256,
    WorkClass,
};
use sim_model::workload::fill::codes::input;
use sim_model::workload::params::FillPlan;

/// A block and the state before it.
pub struct Loop {
    /// The class of work that it measures.
    pub class: WorkClass,
    /// What it does.
    pub name: &'static str,
    /// The block.
    pub block: Block,
    /// The state before it.
    pub state: MemoryState,
}

impl Loop {
    /// The work to execute.
    pub fn work<'a>(&'a self, reported: &'a BlockOutput) -> Work<'a> {
        let name = format!("{}: {}", self.class.name(), self.name);
        Work { name, block: &self.block, state: &self.state, reported }
    }
}

/// Accounts and slots in the state.
const KNOWN: u32 = 4_000;
/// The first of the consecutive accounts that loops read.
const FIRST: u32 = 0x0100_0000;
/// The gas limit of a transaction. There is no cap per transaction before Osaka.
const GAS: u64 = 1_000_000_000;

fn account(number: u32) -> Address {
    Address::from_word(U256::from(number).into())
}

fn payer(number: u32) -> Address {
    Address::from_word(keccak256(number.to_be_bytes()))
}

fn contract() -> Address {
    Address::repeat_byte(0xcc)
}

/// Repeats the body. It begins and ends with a counter on the stack, which falls from `times` to 1. The transaction's
/// input is in memory.
fn looped(times: u32, body: &[u8]) -> Vec<u8> {
    // CALLDATACOPY(0, 0, CALLDATASIZE); PUSH4 times; JUMPDEST
    let head = [&hex!("365f5f3763")[..], &times.to_be_bytes(), &hex!("5b")].concat();
    // counter - 1; JUMPI to the JUMPDEST; STOP
    [&head, body, &hex!("600190038060095700")[..]].concat()
}

fn state() -> MemoryState {
    let mut state = MemoryState::new();
    let rich = U256::from(10).pow(U256::from(24));
    for number in 0..KNOWN {
        state.insert_balance(payer(number), rich);
        state.insert_balance(account(FIRST + number), U256::from(1 + number));
    }
    state
}

fn block(transactions: Vec<TxEnv>) -> Block {
    let env = BlockEnv { gas_limit: u64::MAX / 2, basefee: 0, ..BlockEnv::default() };
    Block { spec: SpecId::PRAGUE, chain_id: 1, env, transactions }
}

fn transaction(from: u32, to: Address, data: Bytes) -> TxEnv {
    let gas_limit = if data.is_empty() { 21_000 } else { GAS };
    let kind = TxKind::Call(to);
    TxEnv { caller: payer(from), kind, data, gas_limit, gas_price: 1, chain_id: Some(1), ..TxEnv::default() }
}

/// One call of a contract that repeats `body`, with `input` in memory.
fn called(class: WorkClass, name: &'static str, times: u32, body: &[u8], input: &[u8]) -> Loop {
    let mut state = state();
    state.insert_contract(contract(), Bytecode::new_legacy(looped(times, body).into()));
    for slot in 0..=KNOWN {
        state.insert_storage(contract(), U256::from(slot), U256::from(slot + 7));
    }
    let call = TxEnv { gas_limit: GAS, ..transaction(0, contract(), input.to_vec().into()) };
    Loop { class, name, block: block(vec![call]), state }
}

/// A call of a precompile with all of the input.
fn precompile(number: u16) -> Vec<u8> {
    [&hex!("5f5f365f61")[..], &number.to_be_bytes(), &hex!("5afa50")].concat()
}

fn word(text: &str) -> Vec<u8> {
    U256::from_str_radix(text, 16).expect("hexadecimal digits").to_be_bytes_vec()
}

/// Transfers between accounts that appear once each.
fn transfers() -> Loop {
    let one = |n| TxEnv { value: U256::from(1), ..transaction(n, account(FIRST + n), Bytes::new()) };
    let (class, name) = (WorkClass::Transaction, "transfers");
    Loop { class, name, block: block((0..KNOWN).map(one).collect()), state: state() }
}

/// Calldata that is never read.
fn inputs() -> Loop {
    let one = |n| transaction(n, account(FIRST + n), vec![1; 100_000].into());
    let (class, name) = (WorkClass::CalldataByte, "inputs of 100 kB");
    Loop { class, name, block: block((0..100).map(one).collect()), state: state() }
}

/// Loops for every class of work. Those that hash, sign and pair take inputs that are valid.
pub fn all() -> Vec<Loop> {
    use WorkClass::*;
    let (long, large) = ([0xab; 1_024], "7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffed");
    let push = |digits: &str| [vec![0x7f], word(digits)].concat();
    let again = |body: &[u8]| body.repeat(8);
    let divide = [push("1234567890abcdef1234567890abcdef"), push(large), vec![0x04, 0x50]].concat();
    let mul_mod =
        [push(large), push("1234567890abcdef"), push("fedcba9876543210fedc"), vec![0x09, 0x50]].concat();
    let exp = [push(large), hex!("60030a50").to_vec()].concat();
    let [signed, modexp] = [FillPlan::Signatures, FillPlan::Modexp].map(input);
    vec![
        called(Simple, "additions", 30_000, &again(&hex!("600160020150")), &[]),
        called(Simple, "stack and logic", 30_000, &again(&hex!("808080168117901850")), &[]),
        called(Divide, "divisions", 10_000, &again(&divide), &[]),
        called(MulMod, "MULMOD", 5_000, &again(&mul_mod), &[]),
        called(ExpByte, "EXP", 1_000, &exp, &[]),
        called(MemoryWord, "MLOAD and MSTORE", 20_000, &again(&hex!("5f515f52")), &long),
        called(MemoryWord, "copies of 64 bytes", 20_000, &again(&hex!("60405f5f5e")), &long),
        called(HashCall, "hashes of a word", 1_500, &again(&hex!("60205f2050")), &long),
        called(HashWord, "hashes of 1 kB", 200, &again(&hex!("6104005f2050")), &long),
        called(StorageReadCold, "slots read once", KNOWN, &hex!("805450"), &[]),
        called(StorageReadWarm, "a slot read again", 15_000, &again(&hex!("5f5450")), &[]),
        called(StorageWrite, "a slot written again", 5_000, &again(&hex!("805f55")), &[]),
        called(StorageWrite, "slots written once", KNOWN, &hex!("808055"), &[]),
        called(Transient, "TLOAD and TSTORE", 5_000, &again(&hex!("805f5d5f5c50")), &[]),
        called(AccountCold, "accounts looked at once", KNOWN - 1, &hex!("806301000000013150"), &[]),
        called(AccountWarm, "an account looked at again", 10_000, &again(&hex!("303150")), &[]),
        called(Call, "calls of an account", 2_000, &again(&hex!("5f5f5f5f63010000015afa50")), &[]),
        called(Create, "empty contracts", 1_000, &hex!("5f5f5ff050"), &[]),
        called(CreateByte, "contracts made from 24 kB", 200, &hex!("6160005f5ff050"), &[]),
        called(Log, "empty logs", 5_000, &again(&hex!("5f5fa0")), &[]),
        called(LogByte, "logs of 1 kB", 1_000, &again(&hex!("6104005fa0")), &long),
        called(Ecrecover, "ecrecover", 50, &precompile(1), signed),
        called(ModExpGas, "modexp of 32 bytes", 200, &precompile(5), modexp),
        transfers(),
        inputs(),
    ]
    .into_iter()
    .chain(Precompile::ALL.iter().map(|one| {
        let times = match one {
            Precompile::Sha256 | Precompile::Identity => 2_000,
            Precompile::Ripemd160 | Precompile::Blake2f | Precompile::Bn254Add => 500,
            Precompile::Bls12G1Add | Precompile::Bls12G2Add => 500,
            _ => 10,
        };
        let valid = input(FillPlan::Precompile(*one));
        let mut made = called(one.class(), one.name(), times, &precompile(one.number()), valid);
        if *one == Precompile::P256Verify {
            made.block.spec = SpecId::OSAKA;
            made.block.transactions[0].gas_limit = 1 << 24;
        }
        made
    }))
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use parallel_evm::Executor;

    #[test]
    fn loops_do_what_they_are_for() {
        let loops = all();
        for class in WorkClass::ALL {
            assert!(loops.iter().any(|one| one.class == class), "{}", class.name());
        }
        for Loop { class, name, block, state } in loops {
            let output = Executor::serial().execute(&block, &state).unwrap_or_else(|e| panic!("{name}: {e}"));
            assert!(output.receipts.iter().all(|receipt| receipt.success), "{name}");
            let units: u64 = output.transactions.iter().map(|tx| u64::from(tx.work.get(class))).sum();
            assert!(units >= 10, "{name}: {units} units of {}", class.name());
        }
    }
}
