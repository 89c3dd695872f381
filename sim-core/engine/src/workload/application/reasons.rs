//! Readable reasons for failed calls.

use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::{hex, keccak256};
use parallel_evm::Receipt;

/// The longest reason that is shown, characters.
const REASON_MAX: usize = 200;

/// The reason of a call that used all its gas.
pub(super) const OUT_OF_GAS: &str = "out of gas, or an invalid operation";

/// Solidity's panic codes.
const PANICS: [(u8, &str); 6] = [
    (0x01, "an assertion failed"),
    (0x11, "arithmetic overflow or underflow"),
    (0x12, "division by zero"),
    (0x21, "invalid enum value"),
    (0x31, "pop of an empty array"),
    (0x32, "index out of bounds"),
];

fn shown(value: &DynSolValue) -> String {
    match value {
        DynSolValue::Bool(flag) => flag.to_string(),
        DynSolValue::Int(number, _) => number.to_string(),
        DynSolValue::Uint(number, _) => number.to_string(),
        DynSolValue::Address(address) => address.to_string(),
        DynSolValue::String(text) => format!("{text:?}"),
        DynSolValue::Array(all) | DynSolValue::FixedArray(all) | DynSolValue::Tuple(all) => {
            format!("({})", all.iter().map(shown).collect::<Vec<_>>().join(", "))
        }
        other => hex::encode_prefixed(other.abi_encode_packed()),
    }
}

/// The values of the error with this signature, if the output is that error.
fn decoded<'s>(output: &[u8], signature: &'s str) -> Option<(&'s str, Vec<DynSolValue>)> {
    let data = output.strip_prefix(&keccak256(signature)[..4])?;
    let (name, types) = signature.split_at(signature.find('(')?);
    let DynSolValue::Tuple(values) = types.parse::<DynSolType>().ok()?.abi_decode_params(data).ok()? else {
        return None;
    };
    Some((name, values))
}

/// Why a transaction with this gas limit failed. `errors` are the signatures of known custom errors.
pub(super) fn reason(receipt: &Receipt, gas_limit: u64, errors: &[String]) -> String {
    let known = ["Error(string)", "Panic(uint256)"].into_iter().chain(errors.iter().map(String::as_str));
    let text = match known.filter_map(|signature| decoded(&receipt.output, signature)).next() {
        Some((name, values)) => match (name, values.as_slice()) {
            ("Error", [message]) => shown(message),
            ("Panic", [DynSolValue::Uint(code, _)]) => {
                let meaning = PANICS.iter().find(|(known, _)| *code == *known);
                meaning.map_or_else(|| format!("Panic({code:#x})"), |(_, meaning)| (*meaning).to_owned())
            }
            _ => format!("{name}{}", shown(&DynSolValue::Tuple(values))),
        },
        None if !receipt.output.is_empty() => format!("the unknown error {}", receipt.output),
        // An inner call that runs out of gas leaves its caller 1/64 (EIP-150).
        None if receipt.gas_used >= gas_limit - gas_limit / 32 => OUT_OF_GAS.to_owned(),
        None => "no reason given, as for an unknown function or a value sent to one that is not payable"
            .to_owned(),
    };
    match text.char_indices().nth(REASON_MAX) {
        Some((at, _)) => format!("{}...", &text[..at]),
        None => text,
    }
}
