//! The effects of a demand burst on one application on all users.
//!
//! Transactions are classified by their relation to the application ([`Group`]) and by when they were submitted: before the burst,
//! outside the warm-up; or during it. One counts as included if a block at most [`INCLUSION_SLOTS`] slots after its submission holds
//! it; those submitted with fewer slots left in the run are ignored. Prices are per gas: the sum of base fee, surcharge and tip.
//!
//! **Spill-over** of a group: the median price its included transactions paid in the burst over that before.
//! **Isolation index**: `1 - (spill-over of unrelated - 1) / (spill-over of the bursting - 1)`: 1 if others pay what
//! they paid before, 0 if their price rises as much as that of the application's users. It is undefined, and left out, if those do not
//! pay more (a cap alone rations by waiting). Medians cover included transactions only: if many are not included, read them together
//! with the inclusion rate.

use serde::Serialize;
use sim_model::kernel::stats::{Sample, ratio};
use sim_model::records::record::{RunRecord, TransactionRecord};
use sim_model::records::rows::counts;
use sim_model::workload::params::{BurstPlan, Group};
use std::ops::Range;

/// Slots within which a transaction must be included to count.
pub const INCLUSION_SLOTS: u64 = 10;

/// One group in one phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Faring {
    /// Transactions submitted.
    pub submitted: u64,
    /// Share of them that was included in time.
    pub inclusion: f64,
    /// Median price paid by those, wei per gas.
    pub median_price_wei: Option<u64>,
    /// Median time from submission until the user's node has verified the block, of those, ns.
    pub median_delay_ns: Option<u64>,
    /// The same at p95, ns.
    pub p95_delay_ns: Option<u64>,
}

/// One group before and in the burst.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct GroupFaring {
    /// Name of the group.
    pub group: &'static str,
    /// Before the burst.
    pub before: Faring,
    /// During the burst.
    pub burst: Faring,
    /// Median price in the burst over that before.
    pub spill_over: Option<f64>,
}

/// The results of all groups in a demand burst.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct BurstSummary {
    /// By group.
    pub groups: Vec<GroupFaring>,
    /// The isolation index.
    pub isolation: Option<f64>,
    /// Gas over gas limit of the blocks before and in the burst, as the market meters it.
    pub utilisation: [f64; 2],
    /// The application's part of the gas used in the burst.
    pub hot_gas_share: f64,
    /// Transactions that proposers executed and then rejected in the burst.
    pub turned_away: u64,
    /// Base fees and surcharges over the whole run, ether; burnt.
    pub burnt_eth: f64,
    /// Tips over the whole run, ether.
    pub tips_eth: f64,
}

impl BurstSummary {
    /// The results of a group.
    pub fn of(&self, group: Group) -> Option<&GroupFaring> {
        self.groups.iter().find(|faring| faring.group == group.name())
    }
}

/// The burst of the first chain's model, its slot time and last slot.
pub(super) fn burst_of(record: &RunRecord) -> Option<(&BurstPlan, u64, u64)> {
    let chain = record.model.chains.first()?;
    let users = chain.workload.users()?;
    let last_slot = u64::from(record.measurement(0).last_slot);
    Some((users.burst.as_ref()?, chain.consensus.slot_ns()?, last_slot))
}

/// The total that a transaction paid per gas, wei.
pub(super) fn price_wei(record: &RunRecord, transaction: &TransactionRecord) -> Option<u64> {
    let (block, paid) = (record.blocks.get(transaction.block? as usize)?, transaction.paid?);
    Some(block.base_fee_wei.saturating_add(paid.surcharge_wei).saturating_add(paid.tip_wei))
}

fn faring(record: &RunRecord, group: Group, phase_ns: Range<u64>, horizon_ns: u64) -> Faring {
    let chosen = || {
        record
            .all_transactions()
            .filter(|t| t.chain == 0 && t.group == Some(group) && phase_ns.contains(&t.submitted_ns))
    };
    let in_time = |t: &TransactionRecord| {
        let block = t.block.and_then(|block| record.blocks.get(block as usize));
        block.is_some_and(|block| block.slot_start_ns <= t.submitted_ns.saturating_add(horizon_ns))
    };
    let submitted = chosen().count() as u64;
    let prices: Sample = chosen().filter(in_time).map(|t| price_wei(record, &t)).collect();
    let delay = |t: TransactionRecord| t.included_ns.map(|ns| ns.saturating_sub(t.submitted_ns));
    let delays: Sample = chosen().filter(in_time).map(delay).collect();
    Faring {
        submitted,
        inclusion: ratio(prices.len(), submitted),
        median_price_wei: prices.percentile(500),
        median_delay_ns: delays.percentile(500),
        p95_delay_ns: delays.percentile(950),
    }
}

/// The results of all groups; `None` without a burst on the first chain.
pub fn summarise(record: &RunRecord) -> Option<BurstSummary> {
    let (burst, slot_ns, last_slot) = burst_of(record)?;
    let horizon_ns = INCLUSION_SLOTS * slot_ns;
    let first_ns = slot_ns * u64::from(record.measurement(0).first_slot);
    let last_ns = (slot_ns * last_slot).saturating_sub(horizon_ns);
    let phases = [first_ns..burst.from_ns.min(last_ns), burst.from_ns..burst.until_ns.min(last_ns)];
    let groups = Group::ALL.map(|group| {
        let [before, burst] = phases.clone().map(|phase| faring(record, group, phase, horizon_ns));
        let ratio = |(before, burst): (u64, u64)| burst as f64 / before.max(1) as f64;
        let spill_over = before.median_price_wei.zip(burst.median_price_wei).map(ratio);
        GroupFaring { group: group.name(), before, burst, spill_over }
    });
    let spill_over = |group: Group| groups[group as usize].spill_over;
    let isolation = spill_over(Group::Unrelated)
        .zip(spill_over(Group::Hot))
        .filter(|(_, hot)| *hot > 1.0)
        .map(|(cold, hot)| 1.0 - (cold - 1.0) / (hot - 1.0));
    let blocks = |phase_ns: Range<u64>| {
        record.blocks.iter().filter(move |b| b.chain == 0 && counts(b) && phase_ns.contains(&b.slot_start_ns))
    };
    let utilisation = phases.clone().map(|phase| {
        let metered = blocks(phase.clone()).map(|b| b.fees.metered_gas).sum();
        ratio(metered, blocks(phase).map(|b| b.gas_limit).sum())
    });
    let (mut burnt_wei, mut tips_wei) = (0_u128, 0_u128);
    for (transaction, paid) in record.all_transactions().filter_map(|t| t.paid.map(|paid| (t, paid))) {
        let Some(block) = transaction.block.and_then(|block| record.blocks.get(block as usize)) else {
            continue;
        };
        let gas = u128::from(paid.gas_used);
        burnt_wei += gas * (u128::from(block.base_fee_wei) + u128::from(paid.surcharge_wei));
        tips_wei += gas * u128::from(paid.tip_wei);
    }
    Some(BurstSummary {
        isolation,
        utilisation,
        hot_gas_share: ratio(
            blocks(phases[1].clone()).map(|b| b.fees.hot_gas).sum(),
            // Under Amsterdam, senders pay for more gas than the header counts.
            blocks(phases[1].clone()).map(|b| b.gas_used.max(b.fees.by_resource.iter().sum())).sum(),
        ),
        turned_away: blocks(phases[1].clone()).map(|b| u64::from(b.fees.turned_away)).sum(),
        burnt_eth: burnt_wei as f64 / 1e18,
        tips_eth: tips_wei as f64 / 1e18,
        groups: groups.into(),
    })
}
