//! The costs of WASM, in ink: 10,000 per unit of gas.
//!
//! Source: OffchainLabs/nitro, `pricing_v1` in `crates/prover/src/programs/meter.rs`, `crates/arbutil/src/pricing.rs`,
//! `crates/prover/src/programs/{mod,binary,config}.rs`, `arbos/programs/{memory,params}.go`, read in 2026. Steps and host
//! functions cost what they cost there, and so does counting them ([`super::meter`]).

use super::host::Request;
use wasmparser::Operator;

/// Ink per unit of gas.
pub(crate) const INK_PER_GAS: u64 = 10_000;
/// Every call of a host function.
pub(crate) const HOST_INK: u64 = 8_400;
/// Each pointer argument.
pub(crate) const POINTER_INK: u64 = 5_040;
/// A request to the EVM.
pub(crate) const EVM_INK: u64 = 59_673;
/// 256-bit division or remainder.
pub(crate) const DIVIDE_INK: u64 = 20_000;
/// 256-bit addition with a modulus.
pub(crate) const ADD_MOD_INK: u64 = 21_000;
/// 256-bit multiplication with a modulus.
pub(crate) const MUL_MOD_INK: u64 = 24_100;

/// Reading an account's code or its size, in addition to the access.
pub(crate) const CODE_READ_GAS: u64 = 700;
/// Gas that a program must have left to change storage: the stipend of EIP-2200.
pub(crate) const STORE_RESERVE_GAS: u64 = 2_300;
/// Every activation, whatever the program.
pub(crate) const ACTIVATION_BASE_GAS: u64 = 1_659_168;
const COLD_ACCOUNT_GAS: u64 = 2_600;
const WARM_ACCOUNT_GAS: u64 = 100;
const COLD_SLOT_GAS: u64 = 2_100;

/// The maximum number of 64 KiB pages that the programs of a transaction may hold at once.
pub(crate) const PAGES_MAX: u16 = 128;
/// Pages that cost nothing.
const PAGES_FREE: u16 = 2;
const PAGE_GAS: u64 = 1_000;

/// Metering a basic block.
pub(super) const METER_INK: u64 = 2_450;
/// A byte that is copied or filled.
pub(super) const BULK_INK: u64 = 100;

/// Copying out of a program's memory.
pub(crate) const fn read_ink(bytes: u32) -> u64 {
    16_381 + 55 * bytes.saturating_sub(32) as u64
}

/// Copying into a program's memory.
pub(crate) const fn write_ink(bytes: u32) -> u64 {
    5_040 + 30 * bytes.saturating_sub(32) as u64
}

/// Keccak-256.
pub(crate) const fn keccak_ink(bytes: u32) -> u64 {
    121_800 + 21_000 * bytes.div_ceil(32).saturating_sub(2) as u64
}

/// A power, by the significant bytes of its exponent.
pub(crate) const fn power_ink(bytes: usize) -> u64 {
    3_000 + 17_500 * (1 + bytes as u64)
}

/// Gas for reading a cached slot, by the number of such reads.
pub(crate) const fn cached_read_gas(reads: u32) -> u64 {
    match reads {
        0..=32 => 0,
        33..=128 => 2,
        _ => 10,
    }
}

/// Gas for writing a cached slot, by the number of such writes.
pub(crate) const fn cached_write_gas(writes: u32) -> u64 {
    match writes {
        0..=8 => 0,
        9..=64 => 7,
        _ => 10,
    }
}

/// Gas that must be left when a request is served, even if it then costs less.
pub(crate) const fn reserve_gas(request: &Request) -> u64 {
    match request {
        Request::Load { .. } => COLD_SLOT_GAS + cached_read_gas(u32::MAX) + EVM_INK / INK_PER_GAS,
        Request::Store { .. } => STORE_RESERVE_GAS + cached_write_gas(u32::MAX),
        Request::Flush { .. } => STORE_RESERVE_GAS,
        Request::Balance { .. }
        | Request::Code { .. }
        | Request::CodeSize { .. }
        | Request::CodeHash { .. } => COLD_ACCOUNT_GAS,
        _ => 0,
    }
}

/// The minimum cost of a call that returns this many bytes: that of as much EVM memory.
pub(crate) const fn return_data_gas(bytes: usize) -> u64 {
    let words = bytes.div_ceil(32) as u64;
    3 * words + words * words / 512
}

/// Reading a fragment during activation: the access, and copying the code.
pub(crate) const fn fragment_read_gas(is_cold: bool, bytes: usize) -> u64 {
    3 * bytes.div_ceil(32) as u64 + if is_cold { COLD_ACCOUNT_GAS } else { WARM_ACCOUNT_GAS }
}

/// Memory of the programs of a transaction, pages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pages {
    /// Held now.
    pub(crate) open: u16,
    /// The peak number held.
    pub(crate) ever: u16,
}

impl Pages {
    /// Allocates more pages and returns their cost in gas; `None` if too few are left.
    pub(crate) fn take(&mut self, new: u16) -> Option<u64> {
        let open = self.open.checked_add(new).filter(|open| *open <= PAGES_MAX)?;
        let ever = self.ever.max(open);
        let paid = |pages: u16| u64::from(pages.saturating_sub(PAGES_FREE));
        let rise = |pages: u16| u64::from(RISE_GAS[usize::from(pages)]);
        let gas = (paid(open) - paid(self.open)) * PAGE_GAS + rise(ever) - rise(self.ever);
        *self = Self { open, ever };
        Some(if ever <= PAGES_FREE { 0 } else { gas })
    }
}

/// The gas for the peak number of pages, in addition to the price of each. It doubles every five pages.
const RISE_GAS: [u32; PAGES_MAX as usize + 1] = [
    1, 1, 1, 1, 1, 1, 2, 2, 2, 3, 3, 4, 5, 5, 6, 7, 8, 9, 11, 12, 14, 17, 19, 22, 25, 29, 33, 38, 43, 50, 57,
    65, 75, 85, 98, 112, 128, 147, 168, 193, 221, 253, 289, 331, 379, 434, 497, 569, 651, 745, 853, 976,
    1117, 1279, 1463, 1675, 1917, 2194, 2511, 2874, 3290, 3765, 4309, 4932, 5645, 6461, 7395, 8464, 9687,
    11087, 12689, 14523, 16621, 19024, 21773, 24919, 28521, 32642, 37359, 42758, 48938, 56010, 64104, 73368,
    83971, 96106, 109994, 125890, 144082, 164904, 188735, 216010, 247226, 282953, 323844, 370643, 424206,
    485509, 555672, 635973, 727880, 833067, 953456, 1091243, 1248941, 1429429, 1636000, 1872423, 2143012,
    2452704, 2807151, 3212820, 3677113, 4208502, 4816684, 5512756, 6309419, 7221210, 8264766, 9459129,
    10826093, 12390601, 14181199, 16230562, 18576084, 21260563, 24332984, 27849408, 31873999,
];

/// The properties of a program that its costs depend on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Parts {
    pub(crate) bytes: u64,
    pub(crate) functions: u64,
    /// Parameters and results of all functions.
    pub(crate) types: u64,
    pub(crate) globals: u64,
    pub(crate) data_bytes: u64,
    pub(crate) elements: u64,
    pub(crate) operators: u64,
    /// Memory at the start, pages.
    pub(crate) pages: u16,
}

impl Parts {
    /// Gas for calling the program, excluding its memory.
    pub(crate) const fn call_gas(&self) -> u64 {
        let Self { bytes, functions, types, globals, data_bytes, elements, pages, .. } = *self;
        11 * 32
            + functions * 13_420 / 100_000
            + types * 89 / 100_000
            + bytes * 122 / 100_000
            + globals * 1_628 / 1_000
            + (data_bytes + elements) * 75_244 / 100_000
            + pages as u64 * 5
    }

    /// What a call costs in addition if the program is not cached, gas.
    pub(crate) const fn uncached_gas(&self) -> u64 {
        69 * 128 + self.functions * 8_252 / 1_000 + self.types * 1_059 / 1_000 + self.bytes * 1_286 / 10_000
    }

    /// Checking and compiling the program, in addition to [`ACTIVATION_BASE_GAS`].
    pub(crate) const fn activation_gas(&self) -> u64 {
        const GAS_PER_US: u64 = 28;
        let Self { bytes, functions, data_bytes, elements, operators, pages, .. } = *self;
        let us = bytes * 31_733 / 100_000
            + functions * 17_263 / 100_000
            + (data_bytes + elements) * 17_376 / 100_000
            + pages as u64 * 2_217
            + operators * 535 / 1_000;
        us * GAS_PER_US
    }
}

/// An instruction's cost; `None` if it is forbidden. `parameters`: the number of parameters of each type of the module.
pub(super) fn step_ink(step: &Operator<'_>, parameters: &[u32]) -> Option<u64> {
    macro_rules! price {
        ($($ink:expr => $($name:ident)+,)+) => {
            match step {
                $( $( Operator::$name { .. } )|+ => $ink, )+
                Operator::BrTable { targets } => 2_400 + 325 * u64::from(targets.len()),
                Operator::CallIndirect { type_index, .. } => {
                    let parameters = parameters.get(*type_index as usize).copied().unwrap_or(0);
                    13_610 + 650 * u64::from(parameters)
                }
                _ => return None,
            }
        };
    }
    Some(price! {
        1 => Unreachable Nop Block Loop Else End Return I32Const I64Const,
        9 => Drop,
        765 => If Br BrIf,
        3_800 => Call,
        1_250 => Select,
        75 => LocalGet LocalTee,
        210 => LocalSet I32Clz I32Ctz I64Clz I64Ctz,
        225 => GlobalGet I64Eqz I64Eq I64Ne I64LtS I64LtU I64GtS I64GtU I64LeS I64LeU I64GeS I64GeU,
        575 => GlobalSet,
        670 => I32Load I32Load8S I32Load8U I32Load16S I32Load16U,
        680 => I64Load I64Load8S I64Load8U I64Load16S I64Load16U I64Load32S I64Load32U,
        825 => I32Store I32Store8 I32Store16,
        950 => I64Store I64Store8 I64Store16 I64Store32 MemoryCopy MemoryFill,
        3_000 => MemorySize,
        8_050 => MemoryGrow,
        170 => I32Eqz I32Eq I32Ne I32LtS I32LtU I32GtS I32GtU I32LeS I32LeU I32GeS I32GeU,
        2_650 => I32Popcnt,
        6_000 => I64Popcnt,
        70 => I32Add I32Sub I32And I32Or I32Xor I32Shl I32ShrS I32ShrU I32Rotl I32Rotr,
        160 => I32Mul I64Mul,
        1_120 => I32DivS I32DivU I32RemS I32RemU,
        100 => I64Add I64Sub I64And I64Or I64Xor I64Shl I64ShrS I64ShrU I64Rotl I64Rotr I32WrapI64 I64ExtendI32S
            I64ExtendI32U I32Extend8S I32Extend16S I64Extend8S I64Extend16S I64Extend32S,
        1_270 => I64DivS I64DivU I64RemS I64RemU,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_cost_more_the_more_there_are_and_are_paid_for_once() {
        let mut pages = Pages::default();
        assert_eq!(pages.take(2), Some(0));
        assert_eq!(pages.take(1), Some(1_000));
        pages.open -= 1;
        // The page itself is paid for again, the rise is not.
        assert_eq!(pages.take(1), Some(1_000));
        assert_eq!(pages.take(125), Some(125_000 + 31_873_999 - 1));
        assert_eq!(pages.take(1), None);
        assert_eq!(pages, Pages { open: PAGES_MAX, ever: PAGES_MAX });
    }
}
