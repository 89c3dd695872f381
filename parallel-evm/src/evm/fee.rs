//! The beneficiary's fee, kept apart from the transaction so that fees commute.
//!
//! A transaction that has fetched the beneficiary's account for any reason pays the fee itself, exactly as
//! revm does; any other leaves it to whoever commits the transaction.

use super::{Ctx, TxEvm, run_frame};
use crate::StateError;
use revm::{
    context::{
        Block, ContextTr, Transaction,
        result::{EVMError, HaltReason},
    },
    handler::{EvmTr, FrameResult, Handler, ItemOrResult, post_execution},
    interpreter::{InstructionResult, interpreter_action::FrameInit},
    primitives::{U256, hardfork::SpecId},
};
use std::marker::PhantomData;

/// revm's mainnet handler, changed to defer the beneficiary's fee and to count the inner calls that fail.
#[derive(Default)]
pub(super) struct FeeApartHandler<'v>(PhantomData<&'v ()>);

impl<'v> Handler for FeeApartHandler<'v> {
    type Evm = TxEvm<'v>;
    type Error = EVMError<StateError>;
    type HaltReason = HaltReason;

    fn run_exec_loop(&mut self, evm: &mut TxEvm<'v>, first: FrameInit) -> Result<FrameResult, Self::Error> {
        use InstructionResult::{MemoryOOG, OutOfGas, PrecompileOOG, ReentrancySentryOOG};
        if let ItemOrResult::Result(result) = evm.frame_init(first)? {
            return Ok(result);
        }
        loop {
            let ended = match run_frame(evm)? {
                ItemOrResult::Result(result) => result,
                ItemOrResult::Item(inner) => {
                    let ItemOrResult::Result(result) = evm.frame_init(inner)? else { continue };
                    result
                }
            };
            let outcome = ended.instruction_result();
            if let Some(outermost) = evm.frame_return_result(ended)? {
                return Ok(outermost);
            }
            if !outcome.is_ok() {
                let db = evm.ctx().db_mut();
                db.failed_calls = db.failed_calls.saturating_add(1);
                let is_out_of_gas =
                    matches!(outcome, OutOfGas | MemoryOOG | PrecompileOOG | ReentrancySentryOOG);
                db.work.add_calls_out_of_gas(is_out_of_gas.into());
            }
        }
    }

    fn reward_beneficiary(&self, evm: &mut TxEvm<'v>, result: &mut FrameResult) -> Result<(), Self::Error> {
        let ctx: &mut Ctx<'v> = evm.ctx();
        if ctx.journaled_state.inner.state.contains_key(&ctx.block.beneficiary()) {
            return Ok(post_execution::reward_beneficiary(ctx, result.gas())?);
        }
        let base_fee = u128::from(ctx.block.basefee());
        let price = ctx.tx.effective_gas_price(base_fee);
        let tip =
            if ctx.cfg.spec().is_enabled_in(SpecId::LONDON) { price.saturating_sub(base_fee) } else { price };
        let gas = result.gas();
        let gas_paid = gas.used().saturating_sub(gas.reservoir());
        ctx.db_mut().fee = Some(U256::from(tip).saturating_mul(U256::from(gas_paid)));
        Ok(())
    }
}
