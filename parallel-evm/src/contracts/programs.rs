//! Some of the contracts as WASM programs (`contracts/wasm/`). They have the same functions, events and storage slots, so the two
//! forms are interchangeable.

use super::amm::Fee;
use crate::wasm;
use revm::state::Bytecode;
use std::sync::LazyLock;

macro_rules! programs {
    ($( $(#[$doc:meta])+ $name:ident = $file:literal, )+) => { $(
        $(#[$doc])+
        pub fn $name() -> Bytecode {
            static CODE: LazyLock<Bytecode> = LazyLock::new(|| {
                let module = include_bytes!(concat!("../../contracts/wasm/", $file, ".wasm"));
                // A test calls every program, so a broken one cannot be committed.
                Bytecode::new_legacy(wasm::code(module).expect("the committed module is a program"))
            });
            CODE.clone()
        }
    )+ };
}

programs! {
    /// The token: see [`super::erc20`].
    erc20 = "Erc20",
    /// The market: see [`super::amm`].
    amm = "Amm",
    /// Pure computation: see [`super::compute`].
    compute = "Compute",
    /// Signature checks: see [`super::signatures`].
    signatures = "Signatures",
}

/// The market with withdrawable liquidity, with this fee: see [`super::openamm`].
pub fn openamm(fee: Fee) -> Bytecode {
    with_fee(include_bytes!("../../contracts/wasm/OpenAmm.wasm"), fee)
}

/// The market with concentrated liquidity, with this fee: see [`super::ranges`].
pub fn ranges(fee: Fee) -> Bytecode {
    with_fee(include_bytes!("../../contracts/wasm/Ranges.wasm"), fee)
}

/// Replaces the two numbers that follow a marker in a module's data.
fn with_fee(module: &[u8], fee: Fee) -> Bytecode {
    const MARKER: &[u8] = b"pool fee";
    let at = module.windows(MARKER.len()).position(|bytes| bytes == MARKER).expect("a pool has a fee");
    let (mut module, numbers) =
        (module.to_vec(), fee.fraction().map(|number| number.to::<u16>().to_be_bytes()));
    module[at + MARKER.len()..][..4].copy_from_slice(numbers.as_flattened());
    Bytecode::new_legacy(wasm::code(&module).expect("the committed module is a program"))
}
