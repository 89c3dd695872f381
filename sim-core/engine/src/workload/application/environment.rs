//! The chain as contracts see it, which is the same in the set-up, in trials and in blocks.

use crate::chain::block::EPOCH_S;
use alloy_primitives::keccak256;
use parallel_evm::{BlockEnv, U256};
use sim_model::chain::account::{AccountKind, address};
use sim_model::workload::application::{ApplicationPlan, ChainSoftware, Site};
use sim_model::workload::economy::RULES;

/// The default chain id of an application on rollups.
const ROLLUP_CHAIN_ID: u64 = 30_000_000;
/// The default number of the set-up's block. It lets contracts look back at earlier blocks.
const BLOCK_NUMBER: u64 = 1_000;

/// A chain's id, and the number and time of the block before its first simulated one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Environment {
    pub chain_id: u64,
    pub block_number: u64,
    /// UNIX time, s.
    pub timestamp_s: u64,
    stack: ChainSoftware,
}

/// A block that does not exist yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NextBlock {
    /// The distance from the genesis.
    pub height: u64,
    /// Simulated time, ns.
    pub time_ns: u64,
    /// The L1's time between slots, ns.
    pub slot_ns: u64,
    pub base_fee_wei: u64,
}

impl Environment {
    /// The environment of a chain without an application.
    pub const PLAIN: Self = Self {
        chain_id: RULES.chain_id,
        block_number: 0,
        timestamp_s: EPOCH_S,
        stack: ChainSoftware::Ethereum,
    };

    pub(super) fn of(plan: &ApplicationPlan, site: Site) -> Self {
        Self {
            chain_id: plan.chain_id.unwrap_or(if site.is_fleet { ROLLUP_CHAIN_ID } else { RULES.chain_id }),
            block_number: plan.block_number.unwrap_or(BLOCK_NUMBER),
            timestamp_s: plan.timestamp_s.unwrap_or(EPOCH_S),
            stack: site.stack,
        }
    }

    /// The timestamp at a simulated time.
    pub fn timestamp(self, time_ns: u64) -> U256 {
        U256::from(self.timestamp_s + time_ns / 1_000_000_000)
    }

    /// Sets this chain's number and time in a block environment whose number is its height. A rollup assumes an L1 block every `slot_ns`, and both
    /// count from the same number. `PREVRANDAO` carries the values that [`super::system`] needs and no opcode gives.
    pub fn continued(self, env: BlockEnv, time_ns: u64, slot_ns: u64) -> BlockEnv {
        let (height, slots) =
            (self.block_number + env.number.saturating_to::<u64>(), time_ns / slot_ns.max(1));
        let l1 = self.block_number + slots;
        let (number, hidden): (u64, &[u64]) = match self.stack {
            ChainSoftware::Ethereum => (height, &[]),
            ChainSoftware::Op => (height, &[l1, self.timestamp(slots * slot_ns).to()]),
            ChainSoftware::Nitro => (l1, &[height]),
        };
        let mut prevrandao = env.prevrandao;
        for (bytes, value) in prevrandao.iter_mut().flat_map(|word| word.0.as_chunks_mut().0).zip(hidden) {
            *bytes = value.to_be_bytes();
        }
        BlockEnv { number: U256::from(number), timestamp: self.timestamp(time_ns), prevrandao, ..env }
    }

    /// The environment of trials in a block that does not exist yet.
    pub(super) fn expected(self, block: NextBlock) -> BlockEnv {
        let env = BlockEnv {
            number: U256::from(block.height),
            beneficiary: address(AccountKind::Proposer, 0),
            gas_limit: 1 << 40,
            basefee: block.base_fee_wei,
            prevrandao: Some(keccak256(block.height.to_be_bytes())),
            ..BlockEnv::default()
        };
        self.continued(env, block.time_ns, block.slot_ns)
    }
}
