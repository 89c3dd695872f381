//! Signature checks (`contracts/Signatures.sol`): much input, some computation, no conflicts between callers.

use super::abi::{call, mapping_slot, word};
use crate::MemoryState;
use revm::{
    primitives::{Address, B256, Bytes, U256, keccak256},
    state::Bytecode,
};

/// Selector of `recover(bytes32,uint8,bytes32,bytes32)`.
pub const RECOVER: [u8; 4] = [0xc2, 0xbf, 0x17, 0xb0];
/// Selector of `verify(bytes32,bytes32,bytes32[67])`.
pub const VERIFY: [u8; 4] = [0x53, 0xb8, 0xc9, 0xea];

/// Hash chains of a one-time signature: 64 for the message's nibbles, 3 for their checksum.
const CHAINS: usize = 67;
/// Steps of a chain.
const STEPS: usize = 15;

/// The deployed code.
pub fn runtime_code() -> Bytecode {
    super::runtime(include_str!("../../contracts/Signatures.runtime.hex"))
}

/// The input of a creating transaction.
pub fn init_code() -> Bytes {
    super::init(include_str!("../../contracts/Signatures.init.hex"), &[])
}

/// Input of `recover`: recovers a message's signer with the precompile.
pub fn recover(message: B256, v: u8, r: U256, s: U256) -> Bytes {
    call(RECOVER, &[message.into(), U256::from(v), r, s])
}

/// Input of `verify`, with a valid one-time signature of the message under `secret`.
pub fn verify(secret: B256, message: B256) -> Bytes {
    let digits = digits(message);
    let links = digits.iter().enumerate().map(|(place, digit)| chain(first(secret, place), *digit));
    let links: Vec<U256> = links.map(Into::into).collect();
    let arguments: [U256; 2] = [key(secret).into(), message.into()];
    call(VERIFY, &[&arguments[..], &links].concat())
}

/// The public key for `secret`.
pub fn key(secret: B256) -> B256 {
    let ends: Vec<u8> = (0..CHAINS).flat_map(|place| chain(first(secret, place), STEPS).0).collect();
    keccak256(ends)
}

/// Where the number of a caller's checks is stored.
pub fn checked_slot(caller: Address) -> U256 {
    mapping_slot(word(caller), U256::ZERO)
}

/// Places the contract.
pub fn place(state: &mut MemoryState, address: Address) {
    state.insert_contract(address, runtime_code());
}

fn first(secret: B256, place: usize) -> B256 {
    keccak256([secret, B256::from(U256::from(place))].concat())
}

fn chain(link: B256, steps: usize) -> B256 {
    (0..steps).fold(link, |link, _| keccak256(link))
}

fn digits(message: B256) -> [usize; CHAINS] {
    let mut digits = [0; CHAINS];
    for (place, digit) in digits[..64].iter_mut().enumerate() {
        *digit = usize::from(message[place / 2] >> (4 - place % 2 * 4) & 15);
    }
    let lacking: usize = digits[..64].iter().map(|digit| STEPS - digit).sum();
    for (place, digit) in digits[64..].iter_mut().enumerate() {
        *digit = lacking >> (8 - 4 * place) & 15;
    }
    digits
}
