//! The same applications in both worlds, and between them.

use super::*;
use parallel_evm::{
    B256,
    contracts::{amm, compute, erc20, openamm, ranges, signatures},
};
use proptest::prelude::*;
use sha2::{Digest, Sha256};
use std::{fs, path::Path};

const USERS: [Address; 3] =
    [Address::repeat_byte(0xa1), Address::repeat_byte(0xa2), Address::repeat_byte(0xa3)];
const TOKENS: [Address; 2] = [Address::repeat_byte(0x70), Address::repeat_byte(0x71)];
const MARKET: Address = Address::repeat_byte(0x72);
const COMPUTER: Address = Address::repeat_byte(0x73);
const SIGNATURES: Address = Address::repeat_byte(0x74);

/// The same contracts and contents; those whose bit is set in `wasm` are programs.
fn chain(wasm: u8) -> Chain {
    let mut state = MemoryState::new();
    for user in USERS {
        state.insert_balance(user, U256::from(10).pow(U256::from(20)));
    }
    for token in TOKENS {
        let funds = USERS.map(|user| (user, U256::from(1_000_000)));
        erc20::place(&mut state, token, funds, [(USERS[0], USERS[1], U256::from(500))]);
    }
    let [token0, token1] = TOKENS;
    let (reserve0, reserve1) = (U256::from(500_000), U256::from(2_000_000));
    let pool = amm::Pool { address: MARKET, token0, token1, reserve0, reserve1, provider: USERS[0] };
    pool.place(&mut state, USERS);
    compute::place(&mut state, COMPUTER);
    signatures::place(&mut state, SIGNATURES);
    let forms: [(Address, fn() -> Bytecode); 5] = [
        (TOKENS[0], programs::erc20),
        (TOKENS[1], programs::erc20),
        (MARKET, programs::amm),
        (COMPUTER, programs::compute),
        (SIGNATURES, programs::signatures),
    ];
    for (bit, (address, code)) in forms.into_iter().enumerate() {
        if wasm >> bit & 1 == 1 {
            state.insert_contract(address, code());
        }
    }
    Chain::new(state)
}

fn any_amount() -> impl Strategy<Value = U256> {
    prop_oneof![
        6 => (0..1_200_000_u64).prop_map(U256::from),
        1 => any::<[u64; 4]>().prop_map(U256::from_limbs),
        1 => Just(U256::MAX),
    ]
}

fn any_call() -> impl Strategy<Value = (Address, Address, Bytes)> {
    let user = || prop::sample::select(USERS.to_vec());
    let token = || prop::sample::select(TOKENS.to_vec());
    let number = |words: [u8; 4], list: Vec<U256>| {
        let mut data = words.to_vec();
        list.iter().for_each(|word| data.extend(word.to_be_bytes::<32>()));
        Bytes::from(data)
    };
    let data = prop_oneof![
        (token(), user(), any_amount()).prop_map(|(to, who, value)| (to, erc20::transfer(who, value))),
        (token(), user(), any_amount()).prop_map(|(to, who, value)| (to, erc20::approve(who, value))),
        (token(), user(), user(), any_amount())
            .prop_map(|(to, from, who, value)| (to, erc20::transfer_from(from, who, value))),
        (token(), user()).prop_map(|(to, who)| (to, erc20::balance_of(who))),
        (any::<bool>(), any_amount(), 0..2_u64)
            .prop_map(|(side, paid, least)| (MARKET, amm::swap(side, paid, U256::from(least)))),
        (any_amount(), any_amount()).prop_map(|(a, b)| (MARKET, amm::add_liquidity(a, b))),
        (0..40_u64, any::<[u8; 32]>()).prop_map(|(n, seed)| (COMPUTER, compute::keccak_loop(n, seed.into()))),
        (0..40_u64, any::<[u64; 4]>())
            .prop_map(|(n, seed)| (COMPUTER, compute::mulmod_loop(n, U256::from_limbs(seed)))),
        (any::<[u8; 32]>(), 26..30_u8, any::<u64>()).prop_map(|(message, v, r)| (
            SIGNATURES,
            signatures::recover(message.into(), v, U256::from(r), U256::from(7))
        )),
        (any::<[u8; 32]>(), any::<[u8; 32]>())
            .prop_map(|(secret, message)| (SIGNATURES, signatures::verify(secret.into(), message.into()))),
        // Whatever a careless caller may send.
        (0..5_usize, any::<[u8; 4]>(), prop::collection::vec(any_amount(), 0..4)).prop_map(
            move |(to, selector, list)| {
                ([TOKENS[0], TOKENS[1], MARKET, COMPUTER, SIGNATURES][to], number(selector, list))
            }
        ),
    ];
    (user(), data).prop_map(|(user, (to, data))| (user, to, data))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]
    #[test]
    fn an_application_does_the_same_in_both_worlds_whoever_it_calls(
        calls in prop::collection::vec(any_call(), 1..12), wasm in 1..32_u8,
    ) {
        let (mut evm, mut both) = (chain(0), chain(wasm));
        for (caller, to, data) in calls {
            let (theirs, ours) = (evm.call(caller, to, data.clone()), both.call(caller, to, data.clone()));
            prop_assert_eq!(ours.success, theirs.success, "{:?} {:?}", ours, theirs);
            prop_assert_eq!(&ours.output, &theirs.output, "{} {}", to, data);
            prop_assert_eq!(&ours.logs, &theirs.logs);
        }
        for address in [TOKENS[0], TOKENS[1], MARKET, COMPUTER, SIGNATURES] {
            for user in USERS.into_iter().chain([MARKET]) {
                for slot in [erc20::balance_slot(user), amm::shares_slot(user), erc20::allowance_slot(USERS[0], user)] {
                    prop_assert_eq!(both.state.slot(address, slot), evm.state.slot(address, slot));
                }
            }
            for slot in (0..6_u64).map(U256::from) {
                prop_assert_eq!(both.state.slot(address, slot), evm.state.slot(address, slot));
            }
        }
    }
}

fn any_pool_call() -> impl Strategy<Value = (usize, Bytes)> {
    let range = || prop::sample::select(vec![(-3, 2), (0, 1), (-6, -1), (2, 2), (1, 1_001)]);
    let amount = |most: u64| (0..most).prop_map(U256::from);
    let data = prop_oneof![
        3 => (any::<bool>(), amount(60_000)).prop_map(|(side, paid)| amm::swap(side, paid, U256::ONE)),
        1 => (any_amount(), any_amount()).prop_map(|(a, b)| amm::add_liquidity(a, b)),
        1 => any_amount().prop_map(openamm::remove_liquidity),
        2 => (range(), amount(4_000_000)).prop_map(|((lower, upper), depth)| ranges::add(lower, upper, depth)),
        2 => (range(), amount(400_000)).prop_map(|((lower, upper), depth)| ranges::remove(lower, upper, depth)),
    ];
    (0..2_usize, data)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]
    #[test]
    fn pools_with_providers_ranges_and_any_fee_do_the_same_in_both_worlds(
        calls in prop::collection::vec(any_pool_call(), 30), points in 1..1_000_u16, has_ranges: bool,
    ) {
        let fee = amm::Fee::from_basis_points(points).unwrap();
        let codes = match has_ranges {
            true => [fee.applied_to(&ranges::runtime_code()), programs::ranges(fee)],
            false => [fee.applied_to(&openamm::runtime_code()), programs::openamm(fee)],
        };
        let [theirs, ours] = codes.map(|code| {
            let mut chain = chain(0);
            if has_ranges {
                ranges::place(&mut chain.state, MARKET, TOKENS, 0);
                chain.state.insert_storage(MARKET, amm::TOTAL_SHARES_SLOT, U256::ZERO);
                assert!(chain.call(USERS[2], MARKET, ranges::add(-100, 100, U256::from(2_000_000))).success);
            }
            chain.state.insert_contract(MARKET, code);
            let receipts = calls.iter().map(|(user, data)| chain.call(USERS[*user], MARKET, data.clone()));
            let results: Vec<_> = receipts.map(|receipt| (receipt.success, receipt.output, receipt.logs)).collect();
            (results, [0, 1, 2, 3, 4, 5, 6_u64].map(|slot| chain.state.slot(MARKET, U256::from(slot))))
        });
        prop_assert_eq!(ours, theirs);
    }
}

#[test]
fn a_one_time_signature_is_valid_for_its_message_only() {
    for wasm in [0, 31] {
        let mut chain = chain(wasm);
        let (secret, message) = (B256::repeat_byte(5), B256::repeat_byte(0x3c));
        let valid = signatures::verify(secret, message);
        let mut forged = valid.to_vec();
        forged[4 + 63] ^= 1;
        let mut answer = |data: Bytes| chain.call(USERS[0], SIGNATURES, data).output;
        assert_eq!(U256::from_be_slice(&answer(valid)), U256::ONE);
        assert_eq!(U256::from_be_slice(&answer(forged.into())), U256::ZERO);
        assert_eq!(chain.state.slot(SIGNATURES, signatures::checked_slot(USERS[0])), U256::from(2));
    }
}

#[test]
fn programs_are_those_whose_hashes_were_taken() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("contracts/wasm");
    let hashes = fs::read_to_string(folder.join("hashes.txt")).unwrap();
    for line in hashes.lines() {
        let (hash, name) = line.split_once("  ").expect("hash, two spaces, name");
        let digest = Sha256::digest(fs::read(folder.join(name)).unwrap());
        let digest_hex: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(digest_hex, hash, "{name}: run contracts/wasm/build");
    }
    let sources = |ending: &str| hashes.lines().filter(|line| line.ends_with(ending)).count();
    assert_eq!((sources(".rs"), sources(".wasm")), (8, 7));
}
