//! Compares the shown block's progress at a group of nodes with that at all others.

use super::{Request, Snapshot, World, records};
use crate::gossip::Dissemination;
use crate::simulation::archive::quantiles;
use crate::simulation::snapshot::GroupDetail;
use sim_model::records::record::Part;

/// The nodes of `group` (ascending), and all others; `None` where there is no block to compare them by.
pub fn groups<D: Dissemination>(
    world: &World<D>,
    request: &Request,
    snapshot: &Snapshot,
    group: &[u32],
) -> Option<[GroupDetail; 2]> {
    let block = &snapshot.blocks[snapshot.focus?];
    let records = records(world, request, snapshot).filter(|r| !r.is_empty())?;
    let executes = records.iter().any(|r| r.verified_ns.is_some());
    let mut details = [GroupDetail::default(), GroupDetail::default()];
    let mut times: [[Vec<u64>; 2]; 2] = Default::default();
    let side = |node: u32| usize::from(group.binary_search(&node).is_err());
    for record in records.iter() {
        let node_side = side(record.node);
        let detail = &mut details[node_side];
        detail.nodes += 1;
        detail.progress.nodes += 1;
        detail.progress.arrived += u32::from(record.arrived_ns.is_some());
        detail.progress.executed += u32::from(record.verified_ns.is_some());
        detail.progress.finalised += u32::from(record.final_ns.is_some());
        detail.from_inside += u32::from(record.sender.is_some_and(|s| side(s) == node_side));
        let since = |ns: Option<u64>| ns.map(|ns| ns.saturating_sub(block.slot_start_ns));
        times[node_side][0].extend(since(record.arrived_ns));
        times[node_side][1].extend(since(record.verified_ns));
        if (if executes { record.verified_ns } else { record.arrived_ns }).is_some() {
            Part::ALL.iter().for_each(|part| detail.spent.add(*part, record.to_verified.get(*part)));
            detail.spent_nodes += 1;
        }
    }
    for (index, _) in snapshot.states.iter().enumerate().filter(|(_, s)| s.voted_ns > 0) {
        details[side(index as u32 * snapshot.states_every)].progress.voted += 1;
    }
    for (detail, times) in details.iter_mut().zip(times) {
        let [arrived, executed] = times.map(|mut times| quantiles(&mut times, detail.nodes));
        (detail.arrived_ns, detail.executed_ns) = (arrived, executed);
    }
    Some(details)
}
