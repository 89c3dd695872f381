//! The size of a function's frame, by the rule of Stylus (OffchainLabs/nitro, `crates/prover/src/programs/depth.rs`).
//!
//! Stylus estimates the operand stack after it has added its metering code, so that code's operands count. The estimate is
//! not the validator's: a block's result counts from the block's start, and a call's result beside its arguments.

use wasmparser::{BlockType, Operator};

/// Words that the frames of a program may not reach in total, since ArbOS 50.
pub(super) const STACK_WORDS: i32 = 22_000;
/// Words that a frame takes in addition to its locals and operands.
const FRAME_WORDS: u32 = 4;
/// Operands of the code that pays for a basic block.
const BLOCK_METER_WORDS: u32 = 2;
/// Operands of the code that pays for the bytes of a copy or fill.
const BULK_METER_WORDS: u32 = 3;

/// Follows the height of the operand stack through a function.
#[derive(Default)]
pub(super) struct FrameSize {
    height: u32,
    peak: u32,
    /// The height after each open block.
    blocks: Vec<u32>,
}

impl FrameSize {
    /// A basic block begins.
    pub(super) fn begin_basic_block(&mut self) {
        self.reach(BLOCK_METER_WORDS);
    }

    /// Accounts for the next instruction, given its numbers of operands and results.
    pub(super) fn step(&mut self, step: &Operator<'_>, operands: u32, results: u32) {
        match step {
            Operator::Block { blockty } | Operator::Loop { blockty } => self.open(*blockty),
            Operator::If { blockty } => {
                self.pop(1);
                self.open(*blockty);
            }
            Operator::Else => self.height = self.blocks.last().copied().unwrap_or(0),
            Operator::End => self.height = self.blocks.pop().unwrap_or(0),
            Operator::Br { .. } | Operator::Return => {}
            Operator::BrIf { .. } | Operator::BrTable { .. } => self.pop(1),
            Operator::Call { .. } | Operator::CallIndirect { .. } => {
                self.push(results);
                self.pop(operands);
            }
            Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } => {
                self.reach(BULK_METER_WORDS);
                self.pop(operands);
            }
            _ if results > operands => self.push(results - operands),
            _ => self.pop(operands - results),
        }
    }

    /// The frame of a function with this many locals, words. Parameters do not count.
    pub(super) const fn words(&self, locals: u32) -> u32 {
        self.peak + locals + FRAME_WORDS
    }

    fn open(&mut self, kind: BlockType) {
        self.push(u32::from(kind != BlockType::Empty));
        self.blocks.push(self.height);
    }

    fn reach(&mut self, words: u32) {
        self.peak = self.peak.max(self.height + words);
    }

    fn push(&mut self, words: u32) {
        self.reach(words);
        self.height += words;
    }

    const fn pop(&mut self, words: u32) {
        self.height = self.height.saturating_sub(words);
    }
}
