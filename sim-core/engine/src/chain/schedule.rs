//! Proposers, committees and aggregators: pure functions of the seed and the slot.
//!
//! What varies from slot to slot is [`stratified`]. Proposers are not, because a node would then hardly ever have two slots in a row.

use sim_model::chain::schedule::ReplayedSlot;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::{Purpose, STRATA, draw, stratified, uniform_below};
use std::sync::Arc;

/// The quantities that are drawn once per slot.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Varying {
    Publication,
    Waiting,
    Missed,
    Relayed,
    Blobs,
    Demand,
    Builder,
    Relay,
}

/// The duties of every slot of one chain.
#[derive(Clone, Debug)]
pub struct Schedule {
    seed: u64,
    chain: u32,
    /// Cumulative stake by node; the last is the total.
    cumulative: Vec<u64>,
    /// The same for the nodes that propose; empty if all do.
    proposers: Vec<u64>,
    committees: u32,
    first_measured_slot: u32,
    /// Consecutive slots per proposer.
    window: u32,
    /// The proposers, if they rotate.
    rotation: Vec<NodeId>,
    replayed: Arc<[ReplayedSlot]>,
    /// The share of the validators that never attest, parts per million.
    offline_ppm: u64,
}

impl Schedule {
    /// Duties for nodes with these stakes (nodes without stake neither propose nor vote).
    ///
    /// # Panics
    /// If nobody has stake, or the total does not fit 63 bits: resolving a plan refuses both.
    pub fn new(seed: u64, chain: u32, stakes: &[u64], committees: u32) -> Self {
        let mut total = 0_u64;
        let cumulative = stakes.iter().map(|s| {
            total = total.checked_add(*s).expect("the total stake fits 64 bits");
            total
        });
        let cumulative: Vec<u64> = cumulative.collect();
        assert!(total > 0, "somebody has stake");
        Self {
            seed,
            chain,
            cumulative,
            proposers: Vec::new(),
            committees: committees.max(1),
            first_measured_slot: 1,
            window: 1,
            rotation: Vec::new(),
            replayed: Arc::default(),
            offline_ppm: 0,
        }
    }

    /// The same duties, with strata that begin at the first measured slot.
    pub(crate) fn measured_from(self, first_measured_slot: u32) -> Self {
        Self { first_measured_slot, ..self }
    }

    /// The same duties with a window of slots per proposer. If it `rotates`, the nodes with stake take turns in a random order.
    pub(crate) fn with_windows(self, window: u32, rotates: bool) -> Self {
        let nodes = (0..self.cumulative.len() as u32).map(NodeId);
        let mut rotation: Vec<NodeId> = nodes.filter(|node| rotates && self.may_propose(*node)).collect();
        rotation.sort_by_cached_key(|node| draw(self.seed, Purpose::PROPOSER, self.entity(1), node.0.into()));
        Self { window, rotation, ..self }
    }

    fn may_propose(&self, node: NodeId) -> bool {
        let sums = if self.proposers.is_empty() { &self.cumulative } else { &self.proposers };
        sums[node.index()] > node.index().checked_sub(1).map_or(0, |before| sums[before])
    }

    /// The same duties where only some of the proposers are left; `None` if they have no stake.
    pub(crate) fn with_proposers(self, proposes: impl Fn(NodeId) -> bool) -> Option<Self> {
        let mut total = 0;
        let sums = (0..self.cumulative.len() as u32).map(NodeId).map(|node| {
            total += if self.may_propose(node) && proposes(node) { self.stake(node) } else { 0 };
            total
        });
        let proposers = sums.collect();
        (total > 0).then_some(Self { proposers, ..self })
    }

    /// The same duties, where the measured slots take these rows in turn. The warm-up takes the first ones too.
    pub(crate) fn replaying(self, rows: &[ReplayedSlot]) -> Self {
        Self { replayed: rows.into(), ..self }
    }

    /// The same duties, which this share of the validators never fulfils.
    pub(crate) fn with_offline(self, offline_ppm: u64) -> Self {
        Self { offline_ppm, ..self }
    }

    /// How much of some stake, or how many of some validators, are offline.
    pub(crate) fn offline(&self, amount: u64) -> u64 {
        (u128::from(amount) * u128::from(self.offline_ppm) / 1_000_000) as u64
    }

    /// The part of some nodes' stake that votes when they do.
    pub(crate) fn online(&self, stake: u64) -> u64 {
        stake - self.offline(stake)
    }

    /// A slot's row, if a table is replayed.
    pub(crate) fn replayed(&self, slot: u32) -> Option<ReplayedSlot> {
        let row = slot.checked_sub(self.first_measured_slot).unwrap_or(slot.saturating_sub(1));
        Some(self.replayed[(row as usize).checked_rem(self.replayed.len())?])
    }

    /// A stratified number below `n` for something that varies from slot to slot.
    pub(crate) fn varying(&self, what: Varying, slot: u32, n: u64) -> u64 {
        // The time of publication decides which blocks form a tail, so the properties of a block are balanced along it.
        let leader =
            if matches!(what, Varying::Waiting | Varying::Missed) { what } else { Varying::Publication };
        let [leader, entity] = [leader, what].map(|quantity| self.entity(quantity as u64));
        let index = u64::from(slot) + STRATA - u64::from(self.first_measured_slot) % STRATA;
        uniform_below(stratified(self.seed, Purpose::SLOT, leader, entity, index), n)
    }

    /// The same below a million.
    pub(crate) fn varying_ppm(&self, what: Varying, slot: u32) -> u64 {
        self.varying(what, slot, 1_000_000)
    }

    /// 64 random bits for the `number`-th choice of a kind in a slot. Kinds are numbered from 16 to 255.
    pub(crate) fn choice(&self, kind: u64, slot: u32, number: u32) -> u64 {
        draw(self.seed, Purpose::SLOT, self.entity(kind) | u64::from(number), slot.into())
    }

    /// The node that holds a point of the stake, counted from 0 in the order of the nodes.
    pub(crate) fn holder(&self, point: u64) -> NodeId {
        NodeId(self.cumulative.partition_point(|c| *c <= point) as u32)
    }

    /// Stake of a node.
    #[inline]
    pub fn stake(&self, node: NodeId) -> u64 {
        let before = node.index().checked_sub(1).map_or(0, |i| self.cumulative[i]);
        self.cumulative[node.index()] - before
    }

    /// Stake of all nodes.
    #[inline]
    pub fn total_stake(&self) -> u64 {
        *self.cumulative.last().expect("at least one node")
    }

    /// Number of committees.
    pub fn committees(&self) -> u32 {
        self.committees
    }

    /// The proposer of a slot: a node drawn with probability proportional to its stake, unless nodes take turns.
    pub fn proposer(&self, slot: u32) -> NodeId {
        let slot = slot.div_ceil(self.window);
        if !self.rotation.is_empty() {
            return self.rotation[slot as usize % self.rotation.len()];
        }
        // Only the slots of the other nodes are drawn again, so that arms with and without a restriction stay paired.
        let drawn = self.by_stake(Purpose::PROPOSER, u64::from(slot), 0);
        let Some(total) = self.proposers.last().filter(|_| !self.may_propose(drawn)) else { return drawn };
        let point = uniform_below(draw(self.seed, Purpose::PROPOSER, self.entity(2), slot.into()), *total);
        NodeId(self.proposers.partition_point(|c| *c <= point) as u32)
    }

    /// The committee a node votes in: reshuffled every slot.
    pub fn committee(&self, node: NodeId, slot: u32) -> u32 {
        let entity = self.entity(1);
        let random = draw(self.seed, Purpose::COMMITTEE, entity ^ u64::from(node.0), u64::from(slot));
        uniform_below(random, u64::from(self.committees)) as u32
    }

    /// The node that collects a committee's votes, drawn by stake.
    pub fn aggregator(&self, slot: u32, committee: u32) -> NodeId {
        self.nth_aggregator(slot, committee, 0)
    }

    /// The fallback aggregator if `rank` others are unavailable.
    pub(crate) fn nth_aggregator(&self, slot: u32, committee: u32, rank: u32) -> NodeId {
        self.by_stake(Purpose::COMMITTEE, u64::from(rank) << 32 | u64::from(slot), u64::from(committee) + 2)
    }

    /// The node that holds a seat in a slot's payload timeliness committee, drawn by stake: one may hold several.
    pub fn seat(&self, slot: u32, number: u32) -> NodeId {
        self.by_stake(Purpose::COMMITTEE, u64::from(slot) << 32 | u64::from(number), 1 << 20)
    }

    /// A random number below a million for a slot's chance events.
    pub fn lot(&self, slot: u32) -> u64 {
        uniform_below(draw(self.seed, Purpose::MARKET, self.entity(1 << 20), u64::from(slot)), 1_000_000)
    }

    fn by_stake(&self, purpose: Purpose, counter: u64, sub_entity: u64) -> NodeId {
        let point =
            uniform_below(draw(self.seed, purpose, self.entity(sub_entity), counter), self.total_stake());
        self.holder(point)
    }

    fn entity(&self, sub_entity: u64) -> u64 {
        u64::from(self.chain) << 40 | sub_entity << 32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proposers_are_drawn_in_proportion_to_stake() {
        let schedule = Schedule::new(1, 0, &[1, 0, 3], 4);
        let mut counts = [0_u32; 3];
        for slot in 0..40_000 {
            counts[schedule.proposer(slot).index()] += 1;
        }
        assert_eq!(counts[1], 0);
        // 30,000 expected with a standard deviation of 87.
        assert!((29_500..30_500).contains(&counts[2]), "{counts:?}");
    }

    #[test]
    fn the_remaining_proposers_keep_their_slots_and_share_the_others_by_stake() {
        let all = Schedule::new(1, 0, &[1, 4, 3], 4);
        let some = all.clone().with_proposers(|node| node != NodeId(1)).expect("they have stake");
        let mut counts = [0_u32; 3];
        for slot in 0..40_000 {
            counts[some.proposer(slot).index()] += 1;
            assert!([some.proposer(slot), NodeId(1)].contains(&all.proposer(slot)));
        }
        assert!(counts[1] == 0 && (29_500..30_500).contains(&counts[2]), "{counts:?}");
    }

    #[test]
    fn measured_slots_with_neighbouring_times_have_opposite_demands() {
        let schedule = Schedule::new(1, 0, &[1], 1).measured_from(3);
        let drawn =
            |slot| [Varying::Publication, Varying::Demand].map(|what| schedule.varying_ppm(what, slot));
        let mut slots: Vec<[u64; 2]> = (3..35).map(drawn).collect();
        slots.sort_unstable();
        assert!(
            (0..32).step_by(2).all(|lower| slots[lower][1] + slots[lower + 1][1] == 999_999),
            "{slots:?}"
        );
    }

    #[test]
    fn stakes_are_those_given() {
        let schedule = Schedule::new(1, 0, &[5, 0, 7], 4);
        assert_eq!([0, 1, 2].map(|n| schedule.stake(NodeId(n))), [5, 0, 7]);
        assert_eq!(schedule.total_stake(), 12);
    }

    #[test]
    fn committees_are_reshuffled_and_of_similar_size() {
        let schedule = Schedule::new(9, 0, &[1; 8_000], 8);
        let mut sizes = [0_u32; 8];
        (0..8_000).for_each(|n| sizes[schedule.committee(NodeId(n), 3) as usize] += 1);
        assert!(sizes.iter().all(|s| (880..1_120).contains(s)), "{sizes:?}");
        assert!((0..50).any(|n| schedule.committee(NodeId(n), 3) != schedule.committee(NodeId(n), 4)));
    }
}
