//! Random modules: any program may be rejected, but must behave identically on every runtime.

use super::{broken::called, *};
use alloy_primitives::keccak256;
use arbitrary::Unstructured;
use parallel_evm::wasm;
use wasm_smith::{Config, Module};

fn config() -> Config {
    let text = |text: &str| Some(wat::parse_str(text).unwrap());
    Config {
        available_imports: text(
            "(module (import \"vm_hooks\" \"msg_sender\" (func (param i32))) \
             (import \"vm_hooks\" \"evm_ink_left\" (func (result i64))) \
             (import \"vm_hooks\" \"storage_load_bytes32\" (func (param i32 i32))) \
             (import \"vm_hooks\" \"storage_cache_bytes32\" (func (param i32 i32))) \
             (import \"vm_hooks\" \"storage_flush_cache\" (func (param i32))) \
             (import \"vm_hooks\" \"native_keccak256\" (func (param i32 i32 i32))) \
             (import \"vm_hooks\" \"emit_log\" (func (param i32 i32 i32))) \
             (import \"vm_hooks\" \"call_contract\" (func (param i32 i32 i32 i32 i64 i32) (result i32))) \
             (import \"vm_hooks\" \"create1\" (func (param i32 i32 i32 i32 i32))) \
             (import \"vm_hooks\" \"write_result\" (func (param i32 i32))))",
        ),
        exports: text(
            "(module (memory (export \"memory\") 1) \
             (func (export \"user_entrypoint\") (param i32) (result i32) i32.const 0))",
        ),
        max_instructions: 400,
        max_memory32_bytes: 4 << 16,
        max_table_elements: 100,
        // The exported memory is added separately.
        max_memories: 0,
        allow_start_export: false,
        allow_floats: false,
        // Copying and filling memory have their own test; the other bulk instructions are rejected.
        bulk_memory_enabled: false,
        compact_imports_enabled: false,
        exceptions_enabled: false,
        extended_const_enabled: false,
        gc_enabled: false,
        memory64_enabled: false,
        multi_value_enabled: false,
        reference_types_enabled: false,
        relaxed_simd_enabled: false,
        saturating_float_to_int_enabled: false,
        simd_enabled: false,
        tail_call_enabled: false,
        threads_enabled: false,
        wide_arithmetic_enabled: false,
        ..Config::default()
    }
}

#[test]
fn a_random_module_does_the_same_from_every_engine() {
    let (mut programs, mut ended, mut paid) = (0, 0, 0);
    let modules = crate::sample(40, 200_u64);
    for seed in 0..modules {
        let mut choices = vec![0; 4_096];
        let mut block = keccak256(seed.to_be_bytes());
        for part in choices.chunks_mut(32) {
            part.copy_from_slice(&block[..part.len()]);
            block = keccak256(block);
        }
        let module = Module::new(config(), &mut Unstructured::new(&choices)).unwrap();
        match wasm::code(&module.to_bytes()) {
            Ok(code) => {
                programs += 1;
                let receipt = called(&code, &Bytes::from_static(&[7; 68]), 400_000);
                ended += u32::from(receipt.success);
                paid += u64::from(receipt.gas_used > 30_000);
            }
            Err(reason) => assert!(!reason.to_string().is_empty()),
        }
    }
    assert!(
        programs > modules / 2 && ended > 0 && paid > modules / 2,
        "{programs} programs, {ended} ended, {paid} did much"
    );
}
