//! Work vectors, which count a transaction's work by class.
//!
//! A work vector counts the EVM's operations by class, in whole units. It depends only on the transaction and its state, never
//! on the host, the engine or time.

use crate::Precompile;
use std::fmt;

macro_rules! work_classes {
    ($($(#[$doc:meta])+ $variant:ident = $name:literal,)+) => {
        /// A class of work; its documentation states the unit that is counted.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum WorkClass { $($(#[$doc])+ $variant,)+ }

        impl WorkClass {
            /// All classes, in the order of a [`WorkVector`]'s counters.
            pub const ALL: [Self; [$(Self::$variant),+].len()] = [$(Self::$variant),+];
            /// How many classes there are.
            pub const COUNT: usize = Self::ALL.len();

            /// The names of all classes in `snake_case`, in the order of [`Self::ALL`].
            pub const fn names() -> [&'static str; Self::COUNT] {
                [$($name),+]
            }
        }
    };
}

work_classes! {
    /// One cheap opcode: stack, addition, logic, shifts, jumps, environment, and the fixed part of opcodes
    /// whose data or access is counted elsewhere (`EXP`, copies, `SELFDESTRUCT`).
    Simple = "simple",
    /// One `DIV`, `SDIV`, `MOD`, `SMOD` or `ADDMOD`.
    Divide = "divide",
    /// One `MULMOD`.
    MulMod = "mul_mod",
    /// One significant byte in the exponent of an `EXP`.
    ExpByte = "exp_byte",
    /// One 32-byte word loaded, stored or copied in memory (rounded up).
    MemoryWord = "memory_word",
    /// One `KECCAK256`.
    HashCall = "hash_call",
    /// One 32-byte word hashed by `KECCAK256` (rounded up).
    HashWord = "hash_word",
    /// One slot fetched from the state: its first use in the transaction, by `SLOAD` or `SSTORE`.
    StorageReadCold = "storage_read_cold",
    /// One `SLOAD` of a slot the transaction has already fetched.
    StorageReadWarm = "storage_read_warm",
    /// One `SSTORE`.
    StorageWrite = "storage_write",
    /// One `TLOAD` or `TSTORE`.
    Transient = "transient",
    /// One account fetched from the state: its first use in the transaction.
    AccountCold = "account_cold",
    /// One access by an opcode to an account the transaction has already fetched.
    AccountWarm = "account_warm",
    /// One `CALL`, `CALLCODE`, `DELEGATECALL` or `STATICCALL`.
    Call = "call",
    /// One contract creation, by opcode or by the transaction itself.
    Create = "create",
    /// One byte of init code handed to a creation.
    CreateByte = "create_byte",
    /// One `LOG0` to `LOG4`.
    Log = "log",
    /// One byte of log data.
    LogByte = "log_byte",
    /// One call of the `ecrecover` precompile.
    Ecrecover = "ecrecover",
    /// One 32-byte input word of `sha256`, `ripemd160` or `identity` (rounded up), or one round of `blake2f`.
    HashPrecompileWord = "hash_precompile_word",
    /// One unit of gas charged by the `modexp` precompile.
    ModExpGas = "mod_exp_gas",
    /// One unit of gas charged by any other precompile (pairings, point evaluation, ...).
    PrecompileGas = "precompile_gas",
    /// One transaction: always 1.
    Transaction = "transaction",
    /// One byte of the transaction's input.
    CalldataByte = "calldata_byte",
}

impl WorkClass {
    /// The class's name in `snake_case`.
    pub const fn name(self) -> &'static str {
        Self::names()[self as usize]
    }
}

/// Counts of work by class. Counters saturate instead of wrapping.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WorkVector {
    counts: [u32; WorkClass::COUNT],
    /// Per-precompile breakdown of two of the counts.
    precompiles: [u32; Precompile::COUNT],
    calls_out_of_gas: u8,
    #[cfg(feature = "wasm")]
    wasm: WasmWork,
}

/// The work of WASM programs. Their state accesses are counted in the EVM's classes of work.
#[cfg(feature = "wasm")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WasmWork {
    /// Ink spent on instructions and host functions; 10,000 ink is one unit of gas.
    pub ink: u64,
    /// Programs started.
    pub calls: u32,
}

impl WorkVector {
    /// No work.
    pub const ZERO: Self = Self {
        counts: [0; WorkClass::COUNT],
        precompiles: [0; Precompile::COUNT],
        calls_out_of_gas: 0,
        #[cfg(feature = "wasm")]
        wasm: WasmWork { ink: 0, calls: 0 },
    };

    /// The counters in the order of [`WorkClass::ALL`].
    pub const fn counts(&self) -> &[u32; WorkClass::COUNT] {
        &self.counts
    }

    /// The counter of one class.
    #[inline]
    pub const fn get(&self, class: WorkClass) -> u32 {
        self.counts[class as usize]
    }

    /// Adds units of one class.
    #[inline]
    pub const fn add(&mut self, class: WorkClass, units: u32) {
        self.counts[class as usize] = self.counts[class as usize].saturating_add(units);
    }

    /// Adds a count that may not fit 32 bits; what does not fit saturates.
    #[inline]
    pub(crate) fn add_wide(&mut self, class: WorkClass, units: u64) {
        self.add(class, u32::try_from(units).unwrap_or(u32::MAX));
    }

    /// A precompile's contribution to its [class](Precompile::class), in the class's unit.
    pub const fn of_precompile(&self, precompile: Precompile) -> u32 {
        self.precompiles[precompile as usize]
    }

    /// Attributes units to a precompile. Add them to its class separately, with [`Self::add`].
    pub const fn add_precompile(&mut self, precompile: Precompile, units: u32) {
        let counter = &mut self.precompiles[precompile as usize];
        *counter = counter.saturating_add(units);
    }

    /// The inner calls and creations that ran out of gas, up to 255. They have no cost of their own.
    pub const fn calls_out_of_gas(&self) -> u8 {
        self.calls_out_of_gas
    }

    /// Adds to [`Self::calls_out_of_gas`].
    pub const fn add_calls_out_of_gas(&mut self, calls: u8) {
        self.calls_out_of_gas = self.calls_out_of_gas.saturating_add(calls);
    }

    /// Whether no counter exceeds that in `other`, as holds for a prefix of a transaction's work.
    pub fn is_within(&self, other: &Self) -> bool {
        #[cfg(feature = "wasm")]
        if self.wasm.ink > other.wasm.ink || self.wasm.calls > other.wasm.calls {
            return false;
        }
        let precompiles = self.precompiles.iter().zip(other.precompiles);
        self.counts.iter().zip(other.counts).chain(precompiles).all(|(count, limit)| *count <= limit)
    }

    /// The work of WASM programs.
    #[cfg(feature = "wasm")]
    pub const fn wasm(&self) -> WasmWork {
        self.wasm
    }

    /// Adds work of WASM programs.
    #[cfg(feature = "wasm")]
    pub const fn add_wasm(&mut self, ink: u64, calls: u32) {
        self.wasm.ink = self.wasm.ink.saturating_add(ink);
        self.wasm.calls = self.wasm.calls.saturating_add(calls);
    }

    /// Classes with a count above zero, in order.
    pub fn iter(&self) -> impl Iterator<Item = (WorkClass, u32)> + '_ {
        WorkClass::ALL.into_iter().zip(self.counts).filter(|(_, units)| *units > 0)
    }
}

impl fmt::Debug for WorkVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|(class, units)| (class.name(), units))).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn class_names_are_distinct_and_in_the_order_of_the_counters() {
        for (index, class) in WorkClass::ALL.into_iter().enumerate() {
            assert_eq!(class as usize, index);
            assert_eq!(class.name(), WorkClass::names()[index]);
        }
        let mut names = WorkClass::names().to_vec();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), WorkClass::COUNT);
    }

    #[test]
    fn counters_saturate() {
        let mut work = WorkVector::ZERO;
        work.add(WorkClass::Log, u32::MAX);
        work.add(WorkClass::Log, 1);
        work.add_wide(WorkClass::Call, u64::MAX);
        assert_eq!(work.get(WorkClass::Log), u32::MAX);
        assert_eq!(work.get(WorkClass::Call), u32::MAX);
        assert!(WorkVector::ZERO.is_within(&work) && !work.is_within(&WorkVector::ZERO));
    }
}
