//! Decodes the items of an access list. Common forms have a fast path here, since every thread waits for decoding; all others,
//! and all errors, are left to `alloy_rlp`.

use super::fault::ListFault;
use alloy_rlp::{Decodable, Header};
use revm::primitives::U256;

/// The payload of the next list.
#[inline(always)]
pub(super) fn items<'l>(rest: &mut &'l [u8]) -> Result<&'l [u8], ListFault> {
    let usual = match *rest {
        [head @ 0xc0..=0xf7, tail @ ..] => tail.split_at_checked(usize::from(head - 0xc0)),
        [0xf8, len @ 56..=0xff, tail @ ..] => tail.split_at_checked(usize::from(*len)),
        _ => None,
    };
    let Some((items, tail)) = usual else { return Header::decode_bytes(rest, true).map_err(broken) };
    *rest = tail;
    Ok(items)
}

/// The next transaction index.
#[inline(always)]
pub(super) fn index(rest: &mut &[u8]) -> Result<u32, ListFault> {
    let (index, tail) = match *rest {
        [low @ 1..=0x7f, tail @ ..] | [0x81, low @ 0x80..=0xff, tail @ ..] => (u32::from(*low), tail),
        [0x82, high @ 1..=0xff, low, tail @ ..] => (u32::from(*high) << 8 | u32::from(*low), tail),
        _ => return one(rest),
    };
    *rest = tail;
    Ok(index)
}

/// The next number of up to 256 bits.
#[inline(always)]
pub(super) fn word(rest: &mut &[u8]) -> Result<U256, ListFault> {
    let (digits, tail) = match *rest {
        [low @ 1..=0x7f, tail @ ..] => (std::slice::from_ref(low), tail),
        [head @ 0x82..=0xa0, 1..=0xff, ..] if rest.len() > usize::from(head - 0x80) => {
            rest[1..].split_at(usize::from(head - 0x80))
        }
        _ => return one(rest),
    };
    *rest = tail;
    if let Ok(whole) = <[u8; 32]>::try_from(digits) {
        return Ok(U256::from_be_bytes(whole));
    }
    let mut bytes = [0; 32];
    bytes[32 - digits.len()..].copy_from_slice(digits);
    Ok(U256::from_be_bytes(bytes))
}

/// The next value.
#[inline]
pub(super) fn one<T: Decodable>(rest: &mut &[u8]) -> Result<T, ListFault> {
    T::decode(rest).map_err(broken)
}

#[cold]
fn broken(error: alloy_rlp::Error) -> ListFault {
    ListFault::Encoding(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read<'l, T>(
        mut bytes: &'l [u8],
        with: impl Fn(&mut &'l [u8]) -> Result<T, ListFault>,
    ) -> Option<(T, usize)> {
        with(&mut bytes).ok().map(|value| (value, bytes.len()))
    }

    #[test]
    fn every_beginning_is_read_as_the_library_reads_it() {
        let mut bytes: Vec<u8> = (1..=80).collect();
        for head in 0..=u16::MAX {
            bytes[..2].copy_from_slice(&head.to_be_bytes());
            for bytes in [0, 1, 2, 3, 32, 33, 58, 80].map(|len| &bytes[..len]) {
                assert_eq!(read(bytes, word), read(bytes, one), "{bytes:x?}");
                assert_eq!(read(bytes, index), read(bytes, one), "{bytes:x?}");
                let list = read(bytes, |rest| Header::decode_bytes(rest, true).map_err(broken));
                assert_eq!(read(bytes, items), list, "{bytes:x?}");
            }
        }
    }
}
