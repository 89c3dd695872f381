//! Synthetic blocks that use 1 Ggas, for the benchmark and the `compare` example. Every transaction has its own sender.

use parallel_evm::{
    Address, Block, BlockEnv, Bytes, Executor, MemoryState, SpecId, TxEnv, TxKind, U256,
    contracts::{amm, erc20},
};
use revm::primitives::keccak256;

const BLOCK_GAS: u64 = 1_000_000_000;

/// Lower bounds on the gas that a transaction uses. They determine how many are generated.
const TRANSFER_GAS: u64 = 21_000;
const TOKEN_TRANSFER_GAS: u64 = 33_000;
const SWAP_GAS: u64 = 66_000;

const CALL_GAS_LIMIT: u64 = 200_000;
const POOLS: u64 = 256;

/// Every account's initial balance, in wei and in each of its tokens.
const FUNDS: U256 = U256::from_limbs([1_000_000_000, 0, 0, 0]);
const AMOUNT: U256 = U256::from_limbs([1_000, 0, 0, 0]);

/// A block to measure, with its pre-state.
pub struct Case {
    pub name: String,
    pub block: Block,
    pub state: MemoryState,
}

/// Builds the blocks of transfers, ERC-20 transfers and swaps.
pub fn cases() -> [Case; 3] {
    [transfers(), token_transfers(), swaps()]
}

/// Independent payments to existing accounts.
fn transfers() -> Case {
    let mut state = MemoryState::new();
    let transactions = senders(TRANSFER_GAS).map(|(index, sender)| {
        let recipient = address("recipient", index);
        state.insert_balance(recipient, FUNDS);
        TxEnv { value: AMOUNT, gas_limit: TRANSFER_GAS, ..call(sender, recipient, Bytes::new()) }
    });
    let transactions = transactions.collect();
    case("gigagas_transfers", transactions, state)
}

/// Independent transfers of one token to existing holders.
fn token_transfers() -> Case {
    let token = address("token", 0);
    let pairs = || senders(TOKEN_TRANSFER_GAS).map(|(index, sender)| [sender, address("recipient", index)]);
    let mut state = MemoryState::new();
    erc20::place(&mut state, token, pairs().flatten().map(|holder| (holder, FUNDS)), []);
    let transactions =
        pairs().map(|[sender, recipient]| call(sender, token, erc20::transfer(recipient, AMOUNT)));
    case("gigagas_erc20", transactions.collect(), state)
}

/// Swaps on pseudo-randomly chosen pools, each with its own two tokens. The swaps on one pool form a dependency chain.
fn swaps() -> Case {
    let pool_of = |sender: Address| u64::from(sender[0]) % POOLS;
    let traders: Vec<_> = senders(SWAP_GAS).map(|(_, sender)| sender).collect();
    let mut state = MemoryState::new();
    for pool in 0..POOLS {
        let pool_traders = || traders.iter().copied().filter(|trader| pool_of(*trader) == pool);
        let (token0, token1) = (address("token0", pool), address("token1", pool));
        for token in [token0, token1] {
            erc20::place(&mut state, token, pool_traders().map(|trader| (trader, FUNDS)), []);
        }
        let (address, provider) = (address("pool", pool), address("provider", pool));
        amm::Pool { address, token0, token1, reserve0: FUNDS, reserve1: FUNDS, provider }
            .place(&mut state, pool_traders());
    }
    let transactions = traders.iter().map(|trader| {
        let zero_for_one = trader[1] < 0x80;
        call(*trader, address("pool", pool_of(*trader)), amm::swap(zero_for_one, AMOUNT, U256::ONE))
    });
    case("gigagas_swaps", transactions.collect(), state)
}

/// Addresses are hashes, as on a real chain, so that they are not generated in sorted order.
fn address(role: &str, index: u64) -> Address {
    Address::from_word(keccak256(format!("{role} {index}")))
}

/// Enough numbered senders to fill a block with transactions that use at least `gas` each.
fn senders(gas: u64) -> impl Iterator<Item = (u64, Address)> {
    (0..BLOCK_GAS.div_ceil(gas)).map(|index| (index, address("sender", index)))
}

fn call(caller: Address, callee: Address, data: Bytes) -> TxEnv {
    let kind = TxKind::Call(callee);
    TxEnv {
        caller,
        kind,
        data,
        gas_limit: CALL_GAS_LIMIT,
        gas_price: 1,
        chain_id: Some(1),
        ..TxEnv::default()
    }
}

/// Funds the senders and ends the block with the transaction that reaches 1 Ggas.
fn case(name: &str, transactions: Vec<TxEnv>, mut state: MemoryState) -> Case {
    transactions.iter().for_each(|tx| state.insert_balance(tx.caller, FUNDS));
    let env = BlockEnv { beneficiary: address("beneficiary", 0), ..BlockEnv::default() };
    let mut block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions };
    let output = Executor::serial().with_reports(false).execute(&block, &state).expect("a valid block");
    assert!(output.receipts.iter().all(|receipt| receipt.success), "{name}: a transaction reverted");
    let last = output.receipts.iter().position(|receipt| receipt.cumulative_gas_used >= BLOCK_GAS);
    block.transactions.truncate(last.expect("enough transactions for 1 Ggas") + 1);
    Case { name: name.to_owned(), block, state }
}
