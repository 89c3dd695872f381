//! Programs as machine code, by wasmtime.
//!
//! A program runs on its own stack. To make a request, it hands over its [`Mailbox`] and is suspended until that comes back with
//! the answer.

use super::{
    host::{self, Answer, Guest, Host, Request, Span},
    machine::{Machine, Step},
    meter::INK_LEFT,
    program::ENTRY,
};
use std::{
    future::Future,
    mem,
    pin::Pin,
    sync::{Arc, LazyLock, Mutex, PoisonError},
    task::{Context, Poll, Waker},
};
use wasmtime::{
    Caller, Config, Engine, Global, InstancePre, Linker, Memory, Module, PoolingAllocationConfig,
    ResourceLimiter, Store, Val,
};

/// The maximum number of live instances across all threads. Further programs are interpreted.
const OPEN_MAX: u32 = 512;
/// Exceeds the stack that programs can use; they enforce their own limit, in words.
const STACK_MAX_BYTES: usize = 1 << 24;
/// Memory that stays resident between instances.
const KEPT_BYTES: usize = 1 << 18;

/// `None` if this machine lacks the memory for it.
static ENGINE: LazyLock<Option<(Engine, Linker<Data>)>> = LazyLock::new(|| {
    let mut places = PoolingAllocationConfig::default();
    places
        .total_core_instances(OPEN_MAX)
        .total_memories(OPEN_MAX)
        .total_tables(OPEN_MAX)
        .total_stacks(OPEN_MAX)
        .max_memory_size(host::MEMORY_MAX_BYTES)
        .linear_memory_keep_resident(KEPT_BYTES)
        .table_keep_resident(KEPT_BYTES);
    let mut config = Config::new();
    config
        .allocation_strategy(places)
        .async_stack_size(STACK_MAX_BYTES + (1 << 20))
        .max_wasm_stack(STACK_MAX_BYTES)
        .wasm_backtrace_max_frames(None)
        .concurrency_support(false);
    let engine = Engine::new(&config).ok()?;
    let linker = host::compiled(&engine);
    Some((engine, linker))
});

/// The state of a running program.
pub(crate) struct Data {
    mailbox: Option<Box<Mailbox>>,
    shared: Shared,
    parts: Option<(Memory, Global)>,
}

/// Holds the mailbox while it passes between the two sides.
type Shared = Arc<Mutex<Option<Box<Mailbox>>>>;

/// The data exchanged between a program and the code that serves it.
struct Mailbox {
    host: Host,
    ink: i64,
    request: Option<Request>,
    /// The start and contents of the memory range that the request names; `None` if it is out of bounds.
    lent: Option<(u32, Vec<u8>)>,
    memory_bytes: usize,
    answer: Option<i32>,
    /// Pending writes to its memory: offset and bytes.
    writes: Vec<(u32, Vec<u8>)>,
}

const HERE: &str = "whoever runs has the page";

fn take(shared: &Shared) -> Option<Box<Mailbox>> {
    shared.lock().unwrap_or_else(PoisonError::into_inner).take()
}

fn give(shared: &Shared, mailbox: Option<Box<Mailbox>>) {
    *shared.lock().unwrap_or_else(PoisonError::into_inner) = mailbox;
}

impl ResourceLimiter for Data {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(self.mailbox.as_mut().expect(HERE).host.grows(current, desired, maximum))
    }

    fn table_growing(&mut self, _: usize, _: usize, _: Option<usize>) -> wasmtime::Result<bool> {
        Ok(true)
    }
}

impl std::error::Error for Request {}

impl Guest for Caller<'_, Data> {
    fn host(&self) -> &Host {
        &self.data().mailbox.as_ref().expect(HERE).host
    }

    fn host_mut(&mut self) -> &mut Host {
        &mut self.data_mut().mailbox.as_mut().expect(HERE).host
    }

    fn ink(&mut self) -> i64 {
        let global = self.data().parts.expect(HERE).1;
        global.get(self).i64().unwrap_or(-1)
    }

    fn set_ink(&mut self, ink: i64) {
        let global = self.data().parts.expect(HERE).1;
        global.set(self, Val::I64(ink)).expect("a changeable global of this type");
    }

    fn memory(&self) -> &[u8] {
        self.data().parts.expect(HERE).0.data(self)
    }

    fn memory_mut(&mut self) -> &mut [u8] {
        self.data().parts.expect(HERE).0.data_mut(self)
    }
}

/// A future that suspends once.
struct Pause(bool);

impl Future for Pause {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        if mem::replace(&mut self.0, true) { Poll::Ready(()) } else { Poll::Pending }
    }
}

/// A host function's result, now or once its request is served.
pub(super) fn answered<'c, T: Send + 'c>(
    caller: Caller<'c, Data>,
    answer: Answer<T>,
    result: fn(i32) -> T,
) -> Box<dyn Future<Output = wasmtime::Result<T>> + Send + 'c> {
    Box::new(async move {
        match answer {
            Ok(value) => Ok(value),
            Err(request) => ask(caller, request).await.map(result),
        }
    })
}

/// Hands a request over and waits for the answer.
async fn ask(mut caller: Caller<'_, Data>, request: Request) -> wasmtime::Result<i32> {
    if matches!(request, Request::OutOfInk | Request::Fault | Request::Exit { .. }) {
        return Err(request.into());
    }
    let (ink, shared) = (caller.ink(), caller.data().shared.clone());
    let mut mailbox = caller.data_mut().mailbox.take().expect(HERE);
    (mailbox.ink, mailbox.request) = (ink, Some(request));
    let memory = caller.memory();
    mailbox.memory_bytes = memory.len();
    mailbox.lent = request.span().and_then(|span| Some((span.at, memory.get(span.range())?.to_vec())));
    give(&shared, Some(mailbox));
    Pause(false).await;
    let mut mailbox = take(&shared).expect(HERE);
    let (ink, answer, mut writes) = (mailbox.ink, mailbox.answer.take(), mem::take(&mut mailbox.writes));
    caller.data_mut().mailbox = Some(mailbox);
    caller.set_ink(ink);
    for (at, bytes) in writes.drain(..) {
        caller.write(at, &bytes)?;
    }
    Ok(answer.unwrap_or_default())
}

/// A program that can be instantiated repeatedly.
pub(super) type Ready = InstancePre<Data>;

/// Compiles a module; `None` if it can only be interpreted.
pub(super) fn compiled(metered: &[u8]) -> Option<Ready> {
    let (engine, linker) = ENGINE.as_ref()?;
    linker.instantiate_pre(&Module::new(engine, metered).ok()?).ok()
}

/// A running program.
pub(crate) struct Compiled {
    /// Present while the program is suspended.
    mailbox: Option<Box<Mailbox>>,
    shared: Shared,
    run: Pin<Box<dyn Future<Output = wasmtime::Result<i32>> + Send>>,
}

impl Compiled {
    /// Returns the host if no instance is available.
    pub(super) fn new(ready: &Ready, host: Host) -> Result<Self, Box<Host>> {
        let mailbox = Mailbox {
            host,
            ink: 0,
            request: None,
            lent: None,
            memory_bytes: 0,
            answer: None,
            writes: Vec::new(),
        };
        let shared = Shared::default();
        let run = Box::pin(run(ready.clone(), shared.clone()));
        let mut new = Self { mailbox: Some(Box::new(mailbox)), shared, run };
        // Run it up to its first step.
        match new.advance() {
            None => Ok(new),
            Some(_) => Err(Box::new(new.mailbox.take().expect(HERE).host)),
        }
    }

    /// Runs the program until it makes a request or ends.
    fn advance(&mut self) -> Option<wasmtime::Result<i32>> {
        give(&self.shared, self.mailbox.take());
        let polled = self.run.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        self.mailbox = take(&self.shared);
        match polled {
            Poll::Pending => None,
            Poll::Ready(outcome) => Some(outcome),
        }
    }

    fn mailbox(&self) -> &Mailbox {
        self.mailbox.as_ref().expect(HERE)
    }

    fn mailbox_mut(&mut self) -> &mut Mailbox {
        self.mailbox.as_mut().expect(HERE)
    }

    fn step(&mut self) -> Step {
        match self.advance() {
            None => Step::Asks(self.mailbox_mut().request.take().unwrap_or(Request::Fault)),
            Some(Ok(status)) => Step::Finished(status),
            Some(Err(error)) => match error.downcast_ref::<Request>() {
                Some(request) => Step::Asks(*request),
                None => Step::Trapped,
            },
        }
    }
}

async fn run(ready: Ready, shared: Shared) -> wasmtime::Result<i32> {
    let mailbox = take(&shared);
    let mut store =
        Store::new(ready.module().engine(), Data { mailbox, shared: shared.clone(), parts: None });
    store.limiter(|data| data);
    let outcome = started(&mut store, &ready).await;
    // The other side needs the mailbox back, whatever the outcome.
    if let Some(mut mailbox) = store.data_mut().mailbox.take() {
        let ink = store.data().parts.map(|parts| parts.1);
        mailbox.ink = ink.and_then(|ink| ink.get(&mut store).i64()).unwrap_or(-1);
        give(&shared, Some(mailbox));
    }
    outcome
}

async fn started(store: &mut Store<Data>, ready: &Ready) -> wasmtime::Result<i32> {
    let instance = ready.instantiate_async(&mut *store).await?;
    let memory = instance.get_memory(&mut *store, "memory").ok_or(Request::Fault)?;
    let ink = instance.get_global(&mut *store, INK_LEFT).ok_or(Request::Fault)?;
    let entry = instance.get_typed_func::<i32, i32>(&mut *store, ENTRY)?;
    let data = store.data_mut();
    data.parts = Some((memory, ink));
    let mut mailbox = data.mailbox.take();
    mailbox.as_mut().expect(HERE).host.has_begun = true;
    let shared = data.shared.clone();
    give(&shared, mailbox);
    Pause(false).await;
    let mailbox = take(&shared).expect(HERE);
    let (left, length) = (mailbox.ink, mailbox.host.input.len() as i32);
    store.data_mut().mailbox = Some(mailbox);
    ink.set(&mut *store, Val::I64(left))?;
    entry.call_async(store, length).await
}

impl Machine for Compiled {
    fn host(&self) -> &Host {
        &self.mailbox().host
    }

    fn host_mut(&mut self) -> &mut Host {
        &mut self.mailbox_mut().host
    }

    fn ink(&self) -> i64 {
        self.mailbox().ink
    }

    fn set_ink(&mut self, ink: i64) {
        self.mailbox_mut().ink = ink;
    }

    fn bytes(&self, span: Span) -> Option<&[u8]> {
        let (start, lent) = self.mailbox().lent.as_ref()?;
        lent.get(Span { at: span.at.checked_sub(*start)?, ..span }.range())
    }

    fn write(&mut self, at: u32, bytes: &[u8]) -> Option<()> {
        let fits = Span { at, length: bytes.len() as u32 }.range().end <= self.mailbox().memory_bytes;
        fits.then(|| self.mailbox_mut().writes.push((at, bytes.to_vec())))
    }

    fn start(&mut self) -> Step {
        self.step()
    }

    fn resume(&mut self, value: Option<i32>) -> Step {
        self.mailbox_mut().answer = value;
        self.step()
    }
}
