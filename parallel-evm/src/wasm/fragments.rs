//! Programs that are too large for one account: a root that lists the accounts of its fragments.
//!
//! A root is `EF F0 02`, the number of a dictionary, the length of the module (4 bytes, big-endian) and the addresses of the
//! fragments. A fragment is `EF F0 01` and a piece of the compressed module. Source: OffchainLabs/go-ethereum,
//! `core/state/statedb_arbitrum.go`; the limits are those of ArbOS 60.

use super::program::{
    MODULE_MAX_BYTES, ModuleError, PREFIX, check, code_of, decompressed, prepared, unpacked,
};
use revm::primitives::{Address, B256, Bytes, eip170::MAX_CODE_SIZE, keccak256};

/// First bytes of code that is a piece of a program. It cannot be called.
pub const FRAGMENT_PREFIX: [u8; 3] = [0xef, 0xf0, 0x01];
/// First bytes of code that is a program whose module is stored in fragments.
pub const ROOT_PREFIX: [u8; 3] = [0xef, 0xf0, 0x02];
/// Maximum number of fragments of a program.
pub const FRAGMENTS_MAX: usize = 4;

/// Bytes of the compressed module that fit into one fragment.
const PIECE_BYTES: usize = MAX_CODE_SIZE - FRAGMENT_PREFIX.len();

/// Whether code is marked as a program that can be called, whole or as a root. [`check_code`] tells whether it is valid.
pub fn is_program(code: &[u8]) -> bool {
    code.starts_with(&PREFIX) || code.starts_with(&ROOT_PREFIX)
}

/// The piece of a compressed module in a fragment; `None` if the code is not a fragment.
pub(crate) fn fragment_piece(code: &[u8]) -> Option<&[u8]> {
    code.strip_prefix(&FRAGMENT_PREFIX).filter(|piece| !piece.is_empty())
}

/// The code of a root, parsed.
pub(crate) struct Root<'c> {
    code: &'c [u8],
    module_bytes: usize,
    addresses: &'c [u8],
}

impl<'c> Root<'c> {
    /// `None` if the code is not marked as a root.
    pub(crate) fn parse(code: &'c [u8]) -> Result<Option<Self>, ModuleError> {
        let Some(rest) = code.strip_prefix(&ROOT_PREFIX) else { return Ok(None) };
        let truncated = || ModuleError::Module("its root is truncated".to_owned());
        let (&[dictionary, length @ ..], addresses) = rest.split_first_chunk::<5>().ok_or_else(truncated)?;
        let module_bytes = u32::from_be_bytes(length) as usize;
        if !addresses.len().is_multiple_of(Address::len_bytes()) {
            Err(truncated())
        } else if dictionary != 0 {
            Err(ModuleError::Dictionary(dictionary))
        } else if module_bytes > MODULE_MAX_BYTES {
            Err(ModuleError::Size)
        } else if addresses.is_empty() {
            Err(ModuleError::Lacks("fragments"))
        } else if addresses.len() > FRAGMENTS_MAX * Address::len_bytes() {
            Err(ModuleError::TooMany("fragments"))
        } else {
            Ok(Some(Self { code, module_bytes, addresses }))
        }
    }

    /// The accounts of its fragments, in order.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Address> + use<'c> {
        self.addresses.chunks(Address::len_bytes()).map(Address::from_slice)
    }

    /// Identifies the module. The root's code hash does not, since another state may have other code at the same addresses.
    pub(crate) fn key(&self, fragment_hashes: &[B256]) -> B256 {
        let mut preimage = self.code.to_vec();
        preimage.extend(fragment_hashes.iter().flatten());
        keccak256(preimage)
    }

    /// The module, given the code at each of [`Self::addresses`].
    pub(crate) fn module(&self, fragments: &[Bytes]) -> Result<Vec<u8>, ModuleError> {
        let mut packed = Vec::new();
        for (address, code) in self.addresses().zip(fragments) {
            let missing =
                || ModuleError::Module(format!("its root lists {address}, which holds no fragment"));
            packed.extend_from_slice(fragment_piece(code).ok_or_else(missing)?);
        }
        let module = decompressed(&packed)?;
        if module.len() != self.module_bytes {
            let reason = format!("it does not have the {} bytes that its root states", self.module_bytes);
            return Err(ModuleError::Module(reason));
        }
        Ok(module)
    }
}

/// The accounts that hold `module` as a program: the code of the account that is called, and the address and code of each
/// fragment.
///
/// A module whose [`code`](super::code) fits into the 24,576 bytes of one account gets that code and no fragments. Otherwise
/// `fragment_address` is asked for the address of fragment 0, 1 and so on.
///
/// # Errors
/// [`ModuleError`] if the module is not a valid program, if it needs more than [`FRAGMENTS_MAX`] fragments, or if two
/// fragments get the same address.
pub fn deployment(
    module: &[u8],
    fragment_address: impl Fn(usize) -> Address,
) -> Result<(Bytes, Vec<(Address, Bytes)>), ModuleError> {
    let module = prepared(module)?;
    let whole = code_of(&module)?;
    if whole.len() <= MAX_CODE_SIZE {
        return Ok((whole, Vec::new()));
    }
    // After the prefix and the number of the dictionary.
    let packed = &whole[PREFIX.len() + 1..];
    let max_bytes = FRAGMENTS_MAX * PIECE_BYTES;
    if packed.len() > max_bytes {
        return Err(ModuleError::Module(format!(
            "it compresses to {} bytes, and the {FRAGMENTS_MAX} fragments of a program hold {max_bytes}",
            packed.len()
        )));
    }
    let mut root = [&ROOT_PREFIX[..], &[0], &(module.len() as u32).to_be_bytes()].concat();
    let mut fragments: Vec<(Address, Bytes)> = Vec::new();
    for (index, piece) in packed.chunks(PIECE_BYTES).enumerate() {
        let address = fragment_address(index);
        if fragments.iter().any(|(taken, _)| *taken == address) {
            return Err(ModuleError::Module(format!("two of its fragments have the address {address}")));
        }
        root.extend_from_slice(address.as_slice());
        fragments.push((address, [&FRAGMENT_PREFIX, piece].concat().into()));
    }
    Ok((root.into(), fragments))
}

/// Checks that an account's code is a program that can be called. For a root, `code_at` gives the code of the accounts that
/// it lists; `None` means that there is none.
///
/// # Errors
/// [`ModuleError`]: the first reason why every call would fail.
pub fn check_code(code: &[u8], code_at: impl Fn(Address) -> Option<Bytes>) -> Result<(), ModuleError> {
    let Some(root) = Root::parse(code)? else { return check(&unpacked(code)?) };
    let fragments: Vec<Bytes> =
        root.addresses().map(|address| code_at(address).unwrap_or_default()).collect();
    check(&root.module(&fragments)?)
}
