//! Runs a frame's bytecode: common opcodes by [handlers of our own](common), and all others by revm's table.
//!
//! Our handlers take only steps that succeed. They stop before any other, so every halt and its gas are revm's.

mod code;
mod common;
mod hashes;
mod stack;

use super::PlainEvm;
use crate::{StateError, WorkClass, executor::Options};
use hashes::RecentHashes;
use revm::{
    bytecode::opcode,
    context::ContextError,
    handler::{EthFrame, FrameInitOrResult, instructions::InstructionProvider},
    interpreter::{
        GasTable, InterpreterAction,
        interpreter::EthInterpreter,
        interpreter_types::{Jumps, LoopControl},
    },
};

/// The interpreter's per-block cache; `None` if revm executes every step.
pub(super) struct Shortcuts(Option<RecentHashes>);

impl Shortcuts {
    pub(super) fn new(options: Options, costs: &GasTable) -> Self {
        // The table that keeps the inputs of hashes must see all of them.
        let is_used = !options.revm_only && !options.keeps_hashed && common::agrees_with(costs);
        Self(is_used.then(RecentHashes::default))
    }
}

pub(super) type FrameOutcome = Result<FrameInitOrResult<EthFrame<EthInterpreter>>, ContextError<StateError>>;

/// Runs the top frame, whose code is the EVM's, until it ends or calls.
pub(super) fn run_frame(evm: &mut PlainEvm<'_>) -> FrameOutcome {
    let action = run_code(evm);
    follow(evm, action)
}

/// Ends the top frame, or begins the call that it asks for.
pub(super) fn follow(evm: &mut PlainEvm<'_>, action: InterpreterAction) -> FrameOutcome {
    let frame = evm.frame_stack.get();
    frame.process_next_action(&mut evm.ctx, action).inspect(|next| {
        if next.is_result() {
            frame.set_finished(true);
        }
    })
}

pub(super) fn run_code(evm: &mut PlainEvm<'_>) -> InterpreterAction {
    let PlainEvm { ctx, instruction, frame_stack, inspector: shortcuts, .. } = evm;
    let (table, costs) = (instruction.instruction_table(), instruction.gas_table());
    let interpreter = &mut frame_stack.get().interpreter;
    let Some(hashes) = &mut shortcuts.0 else { return interpreter.run_plain(table, costs, ctx) };
    let is_counted = ctx.journaled_state.database.tracing.counts;
    let end = loop {
        let taken = common::run(interpreter).unwrap_or_default();
        let work = &mut ctx.journaled_state.database.work;
        if is_counted {
            work.add_wide(WorkClass::Simple, taken.simple);
            work.add_wide(WorkClass::MemoryWord, taken.memory_words);
        }
        if interpreter.bytecode.opcode() == opcode::KECCAK256
            && hashes.step(interpreter, costs, &ctx.cfg.gas_params).is_some()
        {
            if is_counted {
                work.add(WorkClass::HashCall, 1);
                work.add(WorkClass::HashWord, hashes::WORDS);
            }
        } else if let Err(end) = interpreter.step(table, costs, ctx) {
            break end;
        }
    };
    if interpreter.bytecode.action().is_none() {
        interpreter.halt(end);
    }
    interpreter.take_next_action()
}
