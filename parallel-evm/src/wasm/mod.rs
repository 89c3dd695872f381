//! WASM contracts alongside the EVM's, in one state.
//!
//! A contract whose code begins with [`PREFIX`] is a WASM module; with [`ROOT_PREFIX`], the module is stored in other accounts
//! (see [`deployment`]). It is called as any other, calls others, and sees the state through host functions that have the names
//! and meaning of Arbitrum's Stylus (module `vm_hooks`). Gas pays for both worlds, and a revert or an exceptional halt undoes
//! what was done in either.
//! [`Executor::with_programs`](crate::Executor::with_programs) turns it on.
//!
//! Anything that touches the state or the call stack is executed as the equivalent opcode, on the otherwise idle interpreter of
//! the program's frame. Its rules, its gas, and its recorded conflicts and work are those of the EVM.
//!
//! Costs and limits are those of ArbOS 60. A program is activated when it is created, not by a transaction of its own.
//! `docs/stylus.md` lists the sources and the other differences from Arbitrum.

#[cfg(feature = "wasm-compiled")]
mod compiled;
mod depth;
mod fragments;
mod host;
mod interpreted;
mod machine;
mod meter;
mod prices;
mod program;

pub use fragments::{FRAGMENT_PREFIX, FRAGMENTS_MAX, ROOT_PREFIX, check_code, deployment, is_program};
pub use program::{MODULE_MAX_BYTES, ModuleError, PREFIX, check, code, prepared, unpacked};

pub(crate) use fragments::{Root, fragment_piece};
pub(crate) use host::{CallContext, CallKind, Host, Request, Span};
pub(crate) use machine::{Machine, Step};
pub(crate) use prices::{
    ACTIVATION_BASE_GAS, CODE_READ_GAS, EVM_INK, INK_PER_GAS, Pages, STORE_RESERVE_GAS, cached_read_gas,
    cached_write_gas, fragment_read_gas, reserve_gas, return_data_gas, write_ink,
};
pub(crate) use program::{Program, parts, program};
