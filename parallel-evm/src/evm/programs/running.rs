//! A running program, whose requests are served by opcodes on its frame's interpreter.

use super::super::{Ctx, PlainEvm};
use crate::{
    WorkClass,
    wasm::{
        CODE_READ_GAS, CallKind, EVM_INK, INK_PER_GAS, Machine, Request, STORE_RESERVE_GAS, Span,
        cached_read_gas, cached_write_gas, reserve_gas, write_ink,
    },
};
use revm::{
    bytecode::opcode,
    handler::EvmTr,
    interpreter::{
        Gas, InstructionContext, InstructionResult, Interpreter, InterpreterAction,
        interpreter::EthInterpreter, interpreter_types::LoopControl, num_words,
    },
    primitives::{Address, B256, Bytes, KECCAK_EMPTY, U256},
};
use std::collections::BTreeMap;

/// A slot in a program's storage cache.
#[derive(Clone, Copy)]
pub(super) struct CachedSlot {
    value: U256,
    /// The value in the state, if known.
    known: Option<U256>,
}

/// A running or suspended program.
pub(super) struct Running {
    pub(super) machine: Box<dyn Machine>,
    /// The ink that it may still spend before gas is settled.
    granted: i64,
    /// Spent ink that is less than a unit of gas.
    pub(super) ink: u64,
    slots: BTreeMap<U256, CachedSlot>,
    reads: u32,
    writes: u32,
    /// The code that it read last, if not empty: reading that again costs no gas.
    last_code: Option<(Address, Bytes)>,
}

/// Where the outcome of a call goes.
#[derive(Clone, Copy)]
pub(super) enum Answer {
    Call { length_into: u32 },
    Create { into: u32, length_into: u32 },
}

/// The result of serving a request.
pub(super) enum Served {
    /// The program resumes with this result, if the function has one.
    Now(Option<i32>),
    /// It waits for a call.
    Later(InterpreterAction, Answer),
}

/// Why a frame ends before its program does.
pub(super) enum End {
    /// An exceptional halt: all gas is gone.
    Halt(InstructionResult),
    /// The opcode has set the next action.
    Action(InterpreterAction),
}

impl From<InstructionResult> for End {
    fn from(result: InstructionResult) -> Self {
        Self::Halt(result)
    }
}

/// The frame's interpreter, and what its opcodes need.
pub(super) struct FrameEnv<'f, 'v> {
    pub(super) interpreter: &'f mut Interpreter<EthInterpreter>,
    pub(super) ctx: &'f mut Ctx<'v>,
    pub(super) instructions: &'f <PlainEvm<'v> as EvmTr>::Instructions,
    /// Programs run as machine code if they can.
    pub(super) compiled: bool,
}

impl FrameEnv<'_, '_> {
    /// Executes an opcode; the first operand is the top of the stack.
    fn opcode(&mut self, opcode: u8, operands: &[U256]) -> Result<(), End> {
        for operand in operands.iter().rev() {
            // The stack holds nothing else.
            let _ = self.interpreter.stack.push(*operand);
        }
        let place = usize::from(opcode);
        let gas = self.instructions.gas_table()[place];
        if !self.interpreter.gas.record_regular_cost(gas.into()) {
            return Err(InstructionResult::OutOfGas.into());
        }
        let step = InstructionContext { interpreter: &mut *self.interpreter, host: &mut *self.ctx };
        match self.instructions.instruction_table()[place].execute(step) {
            Ok(()) => Ok(()),
            Err(result) => Err(match self.interpreter.bytecode.action().is_some() {
                true => End::Action(self.interpreter.take_next_action()),
                false => End::Halt(result),
            }),
        }
    }

    /// Executes an opcode and returns its result.
    fn opcode_result(&mut self, opcode: u8, operands: &[U256]) -> Result<U256, End> {
        self.opcode(opcode, operands)?;
        self.interpreter.stack.pop().map_err(|_| InstructionResult::StackUnderflow.into())
    }

    /// Writes a slot. Stylus checks the reserve of EIP-2200 once per flush, so the opcode's own check is met with a loan.
    fn store(&mut self, key: U256, value: U256) -> Result<(), End> {
        let remaining = self.interpreter.gas.remaining();
        let loan = (STORE_RESERVE_GAS + 1).saturating_sub(remaining);
        self.interpreter.gas.set_remaining(remaining + loan);
        let stored = self.opcode(opcode::SSTORE, &[key, value]);
        let left = self.interpreter.gas.remaining().checked_sub(loan);
        self.interpreter.gas.set_remaining(left.unwrap_or(0));
        stored?;
        left.map(drop).ok_or_else(|| InstructionResult::OutOfGas.into())
    }

    /// The code hash in the state. Unlike with `EXTCODEHASH`, it is zero only if the account does not exist.
    fn code_hash(&mut self, account: Address) -> Result<B256, End> {
        let hash = B256::from(self.opcode_result(opcode::EXTCODEHASH, &[word(account)])?);
        if !hash.is_zero() {
            return Ok(hash);
        }
        let journal = &mut self.ctx.journaled_state;
        if let Some(loaded) = journal.database.log.loaded(account) {
            loaded.existence = true;
        }
        let exists =
            journal.inner.state.get(&account).is_some_and(|account| !account.is_loaded_as_not_existing());
        Ok(if exists { KECCAK_EMPTY } else { B256::ZERO })
    }

    /// Copies bytes to the start of the frame's memory, where opcodes read them. The program has paid for the copy.
    fn write_memory(&mut self, bytes: &[u8]) {
        self.room(bytes.len());
        if !bytes.is_empty() {
            self.interpreter.memory.set(0, bytes);
        }
    }

    fn room(&mut self, length: usize) {
        let words = num_words(length);
        if words > self.interpreter.gas.memory().words_num {
            self.interpreter.memory.resize(words * 32);
            self.interpreter.gas.memory_mut().words_num = words;
        }
    }
}

fn word(address: Address) -> U256 {
    address.into_word().into()
}

impl Running {
    pub(super) fn new(machine: Box<dyn Machine>) -> Self {
        Self { machine, granted: 0, ink: 0, slots: BTreeMap::new(), reads: 0, writes: 0, last_code: None }
    }

    /// Grants the program ink for the remaining gas.
    pub(super) fn fill(&mut self, gas: &Gas) {
        let ink = gas.remaining().saturating_mul(INK_PER_GAS).saturating_sub(self.ink);
        self.granted = i64::try_from(ink).unwrap_or(i64::MAX);
        self.machine.set_ink(self.granted);
    }

    /// Converts the spent ink into gas, and into work if that is counted.
    pub(super) fn settle(&mut self, frame_env: &mut FrameEnv<'_, '_>) -> Result<(), End> {
        let left = self.machine.ink().max(0);
        let spent = (self.granted - left).max(0) as u64;
        self.granted = left;
        let host = self.machine.host_mut();
        let (gas, hashed) = (std::mem::take(&mut host.due_gas), std::mem::take(&mut host.hashed));
        let db = &mut frame_env.ctx.journaled_state.database;
        if db.tracing.counts {
            // Hashing is work of its own class.
            db.work.add_wasm(spent.saturating_sub(hashed.ink), 0);
            db.work.add(WorkClass::HashCall, hashed.calls);
            db.work.add_wide(WorkClass::HashWord, hashed.words);
        }
        self.ink += spent;
        let gas = gas.saturating_add(self.ink / INK_PER_GAS);
        self.ink %= INK_PER_GAS;
        match frame_env.interpreter.gas.record_regular_cost(gas) {
            true => Ok(()),
            false => Err(InstructionResult::OutOfGas.into()),
        }
    }

    /// Charges ink for a cost that is only known now.
    fn pay(&mut self, ink: u64, frame_env: &mut FrameEnv<'_, '_>) -> Result<(), End> {
        self.ink += ink;
        let gas = self.ink / INK_PER_GAS;
        self.ink %= INK_PER_GAS;
        match frame_env.interpreter.gas.record_regular_cost(gas) {
            true => Ok(()),
            false => Err(InstructionResult::OutOfGas.into()),
        }
    }

    fn write(&mut self, at: u32, bytes: &[u8]) -> Result<(), End> {
        self.machine.write(at, bytes).ok_or_else(|| InstructionResult::InvalidOperandOOG.into())
    }

    fn write_word(&mut self, at: u32, word: U256) -> Result<(), End> {
        self.write(at, &word.to_be_bytes::<32>())
    }

    /// Copies a range of the program's memory to where opcodes read it.
    fn lend(&self, span: Span, frame_env: &mut FrameEnv<'_, '_>) -> Result<U256, End> {
        frame_env.write_memory(self.machine.bytes(span).ok_or(InstructionResult::InvalidOperandOOG)?);
        Ok(U256::from(span.length))
    }

    /// Writes the program's changed slots to the state.
    fn flush(&mut self, clear: bool, frame_env: &mut FrameEnv<'_, '_>) -> Result<(), End> {
        for (key, slot) in &mut self.slots {
            if slot.known != Some(slot.value) {
                frame_env.store(*key, slot.value)?;
                slot.known = Some(slot.value);
            }
        }
        if clear {
            self.slots.clear();
        }
        Ok(())
    }

    /// Reads an account's code, and pays for that.
    fn code(&mut self, code_address: Address, frame_env: &mut FrameEnv<'_, '_>) -> Result<Bytes, End> {
        if let Some((_, code)) = self.last_code.as_ref().filter(|(address, _)| *address == code_address) {
            return Ok(code.clone());
        }
        self.pay(CODE_READ_GAS * INK_PER_GAS, frame_env)?;
        frame_env.opcode_result(opcode::EXTCODESIZE, &[word(code_address)])?;
        let account = frame_env.ctx.journaled_state.inner.state.get(&code_address);
        let code = account.and_then(|account| account.info.code.as_ref());
        let code = code.map_or_else(Bytes::new, revm::state::Bytecode::original_bytes);
        if !code.is_empty() {
            self.last_code = Some((code_address, code.clone()));
        }
        Ok(code)
    }

    #[allow(clippy::too_many_lines, reason = "a table")]
    pub(super) fn serve(
        &mut self,
        request: Request,
        frame_env: &mut FrameEnv<'_, '_>,
    ) -> Result<Served, End> {
        // Only whole units count: a partly spent one is gone.
        if frame_env.interpreter.gas.remaining().saturating_sub(u64::from(self.ink > 0))
            < reserve_gas(&request)
        {
            return Err(InstructionResult::OutOfGas.into());
        }
        let zero = U256::ZERO;
        let mut result = None;
        match request {
            Request::Load { key, into } => {
                self.reads += 1;
                self.pay(cached_read_gas(self.reads) * INK_PER_GAS, frame_env)?;
                let value = match self.slots.get(&key) {
                    Some(slot) => slot.value,
                    None => {
                        self.pay(EVM_INK, frame_env)?;
                        let value = frame_env.opcode_result(opcode::SLOAD, &[key])?;
                        self.slots.insert(key, CachedSlot { value, known: Some(value) });
                        value
                    }
                };
                self.write_word(into, value)?;
            }
            Request::Store { key, value } => {
                self.writes += 1;
                self.pay(cached_write_gas(self.writes) * INK_PER_GAS, frame_env)?;
                self.slots.entry(key).or_insert(CachedSlot { value, known: None }).value = value;
            }
            Request::Flush { clear } => self.flush(clear, frame_env)?,
            Request::TransientLoad { key, into } => {
                let value = frame_env.opcode_result(opcode::TLOAD, &[key])?;
                self.write_word(into, value)?;
            }
            Request::TransientStore { key, value } => frame_env.opcode(opcode::TSTORE, &[key, value])?,
            Request::Call { kind, to, value, gas, data, length_into } => {
                let length = self.lend(data, frame_env)?;
                let (gas, to) = (U256::from(gas), word(to));
                let called = match kind {
                    CallKind::Call => {
                        frame_env.opcode(opcode::CALL, &[gas, to, value, zero, length, zero, zero])
                    }
                    CallKind::Delegate => {
                        frame_env.opcode(opcode::DELEGATECALL, &[gas, to, zero, length, zero, zero])
                    }
                    CallKind::Static => {
                        frame_env.opcode(opcode::STATICCALL, &[gas, to, zero, length, zero, zero])
                    }
                };
                return waits(called, Answer::Call { length_into });
            }
            Request::Create { value, salt, code, into, length_into } => {
                let length = self.lend(code, frame_env)?;
                let created = match salt {
                    None => frame_env.opcode(opcode::CREATE, &[value, zero, length]),
                    Some(salt) => frame_env.opcode(opcode::CREATE2, &[value, zero, length, salt]),
                };
                return waits(created, Answer::Create { into, length_into });
            }
            Request::Log { data: Span { at, length }, topics } => {
                let mut operands = vec![zero, U256::from(length - topics * 32)];
                for topic in 0..topics {
                    let bytes = self.machine.bytes(Span { at: at.saturating_add(topic * 32), length: 32 });
                    operands.push(U256::from_be_slice(bytes.ok_or(InstructionResult::InvalidOperandOOG)?));
                }
                let data = Span { at: at.saturating_add(topics * 32), length: length - topics * 32 };
                self.lend(data, frame_env)?;
                frame_env.opcode(opcode::LOG0 + topics as u8, &operands)?;
            }
            Request::Balance { account, into } => {
                let balance = frame_env.opcode_result(opcode::BALANCE, &[word(account)])?;
                self.write_word(into, balance)?;
            }
            Request::CodeSize { account } => result = Some(self.code(account, frame_env)?.len() as i32),
            Request::Code { account, part, into } => {
                let code = self.code(account, frame_env)?;
                self.pay(write_ink(code.len() as u32), frame_env)?;
                let copied = part.clipped(&code);
                self.write(into, copied)?;
                result = Some(copied.len() as i32);
            }
            Request::CodeHash { account, into } => {
                self.write(into, frame_env.code_hash(account)?.as_slice())?
            }
            Request::OutOfInk => return Err(InstructionResult::OutOfGas.into()),
            Request::Exit { .. } | Request::Fault => return Err(InstructionResult::InvalidOperandOOG.into()),
        }
        Ok(Served::Now(result))
    }

    /// Passes the outcome of a call to the program.
    pub(super) fn answer(
        &mut self,
        answer: Answer,
        frame_env: &mut FrameEnv<'_, '_>,
    ) -> Result<Option<i32>, End> {
        let outcome = frame_env.interpreter.stack.pop().unwrap_or_default();
        let returned = frame_env.interpreter.return_data.0.clone();
        let length = (returned.len() as u32).to_le_bytes();
        self.machine.host_mut().returned = returned;
        match answer {
            Answer::Call { length_into } => {
                self.write(length_into, &length)?;
                Ok(Some(outcome.is_zero().into()))
            }
            Answer::Create { into, length_into } => {
                self.write(length_into, &length)?;
                self.write(into, &outcome.to_be_bytes::<32>()[12..])?;
                Ok(None)
            }
        }
    }
}

/// A call leaves the interpreter with a new frame, unless something forbids it.
pub(super) fn waits(called: Result<(), End>, answer: Answer) -> Result<Served, End> {
    match called {
        Err(End::Action(action @ InterpreterAction::NewFrame(_))) => Ok(Served::Later(action, answer)),
        Err(end) => Err(end),
        // The call failed and left its status on the stack, which no such opcode does before Amsterdam.
        Ok(()) => Err(InstructionResult::CallTooDeep.into()),
    }
}
