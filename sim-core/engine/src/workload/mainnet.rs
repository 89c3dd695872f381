//! The mainnet-like mix: transactions with the gas, sizes, work and conflicts of recorded blocks, from our own contract.
//!
//! **Captures** plain transfers; token transfers, which take one step; and calls with a heavy-tailed number of steps through
//! instances of `parallel-evm/contracts/Protocol.sol`. A step reads, overwrites and creates slots, computes and emits a log. Some
//! calls change one slot that all of them share, as swaps do with a popular pool, and a few verify a proof.
//! **Leaves out** deployments, reverts, other precompiles, blob and EIP-7702 transactions, and chains of transactions from one sender.
//! The mix overwrites only 65,536 different slots, so blocks of 1 Ggas and more touch fewer keys per gas than smaller ones.
//! **Parameters** the constants below, all **fitted** to recorded blocks under Osaka's gas schedule. **Checked against** recorded
//! blocks that were not used for the fit (`validation`, check `workload-mainnet`).

pub(crate) mod rollup;

use super::economy::ContractCall;
use crate::execution::state::Genesis;
use parallel_evm::contracts::protocol::{self, Step};
use parallel_evm::{Address, Bytes, ExecuteError, U256};
use sim_model::chain::account::{AccountKind, address};
use sim_model::chain::fork::Fork;
use sim_model::kernel::random::{DrawRng, Purpose, Zipf, chance, draw, exponential, pareto};

/// Shares of plain transfers and of token transfers; the rest are calls.
const TRANSFER_SHARE: f64 = 0.36;
const TOKEN_SHARE: f64 = 0.22;
/// A token transfer: mean reads, the probability of a new holder, and iterations.
const TOKEN: (f64, f64, u16) = (1.0, 0.4, 8);
/// The steps of a call follow a Pareto distribution with this minimum and shape.
const STEPS: (f64, f64) = (2.0, 1.4);
/// A step: mean reads, mean overwrites, the probability of a new slot, and mean iterations.
const STEP: (f64, f64, f64, f64) = (1.0, 0.9, 0.18, 38.0);
/// Shares of the calls that change the shared slot, and that verify a proof.
const SHARED_SHARE: f64 = 0.18;
const PROOF_SHARE: f64 = 0.012;
/// Mean words of payload per step, and the share of them that is random.
const PAYLOAD: (f64, f64) = (3.3, 0.27);
/// The Zipf exponent of the instances' popularity.
const POPULARITY: f64 = 1.0;
/// Pairings of a Groth16 proof.
const PAIRINGS: u8 = 4;
const INSTANCES: u64 = 64;
/// The maximum number of steps in a call.
const STEPS_MAX: usize = 40;

/// The contracts of the mix, and what wallets know about their gas.
#[derive(Clone, Debug)]
pub(super) struct Mainnet {
    instances: Vec<Address>,
    popularity: Zipf,
    fork: Fork,
    /// Gas of a call without steps, of an empty step, and of each unit of [`units`].
    gas: (u64, u64, [u64; 6]),
}

/// The work of a step by kind.
fn units(step: &Step) -> [u64; 6] {
    let Step { reads, overwrites, new_slots, changes_total, iterations, pairings, .. } = *step;
    [
        reads.into(),
        overwrites.into(),
        new_slots.into(),
        changes_total.into(),
        iterations.into(),
        pairings.into(),
    ]
}

/// A plain transfer of an amount that 64 random bits determine.
fn transfer(to: Address, bits: u64) -> ContractCall {
    let value = U256::from(1 + bits % 1_000_000_000_000_000);
    ContractCall { to, value, input: Bytes::new(), gas_limit: 21_000, touches: Vec::new() }
}

/// A whole number with an exponential distribution.
fn count(bits: u64, mean: f64) -> u64 {
    (exponential(bits, mean) + 0.5).min(16.0 * mean + 1.0) as u64
}

impl Mainnet {
    pub fn new(fork: Fork) -> Self {
        let instances = (0..INSTANCES).map(|n| address(AccountKind::Contract, 5 << 32 | n)).collect();
        let popularity = Zipf::new(INSTANCES as usize, POPULARITY).expect("there are instances");
        Self { instances, popularity, fork, gas: (0, 0, [0; 6]) }
    }

    /// Places the instances, as if they had been in use.
    pub fn place(&self, genesis: &mut Genesis) {
        let slots: Vec<U256> = protocol::used_slots().collect();
        for (number, instance) in (0..).zip(&self.instances) {
            genesis.contract(*instance, protocol::runtime_code());
            let value = |at: u64| U256::from(draw(number, Purpose::CONTENT, 5 << 32, at) | 1);
            genesis.storages(*instance, (0..).zip(&slots).map(|(at, slot)| (*slot, value(at))));
        }
    }

    /// Measures the gas of each kind of work with `sample`, which gives the gas that a call needs.
    pub fn estimate_gas(
        &mut self,
        sample: impl Fn(&ContractCall) -> Result<u64, ExecuteError>,
    ) -> Result<(), ExecuteError> {
        const ITERATIONS: u16 = 64;
        let (to, empty) =
            (self.instances[0], Step { to: self.instances[1], seed: u64::MAX, ..Step::default() });
        let gas = |steps: &[Step]| {
            let input = protocol::route(steps, &[]);
            sample(&ContractCall { to, value: U256::ZERO, input, gas_limit: 0, touches: Vec::new() })
        };
        let (none, one) = (gas(&[])?, gas(&[empty])?);
        // Amsterdam's calldata floor would hide the gas of a step that does little.
        let empty = Step { iterations: self.fork.pick(0, 1_024), ..empty };
        let base = gas(&[empty])?;
        let more = |step: Step| gas(&[step]).map(|gas| gas.saturating_sub(base));
        let each = [
            more(Step { reads: 1, ..empty })?,
            more(Step { overwrites: 1, ..empty })?,
            more(Step { new_slots: 1, ..empty })?,
            more(Step { changes_total: true, ..empty })?,
            more(Step { iterations: empty.iterations + ITERATIONS, ..empty })?.div_ceil(ITERATIONS.into()),
            more(Step { pairings: PAIRINGS, ..empty })?.div_ceil(PAIRINGS.into()),
        ];
        // Without steps, the calldata floor can exceed the gas of execution.
        self.gas = (none, one - self.fork.call_gas(), each);
        Ok(())
    }

    /// The transaction that `random` determines. `payee` chooses a user by 64 random bits.
    pub fn call(&self, random: u64, payee: impl Fn(u64) -> Address) -> ContractCall {
        let mut rng = DrawRng::new(random, Purpose::CONTENT, 5 << 32);
        let mut bits = || rng.next_draw();
        if chance(bits(), TRANSFER_SHARE) {
            return transfer(payee(bits()), bits());
        }
        let to = self.instances[self.popularity.sample(bits())];
        let (steps, words) = if chance(bits(), TOKEN_SHARE / (1.0 - TRANSFER_SHARE)) {
            let new_slots = u8::from(chance(bits(), TOKEN.1));
            let (reads, iterations) = (count(bits(), TOKEN.0) as u8, TOKEN.2);
            (
                vec![Step {
                    to,
                    reads,
                    overwrites: 2 - new_slots,
                    new_slots,
                    changes_total: false,
                    pairings: 0,
                    iterations,
                    seed: bits(),
                }],
                0,
            )
        } else {
            let length = (pareto(bits(), STEPS.0, STEPS.1) as usize).min(STEPS_MAX);
            let step = |_| Step {
                to: self.instances[self.popularity.sample(bits())],
                reads: count(bits(), STEP.0) as u8,
                overwrites: count(bits(), STEP.1) as u8,
                new_slots: chance(bits(), STEP.2).into(),
                changes_total: false,
                pairings: 0,
                iterations: count(bits(), STEP.3) as u16,
                seed: bits(),
            };
            let mut steps: Vec<Step> = (0..length).map(step).collect();
            if chance(bits(), SHARED_SHARE) {
                (steps[0].to, steps[0].changes_total) = (self.instances[0], true);
            } else if chance(bits(), PROOF_SHARE / (1.0 - SHARED_SHARE)) {
                steps[0].pairings = PAIRINGS;
            }
            (steps, count(bits(), PAYLOAD.0 * length as f64))
        };
        // As in ABI-encoded input: hashes and signatures among amounts and flags.
        let word = |_| match chance(bits(), PAYLOAD.1) {
            true => U256::from_limbs([bits(), bits(), bits(), bits()]),
            false => U256::from(bits() >> 56),
        };
        let input = protocol::route(&steps, &(0..words).map(word).collect::<Vec<_>>());
        let gas_limit = self.gas_limit(&steps, &input, words);
        if gas_limit > self.fork.transaction_gas_max() {
            // Nobody sends a call that the chain refuses.
            return self.call(bits(), payee);
        }
        let mut touches: Vec<Address> = steps.iter().map(|step| step.to).chain([to]).collect();
        touches.sort_unstable();
        touches.dedup();
        ContractCall { to, value: U256::ZERO, gas_limit, input, touches }
    }

    fn gas_limit(&self, steps: &[Step], input: &[u8], payload_words: u64) -> u64 {
        let (call, empty, each) = self.gas;
        let work =
            |step: &Step| empty + units(step).iter().zip(each).map(|(units, gas)| units * gas).sum::<u64>();
        let gas = call + 32 * 16 * payload_words + steps.iter().map(work).sum::<u64>();
        let (non_zero, [zero_gas, other_gas]) =
            (input.iter().map(|byte| u32::from(*byte != 0)).sum::<u32>(), self.fork.floor_gas());
        let floor = input.len() as u64 * zero_gas + u64::from(non_zero) * (other_gas - zero_gas);
        // An inner call gets 63/64 of the gas (EIP-150).
        (gas + gas / 32).max(self.fork.call_gas() + floor)
    }
}
