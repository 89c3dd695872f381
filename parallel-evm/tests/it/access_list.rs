//! Block-level access lists, compared byte for byte with EIP-7928 encodings made by hand.

use alloy_rlp::{Encodable, Header};
use parallel_evm::{
    Address, Block, BlockEnv, Bytecode, Bytes, MemoryState, SpecId, TxEnv, TxKind, U256, access_list,
};

fn list(items: &[Vec<u8>]) -> Vec<u8> {
    let inside: Vec<u8> = items.concat();
    let mut out = Vec::new();
    Header { list: true, payload_length: inside.len() }.encode(&mut out);
    out.extend(inside);
    out
}

fn one(value: impl Encodable) -> Vec<u8> {
    alloy_rlp::encode(value)
}

/// Address, slots written, slots read, balances, nonces, codes.
fn account(address: Address, parts: [&[Vec<u8>]; 5]) -> Vec<u8> {
    let mut items = vec![one(address)];
    items.extend(parts.iter().map(|part| list(part)));
    list(&items)
}

#[test]
fn a_transfer_and_a_write_leave_what_they_should() {
    let [payer, payee, counter, miner] = [1, 2, 3, 4].map(Address::repeat_byte);
    let wealth = U256::from(10).pow(U256::from(18));
    let mut state = MemoryState::new();
    state.insert_balance(payer, wealth);
    // Reads slot 7, writes 9 into slot 8.
    let code = [0x60, 0x07, 0x54, 0x50, 0x60, 0x09, 0x60, 0x08, 0x55, 0x00];
    state.insert_contract(counter, Bytecode::new_raw(Bytes::copy_from_slice(&code)));
    let transaction = |nonce, to, value: u64| TxEnv {
        tx_type: 2,
        caller: payer,
        gas_limit: 100_000,
        gas_price: 10,
        gas_priority_fee: Some(3),
        kind: TxKind::Call(to),
        value: U256::from(value),
        nonce,
        chain_id: Some(1),
        ..TxEnv::default()
    };
    let env = BlockEnv { beneficiary: miner, gas_limit: 30_000_000, basefee: 7, ..BlockEnv::default() };
    let transactions = vec![transaction(0, payee, 5), transaction(1, counter, 0)];
    let block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions };
    // A read of a cold slot (2,100), a first write into a cold one (22,100), five pushes and a pop.
    let gas = [21_000_u64, 21_000 + 2_100 + 22_100 + 4 * 3 + 2 - 3];
    let paid = [U256::from(gas[0]) * U256::from(10), U256::from(gas[1]) * U256::from(10)];
    let change = |index: u64, value: U256| list(&[one(index), one(value)]);
    let left = [wealth - paid[0] - U256::from(5), wealth - paid[0] - paid[1] - U256::from(5)];
    let tips = [gas[0] * 3, (gas[0] + gas[1]) * 3].map(U256::from);
    let written = list(&[one(U256::from(8)), list(&[change(2, U256::from(9))])]);
    let expected = list(&[
        account(
            payer,
            [
                &[],
                &[],
                &[change(1, left[0]), change(2, left[1])],
                &[change(1, U256::from(1)), change(2, U256::from(2))],
                &[],
            ],
        ),
        account(payee, [&[], &[], &[change(1, U256::from(5))], &[], &[]]),
        account(counter, [&[written], &[one(U256::from(7))], &[], &[], &[]]),
        account(miner, [&[], &[], &[change(1, tips[0]), change(2, tips[1])], &[], &[]]),
    ]);
    assert_eq!(access_list(&block, &state), Ok(expected));
}

#[test]
fn a_transaction_that_cannot_be_paid_is_named() {
    let env = BlockEnv { gas_limit: 30_000_000, ..BlockEnv::default() };
    let transactions = vec![TxEnv { gas_price: 1, gas_limit: 21_000, chain_id: Some(1), ..TxEnv::default() }];
    let block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions };
    let error = access_list(&block, &MemoryState::new()).expect_err("it has no money");
    assert!(error.to_string().contains("transaction 0"), "{error}");
}
