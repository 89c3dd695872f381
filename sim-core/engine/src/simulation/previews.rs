//! Records of the beginning of an unfinished run, for a preliminary answer. They are made from copies, so the run is unchanged.

use super::Simulation;
use sim_model::model::Model;
use sim_model::records::record::RunRecord;

/// The first preview has this many measured slots, and each further one this many times as many.
const FIRST_SLOTS: u64 = 2;
const GROWTH: u64 = 4;
/// A run that takes more memory to copy has no previews, bytes.
const COPY_MAX_BYTES: usize = 256 << 20;
/// Later previews would need the memory that a long run saves by streaming.
const SLOTS_MAX: u64 = 128;

pub(super) struct Previews<'a> {
    show: &'a dyn Fn(&RunRecord),
    /// The number of measured slots of the next preview.
    slots: u64,
    /// A preview of more than half the run would come just before its result.
    slots_max: u64,
    slot_ns: u64,
    /// When the warm-up would have finished everywhere, ns.
    warm_ns: u64,
}

impl<'a> Previews<'a> {
    pub fn new(model: &Model, show: &'a dyn Fn(&RunRecord)) -> Self {
        let chain = &model.chains[0];
        let ((warm_up, measured), slot_ns) = (model.slots_of(chain), chain.consensus.interval_ns());
        let warm_ns = (u64::from(warm_up) * slot_ns).saturating_add(chain.consensus.drain_ns());
        // A beginning says little about rollups, whose users wait for batches and proofs, or about a slower chain.
        let is_alone = model.rollups.is_empty() && model.chains.len() == 1;
        let slots_max = if is_alone { SLOTS_MAX.min(u64::from(measured) / 2) } else { 0 };
        Self { show, slots: FIRST_SLOTS, slots_max, slot_ns, warm_ns }
    }

    /// Shows a preview if one is due.
    pub fn look_at(&mut self, simulation: &Simulation) {
        if self.slots > self.slots_max
            || simulation.now().0 < self.warm_ns.saturating_add(self.slots * self.slot_ns)
        {
            return;
        }
        self.slots *= GROWTH;
        if !simulation.is_finished() && simulation.checkpoint_bytes() <= COPY_MAX_BYTES {
            (self.show)(&simulation.world.clone_box().finish(simulation.model.clone(), true));
        }
    }
}
