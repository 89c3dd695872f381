//! A block has one access list: with it the results are the serial ones, and any other is refused.

use super::{
    jitter::Jitter,
    parallel,
    random::{Draws, RandomBlock},
};
use alloy_eip7928::{AccountChanges, BlockAccessIndex, NonceChange};
use alloy_rlp::Decodable;
use parallel_evm::{BlockAccessList, BlockOutput, ExecuteError, U256, access_list};

pub fn compare(seed: u64, random: &RandomBlock, serial: &BlockOutput) {
    let right = access_list(&random.block, &random.state).expect("a valid block");
    let list = BlockAccessList::decode(&right).expect("as it was encoded");
    // Without reports transfers are executed without an EVM.
    for (threads, reports) in [(1, true), (1, false), (3, seed.is_multiple_of(2))] {
        let state = Jitter::new(&random.state, seed);
        let output = parallel(threads).with_reports(reports).execute_listed(&random.block, &state, &list);
        let output = output.unwrap_or_else(|error| panic!("block {seed}, listed: {error}"));
        assert_eq!(serial.receipts, output.receipts, "block {seed}, listed");
        assert_eq!(serial.state, output.state, "block {seed}, listed");
        if reports {
            assert_eq!(serial.transactions, output.transactions, "block {seed}, listed");
        }
    }
    let mut draws = Draws::new(seed);
    for changes in [1, 1, 1, 1, 12] {
        let mut accounts = Vec::<AccountChanges>::decode(&mut &right[..]).unwrap();
        (0..changes).for_each(|_| change(&mut accounts, serial.receipts.len(), &mut draws));
        let wrong = alloy_rlp::encode(&accounts);
        let Some(list) = BlockAccessList::decode(&wrong).ok().filter(|_| wrong != right) else { continue };
        let [one, other] = [parallel(1), parallel(3).with_reports(false)]
            .map(|executor| executor.execute_listed(&random.block, &random.state, &list).err());
        assert!(matches!(one, Some(ExecuteError::AccessList { .. })), "block {seed}, a wrong list: {one:?}");
        assert_eq!(one, other, "block {seed}, a wrong list");
    }
}

/// Removes, adds or alters an entry; sometimes there is none of the chosen kind.
fn change(accounts: &mut Vec<AccountChanges>, transactions: usize, draws: &mut Draws) {
    fn take<T>(entries: &mut Vec<T>, draw: usize) -> Option<T> {
        draw.checked_rem(entries.len()).map(|at| entries.remove(at))
    }
    let [which, kind, draw] = [(); 3].map(|()| draws.next() as usize);
    let Some(which) = which.checked_rem(accounts.len()) else { return };
    let account = &mut accounts[which];
    match kind % 12 {
        0 => _ = take(&mut account.storage_reads, draw),
        1 => _ = take(&mut account.balance_changes, draw),
        2 => _ = take(&mut account.nonce_changes, draw),
        3 => _ = take(&mut account.code_changes, draw),
        4 => account.storage_reads.extend(take(&mut account.storage_changes, draw).map(|slot| slot.slot)),
        5 => account.storage_reads.push(U256::from(draw % 8)),
        6 => account.storage_changes.iter_mut().for_each(|slot| slot.changes[0].new_value ^= U256::ONE),
        7 => account.balance_changes.iter_mut().for_each(|change| change.post_balance ^= U256::ONE),
        8 => {
            let by = BlockAccessIndex::new((1 + draw % transactions) as u64);
            account.nonce_changes.push(NonceChange::new(by, 1));
        }
        9 => account
            .balance_changes
            .iter_mut()
            .for_each(|change| change.post_balance = draws.pick(&[U256::ZERO, U256::MAX])),
        10 => {
            account.nonce_changes.iter_mut().for_each(|change| change.new_nonce = draws.pick(&[0, u64::MAX]))
        }
        _ => return drop(accounts.remove(which)),
    }
    account.storage_reads.sort_unstable();
}
