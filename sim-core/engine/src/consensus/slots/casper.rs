//! The part of the beacon state that decides finality: justification, and the inactivity leak.
//!
//! **Captures.** At the end of an epoch, a checkpoint with two thirds of the effective balance is justified, and four rules
//! finalise an earlier one. After four epochs without finality, validators that miss their target lose balance at a growing rate,
//! until the others have two thirds again. Every validator starts with 32 ETH.
//!
//! **Leaves out.** Rewards, the other penalties and slashing; deposits, exits and the ejection at 16 ETH.
//!
//! **Source.** Consensus specification 1.7.0a13: `weigh_justification_and_finalization`, `process_inactivity_updates`,
//! `get_inactivity_penalty_deltas`, `process_effective_balance_updates`. **Checked against** it in `validation/specification`.

use super::validators::Validators;
use crate::chain::tree::{BlockIx, BlockTree};
use crate::consensus::ledger::GENESIS;
use crate::consensus::signers::Signers;
use sim_model::kernel::sorted::SortedMap;
use std::sync::Arc;

const GWEI_PER_ETH: u64 = 1_000_000_000;
const DEPOSIT_ETH: u8 = 32;
/// `MIN_EPOCHS_TO_INACTIVITY_PENALTY`, `INACTIVITY_SCORE_BIAS` and `INACTIVITY_SCORE_RECOVERY_RATE`.
const EPOCHS_TO_LEAK: i64 = 4;
const SCORE_BIAS: u32 = 4;
const SCORE_RECOVERY: u32 = 16;
/// An effective balance falls when the balance is this far below it.
const HYSTERESIS_GWEI: u64 = GWEI_PER_ETH / 4;

/// The effective balances of an epoch.
#[derive(Clone, Debug)]
pub(super) struct Balances {
    /// By group: the balance of each validator, ETH; `None` while all have their deposit.
    eth: Option<Arc<[u8]>>,
    pub total_gwei: u64,
}

impl Balances {
    fn of_each_gwei(&self, group: u32) -> u64 {
        u64::from(self.eth.as_ref().map_or(DEPOSIT_ETH, |eth| eth[group as usize])) * GWEI_PER_ETH
    }

    /// The total effective balance of a group.
    pub fn of_gwei(&self, validators: &Validators, group: u32) -> u64 {
        self.of_each_gwei(group) * validators.size(group)
    }
}

/// The first block of an epoch, or the last one before it. Epochs before the run are negative.
#[derive(Clone, Debug)]
pub(super) struct EpochCheckpoint {
    pub epoch: i64,
    pub block: BlockIx,
    pub balances: Balances,
}

impl EpochCheckpoint {
    pub fn id(&self) -> (i64, BlockIx) {
        (self.epoch, self.block)
    }
}

/// A justified checkpoint and a finalised one.
#[derive(Clone, Debug)]
pub(super) struct Checkpoints {
    pub justified: EpochCheckpoint,
    pub finalised: EpochCheckpoint,
}

impl Checkpoints {
    /// Replaces each checkpoint by its counterpart in `others` if that has a later epoch.
    pub fn raise_to(&mut self, others: &Self) {
        for (checkpoint, other) in
            [(&mut self.justified, &others.justified), (&mut self.finalised, &others.finalised)]
        {
            if other.epoch > checkpoint.epoch {
                checkpoint.clone_from(other);
            }
        }
    }
}

/// The account of each validator of a group.
#[derive(Clone, Copy, Debug)]
struct Account {
    balance_gwei: u64,
    inactivity_score: u32,
}

/// The state after a block.
#[derive(Clone, Debug)]
pub(super) struct CasperState {
    pub epoch: i64,
    pub checkpoints: Checkpoints,
    /// By slot of this epoch and the previous one: the messages that blocks have included with the right target.
    pub included: SortedMap<u32, Arc<Signers>>,
    pub balances: Balances,
    previous_balances: Balances,
    /// Bit i: the epoch `epoch - 1 - i` is justified.
    bits: u8,
    previous_justified: EpochCheckpoint,
    /// By group; `None` until the first leak.
    accounts: Option<Arc<[Account]>>,
}

impl CasperState {
    /// The genesis of a chain that has been healthy.
    pub fn genesis(validators: &Validators) -> Self {
        let total_gwei = validators.count() * u64::from(DEPOSIT_ETH) * GWEI_PER_ETH;
        let balances = Balances { eth: None, total_gwei };
        let before = |epoch: i64| EpochCheckpoint { epoch, block: GENESIS, balances: balances.clone() };
        Self {
            epoch: 0,
            checkpoints: Checkpoints { justified: before(-1), finalised: before(-2) },
            // Nobody attests in slot 0.
            included: SortedMap::from([(0, Arc::new(validators.of_one_slot()))]),
            bits: 0b1111,
            previous_justified: before(-2),
            previous_balances: balances.clone(),
            balances,
            accounts: None,
        }
    }

    /// The groups whose attestations of an epoch are included.
    fn participants<'a>(&'a self, validators: &'a Validators, epoch: i64) -> impl Iterator<Item = u32> + 'a {
        let slots = self.included.range(validators.first_slot(epoch)..validators.first_slot(epoch + 1));
        slots.flat_map(move |(slot, messages)| {
            let turn = validators.turn(*slot);
            messages.iter().map(move |message| validators.group(turn, message))
        })
    }

    /// Justifies and finalises as at the end of the epoch. `block` is the state's.
    pub fn justify(&mut self, validators: &Validators, tree: &BlockTree, block: BlockIx) {
        let (epoch, old) =
            (self.epoch, [self.previous_justified.clone(), self.checkpoints.justified.clone()]);
        (self.previous_justified, self.bits) = (old[1].clone(), self.bits << 1 & 0b1111);
        for (target_epoch, bit, balances) in
            [(epoch - 1, 0b10, &self.previous_balances), (epoch, 0b01, &self.balances)]
        {
            let groups = self.participants(validators, target_epoch);
            let gwei: u64 = groups.map(|group| self.balances.of_gwei(validators, group)).sum();
            if target_epoch < 0 || gwei.max(GWEI_PER_ETH) * 3 >= self.balances.total_gwei * 2 {
                let block = tree.ancestor_at_slot(block, validators.first_slot(target_epoch));
                self.checkpoints.justified =
                    EpochCheckpoint { epoch: target_epoch, block, balances: balances.clone() };
                self.bits |= bit;
            }
        }
        for (bits, source, back) in [(0b1110, 0, 3), (0b0110, 0, 2), (0b0111, 1, 2), (0b0011, 1, 1)] {
            if self.bits & bits == bits && old[source].epoch + back == epoch {
                self.checkpoints.finalised = old[source].clone();
            }
        }
    }

    /// Ends the epoch. `quotient` is `INACTIVITY_PENALTY_QUOTIENT_BELLATRIX`.
    pub fn advance(&mut self, validators: &Validators, quotient: u64, tree: &BlockTree, block: BlockIx) {
        self.justify(validators, tree, block);
        self.previous_balances = self.balances.clone();
        let is_leaking = self.epoch - 1 - self.checkpoints.finalised.epoch > EPOCHS_TO_LEAK;
        let has_scores = |all: &Arc<[Account]>| all.iter().any(|account| account.inactivity_score > 0);
        if is_leaking || self.accounts.as_ref().is_some_and(has_scores) {
            self.leak(validators, quotient, is_leaking);
        }
        self.included = self.included.split_off(&validators.first_slot(self.epoch));
        self.epoch += 1;
    }

    fn leak(&mut self, validators: &Validators, quotient: u64, is_leaking: bool) {
        let groups = validators.groups();
        let mut has_attested = vec![false; groups as usize];
        self.participants(validators, self.epoch - 1).for_each(|group| has_attested[group as usize] = true);
        let fresh = Account { balance_gwei: u64::from(DEPOSIT_ETH) * GWEI_PER_ETH, inactivity_score: 0 };
        let mut accounts =
            self.accounts.as_deref().map_or_else(|| vec![fresh; groups as usize], <[_]>::to_vec);
        let mut eth = Vec::with_capacity(accounts.len());
        for ((group, account), has_attested) in (0..).zip(&mut accounts).zip(has_attested) {
            let (score, effective_gwei) = (account.inactivity_score, self.balances.of_each_gwei(group));
            let score = if has_attested { score.saturating_sub(1) } else { score + SCORE_BIAS };
            account.inactivity_score = if is_leaking { score } else { score.saturating_sub(SCORE_RECOVERY) };
            if !has_attested {
                let penalty_gwei =
                    effective_gwei * u64::from(account.inactivity_score) / u64::from(SCORE_BIAS) / quotient;
                account.balance_gwei = account.balance_gwei.saturating_sub(penalty_gwei);
            }
            let has_fallen = account.balance_gwei + HYSTERESIS_GWEI < effective_gwei;
            eth.push((if has_fallen { account.balance_gwei } else { effective_gwei } / GWEI_PER_ETH) as u8);
        }
        let total_eth: u64 =
            (0..).zip(&eth).map(|(group, eth)| u64::from(*eth) * validators.size(group)).sum();
        self.balances = Balances { eth: Some(eth.into()), total_gwei: total_eth.max(1) * GWEI_PER_ETH };
        self.accounts = Some(accounts.into());
    }
}
