//! The state that forks cheaply, against a plain map.

use alloy_primitives::KECCAK256_EMPTY;
use parallel_evm::{
    AccountChange, AccountDelta, AccountFields, Address, B256, MemoryState, PreState, StateDelta, U256,
};
use proptest::prelude::*;
use sim_engine::execution::state::WorldState;
use std::sync::Arc;

/// Deltas over 3 accounts and 3 slots: every kind of change, deletion and re-creation included.
fn any_delta() -> impl Strategy<Value = StateDelta> {
    let storage = prop::collection::btree_map(0_u64..3, 0_u64..3, 0..3);
    let account = (0_u8..3, 0_u64..4, any::<bool>(), storage);
    prop::collection::btree_map(0_u8..3, account, 0..3).prop_map(|accounts| {
        let mut delta = StateDelta::default();
        for (index, (kind, number, cleared, storage)) in accounts {
            let fields =
                AccountFields { nonce: number, balance: U256::from(number), code_hash: KECCAK256_EMPTY };
            let info = match kind {
                0 => AccountChange::Unchanged,
                1 => AccountChange::Updated(fields),
                _ => AccountChange::Deleted,
            };
            let deleted = kind == 2;
            let slots = storage.into_iter().map(|(slot, value)| (U256::from(slot), U256::from(value)));
            let change = AccountDelta {
                info,
                storage_cleared: cleared || deleted,
                storage: if deleted { Default::default() } else { slots.collect() },
            };
            delta.accounts.insert(Address::repeat_byte(index), change);
        }
        delta
    })
}

proptest! {
    #[test]
    fn a_forked_state_equals_a_plain_one(deltas in prop::collection::vec(any_delta(), 0..8)) {
        let mut plain = MemoryState::new();
        plain.insert_balance(Address::repeat_byte(0), U256::from(9));
        plain.insert_storage(Address::repeat_byte(0), U256::from(1), U256::from(8));
        plain.insert_storage(Address::repeat_byte(1), U256::from(2), U256::from(8));
        let mut state = WorldState::genesis(Arc::new(plain.clone()), B256::ZERO);
        let mut earlier = Vec::new();
        for delta in &deltas {
            earlier.push((plain.clone(), state.clone()));
            plain.apply(delta);
            state = state.apply(delta, B256::ZERO);
        }
        earlier.push((plain, state));
        // All of them: later changes must not reach into earlier states.
        for (plain, state) in &earlier {
            for account in (0..3).map(Address::repeat_byte) {
                prop_assert_eq!(plain.account(account).unwrap(), state.account(account).unwrap());
                for slot in (0..3).map(U256::from) {
                    prop_assert_eq!(plain.storage(account, slot), state.storage(account, slot));
                }
            }
        }
    }
}
