//! The rules by which the nodes of `Voting` agree: plain data, and the quorums that follow from it.

use crate::kernel::encode::is_default;
use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// The share that stands for exactly two thirds, parts per million.
pub const TWO_THIRDS_PPM: u64 = 666_667;
const WHOLE_PPM: u64 = 1_000_000;

/// Who receives the votes for a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Optimistic {
    /// It always waits for the certificate.
    Never,
    /// It continues on its own blocks within its window. Nodes vote if they have voted for the parent.
    InWindow,
    /// It proposes as soon as it has voted for the parent. Nodes hold their votes until the parent has its certificate.
    Always,
}

/// The voting rules of a chain whose consensus is `Voting`. The default is pipelined HotStuff with two rounds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(VotingKeys)]
pub struct VotingRules {
    /// Rounds of votes until a block is final.
    #[key(default = 2, range = "1..=3")]
    pub rounds: u32,
    /// Whether the votes for the following blocks serve as the later rounds, as in chained HotStuff.
    #[key(pipelined: bool, default = false)]
    pub is_pipelined: bool,
    /// The stake whose votes certify a block, so that the next one can build on it. Default: two thirds.
    #[key(quorum: Share, default = { TWO_THIRDS_PPM }, range = "1 %..=100 %")]
    pub quorum_ppm: u64,
    /// The stake whose skip votes end a view. Default: `quorum`.
    #[key(skip: Share, default = { quorum_ppm }, range = "1 %..=100 %")]
    pub skip_ppm: u64,
    /// The stake whose votes in the last round make a block final. Allowed: `quorum` to 100 %. Default: `quorum`.
    #[key(finality: Share, default = { quorum_ppm }, range = "1 %..=100 %")]
    pub finality_ppm: u64,
    /// The fast path: the stake whose votes in the first round make a block final at once, as in Alpenglow (SIMD-0326).
    /// Allowed: more than `finality`, up to 100 %. Default: none.
    #[key(fast: Share, range = "1 %..=100 %")]
    pub fast_ppm: Option<u64>,
    /// Who receives the votes. Skip votes always go to all nodes. In Aptos, all votes do (AIP-89).
    #[key(default = All)]
    pub votes_to: VotesTo,
    /// Whether every node broadcasts each certificate that is new to it.
    #[key(certificates: bool, default = false)]
    pub broadcasts_certificates: bool,
    /// Only every n-th block gets votes, which count for those before it too (BEP-667).
    #[key(default = 1, range = "1..=16")]
    pub every: u32,
    /// Consecutive blocks per leader, as in BSC (BEP-341). A timeout skips the rest of them.
    /// Allowed: a multiple of `every`, up to 64. Default: `every`.
    #[key(default = { every }, range = "1..=64")]
    pub window: u32,
    /// Whether the nodes with stake lead in turn. Otherwise leaders are drawn by stake.
    #[key(rotation: bool, default = false)]
    pub rotates: bool,
    /// When a leader may propose on a block that has no certificate yet, as in Aptos (AIP-131).
    #[key(default = Never)]
    pub optimistic: Optimistic,
    /// Whether leaders propose at once, and each node instead keeps `chain.slot` between its votes, as in Monad.
    #[key(paced_votes: bool, default = false)]
    pub paces_votes: bool,
    /// The factor on the timeout for each leader that was skipped since the last final block, up to eight times in all.
    /// Aptos uses 1.2.
    #[key(growth: Factor, default = 1, range = "1..=8")]
    #[cost(None)]
    pub growth_ppm: u64,
    /// Time for verifying one vote or certificate, on cores that execute no blocks.
    #[key(verify: Duration, default = 0, range = "0..=1 s")]
    #[cost(Votes)]
    pub verify_ns: u64,
    /// Cores that verify votes.
    #[key(default = 1, range = "1..=1024")]
    #[cost(Votes, Indirect)]
    pub verify_cores: u32,
    /// Whether a leader takes transactions and sends slices for all of `chain.slot`, from when its parent is ready, as in Solana.
    /// `optimistic: Always` is then a fast handover.
    #[key(default = false, omit_default)]
    #[serde(default, skip_serializing_if = "is_default")]
    pub streams: bool,
    /// Other validators propose a block that is this late, and blocks do not wait for votes, as in BSC. `quorum` is then the share of the
    /// validators that keeps blocks coming, and `timeout` says when a vote is late. Default: none.
    #[key(backups: Duration, range = "1 ms..=1 h")]
    #[serde(default, skip_serializing_if = "is_default")]
    #[cost(None)]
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
pub struct Quorums {
    /// The stake of all voters.
    pub total: u64,
    /// The stake that certifies a block.
    pub certify: u64,
    /// The stake that skips a view.
    pub skip: u64,
    /// The stake that finalises a block.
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
    pub fn needed_stake(&self, total: u64) -> u64 {
        let quorums = self.quorums(total);
        quorums.finalise.max(quorums.certify)
    }

    /// Views per leader.
    pub fn views_per_window(&self) -> u32 {
        (self.window / self.every).max(1)
    }

    /// The last view of the window in which a view lies. Views count from 1.
    pub fn window_end(&self, view: u32) -> u32 {
        view.next_multiple_of(self.views_per_window())
    }

    /// About how many times per view every node sends a message to all others.
    pub fn broadcasts(&self) -> u32 {
        let rounds = if self.is_pipelined { 1 } else { self.rounds };
        let certificates = rounds + u32::from(self.fast_ppm.is_some() || self.finality_ppm > self.quorum_ppm);
        rounds * u32::from(self.votes_to == VotesTo::All)
            + certificates * u32::from(self.broadcasts_certificates)
    }

    /// The quorums among voters with this total stake.
    pub fn quorums(&self, total: u64) -> Quorums {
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

/// The minimum stake that is at least two thirds of `total`.
pub fn two_thirds(total: u64) -> u64 {
    (u128::from(total) * 2).div_ceil(3) as u64
}
