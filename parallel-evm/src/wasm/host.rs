//! The host functions that a program can call.
//!
//! Queries about the call and the block are answered at once. Anything that needs the state or the call stack suspends the
//! program with a [`Request`] until that is served. Such functions are marked, because compiled programs suspend differently from
//! how they return.

#[cfg(feature = "wasm-compiled")]
use super::compiled;
use super::{
    interpreted,
    prices::{
        ADD_MOD_INK, DIVIDE_INK, EVM_INK, HOST_INK, INK_PER_GAS, MUL_MOD_INK, POINTER_INK, Pages, keccak_ink,
        power_ink, read_ink, write_ink,
    },
};
use revm::primitives::{Address, B256, Bytes, U256, keccak256};
use std::fmt;

/// The module from which programs import the functions.
const MODULE: &str = "vm_hooks";
/// Bytes of a page of memory.
const PAGE_BYTES: usize = 1 << 16;
/// The maximum memory of a program.
#[cfg(feature = "wasm-compiled")]
pub(super) const MEMORY_MAX_BYTES: usize = super::prices::PAGES_MAX as usize * PAGE_BYTES;

/// The properties of a call and its block that a program can query.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallContext {
    pub(crate) address: Address,
    pub(crate) sender: Address,
    pub(crate) value: U256,
    pub(crate) origin: Address,
    pub(crate) gas_price: U256,
    pub(crate) base_fee: U256,
    pub(crate) coinbase: Address,
    pub(crate) gas_limit: u64,
    pub(crate) number: u64,
    pub(crate) timestamp: u64,
    pub(crate) chain_id: u64,
    pub(crate) reentrant: bool,
}

/// The host's state for a running program.
pub(crate) struct Host {
    pub(crate) context: CallContext,
    pub(crate) input: Bytes,
    pub(crate) output: Vec<u8>,
    /// The return data of the last call.
    pub(crate) returned: Bytes,
    /// Whether it has been set up, after which it pays for memory growth itself.
    pub(super) has_begun: bool,
    /// The memory of all programs of the transaction.
    pub(crate) pages: Pages,
    /// Gas owed for memory growth since it last paid.
    pub(crate) due_gas: u64,
    /// Hashing since work was last counted.
    pub(crate) hashed: Hashed,
}

/// The hashing that a program has done.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Hashed {
    pub(crate) calls: u32,
    pub(crate) words: u64,
    /// The ink that it paid for hashing.
    pub(crate) ink: u64,
}

/// How another contract is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallKind {
    Call,
    Delegate,
    Static,
}

/// Consecutive bytes of a program's memory, of return data or of code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    /// The offset of the first byte.
    pub(crate) at: u32,
    /// The number of bytes.
    pub(crate) length: u32,
}

impl Span {
    pub(super) fn range(self) -> std::ops::Range<usize> {
        self.at as usize..(self.at as usize).saturating_add(self.length as usize)
    }

    /// Its part of `bytes`, clipped to their length.
    pub(crate) fn clipped(self, bytes: &[u8]) -> &[u8] {
        let rest = bytes.get(self.at as usize..).unwrap_or_default();
        &rest[..rest.len().min(self.length as usize)]
    }
}

/// Why a program stopped; addresses are in its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    Load {
        key: U256,
        into: u32,
    },
    Store {
        key: U256,
        value: U256,
    },
    Flush {
        clear: bool,
    },
    TransientLoad {
        key: U256,
        into: u32,
    },
    TransientStore {
        key: U256,
        value: U256,
    },
    Call {
        kind: CallKind,
        to: Address,
        value: U256,
        gas: u64,
        data: Span,
        length_into: u32,
    },
    Create {
        value: U256,
        salt: Option<U256>,
        code: Span,
        into: u32,
        length_into: u32,
    },
    Log {
        data: Span,
        topics: u32,
    },
    Balance {
        account: Address,
        into: u32,
    },
    Code {
        account: Address,
        part: Span,
        into: u32,
    },
    CodeSize {
        account: Address,
    },
    CodeHash {
        account: Address,
        into: u32,
    },
    /// It is done.
    Exit {
        status: u32,
    },
    /// It has run out of ink.
    OutOfInk,
    /// It passed an address outside of its memory, or too many log topics.
    Fault,
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Request {
    /// The range of the program's memory that the request names.
    #[cfg(feature = "wasm-compiled")]
    pub(super) const fn span(&self) -> Option<Span> {
        match self {
            Self::Call { data, .. } | Self::Log { data, .. } => Some(*data),
            Self::Create { code, .. } => Some(*code),
            _ => None,
        }
    }
}

impl Host {
    /// A host for a program that is only inspected, not run.
    pub(super) fn idle() -> Self {
        Self::new(CallContext::default(), Bytes::new(), Pages::default())
    }

    pub(crate) fn new(context: CallContext, input: Bytes, pages: Pages) -> Self {
        let (output, returned) = (Vec::new(), Bytes::new());
        Self {
            context,
            input,
            output,
            returned,
            has_begun: false,
            pages,
            due_gas: 0,
            hashed: Hashed::default(),
        }
    }

    /// Whether its memory may grow; sizes are in bytes.
    pub(super) fn grows(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> bool {
        // The call pays for the initial memory.
        if !self.has_begun {
            return true;
        }
        if maximum.is_some_and(|maximum| desired > maximum) {
            return false;
        }
        let new = u16::try_from((desired - current) / PAGE_BYTES).unwrap_or(u16::MAX);
        let Some(gas) = self.pages.take(new) else { return false };
        self.due_gas = self.due_gas.saturating_add(gas);
        true
    }
}

/// A host function's result, or the request that suspends or ends the program.
pub(super) type Answer<T = ()> = Result<T, Request>;

/// A program that has called a host function.
pub(super) trait Guest: Sized {
    fn host(&self) -> &Host;
    fn host_mut(&mut self) -> &mut Host;
    /// Ink that is left.
    fn ink(&mut self) -> i64;
    fn set_ink(&mut self, ink: i64);
    /// Its whole memory.
    fn memory(&self) -> &[u8];
    fn memory_mut(&mut self) -> &mut [u8];

    fn pay(&mut self, ink: u64) -> Answer {
        match self.ink().checked_sub_unsigned(ink).filter(|left| *left >= 0) {
            Some(left) => {
                self.set_ink(left);
                Ok(())
            }
            None => Err(Request::OutOfInk),
        }
    }

    fn bytes(&self, span: Span) -> Answer<&[u8]> {
        self.memory().get(span.range()).ok_or(Request::Fault)
    }

    fn word(&self, at: u32) -> Answer<U256> {
        Ok(U256::from_be_slice(self.bytes(Span { at, length: 32 })?))
    }

    fn address(&self, at: u32) -> Answer<Address> {
        Ok(Address::from_slice(self.bytes(Span { at, length: 20 })?))
    }

    fn write(&mut self, at: u32, bytes: &[u8]) -> Answer {
        let place = self.memory_mut().get_mut(Span { at, length: bytes.len() as u32 }.range());
        place.ok_or(Request::Fault)?.copy_from_slice(bytes);
        Ok(())
    }

    fn write_word(&mut self, at: u32, word: U256) -> Answer {
        self.write(at, &word.to_be_bytes::<32>())
    }

    /// Replaces the first operand by the result.
    fn arithmetic<const N: usize>(
        &mut self,
        ink: u64,
        at: [u32; N],
        result: impl FnOnce([U256; N]) -> U256,
    ) -> Answer {
        self.pay(HOST_INK + (N as u64 + 1) * POINTER_INK + ink)?;
        let mut operands = [U256::ZERO; N];
        for (operand, at) in operands.iter_mut().zip(at) {
            *operand = self.word(at)?;
        }
        self.write_word(at[0], result(operands))
    }
}

#[cfg(feature = "wasm-compiled")]
impl<G: Guest> Guest for &mut G {
    fn host(&self) -> &Host {
        G::host(self)
    }

    fn host_mut(&mut self) -> &mut Host {
        G::host_mut(self)
    }

    fn ink(&mut self) -> i64 {
        G::ink(self)
    }

    fn set_ink(&mut self, ink: i64) {
        G::set_ink(self, ink);
    }

    fn memory(&self) -> &[u8] {
        G::memory(self)
    }

    fn memory_mut(&mut self) -> &mut [u8] {
        G::memory_mut(self)
    }
}

macro_rules! functions {
    ($( $(#$asks:tt)? $name:ident($guest:ident $(, $argument:ident: $kind:ty)*) $(-> $result:ty)? $body:block )+) => {
        /// The functions' implementations.
        mod bodies {
            use super::*;
            $(
                #[allow(unused_mut, reason = "not all change the program")]
                pub(super) fn $name(mut $guest: impl Guest $(, $argument: $kind)*) -> Answer<functions!(@ $($result)?)> $body
            )+
        }

        /// Links all host functions for the interpreter.
        pub(super) fn interpreted(engine: &wasmi::Engine) -> wasmi::Linker<interpreted::Data> {
            let mut linker = wasmi::Linker::new(engine);
            $(
                let call = |caller: wasmi::Caller<'_, interpreted::Data> $(, $argument: $kind)*| {
                    bodies::$name(caller $(, $argument)*).map_err(wasmi::Error::host)
                };
                linker.func_wrap(MODULE, stringify!($name), call).expect("no name is there twice");
            )+
            linker
        }

        /// Links all host functions for compiled programs.
        #[cfg(feature = "wasm-compiled")]
        pub(super) fn compiled(engine: &wasmtime::Engine) -> wasmtime::Linker<compiled::Data> {
            let mut linker = wasmtime::Linker::new(engine);
            $( functions!(linker $(#$asks)? $name($($argument: $kind),*) $(-> $result)?); )+
            linker
        }
    };
    ($linker:ident $name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?) => {
        let call = |caller: wasmtime::Caller<'_, compiled::Data> $(, $argument: $kind)*| {
            bodies::$name(caller $(, $argument)*).map_err(wasmtime::Error::from)
        };
        $linker.func_wrap(MODULE, stringify!($name), call).expect("no name is there twice");
    };
    ($linker:ident #asks $name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?) => {
        let added = $linker.func_wrap_async(
            MODULE,
            stringify!($name),
            |mut caller: wasmtime::Caller<'_, compiled::Data>, ($($argument,)*): ($($kind,)*)| {
                let answer = bodies::$name(&mut caller $(, $argument)*);
                compiled::answered(caller, answer, functions!(? $($result)?))
            },
        );
        added.expect("no name is there twice");
    };
    (?) => { |_| () };
    (? $result:ty) => { |value| value as $result };
    (@) => { () };
    (@ $result:ty) => { $result };
}

// All host functions of Stylus but those for debugging.
functions! {
    read_args(guest, into: u32) {
        let input = guest.host().input.clone();
        guest.pay(HOST_INK + write_ink(input.len() as u32))?;
        guest.write(into, &input)
    }
    write_result(guest, from: u32, length: u32) {
        guest.pay(HOST_INK + 2 * read_ink(length))?;
        let output = guest.bytes(Span { at: from, length })?.to_vec();
        guest.host_mut().output = output;
        Ok(())
    }
    exit_early(_guest, status: u32) { Err(Request::Exit { status }) }

    #asks storage_load_bytes32(guest, key: u32, into: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK)?;
        Err(Request::Load { key: guest.word(key)?, into })
    }
    #asks storage_cache_bytes32(guest, key: u32, value: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK)?;
        Err(Request::Store { key: guest.word(key)?, value: guest.word(value)? })
    }
    #asks storage_flush_cache(guest, clear: u32) {
        guest.pay(HOST_INK + EVM_INK)?;
        Err(Request::Flush { clear: clear != 0 })
    }
    #asks transient_load_bytes32(guest, key: u32, into: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK + EVM_INK)?;
        Err(Request::TransientLoad { key: guest.word(key)?, into })
    }
    #asks transient_store_bytes32(guest, key: u32, value: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK + EVM_INK)?;
        Err(Request::TransientStore { key: guest.word(key)?, value: guest.word(value)? })
    }

    #asks call_contract(guest, to: u32, data: u32, length: u32, value: u32, gas: u64, length_into: u32) -> u32 {
        let value = guest.word(value)?;
        call(&mut guest, CallKind::Call, to, Span { at: data, length }, value, gas, length_into)
    }
    #asks delegate_call_contract(guest, to: u32, data: u32, length: u32, gas: u64, length_into: u32) -> u32 {
        call(&mut guest, CallKind::Delegate, to, Span { at: data, length }, U256::ZERO, gas, length_into)
    }
    #asks static_call_contract(guest, to: u32, data: u32, length: u32, gas: u64, length_into: u32) -> u32 {
        call(&mut guest, CallKind::Static, to, Span { at: data, length }, U256::ZERO, gas, length_into)
    }
    #asks create1(guest, code: u32, length: u32, value: u32, into: u32, length_into: u32) {
        guest.pay(HOST_INK + 3 * POINTER_INK + EVM_INK + 2 * read_ink(length))?;
        let value = guest.word(value)?;
        Err(Request::Create { value, salt: None, code: Span { at: code, length }, into, length_into })
    }
    #asks create2(guest, code: u32, length: u32, value: u32, salt: u32, into: u32, length_into: u32) {
        guest.pay(HOST_INK + 4 * POINTER_INK + EVM_INK + 2 * read_ink(length))?;
        let (value, salt) = (guest.word(value)?, Some(guest.word(salt)?));
        Err(Request::Create { value, salt, code: Span { at: code, length }, into, length_into })
    }
    read_return_data(guest, into: u32, offset: u32, length: u32) -> u32 {
        let returned = guest.host().returned.clone();
        let wanted = Span { at: offset, length }.clipped(&returned);
        guest.pay(HOST_INK + EVM_INK + write_ink(wanted.len() as u32))?;
        guest.write(into, wanted)?;
        Ok(wanted.len() as u32)
    }
    return_data_size(guest) -> u32 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().returned.len() as u32)
    }
    #asks emit_log(guest, data: u32, length: u32, topics: u32) {
        guest.pay(HOST_INK + EVM_INK + read_ink(length))?;
        let data = Span { at: data, length };
        Err(if topics > 4 || length / 32 < topics { Request::Fault } else { Request::Log { data, topics } })
    }

    #asks account_balance(guest, account: u32, into: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK + EVM_INK)?;
        Err(Request::Balance { account: guest.address(account)?, into })
    }
    #asks account_code(guest, account: u32, offset: u32, length: u32, into: u32) -> u32 {
        guest.pay(HOST_INK + EVM_INK)?;
        Err(Request::Code { account: guest.address(account)?, part: Span { at: offset, length }, into })
    }
    #asks account_code_size(guest, account: u32) -> u32 {
        guest.pay(HOST_INK + EVM_INK)?;
        Err(Request::CodeSize { account: guest.address(account)? })
    }
    #asks account_codehash(guest, account: u32, into: u32) {
        guest.pay(HOST_INK + 2 * POINTER_INK + EVM_INK)?;
        Err(Request::CodeHash { account: guest.address(account)?, into })
    }

    block_basefee(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let word = guest.host().context.base_fee;
        guest.write_word(into, word)
    }
    block_coinbase(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let address = guest.host().context.coinbase;
        guest.write(into, address.as_slice())
    }
    block_gas_limit(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().context.gas_limit)
    }
    block_number(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().context.number)
    }
    block_timestamp(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().context.timestamp)
    }
    chainid(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().context.chain_id)
    }
    contract_address(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let address = guest.host().context.address;
        guest.write(into, address.as_slice())
    }
    msg_reentrant(guest) -> u32 {
        guest.pay(HOST_INK)?;
        Ok(guest.host().context.reentrant.into())
    }
    msg_sender(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let address = guest.host().context.sender;
        guest.write(into, address.as_slice())
    }
    msg_value(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let word = guest.host().context.value;
        guest.write_word(into, word)
    }
    tx_gas_price(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let word = guest.host().context.gas_price;
        guest.write_word(into, word)
    }
    tx_ink_price(guest) -> u32 {
        guest.pay(HOST_INK)?;
        Ok(INK_PER_GAS as u32)
    }
    tx_origin(guest, into: u32) {
        guest.pay(HOST_INK + POINTER_INK)?;
        let address = guest.host().context.origin;
        guest.write(into, address.as_slice())
    }
    evm_gas_left(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.ink() as u64 / INK_PER_GAS)
    }
    evm_ink_left(guest) -> u64 {
        guest.pay(HOST_INK)?;
        Ok(guest.ink() as u64)
    }
    // Memory is paid for where it grows.
    pay_for_memory_grow(guest, pages: u32) { if pages == 0 { guest.pay(HOST_INK) } else { Ok(()) } }

    native_keccak256(guest, from: u32, length: u32, into: u32) {
        guest.pay(keccak_ink(length))?;
        let hash: B256 = keccak256(guest.bytes(Span { at: from, length })?);
        let hashed = &mut guest.host_mut().hashed;
        hashed.calls = hashed.calls.saturating_add(1);
        hashed.words += u64::from(length.div_ceil(32));
        hashed.ink += keccak_ink(length);
        guest.write(into, hash.as_slice())
    }
    math_div(guest, value: u32, by: u32) {
        guest.arithmetic(DIVIDE_INK, [value, by], |[a, b]| a.checked_div(b).unwrap_or_default())
    }
    math_mod(guest, value: u32, by: u32) {
        guest.arithmetic(DIVIDE_INK, [value, by], |[a, b]| a.checked_rem(b).unwrap_or_default())
    }
    math_pow(guest, value: u32, exponent: u32) {
        let bytes = guest.word(exponent)?.byte_len();
        guest.arithmetic(power_ink(bytes), [value, exponent], |[a, b]| a.wrapping_pow(b))
    }
    math_add_mod(guest, value: u32, addend: u32, modulus: u32) {
        guest.arithmetic(ADD_MOD_INK, [value, addend, modulus], |[a, b, c]| a.add_mod(b, c))
    }
    math_mul_mod(guest, value: u32, multiplier: u32, modulus: u32) {
        guest.arithmetic(MUL_MOD_INK, [value, multiplier, modulus], |[a, b, c]| a.mul_mod(b, c))
    }
}

fn call(
    guest: &mut impl Guest,
    kind: CallKind,
    to: u32,
    data: Span,
    value: U256,
    gas: u64,
    length_into: u32,
) -> Answer<u32> {
    guest.pay(HOST_INK + 3 * POINTER_INK + EVM_INK + 2 * read_ink(data.length))?;
    Err(Request::Call { kind, to: guest.address(to)?, value, gas, data, length_into })
}
