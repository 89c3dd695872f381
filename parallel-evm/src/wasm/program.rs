//! From the code of an account to a program that can be called.
//!
//! The code is the prefix `EF F0 00`, the number of a dictionary (0: none), and a module compressed with Brotli, as tools for
//! Stylus make it. A module's limits are checked before anything is compiled.

#[cfg(feature = "wasm-compiled")]
use super::compiled;
use super::{
    host::Host,
    interpreted::{self, Interpreted},
    machine::Machine,
    meter::metered,
    prices::{PAGES_MAX, Parts},
};
use revm::primitives::{B256, Bytes, HashMap};
use std::{
    borrow::Cow,
    io::Read,
    sync::{Arc, LazyLock, PoisonError, RwLock},
};
use thiserror::Error;
use wasm_encoder::reencode::{self, Reencode};
use wasmparser::{Parser, Payload};

/// First bytes of code that is a WASM program.
pub const PREFIX: [u8; 3] = [0xef, 0xf0, 0x00];
/// Maximum size of a module, unpacked: the limit of ArbOS 60.
pub const MODULE_MAX_BYTES: usize = 256 * 1024;
/// A larger module always loses its custom sections, which are then mostly debug information.
const VERBATIM_MAX_BYTES: usize = 128 * 1024;
/// The entry point of a call.
pub(crate) const ENTRY: &str = "user_entrypoint";

/// The maximum number of cached compiled programs.
const KEPT_MAX: usize = 256;
/// The limit on the entries of all tables.
const TABLE_MAX: u64 = 4_096;
/// The limits on functions, and on instructions per function.
const FUNCTIONS_MAX: u64 = 4_096;
const STEPS_MAX: u64 = 65_536;

/// Why code is not a valid program.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ModuleError {
    /// It does not begin with [`PREFIX`].
    #[error("the code does not begin with EF F0 00")]
    Prefix,
    /// It is compressed with a dictionary.
    #[error("the module is compressed with dictionary {0}; only modules without one can be read")]
    Dictionary(u8),
    /// It is not compressed, or damaged.
    #[error("the module cannot be unpacked")]
    Packed,
    /// It is too large.
    #[error("the module has more than {MODULE_MAX_BYTES} bytes")]
    Size,
    /// It exceeds a limit on the number of items.
    #[error("the module has too many {0}")]
    TooMany(&'static str),
    /// It is not a module, or uses forbidden features: floating-point numbers, start functions, unknown imports.
    #[error("the module cannot be used: {0}")]
    Module(String),
    /// Its entry point or its memory is missing.
    #[error("the module has no {0}")]
    Lacks(&'static str),
}

/// A program that can be called.
pub(crate) struct Program {
    interpreted: wasmi::Module,
    /// The metered module, and its machine code, compiled at the first call.
    #[cfg(feature = "wasm-compiled")]
    compiled: (Vec<u8>, std::sync::OnceLock<Option<compiled::Ready>>),
    pub(crate) parts: Parts,
}

impl Program {
    /// A new instance that has not started.
    pub(crate) fn instance(&self, host: Host, compiled: bool) -> Option<Box<dyn Machine>> {
        #[cfg(feature = "wasm-compiled")]
        let host = match self.compiled.1.get_or_init(|| compiled::compiled(&self.compiled.0)) {
            Some(ready) if compiled => match compiled::Compiled::new(ready, host) {
                Ok(machine) => return Some(Box::new(machine)),
                Err(host) => *host,
            },
            _ => host,
        };
        #[cfg(not(feature = "wasm-compiled"))]
        let _ = compiled;
        Some(Box::new(Interpreted::new(&self.interpreted, host)?))
    }
}

/// Programs by a hash that identifies their module; `None` for invalid code.
type Programs = HashMap<B256, Option<Arc<Program>>>;

static PROGRAMS: LazyLock<RwLock<Programs>> = LazyLock::new(RwLock::default);

/// The program that `hash` identifies; `None` if it is invalid. `module` is only called if it has not been compiled yet.
pub(crate) fn program(
    hash: B256,
    module: impl FnOnce() -> Result<Vec<u8>, ModuleError>,
) -> Option<Arc<Program>> {
    let known = PROGRAMS.read().unwrap_or_else(PoisonError::into_inner).get(&hash).cloned();
    known.unwrap_or_else(|| {
        let program = module().and_then(|module| compiled(&module)).ok().map(Arc::new);
        let mut programs = PROGRAMS.write().unwrap_or_else(PoisonError::into_inner);
        if programs.len() >= KEPT_MAX {
            programs.clear();
        }
        programs.insert(hash, program.clone());
        program
    })
}

fn compiled(wasm: &[u8]) -> Result<Program, ModuleError> {
    let parts = parts(wasm)?;
    let metered = metered(wasm)?;
    Ok(Program {
        interpreted: interpreted::compiled(&metered)?,
        #[cfg(feature = "wasm-compiled")]
        compiled: (metered, std::sync::OnceLock::new()),
        parts,
    })
}

/// Checks that a module can be called as a program.
///
/// # Errors
/// [`ModuleError`]: the first reason why it cannot.
pub fn check(module: &[u8]) -> Result<(), ModuleError> {
    compiled(module).map(|_| ())
}

/// The module as [`code`] and [`deployment`](super::deployment) store it, checked but not yet compressed.
///
/// Compilers pad the indices of tables and types, which no chain accepts. Such a module, and any above 128 KiB, is re-encoded
/// without padding and custom sections, as the tools for Stylus do. So this is the check for a compiler's output.
///
/// # Errors
/// [`ModuleError`]: the first reason why the module cannot be activated.
pub fn prepared(module: &[u8]) -> Result<Cow<'_, [u8]>, ModuleError> {
    let verdict = check(module);
    if verdict.is_ok() && module.len() <= VERBATIM_MAX_BYTES {
        return Ok(Cow::Borrowed(module));
    }
    match reencoded(module) {
        Some(written) => check(&written).map(|()| Cow::Owned(written)),
        None => verdict.map(|()| Cow::Borrowed(module)),
    }
}

/// The code of an account that is the program `module`: what init code returns to create it.
///
/// The module is [`prepared`] first. The code may exceed the size limit of a creation; [`deployment`](super::deployment)
/// splits such a program into fragments.
///
/// # Errors
/// [`ModuleError`]: the module is not a valid program.
pub fn code(module: &[u8]) -> Result<Bytes, ModuleError> {
    code_of(&prepared(module)?)
}

/// The prefix, the dictionary number 0, and the compressed module.
pub(super) fn code_of(module: &[u8]) -> Result<Bytes, ModuleError> {
    let mut code = PREFIX.to_vec();
    code.push(0);
    let parameters = brotli::enc::BrotliEncoderParams { quality: 11, ..Default::default() };
    brotli::BrotliCompress(&mut &module[..], &mut code, &parameters).map_err(|_| ModuleError::Packed)?;
    Ok(code.into())
}

/// The module with every number in its shortest encoding, and without custom sections.
fn reencoded(wasm: &[u8]) -> Option<Vec<u8>> {
    struct Short;
    impl Reencode for Short {
        type Error = std::convert::Infallible;

        fn parse_custom_section(
            &mut self,
            _: &mut wasm_encoder::Module,
            _: wasmparser::CustomSectionReader<'_>,
        ) -> Result<(), reencode::Error> {
            Ok(())
        }
    }
    let mut module = wasm_encoder::Module::new();
    Short.parse_core_module(&mut module, Parser::new(0), wasm).ok()?;
    Some(module.finish())
}

/// The module in an account's code.
///
/// # Errors
/// [`ModuleError`]: the code holds no module.
pub fn unpacked(code: &[u8]) -> Result<Vec<u8>, ModuleError> {
    let packed = code.strip_prefix(&PREFIX).ok_or(ModuleError::Prefix)?;
    let (dictionary, packed) = packed.split_first().ok_or(ModuleError::Packed)?;
    if *dictionary != 0 {
        return Err(ModuleError::Dictionary(*dictionary));
    }
    decompressed(packed)
}

/// Stops one byte beyond [`MODULE_MAX_BYTES`].
pub(super) fn decompressed(packed: &[u8]) -> Result<Vec<u8>, ModuleError> {
    let mut module = Vec::new();
    let limit = MODULE_MAX_BYTES as u64 + 1;
    let unpacked = brotli::Decompressor::new(packed, 4_096).take(limit).read_to_end(&mut module);
    unpacked.map_err(|_| ModuleError::Packed)?;
    Ok(module)
}

/// Counts what prices and limits depend on.
pub(crate) fn parts(wasm: &[u8]) -> Result<Parts, ModuleError> {
    if wasm.len() > MODULE_MAX_BYTES {
        return Err(ModuleError::Size);
    }
    let mut parts = Parts { bytes: wasm.len() as u64, ..Parts::default() };
    let (mut types, mut entries) = (Vec::new(), 0_u64);
    for payload in Parser::new(0).parse_all(wasm) {
        let counted = payload.and_then(|payload| {
            match payload {
                Payload::TypeSection(section) => {
                    for kind in section.into_iter_err_on_gc_types() {
                        let kind = kind?;
                        types.push((kind.params().len() + kind.results().len()) as u64);
                    }
                }
                Payload::FunctionSection(section) => {
                    for kind in section {
                        parts.functions += 1;
                        parts.types += types.get(kind? as usize).copied().unwrap_or(0);
                    }
                }
                Payload::GlobalSection(section) => parts.globals += u64::from(section.count()),
                Payload::MemorySection(section) => {
                    for memory in section {
                        parts.pages = u16::try_from(memory?.initial).unwrap_or(u16::MAX);
                    }
                }
                Payload::TableSection(section) => {
                    for table in section {
                        entries = entries.saturating_add(table?.ty.initial);
                    }
                }
                Payload::DataSection(section) => {
                    for data in section {
                        parts.data_bytes += data?.data.len() as u64;
                    }
                }
                Payload::ElementSection(section) => {
                    for element in section {
                        parts.elements += element?.range.len() as u64;
                    }
                }
                Payload::CodeSectionEntry(body) => {
                    let mut steps = body.get_operators_reader()?;
                    let mut count = 0;
                    while !steps.eof() {
                        steps.read()?;
                        count += 1;
                    }
                    parts.operators += count;
                    if count > STEPS_MAX {
                        return Ok(Some("steps in a function"));
                    }
                }
                _ => {}
            }
            Ok(None)
        });
        match counted {
            Ok(None) => {}
            Ok(Some(many)) => return Err(ModuleError::TooMany(many)),
            Err(error) => return Err(ModuleError::Module(error.to_string())),
        }
    }
    if entries > TABLE_MAX {
        return Err(ModuleError::TooMany("entries in tables"));
    }
    if parts.functions > FUNCTIONS_MAX {
        return Err(ModuleError::TooMany("functions"));
    }
    if parts.pages > PAGES_MAX {
        return Err(ModuleError::TooMany("pages of memory"));
    }
    Ok(parts)
}
