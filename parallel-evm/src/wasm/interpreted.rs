//! Programs on the interpreter wasmi.

use super::{
    ModuleError,
    host::{self, Guest, Host, Request, Span},
    machine::{Machine, Step},
    meter::INK_LEFT,
    program::ENTRY,
};
use std::sync::LazyLock;
use wasmi::{
    Caller, CompilationMode, Config, EnforcedLimits, Engine, Global, Linker, Memory, Module, ResourceLimiter,
    Store, TypedFunc, TypedResumableCall, TypedResumableCallHostTrap, Val,
    errors::{HostError, LimiterError},
};

/// The memory that a program must export, as errors name it.
pub(super) const MEMORY: &str = "memory with the name `memory`";

/// Exceeds the call depth that programs can reach; they enforce their own limit.
const CALLS_MAX: usize = 1 << 16;
const STACK_MAX_BYTES: usize = 1 << 23;

static ENGINE: LazyLock<(Engine, Linker<Data>)> = LazyLock::new(|| {
    let mut config = Config::default();
    config
        // A call's cost must not depend on earlier calls.
        .compilation_mode(CompilationMode::Eager)
        .enforced_limits(EnforcedLimits::strict())
        .set_max_recursion_depth(CALLS_MAX)
        .set_max_stack_height(STACK_MAX_BYTES)
        .ignore_custom_sections(true)
        .allow_start_fn(false)
        .floats(false)
        .wasm_tail_call(false)
        .wasm_extended_const(false)
        .wasm_reference_types(false)
        .wasm_multi_value(false);
    let engine = Engine::new(&config);
    let linker = host::interpreted(&engine);
    (engine, linker)
});

/// The state of a running program.
pub(crate) struct Data {
    host: Host,
    parts: Option<(Memory, Global)>,
}

impl ResourceLimiter for Data {
    fn instances(&self) -> usize {
        1
    }

    fn tables(&self) -> usize {
        1
    }

    fn memories(&self) -> usize {
        1
    }

    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> Result<bool, LimiterError> {
        Ok(self.host.grows(current, desired, maximum))
    }

    fn table_growing(&mut self, _: usize, _: usize, _: Option<usize>) -> Result<bool, LimiterError> {
        Ok(true)
    }
}

impl HostError for Request {}

const BEGUN: &str = "only a program that has begun calls";

impl Guest for Caller<'_, Data> {
    fn host(&self) -> &Host {
        &self.data().host
    }

    fn host_mut(&mut self) -> &mut Host {
        &mut self.data_mut().host
    }

    fn ink(&mut self) -> i64 {
        self.data().parts.expect(BEGUN).1.get(&*self).i64().unwrap_or(-1)
    }

    fn set_ink(&mut self, ink: i64) {
        let global = self.data().parts.expect(BEGUN).1;
        global.set(self, Val::I64(ink)).expect("a changeable global of this type");
    }

    fn memory(&self) -> &[u8] {
        self.data().parts.expect(BEGUN).0.data(self)
    }

    fn memory_mut(&mut self) -> &mut [u8] {
        self.data().parts.expect(BEGUN).0.data_mut(self)
    }
}

/// Makes a module ready to run.
pub(super) fn compiled(metered: &[u8]) -> Result<Module, ModuleError> {
    let refused = |error: &dyn std::fmt::Display| ModuleError::Module(error.to_string());
    let (engine, linker) = &*ENGINE;
    let module = Module::new(engine, metered).map_err(|error| refused(&error))?;
    // Imports are looked up with their types.
    let mut store = Store::new(engine, Data { host: Host::idle(), parts: None });
    store.limiter(|data| data);
    let instance = linker.instantiate_and_start(&mut store, &module).map_err(|error| refused(&error))?;
    instance.get_memory(&store, "memory").ok_or(ModuleError::Lacks(MEMORY))?;
    instance
        .get_typed_func::<i32, i32>(&store, ENTRY)
        .map_err(|_| ModuleError::Lacks("function `user_entrypoint` from i32 to i32"))?;
    Ok(module)
}

/// A running program.
pub(crate) struct Interpreted {
    store: Store<Data>,
    memory: Memory,
    ink: Global,
    entry: TypedFunc<i32, i32>,
    waits: Option<TypedResumableCallHostTrap<i32>>,
}

impl Interpreted {
    pub(super) fn new(module: &Module, host: Host) -> Option<Self> {
        let (engine, linker) = &*ENGINE;
        let mut store = Store::new(engine, Data { host, parts: None });
        store.limiter(|data| data);
        let instance = linker.instantiate_and_start(&mut store, module).ok()?;
        let entry = instance.get_typed_func::<i32, i32>(&store, ENTRY).ok()?;
        let memory = instance.get_memory(&store, "memory")?;
        let ink = instance.get_global(&store, INK_LEFT)?;
        let data = store.data_mut();
        data.parts = Some((memory, ink));
        data.host.has_begun = true;
        Some(Self { store, memory, ink, entry, waits: None })
    }

    fn reached(&mut self, outcome: Result<TypedResumableCall<i32>, wasmi::Error>) -> Step {
        match outcome {
            Ok(TypedResumableCall::Finished(status)) => Step::Finished(status),
            Ok(TypedResumableCall::HostTrap(trapped)) => {
                let request = trapped.host_error().downcast_ref::<Request>().copied();
                self.waits = Some(trapped);
                Step::Asks(request.unwrap_or(Request::Fault))
            }
            Ok(TypedResumableCall::OutOfFuel(_)) | Err(_) => Step::Trapped,
        }
    }
}

impl Machine for Interpreted {
    fn host(&self) -> &Host {
        &self.store.data().host
    }

    fn host_mut(&mut self) -> &mut Host {
        &mut self.store.data_mut().host
    }

    fn ink(&self) -> i64 {
        self.ink.get(&self.store).i64().unwrap_or(-1)
    }

    fn set_ink(&mut self, ink: i64) {
        self.ink.set(&mut self.store, Val::I64(ink)).expect("a changeable global of this type");
    }

    fn bytes(&self, span: Span) -> Option<&[u8]> {
        self.memory.data(&self.store).get(span.range())
    }

    fn write(&mut self, at: u32, bytes: &[u8]) -> Option<()> {
        self.memory.write(&mut self.store, at as usize, bytes).ok()
    }

    fn start(&mut self) -> Step {
        let length = self.host().input.len() as i32;
        let outcome = self.entry.call_resumable(&mut self.store, length);
        self.reached(outcome)
    }

    fn resume(&mut self, value: Option<i32>) -> Step {
        let Some(trapped) = self.waits.take() else { return Step::Trapped };
        let value = value.map(Val::I32);
        let outcome = trapped.resume(&mut self.store, value.as_slice());
        self.reached(outcome)
    }
}
