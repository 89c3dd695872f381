//! The canonical bridge, which settles trustlessly through the L1.
//!
//! **Captures.** A withdrawal waits for its batch to be posted, for the proof or assertion to be final on the L1 at the source's
//! node, and for the challenge window. That node then claims all withdrawals that became ready together, in one L1 transaction that
//! bids for gas like any other. When its block is final at a destination's node, the sequencer derives the deposit and queues it as a
//! transaction. A deposit from the L1 itself waits only until its block is final. There is no fee.
//!
//! **Leaves out.** The contract on the L1 and who pays for the claim (it is counted); individual claims; deposits before their L1
//! block is final.
//!
//! **Parameters** [`CLAIM_GAS`], [`CLAIM_EACH_GAS`], [`CLAIM_BYTES`]; the rest is the rollup's own
//! ([`crate::rollup::params::ProofPlan`](sim_model::rollup::params::ProofPlan)). **Source** OP Stack and Arbitrum withdrawals; gas is our estimate. **Checked against** the labels of the
//! same transactions (`tests/it/rollup_bridges.rs`, `validation`).

use super::transfers::{BridgeTimer, Transfers};
use crate::chain::offer::IN_NONCE_ORDER;
use crate::rollup::directory::Venues;
use crate::rollup::venue::batcher::Post;
use sim_model::kernel::ids::NodeId;
use sim_model::kernel::sorted::SortedMap;
use sim_model::rollup::bridge::params::L1Stage;

/// Fixed gas of a claim.
pub const CLAIM_GAS: u64 = 100_000;
/// Gas per claimed transfer.
pub const CLAIM_EACH_GAS: u64 = 60_000;
/// Bytes of a claim and of each transfer in it.
pub const CLAIM_BYTES: u64 = 500;
/// Maximum transfers per claim.
const CLAIMED_AT_ONCE: usize = 64;
/// Separates the claiming accounts from those of batchers and provers.
const CLAIMS: u64 = 1 << 42;
const _: () = assert!(CLAIMS < IN_NONCE_ORDER, "claims are included in any order");

/// Transfers that the node of their source claims together on the L1.
#[derive(Clone, Debug)]
pub(crate) struct WithdrawalClaim {
    source: u32,
    tip_wei: u64,
    transfers: Vec<u32>,
}

/// Transfers that wait for the L1: canonical ones for a proof and a claim, those of standard attestation for their batch.
#[derive(Clone, Debug, Default)]
pub(super) struct Settlement {
    /// By source rollup: transfers whose batch or proof is not final.
    waiting: SortedMap<u32, Vec<u32>>,
    /// By the first venue of a fleet and its post: the transfers it claims.
    claims: SortedMap<(u32, u32), Vec<u32>>,
    /// By node: the number of its claims.
    counts: SortedMap<NodeId, u32>,
}

/// A batch or its proof, which has reached a stage on the L1 at the node of its venue.
#[derive(Clone, Copy)]
pub(crate) struct Posted {
    pub batch: u32,
    pub is_proof: bool,
    pub stage: L1Stage,
    pub tip_wei: u64,
}

impl Settlement {
    /// A transfer has left a venue.
    pub fn on_sent(&mut self, venue: u32, number: u32) {
        self.waiting.entry(venue).or_default().push(number);
    }

    /// The fleets and the posts that claim a transfer over a bridge.
    pub fn claims_of(&self, transfers: &Transfers, bridge: u32) -> impl Iterator<Item = (u32, u32)> {
        let claims = self
            .claims
            .iter()
            .filter(move |(_, numbers)| numbers.iter().any(|n| transfers[*n].bridge == bridge));
        claims.map(|(post, _)| *post)
    }

    /// Advances the transfers that were waiting for this batch or proof.
    pub fn on_posted(
        &mut self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        source: u32,
        posted: Posted,
    ) {
        let (Some(waiting), Posted { batch, is_proof, stage, tip_wei }) =
            (self.waiting.get_mut(&source), posted)
        else {
            return;
        };
        let (plan, node, mut claimable) = (&venues.config(source).plan, venues.sequencer(source), Vec::new());
        let (window_ns, is_l1) = (plan.proof.map_or(0, |proof| proof.window_ns), plan.is_l1());
        for number in std::mem::take(waiting) {
            let (deposit, carrier) = (transfers[number].deposit(), venues.core(source).carrier.as_ref());
            let is_inside = carrier.map_or(venues.tx(deposit).batch == batch, |carrier| {
                carrier.batched.contains(&(batch, deposit.handle))
            });
            match transfers.kind(number).attested_after().or(is_l1.then_some((L1Stage::Final, 0))) {
                None if is_inside && is_proof && stage == L1Stage::Final => claimable.push(number),
                Some((awaited, after_ns)) if is_inside && !is_proof && stage >= awaited => {
                    transfers.schedule(venues, after_ns, node, BridgeTimer::Final(number));
                }
                _ => waiting.push(number),
            }
        }
        for chunk in claimable.chunks(CLAIMED_AT_ONCE) {
            let claim = WithdrawalClaim { source, tip_wei, transfers: chunk.to_vec() };
            transfers.schedule(venues, window_ns, node, BridgeTimer::Claimable(claim));
        }
    }

    /// The source's node claims transfers on the L1.
    pub fn claim(&mut self, venues: &mut Venues<'_>, transfers: &mut Transfers, claim: WithdrawalClaim) {
        claim.transfers.iter().for_each(|number| transfers[*number].ready_ns = venues.now_ns);
        let (many, config, rollup) =
            (claim.transfers.len() as u64, venues.config(claim.source), venues.rollup(claim.source));
        let (gas, bytes) = (CLAIM_GAS + CLAIM_EACH_GAS * many, CLAIM_BYTES * (1 + many));
        let (host, count) =
            (config.host_of(rollup), self.counts.entry(config.sequencer(rollup)).or_default());
        *count += 1;
        let id = (config.chain, CLAIMS | host as u64, *count);
        let post = Post::plain(config, host, id, gas, bytes, claim.tip_wei, venues.now_ns);
        let post = venues.open(claim.source).0.rollups.batcher.submit(post);
        self.claims.insert((claim.source - rollup, post), claim.transfers);
    }

    /// A claim is final at a node, which derives the deposits of its venues.
    pub fn derive_deposits(
        &self,
        venues: &mut Venues<'_>,
        transfers: &mut Transfers,
        post: (u32, u32),
        node: NodeId,
    ) {
        for number in self.claims.get(&post).into_iter().flatten().copied() {
            let transfer = &mut transfers[number];
            if transfer.derived_ns == 0 && venues.sequencer(transfer.to) == node {
                transfer.derived_ns = venues.now_ns;
                transfers.release(venues, number);
            }
        }
    }
}
