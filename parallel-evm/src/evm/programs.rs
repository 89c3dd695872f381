//! Frames of WASM programs among those of the EVM.
//!
//! revm runs the call stack; this module only executes the top frame if its code is a program. A program's state accesses are
//! executed as opcodes on the frame's own interpreter. A call suspends the program until revm has run the callee's frame.

mod loading;
mod running;

use super::{Ctx, PlainEvm, interpreter};
use crate::{
    StateError,
    executor::Options,
    wasm::{CallContext, Host, PREFIX, Pages, Request, Step, is_program, return_data_gas},
};
use loading::Recent;
use revm::{
    context::{Block as _, Cfg, ContextError, FrameStack, Transaction},
    handler::{EthFrame, EvmTr, FrameData, FrameInitOrResult, FrameResult, evm::FrameInitResult},
    interpreter::{
        InstructionResult, InterpreterAction, interpreter::EthInterpreter, interpreter_action::FrameInit,
    },
    primitives::{Address, Bytes, U256, hardfork::SpecId},
};
use running::{Answer, End, FrameEnv, Running, Served};
use std::ops::{Deref, DerefMut};

type Frame = EthFrame<EthInterpreter>;

/// revm, whose frames may be programs.
pub(super) struct ProgramEvm<'v> {
    plain: PlainEvm<'v>,
    /// Whether code with a program's prefix runs as a program.
    enabled: bool,
    /// Programs run as machine code if they can.
    compiled: bool,
    /// `None`: all programs count as cached.
    recent: Option<Recent>,
    /// Programs that wait for calls, outermost first.
    waiting: Vec<Waiting>,
    /// Memory of the transaction's programs.
    pages: Pages,
    /// The account whose storage each frame uses, from the first to the top one; `None` for delegated code, which does not count
    /// as being in the contract.
    places: Vec<Option<Address>>,
}

struct Waiting {
    depth: usize,
    /// Pages that were open before it.
    before: u16,
    running: Running,
    answer: Answer,
}

impl<'v> Deref for ProgramEvm<'v> {
    type Target = PlainEvm<'v>;

    fn deref(&self) -> &PlainEvm<'v> {
        &self.plain
    }
}

impl DerefMut for ProgramEvm<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.plain
    }
}

impl<'v> ProgramEvm<'v> {
    pub(super) fn new(plain: PlainEvm<'v>, options: Options) -> Self {
        Self {
            plain,
            enabled: options.programs,
            compiled: options.compiled,
            recent: (!options.cached).then(Recent::default),
            waiting: Vec::new(),
            pages: Pages::default(),
            places: Vec::new(),
        }
    }

    /// Whether the top frame's code is a program. Init code never is.
    fn is_program(&mut self) -> bool {
        let frame = self.plain.frame_stack.get();
        matches!(frame.data, FrameData::Call(_))
            && is_program(frame.interpreter.bytecode.original_byte_slice())
    }

    /// Records the top frame's account; those of lower frames are already recorded.
    fn enter(&mut self) {
        let frame = self.plain.frame_stack.get();
        let input = &frame.interpreter.input;
        let is_own = input.bytecode_address.is_none_or(|code| code == input.target_address);
        self.places.truncate(frame.depth);
        self.places.push(is_own.then_some(input.target_address));
    }

    /// Runs the program of the top frame until it ends or calls.
    fn run_program(&mut self) -> InterpreterAction {
        let Self { plain, compiled, recent, waiting, pages, places, .. } = self;
        let frame = plain.frame_stack.get();
        let depth = frame.depth;
        let known = waiting.last().filter(|program| program.depth == depth);
        let before = known.map_or(pages.open, |program| program.before);
        let mut frame_env = FrameEnv {
            interpreter: &mut frame.interpreter,
            ctx: &mut plain.ctx,
            instructions: &plain.instruction,
            compiled: *compiled,
        };
        let action = match run(&mut frame_env, depth, before, waiting, pages, places, recent.as_mut()) {
            Ok(action) | Err(End::Action(action)) => action,
            Err(End::Halt(result)) => {
                frame_env.interpreter.halt(result);
                frame_env.interpreter.take_next_action()
            }
        };
        // However the program ends, its memory is freed.
        if matches!(action, InterpreterAction::Return(_)) {
            pages.open = before;
        }
        action
    }

    /// Checks a newly created program and charges for it. Other code must not begin with `EF`.
    fn activate(&mut self, action: InterpreterAction) -> InterpreterAction {
        let frame = self.plain.frame_stack.get();
        let InterpreterAction::Return(mut result) = action else { return action };
        let is_new = matches!(frame.data, FrameData::Create(_)) && result.is_ok();
        let rules = self.plain.ctx.cfg.spec.is_enabled_in(SpecId::LONDON);
        if is_new
            && result.output.first() == Some(&PREFIX[0])
            && (rules || is_program(&result.output))
            && let Err(failure) = loading::activate(&result.output, &mut result.gas, &mut self.plain.ctx)
        {
            result.result = failure;
        }
        InterpreterAction::Return(result)
    }
}

fn run(
    frame_env: &mut FrameEnv<'_, '_>,
    depth: usize,
    before: u16,
    waiting: &mut Vec<Waiting>,
    pages: &mut Pages,
    places: &[Option<Address>],
    recent: Option<&mut Recent>,
) -> Result<InterpreterAction, End> {
    let (mut running, mut step) = match waiting.pop_if(|program| program.depth == depth) {
        Some(Waiting { mut running, answer, .. }) => {
            running.machine.host_mut().pages = *pages;
            let value = running.answer(answer, frame_env)?;
            running.fill(&frame_env.interpreter.gas);
            let step = running.machine.resume(value);
            (running, step)
        }
        None => begin(frame_env, pages, places, recent)?,
    };
    let status = loop {
        // Settle first, because the request comes after the ink spent so far.
        running.settle(frame_env)?;
        let request = match step {
            Step::Finished(status) => break status,
            Step::Asks(Request::Exit { status }) => break status as i32,
            Step::Asks(request) => request,
            Step::Trapped if running.machine.ink() < 0 => return Err(InstructionResult::OutOfGas.into()),
            Step::Trapped => return Err(InstructionResult::InvalidFEOpcode.into()),
        };
        match running.serve(request, frame_env)? {
            Served::Now(value) => {
                running.fill(&frame_env.interpreter.gas);
                step = running.machine.resume(value);
            }
            Served::Later(action, answer) => {
                *pages = running.machine.host().pages;
                waiting.push(Waiting { depth, before, running, answer });
                return Ok(action);
            }
        }
    };
    let host = running.machine.host_mut();
    *pages = host.pages;
    let output = Bytes::from(std::mem::take(&mut host.output));
    // A partial unit of gas is rounded up.
    if running.ink > 0 && !frame_env.interpreter.gas.record_regular_cost(1) {
        return Err(InstructionResult::OutOfGas.into());
    }
    let gas = &mut frame_env.interpreter.gas;
    let shortfall = return_data_gas(output.len()).saturating_sub(gas.limit().saturating_sub(gas.remaining()));
    if !gas.record_regular_cost(shortfall) {
        return Err(InstructionResult::OutOfGas.into());
    }
    let result = if status == 0 { InstructionResult::Return } else { InstructionResult::Revert };
    Ok(InterpreterAction::new_return(result, output, frame_env.interpreter.gas))
}

/// Starts the program in a frame's code.
fn begin(
    frame_env: &mut FrameEnv<'_, '_>,
    pages: &mut Pages,
    places: &[Option<Address>],
    recent: Option<&mut Recent>,
) -> Result<(Running, Step), End> {
    let hash = frame_env.interpreter.bytecode.get_or_calculate_hash();
    let program = loading::load(hash, frame_env.interpreter.bytecode.original_byte_slice(), frame_env.ctx)?;
    let is_cached = recent.is_none_or(|recent| recent.touch(hash));
    let start_gas = program.parts.call_gas() + if is_cached { 0 } else { program.parts.uncached_gas() };
    let memory_gas = pages.take(program.parts.pages).ok_or(InstructionResult::MemoryLimitOOG)?;
    let db = &mut frame_env.ctx.journaled_state.database;
    if db.tracing.counts {
        db.work.add_wasm(0, 1);
    }
    if !frame_env.interpreter.gas.record_regular_cost(start_gas + memory_gas) {
        return Err(InstructionResult::OutOfGas.into());
    }
    let (ctx, input) = (&*frame_env.ctx, &frame_env.interpreter.input);
    let (block, tx) = (&ctx.block, &ctx.tx);
    let address = input.target_address;
    let context = CallContext {
        address,
        sender: input.caller_address,
        value: input.call_value,
        origin: tx.caller(),
        gas_price: U256::from(tx.effective_gas_price(block.basefee().into())),
        base_fee: U256::from(block.basefee()),
        coinbase: block.beneficiary(),
        gas_limit: block.gas_limit(),
        number: block.number().saturating_to(),
        timestamp: block.timestamp().saturating_to(),
        chain_id: ctx.cfg.chain_id(),
        reentrant: places.iter().filter(|place| **place == Some(address)).count() > 1,
    };
    let host = Host::new(context, input.input.bytes(ctx), *pages);
    let machine = program.instance(host, frame_env.compiled).ok_or(InstructionResult::InvalidFEOpcode)?;
    let mut running = Running::new(machine);
    running.fill(&frame_env.interpreter.gas);
    let step = running.machine.start();
    Ok((running, step))
}

impl<'v> EvmTr for ProgramEvm<'v> {
    type Context = Ctx<'v>;
    type Instructions = <PlainEvm<'v> as EvmTr>::Instructions;
    type Precompiles = <PlainEvm<'v> as EvmTr>::Precompiles;
    type Frame = Frame;

    fn all(&self) -> (&Self::Context, &Self::Instructions, &Self::Precompiles, &FrameStack<Frame>) {
        self.plain.all()
    }

    fn all_mut(
        &mut self,
    ) -> (&mut Self::Context, &mut Self::Instructions, &mut Self::Precompiles, &mut FrameStack<Frame>) {
        self.plain.all_mut()
    }

    fn frame_init(
        &mut self,
        init: FrameInit,
    ) -> Result<FrameInitResult<'_, Frame>, ContextError<StateError>> {
        if init.depth == 0 {
            // An error may have ended the last transaction in the middle of a call.
            self.waiting.clear();
            self.pages = Pages::default();
            if let Some(recent) = &mut self.recent {
                recent.clear();
            }
        }
        self.plain.frame_init(init)
    }

    fn frame_run(&mut self) -> Result<FrameInitOrResult<Frame>, ContextError<StateError>> {
        if !self.enabled {
            return interpreter::run_frame(&mut self.plain);
        }
        self.enter();
        let action =
            if self.is_program() { self.run_program() } else { interpreter::run_code(&mut self.plain) };
        let action = self.activate(action);
        interpreter::follow(&mut self.plain, action)
    }

    fn frame_return_result(
        &mut self,
        result: FrameResult,
    ) -> Result<Option<FrameResult>, ContextError<StateError>> {
        self.plain.frame_return_result(result)
    }
}
