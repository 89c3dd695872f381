//! Instruments a program to meter its own ink and call depth, so that both are the same on every runtime.
//!
//! The scheme is that of Stylus (OffchainLabs/nitro, `crates/prover/src/programs/{meter,dynamic,depth}.rs`, read in 2026): every
//! basic block pays for all its steps before it begins, and copying or filling memory by the byte. A function checks on entry that
//! its frame fits; the frame is only subtracted while it waits for another function, which gives the same limit.

use super::{
    ModuleError,
    depth::{FrameSize, STACK_WORDS},
    interpreted::MEMORY,
    prices::{BULK_INK, METER_INK, step_ink},
};
use std::convert::Infallible;
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, ExportKind, ExportSection, Function, GlobalSection, GlobalType,
    Instruction, Module, SectionId, ValType,
    reencode::{Error, Reencode},
};
use wasmparser::{
    FuncValidatorAllocations, FunctionBody, Operator, Parser, Payload, TypeRef, ValidPayload, Validator,
    WasmFeatures,
};

/// The global with the remaining ink; negative once it has run out.
pub(super) const INK_LEFT: &str = "stylus_ink_left";

/// The WASM features that programs may use.
const FEATURES: WasmFeatures = WasmFeatures::WASM1
    .difference(WasmFeatures::FLOATS)
    .union(WasmFeatures::SIGN_EXTENSION)
    .union(WasmFeatures::BULK_MEMORY);

/// The module with metering code added.
pub(super) fn metered(wasm: &[u8]) -> Result<Vec<u8>, ModuleError> {
    let refused = |error: &dyn std::fmt::Display| ModuleError::Module(error.to_string());
    let mut meter = Meter::new(wasm).map_err(|error| refused(&error))?;
    if !meter.has_exports {
        return Err(ModuleError::Lacks(MEMORY));
    }
    if let Some(step) = meter.unpriced.take() {
        return Err(ModuleError::Module(format!("programs have no {step}")));
    }
    let mut module = Module::new();
    meter.parse_core_module(&mut module, Parser::new(0), wasm).map_err(|error| refused(&error))?;
    Ok(module.finish())
}

/// A function's variables, parameters among them, and the words of its frame.
struct Frame {
    variables: u32,
    words: u32,
}

struct Meter {
    /// The number of parameters of each type.
    parameters: Vec<u32>,
    /// The number of imported functions, which take no frame.
    imported: u32,
    /// The frame of each function of the module.
    frames: Vec<Frame>,
    /// The number of functions written so far.
    written: usize,
    /// The global [`INK_LEFT`]; the next one is what is left of [`STACK_WORDS`].
    ink: u32,
    has_globals: bool,
    has_exports: bool,
    /// A forbidden instruction, if one was found.
    unpriced: Option<String>,
}

impl Meter {
    /// Validates a module and collects what metering needs.
    fn new(wasm: &[u8]) -> wasmparser::Result<Self> {
        let mut validator = Validator::new_with_features(FEATURES);
        let mut buffers = FuncValidatorAllocations::default();
        let mut new = Self {
            parameters: vec![],
            imported: 0,
            frames: vec![],
            written: 0,
            ink: 0,
            has_globals: false,
            has_exports: false,
            unpriced: None,
        };
        for payload in Parser::new(0).parse_all(wasm) {
            let payload = payload?;
            match &payload {
                Payload::TypeSection(types) => {
                    for signature in types.clone().into_iter_err_on_gc_types() {
                        new.parameters.push(signature?.params().len() as u32);
                    }
                }
                Payload::ImportSection(imports) => {
                    for import in imports.clone() {
                        match import?.ty {
                            TypeRef::Func(_) => new.imported += 1,
                            TypeRef::Global(_) => new.ink += 1,
                            _ => {}
                        }
                    }
                }
                Payload::GlobalSection(globals) => new.ink += globals.count(),
                Payload::ExportSection(_) => new.has_exports = true,
                _ => {}
            }
            let ValidPayload::Func(function, body) = validator.payload(&payload)? else { continue };
            let mut function = function.into_validator(buffers);
            let parameters = function.len_locals();
            function.read_locals(&mut body.get_binary_reader())?;
            let mut steps = body.get_operators_reader()?;
            let mut frame = FrameSize::default();
            let mut begins_block = true;
            while !steps.eof() {
                let (step, at) = steps.read_with_offset()?;
                let (operands, results) = step.operator_arity(&function.visitor(at)).unwrap_or_default();
                function.op(at, &step)?;
                if std::mem::replace(&mut begins_block, ends_block(&step)) {
                    frame.begin_basic_block();
                }
                frame.step(&step, operands, results);
                if step_ink(&step, &new.parameters).is_none() {
                    let step = format!("{step:?}");
                    new.unpriced = step.split(' ').next().map(str::to_owned);
                }
            }
            function.finish(steps.original_position())?;
            let variables = function.len_locals();
            new.frames.push(Frame { variables, words: frame.words(variables - parameters) });
            buffers = function.into_allocations();
        }
        Ok(new)
    }

    fn add_globals(&mut self, globals: &mut GlobalSection) {
        let mut add = |val_type, initial: ConstExpr| {
            globals.global(GlobalType { val_type, mutable: true, shared: false }, &initial);
        };
        add(ValType::I64, ConstExpr::i64_const(0));
        add(ValType::I32, ConstExpr::i32_const(STACK_WORDS));
        self.has_globals = true;
    }
}

/// Subtracts `amount`, which is on the stack, from a global; the program ends if that is too small. `spare`: a scratch local.
macro_rules! take {
    ($out:ident, $global:expr, $amount:expr, $spare:expr, $sub:ident, $zero:expr, $below:ident) => {
        $out.extend([Instruction::GlobalGet($global)]);
        $out.extend($amount);
        $out.extend([
            Instruction::$sub,
            Instruction::LocalTee($spare),
            Instruction::GlobalSet($global),
            Instruction::LocalGet($spare),
            $zero,
            Instruction::$below,
            Instruction::If(BlockType::Empty),
            Instruction::Unreachable,
            Instruction::End,
        ]);
    };
}

impl Reencode for Meter {
    type Error = Infallible;

    fn intersperse_section_hook(
        &mut self,
        module: &mut Module,
        _: Option<SectionId>,
        before: Option<SectionId>,
    ) -> Result<(), Error> {
        if before == Some(SectionId::Export) && !self.has_globals {
            let mut globals = GlobalSection::new();
            self.add_globals(&mut globals);
            module.section(&globals);
        }
        Ok(())
    }

    fn parse_global_section(
        &mut self,
        globals: &mut GlobalSection,
        section: wasmparser::GlobalSectionReader<'_>,
    ) -> Result<(), Error> {
        for global in section {
            self.parse_global(globals, global?)?;
        }
        self.add_globals(globals);
        Ok(())
    }

    fn parse_export_section(
        &mut self,
        exports: &mut ExportSection,
        section: wasmparser::ExportSectionReader<'_>,
    ) -> Result<(), Error> {
        for export in section {
            self.parse_export(exports, export?);
        }
        exports.export(INK_LEFT, ExportKind::Global, self.ink);
        Ok(())
    }

    fn parse_function_body(&mut self, code: &mut CodeSection, body: FunctionBody<'_>) -> Result<(), Error> {
        let Frame { variables, words } = self.frames[self.written];
        self.written += 1;
        let mut kinds = Vec::new();
        for locals in body.get_locals_reader()? {
            let (count, kind) = locals?;
            kinds.push((count, self.val_type(kind)?));
        }
        kinds.extend([(1, ValType::I64), (1, ValType::I32)]);
        let (wide, narrow) = (variables, variables + 1);
        let (ink, stack) = (self.ink, self.ink + 1);

        let mut function = Function::new(kinds);
        let has_room = [
            Instruction::GlobalGet(stack),
            Instruction::I32Const(words as i32),
            Instruction::I32LeS,
            Instruction::If(BlockType::Empty),
            Instruction::Unreachable,
            Instruction::End,
        ];
        for step in &has_room {
            function.instruction(step);
        }
        let (mut block, mut cost) = (Vec::new(), METER_INK);
        for step in body.get_operators_reader()? {
            let step = step?;
            cost += step_ink(&step, &self.parameters).unwrap_or(0);
            let calls = match step {
                Operator::Call { function_index } => function_index >= self.imported,
                Operator::CallIndirect { .. } => true,
                _ => false,
            };
            if calls {
                block.extend([
                    Instruction::GlobalGet(stack),
                    Instruction::I32Const(words as i32),
                    Instruction::I32Sub,
                    Instruction::GlobalSet(stack),
                ]);
            }
            if matches!(step, Operator::MemoryCopy { .. } | Operator::MemoryFill { .. }) {
                block.push(Instruction::LocalSet(narrow));
                let amount = [
                    Instruction::LocalGet(narrow),
                    Instruction::I64ExtendI32U,
                    Instruction::I64Const(BULK_INK as i64),
                    Instruction::I64Mul,
                ];
                take!(block, ink, amount, wide, I64Sub, Instruction::I64Const(0), I64LtS);
                block.push(Instruction::LocalGet(narrow));
            }
            let ends = ends_block(&step);
            block.push(self.instruction(step)?);
            if ends {
                let mut pays = Vec::with_capacity(12);
                let amount = [Instruction::I64Const(cost as i64)];
                take!(pays, ink, amount, wide, I64Sub, Instruction::I64Const(0), I64LtS);
                for step in pays.iter().chain(&block) {
                    function.instruction(step);
                }
                block.clear();
                cost = METER_INK;
            }
            if calls {
                let gives_back = [
                    Instruction::GlobalGet(stack),
                    Instruction::I32Const(words as i32),
                    Instruction::I32Add,
                    Instruction::GlobalSet(stack),
                ];
                gives_back.iter().for_each(|step| {
                    function.instruction(step);
                });
            }
        }
        code.function(&function);
        Ok(())
    }
}

/// Whether this instruction ends a basic block: the next may be skipped, or be reached from elsewhere.
const fn ends_block(step: &Operator<'_>) -> bool {
    matches!(
        step,
        Operator::End
            | Operator::Else
            | Operator::Return
            | Operator::Loop { .. }
            | Operator::Br { .. }
            | Operator::BrTable { .. }
            | Operator::BrIf { .. }
            | Operator::If { .. }
            | Operator::Call { .. }
            | Operator::CallIndirect { .. }
    )
}
