//! A fleet of rollups in full, and the blobs of its L1.

use crate::rollup::venue::labels;
use crate::simulation::snapshot::{BLOB_BLOCKS_MAX, FleetDetail, FleetRequest};
use crate::simulation::world::ChainState;
use sim_model::rollup::record::RollupsRecord;

/// Describes a fleet; `None` where there is none of that number.
pub fn fleet(chains: &[ChainState], request: FleetRequest) -> Option<FleetDetail> {
    let mut fleets = chains.iter().filter_map(|chain| match chain {
        ChainState::Fleet(fleet) => Some(fleet),
        _ => None,
    });
    let fleet = fleets.nth(request.index as usize)?;
    let ChainState::Blocks(l1) = chains.get(fleet.l1 as usize)? else { return None };
    let l1 = &**l1;
    let mut record = RollupsRecord::default();
    labels::blob_blocks(l1, &[], &mut record);
    let mut blobs = record.blob_blocks;
    blobs.drain(..blobs.len().saturating_sub(BLOB_BLOCKS_MAX));
    Some(FleetDetail { view: fleet.look(l1, request.follow), blobs })
}
