//! The mean block of each kind of machine in a run, by stage.

use super::format::{duration, percent};
use super::record::{BlockRecord, RunRecord};
use crate::execution::stages::{ExecutionStage, StageSum, Stages};
use crate::kernel::cold_sort::ColdSort;

/// The stages that a sentence names have at least this share.
const NAMED: f64 = 0.1;

fn is_counted(block: &BlockRecord) -> bool {
    block.measured && block.canonical && !block.empty
}

/// The mean of the measured canonical blocks of some chains, on the first hardware class.
pub fn of_chains(record: &RunRecord, is_chosen: &dyn Fn(u32) -> bool) -> Option<Stages> {
    let blocks = record.blocks.iter().filter(|block| is_counted(block) && is_chosen(block.chain));
    let stages = blocks.filter_map(|block| block.execution.stages.as_ref());
    stages.fold(StageSum::default(), |sum, block_stages| sum.and(StageSum::of(block_stages))).mean()
}

/// A role of a fleet that executes blocks.
pub struct RoleStages<'a> {
    /// The name of the fleet.
    pub fleet: &'a str,
    /// The name of the role.
    pub name: &'static str,
    /// Its times by stage.
    pub stages: Stages,
}

/// The roles of all fleets that execute blocks.
pub fn of_fleets(record: &RunRecord) -> impl DoubleEndedIterator<Item = RoleStages<'_>> {
    record.rollups.fleets.iter().flat_map(|fleet| {
        let roles =
            [("sequencers", fleet.sequencer_stages), ("followers", fleet.follower_stages)].into_iter();
        roles.filter_map(|(name, stages)| Some(RoleStages { fleet: &fleet.name, name, stages: stages? }))
    })
}

/// The longest mean block of any fleet and role; of equal ones, the first.
pub fn of_slowest_role(record: &RunRecord) -> Option<Stages> {
    of_fleets(record).map(|role| role.stages).rev().max_by_key(Stages::total_ns)
}

/// The time of a block, and its largest stages with their shares; `None` if it takes no time.
pub fn in_words(times_ns: [f64; ExecutionStage::COUNT]) -> Option<(String, Vec<String>)> {
    let total_ns = Some(times_ns.iter().sum::<f64>()).filter(|ns| *ns > 0.0)?;
    let mut shares: Vec<(ExecutionStage, f64)> =
        ExecutionStage::ALL.into_iter().zip(times_ns.map(|ns| ns / total_ns)).collect();
    shares.cold_sort_by(|a, b| b.1.total_cmp(&a.1));
    let named = shares.iter().filter(|(_, share)| *share >= NAMED);
    let named: Vec<String> =
        named.map(|(stage, share)| format!("{} {}", stage.label(), percent(*share))).collect();
    Some((duration(total_ns as u64), named))
}

/// A further sentence, with its leading space, if the disk takes much of that time.
pub fn disk_in_words(times_ns: [f64; ExecutionStage::COUNT], disk_ns: f64) -> Option<String> {
    let share = disk_ns / times_ns.iter().sum::<f64>();
    (share >= 2.0 * NAMED).then(|| {
        format!(
            " Reads from the disk cause {} of that; see `execution.disk` and `execution.state`.",
            percent(share)
        )
    })
}
