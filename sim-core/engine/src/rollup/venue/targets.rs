//! A batcher's choice among the next proposers of an L1 without a slot clock.
//!
//! **Captures** leaders whose turns are shorter than the transfer of a batch. A transaction goes to the first proposer that it can
//! reach, and later ones follow without waiting for it. If it is not in that block, all are offered again, because the L1 takes
//! them in nonce order, and further ahead. **Leaves out** a mempool for blobs, from which any proposer could take them.
//! **Parameters** the margins below, which are assumed. **Checked against** the delays in `tests/it/rollup_any_l1.rs`.

use sim_model::kernel::sorted::SortedMap;

/// The time allowed for a transfer, in percent of its estimate. It doubles with each miss, up to `DOUBLINGS_MAX` times.
const MARGIN_PERCENT: u64 = 125;
const DOUBLINGS_MAX: u32 = 3;

/// The transactions of one node that are offered and not yet included.
#[derive(Clone, Debug, Default)]
pub(crate) struct Targets {
    /// By post: the slot for which it was offered.
    slots: SortedMap<u32, u32>,
    /// The misses since a post was last included.
    misses: u32,
}

impl Targets {
    /// The node has executed the L1 up to a slot, and these posts are not on its branch.
    pub fn review(&mut self, slot: u32, missing: &[u32]) {
        let count = self.slots.len();
        self.slots.retain(|post, _| missing.contains(post));
        if self.slots.len() < count {
            self.misses = 0;
        }
        if self.slots.values().any(|target| *target <= slot) {
            self.slots.clear();
            self.misses = (self.misses + 1).min(DOUBLINGS_MAX);
        }
    }

    pub fn margin_percent(&self) -> u64 {
        MARGIN_PERCENT << self.misses
    }

    pub fn has(&self, post: u32) -> bool {
        self.slots.contains_key(&post)
    }

    /// The posts that were offered for this slot or a later one.
    pub fn since(&self, slot: u32) -> impl Iterator<Item = u32> {
        self.slots.iter().filter(move |(_, target)| **target >= slot).map(|(post, _)| *post)
    }

    /// The first slot from `reachable` on in which a post overtakes no earlier one.
    pub fn not_before(&self, reachable: u32) -> u32 {
        self.slots.values().copied().fold(reachable, u32::max)
    }

    pub fn add(&mut self, posts: &[u32], slot: u32) {
        self.slots.extend(posts.iter().map(|post| (*post, slot)));
    }
}
