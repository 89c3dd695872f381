//! Inclusion lists (EIP-7805): transactions that a committee has seen, and that the next block must not leave out.
//!
//! **Captures.** The lists on the wire: their number, size and time. Seats are drawn by stake, and every list is full.
//!
//! **Leaves out.** Their contents, unless a node censors: `workload/users/censorship.rs`.
//!
//! **Parameters.** [`InclusionPlan`](sim_model::consensus::params::InclusionPlan). **Source.** Ethereum's consensus
//! specification (Heze): 16 lists of at most 8 KiB, due after two thirds of the slot.

use crate::consensus::chain::ChainContext;
use crate::execution::host::SlotTimer;
use crate::net::items::ItemHandle;
use sim_model::consensus::params::SlotsPlan;
use sim_model::kernel::time::{SimDuration, SimTime};
use sim_model::net::message::{MessageKind, Topic};
use std::ops::RangeInclusive;

/// Keeps these seats distinct from those of the payload committee.
const SEATS: u32 = 1 << 31;

/// Sets the members' timers.
pub(super) fn schedule(cx: &mut ChainContext<'_>, slots: RangeInclusive<u32>) {
    let Some(plan) = &cx.plan.inclusion_lists else { return };
    for slot in slots {
        let at = cx.slot_start(slot) + SimDuration(plan.due_ns);
        for number in 0..plan.committee {
            cx.timer_at(cx.schedule.seat(slot, SEATS | number), at, SlotTimer::Inclusion, slot);
        }
    }
}

/// A member publishes its list, unless it was down when that was due.
pub(super) fn publish(cx: &mut ChainContext<'_>, slot: u32) -> Option<ItemHandle> {
    let plan = cx.plan.inclusion_lists.as_ref().filter(|_| !cx.fabric.is_down(cx.node))?;
    let item = cx.create_item(MessageKind::Transactions, slot, plan.list_bytes, false);
    cx.fabric.file_under(item, Topic::InclusionList);
    cx.publish(item);
    Some(item)
}

/// Whether attesters still store the lists of a slot. Their view freezes a twelfth of a slot after these are due, as at 9 s in EIP-7805.
pub(in crate::consensus) fn is_before_freeze(plan: &SlotsPlan, slot: u32, now: SimTime) -> bool {
    plan.inclusion_lists
        .as_ref()
        .is_some_and(|lists| now.0 <= u64::from(slot) * plan.slot_ns + lists.due_ns + plan.slot_ns / 12)
}
