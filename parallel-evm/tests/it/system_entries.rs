//! Access lists as nodes make them, with the entries of system calls and withdrawals (EIP-7928).

use alloy_eip7928::{
    AccountChanges, BalanceChange, BlockAccessIndex, NonceChange, SlotChanges, StorageChange,
};
use alloy_primitives::{address, hex, keccak256};
use alloy_rlp::Decodable;
use parallel_evm::{
    Address, B256, Block, BlockAccessList, BlockOutput, Bytes, ExecuteError, Executor, ListEntry, ListFault,
    ListPart, MemoryState, TxKind, U256, access_list,
    evm_block::{self, LoadedBlock},
};
use serde_json::{Value, json};
use std::num::NonZeroUsize;

const BEACON_ROOTS: Address = address!("0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02");
const BLOCK_HASHES: Address = address!("0x0000F90827F1C53a10cb7A02335B175320002935");
const REQUESTS: Address = address!("0x00000961Ef480Eb55e80D19ad83579A64c007002");
const SENDER: Address = Address::repeat_byte(0xa0);
const VALIDATOR: Address = Address::repeat_byte(0xb0);
const STRANGER: Address = Address::repeat_byte(0xc0);
const EMPTY: Address = Address::repeat_byte(0xee);
/// The index after the three transactions.
const AFTER: u64 = 4;
const ROOT: u64 = 0x42;

/// A block whose transactions read a beacon root, queue a request and pay a stranger.
fn file() -> Value {
    let call = |nonce: u64, to: Address| {
        json!({ "type": 0, "from": SENDER, "to": to, "nonce": nonce, "gas_limit": 300_000, "value": nonce / 2,
            "input": "0x", "chain_id": 1, "gas_price": 1 })
    };
    json!({
        "schema": "evm-block/1", "chain_id": 1, "source": "made by hand", "spec": "AMSTERDAM",
        "env": { "number": 1, "timestamp": 1, "coinbase": SENDER, "gas_limit": 60_000_000, "base_fee_per_gas": 1,
            "difficulty": 0, "prev_randao": B256::ZERO, "excess_blob_gas": 0, "slot_number": 1 },
        "transactions": [call(0, BEACON_ROOTS), call(1, REQUESTS), call(2, STRANGER)],
        "pre_state": {
            SENDER.to_string(): { "balance": 1_000_000_000 },
            // Returns slot 1.
            BEACON_ROOTS.to_string(): { "nonce": 1, "code": "0x6001545f5260205ff3", "storage": { "0x1": 7 } },
            // Reads slot 0 and sets slot 1.
            REQUESTS.to_string(): { "nonce": 1, "code": "0x5f546001600155" },
        },
        "codes": {}, "expected": {},
    })
}

fn load(file: &Value) -> Result<LoadedBlock, String> {
    evm_block::parse("block.json", file.to_string().as_bytes()).map_err(|error| error.to_string())
}

fn account(list: &mut Vec<AccountChanges>, address: Address) -> &mut AccountChanges {
    let at = list.binary_search_by_key(&address, |account| account.address).unwrap_or_else(|at| {
        list.insert(at, AccountChanges::new(address));
        at
    });
    &mut list[at]
}

fn write(list: &mut Vec<AccountChanges>, address: Address, slot: u64, index: u64, value: u64) {
    let (account, slot) = (account(list, address), U256::from(slot));
    account.storage_reads.retain(|read| *read != slot);
    let slots = &mut account.storage_changes;
    let at = slots.binary_search_by_key(&slot, |changes| changes.slot).unwrap_or_else(|at| {
        slots.insert(at, SlotChanges::new(slot, Vec::new()));
        at
    });
    slots[at].changes.push(StorageChange::new(BlockAccessIndex::new(index), U256::from(value)));
    slots[at].changes.sort_by_key(|change| change.block_access_index);
}

fn credit(list: &mut Vec<AccountChanges>, address: Address, index: u64) {
    let change = BalanceChange::new(BlockAccessIndex::new(index), U256::from(u64::MAX));
    account(list, address).balance_changes.push(change);
}

/// The list of the whole block.
fn node_list(block: &Block, state: &MemoryState) -> Vec<AccountChanges> {
    let mut list = Vec::decode(&mut &access_list(block, state).unwrap()[..]).unwrap();
    write(&mut list, BEACON_ROOTS, 1, 0, ROOT);
    write(&mut list, BEACON_ROOTS, 8_192, 0, 5);
    write(&mut list, BLOCK_HASHES, 0, 0, 6);
    write(&mut list, REQUESTS, 0, AFTER, 1);
    write(&mut list, REQUESTS, 1, AFTER, 0);
    account(&mut list, REQUESTS).storage_reads.push(U256::from(3));
    credit(&mut list, SENDER, AFTER);
    credit(&mut list, VALIDATOR, AFTER);
    // A withdrawal of zero.
    account(&mut list, Address::repeat_byte(0xb1));
    list
}

/// The block as it is, and with a touch of an empty account, which makes the engine fall back to execution without the list.
fn blocks() -> [(Block, MemoryState); 2] {
    let LoadedBlock { block, pre_state: state, .. } = load(&file()).unwrap();
    let (mut touching, mut with_empty) = (block.clone(), state.clone());
    (touching.transactions[2].kind, touching.transactions[2].value) = (TxKind::Call(EMPTY), U256::ZERO);
    with_empty.insert_balance(EMPTY, U256::ZERO);
    [(block, state), (touching, with_empty)]
}

fn execute(
    block: &Block,
    state: &MemoryState,
    list: &Vec<AccountChanges>,
) -> Result<BlockOutput, ExecuteError> {
    let list = BlockAccessList::decode(&alloy_rlp::encode(list)).unwrap();
    let executor = Executor::parallel(NonZeroUsize::new(2).unwrap()).with_small_blocks_serial(false);
    executor.execute_listed(block, state, &list)
}

fn assert_refused(change: impl Fn(&mut Vec<AccountChanges>), expected: &ListFault) {
    for (block, state) in blocks() {
        let mut list = node_list(&block, &state);
        change(&mut list);
        match execute(&block, &state, &list) {
            Err(ExecuteError::AccessList { fault, .. }) => assert_eq!(*fault, *expected),
            other => panic!("{expected}: {other:?}"),
        }
    }
}

fn slot(address: Address, key: u64) -> ListEntry {
    ListEntry { address, part: ListPart::Slot(U256::from(key)) }
}

#[test]
fn transactions_see_pre_execution_writes_and_the_output_has_only_their_changes() {
    for (block, mut state) in blocks() {
        let output = execute(&block, &state, &node_list(&block, &state)).unwrap();
        assert_eq!(U256::from_be_slice(&output.receipts[0].output), U256::from(ROOT));
        state.insert_storage(BEACON_ROOTS, U256::ONE, U256::from(ROOT));
        assert!(output.same_results(&Executor::serial().execute(&block, &state).unwrap()));
    }
}

#[test]
fn what_no_system_call_or_withdrawal_can_change_is_refused() {
    let outside = |address, part| ListFault::Outside(ListEntry { address, part });
    for (address, index) in
        [(STRANGER, 0), (STRANGER, AFTER), (REQUESTS, 0), (BEACON_ROOTS, AFTER), (REQUESTS, 5)]
    {
        assert_refused(|list| write(list, address, 9, index, 1), &ListFault::Outside(slot(address, 9)));
    }
    assert_refused(|list| credit(list, VALIDATOR, AFTER + 1), &outside(VALIDATOR, ListPart::Balance));
    let nonce = NonceChange::new(BlockAccessIndex::new(AFTER), 1);
    assert_refused(
        |list| account(list, VALIDATOR).nonce_changes.push(nonce.clone()),
        &outside(VALIDATOR, ListPart::Nonce),
    );
}

#[test]
fn the_entries_of_transactions_are_still_verified() {
    let read = |list: &mut Vec<_>| account(list, VALIDATOR).storage_reads.push(U256::ONE);
    assert_refused(read, &ListFault::Surplus(slot(VALIDATOR, 1)));
    assert_refused(|list| write(list, REQUESTS, 9, 1, 1), &ListFault::Surplus(slot(REQUESTS, 9)));
    let unread = |list: &mut Vec<_>| drop(account(list, REQUESTS).storage_changes.remove(0));
    assert_refused(unread, &ListFault::Missing(slot(REQUESTS, 0)));
    let unwritten = |list: &mut Vec<_>| _ = account(list, REQUESTS).storage_changes[1].changes.remove(0);
    assert_refused(unwritten, &ListFault::Missing(slot(REQUESTS, 1)));
}

#[test]
fn the_gas_limit_bounds_the_number_of_items() {
    let [(mut block, state), _] = blocks();
    block.env.gas_limit = 2_000_000;
    let mut list = node_list(&block, &state);
    let items: usize = list.iter().map(|a| 1 + a.storage_changes.len() + a.storage_reads.len()).sum();
    account(&mut list, REQUESTS).storage_reads.extend((items..1_000).map(U256::from));
    assert!(execute(&block, &state, &list).is_ok());
    block.env.gas_limit -= 1;
    let fault = ListFault::TooLarge { items: 1_000, limit: 999 }.into();
    assert_eq!(execute(&block, &state, &list).unwrap_err(), ExecuteError::AccessList { index: None, fault });
}

fn file_with(list: Value, hash: B256) -> Value {
    let mut file = file();
    file["block_access_list"] = list;
    file["header"] = json!({ "hash": B256::ZERO, "parentHash": B256::ZERO, "stateRoot": B256::ZERO,
        "transactionsRoot": B256::ZERO, "receiptsRoot": B256::ZERO, "blockAccessListHash": hash });
    file
}

#[test]
fn a_file_holds_its_list_as_rlp_or_json_and_must_have_the_headers_hash() {
    let [(block, state), _] = blocks();
    let encoded = Bytes::from(alloy_rlp::encode(node_list(&block, &state)));
    let objects = serde_json::from_str(&BlockAccessList::decode(&encoded).unwrap().to_json()).unwrap();
    for list in [json!(encoded), objects] {
        let loaded = load(&file_with(list.clone(), keccak256(&encoded))).unwrap();
        assert_eq!(loaded.block_access_list.unwrap().encoded(), &encoded);
        assert_eq!(loaded.pre_state.slot(BEACON_ROOTS, U256::ONE), U256::from(ROOT));
        assert_eq!(loaded.pre_state.account_count(), state.account_count());
        let error = load(&file_with(list, B256::ZERO)).unwrap_err();
        assert!(error.contains("but header.blockAccessListHash is 0x0000"), "{error}");
    }
}

#[test]
fn the_key_names_of_nodes_and_of_fixtures_mean_the_same() {
    let encoded =
        hex::decode(format!("edec94{STRANGER:x}c6c501c3c28002c103c3c20104c3c20205c5c403826000")).unwrap();
    let word = |number: u8| B256::with_last_byte(number);
    let of_node = json!([{ "address": STRANGER, "storageReads": [word(3)],
        "storageChanges": [{ "key": word(1), "changes": [{ "index": "0x0", "value": word(2) }] }],
        "balanceChanges": [{ "index": "0x1", "value": "0x4" }], "nonceChanges": [{ "index": "0x2", "value": "0x5" }],
        "codeChanges": [{ "index": "0x3", "code": "0x6000" }] }]);
    let of_fixture = json!([{ "address": STRANGER, "storageReads": ["0x03"],
        "storageChanges": [{ "slot": "0x01", "slotChanges": [{ "blockAccessIndex": "0x00", "postValue": "0x02" }] }],
        "balanceChanges": [{ "blockAccessIndex": "0x01", "postBalance": "0x04" }],
        "nonceChanges": [{ "blockAccessIndex": "0x02", "postNonce": "0x05" }],
        "codeChanges": [{ "blockAccessIndex": "0x03", "newCode": "0x6000" }] }]);
    for list in [&of_node, &of_fixture] {
        let list = load(&file_with(list.clone(), keccak256(&encoded))).unwrap().block_access_list.unwrap();
        assert_eq!(serde_json::from_str::<Value>(&list.to_json()).unwrap(), of_node);
    }
}

#[test]
fn a_malformed_list_in_a_file_gets_one_message() {
    for (list, message) in [
        (json!(5), "expected RLP in hexadecimal, or a list of accounts"),
        (json!("0xzz"), "not hexadecimal"),
        (json!("0xc1"), "not an access list"),
        (json!([{ "address": SENDER, "storageKeys": [] }]), "account 0: unknown field `storageKeys`"),
        (json!([{ "address": VALIDATOR }, { "address": SENDER }]), "is out of order"),
    ] {
        let error = load(&file_with(list, B256::ZERO)).unwrap_err();
        assert!(error.starts_with("block.json: block_access_list: ") && error.contains(message), "{error}");
    }
}
