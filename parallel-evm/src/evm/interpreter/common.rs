//! The opcodes that touch only the stack, the program counter and memory that is paid for, as most do.
//!
//! This is threaded code: each opcode's handler ends with a tail call of the next one's. The program counter, the gas and the stack's size
//! stay in registers, each handler has its own branches to predict, and a jump takes its `PUSH2` and its `JUMPDEST` along.

use super::{
    code::{Code, Cursor},
    stack::{Words, copied, exchange},
};
use revm::{
    bytecode::opcode::*,
    interpreter::{GasTable, Interpreter, instructions::gas_table, interpreter_types::Jumps},
    primitives::{U256, hardfork::SpecId},
};

/// No fork has changed the gas of these opcodes.
const COSTS: GasTable = gas_table();

/// Whether a fork's gas is that of the handlers.
pub(super) fn agrees_with(costs: &GasTable) -> bool {
    let ranges = [ADD..=SHR, POP..=MSTORE, JUMP..=JUMPDEST, PUSH0..=SWAP16];
    ranges.into_iter().flatten().map(usize::from).all(|op| costs[op] == COSTS[op])
}

/// The steps that were taken, by their class of work.
#[derive(Clone, Copy, Default)]
pub(super) struct Taken {
    pub(super) simple: u64,
    pub(super) memory_words: u64,
}

/// The gas that is left, above the number of steps so far, so that one addition updates both.
#[derive(Clone, Copy)]
struct Meter(i32);

impl Meter {
    /// Every step costs gas, so the steps fit into these bits.
    const STEP_BITS: u32 = 16;
    /// The maximum gas per entry into the handlers. It bounds the recursion where tail calls are not optimised.
    const LENT_MAX: u64 = 512;
    /// The maximum gas that one handler spends.
    const RESERVE: u64 = (COSTS[PUSH2 as usize] + COSTS[JUMPI as usize] + COSTS[JUMPDEST as usize]) as u64;

    #[inline(always)]
    fn pay<const OP: u8>(&mut self) {
        self.0 += const { 1 - ((COSTS[OP as usize] as i32) << Self::STEP_BITS) };
    }

    fn gas(self) -> i32 {
        self.0 >> Self::STEP_BITS
    }

    fn steps(self) -> u64 {
        (self.0 as u16).into()
    }
}

/// The state of a call frame that is not passed in registers.
struct Frame<'a> {
    code: Code<'a>,
    memory: &'a mut [u8],
    spec: SpecId,
    memory_words: u64,
    /// The position, the stack's length and the meter after the last step.
    end: (Cursor<'a>, usize, Meter),
}

/// The arguments of a handler.
struct Machine<'f, 'a> {
    frame: &'f mut Frame<'a>,
    cursor: Cursor<'a>,
    stack: Words<'a>,
    meter: Meter,
}

/// Takes the step at the cursor, and ends by calling the next handler.
type Handler = for<'a> fn(&mut Frame<'a>, Cursor<'a>, Words<'a>, Meter);

/// Takes steps up to the first that is not common or might fail.
#[inline(always)]
pub(super) fn run(interpreter: &mut Interpreter) -> Option<Taken> {
    let Interpreter { bytecode, gas, stack, memory, runtime_flag, .. } = interpreter;
    let lent = gas.remaining().checked_sub(Meter::RESERVE)?.min(Meter::LENT_MAX) as i32;
    let (code, meter) = (Code::of(bytecode)?, Meter(lent << Meter::STEP_BITS));
    // SAFETY: revm's program counter points to the next opcode.
    let cursor = unsafe { code.at(bytecode.pc()) };
    let (memory, end) = (&mut *memory.context_memory_mut(), (cursor, stack.len(), meter));
    let mut frame = Frame { code, memory, spec: runtime_flag.spec_id, memory_words: 0, end };
    HANDLERS[usize::from(cursor.opcode())](&mut frame, cursor, Words::of(stack)?, meter);
    let Frame { end: (cursor, len, meter), memory_words, .. } = frame;
    let pc = code.pc(cursor);
    // SAFETY: `Words` guarantees that `len` words are initialised.
    unsafe { stack.data_mut().set_len(len) };
    gas.set_remaining(gas.remaining() - (lent - meter.gas()) as u64);
    bytecode.absolute_jump(pc);
    Some(Taken { simple: meter.steps() - memory_words, memory_words })
}

#[inline(never)]
fn stop<'a>(frame: &mut Frame<'a>, cursor: Cursor<'a>, stack: Words<'a>, meter: Meter) {
    frame.end = (cursor, stack.len(), meter);
}

static HANDLERS: [Handler; 256] = {
    let mut table: [Handler; 256] = [stop; 256];
    macro_rules! handle {
        ($($op:ident: |$machine:ident| $steps:expr;)+) => {$({
            #[inline(never)]
            fn handler<'a>(frame: &mut Frame<'a>, cursor: Cursor<'a>, stack: Words<'a>, meter: Meter) {
                let mut $machine = Machine { frame, cursor, stack, meter };
                let goes_on = $steps.is_some() && $machine.meter.0 >= 0;
                match goes_on {
                    true => $machine.dispatch::<$op>(),
                    false => $machine.pass_to(stop),
                }
            }
            table[$op as usize] = handler;
        })+};
    }
    macro_rules! plain {
        ($($op:ident: |$m:ident| $effect:expr;)+) => { handle! { $($op: |$m| $effect.map(|()| $m.next::<$op>());)+ } };
    }
    macro_rules! pushes {
        // SAFETY: the table has each handler at its opcode.
        ($($op:ident)+) => { handle! { $($op: |m| unsafe { m.push::<$op, { ($op - PUSH0) as usize }>() };)+ } };
    }
    pushes!(PUSH1 PUSH2 PUSH3 PUSH4 PUSH5 PUSH6 PUSH7 PUSH8 PUSH9 PUSH10 PUSH11 PUSH12 PUSH13 PUSH14 PUSH15 PUSH16);
    pushes!(PUSH17 PUSH18 PUSH19 PUSH20 PUSH21 PUSH22 PUSH23 PUSH24 PUSH25 PUSH26 PUSH27 PUSH28 PUSH29 PUSH30 PUSH31 PUSH32);
    plain! {
        PUSH0: |m| m.since(SpecId::SHANGHAI).and_then(|()| m.stack.push(U256::ZERO));
        JUMPDEST: |m| Some(());
        POP: |m| m.stack.discard::<1>();
        DUP1: |m| m.duplicate();
        SWAP1: |m| m.swap();
        ADD: |m| m.binary(U256::wrapping_add);
        SUB: |m| m.binary(U256::wrapping_sub);
        MUL: |m| m.binary(U256::wrapping_mul);
        LT: |m| m.binary(|a, b| flag(is_less(a, b)));
        GT: |m| m.binary(|a, b| flag(is_less(b, a)));
        SLT: |m| m.binary(|a, b| flag(is_less(a ^ SIGN, b ^ SIGN)));
        SGT: |m| m.binary(|a, b| flag(is_less(b ^ SIGN, a ^ SIGN)));
        EQ: |m| m.binary(|a, b| flag(is_zero(a ^ b)));
        AND: |m| m.binary(|a, b| a & b);
        OR: |m| m.binary(|a, b| a | b);
        XOR: |m| m.binary(|a, b| a ^ b);
        ISZERO: |m| m.stack.top().map(|[word]| *word = flag(is_zero(copied(word))));
        NOT: |m| m.stack.top().map(|[word]| *word = !copied(word));
        SHL: |m| m.shift(U256::wrapping_shl);
        SHR: |m| m.shift(U256::wrapping_shr);
        MLOAD: |m| m.load();
        MSTORE: |m| m.store();
    }
    handle! {
        JUMP: |m| m.small_top().and_then(|target| m.jump::<JUMP, 1>(target));
        JUMPI: |m| m.small_top().and_then(|target| m.branch::<2>(target, m.cursor));
    }
    let mut op = DUP1;
    while op <= SWAP16 {
        table[op as usize] = table[handled_as(op) as usize];
        op += 1;
    }
    table
};

/// The bits that all `DUP`s have in common, as do all `SWAP`s.
const FAMILY: u8 = 0xf0;

/// The opcode whose handler is used. All `DUP`s share one, and so do all `SWAP`s, so that no branch depends on their depth.
const fn handled_as(op: u8) -> u8 {
    if matches!(op, DUP1..=SWAP16) { op & FAMILY } else { op }
}

/// The opcode that usually follows another in compiled code.
const fn usual_successor(op: u8) -> Option<u8> {
    Some(match op {
        ISZERO | EQ => PUSH2,
        LT | GT | SLT | SGT => ISZERO,
        POP => POP,
        PUSH4 => EQ,
        PUSH20 => AND,
        SHL => SUB,
        _ => return None,
    })
}

/// Flipping it turns the order of signed words into that of unsigned ones.
const SIGN: U256 = U256::from_limbs([0, 0, 0, 1 << 63]);

/// A word as an offset or a distance, if it is small enough to be one.
#[inline(always)]
pub(super) fn small(word: &U256) -> Option<usize> {
    let [low, a, b, c] = *word.as_limbs();
    (a | b | c | low >> 31 == 0).then_some(low as usize)
}

#[inline(always)]
fn is_zero(word: U256) -> bool {
    let [a, b, c, d] = word.into_limbs();
    a | b | c | d == 0
}

#[inline(always)]
fn is_less(a: U256, b: U256) -> bool {
    a.overflowing_sub(b).1
}

#[inline(always)]
fn flag(is_set: bool) -> U256 {
    U256::from_limbs([is_set.into(), 0, 0, 0])
}

/// A method that returns `None` has changed nothing, or has taken whole steps.
impl<'a> Machine<'_, 'a> {
    /// Calls the handler of the opcode after `OP`. The most frequent are called directly, which costs less than the table's indirect branch.
    #[inline(always)]
    fn dispatch<const OP: u8>(self) {
        let op = self.cursor.opcode();
        match const { usual_successor(OP) } {
            Some(usual) if op == usual => self.pass_to(HANDLERS[usize::from(usual)]),
            _ if op & FAMILY == DUP1 => self.pass_to(HANDLERS[usize::from(DUP1)]),
            _ if op == PUSH1 => self.pass_to(HANDLERS[usize::from(PUSH1)]),
            _ if op & FAMILY == SWAP1 => self.pass_to(HANDLERS[usize::from(SWAP1)]),
            _ => self.pass_to(HANDLERS[usize::from(op)]),
        }
    }

    #[inline(always)]
    fn pass_to(self, handler: Handler) {
        handler(self.frame, self.cursor, self.stack, self.meter);
    }

    #[inline(always)]
    fn since(&self, fork: SpecId) -> Option<()> {
        self.frame.spec.is_enabled_in(fork).then_some(())
    }

    #[inline(always)]
    fn small_top(&mut self) -> Option<usize> {
        small(&self.stack.top::<1>()?[0])
    }

    /// Pays for the opcode and moves on. It has no immediate bytes.
    #[inline(always)]
    fn next<const OP: u8>(&mut self) {
        const { assert!(OP != STOP && !matches!(OP, PUSH1..=PUSH32)) };
        debug_assert_eq!(handled_as(self.cursor.opcode()), OP);
        // SAFETY: as asserted.
        self.cursor = unsafe { self.cursor.split::<0>() }.1;
        self.meter.pay::<OP>();
    }

    /// # Safety
    /// The opcode is a push of `BYTES` bytes.
    #[inline(always)]
    unsafe fn push<const OP: u8, const BYTES: usize>(&mut self) -> Option<()> {
        // SAFETY: guaranteed by the caller.
        let (bytes, after) = unsafe { self.cursor.split::<BYTES>() };
        let mut word = [0; 32];
        word[32 - BYTES..].copy_from_slice(&bytes);
        let word = U256::from_be_bytes(word);
        let target = word.as_limbs()[0] as usize;
        match after.opcode() {
            JUMP if OP == PUSH2 && self.stack.has_room() => self.jump::<JUMP, 0>(target)?,
            JUMPI if OP == PUSH2 && self.stack.has_room() => self.branch::<1>(target, after)?,
            _ => {
                self.stack.push(word)?;
                self.cursor = after;
            }
        }
        self.meter.pay::<OP>();
        Some(())
    }

    /// The `JUMPI` at a position. The lowest of its operands on the stack is the condition.
    #[inline(always)]
    fn branch<const OPERANDS: usize>(&mut self, target: usize, position: Cursor<'a>) -> Option<()> {
        if !is_zero(copied(&self.stack.top::<OPERANDS>()?[0])) {
            return self.jump::<JUMPI, OPERANDS>(target);
        }
        self.stack.discard::<OPERANDS>()?;
        self.cursor = position;
        self.next::<JUMPI>();
        Some(())
    }

    /// A taken jump, with `OPERANDS` operands on the stack, and the `JUMPDEST` at its target.
    #[inline(always)]
    fn jump<const OP: u8, const OPERANDS: usize>(&mut self, target: usize) -> Option<()> {
        let after = self.frame.code.after_destination(target)?;
        self.stack.discard::<OPERANDS>()?;
        self.cursor = after;
        self.meter.pay::<OP>();
        self.meter.pay::<JUMPDEST>();
        Some(())
    }

    /// Any of the `DUP`s.
    #[inline(always)]
    fn duplicate(&mut self) -> Option<()> {
        let words = usize::from(self.cursor.opcode() & !FAMILY) + 1;
        let word = copied(self.stack.topmost(words)?.first()?);
        self.stack.push(word)
    }

    /// Any of the `SWAP`s.
    #[inline(always)]
    fn swap(&mut self) -> Option<()> {
        let words = usize::from(self.cursor.opcode() & !FAMILY) + 2;
        let [deepest, .., top] = self.stack.topmost(words)? else { return None };
        exchange(deepest, top);
        Some(())
    }

    /// The topmost word is the first operand.
    #[inline(always)]
    fn binary(&mut self, operation: impl Fn(U256, U256) -> U256) -> Option<()> {
        let [second, first] = self.stack.top()?;
        *second = operation(copied(first), copied(second));
        self.stack.discard::<1>()
    }

    #[inline(always)]
    fn shift(&mut self, operation: impl Fn(U256, usize) -> U256) -> Option<()> {
        self.since(SpecId::PETERSBURG)?;
        let bits = self.small_top().filter(|bits| *bits < 256)?;
        self.binary(|_, value| operation(value, bits))
    }

    #[inline(always)]
    fn load(&mut self) -> Option<()> {
        let [word] = self.stack.top()?;
        *word = U256::from_be_bytes::<32>(*self.frame.memory.get(small(word)?..)?.first_chunk()?);
        self.frame.memory_words += 1;
        Some(())
    }

    #[inline(always)]
    fn store(&mut self) -> Option<()> {
        let [value, offset] = self.stack.top()?;
        *self.frame.memory.get_mut(small(offset)?..)?.first_chunk_mut()? = copied(value).to_be_bytes::<32>();
        self.frame.memory_words += 1;
        self.stack.discard::<2>()
    }
}
