//! Wrong access lists are detected, and the error names the wrong entry.

use alloy_eip7928::{
    AccountChanges, BalanceChange, BlockAccessIndex, NonceChange, SlotChanges, StorageChange,
};
use alloy_primitives::hex;
use alloy_rlp::Decodable;
use parallel_evm::{
    Address, B256, Block, BlockAccessList, BlockEnv, BlockOutput, Bytecode, Bytes, ExecuteError, Executor,
    ListEntry, ListFault, ListPart, ListValues, MemoryState, SpecId, TxEnv, TxKind, U256, access_list,
    contracts::erc20,
};
use std::num::NonZeroUsize;

const TOKEN: Address = Address::repeat_byte(0x70);

fn user(number: u8) -> Address {
    Address::repeat_byte(number)
}

/// Users one to eight pay the next one some tokens.
fn block() -> (Block, MemoryState) {
    let mut state = MemoryState::new();
    (1..9).for_each(|number| state.insert_balance(user(number), U256::from(10).pow(U256::from(18))));
    erc20::place(&mut state, TOKEN, (1..9).map(|number| (user(number), U256::from(100))), []);
    let transactions = (1..9).map(|number| TxEnv {
        caller: user(number),
        kind: TxKind::Call(TOKEN),
        data: erc20::transfer(user(number % 8 + 1), U256::from(7 + u64::from(number))),
        gas_limit: 100_000,
        gas_price: 3,
        chain_id: Some(1),
        ..TxEnv::default()
    });
    let env = BlockEnv { beneficiary: user(0xfe), ..BlockEnv::default() };
    (Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: transactions.collect() }, state)
}

/// The fault that a change to the list causes.
fn fault(change: impl Fn(&mut Vec<AccountChanges>)) -> (Option<usize>, ListFault) {
    let (block, state) = block();
    let list = access_list(&block, &state).unwrap();
    let mut accounts = Vec::<AccountChanges>::decode(&mut &list[..]).unwrap();
    change(&mut accounts);
    let changed = alloy_rlp::encode(&accounts);
    assert_ne!(changed, list, "nothing was changed");
    let list = match BlockAccessList::decode(&changed) {
        Ok(list) => list,
        Err(fault) => return (None, fault),
    };
    let outcomes = [1, 2, 4].map(|threads| {
        let executor = Executor::parallel(NonZeroUsize::new(threads).unwrap()).with_reports(threads == 2);
        let executor = executor.with_small_blocks_serial(false);
        executor.announce(&block);
        match executor.execute_listed(&block, &state, &list) {
            Err(ExecuteError::AccessList { index, fault }) => (index, *fault),
            other => panic!("{other:?}"),
        }
    });
    assert!(outcomes.iter().all(|outcome| *outcome == outcomes[0]), "{outcomes:?}");
    outcomes[0].clone()
}

fn changes_of(accounts: &mut [AccountChanges], address: Address) -> &mut AccountChanges {
    accounts.iter_mut().find(|account| account.address == address).expect("it is listed")
}

fn entry(address: Address, part: ListPart) -> ListEntry {
    ListEntry { address, part }
}

#[test]
fn a_right_list_is_accepted() {
    let (block, state) = block();
    let list = BlockAccessList::decode(&access_list(&block, &state).unwrap()).unwrap();
    let serial = Executor::serial().execute(&block, &state).unwrap();
    assert!(Executor::serial().execute_listed(&block, &state, &list).unwrap().same_results(&serial));
    let empty = Block { transactions: Vec::new(), ..block };
    let none = BlockAccessList::decode(&access_list(&empty, &state).unwrap()).unwrap();
    assert!(Executor::serial().execute_listed(&empty, &state, &none).unwrap().receipts.is_empty());
}

#[test]
fn what_a_reverted_creation_looked_at_is_listed_and_checked() {
    let (mut block, state) = block();
    // Writes slot 6 and reverts.
    let data = vec![0x60, 1, 0x60, 6, 0x55, 0x5f, 0x5f, 0xfd].into();
    block.transactions[0] = TxEnv { kind: TxKind::Create, data, ..block.transactions[0].clone() };
    let serial = Executor::serial().execute(&block, &state).unwrap();
    assert!(!serial.receipts[0].success);
    let listed = |list: &[u8]| {
        Executor::serial().execute_listed(&block, &state, &BlockAccessList::decode(list).unwrap())
    };
    let list = access_list(&block, &state).unwrap();
    assert!(listed(&list).unwrap().same_results(&serial));
    let address = user(1).create(0);
    let mut accounts = Vec::<AccountChanges>::decode(&mut &list[..]).unwrap();
    accounts.iter_mut().find(|account| account.address == address).unwrap().storage_reads.clear();
    let fault = ListFault::Missing(entry(address, ListPart::Slot(U256::from(6)))).into();
    assert_eq!(
        listed(&alloy_rlp::encode(&accounts)).unwrap_err(),
        ExecuteError::AccessList { index: Some(0), fault }
    );
}

#[test]
fn what_a_new_contract_looks_at_is_listed_and_checked() {
    let mut state = MemoryState::new();
    state.insert_balance(user(1), U256::from(10).pow(U256::from(18)));
    // Reads slot 5, writes slot 6, reads it again, and leaves no code.
    let code = [0x60, 5, 0x54, 0x50, 0x60, 1, 0x60, 6, 0x55, 0x60, 6, 0x54, 0x50, 0x00];
    let transaction = TxEnv {
        caller: user(1),
        kind: TxKind::Create,
        data: code.to_vec().into(),
        gas_limit: 200_000,
        gas_price: 1,
        chain_id: Some(1),
        ..TxEnv::default()
    };
    let env = BlockEnv { beneficiary: user(0xfe), ..BlockEnv::default() };
    let block = Block { spec: SpecId::OSAKA, chain_id: 1, env, transactions: vec![transaction] };
    let serial = Executor::serial().execute(&block, &state).unwrap();
    assert!(serial.receipts[0].success);
    let list = access_list(&block, &state).unwrap();
    let right = BlockAccessList::decode(&list).unwrap();
    assert!(Executor::serial().execute_listed(&block, &state, &right).unwrap().same_results(&serial));
    let mut accounts = Vec::<AccountChanges>::decode(&mut &list[..]).unwrap();
    let new = accounts.iter_mut().find(|account| !account.storage_changes.is_empty()).expect("it is listed");
    assert_eq!(std::mem::take(&mut new.storage_reads), [U256::from(5)]);
    let address = new.address;
    let wrong = BlockAccessList::decode(&alloy_rlp::encode(&accounts)).unwrap();
    let error = Executor::serial().execute_listed(&block, &state, &wrong).unwrap_err();
    let fault = ListFault::Missing(entry(address, ListPart::Slot(U256::from(5))));
    assert_eq!(error, ExecuteError::AccessList { index: Some(0), fault: fault.into() });
}

#[test]
fn what_is_missing_is_named() {
    let account = fault(|list| list.retain(|account| account.address != TOKEN));
    assert_eq!(account, (Some(0), ListFault::Missing(entry(TOKEN, ListPart::Account))));
    let balance = fault(|list| changes_of(list, user(3)).balance_changes.clear());
    assert_eq!(balance, (Some(2), ListFault::Missing(entry(user(3), ListPart::Balance))));
    let slot = erc20::balance_slot(user(5));
    let value = fault(|list| changes_of(list, TOKEN).storage_changes.retain(|change| change.slot != slot));
    // The fourth pays the fifth.
    assert_eq!(value, (Some(3), ListFault::Missing(entry(TOKEN, ListPart::Slot(slot)))));
}

#[test]
fn what_nobody_did_is_named() {
    let nobody = user(0x99);
    let account = fault(|list| {
        let at = list.partition_point(|account| account.address < nobody);
        list.insert(at, AccountChanges::new(nobody));
    });
    assert_eq!(account, (None, ListFault::Surplus(entry(nobody, ListPart::Account))));
    let slot = U256::from(77);
    let read = fault(|list| {
        let reads = &mut changes_of(list, TOKEN).storage_reads;
        reads.push(slot);
        reads.sort_unstable();
    });
    assert_eq!(read, (None, ListFault::Surplus(entry(TOKEN, ListPart::Slot(slot)))));
    let written = fault(|list| {
        let changes = &mut changes_of(list, TOKEN).storage_changes;
        let change = StorageChange::new(BlockAccessIndex::new(4), U256::ONE);
        changes.push(SlotChanges::new(slot, vec![change]));
        changes.sort_unstable_by_key(|change| change.slot);
    });
    assert_eq!(written, (Some(3), ListFault::Surplus(entry(TOKEN, ListPart::Slot(slot)))));
    let nonce = fault(|list| {
        let change = NonceChange::new(BlockAccessIndex::new(7), 9);
        changes_of(list, user(2)).nonce_changes.push(change);
    });
    assert_eq!(nonce, (Some(6), ListFault::Surplus(entry(user(2), ListPart::Nonce))));
}

#[test]
fn a_wrong_value_is_named_with_the_right_one() {
    let slot = erc20::balance_slot(user(2));
    let (index, fault) = fault(|list| {
        let changes = &mut changes_of(list, TOKEN).storage_changes;
        let change = changes.iter_mut().find(|change| change.slot == slot).unwrap();
        change.changes[0].new_value += U256::ONE;
    });
    let actual = U256::from(108);
    let values = ListValues { listed: actual + U256::ONE, found: actual }.into();
    let wrong = ListFault::Wrong { entry: entry(TOKEN, ListPart::Slot(slot)), values };
    assert_eq!((index, fault.clone()), (Some(0), wrong));
    assert!(fault.to_string().contains("0x6d") && fault.to_string().contains("0x6c"), "{fault}");
}

#[test]
fn what_no_list_may_hold_is_refused() {
    let order = fault(|list| list.reverse());
    assert!(matches!(order, (None, ListFault::Order(_))), "{order:?}");
    let twice = fault(|list| {
        let again = list[0].clone();
        list.insert(0, again);
    });
    assert!(matches!(twice, (None, ListFault::Order(_))), "{twice:?}");
    // Index 9 is that of withdrawals.
    for index in [0, 10] {
        let outside = fault(|list| {
            let changes = &mut changes_of(list, user(1)).balance_changes;
            changes.push(BalanceChange::new(BlockAccessIndex::new(index), U256::ONE));
            changes.sort_unstable_by_key(|change| change.block_access_index);
        });
        assert_eq!(outside, (None, ListFault::Outside(entry(user(1), ListPart::Balance))));
    }
    for broken in [&[][..], &[0x80], &[0xc0, 0], &[0xc1], &[0xff; 9], b"not a list"] {
        assert!(matches!(BlockAccessList::decode(broken), Err(ListFault::Encoding(_))), "{broken:?}");
    }
}

/// Calls in the life of a contract that a factory can create again: `w` counts in its slot 0, `d` reads that and destroys it, `D`
/// does so without the read, `c` creates it. `t` touches an empty account instead.
fn life(steps: &str) -> (Block, MemoryState, Address) {
    let code = |text: &str| Bytes::from(hex::decode(text.replace(' ', "")).unwrap());
    let runtime = "36600d57 600054600101600055 5b 36601357 00 5b 36600114601e57 600054 5b 33ff";
    let init = format!("6021 80 600b 6000 39 6000 f3 {runtime}");
    let (factory, empty) = (user(0xfa), user(0xee));
    let contract = factory.create2_from_code(B256::ZERO, code(&init));
    let (mut block, mut state) = block();
    state.insert_contract(factory, Bytecode::new_raw(code("366000600037 6000 36 6000 6000 f5")));
    state.insert_contract(contract, Bytecode::new_raw(code(runtime)));
    state.insert_storage(contract, U256::ZERO, U256::from(7));
    state.insert_balance(empty, U256::ZERO);
    block.spec = SpecId::SHANGHAI;
    block.transactions.truncate(steps.len());
    for (tx, step) in block.transactions.iter_mut().zip(steps.chars()) {
        let (to, data) = match step {
            'w' => (contract, ""),
            'D' => (contract, "01"),
            'd' => (contract, "0101"),
            'c' => (factory, init.as_str()),
            _ => (empty, "01"),
        };
        (tx.kind, tx.data) = (TxKind::Call(to), code(data));
    }
    (block, state, contract)
}

fn with_changed_list(steps: &str, change: impl Fn(&mut AccountChanges)) -> Result<BlockOutput, ExecuteError> {
    let (block, state, contract) = life(steps);
    let mut accounts = Vec::<AccountChanges>::decode(&mut &access_list(&block, &state).unwrap()[..]).unwrap();
    change(changes_of(&mut accounts, contract));
    let list = BlockAccessList::decode(&alloy_rlp::encode(&accounts)).unwrap();
    Executor::serial().execute_listed(&block, &state, &list)
}

#[test]
fn every_short_life_of_a_contract_is_executed_as_without_a_list() {
    for number in 0..4_usize.pow(5) {
        let steps: String = std::iter::once('w')
            .chain((0..5).map(|at| ['w', 'd', 'D', 'c'][number >> (2 * at) & 3]))
            .collect();
        for steps in [&steps[..], &steps[1..]] {
            let (block, state, _) = life(steps);
            let listed = with_changed_list(steps, |_| {}).unwrap_or_else(|error| panic!("{steps}: {error}"));
            assert!(listed.same_results(&Executor::serial().execute(&block, &state).unwrap()), "{steps}");
        }
    }
    let reborn = with_changed_list("wDcw", |_| {}).unwrap();
    assert_eq!(reborn.state.accounts[&life("").2].storage[&U256::ZERO], U256::ONE);
    let goes_on =
        |account: &mut AccountChanges| account.storage_changes[0].changes[1].new_value = U256::from(9);
    assert!(with_changed_list("wDcw", goes_on).is_err(), "counting on from the first life");
}

#[test]
fn a_destruction_empties_exactly_the_slots_that_it_looked_at() {
    let slot = |key: u64| entry(life("").2, ListPart::Slot(U256::from(key)));
    let rejected = |fault: ListFault| ExecuteError::AccessList { index: Some(0), fault: fault.into() };
    let another = |account: &mut AccountChanges| {
        account.storage_changes.push(SlotChanges { slot: U256::ONE, ..account.storage_changes[0].clone() });
    };
    assert_eq!(with_changed_list("d", another).unwrap_err(), rejected(ListFault::Surplus(slot(1))));
    let only_read =
        |account: &mut AccountChanges| account.storage_reads.push(account.storage_changes.remove(0).slot);
    assert_eq!(with_changed_list("d", only_read).unwrap_err(), rejected(ListFault::Missing(slot(0))));
}

#[test]
fn a_wrong_entry_is_told_though_a_later_transaction_does_what_no_list_tells() {
    // The touch has input, and so is executed first.
    let error =
        with_changed_list("wt", |account| account.storage_changes[0].changes[0].new_value = U256::MAX);
    assert!(matches!(error, Err(ExecuteError::AccessList { index: Some(0), .. })), "{error:?}");
}

/// With and without reports: only without are transfers executed without an EVM.
fn assert_as_without_a_list(block: &Block, state: &MemoryState) {
    let list = BlockAccessList::decode(&access_list(block, state).unwrap()).unwrap();
    for executor in [true, false].map(|reports| Executor::serial().with_reports(reports)) {
        let listed = executor.execute_listed(block, state, &list).unwrap();
        assert!(listed.same_results(&executor.execute(block, state).unwrap()));
    }
}

#[test]
fn a_transfer_to_a_destroyed_contract_empties_no_slots() {
    let (mut block, state, _) = life("dw");
    block.transactions[1].value = U256::from(5);
    assert_as_without_a_list(&block, &state);
}

#[test]
fn a_new_contract_does_not_find_the_storage_that_its_address_had() {
    let (block, mut state, contract) = life("cw");
    state.insert_account(contract, revm::state::AccountInfo::from_balance(U256::ONE));
    state.insert_storage(contract, U256::ZERO, U256::from(7));
    assert_as_without_a_list(&block, &state);
}

#[test]
fn a_fee_of_nothing_touches_the_beneficiary() {
    let (mut block, mut state) = block();
    block.transactions.iter_mut().for_each(|tx| tx.gas_price = 0);
    let mut accounts = Vec::<AccountChanges>::decode(&mut &access_list(&block, &state).unwrap()[..]).unwrap();
    accounts.retain(|account| account.address != user(0xfe));
    let list = BlockAccessList::decode(&alloy_rlp::encode(&accounts)).unwrap();
    let fault = ListFault::Missing(entry(user(0xfe), ListPart::Account)).into();
    let error = Executor::serial().execute_listed(&block, &state, &list).err();
    assert_eq!(error, Some(ExecuteError::AccessList { index: Some(0), fault }));
    // An empty one vanishes.
    state.insert_balance(user(0xfe), U256::ZERO);
    assert_as_without_a_list(&block, &state);
}

#[test]
fn a_second_life_within_one_transaction_cannot_be_left_out() {
    // Created with a balance, the contract reads slot 0 and destroys itself at once; otherwise it writes there, and a call destroys it.
    let init =
        hex::decode("476016576007600055 6133ff6000526002601ef3 0000 5b60005433ff".replace(' ', "")).unwrap();
    let (mut block, state, _) = life("cwwc");
    let contract = user(0xfa).create2_from_code(B256::ZERO, &init);
    for at in [0, 3] {
        block.transactions[at].data = init.clone().into();
    }
    for at in [1, 2] {
        (block.transactions[at].kind, block.transactions[at].value) = (TxKind::Call(contract), U256::ONE);
    }
    assert_as_without_a_list(&block, &state);
    let mut accounts = Vec::<AccountChanges>::decode(&mut &access_list(&block, &state).unwrap()[..]).unwrap();
    let last = changes_of(&mut accounts, contract).storage_changes[0].changes.pop();
    assert_eq!(last, Some(StorageChange::new(BlockAccessIndex::new(4), U256::ZERO)));
    let list = BlockAccessList::decode(&alloy_rlp::encode(&accounts)).unwrap();
    assert!(Executor::serial().execute_listed(&block, &state, &list).is_err());
}

#[test]
fn of_several_wrong_entries_the_least_is_named() {
    // The order of a transaction's effects differs from run to run.
    for _ in 0..20 {
        let reported = fault(|accounts| {
            changes_of(accounts, user(1)).nonce_changes.clear();
            let slots = changes_of(accounts, TOKEN).storage_changes.iter_mut();
            slots.for_each(|slot| slot.changes[0].new_value += U256::ONE);
        });
        assert_eq!(reported, (Some(0), ListFault::Missing(entry(user(1), ListPart::Nonce))));
    }
}

#[test]
fn a_listed_balance_that_the_next_fee_overflows_is_named() {
    let (mut block, state) = block();
    // Transfers are executed last.
    (block.transactions[0].kind, block.transactions[0].data) = (TxKind::Call(user(2)), Bytes::new());
    let mut accounts = Vec::<AccountChanges>::decode(&mut &access_list(&block, &state).unwrap()[..]).unwrap();
    changes_of(&mut accounts, user(0xfe)).balance_changes[0].post_balance = U256::MAX;
    let list = BlockAccessList::decode(&alloy_rlp::encode(&accounts)).unwrap();
    let values = ListValues { listed: U256::MAX, found: U256::from(63_000) }.into();
    let fault = ListFault::Wrong { entry: entry(user(0xfe), ListPart::Balance), values }.into();
    let error = Executor::serial().execute_listed(&block, &state, &list).err();
    assert_eq!(error, Some(ExecuteError::AccessList { index: Some(0), fault }));
}

#[test]
fn code_from_before_london_that_looks_like_a_delegation_is_none() {
    let init = hex::decode(format!("76ef0100{:x}60005260176009f3", user(0x33))).unwrap();
    let (mut block, state, _) = life("cw");
    block.spec = SpecId::BERLIN;
    block.transactions[1].kind = TxKind::Call(user(0xfa).create2_from_code(B256::ZERO, &init));
    block.transactions[0].data = init.into();
    assert_as_without_a_list(&block, &state);
}

#[test]
fn the_state_may_lack_code_that_nobody_needs() {
    let (block, mut state, contract) = life("w");
    let asks_for_balance = hex::decode(format!("73{:x}31", user(0x33))).unwrap();
    state.insert_contract(contract, Bytecode::new_raw(asks_for_balance.into()));
    let code_hash = B256::repeat_byte(1);
    state
        .insert_account(user(0x33), revm::state::AccountInfo { code_hash, code: None, ..Default::default() });
    assert_as_without_a_list(&block, &state);
}
