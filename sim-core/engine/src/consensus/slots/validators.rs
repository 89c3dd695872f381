//! Which validators attest in which slot.
//!
//! A *group* is the validators whose attestations travel as one message. Groups lie at even steps through the stake. Those with the
//! same remainder modulo the epoch's length have their *turn* in the same slot, and every epoch shifts the turns at random.
//!
//! Offline validators have too little stake for whole nodes of a small network, so they are spread over all nodes. A block's offline stake is
//! rounded down to a whole unit. Their missed proposals are part of `chain.publication.missed`.

use crate::chain::schedule::Schedule;
use crate::consensus::signers::Signers;
use sim_model::consensus::beacon::Layout;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::random::uniform_below;

/// A kind of [`Schedule::choice`].
const SHUFFLE: u64 = 21;
/// The positions within a group's stake from which its node is drawn.
const FINE: u64 = 1 << 20;

/// From one turn to the next, the offline groups move on by this many messages, and so to other nodes. It is prime.
const OFFLINE_SHIFT: u64 = 157;

/// The `index`-th of `parts` nearly equal parts of `total`.
pub(super) fn part(total: u32, parts: u32, index: u32) -> u64 {
    u64::from(total / parts + u32::from(index < total % parts))
}

/// The validators of a chain with epochs.
#[derive(Clone, Debug)]
pub(super) struct Validators {
    pub layout: Layout,
    pub slots_per_epoch: u32,
    schedule: Schedule,
}

impl Validators {
    pub fn new(layout: Layout, slots_per_epoch: u32, schedule: Schedule) -> Self {
        Self { layout, slots_per_epoch, schedule }
    }

    pub fn count(&self) -> u64 {
        u64::from(self.layout.votes) * u64::from(self.slots_per_epoch)
    }

    pub fn groups(&self) -> u32 {
        self.layout.vote_messages * self.slots_per_epoch
    }

    /// The first slot of an epoch; 0 for those before the run.
    pub fn first_slot(&self, epoch: i64) -> u32 {
        epoch.max(0) as u32 * self.slots_per_epoch
    }

    pub fn epoch(&self, slot: u32) -> i64 {
        (slot / self.slots_per_epoch).into()
    }

    /// The number of attestations in a message of a slot.
    pub fn in_message(&self, message: u32) -> u64 {
        part(self.layout.votes, self.layout.vote_messages, message)
    }

    /// The number of validators in a group.
    pub fn size(&self, group: u32) -> u64 {
        self.in_message(group / self.slots_per_epoch)
    }

    /// All messages of a slot.
    pub fn of_one_slot(&self) -> Signers {
        let mut all = Signers::default();
        (0..self.layout.vote_messages).for_each(|message| _ = all.insert(message, self.in_message(message)));
        all
    }

    fn step(&self) -> u64 {
        u64::from(self.slots_per_epoch) * FINE
    }

    fn phase(&self, slot: u32) -> u64 {
        let shuffle =
            uniform_below(self.schedule.choice(SHUFFLE, slot / self.slots_per_epoch, 0), self.step());
        (u64::from(slot) * FINE + shuffle) % self.step()
    }

    pub fn turn(&self, slot: u32) -> u32 {
        (self.phase(slot) / FINE) as u32
    }

    /// The group behind a message of a slot with this turn.
    pub fn group(&self, turn: u32, message: u32) -> u32 {
        message * self.slots_per_epoch + turn
    }

    /// Whether the group behind a message of a slot with this turn is offline. Those groups lie at even steps through all turns.
    pub fn is_offline(&self, turn: u32, message: u32) -> bool {
        let (turn, messages) = (u64::from(turn), u64::from(self.layout.vote_messages));
        let position = turn * messages + (u64::from(message) + turn * OFFLINE_SHIFT) % messages;
        self.schedule.offline(position + 1) > self.schedule.offline(position)
    }

    /// By message of a slot: the node that sends it, in ascending order.
    pub fn senders(&self, slot: u32) -> Vec<NodeId> {
        let (step, phase, messages) = (self.step(), self.phase(slot), self.layout.vote_messages);
        let sender = |message: u32| {
            let point =
                u128::from(u64::from(message) * step + phase) * u128::from(self.schedule.total_stake());
            self.schedule.holder((point / u128::from(u64::from(messages) * step)) as u64)
        };
        (0..messages).map(sender).collect()
    }

    /// The cohort of a message, and its number as a signer there. The messages of a cohort share a slot and a subnet in every
    /// epoch, which keeps sets of signers small.
    pub fn signer(&self, turn: u32, message: u32) -> (u32, u32) {
        let subnets = self.layout.subnets;
        (turn * subnets + message % subnets, message / subnets)
    }

    /// The inverse of [`Self::signer`]: the turn and the message.
    pub fn message(&self, cohort: u32, signer: u32) -> (u32, u32) {
        let subnets = self.layout.subnets;
        (cohort / subnets, signer * subnets + cohort % subnets)
    }

    /// The group that is a signer of a cohort.
    pub fn group_of(&self, cohort: u32, signer: u32) -> u32 {
        let (turn, message) = self.message(cohort, signer);
        self.group(turn, message)
    }
}
