//! A program that was made with the SDK of Stylus: `contracts/wasm/vault`.

use super::*;
use alloy_primitives::{B256, keccak256};
use parallel_evm::{contracts::erc20, wasm};

const OWNER: Address = Address::repeat_byte(0xa1);
const STRANGER: Address = Address::repeat_byte(0xa2);
const TOKEN: Address = Address::repeat_byte(0x70);
const VAULT: Address = Address::repeat_byte(0x71);
const LABEL: &str = "a label that needs more than one slot of the storage";

fn call(signature: &str, words: &[U256]) -> Bytes {
    let words = words.iter().flat_map(|word| word.to_be_bytes::<32>());
    keccak256(signature)[..4].iter().copied().chain(words).collect()
}

fn word(value: u64) -> U256 {
    U256::from(value)
}

/// The vault and a token, in WASM or not; the vault's constructor has run.
fn chain(token_in_wasm: bool) -> Chain {
    let mut state = MemoryState::new();
    for user in [OWNER, STRANGER] {
        state.insert_balance(user, U256::from(10).pow(U256::from(20)));
    }
    erc20::place(&mut state, TOKEN, [(OWNER, word(1_000))], [(OWNER, VAULT, word(700))]);
    if token_in_wasm {
        state.insert_contract(TOKEN, programs::erc20());
    }
    let module = include_bytes!("../../../contracts/wasm/Vault.wasm");
    state.insert_contract(VAULT, Bytecode::new_raw(wasm::code(module).unwrap()));
    let mut chain = Chain::new(state);
    let text = LABEL.as_bytes().chunks(32).map(|part| {
        let mut padded = [0; 32];
        padded[..part.len()].copy_from_slice(part);
        U256::from_be_bytes(padded)
    });
    let token = U256::from_be_slice(TOKEN.as_slice());
    let arguments: Vec<U256> = [token, word(64), word(LABEL.len() as u64)].into_iter().chain(text).collect();
    let made = chain.call(OWNER, VAULT, call("stylus_constructor()", &arguments));
    assert!(made.success, "{made:?}");
    chain
}

#[test]
fn a_contract_of_the_sdk_does_what_its_source_says() {
    for token_in_wasm in [false, true] {
        let mut chain = chain(token_in_wasm);
        let mut send = |who, data| chain.call(who, VAULT, data);
        let address = U256::from_be_slice(OWNER.as_slice());

        let label = send(STRANGER, call("label()", &[]));
        assert_eq!(&label.output[64..64 + LABEL.len()], LABEL.as_bytes());

        let stored = send(OWNER, call("deposit(uint256)", &[word(600)]));
        assert!(stored.success, "{stored:?}");
        let [moved, deposited] = &stored.logs[..] else { panic!("{:?}", stored.logs) };
        assert_eq!((moved.address, deposited.address), (TOKEN, VAULT));
        assert_eq!(deposited.topics()[0], keccak256("Deposited(address,uint256)"));
        assert_eq!(deposited.topics()[1], B256::from(address));
        assert_eq!(U256::from_be_slice(&deposited.data.data), word(600));

        // The allowance is used up: the token reverts, and the vault reports the refusal.
        let refused = send(OWNER, call("deposit(uint256)", &[word(101)]));
        assert!(!refused.success && refused.logs.is_empty());
        assert_eq!(refused.output, call("Refused()", &[]));

        let too_little = send(STRANGER, call("withdraw(uint256)", &[word(1)]));
        assert!(!too_little.success);
        assert_eq!(too_little.output, call("TooLittle(uint256,uint256)", &[word(0), word(1)]));

        assert!(send(OWNER, call("withdraw(uint256)", &[word(250)])).success);
        for (question, answer) in [
            (call("keptBy(address)", &[address]), 350),
            (call("total()", &[]), 350),
            (call("held()", &[]), 350),
        ] {
            assert_eq!(U256::from_be_slice(&send(STRANGER, question).output), word(answer));
        }
        let again = send(OWNER, call("stylus_constructor()", &[address, word(64), word(0)]));
        assert!(!again.success, "a constructor runs once");
        assert!(!send(OWNER, call("nothing()", &[])).success, "there is no such function");
        assert_eq!(chain.state.slot(TOKEN, erc20::balance_slot(OWNER)), word(650));
    }
}
