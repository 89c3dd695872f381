//! The rules by which the nodes of `Bft` and `Voting` agree: plain data, and the quorums that follow from it.

use super::chain::two_thirds;
use crate::kernel::encode::is_default;
use serde::{Deserialize, Serialize};

/// The share that stands for exactly two thirds, parts per million.
pub(crate) const TWO_THIRDS_PPM: u64 = 666_667;
const WHOLE_PPM: u64 = 1_000_000;

/// Who receives the votes for a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub enum VotesTo {
    /// Every node receives them, and forms certificates itself.
    All,
    /// The block's leader collects them, and broadcasts each certificate.
    Leader,
    /// The next leader collects them, and puts the certificate into its block.
    NextLeader,
    /// Both leaders collect them, so that the certificate survives a failed next leader.
    BothLeaders,
}

/// When a leader may propose on a block that has no certificate yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub enum Optimistic {
    /// It always waits for the certificate.
    Never,
    /// It continues on its own blocks within its window. Nodes vote if they have voted for the parent.
    InWindow,
    /// It proposes as soon as it has voted for the parent. Nodes hold their votes until the parent has its certificate.
    Always,
}

/// The voting rules of a chain whose consensus is `Bft`. The default is pipelined HotStuff with two rounds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct VotingRules {
    /// Rounds of votes until a block is final, 1 to 3.
    pub rounds: u32,
    /// Whether the votes for the following blocks serve as the later rounds.
    pub is_pipelined: bool,
    /// The stake that certifies a block, parts per million.
    pub quorum_ppm: u64,
    /// The stake that skips a view, parts per million.
    pub skip_ppm: u64,
    /// The stake in the last round that makes a block final, parts per million.
    pub finality_ppm: u64,
    /// The stake in the first round that makes it final at once, parts per million.
    pub fast_ppm: Option<u64>,
    /// Who receives the votes.
    pub votes_to: VotesTo,
    /// Whether every node broadcasts each certificate that is new to it.
    pub broadcasts_certificates: bool,
    /// Blocks per view, of which the last gets votes.
    pub every: u32,
    /// Consecutive blocks per leader, a multiple of `every`.
    pub window: u32,
    /// Whether the nodes with stake lead in turn instead of being drawn by stake.
    pub rotates: bool,
    /// When a leader may run ahead of the certificates.
    pub optimistic: Optimistic,
    /// Whether votes keep the block interval instead of proposals.
    pub paces_votes: bool,
    /// The factor on the timeout for each view that was skipped since the last final block, parts per million.
    pub growth_ppm: u64,
    /// The time for verifying one vote or certificate, ns.
    pub verify_ns: u64,
    /// The cores that do so.
    pub verify_cores: u32,
    /// Whether a leader takes transactions and sends slices for its whole slot.
    #[serde(default, skip_serializing_if = "is_default")]
    pub streams: bool,
    /// If others stand in for a leader instead of skipping it: the first one's delay, ns.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backups_ns: Option<u64>,
}

impl Default for VotingRules {
    fn default() -> Self {
        Self {
            rounds: 2,
            is_pipelined: true,
            quorum_ppm: TWO_THIRDS_PPM,
            skip_ppm: TWO_THIRDS_PPM,
            finality_ppm: TWO_THIRDS_PPM,
            fast_ppm: None,
            votes_to: VotesTo::NextLeader,
            broadcasts_certificates: false,
            every: 1,
            window: 1,
            rotates: false,
            optimistic: Optimistic::Never,
            paces_votes: false,
            growth_ppm: WHOLE_PPM,
            verify_ns: 0,
            verify_cores: 1,
            streams: false,
            backups_ns: None,
        }
    }
}

/// The thresholds of [`VotingRules`] as amounts of stake.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Quorums {
    pub total: u64,
    pub certify: u64,
    pub skip: u64,
    pub finalise: u64,
    /// The threshold of the first round, if that can finalise.
    pub fast: Option<u64>,
    /// With `fast`: the first votes from which a node adds a vote for the other side, if votes can split so that no quorum forms.
    pub fallback: Option<u64>,
}

impl VotingRules {
    /// The stake whose first votes finalise a block, if any does, parts per million.
    fn first_round_ppm(&self) -> Option<u64> {
        if self.rounds == 1 { Some(self.finality_ppm) } else { self.fast_ppm }
    }

    /// The Byzantine stake from which conflicting blocks can become final, parts per million: the minimum overlap of a quorum that
    /// finalises a block with one that skips it or certifies another.
    pub fn overlap_ppm(&self) -> u64 {
        let other_ppm =
            if self.backups_ns.is_some() { self.finality_ppm } else { self.skip_ppm.min(self.quorum_ppm) };
        (self.finality_ppm + other_ppm).saturating_sub(WHOLE_PPM)
    }

    /// The stake that can be offline while blocks still become final, parts per million.
    pub fn offline_ppm(&self) -> u64 {
        WHOLE_PPM - self.finality_ppm.max(self.skip_ppm).max(self.quorum_ppm)
    }

    /// The stake of a `total` that must vote for blocks to become final.
    pub(crate) fn needed_stake(&self, total: u64) -> u64 {
        let quorums = self.quorums(total);
        quorums.finalise.max(quorums.certify)
    }

    /// Views per leader.
    pub(crate) fn views_per_window(&self) -> u32 {
        (self.window / self.every).max(1)
    }

    /// The last view of the window in which a view lies. Views count from 1.
    pub(crate) fn window_end(&self, view: u32) -> u32 {
        view.next_multiple_of(self.views_per_window())
    }

    /// About how many times per view every node sends a message to all others.
    pub(crate) fn broadcasts(&self) -> u32 {
        let rounds = if self.is_pipelined { 1 } else { self.rounds };
        let certificates = rounds + u32::from(self.fast_ppm.is_some() || self.finality_ppm > self.quorum_ppm);
        rounds * u32::from(self.votes_to == VotesTo::All)
            + certificates * u32::from(self.broadcasts_certificates)
    }

    pub(crate) fn quorums(&self, total: u64) -> Quorums {
        let stake_of = |ppm: u64| match ppm {
            TWO_THIRDS_PPM => two_thirds(total),
            ppm => (u128::from(total) * u128::from(ppm)).div_ceil(WHOLE_PPM.into()).max(1) as u64,
        };
        let (certify, skip, finalise) =
            (stake_of(self.quorum_ppm), stake_of(self.skip_ppm), stake_of(self.finality_ppm));
        let fast = self.first_round_ppm().map(stake_of);
        // Alpenglow's 40 % is both twice what its fast path can spare, and two thirds of its quorum.
        let fallback = fast.filter(|_| finalise + 1 < certify + skip).map(|fast| {
            let spare = total - fast;
            (2 * spare).min(two_thirds(certify.min(skip))).max(spare + 1)
        });
        Quorums { total, certify, skip, finalise, fast, fallback }
    }
}
