//! The cheatcodes of Foundry that generator contracts can use. They only record delegations, and reach no file, process or network.
//!
//! **Source** the interface `Vm` of forge-std. Signatures are deterministic (RFC 6979) and have a low `s`, as Foundry's do.

use super::users::{UserAccounts, address_of};
use alloy_dyn_abi::DynSolValue;
use alloy_eips::eip7702::Authorization;
use alloy_primitives::{I256, hex, keccak256};
use k256::ecdsa::signature::hazmat::PrehashSigner;
use k256::ecdsa::{RecoveryId, Signature, SigningKey, VerifyingKey};
use parallel_evm::{Address, B256, Bytes, HostContract, PreState, U256};
use sim_model::kernel::sorted::SortedMap;
use sim_model::workload::application::cheats::ADDRESS;
use std::cell::{Cell, RefCell};
use std::sync::LazyLock;

/// The revert data of `vm.assume(false)`.
pub(super) const REJECTED: &[u8] = b"FOUNDRY::ASSUME";

/// The supported cheatcodes, and common others, so that an error can name them.
const SIGNATURES: [&str; 53] = [
    "addr(uint256)",
    "sign(uint256,bytes32)",
    "sign(address,bytes32)",
    "signCompact(uint256,bytes32)",
    "signCompact(address,bytes32)",
    "toString(uint256)",
    "toString(int256)",
    "toString(address)",
    "toString(bytes32)",
    "toString(bool)",
    "assertEq(address,address)",
    "assertEq(bytes32,bytes32)",
    "randomUint(uint256,uint256)",
    "signP256(uint256,bytes32)",
    "publicKeyP256(uint256)",
    "signDelegation(address,uint256)",
    "attachDelegation((uint8,bytes32,bytes32,uint64,address))",
    "signAndAttachDelegation(address,uint256)",
    "signDelegation(address,uint256,uint64)",
    "signDelegation(address,uint256,bool)",
    "attachDelegation((uint8,bytes32,bytes32,uint64,address),bool)",
    "signAndAttachDelegation(address,uint256,uint64)",
    "signAndAttachDelegation(address,uint256,bool)",
    "assume(bool)",
    "label(address,string)",
    "prank(address)",
    "prank(address,address)",
    "startPrank(address)",
    "startPrank(address,address)",
    "stopPrank()",
    "deal(address,uint256)",
    "warp(uint256)",
    "roll(uint256)",
    "load(address,bytes32)",
    "store(address,bytes32,bytes32)",
    "etch(address,bytes)",
    "record()",
    "assertTrue(bool)",
    "assertEq(uint256,uint256)",
    "computeCreateAddress(address,uint256)",
    "computeCreate2Address(bytes32,bytes32,address)",
    "getCode(string)",
    "expectRevert()",
    "createWallet(string)",
    "deriveKey(string,uint32)",
    "randomUint()",
    "ffi(string[])",
    "readFile(string)",
    "writeFile(string,string)",
    "envUint(string)",
    "envAddress(string)",
    "envString(string)",
    "createSelectFork(string)",
];

/// The contract at [`ADDRESS`].
pub(super) struct Cheatcodes<'a> {
    accounts: &'a UserAccounts,
    /// The state before the transaction.
    state: &'a dyn PreState,
    chain_id: u64,
    random: Cell<B256>,
    /// Each account whose authorisation was attached, and the contract that it is delegated to.
    pub attached: RefCell<Vec<(Address, Address)>>,
}

impl<'a> Cheatcodes<'a> {
    pub fn new(accounts: &'a UserAccounts, state: &'a dyn PreState, chain_id: u64, seed: u64) -> Self {
        Self {
            accounts,
            state,
            chain_id,
            random: Cell::new(U256::from(seed).into()),
            attached: RefCell::default(),
        }
    }

    /// What an account signs to be delegated (EIP-7702). The chain id 0 holds on every chain.
    fn authorisation(&self, to: B256, nonce: B256, is_for_any_chain: bool) -> B256 {
        let (chain_id, nonce) =
            (if is_for_any_chain { 0 } else { self.chain_id }, U256::from_be_bytes(nonce.0).saturating_to());
        Authorization { chain_id: U256::from(chain_id), address: Address::from_word(to), nonce }
            .signature_hash()
    }

    fn nonce(&self, key: &VerifyingKey) -> Result<B256, Bytes> {
        let account =
            self.state.account(address_of(key.as_affine())).map_err(|failure| error(failure.to_string()))?;
        Ok(U256::from(account.map_or(0, |info| info.nonce)).into())
    }

    /// Takes Foundry's `SignedDelegation`: the parity, `r`, `s`, the nonce and the contract.
    fn attach(&self, [parity, r, s, nonce, to]: [B256; 5], is_for_any_chain: bool) -> Result<(), Bytes> {
        let digest = self.authorisation(to, nonce, is_for_any_chain);
        let signer = Signature::from_scalars(r.0, s.0).and_then(|signature| {
            VerifyingKey::recover_from_prehash(
                &digest[..],
                &signature,
                RecoveryId::new(parity[31] == 1, false),
            )
        });
        let signer = signer.map_err(|_| error("the delegation has an invalid signature".to_owned()))?;
        // A sender's own authorisation is processed after its transaction has incremented the nonce.
        let ahead = U256::from_be_bytes(nonce.0).checked_sub(self.nonce(&signer)?.into());
        if ahead.is_none_or(|ahead| ahead > U256::ONE) {
            return Err(error("the delegation's nonce is not that of its account".to_owned()));
        }
        self.attached.borrow_mut().push((address_of(signer.as_affine()), Address::from_word(to)));
        Ok(())
    }

    fn next_random(&self) -> U256 {
        self.random.set(keccak256(self.random.get()));
        self.random.get().into()
    }
}

/// The revert data of `Error(string)`.
fn error(message: String) -> Bytes {
    [&keccak256("Error(string)")[..4], &DynSolValue::String(message).abi_encode()].concat().into()
}

fn key(word: B256) -> Result<SigningKey, Bytes> {
    let invalid = |_| error("a private key must be above 0 and below the order of secp256k1".to_owned());
    SigningKey::from_slice(word.as_slice()).map_err(invalid)
}

fn p256_key(word: B256) -> Result<p256::ecdsa::SigningKey, Bytes> {
    let invalid = |_| error("a private key must be above 0 and below the order of P-256".to_owned());
    p256::ecdsa::SigningKey::from_slice(word.as_slice()).map_err(invalid)
}

/// The parity, `r` and `s`.
fn sign(private: B256, digest: B256) -> Result<(u8, B256, B256), Bytes> {
    let signed = key(private)?.sign_prehash_recoverable(digest.as_slice());
    let (signature, recovery) = signed.map_err(|failure| error(format!("cannot sign: {failure}")))?;
    let (r, s) = signature.split_bytes();
    Ok((recovery.is_y_odd().into(), B256::from_slice(&r), B256::from_slice(&s)))
}

impl HostContract for Cheatcodes<'_> {
    fn address(&self) -> Address {
        ADDRESS
    }

    fn call(&self, input: &[u8]) -> Result<Bytes, Bytes> {
        static BY_SELECTOR: LazyLock<SortedMap<Vec<u8>, &str>> = LazyLock::new(|| {
            SIGNATURES.map(|signature| (keccak256(signature)[..4].to_vec(), signature)).into()
        });
        let (selector, arguments) = input.split_at(input.len().min(4));
        let word = |n: usize| {
            let bytes = arguments.get(32 * n..32 * (n + 1));
            bytes.map(B256::from_slice).ok_or_else(|| error("a cheatcode lacks an argument".to_owned()))
        };
        let signed = |by: &str| {
            let signer = Address::from_word(word(0)?);
            let unknown = || error(format!("`vm.sign` has no key of {signer}, which is not a user"));
            let private = if by.contains("address") {
                U256::from(self.accounts.key(signer).ok_or_else(unknown)?).into()
            } else {
                word(0)?
            };
            sign(private, word(1)?)
        };
        let text = |text: String| Ok(DynSolValue::String(text).abi_encode().into());
        let words = match BY_SELECTOR.get(selector).copied() {
            Some("addr(uint256)") => vec![address_of(key(word(0)?)?.verifying_key().as_affine()).into_word()],
            Some(by @ ("sign(uint256,bytes32)" | "sign(address,bytes32)")) => {
                let (parity, r, s) = signed(by)?;
                vec![B256::with_last_byte(27 + parity), r, s]
            }
            Some(by @ ("signCompact(uint256,bytes32)" | "signCompact(address,bytes32)")) => {
                // EIP-2098 keeps the parity in the highest bit of `s`.
                let (parity, r, mut s) = signed(by)?;
                s[0] |= parity << 7;
                vec![r, s]
            }
            Some("signP256(uint256,bytes32)") => {
                let signed = p256_key(word(0)?)?.sign_prehash(word(1)?.as_slice());
                let signature: p256::ecdsa::Signature =
                    signed.map_err(|failure| error(format!("cannot sign: {failure}")))?;
                return Ok(signature.normalize_s().unwrap_or(signature).to_bytes().to_vec().into());
            }
            Some("publicKeyP256(uint256)") => {
                let point = p256_key(word(0)?)?.verifying_key().to_encoded_point(false);
                return Ok(Bytes::copy_from_slice(&point.as_bytes()[1..]));
            }
            Some(by) if by.starts_with("sign") && by.contains("Delegation") => {
                let (to, private, is_for_any_chain) =
                    (word(0)?, word(1)?, by.ends_with("bool)") && !word(2)?.is_zero());
                let nonce = if by.ends_with("uint64)") {
                    word(2)?
                } else {
                    self.nonce(key(private)?.verifying_key())?
                };
                let (parity, r, s) = sign(private, self.authorisation(to, nonce, is_for_any_chain))?;
                let signed = [B256::with_last_byte(parity), r, s, nonce, to];
                if by.contains("Attach") {
                    self.attach(signed, is_for_any_chain)?;
                }
                signed.to_vec()
            }
            Some(by) if by.starts_with("attachDelegation") => {
                let signed = [word(0)?, word(1)?, word(2)?, word(3)?, word(4)?];
                self.attach(signed, by.ends_with("bool)") && !word(5)?.is_zero())?;
                Vec::new()
            }
            // forge-std's `bound` logs its result.
            Some("toString(uint256)") => return text(U256::from_be_bytes(word(0)?.0).to_string()),
            Some("toString(int256)") => return text(I256::from_be_bytes(word(0)?.0).to_string()),
            Some("toString(address)") => return text(Address::from_word(word(0)?).to_string()),
            Some("toString(bytes32)") => return text(word(0)?.to_string()),
            Some("toString(bool)") => return text((!word(0)?.is_zero()).to_string()),
            Some("load(address,bytes32)") => {
                let value = self.state.storage(Address::from_word(word(0)?), word(1)?.into());
                vec![value.map_err(|failure| error(failure.to_string()))?.into()]
            }
            Some("randomUint()") => vec![self.next_random().into()],
            Some("randomUint(uint256,uint256)") => {
                let (low, high): (U256, U256) = (word(0)?.into(), word(1)?.into());
                let width = high
                    .checked_sub(low)
                    .ok_or_else(|| error("`vm.randomUint` needs min <= max".to_owned()))?;
                let random = self.next_random();
                vec![(low + random.checked_rem(width.wrapping_add(U256::ONE)).unwrap_or(random)).into()]
            }
            Some("assertTrue(bool)") if word(0)?.is_zero() => {
                return Err(error("`vm.assertTrue` fails".to_owned()));
            }
            Some(by) if by.starts_with("assertEq") && word(0)? != word(1)? => {
                let shown = |word: B256| match U256::from_be_bytes(word.0) {
                    number if by.contains("uint") => number.to_string(),
                    number => format!("{number:#x}"),
                };
                return Err(error(format!(
                    "`vm.assertEq` fails: {} != {}",
                    shown(word(0)?),
                    shown(word(1)?)
                )));
            }
            Some(by) if by.starts_with("assert") => Vec::new(),
            Some("assume(bool)") if word(0)?.is_zero() => return Err(Bytes::from_static(REJECTED)),
            Some("assume(bool)" | "label(address,string)") => Vec::new(),
            other => {
                let name = other.map_or_else(|| hex::encode_prefixed(selector), str::to_owned);
                let advice = match ["deal", "store", "etch", "warp", "roll"]
                    .iter()
                    .any(|prefix| name.starts_with(prefix))
                {
                    true => "a step of `setup` can call it",
                    false => {
                        "there are addr, sign, signCompact, signP256, publicKeyP256, signDelegation, attachDelegation, signAndAttachDelegation, assume, \
                         load, randomUint, assertEq, assertTrue, label and toString"
                    }
                };
                return Err(error(format!("the cheatcode `{name}` is not supported; {advice}")));
            }
        };
        Ok(words.iter().flat_map(|word| word.0).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloy_primitives::{address, b256};

    fn call_of(cheatcodes: &Cheatcodes<'_>, signature: &str, words: &[B256]) -> Result<Bytes, Bytes> {
        cheatcodes.call(&[&keccak256(signature)[..4], &words.concat()[..]].concat())
    }

    fn call(signature: &str, words: &[B256]) -> Result<Bytes, Bytes> {
        call_of(
            &Cheatcodes::new(&UserAccounts::with_keys(70), &parallel_evm::MemoryState::new(), 1, 1),
            signature,
            words,
        )
    }

    /// RFC 6979, A.2.5, with SHA-256 and the message "test". Its `s` is low.
    #[test]
    fn a_published_signature_on_p256_is_reproduced() {
        let key = b256!("0xc9afa9d845ba75166b5c215767b1d6934e50c3db36e89b127b8a622b120f6721");
        let digest = b256!("0x9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08");
        let signature = [
            b256!("0xf1abb023518351cd71d881567b1ea663ed3efcf6c5132b354f28d3b0b7d38367"),
            b256!("0x019f4113742a2b14bd25926b49c649155f267e60d3814b4c0cc84250e46f0083"),
        ];
        assert_eq!(call("signP256(uint256,bytes32)", &[key, digest]).unwrap(), signature.concat());
        let x = b256!("0x60fed4ba255a9d31c961eb74c6356d68c049b8923b61fa6ce669622e60f29fb6");
        assert_eq!(call("publicKeyP256(uint256)", &[key]).unwrap()[..32], x[..]);
    }

    #[test]
    fn a_delegation_counts_once_it_is_attached() {
        let (accounts, state, to) =
            (UserAccounts::with_keys(3), parallel_evm::MemoryState::new(), Address::repeat_byte(9));
        let cheatcodes = Cheatcodes::new(&accounts, &state, 5, 1);
        let signed = call_of(
            &cheatcodes,
            "signDelegation(address,uint256)",
            &[to.into_word(), B256::with_last_byte(3)],
        )
        .unwrap();
        assert!(cheatcodes.attached.borrow().is_empty());
        let words: Vec<B256> = signed.chunks(32).map(B256::from_slice).collect();
        call_of(&cheatcodes, "attachDelegation((uint8,bytes32,bytes32,uint64,address))", &words).unwrap();
        assert_eq!(cheatcodes.attached.take(), [(accounts.user(2), to)]);
        let with = |last: &str, value| {
            let words = [to.into_word(), B256::with_last_byte(2), B256::with_last_byte(value)];
            call_of(&cheatcodes, &format!("signAndAttachDelegation(address,uint256,{last})"), &words)
        };
        assert!(with("uint64", 7).is_err() && with("bool", 1).unwrap() != with("uint64", 0).unwrap());
        assert_eq!(cheatcodes.attached.take(), [(accounts.user(1), to); 2]);
    }

    #[test]
    fn the_signature_of_eip_155_is_reproduced() {
        let digest = b256!("0xdaf5a779ae972f972197303d7b574746c7ef83eadac0f2791ad23db92e4c8e53");
        let expected = [
            B256::with_last_byte(27),
            b256!("0x28ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276"),
            b256!("0x67cbe9d8997f761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d83"),
        ];
        assert_eq!(
            call("sign(uint256,bytes32)", &[B256::repeat_byte(0x46), digest]).unwrap(),
            expected.concat()
        );
    }

    #[test]
    fn assertions_fail_and_random_numbers_keep_their_range() {
        let [two, three] = [2, 3].map(B256::with_last_byte);
        assert!(call("assertEq(uint256,uint256)", &[two, two]).unwrap().is_empty());
        let failure = call("assertEq(uint256,uint256)", &[two, three]).unwrap_err();
        assert!(String::from_utf8_lossy(&failure).contains("2 != 3"));
        assert!(call("assertTrue(bool)", &[B256::ZERO]).is_err());
        let between = |low, high| call("randomUint(uint256,uint256)", &[low, high]);
        assert_eq!(between(three, three).unwrap(), three.to_vec());
        assert_eq!(between(B256::ZERO, B256::repeat_byte(0xff)), call("randomUint()", &[]));
        assert!(between(three, two).is_err());
    }

    #[test]
    fn a_user_has_the_key_of_its_index_plus_one() {
        let (accounts, digest) = (UserAccounts::with_keys(70), B256::repeat_byte(7));
        assert_eq!(accounts.user(0), address!("0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf"));
        let (user, key) = (accounts.user(69).into_word(), B256::with_last_byte(70));
        assert_eq!(call("addr(uint256)", &[key]).unwrap(), user.to_vec());
        let by_key = call("sign(uint256,bytes32)", &[key, digest]).unwrap();
        assert_eq!(call("sign(address,bytes32)", &[user, digest]).unwrap(), by_key);
        let compact = call("signCompact(uint256,bytes32)", &[key, digest]).unwrap();
        assert_eq!((&compact[..32], compact[32] >> 7), (&by_key[32..64], by_key[31] - 27));
        assert!(call("addr(uint256)", &[B256::ZERO]).is_err() && call("addr(uint256)", &[]).is_err());
    }
}
